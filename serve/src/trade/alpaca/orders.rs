//! Orders: place, change and cancel.

use super::super::Trading;
use super::super::access::{Input, Nothing, OptionalBody};
use super::super::client_ids::random_id;
use super::super::keys::Caller;
use super::super::refusals::Refusal;
use super::super::requests::{ChangeRequest, NewOrderRequest, OtherFields, side};
use super::lists::order_json;
use super::words::{Digits, locate};
use crate::http::{Params, Problem};
use crate::records::accounts::Status;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::{Extension, Json};
use rialto::broker::OrderFilter;
use serde::Deserialize;
use serde_json::{Value, json};
use std::sync::Arc;

/// What is not in it is not offered: stops, brackets, amounts of money, parts of shares.
#[derive(Debug, Deserialize)]
pub struct NewOrder {
    symbol: String,
    qty: Option<Digits>,
    side: String,
    #[serde(rename = "type")]
    kind: String,
    time_in_force: String,
    limit_price: Option<Digits>,
    client_order_id: Option<String>,
    order_class: Option<String>,
    extended_hours: Option<bool>,
    position_intent: Option<String>,
    capacity: Option<String>,
    post_only: Option<bool>,
    self_match: Option<String>,
    #[serde(flatten)]
    others: OtherFields,
}

fn shares(qty: &Digits) -> Result<u32, Problem> {
    qty.shares().ok_or_else(|| Problem::bad_request("qty must be whole shares, such as 100"))
}

impl NewOrder {
    fn request(self) -> Result<NewOrderRequest, Problem> {
        self.others.refuse(|_, _| false)?;
        let qty = self.qty.ok_or_else(|| Problem::bad_request("qty is missing"))?;
        if !matches!(self.order_class.as_deref(), None | Some("" | "simple")) {
            return Err(Problem::bad_request("order_class must be \"simple\""));
        }
        if self.extended_hours == Some(true) {
            return Err(Problem::bad_request(
                "extended_hours is not offered: the market has one session a day",
            ));
        }
        if !matches!(
            (self.side.as_str(), self.position_intent.as_deref()),
            (_, None) | ("buy", Some("buy_to_open")) | ("sell", Some("sell_to_close"))
        ) {
            let detail = "position_intent must be buy_to_open to buy and sell_to_close to sell: nobody sells short here";
            return Err(Problem::bad_request(detail));
        }
        // A market order never rests, whatever these clients say.
        let time_in_force = match (self.time_in_force.as_str(), self.kind.as_str()) {
            ("day" | "gtc", "market") | ("ioc", _) => "ioc",
            ("day" | "gtc", _) => "day",
            ("fok", _) => "fok",
            _ => return Err(Problem::bad_request("time_in_force must be day, gtc, ioc or fok")),
        };
        Ok(NewOrderRequest {
            is_id_made: self.client_order_id.is_none(),
            client_order_id: self.client_order_id.map_or_else(random_id, Ok)?,
            symbol: self.symbol,
            side: self.side,
            kind: Some(self.kind),
            price: self.limit_price.map(|price| price.0),
            shares: shares(&qty)?,
            time_in_force: Some(time_in_force.into()),
            capacity: self.capacity,
            post_only: self.post_only,
            self_match: self.self_match,
        })
    }
}

pub async fn place(
    State(trading): State<Arc<Trading>>,
    Extension(caller): Extension<Caller>,
    Input(mut new): Input<NewOrder>,
) -> Result<Json<Value>, Refusal> {
    // It may be the id of an asset.
    let symbol = trading.live.read(|records| {
        Some(records.market.symbol(locate(records, &new.symbol)?)?.spec.symbol.text())
    });
    new.symbol = symbol.flatten().unwrap_or(new.symbol);
    let placed = trading.place(&caller, &new.request()?).await?;
    Ok(Json(order_json(&placed.order, placed.answer)))
}

#[derive(Debug, Deserialize)]
pub struct Change {
    qty: Option<Digits>,
    limit_price: Option<Digits>,
    time_in_force: Option<String>,
    client_order_id: Option<String>,
    #[serde(flatten)]
    others: OtherFields,
}

pub async fn change(
    State(trading): State<Arc<Trading>>,
    Extension(caller): Extension<Caller>,
    Path(id): Path<String>,
    Input(change): Input<Change>,
) -> Result<Json<Value>, Refusal> {
    change.others.refuse(|_, _| false)?;
    if !matches!(change.time_in_force.as_deref(), None | Some("day" | "gtc")) {
        return Err(Problem::bad_request("time_in_force of an open order stays \"day\"").into());
    }
    let request = ChangeRequest {
        price: change.limit_price.map(|price| price.0),
        shares: change.qty.as_ref().map(shares).transpose()?,
        client_order_id: change.client_order_id,
    };
    let old = trading.find(&caller, &id)?;
    let order = trading.change_order(&caller, old, &request).await?;
    Ok(Json(order_json(&order, trading.order_answer(&order)?)))
}

pub async fn cancel(
    State(trading): State<Arc<Trading>>,
    Extension(caller): Extension<Caller>,
    Path(id): Path<String>,
    _: Params<Nothing>,
    _: OptionalBody<Nothing>,
) -> Result<StatusCode, Refusal> {
    let order = trading.find(&caller, &id)?;
    let order = trading.cancel_order(&caller, order).await?;
    if order.status != Status::Canceled {
        return Err(trading.done(&order).into());
    }
    Ok(StatusCode::NO_CONTENT)
}

/// Which orders to cancel. Alpaca has neither parameter.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct OfOrders {
    symbol: Option<String>,
    side: Option<String>,
}

pub async fn cancel_all(
    State(trading): State<Arc<Trading>>,
    Extension(caller): Extension<Caller>,
    Params(params): Params<OfOrders>,
    _: OptionalBody<Nothing>,
) -> Result<(StatusCode, Json<Value>), Refusal> {
    let symbol = |name: &str| {
        let found = trading
            .read(|records| Some(records.market.symbol(locate(records, name)?)?.spec.symbol))?;
        let detail = format!("there is no symbol {name:?}, so nothing was canceled");
        found.ok_or_else(|| Problem::not_found("unknown_symbol", detail))
    };
    let symbol = params.symbol.as_deref().map(symbol).transpose()?;
    let side = params.side.as_deref().map(side).transpose()?;
    let canceled =
        trading.cancel_orders(&caller, OrderFilter { account: None, symbol, side }).await?;
    let ended = canceled.ended.iter().map(|id| json!({ "id": id, "status": 200 }));
    let body = json!({ "message": "another program entered this order: cancel it there" });
    let open = canceled.of_others.iter().map(|id| json!({ "id": id, "status": 409, "body": body }));
    Ok((StatusCode::MULTI_STATUS, Json(ended.chain(open).collect())))
}
