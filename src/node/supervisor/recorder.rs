//! Writes `minutes.csv`: one line for each minute and agent that had work in it. Also makes the recent latency for
//! `status.json`.
//!
//! Consumes the distributions of a running venue's agents, which count from its start; produces what each minute has
//! added. On the thread that writes `status.json`, never on one with agents. A file that cannot be written is no
//! reason to stop trading: the minute is missing.

use crate::supervisor::minutes::{HEAD, Line};
use crate::topology::Venue;
use rialto_base::agent::Duty;
use rialto_base::counters::Distribution;
use rialto_base::types::Nanos;
use rialto_base::types::text::utc_minutes_text;
use rialto_base::types::units::MINUTE;
use rialto_control::status::{Percentiles, Recent};
use rialto_store::data_dir;
use std::collections::BTreeMap;
use std::fs::OpenOptions;
use std::io::Write;
use std::path::PathBuf;

/// The period of `inside_recent_ns`.
const RECENT_NS: u64 = 5_000_000_000;
/// The file grows no further: 8 days of 12 agents that never rest.
const FILE_BYTES_MAX: u64 = 12 << 20;

/// What was known of an agent when the last minute ended.
#[derive(Default)]
struct Known {
    /// Upper bounds of buckets, ns, and values in them.
    buckets: BTreeMap<u64, u64>,
    overruns: u64,
}

impl Known {
    /// Upper bounds and counts of what `all` has got since the last call.
    fn added(&mut self, all: &Distribution) -> Vec<(u64, u64)> {
        let mut added = Vec::new();
        all.visit(|upper, count| {
            let before = self.buckets.insert(upper, count).unwrap_or(0);
            if count > before {
                added.push((upper, count - before));
            }
        });
        added
    }
}

/// The recent part of a distribution.
pub struct Period {
    /// The distribution when the last period ended.
    known: Known,
    ended: Nanos,
    recent: Option<Recent>,
}

impl Period {
    fn new(now: Nanos) -> Period {
        Period { known: Known::default(), ended: now, recent: None }
    }

    /// What `all` has got in the last complete period; `None` during the first one.
    pub fn recent(&mut self, all: &Distribution, now: Nanos) -> Option<Recent> {
        if now.since(self.ended) >= RECENT_NS {
            self.ended = now;
            let added = self.known.added(all);
            let samples = added.iter().map(|(_, count)| count).sum();
            let [p50, p90, p99, p999, max] =
                [500, 900, 990, 999, 1_000].map(|per_mille| at(&added, samples, per_mille));
            let took = Percentiles { p50, p90, p99, p999, max, samples };
            self.recent = Some(Recent { took, until_ms: now.0 / 1_000_000 });
        }
        self.recent.clone()
    }
}

/// The file of a day, and where the minute that runs now began.
pub struct Recorder {
    path: PathBuf,
    minute: u64,
    known: BTreeMap<&'static str, Known>,
    pub inside: Period,
    pub queue_wait: Period,
}

impl Recorder {
    /// For a venue that has just started.
    pub fn new(venue: &Venue, now: Nanos) -> Recorder {
        Recorder {
            path: venue.facts.day.join(data_dir::MINUTES),
            minute: now.0 / MINUTE,
            known: BTreeMap::new(),
            inside: Period::new(now),
            queue_wait: Period::new(now),
        }
    }

    /// Writes the minute down when it is over. Cheap otherwise: call it as often as you like.
    pub fn look(&mut self, venue: &Venue, now: Nanos) {
        if now.0 / MINUTE != self.minute {
            self.end_minute(venue);
            self.minute = now.0 / MINUTE;
        }
    }

    /// Writes down what there is of the minute that runs now. For the end of the process.
    pub fn end_minute(&mut self, venue: &Venue) {
        let mut text = String::new();
        for duty in venue.runners().iter().flat_map(|runner| runner.duties()) {
            if let Some(line) = self.line(duty) {
                text += &line.csv();
                text.push('\n');
            }
        }
        let written =
            OpenOptions::new().create(true).append(true).open(&self.path).and_then(|mut file| {
                match file.metadata()?.len() {
                    0 => file.write_all(format!("{HEAD}\n{text}").as_bytes()),
                    FILE_BYTES_MAX.. => Ok(()),
                    _ => file.write_all(text.as_bytes()),
                }
            });
        // The status file lies beside it: what is wrong with the disk is told of that one.
        drop(written);
    }

    /// What the minute has added; `None`: the agent had nothing to do.
    fn line(&mut self, duty: &Duty) -> Option<Line> {
        let known = self.known.entry(duty.agent()).or_default();
        let added = known.added(duty.took());
        let overruns = duty.overruns();
        let new_overruns = overruns - std::mem::replace(&mut known.overruns, overruns);
        let cycles: u64 = added.iter().map(|(_, count)| count).sum();
        if cycles == 0 {
            return None;
        }
        Some(Line {
            minute: minute_text(self.minute),
            agent: duty.agent().into(),
            budget_us: duty.budget_ns() / 1_000,
            cycles,
            overruns: new_overruns,
            took_ns: [500, 990, 999, 1_000].map(|per_mille| at(&added, cycles, per_mille)),
        })
    }
}

/// Value below or at which `per_mille` of all lie; `buckets` rise.
fn at(buckets: &[(u64, u64)], total: u64, per_mille: u64) -> u64 {
    let wanted = (total * per_mille).div_ceil(1_000);
    let mut seen = 0;
    for (upper, count) in buckets {
        seen += count;
        if seen >= wanted {
            return *upper;
        }
    }
    0
}

/// A minute since 1970 as 2026-01-31T09:30Z.
fn minute_text(minute: u64) -> String {
    utc_minutes_text(Nanos(minute * MINUTE))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_recent_latency_has_nothing_of_earlier_periods() {
        let (mut period, all) = (Period::new(Nanos(0)), Distribution::new());
        let mut look = |ns, seconds: u64| {
            all.record(ns);
            let recent = period.recent(&all, Nanos(seconds * 1_000_000_000));
            recent.map(|recent| (recent.took.max, recent.took.samples))
        };
        let seen = [look(60, 1), look(50, 5), look(7, 6), look(9, 10)];
        assert_eq!(seen, [None, Some((60, 2)), Some((60, 2)), Some((9, 2))]);
    }

    #[test]
    fn quantiles_of_what_was_added() {
        let added = [(10, 500), (20, 489), (30, 10), (90, 1)];
        assert_eq!([500, 990, 999, 1_000].map(|q| at(&added, 1_000, q)), [10, 30, 30, 90]);
        assert_eq!(minute_text(29_497_530), "2026-01-31T09:30Z");
    }
}
