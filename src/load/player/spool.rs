//! The messages that a player has sent, in two temporary files: their bytes, and where each one begins.

use crate::recording::write_message;
use rialto_base::types::SessionName;
use rialto_base::wire::mold::{Blocks, HEADER_BYTES, PAYLOAD_BYTES_MAX, PacketBuilder};
use rialto_path::retransmitter::{Answer, Messages};
use std::fs::File;
use std::io::{self, BufWriter, Write};
use std::ops::RangeInclusive;
use std::os::unix::fs::FileExt;
use std::path::Path;

pub(super) struct Spool {
    session: SessionName,
    /// As in an ITCH file.
    messages: BufWriter<File>,
    length: u64,
    /// For each message: its number, and its offset in `messages`. A capture may lack numbers.
    index: BufWriter<File>,
    count: u64,
    last: u64,
}

#[derive(Clone, Copy)]
struct Entry {
    number: u64,
    offset: u64,
}

impl Spool {
    /// The files have no names, so they go with the process.
    pub(super) fn new(dir: &Path, session: SessionName) -> io::Result<Spool> {
        let file =
            || tempfile::tempfile_in(dir).map(|file| BufWriter::with_capacity(1 << 16, file));
        Ok(Spool { session, messages: file()?, length: 0, index: file()?, count: 0, last: 0 })
    }

    /// `number` is above all earlier ones.
    pub(super) fn push(&mut self, number: u64, message: &[u8]) -> io::Result<()> {
        self.index.write_all([number, self.length].map(u64::to_le_bytes).as_flattened())?;
        write_message(&mut self.messages, message)?;
        self.length += 2 + message.len() as u64;
        (self.count, self.last) = (self.count + 1, number);
        Ok(())
    }

    fn entry(&self, at: u64) -> io::Result<Entry> {
        let mut words = [[0; 8]; 2];
        self.index.get_ref().read_exact_at(words.as_flattened_mut(), 16 * at)?;
        let [number, offset] = words.map(u64::from_le_bytes);
        Ok(Entry { number, offset })
    }

    /// The place of the first entry with this number or a higher one. One read unless numbers are missing behind it.
    fn place_of(&self, number: u64) -> io::Result<u64> {
        let (mut low, mut high) = (self.count.saturating_sub(self.last + 1 - number), self.count);
        if self.entry(low)?.number >= number {
            return Ok(low);
        }
        while high - low > 1 {
            let middle = low.midpoint(high);
            if self.entry(middle)?.number < number { low = middle } else { high = middle }
        }
        Ok(high)
    }

    fn answer(&mut self, first: u64, last: u64, out: &mut [u8]) -> io::Result<Option<Answer>> {
        self.index.flush()?;
        self.messages.flush()?;
        let place = self.place_of(first)?;
        let entry = self.entry(place)?;
        // No packet has more messages, and none may pass a missing one.
        let mut count =
            (last + 1 - first).min(self.count - place).min(PAYLOAD_BYTES_MAX as u64 / 2);
        while count > 0 && self.entry(place + count - 1)?.number != first + count - 1 {
            count /= 2;
        }
        let mut bytes = [0; PAYLOAD_BYTES_MAX];
        let read = self.messages.get_ref().read_at(&mut bytes[HEADER_BYTES..], entry.offset)?;
        let mut packet = PacketBuilder::new(out, self.session, first);
        for block in Blocks::of_parsed(&bytes[..HEADER_BYTES + read], count as u16) {
            if !packet.push_bytes(block) {
                break;
            }
        }
        let answer = Answer { messages: packet.count(), bytes: packet.finish(), work_ns: 0 };
        Ok((answer.messages > 0).then_some(answer))
    }
}

impl Messages for Spool {
    fn session(&self) -> SessionName {
        self.session
    }

    fn last_sent(&self) -> u64 {
        self.last
    }

    fn last_known(&self) -> u64 {
        self.last
    }

    fn bytes_on_full_link(&self) -> Option<u64> {
        None
    }

    fn write(&mut self, numbers: RangeInclusive<u64>, out: &mut [u8]) -> Option<Answer> {
        // The subscriber asks again. If the disk is full, the next `push` says so.
        self.answer(*numbers.start(), *numbers.end(), out).ok()?
    }
}
