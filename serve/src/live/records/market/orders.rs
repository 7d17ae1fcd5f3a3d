//! The table of the orders that the feed shows, by arena slot; and what each event changes at which price.

use rialto_base::types::*;
use rialto_exchange::event::{Event, EventBody};
use rialto_replay::tracker::Slots;
use serde::{Deserialize, Serialize};

/// One resting order, as far as the books need it.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct Resting {
    pub price: Price,
    pub open: Quantity,
    pub locate: Locate,
    pub side: Side,
}

/// What one resting order changes at its price.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Change {
    /// Symbol.
    pub locate: Locate,
    /// Side.
    pub side: Side,
    /// Price.
    pub price: Price,
    /// Shares that come or go.
    pub shares: Quantity,
    /// What happens.
    pub kind: ChangeKind,
}

/// See [`Change`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ChangeKind {
    /// The order comes.
    Added,
    /// It loses shares, and some are left.
    Reduced,
    /// It loses its last shares.
    Gone,
}

/// 24 bytes for each order that the exchange can hold.
#[derive(Serialize, Deserialize)]
pub struct Orders(Slots<Resting>);

impl Orders {
    /// `orders_max`: as Genesis has it.
    pub fn new(orders_max: u32) -> Orders {
        Orders(Slots::new(orders_max))
    }

    /// Takes the next event, and tells what it changes: the removal of a replaced order first.
    pub fn apply(&mut self, event: &Event, mut on_change: impl FnMut(Change)) {
        // Reports have what is hidden.
        if event.head.feed == 0 {
            return;
        }
        let added = match &event.body {
            EventBody::Accepted(e) if e.on_book == 1 => {
                (e.order_ref, e.locate, e.side, e.price, e.quantity)
            }
            EventBody::Rested(e) => (e.order_ref, e.locate, e.side, e.price, e.quantity),
            EventBody::Executed(e) => return self.reduce(e.order_ref, e.quantity, on_change),
            EventBody::Traded(e) => return self.reduce(e.order_ref, e.quantity, on_change),
            EventBody::Withdrawn(e) => return self.reduce(e.order_ref, e.decrement, on_change),
            EventBody::Canceled(e) if e.was_resting == 1 => {
                return self.reduce(e.order_ref, e.decrement, on_change);
            }
            EventBody::Replaced(e) => {
                self.reduce(e.old_ref, Quantity(u32::MAX), &mut on_change);
                if e.on_book != 1 {
                    return;
                }
                (e.order_ref, e.locate, e.side, e.price, e.quantity)
            }
            _ => return,
        };
        let (order_ref, locate, side, price, shares) = added;
        if self.0.put(order_ref, Resting { price, open: shares, locate, side }).is_some() {
            on_change(Change { locate, side, price, shares, kind: ChangeKind::Added });
        }
    }

    /// Takes shares off a resting order; without any left it is gone.
    fn reduce(&mut self, order_ref: OrderRef, by: Quantity, mut on_change: impl FnMut(Change)) {
        let Some(order) = self.0.get_mut(order_ref).filter(|order| order.open.0 > 0) else {
            return;
        };
        let shares = Quantity(by.0.min(order.open.0));
        order.open.0 -= shares.0;
        let Resting { locate, side, price, open, .. } = *order;
        let kind = if open.0 == 0 { ChangeKind::Gone } else { ChangeKind::Reduced };
        on_change(Change { locate, side, price, shares, kind });
    }
}
