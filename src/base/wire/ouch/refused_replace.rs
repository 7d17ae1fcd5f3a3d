//! Why a replace was refused: the tag that Canceled carries then.
//!
//! The standard cancels the old order with reason `U` when a replace of it is not valid, and has no field
//! for the cause. Its later versions let Canceled carry an appendage, which clients pass over when they do
//! not know its tags. So the cause stands there, under a number that the standard does not assign.

use super::appendage::tags;

/// Number of the tag: the venue's own. Its value is a `RejectReason` number, u16.
pub const REFUSED_REPLACE_TAG: u8 = 200;
/// Letter of Canceled and bytes of its fixed part.
const CANCELED: (u8, usize) = (b'C', 18);
/// Appendage: its length 2, then the tag: length, number, value 2.
const APPENDAGE_BYTES: usize = 6;
const _: () = assert!(CANCELED.1 + APPENDAGE_BYTES <= super::OUTBOUND_BYTES_MAX);

/// Adds the cause `reason` behind a Canceled that fills `out[..len]`; returns the new length, at most
/// [`super::OUTBOUND_BYTES_MAX`]. Panics when `out` is shorter than that.
#[inline]
pub fn put_refused_replace(out: &mut [u8], len: usize, reason: u16) -> usize {
    let [high, low] = reason.to_be_bytes();
    let end = len + APPENDAGE_BYTES;
    out[len..end].copy_from_slice(&[0, 4, 3, REFUSED_REPLACE_TAG, high, low]);
    end
}

/// Why the exchange refused the replace that canceled this order: a `RejectReason` number. `block` is a
/// report as it came. `None` for every other report, and for a Canceled that had another cause.
pub fn refused_replace(block: &[u8]) -> Option<u16> {
    let (letter, fixed) = CANCELED;
    if block.first() != Some(&letter) {
        return None;
    }
    let mut found = tags(block.get(fixed..)?).ok()?.map_while(Result::ok);
    let (_, value) = found.find(|(number, _)| *number == REFUSED_REPLACE_TAG)?;
    value.try_into().ok().map(u16::from_be_bytes)
}

#[cfg(test)]
mod tests {
    use super::super::{Canceled, OUTBOUND_BYTES_MAX, Outbound};
    use super::*;
    use crate::types::*;

    #[test]
    fn the_cause_is_read_and_everybody_else_reads_the_cancel_as_before() {
        let canceled = Outbound::Canceled(Canceled {
            timestamp: 1,
            urn: Urn(7),
            decrement: Quantity(10),
            reason: b'U',
        });
        let mut block = [0; OUTBOUND_BYTES_MAX];
        let len = canceled.encode(&mut block);
        assert_eq!(refused_replace(&block[..len]), None);
        let len = put_refused_replace(&mut block, len, 0x001D);
        assert_eq!(refused_replace(&block[..len]), Some(0x001D));
        assert_eq!(Outbound::decode(&block[..len]), Ok(canceled));
        // Cut, or another report with the same bytes behind it: no cause.
        for cut in 0..len {
            assert_eq!(refused_replace(&block[..cut]), None, "{cut} bytes");
        }
        block[0] = b'E';
        assert_eq!(refused_replace(&block[..len]), None);
    }
}
