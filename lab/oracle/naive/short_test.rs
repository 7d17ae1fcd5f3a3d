//! The price test for short sales.

use super::call::Stage;
use super::{Cause, Naive, Order};
use rialto_base::types::*;
use rialto_exchange::act::{Deed, Limit, ShortTest, Target};
use rialto_exchange::event::{Enacted, NO_SESSION};

/// The matches on which a price test rests.
#[derive(Clone)]
pub(super) struct Fall {
    /// Number of the first one.
    first: u64,
    /// The reference price at that time.
    reference: u32,
    /// The price of each, also of those that are busted.
    prices: Vec<u32>,
    busted: Vec<u32>,
    before: ShortTest,
}

impl Fall {
    /// The price of the matches that stand, if their variance is 0. Tests make up busts, whose prices no match had.
    fn only_price(&self) -> Option<u32> {
        let sum = |power| {
            let of =
                |prices: &[u32]| prices.iter().map(|&it| i128::from(it).pow(power)).sum::<i128>();
            of(&self.prices) - of(&self.busted)
        };
        let mean = u32::try_from(sum(1) / sum(0)).ok().filter(|&mean| mean > 0)?;
        (1..=2).all(|power| sum(power) == i128::from(mean).pow(power) * sum(0)).then_some(mean)
    }
}

impl Order {
    pub(super) fn is_unshown_short(&self) -> bool {
        self.mark == Some(ShortMark::Short) && (self.hidden || self.is_for_auction())
    }
}

impl Naive {
    /// In 1/10,000 %.
    fn short_test_percent(&self) -> u64 {
        let set = |record: &rialto_exchange::act::Record| match record.deed {
            Deed::SetLimit { target: Target::Market, limit: Limit::Band, value, .. } => Some(value),
            _ => None,
        };
        self.genesis.admin.standing.iter().rev().find_map(set).unwrap_or(0)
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

    /// True when `price` is far enough below `reference` to start the test.
    fn has_fallen(&self, reference: u32, price: u32) -> bool {
        let (fall, percent) =
            (u64::from(reference.saturating_sub(price)), self.short_test_percent());
        percent > 0 && fall > 0 && fall * 1_000_000 >= u64::from(reference) * percent
    }

    /// True when a match at `price` would start the test in a symbol that is not under it.
    pub(super) fn would_start_test(&self, locate: Locate, price: u32) -> bool {
        self.rules.tests_at_once()
            && self.market(locate).short_test == ShortTest::Off
            && self.has_fallen(self.of_symbol(locate, Limit::Reference), price)
    }

    /// After each match, which has the last number.
    pub(super) fn watch_fall(&mut self, locate: Locate, price: u32, is_self_match: bool) {
        let (market, first) = (self.market(locate), self.matches);
        let (before, reference) = (market.short_test, self.of_symbol(locate, Limit::Reference));
        if let Some(fall) = &market.fall {
            if self.has_fallen(fall.reference, price) {
                self.market_mut(locate).fall.iter_mut().for_each(|fall| fall.prices.push(price));
            }
        } else if self.has_fallen(reference, price)
            && before != ShortTest::Started
            && !is_self_match
        {
            let fall = Fall { first, reference, prices: vec![price], busted: Vec::new(), before };
            self.market_mut(locate).fall = Some(fall);
        }
    }

    /// Starts the test, if matches have asked for it.
    pub(super) fn start_short_test(&mut self, locate: Locate) {
        let (keeps_fall, market) = (self.rules.repairs_reach(), self.market_mut(locate));
        if market.fall.is_some() && market.short_test != ShortTest::Started {
            market.fall.take_if(|_| !keeps_fall);
            self.set_short_test(locate, ShortTest::Started);
        }
    }

    /// The fall of a symbol, if this match is one of it.
    fn fall_with(&self, locate: Locate, (number, price): (u64, u32)) -> Option<&Fall> {
        let fall = self.market(locate).fall.as_ref();
        fall.filter(|fall| number >= fall.first && self.has_fallen(fall.reference, price))
    }

    pub(super) fn bust_in_fall(&mut self, locate: Locate, busted: (u64, u32)) {
        match self.fall_with(locate, busted) {
            Some(fall) if fall.busted.len() + 1 == fall.prices.len() => self.undo_fall(locate),
            Some(_) => {
                let forgets = self.rules.falls_forget_busts();
                let fall = self.market_mut(locate).fall.as_mut().expect("it has one");
                fall.busted.push(busted.1);
                if let Some(price) = fall.only_price().filter(|_| forgets) {
                    fall.prices = vec![price; fall.prices.len() - fall.busted.len()];
                    fall.busted.clear();
                }
            }
            None => {}
        }
    }

    /// An operator has replaced the price of record `wrong` by `price`.
    pub(super) fn reprice_fall(&mut self, locate: Locate, wrong: (u64, u32), price: u32) {
        if let Some(fall) = self.fall_with(locate, wrong)
            && fall.prices.iter().all(|&each| each == wrong.1)
            && !self.has_fallen(fall.reference, price)
        {
            self.undo_fall(locate);
        }
    }

    /// An act has set the reference price.
    pub(super) fn rebase_fall(&mut self, locate: Locate, reference: u32) {
        let fall = self.market(locate).fall.as_ref();
        if fall.is_some_and(|fall| !fall.prices.iter().any(|&it| self.has_fallen(reference, it))) {
            self.undo_fall(locate);
        }
        let ((first, price), market) = (self.priced(locate), self.market(locate));
        let (before, call) = (market.short_test, market.call);
        if market.fall.is_none()
            && before != ShortTest::Started
            && first > 0
            && self.has_fallen(reference, price)
        {
            self.market_mut(locate).fall =
                Some(Fall { first, reference, prices: vec![price], busted: Vec::new(), before });
            if !call.is_some_and(|call| matches!(call.stage, super::call::Stage::Matching { .. })) {
                self.start_short_test(locate);
            }
        }
    }

    fn undo_fall(&mut self, locate: Locate) {
        let fall = self.market_mut(locate).fall.take().expect("it has one");
        if self.market(locate).short_test == ShortTest::Started {
            self.set_short_test(locate, fall.before);
        }
    }

    pub(super) fn is_tested(&self, order: &Order) -> bool {
        order.mark == Some(ShortMark::Short)
            && order.stop == 0
            && self.market(order.locate).short_test != ShortTest::Off
    }

    pub(super) fn has_unshown_shorts(&self, locate: Locate) -> bool {
        self.orders.values().any(|order| order.locate == locate && order.is_unshown_short())
    }

    /// The resting orders that the test forbids, oldest first. An auction that has its price keeps them.
    pub(super) fn forbidden_shorts(&self, locate: Locate) -> Vec<OrderRef> {
        let market = self.market(locate);
        let is_matching =
            market.call.is_some_and(|call| matches!(call.stage, Stage::Matching { .. }));
        match is_matching || market.short_test == ShortTest::Off {
            true => Vec::new(),
            false => self.refs_where(|order| order.locate == locate && order.is_unshown_short()),
        }
    }

    /// In days whose steps do not do it.
    pub(super) fn cancel_unshown_shorts(&mut self, locate: Locate) {
        if self.rules.steps_count_work() {
            return;
        }
        let mut refs = self.forbidden_shorts(locate);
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
