//! The rates that a caller's firm pays today.

use super::Trading;
use super::keys::Caller;
use crate::live::records::Records;
use crate::live::records::accounts::Account;
use crate::web::http::{NoParams, Problem, Strict};
use axum::extract::State;
use axum::{Extension, Json};
use serde::Serialize;
use std::sync::Arc;
use utoipa::ToSchema;

/// The rates of a firm for the day. Each has six decimals; below 0 is a rebate.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct FeeSchedule {
    /// Name of schedule and tier; null = the venue has no fees.
    pub schedule: Option<String>,
    /// `share`: a rate is cash for each share. `amount`: it is a part of price x shares.
    pub basis: &'static str,
    /// For an order that comes and trades.
    #[schema(example = "0.003000")]
    pub remove: String,
    /// For shown shares of an order that was in the book.
    #[schema(example = "-0.002000")]
    pub add: String,
    /// The same, if the order had at least `large_shares`.
    pub add_large: String,
    /// Null = no order is large.
    pub large_shares: Option<u32>,
    /// For a hidden order that was in the book.
    pub hidden: String,
    /// For each side in an auction.
    pub auction: String,
}

/// `part` of `whole` with `decimals` of them, cut towards 0. `whole` is above 0.
pub fn ratio(part: i64, whole: u64, decimals: u32) -> String {
    let unit = 10u128.pow(decimals);
    let size = u128::from(part.unsigned_abs()) * unit / u128::from(whole);
    let sign = if part < 0 { "-" } else { "" };
    format!("{sign}{}.{:0width$}", size / unit, size % unit, width = decimals as usize)
}

impl FeeSchedule {
    /// That of the account's firm.
    pub fn of(records: &Records, account: &Account) -> FeeSchedule {
        let fees = records.genesis().trading.fees.as_ref();
        let schedule = fees.map(|fees| fees.of_firm(account.firm));
        let rates = schedule.map(|schedule| schedule.rates()).unwrap_or_default();
        let [remove, add, add_large, hidden, auction] =
            rates.map(|rate| ratio(rate.into(), 1_000_000, 6));
        FeeSchedule {
            schedule: schedule.map(|schedule| schedule.name.text()),
            basis: if fees.is_some_and(|fees| fees.of_amount) { "amount" } else { "share" },
            remove,
            add,
            add_large,
            large_shares: schedule.map(|schedule| schedule.large_shares).filter(|n| *n > 0),
            hidden,
            auction,
        }
    }
}

/// The fees and rebates of the account's firm today
#[utoipa::path(get, path = "/v1/fees", tag = "trading", responses(
    (status = 200, body = FeeSchedule),
    (status = "4XX", description = "Refused", body = Problem),
    (status = 503, description = "No trading day has begun yet", body = Problem),
))]
pub async fn fees(
    State(trading): State<Arc<Trading>>,
    Extension(caller): Extension<Caller>,
    _: Strict<NoParams>,
) -> Result<Json<FeeSchedule>, Problem> {
    trading.read_account(&caller, FeeSchedule::of).map(Json)
}
