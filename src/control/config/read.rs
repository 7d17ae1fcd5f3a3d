//! Values -> [`Config`]: the keys of `rialto.toml`, one function per table. `root` puts them together.

mod root;

use super::accounts::{FirmTables, Firms, read_accounts, read_firms, read_sessions};
use super::admin::{Beside, of_venue, read_admin, read_operators};
use super::auctions::read_auctions;
use super::breakers::read_breakers;
use super::cluster::{Node, read_cluster};
use super::controls::{read_market, read_spare};
use super::fees::read_fees;
use super::hours::{Hours, read_hours};
use super::placement::{Layout, read_threads};
use super::ports::UsedPorts;
use super::prevention::{PreventionKeys, read_keys};
use super::symbols::{Symbols, read_symbols};
use super::table::{Fault, Section, directory};
use super::trading::read_orders;
use super::value::Table;
use super::*;
use root::read_root;

/// One second of the peak (215,000 orders/s, about 1.4 feed messages of 38 bytes each) repaired
/// within 5 s: 215,000 x 1.4 x 38 / 5 = 2.3 MB/s, doubled for headers and retries.
const REPAIR_RATE_DEFAULT: u64 = 5_000_000;

/// Far above the waits of a healthy venue, a failover included, and short enough that the sender has seen the market.
const WAIT_MAX_MS_DEFAULT: u64 = 1_000;

type Faults = Vec<Fault>;

/// `[gateway]` of a file for the services that has none: that of the built-in example.
const EXAMPLE_GATEWAY: GatewayConfig = {
    let listen = SocketAddrV4::new(Ipv4Addr::LOCALHOST, 9001);
    GatewayConfig { listen, public: listen, key: None }
};

/// The same for `[feed]`. The services' own feeds and snapshots default to addresses beside these.
const EXAMPLE_FEED: FeedConfig = FeedConfig {
    interface: Ipv4Addr::LOCALHOST,
    a: SocketAddrV4::new(Ipv4Addr::new(239, 192, 0, 1), 9101),
    b: SocketAddrV4::new(Ipv4Addr::new(239, 192, 0, 2), 9102),
    repair: SocketAddrV4::new(Ipv4Addr::LOCALHOST, 9103),
    repair_bytes_per_second: REPAIR_RATE_DEFAULT,
    ttl: 1,
};

/// Which program a file is for.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Purpose {
    /// A day must be able to begin with it.
    Exchange,
    /// rialto-serve only: every table is optional.
    Services,
}

pub(super) fn read(path: &Path, values: Table, purpose: Purpose) -> Result<Config, ConfigError> {
    match read_partly(path, values, purpose) {
        (Some(config), faults) if faults.is_empty() => Ok(config),
        (_, faults) => Err(ConfigError { path: path.to_path_buf(), faults }),
    }
}

/// Tables that only the next day reads. An open day needs the keys of sessions too: one with a fault cannot log in.
pub(super) const FOR_THE_NEXT_DAY: [&str; 7] =
    ["symbol", "firm", "account", "session", "fees", "breakers", "tables"];

/// All faults, and the configuration unless one of them is outside [`FOR_THE_NEXT_DAY`].
pub(super) fn read_partly(
    path: &Path,
    values: Table,
    purpose: Purpose,
) -> (Option<Config>, Faults) {
    #[cfg(feature = "cli")]
    let (config, (mut faults, others)) = {
        let (mut values, mut faults) = (values, Vec::new());
        let (base, currency) =
            (path.parent().unwrap_or(Path::new("")), serve::currency_of(&values));
        let origins = lists::expand(base, &mut values, currency, &mut faults);
        let mut config = read_root(path, values, purpose, &mut faults);
        let (found, others) = origins.place(faults);
        let warnings = found.notes.iter().map(Fault::to_string);
        if let Some(config) = &mut config {
            config.doubts.extend(warnings);
        }
        (config, (found.errors, others))
    };
    #[cfg(not(feature = "cli"))]
    let (config, (mut faults, others)) = {
        let mut faults = Vec::new();
        (read_root(path, values, purpose, &mut faults), (Vec::new(), faults))
    };
    let can_wait = |fault: &Fault| {
        fault.key.split(['[', '.']).next().is_some_and(|table| FOR_THE_NEXT_DAY.contains(&table))
    };
    let config = config.filter(|_| others.iter().all(can_wait));
    faults.extend(others);
    let Some(mut config) = config else { return (None, faults) };
    if faults.is_empty()
        && purpose == Purpose::Exchange
        && let Err(error) = config.check_genesis()
    {
        faults = ConfigError::of_file(path, error.to_string()).faults;
    }
    config.is_partial = !faults.is_empty();
    (Some(config), faults)
}

struct Venue {
    name: Alpha<6>,
    incarnation: u8,
    data: PathBuf,
    hot: HotTier,
    degraded_allowed: bool,
    test_keys: bool,
    keep_days: u32,
    durability: Durability,
    hours: Hours,
    market: Vec<Deed>,
    prevention: PreventionKeys,
}

fn read_venue(base: &Path, table: Table, faults: &mut Faults) -> Option<Venue> {
    let mut s = Section::new("venue", table);
    let path = |t: &str| directory(base, t);
    let name = s.alpha("name", Some(Alpha(*b"RIALTO")), "the feed's session name");
    let incarnation = s.text_with("incarnation", Some(b'A'), "must be a letter A to Z", |t| {
        t.bytes().next().filter(|b| t.len() == 1 && b.is_ascii_uppercase())
    });
    let data = s.text_with("data", Some(base.join("data")), "must name a directory", path);
    let hot = s.text_with("hot", Some(HotTier::Auto), "must be \"auto\" or a directory", |t| {
        if t == "auto" { Some(HotTier::Auto) } else { path(t).map(HotTier::Directory) }
    });
    let durability = s.text_with(
        "durability",
        Some(Durability::Disk),
        "must be \"disk\" (acknowledged orders survive a power failure) or \"memory\" \
         (they survive only a crash of the process)",
        |t| match t {
            "memory" => Some(Durability::Memory),
            "disk" => Some(Durability::Disk),
            _ => None,
        },
    );
    let degraded_allowed = s.flag("degraded", false);
    let keep_days = s.number("keep_days", Some(0), 0..=36_500, "days, 0 = for ever");
    let market = read_market(&mut s);
    let prevention = read_keys(&mut s, PreventionKeys::default());
    let test_keys = s.flag("test_keys", false);
    let hours = read_hours(&mut s, base);
    s.finish(faults);
    Some(Venue {
        name: name?,
        incarnation: incarnation?,
        data: data?,
        hot: hot?,
        degraded_allowed,
        test_keys,
        keep_days: keep_days? as u32,
        durability: durability?,
        hours: hours?,
        market,
        prevention: prevention?,
    })
}

struct Capacity {
    tables: Capacities,
    fair_use: bool,
    spare: Spare,
    segment_bytes: u64,
    hot_segments_max: usize,
    orders_per_day: u64,
}

fn read_capacity(table: Table, faults: &mut Faults) -> Option<Capacity> {
    let mut s = Section::new("capacity", table);
    let orders = s.number("orders_max", Some(1_000_000), 1..=1 << 28, "open orders");
    let pages = s.number("price_pages_max", Some(64), 4..=60_000, "pages of 512 ticks per symbol");
    let fair_use = s.flag("fair_use", true);
    let segment = s.number("segment_mib", Some(64), 1..=4_096, "MiB per log segment");
    let hot = s.number("hot_segments_max", Some(16), 3..=4_096, "segments per log");
    let day = s.number("orders_per_day", Some(10_000_000), 1..=1 << 40, "messages");
    let spare = read_spare(&mut s);
    s.finish(faults);
    Some(Capacity {
        tables: Capacities { orders_max: orders? as u32, price_pages_max: pages? as u32 },
        fair_use,
        spare,
        segment_bytes: segment? << 20,
        hot_segments_max: hot? as usize,
        orders_per_day: day?,
    })
}

/// The keys of `[gateway]` for which [`GatewayConfig`] has no field.
struct GatewayRules {
    wait_max_ms: Option<u64>,
    required_macs: RequiredMacs,
}

impl Default for GatewayRules {
    fn default() -> GatewayRules {
        GatewayRules {
            wait_max_ms: Some(WAIT_MAX_MS_DEFAULT),
            required_macs: RequiredMacs::default(),
        }
    }
}

fn read_gateway(table: Table, faults: &mut Faults) -> (Option<GatewayConfig>, GatewayRules) {
    let mut s = Section::new("gateway", table);
    let listen = s.host_address("listen", None);
    // Without a good `listen` there is one fault to tell, not two.
    let public =
        s.host_address("public", Some(listen.unwrap_or(SocketAddrV4::new([0; 4].into(), 0))));
    if listen.is_some() && public.is_some_and(|public| public.ip().is_unspecified()) {
        s.fault(
            "public",
            public.filter(|public| Some(*public) != listen).map(|public| format!("\"{public}\"")),
            "must be the address that brokers send to, such as \"10.1.0.5:9001\", as their signed \
             logins contain it. gateway.listen can be 0.0.0.0 if gateway.public is set",
        );
    }
    let key = s.secret("key", false);
    let required_macs =
        RequiredMacs { by_default: s.flag("require_mac", false), ..RequiredMacs::default() };
    let wait_max_ms = s
        .number("wait_max_ms", Some(WAIT_MAX_MS_DEFAULT), 0..=60_000, "ms (0 = no limit)")
        .filter(|ms| *ms > 0);
    // Read before; a misspelled key is told this name, too.
    s.secret("services_key", false);
    s.finish(faults);
    let gateway = listen.zip(public).map(|(listen, public)| GatewayConfig { listen, public, key });
    (gateway, GatewayRules { wait_max_ms, required_macs })
}

fn read_feed(
    table: Table,
    routes: &mut Routes,
    link: &mut LinkConfig,
    faults: &mut Faults,
) -> Option<FeedConfig> {
    let mut s = Section::new("feed", table);
    let interface = s.parse(
        "interface",
        Some(Ipv4Addr::LOCALHOST),
        "must be the IPv4 address of the interface that sends the feed (`ip -br address` lists \
         them)",
    );
    lines::read_interfaces(&mut s, routes);
    let a = s.group("a");
    let b = s.group("b");
    let repair = s.address("repair", None, |address| match address.ip() {
        ip if ip.is_multicast() || ip.is_broadcast() => {
            Err("must be an address of this host, such as that of feed.interface: subscribers \
                 send repair requests to it")
        }
        _ => Ok(()),
    });
    let rate = s.number(
        "repair_bytes_per_second",
        Some(REPAIR_RATE_DEFAULT),
        1_400..=10_000_000_000,
        "bytes per second and client",
    );
    link.read_feed(&mut s);
    let ttl = s.number("ttl", Some(1), 0..=255, "hops");
    if a.is_some() && a == b {
        s.fault("b", a.map(|a| a.to_string()), "must differ from feed.a");
    }
    s.finish(faults);
    Some(FeedConfig {
        interface: interface?,
        a: a?,
        b: b?,
        repair: repair?,
        repair_bytes_per_second: rate?,
        ttl: ttl? as u8,
    })
}

/// Without the table there is no capture; with it, `directory` is required.
fn read_capture(base: &Path, table: Table, faults: &mut Faults) -> Option<CaptureConfig> {
    if table.is_empty() {
        return None;
    }
    let mut s = Section::new("capture", table);
    let directory = s.text_with("directory", None, "must name a directory", |t| directory(base, t));
    let default = CaptureConfig::new(PathBuf::new());
    let mib = |bytes: u64| Some(bytes >> 20);
    let file = s.number("file_mib", mib(default.file_bytes_max), 1..=65_536, "MiB per file");
    let files = s.number("files_max", Some(default.files_max as u64), 1..=10_000, "files");
    let ring = s.number("ring_mib", mib(default.ring_bytes as u64), 1..=1_024, "MiB per tap");
    s.finish(faults);
    Some(CaptureConfig {
        file_bytes_max: file? << 20,
        files_max: files? as usize,
        ring_bytes: (ring? as usize) << 20,
        ..CaptureConfig::new(directory?)
    })
}

/// The seconds between two snapshots, and whether only a leader has a shadow.
fn read_snapshot(table: Table, faults: &mut Faults) -> (Option<u64>, Option<bool>) {
    let mut s = Section::new("snapshot", table);
    let every = s.number("every_seconds", Some(15), 0..=86_400, "seconds, 0 = no snapshots");
    let on_leader_only = read_one_of(&mut s, "shadow", true, &[("all", false), ("leader", true)]);
    s.finish(faults);
    (every, on_leader_only)
}

/// Whether the logs are packed.
fn read_storage(table: Table, faults: &mut Faults) -> bool {
    let mut s = Section::new("storage", table);
    let pack = s.flag("pack", true);
    s.finish(faults);
    pack
}

/// Where the old values of the host are kept when nothing else is said: gone after a boot, as the
/// values that it undoes are.
pub const HOST_STATE: &str = "/run/rialto/configure.json";

/// The value of `network.queues` that is no list.
const ALL_QUEUES: &str = "all";

fn read_network(
    table: Table,
    addresses: Option<(&GatewayConfig, &FeedConfig)>,
    routes: &mut Routes,
    link: &mut LinkConfig,
    faults: &mut Faults,
) -> Option<NetworkConfig> {
    let mut s = Section::new("network", table);
    let names = PathWish::ALL.map(|(name, _)| name).join(", ");
    let allowed = format!("must be one of {names}");
    let path = s.text_with("path", Some(PathWish::Udp), &allowed, |t| t.parse().ok());
    let wish = path.unwrap_or_default();
    lines::read_paths(&mut s, &allowed, (wish, addresses.map(|(_, feed)| feed.interface)), routes);
    routes.raft_path = s.optional("path_raft", &allowed, |t| t.parse().ok());
    let allowed = "must name a network interface";
    let interface = s.text_with("interface", Some(None), allowed, |t| {
        (!t.is_empty() && t.len() < 16).then(|| Some(t.to_string()))
    });
    let allowed = "must be \"all\", or a list of at most 64 receive queues, such as \"0-1\"";
    let queues = s.text_with("queues", Some(vec![0]), allowed, |t| {
        let queues = if t == ALL_QUEUES { vec![0] } else { cpu_list(t)? };
        (!queues.is_empty() && queues.len() <= 64)
            .then(|| queues.into_iter().map(|q| q as u32).collect())
    });
    let busy_poll = s.flag("busy_poll", false);
    link.read_network(&mut s);
    if let Some((gateway, feed)) = addresses
        && !wish.allows_udp()
    {
        let [listen, repair] = [*gateway.listen.ip(), *feed.repair.ip()];
        if listen.is_loopback() || listen != repair || listen != feed.interface {
            let what = "needs the same address of a NIC in gateway.listen, feed.repair and \
                        feed.interface, not loopback";
            s.fault("path", Some(wish.text().into()), what);
        }
    }
    s.finish(faults);
    let (interface, queues) = (interface?, queues?);
    Some(NetworkConfig { path: path?, interface, queues, busy_poll })
}

fn read_audit(table: Table, faults: &mut Faults) -> AuditConfig {
    let mut s = Section::new("audit", table);
    let key = s.secret("key", false);
    if s.number("seal", Some(2), 1..=2, "a format") == Some(1) {
        let allowed = "new days get seal 2: remove this key. Days that have seal 1 keep it";
        s.fault("seal", Some("1".into()), allowed);
    }
    s.finish(faults);
    AuditConfig { key, seals: false }
}

fn read_observe(table: Table, faults: &mut Faults) -> ObserveConfig {
    let mut s = Section::new("observe", table);
    let stages = s.flag("stages", false);
    s.finish(faults);
    ObserveConfig { stages }
}

/// The host, and the threads: `tables`, or those of the layout.
fn read_host(
    base: &Path,
    table: Table,
    tables: Option<Vec<ThreadConfig>>,
    faults: &mut Faults,
) -> (Vec<ThreadConfig>, Option<HostConfig>, Locality) {
    let mut s = Section::new("host", table);
    let layout = read_one_of(&mut s, "layout", Layout::Shared, &Layout::ALL);
    let threads = tables.unwrap_or_else(|| layout.unwrap_or(Layout::Shared).threads());
    let host = read_host_values(base, &mut s, &threads);
    let housekeeping = host.as_ref().and_then(|host| host.housekeeping.as_deref());
    let card_cpus =
        read_card_cpus(&mut s, layout.unwrap_or(Layout::Shared), &threads, housekeeping);
    let locality = Locality { card_cpus, has_local_memory: s.flag("local_memory", true) };
    s.finish(faults);
    (threads, host, locality)
}

/// `layout` is `Shared` also with `[[thread]]` tables.
fn read_card_cpus(
    s: &mut Section,
    layout: Layout,
    threads: &[ThreadConfig],
    housekeeping: Option<&[usize]>,
) -> Vec<usize> {
    let is_pinned = threads.iter().any(|thread| thread.cpu.is_some());
    let allowed = "must be a list of CPUs in quotes, such as \"3\", or \"none\". \"auto\" works with host.layout, and not with pinned [[thread]] tables";
    let is_free = |cpu: &usize| housekeeping.is_none_or(|shared| !shared.contains(cpu));
    let by_default = Vec::from_iter(layout.card_cpu().filter(|cpu| is_pinned && is_free(cpu)));
    let cpus = s.text_with("card_cpus", Some(by_default), allowed, |text| match text {
        "none" => Some(Vec::new()),
        "auto" if layout == Layout::Shared && is_pinned => None,
        "auto" => Some(Vec::from_iter(layout.card_cpu())),
        list => cpu_list(list),
    });
    let cpus = cpus.unwrap_or_default();
    if let Some(cpu) = cpus.iter().find(|cpu| !is_free(cpu)) {
        s.fault("card_cpus", None, format!("has CPU {cpu}, which host.housekeeping gives to background work: change one of them"));
    }
    // The kernel's work for the card would wait behind such a thread.
    let is_in_the_way = |thread: &&ThreadConfig| {
        !thread.agents.contains(&AgentName::Ingress) || thread.priority.is_some()
    };
    let mut taken = threads.iter().filter(is_in_the_way).filter_map(|thread| thread.cpu);
    if let Some(cpu) = taken.find(|cpu| cpus.contains(cpu)) {
        let allowed = format!(
            "has CPU {cpu}, where a thread is pinned. Only the thread of ingress may share it, and only without a priority"
        );
        s.fault("card_cpus", None, allowed);
    }
    if !cpus.is_empty() && !is_pinned {
        s.fault(
            "card_cpus",
            None,
            "needs threads with CPUs of their own: set host.layout, or remove this key",
        );
    }
    cpus
}

fn read_one_of<T: Copy>(
    s: &mut Section,
    key: &'static str,
    default: T,
    all: &[(&str, T)],
) -> Option<T> {
    let names: Vec<String> = all.iter().map(|(name, _)| format!("{name:?}")).collect();
    let allowed = format!("must be one of {}", names.join(", "));
    s.text_with(key, Some(default), &allowed, |t| {
        all.iter().find(|(name, _)| *name == t).map(|(_, value)| *value)
    })
}

fn read_host_values(base: &Path, s: &mut Section, threads: &[ThreadConfig]) -> Option<HostConfig> {
    let state = s.text_with("state", Some(PathBuf::from(HOST_STATE)), "must name a file", |t| {
        (!t.ends_with('/')).then(|| directory(base, t)).flatten()
    });
    let allowed = "must be a list of CPUs such as \"0-1,8\"";
    let housekeeping = s.text_with("housekeeping", Some(None), allowed, |t| {
        cpu_list(t).filter(|cpus| !cpus.is_empty()).map(Some)
    });
    let huge_pages = s.number("huge_pages", Some(0), 0..=1 << 20, "pages of 2 MiB");
    let sandbox = s.text_with(
        "sandbox",
        Some(SandboxPolicy::Auto),
        "must be \"auto\", \"on\" (every layer, and one day per process) or \"off\"",
        |t| match t {
            "auto" => Some(SandboxPolicy::Auto),
            "on" => Some(SandboxPolicy::On),
            "off" => Some(SandboxPolicy::Off),
            _ => None,
        },
    );
    let realtime = read_one_of(s, "realtime", Realtime::Isolated, &Realtime::ALL);
    let lock_memory = read_one_of(s, "lock_memory", LockMemory::Auto, &LockMemory::ALL);
    if let Some(Some(cpus)) = &housekeeping
        && let Some(cpu) = threads.iter().filter_map(|t| t.cpu).find(|cpu| cpus.contains(cpu))
    {
        s.fault("housekeeping", None, format!("must not name CPU {cpu}, which a [[thread]] uses"));
    }
    Some(HostConfig {
        state: state?,
        housekeeping: housekeeping?,
        sandbox: sandbox?,
        realtime: realtime?,
        lock_memory: lock_memory?,
        huge_pages: huge_pages?,
    })
}

/// CPUs of "0-1,8", ascending, without doubles; at most 1,024, as in [[thread]].
fn cpu_list(text: &str) -> Option<Vec<usize>> {
    let mut cpus = Vec::new();
    for part in text.split(',') {
        let (first, last) = part.split_once('-').unwrap_or((part, part));
        let (first, last): (usize, usize) = (first.trim().parse().ok()?, last.trim().parse().ok()?);
        if first > last || last > 1_023 {
            return None;
        }
        cpus.extend(first..=last);
    }
    cpus.sort_unstable();
    cpus.dedup();
    Some(cpus)
}
