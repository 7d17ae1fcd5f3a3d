//! The duties of the cards with AF_XDP, and where each stands among the agents.
//!
//! Consumes opened cards; produces agents and counters. Each card has rings and frames of its own, so a card that takes
//! nothing holds up no other. Must not know what the ports carry.

use rialto_base::agent::Agent;
use rialto_base::counters::CounterSet;
use rialto_base::types::Nanos;
use rialto_control::config::AgentName;
use rialto_net::xdp::{Duties, Nic, NicCounters, Transmit, XdpError};
use std::os::fd::RawFd;
use std::sync::Arc;

/// Between two tries to send what a line's card has not taken. Each try is a system call on the order path.
const RETRY_NS: u64 = 100_000;

type Duty = Box<dyn Agent + Send>;

/// What an interface is for.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Purpose {
    Orders,
    Raft,
    LineA,
    LineB,
}

/// For each purpose, the names of the three sets of counters of a card that was opened for it.
pub const CARD_COUNTERS: [[&str; 3]; 4] = [
    ["nic", "card", "bypass"],
    ["nic_raft", "card_raft", "bypass_raft"],
    ["nic_a", "card_a", "bypass_a"],
    ["nic_b", "card_b", "bypass_b"],
];

impl Purpose {
    /// The key of `[network]` that has its path.
    pub(super) fn key(self) -> &'static str {
        ["path", "path_raft", "path_a", "path_b"][self as usize]
    }
}

/// A card whose ports are being made.
pub(super) struct Card {
    pub(super) nic: Nic,
    /// The first one that needed it.
    pub(super) purpose: Purpose,
    pub(super) has_raft: bool,
    pub(super) has_line: bool,
}

impl Card {
    /// The error for a purpose that cannot share it.
    pub(super) fn in_use(&self) -> XdpError {
        XdpError::CardInUse { card: self.nic.device().name.clone(), path: self.nic.path() }
    }
}

/// A place on the thread that has this agent.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum At {
    /// Before all agents: frames come in before the first who reads them.
    Start(AgentName),
    /// Directly after it: the feed leaves before the reports.
    After(AgentName),
    /// After all agents, so that one system call sends what all of them wrote.
    End(AgentName),
}

/// The duties of all cards.
#[derive(Default)]
pub(super) struct CardDuties {
    placed: Vec<(At, Duty)>,
    /// For one thread off the order path.
    pub(super) errands: Vec<Duty>,
    /// What that thread may park on.
    pub(super) park_fds: Vec<RawFd>,
    pub(super) counters: Vec<Arc<dyn CounterSet>>,
    /// In the order of the cards.
    pub(super) nics: Vec<Arc<NicCounters>>,
}

impl CardDuties {
    /// No port can be made afterwards. Err: the host has no descriptor left.
    pub(super) fn start(cards: Vec<Card>) -> Result<CardDuties, XdpError> {
        let (mut all, mut lines, mut errands) =
            (CardDuties::default(), Vec::new(), Vec::<Duty>::new());
        for Card { nic, purpose, has_line, .. } in cards {
            let Duties { receive, transmit, errand, park_fds, counters } = nic.start()?;
            let [nic_name, card_name, bypass_name] = CARD_COUNTERS[purpose as usize];
            all.counters.push(Arc::new(Renamed(nic_name, counters.clone())));
            all.counters.push(Arc::new(Renamed(card_name, errand.card_counters())));
            all.counters.push(Arc::new(Renamed(bypass_name, errand.bypass_counters())));
            all.nics.push(counters);
            all.park_fds.extend(park_fds);
            if purpose == Purpose::Orders {
                all.placed.push((At::Start(AgentName::Ingress), Box::new(receive)));
                all.placed.push((At::End(AgentName::Egress), Box::new(transmit)));
                all.errands.push(Box::new(errand));
                continue;
            }
            errands.push(Box::new(errand));
            let raft = |name, duty: Duty| Box::new(Together(name, vec![duty])) as Duty;
            match purpose {
                Purpose::Raft => all.placed.push((
                    At::Start(AgentName::Sequencer),
                    raft("raft_receive", Box::new(receive)),
                )),
                // It gets no frame, but holds the program, and wakes a driver that asks for it.
                _ => errands.push(Box::new(receive)),
            }
            match has_line {
                true => lines.push(transmit),
                false => all.placed.push((
                    At::End(AgentName::Sequencer),
                    raft("raft_transmit", Box::new(transmit)),
                )),
            }
        }
        if !lines.is_empty() {
            let duty = LineTransmit { cards: lines, is_reversed: false, next_retry: Nanos(0) };
            all.placed.push((At::After(AgentName::Publisher), Box::new(duty)));
        }
        if !errands.is_empty() {
            all.errands.push(Box::new(Together("other_errands", errands)));
        }
        Ok(all)
    }

    /// Takes the duties whose place is `place` of one of `agents`.
    pub(super) fn take(&mut self, place: fn(AgentName) -> At, agents: &[AgentName]) -> Vec<Duty> {
        let is_here = |(at, _): &mut (At, Duty)| agents.iter().any(|agent| place(*agent) == *at);
        self.placed.extract_if(.., is_here).map(|(_, duty)| duty).collect()
    }
}

/// Sends on the lines' own cards, two at most. They take turns to be the first.
struct LineTransmit {
    cards: Vec<Transmit>,
    is_reversed: bool,
    next_retry: Nanos,
}

impl Agent for LineTransmit {
    fn name(&self) -> &'static str {
        "line_transmit"
    }

    /// A card that takes nothing gives its port no frames back, so it soon has nothing new.
    fn duty_cycle(&mut self, now: Nanos) -> usize {
        let retries = now >= self.next_retry;
        if retries {
            self.next_retry = now.plus(RETRY_NS);
        }
        let send = |card: &mut Transmit| {
            if retries || card.has_frames() {
                return card.duty_cycle(now);
            }
            // Reports wait until the driver has read the feed's frames.
            card.look_at_driver();
            0
        };
        let cards = self.cards.iter_mut();
        let sent =
            if self.is_reversed { cards.rev().map(send).sum() } else { cards.map(send).sum() };
        self.is_reversed ^= sent > 0;
        sent
    }

    fn housekeeping(&mut self, now: Nanos) {
        self.cards.iter_mut().for_each(|card| card.housekeeping(now));
    }
}

/// Duties under one name, which differs from that of the same duty of the orders' card.
struct Together(&'static str, Vec<Duty>);

impl Agent for Together {
    fn name(&self) -> &'static str {
        self.0
    }

    fn duty_cycle(&mut self, now: Nanos) -> usize {
        self.1.iter_mut().map(|duty| duty.duty_cycle(now)).sum()
    }

    fn housekeeping(&mut self, now: Nanos) {
        self.1.iter_mut().for_each(|duty| duty.housekeeping(now));
    }
}

/// Counters under the name of their card.
struct Renamed(&'static str, Arc<dyn CounterSet>);

impl CounterSet for Renamed {
    fn agent(&self) -> &'static str {
        self.0
    }

    fn visit(&self, visit: &mut dyn FnMut(&'static str, u64)) {
        self.1.visit(visit);
    }

    fn help(&self, name: &str) -> Option<&'static str> {
        self.1.help(name)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use af_xdp::MacAddress;
    use rialto_net::Port;
    use rialto_net::xdp::TRANSMIT_FRAMES;
    use std::net::{Ipv4Addr, SocketAddrV4};

    #[test]
    fn a_card_that_takes_nothing_costs_the_other_line_no_frame_and_sends_again_later() {
        let (own, mac) = (Ipv4Addr::new(10, 0, 0, 1), MacAddress([2, 0, 0, 0, 0, 7]));
        let group = SocketAddrV4::new(Ipv4Addr::new(239, 1, 2, 3), 9_101);
        let mut cards = Vec::new();
        let [(mut a, mut stuck), (mut b, mut good)] =
            [Purpose::LineA, Purpose::LineB].map(|purpose| {
                let (mut nic, wire) = Nic::in_memory(mac, &[], (own, mac)).unwrap();
                let port = nic.line(own, None, 1).unwrap();
                cards.push(Card { nic, purpose, has_raft: false, has_line: true });
                (port, wire)
            });
        let mut duty =
            CardDuties::start(cards).unwrap().take(At::After, &[AgentName::Publisher]).remove(0);
        let frames = TRANSMIT_FRAMES as usize;
        for _ in 0..2 * frames {
            a.send(group, |_| 1);
            b.send(group, |_| 1);
            duty.duty_cycle(Nanos(0));
            assert_eq!(good.collect(|_| {}), 1);
        }
        assert_eq!((a.dropped(), b.dropped(), stuck.collect(|_| {})), (frames as u64, 0, frames));
        // The card has room again, but is not asked before it is time.
        for (now, sent) in [(RETRY_NS - 1, 0), (RETRY_NS, 1)] {
            duty.duty_cycle(Nanos(now));
            a.send(group, |_| 1);
            assert_eq!((duty.duty_cycle(Nanos(now)), a.dropped()), (sent, frames as u64 + 1));
        }
    }
}
