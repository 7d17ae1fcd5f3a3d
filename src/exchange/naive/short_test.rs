//! The price test for short sales.

use super::call::Stage;
use super::{Cause, Naive, Order};
use crate::act::{Deed, Limit, ShortTest, Target};
use crate::event::{Enacted, NO_SESSION};
use rialto_base::types::*;

impl Naive {
    /// In 1/10,000 %.
    fn short_test_percent(&self) -> u64 {
        let set = |record: crate::act::Record| match record.deed {
            Deed::SetLimit { target: Target::Market, limit: Limit::Band, value, .. } => Some(value),
            _ => None,
        };
        self.genesis.admin.standing_records().rev().find_map(set).unwrap_or(0)
    }

    fn say_short_test(&mut self, locate: Locate) {
        let (symbol, test) = (self.symbol(locate), self.market(locate).short_test);
        let deed = Deed::ShortTest { symbol, test, locate }.pack();
        self.emit(NO_SESSION, Enacted { deed }.into(), true);
    }

    /// When the day begins.
    pub(super) fn say_short_tests(&mut self) {
        for locate in self.locates() {
            if self.short_test_percent() > 0 || self.market(locate).short_test != ShortTest::Off {
                self.say_short_test(locate);
            }
        }
    }

    pub(super) fn set_short_test(&mut self, locate: Locate, test: ShortTest) {
        self.market_mut(locate).short_test = test;
        self.say_short_test(locate);
        self.cancel_unshown_shorts(locate);
    }

    /// After an order or an auction, with the lowest price of its matches.
    pub(super) fn watch_fall(&mut self, locate: Locate, lowest: Option<u32>) {
        let (reference, percent) =
            (self.of_symbol(locate, Limit::Reference), self.short_test_percent());
        let has_fallen = |price: u32| {
            let fall = u64::from(reference.saturating_sub(price));
            percent > 0 && fall > 0 && fall * 1_000_000 >= u64::from(reference) * percent
        };
        if lowest.is_some_and(has_fallen) && self.market(locate).short_test != ShortTest::Started {
            self.set_short_test(locate, ShortTest::Started);
        }
    }

    fn is_tested(&self, order: &Order) -> bool {
        order.mark == Some(ShortMark::Short)
            && order.stop == 0
            && self.market(order.locate).short_test != ShortTest::Off
    }

    pub(super) fn cancel_unshown_shorts(&mut self, locate: Locate) {
        if self.market(locate).call.is_some_and(|call| matches!(call.stage, Stage::Matching { .. }))
        {
            return;
        }
        let mut refs = self.refs_where(|o| {
            o.locate == locate && self.is_tested(o) && (o.hidden || o.is_for_auction())
        });
        refs.sort_by_key(|order_ref| {
            let order = &self.orders[order_ref];
            (order.hidden, order.cross == b'C', !order.market, order.price)
        });
        refs.into_iter()
            .for_each(|order_ref| self.cancel_resting(order_ref, Cause::by_terms(b'D')));
    }

    /// The order with the test's verdict.
    pub(super) fn test_short_sale(&self, order: Order) -> Order {
        let is_bid = |o: &&Order| o.locate == order.locate && o.side == Side::Buy && o.shown > 0;
        let is_allowed = || {
            let bids = self.orders.values().filter(is_bid).map(|o| o.price.0);
            let bid = bids.max().filter(|_| self.call(order.locate).is_none());
            !(order.market || order.hidden || order.is_for_auction())
                && order.price.0 > bid.unwrap_or(self.price_of(order.locate))
        };
        Order { forbidden: self.is_tested(&order) && !is_allowed(), ..order }
    }
}
