//! The addresses, directories and configuration files of one venue.

use super::{Network, free_ports};
use crate::LoadError;
use rialto_base::types::hex;
use rialto_base::wire::session::hmac_sha256;
use rialto_store::memory_free_bytes;
use std::io::ErrorKind;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::{Arc, LazyLock};
use toml::{Table, Value};

/// What a node's hot tier may take of /dev/shm: a minute at 43,000 orders a second.
const HOT_BYTES: u64 = 1 << 30;
/// A node's ports, with those that its services derive from theirs.
const NODE_PORTS: u16 = 30;

/// Where one venue runs. Dropping it removes its directories.
pub struct Site {
    /// Its hosts.
    pub network: Arc<Network>,
    /// Has the configurations and the data directories.
    pub dir: PathBuf,
    /// Has the hot tiers. It is inside [`Site::dir`] if /dev/shm has too little room.
    pub hot: PathBuf,
    /// A node's id is its index + 1.
    pub nodes: Vec<Node>,
    /// Lines A and B.
    pub groups: [SocketAddrV4; 2],
    /// True: the directories stay.
    pub is_kept: bool,
}

/// The files and addresses of one node.
pub struct Node {
    /// Its configuration file.
    pub config: PathBuf,
    /// Its data directory.
    pub data: PathBuf,
    /// Its hot tier.
    pub hot: PathBuf,
    /// Takes orders.
    pub gateway: SocketAddrV4,
    /// Answers requests for feed messages.
    pub repair: SocketAddrV4,
    /// Raft, in a cluster.
    pub raft: SocketAddrV4,
    /// Reports and fetching, in a cluster.
    pub peer: SocketAddrV4,
    /// The admin port, if the tables have `[admin]`.
    pub admin: SocketAddrV4,
    /// `serve.public`, if the tables have `[serve]` without one.
    pub public: SocketAddrV4,
}

/// The key with this name, in this process. It is drawn, because a venue takes no published key beside another address than loopback.
pub fn secret(name: &str) -> [u8; 32] {
    static SEED: LazyLock<[u8; 32]> = LazyLock::new(|| {
        let mut seed = [0; 32];
        getrandom::fill(&mut seed).expect("Linux gives random numbers");
        seed
    });
    hmac_sha256(&SEED, &[name.as_bytes()])
}

impl Site {
    /// Finds free ports for `count` nodes, and makes a new directory for temporary files whose name begins with `name`.
    pub fn new(name: &str, network: Arc<Network>, count: usize) -> Result<Site, LoadError> {
        let first = free_ports(2 + NODE_PORTS * count as u16)?;
        // Organisation-local scope (RFC 2365), a pair for each process, so that their feeds do not mix.
        let pair = (std::process::id() % 250) as u8;
        let groups = [1, 2].map(|line| {
            SocketAddrV4::new(Ipv4Addr::new(239, 192, pair, line), first + u16::from(line) - 1)
        });
        let gateway = |index| {
            SocketAddrV4::new(network.node_ip(index), first + 2 + NODE_PORTS * index as u16)
        };
        let gateways = Vec::from_iter((0..count).map(gateway));
        Site::at(name, network, &gateways, groups)
    }

    /// As [`Site::new`], with a node at each of `gateways`. A node's other ports follow that of its gateway.
    pub fn at(
        name: &str,
        network: Arc<Network>,
        gateways: &[SocketAddrV4],
        groups: [SocketAddrV4; 2],
    ) -> Result<Site, LoadError> {
        let (above, shm) = (std::env::temp_dir(), Path::new("/dev/shm"));
        let name = new_directory(&above, &format!("{name}-{}", std::process::id()));
        let name = name.map_err(|error| {
            LoadError(format!("cannot create a directory in {}: {error}", above.display()))
        })?;
        let dir = above.join(&name);
        let hot = match memory_free_bytes(shm) {
            Some(free) if free >= HOT_BYTES * gateways.len() as u64 => shm.join(&name),
            _ => dir.join("hot"),
        };
        let node = |(first, id): (&SocketAddrV4, usize)| {
            let [gateway, repair, raft, peer, admin, public] =
                std::array::from_fn(|n| SocketAddrV4::new(*first.ip(), first.port() + n as u16));
            let (config, data, hot) = match gateways.len() {
                1 => (dir.join("rialto.toml"), dir.join("data"), hot.clone()),
                _ => (
                    dir.join(format!("node{id}.toml")),
                    dir.join(format!("data-{id}")),
                    hot.join(format!("node{id}")),
                ),
            };
            Node { config, data, hot, gateway, repair, raft, peer, admin, public }
        };
        let nodes = gateways.iter().zip(1..).map(node).collect();
        Ok(Site { network, dir, hot, nodes, groups, is_kept: false })
    }

    /// Where brokers send.
    pub fn gateways(&self) -> Vec<SocketAddrV4> {
        self.nodes.iter().map(|node| node.gateway).collect()
    }

    /// Where subscribers ask for repair.
    pub fn repair_servers(&self) -> Vec<SocketAddrV4> {
        self.nodes.iter().map(|node| node.repair).collect()
    }

    /// True if the hot tiers are on the disk.
    pub fn is_degraded(&self) -> bool {
        self.hot.starts_with(&self.dir)
    }

    /// Writes the configuration of the node with this index. It has the keys of all `layers`, which are texts of TOML. A later layer
    /// replaces the values of an earlier one. The site adds its addresses and directories, also to `[admin]`, `[serve]` and `[cluster]` if these exist.
    pub fn configure(&self, index: usize, layers: &[&str]) -> Result<(), LoadError> {
        let file = &self.nodes[index].config;
        let failed = |error: &dyn std::fmt::Display| {
            LoadError(format!("cannot write {}: {error}", file.display()))
        };
        let mut all = Table::new();
        for layer in layers {
            merge(&mut all, layer.parse().map_err(|error| failed(&error))?);
        }
        let own = self.tables(index, &all);
        merge(&mut all, own);
        std::fs::write(file, all.to_string()).map_err(|error| failed(&error))
    }

    /// The site's part of a configuration whose other tables are `given`.
    fn tables(&self, index: usize, given: &Table) -> Table {
        let Node { data, hot, gateway, repair, admin, public, .. } = &self.nodes[index];
        let data = data.strip_prefix(&self.dir).unwrap_or(data);
        let ([a, b], has_admin) = (self.groups, given.contains_key("admin"));
        let mut all = Table::new();
        let mut set = |table: &str, key: &str, value: Value| {
            merge(&mut all, table_of([(table, table_of([(key, value)]).into())]));
        };
        set("venue", "data", text(data.display()));
        set("venue", "hot", text(hot.display()));
        set("venue", "degraded", self.is_degraded().into());
        set("venue", "test_keys", true.into());
        set("gateway", "listen", text(gateway));
        set("feed", "a", text(a));
        set("feed", "b", text(b));
        set("feed", "repair", text(repair));
        set("feed", "interface", text(gateway.ip()));
        if has_admin {
            set("admin", "listen", text(admin));
        }
        if given.get("serve").is_some_and(|serve| serve.get("public").is_none()) {
            set("serve", "public", text(public));
        }
        if given.contains_key("cluster") {
            // Sessions continue on another node only if all have the same key.
            set("gateway", "key", text(hex(&secret("gateway"))));
            set("cluster", "key", text(hex(&secret("cluster"))));
            set("cluster", "node", (index as i64 + 1).into());
            let members = self.nodes.iter().zip(1..).map(|(node, id)| node.member(id, has_admin));
            set("cluster", "member", Vec::from_iter(members).into());
        }
        all
    }

    /// `program` with `words` and the configuration of the node with this index, on that node's host.
    pub fn command(&self, index: usize, program: &Path, words: &[&str]) -> Command {
        let mut command = Command::new(program);
        if let Some(host) = self.network.node_host(index) {
            rialto_host::wire::place(&mut command, host.fd());
        }
        command.args(words).arg("--config").arg(&self.nodes[index].config);
        command
    }
}

impl Drop for Site {
    fn drop(&mut self) {
        if !self.is_kept {
            // Nothing here is worth an error at the end of a run. The directory goes last: while it exists, no other run takes its name.
            let _ = std::fs::remove_dir_all(&self.hot);
            let _ = std::fs::remove_dir_all(&self.dir);
        }
    }
}

impl Node {
    /// Its `[[cluster.member]]`.
    fn member(&self, id: i64, has_admin: bool) -> Table {
        let mut member = table_of([
            ("id", id.into()),
            ("raft", text(self.raft)),
            ("peer", text(self.peer)),
            ("gateway", text(self.gateway)),
            ("repair", text(self.repair)),
        ]);
        member.extend(has_admin.then(|| ("admin".into(), text(self.admin))));
        member
    }
}

fn text(value: impl ToString) -> Value {
    value.to_string().into()
}

fn table_of<const N: usize>(values: [(&str, Value); N]) -> Table {
    values.into_iter().map(|(key, value)| (key.to_string(), value)).collect()
}

/// Joins tables. Any other value of `later`, also a list, replaces that of `all`.
fn merge(all: &mut Table, later: Table) {
    for (key, value) in later {
        match (all.get_mut(&key), value) {
            (Some(Value::Table(earlier)), Value::Table(later)) => merge(earlier, later),
            (_, value) => _ = all.insert(key, value),
        }
    }
}

/// Makes a new directory in `above`, and returns its name: `wanted`, or that with a number. A run that was killed leaves its own
/// behind, with a trading day that must not go on. In a container the next run often has the same process id.
fn new_directory(above: &Path, wanted: &str) -> std::io::Result<String> {
    std::fs::create_dir_all(above)?;
    let (mut name, mut runs) = (wanted.to_string(), 1);
    loop {
        match std::fs::create_dir(above.join(&name)) {
            Err(error) if error.kind() == ErrorKind::AlreadyExists => {
                runs += 1;
                name = format!("{wanted}-{runs}");
            }
            made => return made.map(|()| name),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rialto_control::config::Config;

    const MARKET: &str = "venue.name = 'FIRST'\nvenue.durability = 'memory'\nsymbol = [{ name = 'ALPH' }]\n\
        firm = [{ name = 'ALFA' }]\naccount = [{ name = 'A001', firm = 'ALFA' }]";

    fn site(count: u8) -> Site {
        let gateway = |id| SocketAddrV4::new(Ipv4Addr::new(127, 0, 0, id), 9_001);
        let groups = ["239.192.0.1:9101", "239.192.0.2:9102"].map(|group| group.parse().unwrap());
        let gateways = Vec::from_iter((1..=count).map(gateway));
        Site::at("rialto-site", Network::Loopback.into(), &gateways, groups).unwrap()
    }

    fn market() -> String {
        let key = hex(&secret("ALFA01"));
        format!(
            "{MARKET}\nsession = [{{ user = 'ALFA01', firm = 'ALFA', account = 'A001', key = '{key}', allow = ['127.0.0.1'] }}]"
        )
    }

    #[test]
    fn a_later_layer_replaces_single_keys_and_the_site_has_the_last_word() {
        let site = site(1);
        site.configure(0, &[&market(), "venue.name = 'LATER'\ngateway.listen = 'theirs'"]).unwrap();
        let written: Table =
            std::fs::read_to_string(&site.nodes[0].config).unwrap().parse().unwrap();
        let value = |table: &str, key: &str| written[table][key].as_str().unwrap();
        assert_eq!([value("venue", "name"), value("venue", "durability")], ["LATER", "memory"]);
        assert_eq!(value("gateway", "listen"), "127.0.0.1:9001");
        assert!(Config::load(&site.nodes[0].config).unwrap().cluster.is_none());
    }

    #[test]
    fn each_node_of_a_cluster_gets_a_valid_file_and_the_directory_ends_with_the_site() {
        let site = site(3);
        for (index, node) in site.nodes.iter().enumerate() {
            site.configure(index, &[&market(), "cluster.voters = [1, 2, 3]"]).unwrap();
            let cluster = Config::load(&node.config).unwrap().cluster.unwrap();
            assert_eq!(cluster.own().raft, node.raft);
        }
        let config = site.nodes[0].config.clone();
        drop(site);
        assert!(!config.exists());
    }

    #[test]
    fn no_run_goes_on_with_what_a_killed_one_left() {
        let above = tempfile::tempdir().unwrap();
        std::fs::create_dir(above.path().join("rialto-demo-7")).unwrap();
        for name in ["rialto-demo-7-2", "rialto-demo-7-3"] {
            assert_eq!(new_directory(above.path(), "rialto-demo-7").unwrap(), name);
            assert!(above.path().join(name).is_dir());
        }
    }
}
