//! Which time the cluster has, and whether a node's clocks fit it. `cluster.md`, Clocks, has the rules and their reasons.

use super::report::{Report, Role};
use crate::timekeeper::{TOLERANCE_NS, lead};
use rialto_base::types::Nanos;
use std::cmp::Reverse;

/// The clocks of a voter, each as its lead over this node's steady clock, ns.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Clocks {
    pub host: i64,
    pub trusted: i64,
    pub is_agreed: bool,
    pub waits: bool,
}

impl Clocks {
    /// Those of a report that was made at `steady`.
    pub fn of(report: &Report, steady: Nanos) -> Clocks {
        Clocks {
            host: lead(report.clock, steady),
            trusted: lead(report.time, steady),
            is_agreed: report.clock_unchecked == 0,
            waits: report.clock_waits != 0,
        }
    }
}

/// The cluster's time, from the `voters` that are heard: this node first if it is one, and at least one other. `last` is
/// the time of the newest record. `None`: they differ, and nothing says who is right.
pub(super) fn cluster_time(voters: &[Clocks], last: Option<i64>) -> Option<i64> {
    let like =
        |one: &Clocks| voters.iter().filter(|v| v.host.abs_diff(one.host) <= TOLERANCE_NS).count();
    if let Some(one) = voters.iter().find(|one| like(one) >= 2) {
        return Some(one.host);
    }
    let can_compare = voters.len() > 1 && last.is_some();
    let credible = voters.iter().filter(|one| one.is_agreed || can_compare && !one.waits);
    // A voter that started with a wrong clock trusts that time, also after the clock was corrected.
    let times = credible.flat_map(|one| {
        let other = if one.is_agreed { one.trusted } else { one.host };
        [(one.is_agreed, other), (one.is_agreed, one.trusted)]
    });
    let best = times.max_by_key(|&(is_agreed, time)| {
        let after = time.saturating_sub(last.unwrap_or(0));
        (is_agreed, after >= -(TOLERANCE_NS as i64), Reverse(after.unsigned_abs()))
    });
    best.map(|(_, time)| time)
}

/// How wrong the times would be that this process gives to commands, ns. Its time is `now`, which its start has moved by
/// `ahead_ns`. It must be the trusted time, or that of the log where the log is ahead.
pub(super) fn time_error_ns(own: &Report, now: Nanos, ahead_ns: u64) -> u64 {
    let behind = own.time.max(own.applied_time).since(now);
    behind.max(now.since(own.time.plus(ahead_ns).max(own.applied_time)))
}

/// True if the process should start again now, to read the clock anew. Voters do it one by one, and never if a leader
/// needs them.
pub(super) fn must_restart(own: &Report, others: &[Report]) -> bool {
    let is_due =
        |node: &Report| !node.is_timely() && Report { time_error_ms: 0, ..*node }.is_timely();
    let stays = |other: &&Report| {
        own.group.voters.has(other.id)
            && (other.serves()
                || other.role == Role::Follower && !(is_due(other) && other.id < own.id))
    };
    let is_spare = own.role == Role::Copy || others.iter().filter(stays).count() >= 2;
    // A log that is ahead of the clock would overtake each new process of a node that still fetches.
    let has_caught_up = own.last_time.plus(TOLERANCE_NS / 2)
        >= others.iter().map(|r| r.last_time).max().unwrap_or_default();
    let has_leader = others.iter().any(|other| other.role == Role::Leader);
    is_due(own) && !own.serves() && (is_spare && has_caught_up || !has_leader)
}
