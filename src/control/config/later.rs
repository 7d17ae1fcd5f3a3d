//! The keys of the file that came after 0.3.0.
//!
//! Programs may build a [`Config`] and its tables field by field, so these types cannot grow. New values are kept in the
//! one part of it that has private fields. Every copy of a configuration therefore has them.

use super::Config;
use rialto_base::types::AccountName;
use rialto_exchange::genesis::Register;
use rialto_net::xdp::PathWish;
use std::collections::BTreeSet;
use std::net::Ipv4Addr;

/// Values for which the released types have no field. Each default is what a file without the key means.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
#[non_exhaustive]
pub struct Later {
    /// `admin.two_people_keys`: one operator ends a key, and a new one needs a second person.
    pub two_people_keys: bool,
    /// `cluster.second_key`: datagrams that are signed with it are accepted too. Never printed, never logged.
    pub second_key: Option<[u8; 32]>,
    /// `storage.pack`: the venue packs archived segments that are full.
    pub pack: bool,
    /// `feed.interface_a` and `feed.interface_b`. [`Config::lines`] adds their defaults.
    pub line_interfaces: [Option<Ipv4Addr>; 2],
    /// `network.path_a` and `network.path_b`.
    pub line_paths: [Option<PathWish>; 2],
    /// `network.path_raft`. `None`: the path of the orders if Raft is on their interface, and sockets otherwise.
    pub raft_path: Option<PathWish>,
}

/// Shows no value, as some are secrets.
impl std::fmt::Debug for Later {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Later").finish_non_exhaustive()
    }
}

/// What the lists of a file say beyond the released types.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(super) struct Annex {
    pub register: Register,
    /// The accounts whose letters the file does not give.
    pub made: BTreeSet<AccountName>,
    pub doubts: Vec<String>,
    pub is_partial: bool,
}

impl Config {
    pub(super) fn annex(&self) -> &Annex {
        &self.trading.tiers.annex
    }

    /// A sentence for each value that is valid and probably not meant.
    pub fn doubts(&self) -> &[String] {
        &self.annex().doubts
    }

    /// True if its lists lack entries that have errors. It can continue an open day, and must not begin one.
    pub fn is_partial(&self) -> bool {
        self.annex().is_partial
    }

    /// The keys of the file that came after 0.3.0.
    pub fn later(&self) -> &Later {
        &self.trading.tiers.later
    }
}
