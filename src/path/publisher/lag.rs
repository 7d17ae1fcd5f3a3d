//! The feed's lag: for how long the oldest event has waited whose messages have not left.
//!
//! Consumes the log's last event and the last one that has left, about every 10 ms; produces the lag. It does not use the times
//! in the events, because a start sends messages again that may be hours old. Must not know lines.

use rialto_base::limits::{Bound, Limit, Limits};
use rialto_base::types::{Nanos, Seq};
use std::collections::VecDeque;

/// The time between two looks counts for so much at most.
const STEP_NS_MAX: u64 = 20_000_000;
/// Looks that are remembered. Beyond 10 s of lag, they are thinned out.
const LOOKS_MAX: usize = 1_024;
/// A long lag is over when it has fallen to this part of its limit.
const CAUGHT_UP_PART: u64 = 50;

/// A clock that stands still with the thread. When the whole host has paused, its links have paused too.
#[derive(Default)]
pub(super) struct Awake {
    looked: Nanos,
    ns: u64,
}

impl Awake {
    /// Its reading at `now`, ns.
    pub(super) fn at(&mut self, now: Nanos) -> u64 {
        self.ns += now.since(std::mem::replace(&mut self.looked, now)).min(STEP_NS_MAX);
        self.ns
    }
}

/// See the module's head.
pub(super) struct Lag {
    awake: Awake,
    /// Events that had not left when they were seen first, and when that was.
    waiting: VecDeque<(Seq, u64)>,
    is_long: Option<bool>,
    long_ms: Bound,
}

impl Lag {
    /// Allocates; nothing else does.
    pub(super) fn new(limits: &Limits) -> Lag {
        Lag {
            awake: Awake::default(),
            waiting: VecDeque::with_capacity(LOOKS_MAX),
            is_long: None,
            long_ms: limits.bound(Limit::FeedLagMs),
        }
    }

    /// The log ends with event `committed`, and the messages up to event `left` have left. Returns the lag, ms.
    pub(super) fn look(&mut self, committed: Seq, left: Seq, now: Nanos) -> u64 {
        let awake_ns = self.awake.at(now);
        if self.waiting.len() == LOOKS_MAX {
            self.thin_out();
        }
        if self.waiting.back().is_none_or(|(newest, _)| *newest < committed) {
            self.waiting.push_back((committed, awake_ns));
        }
        let mut has_passed = false;
        while self.waiting.front().is_some_and(|(event, _)| *event <= left) {
            self.waiting.pop_front();
            has_passed = true;
        }
        let lag_ms = self.waiting.front().map_or(0, |(_, since)| (awake_ns - since) / 1_000_000);
        if self.long_ms.is_reached(lag_ms as usize) {
            self.is_long = Some(true);
        } else if has_passed && lag_ms <= self.long_ms.get() as u64 / CAUGHT_UP_PART {
            self.is_long = Some(false);
        }
        lag_ms
    }

    /// True from [`Limit::FeedLagMs`] on, until the feed has caught up. `None` until either has happened.
    pub(super) fn is_long(&self) -> Option<bool> {
        self.is_long
    }

    /// The publisher does not send: what it knew counts no more.
    pub(super) fn forget(&mut self) {
        self.waiting.clear();
        self.is_long = None;
    }

    /// Makes one look of each two: the later event with the earlier time.
    fn thin_out(&mut self) {
        for pair in 0..LOOKS_MAX / 2 {
            self.waiting[pair] = (self.waiting[2 * pair + 1].0, self.waiting[2 * pair].1);
        }
        self.waiting.truncate(LOOKS_MAX / 2);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(ms: u64) -> Nanos {
        Nanos(1_000_000_000_000 + ms * 1_000_000)
    }

    #[test]
    fn a_lag_is_long_from_five_seconds_on_until_the_feed_has_caught_up() {
        // One event comes each ms for 30 s, and one leaves in two.
        let (mut lag, mut changes) = (Lag::new(&Limits::PRODUCT), Vec::new());
        for ms in (0..70_000).step_by(10) {
            let lag_ms = lag.look(Seq(ms.min(30_000)), Seq(ms / 2), at(ms));
            let true_ms = if ms < 60_000 { ms / 2 } else { 0 };
            assert!(lag_ms + 10 >= true_ms && lag_ms <= true_ms + 200, "{lag_ms} at {ms}");
            if changes.last().is_none_or(|(_, last)| *last != lag.is_long()) {
                changes.push((ms / 100, lag.is_long()));
            }
        }
        assert_eq!(changes, [(0, Some(false)), (100, Some(true)), (600, Some(false))]);
    }

    #[test]
    fn a_publisher_that_begins_behind_does_not_say_that_it_has_caught_up() {
        let mut lag = Lag::new(&Limits::PRODUCT);
        for ms in (0..1_000).step_by(10) {
            lag.look(Seq(900), Seq(ms), at(ms));
            assert_eq!(lag.is_long(), (ms >= 900).then_some(false), "at {ms}");
        }
    }

    #[test]
    fn a_pause_of_the_host_is_no_lag() {
        let mut lag = Lag::new(&Limits::PRODUCT);
        assert_eq!([0, 60_000].map(|ms| lag.look(Seq(9), Seq(1), at(ms))), [0, 20]);
    }
}
