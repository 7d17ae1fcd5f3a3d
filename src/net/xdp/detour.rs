//! The way through the kernel, for the datagrams of an [`XdpPort`] that its queues cannot carry.
//!
//! Each such datagram is counted, unless its peer is this host: a broker who comes this way is slower than the others. Not
//! on the usual path of an order.

use super::{PORT_FRAMES, XdpPort};
use crate::port::{Arrival, BURST, DATAGRAM_BYTES_MAX, Port};
use af_xdp::Frame;
use std::net::SocketAddrV4;
use std::sync::Arc;
use std::sync::atomic::Ordering;

/// A datagram for the kernel that waits in the frame in which it was written.
pub(super) struct Held {
    frame: Frame,
    to: SocketAddrV4,
    length: usize,
    wait: Wait,
}

/// What a held datagram waits for.
#[derive(Clone, Copy)]
enum Wait {
    /// The end of the cycle in which it was written.
    Flush,
    /// The transmitting duty, which puts the feed's frames into the ring before the next flush.
    Duty,
    /// The driver, until it has read so many frames from the ring.
    Driver(u64),
}

impl XdpPort {
    pub(crate) fn shares_card_with(&self, other: &XdpPort) -> bool {
        Arc::ptr_eq(&self.shared, &other.shared)
    }

    /// From now on nothing of this port overtakes what the card's senders to groups have queued. Its frames follow theirs in
    /// the ring anyway. A datagram through the kernel now waits until the driver has read those frames. The caller must run the
    /// transmitting duty between any two flushes, on the same thread.
    pub(crate) fn keep_behind(&mut self) {
        self.keeps_behind = true;
        self.held.reserve(PORT_FRAMES);
    }

    /// [`XdpPort::post`] of what the queues cannot carry. `is_known`: the receiver's Ethernet address is known.
    #[cold]
    #[inline(never)]
    pub(super) fn post_without_frame(&mut self, to: SocketAddrV4, length: usize, is_known: bool) {
        assert!(length <= DATAGRAM_BYTES_MAX, "{length} bytes claimed");
        if length == 0 {
            return;
        }
        if self.empty.is_empty() && is_known && self.payload_max > 0 {
            return self.dropped += 1;
        }
        if !self.shared.is_own(*to.ip()) {
            // The kernel sends a datagram that is too long for a frame in fragments.
            let is_detour = is_known || self.shared.table.is_detour(*to.ip(), self.peers);
            let bypass = &self.shared.bypass;
            if is_detour { &bypass.sent_by_kernel } else { &bypass.sent_unresolved }.add_shared(1);
        }
        match self.empty.pop() {
            Some(frame) if self.keeps_behind => {
                self.held.push(Held { frame, to, length, wait: Wait::Flush })
            }
            Some(frame) => self.send_through_kernel(frame, to, length),
            // No frame to hold it in. It is lost as one for the queues would be, and sent again on request.
            None if self.keeps_behind && self.payload_max > 0 && !self.has_given_up() => {
                self.dropped += 1
            }
            None => {
                if self.keeps_behind && !self.is_refused() {
                    self.shared.bypass.ahead_of_feed.add_shared(1);
                }
                self.kernel.send(to, |out| copy(&self.scratch[..length], out))
            }
        }
    }

    /// True while it is no use to wait for the driver: the card has no link, or has taken nothing for 100 ms.
    fn has_given_up(&self) -> bool {
        self.is_refused() || self.shared.is_stuck.load(Ordering::Relaxed)
    }

    /// Gives the kernel's socket the held datagrams whose wait is over.
    #[cold]
    pub(super) fn release_held(&mut self) {
        let sent = self.shared.counters.frames_sent.get();
        let read = sent.saturating_sub(self.shared.unread.load(Ordering::Acquire).into());
        let (mut held, has_given_up) = (std::mem::take(&mut self.held), self.has_given_up());
        for datagram in &mut held {
            datagram.wait = match datagram.wait {
                Wait::Flush => Wait::Duty,
                Wait::Duty => Wait::Driver(sent),
                driver => driver,
            };
        }
        let is_behind = |held: &Held| matches!(held.wait, Wait::Driver(frames) if frames <= read);
        let is_due =
            |held: &&Held| is_behind(held) || has_given_up && matches!(held.wait, Wait::Driver(_));
        let due = held.iter().take_while(is_due).count();
        for datagram in held.drain(..due) {
            if !is_behind(&datagram) && !self.is_refused() {
                self.shared.bypass.ahead_of_feed.add_shared(1);
            }
            self.send_through_kernel(datagram.frame, datagram.to, datagram.length);
        }
        self.held = held;
    }

    /// Copies the payload out of `frame`, which is empty again afterwards.
    fn send_through_kernel(&mut self, mut frame: Frame, to: SocketAddrV4, length: usize) {
        let payload = &self.umem.buffer(&mut frame)[usize::from(self.payload_at)..][..length];
        self.kernel.send(to, |out| copy(payload, out));
        self.empty.push(frame);
    }

    /// What waits in the kernel's socket; seldom anything. Not generic, so that it is compiled once.
    #[cold]
    pub(super) fn receive_through_kernel(
        &mut self,
        on_datagram: &mut dyn FnMut(&[u8], SocketAddrV4, Arrival),
    ) -> usize {
        let overflow = self.shared.overflow.get();
        let own_overflow = overflow.filter(|_| self.keeps_order_in_overflow);
        let has_frames = || self.lanes.received.as_ref().is_some_and(|lane| !lane.is_empty());
        if own_overflow.is_some_and(|overflow| overflow.is_behind_frames(has_frames)) {
            return 0;
        }
        // Before the look: what comes behind it is told anew.
        self.kernel_waits.swap(false, Ordering::AcqRel);
        let (mut from_others, truncated) = (0, self.kernel.truncated());
        let received = self.kernel.receive_timed(|payload, from, arrival| {
            from_others += u64::from(!self.shared.is_own(*from.ip()));
            on_datagram(payload, from, arrival);
        });
        if !self.has_older_datagrams {
            let missed = overflow.map_or(from_others, |it| it.unexplained(from_others));
            self.shared.bypass.received_by_kernel.add_shared(missed);
        }
        if self.kernel.is_drained() {
            self.has_older_datagrams = false;
        } else {
            // Of what stays there nobody tells a second time.
            self.kernel_waits.store(true, Ordering::Release);
        }
        // Under steady load hardly any look finds nothing. A short burst has emptied the socket too.
        let is_short = received + ((self.kernel.truncated() - truncated) as usize) < BURST;
        if is_short && own_overflow.is_some_and(|overflow| overflow.end()) {
            // A datagram may be on its way through the kernel. So the next look begins here.
            self.had_frames = true;
            self.kernel_waits.store(true, Ordering::Release);
        }
        received
    }
}

fn copy(payload: &[u8], out: &mut [u8]) -> usize {
    out[..payload.len()].copy_from_slice(payload);
    payload.len()
}

#[cfg(test)]
mod tests {
    use crate::xdp::Nic;
    use crate::{AnyPort, BURST, Port, UdpPort};
    use af_xdp::MacAddress;
    use std::net::{Ipv4Addr, SocketAddrV4};

    #[test]
    fn a_report_through_the_kernel_waits_until_the_transmitting_duty_has_run() {
        let (own, mac) = (
            SocketAddrV4::new(Ipv4Addr::new(198, 51, 100, 1), 9_001),
            MacAddress([2, 0, 0, 0, 0, 1]),
        );
        let open = || Nic::in_memory(mac, &[own], (*own.ip(), mac)).unwrap().0;
        let (mut nic, mut other_nic) = (open(), open());
        let [feed, other_feed] = [&mut nic, &mut other_nic]
            .map(|nic| AnyPort::Xdp(Box::new(nic.multicast_sender(*own.ip(), 1).unwrap())));
        let mut reports = AnyPort::Xdp(Box::new(nic.bind(own).unwrap()));
        assert!(!reports.keep_behind(&[&feed, &other_feed]));
        assert!(reports.keep_behind(&[&feed]));

        let mut client = UdpPort::bind(SocketAddrV4::new(Ipv4Addr::LOCALHOST, 0)).unwrap();
        // More than a burst, which a socket would send without a flush.
        let sent = Vec::from_iter(0..=BURST as u8);
        for &number in &sent {
            reports.send(client.local(), |out| {
                out[0] = number;
                1
            });
        }
        reports.flush();
        assert_eq!(client.receive(|_, _| {}), 0);
        reports.flush();
        let mut received = Vec::new();
        while received.len() < sent.len() {
            client.receive(|payload, _| received.push(payload[0]));
        }
        assert_eq!(received, sent);
    }

    #[test]
    fn it_waits_for_the_driver_too_and_is_counted_if_that_takes_nothing_for_100_ms() {
        use rialto_base::{agent::Agent, types::Nanos};
        let own = SocketAddrV4::new(Ipv4Addr::new(198, 51, 100, 1), 9_001);
        let mac = MacAddress([2, 0, 0, 0, 0, 1]);
        let (mut nic, mut card) = Nic::in_memory(mac, &[own], (*own.ip(), mac)).unwrap();
        let mut feed = nic.multicast_sender(*own.ip(), 1).unwrap();
        let mut reports = nic.bind(own).unwrap();
        reports.keep_behind();
        let mut duties = nic.start().unwrap();
        let mut client = UdpPort::bind(SocketAddrV4::new(Ipv4Addr::LOCALHOST, 0)).unwrap();
        let counters = duties.errand.bypass_counters();
        let mut ms = 0;
        for takes in [true, false] {
            feed.send(SocketAddrV4::new(Ipv4Addr::new(239, 1, 2, 3), 9_101), |_| 1);
            reports.send(client.local(), |_| 1);
            let mut cycles = |count: u64| {
                for _ in 0..count {
                    ms += 10;
                    reports.flush();
                    duties.transmit.duty_cycle(Nanos(ms * 1_000_000));
                    duties.transmit.housekeeping(Nanos(ms * 1_000_000));
                }
                client.receive(|_, _| {})
            };
            assert_eq!(cycles(8), 0);
            if takes {
                assert_eq!(card.collect(|_| {}), 1);
            }
            assert_eq!(cycles(8), 1);
            assert_eq!(counters.ahead_of_feed.get(), u64::from(!takes));
        }
    }
}
