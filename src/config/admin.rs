//! `[admin]` and `[[operator]]`: the port for acts, and who may use it.
//!
//! Consumes the tables; produces an [`AdminConfig`], and the operators who may void a command. Must not know what an act
//! does.

use super::ClusterConfig;
use super::Config;
use super::ports::UsedPorts;
use super::table::{Fault, Section, name};
use super::value::Table;
use crate::exchange::act::{FirmName, Operator};
use crate::guard::{self, void::good_name};
use std::net::{Ipv4Addr, SocketAddrV4};

/// The admin port.
#[derive(Clone, PartialEq, Eq)]
pub struct AdminConfig {
    /// Address that it receives on. Port 0 is any free one; `status.json` then has the address.
    pub listen: SocketAddrV4,
    /// What moves money or cannot be undone waits for a second operator.
    pub two_people: bool,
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
    Some(AdminConfig { listen: listen?, two_people, request_seconds, operators })
}
