//! The card below a VLAN interface. Cold path. Source: `linux/if_link.h`.

use crate::device::Interface;
use crate::error::{Error, Result};
use crate::netlink::{IFINFOMSG_BYTES, Netlink, attribute};

const IFLA_VLAN_ID: u16 = 1;
const IFLA_VLAN_PROTOCOL: u16 = 5;

/// An 802.1Q VLAN. Native XDP runs on its card, where frames have the tag.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Vlan {
    /// The number in the tag, 0 to 4,094.
    pub id: u16,
    /// The interface that carries it.
    pub card: Interface,
}

impl Interface {
    /// `None`: this is no 802.1Q interface, or its card is in another network namespace. Some system calls.
    pub fn vlan(&self) -> Result<Option<Vlan>> {
        let os = |error| Error::os("asking for the VLAN of", &self.name, error);
        let mut netlink = Netlink::open().map_err(os)?;
        let own = netlink.link(self.index).map_err(os)?;
        let Some((id, card)) = own.and_then(|own| vlan_of(own.body.get(IFINFOMSG_BYTES..)?)) else {
            return Ok(None);
        };
        let name = netlink.link(card).map_err(os)?.and_then(|card| {
            let name = attribute(card.body.get(IFINFOMSG_BYTES..)?, libc::IFLA_IFNAME)?;
            String::from_utf8(name.strip_suffix(&[0])?.to_vec()).ok()
        });
        Ok(Some(Vlan { id, card: Interface::named(&name.unwrap_or_default())? }))
    }
}

/// The VLAN's id and the index of its card, from the attributes of a link.
fn vlan_of(link: &[u8]) -> Option<(u16, u32)> {
    let info = attribute(link, libc::IFLA_LINKINFO)?;
    let data = attribute(info, libc::IFLA_INFO_DATA)?;
    let is_ours = attribute(info, libc::IFLA_INFO_KIND)? == b"vlan\0"
        && attribute(data, IFLA_VLAN_PROTOCOL)? == [0x81, 0x00]
        && attribute(link, libc::IFLA_LINK_NETNSID).is_none();
    let id = u16::from_ne_bytes(*attribute(data, IFLA_VLAN_ID)?.first_chunk()?);
    let card = u32::from_ne_bytes(*attribute(link, libc::IFLA_LINK)?.first_chunk()?);
    is_ours.then_some((id, card))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn put(kind: u16, value: &[u8]) -> Vec<u8> {
        let length = 4 + value.len() as u16;
        let mut bytes = [&length.to_ne_bytes()[..], &kind.to_ne_bytes(), value].concat();
        bytes.resize(bytes.len().next_multiple_of(4), 0);
        bytes
    }

    #[test]
    fn only_802_1q_over_a_card_of_this_namespace_is_a_vlan() {
        let link = |kind: &[u8], protocol: [u8; 2], more: &[u8]| {
            let data = [put(IFLA_VLAN_PROTOCOL, &protocol), put(IFLA_VLAN_ID, &5u16.to_ne_bytes())];
            let info = [put(libc::IFLA_INFO_KIND, kind), put(libc::IFLA_INFO_DATA, &data.concat())];
            let card = put(libc::IFLA_LINK, &3u32.to_ne_bytes());
            vlan_of(&[&card, more, &put(libc::IFLA_LINKINFO, &info.concat())].concat())
        };
        assert_eq!(link(b"vlan\0", [0x81, 0], &[]), Some((5, 3)));
        assert_eq!(link(b"vlan\0", [0x88, 0xa8], &[]), None);
        assert_eq!(link(b"vxlan\0", [0x81, 0], &[]), None);
        assert_eq!(link(b"vlan\0", [0x81, 0], &put(libc::IFLA_LINK_NETNSID, &[0; 4])), None);
        assert!(Interface::named("lo").unwrap().vlan().unwrap().is_none());
    }
}
