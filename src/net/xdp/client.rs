//! The ports of a client on one interface, all for one thread.

use super::{Attachment, Errand, Nic, NicConfig, Path, PathWish, XdpError};
use crate::{AnyPort, Port, UdpPort};
use std::net::{Ipv4Addr, SocketAddrV4};

/// What [`ClientPorts::open`] makes.
#[non_exhaustive]
pub struct ClientPorts {
    /// For sessions and for repair. The last one also receives and transmits for all other ports: poll it in each cycle.
    pub unicast: Vec<AnyPort>,
    /// One for each group.
    pub groups: Vec<AnyPort>,
    /// With AF_XDP: give it a duty cycle about every millisecond. It makes system calls.
    pub errand: Option<Errand>,
    /// The path that was taken.
    pub path: Path,
}

impl ClientPorts {
    /// Opens `count` unicast ports, at least one, and joins `groups`, on the interface that has the address `own`. AF_XDP
    /// takes 16 ports in all, and reads every queue of the interface, with 16 MiB of locked memory for each. If the host
    /// refuses that, it reads the first queue alone; [`Errand::bypass_counters`] then shows what arrives on the others.
    ///
    /// # Errors
    /// If the host refuses a socket, or every path that `wish` allows.
    pub fn open(
        wish: PathWish,
        own: Ipv4Addr,
        count: usize,
        groups: &[SocketAddrV4],
    ) -> Result<ClientPorts, XdpError> {
        let groups: Vec<_> = groups.iter().map(|&group| (group, Vec::new())).collect();
        ClientPorts::open_sources(wish, own, count, &groups)
    }

    /// As [`ClientPorts::open`], with the sources of each group: see [`UdpPort::join_sources`] and [`Nic::join_sources`].
    ///
    /// # Errors
    /// Also if a source is wrong.
    pub fn open_sources(
        wish: PathWish,
        own: Ipv4Addr,
        count: usize,
        groups: &[(SocketAddrV4, Vec<Ipv4Addr>)],
    ) -> Result<ClientPorts, XdpError> {
        let sockets = || {
            (0..count)
                .map(|_| UdpPort::bind(SocketAddrV4::new(own, 0)))
                .collect::<Result<Vec<_>, _>>()
        };
        if wish != PathWish::Udp {
            // The kernel chooses free numbers, and the sockets are closed again.
            let addresses: Vec<_> = sockets()?.iter().map(Port::local).collect();
            match ClientPorts::bypass(wish, own, &addresses, groups) {
                Err(_) if wish.allows_udp() => {}
                result => return result,
            }
        }
        let groups = groups
            .iter()
            .map(|(group, sources)| UdpPort::join_sources(*group, own, sources).map(AnyPort::Udp))
            .collect::<Result<_, _>>()?;
        Ok(ClientPorts {
            unicast: sockets()?.into_iter().map(AnyPort::Udp).collect(),
            groups,
            errand: None,
            path: Path::Udp,
        })
    }

    fn bypass(
        wish: PathWish,
        own: Ipv4Addr,
        addresses: &[SocketAddrV4],
        groups: &[(SocketAddrV4, Vec<Ipv4Addr>)],
    ) -> Result<ClientPorts, XdpError> {
        let interface = af_xdp::Interface::with_address(own)?;
        let config = NicConfig {
            queues: Attachment::of(&interface)?.queues(),
            interface: interface.name,
            modes: wish.modes(),
            destinations: addresses
                .iter()
                .chain(groups.iter().map(|(group, _)| group))
                .copied()
                .collect(),
            busy_poll: false,
        };
        let mut nic = match Nic::open(&config) {
            Err(XdpError::Host(_)) if config.queues.len() > 1 => {
                Nic::open(&NicConfig { queues: vec![0], ..config })?
            }
            opened => opened?,
        };
        let mut unicast =
            addresses.iter().map(|&address| nic.bind(address)).collect::<Result<Vec<_>, _>>()?;
        let groups = groups
            .iter()
            .map(|(group, sources)| nic.join_sources(*group, own, sources))
            .collect::<Result<Vec<_>, _>>()?;
        let (path, duties) = (nic.path(), nic.start()?);
        let last = unicast.pop().map(|port| port.alone(duties.receive, duties.transmit));
        unicast.extend(last);
        let [unicast, groups] = [unicast, groups]
            .map(|ports| ports.into_iter().map(|port| AnyPort::Xdp(Box::new(port))).collect());
        Ok(ClientPorts { unicast, groups, errand: Some(duties.errand), path })
    }
}
