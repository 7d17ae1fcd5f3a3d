//! A publisher whose front is switched on and off: where it stands while silent, and how it takes over.
//!
//! Consumes the event log as far as the leader's feed has left; keeps the last [`RESENT_MESSAGES`](super::RESENT_MESSAGES) messages in
//! memory. They may lie hours apart in the log, so a take-over does not read them again. Must not know who leads.

use super::released::Note;
use super::tail::{first_resent, first_to_send};
use super::{Heartbeat, Publisher, RECORDS_PER_CYCLE, before_command, last_read, with_message};
use rialto_base::limits::{Limit, Limits};
use rialto_base::planted::{self, Bug};
use rialto_base::types::{Nanos, Seq};
use rialto_base::wire::itch::FeedMessage;
use rialto_exchange::event::EventHead;
use rialto_net::Port;
use rialto_store::ReadError;
use std::collections::VecDeque;

/// The last messages that the publisher has read, each with its command, oldest first.
pub(super) struct Recent {
    messages: VecDeque<(Seq, FeedMessage)>,
    messages_max: usize,
}

impl Recent {
    fn new(limits: &Limits) -> Recent {
        let messages_max = limits.get(Limit::FeedResent);
        Recent { messages: VecDeque::with_capacity(messages_max), messages_max }
    }

    /// Keeps the next message and forgets the oldest. Does not allocate.
    #[inline(always)]
    pub(super) fn push(&mut self, command: Seq, message: FeedMessage) {
        if self.messages.len() == self.messages_max {
            self.messages.pop_front();
        }
        self.messages.push_back((command, message));
    }
}

impl<P: Port> Publisher<P> {
    /// Instead of [`Publisher::resume`] for a front that starts silent: goes to [`RESENT_MESSAGES`](super::RESENT_MESSAGES) before the released
    /// number, or before the end of the log if that is nearer. Without such a number, it goes where `resume` would.
    /// Cost and errors are the same.
    pub fn start_silent(&mut self) -> Result<(), ReadError> {
        let note = self.released.note();
        let resent = self.config.limits.bound(Limit::FeedResent);
        self.recent = Some(Recent::new(&self.config.limits));
        self.is_silent = true;
        let (first, _) = self.seek_message(|highest| match note {
            Note::Sent(last) => first_resent(last.min(highest), &resent),
            _ => first_to_send(note, highest, &resent),
        })?;
        if note == Note::Lost {
            self.released.begin_with(first);
        }
        Ok(())
    }

    /// A cycle of a silent front: reads on, and stops before the first message that the leader has not released.
    /// Moves the mark up to there. Returns the records read.
    pub fn follow_silently(&mut self) -> Result<usize, ReadError> {
        let released = self.released.get();
        let (read, whole) = self.read_released(released)?;
        self.is_silent = true;
        if read > 0 {
            self.released.pulse();
        }
        self.whole = whole.unwrap_or(self.whole);
        // In an earlier turn this node may have read messages that never left.
        if let Some(whole) = whole.filter(|_| self.packet.next() <= released + 1) {
            self.progress.tell(whole);
            self.released.advance_event(whole);
        }
        Ok(read)
    }

    /// Returns the records read, and the last event of the last command that was read whole, if that is known.
    fn read_released(&mut self, released: u64) -> Result<(usize, Option<Seq>), ReadError> {
        let recent = self.recent.get_or_insert_with(|| Recent::new(&self.config.limits));
        let mut whole = None;
        for read in 0..RECORDS_PER_CYCLE {
            let Some(record) = self.reader.next()? else {
                return Ok((
                    read,
                    if self.reader.is_held_up() { whole } else { Some(last_read(&self.reader)) },
                ));
            };
            let head = EventHead::get(record.payload).expect("an event has a head");
            whole = Some(before_command(record.seq, &head));
            if head.feed >= self.packet.next() {
                if head.feed > released {
                    let (position, seq) = (record.position, record.seq);
                    self.reader.seek_record(position, seq);
                    if planted::is(Bug::MarkWhileSilent) {
                        whole = self
                            .log
                            .control()
                            .map(|page| page.committed(rialto_store::LogIndex::Event).seq);
                    }
                    return Ok((read, whole));
                }
                assert_eq!(head.feed, self.packet.next(), "feed numbers leave no gap");
                let keep = |message| recent.push(head.command, message);
                self.ended |= with_message(&record, self.config.midnight, keep);
                self.packet.restart(head.feed + 1);
            }
        }
        Ok((RECORDS_PER_CYCLE, whole))
    }

    /// A turn begins: sends the messages in memory again, about 30 packets a line, but none that a leader has handed over.
    /// The next cycles send what follows them, and a heartbeat or the end of session.
    pub fn take_over(&mut self, now: Nanos) {
        let Publisher { lines, packet, packets, counters, recent, config, released, .. } = self;
        let recent = &recent.get_or_insert_with(|| Recent::new(&config.limits)).messages;
        // A packet that an earlier turn left open is dropped here. Its messages are among the recent ones.
        let oldest = packet.next() - recent.len() as u64;
        let first = (released.handed_over() + 1).clamp(oldest, packet.next());
        let before = *packets;
        let mut send = |bytes: &[u8]| {
            *packets += 1;
            counters.bytes.add(bytes.len() as u64);
            lines.send(bytes, Seq(0));
        };
        packet.restart(first);
        for (command, message) in recent.range((first - oldest) as usize..) {
            packet.push(*command, message.size(), |out| _ = message.encode(out), &mut send);
        }
        packet.flush(&mut send);
        lines.flush();
        self.left = first - 1;
        self.note_queued(before);
        self.release(now);
        self.is_silent = false;
        self.heartbeat = Heartbeat::new();
        if self.packets > before {
            self.heartbeat.on_message(now);
        }
        self.end_said = None;
        self.released.forget_end();
    }
}
