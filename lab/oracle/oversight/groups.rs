//! Between which orders a firm has asked for self-match prevention.

use rialto_base::types::*;
use rialto_exchange::genesis::Genesis;
use rialto_exchange::roster::Roster;

/// An order's account, and the group that it names.
pub(super) type Owner = (AccountSlot, Option<SelfMatchGroup>);

/// The default is that of a day in which each firm is one group, and can decline its prevention.
#[derive(Default)]
pub(super) struct Groups {
    /// Indexes of firms.
    by_account: Vec<u16>,
    binding: Vec<u16>,
}

pub(super) fn firm(roster: &Roster, account: AccountSlot) -> u16 {
    roster.accounts[usize::from(account.0)].firm
}

impl Groups {
    pub(super) fn new(genesis: &Genesis) -> Groups {
        let by_account = genesis.prevention_by_account.clone();
        Groups { by_account, binding: genesis.binding_prevention.clone() }
    }

    pub(super) fn is_binding(&self, firm: u16) -> bool {
        self.binding.contains(&firm)
    }

    pub(super) fn are_one(&self, roster: &Roster, a: Owner, b: Owner) -> bool {
        let own = firm(roster, a.0);
        if own != firm(roster, b.0) {
            return false;
        }
        let name_the_same = a.1.is_some() && a.1 == b.1;
        let name_others = a.1.is_some() && b.1.is_some() && a.1 != b.1;
        let is_whole_firm = !self.by_account.contains(&own);
        a.0 == b.0 || name_the_same || (is_whole_firm && (!name_others || self.is_binding(own)))
    }
}
