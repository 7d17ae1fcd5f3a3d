//! The time of receipt: when a datagram reached the host, which may be long before ingress takes it.
//!
//! Consumes the ports' times of arrival; produces times of the venue's clock, and the distribution of the waits. Must not
//! know what a datagram says.

use rialto_base::clock::monotonic_ns;
use rialto_base::counters::Distribution;
use rialto_base::planted::{self, Bug};
use rialto_base::types::Nanos;
use rialto_net::Arrival;
use std::sync::Arc;

/// A datagram can have been on its way through the kernel for some time when a poll finds nothing. An arrival that lies
/// further before such a poll comes from a clock that was set.
const ON_ITS_WAY_NS_MAX: u64 = 1_000_000_000;
/// A poll follows its cycle's reading of the clock within microseconds. An arrival so much later proves a pause between the two.
const PAUSE_NS_MIN: u64 = 100_000;

pub(super) struct Arrivals {
    /// [`rialto_base::clock::Clock::monotonic_offset`] of the venue's clock.
    pub(super) offset: u64,
    /// The last poll that found nothing.
    pub(super) drained: Nanos,
    /// The time of the last cycle that was paused before its poll.
    pub(super) paused: Option<Nanos>,
    /// From arrival to the poll that took the datagram, ns.
    pub(super) waits: Arc<Distribution>,
}

impl Arrivals {
    /// The time of receipt of a datagram that the poll at `now` took; its wait is counted. `None`: it is not known. It is later
    /// than `now` if the cycle was paused: with one time for all that came in the pause, a steady sender would exceed its burst.
    #[inline(always)]
    pub(super) fn receipt(&mut self, arrival: Arrival, now: Nanos) -> Option<Nanos> {
        if arrival == Arrival::UNKNOWN || planted::is(Bug::ReceiptAtPoll) {
            return None;
        }
        let mut received = Nanos(arrival.0.wrapping_add(self.offset));
        // It may have come after the cycle read the clock.
        if received > now {
            if received.since(now) >= PAUSE_NS_MIN {
                self.paused = Some(now);
            }
            received = received.min(self.present(now));
        }
        if self.drained.since(received) > ON_ITS_WAY_NS_MAX {
            return None;
        }
        self.waits.record(now.since(received));
        Some(received)
    }

    /// The present time in the cycle that began at `now`. It reads the clock only if that cycle was paused.
    #[inline(always)]
    pub(super) fn present(&self, now: Nanos) -> Nanos {
        match self.paused == Some(now) {
            true => Nanos(monotonic_ns().wrapping_add(self.offset)).max(now),
            false => now,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_arrival_long_after_the_cycles_time_shows_that_this_time_is_old() {
        // The cycle read the clock two seconds ago.
        let (offset, host_ns) = (10_000_000_000, monotonic_ns());
        let now = Nanos(host_ns + offset - 2_000_000_000);
        let mut arrivals =
            Arrivals { offset, drained: now, paused: None, waits: Distribution::new() };
        let mut age_after = |later_ns: u64| {
            let arrival = Arrival((now.0 + later_ns).wrapping_sub(offset));
            let received = arrivals.receipt(arrival, now).unwrap();
            (received.since(now), arrivals.present(now).since(now))
        };
        assert_eq!(age_after(5_000), (0, 0));
        assert!(matches!(age_after(300_000_000), (300_000_000, 2_000_000_000..)));
        let (received, present) = age_after(u64::MAX / 2);
        assert!((2_000_000_000..=present).contains(&received), "nothing arrives in the future");
        assert_eq!(
            arrivals.present(now.plus(1)),
            now.plus(1),
            "the next cycle reads the clock itself"
        );
    }

    #[test]
    fn a_long_wait_is_believed_unless_a_poll_found_nothing_meanwhile() {
        use rialto_base::types::units::SECOND;
        let mut arrivals = Arrivals {
            offset: 100 * SECOND,
            drained: Nanos(150 * SECOND),
            paused: None,
            waits: Distribution::new(),
        };
        let receipt = |at| {
            arrivals.receipt(Arrival(at * SECOND), Nanos(190 * SECOND)).map(|time| time.0 / SECOND)
        };
        assert_eq!([0, 48, 49, 89, 90].map(receipt), [None, None, Some(149), Some(189), Some(190)]);
        assert_eq!((arrivals.waits.count(), arrivals.waits.max()), (3, 41 * SECOND));
    }
}
