//! An auction: its price, found by trying every price, its matches, and its end.

use std::collections::{BTreeMap, BTreeSet};

use super::call::Stage;
use super::{Cause, Naive, Order};
use rialto_base::types::*;
use rialto_exchange::act::Limit;
use rialto_exchange::command::{Mode, Phase};
use rialto_exchange::event::{Crossed, Imbalance};

/// Prices that are tried one by one at most. A book may have 2^25.
const TRIED_MAX: u32 = 2_048;
/// Matches of one party with itself that extend no call, at most.
const OWN_MAX: u32 = 10_000;

/// What an auction would be.
#[derive(Default)]
pub(super) struct Outcome {
    pub price: Option<u32>,
    pub volume: u64,
    /// Shares that accept the price, by side.
    accepting: [u64; 2],
    /// Shares of market orders, by side.
    pub markets: [u64; 2],
}

/// Lower for the better limit.
fn by_limit(order: &Order) -> i64 {
    i64::from(order.price.0) * if order.side == Side::Buy { -1 } else { 1 }
}

/// Lower for the order that trades first.
fn turn(order: &Order) -> (i64, bool, bool, OrderRef) {
    (by_limit(order), !order.market, order.hidden, order.rank)
}

impl Naive {
    /// The orders of a side that take part in a symbol's auction.
    fn taking_part(&self, locate: Locate, side: Side) -> impl Iterator<Item = (&OrderRef, &Order)> {
        let closes = self.call(locate) == Some(b'C');
        self.orders.iter().filter(move |(_, o)| {
            (o.locate, o.side, o.stop) == (locate, side, 0) && (closes || o.cross != b'C')
        })
    }

    /// Every price from `low` to `high`. If they are too many: those at and next to each of `marks`, between which
    /// nothing changes.
    fn candidates(&self, locate: Locate, low: u32, high: u32, marks: Vec<u32>) -> BTreeSet<u32> {
        let next = |price: u32| self.valid_around(locate, price + 1)[1];
        if self.prices_below(locate, high) - self.prices_below(locate, low) < TRIED_MAX {
            return std::iter::successors(Some(low), |&price| (price < high).then(|| next(price)))
                .collect();
        }
        let near = marks
            .into_iter()
            .flat_map(|mark| [self.valid_around(locate, mark - 1)[0], mark, next(mark)]);
        near.map(|price| price.clamp(low, high)).collect()
    }

    /// The last price, or else the valid price that is nearest to the reference price.
    fn anchor(&self, locate: Locate) -> Option<u32> {
        let reference = self.of_symbol(locate, Limit::Reference);
        let (lowest, highest) = self.book_prices[locate.0 as usize - 1];
        let inside = reference.clamp(lowest, highest);
        let [down, up] = self.valid_around(locate, inside);
        let rounded = if inside - down < up - inside { down } else { up };
        self.last_price(locate).map(|last| last.0).or((reference != 0).then_some(rounded))
    }

    /// The valid price that has as many below it as above, from `low` to `high`; of two, the lower.
    fn halfway(&self, locate: Locate, mut low: u32, mut high: u32) -> u32 {
        let wanted = self.prices_below(locate, low).midpoint(self.prices_below(locate, high));
        while low < high {
            let [down, up] = self.valid_around(locate, low.midpoint(high));
            if self.prices_below(locate, down) >= wanted {
                high = down;
            } else {
                low = up.max(self.valid_around(locate, down + 1)[1]);
            }
        }
        low
    }

    /// The four steps, among the prices of `band`.
    fn outcome(&self, locate: Locate, band: (u32, u32)) -> Outcome {
        let by_side = |only_markets: bool| {
            [Side::Buy, Side::Sell].map(|side| {
                let mut shares = BTreeMap::new();
                for (_, order) in
                    self.taking_part(locate, side).filter(|(_, o)| o.market || !only_markets)
                {
                    *shares.entry(order.price.0).or_default() += u64::from(order.open);
                }
                shares
            })
        };
        let at = |[buys, sells]: &[BTreeMap<u32, u64>; 2], price: u32| -> [u64; 2] {
            [
                buys.range(price..).map(|level| level.1).sum(),
                sells.range(..=price).map(|level| level.1).sum(),
            ]
        };
        let (all, of_markets, anchor) = (by_side(false), by_side(true), self.anchor(locate));
        let markets = of_markets.each_ref().map(|shares| shares.values().sum());
        // Below the lowest sell and above the highest buy there is no volume.
        let ends = all[1].keys().next().zip(all[0].keys().next_back());
        let ends = ends.map(|(&low, &high)| (low.max(band.0), high.min(band.1)));
        let Some((low, high)) = ends.filter(|(low, high)| low <= high) else {
            return Outcome { markets, ..Outcome::default() };
        };
        let marks = all.iter().flat_map(BTreeMap::keys).copied().chain(anchor).collect();
        let tried = self
            .candidates(locate, low, high, marks)
            .into_iter()
            .map(|price| (price, at(&all, price)));
        let mut kept = Vec::from_iter(tried);

        let volume = kept.iter().map(|(_, [buys, sells])| *buys.min(sells)).max().unwrap_or(0);
        kept.retain(|(_, [buys, sells])| *buys.min(sells) == volume);
        let surplus = kept.iter().map(|(_, [buys, sells])| buys.abs_diff(*sells)).min();
        kept.retain(|(_, [buys, sells])| Some(buys.abs_diff(*sells)) == surplus);

        let presses = |side: usize, (price, shares): &(u32, [u64; 2])| {
            shares[side] > shares[1 - side] && shares[side] > at(&of_markets, *price)[side]
        };
        let (floor, ceiling) =
            (kept.iter().rfind(|k| presses(0, k)), kept.iter().find(|k| presses(1, k)));
        let allowed = floor.map_or(low, |kept| kept.0)..=ceiling.map_or(high, |kept| kept.0);
        let prices =
            Vec::from_iter(kept.iter().map(|kept| kept.0).filter(|price| allowed.contains(price)));

        let (lowest, highest) = (prices[0], prices[prices.len() - 1]);
        let price = match (anchor, markets.map(|shares| shares >= volume)) {
            (Some(anchor), _) => prices.into_iter().min_by_key(|price| price.abs_diff(anchor)),
            (None, [true, true]) if !self.is_crossed(locate) => None,
            (None, [true, false]) => Some(lowest),
            (None, [false, true]) => Some(highest),
            (None, _) => Some(self.halfway(locate, lowest, highest)),
        };
        match price {
            Some(found) => Outcome { price, volume, accepting: at(&all, found), markets },
            None => Outcome { markets, ..Outcome::default() },
        }
    }

    pub(super) fn say_imbalance(&mut self, locate: Locate) {
        let Outcome { price, volume, accepting, markets } =
            self.outcome(locate, self.day_band(locate));
        let [buys, sells] = if price.is_none() && self.rules.market_orders_in_calls() {
            markets
        } else {
            accepting
        };
        let symbol = self.symbol(locate);
        let call = self.call_mut(locate);
        let imbalance = Imbalance {
            paired: volume,
            surplus: buys.abs_diff(sells),
            symbol,
            price: Price(price.unwrap_or(0)),
            locate,
            direction: match price {
                _ if buys > sells => b'B',
                _ if buys < sells => b'S',
                None => b'O',
                _ => b'N',
            },
            cross: call.cross,
        };
        call.asked = false;
        if call.said.replace(imbalance) != Some(imbalance) {
            self.say(imbalance);
        }
    }

    /// The auction is due: it gets its price, or the call goes on.
    pub(super) fn fix_price(&mut self, locate: Locate) {
        let (call, (low, high)) = (*self.call_mut(locate), self.day_band(locate));
        self.call_mut(locate).stage = Stage::Collecting;
        let is_its_phase = match self.has_timetable(locate) {
            true => self.phase_admits_auction(locate),
            false => self.phase == if call.cross == b'C' { Phase::Closed } else { Phase::Open },
        };
        let trades = self.mode == Mode::Normal && self.halt_of(locate).is_none();
        if self.rules.auctions_wait() && !(is_its_phase && trades && call.end <= Some(self.now)) {
            return self.change_call(locate);
        }
        let mut outcome = self.outcome(locate, (low, high));
        if self.extend(locate, &outcome) {
            return;
        }
        if let Some(collars) = self.collars(locate).filter(|_| call.cross == b'C') {
            outcome = self.outcome(locate, (low.max(collars.lower.0), high.min(collars.upper.0)));
        }
        let was_bounded = outcome.price != self.outcome(locate, (0, u32::MAX)).price;
        let call = self.call_mut(locate);
        (call.stage, call.was_bounded) =
            (Stage::Matching { price: outcome.price, volume: 0 }, was_bounded);
        if self.rules.auctions_wait() {
            self.match_next(locate, outcome.price, 0);
        }
    }

    /// True when a prevention would stop the match of these two, whichever came later.
    fn is_prevented(&self, buy: &Order, sell: &Order) -> bool {
        self.is_self_match(buy, sell) || self.is_self_match(sell, buy)
    }

    /// True when an auction at `price` would have a match of two accounts that no prevention would stop, or very many matches.
    pub(super) fn has_two_parties(&self, locate: Locate, price: u32) -> bool {
        let [mut buys, mut sells] = [Side::Buy, Side::Sell].map(|side| {
            let mut orders = Vec::from_iter(self.taking_part(locate, side).map(|(_, o)| *o));
            orders.retain(|o| Self::is_within(side, o.price.0, price));
            orders.sort_by_key(|o| std::cmp::Reverse(turn(o)));
            orders
        });
        let mut matches = 0;
        while let Some((buy, sell)) = buys.last_mut().zip(sells.last_mut()) {
            matches += 1;
            if matches > OWN_MAX || !(buy.account == sell.account || self.is_prevented(buy, sell)) {
                return true;
            }
            let shares = buy.open.min(sell.open);
            (buy.open, sell.open) = (buy.open - shares, sell.open - shares);
            buys.pop_if(|buy| buy.open == 0);
            sells.pop_if(|sell| sell.open == 0);
        }
        false
    }

    /// Makes the next match, or says Crossed.
    pub(super) fn match_next(&mut self, locate: Locate, price: Option<u32>, volume: u64) {
        let first = |side| {
            let all = self.taking_part(locate, side);
            let (&order_ref, order) = all.min_by_key(|(_, o)| turn(o))?;
            Self::is_within(side, order.price.0, price?).then_some((order_ref, *order))
        };
        let (Some(buy), Some(sell), Some(at)) = (first(Side::Buy), first(Side::Sell), price) else {
            return self.say_crossed(locate, price, volume);
        };
        let quantity = buy.1.open.min(sell.1.open);
        let call = self.call_mut(locate);
        call.stage = Stage::Matching { price, volume: volume + u64::from(quantity) };
        let liquidity = if call.cross == b'H' { b'K' } else { call.cross };
        let sides = [buy, sell].map(|(order_ref, order)| {
            let (open, executed) = (order.open - quantity, order.executed + quantity);
            (order_ref, Order { open, executed, shown: order.shown.min(open), ..order }, liquidity)
        });
        let is_far = self.collars(locate).is_some_and(|it| at < it.lower.0 || at > it.upper.0);
        let is_alone = buy.1.account == sell.1.account && self.rules.own_orders_never_pause();
        let is_self_match = self.is_prevented(&buy.1, &sell.1) || (is_alone && is_far);
        self.settle(sides, (at, quantity), is_self_match);
        self.call_mut(locate).has_price |= !is_self_match;
        if self.rules.price_of_record() && !is_self_match {
            self.set_price(locate, self.matches, at);
        }
        if self.rules.at_least(5) {
            self.watch_fall(locate, at, is_self_match);
        }
        for (order_ref, after, _) in sides {
            let before = self.orders.insert(order_ref, after).expect("an open order");
            self.say_traded(&after, at, before.shown - after.shown, liquidity);
            if after.open == 0 {
                self.remove(order_ref);
            }
        }
    }

    fn say_crossed(&mut self, locate: Locate, price: Option<u32>, volume: u64) {
        let call = self.call_mut(locate);
        call.stage = Stage::Clearing { price };
        let (cross, has_price) = (call.cross, std::mem::take(&mut call.has_price));
        let is_of_record = |price: &u32| {
            !self.rules.knows_self_matches()
                || has_price && self.last_price(locate) == Some(Price(*price))
        };
        let of_record = price.filter(is_of_record);
        self.matches += u64::from(price.is_some());
        if let Some(price) = of_record {
            if !self.rules.at_least(5) {
                self.watch_fall(locate, price, false);
            }
            if !self.rules.price_of_record() {
                self.set_price(locate, self.matches, price);
            }
            self.center(locate, price);
            if cross != b'C' {
                self.trigger(locate, price);
            }
        }
        let match_number = MatchNumber(price.map_or(0, |_| self.matches));
        let (symbol, price) = (self.symbol(locate), Price(price.unwrap_or(0)));
        self.say(Crossed { volume, match_number, symbol, price, locate, cross, zero: 0 });
        if volume > 0 && of_record.is_none() {
            self.say_price(locate);
        }
        self.start_short_test(locate);
        self.cancel_unshown_shorts(locate);
    }

    /// Cancels the next order that this auction must not leave, or ends the call. Panics if its price was wrong.
    pub(super) fn clear_next(&mut self, locate: Locate, price: Option<u32>) {
        let left =
            || [Side::Buy, Side::Sell].into_iter().flat_map(|side| self.taking_part(locate, side));
        let is_better =
            |o: &Order, price| o.price.0 != price && Self::is_within(o.side, o.price.0, price);
        let better =
            left().find(|(_, o)| !o.market && price.is_some_and(|price| is_better(o, price)));
        if !self.market(locate).call.is_some_and(|call| call.was_bounded) {
            assert!(!self.is_crossed(locate), "a crossed book after an auction");
            assert_eq!(better, None, "an order with a better limit than {price:?} is left");
        }

        let for_it = left().filter(|(_, order)| order.is_for_auction());
        let first =
            for_it.min_by_key(|(_, o)| (o.side.index(), o.cross == b'C', !o.market, by_limit(o)));
        if let Some((&order_ref, _)) = first {
            return self.cancel_resting(order_ref, Cause::by_terms(b'I'));
        }
        if !self.is_crossed(locate) && !self.has_timetable(locate) {
            self.market_mut(locate).call = None;
            self.begin_by_phase(locate);
            return self.say_state(locate);
        }
        let (low, high) = self.day_band(locate);
        for (side, outside) in [(Side::Buy, high.saturating_add(1)..u32::MAX), (Side::Sell, 0..low)]
        {
            let best = self.best_price(locate, side).filter(|_| self.is_crossed(locate));
            if let Some(best) = best.filter(|best| outside.contains(best)) {
                return self
                    .cancel_resting(self.levels_of(locate, side)[&best][0], Cause::by_terms(b'K'));
            }
        }
        if self.has_timetable(locate) {
            return self.follow_timetable(locate);
        }
        self.begin_call(locate, b'C', None);
        self.call_mut(locate).lapsed = true;
        self.change_call(locate);
        self.say_state(locate);
    }
}
