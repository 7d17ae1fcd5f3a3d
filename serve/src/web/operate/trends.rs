//! The recent past: the latency of the last hour, and orders and rejects of the last five minutes.
//!
//! Consumes one sample a second; produces differences. It begins with the process and is not saved.

use crate::live::records::tally::Tally;
use rialto_control::status::Recent;
use std::collections::{BTreeMap, VecDeque};

/// Rejects are counted over this time.
const COUNTED_MS: u64 = 300_000;
/// Between two samples that are kept for it.
const KEPT_EVERY_MS: u64 = 5_000;
const LATENCY_MS: u64 = 3_600_000;

/// Sums of the event log at one time.
#[derive(Clone, Default)]
pub struct Counts {
    /// When the last of these events happened, by a clock that nobody sets.
    pub at_ms: u64,
    /// By slot: orders that the exchange has answered, and the rejected ones among them.
    pub sessions: Vec<[u64; 2]>,
    /// By the code of the reason, and `Rejected::barred`.
    pub reasons: BTreeMap<(u16, u8), u64>,
}

impl Counts {
    /// O(sessions).
    pub fn of(tally: &Tally, at_ms: u64) -> Counts {
        let sessions = tally.details.sessions.iter();
        let sessions =
            sessions.map(|sum| [sum.accepted + sum.replaced + sum.rejected, sum.rejected]);
        Counts { at_ms, sessions: sessions.collect(), reasons: tally.details.causes.clone() }
    }

    fn of_session(&self, slot: usize) -> [u64; 2] {
        self.sessions.get(slot).copied().unwrap_or_default()
    }
}

/// See the module's head.
#[derive(Default)]
pub struct Trends {
    /// Time in ms since 1970, then 50%, 99% and 99.9% in ns; oldest first. Periods without orders are left out.
    pub latency: VecDeque<[u64; 4]>,
    day: String,
    /// Oldest first.
    kept: VecDeque<Counts>,
    /// The last two samples.
    last: Option<(Counts, Counts)>,
}

impl Trends {
    /// Takes the exchange's last period, unless it has it already.
    pub fn note_latency(&mut self, recent: Option<Recent>, now_ms: u64) {
        let is_new =
            |recent: &Recent| self.latency.back().is_none_or(|last| last[0] != recent.until_ms);
        if let Some(Recent { took, until_ms }) =
            recent.filter(is_new).filter(|recent| recent.took.samples > 0)
        {
            self.latency.push_back([until_ms, took.p50, took.p99, took.p999]);
        }
        self.latency.retain(|point| point[0] + LATENCY_MS > now_ms);
    }

    /// Takes the sums of `day`, unless they are no newer than the last ones.
    pub fn note_counts(&mut self, day: &str, counts: Counts) {
        if day != self.day {
            (self.day, self.kept, self.last) = (day.into(), VecDeque::new(), None);
        }
        if self.last.as_ref().is_some_and(|(_, last)| counts.at_ms <= last.at_ms) {
            return;
        }
        if self.kept.back().is_none_or(|last| counts.at_ms >= last.at_ms + KEPT_EVERY_MS) {
            self.kept.push_back(counts.clone());
        }
        self.kept.retain(|old| old.at_ms + COUNTED_MS >= counts.at_ms);
        let before = self.last.take().map_or_else(|| counts.clone(), |(_, last)| last);
        self.last = Some((before, counts));
    }

    /// The oldest sample that counts and the newest, if they differ.
    fn ends(&self) -> Option<(&Counts, &Counts)> {
        let (first, (_, last)) = self.kept.front().zip(self.last.as_ref())?;
        (first.at_ms < last.at_ms).then_some((first, last))
    }

    /// The time over which rejects are counted, s.
    pub fn seconds(&self) -> Option<u64> {
        self.ends().map(|(first, last)| (last.at_ms - first.at_ms + 500) / 1_000)
    }

    /// A session's orders in the last second, and its rejects in [`Trends::seconds`].
    pub fn of_session(&self, slot: usize) -> Option<[u64; 2]> {
        let ((first, last), (before, _)) = self.ends().zip(self.last.as_ref())?;
        let since = |old: &Counts, at: usize| {
            last.of_session(slot)[at].saturating_sub(old.of_session(slot)[at])
        };
        let ms = last.at_ms - before.at_ms;
        Some([(since(before, 0) * 1_000 + ms / 2).checked_div(ms)?, since(first, 1)])
    }

    /// Rejects in [`Trends::seconds`], and their cause; the most frequent first.
    pub fn reasons(&self) -> Option<Vec<(u64, (u16, u8))>> {
        let (first, last) = self.ends()?;
        let before = |code| first.reasons.get(code).copied().unwrap_or(0);
        let added =
            last.reasons.iter().map(|(code, count)| (count.saturating_sub(before(code)), *code));
        let mut reasons: Vec<_> = added.filter(|(count, _)| *count > 0).collect();
        reasons.sort_by_key(|&(count, code)| (u64::MAX - count, code));
        Some(reasons)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_last_five_minutes_of_one_day_count() {
        let mut trends = Trends::default();
        // 10 orders a second. 100 are rejected at the start, then one a second.
        let counts = |second: u64| {
            let early = second.min(1) * 100;
            let reasons = [((1, 0), early), ((7, 0), second)].into();
            Counts { at_ms: second * 1_000, sessions: vec![[second * 10, early + second]], reasons }
        };
        trends.note_counts("a", counts(0));
        assert_eq!((trends.seconds(), trends.of_session(0)), (None, None));
        (1..=20).for_each(|second| trends.note_counts("a", counts(second)));
        assert_eq!(trends.reasons().unwrap(), [(100, (1, 0)), (20, (7, 0))]);
        (21..=400).for_each(|second| trends.note_counts("a", counts(second)));
        assert_eq!((trends.seconds(), trends.reasons().unwrap()), (Some(300), vec![(300, (7, 0))]));
        assert_eq!((trends.of_session(0), trends.of_session(1)), (Some([10, 300]), Some([0, 0])));
        trends.note_counts("a", counts(399));
        assert_eq!(trends.of_session(0), Some([10, 300]));
        trends.note_counts("b", counts(401));
        assert_eq!(trends.reasons(), None);
    }
}
