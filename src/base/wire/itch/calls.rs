//! What is known of an auction before it runs: I J K.

use super::Prefix;
use crate::types::{Price, Symbol};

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
        /// As in [`CrossTrade`](super::CrossTrade).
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
