//! UDP past the kernel's network stack: [`XdpPort`], the twin of [`super::UdpPort`] over AF_XDP.
//!
//! Same datagrams, same [`Port`]: agents cannot tell. Consumes frames of the interface's queues that
//! are for one of the NIC's addresses; produces whole frames, headers written from a template. What
//! the queues cannot carry goes through an ordinary socket on the same address: fragments, datagrams
//! longer than the MTU, other queues, destinations whose Ethernet address is not known yet, or that are
//! this host itself, and what finds the queues full. Knows no orders. Set-up allocates; receive, send and flush do not. They make no
//! system call but the kick, unless something came through the kernel's socket, or must leave through
//! it, or the thread of another port is to be woken, or the errand has no CPU.

mod attachment;
mod beside;
mod client;
mod counters;
mod detour;
mod errand;
mod lanes;
mod neighbours;
mod nic;
mod overflow;
mod path;
mod receive;
mod transmit;

pub use attachment::Attachment;
pub use client::ClientPorts;
pub use counters::{BypassCounters, CardCounters, LINK_GONE, NicCounters};
pub use errand::Errand;
#[doc(hidden)]
pub use lanes::CHUNK_BYTES;
#[doc(hidden)]
pub use lanes::PORT_FRAMES;
#[doc(hidden)]
pub use lanes::packet_memory_bytes;
pub use lanes::{RECEIVE_FRAMES, TRANSMIT_FRAMES};
#[doc(hidden)]
pub use nic::LINK_AWAY;
pub use nic::{Duties, Nic, NicConfig};
pub use overflow::OVERFLOW_FRAMES;
pub use path::{Path, PathWish};
pub use receive::Receive;
pub use transmit::Transmit;

use super::capture::CapturedPort;
use super::port::{Arrival, BURST, Backlog, DATAGRAM_BYTES_MAX, Port};
use super::udp::UdpPort;
use af_xdp::packet::{Address, Template, UdpChecksum, VLAN_TAG_BYTES};
use af_xdp::{Frame, MacAddress, Umem};
use beside::{Beside, epoll};
use detour::Held;
use lanes::Lanes;
use neighbours::{NeighbourTable, Peers, pack, unpack};
use nic::NicShared;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::os::fd::{AsRawFd, BorrowedFd, OwnedFd, RawFd};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

/// Templates kept per port: one for each destination that it talks to at a time.
const TEMPLATES: usize = 256;
/// Bytes of a frame before its payload: the headers of Ethernet without a tag, IPv4 and UDP.
const PAYLOAD_AT: usize = 14 + 20 + 8;

/// Why there is no AF_XDP path.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum XdpError {
    /// The host or the interface cannot do it.
    #[error(transparent)]
    Host(#[from] af_xdp::Error),
    /// The ordinary socket beside it cannot be had.
    #[error(transparent)]
    Socket(#[from] std::io::Error),
    /// A port for an address that the program does not take from the kernel.
    #[error("{0} is not one of the addresses that the NIC was opened for")]
    NotADestination(SocketAddrV4),
    /// `network.interface` names none.
    #[error(
        "network.interface = \"{0}\": this host has no interface with this name; `ip -br link` \
         lists them"
    )]
    NoInterface(String),
    /// Nobody has the address.
    #[error("no interface of this host has {0}; `ip -br address` lists them")]
    NoAddress(Ipv4Addr),
    /// Orders, reports and repair use one address, and so does a line without an interface of its own.
    #[error(
        "gateway.listen is on {listen}, feed.repair on {repair}, feed.interface is {interface}: AF_XDP \
         needs one address of a NIC for all three, and not on loopback"
    )]
    NotOneAddress {
        /// Of `gateway.listen`.
        listen: Ipv4Addr,
        /// Of `feed.repair`.
        repair: Ipv4Addr,
        /// `feed.interface`.
        interface: Ipv4Addr,
    },
    /// The interface is a VLAN on this card.
    #[error(
        "{0} removes VLAN tags, so only the generic mode works on its VLANs. `rialto configure init` \
         or `ethtool -K {0} rxvlan off` keeps the tags"
    )]
    StripsTags(String),
    /// A card has one mode, and receives for one interface.
    #[error("its card {card} is in use already, over {path}")]
    CardInUse {
        /// Its name.
        card: String,
        /// Its mode.
        path: Path,
    },
    /// All frames are given away, or the duties have started.
    #[error("a NIC can have 8 ports, and all must be opened before it starts")]
    TooManyPorts,
}

/// The headers for one destination.
#[derive(Clone)]
struct Headers {
    /// IP address and port.
    to: u64,
    /// Ethernet address as [`NeighbourTable::find`] gives it; 0 for a group.
    mac: u64,
    template: Template,
}

/// Headers by destination: a small cache, where one takes the place of another.
struct Templates {
    places: Box<[Option<Headers>; TEMPLATES]>,
    own_mac: MacAddress,
    own: SocketAddrV4,
    vlan: Option<u16>,
    ttl: u8,
}

impl Templates {
    /// Bytes of a frame before its payload.
    fn payload_at(&self) -> usize {
        PAYLOAD_AT + self.vlan.map_or(0, |_| VLAN_TAG_BYTES)
    }

    /// The interface has this Ethernet address now.
    #[cold]
    fn follow(&mut self, own_mac: MacAddress) {
        if self.own_mac != own_mac {
            self.own_mac = own_mac;
            self.places.fill(None);
        }
    }

    /// Headers for `to`; `None` when its Ethernet address is not known.
    #[inline(always)]
    fn find(
        &mut self,
        to: SocketAddrV4,
        neighbours: &NeighbourTable,
        peers: Peers,
    ) -> Option<&Template> {
        let mac = if to.ip().is_multicast() { 0 } else { neighbours.find(*to.ip(), peers)? };
        let (ip, port) = (u32::from(*to.ip()), u32::from(to.port()));
        let at = ((ip ^ port << 16).wrapping_mul(0x9E37_79B9) >> 24) as usize % TEMPLATES;
        let key = u64::from(ip) << 16 | u64::from(port);
        if !matches!(&self.places[at], Some(known) if known.to == key && known.mac == mac) {
            return Some(self.make(at, key, to, mac));
        }
        self.places[at].as_ref().map(|headers| &headers.template)
    }

    #[cold]
    #[inline(never)]
    fn make(&mut self, at: usize, key: u64, to: SocketAddrV4, mac: u64) -> &Template {
        let address = Address {
            source_mac: self.own_mac,
            destination_mac: MacAddress::of_group(*to.ip()).unwrap_or(unpack(mac)),
            source: self.own,
            destination: to,
            vlan: self.vlan,
            ttl: self.ttl,
            traffic_class: 0,
        };
        let template = Template::new(&address, UdpChecksum::Full);
        assert_eq!(template.payload_at(), self.payload_at());
        &self.places[at].insert(Headers { to: key, mac, template }).template
    }
}

/// A UDP endpoint on a NIC, or one of several handles on it.
pub struct XdpPort {
    shared: Arc<NicShared>,
    umem: Umem,
    lanes: Lanes,
    lane: usize,
    /// Frames to write into. The last one came back last, so it is likely in the cache.
    empty: Vec<Frame>,
    templates: Templates,
    /// [`NicShared::own_mac`] as `templates` know it, packed.
    own_mac: u64,
    /// Bytes of a frame before its payload. Kept here, so that a send computes nothing.
    payload_at: u8,
    /// Longest payload that fits a frame, bytes. 0: the interface is gone, and the kernel sends everything.
    payload_max: usize,
    peers: Peers,
    kernel: CapturedPort<UdpPort>,
    kernel_waits: Arc<AtomicBool>,
    /// The kernel's socket was open before the program came, and has not been read to its end since.
    has_older_datagrams: bool,
    /// See [`Nic::bind_with_overflow`].
    keeps_order_in_overflow: bool,
    /// See [`XdpPort::keep_behind`].
    keeps_behind: bool,
    /// Datagrams for the kernel that wait for the transmitting duty, oldest first.
    held: Vec<Held>,
    /// Frames that were given to the transmitting duty.
    written: u64,
    /// At least so many of these have left.
    left: u64,
    /// A value of `written`, and how many frames of all ports were in the ring by then. The ring keeps their order.
    awaited: (u64, u64),
    /// At most so many count as taken: in a burst those that have left, and otherwise any number.
    taken_max: u64,
    /// The last look found frames.
    had_frames: bool,
    poll_fd: Option<Arc<OwnedFd>>,
    dropped: u64,
    /// Takes a datagram for which there is no frame, so that whoever fills in sees no difference.
    scratch: Box<[u8; DATAGRAM_BYTES_MAX]>,
    /// The duties, when this port is the thread's own.
    duties: Option<Box<(Receive, Transmit)>>,
}

impl XdpPort {
    fn new(
        shared: Arc<NicShared>,
        local: SocketAddrV4,
        kernel: CapturedPort<UdpPort>,
        receives: bool,
        (vlan, ttl): (Option<u16>, u8),
    ) -> Result<XdpPort, XdpError> {
        let kernel_waits = Arc::new(AtomicBool::new(false));
        let mut plan = shared.plan();
        let (mut lanes, lane) = plan.lanes(receives.then_some(local), 1)?;
        let mut empty = Vec::with_capacity(PORT_FRAMES);
        lanes.empty.pop_all(|frame| empty.push(frame));
        let mut poll_fd = None;
        if let (Some(fd), Some(bell)) = (kernel.poll_fd(), &lanes.bell) {
            // Any frame wakes the thread of the first port alone: the receiving duty stands there. The
            // others would wake with every order; they have the bell. Nobody sleeps on the kernel's
            // socket itself: awake before its flag is set, he would find nothing and not sleep again.
            let frames = plan.kernel.is_empty().then(|| shared.poll_fd.as_raw_fd());
            let fds = [bell.fd()].into_iter().chain(frames).map(|fd| (fd, 0));
            poll_fd = Some(Arc::new(epoll(fds, libc::EPOLLIN)?));
            let (waits, bell) = (kernel_waits.clone(), bell.clone());
            // SAFETY: `kernel` owns the descriptor, and lives through the call.
            let socket = Arc::new(unsafe { BorrowedFd::borrow_raw(fd) }.try_clone_to_owned()?);
            plan.kernel.push(Beside { socket, waits, bell });
        }
        drop(plan);
        let places = Box::new([const { None }; TEMPLATES]);
        let own_mac = shared.interface.mac;
        let templates = Templates { places, own_mac, own: local, vlan, ttl };
        Ok(XdpPort {
            payload_at: templates.payload_at() as u8,
            umem: shared.umem.clone(),
            own_mac: pack(own_mac),
            payload_max: (shared.interface.frame_max() as usize)
                .saturating_sub(PAYLOAD_AT)
                .min(DATAGRAM_BYTES_MAX),
            shared,
            lanes,
            lane,
            empty,
            templates,
            peers: Peers::Known,
            kernel,
            kernel_waits,
            has_older_datagrams: false,
            keeps_order_in_overflow: false,
            keeps_behind: false,
            held: Vec::new(),
            written: 0,
            left: 0,
            awaited: (0, 0),
            taken_max: u64::MAX,
            had_frames: false,
            poll_fd,
            dropped: 0,
            scratch: Box::new([0; DATAGRAM_BYTES_MAX]),
            duties: None,
        })
    }

    /// Answers whoever asks: their made-up addresses may take no place from those of clients. Handles
    /// made from it are for clients again.
    pub fn for_strangers(mut self) -> XdpPort {
        self.peers = Peers::Strangers;
        self
    }

    /// A handle for another thread: sends from the same address, receives nothing. Before the NIC
    /// starts only.
    pub fn try_clone(&self) -> std::io::Result<XdpPort> {
        let kernel = self.kernel.try_clone()?;
        let Templates { own, vlan, ttl, .. } = self.templates;
        XdpPort::new(self.shared.clone(), own, kernel, false, (vlan, ttl))
            .map_err(std::io::Error::other)
    }

    /// 0 leaves before 1, 1 before 2, whatever was written first in a cycle.
    fn urgency(&mut self, urgency: u8) {
        self.shared.plan().set_urgency(self.lane, urgency);
    }

    /// The port receives and transmits for itself: [`Port::receive`] and [`Port::flush`] do the duties.
    /// For a thread with this port alone, or with further ports that another receives for.
    pub fn alone(mut self, receive: Receive, transmit: Transmit) -> XdpPort {
        self.duties = Some(Box::new((receive, transmit)));
        self
    }

    #[inline(never)]
    fn receive_frames(
        &mut self,
        mut on_datagram: impl FnMut(&[u8], SocketAddrV4, Arrival),
    ) -> usize {
        let (Some(received), Some(emptied)) = (&mut self.lanes.received, &mut self.lanes.emptied)
        else {
            return 0;
        };
        let mut count = 0;
        while count < BURST {
            let Some(datagram) = received.pop() else { break };
            count += 1;
            let at = usize::from(datagram.payload_at);
            let bytes = self.umem.data(&datagram.frame);
            let payload = &bytes[at..at + usize::from(datagram.payload_bytes)];
            if payload.len() <= DATAGRAM_BYTES_MAX {
                on_datagram(payload, datagram.from, datagram.arrival);
            }
            // Twice as many places as frames: never full.
            let _ = emptied.push((datagram.frame, datagram.queue));
        }
        count
    }

    /// Takes the frames that the transmitting duty has given back.
    #[inline(never)]
    fn take_empty(&mut self) {
        self.take_empty_inline();
    }

    /// The same for a flush, which has some after each order.
    #[inline(always)]
    fn take_empty_inline(&mut self) {
        let empty = &mut self.empty;
        self.lanes.empty.pop_all(|frame| {
            assert!(empty.len() < empty.capacity(), "more frames than the port has");
            empty.push(frame);
        });
    }

    /// Where the next datagram is written: into the last empty frame, or into `scratch` if there is none.
    #[inline(always)]
    fn buffer(&mut self) -> &mut [u8] {
        if self.empty.is_empty() {
            self.take_empty();
        }
        let at = usize::from(self.payload_at);
        match self.empty.last_mut() {
            Some(frame) => &mut self.umem.buffer(frame)[at..at + DATAGRAM_BYTES_MAX],
            None => &mut self.scratch[..],
        }
    }

    /// Sends the first `length` bytes of [`XdpPort::buffer`]. One copy of the code serves all senders.
    #[inline(never)]
    fn post(&mut self, to: SocketAddrV4, length: usize) {
        let XdpPort { shared, umem, lanes, empty, templates, peers, .. } = self;
        let template = templates.find(to, &shared.table, *peers);
        if length > 0
            && length <= self.payload_max
            && let (Some(template), Some(frame)) = (template, empty.last_mut())
            && let Some(bytes) = template.finish(umem.buffer(frame), length)
            && let Some(frame) = empty.pop()
        {
            // As many places as frames.
            if lanes.written.push((frame, bytes as u16)).is_err() {
                self.dropped += 1;
            }
            self.written = self.written.wrapping_add(1);
            return;
        }
        let is_known = template.is_some();
        self.post_without_frame(to, length, is_known);
    }
}

impl Port for XdpPort {
    #[inline(always)]
    fn receive(&mut self, mut on_datagram: impl FnMut(&[u8], SocketAddrV4)) -> usize {
        self.receive_timed(|payload, from, _| on_datagram(payload, from))
    }

    #[inline(always)]
    fn receive_timed(
        &mut self,
        mut on_datagram: impl FnMut(&[u8], SocketAddrV4, Arrival),
    ) -> usize {
        use rialto_base::agent::Agent;
        if let Some(duties) = &mut self.duties {
            duties.0.duty_cycle(rialto_base::types::Nanos(0));
        }
        if let Some(bell) = &self.lanes.bell {
            bell.answer();
        }
        // One burst at most: where frames never end, the kernel has every other look.
        let kernel_waits = self.kernel_waits.load(Ordering::Acquire);
        if kernel_waits && std::mem::take(&mut self.had_frames) {
            let count = self.receive_through_kernel(&mut on_datagram);
            if count > 0 {
                return count;
            }
        }
        let waits = self.lanes.received.as_ref().is_some_and(|lane| !lane.is_empty());
        let count = if waits { self.receive_frames(&mut on_datagram) } else { 0 };
        self.had_frames = count > 0;
        if kernel_waits && count == 0 {
            return self.receive_through_kernel(&mut on_datagram);
        }
        count
    }

    #[inline(always)]
    fn send(&mut self, to: SocketAddrV4, fill: impl FnOnce(&mut [u8]) -> usize) {
        let length = fill(self.buffer());
        self.post(to, length);
    }

    #[inline(always)]
    fn flush(&mut self) {
        use rialto_base::agent::Agent;
        // Here, and not for each datagram: it seldom changes.
        let own_mac = self.shared.own_mac.load(Ordering::Relaxed);
        if own_mac != self.own_mac {
            self.own_mac = own_mac;
            self.templates.follow(unpack(own_mac));
        }
        if !self.held.is_empty() {
            self.release_held();
        }
        self.kernel.flush();
        if let Some(duties) = &mut self.duties {
            duties.1.duty_cycle(rialto_base::types::Nanos(0));
        }
        self.take_empty_inline();
    }

    #[inline]
    fn local(&self) -> SocketAddrV4 {
        self.templates.own
    }

    fn poll_fd(&self) -> Option<RawFd> {
        self.poll_fd.as_ref().map(|fd| fd.as_raw_fd())
    }

    fn dropped(&self) -> u64 {
        self.dropped + self.kernel.dropped()
    }

    /// The transmitting duty gives a frame back after its system call. The driver may not have read the frame even then. Which
    /// port the unread frames belong to is not known, so all of them count for this one.
    #[inline(always)]
    fn backlog(&self) -> Backlog {
        if self.payload_max == 0 {
            return self.kernel.backlog();
        }
        let with_duty = PORT_FRAMES.wrapping_sub(self.empty.len()) as u64;
        let unread = u64::from(self.shared.unread.load(Ordering::Acquire));
        Backlog {
            queued: self.written,
            taken: self.written.saturating_sub(with_duty.wrapping_add(unread)).min(self.taken_max),
        }
    }

    #[inline(always)]
    fn room(&self) -> usize {
        if self.payload_max == 0 { self.kernel.room() } else { self.empty.len() }
    }

    /// Without what goes through the kernel beside the queues.
    fn unsent(&mut self) -> usize {
        if self.payload_max == 0 {
            return self.kernel.unsent();
        }
        if !self.lanes.empty.is_empty() {
            self.take_empty();
        }
        let with_duty = PORT_FRAMES.saturating_sub(self.empty.len() + self.held.len()) as u64;
        let in_ring = self.shared.counters.frames_sent.get();
        let in_flight = u64::from(self.shared.in_flight.load(Ordering::Relaxed));
        if in_ring.saturating_sub(in_flight) >= self.awaited.1 {
            self.left = self.awaited.0;
            self.awaited = (self.written.saturating_sub(with_duty), in_ring);
        }
        let unsent = self.written.wrapping_sub(self.left).min(with_duty + in_flight);
        if self.taken_max != u64::MAX {
            self.taken_max = if unsent == 0 { u64::MAX } else { self.written - unsent };
        }
        unsent as usize
    }

    fn window_min(&self) -> usize {
        self.kernel.window_min()
    }

    fn await_departures(&mut self) {
        self.kernel.await_departures();
        self.taken_max = self.taken_max.min(self.backlog().taken);
    }

    fn is_refused(&self) -> bool {
        match self.payload_max {
            0 => self.kernel.is_refused(),
            _ => self.shared.counters.link_down.get() != 0,
        }
    }

    /// An interface that was removed may come back, but not with these queues: from then on the kernel's socket sends.
    fn renew(&mut self) {
        if self.shared.counters.link_down.get() == LINK_GONE {
            self.payload_max = 0;
            self.kernel.renew();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use af_xdp::packet::Parser;
    use rialto_base::agent::Agent;

    #[test]
    fn each_line_of_a_card_has_the_tag_of_its_own_vlan() {
        let (own, mac) = (Ipv4Addr::new(10, 0, 0, 1), MacAddress([2, 0, 0, 0, 0, 7]));
        let group = SocketAddrV4::new(Ipv4Addr::new(239, 1, 2, 3), 9_101);
        let (mut nic, mut card) = Nic::in_memory(mac, &[], (own, mac)).unwrap();
        let mut lines =
            [Some(5), None, Some(6)].map(|vlan| (vlan, nic.line(own, vlan, 1).unwrap()));
        let mut transmit = nic.start().unwrap().transmit;
        for (vlan, line) in &mut lines {
            line.send(group, |out| {
                out.fill(7);
                out.len()
            });
            transmit.duty_cycle(rialto_base::types::Nanos(0));
            let parser = Parser { vlan: *vlan, verify_udp_checksum: true };
            let sent = card.collect(|frame| {
                let datagram = parser.parse(frame).unwrap();
                assert_eq!(
                    (datagram.vlan, datagram.payload),
                    (*vlan, &[7; DATAGRAM_BYTES_MAX][..])
                );
            });
            assert_eq!(sent, 1);
        }
    }

    #[test]
    fn headers_have_the_ethernet_address_that_the_interface_has_now() {
        let own = SocketAddrV4::new(Ipv4Addr::new(10, 0, 0, 1), 9_001);
        let group = SocketAddrV4::new(Ipv4Addr::new(239, 1, 2, 3), 9_101);
        let [before, after] = [7, 8].map(|last| MacAddress([2, 0, 0, 0, 0, last]));
        let places = Box::new([const { None }; TEMPLATES]);
        let mut templates = Templates { places, own_mac: before, own, vlan: None, ttl: 1 };
        let neighbours = NeighbourTable::new(1_500);
        for mac in [before, after, before] {
            templates.follow(mac);
            let template = templates.find(group, &neighbours, Peers::Known).unwrap();
            let mut frame = [0; 64];
            template.finish(&mut frame, 5).unwrap();
            assert_eq!(frame[6..12], mac.0);
        }
    }
}
