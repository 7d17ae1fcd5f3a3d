//! The driver's orders as their reports describe them, from the Enter until no share is open.

use super::{Map, Wrong};
use rialto_base::types::*;
use std::collections::VecDeque;

/// A flow does not know which of its orders have traded, and may cancel them later. So many of these are remembered.
const GONE_MAX: usize = 1 << 18;

/// Names an order: the index of its session, and its number there.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Name {
    pub seat: usize,
    pub urn: Urn,
}

impl Name {
    fn key(self) -> u64 {
        (self.seat as u64) << 32 | u64::from(self.urn.0)
    }
}

impl std::fmt::Display for Name {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "order {} of session {}", self.urn.0, self.seat + 1)
    }
}

/// An order that waits for its answer, or is open.
#[derive(Clone, Copy, Debug)]
pub(super) struct Order {
    /// Its number in the flow, if it can rest.
    id: Option<u64>,
    /// `None` until it is accepted.
    pub reference: Option<OrderRef>,
    pub price: Price,
    pub open: u32,
    /// The feed shows it whole, under its reference.
    pub is_shown: bool,
    /// Client sequence of its last cancel; 0 = none.
    pub cancel: u64,
}

/// The orders that wait for an answer or are open, by their own name and by their number in the flow.
#[derive(Default)]
pub(super) struct Orders {
    open: Map<Order>,
    /// By the flow's number: the order, and its shares less those taken off, as a cancel states them.
    named: Map<(Name, u32)>,
    /// Numbers in `named` of orders that are done, the oldest first.
    gone: VecDeque<u64>,
    /// Reports that an order cannot have had only once.
    pub doubled: Wrong,
}

impl Orders {
    /// An Enter was sent.
    pub fn enter(
        &mut self,
        name: Name,
        id: Option<u64>,
        (price, shares): (Price, u32),
        is_shown: bool,
    ) {
        self.open.insert(
            name.key(),
            Order { id, reference: None, price, open: shares, is_shown, cancel: 0 },
        );
        if let Some(id) = id {
            self.named.insert(id, (name, shares));
        }
    }

    /// The order with this number in the flow, and its shares less those taken off.
    pub fn find(&self, id: u64) -> Option<(Name, u32)> {
        self.named.get(&id).copied()
    }

    /// A cancel down to `total` shares was sent as message `sequence`.
    pub fn cancel(&mut self, name: Name, id: u64, total: u32, sequence: u64) {
        match total {
            0 => self.named.remove(&id),
            _ => self.named.insert(id, (name, total)),
        };
        if let Some(order) = self.open.get_mut(&name.key()) {
            order.cancel = sequence;
        }
    }

    pub fn on_accepted(&mut self, name: Name, reference: OrderRef) {
        match self.open.get_mut(&name.key()) {
            Some(Order { reference: unknown @ None, .. }) => *unknown = Some(reference),
            _ => self.doubled.note(1, format_args!("{name} was accepted a second time")),
        }
    }

    /// A report has executed or canceled `shares`. Returns the order after it.
    pub fn take(&mut self, name: Name, shares: Quantity) -> Option<Order> {
        let order = self.open.get_mut(&name.key()).filter(|order| order.open >= shares.0);
        let Some(order) = order else {
            self.doubled
                .note(1, format_args!("{name} lost {} shares that were not open", shares.0));
            return None;
        };
        order.open -= shares.0;
        let order = *order;
        if order.open == 0 {
            self.end(name);
        }
        Some(order)
    }

    /// The order is done, or was never applied.
    pub fn end(&mut self, name: Name) {
        let id = self.open.remove(&name.key()).and_then(|order| order.id);
        self.gone.extend(id.filter(|id| self.named.contains_key(id)));
        if self.gone.len() > GONE_MAX {
            self.gone.pop_front().map(|id| self.named.remove(&id));
        }
    }

    /// Forgets the orders of a session, and returns how many of them were accepted and open.
    pub fn forget(&mut self, seat: usize) -> u64 {
        let resting = self.resting().filter(|(name, _)| name.seat == seat).count();
        self.open.retain(|key, _| key >> 32 != seat as u64);
        self.named.retain(|_, (name, _)| name.seat != seat);
        resting as u64
    }

    /// The orders that are accepted and open, in no order.
    pub fn resting(&self) -> impl Iterator<Item = (Name, &Order)> {
        let name = |key: u64| Name { seat: (key >> 32) as usize, urn: Urn(key as u32) };
        let accepted = self.open.iter().filter(|(_, order)| order.reference.is_some());
        accepted.map(move |(&key, order)| (name(key), order))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn entered(orders: &mut Orders, number: u32) -> Name {
        let name = Name { seat: 1, urn: Urn(number) };
        orders.enter(name, Some(number.into()), (Price(100), 10), true);
        orders.on_accepted(name, OrderRef(number.into()));
        name
    }

    #[test]
    fn a_second_acceptance_and_shares_that_were_not_open_count_as_doubled() {
        let mut orders = Orders::default();
        let name = entered(&mut orders, 1);
        assert_eq!(orders.take(name, Quantity(6)).map(|order| order.open), Some(4));
        assert_eq!(orders.doubled.count, 0);
        orders.on_accepted(name, OrderRef(2));
        assert!(orders.take(name, Quantity(6)).is_none());
        orders.take(name, Quantity(4)).unwrap();
        assert!(orders.take(name, Quantity(4)).is_none());
        assert_eq!(orders.doubled.count, 3);
        assert_eq!(orders.doubled.first, "order 1 of session 2 was accepted a second time");
    }

    #[test]
    fn memory_is_bounded_however_many_orders_trade() {
        let (mut orders, last) = (Orders::default(), GONE_MAX as u32 + 10);
        for number in 1..=last {
            let name = entered(&mut orders, number);
            orders.take(name, Quantity(10));
        }
        assert_eq!((orders.open.len(), orders.named.len()), (0, GONE_MAX));
        assert!(orders.find(10).is_none() && orders.find(11).is_some());
    }
}
