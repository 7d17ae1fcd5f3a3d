//! Every check of an order, with the reason of the first that fails.
//!
//! For the orders that the short checks have passed on: those that fail, that have a kind or a control, or whose symbol is
//! gated. The numbers are those of `exchange.md` and `trading.md`. Changes nothing. O(log hidden orders).

use super::super::arena::kind;
use super::super::aside::{Extra, Queue, by_price, reaches};
use super::super::calls::Stage;
use super::super::command::{Conditions, FLAG_POST_ONLY, GOOD_TILL_CANCELED, GOOD_TILL_TIME};
use super::super::controls::{self, barred};
use super::*;
use RejectReason as R;

/// Peaks of an iceberg at most.
const PEAKS_MAX: u64 = 50;
/// Stops that wait in one symbol, at most: one match may trigger them all.
const STOPS_MAX: u32 = 10_000;
/// Seconds to live must be fewer. Source: OUCH 5.0, tag 15.
const SECONDS_END: u32 = 86_400;
const NANOS_PER_SECOND: u64 = 1_000_000_000;

/// What an order has beyond its [`Terms`].
#[derive(Clone, Copy)]
pub(in crate::exchange) struct Shape {
    /// Bits of [`kind`].
    pub(in crate::exchange) kind: u16,
    pub(in crate::exchange) extra: Extra,
}

impl Shape {
    pub(in crate::exchange) const PLAIN: Shape = Shape { kind: 0, extra: Extra::NONE };

    pub(in crate::exchange) fn is(&self, kinds: u16) -> bool {
        self.kind & kinds != 0
    }
}

/// How an order comes.
#[derive(Clone, Copy)]
pub(in crate::exchange) enum Arrival<'a> {
    /// From its client, at this time.
    New(Nanos),
    /// From the day before.
    Carried,
    /// In place of this order with these conditions.
    Replace(&'a Order, &'a Extra),
}

fn ensure(good: bool, otherwise: impl Into<RejectCode>) -> Result<(), RejectCode> {
    if good { Ok(()) } else { Err(otherwise.into()) }
}

/// Check 1: true when the phase lets a symbol take orders.
#[inline]
pub(in crate::exchange) fn is_open(state: &State, locate: Option<Locate>) -> bool {
    let in_call = |locate| state.market.symbol(locate).stage != Stage::None;
    match state.market.phase {
        Phase::Open | Phase::OpeningCall | Phase::ClosingCall => true,
        Phase::Closed => !state.market.roster.closed && locate.is_some_and(in_call),
        Phase::PreOpen => false,
    }
}

/// Checks 1 to 3b.
pub(in crate::exchange) fn check_entry(
    state: &State,
    session: &Session,
    m: &Enter,
) -> Result<(), RejectCode> {
    let locate = state.market.locate(m.symbol);
    ensure(!session.entry_closed && is_open(state, locate), R::DestinationClosed)?;
    state.market.mode.refuses().map_or(Ok(()), Err)?;
    let symbol = state.market.symbol(locate.ok_or(R::Symbol)?);
    ensure(!symbol.halted, R::Halted)?;
    ensure(symbol.stage < Stage::Due, barred(R::Halted, Barred::Uncrossing))
}

/// The slot of the resting order of `side` that an incoming order meets first.
pub(in crate::exchange) fn first_resting(state: &State, locate: Locate, side: Side) -> Option<u32> {
    let (shown, hidden) =
        (state.book(locate).first(side), state.aside.first(locate, side, Queue::Hidden));
    let price = |slot| by_price(side, state.books.arena.order(slot).level);
    match (shown, hidden) {
        (Some(shown), Some(hidden)) if price(shown) <= price(hidden) => Some(shown),
        _ => hidden.or(shown),
    }
}

/// True when an order of `side` with the limit `level` accepts the price of `resting`.
pub(in crate::exchange) fn accepts(side: Side, level: u32, resting: &Order) -> bool {
    by_price(side, level) <= by_price(side, resting.level)
}

/// True when an order with these terms meets a resting one, shown or hidden.
pub(in crate::exchange) fn meets(state: &State, terms: &Terms) -> bool {
    let first = first_resting(state, terms.locate, terms.side.opposite());
    let pair = first.zip(terms.limit.level());
    pair.is_some_and(|(slot, level)| accepts(terms.side, level, state.books.arena.order(slot)))
}

/// Checks 2 and 4 to 14.
pub(in crate::exchange) fn check_order(
    state: &State,
    session: &Session,
    (m, conditions): (&Enter, &Conditions),
    arrival: Arrival<'_>,
    rules: Rules,
) -> Result<(Terms, Shape), RejectCode> {
    let locate = state.market.locate(m.symbol).ok_or(R::Symbol)?;
    let side = Side::from_letter(m.side).ok_or(R::Side)?;
    let (symbol, book) = (state.market.symbol(locate), state.book(locate));
    let (mut shape, fill_or_kill) = check_kind(state, locate, (m, conditions), arrival, rules)?;
    let is_new = !matches!(arrival, Arrival::Replace(..));
    let (spec, stop) = (&symbol.spec, conditions.stop);
    if is_new && shape.is(kind::STOP) {
        check_price(book, spec, stop.0.into())?;
        let reached = symbol.last.0 > 0 && reaches(side, symbol.last, stop);
        ensure(!reached, barred(R::Price, Barred::StopReached))?;
    }
    let limit = if m.price != u64::from(Price::MARKET.0) {
        check_price(book, spec, m.price)?
    } else if shape.is(kind::STOP | kind::AUCTION) {
        shape.kind |= kind::MARKET;
        let end = if side == Side::Buy { spec.price_max } else { spec.price_min };
        protection(book, spec, side, if shape.is(kind::STOP) { stop } else { end })
    } else {
        ensure(m.tif == IOC, R::Price)?;
        let best = first_resting(state, locate, side.opposite());
        let price = |slot| state.books.arena.order(slot).price;
        best.map_or(Limit::NoOpposite, |slot| protection(book, spec, side, price(slot)))
    };
    let account = account_of(state, session, m).ok_or(R::FirmNotAuthorised)?;
    let (quantity, day) = (m.quantity, m.tif != IOC || shape.is(kind::AUCTION));
    let terms = Terms { locate, account, side, quantity, limit, day, fill_or_kill, crosses: false };
    let old = if let Arrival::Replace(old, _) = arrival { Some(old) } else { None };
    let mut terms = match session.disabled | session.guarded | state.wallet.is_guarded(account) {
        true => controls::check(state, session.disabled, terms, old, |terms| rounded(book, terms))?,
        false => rounded(book, terms),
    };
    let waits = shape.is(kind::STOP | kind::AUCTION) || symbol.stage != Stage::None;
    terms.crosses = !waits && meets(state, &terms);
    check_money(state, &terms, state.held(account, terms.limit.price()), old)?;

    let (aside, lasting) = (&state.aside, &state.trading.lasting);
    let full = (day && state.books.open_orders() >= state.orders_max)
        || (shape.is(kind::STOP) && aside.of(locate).stops >= STOPS_MAX)
        || (shape.is(kind::LASTING) && aside.lasting >= lasting.orders_max);
    let shown = Terms { day: day && !shape.is(kind::UNSHOWN), ..terms };
    ensure(!(is_new && full) && has_room(state, book, &shown), R::ProcessingError)?;
    Ok((terms, shape))
}

/// A market order that rests needs a price of its book.
fn rounded(book: &OrderBook, mut terms: Terms) -> Terms {
    if let (true, Limit::Protected(_, level)) = (terms.day, terms.limit) {
        let level = book.nearest(level);
        terms.limit = Limit::Protected(book.price(level), level);
    }
    terms
}

/// Checks 5 to 9f. The order's shape, and whether it is fill or kill.
fn check_kind(
    state: &State,
    locate: Locate,
    (m, &Conditions { peak, stop, until }): (&Enter, &Conditions),
    arrival: Arrival<'_>,
    rules: Rules,
) -> Result<(Shape, bool), RejectCode> {
    let (trading, call) = (&state.trading, state.call(locate));
    let (lasting, spec) = (&trading.lasting, &state.market.symbol(locate).spec);
    let post_only = m.flags & FLAG_POST_ONLY != 0 && rules.acts();
    let kinds = [
        (kind::HIDDEN, m.display == b'N' && trading.hidden),
        (kind::ICEBERG, peak.0 != 0 && trading.icebergs),
        (kind::STOP, stop.0 != 0 && trading.stops),
        (kind::AUCTION, matches!(m.cross, b'O' | b'H' | b'C') && trading.auctions.is_some()),
        (kind::TIMED, m.tif == GOOD_TILL_TIME && trading.good_till),
        (kind::LASTING, m.tif == GOOD_TILL_CANCELED && lasting.orders_max > 0),
        (kind::POSTED, post_only && trading.auctions.is_some()),
    ];
    let kind = kinds.into_iter().fold(0, |all, (bit, has)| if has { all | bit } else { all });
    let is = |kinds: u16| kind & kinds != 0;
    let old = if let Arrival::Replace(old, _) = arrival { Some(old) } else { None };
    let keeps = |kinds: u16| old.is_none_or(|old| old.kind & kinds == kind & kinds);

    // Days of core version 1 take an order that asks not to be shown, and show it.
    let shown = m.display == b'Y' || (m.display == b'N' && !rules.refuse_hidden_orders());
    ensure((shown || is(kind::HIDDEN)) && keeps(kind::HIDDEN), R::Display)?;
    ensure(matches!(m.capacity, b'A' | b'P' | b'R' | b'O'), R::Other)?;
    let code = |code: RejectCode| if rules.standard_codes() { code } else { R::OrderType.into() };
    ensure(m.iso == b'N', code(RejectCode::ISO))?;
    ensure(m.cross == b'N' || is(kind::AUCTION), code(RejectCode::CROSS))?;
    let expires = is(kind::TIMED | kind::LASTING);
    let tif = (matches!(m.tif, DAY | IOC) || expires) && keeps(kind::TIMED | kind::LASTING);
    ensure(tif, code(R::Other.into()))?;
    let asked = [(peak.0, is(kind::ICEBERG)), (stop.0, is(kind::STOP)), (until, expires)];
    ensure(asked.iter().all(|&(value, offered)| value == 0 || offered), R::Other)?;
    ensure(good_quantity(m.quantity, spec), R::Quantity)?;
    let fill_or_kill = m.flags & command::FLAG_MIN_QUANTITY != 0 && m.min_quantity.0 != 0;
    let whole = m.tif == IOC && m.min_quantity == m.quantity;
    ensure(!fill_or_kill || whole, code(RejectCode::MIN_QUANTITY))?;

    let excluded = (is(kind::AUCTION) && (kind != kind::AUCTION || fill_or_kill))
        || (is(kind::ICEBERG | kind::STOP) && (is(kind::HIDDEN) || m.tif == IOC))
        || (is(kind::STOP) && (is(kind::ICEBERG) || post_only));
    ensure(!excluded, barred(R::OrderType, Barred::Combination))?;
    let in_call = call.stage != Stage::None;
    let has_call = !is(kind::AUCTION) || m.cross == b'C' || (in_call && call.cross != b'C');
    ensure(has_call || old.is_some(), barred(RejectCode::CROSS, Barred::NoCall))?;
    let joins = (m.tif != IOC || is(kind::AUCTION)) && !post_only;
    let carried = matches!(arrival, Arrival::Carried);
    ensure(!in_call || joins || carried, barred(R::OrderType, Barred::InCall))?;
    let large = u64::from(peak.0) * PEAKS_MAX >= m.quantity.0.into();
    let good_peak = peak.0 == 0 || (large && peak.0.is_multiple_of(spec.lot));
    ensure(good_peak, barred(R::Quantity, Barred::Peak))?;

    let mut extra = Extra { peak, stop, cl_ord_id: m.cl_ord_id, ..Extra::NONE };
    let in_range = match arrival {
        Arrival::Replace(_, old) => {
            extra = Extra { cl_ord_id: m.cl_ord_id, ..*old };
            true
        }
        _ if is(kind::LASTING) => {
            let last = lasting.date + lasting.days;
            extra.last_date = if until == 0 { last } else { until };
            (lasting.date..=last).contains(&extra.last_date)
        }
        Arrival::New(now) if is(kind::TIMED) => {
            extra.expires = now.plus(u64::from(until) * NANOS_PER_SECOND);
            (1..SECONDS_END).contains(&until)
        }
        _ => !is(kind::TIMED),
    };
    ensure(in_range, barred(R::Other, Barred::Expiry))?;
    Ok((Shape { kind, extra }, fill_or_kill))
}
