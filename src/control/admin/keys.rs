//! What the port adds to a `NewKey`: the marks of the keys that it replaces. The exchange knows no key, and cannot make them.

use crate::config::{Config, key_mark};
use rialto_base::types::User;
use rialto_exchange::act::{OldKeys, SERVICES_KEY_NUMBER};
use rialto_exchange::roster::Roster;
use rialto_path::gateway::derived_key;
use std::collections::BTreeMap;

type Key = [u8; 32];

/// The sessions' keys, in a day whose rules revoke keys.
pub(super) struct Keys {
    configured: BTreeMap<User, Key>,
    gateway_key: Key,
    /// `admin.two_people_keys`.
    pub need_two: bool,
}

impl Keys {
    pub fn new(config: &Config, gateway_key: Key) -> Keys {
        let configured = config.sessions.iter().map(|s| (s.spec.user, s.key)).collect();
        let need_two = config.admin.as_ref().is_some_and(|admin| admin.two_people_keys);
        Keys { configured, gateway_key, need_two }
    }

    /// What a new key of `user` would replace now. O(sessions).
    pub fn replaced(&self, user: User, roster: &Roster) -> OldKeys {
        let configured = self.configured.get(&user);
        // A key that another session has too is revoked for this user alone.
        let is_own =
            |key: &Key| self.configured.values().filter(|other| *other == key).count() == 1;
        let in_force =
            match roster.session(user).map(|slot| roster.sessions[usize::from(slot.0)].key) {
                None | Some(0 | SERVICES_KEY_NUMBER) => configured.copied().filter(is_own),
                Some(number) => Some(derived_key(&self.gateway_key, &user, number)),
            };
        OldKeys {
            configured: configured.map_or(0, |key| key_mark(user, key)),
            in_force: in_force.map_or(0, |key| key_mark(User::BLANK, &key)),
            needs_second: false,
        }
    }
}
