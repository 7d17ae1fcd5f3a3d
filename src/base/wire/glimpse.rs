//! GLIMPSE 5.0: the end of a snapshot (G). All other messages of a snapshot are those of [`super::itch`].
//!
//! Consumes and produces one message's bytes. Source: GLIMPSE 5.0 (Nasdaq, 2026-02-13); the table and the order of
//! the messages stand in `glimpse.md`. Must not know packets or books.

use super::layout::Wire;
use super::soup::{get_number, put_number};
use crate::types::Alpha;

message! {
    struct EndBytes(b'G'): 21 {
        1 sequence: Alpha<20>,
    }
}

/// Bytes of the message.
pub const END_BYTES: usize = EndBytes::SIZE;

/// End of snapshot (G).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct EndOfSnapshot {
    /// First message of the feed that the snapshot does not contain: go on with it.
    pub next: u64,
}

impl EndOfSnapshot {
    /// Writes [`END_BYTES`] at the start of `out`, which panics when it is shorter; returns the length.
    pub fn encode(&self, out: &mut [u8]) -> usize {
        EndBytes { sequence: put_number(self.next) }.put(out)
    }

    /// Reads a message; `None` when it is another one, or its number is none.
    #[inline]
    pub fn decode(message: &[u8]) -> Option<EndOfSnapshot> {
        let bytes = EndBytes::get_exact(message).ok().filter(|_| message[0] == b'G')?;
        get_number(&bytes.sequence).filter(|next| *next > 0).map(|next| EndOfSnapshot { next })
    }
}
