//! The allowance of a session: what ingress enforces and egress tells (session.md, The allowance).
//!
//! Pure arithmetic. Must not know why the venue is overloaded.

use super::Rate;
use rialto_base::limits::{Limit, Limits};
use rialto_base::types::units::{SECOND, US};

/// The smallest burst of an allowance: both sides of a quote, and a replace of each.
const BURST_MIN: u64 = 4;

/// The times of overload control, ns. They all follow from `gateway.wait_max_ms`.
#[derive(Clone, Copy, Debug)]
pub(super) struct Times {
    /// An order that would wait longer is refused.
    pub(super) wait_max: u64,
    /// A queue stands while every message waits longer.
    pub(super) target: u64,
}

impl Times {
    pub(super) fn new(wait_max: u64, limits: &Limits) -> Times {
        Times { wait_max, target: (wait_max / 4).min(limits.get(Limit::QueueTargetUs) as u64 * US) }
    }

    /// How long a queue must stand before the venue limits anybody, ns. Until it ends, a burst looks like an overload. So this is
    /// well above the quarter of `wait_max` that a burst may take to drain.
    pub(super) fn patience(&self) -> u64 {
        (self.wait_max / 8 * 3).min(40 * self.target)
    }

    /// The allowance of a session with the `configured` rate, while its firm's sessions may send `limit` messages a second each.
    pub(super) fn allowance(&self, configured: Rate, limit: Option<u32>) -> Rate {
        let Some(per_second) = limit.filter(|limit| *limit < configured.per_second) else {
            return configured;
        };
        // If all sessions send their bursts at once, the queue is still below `wait_max`.
        let burst = (u64::from(per_second) * 2 * self.target / SECOND).max(BURST_MIN);
        Rate { per_second, burst: burst.min(configured.burst.into()) as u32 }
    }
}
