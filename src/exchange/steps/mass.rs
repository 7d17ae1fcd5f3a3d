//! Mass actions in bounded steps: cancel on disconnect, and the end of the day.
//!
//! One command cancels at most [`STEP_ORDERS`] orders; what remains goes on with each Continue, which
//! the sequencer issues while `continue_wanted`. Meanwhile the owner's entry is closed, so the work
//! only shrinks.

pub use crate::orders::agenda::STEP_ORDERS;

use crate::book::arena::{NONE, kind};
use crate::command::{Mode, Phase};
use crate::event::*;
use crate::orders::order_manager::{Cause, DISCONNECTED, cancel_all, outlives_day};
use crate::orders::{agenda, precedence, sweep};
use crate::state::State;
use crate::state::market::Day;
use crate::state::output::Output;
use crate::steps::symbols;
use rialto_base::planted::{self, Bug};
use rialto_base::types::*;

const EXPIRED: Cause = Cause::new(CancelReason::Closed, CanceledBy::EndOfDay);

/// Starts the mass cancel of a session.
pub(crate) fn cancel_session<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    session: SessionSlot,
) {
    if out.sessions.row(session).entry_closed {
        return; // one goes on already
    }
    if state.are_sweeps_paused() {
        if out.sessions.row(session).open_orders > 0 {
            out.sessions.wait(session); // for the end of the halt or the auctions
        }
        return;
    }
    let is_done = cancel_some(state, out, session, DISCONNECTED, &mut { STEP_ORDERS });
    // The next step begins with the oldest order again.
    out.sessions.row_mut(session).passed = NONE;
    if !is_done && !planted::is(Bug::ContinueForgets) {
        out.sessions.wait(session);
    }
}

/// EndOfDay: from now on only Continue does anything.
pub(crate) fn end_day<S: EventSink>(state: &mut State, out: &mut Output<'_, S>) {
    while out.sessions.waiting().is_some() {
        out.sessions.waited();
    }
    state.sweeps.start_over();
    precedence::end_day(state);
    state.market.phase = Phase::Closed;
    state.market.day = Day::Ending(0);
    agenda::refresh_all(state);
    if state.agenda.running == 0 && !state.unwinding.is_booked {
        expire(state, out, 0);
    }
}

/// Goes on with what waits.
pub(crate) fn go_on<S: EventSink>(state: &mut State, out: &mut Output<'_, S>) {
    if let Day::Ending(from) = state.market.day {
        // Members must hear of each bust whose cash has moved before their last report.
        if state.agenda.running > 0 {
            symbols::step_all(state, out);
        } else if !state.unwinding.is_booked {
            expire(state, out, from);
        }
        return;
    }
    if state.market.mode != Mode::Halt {
        symbols::step_all(state, out);
    }
    if state.are_sweeps_paused() {
        return;
    }
    step(state, out);
    if state.agenda.auctions_are_held {
        precedence::follow(state, out.sessions);
    }
}

/// One step of the mass cancels whose turn it is.
fn step<S: EventSink>(state: &mut State, out: &mut Output<'_, S>) {
    let Some(first) = out.sessions.waiting() else {
        return sweep::go_on(state, out, STEP_ORDERS);
    };
    if !state.sharing.is_fair() {
        return cancel_waiting(state, out, STEP_ORDERS);
    }
    // Neither kind of mass cancel waits for the other.
    let budget = if state.sweeps.0.is_empty() { STEP_ORDERS } else { STEP_ORDERS / 2 };
    cancel_waiting(state, out, budget);
    out.sessions.give_way(out.sessions.row(first).firm);
    sweep::go_on(state, out, budget);
}

/// Cancels up to `budget` orders of the sessions that wait, in their order.
fn cancel_waiting<S: EventSink>(state: &mut State, out: &mut Output<'_, S>, mut budget: u32) {
    while let Some(session) = out.sessions.waiting() {
        if !cancel_some(state, out, session, DISCONNECTED, &mut budget) {
            return;
        }
        out.sessions.waited();
    }
}

/// Cancels the oldest orders of a session while the budget lasts; true when it has none left but those that last
/// longer.
fn cancel_some<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    session: SessionSlot,
    cause: Cause,
    budget: &mut u32,
) -> bool {
    loop {
        let passed = state.books.arena.get(out.sessions.row(session).passed);
        let slot = passed.map_or(out.sessions.row(session).oldest, |order| order.session_next);
        let Some(order) = state.books.arena.get(slot) else {
            out.sessions.row_mut(session).passed = NONE;
            return true;
        };
        if *budget == 0 {
            return false;
        }
        *budget -= 1;
        // The day's end makes no more steps of a sweep, so it cancels what they would have.
        let stays = || {
            let firm = out.sessions.row(session).firm;
            outlives_day(state, slot) && state.sweeps.first_to_cancel(order, firm).is_none()
        };
        if order.is(kind::LASTING) && (cause.by == CanceledBy::Disconnect || stays()) {
            out.sessions.row_mut(session).passed = slot;
        } else {
            cancel_all(state, out, slot, cause);
        }
    }
}

/// Expires the orders of sessions from slot `from` on; after the last order, closes the day.
fn expire<S: EventSink>(state: &mut State, out: &mut Output<'_, S>, from: u16) {
    let mut budget = STEP_ORDERS;
    let reason = if out.rules.standard_codes() { CancelCode::TIMEOUT } else { EXPIRED.reason };
    let expired = Cause { reason, ..EXPIRED };
    for slot in from..out.sessions.count() {
        if !cancel_some(state, out, SessionSlot(slot), expired, &mut budget) {
            state.market.day = Day::Ending(slot);
            return;
        }
    }
    state.market.day = Day::Over;
    state.sweeps.0.clear();
    say_closed(state, out);
    for code in *b"EC" {
        out.public(System { code, zero: [0; 7] });
    }
    for slot in 0..out.sessions.count() {
        out.report(SessionSlot(slot), false, SessionMark { code: b'E', zero: [0; 7] });
    }
    for slot in 0..out.sessions.count() {
        let session = out.sessions.row_mut(SessionSlot(slot));
        if session.bound {
            session.bound = false;
            let generation = session.generation;
            let by = EndedBy::EndOfDay as u8;
            out.notice(SessionSlot(slot), SessionEnded { generation, by, zero: [0; 3] });
        }
    }
}

/// System `M`, once a day.
pub(crate) fn say_closed<S: EventSink>(state: &mut State, out: &mut Output<'_, S>) {
    if !state.market.closed {
        state.market.closed = true;
        out.public(System { code: b'M', zero: [0; 7] });
    }
}
