//! The report of one day: from its event log into a database of its own, then into files.
//!
//! The tables and the place in the log that they stand for change in one transaction. So a process that is killed at any
//! moment goes on where the database says, and nothing is there twice or missing. A database that is damaged, or that
//! belongs to another log, is made again: the log has everything.

use super::acts;
use super::check::CHECKED;
use super::files::{self, FilesError, Outcome, SUMMARY};
use super::rows::Rows;
use super::schema::{STEPS, WITH_ACTS, WITH_FEES};
use super::{step, trading};
use crate::database::{DatabaseError, Writer, open_reader};
use crate::events::{self, Entry, Item};
use rialto::exchange::closing::Closing;
use rialto::replay::{ReplayError, genesis};
use rialto::store::{Bookmark, DayView, LogIndex, ReadError, Start, StoreError, UpTo};
use rusqlite::{Connection, ErrorCode, OptionalExtension};
use std::fs::DirBuilder;
use std::io;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

/// Events in a transaction.
const BATCH: usize = if cfg!(test) { 100 } else { 10_000 };
/// How long a report of an open day waits for further events.
const IDLE: Duration = Duration::from_millis(100);
/// After so many waits it lets others work: a fault that is repaired is told, and other days are tried again.
const WAITS_MAX: u32 = 100;
/// Name of a day's database.
pub const DATABASE: &str = "report.db";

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
    /// The event log cannot be read.
    #[error(transparent)]
    Read(#[from] ReadError),
    /// The day's Genesis cannot be read.
    #[error(transparent)]
    Genesis(#[from] ReplayError),
    /// Records that were taken are lost with the exchange's memory.
    #[error("events from number {0} on are lost: the day is read again")]
    Lost(u64),
    /// The day's directory went while it was read.
    #[error("the directory of the day is gone")]
    Gone,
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
            ReportError::Lost(_) | ReportError::Database(DatabaseError::Damaged(_)) => return true,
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
#[derive(Debug)]
pub struct DayReport<'a> {
    /// The exchange's data directory.
    pub data: &'a Path,
    /// Name of the day.
    pub day: &'a str,
    /// Directory of the report.
    pub dir: PathBuf,
}

impl DayReport<'_> {
    /// The result of a report that is complete; `None` = there is something to do. Damage in the middle of the database
    /// is not seen here. Cost: opens some files.
    pub fn finished(&self) -> Option<Outcome> {
        let log_id = self.log_id().ok()?;
        let db = open_reader(&self.dir.join(DATABASE)).ok()?;
        let sql = "SELECT bookmark, result, differences FROM progress";
        let row = db.query_row(sql, [], |row| {
            Ok((row.get::<_, String>(0)?, row.get::<_, Option<String>>(1)?, row.get::<_, i64>(2)?))
        });
        let (bookmark, result, differences) = row.ok()?;
        let mark: Bookmark = bookmark.parse().ok()?;
        let outcome = Outcome::of(&result?, u64::try_from(differences).ok()?);
        // The balances may have come meanwhile.
        let compared = !matches!(outcome, Outcome::NotCompared | Outcome::NoBalances)
            || self.closing().is_none();
        let complete = ["executions.csv", "positions.csv", "cash.csv", SUMMARY];
        let steps: i64 = db.query_row("PRAGMA user_version", [], |row| row.get(0)).ok()?;
        let newer = acts::FILES.iter().map(|(name, _)| name).filter(|_| steps >= WITH_ACTS);
        let newest = trading::FILES.iter().map(|(name, _)| name).filter(|_| steps >= WITH_FEES);
        let complete =
            complete.iter().chain(newer).chain(newest).all(|name| self.dir.join(name).is_file());
        (mark.log_id == log_id && compared && complete).then_some(outcome)
    }

    /// Makes what is missing. `None`: the day has not ended, or `stop` was set. `open`: the day may still run, and is
    /// followed for some seconds.
    pub fn make(&self, open: bool, stop: &AtomicBool) -> Result<Option<Outcome>, ReportError> {
        let made = self.attempt(open, stop);
        if let Err(error) = &made
            && error.asks_for_a_new_start()
        {
            tracing::warn!("the report of day {} is made again: {error}", self.day);
            self.clear()?;
            return self.attempt(open, stop);
        }
        made
    }

    fn attempt(&self, open: bool, stop: &AtomicBool) -> Result<Option<Outcome>, ReportError> {
        let log_id = self.log_id()?;
        self.make_directory()?;
        let mut db = Writer::open(&self.dir.join(DATABASE), STEPS)?;
        let mut mark = bookmark(&db)?;
        if let Some(other) = mark.as_ref().filter(|mark| mark.log_id != log_id) {
            // It may be all that is left of that day: somebody has to decide.
            let aside = self.dir.with_file_name(format!("{}.{:016x}", self.day, other.log_id));
            tracing::warn!(
                "another day had the name {}: its report is kept in {}",
                self.day,
                aside.display()
            );
            drop(db);
            std::fs::rename(&self.dir, &aside).map_err(|e| ReportError::Directory(aside, e))?;
            self.make_directory()?;
            db = Writer::open(&self.dir.join(DATABASE), STEPS)?;
            mark = None;
        }
        // Until this is done, nobody may take the files for complete.
        remove(&self.dir.join(SUMMARY))?;
        remove(&self.dir.join(CHECKED))?;
        let Some(rows) = self.read(&mut db, mark, open, stop)? else { return Ok(None) };
        self.finish(db, &rows).map(Some)
    }

    /// Reads the log to the day's end; `None` when it does not come now.
    fn read(
        &self,
        db: &mut Writer,
        mark: Option<Bookmark>,
        open: bool,
        stop: &AtomicBool,
    ) -> Result<Option<Rows>, ReportError> {
        let start = mark.map_or(Start::Day(self.day.into()), Start::Behind);
        let mut follower = events::follower(self.data, UpTo::Archived, start);
        let mut rows = None;
        let (mut batch, mut waits) = (0, 0);
        while !stop.load(Ordering::Acquire) {
            let item = events::next(&mut follower)?;
            match &item {
                Some(Item::Event(Entry { seq, time, event })) => {
                    let Some(rows) = &mut rows else { return Err(ReportError::Gone) };
                    if batch == 0 {
                        db.check()?;
                        db.execute_batch("BEGIN IMMEDIATE").map_err(|error| db.fault(error))?;
                    }
                    // Kinds that this release does not know change no balance.
                    if let Some(event) = event {
                        let applied = Rows::apply(rows, db, *seq, *time, event);
                        applied.map_err(|error| db.fault(error))?;
                    }
                    batch += 1;
                }
                Some(Item::Begins { day, .. }) if day == self.day => {
                    let view = follower.day().ok_or(ReportError::Gone)?;
                    let begun = Rows::new(db, self.day, genesis(view)?);
                    let begun = rows.insert(begun.map_err(|error| db.fault(error))?);
                    begun.fill_order_ids(db).map_err(|error| db.fault(error))?;
                }
                Some(Item::Begins { .. } | Item::Gone(_)) => return Err(ReportError::Gone),
                Some(Item::Lost(from)) => return Err(ReportError::Lost(from.0)),
                Some(Item::Ends) | None => {}
            }
            if batch >= BATCH || batch > 0 && !matches!(item, Some(Item::Event(_))) {
                let rows = rows.as_ref().ok_or(ReportError::Gone)?;
                let mark = follower.bookmark().ok_or(ReportError::Gone)?;
                commit(db, Bookmark { seq: rows.complete(mark.seq), ..mark })?;
                batch = 0;
            }
            match item {
                Some(Item::Ends) => {
                    let mark = follower.bookmark().ok_or(ReportError::Gone)?;
                    // Also of a day without any event.
                    if bookmark(db)?.is_none() {
                        db.execute_batch("BEGIN IMMEDIATE").map_err(|error| db.fault(error))?;
                        commit(db, mark)?;
                    }
                    return Ok(rows);
                }
                None if !open || waits == WAITS_MAX => return Ok(None),
                None => {
                    waits += 1;
                    std::thread::sleep(IDLE);
                }
                Some(_) => {}
            }
        }
        Ok(None)
    }

    /// Writes the files, and notes that they are there.
    fn finish(&self, db: Writer, rows: &Rows) -> Result<Outcome, ReportError> {
        db.check()?;
        let sound = is_sound(&db).map_err(|error| db.fault(error))?;
        if !sound {
            return Err(db.damaged().into());
        }
        let closing = self.closing();
        let outcome = files::write(&db, &self.dir, self.day, rows, closing.as_ref());
        let outcome = outcome.map_err(|error| match error {
            FilesError::Sqlite(error) => db.fault(error).into(),
            FilesError::Io(error) => ReportError::Directory(self.dir.clone(), error),
            FilesError::Room(error) => error.into(),
        })?;
        let sql = "UPDATE progress SET result = ?, differences = ?";
        let values = (outcome.text(), i64::try_from(outcome.differences()).unwrap_or(i64::MAX));
        db.execute(sql, values).map_err(|error| db.fault(error))?;
        step();
        // One file, which can be copied and read without the right to write beside it. While somebody reads it, it stays
        // as it is, which does no harm.
        let _ = db.pragma_update(None, "journal_mode", "DELETE");
        Ok(outcome)
    }

    /// What the exchange closed with; `None` where it has not said it, or the file is damaged.
    fn closing(&self) -> Option<Closing> {
        let bytes = std::fs::read(self.data.join(self.day).join("closing")).ok()?;
        Closing::decode(&bytes).ok()
    }

    fn log_id(&self) -> Result<u64, ReportError> {
        let view = DayView::open(&self.data.join(self.day))?;
        Ok(view.log(LogIndex::Event).options().log_id)
    }

    fn make_directory(&self) -> Result<(), ReportError> {
        let made = DirBuilder::new().recursive(true).mode(0o700).create(&self.dir);
        made.map_err(|error| ReportError::Directory(self.dir.clone(), error))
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

/// Ends the transaction with the place that its rows stand for.
fn commit(db: &Writer, mark: Bookmark) -> Result<(), ReportError> {
    let sql = "INSERT INTO progress (one, bookmark) VALUES (1, ?1) ON CONFLICT DO UPDATE SET bookmark = ?1";
    step();
    let noted = db.execute(sql, [mark.to_string()]);
    noted.and_then(|_| db.execute_batch("COMMIT")).map_err(|error| db.fault(error))?;
    step();
    Ok(())
}

fn bookmark(db: &Writer) -> Result<Option<Bookmark>, ReportError> {
    let found = db.query_row("SELECT bookmark FROM progress", [], |row| row.get::<_, String>(0));
    let text = found.optional().map_err(|error| db.fault(error))?;
    let parse = |text: String| text.parse().map_err(|_| db.damaged());
    Ok(text.map(parse).transpose()?)
}

/// Whether SQLite finds no damage. Cost: reads all of the database.
pub fn is_sound(db: &Connection) -> rusqlite::Result<bool> {
    db.query_row("PRAGMA quick_check(1)", [], |row| row.get::<_, String>(0))
        .map(|found| found == "ok")
}
