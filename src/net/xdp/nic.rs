//! A NIC's queues and the ports on them: from opening to the start of the duties that move frames.
//!
//! ```text
//!             lane of frames                       lanes of frames, most urgent first
//!  Receive  -----------------> port (in place)     port (written in place) ---------> Transmit
//!     ^    <----------------- emptied frames             <--------- empty frames ----    |
//!  RX ring, fill ring                                              TX ring, completion ring, kick
//! ```
//!
//! Payloads are never copied: frames travel, and each has one owner. With everybody on one thread the
//! lanes cost some ns; the same ports work when agents have threads of their own.

use super::beside::epoll;
use super::counters::{BypassCounters, NicCounters};
use super::errand::Errand;
use super::lanes::{CHUNK_BYTES, Plan, RECEIVE_FRAMES, TRANSMIT_FRAMES, receive_frames};
use super::neighbours::{NeighbourTable, pack, unpack};
use super::overflow::{Overflow, OverflowLosses, OverflowWatch};
use super::receive::Receive;
use super::transmit::Transmit;
use super::{Attachment, Path, XdpError, XdpPort};
use crate::UdpPort;
use crate::capture::{Capture, CapturedPort};
use crate::port::{CYCLE_DATAGRAMS, Port};
use af_xdp::packet::Parser;
use af_xdp::{
    Config, Filter, HugePages, Interface, Link, LinkState, MacAddress, MemoryCard, Mode,
    Neighbours, Opened, Pages, ProgramCounts, Rx, Socket, SocketConfig, Tx, Umem, UmemConfig,
};
use rialto_base::counters::CounterSet;
use rialto_base::types::Nanos;
use std::io::ErrorKind;
use std::net::{Ipv4Addr, SocketAddrV4, UdpSocket};
use std::os::fd::{AsFd, AsRawFd, OwnedFd, RawFd};
use std::sync::atomic::{AtomicBool, AtomicU32, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, OnceLock};
use std::time::Duration;

/// How long a queue may take to transmit a probe after it was opened.
const PROBE: Duration = Duration::from_secs(1);
/// How long the link may be away after the program came, and then its address.
#[doc(hidden)]
pub const LINK_AWAY: Duration = Duration::from_secs(60);

/// The id in a tag that only gives a priority. The kernel takes such a frame as one without a tag (IEEE 802.1Q, 9.6).
const PRIORITY_TAG: u16 = 0;

/// What a NIC is opened for.
#[derive(Clone, Debug)]
pub struct NicConfig {
    /// Its interface. For a VLAN interface, see [`Attachment`].
    pub interface: String,
    /// Queues to receive on; the first one transmits. A datagram on another queue reaches us through
    /// the kernel. [`Attachment::queues`] has all of them.
    pub queues: Vec<u32>,
    /// Rungs of the ladder that may be taken, in this order.
    pub modes: Vec<Mode>,
    /// Datagrams to these addresses are taken from the kernel's path, at most 16. None: the NIC only transmits.
    pub destinations: Vec<SocketAddrV4>,
    /// Preferred busy polling: only with a thread that never parks.
    pub busy_poll: bool,
}

/// An interface with sockets on its queues. Make the ports, then [`Nic::start`].
pub struct Nic {
    pub(super) shared: Arc<NicShared>,
    rx: Vec<Rx>,
    tx: Tx,
    /// Transmitting halves of the other queues: their sockets must live.
    others: Vec<Tx>,
    /// Descriptors of all sockets once more, for who asks for statistics.
    sockets: Vec<OwnedFd>,
    /// `None`: the queues are in memory.
    link: Option<Link>,
    /// Of the program; `None` if that redirects nothing.
    counts: Option<ProgramCounts>,
    /// What has the program and the sockets.
    device: Interface,
    /// The tag of the frames that it sends and receives.
    vlan: Option<u16>,
    busy_poll: bool,
    neighbours: Neighbours,
    /// Of the cards that receive for the interface, which count the losses.
    cards: Vec<Neighbours>,
    mode: Mode,
    /// Addresses of the interface before it was opened.
    addresses: Vec<Ipv4Addr>,
    capture: Option<Capture>,
    /// Rungs that were refused, and why.
    pub refused: Vec<String>,
}

/// What ports and duties know of the NIC.
pub(super) struct NicShared {
    pub(super) umem: Umem,
    pub(super) interface: Interface,
    pub(super) table: NeighbourTable,
    pub(super) plan: Mutex<Plan>,
    pub(super) poll_fd: Arc<OwnedFd>,
    pub(super) destinations: Vec<SocketAddrV4>,
    /// The interface's Ethernet address now, packed. The errand keeps it up to date.
    pub(super) own_mac: AtomicU64,
    /// The same of each card below it. The kernel takes frames for these too, and a bond in the mode balance-alb asks for them.
    pub(super) card_macs: Box<[AtomicU64]>,
    /// When the errand last looked at the kernel's sockets, ns of the runners' clock.
    pub(super) looked: AtomicU64,
    /// The duties write them. Ports read whether the interface was removed.
    pub(super) counters: Arc<NicCounters>,
    pub(super) bypass: Arc<BypassCounters>,
    /// Frames in the TX ring that the driver has not read, as the transmitting duty has seen it last.
    pub(super) unread: AtomicU32,
    /// Frames that were handed to the TX ring and are not known to be sent.
    pub(super) in_flight: AtomicU32,
    /// The driver has frames to read, and has read none for 100 ms.
    pub(super) is_stuck: AtomicBool,
    /// Frames that the program has redirected and that have not reached an RX ring. The receiving duty writes it.
    pub(super) undelivered: AtomicU64,
    /// See [`Nic::bind_with_overflow`].
    pub(super) overflow: OnceLock<Arc<Overflow>>,
}

impl Nic {
    /// Opens the queues in the first mode that is allowed and works, loads and attaches the program,
    /// and proves that frames leave. Sockets and program belong to the calling thread's network
    /// namespace.
    pub fn open(config: &NicConfig) -> Result<Nic, XdpError> {
        Nic::open_telling(config, |_, _| {})
    }

    /// The same. `tell_link` hears the interface's name when its link goes away as the program comes, and
    /// how long it is waited for at most.
    pub fn open_telling(
        config: &NicConfig,
        tell_link: fn(&str, Duration),
    ) -> Result<Nic, XdpError> {
        Nic::open_keeping(config, &mut None, &mut |state| {
            if state == LinkState::Down {
                tell_link(&config.interface, LINK_AWAY);
            }
        })
    }

    /// The same, without a reset of the card if `kept` holds the program of an earlier opening: see
    /// [`af_xdp::open_keeping`]. `tell` hears when the link goes down, and when it is back.
    pub fn open_keeping(
        config: &NicConfig,
        kept: &mut Option<Link>,
        tell: &mut dyn FnMut(LinkState),
    ) -> Result<Nic, XdpError> {
        let interface = Interface::named(&config.interface)?;
        let attachment = Attachment::of(&interface)?;
        let nic = Nic::attach(config, interface.clone(), &attachment, kept, tell)?;
        let needs_tags = attachment.vlan.is_some() && !config.destinations.is_empty();
        if !(needs_tags && attachment.device.strips_tags()) {
            return Ok(nic);
        }
        // The attach has turned the removal of tags on again, as bnxt does. So the program would take no frame.
        drop(nic);
        let queues = vec![0];
        let stripping_card = Some(attachment.device.name.clone());
        let on_vlan =
            Attachment { device: interface.clone(), vlan: None, stripping_card, ..attachment };
        Nic::attach(&NicConfig { queues, ..config.clone() }, interface, &on_vlan, kept, tell)
    }

    fn attach(
        config: &NicConfig,
        interface: Interface,
        attachment: &Attachment,
        kept: &mut Option<Link>,
        tell: &mut dyn FnMut(LinkState),
    ) -> Result<Nic, XdpError> {
        let Attachment { device, vlan, stripping_card, bond, cards } = attachment.clone();
        let bond = bond.map(|interface| af_xdp::Error::Bond { interface }.into());
        let only_generic: Option<XdpError> = bond.or(stripping_card.map(XdpError::StripsTags));
        let mut modes = config.modes.clone();
        modes.retain(|mode| only_generic.is_none() || *mode == Mode::Generic);
        let only_generic = match only_generic {
            Some(error) if modes.is_empty() => return Err(error),
            other => other.filter(|_| modes != config.modes).map(|error| error.to_string()),
        };
        let filter = match (&config.destinations[..], vlan) {
            ([], _) => Filter::nothing(),
            (destinations, Some(_)) => {
                Filter::new(destinations, vlan)?.only_tagged().timed().counted()
            }
            (destinations, None) => {
                Filter::new(destinations, Some(PRIORITY_TAG))?.timed().counted()
            }
        };
        let ring = device.receive_ring().filter(|_| modes.contains(&Mode::NativeZeroCopy));
        let sockets_config = Config {
            queues: config.queues.clone(),
            frame_size: CHUNK_BYTES,
            modes,
            receive_frames: receive_frames(ring),
            transmit_frames: TRANSMIT_FRAMES,
            share_umem: config.queues.len() > 1,
            busy_poll: config.busy_poll.then(Default::default),
            probe: Some(PROBE),
            ..Config::new(&device.name, filter)
        };
        let opened = af_xdp::open_with_one_sender(&sockets_config, kept, LINK_AWAY, tell)?;
        let refused = opened.refused.iter().map(|r| format!("{}: {}", Path::of(r.mode), r.reason));
        let refused = only_generic.into_iter().chain(refused).collect();
        let Opened { sockets, link, mode, program, .. } = opened;
        let addresses = interface.addresses.iter().map(|address| address.ip).collect();
        let mut nic = Nic::over(sockets, (interface, &cards), mode, &config.destinations)?;
        if let Some(own) = config.destinations.iter().find(|to| !to.ip().is_multicast()) {
            nic.neighbours.send_from(*own.ip());
        }
        Ok(Nic {
            link: Some(link),
            counts: program.counts().cloned(),
            device,
            vlan,
            busy_poll: config.busy_poll,
            cards: cards.iter().map(|card| Neighbours::open(card, 0)).collect::<Result<_, _>>()?,
            addresses,
            refused,
            ..nic
        })
    }

    /// A NIC without a kernel, for benchmarks and tests: its frames come from and go to the returned card. It needs no
    /// privilege. `own` is its Ethernet address, and `peer` is the one host that it can send to. Its ports may have any
    /// address: the kernel's sockets beside them are on loopback.
    pub fn in_memory(
        own: MacAddress,
        destinations: &[SocketAddrV4],
        peer: (Ipv4Addr, MacAddress),
    ) -> Result<(Nic, MemoryCard), XdpError> {
        let (nic, mut cards) = Nic::in_memory_with(1, own, destinations, peer)?;
        Ok((nic, cards.remove(0)))
    }

    /// A NIC in memory can also send to the host `ip`, which has this Ethernet address.
    #[doc(hidden)]
    pub fn know(&self, ip: Ipv4Addr, mac: MacAddress) {
        self.shared.table.know(ip, mac);
    }

    /// [`Nic::in_memory`] with so many queues, and a card for each.
    pub(super) fn in_memory_with(
        queues: u32,
        own: MacAddress,
        destinations: &[SocketAddrV4],
        peer: (Ipv4Addr, MacAddress),
    ) -> Result<(Nic, Vec<MemoryCard>), XdpError> {
        let interface = Interface { mac: own, mtu: 1_500, ..Interface::named("lo")? };
        let umem = Umem::new(&UmemConfig {
            frame_size: CHUNK_BYTES,
            frame_count: queues * (RECEIVE_FRAMES + TRANSMIT_FRAMES),
            huge_pages: HugePages::Never,
        })?;
        let (receive_frames, transmit_frames) = (RECEIVE_FRAMES, TRANSMIT_FRAMES);
        let config = SocketConfig { receive_frames, transmit_frames, ..SocketConfig::default() };
        let pairs = (0..queues).map(|_| Socket::in_memory(&interface, &umem, &config));
        let (sockets, cards) = pairs.collect::<Result<_, _>>()?;
        let nic = Nic::over(sockets, (interface, &[]), Mode::NativeZeroCopy, destinations)?;
        nic.shared.table.know(peer.0, peer.1);
        // Nothing comes through the kernel, so no errand need run, and no duty looks in its place.
        nic.shared.looked.store(u64::MAX, Ordering::Relaxed);
        Ok((nic, cards))
    }

    /// A NIC of these sockets, without a program. The first socket transmits.
    fn over(
        sockets: Vec<Socket>,
        (interface, cards): (Interface, &[Interface]),
        mode: Mode,
        destinations: &[SocketAddrV4],
    ) -> Result<Nic, XdpError> {
        let (mut rx, mut txs) = (Vec::new(), Vec::new());
        for socket in sockets {
            let (receive, transmit) = socket.split();
            rx.push(receive);
            txs.push(transmit);
        }
        let mut tx = txs.remove(0);
        let spare = std::iter::from_fn(|| tx.reserve()).collect();
        let neighbours = Neighbours::open(&interface, 1)?;
        let sockets = rx.iter().map(|rx| rx.as_fd().try_clone_to_owned());
        let sockets = sockets.collect::<std::io::Result<_>>()?;
        let poll_fd = epoll(rx.iter().map(|rx| (rx.as_fd().as_raw_fd(), 0)), libc::EPOLLIN)?;
        let plan = Plan {
            endpoints: Vec::new(),
            lanes: Vec::new(),
            kernel: Vec::new(),
            spare,
            burst: CYCLE_DATAGRAMS,
            started: false,
        };
        let shared = NicShared {
            umem: rx[0].umem().clone(),
            table: NeighbourTable::new(interface.mtu),
            own_mac: AtomicU64::new(pack(interface.mac)),
            card_macs: cards.iter().map(|card| AtomicU64::new(pack(card.mac))).collect(),
            interface: interface.clone(),
            plan: Mutex::new(plan),
            poll_fd: Arc::new(poll_fd),
            destinations: destinations.to_vec(),
            looked: AtomicU64::new(0),
            counters: Arc::default(),
            bypass: Arc::default(),
            unread: AtomicU32::new(0),
            in_flight: AtomicU32::new(0),
            is_stuck: AtomicBool::new(false),
            undelivered: AtomicU64::new(0),
            overflow: OnceLock::new(),
        };
        Ok(Nic {
            shared: Arc::new(shared),
            rx,
            tx,
            others: txs,
            sockets,
            link: None,
            counts: None,
            device: interface,
            vlan: None,
            busy_poll: false,
            neighbours,
            cards: Vec::new(),
            mode,
            addresses: Vec::new(),
            capture: None,
            refused: Vec::new(),
        })
    }

    /// The path that datagrams take, as it is told.
    pub fn path(&self) -> Path {
        Path::of(self.mode)
    }

    /// What has the program and the sockets: see [`Attachment::device`].
    pub fn device(&self) -> &Interface {
        &self.device
    }

    /// Whether the frames lie on huge pages.
    pub fn on_huge_pages(&self) -> bool {
        self.shared.umem.pages() == Pages::Huge
    }

    /// Captures what passes the queues and the kernel's sockets beside them. Before the first port.
    pub fn set_capture(&mut self, capture: Capture) {
        self.capture = Some(capture);
    }

    /// A port at `address`, which must be one of the destinations. The first one that receives is the
    /// one whose thread has the receiving duty, and is woken by any frame; the others' threads are woken
    /// by frames of their own. Its address is bound in the kernel
    /// too: nobody else can take it, and what does not come by the queues comes through there.
    pub fn bind(&mut self, address: SocketAddrV4) -> Result<XdpPort, XdpError> {
        let socket = self.socket(*address.ip(), || UdpPort::bind(address))?;
        self.port(address, socket.timed(), true, (self.vlan, 64))
    }

    /// As [`Nic::bind`], for the first port, which is at the first destination. It holds as much as its socket: while
    /// [`OVERFLOW_FRAMES`](super::OVERFLOW_FRAMES) frames wait, further datagrams wait there, and it reads them in their order.
    /// `buffer_bytes`: see [`UdpPort::with_receive_buffer`]. Panics unless it is the first port.
    pub fn bind_with_overflow(&mut self, buffer_bytes: usize) -> Result<XdpPort, XdpError> {
        assert!(self.shared.plan().endpoints.is_empty(), "only the first port keeps its order");
        let address = self.shared.destinations[0];
        let socket = self.socket(*address.ip(), || UdpPort::bind(address))?.timed();
        let socket = socket.with_receive_buffer(buffer_bytes);
        let mut port = self.port(address, socket, true, (self.vlan, 64))?;
        port.keeps_order_in_overflow = true;
        if let Some(counts) = &self.counts {
            self.shared.overflow.get_or_init(|| Arc::new(Overflow::new(counts.clone())));
        }
        Ok(port)
    }

    /// A port at the address of `socket`, which must be one of the destinations, for datagrams that the first port's
    /// agent waits for. Make it after the other ports that receive. Its frames are sent before reports. It receives also
    /// while the first port is flooded or does not read. `is_woken`: its frames wake its thread, for two system calls.
    /// A thread that never sleeps, or that has the first port, does not need that.
    pub fn adopt(&mut self, socket: UdpPort, is_woken: bool) -> Result<XdpPort, XdpError> {
        self.adopt_at(socket.local(), socket, is_woken)
    }

    /// As [`Nic::adopt`], for an address that has no socket yet. A NIC in memory has no address that a socket could have.
    #[doc(hidden)]
    pub fn bind_as_adopted(&mut self, address: SocketAddrV4) -> Result<XdpPort, XdpError> {
        let socket = self.socket(*address.ip(), || UdpPort::bind(address))?;
        self.adopt_at(address, socket, false)
    }

    fn adopt_at(
        &mut self,
        address: SocketAddrV4,
        socket: UdpPort,
        is_woken: bool,
    ) -> Result<XdpPort, XdpError> {
        let mut port = self.port(address, socket, true, (self.vlan, 64))?;
        port.urgency(0);
        port.has_older_datagrams = true;
        self.shared.plan().protect_last(is_woken);
        Ok(port)
    }

    /// A port that receives `group`, which must be one of the destinations. The kernel's socket
    /// beside it holds the membership.
    pub fn join(&mut self, group: SocketAddrV4, own: Ipv4Addr) -> Result<XdpPort, XdpError> {
        self.join_sources(group, own, &[])
    }

    /// As [`Nic::join`], with the `sources` of [`UdpPort::join_sources`]. Only the network filters by them: the port gets
    /// every frame of the group that reaches the card.
    pub fn join_sources(
        &mut self,
        group: SocketAddrV4,
        own: Ipv4Addr,
        sources: &[Ipv4Addr],
    ) -> Result<XdpPort, XdpError> {
        let socket = self.socket(own, || UdpPort::join_sources(group, own, sources))?;
        self.port(group, socket, true, (self.vlan, 1))
    }

    /// A port that sends to groups from `own` address, at most `ttl` routers far.
    pub fn multicast_sender(&mut self, own: Ipv4Addr, ttl: u8) -> Result<XdpPort, XdpError> {
        let socket = self.socket(own, || UdpPort::multicast_sender(own, u32::from(ttl)))?;
        self.sender(own, socket, (self.vlan, ttl))
    }

    /// The same from an address of any VLAN of the card, or of none: see [`Attachment::vlan`]. The kernel's socket beside it is
    /// a [`UdpPort::line`].
    pub fn line(&mut self, own: Ipv4Addr, vlan: Option<u16>, ttl: u8) -> Result<XdpPort, XdpError> {
        let socket = self.socket(own, || UdpPort::line(own, u32::from(ttl)))?;
        self.sender(own, socket, (vlan, ttl))
    }

    fn sender(
        &mut self,
        own: Ipv4Addr,
        socket: UdpPort,
        headers: (Option<u16>, u8),
    ) -> Result<XdpPort, XdpError> {
        let local = SocketAddrV4::new(own, socket.local().port());
        let mut port = self.port(local, socket, false, headers)?;
        port.urgency(0);
        Ok(port)
    }

    /// Opens a kernel's socket that needs the address `own`. A network manager removes the interface's addresses while
    /// its link is down, and adds them some time after it is back. So an address that the interface had is waited for.
    fn socket(
        &self,
        own: Ipv4Addr,
        open: impl Fn() -> std::io::Result<UdpPort>,
    ) -> std::io::Result<UdpPort> {
        const PAUSE: Duration = Duration::from_millis(10);
        if self.link.is_none() {
            return UdpPort::bind(SocketAddrV4::new(Ipv4Addr::LOCALHOST, 0));
        }
        let is_missing = |error: std::io::Error| error.kind() == ErrorKind::AddrNotAvailable;
        let mut waited = Duration::ZERO;
        loop {
            match open() {
                // A membership that fails says "no such device".
                Err(error)
                    if self.addresses.contains(&own)
                        && waited < LINK_AWAY
                        && (error.kind() == ErrorKind::AddrNotAvailable
                            || UdpSocket::bind((own, 0)).is_err_and(is_missing)) => {}
                result => return result,
            }
            std::thread::sleep(PAUSE);
            waited += PAUSE;
        }
    }

    fn port(
        &mut self,
        local: SocketAddrV4,
        socket: UdpPort,
        receives: bool,
        (vlan, ttl): (Option<u16>, u8),
    ) -> Result<XdpPort, XdpError> {
        if receives && !self.shared.destinations.contains(&local) {
            return Err(XdpError::NotADestination(local));
        }
        if receives && vlan.is_some() {
            // The kernel would give the socket what comes for its address on any other VLAN.
            socket.stay_on(self.shared.interface.index);
        }
        let tap = self.capture.as_ref().map(|capture| {
            let name = format!("{}-kernel", self.shared.interface.name);
            capture.tap(&name, "kernel's sockets beside the queues; headers made up")
        });
        let socket = CapturedPort::new(socket, tap);
        XdpPort::new(self.shared.clone(), local, socket, receives, (vlan, ttl))
    }

    /// The duties: receive before the agents that read, transmit behind those that write, and one for
    /// a thread that has time. No port can be made afterwards. Err: the host has no descriptor left.
    pub fn start(self) -> Result<Duties, XdpError> {
        let copying = self.tx.copying();
        let Nic { shared, rx, mut tx, others, sockets, link, counts, neighbours, capture, .. } =
            self;
        let parser = Parser { vlan: self.vlan.or(Some(PRIORITY_TAG)), verify_udp_checksum: true };
        let counters = shared.counters.clone();
        let mut plan = shared.plan();
        plan.started = true;
        let (endpoints, burst) = (std::mem::take(&mut plan.endpoints), plan.burst);
        let mut lanes = std::mem::take(&mut plan.lanes);
        let kernel = std::mem::take(&mut plan.kernel);
        plan.spare.drain(..).for_each(|frame| tx.cancel(frame));
        drop(plan);
        lanes.sort_by_key(|lane| lane.urgency);
        let readiness = |how| {
            let fds = kernel
                .iter()
                .enumerate()
                .map(|(at, beside)| (beside.socket.as_raw_fd(), at as u64));
            epoll(fds, libc::EPOLLIN | how)
        };
        // The errand hears of each arrival once: it sleeps while a port does not read. The receiving
        // duty, which looks seldom, sees what is there.
        let (arrivals, present) = (readiness(libc::EPOLLET)?, readiness(0)?);
        // The two duties may stand on two threads: each has a tap of its own.
        let tap = || {
            let name = &shared.interface.name;
            capture.as_ref().map(|capture| capture.tap(name, "AF_XDP queues"))
        };
        let (received, sent) = (tap(), tap());
        let watch = |overflow: &Arc<Overflow>| {
            OverflowWatch::new(overflow.clone(), kernel[0].waits.clone(), rx.len())
        };
        let mut receive = Receive {
            overflow: shared.overflow.get().map(watch),
            frames_until_look: 0,
            rx,
            turn: 0,
            polled_first: 0,
            counts: counts.clone(),
            redirected: 0,
            endpoints,
            burst,
            parser,
            own_mac: shared.interface.mac,
            link,
            counters: counters.clone(),
            others,
            tap: received,
            shared: shared.clone(),
            kernel: kernel.clone(),
            present,
        };
        receive.look_at_overflow();
        let transmit = Transmit {
            tx,
            lanes,
            owes: false,
            unread: 0,
            standstill: (0, 0),
            shared: shared.clone(),
            tap: sent,
        };
        let park_fds = vec![arrivals.as_raw_fd()];
        let next_refresh = Nanos(0);
        let told = counters.clone();
        let errand = Errand {
            shared,
            neighbours,
            cards: self.cards.into_iter().map(|card| (card, None)).collect(),
            counts,
            busy_poll: self.busy_poll,
            vanished: 0,
            overflow_losses: OverflowLosses::default(),
            kernel,
            arrivals,
            sockets,
            copying,
            counters: told,
            card: Arc::default(),
            next_refresh,
        };
        Ok(Duties { receive, transmit, errand, park_fds, counters })
    }
}

/// What [`Nic::start`] gives.
pub struct Duties {
    /// First of its thread: the gateway's ingress behind it.
    pub receive: Receive,
    /// Last of its thread: publisher and egress before it.
    pub transmit: Transmit,
    /// On a thread without haste.
    pub errand: Errand,
    /// What that thread may park on.
    pub park_fds: Vec<RawFd>,
    /// Counters of all three.
    pub counters: Arc<NicCounters>,
}

impl Duties {
    /// Counters, for whoever prints them.
    pub fn counters(&self) -> Arc<dyn CounterSet> {
        self.counters.clone()
    }
}

impl NicShared {
    /// True if a card below the interface has this Ethernet address.
    pub(super) fn is_card_mac(&self, mac: MacAddress) -> bool {
        self.card_macs.iter().any(|own| own.load(std::sync::atomic::Ordering::Relaxed) == pack(mac))
    }

    /// True for an address of the interface, and for loopback. The kernel carries these datagrams by design.
    pub(super) fn is_own(&self, ip: Ipv4Addr) -> bool {
        ip.is_loopback() || self.interface.addresses.iter().any(|own| own.ip == ip)
    }

    /// The interface's Ethernet address, as the errand has seen it last.
    #[inline]
    pub(super) fn own_mac(&self) -> MacAddress {
        unpack(self.own_mac.load(Ordering::Relaxed))
    }

    pub(super) fn plan(&self) -> std::sync::MutexGuard<'_, Plan> {
        // Only set-up holds it, and a panic there ends the start.
        self.plan.lock().unwrap_or_else(|poisoned| poisoned.into_inner())
    }
}
