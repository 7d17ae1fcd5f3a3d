//! What is known about the keys of a configuration without a day: their digests, and which of them are dangerous.
//!
//! A published key works only from this host: a file that has one beside an address outside loopback is refused.

use super::{Config, Fault};
use rialto_base::types::User;
use sha2::{Digest, Sha256};
use std::collections::BTreeMap;

const NEW_KEY: &str = "openssl rand -hex 32";

/// A digest by which a later day recognises the key of `user`; never 0. With a blank user it is the same in any session.
pub fn key_mark(user: User, key: &[u8; 32]) -> u32 {
    let hash = Sha256::new().chain_update("rialto key mark").chain_update(user.0);
    let hash = hash.chain_update(key).finalize();
    u32::from_le_bytes([hash[0], hash[1], hash[2], hash[3]]).max(1)
}

/// The passwords and API secrets that the manual, the examples, the demo and earlier packages show.
const PUBLISHED_TEXTS: [&[u8]; 3] = [b"practice", b"0123456789abcdef", b"demo-only-not-secret"];

/// True for a key, password or API secret that everybody can know. The published keys of 32 bytes repeat a few digits, or count
/// up. A random key does so with a chance of 2^-184.
pub fn is_published(secret: &[u8]) -> bool {
    let step = |at: usize| secret[at + 8].wrapping_sub(secret[at]);
    secret.len() == 32 && (1..24).all(|at| step(at) == step(0))
        || PUBLISHED_TEXTS.iter().any(|text| text.eq_ignore_ascii_case(secret))
}

/// The fault of the published secret in `key`, which other hosts could use because of the setting `door`. `command` makes a new one.
pub fn published_fault(key: String, door: &str, command: &str) -> Fault {
    let allowed = format!(
        "is a published test key, and other hosts could use it because of {door}. Make a secret one with `{command}`"
    );
    Fault { key, value: None, allowed }
}

impl Config {
    /// The first setting by which other hosts reach a port that takes keys.
    fn door(&self) -> Option<String> {
        let gateway =
            [("gateway.listen", self.gateway.listen), ("gateway.public", self.gateway.public)];
        let admin = self.admin.iter().map(|admin| ("admin.listen", admin.listen));
        let members = self.cluster.iter().flat_map(|cluster| &cluster.members);
        let nodes = members
            .flat_map(|it| [("cluster.member.raft", it.raft), ("cluster.member.peer", it.peer)]);
        let (key, address) =
            gateway.into_iter().chain(admin).chain(nodes).find(|(_, at)| !at.ip().is_loopback())?;
        Some(format!("{key} = \"{address}\""))
    }

    /// A fault for each published key, unless only this host reaches the venue. No setting allows one. O(sessions).
    pub(super) fn published_keys(&self) -> Vec<Fault> {
        let Some(door) = self.door() else { return Vec::new() };
        let common = [
            ("gateway.key", self.gateway.key),
            ("gateway.services_key", self.services_key),
            ("audit.key", self.audit.key),
            ("admin.key", self.admin.as_ref().and_then(|admin| admin.key)),
            ("cluster.key", self.cluster.as_ref().map(|cluster| cluster.key)),
            ("cluster.second_key", self.cluster_second_key),
        ];
        let common =
            common.into_iter().filter(|(_, key)| key.is_some_and(|key| is_published(&key)));
        let sessions = self.sessions.iter().filter(|session| is_published(&session.key));
        (common.map(|(name, _)| name.to_string()))
            .chain(sessions.map(|session| format!("key of session {}", session.spec.user)))
            .map(|key| published_fault(key, &door, NEW_KEY))
            .chain(self.published_operators(&door))
            .collect()
    }

    /// A fault for each operator whose key is published, when other hosts can act because of `door`.
    pub fn published_operators(&self, door: &str) -> Vec<Fault> {
        let operators = self.admin.iter().flat_map(|admin| &admin.operators);
        (operators.filter(|operator| operator.has_published_key()))
            .map(|it| published_fault(format!("key of operator {}", it.name), door, NEW_KEY))
            .collect()
    }

    /// For an open day: closes the sessions that [`Config::published_keys`] names, so that the other members trade on.
    #[cfg(feature = "cli")]
    pub(super) fn without_published_sessions(mut self) -> Config {
        if self.door().is_some() {
            let count = self.sessions.len();
            self.sessions.retain(|session| !is_published(&session.key));
            self.is_partial |= self.sessions.len() < count;
        }
        self
    }

    /// The keys that two firms share, a sentence each. Empty for a venue that only its own host reaches.
    /// O(sessions x log sessions).
    pub fn shared_keys(&self) -> Vec<String> {
        if self.door().is_none() {
            return Vec::new();
        }
        let (mut first_users, mut faults) = (BTreeMap::new(), Vec::new());
        for session in &self.sessions {
            let first = first_users.entry(session.key).or_insert(session.spec);
            if first.firm != session.spec.firm {
                let (user, other) = (session.spec.user, first.user);
                faults.push(format!(
                    "session {user} has the key of {other}, of another firm. Make one with `{NEW_KEY}`"
                ));
            }
        }
        faults
    }
}

#[cfg(all(test, feature = "cli"))]
mod tests {
    use super::*;
    use rialto_base::testing::MustReplace;

    const EXAMPLE: &str = include_str!("../../../rialto.toml");

    /// The example with `change`, in a file. With `is_secret` each of its keys is replaced before that.
    fn file(is_secret: bool, change: impl Fn(&str) -> String) -> tempfile::NamedTempFile {
        let secret = |(number, line): (usize, &str)| match line.split_once("key = \"") {
            Some((name, _)) if is_secret => format!("{name}key = \"{number:064}\"\n"),
            _ => format!("{line}\n"),
        };
        let file = tempfile::NamedTempFile::new().unwrap();
        let text = String::from_iter(EXAMPLE.lines().enumerate().map(secret));
        std::fs::write(&file, change(&text)).unwrap();
        file
    }

    fn faults(file: &tempfile::NamedTempFile) -> Vec<String> {
        let faults = Config::load(file.path()).err().map_or(Vec::new(), |error| error.faults);
        faults.into_iter().map(|fault| fault.key).collect()
    }

    fn on_a_network(text: &str) -> String {
        text.must_replace("127.0.0.1:9001", "192.0.2.5:9001")
    }

    #[test]
    fn published_keys_are_refused_beside_any_address_outside_loopback() {
        assert!(EXAMPLE.contains("test_keys = true"));
        assert_eq!(faults(&file(false, str::to_string)), [""; 0]);
        for (old, new) in [
            ("127.0.0.1:9001", "192.0.2.5:9001"),
            ("127.0.0.1:9001", "0.0.0.0:9001\"\npublic = \"127.0.0.1:9001"),
            ("127.0.0.1:9001", "127.0.0.1:9001\"\npublic = \"192.0.2.5:9001"),
            ("127.0.0.1:0", "192.0.2.5:9152"),
        ] {
            let published = file(false, |text| text.must_replace(old, new));
            assert_eq!(faults(&published).len(), 8, "{new}: {:?}", faults(&published));
            assert!(Config::load_for_commands(published.path()).is_none(), "{new}");
            assert_eq!(faults(&file(true, |text| text.must_replace(old, new))), [""; 0], "{new}");
        }
    }

    #[test]
    fn each_key_of_the_venue_is_checked() {
        let key = format!("key = \"{}\"", "05".repeat(32));
        for (name, old, new) in [
            ("gateway.key", "\n[gateway]", format!("\n[gateway]\n{key}")),
            ("audit.key", "\n[gateway]", format!("\n[audit]\n{key}\n[gateway]")),
            (
                "key of operator X",
                "\n[gateway]",
                format!("\n[[operator]]\nname = 'X'\n{key}\n[gateway]"),
            ),
        ] {
            let file = file(true, |text| on_a_network(text).must_replace(old, &new));
            assert_eq!(faults(&file), [name]);
        }
    }

    #[test]
    fn an_open_day_goes_on_without_a_session_whose_key_is_published() {
        let own = format!("key = \"{}\"", "04".repeat(32));
        let file = file(true, |text| {
            on_a_network(text).replacen("\nservices = true", &format!("\n{own}"), 1)
        });
        assert_eq!(faults(&file), ["key of session ALFAFX"]);
        let config = Config::load_for_open_day(file.path()).unwrap();
        let users = Vec::from_iter(config.sessions.iter().map(|it| it.spec.user.text()));
        assert_eq!(users, ["ALFA01", "ALFA02", "BRVO01", "BRVO02", "ALFAOU"]);
        assert!(config.is_partial);
    }

    #[test]
    fn the_keys_of_the_specification_are_published_and_random_ones_are_not() {
        for first in [0, 0x80] {
            assert!(is_published(&Vec::from_iter(first..first + 32)));
        }
        assert!(is_published(b"PRACTICE") && !is_published(b"") && !is_published(b"practice2"));
        assert!((0..=255).all(|seed| !is_published(&Sha256::digest([seed]))));
    }

    #[test]
    fn a_key_of_two_firms_is_named_outside_loopback() {
        let shared = |text: &str| Config::parse("x.toml".as_ref(), text).unwrap().shared_keys();
        let text = EXAMPLE.must_replace(&"03".repeat(32), &"01".repeat(32));
        assert_eq!(shared(&text), [""; 0]);
        let told = shared(&on_a_network(&text));
        assert!(told.len() == 1 && told[0].contains("BRVO01 has the key of ALFA01"), "{told:?}");
    }

    #[test]
    fn a_fault_names_its_line_and_shows_no_key() {
        let key = "7e".repeat(32);
        let misplaced =
            Config::parse("x.toml".as_ref(), &format!("[venue]\nname = \"{key}\"\n{key} = 1"));
        assert!(!misplaced.err().unwrap().to_string().contains("7e7e"));
        for line in [format!("k = {key}"), format!("k = \"{key}"), format!("key = \"{key}\""), key]
        {
            let error = Config::parse("x.toml".as_ref(), &format!("key = 1\n{line}\n")).err();
            let told = error.unwrap().to_string();
            assert!(told.contains("line 2") && !told.contains("7e7e"), "{told}");
        }
    }
}
