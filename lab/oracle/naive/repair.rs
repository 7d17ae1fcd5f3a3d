//! Repairs: what follows a bust, an operator's price, or a new reference price.

use super::call::Stage;
use super::{Cause, Naive, Order};
use rialto_base::types::*;
use rialto_exchange::act::{Deed, Limit, Target};
use rialto_exchange::event::{CanceledBy, Collars, Enacted, NO_SESSION};

/// The market orders for an auction that a repair has still to correct.
#[derive(Clone, Copy)]
pub(super) struct Stale {
    /// The buys with a limit from, to.
    buys: (u32, u32),
    /// Their new limit, and that of all sells.
    buy: u32,
    sell: Option<u32>,
}

impl Naive {
    /// The match that has the price of record, and that price; 0 = none.
    pub(super) fn priced(&self, locate: Locate) -> (u64, u32) {
        (self.market(locate).source, self.last_price(locate).map_or(0, |price| price.0))
    }

    /// Tells the feed the price of record.
    pub(super) fn say_price(&mut self, locate: Locate) {
        let (symbol, price) = (self.symbol(locate), Price(self.priced(locate).1));
        let is_standard = self.rules.has_standard_letters();
        let deed = Deed::PriceOfRecord { symbol, price, locate, is_standard }.pack();
        self.emit(NO_SESSION, Enacted { deed }.into(), true);
    }

    /// Gives the moving band a new middle, and a call its collars around it.
    pub(super) fn move_band(&mut self, locate: Locate, middle: u32) {
        self.center(locate, middle);
        let waits = |call: &super::call::Call| {
            matches!(call.stage, Stage::Collecting | Stage::Due) && !call.lapsed
        };
        let said = self.market(locate).call.filter(waits).and_then(|call| call.collars);
        let Some(said) = said.filter(|_| self.rules.repairs_reach()) else { return };
        let (lower, upper) = if middle == 0 { (0, 0) } else { self.around(locate, middle) };
        let [reference, upper, lower] = [middle, upper, lower].map(Price);
        let collars = Collars { reference, upper, lower, extension: 0, ..said };
        if collars != said {
            self.say(collars);
            self.call_mut(locate).collars = (middle != 0).then_some(collars);
        }
    }

    pub(super) fn price_by_act(&mut self, locate: Locate, price: u32) {
        let (wrong, taken) = (self.priced(locate), self.price_of(locate));
        self.set_price(locate, 0, price);
        self.move_band(locate, price);
        if self.rules.repairs_reach() {
            self.say_price(locate);
            self.reprice_fall(locate, wrong, price);
            self.correct_index(locate, |used| used == wrong && wrong.1 != 0, (0, price));
        }
        self.repair_limits(locate, taken);
    }

    /// `standing`: the price without the `busted` match. `before`: the price of record before the bust.
    pub(super) fn repair_bust(
        &mut self,
        locate: Locate,
        (busted, standing): ((u64, u32), (u64, u32)),
        before: u32,
    ) {
        self.move_band(locate, self.price_of(locate));
        if self.rules.repairs_reach() {
            if self.priced(locate).1 != before {
                self.say_price(locate);
            }
            self.bust_in_fall(locate, busted);
            self.correct_index(locate, |used| used.0 == busted.0, standing);
        }
        self.repair_limits(locate, busted.1);
    }

    /// An act has set the reference price.
    pub(super) fn repair_reference(&mut self, locate: Locate, reference: u32) {
        self.move_band(locate, reference);
        if self.rules.repairs_references() {
            self.rebase_fall(locate, reference);
            self.judge_levels();
        }
        let [buy, sell] = [Side::Buy, Side::Sell]
            .map(|side| self.limit_for_auction(locate, side, self.price_of(locate)));
        self.note_stale(locate, Stale { buys: (0, u32::MAX), buy, sell: Some(sell) });
    }

    /// The market buys that have taken their limit from the price `wrong` need a new one, and without a day's band all sells.
    fn repair_limits(&mut self, locate: Locate, wrong: u32) {
        let [taken, buy] = [wrong, self.price_of(locate)]
            .map(|price| self.limit_for_auction(locate, Side::Buy, price));
        let (buys, sell) =
            self.market(locate).stale.map_or(((taken, taken), None), |it| (it.buys, it.sell));
        let follows =
            self.rules.protects_auction_sells() && self.of_symbol(locate, Limit::Band) == 0;
        let now = self.limit_for_auction(locate, Side::Sell, self.price_of(locate));
        let sell = if follows { Some(now) } else { sell };
        self.note_stale(locate, Stale { buys: (buys.0.min(taken), buys.1.max(taken)), buy, sell });
    }

    fn note_stale(&mut self, locate: Locate, stale: Stale) {
        let names_order = self.rules.repairs_limits() && self.first_stale(locate, stale).is_some();
        self.market_mut(locate).stale = names_order.then_some(stale);
    }

    /// The next order that needs a new limit, and that limit.
    fn first_stale(&self, locate: Locate, stale: Stale) -> Option<(OrderRef, u32)> {
        let waiting = self.orders.iter().filter(|(_, o)| o.locate == locate && o.market);
        let all = waiting.filter(|(_, o)| o.is_for_auction()).filter_map(|(&order_ref, o)| {
            let (right, by_limit) = match o.side {
                Side::Buy if !(stale.buys.0..=stale.buys.1).contains(&o.price.0) => return None,
                Side::Buy => (stale.buy, u32::MAX - o.price.0),
                Side::Sell => (stale.sell?, o.price.0),
            };
            let turn = (o.side.index(), o.cross == b'C', by_limit, order_ref);
            (right != o.price.0).then_some((turn, right))
        });
        all.min().map(|((.., order_ref), right)| (order_ref, right))
    }

    /// Gives one order its new limit, or finds that none is left.
    pub(super) fn relimit_next(&mut self, locate: Locate) {
        let stale = self.market(locate).stale.expect("it has this work");
        let Some((order_ref, right)) = self.first_stale(locate, stale) else {
            return self.market_mut(locate).stale = None;
        };
        let old = self.orders[&order_ref];
        let order = Order { price: Price(right), ..old };
        let owners =
            [self.account_target(old.account), Target::Firm(self.firm_of_account(old.account))];
        let is_too_large = owners.into_iter().any(|owner| {
            u64::from(right) * u64::from(old.open)
                > self.controls.limit(owner, Limit::OrderNotional)
        });
        let lacks_cash = old.side == Side::Buy
            && self.cash_free(old.account, Some(order_ref)) < self.cash_held(&order);
        let refused = match (right > old.price.0, is_too_large, lacks_cash) {
            (true, true, _) => RejectReason::MaxNotional as u16,
            (true, _, true) => RejectReason::AggregateExposure as u16,
            _ => {
                self.orders.insert(order_ref, order);
                return self.say_conditions(&order, OrderRef(0));
            }
        };
        self.cancel_resting(order_ref, Cause { reason: b'S', by: CanceledBy::Operator, refused });
    }
}
