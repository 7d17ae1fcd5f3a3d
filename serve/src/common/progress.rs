//! How far long work is, and how long it will still take: for the log and for the metrics.
//!
//! The thread that works says which step it has reached. Must not know what the work is.

use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::Nanos;
use std::sync::{Mutex, PoisonError};

/// Time between two lines in the log. Shorter work has none.
const TELL_NS: u64 = 10_000_000_000;

/// How far some work is.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Reached {
    /// From 0 to 1.
    pub done: f64,
    /// At the speed so far; `None` until that is known.
    pub left_seconds: Option<f64>,
}

/// The present work of one thread, for other threads.
#[derive(Debug, Default)]
pub struct Progress(Mutex<Option<Reached>>);

impl Progress {
    /// `what`: how the log calls the work; `total`: its steps.
    pub fn begin(&self, what: String, total: u64) -> Work<'_> {
        let clock = SystemClock::new();
        let now = clock.now();
        self.set(Some(Reached { done: 0.0, left_seconds: None }));
        Work { progress: self, what, total, clock, since: (now, 0), told: now }
    }

    /// `None` = there is no work.
    pub fn now(&self) -> Option<Reached> {
        *self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn set(&self, reached: Option<Reached>) {
        *self.0.lock().unwrap_or_else(PoisonError::into_inner) = reached;
    }
}

/// Work that goes on until this is dropped.
pub struct Work<'a> {
    progress: &'a Progress,
    what: String,
    total: u64,
    clock: SystemClock,
    /// The time and the step from which the speed is measured.
    since: (Nanos, u64),
    told: Nanos,
}

impl Work<'_> {
    /// Says that so many steps are done. Cost: reads the clock and takes a lock.
    pub fn reach(&mut self, steps: u64) {
        self.reach_at(steps, self.clock.now());
    }

    /// The same for steps that an earlier attempt has done. They go faster, so they say nothing of the time that is left.
    pub fn repeat(&mut self, steps: u64) {
        self.since = (self.clock.now(), steps);
        self.reach(steps);
    }

    fn reach_at(&mut self, steps: u64, now: Nanos) {
        let (begun, first) = self.since;
        // An open day grows while it is read.
        let total = self.total.max(steps).max(1);
        let for_each = (steps > first).then(|| now.since(begun) as f64 / (steps - first) as f64);
        let left_seconds = for_each.map(|ns| ns * (total - steps) as f64 / 1e9);
        let done = steps as f64 / total as f64;
        self.progress.set(Some(Reached { done, left_seconds }));
        if now.since(self.told) >= TELL_NS {
            self.told = now;
            let left = left_seconds.map(|seconds| format!(", about {} left", span(seconds)));
            let percent = (done * 100.0).floor();
            tracing::info!("{}: {percent}% done{}", self.what, left.unwrap_or_default());
        }
    }
}

impl Drop for Work<'_> {
    fn drop(&mut self) {
        self.progress.set(None);
    }
}

fn span(seconds: f64) -> String {
    match seconds.ceil() as u64 {
        seconds @ ..120 => format!("{seconds} s"),
        seconds @ ..7_200 => format!("{} min", seconds / 60),
        seconds => format!("{} h {} min", seconds / 3_600, seconds / 60 % 60),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_time_that_is_left_follows_from_the_new_steps_alone() {
        let progress = Progress::default();
        let reached = |done, left_seconds| Some(Reached { done, left_seconds });
        let mut work = progress.begin("day".into(), 1_000);
        assert_eq!(progress.now(), reached(0.0, None));
        work.repeat(500);
        assert_eq!(progress.now(), reached(0.5, None));
        let later = work.since.0.plus(4_000_000_000);
        work.reach_at(750, later);
        assert_eq!(progress.now(), reached(0.75, Some(4.0)));
        work.reach_at(1_200, later);
        assert_eq!(progress.now(), reached(1.0, Some(0.0)));
        drop(work);
        assert_eq!(progress.now(), None);
        assert_eq!([0.2, 150.0, 7_500.0].map(span), ["1 s", "2 min", "2 h 5 min"]);
    }
}
