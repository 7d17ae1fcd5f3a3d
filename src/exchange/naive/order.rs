//! Orders: new, replace and cancel, with every check in the order in which it is answered.

use super::{Cause, Naive, Order};
use crate::exchange::act::Limit;
use crate::exchange::command::*;
use crate::exchange::event::{Accepted, Barred, CancelRefused, CanceledBy, Replaced, Rested};
use crate::exchange::genesis::SymbolSpec;
use crate::types::*;

/// Order quantities stay below this.
const QUANTITY_END: u32 = 1_000_000;
/// Time in force: day.
const TIF_DAY: u8 = b'0';
/// Time in force: immediate or cancel.
const TIF_IOC: u8 = b'3';

/// What kind of order it is, as far as its price decides.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Pricing {
    /// Trades at this price or better.
    Limit(u32),
    /// Market order: trades as far as this protection price.
    Market(u32),
    /// Market order with nobody on the other side: there is nothing to measure protection from.
    MarketAlone,
}

/// Why an order is refused.
pub(super) struct No {
    pub reason: RejectReason,
    pub barred: Option<Barred>,
}

impl From<RejectReason> for No {
    fn from(reason: RejectReason) -> No {
        No { reason, barred: None }
    }
}

/// A new order that has passed all checks, or the new half of a replace.
struct Incoming {
    order: Order,
    pricing: Pricing,
    tif: u8,
    fill_or_kill: bool,
}

impl Naive {
    pub(super) fn on_enter(&mut self, slot: SessionSlot, m: &Enter) {
        if !self.consume(slot, m.urn) {
            return;
        }
        match self.check_enter(slot, m) {
            Err(No { reason, barred }) => {
                self.reject_enter(slot, m, self.code(reason, [m.iso, m.cross, m.tif]), barred);
            }
            Ok(incoming) => {
                let order_ref = self.take_ref();
                let order = incoming.order;
                let on_book = self.rests_at_once(&incoming) as u8;
                self.report(
                    slot,
                    Accepted {
                        order_ref,
                        urn: m.urn,
                        quantity: m.quantity,
                        price: Price(m.price as u32),
                        locate: order.locate,
                        account: order.account,
                        symbol: m.symbol,
                        cl_ord_id: m.cl_ord_id,
                        side: order.side,
                        tif: m.tif,
                        display: m.display,
                        capacity: m.capacity,
                        iso: m.iso,
                        cross: m.cross,
                        state: b'L',
                        on_book,
                        flags: m.flags,
                        zero: 0,
                        account_name: m.account,
                        min_quantity: m.min_quantity,
                        received: self.received,
                    },
                );
                self.work(order_ref, incoming);
            }
        }
    }

    fn check_enter(&self, slot: SessionSlot, m: &Enter) -> Result<Incoming, No> {
        use RejectReason as R;
        if self.phase != Phase::Open || self.is_entry_closed(slot) {
            return Err(R::DestinationClosed.into());
        }
        match self.mode {
            Mode::Normal => {}
            Mode::CancelOnly => return Err(R::CancelsOnly.into()),
            Mode::Halt => return Err(R::Halted.into()),
        }
        let index = self.today.symbols.iter().position(|s| s.symbol == m.symbol);
        let index = index.ok_or(R::Symbol)?;
        let locate = Locate(index as u16 + 1);
        if self.halt_of(locate).is_some() {
            return Err(R::Halted.into());
        }
        let side = Side::from_letter(m.side).ok_or(R::Side)?;
        if !self.is_display(m.display) {
            return Err(R::Display.into());
        }
        if !matches!(m.capacity, b'A' | b'P' | b'R' | b'O') {
            return Err(R::Other.into());
        }
        if m.iso != b'N' || m.cross != b'N' || !matches!(m.tif, TIF_DAY | TIF_IOC) {
            return Err(R::OrderType.into());
        }
        let spec = self.today.symbols[index];
        let quantity = m.quantity.0;
        if quantity == 0 || quantity >= QUANTITY_END || !quantity.is_multiple_of(spec.lot) {
            return Err(R::Quantity.into());
        }
        let minimum = if m.flags & FLAG_MIN_QUANTITY != 0 { m.min_quantity.0 } else { 0 };
        if minimum != 0 && (m.tif != TIF_IOC || minimum != quantity) {
            return Err(R::OrderType.into());
        }
        let pricing = self.check_price(&spec, locate, side, m.price, m.tif)?;
        let account = self.check_account(slot, m)?;
        let mut order = Order {
            session: slot,
            urn: m.urn,
            account,
            locate,
            side,
            price: Price(0),
            open: quantity,
            executed: 0,
            capacity: m.capacity,
            cross: m.cross,
            flags: if self.rules.acts() { m.flags } else { 0 },
        };
        let pricing = self.check_controls(&order, pricing, m.tif == TIF_DAY, None)?;
        self.check_limits(account, locate, side, quantity, pricing, None)?;
        if m.tif == TIF_DAY && self.orders.len() == self.genesis.capacities.orders_max as usize {
            return Err(R::ProcessingError.into());
        }
        self.check_capacity(locate, pricing, m.tif)?;
        order.price = Price(pricing.limit());
        Ok(Incoming { order, pricing, tif: m.tif, fill_or_kill: minimum != 0 })
    }

    fn check_price(
        &self,
        spec: &SymbolSpec,
        locate: Locate,
        side: Side,
        price: u64,
        tif: u8,
    ) -> Result<Pricing, RejectReason> {
        let band = spec.price_min.0..=spec.price_max.0;
        if price == u64::from(Price::MARKET.0) {
            if tif != TIF_IOC {
                return Err(RejectReason::Price);
            }
            let Some(best) = self.best_price(locate, side.opposite()) else {
                return Ok(Pricing::MarketAlone);
            };
            let limit = match side {
                Side::Buy => best.saturating_add(spec.protection).min(*band.end()),
                Side::Sell => best.saturating_sub(spec.protection).max(*band.start()),
            };
            return Ok(Pricing::Market(limit));
        }
        if price == 0 || price > u64::from(Price::MAX.0) {
            return Err(RejectReason::Price);
        }
        let price = price as u32;
        if !price.is_multiple_of(self.tick_at(locate, price)) {
            return Err(RejectReason::Price);
        }
        if !band.contains(&price) {
            return Err(RejectReason::FatFinger);
        }
        Ok(Pricing::Limit(price))
    }

    fn check_account(&self, slot: SessionSlot, m: &Enter) -> Result<AccountSlot, RejectReason> {
        let session = &self.today.sessions[slot.0 as usize];
        if m.flags & FLAG_ACCOUNT == 0 {
            return Ok(session.default_account);
        }
        let accounts = &self.today.accounts;
        match accounts.iter().position(|a| a.name == m.account && a.firm == session.firm) {
            Some(index) => Ok(AccountSlot(index as u16)),
            None => Err(RejectReason::FirmNotAuthorised),
        }
    }

    /// Limits and funds of an account, were the order `without` not there.
    fn check_limits(
        &self,
        account: AccountSlot,
        locate: Locate,
        side: Side,
        quantity: u32,
        pricing: Pricing,
        without: Option<OrderRef>,
    ) -> Result<(), RejectReason> {
        let target = self.account_target(account);
        let over = |amount: u64, limit| amount > self.controls.limit(target, limit);
        let cost = match pricing {
            Pricing::MarketAlone => None,
            Pricing::Limit(price) | Pricing::Market(price) => {
                Some(u64::from(price) * u64::from(quantity))
            }
        };
        if over(u64::from(quantity), Limit::OrderQuantity) {
            return Err(RejectReason::SharesThreshold);
        }
        if cost.is_some_and(|cost| over(cost, Limit::OrderNotional)) {
            return Err(RejectReason::MaxNotional);
        }
        let counted = self.day_shares(account, locate, without);
        if over(counted + u64::from(quantity), Limit::DayShares) {
            return Err(RejectReason::VolumeLimit);
        }
        let enough = match side {
            Side::Buy => cost.is_none_or(|cost| self.cash_free(account, without) >= cost),
            Side::Sell => self.shares_free(account, locate, without) >= u64::from(quantity),
        };
        if enough { Ok(()) } else { Err(RejectReason::AggregateExposure) }
    }

    /// Shares executed today and open, one order left out.
    pub(super) fn day_shares(
        &self,
        account: AccountSlot,
        locate: Locate,
        without: Option<OrderRef>,
    ) -> u64 {
        let executed = self.accounts[account.0 as usize].executed[locate.0 as usize - 1];
        let open = self
            .orders
            .iter()
            .filter(|(r, o)| o.account == account && o.locate == locate && Some(**r) != without)
            .map(|(_, o)| u64::from(o.open));
        executed + open.sum::<u64>()
    }

    /// Price page and reference; the old order of a replace still stands in its place.
    fn check_capacity(
        &self,
        locate: Locate,
        pricing: Pricing,
        tif: u8,
    ) -> Result<(), RejectReason> {
        let no_page = tif == TIF_DAY && !self.has_page(locate, pricing.limit());
        if no_page || self.refs_issued == u32::MAX {
            return Err(RejectReason::ProcessingError);
        }
        Ok(())
    }

    /// True when all of the order rests without trading.
    fn rests_at_once(&self, incoming: &Incoming) -> bool {
        let o = &incoming.order;
        incoming.tif == TIF_DAY && !self.crosses(o.locate, o.side, o.price.0)
    }

    /// Trades an order that was just accepted, then rests it or cancels what is left.
    fn work(&mut self, order_ref: OrderRef, incoming: Incoming) {
        let on_book = self.rests_at_once(&incoming);
        let Incoming { mut order, pricing, tif, fill_or_kill } = incoming;
        let by_terms = |reason| Some(Cause { reason, by: CanceledBy::Terms, refused: 0 });
        let crosses = self.crosses(order.locate, order.side, order.price.0);
        let stopped = if crosses && order.flags & FLAG_POST_ONLY != 0 {
            by_terms(b'G')
        } else if fill_or_kill && !self.would_fill(&order) {
            by_terms(b'I')
        } else {
            self.trade(order_ref, &mut order)
        };
        let immediate = by_terms(if matches!(pricing, Pricing::Limit(_)) { b'I' } else { b'K' });
        if order.open == 0 {
            self.give_back(order_ref);
        } else if let Some(cause) = stopped.or(immediate.filter(|_| tif == TIF_IOC)) {
            self.give_back(order_ref);
            self.report_canceled(order_ref, &order, order.open, 0, cause, false);
        } else {
            self.rest(order_ref, order);
            if !on_book {
                let symbol = self.today.symbols[order.locate.0 as usize - 1].symbol;
                self.say(Rested {
                    order_ref,
                    price: order.price,
                    quantity: Quantity(order.open),
                    symbol,
                    locate: order.locate,
                    side: order.side,
                    zero: 0,
                });
            }
        }
    }

    pub(super) fn on_cancel(&mut self, slot: SessionSlot, m: &Cancel) {
        let Some(order_ref) = self.find(slot, m.urn) else { return };
        let order = self.orders[&order_ref];
        let wanted = m.quantity.0.saturating_sub(order.executed);
        if wanted >= order.open {
            return;
        }
        if self.mode == Mode::Halt {
            return self.report(slot, CancelRefused { urn: m.urn });
        }
        self.reduce(order_ref, order.open - wanted, by_client(0));
    }

    pub(super) fn on_replace(&mut self, slot: SessionSlot, m: &Replace) {
        let Some(old_ref) = self.find(slot, m.old_urn) else { return };
        if m.urn.0 <= self.state_of(slot).last_urn {
            return;
        }
        let old = self.orders[&old_ref];
        if self.is_entry_closed(slot) {
            self.reject_replace(slot, m, &old, RejectReason::DestinationClosed.into());
            return;
        }
        if self.phase != Phase::Open || self.halt_of(old.locate).is_some() {
            self.reject_replace(slot, m, &old, RejectReason::ReplaceNotAllowed.into());
            return;
        }
        if self.mode != Mode::Normal {
            let why = match self.mode {
                Mode::Halt => RejectReason::Halted,
                _ => RejectReason::CancelsOnly,
            };
            self.reject_replace(slot, m, &old, why.into());
            return;
        }
        if self.is_disabled(slot, old.account) {
            let no = No { reason: RejectReason::FirmNotAuthorised, barred: Some(Barred::Disabled) };
            return self.reject_replace(slot, m, &old, no);
        }
        let incoming = match self.check_replace(old_ref, m) {
            Ok(incoming) => incoming,
            Err(No { reason, .. }) => {
                let reason = self.code(reason, [m.iso, b'N', m.tif]);
                self.cancel_resting(old_ref, by_client(reason));
                return;
            }
        };
        self.consume(slot, m.urn);
        self.remove(old_ref);
        let order_ref = self.take_ref();
        let order = incoming.order;
        let on_book = self.rests_at_once(&incoming) as u8;
        self.report(
            slot,
            Replaced {
                old_ref,
                order_ref,
                old_urn: m.old_urn,
                urn: m.urn,
                quantity: Quantity(order.open),
                price: Price(m.price as u32),
                locate: order.locate,
                account: order.account,
                symbol: self.today.symbols[order.locate.0 as usize - 1].symbol,
                cl_ord_id: m.cl_ord_id,
                side: order.side,
                tif: m.tif,
                display: m.display,
                capacity: order.capacity,
                iso: m.iso,
                cross: order.cross,
                state: b'L',
                on_book,
                zero: [0; 2],
                received: self.received,
            },
        );
        self.work(order_ref, incoming);
    }

    /// What the client hears. Version 1 said "order type" of whatever is not offered.
    fn code(&self, reason: RejectReason, [iso, cross, tif]: [u8; 3]) -> u16 {
        if reason != RejectReason::OrderType || !self.rules.standard_codes() {
            return reason as u16;
        }
        if iso != b'N' {
            0x0008
        } else if cross != b'N' {
            0x0014
        } else if tif != TIF_DAY && tif != TIF_IOC {
            0x000F
        } else {
            0x000D
        }
    }

    /// Hidden orders came into version 1 by mistake: they were shown.
    fn is_display(&self, letter: u8) -> bool {
        letter == b'Y' || (letter == b'N' && !self.rules.refuse_hidden_orders())
    }

    /// The new half of a replace. To the client it does not show which check fails: the answer is always
    /// Canceled.
    fn check_replace(&self, old_ref: OrderRef, m: &Replace) -> Result<Incoming, No> {
        use RejectReason as R;
        let old = self.orders[&old_ref];
        let spec = self.today.symbols[old.locate.0 as usize - 1];
        if !self.is_display(m.display) {
            return Err(R::Display.into());
        }
        if m.iso != b'N' || !matches!(m.tif, TIF_DAY | TIF_IOC) {
            return Err(R::OrderType.into());
        }
        let total = m.quantity.0;
        let open = total.saturating_sub(old.executed);
        if total >= QUANTITY_END || open == 0 || !open.is_multiple_of(spec.lot) {
            return Err(R::Quantity.into());
        }
        let pricing = self.check_price(&spec, old.locate, old.side, m.price, m.tif)?;
        let without = Some(old_ref);
        let pricing =
            self.check_controls(&Order { open, ..old }, pricing, m.tif == TIF_DAY, without)?;
        self.check_limits(old.account, old.locate, old.side, open, pricing, without)?;
        self.check_capacity(old.locate, pricing, m.tif)?;
        let order = Order { urn: m.urn, price: Price(pricing.limit()), open, ..old };
        Ok(Incoming { order, pricing, tif: m.tif, fill_or_kill: false })
    }
}

/// A cancel, or a replace refused for this reason.
fn by_client(refused: u16) -> Cause {
    Cause { reason: CancelReason::User as u8, by: CanceledBy::Client, refused }
}

impl Pricing {
    /// Price up to which it trades; 0, and not used, for a market order that stands alone.
    pub(super) fn limit(self) -> u32 {
        match self {
            Pricing::Limit(price) | Pricing::Market(price) => price,
            Pricing::MarketAlone => 0,
        }
    }
}
