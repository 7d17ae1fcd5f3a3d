//! The configuration of an account. Only `suspend_trade` can be changed: it disables order entry.

use super::super::Trading;
use super::super::access::Input;
use super::super::keys::Caller;
use super::super::refusals::Refusal;
use super::super::requests::OtherFields;
use crate::config::Role;
use crate::web::http::{NoParams, Problem, Strict};
use axum::extract::State;
use axum::{Extension, Json};
use serde::Deserialize;
use serde_json::{Value, json};
use std::sync::Arc;

/// These clients need all of these fields, and send all of them back with a change.
fn configuration(suspend_trade: bool) -> Value {
    json!({
        "suspend_trade": suspend_trade,
        "dtbp_check": "entry",
        "pdt_check": "entry",
        "fractional_trading": false,
        "max_margin_multiplier": "1",
        "no_shorting": true,
        "trade_confirm_email": "none",
        "ptp_no_exception_entry": false,
        "max_options_trading_level": 0,
    })
}

pub async fn read(
    State(trading): State<Arc<Trading>>,
    Extension(caller): Extension<Caller>,
    _: Strict<NoParams>,
) -> Result<Json<Value>, Problem> {
    trading.read_account(&caller, |_, account| Json(configuration(account.disabled)))
}

#[derive(Debug, Deserialize)]
pub struct Change {
    suspend_trade: Option<bool>,
    #[serde(flatten)]
    others: OtherFields,
}

pub async fn change(
    State(trading): State<Arc<Trading>>,
    Extension(caller): Extension<Caller>,
    Input(change): Input<Change>,
) -> Result<Json<Value>, Refusal> {
    caller.needs(Role::Trade)?;
    let fixed = configuration(false);
    change.others.refuse(|name, value| fixed[name] == *value)?;
    if let Some(suspend) = change.suspend_trade {
        trading.switch_entry(&caller, !suspend).await?;
    }
    Ok(Json(trading.read_account(&caller, |_, account| configuration(account.disabled))?))
}
