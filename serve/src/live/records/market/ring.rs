//! The newest values of a kind, up to a fixed number.

use serde::de::Error;
use serde::{Deserialize, Deserializer, Serialize};

/// Reserved at the start; the kernel gives the memory as it is used. A ring from a saved state grows with its values
/// instead, so that a length in a file cannot reserve memory.
#[derive(Debug, Serialize)]
pub struct Ring<T> {
    values: Vec<T>,
    length_max: usize,
    /// Index of the oldest value once the ring is full.
    oldest: usize,
}

impl<T: Copy> Ring<T> {
    /// Keeps the newest `length_max` values, at least one.
    pub fn new(length_max: usize) -> Ring<T> {
        let length_max = length_max.max(1);
        Ring { values: Vec::with_capacity(length_max), length_max, oldest: 0 }
    }

    /// Adds the newest value; in a full ring it takes the place of the oldest. Amortised O(1).
    pub fn push(&mut self, value: T) {
        if self.values.len() < self.length_max {
            self.values.push(value);
        } else {
            self.values[self.oldest] = value;
            self.oldest = (self.oldest + 1) % self.length_max;
        }
    }

    /// Values held.
    pub fn len(&self) -> usize {
        self.values.len()
    }

    /// True before the first value.
    pub fn is_empty(&self) -> bool {
        self.values.is_empty()
    }

    /// True when older values were dropped, or the next one will drop the oldest.
    pub fn is_full(&self) -> bool {
        self.values.len() == self.length_max
    }

    /// The value at `index`, counted from the oldest.
    pub fn get(&self, index: usize) -> Option<&T> {
        let (newer, older) = self.values.split_at(self.oldest);
        older.get(index).or_else(|| newer.get(index.checked_sub(older.len())?))
    }

    /// The same, to change it.
    pub fn get_mut(&mut self, index: usize) -> Option<&mut T> {
        let (newer, older) = self.values.split_at_mut(self.oldest);
        older.iter_mut().chain(newer).nth(index)
    }

    /// Takes out the value at `index`, which is below the length. O(length).
    pub fn remove(&mut self, index: usize) {
        self.values.rotate_left(std::mem::take(&mut self.oldest));
        self.values.remove(index);
    }

    /// The newest value.
    pub fn last(&self) -> Option<&T> {
        self.get(self.len().checked_sub(1)?)
    }

    /// The newest value, to change it.
    pub fn last_mut(&mut self) -> Option<&mut T> {
        let last = match self.oldest {
            0 => self.values.len().checked_sub(1)?,
            oldest => oldest - 1,
        };
        self.values.get_mut(last)
    }

    /// All, oldest first; reversible.
    pub fn iter(&self) -> impl DoubleEndedIterator<Item = &T> {
        let (newer, older) = self.values.split_at(self.oldest);
        older.iter().chain(newer)
    }

    /// Index of the first value for which `before` is false, where it is true for all older ones.
    /// O(log length).
    pub fn partition_point(&self, mut before: impl FnMut(&T) -> bool) -> usize {
        let (newer, older) = self.values.split_at(self.oldest);
        match older.partition_point(&mut before) {
            all if all == older.len() => all + newer.partition_point(before),
            some => some,
        }
    }
}

impl<'de, T: Deserialize<'de>> Deserialize<'de> for Ring<T> {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        let (values, length_max, oldest): (Vec<T>, usize, usize) = Deserialize::deserialize(from)?;
        let is_filling = values.len() < length_max && oldest == 0;
        let is_full = values.len() == length_max && oldest < length_max;
        let ring = (is_filling || is_full).then_some(Ring { values, length_max, oldest });
        ring.ok_or_else(|| D::Error::custom("the lengths of a ring contradict each other"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::disk::saved::{decode, encode};

    #[test]
    fn saved_lengths_are_checked_and_reserve_nothing() {
        let load = |values: &[u64], length_max: usize, oldest: usize| {
            decode::<Ring<u64>>(&encode(&(values, length_max, oldest)))
        };
        assert!(load(&[], 0, 0).is_none() && load(&[1, 2], 1, 0).is_none());
        assert!(load(&[1, 2], 2, 2).is_none() && load(&[1, 2], 3, 1).is_none());
        assert!(load(&[1, 2], usize::MAX, 0).unwrap().values.capacity() < 100);
    }

    #[test]
    fn a_ring_keeps_the_newest_in_order() {
        let mut ring = Ring::new(3);
        assert!(ring.is_empty() && ring.last().is_none() && ring.last_mut().is_none());
        for n in 1..=7 {
            ring.push(n);
            let kept: Vec<i32> = ring.iter().copied().collect();
            let expected: Vec<i32> = ((n - 2).max(1)..=n).collect();
            assert_eq!(kept, expected);
            assert_eq!(ring.last(), Some(&n));
            assert_eq!(ring.last_mut().copied(), Some(n));
            assert_eq!(ring.get(0), expected.first());
            assert_eq!(ring.get(3), None);
            ring = decode(&encode(&ring)).unwrap();
            assert!(ring.iter().eq(&expected) && ring.is_full() == (n >= 3));
            for bound in 0..=8 {
                let found = ring.partition_point(|&value| value < bound);
                assert_eq!(found, expected.iter().filter(|&&value| value < bound).count());
            }
        }
    }
}
