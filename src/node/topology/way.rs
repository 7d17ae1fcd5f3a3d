//! The way that datagrams take on a real host: for orders, each line and Raft, AF_XDP on a card or a socket.
//!
//! Consumes the configuration, and the XDP programs of an earlier start; produces ports and the cards that they are on.
//! Purposes whose addresses are on one card share it. Must not know what the datagrams say.

use super::Ports;
use super::assemble::AllPorts;
use super::cards::{Card, Purpose};
use super::lines::Line;
use crate::StartError;
use af_xdp::{Interface, Link, LinkState, LinkWatch};
use rialto_control::config::{AgentName, Config, Idle, LineConfig};
use rialto_net::capture::Capture;
use rialto_net::udp::BUFFER_BYTES_WANTED;
use rialto_net::xdp::{Attachment, LINK_AWAY, Nic, NicConfig, Path, PathWish, XdpError};
use rialto_net::{AnyPort, CapturedPort, LossyPort, Port, UdpPort, XdpPort};
use std::net::{Ipv4Addr, SocketAddrV4};

/// The gateway's receive buffer on a venue with `wait_max_ms`: about 150,000 datagrams of one order. It holds what arrives until the
/// allowances take effect, because a full buffer would lose cancels. Orders that wait there for too long are refused. With AF_XDP
/// it takes what finds the card's queues full.
const LIMITED_GATEWAY_BUFFER_BYTES: usize = 64 << 20;

/// The receive buffer that the gateway's socket asks for, on every path.
pub fn gateway_buffer_bytes(config: &Config) -> usize {
    if config.wait_max_ms.is_some() { LIMITED_GATEWAY_BUFFER_BYTES } else { BUFFER_BYTES_WANTED }
}

/// What a start has opened.
pub(super) struct Way {
    /// That of the orders.
    pub(super) path: Path,
    /// That of Raft's datagrams, on a node of a cluster.
    pub(super) raft: Path,
    /// Why the orders have none of the better ones, one line each.
    pub(super) why: Vec<String>,
    /// Those with AF_XDP.
    pub(super) cards: Vec<Card>,
    /// Lines A and B.
    pub(super) lines: Vec<Line>,
    /// Where the feed is sent from.
    pub(super) senders: Vec<SocketAddrV4>,
}

/// Whether a start may touch a card.
pub(super) fn may_bypass(config: &Config) -> bool {
    let lines = config.lines().map(|line| line.path);
    let wishes = [config.network.path].into_iter().chain(lines).chain(config.routes.raft_path);
    wishes.into_iter().any(|wish| wish != PathWish::Udp)
}

/// The one address of the NIC that takes the orders over AF_XDP.
pub(super) fn nic_address(config: &Config) -> Result<Ipv4Addr, XdpError> {
    let listen = *config.gateway.listen.ip();
    let (repair, interface) = (*config.feed.repair.ip(), config.feed.interface);
    if listen.is_loopback() || listen != repair || listen != interface {
        return Err(XdpError::NotOneAddress { listen, repair, interface });
    }
    Ok(listen)
}

/// Ports by the best ways that the configuration allows and the host can. `raft` is the socket with which a node has joined
/// its cluster, and may become a port of a card. `kept`: see [`af_xdp::open_keeping`].
pub(super) fn open(
    config: &Config,
    capture: Option<&Capture>,
    kept: &mut Vec<Link>,
    raft: Option<&mut AnyPort>,
) -> Result<(AllPorts, Way), StartError> {
    // First: while a program resets a card, a network manager may remove the addresses of all its VLANs.
    let lines =
        config.lines().map(|line| (line, line.is_apart.then(|| up_with(line.interface)).flatten()));
    let raft_wish = config.routes.raft_path;
    let raft = raft.filter(|_| raft_wish != Some(PathWish::Udp));
    let raft_address = raft.as_ref().map(|port| port.local());
    let raft_interface = raft_wish.and(raft_address).map(|address| with_address(*address.ip()));

    let mut opening = Opening { config, capture, kept, cards: Vec::new() };
    let mut why = Vec::new();
    let on_card =
        choose(Purpose::Orders, config.network.path, &mut why, || opening.orders(raft_address))?;
    let [gateway, repair] = on_card.map_or_else(|| opening.order_sockets(), Ok)?;
    let path = opening.cards.first().map_or(Path::Udp, |card| card.nic.path());
    why.extend(opening.cards.iter().flat_map(|card| card.nic.refused.clone()));
    if let Some(((wish, address), interface)) = raft_wish.zip(raft_address).zip(raft_interface) {
        choose_aloud(Purpose::Raft, wish, || opening.raft(&interface?, wish, address))?;
    }

    let (mut ports, mut told) = (Vec::new(), Vec::new());
    let is_apart = lines.iter().any(|(line, _)| line.is_apart);
    for (line, interface) in lines.into_iter().take(if is_apart { 2 } else { 1 }) {
        let (port, card) = opening.line(&line, interface)?;
        ports.push(port);
        let card = card.map(|at| (at, opening.cards[at].nic.path()));
        told.push(Line { config: line, card });
    }
    if !is_apart {
        told.push(Line { config: config.lines()[1], card: told[0].card });
    }
    let senders = ports.iter().map(Port::local).collect();
    let (feed, line_b) = (ports.remove(0), ports.pop());

    // Last, so that the feed's frames leave before Raft's.
    let mut raft_path = Path::Udp;
    if let Some((port, card)) = raft.zip(opening.cards.iter_mut().find(|card| card.has_raft)) {
        let is_woken = card.purpose == Purpose::Orders && sequencer_sleeps_apart(config);
        // No socket instead: the card's program takes Raft's datagrams from the kernel.
        adopt(&mut card.nic, port, is_woken).map_err(|cause| StartError::Host {
            what: "cannot give Raft a port of the card",
            cause: std::io::Error::other(cause),
        })?;
        raft_path = card.nic.path();
    }
    // After the sockets have their addresses: a card may lose them with the program.
    let Opening { kept, cards, .. } = opening;
    let is_unused = |link: &mut Link| !cards.iter().any(|card| link.is_on(card.nic.device()));
    kept.extract_if(.., is_unused).for_each(Link::detach);
    let way = Way { path, raft: raft_path, why, cards, lines: told, senders };
    Ok(((Ports { gateway, feed, repair }, line_b), way))
}

/// Replaces a socket by a port of `nic`. It takes a second handle, so that the node still has its socket after an error.
fn adopt(nic: &mut Nic, port: &mut AnyPort, is_woken: bool) -> Result<(), XdpError> {
    if let AnyPort::Udp(socket) = port.try_clone()? {
        *port = AnyPort::Xdp(Box::new(nic.adopt(socket, is_woken)?));
    }
    Ok(())
}

/// What `bypass` gives, or `None` for a socket: because that is the wish, or because `bypass` fails and the wish allows it.
/// Then `why` gets the cause.
fn choose<T>(
    purpose: Purpose,
    wish: PathWish,
    why: &mut Vec<String>,
    bypass: impl FnOnce() -> Result<T, XdpError>,
) -> Result<Option<T>, StartError> {
    match (wish != PathWish::Udp).then(bypass).transpose() {
        Err(cause) if wish.allows_udp() => {
            why.push(format!("AF_XDP is not available: {cause}"));
            Ok(None)
        }
        result => result.map_err(|cause| StartError::Path {
            key: purpose.key(),
            path: wish.text(),
            cause,
        }),
    }
}

/// As [`choose`], and logs the cause.
fn choose_aloud<T>(
    purpose: Purpose,
    wish: PathWish,
    bypass: impl FnOnce() -> Result<T, XdpError>,
) -> Result<Option<T>, StartError> {
    let mut why = Vec::new();
    let chosen = choose(purpose, wish, &mut why, bypass);
    why.iter().for_each(|why| tracing::warn!("network.{} {wish}: {why}", purpose.key()));
    chosen
}

fn with_address(ip: Ipv4Addr) -> Result<Interface, XdpError> {
    Interface::with_address(ip).map_err(|error| match error {
        af_xdp::Error::NoSuchInterface { .. } => XdpError::NoAddress(ip),
        error => error.into(),
    })
}

/// The interface that has `ip`, if it has a link too.
fn up_with(ip: Ipv4Addr) -> Option<Interface> {
    with_address(ip).ok().filter(|_| LinkWatch::open().is_ok_and(|mut watch| watch.is_up(ip)))
}

struct Opening<'a> {
    config: &'a Config,
    capture: Option<&'a Capture>,
    kept: &'a mut Vec<Link>,
    /// That of the orders is the first.
    cards: Vec<Card>,
}

impl Opening<'_> {
    /// Opens the card of `interface`. Only that of the orders has the list `network.queues`, and busy polling.
    fn card(
        &mut self,
        purpose: Purpose,
        interface: &Interface,
        wish: PathWish,
        destinations: Vec<SocketAddrV4>,
    ) -> Result<Card, XdpError> {
        let (network, is_orders) = (&self.config.network, purpose == Purpose::Orders);
        let attachment = Attachment::of(interface)?;
        let queues = if self.config.reads_all_queues && !destinations.is_empty() {
            attachment.queues()
        } else if is_orders {
            network.queues.clone()
        } else {
            vec![0]
        };
        let device = attachment.device;
        let nic_config = NicConfig {
            interface: interface.name.clone(),
            queues,
            modes: wish.modes(),
            destinations,
            busy_poll: is_orders && network.busy_poll,
        };
        let mut link = self.kept.extract_if(.., |link| link.is_on(&device)).next();
        let nic =
            Nic::open_keeping(&nic_config, &mut link, &mut |state| tell_link(&device.name, state));
        self.kept.extend(link);
        let mut nic = nic?;
        self.capture.into_iter().for_each(|capture| nic.set_capture(capture.clone()));
        if !is_orders {
            nic.refused
                .iter()
                .for_each(|why| tracing::info!("network.{} {wish}: {why}", purpose.key()));
        }
        Ok(Card { nic, purpose, has_raft: purpose == Purpose::Raft, has_line: false })
    }

    /// The ports of gateway and repair on their card. That takes Raft's datagrams too, if `raft` is on the same interface.
    fn orders(&mut self, raft: Option<SocketAddrV4>) -> Result<[AnyPort; 2], XdpError> {
        let config = self.config;
        let addressed = with_address(nic_address(config)?);
        let is_on = |own: &Interface, name: &str| {
            own.vlan().is_ok_and(|vlan| vlan.is_some_and(|vlan| vlan.card.name == name))
        };
        let interface = match &config.network.interface {
            Some(name) if !addressed.as_ref().is_ok_and(|own| is_on(own, name)) => {
                Interface::named(name).map_err(|error| match error {
                    af_xdp::Error::NoSuchInterface { .. } => XdpError::NoInterface(name.clone()),
                    error => error.into(),
                })?
            }
            _ => addressed?,
        };
        let raft = raft.filter(|raft| interface.addresses.iter().any(|own| own.ip == *raft.ip()));
        let destinations =
            [config.gateway.listen, config.feed.repair].into_iter().chain(raft).collect();
        let mut card = self.card(Purpose::Orders, &interface, config.network.path, destinations)?;
        let lossy = |port: XdpPort, seed: u64| match config.loss_ppm {
            0 => AnyPort::Xdp(Box::new(port)),
            ppm => AnyPort::LossyXdp(Box::new(LossyPort::new(port, seed, ppm))),
        };
        let buffer_bytes = gateway_buffer_bytes(config);
        let gateway = lossy(card.nic.bind_with_overflow(buffer_bytes)?.for_strangers(), 11);
        let repair = lossy(card.nic.bind(config.feed.repair)?.for_strangers(), 12);
        self.cards.push(Card { has_raft: raft.is_some(), ..card });
        Ok([gateway, repair])
    }

    /// The sockets of gateway and repair.
    fn order_sockets(&self) -> Result<[AnyPort; 2], StartError> {
        let bind = |what, address| {
            UdpPort::bind(address).map(UdpPort::watched).map_err(|cause| StartError::Address {
                what,
                address,
                cause,
            })
        };
        let gateway = bind("gateway.listen", self.config.gateway.listen)?.timed();
        let gateway = gateway.with_receive_buffer(gateway_buffer_bytes(self.config));
        let repair = bind("feed.repair", self.config.feed.repair)?;
        Ok([self.socket(gateway, "gateway", Some(11)), self.socket(repair, "repair", Some(12))])
    }

    /// Sees to it that a card takes Raft's datagrams.
    fn raft(
        &mut self,
        interface: &Interface,
        wish: PathWish,
        address: SocketAddrV4,
    ) -> Result<(), XdpError> {
        let device = Attachment::of(interface)?.device;
        match self.cards.iter().find(|card| card.nic.device().index == device.index) {
            Some(card) if card.has_raft && wish.allows(card.nic.path()) => {}
            Some(card) => return Err(card.in_use()),
            None => {
                let card = self.card(Purpose::Raft, interface, wish, vec![address])?;
                self.cards.push(card);
            }
        }
        Ok(())
    }

    /// The port of a line, and which card it is on. `interface` is `None` unless the line is apart and has a link.
    fn line(
        &mut self,
        line: &LineConfig,
        interface: Option<Interface>,
    ) -> Result<(AnyPort, Option<usize>), StartError> {
        let (own, ttl) = (line.interface, self.config.feed.ttl);
        let purpose = if line.name == 'a' { Purpose::LineA } else { Purpose::LineB };
        let orders = self.cards.first_mut().filter(|card| card.purpose == Purpose::Orders);
        let on_card = match (interface, orders) {
            (None, None) if !line.is_apart => None,
            (None, Some(card)) if !line.is_apart => {
                choose_aloud(Purpose::Orders, line.path, || {
                    Ok((card.nic.multicast_sender(own, ttl)?, 0))
                })?
            }
            (Some(interface), _) => {
                choose_aloud(purpose, line.path, || self.line_on_card(purpose, line, &interface))?
            }
            // The other line serves, so the start must not wait for this one.
            (None, _) => {
                if line.path != PathWish::Udp {
                    tracing::warn!(
                        "no interface with a link has {own}, so its line uses a socket until the next start"
                    );
                }
                None
            }
        };
        if let Some((port, card)) = on_card {
            return Ok((AnyPort::Xdp(Box::new(port)), Some(card)));
        }
        let open = if line.is_apart { UdpPort::line } else { UdpPort::multicast_sender };
        let socket = open(own, ttl.into()).map_err(|cause| StartError::Address {
            what: "feed.interface",
            address: SocketAddrV4::new(own, 0),
            cause,
        })?;
        let name = if line.is_apart { format!("feed-{}", line.name) } else { "feed".into() };
        Ok((self.socket(socket, &name, None), None))
    }

    fn line_on_card(
        &mut self,
        purpose: Purpose,
        line: &LineConfig,
        interface: &Interface,
    ) -> Result<(XdpPort, usize), XdpError> {
        let Attachment { device, vlan, .. } = Attachment::of(interface)?;
        let open = self.cards.iter().position(|card| card.nic.device().index == device.index);
        let at = open.unwrap_or(self.cards.len());
        if open.is_none() {
            let card = self.card(purpose, interface, line.path, Vec::new())?;
            self.cards.push(card);
        }
        let card = &mut self.cards[at];
        if !line.path.allows(card.nic.path()) {
            return Err(card.in_use());
        }
        card.has_line = true;
        Ok((card.nic.line(line.interface, vlan, self.config.feed.ttl)?, at))
    }

    /// A socket with the venue's capture, and with its loss for tests if there is a `seed`.
    fn socket(&self, port: UdpPort, name: &str, seed: Option<u64>) -> AnyPort {
        let loss = seed.map(|seed| (seed, self.config.loss_ppm)).filter(|(_, ppm)| *ppm > 0);
        let tap = self.capture.map(|capture| capture.tap(name, "kernel's socket; headers made up"));
        match (tap, loss) {
            (None, None) => AnyPort::Udp(port),
            (None, Some((seed, ppm))) => AnyPort::Lossy(LossyPort::new(port, seed, ppm)),
            (tap, None) => AnyPort::Captured(Box::new(CapturedPort::new(port, tap))),
            (tap, Some((seed, ppm))) => {
                let port = CapturedPort::new(port, tap);
                AnyPort::LossyCaptured(Box::new(LossyPort::new(port, seed, ppm)))
            }
        }
    }
}

/// True if the sequencer's thread sleeps without work, and is not that of ingress, which any frame wakes.
fn sequencer_sleeps_apart(config: &Config) -> bool {
    config.threads.iter().any(|thread| {
        let has = |name| thread.agents.contains(&name);
        thread.idle == Idle::Park && has(AgentName::Sequencer) && !has(AgentName::Ingress)
    })
}

fn tell_link(interface: &str, state: LinkState) {
    match state {
        LinkState::Up => tracing::warn!("the link of {interface} is back"),
        LinkState::Down | LinkState::Gone => tracing::warn!(
            "the link of {interface} went down when the XDP program was loaded, which is normal with \
             some drivers. Waiting up to {} s for the link, then as long for its address",
            LINK_AWAY.as_secs()
        ),
    }
}
