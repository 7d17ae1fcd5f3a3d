//! What an account has: positions, balances, limits; and its automatic cancel.

use super::Trading;
use super::access::Input;
use super::answers::*;
use super::keys::Caller;
use super::kinds::Offers;
use super::refusals::no_account;
use super::requests::whole;
use crate::common::values::{Money, Time};
use crate::config::Role;
use crate::live::records::Records;
use crate::live::records::accounts::Account;
use crate::web::http::Problem;
use axum::extract::State;
use axum::http::StatusCode;
use axum::{Extension, Json};
use rialto_base::types::*;
use rialto_client::broker::Decimal;
use rialto_exchange::act::Limit;
use rialto_exchange::roster::Place;
use serde::Deserialize;
use std::sync::Arc;
use utoipa::ToSchema;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

/// Seconds until an automatic cancel at most: a day.
const CANCEL_AFTER_MAX: u64 = 86_400;

/// The routes of this file.
pub fn account_routes() -> OpenApiRouter<Arc<Trading>> {
    OpenApiRouter::new()
        .routes(routes!(account))
        .routes(routes!(positions))
        .routes(routes!(balances))
        .routes(routes!(limits))
        .routes(routes!(super::fees::fees))
        .routes(routes!(cancel_after))
}

impl Trading {
    /// Looks at the caller's account, and at no other.
    pub(super) fn read_account<T>(
        &self,
        caller: &Caller,
        look: impl FnOnce(&Records, &Account) -> T,
    ) -> Result<T, Problem> {
        caller.needs(Role::Read)?;
        self.read(|records| match records.accounts.account(caller.account) {
            Some(account) => Ok(look(records, account)),
            None => Err(no_account(records, caller.account)),
        })?
    }
}

fn symbol_text(records: &Records, locate: Locate) -> String {
    records.accounts.symbol(locate).map(|spec| spec.symbol.text()).unwrap_or_default()
}

/// `place`: a firm or an account.
fn limits_of(records: &Records, place: Place) -> Limits {
    let roster = records.roster();
    let bounds = roster.controls(place).map(|controls| controls.bounds()).unwrap_or_default();
    let most = |limit| Some(bounds.of(limit)).filter(|most| *most > 0);
    let mut restricted: Vec<String> =
        roster.restrictions(place).map(|(locate, _)| symbol_text(records, locate)).collect();
    // The venue and the member may both have restricted a symbol.
    restricted.dedup();
    Limits {
        order_shares: most(Limit::OrderQuantity).and_then(|most| most.try_into().ok()),
        order_value: most(Limit::OrderNotional).map(Money),
        day_shares: most(Limit::DayShares),
        open_orders: most(Limit::OpenOrders),
        collar_percent: most(Limit::Collar).map(|percent| Decimal(percent).to_string()),
        restricted,
    }
}

/// Whose API key signed this
#[utoipa::path(get, path = "/v1/account", tag = "trading", responses(
    (status = 200, body = AccountAnswer),
    (status = "4XX", description = "Refused", body = Problem),
    (status = 503, description = "No trading day has begun yet", body = Problem),
))]
async fn account(
    State(trading): State<Arc<Trading>>,
    Extension(caller): Extension<Caller>,
) -> Result<Json<AccountAnswer>, Problem> {
    let firm = trading.read_account(&caller, |records, account| {
        records.roster().firms.get(usize::from(account.firm)).map(|firm| firm.name.text())
    })?;
    Ok(Json(AccountAnswer {
        account: trading.read(|records| records.roster().numbers.shown(caller.account).text())?,
        firm,
        role: caller.role.text(),
        key: caller.key.to_string(),
    }))
}

/// Shares of the account
#[utoipa::path(get, path = "/v1/positions", tag = "trading", responses(
    (status = 200, body = Positions),
    (status = "4XX", description = "Refused", body = Problem),
    (status = 503, description = "No trading day has begun yet", body = Problem),
))]
async fn positions(
    State(trading): State<Arc<Trading>>,
    Extension(caller): Extension<Caller>,
) -> Result<Json<Positions>, Problem> {
    let (positions, _) = trading.positions(&caller).await?;
    let rows = positions.iter().map(|valued| PositionAnswer {
        symbol: valued.symbol.text(),
        shares: valued.position.shares(),
        available: valued.position.free,
        bought: valued.position.bought,
        sold: valued.position.sold,
        bought_busted: valued.position.bought_busted,
        sold_busted: valued.position.sold_busted,
        average_price: valued.average.map(|average| Money(average.times(1))),
        cost: valued.cost().map(Money),
        price: valued.price.map(Money::from),
        value: valued.value().map(Money),
        profit: valued.value().zip(valued.cost()).map(|(value, cost)| {
            format!("{}{}", if value < cost { "-" } else { "" }, Decimal(value.abs_diff(cost)))
        }),
    });
    Ok(Json(Positions { positions: rows.collect() }))
}

/// Cash of the account
#[utoipa::path(get, path = "/v1/balances", tag = "trading", responses(
    (status = 200, body = Balances),
    (status = "4XX", description = "Refused", body = Problem),
    (status = 503, description = "No trading day has begun yet", body = Problem),
))]
async fn balances(
    State(trading): State<Arc<Trading>>,
    Extension(caller): Extension<Caller>,
) -> Result<Json<Balances>, Problem> {
    let answer = trading.read_account(&caller, |_, account| {
        let (free, held) = (account.ledger.free, account.ledger.held);
        let (deposited, withdrawn) =
            (account.ledger.deposited.into(), account.ledger.withdrawn.into());
        Balances {
            cash: Money(free.0 + held.0),
            available: free.into(),
            held: held.into(),
            deposited,
            withdrawn,
            fees: Fee(account.ledger.fees),
        }
    })?;
    Ok(Json(answer))
}

/// What the exchange allows the account, and what is used of it
#[utoipa::path(get, path = "/v1/limits", tag = "trading", responses(
    (status = 200, body = LimitsAnswer),
    (status = "4XX", description = "Refused", body = Problem),
    (status = 503, description = "No trading day has begun yet", body = Problem),
))]
async fn limits(
    State(trading): State<Arc<Trading>>,
    Extension(caller): Extension<Caller>,
) -> Result<Json<LimitsAnswer>, Problem> {
    let answer = trading.read_account(&caller, |records, account| {
        let used = account.ledger.positions.iter().filter(|(_, p)| p.counted() > 0);
        LimitsAnswer {
            account: limits_of(records, Place::Account(account.slot)),
            firm: limits_of(records, Place::Firm(account.firm)),
            symbols: used
                .map(|(locate, p)| DayShares {
                    symbol: symbol_text(records, *locate),
                    used: p.counted(),
                })
                .collect(),
            self_match: records.roster().firms[usize::from(account.firm)].prevention.text(),
            order_kinds: Offers::of(records).words(),
        }
    })?;
    Ok(Json(answer))
}

/// When to cancel.
#[derive(Clone, Copy, Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct CancelAfterRequest {
    /// 1 to 86,400; 0 = never.
    #[serde(deserialize_with = "whole")]
    #[schema(minimum = 0, maximum = 86400)]
    seconds: u64,
}

/// Cancels all open orders when no further call comes in time
///
/// For clients that may disappear: call it again before the time is over. It is stored before this is answered, and
/// carried out once. While this service is down it is late: then it comes first after the start.
#[utoipa::path(post, path = "/v1/cancel-after", tag = "trading", request_body = CancelAfterRequest, responses(
    (status = 200, body = CancelAfter),
    (status = "4XX", description = "Refused", body = Problem),
    (status = 503, description = "It could not be stored: what was set before holds, or in a cluster either of the two", body = Problem),
))]
async fn cancel_after(
    State(trading): State<Arc<Trading>>,
    Extension(caller): Extension<Caller>,
    Input(request): Input<CancelAfterRequest>,
) -> Result<Json<CancelAfter>, Problem> {
    caller.needs(Role::Trade)?;
    let desk = trading.desk(&caller)?;
    if request.seconds > CANCEL_AFTER_MAX {
        return Err(Problem::bad_request(
            "seconds must be 1 to 86400, or 0 for no automatic cancel",
        ));
    }
    let after_ns = Some(request.seconds * 1_000_000_000).filter(|ns| *ns > 0);
    let deadlines = trading.deadlines.clone();
    // It waits for the disk; others are served meanwhile.
    let stored = tokio::task::spawn_blocking(move || deadlines.set(caller.account, after_ns)).await;
    match stored {
        Ok(Ok(at)) if trading.is_noted(desk.user, caller.account).await => {
            Ok(Json(CancelAfter { at: at.map(Time) }))
        }
        Ok(Ok(_)) => {
            let detail = "the other hosts do not have the automatic cancel yet; this one or the one before holds. Try again";
            Err(Problem::new(StatusCode::SERVICE_UNAVAILABLE, "not_stored", detail))
        }
        failed => {
            if let Ok(Err(error)) = failed {
                tracing::error!("automatic cancel: its file cannot be written: {error}");
            }
            let detail =
                "the automatic cancel could not be stored; what was set before holds. Try again";
            Err(Problem::new(StatusCode::SERVICE_UNAVAILABLE, "not_stored", detail))
        }
    }
}
