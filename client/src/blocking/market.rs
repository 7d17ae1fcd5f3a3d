//! [`Market`]: a [`Feed`] whose methods wait.

use super::{Kept, Options, Polled, Unread};
use crate::subscriber::{FeedAddresses, MirrorSymbol, SnapshotServer, Top};
use crate::{Error, Feed, FeedEvent};
use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::{Side, Symbol};
use rialto_net::{Port, UdpPort};
use std::time::Duration;

const CLOSED: Error = Error::NotReady("the feed is closed");

/// The books of all symbols, and the events of the feed.
pub struct Market(Kept<Follower>);

struct Follower {
    feed: Feed<UdpPort>,
    clock: SystemClock,
    unread: Unread<FeedEvent>,
    is_closed: bool,
}

impl Polled for Follower {
    fn poll(&mut self) -> usize {
        self.feed.poll(self.clock.now(), |event| self.unread.push(event))
    }
}

impl Market {
    /// Joins as [`Feed::join`] does, and waits until the books are current. Late in a busy day that takes long without
    /// `snapshots`.
    ///
    /// # Errors
    /// [`Error::Host`]; [`Error::Timeout`] with what the books lack.
    pub fn join(
        addresses: &FeedAddresses,
        snapshots: Option<SnapshotServer>,
        options: Options,
    ) -> Result<Market, Error> {
        Market::new(Feed::join(addresses, snapshots)?, options)
    }

    /// As [`Market::join`], with a feed that was not polled yet: one with a repair rate of its own, for example.
    ///
    /// # Errors
    /// As [`Market::join`].
    pub fn new(feed: Feed<UdpPort>, options: Options) -> Result<Market, Error> {
        let fds = feed.handler().ports().iter().filter_map(Port::poll_fd).collect();
        let follower = Follower {
            feed,
            clock: SystemClock::new(),
            unread: Unread::new(options.unread_max),
            is_closed: false,
        };
        let market = Market(Kept::new(follower, fds, options)?);
        let mut why = String::new();
        let joined = market.0.wait_while_it_moves(
            market.0.options.timeout,
            |follower| follower.feed.progress(),
            |follower| {
                let books = follower.feed.books(follower.clock.now());
                books.map_err(|error| why = error.to_string()).ok()?;
                follower.unread = Unread::new(options.unread_max);
                Some(Ok(()))
            },
        )?;
        joined.map(|()| market).ok_or(Error::Timeout(why))
    }

    /// Calls `read` with all that has arrived, until it no longer says [`Error::NotReady`].
    fn read<R>(&self, mut read: impl FnMut(&mut Follower) -> Result<R, Error>) -> Result<R, Error> {
        let mut why = "";
        self.0.lock()?.poll();
        let found = self.0.wait(self.0.options.timeout, |follower| match read(follower) {
            _ if follower.is_closed => Some(Err(CLOSED)),
            Err(Error::NotReady(reason)) => {
                why = reason;
                None
            }
            result => Some(result),
        })?;
        found.ok_or_else(|| Error::Timeout(why.into()))
    }

    /// The bids and the offers of a symbol, best first, and at most `depth` levels of each. Waits until the books are current.
    ///
    /// # Errors
    /// [`Error::Invalid`] if the day has no such symbol; [`Error::Timeout`] with what the books lack.
    pub fn book(&self, symbol: Symbol, depth: usize) -> Result<[Vec<Top>; 2], Error> {
        self.read(|Follower { feed, clock, .. }| {
            let side =
                |side| feed.levels(clock.now(), symbol, side).map(|all| all.take(depth).collect());
            Ok([side(Side::Buy)?, side(Side::Sell)?])
        })
    }

    /// As [`Feed::symbols`]. Waits until the books are current.
    ///
    /// # Errors
    /// [`Error::Timeout`] with what the books lack.
    pub fn symbols(&self) -> Result<Vec<MirrorSymbol>, Error> {
        self.read(|Follower { feed, clock, .. }| Ok(feed.symbols(clock.now())?.collect()))
    }

    /// As [`Feed::symbol`]. Waits until the books are current.
    ///
    /// # Errors
    /// As [`Market::book`].
    pub fn symbol(&self, symbol: Symbol) -> Result<MirrorSymbol, Error> {
        self.read(|Follower { feed, clock, .. }| feed.symbol(clock.now(), symbol))
    }

    /// Ends each wait, also those of other threads, and all later ones with [`Error::NotReady`]. The sockets close when the
    /// market is dropped.
    pub fn close(&self) {
        if let Ok(mut follower) = self.0.lock() {
            follower.is_closed = true;
        }
    }

    /// The next event since [`Market::join`] returned; `None` if none comes within `timeout`.
    ///
    /// # Errors
    /// [`Error::Overrun`], once, if more than [`Options::unread_max`] events were waiting; [`Error::NotReady`] after [`Market::close`].
    pub fn next_event(&self, timeout: Duration) -> Result<Option<FeedEvent>, Error> {
        self.0.wait(timeout, |follower| match follower.is_closed {
            true => Some(Err(CLOSED)),
            false => follower.unread.pop(),
        })
    }
}
