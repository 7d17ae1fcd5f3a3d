//! The hot half: [`Tap`] copies frames into its ring.
//!
//! Consumes frames, or payloads with both addresses. No allocation, lock, system call or reading of a
//! clock: frames have the time at which the thread's cycle began, so those of one cycle have the same.
//! [`super::super::Port`] is not told the time, hence [`CycleStart`] leaves it in a thread-local cell.

use super::counters::TapCounters;
use super::ring::{Head, Sender};
use super::{Capture, Direction};
use rialto_base::agent::Agent;
use rialto_base::types::Nanos;
use std::cell::Cell;
use std::net::SocketAddrV4;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

thread_local! {
    // Const and without a destructor: a plain load and store.
    static CYCLE: Cell<u64> = const { Cell::new(0) };
}

/// Says that a cycle of the calling thread starts at `now`.
#[inline]
pub fn cycle_starts(now: Nanos) {
    CYCLE.with(|cycle| cycle.set(now.0));
}

/// First agent of a thread with ports that are captured: says when each cycle starts.
#[derive(Default)]
pub struct CycleStart;

impl Agent for CycleStart {
    fn name(&self) -> &'static str {
        "cycle_start"
    }

    #[inline]
    fn duty_cycle(&mut self, now: Nanos) -> usize {
        cycle_starts(now);
        0
    }
}

/// The capturing end of one thread on one interface.
pub struct Tap {
    on: Arc<AtomicBool>,
    frames: Sender,
    counters: Arc<TapCounters>,
    /// Dropped, and not said in the ring yet.
    untold: u32,
    origin: (Capture, String, &'static str),
}

impl Tap {
    pub(super) fn new(
        on: Arc<AtomicBool>,
        frames: Sender,
        counters: Arc<TapCounters>,
        origin: (Capture, String, &'static str),
    ) -> Tap {
        Tap { on, frames, counters, untold: 0, origin }
    }

    /// A tap on the same interface for another thread; at set-up.
    pub fn another(&self) -> Tap {
        let (capture, name, description) = &self.origin;
        capture.tap(name, description)
    }

    /// A whole Ethernet frame. Off: one branch, below 1 ns. On: a copy, 10 ns for 64 bytes, 115 ns for
    /// 1,514; 5 ns when the ring is full.
    #[inline]
    pub fn frame(&mut self, direction: Direction, bytes: &[u8], now: Nanos) {
        if self.on.load(Ordering::Relaxed) {
            self.take(direction, None, bytes, now);
        }
    }

    /// A datagram of the present cycle, for which the writer makes up the headers.
    #[inline]
    pub fn datagram(
        &mut self,
        direction: Direction,
        from: SocketAddrV4,
        to: SocketAddrV4,
        payload: &[u8],
    ) {
        if self.on.load(Ordering::Relaxed) {
            self.take(direction, Some((from, to)), payload, Nanos(CYCLE.get()));
        }
    }

    fn take(
        &mut self,
        direction: Direction,
        ends: Option<(SocketAddrV4, SocketAddrV4)>,
        bytes: &[u8],
        time: Nanos,
    ) {
        if self.frames.push(&Head { time, direction, ends, dropped: self.untold }, bytes) {
            self.untold = 0;
            self.counters.captured.add(1);
        } else {
            self.untold = self.untold.saturating_add(1);
            self.counters.dropped.add(1);
        }
    }
}
