//! The links of the feeds: tells the operator of one that is down, or that loses packets.
//!
//! Consumes the kernel's word on each interface, and what each feed's port has dropped; produces log lines and numbers for the
//! metrics. Must not know messages.

use super::counts::FeedCounts;
use rialto_control::config::LevelConfig;
use rialto_host::feed_link::{FeedLink, LinkHealth};
use std::net::Ipv4Addr;

/// A feed works again after so many looks without a loss. A second lies between two.
const GOOD_LOOKS: u8 = 3;

/// The link of one feed.
pub(super) struct Link {
    feed: &'static str,
    interface: Ipv4Addr,
    /// `None`: the kernel cannot be asked.
    watch: Option<FeedLink>,
    /// Looks that must still be good before a fault counts as over.
    good_looks_due: u8,
}

impl Link {
    pub(super) fn watch(level: &LevelConfig) -> Link {
        let (feed, interface) = (level.level.key(), level.feed.interface);
        let watch = FeedLink::open(interface).inspect_err(|error| {
            tracing::warn!(
                "feed {feed}: the link of {interface} cannot be watched: {error}. A unit needs AF_NETLINK in RestrictAddressFamilies"
            );
        });
        Link { feed, interface, watch: watch.ok(), good_looks_due: 0 }
    }

    /// Brings `counts` up to date, and logs a fault that has begun or ended. `refused`: the datagrams that the host has not taken.
    pub(super) fn look(&mut self, refused: u64, counts: &mut FeedCounts) {
        let Link { feed, interface, .. } = *self;
        let unknown = LinkHealth { is_up: true, queue_drops: 0 };
        let LinkHealth { is_up, queue_drops } = self.watch.as_mut().map_or(unknown, FeedLink::look);
        let dropped = refused + queue_drops;
        let loses = dropped > std::mem::replace(&mut counts.dropped, dropped);
        counts.lacks_link = !is_up;
        match (self.good_looks_due, is_up, loses) {
            (0, false, _) => tracing::error!(
                "feed {feed} is down: no interface with a link has {interface}. Check the cable, the switch and `ip -br address`"
            ),
            (0, true, true) => tracing::error!(
                "feed {feed} may lose packets: the interface with {interface} drops some. Check the firewall, and its queue with \
                 `tc -s qdisc`"
            ),
            (1, true, false) => tracing::warn!("feed {feed} works again"),
            _ => {}
        }
        self.good_looks_due =
            if is_up && !loses { self.good_looks_due.saturating_sub(1) } else { GOOD_LOOKS };
    }
}
