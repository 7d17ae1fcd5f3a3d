//! What the client notes of every order and of its own pauses, for `steady`.
//!
//! Consumes the client's readings of the clock; produces times by the kernel's clock, which changes of threads have
//! too. Must not know why the client paused.

use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::Nanos;

use super::switches::monotonic_ns;

/// The client has paused if it read no clock for so long, and is late if it sends so much after the due time, ns. Its
/// longest step, the system call that sends, takes 3 to 10 us on veth.
const PAUSE_NS: u64 = 20_000;

/// One order.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Order {
    /// When it was due, ns.
    pub due: u64,
    /// From then until it was answered or given up, ns.
    pub latency_ns: u64,
}

/// See the module's head. Times are CLOCK_MONOTONIC after [`Timeline::finish`].
#[derive(Default)]
pub struct Timeline {
    /// In the order of their answers.
    pub orders: Vec<Order>,
    /// From and until when the client stood still.
    pub gaps: Vec<[u64; 2]>,
    /// From due until sent, of datagrams that left late.
    pub late: Vec<[u64; 2]>,
    last_look: u64,
    /// The client's clock and the kernel's at the beginning.
    begun: [u64; 2],
}

impl Timeline {
    /// With touched memory for `orders`, 16 bytes each.
    pub fn new(orders: usize, clock: &SystemClock) -> Timeline {
        let mut orders = vec![Order { due: 1, latency_ns: 1 }; orders];
        orders.clear();
        let begun = both_clocks(clock);
        Timeline { orders, last_look: begun[0], begun, ..Timeline::default() }
    }

    /// The client has read its clock.
    #[inline]
    pub fn look(&mut self, now: Nanos) {
        let last = std::mem::replace(&mut self.last_look, now.0);
        if now.0.saturating_sub(last) > PAUSE_NS {
            self.gaps.push([last, now.0]);
        }
    }

    /// The client sleeps by its own choice. Only what it oversleeps is a pause.
    pub fn sleep(&mut self, now: Nanos, until: Nanos) {
        self.look(now);
        self.last_look = until.0;
    }

    /// The client sends a datagram.
    #[inline]
    pub fn send(&mut self, due: Nanos, now: Nanos) {
        if now.since(due) > PAUSE_NS {
            self.late.push([due.0, now.0]);
        }
    }

    /// Converts all times to the kernel's clock.
    pub fn finish(&mut self, clock: &SystemClock) {
        let (begun, ended) = (self.begun, both_clocks(clock));
        let speed = (ended[1] - begun[1]) as f64 / (ended[0] - begun[0]).max(1) as f64;
        let pauses = self.gaps.iter_mut().chain(&mut self.late).flatten();
        for time in pauses.chain(self.orders.iter_mut().map(|order| &mut order.due)) {
            *time = begun[1] + (time.saturating_sub(begun[0]) as f64 * speed) as u64;
        }
    }
}

/// The client's clock and the kernel's at one moment: the quickest of three readings, as one may be interrupted.
fn both_clocks(clock: &SystemClock) -> [u64; 2] {
    let read = |_| {
        let (before, kernel) = (clock.now(), monotonic_ns());
        (clock.now().since(before), [before.0, kernel])
    };
    (0..3).map(read).min().unwrap_or_default().1
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_long_steps_and_late_datagrams_are_noted() {
        let mut timeline = Timeline::default();
        for now in [5_000, 25_000, 125_000, 126_000] {
            timeline.look(Nanos(now));
        }
        timeline.send(Nanos(100_000), Nanos(125_000));
        timeline.send(Nanos(123_000), Nanos(125_000));
        timeline.sleep(Nanos(127_000), Nanos(900_000));
        timeline.look(Nanos(950_000));
        assert_eq!(timeline.gaps, [[25_000, 125_000], [900_000, 950_000]]);
        assert_eq!(timeline.late, [[100_000, 125_000]]);
    }
}
