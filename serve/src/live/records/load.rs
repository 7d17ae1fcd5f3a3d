//! Messages by second, for the busiest second of a day. Source: Regulation (EU) 2017/584 (RTS 7), article 11(1).
//!
//! Consumes all events of a day. Each message that the exchange takes, also one that it refuses or that changes nothing, causes
//! an event for its session with a higher `applied` than before. Must not know what a message says.

use crate::live::notes;
use rialto_base::types::Nanos;
use rialto_base::types::Seq;
use rialto_base::types::units::SECOND;
use rialto_exchange::event::{Event, EventBody, NO_SESSION};
use serde::{Deserialize, Serialize};

/// A whole second of UTC, by the times in the log.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Second {
    /// Its first nanosecond.
    pub begins: Nanos,
    /// Messages in it.
    pub messages: u64,
}

/// A count of messages, and its busiest second.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub struct Traffic {
    messages: u64,
    newest: Second,
    busiest: Second,
}

impl Traffic {
    fn add(&mut self, time: Nanos, messages: u64) {
        let begins = Nanos(time.0 - time.0 % SECOND);
        if begins != self.newest.begins {
            self.newest = Second { begins, messages: 0 };
        }
        self.messages += messages;
        self.newest.messages += messages;
        if self.newest.messages > self.busiest.messages {
            self.busiest = self.newest;
        }
    }

    /// Messages of the day so far.
    pub fn messages(&self) -> u64 {
        self.messages
    }

    /// The first second with the most messages; `None` before the first message.
    pub fn busiest(&self) -> Option<Second> {
        (self.messages > 0).then_some(self.busiest)
    }
}

/// See the module's head.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Load {
    /// By session: the client's sequence number of its last message.
    applied: Vec<u64>,
    /// The command that was counted last. A message behind a gap moves `applied` twice.
    counted: Seq,
    notes: notes::Answers,
    /// Members' messages.
    pub inputs: Traffic,
    /// Those, and the venue's reports and feed messages.
    pub total: Traffic,
}

impl Load {
    /// Takes the next event. O(1).
    pub fn apply(&mut self, time: Nanos, event: &Event) {
        let is_note = self.notes.is_to_note(event);
        let inputs = u64::from(self.is_first_of_message(event) && !is_note);
        self.inputs.add(time, inputs);
        self.total.add(
            time,
            inputs + u64::from(event.head.report != 0) + u64::from(event.head.feed != 0),
        );
    }

    fn is_first_of_message(&mut self, Event { head, body }: &Event) -> bool {
        if head.session == NO_SESSION {
            return false;
        }
        let slot = usize::from(head.session.0);
        self.applied.resize(self.applied.len().max(slot + 1), 0);
        let has_moved = std::mem::replace(&mut self.applied[slot], head.applied) < head.applied;
        let is_binding = matches!(body, EventBody::LoggedIn(_) | EventBody::SessionEnded(_));
        has_moved
            && !is_binding
            && std::mem::replace(&mut self.counted, head.command) != head.command
    }
}
