//! Credentials: what each session is let in with, and whether a login would be let in the same way now.
//!
//! Consumes the configuration and the [`Grant`]s of acts; produces key, sources and rate of each session. Ingress, egress
//! and resender each have a copy, so no key is on the board. Nothing allocates after [`Credentials::new`].
//!
//! The log holds a mark of the key and the `allow` list that each login was checked against. After a new key, or a restart
//! with others, the marks differ: whoever logged in with the old ones must log in again. Days of core version 1 hold no
//! marks; their logins go on.

use super::{GatewayConfig, Rate, SessionConfig, networks_of};
use crate::board::Grant;
use rialto_base::types::*;
use rialto_base::wire::session::{
    FLAG_PACKET_MAC, Key, credentials_mark, hmac_sha256, services_key,
};
use rialto_exchange::act::{Allow, SERVICES_KEY_NUMBER};
use rialto_exchange::event::LoggedIn;
use std::net::Ipv4Addr;

/// Key of a session that an act has added, or whose key it has replaced: HMAC-SHA256 with the gateways' common key over
/// "session key", user and `number` (8 bytes, big-endian). The logs hold only the number.
pub fn derived_key(gateway_key: &Key, user: &User, number: u64) -> Key {
    hmac_sha256(gateway_key, &[b"session key", &user.0, &number.to_be_bytes()])
}

/// The [`Terms`] of all sessions.
pub(super) struct Credentials {
    pub(super) gateway_key: Key,
    services_key: Option<Key>,
    own_host: Option<Ipv4Addr>,
    terms: Box<[Terms]>,
}

/// One session as the configuration and the acts together have it.
pub(super) struct Terms {
    configured: SessionConfig,
    /// Of `configured`: see [`sources`].
    sources: Vec<u8>,
    pub(super) grant: Grant,
    pub(super) name: SessionName,
    pub(super) key: Key,
    pub(super) mark: [u8; 4],
    /// Key and mark from before an act that has replaced the key with an overlap.
    pub(super) old: Option<(Key, [u8; 4])>,
}

impl Credentials {
    /// As configured.
    pub(super) fn new(config: &GatewayConfig) -> Credentials {
        let gateway_key = config.gateway_key;
        let terms = |session: &SessionConfig| {
            let allow = session.allow.iter().filter(|_| session.open);
            let mut networks: Vec<_> =
                allow.map(|n| (n.addr().octets(), n.prefix_len())).map(source).collect();
            let sources = sources(&mut networks).to_vec();
            Terms {
                configured: session.clone(),
                mark: credentials_mark(&gateway_key, &session.key, &sources),
                sources,
                grant: Grant::configured(session.user),
                name: session.name,
                key: session.key,
                old: None,
            }
        };
        let terms = config.sessions.iter().map(terms).collect();
        Credentials {
            gateway_key,
            services_key: config.services_key,
            own_host: config.own_host,
            terms,
        }
    }

    /// Of a slot that exists; else panics.
    #[inline]
    pub(super) fn of(&self, slot: SessionSlot) -> &Terms {
        &self.terms[usize::from(slot.0)]
    }

    /// Takes what acts have set for a slot that exists. False: that is nothing new. Two HMACs for each key otherwise.
    pub(super) fn follow(&mut self, slot: SessionSlot, grant: Grant) -> bool {
        let terms = &mut self.terms[usize::from(slot.0)];
        if grant == terms.grant || grant.user.is_blank() {
            return false;
        }
        terms.grant = grant;
        if terms.configured.user.is_blank() {
            terms.name.0[..grant.user.0.len()].copy_from_slice(&grant.user.0);
        }
        let configured = terms.configured.key;
        let key_of = |number| match (number, &self.services_key) {
            (0, _) => configured,
            (SERVICES_KEY_NUMBER, Some(key)) => services_key(key, &grant.user),
            // Also if the configuration has lost its services' key: the session then has a key that nobody was told.
            (number, _) => derived_key(&self.gateway_key, &grant.user, number),
        };
        let mut networks = [[0; 5]; Allow::NETWORKS_MAX];
        terms.key = key_of(grant.key_number);
        let sources = match &grant.allow {
            None => &terms.sources[..],
            Some(allow) => {
                networks.iter_mut().zip(allow.networks()).for_each(|(out, n)| *out = source(n));
                sources(&mut networks[..allow.networks().count()])
            }
        };
        let mark_of = |key: &Key| credentials_mark(&self.gateway_key, key, sources);
        terms.mark = mark_of(&terms.key);
        terms.old = grant.old_key_number.map(key_of).map(|key| (key, mark_of(&key)));
        true
    }

    /// True when a login with these `terms` may come from `ip`. One HMAC for an address that only the services may use.
    pub(super) fn allows(&self, terms: &Terms, ip: Ipv4Addr) -> bool {
        let is_of_services = |key| services_key(key, &terms.grant.user) == terms.key;
        terms.allows(ip)
            || self.own_host == Some(ip) && self.services_key.as_ref().is_some_and(is_of_services)
    }

    /// True when the login was checked against another key or `allow` list than the session has, or lacks the packet MAC that
    /// the session now needs.
    pub(super) fn withdrawn(&self, slot: SessionSlot, login: &LoggedIn) -> bool {
        let terms = self.of(slot);
        login.credentials != [0; 4] && login.credentials != terms.mark && !terms.is_old(login)
            || terms.lacks_mac(login.flags)
    }
}

impl Terms {
    /// True when the login was checked against the old key of an overlap.
    pub(super) fn is_old(&self, login: &LoggedIn) -> bool {
        self.old.is_some_and(|(_, mark)| mark == login.credentials && mark != self.mark)
    }

    /// The key of a login. `is_old`: it was made with the old key of an overlap.
    pub(super) fn key_of(&self, is_old: bool) -> &Key {
        self.old.as_ref().filter(|_| is_old).map_or(&self.key, |(key, _)| key)
    }

    /// True when its list has `ip`.
    fn allows(&self, ip: Ipv4Addr) -> bool {
        match &self.grant.allow {
            Some(allow) => networks_of(allow).any(|network| network.contains(&ip)),
            None => self.configured.allow.iter().any(|network| network.contains(&ip)),
        }
    }

    /// True when the session needs the packet MAC, and a login with these flags has none.
    pub(super) fn lacks_mac(&self, flags: u8) -> bool {
        self.configured.needs_mac && flags & FLAG_PACKET_MAC == 0
    }

    /// False when the user is closed. One that an act has added needs no configuration.
    pub(super) fn is_open(&self) -> bool {
        self.configured.open || self.grant.allow.is_some()
    }

    pub(super) fn rate(&self) -> Rate {
        let Rate { per_second, burst } = self.configured.rate;
        let or = |set: u32, configured| if set == 0 { configured } else { set };
        Rate { per_second: or(self.grant.rate, per_second), burst: or(self.grant.burst, burst) }
    }
}

/// A network, the same bytes in any spelling.
fn source((address, prefix): ([u8; 4], u8)) -> [u8; 5] {
    let prefix = prefix.min(32);
    let mask = u32::MAX.checked_shl(32 - u32::from(prefix)).unwrap_or(0);
    let [a, b, c, d] = (u32::from_be_bytes(address) & mask).to_be_bytes();
    [a, b, c, d, prefix]
}

/// The allowed networks, the same bytes in any order and with any repeats. A closed user has none.
fn sources(networks: &mut [[u8; 5]]) -> &[u8] {
    networks.sort_unstable();
    let mut count = 0;
    for at in 0..networks.len() {
        if count == 0 || networks[count - 1] != networks[at] {
            networks[count] = networks[at];
            count += 1;
        }
    }
    networks[..count].as_flattened()
}

#[cfg(test)]
mod tests {
    use super::*;
    use ipnet::Ipv4Net;
    use std::net::SocketAddrV4;

    fn mark(key: u8, allow: &[([u8; 4], u8)], open: bool) -> [u8; 4] {
        let public = SocketAddrV4::new(Ipv4Addr::LOCALHOST, 1);
        let mut config = GatewayConfig::new(public, [9; 32], Nanos(0));
        let network =
            |&(address, prefix): &([u8; 4], u8)| Ipv4Net::new_assert(address.into(), prefix);
        config.sessions.push(SessionConfig {
            user: User::new("ALFA01").unwrap(),
            name: SessionName::BLANK,
            key: [key; 32],
            allow: allow.iter().map(network).collect(),
            rate: Rate::default(),
            open,
            needs_mac: false,
        });
        Credentials::new(&config).of(SessionSlot(0)).mark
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
