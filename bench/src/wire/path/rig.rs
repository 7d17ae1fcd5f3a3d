//! A venue's order path on this thread, behind a card in memory, and the client on the card's other side.
//!
//! The agents, their runner, the ports and the logs are those of `rialto run` over AF_XDP. Time is made up, so the same
//! orders always cause the same work. Must not know what is measured.

use std::net::{Ipv4Addr, SocketAddrV4};
use std::os::fd::RawFd;
use std::sync::Arc;

use af_xdp::packet::{Address, Parser, Template, UdpChecksum};
use af_xdp::{MacAddress, MemoryCard};
use rialto_base::agent::{Agent, Runner, RunnerOptions};
use rialto_base::clock::{Clock, ManualClock, SystemClock};
use rialto_base::types::Nanos;
use rialto_base::wire::mold::{self, Packet, PacketBuilder};
use rialto_control::config::{AgentName, Config};
use rialto_net::xdp::Nic;
use rialto_net::{AnyPort, Port};
use rialto_node::topology::{Ports, Surroundings, assemble_as_run, budget_ns};
use rialto_path::gateway::Entropy;
use rialto_store::{Day, files};
use tempfile::TempDir;

use crate::real::Rules;
use crate::wire::client::{Seat, answer};
use crate::wire::flow::{Flow, Message};
use crate::wire::login::seats;
use crate::wire::place::Cpus;
use crate::wire::venue::{Setting, configure, repair_server};

const SESSIONS: u32 = 8;
/// Datagrams of 25 orders that fill the book before a measurement.
const RESTING_DATAGRAMS: usize = 160;
/// Addresses for documentation (RFC 5737). They exist only on the card.
const GATEWAY: SocketAddrV4 = SocketAddrV4::new(Ipv4Addr::new(198, 51, 100, 1), 9_001);
const CLIENT: SocketAddrV4 = SocketAddrV4::new(Ipv4Addr::new(198, 51, 100, 2), 5_000);
const CLIENT_MAC: MacAddress = MacAddress([2, 0, 0, 0, 0, 2]);
const VENUE_MAC: MacAddress = MacAddress([2, 0, 0, 0, 0, 1]);
const LINES: [SocketAddrV4; 2] = [
    SocketAddrV4::new(Ipv4Addr::new(239, 29, 0, 1), 9_101),
    SocketAddrV4::new(Ipv4Addr::new(239, 29, 0, 2), 9_102),
];
const SECOND_NS: u64 = 1_000_000_000;
/// The archiver and the preparer get their turn after so many orders: a small part of a segment.
const BACKGROUND_ORDERS: u64 = 1_000;

/// An agent of the order path.
pub type Stage = Box<dyn Agent + Send>;

/// What each duty cycle gets.
#[derive(Clone, Copy)]
pub struct Load {
    /// Datagrams, each of the next session.
    pub datagrams: usize,
    /// Orders in each of them.
    pub packed: usize,
    /// Time from cycle to cycle, ns.
    pub cycle_ns: u64,
}

/// See the module's head.
pub struct Rig {
    link: Link,
    seats: Vec<Seat>,
    rules: Rules,
    turn: usize,
    tally: Tally,
    background: Vec<Stage>,
    // Dropped after the agents.
    _day: Day,
    _dirs: [TempDir; 2],
}

/// The client's port. A flush lets the venue work until it has nothing to do.
struct Link {
    card: MemoryCard,
    template: Template,
    runner: Runner,
    now: Nanos,
    /// Of the venue's clock: frames arrive at `now`.
    monotonic_offset: u64,
}

/// What the client has sent and seen.
#[derive(Default, Debug)]
struct Tally {
    sent: u64,
    answered: u64,
    /// Rejected orders, damaged frames and gaps of the feed.
    faults: u64,
    /// Last message on each line.
    feed: [u64; 2],
}

impl Rig {
    /// A venue with `rules`, logs in segments of `segment_bytes`, logged-in sessions, and 4,000 resting orders. Each agent of the
    /// order path passes through `wrap`. Err says why the host cannot run it.
    pub fn new(
        rules: Rules,
        segment_bytes: u64,
        wrap: impl FnMut(Stage) -> Stage,
    ) -> Result<Rig, String> {
        Rig::limited(None, rules, segment_bytes, wrap)
    }

    /// As [`Rig::new`], with this `gateway.wait_max_ms`.
    pub fn limited(
        wait_max_ms: Option<u64>,
        rules: Rules,
        segment_bytes: u64,
        wrap: impl FnMut(Stage) -> Stage,
    ) -> Result<Rig, String> {
        let data = TempDir::new().map_err(|e| format!("make a temporary directory: {e}"))?;
        let hot = TempDir::new_in("/dev/shm").or_else(|_| TempDir::new());
        let hot = hot.map_err(|e| format!("make a temporary directory: {e}"))?;
        configure(data.path(), hot.path(), *CLIENT.ip(), &setting(rules))?;
        let mut config =
            Config::load(&data.path().join("rialto.toml")).map_err(|e| e.to_string())?;
        (config.segment_bytes, config.capacities.orders_max) = (segment_bytes, 50_000);
        config.hot_segments_max = 8;
        config.wait_max_ms = wait_max_ms;

        let failed = |error| format!("the card in memory: {error}");
        let destinations = [GATEWAY, repair_server(GATEWAY)];
        let (mut nic, card) =
            Nic::in_memory(VENUE_MAC, &destinations, (*CLIENT.ip(), CLIENT_MAC)).map_err(failed)?;
        let any = |port| AnyPort::Xdp(Box::new(port));
        let ports = Ports {
            gateway: any(nic.bind(GATEWAY).map_err(failed)?.for_strangers()),
            feed: any(nic.multicast_sender(*GATEWAY.ip(), 1).map_err(failed)?),
            repair: any(nic.bind(destinations[1]).map_err(failed)?),
        };
        let (clock, entropy) = (SystemClock::new(), Entropy::seeded(1));
        let surroundings =
            Surroundings { clock, storage: files(), hot: hot.path().into(), ports, entropy };
        let mut assembly = assemble_as_run(&config, surroundings).map_err(|e| e.to_string())?;
        let duties = nic.start().map_err(failed)?;

        let mut stages: Vec<Stage> = vec![Box::new(duties.receive)];
        stages.extend(assembly.take(&config.threads[0].agents).into_iter().map(|a| a.agent));
        stages.push(Box::new(duties.transmit));
        let mut background: Vec<Stage> =
            assembly.take(&[AgentName::Archiver]).into_iter().map(|a| a.agent).collect();
        background.extend(assembly.preparer.take().map(|preparer| Box::new(preparer) as Stage));
        let options = RunnerOptions::new(clock, Arc::default());
        let runner = Runner::new("path", stages.into_iter().map(wrap).collect(), options);
        let mut link = Link {
            card,
            template: template(),
            runner: runner.with_budgets(budget_ns),
            // The exchange has an event for each new second.
            now: Nanos(clock.now().0.next_multiple_of(SECOND_NS)),
            monotonic_offset: clock.monotonic_offset(),
        };
        // A login is signed with the time, which must be near the venue's however slowly this runs.
        let clients = ManualClock::new(link.now);
        let mut seats =
            seats(&mut link, GATEWAY, &clients, SESSIONS, || _ = clients.advance(1_000_000))?;
        seats.iter_mut().for_each(|seat| seat.flow.follow(rules));
        let (tally, _day, _dirs) = (Tally::default(), assembly.day, [data, hot]);
        let mut rig = Rig { link, seats, rules, turn: 0, tally, background, _day, _dirs };
        // Slowly enough for the runner to have done its housekeeping several times.
        let resting = Load { datagrams: 1, packed: 25, cycle_ns: 1_000_000 };
        rig.drive(resting, RESTING_DATAGRAMS, Flow::deep, Runner::step)?;
        Ok(rig)
    }

    /// Runs `cycles` duty cycles under `load`, each by a call of `step`. Err: an order was not answered in its cycle, or
    /// was rejected, or a frame is damaged, or the feed is not whole.
    pub fn run(
        &mut self,
        load: Load,
        cycles: usize,
        step: impl FnMut(&mut Runner, Nanos) -> usize,
    ) -> Result<(), String> {
        self.drive(load, cycles, Flow::next, step)
    }

    fn drive(
        &mut self,
        load: Load,
        cycles: usize,
        next: fn(&mut Flow) -> Message,
        mut step: impl FnMut(&mut Runner, Nanos) -> usize,
    ) -> Result<(), String> {
        let mut background_at = 0;
        let (sent_before, feed_before) = (self.tally.sent, self.tally.feed[0]);
        for _ in 0..cycles {
            if self.tally.sent >= background_at {
                background_at = self.tally.sent + BACKGROUND_ORDERS;
                let now = self.link.now;
                while self.background.iter_mut().map(|a| a.duty_cycle(now)).sum::<usize>() > 0 {}
            }
            for _ in 0..load.datagrams {
                self.send(load.packed, next);
            }
            self.link.now = self.link.now.plus(load.cycle_ns);
            step(&mut self.link.runner, self.link.now);
            let tally = &mut self.tally;
            self.link.card.collect(|frame| tally.note(frame));
            if tally.answered != tally.sent || tally.faults > 0 || tally.feed[0] != tally.feed[1] {
                return Err(format!("the venue has not served its orders: {tally:?}"));
            }
        }
        // Each order is added to the book, is deleted from it, or trades. Hidden orders and stops are not on the feed.
        let sent = self.tally.sent - sent_before;
        let unseen = if self.rules == Rules::Venue { sent / 20 } else { 0 };
        match self.tally.feed[0] - feed_before >= sent - unseen {
            true => Ok(()),
            false => Err(format!("the feed has fewer messages than orders: {:?}", self.tally)),
        }
    }

    /// One datagram of the session whose turn it is.
    fn send(&mut self, packed: usize, next: fn(&mut Flow) -> Message) {
        let seat = &mut self.seats[self.turn % SESSIONS as usize];
        self.turn += 1;
        self.link.send(GATEWAY, |out| {
            let mut packet = PacketBuilder::new(out, seat.token, seat.sequence);
            for _ in 0..packed {
                next(&mut seat.flow).push(&mut packet);
            }
            packet.finish()
        });
        seat.sequence += packed as u64;
        self.tally.sent += packed as u64;
    }
}

impl Tally {
    fn note(&mut self, frame: &[u8]) {
        let parsed = Parser { verify_udp_checksum: true, ..Parser::default() }.parse(frame).ok();
        let Some((to, Ok((header, packet)))) =
            parsed.map(|datagram| (datagram.destination, mold::parse(datagram.payload)))
        else {
            self.faults += 1;
            return;
        };
        let Packet::Messages(blocks) = packet else { return };
        if let Some(line) = LINES.iter().position(|line| *line == to) {
            // The messages before the logins have passed unseen.
            let last = &mut self.feed[line];
            self.faults += u64::from(*last != 0 && header.sequence != *last + 1);
            *last = header.sequence + u64::from(header.count) - 1;
        } else if header.sequence > 0 {
            for block in blocks.filter(|block| answer(block).is_some()) {
                self.answered += 1;
                self.faults += u64::from(block[0] == b'J');
            }
        }
    }
}

impl Port for Link {
    fn receive(&mut self, mut on_datagram: impl FnMut(&[u8], SocketAddrV4)) -> usize {
        self.card.collect(|frame| {
            if let Ok(datagram) = Parser::default().parse(frame)
                && datagram.destination == CLIENT
            {
                on_datagram(datagram.payload, datagram.source);
            }
        })
    }

    /// Everything goes to the gateway. What the card refuses stays without an answer.
    fn send(&mut self, _to: SocketAddrV4, fill: impl FnOnce(&mut [u8]) -> usize) {
        self.card.deliver_at(self.now.0.wrapping_sub(self.monotonic_offset), |chunk| {
            let length = fill(&mut chunk[self.template.payload_at()..]);
            self.template.finish(chunk, length).unwrap_or(0)
        });
    }

    fn flush(&mut self) {
        while self.runner.step(self.now) > 0 {}
    }

    fn local(&self) -> SocketAddrV4 {
        CLIENT
    }

    fn poll_fd(&self) -> Option<RawFd> {
        None
    }

    fn dropped(&self) -> u64 {
        0
    }
}

/// The client's headers, with a checksum for the venue to verify.
fn template() -> Template {
    let address = Address {
        source_mac: CLIENT_MAC,
        destination_mac: VENUE_MAC,
        source: CLIENT,
        destination: GATEWAY,
        vlan: None,
        ttl: 64,
        traffic_class: 0,
    };
    Template::new(&address, UdpChecksum::Full)
}

/// The venue of `wire`, of which only the configuration is used.
fn setting(rules: Rules) -> Setting {
    let cpus = Cpus { server: 0, client: 0, fifo: None };
    Setting { groups: LINES, rules, ..Setting::plain("rialto".into(), cpus, SESSIONS, GATEWAY) }
}
