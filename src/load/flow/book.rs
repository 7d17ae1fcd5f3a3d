//! A light price-time book: what a synthetic flow believes the venue's book to be.
//!
//! The flow's commands, applied in order and without a refusal, lead the venue to the same book. The sender of a benchmark
//! shares its CPUs with the venue, so an order costs no allocation of its own. Must not know why commands are made.

use std::collections::BTreeSet;

use rialto_base::types::Side;

/// A resting order.
#[derive(Clone, Copy, Debug)]
pub(super) struct Resting {
    pub(super) order_id: u64,
    pub(super) side: Side,
    pub(super) price: u32,
    pub(super) open: u32,
}

/// Book of one symbol. Orders are named by their birth: the number of the symbol's command that
/// made them.
#[derive(Default)]
pub(super) struct Book {
    /// Rising. `orders` has the same index.
    births: Vec<u64>,
    /// An order that is done stays with no open shares, until a third of them are done.
    orders: Vec<Resting>,
    /// By side: the [`rank`] and the birth of each resting order.
    queues: [BTreeSet<(u32, u64)>; 2],
}

/// A number that is lower for a better price. It is its own inverse.
fn rank(side: Side, price: u32) -> u32 {
    if side == Side::Buy { !price } else { price }
}

impl Book {
    /// Resting orders of both sides.
    pub(super) fn resting(&self) -> usize {
        self.count(Side::Buy) + self.count(Side::Sell)
    }

    /// Resting orders of one side.
    pub(super) fn count(&self, side: Side) -> usize {
        self.queues[side.index()].len()
    }

    /// Best price of a side.
    pub(super) fn best(&self, side: Side) -> Option<u32> {
        self.queues[side.index()].first().map(|&(best, _)| rank(side, best))
    }

    /// The youngest order born at or before `birth`, else the oldest there is.
    pub(super) fn born_about(&self, birth: u64) -> Option<(u64, Resting)> {
        let rests = |order: &Resting| order.open > 0;
        let older = &self.orders[..self.born_through(birth)];
        let at = older.iter().rposition(rests).or_else(|| self.orders.iter().position(rests))?;
        Some((self.births[at], self.orders[at]))
    }

    /// Orders of a side, best price first, oldest first.
    pub(super) fn queue(&self, side: Side) -> impl Iterator<Item = (u64, Resting)> + '_ {
        let queue = self.queues[side.index()].iter();
        queue.map(|&(_, birth)| (birth, self.orders[self.born_through(birth) - 1]))
    }

    /// Rests an order that is younger than all others.
    pub(super) fn add(&mut self, birth: u64, order: Resting) {
        assert!(self.births.last() < Some(&birth), "births rise");
        self.queues[order.side.index()].insert((rank(order.side, order.price), birth));
        self.births.push(birth);
        self.orders.push(order);
    }

    /// Takes `quantity` off a resting order, or all of it when there is less.
    pub(super) fn take(&mut self, birth: u64, quantity: u32) {
        let at = self.born_through(birth) - 1;
        let order = &mut self.orders[at];
        order.open = order.open.saturating_sub(quantity);
        if order.open > 0 {
            return;
        }
        let place = (rank(order.side, order.price), birth);
        assert!(self.queues[order.side.index()].remove(&place), "the flow names live orders only");
        if 2 * self.orders.len() > 3 * self.resting() {
            let mut orders = self.orders.iter();
            self.births.retain(|_| orders.next().is_some_and(|order| order.open > 0));
            self.orders.retain(|order| order.open > 0);
        }
    }

    /// How many of `births` are at or before `birth`. Most orders are asked for while they are young, so it looks there first.
    fn born_through(&self, birth: u64) -> usize {
        let young = self.births.len().saturating_sub(16);
        match self.births.get(young) {
            Some(&first) if first <= birth => {
                young + self.births[young..].partition_point(|&other| other <= birth)
            }
            _ => self.births[..young].partition_point(|&other| other <= birth),
        }
    }
}
