//! The mass cancels that wait for their next step, and who may add one. `sweep` makes the steps.

use super::session::{Session, Sessions};
use super::turns;
use crate::act::deeds::FirmName;
use crate::book::arena::{Arena, NONE, Order};
use crate::command::MassCancel;
use crate::places::Sharing;
use rialto_base::types::*;
use std::collections::VecDeque;
use std::ops::Range;

/// Waiting sweeps at most: of the venue's operators; of all members; of one session or one firm's risk officers.
const OF_OPERATORS_MAX: usize = 256;
pub(crate) const OF_MEMBERS_MAX: u32 = 1_024;
const OF_ONE_MEMBER_MAX: usize = 16;

/// Who asked for a sweep, and gets its answer.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Owner {
    /// `member` as in the act.
    Act {
        number: Seq,
        member: FirmName,
    },
    Session(SessionSlot, MassCancel),
}

impl Owner {
    pub(crate) fn is_operator(&self) -> bool {
        matches!(self, Owner::Act { member, .. } if member.is_blank())
    }

    fn is_same(&self, other: &Owner) -> bool {
        match (self, other) {
            (Owner::Act { member: a, .. }, Owner::Act { member: b, .. }) => a == b,
            (Owner::Session(a, _), Owner::Session(b, _)) => a == b,
            _ => false,
        }
    }
}

/// One mass cancel. A filter that is `None` selects everything.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Sweep {
    pub(crate) owner: Owner,
    pub(crate) firm: Option<u16>,
    pub(crate) account: Option<AccountSlot>,
    pub(crate) locate: Option<Locate>,
    pub(crate) side: Option<Side>,
    /// The session that it is at, and the one behind its last.
    pub(crate) session: u16,
    pub(crate) end: u16,
    /// References issued when it began: later orders stay.
    pub(crate) references: u32,
    /// Orders canceled so far.
    pub(crate) count: u32,
    /// It has a place in the session that it is at: [`Session::swept`]. Else its next step begins with the oldest order there.
    pub(crate) has_place: bool,
    /// An auction that may have one of its orders has become due since it began.
    pub(crate) precedes_auction: bool,
}

impl Sweep {
    /// For all orders of these sessions that have one of the first `references`.
    pub(crate) fn new(owner: Owner, sessions: Range<u16>, references: u32) -> Sweep {
        Sweep {
            owner,
            firm: None,
            account: None,
            locate: None,
            side: None,
            session: sessions.start,
            end: sessions.end,
            references,
            count: 0,
            has_place: false,
            precedes_auction: false,
        }
    }

    pub(crate) fn selects(&self, order: &Order) -> bool {
        self.account.is_none_or(|account| account == order.account)
            && self.locate.is_none_or(|locate| locate == order.locate)
            && self.side.is_none_or(|side| side == order.side)
    }

    /// The firm that has asked for it; `None` for an operator's. A risk officer's sweep selects that officer's firm.
    pub(crate) fn member(&self, sessions: &Sessions) -> Option<u16> {
        match self.owner {
            Owner::Session(slot, _) => Some(sessions.row(slot).firm),
            Owner::Act { .. } => self.firm.filter(|_| !self.owner.is_operator()),
        }
    }

    /// The session that it is at, unless that is of a firm which it does not select.
    fn looks_at<'a>(&self, sessions: &'a Sessions) -> Option<&'a Session> {
        let session = sessions.get(SessionSlot(self.session));
        session.filter(|session| self.firm.is_none_or(|firm| firm == session.firm))
    }

    /// Slot of the order that it looks at next in the session that it is at; [`NONE`] if there is no further one.
    pub(crate) fn place(&self, sessions: &Sessions, arena: &Arena) -> u32 {
        let next = |session: &Session| if self.has_place { session.swept } else { session.oldest };
        let is_older =
            |&slot: &u32| arena.get(slot).is_some_and(|it| it.reference <= self.references);
        self.looks_at(sessions).map(next).filter(is_older).unwrap_or(NONE)
    }

    /// Its next step begins at the order in `slot`, or behind it if that has left by then.
    pub(crate) fn keep_place(&mut self, sessions: &mut Sessions, slot: u32) {
        self.has_place = true;
        if self.looks_at(sessions).is_some() {
            sessions.row_mut(SessionSlot(self.session)).swept = slot;
        }
    }
}

/// The sweeps that wait for a Continue: those of the venue's operators first, then those of members in their turn.
pub(crate) struct Sweeps(pub(crate) VecDeque<Sweep>);

impl Sweeps {
    /// Allocates.
    pub(crate) fn new() -> Sweeps {
        Sweeps(VecDeque::with_capacity(OF_OPERATORS_MAX + 2 * OF_MEMBERS_MAX as usize))
    }

    pub(crate) fn of_operators(&self) -> usize {
        self.0.partition_point(|sweep| sweep.owner.is_operator())
    }

    /// The index of the first sweep that has still to cancel this order of `firm`. O(sweeps).
    pub(crate) fn first_to_cancel(&self, order: &Order, firm: u16) -> Option<usize> {
        self.0.iter().position(|sweep| {
            (sweep.session..sweep.end).contains(&order.session.0)
                && order.reference <= sweep.references
                && sweep.firm.is_none_or(|own| own == firm)
                && sweep.selects(order)
        })
    }

    /// No sweep keeps its place. O(sweeps).
    pub(crate) fn start_over(&mut self) {
        self.0.iter_mut().for_each(|sweep| sweep.has_place = false);
    }

    /// The sweeps of `firm` go behind those of all other firms. O(sweeps).
    pub(crate) fn give_way(&mut self, firm: u16, sessions: &Sessions) {
        turns::give_way(&mut self.0, |sweep| sweep.member(sessions) == Some(firm));
    }

    /// True when one more sweep of `owner` may wait. `firm`: that of a member. O(sweeps).
    pub(crate) fn has_room(
        &self,
        (owner, firm): (&Owner, Option<u16>),
        sessions: &Sessions,
        sharing: Sharing,
    ) -> bool {
        if owner.is_operator() {
            return self.of_operators() < OF_OPERATORS_MAX;
        }
        let own = self.0.iter().filter(|sweep| sweep.owner.is_same(owner)).count();
        let used = (self.0.len() - self.of_operators()) as u32;
        let held = || self.0.iter().filter(|sweep| sweep.member(sessions) == firm).count() as u32;
        own < OF_ONE_MEMBER_MAX && sharing.grants(used, OF_MEMBERS_MAX, held)
    }
}
