//! `[serve.feeds]`: where the feeds of best prices, price levels and candles are.
//!
//! The program rialto-serve sends them, and `rialto feed` receives them: both read the same table here. What it leaves
//! out comes from `[feed]`. The exchange itself does not use it.

use super::ports::{UsedPorts, overlap};
use super::serve::sub_table;
use super::table::{Fault, Section};
use super::value::Table;
use super::{Config, ConfigError, FeedConfig};
use ipnet::Ipv4Net;
use std::net::SocketAddrV4;
use std::path::Path;

/// Messages kept for repair, 64 bytes each: 4 s of the stated peak of the price levels, hours of the others.
const REPAIR_MESSAGES: u64 = 1 << 20;
/// 1 GiB for each feed: a minute of that peak.
const REPAIR_MESSAGES_MAX: u64 = 1 << 24;

/// A feed beside that of all orders.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
#[cfg_attr(feature = "cli", derive(serde::Serialize, serde::Deserialize))]
pub enum FeedLevel {
    /// Best bid and offer.
    One,
    /// Price levels.
    Two,
    /// Candles.
    Candles,
}

impl FeedLevel {
    /// All, in this order.
    pub const ALL: [FeedLevel; 3] = [FeedLevel::One, FeedLevel::Two, FeedLevel::Candles];

    /// Its table in `[serve.feeds]`.
    pub fn key(self) -> &'static str {
        match self {
            FeedLevel::One => "level1",
            FeedLevel::Two => "level2",
            FeedLevel::Candles => "candles",
        }
    }

    /// The sixth character of its session name. The others are those of the exchange's own feed.
    pub fn session_character(self) -> u8 {
        match self {
            FeedLevel::One => b'1',
            FeedLevel::Two => b'2',
            FeedLevel::Candles => b'C',
        }
    }

    /// What sets its addresses apart from those of `[feed]` where nothing else is said.
    fn step(self) -> u8 {
        match self {
            FeedLevel::One => 1,
            FeedLevel::Two => 2,
            FeedLevel::Candles => 3,
        }
    }
}

/// One of these feeds.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct LevelConfig {
    /// Which one.
    pub level: FeedLevel,
    /// Whether it is sent.
    pub on: bool,
    /// Groups, interface, repair.
    pub feed: FeedConfig,
    /// Networks that may request repair; empty = those of the exchange's feed.
    pub allow: Vec<Ipv4Net>,
    /// Newest messages that can be repaired.
    pub repair_messages: usize,
}

impl LevelConfig {
    /// True if it is sent and has books, so that subscribers ask for snapshots of it.
    pub fn has_snapshots(&self) -> bool {
        self.on && self.level != FeedLevel::Candles
    }

    /// A sentence if this feed has snapshots, and `venue.name` gives it the session name of the exchange's own feed.
    pub fn name_warning(&self, exchange: &Config) -> Option<String> {
        let character = self.level.session_character();
        (self.has_snapshots() && exchange.name.0[5] == character).then(|| {
            format!(
                "venue.name ends in {}, as the session name of the feed {} does. So subscribers of that feed \
                 cannot ask for its snapshot. Give the name another sixth character",
                char::from(character),
                self.level.key()
            )
        })
    }

    /// Where subscribers ask for repair: on this host, and in a cluster on the hosts of all members. A member's port is as
    /// far from that of its `repair` as on this host. `exchange`: the rest of the same file. Never empty.
    pub fn repair_servers(&self, exchange: &Config) -> Vec<SocketAddrV4> {
        let own = self.feed.repair_address();
        let Some(cluster) = &exchange.cluster else { return vec![own] };
        let step = own.port().wrapping_sub(cluster.own().repair.port());
        let beside = |at: SocketAddrV4| SocketAddrV4::new(*at.ip(), at.port().wrapping_add(step));
        let mut servers: Vec<_> = exchange.repair_servers().into_iter().map(beside).collect();
        if !servers.contains(&own) {
            servers.insert(0, own);
        }
        servers
    }

    /// Reads `[serve.feeds]` out of a configuration whose `[feed]` is `exchange`; `path` is only named in faults.
    /// In the order of [`FeedLevel::ALL`].
    pub fn of_values(
        path: &Path,
        values: Table,
        exchange: &FeedConfig,
    ) -> Result<[LevelConfig; 3], ConfigError> {
        let mut faults = Vec::new();
        let mut used = UsedPorts::new(&values, exchange);
        let feeds = sub_table(values, "feeds", &mut faults);
        let levels = read(feeds, exchange, &mut used, &mut faults);
        match faults.is_empty() {
            true => Ok(levels),
            false => Err(ConfigError { path: path.into(), faults }),
        }
    }

    /// The same of a text.
    #[cfg(feature = "cli")]
    pub fn parse(
        path: &Path,
        text: &str,
        exchange: &FeedConfig,
    ) -> Result<[LevelConfig; 3], ConfigError> {
        LevelConfig::of_values(path, super::file::values_of(path, text)?, exchange)
    }
}

fn read(
    feeds: Table,
    exchange: &FeedConfig,
    used: &mut UsedPorts,
    faults: &mut Vec<Fault>,
) -> [LevelConfig; 3] {
    let mut s = Section::new("serve.feeds", feeds);
    let on = s.flag("on", true);
    let levels = FeedLevel::ALL.map(|level| {
        let path = format!("serve.feeds.{}", level.key());
        let table = s.table(level.key());
        read_level(level, on, Section::new(path, table), exchange, used, faults)
    });
    s.finish(faults);
    check_addresses(&levels, exchange, used, faults);
    levels
}

fn read_level(
    level: FeedLevel,
    on: bool,
    mut s: Section,
    exchange: &FeedConfig,
    used: &mut UsedPorts,
    faults: &mut Vec<Fault>,
) -> LevelConfig {
    // The third number of the group, or the second one where the lines differ in the third: there, the group beside one
    // line may be the other line's.
    let [line_a, line_b] = [exchange.a, exchange.b].map(|group| group.ip().octets());
    let place = if line_a[1] == line_b[1] && line_a[2] != line_b[2] { 1 } else { 2 };
    let beside = |group: SocketAddrV4| {
        let mut ip = group.ip().octets();
        ip[place] = ip[place].wrapping_add(level.step());
        SocketAddrV4::new(ip.into(), port_beside(group.port(), level))
    };
    let repair =
        SocketAddrV4::new(*exchange.repair.ip(), port_beside(exchange.repair.port(), level));
    let mut free = |key: &str, wanted: SocketAddrV4| match s.has(key) {
        true => wanted,
        false => used.choose(wanted),
    };
    let default = FeedConfig {
        a: free("a", beside(exchange.a)),
        b: free("b", beside(exchange.b)),
        repair: free("repair", repair),
        ..*exchange
    };
    let mut group = |key, default| {
        let found = s.address(key, Some(default), |address| match address.ip().is_multicast() {
            true => Ok(()),
            false => Err("must be a multicast group and port such as \"239.192.1.1:9111\""),
        });
        found.unwrap_or(default)
    };
    let (a, b) = (group("a", default.a), group("b", default.b));
    let interface = s.parse(
        "interface",
        Some(default.interface),
        "must be the IPv4 address of the interface that sends the feed",
    );
    let repair = s.host_address("repair", Some(default.repair));
    let rate = s.number(
        "repair_bytes_per_second",
        Some(default.repair_bytes_per_second),
        1_400..=10_000_000_000,
        "bytes per second and client",
    );
    let ttl = s.number("ttl", Some(default.ttl.into()), 0..=255, "hops");
    let range = 1 << 16..=REPAIR_MESSAGES_MAX;
    let kept = s.number("repair_messages", Some(REPAIR_MESSAGES), range, "messages");
    let allow = s.networks_or_any("allow");
    let on = s.flag("on", on);
    s.finish(faults);
    let feed = FeedConfig {
        interface: interface.unwrap_or(default.interface),
        a,
        b,
        repair: repair.unwrap_or(default.repair),
        repair_bytes_per_second: rate.unwrap_or(default.repair_bytes_per_second),
        ttl: ttl.unwrap_or(1) as u8,
    };
    let repair_messages = kept.unwrap_or(REPAIR_MESSAGES) as usize;
    LevelConfig { level, on, feed, allow, repair_messages }
}

/// Ten ports further for each level; the other way where ports end.
fn port_beside(port: u16, level: FeedLevel) -> u16 {
    let step = 10 * u16::from(level.step());
    match port {
        0 => 0,
        port => port.checked_add(step).unwrap_or_else(|| port - step),
    }
}

/// Whoever joins a group gets all that is sent to it, on any port, so each feed has its own. A repair server must leave
/// the exchange its ports: the services may start first.
fn check_addresses(
    levels: &[LevelConfig; 3],
    exchange: &FeedConfig,
    used: &UsedPorts,
    faults: &mut Vec<Fault>,
) {
    let mut groups =
        vec![(exchange.a, None, "feed.a".to_string()), (exchange.b, None, "feed.b".to_string())];
    let mut servers = vec![(exchange.repair, "feed.repair".to_string())];
    if let Some(gateway) = used.of("gateway.listen") {
        servers.push((gateway, "gateway.listen".to_string()));
    }
    for LevelConfig { level, feed, .. } in levels.iter().filter(|level| level.on) {
        let key = |key| format!("serve.feeds.{}.{key}", level.key());
        let mut refuse = |key: String, address: SocketAddrV4, allowed: String| {
            faults.push(Fault { key, value: Some(address.to_string()), allowed });
        };
        for (name, group) in [("a", feed.a), ("b", feed.b)] {
            // The two lines of a feed may share a group.
            let is_taken = |(other, of, _): &&(SocketAddrV4, Option<FeedLevel>, String)| {
                *other == group || other.ip() == group.ip() && *of != Some(*level)
            };
            let taken = groups.iter().find(is_taken).map(|(other, _, of)| match *other == group {
                true => format!("must differ from {of}"),
                false => format!("must differ from {of}, not only in the port"),
            });
            match taken {
                Some(allowed) => refuse(key(name), group, allowed),
                None => groups.push((group, Some(*level), key(name))),
            }
        }
        let taken = servers.iter().find(|(other, _)| overlap(*other, feed.repair));
        let taken = taken.map(|(other, of)| format!("needs another port than {of}, {other}"));
        match taken {
            Some(allowed) => refuse(key("repair"), feed.repair, allowed),
            None => servers.push((feed.repair, key("repair"))),
        }
    }
}

#[cfg(all(test, feature = "cli"))]
mod tests {
    use super::*;
    use rialto_base::testing::MustReplace;
    use std::collections::BTreeSet;

    const EXAMPLE: &str = include_str!("../../../rialto.toml");

    fn parse(feeds: &str) -> Result<[LevelConfig; 3], String> {
        let path = Path::new("x.toml");
        let exchange = Config::parse(path, EXAMPLE).unwrap().feed;
        let text = format!("{EXAMPLE}\n{feeds}");
        LevelConfig::parse(path, &text, &exchange).map_err(|error| error.to_string())
    }

    #[test]
    fn without_a_table_they_are_beside_the_exchange() {
        let [one, two, candles] = parse("").unwrap();
        assert_eq!(one.feed.a.to_string(), "239.192.1.1:9111");
        assert_eq!(two.feed.b.to_string(), "239.192.2.2:9122");
        assert_eq!(candles.feed.repair.to_string(), "127.0.0.1:9133");
        assert!(one.on && one.allow.is_empty());
    }

    #[test]
    fn every_port_has_one_beside_it() {
        let beside = |port| FeedLevel::ALL.map(|level| port_beside(port, level));
        assert_eq!(beside(0), [0, 0, 0]);
        assert_eq!(beside(1), [11, 21, 31]);
        assert_eq!(beside(65_520), [65_530, 65_500, 65_490]);
    }

    #[test]
    fn no_feed_gets_a_group_of_another_one() {
        let path = Path::new("x.toml");
        for (a, b, level1_b) in [
            ("239.192.0.1:9101", "239.192.0.2:9102", "239.192.1.2:9112"),
            ("239.192.0.1:9101", "239.192.1.1:9101", "239.193.1.1:9111"),
            ("239.192.0.1:9101", "239.193.1.1:9101", "239.193.2.1:9111"),
        ] {
            let mut exchange = Config::parse(path, EXAMPLE).unwrap().feed;
            (exchange.a, exchange.b) = (a.parse().unwrap(), b.parse().unwrap());
            let levels = LevelConfig::parse(path, EXAMPLE, &exchange).unwrap();
            assert_eq!(levels[0].feed.b.to_string(), level1_b);
            let feeds = levels.iter().map(|level| &level.feed).chain([&exchange]);
            let groups: BTreeSet<_> = feeds.flat_map(|feed| [*feed.a.ip(), *feed.b.ip()]).collect();
            assert_eq!(groups.len(), 8, "{groups:?}");
        }
        let told = parse("[serve.feeds.level1]\na = \"239.192.0.2:7\"").unwrap_err();
        assert!(told.contains("must differ from feed.b, not only in the port"), "{told}");
    }

    /// The services may start first, and the exchange needs what its file names.
    #[test]
    fn a_default_leaves_ports_that_the_file_names() {
        let path = Path::new("x.toml");
        let repairs = |gateway: &str, serve: &str| {
            let text = EXAMPLE.must_replace("listen = \"127.0.0.1:9001\"", gateway);
            let text = format!("{text}\n{serve}");
            let exchange = Config::parse(path, &text).unwrap().feed;
            let levels = LevelConfig::parse(path, &text, &exchange).unwrap();
            (levels[0].feed.a.port(), levels.map(|level| level.feed.repair.port()))
        };
        assert_eq!(repairs("listen = \"127.0.0.1:9113\"", ""), (9_111, [9_114, 9_123, 9_133]));
        let all = "listen = \"0.0.0.0:9111\"\npublic = \"127.0.0.1:9111\"";
        let others = "[serve]\nmetrics = \"[::]:9123\"\n\
                      [serve.feeds.candles]\nrepair = \"127.0.0.1:9124\"";
        assert_eq!(repairs(all, others), (9_112, [9_113, 9_125, 9_124]));
    }

    #[test]
    fn a_port_that_is_named_twice_is_refused() {
        for (repair, of) in [
            ("127.0.0.1:9001", "gateway.listen"),
            ("0.0.0.0:9001", "gateway.listen"),
            ("0.0.0.0:9103", "feed.repair"),
        ] {
            let told = parse(&format!("[serve.feeds.level1]\nrepair = \"{repair}\"")).unwrap_err();
            assert!(told.contains("serve.feeds.level1.repair") && told.contains(of), "{told}");
        }
    }

    #[test]
    fn a_feed_keeps_a_gibibyte_at_most() {
        let kept = |messages: u64| {
            let levels = parse(&format!("[serve.feeds.level2]\nrepair_messages = {messages}"));
            levels.map(|[_, two, _]| two.repair_messages)
        };
        assert_eq!(kept(16_777_216), Ok(16_777_216));
        let told = kept(16_777_217).unwrap_err();
        assert!(told.contains("serve.feeds.level2.repair_messages"), "{told}");
    }

    #[test]
    fn each_level_has_its_own_receivers() {
        let [one, two, candles] = parse(
            "[serve.feeds]\non = false\n[serve.feeds.level2]\non = true\na = \"239.1.1.1:7\"\n\
             allow = [\"10.1.0.0/16\", \"10.2.0.7\"]\nrepair_messages = 65536",
        )
        .unwrap();
        assert!(!one.on && two.on && !candles.on);
        assert_eq!((two.feed.a.port(), two.repair_messages), (7, 65_536));
        assert_eq!(two.allow, ["10.1.0.0/16".parse().unwrap(), "10.2.0.7/32".parse().unwrap()]);
    }

    #[test]
    fn a_name_that_a_feed_with_snapshots_also_has_gets_a_warning() {
        let example = include_str!("../../../rialto.toml");
        let mut config = Config::parse("rialto.toml".as_ref(), example).unwrap();
        let levels = parse("[serve.feeds.level1]\non = false").unwrap();
        for (name, expected) in
            [("RIALTO", 0), ("VENUE1", 0), ("VENUE2", 1), ("VENUEC", 0), ("X2", 0)]
        {
            config.name = rialto_base::types::Alpha::new(name).unwrap();
            let warnings = levels.iter().filter_map(|level| level.name_warning(&config));
            assert_eq!(warnings.count(), expected, "{name}");
        }
    }

    #[test]
    fn every_fault_is_told() {
        let told = parse(
            "[serve.feeds]\ncolour = 1\n[serve.feeds.level1]\na = \"239.192.0.1:9101\"\nb = \"10.0.0.1:1\"\n\
             [serve.feeds.candles]\nrepair = \"127.0.0.1:9103\"\nallow = [\"x\"]",
        )
        .unwrap_err();
        for key in ["feeds.colour", "level1.a", "level1.b", "candles.repair", "candles.allow"] {
            assert_eq!(told.matches(key).count(), 1, "{key} in:\n{told}");
        }
        assert!(told.contains("must differ from feed.a"), "{told}");
    }
}
