//! All that a FIX login has been told or is still to be told: today's reports, those of the days before, and its numbers.
//!
//! A report has a *position*: today's count from 1, the last one before today has 0, and earlier ones are below. The same logs
//! give the same positions on every host, however many days it keeps.

use super::numbers::{Note, Numbers, SequenceState};
use crate::disk::saved::{decode, encode};
use crate::protocols::gateways::orders::{Files, Orders, Saved};
use crate::protocols::gateways::report::{Ended, Order, Report};
use crate::protocols::gateways::spool::{self, Spool};
use crate::protocols::gateways::venue::Venue;
use rialto_base::types::Nanos;
use serde::{Deserialize, Serialize};
use std::io;
use std::path::{Path, PathBuf};

/// Earlier trading days whose reports are kept.
pub const DAYS_KEPT: usize = 7;

/// The last note of a login's numbers in the log.
#[derive(Clone, Copy, Serialize, Deserialize)]
pub struct Noted {
    pub time: Nanos,
    pub state: SequenceState,
}

/// An earlier day of a login.
#[derive(Clone, Serialize, Deserialize)]
struct Day {
    /// As in its [`Venue`].
    name: String,
    number: u32,
    began: Nanos,
    /// The name of its directory, which is beside today's.
    directory: PathBuf,
    /// Records and bytes of its reports.
    reports: u64,
    bytes: u64,
}

impl Day {
    /// Its files without an extension, for those of `today`.
    fn files(&self, today: &Path) -> PathBuf {
        let directory = today.parent().unwrap_or(today).with_file_name(&self.directory);
        directory.join(today.file_name().unwrap_or_default())
    }
}

/// What a login has when a day begins. It is written once, so a start need not read earlier logs.
#[derive(Clone, Serialize, Deserialize)]
pub struct Before {
    /// The newest first.
    days: Vec<Day>,
    /// The venue has had no other days.
    is_whole: bool,
    noted: Option<Noted>,
}

impl Before {
    /// Nothing. `is_first`: this is the venue's first day.
    pub fn unknown(is_first: bool) -> Before {
        Before { days: Vec::new(), is_whole: is_first, noted: None }
    }

    /// That of the files `today`; `None` if it is missing or damaged, or if the reports that it names have another size.
    pub fn read(today: &Path) -> Option<Before> {
        let mut before: Option<Before> = None;
        spool::scan(&today.with_extension("before"), 1, |record| before = decode(record));
        let size = |day: &Day| {
            day.files(today).with_extension("reports").metadata().map_or(0, |file| file.len())
        };
        let mut before = before?;
        // A thread that is days ahead has removed the oldest ones.
        let is_gone =
            |day: &mut Day| day.files(today).parent().is_some_and(|directory| !directory.exists());
        while before.days.len() > 1 && before.days.pop_if(is_gone).is_some() {
            before.is_whole = false;
        }
        before.days.iter().all(|day| size(day) == day.bytes).then_some(before)
    }

    /// True if all its days are before that of `venue`.
    pub fn precedes(&self, venue: &Venue) -> bool {
        self.days.iter().all(|day| day.number < venue.number())
    }
}

/// See the module's head.
pub struct History {
    pub today: Orders,
    pub(super) numbers: Numbers,
    /// Of any day.
    pub noted: Option<Noted>,
    /// The reports of an earlier day could not be read, and were removed. A start makes them again.
    pub is_damaged: bool,
    /// When the gateway last refused a request for a limit, by the wall clock. No log has that refusal.
    pub throttled_at: Option<Nanos>,
    files: PathBuf,
    is_drop_copy: bool,
    before: Before,
    /// For each of its days, once that was needed.
    earlier: Vec<Option<Orders>>,
}

impl History {
    /// As it was when `saved` was taken; `None` if the files lack something of that. `night` counts if the files have no
    /// [`Before`] yet. Cost: reads today's reports, and yesterday's of a login that trades.
    pub fn open(
        (files, night): (Files, Before),
        is_drop_copy: bool,
        (saved, noted): (Saved, Option<Noted>),
        venue: &Venue,
    ) -> Option<History> {
        let path = files.today.clone();
        let today = Orders::open(files, is_drop_copy, saved)?;
        let before = Before::read(&path).unwrap_or_else(|| {
            let mut file = Spool::open(path.with_extension("before"), 0, |_| {});
            file.push(&encode(&night));
            if let Err(error) = file.flush() {
                tracing::warn!("the next start reads the day before again: {error}");
            }
            night
        });
        let mut history = History {
            today,
            numbers: Numbers::open(&path, venue.number()),
            noted: noted.or(before.noted),
            is_damaged: false,
            throttled_at: None,
            files: path,
            is_drop_copy,
            earlier: before.days.iter().map(|_| None).collect(),
            before,
        };
        // Each cancel of an unknown order asks for it, and must not hold up the thread.
        if !is_drop_copy && !history.earlier.is_empty() {
            history.earlier[0] = history.read_day(0);
        }
        Some(history)
    }

    /// What the next day begins with. Waits until today's reports are on the disk.
    pub fn night(&mut self, venue: &Venue) -> Before {
        let (reports, (bytes, synced)) = (self.today.last(), self.today.sync());
        if let Err(error) = synced {
            tracing::warn!("the reports of day {} are not on the disk: {error}", venue.day);
        }
        let directory = self.files.parent().and_then(Path::file_name).unwrap_or_default().into();
        let (name, number, began) = (venue.day.clone(), venue.number(), venue.changes.began);
        let today = Day { name, number, began, directory, reports, bytes };
        Before {
            days: [today].into_iter().chain(self.before.days.clone()).take(DAYS_KEPT).collect(),
            is_whole: self.before.is_whole && self.before.days.len() < DAYS_KEPT,
            noted: self.noted.map(|noted| Noted { state: noted.state.overnight(reports), ..noted }),
        }
    }

    /// Takes the words of a note of its session.
    pub fn take_note(&mut self, time: Nanos, note: Note) {
        self.noted = Some(Noted { time, state: note.state });
    }

    /// Continues the numbers of the last earlier day that has any, unless today has its own.
    pub(super) fn carry_numbers(&mut self) {
        let days = &self.before.days;
        for (index, day) in days.iter().enumerate() {
            if self.numbers.time.is_some() {
                return;
            }
            let earlier = Numbers::open(&day.files(&self.files), day.number);
            let nights = days[..=index].iter().rev();
            self.numbers.counts =
                nights.fold(earlier.counts, |counts, day| counts.overnight(day.reports));
            self.numbers.time = earlier.time;
        }
    }

    /// The position before the oldest report that is kept.
    pub(super) fn first(&self) -> i64 {
        -(self.before.days.iter().map(|day| day.reports).sum::<u64>() as i64)
    }

    /// The position of the newest report.
    pub(super) fn last(&self) -> i64 {
        self.today.last() as i64
    }

    /// When the oldest day that is kept began, if that was before today.
    pub(super) fn began(&self) -> Option<Nanos> {
        self.before.days.last().map(|day| day.began)
    }

    #[cfg(test)]
    pub fn received(&self) -> u64 {
        self.numbers.counts.received
    }

    /// True when every report has a number.
    pub fn is_sent(&self) -> bool {
        self.numbers.counts.state.reported >= self.last()
    }

    /// The report of a position above [`History::first`], and the name of its day unless that is today. An error if it cannot be read.
    pub(super) fn report(&mut self, mut position: i64) -> io::Result<(Report, Option<&str>)> {
        if position > 0 {
            return Ok((self.today.report(position as u64)?, None));
        }
        let mut days = self.before.days.iter();
        let index = days.position(|day| {
            position += day.reports as i64;
            position > 0
        });
        let index = index.ok_or_else(|| io::Error::other("a report is no longer kept"))?;
        Ok((self.day(index)?.report(position as u64)?, Some(&self.before.days[index].name)))
    }

    fn read_day(&self, index: usize) -> Option<Orders> {
        let day = &self.before.days[index];
        let files = Files { today: day.files(&self.files), before: None };
        Orders::open(files, self.is_drop_copy, Saved::of_reports(day.reports))
    }

    /// When each earlier day that is kept began, the newest first.
    pub(super) fn beginnings(&self) -> Vec<Nanos> {
        self.before.days.iter().map(|day| day.began).collect()
    }

    /// True if the venue has had no other days than those that are kept.
    pub(super) fn has_all_days(&self) -> bool {
        self.before.is_whole
    }

    /// The orders of an earlier day, by its index in [`History::beginnings`]. The first call reads its reports.
    pub(super) fn day(&mut self, index: usize) -> io::Result<&mut Orders> {
        let Some(orders) = self.earlier[index].take().or_else(|| self.read_day(index)) else {
            let path = self.before.days[index].files(&self.files).with_extension("reports");
            // If it stays, the same happens after the start.
            let _ = std::fs::remove_file(&path);
            self.is_damaged = true;
            return Err(io::Error::other(format!("{}: is damaged", path.display())));
        };
        Ok(self.earlier[index].insert(orders))
    }

    /// An order of an earlier day as it is now. One that has not continued today has ended.
    pub(super) fn now(&mut self, order: Option<Order>) -> io::Result<Option<Order>> {
        let Some(order) = order else { return Ok(None) };
        let ended = order.ended.or((order.leaves > 0).then_some(Ended::Canceled));
        Ok(self.today.find_id(&order.id)?.or(Some(Order {
            leaves: 0,
            chain: None,
            ended,
            ..order
        })))
    }

    /// The order of today or of the day before that has had the ClOrdID `client_id`, or has the OrderID `id`.
    pub(super) fn find(
        &mut self,
        client_id: Option<&str>,
        id: Option<&str>,
    ) -> io::Result<Option<Order>> {
        let find = |orders: &mut Orders| match client_id.map_or(Ok(None), |id| orders.find(id))? {
            None => id.map_or(Ok(None), |id| orders.find_id(id)),
            found => Ok(found),
        };
        match find(&mut self.today)? {
            None if !self.earlier.is_empty() => {
                let order = find(self.day(0)?)?;
                self.now(order)
            }
            found => Ok(found),
        }
    }
}
