//! A machine that is slow: its threads need time for each message, its link has a rate, and its host pauses.
//!
//! The observers are told while the machine is behind, because no promise of a time holds then.

use super::Machine;
use crate::plan::Speed;
use crate::{Dice, Happening};
use rialto_base::types::units::MS;

/// A thread that has not been idle for so long is behind.
const BEHIND_NS: u64 = 2 * MS;

/// So is a link that is not free for so long. The observers allow three times as much.
const LINK_BEHIND_NS: u64 = 20 * MS;

/// A queue of this length can hold a sender's whole window for as long as a heartbeat may be late.
const LINK_BUSY_NS: u64 = 4 * MS;

/// The speed that a machine has now, and its next pause.
pub(super) struct Slowness {
    pub speed: Speed,
    dice: Dice,
    pause_at: u64,
    /// When its link was seen free last.
    link_free_at: u64,
}

impl Slowness {
    pub(super) fn new(speed: Speed, dice: Dice) -> Slowness {
        Slowness { speed, dice, pause_at: 0, link_free_at: 0 }
    }
}

impl Machine<'_> {
    /// From now on.
    pub(super) fn set_speed(&mut self, speed: Speed) {
        self.slowness.speed = speed;
        self.network.set_uplink(self.config.feed.interface, speed.link);
    }

    /// The thread `index` has handled `messages` in one cycle, and begins the next one when that time has passed.
    pub(super) fn spend_time(&mut self, index: usize, messages: u64) {
        let (now, speed) = (self.now, self.slowness.speed);
        let message_ns = speed.message_ns + if index == 0 { speed.engine_ns } else { 0 };
        let is_slow = message_ns > 0 && index < self.archiver_thread();
        let Some(exchange) = self.exchange.as_mut().filter(|_| is_slow) else { return };
        let ns = messages * message_ns;
        if exchange.occupy(index, now, ns) >= BEHIND_NS {
            self.tell(Happening::Behind { ns });
        }
    }

    /// Stops all threads, if a pause is due.
    pub(super) fn pause(&mut self) {
        let Slowness { speed, dice, pause_at, .. } = &mut self.slowness;
        if speed.pause_ns_max == 0 || self.now < *pause_at {
            return;
        }
        let ns = dice.magnitude(MS, speed.pause_ns_max);
        let until = self.now + ns;
        *pause_at = until + dice.below(4 * speed.pause_ns_max);
        self.exchange.iter_mut().for_each(|exchange| drop(exchange.freeze(None, until)));
        self.node.iter_mut().for_each(|node| node.frozen_until = node.frozen_until.max(until));
        self.counts.pauses += 1;
        self.tell(Happening::Behind { ns });
    }

    /// Tells of a link that is behind. Counts the datagrams for which a port had no room: the feed and repair must have none.
    pub(super) fn check_link(&mut self) {
        if self.slowness.speed.link.is_none() {
            return;
        }
        let ns = self.network.uplink_wait_ns(self.config.feed.interface);
        if ns == 0 {
            self.slowness.link_free_at = self.now;
        } else if ns >= LINK_BUSY_NS || self.now + ns - self.slowness.link_free_at >= LINK_BEHIND_NS
        {
            self.tell(Happening::Behind { ns });
        }
        let config = &self.config;
        let members = config.cluster.iter().map(|cluster| cluster.own());
        let others = members.flat_map(|own| [own.raft, own.peer]);
        let others = Vec::from_iter(others.chain(config.admin.as_ref().map(|admin| admin.listen)));
        let gateway = config.gateway.listen;
        let drops = self.network.take_uplink_drops(config.feed.interface);
        for &(from, count) in drops.iter().filter(|(from, _)| !others.contains(from)) {
            if from == gateway {
                self.counts.reports_dropped += count;
                // The observers have not seen these answers, and their peers must ask again.
                self.tell(Happening::Behind { ns });
            } else {
                self.violate("the venue dropped its own packets", format!("{count} from {from}"));
            }
        }
    }
}
