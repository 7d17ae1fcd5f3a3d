//! [`Port`]: where datagrams come in and go out. Its twins are sockets, memory and loss.
//!
//! Consumes and produces UDP payloads with IPv4 addresses. Must not know what they mean.

use std::net::SocketAddrV4;
use std::os::fd::RawFd;

/// Longest payload of a datagram: Ethernet's 1500 less the headers of IPv4 (20) and UDP (8).
pub const DATAGRAM_BYTES_MAX: usize = 1472;
/// Longest payload that the venue itself sends, the packet MAC included. `gateway::packets` checks this.
#[doc(hidden)]
pub const SENT_BYTES_MAX: usize = 1_408;

/// Datagrams per receive, and per hand-over to the kernel: NAPI's default budget.
pub const BURST: usize = 64;

/// Datagrams that the order path takes in one duty cycle, if so many wait. They are as many as the sequencer takes commands.
pub const CYCLE_DATAGRAMS: usize = 2 * BURST;

/// When a datagram reached this host's kernel, in ns of its monotonic clock.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Arrival(pub u64);

impl Arrival {
    /// The port or the card's driver gives no time.
    pub const UNKNOWN: Arrival = Arrival(0);
}

/// How far the host is with the datagrams of one handle of a port. Both numbers only rise.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
#[doc(hidden)]
pub struct Backlog {
    /// Datagrams that the handle has queued.
    pub queued: u64,
    /// At least so many of them, the oldest, were taken or refused by the kernel or the driver.
    pub taken: u64,
}

impl Backlog {
    /// True when no datagram waits.
    #[inline]
    pub fn is_empty(self) -> bool {
        self.taken == self.queued
    }
}

/// A UDP endpoint. Never blocks, never fails: what the host refuses is counted.
pub trait Port {
    /// Receives at most one burst ([`BURST`]): calls `on_datagram(payload, from)` for each and
    /// returns how many there were. No allocation.
    fn receive(&mut self, on_datagram: impl FnMut(&[u8], SocketAddrV4)) -> usize;

    /// As [`Port::receive`], with each datagram's arrival. Ports of AF_XDP know it, and [timed](super::UdpPort::timed) sockets.
    #[inline(always)]
    fn receive_timed(
        &mut self,
        mut on_datagram: impl FnMut(&[u8], SocketAddrV4, Arrival),
    ) -> usize {
        self.receive(|payload, from| on_datagram(payload, from, Arrival::UNKNOWN))
    }

    /// Queues one datagram to `to`. `fill` gets [`DATAGRAM_BYTES_MAX`] bytes (old content),
    /// writes the payload at their start and returns its length; 0 means "nothing to send after
    /// all". Sent by [`Port::flush`], or at once when [`BURST`] datagrams are queued. Panics when
    /// `fill` claims more than it was given.
    fn send(&mut self, to: SocketAddrV4, fill: impl FnOnce(&mut [u8]) -> usize);

    /// Hands everything queued to the host. Call it at the end of every duty cycle, also when
    /// nothing was sent in it: what the host had no room for last time is tried again. Costs one
    /// comparison when nothing is queued.
    fn flush(&mut self);

    /// Own address. For a joined group: the group's.
    fn local(&self) -> SocketAddrV4;

    /// File descriptor that becomes readable when a datagram waits, for the runner to park on.
    fn poll_fd(&self) -> Option<RawFd>;

    /// Datagrams that were sent but not taken by the host (its queue and ours full, no route,
    /// refused by a filter ...). What happens after the host took them is not known.
    fn dropped(&self) -> u64;

    /// What the host has taken, as of the last [`Port::flush`]. No system call. The default is for a port whose flush leaves
    /// nothing behind.
    #[doc(hidden)]
    #[inline]
    fn backlog(&self) -> Backlog {
        Backlog::default()
    }

    /// Datagrams that [`Port::send`] can queue now without dropping one, as of the last [`Port::flush`]. No system call.
    #[doc(hidden)]
    #[inline]
    fn room(&self) -> usize {
        usize::MAX
    }

    /// About so many datagrams of this handle have not left the host: they wait in the port, in the kernel's queue, or in the
    /// card. It errs on the high side. A socket makes a system call.
    #[doc(hidden)]
    fn unsent(&mut self) -> usize {
        0
    }

    /// So many datagrams may be in the host even if they wait there for long. It rises while they wait behind other traffic, as
    /// [`Port::unsent`] has found. No system call.
    #[doc(hidden)]
    fn window_min(&self) -> usize {
        crate::pacing::WINDOW_MIN
    }

    /// A burst begins. From now until [`Port::unsent`] finds none, datagrams count as taken in [`Port::backlog`] only when it has
    /// found that they have left the host. For a sender to groups, whose burst must not be overtaken in a queue or on another card.
    #[doc(hidden)]
    fn await_departures(&mut self) {}

    /// True while the host refuses what the port sends, or its card has no link. Such datagrams may count as taken in
    /// [`Port::backlog`], or stay in it for good. No system call.
    #[doc(hidden)]
    fn is_refused(&self) -> bool {
        false
    }

    /// Asks the host again for what it may have taken away: the interface through which the port sends to groups, or
    /// its membership in one. Does nothing where nothing can have been lost. Costs system calls: for housekeeping.
    fn renew(&mut self) {}
}
