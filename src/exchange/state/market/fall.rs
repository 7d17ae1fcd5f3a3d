//! The matches on which a symbol's price test rests, as state and snapshots keep them. `short_test` has the rules.

use crate::act::deeds::ShortTest;
use rialto_base::types::*;

layout! {
    /// A match that starts the price test, and all later ones that are as low. The test ends when none of them stands.
    pub struct Fall: 25 {
        /// Number of the first one.
        0 first: MatchNumber,
        /// How many of them stand. 0 = no match has started the test today, or an operator has decided since.
        8 matches: u64,
        /// They are at or below this price.
        16 threshold: Price,
        /// The price of all of them; 0 = they had several.
        20 price: Price,
        /// The state of the test before the first one.
        24 before: ShortTest,
    }
}

nested!(Fall);

impl Fall {
    pub(crate) const NONE: Fall = Fall {
        first: MatchNumber(0),
        matches: 0,
        threshold: Price(0),
        price: Price(0),
        before: ShortTest::Off,
    };

    /// True when it has counted this match.
    pub(crate) fn has(&self, (number, price): (MatchNumber, Price)) -> bool {
        self.matches > 0 && number.0 >= self.first.0 && price <= self.threshold
    }
}

/// What a [`Fall`] knows of the prices of its matches, in fixed space.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct FallPrices {
    /// The lowest one, or 0. It may be that of a busted match, while the others have several prices.
    pub(crate) lowest: Price,
    /// The sum of those that stand, and that of their squares. Both wrap. They show when all are equal.
    pub(crate) sums: [u64; 2],
}

impl FallPrices {
    pub(crate) const NONE: FallPrices = FallPrices { lowest: Price(0), sums: [0; 2] };

    pub(crate) fn add(&mut self, price: Price) {
        self.lowest = if self.lowest.0 == 0 { price } else { price.min(self.lowest) };
        let ([sum, squares], price) = (self.sums, u64::from(price.0));
        self.sums = [sum.wrapping_add(price), squares.wrapping_add(price * price)];
    }

    /// Takes out a busted match, after which `left` matches stand, at least one. Returns their price if they have only one.
    pub(crate) fn remove(&mut self, price: Price, left: u64) -> Option<Price> {
        let ([sum, squares], price) = (self.sums, u64::from(price.0));
        self.sums = [sum.wrapping_sub(price), squares.wrapping_sub(price * price)];
        let mean = u32::try_from(self.sums[0] / left).ok().filter(|&mean| mean > 0)?;
        let all = u64::from(mean).wrapping_mul(left);
        (self.sums == [all, all.wrapping_mul(mean.into())]).then(|| {
            self.lowest = Price(mean);
            self.lowest
        })
    }
}
