//! Whether a node makes progress for its users, and what a leader does that does not. Heartbeats prove neither.

use crate::cluster::member::Member;
use crate::cluster::report::{Instruction, Report, Verb};
use rialto_base::planted::{self, Bug};
use rialto_base::types::Nanos;
use rialto_control::config::Failover;

/// An entry may stay uncommitted for so long, or for two election timeouts, and for four round trips more.
const COMMIT_MS_MAX: u64 = 1_000;
/// A leader's gateway is cut off if it receives nothing for so long, while each other voter's receives so many datagrams.
const DEAF: (u64, u32) = (2_000, 6);
/// One sync raises `Report::sync_ms` by no more than this, so a single slow one counts for little.
const SYNC_STEP_MS: u16 = 10;

/// Moments are by `Ticks::ms`.
#[derive(Default)]
pub(super) struct Health {
    /// Term and index of the entry whose commit a leader waits for, and since when.
    awaited: (u64, u64, u64),
    /// What each voter's gateway had received at this moment.
    received: (u64, Vec<(u8, u32)>),
    /// The count of the Raft file's saves at the beginning of the last cycle, and when that was.
    saved: (u64, Nanos),
}

impl Member {
    /// At level `disk`, before each cycle. A cycle that has saved the Raft file has spent its time on the sync.
    pub(in crate::cluster::member) fn time_sync(&mut self, now: Nanos) {
        let count = self.voter.state().count;
        let (before, began) = std::mem::replace(&mut self.ticks.health.saved, (count, now));
        if count != before {
            let most = self.report.sync_ms.saturating_add(SYNC_STEP_MS);
            self.report.sync_ms = (now.since(began) / 1_000_000).min(most.into()) as u16;
        }
    }

    /// Notes entries that stay uncommitted. Such a leader gives way if the others can do without it. It cannot hand over:
    /// its successor would need those entries.
    pub(super) fn watch_commits(&mut self, instruction: Option<Instruction>) {
        let (raft, ms) = (self.voter.raft(), self.ticks.ms);
        let (term, index, since) = self.ticks.health.awaited;
        let has_ended =
            raft.raft_log.committed >= index || raft.term != term && raft.leader_id != 0;
        if has_ended || !self.voter.leads() && self.report.commit_stalled_ms == 0 {
            self.ticks.health.awaited = (raft.term, self.voter.last().1, ms);
            self.report.commit_stalled_ms = 0;
            return;
        }
        // `commit_stalled_ms` stays 0 for 1 s (or two election timeouts, if that is longer) plus four round trips.
        let limit_ms = COMMIT_MS_MAX.max(2 * self.config.election_ms) + 4 * self.round_trip_ms(0);
        if ms - since <= limit_ms || planted::is(Bug::TrustsHeartbeats) {
            return;
        }
        self.report.commit_stalled_ms = (ms - since) as u32;
        if instruction.is_some_and(|i| i.verb == Verb::Promote && i.id != self.config.node) {
            self.ticks.handed_over = Some(ms);
        }
        if self.voter.leads() && self.gives_way() {
            self.silence();
            self.voter.step_down();
        }
    }

    /// True if this node could not commit, and the other voters are a majority that is well and will elect.
    pub(super) fn gives_way(&self) -> bool {
        let is_well = |one: &&Report| {
            let hears =
                |other: &Report| one.hears.contains(&other.id) && !one.narrow.contains(&other.id);
            one.is_fit() && self.other_voters().any(hears)
        };
        let is_wanted =
            self.config.failover == Failover::Auto || self.ticks.is_recent(self.ticks.handed_over);
        self.report.commit_stalled_ms > 0
            && is_wanted
            && self.other_voters().filter(is_well).count() >= 2
    }

    /// Notes that brokers go round the other voters and do not reach this leader. That stands until one does.
    pub(super) fn watch_gateway(&mut self) {
        let (since, before) = &self.ticks.health.received;
        let rise = |node: &Report| {
            let found = before.iter().find(|(id, _)| *id == node.id);
            found.map(|(_, count)| node.gateway_datagrams.saturating_sub(*count))
        };
        if rise(&self.report) != Some(0) {
            self.report.gateway_deaf = 0;
        } else if self.draft.is_some() {
            if self.ticks.ms - since < DEAF.0 {
                return;
            }
            let least = self.other_voters().map(rise).min().flatten();
            self.report.gateway_deaf |= u8::from(least >= Some(DEAF.1));
        }
        let mut counts = std::mem::take(&mut self.ticks.health.received.1);
        counts.clear();
        counts
            .extend(self.other_voters().chain([&self.report]).map(|r| (r.id, r.gateway_datagrams)));
        self.ticks.health.received = (self.ticks.ms, counts);
    }

    /// The longest round trip to a voter other than `but`.
    pub(super) fn round_trip_ms(&self, but: u8) -> u64 {
        let voters =
            self.other_voters().filter(|v| v.id != but && !planted::is(Bug::TrustsHeartbeats));
        voters.map(|voter| voter.round_trip_ms.into()).max().unwrap_or(0)
    }
}
