//! The receiving duty: frames from the RX rings to the lanes of their ports, and emptied ones back.
//!
//! Consumes frames of all queues; produces datagrams that were checked down to the UDP checksum, each in the frame in
//! which it came. Must not know what a datagram says. Makes no system call but those that wake threads and the driver.

use super::beside::{Beside, tell_ready};
use super::counters::NicCounters;
use super::lanes::{Endpoint, Received};
use super::nic::NicShared;
use crate::agent::Agent;
use crate::net::capture::{Direction, Tap};
use crate::types::Nanos;
use af_xdp::packet::Parser;
use af_xdp::{Link, MacAddress, Rx, Tx};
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
    /// Frames taken from each queue in one cycle.
    pub(super) burst: usize,
    pub(super) parser: Parser,
    pub(super) own_mac: MacAddress,
    pub(super) counters: Arc<NicCounters>,
    /// Dropped before the sockets: from then on frames go to the kernel again.
    #[expect(dead_code, reason = "holds the program on the interface")]
    pub(super) link: Option<Link>,
    pub(super) rx: Vec<Rx>,
    #[expect(dead_code, reason = "keeps the sockets of the other queues")]
    pub(super) others: Vec<Tx>,
    pub(super) tap: Option<Tap>,
    pub(super) shared: Arc<NicShared>,
    pub(super) kernel: Vec<Beside>,
    /// Readable while something waits in one of the kernel's sockets.
    pub(super) present: OwnedFd,
}

impl Receive {
    /// Takes a burst from each queue, and wakes the ports that got some of it.
    #[inline(never)]
    fn deliver_all(&mut self, now: Nanos) -> usize {
        let mut taken = 0;
        for queue in 0..self.rx.len() {
            taken += self.deliver(queue, now);
        }
        for endpoint in &mut self.endpoints {
            if let (true, Some(bell)) = (std::mem::take(&mut endpoint.has_new), &endpoint.bell) {
                bell.ring();
            }
        }
        taken
    }

    #[inline(always)]
    fn deliver(&mut self, queue: usize, now: Nanos) -> usize {
        let Receive { endpoints, burst, parser, own_mac, counters, rx, tap, shared, .. } = self;
        let rx = &mut rx[queue];
        let mut taken = 0;
        while taken < *burst {
            let Some(frame) = rx.take() else { break };
            taken += 1;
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
                if datagram.destination_mac != *own_mac {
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
        let mut is_drained = true;
        for rx in &mut self.rx {
            // What the cycle before has taken: these stores go to lines that the kernel reads on another CPU, and no order
            // should wait for them.
            rx.publish();
            is_drained &= rx.is_drained();
        }
        if !is_drained {
            return self.deliver_all(now);
        }
        self.rx.iter().for_each(Rx::prefetch);
        0
    }

    fn housekeeping(&mut self, now: Nanos) {
        let told = || self.rx.iter().map(Rx::counters);
        self.counters.wakeups.set(told().map(|rx| rx.wakeups).sum());
        self.counters.wakeup_refusals.set(told().map(|rx| rx.wakeup_errors).sum());
        // In the errand's place, when it has no CPU: where every CPU has a thread that spins before
        // everybody else, nobody would read what came through the kernel.
        if now.since(Nanos(self.shared.looked.load(Ordering::Relaxed))) > ERRAND_LATE_NS {
            tell_ready(self.present.as_fd(), &self.kernel);
        }
    }
}
