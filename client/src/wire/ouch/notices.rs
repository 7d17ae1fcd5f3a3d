//! Reports that no message of the client asks for: restated (R) and broken (B).
//!
//! [`Outbound`](super::Outbound) has no place for them: its decoder says `UnknownType`, and this one takes over.

use super::appendage::{put_tag, tags};
use super::{Appendage, OutboundError};
use crate::types::{ClOrdId, MatchNumber, OrderRef, Quantity, Urn};
use zerocopy::big_endian::{U32, U64};

wire_bytes! {
    struct RestatedBytes: 14 {
        0 letter: u8,
        1 timestamp: U64,
        9 urn: U32,
        13 reason: u8,
    }
}

wire_bytes! {
    struct BrokenBytes: 36 {
        0 letter: u8,
        1 timestamp: U64,
        9 urn: U32,
        13 match_number: U64,
        21 reason: u8,
        22 cl_ord_id: ClOrdId,
    }
}

const SECONDARY_REFERENCE: u8 = 1;
const DISPLAY_QUANTITY: u8 = 22;

/// An order has a new place in the book (R). Its URN and its open shares stay.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Restated {
    /// Ns since midnight.
    pub timestamp: u64,
    /// Client's reference.
    pub urn: Urn,
    /// `R`: an iceberg shows a new peak. `T`, defined by rialto: a stop was triggered, and enters.
    pub reason: u8,
    /// Tag 1: the reference that the feed has for it from now on; 0 without the tag.
    pub shown_ref: OrderRef,
    /// Tag 22: shares of the new peak, or all shares of the stop; 0 without the tag.
    pub quantity: Quantity,
}

/// An execution is undone (B): shares, cash and fee have gone back. The order does not come back.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Broken {
    /// Ns since midnight.
    pub timestamp: u64,
    /// Client's reference, as in Executed.
    pub urn: Urn,
    /// As in Executed.
    pub match_number: MatchNumber,
    /// `S`: by the venue's operators.
    pub reason: u8,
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
        let timestamp = self.timestamp().into();
        match *self {
            Notice::Restated(Restated { urn, reason, shown_ref, quantity, .. }) => {
                let fixed =
                    RestatedBytes { letter: b'R', timestamp, urn: urn.0.into(), reason }.put(out);
                let reference = shown_ref.0.to_be_bytes();
                let len = put_tag(out, fixed, fixed + 2, SECONDARY_REFERENCE, &reference);
                put_tag(out, fixed, len, DISPLAY_QUANTITY, &quantity.0.to_be_bytes())
            }
            Notice::Broken(Broken { urn, match_number, reason, .. }) => {
                let (urn, match_number) = (urn.0.into(), match_number.0.into());
                let cl_ord_id = ClOrdId::BLANK;
                BrokenBytes { letter: b'B', timestamp, urn, match_number, reason, cl_ord_id }
                    .put(out)
            }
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
    let (m, rest) = RestatedBytes::get(block)?;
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
    let (timestamp, urn) = (m.timestamp.get(), Urn(m.urn.get()));
    Some(Restated { timestamp, urn, reason: m.reason, shown_ref, quantity })
}

fn broken(block: &[u8]) -> Option<Broken> {
    let (m, rest) = BrokenBytes::get(block)?;
    Appendage::get_lenient(rest)?;
    let (urn, match_number) = (Urn(m.urn.get()), MatchNumber(m.match_number.get()));
    Some(Broken { timestamp: m.timestamp.get(), urn, match_number, reason: m.reason })
}
