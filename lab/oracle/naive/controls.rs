//! What acts have set, by name: halts, blocks, limits, restrictions. The checks of an order against it, and Show.

use std::collections::{BTreeMap, BTreeSet};

use super::order::{No, Pricing, barred};
use super::{Naive, Order};
use rialto_base::types::*;
use rialto_exchange::act::*;
use rialto_exchange::event::{Barred, Shown};
use rialto_exchange::genesis::SymbolSpec;

/// Everything that is in force beside the lists of Genesis. `bool` in a key: it is the member's own.
#[derive(Clone, Default)]
pub(super) struct Controls {
    /// Of the market and of symbols, with the code for the feed.
    pub halts: BTreeMap<Target, Alpha<4>>,
    pub closed: bool,
    pub blocks: BTreeSet<(FirmName, bool)>,
    pub limits: BTreeMap<(Target, Limit, bool), u64>,
    pub restrictions: BTreeSet<(Target, Symbol, bool)>,
    pub unverified: BTreeSet<AccountName>,
    pub preventions: BTreeMap<FirmName, Prevention>,
    /// Sessions and accounts whose order entry is disabled.
    pub disabled: BTreeSet<Target>,
}

/// Puts `item` into a set, or takes it out.
pub(super) fn mark<T: Ord>(set: &mut BTreeSet<T>, item: T, on: bool) {
    if on {
        set.insert(item);
    } else {
        set.remove(&item);
    }
}

impl Controls {
    /// As it was set; 0 = none.
    pub(super) fn value(&self, target: Target, limit: Limit, own: bool) -> u64 {
        self.limits.get(&(target, limit, own)).copied().unwrap_or(0)
    }

    /// The lower one of the venue's and the member's own; `u64::MAX` without both.
    pub(super) fn limit(&self, target: Target, limit: Limit) -> u64 {
        let values = [false, true].map(|own| self.value(target, limit, own));
        values.into_iter().filter(|&value| value != 0).min().unwrap_or(u64::MAX)
    }

    pub(super) fn set_limit(&mut self, key: (Target, Limit, bool), value: u64) {
        self.limits.insert(key, value);
        self.limits.retain(|_, value| *value != 0);
    }

    pub(super) fn set_bounds(&mut self, target: Target, bounds: Bounds) {
        for (limit, value) in Limit::OF_MEMBERS.into_iter().zip(bounds.0) {
            self.set_limit((target, limit, false), value);
        }
    }

    pub(super) fn is_blocked(&self, firm: FirmName) -> bool {
        self.blocks.iter().any(|block| block.0 == firm)
    }
}

impl Naive {
    pub(super) fn locate(&self, symbol: Symbol) -> Option<Locate> {
        let at = self.today.symbols.iter().position(|spec| spec.symbol == symbol)?;
        Some(Locate(at as u16 + 1))
    }

    pub(super) fn locates(&self) -> impl Iterator<Item = Locate> + use<> {
        (1..=self.today.symbols.len() as u16).map(Locate)
    }

    pub(super) fn symbol(&self, locate: Locate) -> Symbol {
        self.today.symbols[locate.0 as usize - 1].symbol
    }

    pub(super) fn spec(&self, locate: Locate) -> &SymbolSpec {
        &self.today.symbols[locate.0 as usize - 1]
    }

    pub(super) fn account_slot(&self, name: AccountName) -> Option<AccountSlot> {
        let at = self.today.accounts.iter().position(|spec| spec.name == name)?;
        Some(AccountSlot(at as u16))
    }

    pub(super) fn session_slot(&self, user: User) -> Option<SessionSlot> {
        let at = self.today.sessions.iter().position(|spec| spec.user == user)?;
        Some(SessionSlot(at as u16))
    }

    pub(super) fn firm_of_account(&self, slot: AccountSlot) -> FirmName {
        self.today.firms[self.today.accounts[slot.0 as usize].firm as usize]
    }

    pub(super) fn firm_of_session(&self, slot: SessionSlot) -> FirmName {
        self.today.firms[self.today.sessions[slot.0 as usize].firm as usize]
    }

    /// The firm that a target is or belongs to, if it exists.
    pub(super) fn firm_of(&self, target: Target) -> Option<FirmName> {
        match target {
            Target::Market | Target::Symbol(_) => None,
            Target::Firm(name) => self.today.firms.contains(&name).then_some(name),
            Target::Account(name) => Some(self.firm_of_account(self.account_slot(name)?)),
            Target::Session(user) => Some(self.firm_of_session(self.session_slot(user)?)),
        }
    }

    pub(super) fn account_target(&self, slot: AccountSlot) -> Target {
        Target::Account(self.today.accounts[slot.0 as usize].name)
    }

    pub(super) fn session_target(&self, slot: SessionSlot) -> Target {
        Target::Session(self.today.sessions[slot.0 as usize].user)
    }

    /// True when an order is one of this target's.
    pub(super) fn is_of(&self, order: &Order, target: Target) -> bool {
        match target {
            Target::Market => true,
            Target::Symbol(symbol) => self.symbol(order.locate) == symbol,
            Target::Firm(firm) => self.firm_of_account(order.account) == firm,
            Target::Account(_) => self.account_target(order.account) == target,
            Target::Session(_) => self.session_target(order.session) == target,
        }
    }

    /// The code of the halt that keeps a symbol from trading: its own, or else the market's, or else a breaker's.
    pub(super) fn halt_of(&self, locate: Locate) -> Option<Alpha<4>> {
        let halts = &self.controls.halts;
        let of_act = halts.get(&Target::Symbol(self.symbol(locate))).or(halts.get(&Target::Market));
        of_act.copied().or(self.breaker.code())
    }

    pub(super) fn is_disabled(&self, session: SessionSlot, account: AccountSlot) -> bool {
        let both = [self.session_target(session), self.account_target(account)];
        both.iter().any(|target| self.controls.disabled.contains(target))
    }

    /// Lowest and highest price of any band of a symbol.
    pub(super) fn outermost(&self, locate: Locate) -> (u32, u32) {
        let (lowest, highest) = self.book_prices[locate.0 as usize - 1];
        let or = |limit, of_book| match self.of_symbol(locate, limit) {
            0 => of_book,
            price => price.clamp(lowest, highest),
        };
        (or(Limit::PriceMin, lowest), or(Limit::PriceMax, highest))
    }

    pub(super) fn of_symbol(&self, locate: Locate, limit: Limit) -> u32 {
        self.controls.value(Target::Symbol(self.symbol(locate)), limit, false) as u32
    }

    /// The prices that lie `percent` around `middle`, rounded away from it, but not beyond `low` and `high`.
    pub(super) fn band(
        &self,
        locate: Locate,
        (low, high): (u32, u32),
        middle: u32,
        percent: u32,
    ) -> (u32, u32) {
        let (middle, percent) = (u64::from(middle.clamp(low, high)), u64::from(percent));
        let whole = u64::from(WHOLE);
        let below = (middle * whole.saturating_sub(percent) / whole) as u32;
        let above = (middle * (whole + percent)).div_ceil(whole).min(high.into()) as u32;
        (low.max(self.valid_around(locate, below)[0]), self.valid_around(locate, above)[1])
    }

    /// Makes the day's band again.
    pub(super) fn make_band(&mut self, locate: Locate) {
        let (outermost, reference) =
            (self.outermost(locate), self.of_symbol(locate, Limit::Reference));
        let (low, high) = match self.of_symbol(locate, Limit::Band) {
            0 => outermost,
            percent => self.band(locate, outermost, reference, percent),
        };
        let spec = &mut self.today.symbols[locate.0 as usize - 1];
        (spec.price_min, spec.price_max) = (Price(low), Price(high));
    }

    /// The checks between the account's name and its limits, were the order `without` not there. Returns how far the
    /// order may trade.
    pub(super) fn check_controls(
        &self,
        order: &Order,
        pricing: Pricing,
        without: Option<OrderRef>,
    ) -> Result<Pricing, No> {
        use RejectReason as R;
        let controls = &self.controls;
        let firm = Target::Firm(self.firm_of_account(order.account));
        let both = [self.account_target(order.account), firm];
        if self.is_disabled(order.session, order.account) {
            return barred(R::FirmNotAuthorised, Barred::Disabled);
        }
        if controls.unverified.contains(&self.today.accounts[order.account.0 as usize].name) {
            return barred(R::FirmNotAuthorised, Barred::NotVerified);
        }
        let symbol = self.symbol(order.locate);
        if controls.restrictions.iter().any(|r| both.contains(&r.0) && r.1 == symbol) {
            return barred(R::CancelsOnly, Barred::Restricted);
        }
        let middle = match order.stop {
            _ if order.market && order.rests() && self.rules.market_orders_in_calls() => 0,
            stop if stop != 0 && self.rules.stops_protect() => stop,
            _ => self.price_of(order.locate),
        };
        let pricing = self.with_collar(order, middle, pricing)?;
        // A sum over all orders is made only where there is a limit.
        let is_above = |target, limit, used: &dyn Fn() -> u64| {
            let most = controls.limit(target, limit);
            most != u64::MAX && used() > most
        };
        for target in both {
            let with_it = || self.orders_open(target, without) + 1;
            if order.rests() && is_above(target, Limit::OpenOrders, &with_it) {
                return barred(R::AggregateExposure, Barred::OpenOrders);
            }
        }
        let quantity = u64::from(order.open);
        if is_above(firm, Limit::OrderQuantity, &|| quantity) {
            return barred(R::SharesThreshold, Barred::FirmLimit);
        }
        if is_above(firm, Limit::OrderNotional, &|| quantity * u64::from(pricing.limit())) {
            return barred(R::MaxNotional, Barred::FirmLimit);
        }
        let with_it = || self.shares_counted(firm, order.locate, without) + quantity;
        if is_above(firm, Limit::DayShares, &with_it) {
            return barred(R::VolumeLimit, Barred::FirmLimit);
        }
        Ok(pricing)
    }

    /// The last price of a symbol, or else its reference price, or else 0.
    pub(super) fn price_of(&self, locate: Locate) -> u32 {
        self.last_price(locate).map_or(self.of_symbol(locate, Limit::Reference), |last| last.0)
    }

    /// How far an order may trade with a collar around `middle`; 0 = without one.
    pub(super) fn with_collar(
        &self,
        order: &Order,
        middle: u32,
        pricing: Pricing,
    ) -> Result<Pricing, No> {
        let pricing = match (self.collar(order, middle), pricing, order.side) {
            (Some((low, high)), Pricing::Limit(price), _) if price < low || price > high => {
                return barred(RejectReason::FatFinger, Barred::Collar);
            }
            (Some((_, high)), Pricing::Market(price), Side::Buy) => {
                Pricing::Market(price.min(high))
            }
            (Some((low, _)), Pricing::Market(price), Side::Sell) => Pricing::Market(price.max(low)),
            _ => pricing,
        };
        Ok(match pricing {
            Pricing::Market(price) if order.rests() => {
                let (lowest, highest) = self.book_prices[order.locate.0 as usize - 1];
                let [down, up] = self.valid_around(order.locate, price.clamp(lowest, highest));
                Pricing::Market(if order.side == Side::Buy { down } else { up })
            }
            _ => pricing,
        })
    }

    /// Lowest and highest price inside the collar of an order's account and its firm.
    fn collar(&self, order: &Order, middle: u32) -> Option<(u32, u32)> {
        let both =
            [self.account_target(order.account), Target::Firm(self.firm_of_account(order.account))];
        let percent =
            both.iter().map(|&target| self.controls.limit(target, Limit::Collar)).min()?;
        if percent == u64::MAX || middle == 0 {
            return None;
        }
        let reach = (u64::from(middle) * percent / u64::from(WHOLE)) as u32;
        Some((middle - reach, middle + reach))
    }

    fn orders_open(&self, target: Target, without: Option<OrderRef>) -> u64 {
        let orders = self.orders.iter().filter(|(r, _)| Some(**r) != without);
        orders.filter(|(_, order)| self.is_of(order, target)).count() as u64
    }

    /// Shares of a symbol that a firm or an account has executed today or has open.
    pub(super) fn shares_counted(
        &self,
        target: Target,
        locate: Locate,
        without: Option<OrderRef>,
    ) -> u64 {
        let all = (0..self.accounts.len() as u16).map(AccountSlot);
        let own = all.filter(|&slot| {
            [self.account_target(slot), Target::Firm(self.firm_of_account(slot))].contains(&target)
        });
        own.map(|slot| self.day_shares(slot, locate, without)).sum()
    }

    /// The cash of an account, and each symbol of which it has shares.
    fn balances(&self, target: Target) -> Vec<Shown> {
        let Target::Account(name) = target else { return Vec::new() };
        let slot = self.account_slot(name).expect("it exists");
        let account = &self.accounts[slot.0 as usize];
        let row = |symbol, all: u64, venue: u64| Shown {
            venue,
            own: 0,
            used: all - venue,
            symbol,
            limit: Shown::BALANCE,
            zero: [0; 7],
        };
        let mut rows = vec![row(Symbol::BLANK, account.cash, self.cash_free(slot, None))];
        for (locate, &all) in self.locates().zip(&account.shares).filter(|(_, all)| **all > 0) {
            rows.push(row(self.symbol(locate), all, self.shares_free(slot, locate, None)));
        }
        rows
    }

    /// Says the limits of a target that exists.
    pub(super) fn show(&mut self, target: Target) {
        let row = |limit: Limit, used: u64| Shown {
            venue: self.controls.value(target, limit, false),
            own: self.controls.value(target, limit, true),
            used,
            symbol: Symbol::BLANK,
            limit: limit as u8,
            zero: [0; 7],
        };
        let rows = match target {
            Target::Market => vec![row(Limit::Matches, 0)],
            Target::Session(_) => vec![row(Limit::Rate, 0), row(Limit::Burst, 0)],
            Target::Symbol(symbol) => {
                let locate = self.locate(symbol).expect("it exists");
                let spec = self.today.symbols[locate.0 as usize - 1];
                let (lowest, highest) = self.outermost(locate);
                vec![
                    row(Limit::Band, 0),
                    row(Limit::Reference, self.last_price(locate).map_or(0, |last| last.0.into())),
                    Shown { venue: lowest.into(), ..row(Limit::PriceMin, spec.price_min.0.into()) },
                    Shown {
                        venue: highest.into(),
                        ..row(Limit::PriceMax, spec.price_max.0.into())
                    },
                ]
            }
            Target::Firm(_) | Target::Account(_) => {
                let mut shares = row(Limit::DayShares, 0);
                for locate in self.locates() {
                    let used = self.shares_counted(target, locate, None);
                    if used > shares.used {
                        (shares.used, shares.symbol) = (used, self.symbol(locate));
                    }
                }
                let mut rows = vec![
                    row(Limit::OrderQuantity, 0),
                    row(Limit::OrderNotional, 0),
                    shares,
                    row(Limit::OpenOrders, self.orders_open(target, None)),
                    row(Limit::Collar, 0),
                ];
                for symbol in self.locates().map(|locate| self.symbol(locate)) {
                    for own in [false, true] {
                        if self.controls.restrictions.contains(&(target, symbol, own)) {
                            let (venue, own) = (u64::from(!own), u64::from(own));
                            rows.push(Shown { venue, own, symbol, ..row(Limit::Restricted, 0) });
                        }
                    }
                }
                rows.extend(self.balances(target));
                rows
            }
        };
        rows.into_iter().for_each(|row| self.say(row));
    }
}
