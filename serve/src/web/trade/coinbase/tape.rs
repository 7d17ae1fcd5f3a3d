//! A product's candles and trades, in pages that reach into past days.

use super::super::Trading;
use super::words::{maker_side, number};
use crate::common::values::{Day, Time, When};
use crate::past::history::{CandleQuery, Found, Key, Length, Place, Span, TradeQuery};
use crate::web::http::{Problem, Strict};
use axum::Json;
use axum::extract::{Path, State};
use axum::response::{AppendHeaders, IntoResponse, Response};
use serde::Deserialize;
use serde_json::{Value, json};
use std::sync::Arc;

/// Candles of an answer at most.
const CANDLES_MAX: usize = 300;
/// Trades of an answer at most.
const TRADES_MAX: usize = 1_000;

#[derive(Deserialize)]
pub struct CandleParams {
    granularity: Option<u64>,
    start: Option<When>,
    end: Option<When>,
}

/// Newest first. With `start` they are the oldest 300, since clients go on from the newest one that they got.
pub async fn candles(
    State(trading): State<Arc<Trading>>,
    Path(id): Path<String>,
    Strict(CandleParams { granularity, start, end }): Strict<CandleParams>,
) -> Result<Response, Problem> {
    let (length, [start, end]) = match granularity.unwrap_or(60) {
        seconds @ (60 | 300 | 900 | 3_600 | 21_600) => (Length::Seconds(seconds), [start, end]),
        86_400 => (Length::Day, [start, end].map(|bound| bound.map(When::midnight_as_date))),
        _ => {
            let detail = "granularity must be 60, 300, 900, 3600, 21600 or 86400";
            return Err(Problem::bad_request(detail));
        }
    };
    let newest_first = start.is_none();
    let query = CandleQuery {
        span: Span::through(start, end),
        length,
        newest_first,
        limit: CANDLES_MAX,
        turnover: false,
        hours: trading.live.hours(),
        dates_in_utc: true,
    };
    let recent = trading.company(&id, |records, company| query.recent(records, company))?;
    let found = trading.history.candles(query, recent).await?;
    let next = found.last_of_more().map(|(_, last)| Time(last.start).to_string());
    Ok(page(&found, newest_first, next, |_, candle| {
        let candle = candle.around_close();
        let prices = [candle.low, candle.high, candle.open, candle.close];
        let [low, high, open, close] = prices.map(|price| number(price.0.into()));
        json!([candle.start.0 / 1_000_000_000, low, high, open, close, candle.volume.to_string()])
    }))
}

#[derive(Deserialize)]
pub struct TradeParams {
    limit: Option<usize>,
    /// Later pages: trades that are older than the one with this id.
    after: Option<u64>,
    /// Earlier pages: newer trades.
    before: Option<u64>,
}

/// Newest first. With `before` alone they are the ones next to it, so that a client that polls misses none.
pub async fn trades(
    State(trading): State<Arc<Trading>>,
    Path(id): Path<String>,
    Strict(TradeParams { limit, after, before }): Strict<TradeParams>,
) -> Result<Response, Problem> {
    let limit = limit.unwrap_or(100).min(TRADES_MAX);
    let newest_first = before.is_none() || after.is_some();
    let (query, recent) = trading.company(&id, |records, company| {
        let place = |id| {
            let (day, number) = Day::of_trade_id(id);
            Place(day, Key::Match, number.0)
        };
        let (after, before) = (before.map(place), after.map(place));
        let query = TradeQuery { span: Span::ALL, after, before, newest_first, limit };
        let recent = query.recent(records, company);
        (query, recent)
    })?;
    let found = trading.history.trades(query, recent).await?;
    let next = found.last_of_more().map(|(day, last)| day.trade_id(last.match_number).to_string());
    Ok(page(&found, newest_first, next, |day, trade| {
        json!({
            "trade_id": day.trade_id(trade.match_number),
            "price": number(trade.price.0.into()),
            "size": trade.quantity.0.to_string(),
            "time": Time(trade.time),
            "side": maker_side(trade),
            "busted": trade.busted,
        })
    }))
}

/// The rows, newest first. A bare list has no place for `next`: `CB-AFTER` says that there are older rows, `CB-BEFORE`
/// newer ones.
fn page<T>(
    found: &Found<T>,
    newest_first: bool,
    next: Option<String>,
    row: impl Fn(Day, &T) -> Value,
) -> Response {
    let mut rows: Vec<Value> = found.rows.iter().map(|(day, of)| row(*day, of)).collect();
    if !newest_first {
        rows.reverse();
    }
    let next = next.map(|next| (if newest_first { "cb-after" } else { "cb-before" }, next));
    let truncated = found.truncated.then(|| ("x-rialto-truncated", "true".to_string()));
    (AppendHeaders(next.into_iter().chain(truncated)), Json(rows)).into_response()
}
