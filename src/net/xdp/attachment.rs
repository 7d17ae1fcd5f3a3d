//! Where AF_XDP attaches for an interface, and which cards are below it: a VLAN's frames pass its card with a tag, and a bond's
//! frames arrive on its members.

use af_xdp::{Interface, Result};

/// Queues that a NIC reads at most: a lane names a frame's queue by one byte.
const QUEUES_MAX: u32 = 256;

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
    /// The name of the bond that the interface is, or that carries its VLAN. The kernel removes the tags before a bond's program
    /// runs. So `device` is the interface itself, and only the generic mode works.
    pub bond: Option<String>,
    /// What receives from the wire: the interface, the card of its VLAN, or the members of the bond.
    pub cards: Vec<Interface>,
}

impl Attachment {
    /// Asks the kernel, with some system calls for each interface of the host. Err: the interface is gone.
    pub fn of(interface: &Interface) -> Result<Attachment> {
        let vlan = interface.vlan()?;
        let below = vlan.as_ref().map_or(interface, |vlan| &vlan.card);
        let mut attachment = Attachment {
            device: interface.clone(),
            vlan: None,
            stripping_card: None,
            bond: None,
            cards: vec![below.clone()],
        };
        if below.is_bond() {
            attachment.bond = Some(below.name.clone());
            attachment.cards = below.members()?;
        } else if let Some(vlan) = vlan {
            if vlan.card.strips_tags() {
                attachment.stripping_card = Some(vlan.card.name);
            } else {
                attachment.vlan = Some(vlan.id);
                attachment.device = vlan.card;
            }
        }
        Ok(attachment)
    }

    /// Every queue on which a frame can reach `device`, up to 256.
    pub fn queues(&self) -> Vec<u32> {
        (0..self.device.receive_queues.min(QUEUES_MAX)).collect()
    }
}
