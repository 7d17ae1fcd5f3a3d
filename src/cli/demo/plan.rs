//! What a demo runs on: ports, groups, directories and the configuration that the exchange gets.

use super::cluster::Failover;
use super::market::Market;
use crate::cli::witness::evidence;
use anyhow::Context;
use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::hex;
use rialto_base::types::text::money;
use rialto_base::wire::session::hmac_sha256;
use rialto_control::config::Config;
use rialto_host::wire::Wire;
use rialto_net::xdp::PathWish;
use rialto_store::memory_free_bytes;
use std::fmt::Write;
use std::io::ErrorKind;
use std::net::{Ipv4Addr, SocketAddrV4, UdpSocket};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

/// Brokers of a demo, each a firm with one account and one session.
pub const BROKERS: usize = 4;

/// Names of the subscriber in a process of its own, and of the viewer.
pub const SUBSCRIBERS: [&str; 2] = ["SUB1", "SUB2"];

/// Opening cash of each, whole units; shares of every symbol.
pub const CASH: u64 = 100_000_000_000;
pub const SHARES: u64 = 1_000_000_000;

/// Hot tier of both logs: a minute at 43,000 orders a second.
const HOT_BYTES: u64 = 1 << 30;
const SEGMENT_BYTES: u64 = 32 << 20;

/// Where everything is.
pub struct Plan {
    /// Directory of this run: configuration, logs, evidence.
    pub dir: PathBuf,
    /// Shared memory of this run.
    pub hot: PathBuf,
    /// The exchange's processes: one, or the nodes of a cluster, whose ids are index + 1.
    pub nodes: Vec<Node>,
    /// Lines A and B.
    pub groups: [SocketAddrV4; 2],
    /// Longest that a broker waits before it repeats: losses make round trips long, not the path.
    pub resend_max_ns: u64,
    /// Seconds that a day lasts, of several; 0 = one day without end.
    pub day_seconds: u64,
    /// Symbols, locate = index + 1.
    pub symbols: Vec<String>,
    /// Their limits.
    pub market: Market,
    /// Where brokers and subscribers are.
    pub own: Ipv4Addr,
    /// Two hosts and a wire; `None`: everything on loopback.
    pub wire: Option<Wire>,
    /// Ways that the exchange may take.
    pub path: PathWish,
    /// Why everything is on loopback.
    pub why_loopback: String,
}

/// One process of the exchange.
pub struct Node {
    /// Its configuration file.
    pub config: PathBuf,
    /// `venue.data`, within [`Plan::dir`].
    data: String,
    /// Hot tier of its logs.
    pub hot: PathBuf,
    pub gateway: SocketAddrV4,
    pub repair: SocketAddrV4,
    /// Used in a cluster only.
    raft: SocketAddrV4,
    peer: SocketAddrV4,
}

/// User name of a broker's session.
pub fn user(broker: usize) -> String {
    format!("BRK{:03}", broker + 1)
}

/// Key of a broker's session.
pub fn key(broker: usize) -> [u8; 32] {
    secret(&user(broker))
}

/// The key with this name, in this process. It is drawn, because the demo may run on a veth pair.
fn secret(name: &str) -> [u8; 32] {
    static SEED: LazyLock<[u8; 32]> = LazyLock::new(|| {
        let mut seed = [0; 32];
        getrandom::fill(&mut seed).expect("Linux gives random numbers");
        seed
    });
    hmac_sha256(&SEED, &[name.as_bytes()])
}

/// The evidence files of all brokers and subscribers in `dir`.
pub fn evidence_files(dir: &Path) -> Vec<PathBuf> {
    let names = (0..BROKERS).map(user).chain(SUBSCRIBERS.map(String::from));
    names.map(|name| evidence::path(dir, &name)).collect()
}

impl Plan {
    /// Finds free ports, makes the directory and writes the configurations. `cluster`: its nodes and failover.
    ///
    /// For AF_XDP it makes two hosts and a wire, and moves the calling thread to the clients' side.
    pub fn make(
        (symbols, market): (Vec<String>, Market),
        durability: &str,
        day_seconds: u64,
        path: PathWish,
        cluster: Option<(u8, Failover)>,
    ) -> anyhow::Result<Plan> {
        let (wire, why_loopback) = match path {
            _ if cluster.is_some() => (None, "all nodes are on this host".into()),
            PathWish::Udp => (None, "as asked".into()),
            _ => match Wire::new() {
                Ok(wire) => {
                    wire.clients.enter().context("cannot enter a network namespace")?;
                    (Some(wire), String::new())
                }
                Err(error) if path.allows_udp() => (None, format!("AF_XDP over veth: {error}")),
                Err(error) => {
                    return Err(error).with_context(|| format!("--path {path} needs a veth pair"));
                }
            },
        };
        let own = wire.as_ref().map_or(Ipv4Addr::LOCALHOST, |w| w.clients.ip);
        let exchange = wire.as_ref().map_or(Ipv4Addr::LOCALHOST, |w| w.exchange.ip);
        let path = if wire.is_some() { path } else { PathWish::Udp };
        let id = std::process::id();
        let (above, shm) = (std::env::temp_dir(), Path::new("/dev/shm"));
        let name = new_directory(&above, id)
            .with_context(|| format!("cannot create a directory in {}", above.display()))?;
        let dir = above.join(&name);
        let count = cluster.map_or(1, |(nodes, _)| usize::from(nodes));
        // Everything of a short run fits; a container with less gets the hot tier on its disk.
        let hot = match memory_free_bytes(shm) {
            Some(free) if free >= HOT_BYTES * count as u64 => shm.join(&name),
            _ => dir.join("hot"),
        };
        let ports = free_ports(2 + 4 * count)?;
        let node = |(ports, id): (&[u16], u8)| {
            let [gateway, repair, raft, peer] =
                std::array::from_fn(|i| SocketAddrV4::new(exchange, ports[i]));
            let (config, data, hot) = match cluster {
                None => ("rialto.toml".into(), "data".into(), hot.clone()),
                Some(_) => {
                    (format!("node{id}.toml"), format!("data-{id}"), hot.join(format!("node{id}")))
                }
            };
            Node { config: dir.join(config), data, hot, gateway, repair, raft, peer }
        };
        let nodes = ports[2..].chunks(4).zip(1..).map(node).collect();
        // Organisation-local scope (RFC 2365), a pair per process, so that demos do not mix.
        let pair = (id % 250) as u8;
        let group = |line, port| SocketAddrV4::new(Ipv4Addr::new(239, 192, pair, line), port);
        let plan = Plan {
            dir,
            hot,
            nodes,
            groups: [group(1, ports[0]), group(2, ports[1])],
            // Group commits of a slow disk take longer than any hop on loopback. A commit in a cluster waits for
            // a CPU in two processes, and a broker leaves a gateway after three repeats.
            resend_max_ns: match (durability, cluster) {
                ("disk", _) => 1_000_000_000,
                (_, Some(_)) => 40_000_000,
                (_, None) => 5_000_000,
            },
            day_seconds,
            symbols,
            market,
            own,
            wire,
            path,
            why_loopback,
        };
        plan.write(durability, cluster.map(|(_, failover)| failover))
            .inspect_err(|_| plan.remove())?;
        Ok(plan)
    }

    /// Where brokers send.
    pub fn gateways(&self) -> Vec<SocketAddrV4> {
        self.nodes.iter().map(|node| node.gateway).collect()
    }

    /// True when there are several nodes.
    pub fn is_cluster(&self) -> bool {
        self.nodes.len() > 1
    }

    fn write(&self, durability: &str, failover: Option<Failover>) -> anyhow::Result<()> {
        // It is between 12:00 and 13:00 at the demo's venue: none of its restarts finds that the day is over.
        let hour = (SystemClock::new().now().0 / 3_600_000_000_000 % 24) as i64;
        let noon = (12 - hour) * 60;
        for (node, id) in self.nodes.iter().zip(1..) {
            let mut text = self.text(node, durability, noon);
            text.extend(failover.map(|failover| self.cluster_text(id, failover)));
            std::fs::write(&node.config, text)
                .with_context(|| format!("cannot write {}", node.config.display()))?;
        }
        if failover.is_some() {
            Config::load(&self.nodes[0].config)
                .context("a cluster cannot run with these options")?;
        }
        Ok(())
    }

    fn cluster_text(&self, id: usize, failover: Failover) -> String {
        let voters: Vec<usize> = (1..=self.nodes.len()).collect();
        let mut t = format!(
            "\n[cluster]\nnode = {id}\nkey = \"{}\"\nvoters = {voters:?}\nfailover = \"{}\"\n",
            hex(&secret("cluster")),
            failover.text()
        );
        for (Node { raft, peer, gateway, repair, .. }, id) in self.nodes.iter().zip(1..) {
            let _ = write!(
                t,
                "\n[[cluster.member]]\nid = {id}\nraft = \"{raft}\"\npeer = \"{peer}\"\n\
                 gateway = \"{gateway}\"\nrepair = \"{repair}\"\n"
            );
        }
        t
    }

    /// Takes everything away again.
    pub fn remove(&self) {
        // Nothing of the demo is worth an error at its end. The directory last: while it exists, no other run
        // takes its name.
        let _ = std::fs::remove_dir_all(&self.hot);
        let _ = std::fs::remove_dir_all(&self.dir);
    }

    fn text(&self, node: &Node, durability: &str, noon: i64) -> String {
        // Sessions continue on another node only if all have the same key.
        let key = match self.is_cluster() {
            true => format!("key = \"{}\"\n", hex(&secret("gateway"))),
            false => String::new(),
        };
        let (mut t, clients) = (String::new(), self.own);
        let _ = write!(
            t,
            "# Written by `rialto demo`.\n[venue]\nname = \"RIALTO\"\ndata = {:?}\nhot = {:?}\ndegraded = true\n\
             durability = \"{durability}\"\ntest_keys = true\n\
             self_match = \"none\" # a few brokers send the orders of a whole market\n\
             zone_offset_minutes = {noon}\ntrial_day_seconds = {}\nlinger_seconds = 1\n\n[capacity]\norders_max = 400000\n\
             price_pages_max = 256\nsegment_mib = {}\nhot_segments_max = {}\n\n[gateway]\n\
             wait_max_ms = 0 # every order must be carried out, also after a crash\n\
             listen = \"{}\"\n{key}\n[feed]\na = \"{}\"\nb = \"{}\"\nrepair = \"{}\"\n\
             interface = \"{}\"\nrepair_bytes_per_second = 50000000\nallow = [\"{clients}\"]\n\n[network]\npath = \"{}\"\n",
            node.data,
            node.hot,
            self.day_seconds,
            SEGMENT_BYTES >> 20,
            HOT_BYTES / 2 / SEGMENT_BYTES,
            node.gateway,
            self.groups[0],
            self.groups[1],
            node.repair,
            node.gateway.ip(),
            self.path
        );
        // Each generated day draws new prices, and a recording has the pauses of its own market.
        for symbol in &self.symbols {
            let [tick, top] = [self.market.tick, self.market.price_max].map(|p| money(p.into()));
            let _ = write!(
                t,
                "\n[[symbol]]\nname = \"{symbol}\"\nprotection = \"5.00\"\ntick = \"{tick}\"\nprice_max = \"{top}\"\n\
                 pause_percent = 0\n"
            );
        }
        for broker in 0..BROKERS {
            let (firm, user) = (format!("FRM{}", broker + 1), user(broker));
            let _ = write!(
                t,
                "\n[[firm]]\nname = \"{firm}\"\n\n[[account]]\nname = \"ACC{}\"\nfirm = \"{firm}\"\n\
                 cash = \"{CASH}.00\"\nshares = {SHARES}\norder_quantity_max = {}\n\n\
                 [[session]]\nuser = \"{user}\"\nfirm = \"{firm}\"\naccount = \"ACC{}\"\nkey = \"{}\"\n\
                 allow = [\"{}\"]\nrate = 1000000\nburst = 1000000\n",
                broker + 1,
                self.market.quantity_max,
                broker + 1,
                hex(&self::key(broker)),
                self.own,
            );
        }
        t
    }
}

/// Makes a directory of process `id` in `above` and returns its name. A run that was killed leaves its own behind,
/// with a trading day that must not go on; in a container the next run often has the same process number.
fn new_directory(above: &Path, id: u32) -> std::io::Result<String> {
    std::fs::create_dir_all(above)?;
    let mut name = format!("rialto-demo-{id}");
    let mut runs = 1;
    loop {
        match std::fs::create_dir(above.join(&name)) {
            Err(error) if error.kind() == ErrorKind::AlreadyExists => {
                runs += 1;
                name = format!("rialto-demo-{id}-{runs}");
            }
            made => return made.map(|()| name),
        }
    }
}

/// Below the ports that the kernel hands out, so that no client takes one before its node starts.
fn free_ports(count: usize) -> anyhow::Result<Vec<u16>> {
    const PORTS: Range<u16> = 11_000..20_000;
    // At random, so that two demos that start at once take different ones.
    let first = getrandom::u32()? as usize % PORTS.len();
    let mut ports = Vec::new();
    for port in PORTS.cycle().skip(first).take(PORTS.len()) {
        match UdpSocket::bind((Ipv4Addr::LOCALHOST, port)) {
            Err(error) if error.kind() == ErrorKind::AddrInUse => continue,
            bound => bound
                .context("no UDP socket on 127.0.0.1: the demo needs the loopback interface")?,
        };
        ports.push(port);
        if ports.len() == count {
            return Ok(ports);
        }
    }
    anyhow::bail!(
        "fewer than {count} of the UDP ports {} to {} are free",
        PORTS.start,
        PORTS.end - 1
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_client_is_given_a_port_of_a_node() {
        // Linux hands out 32768 and above, unless `ip_local_port_range` was changed.
        let ports = std::collections::BTreeSet::from_iter(free_ports(14).unwrap());
        assert!(ports.len() == 14 && ports.iter().all(|port| *port < 32_768), "{ports:?}");
    }

    #[test]
    fn no_run_goes_on_with_what_a_killed_one_left() {
        let above = tempfile::tempdir().unwrap();
        std::fs::create_dir(above.path().join("rialto-demo-7")).unwrap();
        for name in ["rialto-demo-7-2", "rialto-demo-7-3"] {
            assert_eq!(new_directory(above.path(), 7).unwrap(), name);
            assert!(above.path().join(name).is_dir());
        }
    }
}
