//! A venue's order path on this thread, behind cards in memory, and the client on their other side.
//!
//! The agents, their runner, the ports and the logs are those of `rialto run` over AF_XDP. Time is made up, so the same
//! orders always cause the same work. Must not know what is measured.

use rialto_base::types::units::SECOND;
use std::net::SocketAddrV4;
use std::os::fd::RawFd;

use af_xdp::packet::{Address, Parser, Template, UdpChecksum};
use rialto_base::agent::Runner;
use rialto_base::clock::{Clock, ManualClock, SystemClock};
use rialto_base::types::Nanos;
use rialto_base::wire::mold::{self, Packet};
use rialto_net::Port;

use super::node::{CLIENT, CLIENT_MAC, LINES, Node, SESSIONS, Shape, Stage, gateway, mac};
use super::voters;
use crate::real::Rules;
use crate::wire::flow::{Flow, Message};
use crate::wire::login::seats;
use crate::wire::seat::{Seat, answer, reports};

/// Datagrams of 25 orders that fill the book before a measurement.
const RESTING_DATAGRAMS: usize = 160;
const GATEWAY: SocketAddrV4 = gateway(1);
/// The archiver and the preparer get their turn after so many orders: a small part of a segment.
const BACKGROUND_ORDERS: u64 = 1_000;
/// A leader answers within so many round trips to its followers.
const ROUND_TRIPS_MAX: usize = 4;

/// The node whose cycles are measured.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Measured {
    /// The one that serves the client: a leader, or one machine.
    Front = 0,
    /// The first follower.
    Follower = 1,
}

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
}

/// The client's port, and the switch between the cards. A flush lets the venue work until it has nothing to do.
struct Link {
    /// The first one serves.
    nodes: Vec<Node>,
    template: Template,
    /// Frames arrive at its time.
    clock: ManualClock,
    /// What the nodes have sent to the client or on the feed.
    outside: Vec<Vec<u8>>,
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
    /// A venue with logged-in sessions and 4,000 resting orders. Each agent of the order path passes through `wrap`. Err says why
    /// the host cannot run it.
    pub fn new(shape: Shape, mut wrap: impl FnMut(Stage) -> Stage) -> Result<Rig, String> {
        let clock = ManualClock::new(SystemClock::new().now());
        let nodes = match shape.is_cluster {
            true => voters::start(shape, &clock, &mut wrap)?,
            false => vec![Node::alone(shape, &mut wrap)?],
        };
        // The exchange has an event for each new second.
        let begun = if shape.is_cluster { clock.now() } else { SystemClock::new().now() };
        clock.set(Nanos(begun.0.next_multiple_of(SECOND)));
        // A login is signed with the time, which must be near the venue's however slowly this runs.
        let clients = ManualClock::new(clock.now());
        let mut link = Link { nodes, template: template(), clock, outside: Vec::new() };
        if shape.is_cluster {
            link.rest(2 * SECOND);
            link.nodes[0].check_serving()?;
            clients.set(link.clock.now());
        }
        let mut seats =
            seats(&mut link, GATEWAY, &clients, SESSIONS, || _ = clients.advance(1_000_000))?;
        seats.iter_mut().for_each(|seat| seat.flow.follow(shape.rules));
        let mut rig = Rig { link, seats, rules: shape.rules, turn: 0, tally: Tally::default() };
        // Slowly enough for the runner to have done its housekeeping several times.
        let resting = Load { datagrams: 1, packed: 25, cycle_ns: 1_000_000 };
        rig.drive(resting, RESTING_DATAGRAMS, Flow::deep, Measured::Front, Runner::step)?;
        Ok(rig)
    }

    /// Offers `load` so many `times`. Each duty cycle of the `measured` node is a call of `step`. One machine gets one each time. A
    /// leader gets one for the orders and one for its followers' answers, with the same `now`.
    ///
    /// Err: an order was not answered in that time, or was rejected, or a frame is damaged, or the feed is not whole, or a
    /// follower has fallen behind.
    pub fn run(
        &mut self,
        load: Load,
        times: usize,
        measured: Measured,
        step: impl FnMut(&mut Runner, Nanos) -> usize,
    ) -> Result<(), String> {
        self.drive(load, times, Flow::next, measured, step)
    }

    fn drive(
        &mut self,
        load: Load,
        times: usize,
        next: fn(&mut Flow) -> Message,
        measured: Measured,
        mut step: impl FnMut(&mut Runner, Nanos) -> usize,
    ) -> Result<(), String> {
        let mut background_at = 0;
        let (sent_before, feed_before) = (self.tally.sent, self.tally.feed[0]);
        for _ in 0..times {
            let (now, applied) = (self.link.clock.now(), self.link.nodes[0].applied());
            if self.tally.sent >= background_at {
                background_at = self.tally.sent + BACKGROUND_ORDERS;
                self.link.nodes.iter_mut().for_each(|node| node.archive(now));
            }
            self.link.nodes.iter_mut().for_each(|node| node.report(now));
            for _ in 0..load.datagrams {
                self.send(load.packed, next);
            }
            self.link.clock.advance(load.cycle_ns);
            self.serve(measured, &mut step);
            let tally = &self.tally;
            if tally.answered != tally.sent || tally.faults > 0 || tally.feed[0] != tally.feed[1] {
                return Err(format!("the venue has not served its orders: {tally:?}"));
            }
            // The next entry tells a follower what is committed.
            if load.datagrams > 0 && self.link.nodes.iter().any(|node| node.applied() < applied) {
                return Err("a follower has not applied the orders before the last ones".into());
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

    /// The cycles that answer what was sent.
    fn serve(&mut self, measured: Measured, step: &mut impl FnMut(&mut Runner, Nanos) -> usize) {
        let Rig { link, seats, tally, .. } = self;
        let count = link.nodes.len();
        let cycles = if count > 1 { 1 + ROUND_TRIPS_MAX * count } else { 1 };
        for (cycle, at) in (0..count).cycle().take(cycles).enumerate() {
            match at == measured as usize {
                true => link.cycle(at, &mut *step),
                false => link.cycle(at, Runner::step),
            };
            link.outside.drain(..).for_each(|frame| tally.note(&frame, seats));
            if at == 0 && cycle > 0 && tally.answered == tally.sent {
                break;
            }
        }
    }

    /// One datagram of the session whose turn it is.
    fn send(&mut self, packed: usize, next: fn(&mut Flow) -> Message) {
        let seat = &mut self.seats[self.turn % SESSIONS as usize];
        self.turn += 1;
        self.link.send(GATEWAY, |out| seat.write(out, packed, next));
        self.tally.sent += packed as u64;
    }
}

impl Tally {
    fn note(&mut self, frame: &[u8], seats: &[Seat]) {
        let parsed = Parser { verify_udp_checksum: true, ..Parser::default() }.parse(frame).ok();
        let Some(datagram) = parsed else {
            self.faults += 1;
            return;
        };
        let Some(line) = LINES.iter().position(|line| *line == datagram.destination) else {
            // A report with a wrong packet MAC leaves its order without an answer.
            let blocks = reports(seats, datagram.payload).into_iter().flat_map(|(_, all)| all);
            for block in blocks.filter(|block| answer(block).is_some()) {
                self.answered += 1;
                self.faults += u64::from(block[0] == b'J');
            }
            return;
        };
        match mold::parse(datagram.payload) {
            Ok((header, Packet::Messages(_))) => {
                // The messages before the logins have passed unseen.
                let last = &mut self.feed[line];
                self.faults += u64::from(*last != 0 && header.sequence != *last + 1);
                *last = header.sequence + u64::from(header.count) - 1;
            }
            Ok(_) => {}
            Err(_) => self.faults += 1,
        }
    }
}

impl Link {
    /// One duty cycle of the node `at`, by a call of `step`. Then its frames travel. Returns how much work it did.
    fn cycle(&mut self, at: usize, mut step: impl FnMut(&mut Runner, Nanos) -> usize) -> usize {
        let (now, mut frames) = (self.clock.now(), Vec::new());
        let work = step(&mut self.nodes[at].runner, now);
        self.nodes[at].card.collect(|frame| frames.push(frame.to_vec()));
        for frame in frames {
            let to = Parser::default().parse(&frame).ok().map(|datagram| datagram.destination);
            match self.nodes.iter_mut().find(|node| to.is_some() && node.raft == to) {
                Some(node) => node.deliver(now, |place| {
                    place[..frame.len()].copy_from_slice(&frame);
                    frame.len()
                }),
                None => self.outside.push(frame),
            }
        }
        work
    }

    /// Lets so many ns pass without orders.
    fn rest(&mut self, ns: u64) {
        const STEP_NS: u64 = 1_000_000;
        for _ in 0..ns / STEP_NS {
            let now = self.clock.advance(STEP_NS);
            self.nodes.iter_mut().for_each(|node| node.report(now));
            self.flush();
        }
    }
}

impl Port for Link {
    fn receive(&mut self, mut on_datagram: impl FnMut(&[u8], SocketAddrV4)) -> usize {
        let frames = std::mem::take(&mut self.outside);
        let datagrams = frames.iter().filter_map(|frame| Parser::default().parse(frame).ok());
        datagrams
            .filter(|datagram| datagram.destination == CLIENT)
            .for_each(|datagram| on_datagram(datagram.payload, datagram.source));
        frames.len()
    }

    /// Everything goes to the gateway. What the card refuses stays without an answer.
    fn send(&mut self, _to: SocketAddrV4, fill: impl FnOnce(&mut [u8]) -> usize) {
        self.nodes[0].deliver(self.clock.now(), |chunk| {
            let length = fill(&mut chunk[self.template.payload_at()..]);
            self.template.finish(chunk, length).unwrap_or(0)
        });
    }

    fn flush(&mut self) {
        while (0..self.nodes.len()).map(|at| self.cycle(at, Runner::step)).sum::<usize>() > 0 {}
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
        destination_mac: mac(1),
        source: CLIENT,
        destination: GATEWAY,
        vlan: None,
        ttl: 64,
        traffic_class: 0,
    };
    Template::new(&address, UdpChecksum::Full)
}
