//! The transmitting duty: frames that ports have written into the TX ring, and empty ones back to the ports.
//!
//! Consumes whole frames, headers included; produces one system call for all that a cycle sends. Must not know what a
//! frame says.

use super::counters::NicCounters;
use super::lanes::TransmitLane;
use crate::capture::{Direction, Tap};
use af_xdp::Tx;
use rialto_base::agent::Agent;
use rialto_base::types::Nanos;
use std::sync::Arc;

/// Sends what ports have written: the feed and Raft's messages, then reports, then everything else.
pub struct Transmit {
    pub(super) lanes: Vec<TransmitLane>,
    /// Some lane has still to get empty frames.
    pub(super) owes: bool,
    pub(super) tx: Tx,
    pub(super) counters: Arc<NicCounters>,
    pub(super) tap: Option<Tap>,
}

impl Transmit {
    /// Whether a port has written frames since the last duty cycle.
    #[inline(always)]
    pub fn has_frames(&self) -> bool {
        self.lanes.iter().any(|lane| !lane.written.is_empty())
    }

    /// Sends what is in the lanes, and then gives the ports an empty frame for each.
    #[inline(never)]
    fn send(&mut self, now: Nanos) -> usize {
        let Transmit { lanes, owes, tx, counters, tap } = self;
        let mut sent = 0usize;
        for lane in lanes.iter_mut() {
            while let Some((mut frame, length)) = lane.written.pop() {
                (sent, lane.owed) = (sent.wrapping_add(1), lane.owed.wrapping_add(1));
                if let Some(tap) = tap {
                    tap.frame(Direction::Sent, &tx.buffer(&mut frame)[..usize::from(length)], now);
                }
                if tx.commit(frame, usize::from(length)).is_err() {
                    counters.frames_too_long.add(1);
                }
            }
        }
        tx.kick();
        counters.frames_sent.add(sent as u64);
        tx.complete();
        *owes = false;
        for lane in lanes.iter_mut().filter(|lane| lane.owed > 0) {
            while lane.owed > 0
                && let Some(frame) = tx.reserve()
            {
                if let Err(frame) = lane.empty.push(frame) {
                    tx.cancel(frame);
                    break;
                }
                lane.owed = lane.owed.wrapping_sub(1);
            }
            *owes |= lane.owed > 0;
        }
        sent
    }
}

impl Agent for Transmit {
    fn name(&self) -> &'static str {
        "nic_transmit"
    }

    fn duty_cycle(&mut self, now: Nanos) -> usize {
        if self.owes || self.has_frames() {
            return self.send(now);
        }
        self.tx.kick();
        0
    }

    fn housekeeping(&mut self, _now: Nanos) {
        let told = self.tx.counters();
        self.counters.kicks.set(told.kicks);
        self.counters.kick_refusals.set(told.refused());
    }
}

#[cfg(test)]
mod tests {
    use crate::Port;
    use crate::xdp::{Nic, TRANSMIT_FRAMES};
    use af_xdp::MacAddress;
    use rialto_base::agent::Agent;
    use rialto_base::types::Nanos;
    use std::net::{Ipv4Addr, SocketAddrV4};

    #[test]
    fn a_port_without_frames_gets_them_back_in_a_cycle_that_sends_nothing() {
        let own = SocketAddrV4::new(Ipv4Addr::new(198, 51, 100, 1), 9_001);
        let peer = SocketAddrV4::new(Ipv4Addr::new(198, 51, 100, 2), 5_000);
        let mac = |last| MacAddress([2, 0, 0, 0, 0, last]);
        let (mut nic, mut card) = Nic::in_memory(mac(1), &[own], (*peer.ip(), mac(2))).unwrap();
        let mut port = nic.bind(own).unwrap();
        let mut transmit = nic.start().unwrap().transmit;
        for _ in 0..=TRANSMIT_FRAMES {
            port.send(peer, |_| 1);
            transmit.duty_cycle(Nanos(0));
        }
        assert_eq!((card.collect(|_| {}), port.dropped()), (TRANSMIT_FRAMES as usize, 1));
        assert_eq!(transmit.duty_cycle(Nanos(0)), 0);
        port.send(peer, |_| 1);
        assert_eq!((transmit.duty_cycle(Nanos(0)), port.dropped()), (1, 1));
    }
}
