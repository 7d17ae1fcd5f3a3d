//! The splits of the index's symbols, so that a split changes no company's part of the index.
//!
//! A configured weight counts the shares of the day on which it was written. Consumes the weights and the splits since; produces
//! the day's weights.

use super::{Breakers, Trading};
use rialto_base::types::Locate;

/// The shares that `old` shares have become by one split or several. Neither number is 0.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct SplitRatio {
    /// Shares afterwards.
    pub new: u32,
    /// Shares before.
    pub old: u32,
}

fn gcd(mut a: u64, mut b: u64) -> u64 {
    while b != 0 {
        (a, b) = (b, a % b);
    }
    a
}

/// What makes 32 bits of each of some numbers, whose largest is `most`.
fn divisor(most: u128) -> u128 {
    most.div_ceil(u32::MAX.into()).max(1)
}

impl SplitRatio {
    /// Of a symbol that was never split.
    pub const NONE: SplitRatio = SplitRatio { new: 1, old: 1 };

    /// This one followed by `next`, in lowest terms. It is rounded only if those have more than 32 bits.
    pub fn then(self, next: SplitRatio) -> SplitRatio {
        let new = u64::from(self.new) * u64::from(next.new);
        let old = u64::from(self.old) * u64::from(next.old);
        let [new, old] = [new, old].map(|shares| u128::from(shares / gcd(new, old)));
        let [new, old] = [new, old].map(|shares| (shares / divisor(new.max(old))).max(1) as u32);
        SplitRatio { new, old }
    }
}

impl Trading {
    /// The entry of [`Trading::splits`] for a symbol.
    pub fn split_of(&self, locate: Locate) -> SplitRatio {
        let found = self.splits.binary_search_by_key(&locate, |entry| entry.0);
        found.map_or(SplitRatio::NONE, |at| self.splits[at].1)
    }

    /// The breakers with the weights that the splits have left. The index is a ratio, so all weights are scaled alike to
    /// whole numbers of 32 bits. Allocates.
    pub fn breakers_after_splits(&self) -> Option<Breakers> {
        let mut breakers = self.breakers.clone()?;
        let denominator = self.splits.iter().fold(1, |so_far: u64, (_, split)| {
            let old = u64::from(split.old);
            (so_far / gcd(so_far, old) * old).min(u32::MAX.into())
        });
        let scaled = |&(locate, weight): &(Locate, u32)| {
            let SplitRatio { new, old } = self.split_of(locate);
            u128::from(weight) * u128::from(new) * u128::from(denominator) / u128::from(old)
        };
        let divisor = divisor(breakers.weights.iter().map(scaled).max().unwrap_or(0));
        for entry in &mut breakers.weights {
            entry.1 = (scaled(entry) / divisor).max(1) as u32;
        }
        Some(breakers)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn weights_keep_their_proportions() {
        let ratio = |new, old| SplitRatio { new, old };
        let most = u32::MAX;
        for (weights, splits, expected) in [
            ([100, 50], [ratio(2, 1), SplitRatio::NONE], [200, 50]),
            ([1, 1], [ratio(1, 10), SplitRatio::NONE], [1, 10]),
            ([5, 7], [ratio(3, 2), ratio(1, 3)], [45, 14]),
            ([most, 1_000], [ratio(4, 1), SplitRatio::NONE], [most, 250]),
            ([most, 1], [ratio(most, 1), ratio(1, most)], [most, 1]),
        ] {
            let locates = [Locate(1), Locate(2)].into_iter();
            let weights = locates.clone().zip(weights).collect();
            let trading = Trading {
                breakers: Some(Breakers { weights, ..Breakers::default() }),
                splits: locates.zip(splits).collect(),
                ..Trading::default()
            };
            let weights = trading.breakers_after_splits().unwrap().weights;
            assert_eq!([weights[0].1, weights[1].1], expected);
        }
        assert_eq!(ratio(3, 2).then(ratio(4, 1)), ratio(6, 1));
        assert_eq!(ratio(10, 1).then(ratio(1, 10)), SplitRatio::NONE);
        assert_eq!(ratio(most, 1).then(ratio(2, 7)), ratio(most, 3));
    }
}
