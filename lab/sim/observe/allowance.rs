//! Allowances: what W tells a session (session.md, The allowance).
//!
//! Consumes each W that left; produces faults, and whether the session was limited at a time. Must not know how an allowance is
//! chosen.

use super::Faults;
use super::stream::hex;
use rialto_base::limits::{Limit, Limits};
use rialto_base::types::Nanos;
use rialto_base::types::units::MS;

/// A limit ends within this time after the venue has caught up.
const LIMIT_OUTLASTS_NS: u64 = 2_000 * MS;
/// A limited session is told so at least once in this time.
const TOLD_WITHIN_NS: u64 = 1_100 * MS;

/// The allowances of one session.
pub struct Allowances {
    /// `gateway.wait_max_ms`.
    wait_max_ns: Option<u64>,
    /// The seed has lowered the wait from which a queue stands.
    has_low_target: bool,
    /// When each W left that was below the session's rate.
    limited: Vec<Nanos>,
}

impl Allowances {
    pub fn new(wait_max_ns: Option<u64>, limits: &Limits) -> Allowances {
        let has_low_target = limits.get(Limit::QueueTargetUs) < Limit::QueueTargetUs.product();
        Allowances { wait_max_ns, has_low_target, limited: Vec::new() }
    }

    /// A W of 25 bytes has left. `on_time`: the venue's clock is that of the observers.
    pub fn on_sent(&mut self, block: &[u8], at: Nanos, on_time: bool, faults: &mut Faults) {
        let field = |index: usize| {
            u32::from_be_bytes(block[1 + 4 * index..][..4].try_into().expect("four bytes"))
        };
        let [epoch, rate, burst, session_rate, session_burst, wait_max_ms] =
            [0, 1, 2, 3, 4, 5].map(field);
        let is_within = (1..=session_rate).contains(&rate) && (1..=session_burst).contains(&burst);
        if epoch != 1 || !is_within || self.wait_max_ns != Some(u64::from(wait_max_ms) * MS) {
            faults.at("W says what the configuration does not", hex(block), at);
        }
        if (rate, burst) != (session_rate, session_burst) {
            self.limited.push(at);
            // Under a lowered target, waits that the observers allow are a queue.
            let has_cause = self.has_low_target
                || !faults.calm.during(Nanos(at.0.saturating_sub(LIMIT_OUTLASTS_NS)), at);
            if on_time && !has_cause {
                faults.at("a session is limited without cause", hex(block), at);
            }
        }
    }

    /// True if the session was told of a limit that may hold at `time`.
    pub fn was_limited(&self, time: Nanos) -> bool {
        self.limited.iter().rev().any(|at| time.since(*at) <= TOLD_WITHIN_NS)
    }
}
