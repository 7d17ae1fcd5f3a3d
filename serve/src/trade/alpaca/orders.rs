//! Orders: place, change and cancel.

use super::super::Trading;
use super::super::access::Input;
use super::super::client_ids::random_id;
use super::super::keys::Caller;
use super::super::refusals::{CLIENT_ID_USED, Refusal};
use super::super::requests::{ChangeRequest, NewOrderRequest};
use super::lists::order_json;
use super::words::Digits;
use crate::http::Problem;
use crate::records::accounts::{Order, Status};
use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::{Extension, Json};
use serde::Deserialize;
use serde_json::{Value, json};
use std::sync::Arc;

/// What is not in it is not offered: stops, brackets, amounts of money, parts of shares.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NewOrder {
    symbol: String,
    qty: Digits,
    side: String,
    #[serde(rename = "type")]
    kind: String,
    time_in_force: String,
    limit_price: Option<Digits>,
    client_order_id: Option<String>,
    order_class: Option<String>,
    extended_hours: Option<bool>,
    position_intent: Option<String>,
}

fn shares(qty: &Digits) -> Result<u32, Problem> {
    qty.shares().ok_or_else(|| Problem::bad_request("qty must be whole shares, such as 100"))
}

impl NewOrder {
    fn request(self) -> Result<NewOrderRequest, Problem> {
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
            client_order_id: self.client_order_id.map_or_else(random_id, Ok)?,
            symbol: self.symbol,
            side: self.side,
            kind: Some(self.kind),
            price: self.limit_price.map(|price| price.0),
            shares: shares(&self.qty)?,
            time_in_force: Some(time_in_force.into()),
        })
    }
}

/// Clients know a used id and an order that is done by this status, and a used id by these words.
fn known(refusal: Refusal) -> Refusal {
    let Refusal(problem, after) = refusal;
    if problem.code == "order_done" {
        return Refusal(Problem { status: 422, ..problem }, after);
    }
    if problem.code != CLIENT_ID_USED {
        return Refusal(problem, after);
    }
    let detail = format!("client_order_id must be unique: {}", problem.detail);
    Problem::new(StatusCode::UNPROCESSABLE_ENTITY, CLIENT_ID_USED, detail).into()
}

pub async fn place(
    State(trading): State<Arc<Trading>>,
    Extension(caller): Extension<Caller>,
    Input(new): Input<NewOrder>,
) -> Result<Json<Value>, Refusal> {
    let request = new.request()?;
    let terms = request.terms()?;
    let (_, order) =
        trading.place(&caller, &request.client_order_id, terms).await.map_err(known)?;
    Ok(Json(order_json(&order, trading.order_answer(&order)?)))
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Change {
    qty: Option<Digits>,
    limit_price: Option<Digits>,
    time_in_force: Option<String>,
    client_order_id: Option<String>,
}

pub async fn change(
    State(trading): State<Arc<Trading>>,
    Extension(caller): Extension<Caller>,
    Path(id): Path<String>,
    Input(change): Input<Change>,
) -> Result<Json<Value>, Refusal> {
    if !matches!(change.time_in_force.as_deref(), None | Some("day" | "gtc")) {
        return Err(Problem::bad_request("time_in_force of an open order stays \"day\"").into());
    }
    let request = ChangeRequest {
        price: change.limit_price.map(|price| price.0),
        shares: change.qty.as_ref().map(shares).transpose()?,
        client_order_id: change.client_order_id,
    };
    let old = trading.find(&caller, &id)?;
    let order = trading.change_order(&caller, old, &request).await.map_err(known)?;
    Ok(Json(order_json(&order, trading.order_answer(&order)?)))
}

pub async fn cancel(
    State(trading): State<Arc<Trading>>,
    Extension(caller): Extension<Caller>,
    Path(id): Path<String>,
) -> Result<StatusCode, Refusal> {
    let order = trading.find(&caller, &id)?;
    let order = trading.cancel_order(&caller, order).await?;
    if order.status != Status::Canceled {
        return Err(Problem { status: 422, ..trading.done(&order) }.into());
    }
    Ok(StatusCode::NO_CONTENT)
}

pub async fn cancel_all(
    State(trading): State<Arc<Trading>>,
    Extension(caller): Extension<Caller>,
) -> Result<(StatusCode, Json<Value>), Refusal> {
    let canceled = trading.cancel_orders(&caller, None).await?;
    let names = trading.read(|records| trading.names(records))?;
    let row = |order: &Order| json!({ "id": names.id(order.key), "status": 200 });
    Ok((StatusCode::MULTI_STATUS, Json(canceled.iter().map(row).collect())))
}
