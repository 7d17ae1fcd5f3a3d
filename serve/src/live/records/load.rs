//! Members' messages by second, for the busiest second of a day (RTS 7 of MiFID II).
//!
//! Consumes all events of a day. Each message that the exchange takes, also one that it refuses or that changes nothing, causes
//! an event for its session with a higher `applied` than before. Must not know what a message says.

use rialto_base::types::Nanos;
use rialto_base::types::Seq;
use rialto_exchange::event::{Event, EventBody, NO_SESSION};
use serde::{Deserialize, Serialize};

const SECOND_NS: u64 = 1_000_000_000;

/// A whole second of UTC, by the times in the log.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Second {
    /// Its first nanosecond.
    pub begins: Nanos,
    /// Members' messages in it.
    pub messages: u64,
}

/// See the module's head.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Load {
    /// By session: the client's sequence number of its last message.
    applied: Vec<u64>,
    /// The command that was counted last. A message behind a gap moves `applied` twice.
    counted: Seq,
    messages: u64,
    newest: Second,
    busiest: Second,
}

impl Load {
    /// Takes the next event. O(1).
    pub fn apply(&mut self, time: Nanos, Event { head, body }: &Event) {
        if head.session == NO_SESSION {
            return;
        }
        let slot = usize::from(head.session.0);
        self.applied.resize(self.applied.len().max(slot + 1), 0);
        let has_moved = std::mem::replace(&mut self.applied[slot], head.applied) < head.applied;
        let is_binding = matches!(body, EventBody::LoggedIn(_) | EventBody::SessionEnded(_));
        if !has_moved || is_binding || head.command == self.counted {
            return;
        }
        self.counted = head.command;
        let begins = Nanos(time.0 - time.0 % SECOND_NS);
        if begins != self.newest.begins {
            self.newest = Second { begins, messages: 0 };
        }
        self.messages += 1;
        self.newest.messages += 1;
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
