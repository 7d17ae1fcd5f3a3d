//! Gateway: where order-entry datagrams come in and reports go out (session.md, the exchange side).
//!
//! ```text
//!   datagrams -> Ingress -> command ring -> sequencer::inbound
//!                   |  ^
//!              asks |  | SessionBoard (bindings, grants, applied-through: committed values only)
//!                   v  |
//!   datagrams <- Egress <- event log            Resender <- event log (old reports, own thread)
//! ```
//!
//! Consumes datagrams and committed events; produces commands and datagrams. Must not know how the
//! exchange decides: it gives a verdict on form, rate and lateness, never on sequence numbers or orders.

pub mod egress;
pub mod ingress;
pub mod refusals;
pub mod resend;
pub mod session_auth;
pub mod throttle;

mod allowance;
mod asks;
mod client;
mod credentials;
mod meter;
mod packets;
mod pending;
mod reports;
mod tokens;
mod translate;

pub use credentials::derived_key;
pub use egress::{Egress, EgressCounters, EgressLinks, ResumedSession};
pub use ingress::{Ingress, IngressCounters};
pub use refusals::{Refusal, Refusals, Why};
pub use resend::{Resender, ResenderCounters};
pub use session_auth::Entropy;
pub use translate::{report_of, write_report};

use ipnet::Ipv4Net;
use rialto_base::limits::{Limit, Limits};
use rialto_base::types::*;
use rialto_base::wire::mold::PAYLOAD_BYTES_MAX;
use rialto_base::wire::ouch::Offered;
use rialto_exchange::act::Allow;
use rialto_exchange::genesis::Genesis;
use rialto_exchange::rules::Rules;
use std::net::{Ipv4Addr, SocketAddrV4};

/// Reports that egress keeps in memory per session, unless configured otherwise (session.md 15).
pub const REPORTS_KEPT: usize = 4_096;
/// Uncommitted messages of one session beyond which its datagrams are dropped (session.md 18).
pub const UNCOMMITTED_MAX: usize = Limit::Uncommitted.product();
/// A client sequence more than this above the next one is dropped and counted (session.md 9).
pub const JUMP_MAX: u64 = Limit::Jump.product() as u64;
/// Slots of the rings between ingress, egress and resender that `topology` should make: one burst
/// of 64 datagrams asks at most 64 times.
pub const ASK_SLOTS: usize = Limit::AskRingSlots.product();

/// Everything that the agents of one gateway are told at construction.
#[derive(Clone, Debug)]
pub struct GatewayConfig {
    /// Address that clients send to and put into the HMAC of L (behind NAT the public one).
    pub public: SocketAddrV4,
    /// Key of H's nonces and of tokens; all gateways of the venue share it, and every run has the same.
    pub gateway_key: [u8; 32],
    /// The keys of sessions that acts add for the services are derived from it. `None` = nobody can log in as one.
    pub services_key: Option<[u8; 32]>,
    /// The sessions of the services may also log in from this address, whatever their lists say. So the services of a cluster's new
    /// machine need no change of the other nodes.
    pub own_host: Option<Ipv4Addr>,
    /// Tokens stand in the logs, as days of core version 1 have them.
    pub tokens_in_log: bool,
    /// The day's logs keep the origins of orders: from core version 3 on.
    pub long_ids: bool,
    /// The day has mass cancel, the switch of order entry, post-only and self-match prevention: from core version 3 on.
    pub acts: bool,
    /// The day has rules of `trading.md`. Else a tag with a peak, a stop price or an expiry makes an order malformed.
    pub conditions: bool,
    /// The day has groups for self-match prevention: from core version 6 on. Else a tag with a group makes an order malformed.
    pub groups: bool,
    /// The day answers queries for balances and about symbols: from core version 7 on. Else they are malformed, so the log gets
    /// no command that the release before cannot read.
    pub queries: bool,
    /// A new order is refused if it would wait longer, ns (session.md 18). `None` = never; it must be that before core version 5.
    pub wait_max_ns: Option<u64>,
    /// The weights by which firms share an overloaded venue, by name. A firm that is not here has 1.
    pub weights: Vec<(Alpha<4>, u32)>,
    /// Sessions that acts add accept only logins with the packet MAC.
    pub added_need_mac: bool,
    /// Raft term modulo 2^32, 1 on one node: shown in A, J and K. A take-over replaces it.
    pub epoch: u32,
    /// Midnight of the trading date in the venue's zone: base of OUCH timestamps.
    pub midnight: Nanos,
    /// Sessions; the index is the slot, as in Genesis.
    pub sessions: Vec<SessionConfig>,
    /// Account names by [`AccountSlot`], as in Genesis (reserved for reports that name them).
    pub accounts: Vec<AccountName>,
    /// Recent reports kept in memory per session, a power of two, at least 512.
    pub reports_kept: usize,
    /// Bytes per second of replay answers per session (10 MB/s in session.md 15).
    pub replay_bytes_per_second: u64,
    /// Most datagrams that one replay request is answered with (64 in session.md 15).
    pub replay_packets_max: usize,
    /// Longest datagram of reports, without the packet MAC: 500 to 1,400 bytes.
    pub packet_bytes: u16,
    /// The venue's limits.
    pub limits: Limits,
}

impl GatewayConfig {
    /// A configuration with the stated defaults and no sessions yet.
    pub fn new(public: SocketAddrV4, gateway_key: [u8; 32], midnight: Nanos) -> GatewayConfig {
        GatewayConfig {
            public,
            gateway_key,
            services_key: None,
            own_host: None,
            tokens_in_log: false,
            long_ids: true,
            acts: true,
            conditions: true,
            groups: true,
            queries: true,
            wait_max_ns: None,
            weights: Vec::new(),
            added_need_mac: false,
            epoch: 1,
            midnight,
            sessions: Vec::new(),
            accounts: Vec::new(),
            reports_kept: REPORTS_KEPT,
            replay_bytes_per_second: 10_000_000,
            replay_packets_max: 64,
            packet_bytes: PAYLOAD_BYTES_MAX as u16,
            limits: Limits::PRODUCT,
        }
    }

    /// [`GatewayConfig::new`] with what the day of `genesis` offers, and with its accounts.
    pub fn of_day(public: SocketAddrV4, gateway_key: [u8; 32], genesis: &Genesis) -> GatewayConfig {
        let has = |rule: fn(Rules) -> bool| genesis.rules().is_ok_and(rule);
        GatewayConfig {
            tokens_in_log: genesis.core_version == 1,
            long_ids: has(Rules::long_ids),
            acts: has(Rules::acts),
            conditions: genesis.trading.any(),
            groups: has(Rules::has_groups),
            queries: has(Rules::answers_queries),
            accounts: genesis.accounts.iter().map(|account| account.name).collect(),
            ..GatewayConfig::new(public, gateway_key, genesis.midnight)
        }
    }

    /// Adds spare slots, for sessions that acts add, until there are `slots` in all. `name` is any stream name of the day:
    /// a session's downstream name differs from it only in the user.
    pub fn add_spare_sessions(&mut self, slots: usize, name: SessionName) {
        let (user, rate) = (User::BLANK, Rate::default());
        let needs_mac = self.added_need_mac;
        let spare = SessionConfig {
            user,
            name,
            key: [0; 32],
            allow: Vec::new(),
            rate,
            open: false,
            needs_mac,
        };
        self.sessions.resize(slots.max(self.sessions.len()), spare);
    }

    fn offered(&self) -> Offered {
        Offered {
            default_tags: !self.tokens_in_log,
            controls: self.acts,
            conditions: self.conditions,
            groups: self.groups,
            queries: self.queries,
        }
    }
}

/// One order-entry session as it is configured. Acts override this: see [`Grant`](crate::board::Grant).
#[derive(Clone)]
pub struct SessionConfig {
    /// User name; blank for a spare slot.
    pub user: User,
    /// Downstream session name of the day (`Genesis::downstream_name`).
    pub name: SessionName,
    /// The session's key; never in a log.
    pub key: [u8; 32],
    /// Sources that may log in; empty = none may.
    pub allow: Vec<Ipv4Net>,
    /// Message rate.
    pub rate: Rate,
    /// False: J 'S' to every login (the user is closed).
    pub open: bool,
    /// True: J 'A' to a login that does not ask for the packet MAC.
    pub needs_mac: bool,
}

impl std::fmt::Debug for SessionConfig {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        // The key stays out of every log and panic message.
        f.debug_struct("SessionConfig")
            .field("user", &self.user)
            .field("name", &self.name)
            .field("allow", &self.allow)
            .field("rate", &self.rate)
            .field("open", &self.open)
            .field("needs_mac", &self.needs_mac)
            .finish_non_exhaustive()
    }
}

/// The networks that an act has given to a session. A prefix of more than 32 bits counts as 32.
pub fn networks_of(allow: &Allow) -> impl Iterator<Item = Ipv4Net> {
    allow.networks().map(|(address, prefix)| Ipv4Net::new_assert(address.into(), prefix.min(32)))
}

/// Messages per second and burst of a session (session.md 18).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Rate {
    /// Tokens that come back per second, at least 1.
    pub per_second: u32,
    /// Tokens at most, at least 1.
    pub burst: u32,
}

impl Default for Rate {
    /// 5,000 a second, burst 500 (session.md 18).
    fn default() -> Rate {
        Rate { per_second: 5_000, burst: 500 }
    }
}
