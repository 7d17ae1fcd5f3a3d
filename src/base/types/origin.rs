//! Where an order comes from: the client's whole id, and the API key that sent it.
//!
//! OUCH has 14 characters for an id and no field for a key. A service that sends orders for others adds both, and the
//! logs keep them. The exchange decides nothing by them.

#[cfg(feature = "zerocopy")]
use zerocopy::{FromBytes, Immutable, IntoBytes, KnownLayout, Unaligned};

/// A text of at most [`LongText::BYTES_MAX`] bytes: UTF-8 without control characters, padded with zeros.
#[derive(Clone, Copy, PartialEq, Eq)]
#[cfg_attr(feature = "zerocopy", derive(FromBytes, IntoBytes, Immutable, KnownLayout, Unaligned))]
#[repr(transparent)]
pub struct LongText(pub [u8; LongText::BYTES_MAX]);

impl LongText {
    /// Bytes at most. A character outside ASCII takes 2 to 4 of them.
    pub const BYTES_MAX: usize = 64;
    /// No text.
    pub const EMPTY: LongText = LongText([0; LongText::BYTES_MAX]);

    /// `None` when `text` is too long or has a control character. It is never cut.
    pub fn new(text: &str) -> Option<LongText> {
        let mut long = LongText::EMPTY;
        long.0.get_mut(..text.len())?.copy_from_slice(text.as_bytes());
        (!text.chars().any(char::is_control)).then_some(long)
    }

    /// The text. Of bytes that [`LongText::new`] did not make: what stands before the first control character or
    /// invalid byte. O(length).
    pub fn as_str(&self) -> &str {
        let valid = self.0.utf8_chunks().next().map_or("", |chunk| chunk.valid());
        valid.split(char::is_control).next().unwrap_or_default()
    }

    /// True when there is no text. O(1).
    #[inline]
    pub fn is_empty(&self) -> bool {
        self.0[0] == 0
    }
}

impl Default for LongText {
    fn default() -> LongText {
        LongText::EMPTY
    }
}

impl std::fmt::Debug for LongText {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.as_str().fmt(f)
    }
}

/// What the sender of an order or a replace says about its origin. Each text may be empty.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
#[cfg_attr(feature = "zerocopy", derive(FromBytes, IntoBytes, Immutable, KnownLayout, Unaligned))]
#[repr(C)]
pub struct Origin {
    /// The client's id of the order, as the client sent it.
    pub client_id: LongText,
    /// Name of the API key that sent the order.
    pub key: LongText,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_text_is_kept_whole_or_refused() {
        for text in ["", " a, \"b\" ", &"x".repeat(64), &"é".repeat(32)] {
            let long = LongText::new(text).unwrap();
            assert_eq!((long.as_str(), long.is_empty()), (text, text.is_empty()));
        }
        for text in [&"x".repeat(65), &"é".repeat(33), "a\0", "a\nb", "\u{85}"] {
            assert_eq!(LongText::new(text), None, "{text:?}");
        }
    }

    #[test]
    fn bytes_that_are_no_text_end_it() {
        for bad in [0xFF, b'\n'] {
            let mut long = LongText::new("abcd").unwrap();
            long.0[2] = bad;
            assert_eq!(long.as_str(), "ab");
        }
    }
}
