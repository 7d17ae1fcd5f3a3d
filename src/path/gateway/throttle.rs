//! The throttle: how many messages a session may send (session.md 18).
//!
//! Pure arithmetic over the time passed in. Knows nothing of messages.

use super::Rate;
use rialto_base::bucket::Bucket;
use rialto_base::planted::{self, Bug};
use rialto_base::types::Nanos;

/// The two buckets of a session: the first decides the verdict, the second (twice rate and burst)
/// whether a datagram is sequenced at all.
#[derive(Clone, Copy, Debug)]
pub struct Throttle {
    verdict: Bucket,
    flood: Bucket,
}

impl Throttle {
    /// Full buckets for `rate`.
    pub fn new(rate: Rate) -> Throttle {
        let (per_second, burst) = (rate.per_second.max(1) as u64, rate.burst.max(1) as u64);
        Throttle {
            verdict: Bucket::new(per_second, burst),
            flood: Bucket::new(2 * per_second, 2 * burst),
        }
    }

    /// [`Bucket::refill`] for both buckets.
    pub fn refill(&mut self, extra: u64) {
        self.verdict.refill(extra);
        self.flood.refill(extra);
    }

    /// [`Bucket::drop_extra`] for both buckets.
    pub fn drop_extra(&mut self) {
        self.verdict.drop_extra();
        self.flood.drop_extra();
    }

    /// Admits a datagram with `blocks` blocks that are no duplicates; false = drop it whole.
    /// A dropped one changes nothing, not even the time: one that arrived before it is judged by its own arrival.
    /// A datagram with more blocks than the second bucket ever holds passes when that is
    /// full: dropped, it would be repeated in vain for ever.
    #[inline]
    pub fn admit_datagram(&mut self, now: Nanos, blocks: u64) -> bool {
        let mut flood = self.flood.at(now);
        let is_admitted = flood.take_up_to_burst(blocks);
        if is_admitted {
            self.flood = flood;
            self.verdict.pass(now);
        }
        is_admitted
    }

    /// Takes the token of one block of an admitted datagram; false = verdict Throttled.
    #[inline]
    pub fn admit_block(&mut self) -> bool {
        planted::is(Bug::ThrottleNeverTakes) || self.verdict.take(1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn burst_then_rate() {
        let mut throttle = Throttle::new(Rate { per_second: 1_000, burst: 3 });
        let start = Nanos(1_000_000_000_000);
        assert!(throttle.admit_datagram(start, 5));
        let verdicts: Vec<bool> = (0..5).map(|_| throttle.admit_block()).collect();
        assert_eq!(verdicts, [true, true, true, false, false]);
        // The second bucket held 6.
        assert!(!throttle.admit_datagram(start, 2));
        assert!(throttle.admit_datagram(start, 1));
        // One millisecond brings one token, and two of the second bucket.
        let later = start.plus(1_000_000);
        assert!(throttle.admit_datagram(later, 2));
        assert!(throttle.admit_block());
        assert!(!throttle.admit_block());
    }

    #[test]
    fn a_dropped_datagram_lends_no_tokens_to_one_that_arrived_before_it() {
        let mut throttle = Throttle::new(Rate { per_second: 1_000, burst: 3 });
        let start = Nanos(1_000_000_000_000);
        assert!(throttle.admit_datagram(start, 6));
        assert!(!throttle.admit_datagram(start.plus(1_000_000), 3));
        assert!(!throttle.admit_datagram(start.plus(1_000), 1));
    }
}
