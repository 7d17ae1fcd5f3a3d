//! The hosts of a venue and of its clients: this one, or network namespaces that are joined by veth.

use crate::LoadError;
use rialto_host::wire::{Bridge, Side, Wire};
use std::net::Ipv4Addr;

/// What connects a venue with its clients.
pub enum Network {
    /// All run on this host.
    Loopback,
    /// One host has the clients, and one has the venue.
    Wire(Wire),
    /// The first host has the clients, and each further one a node.
    Bridge(Bridge),
}

impl Network {
    /// The clients' host; `None`: this one.
    pub fn client_host(&self) -> Option<&Side> {
        match self {
            Network::Loopback => None,
            Network::Wire(wire) => Some(&wire.clients),
            Network::Bridge(bridge) => Some(&bridge.hosts[0]),
        }
    }

    /// The host of the node with this index; `None`: this one. Panics if a bridge has too few.
    pub fn node_host(&self, index: usize) -> Option<&Side> {
        match self {
            Network::Loopback => None,
            Network::Wire(wire) => Some(&wire.exchange),
            Network::Bridge(bridge) => Some(&bridge.hosts[index + 1]),
        }
    }

    /// The address of the clients' host.
    pub fn client_ip(&self) -> Ipv4Addr {
        ip_of(self.client_host())
    }

    /// The address of a node's host.
    pub fn node_ip(&self, index: usize) -> Ipv4Addr {
        ip_of(self.node_host(index))
    }

    /// Moves the calling thread, and those that it will start, to the clients' host.
    pub fn enter_client_host(&self) -> Result<(), LoadError> {
        enter(self.client_host())
    }

    /// Moves the calling thread, and those that it will start, to a node's host.
    pub fn enter_node_host(&self, index: usize) -> Result<(), LoadError> {
        enter(self.node_host(index))
    }
}

impl std::fmt::Display for Network {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            Network::Loopback => "loopback",
            Network::Wire(_) => "veth",
            Network::Bridge(_) => "veth and a bridge",
        })
    }
}

fn ip_of(host: Option<&Side>) -> Ipv4Addr {
    host.map_or(Ipv4Addr::LOCALHOST, |host| host.ip)
}

fn enter(host: Option<&Side>) -> Result<(), LoadError> {
    let entered = host.map_or(Ok(()), Side::enter);
    entered.map_err(|error| LoadError(format!("cannot enter a network namespace: {error}")))
}
