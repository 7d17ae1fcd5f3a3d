//! The time of receipt: when a datagram reached the host, which may be long before ingress takes it.
//!
//! Consumes the ports' times of arrival; produces times of the venue's clock, and the distribution of the waits. Must not
//! know what a datagram says.

use rialto_base::counters::Distribution;
use rialto_base::types::Nanos;
use rialto_net::Arrival;
use std::sync::Arc;

/// A datagram can have been on its way through the kernel for some time when a poll finds nothing. An arrival that lies
/// further before such a poll comes from a clock that was set.
const ON_ITS_WAY_NS_MAX: u64 = 1_000_000_000;

pub(super) struct Arrivals {
    /// [`rialto_base::clock::Clock::monotonic_offset`] of the venue's clock.
    pub(super) offset: u64,
    /// The last poll that found nothing.
    pub(super) drained: Nanos,
    /// From arrival to the poll that took the datagram, ns.
    pub(super) waits: Arc<Distribution>,
}

impl Arrivals {
    /// The time of receipt of a datagram that the poll at `now` took; its wait is counted. `None`: it is not known.
    #[inline(always)]
    pub(super) fn receipt(&self, arrival: Arrival, now: Nanos) -> Option<Nanos> {
        if arrival == Arrival::UNKNOWN {
            return None;
        }
        // It may have come after the cycle read the clock.
        let received = Nanos(arrival.0.wrapping_add(self.offset)).min(now);
        if self.drained.since(received) > ON_ITS_WAY_NS_MAX {
            return None;
        }
        self.waits.record(now.since(received));
        Some(received)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_wait_is_believed_unless_a_poll_found_nothing_meanwhile() {
        const SECOND: u64 = 1_000_000_000;
        let arrivals = Arrivals {
            offset: 100 * SECOND,
            drained: Nanos(150 * SECOND),
            waits: Distribution::new(),
        };
        let receipt = |at| {
            arrivals.receipt(Arrival(at * SECOND), Nanos(190 * SECOND)).map(|time| time.0 / SECOND)
        };
        assert_eq!([0, 48, 49, 89, 91].map(receipt), [None, None, Some(149), Some(189), Some(190)]);
        assert_eq!((arrivals.waits.count(), arrivals.waits.max()), (3, 41 * SECOND));
    }
}
