//! The checks before an order is accepted: one list for all orders, in the order of `exchange.md`.
//!
//! Consumes what a client sent, the symbol's rules, the account's limits and balances; produces the terms of a good order, or
//! the reason of the first check that fails. An order skips the checks of `kinds` if it [`is_ordinary`], and those of
//! `members` if nobody has set a control for it. Changes nothing. O(1); a market order O(log hidden orders).

mod kinds;
mod members;
mod protection;

pub(crate) use members::collar;
pub(crate) use protection::{auction_limit, follows_price};

use super::room::{self, Tenure};
use crate::act::deeds::ShortTest;
use crate::book::arena::{Order, kind};
use crate::book::aside::{Extra, Queue, by_price, reaches};
use crate::book::order_book::OrderBook;
use crate::command::{self, Conditions, Enter, FLAG_POST_ONLY, Phase, QUANTITY_END, Replace};
use crate::event::Barred;
use crate::genesis::{LastingOrders, SymbolSpec};
use crate::places::SharedTable;
use crate::rules::Rules;
use crate::state::State;
use crate::state::market::{LAPSED, Stage};
use crate::state::session::Session;
use crate::state::wallet::needs;
use RejectReason as R;
use rialto_base::types::*;

/// Time in force: day.
pub(crate) const DAY: u8 = b'0';
/// Time in force: immediate or cancel.
pub(crate) const IOC: u8 = b'3';

/// How far an order may trade.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Limit {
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
    pub(crate) fn price(self) -> Price {
        match self {
            Limit::Price(price, _) | Limit::Protected(price, _) => price,
            Limit::NoOpposite => Price(0),
        }
    }

    /// The last level at which it trades.
    #[inline(always)]
    pub(crate) fn level(self) -> Option<u32> {
        match self {
            Limit::Price(_, level) | Limit::Protected(_, level) => Some(level),
            Limit::NoOpposite => None,
        }
    }
}

/// Terms of an order that passed every check.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Terms {
    pub(crate) locate: Locate,
    pub(crate) account: AccountSlot,
    pub(crate) side: Side,
    /// The number of its [`ShortMark`], or 0.
    pub(crate) mark: u8,
    pub(crate) quantity: Quantity,
    pub(crate) limit: Limit,
    /// Cash that a buy holds for each share while it rests.
    pub(crate) held: Price,
    /// It has the shares that earn the rate for large orders.
    pub(crate) is_large: bool,
    /// What does not trade rests.
    pub(crate) day: bool,
    /// All or nothing.
    pub(crate) fill_or_kill: bool,
    /// It trades at once, with somebody.
    pub(crate) crosses: bool,
    /// The price test forbids it. It neither trades nor rests.
    pub(crate) is_forbidden: bool,
    /// This table has no place for it. So it trades, and does not rest.
    pub(crate) lacks: Option<SharedTable>,
}

/// What an order has beyond its [`Terms`].
#[derive(Clone, Copy)]
pub(crate) struct Shape {
    /// Bits of [`kind`].
    pub(crate) kind: u16,
    pub(crate) extra: Extra,
    pub(crate) group: Option<SelfMatchGroup>,
    /// It is a market stop that enters. It may rest as a limit order, but not under the price test.
    pub(crate) was_market: bool,
}

impl Shape {
    pub(crate) const PLAIN: Shape =
        Shape { kind: 0, extra: Extra::NONE, group: None, was_market: false };

    pub(crate) fn is(&self, kinds: u16) -> bool {
        self.kind & kinds != 0
    }
}

/// How an order comes.
#[derive(Clone, Copy)]
pub(crate) enum Arrival<'a> {
    /// From its client, at this time.
    New(Nanos),
    /// From the day before.
    Carried,
    /// In place of this order with these conditions.
    Replace(&'a Order, &'a Extra),
}

impl Arrival<'_> {
    #[inline(always)]
    fn tenure(self) -> Tenure {
        match self {
            Arrival::New(_) => Tenure::New,
            Arrival::Carried => Tenure::Carried,
            Arrival::Replace(..) => Tenure::Replace,
        }
    }
}

/// A reason for the wire, with the cause in its upper byte until it becomes an event.
#[inline(always)]
pub(crate) fn barred(reason: impl Into<RejectCode>, cause: Barred) -> RejectCode {
    RejectCode(reason.into().0 | (cause as u16) << 8)
}

/// Tells the compiler that the branch which calls it is seldom taken.
#[cold]
#[inline]
fn seldom() {}

#[inline(always)]
fn ensure(good: bool, otherwise: impl Into<RejectCode>) -> Result<(), RejectCode> {
    if good {
        return Ok(());
    }
    seldom();
    Err(otherwise.into())
}

/// The reason for what is not offered: core version 1 has one code for all of it.
#[inline(always)]
fn not_offered(code: RejectCode, rules: Rules) -> RejectCode {
    if rules.standard_codes() { code } else { R::OrderType.into() }
}

/// True when an order without conditions has no kind and no group, and can fail no check of `kinds`.
#[inline(always)]
pub(crate) fn is_ordinary(m: &Enter) -> bool {
    // These four letters are neighbours in memory, so three of them take one comparison.
    let letters = u32::from_le_bytes([m.display, m.capacity, m.iso, m.cross]);
    // The same for the flags and the first byte of the group.
    let tags = u16::from_le_bytes([m.flags, m.group[0]]);
    letters & !0xFF00 == u32::from_le_bytes(*b"Y\0NN")
        && matches!(m.capacity, b'A' | b'P' | b'R' | b'O')
        && matches!(m.tif, DAY | IOC)
        && tags & u16::from_le_bytes([FLAG_POST_ONLY, 0xFF]) == 0
        && Side::from_letter(m.side).is_some()
}

/// The side of an order of any kind, and the number of its mark.
#[inline(always)]
pub(crate) fn side_of(m: &Enter, rules: Rules) -> Option<(Side, u8)> {
    match ShortMark::from_letter(m.side).filter(|_| rules.short_sales()) {
        Some(mark) => Some((Side::Sell, mark as u8)),
        None => Some((Side::from_letter(m.side)?, 0)),
    }
}

#[inline(always)]
fn is_post_only(m: &Enter, rules: Rules) -> bool {
    m.flags & FLAG_POST_ONLY != 0 && rules.acts()
}

#[inline(always)]
fn is_fill_or_kill(m: &Enter) -> bool {
    m.flags & command::FLAG_MIN_QUANTITY != 0 && m.min_quantity.0 != 0
}

/// Check 1: true when the phase lets a symbol take orders.
#[inline(always)]
pub(crate) fn is_open(state: &State, locate: Option<Locate>) -> bool {
    if state.market.phase == Phase::Open {
        return true;
    }
    seldom();
    let in_call =
        |locate| state.call(locate).stage != Stage::None && state.call(locate).ends != LAPSED;
    match state.market.phase {
        Phase::Open | Phase::OpeningCall | Phase::ClosingCall => true,
        Phase::Closed => !state.market.roster.closed && locate.is_some_and(in_call),
        Phase::PreOpen => false,
    }
}

/// Checks 1 to 3b of a new order. Returns its symbol.
#[inline(always)]
pub(crate) fn check_entry(
    state: &State,
    session: &Session,
    m: &Enter,
) -> Result<Locate, RejectCode> {
    let locate = state.market.locate(m.symbol);
    ensure(!session.entry_closed && is_open(state, locate), R::DestinationClosed)?;
    state.market.mode.refuses().map_or(Ok(()), |reason| ensure(false, reason))?;
    let locate = locate.ok_or(R::Symbol)?;
    let symbol = state.market.symbol(locate);
    ensure(!symbol.halted, R::Halted)?;
    if symbol.is_busy {
        return Err(why_busy(state, locate));
    }
    Ok(locate)
}

#[cold]
#[inline(never)]
fn why_busy(state: &State, locate: Locate) -> RejectCode {
    match state.has_closed(locate) {
        true => R::DestinationClosed.into(),
        false => barred(R::Halted, Barred::Uncrossing),
    }
}

/// Checks 4 to 14. `conditions`: `None` for an order that [`is_ordinary`]. Where that is a constant, the compiler leaves
/// out all that concerns kinds.
#[inline(always)]
pub(crate) fn check_order(
    state: &State,
    session: &Session,
    locate: Locate,
    m: &Enter,
    conditions: Option<&Conditions>,
    arrival: Arrival<'_>,
    rules: Rules,
) -> Result<(Terms, Shape), RejectCode> {
    let old = if let Arrival::Replace(old, _) = arrival { Some(old) } else { None };
    let (side, mark) = match conditions {
        None => (old.map(|old| old.side).or(Side::from_letter(m.side)).ok_or(R::Side)?, 0),
        Some(_) => side_of(m, rules).ok_or(R::Side)?,
    };
    let (symbol, book) = (state.market.symbol(locate), state.book(locate));
    let (spec, in_call, mut shape) = (&symbol.spec, symbol.stage != Stage::None, Shape::PLAIN);
    if let Some(conditions) = conditions {
        shape.kind = kinds::check_offered(state, m, conditions, old, rules)?;
        shape.group = m.group().filter(|_| rules.has_groups());
    }
    ensure((1..QUANTITY_END).contains(&m.quantity.0), R::Quantity)?;
    // Most lots are 1: spare the division.
    if spec.lot != 1 && !m.quantity.0.is_multiple_of(spec.lot) {
        seldom();
        let seller = account_of(state, session, m).filter(|_| side == Side::Sell);
        ensure(may_be_odd(state, locate, m.quantity, seller, arrival), R::Quantity)?;
    }
    let fill_or_kill = is_fill_or_kill(m);
    if fill_or_kill {
        let whole = m.tif == IOC && m.min_quantity == m.quantity;
        ensure(whole, not_offered(RejectCode::MIN_QUANTITY, rules))?;
    }
    if conditions.is_some() {
        kinds::check_combination(state, locate, m, shape.kind, old.is_none(), rules)?;
    }
    let day = m.tif != IOC || shape.is(kind::AUCTION);
    if in_call {
        seldom();
        let joins = (day && !is_post_only(m, rules)) || matches!(arrival, Arrival::Carried);
        ensure(joins, barred(R::OrderType, Barred::InCall))?;
    }
    if let Some(conditions) = conditions {
        let lasting = &state.trading.lasting;
        shape.extra = kinds::check_conditions(lasting, spec, (m, conditions), shape.kind, arrival)?;
    }

    let stop = shape.extra.stop;
    let protects = shape.is(kind::STOP) && rules.stops_protect();
    let band = match arrival {
        Arrival::Carried if protects => state.market.roster.listing(locate).book,
        _ => (spec.price_min, spec.price_max),
    };
    if old.is_none() && shape.is(kind::STOP) {
        check_price(book, band, stop.0.into())?;
        let reached = symbol.last.0 > 0 && reaches(side, symbol.last, stop);
        ensure(!reached, barred(R::Price, Barred::StopReached))?;
    }
    let mut limit = if m.price != u64::from(Price::MARKET.0) {
        check_price(book, band, m.price)?
    } else if shape.is(kind::STOP | kind::AUCTION) {
        shape.kind |= kind::MARKET;
        match shape.is(kind::STOP) {
            true => protection::limit(state, locate, side, stop),
            false => protection::for_auction(state, locate, side, state.market.price(locate)),
        }
    } else {
        ensure(m.tif == IOC, R::Price)?;
        let best = first_resting(state, locate, side.opposite());
        let price = |slot| state.books.arena.order(slot).price;
        best.map_or(Limit::NoOpposite, |slot| protection::limit(state, locate, side, price(slot)))
    };

    let account = match old {
        Some(old) => old.account,
        None => account_of(state, session, m).ok_or(R::FirmNotAuthorised)?,
    };
    let is_guarded = session.disabled | session.guarded | state.wallet.is_guarded(account);
    if is_guarded {
        members::check_admitted(state, session, account, locate)?;
        // A market stop gets its collar when it enters, and an auction has collars of its own.
        if !(shape.is(kind::MARKET) && rules.market_orders_in_calls()) {
            let middle = if protects { stop } else { state.market.price(locate) };
            limit = collar(state, (account, locate, side), middle, limit)?;
        }
    }
    if shape.is(kind::MARKET) {
        // It rests, and so needs a price of its book.
        let level = book.nearest(limit.level().expect("it has a protection price"));
        limit = Limit::Protected(book.price(level), level);
    }
    let (quantity, held) = (m.quantity, state.held(account, limit.price()));
    let is_large = state.trading.fees.is_some()
        && (1..=quantity.0).contains(&state.wallet.firm_row(account).rates.large_shares);
    let mut terms = Terms {
        locate,
        account,
        side,
        mark,
        quantity,
        limit,
        held,
        is_large,
        day,
        fill_or_kill,
        crosses: false,
        is_forbidden: false,
        lacks: None,
    };
    if is_guarded {
        members::check_limits(state, &terms, old)?;
    }
    check_money(state, &terms, old)?;

    ensure(rules.has_reference(state.books.references()), R::ProcessingError)?;
    let shown = match limit {
        Limit::Price(_, level) if !shape.is(kind::UNSHOWN) => Some(level),
        _ => None,
    };
    let may_lack = day
        && ((old.is_none() && state.books.open_orders() >= state.orders_open_below)
            || shape.is(kind::STOP | kind::LASTING)
            || shown.is_some_and(|level| !book.uses_page(level)));
    let can_cross = !(shape.is(kind::STOP | kind::AUCTION) || in_call);
    let meets_order =
        || can_cross && limit.level().is_some_and(|at| crosses(state, locate, side, at));
    if may_lack
        && let Some(table) =
            room::lacking(state, (account, locate), (shape.kind, shown), arrival.tenure())
    {
        // The arena has one slot more than orders_max: an order that does not rest finds one even in a full venue.
        let trades =
            state.sharing.is_fair() && arrival.tenure() != Tenure::Carried && meets_order();
        ensure(trades, state.sharing.reason(table))?;
        (terms.day, terms.lacks) = (false, Some(table));
    }
    if let Some(level) = limit.level()
        && can_cross
    {
        terms.crosses = crosses(state, locate, side, level);
    }
    Ok((if mark == 0 { terms } else { test_short_sale(state, terms, shape.kind) }, shape))
}

/// `terms` after the price test, for an order with these bits of [`kind`]. A stop is tested when it enters.
pub(crate) fn test_short_sale(state: &State, terms: Terms, kind: u16) -> Terms {
    let Terms { locate, mark, limit, .. } = terms;
    if mark != ShortMark::Short as u8
        || kind & kind::STOP != 0
        || state.market.roster.listing(locate).short_test == ShortTest::Off
    {
        return terms;
    }
    let best =
        state.book(locate).first(Side::Buy).filter(|_| state.call(locate).stage == Stage::None);
    let bid = best.map_or(state.market.price(locate), |slot| state.books.arena.order(slot).price);
    let is_shown = kind & (kind::UNSHOWN | kind::MARKET) == 0;
    match limit {
        Limit::Price(price, _) if is_shown && price > bid => terms,
        _ => Terms { day: false, crosses: false, is_forbidden: true, ..terms },
    }
}

/// True when an order of `side` with the limit `level` meets a shown or hidden one. O(1).
#[inline(always)]
pub(crate) fn crosses(state: &State, locate: Locate, side: Side, level: u32) -> bool {
    state.book(locate).crosses(side, level) || state.aside.of(locate).hides(side.opposite(), level)
}

/// The slot of the resting order of `side` that an incoming order meets first. O(1), or O(log hidden orders) if it is hidden.
#[inline(always)]
pub(crate) fn first_resting(state: &State, locate: Locate, side: Side) -> Option<u32> {
    let book = state.book(locate);
    let hidden = state.aside.of(locate).best_hidden(side);
    if hidden != u64::MAX && book.best_level(side).is_none_or(|best| hidden < by_price(side, best))
    {
        return state.aside.first(locate, side, Queue::Hidden);
    }
    book.first(side)
}

/// True when an order of `side` with the limit `level` accepts the price of `resting`.
#[inline(always)]
pub(crate) fn accepts(side: Side, level: u32, resting: &Order) -> bool {
    by_price(side, level) <= by_price(side, resting.level)
}

/// The open shares that a replace asks for; 0 if it asks for none, or for a total that is too large.
#[inline(always)]
pub(crate) fn open_after(old: &Order, m: &Replace) -> Quantity {
    Quantity(if m.quantity.0 < QUANTITY_END { m.quantity.0.saturating_sub(old.used.0) } else { 0 })
}

/// Check 11: the account of an order, if it exists and belongs to the session's firm.
#[inline(always)]
pub(crate) fn account_of(state: &State, session: &Session, m: &Enter) -> Option<AccountSlot> {
    if m.flags & command::FLAG_ACCOUNT == 0 {
        return Some(session.default_account);
    }
    let account = state.market.account(m.account)?;
    (state.wallet.firm(account) == session.firm).then_some(account)
}

/// Check 8, for a quantity that is no multiple of the lot. Its part below one lot must be that of the order that it continues,
/// or that of the shares that `seller` has free.
#[inline(always)]
fn may_be_odd(
    state: &State,
    locate: Locate,
    quantity: Quantity,
    seller: Option<AccountSlot>,
    arrival: Arrival<'_>,
) -> bool {
    let lot = u64::from(state.market.symbol(locate).spec.lot);
    let has_its_rest = |shares: u64| shares % lot == u64::from(quantity.0) % lot;
    let before = match arrival {
        Arrival::New(_) => 0,
        Arrival::Carried => quantity.0.into(),
        Arrival::Replace(old, _) => old.shares().0.into(),
    };
    let sells_rest =
        |account| has_its_rest(state.wallet.free(account, locate, Side::Sell) + before);
    state.rules.sells_odd_lots() && (has_its_rest(before) || seller.is_some_and(sells_rest))
}

/// Checks 10b and 10c. `price` is the 8 bytes of the wire.
#[inline(always)]
fn check_price(
    book: &OrderBook,
    (low, high): (Price, Price),
    price: u64,
) -> Result<Limit, RejectCode> {
    ensure((1..=Price::MAX.0.into()).contains(&price), R::Price)?;
    let price = Price(price as u32); // at most Price::MAX
    let level = book.ladder().level(price).ok_or(R::Price)?;
    ensure((low..=high).contains(&price), R::FatFinger)?;
    Ok(Limit::Price(price, level))
}

/// Checks 12 and 13: the account's limits, then its funds. A replace frees what `old` held and counted.
#[inline(always)]
fn check_money(state: &State, terms: &Terms, old: Option<&Order>) -> Result<(), RejectCode> {
    let Terms { locate, account, side, quantity, limit, held, .. } = *terms;
    let (wallet, most) = (&state.wallet, state.wallet.caps(account));
    ensure(quantity.0 <= most.order_quantity, R::SharesThreshold)?;
    ensure(limit.price().times(quantity).0 <= most.order_notional, R::MaxNotional)?;
    let counted = counted(wallet.day_shares(account, locate), quantity, old);
    ensure(counted <= most.day_shares, R::VolumeLimit)?;
    let freed = old.map_or(0, |old| needs(side, old.held, old.shares()));
    let enough = wallet.free(account, locate, side) + freed >= needs(side, held, quantity);
    ensure(enough, R::AggregateExposure)
}

/// Checks 12b and 13, and the firm's limit of an order's amount, for the resting `order` with the higher limit `price`.
pub(crate) fn check_higher_limit(
    state: &State,
    order: &Order,
    price: Price,
) -> Result<(), RejectCode> {
    let (Order { account, locate, side, .. }, wallet) = (*order, &state.wallet);
    let most =
        wallet.caps(account).order_notional.min(wallet.firm_row(account).caps.order_notional);
    ensure(price.times(order.shares()).0 <= most, R::MaxNotional)?;
    let [before, after] =
        [order.held, state.held(account, price)].map(|held| needs(side, held, order.shares()));
    ensure(wallet.free(account, locate, side) + before >= after, R::AggregateExposure)
}

/// The shares that count against the day once `quantity` has taken the place of `old`. `before` includes those of `old`,
/// and is far from 2^64.
#[inline(always)]
fn counted(before: u64, quantity: Quantity, old: Option<&Order>) -> u64 {
    before.wrapping_sub(old.map_or(0, |old| old.shares().0.into())).wrapping_add(quantity.0.into())
}
