//! Fetching: a node asks another one for its command log, from the end of its own log on.
//!
//! The records travel as one stream of bytes, so a record may be longer than a datagram. This file has the messages;
//! `cluster.md` has their layouts.

mod client;
mod server;

pub(super) use client::Fetcher;
pub(super) use server::Server;

use super::entry::{DayHead, Stamp};
use super::link::{BODY_BYTES_MAX, put};
use super::place::Place;
use rialto_base::limits::Limit;
use rialto_base::types::Seq;
use rialto_exchange::layout;

layout! {
    /// A place in the stream of a day.
    pub struct Cursor: 20 {
        /// The record.
        0 seq: Seq,
        /// Bytes of it that come before, its [`RecordHead`] included.
        8 skip: u32,
        /// The record's position in the log, which is the same on all nodes.
        12 position: u64,
    }
}
field!(Cursor);

impl Cursor {
    /// After every record.
    const END: Cursor = Cursor { seq: Seq(u64::MAX), skip: 0, position: 0 };

    fn key(&self) -> (Seq, u32) {
        (self.seq, self.skip)
    }
}

layout! {
    /// What the stream has before each payload.
    pub struct RecordHead: 20 {
        0 len: u32,
        4 stamp: Stamp,
    }
}

layout! {
    /// A request. If `place` is not open, it asks for the next day.
    pub struct Ask: 67 {
        /// The end of the asking node's log.
        0 place: Place,
        /// How many void commands of that day it knows.
        17 voids: u32,
        /// Comes back in the last chunk; 0 = the request only fills a gap.
        21 round: u32,
        25 from: Cursor,
        45 until: Cursor,
        /// Datagrams of the answer at most; 0 = [`CHUNKS`].
        65 chunks: u16,
    }
}
field!(Ask);

layout! {
    /// The beginning of a part of the stream.
    pub struct Chunk: 49 {
        0 day: u32,
        /// In the last chunk of an answer: that of the request. Otherwise 0.
        4 round: u32,
        /// 1 if the answer ends before the log does.
        8 more: u8,
        9 from: Cursor,
        29 to: Cursor,
    }
}
field!(Chunk);

/// The longest answer on a short path, and on any path, in datagrams.
const CHUNKS: u16 = Limit::FetchChunks.product() as u16;
const CHUNKS_MAX: u16 = 1_024;
/// Bytes of the stream in one datagram.
const CHUNK_BYTES: usize = BODY_BYTES_MAX - 1 - Chunk::SIZE;

/// One datagram of an answer.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Answer<'a> {
    Records(Chunk, &'a [u8]),
    /// The day after the asking node's last one.
    Day(DayHead),
    /// The day ends where the asking node's log does, with this state hash; 0 = it was given up.
    End(Place, u64),
    /// The file `voided-...` of the command `seq` of this day.
    Void(Place, &'a [u8]),
    /// This place is not part of the answering node's history.
    Foreign(Place),
    /// The answering node has later days, but not the one that continues this place.
    Unavailable(Place),
}

impl<'a> Answer<'a> {
    /// Writes it and returns its length.
    pub fn encode(&self, out: &mut [u8]) -> usize {
        let (body, hash) = (&mut out[1..], &mut [0; 8]);
        let (kind, len, rest): (u8, usize, &[u8]) = match *self {
            Answer::Records(chunk, bytes) => (b'R', put(chunk, body), bytes),
            Answer::Day(head) => (b'D', put(head, body), &[]),
            Answer::End(place, state_hash) => {
                put(state_hash, hash);
                (b'E', put(place, body), hash)
            }
            Answer::Void(place, file) => (b'V', put(place, body), file),
            Answer::Foreign(place) => (b'F', put(place, body), &[]),
            Answer::Unavailable(place) => (b'U', put(place, body), &[]),
        };
        body[len..][..rest.len()].copy_from_slice(rest);
        out[0] = kind;
        1 + len + rest.len()
    }

    /// `None` if the bytes are no answer.
    pub fn decode(bytes: &'a [u8]) -> Option<Answer<'a>> {
        let (kind, body) = bytes.split_first()?;
        let rest = || body.get(Place::SIZE..);
        Some(match kind {
            b'R' => Answer::Records(Chunk::get(body)?, &body[Chunk::SIZE..]),
            b'D' => Answer::Day(DayHead::checked(body)?),
            b'E' => Answer::End(Place::get(body)?, u64::from_le_bytes(*rest()?.first_chunk()?)),
            b'V' => Answer::Void(Place::get(body)?, rest()?),
            b'F' => Answer::Foreign(Place::get(body)?),
            b'U' => Answer::Unavailable(Place::get(body)?),
            _ => return None,
        })
    }
}
