//! The cards below a bond. Cold path. Source: `linux/if_link.h`.

use std::ffi::CStr;

use crate::device::Interface;
use crate::error::{Error, Result};
use crate::netlink::{IFINFOMSG_BYTES, Netlink, attribute};

const IFLA_NUM_RX_QUEUES: u16 = 32;

impl Interface {
    /// The interfaces whose master this one is: the members of a bond, a team or a bridge. Two system calls for each
    /// interface of the network namespace.
    pub fn members(&self) -> Result<Vec<Interface>> {
        let os = |error| Error::os("asking for the members of", &self.name, error);
        let mut netlink = Netlink::open().map_err(os)?;
        let mut all = all_interfaces().map_err(os)?;
        all.retain(|(index, _)| {
            number(&mut netlink, *index, libc::IFLA_MASTER) == Some(self.index)
        });
        all.iter().map(|(_, name)| Interface::named(name)).collect()
    }

    /// True for a bond, and for any other interface whose frames arrive on [members](Interface::members). Only the generic
    /// hook sees them as its own.
    pub fn is_bond(&self) -> bool {
        self.driver == "bonding" || self.members().is_ok_and(|members| !members.is_empty())
    }

    /// The queues on which the generic hook sees the frames of its members; `None` without members. A frame keeps the
    /// number of its member's queue, or gets 0 if this interface has no such queue. Source: `netif_get_rxqueue`, Linux 6.12.
    pub(crate) fn queues_of_members(&self) -> Option<u32> {
        let own = number(&mut Netlink::open().ok()?, self.index, IFLA_NUM_RX_QUEUES)
            .filter(|own| *own > 1)?;
        let most = self.members().ok()?.iter().map(|member| member.receive_queues).max()?;
        Some(most.min(own))
    }
}

/// An attribute of 32 bits of the interface with this index.
fn number(netlink: &mut Netlink, index: u32, kind: u16) -> Option<u32> {
    let link = netlink.link(index).ok()??;
    let value = attribute(link.body.get(IFINFOMSG_BYTES..)?, kind)?;
    value.first_chunk().copied().map(u32::from_ne_bytes)
}

/// Index and name of each interface of the calling thread's network namespace.
fn all_interfaces() -> std::io::Result<Vec<(u32, String)>> {
    // SAFETY: no arguments. The list is freed below.
    let list = unsafe { libc::if_nameindex() };
    if list.is_null() {
        return Err(std::io::Error::last_os_error());
    }
    let mut all = Vec::new();
    // SAFETY: the list ends with an entry of index 0, and each name before it ends with a zero. Nothing refers to the
    // list when it is freed.
    unsafe {
        let mut entry = list;
        while (*entry).if_index != 0 {
            all.push((
                (*entry).if_index,
                CStr::from_ptr((*entry).if_name).to_string_lossy().into_owned(),
            ));
            entry = entry.add(1);
        }
        libc::if_freenameindex(list);
    }
    Ok(all)
}
