//! UDP over the kernel's sockets, in batches: recvmmsg and sendmmsg with preallocated buffers.
//!
//! Consumes and produces datagrams; no allocation after construction. Whatever the kernel refuses
//! is counted and never an error: a venue does not stop because one client's port is closed. Must
//! not know what datagrams mean.

mod bundles;
mod cross_traffic;
mod host_queue;
mod membership;
mod messages;
mod open;
mod transmit;

use std::io::Result;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::os::fd::{AsFd, AsRawFd, RawFd};

use socket2::Socket;

use super::pacing::WINDOW_MIN;
use super::port::{Arrival, BURST, Backlog, DATAGRAM_BYTES_MAX, Port};
use bundles::Bundles;
use host_queue::{HostQueue, forget_errors};
use membership::Membership;
pub use membership::is_source_specific;
use messages::Messages;
pub(crate) use open::kernel_receive_drops;
pub use open::{BUFFER_BYTES_WANTED, facing};
use rialto_base::clock::{monotonic_ns, wall_ns};
pub use transmit::QUEUED_MAX;
use transmit::TransmitQueue;

/// System calls per receive at most: a pending error of the socket is fetched by the first call,
/// the datagrams by the next.
const RECEIVE_TRIES: usize = 4;

/// What the kernel ties to an interface, and forgets when the interface is removed.
#[derive(Clone, Copy)]
enum Multicast {
    None,
    /// Sends to groups through the interface with this address.
    Sends(Ipv4Addr),
    /// Receives a group on an interface.
    Receives(Membership),
}

/// A UDP socket, or one of several handles on it.
pub struct UdpPort {
    socket: Socket,
    local: SocketAddrV4,
    incoming: Messages<BURST>,
    outgoing: TransmitQueue,
    /// See [`UdpPort::bundled`].
    bundles: Option<Box<Bundles>>,
    /// See [`UdpPort::watched`]. Senders to groups always have it.
    host_queue: Option<Box<HostQueue>>,
    /// The queue or the bundle may have a datagram, or one is awaited. An idle flush looks at nothing else.
    has_unsent: bool,
    multicast: Multicast,
    /// Datagrams refused until the interface was set last.
    refused: u64,
    truncated: u64,
    receive_errors: u64,
    drained: bool,
    /// See [`UdpPort::timed`].
    is_timed: bool,
}

impl UdpPort {
    /// A non-blocking socket at `address` (port 0: any free one, see [`Port::local`]).
    ///
    /// The error names the address and what the host said, e.g. "in use".
    pub fn bind(address: SocketAddrV4) -> Result<UdpPort> {
        UdpPort::over(open::unicast(address)?, Multicast::None)
    }

    /// A socket that sends to groups through the interface that has address `interface`, at most
    /// `ttl` routers far (1 = own network). Receivers on this host hear it too.
    pub fn multicast_sender(interface: Ipv4Addr, ttl: u32) -> Result<UdpPort> {
        UdpPort::over(open::multicast_sender(interface, ttl, false)?, Multicast::Sends(interface))
    }

    /// As [`UdpPort::multicast_sender`], for one of two redundant lines. It opens also while no interface has the address, and
    /// sends as soon as one has it.
    pub fn line(interface: Ipv4Addr, ttl: u32) -> Result<UdpPort> {
        UdpPort::over(open::multicast_sender(interface, ttl, true)?, Multicast::Sends(interface))
    }

    /// From now on the socket uses the interface with this index, and no other.
    #[cfg(feature = "af_xdp")]
    pub(super) fn stay_on(&self, index: u32) {
        let option = (libc::SOL_SOCKET, libc::SO_BINDTOIFINDEX);
        open::set_option(self.socket.as_fd(), option, index as libc::c_int);
    }

    /// A socket that receives `group` on the interface that has address `interface`; any number
    /// per host. Err `InvalidInput` when `group` is not a multicast address.
    pub fn join(group: SocketAddrV4, interface: Ipv4Addr) -> Result<UdpPort> {
        UdpPort::join_sources(group, interface, &[])
    }

    /// As [`UdpPort::join`], but only for what the hosts with the addresses `sources` send. No source means any. Err
    /// `InvalidInput` also when a source is no host's address, or when they are more than `net.ipv4.igmp_max_msf`.
    pub fn join_sources(
        group: SocketAddrV4,
        interface: Ipv4Addr,
        sources: &[Ipv4Addr],
    ) -> Result<UdpPort> {
        let membership = Membership::new(*group.ip(), interface, sources)?;
        UdpPort::over(open::join(group, interface, &membership)?, Multicast::Receives(membership))
    }

    fn over(socket: Socket, multicast: Multicast) -> Result<UdpPort> {
        let local = open::local_address(&socket)?;
        let is_sender = matches!(multicast, Multicast::Sends(_));
        Ok(UdpPort {
            host_queue: is_sender.then(|| HostQueue::watch(socket.as_fd(), true)),
            socket,
            local,
            incoming: Messages::new(),
            outgoing: TransmitQueue::new(),
            bundles: None,
            has_unsent: false,
            multicast,
            refused: 0,
            truncated: 0,
            receive_errors: 0,
            drained: false,
            is_timed: false,
        })
    }

    /// A second handle on the same socket with buffers and counters of its own, for another
    /// thread: ingress receives on one, egress sends on the other.
    pub fn try_clone(&self) -> Result<UdpPort> {
        let port = UdpPort::over(self.socket.try_clone()?, self.multicast)?;
        let port = if self.host_queue.is_some() { port.watched() } else { port };
        Ok(if self.bundles.is_some() { port.bundled() } else { port })
    }

    /// For a server: a datagram waits while the interface's queue is full, where it would be lost without a sign, and
    /// [`Port::unsent`] includes that queue. Call it before [`UdpPort::try_clone`].
    #[doc(hidden)]
    pub fn watched(mut self) -> UdpPort {
        self.host_queue.get_or_insert_with(|| HostQueue::watch(self.socket.as_fd(), false));
        self
    }

    /// For bursts to few peers: datagrams of one size to one address, sent in a row, pass the kernel together. A receive
    /// ends with the bundle that completes a burst, so it can have more than [`BURST`] datagrams. Call it before
    /// [`UdpPort::try_clone`].
    #[doc(hidden)]
    pub fn bundled(self) -> UdpPort {
        UdpPort { bundles: Some(Box::new(Bundles::new(self.socket.as_fd()))), ..self }
    }

    /// This handle's [`Port::receive_timed`] tells when the kernel got each datagram. That costs two readings of the clock for
    /// each burst, and the kernel one for each packet of the host.
    pub fn timed(mut self) -> UdpPort {
        open::set_option(self.socket.as_fd(), (libc::SOL_SOCKET, libc::SO_TIMESTAMPNS), 1);
        for i in 0..BURST {
            self.incoming.take_time(i);
        }
        UdpPort { is_timed: true, ..self }
    }

    /// Asks for a receive buffer of so many `bytes`. Without CAP_NET_ADMIN the kernel grants `net.core.rmem_max` at most. Only
    /// datagrams that wait use memory.
    pub fn with_receive_buffer(self, bytes: usize) -> UdpPort {
        open::grow_receive_buffer(&self.socket, bytes);
        self
    }

    /// Receive buffer as the kernel accounts it, bytes: what it granted, doubled for its own
    /// overhead (socket(7)); 0 when it does not say.
    pub fn receive_buffer_bytes(&self) -> usize {
        self.socket.recv_buffer_size().unwrap_or(0)
    }

    /// Send buffer as the kernel accounts it, bytes.
    pub fn send_buffer_bytes(&self) -> usize {
        self.socket.send_buffer_size().unwrap_or(0)
    }

    /// Datagrams longer than [`super::DATAGRAM_BYTES_MAX`]: cut by the kernel and not delivered.
    pub fn truncated(&self) -> u64 {
        self.truncated
    }

    /// Errors met when receiving, other than "nothing there".
    pub fn receive_errors(&self) -> u64 {
        self.receive_errors
    }

    /// The last receive found nothing. Else something may wait that no edge-triggered poll tells again.
    pub fn is_drained(&self) -> bool {
        self.drained
    }

    /// Datagrams that the kernel threw away before we could receive them (buffer full), over all
    /// handles. Costs a system call: for housekeeping.
    pub fn kernel_receive_drops(&self) -> u64 {
        kernel_receive_drops(self.socket.as_fd())
    }

    /// Datagrams that wait for a flush, or for room in the kernel: at most [`QUEUED_MAX`], and on a cluster's port one
    /// bundle more.
    pub fn queued(&self) -> usize {
        self.outgoing.queued() + self.bundles.as_ref().map_or(0, |bundles| bundles.count())
    }

    /// Sends the waiting bundle. A single datagram, and a bundle that the kernel refuses, join the queue.
    #[inline(never)]
    fn send_bundle(&mut self) {
        if self.bundles.as_ref().is_some_and(|bundles| bundles.count() > 1) {
            self.send_queued();
        }
        let UdpPort { socket, outgoing, bundles: Some(bundles), .. } = self else { return };
        // A bundle must not overtake the queue.
        if bundles.count() > 1 && outgoing.queued() == 0 {
            bundles.send(socket.as_fd());
        }
        let mut is_due = false;
        bundles.take(|to, datagram| {
            is_due |= outgoing.push(to, |out| {
                out[..datagram.len()].copy_from_slice(datagram);
                datagram.len()
            });
        });
        if is_due {
            self.send_queued();
        }
    }

    #[inline(never)]
    fn receive_bundles(&mut self, on_datagram: &mut dyn FnMut(&[u8], SocketAddrV4)) -> usize {
        let UdpPort { socket, bundles: Some(bundles), .. } = self else { return 0 };
        let mut delivered = 0;
        for _ in 0..BURST {
            match bundles.receive(socket.as_fd()) {
                Ok((datagrams, from)) => datagrams.for_each(|datagram| match datagram.len() {
                    0..=DATAGRAM_BYTES_MAX => {
                        delivered += 1;
                        on_datagram(datagram, from);
                    }
                    _ => self.truncated += 1,
                }),
                Err(libc::EAGAIN) => self.drained = true,
                Err(errno) => self.receive_errors += u64::from(errno != libc::EINTR),
            }
            if self.drained || delivered >= BURST {
                break;
            }
        }
        delivered
    }

    #[inline(never)]
    fn send_all(&mut self) {
        self.send_bundle();
        self.send_queued();
        self.has_unsent = self.outgoing.queued() > 0;
    }

    #[inline(never)]
    fn send_queued(&mut self) {
        let UdpPort { socket, outgoing, host_queue, .. } = self;
        outgoing.flush(|messages, first, count| match host_queue {
            Some(queue) => queue.send(socket.as_fd(), messages, (first, count)),
            None => messages.send(socket.as_fd(), first, count),
        });
    }
}

impl Port for UdpPort {
    #[inline]
    fn receive(&mut self, mut on_datagram: impl FnMut(&[u8], SocketAddrV4)) -> usize {
        self.receive_timed(|payload, from, _| on_datagram(payload, from))
    }

    #[inline]
    fn receive_timed(
        &mut self,
        mut on_datagram: impl FnMut(&[u8], SocketAddrV4, Arrival),
    ) -> usize {
        let mut count = 0;
        self.drained = false;
        if self.bundles.is_some() {
            return self.receive_bundles(&mut |payload, from| {
                on_datagram(payload, from, Arrival::UNKNOWN)
            });
        }
        for _ in 0..RECEIVE_TRIES {
            match self.incoming.receive(self.socket.as_fd()) {
                Ok(received) => {
                    count = received;
                    break;
                }
                // EWOULDBLOCK is the same number on Linux.
                Err(libc::EAGAIN) => {
                    self.drained = true;
                    return 0;
                }
                Err(libc::EINTR) => {}
                // A pending error such as ECONNREFUSED, from an ICMP message: told once.
                Err(_) => {
                    self.receive_errors += 1;
                    if self.host_queue.is_some() {
                        forget_errors(self.socket.as_fd());
                    }
                }
            }
        }
        // The kernel notes the wall clock. It is read first, so a pause between the readings makes no wait look longer.
        let (wall, monotonic) = if self.is_timed { (wall_ns(), monotonic_ns()) } else { (0, 0) };
        let mut delivered = 0;
        for i in 0..count {
            let noted = if self.is_timed { self.incoming.take_time(i) } else { None };
            let arrival = noted.map_or(Arrival::UNKNOWN, |at| {
                Arrival(monotonic.saturating_sub(wall.saturating_sub(at)))
            });
            let received = self.incoming.received(i);
            if received.truncated {
                self.truncated += 1;
                continue;
            }
            delivered += 1;
            on_datagram(&self.incoming.buffer(i)[..received.length], received.from, arrival);
        }
        delivered
    }

    #[inline]
    fn send(&mut self, to: SocketAddrV4, fill: impl FnOnce(&mut [u8]) -> usize) {
        self.has_unsent = true;
        if let Some(bundles) = &mut self.bundles {
            let len = fill(&mut bundles.made);
            while len > 0 && self.bundles.as_mut().is_some_and(|bundles| !bundles.add(to, len)) {
                self.send_bundle();
            }
        } else if self.outgoing.push(to, fill) {
            self.flush();
        }
    }

    #[inline]
    fn flush(&mut self) {
        if self.has_unsent {
            self.send_all();
        }
    }

    #[inline]
    fn local(&self) -> SocketAddrV4 {
        self.local
    }

    fn poll_fd(&self) -> Option<RawFd> {
        Some(self.socket.as_raw_fd())
    }

    fn dropped(&self) -> u64 {
        self.outgoing.dropped()
    }

    /// Without the bundles of a [bundled](UdpPort::bundled) port, which leave with each flush.
    #[inline]
    fn backlog(&self) -> Backlog {
        let Backlog { queued, taken } = self.outgoing.backlog();
        let awaited = self.host_queue.as_ref().map_or(0, |queue| queue.awaited());
        Backlog { queued, taken: taken.saturating_sub(awaited as u64) }
    }

    #[inline]
    fn room(&self) -> usize {
        QUEUED_MAX.saturating_sub(self.queued())
    }

    fn unsent(&mut self) -> usize {
        let queued = self.queued();
        let in_host =
            self.host_queue.as_mut().map_or(0, |queue| queue.unsent(self.socket.as_fd(), queued));
        in_host + queued
    }

    fn window_min(&self) -> usize {
        self.host_queue.as_ref().map_or(WINDOW_MIN, |queue| queue.window_min())
    }

    fn await_departures(&mut self) {
        self.host_queue.iter_mut().for_each(|queue| queue.await_departures());
    }

    fn is_refused(&self) -> bool {
        self.outgoing.was_last_refused()
    }

    /// A sender: only when the kernel refused datagrams since the last call. A member of a group leaves it and joins
    /// again, so that the switches hear of it, too.
    fn renew(&mut self) {
        // Errors: the interface has not come back yet. The next call tries again.
        match self.multicast {
            Multicast::None => {}
            Multicast::Sends(interface) => {
                if self.outgoing.refused() != self.refused {
                    self.refused = self.outgoing.refused();
                    let _ = self.socket.set_multicast_if_v4(&interface);
                }
            }
            Multicast::Receives(membership) => {
                let _ = membership.renew(&self.socket);
            }
        }
    }
}

#[cfg(test)]
mod tests;
