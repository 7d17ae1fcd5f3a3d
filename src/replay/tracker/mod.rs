//! The tracker: events as whole orders and their changes, for every program that reads the event log.
//!
//! [`Steps`] says what an event does to an order, and [`Order::apply`] does it. [`Tracker`] adds the table of all open
//! orders. A reader that keeps only some orders, or also those that have ended, uses the first two with a store of its own.
//! No I/O, no clock: the same events always give the same orders.

mod carryover;
mod kinds;
mod order;
mod slots;
mod steps;
mod totals;

pub use carryover::Carryover;
pub use kinds::{
    Conditions, Kind, NOT_CARRIED, cancel_words, canceled_by_text, liquidity_text, short_mark,
};
pub use order::{Fill, Order, Reason, Status, Step, Terms, long_text};
pub use rialto_base::wire::ouch::Lifetime;
pub use slots::Slots;
pub use steps::{Preface, Request, Steps};
pub use totals::Totals;

use rialto_base::types::*;
use rialto_exchange::event::{Event, EventBody};
use rialto_exchange::genesis::StoredGenesis;
use rialto_exchange::identity::{DayCode, OrderId, OrderKey};

/// An event is about an order that is not open: the log contradicts itself.
#[derive(Debug, thiserror::Error)]
#[error("the order with the reference {} is executed or canceled, and is not open", .0.0)]
pub struct NotOpen(pub OrderRef);

/// What an event has done.
#[derive(Clone, Copy, Debug)]
pub struct Change<'a> {
    /// Its order afterwards; of a replace the new one.
    pub order: &'a Order,
    /// The order that a replace has ended.
    pub replaced: Option<&'a Order>,
}

/// All open orders of one day: some 460 bytes for each slot that the exchange has used.
pub struct Tracker {
    steps: Steps,
    /// An order that has ended stays until its slot is used again.
    orders: Slots<Order>,
    /// The last order that has no slot: it was rejected or replaced.
    ended: Option<Order>,
}

impl Tracker {
    /// Before the first event of the day of this name.
    pub fn new(day: &str, stored: &StoredGenesis) -> Tracker {
        let genesis = stored.genesis();
        let steps = Steps::new(DayCode::new(day, genesis.incarnation), genesis.identities.clone());
        Tracker { steps, orders: Slots::new(genesis.capacities.orders_max), ended: None }
    }

    /// Takes each event of the day, in order. `None` = it changes no order; a bust does not. O(1).
    pub fn take(
        &mut self,
        seq: Seq,
        time: Nanos,
        event: &Event,
    ) -> Result<Option<Change<'_>>, NotOpen> {
        self.steps.note(event);
        let Some(step) = &self.steps.step((seq, time), event) else { return Ok(None) };
        let reference = match (&event.body, step) {
            (_, Step::Entered(order)) => {
                let order = match order.status {
                    Status::Rejected => self.ended.insert(*order),
                    _ => {
                        self.orders.put(order.reference, *order).ok_or(NotOpen(order.reference))?
                    }
                };
                return Ok(Some(Change { order, replaced: None }));
            }
            (EventBody::Replaced(m), _) => m.old_ref,
            (EventBody::Restated(m), _) => m.order_ref,
            (EventBody::Executed(m), _) => m.order_ref,
            (EventBody::Canceled(m), _) => m.order_ref,
            _ => return Ok(None),
        };
        let old = self.orders.get_mut(reference).filter(|order| order.is_open());
        let old = old.ok_or(NotOpen(reference))?;
        let Some(new) = old.apply((seq, time), step) else {
            return Ok(self.orders.get(reference).map(|order| Change { order, replaced: None }));
        };
        let replaced = Some(&*self.ended.insert(*old));
        let order = self.orders.put(new.reference, new).ok_or(NotOpen(new.reference))?;
        Ok(Some(Change { order, replaced }))
    }

    /// An order that is open, or that the last event has ended.
    pub fn order(&self, reference: OrderRef) -> Option<&Order> {
        self.orders.get(reference)
    }

    /// The open orders, by slot. O(slots).
    pub fn open(&self) -> impl Iterator<Item = &Order> {
        self.orders.iter().map(|(_, order)| order).filter(|order| order.is_open())
    }

    /// The id of an order of this day.
    pub fn id(&self, key: OrderKey) -> OrderId {
        OrderId { day: self.steps.day, key }
    }
}
