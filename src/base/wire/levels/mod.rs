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

use super::itch::{self, Directory, ItchError, Prefix, System};
use super::layout::{Form, Wire};
use crate::types::{Alpha, Locate, Symbol};

/// Longest message of [`aggregated`] and [`bbo`]: a stock directory.
pub const MESSAGE_BYTES_MAX: usize = itch::MESSAGE_BYTES_MAX - LOCATE_BYTES;
/// What ITCH 5.0 has more.
const LOCATE_BYTES: usize = 2;
const SYSTEM_BYTES: usize = 10;
const DIRECTORY_BYTES: usize = 37;
const _: () = assert!(DIRECTORY_BYTES == MESSAGE_BYTES_MAX);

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
fn put_without_locate(message: &itch::Message, out: &mut [u8]) -> usize {
    let mut whole = [0; itch::MESSAGE_BYTES_MAX];
    let len = message.encode(&mut whole) - LOCATE_BYTES;
    out[0] = whole[0];
    out[1..len].copy_from_slice(&whole[1 + LOCATE_BYTES..len + LOCATE_BYTES]);
    len
}

/// Reads S or R by giving it a locate of 0.
fn get_without_locate(block: &[u8]) -> Result<itch::Message, ItchError> {
    let mut whole = [0; itch::MESSAGE_BYTES_MAX];
    let (&letter, rest) = block.split_first().ok_or(ItchError::Empty)?;
    let len = block.len() + LOCATE_BYTES;
    let place = whole.get_mut(1 + LOCATE_BYTES..len).ok_or(ItchError::Length)?;
    place.copy_from_slice(rest);
    whole[0] = letter;
    itch::Message::decode(&whole[..len])
}

fn put_system(message: &System, out: &mut [u8]) -> usize {
    put_without_locate(&itch::Message::System(*message), out)
}

fn put_directory(message: &Directory, out: &mut [u8]) -> usize {
    put_without_locate(&itch::Message::Directory(*message), out)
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
