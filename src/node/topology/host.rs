//! What a real host gives: sockets, a place for the hot tier, random numbers.

use super::assemble::{LatePorts, assemble_late};
use super::way::{self, Way};
use super::{Assembly, Joining, Switch, groups};
use crate::StartError;
use crate::cluster;
use af_xdp::Link;
use ipnet::Ipv4Net;
use rialto_base::clock::SystemClock;
use rialto_control::config::{Config, HotTier};
use rialto_host::memory_node::NearMemory;
use rialto_host::needs::hot_bytes_min;
use rialto_net::capture::Capture;
use rialto_net::{AnyPort, UdpPort};
use rialto_path::gateway::Entropy;
use rialto_store::{data_dir, files, memory_free_bytes};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

/// Assembles a venue on this host, and says which way its datagrams take. `kept`: see [`way::open`].
pub(super) fn assemble_here(
    config: &Config,
    clock: SystemClock,
    capture: Option<&Capture>,
    kept: &mut Vec<Link>,
    joined: Option<Joining>,
) -> Result<(Assembly, Way), StartError> {
    super::memory::check(config)?;
    let entropy = Entropy::system()
        .map_err(|cause| StartError::Host { what: "cannot get random numbers", cause })?;
    let mut way = None;
    let mut open = |raft: Option<&mut AnyPort>| {
        let (ports, taken) = way::open(config, capture, kept, raft)?;
        way = Some(taken);
        Ok(ports)
    };
    let ports = match way::may_bypass(config) {
        // Sockets disturb nobody, and keep what arrives during the recovery.
        false => LatePorts::Open(open(None)?),
        true => LatePorts::Closed(&mut open),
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
        let _near = NearMemory::prefer(config);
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

/// Root of the hot tier of a day that begins.
pub fn hot_tier(config: &Config) -> PathBuf {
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

/// The error of a start whose port for orders another process has.
pub(super) fn port_in_use(config: &Config) -> Option<StartError> {
    let address = config.gateway.listen;
    let cause = UdpPort::bind(address).err()?;
    let in_use = cause.kind() == std::io::ErrorKind::AddrInUse;
    in_use.then_some(StartError::Address { what: "gateway.listen", address, cause })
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
    if has_room(config, &hot) { hot } else { config.data.join(data_dir::HOT) }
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

/// The subnets of the interfaces that send the feed. Their hosts can hear it anyway.
pub(super) fn feed_subnets(config: &Config) -> Vec<Ipv4Net> {
    let subnet = |line: rialto_control::config::LineConfig| {
        let addresses = af_xdp::Interface::with_address(line.interface).ok()?.addresses;
        let prefix = addresses.iter().find(|address| address.ip == line.interface)?.prefix;
        Ipv4Net::new(line.interface, prefix).ok().filter(|_| prefix > 0).map(|it| it.trunc())
    };
    config.lines().into_iter().filter_map(subnet).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use rialto_base::testing::MustReplace;

    #[test]
    fn a_directory_without_a_day_takes_the_same_room_as_none() {
        let text = include_str!("../../../rialto.toml");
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
