//! `[serve]` of rialto.toml, checked: everything that the services need, or every fault at once.
//!
//! The values are read with the exchange's reader, so they have the forms of all other tables. Secrets are never printed.
//!
//! A file without `[feed]` is for the services only, on hosts where they must not read the keys of all brokers. It
//! repeats what they need of the exchange's tables: data directory, gateway, and who trades through them.

mod access;
mod back_office;
mod clickhouse;
mod entitlement;
mod logins;
mod postgres;
mod published;
mod regulation;

pub use access::{Capacity, FirmConfig, KeyConfig, Role};
pub use back_office::BackOffice;
pub use clickhouse::ClickHouseConfig;
pub use entitlement::{DataLevel, Entitlement};
pub use logins::{GatewaysConfig, Listen, Login, Protocol};
pub use postgres::PostgresConfig;
pub use regulation::Regulation;
pub use rialto_control::config::SnapshotsConfig;

use access::{check_sessions, read_firms, read_keys};
use ipnet::IpNet;
use rialto_control::config::serve::{self, Section, parse_network};
use rialto_control::config::{
    Config as ExchangeConfig, ConfigError, Fault, LevelConfig, SERVE_PUBLIC, SERVE_TRADE, Table,
    overlap,
};
use rialto_exchange::genesis::{FormerName, NameHistory, Register};
use rialto_exchange::roster::Roster;
use std::borrow::Cow;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// Where to look when nobody names a file.
pub const DEFAULT_PATH: &str = "rialto.toml";
/// The exchange's example, which counts where there is no file: `rialto run` takes the same.
const EXAMPLE: &str = include_str!("../../rialto.toml");
/// The operator's page of the practice venue, if that port is free. A file has no such default.
const PRACTICE_OPERATE: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), 8082);

/// What one address may ask of a listener, and all together.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Limits {
    /// Requests of one address a second; ten times as many at once.
    pub requests_per_second: u32,
    /// Open connections of one address.
    pub connections_per_address: u32,
    /// Open connections.
    pub connections_max: u32,
}

/// Certificate and key files in PEM.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TlsConfig {
    /// Certificate chain.
    pub certificate: PathBuf,
    /// Private key.
    pub key: PathBuf,
}

/// When reports for settlement are made.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Reports {
    /// Never.
    Off,
    /// After the day has ended: until then nothing of it reaches a database of theirs.
    Daily,
    /// The tables while the day runs, the files after it.
    Live,
}

impl Reports {
    fn of(text: &str) -> Option<Reports> {
        Some(match text {
            "off" => Reports::Off,
            "daily" => Reports::Daily,
            "live" => Reports::Live,
            _ => return None,
        })
    }
}

/// When the services take orders and send the feeds of levels.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Active {
    /// While this host's node leads; on one machine, always.
    #[default]
    Leader,
    /// Whichever node leads. For one host of a cluster.
    Always,
    /// Never. For the other hosts of that cluster.
    Never,
}

impl Active {
    fn of(text: &str) -> Option<Active> {
        Some(match text {
            "leader" => Active::Leader,
            "always" => Active::Always,
            "never" => Active::Never,
            _ => return None,
        })
    }
}

/// A checked configuration.
#[derive(Clone)]
pub struct Config {
    /// The exchange's part of the file.
    pub exchange: ExchangeConfig,
    /// Listener for market data.
    pub public: SocketAddr,
    /// Listener for market data and trading.
    pub trade: SocketAddr,
    /// Listener for metrics; `None` = there is none.
    pub metrics: Option<SocketAddr>,
    /// Listener for the operator's page; `None` = there is none.
    pub operate: Option<SocketAddr>,
    /// There is no file: this is the built-in example.
    pub is_practice: bool,
    /// TLS of the listeners for trading and for operators; `None` only on loopback.
    pub tls: Option<TlsConfig>,
    /// Directory for the services' own files.
    pub data: PathBuf,
    /// Keeps trades in a database and past days as files.
    pub store: bool,
    /// The server that gets those files; `None` = there is none.
    pub clickhouse: Option<ClickHouseConfig>,
    /// Networks that may use the public listener; empty = all.
    pub allow: Vec<IpNet>,
    /// Networks that may not.
    pub block: Vec<IpNet>,
    /// Networks of proxies, whose header `X-Forwarded-For` names the client.
    pub proxies: Vec<IpNet>,
    /// Other sites whose pages may read market data, such as `https://news.example`; `*` = all.
    pub origins: Vec<String>,
    /// What paths may begin with, such as `/rialto`.
    pub prefix: Option<String>,
    /// Limits of each listener.
    pub limits: Limits,
    /// What everybody may see of the market, without a key.
    pub everybody: Entitlement,
    /// What a host may see that may have the feed, without a key.
    pub subscribers: Entitlement,
    /// Delayed data is so old, s.
    pub delay_seconds: u32,
    /// Feeds of best prices, price levels and candles.
    pub feeds: Vec<LevelConfig>,
    /// The exchange's gateway, or those of a cluster's members, for orders.
    pub gateways: Vec<SocketAddr>,
    /// When orders are taken and these feeds are sent.
    pub active: Active,
    /// Sessions for orders, one for each firm.
    pub firms: Vec<FirmConfig>,
    /// FIX, SoupBinTCP and drop copies.
    pub tcp: GatewaysConfig,
    /// API keys.
    pub keys: Vec<KeyConfig>,
    /// Telephone of the exchange's desk, for the page.
    pub desk: Option<Arc<str>>,
    /// Terms of settlement, and owners of accounts.
    pub back_office: BackOffice,
    /// Limits of the figures for regulators.
    pub regulation: Regulation,
    /// Reports for settlement.
    pub reports: Reports,
    /// The server that gets the reports too; `None` = there is none.
    pub postgres: Option<PostgresConfig>,
    /// Snapshots for subscribers who join late.
    pub snapshots: SnapshotsConfig,
}

impl Config {
    /// Reads and checks a file. Without a file at the default path the built-in example counts.
    pub fn load(path: &Path) -> Result<Config, ConfigError> {
        Config::load_with(path, ExchangeConfig::load)
    }

    /// As [`Config::load`], but an error in what only the exchange's next day reads is given to `warn`. It stops nothing today.
    pub fn load_for_today(path: &Path, warn: impl FnOnce(String)) -> Result<Config, ConfigError> {
        Config::load_with(path, |path| {
            ExchangeConfig::load(path).or_else(|error| {
                let Some(partial) = ExchangeConfig::load_for_commands(path) else {
                    return Err(error);
                };
                warn(format!("the next day does not begin until this is corrected:\n{error}"));
                Ok(partial)
            })
        })
    }

    fn load_with(
        path: &Path,
        exchange: impl FnOnce(&Path) -> Result<ExchangeConfig, ConfigError>,
    ) -> Result<Config, ConfigError> {
        if path == Path::new(DEFAULT_PATH) && path.symlink_metadata().is_err() {
            let example = Config::parse(path, ExchangeConfig::parse(path, EXAMPLE)?, EXAMPLE)?;
            return Ok(Config { operate: Some(PRACTICE_OPERATE), is_practice: true, ..example });
        }
        let text = serve::read_text(path)?;
        let values = serve::values_of(path, &text)?;
        let exchange = match values.contains_key("feed") {
            true => exchange(path)?,
            false => check_mode(path).and_then(|()| serve::exchange_part(path, values))?,
        };
        let config = Config::parse(path, exchange, &text)?;
        let faults = config.published_secrets();
        if faults.is_empty() { Ok(config) } else { Err(ConfigError { path: path.into(), faults }) }
    }

    /// [`Config::load_for_today`] for a running process. A file without any value is an error then: an editor may be writing it.
    pub fn reload(path: &Path) -> Result<Config, ConfigError> {
        match serve::read_text(path).and_then(|text| serve::values_of(path, &text)) {
            Ok(values) if values.is_empty() => Err(ConfigError::of_file(path, "is empty".into())),
            _ => Config::load_for_today(path, |text| tracing::warn!("reload: {text}")),
        }
    }

    /// Gives the accounts that have a number the letters that they have in `roster`. By `history` a former number still means its
    /// account. An API key gets its account's present number. True if a key changes.
    pub fn follow(&mut self, roster: &Roster, history: &NameHistory) -> bool {
        let mut known = Register::default();
        known.numbers = roster.numbers.clone();
        known.history = history.at_close(roster);
        // The symbols stay as they are.
        known.history.rows.clear();
        if let Cow::Owned(named) =
            self.exchange.named_as(&known, |name| roster.account(name).is_some())
        {
            self.exchange = named;
        }
        let mut has_changed = false;
        for key in &mut self.keys {
            let Some(number) = key.number else { continue };
            let had_it = |of: &FormerName| {
                (of.account, of.number, of.firm) == (key.account, number, key.firm)
            };
            let name = match history.former_names.iter().any(had_it) {
                true => Some(key.account),
                false => self.exchange.register().numbers.name(number),
            };
            let Some(name) = name else { continue };
            let now = (name, roster.numbers.number(name).or(key.number));
            has_changed |= (key.account, key.number) != now;
            (key.account, key.number) = now;
        }
        has_changed
    }

    /// Checks the `[serve]` of a text whose other tables are `exchange`.
    pub fn parse(path: &Path, exchange: ExchangeConfig, text: &str) -> Result<Config, ConfigError> {
        let mut faults = Vec::new();
        let values = serve::values_of(path, text)?;
        // `rialto feed` reads these two, so the exchange's program has their readers.
        let feeds = LevelConfig::of_values(path, values.clone(), &exchange.feed);
        let feeds = feeds.map_err(|error| faults.extend(error.faults)).ok();
        let snapshots = SnapshotsConfig::of_values(path, values.clone(), &exchange.feed);
        let snapshots = snapshots.map_err(|error| faults.extend(error.faults)).ok();
        let beside = feeds.zip(snapshots);
        match read(path, exchange, serve::table(values), beside, &mut faults) {
            Some(config) if faults.is_empty() => Ok(config),
            _ => Err(ConfigError { path: path.into(), faults }.with_included_files(text)),
        }
    }
}

/// A file for the services only holds secrets. Its group may read it, so that the services' user need not own it.
fn check_mode(path: &Path) -> Result<(), ConfigError> {
    let mode = path.metadata().map_or(0, |meta| meta.mode() & 0o777);
    if mode & 0o027 == 0 {
        return Ok(());
    }
    let allowed = format!(
        "must be for its owner and readers of its group, as it holds keys (mode is {mode:03o}); run: chmod 640 {}",
        path.display()
    );
    Err(ConfigError::of_file(path, allowed))
}

/// Unlike the exchange's addresses, these may be IPv6, and port 0 means any free port.
fn address(s: &mut Section, key: &'static str) -> Option<SocketAddr> {
    let allowed = "must be an address and port such as \"127.0.0.1:8080\" or \"[::1]:8080\"";
    s.optional(key, allowed, |text| text.parse().ok())
}

/// A site as browsers write it into the header `Origin`: without a `/` at its end, and without its scheme's usual port.
fn origin(text: &str) -> Option<String> {
    if text == "*" {
        return Some(text.into());
    }
    let text = text.to_ascii_lowercase();
    let (scheme, site) = text.strip_suffix('/').unwrap_or(&text).split_once("://")?;
    let usual_port = match scheme {
        "http" => ":80",
        "https" => ":443",
        _ => return None,
    };
    let site = site.strip_suffix(usual_port).unwrap_or(site);
    let plain = |b: u8| b.is_ascii_alphanumeric() || b"-._:[]".contains(&b);
    (!site.is_empty() && site.bytes().all(plain)).then(|| format!("{scheme}://{site}"))
}

/// Without a `/` at its end; empty = none. Requests without the prefix are answered too, so it must differ from the API's.
fn prefix(text: &str) -> Option<String> {
    let plain = |b: u8| b.is_ascii_alphanumeric() || b"-._~".contains(&b);
    let is_name = |part: &str| !part.trim_matches('.').is_empty() && part.bytes().all(plain);
    match text.trim_matches('/') {
        "" => Some(String::new()),
        path if matches!(path.split('/').next(), Some("v1" | "v2")) => None,
        path => path.split('/').all(is_name).then(|| format!("/{path}")),
    }
}

fn read(
    path: &Path,
    exchange: ExchangeConfig,
    table: Table,
    beside: Option<([LevelConfig; 3], SnapshotsConfig)>,
    faults: &mut Vec<Fault>,
) -> Option<Config> {
    let file = |text: &str| serve::path(path, text);
    let mut s = Section::new("serve", table);
    let public = address(&mut s, "public").unwrap_or(SERVE_PUBLIC.into());
    let trade = address(&mut s, "trade").unwrap_or(SERVE_TRADE.into());
    if overlap(public, trade) {
        s.fault("trade", Some(trade.to_string()), "must differ from serve.public");
    }
    let metrics = address(&mut s, "metrics");
    if let Some(metrics) = metrics
        && (overlap(metrics, public) || overlap(metrics, trade))
    {
        let allowed = "must differ from serve.public and serve.trade: it is for operators alone";
        s.fault("metrics", Some(metrics.to_string()), allowed);
    }
    let certificate = s.optional("tls_certificate", "must name a PEM file", file);
    let key = s.optional("tls_key", "must name a PEM file", file);
    let tls = match (certificate, key) {
        (Some(certificate), Some(key)) => Some(TlsConfig { certificate, key }),
        (None, None) => None,
        (Some(_), None) => {
            s.fault("tls_key", None, "is missing: tls_certificate needs its key");
            None
        }
        (None, Some(_)) => {
            s.fault("tls_certificate", None, "is missing: tls_key needs its certificate");
            None
        }
    };
    if tls.is_none() && !trade.ip().is_loopback() {
        s.fault(
            "trade",
            Some(trade.to_string()),
            "takes orders without TLS, which is allowed on loopback only: set tls_certificate and \
             tls_key, or listen on 127.0.0.1 behind a proxy that has them",
        );
    }
    let operate = address(&mut s, "operate");
    if let Some(operate) = operate {
        if [public, trade].into_iter().chain(metrics).any(|other| overlap(operate, other)) {
            let allowed = "must differ from serve.public, serve.trade and serve.metrics";
            s.fault("operate", Some(operate.to_string()), allowed);
        } else if tls.is_none() && !operate.ip().is_loopback() {
            let allowed = "takes acts without TLS, which is allowed on loopback only: set tls_certificate and \
                           tls_key, or listen on 127.0.0.1 behind a proxy that has them";
            s.fault("operate", Some(operate.to_string()), allowed);
        }
    }
    let data = serve::data(&mut s, path);
    if let Some(data) = data.as_ref().filter(|data| data.starts_with(&exchange.data)) {
        let allowed = "must not lie in the exchange's data directory (venue.data)";
        s.fault("data", Some(data.display().to_string()), allowed);
    }
    let store = s.flag("store", true);
    let clickhouse = clickhouse::read(&mut s, path, store);
    let back_office = back_office::read(&mut s);
    let regulation = regulation::read(&mut s);
    let allowed = "must be a list of addresses or networks such as [\"10.0.0.7\", \"10.1.0.0/16\"]";
    let allow = s.some_or_absent("allow", allowed, parse_network);
    let [block, proxies] = ["block", "proxies"].map(|key| s.list(key, allowed, parse_network));
    let allowed =
        "must be a list of sites without a path such as [\"https://news.example\"], or [\"*\"]";
    let origins = s.list("origins", allowed, origin);
    let allowed = "must be a path such as \"/rialto\", of letters, digits and `-._~`, that does not begin with /v1 or /v2";
    let prefix = s.optional("prefix", allowed, prefix).filter(|prefix| !prefix.is_empty());
    let mut limit = |key, default, unit| s.number_or(key, default, 1..=1_000_000, unit);
    let limits = Limits {
        requests_per_second: limit("requests_per_second", 100, "requests"),
        connections_per_address: limit("connections_per_address", 256, "connections"),
        connections_max: limit("connections_max", 12_000, "connections"),
    };
    let has_public_level = s.has("public_level");
    let subscribers =
        entitlement::read(&mut s, "public_level", "public_delayed", Entitlement::default());
    let level = if has_public_level { subscribers.level } else { DataLevel::Best };
    let everybody = Entitlement { level, ..subscribers };
    let delay_seconds = s.number_or("delay_seconds", 900, 1..=86_400, "seconds");
    let desk = s.optional("desk", "must be a text", |text| Some(text.into()));
    let allowed = "must be \"daily\" (after the day has ended), \"live\" or \"off\"";
    let reports = s.optional("reports", allowed, Reports::of).unwrap_or(Reports::Daily);
    let allowed = "must be \"leader\" (while this host's node leads), \"always\" or \"never\"";
    let active = s.optional("active", allowed, Active::of).unwrap_or_default();
    let gateways = match address(&mut s, "gateway") {
        Some(gateway) => vec![gateway],
        None => exchange.gateways().into_iter().map(SocketAddr::V4).collect(),
    };
    let firms = read_firms(&mut s, &exchange);
    let keys = read_keys(&mut s, &exchange, subscribers);
    check_sessions(&mut s, &firms, &keys);
    let postgres = postgres::read(&mut s, path, faults);
    let taken = [public, trade].into_iter().chain(metrics).chain(operate).collect();
    let tcp = logins::read(&mut s, &exchange, tls.is_some(), taken);
    // Their own readers have checked them.
    s.take("feeds");
    s.take("snapshots");
    s.finish(faults);
    let (feeds, snapshots) = beside?;
    Some(Config {
        exchange,
        public,
        trade,
        metrics,
        operate,
        is_practice: false,
        tls,
        data: data?,
        store,
        clickhouse,
        back_office,
        regulation,
        allow,
        block,
        proxies,
        origins,
        prefix,
        limits,
        everybody,
        subscribers,
        delay_seconds,
        feeds: feeds.into(),
        gateways,
        active,
        firms,
        tcp,
        keys,
        desk,
        reports,
        postgres,
        snapshots,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::os::unix::fs::PermissionsExt;

    /// The example with this `[serve]`.
    pub(super) fn parse(serve: &str) -> Result<Config, String> {
        let path = Path::new("here/rialto.toml");
        let text = format!("{EXAMPLE}\n{serve}");
        let exchange =
            ExchangeConfig::parse(path, &text).expect("the exchange leaves [serve] alone");
        Config::parse(path, exchange, &text).map_err(|error| error.to_string())
    }

    /// Every key that is read stands in the reference, and that has no other.
    #[test]
    fn the_page_has_the_keys_that_are_read() {
        let page = include_str!("../../docs/configuration.md");
        let mut documented = std::collections::BTreeMap::<String, Vec<&str>>::new();
        let (mut heading, mut table) = ("", String::new());
        for line in page.lines() {
            if let Some(head) = line.strip_prefix("## ") {
                (heading, table) = (head, head.into());
            } else if let Some(inner) = line.strip_prefix("| key of `") {
                table = heading.replace(']', &format!(".{}]", inner.split('`').next().unwrap()));
            } else if let Some(row) = line.strip_prefix("| `").filter(|_| table.contains("[serve"))
            {
                documented.entry(table.clone()).or_default().extend(row.split('`').next());
            }
        }
        let name = |table: &str| table.trim_matches(['[', ']']).to_string();
        for (table, keys) in &documented {
            // The reader lists its keys when it finds one that it does not know.
            let told = parse(&format!("{table}\nnokey = 1")).err().unwrap();
            let known = told
                .split("the known keys are: ")
                .nth(1)
                .unwrap_or_else(|| panic!("{table}: {told}"));
            let has_table = |key: &&str| {
                documented.keys().any(|other| name(other) == format!("{}.{key}", name(table)))
            };
            let mut read = Vec::from_iter(
                known.lines().next().unwrap().split(", ").filter(|key| !has_table(key)),
            );
            let mut keys = Vec::from_iter(keys.iter().copied().filter(|key| !has_table(key)));
            read.sort_unstable();
            keys.sort_unstable();
            assert_eq!(read, keys, "{table}");
        }
        assert!(documented.contains_key("[serve]"));
    }

    #[test]
    fn the_example_without_serve_has_the_defaults() {
        let config = parse("").unwrap();
        assert_eq!(config.public.to_string(), "127.0.0.1:8080");
        assert_eq!(config.gateways, ["127.0.0.1:9001".parse().unwrap()]);
        assert_eq!(config.data, Path::new("here/serve"));
        assert!(config.firms.is_empty() && config.keys.is_empty());
    }

    #[test]
    fn orders_go_to_all_members_unless_a_gateway_is_named() {
        let key = format!("key = \"{}\"", "05".repeat(32));
        let mut text = EXAMPLE.replace("[gateway]", &format!("[gateway]\n{key}"));
        text = text.replace("127.0.0.1:0", "127.0.0.1:3");
        text += &format!("[cluster]\nnode = 1\n{key}\nvoters = [1, 2]\n");
        for id in 1..=2 {
            text += &format!("[[cluster.member]]\nid = {id}\nadmin = \"127.0.0.{id}:3\"\n");
            for (name, port) in [("raft", 1), ("peer", 2), ("gateway", 9_001), ("repair", 9_103)] {
                text += &format!("{name} = \"127.0.0.{id}:{port}\"\n");
            }
        }
        let gateways = |text: &str| {
            let path = Path::new("rialto.toml");
            let config = Config::parse(path, ExchangeConfig::parse(path, text).unwrap(), text);
            format!("{:?}", config.unwrap().gateways)
        };
        assert_eq!(gateways(&text), "[127.0.0.1:9001, 127.0.0.2:9001]");
        assert_eq!(gateways(&format!("{text}[serve]\ngateway = \"10.0.0.1:1\"")), "[10.0.0.1:1]");
    }

    #[test]
    fn active_has_three_values() {
        let active = |value: &str| parse(&format!("[serve]\nactive = {value}")).map(|c| c.active);
        assert_eq!(parse("").unwrap().active, Active::Leader);
        assert_eq!(
            (active("'always'"), active("'never'")),
            (Ok(Active::Always), Ok(Active::Never))
        );
        assert!(active("true").unwrap_err().contains("serve.active = true: must be \"leader\""));
    }

    /// What users copy from the manual starts.
    #[test]
    fn the_manual_shows_a_good_table() {
        let page = include_str!("../../docs/api.md");
        let (_, block) = page.split_once("```toml\n").unwrap();
        let config = parse(block.split_once("```").unwrap().0).unwrap();
        assert_eq!(config.desk.as_deref(), Some("+1 555 0100"));
        let default = parse("").unwrap();
        assert_eq!(config.limits, default.limits);
        let entitled = |config: &Config| (config.everybody, config.delay_seconds);
        assert_eq!(entitled(&config), entitled(&default));
        for level in DataLevel::ALL {
            assert!(page.contains(&format!("| `{}` |", level.text())), "{level:?}");
        }
    }

    #[test]
    fn a_key_sees_what_subscribers_see_unless_its_table_says_more() {
        let key = |more: &str| {
            format!(
                "[[serve.key]]\nid = \"a{}\"\naccount = \"A001\"\nrole = \"market\"\n\
                 secret = \"MDEyMzQ1Njc4OWFiY2RlZg==\"\n{more}\n",
                more.len()
            )
        };
        let entitled = |level, delayed| Entitlement { level, delayed };
        let open = parse(&key("")).unwrap();
        let all = entitled(DataLevel::Orders, false);
        assert_eq!((open.subscribers, open.keys[0].entitled), (all, all));
        assert_eq!(open.everybody, entitled(DataLevel::Best, false));
        assert_eq!(parse("[serve]\npublic_level = \"L3\"").unwrap().everybody, all);
        let public = "[serve]\npublic_level = \"L2-5\"\npublic_delayed = true\n";
        let more = [key(""), key("level = \"L3\""), key("level = \"L2\"\ndelayed = false")];
        let config = parse(&format!("{public}{}", more.concat())).unwrap();
        let found: Vec<Entitlement> = config.keys.iter().map(|key| key.entitled).collect();
        assert_eq!([config.everybody, config.subscribers], [entitled(DataLevel::Five, true); 2]);
        assert_eq!(
            found,
            [
                entitled(DataLevel::Five, true),
                entitled(DataLevel::Orders, true),
                entitled(DataLevel::Levels, false),
            ]
        );
        let faults = parse("[serve]\npublic_level = \"all\"\ndelay_seconds = 0").err().unwrap();
        assert!(faults.contains("serve.public_level") && faults.contains("L2-10"), "{faults}");
        assert!(faults.contains("serve.delay_seconds"), "{faults}");
    }

    #[test]
    fn listeners_that_share_a_port_are_refused() {
        let faults = |metrics: &str| {
            parse(&format!("[serve]\npublic = \"0.0.0.0:80\"\nmetrics = \"{metrics}\"")).err()
        };
        assert!(faults("127.0.0.1:80").unwrap().contains("serve.metrics"));
        assert!(faults("127.0.0.1:8081").unwrap().contains("serve.metrics"));
        assert_eq!(faults("127.0.0.2:8081"), None);
        assert_eq!(faults("127.0.0.1:0"), None);
        assert!(faults("[::]:80").unwrap().contains("serve.metrics"));
        assert_eq!(faults("[::1]:80"), None);
    }

    #[test]
    fn the_operators_address_is_their_own_and_needs_tls_beyond_loopback() {
        let read = |keys: &str| parse(&format!("[serve]\n{keys}")).map(|config| config.operate);
        assert_eq!(read(""), Ok(None));
        assert_eq!(read("operate = '[::1]:80'"), Ok("[::1]:80".parse().ok()));
        assert!(read("operate = '127.0.0.1:8081'").unwrap_err().contains("must differ"));
        assert!(read("operate = '10.0.0.1:80'").unwrap_err().contains("without TLS"));
        assert!(read("operate = '10.0.0.1:80'\ntls_certificate = 'a'\ntls_key = 'b'").is_ok());
    }

    #[test]
    fn everything_is_read() {
        let config = parse(
            "[serve]\npublic = \"0.0.0.0:80\"\nallow = [\"10.0.0.0/8\"]\nrequests_per_second = 7\n\
             [[serve.firm]]\nuser = \"ALFA02\"\n[[serve.key]]\nid = \"alfa-1\"\naccount = \"A001\"\n\
             role = \"trade\"\nsecret = \"MDEyMzQ1Njc4OWFiY2RlZg==\"",
        );
        let config = config.unwrap();
        assert_eq!(config.firms[0].key, [2; 32]);
        assert_eq!(config.keys[0].secret, b"0123456789abcdef");
        assert_eq!((config.keys[0].role, config.limits.requests_per_second), (Role::Trade, 7));
    }

    #[test]
    fn whole_numbers_have_the_forms_of_the_other_tables() {
        let text = |form: &str| {
            format!(
                "[serve]\nrequests_per_second = {form}\nconnections_per_address = {form}\nconnections_max = {form}\n\
                 delay_seconds = {form}\nsnapshots.joiners_max = {form}"
            )
        };
        for form in ["1000", "1_000", "0x3e8", "+1000", "\"1000\"", "1000.0", "1e3", "'1_000'"] {
            let Config { limits, delay_seconds, snapshots, .. } = parse(&text(form)).unwrap();
            let Limits { requests_per_second: a, connections_per_address: b, connections_max: c } =
                limits;
            assert_eq!([a, b, c, delay_seconds, snapshots.joiners_max], [1_000; 5], "{form}");
        }
        for bad in ["1.5", "-1", "\"1,000\"", "true", "99999999999999999999"] {
            let faults = parse(&text(bad)).err().unwrap();
            assert_eq!(
                faults.matches(&format!(" = {bad}: must be a whole number")).count(),
                5,
                "{faults}"
            );
        }
    }

    #[test]
    fn paths_have_the_forms_of_the_other_tables_and_keep_what_was_stored() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("rialto.toml");
        let is_read_as = |form: &str, meant: PathBuf| {
            let text =
                format!("[serve]\ndata = '{form}'\ntls_certificate = '{form}'\ntls_key = '{form}'");
            let exchange = ExchangeConfig::parse(&path, EXAMPLE).unwrap();
            let Config { data, tls, .. } = Config::parse(&path, exchange, &text).unwrap();
            let TlsConfig { certificate, key } = tls.unwrap();
            assert_eq!([&data, &certificate, &key], [&meant; 3], "{form}");
        };
        is_read_as("/srv/own", "/srv/own".into());
        is_read_as("own", dir.path().join("own"));
        is_read_as("~own", dir.path().join("~own"));
        if let Some(home) = std::env::var_os("HOME").filter(|home| !home.is_empty()) {
            is_read_as("~/own", Path::new(&home).join("own"));
        }
        std::fs::create_dir_all(dir.path().join("~/own")).unwrap();
        is_read_as("~/own", dir.path().join("~/own"));
    }

    #[test]
    fn sites_and_prefixes_are_read_as_browsers_send_them() {
        let text = "[serve]\nprefix = 'a/b/'\norigins = ['HTTPS://News.example:443/', 'http://[::1]:81', '*']";
        let config = parse(text).unwrap();
        assert_eq!(config.origins, ["https://news.example", "http://[::1]:81", "*"]);
        assert_eq!(config.prefix.as_deref(), Some("/a/b"));
        assert_eq!(parse("[serve]\nprefix = '/'").unwrap().prefix, None);
        for bad in ["news.example", "https://news.example/a", "https://*.example", "null"] {
            assert!(parse(&format!("[serve]\norigins = ['{bad}']")).is_err(), "{bad}");
        }
        for bad in ["/v1", "/a//b", "/a/../b", "/a b", "https://a.example/b"] {
            assert!(parse(&format!("[serve]\nprefix = '{bad}'")).is_err(), "{bad}");
        }
    }

    #[test]
    fn addresses_and_networks_may_be_ipv6() {
        let text = "[serve]\npublic = '[::]:0'\nblock = ['2001:db8::/32']";
        let config = parse(text).unwrap();
        assert_eq!((config.public.to_string().as_str(), config.allow.len()), ("[::]:0", 0));
        assert!(config.block[0].contains(&"2001:db8::1".parse::<std::net::IpAddr>().unwrap()));
    }

    #[test]
    fn an_empty_list_of_allowed_networks_is_refused() {
        let told = parse("[serve]\nallow = []").err().unwrap().to_string();
        assert!(told.contains("serve.allow = []: must be a list of addresses"), "{told}");
    }

    /// The package's file, as it comes and with all that it shows.
    #[test]
    fn a_file_for_the_services_alone() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("serve.toml");
        let load = |text: &str, mode| {
            std::fs::write(&path, text).unwrap();
            std::fs::set_permissions(&path, PermissionsExt::from_mode(mode)).unwrap();
            Config::load(&path)
        };
        let text = include_str!("../../sysconfig/serve/serve.toml");
        let config = load(text, 0o640).unwrap();
        assert_eq!(config.exchange.data, Path::new("/var/lib/rialto"));
        assert_eq!(config.metrics.unwrap().to_string(), "127.0.0.1:9105");
        assert!(config.keys.is_empty() && config.exchange.accounts.is_empty());
        let lines = text.lines().map(|line| line.strip_prefix("#  ").unwrap_or(line));
        let with_secrets = (lines.collect::<Vec<_>>().join("\n"))
            .replace("<as in rialto.toml>", &format!("{:064}", 1))
            .replace("<as in its session>", &format!("{:064}", 2))
            .replace("<openssl rand -base64 32>", &"A".repeat(24))
            .replace("<openssl rand -hex 16>", "x");
        let config = load(&with_secrets, 0o600).unwrap();
        assert_eq!((config.keys.len(), config.firms.len()), (1, 1));
        assert_eq!(config.exchange.accounts.len(), 1);
        assert!(config.exchange.symbols.is_empty() && config.exchange.firms.len() == 1);
        // No table is required. The addresses are then those of the example.
        let (least, example) = (load("", 0o600).unwrap(), parse("").unwrap());
        assert_eq!((least.gateways, least.feeds), (example.gateways, example.feeds));
        assert_eq!(least.snapshots.listen, example.snapshots.listen);
        let refused = load(text, 0o644).err().unwrap().to_string();
        assert!(refused.contains("chmod 640"), "{refused}");
    }

    #[test]
    fn all_faults_are_told_at_once_and_no_secret() {
        let faults = parse(
            "[serve]\npublic = \"nowhere\"\ntrade = \"0.0.0.0:8081\"\ndata = \"data/serve\"\ncolour = 1\n\
             block = [\"10.0.0.0/99\"]\n[[serve.firm]]\nuser = \"NOBODY\"\n[[serve.key]]\nid = \"a b\"\n\
             secret = \"c2hvcnQ=\"\naccount = \"X\"\nrole = \"god\"",
        );
        let faults = faults.err().unwrap();
        for key in [
            "serve.public",
            "serve.trade",
            "serve.data",
            "serve.colour",
            "serve.block",
            "serve.firm[0].user",
            "serve.key[0].id",
            "serve.key[0].secret",
            "serve.key[0].account",
            "serve.key[0].role",
        ] {
            assert_eq!(faults.matches(key).count(), 1, "{key} in:\n{faults}");
        }
        assert!(!faults.contains("c2hvcnQ"), "{faults}");
        let faults = parse("[serve]\nkey = ['c2hvcnQ=']").err().unwrap();
        assert_eq!(faults, "here/rialto.toml: serve.key = string: must be tables [[serve.key]]");
        assert!(parse("[[serve.key]]").err().unwrap().contains("serve.key[0].secret: is missing"));
    }
}
