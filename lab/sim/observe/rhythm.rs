//! Rhythm: whether a stream speaks when it has to (session.md 16): 1, 10 and 100 ms after its last
//! message, then every so often.
//!
//! Consumes the times of what left; produces what came too late while it was calm.

use super::Faults;
use rialto_base::types::Nanos;
use rialto_base::types::units::MS;

/// Waits after the last message, and from one heartbeat to the next.
const WAITS_NS: [u64; 3] = [MS, 9 * MS, 90 * MS];
/// An end of a day is said again after so long at most, and that for so long at least.
const END_NS: u64 = 1_000 * MS;
const ENDS_NS: u64 = 30_000 * MS;
const END_SLACK_NS: u64 = 60 * MS;
/// So much later is not late: a few of the longest steps of an idle venue.
const SLACK_NS: u64 = 8 * MS;

/// The ends of a day, said again and again: at least every second (feed.md, session.md 17).
#[derive(Default)]
pub struct Ends {
    /// The first of this life of the exchange. The 30 s count from it, also when the exchange stalls in between.
    first: Option<Nanos>,
    /// Since when the next one is awaited; `None` after it was reported as missing.
    since: Option<Nanos>,
}

impl Ends {
    /// The stream begins anew.
    pub fn restart(&mut self) {
        *self = Ends::default();
    }

    /// An end left.
    pub fn on(&mut self, at: Nanos, who: &str, faults: &mut Faults) {
        self.until(at, who, faults);
        self.first.get_or_insert(at);
        self.since = Some(at);
    }

    /// No more left before `now`. For so long as the shorter of the two is said again.
    pub fn until(&mut self, now: Nanos, who: &str, faults: &mut Faults) {
        while let Some((first, since)) = self.first.zip(self.since) {
            let due = since.plus(END_NS + END_SLACK_NS);
            if now <= due || due > first.plus(ENDS_NS) {
                return;
            }
            // A fault ends the promise only for the interval that it touches.
            self.since = (!faults.calm.during(since, due)).then_some(due);
            if self.since.is_none() {
                let what = format!("{who}: since {}", since.0);
                faults.at("the end of a day was not said again", what, now);
            }
        }
    }
}

/// One stream.
#[derive(Default)]
pub struct Rhythm {
    running: bool,
    idle_ns: u64,
    /// Heartbeats said since the last message.
    stage: usize,
    last: Nanos,
}

impl Rhythm {
    /// The stream runs since `from`; later calls change nothing while it runs.
    pub fn start(&mut self, from: Nanos, idle_ns: u64, fresh: bool) {
        self.idle_ns = idle_ns;
        if !self.running || self.last < from {
            let stage = if fresh { WAITS_NS.len() } else { 0 };
            *self = Rhythm { running: true, idle_ns, stage, last: from };
        }
    }

    /// Nobody has to be told anything.
    pub fn stop(&mut self) {
        self.running = false;
    }

    /// Silence up to `now` does not count, and the three early deadlines are taken for said.
    pub fn resume(&mut self, now: Nanos) {
        if self.last < now {
            self.last = now;
            self.stage = WAITS_NS.len();
        }
    }

    fn due(&self) -> Nanos {
        let wait = WAITS_NS.get(self.stage).copied().unwrap_or(self.idle_ns);
        self.last.plus(wait.min(self.idle_ns))
    }

    /// Something left at `at`: a message, or a heartbeat.
    pub fn on(&mut self, at: Nanos, message: bool, who: &str, faults: &mut Faults) {
        self.until(at, who, faults);
        self.last = self.last.max(at);
        self.stage = if message { 0 } else { (self.stage + 1).min(WAITS_NS.len()) };
    }

    /// Nothing more left before `now`.
    pub fn until(&mut self, now: Nanos, who: &str, faults: &mut Faults) {
        if !self.running || now <= self.due().plus(SLACK_NS) {
            return;
        }
        let due = self.due();
        if faults.calm.during(due, now) {
            let (late, stage) = (now.since(due) / 1_000, self.stage);
            let what =
                format!("{who}: deadline {stage} passed {late} us ago, last {}", self.last.0);
            faults.at("a heartbeat is missing", what, now);
        }
        self.resume(now);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_end_that_is_not_said_again_shows() {
        let (mut ends, mut faults) = (Ends::default(), Faults::default());
        for ms in [5, 15, 105, 1_105, 2_160] {
            ends.on(Nanos(ms * MS), "a line", &mut faults);
        }
        ends.until(Nanos(3_200 * MS), "a line", &mut faults);
        assert!(faults.found.is_empty());
        ends.until(Nanos(3_300 * MS), "a line", &mut faults);
        ends.until(Nanos(9_300 * MS), "a line", &mut faults);
        assert_eq!(faults.found.len(), 1, "once");
    }

    #[test]
    fn a_stall_neither_extends_the_30_seconds_nor_ends_them() {
        // The first end leaves at 1 s, and the publisher stalls at 1.5 s. It has recovered at 3 s.
        let faults_if_last_at = |last: u64| {
            let (mut ends, mut faults) = (Ends::default(), Faults::default());
            faults.calm.stalled(Nanos(1_500 * MS), 0);
            for second in [1].into_iter().chain(3..=last) {
                ends.on(Nanos(second * 1_000 * MS), "a line", &mut faults);
            }
            ends.until(Nanos(40_000 * MS), "a line", &mut faults);
            faults.found.len()
        };
        assert_eq!([30, 29, 1].map(faults_if_last_at), [0, 1, 1]);
    }
}
