//! Where this host's history begins.
//!
//! A node with a new disk begins with the cluster's newest day, and operators remove old days. An answer that would need such a day
//! must say so. Each Genesis names the day before it, and the store keeps that name in a small file. So the days form a chain, which
//! is followed back from today.

use super::{History, Span, costs, unreadable};
use crate::common::values::Day;
use crate::web::http::Problem;
use axum::http::StatusCode;
use rialto_base::types::Nanos;
use rialto_base::types::units::DAY;
use rialto_exchange::genesis::StoredGenesis;
use rialto_replay::replay::stored_genesis;
use rialto_store::{DayView, LogIndex, data_dir};
use serde::{Deserialize, Serialize};
use std::io::Write;
use std::path::Path;
use std::sync::{Mutex, PoisonError};

/// Name of the file, among a day's private ones.
pub const FILE: &str = "start.json";

/// How a day has begun.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct Start {
    /// The time of its first event, in ns since 1970.
    time: u64,
    /// The day before it. `None` for a venue's first day, and for one outside the audit chain.
    after: Option<Day>,
    /// The first day of the history of names. The venue is at least so old.
    oldest: Option<Day>,
}

impl Start {
    /// Of the day `stored`, whose first event has this `time`.
    pub fn of(stored: &StoredGenesis, time: Nanos) -> Start {
        let after = stored.genesis().link.and_then(|link| Day::of(&link.day.text()));
        let oldest = stored.genesis().register.history.since().and_then(|day| Day::of(&day.name()));
        Start { time: time.0, after, oldest }
    }

    /// Of the exchange's day in `dir`; `None` if it cannot be read. Cost: reads its Genesis.
    fn read(dir: &Path) -> Option<Start> {
        let view = DayView::open(dir).ok()?;
        let time = view.log(LogIndex::Command).reader().ok()?.next().ok()??.time;
        Some(Start::of(&stored_genesis(&view).ok()?, time))
    }

    /// Writes the file into `dir`, and returns when the disk has it.
    pub fn write(&self, dir: &Path) -> anyhow::Result<()> {
        let mut file = std::fs::File::create(dir.join(FILE))?;
        file.write_all(&serde_json::to_vec(self)?)?;
        Ok(file.sync_all()?)
    }
}

/// The venue has days that this host lacks.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Lacking {
    /// The host has this day and all later ones.
    pub first: Day,
    /// All that it lacks is before this time.
    pub before: Nanos,
    /// An operator has removed them. Otherwise another node of the cluster may have them.
    pub were_removed: bool,
}

impl Lacking {
    /// True if `span` may have rows of the days that are lacking.
    pub fn meets(&self, span: &Span) -> bool {
        *span.days.start() < self.first && span.times.start < self.before.0
    }

    /// The refusal for a client whose answer cannot say that it is incomplete.
    pub fn refusal(&self) -> Problem {
        let detail = format!(
            "this host lacks days before {}, so it does not know: ask another host of the venue, or ask only for later days",
            self.first
        );
        Problem::new(StatusCode::BAD_REQUEST, "rows_not_kept", detail)
    }
}

/// What the last request has found.
#[derive(Debug, Default)]
pub(super) struct Known {
    today: Mutex<Option<(Day, Start)>>,
    /// For these days, of which the last one is today.
    found: Mutex<(Days, Option<Lacking>)>,
}

/// Oldest first, each with whether it has its files.
type Days = Vec<(Day, bool)>;

/// Follows the chain through `days`, which ascend. Each has its start, unless an earlier release has stored it. `was_empty` tells a day
/// that has no files because it had no events. Returns the first day after a gap, its time, and the day before it if that is known.
fn first_after_gap(
    days: &[(Day, Option<Start>)],
    was_empty: impl Fn(Day) -> bool,
) -> Option<(Day, Nanos, Option<Day>)> {
    let has = |day| days.binary_search_by_key(&day, |(known, _)| *known).is_ok() || was_empty(day);
    let broken = days.iter().rev().find_map(|&(day, start)| {
        let start = start.filter(|start| start.after.is_some_and(|after| !has(after)))?;
        Some((day, Nanos(start.time), start.after))
    });
    broken.or_else(|| {
        let (oldest, (first, start)) = (days.last()?.1?.oldest?, *days.first()?);
        // In no zone does a day begin later.
        let time = start.map_or((first.date() + 2) * DAY, |start| start.time);
        (oldest < first && !has(oldest)).then_some((first, Nanos(time), None))
    })
}

impl History {
    /// True if [`History::lacking`] finds a gap. `today`: `None` while no day is read; then it looks from the newest past one.
    pub fn lacks_days(&self, today: Option<Day>) -> Result<bool, Problem> {
        let newest = || Ok::<_, Problem>(self.past(Day::LAST)?.last().map(|(day, _)| *day));
        let Some(today) = today.map_or_else(newest, |day| Ok(Some(day)))? else { return Ok(false) };
        Ok(self.lacking(today)?.is_some())
    }

    /// `None` if this host has all days before `today`, or stores none. Blocks. Cost: lists two directories. For another set
    /// of days it reads a small file of each, and once a day today's Genesis.
    pub fn lacking(&self, today: Day) -> Result<Option<Lacking>, Problem> {
        let Some((exchange, own)) = &self.directories else { return Ok(None) };
        let mut days = self.past(today)?;
        days.push((today, false));
        let mut found = self.lacking.found.lock().unwrap_or_else(PoisonError::into_inner);
        if found.0 == days {
            return Ok(found.1);
        }
        let mut known = self.lacking.today.lock().unwrap_or_else(PoisonError::into_inner);
        let dir = exchange.join(today.to_string());
        *known =
            known.filter(|(day, _)| *day == today).or_else(|| Some((today, Start::read(&dir)?)));
        let start = |&(day, has_files): &(Day, bool)| match has_files {
            true => Ok((
                day,
                costs::read(&own.join(format!("private/days/{day}/{FILE}")))
                    .map_err(unreadable(day))?,
            )),
            false if day == today => Ok((day, known.map(|(_, start)| start))),
            false => Ok((day, Start::read(&exchange.join(day.to_string())))),
        };
        let starts = days.iter().map(start).collect::<Result<Vec<_>, Problem>>()?;
        let gap = first_after_gap(&starts, |day| exchange.join(day.to_string()).exists());
        let lacking = gap.map(|(first, before, after)| {
            let removed =
                std::fs::read_to_string(exchange.join(data_dir::REMOVED_DAYS)).unwrap_or_default();
            let mut removed = removed.lines().filter_map(|line| Day::of(line.split(' ').next()?));
            let is_cluster = dir.join(data_dir::CLUSTER).exists();
            let were_removed =
                !is_cluster || removed.any(|day| after.map_or(day < first, |after| day == after));
            Lacking { first, before, were_removed }
        });
        if known.is_some() {
            *found = (days, lacking);
        }
        Ok(lacking)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_history_begins_after_the_newest_gap() {
        let day = Day::first_of;
        // The venue has the days 1 to 5. A negative number is a day that an earlier release has stored.
        let first = |has: &[i64], empty: u64| {
            let stored = has.iter().map(|&number| {
                let date = number.unsigned_abs();
                let start = Start {
                    time: date,
                    after: (date > 1).then(|| day(date - 1)),
                    oldest: Some(day(1)),
                };
                (day(date), (number > 0).then_some(start))
            });
            first_after_gap(&Vec::from_iter(stored), |of| of == day(empty))
                .map(|(first, ..)| first.date())
        };
        for (has, empty, expected) in [
            (&[1, 2, 3, 4, 5][..], 0, None),
            (&[1], 0, None),
            (&[5], 0, Some(5)),
            (&[3, 4, 5], 0, Some(3)),
            (&[1, 2, 4, 5], 0, Some(4)),
            (&[1, 3, 5], 0, Some(5)),
            (&[1, 2, 4, 5], 3, None),
            (&[-1, -2, 3, 4, 5], 0, None),
            (&[-2, -3, 4, 5], 0, Some(2)),
        ] {
            assert_eq!(first(has, empty), expected, "{has:?}");
        }
    }
}
