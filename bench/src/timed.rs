//! An exchange alone, with the time of each command. For `auction` and `bounded`.

use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::*;
use rialto_exchange::Exchange;
use rialto_exchange::command::{Command, Login, MessageBody, MessageHead};
use rialto_exchange::event::{EVENT_BYTES_MAX, Event, EventBody, EventSink};
use rialto_exchange::genesis::Genesis;

/// The time at which a day begins, and that between two Ticks of a venue, ns.
pub const TICK_NS: u64 = 100_000_000;

/// Encodes each event as the log would, and counts.
#[derive(Default, Clone, Copy, PartialEq)]
pub struct Tally {
    pub events: u64,
    pub matches: u64,
    pub matched: u64,
    pub crossed: u64,
    pub rejected: u64,
}

impl EventSink for Tally {
    #[inline(always)]
    fn emit(&mut self, _time: Nanos, event: &Event) {
        let mut bytes = [0; EVENT_BYTES_MAX];
        event.encode(&mut bytes);
        std::hint::black_box(&bytes);
        self.events += 1;
        match &event.body {
            EventBody::Executed(executed) if executed.is_first() => {
                self.matches += 1;
                self.matched += u64::from(executed.quantity.0);
            }
            EventBody::Crossed(crossed) => self.crossed += crossed.volume,
            EventBody::Rejected(_) => self.rejected += 1,
            _ => {}
        }
    }
}

/// A day whose sessions are logged in.
pub struct Day {
    pub exchange: Exchange,
    pub tally: Tally,
    seq: u64,
    time: Nanos,
    /// Messages by session.
    sent: Vec<u32>,
    clock: SystemClock,
}

impl Day {
    /// Err: the values of `genesis` contradict each other.
    pub fn begin(genesis: &Genesis) -> Result<Day, String> {
        let exchange = Exchange::new(genesis).map_err(|error| error.to_string())?;
        let (tally, sent, clock) =
            (Tally::default(), vec![0; genesis.sessions.len()], SystemClock::new());
        let mut day = Day { exchange, tally, seq: 0, time: Nanos(TICK_NS), sent, clock };
        day.apply(&Command::Genesis(&genesis.encode()));
        for slot in (0..genesis.sessions.len() as u16).map(SessionSlot) {
            day.apply(&Command::Login(Login::plain(slot, 1, Nanos(1))));
        }
        Ok(day)
    }

    /// Returns the time that it took, ns.
    pub fn apply(&mut self, command: &Command<'_>) -> u64 {
        self.seq += 1;
        let begun = self.clock.now();
        self.exchange.apply(Seq(self.seq), self.time, command, &mut self.tally);
        self.clock.now().since(begun)
    }

    /// The next message of a session, made with its next reference. Returns the time that it took, ns.
    pub fn send(&mut self, session: SessionSlot, body: impl FnOnce(Urn) -> MessageBody) -> u64 {
        let sent = &mut self.sent[usize::from(session.0)];
        *sent += 1;
        let (client_seq, received, body) = (u64::from(*sent), self.time, body(Urn(*sent)));
        let head =
            MessageHead { session, verdict: 0, body: 0, generation: 1, client_seq, received };
        self.apply(&Command::Message(head, body))
    }

    /// The Continue commands that are wanted, after a command that took `first` ns. Returns the time of each, with that one.
    pub fn finish(&mut self, first: u64) -> Vec<u64> {
        let mut times = vec![first];
        while self.exchange.continue_wanted() {
            times.push(self.apply(&Command::Continue));
        }
        times
    }

    /// A Tick so much later, and the Continue commands that it needs. Returns the time of each.
    pub fn tick(&mut self, later_ns: u64) -> Vec<u64> {
        self.time = self.time.plus(later_ns);
        let first = self.apply(&Command::Tick);
        self.finish(first)
    }
}
