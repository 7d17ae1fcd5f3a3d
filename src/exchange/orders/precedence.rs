//! Which mass cancels come before the price of an auction: those that began before it was due.
//!
//! An auction's sums still have the orders that are pending cancel, so it must wait for them. It waits for no later mass cancel,
//! or a member could put it off for ever.

use super::agenda;
use crate::state::State;
use crate::state::market::Stage;
use crate::state::session::Sessions;
use rialto_base::planted::{self, Bug};
use rialto_base::types::*;

/// Makes a symbol's auction due. It gets its price after the mass cancels that wait now, if they can have an order of it.
/// O(waiting mass cancels).
pub(crate) fn make_due(state: &mut State, sessions: &mut Sessions, locate: Locate) {
    state.call_mut(locate).stage = Stage::Due;
    if state.has_pending_cancels(sessions) && !planted::is(Bug::AuctionBeforeSweep) {
        sessions.precede_auction();
        for sweep in &mut state.sweeps.0 {
            sweep.precedes_auction |= sweep.locate.is_none_or(|own| own == locate);
        }
        follow(state, sessions);
        agenda::refresh(state, locate);
    }
}

/// Notes whether auctions wait for a mass cancel. O(waiting mass cancels), and O(symbols) if that changes.
pub(crate) fn follow(state: &mut State, sessions: &Sessions) {
    let waits = state.sweeps.0.iter().any(|sweep| sweep.precedes_auction)
        || sessions.all_waiting().any(|slot| sessions.row(slot).precedes_auction);
    if std::mem::replace(&mut state.agenda.auctions_are_held, waits) != waits {
        agenda::refresh_all(state);
    }
}

/// At the end of the day no mass cancel goes on. So an auction that waits for one does not take place.
pub(crate) fn end_day(state: &mut State) {
    if std::mem::take(&mut state.agenda.auctions_are_held) {
        state.sweeps.0.iter_mut().for_each(|sweep| sweep.precedes_auction = false);
        let due = state.calls.iter_mut().filter(|call| call.stage == Stage::Due);
        due.for_each(|call| call.stage = Stage::Collecting);
    }
}
