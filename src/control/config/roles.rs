//! Roles: what an `[[operator]]` may do, and which roles each deed needs. docs/admin.md has the table.
//!
//! Must not know who has a role.

use rialto_exchange::act::{Deed, Target};
use std::fmt;
use std::ops::BitOr;

/// A set of roles.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Roles(u8);

/// In the order of their bits.
const NAMES: [&str; 5] = ["view", "market", "members", "cash", "approve"];

impl Roles {
    /// Nothing is allowed.
    pub const NONE: Roles = Roles(0);
    /// Lists, limits, balances and the operator's page. Each other role includes it.
    pub const VIEW: Roles = Roles(1);
    /// Halts, calls, busts, prices, symbols and voids.
    pub const MARKET: Roles = Roles(2);
    /// Firms, accounts and sessions.
    pub const MEMBERS: Roles = Roles(4);
    /// What pays cash or shares in or out.
    pub const CASH: Roles = Roles(8);
    /// Decides the requests of others, and revokes them.
    pub const APPROVE: Roles = Roles(16);
    /// Of an operator without `may`.
    pub const ALL: Roles = Roles(31);

    /// The role with this name, and what it includes.
    pub fn named(name: &str) -> Option<Roles> {
        NAMES.iter().position(|known| *known == name).map(|bit| Roles(1 << bit) | Roles::VIEW)
    }

    /// From the byte in a datagram. Bits of no role are dropped.
    pub fn from_byte(byte: u8) -> Roles {
        Roles(byte & Roles::ALL.0)
    }

    /// Its byte in a datagram.
    pub fn byte(self) -> u8 {
        self.0
    }

    /// The name of each.
    pub fn names(self) -> Vec<&'static str> {
        (0..).zip(NAMES).filter(|(bit, _)| self.0 >> bit & 1 == 1).map(|(_, name)| name).collect()
    }

    /// True when it has all of `needed`.
    pub fn has(self, needed: Roles) -> bool {
        needed.without(self) == Roles::NONE
    }

    /// Those that `other` lacks.
    pub fn without(self, other: Roles) -> Roles {
        Roles(self.0 & !other.0)
    }

    /// What somebody needs to ask for `deed`. To decline an own request, or to revoke oneself, needs less: the port decides that.
    pub fn needed_for(deed: &Deed) -> Roles {
        use Deed::*;
        match *deed {
            Show { .. } => Roles::VIEW,
            Cancel { target } | SetLimit { target, .. } => match target {
                Target::Market | Target::Symbol(_) => Roles::MARKET,
                Target::Firm(_) | Target::Account(_) | Target::Session(_) => Roles::MEMBERS,
            },
            Delist { per_share, .. } if per_share.0 > 0 => Roles::MARKET | Roles::CASH,
            Halt { .. }
            | Resume { .. }
            | Close {}
            | Call { .. }
            | Hold { .. }
            | Uncross { .. }
            | Breaker { .. }
            | ShortTest { .. }
            | Bust { .. }
            | BustRange { .. }
            | Price { .. }
            | AddSymbol { .. }
            | Split { .. }
            | Rename { .. }
            | Delist { .. } => Roles::MARKET,
            AddFirm { .. }
            | AddAccount { .. }
            | AddSession { .. }
            | Verify { .. }
            | Block { .. }
            | Unblock { .. }
            | NewKey { .. }
            | RotateKey { .. }
            | Disconnect { .. }
            | Restrict { .. }
            | SetPrevention { .. } => Roles::MEMBERS,
            Deposit { .. } | Withdraw { .. } | Dividend { .. } => Roles::CASH,
            Approve { .. } | Decline { .. } | Revoke { .. } => Roles::APPROVE,
            // What only the exchange says, and a new deed that has no row yet.
            _ => Roles::ALL,
        }
    }
}

impl BitOr for Roles {
    type Output = Roles;
    fn bitor(self, other: Roles) -> Roles {
        Roles(self.0 | other.0)
    }
}

impl fmt::Display for Roles {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let names = Vec::from_iter(self.names().iter().map(|name| format!("`{name}`")));
        write!(f, "{}", names.join(" and "))
    }
}
