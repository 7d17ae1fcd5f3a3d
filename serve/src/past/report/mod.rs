//! Reports for settlement, tax and compliance: every order, execution and act of a day, made after the day has ended.
//!
//! Consumes the exchange's data directory; produces a directory for each day in the services' private data, with a
//! database and CSV files. Works on a thread of its own, one day after the other, the newest first; also days that ended
//! while it was down. An error or a panic of one day keeps none of the others. A second thread reads
//! older reports again (`check`), and a third one records the error of the `clock`.
//! `reading` makes the rows of a day for any database. Must not know the other services.

mod acts;
mod balances;
mod changes;
mod check;
mod clock;
mod day;
mod files;
mod form;
mod maker;
pub mod postgres;
mod reading;
mod regulation;
mod rows;
mod schema;
mod settings;
mod settlement;
mod sqlite;
pub mod statement;
pub mod surveillance;
#[cfg(test)]
pub(crate) mod tests;
mod trading;

pub use postgres::Backlog;

use crate::common::digests;
use crate::config::{Config, Reports};
use crate::disk::database::{Health, keep_running, private_directory};
use crate::disk::finished;
use check::Checker;
use day::{DayReport, Making, ReportError};
use files::Outcome;
use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::Nanos;
use rialto_store::{FoundDay, all_days, files as disk};
use std::collections::{BTreeMap, BTreeSet};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread::{Builder, JoinHandle};
use std::time::Duration;

/// How often it looks for a day that has ended, and tries again where the disk said no.
const LOOK: Duration = Duration::from_secs(1);
/// How long a day rests whose log cannot be read, whose tables cannot be made, or that caused a panic: each attempt may
/// read all of it.
const AFTER_FAULT: Duration = Duration::from_secs(if cfg!(test) { 0 } else { 60 });

/// What operators hear of the reports.
#[derive(Debug)]
pub struct Standing {
    /// Whether they can be written.
    pub health: Health,
    /// The clock in the last minute.
    pub clock: clock::Recent,
    waiting: AtomicU64,
    /// The report of a day that has ended is being made.
    makes: AtomicBool,
    outcomes: Mutex<BTreeMap<String, Outcome>>,
    /// Days whose report an earlier run has completed, and which has to be read again.
    unread: Mutex<BTreeSet<String>>,
}

impl Standing {
    fn new() -> Standing {
        Standing {
            health: Health::new("report"),
            clock: clock::Recent::default(),
            waiting: AtomicU64::new(0),
            makes: AtomicBool::new(false),
            outcomes: Mutex::default(),
            unread: Mutex::default(),
        }
    }

    fn outcomes(&self) -> MutexGuard<'_, BTreeMap<String, Outcome>> {
        self.outcomes.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn unread(&self) -> MutexGuard<'_, BTreeSet<String>> {
        self.unread.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Days that have ended and have no report yet.
    pub fn waiting(&self) -> u64 {
        self.waiting.load(Ordering::Relaxed)
    }

    /// Days whose sums are not the exchange's, and the balances that differ in them. Without days of releases that noted no
    /// closing balances: nobody can do anything about those.
    pub fn not_reconciled(&self) -> (u64, u64) {
        let outcomes = self.outcomes();
        let wrong = outcomes
            .values()
            .filter(|outcome| !matches!(outcome, Outcome::Reconciled | Outcome::NoBalances));
        wrong.fold((0, 0), |(days, all), outcome| (days + 1, all + outcome.differences()))
    }
}

/// Starts the threads. They end soon after `stop` is set. `leads`: whether this host's node leads a cluster now.
pub fn start(
    config: Config,
    leads: impl Fn() -> bool + Send + 'static,
    stop: Arc<AtomicBool>,
) -> std::io::Result<(Arc<Standing>, [JoinHandle<()>; 3])> {
    let (data, own) = (config.exchange.data.clone(), config.data.clone());
    let standing = Arc::new(Standing::new());
    let checker = Checker { own: own.clone(), standing: standing.clone(), stop: stop.clone() };
    let records = {
        let (own, standing, stop) = (own.clone(), standing.clone(), stop.clone());
        move || clock::Recorder::new(own, &standing.clock).run(leads, &stop)
    };
    let shared = standing.clone();
    let makes = move || {
        keep_running(&shared.health, &stop, || {
            let mut reporter = Reporter::new(&config, &data, &own, &shared);
            while !stop.load(Ordering::Acquire) {
                reporter.round(&stop);
                rest(LOOK, &stop);
            }
        });
    };
    let checks = move || {
        while !checker.stop.load(Ordering::Acquire) {
            if !checker.check_next() {
                rest(LOOK, &checker.stop);
            }
        }
    };
    let makes = Builder::new().name("report".into()).spawn(makes)?;
    let checks = Builder::new().name("report check".into()).spawn(checks)?;
    let records = Builder::new().name("report clock".into()).spawn(records)?;
    Ok((standing, [makes, checks, records]))
}

/// Stands between any two steps of which the first may be all that a killed process did.
#[inline]
fn step() {
    #[cfg(test)]
    tests::step();
}

fn rest(pause: Duration, stop: &AtomicBool) {
    const STEP: Duration = Duration::from_millis(100);
    for _ in 0..pause.as_millis() / STEP.as_millis() {
        if !stop.load(Ordering::Acquire) {
            std::thread::sleep(STEP);
        }
    }
}

/// Why a day has no report, and when it is tried again.
struct Fault {
    why: String,
    again: Nanos,
}

struct Reporter<'a> {
    config: &'a Config,
    data: &'a Path,
    own: &'a Path,
    standing: &'a Standing,
    clock: SystemClock,
    /// By day.
    faults: BTreeMap<String, Fault>,
    /// Reports of days that have not ended, as far as they were read.
    begun: BTreeMap<String, Making>,
    /// Day that was noted as the last one that nobody needs here.
    noted: Option<String>,
}

impl<'a> Reporter<'a> {
    fn new(
        config: &'a Config,
        data: &'a Path,
        own: &'a Path,
        standing: &'a Standing,
    ) -> Reporter<'a> {
        let clock = SystemClock::new();
        let (faults, begun) = (BTreeMap::new(), BTreeMap::new());
        Reporter { config, data, own, standing, clock, faults, begun, noted: None }
    }

    /// Looks at all days once, and makes the reports that are missing.
    fn round(&mut self, stop: &AtomicBool) {
        let days = match all_days(&*disk(), self.data) {
            Ok(days) => days,
            Err(error) => return self.standing.health.failed(&error),
        };
        self.forget_removed(&days);
        // Before a damaged report is made again: its day must stay. An error is told below.
        let _ = self.note_finished(&days);
        let last = days.last().map(|day| day.date.clone());
        let over = |day: &&FoundDay| day.ended.is_some() || Some(&day.date) != last.as_ref();
        // The newest day has to be settled first.
        let (ended, open): (Vec<_>, Vec<_>) = days.iter().rev().partition(over);
        self.tell_waiting(&ended);
        for day in ended.iter().chain(&open) {
            if stop.load(Ordering::Acquire) {
                return;
            }
            let (is_over, name) = (over(day), &day.date);
            let rests = self.faults.get(name).is_some_and(|fault| self.clock.now() < fault.again);
            if self.is_done(name) || rests || !is_over && self.config.reports != Reports::Live {
                continue;
            }
            match self.attempt(name, !is_over, stop) {
                Ok(made) => {
                    self.faults.remove(name);
                    if let Some(outcome) = made {
                        self.standing.outcomes().insert(name.clone(), outcome);
                        self.tell_waiting(&ended);
                    }
                }
                Err(fault) => _ = self.faults.insert(name.clone(), fault),
            }
        }
        let noted = self.note_finished(&days);
        // The newest day matters most.
        match (self.faults.values().next_back(), noted) {
            (Some(fault), _) => self.standing.health.failed(&fault.why),
            (None, Err(error)) => {
                let place = self.own.join("read");
                self.standing.health.failed(&format!("{}: {error}", place.display()));
            }
            (None, Ok(())) => self.standing.health.works(),
        }
    }

    /// Nobody has to reconcile a day that was removed. A report in which a reader has found damage is made again.
    fn forget_removed(&mut self, days: &[FoundDay]) {
        let is_there = |name: &String| days.binary_search_by(|day| day.date.cmp(name)).is_ok();
        let reports = statement::reports(self.own);
        self.standing
            .outcomes()
            .retain(|name, _| is_there(name) && !digests::is_marked(&reports.join(name)));
        self.standing.unread().retain(is_there);
        self.faults.retain(|name, _| is_there(name));
        self.begun.retain(|name, _| is_there(name));
    }

    /// Counts the days again each time: the checker may give one back at any moment.
    fn tell_waiting(&self, ended: &[&FoundDay]) {
        let waiting = ended.iter().filter(|day| !self.is_done(&day.date)).count();
        self.standing.waiting.store(waiting as u64, Ordering::Relaxed);
    }

    fn is_done(&self, day: &str) -> bool {
        self.standing.outcomes().contains_key(day)
    }

    /// Makes a day's report. A panic is a fault of that day alone.
    fn attempt(
        &mut self,
        day: &str,
        open: bool,
        stop: &AtomicBool,
    ) -> Result<Option<Outcome>, Fault> {
        let (begun, making) = (self.clock.now(), self.begun.remove(day));
        let made = catch_unwind(AssertUnwindSafe(|| self.report(day, making, open, stop)));
        self.standing.makes.store(false, Ordering::Release);
        let (why, pause) = match made {
            Ok(Ok(made)) => return Ok(made),
            Ok(Err(error)) => {
                // The next attempt reads the day from its start, so it takes no less time than this one.
                let took = Duration::from_nanos(self.clock.now().since(begun));
                let pause =
                    if error.is_costly() { AFTER_FAULT } else { took.min(AFTER_FAULT).max(LOOK) };
                (error.to_string(), pause)
            }
            Err(_) => ("a fault in this program (above)".into(), AFTER_FAULT),
        };
        let again = self.clock.now().plus(pause.as_nanos() as u64);
        Err(Fault { why: format!("day {day}: {why}"), again })
    }

    fn report(
        &mut self,
        day: &str,
        mut making: Option<Making>,
        open: bool,
        stop: &AtomicBool,
    ) -> Result<Option<Outcome>, ReportError> {
        let dir = private_directory(self.own)?.join("reports").join(day);
        let sqlite = self.config.postgres.as_ref().is_none_or(|postgres| postgres.sqlite);
        let report = DayReport { data: self.data, day, dir, sqlite, config: self.config };
        if let Some(outcome) = report.finished() {
            if !digests::is_checked(&report.dir, sqlite::DATABASE, self.clock.wall()) {
                self.standing.unread().insert(day.into());
            }
            return Ok(Some(outcome));
        }
        self.standing.makes.store(!open, Ordering::Release);
        let made = report.make(&mut making, open, &self.standing.health, stop)?;
        self.begun.extend(making.map(|making| (day.into(), making)));
        if let Some(outcome) = made {
            tracing::info!(
                "the report of day {day} is in {}: {}",
                report.dir.display(),
                outcome.text()
            );
        }
        Ok(made)
    }

    /// Tells `rialto days remove` which days it may remove: those from the first one on whose reports are made, and do not
    /// wait for a check, after which they may have to be made again.
    fn note_finished(&mut self, days: &[FoundDay]) -> std::io::Result<()> {
        if days.is_empty() {
            return Ok(());
        }
        // In this order: the checker gives a report back before it takes the day from the unread ones.
        let is_read = |day: &str| !self.standing.unread().contains(day);
        let finished = days.iter().take_while(|day| is_read(&day.date) && self.is_done(&day.date));
        let day = finished.last().map(|day| day.date.clone()).unwrap_or_default();
        if self.noted.as_ref() != Some(&day) {
            finished::note(self.own, "report", &day)?;
            self.noted = Some(day);
        }
        Ok(())
    }
}
