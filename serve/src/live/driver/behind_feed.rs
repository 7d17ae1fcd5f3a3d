//! A service gets an event only after its public message has left, so that no client of the services hears it first.
//!
//! Consumes the publisher's mark in the day's control page; produces whether the next event may be given to the service.
//! [`FeedWait`] has the rule. Must not know what the service does with an event.

use rialto_base::types::{Nanos, Seq};
use rialto_path::feed_wait::{Clearance, FeedWait, Mark, PULSE_COUNTER, RELEASED_COUNTER};
use rialto_store::{DayView, Follower, LogIndex};
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

/// Between two warnings of one service.
const WARNING_NS: u64 = 10_000_000_000;
/// The pause of a waiting thread grows with its wait. The leader's mark comes within microseconds, and a follower's with the
/// leader's next report.
const PAUSE_NS: (u64, u64) = (20_000, 2_000_000);

static AHEAD_OF_FEED: AtomicU64 = AtomicU64::new(0);

/// Events that the services of this process have taken before their public messages were known to have left. An event counts
/// once for each service.
pub fn ahead_of_feed() -> u64 {
    AHEAD_OF_FEED.load(Ordering::Relaxed)
}

/// The wait of one service.
pub struct BehindFeed {
    service: &'static str,
    wait: FeedWait,
    /// No event up to this one waits. `None` before the first day.
    cleared: Option<Seq>,
    /// The last event that was in the log when the service began.
    found: Seq,
    now: Nanos,
    warned: Option<Nanos>,
}

impl BehindFeed {
    pub fn new(service: &'static str) -> BehindFeed {
        BehindFeed {
            service,
            wait: FeedWait::default(),
            cleared: None,
            found: Seq(0),
            now: Nanos(0),
            warned: None,
        }
    }

    /// The time of the following calls.
    pub fn set_time(&mut self, now: Nanos) {
        self.now = now;
    }

    /// `follower` has begun a day.
    pub fn begin_day(&mut self, follower: &Follower) {
        let page = follower.day().and_then(DayView::control).filter(|_| self.cleared.is_none());
        self.found = page.map_or(Seq(0), |page| page.committed(LogIndex::Event).seq);
        self.cleared = Some(Seq(0));
        self.wait.reset();
    }

    /// True if `event` was in the log when the service began. An earlier process may have told it, and a client must not log
    /// in to a service that knows less.
    pub fn was_found(&self, event: Seq) -> bool {
        event <= self.found
    }

    /// Whether the service may get `event`, which `follower` has just read. No system call.
    pub fn clears(&mut self, event: Seq, follower: &Follower) -> bool {
        if Some(event) <= self.cleared {
            return true;
        }
        let published = follower.published().unwrap_or(event);
        if published == Seq(0) {
            // The venue is starting, however long that takes. Nobody can trade yet, so no new event is urgent.
            self.wait.reset();
            return self.was_found(event);
        }
        self.cleared = self.cleared.max(Some(published));
        let page = follower.day().and_then(DayView::control);
        let [message, pulse] = [RELEASED_COUNTER, PULSE_COUNTER]
            .map(|counter| page.map_or(0, |page| page.counter(counter).load(Ordering::Relaxed)));
        let clearance = self.wait.clear(event, Mark { event: published, message, pulse }, self.now);
        if clearance == Clearance::AheadOfFeed {
            self.count_ahead();
        }
        clearance != Clearance::Wait
    }

    /// How long the thread may sleep, if an event waits.
    pub fn pause(&self) -> Option<Duration> {
        self.wait.waited_ns().map(|ns| Duration::from_nanos((ns / 2).clamp(PAUSE_NS.0, PAUSE_NS.1)))
    }

    fn count_ahead(&mut self) {
        AHEAD_OF_FEED.fetch_add(1, Ordering::Relaxed);
        if self.warned.is_none_or(|at| self.now.since(at) >= WARNING_NS) {
            self.warned = Some(self.now);
            tracing::warn!(
                "{}: events have waited 100 ms for the feed or longer, and go to clients before their public messages. The \
                 exchange has stopped, its publisher stands still, or this node does not hear the leader",
                self.service
            );
        }
    }
}
