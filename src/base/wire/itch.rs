//! ITCH 5.0: the messages of the feed that the venue emits. [`Message`] has S R H A E C X D U, [`Notice`] the others,
//! and [`FeedMessage`](all::FeedMessage) all of them.
//!
//! Consumes and produces one block's bytes. Source: Nasdaq TotalView-ITCH 5.0 (2026-02-19); tables
//! stand in `itch.md`. Must not know packets, sequence numbers or the event log.

/// As `messages!`, with the public functions of ITCH. `inline` applies to the encoder.
macro_rules! itch_messages {
    (inline($inline:ident) $(#[$meta:meta])* pub enum $name:ident { $($variants:tt)* }) => {
        messages! { $(#[$meta])* pub enum $name with prefix: Prefix { $($variants)* } }

        impl $name {
            /// What the message begins with.
            #[inline]
            pub fn prefix(&self) -> &Prefix {
                self.common()
            }

            /// Bytes that [`Self::encode`] writes, at most [`ANY_BYTES_MAX`].
            #[inline(always)]
            pub fn size(&self) -> usize {
                self.layout().size
            }

            /// Writes the message at the start of `out`, and returns its length. Panics when `out` is shorter.
            #[inline($inline)]
            pub fn encode(&self, out: &mut [u8]) -> usize {
                self.put(out)
            }

            /// Reads one block of the feed. The length must be the message's own. A message that this enum lacks is
            /// of an unknown type.
            #[inline]
            pub fn decode(block: &[u8]) -> Result<$name, ItchError> {
                Self::get_exact(block).map_err(ItchError::of)
            }
        }
    };
}

#[doc(hidden)]
pub mod all;
mod notice;

pub use notice::*;

use super::layout::{Fault, Wire};
use crate::types::{Alpha, Locate, MatchNumber, OrderRef, Price, Quantity, Side, Symbol};

/// Longest [`Message`]: a stock directory. A [`Notice`] can be longer: see [`ANY_BYTES_MAX`].
pub const MESSAGE_BYTES_MAX: usize = Directory::SIZE;
const _: () = assert!(Add::SIZE <= MESSAGE_BYTES_MAX && Replaced::SIZE <= Add::SIZE);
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

message! {
    /// System event (S).
    #[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
    pub struct System(b'S'): 12 {
        /// Locate 0, tracking, time.
        1 prefix: Prefix,
        /// O S Q M E C.
        11 code: u8,
    }
}

message! {
    /// A symbol of the day (R).
    #[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
    pub struct Directory(b'R'): 39 {
        /// Locate, tracking, time.
        1 prefix: Prefix,
        /// Symbol.
        11 symbol: Symbol,
        /// Listing market's letter; blank = not available.
        19 market_category: u8,
        /// Financial status; `N` = normal.
        20 financial_status: u8,
        /// Round lot, shares.
        21 round_lot: u32,
        /// `Y`: orders only in round lots.
        25 round_lots_only: u8,
        /// Class of the issue: `C` common stock.
        26 issue_class: u8,
        /// Sub-type of the issue: `Z` not applicable.
        27 issue_sub_type: Alpha<2>,
        /// `P` production, `T` test.
        29 authenticity: u8,
        /// `Y` restricted, `N` not, blank not available.
        30 short_sale_threshold: u8,
        /// `Y`, `N`, `Z`, blank not available.
        31 ipo: u8,
        /// `1`, `2`, blank not applicable.
        32 luld_tier: u8,
        /// `Y`, `N`, blank not available.
        33 etp: u8,
        /// Leverage factor of an exchange-traded product.
        34 etp_leverage: u32,
        /// `Y` inverse product.
        38 inverse: u8,
    }
}

impl Directory {
    /// Common stock of this venue: production, whole round lots only, everything else "not
    /// available" or "no".
    pub fn common_stock(prefix: Prefix, symbol: Symbol, round_lot: u32) -> Directory {
        Directory {
            prefix,
            symbol,
            market_category: b' ',
            financial_status: b'N',
            round_lot,
            round_lots_only: b'Y',
            issue_class: b'C',
            issue_sub_type: Alpha(*b"Z "),
            authenticity: b'P',
            short_sale_threshold: b'N',
            ipo: b'N',
            luld_tier: b' ',
            etp: b'N',
            etp_leverage: 0,
            inverse: b'N',
        }
    }
}

message! {
    /// Trading state of a symbol (H).
    #[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
    pub struct TradingAction(b'H'): 25 {
        /// Locate, tracking, time.
        1 prefix: Prefix,
        /// Symbol.
        11 symbol: Symbol,
        /// `H` halted, `P` paused, `Q` in a call (the book may be crossed), `T` trading.
        19 state: u8,
        /// Reason, blank when there is none.
        21 reason: Alpha<4>,
    }
    fillers { 20 reserved = b" ", }
}

message! {
    /// An order rests on the book (A).
    pub struct Add(b'A'): 36 {
        /// Locate, tracking, time.
        1 prefix: Prefix,
        /// Reference.
        11 order_ref: OrderRef,
        /// Side.
        19 side: Side,
        /// Shares that rest.
        20 quantity: Quantity,
        /// Symbol.
        24 symbol: Symbol,
        /// Price.
        32 price: Price,
    }
}

message! {
    /// A resting order traded at its own price (E).
    pub struct Executed(b'E'): 31 {
        /// Locate, tracking, time.
        1 prefix: Prefix,
        /// Reference of the resting order.
        11 order_ref: OrderRef,
        /// Shares; at 0 left the order is gone without a D.
        19 quantity: Quantity,
        /// As in both OUCH reports.
        23 match_number: MatchNumber,
    }
}

message! {
    /// A resting order traded at a price other than its own (C): in an auction. Both sides of a match can have one.
    pub struct ExecutedAt(b'C'): 36 {
        /// Locate, tracking, time.
        1 prefix: Prefix,
        /// Reference of the resting order.
        11 order_ref: OrderRef,
        /// Shares; at 0 left the order is gone without a D.
        19 quantity: Quantity,
        /// As in both OUCH reports.
        23 match_number: MatchNumber,
        /// `Y`: counts into time and sales; `N`: the auction's [`CrossTrade`] has these shares.
        31 printable: u8,
        /// Price of the trade.
        32 price: Price,
    }
}

message! {
    /// A resting order lost some shares (X).
    pub struct Canceled(b'X'): 23 {
        /// Locate, tracking, time.
        1 prefix: Prefix,
        /// Reference.
        11 order_ref: OrderRef,
        /// Shares taken off.
        19 quantity: Quantity,
    }
}

message! {
    /// A resting order is gone (D).
    pub struct Deleted(b'D'): 19 {
        /// Locate, tracking, time.
        1 prefix: Prefix,
        /// Reference.
        11 order_ref: OrderRef,
    }
}

message! {
    /// A resting order was replaced by one at the back of the queue (U); side and symbol are kept.
    pub struct Replaced(b'U'): 35 {
        /// Locate, tracking, time.
        1 prefix: Prefix,
        /// Reference that is gone.
        11 old_ref: OrderRef,
        /// Reference of the new order.
        19 order_ref: OrderRef,
        /// Shares that rest.
        27 quantity: Quantity,
        /// New price.
        31 price: Price,
    }
}

itch_messages! {
    inline(always)
    /// A message of the feed.
    pub enum Message {
        /// S.
        System,
        /// R.
        Directory,
        /// H.
        TradingAction,
        /// A.
        Add,
        /// E.
        Executed,
        /// C.
        ExecutedAt,
        /// X.
        Canceled,
        /// D.
        Deleted,
        /// U.
        Replaced,
    }
}

/// Why a block of the feed cannot be read.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ItchError {
    /// No byte at all.
    Empty,
    /// The type has no message with this letter. A subscriber that only keeps books may pass over it.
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
