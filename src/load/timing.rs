//! When answers came: latency in all and over time, and outages.

use hdrhistogram::Histogram;
use rialto_base::types::Nanos;

/// Messages that wait for so long without any answer are an outage.
const OUTAGE_NS: u64 = 50_000_000;
/// Above twice its rate a session's datagrams are dropped without an answer. A silence counts as that if it is shorter than this,
/// and began within this time after a rejection for the rate. At 15 messages a second, the tokens for a full datagram take so long.
const THROTTLED_NS: u64 = 1_000_000_000;
/// Longer latencies count as this one.
const LATENCY_NS_MAX: u64 = 3_600_000_000_000;
/// A run has at most so many steps. Then each two become one.
const STEPS_MAX: usize = 512;
const FIRST_STEP_NS: u64 = 100_000_000;

/// A rate is held if half of the messages are answered within this time after they were due, and 99% within ten times
/// that. A venue that is 2% too slow for 10 s fails, and one failover does not.
const HELD_NS: u64 = 100_000_000;

/// The answers of one step of a run.
#[derive(Clone)]
pub(super) struct Step {
    /// Within 10%, ns.
    pub latency: Histogram<u64>,
    /// An outage has touched it.
    pub has_outage: bool,
}

/// How long the messages of a run waited, and when nothing was answered. Its memory does not grow with the run.
#[derive(Clone)]
pub struct Timing {
    /// From the time a message was due to its answer, ns.
    pub latency: Histogram<u64>,
    /// From the time a message was due until the driver gave it to the library, ns.
    pub delay: Histogram<u64>,
    /// Time behind the schedule while the sessions had no room: the venue was too slow, ns.
    pub held_up_ns: u64,
    /// Time behind the schedule while they had: the driver was too slow, ns.
    pub busy_ns: u64,
    /// Number of outages.
    pub outages: u64,
    /// Their sum, ns.
    pub outage_ns: u64,
    /// The longest, ns.
    pub outage_ns_max: u64,
    /// The sum of the silences that were no outages, because the sessions sent above their rate, ns.
    pub throttled_ns: u64,
    /// When an order was last rejected for its session's rate.
    throttled_at: Option<Nanos>,
    pub(super) begun: Nanos,
    pub(super) last_answer: Nanos,
    pub(super) steps: Vec<Step>,
    pub(super) step_ns: u64,
    /// The first and the last poll that waited in vain since the last answer.
    silence: Option<(Nanos, Nanos)>,
}

fn histogram(lowest: u64, digits: u8) -> Histogram<u64> {
    Histogram::new_with_bounds(lowest, LATENCY_NS_MAX, digits).expect("the constants are valid")
}

impl Timing {
    pub(super) fn new(begun: Nanos) -> Timing {
        Timing {
            latency: histogram(1, 3),
            delay: histogram(1, 2),
            held_up_ns: 0,
            busy_ns: 0,
            outages: 0,
            outage_ns: 0,
            outage_ns_max: 0,
            throttled_ns: 0,
            throttled_at: None,
            begun,
            last_answer: begun,
            steps: Vec::new(),
            step_ns: FIRST_STEP_NS,
            silence: None,
        }
    }

    /// The index of the step that has `time`.
    fn step(&mut self, time: Nanos) -> usize {
        while time.since(self.begun) / self.step_ns >= STEPS_MAX as u64 {
            let join = |pair: &[Step]| {
                let mut both = pair[0].clone();
                pair[1..].iter().for_each(|step| both.latency += &step.latency);
                Step { has_outage: pair.iter().any(|step| step.has_outage), ..both }
            };
            (self.steps, self.step_ns) =
                (self.steps.chunks(2).map(join).collect(), 2 * self.step_ns);
        }
        let at = (time.since(self.begun) / self.step_ns) as usize;
        while self.steps.len() <= at {
            self.steps.push(Step { latency: histogram(128, 1), has_outage: false });
        }
        at
    }

    /// A message that was `due` has its answer.
    pub(super) fn on_answer(&mut self, due: Nanos, now: Nanos) {
        self.end_silence();
        let at = self.step(now);
        self.latency.saturating_record(now.since(due));
        self.steps[at].latency.saturating_record(now.since(due));
        self.last_answer = now;
    }

    /// Messages still wait after a poll. Only such polls make an outage, so a pause of the driver does not.
    pub(super) fn on_wait(&mut self, now: Nanos) {
        self.silence.get_or_insert((now, now)).1 = now;
    }

    /// An order is rejected for its session's rate.
    pub(super) fn on_throttled(&mut self, now: Nanos) {
        // What has queued during an outage is often throttled, and does not explain it.
        self.end_silence();
        self.throttled_at = Some(now);
    }

    /// Nothing waits any more, or the run is over.
    pub(super) fn end_silence(&mut self) {
        let Some((from, to)) =
            self.silence.take().filter(|(from, to)| to.since(*from) >= OUTAGE_NS)
        else {
            return;
        };
        let was_throttled = self.throttled_at.is_some_and(|at| from.since(at) < THROTTLED_NS);
        if was_throttled && to.since(from) < THROTTLED_NS {
            self.throttled_ns += to.since(from);
            return;
        }
        (self.outages, self.outage_ns) = (self.outages + 1, self.outage_ns + to.since(from));
        self.outage_ns_max = self.outage_ns_max.max(to.since(from));
        let last = self.step(to);
        let first = self.step(from);
        self.steps[first..=last].iter_mut().for_each(|step| step.has_outage = true);
    }

    /// For how long messages have waited without any answer, ns.
    pub fn silent_ns(&self) -> u64 {
        self.silence.map_or(0, |(from, to)| to.since(from))
    }

    /// True if half of the answers came within 100 ms of the time their message was due, and 99% within 1 s.
    pub fn kept_up(&self) -> bool {
        self.latency.value_at_quantile(0.5) <= HELD_NS
            && self.latency.value_at_quantile(0.99) <= 10 * HELD_NS
    }

    /// True if the driver itself was behind its schedule for a tenth of the run, and for longer than the venue held it up.
    pub fn is_own_limit(&self) -> bool {
        self.busy_ns > self.held_up_ns.max(self.last_answer.since(self.begun) / 10)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ms(ms: u64) -> Nanos {
        Nanos(ms * 1_000_000)
    }

    #[test]
    fn only_waiting_in_vain_is_an_outage() {
        let mut timing = Timing::new(ms(0));
        // The driver itself had no CPU for 500 ms.
        timing.on_wait(ms(1));
        timing.on_answer(ms(0), ms(501));
        assert_eq!(timing.outages, 0);
        (600..=720).for_each(|at| timing.on_wait(ms(at)));
        timing.on_answer(ms(600), ms(721));
        assert_eq!((timing.outages, timing.outage_ns), (1, ms(120).0));
        let touched = timing.steps.iter().map(|step| u8::from(step.has_outage));
        assert!(touched.eq([0, 0, 0, 0, 0, 0, 1, 1]));
    }

    #[test]
    fn a_short_silence_of_a_throttled_session_is_no_outage() {
        let mut timing = Timing::new(ms(0));
        // Each ends with a rejection for the rate. Only the second is short, and follows one.
        for (from, to) in [(0, 120), (121, 261), (262, 2_262), (4_000, 4_100)] {
            (from..=to).for_each(|at| timing.on_wait(ms(at)));
            timing.on_throttled(ms(to));
        }
        assert_eq!(
            (timing.outages, timing.outage_ns, timing.throttled_ns),
            (3, ms(2_220).0, ms(140).0)
        );
    }

    #[test]
    fn a_venue_that_falls_behind_has_not_kept_up_and_one_with_a_failover_has() {
        let run = |late: fn(u64) -> u64| {
            let mut timing = Timing::new(ms(0));
            (0..10_000).for_each(|due| timing.on_answer(ms(due), ms(due + late(due))));
            timing.kept_up()
        };
        assert!(run(|due| if (5_000..5_300).contains(&due) { 5_300 - due } else { 0 }));
        assert!(!run(|due| due * 3 / 100));
        assert!(!run(|due| if (5_000..6_500).contains(&due) { 6_500 - due } else { 0 }));
    }

    #[test]
    fn a_long_run_keeps_every_answer_in_few_steps() {
        let mut timing = Timing::new(ms(0));
        (0..86_400).for_each(|second| timing.on_answer(ms(second * 1_000), ms(second * 1_000 + 1)));
        assert!((STEPS_MAX / 2..=STEPS_MAX).contains(&timing.steps.len()));
        assert_eq!(timing.steps.iter().map(|step| step.latency.len()).sum::<u64>(), 86_400);
    }
}
