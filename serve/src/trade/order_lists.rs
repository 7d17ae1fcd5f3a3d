//! The handlers that read orders: one, or a list.

use super::Trading;
use super::answers::*;
use super::keys::Caller;
use super::requests::ListParams;
use crate::http::{Params, Problem};
use crate::records::accounts::{Page, Which};
use axum::extract::{Path, State};
use axum::{Extension, Json};
use serde::Deserialize;
use std::sync::Arc;
use utoipa::IntoParams;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

/// The routes of this file.
pub fn order_list_routes() -> OpenApiRouter<Arc<Trading>> {
    OpenApiRouter::new().routes(routes!(list)).routes(routes!(look_up))
}

/// Which orders.
#[derive(Clone, Debug, Default, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
struct StatusParam {
    /// `open`, `done` or `all` (default).
    #[param(pattern = "^(open|done|all)$")]
    status: Option<String>,
}

/// Own orders of the day, newest first
#[utoipa::path(get, path = "/v1/orders", tag = "trading", params(StatusParam, ListParams), responses(
    (status = 200, body = Orders),
    (status = "4XX", description = "Refused", body = Problem),
    (status = 503, description = "No trading day has begun yet", body = Problem),
))]
async fn list(
    State(trading): State<Arc<Trading>>,
    Extension(caller): Extension<Caller>,
    Params(StatusParam { status }): Params<StatusParam>,
    Params(params): Params<ListParams>,
) -> Result<Json<Orders>, Problem> {
    let which = match status.as_deref() {
        None | Some("all") => Which::All,
        Some("open") => Which::Open,
        Some("done") => Which::Done,
        Some(_) => {
            return Err(Problem::bad_request("status must be \"open\", \"done\" or \"all\""));
        }
    };
    let (names, page) = trading.read_account(&caller, |records, account| {
        let filter = params.filter(records)?;
        let page = filter.map_or_else(Page::default, |filter| account.orders(which, &filter));
        Ok::<_, Problem>((trading.names(records), page))
    })??;
    let orders = page.rows.iter().map(|order| OrderAnswer::new(&names, order)).collect();
    Ok(Json(Orders { orders, next: page.next.map(|seq| names.cursor(seq)) }))
}

/// One order: by its id, or as `client:` and its client order id
#[utoipa::path(get, path = "/v1/orders/{id}", tag = "trading",
    params(("id" = String, Path, description = "Id, or `client:` and the client order id")), responses(
    (status = 200, body = OrderAnswer),
    (status = 404, description = "There is none, for certain", body = Problem),
    (status = "4XX", description = "Refused", body = Problem),
    (status = 503, description = "`outcome_unknown`: it cannot be said yet", body = Problem),
))]
async fn look_up(
    State(trading): State<Arc<Trading>>,
    Extension(caller): Extension<Caller>,
    Path(id): Path<String>,
) -> Result<Json<OrderAnswer>, Problem> {
    let order = trading.find(&caller, &id)?;
    trading.order_answer(&order).map(Json)
}
