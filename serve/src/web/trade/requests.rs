//! What clients may ask about orders, and how their words are read. What the exchange checks is left to it.

use super::client_ids::is_client_id;
use super::kinds::refuse_by_name;
use crate::config::Capacity;
use crate::live::records::accounts::{Kind, Lifetime, Order, Status, Terms};
use crate::web::http::Problem;
use rialto_base::types::conflicts::{Asked, Conflict};
use rialto_base::types::text::date_days;
use rialto_base::types::*;
use rialto_base::wire::ouch::{Instructions, SelfMatch};
use rialto_exchange::act::Prevention;
use rialto_replay::tracker::short_mark;
use serde::{Deserialize, Deserializer, de};
use serde_json::value::RawValue;
use serde_json::{Map, Value};
use utoipa::ToSchema;

/// A new order.
#[derive(Clone, Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewOrderRequest {
    /// Your own name for the order, 1 to 64 characters, not used today or on the last five trading days. The same request
    /// again never makes a second order.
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
    /// `limit` (default), `market`, `stop` or `stop_limit`. A stop waits, unseen, for a trade at `stop_price` or beyond, and
    /// then is a market or a limit order. `GET /v1/limits` says which kinds the venue offers.
    #[serde(rename = "type", default)]
    #[schema(example = "limit", pattern = "^(limit|market|stop|stop_limit)$")]
    pub kind: Option<String>,
    /// Limit as text; left out for a market order and for `stop`.
    #[serde(default)]
    #[schema(example = "10.05", pattern = "^[0-9]+([.][0-9]+)?$")]
    pub price: Option<String>,
    /// Whole shares.
    #[serde(deserialize_with = "whole")]
    #[schema(example = 100, minimum = 1)]
    pub shares: u32,
    /// `day` (default of a limit order), `ioc` (default of a market order): what does not trade at once is canceled, or
    /// `fok`: all at once or nothing. `gtt`: for `seconds`. `gtc`: also on later days. `on_open`: only for the auction of the
    /// opening or re-opening call that runs. `on_close`: only for the closing auction. A market order in a call is by default
    /// one for its auction.
    #[serde(default)]
    #[schema(example = "day", pattern = "^(day|ioc|fok|gtt|gtc|on_open|on_close)$")]
    pub time_in_force: Option<String>,
    /// For whom your firm trades: `agency`, `principal` or `riskless`. The default is that of the API key.
    #[serde(default)]
    #[schema(example = "agency", pattern = "^(agency|principal|riskless)$")]
    pub capacity: Option<String>,
    /// True = the order must rest: the exchange cancels it if it would trade at once. For `day`, `gtt` and `gtc` only.
    #[serde(default)]
    #[schema(example = false)]
    pub post_only: Option<bool>,
    /// What happens if it meets a resting order of your firm: `none` they trade; `newest` the rest of this order is
    /// canceled; `oldest` the resting order; `both`; `decrement` both lose the shares of the smaller one. The default is
    /// that of the firm.
    #[serde(default)]
    #[schema(example = "newest", pattern = "^(none|newest|oldest|both|decrement)$")]
    pub self_match: Option<String>,
    /// Its group for self-match prevention, 1 or 2 characters. Orders of your firm that name the same group do not trade with each
    /// other. Orders of one account are always one group.
    #[serde(default)]
    #[schema(pattern = "^[!-~]{1,2}$")]
    pub self_match_group: Option<String>,
    /// Of `stop` and `stop_limit`, as text.
    #[serde(default)]
    #[schema(pattern = "^[0-9]+([.][0-9]+)?$")]
    pub stop_price: Option<String>,
    /// Makes it an iceberg: others see so many shares at a time. At least 1/50 of `shares`.
    #[serde(default, deserialize_with = "whole_or_none")]
    #[schema(minimum = 1)]
    pub peak: Option<u32>,
    /// True = nobody else sees the order. It trades after the shown orders of its price.
    #[serde(default)]
    pub hidden: Option<bool>,
    /// Of `gtt`: it is canceled so many seconds after its entry, or when the day ends. The time must end before the market opens again.
    #[serde(default, deserialize_with = "whole_or_none")]
    #[schema(minimum = 1, maximum = 86399)]
    pub seconds: Option<u32>,
    /// Of `gtc`: its last trading date, such as `2026-12-23`. The default is the latest that the venue allows.
    #[serde(default)]
    #[schema(format = Date)]
    pub last_date: Option<String>,
    /// Marks a sell as a short sale: `short`, or `exempt` if the price test does not apply to it. The account must hold the
    /// shares.
    #[serde(default)]
    #[schema(pattern = "^(short|exempt)$")]
    pub short: Option<String>,
    /// The client gave no id, and the service made one.
    #[serde(skip)]
    pub is_id_made: bool,
}

/// Seconds to live at most.
pub const SECONDS_MAX: u32 = 86_399;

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
        if (Asked { post_only, ..asked(terms) }).has(Conflict::PostOnly) {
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
        let group = |text| {
            let detail =
                "self_match_group must be 1 or 2 characters of printable ASCII, without blanks";
            SelfMatchGroup::named(text).ok_or_else(|| Problem::bad_request(detail))
        };
        let mut instructions =
            Instructions::new(post_only, self.self_match.as_deref().map(mode).transpose()?);
        instructions.group = self.self_match_group.as_deref().map(group).transpose()?;
        Ok(instructions)
    }

    /// What `time_in_force`, `seconds` and `last_date` say together.
    fn lifetime(&self, is_market: bool) -> Result<Lifetime, &'static str> {
        let word = self.time_in_force.as_deref().unwrap_or(if is_market { "ioc" } else { "day" });
        match (word, self.seconds, self.last_date.as_deref()) {
            ("day", None, None) => Ok(Lifetime::Day),
            ("ioc", None, None) => Ok(Lifetime::Immediate),
            ("fok", None, None) => Ok(Lifetime::FillOrKill),
            ("gtc", None, None) => Ok(Lifetime::TillCanceled),
            ("on_open", None, None) => Ok(Lifetime::OnOpen),
            ("on_close", None, None) => Ok(Lifetime::OnClose),
            ("gtt", Some(seconds @ 1..=SECONDS_MAX), None) => Ok(Lifetime::Seconds(seconds)),
            ("gtt", _, None) => Err("time_in_force gtt needs seconds, 1 to 86399"),
            ("gtc", None, Some(date)) => {
                let days = date_days(date).and_then(|days| u32::try_from(days).ok());
                days.filter(|days| *days > 0)
                    .map(Lifetime::Date)
                    .ok_or("last_date must look like 2026-03-09")
            }
            (_, None, None) => Err(
                "time_in_force must be \"day\", \"ioc\" or \"fok\", or where offered \"gtt\", \"gtc\", \
                 \"on_open\" or \"on_close\"",
            ),
            _ => Err("seconds belongs to time_in_force gtt, and last_date to gtc"),
        }
    }

    /// True when `order` may have been placed with this post-only and prevention. The log of a rejection has neither.
    pub fn may_have_instructed(&self, order: &Order) -> bool {
        let asked = (self.post_only == Some(true), self.self_match.as_deref());
        order.status == Status::Rejected
            || asked == (order.post_only(), order.prevention().map(Prevention::text))
                && self.self_match_group == order.group.map(|group| group.text())
    }

    /// True for a market order that names no time in force: in a call it is one for the auction.
    pub fn may_join_auction(&self) -> bool {
        self.kind.as_deref() == Some("market") && self.time_in_force.is_none()
    }

    /// The capacity, if the order names one.
    pub fn capacity(&self) -> Result<Option<Capacity>, Problem> {
        let fault = || Problem::bad_request(format!("capacity {}", Capacity::ALLOWED));
        self.capacity.as_deref().map(|text| Capacity::of(text).ok_or_else(fault)).transpose()
    }

    /// The mark of an order with this side.
    fn short(&self, side: Side) -> Result<Option<ShortMark>, Problem> {
        let Some(word) = &self.short else { return Ok(None) };
        match (short_mark(word), side) {
            (None, _) => Err(Problem::bad_request("short must be \"short\" or \"exempt\"")),
            (_, Side::Buy) => Err(Problem::bad_request("short needs the side \"sell\"")),
            (mark, Side::Sell) => Ok(mark),
        }
    }

    /// Peak, stop price and display.
    fn conditions(&self, is_stop: bool) -> Result<Kind, Problem> {
        let stop = match (is_stop, &self.stop_price) {
            (true, Some(price)) => named_price("stop_price", price)?,
            (true, None) => return Err(Problem::bad_request("a stop order needs a stop_price")),
            (false, Some(_)) => {
                return Err(Problem::bad_request(
                    "stop_price needs the type \"stop\" or \"stop_limit\"",
                ));
            }
            (false, None) => Price(0),
        };
        if self.peak == Some(0) {
            return Err(Problem::bad_request("peak must be above 0; to show nothing, use hidden"));
        }
        Ok(Kind { peak: Quantity(self.peak.unwrap_or(0)), stop, hidden: self.hidden == Some(true) })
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
        let kind = self.kind.as_deref().unwrap_or("limit");
        let price = match (kind, &self.price) {
            ("limit" | "stop_limit", Some(price)) => limit_price(price)?,
            ("limit" | "stop_limit", None) => {
                return Err(Problem::bad_request("a limit order needs a price"));
            }
            ("market" | "stop", None) => Price::MARKET,
            ("market" | "stop", Some(_)) => {
                return Err(Problem::bad_request("a market order has no price: leave it out"));
            }
            _ => {
                return Err(Problem::bad_request(
                    "type must be \"limit\" or \"market\", or where offered \"stop\" or \"stop_limit\"",
                ));
            }
        };
        let is_stop = kind.starts_with("stop");
        let is_market = price == Price::MARKET && !is_stop;
        let lifetime = self.lifetime(is_market).map_err(Problem::bad_request)?;
        let (shares, kind) = (Quantity(self.shares), self.conditions(is_stop)?);
        let short = self.short(side)?;
        let terms = Terms {
            symbol,
            side: Some(side),
            price,
            shares,
            lifetime: Some(lifetime),
            kind,
            short,
        };
        // The other conflicts are the exchange's to reject, so that the order and its reason are on record.
        Err(Problem::bad_request(match asked(&terms) {
            asked if asked.has(Conflict::Market) => {
                "a market order trades at once: time_in_force must be \"ioc\" or \"fok\""
            }
            asked if is_stop && asked.has(Conflict::Immediate) => {
                "a stop order waits: its time_in_force cannot be ioc or fok"
            }
            _ => return Ok(terms),
        }))
    }
}

/// What an order with these terms asks for, except post-only.
fn asked(&Terms { price, lifetime, kind, .. }: &Terms) -> Asked {
    Asked {
        market: price == Price::MARKET,
        immediate: matches!(lifetime, Some(Lifetime::Immediate | Lifetime::FillOrKill)),
        fill_or_kill: lifetime == Some(Lifetime::FillOrKill),
        good_till: matches!(
            lifetime,
            Some(Lifetime::Seconds(_) | Lifetime::Date(_) | Lifetime::TillCanceled)
        ),
        auction: matches!(lifetime, Some(Lifetime::OnOpen | Lifetime::OnClose)),
        post_only: false,
        hidden: kind.hidden,
        iceberg: kind.peak.0 != 0,
        stop: kind.stop.0 != 0,
    }
}

/// The fields of a stock client's request that the route does not read.
#[derive(Debug, Default, Deserialize)]
pub struct OtherFields(Map<String, Value>);

impl OtherFields {
    /// Refuses all of them by name, except those that are null, or ask for what `holds` without them.
    pub fn refuse(&self, holds: impl Fn(&str, &Value) -> bool) -> Result<(), Problem> {
        let asked = self.0.iter().filter(|(name, value)| !value.is_null() && !holds(name, value));
        refuse_by_name(&asked.map(|(name, _)| name.as_str()).collect::<Vec<&str>>())
    }

    /// The text or number of a field that the route reads only if `is_offered`. Otherwise it stays, and is refused.
    pub fn take(&mut self, name: &str, is_offered: bool) -> Option<String> {
        let value = is_offered.then(|| self.0.remove(name))?.filter(|value| !value.is_null())?;
        Some(value.as_str().map_or_else(|| value.to_string(), String::from))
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
    named_price("price", text)
}

pub fn named_price(name: &str, text: &str) -> Result<Price, Problem> {
    parse_price(text).filter(|price| price.0 > 0).ok_or_else(|| {
        Problem::bad_request(format!(
            "{name} must be a text such as \"10.05\": above 0, with 4 decimals at most, at most 199999.99"
        ))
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

impl ChangeRequest {
    /// True if `shares` may be the total that a change of an earlier day has given `order`. That total included executions which
    /// today's does not. A change with a client order id is recognised by that id.
    pub fn may_repeat_an_earlier_day(&self, order: &Order) -> bool {
        let added = self.shares.map_or(0, |shares| shares.saturating_sub(order.shares.0));
        self.client_order_id.is_none()
            && order.is_open()
            && (1..=order.executed_before.0).contains(&added)
    }
}
