//! How many bytes of repair a subscriber asks for: no more than its budget at the repair server.
//!
//! Consumes the time, requests and the lengths of answers; says whether another request may leave. Requests beyond the budget
//! wait at the server, and the subscriber would take them for lost. Must not know sockets or messages.

use rialto_base::bucket::Bucket;
use rialto_base::types::Nanos;

/// Budget of a client at a venue that says nothing else (`feed.repair_bytes_per_second`).
pub const BYTES_PER_SECOND: u64 = 5_000_000;

/// Longest answer, and what a request is taken for until it is answered: a packet of the feed.
const ANSWER_BYTES: u64 = 1_400;

/// A token bucket, counted in bytes. It holds half of what the server grants at once and gains 2% less: requests
/// that the network delays and delivers together, and clocks that differ, stay within the budget.
#[derive(Clone, Copy, Debug)]
pub(super) struct Pace(Bucket);

impl Pace {
    /// For a budget of `bytes_per_second`, with an eighth of it at once and at least 16 packets, as the server has it.
    pub(super) fn new(bytes_per_second: u64) -> Pace {
        let burst_bytes = (bytes_per_second / 16).max(8 * ANSWER_BYTES);
        // 10 GB/s: the most that a venue can be told to give.
        let bytes_per_second = bytes_per_second.clamp(ANSWER_BYTES, 10_000_000_000);
        let bytes_per_second = bytes_per_second - bytes_per_second / 50;
        Pace(Bucket::new(bytes_per_second, burst_bytes))
    }

    /// Takes what one answer may cost; false when that is not there yet.
    pub(super) fn take(&mut self, now: Nanos) -> bool {
        self.0.pass(now).take(ANSWER_BYTES)
    }

    /// An answer had `length` bytes: the server charges these.
    pub(super) fn give_back(&mut self, length: usize) {
        self.0.give_back(ANSWER_BYTES.saturating_sub(length as u64));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_burst_then_the_rate_and_short_answers_cost_less() {
        let mut pace = Pace::new(1_400_000);
        let mut asked = |from_ms: u64, to_ms: u64, answer: usize| {
            let mut count = 0;
            for us in from_ms * 1_000..to_ms * 1_000 {
                if pace.take(Nanos(us * 1_000)) {
                    pace.give_back(answer);
                    count += 1;
                }
            }
            count
        };
        assert_eq!(asked(10_000, 10_001, 1_400), 62 + 1);
        assert!((979..=981).contains(&asked(10_001, 11_001, 1_400)), "98% of 1,000 a second");
        assert!((1_955..=1_965).contains(&asked(11_001, 12_001, 700)));
    }

    #[test]
    fn the_smallest_and_the_largest_budget() {
        assert!(Pace::new(0).take(Nanos(1)));
        let mut pace = Pace::new(u64::MAX);
        assert!(pace.take(Nanos(u64::MAX)) && pace.take(Nanos(u64::MAX)));
    }
}
