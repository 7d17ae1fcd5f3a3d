//! Grants: what acts have made of a session's key, rate and block, and which of that the gateway may still go by.
//!
//! Consumes Genesis and the deeds that took effect; produces the grants that are possible at a time (session.md, Acts). The
//! gateway learns of an act from the event log, so for a moment both the old and the new grant are right.

use super::Faults;
use super::rate::RateInForce;
use super::scene::Scene;
use crate::{GATEWAY_KEY, user};
use rialto_base::types::*;
use rialto_base::wire::session::hmac_sha256;
use rialto_exchange::act::{Deed, FirmName, Limit, Target};
use rialto_exchange::genesis::Genesis;
use rialto_path::gateway::Rate;
use std::collections::BTreeSet;

/// Of an act that was sequenced so long ago, the gateway knows.
const KNOWN_NS: u64 = 100_000_000;

/// What a session may do.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct Grant {
    /// `None`: the session does not exist.
    pub key: Option<[u8; 32]>,
    /// The key before it, during an overlap.
    pub old_key: Option<[u8; 32]>,
    /// Messages per second and burst.
    pub rate: (u32, u32),
    /// Its firm is blocked.
    pub blocked: bool,
}

impl Grant {
    /// Each key with which the session may log in.
    pub fn keys(&self) -> impl Iterator<Item = [u8; 32]> {
        self.key.into_iter().chain(self.old_key)
    }
}

/// Those of all sessions of a day.
pub struct Grants {
    /// By slot: each grant of the day, and from when.
    all: Vec<Vec<(Nanos, Grant)>>,
    firms: Vec<Option<FirmName>>,
    /// Firm, and whether it is its own block.
    blocks: BTreeSet<(FirmName, bool)>,
    configured_rate: (u32, u32),
    clocks_agree: bool,
}

/// The key that an act gives to a session.
pub fn derived_key(user: User, number: u64) -> [u8; 32] {
    hmac_sha256(&GATEWAY_KEY, &[b"session key", &user.0, &number.to_be_bytes()])
}

impl Grants {
    /// As configured, and one more slot for the session that acts add.
    pub fn new(scene: &Scene) -> Grants {
        let keys = scene.keys.iter().copied().map(Some).chain([None]);
        let first =
            |key| vec![(Nanos(0), Grant { key, old_key: None, rate: scene.rate, blocked: false })];
        Grants {
            all: keys.map(first).collect(),
            firms: vec![None; scene.keys.len() + 1],
            blocks: BTreeSet::new(),
            configured_rate: scene.rate,
            clocks_agree: scene.clocks_agree,
        }
    }

    /// Slots.
    pub fn slots(&self) -> usize {
        self.all.len()
    }

    /// The slot of a user.
    pub fn slot_of(&self, name: User) -> Option<usize> {
        (0..self.slots()).find(|&slot| user(slot) == name)
    }

    /// What stands from earlier days is all that a gateway of this day knows.
    pub fn begin(&mut self, genesis: &Genesis) {
        for (firm, spec) in self.firms.iter_mut().zip(&genesis.sessions) {
            *firm = Some(genesis.firms[usize::from(spec.firm)]);
        }
        genesis.admin.standing.iter().for_each(|record| self.follow(record.deed, Nanos(0)));
        self.all.iter_mut().for_each(|grants| drop(grants.drain(..grants.len() - 1)));
    }

    /// A deed took effect at `time`.
    pub fn follow(&mut self, deed: Deed, time: Nanos) {
        match deed {
            Deed::Block { firm, own, .. } => _ = self.blocks.insert((firm, own)),
            Deed::Unblock { firm, own } => self.blocks.retain(|b| b.0 != firm || (own && !b.1)),
            _ => {}
        }
        for slot in 0..self.slots() {
            let (mut grant, own) = (self.newest(slot), user(slot));
            match deed {
                Deed::AddSession { user, firm, rate, burst, key, .. } if user == own => {
                    self.firms[slot] = Some(firm);
                    (grant.key, grant.rate) = (Some(derived_key(user, key)), (rate, burst));
                }
                Deed::NewKey { user, key } if user == own => {
                    (grant.key, grant.old_key) = (Some(derived_key(user, key)), None);
                }
                Deed::RotateKey { user, key } if user == own => {
                    grant.old_key = grant.key.replace(derived_key(user, key));
                }
                Deed::SetLimit { target, limit, value, .. } if target == Target::Session(own) => {
                    let or = |configured| if value == 0 { configured } else { value as u32 };
                    let Rate { per_second, burst } = Rate::default();
                    let is_added = slot + 1 == self.slots();
                    let configured =
                        if is_added { (per_second, burst) } else { self.configured_rate };
                    match limit {
                        Limit::Rate => grant.rate.0 = or(configured.0),
                        _ => grant.rate.1 = or(configured.1),
                    }
                }
                _ => {}
            }
            grant.blocked = self.blocks.iter().any(|block| Some(block.0) == self.firms[slot]);
            if grant != self.newest(slot) {
                self.all[slot].push((time, grant));
            }
        }
    }

    /// After the last command read.
    pub fn newest(&self, slot: usize) -> Grant {
        self.all[slot].last().expect("each has a first one").1
    }

    /// All of the day so far, oldest first.
    pub fn of(&self, slot: usize) -> impl Iterator<Item = Grant> + '_ {
        self.all[slot].iter().map(|entry| entry.1)
    }

    /// The rate that the gateway goes by at `at`; `None` while it may or may not know of an act that changes it.
    pub fn rate(&self, slot: usize, at: Nanos, faults: &Faults) -> Option<RateInForce> {
        let in_force = |&(place, Grant { rate, .. }): &(usize, Grant)| {
            let before = self.all[slot][..=place].array_windows();
            RateInForce { rate, changes: before.filter(|[a, b]| a.1.rate != b.1.rate).count() }
        };
        let possible = self.possible(slot, at, faults);
        possible.first().map(in_force).filter(|first| possible.last().map(in_force) == Some(*first))
    }

    /// Those that the gateway may go by at `at`, each with its place in [`Grants::of`]; at least one.
    pub fn possible(&self, slot: usize, at: Nanos, faults: &Faults) -> Vec<(usize, Grant)> {
        let all = &self.all[slot];
        let is_known = |since: Nanos| {
            let is_calm = |from: Nanos| faults.calm.during(from, from.plus(KNOWN_NS));
            since.plus(KNOWN_NS) <= at && (is_calm(since) || is_calm(Nanos(at.0 - KNOWN_NS)))
        };
        let (mut first, mut end) = (0, all.len());
        if self.clocks_agree && end > 1 {
            end = all.partition_point(|entry| entry.0 <= at);
            first = all[..end].iter().rposition(|entry| is_known(entry.0)).unwrap_or(0);
        }
        (first..end).map(|place| (place, all[place].1)).collect()
    }
}
