//! The report of one day: its event log is read once, into files and into a database of its own.
//!
//! One thread reads and writes the files, another one writes the database. The tables and the place in the log that they
//! stand for change in one transaction. So after a kill at any moment the tables go on from there, and nothing is there
//! twice or missing; the files begin again. A database that is damaged, or that belongs to another log, is made again: the
//! log has everything.

use super::files::{self, Files, Outcome, SUMMARY};
use super::reading::{Reading, ReadingError};
use super::rows::Batch;
use super::schema::STEPS;
use super::settlement::Terms;
use super::sqlite::{self, DATABASE, Tables};
use super::{clock, regulation, settings};
use crate::common::digests;
use crate::config::Config;
use crate::disk::database::{DatabaseError, Health, check_room};
use rialto_base::types::Seq;
use rialto_exchange::closing::Closing;
use rialto_store::{DayView, LogIndex, StoreError, data_dir};
use rusqlite::ErrorCode;
use std::fs::DirBuilder;
use std::io;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{SyncSender, sync_channel};
use std::thread::Builder;
use std::time::Duration;

/// How long a report of an open day waits for further events.
const IDLE: Duration = Duration::from_millis(100);
/// After so many waits it lets others work: a fault that is repaired is told, and other days are tried again.
const WAITS_MAX: u32 = 100;
/// In a report without a database: the file with the id of the event log that it was made from.
const LOG: &str = "log";

/// Why a report cannot be made now.
#[derive(Debug, thiserror::Error)]
pub enum ReportError {
    /// The database.
    #[error(transparent)]
    Database(#[from] DatabaseError),
    /// The directory of the day's report.
    #[error("{0}: {1}")]
    Directory(PathBuf, io::Error),
    /// The day's directory cannot be opened.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The day cannot be read.
    #[error(transparent)]
    Reading(#[from] ReadingError),
}

impl ReportError {
    /// True when the next attempt may read all of the day again: the day's own files are the reason, or tables that
    /// have just been made anew are of no use either.
    pub fn is_costly(&self) -> bool {
        self.asks_for_a_new_start()
            || !matches!(self, ReportError::Database(_) | ReportError::Directory(..))
    }

    /// True when the tables are of no use, and the log can make them again.
    fn asks_for_a_new_start(&self) -> bool {
        let error = match self {
            ReportError::Reading(ReadingError::Lost(_))
            | ReportError::Database(DatabaseError::Damaged(_)) => return true,
            ReportError::Database(DatabaseError::Sqlite { error, .. }) => error,
            _ => return false,
        };
        let damaged = [
            ErrorCode::DatabaseCorrupt,
            ErrorCode::NotADatabase,
            ErrorCode::ConstraintViolation,
            ErrorCode::TypeMismatch,
        ];
        let code = error.sqlite_error_code();
        code.is_some_and(|code| damaged.contains(&code))
            // A row, table or column is missing.
            || matches!(error, rusqlite::Error::QueryReturnedNoRows)
            || error.to_string().contains("no such")
    }
}

/// A day and where its report lies.
pub struct DayReport<'a> {
    /// The exchange's data directory.
    pub data: &'a Path,
    /// Name of the day.
    pub day: &'a str,
    /// Directory of the report.
    pub dir: PathBuf,
    /// False: only the files are made, unless the report has a database already.
    pub sqlite: bool,
    /// Has the terms of settlement, the owners of accounts, and the limits for regulators.
    pub config: &'a Config,
}

/// A report that was begun.
pub struct Making {
    reading: Reading,
    files: Files,
    tables: Option<Tables>,
}

impl DayReport<'_> {
    /// Whether it has a database, or gets one.
    pub fn has_database(&self) -> bool {
        self.sqlite || self.dir.join(DATABASE).exists()
    }

    /// The result of a report that is complete; `None` = there is something to do. Damage in the middle of a file
    /// is not seen here. Cost: opens some files.
    pub fn finished(&self) -> Option<Outcome> {
        let (log_id, outcome, steps) = match self.has_database() {
            true => sqlite::result(&self.dir)?,
            false => (self.noted_log_id()?, Outcome::in_summary(&self.dir)?, STEPS),
        };
        // The balances may have come meanwhile.
        let compared = !matches!(outcome, Outcome::NotCompared | Outcome::NoBalances)
            || self.closing().is_none();
        let complete =
            digests::is_whole(&self.dir, &files::names(steps)) && !files::has_lost_list(&self.dir);
        (log_id == self.log_id().ok()? && compared && complete).then_some(outcome)
    }

    /// Makes what is missing, and shows its progress in `health`. `None`: the day has not ended, or `stop` was set; the next
    /// call goes on with `making`. `open`: the day may still run, and is followed for some seconds.
    pub fn make(
        &self,
        making: &mut Option<Making>,
        open: bool,
        health: &Health,
        stop: &AtomicBool,
    ) -> Result<Option<Outcome>, ReportError> {
        let made = self.attempt(making, open, health, stop);
        if let Err(error) = &made
            && error.asks_for_a_new_start()
        {
            tracing::warn!("the report of day {} is made again: {error}", self.day);
            self.clear()?;
            return self.attempt(making, open, health, stop);
        }
        made
    }

    fn attempt(
        &self,
        kept: &mut Option<Making>,
        open: bool,
        health: &Health,
        stop: &AtomicBool,
    ) -> Result<Option<Outcome>, ReportError> {
        let mut making = kept.take().map_or_else(|| self.begin(), Ok)?;
        making.tables.iter().filter(|_| !open).for_each(Tables::stop_following);
        for _ in 0..WAITS_MAX {
            self.catch_up(&mut making, open, health, stop)?;
            if stop.load(Ordering::Acquire) {
                return Ok(None);
            }
            if making.reading.has_ended() {
                return self.finish(making, health, stop);
            }
            if !open {
                break;
            }
            // People look orders up while the day runs.
            making.tables.iter_mut().try_for_each(|tables| tables.index(health, stop).map(drop))?;
            std::thread::sleep(IDLE);
        }
        *kept = Some(making);
        Ok(None)
    }

    fn begin(&self) -> Result<Making, ReportError> {
        let log_id = self.log_id()?;
        let mut tables = self.open(log_id)?;
        let known = tables.as_ref().and_then(Tables::log_id).or_else(|| self.noted_log_id());
        if let Some(other) = known.filter(|known| *known != log_id) {
            // It may be all that is left of that day: somebody has to decide.
            let aside = self.dir.with_file_name(format!("{}.{other:016x}", self.day));
            tracing::warn!(
                "another day had the name {}: its report is kept in {}",
                self.day,
                aside.display()
            );
            drop(tables);
            std::fs::rename(&self.dir, &aside).map_err(|e| ReportError::Directory(aside, e))?;
            tables = self.open(log_id)?;
        }
        // Until this is done, nobody may take the files for complete.
        remove(&self.dir.join(SUMMARY))?;
        digests::forget(&self.dir).map_err(|error| self.fault(error))?;
        check_room(&self.dir)?;
        let stored = match &mut tables {
            Some(tables) => tables.resume()?,
            None => {
                let noted = std::fs::write(self.dir.join(LOG), format!("{log_id:016x}\n"));
                noted.map(|()| Seq(0)).map_err(|error| self.fault(error))?
            }
        };
        let reading = Reading::begin(self.data, self.day, stored)?;
        let files = Files::new(&self.dir, self.day).map_err(|error| self.fault(error))?;
        Ok(Making { reading, files, tables })
    }

    /// Makes the directory, and opens the database if it has one.
    fn open(&self, log_id: u64) -> Result<Option<Tables>, ReportError> {
        let made = DirBuilder::new().recursive(true).mode(0o700).create(&self.dir);
        made.map_err(|error| self.fault(error))?;
        Ok(self.has_database().then(|| Tables::open(&self.dir, self.day, log_id)).transpose()?)
    }

    /// Reads all that the log has now, unless `stop` is set.
    fn catch_up(
        &self,
        Making { reading, files, tables }: &mut Making,
        open: bool,
        health: &Health,
        stop: &AtomicBool,
    ) -> Result<(), ReportError> {
        let mut work = health.begin(format!("day {}", self.day), reading.events());
        let unfinished = open && tables.is_some();
        std::thread::scope(|scope| {
            let (send, batches) = sync_channel(1);
            let reads = move || self.read(reading, files, unfinished, &send, stop);
            let reader = Builder::new().name("report files".into()).spawn_scoped(scope, reads);
            let reader = reader.map_err(|error| self.fault(error))?;
            for batch in batches {
                if let Some(tables) = tables.as_mut().filter(|_| !batch.is_stored) {
                    tables.write(&batch)?;
                }
                match batch.is_stored {
                    true => work.repeat(batch.through.0),
                    false => work.reach(batch.through.0),
                }
            }
            tables.iter_mut().try_for_each(Tables::commit)?;
            reader.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))
        })
    }

    /// Gives each batch to the files, and sends it on. `unfinished`: with the orders that are open.
    fn read(
        &self,
        reading: &mut Reading,
        files: &mut Files,
        unfinished: bool,
        send: &SyncSender<Batch>,
        stop: &AtomicBool,
    ) -> Result<(), ReportError> {
        while !stop.load(Ordering::Acquire)
            && let Some(mut batch) = reading.next()?
        {
            check_room(&self.dir)?;
            files.take(&batch).map_err(|error| self.fault(error))?;
            if unfinished && !batch.is_stored {
                let Batch { orders, acts, .. } = reading.unfinished();
                batch.orders.extend(orders);
                batch.acts.extend(acts);
            }
            // The other thread has an error to tell.
            if send.send(batch).is_err() {
                break;
            }
        }
        Ok(())
    }

    /// Completes database and files, and notes that they are there. `None`: `stop` was set.
    fn finish(
        &self,
        Making { reading, files, mut tables }: Making,
        health: &Health,
        stop: &AtomicBool,
    ) -> Result<Option<Outcome>, ReportError> {
        if let Some(tables) = &mut tables
            && !tables.complete(health, stop)?
        {
            return Ok(None);
        }
        let terms = Terms::of(self.config, self.data, self.day, &reading);
        let obligations = files.netting.write(&self.dir, self.day, &terms);
        let obligations = obligations.map_err(|error| self.fault(error))?;
        if let Some(tables) = &mut tables {
            let owners = &self.config.back_office.owners;
            let owners = settings::owners(owners, reading.register(), reading.roster());
            tables.write_last(&obligations, &owners)?;
        }
        let (limits, own) = (&self.config.regulation, &self.config.data);
        regulation::write(&self.dir, self.day, &reading, limits)
            .and_then(|()| {
                clock::write(&self.dir, self.day, own, reading.times(), limits.clock_error_us_max)
            })
            .map_err(|error| self.fault(error))?;
        let outcome = files.finish(&reading, self.closing().as_ref());
        let outcome = outcome.map_err(|error| self.fault(error))?;
        tables.map(|tables| tables.note(outcome)).transpose()?;
        Ok(Some(outcome))
    }

    /// What the exchange closed with; `None` where it has not said it, or the file is damaged.
    fn closing(&self) -> Option<Closing> {
        let bytes = std::fs::read(self.data.join(self.day).join(data_dir::CLOSING)).ok()?;
        Closing::decode(&bytes).ok()
    }

    fn log_id(&self) -> Result<u64, ReportError> {
        let view = DayView::open(&self.data.join(self.day))?;
        Ok(view.log(LogIndex::Event).options().log_id)
    }

    fn noted_log_id(&self) -> Option<u64> {
        u64::from_str_radix(std::fs::read_to_string(self.dir.join(LOG)).ok()?.trim(), 16).ok()
    }

    fn fault(&self, error: io::Error) -> ReportError {
        ReportError::Directory(self.dir.clone(), error)
    }

    /// Removes the tables.
    fn clear(&self) -> Result<(), ReportError> {
        for end in ["", "-wal", "-shm", "-journal"] {
            remove(&self.dir.join(format!("{DATABASE}{end}")))?;
        }
        Ok(())
    }
}

/// Removes a file; fine when it is not there.
fn remove(path: &Path) -> Result<(), ReportError> {
    match std::fs::remove_file(path) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => {
            Err(ReportError::Directory(path.into(), error))
        }
        _ => Ok(()),
    }
}
