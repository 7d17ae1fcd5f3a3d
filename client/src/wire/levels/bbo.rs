//! BBO 2.1: S R H, and Q for each change of a best bid or offer.
//!
//! Consumes and produces one block's bytes. Source: Nasdaq BBO 2.1 (2026-02-19); the tables are in `bbo.md`.

use super::super::itch::{self, Directory, ItchError, Prefix, System};
use super::{
    DIRECTORY_BYTES, SYSTEM_BYTES, StampBytes, TradingState, get_stamp, get_without_locate,
    put_directory, put_stamp, put_system,
};
use crate::types::{Alpha, Price, Quantity, Symbol};
use zerocopy::big_endian::U32;

/// Listing market of a symbol: not available.
const NO_CLASS: u8 = b' ';

wire_bytes! {
    struct TradingStateBytes: 23 {
        0 stamp: StampBytes,
        9 symbol: Symbol,
        17 class: u8,
        18 state: u8,
        19 reason: Alpha<4>,
    }
}

wire_bytes! {
    struct QuotationBytes: 34 {
        0 stamp: StampBytes,
        9 symbol: Symbol,
        17 class: u8,
        18 bid_price: U32,
        22 bid_shares: U32,
        26 offer_price: U32,
        30 offer_shares: U32,
    }
}

/// The best prices of a symbol (Q).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Quotation {
    /// Tracking and time; there is no locate.
    pub prefix: Prefix,
    /// Symbol.
    pub symbol: Symbol,
    /// Highest price of a buy order, and the open shares at it; 0 and 0 = there is none. `u32::MAX` shares = that many
    /// or more.
    pub bid: (Price, Quantity),
    /// Lowest price of a sell order, in the same way.
    pub offer: (Price, Quantity),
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
    /// Q.
    Quotation(Quotation),
}

impl Message {
    /// Bytes that [`Message::encode`] writes, at most [`super::MESSAGE_BYTES_MAX`].
    pub fn size(&self) -> usize {
        match self {
            Message::System(_) => SYSTEM_BYTES,
            Message::Directory(_) => DIRECTORY_BYTES,
            Message::TradingState(_) => TradingStateBytes::SIZE,
            Message::Quotation(_) => QuotationBytes::SIZE,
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
                class: NO_CLASS,
                state: m.state,
                reason: m.reason,
            }
            .put(out),
            Message::Quotation(m) => QuotationBytes {
                stamp: put_stamp(b'Q', &m.prefix),
                symbol: m.symbol,
                class: NO_CLASS,
                bid_price: m.bid.0.0.into(),
                bid_shares: m.bid.1.0.into(),
                offer_price: m.offer.0.0.into(),
                offer_shares: m.offer.1.0.into(),
            }
            .put(out),
        }
    }

    /// Reads one block of the feed. The length must be the message's own. The listing market is not read.
    pub fn decode(block: &[u8]) -> Result<Message, ItchError> {
        Ok(match block.first() {
            None => return Err(ItchError::Empty),
            Some(b'H') => {
                let m = TradingStateBytes::get_exact(block).ok_or(ItchError::Length)?;
                let prefix = get_stamp(&m.stamp);
                let (symbol, state, reason) = (m.symbol, m.state, m.reason);
                Message::TradingState(TradingState { prefix, symbol, state, reason })
            }
            Some(b'Q') => {
                let m = QuotationBytes::get_exact(block).ok_or(ItchError::Length)?;
                Message::Quotation(Quotation {
                    prefix: get_stamp(&m.stamp),
                    symbol: m.symbol,
                    bid: (Price(m.bid_price.get()), Quantity(m.bid_shares.get())),
                    offer: (Price(m.offer_price.get()), Quantity(m.offer_shares.get())),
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
