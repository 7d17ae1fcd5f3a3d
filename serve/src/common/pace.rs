//! A rate with a burst: how many may go now, and how long the next one has to wait.
//!
//! Each one costs time, which may be paid for later. Pure: time is given by the caller.

use rialto_base::types::Nanos;

const SECOND: u64 = 1_000_000_000;

/// See the module's head.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Pace {
    /// Of one, ns.
    cost: u64,
    /// What may be unpaid, ns.
    most: u64,
    /// When all that went will be paid for.
    paid: Nanos,
}

impl Pace {
    /// `per_second` in the long run, `burst` at once; 0 counts as 1.
    pub fn new(per_second: u64, burst: u64) -> Pace {
        let cost = (SECOND / per_second.max(1)).max(1);
        Pace { cost, most: burst.max(1).saturating_mul(cost), paid: Nanos(0) }
    }

    /// This rate, for somebody who has sent at the rate `before`: what is unpaid stays.
    pub fn after(self, before: &Pace) -> Pace {
        Pace { paid: before.paid, ..self }
    }

    /// How many may go at once after a pause.
    pub fn burst(&self) -> u64 {
        self.most / self.cost
    }

    /// Time between two in the long run, ns.
    pub fn interval_ns(&self) -> u64 {
        self.cost
    }

    /// How many may go now.
    pub fn free(&self, now: Nanos) -> u64 {
        self.most.saturating_sub(self.paid.since(now)) / self.cost
    }

    /// Until the next one may go, ns; 0 = now.
    pub fn wait_ns(&self, now: Nanos) -> u64 {
        (self.paid.since(now) + self.cost).saturating_sub(self.most)
    }

    /// Until the whole burst may go, ns.
    pub fn full_in_ns(&self, now: Nanos) -> u64 {
        self.paid.since(now)
    }

    /// One goes.
    pub fn spend(&mut self, now: Nanos) {
        self.paid = self.paid.max(now).plus(self.cost);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_burst_and_then_the_rate() {
        let mut pace = Pace::new(1_000, 3);
        let now = Nanos(5);
        for left in (0..3).rev() {
            assert_eq!(pace.wait_ns(now), 0);
            pace.spend(now);
            assert_eq!(pace.free(now), left);
        }
        assert_eq!((pace.wait_ns(now), pace.full_in_ns(now)), (1_000_000, 3_000_000));
        assert_eq!((pace.free(now.plus(1_000_000)), pace.burst()), (1, 3));
        assert_eq!(Pace::new(0, 0).free(now), 1, "something always goes");
    }
}
