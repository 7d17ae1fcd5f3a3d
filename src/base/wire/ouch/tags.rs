//! The tags behind a message's fixed part: a u16 length, then for each tag a u8 length of its rest, a u8 number and its value.
//!
//! Every tag of the standard is known by name, so that one which is not offered is refused by that name. Must not know which
//! message takes which tag.

use super::RequestError;
use crate::types::{LongText, Origin};

pub(super) const SECONDARY_REFERENCE: u8 = 1;
pub(super) const FIRM: u8 = 2;
pub(super) const MIN_QTY: u8 = 3;
const CUSTOMER_TYPE: u8 = 4;
pub(super) const MAX_FLOOR: u8 = 5;
const PRICE_TYPE: u8 = 6;
pub(super) const POST_ONLY: u8 = 12;
pub(super) const EXPIRE_TIME: u8 = 15;
const TRADE_NOW: u8 = 16;
pub(super) const DISPLAY_QUANTITY: u8 = 22;
const SHARES_LOCATED: u8 = 25;
pub(super) const SIDE: u8 = 27;
pub(super) const AIQ_STRATEGY: u8 = 29;
pub(super) const AIQ_GROUP: u8 = 30;
pub(super) const REFUSED_REPLACE: u8 = 200;
pub(super) const ORIGIN: u8 = 201;
pub(super) const STOP_PRICE: u8 = 202;
pub(super) const LAST_DATE: u8 = 203;
pub(super) const KEEP_OLD: u8 = 204;

/// Bytes of the longest tag of an [`Origin`]: its length, its number, the length of the id, the id and the key's name.
pub(super) const ORIGIN_BYTES_MAX: usize = 3 + 2 * LongText::BYTES_MAX;

/// A tag that has a meaning.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Tag {
    /// Number on the wire.
    pub tag: u8,
    /// Name in the standard, or in `ouch.md`.
    pub name: &'static str,
    /// Bytes of the value; `None` if that varies.
    pub value_bytes: Option<u8>,
}

const fn tag(tag: u8, name: &'static str, value_bytes: u8) -> Tag {
    Tag { tag, name, value_bytes: Some(value_bytes) }
}

/// All tags by number: those of the standard, and from 200 on those that rialto defines.
pub const TAGS: [Tag; 31] = [
    tag(SECONDARY_REFERENCE, "SecondaryOrdRefNum", 8),
    tag(FIRM, "Firm", 4),
    tag(MIN_QTY, "MinQty", 4),
    tag(CUSTOMER_TYPE, "CustomerType", 1),
    tag(MAX_FLOOR, "MaxFloor", 4),
    tag(PRICE_TYPE, "PriceType", 1),
    tag(7, "PegOffset", 4),
    tag(9, "DiscretionPrice", 8),
    tag(10, "DiscretionPriceType", 1),
    tag(11, "DiscretionPegOffset", 4),
    tag(POST_ONLY, "PostOnly", 1),
    tag(13, "RandomReserves", 4),
    tag(14, "Route", 4),
    tag(EXPIRE_TIME, "ExpireTime", 4),
    tag(TRADE_NOW, "TradeNow", 1),
    tag(17, "HandleInst", 1),
    tag(18, "BboWeightIndicator", 1),
    tag(DISPLAY_QUANTITY, "DisplayQuantity", 4),
    tag(23, "DisplayPrice", 8),
    tag(24, "GroupId", 2),
    tag(SHARES_LOCATED, "SharesLocated", 1),
    tag(26, "LocateBroker", 4),
    tag(SIDE, "Side", 1),
    tag(28, "UserRefIndex", 1),
    tag(AIQ_STRATEGY, "AiqStrategy", 1),
    tag(AIQ_GROUP, "AiqGroupId", 2),
    tag(REFUSED_REPLACE, "RefusedReplace", 2),
    Tag { tag: ORIGIN, name: "Origin", value_bytes: None },
    tag(STOP_PRICE, "StopPrice", 8),
    tag(LAST_DATE, "LastDate", 4),
    tag(KEEP_OLD, "KeepOld", 1),
];

/// The name of a tag; `None` for a number that is not assigned.
pub fn tag_name(number: u8) -> Option<&'static str> {
    TAGS.iter().find(|tag| tag.tag == number).map(|tag| tag.name)
}

/// True if this value of a tag says what holds without the tag. Third-party libraries send such tags with every message.
#[inline]
pub(super) fn states_default(number: u8, value: &[u8]) -> bool {
    matches!(
        (number, value),
        (FIRM, b"    ")
            | (MIN_QTY, [0, 0, 0, 0])
            | (CUSTOMER_TYPE | POST_ONLY | TRADE_NOW, b"N")
            | (PRICE_TYPE, b"L")
            // Each sell holds its shares.
            | (SHARES_LOCATED, b"N" | b"Y")
            // Off, or the port's default.
            | (AIQ_STRATEGY, b"N" | b"*")
    )
}

/// The value of the tag `number`, which must have `N` bytes.
#[inline]
pub(super) fn sized<const N: usize>(number: u8, value: &[u8]) -> Result<[u8; N], RequestError> {
    value.try_into().or(Err(RequestError::TagLength(number)))
}

/// Reads the value of tag 201: the length of the id as u8, the id, and the key's name.
pub(super) fn origin_of(value: &[u8]) -> Result<Origin, RequestError> {
    let read = || {
        let (&length, texts) = value.split_first()?;
        let (id, key) = texts.split_at_checked(usize::from(length))?;
        let text = |bytes| LongText::new(std::str::from_utf8(bytes).ok()?);
        Some(Origin { client_id: text(id)?, key: text(key)? })
    };
    read().ok_or(RequestError::TagValue(ORIGIN))
}

/// The number and the value of each tag. Nothing follows an error.
pub(super) struct Tags<'a> {
    rest: &'a [u8],
}

impl<'a> Tags<'a> {
    /// `bytes` is all that follows a fixed part: nothing, or the length and exactly so many bytes.
    #[inline]
    pub(super) fn of(bytes: &'a [u8]) -> Result<Tags<'a>, RequestError> {
        match bytes.split_first_chunk() {
            None if bytes.is_empty() => Ok(Tags { rest: bytes }),
            Some((&length, rest)) if usize::from(u16::from_be_bytes(length)) == rest.len() => {
                Ok(Tags { rest })
            }
            _ => Err(RequestError::Appendage),
        }
    }
}

impl<'a> Iterator for Tags<'a> {
    type Item = Result<(u8, &'a [u8]), RequestError>;

    #[inline]
    fn next(&mut self) -> Option<Self::Item> {
        let (&length, rest) = std::mem::take(&mut self.rest).split_first()?;
        // A length of 0 has no room for the tag's number.
        let Some(([number, value @ ..], rest)) = rest.split_at_checked(usize::from(length)) else {
            return Some(Err(RequestError::Appendage));
        };
        self.rest = rest;
        Some(Ok((*number, value)))
    }
}

/// Gives `take` each tag of a request, and refuses a tag that comes twice.
#[inline(always)]
pub(super) fn read_each(
    bytes: &[u8],
    mut take: impl FnMut(u8, &[u8]) -> Result<(), RequestError>,
) -> Result<(), RequestError> {
    let mut seen = 0u64;
    for tag in Tags::of(bytes)? {
        let (number, value) = tag?;
        take(number, value)?;
        let bit = 1 << place(number);
        if seen & bit != 0 {
            return Err(RequestError::DoubledTag(number));
        }
        seen |= bit;
    }
    Ok(())
}

/// A number below 64 that no other tag of [`TAGS`] has.
#[inline(always)]
const fn place(number: u8) -> u8 {
    (number & 31) | (number >> 7) << 5
}

/// Writes the tags behind a fixed part. Each call panics when the buffer is too short.
pub(super) struct TagWriter<'a> {
    out: &'a mut [u8],
    fixed: usize,
    end: usize,
}

impl<'a> TagWriter<'a> {
    /// The fixed part fills `out[..fixed]`.
    #[inline(always)]
    pub(super) fn behind(out: &'a mut [u8], fixed: usize) -> TagWriter<'a> {
        TagWriter { out, fixed, end: fixed + 2 }
    }

    /// Adds the tag `number`, if there is a value.
    #[inline(always)]
    pub(super) fn put<const N: usize>(&mut self, number: u8, value: Option<[u8; N]>) {
        if let Some(value) = value {
            self.put_parts(number, &[&value]);
        }
    }

    /// Adds tag 201, if there is an origin.
    #[inline(always)]
    pub(super) fn put_origin(&mut self, origin: Option<&Origin>) {
        if let Some(Origin { client_id, key }) = origin {
            let (id, key) = (client_id.as_str().as_bytes(), key.as_str().as_bytes());
            self.put_parts(ORIGIN, &[&[id.len() as u8], id, key]);
        }
    }

    #[inline(always)]
    fn put_parts(&mut self, number: u8, parts: &[&[u8]]) {
        let start = self.end;
        self.end += 2;
        for part in parts {
            self.out[self.end..][..part.len()].copy_from_slice(part);
            self.end += part.len();
        }
        self.out[start..start + 2].copy_from_slice(&[(self.end - start - 1) as u8, number]);
    }

    /// Writes the length of the tags, and returns that of the message.
    #[inline(always)]
    pub(super) fn finish(self) -> usize {
        let length = (self.end - self.fixed - 2) as u16;
        self.out[self.fixed..self.fixed + 2].copy_from_slice(&length.to_be_bytes());
        self.end
    }

    /// As [`TagWriter::finish`], for a message that ends with its fixed part if it has no tag.
    #[inline(always)]
    pub(super) fn finish_if_any(self) -> usize {
        if self.end == self.fixed + 2 { self.fixed } else { self.finish() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_tag_is_taken_for_the_repeat_of_another() {
        let places = TAGS.iter().fold(0u64, |places, tag| places | 1 << place(tag.tag));
        assert_eq!(places.count_ones() as usize, TAGS.len());
    }
}
