//! The feed as a cause of overload: whether it is the limit, and how much it has carried.
//!
//! Consumes the numbers of the last public message that is committed and of the last one that has left. While the feed is the
//! limit, the load is the sessions' messages and their *extra* public messages: those beyond the first of each. Must not know firms.

use super::backlog::Look;
use crate::board::PublicMessages;
use rialto_base::types::Nanos;

/// See the module's head.
#[derive(Default)]
pub(super) struct Feed {
    /// The last message that had left at the last look, and the extra messages up to it.
    sent: PublicMessages,
    /// The extra messages that have left while the feed was the limit.
    carried: u64,
    /// A message that had not left when it was seen first, and when that was.
    awaited: (u64, Nanos),
    is_limit: bool,
}

impl Feed {
    /// True from when a public message has waited longer than the target, until [`Feed::forget`]. It outlasts that wait, because
    /// the allowances remove the wait and not its cause.
    pub(super) fn is_limit(&self) -> bool {
        self.is_limit
    }

    /// No queue stands.
    pub(super) fn forget(&mut self) {
        self.is_limit = false;
    }

    /// Adds the feed's work to a look. The messages up to number `released` have left, and `target` is in ns. O(1).
    pub(super) fn complete(
        &mut self,
        look: &mut Look,
        committed: PublicMessages,
        released: u64,
        target: u64,
    ) {
        if released >= self.awaited.0 {
            self.awaited = (committed.last, look.now);
        }
        self.is_limit |= look.now.since(self.awaited.1) > target;

        // Which of the waiting messages are extra is not known, so they count as evenly spread.
        let moved = released.saturating_sub(self.sent.last);
        let waiting = committed.extra - self.sent.extra;
        let extra = match committed.last.saturating_sub(released) {
            0 => waiting,
            unsent => (waiting as f64 * moved as f64 / (moved + unsent) as f64) as u64,
        };
        self.sent = PublicMessages { last: released, extra: self.sent.extra + extra };
        if self.is_limit {
            self.carried += extra;
            look.has_feed_moved = moved > 0;
            look.unsent = waiting - extra;
        }
        look.carried += self.carried;
    }
}
