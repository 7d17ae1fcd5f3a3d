//! The origin of a message: the tag that carries the client's whole id and the name of an API key.
//!
//! [`Inbound`] has no place for it, and most orders have none. So it is added behind a message that is encoded, and
//! taken out of a block before that is decoded: an order without the tag runs no code of this module.

use super::appendage::{add_tag, split_tag};
use super::inbound::{CANCEL_BYTES, order_bytes};
use super::requests::MASS_CANCEL_BYTES;
use super::{INBOUND_BYTES_MAX, INSTRUCTIONS_BYTES_MAX, Inbound};
use crate::types::{LongText, Origin};

/// Number of the tag: the venue's own. Its value is the length of the id (u8), the id, and the key's name.
pub const ORIGIN_TAG: u8 = 201;
/// Bytes before the id: the tag's length, its number, the length of the id.
const HEAD_BYTES: usize = 3;
/// Longest message that [`encode_with_origin`] writes, with room for [`Instructions`](super::Instructions).
pub const WITH_ORIGIN_BYTES_MAX: usize =
    INBOUND_BYTES_MAX + INSTRUCTIONS_BYTES_MAX + HEAD_BYTES + 2 * LongText::BYTES_MAX;

/// Writes `message` as [`Inbound::encode`] does, and adds `origin` as [`put_origin`] does; returns the length. Panics when
/// `out` is too short: [`WITH_ORIGIN_BYTES_MAX`] is always enough.
pub fn encode_with_origin(message: &Inbound, origin: &Origin, out: &mut [u8]) -> usize {
    let len = message.encode(out);
    put_origin(out, len, origin)
}

/// Adds `origin` as the last tag of the O, U, X or C that fills `out[..len]`; returns the new length, at most 133 more. Other
/// messages get no tag. Panics when `out` is too short.
pub fn put_origin(out: &mut [u8], len: usize, origin: &Origin) -> usize {
    let Some(fixed) = fixed_bytes(&out[..len]) else { return len };
    let (id, key) = (origin.client_id.as_str().as_bytes(), origin.key.as_str().as_bytes());
    let mut value = [0; 1 + 2 * LongText::BYTES_MAX];
    value[0] = id.len() as u8;
    value[1..][..id.len()].copy_from_slice(id);
    value[1 + id.len()..][..key.len()].copy_from_slice(key);
    add_tag(out, fixed, len, ORIGIN_TAG, &value[..1 + id.len() + key.len()])
}

/// The origin that an O, U, X or C carries, and the block without that tag, for [`decode_inbound`](super::decode_inbound)
/// or [`Request::decode`](super::Request::decode). The new block is written to `out`.
///
/// `None` when the block has no such tag, when its value is not valid, and when `out` is too short for the new block.
/// O(length).
pub fn split_origin<'a>(block: &[u8], out: &'a mut [u8]) -> Option<(Origin, &'a [u8])> {
    let (value, rest) = split_tag(block, fixed_bytes(block)?, ORIGIN_TAG, out)?;
    Some((origin_of(value)?, rest))
}

/// Bytes of the fixed part of a message that may have an origin.
fn fixed_bytes(block: &[u8]) -> Option<usize> {
    match *block.first()? {
        b'X' => Some(CANCEL_BYTES),
        b'C' => Some(MASS_CANCEL_BYTES),
        letter => order_bytes(letter),
    }
}

fn origin_of(value: &[u8]) -> Option<Origin> {
    let (&length, texts) = value.split_first()?;
    let (id, key) = texts.split_at_checked(usize::from(length))?;
    let text = |bytes| LongText::new(std::str::from_utf8(bytes).ok()?);
    Some(Origin { client_id: text(id)?, key: text(key)? })
}
