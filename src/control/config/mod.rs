//! Configuration: one TOML text, or the same values from a program -> a checked [`Config`], or every fault
//! at once.
//!
//! Consumes the text of a file (feature `cli`) or a [`Table`]; produces plain values that topology, tools and Genesis use. Must
//! not open sockets, logs or anything else: a bad configuration starts nothing. Every fault names
//! file, key, value and what is allowed.

mod accounts;
mod added;
mod address;
mod admin;
mod roles;
mod auction_times;
mod auctions;
mod breakers;
mod calendar;
mod cluster;
mod controls;
mod currency;
mod fees;
#[cfg(feature = "cli")]
mod file;
mod genesis;
mod hours;
mod keys;
mod levels;
mod lines;
mod link;
#[cfg(feature = "cli")]
pub mod lists;
mod macs;
mod market;
mod names;
mod network;
mod placement;
mod ports;
mod prevention;
mod protections;
mod read;
#[cfg(feature = "cli")]
pub mod rows;
pub mod serve;
mod sizing;
mod snapshots;
#[cfg(feature = "cli")]
pub mod spoken;
mod subscribers;
mod symbols;
mod table;
#[cfg(feature = "cli")]
mod timetable;
mod trading;
mod value;
mod zone;

pub use added::{Addition, added, limit_value, prevention};
pub use address::{AddressError, parse_address};
pub use admin::{AdminConfig, OperatorConfig, Staff, reachable};
pub use auction_times::AuctionTimes;
pub use calendar::Calendar;
pub use cluster::{
    ClusterConfig, Failover, MEMBERS_MAX, MemberConfig, RAFT_FILE_BYTES, VOTERS_MAX,
};
pub use controls::Spare;
pub use currency::Currency;
pub use fees::Tiers;
#[cfg(feature = "cli")]
pub use file::{differing_keys, files_named_by, read_key_text};
pub use hours::DayTimes;
pub use keys::key_mark;
pub use levels::{FeedLevel, LevelConfig};
pub use lines::{LineConfig, Routes};
pub use link::LinkConfig;
pub use macs::RequiredMacs;
pub(crate) use names::Names;
pub use placement::{AgentName, Idle, Locality, ThreadConfig};
pub use ports::{SERVE_PUBLIC, SERVE_TRADE, overlap};
pub use prevention::{PreventionConfig, PreventionKeys};
pub use read::HOST_STATE;
pub use roles::Roles;
pub use sizing::Sizing;
pub use snapshots::{SnapshotUser, SnapshotsConfig};
pub use subscribers::{subscribers_file, subscribers_of_file};
pub use symbols::BandConfig;
pub use symbols::symbol_name;
pub use table::Fault;
pub use table::may_be_thousands;
#[cfg(feature = "cli")]
pub use timetable::HOURS_FILE;
pub use trading::TradingConfig;
pub use value::{Table, Value};
pub use zone::Zone;

use ipnet::Ipv4Net;
use rialto_base::types::*;
use rialto_exchange::act::Deed;
use rialto_exchange::genesis::{AccountSpec, Capacities, Opening, SessionSpec, SymbolSpec};
use rialto_exchange::ticks::TickRange;
use rialto_net::xdp::PathWish;
use rialto_replay::guard::Operator;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// When a command counts as committed, on one node.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Durability {
    /// In shared memory: survives the death of the process.
    Memory,
    /// On disk (group commit): survives the loss of the machine's memory.
    Disk,
}

/// Where the hot tier of the logs lives.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum HotTier {
    /// `/dev/shm` when it is a tmpfs with room, else inside the data directory, where the configuration allows `degraded`.
    Auto,
    /// This directory.
    Directory(PathBuf),
}

/// When the market opens and closes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Schedule {
    /// Open as soon as the venue runs; no close.
    Immediate,
    /// Seconds after midnight in the venue's zone. An opening that is later on the clock than the close is on the
    /// day before.
    Daily {
        /// Opening.
        open: u32,
        /// Close.
        close: u32,
    },
}

/// When a day ends.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum DayEnd {
    /// At no hour: at the next start on a later date, or before the feed's times run out (`rialto_node::day`).
    Never,
    /// Seconds after midnight in the venue's zone.
    At(u32),
    /// Seconds after it began, and the next day follows at once under the next date: trials.
    After(u64),
}

/// The trading day around the market's hours.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct DayHours {
    /// A day begins at this time, seconds after midnight in the venue's zone: logins are possible.
    pub begin: u32,
    /// It ends.
    pub end: DayEnd,
    /// An ended day is served so much longer, ns: replay, repair, 0xFFFF again.
    pub linger_ns: u64,
}

/// Where a thread that never sleeps may be scheduled before everybody else.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Realtime {
    /// On isolated CPUs: nobody else is there to be starved. A thread that sleeps may everywhere.
    Isolated,
    /// Wherever `[[thread]] priority` says so.
    Anywhere,
    /// Nowhere.
    Off,
}

impl Realtime {
    const ALL: [(&str, Realtime); 3] = [
        ("isolated", Realtime::Isolated),
        ("anywhere", Realtime::Anywhere),
        ("off", Realtime::Off),
    ];
}

/// Whether the process keeps all its memory in memory, touched before the first order.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum LockMemory {
    /// Where a thread spins and the host lets it.
    Auto,
    /// Or no start.
    On,
    /// Not at all.
    Off,
}

impl LockMemory {
    const ALL: [(&str, LockMemory); 3] =
        [("auto", LockMemory::Auto), ("on", LockMemory::On), ("off", LockMemory::Off)];
}

/// What is measured while the venue runs, beyond the counters.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ObserveConfig {
    /// Time of each agent in each busy cycle: some 40 ns an agent.
    pub stages: bool,
}

/// The audit chain.
#[derive(Clone, PartialEq, Eq)]
pub struct AuditConfig {
    /// The private key that signs the seals; `None` = derived from the gateways' key. Never printed, never logged.
    pub key: Option<[u8; 32]>,
    /// Days are chained and sealed. The file does not say it: `rialto run` sets it, and a simulation does not.
    pub seals: bool,
}

/// Order-entry gateway.
#[derive(Clone, PartialEq, Eq)]
pub struct GatewayConfig {
    /// Address it receives on.
    pub listen: SocketAddrV4,
    /// Address clients send to, where it differs (NAT): part of the login's HMAC.
    pub public: SocketAddrV4,
    /// Key of the login challenge; shared by all gateways. `None` = drawn at each start.
    pub key: Option<[u8; 32]>,
}

/// Market-data feed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct FeedConfig {
    /// Interface that multicast leaves by.
    pub interface: Ipv4Addr,
    /// Line A.
    pub a: SocketAddrV4,
    /// Line B.
    pub b: SocketAddrV4,
    /// Address of the repair service.
    pub repair: SocketAddrV4,
    /// Repair bytes per second and client.
    pub repair_bytes_per_second: u64,
    /// Time to live of multicast datagrams.
    pub ttl: u8,
}

impl FeedConfig {
    /// Where subscribers of this host's configuration ask for repair: a service that listens on all addresses is asked at
    /// that of the feed's interface.
    pub fn repair_address(&self) -> SocketAddrV4 {
        let ip = match (self.repair.ip().is_unspecified(), self.interface.is_unspecified()) {
            (false, _) => *self.repair.ip(),
            (true, false) => self.interface,
            (true, true) => Ipv4Addr::LOCALHOST,
        };
        SocketAddrV4::new(ip, self.repair.port())
    }
}

/// One order-entry session.
#[derive(Clone, PartialEq, Eq)]
pub struct SessionConfig {
    /// What Genesis needs.
    pub spec: SessionSpec,
    /// Login key. Never printed, never logged.
    pub key: [u8; 32],
    /// It is for the services: `key` is derived from [`Config::services_key`].
    pub services: bool,
    /// Networks that may log in: address and prefix length.
    pub allow: Vec<Ipv4Net>,
    /// Messages per second.
    pub rate: u32,
    /// Burst, messages.
    pub burst: u32,
}

/// The way that datagrams take.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct NetworkConfig {
    /// Which ways are allowed.
    pub path: PathWish,
    /// NIC; `None` = the one that has `gateway.listen`'s address.
    pub interface: Option<String>,
    /// Its receive queues; the first one transmits.
    pub queues: Vec<u32>,
    /// Preferred busy polling: for a thread that never parks, on a real NIC.
    pub busy_poll: bool,
}

/// Capture of what is received and sent (`net::capture`).
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct CaptureConfig {
    /// Directory of the files.
    pub directory: PathBuf,
    /// Bytes of a file at most.
    pub file_bytes_max: u64,
    /// Files kept; the oldest goes first.
    pub files_max: usize,
    /// Memory of each tap, bytes.
    pub ring_bytes: usize,
    /// Switched on from the start.
    pub on: bool,
}

impl CaptureConfig {
    /// Into `directory`, with the default bounds: 16 files of 64 MiB. Switched off.
    pub fn new(directory: PathBuf) -> CaptureConfig {
        let (file_bytes_max, ring_bytes) = (64 << 20, 4 << 20);
        CaptureConfig { directory, file_bytes_max, files_max: 16, ring_bytes, on: false }
    }
}

/// Whether the running venue gives its privileges away (`rialto_host::sandbox`).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum SandboxPolicy {
    /// As far as the kernel can, where the process has no further day to open.
    Auto,
    /// Every layer or no start; the process ends with the day.
    On,
    /// Not at all.
    Off,
}

/// The host under the venue: what `rialto configure` may change, and what the venue leaves it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct HostConfig {
    /// File in which `rialto configure` keeps the values that were there before.
    pub state: PathBuf,
    /// CPUs for everything that is not the order path; `None` = all that no `[[thread]]` names.
    pub housekeeping: Option<Vec<usize>>,
    /// Privileges of the running venue.
    pub sandbox: SandboxPolicy,
    /// Where threads may be scheduled first in, first out.
    pub realtime: Realtime,
    /// Memory that stays.
    pub lock_memory: LockMemory,
    /// Huge pages of 2 MiB to keep ready; 0 = what the data path needs by itself.
    pub huge_pages: u64,
}

/// A checked configuration.
#[derive(Clone)]
#[non_exhaustive]
pub struct Config {
    /// File it was read from.
    pub path: PathBuf,
    /// Six characters of the feed's session name.
    pub name: Alpha<6>,
    /// `serve.settlement.currency`: that of all cash and prices.
    pub currency: Currency,
    /// Incarnation of the session names: `A`, or a later letter after memory was lost.
    pub incarnation: u8,
    /// Directory of the day directories.
    pub data: PathBuf,
    /// Hot tier.
    pub hot: HotTier,
    /// Whether the hot tier may be an ordinary directory.
    pub degraded_allowed: bool,
    /// Its keys are public.
    pub test_keys: bool,
    /// Days for which `rialto days remove` keeps an ended day; 0 = for ever.
    pub keep_days: u32,
    /// Durability level.
    pub durability: Durability,
    /// Minutes that local time is ahead of UTC where `zone` names none.
    pub zone_offset_minutes: i32,
    /// The venue's time zone.
    pub zone: Option<Zone>,
    /// Which dates are trading days; `None` = all.
    pub calendar: Option<Arc<Calendar>>,
    /// Market hours; where a calendar has a date, its hours count.
    pub schedule: Schedule,
    /// Hours of the trading day.
    pub day: DayHours,
    /// Sizes of the exchange's tables.
    pub capacities: Capacities,
    /// Places for what acts add, as the file says; [`Config::room`] fills in the defaults.
    pub spare: Spare,
    /// Bytes of a log segment.
    pub segment_bytes: u64,
    /// `capacity.fair_use`: in days that begin, no firm can take a shared table alone.
    pub fair_use: bool,
    /// Segments of each log kept in the hot tier.
    pub hot_segments_max: usize,
    /// `storage.pack`: the venue packs archived segments that are full.
    pub pack: bool,
    /// Recent reports of each session that egress keeps in memory; the file does not say it. `None` = as
    /// many as the gateway finds right.
    pub reports_kept: Option<usize>,
    /// Orders per day that `config check` sizes for.
    pub orders_per_day: u64,
    /// Gateway.
    pub gateway: GatewayConfig,
    /// `gateway.services_key`: the keys of sessions for the services are derived from it. Never printed, never logged.
    pub services_key: Option<[u8; 32]>,
    /// `gateway.wait_max_ms`: a new order that would wait longer is refused. `None` = orders wait for any time.
    pub wait_max_ms: Option<u64>,
    /// Which sessions must use the packet MAC.
    pub required_macs: RequiredMacs,
    /// Feed.
    pub feed: FeedConfig,
    /// Rates and sizes on the links, and who gets repair.
    pub link: LinkConfig,
    /// The cluster of this node; `None` = one machine.
    pub cluster: Option<ClusterConfig>,
    /// `cluster.second_key`: datagrams that are encrypted with it are accepted too. Never printed, never logged.
    pub cluster_second_key: Option<[u8; 32]>,
    /// Seconds from one snapshot of the day to the next; 0 = none are made.
    pub snapshot_every_seconds: u64,
    /// `snapshot.shadow = "leader"`: the other nodes of a cluster write snapshots from their own engines.
    pub shadow_on_leader_only: bool,
    /// The firms with `self_match_binding`.
    pub binding_prevention: Vec<Alpha<4>>,
    /// The venue's defaults for self-match prevention, and each firm's scope.
    pub prevention: PreventionConfig,
    /// The firms whose `weight` is not 1: their parts of an overloaded venue.
    pub weights: Vec<(Alpha<4>, u32)>,
    /// The audit chain.
    pub audit: AuditConfig,
    /// Threads.
    pub threads: Vec<ThreadConfig>,
    /// What is measured.
    pub observe: ObserveConfig,
    /// Host.
    pub host: HostConfig,
    /// The way that datagrams take.
    pub network: NetworkConfig,
    /// `network.queues = "all"`: the venue reads every queue that a card has at the start, and not [`NetworkConfig::queues`].
    pub reads_all_queues: bool,
    /// Where the cards' interrupts and the order path's memory are.
    pub locality: Locality,
    /// Where the feed's lines and Raft take another way than the orders.
    pub routes: Routes,
    /// Capture; `None` = there is none, and it cannot be switched on.
    pub capture: Option<CaptureConfig>,
    /// Symbols; locate = index + 1. The prices of one with a band are its outermost ones.
    pub symbols: Vec<SymbolSpec>,
    /// Ticks by price range, by locate and price.
    pub tick_ranges: Vec<TickRange>,
    /// Reference prices and the price bands around them, by locate.
    pub bands: Vec<BandConfig>,
    /// The symbols that trade only in auctions, by locate.
    pub auction_times: Vec<AuctionTimes>,
    /// Order types, auctions, breakers and fees.
    pub trading: TradingConfig,
    /// Firms.
    pub firms: Vec<Alpha<4>>,
    /// Accounts.
    pub accounts: Vec<AccountSpec>,
    /// What the file says that each account opens with, by account.
    pub openings: Vec<Opening>,
    /// Limits and marks of venue, firms and accounts that the lists above have no field for.
    pub standing: Vec<Deed>,
    /// Sessions; slot = index.
    pub sessions: Vec<SessionConfig>,
    /// The admin port; `None` = there is none.
    pub admin: Option<AdminConfig>,
    /// Who may void a command that kills the exchange: the operators of the venue with the role `market`.
    pub operators: Vec<Operator>,
    /// Share of received datagrams to drop, in 1/1,000,000 (test aid).
    pub loss_ppm: u32,
    pub(crate) names: Names,
    pub(crate) doubts: Vec<String>,
    pub(crate) is_partial: bool,
}

/// A configuration that cannot be used.
#[derive(Debug)]
pub struct ConfigError {
    /// File.
    pub path: PathBuf,
    /// Every fault found.
    pub faults: Vec<Fault>,
}

impl ConfigError {
    /// A fault of the file as a whole; `allowed` says what is wrong.
    pub fn of_file(path: &Path, allowed: String) -> ConfigError {
        let faults = vec![Fault { key: "file".into(), value: None, allowed }];
        ConfigError { path: path.into(), faults }
    }
}

impl std::fmt::Display for ConfigError {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        for (i, fault) in self.faults.iter().enumerate() {
            if i > 0 {
                writeln!(f)?;
            }
            write!(f, "{}: {fault}", self.path.display())?;
        }
        Ok(())
    }
}

impl std::error::Error for ConfigError {}

impl Config {
    /// Checks values that a program has put together, by the keys of a text: `rialto.toml` has them.
    /// `path` is only named in faults and anchors relative paths.
    pub fn of_values(path: &Path, values: Table) -> Result<Config, ConfigError> {
        read::read(path, values, read::Purpose::Exchange)
    }

    /// A sentence for each value that is valid and probably not meant.
    pub fn doubts(&self) -> &[String] {
        &self.doubts
    }

    /// True if its lists lack entries that have errors. It can continue a day, also in a new incarnation, and must not begin another.
    pub fn is_partial(&self) -> bool {
        self.is_partial
    }

    /// Memory and disk that a day takes.
    pub fn sizing(&self) -> Sizing {
        Sizing::of(self)
    }
}

#[cfg(all(test, feature = "cli"))]
mod tests;
