//! What is known about the keys of a configuration without a day: their digests, and which of them are dangerous.

use super::Config;
use rialto_base::types::User;
use sha2::{Digest, Sha256};
use std::collections::BTreeMap;

/// A digest by which a later day recognises the key of `user`; never 0. With a blank user it is the same in any session.
pub fn key_mark(user: User, key: &[u8; 32]) -> u32 {
    let hash = Sha256::new().chain_update("rialto key mark").chain_update(user.0);
    let hash = hash.chain_update(key).finalize();
    u32::from_le_bytes([hash[0], hash[1], hash[2], hash[3]]).max(1)
}

impl Config {
    /// The keys with which a stranger could act, a sentence each: those that repeat a few digits, as the published ones
    /// do, and those that two firms share. Empty for a venue that only its own host reaches. O(sessions x log sessions).
    pub fn weak_keys(&self) -> Vec<String> {
        let nodes =
            self.cluster.iter().flat_map(|cluster| [cluster.own().raft, cluster.own().peer]);
        let admin = self.admin.iter().map(|admin| admin.listen);
        if nodes.chain(admin).chain([self.gateway.listen]).all(|at| at.ip().is_loopback()) {
            return Vec::new();
        }
        let common = [
            ("gateway.key", self.gateway.key),
            ("gateway.services_key", self.services_key),
            ("audit.key", self.audit.key),
            ("cluster.key", self.cluster.as_ref().map(|cluster| cluster.key)),
            ("cluster.second_key", self.cluster_second_key),
        ];
        let operators = self.admin.iter().flat_map(|admin| &admin.operators);
        let all = (common.into_iter().filter_map(|(name, key)| Some((name.to_string(), key?))))
            .chain(operators.map(|operator| (format!("operator {}", operator.name), operator.key)))
            .chain(self.sessions.iter().map(|s| (format!("session {}", s.spec.user), s.key)));
        let guessable = all.filter(|(_, key)| key[8..] == key[..24]);
        let mut faults =
            Vec::from_iter(guessable.map(|(name, _)| format!("{name} has a test key")));
        let mut first_users = BTreeMap::new();
        for session in &self.sessions {
            let first = first_users.entry(session.key).or_insert(session.spec);
            if first.firm != session.spec.firm {
                let (user, other) = (session.spec.user, first.user);
                faults.push(format!("session {user} has the key of {other}, of another firm"));
            }
        }
        faults.into_iter().map(|fault| fault + ". Make one with `openssl rand -hex 32`").collect()
    }
}

#[cfg(all(test, feature = "cli"))]
mod tests {
    use super::*;
    use rialto_base::testing::MustReplace;

    const EXAMPLE: &str = include_str!("../../../rialto.toml");

    #[test]
    fn published_and_shared_keys_are_named_outside_loopback() {
        let weak = |text: &str| Config::parse("x.toml".as_ref(), text).unwrap().weak_keys();
        assert_eq!(weak(EXAMPLE), [""; 0]);
        let mut text = EXAMPLE.must_replace("127.0.0.1:9001", "192.0.2.5:9001");
        assert_eq!(weak(&text).len(), 8);
        for old in ["01", "03"] {
            text = text.must_replace(&old.repeat(32), &format!("{:064x}", 77));
        }
        let weak = weak(&text);
        assert!(weak.len() == 7 && weak[6].contains("BRVO01 has the key of ALFA01"), "{weak:?}");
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
