//! The feed's lines: `feed.interface_a`, `feed.interface_b`, `network.path_a` and `network.path_b`.
//!
//! Consumes those keys; produces for each line where and how it leaves. Must not ask the host.

use super::Config;
use super::table::Section;
use rialto_net::xdp::PathWish;
use std::net::{Ipv4Addr, SocketAddrV4};

const INTERFACE_KEYS: [&str; 2] = ["interface_a", "interface_b"];
const PATH_KEYS: [&str; 2] = ["path_a", "path_b"];

/// The keys that give the feed's lines and Raft another way than the orders have. `None`: the file does not have the key.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct Routes {
    /// `feed.interface_a` and `feed.interface_b`. [`Config::lines`] adds their defaults.
    pub line_interfaces: [Option<Ipv4Addr>; 2],
    /// `network.path_a` and `network.path_b`.
    pub line_paths: [Option<PathWish>; 2],
    /// `network.path_raft`. Without it Raft takes the path of the orders if it is on their interface, and sockets otherwise.
    pub raft_path: Option<PathWish>,
}

/// Line A or line B of the feed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct LineConfig {
    /// `a` or `b`, as in the names of its keys.
    pub name: char,
    /// Where it sends to.
    pub group: SocketAddrV4,
    /// Address of the interface that it leaves by.
    pub interface: Ipv4Addr,
    /// The ways that it may take.
    pub path: PathWish,
    /// It has a key of its own. Otherwise it takes the way that the orders take.
    pub is_apart: bool,
}

impl Config {
    /// Lines A and B.
    pub fn lines(&self) -> [LineConfig; 2] {
        let Routes { line_interfaces: interfaces, line_paths: paths, .. } = self.routes;
        [(0, 'a', self.feed.a), (1, 'b', self.feed.b)].map(|(at, name, group)| LineConfig {
            name,
            group,
            interface: interfaces[at].unwrap_or(self.feed.interface),
            path: paths[at].unwrap_or(self.network.path),
            is_apart: interfaces[at].is_some() || paths[at].is_some(),
        })
    }
}

/// The keys of `[feed]`.
pub(super) fn read_interfaces(s: &mut Section, routes: &mut Routes) {
    let allowed = "must be the IPv4 address of the interface that sends this line (`ip -br address` lists them)";
    let of_one_host =
        |ip: &Ipv4Addr| !(ip.is_unspecified() || ip.is_multicast() || ip.is_broadcast());
    routes.line_interfaces =
        INTERFACE_KEYS.map(|key| s.optional(key, allowed, |t| t.parse().ok().filter(of_one_host)));
}

/// The keys of `[network]`, after [`read_interfaces`]. `path` and `interface` are `network.path` and `feed.interface`.
pub(super) fn read_paths(
    s: &mut Section,
    allowed: &str,
    (path, interface): (PathWish, Option<Ipv4Addr>),
    routes: &mut Routes,
) {
    for (at, key) in PATH_KEYS.into_iter().enumerate() {
        routes.line_paths[at] = s.optional(key, allowed, |t| t.parse().ok());
        let (own_path, own_interface) = (routes.line_paths[at], routes.line_interfaces[at]);
        let is_on_no_card = |ip: Ipv4Addr| ip.is_loopback() || ip.is_unspecified();
        if let Some(path) = own_path.or(own_interface.map(|_| path))
            && !path.allows_udp()
            && own_interface.or(interface).is_some_and(is_on_no_card)
        {
            let what = format!("needs the address of a NIC in feed.{}", INTERFACE_KEYS[at]);
            s.fault(key, Some(path.text().into()), what);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rialto_base::testing::MustReplace;

    fn lines(feed: &str, network: &str) -> Result<[(String, PathWish, bool); 2], String> {
        let text = include_str!("../../../rialto.toml")
            .must_replace("\n[feed]", &format!("\n[feed]\n{feed}\n"));
        let config = Config::parse("x.toml".as_ref(), &format!("{text}\n[network]\n{network}\n"));
        let lines = config.map_err(|error| error.to_string())?.lines();
        Ok(lines.map(|line| (line.interface.to_string(), line.path, line.is_apart)))
    }

    #[test]
    fn a_line_has_what_its_own_keys_do_not_say_from_the_venue() {
        let usual = |path| ("127.0.0.1".to_string(), path, false);
        let apart = |path| ("10.3.0.1".to_string(), path, true);
        let (b, auto) = ("interface_b = \"10.3.0.1\"", PathWish::Auto);
        assert_eq!(lines("", "path = \"auto\""), Ok([usual(auto), usual(auto)]));
        assert_eq!(lines(b, "path = \"auto\""), Ok([usual(auto), apart(auto)]));
        assert_eq!(
            lines(b, "path_b = \"af_xdp\""),
            Ok([usual(PathWish::Udp), apart(PathWish::AfXdp)])
        );
    }

    #[test]
    fn keys_that_cannot_hold_are_refused() {
        for (feed, network, words) in [
            ("interface_a = \"eth1\"", "", "feed.interface_a = \"eth1\": must be the IPv4 address"),
            ("interface_b = \"0.0.0.0\"", "", "feed.interface_b"),
            ("", "path_a = \"af_xdp\"", "needs the address of a NIC in feed.interface_a"),
            ("", "path_b = \"xdp\"", "must be one of auto"),
            ("", "path_raft = \"udp\"", "needs [cluster]"),
        ] {
            let error = lines(feed, network).unwrap_err();
            assert!(error.contains(words), "{error}");
        }
    }
}
