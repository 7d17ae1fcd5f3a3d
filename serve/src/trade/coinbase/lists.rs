//! What an account has: orders, fills and balances.

use super::super::Trading;
use super::super::answers::OrderAnswer;
use super::super::keys::Caller;
use super::words::{CURRENCY, Fault, locate, number, product};
use crate::http::{Params, Problem};
use crate::records::Records;
use crate::records::accounts::{Account, Execution, Filter, Order, Status, Which};
use crate::values::Time;
use axum::extract::{Path, State};
use axum::{Extension, Json};
use rialto::types::*;
use serde::Deserialize;
use serde_json::{Value, json};
use std::sync::Arc;

/// Entries of a list at most, and where nobody says how many.
const ENTRIES: usize = 100;
const ENTRIES_MAX: usize = 1_000;

type Answer = Result<Json<Value>, Fault>;

/// An order as these clients know it.
pub fn order_json(order: &Order, answer: &OrderAnswer) -> Value {
    let (status, reason) = match order.status {
        Status::Open => ("open", None),
        Status::Filled => ("done", Some("filled")),
        Status::Canceled | Status::Replaced => ("done", Some("canceled")),
        Status::Rejected => ("rejected", None),
    };
    let time_in_force = match answer.time_in_force {
        Some("ioc") => "IOC",
        Some("fok") => "FOK",
        _ => "GTC",
    };
    json!({
        "id": answer.id,
        "client_oid": answer.client_order_id,
        "product_id": product(order.terms.symbol),
        "side": answer.side,
        "type": answer.kind,
        "price": answer.price.map(|price| number(price.0)),
        "size": order.shares.0.to_string(),
        "time_in_force": time_in_force,
        "post_only": false,
        "created_at": answer.created,
        "done_at": (!order.is_open()).then_some(answer.changed),
        "filled_size": order.executed.0.to_string(),
        "executed_value": number(order.notional.0),
        "fill_fees": "0",
        "status": status,
        "done_reason": reason,
        "settled": order.status == Status::Filled,
    })
}

pub async fn look_up(
    State(trading): State<Arc<Trading>>,
    Extension(caller): Extension<Caller>,
    Path(id): Path<String>,
) -> Answer {
    let order = trading.find(&caller, &id)?;
    Ok(Json(order_json(&order, &trading.order_answer(&order)?)))
}

/// Which entries of a list.
#[derive(Debug, Default, Deserialize)]
pub struct ListParams {
    product_id: Option<String>,
    /// Executions of this order only.
    order_id: Option<String>,
    status: Option<String>,
    limit: Option<usize>,
    start_date: Option<Time>,
    end_date: Option<Time>,
}

impl ListParams {
    fn locate(&self, records: &Records) -> Result<Option<Locate>, Problem> {
        let Some(id) = &self.product_id else { return Ok(None) };
        let found = locate(records, id);
        found
            .map(Some)
            .ok_or_else(|| Problem::not_found("unknown_symbol", format!("there is no {id:?}")))
    }

    fn filter(&self, records: &Records) -> Result<Filter, Problem> {
        Ok(Filter {
            locate: self.locate(records)?,
            start: self.start_date.map_or(Nanos(0), |time| time.0),
            end: self.end_date.map_or(Nanos(u64::MAX), |time| time.0),
            before: None,
            limit: self.limit.unwrap_or(ENTRIES).clamp(1, ENTRIES_MAX),
        })
    }
}

pub async fn list(
    State(trading): State<Arc<Trading>>,
    Extension(caller): Extension<Caller>,
    Params(params): Params<ListParams>,
) -> Answer {
    let which = match params.status.as_deref() {
        Some("done") => Which::Done,
        Some("all") => Which::All,
        _ => Which::Open,
    };
    let filter = trading.read(|records| params.filter(records))??;
    let of_page = |account: &Account, filter: &Filter| account.orders(which, filter);
    let orders = trading.newest(&caller, filter, of_page)?;
    let names = trading.read(|records| trading.names(records))?;
    let row = |order: &Order| order_json(order, &OrderAnswer::new(&names, order));
    Ok(Json(orders.iter().map(row).collect()))
}

pub async fn fills(
    State(trading): State<Arc<Trading>>,
    Extension(caller): Extension<Caller>,
    Params(params): Params<ListParams>,
) -> Answer {
    let filter = trading.read(|records| params.filter(records))??;
    let executions = match &params.order_id {
        None => trading.newest(&caller, filter, Account::executions)?,
        Some(id) => trading.executions_of(&caller, &trading.find(&caller, id)?, filter)?,
    };
    let (names, rows) = trading.read(|records| {
        let product = |execution: &Execution| {
            let symbol = records.market.symbol(execution.locate);
            (*execution, symbol.map(|symbol| product(symbol.spec.symbol)))
        };
        (trading.names(records), executions.iter().map(product).collect::<Vec<_>>())
    })?;
    let row = |(execution, product): &(Execution, Option<String>)| {
        json!({
            "trade_id": execution.match_number.0,
            "product_id": product,
            "order_id": names.id(execution.order),
            "side": crate::market::answers::side_text(execution.side),
            "price": number(execution.price.0.into()),
            "size": execution.shares.0.to_string(),
            "created_at": Time(execution.time),
            "liquidity": if execution.added { "M" } else { "T" },
            "fee": "0",
            "settled": true,
        })
    };
    Ok(Json(rows.iter().map(row).collect()))
}

pub async fn accounts(
    State(trading): State<Arc<Trading>>,
    Extension(caller): Extension<Caller>,
) -> Answer {
    let rows = trading.read_account(&caller, |records, account| {
        let row = |currency: String, free: String, held: String, all: String| {
            json!({ "id": currency, "currency": currency, "balance": all, "available": free, "hold": held })
        };
        let ledger = &account.ledger;
        let (free, held) = (ledger.free.0, ledger.held.0);
        let cash = row(CURRENCY.into(), number(free), number(held), number(free + held));
        let shares = ledger.positions.iter().filter_map(|(locate, p)| {
            let symbol = records.market.symbol(*locate)?.spec.symbol.text();
            let all = (p.free + p.held).to_string();
            Some(row(symbol, p.free.to_string(), p.held.to_string(), all))
        });
        std::iter::once(cash).chain(shares).collect::<Vec<Value>>()
    })?;
    Ok(Json(rows.into()))
}

pub async fn fees() -> Json<Value> {
    Json(json!({ "maker_fee_rate": "0", "taker_fee_rate": "0", "usd_volume": null }))
}
