//! A symbol's trades and candles, in pages: of today, or of any days that are kept.

use super::MarketData;
use super::answers::*;
use super::fresh::Fresh;
use super::routes::{resolution, stand};
use crate::common::values::{Day, Time, When};
use crate::config::DataLevel;
use crate::past::history::{CandleQuery, Place, Span, TradeQuery};
use crate::web::entitlements::Viewer;
use crate::web::http::{Problem, Strict};
use axum::extract::{Extension, Path, State};
use serde::Deserialize;
use utoipa::IntoParams;

/// Entries of a list at most.
const LIMIT_MAX: usize = 1_000;
const LIMIT_DEFAULT: usize = 100;

fn limit(limit: Option<usize>) -> Result<usize, Problem> {
    let good = |limit: &usize| (1..=LIMIT_MAX).contains(limit);
    Some(limit.unwrap_or(LIMIT_DEFAULT))
        .filter(good)
        .ok_or_else(|| Problem::bad_request("limit must be 1 to 1000"))
}

/// What a request names; `None` = nothing, so it means today.
fn span(day: Option<Day>, start: Option<When>, end: Option<When>) -> Option<Span> {
    let span = Span::between(start, end);
    match day {
        Some(day) => Some(span.on_named(day)),
        None => start.or(end).map(|_| span),
    }
}

/// Which trades.
#[derive(Clone, Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct TradeParams {
    /// Only this trading day, such as `2026-12-23`. Without `day`, `start` and `end`: today.
    #[param(value_type = Option<String>, pattern = r"^[0-9]{4}-[0-9]{2}-[0-9]{2}(-[B-Z])?$")]
    day: Option<Day>,
    /// From this time (RFC 3339) on, or from the trading day of this date on.
    #[param(value_type = Option<String>, example = "2026-12-23T14:30:00Z")]
    start: Option<When>,
    /// Before this time, or through the trading day of this date.
    #[param(value_type = Option<String>, example = "2026-12-23")]
    end: Option<When>,
    /// Entries at most, 1 to 1,000.
    #[param(default = 100, minimum = 1, maximum = 1000)]
    limit: Option<usize>,
    /// `next` of the page before this one. Repeat the other parameters.
    #[param(pattern = r"^[0-9]{4}-[0-9]{2}-[0-9]{2}(-[B-Z])?\.[0-9]{1,19}$")]
    cursor: Option<String>,
}

/// A symbol's trades, newest first
#[utoipa::path(get, path = "/v1/symbols/{symbol}/trades", tag = "market data",
    params(("symbol" = String, Path, description = "Name such as `ALPH`, a former name, or the company's id such as `id:7`"), TradeParams), responses(
    (status = 200, body = Trades),
    (status = 400, description = "Bad parameter", body = Problem),
    (status = 404, description = "Unknown symbol", body = Problem),
    (status = 503, description = "No trading day has begun yet, or a day is still being stored", body = Problem),
))]
pub async fn trades(
    State(data): State<MarketData>,
    Extension(viewer): Extension<Viewer>,
    Path(symbol): Path<String>,
    Strict(wanted): Strict<TradeParams>,
) -> Result<Fresh<Trades>, Problem> {
    let limit = limit(wanted.limit)?;
    let bad = || Problem::bad_request("cursor must be the `next` of an answer");
    let before = wanted.cursor.map(|cursor| Place::of(&cursor).ok_or_else(bad)).transpose()?;
    let span = span(wanted.day, wanted.start, wanted.end);
    viewer.take(DataLevel::Best)?;
    let data = data.seen_by(&viewer);
    let (query, recent, changed, (day, seq)) =
        data.read_company(&symbol, |records, company, changed| {
            let today = records.today();
            let is_past = before.is_some_and(|Place(day, ..)| day < today);
            let span = span.unwrap_or(if is_past { Span::ALL } else { Span::ALL.on(today, today) });
            let query = TradeQuery { span, after: None, before, newest_first: true, limit };
            let recent = query.recent(records, company);
            (query, recent, changed, stand(records))
        })?;
    let found = data.history.trades(query, recent).await?;
    let answer = Trades {
        symbol,
        day: day.clone(),
        seq,
        trades: found.rows.iter().map(|(day, trade)| TradeInfo::new(*day, trade)).collect(),
        next: found.last_of_more().map(|(day, trade)| format!("{day}.{}", trade.seq.0)),
        truncated: found.truncated,
    };
    Ok(Fresh::since(changed, &day, answer))
}

/// Which candles.
#[derive(Clone, Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct CandleParams {
    /// `1s`, `1m`, `5m`, `15m`, `1h` or `1d`.
    #[param(default = "1m", pattern = "^(1s|1m|5m|15m|1h|1d)$")]
    resolution: Option<String>,
    /// Only this trading day, such as `2026-12-23`. Without `day`, `start` and `end`: today.
    #[param(value_type = Option<String>, pattern = r"^[0-9]{4}-[0-9]{2}-[0-9]{2}(-[B-Z])?$")]
    day: Option<Day>,
    /// The first one starts at this time (RFC 3339) or later. A date: from its trading day on.
    #[param(value_type = Option<String>, example = "2026-12-23T14:30:00Z")]
    start: Option<When>,
    /// The last one starts before this time. A date: through its trading day.
    #[param(value_type = Option<String>, example = "2026-12-23")]
    end: Option<When>,
    /// The newest so many, 1 to 1,000.
    #[param(default = 100, minimum = 1, maximum = 1000)]
    limit: Option<usize>,
}

/// A symbol's candles, oldest first
#[utoipa::path(get, path = "/v1/symbols/{symbol}/candles", tag = "market data",
    params(("symbol" = String, Path, description = "Name such as `ALPH`, a former name, or the company's id such as `id:7`"), CandleParams), responses(
    (status = 200, body = CandlesAnswer),
    (status = 400, description = "Bad parameter", body = Problem),
    (status = 404, description = "Unknown symbol", body = Problem),
    (status = 503, description = "No trading day has begun yet, or a day is still being stored", body = Problem),
))]
pub async fn candles(
    State(data): State<MarketData>,
    Extension(viewer): Extension<Viewer>,
    Path(symbol): Path<String>,
    Strict(wanted): Strict<CandleParams>,
) -> Result<Fresh<CandlesAnswer>, Problem> {
    let limit = limit(wanted.limit)?;
    let resolution = resolution(wanted.resolution.as_deref().unwrap_or("1m"))?;
    let span = span(wanted.day, wanted.start, wanted.end);
    viewer.take(DataLevel::Best)?;
    let hours = data.live.hours();
    let data = data.seen_by(&viewer);
    let (query, recent, changed, (day, seq)) =
        data.read_company(&symbol, |records, company, changed| {
            let query = CandleQuery {
                span: span.unwrap_or(Span::ALL.on(records.today(), records.today())),
                length: resolution.into(),
                newest_first: true,
                limit,
                turnover: false,
                hours,
                dates_in_utc: false,
            };
            let recent = query.recent(records, company);
            (query, recent, changed, stand(records))
        })?;
    let found = data.history.candles(query, recent).await?;
    let answer = CandlesAnswer {
        symbol,
        day: day.clone(),
        seq,
        resolution: resolution.name(),
        candles: found.rows.iter().rev().map(|(_, candle)| candle.into()).collect(),
        next: found.last_of_more().map(|(_, oldest)| Time(oldest.start)),
        truncated: found.truncated,
    };
    Ok(Fresh::since(changed, &day, answer))
}
