//! Something about each open order, by its arena slot: the low half of its reference, which the exchange reuses.

use rialto_base::types::OrderRef;
use serde::{Deserialize, Serialize};

/// As long as the exchange's own table at most. Each operation but [`Slots::iter`] is O(1).
#[derive(Serialize, Deserialize)]
pub struct Slots<T> {
    rows: Vec<Option<(OrderRef, T)>>,
    slots_max: usize,
}

impl<T> Slots<T> {
    /// `orders_max`: as Genesis has it. The table grows with the highest slot that was used.
    pub fn new(orders_max: u32) -> Slots<T> {
        // The exchange has one slot more, for the order that it works on, and later orders may rest there.
        Slots { rows: Vec::new(), slots_max: orders_max as usize + 1 }
    }

    /// Takes the place of whatever had that slot. `None` for a slot beyond the exchange's table: a damaged record must not
    /// take all memory.
    pub fn put(&mut self, order_ref: OrderRef, value: T) -> Option<&mut T> {
        let slot = slot(order_ref);
        if (self.rows.len()..self.slots_max).contains(&slot) {
            self.rows.resize_with(slot + 1, || None);
        }
        Some(&mut self.rows.get_mut(slot)?.insert((order_ref, value)).1)
    }

    /// What was put for this very order, unless its slot was taken since.
    pub fn get(&self, order_ref: OrderRef) -> Option<&T> {
        let (known, value) = self.rows.get(slot(order_ref))?.as_ref()?;
        (*known == order_ref).then_some(value)
    }

    /// As [`Slots::get`].
    pub fn get_mut(&mut self, order_ref: OrderRef) -> Option<&mut T> {
        let (known, value) = self.rows.get_mut(slot(order_ref))?.as_mut()?;
        (*known == order_ref).then_some(value)
    }

    /// The last order of each slot, by slot.
    pub fn iter(&self) -> impl Iterator<Item = &(OrderRef, T)> {
        self.rows.iter().flatten()
    }
}

fn slot(order_ref: OrderRef) -> usize {
    (order_ref.0 & 0xFFFF_FFFF) as usize
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn there_is_one_slot_more_than_open_orders() {
        let mut slots = Slots::new(2);
        let orders = [0, 1, 2, 3].map(|slot| OrderRef(7 << 32 | slot));
        orders.iter().for_each(|order_ref| _ = slots.put(*order_ref, 1));
        assert_eq!(
            orders.map(|order_ref| slots.get(order_ref).copied()),
            [Some(1), Some(1), Some(1), None]
        );
    }
}
