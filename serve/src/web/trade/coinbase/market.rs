//! Market data.

use super::super::Trading;
use super::products::company;
use super::words::{CURRENCY, asset, locate, number, product};
use crate::common::values::Time;
use crate::live::records::companies::Company;
use crate::live::records::market::{Level, Listing, Statistics, SymbolRecords};
use crate::live::records::{Records, TradingState};
use crate::web::http::{NoParams, Problem, Strict};
use axum::Json;
use axum::extract::{Path, State};
use rialto_base::clock::Clock;
use rialto_base::types::units::DAY;
use rialto_base::types::*;
use serde::Deserialize;
use serde_json::{Value, json};
use std::sync::Arc;
use std::time::Duration;

type Answer = Result<Json<Value>, Problem>;

impl Trading {
    /// Looks at the symbol of a product.
    pub(super) fn product<T>(
        &self,
        id: &str,
        look: impl FnOnce(&Records, &SymbolRecords) -> T,
    ) -> Result<T, Problem> {
        let found = self.read(|records| {
            let symbol = locate(records, id).and_then(|locate| records.market.symbol(locate));
            symbol.map(|symbol| look(records, symbol))
        })?;
        found.ok_or_else(|| Problem::not_found("unknown_symbol", format!("there is no {id:?}")))
    }

    /// Looks at the company of a product, which may be renamed or delisted.
    pub(super) fn company<T>(
        &self,
        id: &str,
        look: impl FnOnce(&Records, &Arc<Company>) -> T,
    ) -> Result<T, Problem> {
        let found = self.read(|records| Some(look(records, &company(records, id)?)))?;
        found.ok_or_else(|| Problem::not_found("unknown_symbol", format!("there is no {id:?}")))
    }
}

pub async fn currencies() -> Json<Value> {
    Json(json!([{ "id": CURRENCY, "name": CURRENCY, "status": "online", "details": {} }]))
}

pub async fn time(State(trading): State<Arc<Trading>>) -> Json<Value> {
    let now = trading.clock.wall();
    // To the millisecond: clients set their clock by it.
    let epoch = Duration::from_millis(now.0 / 1_000_000).as_secs_f64();
    Json(json!({ "iso": Time(now), "epoch": epoch }))
}

pub async fn products(State(trading): State<Arc<Trading>>) -> Answer {
    let products = trading.listings()?.into_iter().map(|(Listing { spec, state, tick }, halt)| {
        json!({
            "id": product(spec.symbol),
            "base_currency": asset(spec.symbol),
            "quote_currency": CURRENCY,
            "base_increment": spec.lot.to_string(),
            "quote_increment": number(tick.into()),
            "min_market_funds": number(spec.price_min.0.into()),
            "margin_enabled": false,
            "post_only": false,
            "limit_only": false,
            "cancel_only": state == TradingState::CancelsOnly,
            "trading_disabled": !state.is_tradable(),
            "status": "online",
            "status_message": halt.unwrap_or_default(),
        })
    });
    Ok(Json(products.collect()))
}

#[derive(Deserialize)]
pub struct BookParams {
    level: Option<u8>,
}

pub async fn book(
    State(trading): State<Arc<Trading>>,
    Path(id): Path<String>,
    Strict(BookParams { level }): Strict<BookParams>,
) -> Answer {
    let levels_max = match level {
        Some(1) => 1,
        None | Some(2) => usize::MAX,
        Some(_) => {
            let detail = "level must be 1 (best prices) or 2 (all prices); single orders are not offered here";
            return Err(Problem::bad_request(detail));
        }
    };
    let (seq, time, [bids, asks]) = trading.product(&id, |records, symbol| {
        let levels =
            |side| symbol.book.levels(side).take(levels_max).collect::<Vec<(Price, Level)>>();
        (records.seq(), records.time(), [Side::Buy, Side::Sell].map(levels))
    })?;
    let rows = |levels: Vec<(Price, Level)>| {
        let row = |(price, level): (Price, Level)| {
            json!([number(price.0.into()), level.shares.to_string(), level.orders])
        };
        levels.into_iter().map(row).collect::<Vec<Value>>()
    };
    Ok(Json(json!({
        "sequence": seq.0, "time": Time(time), "bids": rows(bids), "asks": rows(asks),
    })))
}

pub async fn ticker(
    State(trading): State<Arc<Trading>>,
    Path(id): Path<String>,
    _: Strict<NoParams>,
) -> Answer {
    let answer = trading.product(&id, |records, symbol| {
        let price = |price: Option<Price>| price.map(|price| number(price.0.into()));
        let best = |side| price(symbol.book.best(side).map(|(price, _)| price));
        let last = symbol.trades.iter().rev().find(|trade| !trade.busted);
        json!({
            "trade_id": last.map(|trade| records.today().trade_id(trade.match_number)),
            "price": price(symbol.statistics.last),
            "size": last.map(|trade| trade.quantity.0.to_string()),
            "bid": best(Side::Buy),
            "ask": best(Side::Sell),
            "volume": symbol.statistics.volume.to_string(),
            "time": Time(last.map_or(records.time(), |trade| trade.time)),
        })
    })?;
    Ok(Json(answer))
}

/// The day's prices of a product.
pub async fn stats(
    State(trading): State<Arc<Trading>>,
    Path(id): Path<String>,
    _: Strict<NoParams>,
) -> Answer {
    let day = trading.product(&id, |_, symbol| symbol.statistics)?;
    let [open, high, low, last] = [day.open, day.high, day.low, day.last]
        .map(|price| price.map(|price| number(price.0.into())));
    Ok(Json(json!({
        "open": open, "high": high, "low": low, "last": last, "volume": day.volume.to_string(),
    })))
}

/// Of each product the day's candle: clients take the last prices of all products from it.
pub async fn spark_lines(State(trading): State<Arc<Trading>>) -> Answer {
    let (today, days) = trading.read(|records| {
        let days =
            records.market.symbols().iter().map(|symbol| (symbol.spec.symbol, symbol.statistics));
        (records.today(), days.collect::<Vec<(Symbol, Statistics)>>())
    })?;
    // As in the list of candles.
    let begin = trading.live.hours().midnight(today.date()).max(Nanos(today.date() * DAY));
    let row = |(symbol, day): (Symbol, Statistics)| {
        let prices =
            [day.low?, day.high?, day.open?, day.last?].map(|price| number(price.0.into()));
        let [low, high, open, close] = prices;
        Some((product(symbol), json!([[begin.0 / 1_000_000_000, low, high, open, close]])))
    };
    Ok(Json(Value::Object(days.into_iter().filter_map(row).collect())))
}
