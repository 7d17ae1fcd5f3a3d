//! Disables and enables order entry of an account, and says what else keeps it from trading.

use super::Trading;
use super::access::Input;
use super::desk::Ask;
use super::keys::Caller;
use super::place::PATIENCE;
use super::refusals::{OUTCOME_UNKNOWN, Refusal, not_today};
use crate::config::Role;
use crate::live::records::Records;
use crate::live::records::accounts::Account;
use crate::web::http::{NoParams, Problem, Strict};
use axum::extract::State;
use axum::http::StatusCode;
use axum::{Extension, Json};
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use tokio::sync::oneshot;
use tokio::time::timeout;
use utoipa::ToSchema;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

/// The routes of this file.
pub fn entry_routes() -> OpenApiRouter<Arc<Trading>> {
    OpenApiRouter::new().routes(routes!(order_entry, switch_order_entry))
}

/// Whether the account may enter orders.
#[derive(Clone, Copy, Debug, Serialize, ToSchema)]
pub struct OrderEntry {
    /// False = the account's own side has disabled it.
    pub enabled: bool,
    /// False = the account cannot trade until an operator has verified it.
    pub verified: bool,
    /// True = the venue or the firm's risk officer has stopped the firm.
    pub firm_blocked: bool,
}

impl OrderEntry {
    /// As it is now.
    pub fn of(records: &Records, account: &Account) -> OrderEntry {
        let roster = records.roster();
        OrderEntry {
            enabled: !account.disabled,
            verified: roster.accounts[usize::from(account.slot.0)].verified,
            firm_blocked: roster.firms[usize::from(account.firm)].blocked(),
        }
    }
}

/// What order entry is to be.
#[derive(Clone, Copy, Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct SwitchRequest {
    /// False disables it.
    enabled: bool,
}

/// True when the day has post-only, self-match prevention, mass cancel and the switch of order entry.
pub fn has_controls(records: &Records) -> bool {
    records.genesis().rules().is_ok_and(|rules| rules.acts())
}

impl Trading {
    /// Enables or disables order entry of the caller's account.
    pub(super) async fn switch_entry(&self, caller: &Caller, enable: bool) -> Result<(), Refusal> {
        caller.needs(Role::Trade)?;
        let desk = self.desk(caller)?;
        if !self.read(has_controls)? {
            return Err(not_today("the switch of order entry", "0.3").into());
        }
        let (done, concluded) = oneshot::channel();
        desk.send(caller.account, Ask::Switch(enable, done))?;
        let (code, detail) = match timeout(PATIENCE, concluded).await {
            Ok(Ok(())) if self.read_account(caller, |_, account| account.disabled)? != enable => {
                return Ok(());
            }
            Ok(Ok(())) => (
                "not_switched",
                "the exchange did not get the request or refused it, or another request has switched order entry back. \
                 Send the same request again",
            ),
            _ => (
                OUTCOME_UNKNOWN,
                "outcome unknown: the exchange has not answered within a second. Send the same request again",
            ),
        };
        Err(Refusal(Problem::new(StatusCode::SERVICE_UNAVAILABLE, code, detail), Some(1)))
    }
}

/// Whether the account may enter orders
#[utoipa::path(get, path = "/v1/order-entry", tag = "trading", responses(
    (status = 200, body = OrderEntry),
    (status = "4XX", description = "Refused", body = Problem),
    (status = 503, description = "No trading day has begun yet", body = Problem),
))]
pub async fn order_entry(
    State(trading): State<Arc<Trading>>,
    Extension(caller): Extension<Caller>,
    _: Strict<NoParams>,
) -> Result<Json<OrderEntry>, Problem> {
    trading.read_account(&caller, OrderEntry::of).map(Json)
}

/// Disables or enables order entry
///
/// While it is disabled, the exchange rejects the account's new orders and changes, from all sessions. Open orders stay,
/// and can be canceled. It ends with the trading day.
#[utoipa::path(post, path = "/v1/order-entry", tag = "trading", request_body = SwitchRequest, responses(
    (status = 200, body = OrderEntry),
    (status = "4XX", description = "Refused", body = Problem),
    (status = 503, description = "Not switched, or `outcome_unknown`: send it again", body = Problem),
))]
pub async fn switch_order_entry(
    State(trading): State<Arc<Trading>>,
    Extension(caller): Extension<Caller>,
    Input(request): Input<SwitchRequest>,
) -> Result<Json<OrderEntry>, Refusal> {
    trading.switch_entry(&caller, request.enabled).await?;
    Ok(Json(trading.read_account(&caller, OrderEntry::of)?))
}
