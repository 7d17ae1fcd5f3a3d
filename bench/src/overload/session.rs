//! One session of `overload`: the messages that it offers, and what it counts of the answers.
//!
//! Half of its messages are immediate orders, and each of these makes one trade. The others enter an order far from the market, or
//! cancel one. So the trades show how many orders the venue has accepted.

use super::Result;
use super::outcome::Outcome;
use crate::launch::{key, user};
use crate::real;
use rialto_base::types::units::DAY;
use rialto_base::types::*;
use rialto_base::wire::mold::{HEADER_BYTES, Header, LENGTH_BYTES};
use rialto_base::wire::ouch::{self, Report, SelfMatch};
use rialto_client::broker::{BrokerConfig, NewOrder};
use rialto_client::{Event, Order, Update};
use rialto_net::{Port, UdpPort};
use std::cell::Cell;
use std::collections::VecDeque;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::os::fd::RawFd;

/// Of the standing sells.
pub(super) const PRICE: Price = Price(2_000_000);
/// Icebergs are buys between the standing sells and the far orders, so they meet only the orders that are meant for them.
const ICEBERG_PRICE: Price = Price(1_950_000);
const FAR_PRICE: Price = Price(1_900_000);
/// The peaks of an iceberg, of one share each: the most that the exchange allows.
pub(super) const PEAKS: u32 = 50;

/// A socket that can drop each W. Its session is then a client that ignores its allowance.
pub(super) struct Socket {
    port: UdpPort,
    drops_allowances: Cell<bool>,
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

/// The wish to cancel an order.
#[derive(Clone, Copy)]
struct Cancel {
    urn: Urn,
    /// When the library was called for it first.
    called: Nanos,
    /// The venue has reported the order as canceled.
    is_done: bool,
}

pub(super) struct Session {
    pub(super) broker: rialto_client::Session<Socket>,
    pub(super) firm: usize,
    /// Its far orders that were accepted, and that it has not tried to cancel.
    far: VecDeque<Urn>,
    /// Its cancels that found the window full, or were lost.
    waiting: VecDeque<Cancel>,
    /// Those that are not settled, each with its number.
    under_way: VecDeque<(u64, Cancel)>,
    /// The order whose Accepted was the last one.
    accepted: Urn,
    /// Its messages that the library has taken. They choose the next kind, so that a limit does not change the mix.
    taken: u64,
    /// The icebergs that it has entered since it last took them all.
    icebergs: u32,
}

impl Session {
    /// The session with this number, on the host with the address `local`. It logs in when it is polled.
    pub(super) fn new(number: u32, local: Ipv4Addr, gateways: &[SocketAddrV4]) -> Result<Session> {
        let name = User::new(&user(number)).unwrap_or_default();
        let config = BrokerConfig {
            dead_time_ms: 15_000,
            ..BrokerConfig::relay(name, key(&user(number)), gateways.into())
        };
        let port = UdpPort::bind(SocketAddrV4::new(local, 0)).map_err(|e| e.to_string())?;
        let port = Socket { port, drops_allowances: Cell::new(false) };
        Ok(Session {
            broker: rialto_client::Session::new(config, port).map_err(|e| e.to_string())?,
            firm: real::firm_index(number) as usize,
            far: VecDeque::new(),
            waiting: VecDeque::new(),
            under_way: VecDeque::new(),
            accepted: Urn(0),
            taken: 0,
            icebergs: 0,
        })
    }

    /// From now on it drops each W.
    pub(super) fn ignore_allowances(&self) {
        self.broker.port().drops_allowances.set(true);
    }

    /// True if it is logged in, and each message has its answer.
    pub(super) fn is_settled(&self) -> bool {
        self.broker.is_caught_up() && self.broker.unsettled() == 0 && self.waiting.is_empty()
    }

    /// Offers its next message; `now` is asked for a cancel. False: the library has refused a new order.
    pub(super) fn offer(&mut self, symbol: Symbol, now: impl FnOnce() -> Nanos) -> bool {
        let order = if !self.taken.is_multiple_of(2) {
            NewOrder::immediate(Side::Buy, symbol, Quantity(1), PRICE)
        } else if let Some(urn) = self.far.pop_front() {
            self.waiting.push_back(Cancel { urn, called: now(), is_done: false });
            self.send_cancels();
            self.taken += 1;
            return true;
        } else {
            NewOrder::limit(Side::Buy, symbol, Quantity(1), FAR_PRICE)
        };
        let is_taken = self.broker.send(&order).is_ok();
        self.taken += u64::from(is_taken);
        is_taken
    }

    /// Offers an iceberg, or after `count` of them the order that takes them all. False: the library has refused it.
    pub(super) fn offer_icebergs(&mut self, symbol: Symbol, count: u32) -> bool {
        let (order, icebergs) = if self.icebergs < count {
            (Order::buy(symbol, PEAKS).limit(ICEBERG_PRICE).peak(1), self.icebergs + 1)
        } else {
            let shares = Quantity(self.icebergs * PEAKS);
            let terms = NewOrder::immediate(Side::Sell, symbol, shares, ICEBERG_PRICE);
            (Order::of_parts(terms, Default::default()), 0)
        };
        let is_taken = self.broker.send(&order.self_match(SelfMatch::None)).is_ok();
        if is_taken {
            self.icebergs = icebergs;
        }
        is_taken
    }

    fn send_cancels(&mut self) {
        while let Some(&cancel) = self.waiting.front()
            && let Ok(sent) = self.broker.send(ouch::Cancel::new(cancel.urn, Quantity(0)))
        {
            self.waiting.pop_front();
            self.under_way.push_back((sent.sequence, cancel));
        }
    }

    pub(super) fn poll(&mut self, now: Nanos, outcome: &mut Outcome) {
        self.send_cancels();
        let Session { broker, firm, far, waiting, under_way, accepted, .. } = self;
        let Outcome { firms, latency, cancels, .. } = outcome;
        let tally = &mut firms[*firm];
        broker.poll(now, |event| match event {
            Event::Report(Update { report: Report::Accepted(m), .. }) => {
                *accepted = m.urn;
                far.extend((m.price == FAR_PRICE).then_some(m.urn));
            }
            Event::Report(Update { report: Report::Executed(m), .. }) => {
                tally.trades += u64::from(m.liquidity == b'R');
            }
            Event::Report(Update { report: Report::Canceled(m), .. }) => {
                if let Some((_, cancel)) = under_way.iter_mut().find(|(_, it)| it.urn == m.urn) {
                    cancel.is_done = true;
                    cancels.times.saturating_record(time_until(cancel.called, m.timestamp).max(1));
                }
            }
            Event::Settled(m) if m.kind == b'X' => {
                let at = under_way.iter().position(|(sequence, _)| *sequence == m.sequence);
                if let Some((_, cancel)) = at.and_then(|at| under_way.remove(at))
                    && !cancel.is_done
                {
                    cancels.lost += 1;
                    waiting.push_back(cancel);
                }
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

/// From `called` until a report's `timestamp`, ns. That is when its command was sequenced: no later order can trade with what it
/// cancels, however long the report takes. The clocks of two processes can differ by microseconds, so it may lie before the call.
fn time_until(called: Nanos, timestamp: u64) -> u64 {
    // The venue's zone is UTC, so its midnight is a multiple of a day.
    let ns = (timestamp + DAY - called.0 % DAY) % DAY;
    if ns > DAY / 2 { 0 } else { ns }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cancels_time_is_right_over_midnight_and_never_negative() {
        let called = Nanos(20_000 * DAY - 5);
        let timestamps = [DAY - 6, DAY - 2, DAY + 7];
        assert_eq!(timestamps.map(|timestamp| time_until(called, timestamp)), [0, 3, 12]);
    }
}
