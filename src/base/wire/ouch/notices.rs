//! Reports that no message of the client asks for: restated (R) and broken (B).
//!
//! [`Outbound`](super::Outbound) has no place for them: its decoder says `UnknownType`, and this one takes over.

use super::appendage::{put_tag, tags};
use super::{Appendage, OutboundError};
use crate::types::{ClOrdId, MatchNumber, OrderRef, Quantity, Urn};
use crate::wire::layout::Wire;

const SECONDARY_REFERENCE: u8 = 1;
const DISPLAY_QUANTITY: u8 = 22;

message! {
    /// An order has a new place in the book (R). Its URN and its open shares stay.
    pub struct Restated(b'R'): 14 {
        /// Ns since midnight.
        1 timestamp: u64,
        /// Client's reference.
        9 urn: Urn,
        /// `R`: an iceberg shows a new peak. `T`, defined by rialto: a stop was triggered, and enters.
        13 reason: u8,
    }
    more {
        /// Tag 1: the reference that the feed has for it from now on; 0 without the tag.
        shown_ref: OrderRef,
        /// Tag 22: shares of the new peak, or all shares of the stop; 0 without the tag.
        quantity: Quantity,
    }
}

message! {
    /// An execution is undone (B): shares, cash and fee have gone back. The order does not come back.
    pub struct Broken(b'B'): 36 {
        /// Ns since midnight.
        1 timestamp: u64,
        /// Client's reference, as in Executed.
        9 urn: Urn,
        /// As in Executed.
        13 match_number: MatchNumber,
        /// `S`: by the venue's operators.
        21 reason: u8,
    }
    fillers { 22 cl_ord_id = &ClOrdId::BLANK.0, }
}

/// A report that is neither an [`Outbound`](super::Outbound) nor a [`Response`](super::Response).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Notice {
    /// R.
    Restated(Restated),
    /// B.
    Broken(Broken),
}

impl Notice {
    /// Ns since midnight.
    pub fn timestamp(&self) -> u64 {
        match self {
            Notice::Restated(m) => m.timestamp,
            Notice::Broken(m) => m.timestamp,
        }
    }

    /// Writes the report at the start of `out`; returns its length. Panics when `out` is too short:
    /// [`OUTBOUND_BYTES_MAX`](super::OUTBOUND_BYTES_MAX) is always enough.
    pub fn encode(&self, out: &mut [u8]) -> usize {
        match self {
            Notice::Restated(m) => {
                let (fixed, reference) = (m.put(out), m.shown_ref.0.to_be_bytes());
                let len = put_tag(out, fixed, fixed + 2, SECONDARY_REFERENCE, &reference);
                put_tag(out, fixed, len, DISPLAY_QUANTITY, &m.quantity.0.to_be_bytes())
            }
            Notice::Broken(m) => m.put(out),
        }
    }

    /// Reads one block of the downstream. Tags that are not known are passed over. O(tags).
    pub fn decode(block: &[u8]) -> Result<Notice, OutboundError> {
        let notice = match *block.first().ok_or(OutboundError::Empty)? {
            b'R' => restated(block).map(Notice::Restated),
            b'B' => broken(block).map(Notice::Broken),
            letter => return Err(OutboundError::UnknownType(letter)),
        };
        notice.ok_or(OutboundError::Length)
    }
}

fn restated(block: &[u8]) -> Option<Restated> {
    let (m, rest) = Restated::get(block).ok()?;
    let (mut shown_ref, mut quantity) = (OrderRef(0), Quantity(0));
    for tag in tags(rest).ok()? {
        match tag.ok()? {
            (SECONDARY_REFERENCE, value) => {
                shown_ref.0 = u64::from_be_bytes(value.try_into().ok()?);
            }
            (DISPLAY_QUANTITY, value) => quantity.0 = u32::from_be_bytes(value.try_into().ok()?),
            _ => {}
        }
    }
    Some(Restated { shown_ref, quantity, ..m })
}

fn broken(block: &[u8]) -> Option<Broken> {
    let (m, rest) = Broken::get(block).ok()?;
    Appendage::get_lenient(rest).map(|_| m)
}
