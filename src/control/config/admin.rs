//! `[admin]` and `[[operator]]`: the port for acts, and who may use it.
//!
//! Consumes the tables; produces an [`AdminConfig`], and the operators who may void a command. Must not know what an act
//! does.

use super::ClusterConfig;
use super::Config;
use super::ports::UsedPorts;
use super::table::{Fault, Section, name};
use super::value::Table;
use rialto_exchange::act::{FirmName, Operator};
use rialto_replay::guard::{self, void::good_name};
use std::net::{Ipv4Addr, SocketAddrV4};

/// The admin port.
#[derive(Clone, PartialEq, Eq)]
pub struct AdminConfig {
    /// Address that it receives on. Port 0 is any free one; `status.json` then has the address.
    pub listen: SocketAddrV4,
    /// What moves money or cannot be undone waits for a second operator.
    pub two_people: bool,
    /// One operator ends a session's key, and a new one needs a second person.
    pub two_people_keys: bool,
    /// How long such a request waits, s.
    pub request_seconds: u32,
    /// Operators of the venue and risk officers, in the order of the file.
    pub operators: Vec<OperatorConfig>,
}

/// An operator of the venue, or the risk officer of a firm.
#[derive(Clone, PartialEq, Eq)]
pub struct OperatorConfig {
    /// Name.
    pub name: Operator,
    /// Signs the operator's requests. Never printed, never logged.
    pub key: [u8; 32],
    /// The firm of a risk officer. An act may have added it, so the file need not have it.
    pub firm: Option<FirmName>,
    /// Networks that requests may come from: address and prefix length. Empty = any.
    pub allow: Vec<(Ipv4Addr, u8)>,
}

impl AdminConfig {
    /// The operator or risk officer with this name. Searches the list.
    pub fn operator(&self, name: &str) -> Option<&OperatorConfig> {
        self.operators.iter().find(|operator| Some(operator.name) == Operator::new(name))
    }
}

impl Config {
    /// Where acts are sent: to the ports of all members of a cluster, or to `admin.listen`. Empty if the file names no
    /// port.
    pub fn admin_addresses(&self) -> Vec<SocketAddrV4> {
        match (&self.cluster, &self.admin) {
            (Some(cluster), _) => {
                cluster.members.iter().filter_map(|member| member.admin).collect()
            }
            (None, Some(admin)) if admin.listen.port() != 0 => vec![reachable(admin.listen)],
            (None, _) => Vec::new(),
        }
    }
}

/// Where a program of the same host reaches a port that listens on `listen`.
pub fn reachable(listen: SocketAddrV4) -> SocketAddrV4 {
    match listen.ip().is_unspecified() {
        true => SocketAddrV4::new(Ipv4Addr::LOCALHOST, listen.port()),
        false => listen,
    }
}

pub(super) fn read_operators(tables: Vec<Table>, faults: &mut Vec<Fault>) -> Vec<OperatorConfig> {
    let mut operators: Vec<OperatorConfig> = Vec::new();
    for (i, table) in tables.into_iter().enumerate() {
        let mut s = Section::new(format!("operator[{i}]"), table);
        let allowed = "must be 1 to 16 characters of A-Z and 0-9, after the first one also -";
        let operator =
            s.text_with("name", None, allowed, |t| Operator::new(t).filter(|_| good_name(t)));
        let key = s.secret("key", true);
        let firm = s.optional("firm", "must be a firm: 1 to 4 characters of A-Z and 0-9", name);
        let allow = s.networks_or_any("allow");
        if let (Some(name), Some(key)) = (operator, key) {
            if operators.iter().any(|o| o.name == name) {
                s.fault("name", Some(name.text()), "is already the name of an earlier operator");
            }
            if operators.iter().any(|o| o.key == key) {
                let allowed = "is also the key of an earlier operator: each operator needs a key of their own";
                s.fault("key", None, allowed);
            }
            operators.push(OperatorConfig { name, key, firm, allow });
        }
        s.finish(faults);
    }
    operators
}

/// Those of `operators` who may void a command: not the risk officers.
pub(super) fn of_venue(operators: &[OperatorConfig]) -> Vec<guard::Operator> {
    let own = operators.iter().filter(|operator| operator.firm.is_none());
    own.map(|operator| guard::Operator { name: operator.name.text(), key: operator.key }).collect()
}

/// What the rest of a file for the exchange says.
pub(super) struct Beside<'a> {
    pub(super) cluster: Option<&'a ClusterConfig>,
    pub(super) ports: Option<UsedPorts>,
}

/// `table` is `None` in a file without `[admin]`, and `beside` in one for the services only.
pub(super) fn read_admin(
    table: Option<Table>,
    operators: Vec<OperatorConfig>,
    beside: Option<Beside>,
    faults: &mut Vec<Fault>,
) -> Option<AdminConfig> {
    let own = beside.as_ref().and_then(|beside| beside.cluster?.member(beside.cluster?.node));
    let Some(table) = table else {
        if let Some(address) = own.and_then(|own| own.admin) {
            let allowed =
                format!("is missing; this node's [[cluster.member]] has admin = \"{address}\"");
            faults.push(Fault { key: "admin.listen".into(), value: None, allowed });
        }
        return None;
    };
    let mut s = Section::new("admin", table);
    let allowed = "must be an IPv4 address of this host and a port, such as \"10.1.0.5:9003\"; port 0 = any free one";
    let listen = s.text_with("listen", None, allowed, |text| {
        let address: SocketAddrV4 = text.parse().ok()?;
        (!address.ip().is_multicast() && !address.ip().is_broadcast()).then_some(address)
    });
    let two_people = s.flag("two_people", true);
    let two_people_keys = s.flag("two_people_keys", two_people);
    if two_people_keys && !two_people {
        let allowed = "needs two_people = true: one operator could add a session instead";
        s.fault("two_people_keys", Some("true".into()), allowed);
    }
    let request_seconds = s.number_or("request_seconds", 900, 1..=86_400, "seconds");
    if let Some(Beside { ports, .. }) = &beside {
        let count = of_venue(&operators).len();
        if count == 0 {
            let allowed =
                "needs at least one table [[operator]] without `firm`: nobody could use the port";
            s.fault("listen", None, allowed);
        } else if two_people && count == 1 {
            let allowed = "needs two tables [[operator]] without `firm`, and the file has one. Add the \
                           second person, or set two_people = false";
            s.fault("two_people", Some("true".into()), allowed);
        }
        let mut fault =
            |allowed: String| s.fault("listen", listen.map(|at| format!("\"{at}\"")), allowed);
        let user =
            listen.zip(ports.as_ref()).and_then(|(listen, ports)| ports.rival_of_admin(listen));
        match (listen, own.map(|own| own.admin), user) {
            (.., Some((user, other))) => fault(format!("needs another port than {user}, {other}")),
            (Some(listen), Some(_), _) if listen.port() == 0 => {
                fault("needs a fixed port in a cluster, so that clients find the leader".into())
            }
            (Some(_), Some(None), _) => {
                fault("must also stand as `admin` in this node's [[cluster.member]]".into())
            }
            (Some(listen), Some(Some(told)), _) if !super::overlap(listen, told) => {
                fault(format!("must be `admin` of this node's [[cluster.member]], \"{told}\""))
            }
            _ => {}
        }
    }
    s.finish(faults);
    Some(AdminConfig { listen: listen?, two_people, two_people_keys, request_seconds, operators })
}

#[cfg(all(test, feature = "cli"))]
mod tests {
    use super::*;
    use rialto_base::testing::MustReplace;

    const EXAMPLE: &str = include_str!("../../../rialto.toml");
    const LISTEN: &str = "listen = \"127.0.0.1:0\"";

    fn parse(text: &str) -> Result<Config, String> {
        Config::parse("x.toml".as_ref(), text).map_err(|error| error.to_string())
    }

    #[track_caller]
    fn assert_fault(text: &str, expected: &str) {
        let told = parse(text).err().unwrap_or_default();
        assert!(told.contains(expected) && told.lines().count() == 1, "{told}");
    }

    #[test]
    fn a_risk_officer_is_no_second_person_and_cannot_void() {
        let text = EXAMPLE.must_replace("two_people = false", "");
        let config = parse(&text).unwrap();
        assert!(config.operators.iter().map(|operator| &operator.name).eq(["OP-1", "OP-2"]));
        assert_eq!(config.admin_addresses(), []);
        let admin = config.admin.unwrap();
        assert_eq!(
            (admin.two_people, admin.two_people_keys, admin.request_seconds),
            (true, true, 900)
        );
        assert_eq!(admin.operator("ALFA-RISK").unwrap().firm, FirmName::new("ALFA"));

        let officer =
            |text: &str, name| text.must_replace(name, &format!("{name}\nfirm = \"BRVO\""));
        let one = officer(&text, "name = \"OP-2\"");
        assert_fault(&one, "admin.two_people = true: needs two tables [[operator]]");
        assert_fault(&officer(&one, "name = \"OP-1\""), "needs at least one table [[operator]]");
    }

    #[test]
    fn the_port_is_free_and_in_a_cluster_known_to_all() {
        let at = |address: &str| EXAMPLE.must_replace(LISTEN, &format!("listen = \"{address}\""));
        let addresses = |text: &str| format!("{:?}", parse(text).unwrap().admin_addresses());
        assert_eq!(addresses(&at("0.0.0.0:9003")), "[127.0.0.1:9003]");
        assert_fault(&at("0.0.0.0:9001"), "needs another port than gateway.listen");
        assert_fault(&at("localhost:9003"), "must be an IPv4 address");

        let node = |text: &str, admin: &str| {
            let key = format!("key = \"{}\"", "05".repeat(32));
            format!(
                "{}[cluster]\nnode = 1\n{key}\nvoters = [1]\n[[cluster.member]]\nid = 1\n{admin}\n\
                 raft = \"127.0.0.1:1\"\npeer = \"127.0.0.1:2\"\n\
                 gateway = \"127.0.0.1:9001\"\nrepair = \"127.0.0.1:9103\"\n",
                text.must_replace("[gateway]", &format!("[gateway]\n{key}"))
            )
        };
        let (fixed, told) = (at("0.0.0.0:9003"), "admin = \"127.0.0.2:9003\"");
        assert_eq!(addresses(&node(&fixed, told)), "[127.0.0.2:9003]");
        assert_fault(&node(EXAMPLE, told), "needs a fixed port in a cluster");
        assert_fault(&node(&fixed, ""), "must also stand as `admin`");
        assert_fault(&node(&at("127.0.0.2:9004"), told), "must be `admin` of this node's");
        let without = EXAMPLE
            .must_replace(&format!("[admin]\n{LISTEN}"), "")
            .must_replace("two_people = false", "");
        assert_fault(&node(&without, told), "admin.listen: is missing");
    }
}
