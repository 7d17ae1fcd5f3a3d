//! The answers of market data, as JSON.

use super::figures::SymbolState;
use crate::common::values::{Day, Money, Time};
use crate::live::records::TradingState;
use crate::live::records::market::{Book, Call, Candle, Cross, Halt, Level, Trade};
use rialto_base::types::{Price, Side};
use rialto_control::admin::short_test_text;
use rialto_exchange::genesis::SymbolSpec;
use serde::Serialize;
use utoipa::openapi::RefOr;
use utoipa::openapi::schema::{ArrayBuilder, ArrayItems, ObjectBuilder, Schema, Type};
use utoipa::{PartialSchema, ToSchema};

/// Where exchange and market stand.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct Status {
    /// `running`, `starting`, `not running` or `ended`.
    pub exchange: &'static str,
    /// `open`, `closed`, `halted`, `cancels only`, `call`: all symbols collect orders for auctions, or `interrupted`: the
    /// market has not closed, but the exchange is down.
    pub market: &'static str,
    /// Since when the market is so; null when that is not known.
    pub since: Option<Time>,
    /// While an operator or a circuit breaker has halted the whole market, also outside its hours; else null.
    pub halt: Option<HaltInfo>,
    /// Only if the day has reached a level of the circuit breakers: the highest one, 1 to 3.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub breaker_level: Option<u8>,
    /// Only while `market` is `halted`: whether orders can be canceled.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cancels: Option<bool>,
    /// Event that last added a symbol or changed a price band; 0 = none did today. Then read `/v1/symbols` again.
    pub symbols_seq: u64,
    /// Event that last changed a symbol's `next_day`; 0 = none did today. Then read `/v1/symbols` again.
    pub next_day_seq: u64,
    /// Name of the trading day; null until one has been read.
    pub day: Option<String>,
    /// Event through which all answers hold.
    pub seq: u64,
    /// Time of that event.
    pub time: Option<Time>,
    /// Events that the exchange has written and this program has not read yet.
    pub behind_records: u64,
    /// Age of the newest event that was read, in ms; 0 when all were.
    pub behind_ms: u64,
    /// True where this address takes orders too.
    pub trading: bool,
    /// Release of this program.
    pub version: &'static str,
    /// Name of the venue; null until a day has been read.
    pub venue: Option<String>,
    /// How deep you see the books: `L1`, `L2-5`, `L2-10`, `L2` or `L3`. Not in the stream.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub level: Option<&'static str>,
    /// How old the market data is that you get; 0 = live. Not in the stream.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub delay_seconds: Option<u32>,
    /// Only beside a node of a cluster.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cluster: Option<Cluster>,
}

/// A halt by an operator or a circuit breaker. Orders can be canceled, and nothing trades.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct HaltInfo {
    /// The operator's words, perhaps none. Plain text: escape it before you put it into HTML.
    pub reason: String,
    /// Reason code of ITCH, such as `T1`; null if the operator gave none.
    pub code: Option<String>,
    /// When the operator halted it, perhaps on an earlier day; null when that is not known.
    pub since: Option<Time>,
}

impl From<Halt> for HaltInfo {
    fn from(Halt { since, code, why }: Halt) -> HaltInfo {
        let code = (!code.is_blank()).then(|| code.text());
        HaltInfo { reason: why, code, since: (since.0 > 0).then_some(Time(since)) }
    }
}

/// The cluster as this host's node sees it. All but `active` is null while that node is down or has no open day.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct Cluster {
    /// True while this host takes orders and sends the feeds of levels.
    pub active: bool,
    /// Id of this host's node.
    pub node: Option<u8>,
    /// Id of the leader; null when there is none.
    pub leader: Option<u8>,
    /// `full`, `no-spare`, `cancels-only`, `halted` or `no-leader`.
    pub level: Option<String>,
}

/// The venue's hours today.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct Hours {
    /// Time zone of the venue, such as `America/New_York`.
    pub zone: Option<String>,
    /// The time here.
    pub now: Time,
    /// As `market` of `/v1/status`.
    pub state: &'static str,
    /// When the market opens today, in local time; null = with the exchange's start.
    pub opens: Option<String>,
    /// When it closes; null = not by itself.
    pub closes: Option<String>,
    /// When the trading day ends.
    pub ends: Option<String>,
    /// What comes next.
    pub next: Option<Next>,
    /// Telephone of the exchange's desk.
    pub desk: Option<String>,
}

/// The next change of the market.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct Next {
    /// When, in local time.
    pub at: String,
    /// Such as `the market closes`.
    pub what: String,
}

/// All symbols of the day.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct Symbols {
    /// Name of the trading day.
    pub day: String,
    /// Event through which this holds.
    pub seq: u64,
    /// In the order of their stock locates.
    pub symbols: Vec<SymbolInfo>,
}

/// Rules of a symbol.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct SymbolInfo {
    /// Name.
    pub symbol: String,
    /// The company's name; null if the venue has given none. Plain text: escape it before you put it into HTML.
    pub company: Option<String>,
    /// The company's lasting id, which a rename does not change. Null on a day that a release before 0.5.0 has begun.
    pub company_id: Option<u32>,
    /// Orders have a multiple of so many shares.
    pub lot: u32,
    /// Lowest limit price.
    pub price_min: Money,
    /// Highest limit price.
    pub price_max: Money,
    /// True if those two are the ends of a band around the day's reference price.
    pub has_band: bool,
    /// Market orders trade at most this far from the best opposite price.
    pub protection: Money,
    /// If not null, they also stop this many per cent from that price, or five price steps from it if that is further.
    #[schema(example = "10")]
    pub protection_percent: Option<String>,
    /// Price steps.
    pub ticks: Vec<Tick>,
    /// `open`, `call`, `halted`, `cancels only` or `closed`.
    pub state: &'static str,
    /// While an operator has halted the symbol, or else the whole market; else null.
    pub halt: Option<HaltInfo>,
    /// True while an operator holds the symbol in a call: its auction waits until the operator ends the call. Also during a halt.
    pub held: bool,
    /// The price test for short sales: `off`; `started` today, so it also applies on the next trading day; or it `continues`
    /// from the trading day before, and ends with this one.
    #[schema(example = "off")]
    pub short_test: &'static str,
    /// What operators have announced for the next trading day; null if nothing changes.
    pub next_day: Option<NextDay>,
}

/// What happens to a symbol when the next trading day begins.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct NextDay {
    /// Its name from then on; null if it is delisted.
    pub symbol: Option<String>,
    /// Shares that `split_old` shares become.
    pub split_new: u32,
    /// Equal to `split_new` without a split.
    pub split_old: u32,
    /// Cash for each share that is held at the close: a dividend, and the payment of a delisting.
    pub per_share: Money,
}

impl NextDay {
    /// `None` if nothing changes.
    pub fn of(listing: &rialto_exchange::roster::Listing) -> Option<NextDay> {
        listing.next_day_text().map(|_| NextDay {
            symbol: (!listing.next_name.is_blank()).then(|| listing.next_name.text()),
            split_new: listing.split.0,
            split_old: listing.split.1,
            per_share: Money((listing.dividend.0 + listing.payout.0).into()),
        })
    }
}

/// A price step.
#[derive(Clone, Copy, Debug, Serialize, ToSchema)]
pub struct Tick {
    /// Lowest price that has it.
    pub from: Money,
    /// Prices are multiples of this, up to the next step.
    pub tick: Money,
}

/// Figures of all symbols.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct AllStatistics {
    /// Name of the trading day.
    pub day: String,
    /// Event through which this holds.
    pub seq: u64,
    /// In the order of their stock locates.
    pub statistics: Vec<SymbolStatistics>,
}

/// Figures of one symbol.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct OneStatistics {
    /// Name of the trading day.
    pub day: String,
    /// Event through which this holds.
    pub seq: u64,
    /// The symbol's.
    pub statistics: SymbolStatistics,
}

/// Figures of a symbol since the day's begin. What is not known, or not there, is null.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct SymbolStatistics {
    /// Name.
    pub symbol: String,
    /// `open`, `call`, `halted`, `cancels only` or `closed`.
    pub state: &'static str,
    /// While an operator has halted the symbol, or else the whole market; else null.
    pub halt: Option<HaltInfo>,
    /// True while an operator holds the symbol in a call: its auction waits until the operator ends the call. Also during a halt.
    pub held: bool,
    /// The price test for short sales: `off`; `started` today, so it also applies on the next trading day; or it `continues`
    /// from the trading day before, and ends with this one.
    #[schema(example = "off")]
    pub short_test: &'static str,
    /// The price of record: that of the last trade, unless that was a self-match or an operator has set a price.
    pub last: Option<Money>,
    /// `last` less `previous_close`.
    #[schema(example = "-0.25")]
    pub change: Option<String>,
    /// The same in per cent of `previous_close`, two decimals.
    #[schema(example = "-1.20")]
    pub change_percent: Option<String>,
    /// Last price before today, after splits and dividends; or the reference price that the operator has set in its place.
    pub previous_close: Option<Money>,
    /// First price.
    pub open: Option<Money>,
    /// Highest price.
    pub high: Option<Money>,
    /// Lowest price.
    pub low: Option<Money>,
    /// Shares traded.
    pub volume: u64,
    /// Cash that changed hands.
    pub turnover: Money,
    /// Trades.
    pub trades: u64,
    /// Best price of buyers.
    pub bid: Option<Money>,
    /// Shares there.
    pub bid_shares: Option<u64>,
    /// Best price of sellers.
    pub ask: Option<Money>,
    /// Shares there.
    pub ask_shares: Option<u64>,
    /// Only during a call. `bid` may then be above `ask`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub call: Option<CallInfo>,
    /// Only for a symbol that trades only in auctions: true.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub auctions_only: Option<bool>,
    /// Only for such a symbol, while an auction is planned: its earliest time. It may come some seconds later, or be extended.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next_auction: Option<Time>,
    /// Only after an opening auction with trades: its price.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub opening_price: Option<Money>,
    /// Only after the symbol has traded and closed: the official closing price.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub closing_price: Option<Money>,
}

/// What the auction of a call would be now. It changes once a second at most.
#[derive(Clone, Copy, Debug, Serialize, ToSchema)]
pub struct CallInfo {
    /// `opening`, `closing`, or `reopening` for any auction in between; null for up to a second after the call has begun.
    pub auction: Option<&'static str>,
    /// The indicative price; null when nothing would trade.
    pub price: Option<Money>,
    /// Shares that would trade.
    pub volume: u64,
    /// Shares of one side that accept the price and would not trade.
    pub surplus: u64,
    /// That side, `buy` or `sell`; null without a surplus.
    pub surplus_side: Option<&'static str>,
    /// After a pause by the moving band: the call is extended if the price is below this. Else null.
    pub collar_low: Option<Money>,
    /// The same if it is above this.
    pub collar_high: Option<Money>,
    /// How often the call was extended.
    pub extensions: u8,
}

impl From<Call> for CallInfo {
    fn from(call: Call) -> CallInfo {
        CallInfo {
            auction: call.cross.map(Cross::text),
            price: call.price.map(Money::from),
            volume: call.paired,
            surplus: call.surplus,
            surplus_side: call.surplus_side.map(side_text),
            collar_low: call.collars.map(|(low, _)| low.into()),
            collar_high: call.collars.map(|(_, high)| high.into()),
            extensions: call.extensions,
        }
    }
}

/// A level of a book: price, shares, orders.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize)]
pub struct Row(pub Money, pub u64, pub u32);

/// Three values, each of its own type: a derived schema does not say that.
impl PartialSchema for Row {
    fn schema() -> RefOr<Schema> {
        let value = |kind| Schema::from(ObjectBuilder::new().schema_type(kind).build());
        let row = ArrayBuilder::new()
            .description(Some("Price, shares, orders"))
            .prefix_items([value(Type::String), value(Type::Integer), value(Type::Integer)])
            .items(ArrayItems::False)
            .min_items(Some(3))
            .examples([serde_json::json!(["10.04", 300, 2])]);
        row.into()
    }
}

impl ToSchema for Row {}

impl From<(Price, Level)> for Row {
    fn from((price, level): (Price, Level)) -> Row {
        Row(price.into(), level.shares, level.orders)
    }
}

/// A symbol's book by price.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct BookAnswer {
    /// Name.
    pub symbol: String,
    /// Name of the trading day.
    pub day: String,
    /// Event through which this holds.
    pub seq: u64,
    /// Time of that event.
    pub time: Time,
    /// Buyers, best first: price, shares, orders.
    pub bids: Vec<Row>,
    /// Sellers, best first.
    pub asks: Vec<Row>,
}

/// Trades of a symbol.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct Trades {
    /// Name.
    pub symbol: String,
    /// Name of the trading day.
    pub day: String,
    /// Event through which this holds.
    pub seq: u64,
    /// Newest first.
    pub trades: Vec<TradeInfo>,
    /// `cursor` of the next page; null when this is the last one.
    pub next: Option<String>,
    /// Only if true: older rows may be missing, because this host lacks their days. With `store = false`: rows of today.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schema(required = false)]
    pub truncated: bool,
}

/// A trade.
#[derive(Clone, Copy, Debug, Serialize, ToSchema)]
pub struct TradeInfo {
    /// Match number of the day.
    #[serde(rename = "match")]
    pub match_number: u64,
    /// Its event.
    pub seq: u64,
    /// When.
    pub time: Time,
    /// Price.
    pub price: Money,
    /// Shares.
    pub shares: u32,
    /// `buy` or `sell`: who came and traded with an order that was there. `none` in an auction, and with a hidden order.
    pub aggressor: &'static str,
    /// Its trading day.
    pub day: Day,
    /// No other trade of any day has it.
    pub id: u64,
    /// Only if an auction made it: `opening`, `reopening` or `closing`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub auction: Option<&'static str>,
    /// Only if true: an operator has taken it back. It counts in no candle and no statistics.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schema(required = false)]
    pub busted: bool,
}

/// Candles of a symbol.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct CandlesAnswer {
    /// Name.
    pub symbol: String,
    /// Name of the trading day.
    pub day: String,
    /// Event through which this holds.
    pub seq: u64,
    /// Length of a candle.
    pub resolution: &'static str,
    /// Oldest first. Where nothing traded there is none.
    pub candles: Vec<CandleInfo>,
    /// `end` of the request for the older ones; null when there are none.
    pub next: Option<Time>,
    /// Only if true: older rows may be missing, because this host lacks their days. With `store = false`: rows of today.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schema(required = false)]
    pub truncated: bool,
}

/// A candle.
#[derive(Clone, Copy, Debug, Serialize, ToSchema)]
pub struct CandleInfo {
    /// Its first moment; of a day, the midnight of its date in the venue's zone.
    pub start: Time,
    /// First price.
    pub open: Money,
    /// Highest price.
    pub high: Money,
    /// Lowest price.
    pub low: Money,
    /// Last price.
    pub close: Money,
    /// Shares.
    pub volume: u64,
    /// Trades.
    pub trades: u32,
}

/// `buy` or `sell`.
pub fn side_text(side: Side) -> &'static str {
    match side {
        Side::Buy => "buy",
        Side::Sell => "sell",
    }
}

/// The state of the market or of a symbol in words.
pub fn state_text(state: TradingState) -> &'static str {
    match state {
        TradingState::Closed => "closed",
        TradingState::Open => "open",
        TradingState::CancelsOnly => "cancels only",
        TradingState::Halted => "halted",
        TradingState::Call => "call",
    }
}

/// Levels of one side, at most `depth`.
pub fn rows(book: &Book, side: Side, depth: usize) -> Vec<Row> {
    book.levels(side).take(depth).map(Row::from).collect()
}

impl TradeInfo {
    /// Of a trade of `day`.
    pub fn new(day: Day, trade: &Trade) -> TradeInfo {
        TradeInfo {
            day,
            id: day.trade_id(trade.match_number),
            match_number: trade.match_number.0,
            seq: trade.seq.0,
            time: Time(trade.time),
            price: trade.price.into(),
            shares: trade.quantity.0,
            aggressor: trade.aggressor_text(),
            auction: trade.auction.map(Cross::text),
            busted: trade.busted,
        }
    }
}

impl From<&Candle> for CandleInfo {
    fn from(candle: &Candle) -> CandleInfo {
        let candle = candle.around_close();
        CandleInfo {
            start: Time(candle.start),
            open: candle.open.into(),
            high: candle.high.into(),
            low: candle.low.into(),
            close: candle.close.into(),
            volume: candle.volume,
            trades: candle.trades,
        }
    }
}

impl SymbolInfo {
    /// `ticks`: the symbol's own; none = one tick for all prices.
    pub fn new(spec: &SymbolSpec, state: SymbolState, ticks: Vec<Tick>) -> SymbolInfo {
        let one = || vec![Tick { from: Money(0), tick: Money(spec.tick.into()) }];
        SymbolInfo {
            symbol: spec.symbol.text(),
            company: None,
            company_id: None,
            next_day: None,
            lot: spec.lot,
            price_min: spec.price_min.into(),
            price_max: spec.price_max.into(),
            has_band: state.has_band,
            protection: Money(spec.protection_max().into()),
            protection_percent: None,
            ticks: if ticks.is_empty() { one() } else { ticks },
            state: state_text(state.trading),
            halt: state.halt.map(HaltInfo::from),
            held: state.held,
            short_test: short_test_text(state.short_test),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::live::records::market::Resolution;
    use crate::live::records::tests::Day as RandomDay;

    #[test]
    fn the_official_close_lies_within_the_daily_candle() {
        let mut widened = 0;
        for (day, cents) in RandomDay::with_corrected_closes() {
            let traded =
                day.records.market.symbols()[0].candles.of(Resolution::DAY).last().unwrap();
            let CandleInfo { low, close, high, .. } = traded.into();
            assert!(low.0 <= close.0 && close.0 <= high.0 && close.0 == u64::from(cents) * 100);
            widened += u32::from(!(traded.low..=traded.high).contains(&traded.close));
        }
        assert!(widened > 0);
    }
}
