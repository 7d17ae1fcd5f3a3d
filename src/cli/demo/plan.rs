//! What a demo runs on: its site, its market, and the configuration that the exchange gets.

use super::cluster::Failover;
use super::market::Market;
use crate::cli::interrupt::Interrupt;
use crate::cli::witness::evidence;
use anyhow::Context;
use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::hex;
use rialto_base::types::text::money;
use rialto_control::config::Config;
use rialto_host::wire::Wire;
use rialto_load::launch::{Network, Process, Site, secret};
use rialto_net::xdp::PathWish;
use std::fmt::Write;
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};

/// Brokers of a demo, each a firm with one account and one session.
pub const BROKERS: usize = 4;

/// Names of the subscriber in a process of its own, and of the viewer.
pub const SUBSCRIBERS: [&str; 2] = ["SUB1", "SUB2"];

/// Opening cash of each, whole units; shares of every symbol.
pub const CASH: u64 = 100_000_000_000;
pub const SHARES: u64 = 1_000_000_000;

/// Where everything is.
pub struct Plan {
    /// Addresses and directories. The evidence is in its directory too.
    pub site: Site,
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
    /// Ways that the exchange may take.
    pub path: PathWish,
    /// Why everything is on loopback.
    pub why_loopback: String,
}

/// User name of a broker's session.
pub fn user(broker: usize) -> String {
    format!("BRK{:03}", broker + 1)
}

/// Key of a broker's session.
pub fn key(broker: usize) -> [u8; 32] {
    secret(&user(broker))
}

/// The evidence files of all brokers and subscribers in `dir`.
pub fn evidence_files(dir: &Path) -> Vec<PathBuf> {
    let names = (0..BROKERS).map(user).chain(SUBSCRIBERS.map(String::from));
    names.map(|name| evidence::path(dir, &name)).collect()
}

impl Plan {
    /// Makes the site, and writes the configurations. `cluster`: its nodes and failover.
    ///
    /// For AF_XDP it makes two hosts and a wire, and moves the calling thread to the clients' side.
    pub fn make(
        (symbols, market): (Vec<String>, Market),
        durability: &str,
        day_seconds: u64,
        path: PathWish,
        cluster: Option<(u8, Failover)>,
    ) -> anyhow::Result<Plan> {
        let (network, why_loopback) = match path {
            _ if cluster.is_some() => (Network::Loopback, "all nodes are on this host".into()),
            PathWish::Udp => (Network::Loopback, "as asked".into()),
            _ => match Wire::new() {
                Ok(wire) => (Network::Wire(wire), String::new()),
                Err(error) if path.allows_udp() => {
                    (Network::Loopback, format!("AF_XDP over veth: {error}"))
                }
                Err(error) => {
                    return Err(error).with_context(|| format!("--path {path} needs a veth pair"));
                }
            },
        };
        network.enter_client_host()?;
        let own = network.client_ip();
        let path = if matches!(network, Network::Loopback) { PathWish::Udp } else { path };
        let count = cluster.map_or(1, |(nodes, _)| usize::from(nodes));
        let plan = Plan {
            site: Site::new("rialto-demo", network.into(), count)?,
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
            path,
            why_loopback,
        };
        plan.write(durability, cluster.map(|(_, failover)| failover))?;
        Ok(plan)
    }

    /// True when there are several nodes.
    pub fn is_cluster(&self) -> bool {
        self.site.nodes.len() > 1
    }

    /// The configuration of the first node.
    pub fn config(&self) -> &Path {
        &self.site.nodes[0].config
    }

    /// Starts every node, and waits until all are ready. Each drops so many of a million datagrams that it receives.
    pub fn start_nodes(
        &self,
        loss_ppm: u32,
        interrupt: &Interrupt,
    ) -> anyhow::Result<Vec<Process>> {
        let (program, loss) = (super::own_program()?, format!("--loss-ppm={loss_ppm}"));
        let command = |index| self.site.command(index, &program, &["run", &loss]);
        Process::start_nodes((0..self.site.nodes.len()).map(command), || interrupt.check())
    }

    /// As [`Plan::start_nodes`], for one machine.
    pub fn start_exchange(&self, loss_ppm: u32, interrupt: &Interrupt) -> anyhow::Result<Process> {
        Ok(self.start_nodes(loss_ppm, interrupt)?.swap_remove(0))
    }

    fn write(&self, durability: &str, failover: Option<Failover>) -> anyhow::Result<()> {
        let (text, count) = (self.text(durability), self.site.nodes.len());
        let cluster = failover.map(|failover| {
            let voters = Vec::from_iter(1..=count);
            format!("[cluster]\nvoters = {voters:?}\nfailover = \"{}\"", failover.text())
        });
        for index in 0..count {
            self.site.configure(index, &[&text, cluster.as_deref().unwrap_or_default()])?;
        }
        if failover.is_some() {
            Config::load(self.config()).context("a cluster cannot run with these options")?;
        }
        Ok(())
    }

    fn text(&self, durability: &str) -> String {
        // It is between 12:00 and 13:00 at the demo's venue: none of its restarts finds that the day is over.
        let hour = (SystemClock::new().now().0 / 3_600_000_000_000 % 24) as i64;
        let noon = (12 - hour) * 60;
        let Plan { day_seconds, own, path, .. } = self;
        let mut t = format!(
            r#"[venue]
name = "RIALTO"
durability = "{durability}"
self_match = "none" # a few brokers send the orders of a whole market
zone_offset_minutes = {noon}
trial_day_seconds = {day_seconds}
linger_seconds = 1

[capacity]
orders_max = 400000
price_pages_max = 256
segment_mib = 32
hot_segments_max = 16

[gateway]
wait_max_ms = 0 # every order must be carried out, also after a crash

[feed]
repair_bytes_per_second = 50000000
allow = ["{own}"]

[network]
path = "{path}"
"#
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
