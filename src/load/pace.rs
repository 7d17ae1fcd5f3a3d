//! When the driver sends each row, and how it waits.
//!
//! Each loop calls the caller's `between` all the time. It may show progress or end a process, and its error ends the loop.

use super::driver::{Driver, LoadError, Observer};
use super::{Figures, Timing};
use crate::flow::FlowCommand;
use rialto_base::clock::Clock;
use rialto_base::types::units::MS;
use rialto_base::types::{Nanos, Quantity};
use rialto_base::wire::ouch;
use rialto_client::Session;
use rialto_client::broker::State;
use rialto_net::Port;
use std::time::Duration;

/// Rows between two polls at most.
const BURST: usize = 512;
/// How long the feed may differ from the reports when nothing is sent any more: longer than it tries to repair.
const AGREE_NS: u64 = 12_000 * MS;

/// The rate of a trading day: thousandths of its length, and the rate in them in thousandths of the mean.
const DAY: [(u64, u64); 7] =
    [(20, 5_000), (60, 1_700), (170, 900), (500, 580), (170, 900), (60, 1_700), (20, 5_000)];
/// The rate at a day's open and close, as a multiple of its mean.
pub const DAY_PEAK: u64 = DAY[0].1 / 1_000;

/// Moves a time of an even flow of `length_ns` to its place in a trading day of that length. Keeps the order.
pub fn day_shape(at_ns: u64, length_ns: u64) -> u64 {
    let (mut left, mut begin) = (at_ns, 0);
    for (part, rate) in DAY {
        let (takes, holds) = (length_ns / 1_000 * part, length_ns / 1_000_000 * part * rate);
        if left < holds {
            return begin + left * 1_000 / rate;
        }
        (left, begin) = (left - holds, begin + takes);
    }
    begin
}

/// When a row is due.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Pace {
    /// At its time after the start, whether or not earlier ones have answers: open loop.
    Timed,
    /// As soon as fewer than so many messages wait for their answers. With 1 they arrive in the order of the flow.
    Waiting(u64),
}

impl<O: Observer, P: Port> Driver<O, P> {
    /// Polls until `is_done`, or for `limit_ns`. Returns whether it is.
    pub fn wait<E>(
        &mut self,
        limit_ns: u64,
        mut is_done: impl FnMut(&mut Self) -> Result<bool, E>,
    ) -> Result<bool, E> {
        let begun = self.clock.now();
        while !is_done(self)? {
            if self.clock.now().since(begun) > limit_ns {
                return Ok(false);
            } else if self.poll() == 0 {
                std::thread::sleep(Duration::from_micros(50));
            }
        }
        Ok(true)
    }

    /// Waits for up to `limit_ns` until every session is logged in, and the feed is heard.
    pub fn log_in<E: From<LoadError>>(
        &mut self,
        limit_ns: u64,
        mut between: impl FnMut() -> Result<(), E>,
    ) -> Result<(), E> {
        let is_silent =
            |driver: &Self| driver.feed.as_ref().is_some_and(|feed| feed.last_heard().is_none());
        self.wait(limit_ns, |driver| {
            between()
                .map(|()| driver.is_locked_out() || driver.absent().is_none() && !is_silent(driver))
        })?;
        let silent = "nothing comes on the feed's groups. Check the interface, and that multicast reaches this host";
        let why = self.absent().or(is_silent(self).then(|| silent.into()));
        why.map_or(Ok(()), |why| Err(LoadError(why).into()))
    }

    /// Sends `flow`, until it ends or `between` returns false. Does not wait for the last answers.
    pub fn send_all<E: From<LoadError>>(
        &mut self,
        flow: impl Iterator<Item = FlowCommand>,
        pace: Pace,
        mut between: impl FnMut(&mut Self) -> Result<bool, E>,
    ) -> Result<(), E> {
        let (mut flow, start) = (flow.peekable(), self.clock.now());
        if self.tally().sent == 0 {
            self.books.timing = Timing::new(start);
        }
        let (mut before, mut was_full) = (start, false);
        while let Some(&next) = flow.peek() {
            let (now, mut sent, mut is_full) = (self.clock.now(), 0, false);
            let due =
                |row: &FlowCommand| if pace == Pace::Timed { start.plus(row.at_ns) } else { now };
            let Timing { held_up_ns, busy_ns, .. } = &mut self.books.timing;
            if now.since(due(&next)) > MS {
                *(if was_full { held_up_ns } else { busy_ns }) += now.since(before.max(due(&next)));
            }
            while let Some(row) = flow.peek().filter(|row| due(row) <= now && sent < BURST) {
                is_full = matches!(pace, Pace::Waiting(most) if self.books.waiting >= most)
                    || !self.send(row, due(row))?;
                if is_full {
                    break;
                }
                self.books.timing.delay.saturating_record(now.since(due(row)));
                sent += 1;
                flow.next();
            }
            if sent > 0 {
                self.flush();
            }
            (before, was_full) = (now, is_full);
            if self.poll() == 0 && sent == 0 {
                self.rest(due(&next).since(now));
            }
            if !between(self)? {
                break;
            }
        }
        Ok(())
    }

    /// After a poll without work; the next row is due in `free_ns`. A sleep ends late, so it is only taken where that
    /// does not count as latency.
    fn rest(&self, free_ns: u64) {
        if self.books.waiting == 0 && free_ns > MS / 2 {
            std::thread::sleep(Duration::from_nanos((free_ns - MS / 4).min(MS)));
        } else if self.shares_cpu || self.timing().silent_ns() > 5 * MS {
            std::thread::sleep(Duration::from_micros(50));
        } else {
            std::thread::yield_now();
        }
    }

    /// Waits for the last answers, until none has come for `patience_ns`, and then until the feed agrees with the reports.
    /// `length_ns`: how long the flow was to take; 0 if it had no times.
    pub fn finish(&mut self, length_ns: u64, patience_ns: u64) -> Figures {
        let mut last = (self.unsettled(), self.clock.now());
        self.until(u64::MAX, |driver| {
            let (unsettled, now) = (driver.unsettled(), driver.clock.now());
            last = if unsettled == last.0 { last } else { (unsettled, now) };
            unsettled == 0 || now.since(last.1) > patience_ns
        });
        self.books.timing.end_silence();
        let gaps = |driver: &Self| {
            driver.books.seen.as_ref().map(|seen| seen.gaps(driver.books.orders.resting()))
        };
        let mut found = gaps(self);
        let deadline = self.clock.now().plus(if last.0 == 0 { AGREE_NS } else { 0 });
        while found.as_ref().is_some_and(|gaps| gaps.count > 0) && self.clock.now() < deadline {
            self.until(10 * MS, |_| false);
            found = gaps(self);
        }
        Figures::new(
            &self.books,
            self.feed.as_ref().map(|feed| feed.counters()).zip(found),
            length_ns,
        )
    }

    /// [`Driver::wait`] for a condition that cannot fail.
    pub fn until(&mut self, limit_ns: u64, mut is_done: impl FnMut(&mut Self) -> bool) {
        let Ok(_) =
            self.wait(limit_ns, |driver| Ok::<_, std::convert::Infallible>(is_done(driver)));
    }

    /// Cancels the driver's open orders at up to `rate` a second, and logs off. Returns how many stay open, because the
    /// venue refuses or does not answer.
    pub fn leave(&mut self, rate: u64) -> usize {
        let mut before = usize::MAX;
        loop {
            let resting: Vec<_> = self.books.orders.resting().map(|(name, _)| name).collect();
            if resting.is_empty() || resting.len() >= before {
                self.brokers().iter_mut().for_each(Session::logoff);
                self.until(500 * MS, |driver| {
                    driver.brokers().iter().all(|broker| broker.state() == State::Stopped)
                });
                return resting.len();
            }
            before = resting.len();
            for some in resting.chunks((rate / 100).clamp(10, 512) as usize) {
                // One that is not taken now is tried in the next round.
                some.iter().for_each(|name| {
                    _ = self.brokers()[name.seat].send(ouch::Cancel::new(name.urn, Quantity(0)))
                });
                self.until(10 * MS, |_| false);
            }
            self.until(1_000 * MS, |driver| driver.books.orders.resting().next().is_none());
        }
    }

    /// The driver's clock now.
    pub fn now(&self) -> Nanos {
        self.clock.now()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_day_keeps_its_length_and_has_five_times_the_mean_at_both_ends() {
        let length = 100_000 * MS;
        let times: Vec<u64> = (0..100_000).map(|n| day_shape(n * MS, length)).collect();
        assert!(times.is_sorted() && (length - MS..length).contains(&times[99_999]));
        let in_second =
            |second: u64| times.iter().filter(|at| **at / (1_000 * MS) == second).count();
        assert_eq!([0, 50, 99].map(in_second), [5_000, 580, 5_000]);
    }
}
