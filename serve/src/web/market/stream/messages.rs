//! The messages of a stream, made from the records.

use super::channel::{Channel, Known};
use crate::common::values::{Day, Time};
use crate::live::records::Records;
use crate::live::records::market::{Book, Level, Resolution, SymbolRecords};
use crate::web::http::Problem;
use crate::web::market::answers::{CandleInfo, Row, SymbolStatistics, TradeInfo, rows};
use crate::web::market::figures::Figures;
use axum::extract::ws::Utf8Bytes;
use rialto_base::types::{Price, Seq, Side};
use rialto_control::config::Config as Hours;
use serde::Serialize;

/// Trades that a new client gets.
const FIRST_TRADES: usize = 50;
/// Trades of a message at most; the newest ones count.
const TRADES_MAX: usize = 1_000;
/// Candles at once at most, each a message.
const CANDLES_MAX: usize = 100;

/// What all messages have.
#[derive(Serialize)]
struct Head<'a, T> {
    #[serde(rename = "type")]
    kind: &'static str,
    channel: &'static str,
    #[serde(skip_serializing_if = "Option::is_none")]
    symbol: Option<String>,
    day: &'a str,
    seq: u64,
    #[serde(flatten)]
    body: T,
}

/// What is new on a channel, copied from the records; serialised after their lock is released.
pub enum News {
    /// All levels of the channel.
    Snapshot([Vec<Row>; 2]),
    /// Those that changed since `prev`.
    Changes { prev: u64, sides: [Vec<Row>; 2] },
    /// Oldest first. `busted`: numbers of the matches that were busted since.
    Trades { prev: u64, trades: Vec<TradeInfo>, busted: Vec<u64> },
    /// Oldest first. `skipped`: candles before them have changed too, and are left out.
    Candles { resolution: Resolution, candles: Vec<CandleInfo>, skipped: bool },
    /// Of symbols that changed.
    Statistics(Vec<Figures>),
}

/// What `channel` has to say to whoever knows `known` of it (`None` = nothing). `first`: it was just subscribed, and
/// is told something in any case. Channels without records (`status`) say nothing here.
pub fn news(
    (records, hours): (&Records, &Hours),
    channel: Channel,
    known: Option<&Known>,
    first: bool,
) -> Option<News> {
    // What is known of another day, or of events that are not there, is nothing.
    let good = |known: &&Known| *known.day == **records.day() && known.seq <= records.seq().0;
    let known = known.filter(good).map(|known| known.seq);
    let market = &records.market;
    let symbol = || market.symbol(market.locate(&channel.symbol()?.text())?);
    match channel {
        Channel::Book(_) => book(symbol()?, known, first),
        Channel::Top(_, depth) => top(symbol()?, depth, known, first),
        Channel::Trades(_) => trades(symbol()?, records.today(), known, first),
        Channel::Candles(_, resolution) => {
            candles(symbol()?, (records.today(), hours), resolution, known)
        }
        Channel::Statistics => {
            let is_new = |symbol: &&SymbolRecords| known.is_none_or(|seq| symbol.changed().0 > seq);
            let rows = market.symbols().iter().filter(is_new).map(Figures::from);
            let rows: Vec<Figures> = rows.collect();
            (first || !rows.is_empty()).then_some(News::Statistics(rows))
        }
        Channel::Status => None,
    }
}

fn book(symbol: &SymbolRecords, known: Option<u64>, first: bool) -> Option<News> {
    let book = &symbol.book;
    if !first && known.is_some_and(|seq| book.changed().0 <= seq) {
        return None;
    }
    let changes = known.and_then(|prev| Some((prev, book.changes(Seq(prev))?)));
    Some(match changes {
        Some((prev, sides)) => News::Changes {
            prev,
            sides: sides.map(|side| side.into_iter().map(Row::from).collect()),
        },
        None => News::Snapshot([Side::Buy, Side::Sell].map(|side| rows(book, side, usize::MAX))),
    })
}

/// These levels are few: all of them are told when one has changed.
fn top(symbol: &SymbolRecords, depth: usize, known: Option<u64>, first: bool) -> Option<News> {
    let book = &symbol.book;
    if !first && known.is_some_and(|seq| !has_top_changed(book, depth, Seq(seq))) {
        return None;
    }
    Some(News::Snapshot([Side::Buy, Side::Sell].map(|side| rows(book, side, depth))))
}

/// True when one of the best `depth` levels of a side changed after event `seq`, or went.
fn has_top_changed(book: &Book, depth: usize, seq: Seq) -> bool {
    if book.changed() <= seq {
        return false;
    }
    let Some([bids, asks]) = book.changes(seq) else { return true };
    let is_seen = |side: Side, changed: &[(Price, Level)]| {
        let last = book.levels(side).nth(depth - 1).map(|(price, _)| price);
        // The best change comes first.
        changed.first().is_some_and(|(price, _)| match side {
            Side::Buy => last.is_none_or(|last| *price >= last),
            Side::Sell => last.is_none_or(|last| *price <= last),
        })
    };
    is_seen(Side::Buy, &bids) || is_seen(Side::Sell, &asks)
}

fn trades(symbol: &SymbolRecords, day: Day, known: Option<u64>, first: bool) -> Option<News> {
    let ring = &symbol.trades;
    let begin = match known {
        None => ring.len().saturating_sub(FIRST_TRADES),
        Some(seq) => {
            let new = ring.partition_point(|trade| trade.seq.0 <= seq);
            new.max(ring.len().saturating_sub(TRADES_MAX))
        }
    };
    let new: Vec<TradeInfo> = (begin..ring.len())
        .filter_map(|index| ring.get(index))
        .map(|of| TradeInfo::new(day, of))
        .collect();
    let busts = known.map_or(&[][..], |seq| symbol.busted_after(Seq(seq)));
    if new.is_empty() && busts.is_empty() && !first {
        return None;
    }
    // Where some were left out, `prev` is the last of them: the client sees that it lacks them.
    let left_out = begin.checked_sub(1).and_then(|index| ring.get(index)).map(|trade| trade.seq.0);
    // Of one that memory has dropped, only a bound is known.
    let left_out = left_out
        .or(ring.get(0).filter(|_| symbol.has_dropped_trades()).map(|oldest| oldest.seq.0 - 1));
    let prev = known.unwrap_or_default().max(left_out.unwrap_or_default());
    Some(News::Trades { prev, trades: new, busted: busts.iter().map(|(_, of)| of.0).collect() })
}

fn candles(
    symbol: &SymbolRecords,
    (day, hours): (Day, &Hours),
    resolution: Resolution,
    known: Option<u64>,
) -> Option<News> {
    let ring = symbol.candles.of(resolution);
    // A bust may have changed any candle, so the newest one is sent with `skipped`.
    let busted = known.is_some_and(|seq| !symbol.busted_after(Seq(seq)).is_empty());
    let begin = match known {
        None => ring.len().checked_sub(1)?,
        Some(seq) => {
            let new = ring.partition_point(|candle| candle.changed.0 <= seq);
            let new = if busted { new.min(ring.len().saturating_sub(1)) } else { new };
            new.max(ring.len().saturating_sub(CANDLES_MAX))
        }
    };
    let new = (begin..ring.len()).filter_map(|index| ring.get(index));
    let mut new: Vec<CandleInfo> = new.map(CandleInfo::from).collect();
    if let (Resolution::DAY, [candle]) = (resolution, &mut new[..]) {
        // As in the list of candles.
        candle.start = Time(hours.midnight(day.date()));
    }
    // The candle before them is in memory, or it may have been dropped.
    let is_new = |index| ring.get(index).is_some_and(|candle| Some(candle.changed.0) > known);
    let skipped = known.is_some()
        && begin.checked_sub(1).map_or_else(|| symbol.has_dropped_candles(resolution), is_new);
    (!new.is_empty()).then_some(News::Candles {
        resolution,
        candles: new,
        skipped: skipped || busted,
    })
}

#[derive(Serialize)]
struct Sides {
    #[serde(skip_serializing_if = "Option::is_none")]
    prev: Option<u64>,
    bids: Vec<Row>,
    asks: Vec<Row>,
}

#[derive(Serialize)]
struct NewTrades {
    prev: u64,
    trades: Vec<TradeInfo>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    busted: Vec<u64>,
}

#[derive(Serialize)]
struct NewCandle {
    resolution: &'static str,
    candle: CandleInfo,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    skipped: bool,
}

#[derive(Serialize)]
struct NewStatistics {
    statistics: Vec<SymbolStatistics>,
}

impl News {
    /// As texts for the wire. `day`, `seq`: where the records stood.
    pub fn texts(self, channel: Channel, day: &str, seq: u64) -> Vec<Utf8Bytes> {
        let at = At { channel, day, seq };
        match self {
            News::Snapshot([bids, asks]) => {
                vec![at.text("snapshot", Sides { prev: None, bids, asks })]
            }
            News::Changes { prev, sides: [bids, asks] } => {
                vec![at.text("changes", Sides { prev: Some(prev), bids, asks })]
            }
            News::Trades { prev, trades, busted } => {
                vec![at.text("trades", NewTrades { prev, trades, busted })]
            }
            News::Candles { resolution, candles, mut skipped } => {
                let resolution = resolution.name();
                let each = candles.into_iter();
                each.map(|candle| {
                    at.text(
                        "candle",
                        NewCandle { resolution, candle, skipped: std::mem::take(&mut skipped) },
                    )
                })
                .collect()
            }
            News::Statistics(figures) => {
                let statistics = figures.into_iter().map(SymbolStatistics::from).collect();
                vec![at.text("statistics", NewStatistics { statistics })]
            }
        }
    }
}

struct At<'a> {
    channel: Channel,
    day: &'a str,
    seq: u64,
}

impl At<'_> {
    fn text(&self, kind: &'static str, body: impl Serialize) -> Utf8Bytes {
        let symbol = self.channel.symbol().map(|symbol| symbol.text());
        let (channel, day, seq) = (self.channel.name(), self.day, self.seq);
        json(&Head { kind, channel, symbol, day, seq, body })
    }
}

/// A new trading day: all channels start anew.
pub fn day(day: &str) -> Utf8Bytes {
    json(&serde_json::json!({ "type": "day", "day": day }))
}

/// Exchange and market.
pub fn status(status: &crate::web::market::answers::Status) -> Utf8Bytes {
    #[derive(Serialize)]
    struct Message<'a> {
        #[serde(rename = "type")]
        kind: &'static str,
        channel: &'static str,
        #[serde(flatten)]
        status: &'a crate::web::market::answers::Status,
    }
    json(&Message { kind: "status", channel: "status", status })
}

/// A request was refused; the connection stays.
pub fn error(problem: &Problem) -> Utf8Bytes {
    let (code, message) = (problem.code, &problem.message);
    json(&serde_json::json!({ "type": "error", "code": code, "message": message }))
}

fn json(message: &impl Serialize) -> Utf8Bytes {
    // Plain structures with text keys: nothing in them can fail.
    serde_json::to_string(message).unwrap_or_default().into()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::live::records::market::{Candles, Ring, Statistics, Trade};
    use rialto_base::types::*;

    #[test]
    fn a_bust_is_told_on_each_channel_that_it_changes() {
        let day = crate::live::records::tests::Day::of_all_kinds(1, Vec::new());
        let symbol = &day.records.market.symbols()[0];
        let (name, (seq, number)) = (symbol.spec.symbol, *symbol.busts.last().unwrap());
        let hours = crate::live::follow::Live::default().hours();
        let first = |channel, seq| {
            let known = Known { day: day.records.day().to_string(), seq };
            let news = news((&day.records, &hours), channel, Some(&known), true).unwrap();
            serde_json::from_str::<serde_json::Value>(&news.texts(channel, "", 0)[0]).unwrap()
        };
        assert_eq!(
            first(Channel::Trades(name), seq.0 - 1)["busted"],
            serde_json::json!([number.0])
        );
        assert!(first(Channel::Trades(name), seq.0).get("busted").is_none());
        assert_eq!(first(Channel::Candles(name, Resolution::DAY), seq.0 - 1)["skipped"], true);

        let all = first(Channel::Trades(name), 0);
        let all = all["trades"].as_array().unwrap();
        assert_eq!(all.iter().filter(|trade| trade["busted"] == true).count(), symbol.busts.len());
        assert!(all[0]["auction"] == "opening" && all[0]["aggressor"] == "none");
        let figures = &first(Channel::Statistics, 0)["statistics"][0];
        assert_eq!(figures["opening_price"], all[0]["price"]);
        assert_eq!(figures["closing_price"], all[all.len() - 1]["price"]);
    }

    #[test]
    fn what_is_left_out_has_a_sign() {
        let mut symbol = SymbolRecords {
            spec: crate::live::records::tests::Day::new(1).exchange.genesis().symbols[0],
            state: Default::default(),
            letter: b'T',
            halt: None,
            held: false,
            has_band: false,
            short_test: Default::default(),
            stated: Seq(0),
            book: Book::new(1),
            trades: Ring::new(150),
            candles: Candles::new(Nanos(0), |_| 150),
            statistics: Statistics::new(None),
            auctions: Default::default(),
            busts: Vec::new(),
        };
        for n in 1..=200 {
            let (seq, time) = (Seq(10 * n), Nanos(n * 1_000_000_000));
            let (price, quantity) = (Price(1), Quantity(1));
            let trade = Trade {
                match_number: MatchNumber(n),
                seq,
                time,
                price,
                quantity,
                aggressor: Some(Side::Buy),
                auction: None,
                busted: false,
            };
            symbol.trades.push(trade);
            symbol.candles.add(&trade);
            symbol.statistics.add(&trade);
        }
        let prev = |known| match trades(&symbol, Day::FIRST, Some(known), false) {
            Some(News::Trades { prev, .. }) => prev,
            _ => panic!("no trades"),
        };
        assert_eq!([100, 515].map(prev), [509, 515]);
        let (hours, seconds) =
            (crate::live::follow::Live::default().hours(), Resolution::of("1s").unwrap());
        let skipped = |known| {
            let news = candles(&symbol, (Day::FIRST, &hours), seconds, Some(known));
            matches!(news, Some(News::Candles { skipped: true, .. }))
        };
        assert_eq!([990, 1_000].map(skipped), [true, false]);
    }
}
