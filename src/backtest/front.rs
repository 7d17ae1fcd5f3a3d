//! The gateway and the publisher of a backtest, and the network in memory that leads to the engines.
//!
//! The network loses nothing, and each way takes the backtest's latency. So there is only line A, and no retransmitter.

use crate::error::BacktestError;
use crate::members::Seat;
use rialto_base::agent::Agent;
use rialto_base::clock::ManualClock;
use rialto_base::limits::Limits;
use rialto_base::types::*;
use rialto_client::broker::BrokerConfig;
use rialto_client::subscriber::{FeedHandler, FeedOptions};
use rialto_client::{Client, Error, Feed, Session};
use rialto_exchange::genesis::{Genesis, SessionSpec};
use rialto_net::memory::Line;
use rialto_net::{AnyPort, DATAGRAM_BYTES_MAX, MemoryNetwork, MemoryPort, Port};
use rialto_node::day::{NodeLinks, StartTimes};
use rialto_node::topology::{self, FrontOptions, FrontPorts, Switch};
use rialto_path::board::SessionBoard;
use rialto_path::gateway::{Egress, GatewayConfig, Ingress, Rate, Resender, SessionConfig};
use rialto_path::publisher::{Publisher, PublisherConfig};
use rialto_path::retransmitter::RetransmitterConfig;
use rialto_path::timer::{Schedule, Timer};
use std::net::{Ipv4Addr, SocketAddrV4};
use std::os::fd::RawFd;
use std::sync::Arc;

/// From the range that RFC 2544 keeps for tests, so no session of a stored day was there.
const VENUE: Ipv4Addr = Ipv4Addr::new(198, 18, 0, 1);
const ENGINES: [u8; 3] = [198, 18, 1];
const GATEWAY: SocketAddrV4 = SocketAddrV4::new(VENUE, 9001);
const GROUP_A: SocketAddrV4 = SocketAddrV4::new(Ipv4Addr::new(239, 192, 0, 1), 9101);
const GROUP_B: SocketAddrV4 = SocketAddrV4::new(Ipv4Addr::new(239, 192, 0, 2), 9102);
/// Of the gateway and of the engines. Nobody else reaches this network.
const KEY: [u8; 32] = [0x42; 32];

/// When the market opens and closes, and when the day ends.
pub(crate) struct Hours {
    pub schedule: Schedule,
    pub ends: Nanos,
}

/// The ports at which datagrams wait for an engine.
pub(crate) struct Inbox([MemoryPort; 2]);

impl Inbox {
    pub fn is_ready(&self) -> bool {
        self.0.iter().any(MemoryPort::is_ready)
    }
}

pub(crate) struct Front {
    network: MemoryNetwork,
    latency_ns: u64,
    /// A second handle on the gateway's port.
    gateway: MemoryPort,
    ingress: Ingress<VenuePort>,
    publisher: Publisher<VenuePort>,
    egress: Egress<VenuePort, ManualClock>,
    resender: Resender<VenuePort>,
    board: Arc<SessionBoard>,
}

impl Front {
    /// Without `hours` the commands of a stored day keep the time, and there is no timer.
    pub fn open(
        genesis: &Genesis,
        mut links: NodeLinks,
        seats: &[Seat],
        hours: Option<Hours>,
        latency_ns: u64,
        clock: &ManualClock,
    ) -> Result<(Front, Option<Timer>), BacktestError> {
        let (session, midnight, has_timer) =
            (genesis.feed_session(), genesis.midnight, hours.is_some());
        let limits = Limits::PRODUCT;
        let options = FrontOptions {
            gateway: gateway_config(genesis, seats),
            feed: PublisherConfig { group_a: GROUP_A, group_b: GROUP_B, session, midnight, limits },
            line_pace: None,
            repair: RetransmitterConfig::new(session, midnight),
            ends: hours.as_ref().map(|hours| hours.ends),
            schedule: hours.map_or(Schedule::OpenAtOnce, |hours| hours.schedule),
        };
        let network = MemoryNetwork::simulated(0);
        let gateway = network.bind(GATEWAY).expect("the network is new");
        let port = || VenuePort::new(&gateway);
        let ports = FrontPorts {
            ingress: port(),
            egress: port(),
            resender: port(),
            feed: port(),
            repair: port(),
        };
        let commands = links.gateway_sequencer.take().expect("a ring was asked for");
        let times = &mut StartTimes::new(clock.clone());
        let topology::Front { ingress, publisher, egress, timer, resender, board, .. } =
            topology::Front::open(options, ports, commands, links, &Switch::on(), times)?;
        if !has_timer {
            ingress.ignore_hours();
        }
        let front =
            Front { network, latency_ns, gateway, ingress, publisher, egress, resender, board };
        Ok((front, has_timer.then_some(timer)))
    }

    /// The client of the engine with this `index`, on a host of its own. It gets all that the venue sends from now on.
    pub fn connect(
        &self,
        index: usize,
        user: User,
        settings: BrokerConfig,
    ) -> Result<(Client<AnyPort>, Inbox), Error> {
        let [a, b, c] = ENGINES;
        let host = Ipv4Addr::new(a, b, c, index as u8 + 1);
        let line = Some(Line { delay_ns: self.latency_ns, ..Line::GOOD });
        self.network.set_line(host, VENUE, line);
        self.network.set_line(VENUE, host, line);
        let bind = || self.network.bind(SocketAddrV4::new(host, 0));
        let (orders, line_a) = (bind()?, self.network.join(GROUP_A, host)?);
        let inbox = Inbox([orders.try_clone()?, line_a.try_clone()?]);
        let [orders, line_a, line_b, request] =
            [orders, line_a, self.network.join(GROUP_B, host)?, bind()?].map(AnyPort::Memory);
        let seed = Some(index as u64);
        let config = BrokerConfig { user, key: KEY, gateways: vec![GATEWAY], seed, ..settings };
        let handler = FeedHandler::new(line_a, line_b, request, Vec::new(), FeedOptions::default());
        Ok((
            Client::new(Some(Session::new(config, orders)?), Some(Feed::new(handler, None))),
            inbox,
        ))
    }

    /// Delivers what has arrived by `now`. Returns when the next datagram reaches an engine or the venue.
    #[inline]
    pub fn advance(&self, now: Nanos) -> Option<Nanos> {
        self.network.advance(now.0).map(Nanos)
    }

    /// The same, but `now` if a datagram waits for the venue.
    #[inline]
    pub fn next_arrival(&self, now: Nanos) -> Option<Nanos> {
        let next = self.advance(now);
        if self.gateway.is_ready() { Some(now) } else { next }
    }

    /// Keeps a session without a client from timing out.
    #[inline]
    pub fn hear(&self, session: SessionSlot, now: Nanos) {
        self.board.hear(session, now);
    }

    #[inline]
    pub fn receive(&mut self, now: Nanos) -> usize {
        self.ingress.duty_cycle(now)
    }

    /// The feed leaves before the reports, as it does live.
    #[inline]
    pub fn send(&mut self, now: Nanos) -> usize {
        match self.publisher.duty_cycle(now) {
            0 => self.egress.duty_cycle(now),
            done => done,
        }
    }

    /// Lets the resender read to the end of the event log.
    pub fn catch_up(&mut self, now: Nanos) {
        while self.resender.duty_cycle(now) > 0 {}
    }
}

/// Only the engines can log in.
fn gateway_config(genesis: &Genesis, seats: &[Seat]) -> GatewayConfig {
    let session = |(slot, spec): (u16, &SessionSpec)| {
        let seat = seats.iter().find(|seat| seat.slot.0 == slot);
        SessionConfig {
            user: spec.user,
            name: genesis.downstream_name_of(spec.user),
            key: KEY,
            allow: seat.map(|_| "198.18.1.0/24".parse().expect("a network")).into_iter().collect(),
            rate: seat.map_or(Rate::default(), |seat| seat.rate),
            open: true,
            needs_mac: false,
        }
    };
    let sessions = (0..).zip(&genesis.sessions).map(session).collect();
    GatewayConfig { sessions, ..GatewayConfig::of_day(GATEWAY, KEY, genesis) }
}

/// A port of the venue. What no engine would get never enters the network: line B, and the reports of the flow.
struct VenuePort {
    port: MemoryPort,
    discarded: Box<[u8; DATAGRAM_BYTES_MAX]>,
}

impl VenuePort {
    fn new(gateway: &MemoryPort) -> VenuePort {
        let port = gateway.try_clone().expect("a port in memory always has another handle");
        VenuePort { port, discarded: Box::new([0; DATAGRAM_BYTES_MAX]) }
    }
}

impl Port for VenuePort {
    fn receive(&mut self, on_datagram: impl FnMut(&[u8], SocketAddrV4)) -> usize {
        self.port.receive(on_datagram)
    }

    fn send(&mut self, to: SocketAddrV4, fill: impl FnOnce(&mut [u8]) -> usize) {
        if to == GROUP_A || to.ip().octets().starts_with(&ENGINES) {
            self.port.send(to, fill);
        } else {
            fill(&mut self.discarded[..]);
        }
    }

    fn flush(&mut self) {
        self.port.flush();
    }

    fn local(&self) -> SocketAddrV4 {
        self.port.local()
    }

    fn poll_fd(&self) -> Option<RawFd> {
        None
    }

    fn dropped(&self) -> u64 {
        0
    }
}
