//! Whether multicast can leave from an address, whichever interface has it now. Cold path.

use std::net::Ipv4Addr;

use crate::error::{Error, Result};
use crate::netlink::{Netlink, Request, attribute};
use crate::qdisc::Qdisc;

/// `sizeof(struct rtmsg)`
const RTMSG_BYTES: usize = 12;
/// The kernel sends to every group through the interface that has the source address.
const ANY_GROUP: Ipv4Addr = Ipv4Addr::new(239, 0, 0, 1);

/// Asks for links by an address, so an interface may be removed and made again. It needs no privilege, and opens no
/// descriptor after [`LinkWatch::open`].
#[derive(Debug)]
pub struct LinkWatch(Netlink);

impl LinkWatch {
    /// For the calling thread's network namespace. Err: the process gets no netlink socket.
    pub fn open() -> Result<LinkWatch> {
        Netlink::open().map(LinkWatch).map_err(|error| Error::os("opening", "netlink", error))
    }

    /// True when an interface has the address `own`, is up, and has a carrier. Four system calls.
    pub fn is_up(&mut self, own: Ipv4Addr) -> bool {
        let link = self.interface_of(own).and_then(|index| self.0.link(index).ok()?);
        link.is_some_and(|link| link.link_is_up())
    }

    /// Packets that queues have [dropped silently](Qdisc::drops_silently): those of the interface that has the address `own`, and of
    /// the interfaces with the indexes `below`. `None`: the kernel does not say.
    pub fn silent_drops(&mut self, own: Ipv4Addr, below: &[u32]) -> Option<u64> {
        let (index, mut all) = (self.interface_of(own)?, Qdisc::ask(&mut self.0).ok()?);
        all.retain(|qdisc| qdisc.interface == index || below.contains(&qdisc.interface));
        Some(all.iter().filter(|it| it.drops_silently()).map(|it| u64::from(it.drops)).sum())
    }

    fn interface_of(&mut self, own: Ipv4Addr) -> Option<u32> {
        let mut fixed = [0; RTMSG_BYTES];
        fixed[..3].copy_from_slice(&[libc::AF_INET as u8, 32, 32]); // whole addresses
        let request = Request::new(libc::RTM_GETROUTE, 0, &fixed)
            .attribute(libc::RTA_DST, &ANY_GROUP.octets())
            .attribute(libc::RTA_SRC, &own.octets());
        let route = self.0.ask(request).ok()??;
        let index = attribute(route.body.get(RTMSG_BYTES..)?, libc::RTA_OIF)?;
        index.first_chunk().copied().map(u32::from_ne_bytes)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_that_no_interface_has_is_not_up() {
        let mut watch = LinkWatch::open().unwrap();
        assert!(watch.is_up(Ipv4Addr::LOCALHOST));
        assert!(!watch.is_up(Ipv4Addr::new(192, 0, 2, 77)));
    }
}
