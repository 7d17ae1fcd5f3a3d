//! The checks before an order is accepted.
//!
//! Consumes what a client sent, the symbol's rules, the account's limits and balances; produces the terms of a good order.
//! The short checks here only say that an order is ordinary and good. Any other one goes to `full`, which has every check
//! in the order of `exchange.md`, and the reasons. Changes nothing. O(1).

mod full;

pub(super) use full::*;

use super::arena::Order;
use super::command::{self, Enter, Mode, Phase, Replace};
use super::event::Barred;
use super::genesis::SymbolSpec;
use super::order_book::OrderBook;
use super::rules::Rules;
use super::session::Session;
use super::state::State;
use super::wallet::needs;
use crate::types::*;

/// Orders of this many shares and more are refused. Source: OUCH 5.0, Enter Order, Quantity.
pub(super) const QUANTITY_END: u32 = 1_000_000;
/// Time in force: day.
pub(super) const DAY: u8 = b'0';
/// Time in force: immediate or cancel.
pub(super) const IOC: u8 = b'3';

/// How far an order may trade.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Limit {
    /// A limit price and its level.
    Price(Price, u32),
    /// Market: the protection price, and the last level that it reaches.
    Protected(Price, u32),
    /// Market, and nothing to trade with.
    NoOpposite,
}

impl Limit {
    /// Price to reckon notional and funds with; 0 when there is nothing to trade with.
    #[inline(always)]
    pub(super) fn price(self) -> Price {
        match self {
            Limit::Price(price, _) | Limit::Protected(price, _) => price,
            Limit::NoOpposite => Price(0),
        }
    }

    /// The last level at which it trades.
    #[inline(always)]
    pub(super) fn level(self) -> Option<u32> {
        match self {
            Limit::Price(_, level) | Limit::Protected(_, level) => Some(level),
            Limit::NoOpposite => None,
        }
    }
}

/// Terms of an order that passed every check.
#[derive(Clone, Copy, Debug)]
pub(super) struct Terms {
    pub(super) locate: Locate,
    pub(super) account: AccountSlot,
    pub(super) side: Side,
    pub(super) quantity: Quantity,
    pub(super) limit: Limit,
    /// What does not trade rests.
    pub(super) day: bool,
    /// All or nothing.
    pub(super) fill_or_kill: bool,
    /// It trades at once, with somebody.
    pub(super) crosses: bool,
}

/// The terms of a new order; `None` = it needs the full checks.
#[inline(always)]
pub(super) fn check_enter(state: &State, session: &Session, m: &Enter) -> Option<Terms> {
    let market = &state.market;
    if session.entry_closed || market.phase != Phase::Open || market.mode != Mode::Normal {
        return None;
    }
    let locate = market.locate(m.symbol)?;
    let symbol = market.symbol(locate);
    let side = Side::from_letter(m.side)?;
    if symbol.halted | symbol.gated
        || m.display != b'Y'
        || !matches!(m.capacity, b'A' | b'P' | b'R' | b'O')
        || m.iso != b'N'
        || m.cross != b'N'
        || !matches!(m.tif, DAY | IOC)
        || !good_quantity(m.quantity, &symbol.spec)
    {
        return None;
    }
    let fill_or_kill = m.flags & (command::FLAG_MIN_QUANTITY | command::FLAG_POST_ONLY) != 0;
    if fill_or_kill
        && (m.tif != IOC || m.min_quantity != m.quantity || m.flags & command::FLAG_POST_ONLY != 0)
    {
        return None;
    }
    let book = state.books.book(locate)?;
    let limit = limit_of(book, &symbol.spec, side, m.price, m.tif)?;
    let account = account_of(state, session, m)?;
    if session.disabled | session.guarded | state.wallet.is_guarded(account) {
        return None;
    }
    let (quantity, day, crosses) = (m.quantity, m.tif == DAY, crosses(book, side, limit));
    let terms = Terms { locate, account, side, quantity, limit, day, fill_or_kill, crosses };
    check_money(state, &terms, limit.price(), None).ok()?;
    // One slot more than orders_max: an order that cannot rest finds one even in a full venue.
    let full = day && state.books.open_orders() >= state.orders_max;
    (!full && has_room(state, book, &terms)).then_some(terms)
}

/// The terms of a replace of the live order `old`, which is still in its book; `None` = it needs the full checks.
#[inline(always)]
pub(super) fn check_replace(
    state: &State,
    session: &Session,
    old: &Order,
    m: &Replace,
) -> Option<Terms> {
    let (locate, side, account) = (old.locate, old.side, old.account);
    let symbol = state.market.symbol(locate);
    let quantity = open_after(old, m);
    if symbol.gated | session.guarded | state.wallet.is_guarded(account)
        || old.kind != 0
        || m.display != b'Y'
        || m.iso != b'N'
        || !matches!(m.tif, DAY | IOC)
        || !good_quantity(quantity, &symbol.spec)
    {
        return None;
    }
    let book = state.books.book(locate)?;
    let limit = limit_of(book, &symbol.spec, side, m.price, m.tif)?;
    let (day, crosses) = (m.tif == DAY, crosses(book, side, limit));
    let terms = Terms { locate, account, side, quantity, limit, day, fill_or_kill: false, crosses };
    check_money(state, &terms, limit.price(), Some(old)).ok()?;
    has_room(state, book, &terms).then_some(terms)
}

/// The open shares that a replace asks for; 0 if it asks for none, or for a total that is too large.
#[inline(always)]
pub(super) fn open_after(old: &Order, m: &Replace) -> Quantity {
    Quantity(if m.quantity.0 < QUANTITY_END {
        m.quantity.0.saturating_sub(old.executed.0)
    } else {
        0
    })
}

/// Check 11: the account of an order, if it exists and belongs to the session's firm.
#[inline(always)]
pub(super) fn account_of(state: &State, session: &Session, m: &Enter) -> Option<AccountSlot> {
    if m.flags & command::FLAG_ACCOUNT == 0 {
        return Some(session.default_account);
    }
    state.market.account(m.account).filter(|&account| state.wallet.firm(account) == session.firm)
}

#[inline(always)]
fn good_quantity(quantity: Quantity, spec: &SymbolSpec) -> bool {
    // Most lots are 1: spare the division.
    (1..QUANTITY_END).contains(&quantity.0)
        && (spec.lot == 1 || quantity.0.is_multiple_of(spec.lot))
}

/// Checks 10 of an ordinary order. `price` is the 8 bytes of the wire.
#[inline(always)]
fn limit_of(book: &OrderBook, spec: &SymbolSpec, side: Side, price: u64, tif: u8) -> Option<Limit> {
    if price != Price::MARKET.0 as u64 {
        return check_price(book, spec, price).ok();
    }
    let best = book.best_level(side.opposite());
    let protected = |best| protection(book, spec, side, book.price(best));
    (tif == IOC).then(|| best.map_or(Limit::NoOpposite, protected))
}

/// Checks 10b and 10c.
#[inline(always)]
fn check_price(book: &OrderBook, spec: &SymbolSpec, price: u64) -> Result<Limit, RejectReason> {
    if price == 0 || price > Price::MAX.0 as u64 {
        return Err(RejectReason::Price);
    }
    let price = Price(price as u32); // at most Price::MAX
    let Some(level) = book.ladder().level(price) else { return Err(RejectReason::Price) };
    if !(spec.price_min..=spec.price_max).contains(&price) {
        return Err(RejectReason::FatFinger);
    }
    Ok(Limit::Price(price, level))
}

/// How far a market order may trade: a distance from the price `best`, inside the band.
#[inline(never)]
fn protection(book: &OrderBook, spec: &SymbolSpec, side: Side, best: Price) -> Limit {
    match side {
        Side::Buy => {
            let price = best.0.saturating_add(spec.protection).min(spec.price_max.0);
            Limit::Protected(Price(price), book.ladder().floor(Price(price)))
        }
        Side::Sell => {
            let price = best.0.saturating_sub(spec.protection).max(spec.price_min.0);
            Limit::Protected(Price(price), book.ladder().ceil(Price(price)))
        }
    }
}

#[inline(always)]
fn crosses(book: &OrderBook, side: Side, limit: Limit) -> bool {
    match limit {
        Limit::Price(_, level) | Limit::Protected(_, level) => book.crosses(side, level),
        Limit::NoOpposite => false,
    }
}

/// Checks 12 and 13: limits, then funds. A buy needs `held` for each share. A replace frees what `old` held and counted.
#[inline(always)]
fn check_money(
    state: &State,
    terms: &Terms,
    held: Price,
    old: Option<&Order>,
) -> Result<(), RejectReason> {
    use RejectReason as R;
    let Terms { locate, account, side, quantity, .. } = *terms;
    let wallet = &state.wallet;
    let limits = wallet.limits(account);
    let price = terms.limit.price();
    if limits.order_quantity_max != 0 && quantity.0 > limits.order_quantity_max {
        return Err(R::SharesThreshold);
    }
    if limits.order_notional_max.0 != 0 && price.times(quantity) > limits.order_notional_max {
        return Err(R::MaxNotional);
    }
    let freed_shares = old.map_or(0, |old| old.shares().0 as u64);
    if limits.day_shares_max != 0 {
        let counted = wallet.day_shares(account, locate) - freed_shares;
        if counted + quantity.0 as u64 > limits.day_shares_max {
            return Err(R::VolumeLimit);
        }
    }
    let freed = old.map_or(0, |old| needs(side, old.held, old.shares()));
    let enough = wallet.free(account, locate, side) + freed >= needs(side, held, quantity);
    if enough { Ok(()) } else { Err(R::AggregateExposure) }
}

/// Check 14: a page for the price, and a reference left.
#[inline(always)]
fn has_room(state: &State, book: &OrderBook, terms: &Terms) -> bool {
    if state.books.references() == u32::MAX {
        return false;
    }
    match terms.limit {
        Limit::Price(_, level) if terms.day => book.has_room(level),
        _ => true,
    }
}
