//! The token bucket by which the venue limits a session, and by which a client keeps to that limit.
//!
//! Pure arithmetic over the time passed in. Must not know what a token stands for.

use crate::types::Nanos;

/// A token bucket. Tokens are counted in billionths, so that one nanosecond at one token per second
/// is exact.
#[derive(Clone, Copy, Debug)]
pub struct Bucket {
    per_second: u64,
    capacity: u128,
    level: u128,
    last: Nanos,
}

const TOKEN: u128 = 1_000_000_000;

impl Bucket {
    /// A full bucket of `burst` tokens to which `per_second` come back.
    pub fn new(per_second: u64, burst: u64) -> Bucket {
        let capacity = burst as u128 * TOKEN;
        Bucket { per_second, capacity, level: capacity, last: Nanos(0) }
    }

    /// Lets the time up to `now` pass; an earlier `now` than before adds nothing.
    #[inline]
    pub fn pass(&mut self, now: Nanos) {
        let elapsed = now.since(self.last);
        if elapsed > 0 {
            let gained = elapsed as u128 * self.per_second as u128;
            self.level = (self.level + gained).min(self.capacity.max(self.level));
            self.last = now;
        }
    }

    /// Takes `n` tokens, or none when fewer are there. Call [`Bucket::pass`] first.
    #[inline]
    pub fn take(&mut self, n: u64) -> bool {
        self.take_billionths(n as u128 * TOKEN)
    }

    #[inline]
    fn take_billionths(&mut self, wanted: u128) -> bool {
        let enough = self.level >= wanted;
        if enough {
            self.level -= wanted;
        }
        enough
    }

    /// True if it is full, or has a token and what comes back in `margin_ns` as well. Call [`Bucket::pass`] first.
    #[inline]
    pub fn has_one_and(&self, margin_ns: u64) -> bool {
        self.level >= (TOKEN + margin_ns as u128 * self.per_second as u128).min(self.capacity)
    }

    /// Takes `n` tokens, or all of a full bucket that never holds as many. Call [`Bucket::pass`] first.
    #[inline]
    pub fn take_up_to_burst(&mut self, n: u64) -> bool {
        self.take_billionths((n as u128 * TOKEN).min(self.capacity))
    }

    /// Makes the bucket full, and adds `extra` tokens above its burst. Those do not come back.
    pub fn refill(&mut self, extra: u64) {
        self.level = self.capacity + extra as u128 * TOKEN;
    }

    /// From now on `per_second` tokens come back, up to `burst`. It keeps the tokens that fit. Call [`Bucket::pass`] first.
    pub fn set_rate(&mut self, per_second: u64, burst: u64) {
        self.per_second = per_second;
        self.capacity = burst as u128 * TOKEN;
        self.drop_extra();
    }

    /// Takes away the tokens above its burst.
    pub fn drop_extra(&mut self) {
        self.level = self.level.min(self.capacity);
    }

    /// Whole tokens in the bucket.
    #[inline]
    pub fn level(&self) -> u64 {
        (self.level / TOKEN) as u64
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn time_never_runs_backwards_or_overflows() {
        let mut bucket = Bucket::new(u64::MAX >> 1, 10);
        bucket.pass(Nanos(u64::MAX));
        assert!(bucket.take(10));
        bucket.pass(Nanos(5));
        assert!(!bucket.take(1));
        assert_eq!(bucket.level(), 0);
    }
}
