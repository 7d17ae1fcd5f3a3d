//! What changes the orders of a book: A E C X D U.

use super::Prefix;
use crate::types::{MatchNumber, OrderRef, Price, Quantity, Side, Symbol};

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
        /// `Y`: counts into time and sales; `N`: the auction's [`CrossTrade`](super::CrossTrade) has these shares.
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
