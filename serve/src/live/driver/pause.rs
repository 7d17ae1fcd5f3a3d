//! How long a thread sleeps that has nothing to do: briefly in a busy market, longer in a quiet one.
//!
//! Each look at the log costs some 20 us of CPU, mostly for waking up. Time is given by the caller.

use rialto_base::types::Nanos;
use rialto_base::types::units::SECOND;
use std::time::Duration;

/// The pause in a quiet market.
const QUIET: Duration = Duration::from_millis(10);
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

    /// The pause at `now`, of a service whose pause in a busy market is `busy`.
    pub fn length(&self, busy: Duration, now: Nanos) -> Duration {
        let is_busy = self.worked[self.oldest].is_some_and(|oldest| now.since(oldest) < SECOND);
        if is_busy { busy } else { busy.max(QUIET) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn orders_shorten_the_pause_and_heartbeats_do_not() {
        let (mut pause, busy) = (Pause::default(), Duration::from_micros(250));
        let mut after = |ms: u64| {
            pause.worked(Nanos(ms * 1_000_000));
            pause.length(busy, Nanos(ms * 1_000_000))
        };
        assert!((0..5_000).step_by(250).all(|ms| after(ms) == QUIET));
        assert_eq!((5_000..5_008).map(&mut after).last(), Some(busy));
        assert_eq!(after(7_000), QUIET);
    }
}
