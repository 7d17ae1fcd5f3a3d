//! TotalView-Aggregated 2.0: S R H, and U for each price level that changed.
//!
//! Consumes and produces one block's bytes. Source: Nasdaq TotalView-Aggregated 2.0 (2026-02-19); the tables are in
//! `aggregated.md`.

use super::super::itch::{Directory, ItchError, Prefix, System};
use super::{
    DIRECTORY_BYTES, SYSTEM_BYTES, Stamp, TradingState, get_without_locate, put_without_locate,
};
use crate::types::{Alpha, Price, Quantity, Side, Symbol};
use crate::wire::layout::Wire;

message! {
    /// Shares at one price (U).
    pub struct PriceLevel(b'U'): 34 {
        /// Tracking and time; there is no locate.
        1 prefix: Prefix as Stamp,
        /// Side.
        9 side: Side,
        /// Shares of the participant below; the venue names none, and writes 0.
        10 participant_shares: Quantity,
        /// Open shares of all orders at this price now; 0 = the level is gone. `u32::MAX` = that many or more.
        14 shares: Quantity,
        /// Symbol.
        18 symbol: Symbol,
        /// Price.
        26 price: Price,
        /// Market participant; blank at this venue.
        30 participant: Alpha<4>,
    }
}

/// A message of the feed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Message {
    /// S.
    System(System),
    /// R.
    Directory(Directory),
    /// H.
    TradingState(TradingState),
    /// U.
    PriceLevel(PriceLevel),
}

impl Message {
    /// Bytes that [`Message::encode`] writes, at most [`super::MESSAGE_BYTES_MAX`].
    pub fn size(&self) -> usize {
        match self {
            Message::System(_) => SYSTEM_BYTES,
            Message::Directory(_) => DIRECTORY_BYTES,
            Message::TradingState(_) => TradingState::SIZE,
            Message::PriceLevel(_) => PriceLevel::SIZE,
        }
    }

    /// Writes the message at the start of `out` (at least [`Message::size`] bytes, else panics); returns its length.
    pub fn encode(&self, out: &mut [u8]) -> usize {
        match self {
            Message::System(m) => put_without_locate(m, out),
            Message::Directory(m) => put_without_locate(m, out),
            Message::TradingState(m) => m.put(out),
            Message::PriceLevel(m) => m.put(out),
        }
    }

    /// Reads one block of the feed. The length must be the message's own.
    pub fn decode(block: &[u8]) -> Result<Message, ItchError> {
        Ok(match block.first() {
            None => return Err(ItchError::Empty),
            Some(b'H') => Message::TradingState(Wire::get_exact(block).map_err(ItchError::of)?),
            Some(b'U') => Message::PriceLevel(Wire::get_exact(block).map_err(ItchError::of)?),
            Some(b'S') => Message::System(get_without_locate(block)?),
            Some(b'R') => Message::Directory(get_without_locate(block)?),
            Some(&letter) => return Err(ItchError::UnknownType(letter)),
        })
    }
}
