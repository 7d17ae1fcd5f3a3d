//! Sweeps: the mass cancels that an act or a session asks for, in bounded steps.
//!
//! A sweep walks through the orders of its sessions, oldest first, and cancels those that it selects and that rested when
//! it began. The first step is part of the command that asks; Continue commands do the rest. Others trade in between, so
//! `Sessions` moves a sweep's place on when that order leaves.

use super::agenda::STEP_ORDERS;
use super::order_manager::{Cause, cancel_all};
use crate::book::arena::NONE;
use crate::command::MassCancel;
use crate::event::*;
use crate::places::SharedTable;
use crate::roster::Place;
use crate::state::State;
use crate::state::output::Output;
use crate::state::sweep_queue::{Owner, Sweep};
use rialto_base::planted::{self, Bug};
use rialto_base::types::*;

/// Work of cancelling an order. Passing over an order or leaving a session costs 1.
const CANCEL_COST: u32 = 4;

/// Begins the sweep of an act. The caller has asked [`Sweeps::has_room`].
pub(crate) fn of_act<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    owner: Owner,
    place: Place,
) {
    let sessions = match place {
        Place::Session(slot) => slot.0..slot.0 + 1,
        _ => 0..out.sessions.count(),
    };
    let account = if let Place::Account(slot) = place { Some(slot) } else { None };
    let locate = if let Place::Symbol(locate) = place { Some(locate) } else { None };
    let firm = state.market.roster.firm_of(place);
    let all = Sweep::new(owner, sessions, state.books.references());
    begin(state, out, Sweep { firm, account, locate, ..all });
}

/// Checks a session's mass cancel, and begins it.
pub(crate) fn of_session<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    slot: SessionSlot,
    m: &MassCancel,
) -> Result<(), RejectCode> {
    let member = out.sessions.row(slot).firm;
    let account = state.named_account(member, m.firm)?;
    let locate =
        (!m.symbol.is_blank()).then(|| state.market.locate(m.symbol).ok_or(RejectReason::Symbol));
    let side = (m.side != 0).then(|| Side::from_letter(m.side).ok_or(RejectReason::Side));
    let (locate, side) = (locate.transpose()?, side.transpose()?);
    let owner = Owner::Session(slot, *m);
    if !state.sweeps.has_room((&owner, Some(member)), out.sessions, state.sharing) {
        return Err(state.sharing.reason(SharedTable::MassCancels));
    }
    let all = Sweep::new(owner, slot.0..slot.0 + 1, state.books.references());
    begin(state, out, Sweep { account, locate, side, ..all });
    Ok(())
}

fn begin<S: EventSink>(state: &mut State, out: &mut Output<'_, S>, mut sweep: Sweep) {
    if !state.are_sweeps_paused() && step(state, out, &mut sweep, STEP_ORDERS).is_none() {
        return;
    }
    let sweeps = &mut state.sweeps;
    let at = if sweep.owner.is_operator() { sweeps.of_operators() } else { sweeps.0.len() };
    if at == 0 {
        // It may come to the sessions in which the others stand.
        sweeps.start_over();
    }
    sweeps.0.insert(at, sweep);
}

/// The next step of the first waiting sweep, with the work of so many `cancels`.
pub(crate) fn go_on<S: EventSink>(state: &mut State, out: &mut Output<'_, S>, cancels: u32) {
    let Some(mut sweep) = state.sweeps.0.pop_front() else { return };
    if let Some(next) = step(state, out, &mut sweep, cancels) {
        let skips = next != NONE && planted::is(Bug::SweepSkipsOne);
        let next = if skips { state.books.arena.order(next).session_next } else { next };
        sweep.keep_place(out.sessions, next);
        state.sweeps.0.push_front(sweep);
    }
    if let Some(firm) = sweep.member(out.sessions).filter(|_| state.sharing.is_fair()) {
        state.sweeps.give_way(firm, out.sessions);
    }
}

/// One step with the work of so many `cancels`. The slot at which the next step begins; `None` = done and answered.
fn step<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    sweep: &mut Sweep,
    cancels: u32,
) -> Option<u32> {
    let (mut cost, cause) = (0, Cause::of_sweep(&sweep.owner));
    let mut at = sweep.place(out.sessions, &state.books.arena);
    while sweep.session < sweep.end {
        if cost >= cancels * CANCEL_COST {
            return Some(at);
        }
        let order = state.books.arena.get(at).filter(|order| order.reference <= sweep.references);
        let Some(&order) = order else {
            (sweep.session, sweep.has_place, cost) = (sweep.session + 1, false, cost + 1);
            at = sweep.place(out.sessions, &state.books.arena);
            continue;
        };
        state.books.arena.soon(order.session_next);
        let selected = sweep.selects(&order);
        if selected {
            cancel_all(state, out, at, cause);
            sweep.count += 1;
        }
        cost += if selected { CANCEL_COST } else { 1 };
        at = order.session_next;
    }
    let count = sweep.count;
    match sweep.owner {
        Owner::Act { number, .. } => out.note(Swept { act: number, count, zero: [0; 4] }),
        Owner::Session(slot, MassCancel { urn, firm, symbol, side, .. }) => {
            out.report(slot, false, MassCanceled { urn, firm, symbol, count, side, zero: [0; 3] });
        }
    }
    None
}
