//! The books: who rests where, what crosses, and what a match does to both sides.

use std::collections::BTreeSet;

use super::{Cause, Naive, Order};
use crate::exchange::act::{Limit, Prevention, Target};
use crate::exchange::event::{Canceled, CanceledBy, Executed};
use crate::types::*;

/// Ticks of one price page.
const PAGE_TICKS: u32 = 512;
/// Pages of a symbol's pool that are kept for prices near the market.
const NEAR_PAGES_KEPT: usize = 8;
/// Pools up to this size keep none.
const SMALL_POOL: usize = 16;
/// How many pages away from a best price is still near.
const NEAR: u32 = 2;
/// Pages of a symbol that was added today at most.
const ADDED_POOL: usize = 64;
/// Resting orders that fill or kill looks at one by one at most.
const LOOKED_AT_MAX: u64 = 10_000;

const PREVENTED: Cause = Cause { reason: b'Q', by: CanceledBy::Prevention, refused: 0 };

impl Naive {
    pub(super) fn levels_of(&self, locate: Locate, side: Side) -> &super::Levels {
        &self.books[locate.0 as usize - 1][side.index()]
    }

    fn levels_mut(&mut self, locate: Locate, side: Side) -> &mut super::Levels {
        &mut self.books[locate.0 as usize - 1][side.index()]
    }

    /// Best price of a side: highest bid, lowest offer.
    pub(super) fn best_price(&self, locate: Locate, side: Side) -> Option<u32> {
        let levels = self.levels_of(locate, side);
        match side {
            Side::Buy => levels.keys().next_back().copied(),
            Side::Sell => levels.keys().next().copied(),
        }
    }

    /// True when an order of `side` with this limit would trade at `price`.
    fn is_within(side: Side, limit: u32, price: u32) -> bool {
        match side {
            Side::Buy => price <= limit,
            Side::Sell => price >= limit,
        }
    }

    /// True when an order of `side` with this limit would trade at once.
    pub(super) fn crosses(&self, locate: Locate, side: Side, limit: u32) -> bool {
        self.best_price(locate, side.opposite()).is_some_and(|p| Self::is_within(side, limit, p))
    }

    /// What happens when an incoming order meets a resting one; `None`: they trade.
    fn prevention(&self, taker: &Order, maker: &Order) -> Prevention {
        let firm = self.firm_of_account(taker.account);
        let default = self.controls.preventions.get(&firm).copied();
        let asked = Prevention::of_flags(taker.flags).or(default);
        asked.filter(|_| self.firm_of_account(maker.account) == firm).unwrap_or(Prevention::None)
    }

    /// Fill or kill: true when all of an incoming order would be executed.
    pub(super) fn would_fill(&self, taker: &Order) -> bool {
        let mut most = self.controls.limit(Target::Market, Limit::Matches);
        if most != u64::MAX || self.prevention(taker, taker) != Prevention::None {
            most = most.min(LOOKED_AT_MAX);
        }
        let mut found = 0;
        for (looked_at, view) in (1..).zip(self.orders(taker.locate, taker.side.opposite())) {
            if looked_at > most || !Self::is_within(taker.side, taker.price.0, view.price.0) {
                break;
            }
            match self.prevention(taker, &self.orders[&view.order_ref]) {
                Prevention::None => found += u64::from(view.open.0),
                Prevention::Oldest => {}
                _ => break,
            }
        }
        found >= u64::from(taker.open)
    }

    /// The live order of a session under this client reference.
    pub(super) fn find(&self, slot: SessionSlot, urn: Urn) -> Option<OrderRef> {
        self.orders.iter().find(|(_, o)| o.session == slot && o.urn == urn).map(|(r, _)| *r)
    }

    /// Next order reference: count of references, and the slot on top of the stack of free ones.
    pub(super) fn take_ref(&mut self) -> OrderRef {
        let slot = self.free_slots.pop().unwrap_or_else(|| {
            self.slots_used += 1;
            self.slots_used - 1
        });
        self.refs_issued += 1;
        OrderRef(u64::from(self.refs_issued) << 32 | u64::from(slot))
    }

    pub(super) fn give_back(&mut self, order_ref: OrderRef) {
        self.free_slots.push(order_ref.0 as u32);
    }

    /// Puts an order at the back of its price's queue.
    pub(super) fn rest(&mut self, order_ref: OrderRef, order: Order) {
        let levels = self.levels_mut(order.locate, order.side);
        levels.entry(order.price.0).or_default().push_back(order_ref);
        self.orders.insert(order_ref, order);
    }

    /// Takes an order off the book and gives its slot back.
    pub(super) fn remove(&mut self, order_ref: OrderRef) -> Order {
        let order = self.orders.remove(&order_ref).expect("an open order");
        let levels = self.levels_mut(order.locate, order.side);
        let queue = levels.get_mut(&order.price.0).expect("the level of an open order");
        queue.retain(|&r| r != order_ref);
        if queue.is_empty() {
            levels.remove(&order.price.0);
        }
        self.give_back(order_ref);
        order
    }

    /// Cancels all of a resting order.
    pub(super) fn cancel_resting(&mut self, order_ref: OrderRef, cause: Cause) {
        let order = self.remove(order_ref);
        self.report_canceled(order_ref, &order, order.open, 0, cause, true);
    }

    /// Cancels some or all shares of a resting order. It keeps its place.
    pub(super) fn reduce(&mut self, order_ref: OrderRef, shares: u32, cause: Cause) {
        let order = self.orders.get_mut(&order_ref).expect("an open order");
        if shares == order.open {
            return self.cancel_resting(order_ref, cause);
        }
        order.open -= shares;
        let order = *order;
        self.report_canceled(order_ref, &order, shares, order.open, cause, true);
    }

    pub(super) fn report_canceled(
        &mut self,
        order_ref: OrderRef,
        order: &Order,
        decrement: u32,
        leaves: u32,
        cause: Cause,
        was_resting: bool,
    ) {
        self.report(
            order.session,
            Canceled {
                order_ref,
                urn: order.urn,
                decrement: Quantity(decrement),
                leaves: Quantity(leaves),
                locate: order.locate,
                account: order.account,
                side: order.side,
                reason: cause.reason,
                was_resting: was_resting as u8,
                zero: 0,
                by: cause.by as u8,
                capacity: order.capacity,
                refused: cause.refused,
                received: self.received,
            },
        );
    }

    /// Trades an incoming order, which is not on the book, while it crosses: best price first,
    /// oldest first, at the price of the resting order. Returns why the rest of it must be canceled, if it must.
    pub(super) fn trade(&mut self, taker_ref: OrderRef, taker: &mut Order) -> Option<Cause> {
        let mut met = 0;
        while taker.open > 0 && self.crosses(taker.locate, taker.side, taker.price.0) {
            if met == self.controls.limit(Target::Market, Limit::Matches) {
                return Some(Cause { reason: b'Z', by: CanceledBy::MatchLimit, refused: 0 });
            }
            met += 1;
            let resting = taker.side.opposite();
            let price = self.best_price(taker.locate, resting).expect("it crosses");
            let maker_ref = self.levels_of(taker.locate, resting)[&price][0];
            let maker = self.orders[&maker_ref];
            let quantity = maker.open.min(taker.open);
            match self.prevention(taker, &maker) {
                Prevention::None => self.execute(maker_ref, taker_ref, taker, quantity),
                Prevention::Newest => return Some(PREVENTED),
                Prevention::Oldest => self.cancel_resting(maker_ref, PREVENTED),
                Prevention::Both => {
                    self.cancel_resting(maker_ref, PREVENTED);
                    return Some(PREVENTED);
                }
                Prevention::Decrement => {
                    self.reduce(maker_ref, quantity, PREVENTED);
                    taker.open -= quantity;
                    self.report_canceled(taker_ref, taker, quantity, taker.open, PREVENTED, false);
                }
            }
        }
        None
    }

    /// One match.
    fn execute(
        &mut self,
        maker_ref: OrderRef,
        taker_ref: OrderRef,
        taker: &mut Order,
        quantity: u32,
    ) {
        let maker = self.orders.get_mut(&maker_ref).expect("an open order");
        for order in [&mut *maker, &mut *taker] {
            order.open -= quantity;
            order.executed += quantity;
        }
        let (maker, price) = (*maker, maker.price.0);
        if maker.open == 0 {
            self.remove(maker_ref);
        }
        self.matches += 1;
        self.last[taker.locate.0 as usize - 1] = Some(Price(price));
        self.settle(&maker, taker, price, quantity);
        self.report_executed(maker_ref, &maker, price, quantity, b'A');
        self.report_executed(taker_ref, taker, price, quantity, b'R');
    }

    fn report_executed(
        &mut self,
        order_ref: OrderRef,
        order: &Order,
        price: u32,
        quantity: u32,
        liquidity: u8,
    ) {
        let match_number = MatchNumber(self.matches);
        self.report(
            order.session,
            Executed {
                order_ref,
                match_number,
                urn: order.urn,
                quantity: Quantity(quantity),
                price: Price(price),
                leaves: Quantity(order.open),
                locate: order.locate,
                account: order.account,
                side: order.side,
                liquidity,
                capacity: if self.rules.long_records() { order.capacity } else { 0 },
                zero: 0,
                fee: 0,
            },
        );
    }

    /// Cash goes from buyer to seller, shares from seller to buyer.
    fn settle(&mut self, one: &Order, other: &Order, price: u32, quantity: u32) {
        let (buyer, seller) = if one.side == Side::Buy { (one, other) } else { (other, one) };
        let index = one.locate.0 as usize - 1;
        let cash = u64::from(price) * u64::from(quantity);
        let shares = u64::from(quantity);

        let account = &mut self.accounts[buyer.account.0 as usize];
        account.cash -= cash;
        account.shares[index] += shares;
        account.executed[index] += shares;

        let account = &mut self.accounts[seller.account.0 as usize];
        account.shares[index] -= shares;
        account.cash += cash;
        account.executed[index] += shares;
    }

    /// Price step at `price`.
    pub(super) fn tick_at(&self, locate: Locate, price: u32) -> u32 {
        let ranges = self.genesis.tick_ranges.iter().filter(|range| range.locate == locate);
        let mut tick = self.today.symbols[locate.0 as usize - 1].tick;
        for (number, range) in ranges.enumerate() {
            if number == 0 || range.from.0 <= price {
                tick = range.tick;
            }
        }
        tick
    }

    /// Admitted prices from 0 up to `price`, which is one, without it.
    fn prices_below(&self, locate: Locate, price: u32) -> u32 {
        let borders = self.genesis.tick_ranges.iter().filter(|range| range.locate == locate);
        let borders = borders.map(|range| range.from.0).skip(1).filter(|&from| from < price);
        let (mut count, mut from) = (0, 0);
        for to in borders.chain([price]) {
            count += (to - from) / self.tick_at(locate, from);
            from = to;
        }
        count
    }

    /// True when a level at `price` can be had: its page is in use, or one is left that may go to a
    /// price that far from the market.
    pub(super) fn has_page(&self, locate: Locate, price: u32) -> bool {
        let page_of = |price: u32| self.prices_below(locate, price) / PAGE_TICKS;
        let page = page_of(price);
        let prices = self.books[locate.0 as usize - 1].iter().flat_map(|levels| levels.keys());
        let used: BTreeSet<u32> = prices.map(|&price| page_of(price)).collect();
        if used.contains(&page) {
            return true;
        }
        let mut pool = self.genesis.capacities.price_pages_max as usize;
        if locate.0 as usize > self.genesis.symbols.len() {
            pool = pool.min(ADDED_POOL);
        }
        let left = pool - used.len();
        let near = [Side::Buy, Side::Sell].into_iter().any(|side| {
            self.best_price(locate, side).is_some_and(|best| page_of(best).abs_diff(page) <= NEAR)
        });
        if near || pool <= SMALL_POOL { left >= 1 } else { left > NEAR_PAGES_KEPT }
    }
}
