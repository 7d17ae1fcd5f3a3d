//! Packets that some line has not got yet, oldest first.
//!
//! Consumes packets; gives each back by its number. Its memory is fixed. Must not know lines or what a packet says.

use super::progress::Place;
use std::collections::VecDeque;

/// Packets are counted at this size to give their highest number: that of a lone order is about half of it.
const PACKET_BYTES: usize = 128;

/// What is known of a held packet.
#[derive(Clone, Copy)]
pub(super) struct Packet {
    /// The feed has come to this place when the packet has left.
    pub(super) place: Place,
    /// When the first line got it, in ns of [`Awake`](super::lag::Awake).
    pub(super) first_sent: Option<u64>,
    pub(super) len: usize,
    /// Bytes of all packets before it.
    start: u64,
}

/// See the module's head.
pub(super) struct Held {
    packets: VecDeque<Packet>,
    bytes: VecDeque<u8>,
    /// Number of the oldest packet.
    first: u64,
    /// Bytes of all packets before that one.
    start: u64,
}

impl Held {
    /// With room for at least `bytes`. Allocates; nothing else does.
    pub(super) fn new(bytes: usize) -> Held {
        let packets = VecDeque::with_capacity(bytes / PACKET_BYTES);
        Held { packets, bytes: VecDeque::with_capacity(bytes), first: 0, start: 0 }
    }

    /// Makes room for at least `bytes` in all. Allocates.
    pub(super) fn grow_to(&mut self, bytes: usize) {
        self.packets.reserve((bytes / PACKET_BYTES).saturating_sub(self.packets.len()));
        self.bytes.reserve(bytes.saturating_sub(self.bytes.len()));
    }

    /// Number of the oldest packet.
    pub(super) fn first(&self) -> u64 {
        self.first
    }

    /// Number that the next packet gets.
    pub(super) fn end(&self) -> u64 {
        self.first + self.packets.len() as u64
    }

    /// True if `bytes` more fit, in packets of any usual size.
    pub(super) fn has_room(&self, bytes: usize) -> bool {
        self.bytes.capacity() - self.bytes.len() >= bytes
            && self.packets.capacity() - self.packets.len() >= bytes.div_ceil(PACKET_BYTES)
    }

    /// Panics without [room](Held::has_room).
    pub(super) fn push(&mut self, bytes: &[u8], place: Place) {
        assert!(self.has_room(bytes.len()), "the caller has made room");
        let start = self.start + self.bytes.len() as u64;
        self.packets.push_back(Packet { place, first_sent: None, len: bytes.len(), start });
        self.bytes.extend(bytes);
    }

    /// `None` if packet `number` is not held.
    pub(super) fn get(&self, number: u64) -> Option<&Packet> {
        self.packets.get(number.checked_sub(self.first)? as usize)
    }

    /// Notes that a line gets packet `number` at `awake_ns`, and returns it. Panics if it is not held.
    pub(super) fn take(&mut self, number: u64, awake_ns: u64) -> Packet {
        let packet = &mut self.packets[(number - self.first) as usize];
        packet.first_sent.get_or_insert(awake_ns);
        *packet
    }

    /// No line has got the packets from `number` on after all. O(packets).
    pub(super) fn take_back(&mut self, number: u64) {
        let later = self.packets.iter_mut().skip((number - self.first) as usize);
        later.for_each(|packet| packet.first_sent = None);
    }

    /// Writes the bytes of a held `packet` to the start of `out`; returns how many.
    pub(super) fn copy(&self, packet: &Packet, out: &mut [u8]) -> usize {
        let (front, back) = self.bytes.as_slices();
        let at = (packet.start - self.start) as usize;
        let front_part = &front[at.min(front.len())..(at + packet.len).min(front.len())];
        let (head, tail) = out[..packet.len].split_at_mut(front_part.len());
        head.copy_from_slice(front_part);
        tail.copy_from_slice(&back[at.saturating_sub(front.len())..][..tail.len()]);
        packet.len
    }

    /// Forgets the packets before `number`.
    pub(super) fn forget_before(&mut self, number: u64) {
        while self.first < number
            && let Some(packet) = self.packets.pop_front()
        {
            self.bytes.drain(..packet.len);
            self.first += 1;
            self.start += packet.len as u64;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn packets_come_back_whole_wherever_they_lie_and_the_memory_does_not_grow() {
        let mut held = Held::new(4_096);
        let capacity = held.bytes.capacity();
        let bytes_of = |number: u64| vec![number as u8; 20 + (number * 397 % 1_380) as usize];
        for number in 0..500 {
            while !held.has_room(bytes_of(number).len()) {
                held.forget_before(held.first() + 1);
            }
            held.push(&bytes_of(number), Place::default());
            for number in held.first()..held.end() {
                let mut out = [0; 1_400];
                let len = held.copy(held.get(number).unwrap(), &mut out);
                assert_eq!(out[..len], bytes_of(number));
            }
        }
        assert!(held.first() > 490 && held.bytes.capacity() == capacity);
    }
}
