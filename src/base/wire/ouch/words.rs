//! Reports in words, for people: one line each.
//!
//! Consumes decoded reports; produces text. Cold: nothing here belongs on an order path.

mod kinds;

pub use kinds::{KindWords, cancel_cause};

use std::fmt;

use super::{Balance, Canceled, Control, Done, Report, Restated, SymbolInfo};
use crate::types::text::Decimal;
use crate::types::*;

/// Shows every cause that a reject reason can have: [`reject_text`], and the controls that use the same number.
#[derive(Clone, Copy, Debug)]
pub struct RejectWords(pub u16);

/// A limit price, or the word for market.
struct Limit(Price);

impl fmt::Display for Limit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.0 {
            Price::MARKET => f.write_str("market"),
            Price(price) => Decimal(price as u64).fmt(f),
        }
    }
}

fn verb(side: Side) -> &'static str {
    match side {
        Side::Buy => "buys",
        Side::Sell => "sells",
    }
}

/// One line, such as `accepted: order 7 buys 100 ALPH at 10.05`.
impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Report::System(m) if m.code == b'S' => f.write_str("the day begins"),
            Report::System(m) if m.code == b'E' => f.write_str("the day is over"),
            Report::System(m) => write!(f, "system event {:?}", m.code as char),
            Report::Accepted(m) => {
                write!(
                    f,
                    "accepted: order {} {} {} {} at {}",
                    m.urn.0,
                    verb(m.side),
                    m.quantity.0,
                    m.symbol,
                    Limit(m.price)
                )?;
                match m.tif {
                    b'3' if m.cross == b'N' => f.write_str(", immediate or cancel")?,
                    _ => write!(f, ", exchange's reference {}", m.order_ref.0)?,
                }
                KindWords(&m.instructions()).fmt(f)
            }
            Report::Replaced(m) => write!(
                f,
                "replaced: order {} takes the place of {} and {} {} {} at {}",
                m.urn.0,
                m.old_urn.0,
                verb(m.side),
                m.quantity.0,
                m.symbol,
                Limit(m.price)
            ),
            Report::Canceled(m) => canceled(m, f),
            Report::Executed(m) => write!(
                f,
                "executed: order {} trades {} at {}, match {}{}",
                m.urn.0,
                m.quantity.0,
                Limit(m.price),
                m.match_number.0,
                match m.liquidity {
                    b'A' => " (it was resting)",
                    b'J' => " (it was resting, hidden)",
                    b'O' => " (in the opening auction)",
                    b'K' => " (in the re-opening auction)",
                    b'C' => " (in the closing auction)",
                    _ => "",
                }
            ),
            Report::Rejected(m) => {
                let why = RejectWords(m.reason);
                write!(f, "rejected: order {}: {:#06X}, {why}", m.urn.0, m.reason)
            }
            Report::CancelRefused(m) => {
                let why = "the venue is halted, or the symbol's auction is making its matches";
                write!(f, "cancel refused: order {} stays open, as {why}", m.urn.0)
            }
            Report::Query(m) => write!(f, "next reference: {}", m.next_urn),
            Report::Balance(m) => balance(m, f),
            Report::SymbolInfo(m) => symbol_info(m, f),
            Report::NotApplied(m) if m.count == 1 => {
                write!(f, "not applied: message {} was lost or not understood", m.from)
            }
            Report::NotApplied(m) => write!(
                f,
                "not applied: messages {} to {} were lost",
                m.from,
                m.from.saturating_add(m.count as u64).saturating_sub(1)
            ),
            Report::Restated(m) => restated(m, f),
            Report::Broken(m) => write!(
                f,
                "broken: match {} of order {} is undone by the venue; shares and cash go back, the order does not",
                m.match_number.0, m.urn.0
            ),
            Report::Done(m) => done(m, f),
            Report::Unknown(letter) => write!(
                f,
                "a report of type '{}', which this release does not know",
                letter.escape_ascii()
            ),
        }
    }
}

fn canceled(m: &Canceled, f: &mut fmt::Formatter<'_>) -> fmt::Result {
    write!(f, "canceled: order {} loses {} shares: ", m.urn.0, m.decrement.0)?;
    let Some(refused) = m.refused else { return f.write_str(cancel_text(m.reason)) };
    let cause = match m.reason == CancelReason::User as u8 {
        true => "its replace was refused",
        false => "the exchange cannot keep it",
    };
    write!(f, "{cause}: {refused:#06X}, {}", RejectWords(refused))
}

fn restated(m: &Restated, f: &mut fmt::Formatter<'_>) -> fmt::Result {
    write!(f, "restated: order {} ", m.urn.0)?;
    let shares = m.quantity.0;
    match m.reason {
        b'R' => write!(f, "shows a new peak of {shares}, at the back of the queue"),
        b'T' => write!(f, "has reached its stop price, and enters with {shares} shares"),
        _ => f.write_str("has changed for a reason this program does not know"),
    }
}

fn balance(m: &Balance, f: &mut fmt::Formatter<'_>) -> fmt::Result {
    if m.refused != 0 {
        return write!(f, "no balance of account {}: {}", m.account, reject_text(m.refused));
    }
    let (cash, held) = (Decimal(m.cash.0), Decimal(m.cash_held.0));
    write!(f, "balance of account {}: cash {cash} ({held} held)", m.account)?;
    match m.symbol.is_blank() {
        true => Ok(()),
        false => write!(f, ", {} {} ({} held)", m.shares, m.symbol, m.shares_held),
    }
}

fn symbol_info(m: &SymbolInfo, f: &mut fmt::Formatter<'_>) -> fmt::Result {
    if m.refused != 0 {
        return write!(f, "symbol {}: {}", m.symbol, reject_text(m.refused));
    }
    let shown = |price: Price| Decimal(price.0.into());
    write!(f, "symbol {}: lot {}, tick {} at {}", m.symbol, m.lot, shown(m.tick), shown(m.price))?;
    write!(f, ", limits {} to {}", shown(m.price_min), shown(m.price_max))?;
    write!(f, ", trades {} to {}", shown(m.trade_min), shown(m.trade_max))
}

fn done(m: &Done, f: &mut fmt::Formatter<'_>) -> fmt::Result {
    let whose = match m.firm.is_blank() {
        true => "this session".to_string(),
        false => format!("account {}", m.firm),
    };
    match m.control {
        Control::MassCancel { symbol, side } => {
            let side = match side.and_then(Side::from_letter) {
                Some(Side::Buy) => "buy ",
                Some(Side::Sell) => "sell ",
                None => "",
            };
            write!(f, "mass cancel done: {side}orders of {whose}")?;
            if symbol.is_blank() { Ok(()) } else { write!(f, " in {symbol}") }
        }
        Control::DisableEntry => write!(f, "order entry is disabled for {whose}"),
        Control::EnableEntry => write!(f, "order entry is enabled for {whose}"),
    }
}

impl fmt::Display for RejectWords {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(reject_text(self.0))?;
        let other = OTHER_CAUSES.iter().find(|(reason, _)| *reason == self.0);
        other.map_or(Ok(()), |(_, cause)| write!(f, "; or {cause}"))
    }
}

/// Why an order lost open shares. Stored reports have these words, so they do not change.
pub fn cancel_text(reason: u8) -> &'static str {
    match reason {
        b'U' => "as asked for",
        b'I' => "no more shares to trade with at once",
        b'K' => "no more shares within the order's protection price or the band",
        b'Z' => "by the exchange (session ended, replace above the rate, or limit of matches)",
        b'S' => "by an operator of the venue, or by the firm's risk officer",
        b'Q' => "self-match prevention: it met an order of its own account or group",
        b'G' => "it is post-only, and would have traded at once",
        b'D' => {
            "the price test forbids this short sale: it must be a shown limit order above the best bid; without a bid or in a call, above the last price"
        }
        b'T' => "its time in force is over: the day has ended",
        b'E' => "the day is over",
        _ => "for a reason this program does not know",
    }
}

/// Reasons that [`RejectReason`] does not have.
const MORE_REASONS: [(RejectCode, &str); 11] = [
    (RejectCode::ISO, "intermarket sweep orders are not offered"),
    (RejectCode::MIN_QUANTITY, "minimum quantity must be the quantity, with immediate or cancel"),
    (RejectCode::CROSS, "orders for a cross are not offered"),
    (RejectCode::WOULD_TRADE, "the order is post-only, and would trade at the new price"),
    (RejectCode::SHORT_TEST, "the price test forbids a short sale at the new price"),
    (RejectCode::OVERLOADED, "the venue is overloaded, and the order would be late; try again"),
    (
        RejectCode::ORDERS_FULL,
        "no room for more open orders: the firm has its share, or the table is full",
    ),
    (
        RejectCode::LASTING_FULL,
        "no room for more lasting orders: the firm has its share, or the table is full",
    ),
    (
        RejectCode::STOPS_FULL,
        "no room for more stops in this symbol: the firm has its share, or the table is full",
    ),
    (
        RejectCode::PAGES_FULL,
        "no room for more far prices in this symbol: the firm has its share, or the table is full",
    ),
    (RejectCode::MASS_CANCELS_FULL, "too many mass cancels of the firm are waiting; try again"),
];

const REASONS: [(RejectReason, &str); 19] = [
    (
        RejectReason::DestinationClosed,
        "the market is closed, or does not accept orders at the moment",
    ),
    (RejectReason::Display, "display must be Y: hidden orders are not offered"),
    (RejectReason::Halted, "the symbol or the venue is halted"),
    (RejectReason::Side, "side must be B or S, or T or E for a short sale"),
    (RejectReason::ProcessingError, "a table of the exchange is full; try later"),
    (RejectReason::FirmNotAuthorised, "the account is unknown or not this firm's"),
    (RejectReason::Other, "the message is not one that is offered here"),
    (RejectReason::Quantity, "quantity must be 1 to 999,999 and a multiple of the lot"),
    (
        RejectReason::ReplaceNotAllowed,
        "cannot be replaced now: the order has ended, the market is closed or the symbol is halted",
    ),
    (RejectReason::Symbol, "unknown symbol"),
    (RejectReason::Price, "price is zero, off the tick, or market without immediate"),
    (RejectReason::SharesThreshold, "more shares than the account may order at once"),
    (RejectReason::MaxNotional, "more money than the account may order at once"),
    (RejectReason::AggregateExposure, "not enough free cash or shares on the account"),
    (RejectReason::CancelsOnly, "the venue accepts only cancels at the moment"),
    (RejectReason::OrderType, "this order type is not offered"),
    (RejectReason::VolumeLimit, "the account's shares for today are used up"),
    (RejectReason::FatFinger, "price is outside the symbol's band"),
    (RejectReason::PortRate, "too many messages per second; slow down"),
];

/// Causes for which the standard has no number of their own.
const OTHER_CAUSES: [(u16, &str); 14] = [
    (RejectReason::Halted as u16, "the symbol's auction is making its matches"),
    (RejectReason::ReplaceNotAllowed as u16, "its auction is making its matches"),
    (RejectReason::OrderType as u16, "not during a call, or not with these instructions together"),
    (
        RejectReason::FirmNotAuthorised as u16,
        "order entry is disabled, or the account is not verified",
    ),
    (RejectReason::SharesThreshold as u16, "more than its firm may"),
    (RejectReason::MaxNotional as u16, "more than its firm may"),
    (RejectReason::AggregateExposure as u16, "the limit of open orders is reached"),
    (RejectReason::CancelsOnly as u16, "the symbol is restricted for the account or its firm"),
    (RejectReason::VolumeLimit as u16, "those of its firm"),
    (RejectReason::FatFinger as u16, "outside the collar of the account or its firm"),
    (
        RejectReason::Quantity as u16,
        "the peak is not a multiple of the lot, or is below 1/50 of the order",
    ),
    (RejectReason::Price as u16, "the last price has reached the stop price already"),
    (RejectReason::Other as u16, "the order's time or last date is in the past or too far ahead"),
    (RejectCode::CROSS.0, "the symbol is not in an opening or re-opening call"),
];

/// All reasons with their words.
fn reasons() -> impl Iterator<Item = (u16, &'static str)> {
    let more = MORE_REASONS.iter().map(|(reason, text)| (reason.0, *text));
    REASONS.iter().map(|(reason, text)| (*reason as u16, *text)).chain(more)
}

/// Why an order was refused, and what mends it. [`RejectWords`] adds the rarer causes. Source: `ouch.md`, reject reasons.
pub fn reject_text(reason: u16) -> &'static str {
    reasons()
        .find(|(known, _)| *known == reason)
        .map_or("for a reason this program does not know", |(_, text)| text)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::wire::ouch;

    #[test]
    fn a_report_is_one_plain_line() {
        let report = Report::Executed(ouch::Executed {
            timestamp: 0,
            urn: Urn(7),
            quantity: Quantity(40),
            price: Price(10_0500),
            liquidity: b'R',
            match_number: MatchNumber(3),
        });
        assert_eq!(report.to_string(), "executed: order 7 trades 40 at 10.05, match 3");
        let report = Report::Rejected(ouch::Rejected {
            timestamp: 0,
            urn: Urn(8),
            reason: RejectReason::Symbol as u16,
            cl_ord_id: ClOrdId::BLANK,
        });
        assert_eq!(report.to_string(), "rejected: order 8: 0x0017, unknown symbol");
        assert_eq!(Decimal(12_3456).to_string(), "12.3456");
    }

    #[test]
    fn the_client_without_the_library_has_the_same_words() {
        let client = include_str!("../../../../examples/client.py");
        for (reason, words) in reasons().chain(OTHER_CAUSES) {
            let line = format!("    0x{reason:04X}: {words:?},\n");
            assert!(client.contains(&line), "{line}");
        }
        for reason in *b"UIKZTESQG" {
            let line =
                format!("    {:?}: {:?},\n", char::from(reason).to_string(), cancel_text(reason));
            assert!(client.contains(&line), "{line}");
        }
    }
}
