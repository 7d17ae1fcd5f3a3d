//! BBO 2.1: S R H, and Q for each change of a best bid or offer.
//!
//! Consumes and produces one block's bytes. Source: Nasdaq BBO 2.1 (2026-02-19); the tables are in `bbo.md`.

use super::super::itch::{Directory, ItchError, Prefix, System};
use super::{
    DIRECTORY_BYTES, SYSTEM_BYTES, Stamp, TradingState, get_without_locate, put_without_locate,
};
use crate::types::{Alpha, Price, Quantity, Symbol};
use crate::wire::layout::{Form, Plain, Wire};

/// Listing market of a symbol: not available.
const NO_CLASS: &[u8] = b" ";

message! {
    /// A [`TradingState`] with the listing market.
    struct ListedState(b'H'): 23 {
        1 prefix: Prefix as Stamp,
        9 symbol: Symbol,
        18 state: u8,
        19 reason: Alpha<4>,
    }
    fillers { 17 class = NO_CLASS, }
}

message! {
    struct Best: 8 {
        0 price: Price,
        4 shares: Quantity,
    }
}

codec! {
    [] Plain, (Price, Quantity): Best::SIZE, Form::Fields(Best::LAYOUT.fields),
    |&(price, shares), out| Best { price, shares }.put(out),
    |bytes| Best::get_exact(bytes).ok().map(|m| (m.price, m.shares))
}

message! {
    /// The best prices of a symbol (Q).
    pub struct Quotation(b'Q'): 34 {
        /// Tracking and time; there is no locate.
        1 prefix: Prefix as Stamp,
        /// Symbol.
        9 symbol: Symbol,
        /// Highest price of a buy order, and the open shares at it; 0 and 0 = there is none. `u32::MAX` shares = that many
        /// or more.
        18 bid: (Price, Quantity),
        /// Lowest price of a sell order, in the same way.
        26 offer: (Price, Quantity),
    }
    fillers { 17 class = NO_CLASS, }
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
            Message::TradingState(_) => ListedState::SIZE,
            Message::Quotation(_) => Quotation::SIZE,
        }
    }

    /// Writes the message at the start of `out` (at least [`Message::size`] bytes, else panics); returns its length.
    pub fn encode(&self, out: &mut [u8]) -> usize {
        match self {
            Message::System(m) => put_without_locate(m, out),
            Message::Directory(m) => put_without_locate(m, out),
            &Message::TradingState(TradingState { prefix, symbol, state, reason }) => {
                ListedState { prefix, symbol, state, reason }.put(out)
            }
            Message::Quotation(m) => m.put(out),
        }
    }

    /// Reads one block of the feed. The length must be the message's own. The listing market is not read.
    pub fn decode(block: &[u8]) -> Result<Message, ItchError> {
        Ok(match block.first() {
            None => return Err(ItchError::Empty),
            Some(b'H') => {
                let ListedState { prefix, symbol, state, reason } =
                    Wire::get_exact(block).map_err(ItchError::of)?;
                Message::TradingState(TradingState { prefix, symbol, state, reason })
            }
            Some(b'Q') => Message::Quotation(Wire::get_exact(block).map_err(ItchError::of)?),
            Some(b'S') => Message::System(get_without_locate(block)?),
            Some(b'R') => Message::Directory(get_without_locate(block)?),
            Some(&letter) => return Err(ItchError::UnknownType(letter)),
        })
    }
}
