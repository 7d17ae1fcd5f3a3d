//! Reads the reports that an earlier run has completed: a disk may have damaged them since.
//!
//! Consumes the days that [`Standing`] has marked; a damaged report goes back to those that are to be
//! made. A year of busy days takes hours to read, so this has a thread of its own, which gives way to every report that
//! is made, and leaves the disk to others half of the time. A file in each report says when it was found good, so
//! the next start goes on with the others. Until then `rialto days remove` keeps the day: its report may need the log
//! again.

use super::files::{self, SUMMARY};
use super::schema;
use super::sqlite::{DATABASE, is_sound};
use super::{AFTER_FAULT, Standing, rest};
use crate::common::digests;
use crate::disk::database::open_reader;
use rialto_base::clock::{Clock, SystemClock};
use rusqlite::ErrorCode;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

/// Steps of SQLite, a page or some rows each, between two looks whether to give way: some ms.
const STEPS: i32 = 1_000;
/// Longest pause after them, however long the host was stopped.
const PAUSE_MAX: Duration = Duration::from_millis(100);

/// What the thread works on.
pub struct Checker {
    /// Directory of the services.
    pub own: PathBuf,
    /// Days to check, and what is known of them.
    pub standing: Arc<Standing>,
    /// Ends it.
    pub stop: Arc<AtomicBool>,
}

/// What a look into a report has shown.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Found {
    Sound,
    Damaged,
    /// Nothing yet: something else comes first.
    Interrupted,
}

impl Checker {
    /// Checks the oldest day that waits for it, the next one to be removed; false when there is nothing to do now.
    pub fn check_next(&self) -> bool {
        let Some(day) = self.standing.unread().first().cloned() else { return false };
        // Its outcome is noted a moment later. Given back before that, the report would count as made for ever.
        if !self.standing.outcomes().contains_key(&day) {
            return false;
        }
        let dir = self.own.join("private/reports").join(&day);
        match self.read(&dir) {
            Found::Interrupted => return false,
            Found::Sound => digests::note_checked(&dir),
            Found::Damaged if !self.give_back(&day, &dir) => {
                // The day stays unread, and so the exchange's log of it stays.
                rest(AFTER_FAULT, &self.stop);
                return false;
            }
            Found::Damaged => {}
        }
        self.standing.unread().remove(&day);
        true
    }

    /// Cost: reads all of the report.
    fn read(&self, dir: &Path) -> Found {
        let (standing, stop) = (self.standing.clone(), self.stop.clone());
        let gives_way =
            move || stop.load(Ordering::Acquire) || standing.makes.load(Ordering::Acquire);
        if gives_way() {
            return Found::Interrupted;
        }
        let clock = SystemClock::new();
        let mut begun = clock.now();
        let mut rests = move || {
            // The exchange's archive may lie on this disk, and orders may wait for its syncs.
            let pause = Duration::from_nanos(clock.now().since(begun));
            std::thread::sleep(pause.min(PAUSE_MAX));
            begun = clock.now();
            gives_way()
        };
        let read = match dir.join(digests::LIST).exists() {
            true => digests::check(dir, || !rests()),
            // It is of a release that wrote none.
            false => digests::write(dir, &files::names(schema::STEPS)).map(|()| true),
        };
        match read {
            Ok(true) => {}
            Ok(false) => return Found::Interrupted,
            Err(error) if digests::is_damage(&error) => return Found::Damaged,
            Err(error) => tracing::warn!("{}: {error}: its files are not checked", dir.display()),
        }
        if !dir.join(DATABASE).exists() {
            return Found::Sound;
        }
        let Ok(mut db) = open_reader(&dir.join(DATABASE)) else { return Found::Damaged };
        let read = db.progress_handler(STEPS, Some(rests)).and_then(|()| is_sound(&db));
        match read {
            Ok(true) => Found::Sound,
            Ok(false) => Found::Damaged,
            Err(error) => match error.sqlite_error_code() {
                // Of the last ones, somebody writes it: the report is being made again.
                Some(
                    ErrorCode::OperationInterrupted
                    | ErrorCode::DatabaseBusy
                    | ErrorCode::DatabaseLocked,
                ) => Found::Interrupted,
                _ => Found::Damaged,
            },
        }
    }

    /// Has the report of a day made again; false when that cannot be. Without its summary nobody takes it for complete.
    fn give_back(&self, day: &str, dir: &Path) -> bool {
        let path = dir.join(SUMMARY);
        tracing::warn!("the report of day {day} is damaged: it is made again");
        match std::fs::remove_file(&path) {
            Err(error) if error.kind() != std::io::ErrorKind::NotFound => {
                tracing::error!("{}: {error}: the report stays damaged", path.display());
                false
            }
            _ => {
                self.standing.outcomes().remove(day);
                true
            }
        }
    }
}
