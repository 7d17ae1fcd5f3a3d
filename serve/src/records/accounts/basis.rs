//! The average price of the shares that an account holds of one symbol.
//!
//! It is a moving average: a purchase moves it, a sale does not, and a purchase at 0 shares sets it. A day's log does not
//! say what the shares of the morning have cost, so a day's [`Basis`] is a function of that price. Days can thus be read in
//! any order, and the evening's average is exactly that of the next morning.

use rialto::types::*;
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

impl Basis {
    /// An account that has `held` shares buys `shares` more. O(1).
    pub fn buy(&mut self, held: u64, price: Price, shares: Quantity) {
        self.deposit(held, Some(price), shares.0.into());
    }

    /// Deposited shares count as bought at `last`, the day's last price. Before the first trade the average stays. O(1).
    pub fn deposit(&mut self, held: u64, last: Option<Price>, shares: u64) {
        let Some(price) = last else { return };
        let (held, shares) = (u128::from(held), u128::from(shares));
        let all = (held + shares).max(1);
        // Lies between two values that fit.
        let mean = |old: u64, new: u64| {
            ((u128::from(old) * held + u128::from(new) * shares + all / 2) / all) as u64
        };
        self.kept = mean(self.kept, 0);
        self.paid.0 = mean(self.paid.0, Average::from(price).0);
    }

    /// An account that has `held` shares gives back `shares` of a busted purchase. The average is then as without that
    /// purchase, unless shares were sold since. O(1).
    pub fn take_back(&mut self, held: u64, price: Price, shares: Quantity) {
        let (held, shares) = (u128::from(held), u128::from(shares.0));
        let Some(left) = held.checked_sub(shares).filter(|left| *left > 0) else { return };
        let without = |mean: u64, of_purchase: u64| {
            let sum = (u128::from(mean) * held).saturating_sub(u128::from(of_purchase) * shares);
            u64::try_from((sum + left / 2) / left).unwrap_or(u64::MAX)
        };
        self.kept = without(self.kept, 0).min(1 << WEIGHT_PLACES);
        self.paid.0 = without(self.paid.0, Average::from(price).0);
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
        basis.buy(10, Price(20_0000), Quantity(20));
        assert_eq!(cost(basis, Some(10_0000), 1), Some(16_6667));
        assert_eq!(cost(basis, Some(10_0000), 30), Some(500_0000));
        assert_eq!(cost(basis, None, 30), None);
        basis.buy(30, Price(90_0000), Quantity(7));
        basis.take_back(37, Price(90_0000), Quantity(7));
        assert_eq!(cost(basis, Some(10_0000), 30), Some(500_0000));
        // All were sold.
        basis.buy(0, Price(7_0000), Quantity(5));
        assert_eq!(
            [None, Some(10_0000)].map(|morning| cost(basis, morning, 5)),
            [Some(35_0000); 2]
        );
    }
}
