//! The average price of the shares that an account holds of one symbol.
//!
//! It is a moving average: a purchase moves it, a sale does not, and a purchase at 0 shares sets it. A day's log does not
//! say what the shares of the morning have cost, so a day's [`Basis`] is a function of that price. Days can thus be read in
//! any order, and the evening's average is exactly that of the next morning.

use rialto_base::types::*;
use serde::{Deserialize, Serialize};

/// Binary places of an [`Average`].
const PLACES: u32 = 32;
/// Binary places of [`Basis::kept`].
const WEIGHT_PLACES: u32 = 62;

/// A price in 1/10,000 with 32 binary places, so that rounding does not add up over many purchases.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Average(u64);

impl From<Price> for Average {
    fn from(price: Price) -> Average {
        Average(u64::from(price.0) << PLACES)
    }
}

impl Average {
    /// After `old` shares have become `new` shares.
    pub fn split(self, new: u32, old: u32) -> Average {
        let average = u128::from(self.0) * u128::from(old) / u128::from(new.max(1));
        Average(u64::try_from(average).unwrap_or(u64::MAX))
    }

    /// What so many shares have cost, in 1/10,000, rounded half up.
    pub fn times(self, shares: u64) -> u64 {
        let cost = (u128::from(self.0) * u128::from(shares) + (1 << (PLACES - 1))) >> PLACES;
        u64::try_from(cost).unwrap_or(u64::MAX)
    }
}

/// What a day's purchases have made of the morning's average: `kept` x that average + `paid`.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Basis {
    /// 0 to 1, with 62 binary places.
    kept: u64,
    paid: Average,
}

impl Default for Basis {
    fn default() -> Basis {
        Basis { kept: 1 << WEIGHT_PLACES, paid: Average(0) }
    }
}

/// Shares that come into an account or leave it.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Move {
    /// Below 0 they leave.
    pub shares: i64,
    /// What those that come have cost; `None` = the average stays. A deposit counts at the day's last price.
    pub price: Option<Price>,
}

impl Move {
    /// One side of a match.
    pub fn of(side: Side, price: Price, shares: Quantity) -> Move {
        match side {
            Side::Buy => Move { shares: shares.0.into(), price: Some(price) },
            Side::Sell => Move { shares: -i64::from(shares.0), price: None },
        }
    }
}

/// The shares of one symbol after some moves. A busted match is left out of these, as if it had never been made.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Holding {
    /// Below 0 between the sale of shares whose purchase is busted and the next purchase.
    pub shares: i64,
    /// What the moves have made of the average.
    pub basis: Basis,
}

impl Holding {
    /// In the morning.
    pub fn of(shares: u64) -> Holding {
        Holding { shares: shares.cast_signed(), basis: Basis::default() }
    }

    /// O(1).
    pub fn apply(&mut self, Move { shares, price }: Move) {
        if let Some(price) = price {
            self.basis.buy(self.shares.max(0).unsigned_abs(), price, shares.unsigned_abs());
        }
        self.shares = self.shares.saturating_add(shares);
    }
}

impl Basis {
    /// An account that has `held` shares buys `shares` more.
    fn buy(&mut self, held: u64, price: Price, shares: u64) {
        let (held, shares) = (u128::from(held), u128::from(shares));
        let all = (held + shares).max(1);
        // Lies between two values that fit.
        let mean = |old: u64, new: u64| {
            ((u128::from(old) * held + u128::from(new) * shares + all / 2) / all) as u64
        };
        self.kept = mean(self.kept, 0);
        self.paid.0 = mean(self.paid.0, Average::from(price).0);
    }

    /// The average now. `None` = it depends on that of the morning, which is not known.
    pub fn average(self, morning: Option<Average>) -> Option<Average> {
        let morning = morning.or((self.kept == 0).then(Average::default))?;
        let kept = (u128::from(morning.0) * u128::from(self.kept)) >> WEIGHT_PLACES;
        Some(Average(u64::try_from(kept).ok()?.saturating_add(self.paid.0)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_purchase_weighs_against_the_shares_that_are_held() {
        let mut basis = Basis::default();
        let cost = |basis: Basis, morning: Option<u32>, shares| {
            basis.average(morning.map(|price| Price(price).into())).map(|mean| mean.times(shares))
        };
        assert_eq!(cost(basis, None, 1), None);
        assert_eq!(cost(basis, Some(10_0000), 100), Some(1000_0000));
        // 90 of the morning's 100 shares were sold.
        basis.buy(10, Price(20_0000), 20);
        assert_eq!(cost(basis, Some(10_0000), 1), Some(16_6667));
        assert_eq!(cost(basis, Some(10_0000), 30), Some(500_0000));
        assert_eq!(cost(basis, None, 30), None);
        // All were sold.
        basis.buy(0, Price(7_0000), 5);
        assert_eq!(
            [None, Some(10_0000)].map(|morning| cost(basis, morning, 5)),
            [Some(35_0000); 2]
        );
    }
}
