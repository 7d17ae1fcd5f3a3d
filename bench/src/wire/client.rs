//! The client of every row: encodes orders, finds the answers, notes the times.
//!
//! Consumes a [`Port`] (kernel or AF_XDP) and a server's address; produces latencies and what became
//! of every order. One thread, no allocation while it measures, nothing is sent twice: an order
//! without an answer stays one. Must not know what serves.

use hdrhistogram::Histogram;
use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::{Nanos, SessionName};
use rialto_base::wire::mold::{self, Blocks, Header, PacketBuilder};
use rialto_base::wire::session::{PacketKeys, open_packet, seal_packet};
use rialto_net::Port;
use std::net::SocketAddrV4;
use std::time::Duration;

use super::flow::{Flow, Message};
use super::place::check_interrupt;
use super::switches::stolen_ms;
use super::timeline::{Order, Timeline};
use crate::runner::Format::{Time, Whole};
use crate::runner::{Quantile, Record, histogram};

/// Orders of a session that may be without an answer before the oldest is given up.
const REFERENCES: usize = 8_192;
/// Given up after this where every order must be answered: a stalled host is no loss.
pub const PATIENCE_NS: u64 = 10_000_000_000;
/// Given up after this where a row may lose orders.
pub const SILENCE_NS: u64 = 100_000_000;
/// A rate counts as reached when this share of it was answered in time.
pub const REACHED: f64 = 0.99;
/// Datagrams that leave in one go when several are due.
const BURST_MAX: usize = 32;

/// With [`Pacing::Rests`], orders are sent for so long, and a rest is as long. The kernel stops a thread with a priority that
/// runs for 950 ms of a second.
const REST_NS: u64 = 200_000_000;
/// A rest ends so long before the next order is due.
const WAKE_NS: u64 = 500_000;
/// A shorter sleep would take longer than the wait.
const SLEEP_NS_MIN: u64 = 2_000;

/// What a client does between the orders of a schedule.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Pacing {
    /// It spins.
    Spins,
    /// It spins, but the schedule has rests in half of its time, and it sleeps in them.
    Rests,
    /// It sleeps until the next order is due. So it also finds answers only then.
    Sleeps,
}

impl Pacing {
    /// The orders of a schedule that takes `ms` with its rests.
    pub fn orders(self, rate: u64, ms: u64) -> u64 {
        rate * ms / if self == Pacing::Rests { 2_000 } else { 1_000 }
    }

    /// When an order is due that would be due `ns` after the first one without rests.
    fn with_rests(self, ns: u64) -> u64 {
        if self == Pacing::Rests { ns + ns / REST_NS * REST_NS } else { ns }
    }

    /// How long a client sleeps whose next order is due in `left_ns`. `waiting` orders have no answer yet.
    fn sleep_ns(self, left_ns: u64, waiting: u64) -> u64 {
        match self {
            Pacing::Rests if waiting == 0 => left_ns.saturating_sub(WAKE_NS),
            Pacing::Spins | Pacing::Rests => 0,
            Pacing::Sleeps => left_ns,
        }
    }
}

/// What became of the orders of one part.
pub struct Outcome {
    /// From the time an order was due until its answer was found, ns. What was never answered is in
    /// it with the time that was waited.
    pub latency: Histogram<u64>,
    /// From the time a datagram was due until it was handed over, ns: the generator's own part.
    pub lateness: Histogram<u64>,
    /// Orders sent.
    pub sent: u64,
    /// Of these, never answered.
    pub unanswered: u64,
    /// Answered by a Rejected.
    pub rejected: u64,
    /// Executions reported.
    pub executed: u64,
    /// Messages that a NotApplied covered.
    pub not_applied: u64,
    /// From the first order's due time to the last answer.
    pub elapsed_ns: u64,
    /// Time that the hypervisor kept from this machine's CPUs during a schedule, ms.
    pub stolen_ms: u64,
    /// Each order by itself, after [`Client::keep_timeline`]. [`Outcome::add`] leaves it out.
    pub timeline: Option<Box<Timeline>>,
}

impl Outcome {
    /// Nothing yet.
    pub fn new() -> Outcome {
        Outcome {
            latency: histogram(),
            lateness: histogram(),
            sent: 0,
            unanswered: 0,
            rejected: 0,
            executed: 0,
            not_applied: 0,
            elapsed_ns: 0,
            stolen_ms: 0,
            timeline: None,
        }
    }

    /// An order that was `due` is answered or given up.
    #[inline]
    fn record(&mut self, due: Nanos, now: Nanos) {
        let latency_ns = now.since(due).max(1);
        self.latency.saturating_record(latency_ns);
        if let Some(timeline) = &mut self.timeline {
            timeline.orders.push(Order { due: due.0, latency_ns });
        }
    }

    /// The client has read its clock.
    #[inline]
    fn look(&mut self, now: Nanos) {
        if let Some(timeline) = &mut self.timeline {
            timeline.look(now);
        }
    }

    /// Orders answered a second.
    pub fn rate(&self) -> f64 {
        (self.sent - self.unanswered) as f64 * 1e9 / self.elapsed_ns.max(1) as f64
    }

    /// A quantile of the latencies, ns.
    pub fn ns(&self, quantile: Quantile) -> f64 {
        quantile.of(&self.latency) as f64
    }

    /// Orders that were not answered, were rejected, or were not applied.
    pub fn lost(&self) -> u64 {
        self.unanswered + self.rejected + self.not_applied
    }

    /// True if every order was accepted, and nearly at `rate` a second.
    pub fn holds(&self, rate: u64) -> bool {
        self.lost() == 0 && self.rate() >= REACHED * rate as f64
    }

    /// A record with the figures that say how far the latencies can be trusted.
    pub fn summary(&self, name: impl Into<String>) -> Record {
        Record::new(name).count("orders", self.sent).count("unanswered", self.unanswered).figure(
            "sent_late_p99",
            "sent late p99",
            Time,
            Quantile::P99.of(&self.lateness),
        )
    }

    /// The [summary](Outcome::summary), the rate, and these quantiles of the latencies.
    pub fn details(&self, name: impl Into<String>, quantiles: &[Quantile]) -> Record {
        self.summary(name)
            .count("rejected", self.rejected)
            .figure("answered_per_second", "answered/s", Whole, self.rate().round())
            .quantiles(quantiles, Time, |quantile| quantile.of(&self.latency))
            .field("samples", self.latency.len())
            .field("executions", self.executed)
    }

    /// Adds another round of the same part.
    pub fn add(&mut self, other: &Outcome) {
        // Same bounds: cannot fail.
        let _ = self.latency.add(&other.latency);
        let _ = self.lateness.add(&other.lateness);
        self.sent += other.sent;
        self.unanswered += other.unanswered;
        self.rejected += other.rejected;
        self.executed += other.executed;
        self.not_applied += other.not_applied;
        self.elapsed_ns += other.elapsed_ns;
        self.stolen_ms += other.stolen_ms;
    }
}

/// One session: names, numbers, script, and the times at which its open orders were due.
pub struct Seat {
    /// Session name of what it sends.
    pub token: SessionName,
    /// Number of its next message.
    pub sequence: u64,
    /// Its script.
    pub flow: Flow,
    /// Of the packet MAC. `None` where nobody logs in.
    keys: Option<PacketKeys>,
    /// By reference and kind of answer; 0 = none waits.
    due: Box<[[Nanos; 2]]>,
}

impl Seat {
    /// A session that goes on at `sequence`.
    pub fn new(token: SessionName, sequence: u64, flow: Flow) -> Seat {
        Seat { token, sequence, flow, keys: None, due: vec![[Nanos(0); 2]; REFERENCES].into() }
    }

    /// The same with the packet MAC.
    pub fn signing_with(self, keys: PacketKeys) -> Seat {
        Seat { keys: Some(keys), ..self }
    }

    /// Signs the first `len` bytes of `out`. Returns the datagram's length.
    #[inline]
    pub fn seal(&self, out: &mut [u8], len: usize) -> usize {
        self.keys.as_ref().map_or(len, |keys| seal_packet(&keys.client, out, len))
    }
}

/// The session and the reports of a datagram. `None`: it has none, is for none of `seats`, or has a wrong packet MAC.
#[inline]
pub fn reports<'a>(seats: &[Seat], datagram: &'a [u8]) -> Option<(usize, Blocks<'a>)> {
    let session = session_of(&Header::read(datagram).filter(|head| head.sequence > 0)?.session);
    let opened = match &seats.get(session)?.keys {
        Some(keys) => open_packet(&keys.server, datagram)?,
        None => datagram,
    };
    match mold::parse(opened) {
        Ok((_, mold::Packet::Messages(blocks))) => Some((session, blocks)),
        _ => None,
    }
}

/// Session name of `session` where nobody logs in; also how reports name it.
pub fn name(session: u32) -> SessionName {
    SessionName::new(&format!("W{session:05}")).unwrap_or_default()
}

/// Session that a name belongs to: five digits behind a letter.
#[inline]
pub fn session_of(name: &SessionName) -> usize {
    name.0[1..6].iter().fold(0, |n, digit| n * 10 + usize::from(digit.wrapping_sub(b'0')))
}

/// See the module's head.
pub struct Client<P> {
    port: P,
    server: SocketAddrV4,
    clock: SystemClock,
    seats: Vec<Seat>,
    turn: usize,
    waiting: u64,
    out: Outcome,
    last_answer: Nanos,
    pacing: Pacing,
}

/// Letter, and where the reference stands, of what answers an order: our own order when the server
/// is an echo, else a report.
#[inline]
pub fn answer(block: &[u8]) -> Option<(u32, usize)> {
    let (at, cancels) = match block.first()? {
        b'A' | b'J' => (9, 0),
        b'C' => (9, 1),
        b'O' => (1, 0),
        b'X' => (1, 1),
        _ => return None,
    };
    let urn = block.get(at..at + 4)?.first_chunk()?;
    Some((u32::from_be_bytes(*urn), cancels))
}

impl<P: Port> Client<P> {
    /// A client whose sessions are ready.
    pub fn new(port: P, server: SocketAddrV4, clock: SystemClock, seats: Vec<Seat>) -> Client<P> {
        let (turn, waiting, last_answer) = (0, 0, Nanos(0));
        let (out, pacing) = (Outcome::new(), Pacing::Spins);
        Client { port, server, clock, seats, turn, waiting, out, last_answer, pacing }
    }

    /// How it waits in each later [`Client::open_loop`].
    pub fn pace(&mut self, pacing: Pacing) {
        self.pacing = pacing;
    }

    /// The next [`Client::open_loop`], of at most `orders`, has an [`Outcome::timeline`].
    pub fn keep_timeline(&mut self, orders: usize) {
        self.out.timeline = Some(Box::new(Timeline::new(orders, &self.clock)));
    }

    /// What came about since the last call.
    fn take_outcome(&mut self) -> Outcome {
        std::mem::replace(&mut self.out, Outcome::new())
    }

    /// Sends the next `count` messages of the session whose turn it is, as one datagram.
    #[inline]
    fn send(&mut self, count: usize, due: Nanos, next: impl Fn(&mut Flow) -> Message) {
        let Client { port, server, seats, turn, waiting, out, .. } = self;
        let count_of_seats = seats.len();
        let seat = &mut seats[*turn];
        *turn = if *turn + 1 == count_of_seats { 0 } else { *turn + 1 };
        port.send(*server, |buffer| {
            let mut packet = PacketBuilder::new(&mut *buffer, seat.token, seat.sequence);
            for _ in 0..count {
                let message = next(&mut seat.flow);
                // Whoever asks for a count has seen that as many fit.
                message.push(&mut packet);
                let place = message.urn as usize % REFERENCES;
                let slot = &mut seat.due[place][usize::from(message.cancels)];
                if slot.0 != 0 {
                    // Thousands were answered or sent behind it: it will not be answered.
                    out.unanswered += 1;
                    out.record(*slot, due);
                    *waiting -= 1;
                }
                *slot = due;
            }
            seat.sequence += u64::from(packet.count());
            *waiting += u64::from(packet.count());
            out.sent += u64::from(packet.count());
            let len = packet.finish();
            seat.seal(buffer, len)
        });
    }

    /// Takes what has come.
    #[inline]
    fn receive(&mut self) -> usize {
        let Client { port, seats, clock, waiting, out, last_answer, .. } = self;
        port.receive(|bytes, _| {
            let Some((session, blocks)) = reports(seats, bytes) else { return };
            let seat = &mut seats[session];
            let now = clock.now();
            out.look(now);
            for block in blocks {
                let Some((urn, cancels)) = answer(block) else {
                    match block.first() {
                        Some(b'E') => out.executed += 1,
                        Some(b'N') => out.not_applied += 1,
                        _ => {}
                    }
                    continue;
                };
                let slot = &mut seat.due[urn as usize % REFERENCES][cancels];
                if slot.0 == 0 {
                    continue;
                }
                out.record(*slot, now);
                out.rejected += u64::from(block.first() == Some(&b'J'));
                *slot = Nanos(0);
                *waiting -= 1;
                *last_answer = now;
            }
        })
    }

    /// Gives up what has no answer.
    fn give_up(&mut self) {
        let now = self.clock.now();
        for slot in self.seats.iter_mut().flat_map(|s| s.due.iter_mut().flatten()) {
            if slot.0 != 0 {
                self.out.unanswered += 1;
                self.out.record(*slot, now);
                *slot = Nanos(0);
            }
        }
        self.waiting = 0;
    }

    /// One order in flight for `for_ns`: the next leaves when the last is answered, or given up after
    /// `patience_ns`.
    pub fn one_in_flight(&mut self, for_ns: u64, patience_ns: u64) -> Outcome {
        let start = self.clock.now();
        self.last_answer = start;
        loop {
            let due = self.clock.now();
            if due.since(start) >= for_ns {
                break;
            }
            self.send(1, due, Flow::next);
            self.port.flush();
            while self.waiting > 0 {
                let received = self.receive();
                self.port.flush();
                if received == 0 && self.clock.now().since(due) > patience_ns {
                    self.give_up();
                }
            }
        }
        self.out.elapsed_ns = self.last_answer.since(start);
        self.take_outcome()
    }

    /// `orders` on a schedule of `rate` a second, `packed` in each datagram and due together,
    /// whatever the answers do. Given up when nothing has come for `patience_ns` after the last left.
    pub fn open_loop(
        &mut self,
        rate: u64,
        packed: usize,
        orders: u64,
        patience_ns: u64,
    ) -> Result<Outcome, String> {
        let datagrams = orders.div_ceil(packed as u64);
        let step = u128::from(packed as u64) * 1_000_000_000;
        let stolen = stolen_ms();
        let start = self.clock.now().plus(1_000_000);
        let pacing = self.pacing;
        let due = |i: u64| {
            start.plus(pacing.with_rests((u128::from(i) * step / u128::from(rate)) as u64))
        };
        self.last_answer = start;
        let (mut sent, mut next) = (0, due(0));
        loop {
            check_interrupt()?;
            let now = self.clock.now();
            self.out.look(now);
            let mut burst = 0;
            while next <= now && sent < datagrams && burst < BURST_MAX {
                self.send(packed, next, Flow::next);
                self.out.lateness.saturating_record(now.since(next).max(1));
                if let Some(timeline) = &mut self.out.timeline {
                    timeline.send(next, now);
                }
                sent += 1;
                burst += 1;
                next = due(sent);
            }
            // Also without anything new: what the host had no room for leaves later.
            self.port.flush();
            let received = self.receive();
            if received == 0 && pacing != Pacing::Spins {
                self.sleep(if sent < datagrams { next } else { now.plus(WAKE_NS) });
            }
            if sent == datagrams && received == 0 {
                let since = self.last_answer.max(next);
                if self.waiting == 0 || now.since(since) > patience_ns {
                    break;
                }
            }
        }
        self.give_up();
        if let Some(timeline) = &mut self.out.timeline {
            timeline.finish(&self.clock);
        }
        self.out.elapsed_ns = self.last_answer.since(start);
        self.out.stolen_ms = stolen_ms().saturating_sub(stolen);
        Ok(self.take_outcome())
    }

    /// Sleeps for as much of the time until `due` as its pacing allows.
    fn sleep(&mut self, due: Nanos) {
        let now = self.clock.now();
        let sleep_ns = self.pacing.sleep_ns(due.since(now), self.waiting);
        if sleep_ns >= SLEEP_NS_MIN {
            if let Some(timeline) = &mut self.out.timeline {
                timeline.sleep(now, now.plus(sleep_ns));
            }
            std::thread::sleep(Duration::from_nanos(sleep_ns));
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
        let begun = self.clock.now();
        while self.waiting > 0 && self.clock.now().since(begun) < patience_ns {
            self.receive();
            self.port.flush();
        }
        self.give_up();
        self.take_outcome()
    }

    /// Puts `orders` into the book that stay there, a few datagrams in flight. Err: some were not
    /// accepted.
    pub fn fill_book(&mut self, orders: u64, packed: usize) -> Result<(), String> {
        for _ in 0..orders.div_ceil(packed as u64) {
            let due = self.clock.now();
            self.send(packed, due, Flow::deep);
            self.port.flush();
            while self.waiting > 8 * packed as u64 {
                self.receive();
                self.port.flush();
                if self.clock.now().since(due) > PATIENCE_NS {
                    break;
                }
            }
        }
        let out = self.await_answers(PATIENCE_NS);
        match (out.unanswered, out.rejected) {
            (0, 0) => Ok(()),
            (lost, rejected) => Err(format!(
                "of {} orders for the book {lost} have no answer and {rejected} were rejected",
                out.sent
            )),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rest_follows_each_200_ms_of_orders_and_begins_with_the_last_answer() {
        let due_ms =
            [0, 199, 200, 400].map(|ms| Pacing::Rests.with_rests(ms * 1_000_000) / 1_000_000);
        assert_eq!(due_ms, [0, 199, 400, 800]);
        assert_eq!(Pacing::Rests.orders(43_000, 2_000), 43_000);
        assert_eq!(Pacing::Rests.sleep_ns(23_000, 0), 0);
        assert_eq!(Pacing::Rests.sleep_ns(REST_NS, 1), 0);
        assert_eq!(Pacing::Rests.sleep_ns(REST_NS, 0), REST_NS - WAKE_NS);
    }
}
