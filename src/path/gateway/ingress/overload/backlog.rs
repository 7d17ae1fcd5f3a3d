//! The backlog: the messages that are sequenced and not yet applied.
//!
//! Its oldest message shows every queue: the socket, the ring, Raft, the disk, the engine and the feed. Must not know what a
//! message says.

use rialto_base::limits::{Bound, Limit, Limits};
use rialto_base::types::*;
use std::collections::VecDeque;

/// A group spans this part of the backlog's age at most. So a long backlog needs few groups, and an age is too high by no more.
const GROUP_PARTS: u64 = 16;
/// It also has that part of the backlog's messages at most, or so many. Otherwise a clump would be one group, and the time that it
/// takes would look like a pause.
const GROUP_MESSAGES_MIN: u64 = 64;

/// Names a message of a session.
#[derive(Clone, Copy)]
pub(in crate::gateway::ingress) struct Message {
    pub(in crate::gateway::ingress) slot: SessionSlot,
    pub(in crate::gateway::ingress) generation: u32,
    pub(in crate::gateway::ingress) client_seq: u64,
}

impl Message {
    /// No message has this number.
    const NONE: Message = Message { slot: SessionSlot(0), generation: 0, client_seq: 0 };
}

/// Messages that were sequenced at about the same time. Commands are applied in their order, so it is done with its last one.
#[derive(Clone, Copy)]
struct Group {
    began: Nanos,
    /// The arrival of its first message.
    received: Nanos,
    /// The count of admitted messages before it.
    admitted: u64,
    last: Message,
}

/// What one look at the backlog finds. Times are in ns.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(super) struct Look {
    pub(super) now: Nanos,
    /// The arrival of the datagram that is being sequenced.
    pub(super) received: Nanos,
    /// The age of the oldest message that is not applied, from its arrival.
    pub(super) wait: u64,
    /// The age of that message from its sequencing.
    pub(super) behind: u64,
    /// If messages were applied since the last look: the time from the sequencing of the newest one until now.
    pub(super) commit: Option<u64>,
    /// The feed is the limit, and has sent messages since the last look. One command can keep it busy for long.
    pub(super) has_feed_moved: bool,
    /// The messages that were admitted, and those of them that are applied. Only differences count.
    pub(super) admitted: u64,
    pub(super) applied: u64,
    /// `applied`, and the extra public messages that have left while the feed was the limit.
    pub(super) carried: u64,
    /// While the feed is the limit: the extra public messages that have not left.
    pub(super) unsent: u64,
}

/// See the module's head.
pub(super) struct Backlog {
    /// The oldest first, without `open`.
    groups: VecDeque<Group>,
    /// When it is reached, the open group grows.
    groups_max: Bound,
    /// The group that takes the next messages. `None` before the first one.
    open: Option<Group>,
}

impl Backlog {
    /// Allocates.
    pub(super) fn new(limits: &Limits) -> Backlog {
        let groups_max = limits.bound(Limit::OverloadGroups);
        Backlog { groups: VecDeque::with_capacity(groups_max.get()), groups_max, open: None }
    }

    /// The messages up to `last` join the open group.
    #[inline(always)]
    pub(super) fn extend(&mut self, last: Message) {
        if let Some(open) = &mut self.open {
            open.last = last;
        }
    }

    /// Forgets what is done, and opens a group for messages that were `received` then. `is_done` says whether a message is
    /// applied, or never will be. O(1), amortised.
    pub(super) fn look(
        &mut self,
        (received, now): (Nanos, Nanos),
        admitted: u64,
        is_done: impl Fn(Message) -> bool,
    ) -> Look {
        self.open.take_if(|open| open.last.client_seq == Message::NONE.client_seq);
        let mut finished = None;
        while self.groups.front().is_some_and(|group| is_done(group.last)) {
            finished = self.groups.pop_front();
        }
        finished =
            self.open.take_if(|open| self.groups.is_empty() && is_done(open.last)).or(finished);

        let new = Group { began: now, received, admitted, last: Message::NONE };
        let oldest = *self.groups.front().or(self.open.as_ref()).unwrap_or(&new);
        let wait = now.since(oldest.received.min(received));
        let is_young = |open: &Group| now.since(open.began) < now.since(oldest.began) / GROUP_PARTS;
        let stays = |open| is_young(&open) || self.groups_max.is_reached(self.groups.len());
        if !self.open.is_some_and(stays) {
            self.groups.extend(self.open.replace(new));
        }
        Look {
            now,
            received,
            wait,
            behind: now.since(oldest.began),
            commit: finished.map(|group| now.since(group.began)),
            has_feed_moved: false,
            admitted,
            applied: oldest.admitted,
            carried: oldest.admitted,
            unsent: 0,
        }
    }

    /// Opens a group for messages that were `received` then, if the open one has enough. Returns the count of admitted messages at
    /// which to call it again. O(1).
    pub(super) fn split(&mut self, (received, now): (Nanos, Nanos), admitted: u64) -> u64 {
        let Some(open) = self.open else { return 0 };
        let backlog = admitted - self.groups.front().unwrap_or(&open).admitted;
        let most = GROUP_MESSAGES_MIN.max(backlog / GROUP_PARTS);
        if admitted < open.admitted + most {
            return open.admitted + most;
        }
        if !self.groups_max.is_reached(self.groups.len()) {
            self.groups.push_back(open);
            self.open = Some(Group { began: now, received, admitted, last: Message::NONE });
        }
        admitted + most
    }

    /// What was under way may be lost.
    pub(super) fn clear(&mut self) {
        self.groups.clear();
        self.open = None;
    }
}
