//! The file `quiet` of a day: a voter's promise that its disk has every binding command that it has proposed.
//!
//! At level `memory` a power cut of all voters takes the newest commands. If each voter has this file, those were only Ticks and
//! logins, so nobody has to accept a loss. A voter makes the file while the market is closed, and removes it before the market
//! opens. A leader that still has it when a binding command comes removes it first, and waits for the disk. `cluster.md` says why
//! that is enough. Must not know hours or Raft.

use super::place::Place;
use rialto_base::planted::{self, Bug};
use rialto_store::{OpenMode, Storage, data_dir};
use std::io::{self, ErrorKind};
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

/// The file is made after so long without a binding command. So a stream of them waits for the disk only once.
const CALM_MS: u64 = 1_000;

/// The file, as the member and the peer share it. The member changes it, and the peer waits for the disk.
pub(super) struct QuietFile {
    storage: Arc<dyn Storage>,
    /// The day's directory.
    dir: PathBuf,
    /// How often the file was made or removed, and how many of these changes are on the disk.
    changes: AtomicU32,
    synced: AtomicU32,
}

impl QuietFile {
    /// Of the day in `dir`. A process before this one may have changed the file without a sync.
    pub fn new(storage: Arc<dyn Storage>, dir: PathBuf) -> QuietFile {
        QuietFile { storage, dir, changes: 1.into(), synced: 0.into() }
    }

    /// One system call.
    pub fn exists(&self) -> bool {
        self.storage.exists(&self.dir.join(data_dir::QUIET))
    }

    fn make(&self) -> io::Result<()> {
        self.storage.open(&self.dir.join(data_dir::QUIET), OpenMode::Create)?;
        self.changes.fetch_add(1, Ordering::Release);
        Ok(())
    }

    fn remove(&self) -> io::Result<()> {
        match self.storage.unlink(&self.dir.join(data_dir::QUIET)) {
            Err(error) if error.kind() != ErrorKind::NotFound => return Err(error),
            _ => self.changes.fetch_add(1, Ordering::Release),
        };
        Ok(())
    }

    fn is_synced(&self) -> bool {
        self.synced.load(Ordering::Acquire) == self.changes.load(Ordering::Acquire)
    }

    /// Returns when the disk has all changes so far. Without any it makes no system call.
    pub fn sync(&self) -> io::Result<()> {
        let changes = self.changes.load(Ordering::Acquire);
        if self.synced.load(Ordering::Acquire) < changes {
            self.storage.sync_dir(&self.dir)?;
            self.synced.fetch_max(changes, Ordering::Release);
        }
        Ok(())
    }
}

/// How far a voter is on its way to the promise, or back.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Stage {
    /// The disk has no file. Only in this stage may a binding command be proposed.
    Busy,
    /// No binding command has come since this moment, ms.
    Calm(u64),
    /// The archive must reach this place.
    Archiving(Place),
    /// The file is there.
    Quiet,
    /// The file is removed, but a power cut could bring it back.
    Waking,
}

/// What a voter knows at one tick.
pub(super) struct Look<F> {
    /// The time, ms.
    pub ms: u64,
    /// The market is closed and stays so for a while, the exchange has nothing to do, and the voter lacks no entry.
    pub is_idle: bool,
    /// The commands up to here survive a power cut, and the engine has applied them.
    pub archived: Place,
    /// Gives the place after the voter's last entry.
    pub end: F,
}

/// A member's side of the file.
pub(super) struct Quiet {
    stage: Stage,
    /// `None` until the member has a day.
    file: Option<Arc<QuietFile>>,
}

impl Quiet {
    /// Of a member without a day.
    pub fn none() -> Quiet {
        Quiet { stage: Stage::Busy, file: None }
    }

    /// Of a member whose day has `file`.
    pub fn of(file: Arc<QuietFile>) -> Quiet {
        Quiet { stage: if file.exists() { Stage::Quiet } else { Stage::Waking }, file: Some(file) }
    }

    /// True while the voter gives its promise.
    pub fn is_promised(&self) -> bool {
        self.stage == Stage::Quiet
    }

    /// True if a binding command needs no [`Quiet::end`].
    #[inline]
    pub fn is_busy(&self) -> bool {
        matches!(self.stage, Stage::Busy)
    }

    /// Takes the promise back, and returns when the disk knows that. Err: no binding command may be proposed.
    #[cold]
    pub fn end(&mut self) -> io::Result<()> {
        let Some(file) = self.file.as_ref().filter(|_| !planted::is(Bug::QuietForEver)) else {
            return Ok(());
        };
        if self.stage == Stage::Quiet {
            file.remove()?;
            self.stage = Stage::Waking;
        }
        if self.stage == Stage::Waking {
            file.sync()?;
        }
        self.stage = Stage::Busy;
        Ok(())
    }

    /// Goes one stage on. It never waits for the disk. A step that fails is tried again later.
    pub fn follow(&mut self, look: Look<impl FnOnce() -> Place>) {
        let Some(file) = &self.file else { return };
        self.stage = match self.stage {
            Stage::Waking if file.is_synced() => Stage::Busy,
            Stage::Quiet if !look.is_idle && file.remove().is_ok() => Stage::Waking,
            Stage::Calm(_) | Stage::Archiving(_) if !look.is_idle => Stage::Busy,
            Stage::Busy if look.is_idle => Stage::Calm(look.ms),
            Stage::Calm(since) if look.ms - since >= CALM_MS => Stage::Archiving((look.end)()),
            Stage::Archiving(end) if look.archived.has_commands_of(&end) => match file.make() {
                Ok(()) => Stage::Quiet,
                Err(_) => Stage::Busy,
            },
            stage => stage,
        };
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::DayState;
    use rialto_base::types::Seq;
    use rialto_store::MemoryStorage;
    use std::path::Path;

    fn at(seq: u64) -> Place {
        Place { day: 1, log: 1, seq: Seq(seq), state: DayState::Open }
    }

    /// A voter that is idle from 0 ms on, and whose entries end with command 9.
    fn idle() -> (Quiet, Arc<QuietFile>) {
        let storage = Arc::new(MemoryStorage::new(1, Path::new("/memory")));
        rialto_store::make_dir(&*storage, Path::new("/day")).unwrap();
        let file = Arc::new(QuietFile::new(storage, "/day".into()));
        let mut quiet = Quiet::of(file.clone());
        quiet.end().unwrap();
        follow(&mut quiet, 0, true, 0);
        (quiet, file)
    }

    fn follow(quiet: &mut Quiet, ms: u64, is_idle: bool, archived: u64) {
        (0..2).for_each(|_| {
            quiet.follow(Look { ms, is_idle, archived: at(archived), end: || at(9) })
        });
    }

    #[test]
    fn the_file_waits_for_the_archive_and_for_a_second_without_binding_commands() {
        let (mut quiet, file) = idle();
        follow(&mut quiet, CALM_MS - 1, true, 9);
        follow(&mut quiet, CALM_MS, true, 8);
        assert!(!file.exists());
        quiet.end().unwrap();
        follow(&mut quiet, CALM_MS + 10, true, 9);
        assert!(!file.exists());
        follow(&mut quiet, 2 * CALM_MS + 10, true, 9);
        assert!(file.exists() && quiet.is_promised());
    }

    #[test]
    fn no_binding_command_passes_until_the_disk_has_no_file() {
        let (mut quiet, file) = idle();
        follow(&mut quiet, CALM_MS, true, 9);
        follow(&mut quiet, CALM_MS, false, 9);
        assert!(!file.exists() && !quiet.is_busy(), "the peer has not synced yet");
        file.sync().unwrap();
        follow(&mut quiet, CALM_MS, false, 9);
        assert!(quiet.is_busy());

        let (mut quiet, file) = idle();
        follow(&mut quiet, CALM_MS, true, 9);
        quiet.end().unwrap();
        assert!(!file.exists() && file.is_synced() && quiet.is_busy());
    }
}
