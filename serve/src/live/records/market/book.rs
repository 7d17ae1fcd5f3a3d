//! One symbol's book by price, and which prices changed lately.

use super::{Change, ChangeKind, Ring};
use rialto_base::types::*;
use serde::{Deserialize, Serialize};
use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};

/// Shares and orders at one price.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Level {
    /// Open shares of all its orders; 0 = there is no order at this price.
    pub shares: u64,
    /// Orders.
    pub orders: u32,
}

/// A price at which something changed.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
struct Touched {
    seq: Seq,
    key: Key,
    side: Side,
}

/// Prices of a side so that the best one is the smallest: bids are turned round.
type Key = u32;

fn key(side: Side, price: Price) -> Key {
    match side {
        Side::Buy => !price.0,
        Side::Sell => price.0,
    }
}

/// The price of a key: [`key`] is its own inverse.
fn price(side: Side, key: Key) -> Price {
    Price(self::key(side, Price(key)))
}

/// Bids and offers.
#[derive(Serialize, Deserialize)]
pub struct Book {
    sides: [BTreeMap<Key, Level>; 2],
    touched: Ring<Touched>,
    /// Event of the newest change that `touched` has dropped.
    forgotten: Seq,
    changed: Seq,
    top_changed: Seq,
}

impl Book {
    /// Remembers the newest `touched_max` changes.
    pub fn new(touched_max: usize) -> Book {
        Book {
            sides: Default::default(),
            touched: Ring::new(touched_max),
            forgotten: Seq(0),
            changed: Seq(0),
            top_changed: Seq(0),
        }
    }

    /// Event of the newest change.
    pub fn changed(&self) -> Seq {
        self.changed
    }

    /// Event of the newest change of a best price, or of the shares there.
    pub fn top_changed(&self) -> Seq {
        self.top_changed
    }

    /// Levels of a side, best first.
    pub fn levels(&self, side: Side) -> impl Iterator<Item = (Price, Level)> + '_ {
        self.sides[side.index()].iter().map(move |(&key, &level)| (price(side, key), level))
    }

    /// The best level of a side. O(log levels).
    pub fn best(&self, side: Side) -> Option<(Price, Level)> {
        self.levels(side).next()
    }

    /// The levels that changed after event `seq` as they are now, best first, bids and offers; an empty level
    /// is gone. `None` when that is too long ago to be known: take all levels.
    pub fn changes(&self, seq: Seq) -> Option<[Vec<(Price, Level)>; 2]> {
        if seq < self.forgotten {
            return None;
        }
        let mut keys = [BTreeSet::new(), BTreeSet::new()];
        for touched in self.touched.iter().rev().take_while(|touched| touched.seq > seq) {
            keys[touched.side.index()].insert(touched.key);
        }
        Some([Side::Buy, Side::Sell].map(|side| {
            let now = |key: &Key| {
                let level = self.sides[side.index()].get(key).copied();
                (price(side, *key), level.unwrap_or_default())
            };
            keys[side.index()].iter().map(now).collect()
        }))
    }

    /// Takes the next change of its symbol, of event `seq`. Returns the shares at its price before and after it. O(log levels).
    pub fn change(&mut self, seq: Seq, change: &Change) -> [u64; 2] {
        let Change { side, kind, .. } = *change;
        let (key, shares) = (key(side, change.price), u64::from(change.shares.0));
        let before_and_after = match (self.sides[side.index()].entry(key), kind) {
            (entry, ChangeKind::Added) => {
                let level = entry.or_default();
                *level = Level { shares: level.shares + shares, orders: level.orders + 1 };
                [level.shares - shares, level.shares]
            }
            (Entry::Occupied(mut entry), _) => {
                let level = entry.get_mut();
                let before = level.shares;
                *level = Level {
                    shares: before - shares,
                    orders: level.orders - u32::from(kind == ChangeKind::Gone),
                };
                if level.orders == 0 {
                    entry.remove();
                }
                [before, before - shares]
            }
            (Entry::Vacant(_), _) => [0, 0],
        };
        self.touch(seq, side, key);
        before_and_after
    }

    fn touch(&mut self, seq: Seq, side: Side, key: Key) {
        if self.touched.is_full()
            && let Some(oldest) = self.touched.get(0)
        {
            self.forgotten = oldest.seq;
        }
        self.touched.push(Touched { seq, key, side });
        self.changed = seq;
        // Behind it: it is the best one, or was until it went.
        if self.sides[side.index()].first_key_value().is_none_or(|(&best, _)| key <= best) {
            self.top_changed = seq;
        }
    }
}
