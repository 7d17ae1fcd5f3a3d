//! Decides which nodes get datagrams in clear: only those that have just proven that they run 0.6.0.
//!
//! A signed report alone proves nothing, as it may be recorded. So a node answers one with a *challenge*: a console's query
//! with a number that was never used. The proof is the signed report that repeats this number.
//!
//! | somebody without the key | what follows |
//! |---|---|
//! | replays reports of 0.6.0, also to a process that has just started | challenges, which have no body and get no proof |
//! | replays a proof | its number is of no open challenge |
//! | delays a proof until the node is upgraded | the node's first encrypted report closes all challenges |
//! | also drops the reports of the upgraded node | the proof ends [`PROOF_NS`] after its challenge was sent |
//! | passes a challenge to a node that encrypts | its report, if it sends one, names its release |
//!
//! Consumes reports and times; produces the numbers of challenges. Must not know sockets or keys.

use super::report::Report;
use rialto_base::types::Nanos;
use std::collections::{BTreeMap, VecDeque};
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

/// A proof counts for so long after its challenge was sent: more than the longest round trip, which is 2 s.
const PROOF_NS: u64 = 3_000_000_000;
/// Shortest time between two challenges to one node. A lost one delays a node that starts by as much.
const CHALLENGE_NS: u64 = 50_000_000;

/// For each node, when the challenge of its newest proof was sent; 0 = it has none. The peer writes it, and both ports read it.
pub(super) struct Proofs([AtomicU64; 256]);

impl Default for Proofs {
    fn default() -> Proofs {
        Proofs([const { AtomicU64::new(0) }; 256])
    }
}

impl Proofs {
    /// True while node `id` gets datagrams in clear. Each sender checks the time itself, because the peer's thread can stall.
    #[inline]
    pub fn has(&self, id: u8, now: Nanos) -> bool {
        let sent = self.0[usize::from(id)].load(Relaxed);
        sent != 0 && now.0.abs_diff(sent) <= PROOF_NS
    }
}

struct Challenge {
    number: u64,
    sent: Nanos,
}

/// The challenges of one process.
pub(super) struct Challenges {
    next: u64,
    /// By node, the oldest first.
    open: BTreeMap<u8, VecDeque<Challenge>>,
}

impl Challenges {
    /// The numbers begin at `random`, so no earlier process or console has used them.
    pub fn new(random: u64) -> Challenges {
        Challenges { next: random, open: BTreeMap::new() }
    }

    /// Node `id` seems to send in clear. Returns the number of a challenge, if one is due.
    pub fn on_clear_report(&mut self, id: u8, now: Nanos) -> Option<u64> {
        let open = self.open.entry(id).or_default();
        if open.back().is_some_and(|last| now.0.abs_diff(last.sent.0) < CHALLENGE_NS) {
            return None;
        }
        open.retain(|challenge| now.0.abs_diff(challenge.sent.0) <= PROOF_NS);
        self.next = self.next.wrapping_add(1);
        open.push_back(Challenge { number: self.next, sent: now });
        Some(self.next)
    }

    /// Takes a signed answer to a query; false if that was no open challenge.
    pub fn on_answer(&self, report: &Report, proofs: &Proofs) -> bool {
        let mut open = self.open.get(&report.id).into_iter().flatten();
        let Some(challenge) = open.find(|challenge| challenge.number == report.echo) else {
            return false;
        };
        let proof = &proofs.0[usize::from(report.id)];
        // An answer that is late, or repeated, must not shorten a newer proof.
        let is_overtaken = open.any(|later| later.sent.0 == proof.load(Relaxed));
        if !report.encrypts() && !is_overtaken {
            proof.store(challenge.sent.0, Relaxed);
        }
        true
    }

    /// Node `id` has sent a new encrypted report. Only a later challenge can show that it has gone back to 0.6.0.
    pub fn on_encrypted_report(&mut self, id: u8, proofs: &Proofs) {
        // Without a write, the sequencer's thread keeps the proofs in its cache.
        if self.open.remove(&id).is_some() {
            proofs.0[usize::from(id)].store(0, Relaxed);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(ms: u64) -> Nanos {
        Nanos((100_000 + ms) * 1_000_000)
    }

    fn answer(echo: u64) -> Report {
        Report { id: 2, core_version: 6, echo, ..Report::default() }
    }

    #[test]
    fn only_the_answer_of_0_6_0_to_its_own_challenge_is_a_proof() {
        let (mut challenges, proofs) = (Challenges::new(u64::MAX), Proofs::default());
        let earlier_process = Challenges::new(77).on_clear_report(2, at(0)).unwrap();
        let [own, other] = [2, 3].map(|id| challenges.on_clear_report(id, at(0)).unwrap());
        let upgraded = Report { core_version: 7, ..answer(own) };
        for report in [answer(earlier_process), answer(other), upgraded] {
            challenges.on_answer(&report, &proofs);
            assert!(!proofs.has(2, at(1)) && !proofs.has(3, at(1)));
        }
        challenges.on_answer(&answer(own), &proofs);
        assert!(proofs.has(2, at(1)) && !proofs.has(3, at(1)));
    }

    #[test]
    fn a_proof_ends_3_s_after_its_challenge_however_often_it_comes() {
        let (mut challenges, proofs) = (Challenges::new(5), Proofs::default());
        let numbers = [0, 49, 50].map(|ms| challenges.on_clear_report(2, at(ms)));
        assert_eq!(numbers, [Some(6), None, Some(7)]);
        for number in [6, 7, 6, 7, 6] {
            assert!(challenges.on_answer(&answer(number), &proofs));
        }
        assert!(proofs.has(2, at(3_050)) && !proofs.has(2, at(3_051)));
        assert!(!proofs.has(2, Nanos(1)), "a clock that goes back does not prolong it");
    }

    #[test]
    fn an_upgrade_ends_the_proof_and_only_a_new_one_follows_a_rollback() {
        let (mut challenges, proofs) = (Challenges::new(5), Proofs::default());
        let [first, delayed] = [0, 50].map(|ms| challenges.on_clear_report(2, at(ms)).unwrap());
        challenges.on_answer(&answer(first), &proofs);
        challenges.on_encrypted_report(2, &proofs);
        let after_rollback = challenges.on_clear_report(2, at(60)).unwrap();
        assert!(!challenges.on_answer(&answer(delayed), &proofs) && !proofs.has(2, at(61)));
        assert!(challenges.on_answer(&answer(after_rollback), &proofs) && proofs.has(2, at(61)));
    }
}
