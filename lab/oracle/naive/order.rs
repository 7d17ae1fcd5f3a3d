//! Orders: new, replace and cancel, with every check in the order in which it is answered.

use super::book::ENOUGH;
use super::kinds::{NO_CAPACITY, TIF_DAY, TIF_IOC, Way};
use super::{Cause, Naive, Order};
use rialto_base::types::units::SECOND;
use rialto_base::types::*;
use rialto_exchange::act::Limit;
use rialto_exchange::command::*;
use rialto_exchange::event::{Accepted, Barred, CancelRefused, CanceledBy, Replaced};
use rialto_exchange::genesis::SymbolSpec;

/// Order quantities stay below this.
pub(super) const QUANTITY_END: u32 = 1_000_000;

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
#[derive(Clone, Copy)]
pub(super) struct No {
    pub reason: u16,
    pub barred: Option<Barred>,
}

impl From<RejectReason> for No {
    fn from(reason: RejectReason) -> No {
        No { reason: reason as u16, barred: None }
    }
}

pub(super) fn barred<T>(reason: RejectReason, cause: Barred) -> Result<T, No> {
    Err(No { reason: reason as u16, barred: Some(cause) })
}

/// The minimum quantity of an order; 0 = none.
fn minimum(m: &Enter) -> u32 {
    if m.flags & FLAG_MIN_QUANTITY != 0 { m.min_quantity.0 } else { 0 }
}

impl Naive {
    pub(super) fn on_enter(&mut self, slot: SessionSlot, m: &Enter, with: Conditions) {
        if !self.consume(slot, m.urn) {
            return;
        }
        let checked = self.check_open(slot, m.symbol);
        let asked = checked.and_then(|()| self.order_of(slot, m, with));
        let contacts = match asked {
            Ok(order) if order.is_in_book() => {
                self.before_answer(slot, |it| it.make_way(order.locate, order.side, m.price))
            }
            _ => 0,
        };
        match checked.and_then(|()| self.check_enter(slot, m, with, Way::New)) {
            Err(No { reason, barred }) => self.reject_enter(slot, m, reason, barred),
            Ok(mut order) => {
                (order.rank, order.contacts) = (self.take_ref(), contacts);
                let on_book = order.is_plain() && self.rests_at_once(&order);
                self.say_conditions(&order, OrderRef(0));
                self.report_accepted(&order, m, with, on_book);
                self.work_and_step(order, minimum(m) != 0, on_book);
            }
        }
    }

    pub(super) fn report_accepted(
        &mut self,
        order: &Order,
        m: &Enter,
        with: Conditions,
        on_book: bool,
    ) {
        let (echo, min_quantity) = with.echo().unwrap_or((0, m.min_quantity));
        let (second_echo, echo_marks) = with.second_echo(order.group, self.rules);
        let group = order.group.filter(|_| self.rules.echoes_every_group());
        self.report(
            order.session,
            Accepted {
                order_ref: order.rank,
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
                on_book: on_book as u8,
                flags: m.flags | echo,
                marks: order.mark_number() | echo_marks,
                account_name: m.account,
                min_quantity,
                received: self.received,
                group: group.map_or([0; 2], |group| group.0),
                zero: [0; 2],
            },
        );
        self.out.last_mut().expect("the report").head.echo = second_echo;
    }

    /// True when the phase lets a symbol take orders.
    pub(super) fn phase_admits(&self, locate: Option<Locate>) -> bool {
        match self.phase {
            Phase::Open | Phase::OpeningCall | Phase::ClosingCall => true,
            Phase::Closed => {
                !self.controls.closed
                    && locate.and_then(|l| self.market(l).call).is_some_and(|call| !call.lapsed)
            }
            Phase::PreOpen => false,
        }
    }

    /// Checks 1 to 3b.
    fn check_open(&self, slot: SessionSlot, symbol: Symbol) -> Result<(), No> {
        use RejectReason as R;
        if !self.phase_admits(self.locate(symbol)) || self.is_entry_closed(slot) {
            return Err(R::DestinationClosed.into());
        }
        match self.mode {
            Mode::Normal => {}
            Mode::CancelOnly => return Err(R::CancelsOnly.into()),
            Mode::Halt => return Err(R::Halted.into()),
        }
        let locate = self.locate(symbol).ok_or(R::Symbol)?;
        if self.halt_of(locate).is_some() {
            return Err(R::Halted.into());
        }
        if self.has_closed(locate) {
            return Err(R::DestinationClosed.into());
        }
        if self.is_busy(locate) { barred(R::Halted, Barred::Uncrossing) } else { Ok(()) }
    }

    /// The order that a message asks for, unchecked. It has the session's account in the place of an unknown one.
    pub(super) fn order_of(
        &self,
        slot: SessionSlot,
        m: &Enter,
        with: Conditions,
    ) -> Result<Order, No> {
        let (trading, session) = (&self.genesis.trading, &self.today.sessions[slot.0 as usize]);
        let side = if self.rules.short_sales() {
            Side::of_order(m.side)
        } else {
            Side::from_letter(m.side)
        };
        let latest = trading.lasting.date + trading.lasting.days;
        Ok(Order {
            session: slot,
            urn: m.urn,
            account: self.check_account(slot, m).unwrap_or(session.default_account),
            locate: self.locate(m.symbol).ok_or(RejectReason::Symbol)?,
            side: side.ok_or(RejectReason::Side)?,
            mark: ShortMark::from_letter(m.side),
            price: Price(m.price as u32),
            open: m.quantity.0,
            executed: 0,
            prevented: 0,
            capacity: m.capacity,
            cross: m.cross,
            flags: if self.rules.acts() { m.flags } else { 0 },
            group: m.group().filter(|_| self.rules.has_groups()),
            cl_ord_id: m.cl_ord_id,
            tif: m.tif,
            market: m.price == u64::from(Price::MARKET.0),
            hidden: m.display == b'N' && trading.hidden,
            rank: OrderRef(0),
            shown: 0,
            entered: m.quantity.0,
            peak: with.peak.0,
            stop: with.stop.0,
            expires: if m.tif == GOOD_TILL_TIME {
                self.now + u64::from(with.until) * SECOND
            } else {
                0
            },
            last_date: match (m.tif, with.until) {
                (GOOD_TILL_CANCELED, 0) => latest,
                (GOOD_TILL_CANCELED, date) => date,
                _ => 0,
            },
            triggered: 0,
            unqueued: false,
            was_stop: false,
            passed: false,
            forbidden: false,
            enters_as_market: false,
            lacks: 0,
            contacts: 0,
        })
    }

    /// Checks 4 to 14.
    pub(super) fn check_enter(
        &self,
        slot: SessionSlot,
        m: &Enter,
        with: Conditions,
        way: Way,
    ) -> Result<Order, No> {
        use RejectReason as R;
        let order = self.order_of(slot, m, with)?;
        if !order.hidden && !self.is_display(m.display) {
            return Err(R::Display.into());
        }
        if !matches!(m.capacity, b'A' | b'P' | b'R' | b'O') {
            return Err(R::Other.into());
        }
        self.check_offered(m.iso == b'N', 0x0008)?;
        self.check_kind_offered(&order, with.until)?;
        let (quantity, has_account) = (order.open, self.check_account(slot, m).is_ok());
        let is_carried = way == Way::Carried && self.rules.sells_odd_lots();
        let keeps_lot = quantity.is_multiple_of(self.spec(order.locate).lot)
            || is_carried
            || (has_account && self.sells_odd_rest(&order, None));
        if quantity == 0 || quantity >= QUANTITY_END || !keeps_lot {
            return Err(R::Quantity.into());
        }
        let fill_or_kill = minimum(m) != 0;
        self.check_offered(!fill_or_kill || (m.tif == TIF_IOC && minimum(m) == quantity), 0x000D)?;
        self.check_kind(&order, fill_or_kill, way)?;
        self.check_conditions(&order, with.until, way)?;
        let pricing = self.check_price(&order, m.price, way)?;
        self.check_account(slot, m)?;
        let order = self.check_means(order, pricing, None)?;
        self.check_room(order, way).map(|order| self.test_short_sale(order))
    }

    /// True for a sell that leaves its account whole lots of what is free, were the order `without` not there.
    fn sells_odd_rest(&self, order: &Order, without: Option<OrderRef>) -> bool {
        let (lot, free) =
            (self.spec(order.locate).lot, self.shares_free(order.account, order.locate, without));
        let leaves_lots = free.abs_diff(order.open.into()).is_multiple_of(lot.into());
        self.rules.sells_odd_lots() && order.side == Side::Sell && leaves_lots
    }

    /// Version 1 said "order type" of whatever is not offered.
    pub(super) fn check_offered(&self, offered: bool, code: u16) -> Result<(), No> {
        let reason =
            if self.rules.standard_codes() { code } else { RejectReason::OrderType as u16 };
        if offered { Ok(()) } else { Err(No { reason, barred: None }) }
    }

    fn check_price(&self, order: &Order, price: u64, way: Way) -> Result<Pricing, RejectReason> {
        if !order.market {
            return self.check_limit_price(order, price, way).map(Pricing::Limit);
        }
        let spec = self.spec(order.locate);
        let (low, high) = (spec.price_min.0, spec.price_max.0);
        if order.is_for_auction() {
            let last = self.price_of(order.locate);
            return Ok(Pricing::Market(self.reach_in_auction(order.locate, order.side, last)));
        }
        let from = match order.stop {
            0 if order.tif != TIF_IOC => return Err(RejectReason::Price),
            0 => self.best_price(order.locate, order.side.opposite()),
            stop => Some(stop),
        };
        let Some(from) = from else { return Ok(Pricing::MarketAlone) };
        let (below, above) = self.protected(order.locate, from);
        Ok(Pricing::Market(match order.side {
            Side::Buy => above.min(high),
            Side::Sell => below.max(low),
        }))
    }

    /// The prices that lie a symbol's protection around `from`.
    fn protected(&self, locate: Locate, from: u32) -> (u32, u32) {
        match self.spec(locate).protection {
            SymbolSpec::DEFAULT_PROTECTION => {
                let (low, high) = self.around(locate, from);
                (low.max(from.saturating_sub(50_000)), high.min(from + 50_000))
            }
            fixed => (from.saturating_sub(fixed), from.saturating_add(fixed)),
        }
    }

    /// How far a market order for an auction may trade if the symbol's price is `last`.
    fn reach_in_auction(&self, locate: Locate, side: Side, last: u32) -> u32 {
        let spec = self.spec(locate);
        let is_near =
            self.rules.market_orders_in_calls() && self.of_symbol(locate, Limit::Band) == 0;
        let (below, above) = self.protected(locate, last);
        let next = self.valid_around(locate, spec.price_max.0 + 1)[1];
        let is_top = next > Price::MAX.0 || self.prices_below(locate, next) > 1 << 25;
        match side {
            Side::Buy if is_near && last != 0 => spec.price_max.0.min(above.max(last + last / 5)),
            Side::Sell if is_near && last != 0 && self.rules.protects_auction_sells() => {
                spec.price_min.0.max(below.min(last - last / 5))
            }
            Side::Buy if is_near && is_top && self.rules.has_default_guards() => {
                spec.price_max.0.min(20_000_000)
            }
            Side::Buy => spec.price_max.0,
            Side::Sell => spec.price_min.0,
        }
    }

    /// The same as a price of the book.
    pub(super) fn limit_for_auction(&self, locate: Locate, side: Side, last: u32) -> u32 {
        let (lowest, highest) = self.book_prices[locate.0 as usize - 1];
        let reach = self.reach_in_auction(locate, side, last).clamp(lowest, highest);
        self.valid_around(locate, reach)[side.index()]
    }

    /// Checks 10b and 10c.
    pub(super) fn check_limit_price(
        &self,
        order: &Order,
        price: u64,
        way: Way,
    ) -> Result<u32, RejectReason> {
        let locate = order.locate;
        if price == 0 || price > u64::from(Price::MAX.0) {
            return Err(RejectReason::Price);
        }
        let (price, spec) = (price as u32, self.spec(locate));
        if !price.is_multiple_of(self.tick_at(locate, price)) {
            return Err(RejectReason::Price);
        }
        let (low, high) = match way == Way::Carried && order.stop != 0 && self.rules.stops_protect()
        {
            true => self.book_prices[locate.0 as usize - 1],
            false => (spec.price_min.0, spec.price_max.0),
        };
        if !(low..=high).contains(&price) {
            return Err(RejectReason::FatFinger);
        }
        Ok(price)
    }

    pub(super) fn check_account(
        &self,
        slot: SessionSlot,
        m: &Enter,
    ) -> Result<AccountSlot, RejectReason> {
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

    /// Controls, limits and funds, without the old order of a replace. Returns the order with its limit.
    fn check_means(
        &self,
        order: Order,
        pricing: Pricing,
        without: Option<OrderRef>,
    ) -> Result<Order, No> {
        let pricing = self.check_controls(&order, pricing, without)?;
        let order = Order { price: Price(pricing.limit()), ..order };
        self.check_limits(&order, without)?;
        Ok(order)
    }

    /// Limits and funds of an account, were the order `without` not there.
    fn check_limits(&self, order: &Order, without: Option<OrderRef>) -> Result<(), RejectReason> {
        let Order { account, locate, .. } = *order;
        let (target, quantity) = (self.account_target(account), u64::from(order.open));
        let over = |amount: u64, limit| amount > self.controls.limit(target, limit);
        if over(quantity, Limit::OrderQuantity) {
            return Err(RejectReason::SharesThreshold);
        }
        if over(u64::from(order.price.0) * quantity, Limit::OrderNotional) {
            return Err(RejectReason::MaxNotional);
        }
        if over(self.day_shares(account, locate, without) + quantity, Limit::DayShares) {
            return Err(RejectReason::VolumeLimit);
        }
        let enough = match order.side {
            Side::Buy => self.cash_free(account, without) >= self.cash_held(order),
            Side::Sell => self.shares_free(account, locate, without) >= quantity,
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

    /// True when all of the order rests without trading.
    pub(super) fn rests_at_once(&self, order: &Order) -> bool {
        order.rests() && !self.would_trade(order)
    }

    /// Works an order that was just accepted. A step for its symbol follows if that has triggered a stop or begun a pause, or if the
    /// symbol has short sales that the price test would cancel.
    fn work_and_step(&mut self, order: Order, fill_or_kill: bool, on_book: bool) {
        let (locate, before) = (order.locate, (self.matches, self.call(order.locate)));
        self.work(order.rank, order, fill_or_kill, on_book);
        let has_moved = before != (self.matches, self.call(locate));
        self.halt_at_once();
        let has_work = self.call(locate).is_some()
            || self.next_stop(locate).is_some()
            || (self.rules.steps_count_work() && self.has_unshown_shorts(locate));
        if has_moved && has_work {
            self.step_one(locate);
        }
    }

    /// Trades an incoming order, then rests it or cancels what is left. `on_book`: the feed has it already.
    pub(super) fn work(
        &mut self,
        order_ref: OrderRef,
        mut order: Order,
        fill_or_kill: bool,
        on_book: bool,
    ) {
        let executed_before = order.executed;
        let stopped = if order.forbidden {
            Some(Cause::by_terms(b'D'))
        } else if self.would_trade(&order) && self.has_expired(&order) {
            Some(Cause::by_terms(b'T'))
        } else if self.would_trade(&order) && order.flags & FLAG_POST_ONLY != 0 {
            let best = self.best_price(order.locate, order.side.opposite()).expect("it crosses");
            let first = self.levels_of(order.locate, order.side.opposite())[&best][0];
            Some(if self.is_pending_cancel(first) { ENOUGH } else { Cause::by_terms(b'G') })
        } else if fill_or_kill && !self.would_fill(&order) {
            Some(Cause::by_terms(b'I'))
        } else {
            self.trade(order_ref, &mut order, fill_or_kill)
        };
        let immediate = match order.lacks {
            0 => Cause::by_terms(if order.market { b'K' } else { b'I' }),
            refused => Cause { refused, ..NO_CAPACITY },
        };
        let stays = order.rests() && !(order.market && order.was_stop);
        if order.open == 0 {
            self.give_back(order_ref);
        } else if let Some(cause) = stopped.or((!stays).then_some(immediate)) {
            self.give_back(order_ref);
            self.report_canceled(order_ref, &order, order.open, 0, cause, false);
        } else {
            order.shown = match order.peak {
                _ if order.hidden || !order.is_in_book() => 0,
                0 => order.open,
                peak => order.open.min(peak - (order.executed - executed_before) % peak),
            };
            self.rest(order_ref, Order { enters_as_market: false, ..order });
            if !on_book {
                self.say_rested(&order);
            }
        }
        // An auction starts the test at its end, and no order comes before that.
        self.start_short_test(order.locate);
    }

    pub(super) fn on_cancel(&mut self, slot: SessionSlot, m: &Cancel) {
        let Some(order_ref) = self.find(slot, m.urn) else { return };
        let order = self.orders[&order_ref];
        let wanted = m.quantity.0.saturating_sub(order.executed + order.prevented);
        if wanted >= order.open {
            return;
        }
        if self.refuses_cancels(order.locate) {
            return self.report(slot, CancelRefused { urn: m.urn });
        }
        let lot = self.spec(order.locate).lot;
        let keeps_lot = (order.open - wanted).is_multiple_of(lot) || !self.rules.sells_odd_lots();
        let wanted = if keeps_lot { wanted } else { wanted / lot * lot };
        self.reduce(order_ref, order.open - wanted, by_client(0));
    }

    pub(super) fn on_replace(&mut self, slot: SessionSlot, m: &Replace) {
        if m.urn.0 <= self.state_of(slot).last_urn {
            return;
        }
        let Some(old_ref) = self.find(slot, m.old_urn) else {
            if self.keeps_old(m) {
                self.reject_late_replace(slot, m);
            }
            return;
        };
        let old = self.orders[&old_ref];
        if self.is_entry_closed(slot) {
            self.reject_replace(slot, m, &old, RejectReason::DestinationClosed.into());
            return;
        }
        let is_halted = self.halt_of(old.locate).is_some();
        if !self.phase_admits(Some(old.locate)) || is_halted || self.is_busy(old.locate) {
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
            let no =
                No { barred: Some(Barred::Disabled), ..RejectReason::FirmNotAuthorised.into() };
            return self.reject_replace(slot, m, &old, no);
        }
        if self.keeps_old(m) && self.before_answer(slot, |it| it.cancel_if_pending(old_ref)) {
            return self.reject_late_replace(slot, m);
        } else if self.cancel_if_pending(old_ref) {
            return;
        }
        let contacts = if old.is_in_book() {
            self.before_answer(slot, |it| it.make_way(old.locate, old.side, m.price))
        } else {
            0
        };
        let mut order = match self.check_replace(old_ref, m) {
            Ok(order) => Order { contacts, ..order },
            Err(no) if self.keeps_old(m) => return self.reject_replace(slot, m, &old, no),
            Err(no) => return self.cancel_resting(old_ref, by_client(no.reason)),
        };
        let would_trade = self.would_trade(&order) && order.flags & FLAG_POST_ONLY != 0;
        if (would_trade || order.forbidden)
            && self.keeps_old(m)
            && self.rules.refuses_futile_replaces()
        {
            let reason = if would_trade { 0x0012 } else { 0x0023 };
            return self.reject_replace(slot, m, &old, No { reason, barred: None });
        }
        self.consume(slot, m.urn);
        self.remove(old_ref);
        self.say_withdrawn(&old, 0);
        order.rank = self.take_ref();
        let on_book = old.is_plain() && self.rests_at_once(&order);
        self.say_conditions(&order, OrderRef(0));
        let replaced = Replaced {
            old_ref,
            order_ref: order.rank,
            old_urn: m.old_urn,
            urn: m.urn,
            quantity: Quantity(order.open),
            price: Price(m.price as u32),
            locate: order.locate,
            account: order.account,
            symbol: self.symbol(order.locate),
            cl_ord_id: m.cl_ord_id,
            side: order.side,
            tif: m.tif,
            display: m.display,
            capacity: order.capacity,
            iso: m.iso,
            cross: order.cross,
            state: b'L',
            on_book: on_book as u8,
            mark: order.mark_number(),
            zero: 0,
            received: self.received,
        };
        self.emit(slot, replaced.into(), old.is_plain());
        self.work_and_step(order, false, on_book);
    }

    /// Hidden orders came into version 1 by mistake: they were shown.
    fn is_display(&self, letter: u8) -> bool {
        letter == b'Y' || (letter == b'N' && !self.rules.refuse_hidden_orders())
    }

    /// The new half of a replace.
    fn check_replace(&self, old_ref: OrderRef, m: &Replace) -> Result<Order, No> {
        use RejectReason as R;
        let old = self.orders[&old_ref];
        if if old.hidden { m.display != b'N' } else { !self.is_display(m.display) } {
            return Err(R::Display.into());
        }
        self.check_offered(m.iso == b'N', 0x0008)?;
        let are_short = [m.tif, old.tif].iter().all(|tif| [TIF_DAY, TIF_IOC].contains(tif));
        self.check_offered(m.tif == old.tif || are_short, 0x000F)?;
        let total = m.quantity.0;
        let open = total.saturating_sub(old.executed + old.prevented);
        let lot = self.spec(old.locate).lot;
        let keeps_lot = open.is_multiple_of(lot)
            || (self.rules.sells_odd_lots() && open.abs_diff(old.open).is_multiple_of(lot))
            || self.sells_odd_rest(&Order { open, ..old }, Some(old_ref));
        if total >= QUANTITY_END || open == 0 || !keeps_lot {
            return Err(R::Quantity.into());
        }
        let order = Order {
            urn: m.urn,
            open,
            cl_ord_id: m.cl_ord_id,
            tif: m.tif,
            market: m.price == u64::from(Price::MARKET.0),
            shown: 0,
            entered: open,
            was_stop: false,
            ..old
        };
        self.check_kind(&order, false, Way::Replace)?;
        let pricing = self.check_price(&order, m.price, Way::Replace)?;
        let order = self.check_means(order, pricing, Some(old_ref))?;
        self.check_room(order, Way::Replace).map(|order| self.test_short_sale(order))
    }
}

/// A cancel, or a replace refused for this reason.
fn by_client(refused: u16) -> Cause {
    Cause { reason: CancelReason::User as u8, by: CanceledBy::Client, refused }
}

impl Pricing {
    /// Price up to which it trades; 0, so that it costs nothing, for a market order that stands alone.
    pub(super) fn limit(self) -> u32 {
        match self {
            Pricing::Limit(price) | Pricing::Market(price) => price,
            Pricing::MarketAlone => 0,
        }
    }
}
