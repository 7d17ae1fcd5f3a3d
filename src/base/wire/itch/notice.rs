//! The messages of ITCH 5.0 that change no book: P Q B I J V W Y K.
//!
//! They are a type of their own, because programs match on every variant of [`Message`]. [`Message::decode`] calls them
//! unknown; [`AnyMessage::decode`] reads both kinds.

use super::{ItchError, Message, Prefix};
use crate::types::{MatchNumber, OrderRef, Price, Quantity, Side, Symbol};
use crate::wire::layout::{Form, Plain, Wire};

/// Longest [`AnyMessage`]: an imbalance.
pub const ANY_BYTES_MAX: usize = Imbalance::SIZE;

message! {
    /// A hidden order traded outside an auction (P).
    pub struct HiddenTrade(b'P'): 44 {
        /// Locate, tracking, time.
        1 prefix: Prefix,
        /// Always 0.
        11 order_ref: OrderRef,
        /// Always buy, whichever side was hidden.
        19 side: Side,
        /// Shares.
        20 quantity: Quantity,
        /// Symbol.
        24 symbol: Symbol,
        /// Price.
        32 price: Price,
        /// As in both OUCH reports.
        36 match_number: MatchNumber,
    }
}

message! {
    /// The result of an auction (Q), or with [`CrossTrade::PRICE_OF_RECORD`] a price that no trade shows.
    pub struct CrossTrade(b'Q'): 40 {
        /// Locate, tracking, time.
        1 prefix: Prefix,
        /// Shares of all its matches; may be 0.
        11 shares: u64,
        /// Symbol.
        19 symbol: Symbol,
        /// Price; 0 for an auction without shares.
        27 price: Price,
        /// A number that none of its matches has; 0 without shares.
        31 match_number: MatchNumber,
        /// `O` opening, `H` re-opening, `C` closing, `P` no auction.
        39 cross: u8,
    }
}

impl CrossTrade {
    /// As `cross`: no auction has run, and nothing has traded. `price` is the symbol's price of record from now on; 0 = it has none.
    pub const PRICE_OF_RECORD: u8 = b'P';

    /// True when it ends an auction.
    pub fn is_auction(&self) -> bool {
        self.cross != CrossTrade::PRICE_OF_RECORD
    }
}

message! {
    /// A match is busted (B). Its orders do not come back.
    pub struct BrokenTrade(b'B'): 19 {
        /// Locate, tracking, time.
        1 prefix: Prefix,
        /// The match.
        11 match_number: MatchNumber,
    }
}

message! {
    /// What the auction of a call would be now (I).
    pub struct Imbalance(b'I'): 50 {
        /// Locate, tracking, time.
        1 prefix: Prefix,
        /// Shares that would trade.
        11 paired: u64,
        /// Shares of one side that accept the price and would not trade.
        19 surplus: u64,
        /// Side of the surplus: `B`, `S`, `N` none, `O` there is no price.
        27 direction: u8,
        /// Symbol.
        28 symbol: Symbol,
        /// The venue has one book, so it sends the same in all three prices.
        36 far_price: Price,
        /// The price of the auction; 0 = none.
        40 near_price: Price,
        /// The price at which the shares are counted.
        44 reference_price: Price,
        /// As in [`CrossTrade`].
        48 cross: u8,
        /// Distance of the near price from the reference price: `L` below 1%, blank without a price.
        49 variation: u8,
    }
}

message! {
    /// A call is extended if its price is outside these (J).
    pub struct Collars(b'J'): 35 {
        /// Locate, tracking, time.
        1 prefix: Prefix,
        /// Symbol.
        11 symbol: Symbol,
        /// The end of the band that was passed.
        19 reference: Price,
        /// Upper collar.
        23 upper: Price,
        /// Lower collar.
        27 lower: Price,
        /// Extensions so far.
        31 extension: u32,
    }
}

message! {
    struct Levels: 24 {
        0 level_1: u64,
        8 level_2: u64,
        16 level_3: u64,
    }
}

codec! {
    [] Plain, [u64; 3]: Levels::SIZE, Form::Fields(Levels::LAYOUT.fields),
    |&[level_1, level_2, level_3], out| Levels { level_1, level_2, level_3 }.put(out),
    |bytes| Levels::get_exact(bytes).ok().map(|m| [m.level_1, m.level_2, m.level_3])
}

message! {
    /// The values of the index at which the whole market halts (V).
    pub struct BreakerLevels(b'V'): 35 {
        /// Locate 0, tracking, time.
        1 prefix: Prefix,
        /// Levels 1 to 3, in 1/100,000,000. The index begins the day at 1,000.
        11 levels: [u64; 3],
    }
}

message! {
    /// The whole market halts (W).
    pub struct BreakerReached(b'W'): 12 {
        /// Locate 0, tracking, time.
        1 prefix: Prefix,
        /// The digit `1`, `2` or `3`.
        11 level: u8,
    }
}

message! {
    /// Whether a symbol is under the price test for short sales (Y).
    pub struct ShortTest(b'Y'): 20 {
        /// Locate, tracking, time.
        1 prefix: Prefix,
        /// Symbol.
        11 symbol: Symbol,
        /// The digit `0`: it is not. `1`: since today. `2`: since the trading day before.
        19 action: u8,
    }
}

message! {
    /// When a symbol that trades only in auctions has its next one (K). The standard uses this message for an IPO's first auction.
    pub struct NextAuction(b'K'): 28 {
        /// Locate, tracking, time.
        1 prefix: Prefix,
        /// Symbol.
        11 symbol: Symbol,
        /// The earliest time of the auction, in seconds since the midnight of the timestamps; 0 with the qualifier `C`.
        19 seconds: u32,
        /// `A`: the auction is expected then. `C`: none is planned, because the last one is over or an operator holds the symbol.
        23 qualifier: u8,
        /// Always 0. [`Imbalance`] has the indicative price.
        24 price: Price,
    }
}

impl NextAuction {
    /// The earliest time of the auction, in seconds since the midnight of the timestamps; `None` = none is planned.
    pub fn planned(&self) -> Option<u32> {
        (self.qualifier == b'A').then_some(self.seconds)
    }
}

itch_messages! {
    inline(never)
    /// A message of the feed that changes no book.
    #[non_exhaustive]
    pub enum Notice {
        /// P.
        HiddenTrade,
        /// Q.
        CrossTrade,
        /// B.
        BrokenTrade,
        /// I.
        Imbalance,
        /// J.
        Collars,
        /// V.
        BreakerLevels,
        /// W.
        BreakerReached,
        /// Y.
        ShortTest,
        /// K.
        NextAuction,
    }
}

/// Every message that the venue sends.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum AnyMessage {
    /// S R H A E C X D U.
    Message(Message),
    /// The others.
    Notice(Notice),
}

impl AnyMessage {
    /// What the message begins with.
    #[inline]
    pub fn prefix(&self) -> &Prefix {
        match self {
            AnyMessage::Message(m) => m.prefix(),
            AnyMessage::Notice(m) => m.prefix(),
        }
    }

    /// Bytes that [`AnyMessage::encode`] writes, at most [`ANY_BYTES_MAX`].
    #[inline(always)]
    pub fn size(&self) -> usize {
        match self {
            AnyMessage::Message(m) => m.size(),
            AnyMessage::Notice(m) => m.size(),
        }
    }

    /// Writes the message at the start of `out` (at least [`AnyMessage::size`] bytes, else panics); returns its length.
    #[inline(always)]
    pub fn encode(&self, out: &mut [u8]) -> usize {
        match self {
            AnyMessage::Message(m) => m.encode(out),
            AnyMessage::Notice(m) => m.encode(out),
        }
    }

    /// Reads one block of the feed. The length must be the message's own.
    #[inline]
    pub fn decode(block: &[u8]) -> Result<AnyMessage, ItchError> {
        match Message::decode(block) {
            Err(ItchError::UnknownType(_)) => Notice::decode(block).map(AnyMessage::Notice),
            read => read.map(AnyMessage::Message),
        }
    }
}
