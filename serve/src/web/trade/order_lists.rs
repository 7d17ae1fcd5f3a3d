//! The handlers that read orders and executions, of today and of past days.

use super::Trading;
use super::answers::*;
use super::keys::Caller;
use super::lists::Executed;
use super::refusals::PAST_DAY;
use crate::common::values::{Day, When};
use crate::live::records::accounts::Which;
use crate::live::records::companies::Company;
use crate::past::history::Span;
use crate::past::history::accounts::{Cursor, Query};
use crate::web::http::{Problem, Strict, StrictBoth};
use axum::extract::{Path, State};
use axum::{Extension, Json};
use rialto_base::types::Symbol;
use serde::Deserialize;
use std::sync::Arc;
use utoipa::IntoParams;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

/// The routes of this file.
pub fn order_list_routes() -> OpenApiRouter<Arc<Trading>> {
    OpenApiRouter::new().routes(routes!(list)).routes(routes!(look_up)).routes(routes!(executions))
}

/// Part of a list. Without `start`, `end` and `day` it is that of today.
#[derive(Clone, Debug, Default, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
struct ListParams {
    /// Of this company only, under all its tickers. Also a former ticker, or its id such as `id:7`.
    #[param(pattern = "^[!-~]{1,8}$")]
    symbol: Option<String>,
    /// Not before this time, or from the trading day of this date on.
    #[param(value_type = Option<String>, example = "2026-12-23T14:30:00Z")]
    start: Option<When>,
    /// Before this time, or through the trading day of this date.
    #[param(value_type = Option<String>, example = "2026-12-24")]
    end: Option<When>,
    /// Of this trading day only.
    #[param(value_type = Option<String>, example = "2026-12-23")]
    day: Option<Day>,
    /// Entries at most, 1 to 1,000.
    #[param(default = 100, minimum = 1, maximum = 1000)]
    limit: Option<usize>,
    /// `next` of the page before this one.
    #[param(pattern = r"^.+\.[0-9]{1,19}$")]
    cursor: Option<String>,
}

impl ListParams {
    fn query<T>(&self, trading: &Trading, caller: &Caller) -> Result<Query<T>, Problem> {
        let (today, company) = trading.read_account(caller, |records, _| {
            let find = |name: &String| records.companies().find(name).cloned();
            (records.today(), self.symbol.as_ref().and_then(find))
        })?;
        let limit = Some(self.limit.unwrap_or(100)).filter(|limit| (1..=1_000).contains(limit));
        let limit = limit.ok_or_else(|| Problem::bad_request("limit must be 1 to 1000"))?;
        let no_cursor = || Problem::bad_request("cursor must be the `next` of an answer");
        let behind = self.cursor.as_deref().map(|text| Cursor::of(text).ok_or_else(no_cursor));
        let behind = behind.transpose()?;
        // A list of today goes on in its day, also when the next one has begun.
        let implied = (self.start.is_none() && self.end.is_none())
            .then(|| behind.map_or(today, |cursor| cursor.day));
        let span = Span::between(self.start, self.end);
        let span = match (self.day, implied) {
            (Some(day), _) => span.on_named(day),
            (None, Some(day)) => span.on(day, day),
            (None, None) => span,
        };
        // Refused orders of a past day may have named any symbol.
        let unlisted = |name| Symbol::new(name).filter(|_| *span.days.start() < today);
        let company = self.symbol.as_deref().map(|name| {
            company.or_else(|| unlisted(name).map(Company::unlinked)).ok_or_else(|| {
                let detail = format!("there is no symbol {name:?}; GET /v1/symbols lists them");
                Problem::bad_request(detail)
            })
        });
        Ok(Query { span, company: company.transpose()?, behind, ..Query::newest(limit) })
    }
}

/// Which orders.
#[derive(Clone, Debug, Default, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
struct StatusParam {
    /// `open`, `done` or `all` (default).
    #[param(pattern = "^(open|done|all)$")]
    status: Option<String>,
}

/// Own orders, newest first
#[utoipa::path(get, path = "/v1/orders", tag = "trading", params(StatusParam, ListParams), responses(
    (status = 200, body = Orders),
    (status = "4XX", description = "Refused", body = Problem),
    (status = 503, description = "No trading day has begun yet, or a past day is not ready", body = Problem),
))]
async fn list(
    State(trading): State<Arc<Trading>>,
    Extension(caller): Extension<Caller>,
    StrictBoth(StatusParam { status }, params): StrictBoth<StatusParam, ListParams>,
) -> Result<Json<Orders>, Problem> {
    let which = match status.as_deref() {
        None | Some("all") => Which::All,
        Some("open") => Which::Open,
        Some("done") => Which::Done,
        Some(_) => {
            return Err(Problem::bad_request("status must be \"open\", \"done\" or \"all\""));
        }
    };
    let listed = trading.list(&caller, which, params.query(&trading, &caller)?).await?;
    Ok(Json(Orders {
        orders: listed.answers(OrderAnswer::new),
        next: listed.page.next().map(|cursor| cursor.to_string()),
        incomplete_before: listed.incomplete_before(),
    }))
}

/// Own executions, newest first
#[utoipa::path(get, path = "/v1/executions", tag = "trading", params(ListParams), responses(
    (status = 200, body = Executions),
    (status = "4XX", description = "Refused", body = Problem),
    (status = 503, description = "No trading day has begun yet, or a past day is not ready", body = Problem),
))]
async fn executions(
    State(trading): State<Arc<Trading>>,
    Extension(caller): Extension<Caller>,
    Strict(params): Strict<ListParams>,
) -> Result<Json<Executions>, Problem> {
    let listed = trading.list(&caller, Executed, params.query(&trading, &caller)?).await?;
    Ok(Json(Executions {
        executions: listed.answers(ExecutionAnswer::new),
        next: listed.page.next().map(|cursor| cursor.to_string()),
        incomplete_before: listed.incomplete_before(),
    }))
}

/// One order: of any day by its id, or of today as `client:` and its client order id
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
    let found = trading.look_up(&caller, &id).await;
    if !id.starts_with("client:") {
        return found.map(|(names, order)| Json(OrderAnswer::new(&names, &order)));
    }
    // The order of an earlier day is not in the market, so it must not look like one of today.
    match (trading.find(&caller, &id), found) {
        (Err(Problem { status: 404, .. }), Ok((names, order))) => {
            let (day, id) = (&names.day, names.id(order.key));
            let detail =
                format!("you have placed no order with this id today. That of {day} is {id}");
            Err(Problem::not_found(PAST_DAY, detail))
        }
        (of_today, _) => trading.order_answer(&of_today?).map(Json),
    }
}
