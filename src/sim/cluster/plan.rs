//! Plan: the cluster that a seed draws, and the configuration of each node.

use super::{MS, SECOND};
use crate::plan::{REFERENCE, ROOM_FOR_ACTS, admin_text, hex, threads, trading_text};
use crate::{Dice, GATEWAY_KEY, GROUP_A, GROUP_B, key, user};
use rialto_control::config::{AgentName, Config, Durability, Failover};
use rialto_net::{LinkFaults, Way};
use rialto_node::cluster::Tuning;
use std::fmt::Write;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::path::Path;

/// When every run begins: 2025-01-02 09:30 UTC.
pub(super) const START: u64 = 1_735_810_200 * SECOND;
/// Brokers of every run.
pub(super) const BROKERS: usize = 3;
/// The only symbol.
pub(super) const SYMBOL: &str = "SYM";
/// Everything below this directory is lost with a node's memory.
pub(super) const MEMORY: &str = "/memory";
/// Root of a node's hot tier.
pub(super) const HOT: &str = "/memory/rialto";

/// Host of the operator's console.
pub(super) const CONSOLE: Ipv4Addr = Ipv4Addr::new(10, 0, 0, 100);

/// Host of node `id`.
pub(super) fn host(id: u8) -> Ipv4Addr {
    Ipv4Addr::new(10, 0, 0, id)
}

/// What does not change during a run. Faults are drawn while it runs, because they aim at roles.
#[derive(Clone, Debug)]
pub(super) struct Plan {
    pub seed: u64,
    /// Nodes 1 to `voters` vote at the first start.
    pub voters: u8,
    /// Voters and copies.
    pub nodes: u8,
    pub election_ms: u64,
    pub failover: Failover,
    pub durability: Durability,
    pub tuning: Tuning,
    pub segment_bytes: u64,
    /// 0 = one day for the whole run.
    pub trial_day_seconds: u64,
    /// How long there are faults.
    pub run_ns: u64,
    /// A node's clock is wrong by up to so much.
    pub skew_ns: u64,
    /// The operator adds and removes voters.
    pub changes_voters: bool,
    /// More may be lost than the cluster can replace, and the operator uses `force`.
    pub reckless: bool,
    /// Operators act at the admin ports, and brokers use their controls.
    pub acts: bool,
    /// The venue has the rules of `exchange/trading.md`, and brokers use all order types.
    pub trading: bool,
    /// Clocks jump, disks go back, and lines are half broken.
    pub deceives: bool,
}

impl Plan {
    pub(super) fn draw(seed: u64) -> Plan {
        let mut dice = Dice::new(seed, "cluster");
        let reckless = dice.percent(25);
        let voters = dice.pick(&[1, 2, 2, 3, 3, 3, 3, 3, 3, 3]);
        let mut own = Dice::new(seed, "trading");
        let trading = own.percent(25);
        Plan {
            seed,
            voters,
            nodes: voters + u8::from(dice.percent(30) || voters == 1),
            election_ms: dice.pick(&[50, 100, 100]),
            failover: dice.pick(&[Failover::Manual, Failover::Auto]),
            durability: dice.pick(&[Durability::Memory, Durability::Memory, Durability::Disk]),
            tuning: Tuning {
                ring_slots: dice.pick(&[64, 64, 256, 1_024]),
                same_timeouts: dice.percent(30),
            },
            segment_bytes: dice.pick(&[32, 64, 256]) << 10,
            trial_day_seconds: dice.pick(&[0, 0, 1, 2, 3]),
            run_ns: dice.between(4_000, 8_000) * MS,
            skew_ns: dice.pick(&[0, 0, MS, 100 * MS]),
            changes_voters: dice.percent(20) || reckless,
            reckless,
            acts: dice.percent(25) || trading && own.percent(50),
            trading,
            deceives: Dice::new(seed, "trust").percent(40),
        }
    }

    /// The checked configuration of node `id`, with sizes and times that are too small for the file.
    pub(super) fn config(&self, id: u8) -> Config {
        let mut config = Config::parse(Path::new("/sim/rialto.toml"), &self.config_text(id))
            .unwrap_or_else(|error| panic!("the world's configuration: {error}"));
        config.segment_bytes = self.segment_bytes;
        config.durability = self.durability;
        config.cluster.iter_mut().for_each(|cluster| cluster.failover = self.failover);
        config.reports_kept = Some(512);
        config.day.linger_ns = 300 * MS;
        config
    }

    fn config_text(&self, id: u8) -> String {
        let Plan { trial_day_seconds, election_ms, .. } = self;
        let (ip, voters) = (host(id), Vec::from_iter(1..=self.voters));
        let (gateway_key, cluster_key) = (hex(&GATEWAY_KEY), hex(&[0xC1; 32]));
        let room = if self.acts { ROOM_FOR_ACTS } else { "" };
        let reference = if self.trading { REFERENCE } else { "" };
        let admin = |id| self.acts.then(|| SocketAddrV4::new(host(id), 9_003));
        let mut text = format!(
            r#"
            [venue]
            name = "RIALTO"
            data = "/data"
            hot = "{HOT}"
            open = "immediate"
            trial_day_seconds = {trial_day_seconds}
            test_keys = true
            [capacity]
            orders_max = 4000
            price_pages_max = 16
            segment_mib = 1
            hot_segments_max = 16
            {room}
            [gateway]
            listen = "{ip}:9001"
            key = "{gateway_key}"
            [feed]
            interface = "{ip}"
            a = "{GROUP_A}"
            b = "{GROUP_B}"
            repair = "{ip}:9002"
            [[symbol]]
            name = "{SYMBOL}"
            tick = "0.01"
            price_max = "200.00"
            {reference}
            [cluster]
            node = {id}
            key = "{cluster_key}"
            voters = {voters:?}
            election_ms = {election_ms}
            "#
        );
        for member in 1..=self.nodes {
            let ip = host(member);
            let _ = writeln!(
                text,
                "[[cluster.member]]\nid = {member}\nraft = \"{ip}:9200\"\npeer = \"{ip}:9201\"\n\
                 gateway = \"{ip}:9001\"\nrepair = \"{ip}:9002\""
            );
            text.extend(admin(member).map(|address| format!("admin = \"{address}\"\n")));
        }
        text += &admin_text(self.seed, admin(id), "F1");
        for slot in 0..BROKERS {
            let (user, key) = (user(slot), hex(&key(slot)));
            let _ = writeln!(
                text,
                "[[firm]]\nname = \"F{slot}\"\n\
                 [[account]]\nname = \"A{slot}\"\nfirm = \"F{slot}\"\ncash = \"100000000.00\"\n\
                 shares = 1000000\n\
                 [[session]]\nuser = \"{}\"\nfirm = \"F{slot}\"\naccount = \"A{slot}\"\n\
                 allow = [\"10.1.0.0/16\"]\nkey = \"{key}\"\nrate = 20000\nburst = 20000",
                user.text()
            );
        }
        if self.trading {
            text += &trading_text(self.seed, *trial_day_seconds > 2, SYMBOL, "F1");
        }
        let mut dice = Dice::new(self.seed, &format!("threads {id}"));
        let spread = dice.percent(60);
        for thread in threads(&mut dice, spread) {
            let names = Vec::from_iter(thread.iter().map(|&agent| AgentName::ALL[agent].text()));
            let _ = writeln!(text, "[[thread]]\nagents = {names:?}");
        }
        text
    }

    /// Faults of the network, by direction. Half of the seeds only delay.
    pub(super) fn links(&self, config: &Config) -> Vec<(Way, LinkFaults)> {
        let mut dice = Dice::new(self.seed, "links");
        let lossy = dice.percent(50);
        let members = config.cluster.iter().flat_map(|cluster| &cluster.members);
        let ports: Vec<SocketAddrV4> =
            members.flat_map(|m| [m.raft, m.peer, m.gateway, m.repair]).collect();
        let to = ports.iter().copied().chain([GROUP_A, GROUP_B]).map(Way::To);
        let admin =
            config.admin_addresses().into_iter().flat_map(|at| [Way::To(at), Way::From(at)]);
        let link = |way| {
            let mut share = || if lossy { dice.pick(&[0, 1_000, 10_000, 100_000]) } else { 0 };
            let (lose, duplicate, late) = (share(), share(), share());
            let late_ns = dice.magnitude(MS, 300 * MS);
            let delay_ns = dice.magnitude(20_000, 2 * MS);
            (way, LinkFaults { lose, duplicate, late, late_ns, delay_ns, ..LinkFaults::default() })
        };
        to.chain(ports.iter().copied().map(Way::From)).chain(admin).map(link).collect()
    }
}
