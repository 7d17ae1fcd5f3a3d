//! Sweeps: the mass cancels that an act or a session asks for, in bounded steps.
//!
//! A sweep walks through the orders of its sessions, oldest first, and cancels those that it selects and that rested when
//! it began. The first step is part of the command that asks; Continue commands do the rest. Others trade in between, so
//! `Sessions` moves the first sweep's place on when that order leaves.

use super::agenda::STEP_ORDERS;
use super::order_manager::{Cause, cancel_all};
use super::sweep_queue::{Owner, Sweep};
use crate::act::controls::named_account;
use crate::act::roster::Place;
use crate::book::arena::NONE;
use crate::command::MassCancel;
use crate::event::*;
use crate::state::State;
use crate::state::output::Output;
use rialto_base::planted::{self, Bug};
use rialto_base::types::*;

/// Work of cancelling an order. Passing over an order or leaving a session costs 1.
const CANCEL_COST: u32 = 4;
/// Work of one step.
const STEP_COST: u32 = STEP_ORDERS * CANCEL_COST;

/// Why and by whom the orders of a sweep are canceled.
fn cause(owner: &Owner) -> Cause {
    let supervisory = |by| Cause { reason: CancelCode::SUPERVISORY, by, refused: None };
    match owner {
        Owner::Session(..) => Cause::new(CancelReason::User, CanceledBy::Client),
        _ if owner.is_operator() => supervisory(CanceledBy::Operator),
        Owner::Act { .. } => supervisory(CanceledBy::Officer),
    }
}

/// Begins the sweep of an act. The caller has asked [`Sweeps::has_room`].
pub(crate) fn of_act<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    owner: Owner,
    place: Place,
) {
    let (session, end) = match place {
        Place::Session(slot) => (slot.0, slot.0 + 1),
        _ => (0, out.sessions.count()),
    };
    let account = if let Place::Account(slot) = place { Some(slot) } else { None };
    let locate = if let Place::Symbol(locate) = place { Some(locate) } else { None };
    let (firm, references) = (state.market.roster.firm_of(place), state.books.references());
    begin(
        state,
        out,
        Sweep { owner, firm, account, locate, side: None, session, end, references, count: 0 },
    );
}

/// Checks a session's mass cancel, and begins it.
pub(crate) fn of_session<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    slot: SessionSlot,
    m: &MassCancel,
) -> Result<(), RejectReason> {
    let account = named_account(state, out.sessions.row(slot).firm, m.firm)?;
    let locate =
        (!m.symbol.is_blank()).then(|| state.market.locate(m.symbol).ok_or(RejectReason::Symbol));
    let side = (m.side != 0).then(|| Side::from_letter(m.side).ok_or(RejectReason::Side));
    let (locate, side) = (locate.transpose()?, side.transpose()?);
    let owner = Owner::Session(slot, *m);
    if !state.sweeps.has_room(&owner) {
        return Err(RejectReason::ProcessingError);
    }
    let (session, end, references) = (slot.0, slot.0 + 1, state.books.references());
    begin(
        state,
        out,
        Sweep { owner, firm: None, account, locate, side, session, end, references, count: 0 },
    );
    Ok(())
}

fn begin<S: EventSink>(state: &mut State, out: &mut Output<'_, S>, mut sweep: Sweep) {
    let first = sweep.first(out.sessions);
    if !state.is_frozen() && step(state, out, &mut sweep, first).is_none() {
        return;
    }
    let sweeps = &mut state.sweeps;
    let at = if sweep.owner.is_operator() { sweeps.of_operators() } else { sweeps.0.len() };
    sweeps.0.insert(at, sweep);
    if at == 0 {
        out.sessions.swept = sweep.first(out.sessions);
    }
}

/// The next step of the first waiting sweep.
pub(crate) fn go_on<S: EventSink>(state: &mut State, out: &mut Output<'_, S>) {
    let Some(mut sweep) = state.sweeps.0.pop_front() else { return };
    let from = out.sessions.swept;
    out.sessions.swept = match step(state, out, &mut sweep, from) {
        Some(next) => {
            state.sweeps.0.push_front(sweep);
            let skips = next != NONE && planted::is(Bug::SweepSkipsOne);
            if skips { state.books.arena.order(next).session_next } else { next }
        }
        None => state.sweeps.0.front().map_or(NONE, |next| next.first(out.sessions)),
    };
}

/// One step, from the order in slot `at` on. The slot at which the next step begins; `None` = done and answered.
fn step<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    sweep: &mut Sweep,
    mut at: u32,
) -> Option<u32> {
    let (mut cost, cause) = (0, cause(&sweep.owner));
    while sweep.session < sweep.end {
        if cost >= STEP_COST {
            return Some(at);
        }
        let order = state.books.arena.get(at).filter(|order| order.reference <= sweep.references);
        let Some(&order) = order else {
            (sweep.session, cost) = (sweep.session + 1, cost + 1);
            at = sweep.first(out.sessions);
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
