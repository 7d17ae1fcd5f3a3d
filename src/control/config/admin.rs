//! `[admin]` and `[[operator]]`: the port for acts, and who may use it.
//!
//! Consumes the tables; produces an [`AdminConfig`], and the operators who may void a command. Must not know what an act
//! does.

use super::ClusterConfig;
use super::keys::is_published;
use super::ports::UsedPorts;
use super::table::{Fault, Section, name};
use super::value::Table;
use super::{Config, Roles};
use ipnet::Ipv4Net;
use rialto_exchange::act::{FirmName, Operator};
use rialto_replay::guard::signature::{PublicKey, SecretKey};
use rialto_replay::guard::{self, void::good_name};
use std::net::{Ipv4Addr, SocketAddrV4};

/// The admin port.
#[derive(Clone, PartialEq, Eq)]
pub struct AdminConfig {
    /// Address that it receives on. Port 0 is any free one; `status.json` then has the address.
    pub listen: SocketAddrV4,
    /// The port's secret key. Only operators whose own secret key is written do without it.
    pub key: Option<[u8; 32]>,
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
    /// `public_key`, or else the secret `key`. Never printed, never logged.
    pub key: [u8; 32],
    /// `key` is the public one.
    pub is_public: bool,
    /// What the person may do.
    pub may: Roles,
    /// The firm of a risk officer. An act may have added it, so the file need not have it.
    pub firm: Option<FirmName>,
    /// Networks that requests may come from: address and prefix length. Empty = any.
    pub allow: Vec<Ipv4Net>,
}

/// What a running venue takes from an edited file at once: who may use the admin port.
#[derive(Clone, PartialEq, Eq)]
pub struct Staff {
    /// `admin.key`.
    pub key: Option<[u8; 32]>,
    /// As [`AdminConfig::operators`].
    pub operators: Vec<OperatorConfig>,
}

impl Staff {
    /// Of the file at `path`, without an `[[operator]]` that has a fault. Err: it, or a file that it includes, is no TOML.
    #[cfg(feature = "cli")]
    pub fn load(path: &std::path::Path) -> Result<(Staff, Vec<Fault>), super::ConfigError> {
        use super::file::{read_text, values_of};
        Ok(Staff::of_values(values_of(path, &read_text(path)?)?))
    }

    /// Of the values of a file, whatever else is wrong with them. An `[[operator]]` with a fault is left out: a typing error must
    /// not leave somebody the rights that the edit was to end.
    #[cfg(feature = "cli")]
    fn of_values(values: Table) -> (Staff, Vec<Fault>) {
        let (mut root, mut faults) = (Section::new("", values), Vec::new());
        let key = Section::new("admin", root.table("admin")).secret("key", false);
        let all = read_each_operator(root.tables("operator"), &mut faults);
        let operators =
            all.into_iter().filter(|(_, is_right)| *is_right).map(|(one, _)| one).collect();
        (Staff { key, operators }, faults)
    }
}

impl OperatorConfig {
    /// True when everybody can know the secret key. A public key shows that only for the keys of the example, which repeat a
    /// small byte.
    pub(super) fn has_published_key(&self) -> bool {
        let is_of = |byte| SecretKey::new(&[byte; 32]).public().bytes() == self.key;
        if self.is_public { (1..=9).any(is_of) } else { is_published(&self.key) }
    }

    /// The key that checks the person's signatures; `None` only for a `public_key` that a configuration refuses.
    pub fn public_key(&self) -> Option<PublicKey> {
        PublicKey::of_written(&self.key, self.is_public)
    }
}

impl AdminConfig {
    /// Who may use the port.
    pub fn staff(&self) -> Staff {
        Staff { key: self.key, operators: self.operators.clone() }
    }

    /// The operator or risk officer with this name. Searches the list.
    pub fn operator(&self, name: &str) -> Option<&OperatorConfig> {
        self.operators.iter().find(|operator| Some(operator.name) == Operator::new(name))
    }
}

impl Config {
    /// Takes the operators of an edited file, without a published key that a start would refuse. False if it has them already, or
    /// has no admin port.
    pub fn take_staff(&mut self, staff: Staff) -> bool {
        let Some(admin) = &mut self.admin else { return false };
        let before = admin.staff();
        (admin.key, admin.operators) = (staff.key, staff.operators);
        let is_exposed = !self.published_keys().is_empty();
        let Some(admin) = &mut self.admin else { return false };
        if is_exposed {
            admin.key = admin.key.filter(|key| !is_published(key));
            admin.operators.retain(|operator| !operator.has_published_key());
        }
        self.operators = of_venue(&admin.operators);
        admin.staff() != before
    }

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
    read_each_operator(tables, faults).into_iter().map(|(operator, _)| operator).collect()
}

/// Each operator that has a name and a key, and whether its table is without faults.
fn read_each_operator(tables: Vec<Table>, faults: &mut Vec<Fault>) -> Vec<(OperatorConfig, bool)> {
    let mut operators: Vec<(OperatorConfig, bool)> = Vec::new();
    let mut public_keys = Vec::new();
    for (i, table) in tables.into_iter().enumerate() {
        let mut s = Section::new(format!("operator[{i}]"), table);
        let allowed = "must be 1 to 16 characters of A-Z and 0-9, after the first one also -";
        let operator =
            s.text_with("name", None, allowed, |t| Operator::new(t).filter(|_| good_name(t)));
        let is_public = !s.has("key");
        let field = if is_public { "public_key" } else { "key" };
        if is_public != s.has("public_key") {
            let allowed = match is_public {
                true => {
                    "is missing; `rialto admin keygen` makes a key file and prints its public key"
                }
                false => "stands beside the secret `key`: remove that",
            };
            s.fault("public_key", None, allowed);
        }
        let key = [s.secret("key", false), s.secret("public_key", false)][usize::from(is_public)];
        let public_key = key.and_then(|key| PublicKey::of_written(&key, is_public));
        if key.is_some() && public_key.is_none() {
            s.fault(
                field,
                None,
                "is no Ed25519 public key; `rialto admin keygen` prints that of a key file",
            );
        }
        let firm = s.optional("firm", "must be a firm: 1 to 4 characters of A-Z and 0-9", name);
        let allow = s.networks_or_any("allow");
        let unwritten = if s.has("may") { Roles::NONE } else { Roles::ALL };
        let allowed = "must be a list of the roles \"view\", \"market\", \"members\", \"cash\" and \"approve\"";
        let may =
            s.list("may", allowed, Roles::named).into_iter().fold(unwritten, |all, one| all | one);
        if let Some(name) = operator.filter(|name| operators.iter().any(|(o, _)| o.name == *name)) {
            s.fault("name", Some(name.text()), "is already the name of an earlier operator");
        }
        if public_key.is_some_and(|key| public_keys.contains(&key)) {
            let allowed =
                "is also the key of an earlier operator: each operator needs a key of their own";
            s.fault(field, None, allowed);
        }
        public_keys.extend(public_key);
        let before = faults.len();
        s.finish(faults);
        if let (Some(name), Some(key)) = (operator, key) {
            operators.push((
                OperatorConfig { name, key, is_public, may, firm, allow },
                faults.len() == before,
            ));
        }
    }
    operators
}

/// Those of `operators` who may void a command: with the role `market`, and not the risk officers.
pub(super) fn of_venue(operators: &[OperatorConfig]) -> Vec<guard::Operator> {
    let own = operators.iter().filter(|it| it.firm.is_none() && it.may.has(Roles::MARKET));
    own.map(|it| guard::Operator { name: it.name.text(), key: it.key, is_public: it.is_public })
        .collect()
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
    let needs_key = beside.is_some() && operators.iter().any(|operator| operator.is_public);
    if needs_key && !s.has("key") {
        let allowed = "is missing; an [[operator]] with `public_key` needs it. Make one with `openssl rand -hex 32`";
        s.fault("key", None, allowed);
    }
    let key = s.secret("key", false);
    let two_people = s.flag("two_people", true);
    let two_people_keys = s.flag("two_people_keys", two_people);
    if two_people_keys && !two_people {
        let allowed = "needs two_people = true: one operator could add a session instead";
        s.fault("two_people_keys", Some("true".into()), allowed);
    }
    let request_seconds = s.number_or("request_seconds", 900, 1..=86_400, "seconds");
    if let Some(Beside { ports, .. }) = &beside {
        let staff = operators.iter().filter(|operator| operator.firm.is_none());
        let (count, has_approver) =
            (staff.clone().count(), staff.clone().any(|it| it.may.has(Roles::APPROVE)));
        if count == 0 {
            let allowed =
                "needs at least one table [[operator]] without `firm`: nobody could use the port";
            s.fault("listen", None, allowed);
        } else if two_people && count == 1 {
            let allowed = "needs two tables [[operator]] without `firm`, and the file has one. Add the \
                           second person, or set two_people = false";
            s.fault("two_people", Some("true".into()), allowed);
        } else if two_people && !has_approver {
            let allowed = "needs an [[operator]] with the role \"approve\" and without `firm`";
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
    Some(AdminConfig {
        listen: listen?,
        key,
        two_people,
        two_people_keys,
        request_seconds,
        operators,
    })
}

#[cfg(all(test, feature = "cli"))]
mod tests {
    use super::*;
    use rialto_base::testing::MustReplace;
    use rialto_base::types::hex;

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

    /// The example with a further operator, and the port's key.
    fn with_third(table: &str) -> String {
        let port = format!("{LISTEN}\nkey = \"{}\"", "77".repeat(32));
        format!(
            "{}\n[[operator]]\nname = \"THIRD\"\n{table}\n",
            EXAMPLE.must_replace(LISTEN, &port)
        )
    }

    fn public_line(secret: [u8; 32]) -> String {
        let key = PublicKey::of_written(&secret, false).unwrap().bytes();
        format!("public_key = \"{}\"", hex(&key))
    }

    #[test]
    fn an_operator_has_one_key_of_their_own_and_known_roles() {
        let public = public_line([0x19; 32]);
        let third = |table: &str| {
            parse(&with_third(table)).unwrap().admin.unwrap().operators.pop().unwrap()
        };
        assert!(third(&public).is_public && third(&public).may == Roles::ALL);
        assert_eq!(third(&format!("{public}\nmay = ['cash']")).may.names(), ["view", "cash"]);
        assert_eq!(third(&format!("{public}\nmay = []")).may, Roles::NONE);
        let voiders = |may| {
            parse(&with_third(&format!("{public}\nmay = ['{may}']"))).unwrap().operators.len()
        };
        assert_eq!(["market", "approve"].map(voiders), [3, 2]);

        let first = parse(EXAMPLE).unwrap().operators[0].key;
        for (table, expected) in [
            (String::new(), "public_key: is missing"),
            (format!("{public}\nkey = '{}'", "19".repeat(32)), "stands beside the secret `key`"),
            (format!("public_key = '{}'", "00".repeat(32)), "is no Ed25519 public key"),
            (public_line(first), "is also the key of an earlier operator"),
            (format!("{public}\nmay = ['money']"), "must be a list of the roles"),
            (format!("{public}\nmay = 'view'"), "must be a list of the roles"),
        ] {
            assert_fault(&with_third(&table), expected);
        }
        assert_fault(
            &format!("{EXAMPLE}\n[[operator]]\nname = 'X'\n{public}"),
            "admin.key: is missing",
        );
        let clerks = EXAMPLE
            .must_replace("two_people = false", "")
            .replace("name = \"OP-", "may = ['cash']\nname = \"OP-");
        assert_fault(&clerks, "needs an [[operator]] with the role \"approve\"");
    }

    #[test]
    fn an_edit_with_errors_leaves_out_only_the_operators_that_have_them() {
        let text =
            with_third(&format!("{}\nmya = ['view']", public_line([0x19; 32]))) + "[nonsense]";
        let (staff, faults) = Staff::of_values(crate::config::value::parse(&text).unwrap());
        assert!(staff.operators.iter().map(|it| it.name.text()).eq(["OP-1", "OP-2", "ALFA-RISK"]));
        assert!(staff.key == Some([0x77; 32]) && faults.len() == 1);
    }

    #[test]
    fn an_edit_brings_no_published_key_to_a_network_address() {
        for (listen, count) in [("127.0.0.1:9152", 3), ("192.0.2.5:9152", 0)] {
            let mut config = parse(EXAMPLE).unwrap();
            let admin = config.admin.as_mut().unwrap();
            let mut staff = admin.staff();
            let first = &mut staff.operators[0];
            (first.key, first.is_public) = (first.public_key().unwrap().bytes(), true);
            (admin.listen, admin.operators) = (listen.parse().unwrap(), Vec::new());
            assert_eq!(config.take_staff(staff), count > 0);
            assert_eq!(config.admin.unwrap().operators.len(), count);
        }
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
