//! Where AF_XDP attaches for an interface: a VLAN's frames pass its card, with a tag.

use af_xdp::{Interface, Result};

/// The device that gets the program and the sockets.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Attachment {
    /// The interface itself, or the card of its VLAN.
    pub device: Interface,
    /// The VLAN's id, if frames on `device` have a tag.
    pub vlan: Option<u16>,
    /// The name of the VLAN's card, if that removes the tags. A program there could not tell the VLANs apart. So `device` is
    /// the VLAN interface, which has the generic hook only.
    pub stripping_card: Option<String>,
}

impl Attachment {
    /// Asks the kernel, with some system calls. Err: the interface is gone.
    pub fn of(interface: &Interface) -> Result<Attachment> {
        let (device, vlan, stripping_card) = match interface.vlan()? {
            Some(vlan) if !vlan.card.strips_tags() => (vlan.card, Some(vlan.id), None),
            other => (interface.clone(), None, other.map(|vlan| vlan.card.name)),
        };
        Ok(Attachment { device, vlan, stripping_card })
    }
}
