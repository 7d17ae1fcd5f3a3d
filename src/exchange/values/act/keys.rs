//! What a `NewKey` says about the keys that it replaces, from core version 4 on. The rules are in `acts.md`, Keys.

use super::deeds::Deed;
use super::record::Record;
use rialto_base::types::User;

/// The field `key` of a `NewKey` that has not taken effect. The exchange then makes the new key's number of it, by an
/// exclusive or with the act's time. So the record still has these values, and in older days they are 0.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct OldKeys {
    /// Mark of the session's key in the leader's configuration; 0 = it has none.
    pub configured: u32,
    /// Mark of the key in force, without its highest bit; 0 = not known.
    pub in_force: u32,
    /// The act waits for a second person.
    pub needs_second: bool,
}

/// The bits of a mark by which a replaced key is recognised.
const MARK: u32 = u32::MAX >> 1;

impl OldKeys {
    /// Reads the field `key` of a `NewKey`.
    pub fn of(key: u64) -> OldKeys {
        let in_force = (key >> 32) as u32 & MARK;
        OldKeys { configured: key as u32, in_force, needs_second: key >> 63 == 1 }
    }

    /// The field `key` of a `NewKey`.
    pub fn key(self) -> u64 {
        let high = u32::from(self.needs_second) << 31 | self.in_force & MARK;
        u64::from(high) << 32 | u64::from(self.configured)
    }
}

impl Record {
    /// Of a `NewKey` that took effect.
    pub fn replaced(&self) -> Option<OldKeys> {
        let Deed::NewKey { key, .. } = self.deed else { return None };
        self.is_done().then(|| OldKeys::of(key ^ self.acted.time.0))
    }
}

impl Deed {
    /// Session and field `key` of a `NewKey` or a `RotateKey`.
    pub fn new_key(&self) -> Option<(User, u64)> {
        match *self {
            Deed::NewKey { user, key } | Deed::RotateKey { user, key } => Some((user, key)),
            _ => None,
        }
    }

    /// The standing deed which says that the key with this mark must never work again. It names no session.
    pub fn revocation(mark: u32) -> Deed {
        Deed::NewKey { user: User::BLANK, key: (mark & MARK).into() }
    }

    /// True for a [`Deed::revocation`].
    pub fn is_revocation(&self) -> bool {
        matches!(self, Deed::NewKey { user, .. } if user.is_blank())
    }
}
