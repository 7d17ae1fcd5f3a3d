//! What a session of either protocol gets for one turn, and how it says that its connection has to end.

use super::arrivals::Arrivals;
use super::connection::Connection;
use super::seat::Context;
use super::uplink::Window;
use super::venue::Venue;
use crate::live::upstream::Decision;
use rialto_base::bucket::Bucket;
use rialto_base::types::Nanos;
use std::io;

/// Messages that a session takes in a turn at most, and those that it sends.
pub const MESSAGES_PER_TURN: usize = 32;

/// The rate of the messages that the gateway answers or drops by itself. The exchange limits all others.
pub fn own_pace() -> Bucket {
    Bucket::new(1_000, 1_000)
}

/// Who has ended a connection. Only after the client does cancel on disconnect act.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Blame {
    Client,
    Gateway,
}

/// Why a connection ends.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct End {
    pub why: String,
    pub blame: Blame,
    /// The client is told nothing more.
    pub is_silent: bool,
}

impl End {
    /// The client has gone or has to go.
    pub fn client(why: impl Into<String>) -> End {
        End { why: why.into(), blame: Blame::Client, is_silent: false }
    }

    /// The client may come back, here or on another host, and find its orders.
    pub fn gateway(why: impl Into<String>) -> End {
        End { blame: Blame::Gateway, ..End::client(why) }
    }

    /// As [`End::gateway`], and the client is not told.
    pub fn silent(why: impl Into<String>) -> End {
        End { is_silent: true, ..End::gateway(why) }
    }
}

impl From<io::Error> for End {
    /// Paths of the venue's files are not for clients.
    fn from(error: io::Error) -> End {
        End::silent(error.to_string())
    }
}

/// See the module's head.
pub struct Io<'a> {
    pub now: Nanos,
    /// The time of day.
    pub wall: Nanos,
    /// Since when the gateway has listened without a pause.
    pub awake_since: Nanos,
    pub venue: &'a Venue,
    /// From the client. The session cuts off what it has taken.
    pub input: &'a [u8],
    /// When the input has come.
    pub arrivals: &'a Arrivals,
    /// See [`Connection::bytes_after_exit`].
    pub bytes_after_exit: Option<usize>,
    /// Set by the session: the next message waits for a limit.
    pub is_limited: bool,
    /// No more input will come.
    pub is_closed: bool,
    /// To the client.
    pub output: &'a mut Vec<u8>,
    /// To the exchange.
    pub window: &'a mut Window,
}

impl<'a> Io<'a> {
    /// Reports wait in their spool while so much output waits for the client.
    pub const OUTPUT_BYTES: usize = 64 << 10;

    /// For a turn of `connection`.
    pub fn new(connection: &'a mut Connection, window: &'a mut Window, c: &Context<'a>) -> Io<'a> {
        let Connection { input, arrivals, output, is_closed, .. } = connection;
        Io {
            now: c.now,
            wall: c.wall,
            awake_since: c.awake_since,
            venue: c.venue,
            input,
            arrivals,
            bytes_after_exit: None,
            is_limited: false,
            is_closed: *is_closed,
            output,
            window,
        }
    }

    /// How long a client that was last `heard` then has been silent. A pause of the gateway is not its silence.
    pub fn silence_ns(&self, heard: Nanos) -> u64 {
        self.now.since(heard.max(self.awake_since))
    }

    /// True if the input has a cancel, a logout or the end of the connection.
    pub fn has_exit(&self) -> bool {
        self.bytes_after_exit.is_some_and(|after| self.input.len() > after)
    }

    fn waited_ns(&self) -> u64 {
        self.arrivals.waited_ns(self.input.len(), self.now)
    }

    /// What becomes of the message that the input begins with, if it has this OUCH letter. Nothing is decided while a datagram is under way.
    pub fn decide(&mut self, letter: u8) -> Option<Decision> {
        let (waited_ns, blocks_exit) = (self.waited_ns(), self.has_exit());
        let decision = self
            .window
            .has_space()
            .then(|| self.window.admission.decide(letter, waited_ns, blocks_exit));
        self.is_limited = decision == Some(Decision::Wait);
        decision
    }

    /// Gives the window the OUCH `message` that the input begins with. It is answered when `applied` reaches the result. `is_excess`:
    /// it is for the exchange to refuse.
    pub fn forward(&mut self, message: &[u8], is_excess: bool) -> u64 {
        self.window.push(message, self.waited_ns(), is_excess)
    }

    /// True while more reports may be added to the output.
    pub fn has_room(&self) -> bool {
        self.output.len() < Io::OUTPUT_BYTES
    }

    /// The result of a turn when the input has no whole message.
    pub fn at_end_of_input(&self) -> Result<bool, End> {
        match self.is_closed {
            true => {
                Err(End { is_silent: true, ..End::client("the client has closed the connection") })
            }
            false => Ok(false),
        }
    }
}
