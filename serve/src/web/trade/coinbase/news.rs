//! The messages of `/feed`: copied from the records, made into texts after their lock is released.

use super::super::answers::Names;
use super::super::fees::ratio;
use super::super::reasons::code_of_order;
use super::words::{maker_side, number, product};
use crate::common::values::{Day, Time};
use crate::live::records::Records;
use crate::live::records::accounts::{Execution, Order, Status, TooLate};
use crate::live::records::market::{Level, Statistics, Trade};
use crate::web::http::Problem;
use crate::web::market::answers::side_text;
use rialto_base::types::*;
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// In the place of an order id that is nobody's business. Without any these clients turn the side of a trade round.
const SOMEBODY: &str = "00000000-0000-0000-0000-000000000000";

/// Something that a client can follow for a product.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Channel {
    /// The book by price.
    Level2,
    /// Trades.
    Matches,
    /// Last and best prices.
    Ticker,
    /// Own orders.
    User,
}

impl Channel {
    /// By its name.
    pub fn of(name: &str) -> Result<Channel, Problem> {
        match name {
            "level2" => Ok(Channel::Level2),
            "matches" => Ok(Channel::Matches),
            "ticker" => Ok(Channel::Ticker),
            "user" => Ok(Channel::User),
            _ => Err(Problem::bad_request("channels must be level2, matches, ticker or user")),
        }
    }

    /// What a client knows that begins after event `now`: trades and own orders are told from then on, books and
    /// prices first as they stand.
    pub fn known_at(self, now: Seq) -> Option<Seq> {
        matches!(self, Channel::Matches | Channel::User).then_some(now)
    }
}

type Sides = [Vec<(Price, Level)>; 2];

/// What is new on a channel.
pub enum News {
    Snapshot(Sides),
    Changes(Sides),
    Trades(Vec<Trade>),
    Ticker(Statistics, [Option<(Price, Level)>; 2], Option<Trade>),
    /// Own orders that changed and own executions, behind an event.
    Own(Seq, Vec<Order>, Vec<Execution>),
}

impl News {
    /// What `channel` has for whoever knows it through event `known`. Err: some of it is not kept any more, and may not
    /// be left out.
    pub fn look(
        records: &Records,
        (channel, symbol): (Channel, Symbol),
        account: Option<AccountName>,
        known: Option<Seq>,
    ) -> Result<Option<News>, TooLate> {
        let Some(locate) = records.market.locate(&symbol.text()) else { return Ok(None) };
        let Some(symbol) = records.market.symbol(locate) else { return Ok(None) };
        let is_new = |changed: Seq| known.is_none_or(|known| changed > known);
        Ok(match channel {
            Channel::Level2 if !is_new(symbol.book.changed()) => None,
            Channel::Level2 => {
                let all = || [Side::Buy, Side::Sell].map(|side| symbol.book.levels(side).collect());
                let changes = known.and_then(|known| symbol.book.changes(known));
                Some(changes.map_or_else(|| News::Snapshot(all()), News::Changes))
            }
            Channel::Matches => {
                let new = symbol.trades.iter().rev().take_while(|trade| is_new(trade.seq));
                let mut new: Vec<Trade> = new.copied().collect();
                if new.len() == symbol.trades.len() && symbol.has_dropped_trades() {
                    return Err(TooLate);
                }
                new.reverse();
                (!new.is_empty()).then_some(News::Trades(new))
            }
            Channel::Ticker if !is_new(symbol.changed()) => None,
            Channel::Ticker => {
                let best = [Side::Buy, Side::Sell].map(|side| symbol.book.best(side));
                Some(News::Ticker(
                    symbol.statistics,
                    best,
                    symbol.trades.iter().rev().find(|trade| !trade.busted).copied(),
                ))
            }
            Channel::User => {
                let account = account.and_then(|name| records.accounts.account(name));
                let Some(account) = account else { return Ok(None) };
                let known = known.unwrap_or_default();
                let mut orders = account.changed_after(known)?;
                orders.retain(|order| order.locate == locate);
                let mut executions = account.executed_after(known)?;
                executions.retain(|execution| execution.locate == locate);
                let some = !orders.is_empty() || !executions.is_empty();
                some.then_some(News::Own(known, orders, executions))
            }
        })
    }

    /// The messages, in their order.
    pub fn texts(self, symbol: Symbol, time: Nanos, names: &Names<'_>) -> Vec<String> {
        let product = product(symbol);
        let of_book = |levels: Vec<(Price, Level)>| {
            let row = |(price, level): (Price, Level)| (text(price), level.shares.to_string());
            levels.into_iter().map(row).collect::<Vec<(String, String)>>()
        };
        let messages = match self {
            News::Snapshot([bids, asks]) => vec![json!({
                "type": "snapshot", "bids": of_book(bids), "asks": of_book(asks), "time": Time(time),
            })],
            News::Changes([bids, asks]) => {
                let side = |word: &'static str, levels| {
                    of_book(levels).into_iter().map(move |(price, size)| (word, price, size))
                };
                let changes: Vec<_> = side("buy", bids).chain(side("sell", asks)).collect();
                vec![json!({ "type": "l2update", "changes": changes, "time": Time(time) })]
            }
            News::Trades(trades) => {
                trades.iter().map(|trade| trade_json(names.today, trade)).collect()
            }
            News::Ticker(statistics, [bid, ask], last) => {
                let price = |price: Option<Price>| price.map(text);
                let size =
                    |best: Option<(Price, Level)>| best.map(|best| best.1.shares.to_string());
                vec![json!({
                    "type": "ticker",
                    "sequence": statistics.changed.0,
                    "price": price(statistics.last),
                    "open_24h": price(statistics.open),
                    "high_24h": price(statistics.high),
                    "low_24h": price(statistics.low),
                    "volume_24h": statistics.volume.to_string(),
                    "best_bid": price(bid.map(|best| best.0)),
                    "best_bid_size": size(bid),
                    "best_ask": price(ask.map(|best| best.0)),
                    "best_ask_size": size(ask),
                    "trade_id": last.map(|trade| names.today.trade_id(trade.match_number)),
                    "last_size": last.map(|trade| trade.quantity.0.to_string()),
                    "time": Time(last.map_or(time, |trade| trade.time)),
                })]
            }
            News::Own(known, orders, executions) => own(known, &orders, &executions, names),
        };
        let with_product = |mut message: Value| {
            message["product_id"] = product.clone().into();
            message.to_string()
        };
        messages.into_iter().map(with_product).collect()
    }
}

fn text(price: Price) -> String {
    number(price.0.into())
}

/// A public trade: nobody learns whose orders they were. The side is the resting order's.
fn trade_json(day: Day, trade: &Trade) -> Value {
    json!({
        "type": "match",
        "trade_id": day.trade_id(trade.match_number),
        "maker_order_id": SOMEBODY,
        "taker_order_id": SOMEBODY,
        "sequence": trade.seq.0,
        "side": maker_side(trade),
        "price": text(trade.price),
        "size": trade.quantity.0.to_string(),
        "time": Time(trade.time),
    })
}

/// What happened to own orders behind the event `known`, in order. One event can be told as several messages, and
/// these clients want rising numbers: there are four for each event.
fn own(known: Seq, orders: &[Order], executions: &[Execution], names: &Names<'_>) -> Vec<Value> {
    let mut all: Vec<(u64, Value)> = Vec::new();
    let mut tell = |seq: Seq, step: u64, time: Nanos, mut message: Value| {
        let sequence = seq.0 * 4 + step;
        message["sequence"] = sequence.into();
        message["time"] = json!(Time(time));
        all.push((sequence, message));
    };
    let mut traded = BTreeMap::new();
    for execution in executions {
        *traded.entry(execution.order).or_insert(0) += execution.shares.0;
    }
    // These clients count size less remaining_size as filled.
    // Whoever placed an order that was refused has the answer.
    for order in orders.iter().filter(|order| order.status != Status::Rejected) {
        let id = names.id(order.key);
        let side = order.terms.side.map(side_text);
        let is_market = order.terms.price == Price::MARKET;
        let price = (!is_market).then(|| text(order.terms.price));
        if order.created_seq > known {
            // What the orders before it in its chain have traded.
            let inherited = order.executed.0.saturating_sub(*traded.get(&order.key).unwrap_or(&0));
            let message = json!({
                "type": "received", "order_id": id, "side": side, "price": price,
                "client_oid": names.client_text(order),
                "order_type": if is_market { "market" } else { "limit" },
                "size": order.terms.shares.0.saturating_add(order.executed_before.0).to_string(),
                "remaining_size": order.terms.shares.0.saturating_sub(inherited).to_string(),
            });
            tell(order.created_seq, 0, order.created, message);
        }
        let left = order.shares.0.saturating_sub(order.executed.0).to_string();
        let (kind, reason) = match order.status {
            // They ignore `change` and `open` for an order that they know.
            Status::Open if order.reduced_seq > known => ("received", None),
            Status::Open => ("open", None),
            Status::Filled => ("done", Some("filled")),
            _ => ("done", Some("canceled")),
        };
        let message = json!({
            "type": kind, "order_id": id, "side": side, "price": price, "reason": reason,
            "size": order.totals().quantity.to_string(), "remaining_size": left, "cancel_reason": code_of_order(order),
        });
        tell(order.changed_seq, if order.is_open() { 2 } else { 3 }, order.changed, message);
    }
    for execution in executions {
        let id = names.id(execution.order);
        let (maker, taker, fee, side) = match execution.added {
            true => (&*id, SOMEBODY, "maker_fee_rate", execution.side),
            false => (SOMEBODY, &*id, "taker_fee_rate", execution.side.opposite()),
        };
        // These clients multiply it by the amount.
        let amount = execution.price.times(execution.shares).0.max(1);
        let rate = if execution.fee == 0 { "0".into() } else { ratio(execution.fee, amount, 18) };
        let message = json!({
            "type": "match", "trade_id": names.today.trade_id(execution.match_number),
            "side": side_text(side),
            "price": text(execution.price), "size": execution.shares.0.to_string(),
            "maker_order_id": maker, "taker_order_id": taker, fee: rate,
        });
        tell(execution.seq, 1, execution.time, message);
    }
    all.sort_by_key(|(sequence, _)| *sequence);
    all.into_iter().map(|(_, message)| message).collect()
}
