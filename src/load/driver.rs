//! The driver's sessions: turns rows of a flow into messages, and counts and times their answers.

use super::feed::{DayName, Seen, day_of};
use super::orders::{Name, Orders};
use super::{Timing, Wrong};
use crate::flow::{FlowCommand, FlowOp};
use rialto_base::agent::Agent;
use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::*;
use rialto_base::wire::ouch::{Cancel, Instructions, Report};
use rialto_base::wire::session::RefusedCode;
use rialto_client::broker::*;
use rialto_client::subscriber::FeedHandler;
use rialto_client::{Error, Order};
use rialto_client::{Event, Session, Update};
use rialto_net::xdp::Errand;
use rialto_net::{AnyPort, Port, UdpPort};
use std::collections::{BTreeMap, VecDeque};

/// Why a run cannot go on. The text says what to do.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct LoadError(pub(super) String);

impl From<LoadError> for String {
    fn from(error: LoadError) -> String {
        error.0
    }
}

/// A message as it was sent.
#[derive(Clone, Copy, Debug)]
pub enum Message {
    /// A new order.
    Enter(NewOrder),
    /// A cancel of all or some shares.
    Cancel(Cancel),
}

/// What a caller does beside the driver. `seat` is the index of a session.
#[allow(unused_variables)]
pub trait Observer {
    /// May change a new order before it is sent, and returns its instructions.
    fn choose(&mut self, seat: usize, row: &FlowCommand, order: &mut NewOrder) -> Instructions {
        Instructions::default()
    }

    /// The library has taken the message of `row`.
    fn on_sent(&mut self, seat: usize, row: &FlowCommand, sent: Sent, message: &Message) {}

    /// Every event of the library.
    fn on_event(&mut self, seat: usize, event: &Event, now: Nanos) {}
}

impl Observer for () {}

/// What was sent, and what came of it.
#[derive(Clone, Copy, Default, Debug)]
pub struct Tally {
    /// Messages sent, each counted once.
    pub sent: u64,
    /// Answered: accepted, or applied.
    pub acks: u64,
    /// Answered with Rejected.
    pub rejects: u64,
    /// Answered with NotApplied, or not applied because the day ended.
    pub not_applied: u64,
    /// Executed reports received.
    pub executions: u64,
    /// Messages sent more than once.
    pub repeated: u64,
    /// Rows that were not sent: between two days, or cancels of an order that is not known.
    pub skipped: u64,
}

impl Tally {
    /// Messages with an answer.
    pub fn answered(&self) -> u64 {
        self.acks + self.rejects + self.not_applied
    }
}

/// A message that is not settled.
struct Pending {
    sequence: u64,
    due: Nanos,
    /// A cancel is answered by its report. It is settled later.
    is_answered: bool,
}

/// What the driver knows of one session.
#[derive(Default)]
struct Seat {
    pending: VecDeque<Pending>,
    /// `None` before the first login, and between two days.
    day: Option<DayName>,
    /// The driver's first order of the day. Reports about earlier ones are another program's.
    first_urn: Option<Urn>,
    /// The order that the last Rejected named: it is settled right after it.
    rejected: Urn,
    has_ended: bool,
    /// The name of its last login's session.
    name: SessionName,
    is_displaced: bool,
}

/// All that the events of the sessions change.
pub(super) struct Books {
    pub tally: Tally,
    pub timing: Timing,
    pub orders: Orders,
    pub seen: Option<Seen>,
    /// Acknowledged orders that the venue no longer has.
    pub lost: Wrong,
    /// Rejected orders by reason.
    pub reasons: BTreeMap<u16, u64>,
    /// Messages without an answer.
    pub waiting: u64,
}

/// Sends a flow over some sessions of one venue. An order's number in the flow chooses its session.
pub struct Driver<O, P = AnyPort> {
    /// The caller's part.
    pub observer: O,
    /// True if the venue needs this CPU too: without work the driver then always sleeps, which adds some 100 us.
    pub shares_cpu: bool,
    pub(super) clock: SystemClock,
    pub(super) books: Books,
    pub(super) feed: Option<FeedHandler<UdpPort>>,
    brokers: Vec<Session<P>>,
    users: Vec<User>,
    seats: Vec<Seat>,
    symbols: Vec<Symbol>,
    /// With AF_XDP, and when it is next due.
    errand: Option<(Errand, Nanos)>,
}

impl<O: Observer, P: Port> Driver<O, P> {
    /// The sessions must be relays. `symbols`: by their index in the flow. Nothing is sent before the first poll. Err: a session's settings are wrong.
    pub fn new(
        sessions: Vec<(BrokerConfig, P)>,
        symbols: Vec<Symbol>,
        clock: SystemClock,
        observer: O,
    ) -> Result<Driver<O, P>, LoadError> {
        let users = sessions.iter().map(|(config, _)| config.user).collect();
        let seats = sessions.iter().map(|_| Seat::default()).collect();
        let brokers = sessions.into_iter().map(|(config, port)| {
            Session::new(BrokerConfig { keep_unsettled: true, ..config }, port)
        });
        let brokers =
            brokers.collect::<Result<_, _>>().map_err(|error| LoadError(error.to_string()))?;
        let (tally, orders, lost, reasons) = Default::default();
        let timing = Timing::new(clock.now());
        let books = Books { tally, timing, orders, seen: None, lost, reasons, waiting: 0 };
        Ok(Driver {
            observer,
            shares_cpu: false,
            clock,
            books,
            feed: None,
            brokers,
            users,
            seats,
            symbols,
            errand: None,
        })
    }

    /// Compares the reports with `feed` from now on. It must begin at the first packet that it hears.
    pub fn listen(&mut self, feed: FeedHandler<UdpPort>) {
        (self.feed, self.books.seen) = (Some(feed), Some(Seen::default()));
    }

    /// The sessions' ports are those of a NIC with this errand.
    pub fn set_errand(&mut self, errand: Errand) {
        self.errand = Some((errand, Nanos(0)));
    }

    /// The sessions, in the order in which they were given.
    pub fn brokers(&mut self) -> &mut [Session<P>] {
        &mut self.brokers
    }

    /// The counts so far.
    pub fn tally(&self) -> Tally {
        self.books.tally
    }

    /// The times so far.
    pub fn timing(&self) -> &Timing {
        &self.books.timing
    }

    /// Messages that are not settled.
    pub fn unsettled(&self) -> usize {
        self.seats.iter().map(|seat| seat.pending.len()).sum()
    }

    /// Why a session is not logged in; `None` if all are.
    pub(super) fn absent(&self) -> Option<String> {
        let absent = (0..self.brokers.len()).filter(|at| !self.brokers[*at].is_bound());
        let at = absent.min_by_key(|at| !is_locked_out(&self.brokers[*at]))?;
        let (user, gateway) = (self.users[at], self.brokers[at].gateway());
        Some(match self.brokers[at].refusal() {
            Some((_, why)) => format!("the login of {user} was refused: {}", refusal_text(why)),
            None => format!(
                "no answer from {gateway}. Check that the venue runs there, and that no firewall blocks UDP"
            ),
        })
    }

    /// True if the venue does not accept the key or the address of a session. Waiting does not help then.
    pub(super) fn is_locked_out(&self) -> bool {
        self.brokers.iter().any(is_locked_out)
    }

    /// True when every session has all reports of a day that is over.
    pub fn has_ended(&self) -> bool {
        self.seats.iter().all(|seat| seat.has_ended)
    }

    /// Begins to log in to the next day.
    pub fn next_day(&mut self) {
        self.seats.iter_mut().for_each(|seat| seat.has_ended = false);
        self.brokers.iter_mut().for_each(Session::login);
    }

    /// Gives the library the message of `row`, which was `due` then. False: its session has no room, so try again after
    /// a poll.
    pub(super) fn send(&mut self, row: &FlowCommand, due: Nanos) -> Result<bool, LoadError> {
        let Driver { brokers, books, seats, observer, .. } = self;
        let found = match row.op {
            FlowOp::New | FlowOp::Immediate => None,
            FlowOp::Cancel | FlowOp::Reduce => match books.orders.find(row.order_id) {
                None => return Ok(books.skip()),
                found => found,
            },
        };
        let seat =
            found.map_or((row.order_id % seats.len() as u64) as usize, |(name, _)| name.seat);
        let broker = &mut brokers[seat];
        // The library would keep the message, and give it up at the next day's login.
        if seats[seat].day.is_none() {
            return Ok(books.skip());
        } else if found.map_or(broker.free(), |_| broker.free_for_cancels()) == 0 {
            return Ok(false);
        }
        let sent = match found {
            None => {
                let symbol = self.symbols[usize::from(row.symbol)];
                let (rests, mut order) = (
                    row.op == FlowOp::New,
                    NewOrder::limit(row.side, symbol, row.quantity, row.price),
                );
                order.tif = if rests { TimeInForce::Day } else { TimeInForce::Immediate };
                let instructions = observer.choose(seat, row, &mut order);
                let is_plain = instructions == Instructions::default();
                let sent = broker.send(&Order::of_parts(order, instructions));
                sent.map(|sent| {
                    seats[seat].first_urn.get_or_insert(sent.urn);
                    let (name, id) = (Name { seat, urn: sent.urn }, rests.then_some(row.order_id));
                    books.orders.enter(
                        name,
                        id,
                        (order.price, order.quantity.0),
                        rests && is_plain,
                    );
                    (sent, Message::Enter(order))
                })
            }
            Some((name, total)) => {
                let left =
                    if row.op == FlowOp::Cancel { 0 } else { total.saturating_sub(row.quantity.0) };
                let cancel = Cancel::new(name.urn, Quantity(left));
                broker.send(cancel).map(|sent| {
                    books.orders.cancel(name, row.order_id, left, sent.sequence);
                    (sent, Message::Cancel(cancel))
                })
            }
        };
        let user = self.users[seat];
        match sent {
            Ok((sent, message)) => {
                observer.on_sent(seat, row, sent, &message);
                seats[seat].pending.push_back(Pending {
                    sequence: sent.sequence,
                    due,
                    is_answered: false,
                });
                (books.tally.sent, books.waiting) = (books.tally.sent + 1, books.waiting + 1);
                Ok(true)
            }
            Err(_) if seats[seat].is_displaced => {
                Err(LoadError(format!("another program has logged in as {user}")))
            }
            Err(Error::NotReady(_)) if broker.next_urn().is_some() => Ok(books.skip()),
            Err(error) => Err(LoadError(format!("{user} cannot send: {error}"))),
        }
    }

    /// Hands what was sent to the network.
    pub(super) fn flush(&mut self) {
        let now = self.clock.now();
        self.brokers.iter_mut().for_each(|broker| broker.flush(now));
    }

    /// Takes what has arrived, and sends what is due. Returns the number of datagrams.
    pub fn poll(&mut self) -> usize {
        let Driver { brokers, seats, books, observer, clock, .. } = self;
        let mut work = 0;
        for (index, (broker, seat)) in brokers.iter_mut().zip(seats).enumerate() {
            let now = clock.now();
            work += broker.poll(now, |event| {
                observer.on_event(index, &event, now);
                books.on_event(index, seat, &event, now);
            });
        }
        let now = clock.now();
        match books.waiting {
            0 => books.timing.end_silence(),
            _ => books.timing.on_wait(now),
        }
        if let Some((errand, due)) = self.errand.as_mut().filter(|(_, due)| now >= *due) {
            *due = now.plus(1_000_000);
            errand.duty_cycle(now);
        }
        work + self
            .feed
            .as_mut()
            .zip(books.seen.as_mut())
            .map_or(0, |(feed, seen)| feed.poll(now, seen))
    }
}

fn is_locked_out(session: &Session<impl Port>) -> bool {
    matches!(session.refusal(), Some((_, RefusedCode::NotAuthorised)))
}

impl Books {
    fn skip(&mut self) -> bool {
        self.tally.skipped += 1;
        true
    }

    fn on_event(&mut self, index: usize, seat: &mut Seat, event: &Event, now: Nanos) {
        match event {
            Event::Report(Update { report, .. }) => self.on_report(index, seat, report, now),
            Event::Settled(settled) => self.on_settled(index, seat, settled, now),
            Event::LoggedIn(login) => self.on_login(index, seat, login.name),
            Event::Disconnected(Gone::Displaced) => seat.is_displaced = true,
            Event::EndOfDay => {
                self.orders.forget(index);
                (seat.has_ended, seat.day, seat.first_urn) = (true, None, None);
            }
            _ => {}
        }
    }

    fn on_login(&mut self, index: usize, seat: &mut Seat, new: SessionName) {
        let old = std::mem::replace(&mut seat.name, new);
        seat.day = Some(day_of(new));
        if old.is_blank() || old == new {
            return;
        }
        let resting = self.orders.forget(index);
        // The same date under another letter: the venue has given the day up.
        if day_of(old)[1..] == day_of(new)[1..] {
            self.lost
                .note(resting, format_args!("{old} continues as {new}, without its open orders"));
        }
        seat.first_urn = None;
    }

    fn on_report(&mut self, index: usize, seat: &mut Seat, report: &Report, now: Nanos) {
        let (urn, shares) = match report {
            Report::Accepted(m) => (m.urn, Quantity(0)),
            Report::Rejected(m) => (m.urn, Quantity(0)),
            Report::Executed(m) => (m.urn, m.quantity),
            Report::Canceled(m) => (m.urn, m.decrement),
            _ => return,
        };
        if seat.first_urn.is_none_or(|first| urn < first) {
            return;
        }
        let name = Name { seat: index, urn };
        match report {
            Report::Accepted(m) => return self.orders.on_accepted(name, m.order_ref),
            Report::Rejected(m) => {
                seat.rejected = urn;
                if m.reason == RejectReason::PortRate as u16 {
                    self.timing.on_throttled(now);
                }
                *self.reasons.entry(m.reason).or_default() += 1;
                return self.orders.end(name);
            }
            _ => {}
        }
        let Some(order) = self.orders.take(name, shares) else { return };
        if let Report::Executed(m) = report {
            self.tally.executions += 1;
            self.seen.iter_mut().for_each(|seen| seen.on_executed(seat.day.unwrap_or_default(), m));
        } else if let Some(first) = seat.pending.front()
            && let Some(at) = order.cancel.checked_sub(first.sequence)
            && let Some(cancel) = seat.pending.get_mut(at as usize)
        {
            self.on_answer(cancel, now);
        }
        if let (Some(seen), Some(reference), 0, true) =
            (&mut self.seen, order.reference, order.open, order.is_shown)
        {
            seen.on_done(reference);
        }
    }

    fn on_answer(&mut self, message: &mut Pending, now: Nanos) {
        if !std::mem::replace(&mut message.is_answered, true) {
            self.waiting -= 1;
            self.timing.on_answer(message.due, now);
        }
    }

    /// Messages are settled in order, but those that are withdrawn from the last one on.
    fn on_settled(&mut self, index: usize, seat: &mut Seat, settled: &Settled, now: Nanos) {
        let is_it = |message: &Pending| message.sequence == settled.sequence;
        let message = match settled.by {
            SettledBy::Withdrawn if seat.pending.back().is_some_and(is_it) => {
                seat.pending.pop_back()
            }
            _ if seat.pending.front().is_some_and(is_it) => seat.pending.pop_front(),
            _ => None,
        };
        let Some(mut message) = message else { return };
        self.on_answer(&mut message, now);
        self.tally.repeated += u64::from(settled.transmissions > 1);
        match (settled.by, settled.kind) {
            (SettledBy::Report, _) if settled.urn == seat.rejected => self.tally.rejects += 1,
            // Nobody knows what became of it, or an order was applied without a report. Both count as lost.
            (SettledBy::Unknown, _) | (SettledBy::Applied, b'O') => {}
            (SettledBy::Report | SettledBy::Applied, _) => self.tally.acks += 1,
            (SettledBy::NotApplied | SettledBy::Withdrawn, _) => {
                self.tally.not_applied += 1;
                self.orders.end(Name { seat: index, urn: settled.urn });
            }
        }
    }
}
