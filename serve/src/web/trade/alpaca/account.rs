//! The account: cash, positions, own trades.

use super::super::Trading;
use super::super::answers::Fee;
use super::super::entry::OrderEntry;
use super::super::keys::Caller;
use super::super::lists::Executed;
use super::super::positions::{Valued, value, worth};
use super::lists::between;
use super::pages::is_newest_first;
use super::words::{Named, asset_id, change, difference, is_asset, uuid};
use crate::common::values::{Day, Money, Time, When};
use crate::live::records::Records;
use crate::live::records::accounts::{Account, Execution, Position};
use crate::live::records::companies::Company;
use crate::live::records::market::SymbolRecords;
use crate::past::history::accounts::{Cursor, Query};
use crate::web::http::{Problem, Strict};
use crate::web::market::answers::side_text;
use axum::extract::{Path, State};
use axum::{Extension, Json};
use rialto_base::types::text::{date_days, date_text};
use rialto_base::types::*;
use serde::Deserialize;
use serde_json::{Value, json};
use std::sync::Arc;

/// Own trades of an answer at most, when all of a date are asked for.
const TRADES_OF_DATE_MAX: usize = 10_000;
/// Behind the id of a trade, for that of its fee.
const OF_FEE: &str = "-fee";

/// Cash and shares with which the day began, at the last prices of the day before, or else at today's first ones.
fn equity_before(records: &Records, name: AccountName) -> u64 {
    let accounts = &records.genesis().accounts;
    let Some(begun) = accounts.iter().find(|account| account.name == name) else { return 0 };
    begun.positions.iter().fold(begun.cash.0, |sum, (locate, shares)| {
        let statistics = records.market.symbol(*locate).map(|symbol| symbol.statistics);
        let price = statistics.and_then(|found| found.reference().or(found.open));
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
        let (name, entry) = (account.name.text(), OrderEntry::of(records, account));
        json!({
            "id": uuid(Named::Account, &name),
            "account_number": records.roster().numbers.shown(account.name).text(),
            "status": if entry.verified { "ACTIVE" } else { "APPROVAL_PENDING" },
            "currency": trading.currency.to_string(),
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
            "trading_blocked": entry.firm_blocked || !entry.verified,
            "trade_suspended_by_user": !entry.enabled,
            "transfers_blocked": false,
        })
    })?;
    Ok(Json(answer))
}

/// A position. These clients need a cost: it is 0 while the symbol has never had a price.
fn position_json(valued: &Valued) -> Value {
    let (position, last, close) = (valued.position, valued.price, valued.previous_close);
    let (cost, now) = (valued.cost().unwrap_or(0), valued.value());
    let name = valued.symbol.text();
    json!({
        "asset_id": asset_id(&valued.company),
        "symbol": name,
        "exchange": "",
        "asset_class": "us_equity",
        "asset_marginable": false,
        "side": "long",
        "qty": position.shares().to_string(),
        "qty_available": position.free.to_string(),
        "avg_entry_price": Money(valued.average.map_or(0, |average| average.times(1))),
        "cost_basis": Money(cost),
        "market_value": now.map(Money),
        "unrealized_pl": now.map(|now| difference(now, cost)),
        "unrealized_plpc": now.and_then(|now| change(now, cost)),
        "change_today": last.zip(close).and_then(|(last, close)| change(last.0.into(), close.0.into())),
        "current_price": last.map(Money::from),
        "lastday_price": close.map(Money::from),
    })
}

/// The positions with shares that are `wanted`. Refused while the cost of one is in a past day that cannot be read.
async fn positions_json(
    trading: &Trading,
    caller: &Caller,
    wanted: impl Fn(&Company) -> bool,
) -> Result<Vec<Value>, Problem> {
    let (mut positions, fault) = trading.positions(caller).await?;
    positions.retain(|valued| valued.position.shares() > 0 && wanted(&valued.company));
    match fault {
        Some(fault) if positions.iter().any(|valued| valued.average.is_none()) => Err(fault),
        _ => Ok(positions.iter().map(position_json).collect()),
    }
}

pub async fn positions(
    State(trading): State<Arc<Trading>>,
    Extension(caller): Extension<Caller>,
) -> Result<Json<Value>, Problem> {
    Ok(Json(positions_json(&trading, &caller, |_| true).await?.into()))
}

pub fn no_position(wanted: &str) -> Problem {
    Problem::not_found("no_position", format!("you have no shares of {wanted:?}"))
}

pub async fn position(
    State(trading): State<Arc<Trading>>,
    Extension(caller): Extension<Caller>,
    Path(wanted): Path<String>,
) -> Result<Json<Value>, Problem> {
    let found = positions_json(&trading, &caller, |company| is_asset(company, &wanted));
    found.await?.pop().map(Json).ok_or_else(|| no_position(&wanted))
}

/// Which trades.
#[derive(Debug, Default, Deserialize)]
pub struct ActivityParams {
    activity_types: Option<String>,
    category: Option<String>,
    date: Option<String>,
    after: Option<When>,
    until: Option<When>,
    direction: Option<String>,
    page_size: Option<usize>,
    page_token: Option<String>,
}

pub async fn activities_of_kind(
    trading: State<Arc<Trading>>,
    caller: Extension<Caller>,
    Path(kind): Path<String>,
    Strict(wanted): Strict<ActivityParams>,
) -> Result<Json<Value>, Problem> {
    activities(trading, caller, Strict(ActivityParams { activity_types: Some(kind), ..wanted }))
        .await
}

/// Own trades that are not busted, each followed by its fee if it has one. Other kinds are refused.
pub async fn activities(
    State(trading): State<Arc<Trading>>,
    Extension(caller): Extension<Caller>,
    Strict(wanted): Strict<ActivityParams>,
) -> Result<Json<Value>, Problem> {
    let newest_first = is_newest_first(wanted.direction.as_deref(), true)?;
    let kinds = wanted.activity_types.as_deref().unwrap_or("FILL,FEE");
    if let Some(kind) = kinds.split(',').find(|kind| !["FILL", "FEE"].contains(kind)) {
        return Err(Problem::bad_request(format!(
            "activities of the kind {kind:?} are not offered, only FILL and FEE. Your firm's statement has deposits, \
             dividends and splits: GET /v1/statements"
        )));
    }
    if !matches!(wanted.category.as_deref(), None | Some("trade_activity" | "non_trade_activity")) {
        return Err(Problem::bad_request("category must be trade_activity or non_trade_activity"));
    }
    let is_wanted = |wanted_kind, other_category| {
        kinds.split(',').any(|kind| kind == wanted_kind)
            && wanted.category.as_deref() != Some(other_category)
    };
    let (fills, fees) =
        (is_wanted("FILL", "non_trade_activity"), is_wanted("FEE", "trade_activity"));
    let mut span = between(wanted.after, wanted.until);
    if let Some(date) = &wanted.date {
        // Also from a time: its first ten characters are the date.
        let date = date.get(..10).and_then(date_days);
        let date =
            date.ok_or_else(|| Problem::bad_request("date must be a date such as 2026-03-09"))?;
        span = span.on(Day::first_of(date), Day::last_of(date));
    }
    // These clients expect all of a date, unless they say how many.
    let wants_all = wanted.date.is_some() && wanted.page_size.is_none();
    let limit = match wanted.page_size {
        None if wants_all => TRADES_OF_DATE_MAX,
        None => 100,
        Some(size @ 1..=1_000) => size,
        Some(_) => return Err(Problem::bad_request("page_size must be 1 to 1000")),
    };
    let no_token = || Problem::bad_request("page_token must be the id of an activity");
    let behind = wanted
        .page_token
        .map(|token| Cursor::of(token.trim_end_matches(OF_FEE)).ok_or_else(no_token));
    let mut query =
        Query { span, behind: behind.transpose()?, newest_first, ..Query::newest(limit) };
    query.wanted = Arc::new(move |_, execution: &Execution| {
        !execution.busted && (fills || execution.fee != 0)
    });
    if !(fills || fees && trading.read(|records| records.genesis().trading.fees.is_some())?) {
        return trading.read_account(&caller, |_, _| Json(json!([])));
    }
    let listed = trading.list(&caller, Executed, query).await?.whole()?;
    if wants_all && listed.page.more.is_some() {
        let detail = "this date has more than 10,000 trades: ask with page_size and page_token";
        return Err(Problem::bad_request(detail));
    }
    let account = uuid(Named::Account, &caller.account.text());
    let rows = listed.answers(|names, execution| {
        let is_last = execution.leaves.0 == 0;
        let fill = json!({
            "id": names.execution_id(execution),
            "account_id": account,
            "activity_type": "FILL",
            "transaction_time": Time(execution.time),
            "type": if is_last { "fill" } else { "partial_fill" },
            "price": Money::from(execution.price),
            "qty": execution.shares.0.to_string(),
            "side": side_text(execution.side),
            "symbol": execution.symbol.text(),
            "leaves_qty": execution.leaves.0.to_string(),
            "order_id": names.id(execution.order),
            "cum_qty": execution.executed.0.to_string(),
            "order_status": if is_last { "filled" } else { "partially_filled" },
        });
        let fee = (fees && execution.fee != 0).then(|| {
            json!({
                "id": names.execution_id(execution) + OF_FEE,
                "account_id": account,
                "activity_type": "FEE",
                "date": date_text(names.today.date()),
                "net_amount": Fee(-execution.fee),
                "description": if execution.fee < 0 { "Rebate" } else { "Fee" },
                "status": "executed",
                "symbol": fill["symbol"],
                "qty": fill["qty"],
                "price": fill["price"],
                "order_id": fill["order_id"],
            })
        });
        fills.then_some(fill).into_iter().chain(fee)
    });
    Ok(Json(rows.into_iter().flatten().collect()))
}
