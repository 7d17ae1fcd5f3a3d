//! The account: cash, positions, own trades.

use super::super::Trading;
use super::super::keys::Caller;
use super::super::lists::gather;
use super::super::requests::ListParams;
use super::lists::status_text;
use super::pages::is_newest_first;
use super::words::{Named, change, difference, is_asset, uuid};
use crate::http::{Params, Problem};
use crate::market::answers::side_text;
use crate::records::Records;
use crate::records::accounts::{Account, Filter, Position};
use crate::records::market::SymbolRecords;
use crate::values::{Money, Time};
use axum::extract::{Path, State};
use axum::{Extension, Json};
use rialto::config::{Config, date_days};
use rialto::types::*;
use serde::Deserialize;
use serde_json::{Value, json};
use std::sync::Arc;

/// Own trades of an answer at most, when all of a date are asked for.
const TRADES_OF_DATE_MAX: usize = 10_000;
/// Own trades that are copied at once: the records are locked meanwhile.
const PAGE: usize = 1_000;

/// Price x shares, in 1/10,000.
fn value(price: Price, shares: u64) -> u64 {
    u64::from(price.0).saturating_mul(shares)
}

/// What a share is worth now: the last price, or that of the day before.
fn worth(symbol: &SymbolRecords) -> Option<Price> {
    symbol.statistics.last.or(symbol.statistics.previous_close)
}

/// Cash and shares with which the day began, at the last prices of the day before, or else at today's first ones.
fn equity_before(records: &Records, name: AccountName) -> u64 {
    let accounts = &records.genesis().accounts;
    let Some(begun) = accounts.iter().find(|account| account.name == name) else { return 0 };
    begun.positions.iter().fold(begun.cash.0, |sum, (locate, shares)| {
        let statistics = records.market.symbol(*locate).map(|symbol| symbol.statistics);
        let price = statistics.and_then(|found| found.previous_close.or(found.open));
        sum.saturating_add(value(price.unwrap_or_default(), *shares))
    })
}

/// Symbols of which the account has shares.
pub fn holdings<'a>(
    records: &'a Records,
    account: &'a Account,
) -> impl Iterator<Item = (&'a SymbolRecords, &'a Position)> {
    let all = account.ledger.positions.iter().filter(|(_, p)| p.free + p.held > 0);
    all.filter_map(|(locate, position)| Some((records.market.symbol(*locate)?, position)))
}

pub async fn account(
    State(trading): State<Arc<Trading>>,
    Extension(caller): Extension<Caller>,
) -> Result<Json<Value>, Problem> {
    let answer = trading.read_account(&caller, |records, account| {
        let (free, held) = (account.ledger.free, account.ledger.held);
        let cash = free.0 + held.0;
        let shares = holdings(records, account).fold(0u64, |sum, (symbol, position)| {
            let price = worth(symbol).unwrap_or_default();
            sum.saturating_add(value(price, position.free + position.held))
        });
        let name = account.name.text();
        json!({
            "id": uuid(Named::Account, &name),
            "account_number": name,
            "status": "ACTIVE",
            "currency": "USD",
            "cash": Money(cash),
            "buying_power": Money(free.0),
            "regt_buying_power": Money(free.0),
            "non_marginable_buying_power": Money(free.0),
            "daytrading_buying_power": "0",
            "long_market_value": Money(shares),
            "short_market_value": "0",
            "equity": Money(cash.saturating_add(shares)),
            "last_equity": Money(equity_before(records, account.name)),
            "portfolio_value": Money(cash.saturating_add(shares)),
            "initial_margin": "0",
            "maintenance_margin": "0",
            "pattern_day_trader": false,
            "daytrade_count": 0,
            "multiplier": "1",
            "shorting_enabled": false,
            "account_blocked": false,
            "trading_blocked": false,
            "transfers_blocked": false,
        })
    })?;
    Ok(Json(answer))
}

/// A position. Purchases of earlier days are not known here: shares that the day began with count at the last price of
/// the day before, or else at today's first one.
fn position_json(symbol: &SymbolRecords, position: &Position) -> Value {
    let shares = position.free + position.held;
    let (last, close) = (worth(symbol), symbol.statistics.previous_close);
    let begun_with = (shares + position.sold).saturating_sub(position.bought);
    let first = close.or(symbol.statistics.open).unwrap_or_default();
    let paid = value(first, begun_with).saturating_add(position.spent.0);
    let count = (begun_with + position.bought).max(1);
    let entry = paid.saturating_add(count / 2) / count;
    let (cost, now) = (entry.saturating_mul(shares), last.map(|price| value(price, shares)));
    let name = symbol.spec.symbol.text();
    json!({
        "asset_id": uuid(Named::Asset, &name),
        "symbol": name,
        "exchange": "",
        "asset_class": "us_equity",
        "asset_marginable": false,
        "side": "long",
        "qty": shares.to_string(),
        "qty_available": position.free.to_string(),
        "avg_entry_price": Money(entry),
        "cost_basis": Money(cost),
        "market_value": now.map(Money),
        "unrealized_pl": now.map(|now| difference(now, cost)),
        "unrealized_plpc": now.and_then(|now| change(now, cost)),
        "change_today": last.zip(close).and_then(|(last, close)| change(last.0.into(), close.0.into())),
        "current_price": last.map(Money::from),
        "lastday_price": close.map(Money::from),
    })
}

pub async fn positions(
    State(trading): State<Arc<Trading>>,
    Extension(caller): Extension<Caller>,
) -> Result<Json<Value>, Problem> {
    let rows = trading.read_account(&caller, |records, account| {
        let rows = holdings(records, account);
        rows.map(|(symbol, position)| position_json(symbol, position)).collect()
    })?;
    Ok(Json(rows))
}

pub fn no_position(wanted: &str) -> Problem {
    Problem::not_found("no_position", format!("you have no shares of {wanted:?}"))
}

pub async fn position(
    State(trading): State<Arc<Trading>>,
    Extension(caller): Extension<Caller>,
    Path(wanted): Path<String>,
) -> Result<Json<Value>, Problem> {
    let found = trading.read_account(&caller, |records, account| {
        let mut all = holdings(records, account);
        let found = all.find(|(symbol, _)| is_asset(&symbol.spec.symbol.text(), &wanted));
        found.map(|(symbol, position)| position_json(symbol, position))
    })?;
    found.map(Json).ok_or_else(|| no_position(&wanted))
}

/// Which trades.
#[derive(Debug, Default, Deserialize)]
pub struct ActivityParams {
    activity_types: Option<String>,
    category: Option<String>,
    date: Option<String>,
    after: Option<String>,
    until: Option<String>,
    direction: Option<String>,
    page_size: Option<usize>,
    page_token: Option<String>,
}

pub async fn activities_of_kind(
    trading: State<Arc<Trading>>,
    caller: Extension<Caller>,
    Path(kind): Path<String>,
    Params(wanted): Params<ActivityParams>,
) -> Result<Json<Value>, Problem> {
    activities(trading, caller, Params(ActivityParams { activity_types: Some(kind), ..wanted }))
        .await
}

/// A time, or the beginning of a date.
fn moment(exchange: &Config, text: &str) -> Result<Time, Problem> {
    let of_date = || Some(Time(exchange.midnight(date_days(text)?)));
    Time::of(text).or_else(of_date).ok_or_else(|| {
        Problem::bad_request(
            "after and until must be dates such as 2026-03-09, or times such as 2026-03-09T13:30:00Z",
        )
    })
}

/// Own trades. An account has no other activities here.
pub async fn activities(
    State(trading): State<Arc<Trading>>,
    Extension(caller): Extension<Caller>,
    Params(wanted): Params<ActivityParams>,
) -> Result<Json<Value>, Problem> {
    let newest_first = is_newest_first(wanted.direction.as_deref(), true)?;
    let kinds = wanted.activity_types.as_deref().unwrap_or("FILL");
    let fills = kinds.split(',').any(|kind| kind == "FILL")
        && wanted.category.as_deref() != Some("non_trade_activity");
    let date = wanted.date.as_deref().map(|date| {
        // Also from a time: its first ten characters are the date.
        let days = date
            .get(..10)
            .and_then(date_days)
            .ok_or_else(|| Problem::bad_request("date must be a date such as 2026-03-09"))?;
        Ok::<_, Problem>([days, days + 1].map(|days| Time(trading.exchange.midnight(days))))
    });
    let [start, end] = date.transpose()?.map_or([None, None], |times| times.map(Some));
    let read = |text: Option<&str>| text.map(|text| moment(&trading.exchange, text)).transpose();
    let (after, until) = (read(wanted.after.as_deref())?, read(wanted.until.as_deref())?);
    let params = ListParams {
        symbol: None,
        start: after.map(|time| Time(time.0.plus(1))).max(start),
        end: until.into_iter().chain(end).min(),
        limit: wanted.page_size,
        cursor: wanted.page_token,
    };
    let filter =
        trading.read_account(&caller, |records, _| match params.filter(records)? {
            // Behind the last trade of an earlier day comes the first one of today.
            None if !newest_first => ListParams { cursor: None, ..params.clone() }.filter(records),
            found => Ok(found),
        })??;
    let executions = match filter.filter(|_| fills) {
        Some(filter) => {
            // These clients expect all of a date, unless they say how many.
            let all = wanted.date.is_some() && wanted.page_size.is_none();
            let limit = if all { TRADES_OF_DATE_MAX } else { filter.limit };
            let filter = Filter { limit: limit.min(PAGE), ..filter };
            let page = |last: Option<Seq>| {
                let last = last.or(filter.before);
                trading.read_account(&caller, |_, account| match newest_first {
                    true => account.executions(&Filter { before: last, ..filter }),
                    false => account.executions_after(last, &filter),
                })
            };
            gather(limit, |_| true, page)?
        }
        None => Vec::new(),
    };
    let (names, rows) = trading.read(|records| {
        let rows = executions.into_iter().map(|execution| {
            let symbol = records.accounts.symbol(execution.locate).map(|spec| spec.symbol.text());
            let order = records.accounts.order(caller.account, execution.order);
            (execution, symbol, order.map(status_text))
        });
        (trading.names(records), rows.collect::<Vec<_>>())
    })?;
    let account = uuid(Named::Account, &caller.account.text());
    let row = rows.iter().map(|(execution, symbol, status)| {
        json!({
            "id": names.cursor(execution.seq),
            "account_id": account,
            "activity_type": "FILL",
            "transaction_time": Time(execution.time),
            "type": if execution.leaves.0 == 0 { "fill" } else { "partial_fill" },
            "price": Money::from(execution.price),
            "qty": execution.shares.0.to_string(),
            "side": side_text(execution.side),
            "symbol": symbol,
            "leaves_qty": execution.leaves.0.to_string(),
            "order_id": names.id(execution.order),
            "cum_qty": execution.executed.0.to_string(),
            "order_status": status.unwrap_or("filled"),
        })
    });
    Ok(Json(row.collect()))
}
