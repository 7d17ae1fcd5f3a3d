//! Who may have the feed: `feed.allow`, or else the networks that the venue knows.
//!
//! Consumes the configuration and what only a running venue knows; produces the list, and its form as a file for the services. Must
//! not ask the host.

use super::Config;
use super::network::parse_ipv4_network;
use super::value::{Table, Value};
use ipnet::Ipv4Net;
use std::collections::BTreeSet;
use std::net::Ipv4Addr;

const LOOPBACK: Ipv4Net = Ipv4Net::new_assert(Ipv4Addr::new(127, 0, 0, 0), 8);

impl Config {
    /// The networks that get repair, snapshots and the whole book, in ascending order. Loopback is always among them.
    ///
    /// Without `feed.allow` they are those of the sessions and logins, the nodes, and `more`: the subnets of the feed's interfaces,
    /// and the networks of sessions that acts have added. A session that may log in from anywhere names no network.
    pub fn subscribers(&self, more: impl IntoIterator<Item = Ipv4Net>) -> Vec<Ipv4Net> {
        let mut all = BTreeSet::from_iter(self.link.allow.iter().copied());
        if all.is_empty() {
            let sessions = self.sessions.iter().flat_map(|session| &session.allow);
            all.extend(sessions.chain(&self.link.login_networks).copied().chain(more));
            all.extend(self.node_addresses().into_iter().map(Ipv4Net::from));
            all.retain(|network| {
                let address = network.addr();
                network.prefix_len() > 0 && !address.is_unspecified() && !address.is_loopback()
            });
        }
        all.insert(LOOPBACK);
        Vec::from_iter(all)
    }

    fn node_addresses(&self) -> Vec<Ipv4Addr> {
        let members = self.cluster.iter().flat_map(|cluster| &cluster.members);
        let members = members.flat_map(|one| [one.raft, one.peer, one.gateway, one.repair]);
        let addresses = members.chain([self.gateway.listen, self.feed.repair]).map(|one| *one.ip());
        addresses.chain(self.lines().map(|line| line.interface)).collect()
    }
}

/// The IPv4 networks of each `[[serve.login]]` of a whole file. The services report a fault in them.
pub(super) fn login_networks(values: &Table) -> Vec<Ipv4Net> {
    fn list<'a>(table: Option<&'a Value>, key: &str) -> &'a [Value] {
        match table {
            Some(Value::Table(table)) => match table.get(key) {
                Some(Value::Array(items)) => items,
                _ => &[],
            },
            _ => &[],
        }
    }
    let logins = list(values.get("serve"), "login");
    let networks = logins.iter().flat_map(|login| list(Some(login), "allow"));
    networks.filter_map(|network| parse_ipv4_network(network.as_str()?)).collect()
}

/// A list as the exchange leaves it in its data directory: a line for each network.
pub fn subscribers_file(networks: &[Ipv4Net]) -> String {
    networks.iter().map(|network| format!("{network}\n")).collect()
}

/// The list in such a file; `None` if it is damaged.
pub fn subscribers_of_file(text: &str) -> Option<Vec<Ipv4Net>> {
    // Cut short, `10.1.0.0/16` would be half of all addresses.
    text.strip_suffix('\n')?.lines().map(parse_ipv4_network).collect()
}

#[cfg(all(test, feature = "cli"))]
mod tests {
    use super::*;
    use rialto_base::testing::MustReplace;

    /// The list of the example after these edits, on a host whose feed has the subnet 10.5.0.0/24.
    fn list(edits: &[(&str, &str)]) -> String {
        let mut text = include_str!("../../../rialto.toml").to_string();
        for (old, new) in edits {
            assert!(text.contains(old), "{old}");
            text = text.replacen(old, new, 1);
        }
        text += "\n[[serve.login]]\nallow = [\"10.3.0.0/24\", \"2001:db8::/32\"]\n";
        let config = Config::parse("x.toml".as_ref(), &text).unwrap();
        subscribers_file(&config.subscribers(["10.5.0.0/24".parse().unwrap()])).replace('\n', " ")
    }

    #[test]
    fn the_list_has_what_the_file_names_unless_it_is_written() {
        let session = "\nallow = [\"127.0.0.1\"]";
        let network = (session, "\nallow = [\"10.1.0.0/16\", \"0.0.0.0/0\"]");
        let line = ("\n[feed]\n", "\n[feed]\ninterface_b = \"10.4.0.1\"\n");
        assert_eq!(
            list(&[network, line]),
            "10.1.0.0/16 10.3.0.0/24 10.4.0.1/32 10.5.0.0/24 127.0.0.0/8 "
        );
        let written = ("\n[feed]\n", "\n[feed]\nallow = [\"10.9.0.0/16\"]\n");
        assert_eq!(list(&[network, written]), "10.9.0.0/16 127.0.0.0/8 ");
        let anybody = written.1.must_replace("10.9.0.0/16", "0.0.0.0/0");
        assert_eq!(list(&[(written.0, &anybody)]), "0.0.0.0/0 127.0.0.0/8 ");
    }

    #[test]
    fn a_file_that_is_cut_gives_no_wider_list() {
        let networks = vec!["10.1.0.0/16".parse().unwrap(), LOOPBACK];
        let text = subscribers_file(&networks);
        assert_eq!(subscribers_of_file(&text), Some(networks.clone()));
        for length in 0..text.len() {
            let read = subscribers_of_file(&text[..length]).unwrap_or_default();
            assert!(networks.starts_with(&read), "{read:?}");
        }
    }
}
