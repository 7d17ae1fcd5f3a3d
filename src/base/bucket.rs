//! The token bucket behind every rate limit: of the venue, of its services, and of the clients that keep to them.
//!
//! Pure arithmetic over the time passed in. Only [`Bucket::pass`] and [`Bucket::at`] take the time: all other methods answer for
//! the last time that has passed. Must not know what a token stands for.

use crate::types::Nanos;

/// Tokens are counted in billionths, so that one nanosecond at one token per second is exact.
const TOKEN: u64 = 1_000_000_000;

/// A larger number of tokens counts as this one. So their billionths fit 63 bits.
const TOKENS_MAX: u64 = i64::MAX as u64 / TOKEN;

// The largest bucket has twice a session's burst, which is a `u32`.
const _: () = assert!(TOKENS_MAX > 2 * u32::MAX as u64);

#[inline]
fn billionths(tokens: u64) -> i64 {
    (tokens.min(TOKENS_MAX) * TOKEN) as i64
}

/// A token bucket that can go into debt. No argument makes it overflow.
#[derive(Clone, Copy, Debug)]
pub struct Bucket {
    per_second: u64,
    capacity: i64,
    /// Below 0 in debt. Above `capacity` only after [`Bucket::refill`].
    level: i64,
    last: Nanos,
}

impl Bucket {
    /// A full bucket of `burst` tokens to which `per_second` come back.
    pub fn new(per_second: u64, burst: u64) -> Bucket {
        let capacity = billionths(burst);
        Bucket { per_second, capacity, level: capacity, last: Nanos(0) }
    }

    /// Lets the time up to `now` pass; an earlier `now` than before adds nothing.
    #[inline]
    pub fn pass(&mut self, now: Nanos) -> &mut Bucket {
        if now > self.last {
            if self.level < self.capacity {
                let gained = self.gained_in(now.since(self.last));
                let missing = self.capacity.abs_diff(self.level);
                // The sum is at most the capacity.
                self.level = self.level.wrapping_add_unsigned(gained.min(missing));
            }
            self.last = now;
        }
        self
    }

    /// A copy for which the time up to `now` has passed.
    #[inline]
    pub fn at(mut self, now: Nanos) -> Bucket {
        *self.pass(now)
    }

    /// Billionths that come back in `ns`. Where that saturates, it fills any bucket from any debt.
    #[inline]
    fn gained_in(&self, ns: u64) -> u64 {
        ns.saturating_mul(self.per_second)
    }

    /// True if it has `tokens`. With 0: true if it is not in debt.
    #[inline]
    pub fn has(&self, tokens: u64) -> bool {
        self.level >= billionths(tokens)
    }

    /// True if it is full, or has a token and what comes back in `margin_ns` as well.
    #[inline]
    pub fn has_one_and(&self, margin_ns: u64) -> bool {
        let wanted = billionths(1).saturating_add_unsigned(self.gained_in(margin_ns));
        self.level >= wanted.min(self.capacity)
    }

    /// True if it has its whole burst.
    pub fn is_full(&self) -> bool {
        self.level >= self.capacity
    }

    /// Whole tokens in the bucket; 0 in debt.
    #[inline]
    pub fn level(&self) -> u64 {
        self.level.max(0) as u64 / TOKEN
    }

    /// Tokens in a full bucket.
    pub fn burst(&self) -> u64 {
        self.capacity as u64 / TOKEN
    }

    /// Time in which one token comes back, ns.
    pub fn interval_ns(&self) -> u64 {
        self.time_for(TOKEN)
    }

    /// Until it has `tokens`, which are at most its burst, ns; 0 = it has them.
    pub fn wait_ns(&self, tokens: u64) -> u64 {
        self.time_until(billionths(tokens))
    }

    /// Until it is full, ns.
    pub fn full_in_ns(&self) -> u64 {
        self.time_until(self.capacity)
    }

    fn time_until(&self, level: i64) -> u64 {
        if self.level >= level { 0 } else { self.time_for(level.abs_diff(self.level)) }
    }

    fn time_for(&self, billionths: u64) -> u64 {
        if self.per_second == 0 { u64::MAX } else { billionths.div_ceil(self.per_second) }
    }

    /// Takes `tokens`, or none when fewer are there.
    #[inline]
    pub fn take(&mut self, tokens: u64) -> bool {
        self.take_billionths(billionths(tokens))
    }

    /// Takes `tokens`, or all of a full bucket that never holds as many.
    #[inline]
    pub fn take_up_to_burst(&mut self, tokens: u64) -> bool {
        self.take_billionths(billionths(tokens).min(self.capacity))
    }

    #[inline]
    fn take_billionths(&mut self, wanted: i64) -> bool {
        let is_enough = self.level >= wanted;
        if is_enough {
            // Neither is negative.
            self.level = self.level.wrapping_sub(wanted);
        }
        is_enough
    }

    /// Takes `tokens`, and goes into debt for those that are not there.
    #[inline]
    pub fn spend(&mut self, tokens: u64) {
        self.level = self.level.saturating_sub(billionths(tokens));
    }

    /// [`Bucket::spend`] of what comes back in `ns`.
    pub fn spend_ns(&mut self, ns: u64) {
        self.level = self.level.saturating_sub_unsigned(self.gained_in(ns));
    }

    /// Returns `tokens` that were taken and not used, as far as they fit.
    pub fn give_back(&mut self, tokens: u64) {
        let most = self.capacity.max(self.level);
        self.level = self.level.saturating_add(billionths(tokens)).min(most);
    }

    /// Makes the bucket full, and adds `extra` tokens above its burst. Those do not come back.
    pub fn refill(&mut self, extra: u64) {
        self.level = self.capacity.saturating_add(billionths(extra));
    }

    /// Takes away the tokens above its burst.
    pub fn drop_extra(&mut self) {
        self.level = self.level.min(self.capacity);
    }

    /// From here on `per_second` tokens come back, up to `burst`. It keeps the tokens that fit.
    pub fn set_rate(&mut self, per_second: u64, burst: u64) {
        self.per_second = per_second;
        self.capacity = billionths(burst);
        self.drop_extra();
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::random::SplitMix64;

    use crate::types::units::MS;

    #[test]
    fn a_burst_then_the_rate() {
        let mut bucket = Bucket::new(1_000, 3);
        assert_eq!([(); 4].map(|()| bucket.pass(Nanos(5)).take(1)), [true, true, true, false]);
        assert_eq!(
            (bucket.wait_ns(1), bucket.full_in_ns(), bucket.interval_ns()),
            (MS, 3 * MS, MS)
        );
        let levels = [MS - 1, MS, 9 * MS].map(|ns| bucket.at(Nanos(5 + ns)).level());
        assert_eq!((levels, bucket.burst()), ([0, 1, 3], 3));
    }

    #[test]
    fn a_debt_is_paid_before_the_next_token() {
        let mut bucket = Bucket::new(1_000, 3);
        bucket.spend(5);
        bucket.spend_ns(MS / 2);
        assert_eq!((bucket.level(), bucket.has(0), bucket.wait_ns(1)), (0, false, 7 * MS / 2));
        assert!(bucket.pass(Nanos(5 * MS / 2)).has(0) && !bucket.has(1));
        bucket.give_back(9);
        assert_eq!(bucket.level(), 3);
    }

    #[test]
    fn tokens_above_the_burst_stay_until_they_are_taken() {
        let mut bucket = Bucket::new(1_000, 3);
        bucket.refill(2);
        assert!(bucket.pass(Nanos(9 * MS)).take(1));
        assert_eq!(bucket.pass(Nanos(99 * MS)).level(), 4);
    }

    /// The model counts in 128 bits, where nothing overflows.
    #[test]
    fn the_extremes_of_rate_burst_time_and_debt_are_exact() {
        let (mut random, token) = (SplitMix64::new(1), i128::from(TOKEN));
        let mut below = |end: usize| random.draw() as usize % end;
        let rates = [1, 3, 5_000, 100_000_000_000, u64::MAX >> 8];
        let amounts = [0, 1, 500, 2 * u64::from(u32::MAX), TOKENS_MAX];
        for _ in 0..1_000 {
            let (rate, burst) = (rates[below(5)], amounts[below(5)]);
            let (mut bucket, full) = (Bucket::new(rate, burst), i128::from(burst) * token);
            let (mut level, mut last) = (full, 0_u64);
            for _ in 0..30 {
                let now = last / 2 + (below(usize::MAX) as u64 >> (1 + below(63)));
                level = full.min(level + i128::from(now.saturating_sub(last)) * i128::from(rate));
                last = last.max(now);
                let tokens = amounts[below(5)];
                let left = level - i128::from(tokens) * token;
                let wait_ns = ((-left).max(0) as u128).div_ceil(rate.into());
                assert_eq!(u128::from(bucket.pass(Nanos(now)).wait_ns(tokens)), wait_ns);
                if bucket.take(tokens) {
                    level = left;
                } else if below(2) == 0 {
                    bucket.spend(tokens);
                    level = left.max(i64::MIN.into());
                }
                assert_eq!(i128::from(bucket.level), level);
            }
        }
    }
}
