//! Orders that are pending cancel: a sweep or a cancel on disconnect waits, and has still to reach them.
//!
//! Such an order trades no more. Whatever meets it cancels it, as its mass cancel would have. Nothing marks it, because a mass
//! cancel must begin in O(1). So each question costs O(waiting sweeps), and none is asked while nothing waits. The rules stand in
//! `acts.md`.

use super::mass::DISCONNECTED;
use super::order_manager::cancel_all;
use super::risk::{first_resting, side_of};
use super::session::Sessions;
use super::sweep;
use crate::book::arena::{Order, kind};
use crate::command::Enter;
use crate::event::EventSink;
use crate::state::State;
use crate::state::market::Stage;
use crate::state::output::Output;
use rialto_base::types::*;

/// Such orders that one incoming order cancels at most, unless `matches_max` is lower.
pub(crate) const CONTACTS_MAX: u16 = 10_000;

/// False if no order is pending cancel.
#[inline(always)]
pub(crate) fn may_exist(state: &State, sessions: &Sessions) -> bool {
    (sessions.waiting().is_some() | !state.sweeps.0.is_empty()) && state.rules.cancels_at_once()
}

/// True when a mass cancel that waits has still to cancel this order.
#[cold]
#[inline(never)]
pub(crate) fn is_pending(state: &State, sessions: &Sessions, order: &Order) -> bool {
    let session = sessions.row(order.session);
    may_exist(state, sessions)
        && ((session.entry_closed && !order.is(kind::LASTING))
            || state.sweeps.first_to_cancel(order, session.firm).is_some())
}

/// Cancels the order in `slot` if it is pending cancel, and counts it for the first sweep that selects it.
#[cold]
#[inline(never)]
pub(crate) fn cancel<S: EventSink>(state: &mut State, out: &mut Output<'_, S>, slot: u32) -> bool {
    let order = state.books.arena.order(slot);
    if !is_pending(state, out.sessions, order) {
        return false;
    }
    match state.sweeps.first_to_cancel(order, out.sessions.row(order.session).firm) {
        Some(at) => sweep::cancel_early(state, out, at, slot),
        None => cancel_all(state, out, slot, DISCONNECTED),
    }
    true
}

/// Runs `work` while the present message of `session` does not count as applied. Its answer is still to come, and the gateway can
/// tell the client what is applied after any event.
pub(crate) fn before_answer<'a, S: EventSink, R>(
    out: &mut Output<'a, S>,
    session: SessionSlot,
    work: impl FnOnce(&mut Output<'a, S>) -> R,
) -> R {
    out.sessions.row_mut(session).next_client_seq -= 1;
    let result = work(out);
    out.sessions.row_mut(session).next_client_seq += 1;
    result
}

/// Cancels those that stand first on the other side within the limit of `m`, so that its checks see a price that can trade. `m`
/// is unchecked, and no stop. Returns their number.
#[cold]
#[inline(never)]
pub(crate) fn make_way<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    (session, locate): (SessionSlot, Locate),
    m: &Enter,
) -> u16 {
    let can_cross = m.cross == b'N' && state.call(locate).stage == Stage::None;
    let Some((side, _)) = side_of(m, state.rules).filter(|_| can_cross) else { return 0 };
    let accepts = |Price(price)| match side {
        _ if m.price == u64::from(Price::MARKET.0) => true,
        Side::Buy => u64::from(price) <= m.price,
        Side::Sell => u64::from(price) >= m.price,
    };
    let most = match state.market.roster.matches_max {
        0 => CONTACTS_MAX,
        most => most.min(CONTACTS_MAX.into()) as u16,
    };
    let mut contacts = 0;
    while contacts < most
        && let Some(slot) = first_resting(state, locate, side.opposite())
        && accepts(state.books.arena.order(slot).price)
        && before_answer(out, session, |out| cancel(state, out, slot))
    {
        contacts += 1;
    }
    contacts
}
