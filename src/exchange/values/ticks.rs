//! Price steps of a symbol: which limit prices an order may have, and the level that each has in the book.
//!
//! Consumes the tick of a symbol, or several with the price from which each holds; produces levels and prices. Levels
//! count the admitted prices from 0 on, so a book takes no room for prices between two ticks. All of it is O(1), with
//! ranges O(log ranges). Must not know orders.

use rialto_base::types::{Locate, Price};
use std::ops::RangeInclusive;

/// Levels of a price band at most: the map of a book's pages has no more.
pub const LEVELS_MAX: u32 = 1 << 25;
/// Tick ranges of a symbol at most. The tables of MiFID II have 19.
pub const RANGES_MAX: usize = 64;

/// From `from` on, up to the next range of the symbol, prices are multiples of `tick`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct TickRange {
    /// Symbol.
    pub locate: Locate,
    /// Lowest price of the range, a multiple of its tick and of the tick before it.
    pub from: Price,
    /// Price step, in price units (100 = 0.01), at least 1.
    pub tick: u32,
}

/// Admitted prices of one symbol, from 0 on.
#[derive(Clone, Debug)]
pub struct Ladder {
    tick: u32,
    /// (2^64 - 1) / `tick`: a multiplication by it is faster than a division.
    inverse: u64,
    /// Empty with one tick for all prices.
    steps: Box<[Step]>,
}

#[derive(Clone, Copy, Debug)]
struct Step {
    from: u32,
    tick: u32,
    /// Level of `from`.
    level: u32,
}

impl Ladder {
    /// Multiples of `tick`, at least 1; with `ranges` of one symbol, ascending and sound, theirs. The first range also
    /// holds below its first price. Allocates.
    pub fn new(tick: u32, ranges: &[TickRange]) -> Ladder {
        let mut steps: Vec<Step> = Vec::with_capacity(ranges.len());
        for range in ranges {
            let step = match steps.last() {
                None => Step { from: 0, tick: range.tick, level: 0 },
                Some(below) => {
                    let level = below.level + (range.from.0 - below.from) / below.tick;
                    Step { from: range.from.0, tick: range.tick, level }
                }
            };
            steps.push(step);
        }
        Ladder { tick, inverse: u64::MAX / u64::from(tick.max(1)), steps: steps.into() }
    }

    /// Level of an admitted price; `None` between two of them.
    #[inline(always)]
    pub fn level(&self, price: Price) -> Option<u32> {
        if !self.steps.is_empty() {
            return self.level_in_range(price);
        }
        // Exactly price / tick: the product is below (price + 1) / tick by less than 1 / tick.
        let level = ((u128::from(self.inverse) * (u128::from(price.0) + 1)) >> 64) as u32;
        (level.wrapping_mul(self.tick) == price.0).then_some(level)
    }

    #[inline(never)]
    fn level_in_range(&self, price: Price) -> Option<u32> {
        let step = self.step(|step| step.from <= price.0);
        let above = price.0 - step.from;
        above.is_multiple_of(step.tick).then(|| step.level + above / step.tick)
    }

    /// Highest level whose price is not above `price`.
    pub fn floor(&self, price: Price) -> u32 {
        if self.steps.is_empty() {
            return price.0 / self.tick;
        }
        let step = self.step(|step| step.from <= price.0);
        step.level + (price.0 - step.from) / step.tick
    }

    /// Lowest level whose price is not below `price`.
    pub fn ceil(&self, price: Price) -> u32 {
        let floor = self.floor(price);
        if self.price(floor) == price { floor } else { floor + 1 }
    }

    /// Price of a level that is not above that of [`Price::MAX`].
    #[inline(always)]
    pub fn price(&self, level: u32) -> Price {
        if self.steps.is_empty() { Price(level * self.tick) } else { self.price_in_range(level) }
    }

    #[inline(never)]
    fn price_in_range(&self, level: u32) -> Price {
        let step = self.step(|step| step.level <= level);
        Price(step.from + (level - step.level) * step.tick)
    }

    /// The tick at `price`, and the range of prices that has it.
    pub fn tick_at(&self, price: Price) -> (Price, RangeInclusive<Price>) {
        if self.steps.is_empty() {
            return (Price(self.tick), Price(0)..=Price::MAX);
        }
        let next = self.steps.partition_point(|step| step.from <= price.0);
        let Step { from, tick, .. } = self.steps[next - 1];
        let to = self.steps.get(next).map_or(Price::MAX, |above| Price(above.from - 1));
        (Price(tick), Price(from)..=to)
    }

    /// The highest admitted price that a book can have.
    pub fn top(&self) -> Price {
        self.price(self.floor(Price::MAX).min(LEVELS_MAX))
    }

    /// The last step that is `at_or_below`; the first one always is.
    fn step(&self, at_or_below: impl Fn(&Step) -> bool) -> Step {
        self.steps[self.steps.partition_point(at_or_below) - 1]
    }

    /// Lowest and highest price of a band of `percent` (in 1/10,000 %) around `reference`, inside `lowest..=highest`,
    /// which are admitted prices. Rounded away from the reference, so that at least one price is inside.
    pub fn band(
        &self,
        (lowest, highest): (Price, Price),
        reference: Price,
        percent: u32,
    ) -> (Price, Price) {
        const WHOLE: u64 = 1_000_000;
        let centre = u64::from(reference.clamp(lowest, highest).0);
        let percent = u64::from(percent);
        let low = centre * WHOLE.saturating_sub(percent) / WHOLE;
        let high = (centre * (WHOLE + percent)).div_ceil(WHOLE).min(u64::from(highest.0));
        let low = self.price(self.floor(Price(low as u32))); // below `centre`
        let high = self.price(self.ceil(Price(high as u32)));
        (low.max(lowest), high.min(highest))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ladder(ranges: &[(u32, u32)]) -> Ladder {
        let range = |&(from, tick)| TickRange { locate: Locate(1), from: Price(from), tick };
        let ranges: Vec<TickRange> = ranges.iter().map(range).collect();
        Ladder::new(ranges.first().map_or(25, |range| range.tick), &ranges)
    }

    #[test]
    fn levels_count_the_admitted_prices() {
        for ranges in [&[][..], &[(1, 1), (100, 20), (200, 50)], &[(0, 5), (10, 2), (30, 10)]] {
            let ladder = ladder(ranges);
            let tick = |price| {
                let below = ranges.iter().rfind(|(from, _)| *from <= price);
                below.or(ranges.first()).map_or(25, |(_, tick)| *tick)
            };
            let mut next = 0;
            for price in 0..1_000 {
                let admitted = price % tick(price) == 0;
                assert_eq!(ladder.level(Price(price)), admitted.then_some(next), "{price}");
                assert_eq!(ladder.ceil(Price(price)), next, "{price}");
                if admitted {
                    assert_eq!(ladder.price(next), Price(price));
                    next += 1;
                }
                assert_eq!(ladder.floor(Price(price)), next - 1, "{price}");
            }
        }
    }

    #[test]
    fn the_inverse_of_a_tick_divides_exactly() {
        for tick in [1, 2, 3, 7, 100, 641, 65_535, 65_536, 1 << 31, u32::MAX - 1, u32::MAX] {
            let ladder = Ladder::new(tick, &[]);
            for multiple in [0, tick, Price::MAX.0 / tick * tick, u32::MAX / tick * tick] {
                for price in multiple.saturating_sub(300)..=multiple.saturating_add(300) {
                    let level = price.is_multiple_of(tick).then_some(price / tick);
                    assert_eq!(ladder.level(Price(price)), level, "{price} / {tick}");
                }
            }
        }
    }

    #[test]
    fn a_band_holds_a_price_at_least() {
        let penny = ladder(&[(1, 1), (10_000, 100)]);
        let all = (Price(1), Price(2_000_000));
        let band = |reference, percent| {
            let (low, high) = penny.band(all, Price(reference), percent);
            (low.0, high.0)
        };
        assert_eq!(band(1_000_000, 100_000), (900_000, 1_100_000));
        // 9.9995 to 10.0005, and 0.0001 either way.
        assert_eq!(band(100_000, 50), (99_900, 100_100));
        assert_eq!(band(1, 100_000), (1, 2));
        assert_eq!(band(10_050, 1), (10_000, 10_100));
        assert_eq!(band(5_000, 10_000_000), (1, 55_000));
        // A reference that the limits no longer hold.
        assert_eq!(band(9_000_000, 100_000), (1_800_000, 2_000_000));
        let dearest = Price::MAX;
        let (low, high) = ladder(&[]).band((Price(25), Price(1_999_999_900)), dearest, 1_000_000);
        assert_eq!((low, high), (Price(25), dearest));
    }
}
