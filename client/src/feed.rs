//! [`Feed`]: market data for a program that polls.
//!
//! Consumes the messages of a [`FeedHandler`]; produces [`FeedEvent`]s and the books, day after day. Has no thread and no
//! clock. Must not know a rule of the protocol.

mod own;

use crate::owner::Owner;
use crate::subscriber::*;
use crate::{Error, Event, FeedMessage, Session};
use own::OwnRefs;
use rialto_base::types::*;
use rialto_net::{Port, UdpPort};

/// Open orders of the whole market for which memory is reserved.
const ORDERS: usize = 100_000;
/// Three heartbeats. After so much silence nobody knows whether the books are current.
const SILENCE_NS: u64 = 3_000_000_000;

/// What [`Feed::poll`] tells.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum FeedEvent {
    /// The books begin again, empty: at the start, on a new day, or before a snapshot.
    NewSession,
    /// The next message. The books have it already.
    Message(FeedUpdate),
    /// Messages will never come, or one contradicts the books. The books are wrong until the next `NewSession`.
    Damaged,
    /// The day is over, and all its messages were delivered.
    EndOfDay,
    /// The books are those of the exchange: for the first time, or again after `Stale`.
    Current,
    /// The books may be wrong, so cancel what rests on them. The feed has been silent for 3 s, or messages have been
    /// missing for that long, or it is `Damaged`. [`Feed::books`] has the reason.
    Stale,
}

/// A message of the feed, with what the books know about it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct FeedUpdate {
    /// The message's number, from 1 each day.
    pub number: u64,
    /// What the exchange says.
    pub message: FeedMessage,
    /// The symbol that it is about; blank if it is about none.
    pub symbol: Symbol,
    /// The shares that it adds to the day's volume, with their price.
    pub trade: Option<Trade>,
}

/// The books of all symbols, from both lines, repair and snapshots.
///
/// No method blocks. A poll allocates when a book gets more price levels or orders, and while messages are missing. A
/// message of a later release is not told, and [`BookMirror::unknown`] counts it.
///
/// It belongs to the process that first polls it. In a forked child it receives nothing, and has no books.
pub struct Feed<P: Port> {
    handler: FeedHandler<P>,
    books: BookMirror,
    own: OwnRefs,
    is_damaged: bool,
    owner: Owner,
    /// The last `Current` or `Stale` that was told.
    told: Option<FeedEvent>,
    /// Since when [`Feed::books`] has failed at each poll.
    doubted_since: Option<Nanos>,
}

impl Feed<UdpPort> {
    /// Joins the feed over sockets. The earlier part of the day comes from `snapshots`, if there is such a server, and
    /// otherwise by repair.
    ///
    /// # Errors
    /// [`Error::Host`], with the address that failed.
    pub fn join(
        addresses: &FeedAddresses,
        snapshots: Option<SnapshotServer>,
    ) -> Result<Feed<UdpPort>, Error> {
        Ok(Feed::new(FeedHandler::join(addresses, FeedOptions::default())?, snapshots))
    }

    /// Gets the feed over TCP from one of `servers`, for a host without multicast: see [`FeedHandler::over_tcp`].
    /// [`settings::feed_tcp`](crate::settings::feed_tcp) reads them from a text.
    pub fn connect(
        servers: Vec<SnapshotServer>,
        snapshots: Option<SnapshotServer>,
    ) -> Feed<UdpPort> {
        Feed::new(FeedHandler::over_tcp(servers, FeedOptions::default()), snapshots)
    }
}

impl<P: Port> Feed<P> {
    /// As [`Feed::join`], over the ports of a handler that was not polled yet.
    pub fn new(mut handler: FeedHandler<P>, snapshots: Option<SnapshotServer>) -> Feed<P> {
        snapshots.into_iter().for_each(|server| handler.take_snapshot(server));
        Feed {
            handler,
            books: BookMirror::new(ORDERS),
            own: OwnRefs::default(),
            is_damaged: false,
            owner: Owner::default(),
            told: None,
            doubted_since: None,
        }
    }

    /// Receives, tells `on_event` what has happened, and asks for missing messages. Call it at least every millisecond.
    /// Returns the datagrams that were received.
    pub fn poll(&mut self, now: Nanos, mut on_event: impl FnMut(FeedEvent)) -> usize {
        if !self.owner.claim() {
            return 0;
        }
        let Feed { handler, books, own, is_damaged, .. } = self;
        let work =
            handler.poll(now, &mut Listener { books, own, is_damaged, on_event: &mut on_event });
        if let Some(event) = self.judge(now)
            && self.told.replace(event) != Some(event)
        {
            on_event(event);
        }
        work
    }

    /// `Current`, `Stale`, or nothing during a gap that repair may still close in time.
    fn judge(&mut self, now: Nanos) -> Option<FeedEvent> {
        if self.books(now).is_ok() {
            self.doubted_since = None;
            return Some(FeedEvent::Current);
        }
        let doubted_since = *self.doubted_since.get_or_insert(now);
        let since = self.handler.last_heard().map_or(doubted_since, |it| it.min(doubted_since));
        (self.is_damaged || now.since(since) >= SILENCE_NS).then_some(FeedEvent::Stale)
    }

    /// `Ok` unless this process is a forked child of the one that polls the feed.
    ///
    /// # Errors
    /// [`Error::NotReady`].
    pub fn owned(&self) -> Result<(), Error> {
        self.owner.check()
    }

    /// The books, if they are those of the exchange as far as anybody can know at `now`. O(1).
    ///
    /// # Errors
    /// [`Error::NotReady`] with the reason.
    pub fn books(&self, now: Nanos) -> Result<&BookMirror, Error> {
        self.owned()?;
        let is_heard = self.handler.last_heard().is_some_and(|heard| now.since(heard) < SILENCE_NS);
        Err(Error::NotReady(match () {
            _ if self.is_damaged => "the books are wrong: messages were lost for good",
            _ if self.handler.finished() => return Ok(&self.books),
            _ if !is_heard && self.handler.ports().is_empty() => match self.handler.tcp_error() {
                Some(SnapshotError::Refused(_)) => {
                    "the feed's server refuses the login: check port, user and password, and ask whether the day has begun"
                }
                _ => {
                    "the feed's server does not answer: check its address, and ask whether this host is on the feed's list"
                }
            },
            _ if !is_heard && self.handler.is_source_specific() => {
                "the feed is silent: check its groups, the interface and the sources. For a group in 232.0.0.0/8, name \
                 every address from which the venue sends"
            }
            _ if !is_heard => "the feed is silent: check its groups and the interface",
            _ if self.handler.snapshot() == Some(&SnapshotState::Waiting) => {
                "the snapshot has not come yet"
            }
            _ if self.handler.behind() > 0 && self.handler.path_limit().is_some() => {
                "messages of the feed are missing, because the path from the venue drops long packets: raise its MTU to \
                 1500, or ask the operator to set network.packet_bytes"
            }
            _ if self.handler.behind() > 0 => {
                "messages of the feed are missing, and repair has not sent them yet"
            }
            _ => return Ok(&self.books),
        }))
    }

    /// The price levels of one side of a symbol, best first. O(log symbols) for the first one.
    ///
    /// # Errors
    /// As [`Feed::books`]; [`Error::Invalid`] if the day has no such symbol.
    pub fn levels(
        &self,
        now: Nanos,
        symbol: Symbol,
        side: Side,
    ) -> Result<impl Iterator<Item = Top> + '_, Error> {
        let (books, locate) = self.book_of(now, symbol)?;
        Ok(books.levels(locate, side))
    }

    fn book_of(&self, now: Nanos, symbol: Symbol) -> Result<(&BookMirror, Locate), Error> {
        let books = self.books(now)?;
        Ok((books, books.locate(symbol).ok_or_else(|| unknown(symbol))?))
    }

    /// Takes an event of the session whose orders [`Feed::levels_of_others`] leaves out. Give it all events of one session,
    /// in their order. A [`Client`](crate::Client) does that itself.
    pub fn on_session_event(&mut self, event: &Event) {
        self.own.on_session_event(event, &mut self.books);
    }

    /// Learns which orders of that session have no answer yet. Call it before each [`Feed::poll`]. A [`Client`](crate::Client)
    /// does that itself.
    pub fn expect_orders_of<S: Port>(&mut self, session: &Session<S>) {
        self.own.expect(session.unanswered_after(self.own.youngest_unanswered()));
    }

    /// [`Feed::levels`] without the session's orders. A price that has no others is left out. It costs the same, however many
    /// orders the session has, and does not allocate.
    ///
    /// Reports may be ahead of the feed or behind it. An order that the feed adds at the price of an unanswered
    /// order of the session is left out until that answer says whose it is.
    ///
    /// # Errors
    /// As [`Feed::levels`]; [`Error::NotReady`] also unless [`Feed::on_session_event`] knows that the session is logged in.
    pub fn levels_of_others(
        &self,
        now: Nanos,
        symbol: Symbol,
        side: Side,
    ) -> Result<impl Iterator<Item = Top> + '_, Error> {
        let (books, locate) = self.book_of(now, symbol)?;
        if !self.own.is_complete() {
            return Err(Error::NotReady(
                "the own orders are not known: the session is not logged in, or the feed does not get its events",
            ));
        }
        Ok(books.levels_of_others(locate, side))
    }

    /// The first of [`Feed::levels_of_others`] on each side.
    ///
    /// # Errors
    /// As [`Feed::levels_of_others`].
    pub fn best_of_others(&self, now: Nanos, symbol: Symbol) -> Result<Bbo, Error> {
        let best = |side| self.levels_of_others(now, symbol, side).map(|mut levels| levels.next());
        Ok(Bbo { bid: best(Side::Buy)?, ask: best(Side::Sell)? })
    }

    /// The day's symbols, each with its lot and its trading state. A subscriber that joins in a halt gets that too.
    ///
    /// # Errors
    /// As [`Feed::books`].
    pub fn symbols(&self, now: Nanos) -> Result<impl Iterator<Item = MirrorSymbol> + '_, Error> {
        Ok(self.books(now)?.symbols().map(|(_, symbol)| symbol))
    }

    /// One of [`Feed::symbols`]. O(log symbols).
    ///
    /// # Errors
    /// As [`Feed::levels`].
    pub fn symbol(&self, now: Nanos, symbol: Symbol) -> Result<MirrorSymbol, Error> {
        self.books(now)?.find_symbol(symbol).ok_or_else(|| unknown(symbol))
    }

    /// A number that changes while a join can still make the books current.
    pub(crate) fn progress(&self) -> u64 {
        match self.handler.snapshot() {
            _ if self.is_damaged => 0,
            // That state has time limits of its own, which begin when the feed is heard.
            Some(SnapshotState::Waiting) => self.handler.last_heard().map_or(0, |heard| heard.0),
            // A slow repair server may answer later requests first.
            _ => self.handler.next() + self.handler.counters().repaired,
        }
    }

    /// The receiver, for its counters and its ports.
    pub fn handler(&self) -> &FeedHandler<P> {
        &self.handler
    }
}

fn unknown(symbol: Symbol) -> Error {
    Error::Invalid(format!("the day has no symbol {symbol}"))
}

struct Listener<'a, F> {
    books: &'a mut BookMirror,
    own: &'a mut OwnRefs,
    is_damaged: &'a mut bool,
    on_event: F,
}

impl<F: FnMut(FeedEvent)> Listener<'_, F> {
    fn damage(&mut self) {
        if !std::mem::replace(self.is_damaged, true) {
            (self.on_event)(FeedEvent::Damaged);
        }
    }

    /// Decodes a message, and gives it to the books by `apply`. `None` if it cannot be read.
    #[inline]
    fn take(
        &mut self,
        payload: &[u8],
        apply: impl FnOnce(&mut BookMirror, &FeedMessage) -> Result<(), MirrorError>,
    ) -> Option<FeedMessage> {
        let decoded = FeedMessage::decode(payload);
        let applied = match &decoded {
            Ok(message) => {
                let added = self.own.on_message(message, self.books);
                apply(self.books, message).map(|()| added)
            }
            Err(error) => self.books.skip(*error, false, &mut ()).map(|()| None),
        };
        match applied {
            Ok(Some(own)) => self.books.set_own(own, true),
            Ok(None) => {}
            Err(_) => self.damage(),
        }
        decoded.ok()
    }
}

impl MirrorListener for Option<Trade> {
    fn on_trade(&mut self, trade: &Trade) {
        *self = Some(*trade);
    }
}

impl<F: FnMut(FeedEvent)> FeedListener for Listener<'_, F> {
    fn on_message(&mut self, number: u64, payload: &[u8], end_of_packet: bool) {
        let mut trade = None;
        let taken = self.take(payload, |books, message| {
            books.apply_message(message, end_of_packet, &mut trade)
        });
        let Some(message) = taken else { return };
        let symbol = self.books.symbol(message.prefix().locate).unwrap_or_default();
        (self.on_event)(FeedEvent::Message(FeedUpdate { number, message, symbol, trade }));
    }

    fn on_session(&mut self, _session: SessionName) {
        self.books.clear();
        *self.is_damaged = false;
        (self.on_event)(FeedEvent::NewSession);
    }

    fn on_lost(&mut self, _from: u64, _count: u64) {
        self.damage();
    }

    fn on_end(&mut self, _next: u64) {
        (self.on_event)(FeedEvent::EndOfDay);
    }

    fn on_snapshot(&mut self, message: &[u8]) {
        self.take(message, BookMirror::load_message);
    }
}
