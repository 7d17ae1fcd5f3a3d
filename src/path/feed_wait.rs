//! The rule that nothing private leaves before its public message, for everybody who tells members of events.
//!
//! Consumes an event's number and the publisher's mark; produces whether the event may be told now. A mark that stands still
//! holds events back for [`FEED_TIMEOUT_NS`], because a member without reports is worse off than one who hears them early.
//! Must not know what events say, or where the mark is kept.

use rialto_base::planted::{self, Bug};
use rialto_base::types::{Nanos, Seq};

/// Longest wait for a mark that does not move. Longer than a thread on a shared CPU stays without it (some 10 ms), and shorter
/// than what a broker would call an outage.
pub const FEED_TIMEOUT_NS: u64 = 100_000_000;
/// The time between two looks counts for so much at most. When the whole host has stood still, the publisher gets its turn
/// before anybody gives up on it.
const STEP_NS_MAX: u64 = 20_000_000;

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
    /// The mark has stood at `published` for `waited_ns`, as of the look at `looked`.
    Waiting { published: Seq, waited_ns: u64, looked: Nanos },
    /// Nothing waits until the mark has reached the last event that was told.
    TimedOut,
}

impl FeedWait {
    /// Judges `event`, the next one to be told, by the mark `published`. O(1).
    pub fn clear(&mut self, event: Seq, published: Seq, now: Nanos) -> Clearance {
        if event <= published || planted::is(Bug::ReportBeforeFeed) {
            self.reset();
            return Clearance::Published;
        }
        let waited_ns = match self.0 {
            State::TimedOut if published.0 + 1 < event.0 => return Clearance::AheadOfFeed,
            State::Waiting { published: before, waited_ns, looked } if before == published => {
                waited_ns + now.since(looked).min(STEP_NS_MAX)
            }
            _ => 0,
        };
        if waited_ns >= FEED_TIMEOUT_NS {
            self.0 = State::TimedOut;
            return Clearance::AheadOfFeed;
        }
        self.0 = State::Waiting { published, waited_ns, looked: now };
        Clearance::Wait
    }

    /// The reader has found the mark ahead of it, or begins anew.
    #[inline]
    pub fn reset(&mut self) {
        self.0 = State::Idle;
    }

    /// How long the reader has waited so far, ns; `None` when it does not wait.
    pub fn waited_ns(&self) -> Option<u64> {
        if let State::Waiting { waited_ns, .. } = self.0 { Some(waited_ns) } else { None }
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
            assert_eq!(
                wait.clear(Seq(event), Seq(published), Nanos(ms * 1_000_000)),
                expected,
                "at {ms} ms"
            );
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
    fn neither_a_pause_of_the_host_nor_a_publisher_that_catches_up_ends_the_wait() {
        check([(0, 5, 4, Wait), (5_000, 5, 4, Wait), (5_001, 5, 5, Published)]);
        check((0..300).map(|ms| (ms, 1_000, ms, Wait)));
    }
}
