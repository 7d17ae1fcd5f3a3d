//! What a running node takes from a changed file: the keys and the members of the cluster. Everything else needs a start.

use super::report::Report;
use rialto_control::config::{ClusterConfig, Config, MemberConfig};
use rialto_control::status::cluster::digest_of;
use serde::{Deserialize, Serialize};
use std::net::SocketAddrV4;

/// These values of a file. A process outside the sandbox reads them, and sends them to the node.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Edit {
    /// `cluster.key` and `cluster.second_key`, or the former twice.
    keys: [[u8; 32]; 2],
    /// Id, and the addresses `raft`, `peer`, `gateway` and `repair`.
    members: Vec<(u8, [SocketAddrV4; 4])>,
    /// Digest of what the next day would take from the file.
    market: u64,
}

fn keys_of(config: &Config, cluster: &ClusterConfig) -> [[u8; 32]; 2] {
    [cluster.key, config.cluster_second_key.unwrap_or(cluster.key)]
}

impl Edit {
    /// `None` without `[cluster]`. O(accounts x symbols).
    pub fn of(config: &Config) -> Option<Edit> {
        let cluster = config.cluster.as_ref()?;
        let Config { symbols, tick_ranges, bands, trading, firms, standing, .. } = config;
        let sessions = Vec::from_iter(config.sessions.iter().map(|session| session.spec));
        let accounts =
            config.accounts.iter().fold(0, |sum, one| digest_of(&format!("{sum}{one:?}")));
        let market = (symbols, tick_ranges, bands, trading, firms, standing, sessions, accounts);
        let members = cluster.members.iter().map(|m| (m.id, [m.raft, m.peer, m.gateway, m.repair]));
        let market = digest_of(&format!("{market:?}"));
        Some(Edit { keys: keys_of(config, cluster), members: members.collect(), market })
    }
}

/// What the agents of a node, or a console, go by.
#[derive(Clone)]
pub(super) struct Settings {
    /// Counts the edits.
    pub version: u32,
    pub cluster: ClusterConfig,
    /// The first one sends, and both are accepted.
    pub keys: [[u8; 32]; 2],
    /// Of the file as it is now; 0 = not known.
    pub market: u64,
    /// The digests of a report depend on the key. These are the node's own: by the key of its start, which it uses inside,
    /// and by each of `keys`.
    digests: [[u64; 3]; 3],
}

fn digests(config: &Config, cluster: &ClusterConfig, key: [u8; 32]) -> [u64; 3] {
    let report = Report::of_config(config, &ClusterConfig { key, ..cluster.clone() });
    [report.venue, report.keys, report.rules]
}

impl Settings {
    pub fn new(config: &Config, cluster: &ClusterConfig) -> Settings {
        let keys = keys_of(config, cluster);
        let [first, second] = keys.map(|key| digests(config, cluster, key));
        Settings {
            version: 0,
            cluster: cluster.clone(),
            keys,
            market: 0,
            digests: [first, first, second],
        }
    }

    /// Takes `edit`; true if keys or members have changed. `config` is what the node runs with. Err: why they stay.
    pub fn take(&mut self, config: &Config, edit: &Edit) -> Result<bool, &'static str> {
        (self.version, self.market) = (self.version + 1, edit.market);
        let members =
            Vec::from_iter(edit.members.iter().map(|&(id, [raft, peer, gateway, repair])| {
                let admin = self.cluster.member(id).and_then(|member| member.admin);
                MemberConfig { id, raft, peer, gateway, repair, admin }
            }));
        if !members.contains(self.cluster.own()) {
            return Err("this node's own addresses have changed");
        }
        if !(self.keys.contains(&edit.keys[0]) && edit.keys.contains(&self.keys[0])) {
            return Err(
                "the new cluster.key would cut this node off. First make it cluster.second_key on all nodes, then swap the two",
            );
        }
        let has_changed = (&self.keys, &self.cluster.members) != (&edit.keys, &members);
        (self.keys, self.cluster.members) = (edit.keys, members);
        [self.digests[1], self.digests[2]] =
            self.keys.map(|key| digests(config, &self.cluster, key));
        Ok(has_changed)
    }

    /// The node's own report as it is sent.
    pub fn outgoing(&self, report: Report) -> Report {
        let [venue, keys, rules] = self.digests[1];
        Report { venue, keys, rules, ..report }
    }

    /// Another node's report, so that equal settings have equal digests whichever key it sends with.
    pub fn incoming(&self, mut report: Report) -> Report {
        for (at, digest) in
            [&mut report.venue, &mut report.keys, &mut report.rules].into_iter().enumerate()
        {
            if self.digests.iter().any(|own| own[at] == *digest) {
                *digest = self.digests[0][at];
            }
        }
        report
    }
}
