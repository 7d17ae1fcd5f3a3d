//! The firms of `overload`: 100 sessions of the library on one thread, which offer messages on a schedule.
//!
//! Half of the messages are immediate orders, and each of these makes one trade. The others enter an order far from the market, or
//! cancel one. So the trades show how many orders the venue has accepted.

use super::Result;
use crate::day::nodes::{key, user};
use crate::real;
use crate::runner::{Quantile, histogram, ratio};
use crate::wire::check_interrupt;
use hdrhistogram::Histogram;
use rialto_base::clock::{Clock, SystemClock};
use rialto_base::random::SplitMix64;
use rialto_base::types::*;
use rialto_base::wire::mold::{HEADER_BYTES, Header, LENGTH_BYTES};
use rialto_base::wire::ouch;
use rialto_base::wire::ouch::Report;
use rialto_client::broker::{BrokerConfig, NewOrder, SettledBy};
use rialto_client::{Event, Update};
use rialto_net::{Port, UdpPort};
use std::cell::Cell;
use std::collections::VecDeque;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::os::fd::RawFd;
use std::rc::Rc;

/// Each has standing sells in the symbol of its number.
pub(super) const SESSIONS: u32 = real::SYMBOLS;
pub(super) const FIRMS: usize = real::FIRMS as usize;

const SECOND: u64 = 1_000_000_000;
/// Longest wait for logins, and for the last answers of a row.
const PATIENCE_NS: u64 = 60 * SECOND;
const PRICE: Price = Price(2_000_000);
const FAR_PRICE: Price = Price(1_900_000);
/// A standing sell has the most shares that a firm may order. A session has so many of them.
const STANDING: (Quantity, u32) = (Quantity(50_000), 8);
/// Messages between two looks at the sockets, at most. A sender that is behind then offers less, and its row says so.
const ROUND_MAX: u64 = 5_000;

/// Messages a second.
#[derive(Clone, Copy)]
pub(super) struct Offer {
    pub(super) first_firm: f64,
    /// All other firms together.
    pub(super) others: f64,
    /// The messages of so long come at one moment, ns. 0: they come evenly.
    pub(super) burst_every_ns: u64,
}

impl Offer {
    /// Each firm has the same part of `rate`.
    pub(super) fn equal(rate: f64) -> Offer {
        Offer {
            first_firm: rate / FIRMS as f64,
            others: rate - rate / FIRMS as f64,
            burst_every_ns: 0,
        }
    }
}

/// What one firm has got.
#[derive(Clone, Copy, Default)]
pub(super) struct Tally {
    pub(super) trades: u64,
    accepted: u64,
    /// New orders that the library or the venue has refused, or that were lost.
    refused: u64,
}

/// One row. All but `cancels_lost` is counted without the first quarter of its time, in which the queues fill.
pub(super) struct Outcome {
    seconds: f64,
    offered: u64,
    pub(super) firms: [Tally; FIRMS],
    /// Of accepted orders, from the socket to the answer, ns.
    latency: Histogram<u64>,
    /// Cancels that got NotApplied.
    pub(super) cancels_lost: u64,
}

impl Outcome {
    fn new() -> Outcome {
        let (firms, latency) = ([Tally::default(); FIRMS], histogram());
        Outcome { seconds: 0.0, offered: 0, firms, latency, cancels_lost: 0 }
    }

    pub(super) fn offered_per_second(&self) -> f64 {
        ratio(self.offered as f64, self.seconds)
    }

    pub(super) fn trades(&self) -> u64 {
        self.firms.iter().map(|firm| firm.trades).sum()
    }

    pub(super) fn trades_per_second(&self) -> f64 {
        ratio(self.trades() as f64, self.seconds)
    }

    /// In ns; NaN if no order was accepted.
    pub(super) fn latency(&self, quantile: Quantile) -> f64 {
        if self.latency.is_empty() { f64::NAN } else { quantile.of(&self.latency) as f64 }
    }

    /// The part of the new orders that was refused, of the firms from `first` on.
    pub(super) fn refused(&self, first: usize) -> f64 {
        let sum =
            |count: fn(&Tally) -> u64| self.firms[first..].iter().map(count).sum::<u64>() as f64;
        ratio(sum(|firm| firm.refused), sum(|firm| firm.refused + firm.accepted))
    }

    /// The fewest and the most trades of a firm from `first` on, as multiples of their mean.
    pub(super) fn spread(&self, first: usize) -> (f64, f64) {
        let trades = || self.firms[first..].iter().map(|firm| firm.trades);
        let mean = trades().sum::<u64>() as f64 / (FIRMS - first) as f64;
        let of_mean = |count: Option<u64>| ratio(count.unwrap_or(0) as f64, mean);
        (of_mean(trades().min()), of_mean(trades().max()))
    }
}

/// A socket that can drop each W. Its session is then a client that ignores its allowance.
struct Socket {
    port: UdpPort,
    drops_allowances: Rc<Cell<bool>>,
}

impl Port for Socket {
    fn receive(&mut self, mut on_datagram: impl FnMut(&[u8], SocketAddrV4)) -> usize {
        self.port.receive(|bytes, from| {
            let is_own = Header::read(bytes).is_some_and(|header| header.sequence == 0);
            let is_allowance = is_own && bytes.get(HEADER_BYTES + LENGTH_BYTES) == Some(&b'W');
            if !(is_allowance && self.drops_allowances.get()) {
                on_datagram(bytes, from);
            }
        })
    }

    fn send(&mut self, to: SocketAddrV4, fill: impl FnOnce(&mut [u8]) -> usize) {
        self.port.send(to, fill);
    }

    fn flush(&mut self) {
        self.port.flush();
    }

    fn local(&self) -> SocketAddrV4 {
        self.port.local()
    }

    fn poll_fd(&self) -> Option<RawFd> {
        self.port.poll_fd()
    }

    fn dropped(&self) -> u64 {
        self.port.dropped()
    }
}

struct Session {
    broker: rialto_client::Session<Socket>,
    firm: usize,
    /// Its far orders that were accepted, and for which no cancel is under way.
    far: VecDeque<Urn>,
    /// Its cancels that are not settled, each with its order.
    cancels: VecDeque<Urn>,
    /// The order whose Accepted was the last one.
    accepted: Urn,
    /// Messages that it has offered.
    offered: u64,
}

impl Session {
    /// Offers its next message. False: the library has refused a new order.
    fn offer(&mut self, symbol: Symbol) -> bool {
        self.offered += 1;
        let order = match self.far.front() {
            _ if self.offered.is_multiple_of(2) => {
                NewOrder::immediate(Side::Buy, symbol, Quantity(1), PRICE)
            }
            None => NewOrder::limit(Side::Buy, symbol, Quantity(1), FAR_PRICE),
            Some(&urn) => {
                // Without room in the window, it tries again at its next turn.
                if self.broker.send(ouch::Cancel::new(urn, Quantity(0))).is_ok() {
                    self.cancels.extend(self.far.pop_front());
                }
                return true;
            }
        };
        self.broker.send(&order).is_ok()
    }

    fn poll(&mut self, now: Nanos, outcome: &mut Outcome) {
        let Session { broker, firm, far, cancels, accepted, .. } = self;
        let Outcome { firms, latency, cancels_lost, .. } = outcome;
        let tally = &mut firms[*firm];
        broker.poll(now, |event| match event {
            Event::Report(Update { report: Report::Accepted(m), .. }) => {
                *accepted = m.urn;
                far.extend((m.price == FAR_PRICE).then_some(m.urn));
            }
            Event::Report(Update { report: Report::Executed(m), .. }) => {
                tally.trades += u64::from(m.liquidity == b'R');
            }
            Event::Settled(m) if m.kind == b'X' => {
                let lost = cancels.pop_front().filter(|_| m.by == SettledBy::NotApplied);
                *cancels_lost += u64::from(lost.is_some());
                far.extend(lost);
            }
            Event::Settled(m) if m.urn == *accepted => {
                tally.accepted += 1;
                latency.saturating_record(m.at.since(m.first_sent).max(1));
            }
            Event::Settled(_) => tally.refused += 1,
            _ => {}
        });
    }
}

/// All sessions, logged in.
pub(super) struct Firms {
    sessions: Vec<Session>,
    symbols: Vec<Symbol>,
    /// The numbers of the first firm's sessions, and those of all others.
    groups: [Vec<usize>; 2],
    random: SplitMix64,
    clock: SystemClock,
}

impl Firms {
    /// Logs in, and enters the standing sells. The market must be open.
    pub(super) fn log_in(gateways: &[SocketAddrV4]) -> Result<Firms> {
        let session = |number: u32| {
            let name = User::new(&user(number)).unwrap_or_default();
            let config = BrokerConfig {
                dead_time_ms: 15_000,
                ..BrokerConfig::relay(name, key(number), gateways.into())
            };
            let port = UdpPort::bind(SocketAddrV4::new(Ipv4Addr::LOCALHOST, 0))
                .map_err(|e| e.to_string())?;
            let port = Socket { port, drops_allowances: Rc::default() };
            let broker = rialto_client::Session::new(config, port).map_err(|e| e.to_string())?;
            let (firm, far, cancels) =
                (real::firm_index(number) as usize, VecDeque::new(), VecDeque::new());
            Ok(Session { broker, firm, far, cancels, accepted: Urn(0), offered: 0 })
        };
        let sessions = (0..SESSIONS).map(session).collect::<Result<Vec<_>>>()?;
        let (first, others) = (0..sessions.len()).partition(|&at| sessions[at].firm == 0);
        let symbols = (0..SESSIONS)
            .map(|index| Symbol::new(&real::symbol(index)).unwrap_or_default())
            .collect();
        let (random, clock) = (SplitMix64::new(1), SystemClock::new());
        let mut firms = Firms { sessions, symbols, groups: [first, others], random, clock };
        firms.settle(&mut Outcome::new())?;
        // One at a time, so that none is refused as late. One that meets a pause of the host is sent again.
        for at in 0..firms.sessions.len() {
            let (order, mut outcome) =
                (NewOrder::limit(Side::Sell, firms.symbols[at], STANDING.0, PRICE), Outcome::new());
            let firm = firms.sessions[at].firm;
            while outcome.firms[firm].accepted < STANDING.1.into() {
                firms.sessions[at].broker.send(&order).map_err(|e| e.to_string())?;
                firms.settle(&mut outcome)?;
                if outcome.firms[firm].refused > 100 {
                    return Err("the venue refuses the standing orders".into());
                }
            }
        }
        Ok(firms)
    }

    /// From now on the sessions of the first `firms` ignore their allowances. Returns when the last ones have lapsed.
    pub(super) fn ignore_allowances(&mut self, firms: usize) -> Result<()> {
        let ignores = |session: &Session| session.firm < firms;
        for session in &self.sessions {
            session.broker.port().drops_allowances.set(ignores(session));
        }
        while self
            .sessions
            .iter()
            .any(|session| ignores(session) && session.broker.allowance().is_some())
        {
            check_interrupt()?;
            self.poll(&mut Outcome::new());
        }
        Ok(())
    }

    /// Offers nothing until the limit of an earlier overload has ended.
    pub(super) fn await_calm(&mut self) -> Result<()> {
        let is_limited = |it: &Session| it.broker.allowance().is_some_and(|told| told.is_limited);
        while self.sessions.iter().any(is_limited) {
            check_interrupt()?;
            self.poll(&mut Outcome::new());
        }
        Ok(())
    }

    /// Offers messages for `ns`, whatever the venue answers. Then waits for the last answers.
    pub(super) fn offer(&mut self, offer: Offer, ns: u64) -> Result<Outcome> {
        let (mut before, mut outcome, mut after) = (Outcome::new(), Outcome::new(), Outcome::new());
        self.send(offer, ns / 4, &mut before)?;
        self.send(offer, ns - ns / 4, &mut outcome)?;
        self.settle(&mut after)?;
        outcome.cancels_lost += before.cancels_lost + after.cancels_lost;
        Ok(outcome)
    }

    /// Offers messages for `ns`. Returns the part of the new orders that was refused in the typical fifth of that time. So one pause
    /// of the host does not count.
    pub(super) fn typically_refused(&mut self, offer: Offer, ns: u64) -> Result<f64> {
        let mut parts = [0.0; 5];
        for part in &mut parts {
            let mut outcome = Outcome::new();
            self.send(offer, ns / 5, &mut outcome)?;
            *part = outcome.refused(0);
        }
        self.settle(&mut Outcome::new())?;
        parts.sort_by(f64::total_cmp);
        Ok(parts[2])
    }

    fn send(&mut self, offer: Offer, ns: u64, outcome: &mut Outcome) -> Result<()> {
        let (begun, mut sent) = (self.clock.now(), [0; 2]);
        while outcome.seconds * (SECOND as f64) < ns as f64 {
            check_interrupt()?;
            let elapsed_ns = self.clock.now().since(begun);
            let due_seconds =
                (elapsed_ns - elapsed_ns % offer.burst_every_ns.max(1)) as f64 / SECOND as f64;
            for (group, rate) in [offer.first_firm, offer.others].into_iter().enumerate() {
                let due = ((due_seconds * rate) as u64).min(sent[group] + ROUND_MAX);
                (sent[group]..due).for_each(|number| self.send_one(group, number, outcome));
                sent[group] = due;
            }
            self.poll(outcome);
            outcome.seconds = self.clock.now().since(begun) as f64 / SECOND as f64;
        }
        Ok(())
    }

    /// The sessions of a group take turns. Each buys from other firms, because its own would prevent the match.
    fn send_one(&mut self, group: usize, number: u64, outcome: &mut Outcome) {
        let at = self.groups[group][number as usize % self.groups[group].len()];
        let firm = self.sessions[at].firm;
        let sellers = std::iter::repeat_with(|| self.random.draw() as usize % self.sessions.len());
        let seller = { sellers }.find(|&seller| self.sessions[seller].firm != firm).unwrap_or(at);
        outcome.offered += 1;
        outcome.firms[firm].refused += u64::from(!self.sessions[at].offer(self.symbols[seller]));
    }

    fn poll(&mut self, outcome: &mut Outcome) {
        self.sessions.iter_mut().for_each(|session| session.poll(self.clock.now(), outcome));
    }

    /// Polls until all sessions are logged in, and each message has its answer.
    fn settle(&mut self, outcome: &mut Outcome) -> Result<()> {
        let is_done =
            |session: &Session| session.broker.is_caught_up() && session.broker.unsettled() == 0;
        let begun = self.clock.now();
        while self.clock.now().since(begun) < PATIENCE_NS {
            check_interrupt()?;
            self.poll(outcome);
            if self.sessions.iter().all(is_done) {
                return Ok(());
            }
        }
        Err(format!("some sessions still wait for answers after {} s", PATIENCE_NS / SECOND))
    }
}
