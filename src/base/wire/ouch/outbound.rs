//! Reports of the exchange: S, A, U, C, E, J, I, Q, and our own N.

use super::Appendage;
use crate::types::{ClOrdId, MatchNumber, OrderRef, Price, Quantity, Side, Symbol, Urn};
use crate::wire::layout::{Fault, Wire};

/// Bytes of the fixed part of an Accepted.
pub(super) const ACCEPTED_BYTES: usize = Accepted::SIZE;
/// Where the side stands in an Accepted, and in a Replaced.
pub(super) const REPORT_SIDES: [usize; 2] =
    [Accepted::LAYOUT.offset("side"), Replaced::LAYOUT.offset("side")];
/// Where time in force, display and cross stand in it.
pub(super) const ACCEPTED_LETTERS: [usize; 3] = [
    Accepted::LAYOUT.offset("tif"),
    Accepted::LAYOUT.offset("display"),
    Accepted::LAYOUT.offset("cross"),
];
/// Longest report that [`Outbound::encode`] writes: an Accepted with both tags. (Replaced carries none.)
pub const OUTBOUND_BYTES_MAX: usize = Accepted::SIZE + 2 + 12;
/// Longest report that the exchange sends: an Accepted with tags 2, 12, 29, 202 and 203.
pub const REPORT_BYTES_MAX: usize = Accepted::SIZE + 2 + 6 + 3 + 3 + 10 + 6;
const _: () = assert!(Replaced::SIZE + 2 <= OUTBOUND_BYTES_MAX);

message! {
    /// First (`S`) or last (`E`) report of the day.
    pub struct SystemEvent(b'S'): 10 {
        /// Ns since midnight.
        1 timestamp: u64,
        /// `S` or `E`.
        9 code: u8,
    }
}

message! {
    /// A new order was accepted.
    pub struct Accepted(b'A'): 62 {
        /// Ns since midnight.
        1 timestamp: u64,
        /// Client's reference.
        9 urn: Urn,
        /// Side.
        13 side: Side as OrderSide,
        /// Shares accepted.
        14 quantity: Quantity,
        /// Symbol.
        18 symbol: Symbol,
        /// Limit as entered.
        26 price: Price as Wide,
        /// Time in force, echoed.
        34 tif: u8,
        /// Display, echoed.
        35 display: u8,
        /// The exchange's reference, as on the feed.
        36 order_ref: OrderRef,
        /// Capacity, echoed.
        44 capacity: u8,
        /// Intermarket sweep, echoed.
        45 iso: u8,
        /// Cross, echoed.
        46 cross: u8,
        /// `L` live, `D` dead.
        47 state: u8,
        /// Client order id, echoed.
        48 cl_ord_id: ClOrdId,
    }
    more {
        /// Tags, echoed.
        appendage: Appendage,
    }
}

message! {
    /// An order was replaced.
    pub struct Replaced(b'U'): 66 {
        /// Ns since midnight.
        1 timestamp: u64,
        /// Reference of the old order.
        9 old_urn: Urn,
        /// Reference of the new order.
        13 urn: Urn,
        /// Side.
        17 side: Side as OrderSide,
        /// Open shares of the new order.
        18 quantity: Quantity,
        /// Symbol.
        22 symbol: Symbol,
        /// New limit.
        30 price: Price as Wide,
        /// Time in force, echoed.
        38 tif: u8,
        /// Display, echoed.
        39 display: u8,
        /// The exchange's reference of the new order.
        40 order_ref: OrderRef,
        /// Capacity of the original order.
        48 capacity: u8,
        /// Intermarket sweep, echoed.
        49 iso: u8,
        /// Cross of the original order.
        50 cross: u8,
        /// `L` live, `D` dead.
        51 state: u8,
        /// Client order id, echoed.
        52 cl_ord_id: ClOrdId,
    }
}

message! {
    /// An order lost open shares without an execution.
    pub struct Canceled(b'C'): 18 {
        /// Ns since midnight.
        1 timestamp: u64,
        /// Client's reference.
        9 urn: Urn,
        /// Shares taken off.
        13 decrement: Quantity,
        /// `CancelReason` letter.
        17 reason: u8,
    }
}

message! {
    /// An order traded.
    pub struct Executed(b'E'): 34 {
        /// Ns since midnight.
        1 timestamp: u64,
        /// Client's reference.
        9 urn: Urn,
        /// Shares.
        13 quantity: Quantity,
        /// Price of the resting order, or of the auction.
        17 price: Price as Wide,
        /// `A` added liquidity, `J` added it hidden, `R` removed it; auctions: `O` opening, `K` re-opening, `C` closing.
        25 liquidity: u8,
        /// The same on both sides and on the feed.
        26 match_number: MatchNumber,
    }
}

message! {
    /// An order or replace was refused.
    pub struct Rejected(b'J'): 29 {
        /// Ns since midnight.
        1 timestamp: u64,
        /// Client's reference.
        9 urn: Urn,
        /// `RejectReason` number.
        13 reason: u16,
        /// Client order id, blank where unknown.
        15 cl_ord_id: ClOrdId,
    }
}

message! {
    /// A cancel was refused; the order stays as it is.
    pub struct CancelRefused(b'I'): 13 {
        /// Ns since midnight.
        1 timestamp: u64,
        /// The order that should have been canceled.
        9 urn: Urn,
    }
}

message! {
    /// Answer to an account query.
    pub struct QueryResponse(b'Q'): 13 {
        /// Ns since midnight.
        1 timestamp: u64,
        /// Next reference above the last; 0 = used up.
        9 next_urn: u32,
    }
}

message! {
    /// Own report: client blocks `from .. from + count` were not and will not be applied.
    pub struct NotApplied(b'N'): 21 {
        /// Ns since midnight.
        1 timestamp: u64,
        /// First client sequence.
        9 from: u64,
        /// How many.
        17 count: u32,
    }
}

messages! {
    /// A report.
    pub enum Outbound with timestamp: u64 {
        /// S.
        SystemEvent,
        /// A.
        Accepted,
        /// U.
        Replaced,
        /// C.
        Canceled,
        /// E.
        Executed,
        /// J.
        Rejected,
        /// I.
        CancelRefused,
        /// Q.
        QueryResponse,
        /// N, own.
        NotApplied,
    }
}

/// Why a client cannot read a report.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum OutboundError {
    /// No byte at all.
    Empty,
    /// None of the letters above.
    UnknownType(u8),
    /// Shorter than the fixed part, or what follows is not a well-formed appendage.
    Length,
    /// A side other than B and S, or a price above 32 bits.
    Value,
}

impl OutboundError {
    #[inline]
    pub(super) fn of(fault: Fault) -> OutboundError {
        match fault {
            Fault::Empty => OutboundError::Empty,
            Fault::UnknownType(letter) => OutboundError::UnknownType(letter),
            Fault::Length => OutboundError::Length,
            Fault::Value => OutboundError::Value,
        }
    }
}

impl Outbound {
    /// The tags that it is written with; `None` if it ends with its fixed part.
    #[inline(always)]
    fn appendage(&self) -> Option<Appendage> {
        match self {
            Outbound::Accepted(m) => Some(m.appendage),
            Outbound::Replaced(_) | Outbound::Executed(_) => Some(Appendage::default()),
            _ => None,
        }
    }

    /// Bytes that [`Outbound::encode`] writes, at most [`OUTBOUND_BYTES_MAX`].
    #[inline]
    pub fn size(&self) -> usize {
        self.layout().size + self.appendage().map_or(0, |tags| 2 + tags.tag_bytes())
    }

    /// Ns since midnight.
    #[inline]
    pub fn timestamp(&self) -> u64 {
        *self.common()
    }

    /// Writes the report at the start of `out` (at least [`Outbound::size`] bytes, else panics);
    /// returns its length.
    #[inline(always)]
    pub fn encode(&self, out: &mut [u8]) -> usize {
        let len = self.put(out);
        match self.appendage() {
            Some(tags) => len + tags.put(&mut out[len..]),
            None => len,
        }
    }

    /// Reads one block of the downstream. Tags that are not known are passed over, and every
    /// message may carry an appendage, so that a later version of the standard can be read.
    pub fn decode(block: &[u8]) -> Result<Outbound, OutboundError> {
        let (mut report, rest) = Outbound::get(block).map_err(OutboundError::of)?;
        let appendage = Appendage::get_lenient(rest).ok_or(OutboundError::Length)?;
        if let Outbound::Accepted(m) = &mut report {
            m.appendage = appendage;
        }
        Ok(report)
    }
}
