//! The link of a feed: what a socket does not tell its sender.
//!
//! A socket takes packets while its interface has no carrier, and a queue such as fq_codel drops packets after it has taken them.
//! Consumes the kernel's answers; produces both facts, for the venue and for the services. Must not know what is sent.

use af_xdp::{Interface, LinkWatch};
use rialto_net::xdp::Attachment;
use std::io;
use std::net::Ipv4Addr;

/// The link behind one address of this host, whichever interface has it now.
#[derive(Debug)]
pub struct FeedLink {
    own: Ipv4Addr,
    /// `None` for loopback, which has no link to lose, and for 0.0.0.0, which names no interface.
    watch: Option<LinkWatch>,
    /// The indexes of the bond and the cards below the interface, as they were at the start.
    below: Vec<u32>,
    /// What their queues had dropped at the last look.
    drops_seen: Option<u64>,
    queue_drops: u64,
}

/// What one look finds.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct LinkHealth {
    /// An interface has the address, is up, and has a carrier.
    pub is_up: bool,
    /// Packets that its queues have dropped since the start without telling their sender. They may be those of other programs.
    pub queue_drops: u64,
}

impl FeedLink {
    /// Needs no privilege. No descriptor is opened afterwards. Err: the process gets no netlink socket.
    pub fn open(own: Ipv4Addr) -> io::Result<FeedLink> {
        let mut link =
            FeedLink { own, watch: None, below: Vec::new(), drops_seen: None, queue_drops: 0 };
        if own.is_loopback() || own.is_unspecified() {
            return Ok(link);
        }
        link.watch = Some(LinkWatch::open().map_err(io::Error::other)?);
        if let Ok(attachment) = Interface::with_address(own).and_then(|it| Attachment::of(&it)) {
            let bond = attachment.bond.and_then(|name| Interface::named(&name).ok());
            link.below.extend(attachment.cards.iter().chain(&bond).map(|card| card.index));
        }
        Ok(link)
    }

    /// About ten system calls, which wait while the kernel changes an interface. Not for a thread that carries orders.
    pub fn look(&mut self) -> LinkHealth {
        let Some(watch) = &mut self.watch else {
            return LinkHealth { is_up: true, queue_drops: 0 };
        };
        if let Some(drops) = watch.silent_drops(self.own, &self.below) {
            // A queue that was replaced counts from 0.
            self.queue_drops +=
                drops.saturating_sub(self.drops_seen.replace(drops).unwrap_or(drops));
        }
        LinkHealth { is_up: watch.is_up(self.own), queue_drops: self.queue_drops }
    }
}
