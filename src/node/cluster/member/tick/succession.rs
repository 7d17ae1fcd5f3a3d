//! How a leader is replaced without a timeout: it hands over, or its watcher announces its death.

use crate::cluster::link::{Kind, put};
use crate::cluster::member::Member;
use crate::cluster::notice::{Death, FeedPosition, Notice};
use crate::cluster::report::Report;
use rialto_control::config::Failover;
use rialto_path::publisher::Released;

/// A leader serves on for so long while its successor lacks committed entries. A distant one always does.
const LEVEL_MS_MAX: u64 = 50;

/// A hand-over that waits for its successor.
#[derive(Clone, Copy)]
pub(in crate::cluster::member) struct HandOver {
    to: u8,
    /// By `Ticks::ms`.
    since: u64,
}

impl Member {
    pub(super) fn begin_hand_over(&mut self, to: u8) {
        self.ticks.handed_over = Some(self.ticks.ms);
        self.ticks.hand_over = Some(HandOver { to, since: self.ticks.ms });
    }

    /// Goes silent and lets Raft transfer the lead, once the successor is level.
    #[cold]
    pub(in crate::cluster::member) fn continue_hand_over(&mut self, hand_over: HandOver) {
        let HandOver { to, since } = hand_over;
        let is_behind = self.draft.is_some() && !self.voter.is_level(to);
        if self.voter.leads() && is_behind && self.ticks.ms - since < LEVEL_MS_MAX {
            return;
        }
        self.ticks.hand_over = None;
        if !self.voter.leads() {
            return;
        }
        self.silence();
        self.opening.clear();
        self.send_feed_position(to);
        self.voter.hand_over(to);
        self.publish_at_once();
    }

    /// The successor then repeats nothing of the feed. A leader with a fault does not vouch for what it has sent.
    fn send_feed_position(&mut self, to: u8) {
        let place = self.log.place;
        if let Some(released) = self.shared.released_at(place).map(Released::get)
            && let Some(member) = self.config.member(to)
            && self.report.is_fit()
            && !self.link.is_clear_to(to)
        {
            let position = FeedPosition { place, released };
            self.link.send((to, member.raft), Kind::FeedPosition, |out| put(position, out));
        }
    }

    /// Gives the watcher the notice of this moment. There is none once the day's log has ended, so a day change causes no election.
    pub(super) fn renew_notice(&mut self) {
        if self.day.is_none() || self.watcher.is_none() {
            return;
        }
        let successor = self.successor_at_death().and_then(|id| self.config.member(id));
        let successor = successor.map(|member| (member.id, member.raft));
        let term = self.voter.raft().term;
        let notice = successor.map(|(id, to)| {
            let datagram =
                self.link.seal_for_later(id, Kind::Notice, |out| put(Death { term }, out));
            Notice { term, to, datagram: datagram.try_into().expect("a notice has one length") }
        });
        self.watcher.iter_mut().for_each(|watcher| watcher(notice.as_ref()));
    }

    /// The follower that is to lead if this leader dies. Only the leader chooses, so the followers cannot split the vote.
    fn successor_at_death(&self) -> Option<u8> {
        let voters = self.voter.file().applied.voters;
        let is_replaced = self.config.failover == Failover::Auto
            && self.voter.leads()
            && self.log.place.is_open()
            && voters.count() > voters.majority();
        let can_lead = |voter: &&Report| voter.is_fit() && !self.link.is_clear_to(voter.id);
        let followers = voters.iter().filter(|_| is_replaced).filter_map(|id| self.follower(id));
        followers.filter(can_lead).min_by_key(|voter| voter.handicaps().count()).map(|it| it.id)
    }
}
