//! Credentials: whether a login of before the start would be let in the same way today.
//!
//! The log holds a mark of the key and the `allow` list that each login was checked against. After a restart
//! with others the marks differ: the key was withdrawn, so whoever logged in with it must log in again. Days
//! of core version 1 hold no marks; their logins go on.

use super::{GatewayConfig, Network, SessionConfig};
use crate::exchange::event::LoggedIn;
use crate::types::*;
use crate::wire::session::{Key, credentials_mark, hmac_sha256};

/// Key of a session that an act has added, or whose key it has replaced: HMAC-SHA256 with the gateways' common key over
/// "session key", user and `number` (8 bytes, big-endian). The logs hold only the number.
pub fn derived_key(gateway_key: &Key, user: &User, number: u64) -> Key {
    hmac_sha256(gateway_key, &[b"session key", &user.0, &number.to_be_bytes()])
}

/// The marks of all sessions as they are configured.
pub(super) struct Credentials(Box<[[u8; 4]]>);

impl Credentials {
    pub(super) fn new(config: &GatewayConfig) -> Credentials {
        let mark = |session: &SessionConfig| {
            credentials_mark(&config.gateway_key, &session.key, &sources(session))
        };
        Credentials(config.sessions.iter().map(mark).collect())
    }

    /// Mark of a session; zero, which is none, for a slot that there is not.
    pub(super) fn mark(&self, slot: SessionSlot) -> [u8; 4] {
        self.0.get(slot.0 as usize).copied().unwrap_or_default()
    }

    /// True when the login was checked against another key or `allow` list than the session has.
    pub(super) fn withdrawn(&self, slot: SessionSlot, login: &LoggedIn) -> bool {
        login.credentials != [0; 4] && login.credentials != self.mark(slot)
    }
}

/// The allowed networks, the same bytes for the same addresses in any order and spelling; a closed user has
/// none.
fn sources(session: &SessionConfig) -> Vec<u8> {
    let network = |network: &Network| {
        let prefix = network.prefix.min(32);
        let mask = u32::MAX.checked_shl(32 - u32::from(prefix)).unwrap_or(0);
        let [a, b, c, d] = (u32::from(network.address) & mask).to_be_bytes();
        [a, b, c, d, prefix]
    };
    let mut all: Vec<[u8; 5]> = session.allow.iter().map(network).collect();
    all.sort_unstable();
    all.dedup();
    all.retain(|_| session.open);
    all.concat()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::gateway::Rate;
    use std::net::{Ipv4Addr, SocketAddrV4};

    fn mark(key: u8, allow: &[([u8; 4], u8)], open: bool) -> [u8; 4] {
        let public = SocketAddrV4::new(Ipv4Addr::LOCALHOST, 1);
        let mut config = GatewayConfig::new(public, [9; 32], Nanos(0));
        let network = |&(address, prefix): &([u8; 4], u8)| Network {
            address: Ipv4Addr::from(address),
            prefix,
        };
        config.sessions.push(SessionConfig {
            user: User::new("ALFA01").unwrap(),
            name: SessionName::BLANK,
            key: [key; 32],
            allow: allow.iter().map(network).collect(),
            rate: Rate::default(),
            open,
        });
        Credentials::new(&config).mark(SessionSlot(0))
    }

    #[test]
    fn only_what_lets_other_people_in_changes_the_mark() {
        let (one, other) = (([10, 0, 1, 0], 24), ([10, 0, 2, 7], 32));
        let before = mark(1, &[one, other], true);
        assert_ne!(before, [0; 4]);
        assert_eq!(mark(1, &[other, one, one], true), before, "order and repetition");
        assert_eq!(mark(1, &[([10, 0, 1, 99], 24), other], true), before, "bits behind the prefix");
        assert_ne!(mark(2, &[one, other], true), before, "key");
        assert_ne!(mark(1, &[one], true), before, "a network less");
        assert_ne!(mark(1, &[one, ([10, 0, 2, 7], 31)], true), before, "a wider one");
        assert_ne!(mark(1, &[one, other], false), before, "closed");
        assert_ne!(mark(1, &[([0; 4], 0)], true), mark(1, &[], true), "everybody and nobody");
    }
}
