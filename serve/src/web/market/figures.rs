//! A symbol's figures: copied under the records' lock, told outside of it.

use super::answers::{CallInfo, HaltInfo, SymbolStatistics, state_text};
use crate::common::values::{Money, Time};
use crate::live::records::TradingState;
use crate::live::records::market::{Auctions, Halt, Level, Statistics, SymbolRecords};
use rialto_base::types::{Notional, Price, Side, Symbol};
use rialto_control::admin::short_test_text;
use rialto_exchange::act::ShortTest;

/// Whether and how a symbol trades now.
#[derive(Clone, Debug)]
pub struct SymbolState {
    /// As [`SymbolRecords::state`].
    pub trading: TradingState,
    /// Its own halt, or else that of the market.
    pub halt: Option<Halt>,
    /// An operator holds it in a call.
    pub held: bool,
    /// It has a band around a reference price.
    pub has_band: bool,
    /// Whether it is under the price test for short sales.
    pub short_test: ShortTest,
}

impl From<&SymbolRecords> for SymbolState {
    fn from(symbol: &SymbolRecords) -> SymbolState {
        SymbolState {
            trading: symbol.state,
            halt: symbol.halt.clone(),
            held: symbol.held,
            has_band: symbol.has_band,
            short_test: symbol.short_test,
        }
    }
}

/// What [`SymbolStatistics`] says, as numbers.
#[derive(Clone, Debug)]
pub struct Figures {
    symbol: Symbol,
    state: SymbolState,
    statistics: Statistics,
    auctions: Auctions,
    /// Best level of buyers and of sellers.
    best: [Option<(Price, Level)>; 2],
}

impl From<&SymbolRecords> for Figures {
    /// O(log levels). Allocates only for the reason of a halt.
    fn from(symbol: &SymbolRecords) -> Figures {
        Figures {
            symbol: symbol.spec.symbol,
            state: symbol.into(),
            statistics: symbol.statistics,
            auctions: symbol.auctions,
            best: [Side::Buy, Side::Sell].map(|side| symbol.book.best(side)),
        }
    }
}

impl From<Figures> for SymbolStatistics {
    fn from(figures: Figures) -> SymbolStatistics {
        let s = figures.statistics;
        let money = |price: Option<Price>| price.map(Money::from);
        let [bid, ask] = figures.best;
        let change = s.last.zip(s.previous_close);
        SymbolStatistics {
            symbol: figures.symbol.text(),
            state: state_text(figures.state.trading),
            halt: figures.state.halt.map(HaltInfo::from),
            held: figures.state.held,
            short_test: short_test_text(figures.state.short_test),
            last: money(s.last),
            change: change.map(|(last, close)| change_text(last, close)),
            change_percent: change.and_then(|(last, close)| percent_text(last, close)),
            previous_close: money(s.previous_close),
            open: money(s.open),
            high: money(s.high),
            low: money(s.low),
            volume: s.volume,
            turnover: Notional::into(s.turnover),
            trades: s.trades,
            bid: bid.map(|(price, _)| price.into()),
            bid_shares: bid.map(|(_, level)| level.shares),
            ask: ask.map(|(price, _)| price.into()),
            ask_shares: ask.map(|(_, level)| level.shares),
            call: figures.auctions.call.map(CallInfo::from),
            auctions_only: figures.auctions.has_timetable.then_some(true),
            next_auction: figures.auctions.next.map(Time),
            opening_price: money(figures.auctions.opening),
            closing_price: money(figures.auctions.closing),
        }
    }
}

fn sign(last: Price, close: Price) -> &'static str {
    if last < close { "-" } else { "" }
}

fn change_text(last: Price, close: Price) -> String {
    let units = last.0.abs_diff(close.0);
    format!("{}{}", sign(last, close), rialto_client::broker::Decimal(units.into()))
}

/// Rounded half up, away from 0.
fn percent_text(last: Price, close: Price) -> Option<String> {
    let (difference, close_units) = (u64::from(last.0.abs_diff(close.0)), u64::from(close.0));
    let hundredths = (difference * 20_000 + close_units).checked_div(2 * close_units)?;
    let sign = if hundredths == 0 { "" } else { sign(last, close) };
    Some(format!("{sign}{}.{:02}", hundredths / 100, hundredths % 100))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn changes_are_exact() {
        let texts = |last, close| {
            let (last, close) = (Price(last), Price(close));
            (change_text(last, close), percent_text(last, close))
        };
        assert_eq!(texts(100_500, 100_000), ("0.05".into(), Some("0.50".into())));
        assert_eq!(texts(99_500, 100_000), ("-0.05".into(), Some("-0.50".into())));
        assert_eq!(texts(100_000, 100_000), ("0.00".into(), Some("0.00".into())));
        assert_eq!(texts(30_000, 90_000), ("-6.00".into(), Some("-66.67".into())));
        assert_eq!(texts(99_999, 100_000), ("-0.0001".into(), Some("0.00".into())));
        assert_eq!(texts(1, 0).1, None);
    }
}
