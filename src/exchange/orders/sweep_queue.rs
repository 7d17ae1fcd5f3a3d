//! The mass cancels that wait for their next step, and who may add one. `sweep` makes the steps.

use super::session::Sessions;
use crate::act::deeds::FirmName;
use crate::book::arena::{NONE, Order};
use crate::command::MassCancel;
use rialto_base::types::*;
use std::collections::VecDeque;

/// Waiting sweeps at most: of the venue's operators; of all members; of one session or one firm's risk officers.
const OF_OPERATORS_MAX: usize = 256;
const OF_MEMBERS_MAX: usize = 1_024;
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
}

impl Sweep {
    pub(crate) fn selects(&self, order: &Order) -> bool {
        self.account.is_none_or(|account| account == order.account)
            && self.locate.is_none_or(|locate| locate == order.locate)
            && self.side.is_none_or(|side| side == order.side)
    }

    /// The first order to look at in the session that it is at.
    pub(crate) fn first(&self, sessions: &Sessions) -> u32 {
        let session = sessions.get(SessionSlot(self.session));
        let selected = session.filter(|session| self.firm.is_none_or(|firm| firm == session.firm));
        selected.map_or(NONE, |session| session.oldest)
    }
}

/// The sweeps that wait for a Continue: those of the venue's operators first, each kind in its order.
pub(crate) struct Sweeps(pub(crate) VecDeque<Sweep>);

impl Sweeps {
    /// Allocates.
    pub(crate) fn new() -> Sweeps {
        Sweeps(VecDeque::with_capacity(OF_OPERATORS_MAX + OF_MEMBERS_MAX))
    }

    pub(crate) fn of_operators(&self) -> usize {
        self.0.partition_point(|sweep| sweep.owner.is_operator())
    }

    /// True when a sweep that waits has still to cancel this order of `firm`. O(sweeps).
    pub(crate) fn would_cancel(&self, order: &Order, firm: u16) -> bool {
        self.0.iter().any(|sweep| {
            (sweep.session..sweep.end).contains(&order.session.0)
                && order.reference <= sweep.references
                && sweep.firm.is_none_or(|own| own == firm)
                && sweep.selects(order)
        })
    }

    /// True when one more sweep of `owner` may wait.
    pub(crate) fn has_room(&self, owner: &Owner) -> bool {
        if owner.is_operator() {
            return self.of_operators() < OF_OPERATORS_MAX;
        }
        let own = self.0.iter().filter(|sweep| sweep.owner.is_same(owner)).count();
        own < OF_ONE_MEMBER_MAX && self.0.len() - self.of_operators() < OF_MEMBERS_MAX
    }
}
