//! Orders: place and cancel.

use super::super::Trading;
use super::super::access::{Input, OptionalBody};
use super::super::client_ids::SignedId;
use super::super::keys::Caller;
use super::super::kinds::Offers;
use super::super::reasons::SHARES_MAX;
use super::super::refusals::Refusal;
use super::super::requests::{NewOrderRequest, OtherFields, SECONDS_MAX, side};
use super::lists::order_json;
use super::words::STP;
use crate::live::records::accounts::{Status, Terms};
use crate::web::http::{Params, Problem};
use axum::extract::{Path, State};
use axum::response::Response;
use axum::{Extension, Json};
use rialto_base::types::*;
use rialto_client::broker::OrderFilter;
use rialto_exchange::genesis::SymbolSpec;
use serde::Deserialize;
use serde_json::Value;
use std::sync::Arc;

type Answer = Result<Json<Value>, Refusal>;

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
    capacity: Option<String>,
    post_only: Option<bool>,
    stp: Option<String>,
    self_match_group: Option<String>,
    funds: Option<Value>,
    #[serde(flatten)]
    others: OtherFields,
}

/// True for a field that says what is so for every order of `size` shares.
fn holds(name: &str, value: &Value, size: Option<u64>) -> bool {
    match name {
        "postOnly" | "reduce_only" | "reduceOnly" | "overdraft_enabled" => *value == false,
        // Shares that others may see.
        "max_floor" | "display_amount" => {
            let shown = parse_decimal(value.to_string().trim_matches('"'), 0);
            shown.zip(size).is_some_and(|(shown, size)| shown >= size)
        }
        _ => false,
    }
}

impl NewOrder {
    /// `made`: its id if it has none. Without `gtc_lasts`, GTC means "for the day".
    fn request(
        mut self,
        symbol: Symbol,
        made: SignedId,
        offers: Offers,
        gtc_lasts: bool,
    ) -> Result<NewOrderRequest, Problem> {
        if self.funds.is_some() {
            let detail =
                "funds is not offered: give a market order its size in shares, and no price";
            return Err(Problem::bad_request(detail));
        }
        let size = self.size.as_deref().and_then(|size| parse_decimal(size, 0));
        let stop_price = self.others.take("stop_price", offers.stop);
        let stop = self.others.take("stop", offers.stop);
        let cancel_after = self.others.take("cancel_after", offers.gtt);
        let [floor, display] =
            ["max_floor", "display_amount"].map(|name| self.others.take(name, offers.iceberg));
        self.others.refuse(|name, value| holds(name, value, size))?;
        let size = size.ok_or_else(|| {
            Problem::bad_request("size must be whole shares as text, such as \"100\"")
        })?;
        // Coinbase's `loss` waits for a fall and `entry` for a rise. Here the side says which; ccxt sends neither.
        let direction = if self.side == "buy" { "entry" } else { "loss" };
        if stop.is_some_and(|stop| stop != direction || stop_price.is_none()) {
            let detail = "stop must be entry to buy and loss to sell, and needs a stop_price";
            return Err(Problem::bad_request(detail));
        }
        let kind = match (self.kind.as_deref(), &stop_price) {
            (None | Some("limit"), Some(_)) => Some("stop_limit".into()),
            (Some("market"), Some(_)) => Some("stop".into()),
            (None | Some("limit" | "market"), None) => self.kind,
            _ => return Err(Problem::bad_request("type must be \"limit\" or \"market\"")),
        };
        let rests = kind.as_deref() != Some("market");
        let seconds = match (
            self.time_in_force.as_deref() == Some("GTT") && offers.gtt,
            cancel_after.as_deref(),
        ) {
            (false, None) => None,
            (true, Some("min")) => Some(60),
            (true, Some("hour")) => Some(3_600),
            (true, Some("day")) => Some(SECONDS_MAX),
            _ => {
                return Err(Problem::bad_request(
                    "time_in_force GTT and cancel_after, min, hour or day, need each other",
                ));
            }
        };
        let time_in_force = match self.time_in_force.as_deref() {
            // GTC is Coinbase's default. Where no order lasts, only a request that names it is refused.
            None => (gtc_lasts && offers.gtc && rests).then(|| "gtc".into()),
            Some("GTC") => (gtc_lasts && rests).then(|| "gtc".into()),
            Some("DAY") => rests.then(|| "day".into()),
            Some("GTT") if offers.gtt => Some("gtt".into()),
            Some("IOC") => Some("ioc".into()),
            Some("FOK") => Some("fok".into()),
            Some(_) => {
                return Err(Problem::bad_request("time_in_force must be GTC, DAY, IOC or FOK"));
            }
        };
        let peak = |shown: String| {
            let detail = "max_floor and display_amount must be whole shares";
            parse_decimal(&shown, 0).ok_or_else(|| Problem::bad_request(detail))
        };
        let peaks = floor.into_iter().chain(display).map(peak).collect::<Result<Vec<u64>, _>>()?;
        let peak = peaks.into_iter().min().filter(|peak| *peak < size);
        let self_match = |stp: String| {
            let found =
                STP.iter().find(|(known, _)| *known == stp).map(|(_, word)| word.to_string());
            found.ok_or_else(|| Problem::bad_request("stp must be dc, co, cn, cb or none"))
        };
        Ok(NewOrderRequest {
            is_id_made: self.client_oid.is_none(),
            client_order_id: self.client_oid.unwrap_or(made.0),
            symbol: symbol.text(),
            side: self.side,
            kind,
            price: self.price,
            // The exchange refuses what is above its limit, and names it.
            shares: u32::try_from(size).unwrap_or(u32::MAX),
            time_in_force,
            capacity: self.capacity,
            post_only: self.post_only,
            self_match: self.stp.map(self_match).transpose()?,
            self_match_group: self.self_match_group,
            stop_price,
            peak: peak.map(|peak| u32::try_from(peak).unwrap_or(u32::MAX)),
            seconds,
            ..NewOrderRequest::default()
        })
    }
}

/// What is wrong with size or price, in Coinbase's words where it has some.
fn cause(code: &str, terms: &Terms, spec: &SymbolSpec) -> Option<&'static str> {
    Some(match code {
        "price" => "price too precise",
        "fat_finger" if terms.price < spec.price_min => "price too small",
        "fat_finger" => "price too large",
        "quantity" if terms.shares.0 < spec.lot.max(1) => "size is too small",
        "quantity" if terms.shares.0 <= SHARES_MAX => "size is too precise",
        "quantity" | "shares_threshold" | "max_notional" => "size is too large",
        _ => return None,
    })
}

pub async fn place(
    State(trading): State<Arc<Trading>>,
    Extension(caller): Extension<Caller>,
    Extension(made): Extension<SignedId>,
    Input(new): Input<NewOrder>,
) -> Answer {
    let spec = trading.product(&new.product_id, |_, symbol| symbol.spec)?;
    let request = new.request(spec.symbol, made, trading.offers(), caller.gtc_lasts)?;
    match trading.place(&caller, &request).await {
        Ok(placed) => Ok(Json(order_json(&placed.order, &placed.answer))),
        Err(Refusal(mut problem, after)) => {
            let cause = request.terms().ok().and_then(|terms| cause(problem.code, &terms, &spec));
            if let Some(cause) = cause {
                problem.message = format!("{cause}: {}", problem.message);
            }
            Err(Refusal(problem, after))
        }
    }
}

/// Of which product a cancel is: behind the `?`, or in the body.
#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct OfProduct {
    product_id: Option<String>,
}

impl OfProduct {
    /// The symbol that this part of the request or the `other` names.
    fn symbol(&self, other: &OfProduct, trading: &Trading) -> Result<Option<Symbol>, Problem> {
        let symbol = |of: &OfProduct| {
            of.product_id
                .as_ref()
                .map(|id| trading.product(id, |_, symbol| symbol.spec.symbol))
                .transpose()
        };
        match (symbol(self)?, symbol(other)?) {
            (Some(one), Some(two)) if one != two => {
                Err(Problem::bad_request("product_id behind the ? is not that of the body"))
            }
            (one, two) => Ok(one.or(two)),
        }
    }
}

pub async fn cancel(
    State(trading): State<Arc<Trading>>,
    Extension(caller): Extension<Caller>,
    Path(id): Path<String>,
    Params(params): Params<OfProduct>,
    OptionalBody(body): OptionalBody<OfProduct>,
) -> Answer {
    let order = trading.find_to_cancel(&caller, &id).await?;
    let symbol = order.terms.symbol;
    if params.symbol(&body, &trading)?.is_some_and(|named| named != symbol) {
        let detail = format!(
            "product_id is not that of the order, which is in {symbol}. Nothing was canceled"
        );
        return Err(Problem::bad_request(detail).into());
    }
    let order = trading.cancel_order(&caller, order).await?;
    if order.status != Status::Canceled {
        return Err(trading.done(&order).into());
    }
    Ok(Json(trading.order_answer(&order)?.id.into()))
}

/// The same for a cancel of all orders. Coinbase has no `side`.
#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct OfOrders {
    product_id: Option<String>,
    side: Option<String>,
}

pub async fn cancel_all(
    State(trading): State<Arc<Trading>>,
    Extension(caller): Extension<Caller>,
    Params(params): Params<OfOrders>,
    OptionalBody(body): OptionalBody<OfOrders>,
) -> Result<Response, Refusal> {
    if params.side.as_ref().zip(body.side.as_ref()).is_some_and(|(one, two)| one != two) {
        return Err(Problem::bad_request("side behind the ? is not that of the body").into());
    }
    let side = params.side.or(body.side).as_deref().map(side).transpose()?;
    let [one, two] =
        [params.product_id, body.product_id].map(|product_id| OfProduct { product_id });
    let filter = OrderFilter { account: None, symbol: one.symbol(&two, &trading)?, side };
    Ok(trading.cancel_orders(&caller, filter).await?.answer(|ids| ids.ended).await)
}
