//! The receiving duty: frames from the RX rings to the lanes of their ports, and emptied ones back.
//!
//! Consumes frames of all queues; produces datagrams that were checked down to the UDP checksum, in the order of their
//! arrival, each in the frame in which it came. Must not know what a datagram says. Makes no system call but those that wake threads and the driver.

use super::beside::{Beside, tell_ready};
use super::counters::NicCounters;
use super::lanes::{Endpoint, Received};
use super::nic::NicShared;
use super::overflow::OverflowWatch;
use crate::Arrival;
use crate::capture::{Direction, Tap};
use af_xdp::packet::Parser;
use af_xdp::{Link, MacAddress, ProgramCounts, Rx, Tx};
use rialto_base::agent::Agent;
use rialto_base::types::Nanos;
use std::os::fd::{AsFd, OwnedFd};
use std::sync::Arc;
use std::sync::atomic::Ordering;

/// The errand looks at the kernel's sockets when something comes, and each 5 ms. Later than this it has
/// no CPU, and the receiving duty looks in its place, each 10 ms. A host that is merely busy keeps it
/// waiting for some ms.
const ERRAND_LATE_NS: u64 = 200_000_000;

/// Takes frames from the RX rings to their ports.
pub struct Receive {
    pub(super) endpoints: Vec<Endpoint>,
    /// Frames taken in one cycle, for each queue.
    pub(super) burst: usize,
    /// See [`Nic::bind_with_overflow`](super::Nic::bind_with_overflow).
    pub(super) overflow: Option<OverflowWatch>,
    /// Frames after which that is looked at.
    pub(super) frames_until_look: usize,
    pub(super) parser: Parser,
    pub(super) own_mac: MacAddress,
    pub(super) counters: Arc<NicCounters>,
    /// Dropped before the sockets: from then on frames go to the kernel again.
    #[expect(dead_code, reason = "holds the program on the interface")]
    pub(super) link: Option<Link>,
    pub(super) rx: Vec<Rx>,
    /// The queue that comes first among those whose frames arrived at the same time, or have no time.
    pub(super) turn: usize,
    /// The queue that was polled first in the last cycle.
    pub(super) polled_first: usize,
    pub(super) counts: Option<ProgramCounts>,
    /// The program's count at the last housekeeping. Those frames have had the time to reach a ring.
    pub(super) redirected: u64,
    #[expect(dead_code, reason = "keeps the sockets of the other queues")]
    pub(super) others: Vec<Tx>,
    pub(super) tap: Option<Tap>,
    pub(super) shared: Arc<NicShared>,
    pub(super) kernel: Vec<Beside>,
    /// Readable while something waits in one of the kernel's sockets.
    pub(super) present: OwnedFd,
}

impl Receive {
    /// Gives each queue its emptied frames, and returns whether none has a new one. With busy polling this runs the driver,
    /// and a frame gets its time of arrival only then. So the queues take turns to be the first.
    #[inline(never)]
    fn poll_in_turn(&mut self) -> bool {
        self.polled_first = (self.polled_first + 1) % self.rx.len();
        let (last, first) = self.rx.split_at_mut(self.polled_first);
        first.iter_mut().chain(last).fold(true, |is_drained, rx| is_drained & poll(rx))
    }

    /// Takes a burst, and wakes the ports that got some of it.
    #[inline(never)]
    fn deliver_all(&mut self, now: Nanos) -> usize {
        let taken = match self.rx.len() {
            1 => self.deliver(0, self.burst, now),
            _ => self.deliver_by_arrival(now),
        };
        for endpoint in &mut self.endpoints {
            if let (true, Some(bell)) = (std::mem::take(&mut endpoint.has_new), &endpoint.bell) {
                bell.ring();
            }
        }
        let (rest, is_due) = self.frames_until_look.overflowing_sub(taken);
        self.frames_until_look = rest;
        if is_due {
            self.look_at_overflow();
        }
        taken
    }

    #[cold]
    #[inline(never)]
    pub(super) fn look_at_overflow(&mut self) {
        let look = |watch: &mut OverflowWatch| watch.look(&mut self.rx, &self.endpoints);
        self.frames_until_look = self.overflow.as_mut().map_or(usize::MAX, look);
    }

    /// Merges the queues, so that none of them is better for a broker than another.
    #[inline(never)]
    fn deliver_by_arrival(&mut self, now: Nanos) -> usize {
        let (queues, mut taken) = (self.rx.len(), 0);
        // Two looks: during the first, an earlier frame may have come to a queue that it had found empty.
        while taken < self.burst * queues
            && let Some(queue) = self.earliest().and_then(|_| self.earliest())
        {
            taken += self.deliver(queue, 1, now);
            self.turn = (queue + 1) % queues;
        }
        taken
    }

    /// The queue whose next frame arrived first.
    fn earliest(&mut self) -> Option<usize> {
        let queues = (self.turn..self.rx.len()).chain(0..self.turn);
        let waiting = queues.filter_map(|queue| Some((queue, self.rx[queue].next_arrival()?)));
        waiting.min_by_key(|&(_, arrival)| arrival).map(|(queue, _)| queue)
    }

    #[inline(always)]
    fn deliver(&mut self, queue: usize, most: usize, now: Nanos) -> usize {
        let Receive { endpoints, parser, own_mac, counters, rx, tap, shared, .. } = self;
        let rx = &mut rx[queue];
        let mut taken = 0;
        while taken < most {
            let Some(mut frame) = rx.take() else { break };
            taken += 1;
            let arrival = Arrival(rx.take_arrival(&mut frame));
            let bytes = rx.data(&frame);
            // Before it is judged: what is refused is what an operator looks for.
            if let Some(tap) = tap {
                tap.frame(Direction::Received, bytes, now);
            }
            let datagram = match parser.parse(bytes) {
                Ok(datagram) => datagram,
                Err(refused) => {
                    counters.refused(refused);
                    rx.release(frame);
                    continue;
                }
            };
            // As the kernel does for its sockets: a switch may flood, a NIC be promiscuous.
            if datagram.destination_mac != *own_mac && !datagram.destination.ip().is_multicast() {
                // The interface may have got another address since the last look.
                *own_mac = shared.own_mac();
                if datagram.destination_mac != *own_mac
                    && !shared.is_card_mac(datagram.destination_mac)
                {
                    counters.frames_for_other_hosts.add(1);
                    rx.release(frame);
                    continue;
                }
            }
            let Some(endpoint) = endpoints.iter_mut().find(|e| e.local == datagram.destination)
            else {
                counters.frames_for_nobody.add(1);
                rx.release(frame);
                continue;
            };
            let payload_at = datagram.payload.as_ptr().addr() - bytes.as_ptr().addr();
            let received = Received {
                from: datagram.source,
                arrival,
                payload_at: payload_at as u16, // within a frame, below 4096
                payload_bytes: datagram.payload.len() as u16,
                queue: queue as u8,
                frame,
            };
            let has_room = endpoint.held < endpoint.held_max;
            match if has_room { endpoint.frames.push(received) } else { Err(received) } {
                Ok(()) => (endpoint.has_new, endpoint.held) = (true, endpoint.held + 1),
                Err(received) => {
                    counters.frames_crowded_out.add(1);
                    rx.release(received.frame);
                }
            }
        }
        counters.frames_received.add(taken as u64);
        taken
    }
}

/// Tells the kernel what the cycle before has taken, and returns whether no frame waits. These stores go to lines that the
/// kernel reads on another CPU, and no order should wait for them.
#[inline(always)]
fn poll(rx: &mut Rx) -> bool {
    rx.publish();
    rx.is_drained()
}

impl Agent for Receive {
    fn name(&self) -> &'static str {
        "nic_receive"
    }

    fn duty_cycle(&mut self, now: Nanos) -> usize {
        for endpoint in &mut self.endpoints {
            while endpoint.held > 0
                && let Some((frame, queue)) = endpoint.emptied.pop()
            {
                self.rx[usize::from(queue)].release(frame);
                endpoint.held -= 1;
            }
        }
        let is_drained = match &mut self.rx[..] {
            [only] => poll(only),
            _ => self.poll_in_turn(),
        };
        if !is_drained {
            return self.deliver_all(now);
        }
        if self.overflow.as_ref().is_some_and(OverflowWatch::is_overflowing) {
            self.look_at_overflow();
        }
        self.rx.iter().for_each(Rx::prefetch);
        0
    }

    fn housekeeping(&mut self, now: Nanos) {
        self.look_at_overflow();
        let told = || self.rx.iter().map(Rx::counters);
        self.counters.wakeups.set(told().map(|rx| rx.wakeups).sum());
        self.counters.wakeup_refusals.set(told().map(|rx| rx.wakeup_errors).sum());
        if let Some(counts) = &self.counts {
            let due = std::mem::replace(&mut self.redirected, counts.redirected());
            let arrived = self.rx.iter_mut().map(Rx::arrived).sum();
            self.shared.undelivered.store(due.saturating_sub(arrived), Ordering::Relaxed);
        }
        // In the errand's place, when it has no CPU: where every CPU has a thread that spins before
        // everybody else, nobody would read what came through the kernel.
        if now.since(Nanos(self.shared.looked.load(Ordering::Relaxed))) > ERRAND_LATE_NS {
            tell_ready(self.present.as_fd(), &self.kernel);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::xdp::Nic;
    use crate::{BURST, Port};
    use af_xdp::packet::{Address, Template, UdpChecksum};
    use std::net::{Ipv4Addr, SocketAddrV4};

    /// Delivers frames as queue and arrival to a NIC with three queues, and returns them as its port gets them.
    fn received(frames: &[(u8, u64)]) -> Vec<(u8, u64)> {
        let [destination, source] =
            [1, 2].map(|last| SocketAddrV4::new(Ipv4Addr::new(198, 51, 100, last), 9_001));
        let [destination_mac, source_mac] = [1, 2].map(|last| MacAddress([2, 0, 0, 0, 0, last]));
        let address = Address {
            source_mac,
            destination_mac,
            source,
            destination,
            vlan: None,
            ttl: 1,
            traffic_class: 0,
        };
        let template = Template::new(&address, UdpChecksum::Full);
        let (mut nic, mut cards) =
            Nic::in_memory_with(3, destination_mac, &[destination], (*source.ip(), source_mac))
                .unwrap();
        let mut port = nic.bind(destination).unwrap();
        let mut receive = nic.start().unwrap().receive;
        for &(queue, arrival) in frames {
            assert!(cards[usize::from(queue)].deliver_at(arrival, |frame| {
                frame[template.payload_at()] = queue;
                template.finish(frame, 1).unwrap()
            }));
        }
        let mut all = Vec::new();
        while receive.duty_cycle(Nanos(0)) > 0 {}
        while port.receive_timed(|payload, _, arrival| all.push((payload[0], arrival.0))) > 0 {}
        all
    }

    #[test]
    fn frames_of_all_queues_come_in_the_order_of_their_arrival_also_beyond_one_burst() {
        let backlog = (1..=5 * BURST as u64).map(|arrival| (2, arrival));
        let frames: Vec<_> =
            backlog.chain([(1, 1_000), (0, 1_001), (0, 1_002), (2, 1_003), (1, 1_004)]).collect();
        assert_eq!(received(&frames), frames);
    }

    #[test]
    fn without_times_the_queues_take_turns() {
        let queues = |frames: &[u8]| frames.iter().map(|&queue| (queue, 0)).collect::<Vec<_>>();
        assert_eq!(received(&queues(&[0, 0, 0, 1, 2, 2])), queues(&[0, 1, 2, 0, 2, 0]));
    }
}
