//! Where a feed is, and how this host joins it.

use rialto_net::udp::is_source_specific;
use std::net::{Ipv4Addr, SocketAddrV4};

/// All that a join needs. [`Sheet::feed`](crate::Sheet::feed) reads it from a member's sheet, and
/// [`settings::feed`](crate::settings::feed) from texts.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct FeedAddresses {
    /// Multicast group and port of line A.
    pub group_a: SocketAddrV4,
    /// Multicast group and port of line B.
    pub group_b: SocketAddrV4,
    /// Address of the own network interface on which the groups are joined, and from which repair is requested.
    pub interface: Ipv4Addr,
    /// Repair servers, asked in turn when one is silent. Empty: no repair. List every node of a cluster: all senders
    /// with the IP address of one of them are the same venue.
    pub repair: Vec<SocketAddrV4>,
    /// For lines on networks of their own: this host's addresses on those of lines A and B. `None`: `interface`.
    pub line_interfaces: [Option<Ipv4Addr>; 2],
    /// Every address from which the venue sends, on either line and from any node. Packets of other senders are not
    /// received. Networks demand sources for groups in 232.0.0.0/8. Empty: see [`FeedAddresses::line_sources`].
    pub sources: Vec<Ipv4Addr>,
}

impl FeedAddresses {
    /// Lines A and B on one interface, without named sources.
    pub fn new(
        [group_a, group_b]: [SocketAddrV4; 2],
        interface: Ipv4Addr,
        repair: Vec<SocketAddrV4>,
    ) -> FeedAddresses {
        FeedAddresses {
            group_a,
            group_b,
            interface,
            repair,
            line_interfaces: [None; 2],
            sources: Vec::new(),
        }
    }

    /// The sources with which lines A and B are joined; none means any. They are [`FeedAddresses::sources`]. Without those,
    /// a group in 232.0.0.0/8 gets the hosts of the repair servers, unless its line is on a network of its own: it has
    /// another source there, which only the venue knows.
    pub fn line_sources(&self) -> [Vec<Ipv4Addr>; 2] {
        let [own_a, own_b] = self.line_interfaces;
        [(self.group_a, own_a), (self.group_b, own_b)].map(|(group, own)| {
            let is_apart = own.is_some_and(|own| own != self.interface);
            if !self.sources.is_empty() || is_apart || !is_source_specific(*group.ip()) {
                return self.sources.clone();
            }
            let hosts = self.repair.iter().map(|server| *server.ip());
            hosts.filter(|ip| !ip.is_unspecified()).collect()
        })
    }
}
