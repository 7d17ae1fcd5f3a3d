//! Market data: assets, bars, trades, quotes.

use super::super::Trading;
use super::super::reasons::halt_reason;
use super::pages::{Ask, Page, Window, bad_token, check_currency, names};
use super::words::{Number, asset_id, company, locate};
use crate::common::values::{Day, Time, When};
use crate::live::records::Records;
use crate::live::records::companies::Company;
use crate::live::records::market::{Candle, Listing, Resolution, SymbolRecords, Trade};
use crate::past::history::{CandleQuery, Length, Place, TradeQuery};
use crate::web::http::{Params, Problem, Strict};
use axum::Json;
use axum::extract::{Path, State};
use rialto_base::types::*;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::sync::Arc;

type BySymbol<T> = Json<BTreeMap<&'static str, BTreeMap<String, T>>>;

impl Trading {
    /// Looks at a symbol, named as it is or by its UUID; `None` = there is none.
    fn of_symbol<T>(
        &self,
        name: &str,
        look: impl FnOnce(&Records, &SymbolRecords) -> T,
    ) -> Result<Option<T>, Problem> {
        self.read(|records| Some(look(records, records.market.symbol(locate(records, name)?)?)))
    }

    /// Looks at a company, which may have had this ticker only in the past; `None` = there is none.
    fn of_company<T>(
        &self,
        name: &str,
        look: impl FnOnce(&Records, &Arc<Company>) -> T,
    ) -> Result<Option<T>, Problem> {
        self.read(|records| Some(look(records, company(records.companies(), name)?)))
    }
}

fn asset_json(
    (Listing { spec, state, tick }, halt): (Listing, Option<String>),
    company: &Company,
) -> Value {
    let name = spec.symbol.text();
    json!({
        "id": asset_id(company),
        "class": "us_equity",
        "exchange": "",
        "symbol": name,
        "name": name,
        "status": "active",
        "tradable": state.is_tradable(),
        "halt_reason": halt,
        "marginable": false,
        "shortable": false,
        "easy_to_borrow": false,
        "fractionable": false,
        "min_order_size": spec.lot.to_string(),
        "min_trade_increment": spec.lot.to_string(),
        "price_increment": crate::common::values::Money(tick.into()),
    })
}

#[derive(Debug, Deserialize)]
pub struct AssetParams {
    status: Option<String>,
    asset_class: Option<String>,
    exchange: Option<String>,
    attributes: Option<String>,
}

/// All symbols: none is inactive or has attributes, all are equities, and the exchange has no name of the clients' list.
pub async fn assets(
    State(trading): State<Arc<Trading>>,
    Params(wanted): Params<AssetParams>,
) -> Result<Json<Value>, Problem> {
    let some = wanted.status.is_none_or(|status| status == "active")
        && wanted.asset_class.is_none_or(|class| class == "us_equity")
        && wanted.exchange.is_none_or(|exchange| exchange.is_empty())
        && wanted.attributes.is_none_or(|attributes| attributes.is_empty());
    let (listings, companies) = (trading.listings()?, trading.read(|of| of.companies().clone())?);
    let assets = listings.into_iter().filter(|_| some).filter_map(|listing| {
        let company = companies.on(Day::LAST, listing.0.spec.symbol)?;
        Some(asset_json(listing, company))
    });
    Ok(Json(assets.collect()))
}

pub async fn asset(
    State(trading): State<Arc<Trading>>,
    Path(wanted): Path<String>,
) -> Result<Json<Value>, Problem> {
    let found = trading.read(|records| {
        let locate = locate(records, &wanted)?;
        let ticks = records.genesis().tick_ranges.iter().filter(|range| range.locate == locate);
        let symbol = records.market.symbol(locate)?;
        let listing = Listing::new(symbol, &ticks.copied().collect::<Vec<_>>());
        Some(((listing, halt_reason(symbol)), records.company(symbol.spec.symbol)))
    })?;
    let none = || Problem::not_found("unknown_symbol", format!("there is no asset {wanted:?}"));
    found.map(|(listing, company)| Json(asset_json(listing, &company))).ok_or_else(none)
}

/// A bar.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize)]
pub struct Bar {
    t: Time,
    o: Number,
    h: Number,
    l: Number,
    c: Number,
    v: u64,
    n: u32,
    /// Average price by volume, rounded half up.
    vw: Number,
}

impl From<&Candle> for Bar {
    fn from(candle: &Candle) -> Bar {
        let candle = candle.around_close();
        let [o, h, l, c] = [candle.open, candle.high, candle.low, candle.close]
            .map(|price| Number(price.0.into()));
        let volume = candle.volume.max(1);
        let vw = Number(candle.turnover.0.saturating_add(volume / 2) / volume);
        Bar { t: Time(candle.start), o, h, l, c, v: candle.volume, n: candle.trades, vw }
    }
}

/// `5Min`, `1Hour`, `1Day`.
fn timeframe(text: &str) -> Result<Length, Problem> {
    let unit = text.trim_start_matches(|c: char| c.is_ascii_digit());
    let count: u32 = text[..text.len() - unit.len()].parse().unwrap_or(0);
    match (count, unit) {
        (1..=59, "Min" | "T") => Ok(Length::Seconds(u64::from(count) * 60)),
        (1..=23, "Hour" | "H") => Ok(Length::Seconds(u64::from(count) * 3_600)),
        (1, "Day" | "D") => Ok(Length::Day),
        (1, "Week" | "W") => Ok(Length::Week),
        (1..=4 | 6 | 12, "Month" | "M") => Ok(Length::Months(count)),
        _ => Err(Problem::bad_request(
            "timeframe must be 1Min to 59Min, 1Hour to 23Hour, 1Day, 1Week, or 1, 2, 3, 4, 6 or 12Month",
        )),
    }
}

pub async fn bars(
    State(trading): State<Arc<Trading>>,
    Strict(mut window): Strict<Window>,
) -> Result<Json<Page<Bar>>, Problem> {
    window.check_prices(trading.currency)?;
    let length = timeframe(window.timeframe.as_deref().unwrap_or_default())?;
    if !matches!(length, Length::Seconds(_)) {
        window.start = window.start.map(When::midnight_as_date);
        window.end = window.end.map(When::midnight_as_date);
    }
    let today = trading.read(Records::today)?;
    let first = length.first_date(today.date());
    let (span, trading) = (&window.span(Day::first_of(first)), &trading);
    let find = |Ask { symbol, behind, newest_first, limit }| async move {
        let mut span = span.clone();
        match behind.map(|start| start.parse::<u64>().map_err(|_| bad_token())).transpose()? {
            Some(start) if newest_first => span.times.end = start,
            Some(start) => span.times.start = start.saturating_add(1),
            None => {}
        }
        let hours = trading.live.hours();
        let query = CandleQuery {
            span,
            length,
            newest_first,
            limit,
            turnover: true,
            hours,
            dates_in_utc: false,
        };
        match trading.of_company(&symbol, |records, company| query.recent(records, company))? {
            Some(recent) => trading.history.candles(query, recent).await.map(Some),
            None => Ok(None),
        }
    };
    let place = |_, candle: &Candle| candle.start.0.to_string();
    window.page("bars", find, place, |_, candle| Bar::from(candle)).await.map(Json)
}

/// A trade.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize)]
pub struct TradeRow {
    t: Time,
    x: &'static str,
    p: Number,
    s: u32,
    c: [&'static str; 0],
    i: u64,
    z: &'static str,
    /// `canceled` for one that is busted.
    #[serde(skip_serializing_if = "Option::is_none")]
    u: Option<&'static str>,
}

impl TradeRow {
    fn new(day: Day, trade: &Trade) -> TradeRow {
        TradeRow {
            t: Time(trade.time),
            x: "",
            p: Number(trade.price.0.into()),
            s: trade.quantity.0,
            c: [],
            i: day.trade_id(trade.match_number),
            z: "",
            u: trade.busted.then_some("canceled"),
        }
    }
}

pub async fn trades(
    State(trading): State<Arc<Trading>>,
    Strict(window): Strict<Window>,
) -> Result<Json<Page<TradeRow>>, Problem> {
    window.check_prices(trading.currency)?;
    if window.timeframe.is_some() {
        return Err(Problem::bad_request("trades have no timeframe"));
    }
    let (span, trading) = (&window.span(trading.read(Records::today)?), &trading);
    let find = |Ask { symbol, behind, newest_first, limit }| async move {
        let place = behind.map(|place| Place::of(&place).ok_or_else(bad_token)).transpose()?;
        let (after, before) = if newest_first { (None, place) } else { (place, None) };
        let query = TradeQuery { span: span.clone(), after, before, newest_first, limit };
        match trading.of_company(&symbol, |records, company| query.recent(records, company))? {
            Some(recent) => trading.history.trades(query, recent).await.map(Some),
            None => Ok(None),
        }
    };
    let place = |day, trade: &Trade| format!("{day}.{}", trade.seq.0);
    window.page("trades", find, place, TradeRow::new).await.map(Json)
}

/// The best prices; 0 where nobody buys or sells.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize)]
pub struct Quote {
    t: Time,
    ax: &'static str,
    ap: Number,
    #[serde(rename = "as")]
    ask_shares: u64,
    bx: &'static str,
    bp: Number,
    bs: u64,
    c: [&'static str; 0],
    z: &'static str,
}

impl Quote {
    fn new(symbol: &SymbolRecords, time: Nanos) -> Quote {
        let best = |side| {
            let best = symbol.book.best(side);
            best.map_or((Number(0), 0), |(price, level)| (Number(price.0.into()), level.shares))
        };
        let ((ap, ask_shares), (bp, bs)) = (best(Side::Sell), best(Side::Buy));
        Quote { t: Time(time), ax: "", ap, ask_shares, bx: "", bp, bs, c: [], z: "" }
    }
}

#[derive(Debug, Deserialize)]
pub struct Symbols {
    symbols: String,
    currency: Option<String>,
    /// There is only one.
    #[serde(rename = "feed")]
    _feed: Option<String>,
}

/// Of each symbol the value that `look` finds; unknown symbols and those without one are left out.
fn latest<T>(
    trading: &Trading,
    Symbols { symbols, currency, .. }: &Symbols,
    look: impl Fn(&Records, &SymbolRecords) -> Option<T>,
) -> Result<BTreeMap<String, T>, Problem> {
    check_currency(currency.as_deref(), trading.currency)?;
    let names = names(symbols)?.into_iter();
    let found = names.map(|name| {
        let value = trading.of_symbol(name, &look)?.flatten();
        Ok(value.map(|value| (name.to_string(), value)))
    });
    found.filter_map(Result::transpose).collect()
}

pub async fn latest_quotes(
    State(trading): State<Arc<Trading>>,
    Strict(symbols): Strict<Symbols>,
) -> Result<BySymbol<Quote>, Problem> {
    let found =
        latest(&trading, &symbols, |records, symbol| Some(Quote::new(symbol, records.time())))?;
    Ok(Json(BTreeMap::from([("quotes", found)])))
}

pub async fn latest_trades(
    State(trading): State<Arc<Trading>>,
    Strict(symbols): Strict<Symbols>,
) -> Result<BySymbol<TradeRow>, Problem> {
    let found = latest(&trading, &symbols, last_trade)?;
    Ok(Json(BTreeMap::from([("trades", found)])))
}

fn last_trade(records: &Records, symbol: &SymbolRecords) -> Option<TradeRow> {
    symbol
        .trades
        .iter()
        .rev()
        .find(|trade| !trade.busted)
        .map(|trade| TradeRow::new(records.today(), trade))
}

fn last_bar(symbol: &SymbolRecords, resolution: &str) -> Option<Bar> {
    symbol.candles.of(Resolution::of(resolution)?).last().map(Bar::from)
}

pub async fn latest_bars(
    State(trading): State<Arc<Trading>>,
    Strict(symbols): Strict<Symbols>,
) -> Result<BySymbol<Bar>, Problem> {
    let found = latest(&trading, &symbols, |_, symbol| last_bar(symbol, "1m"))?;
    Ok(Json(BTreeMap::from([("bars", found)])))
}

/// All that is newest of a symbol.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Snapshot {
    latest_trade: Option<TradeRow>,
    latest_quote: Quote,
    minute_bar: Option<Bar>,
    daily_bar: Option<Bar>,
}

pub async fn snapshots(
    State(trading): State<Arc<Trading>>,
    Strict(symbols): Strict<Symbols>,
) -> Result<Json<BTreeMap<String, Snapshot>>, Problem> {
    let hours = trading.live.hours();
    let found = latest(&trading, &symbols, |records, symbol| {
        let t = Time(hours.midnight(records.today().date()));
        Some(Snapshot {
            latest_trade: last_trade(records, symbol),
            latest_quote: Quote::new(symbol, records.time()),
            minute_bar: last_bar(symbol, "1m"),
            daily_bar: last_bar(symbol, "1d").map(|bar| Bar { t, ..bar }),
        })
    })?;
    Ok(Json(found))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn timeframes() {
        let of = |text| timeframe(text).ok();
        assert_eq!(of("1Min"), Some(Length::Seconds(60)));
        assert_eq!(of("4Hour"), Some(Length::Seconds(14_400)));
        assert_eq!(of("1Day"), Some(Length::Day));
        assert_eq!(of("3Month"), Some(Length::Months(3)));
        for bad in
            ["", "Min", "0Min", "60Min", "1", "2Week", "5Month", "2Day", "é", "99999999999Min"]
        {
            assert_eq!(of(bad), None, "{bad}");
        }
    }
}
