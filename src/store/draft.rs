//! A segment in the making: a new file, or the file of an archived segment that is written anew.
//!
//! Consumes a directory and a number; produces a segment that is complete before it gets its name. Works in
//! steps as small as the caller wants them. Pages that are new cost the kernel ten times the time of pages that
//! are only cleared (16 MiB on tmpfs: 12 to 20 ms to allocate, touch, unmap and free, 1.7 ms to clear), so an
//! archived file is used again when nobody else has it open or mapped. It loses its old name first, durably: a
//! crash at any point leaves what the unlink of an archived segment would leave, and a draft that the next
//! start removes.

use super::segment::{SEGMENT_HEADER_BYTES, Segment, file_name, header_bytes, sync_dir};
use super::{LogOptions, OpenMode, Storage, StorageFile, StoreError};
use rialto_base::limits::Limit;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// A segment in the making, under another name until it is complete.
pub(super) struct Draft {
    segment: Segment,
    file: Box<dyn StorageFile>,
    storage: Arc<dyn Storage>,
    final_path: PathBuf,
    done: u64,
    /// Its pages are there, and hold old records.
    used: bool,
}

impl Draft {
    /// Begins segment `index` in `dir`. Allocates nothing yet.
    pub(super) fn begin(dir: &Path, options: &LogOptions, index: u64) -> Result<Draft, StoreError> {
        let final_path = dir.join(file_name(options.log, index));
        let path = final_path.with_extension("tmp");
        let io = |operation| {
            let path = path.clone();
            move |error| StoreError::io(operation, &path, error)
        };
        let storage = Arc::clone(&options.storage);
        // What an attempt that failed has left may still be mapped elsewhere: never emptied, always unlinked.
        match storage.unlink(&path) {
            Err(error) if error.kind() != ErrorKind::NotFound => return Err(io("unlink")(error)),
            _ => {}
        }
        let file = storage.open(&path, OpenMode::Create).map_err(io("create"))?;
        file.set_len(options.segment_bytes).map_err(io("extend"))?;
        let bytes = options.segment_bytes as usize;
        let map = file.map(bytes, true).map_err(io("map"))?;
        let segment = Segment { map, bytes, index, path, writable: true, file: None };
        Ok(Draft { segment, file, storage, final_path, done: 0, used: false })
    }

    /// Takes the file of the archived segment `old`, which nobody of this process uses any more, for segment
    /// `index`. `None`: another process has it open or mapped; then it is unlinked and lives on for that one.
    /// After an error the file has its old name, or none that counts.
    pub(super) fn reuse(
        mut old: Segment,
        options: &LogOptions,
        index: u64,
    ) -> Result<Option<Draft>, StoreError> {
        let final_path = old.path.with_file_name(file_name(options.log, index));
        let path = final_path.with_extension("tmp");
        let storage = Arc::clone(&options.storage);
        storage.rename(&old.path, &path).map_err(|e| StoreError::io("rename", &old.path, e))?;
        old.path = path;
        // Whoever opened it by its old name is seen from here on; whoever opens it now finds that the name is gone.
        let alone = old.file.take().filter(|file| file.is_alone().unwrap_or(false));
        let Some(file) = alone else {
            storage.unlink(&old.path).map_err(|e| StoreError::io("unlink", &old.path, e))?;
            return Ok(None);
        };
        // On a disk a power cut could bring the old name back, over bytes that were cleared.
        if let Some(dir) = final_path.parent() {
            sync_dir(&*storage, dir)?;
        }
        old.index = index;
        Ok(Some(Draft { segment: old, file, storage, final_path, done: 0, used: true }))
    }

    /// Bytes that [`Draft::advance`] does in less than 100 us.
    pub(super) fn step_bytes(&self) -> u64 {
        let factor = if self.used { 4 } else { 1 };
        let left = (self.segment.bytes - self.done as usize).div_ceil(factor);
        (self.storage.limits().cut(Limit::PrepareStepBytes, left) * factor) as u64
    }

    /// Bytes that are ready.
    pub(super) fn done(&self) -> u64 {
        self.done
    }

    /// Allocates and touches the next `bytes`, or clears them, so that the writer meets zeros and no page
    /// fault; true when the whole segment is ready. An error (no space) leaves the draft as it was.
    pub(super) fn advance(&mut self, bytes: u64) -> Result<bool, StoreError> {
        let total = self.segment.bytes as u64;
        let chunk = bytes.min(total - self.done);
        if chunk > 0 && self.used {
            // SAFETY: inside the writable mapping of a file that nobody else has, here or in another process.
            unsafe { self.segment.clear(self.done as usize, chunk as usize) };
            self.done += chunk;
        } else if chunk > 0 {
            self.file
                .allocate(self.done, chunk)
                .and_then(|()| self.segment.map.touch(self.done as usize, chunk as usize))
                .map_err(|e| StoreError::io("allocate", &self.segment.path, e))?;
            self.done += chunk;
        }
        Ok(self.done == total)
    }

    /// Gives it up, and its space.
    pub(super) fn discard(self) {
        // A file that stays is removed by the next attempt, or by the next start.
        let _ = self.storage.unlink(&self.segment.path);
    }

    /// Completes the segment with records from `prefix` (bytes from offset 4096 on) and makes it
    /// visible.
    pub(super) fn finish(
        mut self,
        options: &LogOptions,
        prefix: &[u8],
    ) -> Result<Segment, StoreError> {
        while !self.advance(u64::MAX)? {}
        // SAFETY: the file still has its temporary name; nobody else maps it.
        unsafe {
            self.segment.copy_in(0, &header_bytes(options, self.segment.index));
            self.segment.copy_in(SEGMENT_HEADER_BYTES, prefix);
        }
        // On a disk a power cut would leave its name without its header. In memory it costs nothing.
        self.file.sync_all().map_err(|e| StoreError::io("sync", &self.segment.path, e))?;
        self.storage
            .rename(&self.segment.path, &self.final_path)
            .map_err(|e| StoreError::io("rename", &self.segment.path, e))?;
        if let Some(dir) = self.final_path.parent() {
            sync_dir(&*self.storage, dir)?;
        }
        self.segment.path = self.final_path;
        self.segment.file = options.keeps_files().then_some(self.file);
        Ok(self.segment)
    }
}
