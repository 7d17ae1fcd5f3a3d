//! Deadlines: which sessions have a heartbeat, a K or an end to be sent, without a look at all of them.
//!
//! Consumes every deadline that comes nearer; produces the sessions that are due, in the order of their slots. Keeps
//! the earliest deadline of each group of sessions, so that a scan reads only the groups in which one is due. Must not
//! know what is sent.

use rialto_base::limits::{Limit, Limits};
use rialto_base::planted::{self, Bug};
use rialto_base::types::Nanos;

/// Sessions are looked at no more often than this; a heartbeat may be so much late, and a few cycles more where many
/// are due.
const SCAN_NS: u64 = 50_000;
const NEVER: Nanos = Nanos(u64::MAX);

/// See the module's head.
pub(super) struct Deadlines {
    /// By group: the earliest deadline of its sessions, or earlier.
    groups: Box<[Nanos]>,
    /// The earliest of those, or earlier; during a scan only of the groups that it has passed.
    earliest: Nanos,
    sessions: usize,
    /// A group has two to this power sessions.
    group_bits: u32,
    /// No scan begins before this.
    not_before: Nanos,
    /// The session at which the scan under way goes on.
    scan: Option<usize>,
    limits: Limits,
}

impl Deadlines {
    /// Of `sessions` without a deadline.
    pub(super) fn new(sessions: usize, limits: &Limits) -> Deadlines {
        let group = limits.get(Limit::DeadlineGroup);
        let (groups, group_bits) = (vec![NEVER; sessions.div_ceil(group)].into(), group.ilog2());
        Deadlines {
            groups,
            earliest: NEVER,
            sessions,
            group_bits,
            not_before: Nanos(0),
            scan: None,
            limits: limits.clone(),
        }
    }

    /// Session `index`, which exists, has this deadline, perhaps a nearer one than before. O(1).
    #[inline]
    pub(super) fn note(&mut self, index: usize, deadline: Nanos) {
        let group = &mut self.groups[index.wrapping_shr(self.group_bits)];
        if deadline < *group {
            *group = deadline;
            self.earliest = self.earliest.min(deadline);
        }
    }

    /// Any session may be due at `now`: a new scan begins at once.
    pub(super) fn note_all(&mut self, now: Nanos) {
        self.groups.fill(now);
        (self.scan, self.earliest, self.not_before) = (None, now, now);
    }

    /// True if a scan is under way; begins one if it is time. O(1).
    #[inline]
    pub(super) fn is_scanning(&mut self, now: Nanos) -> bool {
        if self.scan.is_none() && now >= self.earliest && now >= self.not_before {
            (self.scan, self.earliest, self.not_before) = (Some(0), NEVER, now.plus(SCAN_NS));
        }
        self.scan.is_some()
    }

    /// The scan's next session that is due; `None` ends the scan. The caller gives that session a later deadline before
    /// it asks again. A whole scan costs O(groups + sessions in groups that are due).
    #[inline]
    pub(super) fn next_due(
        &mut self,
        now: Nanos,
        deadline_of: impl Fn(usize) -> Nanos,
    ) -> Option<usize> {
        // A scan that stopped behind a group's last session has not finished that group.
        let from = self.scan.take()?;
        let skipped = from.saturating_sub(1) >> self.group_bits;
        for group in skipped..self.groups.len() {
            if group > 0 && planted::is(Bug::OneDeadlineGroup) {
                break;
            }
            let deadline = &mut self.groups[group];
            if *deadline <= now {
                let first = group << self.group_bits;
                let end = self.sessions.min((group + 1) << self.group_bits);
                if let Some(due) = (first.max(from)..end).find(|at| deadline_of(*at) <= now) {
                    if group > 0 {
                        self.limits.count(Limit::DeadlineGroup);
                    }
                    self.scan = Some(due + 1);
                    return Some(due);
                }
                *deadline = (first..end).map(&deadline_of).min().unwrap_or(NEVER);
            }
            self.earliest = self.earliest.min(*deadline);
        }
        None
    }

    /// The session that [`Deadlines::next_due`] has just given is not served yet: the scan goes on with it.
    pub(super) fn postpone(&mut self, index: usize) {
        self.scan = Some(index);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::cell::Cell;

    const GROUP: usize = Limit::DeadlineGroup.product();

    #[test]
    fn a_scan_reads_only_the_groups_that_are_due() {
        let mut times = vec![Nanos(900_000); 3_844];
        times[2_000] = Nanos(100_000);
        let mut deadlines = Deadlines::new(times.len(), &Limits::PRODUCT);
        times.iter().enumerate().for_each(|(index, time)| deadlines.note(index, *time));
        assert!(!deadlines.is_scanning(Nanos(99_999)));
        let (now, read) = (Nanos(100_000), Cell::new(0));
        assert!(deadlines.is_scanning(now));
        for due in [Some(2_000), None] {
            let deadline_of = |index: usize| {
                read.set(read.get() + 1);
                times[index]
            };
            assert_eq!(deadlines.next_due(now, deadline_of), due);
            times[2_000] = NEVER;
        }
        assert!(read.get() <= 2 * GROUP, "{} sessions were read", read.get());
        assert!(!deadlines.is_scanning(Nanos(899_999)) && deadlines.is_scanning(Nanos(900_000)));
    }

    /// Deadlines change at any time, also while a scan is under way, which serves two sessions in a cycle.
    #[test]
    fn no_deadline_is_missed_and_none_is_served_early() {
        const CYCLE_NS: u64 = 5_000;
        for sessions in [1, GROUP, GROUP + 1, 100] {
            let mut seed = sessions as u64;
            let mut below = |limit: u64| {
                seed = seed.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
                (seed >> 33) % limit
            };
            let (mut times, mut deadlines) =
                (vec![NEVER; sessions], Deadlines::new(sessions, &Limits::PRODUCT));
            let mut served = 0;
            for now in (1..50_000).map(|cycle| Nanos(cycle * CYCLE_NS)) {
                if below(30) == 0 {
                    let index = below(sessions as u64) as usize;
                    times[index] = now.plus(below(400_000));
                    deadlines.note(index, times[index]);
                } else if below(10_000) == 0 {
                    times.fill(now);
                    deadlines.note_all(now);
                }
                for turn in 0..if deadlines.is_scanning(now) { 3 } else { 0 } {
                    let Some(index) = deadlines.next_due(now, |index| times[index]) else { break };
                    assert!(times[index] <= now);
                    if turn == 2 {
                        deadlines.postpone(index);
                        break;
                    }
                    times[index] = if below(2) == 0 { NEVER } else { now.plus(below(2_000_000)) };
                    served += 1;
                }
                let late_ns = times.iter().map(|time| now.since(*time)).max().unwrap();
                assert!(late_ns <= SCAN_NS + (sessions as u64 + 2) * CYCLE_NS, "of {sessions}");
            }
            assert!(served > 500, "{served} of {sessions}");
        }
    }
}
