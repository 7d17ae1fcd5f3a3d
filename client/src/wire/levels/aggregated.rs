//! TotalView-Aggregated 2.0: S R H, and U for each price level that changed.
//!
//! Consumes and produces one block's bytes. Source: Nasdaq TotalView-Aggregated 2.0 (2026-02-19); the tables are in
//! `aggregated.md`.

use super::super::itch::{self, Directory, ItchError, Prefix, System};
use super::{
    DIRECTORY_BYTES, SYSTEM_BYTES, StampBytes, TradingState, get_stamp, get_without_locate,
    put_directory, put_stamp, put_system,
};
use crate::types::{Alpha, Price, Quantity, Side, Symbol};
use zerocopy::big_endian::U32;

wire_bytes! {
    struct TradingStateBytes: 22 {
        0 stamp: StampBytes,
        9 symbol: Symbol,
        17 state: u8,
        18 reason: Alpha<4>,
    }
}

wire_bytes! {
    struct LevelBytes: 34 {
        0 stamp: StampBytes,
        9 side: u8,
        10 participant_shares: U32,
        14 shares: U32,
        18 symbol: Symbol,
        26 price: U32,
        30 participant: Alpha<4>,
    }
}

/// Shares at one price (U).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct PriceLevel {
    /// Tracking and time; there is no locate.
    pub prefix: Prefix,
    /// Side.
    pub side: Side,
    /// Shares of the participant below; the venue names none, and writes 0.
    pub participant_shares: Quantity,
    /// Open shares of all orders at this price now; 0 = the level is gone. `u32::MAX` = that many or more.
    pub shares: Quantity,
    /// Symbol.
    pub symbol: Symbol,
    /// Price.
    pub price: Price,
    /// Market participant; blank at this venue.
    pub participant: Alpha<4>,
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
            Message::TradingState(_) => TradingStateBytes::SIZE,
            Message::PriceLevel(_) => LevelBytes::SIZE,
        }
    }

    /// Writes the message at the start of `out` (at least [`Message::size`] bytes, else panics); returns its length.
    pub fn encode(&self, out: &mut [u8]) -> usize {
        match self {
            Message::System(m) => put_system(m, out),
            Message::Directory(m) => put_directory(m, out),
            Message::TradingState(m) => TradingStateBytes {
                stamp: put_stamp(b'H', &m.prefix),
                symbol: m.symbol,
                state: m.state,
                reason: m.reason,
            }
            .put(out),
            Message::PriceLevel(m) => LevelBytes {
                stamp: put_stamp(b'U', &m.prefix),
                side: m.side.letter(),
                participant_shares: m.participant_shares.0.into(),
                shares: m.shares.0.into(),
                symbol: m.symbol,
                price: m.price.0.into(),
                participant: m.participant,
            }
            .put(out),
        }
    }

    /// Reads one block of the feed. The length must be the message's own.
    pub fn decode(block: &[u8]) -> Result<Message, ItchError> {
        Ok(match block.first() {
            None => return Err(ItchError::Empty),
            Some(b'H') => {
                let m = TradingStateBytes::get_exact(block).ok_or(ItchError::Length)?;
                let prefix = get_stamp(&m.stamp);
                let (symbol, state, reason) = (m.symbol, m.state, m.reason);
                Message::TradingState(TradingState { prefix, symbol, state, reason })
            }
            Some(b'U') => {
                let m = LevelBytes::get_exact(block).ok_or(ItchError::Length)?;
                Message::PriceLevel(PriceLevel {
                    prefix: get_stamp(&m.stamp),
                    side: Side::from_letter(m.side).ok_or(ItchError::Value)?,
                    participant_shares: Quantity(m.participant_shares.get()),
                    shares: Quantity(m.shares.get()),
                    symbol: m.symbol,
                    price: Price(m.price.get()),
                    participant: m.participant,
                })
            }
            Some(b'S' | b'R') => match get_without_locate(block)? {
                itch::Message::System(m) => Message::System(m),
                itch::Message::Directory(m) => Message::Directory(m),
                _ => return Err(ItchError::Value),
            },
            Some(&letter) => return Err(ItchError::UnknownType(letter)),
        })
    }
}
