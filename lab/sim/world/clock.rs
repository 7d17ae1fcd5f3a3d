//! The clock of one life of the exchange's process: anchored when it starts, like `SystemClock`.

use rialto_base::clock::Clock;
use rialto_base::types::Nanos;
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, AtomicU64, Ordering};

/// Moved by the world; during a start, when nobody moves it, each look at it takes ten microseconds.
#[derive(Clone, Debug)]
pub(super) struct ProcessClock {
    now: Arc<AtomicU64>,
    look_ns: Arc<AtomicU64>,
    /// The lead of `now` over the world's time, by which the ports tell arrivals, ns.
    lead_ns: i64,
    /// The leads of the host's clock and of this handle over `now`, ns. Without the latter a start cannot move the clock.
    wall_ahead: Arc<AtomicI64>,
    ahead: Option<i64>,
}

impl ProcessClock {
    /// Stands `lead_ns` ahead of the world's time `now`; looks take time until the first [`ProcessClock::set`].
    pub(super) fn new(now: u64, lead_ns: i64) -> ProcessClock {
        ProcessClock {
            now: Arc::new(now.wrapping_add_signed(lead_ns).into()),
            lead_ns,
            look_ns: Arc::new(10_000.into()),
            wall_ahead: Arc::default(),
            ahead: None,
        }
    }

    /// A further clock of the same process, which begins at `time`. Looks take time again.
    pub(super) fn anchored(&self, time: Nanos) -> ProcessClock {
        self.look_ns.store(10_000, Ordering::Relaxed);
        let ahead = time.0.wrapping_sub(self.now.load(Ordering::Relaxed)).cast_signed();
        ProcessClock { ahead: Some(ahead), ..self.clone() }
    }

    /// The host's clock is wrong by `ns` from now on.
    pub(super) fn set_wall_error(&self, ns: i64) {
        self.wall_ahead.store(ns, Ordering::Relaxed);
    }

    /// Moves to `now`, never back.
    pub(super) fn set(&self, now: u64) {
        self.look_ns.store(0, Ordering::Relaxed);
        self.now.fetch_max(now, Ordering::Relaxed);
    }
}

impl Clock for ProcessClock {
    fn now(&self) -> Nanos {
        let look = self.look_ns.load(Ordering::Relaxed);
        Nanos(
            (self.now.fetch_add(look, Ordering::Relaxed) + look)
                .wrapping_add_signed(self.ahead.unwrap_or(0)),
        )
    }

    fn wall(&self) -> Nanos {
        Nanos(
            self.now
                .load(Ordering::Relaxed)
                .wrapping_add_signed(self.wall_ahead.load(Ordering::Relaxed)),
        )
    }

    fn monotonic_offset(&self) -> u64 {
        self.lead_ns.wrapping_add(self.ahead.unwrap_or(0)).cast_unsigned()
    }

    fn ahead_by(self, ns: u64) -> ProcessClock {
        ProcessClock { ahead: self.ahead.map(|ahead| ahead + ns.cast_signed()), ..self }
    }
}
