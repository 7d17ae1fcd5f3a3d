//! The mass cancels that wait for their next step, and who may add one. `sweep` makes the steps.

use super::arena::{NONE, Order};
use super::command::MassCancel;
use super::deeds::FirmName;
use super::session::Sessions;
use rialto_base::types::*;
use std::collections::VecDeque;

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
    pub(super) fn is_operator(&self) -> bool {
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
    pub(super) fn selects(&self, order: &Order) -> bool {
        self.account.is_none_or(|account| account == order.account)
            && self.locate.is_none_or(|locate| locate == order.locate)
            && self.side.is_none_or(|side| side == order.side)
    }

    /// The first order to look at in the session that it is at.
    pub(super) fn first(&self, sessions: &Sessions) -> u32 {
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

    pub(super) fn of_operators(&self) -> usize {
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
