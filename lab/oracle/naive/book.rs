//! The books: who rests where, what crosses, and what a match does to both sides.

use std::collections::{BTreeSet, VecDeque};

use super::pending_cancel::CONTACTS_MAX;
use super::{Cause, Naive, Order};
use rialto_base::types::*;
use rialto_exchange::act::{Limit, Prevention, ShortTest, Target};
use rialto_exchange::event::*;

/// Resting orders that fill or kill looks at one by one at most.
const LOOKED_AT_MAX: u64 = 10_000;

const PREVENTED: Cause = Cause { reason: b'Q', by: CanceledBy::Prevention, refused: 0 };
pub(super) const ENOUGH: Cause = Cause { reason: b'Z', by: CanceledBy::MatchLimit, refused: 0 };

impl Naive {
    pub(super) fn levels_of(&self, locate: Locate, side: Side) -> &super::Levels {
        &self.books[locate.0 as usize - 1][side.index()]
    }

    fn levels_mut(&mut self, locate: Locate, side: Side) -> &mut super::Levels {
        &mut self.books[locate.0 as usize - 1][side.index()]
    }

    /// Best price of a side, with hidden orders: highest bid, lowest offer.
    pub(super) fn best_price(&self, locate: Locate, side: Side) -> Option<u32> {
        let levels = self.levels_of(locate, side);
        match side {
            Side::Buy => levels.keys().next_back().copied(),
            Side::Sell => levels.keys().next().copied(),
        }
    }

    /// True when an order of `side` with this limit would trade at `price`.
    pub(super) fn is_within(side: Side, limit: u32, price: u32) -> bool {
        match side {
            Side::Buy => price <= limit,
            Side::Sell => price >= limit,
        }
    }

    /// True when an incoming order meets a resting one now.
    pub(super) fn would_trade(&self, order: &Order) -> bool {
        let best = self.best_price(order.locate, order.side.opposite());
        let crosses = best.is_some_and(|best| Self::is_within(order.side, order.price.0, best));
        crosses && !order.forbidden && order.is_in_book() && self.call(order.locate).is_none()
    }

    /// What happens when an incoming order meets a resting one; `None`: they trade.
    fn prevention(&self, taker: &Order, maker: &Order) -> Prevention {
        let firm = self.firm_of_account(taker.account);
        let default = self.controls.preventions.get(&firm).copied();
        let is_allowed =
            |asked: &_| *asked != Prevention::None || !self.has_binding_prevention(firm);
        let asked = Prevention::of_flags(taker.flags).filter(is_allowed).or(default);
        asked.filter(|_| self.are_one_group(taker, maker)).unwrap_or(Prevention::None)
    }

    fn are_one_group(&self, a: &Order, b: &Order) -> bool {
        let firm = self.today.accounts[a.account.0 as usize].firm;
        if firm != self.today.accounts[b.account.0 as usize].firm {
            return false;
        }
        let both_name = a.group.is_some() && b.group.is_some();
        let is_binding = self.has_binding_prevention(self.firm_of_account(a.account));
        let is_whole_firm =
            !self.genesis.prevention_by_account.contains(&firm) && (is_binding || !both_name);
        is_whole_firm || a.account == b.account || (both_name && a.group == b.group)
    }

    /// True when a prevention of the firm, or of the first order, would stop their match.
    pub(super) fn is_self_match(&self, taker: &Order, maker: &Order) -> bool {
        let takers = [*taker, Order { flags: 0, ..*taker }];
        self.rules.knows_self_matches()
            && takers.iter().any(|taker| self.prevention(taker, maker) != Prevention::None)
    }

    /// True when an order must no longer trade.
    pub(super) fn has_expired(&self, order: &Order) -> bool {
        order.expires != 0 && order.expires <= self.now && self.rules.expires_on_time()
    }

    /// Fill or kill: true when all of an incoming order would be executed.
    pub(super) fn would_fill(&self, taker: &Order) -> bool {
        let mut most = self.controls.limit(Target::Market, Limit::Matches);
        let any_expired =
            || self.orders.values().any(|o| o.locate == taker.locate && self.has_expired(o));
        let counts_peaks = most != u64::MAX && self.rules.steps_count_work();
        let is_short = taker.mark == Some(ShortMark::Short);
        let mut is_tested = self.market(taker.locate).short_test != ShortTest::Off;
        let may_start = self.would_start_test(taker.locate, 1);
        let test_interferes = match taker.side {
            Side::Buy => (is_tested || may_start) && self.has_unshown_shorts(taker.locate),
            Side::Sell => may_start && is_short,
        };
        let is_prevented = self.prevention(taker, taker) != Prevention::None;
        if most != u64::MAX
            || is_prevented
            || any_expired()
            || test_interferes
            || self.is_sweeping()
        {
            most = most.min(LOOKED_AT_MAX);
        }
        let mut levels = Vec::from_iter(self.levels_of(taker.locate, taker.side.opposite()));
        if taker.side == Side::Sell {
            levels.reverse();
        }
        let (moving, day) = (self.moving_band(taker.locate), self.day_band(taker.locate));
        let (low, high) = (moving.0.max(day.0), moving.1.min(day.1));
        let (mut found, mut looked_at) = (0, taker.contacts);
        for (&price, queue) in levels {
            if !Self::is_within(taker.side, taker.price.0, price) || price < low || price > high {
                break;
            }
            // Each part: its order, its shares, and if it counts as met.
            let makers = || queue.iter().map(|order_ref| &self.orders[order_ref]);
            let pending = queue.iter().filter(|&&order_ref| self.is_pending_cancel(order_ref));
            let pending = BTreeSet::from_iter(pending.map(|order_ref| self.orders[order_ref].rank));
            let is_void = |o: &Order| self.has_expired(o) || pending.contains(&o.rank);
            let shown = makers().filter(|o| !o.hidden).map(|o| (o, o.shown, 1));
            let is_gone = |o: &Order| is_void(o) || self.prevention(taker, o) != Prevention::None;
            let icebergs = makers().filter(|o| !o.hidden && o.open > o.shown && !is_gone(o));
            let mut icebergs = VecDeque::from_iter(icebergs.map(|o| (o, o.open - o.shown)));
            let reserves = std::iter::from_fn(|| {
                let (o, reserve) = icebergs.pop_front()?;
                icebergs.extend((reserve > o.peak).then(|| (o, reserve - o.peak)));
                Some((o, reserve.min(o.peak), u64::from(counts_peaks)))
            });
            let hidden = makers().filter(|o| o.hidden).map(|o| (o, o.open, 1));
            for (maker, shares, is_new) in shown.chain(reserves).chain(hidden) {
                looked_at += is_new;
                match self.prevention(taker, maker) {
                    _ if looked_at > most => return false,
                    _ if is_void(maker) || (is_tested && maker.is_unshown_short()) => {}
                    Prevention::None => {
                        found += shares;
                        let starts_test = self.would_start_test(taker.locate, price)
                            && !self.is_self_match(taker, maker);
                        if starts_test && is_short {
                            return found >= taker.open;
                        }
                        is_tested |= starts_test;
                    }
                    Prevention::Oldest => {}
                    _ => return false,
                }
                if found >= taker.open {
                    return true;
                }
            }
        }
        false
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
        self.next_rank(OrderRef(slot.into()))
    }

    /// A new reference with the slot of this one.
    pub(super) fn next_rank(&mut self, order_ref: OrderRef) -> OrderRef {
        self.refs_issued += 1;
        OrderRef(u64::from(self.refs_issued) << 32 | u64::from(order_ref.0 as u32))
    }

    pub(super) fn give_back(&mut self, order_ref: OrderRef) {
        self.free_slots.push(order_ref.0 as u32);
    }

    /// Keeps an open order. In the book it stands behind those of its price, but a shown one before the hidden ones.
    pub(super) fn rest(&mut self, order_ref: OrderRef, order: Order) {
        if order.is_in_book() {
            let queue = self.levels_of(order.locate, order.side).get(&order.price.0);
            let at =
                queue.map_or(0, |q| q.partition_point(|r| order.hidden || !self.orders[r].hidden));
            let levels = self.levels_mut(order.locate, order.side);
            levels.entry(order.price.0).or_default().insert(at, order_ref);
        }
        self.orders.insert(order_ref, order);
    }

    /// Takes an order out of every list. It keeps its slot.
    pub(super) fn lift(&mut self, order_ref: OrderRef) -> Order {
        let order = self.orders.remove(&order_ref).expect("an open order");
        if order.is_in_book() {
            let levels = self.levels_mut(order.locate, order.side);
            let queue = levels.get_mut(&order.price.0).expect("the level of an open order");
            queue.retain(|&r| r != order_ref);
            if queue.is_empty() {
                levels.remove(&order.price.0);
            }
        }
        order
    }

    /// Takes an order away and gives its slot back.
    pub(super) fn remove(&mut self, order_ref: OrderRef) -> Order {
        self.give_back(order_ref);
        self.lift(order_ref)
    }

    /// Cancels all of a resting order.
    pub(super) fn cancel_resting(&mut self, order_ref: OrderRef, cause: Cause) {
        self.reduce(order_ref, self.orders[&order_ref].open, cause);
    }

    /// Cancels some or all shares of a resting order, its reserve first. It keeps its place.
    pub(super) fn reduce(&mut self, order_ref: OrderRef, shares: u32, cause: Cause) {
        let order = self.orders.get_mut(&order_ref).expect("an open order");
        let (before, open) = (*order, order.open - shares);
        (order.open, order.shown) = (open, before.shown.min(open));
        if self.rules.reduction_ends_rebate() {
            order.entered = open;
        }
        if open == 0 {
            self.remove(order_ref);
        }
        self.report_canceled(order_ref, &before, shares, open, cause, before.is_plain());
        self.say_withdrawn(&before, before.shown.min(open));
    }

    /// Tells the feed that an order shows only `leaves` now, if that is less and its report does not say it.
    pub(super) fn say_withdrawn(&mut self, before: &Order, leaves: u32) {
        let Order { rank: order_ref, locate, side, shown, .. } = *before;
        if !before.is_plain() && leaves < shown {
            let (decrement, leaves) = (Quantity(shown - leaves), Quantity(leaves));
            self.say(Withdrawn { order_ref, decrement, leaves, locate, side, zero: 0 });
        }
    }

    /// Tells the feed what an order shows, if anything.
    pub(super) fn say_rested(&mut self, order: &Order) {
        let Order { rank: order_ref, price, locate, side, shown, .. } = *order;
        if shown > 0 {
            let (quantity, symbol) = (Quantity(shown), self.symbol(locate));
            self.say(Rested { order_ref, price, quantity, symbol, locate, side, zero: 0 });
        }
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

    /// Trades an incoming order, which is not on the book, while it crosses: best price first, in the order of the
    /// queue, at the price of the resting order. Returns why the rest of it must be canceled, if it must.
    pub(super) fn trade(
        &mut self,
        taker_ref: OrderRef,
        taker: &mut Order,
        fill_or_kill: bool,
    ) -> Option<Cause> {
        let (locate, resting) = (taker.locate, taker.side.opposite());
        let (mut met, most) = (taker.contacts, self.controls.limit(Target::Market, Limit::Matches));
        while taker.open > 0 && self.would_trade(taker) {
            let price = self.best_price(locate, resting).expect("it crosses");
            let maker_ref = self.levels_of(locate, resting)[&price][0];
            if self.is_pending_cancel(maker_ref) {
                if (!fill_or_kill && met == most) || taker.contacts == CONTACTS_MAX {
                    return Some(ENOUGH);
                }
                (met, taker.contacts) = (met + 1, taker.contacts + 1);
                self.cancel_if_pending(maker_ref);
                continue;
            }
            let maker = self.orders[&maker_ref];
            let ((lowest, highest), (low, high)) =
                (self.day_band(locate), self.moving_band(locate));
            let prevention = self.prevention(taker, &maker);
            let may_pause = prevention == Prevention::None || !self.rules.prevents_before_pause();
            let (before_band, behind_band) = match resting {
                Side::Buy => (price > highest, price < lowest),
                Side::Sell => (price < lowest, price > highest),
            };
            let is_forbidden = maker.hidden && self.is_tested(&maker);
            let voids =
                [(self.has_expired(&maker), b'T'), (is_forbidden, b'D'), (before_band, b'K')];
            let void = voids.into_iter().find_map(|(is, reason)| is.then_some(reason));
            if void.is_none() && behind_band {
                return Some(Cause::by_terms(b'K'));
            }
            if void.is_none() && may_pause && !fill_or_kill && (price < low || price > high) {
                let may_pause =
                    taker.rests() && !taker.market && !self.rules.own_orders_never_pause();
                let is_free =
                    self.rules.knows_self_matches() && !may_pause && maker.account == taker.account;
                if is_free || self.is_self_match(taker, &maker) {
                    return Some(Cause::by_terms(b'K'));
                }
                self.pause(locate, price.clamp(low, high));
                break;
            }
            if !fill_or_kill && met == most {
                return Some(ENOUGH);
            }
            met += 1;
            if let Some(reason) = void {
                self.cancel_resting(maker_ref, Cause::by_terms(reason));
                continue;
            }
            match prevention {
                Prevention::None => {
                    let was_tested = self.is_tested(taker);
                    self.execute(maker_ref, taker_ref, taker);
                    if self.rules.tests_at_once() {
                        self.start_short_test(locate);
                        let market = taker.market || taker.enters_as_market;
                        if !was_tested && self.test_short_sale(Order { market, ..*taker }).forbidden
                        {
                            return Some(Cause::by_terms(b'D'));
                        }
                    }
                }
                Prevention::Newest => return Some(PREVENTED),
                Prevention::Oldest => self.cancel_resting(maker_ref, PREVENTED),
                Prevention::Both => {
                    self.cancel_resting(maker_ref, PREVENTED);
                    return Some(PREVENTED);
                }
                Prevention::Decrement => {
                    let quantity = maker.open.min(taker.open);
                    if self.rules.counts_prevented_shares() {
                        self.orders.get_mut(&maker_ref).expect("it rests").prevented += quantity;
                        taker.prevented += quantity;
                    }
                    self.reduce(maker_ref, quantity, PREVENTED);
                    taker.open -= quantity;
                    if self.rules.reduction_ends_rebate() {
                        taker.entered = taker.open;
                    }
                    self.report_canceled(taker_ref, taker, quantity, taker.open, PREVENTED, false);
                }
            }
        }
        None
    }

    /// One match of continuous trading.
    fn execute(&mut self, maker_ref: OrderRef, taker_ref: OrderRef, taker: &mut Order) {
        let maker = self.orders.get_mut(&maker_ref).expect("an open order");
        let quantity = taker.open.min(if maker.hidden { maker.open } else { maker.shown });
        for order in [&mut *maker, &mut *taker] {
            order.open -= quantity;
            order.executed += quantity;
        }
        maker.shown = maker.shown.saturating_sub(quantity);
        let (maker, locate, price) = (*maker, maker.locate, maker.price.0);
        let liquidity = if maker.hidden { b'J' } else { b'A' };
        let is_self_match = self.is_self_match(taker, &maker);
        let sides = [(maker_ref, maker, liquidity), (taker_ref, *taker, b'R')];
        self.settle(sides, (price, quantity), is_self_match);
        self.say_traded(&maker, price, quantity, liquidity);
        if maker.open == 0 {
            self.remove(maker_ref);
        } else if maker.shown == 0 && !maker.hidden {
            self.next_peak(maker_ref);
        }
        self.watch_fall(locate, price, is_self_match);
        if is_self_match {
            if self.priced(locate).1 != price {
                self.say_price(locate);
            }
            return;
        }
        self.set_price(locate, self.matches, price);
        self.count_in_window(locate, price);
        self.trigger(locate, price);
    }

    /// Sets the price of record, 0 = none, and the number of the match that has it.
    pub(super) fn set_price(&mut self, locate: Locate, source: u64, price: u32) {
        self.last[locate.0 as usize - 1] = (price != 0).then_some(Price(price));
        self.market_mut(locate).source = source;
    }

    /// Tells the feed of the last match of a resting order, unless its report does.
    pub(super) fn say_traded(&mut self, after: &Order, price: u32, quantity: u32, liquidity: u8) {
        if !after.is_plain() && quantity > 0 {
            self.say(Traded {
                order_ref: if after.hidden { OrderRef(0) } else { after.rank },
                match_number: MatchNumber(self.matches),
                symbol: self.symbol(after.locate),
                quantity: Quantity(quantity),
                price: Price(price),
                leaves: Quantity(after.shown),
                locate: after.locate,
                side: if after.hidden { Side::Buy } else { after.side },
                liquidity,
            });
        }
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

    /// The nearest admitted prices that are not above, and not below `price`.
    pub(super) fn valid_around(&self, locate: Locate, price: u32) -> [u32; 2] {
        let tick = self.tick_at(locate, price);
        [price - price % tick, price.next_multiple_of(tick)]
    }

    /// Admitted prices from 0 up to `price`, which is one, without it.
    pub(super) fn prices_below(&self, locate: Locate, price: u32) -> u32 {
        let borders = self.genesis.tick_ranges.iter().filter(|range| range.locate == locate);
        let borders = borders.map(|range| range.from.0).skip(1).filter(|&from| from < price);
        let (mut count, mut from) = (0, 0);
        for to in borders.chain([price]) {
            count += (to - from) / self.tick_at(locate, from);
            from = to;
        }
        count
    }
}
