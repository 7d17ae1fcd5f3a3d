//! SQLite databases of the services: one writer each, any number of readers.
//!
//! What lies in them is made from the exchange's logs, so a database that cannot be written may wait: its service says
//! so in the log and in the metrics ([`Health`]), opens it again and goes on where the database says. Nothing else
//! stops. Must not know what a table means.

use crate::common::progress::{Progress, Work};
use crate::disk::home::{self, HomeError};
use rialto_store::spare_bytes;
use rusqlite::{Connection, ErrorCode, OpenFlags, TransactionBehavior};
use rustix::fs::{FlockOperation, flock};
use std::fmt::Display;
use std::fs::{DirBuilder, File, Permissions};
use std::ops::{Deref, DerefMut};
use std::os::unix::fs::{DirBuilderExt, MetadataExt, OpenOptionsExt, PermissionsExt};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

/// How long a service waits after an error before it opens its database again.
pub const AFTER_ERROR: Duration = Duration::from_secs(1);
/// How long a service waits after a panic: the same records may cause the next one.
const AFTER_PANIC_SECONDS: u32 = 60;
/// How long a statement waits for another program that has locked the database.
const LOCKED_MAX: Duration = Duration::from_secs(2);
/// The file `-wal` is never much longer: a reader that does not end its transaction keeps it from being reused, and
/// the writer then waits.
const WAL_BYTES_MAX: u64 = 1 << 30;
/// Length to which it is cut when it is reused.
const WAL_BYTES_KEPT: u64 = 64 << 20;

/// Why a database cannot be used now.
#[derive(Debug, thiserror::Error)]
pub enum DatabaseError {
    /// SQLite says no.
    #[error("{path}: {hint}{error}")]
    Sqlite {
        /// The database.
        path: PathBuf,
        /// What the operator can do, where there is something.
        hint: &'static str,
        /// SQLite's words.
        error: rusqlite::Error,
    },
    /// The file system says no.
    #[error("{path}: {error}")]
    Files {
        /// File or directory.
        path: PathBuf,
        /// The system's words.
        error: std::io::Error,
    },
    /// Another process writes it.
    #[error(
        "{0}: another process writes this database; each one needs its own directory (serve.data)"
    )]
    Taken(PathBuf),
    /// A later release has changed its tables.
    #[error(
        "{0}: a newer release of rialto-serve made this database; use that release, or move the file away"
    )]
    Newer(PathBuf),
    /// What it holds makes no sense. SQLite has no error for it.
    #[error("{0}: the tables are damaged")]
    Damaged(PathBuf),
    /// The file that was open is not there any more.
    #[error("{0}: the file was removed or replaced while it was open")]
    Moved(PathBuf),
    /// There is no place for it.
    #[error(transparent)]
    Home(#[from] HomeError),
    /// What is free is the exchange's.
    #[error("{0}: the disk is full: its last 2% (1 GiB at most) are left to the exchange")]
    NoRoom(PathBuf),
    /// Some program reads in a transaction that does not end.
    #[error("{0}-wal has 1 GiB: end the program that reads this database in one long transaction")]
    LongReader(PathBuf),
}

impl DatabaseError {
    /// Of SQLite, with a hint for the operator.
    pub fn sqlite(path: &Path, error: rusqlite::Error) -> DatabaseError {
        let hint = match error.sqlite_error_code() {
            Some(ErrorCode::DiskFull) => "the disk is full: ",
            Some(ErrorCode::DatabaseBusy | ErrorCode::DatabaseLocked) => {
                "another program has locked the database: "
            }
            Some(ErrorCode::DatabaseCorrupt | ErrorCode::NotADatabase) => {
                "the file is damaged; move it away, and it is made again from the exchange's logs: "
            }
            _ => "",
        };
        DatabaseError::Sqlite { path: path.into(), hint, error }
    }
}

fn files(path: &Path) -> impl Fn(std::io::Error) -> DatabaseError + '_ {
    |error| DatabaseError::Files { path: path.into(), error }
}

/// The connection that writes; there is one in all processes.
#[derive(Debug)]
pub struct Writer {
    connection: Connection,
    path: PathBuf,
    /// Device and number of the open file.
    file: (u64, u64),
    /// Locked as long as it is open.
    _lock: File,
}

impl Writer {
    /// Opens the database `path`, and makes it where there is none. `steps` make its tables: a database has gone through
    /// the first ones and gets the others, so a release only ever adds some at the end.
    pub fn open(path: &Path, steps: &[impl AsRef<str>]) -> Result<Writer, DatabaseError> {
        Writer::with_pages(path, steps, 4 << 10)
    }

    /// The same. A new database gets pages of so many bytes, a power of two.
    pub fn with_pages(
        path: &Path,
        steps: &[impl AsRef<str>],
        page_bytes: u32,
    ) -> Result<Writer, DatabaseError> {
        let lock_path = beside(path, ".lock");
        // Whoever may read this file can lock it, and `public` is open to everybody.
        let lock = File::options().create(true).append(true).mode(0o600).open(&lock_path);
        let lock = lock.map_err(files(&lock_path))?;
        if flock(&lock, FlockOperation::NonBlockingLockExclusive).is_err() {
            return Err(DatabaseError::Taken(path.into()));
        }
        let sqlite = |error| DatabaseError::sqlite(path, error);
        let mut connection = Connection::open(path).map_err(sqlite)?;
        connection.busy_timeout(LOCKED_MAX).map_err(sqlite)?;
        connection.pragma_update(None, "page_size", page_bytes).map_err(sqlite)?;
        set_up(&connection).map_err(sqlite)?;
        let done = connection.pragma_query_value(None, "user_version", |row| row.get::<_, i64>(0));
        // Below 0: no database of ours.
        let done = usize::try_from(done.map_err(sqlite)?).unwrap_or(usize::MAX);
        if done > steps.len() {
            return Err(DatabaseError::Newer(path.into()));
        }
        for (step, sql) in steps.iter().enumerate().skip(done) {
            let transaction = connection.transaction_with_behavior(TransactionBehavior::Immediate);
            let transaction = transaction.map_err(sqlite)?;
            transaction.execute_batch(sql.as_ref()).map_err(sqlite)?;
            transaction.pragma_update(None, "user_version", step as i64 + 1).map_err(sqlite)?;
            transaction.commit().map_err(sqlite)?;
        }
        let file = identity(path).map_err(files(path))?;
        Ok(Writer { connection, path: path.into(), file, _lock: lock })
    }

    /// To be called before each transaction: what it writes will be found at the path, and there is room on the disk and
    /// in the log of the database.
    pub fn check(&self) -> Result<(), DatabaseError> {
        if identity(&self.path).ok() != Some(self.file) {
            return Err(DatabaseError::Moved(self.path.clone()));
        }
        check_room(&self.path)?;
        let wal = beside(&self.path, "-wal");
        let is_long = || wal.metadata().is_ok_and(|meta| meta.len() > WAL_BYTES_MAX);
        if is_long() {
            let shorten = "PRAGMA wal_checkpoint(TRUNCATE)";
            let shortened = self.connection.query_row(shorten, [], |_| Ok(()));
            shortened.map_err(|error| self.fault(error))?;
            if is_long() {
                return Err(DatabaseError::LongReader(self.path.clone()));
            }
        }
        Ok(())
    }

    /// The error when what it holds makes no sense.
    pub fn damaged(&self) -> DatabaseError {
        DatabaseError::Damaged(self.path.clone())
    }

    /// The error with the path and a hint.
    pub fn fault(&self, error: rusqlite::Error) -> DatabaseError {
        DatabaseError::sqlite(&self.path, error)
    }
}

impl Deref for Writer {
    type Target = Connection;

    fn deref(&self) -> &Connection {
        &self.connection
    }
}

impl DerefMut for Writer {
    fn deref_mut(&mut self) -> &mut Connection {
        &mut self.connection
    }
}

fn set_up(connection: &Connection) -> rusqlite::Result<()> {
    connection.pragma_update(None, "journal_mode", "WAL")?;
    // A power cut may take the last transactions, each of them whole; the logs still have what was in them.
    connection.pragma_update(None, "synchronous", "NORMAL")?;
    connection.pragma_update(None, "journal_size_limit", WAL_BYTES_KEPT as i64)
}

/// A connection that only reads. Keep its transactions short: they hold the writer's log.
pub fn open_reader(path: &Path) -> Result<Connection, DatabaseError> {
    let flags = OpenFlags::SQLITE_OPEN_READ_ONLY | OpenFlags::SQLITE_OPEN_NO_MUTEX;
    let sqlite = |error| DatabaseError::sqlite(path, error);
    let connection = Connection::open_with_flags(path, flags).map_err(sqlite)?;
    connection.busy_timeout(LOCKED_MAX).map_err(sqlite)?;
    Ok(connection)
}

/// Err when a service must write no more to the disk of `path`, which exists. To be called again and again while a large
/// file is written.
pub fn check_room(path: &Path) -> Result<(), DatabaseError> {
    match spare_bytes(path).map_err(files(path))? {
        Some(0) => Err(DatabaseError::NoRoom(path.into())),
        _ => Ok(()),
    }
}

/// Where everybody who may use the API finds the services' data.
pub fn public_directory(data: &Path) -> Result<PathBuf, DatabaseError> {
    home::check(data)?;
    directory(&data.join("public"), 0o755)
}

/// Where data of accounts lie: only the services' own user reads them.
pub fn private_directory(data: &Path) -> Result<PathBuf, DatabaseError> {
    home::check(data)?;
    directory(&data.join("private"), 0o700)
}

/// Makes a directory with exactly this mode, whatever it was.
fn directory(path: &Path, mode: u32) -> Result<PathBuf, DatabaseError> {
    let make = || {
        DirBuilder::new().recursive(true).mode(mode).create(path)?;
        if path.metadata()?.mode() & 0o777 != mode {
            std::fs::set_permissions(path, Permissions::from_mode(mode))?;
        }
        Ok(path.to_path_buf())
    };
    make().map_err(files(path))
}

fn identity(path: &Path) -> std::io::Result<(u64, u64)> {
    path.metadata().map(|meta| (meta.dev(), meta.ino()))
}

fn beside(path: &Path, end: &str) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push(end);
    name.into()
}

/// Whether a service can write what it should, and how far it is. Shared with the metrics.
#[derive(Debug)]
pub struct Health {
    service: &'static str,
    fault: Mutex<Option<String>>,
    progress: Progress,
}

impl Health {
    /// Of a service with this name, which is well.
    pub fn new(service: &'static str) -> Health {
        Health { service, fault: Mutex::new(None), progress: Progress::default() }
    }

    /// Notes an error, and tells it in the log unless it is still the same.
    pub fn failed(&self, error: &dyn Display) {
        let text = error.to_string();
        let mut fault = self.fault.lock().unwrap_or_else(PoisonError::into_inner);
        if fault.as_ref() != Some(&text) {
            tracing::error!("{}: nothing is written now, trying again: {text}", self.service);
            *fault = Some(text);
        }
    }

    /// Notes that it writes again.
    pub fn works(&self) {
        if self.fault.lock().unwrap_or_else(PoisonError::into_inner).take().is_some() {
            tracing::info!("{}: it writes again", self.service);
        }
    }

    /// What keeps it from writing.
    pub fn fault(&self) -> Option<String> {
        self.fault.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Notes that long work begins, such as `day 2026-12-23`, of `total` steps. It is over when the result is dropped.
    pub fn begin(&self, what: String, total: u64) -> Work<'_> {
        self.progress.begin(format!("{}: {what}", self.service), total)
    }

    /// How far that work is.
    pub fn progress(&self) -> &Progress {
        &self.progress
    }

    /// Name of the service.
    pub fn service(&self) -> &'static str {
        self.service
    }
}

/// Does the `work` of a service again after a panic, which a single damaged day may cause. Returns when `work` does, so
/// that has to end soon after `stop` is set.
pub fn keep_running(health: &Health, stop: &AtomicBool, work: impl Fn()) {
    while catch_unwind(AssertUnwindSafe(&work)).is_err() {
        health.failed(&"a fault in this program (above)");
        for _ in 0..AFTER_PANIC_SECONDS {
            if !stop.load(Ordering::Acquire) {
                std::thread::sleep(Duration::from_secs(1));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const STEPS: [&str; 2] =
        ["CREATE TABLE t (n INTEGER) STRICT", "ALTER TABLE t ADD COLUMN m TEXT"];

    fn error<T: std::fmt::Debug>(result: Result<T, DatabaseError>) -> String {
        result.unwrap_err().to_string()
    }

    #[test]
    fn a_database_has_one_writer_and_grows_with_releases() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("a.db");
        let writer = Writer::open(&path, &STEPS[..1]).unwrap();
        assert_eq!(dir.path().join("a.db.lock").metadata().unwrap().mode() & 0o777, 0o600);
        writer.execute("INSERT INTO t VALUES (7)", []).unwrap();
        assert!(error(Writer::open(&path, &STEPS)).contains("another process"));
        drop(writer);
        let writer = Writer::open(&path, &STEPS).unwrap();
        writer.execute("UPDATE t SET m = 'x'", []).unwrap();
        let reader = open_reader(&path).unwrap();
        let row = reader.query_row("SELECT n, m FROM t", [], |row| Ok((row.get(0)?, row.get(1)?)));
        assert_eq!(row.unwrap(), (7, "x".to_string()));
        assert!(reader.execute("DELETE FROM t", []).is_err());
        drop(writer);
        assert!(error(Writer::open(&path, &STEPS[..1])).contains("newer release"));
    }

    #[test]
    fn faults_name_the_file_and_what_to_do() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("a.db");
        std::fs::write(&path, [7; 8192]).unwrap();
        let text = error(Writer::open(&path, &STEPS));
        assert!(text.contains("a.db") && text.contains("move it away"), "{text}");
        std::fs::remove_file(&path).unwrap();
        let writer = Writer::open(&path, &STEPS).unwrap();
        writer.check().unwrap();
        std::fs::rename(&path, dir.path().join("b.db")).unwrap();
        assert!(error(writer.check()).contains("removed or replaced"));
        assert!(error(open_reader(&path)).contains("a.db"));
    }

    #[test]
    fn only_the_owner_reads_private_data() {
        let dir = tempfile::tempdir().unwrap();
        std::fs::create_dir(dir.path().join("private")).unwrap();
        let mode = |path: PathBuf| path.metadata().unwrap().mode() & 0o777;
        assert_eq!(mode(private_directory(dir.path()).unwrap()), 0o700);
        assert_eq!(mode(public_directory(dir.path()).unwrap()), 0o755);
    }

    #[test]
    fn a_panic_is_told_and_the_work_begins_again() {
        let (health, stop) = (Health::new("store"), AtomicBool::new(false));
        keep_running(&health, &stop, || {
            // The first run sets `stop`, so the test does not wait.
            assert!(stop.swap(true, Ordering::AcqRel), "the first time");
        });
        assert!(health.fault().is_some_and(|fault| fault.contains("fault in this program")));
    }

    #[test]
    fn health_keeps_the_newest_fault() {
        let health = Health::new("store");
        health.failed(&"the disk is full");
        assert_eq!(health.fault().as_deref(), Some("the disk is full"));
        health.works();
        assert_eq!((health.fault(), health.service()), (None, "store"));
    }
}
