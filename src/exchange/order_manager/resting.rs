//! Resting orders of every kind: how they come to rest, lose shares and leave.
//!
//! Keeps the shown book, the sets beside it, index and session lists together, and says what the feed sees of an order that
//! is not plain on it. Ordinary orders have a shorter way in `order_manager`. O(log orders) each.

use super::super::arena::kind;
use super::super::session::Sessions;
use super::super::steps;
use super::*;

const NO_ROOM: Cause = Cause {
    refused: Some(RejectCode(RejectReason::ProcessingError as u16)),
    ..Cause::new(CancelReason::System, CanceledBy::Capacity)
};

/// Where an incoming order would stand in its queue.
#[derive(Clone, Copy)]
pub(super) struct Place {
    /// Above its reference for a stop, which is in the index and its session's list already.
    pub(super) rank: u32,
    /// The feed has it already.
    pub(super) said: bool,
}

/// Rests or drops the shares that are `left` after the matches.
pub(super) fn finish<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    incoming: &Incoming,
    left: Quantity,
    shape: &Shape,
    place: Place,
) {
    let (slot, terms) = (incoming.slot, &incoming.terms);
    if left.0 == 0 || !terms.day {
        return end(state, out, incoming, left);
    }
    let mut order = incoming.order(left);
    (order.kind, order.held) = (shape.kind, state.held(order.account, order.price));
    state.wallet.hold(&order, false);
    state.orders_sum = state.orders_sum.wrapping_add(state_hash::order(incoming.order_ref(), left));
    if order.is(kind::ICEBERG) {
        let peak = shape.extra.peak.0;
        order.open.0 = left.0.min(peak - (terms.quantity.0 - left.0) % peak);
        order.reserve.0 = left.0 - order.open.0;
    }
    if place.rank == order.reference {
        out.sessions.link(&mut state.books.arena, slot, &mut order);
        state.index.insert(order.session, order.urn, slot);
    } else {
        let Order { session_next, session_previous, .. } = *state.books.arena.order(slot);
        order = Order { session_next, session_previous, rank: place.rank, ..order };
    }
    state.books.place(slot, order);
    if order.kind != 0 {
        state.aside.add(slot, &order, shape.extra);
        steps::refresh(state, order.locate);
    }
    let leaks = planted::is(Bug::HiddenOnFeed) && order.is(kind::HIDDEN);
    if !place.said && !order.is(kind::UNSHOWN) || leaks {
        show(state, out, slot);
    }
}

fn show<S: EventSink>(state: &State, out: &mut Output<'_, S>, slot: u32) {
    let order = state.books.arena.order(slot);
    let Order { price, open: quantity, locate, side, .. } = *order;
    let (order_ref, symbol) = (order.shown_ref(slot), state.market.symbol(locate).spec.symbol);
    out.public(Rested { order_ref, price, quantity, symbol, locate, side, zero: 0 });
}

/// Takes an order out of the index and its session's list.
fn unlist(state: &mut State, sessions: &mut Sessions, slot: u32) {
    let order = *state.books.arena.order(slot);
    if sessions.passed == slot {
        sessions.passed = order.session_previous;
    }
    sessions.unlink(&mut state.books.arena, slot, &order);
    state.index.remove(order.session, order.urn, slot);
}

/// Takes `by` shares off a resting order, from its reserve first, and frees what they held. With the last share it
/// leaves. Returns how many of them were shown.
pub(super) fn shrink(
    state: &mut State,
    sessions: &mut Sessions,
    slot: u32,
    by: Quantity,
) -> Quantity {
    let order = *state.books.arena.order(slot);
    let (is_gone, of_reserve) = (by == order.shares(), by.min(order.reserve));
    let of_open = Quantity(by.0 - of_reserve.0);
    state.wallet.release(&order, by, is_gone);
    state.orders_sum = state.orders_sum.wrapping_sub(state_hash::order(order.order_ref(slot), by));
    if is_gone {
        unlist(state, sessions, slot);
        state.books.lift(slot);
        state.books.arena.give_back(slot);
        if order.kind != 0 {
            state.aside.remove(slot, &order);
            steps::refresh(state, order.locate);
        }
    } else if order.is(kind::UNSHOWN) {
        state.books.arena.order_mut(slot).open.0 -= by.0;
        state.aside.queued.reduce(slot, by.0.into());
    } else {
        state.books.arena.order_mut(slot).reserve.0 -= of_reserve.0;
        state.aside.queued.reduce(slot, of_reserve.0.into());
        state.books.reduce(slot, of_open);
    }
    if order.is(kind::UNSHOWN) { Quantity(0) } else { of_open }
}

/// Takes `by` of its shown shares off an iceberg that has a reserve. If none is left, the next peak goes to the back of the
/// queue, and the caller must call [`renew`] when it has said the match.
pub(super) fn shrink_peak(state: &mut State, slot: u32, by: Quantity) {
    let mut order = *state.books.arena.order(slot);
    state.wallet.release(&order, by, false);
    state.orders_sum = state.orders_sum.wrapping_sub(state_hash::order(order.order_ref(slot), by));
    if by < order.open {
        return state.books.reduce(slot, by);
    }
    order.open = order.reserve.min(state.aside.extra(slot, &order).peak);
    order.reserve.0 -= order.open.0;
    state.aside.queued.reduce(slot, order.open.0.into());
    state.books.lift(slot);
    state.books.place(slot, order);
}

/// Gives an iceberg's new peak its rank, and says it.
pub(super) fn renew<S: EventSink>(state: &mut State, out: &mut Output<'_, S>, slot: u32) {
    let order = *state.books.arena.order(slot);
    if state.books.references() == u32::MAX {
        shrink(state, out.sessions, slot, order.shares());
        let canceled = canceled(&order, slot, order.shares(), Quantity(0), NO_ROOM, out.received);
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

/// Cancels `by` shares of a resting order that has a kind, and says so.
#[cold]
#[inline(never)]
pub(super) fn take_off<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    slot: u32,
    by: Quantity,
    cause: Cause,
) {
    let order = *state.books.arena.order(slot);
    let shown = shrink(state, out.sessions, slot, by);
    let canceled =
        canceled(&order, slot, by, Quantity(order.shares().0 - by.0), cause, out.received);
    let was_resting = order.is_plain().into();
    out.report(order.session, order.is_plain(), Canceled { was_resting, ..canceled });
    withdraw(out, slot, &order, shown);
}

/// A triggered stop enters like a new order. It keeps its reference and its place in its session's list, so that a mass
/// cancel that is under way still finds it.
pub(in crate::exchange) fn enter_stop<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    slot: u32,
) {
    let order = *state.books.arena.order(slot);
    let Order { locate, account, side, open: quantity, price, level, .. } = order;
    let day = !order.is(kind::MARKET);
    if state.books.references() == u32::MAX || (day && !state.book(locate).has_room(level)) {
        return cancel_all(state, out, slot, NO_ROOM);
    }
    let extra = Extra { stop: Price(0), triggered: 0, ..state.aside.extra(slot, &order) };
    let shape = Shape { kind: order.kind & !(kind::STOP | kind::MARKET) | kind::ENTERED, extra };
    state.wallet.release(&order, quantity, true);
    let part = state_hash::order(order.order_ref(slot), quantity);
    state.orders_sum = state.orders_sum.wrapping_sub(part);
    state.aside.remove(slot, &order);
    state.books.lift(slot);
    let rank = state.books.next_reference();
    restate(out, slot, &Order { rank, ..order }, b'T');

    let limit = if day { Limit::Price(price, level) } else { Limit::Protected(price, level) };
    let terms =
        Terms { locate, account, side, quantity, limit, day, fill_or_kill: false, crosses: true };
    let symbol = state.market.symbol(locate).spec.symbol;
    let Order { reference, session, urn, capacity, cross, options, executed, .. } = order;
    let incoming = Incoming {
        slot,
        reference,
        session,
        urn,
        symbol,
        capacity,
        cross,
        options,
        executed,
        terms,
    };
    one_by_one::trade(state, out, incoming, &shape, Place { rank, said: false });
    if state.books.arena.get(slot).is_none() {
        unlist(state, out.sessions, slot);
    }
}
