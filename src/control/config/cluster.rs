//! `[cluster]` and `[[cluster.member]]`: the nodes of a cluster, and which of them this one is.
//!
//! Consumes the table; produces a [`ClusterConfig`] that agrees with itself and with the rest of the file. Must not ask
//! other nodes: `rialto cluster status` compares their configurations.

use super::ports::UsedPorts;
use super::table::{Fault, Section, decimal};
use super::value::{Table, Value};
use super::{Config, FeedConfig, GatewayConfig};
use std::net::SocketAddrV4;

/// Members of a cluster at most, voters and copies together.
pub const MEMBERS_MAX: usize = 16;
/// Voters of a cluster at most.
pub const VOTERS_MAX: usize = 3;

/// Size of a node's Raft file. It lies in the hot tier at level `memory`, and in the data directory at level `disk`.
pub const RAFT_FILE_BYTES: u64 = 10 << 20;

/// Who may start an election when the leader is lost.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Failover {
    /// The last leader, or the voter that `rialto cluster promote` names.
    Manual,
    /// Every voter that may lead.
    Auto,
}

/// One node of a cluster. Each address is that of one host, and no two addresses of a cluster are equal.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct MemberConfig {
    /// 1 to 255.
    pub id: u8,
    /// Where it receives Raft's messages.
    pub raft: SocketAddrV4,
    /// Where it answers fetches, status requests and commands.
    pub peer: SocketAddrV4,
    /// Its `gateway.public`.
    pub gateway: SocketAddrV4,
    /// Its `feed.repair`. Its feed leaves from this IP address.
    pub repair: SocketAddrV4,
    /// Its `admin.listen`, if it has one.
    pub admin: Option<SocketAddrV4>,
}

/// The cluster that this node belongs to.
#[derive(Clone, PartialEq, Eq)]
pub struct ClusterConfig {
    /// Id of this node; one of `members`.
    pub node: u8,
    /// The keys that encrypt all datagrams between nodes are derived from it. Never printed, never logged.
    pub key: [u8; 32],
    /// Ids of the voters at the first start, the preferred leader first: 1 to [`VOTERS_MAX`]. Other members are copies.
    pub voters: Vec<u8>,
    /// Who may start an election.
    pub failover: Failover,
    /// Silence of the leader after which it counts as lost: 20 to 10,000 ms.
    pub election_ms: u64,
    /// 1 to [`MEMBERS_MAX`], by id.
    pub members: Vec<MemberConfig>,
}

impl ClusterConfig {
    /// The member `id`; `None` if there is none. Searches the list.
    pub fn member(&self, id: u8) -> Option<&MemberConfig> {
        self.members.iter().find(|member| member.id == id)
    }

    /// This node. Panics if `node` is no member, which a checked configuration rules out.
    pub fn own(&self) -> &MemberConfig {
        self.member(self.node).expect("cluster.node is a member")
    }

    /// In the order in which a client tries them: the voters as listed, then the copies.
    fn voters_first(&self) -> impl Iterator<Item = &MemberConfig> {
        let copies = self.members.iter().filter(|member| !self.voters.contains(&member.id));
        self.voters.iter().filter_map(|id| self.member(*id)).chain(copies)
    }
}

impl Config {
    /// Where brokers send: `gateway.public`, or the gateways of all members, the preferred leader first. Never empty.
    pub fn gateways(&self) -> Vec<SocketAddrV4> {
        match &self.cluster {
            Some(cluster) => cluster.voters_first().map(|member| member.gateway).collect(),
            None => vec![self.gateway.public],
        }
    }

    /// Where subscribers ask for repair: at this venue, or at all members, the preferred leader first. Never empty.
    pub fn repair_servers(&self) -> Vec<SocketAddrV4> {
        match &self.cluster {
            Some(cluster) => cluster.voters_first().map(|member| member.repair).collect(),
            None => vec![self.feed.repair_address()],
        }
    }
}

/// What the other tables of the file say about this node; `None` where a table is absent or has a fault.
pub(super) struct Node<'a> {
    pub(super) gateway: Option<&'a GatewayConfig>,
    /// `gateway.key` is written, rightly or not.
    pub(super) has_gateway_key: bool,
    pub(super) feed: Option<&'a FeedConfig>,
    pub(super) ports: Option<UsedPorts>,
}

/// One `[[cluster.member]]`, as far as it could be read.
struct Entry {
    id: Option<u8>,
    member: Option<MemberConfig>,
}

pub(super) fn read_cluster(
    table: Table,
    this: &Node,
    second_key: &mut Option<[u8; 32]>,
    faults: &mut Vec<Fault>,
) -> Option<ClusterConfig> {
    let mut s = Section::new("cluster", table);
    let node = read_id(&mut s, "node");
    let key = s.secret("key", true);
    *second_key = s.secret("second_key", false);
    let voters = read_voters(&mut s);
    let allowed = "must be \"manual\" (an operator runs `rialto cluster promote`) or \"auto\"";
    let failover = s.text_with("failover", Some(Failover::Auto), allowed, |text| match text {
        "manual" => Some(Failover::Manual),
        "auto" => Some(Failover::Auto),
        _ => None,
    });
    let election_ms = s.number("election_ms", Some(100), 20..=10_000, "milliseconds");
    let entries = read_members(&mut s);
    check_ids(&mut s, node, voters.as_deref(), &entries);
    s.finish(faults);

    if this.gateway.is_some() && !this.has_gateway_key {
        let allowed = "is missing; with [cluster] it must be 64 hex digits, the same on all nodes, \
                       so that sessions continue on another node";
        faults.push(Fault { key: "gateway.key".into(), value: None, allowed: allowed.into() });
    }
    let own = entries.iter().position(|entry| node.is_some() && entry.id == node)?;
    check_own(own, entries[own].member.as_ref()?, this, faults);

    let mut members: Vec<_> = entries.iter().map(|entry| entry.member).collect::<Option<_>>()?;
    members.sort_by_key(|member| member.id);
    let (node, key, voters) = (node?, key?, voters?);
    Some(ClusterConfig {
        node,
        key,
        voters,
        failover: failover?,
        election_ms: election_ms?,
        members,
    })
}

fn id_of(value: &Value) -> Option<u8> {
    u8::try_from(decimal(value, 0)?).ok().filter(|id| *id != 0)
}

fn read_id(s: &mut Section, key: &'static str) -> Option<u8> {
    let allowed = "must be the id of a member: a whole number, 1 to 255";
    let value = s.take(key);
    let id = value.as_ref().and_then(id_of);
    match value {
        None => s.fault(key, None, format!("is missing; {allowed}")),
        Some(value) if id.is_none() => s.fault(key, Some(value.to_string()), allowed),
        Some(_) => {}
    }
    id
}

fn read_voters(s: &mut Section) -> Option<Vec<u8>> {
    let allowed = format!(
        "must be a list of 1 to {VOTERS_MAX} different ids of members, the preferred leader \
         first, such as [1, 2, 3]. Other members are copies"
    );
    let value = match s.take("voters") {
        None => {
            s.fault("voters", None, format!("is missing; {allowed}"));
            return None;
        }
        Some(value) => value,
    };
    let ids: Option<Vec<u8>> = match &value {
        Value::Array(items) => items.iter().map(id_of).collect(),
        _ => None,
    };
    let voters = ids.filter(|ids| {
        (1..=VOTERS_MAX).contains(&ids.len()) && (1..ids.len()).all(|i| !ids[..i].contains(&ids[i]))
    });
    if voters.is_none() {
        s.fault("voters", Some(value.to_string()), allowed);
    }
    voters
}

/// In the order of the file. Of an id or an address that is used twice, the later use has the fault.
fn read_members(cluster: &mut Section) -> Vec<Entry> {
    let is_written = cluster.has("member");
    let tables = cluster.tables("member");
    if !(1..=MEMBERS_MAX).contains(&tables.len()) {
        let value = is_written.then(|| format!("{} tables", tables.len()));
        let allowed = format!("must be 1 to {MEMBERS_MAX} tables [[cluster.member]], one a node");
        cluster.fault("member", value, allowed);
        return Vec::new();
    }
    let mut entries: Vec<Entry> = Vec::new();
    let mut used: Vec<(SocketAddrV4, String)> = Vec::new();
    for (index, table) in tables.into_iter().enumerate() {
        let mut s = cluster.inner("member", index, table);
        let id = read_id(&mut s, "id");
        if let Some(earlier) = entries.iter().position(|entry| id.is_some() && entry.id == id) {
            let allowed = format!("is also the id of cluster.member[{earlier}]; ids must differ");
            s.fault("id", id.map(|id| id.to_string()), allowed);
        }
        let keys = ["raft", "peer", "gateway", "repair", "admin"];
        let [raft, peer, gateway, repair, admin] = keys.map(|key| {
            if key == "admin" && !s.has(key) {
                s.take(key);
                return None;
            }
            let address = s.address(key, None, of_one_host)?;
            if let Some((_, user)) = used.iter().find(|(other, _)| *other == address) {
                s.fault(key, quoted(address), format!("is also {user}; addresses must differ"));
                return None;
            }
            used.push((address, format!("cluster.member[{index}].{key}")));
            Some(address)
        });
        cluster.end_inner(s);
        let member = id.and_then(|id| {
            Some(MemberConfig {
                id,
                raft: raft?,
                peer: peer?,
                gateway: gateway?,
                repair: repair?,
                admin,
            })
        });
        entries.push(Entry { id, member });
    }
    entries
}

fn of_one_host(address: SocketAddrV4) -> Result<(), &'static str> {
    match address.ip() {
        ip if ip.is_unspecified() || ip.is_multicast() || ip.is_broadcast() => {
            Err("must be an address of that node to which others can send, such as \
                 \"10.0.0.1:9100\": not 0.0.0.0, a multicast group or the broadcast address")
        }
        _ => Ok(()),
    }
}

fn quoted(value: impl std::fmt::Display) -> Option<String> {
    Some(format!("\"{value}\""))
}

/// `node` and `voters` name members.
fn check_ids(s: &mut Section, node: Option<u8>, voters: Option<&[u8]>, entries: &[Entry]) {
    // A member whose id cannot be read may be the one that is meant.
    let ids: Option<Vec<u8>> = entries.iter().map(|entry| entry.id).collect();
    let Some(ids) = ids.filter(|ids| !ids.is_empty()) else { return };
    let allowed = format!("the ids in [[cluster.member]] are {ids:?}");
    if let Some(node) = node.filter(|node| !ids.contains(node)) {
        s.fault("node", Some(node.to_string()), format!("is no member; {allowed}"));
    }
    let voters = voters.unwrap_or_default();
    for voter in voters.iter().filter(|voter| !ids.contains(voter)) {
        s.fault("voters", Some(format!("{voters:?}")), format!("{voter} is no member; {allowed}"));
    }
}

/// What `cluster.member[index]` tells others about this node is what the node does.
fn check_own(index: usize, own: &MemberConfig, this: &Node, faults: &mut Vec<Fault>) {
    let name = format!("cluster.member[{index}]");
    let mut fault = |key: String, value, allowed| faults.push(Fault { key, value, allowed });
    if let Some(gateway) = this.gateway.filter(|gateway| gateway.public != own.gateway) {
        let allowed = format!("must be gateway.public of this node, \"{}\"", gateway.public);
        fault(format!("{name}.gateway"), quoted(own.gateway), allowed);
    }
    match this.feed {
        Some(feed) if feed.repair_address() != own.repair => {
            let allowed =
                format!("must be feed.repair of this node, \"{}\"", feed.repair_address());
            fault(format!("{name}.repair"), quoted(own.repair), allowed);
        }
        Some(feed) if feed.interface != *own.repair.ip() => {
            let allowed = format!(
                "must be \"{}\", the IP address of {name}.repair: subscribers recognize the feed \
                 of a member by that address",
                own.repair.ip()
            );
            fault("feed.interface".into(), quoted(feed.interface), allowed);
        }
        _ => {}
    }
    for (key, address) in [("raft", own.raft), ("peer", own.peer)] {
        if let Some((user, other)) = this.ports.as_ref().and_then(|ports| ports.user_of(address)) {
            let allowed = format!("needs another port than {user}, {other}");
            fault(format!("{name}.{key}"), quoted(address), allowed);
        }
    }
}

#[cfg(all(test, feature = "cli"))]
mod tests;
