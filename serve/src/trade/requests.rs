//! What clients may ask about orders, and how their words are read. What the exchange checks is left to it.

use super::client_ids::is_client_id;
use crate::config::Capacity;
use crate::http::Problem;
use crate::records::accounts::{Lives, Order, Status, Terms};
use rialto::exchange::act::Prevention;
use rialto::types::*;
use rialto::wire::ouch::{Instructions, SelfMatch};
use serde::{Deserialize, Deserializer, de};
use serde_json::value::RawValue;
use serde_json::{Map, Value};
use utoipa::ToSchema;

/// A new order.
#[derive(Clone, Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewOrderRequest {
    /// Your own name for the order, 1 to 64 characters, never used before today. The same request again finds the same
    /// order.
    #[schema(
        example = "my-order-1",
        min_length = 1,
        max_length = 64,
        pattern = r"^[^\x00-\x1f\x7f-\x9f]+$"
    )]
    pub client_order_id: String,
    /// Symbol.
    #[schema(example = "ALPH", pattern = "^[!-~]{1,8}$")]
    pub symbol: String,
    /// `buy` or `sell`.
    #[schema(example = "buy", pattern = "^(buy|sell)$")]
    pub side: String,
    /// `limit` (default) or `market`.
    #[serde(rename = "type", default)]
    #[schema(example = "limit", pattern = "^(limit|market)$")]
    pub kind: Option<String>,
    /// Limit as text; left out for a market order.
    #[serde(default)]
    #[schema(example = "10.05", pattern = "^[0-9]+([.][0-9]+)?$")]
    pub price: Option<String>,
    /// Whole shares.
    #[serde(deserialize_with = "whole")]
    #[schema(example = 100, minimum = 1)]
    pub shares: u32,
    /// `day` (default of a limit order), `ioc` (default of a market order): what does not trade at once is canceled, or
    /// `fok`: all at once or nothing.
    #[serde(default)]
    #[schema(example = "day", pattern = "^(day|ioc|fok)$")]
    pub time_in_force: Option<String>,
    /// For whom your firm trades: `agency`, `principal` or `riskless`. The default is that of the API key.
    #[serde(default)]
    #[schema(example = "agency", pattern = "^(agency|principal|riskless)$")]
    pub capacity: Option<String>,
    /// True = the order must rest: the exchange cancels it if it would trade at once. For `day` orders only.
    #[serde(default)]
    #[schema(example = false)]
    pub post_only: Option<bool>,
    /// What happens if it meets a resting order of your firm: `none` they trade; `newest` the rest of this order is
    /// canceled; `oldest` the resting order; `both`; `decrement` both lose the shares of the smaller one. The default is
    /// that of the firm.
    #[serde(default)]
    #[schema(example = "newest", pattern = "^(none|newest|oldest|both|decrement)$")]
    pub self_match: Option<String>,
    /// The client gave no id, and the service made one.
    #[serde(skip)]
    pub is_id_made: bool,
}

/// Self-match prevention as the log has it, and as an order asks for it.
const PREVENTIONS: [(Prevention, SelfMatch); 5] = [
    (Prevention::None, SelfMatch::None),
    (Prevention::Newest, SelfMatch::Newest),
    (Prevention::Oldest, SelfMatch::Oldest),
    (Prevention::Both, SelfMatch::Both),
    (Prevention::Decrement, SelfMatch::Decrement),
];

impl NewOrderRequest {
    /// Post-only and self-match prevention of an order with these terms.
    pub fn instructions(&self, terms: &Terms) -> Result<Instructions, Problem> {
        let post_only = self.post_only == Some(true);
        if post_only && terms.lives != Some(Lives::Day) {
            return Err(Problem::bad_request(
                "post_only needs an order that can rest: a limit order for the day",
            ));
        }
        let mode = |text: &str| {
            let found = PREVENTIONS.iter().find(|(known, _)| known.text() == text);
            let detail =
                "self_match must be \"none\", \"newest\", \"oldest\", \"both\" or \"decrement\"";
            found.map(|(_, mode)| *mode).ok_or_else(|| Problem::bad_request(detail))
        };
        Ok(Instructions::new(post_only, self.self_match.as_deref().map(mode).transpose()?))
    }

    /// True when `order` may have been placed with this post-only and prevention. The log of a rejection has neither.
    pub fn may_have_instructed(&self, order: &Order) -> bool {
        let asked = (self.post_only == Some(true), self.self_match.as_deref());
        order.status == Status::Rejected
            || asked == (order.post_only(), order.prevention().map(Prevention::text))
    }

    /// The capacity, if the order names one.
    pub fn capacity(&self) -> Result<Option<Capacity>, Problem> {
        let fault = || Problem::bad_request(format!("capacity {}", Capacity::ALLOWED));
        self.capacity.as_deref().map(|text| Capacity::of(text).ok_or_else(fault)).transpose()
    }

    /// Reads the words; what the exchange checks is left to it.
    pub fn terms(&self) -> Result<Terms, Problem> {
        if !is_client_id(&self.client_order_id) {
            let detail =
                "client_order_id must have 1 to 64 characters, none of them a control character";
            return Err(Problem::bad_request(detail));
        }
        let symbol = symbol(&self.symbol)?;
        let side = side(&self.side)?;
        let price = match (self.kind.as_deref().unwrap_or("limit"), &self.price) {
            ("limit", Some(price)) => limit_price(price)?,
            ("limit", None) => return Err(Problem::bad_request("a limit order needs a price")),
            ("market", None) => Price::MARKET,
            ("market", Some(_)) => {
                return Err(Problem::bad_request("a market order has no price: leave it out"));
            }
            _ => return Err(Problem::bad_request("type must be \"limit\" or \"market\"")),
        };
        let is_market = price == Price::MARKET;
        let lives = match self.time_in_force.as_deref() {
            None if is_market => Lives::Immediate,
            None => Lives::Day,
            Some("day") if is_market => {
                let detail =
                    "a market order trades at once: time_in_force must be \"ioc\" or \"fok\"";
                return Err(Problem::bad_request(detail));
            }
            Some("day") => Lives::Day,
            Some("ioc") => Lives::Immediate,
            Some("fok") => Lives::FillOrKill,
            Some(_) => {
                let detail = "time_in_force must be \"day\", \"ioc\" or \"fok\"";
                return Err(Problem::bad_request(detail));
            }
        };
        let shares = Quantity(self.shares);
        Ok(Terms {
            symbol,
            side: Some(side),
            price,
            shares,
            lives: Some(lives),
            kind: Default::default(),
        })
    }
}

/// The fields of a stock client's request that the route does not read.
#[derive(Debug, Default, Deserialize)]
pub struct OtherFields(Map<String, Value>);

impl OtherFields {
    /// Refuses all of them by name, except those that are null, or ask for what `holds` without them.
    pub fn refuse(&self, holds: impl Fn(&str, &Value) -> bool) -> Result<(), Problem> {
        let asked = self.0.iter().filter(|(name, value)| !value.is_null() && !holds(name, value));
        let names: Vec<&str> = asked.map(|(name, _)| name.as_str()).collect();
        if names.is_empty() {
            return Ok(());
        }
        let names = names.join(", ");
        Err(Problem::bad_request(format!(
            "{names}: not offered here. Nothing was sent to the exchange"
        )))
    }
}

/// A whole number, also as `100.0`: that is an integer in JSON, and some programs write it so.
pub fn whole<'de, D: Deserializer<'de>, T: TryFrom<u64>>(deserializer: D) -> Result<T, D::Error> {
    let found = whole_or_none(deserializer)?;
    found.ok_or_else(|| de::Error::custom("a whole number is needed, not null"))
}

fn whole_or_none<'de, D: Deserializer<'de>, T: TryFrom<u64>>(
    deserializer: D,
) -> Result<Option<T>, D::Error> {
    let raw = Box::<RawValue>::deserialize(deserializer)?;
    if raw.get() == "null" {
        return Ok(None);
    }
    let number = parse_decimal(raw.get(), 0).and_then(|number| T::try_from(number).ok());
    let fault = || {
        let hint =
            if raw.get().starts_with('"') { ": write it without quotation marks" } else { "" };
        de::Error::custom(format!("{} is no whole number in range{hint}", raw.get()))
    };
    number.map(Some).ok_or_else(fault)
}

pub fn symbol(text: &str) -> Result<Symbol, Problem> {
    let symbol = Symbol::new(text).filter(|symbol| !symbol.is_blank());
    symbol.ok_or_else(|| {
        let detail = format!("there is no symbol {text:?}; GET /v1/symbols lists them");
        Problem::bad_request(detail)
    })
}

pub fn side(text: &str) -> Result<Side, Problem> {
    match text {
        "buy" => Ok(Side::Buy),
        "sell" => Ok(Side::Sell),
        _ => Err(Problem::bad_request("side must be \"buy\" or \"sell\"")),
    }
}

pub fn limit_price(text: &str) -> Result<Price, Problem> {
    parse_price(text).filter(|price| price.0 > 0).ok_or_else(|| {
        let detail = "price must be a text such as \"10.05\": above 0, with 4 decimals at most, at most 199999.99";
        Problem::bad_request(detail)
    })
}

/// What to change. What is left out stays.
#[derive(Clone, Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct ChangeRequest {
    /// New limit as text.
    #[serde(default)]
    #[schema(example = "10.06", pattern = "^[0-9]+([.][0-9]+)?$")]
    pub price: Option<String>,
    /// Shares wanted, executed ones included.
    #[serde(default, deserialize_with = "whole_or_none")]
    #[schema(example = 80)]
    pub shares: Option<u32>,
    /// Another name for the order. With it the change always makes a new order; the names before it name that one too.
    #[serde(default)]
    pub client_order_id: Option<String>,
}
