//! The events of auctions, moving bands and breakers. All from core version 3 on; `trading.md` says when each is made.

use super::Executed;
use rialto_base::types::*;

layout! {
    /// The matches of an auction are made.
    pub struct Crossed: 32 {
        /// Shares of all of them.
        0 volume: u64,
        /// A number that no match has; 0 without volume.
        8 match_number: MatchNumber,
        /// Symbol.
        16 symbol: Symbol,
        /// Their price; 0 without volume.
        24 price: Price,
        /// Stock locate.
        28 locate: Locate,
        /// `O` opening, `H` re-opening, `C` closing.
        30 cross: u8,
        /// Zero.
        31 zero: u8,
    }
}

layout! {
    /// What the auction of a call would be now.
    pub struct Imbalance: 32 {
        /// Shares that would trade.
        0 paired: u64,
        /// Shares of one side that accept the price and would not trade. Without a price: those of market orders.
        8 surplus: u64,
        /// Symbol.
        16 symbol: Symbol,
        /// The price; 0 = none.
        24 price: Price,
        /// Stock locate.
        28 locate: Locate,
        /// Side of the surplus: `B`, `S`, `N` none, `O` none and no price.
        30 direction: u8,
        /// As in [`Crossed`].
        31 cross: u8,
    }
}

layout! {
    /// A call is extended if its price is outside these.
    pub struct Collars: 24 {
        /// Symbol.
        0 symbol: Symbol,
        /// After a pause the end of the moving band that was passed, else its middle. 0 = a repair has left no collars.
        8 reference: Price,
        /// Upper collar.
        12 upper: Price,
        /// Lower collar.
        16 lower: Price,
        /// Stock locate.
        20 locate: Locate,
        /// Extensions so far.
        22 extension: u8,
        /// Zero.
        23 zero: u8,
    }
}

layout! {
    /// The values of the index at which the market halts, in 1/100,000,000. It begins the day at 1,000.
    pub struct BreakerLevels: 24 {
        /// Level 1.
        0 first: u64,
        /// Level 2.
        8 second: u64,
        /// Level 3.
        16 third: u64,
    }
}

layout! {
    /// The market halts. A level below the one before says instead that a repair has taken that one back.
    pub struct BreakerReached: 8 {
        /// 1 to 3; after a repair also 0.
        0 level: u8,
        /// Zero.
        1 zero: [u8; 7],
    }
}

impl Executed {
    /// True for a match of an auction.
    #[inline(always)]
    pub fn in_auction(&self) -> bool {
        matches!(self.liquidity, b'O' | b'C' | b'K')
    }

    /// True for the first of the two events of a match: that of the resting order, in an auction that of the buy.
    #[inline(always)]
    pub fn is_first(&self) -> bool {
        if self.in_auction() { self.side == Side::Buy } else { self.liquidity != b'R' }
    }
}
