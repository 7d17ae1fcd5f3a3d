//! A block that is no request: why it is none, and what can still be read from it.

use super::tags::{ORIGIN, Tags, origin_of};
use super::{Cancel, Enter, MassCancel, Replace, tag_name};
use crate::types::{Alpha, ClOrdId, Origin, Urn};
use crate::wire::layout::Wire;
use crate::wire::session::letter_before_late;
use std::fmt;

/// Why a block is no request. `ouch.md` says what it gets.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum RequestError {
    /// No byte at all.
    Empty,
    /// No request that is offered has this first letter.
    UnknownType(u8),
    /// Shorter than the fixed part.
    Length,
    /// What follows the fixed part is not a u16 length and exactly that many bytes of whole tags.
    Appendage,
    /// No tag has this number.
    UnknownTag(u8),
    /// This message does not take the tag here.
    UnsupportedTag(u8),
    /// The tag came twice.
    DoubledTag(u8),
    /// The tag's value has a wrong length.
    TagLength(u8),
    /// The tag's value is not valid, or does not go with the order's time in force.
    TagValue(u8),
}

impl RequestError {
    /// For a tag that the message does not take.
    #[cold]
    pub(super) fn not_taken(number: u8) -> RequestError {
        match tag_name(number) {
            Some(_) => RequestError::UnsupportedTag(number),
            None => RequestError::UnknownTag(number),
        }
    }
}

impl fmt::Display for RequestError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (tag, fault) = match *self {
            RequestError::Empty => return write!(f, "empty block"),
            RequestError::UnknownType(letter) => {
                return write!(f, "type '{}' is not offered", letter.escape_ascii());
            }
            RequestError::Length => return write!(f, "shorter than the message's fixed part"),
            RequestError::Appendage => {
                return write!(f, "appendage is not filled exactly by its tags");
            }
            RequestError::UnknownTag(tag) => return write!(f, "tag {tag} is not assigned"),
            RequestError::UnsupportedTag(tag) => (tag, "is not offered"),
            RequestError::DoubledTag(tag) => (tag, "came twice"),
            RequestError::TagLength(tag) => (tag, "has a wrong length"),
            RequestError::TagValue(tag) => (tag, "has a value that is not valid"),
        };
        write!(f, "tag {tag} ({}) {fault}", tag_name(tag).unwrap_or("unassigned"))
    }
}

impl std::error::Error for RequestError {}

/// What can still be read from a block that is no request: enough to answer an order or a replace with Rejected
/// (session.md 10), and to tell a service whose order that was.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Malformed {
    /// Type letter, without the mark of a late order; 0 when the block is empty.
    pub letter: u8,
    /// The new reference of an O of 5 bytes or more, or of a U of 9 or more.
    pub urn: Option<Urn>,
    /// Client order id of an O or U that is long enough; else blank.
    pub cl_ord_id: ClOrdId,
    /// The first tag 201, if it and the lengths before it are valid.
    pub origin: Option<Origin>,
}

impl Malformed {
    /// Reads any block. O(tags).
    pub fn of(block: &[u8]) -> Malformed {
        let letter = block.first().copied().unwrap_or(0);
        let letter = letter_before_late(letter).unwrap_or(letter);
        let (urn_at, id_at) = match letter {
            b'O' => const { (Enter::LAYOUT.offset("urn"), Enter::LAYOUT.offset("cl_ord_id")) },
            b'U' => const { (Replace::LAYOUT.offset("urn"), Replace::LAYOUT.offset("cl_ord_id")) },
            _ => (block.len(), block.len()),
        };
        Malformed {
            letter,
            urn: field(block, urn_at).map(|bytes| Urn(u32::from_be_bytes(bytes))),
            cl_ord_id: field(block, id_at).map_or(ClOrdId::BLANK, Alpha),
            origin: first_origin(letter, block),
        }
    }
}

fn field<const N: usize>(block: &[u8], offset: usize) -> Option<[u8; N]> {
    block.get(offset..)?.first_chunk().copied()
}

fn first_origin(letter: u8, block: &[u8]) -> Option<Origin> {
    let fixed = match letter {
        b'O' => Enter::SIZE,
        b'U' => Replace::SIZE,
        b'X' => Cancel::SIZE,
        b'C' => MassCancel::SIZE,
        _ => return None,
    };
    let mut tags = Tags::of(block.get(fixed..)?).ok()?.map_while(Result::ok);
    origin_of(tags.find(|&(number, _)| number == ORIGIN)?.1).ok()
}
