//! Sweeps: the mass cancels that an act or a session asks for, in bounded steps.
//!
//! A sweep walks through the orders of its sessions, oldest first, and cancels those that it selects and that rested when
//! it began. The first step is part of the command that asks; Continue commands do the rest. Others trade in between, so
//! `Sessions` moves the first sweep's place on when that order leaves.

use super::act::FirmName;
use super::arena::{NONE, Order};
use super::command::MassCancel;
use super::controls::named_account;
use super::event::*;
use super::mass::STEP_ORDERS;
use super::order_manager::{Cause, cancel_all};
use super::output::Output;
use super::roster::Place;
use super::session::Sessions;
use super::state::State;
use crate::planted::{self, Bug};
use crate::types::*;
use std::collections::VecDeque;

/// Work of cancelling an order. Passing over an order or leaving a session costs 1.
const CANCEL_COST: u32 = 4;
/// Work of one step.
const STEP_COST: u32 = STEP_ORDERS * CANCEL_COST;
/// Waiting sweeps at most: of the venue's operators; of all members; of one session or one firm's risk officers.
const OF_OPERATORS_MAX: usize = 256;
const OF_MEMBERS_MAX: usize = 1_024;
const OF_ONE_MEMBER_MAX: usize = 16;

/// Who asked for a sweep, and gets its answer.
#[derive(Clone, Copy, Debug)]
pub(super) enum Owner {
    /// `member` as in the act.
    Act {
        number: Seq,
        member: FirmName,
    },
    Session(SessionSlot, MassCancel),
}

impl Owner {
    fn is_operator(&self) -> bool {
        matches!(self, Owner::Act { member, .. } if member.is_blank())
    }

    fn is_same(&self, other: &Owner) -> bool {
        match (self, other) {
            (Owner::Act { member: a, .. }, Owner::Act { member: b, .. }) => a == b,
            (Owner::Session(a, _), Owner::Session(b, _)) => a == b,
            _ => false,
        }
    }

    fn cause(&self) -> Cause {
        let supervisory = |by| Cause { reason: CancelCode::SUPERVISORY, by, refused: None };
        match self {
            Owner::Session(..) => Cause::new(CancelReason::User, CanceledBy::Client),
            _ if self.is_operator() => supervisory(CanceledBy::Operator),
            Owner::Act { .. } => supervisory(CanceledBy::Officer),
        }
    }
}

/// One mass cancel. A filter that is `None` selects everything.
#[derive(Clone, Copy, Debug)]
pub(super) struct Sweep {
    pub(super) owner: Owner,
    pub(super) firm: Option<u16>,
    pub(super) account: Option<AccountSlot>,
    pub(super) locate: Option<Locate>,
    pub(super) side: Option<Side>,
    /// The session that it is at, and the one behind its last.
    pub(super) session: u16,
    pub(super) end: u16,
    /// References issued when it began: later orders stay.
    pub(super) references: u32,
    /// Orders canceled so far.
    pub(super) count: u32,
}

impl Sweep {
    fn selects(&self, order: &Order) -> bool {
        self.account.is_none_or(|account| account == order.account)
            && self.locate.is_none_or(|locate| locate == order.locate)
            && self.side.is_none_or(|side| side == order.side)
    }

    /// The first order to look at in the session that it is at.
    fn first(&self, sessions: &Sessions) -> u32 {
        let session = sessions.get(SessionSlot(self.session));
        let selected = session.filter(|session| self.firm.is_none_or(|firm| firm == session.firm));
        selected.map_or(NONE, |session| session.oldest)
    }
}

/// The sweeps that wait for a Continue: those of the venue's operators first, each kind in its order.
pub(super) struct Sweeps(pub(super) VecDeque<Sweep>);

impl Sweeps {
    /// Allocates.
    pub(super) fn new() -> Sweeps {
        Sweeps(VecDeque::with_capacity(OF_OPERATORS_MAX + OF_MEMBERS_MAX))
    }

    fn of_operators(&self) -> usize {
        self.0.partition_point(|sweep| sweep.owner.is_operator())
    }

    /// True when a sweep that waits has still to cancel this order of `firm`. O(sweeps).
    pub(super) fn would_cancel(&self, order: &Order, firm: u16) -> bool {
        self.0.iter().any(|sweep| {
            (sweep.session..sweep.end).contains(&order.session.0)
                && order.reference <= sweep.references
                && sweep.firm.is_none_or(|own| own == firm)
                && sweep.selects(order)
        })
    }

    /// True when one more sweep of `owner` may wait.
    pub(super) fn has_room(&self, owner: &Owner) -> bool {
        if owner.is_operator() {
            return self.of_operators() < OF_OPERATORS_MAX;
        }
        let own = self.0.iter().filter(|sweep| sweep.owner.is_same(owner)).count();
        own < OF_ONE_MEMBER_MAX && self.0.len() - self.of_operators() < OF_MEMBERS_MAX
    }
}

/// Begins the sweep of an act. The caller has asked [`Sweeps::has_room`].
pub(super) fn of_act<S: EventSink>(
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
pub(super) fn of_session<S: EventSink>(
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
pub(super) fn go_on<S: EventSink>(state: &mut State, out: &mut Output<'_, S>) {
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
    let (mut cost, cause) = (0, sweep.owner.cause());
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
