//! The handlers of orders: place, change, cancel.

use super::Trading;
use super::access::{Input, Nothing, OptionalBody};
use super::answers::*;
use super::keys::Caller;
use super::refusals::Refusal;
use super::requests::{ChangeRequest, NewOrderRequest, side, symbol};
use crate::web::http::{Params, Problem};
use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::response::Response;
use axum::{Extension, Json};
use rialto_client::broker::OrderFilter;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use utoipa::{IntoParams, ToSchema};
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

/// The routes of this file.
pub fn order_routes() -> OpenApiRouter<Arc<Trading>> {
    super::order_lists::order_list_routes()
        .routes(routes!(place, cancel_all))
        .routes(routes!(change, cancel))
}

/// Places an order
///
/// The client order id makes it safe to repeat: if no answer comes, send the same request again.
#[utoipa::path(post, path = "/v1/orders", tag = "trading", request_body = NewOrderRequest, responses(
    (status = 201, description = "The exchange took it", body = OrderAnswer),
    (status = 200, description = "The same request had placed it before: as it stands", body = OrderAnswer),
    (status = 409, description = "The client order id belongs to another order or day", body = Problem),
    (status = 422, description = "The exchange refused it", body = Problem),
    (status = "4XX", description = "Refused", body = Problem),
    (status = 503, description = "`outcome_unknown`: it may be in the market. Other codes: nothing was sent", body = Problem),
))]
async fn place(
    State(trading): State<Arc<Trading>>,
    Extension(caller): Extension<Caller>,
    Input(request): Input<NewOrderRequest>,
) -> Result<(StatusCode, Json<OrderAnswer>), Refusal> {
    let placed = trading.place(&caller, &request).await?;
    let status = if placed.is_new { StatusCode::CREATED } else { StatusCode::OK };
    Ok((status, Json(placed.answer)))
}

/// Changes an order
///
/// Fewer shares at the same price keep the place in the queue. Anything else makes a new order at its end: the answer
/// is that one, with `replaces`.
#[utoipa::path(patch, path = "/v1/orders/{id}", tag = "trading", request_body = ChangeRequest,
    params(("id" = String, Path, description = "Id, or `client:` and the client order id")), responses(
    (status = 200, description = "The order that holds now", body = OrderAnswer),
    (status = 409, description = "It cannot be changed any more", body = Problem),
    (status = 422, description = "Refused; the old order stays as it was", body = Problem),
    (status = "4XX", description = "Refused", body = Problem),
    (status = 503, description = "`outcome_unknown`, or nothing was sent", body = Problem),
))]
async fn change(
    State(trading): State<Arc<Trading>>,
    Extension(caller): Extension<Caller>,
    Path(id): Path<String>,
    Input(request): Input<ChangeRequest>,
) -> Result<Json<OrderAnswer>, Refusal> {
    let old = trading.find_any(&caller, &id).await?;
    if request.may_repeat_an_earlier_day(&old) && trading.order_answer(&old)?.id != id {
        let detail = "this may repeat a change of an earlier day, when `shares` included what the order had executed by \
                      then. Today it would open those shares again, so nothing was sent. To raise the shares, name the \
                      order by today's id";
        return Err(Problem::new(StatusCode::CONFLICT, "may_be_repeat", detail).into());
    }
    let order = trading.change_order(&caller, old, &request).await?;
    Ok(Json(trading.order_answer(&order)?))
}

/// Cancels what is open of an order
///
/// If a change has replaced the order, this cancels the newest one that took its place, and answers with that one.
#[utoipa::path(delete, path = "/v1/orders/{id}", tag = "trading",
    params(("id" = String, Path, description = "Id, or `client:` and the client order id")), responses(
    (status = 200, description = "The order as it stands after it: `filled` = too late", body = OrderAnswer),
    (status = 409, description = "The exchange refuses cancels now, or another program entered it", body = Problem),
    (status = "4XX", description = "Refused", body = Problem),
    (status = 503, description = "`outcome_unknown`, or nothing was sent", body = Problem),
))]
async fn cancel(
    State(trading): State<Arc<Trading>>,
    Extension(caller): Extension<Caller>,
    Path(id): Path<String>,
    _: Params<Nothing>,
    _: OptionalBody<Nothing>,
) -> Result<Json<OrderAnswer>, Refusal> {
    let order = trading.find_to_cancel(&caller, &id).await?;
    let order = trading.cancel_order(&caller, order).await?;
    Ok(Json(trading.order_answer(&order)?))
}

/// Which orders to cancel.
#[derive(Clone, Debug, Default, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)] // a slip in `symbol` would cancel everything
#[into_params(parameter_in = Query)]
struct CancelParams {
    /// Of this symbol only.
    #[param(pattern = "^[!-~]{1,8}$")]
    symbol: Option<String>,
    /// Of this side only: `buy` or `sell`.
    #[param(pattern = "^(buy|sell)$")]
    side: Option<String>,
}

/// What was canceled.
#[derive(Clone, Debug, Serialize, ToSchema)]
struct CanceledOrders {
    /// Ids of the orders that the cancel ended.
    canceled: Vec<String>,
    /// Ids of open orders that other programs entered, in sessions of their own. Only those programs can cancel them.
    still_open: Vec<String>,
}

/// Cancels all open orders that were placed here
#[utoipa::path(delete, path = "/v1/orders", tag = "trading", params(CancelParams), responses(
    (status = 200, body = CanceledOrders),
    (status = "4XX", description = "Refused", body = Problem),
    (status = 503, description = "`outcome_unknown`, or nothing was sent", body = Problem),
))]
async fn cancel_all(
    State(trading): State<Arc<Trading>>,
    Extension(caller): Extension<Caller>,
    Params(params): Params<CancelParams>,
    _: OptionalBody<Nothing>,
) -> Result<Response, Refusal> {
    if let Some(name) = &params.symbol
        && trading.read(|records| records.market.locate(name))?.is_none()
    {
        let detail = format!(
            "there is no symbol {name:?}, so nothing was canceled; GET /v1/symbols lists them"
        );
        return Err(Problem::not_found("unknown_symbol", detail).into());
    }
    let symbol = params.symbol.as_deref().map(symbol).transpose()?;
    let side = params.side.as_deref().map(side).transpose()?;
    let canceled =
        trading.cancel_orders(&caller, OrderFilter { account: None, symbol, side }).await?;
    Ok(canceled
        .answer(|ids| CanceledOrders { canceled: ids.ended, still_open: ids.of_others })
        .await)
}
