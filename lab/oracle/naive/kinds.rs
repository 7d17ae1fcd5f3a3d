//! Kinds of orders: their checks, new peaks, stops, and orders that last several days.

use super::order::{No, Pricing, barred};
use super::{Cause, Naive, Order};
use rialto_base::types::*;
use rialto_exchange::command::*;
use rialto_exchange::event::{Barred, CanceledBy, Conditioned, Restated};
use rialto_exchange::genesis::Carried;

/// Time in force: day.
pub(super) const TIF_DAY: u8 = b'0';
/// Time in force: immediate or cancel.
pub(super) const TIF_IOC: u8 = b'3';
/// Peaks of an iceberg at most.
const PEAKS_MAX: u64 = 50;

pub(super) const NO_CAPACITY: Cause =
    Cause { reason: b'Z', by: CanceledBy::Capacity, refused: RejectReason::ProcessingError as u16 };

/// How an order comes in. Each way leaves out other checks.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Way {
    New,
    Replace,
    Carried,
}

impl Order {
    pub(super) fn is_for_auction(&self) -> bool {
        self.cross != b'N'
    }

    /// True when continuous trading can meet it.
    pub(super) fn is_in_book(&self) -> bool {
        self.stop == 0 && !self.is_for_auction()
    }

    pub(super) fn rests(&self) -> bool {
        (self.tif != TIF_IOC || self.is_for_auction()) && !self.forbidden && self.lacks == 0
    }

    /// True when its reports are on the feed too.
    pub(super) fn is_plain(&self) -> bool {
        self.is_in_book() && !self.hidden && self.peak == 0 && !self.was_stop
    }
}

impl Naive {
    /// Checks 7, but for ISO, and 7b.
    pub(super) fn check_kind_offered(&self, order: &Order, until: u32) -> Result<(), No> {
        let trading = &self.genesis.trading;
        let is_call = trading.auctions.is_some() && b"OHC".contains(&order.cross);
        self.check_offered(order.cross == b'N' || is_call, 0x0014)?;
        let time = match order.tif {
            TIF_DAY | TIF_IOC => until == 0,
            GOOD_TILL_TIME => trading.good_till,
            GOOD_TILL_CANCELED => trading.lasting.orders_max > 0,
            _ => false,
        };
        let (peak, stop) = (order.peak == 0 || trading.icebergs, order.stop == 0 || trading.stops);
        self.check_offered(time && peak && stop, 0x000F)
    }

    /// Checks 9b to 9e.
    pub(super) fn check_kind(&self, order: &Order, fill_or_kill: bool, way: Way) -> Result<(), No> {
        let (iceberg, stop, hidden) = (order.peak != 0, order.stop != 0, order.hidden);
        let post_only = order.flags & FLAG_POST_ONLY != 0;
        let lasts = order.tif != TIF_DAY && order.tif != TIF_IOC;
        if (order.is_for_auction()
            && (hidden || post_only || fill_or_kill || iceberg || stop || lasts))
            || ((iceberg || stop) && (hidden || order.tif == TIF_IOC))
            || (stop && (iceberg || post_only))
        {
            return barred(RejectReason::OrderType, Barred::Combination);
        }
        let call = self.call(order.locate);
        let has_call = matches!(call, Some(b'O' | b'H')) || self.has_timetable(order.locate);
        if way != Way::Replace && b"OH".contains(&order.cross) && !has_call {
            return Err(No { reason: 0x0014, barred: Some(Barred::NoCall) });
        }
        if way != Way::Carried && call.is_some() && (post_only || !order.rests()) {
            return barred(RejectReason::OrderType, Barred::InCall);
        }
        let is_small = u64::from(order.peak) * PEAKS_MAX < u64::from(order.open);
        if iceberg && (is_small || !order.peak.is_multiple_of(self.spec(order.locate).lot)) {
            return barred(RejectReason::Quantity, Barred::Peak);
        }
        Ok(())
    }

    /// Check 9f, and those of the stop price.
    pub(super) fn check_conditions(&self, order: &Order, until: u32, way: Way) -> Result<(), No> {
        let lasting = &self.genesis.trading.lasting;
        let in_range = match order.tif {
            GOOD_TILL_TIME => (1..86_400).contains(&until),
            GOOD_TILL_CANCELED => {
                (lasting.date..=lasting.date + lasting.days).contains(&order.last_date)
            }
            _ => true,
        };
        if !in_range {
            return barred(RejectReason::Other, Barred::Expiry);
        }
        if order.stop != 0 {
            self.check_limit_price(order, order.stop.into(), way)?;
        }
        let is_reached = self.last_price(order.locate).is_some_and(|last| triggers(last.0, order));
        if is_reached && way != Way::Carried {
            barred(RejectReason::Price, Barred::StopReached)
        } else {
            Ok(())
        }
    }

    /// Says what Accepted or Replaced will not, unless the order is an ordinary one.
    pub(super) fn say_conditions(&mut self, order: &Order, earlier: OrderRef) {
        if !order.is_plain() || ![TIF_DAY, TIF_IOC].contains(&order.tif) || order.group.is_some() {
            self.say(Conditioned {
                order_ref: order.rank,
                earlier,
                expires: Nanos(order.expires),
                last_date: order.last_date,
                peak: Quantity(order.peak),
                stop: Price(order.stop),
                limit: order.price,
                urn: order.urn,
                session: order.session,
                group: order.group.map_or([0; 2], |group| group.0),
            });
        }
    }

    /// Takes an order out of its place, and gives it a new rank for `quantity` shares.
    fn restate(&mut self, order_ref: OrderRef, quantity: u32, reason: u8) -> Order {
        let order = Order { rank: self.next_rank(order_ref), ..self.lift(order_ref) };
        let Order { rank: shown_ref, urn, locate, .. } = order;
        let quantity = Quantity(quantity);
        self.report(
            order.session,
            Restated { order_ref, shown_ref, urn, quantity, locate, reason, zero: 0 },
        );
        order
    }

    /// Shows the next peak of an iceberg.
    pub(super) fn next_peak(&mut self, order_ref: OrderRef) {
        if !self.rules.has_reference(self.refs_issued) {
            return self.cancel_resting(order_ref, NO_CAPACITY);
        }
        let shown = self.orders[&order_ref].peak.min(self.orders[&order_ref].open);
        let order = Order { shown, ..self.restate(order_ref, shown, b'R') };
        self.rest(order_ref, order);
        self.say_rested(&order);
    }

    /// Marks the stops that the last match, at `price`, triggers.
    pub(super) fn trigger(&mut self, locate: Locate, price: u32) {
        for order in self.orders.values_mut().take_while(|_| self.genesis.trading.stops) {
            if order.locate == locate && order.triggered == 0 && triggers(price, order) {
                (order.triggered, order.unqueued) = (self.matches, self.rules.steps_count_work());
            }
        }
    }

    /// A triggered stop enters.
    pub(super) fn enter_stop(&mut self, order_ref: OrderRef) {
        if self.cancel_if_pending(order_ref) {
            return;
        }
        let stop @ Order { locate, mut price, open, mut market, .. } = self.orders[&order_ref];
        if market && self.rules.stops_protect() {
            let pricing = self.with_collar(&stop, self.price_of(locate), Pricing::Market(price.0));
            price = Price(pricing.map_or(0, Pricing::limit));
        }
        if self.rules.stops_keep_band() {
            let (low, high) = self.day_band(locate);
            let inside = price.0.clamp(low, high);
            if !Self::is_within(stop.side, price.0, inside) {
                return self.cancel_resting(order_ref, Cause::by_terms(b'K'));
            }
            price = Price(inside);
        }
        market &= !(self.rules.stops_protect() && self.has_page(&stop, price.0));
        if !self.rules.has_reference(self.refs_issued) {
            return self.cancel_resting(order_ref, NO_CAPACITY);
        }
        if !market && !self.has_page(&stop, price.0) {
            let refused = self.full(RejectCode::PAGES_FULL);
            return self.cancel_resting(order_ref, Cause { refused, ..NO_CAPACITY });
        }
        if price != stop.price {
            self.say_conditions(&Order { price, stop: 0, was_stop: true, ..stop }, OrderRef(0));
        }
        let entered = self.restate(order_ref, open, b'T');
        let order = Order { price, market, stop: 0, triggered: 0, was_stop: true, ..entered };
        let forbidden = self.test_short_sale(Order { market: stop.market, ..order }).forbidden;
        let enters_as_market = stop.market && self.rules.tests_stops_as_market();
        self.work(order_ref, Order { forbidden, enters_as_market, ..order }, false, false);
    }

    /// The orders that the day would leave to the next one, by rank.
    pub fn lasting(&self) -> Vec<Carried> {
        let mut refs = self.refs_where(|order| order.last_date > self.genesis.trading.lasting.date);
        refs.sort_by_key(|order_ref| self.orders[order_ref].rank);
        let carried = |earlier| {
            let mut o = self.orders[&earlier];
            if o.triggered != 0 && self.rules.stops_protect() {
                (o.stop, o.market) = (0, false);
            }
            let order = Enter {
                urn: Urn(0),
                quantity: Quantity(o.open),
                price: if o.market { Price::MARKET.0 } else { o.price.0 }.into(),
                symbol: self.symbol(o.locate),
                account: self.today.accounts[o.account.0 as usize].name,
                min_quantity: Quantity(0),
                cl_ord_id: o.cl_ord_id,
                side: o.side_letter(),
                tif: o.tif,
                display: if o.hidden { b'N' } else { b'Y' },
                capacity: o.capacity,
                iso: b'N',
                cross: o.cross,
                flags: FLAG_ACCOUNT | o.flags & (FLAG_POST_ONLY | FLAGS_PREVENTION),
                group: [0; 2],
                zero: 0,
            };
            let conditions =
                Conditions { peak: Quantity(o.peak), stop: Price(o.stop), until: o.last_date };
            Carried {
                session: o.session,
                order: order.with_group(o.group),
                conditions,
                earlier,
                void: false,
            }
        };
        refs.into_iter().map(carried).collect()
    }

    /// Enters an order of the day before.
    pub(super) fn carry(&mut self, carried: &Carried) {
        let Carried { session: slot, conditions: with, earlier, void, .. } = *carried;
        let m = Enter { urn: Urn(self.state_of(slot).last_urn + 1), ..carried.order };
        self.consume(slot, m.urn);
        let checked = self.check_enter(slot, &m, with, Way::Carried);
        let known =
            self.order_of(slot, &m, with).ok().filter(|_| self.check_account(slot, &m).is_ok());
        let Some(unchecked) = known else {
            let no = checked.expect_err("a name is unknown");
            return self.reject_enter(slot, &m, no.reason, no.barred);
        };
        let checked = match checked {
            Err(no) => Err(no.reason),
            Ok(_) if void => Err(0),
            Ok(order) if self.would_trade(&order) && self.genesis.trading.auctions.is_none() => {
                Err(RejectReason::Price as u16)
            }
            Ok(order) => Ok(order),
        };
        if checked.is_ok_and(|order| self.would_trade(&order)) {
            self.begin_call(unchecked.locate, b'O', None);
            self.say_state(unchecked.locate);
        }
        let order = Order { rank: self.take_ref(), ..checked.unwrap_or(unchecked) };
        let on_book = checked.is_ok() && order.is_plain() && self.rests_at_once(&order);
        self.say_conditions(&order, earlier);
        self.report_accepted(&order, &m, with, on_book);
        let Err(refused) = checked else { return self.work(order.rank, order, false, on_book) };
        self.give_back(order.rank);
        let cause = Cause { reason: b'Z', by: CanceledBy::Carry, refused };
        self.report_canceled(order.rank, &order, order.open, 0, cause, false);
    }
}

/// True when a match at `price` triggers the order.
fn triggers(price: u32, order: &Order) -> bool {
    order.stop != 0
        && if order.side == Side::Buy { order.stop <= price } else { order.stop >= price }
}
