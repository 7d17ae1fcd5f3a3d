//! The tail of the event log, from which a start chooses the first message to send.
//!
//! Consumes a range of records; produces their feed numbers. Must not know packets or lines.

use super::released::Note;
use rialto_base::limits::Bound;
use rialto_base::types::Seq;
use rialto_exchange::event::EventHead;
use rialto_store::{ReadError, Reader};

/// Feed numbers of the last records of the event log. Each is 0 if these records have no such message.
#[derive(Default)]
pub(super) struct Tail {
    lowest: u64,
    pub(super) highest: u64,
}

impl Tail {
    /// Reads the records `from ..= to`. Err: one of them is damaged.
    pub(super) fn read(reader: &mut Reader, from: Seq, to: Seq) -> Result<Tail, ReadError> {
        let mut tail = Tail::default();
        reader.seek_seq(from)?;
        while let Some(record) = reader.next()? {
            if let Some(head) = EventHead::get(record.payload)
                && head.feed > 0
            {
                if tail.lowest == 0 {
                    tail.lowest = head.feed;
                }
                tail.highest = head.feed;
            }
            if record.seq >= to {
                break;
            }
        }
        Ok(tail)
    }

    /// True if the records have `message` or an earlier one.
    pub(super) fn reaches_back_to(&self, message: u64) -> bool {
        self.highest > 0 && self.lowest <= message
    }
}

/// The first message to send from a log whose last one is `highest`: the first that may not have left, or an earlier one.
pub(super) fn first_to_send(note: Note, highest: u64, resent: &Bound) -> u64 {
    let repeated = first_resent(highest, resent);
    match note {
        Note::Sent(last) => repeated.min(last.saturating_add(1)),
        Note::NothingSent { first } => repeated.min(first),
        Note::Lost => repeated,
    }
}

/// The first of the `resent` messages that end with message `last`.
pub(super) fn first_resent(last: u64, resent: &Bound) -> u64 {
    last + 1 - resent.cut(last as usize) as u64
}
