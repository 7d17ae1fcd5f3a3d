//! When the orders of an account are canceled unless its owner says otherwise: kept on disk, because its owner relies
//! on it.
//!
//! One small file, written whole: a new one is synced and takes the place of the old one before anybody is told. It has
//! wall time, which counts after a restart only: somebody may set the host's clock while a deadline runs.

use crate::common::whole_file::{self, Readers, Survives};
use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::*;
use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};

/// When to cancel the orders of an account.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct Deadline {
    /// By the clock of [`Deadlines`], which nobody sets.
    due: Nanos,
    /// In wall time, as it was when the deadline was set.
    wall: Nanos,
    /// An earlier process set it. Then `due` is wrong if the wall clock was wrong when this one started.
    is_inherited: bool,
}

/// Deadlines of all accounts.
pub struct Deadlines<C = SystemClock> {
    dir: PathBuf,
    clock: C,
    state: Mutex<BTreeMap<AccountName, Deadline>>,
    /// Held while the file is written. `state` is not: a session's thread reads it, and must not wait for the disk.
    writing: Mutex<()>,
    changes: AtomicU64,
}

const FILE: &str = "cancel-after";

impl Deadlines {
    /// Reads those of the directory `dir`, which exists.
    pub fn open(dir: &Path) -> io::Result<Deadlines> {
        Deadlines::with_clock(dir, SystemClock::new())
    }
}

impl<C: Clock> Deadlines<C> {
    fn with_clock(dir: &Path, clock: C) -> io::Result<Deadlines<C>> {
        let path = dir.join(FILE);
        let text = match std::fs::read_to_string(&path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => String::new(),
            other => other?,
        };
        let (now, wall_now) = (clock.now(), clock.wall());
        let mut state = BTreeMap::new();
        for line in text.lines() {
            let found = line.rsplit_once(' ').and_then(|(account, at)| {
                Some((AccountName::new(account)?, Nanos(at.parse().ok()?)))
            });
            let Some((account, wall)) = found else {
                let why = format!(
                    "{}: {line:?} is no account and time. Cancel the open orders by hand if need be, then remove the \
                     file",
                    path.display()
                );
                return Err(io::Error::new(io::ErrorKind::InvalidData, why));
            };
            let due = now.plus(wall.since(wall_now));
            state.insert(account, Deadline { due, wall, is_inherited: true });
        }
        let (writing, changes) = Default::default();
        Ok(Deadlines { dir: dir.into(), clock, state: Mutex::new(state), writing, changes })
    }

    fn state(&self) -> MutexGuard<'_, BTreeMap<AccountName, Deadline>> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Sets the deadline of an account to `after_ns` from now, or removes it. On return it is on disk; after an error
    /// the old one holds. Blocks for as long as the disk takes. Returns when it passes, in wall time.
    pub fn set(&self, account: AccountName, after_ns: Option<u64>) -> io::Result<Option<Nanos>> {
        let new = after_ns.map(|ns| Deadline {
            due: self.clock.now().plus(ns),
            wall: self.clock.wall().plus(ns),
            is_inherited: false,
        });
        self.change(|deadlines| match new {
            Some(new) => deadlines.insert(account, new),
            None => deadlines.remove(&account),
        })?;
        Ok(new.map(|new| new.wall))
    }

    /// Takes the deadline, in wall time, that another host has set or removed. Blocks as [`Deadlines::set`] does if it is new.
    pub fn adopt(&self, account: AccountName, wall: Option<Nanos>) -> io::Result<()> {
        if self.wall(account) == wall {
            return Ok(());
        }
        let (now, wall_now) = (self.clock.now(), self.clock.wall());
        self.change(|deadlines| match wall {
            Some(wall) => {
                let due = now.plus(wall.since(wall_now));
                deadlines.insert(account, Deadline { due, wall, is_inherited: true })
            }
            None => deadlines.remove(&account),
        })
    }

    /// The account's deadline in wall time, as it was when that was set.
    pub fn wall(&self, account: AccountName) -> Option<Nanos> {
        self.state().get(&account).map(|deadline| deadline.wall)
    }

    /// Grows with each change.
    pub fn changes(&self) -> u64 {
        self.changes.load(Ordering::Acquire)
    }

    /// Accounts that have a deadline.
    pub fn accounts(&self) -> Vec<AccountName> {
        self.state().keys().copied().collect()
    }

    /// The account's deadline, if it has passed.
    pub fn passed(&self, account: AccountName) -> Option<Nanos> {
        let (now, wall_now) = (self.clock.now(), self.clock.wall());
        let has_passed = |deadline: &&Deadline| {
            deadline.due <= now || deadline.is_inherited && deadline.wall <= wall_now
        };
        self.state().get(&account).filter(has_passed).map(|deadline| deadline.due)
    }

    /// The deadline that [`Deadlines::passed`] told was carried out. One that was set since then stays. Blocks as
    /// [`Deadlines::set`] does.
    pub fn done(&self, account: AccountName, due: Nanos) -> io::Result<()> {
        let is_done = |deadline: &Deadline| deadline.due == due;
        self.change(|deadlines| match deadlines.get(&account).is_some_and(is_done) {
            true => deadlines.remove(&account),
            false => None,
        })
    }

    /// First on disk, then for those who read.
    fn change(
        &self,
        change: impl FnOnce(&mut BTreeMap<AccountName, Deadline>) -> Option<Deadline>,
    ) -> io::Result<()> {
        let _writing = self.writing.lock().unwrap_or_else(PoisonError::into_inner);
        let old = self.state().clone();
        let mut new = old.clone();
        change(&mut new);
        if new != old {
            self.write(&new)?;
            *self.state() = new;
            self.changes.fetch_add(1, Ordering::Release);
        }
        Ok(())
    }

    fn write(&self, deadlines: &BTreeMap<AccountName, Deadline>) -> io::Result<()> {
        let line = |(account, at): (&AccountName, &Deadline)| {
            format!("{} {}\n", account.text(), at.wall.0)
        };
        let lines: String = deadlines.iter().map(line).collect();
        whole_file::write(&self.dir.join(FILE), lines.as_bytes(), Readers::All, Survives::PowerCut)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rialto_base::clock::ManualClock;

    const A: AccountName = Alpha(*b"A 01");
    const B: AccountName = Alpha(*b"B   ");

    #[test]
    fn deadlines_survive_a_restart_until_they_are_carried_out() {
        let dir = tempfile::tempdir().unwrap();
        let clock = ManualClock::default();
        let open = || Deadlines::with_clock(dir.path(), clock.clone()).unwrap();
        let deadlines = open();
        assert_eq!(deadlines.set(A, Some(100)).unwrap(), Some(Nanos(100)));
        deadlines.set(B, Some(200)).unwrap();
        let deadlines = open();
        clock.set(Nanos(99));
        assert_eq!(deadlines.passed(A), None);
        clock.set(Nanos(100));
        assert_eq!(deadlines.passed(A), Some(Nanos(100)));
        // Renewed while it is carried out: the new one stays.
        deadlines.set(A, Some(200)).unwrap();
        deadlines.done(A, Nanos(100)).unwrap();
        deadlines.done(B, Nanos(200)).unwrap();
        let deadlines = open();
        clock.set(Nanos(999));
        assert_eq!(deadlines.passed(A), Some(Nanos(300)));
        assert_eq!(deadlines.passed(B), None);
    }

    #[test]
    fn a_clock_that_is_set_moves_no_deadline_that_runs() {
        let dir = tempfile::tempdir().unwrap();
        let clock = ManualClock::new(Nanos(1_000));
        let deadlines = Deadlines::with_clock(dir.path(), clock.clone()).unwrap();
        deadlines.set(A, Some(100)).unwrap();
        clock.step_wall(500);
        assert_eq!(deadlines.passed(A), None, "set forward");
        clock.step_wall(-900);
        clock.advance(100);
        assert_eq!(deadlines.passed(A), Some(Nanos(1_100)), "set back");
        // After a restart there is wall time alone: 700 by now, and it was to pass at 1,100.
        let deadlines = Deadlines::with_clock(dir.path(), clock.clone()).unwrap();
        clock.advance(399);
        assert_eq!(deadlines.passed(A), None);
        clock.advance(1);
        assert!(deadlines.passed(A).is_some());
    }

    /// A host without a clock of its own boots years back, and hears the time later.
    #[test]
    fn a_start_with_a_clock_that_is_behind_puts_no_deadline_off() {
        let dir = tempfile::tempdir().unwrap();
        let clock = ManualClock::new(Nanos(1_000));
        let open = || Deadlines::with_clock(dir.path(), clock.clone()).unwrap();
        open().set(A, Some(100)).unwrap();
        clock.step_wall(-900);
        let deadlines = open();
        assert_eq!(deadlines.passed(A), None);
        clock.step_wall(1_000);
        let due = deadlines.passed(A).expect("1,100 by now");
        deadlines.done(A, due).unwrap();
        assert_eq!(deadlines.passed(A), None);
    }

    #[test]
    fn a_file_that_is_not_ours_is_named() {
        let dir = tempfile::tempdir().unwrap();
        std::fs::write(dir.path().join(FILE), "A001 soon\n").unwrap();
        let error = Deadlines::open(dir.path()).err().unwrap().to_string();
        assert!(error.contains("cancel-after") && error.contains("A001 soon"), "{error}");
    }
}
