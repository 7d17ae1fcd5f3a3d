//! When the market is open: by the exchange's configuration, and now by its log.

use super::super::Trading;
use crate::common::values::Time;
use crate::live::follow::ExchangeState;
use crate::live::records::TradingState;
use crate::web::http::{Params, Problem};
use axum::Json;
use axum::extract::State;
use rialto_base::clock::Clock;
use rialto_base::types::Nanos;
use rialto_base::types::text::{date_days, date_text, minutes_text};
use rialto_control::config::Config;
use serde::Deserialize;
use serde_json::{Value, json};
use std::sync::Arc;

/// Dates of an answer at most, and where nobody says until when.
const DATES_MAX: u64 = 3_660;
const DATES: u64 = 365;
/// Dates among which the next one with a market is looked for.
const LOOK_AHEAD: u64 = 60;

/// Open and close of a date; `None` = no trading day. A venue without hours trades around the clock: from midnight to
/// midnight.
fn market(exchange: &Config, days: u64) -> Option<(Nanos, Nanos)> {
    let times = exchange.day_times(days)?;
    let around = || (exchange.midnight(days), exchange.midnight(days + 1));
    // What is too far away for a time is no date here.
    Some(times.market.unwrap_or_else(around)).filter(|(_, close)| *close < Nanos(u64::MAX))
}

/// The next open and the next close behind `now`.
fn next(exchange: &Config, now: Nanos) -> Option<(Nanos, Nanos)> {
    // A market may open on the evening before its date.
    let today = exchange.trading_day(now).0;
    let times = (today..today + LOOK_AHEAD).filter_map(|days| market(exchange, days));
    let times: Vec<(Nanos, Nanos)> = times.collect();
    let open = times.iter().map(|(open, _)| *open).find(|open| *open > now)?;
    let close = times.iter().map(|(_, close)| *close).find(|close| *close > now)?;
    Some((open, close))
}

pub async fn clock(State(trading): State<Arc<Trading>>) -> Result<Json<Value>, Problem> {
    let now = trading.clock.wall();
    let runs = trading.live.standing().exchange == ExchangeState::Running;
    let state = trading.live.read(|records| records.state());
    let (open, close) = next(&trading.live.hours(), now).ok_or_else(|| {
        let detail = "the exchange's calendar has no further trading days";
        Problem::not_found("no_calendar", detail)
    })?;
    Ok(Json(json!({
        "timestamp": Time(now),
        "is_open": runs && state == Some(TradingState::Open),
        "next_open": Time(open),
        "next_close": Time(close),
    })))
}

#[derive(Debug, Deserialize)]
pub struct Dates {
    start: Option<String>,
    end: Option<String>,
}

/// `09:30` in the venue's zone.
fn clock_text(exchange: &Config, at: Nanos) -> String {
    let ahead = i64::from(exchange.utc_offset_minutes(at));
    let minutes = (at.0 / 60_000_000_000).saturating_add_signed(ahead) % 1_440;
    minutes_text(minutes)
}

pub async fn calendar(
    State(trading): State<Arc<Trading>>,
    Params(wanted): Params<Dates>,
) -> Result<Json<Value>, Problem> {
    let exchange = &trading.live.hours();
    // Also from a time: its first ten characters are the date.
    let date = |text: &String| {
        let bad = || Problem::bad_request("start and end must be dates such as 2026-03-09");
        text.get(..10).and_then(date_days).ok_or_else(bad)
    };
    let today = exchange.trading_day(trading.clock.wall()).0;
    let start = wanted.start.as_ref().map(date).transpose()?.unwrap_or(today);
    let end = wanted.end.as_ref().map(date).transpose()?.unwrap_or(start + DATES);
    let end = end.min(start + DATES_MAX);
    let row = |days| {
        let (open, close) = market(exchange, days)?;
        // These clients know no 24:00.
        let close = if close == exchange.midnight(days + 1) { Nanos(close.0 - 1) } else { close };
        let [open, close] = [open, close].map(|at| clock_text(exchange, at));
        Some(json!({ "date": date_text(days), "open": open, "close": close }))
    };
    Ok(Json((start..=end).filter_map(row).collect()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use rialto_base::testing::MustReplace;
    use std::path::Path;

    fn config(open: &str) -> Config {
        let text =
            include_str!("../../../../../rialto.toml").must_replace("open = \"immediate\"", open);
        Config::parse(Path::new("rialto.toml"), &text).unwrap()
    }

    #[test]
    fn what_comes_next() {
        use rialto_base::types::units::HOUR;
        // 2026-03-06, 15:00 UTC.
        let now = Nanos(1_772_809_200_000_000_000);
        let exchange = config("open = \"09:30\"\nclose = \"16:00\"\nzone_offset_minutes = -300");
        let (open, close) = next(&exchange, now).unwrap();
        // It is 10:00 there: it closes today and opens tomorrow.
        assert_eq!((close.since(now), open.since(now)), (6 * HOUR, 23 * HOUR + HOUR / 2));
        assert_eq!([open, close].map(|at| clock_text(&exchange, at)), ["09:30", "16:00"]);
        let always = config("open = \"immediate\"");
        assert_eq!(
            next(&always, now).map(|(open, close)| (open.since(now), close.since(now))),
            Some((9 * HOUR, 9 * HOUR))
        );
    }
}
