//! Writes the rows of a day into its SQLite database, in transactions that also store their place in the log.

use super::files::Outcome;
use super::rows::Batch;
use super::schema::{INDEX, steps};
use super::settlement::Obligation;
use super::step;
use crate::common::columns::{Row, Value, number};
use crate::disk::database::{DatabaseError, Health, Writer, check_room, open_reader};
use rialto_base::types::Seq;
use rialto_store::Bookmark;
use rusqlite::types::{Assign, ValueRef};
use rusqlite::{Connection, ErrorCode, OptionalExtension, ToSql};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::sync_channel;

/// Name of a day's database.
pub const DATABASE: &str = "report.db";
/// Events in a transaction, unless the log has no more. Orders end out of turn, so each transaction writes many older pages
/// again: few large ones write much less.
const TRANSACTION: u64 = if cfg!(test) { 200 } else { 1 << 22 };
/// Larger pages than SQLite's default make a flatter tree and fewer system calls.
const PAGE_BYTES: u32 = if cfg!(test) { 4 << 10 } else { 16 << 10 };
/// Memory for pages in KiB: those among which most orders that end have their place.
const CACHE_KIB: i64 = 96 << 10;
/// Instructions of SQLite's machine between two looks at a long statement: some ms.
const LOOK_EVERY: i32 = 100_000;
/// Those that the index takes for each order.
const TO_INDEX: u64 = 14;

/// The tables of one day.
pub struct Tables {
    db: Writer,
    dir: PathBuf,
    /// Of the log that is read, and the last event that the tables have.
    mark: Bookmark,
    /// The last event of the last transaction.
    committed: Seq,
    /// What the tables said when they were opened.
    found: Option<Bookmark>,
    is_indexed: bool,
}

impl Tables {
    /// Opens or makes the database in `dir`, for the rows of the log `log_id`.
    pub fn open(dir: &Path, day: &str, log_id: u64) -> Result<Tables, DatabaseError> {
        let db = Writer::with_pages(&dir.join(DATABASE), &steps(), PAGE_BYTES)?;
        let found = db.query_row("SELECT bookmark FROM progress", [], |row| row.get(0));
        let found: Option<String> = found.optional().map_err(|error| db.fault(error))?;
        let found = found.map(|text| text.parse().map_err(|_| db.damaged())).transpose()?;
        db.pragma_update(None, "cache_size", -CACHE_KIB).map_err(|error| db.fault(error))?;
        let mark = Bookmark { day: day.into(), log_id, seq: Seq(0) };
        Ok(Tables { db, dir: dir.into(), mark, committed: Seq(0), found, is_indexed: false })
    }

    /// Of the log whose rows it had when it was opened.
    pub fn log_id(&self) -> Option<u64> {
        self.found.as_ref().map(|found| found.log_id)
    }

    /// Through which event it has its rows.
    pub fn resume(&mut self) -> Result<Seq, DatabaseError> {
        self.db.check()?;
        if let Some(found) = &self.found {
            (self.mark.seq, self.committed) = (found.seq, found.seq);
        }
        Ok(self.mark.seq)
    }

    /// Says that the day is over. The database becomes one file, which can be copied and read without the right to write
    /// beside it, and new pages are written once, not twice. While somebody reads it, it stays as it is, which does no harm.
    pub fn stop_following(&self) {
        let _ = self.db.pragma_update(None, "journal_mode", "DELETE");
    }

    /// Writes a batch, which stays only after [`Tables::commit`]. A row takes the place of an unfinished one with its key.
    pub fn write(&mut self, batch: &Batch) -> Result<(), DatabaseError> {
        let (db, day) = (&self.db, &self.mark.day);
        let begins = db.is_autocommit();
        if begins { db.check() } else { check_room(&self.dir) }?;
        let write = || {
            if begins {
                db.execute_batch("BEGIN IMMEDIATE")?;
            }
            insert(db, day, &batch.orders)?;
            insert(db, day, &batch.executions)?;
            insert(db, day, &batch.busts)?;
            insert(db, day, &batch.acts)?;
            insert(db, day, &batch.transfers)
        };
        write().map_err(|error| db.fault(error))?;
        self.mark.seq = batch.through;
        if self.mark.seq.0 >= self.committed.0 + TRANSACTION { self.commit() } else { Ok(()) }
    }

    /// Fills the tables that depend on the configuration, after the last batch. What an earlier attempt wrote is replaced.
    pub fn write_last(
        &mut self,
        obligations: &[Obligation<'_>],
        owners: &BTreeMap<String, String>,
    ) -> Result<(), DatabaseError> {
        let write = |db: &Connection| {
            db.execute_batch("BEGIN IMMEDIATE; DELETE FROM obligations; DELETE FROM owners")?;
            insert(db, &self.mark.day, obligations)?;
            insert_owners(db, owners)
        };
        self.db.check()?;
        write(&self.db).map_err(|error| self.db.fault(error))?;
        self.commit()
    }

    /// Ends the transaction, if there is one, with the place that its rows stand for.
    pub fn commit(&mut self) -> Result<(), DatabaseError> {
        if self.db.is_autocommit() {
            return Ok(());
        }
        let sql = "INSERT INTO progress (one, bookmark) VALUES (1, ?1) \
                   ON CONFLICT DO UPDATE SET bookmark = ?1, result = NULL";
        step();
        let noted = self.db.execute(sql, [self.mark.to_string()]);
        noted
            .and_then(|_| self.db.execute_batch("COMMIT"))
            .map_err(|error| self.db.fault(error))?;
        self.committed = self.mark.seq;
        step();
        Ok(())
    }

    /// Makes the index, if it is not there; false = `stop` was set first.
    pub fn index(&mut self, health: &Health, stop: &AtomicBool) -> Result<bool, DatabaseError> {
        if !self.is_indexed {
            self.db.check()?;
            // A reference begins with the count of the day's orders.
            let sql = "SELECT reference >> 32 FROM orders WHERE reference > 0 ORDER BY day DESC, seq DESC";
            let orders = self.db.query_row(sql, [], |row| row.get::<_, u32>(0)).unwrap_or(0);
            let what = format!("index of day {}", self.mark.day);
            let mut work = health.begin(what, u64::from(orders) * TO_INDEX);
            let made = self.watch(|db| db.execute_batch(INDEX), |done| work.reach(done), stop);
            self.is_indexed = made?.is_some();
        }
        Ok(self.is_indexed)
    }

    /// After the last batch; false = `stop` was set first. What an earlier attempt has written is checked for damage.
    pub fn complete(&mut self, health: &Health, stop: &AtomicBool) -> Result<bool, DatabaseError> {
        if self.found.is_some() {
            tracing::info!("report: the database of day {} is checked for damage", self.mark.day);
            match self.watch(is_sound, |_| {}, stop)? {
                Some(true) => {}
                Some(false) => return Err(self.db.damaged()),
                None => return Ok(false),
            }
        }
        self.stop_following();
        self.index(health, stop)
    }

    /// Notes that the files are there.
    pub fn note(self, outcome: Outcome) -> Result<(), DatabaseError> {
        let sql = "UPDATE progress SET result = ?, differences = ?";
        let noted = self.db.execute(sql, (outcome.text(), number(outcome.differences())));
        noted.map_err(|error| self.db.fault(error))?;
        step();
        Ok(())
    }

    /// Runs a long statement, and tells `reach` how many instructions it has done. `None` = `stop` was set first. It
    /// fails when the disk has no more room for the services.
    fn watch<T>(
        &mut self,
        run: impl FnOnce(&Connection) -> rusqlite::Result<T>,
        mut reach: impl FnMut(u64) + Send,
        stop: &AtomicBool,
    ) -> Result<Option<T>, DatabaseError> {
        // SQLite's handler may borrow nothing, so a thread does its work. The statement ends when that thread does.
        let (look, looks) = sync_channel(1);
        let dir = &self.dir;
        let goes_on = move |_: &()| !stop.load(Ordering::Acquire) && check_room(dir).is_ok();
        let result = std::thread::scope(|scope| {
            scope.spawn(move || {
                let looks = looks.into_iter().take_while(goes_on);
                (1..).zip(looks).for_each(|(count, ())| reach(count * LOOK_EVERY as u64));
            });
            self.db.progress_handler(LOOK_EVERY, Some(move || look.send(()).is_err()))?;
            let result = run(&self.db);
            self.db.progress_handler(0, None::<fn() -> bool>).and(result)
        });
        match result {
            Err(error) if error.sqlite_error_code() == Some(ErrorCode::OperationInterrupted) => {
                match stop.load(Ordering::Acquire) {
                    true => Ok(None),
                    false => Err(DatabaseError::NoRoom(dir.clone())),
                }
            }
            result => result.map(Some).map_err(|error| self.db.fault(error)),
        }
    }
}

fn insert<R: Row>(db: &Connection, day: &str, rows: &[R]) -> rusqlite::Result<()> {
    let (table, names, columns) = (R::TABLE.name, R::TABLE.names(), R::TABLE.columns.len());
    let sql = format!(
        "INSERT OR REPLACE INTO {table} ({names}) VALUES ({})",
        vec!["?"; columns].join(",")
    );
    let mut insert = db.prepare_cached(&sql)?;
    // A value stays bound for the next row, and many columns are nearly always null.
    let mut is_null = vec![false; columns];
    for row in rows {
        let mut done = Ok(());
        row.each(
            day,
            #[inline(always)]
            |at, value| {
                let was_null = std::mem::replace(&mut is_null[at], matches!(value, Value::Null));
                if !(was_null && is_null[at])
                    && let Err(error) = insert.raw_bind_parameter(at + 1, value)
                {
                    done = Err(error);
                }
            },
        );
        done?;
        insert.raw_execute()?;
    }
    Ok(())
}

/// Adds the owner of each account to the table `owners`.
pub fn insert_owners(db: &Connection, owners: &BTreeMap<String, String>) -> rusqlite::Result<()> {
    let mut insert = db.prepare("INSERT INTO owners VALUES (?, ?)")?;
    owners.iter().try_for_each(|row| insert.execute(row).map(drop))
}

impl ToSql for Value<'_> {
    fn to_sql(&self, parameter: Assign) -> rusqlite::Result<()> {
        let value = match *self {
            Value::Null => ValueRef::Null,
            Value::Number(number) => ValueRef::Integer(number),
            Value::Text(text) => ValueRef::Text(text.as_bytes()),
            Value::Bytes(bytes) => ValueRef::Blob(bytes),
        };
        value.to_sql(parameter)
    }
}

/// Of a database in `dir` whose report is complete: the id of its log, its outcome, and the steps of its schema.
pub fn result(dir: &Path) -> Option<(u64, Outcome, u8)> {
    let db = open_reader(&dir.join(DATABASE)).ok()?;
    let sql = "SELECT bookmark, result, differences FROM progress";
    let row = db.query_row(sql, [], |row| row.try_into());
    let (bookmark, result, differences): (String, String, i64) = row.ok()?;
    let outcome = Outcome::of(&result, u64::try_from(differences).ok()?);
    let steps = db.query_row("PRAGMA user_version", [], |row| row.get(0)).ok()?;
    Some((bookmark.parse::<Bookmark>().ok()?.log_id, outcome, steps))
}

/// Whether SQLite finds no damage. Cost: reads all of the database.
pub fn is_sound(db: &Connection) -> rusqlite::Result<bool> {
    db.query_row("PRAGMA quick_check(1)", [], |row| row.get::<_, String>(0))
        .map(|found| found == "ok")
}
