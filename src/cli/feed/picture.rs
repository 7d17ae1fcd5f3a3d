//! A book and a message as people read them.

use rialto_base::types::text::{clock_text, grouped, money, time_of_day};
use rialto_base::types::*;
use rialto_base::wire::itch::{FeedMessage, Imbalance, ItchError, NextAuction, Prefix};
use rialto_client::subscriber::{BookMirror, FeedCounters, MirrorListener, Top, Trade, TradeKind};
use std::collections::VecDeque;
use std::fmt::{self, Write as _};

/// Symbols that are named where the wanted one does not exist.
const SYMBOLS_NAMED: usize = 20;

/// Trades and busts shown below a book.
const TAPE_LINES: usize = 5;

/// What has traded.
#[derive(Default)]
pub(super) struct Tape {
    /// The symbol of `lines`, once the directory said it.
    pub(super) locate: Option<Locate>,
    /// The newest first.
    lines: VecDeque<Printed>,
    /// Of all symbols, busted ones included.
    pub(super) shares: u64,
    pub(super) busts: u64,
}

enum Printed {
    Trade(Trade),
    Bust(u64, MatchNumber),
    PriceOfRecord(u64, Price),
}

impl Tape {
    fn print(&mut self, locate: Locate, line: Printed) {
        if self.locate == Some(locate) {
            self.lines.push_front(line);
            self.lines.truncate(TAPE_LINES);
        }
    }
}

impl MirrorListener for Tape {
    fn on_trade(&mut self, trade: &Trade) {
        self.shares = self.shares.saturating_add(trade.shares);
        self.print(trade.locate, Printed::Trade(*trade));
    }

    fn on_notice(&mut self, message: &FeedMessage) {
        match message {
            FeedMessage::BrokenTrade(m) => {
                self.busts += 1;
                self.print(m.prefix.locate, Printed::Bust(m.prefix.timestamp, m.match_number));
            }
            FeedMessage::CrossTrade(m) if !m.is_auction() => {
                self.print(m.prefix.locate, Printed::PriceOfRecord(m.prefix.timestamp, m.price));
            }
            _ => {}
        }
    }
}

impl fmt::Display for Printed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let trade = match self {
            Printed::Trade(trade) => trade,
            Printed::Bust(time, number) => {
                return write!(f, "{} match {} is busted", time_of_day(*time), number.0);
            }
            Printed::PriceOfRecord(time, price) => {
                return write!(f, "{} {}", time_of_day(*time), record_text(*price));
            }
        };
        let how = match trade.kind {
            TradeKind::Shown(Side::Buy) => "sold into the bid",
            TradeKind::Shown(Side::Sell) => "bought from the offer",
            TradeKind::Auction(cross) => auction_text(cross),
            _ => "with a hidden order",
        };
        let (time, shares) = (time_of_day(trade.timestamp), grouped(trade.shares));
        let (number, price) = (trade.match_number.0, price_text(trade.price));
        write!(f, "{time} match {number}: {shares} at {price}, {how}")
    }
}

/// What is shown in place of the book of a symbol that the session does not have.
pub(super) fn unknown_symbol(symbol: Symbol, known: impl Iterator<Item = Symbol>) -> String {
    let known: Vec<Symbol> = known.collect();
    let mut names: Vec<String> =
        known.iter().take(SYMBOLS_NAMED).map(|known| known.to_string()).collect();
    if let Some(more) = known.len().checked_sub(SYMBOLS_NAMED + 1) {
        names.push(format!("and {} more", grouped(more as u64 + 1)));
    }
    let names = if names.is_empty() { "no symbols yet".into() } else { names.join(", ") };
    format!("{symbol}: not in the directory of this session, which has {names}\n")
}

/// The ladder: bids left, offers right, best in the first line.
pub(super) fn book(
    mirror: &BookMirror,
    symbol: Symbol,
    levels: usize,
    tape: &Tape,
    c: &FeedCounters,
) -> String {
    let mut text = String::new();
    let Some(locate) = mirror.locate(symbol) else {
        return unknown_symbol(symbol, mirror.symbols().map(|s| s.1.symbol));
    };
    let state = mirror.symbols().find(|s| s.0 == locate).map_or(0, |s| s.1.state);
    let state = state_text(state, mirror.system());
    let _ = writeln!(
        text,
        "{}  {state}   {} messages, gaps {}, repaired {}, lost {}",
        symbol.text(),
        grouped(c.messages),
        c.gaps,
        c.repaired,
        c.lost
    );
    let _ = writeln!(
        text,
        "{:>7} {:>11} {:>12} | {:<12} {:>11} {:>7}",
        "orders", "shares", "bid", "offer", "shares", "orders"
    );
    let mut bids = mirror.levels(locate, Side::Buy);
    let mut asks = mirror.levels(locate, Side::Sell);
    for _ in 0..levels {
        let (bid, ask) = (bids.next(), asks.next());
        if bid.is_none() && ask.is_none() {
            break;
        }
        let price = |t: Top| money(u64::from(t.price.0));
        let bid = bid.map_or(format!("{:32}", ""), |t| {
            format!("{:>7} {:>11} {:>12}", t.orders, grouped(t.quantity), price(t))
        });
        let ask = ask.map_or(String::new(), |t| {
            format!("{:<12} {:>11} {:>7}", price(t), grouped(t.quantity), t.orders)
        });
        let _ = writeln!(text, "{}", format!("{bid} | {ask}").trim_end());
    }
    if let Some(imbalance) = mirror.imbalance(locate) {
        let _ = writeln!(text, "{}", imbalance_text(imbalance));
    }
    if let Some(next) = mirror.next_auction(locate) {
        let _ = writeln!(text, "{}", next_auction_text(next));
    }
    for line in &tape.lines {
        let _ = writeln!(text, "{line}");
    }
    text
}

/// Stands for the code of the last system event, if that event may have been lost.
pub(super) const SYSTEM_LOST: u8 = b'?';

/// A symbol's trading state in words. `system` is the code of the last system event: the open and the close change no symbol's state.
pub(super) fn state_text(state: u8, system: u8) -> &'static str {
    match state {
        b'T' if matches!(system, b'O' | b'S') => "not open yet",
        b'T' if matches!(system, b'M' | b'E' | b'C') => "closed",
        b'T' if system == SYSTEM_LOST => "not halted",
        b'T' => "trading",
        b'H' => "halted",
        b'P' => "paused",
        b'Q' => "in a call",
        _ => "state unknown",
    }
}

fn auction_text(cross: u8) -> &'static str {
    match cross {
        b'O' => "opening auction",
        b'H' => "re-opening auction",
        b'C' => "closing auction",
        _ => "auction",
    }
}

fn imbalance_text(m: &Imbalance) -> String {
    let (auction, surplus) = (auction_text(m.cross), grouped(m.surplus));
    let left = match m.direction {
        b'O' => return format!("{auction}: no price yet"),
        b'B' => format!(", {surplus} more to buy"),
        b'S' => format!(", {surplus} more to sell"),
        _ => String::new(),
    };
    if m.near_price.0 == 0 {
        return format!("{auction}: no price yet{left}");
    }
    format!("{auction}: {} would trade at {}{left}", grouped(m.paired), price_text(m.near_price))
}

fn record_text(price: Price) -> String {
    match price {
        Price(0) => "no price of record".into(),
        price => format!("price of record {}", price_text(price)),
    }
}

fn price_text(price: Price) -> String {
    money(price.0.into())
}

/// One message as people read it.
pub(super) fn line(sequence: u64, payload: &[u8]) -> String {
    let message = match FeedMessage::decode(payload) {
        Ok(message) => message,
        Err(error) => {
            let hex: String = payload.iter().take(40).map(|b| format!("{b:02x}")).collect();
            let what = match error {
                ItchError::UnknownType(_) => "of a type that this release does not know",
                _ => "not a valid message of this feed",
            };
            return format!("{sequence:>9} {what}: {hex}");
        }
    };
    let Prefix { locate, tracking, timestamp } = *message.prefix();
    let body = message_text(message);
    format!("{sequence:>9} {} {tracking:>5} {:>3} {body}", time_of_day(timestamp), locate.0)
}

fn next_auction_text(next: &NextAuction) -> String {
    next.planned().map_or("no auction is planned".into(), |seconds| {
        format!("next auction at {}", clock_text(seconds))
    })
}

fn message_text(message: FeedMessage) -> String {
    match message {
        FeedMessage::System(m) => format!("S system {}", m.code as char),
        FeedMessage::Directory(m) => {
            format!("R {} is {}, lot {}", m.prefix.locate.0, m.symbol, m.round_lot)
        }
        FeedMessage::TradingAction(m) => {
            format!("H {} {} {}", m.symbol, m.state as char, m.reason).trim_end().to_string()
        }
        FeedMessage::Add(m) => format!(
            "A {} {} {} {} at {}",
            m.order_ref.0,
            m.symbol.text(),
            m.side.letter() as char,
            m.quantity.0,
            money(u64::from(m.price.0))
        ),
        FeedMessage::Executed(m) => {
            format!("E {} {} match {}", m.order_ref.0, m.quantity.0, m.match_number.0)
        }
        FeedMessage::ExecutedAt(m) => format!(
            "C {} {} at {} match {}{}",
            m.order_ref.0,
            m.quantity.0,
            money(u64::from(m.price.0)),
            m.match_number.0,
            if m.printable == b'N' { ", counted in Q" } else { "" }
        ),
        FeedMessage::Canceled(m) => format!("X {} less {}", m.order_ref.0, m.quantity.0),
        FeedMessage::Deleted(m) => format!("D {}", m.order_ref.0),
        FeedMessage::Replaced(m) => format!(
            "U {} -> {} {} at {}",
            m.old_ref.0,
            m.order_ref.0,
            m.quantity.0,
            money(u64::from(m.price.0))
        ),
        FeedMessage::HiddenTrade(m) => {
            let (price, number) = (price_text(m.price), m.match_number.0);
            format!("P {} {} at {price} match {number}", m.symbol, m.quantity.0)
        }
        FeedMessage::CrossTrade(m) if !m.is_auction() => {
            format!("Q {} {}", m.symbol, record_text(m.price))
        }
        FeedMessage::CrossTrade(m) if m.shares == 0 => {
            format!("Q {} {}: no trade", m.symbol, auction_text(m.cross))
        }
        FeedMessage::CrossTrade(m) => {
            let (auction, price) = (auction_text(m.cross), price_text(m.price));
            format!("Q {} {auction}: {} at {price} match {}", m.symbol, m.shares, m.match_number.0)
        }
        FeedMessage::BrokenTrade(m) => format!("B match {} is busted", m.match_number.0),
        FeedMessage::Imbalance(m) => format!("I {} {}", m.symbol, imbalance_text(&m)),
        FeedMessage::Collars(m) => {
            let [lower, upper, around] = [m.lower, m.upper, m.reference].map(price_text);
            format!(
                "J {} collars {lower} to {upper} around {around}, extension {}",
                m.symbol, m.extension
            )
        }
        FeedMessage::BreakerLevels(m) => {
            let levels = m.levels.map(|level| money(level / 10_000));
            format!("V the market halts at index {}", levels.join(", "))
        }
        FeedMessage::BreakerReached(m) if m.level == b'0' => {
            "W a repair has taken the breaker back".into()
        }
        FeedMessage::BreakerReached(m) => format!("W the market halts: level {}", m.level as char),
        FeedMessage::ShortTest(m) => match m.action {
            b'0' => format!("Y {} is not under the price test for short sales", m.symbol),
            b'1' => format!("Y {} is under the price test for short sales, from today", m.symbol),
            _ => format!("Y {} stays under the price test for short sales", m.symbol),
        },
        FeedMessage::NextAuction(m) => format!("K {} {}", m.symbol, next_auction_text(&m)),
        other => format!("{other:?}"),
    }
}
