//! Ports that a configuration uses, so that the addresses which the services choose by themselves are free.
//!
//! Consumes the values of a whole file; produces addresses. The same file always gives the same ones: rialto-serve and
//! `rialto feed` each choose for themselves.

use super::FeedConfig;
use super::value::{Table, Value};
use std::net::{IpAddr, Ipv4Addr, SocketAddr, SocketAddrV4};

/// Where rialto-serve shows the market unless `serve.public` says otherwise.
pub const SERVE_PUBLIC: SocketAddrV4 = SocketAddrV4::new(Ipv4Addr::LOCALHOST, 8080);
/// Where it takes orders unless `serve.trade` says otherwise.
pub const SERVE_TRADE: SocketAddrV4 = SocketAddrV4::new(Ipv4Addr::LOCALHOST, 8081);

/// Keys that name an address, beside those of `[feed]`, and what counts where they are missing.
const KEYS: [(&str, Option<SocketAddrV4>); 16] = [
    ("gateway.listen", None),
    ("admin.listen", None),
    ("serve.public", Some(SERVE_PUBLIC)),
    ("serve.trade", Some(SERVE_TRADE)),
    ("serve.metrics", None),
    ("serve.operate", None),
    ("serve.snapshots.listen", None),
    ("serve.feeds.level1.a", None),
    ("serve.feeds.level1.b", None),
    ("serve.feeds.level1.repair", None),
    ("serve.feeds.level2.a", None),
    ("serve.feeds.level2.b", None),
    ("serve.feeds.level2.repair", None),
    ("serve.feeds.candles.a", None),
    ("serve.feeds.candles.b", None),
    ("serve.feeds.candles.repair", None),
];

/// What a configuration uses.
pub(super) struct UsedPorts {
    keys: Vec<(&'static str, SocketAddrV4)>,
    /// Those of `[[cluster.member]]`, and those that were chosen here.
    chosen: Vec<SocketAddrV4>,
}

impl UsedPorts {
    /// Of a whole file whose `[feed]` is `feed`.
    pub(super) fn new(values: &Table, feed: &FeedConfig) -> UsedPorts {
        let mut keys = vec![("feed.repair", feed.repair), ("feed.a", feed.a), ("feed.b", feed.b)];
        for (key, default) in KEYS {
            // The reader of the key reports a text that is no address.
            let address = match text(values, key) {
                Some(text) => address(text),
                None => default,
            };
            keys.extend(address.map(|address| (key, address)));
        }
        UsedPorts { keys, chosen: of_members(values) }
    }

    /// A copy of the tables of a whole file that have this node's addresses, for [`UsedPorts::new`].
    pub(super) fn tables_of(values: &Table) -> Table {
        let copy = |key: &str| Some((key.to_string(), values.get(key)?.clone()));
        ["gateway", "admin", "serve"].into_iter().filter_map(copy).collect()
    }

    /// The key outside `[cluster]` that has the port of `address`, and its own address.
    pub(super) fn user_of(&self, address: SocketAddrV4) -> Option<(&'static str, SocketAddrV4)> {
        self.keys.iter().copied().find(|(_, other)| overlap(*other, address))
    }

    /// The same for `admin.listen`, which is not its own rival.
    pub(super) fn rival_of_admin(
        &self,
        listen: SocketAddrV4,
    ) -> Option<(&'static str, SocketAddrV4)> {
        self.keys
            .iter()
            .copied()
            .find(|(key, other)| *key != "admin.listen" && overlap(*other, listen))
    }

    /// The address of a key; `None` where the file has none.
    pub(super) fn of(&self, key: &str) -> Option<SocketAddrV4> {
        self.keys.iter().find(|(name, _)| *name == key).map(|(_, address)| *address)
    }

    /// `wanted`, or the same with the next port that nothing uses. Nothing else gets it from then on.
    pub(super) fn choose(&mut self, wanted: SocketAddrV4) -> SocketAddrV4 {
        let mut address = wanted;
        // A file names a few addresses, and there are 65,535 ports.
        while self.has(address) {
            address.set_port(address.port().checked_add(1).unwrap_or(1_024));
        }
        self.chosen.push(address);
        address
    }

    fn has(&self, address: SocketAddrV4) -> bool {
        self.keys.iter().any(|(_, other)| overlap(*other, address))
            || self.chosen.iter().any(|other| overlap(*other, address))
    }
}

/// True when two programs of a host cannot have both: the port is the same, and so is the address, or one of them is
/// 0.0.0.0, which has the port on all IPv4 addresses, or `[::]`, which has it on all. Port 0 is any free one.
pub fn overlap(one: impl Into<SocketAddr>, other: impl Into<SocketAddr>) -> bool {
    let (one, other): (SocketAddr, SocketAddr) = (one.into(), other.into());
    let has_ip = |all: SocketAddr, one: SocketAddr| {
        all.ip().is_unspecified() && (all.is_ipv6() || one.is_ipv4())
    };
    let is_same_ip = one.ip() == other.ip() || has_ip(one, other) || has_ip(other, one);
    one.port() != 0 && one.port() == other.port() && is_same_ip
}

/// Every address in `[[cluster.member]]`: several members can share a host.
fn of_members(values: &Table) -> Vec<SocketAddrV4> {
    let Some(Value::Table(cluster)) = values.get("cluster") else { return Vec::new() };
    let Some(Value::Array(members)) = cluster.get("member") else { return Vec::new() };
    let tables = members.iter().filter_map(|member| match member {
        Value::Table(table) => Some(table),
        _ => None,
    });
    tables.flat_map(Table::values).filter_map(|value| address(value.as_str()?)).collect()
}

/// The text under a dotted key.
fn text<'a>(values: &'a Table, key: &str) -> Option<&'a str> {
    let mut names = key.split('.');
    let mut value = values.get(names.next()?)?;
    for name in names {
        let Value::Table(table) = value else { return None };
        value = table.get(name)?;
    }
    value.as_str()
}

fn address(text: &str) -> Option<SocketAddrV4> {
    let address: SocketAddr = text.parse().ok()?;
    match address.ip().to_canonical() {
        IpAddr::V4(ip) => Some(SocketAddrV4::new(ip, address.port())),
        // A listener on `[::]` has the port on all IPv4 addresses too.
        IpAddr::V6(ip) if ip.is_unspecified() => {
            Some(SocketAddrV4::new(Ipv4Addr::UNSPECIFIED, address.port()))
        }
        IpAddr::V6(_) => None,
    }
}
