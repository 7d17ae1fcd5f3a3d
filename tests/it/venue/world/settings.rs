//! The builder of the tests' configurations.
//!
//! It writes TOML, which the product's parser reads. So a misspelled key fails the test, and the same settings serve a
//! venue in memory and a process. Keys without a method have a path: `venue.open`, or `account[A00].cash` in a list.

use rialto_base::types::hex;
use rialto_control::config::{AgentName, Config};
use std::collections::BTreeMap;
use std::fmt;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::path::Path;

pub const GATEWAY: SocketAddrV4 = SocketAddrV4::new(host(1), 9_000);
pub const REPAIR: SocketAddrV4 = SocketAddrV4::new(host(1), 9_100);
pub const ADMIN: SocketAddrV4 = SocketAddrV4::new(host(1), 9_003);
pub const GROUP_A: SocketAddrV4 = SocketAddrV4::new(Ipv4Addr::new(239, 1, 1, 1), 26_400);
pub const GROUP_B: SocketAddrV4 = SocketAddrV4::new(Ipv4Addr::new(239, 1, 1, 2), 26_400);
pub const RAFT_PORT: u16 = 9_150;
pub const PEER_PORT: u16 = 9_151;
pub const CLUSTER_KEY: [u8; 32] = [6; 32];

/// The address of machine `id` on the network in memory. A venue of one machine is on machine 1.
pub const fn host(id: u8) -> Ipv4Addr {
    Ipv4Addr::new(10, 0, 0, id)
}

/// The key of the session in `slot`, from 0 to 254.
pub fn key(slot: usize) -> [u8; 32] {
    [slot as u8 + 1; 32]
}

/// A configuration that has not been checked. It prints as TOML. The default is an empty file.
#[derive(Clone, Default)]
pub struct Settings {
    tables: Vec<Table>,
}

#[derive(Clone)]
struct Table {
    /// `venue`, or `account[A00]`.
    path: String,
    /// Values as TOML, by key.
    values: BTreeMap<String, String>,
}

impl Settings {
    /// A small venue for the network in memory and a simulated disk. It is always open, and has no symbols or members yet.
    pub fn small() -> Settings {
        Settings::default()
            .set("venue.name", "RIALTO")
            .set("venue.data", "data")
            .set("venue.hot", "/memory/hot")
            .set("venue.test_keys", true)
            .set("capacity.orders_max", 20_000)
            .set("capacity.segment_mib", 1)
            .set("capacity.hot_segments_max", 8)
            .on_host(1)
            .set("feed.a", GROUP_A)
            .set("feed.b", GROUP_B)
    }

    /// A small venue with AAPL, MSFT and `members` rich members. The first is firm F00, with account A00 and user FIRM00.
    pub fn market(members: usize) -> Settings {
        let mut settings = Settings::small().symbol("AAPL").symbol("MSFT");
        for slot in 0..members {
            let [firm, account, user] = ["F", "A", "FIRM"].map(|name| format!("{name}{slot:02}"));
            settings = settings
                .member(&firm, &account, &user)
                .funds(&account, "10000000000.00", 100_000_000)
                .unthrottled(&user);
        }
        settings
    }

    /// Puts the hot tier beside the configuration file, on whatever file system that is.
    pub fn on_real_files(self) -> Settings {
        self.set("venue.hot", "hot").set("venue.degraded", true)
    }

    fn on_host(self, id: u8) -> Settings {
        self.set("gateway.listen", SocketAddrV4::new(host(id), GATEWAY.port()))
            .set("feed.repair", SocketAddrV4::new(host(id), REPAIR.port()))
            .set("feed.interface", host(id))
    }

    pub fn symbol(self, name: &str) -> Settings {
        self.row("symbol", name, &[("name", &name)])
    }

    pub fn firm(self, name: &str) -> Settings {
        self.row("firm", name, &[("name", &name)])
    }

    /// Adds an account that holds nothing.
    pub fn account(self, name: &str, firm: &str) -> Settings {
        self.row("account", name, &[("name", &name), ("firm", &firm)])
    }

    /// Gives an account `cash`, such as "10.00", and `shares` of every symbol.
    pub fn funds(self, account: &str, cash: &str, shares: i64) -> Settings {
        self.set(&format!("account[{account}].cash"), cash)
            .set(&format!("account[{account}].shares"), shares)
    }

    /// Adds a firm with one account and one session. The session has the [`key`] of its slot.
    pub fn member(self, firm: &str, account: &str, user: &str) -> Settings {
        let slot = self.tables.iter().filter(|table| table.list() == Some("session")).count();
        self.firm(firm).account(account, firm).session(firm, account, user, key(slot))
    }

    /// Adds a session that may log in from the network of `feed.interface`, so set that first.
    pub fn session(self, firm: &str, account: &str, user: &str, key: impl Value) -> Settings {
        let interface = &self.tables[self.index("feed")].values["interface"];
        let allow =
            vec![if *interface == Ipv4Addr::LOCALHOST.toml() { "127.0.0.1" } else { "10.0.0.0/8" }];
        self.row(
            "session",
            user,
            &[
                ("user", &user),
                ("firm", &firm),
                ("account", &account),
                ("key", &key),
                ("allow", &allow),
            ],
        )
    }

    /// Gives a session a rate that no test reaches.
    pub fn unthrottled(self, user: &str) -> Settings {
        self.set(&format!("session[{user}].rate"), 1_000_000)
            .set(&format!("session[{user}].burst"), 100_000)
    }

    pub fn operator(self, name: &str, key: [u8; 32]) -> Settings {
        self.row("operator", name, &[("name", &name), ("key", &key)])
    }

    /// Everybody pays 0.003 a share for removing liquidity, and gets 0.002 for adding it. The difference goes to `account`.
    pub fn fees(self, account: &str) -> Settings {
        self.set("fees.account", account).row(
            "fees.schedule",
            "ALL",
            &[("name", &"ALL"), ("remove", &"0.003"), ("add", &"-0.002")],
        )
    }

    /// When the market opens and closes, as "09:30".
    pub fn market_hours(self, open: &str, close: &str) -> Settings {
        self.set("venue.open", open).set("venue.close", close)
    }

    /// When the day begins and ends, as "08:00".
    pub fn day_hours(self, begin: &str, end: &str) -> Settings {
        self.set("venue.begin", begin).set("venue.end", end)
    }

    /// Each day ends after `seconds`, and is served for one more second.
    pub fn trial_days(self, seconds: i64) -> Settings {
        self.set("venue.trial_day_seconds", seconds).set("venue.linger_seconds", 1)
    }

    /// Adds a thread with these agents, at least one.
    pub fn thread(self, agents: &[AgentName]) -> Settings {
        let names = Vec::from_iter(agents.iter().map(|agent| agent.text()));
        self.row("thread", names[0], &[("agents", &names)])
    }

    /// Makes it node `id` of a cluster of `nodes` on the network in memory. Nodes 1 to 3 vote, and the test says who leads.
    /// It needs `gateway.key`.
    pub fn node(self, id: u8, nodes: u8) -> Settings {
        let mut ports = vec![
            ("raft", RAFT_PORT),
            ("peer", PEER_PORT),
            ("gateway", GATEWAY.port()),
            ("repair", REPAIR.port()),
        ];
        let mut settings = self
            .on_host(id)
            .set("cluster.node", i64::from(id))
            .set("cluster.key", CLUSTER_KEY)
            .set("cluster.failover", "manual")
            .set("cluster.voters", vec![1, 2, 3]);
        if settings.has("admin") {
            settings = settings.set("admin.listen", SocketAddrV4::new(host(id), ADMIN.port()));
            ports.push(("admin", ADMIN.port()));
        }
        for member in 1..=nodes {
            settings =
                settings.row("cluster.member", &member.to_string(), &[("id", &i64::from(member))]);
            for (name, port) in &ports {
                let address = SocketAddrV4::new(host(member), *port);
                settings = settings.set(&format!("cluster.member[{member}].{name}"), address);
            }
        }
        settings
    }

    /// Sets the key at `path`. Adds a missing table, but panics at a missing row of a list.
    pub fn set(mut self, path: &str, value: impl Value) -> Settings {
        let (table, key) = path.rsplit_once('.').expect("a path is TABLE.KEY");
        if !self.has(table) && !table.ends_with(']') {
            self = self.table(table);
        }
        let index = self.index(table);
        self.tables[index].values.insert(key.into(), value.toml());
        self
    }

    /// Adds an empty table. Panics if it exists.
    pub fn table(mut self, path: &str) -> Settings {
        assert!(!self.has(path), "the settings have {path} already");
        self.tables.push(Table { path: path.into(), values: BTreeMap::new() });
        self
    }

    /// Appends a table to `[[list]]`. Its path is `list[label]`; the label is not written.
    pub fn row(self, list: &str, label: &str, values: &[(&str, &dyn Value)]) -> Settings {
        let mut settings = self.table(&format!("{list}[{label}]"));
        let row = settings.tables.last_mut().expect("just added");
        row.values.extend(values.iter().map(|(key, value)| (key.to_string(), value.toml())));
        settings
    }

    /// Removes a table, or a row of a list. Panics if there is none.
    pub fn without(mut self, path: &str) -> Settings {
        self.tables.remove(self.index(path));
        self
    }

    /// The configuration, as if it were read from `dir`/rialto.toml. Panics with the parser's faults.
    pub fn config(&self, dir: &Path) -> Config {
        Config::parse(&dir.join("rialto.toml"), &self.to_string())
            .unwrap_or_else(|error| panic!("{error}"))
    }

    /// Writes `dir`/rialto.toml.
    pub fn write(&self, dir: &Path) {
        std::fs::write(dir.join("rialto.toml"), self.to_string()).unwrap();
    }

    fn has(&self, path: &str) -> bool {
        self.tables.iter().any(|table| table.path == path)
    }

    fn index(&self, path: &str) -> usize {
        let index = self.tables.iter().position(|table| table.path == path);
        index.unwrap_or_else(|| panic!("the settings have no {path}"))
    }
}

impl Table {
    /// The list of which it is a row.
    fn list(&self) -> Option<&str> {
        self.path.split_once('[').map(|(list, _)| list)
    }
}

impl fmt::Display for Settings {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        for table in &self.tables {
            match table.list() {
                Some(list) => writeln!(out, "[[{list}]]")?,
                None => writeln!(out, "[{}]", table.path)?,
            }
            for (key, value) in &table.values {
                writeln!(out, "{key} = {value}")?;
            }
        }
        Ok(())
    }
}

/// What a key can be set to.
pub trait Value {
    /// The right side of `key = value`.
    fn toml(&self) -> String;
}

macro_rules! written_as {
    ($format:literal: $($kind:ty),*) => {$(
        impl Value for $kind {
            fn toml(&self) -> String {
                format!($format, self)
            }
        }
    )*};
}

written_as!("{:?}": bool, i64, &str, String, Vec<i64>, Vec<&str>, Vec<String>);
written_as!("\"{}\"": Ipv4Addr, SocketAddrV4);

/// A secret key.
impl Value for [u8; 32] {
    fn toml(&self) -> String {
        hex(self).toml()
    }
}
