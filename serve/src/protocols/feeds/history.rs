//! The newest messages of a feed, by number: what the lines send and what repair sends again.
//!
//! A ring of fixed length, reserved when the day begins. Must not know what messages mean.

use crate::live::records::market::Ring;
use rialto_base::types::SessionName;
use rialto_base::wire::levels::{MESSAGE_BYTES_MAX, candle};
use rialto_base::wire::mold::{HEADER_BYTES, LENGTH_BYTES, PAYLOAD_BYTES_MAX, PacketBuilder};
use serde::{Deserialize, Serialize, Serializer};

/// Bytes of a slot.
const SLOT_BYTES: usize = 64;
/// Room for the message.
const ROOM_BYTES: usize = SLOT_BYTES - 2;
const _: () = assert!(candle::MESSAGE_BYTES_MAX <= ROOM_BYTES && MESSAGE_BYTES_MAX <= ROOM_BYTES);

/// A message: its length, 1 when it is the last one of its command, its bytes.
#[derive(Clone, Copy)]
struct Slot([u8; SLOT_BYTES]);

impl Slot {
    fn new(message: &[u8]) -> Slot {
        let mut bytes = [0; SLOT_BYTES];
        bytes[0] = message.len() as u8;
        bytes[2..][..message.len()].copy_from_slice(message);
        Slot(bytes)
    }

    fn message(&self) -> &[u8] {
        &self.0[2..][..usize::from(self.0[0])]
    }

    fn ends_command(&self) -> bool {
        self.0[1] == 1
    }
}

/// See the module's head.
pub struct History {
    messages_max: usize,
    slots: Ring<Slot>,
    last: u64,
}

impl History {
    /// Keeps the newest `messages`, 64 bytes each; the kernel gives the memory as it is used.
    pub fn new(messages: usize) -> History {
        History { messages_max: messages, slots: Ring::new(messages), last: 0 }
    }

    /// Number of the newest message, 0 = none.
    pub fn last(&self) -> u64 {
        self.last
    }

    /// Number of the oldest message that is kept; one above the newest when there is none.
    pub fn first(&self) -> u64 {
        self.last + 1 - self.slots.len() as u64
    }

    /// Adds the next message, at most 62 bytes. O(1), does not allocate.
    pub fn push(&mut self, message: &[u8]) {
        self.slots.push(Slot::new(message));
        self.last += 1;
    }

    /// The newest message is the last one of its command.
    pub fn end_command(&mut self) {
        if let Some(slot) = self.slots.last_mut() {
            slot.0[1] = 1;
        }
    }

    fn slot(&self, number: u64) -> Option<&Slot> {
        self.slots.get(number.checked_sub(self.first())? as usize)
    }

    /// Makes a packet of messages from number `first` on, up to `last` and as many as fit `out`; returns its length and how
    /// many. Leaves out a command that does not fit whole, unless the packet begins with it. `None` when message
    /// `first` is not there.
    pub fn packet(
        &self,
        session: SessionName,
        first: u64,
        last: u64,
        out: &mut [u8],
    ) -> Option<(usize, u16)> {
        let (mut count, mut whole, mut length) = (0, 0, HEADER_BYTES);
        for number in first..=last.min(self.last) {
            let slot = self.slot(number)?;
            length += LENGTH_BYTES + slot.message().len();
            if length > out.len().min(PAYLOAD_BYTES_MAX) {
                count = if whole > 0 { whole } else { count };
                break;
            }
            count += 1;
            whole = if slot.ends_command() { count } else { whole };
        }
        if count == 0 {
            return None;
        }
        let mut packet = PacketBuilder::new(out, session, first);
        for number in first..first + count {
            packet.push_bytes(self.slot(number)?.message());
        }
        let count = packet.count();
        Some((packet.finish(), count))
    }

    /// The newest `messages`, for a saved state.
    pub fn newest(&self, messages: usize) -> Newest<'_> {
        let slots = self.slots.iter().skip(self.slots.len().saturating_sub(messages));
        let messages = slots.map(|slot| Message(slot.message(), slot.ends_command())).collect();
        Newest { messages_max: self.messages_max, last: self.last, messages }
    }

    /// A history of `messages_max` that has the `saved` messages. `None` when they are of a history of another length, or
    /// damaged.
    pub fn restored(messages_max: usize, saved: &Newest<'_>) -> Option<History> {
        let count = saved.messages.len();
        let fits = saved.messages_max == messages_max
            && count <= messages_max
            && (count as u64..u64::MAX).contains(&saved.last)
            && saved.messages.iter().all(|message| message.0.len() <= ROOM_BYTES);
        let mut history = fits.then(|| History::new(messages_max))?;
        history.last = saved.last - count as u64;
        for &Message(bytes, ends_command) in &saved.messages {
            history.push(bytes);
            if ends_command {
                history.end_command();
            }
        }
        Some(history)
    }
}

/// The newest messages of a [`History`], as they are saved.
#[derive(Serialize, Deserialize)]
pub struct Newest<'a> {
    messages_max: usize,
    last: u64,
    #[serde(borrow)]
    messages: Vec<Message<'a>>,
}

/// Its bytes, and whether it is the last one of its command.
#[derive(Serialize, Deserialize)]
struct Message<'a>(#[serde(serialize_with = "copy_bytes")] &'a [u8], bool);

/// By default serde writes a slice byte by byte.
fn copy_bytes<S: Serializer>(bytes: &&[u8], to: S) -> Result<S::Ok, S::Error> {
    to.serialize_bytes(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::disk::saved::{decode, encode};
    use rialto_base::types::Alpha;
    use rialto_base::wire::mold;

    /// Messages per packet of commands of so many messages of 30 bytes each.
    fn pack(commands: &[usize]) -> Vec<usize> {
        let mut history = History::new(1_000);
        for &messages in commands {
            (0..messages).for_each(|_| history.push(&[7; 30]));
            history.end_command();
        }
        let (mut next, mut packets, mut out) = (1, Vec::new(), [0; PAYLOAD_BYTES_MAX]);
        while let Some((length, count)) =
            history.packet(Alpha(*b"RIALT2A007"), next, u64::MAX, &mut out)
        {
            let (header, _) = mold::parse(&out[..length]).expect("well-formed");
            assert_eq!((header.sequence, header.count), (next, count));
            assert!(mold::blocks(&out[..length]).unwrap().all(|block| block == [7; 30]));
            next += u64::from(count);
            packets.push(usize::from(count));
        }
        assert_eq!(next, history.last() + 1);
        packets
    }

    /// 43 messages of 32 bytes fit a packet.
    #[test]
    fn only_a_command_larger_than_a_packet_is_split() {
        assert_eq!(pack(&[40, 3]), [43]);
        assert_eq!(pack(&[40, 4, 38]), [40, 42]);
        assert_eq!(pack(&[5, 100, 5]), [5, 43, 43, 19]);
        assert_eq!(pack(&[]), [0; 0]);
    }

    #[test]
    fn old_messages_make_room() {
        let mut history = History::new(4);
        (1..=10).for_each(|n| history.push(&[n]));
        assert_eq!((history.first(), history.last()), (7, 10));
        let mut out = [0; PAYLOAD_BYTES_MAX];
        let session = Alpha(*b"RIALT2A007");
        assert_eq!(history.packet(session, 6, 10, &mut out), None);
        assert_eq!(history.packet(session, 11, 12, &mut out), None);
        let (length, count) = history.packet(session, 8, 9, &mut out).unwrap();
        assert_eq!(count, 2);
        let blocks = mold::blocks(&out[..length]).unwrap();
        assert_eq!(blocks.flatten().copied().collect::<Vec<_>>(), [8, 9]);
    }

    #[test]
    fn the_newest_messages_are_saved_with_their_numbers() {
        let mut history = History::new(6);
        (1..=10).for_each(|n| history.push(&vec![n; usize::from(n)]));
        let packet = |history: &History, first| {
            let mut out = [0; PAYLOAD_BYTES_MAX];
            history.packet(Alpha(*b"RIALT2A007"), first, u64::MAX, &mut out).map(|_| out)
        };
        for (messages, first) in [(0, 11), (3, 8), (6, 5), (100, 5)] {
            let bytes = encode(&history.newest(messages));
            let mut loaded = History::restored(6, &decode(&bytes).unwrap()).unwrap();
            assert_eq!((loaded.first(), loaded.last()), (first, 10));
            assert_eq!(packet(&loaded, first), packet(&history, first));
            assert_eq!(packet(&loaded, first - 1), None);
            loaded.push(&[11]);
            assert_eq!((loaded.first(), loaded.last()), (first.max(6), 11));
            for end in 0..bytes.len() {
                assert!(decode::<Newest<'_>>(&bytes[..end]).is_none(), "cut at {end}");
            }
        }
        let long = vec![Message(&[0; ROOM_BYTES + 1], true)];
        for damaged in [
            Newest { messages_max: usize::MAX, ..history.newest(6) },
            Newest { last: 5, ..history.newest(6) },
            Newest { messages: long, ..history.newest(6) },
        ] {
            assert!(History::restored(6, &damaged).is_none());
        }
    }
}
