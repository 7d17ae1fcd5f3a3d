//! When a snapshot is due, and its way to the disk.
//!
//! A snapshot is written only when the archive has both logs as far, so that none on a disk is ahead of the logs beside it.
//! Must not know where its bytes come from.

use super::file::write_encoded;
use super::{Reach, prune};
use rialto_base::limits::Limit;
use rialto_base::types::*;
use rialto_store::{Control, LogIndex, Storage};
use std::path::PathBuf;
use std::sync::Arc;

/// While an exchange may write, so many segments find room behind a snapshot: the next two of each log.
const ARCHIVE_SEGMENTS: u64 = 4;

/// What became of the snapshot that waited.
pub(crate) enum Saved {
    /// None did.
    Nothing,
    /// The archive is not so far yet.
    Waits,
    /// It is on the disk, with so many bytes.
    Written(usize),
    /// The disk did not take it. That is logged.
    Failed,
}

/// Writes the snapshots of one day.
pub(crate) struct Saver {
    storage: Arc<dyn Storage>,
    dir: PathBuf,
    /// `None` if nobody writes the day.
    pub control: Option<Arc<Control>>,
    segment_bytes: u64,
    every_ns: u64,
    pub every_commands: u64,
    /// When the next snapshot is due; `None` until the first question.
    due: Option<Nanos>,
    /// When a snapshot was last written, or should have been.
    pub saved_at: Nanos,
    /// Command of the newest snapshot.
    pub written: Seq,
    /// Command of the last one that was tried: a disk that takes none is asked by time only.
    pub tried: Seq,
    /// The last one that was tried was not taken.
    pub has_failed: bool,
    /// How far it reaches in both logs, and its bytes.
    waiting: Option<([Reach; 2], Vec<u8>)>,
}

impl Saver {
    /// For the day in `dir`, whose newest snapshot is that after command `written`.
    pub fn new(
        (storage, dir): (Arc<dyn Storage>, PathBuf),
        control: Option<Arc<Control>>,
        segment_bytes: u64,
        every_ns: u64,
        written: Seq,
    ) -> Saver {
        let every_commands = storage.limits().get(Limit::SnapshotCommands) as u64;
        Saver {
            storage,
            dir,
            control,
            segment_bytes,
            every_ns,
            every_commands,
            due: None,
            saved_at: Nanos(0),
            written,
            tried: written,
            has_failed: false,
            waiting: None,
        }
    }

    /// The next snapshot is due at once, if something was done since the last.
    pub fn hurry(&mut self) {
        self.due = Some(Nanos(0));
    }

    /// True if it wants the snapshot after command `applied`.
    pub fn is_due(&mut self, applied: Seq, now: Nanos) -> bool {
        let due = *self.due.get_or_insert(now.plus(self.every_ns));
        let are_many = applied.0.saturating_sub(self.tried.0) >= self.every_commands;
        self.waiting.is_none() && applied > self.written && (now >= due || are_many)
    }

    /// Takes the bytes of a snapshot's file. [`Saver::save`] writes them.
    pub fn offer(&mut self, reach: [Reach; 2], bytes: Vec<u8>) {
        if reach[0].seq.0.saturating_sub(self.tried.0) >= self.every_commands {
            self.storage.limits().count(Limit::SnapshotCommands);
        }
        (self.tried, self.waiting) = (reach[0].seq, Some((reach, bytes)));
    }

    /// The snapshot that waits must not be written.
    pub fn withdraw(&mut self) {
        self.waiting = None;
    }

    /// Another process has written the snapshot after command `written`, or is about to. The interval begins again.
    pub fn defer(&mut self, written: Seq) {
        (self.written, self.tried, self.due) = (written, written, None);
    }

    /// Writes the snapshot that waits, if it may. Blocks for that.
    pub fn save(&mut self, now: Nanos) -> Saved {
        let Some((reach, bytes)) = &self.waiting else { return Saved::Nothing };
        if !self.is_archived(reach) {
            return Saved::Waits;
        }
        let (room, seq) = (self.check_room(bytes), reach[0].seq);
        let written = room.and_then(|()| write_encoded(&*self.storage, &self.dir, seq, bytes));
        (self.waiting, self.has_failed) = (None, written.is_err());
        (self.saved_at, self.due) = (now, Some(now.plus(self.every_ns)));
        match written {
            Ok((_, bytes)) => {
                self.written = seq;
                // One too many does no harm.
                let _ = prune(&*self.storage, &self.dir);
                Saved::Written(bytes)
            }
            Err(error) => {
                tracing::warn!(
                    "cannot write a snapshot: {error}. It is tried again at the next interval"
                );
                Saved::Failed
            }
        }
    }

    /// True when the archive has both logs as far as `reach`, or nobody writes them.
    fn is_archived(&self, reach: &[Reach; 2]) -> bool {
        let Some(control) = &self.control else { return true };
        LogIndex::ALL.into_iter().all(|log| control.archived(log).seq >= reach[log as usize].seq)
    }

    /// Err when the disk would lack room for the archive behind `snapshot`: without it trading stops.
    fn check_room(&self, snapshot: &[u8]) -> std::io::Result<()> {
        let needed = snapshot.len() as u64 + ARCHIVE_SEGMENTS * self.segment_bytes;
        let free = self.storage.file_system(&self.dir)?.free_bytes;
        if self.control.is_some() && free.is_some_and(|free| free < needed) {
            return Err(std::io::Error::other("the archive needs the rest of the disk"));
        }
        Ok(())
    }
}
