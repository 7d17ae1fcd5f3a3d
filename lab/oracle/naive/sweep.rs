//! Sweeps, the mass cancels that somebody asks for, and the other request of a session: the switch of order entry.

use super::controls::mark;
use super::{Cause, Naive};
use rialto_base::types::*;
use rialto_exchange::act::{FirmName, Target};
use rialto_exchange::command::{MassCancel, SwitchEntry};
use rialto_exchange::event::{CanceledBy, EntrySwitched, MassCanceled, Swept};

/// A whole step ends when it has counted so much.
pub(super) const STEP: u32 = 1_024;
/// Sweeps that wait at most: of operators, of all members, of one session or one firm's risk officers.
const OF_OPERATORS: usize = 256;
const OF_MEMBERS: usize = 1_024;
const OF_ONE: usize = 16;

/// Who asks for a sweep.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Asker {
    Operator,
    Officer(FirmName),
    Session(SessionSlot),
}

impl Asker {
    /// Of an act with this `member`.
    pub(super) fn of(member: FirmName) -> Asker {
        if member.is_blank() { Asker::Operator } else { Asker::Officer(member) }
    }
}

#[derive(Clone)]
pub(super) struct Sweep {
    asker: Asker,
    /// The command that asked, and the request if it was a session's.
    number: Seq,
    request: Option<MassCancel>,
    /// It cancels the orders that are of all these targets, and of this side.
    targets: Vec<Target>,
    side: Option<Side>,
    /// The sessions that it has not left yet, each with the orders that it looks at there, oldest first.
    sessions: Vec<(SessionSlot, Vec<OrderRef>)>,
    /// How many orders of the first of these sessions are behind it.
    behind: usize,
    count: u32,
    pub(super) precedes_auction: bool,
}

impl Sweep {
    /// An auction of `symbol` is due.
    pub(super) fn precede_auction(&mut self, symbol: Symbol) {
        let is_other = |target: &Target| matches!(target, Target::Symbol(own) if *own != symbol);
        self.precedes_auction |= !self.targets.iter().any(is_other);
    }

    fn cause(&self) -> Cause {
        let (reason, by) = match self.asker {
            Asker::Operator => (b'S', CanceledBy::Operator),
            Asker::Officer(_) => (b'S', CanceledBy::Officer),
            Asker::Session(_) => (b'U', CanceledBy::Client),
        };
        Cause { reason, by, refused: 0 }
    }
}

impl Naive {
    pub(super) fn may_sweep(&self, asker: Asker) -> bool {
        let own = self.sweeps.iter().filter(|sweep| sweep.asker == asker).count();
        let of_members = self.sweeps.iter().filter(|sweep| sweep.asker != Asker::Operator).count();
        match asker {
            Asker::Operator => own < OF_OPERATORS,
            _ => {
                let firm = self.firm_of_asker(asker);
                let held = self.sweeps.iter().filter(|it| self.firm_of_asker(it.asker) == firm);
                own < OF_ONE && self.grants(held.count(), of_members, OF_MEMBERS)
            }
        }
    }

    fn firm_of_asker(&self, asker: Asker) -> Option<FirmName> {
        match asker {
            Asker::Operator => None,
            Asker::Officer(firm) => Some(firm),
            Asker::Session(slot) => Some(self.firm_of_session(slot)),
        }
    }

    pub(super) fn sweep_for_act(&mut self, asker: Asker, target: Target) {
        self.begin_sweep(asker, None, vec![target], None);
    }

    pub(super) fn on_mass_cancel(
        &mut self,
        slot: SessionSlot,
        m: &MassCancel,
    ) -> Result<(), RejectCode> {
        let mut targets = vec![self.session_target(slot), self.named(slot, m.firm)?];
        if !m.symbol.is_blank() {
            self.locate(m.symbol).ok_or(RejectReason::Symbol)?;
            targets.push(Target::Symbol(m.symbol));
        }
        let side = Side::from_letter(m.side);
        if side.is_none() && m.side != 0 {
            return Err(RejectReason::Side.into());
        }
        if !self.may_sweep(Asker::Session(slot)) {
            return Err(RejectCode(self.full(RejectCode::MASS_CANCELS_FULL)));
        }
        self.begin_sweep(Asker::Session(slot), Some(*m), targets, side);
        Ok(())
    }

    pub(super) fn on_switch(
        &mut self,
        slot: SessionSlot,
        m: &SwitchEntry,
    ) -> Result<(), RejectReason> {
        let target = self.named(slot, m.firm)?;
        mark(&mut self.controls.disabled, target, m.enable == 0);
        let enable = u8::from(m.enable != 0);
        self.report(slot, EntrySwitched { urn: m.urn, firm: m.firm, enable, zero: [0; 3] });
        Ok(())
    }

    /// What the field `firm` of a session's request means: an account of its firm, or the session.
    fn named(&self, slot: SessionSlot, name: AccountName) -> Result<Target, RejectReason> {
        let firm = self.firm_of_session(slot);
        if self.firm_of(Target::Account(name)) == Some(firm) {
            Ok(Target::Account(name))
        } else if name.is_blank() || name == firm {
            Ok(self.session_target(slot))
        } else {
            Err(RejectReason::FirmNotAuthorised)
        }
    }

    /// The first of `targets` decides which sessions it visits.
    fn begin_sweep(
        &mut self,
        asker: Asker,
        request: Option<MassCancel>,
        targets: Vec<Target>,
        side: Option<Side>,
    ) {
        let (mut sessions, firm) = (Vec::new(), self.firm_of(targets[0]));
        for slot in self.slots() {
            if matches!(targets[0], Target::Session(_)) && targets[0] != self.session_target(slot) {
                continue;
            }
            let looks = firm.is_none_or(|firm| firm == self.firm_of_session(slot));
            sessions.push((slot, if looks { self.orders_of(slot) } else { Vec::new() }));
        }
        let number = self.seq;
        let sweep = Sweep {
            asker,
            number,
            request,
            targets,
            side,
            sessions,
            behind: 0,
            count: 0,
            precedes_auction: false,
        };
        let left = if self.are_sweeps_paused() { Some(sweep) } else { self.step(sweep, STEP) };
        let Some(sweep) = left else { return };
        self.sweeps.push(sweep);
        self.sweeps.sort_by_key(|sweep| sweep.asker != Asker::Operator);
        // The new one starts again in its session, and so do all that it goes before.
        let is_first = self.sweeps[0].number == number;
        for sweep in &mut self.sweeps {
            if is_first || sweep.number == number {
                sweep.behind = 0;
            }
        }
    }

    /// One step of the first sweep that waits, which counts up to `most`.
    pub(super) fn sweep_on(&mut self, most: u32) {
        if self.sweeps.is_empty() {
            return;
        }
        let first = self.sweeps.remove(0);
        let firm = self.firm_of_asker(first.asker);
        if let Some(first) = self.step(first, most) {
            self.sweeps.insert(0, first);
        }
        if self.genesis.has_fair_use && firm.is_some() {
            let mut sweeps = std::mem::take(&mut self.sweeps);
            sweeps.sort_by_key(|sweep| self.firm_of_asker(sweep.asker) == firm);
            self.sweeps = sweeps;
        }
    }

    fn selects(&self, sweep: &Sweep, order_ref: OrderRef) -> bool {
        let order = &self.orders[&order_ref];
        let is_of_all = sweep.targets.iter().all(|&target| self.is_of(order, target));
        is_of_all && sweep.side.is_none_or(|side| side == order.side)
    }

    /// True when a sweep that waits has still to cancel this open order.
    pub(super) fn would_sweep(&self, sweep: &Sweep, order_ref: OrderRef) -> bool {
        sweep.sessions.iter().any(|(_, orders)| orders.contains(&order_ref))
            && self.selects(sweep, order_ref)
    }

    /// Counts an order for the first sweep that has still to cancel it, and returns why it is canceled.
    pub(super) fn count_for_sweep(&mut self, order_ref: OrderRef) -> Option<Cause> {
        let at = self.sweeps.iter().position(|sweep| self.would_sweep(sweep, order_ref))?;
        self.sweeps[at].count += 1;
        Some(self.sweeps[at].cause())
    }

    /// Returns the sweep unless it is finished.
    fn step(&mut self, mut sweep: Sweep, most: u32) -> Option<Sweep> {
        let mut counted = 0;
        while let Some((_, orders)) = sweep.sessions.first() {
            if counted >= most {
                return Some(sweep);
            }
            let Some(&order_ref) = orders.get(sweep.behind) else {
                sweep.sessions.remove(0);
                (sweep.behind, counted) = (0, counted + 1);
                continue;
            };
            sweep.behind += 1;
            if !self.orders.contains_key(&order_ref) {
                continue;
            }
            if self.selects(&sweep, order_ref) {
                self.cancel_resting(order_ref, sweep.cause());
                (sweep.count, counted) = (sweep.count + 1, counted + 4);
            } else {
                counted += 1;
            }
        }
        let count = sweep.count;
        match (sweep.asker, sweep.request) {
            (Asker::Session(slot), Some(MassCancel { urn, firm, symbol, side, .. })) => {
                self.report(slot, MassCanceled { urn, firm, symbol, count, side, zero: [0; 3] });
            }
            _ => self.say(Swept { act: sweep.number, count, zero: [0; 4] }),
        }
        None
    }
}
