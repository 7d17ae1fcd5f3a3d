//! Orders as these clients read them: one, or a list.

use super::super::Trading;
use super::super::answers::OrderAnswer;
use super::super::keys::Caller;
use super::super::lists::gather;
use super::pages::{is_newest_first, names};
use super::words::{Named, uuid};
use crate::http::{Params, Problem};
use crate::records::accounts::{Filter, Order, Status, Which};
use crate::values::Time;
use axum::extract::{Path, State};
use axum::{Extension, Json};
use rialto::types::*;
use serde::Deserialize;
use serde_json::{Value, json};
use std::sync::Arc;

/// Orders of a list at most, and where nobody says how many.
const ORDERS_MAX: usize = 500;
const ORDERS: usize = 50;
/// Orders that are copied at once: the records are locked meanwhile.
const PAGE: usize = 1_000;

/// An order as these clients know it.
pub fn order_json(order: &Order, answer: OrderAnswer) -> Value {
    let when = |status: Status| (order.status == status).then_some(answer.changed);
    json!({
        "id": answer.id,
        // These clients need one. Other programs' orders may have none.
        "client_order_id": answer.client_order_id.as_ref().unwrap_or(&answer.id),
        "created_at": answer.created,
        "updated_at": answer.changed,
        "submitted_at": answer.created,
        "filled_at": when(Status::Filled),
        "expired_at": null,
        "canceled_at": when(Status::Canceled),
        "failed_at": when(Status::Rejected),
        "replaced_at": when(Status::Replaced),
        "replaced_by": answer.replaced_by,
        "replaces": answer.replaces,
        "asset_id": uuid(Named::Asset, &answer.symbol),
        "symbol": answer.symbol,
        "asset_class": "us_equity",
        "notional": null,
        "qty": order.shares.0.to_string(),
        "filled_qty": order.executed.0.to_string(),
        "filled_avg_price": answer.average_price,
        "order_class": "simple",
        "order_type": answer.kind,
        "type": answer.kind,
        "side": answer.side,
        "time_in_force": answer.time_in_force.unwrap_or("day"),
        "limit_price": answer.price,
        "stop_price": null,
        "status": status_text(order),
        "extended_hours": false,
        "legs": null,
    })
}

/// The word of these clients' closed list.
pub fn status_text(order: &Order) -> &'static str {
    match order.status {
        Status::Open if order.executed.0 == 0 => "new",
        Status::Open => "partially_filled",
        Status::Filled => "filled",
        Status::Canceled => "canceled",
        Status::Replaced => "replaced",
        Status::Rejected => "rejected",
    }
}

pub async fn look_up(
    State(trading): State<Arc<Trading>>,
    Extension(caller): Extension<Caller>,
    Path(id): Path<String>,
) -> Result<Json<Value>, Problem> {
    let order = trading.find(&caller, &id)?;
    Ok(Json(order_json(&order, trading.order_answer(&order)?)))
}

#[derive(Debug, Deserialize)]
pub struct ClientId {
    client_order_id: String,
}

pub async fn by_client_order_id(
    State(trading): State<Arc<Trading>>,
    Extension(caller): Extension<Caller>,
    Params(ClientId { client_order_id }): Params<ClientId>,
) -> Result<Json<Value>, Problem> {
    let answer = |order: Order| -> Result<Value, Problem> {
        Ok(order_json(&order, trading.order_answer(&order)?))
    };
    let found = trading.find(&caller, &format!("client:{client_order_id}")).and_then(answer);
    if let Err(Problem { status: 404, .. }) = &found
        && let Ok(other) = trading.find(&caller, &client_order_id).and_then(answer)
        && other["client_order_id"] == client_order_id
    {
        // An order without one shows its own id in that place.
        return Ok(Json(other));
    }
    found.map(Json)
}

#[derive(Debug, Deserialize)]
pub struct ListParams {
    status: Option<String>,
    symbols: Option<String>,
    side: Option<String>,
    after: Option<Time>,
    until: Option<Time>,
    direction: Option<String>,
    limit: Option<usize>,
}

pub async fn list(
    State(trading): State<Arc<Trading>>,
    Extension(caller): Extension<Caller>,
    Params(wanted): Params<ListParams>,
) -> Result<Json<Value>, Problem> {
    let which = match wanted.status.as_deref() {
        None | Some("open") => Which::Open,
        Some("closed") => Which::Done,
        Some("all") => Which::All,
        Some(_) => return Err(Problem::bad_request("status must be open, closed or all")),
    };
    let side = match wanted.side.as_deref() {
        None => None,
        Some("buy") => Some(Side::Buy),
        Some("sell") => Some(Side::Sell),
        Some(_) => return Err(Problem::bad_request("side must be buy or sell")),
    };
    let limit = wanted.limit.unwrap_or(ORDERS);
    if !(1..=ORDERS_MAX).contains(&limit) {
        return Err(Problem::bad_request("limit must be 1 to 500"));
    }
    let newest_first = is_newest_first(wanted.direction.as_deref(), true)?;
    let symbols = wanted.symbols.as_deref().map(names).transpose()?;
    let is_wanted = |order: &Order| {
        let is_named = |names: &Vec<&str>| {
            let symbol = order.terms.symbol.text();
            // They are sorted.
            names.binary_search_by(|name| (*name).cmp(symbol.as_str())).is_ok()
        };
        side.is_none_or(|side| order.terms.side == Some(side))
            && symbols.as_ref().is_none_or(is_named)
    };
    // Neither moment belongs to it: clients take the last order's time for the next request.
    let start = wanted.after.map_or(Nanos(0), |time| time.0.plus(1));
    let end = wanted.until.map_or(Nanos(u64::MAX), |time| time.0);
    let orders = gather(limit, is_wanted, |last| {
        let filter = Filter { locate: None, start, end, before: last, limit: PAGE };
        trading.read_account(&caller, |_, account| match newest_first {
            true => account.orders(which, &filter),
            false => account.orders_after(which, last, &filter),
        })
    })?;
    let names = trading.read(|records| trading.names(records))?;
    let row = |order: &Order| order_json(order, OrderAnswer::new(&names, order));
    Ok(Json(orders.iter().map(row).collect()))
}
