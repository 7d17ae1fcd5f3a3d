//! ITCH 5.0: the messages of the feed.
//!
//! Consumes and produces one block's bytes. Source: Nasdaq TotalView-ITCH 5.0 (2026-02-19); the tables are
//! in `itch.md`. Must not know packets, sequence numbers or the event log.

mod calls;
mod orders;
mod status;
mod trades;

pub use calls::{Collars, Imbalance, NextAuction};
pub use orders::{Add, Canceled, Deleted, Executed, ExecutedAt, Replaced};
pub use status::{BreakerLevels, BreakerReached, Directory, ShortTest, System, TradingAction};
pub use trades::{BrokenTrade, CrossTrade, HiddenTrade};

use super::layout::{Fault, Wire};
use crate::types::Locate;

/// Longest [`FeedMessage`]: an imbalance.
pub const MESSAGE_BYTES_MAX: usize = Imbalance::SIZE;
const _: () = {
    let mut index = 0;
    while index < FeedMessage::LAYOUTS.len() {
        assert!(FeedMessage::LAYOUTS[index].size <= MESSAGE_BYTES_MAX);
        index += 1;
    }
};
/// Timestamps stay below this: 48 bits on the wire.
pub const TIMESTAMP_LIMIT: u64 = 1 << 48;

message! {
    /// What every message begins with, after its letter.
    #[derive(Default)]
    #[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
    pub struct Prefix: 10 {
        /// Symbol's number of the day; 0 = about none.
        0 locate: Locate,
        /// The venue: low 16 bits of the command's number, equal within one matching event.
        2 tracking: u16,
        /// Ns since midnight, below [`TIMESTAMP_LIMIT`]; higher bits are cut off when written.
        4 timestamp: u64 as Time48,
    }
}

messages! {
    /// A message of the feed.
    #[non_exhaustive]
    pub enum FeedMessage with prefix: Prefix {
        /// The day or the market begins or ends.
        System,
        /// A symbol of the day.
        Directory,
        /// A symbol is halted, paused, in a call, or trades.
        TradingAction,
        /// An order rests on the book.
        Add,
        /// A resting order traded at its own price.
        Executed,
        /// A resting order traded in an auction.
        ExecutedAt,
        /// A resting order lost some shares.
        Canceled,
        /// A resting order is gone.
        Deleted,
        /// A resting order made way for a new one.
        Replaced,
        /// A hidden order traded.
        HiddenTrade,
        /// The result of an auction.
        CrossTrade,
        /// A match is busted.
        BrokenTrade,
        /// What the auction of a call would be now.
        Imbalance,
        /// The prices outside which a call is extended.
        Collars,
        /// The values of the index at which the market halts.
        BreakerLevels,
        /// The whole market halts.
        BreakerReached,
        /// The price test for short sales begins or ends.
        ShortTest,
        /// When a symbol that trades only in auctions has its next one.
        NextAuction,
    }
}

impl FeedMessage {
    /// What the message begins with.
    #[inline]
    pub fn prefix(&self) -> &Prefix {
        self.common()
    }

    /// Bytes that [`FeedMessage::encode`] writes, at most [`MESSAGE_BYTES_MAX`].
    #[inline(always)]
    pub fn size(&self) -> usize {
        self.layout().size
    }

    /// Writes the message at the start of `out`, and returns its length. Panics when `out` is shorter.
    // The publisher knows the variant at each call, so only that variant's code remains there.
    #[inline(always)]
    pub fn encode(&self, out: &mut [u8]) -> usize {
        self.put(out)
    }

    /// Reads one block of the feed. The length must be the message's own. Other venues' Add Order with attribution (F) gives
    /// [`FeedMessage::Add`].
    #[inline]
    pub fn decode(block: &[u8]) -> Result<FeedMessage, ItchError> {
        match Self::get_exact(block) {
            Err(Fault::UnknownType(ATTRIBUTED_ADD)) => attributed_add(block),
            decoded => decoded.map_err(ItchError::of),
        }
    }
}

/// The letter of an Add that is followed by its firm's name.
const ATTRIBUTED_ADD: u8 = b'F';
/// The letters and lengths of the standard's messages that rialto does not send.
const OTHER_MESSAGES: [(u8, usize); 5] =
    [(ATTRIBUTED_ADD, Add::SIZE + 4), (b'L', 26), (b'h', 21), (b'N', 20), (b'O', 48)];

#[cold]
fn attributed_add(block: &[u8]) -> Result<FeedMessage, ItchError> {
    match Add::get(block).map_err(ItchError::of)? {
        (add, [_, _, _, _]) => Ok(FeedMessage::Add(add)),
        _ => Err(ItchError::Length),
    }
}

/// The length of the standard's message with this letter. `None` if ITCH 5.0 has none.
pub fn message_length(letter: u8) -> Option<usize> {
    let own = FeedMessage::LAYOUTS.iter().filter_map(|layout| Some((layout.letter?, layout.size)));
    own.chain(OTHER_MESSAGES).find(|message| message.0 == letter).map(|message| message.1)
}

/// The [`Prefix`] of a message of any type. `None` if the block is too short for one.
#[inline]
pub fn prefix_of(block: &[u8]) -> Option<Prefix> {
    Some(Prefix::get(block.get(1..)?).ok()?.0)
}

/// Why a block of the feed cannot be read.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ItchError {
    /// No byte at all.
    Empty,
    /// No message has this letter. A later release may send it: it changes no book, so pass over it.
    UnknownType(u8),
    /// The message has one length, and this is another.
    Length,
    /// A side other than B and S.
    Value,
}

impl ItchError {
    #[inline]
    pub(super) fn of(fault: Fault) -> ItchError {
        match fault {
            Fault::Empty => ItchError::Empty,
            Fault::UnknownType(letter) => ItchError::UnknownType(letter),
            Fault::Length => ItchError::Length,
            Fault::Value => ItchError::Value,
        }
    }
}
