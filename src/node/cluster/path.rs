//! What the reports of another node show about the way to it, and about its clock. Times are by the steady clock.

use super::clocks::Clocks;
use super::report::Report;
use rialto_base::types::Nanos;
use std::collections::VecDeque;

/// A report that took longer has waited in a queue, for example of a frozen process. It measures nothing.
const ROUND_TRIP_NS_MAX: u64 = 2_000_000_000;
/// The round trip is the shortest of so many.
const SAMPLES: usize = 8;

/// One of so many reports is padded to the longest datagram.
pub(super) const LONG_EVERY: u32 = 4;
/// A path drops long datagrams if so many of them in a row are missing, while the short ones come.
const LONG_MISSED_MAX: u32 = 10;

/// See the module's head.
#[derive(Default)]
pub(super) struct Path {
    /// `Report::sent` of the last report, and when it came.
    last: Option<(Nanos, Nanos)>,
    /// Reports since the last long one.
    short: u32,
    samples: VecDeque<u64>,
    /// As of the last report, unless that was late.
    pub clocks: Option<Clocks>,
}

impl Path {
    pub fn on_report(&mut self, report: &Report, is_long: bool, now: Nanos) {
        self.short = if is_long { 0 } else { self.short.saturating_add(1) };
        let round_trip = now.0.abs_diff(report.returned.0);
        let is_timely = round_trip <= ROUND_TRIP_NS_MAX;
        if is_timely {
            self.samples.truncate(SAMPLES - 1);
            self.samples.push_front(round_trip);
        }
        self.last = Some((report.sent, now));
        self.clocks = is_timely.then(|| Clocks::of(report, now));
    }

    /// The value of `Report::returned` for a report that leaves now.
    pub fn returned(&self, now: Nanos) -> Nanos {
        self.last.map_or(Nanos(0), |(sent, came)| sent.plus(now.since(came)))
    }

    pub fn is_narrow(&self) -> bool {
        self.short > LONG_MISSED_MAX * (LONG_EVERY - 1)
    }

    /// 0 until it is known.
    pub fn round_trip_ms(&self) -> u16 {
        (self.samples.iter().min().unwrap_or(&0) / 1_000_000) as u16
    }
}
