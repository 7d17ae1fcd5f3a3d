//! The feed's messages, read again from the event log.
//!
//! Consumes the event log and its index; produces packets with the same bytes under the same numbers as on the lines. A jump in
//! a packed segment costs a whole block. So hosts that read old messages in order each keep a reader. Must not know who asks.

use super::server::Answer;
use crate::publisher::feed;
use rialto_base::planted::{self, Bug};
use rialto_base::types::{Nanos, SessionName};
use rialto_base::wire::mold::PacketBuilder;
use rialto_exchange::event::Event;
use rialto_replay::feed_index::FeedIndex;
use rialto_store::{Log, ReadError, Reader, StoreError};
use std::ops::RangeInclusive;

/// Places in the archive that are read at a time without a jump. Each takes an open file and about 1 MB.
const READERS: usize = 8;
/// A reader probably has the records within so many bytes of its position in memory: an eighth of a packed block.
const NEAR_BYTES: u64 = 32 << 10;
/// What a jump in the archive takes: unpacking one block, on a Xeon at 2 GHz.
const JUMP_NS: u64 = 350_000;

/// A reader, and where its last answer ended.
struct Cursor {
    reader: Reader,
    /// Number of the next message; 0 before the first answer.
    next: u64,
    /// Its record is at this position, or behind it.
    position: u64,
}

/// See the module's head.
pub(super) struct Stored {
    session: SessionName,
    midnight: Nanos,
    pub(super) index: FeedIndex,
    /// The one that was used last is first.
    cursors: Vec<Cursor>,
}

impl Stored {
    pub(super) fn new(
        log: &Log,
        session: SessionName,
        midnight: Nanos,
    ) -> Result<Stored, StoreError> {
        let cursor = |_| Ok(Cursor { reader: log.reader()?, next: 0, position: 0 });
        let cursors = (0..READERS).map(cursor).collect::<Result<_, StoreError>>()?;
        Ok(Stored { session, midnight, index: FeedIndex::new(log.limits()), cursors })
    }

    pub(super) fn session(&self) -> SessionName {
        self.session
    }

    /// As [`Messages::write`](super::Messages::write). `None` when the log does not show them just now (a segment is being replaced).
    pub(super) fn write(
        &mut self,
        numbers: RangeInclusive<u64>,
        out: &mut [u8],
    ) -> Result<Option<Answer>, ReadError> {
        let (first, last) = numbers.into_inner();
        let Some(is_near) = self.seek(first) else { return Ok(None) };
        let Cursor { reader, next, position } = &mut self.cursors[0];
        let mut packet = PacketBuilder::new(out, self.session, first);
        let neighbour = planted::is(Bug::NeighbourRepaired) as u64;
        (*next, *position) = loop {
            let Some(record) = reader.next()? else { return Ok(None) };
            let Some(event) = Event::decode(record.kind, record.payload) else { return Ok(None) };
            let number = event.head.feed;
            if number < first + neighbour {
                continue;
            }
            let message = feed::message(&event, record.time, self.midnight);
            let Some(message) = message.filter(|_| number == packet.next_sequence() + neighbour)
            else {
                return Ok(None);
            };
            if !packet.push(message.size(), |out| _ = message.encode(out)) {
                break (number, record.position);
            }
            if number >= last {
                break (number + 1, reader.position());
            }
        };
        let work_ns = if reader.is_in_archive() && !is_near { JUMP_NS } else { 0 };
        Ok(Some(Answer { messages: packet.count(), bytes: packet.finish(), work_ns }))
    }

    /// Makes a cursor the first one, and puts its reader at or before message `first`. Returns whether it was near there.
    fn seek(&mut self, first: u64) -> Option<bool> {
        let (noted, noted_at) = self.index.at_or_below(first)?;
        // Where an answer has ended is often where this one starts.
        let goes_on = |cursor: &&Cursor| (noted..=first).contains(&cursor.next);
        let start = self.cursors.iter().filter(goes_on).map(|cursor| cursor.position).max();
        let start = start.unwrap_or(noted_at);
        let distance = |at: &usize| self.cursors[*at].position.abs_diff(start);
        let used = (0..READERS).filter(|at| self.cursors[*at].next > 0);
        let near = used.min_by_key(distance).filter(|at| distance(at) <= NEAR_BYTES);
        // A reader in the hot tier keeps its segment from being used again, and a jump there costs nothing. So one suffices.
        let hot = self.cursors.iter().position(|cursor| !cursor.reader.is_in_archive());
        self.cursors[..=near.or(hot).unwrap_or(READERS - 1)].rotate_right(1);
        self.cursors[0].reader.seek(start);
        Some(near.is_some())
    }
}
