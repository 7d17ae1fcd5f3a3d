//! The candle feed: c for each candle that changed or ended, and S as in ITCH 5.0.
//!
//! Consumes and produces one block's bytes. The format is the venue's own, as no standard has one; the tables are in
//! `candle.md`.

use super::super::itch::{ItchError, System};
use crate::types::{Locate, Notional, Price, Symbol};
use crate::wire::layout::Wire;

/// Longest message of the feed.
pub const MESSAGE_BYTES_MAX: usize = Candle::SIZE;

message! {
    /// What traded within a length of time (c). Without a trade there is no candle.
    pub struct Candle(b'c'): 60 {
        /// Symbol's number of the day.
        1 locate: Locate,
        /// Length in seconds; 0 = the whole trading day.
        3 seconds: u16,
        /// Its first moment, ns since midnight; 0 for the day's candle, and for one that began before midnight.
        5 start: u64 as Time48,
        /// True in its last message.
        11 is_final: bool as Byte,
        /// Symbol.
        12 symbol: Symbol,
        /// First price.
        20 open: Price,
        /// Highest price.
        24 high: Price,
        /// Lowest price.
        28 low: Price,
        /// Last price.
        32 close: Price,
        /// Shares.
        36 volume: u64,
        /// Matches.
        44 trades: u32,
        /// Cash that changed hands, in 1/10,000.
        48 turnover: Notional,
    }
    fillers { 56 reserved = &[0; 4], }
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
            Message::System(m) => m.put(out),
            Message::Candle(m) => m.put(out),
        }
    }

    /// Reads one block of the feed. The length must be the message's own; unknown flags are ignored.
    pub fn decode(block: &[u8]) -> Result<Message, ItchError> {
        Ok(match block.first() {
            None => return Err(ItchError::Empty),
            Some(b'c') => Message::Candle(Wire::get_exact(block).map_err(ItchError::of)?),
            Some(b'S') => Message::System(Wire::get_exact(block).map_err(ItchError::of)?),
            Some(&letter) => return Err(ItchError::UnknownType(letter)),
        })
    }
}
