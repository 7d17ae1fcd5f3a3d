//! Trades that name no order of a book, and busts: P Q B.

use super::Prefix;
use crate::types::{MatchNumber, OrderRef, Price, Quantity, Side, Symbol};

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
        /// `O` opening, `H` re-opening, `C` closing, `A` no auction.
        39 cross: u8,
    }
}

impl CrossTrade {
    /// As `cross`: no auction has run, and nothing has traded. `price` is the symbol's price of record from now on; 0 = it has none.
    pub const PRICE_OF_RECORD: u8 = b'A';
    /// The same in days of core versions 5 and 6. ITCH 5.0 lacks this letter.
    pub const PRICE_OF_RECORD_BEFORE_7: u8 = b'P';

    /// True when it ends an auction.
    pub fn is_auction(&self) -> bool {
        !matches!(self.cross, CrossTrade::PRICE_OF_RECORD | CrossTrade::PRICE_OF_RECORD_BEFORE_7)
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
