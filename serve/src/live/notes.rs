//! Notes: a few words that a service writes into the event log, for the service that follows it on another host.
//!
//! A note is a cancel of URN 0, which no order has, with the words in place of its origin's key. It changes nothing in the
//! exchange and has no report, but counts for the session's rate. Every release from 0.3 on takes it. Its words have a blank,
//! which the name of an API key cannot have. Must not know what the words mean.

use rialto_base::types::*;
use rialto_base::wire::ouch::{self, Request};
use rialto_exchange::event::{Event, EventBody};
use serde::{Deserialize, Serialize};

/// The OUCH message of a note; `None` for more than 64 bytes of words.
pub fn message(words: &str) -> Option<Vec<u8>> {
    let origin = Origin { key: LongText::new(words)?, ..Origin::default() };
    let cancel = ouch::Cancel { urn: Urn(0), quantity: Quantity(0), origin: Some(origin) };
    Some(Request::Cancel(cancel).to_bytes())
}

/// Who has sent the note that `event` may be, and its words. Any session can send any words, so check whose they are.
pub fn read(event: &Event) -> Option<(SessionSlot, &str)> {
    match &event.body {
        EventBody::KeyName(m) if m.urn == Urn(0) => {
            Some((m.session, m.text.as_str())).filter(|(_, words)| words.contains(' '))
        }
        _ => None,
    }
}

/// Finds the events that settle notes, which are no member's messages.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub struct Answers {
    /// Of the last note.
    command: Seq,
}

impl Answers {
    /// Takes each event. True if it says that a note has changed nothing: a cancel that has an effect is none.
    pub fn is_to_note(&mut self, event: &Event) -> bool {
        if read(event).is_some() {
            self.command = event.head.command;
        }
        event.head.command == self.command
            && matches!(event.body, EventBody::Applied(_) | EventBody::CancelRefused(_))
    }
}
