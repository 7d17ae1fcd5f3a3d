//! How long a thread sleeps that has nothing to do: briefly in a busy market, longer in a quiet one.
//!
//! Each look at the log costs some 20 us of CPU, mostly for waking up. Time is given by the caller.

use rialto_base::types::Nanos;
use rialto_base::types::units::SECOND;
use std::time::Duration;

/// The pause in a quiet market, if the exchange does not end it.
pub const QUIET: Duration = Duration::from_millis(10);
/// The same while a client waits for an event.
pub const AWAITED: Duration = Duration::from_micros(250);
/// So many turns with work within a second make a market busy. Without orders there are fewer: the exchange's clock event,
/// and a heartbeat of each feed.
const BUSY_TURNS: usize = 8;

/// When the last turns with work were.
#[derive(Default)]
pub struct Pause {
    worked: [Option<Nanos>; BUSY_TURNS],
    oldest: usize,
}

impl Pause {
    /// Notes a turn with work.
    pub fn worked(&mut self, now: Nanos) {
        self.worked[self.oldest] = Some(now);
        self.oldest = (self.oldest + 1) % BUSY_TURNS;
    }

    /// True if the market is busy at `now`.
    pub fn is_busy(&self, now: Nanos) -> bool {
        self.worked[self.oldest].is_some_and(|oldest| now.since(oldest) < SECOND)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn orders_make_the_market_busy_and_heartbeats_do_not() {
        let mut pause = Pause::default();
        let mut is_busy_after = |ms: u64| {
            pause.worked(Nanos(ms * 1_000_000));
            pause.is_busy(Nanos(ms * 1_000_000))
        };
        assert!(!(0..5_000).step_by(250).any(&mut is_busy_after));
        assert_eq!((5_000..5_008).map(&mut is_busy_after).last(), Some(true));
        assert!(!is_busy_after(7_000));
    }
}
