//! Reports stay behind the feed where publisher and egress do not share a thread in that order.
//!
//! Consumes how far the publisher is; produces the last event that egress may read now. A feed that stands still
//! holds reports back for [`PATIENCE_NS`] at most: a broker without reports is worse off than one that hears them
//! before the public does. Must not know what events say.

use rialto_base::counters::Counter;
use rialto_base::types::{Nanos, Seq};
use rialto_store::{ReadError, Reader};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

/// Longest wait for the feed. Longer than a thread on a shared CPU stays without it (some 10 ms), shorter than
/// what a broker would call an outage.
pub(super) const PATIENCE_NS: u64 = 100_000_000;

/// Where egress stands to the feed.
pub(super) struct BehindFeed {
    published: Arc<AtomicU64>,
    waits_since: Option<Nanos>,
    /// The feed stands still: nothing waits until it has caught up.
    given_up: bool,
}

impl BehindFeed {
    /// Behind a publisher that tells its progress in `published`.
    pub(super) fn new(published: Arc<AtomicU64>) -> BehindFeed {
        BehindFeed { published, waits_since: None, given_up: false }
    }

    /// Forgets a wait that began in an earlier turn of the front.
    pub(super) fn restart(&mut self) {
        (self.waits_since, self.given_up) = (None, false);
    }

    /// Last event that may be read at `now` by an egress that has read up to `read`; `ahead` counts waits in vain. Err:
    /// the event log cannot be read. O(1), one shared load.
    #[inline]
    pub(super) fn last(
        &mut self,
        events: &mut Reader,
        read: Seq,
        now: Nanos,
        ahead: &Counter,
    ) -> Result<Seq, ReadError> {
        // Acquire: the public messages were handed to the host before this number was.
        let published = Seq(self.published.load(Ordering::Acquire));
        if published > read {
            (self.waits_since, self.given_up) = (None, false);
            return Ok(published);
        }
        self.given_up &= published < read;
        if self.given_up {
            return Ok(Seq(u64::MAX));
        }
        if !events.has_next()? {
            self.waits_since = None;
            return Ok(read);
        }
        let since = *self.waits_since.get_or_insert(now);
        if now.since(since) < PATIENCE_NS {
            return Ok(read);
        }
        (self.waits_since, self.given_up) = (None, true);
        ahead.add(1);
        Ok(Seq(u64::MAX))
    }
}
