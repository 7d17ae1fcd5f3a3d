//! The order manager: new orders, replaces and cancels, from the message to the last event.
//!
//! Consumes messages of a bound session whose sequence was handled; changes books, wallet, index and
//! session lists together, and emits what happened. The order of the steps is the order of the events
//! in `exchange.md`. Each is O(1) plus O(1) per match.

mod carried;
mod fill;
mod one_by_one;
mod resting;

pub(super) use carried::{carried, enter_carried, outlives_day};
pub(super) use fill::pair;
pub(super) use resting::enter_stop;

use super::arena::{Order, kind, order_ref};
use super::aside::Extra;
use super::calls::Stage;
use super::command::{
    Cancel, Conditions, Enter, FLAG_ACCOUNT, FLAGS_OPTIONS, KEEP_OLD, Mode, Replace,
};
use super::controls::barred;
use super::event::*;
use super::order_book::Match;
use super::output::Output;
use super::risk::{self, Arrival, Limit, Shape, Terms};
use super::rules::Rules;
use super::state::State;
use super::state_hash::{self, order_key};
use crate::planted::{self, Bug};
use crate::types::*;
use resting::Place;

/// Among an order's options: it was entered with the shares that earn the rate for large orders.
pub(super) const OPTION_LARGE: u8 = 1 << 6;

/// An accepted order while it is worked.
struct Incoming {
    slot: u32,
    reference: u32,
    session: SessionSlot,
    urn: Urn,
    symbol: Symbol,
    capacity: u8,
    cross: u8,
    /// Its flags, as far as they are [`FLAGS_OPTIONS`], and [`OPTION_LARGE`].
    options: u8,
    /// Executed in the chain before it.
    executed: Quantity,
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
        let Terms { locate, account, side, quantity, limit, .. } = self.terms;
        Order {
            level: limit.level().unwrap_or(0),
            urn: self.urn,
            session: self.session,
            account,
            capacity: self.capacity,
            cross: self.cross,
            options: self.options,
            executed: Quantity(self.executed.0 + quantity.0 - open.0),
            reference: self.reference,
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
pub(super) struct Cause {
    pub(super) reason: CancelCode,
    pub(super) by: CanceledBy,
    /// Why the replace was refused that canceled it instead.
    pub(super) refused: Option<RejectCode>,
}

impl Cause {
    pub(super) const fn new(reason: CancelReason, by: CanceledBy) -> Cause {
        Cause { reason: CancelCode(reason as u8), by, refused: None }
    }
}

/// The client asked for it.
const BY_CLIENT: Cause = Cause::new(CancelReason::User, CanceledBy::Client);
/// The session's rate does not allow a replace.
const BY_THROTTLE: Cause = Cause::new(CancelReason::System, CanceledBy::Throttle);

/// A post-only order would trade, or its symbol is in a call.
pub(super) const WOULD_TRADE: Cause =
    Cause { reason: CancelCode::POST_ONLY, by: CanceledBy::Terms, refused: None };
/// What an immediate order, or one for an auction, could not trade.
pub(super) const IMMEDIATE: Cause = Cause::new(CancelReason::Immediate, CanceledBy::Terms);
/// What a market order could not trade.
const BEYOND_PROTECTION: Cause = Cause::new(CancelReason::Collar, CanceledBy::Terms);

/// Price as entered: 0x7FFFFFFF for a market order.
#[inline(always)]
fn entered_price(limit: Limit) -> Price {
    match limit {
        Limit::Price(price, _) => price,
        Limit::Protected(..) | Limit::NoOpposite => Price::MARKET,
    }
}

/// A new order whose reference is above the last and consumed.
#[inline(always)]
pub(super) fn enter<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    session: SessionSlot,
    m: &Enter,
) {
    match risk::check_enter(state, out.sessions.row(session), m) {
        Some(terms) => {
            let incoming = accept(state, out, session, m, terms, None);
            work(state, out, &incoming);
        }
        None => enter_any(state, out, session, m, &Conditions::NONE),
    }
}

/// A new order that needs the full checks. A call of these on the usual way would cost every order its registers.
#[inline(never)]
#[cold]
pub(super) fn enter_any<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    session: SessionSlot,
    m: &Enter,
    conditions: &Conditions,
) {
    let (row, arrival) = (out.sessions.row(session), Arrival::New(out.time()));
    let checked = risk::check_entry(state, row, m)
        .and_then(|()| risk::check_order(state, row, (m, conditions), arrival, out.rules));
    match checked {
        Ok((terms, shape)) => {
            let incoming =
                accept(state, out, session, m, terms, Some((&shape, conditions, OrderRef(0))));
            one_by_one::work(state, out, &incoming, &shape, true);
        }
        Err(reason) => reject_enter(state, out, session, m, reason),
    }
}

/// True when the answer to an order also puts it on the feed.
#[inline(always)]
fn is_on_book(terms: &Terms, shape: Option<&Shape>) -> bool {
    terms.day && !terms.crosses && !shape.is_some_and(|shape| shape.is(kind::APART))
}

/// For an order that had the full checks: says its conditions, if it has any. Returns its [`OPTION_LARGE`].
fn say_conditions<S: EventSink>(
    state: &State,
    out: &mut Output<'_, S>,
    (session, urn, order_ref): (SessionSlot, Urn, OrderRef),
    (terms, shape, earlier): (&Terms, &Shape, OrderRef),
) -> u8 {
    if shape.is(!kind::POSTED) {
        let (Extra { expires, last_date, peak, stop, .. }, limit) =
            (shape.extra, terms.limit.price());
        let zero = [0; 2];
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
            zero,
        });
    }
    let fees = state.trading.fees.as_ref();
    let large = fees.map_or(0, |fees| fees.of_firm(state.wallet.firm(terms.account)).large_shares);
    if (1..=terms.quantity.0).contains(&large) { OPTION_LARGE } else { 0 }
}

/// Accepts a new order that has passed every check. `full`: after the full checks its shape, its conditions as they were
/// sent, and its reference on the day before.
#[inline(always)]
fn accept<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    session: SessionSlot,
    m: &Enter,
    terms: Terms,
    full: Option<(&Shape, &Conditions, OrderRef)>,
) -> Incoming {
    let slot = state.books.arena.take().expect("capacity was checked");
    let reference = state.books.next_reference();
    let on_book = is_on_book(&terms, full.map(|full| full.0));
    let large = full.map_or(0, |(shape, _, earlier)| {
        say_conditions(
            state,
            out,
            (session, m.urn, order_ref(reference, slot)),
            (&terms, shape, earlier),
        )
    });
    let (echo, min_quantity) = full.and_then(|full| full.1.echo()).unwrap_or((0, m.min_quantity));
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
        zero: 0,
        account_name: m.account,
        min_quantity,
        received: out.received,
    };
    out.report(session, on_book, accepted);
    Incoming {
        slot,
        reference,
        session,
        urn: m.urn,
        symbol: m.symbol,
        capacity: m.capacity,
        cross: m.cross,
        options: m.flags & FLAGS_OPTIONS | large,
        executed: Quantity(0),
        terms,
    }
}

/// Rests an accepted order, or lets it trade.
#[inline(always)]
fn work<S: EventSink>(state: &mut State, out: &mut Output<'_, S>, incoming: &Incoming) {
    let terms = &incoming.terms;
    if !terms.crosses && terms.day {
        rest(state, out, incoming, terms.quantity, true);
    } else {
        // A copy: the original can then stay in registers for the orders that rest.
        trade(state, out, &Incoming { ..*incoming });
    }
}

/// Matches an accepted order and rests or drops what is left.
#[inline(never)]
fn trade<S: EventSink>(state: &mut State, out: &mut Output<'_, S>, incoming: &Incoming) {
    let terms = &incoming.terms;
    let quantity = terms.quantity;
    let special = incoming.options != 0
        || state.market.symbol(terms.locate).careful
        || state.market.roster.matches_max != 0
        || state.wallet.prevents(terms.account);
    if special {
        return one_by_one::work(state, out, incoming, &Shape::PLAIN, true);
    }
    state.wallet.accept(terms.account, terms.locate, quantity);
    let left = match terms.limit {
        Limit::Price(_, level) | Limit::Protected(_, level) if terms.crosses => {
            let some_do = planted::is(Bug::FillOrKillInPart);
            if terms.fill_or_kill && !some_do && !available(state, terms, level) {
                return discard(state, out, incoming, quantity, IMMEDIATE);
            }
            execute(state, out, incoming, level)
        }
        _ => quantity,
    };
    if left.0 > 0 && terms.day {
        rest(state, out, incoming, left, false);
        out.public(Rested {
            order_ref: incoming.order_ref(),
            price: entered_price(terms.limit),
            quantity: left,
            symbol: incoming.symbol,
            locate: terms.locate,
            side: terms.side,
            zero: 0,
        });
    } else {
        end(state, out, incoming, left);
    }
}

/// Ends an order that does not rest, with the shares that are `left` after its matches.
#[inline(always)]
fn end<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    incoming: &Incoming,
    left: Quantity,
) {
    let terms = &incoming.terms;
    if left.0 == 0 {
        state.books.arena.give_back(incoming.slot);
    } else if terms.fill_or_kill || matches!(terms.limit, Limit::Price(..)) {
        discard(state, out, incoming, left, IMMEDIATE);
    } else {
        discard(state, out, incoming, left, BEYOND_PROTECTION);
    }
}

/// Fill or kill: can all of it trade?
#[inline(never)]
fn available(state: &State, terms: &Terms, level: u32) -> bool {
    state.book(terms.locate).available(terms.side, level, terms.quantity)
}

/// Matches ordinary orders up to `level`; emits both executions of each match; returns the shares left.
#[inline(always)]
fn execute<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    incoming: &Incoming,
    level: u32,
) -> Quantity {
    let State { market, books, wallet, index, orders_sum, .. } = state;
    let Terms { locate, account, side, quantity, .. } = incoming.terms;
    let mut open = quantity;
    let mut price = Price(0);
    let mut paid = Notional(0);
    let left = books.take(
        locate,
        side,
        level,
        quantity,
        #[inline(always)]
        |arena, m: Match| {
            let cash = m.price.times(m.quantity);
            open.0 -= m.quantity.0;
            price = m.price;
            paid.0 += cash.0;
            let maker = arena.order_mut(m.slot);
            maker.executed.0 += m.quantity.0;
            let maker = *maker;
            let maker_ref = maker.order_ref(m.slot);
            let key = order_key(maker_ref);
            *orders_sum = orders_sum.wrapping_sub(key.wrapping_mul(m.quantity.0 as u64));
            wallet.settle_maker(maker.account, locate, maker.side, m.quantity, cash);
            if m.leaves.0 == 0 {
                index.remove(maker.session, maker.urn, m.slot);
                out.sessions.unlink(arena, m.slot, &maker);
                wallet.count_order(maker.account, -1);
            }
            let match_number = out.next_match();
            let maker_executed = Executed {
                order_ref: maker_ref,
                match_number,
                urn: maker.urn,
                quantity: m.quantity,
                price: m.price,
                leaves: m.leaves,
                locate,
                account: maker.account,
                side: maker.side,
                liquidity: b'A',
                capacity: stored_capacity(out.rules, maker.capacity),
                zero: 0,
                fee: 0,
            };
            out.report(maker.session, true, maker_executed);
            let taker_executed = Executed {
                order_ref: incoming.order_ref(),
                urn: incoming.urn,
                leaves: open,
                account,
                side,
                liquidity: b'R',
                capacity: stored_capacity(out.rules, incoming.capacity),
                ..maker_executed
            };
            out.report(incoming.session, false, taker_executed);
        },
    );
    let traded = Quantity(quantity.0 - left.0);
    if traded.0 > 0 {
        market.note_price(locate, price);
    }
    wallet.settle_taker(account, locate, side, traded, paid);
    open
}

/// Capacity letter as an execution's record has it: the place held a zero before core version 2.
#[inline(always)]
fn stored_capacity(rules: Rules, letter: u8) -> u8 {
    if rules.long_records() { letter } else { 0 }
}

/// Puts what is left of a day order into its book, the index and its session's list. `is_new`: see `Wallet::hold`.
#[inline(always)]
fn rest<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    incoming: &Incoming,
    open: Quantity,
    is_new: bool,
) {
    let mut order = incoming.order(open);
    state.wallet.hold(&order, is_new);
    let key = order_key(incoming.order_ref());
    state.orders_sum = state.orders_sum.wrapping_add(key.wrapping_mul(open.0 as u64));
    out.sessions.link(&mut state.books.arena, incoming.slot, &mut order);
    state.books.rest(incoming.slot, order);
    state.index.insert(incoming.session, incoming.urn, incoming.slot);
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
pub(super) fn replace<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    session: SessionSlot,
    m: &Replace,
) {
    let row = out.sessions.row_mut(session);
    let live = state.index.get(&state.books.arena, session, m.old_urn);
    let Some(old_slot) = live.filter(|_| m.urn > row.last_urn) else {
        keep_old(state, out, session, m, RejectReason::ReplaceNotAllowed.into());
        return;
    };
    let old = *state.books.arena.order(old_slot);
    let symbol = state.market.symbol(old.locate);
    let refused = if row.entry_closed {
        Some(RejectReason::DestinationClosed.into())
    } else if !risk::is_open(state, Some(old.locate)) || symbol.halted || symbol.stage >= Stage::Due
    {
        Some(RejectReason::ReplaceNotAllowed.into())
    } else if let Some(reason) = state.market.mode.refuses() {
        Some(reason.into())
    } else {
        let disabled = row.disabled || state.wallet.is_disabled(old.account);
        disabled.then(|| barred(RejectReason::FirmNotAuthorised, Barred::Disabled))
    };
    if let Some(reason) = refused {
        row.last_urn = m.urn;
        return reject_replace(state, out, session, m, &old, reason);
    }
    let Some(terms) = risk::check_replace(state, row, &old, m) else {
        return replace_any(state, out, old_slot, m);
    };
    unrest(state, out, old_slot, &old);
    let incoming = accept_replace(state, out, (old_slot, &old), m, terms, None);
    work(state, out, &incoming);
}

/// What a replace of `old` asks for, as a new order.
fn as_new(state: &State, old: &Order, m: &Replace) -> Enter {
    Enter {
        urn: m.urn,
        quantity: risk::open_after(old, m),
        price: m.price,
        symbol: state.market.symbol(old.locate).spec.symbol,
        account: state.market.account_name(old.account),
        min_quantity: Quantity(0),
        cl_ord_id: m.cl_ord_id,
        side: old.side.letter(),
        tif: m.tif,
        display: m.display,
        capacity: old.capacity,
        iso: m.iso,
        cross: old.cross,
        flags: FLAG_ACCOUNT | old.options & FLAGS_OPTIONS,
        zero: [0; 3],
    }
}

/// Outcomes 2 and 4 of a replace that needs the full checks.
#[cold]
#[inline(never)]
fn replace_any<S: EventSink>(state: &mut State, out: &mut Output<'_, S>, slot: u32, m: &Replace) {
    let old = *state.books.arena.order(slot);
    let (extra, row) = (state.aside.extra(slot, &old), out.sessions.row(old.session));
    let order =
        (&as_new(state, &old, m), &Conditions { peak: extra.peak, stop: extra.stop, until: 0 });
    match risk::check_order(state, row, order, Arrival::Replace(&old, &extra), out.rules) {
        Ok((terms, shape)) => {
            let shown = resting::shrink(state, out.sessions, slot, old.shares());
            resting::withdraw(out, slot, &old, shown);
            let incoming = accept_replace(state, out, (slot, &old), m, terms, Some(&shape));
            one_by_one::work(state, out, &incoming, &shape, old.is_plain());
        }
        Err(reason) => {
            if !keep_old(state, out, old.session, m, reason) {
                cancel_all(state, out, slot, Cause { refused: Some(reason), ..BY_CLIENT });
            }
        }
    }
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
    if m.zero != KEEP_OLD || !out.rules.acts() {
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

/// Accepts a replace whose old order has left. `shape`: after the full checks.
#[inline(always)]
fn accept_replace<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    (old_slot, old): (u32, &Order),
    m: &Replace,
    terms: Terms,
    shape: Option<&Shape>,
) -> Incoming {
    let (session, was_plain) = (old.session, shape.is_none() || old.is_plain());
    out.sessions.row_mut(session).last_urn = m.urn;
    let slot = state.books.arena.take().expect("the old order's slot is free");
    let reference = state.books.next_reference();
    let on_book = was_plain && is_on_book(&terms, shape);
    let options = shape.map_or(old.options, |shape| {
        let names = (session, m.urn, order_ref(reference, slot));
        old.options & FLAGS_OPTIONS
            | say_conditions(state, out, names, (&terms, shape, OrderRef(0)))
    });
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
        zero: [0; 2],
        received: out.received,
    };
    // On the feed U, or D of the old order.
    out.report(session, was_plain, replaced);
    Incoming {
        slot,
        reference,
        session,
        urn: m.urn,
        symbol,
        capacity: old.capacity,
        cross: old.cross,
        options,
        executed: old.executed,
        terms,
    }
}

/// A cancel: down to the open shares that the client wants to keep.
#[inline(always)]
pub(super) fn cancel<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    session: SessionSlot,
    m: &Cancel,
) {
    let Some(slot) = state.index.get(&state.books.arena, session, m.urn) else { return };
    let order = *state.books.arena.order(slot);
    let keep = m.quantity.0.saturating_sub(order.executed.0);
    if keep >= order.shares().0 {
        return;
    }
    if refuses_cancels(state, order.locate) {
        return out.report(session, false, CancelRefused { urn: m.urn });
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
    if order.kind != 0 {
        return resting::take_off(state, out, slot, by, cause);
    }
    let keep = Quantity(order.open.0 - by.0);
    if keep.0 == 0 {
        unrest(state, out, slot, order);
    } else {
        reduce(state, slot, by);
    }
    let canceled = canceled(order, slot, by, keep, cause, out.received);
    out.report(order.session, true, canceled);
}

/// Takes `by` shares, less than all, off a resting order.
#[inline(never)]
fn reduce(state: &mut State, slot: u32, by: Quantity) {
    let order = state.books.arena.order(slot);
    let freed = if planted::is(Bug::CancelReleasesAll) { order.open } else { by };
    state.wallet.release(order, freed, false);
    let key = order_key(order.order_ref(slot));
    state.orders_sum = state.orders_sum.wrapping_sub(key.wrapping_mul(by.0 as u64));
    state.books.reduce(slot, by);
}

/// A throttled replace: the old order is canceled if it is live, unless it is to be kept; in a halt it is refused like a cancel.
pub(super) fn cancel_replaced<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    session: SessionSlot,
    m: &Replace,
) {
    if keep_old(state, out, session, m, RejectReason::PortRate.into()) {
        return;
    }
    let Some(slot) = state.index.get(&state.books.arena, session, m.old_urn) else { return };
    if refuses_cancels(state, state.books.arena.order(slot).locate) {
        return out.report(session, false, CancelRefused { urn: m.old_urn });
    }
    cancel_all(state, out, slot, BY_THROTTLE);
}

/// Cancels all of a resting order and says so.
#[inline(never)]
pub(super) fn cancel_all<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    slot: u32,
    cause: Cause,
) {
    let order = *state.books.arena.order(slot);
    take_off(state, out, slot, &order, order.shares(), cause);
}

/// Takes a resting order out of everything and frees its slot. `order` is a copy of it.
#[inline(always)]
fn unrest<S: EventSink>(state: &mut State, out: &mut Output<'_, S>, slot: u32, order: &Order) {
    state.wallet.release(order, order.open, true);
    out.sessions.unlink(&mut state.books.arena, slot, order);
    let key = order_key(order.order_ref(slot));
    state.orders_sum = state.orders_sum.wrapping_sub(key.wrapping_mul(order.open.0 as u64));
    state.books.remove(slot);
    state.index.remove(order.session, order.urn, slot);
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
pub(super) fn reject_enter<S: EventSink>(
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
        side: old.side.letter(),
        capacity: old.capacity,
        barred: (reason.0 >> 8) as u8,
        request: 0,
        received: out.received,
    };
    out.report(session, false, rejected);
}

/// Refuses a block that is no order but had a new reference, which is consumed. `is_request`: a mass cancel or a switch.
#[inline(never)]
pub(super) fn reject_other<S: EventSink>(
    out: &mut Output<'_, S>,
    session: SessionSlot,
    (urn, cl_ord_id): (Urn, ClOrdId),
    reason: RejectReason,
    is_request: bool,
) {
    let rejected = Rejected {
        urn,
        reason: reason as u16,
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
