//! Rates: in any span of time, no more than a burst and what the rate gives in that time.
//!
//! Consumes amounts and their times; says when the bound is broken. [`SessionRate`] states the promises of session.md 18 with it.

use rialto_base::types::Nanos;
use rialto_base::types::units::SECOND;

/// One such bound, and what has been counted against it.
#[derive(Clone, Copy)]
pub struct RateBound {
    per_second: u64,
    burst: u64,
    /// By how much the worst span that ends at `last` is above the rate, in billionths.
    excess: u128,
    last: Nanos,
}

fn billionths(amount: u64) -> u128 {
    u128::from(amount) * u128::from(SECOND)
}

impl RateBound {
    /// Nothing is counted yet.
    pub fn new(per_second: u64, burst: u64) -> RateBound {
        RateBound { per_second, burst, excess: 0, last: Nanos(0) }
    }

    fn excess_at(&self, at: Nanos) -> u128 {
        self.excess.saturating_sub(u128::from(at.since(self.last)) * u128::from(self.per_second))
    }

    /// True if `amount` more at `at` would keep the bound. A time before the last one counts as that one.
    pub fn has_room(&self, at: Nanos, amount: u64) -> bool {
        self.excess_at(at) + billionths(amount) <= billionths(self.burst)
    }

    /// Counts `amount`; false if that breaks the bound.
    pub fn count(&mut self, at: Nanos, amount: u64) -> bool {
        let has_room = self.has_room(at, amount);
        self.excess = (self.excess_at(at) + billionths(amount)).min(billionths(self.burst));
        self.last = self.last.max(at);
        has_room
    }
}

/// A session's rate as long as no act changes it.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct RateInForce {
    /// Messages per second and burst.
    pub rate: (u32, u32),
    /// How often it has changed on this day.
    pub changes: usize,
}

/// The messages of one session under one rate.
#[derive(Clone)]
pub struct SessionRate {
    /// The rate.
    pub in_force: RateInForce,
    /// Those that were not throttled.
    served: RateBound,
    /// The same, with all that may have been served before they were counted.
    served_at_most: RateBound,
    /// All of the log, against twice the rate and burst.
    sequenced: RateBound,
    /// Messages that arrived with the last one. A datagram counts as twice the burst at most.
    at_once: u64,
}

impl SessionRate {
    /// Counts from `at` on. Nobody sees when the gateway learns of an act, so a new rate may have been used up by then.
    pub fn new(in_force: RateInForce, at: Nanos) -> SessionRate {
        let [per_second, burst] = [in_force.rate.0, in_force.rate.1].map(|n| u64::from(n.max(1)));
        let served = RateBound::new(per_second, burst);
        let mut served_at_most = served;
        served_at_most.count(at, if in_force.changes > 0 { burst } else { 0 });
        let sequenced = RateBound::new(2 * per_second, 2 * burst);
        SessionRate { in_force, served, served_at_most, sequenced, at_once: 0 }
    }

    /// A message of the log that arrived `at`. Err: the promise that it breaks.
    pub fn count(&mut self, at: Nanos, is_throttled: bool) -> Result<(), &'static str> {
        self.at_once = if at > self.sequenced.last { 1 } else { self.at_once + 1 };
        let is_flood = self.at_once <= self.sequenced.burst && !self.sequenced.count(at, 1);
        let served = u64::from(!is_throttled);
        let had_room = self.served_at_most.has_room(at, 1);
        self.served_at_most.count(at, served);
        match self.served.count(at, served) {
            _ if is_flood => Err("a flood reached the log"),
            false => Err("a session was served beyond its rate"),
            true if is_throttled && had_room => Err("a session was throttled within its rate"),
            true => Ok(()),
        }
    }

    /// True if a datagram of `blocks` messages at `at` was surely no flood.
    pub fn had_room(&self, at: Nanos, blocks: u64) -> bool {
        let RateBound { burst, last, .. } = self.sequenced;
        at >= last && self.at_once <= burst && self.sequenced.has_room(at, blocks.min(burst))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_bound_has_a_burst_and_then_its_rate() {
        let mut bound = RateBound::new(10, 4);
        assert!(bound.count(Nanos(SECOND), 4) && !bound.count(Nanos(SECOND), 1));
        assert!(!bound.has_room(Nanos(SECOND + SECOND / 10 - 1), 1));
        assert!(bound.has_room(Nanos(SECOND + SECOND / 10), 1));
        assert!(!bound.has_room(Nanos(100 * SECOND), 5), "an idle time saves no more than a burst");
    }

    #[test]
    fn each_promise_of_a_session_shows() {
        let judge = |changes, verdicts: &[bool]| {
            let mut rate = SessionRate::new(RateInForce { rate: (10, 2), changes }, Nanos(SECOND));
            let mut messages = (SECOND..).zip(verdicts);
            messages.try_for_each(|(at, is_throttled)| rate.count(Nanos(at), *is_throttled)).err()
        };
        assert_eq!(judge(0, &[false, false, true, true]), None);
        assert_eq!(judge(0, &[false, false, true, true, true]), Some("a flood reached the log"));
        assert_eq!(judge(0, &[false; 3]), Some("a session was served beyond its rate"));
        assert_eq!(judge(0, &[false, true]), Some("a session was throttled within its rate"));
        assert_eq!(judge(1, &[false, true]), None, "a new rate may be used up");
    }
}
