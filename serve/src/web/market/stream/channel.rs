//! What a client can ask of a stream.

use crate::config::DataLevel;
use crate::live::records::market::Resolution;
use crate::web::http::Problem;
use crate::web::market::routes::resolution;
use rialto_base::types::Symbol;
use serde::Deserialize;
use serde_json::Value;

/// Something that is sent again and again. Symbols are named, as their locates change with the day.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Channel {
    /// A symbol's book.
    Book(Symbol),
    /// The best price levels of its book, so many of each side: for those who may not see more.
    Top(Symbol, usize),
    /// Its trades.
    Trades(Symbol),
    /// Its candles.
    Candles(Symbol, Resolution),
    /// Figures of all symbols.
    Statistics,
    /// Exchange and market.
    Status,
}

impl Channel {
    /// Its name.
    pub fn name(self) -> &'static str {
        match self {
            Channel::Book(_) | Channel::Top(..) => "book",
            Channel::Trades(_) => "trades",
            Channel::Candles(..) => "candles",
            Channel::Statistics => "statistics",
            Channel::Status => "status",
        }
    }

    /// Its symbol.
    pub fn symbol(self) -> Option<Symbol> {
        match self {
            Channel::Book(symbol)
            | Channel::Top(symbol, _)
            | Channel::Trades(symbol)
            | Channel::Candles(symbol, _) => Some(symbol),
            Channel::Statistics | Channel::Status => None,
        }
    }

    /// While it keeps changing, it has a message in every so many of the hub's ticks.
    pub fn period(self) -> u64 {
        match self {
            Channel::Book(_) | Channel::Top(..) | Channel::Trades(_) | Channel::Candles(..) => 1,
            Channel::Statistics => 5,
            Channel::Status => 10,
        }
    }

    /// Messages that it can have at once, after it has been quiet for as many periods.
    pub fn burst(self) -> u64 {
        if self.period() == 1 { 10 } else { 1 }
    }

    /// The same for somebody who may see `level`.
    pub fn seen_at(self, level: DataLevel) -> Channel {
        match self {
            Channel::Book(symbol) | Channel::Top(symbol, _) => match level.depth() {
                usize::MAX => Channel::Book(symbol),
                depth => Channel::Top(symbol, depth),
            },
            other => other,
        }
    }

    /// The level of what it tells; `None` = no market data.
    pub fn level(self) -> Option<DataLevel> {
        match self {
            Channel::Book(_) => Some(DataLevel::Levels),
            Channel::Top(_, depth) => Some(DataLevel::of_depth(depth)),
            Channel::Trades(_) | Channel::Candles(..) | Channel::Statistics => {
                Some(DataLevel::Best)
            }
            Channel::Status => None,
        }
    }
}

/// What a client has of a channel.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Known {
    /// Trading day.
    pub day: String,
    /// Event through which it knows it.
    pub seq: u64,
}

/// A request that market data understands.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Request {
    /// From now on, behind what is known.
    Subscribe(Channel, Option<Known>),
    /// No more.
    Unsubscribe(Channel),
}

#[derive(Deserialize)]
struct Fields {
    op: String,
    channel: Option<String>,
    symbol: Option<String>,
    resolution: Option<String>,
    after: Option<u64>,
    day: Option<String>,
}

impl Request {
    /// Reads a message. `None` = perhaps somebody else's: another `op` or `channel`.
    pub fn of(value: &Value) -> Result<Option<Request>, Problem> {
        let fields = Fields::deserialize(value).map_err(|error| {
            let detail = format!("a request looks like {EXAMPLE}; {error}");
            Problem::bad_request(detail)
        })?;
        if !matches!(fields.op.as_str(), "subscribe" | "unsubscribe") {
            return Ok(None);
        }
        let symbol = || {
            let name = fields.symbol.as_deref();
            let missing = || Problem::bad_request("this channel needs a symbol");
            let unknown = || Problem::not_found("unknown_symbol", "there is no such symbol");
            name.ok_or_else(missing).and_then(|name| Symbol::new(name).ok_or_else(unknown))
        };
        let channel = match fields.channel.as_deref() {
            Some("book") => Channel::Book(symbol()?),
            Some("trades") => Channel::Trades(symbol()?),
            Some("candles") => {
                let resolution = resolution(fields.resolution.as_deref().unwrap_or("1m"))?;
                Channel::Candles(symbol()?, resolution)
            }
            Some("statistics") => Channel::Statistics,
            Some("status") => Channel::Status,
            _ => return Ok(None),
        };
        // Numbers start anew each day: without its day a number says nothing.
        let known = fields.day.zip(fields.after).map(|(day, seq)| Known { day, seq });
        Ok(Some(match fields.op.as_str() {
            "subscribe" => Request::Subscribe(channel, known),
            _ => Request::Unsubscribe(channel),
        }))
    }

    /// The symbol that is subscribed.
    pub fn symbol(&self) -> Option<Symbol> {
        match self {
            Request::Subscribe(channel, _) => channel.symbol(),
            Request::Unsubscribe(_) => None,
        }
    }

    /// Why a request that nobody knows is refused.
    pub fn unknown(value: &Value) -> Problem {
        match value["op"].as_str() {
            Some("subscribe" | "unsubscribe") => Problem::not_found(
                "unknown_channel",
                "channel must be book, trades, candles, statistics or status here",
            ),
            _ => Problem::bad_request(format!("op must be subscribe or unsubscribe: {EXAMPLE}")),
        }
    }
}

const EXAMPLE: &str = r#"{"op":"subscribe","channel":"book","symbol":"ALPH"}"#;

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn a_book_is_as_deep_as_its_viewer_may_see() {
        let alph = Symbol::new("ALPH").unwrap();
        for level in DataLevel::ALL {
            let seen = Channel::Book(alph).seen_at(level);
            assert_eq!(seen.level(), Some(level.min(DataLevel::Levels)));
            assert_eq!(seen.seen_at(DataLevel::Orders), Channel::Book(alph));
        }
        assert_eq!(Channel::Trades(alph).seen_at(DataLevel::Best), Channel::Trades(alph));
    }

    #[test]
    fn requests_are_read_or_refused_with_a_reason() {
        let alph = Symbol::new("ALPH").unwrap();
        let read = |value| Request::of(&value);
        let book =
            json!({"op": "subscribe", "channel": "book", "symbol": "ALPH", "after": 7, "day": "d"});
        let known = Some(Known { day: "d".into(), seq: 7 });
        assert_eq!(read(book), Ok(Some(Request::Subscribe(Channel::Book(alph), known))));
        let minutes = Channel::Candles(alph, Resolution::of("1m").unwrap());
        let candles = json!({"op": "unsubscribe", "channel": "candles", "symbol": "ALPH"});
        assert_eq!(read(candles), Ok(Some(Request::Unsubscribe(minutes))));
        let number = json!({"op": "subscribe", "channel": "status", "after": 7});
        assert_eq!(read(number), Ok(Some(Request::Subscribe(Channel::Status, None))));
        assert_eq!(read(json!({"op": "login", "key": "k"})), Ok(None));
        assert_eq!(read(json!({"op": "subscribe", "channel": "orders"})), Ok(None));
        for bad in [
            json!(1),
            json!({"op": 1}),
            json!({"op": "subscribe", "channel": "book"}),
            json!({"op": "subscribe", "channel": "book", "symbol": "MUCHTOOLONG"}),
            json!({"op": "subscribe", "channel": "candles", "symbol": "A", "resolution": "2m"}),
            json!({"op": "subscribe", "channel": "book", "symbol": "A", "after": -1}),
        ] {
            assert!(read(bad.clone()).is_err(), "{bad}");
        }
    }
}
