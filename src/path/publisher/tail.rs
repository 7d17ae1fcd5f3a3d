//! The tail of the event log, from which a start chooses the first message to send.
//!
//! Consumes a range of records; produces their feed numbers. Must not know packets or lines.

use super::{RESENT_MESSAGES, before_command};
use rialto_base::types::Seq;
use rialto_exchange::event::EventHead;
use rialto_store::{ReadError, Reader};

/// Feed numbers of the last records of the event log. Each is 0 if these records have no such message.
#[derive(Default)]
pub(super) struct Tail {
    lowest: u64,
    pub(super) highest: u64,
    /// The last message that Genesis has made: it announces the symbols, and the orders from the day before.
    last_of_genesis: u64,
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
                if before_command(record.seq, &head) == Seq(0) {
                    tail.last_of_genesis = head.feed;
                }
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

    /// The first message to send if nobody has noted how far the feed has left. That is so after a power cut, and in a new
    /// day: Genesis is applied before the publisher starts. If the last [`RESENT_MESSAGES`] include one of Genesis, it is
    /// message 1. Otherwise it is the first of them.
    pub(super) fn first_without_note(&self) -> u64 {
        let first = first_resent(self.highest);
        if first <= self.last_of_genesis { 1 } else { first }
    }
}

/// The first of the [`RESENT_MESSAGES`] that end with message `last`.
pub(super) fn first_resent(last: u64) -> u64 {
    (last + 1).saturating_sub(RESENT_MESSAGES).max(1)
}
