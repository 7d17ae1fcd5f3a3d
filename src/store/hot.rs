//! The hot directory of a day: which one it is, whose it is, and what is left in it.
//!
//! Consumes the day's directory and the configured place; produces a directory and its control page that
//! hold this day's logs and nobody else's. Must not know what segments hold.

use super::control::FILE_NAME as CONTROL_FILE;
use super::day::{make_dir, make_private_dir};
use super::segment::list;
use super::{
    Control, DaySpec, FileStorage, FileSystem, LogIndex, LogOptions, Medium, OpenMode, Storage,
    StorageFile, StoreError, confirmed, data_dir, file_name,
};
use std::io;
use std::path::{Path, PathBuf};

/// /dev/shm is open to all users: what another one has put there first is not ours to use.
pub(super) fn refuse_foreign(storage: &dyn Storage, hot: &Path) -> Result<(), StoreError> {
    let owner = |dir: &Path| storage.owner(dir).map_err(|e| StoreError::io("stat", dir, e));
    let own = storage.user();
    let above = hot.parent().unwrap_or(hot);
    for (dir, root_may) in [(hot, false), (above, true)] {
        let uid = owner(dir)?;
        if uid != own && !(root_may && uid == 0) {
            return Err(StoreError::NotALog {
                path: dir.into(),
                why: format!(
                    "it belongs to user {uid}, this process is user {own}. If that user runs this \
                     venue, start the venue as user {uid}, and keep the directory: it has the \
                     newest records of the day. Otherwise set another `hot` in [venue]"
                ),
            });
        }
    }
    Ok(())
}

/// Locks a hot directory: two data directories may name the same one.
pub(super) fn lock_dir(
    storage: &dyn Storage,
    dir: &Path,
) -> Result<Box<dyn StorageFile>, StoreError> {
    let file = storage.open(dir, OpenMode::Read).map_err(|e| StoreError::io("open", dir, e))?;
    if !file.try_lock().map_err(|e| StoreError::io("lock", dir, e))? {
        let pid = Control::open(storage, dir, false).ok().flatten().map_or(0, |c| c.writer_pid());
        return Err(StoreError::Locked { path: dir.into(), pid });
    }
    Ok(file)
}

/// Bytes that the day's segments take in the hot directory already.
pub(super) fn used_bytes(storage: &dyn Storage, hot: &Path) -> Result<u64, StoreError> {
    let mut total = 0;
    for log in LogIndex::ALL {
        for index in list(storage, hot, log)? {
            let path = hot.join(file_name(log, index));
            total += storage.len(&path).map_err(|e| StoreError::io("stat", &path, e))?;
        }
    }
    Ok(total)
}

/// Bytes free below `dir` when it lies in memory (tmpfs, hugetlbfs), `u64::MAX` without a limit; `None` when it does
/// not, or is not there. For whoever chooses a place for the hot tier.
pub fn memory_free_bytes(dir: &Path) -> Option<u64> {
    free_in_memory(&FileStorage.file_system(dir).ok()?)
}

fn free_in_memory(found: &FileSystem) -> Option<u64> {
    // Containers may have a tmpfs with size=0, which tells no size: it holds what fits into memory.
    (found.medium != Medium::Degraded).then(|| found.free_bytes.unwrap_or(u64::MAX))
}

/// The hot directory of this day: the one it was begun in if that still exists, else as configured.
/// One without any segment was only looked at (start was refused): nothing is left behind in it.
pub(super) fn choose(dir: &Path, spec: &DaySpec) -> Result<PathBuf, StoreError> {
    let storage = &*spec.storage;
    if let Some(hot) = read_note(storage, dir)?
        && let Some(control) = Control::open(storage, &hot, false).ok().flatten()
        && !is_of_another(storage, &control, dir)?
        && has_segments(storage, &hot)?
    {
        return Ok(hot);
    }
    make_dir(storage, &spec.hot)?;
    let root = storage.canonicalize(&spec.hot).map_err(|e| StoreError::io("find", &spec.hot, e))?;
    let hot = root.join(format!("{}-{}", spec.name, spec.date));
    make_private_dir(storage, &hot)?;
    Ok(hot)
}

fn note_path(dir: &Path) -> PathBuf {
    dir.join(data_dir::HOT)
}

pub(super) fn read_note(storage: &dyn Storage, dir: &Path) -> Result<Option<PathBuf>, StoreError> {
    let path = note_path(dir);
    let text = storage
        .read(&path)
        .and_then(|b| String::from_utf8(b).map_err(|_| io::ErrorKind::InvalidData.into()));
    match text {
        Ok(text) => Ok(text.lines().next().filter(|l| !l.is_empty()).map(PathBuf::from)),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(error) => Err(StoreError::io("read", &path, error)),
    }
}

pub(super) fn write_note(storage: &dyn Storage, dir: &Path, hot: &Path) -> Result<(), StoreError> {
    let path = note_path(dir);
    let Some(text) = hot.to_str() else {
        let error = io::Error::new(io::ErrorKind::InvalidInput, "the hot path is not UTF-8");
        return Err(StoreError::io("write", &path, error));
    };
    if read_note(storage, dir)?.as_deref() == Some(hot) {
        return Ok(()); // a full disk does not stop a start
    }
    storage
        .write_durably(&path, format!("{text}\n").as_bytes())
        .map_err(|e| StoreError::io("write", &path, e))
}

/// The control page of the hot directory, and whether it is that of an earlier run of this day.
pub(super) fn open_control(
    storage: &dyn Storage,
    dir: &Path,
    hot: &Path,
    logs: [&LogOptions; 2],
    block_bytes: u64,
) -> Result<(Control, bool), StoreError> {
    let file_bytes = block_bytes.max(4096).next_multiple_of(4096);
    let Some(control) = Control::open(storage, hot, true)? else {
        return Ok((Control::create(storage, hot, dir, logs, file_bytes)?, false));
    };
    // The hot tier of another day's directory (also one that this was copied from)? If that is gone,
    // or moved here, nobody else can use it.
    if is_of_another(storage, &control, dir)? {
        return Err(StoreError::NotALog {
            path: hot.into(),
            why: format!("it is the hot directory of {}", control.owner().display()),
        });
    }
    if logs.iter().all(|o| control.log_id(o.log) == o.log_id) {
        control.set_owner(dir)?;
        return Ok((control, true));
    }
    refuse_only_copy(storage, dir, hot, &control)?;
    drop(control);
    clear(storage, hot)?;
    Ok((Control::create(storage, hot, dir, logs, file_bytes)?, false))
}

/// Records of this boot that no archive has are in this hot directory alone. That the day's directory is
/// another one than theirs most likely means that its disk is not mounted.
fn refuse_only_copy(
    storage: &dyn Storage,
    dir: &Path,
    hot: &Path,
    control: &Control,
) -> Result<(), StoreError> {
    if control.boot() != storage.boot() {
        return Ok(()); // its marks prove nothing, and neither do its pages
    }
    for log in LogIndex::ALL {
        let (written, archived) = (control.written(log).seq, control.archived(log).seq);
        if written > archived {
            return Err(StoreError::OnlyCopy {
                hot: hot.into(),
                owner: control.owner(),
                dir: dir.into(),
                records: written.0 - archived.0,
                log: log.name(),
            });
        }
    }
    Ok(())
}

/// True when the control page belongs to another day's directory that is still there.
fn is_of_another(storage: &dyn Storage, control: &Control, dir: &Path) -> Result<bool, StoreError> {
    let (owner, log) = (control.owner(), LogIndex::Command);
    let elsewhere = || confirmed::read(storage, &owner, log);
    Ok(owner != dir && elsewhere()?.is_some_and(|found| found.log_id == control.log_id(log)))
}

fn has_segments(storage: &dyn Storage, dir: &Path) -> Result<bool, StoreError> {
    Ok(!list(storage, dir, LogIndex::Command)?.is_empty()
        || !list(storage, dir, LogIndex::Event)?.is_empty())
}

/// Removes what a start that died has left of a day without any record: segments in memory, and the sizes that it
/// fixed. The next start goes by the configuration of its time. The data directory is locked.
pub(super) fn forget_unwritten(storage: &dyn Storage, dir: &Path) -> Result<(), StoreError> {
    // A day is served when the archive has its Genesis, not before.
    let Some(known) = confirmed::read(storage, dir, LogIndex::Command)? else { return Ok(()) };
    // A day whose segments are missing is damaged, or lies in parts elsewhere: that is for recovery to say.
    let had_records = known.seq > 0
        || [data_dir::SEALED, data_dir::ENDED].iter().any(|name| storage.exists(&dir.join(name)));
    if had_records || has_segments(storage, dir)? {
        return Ok(());
    }
    if let Some(hot) = read_note(storage, dir)? {
        match Control::open(storage, &hot, false).ok().flatten() {
            Some(control) if control.log_id(LogIndex::Command) == known.log_id => {
                if is_of_another(storage, &control, dir)? {
                    return Ok(()); // a copy of a day that nobody has written yet
                }
                if LogIndex::ALL.into_iter().any(|log| control.written(log).seq.0 > 0) {
                    return Ok(());
                }
                let lock = lock_dir(storage, &hot)?;
                remove(storage, &hot)?;
                lock.unlock();
            }
            // Segments that nothing explains are for recovery to look at.
            None if has_segments(storage, &hot)? => return Ok(()),
            _ => {}
        }
    }
    confirmed::remove(storage, dir)
}

/// Removes a hot directory with what the store has put there.
pub(super) fn remove(storage: &dyn Storage, hot: &Path) -> Result<(), StoreError> {
    clear(storage, hot)?;
    storage.remove_dir(hot).map_err(|e| StoreError::io("remove", hot, e))
}

/// Unlinks the store's own files, and no others, in a hot directory.
fn clear(storage: &dyn Storage, hot: &Path) -> Result<(), StoreError> {
    remove_drafts(storage, hot)?;
    let mut paths = Vec::new();
    for log in LogIndex::ALL {
        paths.extend(list(storage, hot, log)?.into_iter().map(|i| hot.join(file_name(log, i))));
    }
    // Last: it says whose the segments are, should this end half-way.
    paths.push(hot.join(CONTROL_FILE));
    for path in paths {
        match storage.unlink(&path) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => {
                return Err(StoreError::io("unlink", &path, error));
            }
            _ => {}
        }
    }
    Ok(())
}

/// Unlinks what an earlier run left half made.
pub(super) fn remove_drafts(storage: &dyn Storage, dir: &Path) -> Result<(), StoreError> {
    for name in storage.list(dir).map_err(|e| StoreError::io("list", dir, e))? {
        let path = dir.join(name);
        // A shadow that outlives its venue for a moment may just have named its snapshot.
        if path.extension().is_some_and(|e| e == "tmp")
            && let Err(error) = storage.unlink(&path)
            && error.kind() != io::ErrorKind::NotFound
        {
            return Err(StoreError::io("unlink", &path, error));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn memory_without_a_limit_has_room() {
        for (medium, free_bytes, free) in [
            (Medium::Memory, Some(7), Some(7)),
            (Medium::Memory, None, Some(u64::MAX)),
            (Medium::Degraded, Some(7), None),
            (Medium::Degraded, None, None),
        ] {
            let found = FileSystem { medium, block_bytes: 4096, free_bytes };
            assert_eq!(free_in_memory(&found), free, "{found:?}");
        }
    }
}
