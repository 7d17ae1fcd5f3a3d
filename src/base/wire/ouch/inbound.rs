//! Messages of a client: O, U, X, Q.

use super::appendage::tag_name;
use super::{Appendage, Defaults};
use crate::types::{ClOrdId, Quantity, Symbol, Urn};
use crate::wire::layout::Wire;

/// Longest message that [`Inbound::encode`] writes: an Enter with both tags.
pub const INBOUND_BYTES_MAX: usize = Enter::SIZE + 2 + 12;

/// Bytes of the fixed part of a cancel.
pub(super) const CANCEL_BYTES: usize = Cancel::SIZE;

/// Bytes of the fixed part of an order or a replace; `None` for every other type letter.
#[inline]
pub(super) fn order_bytes(letter: u8) -> Option<usize> {
    match letter {
        b'O' => Some(Enter::SIZE),
        b'U' => Some(Replace::SIZE),
        _ => None,
    }
}

/// Where time in force, display and cross stand in an order.
pub(super) const ENTER_LETTERS: [usize; 3] =
    [Enter::LAYOUT.offset("tif"), Enter::LAYOUT.offset("display"), Enter::LAYOUT.offset("cross")];
/// Where the side stands in a new order.
pub(super) const ENTER_SIDE: usize = Enter::LAYOUT.offset("side");
/// Where time in force and display stand in a replace.
pub(super) const REPLACE_LETTERS: [usize; 2] =
    [Replace::LAYOUT.offset("tif"), Replace::LAYOUT.offset("display")];

message! {
    /// New order (O).
    pub struct Enter(b'O'): 45 {
        /// Client's reference.
        1 urn: Urn,
        /// Side letter, unchecked.
        5 side: u8,
        /// Shares, unchecked.
        6 quantity: Quantity,
        /// Symbol.
        10 symbol: Symbol,
        /// Limit in 1/10,000, or 0x7FFFFFFF for market; unchecked.
        18 price: u64 as Wide,
        /// Time in force letter (`0` day, `3` IOC), unchecked.
        26 tif: u8,
        /// Display letter, unchecked.
        27 display: u8,
        /// Capacity letter, unchecked.
        28 capacity: u8,
        /// Intermarket sweep letter, unchecked.
        29 iso: u8,
        /// Cross letter, unchecked.
        30 cross: u8,
        /// Client order id, echoed.
        31 cl_ord_id: ClOrdId,
    }
    more {
        /// Account and minimum quantity.
        appendage: Appendage,
    }
}

message! {
    /// Replace (U).
    pub struct Replace(b'U'): 38 {
        /// Reference of the order to replace.
        1 old_urn: Urn,
        /// Reference of the new order.
        5 urn: Urn,
        /// Executed in the whole chain plus the open quantity wanted, unchecked.
        9 quantity: Quantity,
        /// Limit, unchecked.
        13 price: u64 as Wide,
        /// Time in force letter, unchecked.
        21 tif: u8,
        /// Display letter, unchecked.
        22 display: u8,
        /// Intermarket sweep letter, unchecked.
        23 iso: u8,
        /// Client order id, echoed.
        24 cl_ord_id: ClOrdId,
    }
}

message! {
    /// Cancel (X).
    pub struct Cancel(b'X'): 9 {
        /// Order to cancel.
        1 urn: Urn,
        /// Executed in the whole chain plus the open quantity that shall stay; 0 = nothing stays.
        5 quantity: Quantity,
    }
}

/// A well-formed message of a client.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Inbound {
    /// O.
    Enter(Enter),
    /// U.
    Replace(Replace),
    /// X.
    Cancel(Cancel),
    /// Q: account query.
    Query,
}

/// Why a block is no message of OUCH 5.0 as offered here. What it gets: `ouch.md`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum InboundError {
    /// No byte at all.
    Empty,
    /// First letter is none of O, U, X, Q.
    UnknownType(u8),
    /// Shorter than the fixed part.
    Length,
    /// What follows the fixed part is not u16 length and exactly that many bytes of whole tags.
    Appendage,
    /// The standard assigns no such tag.
    UnknownTag(u8),
    /// A tag of the standard that this message does not take here.
    UnsupportedTag(u8),
    /// The tag came twice.
    DoubledTag(u8),
    /// The tag's value has another length than the standard says.
    TagLength(u8),
}

impl InboundError {
    /// The standard's name of the tag that is at fault, where it has one.
    pub fn tag_name(self) -> Option<&'static str> {
        match self {
            InboundError::UnknownTag(tag)
            | InboundError::UnsupportedTag(tag)
            | InboundError::DoubledTag(tag)
            | InboundError::TagLength(tag) => tag_name(tag),
            _ => None,
        }
    }
}

impl std::fmt::Display for InboundError {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let name = self.tag_name().unwrap_or("unassigned");
        match self {
            InboundError::Empty => write!(f, "empty block"),
            InboundError::UnknownType(letter) => {
                write!(f, "type '{}' is not offered", letter.escape_ascii())
            }
            InboundError::Length => write!(f, "shorter than the message's fixed part"),
            InboundError::Appendage => write!(f, "appendage is not filled exactly by its tags"),
            InboundError::UnknownTag(tag) => write!(f, "tag {tag} is not assigned"),
            InboundError::UnsupportedTag(tag) => write!(f, "tag {tag} ({name}) is not offered"),
            InboundError::DoubledTag(tag) => write!(f, "tag {tag} ({name}) came twice"),
            InboundError::TagLength(tag) => write!(f, "tag {tag} ({name}) has a wrong length"),
        }
    }
}

impl std::error::Error for InboundError {}

/// Reads one block of a client. O(tags); the order of the checks is type, length, appendage.
#[inline]
pub fn decode_inbound(block: &[u8]) -> Result<Inbound, InboundError> {
    decode_with(block, Defaults::Ignored, |message| message)
}

/// As [`decode_inbound`], but calls `then` with the message. Each kind has its own call, so an inlined `then` needs no
/// further `match`.
#[inline(always)]
#[doc(hidden)]
pub fn decode_with<R>(
    block: &[u8],
    defaults: Defaults,
    then: impl FnOnce(Inbound) -> R,
) -> Result<R, InboundError> {
    match block.first() {
        None => Err(InboundError::Empty),
        Some(b'O') => {
            let (m, rest) = Enter::get(block).or(Err(InboundError::Length))?;
            let appendage = Appendage::get(rest, true, defaults)?;
            Ok(then(Inbound::Enter(Enter { appendage, ..m })))
        }
        Some(b'U') => {
            let (m, rest) = Replace::get(block).or(Err(InboundError::Length))?;
            Appendage::get(rest, false, defaults)?;
            Ok(then(Inbound::Replace(m)))
        }
        Some(b'X') => {
            let (m, rest) = Cancel::get(block).or(Err(InboundError::Length))?;
            Appendage::get(rest, false, defaults)?;
            Ok(then(Inbound::Cancel(m)))
        }
        Some(b'Q') => {
            Appendage::get(block.get(1..).unwrap_or_default(), false, defaults)?;
            Ok(then(Inbound::Query))
        }
        Some(&letter) => Err(InboundError::UnknownType(letter)),
    }
}

/// What can still be read from a block that [`decode_inbound`] refused (SESSION 10): enough to
/// answer O and U with Rejected.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Malformed {
    /// Type letter; 0 when the block was empty.
    pub letter: u8,
    /// The new reference of an O of 5 bytes or more, of a U of 9 or more.
    pub urn: Option<Urn>,
    /// Client order id of an O or U that is long enough; else blank.
    pub cl_ord_id: ClOrdId,
}

/// Reads the fields of a malformed block. Never fails.
#[inline]
pub fn malformed_fields(block: &[u8]) -> Malformed {
    let letter = block.first().copied().unwrap_or(0);
    let (urn_at, id_at) = match letter {
        b'O' => const { (Enter::LAYOUT.offset("urn"), Enter::LAYOUT.offset("cl_ord_id")) },
        b'U' => const { (Replace::LAYOUT.offset("urn"), Replace::LAYOUT.offset("cl_ord_id")) },
        _ => return Malformed { letter, urn: None, cl_ord_id: ClOrdId::BLANK },
    };
    let urn = block
        .get(urn_at..)
        .and_then(|bytes| bytes.first_chunk::<4>())
        .map(|bytes| Urn(u32::from_be_bytes(*bytes)));
    let cl_ord_id = block
        .get(id_at..)
        .and_then(|bytes| bytes.first_chunk::<14>())
        .map_or(ClOrdId::BLANK, |bytes| crate::types::Alpha(*bytes));
    Malformed { letter, urn, cl_ord_id }
}

impl Inbound {
    /// Bytes that [`Inbound::encode`] writes, at most [`INBOUND_BYTES_MAX`].
    #[inline]
    pub fn size(&self) -> usize {
        match self {
            Inbound::Enter(m) => Enter::SIZE + 2 + m.appendage.tag_bytes(),
            Inbound::Replace(_) => Replace::SIZE + 2,
            Inbound::Cancel(_) => Cancel::SIZE,
            Inbound::Query => 1,
        }
    }

    /// Writes the message at the start of `out` (at least [`Inbound::size`] bytes, else panics);
    /// returns its length. O and U always carry the appendage's length field.
    #[inline]
    pub fn encode(&self, out: &mut [u8]) -> usize {
        match self {
            Inbound::Enter(m) => {
                let len = m.put(out);
                len + m.appendage.put(&mut out[len..])
            }
            Inbound::Replace(m) => {
                let len = m.put(out);
                len + Appendage::default().put(&mut out[len..])
            }
            Inbound::Cancel(m) => m.put(out),
            Inbound::Query => {
                out[0] = b'Q';
                1
            }
        }
    }
}
