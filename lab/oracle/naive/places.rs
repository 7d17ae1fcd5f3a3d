//! Check 14: the tables that all firms share, with and without fair use.

use std::collections::BTreeMap;

use super::kinds::Way;
use super::order::No;
use super::{Naive, Order};
use rialto_base::types::*;
use rialto_exchange::command::GOOD_TILL_CANCELED;

/// Stops that wait in one symbol at most.
const STOPS_MAX: usize = 10_000;
/// Stops that a firm may have in a symbol in any case.
const STOPS_OF_FIRM: usize = 100;
/// Ticks of one price page.
const PAGE_TICKS: u32 = 512;
/// Pages of a symbol's pool that are kept for prices near the market.
const NEAR_PAGES_KEPT: usize = 8;
/// Pools up to this size keep none.
const SMALL_POOL: usize = 16;
/// How many pages away is still near.
const NEAR: u32 = 2;
/// Pages of a symbol that was added today at most.
const ADDED_POOL: usize = 64;

impl Naive {
    /// The reason of a firm that gets no place in the table with this reason of its own.
    pub(super) fn full(&self, own: RejectCode) -> u16 {
        if self.genesis.has_fair_use { own.0 } else { RejectReason::ProcessingError as u16 }
    }

    /// True when a firm that holds so many of the `used` places gets another one.
    pub(super) fn grants(&self, held: usize, used: usize, places: usize) -> bool {
        used < places && (!self.genesis.has_fair_use || held <= places - used)
    }

    /// Open orders of which something is true: those of the firm of `order`, and all.
    fn counts(&self, order: &Order, is_true: impl Fn(&Order) -> bool) -> (usize, usize) {
        let firm = self.firm_of_account(order.account);
        let held = self.refs_where(|o| is_true(o) && self.firm_of_account(o.account) == firm);
        (held.len(), self.refs_where(is_true).len())
    }

    /// The reason of the first table without a place for `order`.
    fn full_table(&self, order: &Order, way: Way) -> Option<RejectCode> {
        let orders_max = self.genesis.capacities.orders_max as usize;
        let needs_page = order.is_in_book() && !order.hidden;
        if self.genesis.has_fair_use && way == Way::Carried {
            let pages = self.pages(order.locate);
            let has_page = pages.contains_key(&self.page_of(order.locate, order.price.0))
                || pages.len() < self.pool(order.locate);
            let tables = [
                (self.orders.len() >= orders_max, RejectCode::ORDERS_FULL),
                (needs_page && !has_page, RejectCode::PAGES_FULL),
            ];
            return tables.into_iter().find(|table| table.0).map(|table| table.1);
        }
        let has_order = || {
            let (held, used) = self.counts(order, |_| true);
            self.grants(held, used, orders_max)
        };
        let has_lasting = || {
            let (held, used) = self.counts(order, |o| o.tif == GOOD_TILL_CANCELED);
            self.grants(held, used, self.genesis.trading.lasting.orders_max as usize)
        };
        let has_stop = || {
            let (held, used) = self.counts(order, |o| o.locate == order.locate && o.stop != 0);
            (self.rules.stops_protect() && held < STOPS_OF_FIRM)
                || self.grants(held, used, STOPS_MAX)
        };
        let is_new = way != Way::Replace;
        // Nobody can hold more than are free while half of the table is free.
        if is_new && 2 * self.orders.len() >= orders_max && !has_order() {
            Some(RejectCode::ORDERS_FULL)
        } else if is_new && order.tif == GOOD_TILL_CANCELED && !has_lasting() {
            Some(RejectCode::LASTING_FULL)
        } else if is_new && order.stop != 0 && !has_stop() {
            Some(RejectCode::STOPS_FULL)
        } else {
            (needs_page && !self.has_page(order, order.price.0)).then_some(RejectCode::PAGES_FULL)
        }
    }

    /// Check 14. With fair use, an order without a place may still trade.
    pub(super) fn check_room(&self, order: Order, way: Way) -> Result<Order, No> {
        if !self.rules.has_reference(self.refs_issued) {
            return Err(RejectReason::ProcessingError.into());
        }
        match order.rests().then(|| self.full_table(&order, way)).flatten() {
            None => Ok(order),
            Some(own)
                if self.genesis.has_fair_use && way != Way::Carried && self.would_trade(&order) =>
            {
                Ok(Order { lacks: own.0, ..order })
            }
            Some(own) => Err(No { reason: self.full(own), barred: None }),
        }
    }

    fn page_of(&self, locate: Locate, price: u32) -> u32 {
        self.prices_below(locate, price) / PAGE_TICKS
    }

    fn pool(&self, locate: Locate) -> usize {
        let pool = self.genesis.capacities.price_pages_max as usize;
        if locate.0 as usize > self.genesis.symbols.len() { pool.min(ADDED_POOL) } else { pool }
    }

    /// The first order at each shown price of a side, the lowest price first. Hidden orders stand last at their price.
    fn shown_firsts(&self, locate: Locate, side: Side) -> impl DoubleEndedIterator<Item = &Order> {
        let firsts = self.levels_of(locate, side).values().map(|queue| &self.orders[&queue[0]]);
        firsts.filter(|order| !order.hidden)
    }

    /// The pages in use, each with its first order: the best bid, or else the best offer.
    fn pages(&self, locate: Locate) -> BTreeMap<u32, &Order> {
        // A later one takes the place of an earlier one.
        let all =
            self.shown_firsts(locate, Side::Sell).rev().chain(self.shown_firsts(locate, Side::Buy));
        let mut pages = BTreeMap::new();
        all.for_each(|order| _ = pages.insert(self.page_of(locate, order.price.0), order));
        pages
    }

    /// True when `order` can have a level at `price`: its page is in use, or one is left for that firm and a price that
    /// far from the market.
    pub(super) fn has_page(&self, order: &Order, price: u32) -> bool {
        let locate = order.locate;
        let (page, pages, pool) =
            (self.page_of(locate, price), self.pages(locate), self.pool(locate));
        let (low, high) = self.book_prices[locate.0 as usize - 1];
        let band = (self.page_of(locate, high) - self.page_of(locate, low)) as usize + 1;
        if pages.contains_key(&page) || (self.genesis.has_fair_use && band <= pool) {
            return true;
        }
        let left = pool - pages.len();
        let is_near = |other: u32| self.page_of(locate, other).abs_diff(page) <= NEAR;
        let record = if self.genesis.has_fair_use { self.price_of(locate) } else { 0 };
        if record != 0 && is_near(record) {
            return left >= 1;
        }
        let (mut bids, mut offers) =
            (self.shown_firsts(locate, Side::Buy), self.shown_firsts(locate, Side::Sell));
        let is_near_best =
            [bids.next_back(), offers.next()].iter().flatten().any(|best| is_near(best.price.0));
        let may_take_kept = pool <= SMALL_POOL || (record == 0 && is_near_best);
        let firm = self.firm_of_account(order.account);
        let held =
            pages.values().filter(|first| self.firm_of_account(first.account) == firm).count();
        (may_take_kept || left > NEAR_PAGES_KEPT) && self.grants(held, pages.len(), pool)
    }
}
