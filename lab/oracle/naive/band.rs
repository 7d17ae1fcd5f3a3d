//! Moving bands with their pauses and collars.

use super::Naive;
use super::auction::Outcome;
use rialto_base::types::units::SECOND;
use rialto_base::types::*;
use rialto_exchange::act::Limit;
use rialto_exchange::event::{Collars, TradingAction};

/// Parts of a window.
const PARTS: u64 = 10;

impl Naive {
    /// The prices that lie the width of a symbol's moving band around `middle`.
    pub(super) fn around(&self, locate: Locate, middle: u32) -> (u32, u32) {
        let width = self.genesis.trading.pauses.width_of(locate);
        let (lowest, highest) = self.book_prices[locate.0 as usize - 1];
        let (low, high) = self.band(locate, (lowest, highest), middle, width.percent);
        let [mut below, mut above] = self.valid_around(locate, middle.clamp(lowest, highest));
        for _ in 0..width.ticks_min {
            below = self.valid_around(locate, below - 1)[0].max(lowest);
            above = self.valid_around(locate, above + 1)[1].min(highest);
        }
        (low.min(below), high.max(above))
    }

    fn has_band(&self, locate: Locate) -> bool {
        let reference = Price(self.of_symbol(locate, Limit::Reference));
        self.genesis.trading.pauses.has_band(locate, reference)
    }

    /// Lowest and highest price of a match in continuous trading.
    pub(super) fn moving_band(&self, locate: Locate) -> (u32, u32) {
        let middle = self.market(locate).middle;
        if middle == 0 || !self.has_band(locate) {
            (0, u32::MAX)
        } else {
            self.around(locate, middle)
        }
    }

    /// Lowest and highest price of any match.
    pub(super) fn day_band(&self, locate: Locate) -> (u32, u32) {
        let spec = self.spec(locate);
        if self.rules.keeps_band() { (spec.price_min.0, spec.price_max.0) } else { (0, u32::MAX) }
    }

    /// Empties the window, and makes `price` the middle.
    pub(super) fn center(&mut self, locate: Locate, price: u32) {
        let market = self.market_mut(locate);
        (market.middle, market.window) = (price, Vec::new());
    }

    /// Number of the window's part that has this time.
    fn part(&self, time: u64) -> u64 {
        time / (u64::from(self.genesis.trading.pauses.window_seconds).max(1) * SECOND / PARTS)
    }

    pub(super) fn count_in_window(&mut self, locate: Locate, price: u32) {
        if !self.has_band(locate) {
            return;
        }
        let part = self.part(self.ticked);
        let market = self.market_mut(locate);
        market.window.push((part, price));
        if market.middle == 0 {
            market.middle = price;
        }
    }

    /// At a Tick.
    pub(super) fn move_bands(&mut self) {
        let part = self.part(self.now);
        if part <= self.part(self.ticked) {
            return;
        }
        for market in self.markets.iter_mut().filter(|market| !market.window.is_empty()) {
            let sum: u64 = market.window.iter().map(|entry| u64::from(entry.1)).sum();
            market.middle = (sum / market.window.len() as u64) as u32;
            market.window.retain(|entry| entry.0 + PARTS > part);
        }
    }

    /// An incoming order has come to a price beyond `passed`, an end of the moving band.
    pub(super) fn pause(&mut self, locate: Locate, passed: u32) {
        let (symbol, reason) = (self.symbol(locate), Alpha(*b"LUDP"));
        self.say(TradingAction { locate, state: b'P', zero: 0, reason, symbol });
        let (lower, upper) = self.around(locate, passed);
        let [reference, upper, lower] = [passed, upper, lower].map(Price);
        let collars = Collars { symbol, reference, upper, lower, locate, extension: 0, zero: 0 };
        self.say(collars);
        self.begin_call(locate, b'H', Some(self.after_pause(locate)));
        self.call_mut(locate).collars = Some(collars);
        self.say_state(locate);
    }

    /// The collars of a call whose auction is due.
    pub(super) fn collars(&self, locate: Locate) -> Option<Collars> {
        let (market, symbol) = (self.market(locate), self.symbol(locate));
        let call = market.call.expect("it is in a call");
        if !self.rules.collars_every_call() {
            return call.collars.filter(|_| call.cross == b'H');
        }
        let (lower, upper) = self.moving_band(locate);
        let [reference, upper, lower] = [market.middle, upper, lower].map(Price);
        let of_band = Collars { symbol, reference, upper, lower, locate, extension: 0, zero: 0 };
        let is_timed =
            call.end.is_some() && (!self.controls.closed || self.rules.close_keeps_collars());
        call.collars.or((upper.0 != u32::MAX).then_some(of_band)).filter(|_| is_timed)
    }

    /// Extends a call, if its auction would have this outcome. False when it does not.
    pub(super) fn extend(&mut self, locate: Locate, outcome: &Outcome) -> bool {
        let call = *self.call_mut(locate);
        let most = self.genesis.trading.calls().map_or(0, |auctions| auctions.extensions_max);
        let Some(mut collars) = self.collars(locate).filter(|c| c.extension < most) else {
            return false;
        };
        if (self.controls.closed && self.rules.close_keeps_collars()) || self.closes_on_time() {
            return false;
        }
        let Outcome { price, volume, markets, .. } = *outcome;
        let counts = |&price: &u32| {
            !self.rules.own_orders_never_pause() || self.has_two_parties(locate, price)
        };
        let price = price.filter(counts);
        let [buys, sells] =
            if call.cross == b'H' && call.collars.is_some() { markets } else { [0; 2] };
        if price.is_some_and(|price| price > collars.upper.0) || buys > volume {
            collars.upper = Price(self.around(locate, collars.upper.0).1);
        } else if price.is_some_and(|price| price < collars.lower.0) || sells > volume {
            collars.lower = Price(self.around(locate, collars.lower.0).0);
        } else {
            return false;
        }
        collars.extension += 1;
        let end = self.after_pause(locate);
        let call = self.call_mut(locate);
        (call.collars, call.end) = (Some(collars), Some(end));
        if !self.rules.auctions_wait() {
            self.change_call(locate);
        }
        self.say(collars);
        true
    }
}
