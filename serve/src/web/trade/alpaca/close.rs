//! Closing positions: market orders that sell what the account has.

use super::super::Trading;
use super::super::access::{Nothing, OptionalBody};
use super::super::client_ids::random_id;
use super::super::keys::Caller;
use super::super::refusals::Refusal;
use super::super::requests::NewOrderRequest;
use super::super::stock_errors::for_alpaca;
use super::account::{holdings, no_position};
use super::lists::order_json;
use super::words::is_asset;
use crate::config::Role;
use crate::live::records::companies::Company;
use crate::web::http::{Params, Problem};
use crate::web::trade::long_answer::long_answer;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::response::Response;
use axum::{Extension, Json};
use futures_util::future::join_all;
use rialto_base::types::parse_decimal;
use serde::Deserialize;
use serde_json::{Value, json};
use std::sync::Arc;

/// Shares that an account has of a symbol.
struct Held {
    symbol: String,
    /// Those of open orders included.
    shares: u64,
    free: u64,
}

impl Trading {
    /// Positions whose symbol `is_wanted`.
    fn held(
        &self,
        caller: &Caller,
        is_wanted: impl Fn(&Company) -> bool,
    ) -> Result<Vec<Held>, Problem> {
        self.read_account(caller, |records, account| {
            let wanted = holdings(records, account)
                .filter(|(symbol, _)| is_wanted(&records.company(symbol.spec.symbol)));
            let all = wanted.map(|(symbol, position)| Held {
                symbol: symbol.spec.symbol.text(),
                shares: position.free + position.held,
                free: position.free,
            });
            all.collect()
        })
    }

    /// Sells at the market. What finds no buyer at once, or in a call in its auction, stays with the account.
    async fn sell(&self, caller: &Caller, symbol: &str, shares: u64) -> Result<Value, Refusal> {
        let request = NewOrderRequest {
            client_order_id: random_id()?,
            symbol: symbol.into(),
            side: "sell".into(),
            kind: Some("market".into()),
            // The exchange refuses what is above its limit, and names it.
            shares: u32::try_from(shares).unwrap_or(u32::MAX),
            is_id_made: true,
            ..NewOrderRequest::default()
        };
        let placed = self.place(caller, &request).await?;
        Ok(order_json(&placed.order, placed.answer))
    }
}

/// How much of a position; without either, all of it.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)] // a slip in `qty` would sell everything
pub struct Part {
    qty: Option<String>,
    percentage: Option<String>,
}

impl Part {
    /// Shares to sell of `all`. A percentage is rounded down to whole shares.
    fn of(&self, all: u64) -> Result<u64, Problem> {
        let shares = match (&self.qty, &self.percentage) {
            (None, None) => return Ok(all),
            (Some(qty), None) => parse_decimal(qty, 0),
            (None, Some(percentage)) => percent_of(all, percentage),
            (Some(_), Some(_)) => None,
        };
        shares.filter(|shares| *shares > 0).ok_or_else(|| {
            let detail = "give either qty, in whole shares, or percentage, up to 100; it must come to one share at least";
            Problem::bad_request(detail)
        })
    }
}

/// Rounded down. `None` = no number from 0 to 100.
fn percent_of(all: u64, percentage: &str) -> Option<u64> {
    /// As many as 100 has room for in a `u64`. Digits behind them are worth less than a share.
    const DECIMALS: u8 = 17;
    const WHOLE: u64 = 100 * 10u64.pow(DECIMALS as u32);
    let end =
        percentage.find('.').map_or(percentage.len(), |point| point + 1 + usize::from(DECIMALS));
    let parts = percentage.split_at_checked(end);
    let cut = parts.filter(|(_, rest)| rest.bytes().all(|b| b.is_ascii_digit()));
    let part = parse_decimal(cut.map_or(percentage, |(head, _)| head), DECIMALS)?;
    (part <= WHOLE).then(|| (u128::from(all) * u128::from(part) / u128::from(WHOLE)) as u64)
}

pub async fn close(
    State(trading): State<Arc<Trading>>,
    Extension(caller): Extension<Caller>,
    Path(wanted): Path<String>,
    Params(part): Params<Part>,
    _: OptionalBody<Nothing>,
) -> Result<Json<Value>, Refusal> {
    let found = trading.held(&caller, |company| is_asset(company, &wanted))?;
    let held = found.first().ok_or_else(|| no_position(&wanted))?;
    Ok(Json(trading.sell(&caller, &held.symbol, part.of(held.shares)?).await?))
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct CloseAll {
    /// `True` from Python.
    cancel_orders: Option<String>,
}

/// Sells all positions at the same time; each answer has a status of its own.
pub async fn close_all(
    State(trading): State<Arc<Trading>>,
    Extension(caller): Extension<Caller>,
    Params(CloseAll { cancel_orders }): Params<CloseAll>,
    _: OptionalBody<Nothing>,
) -> Result<(StatusCode, Response), Refusal> {
    caller.needs(Role::Trade)?;
    match cancel_orders.as_deref() {
        None | Some("false" | "False") => {}
        Some("true" | "True") => {
            trading.cancel_orders(&caller, Default::default()).await?;
        }
        Some(_) => return Err(Problem::bad_request("cancel_orders must be true or false").into()),
    }
    let all = trading.held(&caller, |_| true)?;
    let turn = tokio::sync::Mutex::new(());
    let rows = all.iter().map(async |held| {
        // One sale begins in each turn of the thread, so other requests come in between.
        let turn = turn.lock().await;
        tokio::task::yield_now().await;
        drop(turn);
        let Held { symbol, shares, free } = held;
        match trading.sell(&caller, symbol, *shares).await {
            Ok(order) => {
                json!({ "symbol": symbol, "status": 200, "order_id": order["id"], "body": order })
            }
            Err(Refusal(mut problem, _)) => {
                for_alpaca(&mut problem);
                json!({
                    "symbol": symbol,
                    "status": problem.status,
                    "body": {
                        "code": problem.number,
                        "reason": problem.code,
                        "message": problem.message,
                        "symbol": symbol,
                        "available": free,
                        "existing_qty": shares,
                        "held_for_orders": shares - free,
                    },
                })
            }
        }
    });
    let rows = join_all(rows).await;
    Ok((StatusCode::MULTI_STATUS, long_answer(|| rows).await))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::live::records::Records;
    use crate::live::records::accounts::Watch;
    use crate::live::records::tests::Day;
    use axum::extract::Query;
    use axum::http::Uri;
    use std::collections::BTreeMap;

    #[tokio::test]
    async fn who_may_not_trade_is_refused_once_not_for_each_position() {
        let dir = tempfile::tempdir().unwrap();
        let trading = Trading::without_day(dir.path(), &[]);
        let genesis = Day::new(1).exchange.genesis().clone();
        let account = genesis.accounts[0].name;
        let watch = Watch { accounts: vec![account], services: Vec::new() };
        let records = Records::new("2026-03-06", genesis, &BTreeMap::new()).watching(&watch);
        trading.live.set(records);
        let caller = Caller::of(account, Role::Read);
        let all = Params(CloseAll { cancel_orders: None });
        let answer =
            close_all(State(Arc::new(trading)), Extension(caller), all, OptionalBody(Nothing {}))
                .await;
        assert_eq!(answer.unwrap_err().0.status, 403);
    }

    #[test]
    fn parts_of_a_position() {
        let part = |qty: Option<&str>, percentage: Option<&str>| {
            let part = Part { qty: qty.map(Into::into), percentage: percentage.map(Into::into) };
            part.of(1_001).ok()
        };
        assert_eq!(part(None, None), Some(1_001));
        assert_eq!(part(Some("10.0"), None), Some(10));
        assert_eq!(part(None, Some("50")), Some(500));
        assert_eq!(part(None, Some("100")), Some(1_001));
        for third in ["33.333333", "33.333333333333336", "33.33333333333333333333333333"] {
            assert_eq!(part(None, Some(third)), Some(333), "{third}");
        }
        for (qty, percentage) in [
            (Some("0"), None),
            (Some("0.5"), None),
            (Some("-1"), None),
            (None, Some("0.01")),
            (None, Some("100.1")),
            (Some("1"), Some("1")),
        ] {
            assert_eq!(part(qty, percentage), None, "{qty:?} {percentage:?}");
        }
    }

    #[test]
    fn a_slip_sells_nothing() {
        let part = |uri| Query::<Part>::try_from_uri(&Uri::from_static(uri)).is_ok();
        assert!(part("/v2/positions/ALPH") && part("/v2/positions/ALPH?qty=10"));
        assert!(!part("/v2/positions/ALPH?quantity=10"));
        let all = |uri| Query::<CloseAll>::try_from_uri(&Uri::from_static(uri)).is_ok();
        assert!(all("/v2/positions?cancel_orders=True") && !all("/v2/positions?symbol=ALPH"));
    }
}
