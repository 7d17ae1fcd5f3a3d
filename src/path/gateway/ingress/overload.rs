//! Overload: whether a new order is too late to be executed (`gateway.wait_max_ms`).
//!
//! An order is late if it has waited longer than the limit since its arrival, or while the oldest message that is sequenced and
//! not yet applied has waited that long. The second part sees every queue behind ingress: ring, Raft, disk and engine. Must not
//! know what a message says.

use rialto_base::limits::{Bound, Limit};
use rialto_base::types::*;
use std::collections::VecDeque;

/// A group spans this part of the limit at most. An age is too high by no more than that.
const GROUP_PARTS: u64 = 16;
const _: () = assert!(Limit::OverloadGroups.product() as u64 > GROUP_PARTS);

/// Names a message of a session.
#[derive(Clone, Copy)]
pub(super) struct Message {
    pub(super) slot: SessionSlot,
    pub(super) generation: u32,
    pub(super) client_seq: u64,
}

/// Messages that were sequenced at about the same time. Commands are applied in their order, so it is done with its last one.
struct Group {
    began: Nanos,
    /// The earliest arrival.
    received: Nanos,
    last: Message,
}

/// The messages that are under way, in groups by the time at which they were sequenced.
pub(super) struct Overload {
    wait_max_ns: u64,
    /// The oldest first.
    groups: VecDeque<Group>,
    /// When it is reached, the newest group grows.
    groups_max: Bound,
}

impl Overload {
    /// Allocates.
    pub(super) fn new(wait_max_ns: u64) -> Overload {
        let groups_max = Limit::OverloadGroups.bound();
        Overload { wait_max_ns, groups: VecDeque::with_capacity(groups_max.get()), groups_max }
    }

    /// Notes that the messages of a datagram are sequenced `now`, up to `last`. Returns true if its new orders are late.
    /// `is_done` says whether a message is applied, or never will be. O(1), amortised.
    pub(super) fn admit(
        &mut self,
        last: Message,
        (received, now): (Nanos, Nanos),
        is_done: impl Fn(Message) -> bool,
    ) -> bool {
        while self.groups.front().is_some_and(|group| is_done(group.last)) {
            self.groups.pop_front();
        }
        let oldest = self.groups.front().map_or(received, |group| group.received.min(received));
        let is_full = self.groups_max.is_reached(self.groups.len());
        match self.groups.back_mut() {
            Some(group) if is_full || now.since(group.began) < self.wait_max_ns / GROUP_PARTS => {
                group.received = group.received.min(received);
                group.last = last;
            }
            _ => self.groups.push_back(Group { began: now, received, last }),
        }
        now.since(oldest) > self.wait_max_ns
    }

    /// What was under way may be lost.
    pub(super) fn restart(&mut self) {
        self.groups.clear();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: u64 = 1_000_000;

    /// Sequences message `ms` at that time, while those up to `applied` are applied.
    fn admit(overload: &mut Overload, ms: u64, waited_ms: u64, applied: u64) -> bool {
        let message = Message { slot: SessionSlot(0), generation: 1, client_seq: ms };
        let times = (Nanos((ms - waited_ms) * MS), Nanos(ms * MS));
        overload.admit(message, times, |message| message.client_seq <= applied)
    }

    #[test]
    fn an_order_that_has_waited_too_long_is_late() {
        let overload = &mut Overload::new(20 * MS);
        assert_eq!(
            [20, 21].map(|waited| admit(overload, 100 + waited, waited, u64::MAX)),
            [false, true]
        );
    }

    #[test]
    fn a_steady_lag_makes_all_orders_late_or_none() {
        for (lag, is_late) in [(1, false), (19, false), (22, true), (500, true)] {
            let overload = &mut Overload::new(20 * MS);
            let verdicts =
                Vec::from_iter((1_000..3_000).map(|ms| admit(overload, ms, 0, ms - lag)));
            assert!(verdicts[30..].iter().all(|verdict| *verdict == is_late), "{lag}");
            assert!(overload.groups.len() <= Limit::OverloadGroups.product());
            assert!(!admit(overload, 3_000, 0, 2_999), "it ends with the lag");
        }
    }

    #[test]
    fn the_waits_before_and_behind_ingress_add_up() {
        let overload = &mut Overload::new(20 * MS);
        assert!(!admit(overload, 100, 15, 0));
        assert!(admit(overload, 110, 15, 0));
    }

    #[test]
    fn a_quiet_time_is_no_wait() {
        let overload = &mut Overload::new(20 * MS);
        // A slow disk: each message is applied 16 ms later, and the next one comes before that.
        assert!((1..100).all(|n| !admit(overload, 100 + 15 * n, 0, 100 + 15 * n - 16)));
        assert!(!admit(overload, 60_000, 0, 59_000));
    }
}
