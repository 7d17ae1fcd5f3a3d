//! `[serve.snapshots]`: where subscribers who join late get the current books.
//!
//! The program rialto-serve gives them, and `rialto feed` takes them: both read the same table here. The exchange itself
//! does not use it.

use super::ports::{UsedPorts, overlap};
use super::serve::sub_table;
use super::table::{Fault, Section};
use super::value::Table;
use super::{ConfigError, FeedConfig};
use ipnet::Ipv4Net;
use rialto_base::types::{Alpha, User};
use std::net::SocketAddrV4;
use std::path::Path;
use subtle::{Choice, ConstantTimeEq};

/// A joiner's name and password.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct SnapshotUser {
    /// Name, as the SoupBinTCP login has it.
    pub name: User,
    /// Password.
    pub password: Alpha<10>,
}

/// A checked table.
#[derive(Clone, PartialEq, Eq)]
pub struct SnapshotsConfig {
    /// Address of the server.
    pub listen: SocketAddrV4,
    /// The file names that address, so the server must have it.
    pub is_named: bool,
    /// Address at which the order feed itself is served over TCP, to the same subscribers. `None` = nowhere.
    pub feed_listen: Option<SocketAddrV4>,
    /// Networks that may join; empty = those of the exchange's feed.
    pub allow: Vec<Ipv4Net>,
    /// Joiners at once; 0 = there is no server.
    pub joiners_max: u32,
    /// Joiners at once from one address.
    pub joiners_per_address: u32,
    /// Time for a snapshot and its end, from the login on, s.
    pub seconds_max: u32,
    /// Who may join; empty = anybody.
    pub users: Vec<SnapshotUser>,
}

impl SnapshotsConfig {
    /// Reads the table out of a configuration whose `[feed]` is `feed`; `path` is only named in faults.
    pub fn of_values(
        path: &Path,
        values: Table,
        feed: &FeedConfig,
    ) -> Result<SnapshotsConfig, ConfigError> {
        let mut faults = Vec::new();
        let mut used = UsedPorts::new(&values, feed);
        let table = sub_table(values, "snapshots", &mut faults);
        let section = Section::new("serve.snapshots", table);
        let config = read(section, feed, &mut used, &mut faults);
        match faults.is_empty() {
            true => Ok(config),
            false => Err(ConfigError { path: path.into(), faults }),
        }
    }

    /// The same of a text.
    #[cfg(feature = "cli")]
    pub fn parse(
        path: &Path,
        text: &str,
        feed: &FeedConfig,
    ) -> Result<SnapshotsConfig, ConfigError> {
        SnapshotsConfig::of_values(path, super::file::values_of(path, text)?, feed)
    }

    /// Where subscribers of this host's configuration ask: a server that listens on all addresses is asked at that of
    /// the repair service.
    pub fn server_address(&self, feed: &FeedConfig) -> SocketAddrV4 {
        match self.listen.ip().is_unspecified() {
            true => SocketAddrV4::new(*feed.repair_address().ip(), self.listen.port()),
            false => self.listen,
        }
    }

    /// True when these may join. Upper and lower case are equal, as the standard has it. Constant time.
    pub fn knows(&self, name: &User, password: &Alpha<10>) -> bool {
        let is_same = |own: &[u8], given: &[u8]| {
            own.to_ascii_lowercase()[..].ct_eq(&given.to_ascii_lowercase())
        };
        let found = self.users.iter().fold(Choice::from(0u8), |found, user| {
            found | (is_same(&user.name.0, &name.0) & is_same(&user.password.0, &password.0))
        });
        self.users.is_empty() || bool::from(found)
    }
}

/// Other listeners of the services: the exchange has none for TCP.
const LISTENERS: [&str; 3] = ["serve.public", "serve.trade", "serve.metrics"];

fn read(
    mut s: Section,
    feed: &FeedConfig,
    used: &mut UsedPorts,
    faults: &mut Vec<Fault>,
) -> SnapshotsConfig {
    // TCP beside the repair server.
    let port = match feed.repair.port() {
        0 => 0,
        port => port.checked_add(1).unwrap_or(port - 1),
    };
    let beside = SocketAddrV4::new(*feed.repair.ip(), port);
    let is_named = s.has("listen");
    let default = if is_named { beside } else { used.choose(beside) };
    let named = s.host_address("listen", Some(default));
    let listen = named.unwrap_or(default);
    let allow = s.networks_or_any("allow");
    let joiners_max = s.number_or("joiners_max", 64, 0..=10_000, "joiners");
    let joiners_per_address = s.number_or("joiners_per_address", 32, 1..=10_000, "joiners");
    let seconds_max = s.number_or("seconds_max", 30, 1..=3_600, "seconds");
    let feed_listen = s.has("feed_listen").then(|| s.host_address("feed_listen", None)).flatten();
    for (own, named) in
        [("listen", named.filter(|_| is_named && joiners_max > 0)), ("feed_listen", feed_listen)]
    {
        let Some(named) = named else { continue };
        let snapshots = (own != "listen").then_some(("serve.snapshots.listen", listen));
        let mut others =
            LISTENERS.into_iter().filter_map(|key| Some((key, used.of(key)?))).chain(snapshots);
        if let Some((key, other)) = others.find(|(_, other)| overlap(*other, named)) {
            s.fault(
                own,
                Some(named.to_string()),
                format!("needs another port than {key}, {other}"),
            );
        }
    }
    if let Some(named) = feed_listen.filter(|_| joiners_max == 0) {
        s.fault("feed_listen", Some(named.to_string()), "needs joiners_max above 0");
    }
    let mut users = Vec::new();
    for (index, table) in s.tables("user").into_iter().enumerate() {
        let mut inner = s.inner("user", index, table);
        let name = inner.text_with("name", None, "must have 1 to 6 characters", text);
        let password = inner.password("password", "must have 1 to 10 characters", text);
        if s.end_inner(inner)
            && let (Some(name), Some(password)) = (name, password)
        {
            users.push(SnapshotUser { name, password });
        }
    }
    s.finish(faults);
    SnapshotsConfig {
        listen,
        feed_listen,
        is_named,
        allow,
        joiners_max,
        joiners_per_address,
        seconds_max,
        users,
    }
}

fn text<const N: usize>(text: &str) -> Option<Alpha<N>> {
    Alpha::new(text).filter(|alpha: &Alpha<N>| !alpha.is_blank() && !text.starts_with(' '))
}

#[cfg(all(test, feature = "cli"))]
mod tests {
    use super::*;
    use crate::config::Config;

    fn parse(snapshots: &str) -> Result<SnapshotsConfig, String> {
        let path = Path::new("x.toml");
        let example = include_str!("../../../rialto.toml");
        let exchange = Config::parse(path, example).unwrap();
        let text = format!("{example}\n{snapshots}");
        SnapshotsConfig::parse(path, &text, &exchange.feed).map_err(|error| error.to_string())
    }

    fn alpha<const N: usize>(text: &str) -> Alpha<N> {
        Alpha::new(text).unwrap()
    }

    #[test]
    fn without_a_table_it_is_beside_the_repair_server() {
        let config = parse("").unwrap();
        assert_eq!(
            (config.listen.to_string().as_str(), config.is_named),
            ("127.0.0.1:9104", false)
        );
        assert!(config.allow.is_empty());
        assert!(config.knows(&User::BLANK, &Alpha::BLANK));
    }

    #[test]
    fn it_takes_no_port_of_another_key() {
        let listen = |serve: &str| parse(serve).map(|config| config.listen.to_string());
        let free = listen("[serve]\nmetrics = \"127.0.0.1:9104\"\ntrade = \"0.0.0.0:9105\"");
        assert_eq!(free.as_deref(), Ok("127.0.0.1:9106"));
        let named = "[serve]\nmetrics = \"127.0.0.1:7\"\n[serve.snapshots]\nlisten = \"0.0.0.0:7\"";
        let told = listen(named).unwrap_err();
        assert!(
            told.contains("serve.snapshots.listen") && told.contains("serve.metrics"),
            "{told}"
        );
        assert!(listen(&format!("{named}\njoiners_max = 0")).is_ok());
    }

    #[test]
    fn only_those_who_are_listed_may_join() {
        let config = parse(
            "[serve.snapshots]\nlisten = \"0.0.0.0:7\"\nallow = [\"10.1.0.0/16\", \"10.2.0.7\"]\n\
             [[serve.snapshots.user]]\nname = \"ALFA\"\npassword = \"s3cr3t\"\n\
             [[serve.snapshots.user]]\nname = \"BRVO\"\npassword = \"other\"",
        )
        .unwrap();
        assert!(config.is_named);
        assert_eq!(config.allow, ["10.1.0.0/16".parse().unwrap(), "10.2.0.7/32".parse().unwrap()]);
        let knows = |name, password| config.knows(&alpha(name), &alpha(password));
        assert!(knows("ALFA", "s3cr3t") && knows("alfa", "S3CR3T") && knows("BRVO", "other"));
        assert!(!knows("ALFA", "other") && !knows("", "") && !knows("ALFA", "s3cr3"));
    }

    #[test]
    fn every_fault_is_told_and_no_password() {
        let told = parse(
            "[serve.snapshots]\nlisten = \"239.0.0.1:1\"\njoiners_max = 20000\ncolour = 1\nallow = [\"x\"]\n\
             [[serve.snapshots.user]]\nname = \"TOO LONG\"\npassword = \"much-too-long\"",
        );
        let told = told.err().unwrap();
        for key in ["listen", "joiners_max", "colour", "allow", "user[0].name", "user[0].password"]
        {
            assert_eq!(told.matches(&format!("snapshots.{key}")).count(), 1, "{key} in:\n{told}");
        }
        assert!(!told.contains("much-too"), "{told}");
    }
}
