//! [`Watchdog`]: when the background thread stops polling for a program that makes no call.
//!
//! Cancel on disconnect is for a program that has died or hangs. Heartbeats of the background thread would hide a hang from
//! the exchange. So while such orders are open and the program makes no call, the thread pauses until the exchange has ended
//! the session. Then it polls again: the session logs in, and the program finds the cancels among its reports.

use rialto_base::types::Nanos;

/// A pause outlasts the session timeout by this, because the exchange may end a silent session a second late.
const MARGIN_NS: u64 = 2_000_000_000;

#[derive(Clone, Copy, Debug)]
pub(super) struct Watchdog {
    timeout_ns: u64,
    /// When the program last made a call, or the present state began.
    since: Nanos,
    is_paused: bool,
}

impl Watchdog {
    /// For a session with this timeout.
    pub fn new(timeout_ns: u64, now: Nanos) -> Watchdog {
        Watchdog { timeout_ns, since: now, is_paused: false }
    }

    pub fn is_paused(&self) -> bool {
        self.is_paused
    }

    /// The program has made a call.
    pub fn on_call(&mut self, now: Nanos) {
        *self = Watchdog::new(self.timeout_ns, now);
    }

    /// Begins or ends a pause. It begins after half the timeout, which is more than the time between two heartbeats. So a
    /// program that makes a call within each timeout keeps its session.
    pub fn on_time(&mut self, now: Nanos, has_orders_at_stake: impl FnOnce() -> bool) {
        let length = if self.is_paused { self.timeout_ns + MARGIN_NS } else { self.timeout_ns / 2 };
        if now.since(self.since) >= length {
            self.since = now;
            self.is_paused = !self.is_paused && has_orders_at_stake();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The seconds of 20 in which the thread does not poll, with a timeout of 4 s.
    fn pauses(is_call: impl Fn(u64) -> bool, has_orders: impl Fn(u64) -> bool) -> Vec<u64> {
        let mut watchdog = Watchdog::new(4_000_000_000, Nanos(0));
        let is_paused = |&second: &u64| {
            let now = Nanos(second * 1_000_000_000);
            if is_call(second) {
                watchdog.on_call(now);
            }
            watchdog.on_time(now, || has_orders(second));
            watchdog.is_paused()
        };
        (0..20).filter(is_paused).collect()
    }

    #[test]
    fn a_pause_outlasts_the_timeout_and_comes_again_while_orders_are_open() {
        assert_eq!(pauses(|_| false, |second| second < 9), [2, 3, 4, 5, 6, 7]);
        assert_eq!(pauses(|_| false, |_| true)[5..8], [7, 10, 11]);
    }

    #[test]
    fn a_call_ends_a_pause_and_without_orders_there_is_none() {
        assert_eq!(
            pauses(|second| second % 4 == 0, |_| true),
            [2, 3, 6, 7, 10, 11, 14, 15, 18, 19]
        );
        assert_eq!(pauses(|_| false, |_| false), []);
    }
}
