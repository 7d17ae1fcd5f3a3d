//! The feeds with less depth than every order: price levels, best prices, candles.
//!
//! | module | standard | page |
//! |---|---|---|
//! | [`aggregated`] | TotalView-Aggregated 2.0: shares by price | `aggregated.md` |
//! | [`bbo`] | BBO 2.1: best bid and offer | `bbo.md` |
//! | [`candle`] | own: candles | `candle.md` |
//!
//! Consumes and produces one block's bytes. Each feed has its own groups, because one letter means different things in
//! each. The first two standards have the messages S, R and H of ITCH 5.0 without the stock locate, so they share its
//! structures: the locate is not written, and is 0 when read. Must not know packets, books or events.

pub mod aggregated;
pub mod bbo;
pub mod candle;

use super::itch::{Directory, ItchError, Prefix, System};
use super::layout::{Form, Wire};
use crate::types::{Alpha, Locate, Symbol};

/// Longest message of [`aggregated`] and [`bbo`]: a stock directory.
pub const MESSAGE_BYTES_MAX: usize = DIRECTORY_BYTES;
/// What ITCH 5.0 has more.
const LOCATE_BYTES: usize = 2;
const SYSTEM_BYTES: usize = System::SIZE - LOCATE_BYTES;
const DIRECTORY_BYTES: usize = Directory::SIZE - LOCATE_BYTES;

message! {
    /// The prefix of ITCH 5.0 without its locate.
    struct Stamp: 8 {
        0 tracking: u16,
        2 timestamp: u64 as Time48,
    }
}

codec! {
    [] Stamp, Prefix: Stamp::SIZE, Form::Fields(Stamp::LAYOUT.fields),
    |&Prefix { tracking, timestamp, .. }, out| Stamp { tracking, timestamp }.put(out),
    |bytes| Stamp::get_exact(bytes).ok().map(|m| Prefix { locate: Locate(0), tracking: m.tracking, timestamp: m.timestamp })
}

/// Writes S or R: the message of ITCH 5.0 without its bytes 1 and 2.
fn put_without_locate(message: &impl Wire, out: &mut [u8]) -> usize {
    let mut whole = [0; Directory::SIZE];
    let len = message.put(&mut whole) - LOCATE_BYTES;
    out[0] = whole[0];
    out[1..len].copy_from_slice(&whole[1 + LOCATE_BYTES..len + LOCATE_BYTES]);
    len
}

/// Reads S or R by giving it a locate of 0. The letter is not checked.
fn get_without_locate<M: Wire>(block: &[u8]) -> Result<M, ItchError> {
    let mut whole = [0; Directory::SIZE];
    let (_letter, rest) = block.split_first().ok_or(ItchError::Empty)?;
    let len = block.len() + LOCATE_BYTES;
    let place = whole.get_mut(1 + LOCATE_BYTES..len).ok_or(ItchError::Length)?;
    place.copy_from_slice(rest);
    M::get_exact(&whole[..len]).map_err(ItchError::of)
}

message! {
    /// State of a symbol, as H has it in both standards. The offsets are those of [`aggregated`].
    #[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
    pub struct TradingState(b'H'): 22 {
        /// Tracking and time; there is no locate.
        1 prefix: Prefix as Stamp,
        /// Symbol.
        9 symbol: Symbol,
        /// `T` trading, `P` paused, `H` halted, `Q` quotes only.
        17 state: u8,
        /// Reason, blank when there is none.
        18 reason: Alpha<4>,
    }
}
