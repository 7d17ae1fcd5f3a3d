//! [`Client`]: a session and a feed on the caller's thread, with one queue of their events.
//!
//! Consumes the events of a [`Session`] and a [`Feed`]; gives them out one at a time, so that a program can send between
//! two of them. It reads the clock and sleeps on the sockets, or moves the virtual clock of a backtest. It has no thread: a
//! program that hangs loses its session. Must not know a rule of the protocol.

#[cfg(feature = "af_xdp")]
mod open;
mod time;

#[cfg(feature = "af_xdp")]
pub use open::ClientSettings;
pub use time::VirtualTime;

use crate::broker::{OrderFilter, OwnOrders, Sent, SettledBy};
use crate::{Error, Event, Feed, FeedEvent, Holding, Order, Report, Session, Update};
use rialto_base::agent::{Agent, Parking};
use rialto_base::clock::{ManualClock, SystemClock};
use rialto_base::types::units::MS;
use rialto_base::types::*;
use rialto_base::wire::session::RefusedCode;
use rialto_net::{Port, UdpPort};
use std::collections::VecDeque;
use std::fmt;
use std::os::fd::RawFd;
use std::time::Duration;
use time::Time;

/// Events for which memory is reserved. One poll can bring more, during a replay or a repair.
const EVENTS: usize = 8_192;
/// While so many events wait, the feed is not read. What its sockets drop meanwhile comes by repair.
const FEED_BACKLOG: usize = 1_024;
/// While events wait, the network is polled once in this time, and not for each of them.
const BACKLOG_POLL_NS: u64 = 100_000;
/// How long a logoff is waited for.
const LOGOFF_NS: u64 = 1_000_000_000;

/// What [`Client::poll`] gives. `Display` shows it as one line.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ClientEvent {
    /// Of the session. [`Event::Settled`] comes only for a message that was not applied, or may not have been.
    /// [`Event::LoggedIn`] does not come.
    Session(Event),
    /// Of the feed.
    Feed(FeedEvent),
}

/// A session, a feed, or both, in one loop: what a trading engine runs on.
///
/// Its verbs do not wait. Their messages leave with the next [`Client::poll`] or [`Client::flush`], in as few datagrams as
/// possible. Orders, positions and books include the events that still wait in the queue.
///
/// ```no_run
/// use rialto_client::{Client, ClientEvent, Event, Order, Session, settings};
/// use std::time::Duration;
///
/// let session = Session::open(settings::session("127.0.0.1:9001", "ALFA01", &"01".repeat(32))?)?;
/// let mut client = Client::new(Some(session), None);
/// while let Some(event) = client.poll(Duration::from_secs(1)) {
///     println!("{event}");
///     if event == ClientEvent::Session(Event::Ready) {
///         client.enter(&Order::buy("ALPH".parse()?, 100).limit("10.05".parse()?))?;
///     }
/// }
/// client.close()?;
/// # Ok::<(), rialto_client::Error>(())
/// ```
pub struct Client<P: Port = UdpPort> {
    session: Option<Session<P>>,
    feed: Option<Feed<P>>,
    slow_path: Option<SlowPath>,
    time: Time,
    fds: Vec<RawFd>,
    events: VecDeque<ClientEvent>,
    /// When the network was last polled.
    polled: Nanos,
    /// [`Client::orders`] was called since the last poll, so the caller has seen what the waiting events do.
    has_listed_orders: bool,
}

/// The system calls that ports of AF_XDP need beside their rings.
struct SlowPath {
    agent: Box<dyn Agent + Send>,
    due: Nanos,
}

impl<P: Port> Client<P> {
    /// Takes over a session and a feed that were not polled yet. The first poll begins the login.
    pub fn new(session: Option<Session<P>>, feed: Option<Feed<P>>) -> Client<P> {
        let of_session = session.iter().filter_map(|session| session.poll_fd());
        let of_feed = feed.iter().flat_map(|feed| feed.handler().ports()).filter_map(Port::poll_fd);
        let fds: Vec<_> = of_session.chain(of_feed).collect();
        Client {
            session,
            feed,
            slow_path: None,
            time: Time::Host { clock: SystemClock::new(), parking: Parking::new(&fds) },
            fds,
            events: VecDeque::with_capacity(EVENTS),
            polled: Nanos(0),
            has_listed_orders: false,
        }
    }

    /// The same client on the `clock` of a backtest, which `time` moves.
    pub fn in_virtual_time(self, clock: ManualClock, time: Box<dyn VirtualTime>) -> Client<P> {
        Client { time: Time::Virtual { clock, time, empty_polls: 0 }, ..self }
    }

    /// Receives, sends what is due, and returns the next event; `None` if none comes within `timeout`. With a timeout of
    /// zero it never blocks. Call it at least every millisecond: only a poll sends repeats and heartbeats.
    pub fn poll(&mut self, timeout: Duration) -> Option<ClientEvent> {
        self.has_listed_orders = false;
        let mut now = self.time.now();
        if self.events.is_empty() {
            let mut end = now.plus(u64::try_from(timeout.as_nanos()).unwrap_or(u64::MAX));
            loop {
                let work = self.poll_network(now);
                if !self.events.is_empty() || now >= end {
                    break;
                } else if work == 0 {
                    let is_idle = self.session.is_none() || self.is_settled();
                    self.time.wait(now, end, is_idle);
                }
                now = self.time.now();
                if self.time.has_ended() {
                    end = now;
                }
            }
        } else if now.since(self.polled) >= BACKLOG_POLL_NS {
            self.poll_network(now);
        } else if let Some(session) = &mut self.session {
            session.flush(now);
        }
        self.time.end_poll(!self.events.is_empty());
        self.events.pop_front()
    }

    /// True when a backtest is over, and [`Client::poll`] has given out all events. Never true for a live venue.
    pub fn has_ended(&self) -> bool {
        self.events.is_empty() && self.time.has_ended()
    }

    /// True in a backtest.
    pub fn is_virtual(&self) -> bool {
        matches!(self.time, Time::Virtual { .. })
    }

    /// Returns the datagrams that were received and sent.
    fn poll_network(&mut self, now: Nanos) -> usize {
        self.polled = now;
        let Client { session, feed, slow_path, time, events, .. } = self;
        // With AF_XDP the session's port receives for the feed too, so it comes first.
        let mut work = session.as_mut().map_or(0, |session| {
            session.poll(now, |event| {
                if let Some(feed) = feed {
                    feed.on_session_event(&event);
                }
                match event {
                    // Its reports say that it has worked.
                    Event::Settled(it)
                        if matches!(it.by, SettledBy::Report | SettledBy::Applied) =>
                    {
                        return;
                    }
                    Event::LoggedIn(_) => return,
                    Event::LoginRefused(RefusedCode::Time) => time.catch_up(),
                    _ => {}
                }
                events.push_back(ClientEvent::Session(event));
            })
        });
        if let Some(feed) = feed.as_mut().filter(|_| events.len() < FEED_BACKLOG) {
            session.iter().for_each(|session| feed.expect_orders_of(session));
            work += feed.poll(now, |event| events.push_back(ClientEvent::Feed(event)));
        }
        // Not before an event, unless events have kept it waiting for long.
        if let Some(SlowPath { agent, due }) = slow_path
            && now >= due.plus(if events.is_empty() { 0 } else { 10 * MS })
        {
            agent.duty_cycle(now);
            // The time between two duty cycles of AF_XDP's slow path.
            *due = now.plus(MS);
        }
        work
    }

    /// Sends the messages that were taken since the last poll or flush.
    pub fn flush(&mut self) {
        if let Some(session) = &mut self.session {
            session.flush(self.time.now());
        }
    }

    /// Takes a new order.
    ///
    /// # Errors
    /// Those of [`Session::enter`] and [`Client::session`].
    pub fn enter(&mut self, order: &Order) -> Result<Sent, Error> {
        self.session_mut()?.enter(order)
    }

    /// Replaces an open order by one of the same kind with `open` shares. Executions that [`Client::poll`] has not given
    /// out yet count against `open`. They do not if you have seen them in [`Client::orders`] since the last poll, unless
    /// `open` is what the order's last event said. O(waiting events).
    ///
    /// # Errors
    /// Those of [`Session::replace`] and [`Client::session`].
    pub fn replace(&mut self, urn: Urn, open: u32, price: Price) -> Result<Sent, Error> {
        let executed = self.seen(urn, open);
        self.session_mut()?.replace_from(urn, executed, open, price)
    }

    /// Moves what is left of an open order to another price.
    ///
    /// # Errors
    /// Those of [`Session::reprice`] and [`Client::session`].
    pub fn reprice(&mut self, urn: Urn, price: Price) -> Result<Sent, Error> {
        self.session_mut()?.reprice(urn, price)
    }

    /// Cancels an order down to `keep` open shares, which count as `open` does in [`Client::replace`].
    ///
    /// # Errors
    /// Those of [`Session::cancel`] and [`Client::session`].
    pub fn cancel(&mut self, urn: Urn, keep: u32) -> Result<Sent, Error> {
        let executed = if keep == 0 { Quantity(0) } else { self.seen(urn, keep) };
        self.session_mut()?.cancel_from(urn, executed, keep)
    }

    /// Cancels the open orders that `filter` admits.
    ///
    /// # Errors
    /// Those of [`Session::cancel_all`] and [`Client::session`].
    pub fn cancel_all(&mut self, filter: &OrderFilter) -> Result<Sent, Error> {
        self.session_mut()?.cancel_all(filter)
    }

    /// The executed shares of an open order that a caller knows of who asks for `open` shares.
    fn seen(&self, urn: Urn, open: u32) -> Quantity {
        let order = self.session.as_ref().and_then(|session| session.orders().get(urn));
        let Some(order) = order else { return Quantity(0) };
        let waiting = self.events.iter().map(|event| event.executed(order.first_urn));
        let waiting = waiting.fold(0, u32::saturating_add);
        let is_of_event = open == order.open.0.saturating_add(waiting);
        match self.has_listed_orders && !is_of_event {
            true => order.executed,
            false => Quantity(order.executed.0.saturating_sub(waiting)),
        }
    }

    /// The open orders. A quantity that you take from them counts from now: see [`Client::replace`].
    ///
    /// # Errors
    /// That of [`Client::session`].
    pub fn orders(&mut self) -> Result<&OwnOrders, Error> {
        self.has_listed_orders = true;
        Ok(self.session()?.orders())
    }

    /// True if the session takes orders, each message has its answer, and no report is missing. [`Client::orders`] is then
    /// complete, so an engine that sends only at such moments needs no record of what is under way.
    pub fn is_settled(&self) -> bool {
        self.session.as_ref().is_some_and(|session| {
            session.ready().is_ok()
                && session.is_bound()
                && session.is_caught_up()
                && session.unsettled() == 0
        })
    }

    /// The position in a symbol. Without a login it is the last known one: see [`Session::check_position`].
    ///
    /// # Errors
    /// Those of [`Session::check_reports`] and [`Client::session`]. [`Error::Invalid`] if the books are current, and
    /// neither the feed nor the session knows the symbol.
    pub fn position(&self, symbol: Symbol) -> Result<Holding, Error> {
        let session = self.session()?;
        session.check_reports(symbol)?;
        let holding = Holding::of(session, symbol);
        if holding == Holding::default()
            && let Some(feed) = &self.feed
            && let Err(unlisted @ Error::Invalid(_)) = feed.symbol(self.now(), symbol)
        {
            return Err(unlisted);
        }
        Ok(holding)
    }

    /// The session, for its state.
    ///
    /// # Errors
    /// [`Error::Invalid`] if the client has none.
    pub fn session(&self) -> Result<&Session<P>, Error> {
        self.session.as_ref().ok_or_else(|| lacks("session"))
    }

    /// The session with its allowance as of now, for its rarer verbs. Do not poll it.
    ///
    /// # Errors
    /// That of [`Client::session`].
    pub fn session_mut(&mut self) -> Result<&mut Session<P>, Error> {
        let session = self.session.as_mut().ok_or_else(|| lacks("session"))?;
        session.note_time(self.time.now());
        Ok(session)
    }

    /// The feed, for its books. Its methods take [`Client::now`].
    ///
    /// # Errors
    /// [`Error::Invalid`] if the client has none.
    pub fn feed(&self) -> Result<&Feed<P>, Error> {
        self.feed.as_ref().ok_or_else(|| lacks("feed"))
    }

    /// The time by the client's clock: in a backtest, the virtual time. An engine's timers must go by it.
    pub fn now(&self) -> Nanos {
        self.time.now()
    }

    /// The descriptors, for your own `epoll`: 4 at most. Poll until no event is left before you wait on them.
    pub fn fds(&self) -> &[RawFd] {
        &self.fds
    }

    /// `Ok` unless this process is a forked child of the one that polls the client.
    ///
    /// # Errors
    /// [`Error::NotReady`].
    #[inline]
    pub fn owned(&self) -> Result<(), Error> {
        self.session.as_ref().map_or(Ok(()), Session::owned)?;
        self.feed.as_ref().map_or(Ok(()), Feed::owned)
    }

    /// Logs off, and waits for the answer for a second at most. In a forked child it sends nothing. A client that is only
    /// dropped does not log off: the exchange ends its session after the session timeout.
    ///
    /// # Errors
    /// [`Error::Timeout`].
    pub fn close(mut self) -> Result<(), Error> {
        if self.session.is_none() || self.owned().is_err() {
            return Ok(());
        }
        self.session_mut()?.logoff();
        let end = self.now().plus(LOGOFF_NS);
        while !self.session()?.is_logged_off() && !self.time.has_ended() {
            if self.now() >= end {
                return Err(Error::Timeout("the exchange has not answered the logoff".into()));
            }
            self.events.clear();
            self.poll(Duration::from_nanos(MS));
        }
        Ok(())
    }
}

fn lacks(part: &str) -> Error {
    Error::Invalid(format!("this client has no {part}"))
}

impl ClientEvent {
    /// The shares that it executes of the order with this first reference.
    fn executed(&self, first_urn: Urn) -> u32 {
        match self {
            ClientEvent::Session(Event::Report(Update {
                report: Report::Executed(m),
                order: Some(order),
                ..
            })) if order.first_urn == first_urn => m.quantity.0,
            _ => 0,
        }
    }
}

impl fmt::Display for ClientEvent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ClientEvent::Session(event) => event.fmt(f),
            ClientEvent::Feed(FeedEvent::Message(update)) => write!(f, "{:?}", update.message),
            ClientEvent::Feed(FeedEvent::Current) => f.write_str("feed: the books are current"),
            ClientEvent::Feed(FeedEvent::Stale) => f.write_str("feed: the books may be wrong"),
            ClientEvent::Feed(event) => write!(f, "feed: {event:?}"),
        }
    }
}
