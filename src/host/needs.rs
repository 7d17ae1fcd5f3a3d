//! What the configuration asks of the host.
//!
//! Consumes a checked configuration and what the command line adds; produces plain numbers that
//! doctor holds against the host and configure writes into it.

use super::cpus;
use super::memory_node::memory_cpu;
use rialto_base::table::large_pages;
use rialto_control::config::{
    AgentName, Config, Durability, Idle, LockMemory, RAFT_FILE_BYTES, Realtime, ThreadConfig,
};
use rialto_net::xdp::{CHUNK_BYTES, PathWish};
use std::path::PathBuf;

/// What the command line says beside the configuration.
#[derive(Clone, Debug, Default)]
pub struct HostOptions {
    /// Network interface of orders and feed.
    pub interface: Option<String>,
    /// The way that datagrams take; `None` = as the configuration says.
    pub path: Option<PathWish>,
}

/// Demands on a host.
#[derive(Clone, Debug)]
pub struct Needs {
    /// CPUs of threads and cards, ascending: nothing else should run there.
    pub application: Vec<usize>,
    /// Those of them that have a thread.
    pub thread_cpus: Vec<usize>,
    /// Those of them that take the interrupts of the cards (`host.card_cpus`).
    pub card_cpus: Vec<usize>,
    /// The CPU on whose node the venue puts its memory (`host.local_memory`).
    pub memory_cpu: Option<usize>,
    /// CPUs for everything else; `None` = all that are online and not `application`.
    pub housekeeping: Option<Vec<usize>>,
    /// The thread that receives polls the card itself (`network.busy_poll`).
    pub polls_card: bool,
    /// Another thread than that one sends.
    pub sends_apart: bool,
    /// A thread has a SCHED_FIFO priority.
    pub has_priority: bool,
    /// The venue locks all of its memory, where it may.
    pub locks_memory: bool,
    /// Or does not start.
    pub must_lock_memory: bool,
    /// A thread that spins has a SCHED_FIFO priority.
    pub spins_with_priority: bool,
    /// Directory of the hot tier.
    pub hot: PathBuf,
    /// The hot tier in full, bytes.
    pub hot_bytes: u64,
    /// Without so much, the start is refused, bytes.
    pub hot_bytes_min: u64,
    /// The hot tier may lie on a disk.
    pub degraded: bool,
    /// The exchange's tables, twice: venue and shadow, bytes.
    pub table_bytes: u64,
    /// Directory of the days.
    pub data: PathBuf,
    /// Both logs of a day, bytes.
    pub day_bytes: u64,
    /// What the services store of a day on the same disk, bytes. The caller knows where they are.
    pub services_bytes: u64,
    /// Network interface; `None` = the one that has the address of `gateway.listen`.
    pub interface: Option<String>,
    /// Address that orders come to.
    pub listen: std::net::Ipv4Addr,
    /// The way that datagrams take.
    pub path: PathWish,
    /// Receive queues that the venue reads, ascending; `None` = all.
    pub queues: Option<Vec<usize>>,
    /// One of the venue's interfaces may use AF_XDP.
    pub bypasses: bool,
    /// Bytes of a frame of the UMEM that a packet can use.
    pub frame_bytes: u64,
    /// Huge pages of 2 MiB that the configuration asks for (`host.huge_pages`).
    pub huge_pages: u64,
    /// Those that the exchange's tables take beside them where the kernel gives none unasked: of venue and shadow.
    pub table_pages: u64,
    /// UDP ports that the venue receives on.
    pub ports: Vec<u16>,
    /// The key that has `listen`.
    pub key: &'static str,
    /// The doctor's group for the rows of its card.
    pub group: &'static str,
    /// The same demands with the address, path and ports of Raft, of each line and of the feed, where these have addresses of their own.
    pub others: Vec<Needs>,
}

/// What every driver uses of a chunk: the whole KiB behind the kernel's 256 bytes ([`af_xdp::Interface::receive_max`]).
const FRAME_BYTES: u64 = CHUNK_BYTES as u64 - 1_024;
/// Segments of each log that must fit in memory before a start, if the configuration allows so many.
const SEGMENTS_MIN: usize = 4;

impl Needs {
    /// Of a configuration; `hot` is where its hot tier lies.
    pub fn of(config: &Config, hot: PathBuf, options: &HostOptions) -> Needs {
        let sizing = config.sizing();
        let by_class = config.host.realtime != Realtime::Off;
        let has_priority = |t: &ThreadConfig| by_class && t.priority.is_some();
        let ascending = |mut cpus: Vec<usize>| {
            cpus.sort_unstable();
            cpus.dedup();
            cpus
        };
        let thread_cpus = ascending(config.threads.iter().filter_map(|t| t.cpu).collect());
        let card_cpus = config.locality.card_cpus.clone();
        let application = ascending([&thread_cpus[..], &card_cpus].concat());
        let receives_and_sends = |t: &ThreadConfig| {
            [AgentName::Ingress, AgentName::Egress].iter().all(|agent| t.agents.contains(agent))
        };
        let interface = options.interface.clone().or_else(|| config.network.interface.clone());
        let path = options.path.unwrap_or(config.network.path);
        let listed = |queues: Vec<usize>| (!config.reads_all_queues).then_some(queues);
        let others = other_interfaces(config);
        let bypasses = path != PathWish::Udp || others.iter().any(|it| it.path != PathWish::Udp);
        let mut ports = vec![config.gateway.listen.port(), config.feed.repair.port()];
        let raft = config.cluster.as_ref().map(|cluster| cluster.own().raft);
        ports.extend(raft.filter(|raft| raft.ip() == config.gateway.listen.ip()).map(|r| r.port()));
        let needs = Needs {
            application,
            thread_cpus,
            card_cpus,
            memory_cpu: memory_cpu(config),
            housekeeping: config.host.housekeeping.clone(),
            polls_card: path != PathWish::Udp && config.network.busy_poll,
            sends_apart: !config.threads.iter().any(receives_and_sends),
            has_priority: config.threads.iter().any(has_priority),
            locks_memory: match config.host.lock_memory {
                LockMemory::Auto => config.threads.iter().any(|t| t.idle == Idle::Spin),
                LockMemory::On => true,
                LockMemory::Off => false,
            },
            must_lock_memory: config.host.lock_memory == LockMemory::On,
            spins_with_priority: spins_with_priority(config),
            hot,
            hot_bytes: sizing.hot_tier + raft_memory_bytes(config),
            hot_bytes_min: hot_bytes_min(config),
            degraded: config.degraded_allowed,
            table_bytes: 2 * (sizing.tables + sizing.accounts),
            data: config.data.clone(),
            day_bytes: sizing.command_log + sizing.event_log,
            services_bytes: 0,
            interface,
            listen: *config.gateway.listen.ip(),
            path,
            queues: listed(config.network.queues.iter().map(|queue| *queue as usize).collect()),
            bypasses,
            frame_bytes: FRAME_BYTES,
            huge_pages: config.host.huge_pages,
            table_pages: 2 * (large_pages(sizing.tables) + large_pages(sizing.accounts)),
            ports,
            key: "gateway.listen",
            group: "card",
            others: Vec::new(),
        };
        let other = |Other { key, group, address, path, port }| Needs {
            key,
            group,
            listen: address,
            path,
            ports: Option::into_iter(port).collect(),
            interface: None,
            queues: port.map_or(Some(vec![0]), |_| listed(vec![0])),
            polls_card: false,
            ..needs.clone()
        };
        Needs { others: others.into_iter().map(other).collect(), ..needs }
    }

    /// The path that asks most of the host, among those of all interfaces.
    pub fn strictest_path(&self) -> PathWish {
        let paths = self.others.iter().map(|other| other.path).chain([self.path]);
        paths.max_by_key(|path| (!path.allows_udp(), *path != PathWish::Udp)).unwrap_or(self.path)
    }

    /// CPUs for everything that is not the venue's order path, of those that are online.
    pub fn housekeeping_of(&self, online: &[usize]) -> Vec<usize> {
        match &self.housekeeping {
            Some(cpus) => cpus::common(cpus, online),
            None => cpus::without(online, &self.application),
        }
    }
}

/// An interface beside that of the orders. The fields are those of [`Needs`].
struct Other {
    key: &'static str,
    group: &'static str,
    address: std::net::Ipv4Addr,
    path: PathWish,
    port: Option<u16>,
}

/// In the order in which a start opens them. Without `network.path_raft`, Raft's card may be the one for SSH: it is left alone.
fn other_interfaces(config: &Config) -> Vec<Other> {
    let raft = config.cluster.as_ref().zip(config.routes.raft_path).map(|(cluster, path)| {
        let (key, group, raft) = ("cluster.member.raft", "card of Raft", cluster.own().raft);
        Other { key, group, address: *raft.ip(), path, port: Some(raft.port()) }
    });
    let names = [("feed.interface_a", "card of line A"), ("feed.interface_b", "card of line B")];
    let lines = config.lines().into_iter().zip(names).filter(|(line, _)| line.is_apart);
    let lines = lines.map(|(line, (key, group))| Other {
        key,
        group,
        address: line.interface,
        path: line.path,
        port: None,
    });
    let address = config.feed.interface;
    let has_own_card = config.lines().iter().any(|line| !line.is_apart)
        && address != *config.gateway.listen.ip()
        && !(address.is_loopback() || address.is_unspecified());
    // AF_XDP needs the address of the orders.
    let (key, group, path) = ("feed.interface", "card of the feed", PathWish::Udp);
    let feed = has_own_card.then_some(Other { key, group, address, path, port: None });
    raft.into_iter().chain(lines).chain(feed).collect()
}

/// Memory that must be free for the hot tier before a start, bytes.
pub fn hot_bytes_min(config: &Config) -> u64 {
    2 * config.hot_segments_max.min(SEGMENTS_MIN) as u64 * config.segment_bytes
        + raft_memory_bytes(config)
}

/// What the Raft file takes of the hot tier's memory.
fn raft_memory_bytes(config: &Config) -> u64 {
    let is_in_memory = config.cluster.is_some() && config.durability == Durability::Memory;
    if is_in_memory { RAFT_FILE_BYTES } else { 0 }
}

/// Whether a thread never sleeps and has a SCHED_FIFO priority: it may keep even the kernel's tasks off its CPU.
fn spins_with_priority(config: &Config) -> bool {
    let spins = |thread: &ThreadConfig| thread.idle == Idle::Spin && thread.priority.is_some();
    config.host.realtime != Realtime::Off && config.threads.iter().any(spins)
}

#[cfg(test)]
mod tests {
    use super::*;
    use rialto_base::testing::MustReplace;
    use std::path::Path;

    #[test]
    fn a_start_asks_for_no_segment_that_the_hot_tier_never_has() {
        for (max, needed) in [(3, 3), (4, 4), (64, 4)] {
            let text = include_str!("../../rialto.toml");
            let text =
                text.must_replace("hot_segments_max = 64", &format!("hot_segments_max = {max}"));
            let config = Config::parse(Path::new("rialto.toml"), &text).unwrap();
            assert_eq!(config.hot_segments_max, max);
            assert_eq!(hot_bytes_min(&config), 2 * needed * config.segment_bytes, "{max}");
        }
    }

    #[test]
    fn a_priority_that_the_configuration_has_switched_off_needs_nothing() {
        for (realtime, has) in [("off", false), ("isolated", true), ("anywhere", true)] {
            let text = format!(
                "{}\n[host]\nrealtime = \"{realtime}\"\n[[thread]]\nagents = [\"ingress\", \"sequencer\", \
                 \"engine\", \"publisher\", \"egress\", \"timer\"]\ncpu = 1\nidle = \"spin\"\n\
                 priority = 50\n[[thread]]\nagents = [\"resender\", \"retransmitter\"]\n[[thread]]\n\
                 agents = [\"archiver\"]\n",
                include_str!("../../rialto.toml")
            );
            let config = Config::parse(Path::new("rialto.toml"), &text).unwrap();
            let needs = Needs::of(&config, PathBuf::from("/dev/shm/x"), &HostOptions::default());
            assert_eq!((needs.has_priority, needs.spins_with_priority), (has, has), "{realtime}");
        }
    }
}
