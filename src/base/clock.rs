//! The only module that reads the clock: a monotonic clock anchored to wall time, and a hand-moved one for tests.
//!
//! Produces [`Nanos`]; consumes the host's clocks. A runner reads it once per cycle and passes the
//! value down; the exchange never sees it. Must not know what time is used for.

pub mod kernel;
mod stopwatch;

pub use stopwatch::Stopwatch;
#[doc(hidden)]
pub use stopwatch::monotonic_ns;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicU64, Ordering};
use std::time::{SystemTime, UNIX_EPOCH};

use crate::types::Nanos;

/// Source of time.
pub trait Clock {
    /// Nanoseconds since 1970-01-01 00:00 UTC; never goes backwards. O(1), no allocation.
    fn now(&self) -> Nanos;

    /// What the host's wall clock shows, which somebody may set at any time. Cold: for calendars and logins, not
    /// for what must stay in order.
    fn wall(&self) -> Nanos {
        self.now()
    }

    /// Whether the kernel says that a daemon keeps the wall clock right; `None` if it cannot be asked. Cold.
    fn is_synchronised(&self) -> Option<bool> {
        None
    }

    /// What this clock shows minus what the host's monotonic clock shows, in ns, modulo 2^64. It turns an
    /// `Arrival` into a time of this clock.
    fn monotonic_offset(&self) -> u64 {
        0
    }

    /// This clock, `ns` ahead of what it showed: for who has to go on behind times of an earlier process. Clocks
    /// that cannot be moved return themselves.
    fn ahead_by(self, _ns: u64) -> Self
    where
        Self: Sized,
    {
        self
    }
}

/// The host's monotonic clock, anchored to wall time once, at construction.
///
/// A later step of the wall clock is not followed (it would reorder the day); it can be seen in
/// [`SystemClock::wall_step_ns`]. Copies share the anchor, so all threads of a process that were
/// given copies of one clock speak the same time.
#[derive(Clone, Copy, Debug)]
pub struct SystemClock {
    /// The host's monotonic clock at the anchor.
    anchor_ns: u64,
    wall_at_anchor_ns: u64,
}

impl SystemClock {
    /// Anchors to the present wall time. A wall clock before 1970 counts as 1970.
    pub fn new() -> SystemClock {
        SystemClock { anchor_ns: monotonic_ns(), wall_at_anchor_ns: wall_ns() }
    }

    /// Anchors to the present wall time if that is within a second of `time`, and otherwise to `time`.
    #[doc(hidden)]
    pub fn near(time: Nanos) -> SystemClock {
        let clock = SystemClock::new();
        let is_near = clock.wall_at_anchor_ns.abs_diff(time.0) < 1_000_000_000;
        if is_near { clock } else { SystemClock { wall_at_anchor_ns: time.0, ..clock } }
    }

    /// Moves forward to the wall clock, if that is ahead: after a suspend, or after it was set. For a client whose login
    /// is refused for its time. Cold.
    pub fn catch_up(&mut self) {
        *self = self.ahead_by(self.wall_step_ns().try_into().unwrap_or(0));
    }

    /// How far the wall clock has moved against this one since the anchor, in ns (positive: wall
    /// is ahead). Small values are slewing; beyond 100 ms somebody stepped the clock. Cold.
    pub fn wall_step_ns(&self) -> i64 {
        // This thread may be stopped between two looks: the quickest of three measures best.
        let looks = (0..3).map(|_| {
            let (before, wall, behind) = (self.now(), wall_ns(), self.now());
            (behind.since(before), i128::from(wall) - i128::from(before.0))
        });
        let (_, difference) = looks.min().unwrap_or_default();
        difference.clamp(i128::from(i64::MIN), i128::from(i64::MAX)) as i64
    }
}

impl Default for SystemClock {
    fn default() -> Self {
        SystemClock::new()
    }
}

impl Clock for SystemClock {
    #[inline]
    fn now(&self) -> Nanos {
        Nanos(self.wall_at_anchor_ns.saturating_add(monotonic_ns().saturating_sub(self.anchor_ns)))
    }

    fn wall(&self) -> Nanos {
        Nanos(wall_ns())
    }

    fn is_synchronised(&self) -> Option<bool> {
        kernel::KernelClock::read().ok().map(|clock| clock.synchronised)
    }

    fn monotonic_offset(&self) -> u64 {
        self.wall_at_anchor_ns.wrapping_sub(self.anchor_ns)
    }

    fn ahead_by(mut self, ns: u64) -> SystemClock {
        self.wall_at_anchor_ns = self.wall_at_anchor_ns.saturating_add(ns);
        self
    }
}

#[allow(clippy::disallowed_methods)] // the one place for it
#[doc(hidden)]
pub fn wall_ns() -> u64 {
    SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |d| d.as_nanos() as u64)
}

/// A clock that stands still until it is moved. Clones show the same time (tests, simulation).
#[derive(Clone, Debug, Default)]
pub struct ManualClock {
    now: Arc<AtomicU64>,
    /// The wall clock's lead over `now`, ns.
    wall_ahead: Arc<AtomicI64>,
    is_synchronised: Arc<AtomicBool>,
    /// What this handle is ahead of the others, ns.
    ahead: u64,
}

impl ManualClock {
    /// Stands at `now`.
    pub fn new(now: Nanos) -> ManualClock {
        ManualClock { now: Arc::new(AtomicU64::new(now.0)), ..ManualClock::default() }
    }

    /// Moves to `now`. Panics when that would be backwards: no caller may make time run back.
    pub fn set(&self, now: Nanos) {
        let now = now.0.saturating_sub(self.ahead);
        let before = self.now.swap(now, Ordering::Relaxed);
        assert!(before <= now, "manual clock moved back from {before} to {now}");
    }

    /// Moves on by `ns` and returns the new time.
    pub fn advance(&self, ns: u64) -> Nanos {
        Nanos(self.now.fetch_add(ns, Ordering::Relaxed) + ns + self.ahead)
    }

    /// Somebody sets the host's wall clock, by `ns` forwards or back: [`Clock::wall`] follows, this clock does not.
    pub fn step_wall(&self, ns: i64) {
        self.wall_ahead.fetch_add(ns, Ordering::Relaxed);
    }

    /// Sets what [`Clock::is_synchronised`] says. At first that is false.
    pub fn set_synchronised(&self, is_synchronised: bool) {
        self.is_synchronised.store(is_synchronised, Ordering::Relaxed);
    }
}

impl Clock for ManualClock {
    #[inline]
    fn now(&self) -> Nanos {
        Nanos(self.now.load(Ordering::Relaxed) + self.ahead)
    }

    fn wall(&self) -> Nanos {
        let now = self.now.load(Ordering::Relaxed);
        Nanos(now.saturating_add_signed(self.wall_ahead.load(Ordering::Relaxed)))
    }

    fn is_synchronised(&self) -> Option<bool> {
        Some(self.is_synchronised.load(Ordering::Relaxed))
    }

    fn ahead_by(mut self, ns: u64) -> ManualClock {
        self.ahead += ns;
        self
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn system_clock_is_monotone_and_near_wall_time() {
        let clock = SystemClock::new();
        let copy = clock;
        let mut last = clock.now();
        for _ in 0..10_000 {
            let now = copy.now();
            assert!(now >= last);
            last = now;
        }
        // 2020-01-01; and within a minute of the wall, however slow the machine is.
        assert!(last.0 > 1_577_836_800_000_000_000);
        assert!(clock.wall_step_ns().abs() < 60_000_000_000);
    }

    #[test]
    fn manual_clock_moves_by_hand_only() {
        let clock = ManualClock::new(Nanos(5));
        let twin = clock.clone();
        assert_eq!(clock.now(), Nanos(5));
        assert_eq!(clock.advance(10), Nanos(15));
        assert_eq!(twin.now(), Nanos(15));
        twin.set(Nanos(15));
        twin.set(Nanos(20));
        assert_eq!(clock.now(), Nanos(20));
    }

    #[test]
    fn a_wall_clock_that_is_set_moves_no_other() {
        let clock = ManualClock::new(Nanos(1_000));
        clock.step_wall(-300);
        assert_eq!((clock.now(), clock.wall()), (Nanos(1_000), Nanos(700)));
        let ahead = clock.clone().ahead_by(50);
        clock.advance(10);
        assert_eq!((ahead.now(), ahead.wall()), (Nanos(1_060), Nanos(710)));
        let system = SystemClock::new().ahead_by(3_600_000_000_000);
        assert!(system.now() > system.wall().plus(3_000_000_000_000));
        assert!(system.wall_step_ns() < -3_000_000_000_000);
    }

    #[test]
    #[should_panic(expected = "moved back")]
    fn manual_clock_refuses_to_go_back() {
        ManualClock::new(Nanos(5)).set(Nanos(4));
    }
}
