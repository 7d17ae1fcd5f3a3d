//! Orders: place and cancel.

use super::super::Trading;
use super::super::access::Input;
use super::super::client_ids::random_id;
use super::super::keys::Caller;
use super::super::requests::NewOrderRequest;
use super::lists::order_json;
use super::words::Fault;
use crate::http::{Params, Problem};
use crate::records::accounts::Status;
use axum::extract::{Path, State};
use axum::{Extension, Json};
use rialto::types::*;
use serde::Deserialize;
use serde_json::Value;
use std::sync::Arc;

type Answer = Result<Json<Value>, Fault>;

/// A new order.
#[derive(Debug, Deserialize)]
pub struct NewOrder {
    product_id: String,
    side: String,
    #[serde(rename = "type")]
    kind: Option<String>,
    price: Option<String>,
    size: Option<String>,
    client_oid: Option<String>,
    time_in_force: Option<String>,
    #[serde(default)]
    post_only: bool,
    stop_price: Option<Value>,
    /// Shares that others may see.
    max_floor: Option<Value>,
    funds: Option<Value>,
}

pub async fn place(
    State(trading): State<Arc<Trading>>,
    Extension(caller): Extension<Caller>,
    Input(new): Input<NewOrder>,
) -> Answer {
    if new.funds.is_some() {
        let detail = "funds is not offered: give a market order its size in shares, and no price";
        return Err(Problem::bad_request(detail).into());
    }
    if new.post_only || new.stop_price.is_some() || new.max_floor.is_some() {
        let detail = "post_only, stop_price and max_floor are not offered";
        return Err(Problem::bad_request(detail).into());
    }
    let symbol = trading.product(&new.product_id, |_, symbol| symbol.spec.symbol)?;
    let size = new.size.as_deref().and_then(|size| parse_decimal(size, 0));
    let shares = size.and_then(|size| u32::try_from(size).ok()).ok_or_else(|| {
        Problem::bad_request("size must be whole shares as text, such as \"100\"")
    })?;
    let time_in_force = match new.time_in_force.as_deref() {
        None | Some("GTC") => None,
        Some("IOC") => Some("ioc".into()),
        Some("FOK") => Some("fok".into()),
        Some(_) => return Err(Problem::bad_request("time_in_force must be GTC, IOC or FOK").into()),
    };
    let request = NewOrderRequest {
        client_order_id: new.client_oid.map_or_else(random_id, Ok)?,
        symbol: symbol.text(),
        side: new.side,
        kind: new.kind,
        price: new.price,
        shares,
        time_in_force,
    };
    let terms = request.terms()?;
    let (_, order) = trading.place(&caller, &request.client_order_id, terms).await?;
    Ok(Json(order_json(&order, &trading.order_answer(&order)?)))
}

pub async fn cancel(
    State(trading): State<Arc<Trading>>,
    Extension(caller): Extension<Caller>,
    Path(id): Path<String>,
) -> Answer {
    let order = trading.find(&caller, &id)?;
    let order = trading.cancel_order(&caller, order).await?;
    if order.status != Status::Canceled {
        return Err(trading.done(&order).into());
    }
    Ok(Json(trading.order_answer(&order)?.id.into()))
}

/// Of which product: behind the `?`, or in the body.
#[derive(Debug, Default, Deserialize)]
pub struct CancelParams {
    product_id: Option<String>,
}

impl CancelParams {
    /// Some clients name the product behind the `?` and send a body all the same, such as `{}`: taken alone, that would
    /// be a cancel of all orders.
    fn with_body(self, body: &[u8]) -> Result<CancelParams, Problem> {
        if body.is_empty() {
            return Ok(self);
        }
        let in_body: CancelParams = serde_json::from_slice(body)
            .map_err(|error| Problem::bad_request(format!("the body is not right: {error}")))?;
        Ok(CancelParams { product_id: in_body.product_id.or(self.product_id) })
    }
}

pub async fn cancel_all(
    State(trading): State<Arc<Trading>>,
    Extension(caller): Extension<Caller>,
    Params(params): Params<CancelParams>,
    body: axum::body::Bytes,
) -> Answer {
    let params = params.with_body(&body)?;
    let symbol = |id| trading.product(id, |_, symbol| symbol.spec.symbol);
    let symbol = params.product_id.as_deref().map(symbol).transpose()?;
    let canceled = trading.cancel_orders(&caller, symbol).await?;
    let names = trading.read(|records| trading.names(records))?;
    Ok(Json(canceled.iter().map(|order| names.id(order.key)).collect()))
}
