//! The transmitting duty: frames that ports have written into the TX ring, and empty ones back to the ports.
//!
//! Consumes whole frames, headers included; produces one system call for all that a cycle sends. Must not know what a
//! frame says.

use super::lanes::TransmitLane;
use super::nic::NicShared;
use crate::capture::{Direction, Tap};
use af_xdp::Tx;
use rialto_base::agent::Agent;
use rialto_base::types::Nanos;
use std::sync::Arc;
use std::sync::atomic::Ordering;

/// So many housekeepings, 10 ms apart or more, find a card stuck.
const STUCK_LOOKS: u64 = 10;

/// Sends what ports have written: the feed and Raft's messages, then reports, then everything else.
pub struct Transmit {
    pub(super) lanes: Vec<TransmitLane>,
    /// Some lane has still to get empty frames, or to learn that its frames have left.
    pub(super) owes: bool,
    pub(super) tx: Tx,
    /// As in [`NicShared::unread`].
    pub(super) unread: u32,
    /// Frames that the driver had read at the last housekeeping, and at how many of those in a row it had left others unread.
    pub(super) standstill: (u64, u64),
    pub(super) shared: Arc<NicShared>,
    pub(super) tap: Option<Tap>,
}

impl Transmit {
    /// Whether a port has written frames since the last duty cycle.
    #[inline(always)]
    pub fn has_frames(&self) -> bool {
        self.lanes.iter().any(|lane| !lane.written.is_empty())
    }

    /// Lets the ports see how far the driver has read and sent, without a system call. For a card that does not get a duty cycle in
    /// each cycle of its thread.
    #[inline]
    #[doc(hidden)]
    pub fn look_at_driver(&mut self) {
        if self.unread > 0 {
            let unread = self.tx.unread();
            self.note_unread(unread);
        }
        if self.owes {
            self.tx.complete();
            self.shared.in_flight.store(self.tx.in_flight(), Ordering::Relaxed);
        }
    }

    #[inline(always)]
    fn note_unread(&mut self, unread: u32) {
        if unread != self.unread {
            self.unread = unread;
            // A port reads it after its empty frames, which are given back after this store.
            self.shared.unread.store(unread, Ordering::Release);
        }
    }

    /// Sends what is in the lanes, and then gives the ports an empty frame for each.
    #[inline(never)]
    fn send(&mut self, now: Nanos) -> usize {
        let Transmit { lanes, tx, shared, tap, .. } = self;
        let mut sent = 0usize;
        for lane in lanes.iter_mut() {
            while let Some((mut frame, length)) = lane.written.pop() {
                (sent, lane.owed) = (sent.wrapping_add(1), lane.owed.wrapping_add(1));
                if let Some(tap) = tap {
                    tap.frame(Direction::Sent, &tx.buffer(&mut frame)[..usize::from(length)], now);
                }
                if tx.commit(frame, usize::from(length)).is_err() {
                    shared.counters.frames_too_long.add(1);
                }
            }
        }
        let unread = tx.kick();
        self.note_unread(unread);
        let Transmit { lanes, owes, tx, shared, .. } = self;
        shared.counters.frames_sent.add(sent as u64);
        tx.complete();
        shared.in_flight.store(tx.in_flight(), Ordering::Relaxed);
        // A port may be waiting for its frames to leave.
        *owes = tx.in_flight() > 0;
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
        let unread = self.tx.kick();
        self.note_unread(unread);
        0
    }

    fn housekeeping(&mut self, _now: Nanos) {
        let told = self.tx.counters();
        self.shared.counters.kicks.set(told.kicks);
        self.shared.counters.kick_refusals.set(told.refused());
        self.shared.bypass.frames_not_sent.set(told.dropped);
        let read = self.shared.counters.frames_sent.get().saturating_sub(self.unread.into());
        let (before, looks) = self.standstill;
        let looks = if self.unread > 0 && read == before { looks.saturating_add(1) } else { 0 };
        self.standstill = (read, looks);
        self.shared.is_stuck.store(looks >= STUCK_LOOKS, Ordering::Relaxed);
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
    fn a_frame_counts_as_taken_when_the_driver_has_read_it() {
        let (own, mac) = (Ipv4Addr::new(198, 51, 100, 1), MacAddress([2, 0, 0, 0, 0, 1]));
        let (mut nic, mut card) = Nic::in_memory(mac, &[], (own, mac)).unwrap();
        let mut port = nic.multicast_sender(own, 1).unwrap();
        let mut transmit = nic.start().unwrap().transmit;
        let taken = |port: &mut crate::XdpPort| {
            port.flush();
            port.backlog().taken
        };
        (0..3)
            .for_each(|_| port.send(SocketAddrV4::new(Ipv4Addr::new(239, 1, 2, 3), 9_101), |_| 1));
        assert_eq!((taken(&mut port), port.backlog().queued), (0, 3), "in the lane");
        transmit.duty_cycle(Nanos(0));
        assert_eq!(taken(&mut port), 0, "in the ring");
        assert_eq!(card.collect(|_| {}), 3);
        transmit.look_at_driver();
        assert_eq!(taken(&mut port), 3);
    }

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
