//! The candle feed: c for each candle that changed or ended, and S as in ITCH 5.0.
//!
//! Consumes and produces one block's bytes. The format is the venue's own, as no standard has one; the tables are in
//! `candle.md`.

use super::super::itch::{self, ItchError, System};
use crate::types::{Locate, Notional, Price, Symbol};
use zerocopy::big_endian::{U16, U32, U64};

/// Flag of a candle that will not change any more.
const FINAL: u8 = 1;

wire_bytes! {
    struct CandleBytes: 60 {
        0 letter: u8,
        1 locate: U16,
        3 seconds: U16,
        5 start: [u8; 6],
        11 flags: u8,
        12 symbol: Symbol,
        20 open: U32,
        24 high: U32,
        28 low: U32,
        32 close: U32,
        36 volume: U64,
        44 trades: U32,
        48 turnover: U64,
        56 reserved: U32,
    }
}

/// Longest message of the feed.
pub const MESSAGE_BYTES_MAX: usize = CandleBytes::SIZE;

/// What traded within a length of time (c). Without a trade there is no candle.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Candle {
    /// Symbol's number of the day.
    pub locate: Locate,
    /// Length in seconds; 0 = the whole trading day.
    pub seconds: u16,
    /// Its first moment, ns since midnight; 0 for the day's candle, and for one that began before midnight.
    pub start: u64,
    /// True in its last message.
    pub is_final: bool,
    /// Symbol.
    pub symbol: Symbol,
    /// First price.
    pub open: Price,
    /// Highest price.
    pub high: Price,
    /// Lowest price.
    pub low: Price,
    /// Last price.
    pub close: Price,
    /// Shares.
    pub volume: u64,
    /// Matches.
    pub trades: u32,
    /// Cash that changed hands, in 1/10,000.
    pub turnover: Notional,
}

/// A message of the feed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Message {
    /// S.
    System(System),
    /// c.
    Candle(Candle),
}

impl Message {
    /// Writes the message at the start of `out` (at least [`MESSAGE_BYTES_MAX`] bytes, else it may panic); returns its
    /// length.
    pub fn encode(&self, out: &mut [u8]) -> usize {
        match self {
            Message::System(m) => itch::Message::System(*m).encode(out),
            Message::Candle(m) => {
                let [_, _, start @ ..] = m.start.to_be_bytes();
                CandleBytes {
                    letter: b'c',
                    locate: m.locate.0.into(),
                    seconds: m.seconds.into(),
                    start,
                    flags: if m.is_final { FINAL } else { 0 },
                    symbol: m.symbol,
                    open: m.open.0.into(),
                    high: m.high.0.into(),
                    low: m.low.0.into(),
                    close: m.close.0.into(),
                    volume: m.volume.into(),
                    trades: m.trades.into(),
                    turnover: m.turnover.0.into(),
                    reserved: 0.into(),
                }
                .put(out)
            }
        }
    }

    /// Reads one block of the feed. The length must be the message's own; unknown flags are ignored.
    pub fn decode(block: &[u8]) -> Result<Message, ItchError> {
        Ok(match block.first() {
            None => return Err(ItchError::Empty),
            Some(b'c') => {
                let m = CandleBytes::get_exact(block).ok_or(ItchError::Length)?;
                let [a, b, c, d, e, f] = m.start;
                Message::Candle(Candle {
                    locate: Locate(m.locate.get()),
                    seconds: m.seconds.get(),
                    start: u64::from_be_bytes([0, 0, a, b, c, d, e, f]),
                    is_final: m.flags & FINAL != 0,
                    symbol: m.symbol,
                    open: Price(m.open.get()),
                    high: Price(m.high.get()),
                    low: Price(m.low.get()),
                    close: Price(m.close.get()),
                    volume: m.volume.get(),
                    trades: m.trades.get(),
                    turnover: Notional(m.turnover.get()),
                })
            }
            Some(b'S') => match itch::Message::decode(block)? {
                itch::Message::System(m) => Message::System(m),
                _ => return Err(ItchError::Value),
            },
            Some(&letter) => return Err(ItchError::UnknownType(letter)),
        })
    }
}
