//! The deadlines of `cancel-after` in a cluster: the active host notes each change in the event log, and the others follow it.
//!
//! The notes are the truth when a desk opens. While it is open, only its own session can write any. A new day has none, so every
//! host also keeps the deadlines in its file, and the active one notes them again.

use super::Session;
use super::cancels::{AGAIN_NS, LOOK_NS};
use crate::live::notes;
use crate::live::records::Records;
use crate::live::records::accounts::TIMER_NOTE;
use rialto_base::clock::Clock;
use rialto_base::types::*;
use rialto_net::Port;
use std::collections::BTreeMap;

/// What a session has seen and sent of the deadlines.
#[derive(Default)]
pub struct Timers {
    /// When they were compared with the log, and their count of changes then.
    looked: (Nanos, u64),
    /// The last note of each account on any day, and when this host has sent it.
    sent: BTreeMap<AccountName, (Option<Nanos>, Nanos)>,
}

impl<P: Port> Session<P> {
    /// Each account with today's last note of it. Nothing on one machine.
    fn noted(&self) -> Vec<(AccountName, Option<Option<Nanos>>)> {
        let read = |records: &Records| {
            let noted = |&account| (account, records.accounts.timer(self.desk.user, account));
            self.accounts.iter().map(noted).collect()
        };
        self.live.node.is_cluster().then(|| self.live.read(read)).flatten().unwrap_or_default()
    }

    /// Takes the log's deadlines. `is_opening`: also those that have passed. Not at night, when this host may have a newer
    /// one. Waits for the disk if one is new.
    pub fn adopt_timers(&mut self, now: Nanos, is_opening: bool) {
        if !is_opening && (now.since(self.timers.looked.0) < LOOK_NS || now < self.again) {
            return;
        }
        self.timers.looked.0 = now;
        if self.live.read(Records::is_over) == Some(true) {
            return;
        }
        for (account, noted) in self.noted() {
            self.timers.sent.extend(noted.map(|at| (account, (at, Nanos(0)))));
            let counts = |at: &Option<Nanos>| {
                is_opening || at.is_none_or(|at| at > self.upstream.clock().wall())
            };
            if let Some(Err(error)) =
                noted.filter(counts).map(|at| self.deadlines.adopt(account, at))
            {
                tracing::error!("automatic cancel: its file cannot be written: {error}");
                self.again = now.plus(AGAIN_NS);
            }
        }
    }

    /// Notes each deadline that the log does not have, and again after a second.
    pub fn note_timers(&mut self, now: Nanos) {
        let ((looked, seen), changes) = (self.timers.looked, self.deadlines.changes());
        if now.since(looked) < LOOK_NS && seen == changes || !self.desk.state().open {
            return;
        }
        self.timers.looked = (now, changes);
        for (account, noted) in self.noted() {
            let at = self.deadlines.wall(account);
            let is_missing = match (self.timers.sent.get(&account), noted) {
                (Some((last, sent)), _) if now.since(*sent) < AGAIN_NS => at != *last,
                (_, Some(noted)) => at != noted,
                // The other hosts may still have yesterday's.
                (last, None) => at.is_some() || last.is_some_and(|(last, _)| last.is_some()),
            };
            // It does not wait for room in the session's rate: the exchange takes a cancel above that too.
            if is_missing
                && let Some(note) =
                    notes::message(&format!("{TIMER_NOTE}{} {account}", at.unwrap_or_default().0))
                && self.upstream.forward(&note, 0, false).is_ok()
            {
                self.timers.sent.insert(account, (at, now));
            }
        }
    }
}
