//! The events of a bust. From core version 3 on; `trading.md` says when each is made.

use rialto_base::types::*;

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
