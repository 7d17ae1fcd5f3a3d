//! The cluster that a seed draws: its nodes, the configuration of each, and its incidents.

use super::settings::{ROOM_FOR_ACTS, admin_text, threads, with_engine_first};
use super::trading::{
    PLAIN_MARKET_KEYS, REFERENCE, firm_keys, market_keys, plain_text, timetable, trading_text,
};
use super::{Feature, Features, Incident, Night, What, keys};
use crate::{Dice, GROUP_A, GROUP_B, user};
use rialto_base::types::hex;
use rialto_base::types::units::{MS, SECOND};
use rialto_control::config::{AgentName, Config, Durability, Failover};
use rialto_net::{LinkFaults, Way};
use std::fmt::Write;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::path::Path;

/// When a run without a night begins: 2025-01-02 09:30 UTC.
pub(crate) const START: u64 = 1_735_810_200 * SECOND;
/// Brokers of every run.
pub(crate) const BROKERS: usize = 3;
/// The symbol that brokers trade.
pub(crate) const SYMBOL: &str = "SYM";

/// Host of the operator's console.
pub(crate) const CONSOLE: Ipv4Addr = Ipv4Addr::new(10, 0, 0, 100);

/// Host of node `id`.
pub(crate) fn host(id: u8) -> Ipv4Addr {
    Ipv4Addr::new(10, 0, 0, id)
}

/// The nodes of a plan, and what only a cluster has.
#[derive(Clone, Debug)]
pub struct ClusterPlan {
    pub(crate) seed: u64,
    pub(crate) features: Features,
    /// Nodes 1 to `voters` vote at the first start.
    pub(crate) voters: u8,
    /// Voters and copies.
    pub(crate) nodes: u8,
    pub(crate) election_ms: u64,
    pub(crate) failover: Failover,
    pub(crate) durability: Durability,
    /// All voters have the same first timeout, so that votes split.
    pub(crate) same_timeouts: bool,
    pub(crate) segment_bytes: u64,
    /// 0 = days follow the calendar.
    pub(crate) trial_day_seconds: u64,
    pub(crate) night: Option<Night>,
    /// Every broker needs a packet MAC.
    pub(crate) requires_mac: bool,
    /// A node's clock is wrong by up to so much.
    pub(crate) skew_ns: u64,
    /// The operator adds and removes voters.
    pub(crate) changes_voters: bool,
    /// More may be lost than the cluster can replace, and the operator uses `force`.
    pub(crate) reckless: bool,
    /// Operators act at the admin ports, and brokers use their controls.
    pub(crate) acts: bool,
    /// The venue has the rules of `exchange/trading.md`, and brokers use all order types.
    pub(crate) trading: bool,
    /// Clocks jump, disks go back, and lines are half broken.
    pub(crate) deceives: bool,
    /// Faults also come when a mass cancel, an auction or the end of a day is half done.
    pub(crate) ambushes: bool,
    /// The network loses, repeats and reorders datagrams.
    pub(crate) is_lossy: bool,
    /// Followers write their snapshots from their own engines.
    pub(crate) shadow_on_leader_only: bool,
}

/// The features that a cluster can have, and the share of the seeds that has each.
const FEATURES: [(Feature, u64); 22] = [
    (Feature::Force, 25),
    (Feature::Voters, 20),
    (Feature::Deceit, 40),
    (Feature::Ambush, 88),
    (Feature::Loss, 50),
    (Feature::Disk, 33),
    (Feature::Roll, 60),
    (Feature::Acts, 25),
    (Feature::Trading, 25),
    (Feature::Snapshots, 40),
    (Feature::DiskFull, 25),
    (Feature::SlowDisk, 20),
    (Feature::Pack, 15),
    (Feature::SmallLimits, 70),
    (Feature::Night, 20),
    (Feature::Schedule, 50),
    (Feature::Carry, 30),
    (Feature::ManySymbols, 10),
    (Feature::WaitMax, 50),
    (Feature::SlowThreads, 15),
    (Feature::SlowLink, 15),
    (Feature::Pauses, 15),
];

/// The features of the cluster of `seed`.
pub(super) fn features(seed: u64) -> Features {
    let mut dice = Dice::new(seed, "cluster features");
    let on = FEATURES.into_iter().filter(|(_, percent)| dice.percent(*percent));
    let mut features = Features::from_iter(on.map(|(feature, _)| feature));
    // Busts and the operators' calls need both.
    if dice.percent(50) && features.has(Feature::Trading) {
        features = features.list().chain([Feature::Acts]).collect();
    }
    if dice.percent(Feature::Overload.percent()) {
        let others = features.without(&[Feature::SlowThreads, Feature::SlowLink]);
        features = others.list().chain([Feature::Overload, Feature::WaitMax]).collect();
    }
    features
}

/// The incidents of a cluster that has faults for `run_ns`. Which node each one strikes is drawn when it is due.
pub(super) fn incidents(seed: u64, features: Features, run_ns: u64) -> Vec<Incident> {
    let mut dice = Dice::new(seed, "faults");
    let mut all = Vec::new();
    for _ in 0..dice.between(1, 3) {
        let (full_ns, slow_ns) =
            (dice.magnitude(10 * MS, 3_000 * MS), dice.magnitude(100 * MS, 2_000 * MS));
        let slow = What::SlowDisk { stall_ns: dice.magnitude(MS / 10, 300 * MS), ns: slow_ns };
        all.push((
            features.has(Feature::DiskFull),
            dice.below(run_ns),
            What::DiskFull { ns: full_ns },
        ));
        all.push((features.has(Feature::SlowDisk), dice.below(run_ns), slow));
    }
    let (pause_ns, mut at_ns) = (dice.pick(&[200, 500, 1_000]) * MS, dice.below(SECOND));
    while at_ns < run_ns {
        all.push((true, at_ns, What::Episode { choice: dice.draw() }));
        // Some episodes overlap.
        at_ns += if dice.percent(20) {
            dice.magnitude(MS / 10, 100 * MS)
        } else {
            dice.below(2 * pause_ns)
        };
    }
    // Those that are left out keep their numbers.
    let numbered = all.into_iter().enumerate().filter(|(_, (is_on, ..))| *is_on);
    let mut list =
        Vec::from_iter(numbered.map(|(number, (_, at_ns, what))| Incident { number, at_ns, what }));
    list.sort_by_key(|incident| (incident.at_ns, incident.number));
    list
}

impl ClusterPlan {
    pub(super) fn draw(seed: u64, features: Features) -> ClusterPlan {
        let (mut dice, has) = (Dice::new(seed, "cluster"), |feature| features.has(feature));
        let voters = dice.pick(&[1, 2, 2, 3, 3, 3, 3, 3, 3, 3]);
        let night = (has(Feature::Roll) && has(Feature::Night)).then(|| Night::draw(seed, START));
        ClusterPlan {
            seed,
            features,
            voters,
            nodes: voters + u8::from(dice.percent(30) || voters == 1),
            election_ms: dice.pick(&[50, 100, 100]),
            failover: dice.pick(&[Failover::Manual, Failover::Auto]),
            durability: if has(Feature::Disk) { Durability::Disk } else { Durability::Memory },
            same_timeouts: dice.percent(30),
            segment_bytes: dice.pick(&[32, 64, 256]) << 10,
            trial_day_seconds: dice.between(1, 3)
                * u64::from(has(Feature::Roll) && night.is_none()),
            night,
            skew_ns: dice.pick(&[0, 0, MS, 100 * MS]),
            changes_voters: has(Feature::Voters) || has(Feature::Force),
            reckless: has(Feature::Force),
            acts: has(Feature::Acts),
            trading: has(Feature::Trading),
            deceives: has(Feature::Deceit),
            ambushes: has(Feature::Ambush),
            is_lossy: has(Feature::Loss),
            shadow_on_leader_only: dice.percent(40) && has(Feature::Snapshots),
            requires_mac: dice.percent(15),
        }
    }

    /// The agents of node `id` by thread.
    pub(crate) fn threads(&self, id: u8) -> Vec<Vec<usize>> {
        let mut dice = Dice::new(self.seed, &format!("threads {id}"));
        let spread = dice.percent(60);
        let threads = threads(&mut dice, spread);
        if self.features.has(Feature::Overload) { with_engine_first(threads) } else { threads }
    }

    /// The checked configuration of node `id`, with sizes and times that are too small for the file.
    pub(crate) fn config(&self, id: u8) -> Config {
        let mut config = Config::parse(Path::new("/sim/rialto.toml"), &self.config_text(id))
            .unwrap_or_else(|error| panic!("the world's configuration: {error}"));
        config.segment_bytes = self.segment_bytes;
        config.audit.seals = true;
        config.reports_kept = Some(512);
        config.day.linger_ns = 300 * MS;
        config
    }

    pub(super) fn config_text(&self, id: u8) -> String {
        let ClusterPlan { trial_day_seconds, election_ms, .. } = self;
        let (ip, voters) = (host(id), Vec::from_iter(1..=self.voters));
        let (features, cluster_key) = (self.features, hex(&[0xC1; 32]));
        let tables =
            keys::tables(self.seed, features, SocketAddrV4::new(ip, 9_001), self.requires_mac);
        let has_hours = features.has(Feature::Schedule) && !features.has(Feature::Roll);
        let hours = match self.night {
            Some(night) => night.keys(),
            None if has_hours => "open = \"09:30:02\"\nclose = \"22:00:00\"".into(),
            None => format!("trial_day_seconds = {trial_day_seconds}"),
        };
        let durability = if self.durability == Durability::Disk { "disk" } else { "memory" };
        let failover = if self.failover == Failover::Auto { "auto" } else { "manual" };
        let shadow = if self.shadow_on_leader_only { "" } else { "shadow = \"all\"" };
        let idle_symbols = keys::idle_symbols(features);
        let room = if self.acts { ROOM_FOR_ACTS } else { "" };
        let reference = if self.trading { REFERENCE } else { "" };
        let timetable = match self.night {
            None if self.trading && has_hours => timetable(self.seed, "09:30", 2..=59),
            None if self.trading => timetable(self.seed, "00:00", 1..=*trial_day_seconds),
            _ => String::new(),
        };
        let market = if self.trading { market_keys(self.seed) } else { PLAIN_MARKET_KEYS.into() };
        let fair_use = keys::fair_use(self.seed);
        let admin = |id| self.acts.then(|| SocketAddrV4::new(host(id), 9_003));
        let mut text = format!(
            r#"
            [venue]
            name = "RIALTO"
            data = "/data"
            hot = "/memory/hot"
            durability = "{durability}"
            {hours}
            test_keys = true
            {market}
            [capacity]
            orders_max = 4000
            price_pages_max = 16
            segment_mib = 1
            hot_segments_max = 16
            {fair_use}{room}
            {tables}
            [snapshot]
            every_seconds = 1
            {shadow}
            [feed]
            interface = "{ip}"
            a = "{GROUP_A}"
            b = "{GROUP_B}"
            repair = "{ip}:9002"
            allow = ["10.0.0.0/8"]
            {idle_symbols}
            [[symbol]]
            name = "{SYMBOL}"
            tick = "0.01"
            price_max = "200.00"
            protection = "5.00"
            {reference}{timetable}
            [cluster]
            node = {id}
            key = "{cluster_key}"
            voters = {voters:?}
            failover = "{failover}"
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
        if self.acts {
            // Acts rename and delist this one, so that the brokers' symbol stays.
            text += "[[symbol]]\nname = \"OTHER\"\ntick = \"0.01\"\nprice_max = \"200.00\"\n";
        }
        for slot in 0..BROKERS {
            let (user, key) = (user(slot), keys::session_key(self.seed, slot));
            let keys = if self.trading && slot == 1 { firm_keys(self.seed) } else { "" };
            let _ = writeln!(
                text,
                "[[firm]]\nname = \"F{slot}\"\n{keys}\
                 [[account]]\nname = \"A{slot}\"\nfirm = \"F{slot}\"\ncash = \"100000000.00\"\n\
                 shares = 1000000\n\
                 [[session]]\nuser = \"{}\"\nfirm = \"F{slot}\"\naccount = \"A{slot}\"\n\
                 allow = [\"10.1.0.0/16\"]\n{key}\nrate = 20000\nburst = 20000",
                user.text()
            );
        }
        if self.trading {
            text += &trading_text(
                self.seed,
                features,
                *trial_day_seconds > 2 || has_hours,
                SYMBOL,
                "F1",
            );
        } else {
            text += &plain_text(features);
        }
        for thread in self.threads(id) {
            let names = Vec::from_iter(thread.iter().map(|&agent| AgentName::ALL[agent].text()));
            let _ = writeln!(text, "[[thread]]\nagents = {names:?}");
        }
        text
    }

    /// Faults of the network, by direction. Unless it is lossy, it only delays.
    pub(crate) fn links(&self, config: &Config) -> Vec<(Way, LinkFaults)> {
        let mut dice = Dice::new(self.seed, "links");
        let members = config.cluster.iter().flat_map(|cluster| &cluster.members);
        let ports: Vec<SocketAddrV4> =
            members.flat_map(|m| [m.raft, m.peer, m.gateway, m.repair]).collect();
        let to = ports.iter().copied().chain([GROUP_A, GROUP_B]).map(Way::To);
        let admin =
            config.admin_addresses().into_iter().flat_map(|at| [Way::To(at), Way::From(at)]);
        let link = |way| {
            let mut share =
                || if self.is_lossy { dice.pick(&[0, 1_000, 10_000, 100_000]) } else { 0 };
            let (lose, duplicate, late) = (share(), share(), share());
            let late_ns = dice.magnitude(MS, 300 * MS);
            let delay_ns = dice.magnitude(20_000, 2 * MS);
            (way, LinkFaults { lose, duplicate, late, late_ns, delay_ns, ..LinkFaults::default() })
        };
        to.chain(ports.iter().copied().map(Way::From)).chain(admin).map(link).collect()
    }
}
