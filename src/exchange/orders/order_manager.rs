//! The order manager: new orders, replaces and cancels, from the message to the last event.
//!
//! Consumes messages of a bound session whose sequence was handled; changes books, wallet, index and
//! session lists together, and emits what happened. The order of the steps is the order of the events
//! in `exchange.md`. Each is O(1) plus O(1) per match; with orders that have a kind O(log orders).
//!
//! Each step is written once, for all orders, and compiled twice. For ordinary orders it is inlined with a kind of 0, so
//! the compiler leaves out what concerns the others. The functions that end in `_any` are the second copies.

mod carried;
mod fill;
mod fill_or_kill;
mod pending_cancel;
pub(crate) mod relimit;
mod resting;
pub(crate) mod short_test;
mod trade;

pub(crate) use carried::{carried, enter_carried, is_lasting, outlives_day};
pub(crate) use fill::pair;
pub(crate) use resting::enter_stop;

use super::risk::{self, Arrival, Limit, Shape, Terms, barred};
use crate::book::arena::{OPTION_GROUPED, OPTIONS_MARK, Order, kind, order_ref};
use crate::book::aside::Extra;
use crate::command::{
    Cancel, Conditions, Enter, FLAG_ACCOUNT, FLAG_POST_ONLY, FLAGS_OPTIONS, KEEP_OLD, Mode,
    Replace, group_bytes,
};
use crate::event::*;
use crate::rules::Rules;
use crate::state::State;
use crate::state::market::Stage;
use crate::state::output::Output;
use crate::state::sweep_queue::Owner;
use crate::state_hash::order_key;
use rialto_base::planted::{self, Bug};
use rialto_base::types::*;

/// Among an order's options: it was entered with the shares that earn the rate for large orders.
pub(crate) const OPTION_LARGE: u8 = 1 << 6;

/// The symbol in which an order has made a match or caused a pause, if it has. The caller then lets that symbol make a step.
pub(crate) type Moved = Option<Locate>;

/// An accepted order while it is worked.
struct Incoming {
    slot: u32,
    reference: u32,
    session: SessionSlot,
    urn: Urn,
    capacity: u8,
    cross: u8,
    /// Its flags, as far as they are [`FLAGS_OPTIONS`], [`OPTION_LARGE`] and [`OPTION_GROUPED`].
    options: u8,
    /// As [`Order::used`], without its own executions.
    used: Quantity,
    /// Orders that it has canceled because they were pending cancel.
    contacts: u16,
    terms: Terms,
}

impl Incoming {
    #[inline(always)]
    fn order_ref(&self) -> OrderRef {
        order_ref(self.reference, self.slot)
    }

    /// An ordinary order with `open` of its shares, in no list yet.
    #[inline(always)]
    fn order(&self, open: Quantity) -> Order {
        let Terms { locate, account, side, quantity, limit, held, .. } = self.terms;
        Order {
            level: limit.level().unwrap_or(0),
            urn: self.urn,
            session: self.session,
            account,
            capacity: self.capacity,
            cross: self.cross,
            options: self.options,
            used: Quantity(self.used.0 + quantity.0 - open.0),
            reference: self.reference,
            held,
            ..Order::new(locate, side, limit.price(), open)
        }
    }

    /// Canceled for `decrement` shares that never rested.
    fn dropped(&self, decrement: Quantity, cause: Cause, received: Nanos) -> Canceled {
        Canceled {
            order_ref: self.order_ref(),
            urn: self.urn,
            decrement,
            leaves: Quantity(0),
            locate: self.terms.locate,
            account: self.terms.account,
            side: self.terms.side,
            reason: cause.reason.0,
            was_resting: 0,
            zero: 0,
            by: cause.by as u8,
            capacity: self.capacity,
            refused: cause.refused.map_or(0, |reason| reason.0 & 0xFF),
            received,
        }
    }
}

/// Why and by whom an order is canceled.
#[derive(Clone, Copy)]
pub(crate) struct Cause {
    pub(crate) reason: CancelCode,
    pub(crate) by: CanceledBy,
    /// Why the replace was refused that canceled it instead.
    pub(crate) refused: Option<RejectCode>,
}

impl Cause {
    pub(crate) const fn new(reason: CancelReason, by: CanceledBy) -> Cause {
        Cause { reason: CancelCode(reason as u8), by, refused: None }
    }

    /// Of the orders that a sweep of `owner` cancels.
    pub(crate) fn of_sweep(owner: &Owner) -> Cause {
        let supervisory = |by| Cause { reason: CancelCode::SUPERVISORY, by, refused: None };
        match owner {
            Owner::Session(..) => BY_CLIENT,
            _ if owner.is_operator() => supervisory(CanceledBy::Operator),
            Owner::Act { .. } => supervisory(CanceledBy::Officer),
        }
    }
}

/// The client asked for it.
const BY_CLIENT: Cause = Cause::new(CancelReason::User, CanceledBy::Client);
/// The session's rate does not allow a replace.
const BY_THROTTLE: Cause = Cause::new(CancelReason::System, CanceledBy::Throttle);

/// Its session has ended, and had asked for that.
pub(crate) const DISCONNECTED: Cause = Cause::new(CancelReason::System, CanceledBy::Disconnect);
/// A post-only order would trade, or its symbol is in a call.
pub(crate) const WOULD_TRADE: Cause =
    Cause { reason: CancelCode::POST_ONLY, by: CanceledBy::Terms, refused: None };
/// What an immediate order, or one for an auction, could not trade.
pub(crate) const IMMEDIATE: Cause = Cause::new(CancelReason::Immediate, CanceledBy::Terms);
/// Its seconds to live are over.
pub(crate) const EXPIRED: Cause =
    Cause { reason: CancelCode::TIMEOUT, by: CanceledBy::Terms, refused: None };
/// What a market order could not trade, and an order that would trade outside the day's band.
pub(crate) const BEYOND_PROTECTION: Cause = Cause::new(CancelReason::Collar, CanceledBy::Terms);

/// The exchange has no room for it, for this reason.
const fn no_room(reason: RejectCode) -> Cause {
    Cause { refused: Some(reason), ..Cause::new(CancelReason::System, CanceledBy::Capacity) }
}

/// Price as entered: 0x7FFFFFFF for a market order.
#[inline(always)]
fn entered_price(limit: Limit) -> Price {
    match limit {
        Limit::Price(price, _) => price,
        Limit::Protected(..) | Limit::NoOpposite => Price::MARKET,
    }
}

/// A new order without conditions, whose reference is above the last and consumed.
#[inline(always)]
#[must_use]
pub(crate) fn enter<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    session: SessionSlot,
    m: &Enter,
) -> Moved {
    match risk::is_ordinary(m) && !state.has_pending_cancels(out.sessions) {
        true => enter_order(state, out, session, m, None),
        false => enter_any(state, &mut out.lend(), session, m, &Conditions::NONE),
    }
}

/// As [`enter`], for an order of any kind, and for one that may meet orders that are pending cancel.
#[inline(never)]
#[cold]
#[must_use]
pub(crate) fn enter_any<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    session: SessionSlot,
    m: &Enter,
    conditions: &Conditions,
) -> Moved {
    enter_order(state, out, session, m, Some(conditions))
}

#[inline(always)]
fn enter_order<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    session: SessionSlot,
    m: &Enter,
    conditions: Option<&Conditions>,
) -> Moved {
    let mut contacts = 0;
    let checked = match risk::check_entry(state, out.sessions.row(session), m) {
        Ok(locate) => {
            if conditions.is_some_and(|conditions| conditions.stop.0 == 0)
                && state.has_pending_cancels(out.sessions)
            {
                contacts = pending_cancel::make_way(state, out, (session, locate), m);
            }
            let (row, arrival) = (out.sessions.row(session), Arrival::New(out.time()));
            risk::check_order(state, row, locate, m, conditions, arrival, out.rules)
        }
        Err(reason) => Err(reason),
    };
    match checked {
        Ok((terms, shape)) => {
            let incoming = accept(state, out, session, m, (terms, &shape), conditions, OrderRef(0));
            work(state, out, &Incoming { contacts, ..incoming }, &shape, true)
        }
        Err(reason) => {
            reject_enter(state, &mut out.lend(), session, m, reason);
            None
        }
    }
}

/// True when the answer to an order also puts it on the feed.
#[inline(always)]
fn is_on_book(terms: &Terms, shape: &Shape) -> bool {
    terms.day && !terms.crosses && !shape.is(kind::APART)
}

/// Says the conditions of an order, if it has any. `earlier`: its reference on the day before.
#[inline(always)]
fn say_conditions<S: EventSink>(
    out: &mut Output<'_, S>,
    (session, urn, order_ref): (SessionSlot, Urn, OrderRef),
    (limit, shape, earlier): (Price, &Shape, OrderRef),
) {
    if shape.is(!kind::POSTED) || shape.group.is_some() {
        let Extra { expires, last_date, peak, stop, .. } = shape.extra;
        out.note(Conditioned {
            order_ref,
            earlier,
            expires,
            last_date,
            peak,
            stop,
            limit,
            urn,
            session,
            group: group_bytes(shape.group),
        });
    }
}

/// The options of the new order in `slot`, which has these `flags`. Keeps its group.
#[inline(always)]
fn take_options(state: &mut State, slot: u32, flags: u8, (terms, shape): (&Terms, &Shape)) -> u8 {
    let options =
        flags & FLAGS_OPTIONS | terms.mark | if terms.is_large { OPTION_LARGE } else { 0 };
    let Some(group) = shape.group else { return options };
    state.groups[slot as usize] = group;
    options | OPTION_GROUPED
}

/// The side letter with which `order` came.
#[inline(always)]
fn side_letter(order: &Order) -> u8 {
    ShortMark::from_number(order.options & OPTIONS_MARK)
        .map_or(order.side.letter(), ShortMark::letter)
}

/// What is left of `options` when an order of `account` is reduced to `open` shares.
fn reduced(state: &State, options: u8, account: AccountSlot, open: u32) -> u8 {
    let is_small = open < state.wallet.firm_row(account).rates.large_shares;
    if is_small && state.rules.reduction_ends_rebate() { options & !OPTION_LARGE } else { options }
}

/// Accepts a new order that has passed every check. `earlier`: its reference on the day before.
#[inline(always)]
fn accept<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    session: SessionSlot,
    m: &Enter,
    (terms, shape): (Terms, &Shape),
    conditions: Option<&Conditions>,
    earlier: OrderRef,
) -> Incoming {
    let slot = state.books.arena.take().expect("capacity was checked");
    let options = take_options(state, slot, m.flags, (&terms, shape));
    let reference = state.books.next_reference();
    let on_book = is_on_book(&terms, shape);
    say_conditions(
        out,
        (session, m.urn, order_ref(reference, slot)),
        (terms.limit.price(), shape, earlier),
    );
    let (echo, min_quantity) = conditions.and_then(Conditions::echo).unwrap_or((0, m.min_quantity));
    let (second_echo, echo_marks) =
        conditions.map_or(([0; 2], 0), |of| of.second_echo(shape.group, out.rules));
    let accepted = Accepted {
        order_ref: order_ref(reference, slot),
        urn: m.urn,
        quantity: terms.quantity,
        price: entered_price(terms.limit),
        locate: terms.locate,
        account: terms.account,
        symbol: m.symbol,
        cl_ord_id: m.cl_ord_id,
        side: terms.side,
        tif: m.tif,
        display: m.display,
        capacity: m.capacity,
        iso: m.iso,
        cross: m.cross,
        state: b'L',
        on_book: on_book as u8,
        flags: m.flags | echo,
        marks: terms.mark | echo_marks,
        account_name: m.account,
        min_quantity,
        received: out.received,
        group: group_bytes(shape.group.filter(|_| out.rules.echoes_every_group())),
        zero: [0; 2],
    };
    out.report_with(session, on_book, second_echo, accepted);
    Incoming {
        slot,
        reference,
        session,
        urn: m.urn,
        capacity: m.capacity,
        cross: m.cross,
        options,
        used: Quantity(0),
        contacts: 0,
        terms,
    }
}

/// Rests an accepted order, or lets it trade. `on_feed`: its answer was allowed on the feed.
#[inline(always)]
fn work<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    incoming: &Incoming,
    shape: &Shape,
    on_feed: bool,
) -> Moved {
    let terms = &incoming.terms;
    if terms.crosses || !terms.day {
        // Copies: the originals can then stay in registers for the orders that rest.
        let mut incoming = Incoming { ..*incoming };
        let shape = if shape.kind == 0 { &Shape::PLAIN } else { &{ *shape } };
        return trade::trade(state, &mut out.lend(), &mut incoming, shape, None);
    }
    resting::rest(state, out, incoming, terms.quantity, shape, None, true);
    if !(on_feed && is_on_book(terms, shape)) {
        resting::show(state, &mut out.lend(), incoming.slot);
    }
    None
}

/// Capacity letter as an execution's record has it: the place held a zero before core version 2.
#[inline(always)]
fn stored_capacity(rules: Rules, letter: u8) -> u8 {
    if rules.long_records() { letter } else { 0 }
}

/// Ends an accepted order that does not rest: its last shares are canceled, its slot is free.
#[inline(never)]
fn discard<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    incoming: &Incoming,
    left: Quantity,
    cause: Cause,
) {
    state.wallet.drop_open(incoming.terms.account, incoming.terms.locate, left);
    state.books.arena.give_back(incoming.slot);
    let received = out.received;
    out.report(incoming.session, false, incoming.dropped(left, cause, received));
}

/// A replace: one of four outcomes (`exchange.md`).
#[inline(never)]
#[must_use]
pub(crate) fn replace<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    session: SessionSlot,
    m: &Replace,
) -> Moved {
    let row = out.sessions.row_mut(session);
    let live = state.index.get(&state.books.arena, session, m.old_urn);
    let Some(old_slot) = live.filter(|_| m.urn > row.last_urn) else {
        keep_old(state, out, session, m, RejectReason::ReplaceNotAllowed.into());
        return None;
    };
    let old = *state.books.arena.order(old_slot);
    let symbol = state.market.symbol(old.locate);
    let refused = if row.entry_closed {
        Some(RejectReason::DestinationClosed.into())
    } else if !risk::is_open(state, Some(old.locate)) || symbol.halted || symbol.is_busy {
        Some(RejectReason::ReplaceNotAllowed.into())
    } else if let Some(reason) = state.market.mode.refuses() {
        Some(reason.into())
    } else {
        let disabled = row.disabled || state.wallet.is_disabled(old.account);
        disabled.then(|| barred(RejectReason::FirmNotAuthorised, Barred::Disabled))
    };
    if let Some(reason) = refused {
        row.last_urn = m.urn;
        reject_replace(state, out, session, m, &old, reason);
        return None;
    }
    let new = Enter { side: old.side.letter(), ..as_new(state, &old, m) };
    match old.kind == 0
        && old.options & (OPTIONS_MARK | OPTION_GROUPED) == 0
        && risk::is_ordinary(&new)
        && !state.has_pending_cancels(out.sessions)
    {
        true => replace_order(state, out, (old_slot, &old.ordinary()), m, &new, None, 0),
        false => replace_any(state, out, old_slot, m),
    }
}

/// What a replace of `old` asks for, as a new order.
#[inline(always)]
fn as_new(state: &State, old: &Order, m: &Replace) -> Enter {
    Enter {
        urn: m.urn,
        quantity: risk::open_after(old, m),
        price: m.price,
        symbol: state.market.symbol(old.locate).spec.symbol,
        account: state.market.account_name(old.account),
        min_quantity: Quantity(0),
        cl_ord_id: m.cl_ord_id,
        side: side_letter(old),
        tif: m.tif,
        display: m.display,
        capacity: old.capacity,
        iso: m.iso,
        cross: old.cross,
        flags: FLAG_ACCOUNT | old.options & FLAGS_OPTIONS,
        group: [0; 2],
        zero: 0,
    }
}

#[cold]
#[inline(never)]
fn replace_any<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    slot: u32,
    m: &Replace,
) -> Moved {
    let old = *state.books.arena.order(slot);
    let Extra { peak, stop, .. } = state.aside.extra(slot, &old);
    let new = as_new(state, &old, m).with_group(state.group(slot, old.options));
    let mut contacts = 0;
    if state.has_pending_cancels(out.sessions) {
        // The new order would escape the mass cancel.
        let mut cancel = |out: &mut Output<'_, S>| pending_cancel::cancel(state, out, slot);
        let is_canceled = match m.keep_old {
            KEEP_OLD => pending_cancel::before_answer(out, old.session, cancel),
            _ => cancel(out),
        };
        if is_canceled {
            keep_old(state, out, old.session, m, RejectReason::ReplaceNotAllowed.into());
            return None;
        } else if !old.is(kind::STOP) {
            contacts = pending_cancel::make_way(state, out, (old.session, old.locate), &new);
        }
    }
    // Those may have been its neighbours in its session's list.
    let old = *state.books.arena.order(slot);
    let conditions = Conditions { peak, stop, until: 0 };
    replace_order(state, out, (slot, &old), m, &new, Some(&conditions), contacts)
}

/// Outcomes 2 and 4 of a replace, which asks for `new`.
#[inline(always)]
fn replace_order<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    (slot, old): (u32, &Order),
    m: &Replace,
    new: &Enter,
    conditions: Option<&Conditions>,
    contacts: u16,
) -> Moved {
    let (extra, row) = (state.aside.extra(slot, old), out.sessions.row(old.session));
    let arrival = Arrival::Replace(old, &extra);
    match risk::check_order(state, row, old.locate, new, conditions, arrival, out.rules) {
        Ok((terms, _)) if m.keep_old == KEEP_OLD && is_futile(old, &terms, out.rules) => {
            let reason =
                if terms.crosses { RejectCode::WOULD_TRADE } else { RejectCode::SHORT_TEST };
            keep_old(state, out, old.session, m, reason);
            None
        }
        Ok((terms, shape)) => {
            let shown = resting::release(state, out.sessions, slot, old, old.shares());
            resting::withdraw(out, slot, old, shown);
            let incoming = accept_replace(state, out, (slot, old), m, terms, &shape);
            work(state, out, &Incoming { contacts, ..incoming }, &shape, old.is_plain())
        }
        Err(reason) => {
            if !keep_old(state, out, old.session, m, reason) {
                cancel_all(state, out, slot, Cause { refused: Some(reason), ..BY_CLIENT });
            }
            None
        }
    }
}

/// True when the order that replaces `old` on these terms would be canceled at once, as post-only or by the price test.
#[inline(always)]
fn is_futile(old: &Order, terms: &Terms, rules: Rules) -> bool {
    let would_trade = terms.crosses && old.options & FLAG_POST_ONLY != 0;
    (would_trade || terms.is_forbidden) && rules.refuses_futile_replaces()
}

/// Refuses a replace that asks to keep the old order: its reference is consumed, if it is new, and it is rejected. For any
/// other replace it does nothing and returns false.
#[cold]
#[inline(never)]
fn keep_old<S: EventSink>(
    state: &State,
    out: &mut Output<'_, S>,
    session: SessionSlot,
    m: &Replace,
    reason: RejectCode,
) -> bool {
    if m.keep_old != KEEP_OLD || !out.rules.acts() {
        return false;
    }
    let row = out.sessions.row_mut(session);
    if m.urn > row.last_urn {
        row.last_urn = m.urn;
        let arena = &state.books.arena;
        match state.index.get(arena, session, m.old_urn) {
            Some(slot) => reject_replace(state, out, session, m, arena.order(slot), reason),
            None => {
                let reason = RejectReason::ReplaceNotAllowed;
                reject_other(out, session, (m.urn, m.cl_ord_id), reason, false);
            }
        }
    }
    true
}

/// Accepts a replace whose old order has left.
#[inline(always)]
fn accept_replace<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    (old_slot, old): (u32, &Order),
    m: &Replace,
    terms: Terms,
    shape: &Shape,
) -> Incoming {
    let (session, was_plain) = (old.session, old.is_plain());
    out.sessions.row_mut(session).last_urn = m.urn;
    let slot = state.books.arena.take().expect("the old order's slot is free");
    let options = take_options(state, slot, old.options, (&terms, shape));
    let reference = state.books.next_reference();
    let on_book = was_plain && is_on_book(&terms, shape);
    say_conditions(
        out,
        (session, m.urn, order_ref(reference, slot)),
        (terms.limit.price(), shape, OrderRef(0)),
    );
    let symbol = state.market.symbol(terms.locate).spec.symbol;
    let replaced = Replaced {
        old_ref: old.order_ref(old_slot),
        order_ref: order_ref(reference, slot),
        old_urn: m.old_urn,
        urn: m.urn,
        quantity: terms.quantity,
        price: entered_price(terms.limit),
        locate: terms.locate,
        account: terms.account,
        symbol,
        cl_ord_id: m.cl_ord_id,
        side: terms.side,
        tif: m.tif,
        display: m.display,
        capacity: old.capacity,
        iso: m.iso,
        cross: old.cross,
        state: b'L',
        on_book: on_book as u8,
        mark: terms.mark,
        zero: 0,
        received: out.received,
    };
    // On the feed U, or D of the old order.
    out.report(session, was_plain, replaced);
    Incoming {
        slot,
        reference,
        session,
        urn: m.urn,
        capacity: old.capacity,
        cross: old.cross,
        options,
        used: old.used,
        contacts: 0,
        terms,
    }
}

/// A cancel: down to the open shares that the client wants to keep.
#[inline(always)]
pub(crate) fn cancel<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    session: SessionSlot,
    m: &Cancel,
) {
    let Some(slot) = state.index.get(&state.books.arena, session, m.urn) else { return };
    let order = *state.books.arena.order(slot);
    let mut keep = m.quantity.0.saturating_sub(order.used.0);
    if keep >= order.shares().0 {
        return;
    }
    if refuses_cancels(state, order.locate) {
        return out.report(session, false, CancelRefused { urn: m.urn });
    }
    if keep > 0 && state.rules.sells_odd_lots() {
        let lot = state.market.symbol(order.locate).spec.lot;
        if lot != 1 && keep % lot != order.shares().0 % lot {
            keep -= keep % lot;
        }
    }
    take_off(state, out, slot, &order, Quantity(order.shares().0 - keep), BY_CLIENT);
}

#[inline(always)]
fn refuses_cancels(state: &State, locate: Locate) -> bool {
    state.market.mode == Mode::Halt
        || (state.agenda.running > 0 && state.market.symbol(locate).stage >= Stage::Due)
}

/// Cancels `by` shares of a resting order and says so. `order` is a copy of it.
#[inline(always)]
fn take_off<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    slot: u32,
    order: &Order,
    by: Quantity,
    cause: Cause,
) {
    match order.kind {
        0 => resting::take_off(state, out, slot, &order.ordinary(), by, cause),
        _ => take_off_any(state, &mut out.lend(), slot, by, cause),
    }
}

#[cold]
#[inline(never)]
fn take_off_any<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    slot: u32,
    by: Quantity,
    cause: Cause,
) {
    let order = *state.books.arena.order(slot);
    resting::take_off(state, out, slot, &order, by, cause);
}

/// A throttled or late replace: the old order is canceled if it is live, unless it is to be kept; in a halt it is refused like a cancel.
pub(crate) fn cancel_replaced<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    session: SessionSlot,
    m: &Replace,
    reason: RejectCode,
) {
    if keep_old(state, out, session, m, reason) {
        return;
    }
    let Some(slot) = state.index.get(&state.books.arena, session, m.old_urn) else { return };
    if refuses_cancels(state, state.books.arena.order(slot).locate) {
        return out.report(session, false, CancelRefused { urn: m.old_urn });
    }
    // The cancel of a throttled replace has always been without a reason.
    let refused = Some(reason).filter(|reason| *reason == RejectCode::OVERLOADED);
    cancel_all(state, out, slot, Cause { refused, ..BY_THROTTLE });
}

/// Cancels all of a resting order and says so.
#[inline(never)]
pub(crate) fn cancel_all<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    slot: u32,
    cause: Cause,
) {
    let order = *state.books.arena.order(slot);
    take_off(state, out, slot, &order, order.shares(), cause);
}

#[inline(always)]
fn canceled(
    order: &Order,
    slot: u32,
    decrement: Quantity,
    leaves: Quantity,
    cause: Cause,
    received: Nanos,
) -> Canceled {
    Canceled {
        order_ref: order.order_ref(slot),
        urn: order.urn,
        decrement,
        leaves,
        locate: order.locate,
        account: order.account,
        side: order.side,
        reason: cause.reason.0,
        was_resting: 1,
        zero: 0,
        by: cause.by as u8,
        capacity: order.capacity,
        refused: cause.refused.map_or(0, |reason| reason.0 & 0xFF),
        received,
    }
}

/// Refuses a new order whose reference is consumed by it.
#[cold]
#[inline(never)]
pub(crate) fn reject_enter<S: EventSink>(
    state: &State,
    out: &mut Output<'_, S>,
    session: SessionSlot,
    m: &Enter,
    reason: RejectCode,
) {
    let account = if m.flags & FLAG_ACCOUNT != 0 {
        m.account
    } else {
        state.market.account_name(out.sessions.row(session).default_account)
    };
    let rejected = Rejected {
        urn: m.urn,
        reason: reason.0 & 0xFF,
        cl_ord_id: m.cl_ord_id,
        price: m.price,
        quantity: m.quantity,
        symbol: m.symbol,
        account,
        side: m.side,
        capacity: m.capacity,
        barred: (reason.0 >> 8) as u8,
        request: 0,
        received: out.received,
    };
    out.report(session, false, rejected);
}

/// Refuses a replace of the live order `old`, which stays; the new reference is consumed.
#[cold]
#[inline(never)]
fn reject_replace<S: EventSink>(
    state: &State,
    out: &mut Output<'_, S>,
    session: SessionSlot,
    m: &Replace,
    old: &Order,
    reason: RejectCode,
) {
    let rejected = Rejected {
        urn: m.urn,
        reason: reason.0 & 0xFF,
        cl_ord_id: m.cl_ord_id,
        price: m.price,
        quantity: m.quantity,
        symbol: state.market.symbol(old.locate).spec.symbol,
        account: state.market.account_name(old.account),
        side: side_letter(old),
        capacity: old.capacity,
        barred: (reason.0 >> 8) as u8,
        request: 0,
        received: out.received,
    };
    out.report(session, false, rejected);
}

/// Refuses a block that is no order but had a new reference, which is consumed. `is_request`: a mass cancel or a switch.
#[inline(never)]
pub(crate) fn reject_other<S: EventSink>(
    out: &mut Output<'_, S>,
    session: SessionSlot,
    (urn, cl_ord_id): (Urn, ClOrdId),
    reason: impl Into<RejectCode>,
    is_request: bool,
) {
    let rejected = Rejected {
        urn,
        reason: reason.into().0,
        cl_ord_id,
        price: 0,
        quantity: Quantity(0),
        symbol: Symbol::BLANK,
        account: AccountName::BLANK,
        side: 0,
        capacity: 0,
        barred: 0,
        request: is_request.into(),
        received: out.received,
    };
    out.report(session, false, rejected);
}
