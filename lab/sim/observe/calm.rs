//! Calm: when the venue had no fault. Safety is checked always, and a promise of time only while it is calm.
//!
//! Consumes what the world does to the venue; answers whether a span of time was free of it. Must not know what is promised.

use rialto_base::types::Nanos;
use rialto_base::types::units::MS;

/// After a start, the venue has worked off what waited within this time.
const AFTER_START_NS: u64 = 150 * MS;
/// The same after a thread or a disk has stood still.
const AFTER_STALL_NS: u64 = 1_500 * MS;
/// The same after the machine or its link was too slow.
const AFTER_BEHIND_NS: u64 = 250 * MS;

/// The faults of one run.
#[derive(Default)]
pub struct Calm {
    /// Each fault, with the time to recover from it: from, until.
    faults: Vec<(Nanos, Nanos)>,
    down_since: Option<Nanos>,
    started: Nanos,
}

impl Calm {
    /// True if no fault touches the time from `from` to `until`.
    pub fn during(&self, from: Nanos, until: Nanos) -> bool {
        self.down_since.is_none_or(|since| since > until)
            && !self.faults.iter().any(|&(begin, end)| begin <= until && from <= end)
    }

    /// `time`, or the end of the last start if it falls into that. What a start owes is due from there.
    pub fn after_start(&self, time: Nanos) -> Nanos {
        if time < self.started { time } else { time.max(self.started.plus(AFTER_START_NS + 1)) }
    }

    /// True between the end of a process and the next start.
    pub fn is_down(&self) -> bool {
        self.down_since.is_some()
    }

    /// The process is gone.
    pub fn down(&mut self, now: Nanos) {
        self.down_since.get_or_insert(now);
    }

    /// A process serves.
    pub fn up(&mut self, now: Nanos) {
        let since = self.down_since.take().unwrap_or(now);
        self.faults.push((since, now.plus(AFTER_START_NS)));
        self.started = now;
    }

    /// The venue, a thread of it or its disk stands still for `ns`.
    pub fn stalled(&mut self, now: Nanos, ns: u64) {
        self.add(now, now.plus(ns + AFTER_STALL_NS));
    }

    /// The machine or its link has work for `ns`.
    pub fn behind(&mut self, now: Nanos, ns: u64) {
        self.add(now, now.plus(ns + AFTER_BEHIND_NS));
    }

    /// A slow machine is told in each cycle, so one span takes up the next.
    fn add(&mut self, from: Nanos, until: Nanos) {
        match self.faults.last_mut() {
            Some((_, end)) if from <= *end => *end = until.max(*end),
            _ => self.faults.push((from, until)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_fault_lasts_until_the_venue_has_recovered() {
        let (mut calm, ms) = (Calm::default(), |ms: u64| Nanos(ms * MS));
        calm.behind(ms(1_000), 50 * MS);
        calm.down(ms(2_000));
        assert!(!calm.during(ms(1_900), ms(9_000)));
        calm.up(ms(3_000));
        let spans = [(0, 999), (999, 1_000), (1_300, 1_400), (1_301, 1_999), (3_150, 3_200)];
        let found = spans.map(|(from, until)| calm.during(ms(from), ms(until)));
        assert_eq!(found, [true, false, false, true, false]);
        assert!(calm.during(calm.after_start(ms(3_000)), ms(4_000)));
        assert_eq!([ms(2_999), ms(3_151)].map(|at| calm.after_start(at)), [ms(2_999), ms(3_151)]);
    }
}
