//! Burst: datagrams that came before their turn or found no room, until they are sequenced.
//!
//! Consumes checked datagrams of one receive burst; produces each session's datagrams in order of client sequence, and
//! the sessions in order of arrival. Must not know what the messages say.

use super::IngressState;
use super::sequence::{Datagram, Turn};
use crate::sequencer::Commands;
use rialto_base::types::*;
use rialto_base::wire::mold::{self, Header};
use rialto_net::BURST;

/// Longest datagram without its MAC.
pub(super) const KEPT_BYTES: usize = mold::PAYLOAD_BYTES_MAX;
pub(super) const NO_PREVIOUS: u8 = u8::MAX;
const _: () = assert!(BURST < NO_PREVIOUS as usize);

/// Bytes of the datagrams in [`Burst::kept`], by its index.
pub(super) type KeptBytes = Box<[[u8; KEPT_BYTES]; BURST]>;

/// The datagrams of one receive burst that are checked and wait for their turn.
pub(super) struct Burst {
    /// When it was taken from the port.
    pub(super) polled: Nanos,
    kept: Vec<Kept>,
    /// Turn -> index into `kept`: same as arrival, but each session's own ones by sequence.
    order: [u8; BURST],
    next: usize,
    /// One of them found no room: who comes behind it waits too, or would overtake it.
    pub(super) full: bool,
}

#[derive(Clone, Copy)]
struct Kept {
    slot: SessionSlot,
    header: Header,
    received: Nanos,
    /// Login under whose token it came: sequenced under this one or not at all.
    generation: u32,
    len: u16,
    /// As [`Datagram::taken`].
    taken: u16,
    /// The previous turn of the same session, or [`NO_PREVIOUS`].
    previous: u8,
}

impl Burst {
    /// Nothing received yet.
    pub(super) fn new() -> Burst {
        Burst {
            polled: Nanos(0),
            kept: Vec::with_capacity(BURST),
            order: [0; BURST],
            next: 0,
            full: false,
        }
    }

    #[inline]
    pub(super) fn is_done(&self) -> bool {
        self.next == self.kept.len()
    }

    #[inline]
    pub(super) fn begin(&mut self, now: Nanos) {
        self.polled = now;
        self.kept.clear();
        self.next = 0;
        self.full = false;
    }
}

impl<C: Commands> IngressState<C> {
    #[cold]
    pub(super) fn keep(&mut self, datagram: Datagram<'_>, kept: &mut KeptBytes) {
        let Datagram { slot, header, bytes, received, taken } = datagram;
        let index = self.burst.kept.len();
        if index == BURST {
            // A port hands out at most one burst; a datagram more would be its mistake.
            self.counters.malformed_datagrams.add(1);
            return;
        }
        kept[index][..bytes.len()].copy_from_slice(bytes);
        self.counters.kept.add(1);
        self.burst.order[index] = index as u8;
        let session = &mut self.sessions[slot.0 as usize];
        let previous = std::mem::replace(&mut session.last_kept, index as u8);
        let generation = session.binding.generation;
        let len = bytes.len() as u16;
        self.burst.kept.push(Kept { slot, header, received, generation, len, taken, previous });
    }

    /// Puts each session's datagrams of the burst in order of sequence, in the turns that this
    /// session has; other sessions' turns stay where they arrived.
    #[inline(never)]
    pub(super) fn order_burst(&mut self) {
        let Burst { kept, order, .. } = &mut self.burst;
        for index in 0..kept.len() {
            self.sessions[kept[index].slot.0 as usize].last_kept = NO_PREVIOUS;
            let mut turn = index;
            // Insertion along the session's own turns. `previous` of a turn never changes: the
            // turn keeps its place, only which datagram takes it does.
            loop {
                let before = kept[turn].previous;
                if before == NO_PREVIOUS {
                    break;
                }
                let before = before as usize;
                let (a, b) = (order[before] as usize, order[turn] as usize);
                // One that has begun is admitted with all its blocks: they count before any other's.
                if kept[a].taken > 0 || kept[a].header.sequence <= kept[b].header.sequence {
                    break;
                }
                order.swap(before, turn);
                self.counters.reordered.add(1);
                turn = before;
            }
        }
    }

    /// Sequences what is kept; false when there is no room for all of it.
    #[inline(never)]
    pub(super) fn sequence_burst(&mut self, kept: &KeptBytes, now: Nanos) -> bool {
        while !self.burst.is_done() {
            let index = self.burst.order[self.burst.next] as usize;
            let Kept { slot, header, received, generation, len, taken, .. } =
                self.burst.kept[index];
            if generation != self.sessions[slot.0 as usize].binding.generation {
                // A new login was seen in the same burst: under the new token the old one's numbers
                // may carry other messages (session.md, Login 4).
                self.counters.dead_tokens.add(1);
            } else {
                let bytes = &kept[index][..len as usize];
                let datagram = Datagram { slot, header, bytes, received, taken };
                if let Turn::NoRoom(taken) = self.sequence(datagram, now) {
                    self.burst.kept[index].taken = taken;
                    self.counters.no_room.add(1);
                    self.commands.count_no_room(&self.limits);
                    return false;
                }
            }
            self.burst.next += 1;
        }
        true
    }
}
