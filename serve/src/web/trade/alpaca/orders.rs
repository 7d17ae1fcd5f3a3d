//! Orders: place, change and cancel.

use super::super::Trading;
use super::super::access::{Input, Nothing, OptionalBody};
use super::super::client_ids::random_id;
use super::super::keys::Caller;
use super::super::kinds::Offers;
use super::super::refusals::Refusal;
use super::super::requests::{ChangeRequest, NewOrderRequest, OtherFields, named_price, side};
use super::lists::{lifetime_text, order_json};
use super::words::{Digits, locate};
use crate::live::records::accounts::Status;
use crate::web::http::{Params, Problem};
use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::response::Response;
use axum::{Extension, Json};
use rialto_client::broker::OrderFilter;
use serde::Deserialize;
use serde_json::{Value, json};
use std::sync::Arc;

/// What is not in it is not offered: trailing stops, brackets, amounts of money, parts of shares.
#[derive(Debug, Deserialize)]
pub struct NewOrder {
    symbol: String,
    qty: Option<Digits>,
    side: String,
    #[serde(rename = "type")]
    kind: String,
    time_in_force: String,
    limit_price: Option<Digits>,
    client_order_id: Option<String>,
    order_class: Option<String>,
    extended_hours: Option<bool>,
    position_intent: Option<String>,
    capacity: Option<String>,
    post_only: Option<bool>,
    self_match: Option<String>,
    self_match_group: Option<String>,
    #[serde(flatten)]
    others: OtherFields,
}

fn shares(qty: &Digits) -> Result<u32, Problem> {
    qty.shares().ok_or_else(|| Problem::bad_request("qty must be whole shares, such as 100"))
}

impl NewOrder {
    /// Without `gtc_lasts`, gtc means "for the day".
    fn request(mut self, offers: Offers, gtc_lasts: bool) -> Result<NewOrderRequest, Problem> {
        let stop_price = self.others.take("stop_price", offers.stop);
        self.others.refuse(|_, _| false)?;
        let qty = self.qty.ok_or_else(|| Problem::bad_request("qty is missing"))?;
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
        // A market order waits only for an auction, whatever these clients say.
        let time_in_force = match (self.time_in_force.as_str(), self.kind.as_str()) {
            ("day" | "gtc", "market") => None,
            ("gtc", _) if gtc_lasts => Some("gtc"),
            ("day" | "gtc", _) => Some("day"),
            (word @ ("ioc" | "fok"), _) => Some(word),
            ("opg", _) if offers.auction => Some("on_open"),
            ("cls", _) if offers.auction => Some("on_close"),
            _ => return Err(Problem::bad_request("time_in_force must be day, gtc, ioc or fok")),
        };
        Ok(NewOrderRequest {
            is_id_made: self.client_order_id.is_none(),
            client_order_id: self.client_order_id.map_or_else(random_id, Ok)?,
            symbol: self.symbol,
            side: self.side,
            kind: Some(self.kind),
            price: self.limit_price.map(|price| price.0),
            shares: shares(&qty)?,
            time_in_force: time_in_force.map(String::from),
            capacity: self.capacity,
            post_only: self.post_only,
            self_match: self.self_match,
            self_match_group: self.self_match_group,
            stop_price,
            ..NewOrderRequest::default()
        })
    }
}

pub async fn place(
    State(trading): State<Arc<Trading>>,
    Extension(caller): Extension<Caller>,
    Input(mut new): Input<NewOrder>,
) -> Result<Json<Value>, Refusal> {
    // It may be the id of an asset.
    let symbol = trading.live.read(|records| {
        Some(records.market.symbol(locate(records, &new.symbol)?)?.spec.symbol.text())
    });
    new.symbol = symbol.flatten().unwrap_or(new.symbol);
    let placed = trading.place(&caller, &new.request(trading.offers(), caller.gtc_lasts)?).await?;
    Ok(Json(order_json(&placed.order, placed.answer)))
}

#[derive(Debug, Deserialize)]
pub struct Change {
    qty: Option<Digits>,
    limit_price: Option<Digits>,
    time_in_force: Option<String>,
    client_order_id: Option<String>,
    #[serde(flatten)]
    others: OtherFields,
}

pub async fn change(
    State(trading): State<Arc<Trading>>,
    Extension(caller): Extension<Caller>,
    Path(id): Path<String>,
    Input(mut change): Input<Change>,
) -> Result<Json<Value>, Refusal> {
    let stop = change.others.take("stop_price", trading.offers().stop);
    change.others.refuse(|_, _| false)?;
    let qty = change.qty.as_ref().map(shares).transpose()?;
    let old = trading.find_any(&caller, &id).await?;
    let request = ChangeRequest {
        price: change.limit_price.map(|price| price.0),
        // `qty` counts the executions of all days, and the exchange only today's.
        shares: qty.map(|qty| qty.saturating_sub(old.executed_before.0)),
        client_order_id: change.client_order_id,
    };
    let own = if old.is_open() { lifetime_text(&old) } else { "day" };
    let is_own = |word: &str| {
        word == own || word == "gtc" && (!old.is_open() || own == "day" && !caller.gtc_lasts)
    };
    if !change.time_in_force.as_deref().is_none_or(is_own) {
        return Err(
            Problem::bad_request(format!("time_in_force of an open order stays {own:?}")).into()
        );
    }
    if stop
        .map(|stop| named_price("stop_price", &stop))
        .transpose()?
        .is_some_and(|stop| stop != old.terms.kind.stop)
    {
        let detail = "stop_price cannot be changed: cancel the order, and place a new one";
        return Err(Problem::bad_request(detail).into());
    }
    let order = trading.change_order(&caller, old, &request).await?;
    Ok(Json(order_json(&order, trading.order_answer(&order)?)))
}

pub async fn cancel(
    State(trading): State<Arc<Trading>>,
    Extension(caller): Extension<Caller>,
    Path(id): Path<String>,
    _: Params<Nothing>,
    _: OptionalBody<Nothing>,
) -> Result<StatusCode, Refusal> {
    let order = trading.find_to_cancel(&caller, &id).await?;
    let order = trading.cancel_order(&caller, order).await?;
    if order.status != Status::Canceled {
        return Err(trading.done(&order).into());
    }
    Ok(StatusCode::NO_CONTENT)
}

/// Which orders to cancel. Alpaca has neither parameter.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct OfOrders {
    symbol: Option<String>,
    side: Option<String>,
}

pub async fn cancel_all(
    State(trading): State<Arc<Trading>>,
    Extension(caller): Extension<Caller>,
    Params(params): Params<OfOrders>,
    _: OptionalBody<Nothing>,
) -> Result<(StatusCode, Response), Refusal> {
    let symbol = |name: &str| {
        let found = trading
            .read(|records| Some(records.market.symbol(locate(records, name)?)?.spec.symbol))?;
        let detail = format!("there is no symbol {name:?}, so nothing was canceled");
        found.ok_or_else(|| Problem::not_found("unknown_symbol", detail))
    };
    let symbol = params.symbol.as_deref().map(symbol).transpose()?;
    let side = params.side.as_deref().map(side).transpose()?;
    let canceled =
        trading.cancel_orders(&caller, OrderFilter { account: None, symbol, side }).await?;
    let answer = canceled.answer(|ids| {
        let ended = ids.ended.iter().map(|id| json!({ "id": id, "status": 200 }));
        let body = json!({ "message": "another program entered this order: cancel it there" });
        let open = ids.of_others.iter().map(|id| json!({ "id": id, "status": 409, "body": body }));
        ended.chain(open).collect::<Value>()
    });
    Ok((StatusCode::MULTI_STATUS, answer.await))
}
