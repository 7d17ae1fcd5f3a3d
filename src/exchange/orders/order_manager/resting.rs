//! Resting orders of every kind: how they come to rest, lose shares and leave.
//!
//! Keeps the shown book, the sets beside it, index and session lists together, and says what the feed sees of an order that
//! is not plain on it. O(1) for an ordinary order, else O(log orders).

use super::super::{agenda, room};
use super::*;
use crate::places::SharedTable;
use crate::state::session::Sessions;

/// The day has no unused reference.
const NO_REFERENCE: Cause = no_room(RejectCode(RejectReason::ProcessingError as u16));

/// Puts the shares that are `left` of a day order into its book or set, the index and its session's list. `rank`: the place
/// in the queue of a triggered stop, which is listed already. `is_new`: see `Wallet::hold`.
#[inline(always)]
pub(super) fn rest<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    incoming: &Incoming,
    left: Quantity,
    shape: &Shape,
    rank: Option<u32>,
    is_new: bool,
) {
    let (slot, terms) = (incoming.slot, &incoming.terms);
    let mut order = Order { kind: shape.kind, ..incoming.order(left) };
    state.wallet.hold(&order, is_new);
    let key = order_key(incoming.order_ref());
    state.orders_sum = state.orders_sum.wrapping_add(key.wrapping_mul(left.0.into()));
    if order.is(kind::ICEBERG) {
        let peak = shape.extra.peak.0;
        order.open.0 = left.0.min(peak - (terms.quantity.0 - left.0) % peak);
        order.reserve.0 = left.0 - order.open.0;
    }
    if let Some(rank) = rank {
        let Order { session_next, session_previous, .. } = *state.books.arena.order(slot);
        order = Order { session_next, session_previous, rank, ..order };
    } else {
        out.sessions.link(&mut state.books.arena, slot, &mut order);
        state.index.insert(order.session, order.urn, slot);
    }
    state.books.place(slot, order);
    if order.kind != 0 {
        state.aside.add(slot, state.books.arena.order(slot), shape.extra);
        agenda::refresh(state, order.locate);
    }
}

/// Puts the resting order in `slot` on the feed, if it is one that is shown.
#[inline(never)]
pub(super) fn show<S: EventSink>(state: &State, out: &mut Output<'_, S>, slot: u32) {
    let order = state.books.arena.order(slot);
    if order.is(kind::UNSHOWN) && !(planted::is(Bug::HiddenOnFeed) && order.is(kind::HIDDEN)) {
        return;
    }
    let Order { price, open: quantity, locate, side, .. } = *order;
    let (order_ref, symbol) = (order.shown_ref(slot), state.market.symbol(locate).spec.symbol);
    out.public(Rested { order_ref, price, quantity, symbol, locate, side, zero: 0 });
}

/// Takes an order out of the index and its session's list. `order` is a copy of it.
#[inline(always)]
pub(super) fn unlist(state: &mut State, sessions: &mut Sessions, slot: u32, order: &Order) {
    // A mass cancel passes only orders that last several days.
    if order.kind != 0 && sessions.row(order.session).passed == slot {
        sessions.row_mut(order.session).passed = order.session_previous;
    }
    sessions.unlink(&mut state.books.arena, slot, order);
    state.index.remove(order.session, order.urn, slot);
}

/// Takes `by` open shares of the order in `slot` out of the entity sum.
#[inline(always)]
pub(super) fn uncount(state: &mut State, slot: u32, order: &Order, by: Quantity) {
    let key = order_key(order.order_ref(slot));
    state.orders_sum = state.orders_sum.wrapping_sub(key.wrapping_mul(by.0.into()));
}

/// [`shrink`] for shares that will not trade: frees what they held.
#[inline(always)]
pub(super) fn release(
    state: &mut State,
    sessions: &mut Sessions,
    slot: u32,
    order: &Order,
    by: Quantity,
) -> Quantity {
    let freed = if planted::is(Bug::CancelReleasesAll) { order.shares() } else { by };
    state.wallet.release(order, freed, by == order.shares());
    shrink(state, sessions, slot, order, by)
}

/// Takes `by` shares off a resting order, from its reserve first. With the last share it leaves. Returns how many of them
/// were shown. `order` is a copy of it.
#[inline(always)]
pub(super) fn shrink(
    state: &mut State,
    sessions: &mut Sessions,
    slot: u32,
    order: &Order,
    by: Quantity,
) -> Quantity {
    let of_reserve = by.min(order.reserve);
    let of_open = Quantity(by.0 - of_reserve.0);
    uncount(state, slot, order, by);
    if by == order.shares() {
        unlist(state, sessions, slot, order);
        state.books.lift(slot, order);
        state.books.arena.give_back(slot);
        if order.kind != 0 {
            state.aside.remove(slot, order);
            agenda::refresh(state, order.locate);
        }
    } else {
        reduce(state, slot, of_open, of_reserve);
    }
    if order.is(kind::UNSHOWN) { Quantity(0) } else { of_open }
}

/// Takes shares, less than all, off a resting order.
#[inline(never)]
fn reduce(state: &mut State, slot: u32, of_open: Quantity, of_reserve: Quantity) {
    let order = state.books.arena.order_mut(slot);
    if order.is(kind::UNSHOWN) {
        order.open.0 -= of_open.0;
        state.aside.queued.reduce(slot, of_open.0.into());
    } else {
        order.reserve.0 -= of_reserve.0;
        state.aside.queued.reduce(slot, of_reserve.0.into());
        state.books.reduce(slot, of_open);
    }
}

/// Takes `by` of its shown shares off an iceberg that has a reserve. If none is left, the next peak goes to the back of the
/// queue, and the caller must call [`renew`] when it has said the match.
pub(super) fn shrink_peak(state: &mut State, slot: u32, by: Quantity) {
    let mut order = *state.books.arena.order(slot);
    uncount(state, slot, &order, by);
    if by < order.open {
        return state.books.reduce(slot, by);
    }
    order.open = order.reserve.min(state.aside.extra(slot, &order).peak);
    order.reserve.0 -= order.open.0;
    state.aside.queued.reduce(slot, order.open.0.into());
    state.books.lift(slot, &order);
    state.books.place(slot, order);
}

/// Gives an iceberg's new peak its rank, and says it.
pub(super) fn renew<S: EventSink>(state: &mut State, out: &mut Output<'_, S>, slot: u32) {
    let order = *state.books.arena.order(slot);
    if !out.rules.has_reference(state.books.references()) {
        release(state, out.sessions, slot, &order, order.shares());
        let canceled =
            canceled(&order, slot, order.shares(), Quantity(0), NO_REFERENCE, out.received);
        return out.report(order.session, false, Canceled { was_resting: 0, ..canceled });
    }
    let rank = state.books.next_reference();
    state.books.arena.order_mut(slot).rank = rank;
    restate(out, slot, &Order { rank, ..order }, b'R');
    show(state, out, slot);
}

fn restate<S: EventSink>(out: &mut Output<'_, S>, slot: u32, order: &Order, reason: u8) {
    let (order_ref, shown_ref) = (order.order_ref(slot), order.shown_ref(slot));
    let Order { urn, open: quantity, locate, session, .. } = *order;
    out.report(
        session,
        false,
        Restated { order_ref, shown_ref, urn, quantity, locate, reason, zero: 0 },
    );
}

/// Says on the feed that `order`, which is not plain on it, has lost `shown` shares.
#[inline(always)]
pub(super) fn withdraw<S: EventSink>(
    out: &mut Output<'_, S>,
    slot: u32,
    order: &Order,
    shown: Quantity,
) {
    if shown.0 > 0 && !order.is_plain() {
        let (order_ref, leaves) = (order.shown_ref(slot), Quantity(order.open.0 - shown.0));
        let Order { locate, side, .. } = *order;
        out.public(Withdrawn { order_ref, decrement: shown, leaves, locate, side, zero: 0 });
    }
}

/// Cancels `by` shares of a resting order, and says so. `order` is a copy of it.
#[inline(always)]
pub(super) fn take_off<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    slot: u32,
    order: &Order,
    by: Quantity,
    cause: Cause,
) {
    let shown = release(state, out.sessions, slot, order, by);
    if by < order.shares() {
        state.books.arena.order_mut(slot).options =
            reduced(state, order.options, order.account, order.shares().0 - by.0);
    }
    let canceled =
        canceled(order, slot, by, Quantity(order.shares().0 - by.0), cause, out.received);
    let was_resting = order.is_plain().into();
    out.report(order.session, order.is_plain(), Canceled { was_resting, ..canceled });
    withdraw(out, slot, order, shown);
}

/// A triggered stop enters like a new order, or joins its symbol's call. It keeps its reference and its place in its session's list, so that a mass
/// cancel that is under way still finds it.
pub(crate) fn enter_stop<S: EventSink>(state: &mut State, out: &mut Output<'_, S>, slot: u32) {
    if state.has_pending_cancels(out.sessions) && pending_cancel::cancel(state, out, slot) {
        return;
    }
    let order = *state.books.arena.order(slot);
    let Order { locate, account, side, open: quantity, mut level, .. } = order;
    let (book, is_market) = (state.book(locate), order.is(kind::MARKET));
    let protects = is_market && state.rules.stops_protect();
    if protects {
        let (last, limit) = (state.market.price(locate), Limit::Protected(order.price, level));
        let limit = risk::collar(state, (account, locate, side), last, limit).ok();
        level =
            book.nearest(limit.and_then(Limit::level).expect("a collar refuses no market order"));
    }
    if state.rules.stops_keep_band() {
        let (low, high) = state.day_band(locate);
        let (low, high) = (book.ladder().ceil(low), book.ladder().floor(high));
        // The band's end may take the place of a limit that is beyond it, but never make a limit worse.
        level = if side == Side::Buy { level.min(high) } else { level.max(low) };
        if !(low..=high).contains(&level) {
            return cancel_all(state, out, slot, BEYOND_PROTECTION);
        }
    }
    if !out.rules.has_reference(state.books.references()) {
        return cancel_all(state, out, slot, NO_REFERENCE);
    }
    let (price, has_page) = (book.price(level), room::has_page(state, (account, locate), level));
    if !(is_market || has_page) {
        return cancel_all(state, out, slot, no_room(state.sharing.reason(SharedTable::Pages)));
    }
    let day = !is_market || (protects && has_page);
    let extra = Extra { stop: Price(0), triggered: 0, ..state.aside.extra(slot, &order) };
    let entered = order.kind & !(kind::STOP | kind::MARKET) | kind::ENTERED;
    let was_market = is_market && state.rules.tests_stops_as_market();
    let shape = Shape { kind: entered, extra, group: state.group(slot, order.options), was_market };
    state.wallet.release(&order, quantity, true);
    uncount(state, slot, &order, quantity);
    state.aside.remove(slot, &order);
    state.books.lift(slot, &order);
    let rank = state.books.next_reference();

    let limit = if day { Limit::Price(price, level) } else { Limit::Protected(price, level) };
    let is_large = order.options & OPTION_LARGE != 0;
    let terms = Terms {
        locate,
        account,
        side,
        mark: order.options & OPTIONS_MARK,
        quantity,
        limit,
        held: state.held(account, price),
        is_large,
        day,
        fill_or_kill: false,
        crosses: state.call(locate).stage == Stage::None
            && risk::crosses(state, locate, side, level),
        is_forbidden: false,
        lacks: None,
    };
    let terms = risk::test_short_sale(state, terms, if is_market { kind::MARKET } else { 0 });
    let Order { reference, session, urn, capacity, cross, options, used, .. } = order;
    if price != order.price {
        say_conditions(out, (session, urn, order.order_ref(slot)), (price, &shape, OrderRef(0)));
    }
    restate(out, slot, &Order { rank, ..order }, b'T');
    let mut incoming = Incoming {
        slot,
        reference,
        session,
        urn,
        capacity,
        cross,
        options,
        used,
        contacts: 0,
        terms,
    };
    // The step that enters it also does what its matches leave to do.
    let _ = trade::trade(state, out, &mut incoming, &shape, Some(rank));
    if state.books.arena.get(slot).is_none() {
        let gone = *state.books.arena.order(slot);
        unlist(state, out.sessions, slot, &gone);
    }
}
