//! The events of acts, and of members' requests about many orders. All from core version 3 on.
//!
//! An act makes [`ActReason`] for each part of its reason, then [`Enacted`] or [`Proposed`], then [`Acted`]. Its effects
//! on feed, sessions and orders follow.

use crate::act::deeds::{FirmName, Operator, Packed};
use rialto_base::types::*;

layout! {
    /// A part of an act's reason.
    pub struct ActReason: 64 {
        /// The part.
        0 text: LongText,
    }
}

layout! {
    /// The deed of an act that changes nothing: it waits, is a repeat, or is refused.
    pub struct Proposed: 80 {
        /// The deed.
        0 deed: Packed,
    }
}

layout! {
    /// A deed takes effect. A reader that needs only the changes needs no other event of the act.
    pub struct Enacted: 80 {
        /// The deed.
        0 deed: Packed,
    }
}

layout! {
    /// Who acted, and the outcome.
    pub struct Acted: 80 {
        /// Number of the act: that of its command.
        0 number: Seq,
        /// Time of its command.
        8 time: Nanos,
        /// The sender's id of the act.
        16 id: u64,
        /// Who signed it.
        24 by: Operator,
        /// If it decides a request: who asked. Else blank.
        40 asked_by: Operator,
        /// Number of the request that it decides, or of the act that it repeats. Else 0.
        56 request: Seq,
        /// If it is a request: when it expires. Else 0.
        64 lapses: Nanos,
        /// The firm whose risk officer signed it; blank for an operator of the venue.
        72 member: FirmName,
        /// `D` done, `W` waits, `N` declined, `R` repeated, `J` refused: see [`Acted::outcome`].
        76 outcome: u8,
        /// `Refusal`, or 0.
        77 refusal: u8,
        /// Zero.
        78 zero: [u8; 2],
    }
}

layout! {
    /// One limit that `Deed::Show` asked for. Values are in the limit's unit.
    pub struct Shown: 40 {
        /// The venue's value; 1 or 0 for a restriction.
        0 venue: u64,
        /// The member's own value.
        8 own: u64,
        /// Its present use (`acts.md`); 0 for a limit of single orders.
        16 used: u64,
        /// The restricted symbol, or the one with most shares of the day. Else blank.
        24 symbol: Symbol,
        /// `Limit`, or [`Shown::BALANCE`].
        32 limit: u8,
        /// Zero.
        33 zero: [u8; 7],
    }
}

impl Shown {
    /// In place of a limit: an account's shares of `symbol`, or without one its cash in 1/10,000. `venue` is what is free,
    /// and `used` what open orders hold.
    pub const BALANCE: u8 = 0;
}

layout! {
    /// The last event of a `Deed::Show`, or the only one of an act that has no deed. Also the last one of a
    /// `Deed::BustPart`, with a blank operator and the match number as id.
    pub struct Looked: 32 {
        /// The sender's id of the act.
        0 id: u64,
        /// Who signed it.
        8 by: Operator,
        /// `Refusal`, or 0.
        24 refusal: u8,
        /// Zero.
        25 zero: [u8; 7],
    }
}

layout! {
    /// The last order of an act's mass cancel is canceled.
    pub struct Swept: 16 {
        /// Number of the act.
        0 act: Seq,
        /// Orders that it canceled.
        8 count: u32,
        /// Zero.
        12 zero: [u8; 4],
    }
}

layout! {
    /// The last order of a session's mass cancel is canceled. Its fields are those of the request.
    pub struct MassCanceled: 24 {
        /// Client's reference.
        0 urn: Urn,
        /// Account, firm, or blank.
        4 firm: AccountName,
        /// Symbol, or blank.
        8 symbol: Symbol,
        /// Orders that it canceled.
        16 count: u32,
        /// Side letter, or 0.
        20 side: u8,
        /// Zero.
        21 zero: [u8; 3],
    }
}

layout! {
    /// Order entry is disabled or enabled. Its fields are those of the request.
    pub struct EntrySwitched: 12 {
        /// Client's reference.
        0 urn: Urn,
        /// Account, firm, or blank.
        4 firm: AccountName,
        /// 1 enabled, 0 disabled.
        8 enable: u8,
        /// Zero.
        9 zero: [u8; 3],
    }
}

/// Why an order was refused, where the standard's code has several causes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[repr(u8)]
pub enum Barred {
    /// Order entry is disabled for the session or the account: 0x000C.
    Disabled = 1,
    /// The account is not verified: 0x000C.
    NotVerified = 2,
    /// The symbol is restricted for the account or its firm: 0x0022.
    Restricted = 3,
    /// The price is outside the collar of the account or its firm: 0x0026.
    Collar = 4,
    /// The account or its firm has as many open orders as it may: 0x0020.
    OpenOrders = 5,
    /// A limit of the firm on shares or amount: 0x001E, 0x001F or 0x0025.
    FirmLimit = 6,
    /// The symbol's auction runs, or its triggered stops enter: 0x0007.
    Uncrossing = 7,
    /// The order's instructions exclude each other: 0x0024.
    Combination = 8,
    /// It is for an opening or re-opening auction, and the symbol is in no such call: 0x0014.
    NoCall = 9,
    /// It is immediate or post-only, and the symbol is in a call: 0x0024.
    InCall = 10,
    /// The peak is too small or no multiple of the lot: 0x0013.
    Peak = 11,
    /// Its seconds to live or its last date are out of range: 0x000F.
    Expiry = 12,
    /// The last price has reached the stop price: 0x001D.
    StopReached = 13,
}

impl Barred {
    /// From an event's byte.
    pub fn from_byte(byte: u8) -> Option<Barred> {
        use Barred::*;
        let controls = [Disabled, NotVerified, Restricted, Collar, OpenOrders, FirmLimit];
        let trading = [Uncrossing, Combination, NoCall, InCall, Peak, Expiry, StopReached];
        controls.into_iter().chain(trading).find(|barred| *barred as u8 == byte)
    }

    /// The cause in words.
    pub fn text(self) -> &'static str {
        match self {
            Barred::Disabled => "order entry is disabled",
            Barred::NotVerified => "the account is not verified",
            Barred::Restricted => "the symbol is restricted for the account or its firm",
            Barred::Collar => "the price is outside the collar around the last price",
            Barred::OpenOrders => "the limit of open orders is reached",
            Barred::FirmLimit => "the order is above a limit of the firm",
            Barred::Uncrossing => {
                "the symbol's auction is making its matches, or its triggered stops enter"
            }
            Barred::Combination => "these instructions cannot be combined in one order",
            Barred::NoCall => "the symbol is not in an opening or re-opening call",
            Barred::InCall => {
                "the symbol is in a call, which takes no immediate or post-only order"
            }
            Barred::Peak => {
                "the peak must be a multiple of the lot, and at least 1/50 of the order"
            }
            Barred::Expiry => "the order's time or last date is in the past or too far ahead",
            Barred::StopReached => "the last price has reached the stop price already",
        }
    }
}
