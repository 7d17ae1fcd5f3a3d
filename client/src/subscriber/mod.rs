//! The feed's other side: what a subscriber links against.
//!
//! Consumes both multicast lines and repair through any [`Port`]; produces every message once and
//! in order ([`FeedHandler`]), and books built from them ([`BookMirror`]). Knows nothing of the
//! server; what it relies on stands in `docs/feed.md`.
//!
//! | module | job |
//! |---|---|
//! | `addresses` | where a feed is, and the sources of each line |
//! | [`arbiter`] | lines A, B and repair -> one stream in order |
//! | `window` | messages that came before their turn |
//! | `senders` | which packets are the followed venue's |
//! | `holes` | which numbers are missing |
//! | [`repair`] | what to ask for, how often |
//! | `pace` | how much to ask for |
//! | `length` | shorter requests on a path that drops long packets |
//! | [`snapshot`] | the books as they are now, for those who join late |
//! | `tcp` | the feed over SoupBinTCP, in place of the lines |
//! | `connection` | login and packets of SoupBinTCP, for both |
//! | [`mirror`] | ITCH -> books, order by order |
//! | `tape` | ITCH -> trades, each share once |

#![forbid(unsafe_code)]

mod addresses;
pub mod arbiter;
mod connection;
mod holes;
mod length;
pub mod mirror;
mod orders;
mod pace;
pub mod repair;
mod senders;
pub mod snapshot;
mod tape;
mod tcp;
#[cfg(test)]
mod tests;
mod timeout;
mod window;

pub use addresses::FeedAddresses;
pub use arbiter::{FeedCounters, FeedListener, FeedOptions, Line};
pub use length::PathLimit;
pub use mirror::{
    Bbo, BookDigest, BookMirror, Execution, MirrorError, MirrorListener, MirrorSymbol, Top,
};
pub use senders::OtherVenue;
pub use snapshot::{SnapshotError, SnapshotServer, SnapshotState};
pub use tape::{Trade, TradeKind};

use arbiter::Arbiter;
use rialto_base::types::{Nanos, SessionName};
use rialto_base::wire::mold::Header;
use rialto_net::Port;
use rialto_net::UdpPort;
use rialto_net::udp::is_source_specific;
use snapshot::Joining;
use std::net::SocketAddrV4;
use tcp::TcpFeed;

/// Bursts taken from each port in one poll: bounds a poll at 64 x 64 datagrams.
const BURSTS_MAX: usize = 64;

/// After so much silence of a line, and then this often, its group is joined again: five heartbeats of one second.
const JOIN_AGAIN_NS: u64 = 5_000_000_000;

/// Follows one feed: on two joined ports with one port for repair, or over TCP.
pub struct FeedHandler<P: Port> {
    way: Way<P>,
    arbiter: Arbiter,
    joining: Option<Joining>,
}

enum Way<P> {
    Lines(Lines<P>),
    Tcp(Box<TcpFeed>),
}

struct Lines<P> {
    /// Line A, line B, and the one for requests.
    ports: [P; 3],
    servers: Vec<SocketAddrV4>,
    strangers: u64,
    /// When each line had a datagram last, or its group was joined again.
    heard: [Nanos; 2],
}

impl FeedHandler<UdpPort> {
    /// Joins both groups, and binds a port for repair on the interface.
    ///
    /// # Errors
    /// With the address that failed. `InvalidInput` if a source is no host's address, or if the sources are more than
    /// `net.ipv4.igmp_max_msf` (10).
    pub fn join(
        addresses: &FeedAddresses,
        options: FeedOptions,
    ) -> std::io::Result<FeedHandler<UdpPort>> {
        let [a, b] = addresses.line_interfaces.map(|own| own.unwrap_or(addresses.interface));
        let [sources_a, sources_b] = addresses.line_sources();
        let line_a = UdpPort::join_sources(addresses.group_a, a, &sources_a)?;
        let line_b = UdpPort::join_sources(addresses.group_b, b, &sources_b)?;
        let request = UdpPort::bind(SocketAddrV4::new(addresses.interface, 0))?;
        Ok(FeedHandler::new(line_a, line_b, request, addresses.repair.clone(), options))
    }
}

impl<P: Port> FeedHandler<P> {
    /// Over ports that exist: two that receive lines A and B, one that sends requests to `servers`
    /// and receives their answers. Without servers what is missing on both lines is given up after
    /// 100 ms at most. A line that is heard and has not come so far yet is waited for, up to 1.5 s.
    pub fn new(
        line_a: P,
        line_b: P,
        request: P,
        servers: Vec<SocketAddrV4>,
        mut options: FeedOptions,
    ) -> FeedHandler<P> {
        if servers.is_empty() {
            options.give_up_ns = options.give_up_ns.min(100_000_000);
            options.repair.gap_wait_ns = u64::MAX; // nobody to ask
        }
        let mut arbiter = Arbiter::new(options);
        arbiter.set_servers(servers.iter().map(|server| *server.ip()));
        let lines =
            Lines { ports: [line_a, line_b, request], servers, strangers: 0, heard: [Nanos(0); 2] };
        FeedHandler { way: Way::Lines(lines), arbiter, joining: None }
    }

    /// Over SoupBinTCP, from one of `servers`: `serve.snapshots.feed_listen` of each node. It connects again by itself, and goes on
    /// with the next message. So none is ever lost. It has no ports to sleep on: poll it every millisecond.
    ///
    /// # Panics
    /// Without a server.
    pub fn over_tcp(servers: Vec<SnapshotServer>, mut options: FeedOptions) -> FeedHandler<P> {
        options.give_up_ns = u64::MAX;
        options.repair.gap_wait_ns = u64::MAX;
        let way = Way::Tcp(Box::new(TcpFeed::new(servers, options.session)));
        FeedHandler { way, arbiter: Arbiter::new(options), joining: None }
    }

    /// Begins with a snapshot of all books instead of the messages since [`FeedOptions::from`]: for those who join
    /// late in the day. Call it before the first poll. The listener gets the books by
    /// [`FeedListener::on_snapshot`], then the messages behind them; only what lies between the snapshot and the
    /// first packet that was heard comes by repair. Messages that arrive meanwhile are kept. Without a snapshot (see
    /// [`FeedHandler::snapshot`]) the feed begins as it does without this call; if messages are missing for good then,
    /// and the server may answer later, it is asked again after 1 s and ever longer pauses, up to 64 s. The same server
    /// has snapshots of the feeds of best prices and price levels, in their own messages.
    pub fn take_snapshot(&mut self, server: SnapshotServer) {
        self.arbiter.hold();
        self.joining = Some(Joining::new(server));
    }

    /// What became of the snapshot; `None` when none was asked for.
    pub fn snapshot(&self) -> Option<&SnapshotState> {
        self.joining.as_ref().map(Joining::state)
    }

    /// Bytes per second that the venue's repair server grants each client (`feed.repair_bytes_per_second` of its
    /// configuration). Without this call [`repair::BYTES_PER_SECOND`], its default. All subscribers on one host
    /// share that budget.
    pub fn set_repair_rate(&mut self, bytes_per_second: u64) {
        self.arbiter.set_repair_rate(bytes_per_second);
    }

    /// Takes what has arrived, delivers what is in order, sends the repair requests that are due.
    /// Returns the datagrams taken; never blocks. `now` is read once by the caller, from any clock
    /// that does not go back.
    pub fn poll(&mut self, now: Nanos, listener: &mut impl FeedListener) -> usize {
        let FeedHandler { way, arbiter, joining } = self;
        let mut taken = match way {
            Way::Lines(lines) => lines.receive(now, arbiter, listener),
            Way::Tcp(tcp) => tcp.poll(now, arbiter, listener),
        };
        if let Some(joining) = joining {
            taken += joining.poll(now, arbiter, listener);
        }
        if let Way::Lines(lines) = way {
            lines.request(now, arbiter, listener);
        }
        taken
    }

    /// What happened so far.
    pub fn counters(&self) -> FeedCounters {
        self.arbiter.counters()
    }

    /// Session followed, once one was heard.
    pub fn session(&self) -> Option<SessionName> {
        self.arbiter.session()
    }

    /// Number of the next message to be delivered.
    pub fn next(&self) -> u64 {
        self.arbiter.next()
    }

    /// Messages that are known to exist and have not come yet.
    pub fn missing(&self) -> u64 {
        self.arbiter.missing()
    }

    /// Messages that are known to exist and were not delivered yet: the missing ones, and those that came and wait for
    /// them. What was built from the feed is as old as the last message delivered while this is not 0.
    pub fn behind(&self) -> u64 {
        self.arbiter.behind()
    }

    /// When the last packet of the session came on either line; `None` before the first one. The venue sends one at
    /// least every second: after some seconds of silence nobody knows whether the books are current.
    pub fn last_heard(&self) -> Option<Nanos> {
        self.arbiter.last_heard()
    }

    /// Another venue that sends to the same groups, if one was heard; its packets are not used. Somebody has to give
    /// one of the venues other groups.
    pub fn other_venue(&self) -> Option<OtherVenue> {
        self.arbiter.other_venue()
    }

    /// `Some` while the path from the repair server drops long packets and carries short ones. The handler then requests
    /// fewer messages at a time, so it loses none, but it gets those of long packets late.
    pub fn path_limit(&self) -> Option<PathLimit> {
        self.arbiter.path_limit()
    }

    /// True if the network may demand the sources of a line: see [`FeedAddresses::sources`].
    pub(crate) fn is_source_specific(&self) -> bool {
        self.ports().iter().take(2).any(|line| is_source_specific(*line.local().ip()))
    }

    /// True when the session has ended and everything was delivered.
    pub fn finished(&self) -> bool {
        self.arbiter.finished()
    }

    /// Datagrams on the repair port that came from no repair server.
    pub fn strangers(&self) -> u64 {
        if let Way::Lines(lines) = &self.way { lines.strangers } else { 0 }
    }

    /// Why a feed over TCP has no connection; `None` while it has one.
    pub fn tcp_error(&self) -> Option<&SnapshotError> {
        if let Way::Tcp(tcp) = &self.way { tcp.error.as_ref() } else { None }
    }

    /// The three ports, A, B, repair: to park on, and for what they count. A feed over TCP has none.
    pub fn ports(&self) -> &[P] {
        if let Way::Lines(lines) = &self.way { &lines.ports } else { &[] }
    }
}

impl<P: Port> Lines<P> {
    /// Returns the datagrams taken.
    #[inline]
    fn receive(
        &mut self,
        now: Nanos,
        arbiter: &mut Arbiter,
        listener: &mut impl FeedListener,
    ) -> usize {
        let Lines { ports: [line_a, line_b, request], servers, strangers, heard } = self;
        let mut taken = 0;
        for _ in 0..BURSTS_MAX {
            let mut burst = line_a.receive(|datagram, from| {
                heard[0] = now;
                arbiter.on_packet_from(Line::A, Some(from), now, datagram, listener);
            });
            burst += line_b.receive(|datagram, from| {
                heard[1] = now;
                arbiter.on_packet_from(Line::B, Some(from), now, datagram, listener);
            });
            burst += request.receive(|datagram, from| {
                if servers.contains(&from) {
                    arbiter.on_packet(Line::Repair, now, datagram, listener);
                } else {
                    *strangers += 1;
                }
            });
            taken += burst;
            if burst == 0 {
                break;
            }
        }
        // A switch may have forgotten a group, or the interface was removed and made again.
        for (line, heard) in [line_a, line_b].into_iter().zip(heard) {
            if *heard == Nanos(0) {
                *heard = now;
            } else if now.since(*heard) >= JOIN_AGAIN_NS {
                *heard = now;
                line.renew();
            }
        }
        taken
    }

    /// Sends the repair requests that are due.
    #[inline]
    fn request(&mut self, now: Nanos, arbiter: &mut Arbiter, listener: &mut impl FeedListener) {
        let Lines { ports: [.., request], servers, .. } = self;
        let session = arbiter.session();
        arbiter.tick(now, listener, |ask| {
            let Some(session) = session else { return };
            let header = Header { session, sequence: ask.from, count: ask.count };
            request.send(servers[ask.server % servers.len()], |out| header.write(out));
        });
        request.flush();
    }
}
