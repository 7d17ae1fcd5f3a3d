//! Why the exchange refused or canceled something, in plain words and with the numbers that help.
//!
//! Consumes an order and the records of its account; produces a stable word for programs and sentences for people.

use super::kinds::instruct;
use crate::live::records::Records;
use crate::live::records::accounts::{Accounts, Lifetime, Order, Reason, Terms, held};
use crate::live::records::market::SymbolRecords;
use crate::web::http::Problem;
use axum::http::StatusCode;
use rialto_base::types::*;
use rialto_base::wire::ouch::Instructions;
use rialto_client::broker::{Decimal, RejectWords, cancel_cause, reject_text};
use rialto_exchange::event::{Barred, CanceledBy};

/// Shares of one order at most (ouch.md).
pub const SHARES_MAX: u32 = 999_999;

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
    match RejectCode(reason) {
        RejectCode::WOULD_TRADE => "post_only",
        RejectCode::SHORT_TEST => "short_test",
        RejectCode::OVERLOADED => "overloaded",
        RejectCode::ORDERS_FULL => "orders_full",
        RejectCode::LASTING_FULL => "lasting_orders_full",
        RejectCode::STOPS_FULL => "stops_full",
        RejectCode::PAGES_FULL => "price_pages_full",
        RejectCode::MASS_CANCELS_FULL => "mass_cancels_full",
        _ => CODES.iter().find(|(known, _)| *known as u16 == reason).map_or("rejected", |of| of.1),
    }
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
            if matches!(order.terms.lifetime, Some(Lifetime::OnOpen | Lifetime::OnClose)) =>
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

/// 422 for an order or a change that the exchange has refused.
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
        (None, Some(halt)) => format!("{}: {halt}", reject_text(RejectReason::Halted as u16)),
        (None, None) if reason == RejectCode::OVERLOADED.0 => {
            "the venue was overloaded, and has rejected the order. Its client order id is used up: send it again with a new id"
                .into()
        }
        (None, None) => rejection(&records.accounts, wish, reason),
    };
    Problem::new(StatusCode::UNPROCESSABLE_ENTITY, code_of_cause(reason, barred), why)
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
                money(held(accounts.genesis(), account.firm, wish.price).times(wish.open)),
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
        _ if is_by(CanceledBy::Carry) => rialto_replay::tracker::NOT_CARRIED.into(),
        _ if is_by(CanceledBy::Capacity) => "the exchange had no room for the rest of it, for its next peak, or for the triggered stop".into(),
        Reason::Canceled(b'D') => "the price test applies: a short sale must be a shown limit order above the best bid; without a bid or in a call, above the last price".into(),
        Reason::Canceled(letter) => {
            cancel_cause(letter, &instruct(Instructions::default(), &order.terms)).into()
        }
        Reason::Rejected(reason) => order.barred().map_or(reject_text(reason), Barred::text).into(),
        Reason::ReplaceRefused(reason) => {
            format!("its change was refused, which cancels the order: {}", RejectWords(reason))
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::live::records::accounts::tests::Pair;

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
