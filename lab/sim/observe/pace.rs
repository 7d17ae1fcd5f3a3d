//! Pace: what a client must be told in time (session.md 11, 14, 17, Login 1, 3 and 4): K for what was applied or
//! sent in vain; A and J 'B' for a login; J 'S' for a dead token; the end of its session; heartbeat and K after a restart.
//!
//! Consumes one session's events and what left for it; produces what came too late, or never, while it was calm.

use super::Faults;
use rialto_base::types::Nanos;
use rialto_base::types::units::{MS, SECOND};
use std::collections::VecDeque;

/// So much later is not late: commit, engine and egress each wait for their turn.
const SLACK_NS: u64 = 60 * MS;

/// What a client must be told once.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Owed {
    /// A, to who logged in.
    Accepted,
    /// J 'B', to whom that displaced.
    Displaced,
    /// Count 0xFFFF, to who logged off or when the day ended.
    End,
    /// A heartbeat or a report, to who is bound when the exchange comes up.
    Heartbeat,
    /// K, to the same.
    Applied,
    /// K, to whom sent a duplicate, a jump, a wrong logoff, or a heartbeat that is ahead; with each
    /// heartbeat of ours.
    Answer,
    /// J 'S', to whom sends under a dead token.
    Dead,
    /// J, to whom an act has put out.
    Expelled,
}

struct Debt {
    what: Owed,
    since: Nanos,
    /// Nobody has to be told any more.
    until: Nanos,
}

/// One session.
#[derive(Default)]
pub struct Pace {
    debts: Vec<Debt>,
    /// Applied-through as it moved, until a K said so.
    moves: VecDeque<(Nanos, u64)>,
    last_applied: Option<Nanos>,
    last_dead: Option<Nanos>,
    /// A logoff took effect then; K goes before its end.
    last_owed: Option<Nanos>,
}

impl Pace {
    /// Applied-through moved to `applied` for who is bound.
    pub fn moved(&mut self, at: Nanos, applied: u64) {
        self.moves.push_back((at, applied));
    }

    /// Another binding from `at` on, or none: what was owed to the one before is not, any more.
    pub fn unbound(&mut self, at: Nanos) {
        self.moves.clear();
        self.last_owed = None;
        for debt in &mut self.debts {
            debt.until = debt.until.min(at);
        }
    }

    /// This must be told from `since` on.
    pub fn owe(&mut self, what: Owed, since: Nanos) {
        self.debts.push(Debt { what, since, until: Nanos(u64::MAX) });
    }

    /// The exchange comes up: what a life before owed is forgotten.
    pub fn up(&mut self) {
        self.debts.clear();
        self.moves.clear();
        self.last_applied = None;
        self.last_dead = None;
        self.last_owed = None;
    }

    /// A logoff took effect.
    pub fn log_off(&mut self, at: Nanos) {
        self.last_owed = Some(at);
    }

    /// True when the end that leaves at `at` has no K before it.
    pub fn owes_last(&self, at: Nanos) -> bool {
        self.last_owed.is_some_and(|since| since <= at)
    }

    /// True when K left within so long before `at`.
    pub fn said_within(&self, ns: u64, at: Nanos) -> bool {
        self.last_applied.is_some_and(|last| at.since(last) <= ns)
    }

    /// A datagram under a dead token was taken: J 'S' is due, at most once a second.
    pub fn dead(&mut self, at: Nanos) {
        // A second is the least time between two J 'S'.
        if self.last_dead.is_none_or(|last| at.since(last) > SECOND) {
            self.owe(Owed::Dead, at);
        }
    }

    /// This was told at `at`.
    pub fn told(&mut self, what: Owed, at: Nanos) {
        if what == Owed::Dead {
            self.last_dead = Some(at);
        }
        self.debts.retain(|d| d.what != what || at < d.since);
    }

    /// K said that everything through `applied` is applied. Returns when the K before left.
    pub fn said(
        &mut self,
        at: Nanos,
        applied: u64,
        who: u16,
        faults: &mut Faults,
    ) -> Option<Nanos> {
        self.told(Owed::Applied, at);
        self.told(Owed::Answer, at);
        self.last_owed = self.last_owed.filter(|since| at < *since);
        let before = self.last_applied.replace(at);
        while let Some(&(since, moved)) = self.moves.front()
            && moved <= applied
        {
            self.moves.pop_front();
            if at.since(since) > SLACK_NS && faults.calm.during(since, at) {
                let late = at.since(since) / 1_000;
                let what = format!("session {who}: {moved} was applied {late} us before");
                faults.at("K came too late", what, at);
            }
        }
        before
    }

    /// Judges up to `now` what was never told.
    pub fn until(&mut self, now: Nanos, who: u16, faults: &mut Faults) {
        self.debts.retain(|debt| {
            let since = faults.calm.after_start(debt.since);
            let due = since.plus(SLACK_NS);
            if now <= due {
                return true;
            }
            if debt.until > due && faults.calm.during(since, due) {
                let what = format!("session {who}: {:?} since {}", debt.what, debt.since.0);
                faults.at("a client was not told", what, now);
            }
            false
        });
        if let Some(&(since, applied)) = self.moves.front()
            && now.since(since) > SLACK_NS
        {
            self.moves.clear();
            if faults.calm.during(since, now) {
                let what = format!("session {who}: no K since {applied} was applied");
                faults.at("K came too late", what, now);
            }
        }
    }
}
