//! The one client of all benchmarks over a link: sends orders, finds the answers, notes the times.
//!
//! Consumes a [`Port`] and a server's address; produces an [`Outcome`] for each load. One thread, no allocation while it measures.
//! The library's `Session` repeats what is not answered, and keeps to an allowance: both would hide what is to be seen. Here an order
//! without an answer stays one. Must not know what serves.

use std::net::SocketAddrV4;
use std::ops::Range;

use rialto_base::agent::{PARK_NS_MAX, Parking, set_timer_slack};
use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::Nanos;
use rialto_base::types::units::{MS, SECOND, US};
use rialto_net::Port;

use super::flow::{Flow, Message};
use super::login;
use super::outcome::Outcome;
use super::seat::{Seat, answer, name, reports};
use super::stamps::{AtTheWire, Stamped};
use crate::launch::check_interrupt;
use crate::real::Rules;

/// Orders of a session that may be without an answer before the oldest is given up.
const REFERENCES: usize = 8_192;
/// Given up after this where every order must be answered: a stalled host is no loss.
pub const PATIENCE_NS: u64 = 10 * SECOND;
/// Datagrams that leave in one go when several are due.
const BURST_MAX: usize = 32;
/// Orders in a datagram of those that fill the book.
const BOOK_PACKED: usize = 25;
/// A client that sleeps looks for its last answers this often.
const LOOK_NS: u64 = 500 * US;
/// A shorter sleep would take longer than the wait.
const SLEEP_NS_MIN: u64 = 2 * US;

/// What a client does while nothing comes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Pacing {
    /// It spins.
    Spins,
    /// It gives its CPU to other threads that wait for it.
    Yields,
    /// On a schedule it sleeps until the next order is due. So it also finds answers only then.
    Sleeps,
    /// It waits in the kernel until an answer comes, or the next order is due.
    Waits,
}

/// Orders that leave on time, whatever the answers do.
#[derive(Clone, Copy)]
pub struct Schedule {
    /// Orders a second.
    pub rate: u64,
    /// Orders in each datagram. They are due together.
    pub packed: usize,
    pub orders: u64,
    /// The last answers are given up when nothing has come for so long.
    pub patience_ns: u64,
}

impl Schedule {
    /// So many single orders at `rate`, all of which must be answered.
    pub fn single(rate: u64, orders: u64) -> Schedule {
        Schedule { rate, packed: 1, orders, patience_ns: PATIENCE_NS }
    }
}

/// Some sessions on one port. They send in turn.
pub struct Client<P> {
    port: P,
    server: SocketAddrV4,
    clock: SystemClock,
    pacing: Pacing,
    parking: Parking,
    seats: Vec<Seat>,
    turn: usize,
    open: Open,
    last_answer: Nanos,
}

/// The orders without an answer, and what became of the others.
struct Open {
    /// When each was due, by session, reference and kind of answer; 0 = none waits.
    due: Vec<[Nanos; 2]>,
    count: u64,
    outcome: Outcome,
}

impl Open {
    /// Where the order is that this answer would end.
    #[inline]
    fn slot(&mut self, session: usize, (urn, cancels): (u32, usize)) -> &mut Nanos {
        &mut self.due[session * REFERENCES + urn as usize % REFERENCES][cancels]
    }

    #[inline]
    fn add(&mut self, session: usize, message: &Message, due: Nanos) {
        let slot = self.slot(session, (message.urn, usize::from(message.cancels)));
        let earlier = std::mem::replace(slot, due);
        (self.count, self.outcome.sent) = (self.count + 1, self.outcome.sent + 1);
        // Thousands were sent behind an order that still has the slot: it will not be answered.
        self.outcome.unanswered += u64::from(self.end(earlier, due));
    }

    /// Ends the order that was `due` then. False if there is none.
    #[inline]
    fn end(&mut self, due: Nanos, now: Nanos) -> bool {
        if due.0 != 0 {
            self.outcome.latency.saturating_record(now.since(due).max(1));
            self.count -= 1;
        }
        due.0 != 0
    }

    fn give_up(&mut self, now: Nanos) {
        for at in 0..if self.count > 0 { self.due.len() } else { 0 } {
            for due in std::mem::take(&mut self.due[at]) {
                self.outcome.unanswered += u64::from(self.end(due, now));
            }
        }
    }
}

impl<P: Port> Client<P> {
    /// Logs the first `sessions` in. `errand` is called while it waits.
    pub fn log_in(
        mut port: P,
        gateway: SocketAddrV4,
        sessions: u32,
        mut errand: impl FnMut(),
    ) -> Result<Client<P>, String> {
        let seats = login::seats(&mut port, gateway, &SystemClock::new(), sessions, || {
            errand();
            std::thread::yield_now();
        })?;
        Ok(Client::new(port, gateway, seats))
    }

    /// With the orders of these `sessions`, for a server or a port that needs no login. Their names count from 0.
    pub fn without_login(port: P, server: SocketAddrV4, sessions: Range<u32>) -> Client<P> {
        let seat = |(index, session)| Seat {
            token: name(index),
            sequence: 1,
            flow: Flow::new(session, 1),
            keys: None,
        };
        Client::new(port, server, (0..).zip(sessions).map(seat).collect())
    }

    fn new(port: P, server: SocketAddrV4, seats: Vec<Seat>) -> Client<P> {
        let due = vec![[Nanos(0); 2]; REFERENCES * seats.len()];
        Client {
            port,
            server,
            clock: SystemClock::new(),
            pacing: Pacing::Spins,
            parking: Parking::new(&[]),
            seats,
            turn: 0,
            open: Open { due, count: 0, outcome: Outcome::new() },
            last_answer: Nanos(0),
        }
    }

    /// The same with the orders for a venue with `rules`.
    pub fn following(mut self, rules: Rules) -> Client<P> {
        self.seats.iter_mut().for_each(|seat| seat.flow.follow(rules));
        self
    }

    /// The same with another way to wait, on the calling thread.
    pub fn paced(self, pacing: Pacing) -> Client<P> {
        set_timer_slack(PARK_NS_MAX);
        let wakes = self.port.poll_fd().filter(|_| pacing == Pacing::Waits);
        Client { pacing, parking: Parking::new(wakes.as_slice()), ..self }
    }

    pub fn port(&mut self) -> &mut P {
        &mut self.port
    }

    /// Gives up what has no answer, and returns what came about since the last call. That began at `start`.
    fn take_outcome(&mut self, start: Nanos) -> Outcome {
        self.open.give_up(self.clock.now());
        let outcome = std::mem::replace(&mut self.open.outcome, Outcome::new());
        Outcome { elapsed_ns: self.last_answer.since(start), ..outcome }
    }

    /// Sends the next `count` messages of the session whose turn it is, as one datagram.
    #[inline]
    fn send(&mut self, count: usize, due: Nanos, next: impl Fn(&mut Flow) -> Message) {
        let Client { port, server, seats, turn, open, .. } = self;
        let session = *turn;
        *turn = if session + 1 == seats.len() { 0 } else { session + 1 };
        port.send(*server, |out| {
            seats[session].write(out, count, |flow| {
                let message = next(flow);
                open.add(session, &message, due);
                message
            })
        });
    }

    /// Hands over what was sent, also what the host had no room for before. Then takes what has come, and returns how much.
    #[inline]
    fn poll(&mut self) -> usize {
        let Client { port, seats, clock, open, last_answer, .. } = self;
        port.flush();
        let received = port.receive(|bytes, _| {
            let Some((session, blocks)) = reports(seats, bytes) else { return };
            let now = clock.now();
            for block in blocks {
                let due = answer(block).map(|order| std::mem::take(open.slot(session, order)));
                if due.is_some_and(|due| open.end(due, now)) {
                    open.outcome.refused += u64::from(block[0] == b'J');
                    *last_answer = now;
                }
                open.outcome.refused += u64::from(block.first() == Some(&b'N'));
            }
        });
        if received == 0 && self.pacing == Pacing::Yields {
            std::thread::yield_now();
        }
        received
    }

    /// Polls until at most so many orders have no answer, for `patience_ns` at most.
    #[inline]
    fn await_open(&mut self, count_max: u64, since: Nanos, patience_ns: u64) {
        while self.open.count > count_max {
            if self.poll() > 0 {
                continue;
            }
            if self.clock.now().since(since) > patience_ns {
                return self.open.give_up(self.clock.now());
            }
            if self.pacing == Pacing::Waits {
                self.parking.wait(PARK_NS_MAX);
            }
        }
    }

    /// One order in flight for `for_ns`: the next leaves when the last is answered, or given up after `patience_ns`.
    pub fn one_in_flight(&mut self, for_ns: u64, patience_ns: u64) -> Outcome {
        let start = self.clock.now();
        while let due = self.clock.now()
            && due.since(start) < for_ns
        {
            self.send(1, due, Flow::next);
            self.await_open(0, due, patience_ns);
        }
        self.take_outcome(start)
    }

    /// Sends on a schedule. A round trip begins when its order is due.
    pub fn open_loop(&mut self, schedule: Schedule) -> Result<Outcome, String> {
        let Schedule { rate, packed, orders, patience_ns } = schedule;
        let datagrams = orders.div_ceil(packed as u64);
        let step = u128::from(packed as u64 * SECOND);
        let start = self.clock.now().plus(MS);
        let due = |i: u64| start.plus((u128::from(i) * step / u128::from(rate)) as u64);
        let (mut sent, mut next) = (0, due(0));
        loop {
            check_interrupt()?;
            let (now, last) = (self.clock.now(), datagrams.min(sent + BURST_MAX as u64));
            while next <= now && sent < last {
                self.send(packed, next, Flow::next);
                self.open.outcome.lateness.saturating_record(now.since(next).max(1));
                sent += 1;
                next = due(sent);
            }
            if self.poll() > 0 {
                continue;
            }
            let is_silent = now.since(self.last_answer.max(next)) > patience_ns;
            if sent == datagrams && (self.open.count == 0 || is_silent) {
                return Ok(self.take_outcome(start));
            }
            if matches!(self.pacing, Pacing::Sleeps | Pacing::Waits) {
                self.sleep_until(if sent < datagrams { next } else { now.plus(LOOK_NS) });
            }
        }
    }

    fn sleep_until(&mut self, due: Nanos) {
        let left_ns = due.since(self.clock.now());
        if left_ns >= SLEEP_NS_MIN {
            self.parking.wait(left_ns);
        }
    }

    /// Sends `orders` now, each in a datagram of its own, and reads nothing.
    pub fn send_singly(&mut self, orders: usize) {
        let due = self.clock.now();
        (0..orders).for_each(|_| self.send(1, due, Flow::next));
        self.port.flush();
    }

    /// Waits for the answers to all that was sent, for `patience_ns` at most.
    pub fn await_answers(&mut self, patience_ns: u64) -> Outcome {
        let start = self.clock.now();
        self.await_open(0, start, patience_ns);
        self.take_outcome(start)
    }

    /// Puts `orders` into the book that stay there, a few datagrams in flight. Err: some were not accepted.
    pub fn fill_book(&mut self, orders: u64) -> Result<(), String> {
        let start = self.clock.now();
        for _ in 0..orders.div_ceil(BOOK_PACKED as u64) {
            self.send(BOOK_PACKED, self.clock.now(), Flow::deep);
            self.port.flush();
            self.await_open(8 * BOOK_PACKED as u64, start, 6 * PATIENCE_NS);
        }
        match self.await_answers(PATIENCE_NS) {
            outcome if outcome.lost() == 0 => Ok(()),
            Outcome { sent, unanswered, refused, .. } => Err(format!(
                "of {sent} orders for the book {unanswered} have no answer and {refused} were refused"
            )),
        }
    }
}

impl Client<Stamped> {
    /// As [`Client::open_loop`], but a round trip runs from the kernel's stamp of the order to that of its answer. So the client's
    /// own pauses are not in it.
    pub fn open_loop_at_the_wire(&mut self, schedule: Schedule) -> Result<Outcome, String> {
        let outcome = self.open_loop(schedule)?;
        let AtTheWire { latency, unstamped } = self.port.last(outcome.sent as usize);
        if unstamped > 0 {
            eprintln!(
                "the client's clock stands in for {unstamped} time stamps that the kernel did not give"
            );
        }
        Ok(Outcome { latency, ..outcome })
    }
}
