//! What a real host gives: sockets, a place for the hot tier, random numbers.

use super::assemble::{LatePorts, assemble_late};
use super::{Assembly, Joining, Ports, StartError, Switch, groups};
use crate::clock::SystemClock;
use crate::cluster;
use crate::config::{AgentName, Config, HotTier, Idle};
use crate::gateway::Entropy;
use crate::host::doctor::size;
use crate::host::needs::hot_bytes_min;
use crate::net::capture::Capture;
use crate::net::xdp::{LINK_AWAY, Nic, NicConfig, Path as NetworkPath, XdpError};
use crate::net::{AnyPort, CapturedPort, LossyPort, Port, UdpPort, XdpPort};
use crate::store::{files, memory_free_bytes};
use af_xdp::{Link, LinkState};
use std::net::{Ipv4Addr, SocketAddrV4};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

/// Assembles a venue on this host, and says which way its datagrams take. `kept`: see [`Nic::open_keeping`].
pub(super) fn assemble_here(
    config: &Config,
    clock: SystemClock,
    capture: Option<&Capture>,
    kept: &mut Option<Link>,
    joined: Option<Joining>,
) -> Result<(Assembly, Way), StartError> {
    check_memory(config)?;
    let entropy = Entropy::system()
        .map_err(|cause| StartError::Host { what: "cannot get random numbers", cause })?;
    let mut way = None;
    let mut open = |raft: Option<&mut AnyPort>| {
        let (ports, taken) = Ports::open(config, capture, kept, raft)?;
        way = Some(taken);
        Ok(ports)
    };
    let ports = match config.network.path.modes().is_empty() {
        // Sockets disturb nobody, and keep what arrives during the recovery.
        true => LatePorts::Open(open(None)?),
        false => LatePorts::Closed(&mut open),
    };
    let hot = hot_tier(config);
    let switch = if joined.is_some() { Switch::silent() } else { Switch::on() };
    let mut assembly =
        assemble_late(config, clock, (files(), &hot), ports, entropy, &switch, joined)?;
    if let (Some(cluster), Some(mut is_down)) = (&mut assembly.cluster, watch_link(config)) {
        let board = assembly.board.clone();
        cluster.peer.watch_link(Box::new(move || {
            board.set_link_down(is_down());
            board.is_link_down()
        }));
    }
    Ok((assembly, way.expect("an assembly has opened its ports")))
}

impl Joining {
    /// [`Joining::open`] on this host, with sockets at the node's addresses.
    pub fn open_here(config: &Config, clock: SystemClock) -> Result<Joining, StartError> {
        let own = config.cluster.as_ref().ok_or(StartError::NotJoined)?.own();
        let bind = |what, address| {
            UdpPort::bind(address).map_err(|cause| StartError::Address { what, address, cause })
        };
        let raft = AnyPort::Udp(bind("cluster.member.raft", own.raft)?.bundled());
        let ports =
            cluster::Ports { raft, peer: AnyPort::Udp(bind("cluster.member.peer", own.peer)?) };
        groups::refuse_taken(config)?;
        Joining::open(
            config,
            clock,
            (files(), &hot_tier(config)),
            ports,
            cluster::Tuning::default(),
        )
    }
}

/// Tells whether the link of the gateway's interface is down; `None` if no single interface has the gateway's address.
/// It opens the kernel's file now, as the sandbox permits that no longer.
fn watch_link(config: &Config) -> Option<impl FnMut() -> bool + Send + use<>> {
    let name = af_xdp::Interface::with_address(*config.gateway.listen.ip()).ok()?.name;
    let file = std::fs::File::open(format!("/sys/class/net/{name}/operstate")).ok()?;
    Some(move || {
        let mut state = [0; 16];
        // Loopback and tunnels say `unknown`. The file of a removed interface cannot be read.
        file.read_at(&mut state, 0).is_err() || !state.starts_with(b"u")
    })
}

/// The way that datagrams take.
pub(super) struct Way {
    /// Its name.
    pub(super) path: NetworkPath,
    /// That of Raft's datagrams, on a node of a cluster.
    pub(super) raft: NetworkPath,
    /// Why none of the better ones, one line each.
    pub(super) why: Vec<String>,
    /// The NIC, if there is one.
    pub(super) nic: Option<Nic>,
    /// Where the feed is sent from.
    pub(super) feed: SocketAddrV4,
}

/// Root of the hot tier of a day that begins.
pub(super) fn hot_tier(config: &Config) -> PathBuf {
    // Made first: the hot tier's name comes from where it really is.
    let _ = std::fs::create_dir_all(&config.data); // Day::open tells what is wrong with it
    match &config.hot {
        HotTier::Directory(path) => path.clone(),
        HotTier::Auto => auto_hot_tier(config),
    }
}

/// Where the hot tier should lie, whether there is room or not; makes nothing. For the doctor.
pub fn hot_place(config: &Config) -> PathBuf {
    match &config.hot {
        HotTier::Directory(path) => path.clone(),
        HotTier::Auto => shm_place(config),
    }
}

/// The one address of the NIC that AF_XDP takes.
pub(super) fn nic_address(config: &Config) -> Result<Ipv4Addr, XdpError> {
    let listen = *config.gateway.listen.ip();
    let (repair, interface) = (*config.feed.repair.ip(), config.feed.interface);
    if listen.is_loopback() || listen != repair || listen != interface {
        return Err(XdpError::NotOneAddress { listen, repair, interface });
    }
    Ok(listen)
}

impl Ports {
    /// Ports by the best way that the configuration allows and the host can. `raft` is the socket with which a node
    /// has joined its cluster. It becomes a port of the NIC if its address is on that interface.
    fn open(
        config: &Config,
        capture: Option<&Capture>,
        kept: &mut Option<Link>,
        raft: Option<&mut AnyPort>,
    ) -> Result<(Ports, Way), StartError> {
        let wish = config.network.path;
        let mut why = Vec::new();
        if !wish.modes().is_empty() {
            match Ports::on_nic(config, capture, kept, raft) {
                Ok(opened) => return Ok(opened),
                Err(cause) if !wish.allows_udp() => {
                    return Err(StartError::Path { path: wish.text(), cause });
                }
                Err(cause) => why.push(format!("AF_XDP is not available: {cause}")),
            }
        }
        let ports = Ports::bind(config, capture)?;
        // After the sockets have their address: the card may lose it with the program.
        kept.take().into_iter().for_each(Link::detach);
        let feed = ports.feed.local();
        Ok((ports, Way { path: NetworkPath::Udp, raft: NetworkPath::Udp, why, nic: None, feed }))
    }

    fn on_nic(
        config: &Config,
        capture: Option<&Capture>,
        kept: &mut Option<Link>,
        raft: Option<&mut AnyPort>,
    ) -> Result<(Ports, Way), XdpError> {
        let (network, feed) = (&config.network, &config.feed);
        let listen = nic_address(config)?;
        let interface = match &network.interface {
            Some(name) => af_xdp::Interface::named(name).map_err(|error| match error {
                af_xdp::Error::NoSuchInterface { .. } => XdpError::NoInterface(name.clone()),
                error => error.into(),
            }),
            None => af_xdp::Interface::with_address(listen).map_err(|error| match error {
                af_xdp::Error::NoSuchInterface { .. } => XdpError::NoAddress(listen),
                error => error.into(),
            }),
        };
        let interface = interface?;
        let raft =
            raft.filter(|port| interface.addresses.iter().any(|own| own.ip == *port.local().ip()));
        let mut destinations = vec![config.gateway.listen, feed.repair];
        destinations.extend(raft.as_ref().map(|port| port.local()));
        let nic_config = NicConfig {
            interface: interface.name,
            queues: network.queues.clone(),
            modes: network.path.modes(),
            destinations,
            busy_poll: network.busy_poll,
        };
        let mut nic = Nic::open_keeping(&nic_config, kept, &mut |state| {
            tell_link(&nic_config.interface, state)
        })?;
        if let Some(capture) = capture {
            nic.set_capture(capture.clone());
        }
        let lossy = |port: XdpPort, seed: u64| match config.loss_ppm {
            0 => AnyPort::Xdp(Box::new(port)),
            ppm => AnyPort::LossyXdp(Box::new(LossyPort::new(port, seed, ppm))),
        };
        let gateway = lossy(nic.bind(config.gateway.listen)?.for_strangers(), 11);
        let lines = AnyPort::Xdp(Box::new(nic.multicast_sender(feed.interface, feed.ttl)?));
        let repair = lossy(nic.bind(feed.repair)?.for_strangers(), 12);
        let (path, mut raft_path) = (nic.path(), NetworkPath::Udp);
        // Last, and with a second handle: after an error the node still has its socket, and can go on without AF_XDP.
        if let Some(port) = raft
            && let AnyPort::Udp(socket) = port.try_clone()?
        {
            *port = AnyPort::Xdp(Box::new(nic.adopt(socket, sequencer_sleeps_apart(config))?));
            raft_path = path;
        }
        let (why, feed) = (nic.refused.clone(), lines.local());
        let way = Way { path, raft: raft_path, why, nic: Some(nic), feed };
        Ok((Ports { gateway, feed: lines, repair }, way))
    }

    /// Sockets at the addresses that the configuration names.
    fn bind(config: &Config, capture: Option<&Capture>) -> Result<Ports, StartError> {
        let captured = |port: UdpPort, name: &str, seed: Option<u64>| {
            let loss = seed.map(|seed| (seed, config.loss_ppm)).filter(|(_, ppm)| *ppm > 0);
            let tap = capture.map(|capture| capture.tap(name, "kernel's socket; headers made up"));
            match (tap, loss) {
                (None, None) => AnyPort::Udp(port),
                (None, Some((seed, ppm))) => AnyPort::Lossy(LossyPort::new(port, seed, ppm)),
                (tap, None) => AnyPort::Captured(Box::new(CapturedPort::new(port, tap))),
                (tap, Some((seed, ppm))) => {
                    let port = CapturedPort::new(port, tap);
                    AnyPort::LossyCaptured(Box::new(LossyPort::new(port, seed, ppm)))
                }
            }
        };
        let bind = |what, address| {
            UdpPort::bind(address).map_err(|cause| StartError::Address { what, address, cause })
        };
        let feed = &config.feed;
        let multicast =
            UdpPort::multicast_sender(feed.interface, feed.ttl as u32).map_err(|cause| {
                let address = SocketAddrV4::new(feed.interface, 0);
                StartError::Address { what: "feed.interface", address, cause }
            })?;
        Ok(Ports {
            gateway: captured(
                bind("gateway.listen", config.gateway.listen)?.timed(),
                "gateway",
                Some(11),
            ),
            feed: captured(multicast, "feed", None),
            repair: captured(bind("feed.repair", feed.repair)?, "repair", Some(12)),
        })
    }
}

/// True if the sequencer's thread sleeps without work, and is not that of ingress, which any frame wakes.
fn sequencer_sleeps_apart(config: &Config) -> bool {
    config.threads.iter().any(|thread| {
        let has = |name| thread.agents.contains(&name);
        thread.idle == Idle::Park && has(AgentName::Sequencer) && !has(AgentName::Ingress)
    })
}

/// The error of a start whose port for orders another process has.
pub(super) fn port_in_use(config: &Config) -> Option<StartError> {
    let address = config.gateway.listen;
    let cause = UdpPort::bind(address).err()?;
    let in_use = cause.kind() == std::io::ErrorKind::AddrInUse;
    in_use.then_some(StartError::Address { what: "gateway.listen", address, cause })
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

/// Memory that is a file system.
const SHM: &str = "/dev/shm";

fn shm_place(config: &Config) -> PathBuf {
    let whole = std::path::absolute(&config.data).unwrap_or_else(|_| config.data.clone());
    let whole = whole.canonicalize().unwrap_or(whole);
    let name = crc32c::crc32c(whole.as_os_str().as_encoded_bytes());
    Path::new(SHM).join(format!("rialto-{name:08x}"))
}

/// A directory of /dev/shm that belongs to this data directory: two venues on one host must not meet
/// there. The same data directory finds it again.
/// Where there is no tmpfs, or one too small for a few segments (containers often give 64 MiB), it
/// lies in the data directory, if the configuration allows that: degraded, and told.
fn auto_hot_tier(config: &Config) -> PathBuf {
    let hot = shm_place(config);
    if has_room(config, &hot) { hot } else { config.data.join("hot") }
}

/// Refuses tables that are larger than all memory and swap of this host.
pub(super) fn check_memory(config: &Config) -> Result<(), StartError> {
    let sizing = config.sizing();
    let needed = sizing.tables.saturating_add(sizing.accounts);
    let text = std::fs::read_to_string("/proc/meminfo").unwrap_or_default(); // not told: not judged
    let kib = |name: &str| -> Option<u64> {
        text.lines()
            .find_map(|line| line.strip_prefix(name))?
            .split_whitespace()
            .next()?
            .parse()
            .ok()
    };
    let there = kib("MemTotal:").map(|memory| (memory + kib("SwapTotal:").unwrap_or(0)) << 10);
    match there.filter(|&there| there < needed) {
        Some(there) => Err(StartError::Memory { needed: size(needed), there: size(there) }),
        None => Ok(()),
    }
}

/// Whether the hot tier can lie in `hot`, or a day lies there already. The directory itself stays when its day has ended
/// and was removed from it.
fn has_room(config: &Config, hot: &Path) -> bool {
    // Who may not read it cannot know: `rialto config check` of another user.
    let is_empty = std::fs::read_dir(hot).is_ok_and(|mut days| days.next().is_none());
    let has_day = hot.is_dir() && !is_empty;
    has_day || memory_free_bytes(Path::new(SHM)).is_some_and(|free| free >= hot_bytes_min(config))
}

/// Whether a start would find no memory for the hot tier where the configuration leaves the place to it.
pub(super) fn lacks_room(config: &Config) -> bool {
    config.hot == HotTier::Auto && !has_room(config, &shm_place(config))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::MustReplace;

    #[test]
    fn a_directory_without_a_day_takes_the_same_room_as_none() {
        let text = include_str!("../../rialto.toml");
        let huge = text.must_replace("segment_mib = 4", "segment_mib = 4096");
        let huge = huge.must_replace("hot_segments_max = 64", "hot_segments_max = 4096");
        let config = Config::parse(Path::new("/nowhere/x.toml"), &huge).unwrap();
        let hot = tempfile::tempdir().unwrap();
        // No host of a test has 32 GiB free there, or then there is room for both.
        assert_eq!(has_room(&config, hot.path()), has_room(&config, Path::new("/nowhere/hot")));
        std::fs::create_dir(hot.path().join("RIALTO-2026-01-30")).unwrap();
        assert!(has_room(&config, hot.path()));
    }
}
