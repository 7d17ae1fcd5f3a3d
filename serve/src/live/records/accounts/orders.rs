//! The orders that are kept of one account: each in a slot, and listed by the event that made it.
//!
//! An order never moves, and every change is O(1). For that, a list keeps the entries of orders that have left it until they are
//! half of it. Must not know which orders are kept, or why.

use super::Order;
use rialto_base::types::{Nanos, Seq};
use serde::{Deserialize, Serialize};
use std::ops::Range;

/// A list may have so many more stale entries than others, so that a short one is not swept at each change.
const STALE_MIN: usize = 32;

/// Where an order is. A later order can get the slot of one that was removed.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(super) struct Slot(u32);

/// What a slot holds. Apart from the order, so that a sweep reads little memory.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
enum Holds {
    Nothing,
    /// The order of this event, which is listed as open.
    Open(Seq),
    Other(Seq),
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
struct Entry {
    seq: Seq,
    created: Nanos,
    slot: Slot,
}

impl Entry {
    fn is_open(&self, holds: &[Holds]) -> bool {
        holds[self.slot.0 as usize] == Holds::Open(self.seq)
    }

    fn is_kept(&self, holds: &[Holds]) -> bool {
        self.is_open(holds) || holds[self.slot.0 as usize] == Holds::Other(self.seq)
    }
}

/// Oldest first.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct List {
    entries: Vec<Entry>,
    /// Entries that are not stale.
    count: usize,
}

impl List {
    fn push(&mut self, entry: Entry) {
        self.entries.push(entry);
        self.count += 1;
    }

    /// One more entry is stale.
    fn note_stale(&mut self, is_current: impl Fn(&Entry) -> bool) {
        self.count -= 1;
        if self.entries.len() > 2 * self.count + STALE_MIN {
            self.entries.retain(is_current);
        }
    }

    fn range(&self, seqs: Range<Seq>) -> &[Entry] {
        let before = &self.entries[..self.entries.partition_point(|entry| entry.seq < seqs.end)];
        &before[before.partition_point(|entry| entry.seq < seqs.start)..]
    }
}

/// See the module's head.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Orders {
    /// By slot.
    orders: Vec<Order>,
    holds: Vec<Holds>,
    free: Vec<Slot>,
    all: List,
    open: List,
}

impl Orders {
    /// The events of all orders.
    pub const ALL: Range<Seq> = Seq(0)..Seq(u64::MAX);

    /// Takes an order that is newer than all others. `is_open`: it is listed as open until [`Orders::close`].
    pub fn add(&mut self, order: &Order, is_open: bool) -> Slot {
        let seq = order.created_seq;
        let holds = if is_open { Holds::Open(seq) } else { Holds::Other(seq) };
        let slot = self.free.pop().unwrap_or(Slot(self.orders.len() as u32));
        if let Some(place) = self.orders.get_mut(slot.0 as usize) {
            *place = *order;
            self.holds[slot.0 as usize] = holds;
        } else {
            self.orders.push(*order);
            self.holds.push(holds);
        }
        let entry = Entry { seq, created: order.created, slot };
        self.all.push(entry);
        if is_open {
            self.open.push(entry);
        }
        slot
    }

    /// Takes an order off the list of open ones, if it is there.
    pub fn close(&mut self, slot: Slot) {
        if let Holds::Open(seq) = self.holds[slot.0 as usize] {
            self.holds[slot.0 as usize] = Holds::Other(seq);
            self.open.note_stale(|entry| entry.is_open(&self.holds));
        }
    }

    /// Frees a slot, and returns the order that it had.
    pub fn remove(&mut self, slot: Slot) -> Option<&Order> {
        self.get(slot)?;
        self.close(slot);
        self.holds[slot.0 as usize] = Holds::Nothing;
        self.all.note_stale(|entry| entry.is_kept(&self.holds));
        self.free.push(slot);
        self.orders.get(slot.0 as usize)
    }

    pub fn get(&self, Slot(at): Slot) -> Option<&Order> {
        (*self.holds.get(at as usize)? != Holds::Nothing).then(|| &self.orders[at as usize])
    }

    pub fn get_mut(&mut self, Slot(at): Slot) -> Option<&mut Order> {
        (*self.holds.get(at as usize)? != Holds::Nothing).then(|| &mut self.orders[at as usize])
    }

    pub fn open_count(&self) -> usize {
        self.open.count
    }

    /// The orders that the events `seqs` have made, oldest first: all, or only the open ones. O(log orders) until the first.
    pub fn range(
        &self,
        seqs: Range<Seq>,
        only_open: bool,
    ) -> impl DoubleEndedIterator<Item = &Order> {
        let list = if only_open { &self.open } else { &self.all };
        let is_current = if only_open { Entry::is_open } else { Entry::is_kept };
        let entries = list.range(seqs).iter().filter(move |entry| is_current(entry, &self.holds));
        entries.map(|entry| &self.orders[entry.slot.0 as usize])
    }

    /// All orders with their slots, in no order.
    pub fn slots(&self) -> impl Iterator<Item = (Slot, &Order)> {
        (0..self.orders.len() as u32).filter_map(|at| Some((Slot(at), self.get(Slot(at))?)))
    }

    /// An event such that the orders before it were created before `time`, and no others. O(log orders).
    pub fn first_since(&self, time: Nanos) -> Seq {
        let entries = &self.all.entries;
        let first = entries.get(entries.partition_point(|entry| entry.created < time));
        first.map_or(Orders::ALL.end, |entry| entry.seq)
    }

    /// False if it names a slot that it does not have, as after a state was damaged.
    pub fn is_sound(&self) -> bool {
        let entries = self.all.entries.iter().chain(&self.open.entries);
        let mut slots = entries.map(|entry| &entry.slot).chain(&self.free);
        self.holds.len() == self.orders.len() && slots.all(|at| (at.0 as usize) < self.orders.len())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::live::records::accounts::{DayCode, OrderId, OrderKey, Terms};
    use rialto_base::types::*;
    use std::collections::BTreeMap;

    fn order(seq: u64) -> Order {
        let key = OrderKey { session: SessionSlot(0), urn: Urn(seq as u32) };
        let terms = Terms {
            symbol: Symbol::BLANK,
            side: Some(Side::Buy),
            price: Price(1),
            shares: Quantity(1),
            lifetime: None,
            kind: Default::default(),
            short: None,
        };
        let id = OrderId { day: DayCode::of_name("2026-03-06"), key };
        Order::new((Seq(seq), Nanos(seq / 3)), id, terms)
    }

    #[test]
    fn its_lists_are_those_of_a_sorted_map_and_stay_as_short() {
        let (mut orders, mut model) = (Orders::default(), BTreeMap::new());
        for seq in 1..5_000u64 {
            let is_open = seq % 5 != 0;
            model.insert(seq, (orders.add(&order(seq), is_open), is_open));
            // Some orders of the last 200, scattered.
            let [closed, removed] = [37, 101].map(|step| seq.saturating_sub(seq * step % 199));
            if let Some((slot, is_open)) = model.get_mut(&closed) {
                orders.close(*slot);
                *is_open = false;
            }
            if let Some((slot, _)) = model.remove(&removed) {
                assert_eq!(orders.remove(slot), Some(&order(removed)));
                assert_eq!(orders.remove(slot), None);
            }
            if seq % 50 != 0 {
                continue;
            }
            let time = seq / 4;
            for only_open in [false, true] {
                let listed = orders.range(orders.first_since(Nanos(time))..Seq(seq), only_open);
                let expected = model.range(3 * time..seq).filter(|(_, of)| of.1 || !only_open);
                assert!(listed.map(|order| order.created_seq.0).eq(expected.map(|(seq, _)| *seq)));
            }
            let open = model.values().filter(|(_, is_open)| *is_open).count();
            assert_eq!((orders.open_count(), orders.slots().count()), (open, model.len()));
            assert!(orders.all.entries.len() <= 2 * model.len() + STALE_MIN);
            assert!(orders.open.entries.len() <= 2 * open + STALE_MIN);
        }
        assert!(
            orders.is_sound() && model.len() < 4_000 && orders.orders.len() < model.len() + 200
        );
    }
}
