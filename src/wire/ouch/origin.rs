//! The origin of an order: the tag that carries the client's whole id and the name of an API key.
//!
//! [`Inbound`] has no place for it, and most orders have none. So it is added behind a message that is encoded, and
//! taken out of a block before that is decoded: an order without the tag runs no code of this module.

use super::appendage::tags;
use super::inbound::order_bytes;
use super::{INBOUND_BYTES_MAX, INSTRUCTIONS_BYTES_MAX, Inbound};
use crate::types::{LongText, Origin};

/// Number of the tag: the venue's own. Its value is the length of the id (u8), the id, and the key's name.
pub const ORIGIN_TAG: u8 = 201;
/// Bytes before the id: the tag's length, its number, the length of the id.
const HEAD_BYTES: usize = 3;
/// Longest message that [`encode_with_origin`] writes, with room for [`Instructions`](super::Instructions).
pub const WITH_ORIGIN_BYTES_MAX: usize =
    INBOUND_BYTES_MAX + INSTRUCTIONS_BYTES_MAX + HEAD_BYTES + 2 * LongText::BYTES_MAX;

/// Writes `message` as [`Inbound::encode`] does, and `origin` as its last tag; returns the length. A cancel and a query
/// get no tag. Panics when `out` is too short: [`WITH_ORIGIN_BYTES_MAX`] is always enough.
pub fn encode_with_origin(message: &Inbound, origin: &Origin, out: &mut [u8]) -> usize {
    let mut len = message.encode(out);
    let Some(fixed) = order_bytes(out[0]) else { return len };
    let (id, key) = (origin.client_id.as_str().as_bytes(), origin.key.as_str().as_bytes());
    // At most 130.
    let head = [(HEAD_BYTES - 1 + id.len() + key.len()) as u8, ORIGIN_TAG, id.len() as u8];
    for part in [&head[..], id, key] {
        out[len..][..part.len()].copy_from_slice(part);
        len += part.len();
    }
    set_appendage_length(&mut out[fixed..len]);
    len
}

/// The origin that an order or a replace carries, and the block without that tag, for
/// [`decode_inbound`](super::decode_inbound). The new block is written to `out`.
///
/// `None` when the block has no such tag, when its value is not valid, and when `out` is too short for the new block.
/// O(length).
pub fn split_origin<'a>(block: &[u8], out: &'a mut [u8]) -> Option<(Origin, &'a [u8])> {
    let fixed = order_bytes(*block.first()?)?;
    let mut start = fixed + 2;
    for tag in tags(block.get(fixed..)?).ok()? {
        let (number, value) = tag.ok()?;
        let end = start + 2 + value.len();
        if number == ORIGIN_TAG {
            let origin = origin_of(value)?;
            let rest = out.get_mut(..block.len() - (end - start))?;
            rest[..start].copy_from_slice(&block[..start]);
            rest[start..].copy_from_slice(&block[end..]);
            set_appendage_length(&mut rest[fixed..]);
            return Some((origin, rest));
        }
        start = end;
    }
    None
}

fn origin_of(value: &[u8]) -> Option<Origin> {
    let (&length, texts) = value.split_first()?;
    let (id, key) = texts.split_at_checked(usize::from(length))?;
    let text = |bytes| LongText::new(std::str::from_utf8(bytes).ok()?);
    Some(Origin { client_id: text(id)?, key: text(key)? })
}

/// `appendage`: its u16 length and its tags, which are shorter than 64 KiB.
fn set_appendage_length(appendage: &mut [u8]) {
    let (length, tags) = appendage.split_at_mut(2);
    length.copy_from_slice(&(tags.len() as u16).to_be_bytes());
}
