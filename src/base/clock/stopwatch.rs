//! A stopwatch for durations inside one thread, at a third of the price of a clock reading.
//!
//! Consumes the processor's own counter, and now and then the clock, which says how long a tick is; produces
//! nanoseconds. Must not know what is measured. Unsafe, unlike the rest of the clock, for the instruction that
//! reads the counter and the call that reads the monotonic clock.

use super::{Clock, SystemClock};
use crate::types::Nanos;

/// The readings around a look at the clock may lie this share of the measured ticks apart: one in so many. Otherwise the
/// thread lost its CPU between them.
const APART_SHARE: u64 = 100;

/// Measures durations. A reading takes 6 to 10 ns; [`SystemClock::now`] takes 20 to 25 (measured 2026-12, virtual
/// machine).
#[derive(Clone, Copy, Debug)]
pub struct Stopwatch {
    clock: SystemClock,
    begun: Option<(Nanos, u64)>,
    /// Nanoseconds of a tick, with 32 fractional bits; 0 = not known yet.
    tick: u64,
}

impl Stopwatch {
    /// Knows nothing of durations before the second [`Stopwatch::adjust`].
    pub fn new(clock: SystemClock) -> Stopwatch {
        Stopwatch { clock, begun: None, tick: 0 }
    }

    /// The counter. Only differences within one thread mean something. On some hosts a later reading can be lower: the
    /// thread has moved to a CPU whose counter is behind.
    #[inline]
    pub fn ticks(&self) -> u64 {
        counter(&self.clock)
    }

    /// Nanoseconds of so many ticks; 0 while the length of a tick is not known.
    #[inline]
    pub fn ns(&self, ticks: u64) -> u64 {
        ((u128::from(ticks) * u128::from(self.tick)) >> 32) as u64
    }

    /// Learns how long a tick is, better each time. Cold: call it every 10 ms or so.
    pub fn adjust(&mut self) {
        let look = |_| {
            let (before, now) = (self.ticks(), self.clock.now());
            (self.ticks().wrapping_sub(before), now, before)
        };
        // Every later adjustment depends on the first look, so that is the quickest of three.
        let tries = if self.begun.is_none() { 3 } else { 1 };
        let Some((apart, now, before)) = (0..tries).map(look).min() else { return };
        let (since, ticks) = *self.begun.get_or_insert((now, before));
        let (ns, ticks) = (now.since(since), before.saturating_sub(ticks));
        if ns > 0 && apart < ticks / APART_SHARE {
            self.tick = u64::try_from((u128::from(ns) << 32) / u128::from(ticks)).unwrap_or(0);
        }
    }
}

/// The host's monotonic clock, which `Instant` reads too. `Instant::elapsed` adds 60 instructions to each reading, and a
/// runner reads the clock in every cycle.
#[inline]
pub fn monotonic_ns() -> u64 {
    let mut time = libc::timespec { tv_sec: 0, tv_nsec: 0 };
    // SAFETY: `time` lives through the call, which writes nothing else.
    let result = unsafe { libc::clock_gettime(libc::CLOCK_MONOTONIC, &raw mut time) };
    assert!(result == 0, "the host has no monotonic clock");
    // 2^64 ns are 584 years: this holds for any uptime.
    (time.tv_sec as u64).wrapping_mul(1_000_000_000).wrapping_add(time.tv_nsec as u64)
}

#[cfg(target_arch = "x86_64")]
#[inline]
fn counter(_: &SystemClock) -> u64 {
    // SAFETY: every x86-64 processor has the instruction, and it touches no memory.
    unsafe { core::arch::x86_64::_rdtsc() }
}

#[cfg(not(target_arch = "x86_64"))]
#[inline]
fn counter(clock: &SystemClock) -> u64 {
    clock.now().0
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn it_agrees_with_the_clock() {
        let clock = SystemClock::new();
        let mut watch = Stopwatch::new(clock);
        assert_eq!(watch.ns(1_000), 0, "not known yet");
        let begun = clock.now();
        while watch.tick == 0 || clock.now().since(begun) < 2_000_000 {
            watch.adjust();
        }
        // The clock is read inside, so that whatever interrupts this thread counts in both.
        let from = watch.ticks();
        let inner = clock.now();
        while clock.now().since(inner) < 1_000_000 {}
        let measured = clock.now().since(inner);
        let ns = watch.ns(watch.ticks() - from);
        assert!(
            ns + ns / 20 >= measured,
            "{ns} ns by the counter, at least {measured} by the clock"
        );
    }
}
