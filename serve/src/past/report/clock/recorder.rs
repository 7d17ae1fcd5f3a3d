//! Asks the kernel for the clock's error once in each second, day and night, and stores the answer.

use super::{Sample, store};
use rialto_base::clock::kernel::KernelClock;
use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::Nanos;
use rialto_base::types::units::SECOND;
use rialto_host::kernel_clock::Watch;
use std::collections::VecDeque;
use std::io;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

/// How often it reads the clock.
const LOOK: Duration = Duration::from_millis(100);
/// The metrics have the worst of so many samples, so that no scrape misses a bad second.
const RECENT: usize = 60;
/// A smaller jump of the wall clock, ns, may be an error of the measurement: the thread can be interrupted in it.
const STEP_MIN_NS: u64 = 1_000_000;

/// The last minute, for the metrics.
#[derive(Debug, Default)]
pub struct Recent {
    /// `None` = the kernel has not answered.
    samples: Mutex<VecDeque<Option<Sample>>>,
    has_failed: AtomicBool,
}

impl Recent {
    fn samples(&self) -> MutexGuard<'_, VecDeque<Option<Sample>>> {
        self.samples.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The worst of the last 60 samples; `None` = there is none.
    pub fn worst(&self) -> Option<Sample> {
        self.samples().iter().flatten().copied().reduce(Sample::worst)
    }

    /// True while samples cannot be taken or stored.
    pub fn has_failed(&self) -> bool {
        self.has_failed.load(Ordering::Relaxed)
    }
}

/// See the module's head.
pub struct Recorder<'a> {
    own: PathBuf,
    recent: &'a Recent,
    /// Wall clock less monotonic clock at the last sample, ns.
    step_ns: i64,
    watch: Watch,
}

impl<'a> Recorder<'a> {
    /// `own`: the services' directory.
    pub fn new(own: PathBuf, recent: &'a Recent) -> Recorder<'a> {
        Recorder { own, recent, step_ns: 0, watch: Watch::default() }
    }

    /// Returns soon after `stop` is set. `leads`: whether this host's node leads a cluster now.
    pub fn run(mut self, leads: impl Fn() -> bool, stop: &AtomicBool) {
        let (clock, mut last) = (SystemClock::new(), None);
        while !stop.load(Ordering::Acquire) {
            let (read, now) = (KernelClock::read(), clock.wall());
            if last.replace(now.0 / SECOND) != last {
                self.take(now, read, clock.wall_step_ns(), leads());
            } else if let Ok(read) = read {
                self.watch.look(now.0 / SECOND, &read);
            }
            std::thread::sleep(LOOK);
        }
    }

    /// One sample. `step_ns`: as [`SystemClock::wall_step_ns`].
    pub(super) fn take(
        &mut self,
        now: Nanos,
        read: io::Result<KernelClock>,
        step_ns: i64,
        led: bool,
    ) {
        let stepped =
            std::mem::replace(&mut self.step_ns, step_ns).abs_diff(step_ns) >= STEP_MIN_NS;
        let sample = read.map(|clock| {
            let known = self.watch.look(now.0 / SECOND, &clock);
            Sample { stepped, led, ..Sample::of(&clock, known) }
        });
        let mut samples = self.recent.samples();
        samples.push_front(sample.as_ref().ok().copied());
        samples.truncate(RECENT);
        drop(samples);
        let stored = match sample {
            Ok(sample) => store::put(&self.own, now.0 / SECOND, sample)
                .map_err(|error| format!("{}: {error}", self.own.join("private/clock").display())),
            Err(error) => Err(format!("adjtimex: {error}. Allow this system call")),
        };
        match (self.recent.has_failed.swap(stored.is_err(), Ordering::Relaxed), stored) {
            (false, Err(why)) => tracing::warn!("the clock's error is not recorded: {why}"),
            (true, Ok(())) => tracing::info!("the clock's error is recorded again"),
            _ => {}
        }
    }
}
