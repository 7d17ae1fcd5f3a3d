//! The events of auctions, bands, busts, and of orders that the feed does not show as they are. All from core version 3 on.
//!
//! `trading.md` says when each is made.

use super::{Accepted, Executed};
use crate::exchange::command::Conditions;
use crate::types::*;

layout! {
    /// What Accepted or Replaced, which follows, does not say of its order. For readers of the log.
    pub struct Conditioned: 48 {
        /// Reference.
        0 order_ref: OrderRef,
        /// If it is carried over: its reference on the day before. Else 0.
        8 earlier: OrderRef,
        /// When it expires; 0 = its time in force is not `6`.
        16 expires: Nanos,
        /// Its last date, days since 1970; 0 = its time in force is not `1`.
        24 last_date: u32,
        /// Shares that it shows at most; 0 = all.
        28 peak: Quantity,
        /// Stop price; 0 = it is no stop, or one that has entered.
        32 stop: Price,
        /// How far it may trade: of a market order, the protection price.
        36 limit: Price,
        /// Client's reference.
        40 urn: Urn,
        /// Its session.
        44 session: SessionSlot,
        /// Zero.
        46 zero: [u8; 2],
    }
}

layout! {
    /// An order has a new rank.
    pub struct Restated: 28 {
        /// Reference, as in Accepted.
        0 order_ref: OrderRef,
        /// The reference that the feed has for it from now on.
        8 shown_ref: OrderRef,
        /// Client's reference.
        16 urn: Urn,
        /// Shares of the new peak, or all shares of the stop.
        20 quantity: Quantity,
        /// Stock locate.
        24 locate: Locate,
        /// `R`: a new peak is shown. `T`: the stop was triggered and enters.
        26 reason: u8,
        /// Zero.
        27 zero: u8,
    }
}

layout! {
    /// An order that is not plain on the feed shows fewer shares, without a match.
    pub struct Withdrawn: 20 {
        /// Reference on the feed.
        0 order_ref: OrderRef,
        /// Shown shares taken off.
        8 decrement: Quantity,
        /// Shown shares after it.
        12 leaves: Quantity,
        /// Stock locate.
        16 locate: Locate,
        /// Side.
        18 side: Side,
        /// Zero.
        19 zero: u8,
    }
}

layout! {
    /// What the feed says of a match of a resting order that is not plain on the feed.
    pub struct Traded: 40 {
        /// Reference on the feed; 0 for a hidden order.
        0 order_ref: OrderRef,
        /// Match number.
        8 match_number: MatchNumber,
        /// Symbol.
        16 symbol: Symbol,
        /// Shares; in an auction only the shown ones.
        24 quantity: Quantity,
        /// Price.
        28 price: Price,
        /// Shown shares after it.
        32 leaves: Quantity,
        /// Stock locate.
        36 locate: Locate,
        /// Side; always buy for a hidden order.
        38 side: Side,
        /// As in the order's Executed.
        39 liquidity: u8,
    }
}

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
        /// Shares of one side that accept the price and would not trade.
        8 surplus: u64,
        /// Symbol.
        16 symbol: Symbol,
        /// The price; 0 = none.
        24 price: Price,
        /// Stock locate.
        28 locate: Locate,
        /// Side of the surplus: `B`, `S`, `N` none, `O` no price.
        30 direction: u8,
        /// As in [`Crossed`].
        31 cross: u8,
    }
}

layout! {
    /// The call after a pause is extended if its price is outside these.
    pub struct Collars: 24 {
        /// Symbol.
        0 symbol: Symbol,
        /// The end of the moving band that was passed.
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
    /// The market halts.
    pub struct BreakerReached: 8 {
        /// 1 to 3.
        0 level: u8,
        /// Zero.
        1 zero: [u8; 7],
    }
}

layout! {
    /// One side of a busted match: shares, cash and fee have gone back. First the buyer's, then the seller's.
    pub struct Broken: 36 {
        /// Match number.
        0 match_number: MatchNumber,
        /// The fee that is given back, in 1/10,000; below 0 = a rebate is taken back.
        8 fee: i64,
        /// Client's reference of the order.
        16 urn: Urn,
        /// Shares.
        20 quantity: Quantity,
        /// Price.
        24 price: Price,
        /// Stock locate.
        28 locate: Locate,
        /// Account.
        30 account: AccountSlot,
        /// Side that it had in the match.
        32 side: Side,
        /// Zero.
        33 zero: [u8; 3],
    }
}

layout! {
    /// What an account needs before a bust can be done. It follows the Acted that refuses it.
    pub struct Lacking: 28 {
        /// Number of the act.
        0 act: Seq,
        /// Shares, or cash in 1/10,000.
        8 amount: u64,
        /// Of the shares; blank for cash.
        16 symbol: Symbol,
        /// The account.
        24 account: AccountName,
    }
}

/// The two bits of [`Accepted::flags`] that say which condition stands in [`Accepted::min_quantity`].
pub const FLAGS_ECHO: u8 = 3 << 6;

impl Conditions {
    /// The one condition that Accepted repeats: its bits of [`FLAGS_ECHO`], and its value. `None` = it has none.
    pub fn echo(&self) -> Option<(u8, Quantity)> {
        let values = [self.peak.0, self.stop.0, self.until];
        (1..).zip(values).find(|&(_, value)| value != 0).map(|(n, value)| (n << 6, Quantity(value)))
    }
}

impl Accepted {
    /// The condition that it repeats: the order's peak, or else its stop price, or else its `until` as it was sent.
    pub fn echoed(&self) -> Conditions {
        let of = |number| if self.flags >> 6 == number { self.min_quantity.0 } else { 0 };
        Conditions { peak: Quantity(of(1)), stop: Price(of(2)), until: of(3) }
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
