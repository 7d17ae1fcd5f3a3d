//! Why the exchange refused or canceled something, in plain words and with the numbers that help.
//!
//! Consumes an order and the records of its account; produces a stable word for programs and sentences for people. Also
//! looks at a change before it is sent: a replace that the exchange refuses cancels the old order too.

use super::kinds::instruct;
use crate::http::Problem;
use crate::records::Records;
use crate::records::accounts::{Account, Accounts, Lives, Order, Reason, Terms};
use crate::records::market::SymbolRecords;
use axum::http::StatusCode;
use rialto::broker::{Decimal, RejectWords, cancel_cause, reject_text};
use rialto::exchange::act::{Limit, WHOLE};
use rialto::exchange::event::{Barred, CanceledBy};
use rialto::exchange::genesis::{SymbolSpec, ladders};
use rialto::exchange::roster::Place;
use rialto::exchange::ticks::Ladder;
use rialto::types::*;
use rialto::wire::ouch::Instructions;

/// Shares of one order at most (ouch.md).
pub const SHARES_MAX: u32 = 999_999;
/// An iceberg has at most so many times its peak (trading.md).
const PEAKS_MAX: u64 = 50;

/// A stable word for a rejection: the standard's name of it.
pub fn code(reason: u16) -> &'static str {
    const CODES: [(RejectReason, &str); 16] = [
        (RejectReason::DestinationClosed, "destination_closed"),
        (RejectReason::Halted, "halted"),
        (RejectReason::ProcessingError, "processing_error"),
        (RejectReason::FirmNotAuthorised, "firm_not_authorised"),
        (RejectReason::Quantity, "quantity"),
        (RejectReason::ReplaceNotAllowed, "replace_not_allowed"),
        (RejectReason::Symbol, "symbol"),
        (RejectReason::Price, "price"),
        (RejectReason::SharesThreshold, "shares_threshold"),
        (RejectReason::MaxNotional, "max_notional"),
        (RejectReason::AggregateExposure, "aggregate_exposure"),
        (RejectReason::CancelsOnly, "cancels_only"),
        (RejectReason::OrderType, "order_type"),
        (RejectReason::VolumeLimit, "volume_limit"),
        (RejectReason::FatFinger, "fat_finger"),
        (RejectReason::PortRate, "port_rate"),
    ];
    CODES.iter().find(|(known, _)| *known as u16 == reason).map_or("rejected", |found| found.1)
}

/// The same where the standard's name has several causes.
fn code_of_cause(reason: u16, barred: Option<Barred>) -> &'static str {
    match barred {
        None => code(reason),
        Some(Barred::Disabled) => "entry_disabled",
        Some(Barred::NotVerified) => "not_verified",
        Some(Barred::Restricted) => "restricted",
        Some(Barred::Collar) => "collar",
        Some(Barred::OpenOrders) => "open_orders",
        Some(Barred::FirmLimit) => "firm_limit",
        Some(Barred::Uncrossing) => "auction_runs",
        Some(Barred::Combination) => "combination",
        Some(Barred::NoCall) => "no_call",
        Some(Barred::InCall) => "in_call",
        Some(Barred::Peak) => "peak",
        Some(Barred::Expiry) => "expiry",
        Some(Barred::StopReached) => "stop_reached",
    }
}

/// A stable word for [`of_order`].
pub fn code_of_order(order: &Order) -> Option<&'static str> {
    let is_by = |by: CanceledBy| order.canceled_by == by as u8;
    Some(match order.reason? {
        Reason::Rejected(reason) => code_of_cause(reason, order.barred()),
        _ if is_by(CanceledBy::Carry) => "not_carried",
        _ if is_by(CanceledBy::Capacity) => "exchange",
        Reason::ReplaceRefused(_) => "change_refused",
        Reason::Canceled(b'U') => "requested",
        Reason::Canceled(b'I')
            if matches!(order.terms.lives, Some(Lives::OnOpen | Lives::OnClose)) =>
        {
            "auction_over"
        }
        Reason::Canceled(b'T') if is_by(CanceledBy::Terms) => "expired",
        Reason::Canceled(b'I') => "immediate",
        Reason::Canceled(b'K') => "protection",
        Reason::Canceled(b'T' | b'E') => "day_ended",
        Reason::Canceled(b'Q') => "self_match",
        Reason::Canceled(b'G') => "post_only",
        Reason::Canceled(b'D') => "short_test",
        Reason::Canceled(b'S') if is_by(CanceledBy::Officer) => "risk_officer",
        Reason::Canceled(b'S') => "operator",
        Reason::Canceled(_) if is_by(CanceledBy::MatchLimit) => "match_limit",
        Reason::Canceled(_) => "exchange",
    })
}

/// What an order is about, for the sentences.
#[derive(Clone, Copy, Debug)]
pub struct Wish {
    /// Account.
    pub account: AccountName,
    /// Symbol.
    pub locate: Locate,
    /// Side.
    pub side: Option<Side>,
    /// Limit or [`Price::MARKET`].
    pub price: Price,
    /// Shares that are to be open.
    pub open: Quantity,
}

impl Wish {
    /// That of an order as it was sent.
    pub fn of(account: AccountName, order: &Order) -> Wish {
        let Terms { side, price, shares, .. } = order.terms;
        Wish { account, locate: order.locate, side, price, open: shares }
    }
}

/// Why an order was refused, with the numbers of now: one sentence without its end, such as `not enough cash: the
/// order needs 50.00, 41.20 are available`.
pub fn rejection(accounts: &Accounts, wish: &Wish, reason: u16) -> String {
    with_numbers(accounts, wish, reason).unwrap_or_else(|| reject_text(reason).into())
}

/// Why an operator has halted the symbol or the market; `None` also when no reason was given.
pub fn halt_reason(symbol: &SymbolRecords) -> Option<String> {
    symbol.halt.as_ref().map(|halt| halt.why.clone()).filter(|why| !why.is_empty())
}

/// 422 for an order or a change that the exchange has refused, or would refuse.
pub fn problem(records: &Records, wish: &Wish, reason: u16, barred: Option<Barred>) -> Problem {
    let is_halted = [RejectReason::Halted, RejectReason::ReplaceNotAllowed]
        .iter()
        .any(|known| *known as u16 == reason);
    let halt = records.market.symbol(wish.locate).filter(|_| is_halted).and_then(halt_reason);
    let why = match (barred, halt) {
        (
            Some(
                barred @ (Barred::Restricted
                | Barred::Collar
                | Barred::OpenOrders
                | Barred::FirmLimit),
            ),
            _,
        ) => {
            format!("{}; GET /v1/limits shows the limits", barred.text())
        }
        (Some(barred), _) => barred.text().into(),
        (None, Some(halt)) => format!("{}: {halt}", reject_text(reason)),
        (None, None) => rejection(&records.accounts, wish, reason),
    };
    Problem::new(StatusCode::UNPROCESSABLE_ENTITY, code_of_cause(reason, barred), why)
}

/// The cash that a buy at `limit` holds for each share.
fn held(accounts: &Accounts, account: &Account, limit: Price) -> Price {
    accounts.genesis().trading.fees.as_ref().map_or(limit, |fees| fees.held(account.firm, limit))
}

fn with_numbers(accounts: &Accounts, wish: &Wish, reason: u16) -> Option<String> {
    let is = |known: RejectReason| known as u16 == reason;
    let spec = accounts.symbol(wish.locate)?;
    let account = accounts.account(wish.account)?;
    let (limits, ledger) = (&account.limits, &account.ledger);
    let position = ledger.positions.get(&wish.locate).copied().unwrap_or_default();
    let money = |cash: Notional| Decimal(cash.0);
    let symbol = spec.symbol;
    if is(RejectReason::FatFinger) {
        let (low, high) = (Decimal(spec.price_min.0.into()), Decimal(spec.price_max.0.into()));
        return Some(format!("price outside the band of {symbol}, {low} to {high}"));
    }
    if is(RejectReason::Price) && wish.price != Price::MARKET {
        return Some(format!("price is not a multiple of the price step of {symbol}"));
    }
    if is(RejectReason::Quantity) {
        return Some(match spec.lot {
            1 => "shares must be 1 to 999,999".into(),
            lot => format!(
                "shares of {symbol} must be multiples of {lot}, at most 999,999; a sell may include all that you have below one lot"
            ),
        });
    }
    if is(RejectReason::SharesThreshold) {
        return Some(format!("your limit is {} shares an order", limits.order_quantity_max));
    }
    if is(RejectReason::MaxNotional) {
        return Some(format!("your limit is {} an order", money(limits.order_notional_max)));
    }
    if is(RejectReason::VolumeLimit) {
        let (most, left) =
            (limits.day_shares_max, limits.day_shares_max.saturating_sub(position.counted()));
        return Some(format!(
            "daily limit for {symbol}: your limit is {most} shares a day, {left} are left"
        ));
    }
    if is(RejectReason::AggregateExposure) {
        return Some(match wish.side {
            Some(Side::Sell) => {
                format!("not enough shares: you can sell {} {symbol} at most", position.free)
            }
            _ if wish.price == Price::MARKET => {
                format!("not enough cash: {} are available", money(ledger.free))
            }
            _ => format!(
                "not enough cash: the order needs {}, {} are available",
                money(held(accounts, account, wish.price).times(wish.open)),
                money(ledger.free)
            ),
        });
    }
    None
}

/// Why an order ended or lost shares; `None` while nothing of the kind happened.
pub fn of_order(order: &Order) -> Option<String> {
    let is_by = |by: CanceledBy| order.canceled_by == by as u8;
    Some(match order.reason? {
        _ if is_by(CanceledBy::Carry) => {
            "it came from the day before, and fails a check of today, or its symbol's reference price was changed".into()
        }
        _ if is_by(CanceledBy::Capacity) => "the exchange had no room for its next peak, or for the triggered stop".into(),
        Reason::Canceled(b'D') => "the price test applies: a short sale must be a shown limit order above the best bid; without a bid or in a call, above the last price".into(),
        Reason::Canceled(letter) => {
            cancel_cause(letter, &instruct(Instructions::default(), &order.terms, 0)).into()
        }
        Reason::Rejected(reason) => order.barred().map_or(reject_text(reason), Barred::text).into(),
        Reason::ReplaceRefused(reason) => {
            format!("its change was refused, which cancels the order: {}", RejectWords(reason))
        }
    })
}

/// What the exchange would refuse about a change of `old` to `total` shares at `price`, as the records stand.
pub fn of_change(
    accounts: &Accounts,
    name: AccountName,
    old: &Order,
    price: Price,
    total: Quantity,
) -> Option<RejectReason> {
    let (spec, account) = (accounts.symbol(old.locate)?, accounts.account(name)?);
    let open = Quantity(total.0.saturating_sub(old.executed.0));
    let position = account.ledger.positions.get(&old.locate).copied().unwrap_or_default();
    let (freed, lot) = (u64::from(old.open.0), u64::from(spec.lot.max(1)));
    let sellable = (old.terms.side == Some(Side::Sell)).then_some(position.free + freed);
    let mut rests = [Some(0), Some(freed), sellable].into_iter().flatten();
    if open.0 == 0
        || total.0 > SHARES_MAX
        || !rests.any(|rest| rest % lot == u64::from(open.0) % lot)
    {
        return Some(RejectReason::Quantity);
    }
    if price != Price::MARKET && !is_admitted(accounts, old.locate, price) {
        return Some(RejectReason::Price);
    }
    if price != Price::MARKET && !in_band(spec, price) {
        return Some(RejectReason::FatFinger);
    }
    // A market order keeps its protection price, of which the records have only what it holds.
    let was_held = old.held.unwrap_or(old.terms.price);
    let (price, is_held) = match price {
        Price::MARKET => (was_held, was_held),
        _ => (price, held(accounts, account, price)),
    };
    let (limits, ledger) = (&account.limits, &account.ledger);
    let cost = price.times(open);
    if limits.order_quantity_max != 0 && open.0 > limits.order_quantity_max {
        return Some(RejectReason::SharesThreshold);
    }
    if limits.order_notional_max.0 != 0 && cost > limits.order_notional_max {
        return Some(RejectReason::MaxNotional);
    }
    let counted = position.counted().saturating_sub(freed) + u64::from(open.0);
    if limits.day_shares_max != 0 && counted > limits.day_shares_max {
        return Some(RejectReason::VolumeLimit);
    }
    let enough = match old.terms.side {
        Some(Side::Sell) => position.free + freed >= u64::from(open.0),
        _ => ledger.free.0 + was_held.times(old.open).0 >= is_held.times(open).0,
    };
    (!enough).then_some(RejectReason::AggregateExposure)
}

/// The control of an operator or of the member for which the exchange would refuse a change of `old` to `wish`, or its peak. The firm's open orders
/// and shares of the day are not checked: the records do not have all of its accounts.
pub fn barred_change(
    records: &Records,
    wish: &Wish,
    old: &Order,
) -> Option<(RejectReason, Barred)> {
    let (roster, account) = (records.roster(), records.accounts.account(wish.account)?);
    let places = [Place::Account(account.slot), Place::Firm(account.firm)];
    let [own, firm] = places
        .map(|place| roster.controls(place).map(|controls| controls.bounds()).unwrap_or_default());
    let last = records.market.symbol(wish.locate)?.auctions.last_match;
    let stop = Some(old.terms.kind.stop).filter(|stop| stop.0 != 0);
    let middle = u64::from(stop.or(last).unwrap_or(roster.listing(wish.locate).reference).0);
    let collar = own.lower(firm).of(Limit::Collar);
    let (peak, is_market) = (u64::from(old.terms.kind.peak.0), wish.price == Price::MARKET);
    let amount = old.held.filter(|_| is_market).unwrap_or(wish.price).times(wish.open);
    let is_far = collar > 0
        && !is_market
        && middle > 0
        && middle.abs_diff(wish.price.0.into()) > middle * collar / u64::from(WHOLE);
    let is_above = |limit, value: u64| (1..value).contains(&firm.of(limit));
    let is_restricted = places.iter().any(|place| roster.restricts(*place, wish.locate));
    // After a limit was lowered, more orders than it allows may be open.
    let is_crowded = (1..account.open_count() as u64).contains(&own.of(Limit::OpenOrders));
    let checks = [
        (account.disabled, RejectReason::FirmNotAuthorised, Barred::Disabled),
        (
            !roster.accounts[usize::from(account.slot.0)].verified,
            RejectReason::FirmNotAuthorised,
            Barred::NotVerified,
        ),
        (is_restricted, RejectReason::CancelsOnly, Barred::Restricted),
        (peak > 0 && peak * PEAKS_MAX < wish.open.0.into(), RejectReason::Quantity, Barred::Peak),
        (is_far, RejectReason::FatFinger, Barred::Collar),
        (is_crowded, RejectReason::AggregateExposure, Barred::OpenOrders),
        (
            is_above(Limit::OrderQuantity, wish.open.0.into()),
            RejectReason::SharesThreshold,
            Barred::FirmLimit,
        ),
        (is_above(Limit::OrderNotional, amount.0), RejectReason::MaxNotional, Barred::FirmLimit),
    ];
    checks.into_iter().find(|(fails, ..)| *fails).map(|(_, reason, barred)| (reason, barred))
}

fn in_band(spec: &SymbolSpec, price: Price) -> bool {
    (spec.price_min..=spec.price_max).contains(&price)
}

/// True when the price is on the symbol's steps. O(symbols).
fn is_admitted(accounts: &Accounts, locate: Locate, price: Price) -> bool {
    let genesis = accounts.genesis();
    let index = usize::from(locate.0).saturating_sub(1);
    let mut ladders = ladders(&genesis.symbols, &genesis.tick_ranges);
    // A symbol that an operator has added has one tick.
    let ladder =
        ladders.nth(index).or_else(|| Some(Ladder::new(accounts.symbol(locate)?.tick, &[])));
    price.0 > 0 && ladder.is_some_and(|ladder| ladder.level(price).is_some())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::records::accounts::Status;
    use crate::records::accounts::tests::Pair;
    use rialto::random::SplitMix64;

    #[test]
    fn what_the_exchange_would_refuse_is_known_before() {
        let mut pair = Pair::new();
        let name = AccountName::new("A1").unwrap();
        let mut random = SplitMix64::new(3);
        let mut below = |end: u64| (random.draw() % end) as u32;
        let mut seen = std::collections::BTreeMap::new();
        for _ in 0..3_000 {
            let side = if below(2) == 0 { Side::Buy } else { Side::Sell };
            let session = if below(4) == 0 { 2 } else { 1 };
            let key = pair.enter(session, side, 1 + below(200), 10_000 + 100 * below(6), b'0');
            let order = pair.accounts.order(name, key).copied().filter(Order::is_open);
            let Some(old) = order else { continue };
            let price = Price([10_000, 10_300, 10_350, 2_000_000, 900_000][below(5) as usize]);
            let total = Quantity([below(300), below(6_000), 1_000_000][below(3) as usize]);
            let expected = of_change(&pair.accounts, name, &old, price, total);
            pair.replace(key, total.0, price.0);
            let old = *pair.accounts.order(name, key).unwrap();
            match expected {
                None => assert_eq!(old.status, Status::Replaced, "{price:?} {total:?}"),
                Some(reason) => {
                    let refused = Some(Reason::ReplaceRefused(reason as u16));
                    assert_eq!(old.reason, refused, "{reason:?} {price:?} {total:?}");
                }
            }
            *seen.entry(expected).or_insert(0) += 1;
        }
        assert!(seen.len() >= 5, "{seen:?}");
    }

    #[test]
    fn reasons_have_the_numbers_that_help() {
        let mut pair = Pair::new();
        pair.enter(1, Side::Sell, 100, 10_000, b'0');
        let name = AccountName::new("A1").unwrap();
        let text = |side, reason: RejectReason| {
            let (locate, price) = (Locate(1), Price(500_000));
            let wish =
                Wish { account: name, locate, side: Some(side), price, open: Quantity(90_000) };
            rejection(&pair.accounts, &wish, reason as u16)
        };
        let money = text(Side::Buy, RejectReason::AggregateExposure);
        assert_eq!(money, "not enough cash: the order needs 4500000.00, 400000.00 are available");
        let shares = text(Side::Sell, RejectReason::AggregateExposure);
        assert_eq!(shares, "not enough shares: you can sell 4900 ALPH at most");
        let limit = text(Side::Buy, RejectReason::VolumeLimit);
        assert_eq!(limit, "daily limit for ALPH: your limit is 20000 shares a day, 19900 are left");
        assert_eq!(text(Side::Buy, RejectReason::Halted), "the symbol or the venue is halted");
    }
}
