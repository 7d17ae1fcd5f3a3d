//! The feed's groups are one venue's: a second one is refused before it writes or sends anything.
//!
//! Consumes the feed's addresses; produces a claim that lasts as long as the venue. Two venues on one group mix their
//! market data, and subscribers cannot always tell them apart. On this host a name in the kernel is the claim, gone
//! with the process however it ends. A venue on another host is heard: it sends a heartbeat every second. Must not
//! know agents or logs.

use crate::StartError;
use crate::cluster::home::Identity;
use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::Nanos;
use rialto_base::wire::mold;
use rialto_control::config::{ClusterConfig, Config, FeedConfig, LineConfig};
use rialto_net::{Port, UdpPort};
use rialto_store::FileStorage;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::os::linux::net::SocketAddrExt;
use std::os::unix::net::{SocketAddr, UnixDatagram};
use std::time::Duration;

/// A heartbeat of another venue comes within a second; a tenth more for its way.
const LISTEN_NS: u64 = 1_100_000_000;

/// Both groups. Dropped, another venue can have them.
#[derive(Debug, Default)]
pub(super) struct GroupClaim {
    _names: Vec<UnixDatagram>,
}

impl GroupClaim {
    /// Claims both groups on this host, for a cluster's `node` if it is one. Err: another venue of this host has one.
    pub(super) fn new(feed: &FeedConfig, node: Option<u8>) -> Result<GroupClaim, StartError> {
        let mut names = Vec::new();
        for (key, group) in [("feed.a", feed.a), ("feed.b", feed.b)] {
            match claim(group, feed.interface, node) {
                Ok(name) => names.push(name),
                Err(error) if error.kind() == std::io::ErrorKind::AddrInUse => {
                    let who = "another venue on this host".into();
                    return Err(StartError::GroupTaken { key, group, who });
                }
                // No such sockets in this container: other hosts are listened for all the same.
                Err(error) => {
                    tracing::info!("{key} {group} cannot be reserved on this host: {error}")
                }
            }
        }
        Ok(GroupClaim { _names: names })
    }
}

/// A name of the kernel's that one process can have, in this network namespace as the group itself
/// (unix(7), abstract sockets).
fn claim(
    group: SocketAddrV4,
    interface: Ipv4Addr,
    node: Option<u8>,
) -> std::io::Result<UnixDatagram> {
    let name = |node: Option<u8>| {
        let node = node.map_or(String::new(), |id| format!("/{id}"));
        SocketAddr::from_abstract_name(format!("rialto-feed/{group}/{interface}{node}"))
    };
    // The nodes of a cluster share the groups with each other, but not with a venue of one machine.
    let probe = UnixDatagram::unbound()?;
    let rivals = if node.is_some() { vec![None] } else { (1..=u8::MAX).map(Some).collect() };
    if rivals
        .into_iter()
        .any(|rival| name(rival).is_ok_and(|name| probe.connect_addr(&name).is_ok()))
    {
        return Err(std::io::ErrorKind::AddrInUse.into());
    }
    UnixDatagram::bind_addr(&name(node)?)
}

/// Err: the node of `config` has never been part of a cluster, and another venue has the feed's groups. Later starts
/// only report that, because the cluster may need the node. Cost: listens for a second, unless on loopback.
pub(super) fn refuse_taken(config: &Config) -> Result<(), StartError> {
    let is_new = Identity::read(&FileStorage, &config.data)?.is_none();
    let Some(cluster) = config.cluster.as_ref().filter(|_| is_new) else { return Ok(()) };
    GroupClaim::new(&config.feed, Some(cluster.node))?;
    Listening::begin(config).map_or(Ok(()), |mut listening| {
        listening.set_members(cluster);
        listening.wait()
    })
}

/// Listens on both groups, for a venue on another host.
pub(super) struct Listening {
    lines: Vec<(&'static str, SocketAddrV4, UdpPort)>,
    clock: SystemClock,
    since: Nanos,
    /// What this venue sends itself.
    own: Vec<SocketAddrV4>,
    /// The nodes of its cluster.
    members: Vec<Ipv4Addr>,
}

impl Listening {
    /// Begins; `None` on loopback, where nobody but this host sends. A host that permits no membership hears
    /// nothing: that is a log line and no reason not to start.
    pub(super) fn begin(config: &Config) -> Option<Listening> {
        if config.lines().iter().all(|line| line.interface.is_loopback()) {
            return None;
        }
        let mut lines = Vec::new();
        for (key, LineConfig { group, interface, .. }) in
            ["feed.a", "feed.b"].into_iter().zip(config.lines())
        {
            // The members' addresses on a line's own network are not known, so their feed would look like another venue's.
            if config.cluster.is_some() && interface != config.feed.interface {
                continue;
            }
            match UdpPort::join(group, interface) {
                Ok(port) => lines.push((key, group, port)),
                Err(error) => {
                    tracing::warn!("cannot check whether another venue sends to {key}: {error}");
                }
            }
        }
        let clock = SystemClock::new();
        Some(Listening { lines, since: clock.now(), clock, own: Vec::new(), members: Vec::new() })
    }

    /// Packets from these addresses are the venue's own.
    pub(super) fn set_own(&mut self, own: Vec<SocketAddrV4>) {
        self.own = own;
    }

    /// So are packets from the hosts of its cluster.
    pub(super) fn set_members(&mut self, cluster: &ClusterConfig) {
        self.members = cluster.members.iter().map(|member| *member.repair.ip()).collect();
    }

    /// True when a venue that runs would have been heard.
    pub(super) fn is_over(&self) -> bool {
        self.lines.is_empty() || self.clock.now().since(self.since) >= LISTEN_NS
    }

    /// Waits until a venue that runs would have been heard. Err: one was.
    pub(super) fn wait(&mut self) -> Result<(), StartError> {
        while !self.is_over() {
            self.look()?;
            std::thread::sleep(Duration::from_millis(20));
        }
        self.look()
    }

    /// Looks at what has come so far.
    pub(super) fn look(&mut self) -> Result<(), StartError> {
        for (key, group, port) in &mut self.lines {
            let mut heard = None;
            port.receive(|datagram, from| {
                // With an interface of 0.0.0.0 the own address is not known, but the port is.
                let is_own = self.own.iter().any(|own| {
                    own.port() == from.port()
                        && (own.ip() == from.ip() || own.ip().is_unspecified())
                });
                if let Ok((header, packet)) = mold::parse(datagram)
                    && !is_own
                    && !self.members.contains(from.ip())
                    && !matches!(packet, mold::Packet::Request)
                {
                    heard = Some((from, header.session));
                }
            });
            if let Some((from, session)) = heard {
                let who = format!("a venue at {from}, session {}", session.text());
                return Err(StartError::GroupTaken { key, group: *group, who });
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn feed(process: u32) -> FeedConfig {
        let [_, a, b, c] = process.to_be_bytes();
        let group = |port| SocketAddrV4::new(Ipv4Addr::new(239, a, b, c), port);
        FeedConfig {
            interface: Ipv4Addr::LOCALHOST,
            a: group(9_101),
            b: group(9_102),
            repair: SocketAddrV4::new(Ipv4Addr::LOCALHOST, 9_103),
            repair_bytes_per_second: 5_000_000,
            ttl: 1,
        }
    }

    #[test]
    fn a_second_venue_on_a_group_is_refused_while_the_first_one_lives() {
        let first = feed(std::process::id());
        let claimed = GroupClaim::new(&first, None).unwrap();
        // One group in common is enough.
        let other = SocketAddrV4::new(Ipv4Addr::new(239, 0, 0, 1), 9_101);
        let second = FeedConfig { a: other, ..first };
        assert!(GroupClaim::new(&second, Some(1)).is_err());
        let refused = GroupClaim::new(&second, None).unwrap_err().to_string();
        assert!(refused.contains("feed.b") && refused.contains(&first.b.to_string()), "{refused}");
        drop(claimed);
        assert!(GroupClaim::new(&second, None).is_ok());
        let _nodes = [1, 2].map(|id| GroupClaim::new(&second, Some(id)).unwrap());
        assert!(GroupClaim::new(&second, None).is_err());
    }
}
