//! The tag by which a replace asks to keep the old order if it is refused.
//!
//! In OUCH a refused replace cancels the old order; in FIX it leaves it. Like the origin, the tag is added behind a message
//! that is encoded, and taken out of a block before that is decoded.

use super::appendage::{add_tag, split_tag};
use super::inbound::order_bytes;

/// Number of the tag: the venue's own. Its value is `Y`.
pub const KEEP_TAG: u8 = 204;

/// Adds the tag to the U that fills `out[..len]`; returns the new length, at most 5 more. Other messages get no tag. Panics
/// when `out` is too short.
pub fn put_keep(out: &mut [u8], len: usize) -> usize {
    fixed_bytes(&out[..len]).map_or(len, |fixed| add_tag(out, fixed, len, KEEP_TAG, b"Y"))
}

/// A U without its tag, for [`decode_inbound`](super::decode_inbound). The new block is written to `out`.
///
/// `None` when the block has no such tag, when its value is not valid, and when `out` is too short for the new block.
/// O(length).
#[inline]
pub fn split_keep<'a>(block: &[u8], out: &'a mut [u8]) -> Option<&'a [u8]> {
    let (value, rest) = split_tag(block, fixed_bytes(block)?, KEEP_TAG, out)?;
    (value == b"Y").then_some(rest)
}

#[inline]
fn fixed_bytes(block: &[u8]) -> Option<usize> {
    order_bytes(b'U').filter(|_| block.first() == Some(&b'U'))
}
