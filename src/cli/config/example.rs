//! `rialto config example --cluster N --node ID`: the example as one node of a cluster on loopback.
//!
//! Consumes the text of the example; produces the same text with this node's directories and ports, and with
//! `[cluster]`. The files of all nodes can lie in one directory. Node 1 keeps the ports of the example.

use rialto_control::practice::EXAMPLE;

/// Public, like the other keys of the example.
const GATEWAY_KEY: &str = "0505050505050505050505050505050505050505050505050505050505050505";
const CLUSTER_KEY: &str = "0606060606060606060606060606060606060606060606060606060606060606";

/// The ports of one node.
struct Ports {
    gateway: u16,
    repair: u16,
    raft: u16,
    peer: u16,
    admin: u16,
    public: u16,
    trade: u16,
}

impl Ports {
    /// The services choose ports up to 30 above `repair`, so the nodes are 100 apart there.
    fn of(node: u8) -> Ports {
        let step = u16::from(node - 1);
        Ports {
            gateway: 9_001 + step,
            repair: 9_103 + 100 * step,
            raft: 9_150 + 100 * step,
            peer: 9_151 + 100 * step,
            admin: 9_152 + 100 * step,
            public: 8_080 + 10 * step,
            trade: 8_081 + 10 * step,
        }
    }
}

/// The file of `node`, 1 to `voters`, in a cluster of so many voters.
pub(super) fn of_node(voters: u8, node: u8) -> String {
    let Ports { gateway, repair, admin, .. } = Ports::of(node);
    let mut text = format!(
        "# Node {node} of {voters} of a cluster on loopback. The files of all nodes can be in one directory.\n"
    );
    for line in EXAMPLE.lines() {
        let line = match line.split_once(" = ") {
            Some(("data", _)) => line.replacen("\"data\"  ", &format!("\"data-{node}\""), 1),
            Some(("listen", value)) if value.starts_with("\"127.0.0.1:0\"") => {
                format!("listen = \"127.0.0.1:{admin}\"")
            }
            Some(("listen", _)) => format!(
                "listen = \"127.0.0.1:{gateway}\"\n\
                 key = \"{GATEWAY_KEY}\" # the same on all nodes"
            ),
            Some(("repair", _)) => {
                format!("repair = \"127.0.0.1:{repair}\"\n\n{}", cluster(voters, node))
            }
            _ => line.replace(" rialto.toml", &format!(" node{node}.toml")),
        };
        text += &line;
        text.push('\n');
    }
    text + &services(node)
}

fn cluster(voters: u8, node: u8) -> String {
    let ids: Vec<u8> = (1..=voters).collect();
    let mut text = format!(
        "[cluster]\n\
         node = {node}                  # this node; the only key here that differs between the nodes\n\
         key = \"{CLUSTER_KEY}\"\n\
         {:<25} # at the first start, the preferred leader first; other members are copies\n\
         failover = \"auto\"         # the voters replace a lost leader; \"manual\": you run `rialto cluster promote`\n\
         election_ms = 100         # a leader that is silent for so long counts as lost",
        format!("voters = {ids:?}")
    );
    for id in ids {
        let Ports { gateway, repair, raft, peer, admin, .. } = Ports::of(id);
        text += &format!(
            "\n\n[[cluster.member]]\n\
             id = {id}\n\
             raft = \"127.0.0.1:{raft}\"\n\
             peer = \"127.0.0.1:{peer}\"    # fetches of the log, and `rialto cluster`\n\
             gateway = \"127.0.0.1:{gateway}\" # its gateway.public\n\
             repair = \"127.0.0.1:{repair}\"  # its feed.repair\n\
             admin = \"127.0.0.1:{admin}\"   # its admin.listen"
        );
    }
    text
}

fn services(node: u8) -> String {
    let Ports { public, trade, .. } = Ports::of(node);
    format!(
        "\n# `rialto serve` beside this node (docs/api.md).\n\
         [serve]\n\
         public = \"127.0.0.1:{public}\"\n\
         trade = \"127.0.0.1:{trade}\"\n\
         data = \"serve-{node}\"\n"
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use rialto_control::config::{ClusterConfig, Config, LevelConfig, SnapshotsConfig, serve};
    use std::collections::BTreeSet;
    use std::path::Path;

    #[test]
    fn the_nodes_agree_and_share_no_port_or_directory() {
        let path = Path::new("node.toml");
        for voters in 1..=3 {
            let first = Config::parse(path, &of_node(voters, 1)).unwrap();
            let mut taken = BTreeSet::new();
            for node in 1..=voters {
                let text = of_node(voters, node);
                let config = Config::parse(path, &text).unwrap();
                let cluster = config.cluster.as_ref().unwrap();
                assert!(*cluster == ClusterConfig { node, ..first.cluster.clone().unwrap() });
                assert_eq!(cluster.voters, Vec::from_iter(1..=voters));
                assert_eq!(config.gateway.key, first.gateway.key);

                let own = cluster.own();
                let levels = LevelConfig::parse(path, &text, &config.feed).unwrap();
                let servers = levels[1].repair_servers(&config);
                assert_eq!(servers.len(), usize::from(voters));
                assert_eq!(servers[usize::from(node - 1)], levels[1].feed.repair);
                assert_eq!(servers[0].to_string(), "127.0.0.1:9123");
                let snapshots = SnapshotsConfig::parse(path, &text, &config.feed).unwrap();
                let services = serve::table(serve::values_of(path, &text).unwrap());
                let addresses = [own.raft, own.peer, own.gateway, own.repair, snapshots.listen];
                let addresses = addresses
                    .into_iter()
                    .chain([own.admin.unwrap()])
                    .chain(levels.map(|level| level.feed.repair));
                let uses = addresses
                    .map(|address| format!("\"{address}\""))
                    .chain(["public", "trade", "data"].map(|key| services[key].to_string()))
                    .chain([config.data.display().to_string()]);
                for used in uses {
                    assert!(taken.insert(used.clone()), "node {node} of {voters}: {used}");
                }
            }
        }
    }
}
