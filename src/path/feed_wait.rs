//! The rule that nothing private leaves before its public message, for everybody who tells members of events.
//!
//! Consumes an event's number and the publisher's mark; produces whether the event may be told now. A feed that stands still
//! holds events back for [`FEED_TIMEOUT_NS`], because a member without reports is worse off than one who hears them early.
//! Must not know what events say, or where the mark is kept.

use rialto_base::planted::{self, Bug};
use rialto_base::types::{Nanos, Seq};

/// Longest wait for a mark that does not move. Longer than a thread on a shared CPU stays without it (some 10 ms), and shorter
/// than what a broker would call an outage.
pub const FEED_TIMEOUT_NS: u64 = 100_000_000;
/// Longest wait for one command while messages leave, but the publisher shows no pulse. Without this limit the services of a
/// follower whose publisher stands still would wait for ever, because the leader's messages go on leaving.
const COMMAND_TIMEOUT_NS: u64 = 5_000_000_000;
/// The time between two looks counts for so much at most. When the whole host has stood still, the publisher gets its turn
/// before anybody gives up on it.
const STEP_NS_MAX: u64 = 20_000_000;

/// The counter of the control page that has [`Mark::message`].
pub const RELEASED_COUNTER: usize = 0;
/// The one that has [`Mark::pulse`].
pub const PULSE_COUNTER: usize = 1;

/// How far the feed has left.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Mark {
    /// The last event that may be told. It moves by whole commands.
    pub event: Seq,
    /// Number of the last message that has left. It also moves within a command, which can have a million matches.
    pub message: u64,
    /// Changes while the publisher sends on a slow link or at a low rate, or follows the leader. Then the wait has no limit.
    pub pulse: u64,
}

/// Whether an event may be told.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Clearance {
    /// Yes: its public messages have left.
    Published,
    /// Not yet: ask again.
    Wait,
    /// Yes, although its public messages may not have left. The caller must count it.
    AheadOfFeed,
}

/// The wait of one reader of the event log.
#[derive(Default)]
pub struct FeedWait(State);

#[derive(Default)]
enum State {
    #[default]
    Idle,
    Waiting(Waiting),
    /// Nothing waits until the mark has reached the last event that was told, or the pulse is no longer this one.
    TimedOut {
        pulse: u64,
    },
}

/// What the last look has found.
#[derive(Clone, Copy)]
struct Waiting {
    published: Mark,
    looked: Nanos,
    /// For so long the mark's event and its pulse have not moved.
    waited_ns: u64,
    /// For so long its message has not moved either.
    silent_ns: u64,
    /// For so long its event has not moved.
    total_ns: u64,
}

impl FeedWait {
    /// Judges `event`, the next one to be told, by the mark `published`. O(1).
    pub fn clear(&mut self, event: Seq, published: Mark, now: Nanos) -> Clearance {
        if event <= published.event || planted::is(Bug::ReportBeforeFeed) {
            self.reset();
            return Clearance::Published;
        }
        let mut waiting =
            Waiting { published, looked: now, waited_ns: 0, silent_ns: 0, total_ns: 0 };
        match self.0 {
            State::TimedOut { pulse }
                if pulse == published.pulse && published.event.0 + 1 < event.0 =>
            {
                return Clearance::AheadOfFeed;
            }
            State::Waiting(before) if before.published.event == published.event => {
                let step_ns = now.since(before.looked).min(STEP_NS_MAX);
                waiting.total_ns = before.total_ns + step_ns;
                if before.published.pulse == published.pulse {
                    waiting.waited_ns = before.waited_ns + step_ns;
                }
                if before.published == published {
                    waiting.silent_ns = before.silent_ns + step_ns;
                }
            }
            _ => {}
        }
        if waiting.silent_ns >= FEED_TIMEOUT_NS || waiting.waited_ns >= COMMAND_TIMEOUT_NS {
            self.0 = State::TimedOut { pulse: published.pulse };
            return Clearance::AheadOfFeed;
        }
        self.0 = State::Waiting(waiting);
        Clearance::Wait
    }

    /// The reader has found the mark ahead of it, or begins anew.
    #[inline]
    pub fn reset(&mut self) {
        self.0 = State::Idle;
    }

    /// How long the reader has waited so far, ns; `None` when it does not wait.
    pub fn waited_ns(&self) -> Option<u64> {
        if let State::Waiting(waiting) = self.0 { Some(waiting.total_ns) } else { None }
    }
}

#[cfg(test)]
mod tests {
    use super::Clearance::*;
    use super::*;

    /// Rows of time in ms, event, mark, and what is expected.
    fn check(rows: impl IntoIterator<Item = (u64, u64, u64, Clearance)>) {
        let mut wait = FeedWait::default();
        for (ms, event, published, expected) in rows {
            let mark = Mark { event: Seq(published), message: published, pulse: 0 };
            assert_eq!(wait.clear(Seq(event), mark, Nanos(ms * 1_000_000)), expected, "at {ms} ms");
        }
    }

    #[test]
    fn a_mark_that_stands_still_holds_events_once_until_it_has_caught_up() {
        let waits = (1..101).map(|ms| (ms, 5, 4, Wait));
        let then = [(101, 5, 4, AheadOfFeed), (102, 6, 4, AheadOfFeed), (103, 7, 5, AheadOfFeed)];
        check(
            [(0, 4, 4, Published)]
                .into_iter()
                .chain(waits)
                .chain(then)
                .chain([(104, 8, 7, Wait), (105, 8, 8, Published)]),
        );
    }

    #[test]
    fn a_pulse_holds_one_command_without_a_limit_and_messages_alone_for_five_seconds() {
        let told_at = |messages: u64, pulses: u64| {
            let mut wait = FeedWait::default();
            (0..60_000).find(|&ms| {
                let (message, pulse) = (ms / 90 * messages, ms / 90 * pulses);
                let mark = Mark { event: Seq(4), message, pulse };
                wait.clear(Seq(5), mark, Nanos(ms * 1_000_000)) == AheadOfFeed
            })
        };
        assert_eq!([told_at(1, 0), told_at(0, 1)], [Some(5_000), None]);
    }

    #[test]
    fn neither_a_pause_of_the_host_nor_a_publisher_that_catches_up_ends_the_wait() {
        check([(0, 5, 4, Wait), (5_000, 5, 4, Wait), (5_001, 5, 5, Published)]);
        check((0..300).map(|ms| (ms, 1_000, ms, Wait)));
    }
}
