//! Grant: what acts have said about a session, and its words on the board.

use rialto_base::types::{Alpha, User};
use rialto_exchange::act::Allow;

/// Who a session is, and what acts have set for it. What no act has set is as the gateway's configuration says.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Grant {
    /// User name; blank for a spare slot.
    pub user: User,
    /// Its firm is blocked: it may not log in.
    pub blocked: bool,
    /// The number of its key, as in the roster; 0 = it has the configured key.
    pub key_number: u64,
    /// The same of a replaced key that works until the day ends.
    pub old_key_number: Option<u64>,
    /// Messages per second; 0 = as configured.
    pub rate: u32,
    /// Messages at once; 0 = as configured.
    pub burst: u32,
    /// Sources that may log in, if an act has added the session.
    pub allow: Option<Allow>,
}

/// Four words, then one for each network.
pub(super) const WORDS: usize = 4 + Allow::NETWORKS_MAX;

impl Grant {
    /// Of a session about which no act has said anything.
    pub fn configured(user: User) -> Grant {
        Grant {
            user,
            blocked: false,
            key_number: 0,
            old_key_number: None,
            rate: 0,
            burst: 0,
            allow: None,
        }
    }

    pub(super) fn pack(&self) -> [u64; WORDS] {
        let mut words = [0; WORDS];
        let [a, b, c, d, e, f] = self.user.0;
        let (blocked, added) = (self.blocked.into(), self.allow.is_some().into());
        words[0] = u64::from_le_bytes([a, b, c, d, e, f, blocked, added]);
        words[1] = self.key_number;
        words[2] = u64::from(self.rate) << 32 | u64::from(self.burst);
        // Without an overlap both numbers are the same.
        words[3] = self.old_key_number.unwrap_or(self.key_number);
        let networks = self.allow.iter().flat_map(Allow::networks);
        for (word, ([a, b, c, d], prefix)) in words[4..].iter_mut().zip(networks) {
            *word = u64::from_le_bytes([a, b, c, d, prefix, 1, 0, 0]);
        }
        words
    }

    pub(super) fn unpack(words: &[u64; WORDS]) -> Grant {
        let [a, b, c, d, e, f, blocked, added] = words[0].to_le_bytes();
        let networks = words[4..].iter().take_while(|&&word| word != 0).map(|word| {
            let [a, b, c, d, prefix, ..] = word.to_le_bytes();
            ([a, b, c, d], prefix)
        });
        Grant {
            user: Alpha([a, b, c, d, e, f]),
            blocked: blocked != 0,
            key_number: words[1],
            old_key_number: Some(words[3]).filter(|old| *old != words[1]),
            rate: (words[2] >> 32) as u32,
            burst: words[2] as u32,
            allow: Allow::new(networks).filter(|_| added != 0),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn grants_round_trip() {
        let user = User::new("NEW01").unwrap();
        let everybody = Allow::new([([0; 4], 0)]);
        let full = Allow::new((0..8).map(|n| ([10, n, 0, 0], 16 + n)));
        let olds = [None, Some(0), Some(5), None];
        for (allow, old_key_number) in [None, Allow::new([]), everybody, full].into_iter().zip(olds)
        {
            let grant = Grant {
                user,
                blocked: true,
                key_number: u64::MAX,
                old_key_number,
                rate: 7,
                burst: 9,
                allow,
            };
            assert_eq!(Grant::unpack(&grant.pack()), grant);
        }
    }
}
