//! A place in a day's order feed. It makes the messages of the event log with the publisher's own function, and gives none that has not
//! left on the lines.

use rialto_base::types::{Nanos, Seq, SessionName};
use rialto_base::wire::itch::{FeedMessage, MESSAGE_BYTES_MAX};
use rialto_base::wire::soup::Packet;
use rialto_exchange::event::{Event, EventHead};
use rialto_path::feed_wait::RELEASED_COUNTER;
use rialto_path::publisher::feed;
use rialto_replay::replay::stored_genesis;
use rialto_store::{Control, DayView, LogIndex, ReadError, Reader, files, newest_days};
use std::io::{self, Error};
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::Ordering::Acquire;

/// The search for a message ends so many events before it at most. The rest is read.
const NEAR_EVENTS: u64 = 16_384;
/// Events of one call at most. A night has many that say nothing.
const EVENTS_PER_READ: usize = 16_384;

pub(super) struct Cursor {
    view: DayView,
    events: Reader,
    midnight: Nanos,
    sent: Sent,
    next: u64,
    is_behind: bool,
    has_ended: bool,
}

/// The last message that has left on the lines.
enum Sent {
    Live(Arc<Control>),
    /// Of a day whose memory is gone.
    Stored(u64),
}

impl Sent {
    fn last(&self) -> u64 {
        match self {
            Sent::Live(control) => control.counter(RELEASED_COUNTER).load(Acquire),
            Sent::Stored(last) => *last,
        }
    }
}

impl Cursor {
    /// At message `from` of the newest day in `data`, which must be that of `session`. 0, or a number that has not been reached,
    /// means the lines' next message.
    pub(super) fn open(data: &Path, session: SessionName, from: u64) -> io::Result<Cursor> {
        let day = newest_days(&*files(), data).map_err(Error::other)?.0;
        let view = DayView::open(&day.ok_or(io::ErrorKind::NotFound)?.dir).map_err(Error::other)?;
        let genesis = stored_genesis(&view).map_err(Error::other)?;
        if genesis.genesis().feed_session() != session {
            return Err(Error::other(format!("session {session} is over")));
        }
        let mut events = view.log(LogIndex::Event).reader().map_err(Error::other)?;
        let last_event = view.last(LogIndex::Event).map_err(Error::other)?;
        let sent = match view.control() {
            Some(control) => Sent::Live(control.clone()),
            None => Sent::Stored(last_number(&mut events, last_event).map_err(Error::other)?),
        };
        let next = if (1..=sent.last()).contains(&from) { from } else { sent.last() + 1 };
        // The message before it may be the day's last one.
        seek_before(&mut events, next - 1, last_event).map_err(Error::other)?;
        let midnight = genesis.genesis().midnight;
        Ok(Cursor { view, events, midnight, sent, next, is_behind: false, has_ended: false })
    }

    /// The number of the next message.
    pub(super) fn next(&self) -> u64 {
        self.next
    }

    /// True if the last [`Cursor::read`] has stopped at one of its limits.
    pub(super) fn is_behind(&self) -> bool {
        self.is_behind
    }

    /// True once it is behind the day's last message.
    pub(super) fn has_ended(&self) -> bool {
        self.has_ended
    }

    /// True while an exchange writes the day.
    pub(super) fn is_running(&self) -> bool {
        self.view.is_running()
    }

    /// Appends the next messages to `out` as Sequenced Data packets, until it has about `bytes`. Returns the number of the lines' next
    /// message.
    pub(super) fn read(&mut self, out: &mut Vec<u8>, bytes: usize) -> io::Result<u64> {
        let last = self.sent.last();
        self.is_behind = false;
        for _ in 0..EVENTS_PER_READ {
            let Some(record) = self.events.next().map_err(Error::other)? else {
                return Ok(last + 1);
            };
            let number = EventHead::get(record.payload).map_or(0, |head| head.feed);
            if number > last {
                let (position, seq) = (record.position, record.seq);
                self.events.seek_record(position, seq);
                return Ok(last + 1);
            } else if number == 0 || number + 1 < self.next {
                continue;
            }
            let event = Event::decode(record.kind, record.payload);
            let message = event.and_then(|event| feed::message(&event, record.time, self.midnight));
            let message = message
                .ok_or_else(|| Error::other(format!("event {} is unknown", record.seq.0)))?;
            self.has_ended = matches!(message, FeedMessage::System(event) if event.code == b'C');
            if number == self.next {
                let (mut encoded, at) = ([0; MESSAGE_BYTES_MAX], out.len());
                let length = message.encode(&mut encoded);
                let packet = Packet::Sequenced(&encoded[..length]);
                out.resize(at + packet.size(), 0);
                packet.encode(&mut out[at..]);
                self.next += 1;
            }
            if out.len() >= bytes {
                break;
            }
        }
        self.is_behind = true;
        Ok(last + 1)
    }
}

/// The number of the first message at event `from` or behind it.
fn number_at(events: &mut Reader, from: u64) -> Result<Option<u64>, ReadError> {
    events.seek_seq(Seq(from))?;
    next_number(events)
}

fn next_number(events: &mut Reader) -> Result<Option<u64>, ReadError> {
    while let Some(record) = events.next()? {
        if let Some(EventHead { feed: number @ 1.., .. }) = EventHead::get(record.payload) {
            return Ok(Some(number));
        }
    }
    Ok(None)
}

/// Puts `events` shortly before message `number`, or before the log's last message if that is a lower one. It looks near the end
/// first, where most subscribers begin.
fn seek_before(events: &mut Reader, number: u64, last_event: Seq) -> Result<(), ReadError> {
    let (mut low, mut high, mut back) = (1, last_event.0, NEAR_EVENTS);
    while number > 0 && high > low + NEAR_EVENTS {
        let at = high.saturating_sub(back).max(low.midpoint(high));
        if number_at(events, at)?.is_some_and(|found| found <= number) {
            low = at
        } else {
            high = at
        }
        back = back.saturating_mul(8);
    }
    events.seek_seq(Seq(low)).map(drop)
}

fn last_number(events: &mut Reader, last_event: Seq) -> Result<u64, ReadError> {
    seek_before(events, u64::MAX, last_event)?;
    let mut last = 0;
    while let Some(number) = next_number(events)? {
        last = number;
    }
    Ok(last)
}
