//! Orders as these clients read them: one, or a list.

use super::super::Trading;
use super::super::answers::{Names, OrderAnswer};
use super::super::filled;
use super::super::keys::Caller;
use super::super::ticks::Ticks;
use super::pages::{is_newest_first, names};
use super::words::{Named, asset_id, uuid};
use crate::common::values::{Time, When};
use crate::live::records::accounts::{Lifetime, Order, Status, Which};
use crate::live::records::companies::Company;
use crate::past::history::Span;
use crate::past::history::accounts::{Cursor, Query};
use crate::web::http::{Params, Problem, Strict};
use axum::extract::{Path, State};
use axum::{Extension, Json};
use rialto_base::types::*;
use serde::Deserialize;
use serde_json::{Value, json};
use std::sync::Arc;

/// Orders of a list at most, and where nobody says how many.
const ORDERS_MAX: usize = 500;
const ORDERS: usize = 50;
/// These clients count time in microseconds.
const TICK_NS: u64 = 1_000;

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
        "expired_at": order.is_expired().then_some(answer.changed),
        "canceled_at": when(Status::Canceled).filter(|_| !order.is_expired()),
        "failed_at": when(Status::Rejected),
        "replaced_at": when(Status::Replaced),
        "replaced_by": answer.replaced_by,
        "replaces": answer.replaces,
        "asset_id": answer.company.as_deref().map_or_else(|| uuid(Named::Asset, &answer.symbol), asset_id),
        "symbol": answer.symbol,
        "asset_class": "us_equity",
        "notional": null,
        "qty": order.totals().quantity.to_string(),
        "filled_qty": order.totals().executed.to_string(),
        "filled_avg_price": filled::average_price(order),
        "busted_qty": answer.busted_in_all.map(|shares| shares.to_string()),
        "order_class": "simple",
        "order_type": answer.kind,
        "type": answer.kind,
        "side": answer.side,
        "time_in_force": lifetime_text(order),
        "limit_price": answer.price,
        "stop_price": answer.stop_price,
        "expires_at": answer.expires,
        "commission": answer.fees,
        "status": status_text(order),
        "extended_hours": false,
        "legs": null,
        "post_only": answer.post_only,
        "self_match": answer.self_match,
        "self_match_group": answer.self_match_group,
        "reason": answer.reason_code,
    })
}

/// The time in force in the word of these clients' closed list.
pub fn lifetime_text(order: &Order) -> &'static str {
    match order.terms.lifetime {
        Some(Lifetime::Immediate) => "ioc",
        Some(Lifetime::FillOrKill) => "fok",
        Some(Lifetime::Date(_) | Lifetime::TillCanceled) => "gtc",
        Some(Lifetime::OnOpen) => "opg",
        Some(Lifetime::OnClose) => "cls",
        _ => "day",
    }
}

/// The same for the status.
pub fn status_text(order: &Order) -> &'static str {
    match order.status {
        Status::Open if order.totals().executed == 0 => "new",
        Status::Open => "partially_filled",
        Status::Filled => "filled",
        Status::Canceled if order.is_expired() => "expired",
        Status::Canceled => "canceled",
        Status::Replaced => "replaced",
        Status::Rejected => "rejected",
        Status::Carried => "done_for_day",
    }
}

pub async fn look_up(
    State(trading): State<Arc<Trading>>,
    Extension(caller): Extension<Caller>,
    Path(id): Path<String>,
) -> Result<Json<Value>, Problem> {
    let (names, order) = trading.look_up(&caller, &id).await?;
    Ok(Json(order_json(&order, OrderAnswer::new(&names, &order))))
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
    let answer =
        |(names, order): (Names<'_>, Order)| order_json(&order, OrderAnswer::new(&names, &order));
    let found = trading.look_up(&caller, &format!("client:{client_order_id}")).await.map(answer);
    if let Err(Problem { status: 404, .. }) = &found
        && let Ok(other) = trading.look_up(&caller, &client_order_id).await.map(answer)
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
    after: Option<When>,
    until: Option<When>,
    after_order_id: Option<String>,
    before_order_id: Option<String>,
    direction: Option<String>,
    limit: Option<usize>,
}

/// What lies between two times, or from the trading day of one date to before that of another. Neither time belongs to
/// it, and neither does the microsecond of `after`: clients take the last row's time for the next request.
pub fn between(after: Option<When>, until: Option<When>) -> Span {
    let start = after.map(|after| match after {
        When::Time(Time(Nanos(ns))) => {
            When::Time(Time(Nanos(ns.saturating_add(if ns % TICK_NS == 0 { TICK_NS } else { 1 }))))
        }
        date => date,
    });
    let end = until.map(|until| match until {
        When::Date(date) => When::Date(date.saturating_sub(1)),
        time => time,
    });
    Span::between(start, end)
}

pub async fn list(
    State(trading): State<Arc<Trading>>,
    Extension(caller): Extension<Caller>,
    Strict(wanted): Strict<ListParams>,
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
    let known = trading.read(|records| records.companies().clone())?;
    let find =
        |name| known.find(name).cloned().or_else(|| Symbol::new(name).map(Company::unlinked));
    let companies = symbols.map(|names| Vec::from_iter(names.into_iter().filter_map(find)));
    let mut query =
        Query { span: between(wanted.after, wanted.until), newest_first, ..Query::newest(limit) };
    let mut bounds = [None; 2];
    for (bound, id) in bounds.iter_mut().zip([&wanted.after_order_id, &wanted.before_order_id]) {
        if let Some(id) = id {
            let (names, order) = trading.as_listed(&caller, id).await?;
            *bound = Some(Cursor { day: names.today, seq: order.created_seq });
        }
    }
    let [after, before] = bounds;
    query.behind = if newest_first { before } else { after };
    query.company = companies.as_ref().filter(|all| all.len() == 1).map(|all| all[0].clone());
    query.wanted = Arc::new(move |day, order: &Order| {
        let place = Cursor { day, seq: order.created_seq };
        let is_its_company = |of: &Arc<Company>| of.ticker_on(day) == Some(order.terms.symbol);
        side.is_none_or(|side| order.terms.side == Some(side))
            && companies.as_ref().is_none_or(|all| all.iter().any(is_its_company))
            && after.is_none_or(|after| place > after)
            && before.is_none_or(|before| place < before)
    });
    let finished = match if newest_first { wanted.until } else { wanted.after } {
        Some(When::Time(time)) => Some(time.0.0 / TICK_NS),
        _ => None,
    };
    let list = ("/v2", &wanted.status, &wanted.symbols, &wanted.side);
    let ticks = Ticks { list, tick_ns: TICK_NS, finished };
    let listed = trading.list_by_ticks(&caller, which, query, ticks).await?.whole()?;
    Ok(Json(
        listed.answers(|names, order| order_json(order, OrderAnswer::new(names, order))).into(),
    ))
}
