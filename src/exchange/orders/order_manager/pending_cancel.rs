//! Orders that are pending cancel: a sweep or a cancel on disconnect waits, and has still to reach them.
//!
//! Such an order trades no more. Whatever meets it cancels it, as its mass cancel would have. Nothing marks it, because a mass
//! cancel must begin in O(1). So each question costs O(waiting sweeps), and none is asked while nothing waits. The rules stand in
//! `acts.md`.

use super::super::risk::{first_resting, side_of};
use super::*;
use crate::state::session::Sessions;

/// Such orders that one incoming order cancels at most, unless `matches_max` is lower.
pub(super) const CONTACTS_MAX: u16 = 10_000;

/// True when a mass cancel that waits has still to cancel this order.
#[cold]
#[inline(never)]
pub(super) fn is_pending(state: &State, sessions: &Sessions, order: &Order) -> bool {
    let session = sessions.row(order.session);
    state.has_pending_cancels(sessions)
        && ((session.entry_closed && !order.is(kind::LASTING))
            || state.sweeps.first_to_cancel(order, session.firm).is_some())
}

/// Cancels the order in `slot` if it is pending cancel, and counts it for the first sweep that selects it.
#[cold]
#[inline(never)]
pub(super) fn cancel<S: EventSink>(state: &mut State, out: &mut Output<'_, S>, slot: u32) -> bool {
    let order = state.books.arena.order(slot);
    if !is_pending(state, out.sessions, order) {
        return false;
    }
    let first = state.sweeps.first_to_cancel(order, out.sessions.row(order.session).firm);
    let cause = first.map_or(DISCONNECTED, |at| {
        let sweep = &mut state.sweeps.0[at];
        sweep.count += 1;
        Cause::of_sweep(&sweep.owner)
    });
    cancel_all(state, out, slot, cause);
    true
}

/// Runs `work` while the present message of `session` does not count as applied. Its answer is still to come, and the gateway can
/// tell the client what is applied after any event.
pub(super) fn before_answer<'a, S: EventSink, R>(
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
pub(super) fn make_way<S: EventSink>(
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
