//! Post-only and self-match prevention: tags 12 and 29 of a new order, which Accepted repeats.
//!
//! [`Appendage`](super::Appendage) has no place for them. So they are added behind a message that is encoded, and taken
//! out of a block before that is decoded: an order without them runs no code of this module.

use super::appendage::{AIQ_STRATEGY, POST_ONLY, put_tag, tags};
use super::inbound::order_bytes;
use super::outbound::ACCEPTED_BYTES;

/// Bytes that [`Instructions::put`] adds at most.
pub const INSTRUCTIONS_BYTES_MAX: usize = 6;

/// What happens when an incoming order meets a resting order of its own firm: the value of tag 29.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum SelfMatch {
    /// `N`: they trade.
    None,
    /// `W`: the rest of the incoming order is canceled.
    Newest,
    /// `O`: the resting order is canceled.
    Oldest,
    /// `B`, defined by rialto: both are canceled.
    Both,
    /// `D`, and `Y` in orders: both lose the shares of the smaller one.
    Decrement,
}

impl SelfMatch {
    /// Its letter on the wire.
    pub fn letter(self) -> u8 {
        match self {
            SelfMatch::None => b'N',
            SelfMatch::Newest => b'W',
            SelfMatch::Oldest => b'O',
            SelfMatch::Both => b'B',
            SelfMatch::Decrement => b'D',
        }
    }

    /// From the wire's letter; `None` also for `*`, the firm's default.
    pub fn from_letter(letter: u8) -> Option<SelfMatch> {
        Some(match letter {
            b'N' => SelfMatch::None,
            b'W' => SelfMatch::Newest,
            b'O' => SelfMatch::Oldest,
            b'B' => SelfMatch::Both,
            b'D' | b'Y' => SelfMatch::Decrement,
            _ => return None,
        })
    }
}

/// How a new order may trade. The default asks for nothing, and has no tag.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct Instructions {
    /// Tag 12: the order is canceled if it would trade on entry.
    pub post_only: bool,
    /// Tag 29; `None` = the firm's default.
    pub self_match: Option<SelfMatch>,
}

impl Instructions {
    /// From its fields.
    pub fn new(post_only: bool, self_match: Option<SelfMatch>) -> Instructions {
        Instructions { post_only, self_match }
    }

    /// Adds its tags to the Enter or Accepted that fills `out[..len]`; returns the new length, at most
    /// [`INSTRUCTIONS_BYTES_MAX`] more. Other messages get no tag. Panics when `out` is too short.
    pub fn put(&self, out: &mut [u8], mut len: usize) -> usize {
        let Some(fixed) = fixed_bytes(&out[..len]) else { return len };
        if self.post_only {
            len = put_tag(out, fixed, len, POST_ONLY, b"P");
        }
        if let Some(self_match) = self.self_match {
            len = put_tag(out, fixed, len, AIQ_STRATEGY, &[self_match.letter()]);
        }
        len
    }

    /// What an Accepted repeats. `block` is a report as it came; the default for every other report. O(tags).
    pub fn of_accepted(block: &[u8]) -> Instructions {
        let mut found = Instructions::default();
        let appendage = block.get(ACCEPTED_BYTES..).filter(|_| block.first() == Some(&b'A'));
        let all = appendage.and_then(|bytes| tags(bytes).ok()).into_iter().flatten();
        for (number, value) in all.map_while(Result::ok) {
            // A value of a later release says nothing to this one.
            let _ = found.take(number, value);
        }
        found
    }

    /// Notes tag 12 or 29; `None` for another tag, and for a value that is not valid.
    fn take(&mut self, number: u8, value: &[u8]) -> Option<()> {
        match (number, value) {
            (POST_ONLY, b"P") => self.post_only = true,
            (POST_ONLY, b"N") | (AIQ_STRATEGY, b"*") => {}
            (AIQ_STRATEGY, &[letter]) => self.self_match = Some(SelfMatch::from_letter(letter)?),
            _ => return None,
        }
        Some(())
    }
}

/// The instructions of a new order, and its block without tags 12 and 29, for
/// [`decode_inbound`](super::decode_inbound). The new block is written to `out`.
///
/// `None` when the block is no O with a well-formed appendage, when one of the two tags is not valid or comes twice, and
/// when `out` is too short for the new block. O(length).
pub fn split_instructions<'a>(block: &[u8], out: &'a mut [u8]) -> Option<(Instructions, &'a [u8])> {
    let fixed = fixed_bytes(block).filter(|_| block[0] == b'O')?;
    let (mut found, mut seen, mut len) = (Instructions::default(), 0u32, fixed + 2);
    let head = out.get_mut(..len)?;
    head[..fixed].copy_from_slice(&block[..fixed]);
    head[fixed..].fill(0);
    for tag in tags(&block[fixed..]).ok()? {
        let (number, value) = tag.ok()?;
        if !matches!(number, POST_ONLY | AIQ_STRATEGY) {
            len = put_tag(out.get_mut(..len + 2 + value.len())?, fixed, len, number, value);
        } else if seen & (1 << number) == 0 {
            seen |= 1 << number;
            found.take(number, value)?;
        } else {
            return None;
        }
    }
    Some((found, &out[..len]))
}

/// Bytes of the fixed part of an Enter or an Accepted that has its appendage's length field.
fn fixed_bytes(block: &[u8]) -> Option<usize> {
    let fixed = match block.first()? {
        b'O' => order_bytes(b'O')?,
        b'A' => ACCEPTED_BYTES,
        _ => return None,
    };
    (block.len() >= fixed + 2).then_some(fixed)
}
