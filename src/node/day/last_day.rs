//! The mark that a venue has had days: a file with the name of the day that it opened last, and the count of its starts.
//!
//! It must outlast the data directory, so it lies beside the configuration: `state/rialto.last-day` for `rialto.toml`. A start that
//! has its configuration then also has the mark, whichever disk is missing and whatever `venue.data` says. A practice venue
//! (`test_keys`) has none. Must not know what follows from the mark: `admission` decides that.

use rialto_control::config::Config;
use rialto_store::{FileStorage, Storage, StoreError, data_dir, is_day, make_dir, newest_days};
use rustix::fs::{Access, FsWord, access, statfs};
use std::io::ErrorKind;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

/// Kinds of file system. Source: linux/magic.h.
const TMPFS_MAGIC: FsWord = 0x0102_1994;
const RAMFS_MAGIC: FsWord = 0x8584_58F6;
const OVERLAYFS_MAGIC: FsWord = 0x794C_7630;

/// The directory of the mark.
pub fn dir(config: &Config) -> PathBuf {
    let file = std::path::absolute(&config.path).unwrap_or_else(|_| config.path.clone());
    file.with_file_name("state")
}

/// The file of the mark.
pub fn path(config: &Config) -> PathBuf {
    dir(config).join(config.path.file_name().unwrap_or_default()).with_extension("last-day")
}

/// What the mark says.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct LastDay {
    /// The name of the day that the venue opened last.
    pub name: String,
    /// The count of starts that the data directory had then. A snapshot of its disk from before that start has a lower one.
    pub starts: u64,
}

/// The mark; `None` if the venue has had no day. Err: the file is there, and cannot be read.
pub fn read(config: &Config, storage: &dyn Storage) -> Result<Option<LastDay>, StoreError> {
    if config.test_keys {
        return Ok(None);
    }
    let path = path(config);
    let parse = |text: &str| {
        let (name, starts) = text.trim().split_once(' ').filter(|(name, _)| is_day(name))?;
        Some(LastDay { name: name.into(), starts: starts.parse().ok()? })
    };
    match storage.read(&path) {
        Ok(bytes) => parse(&String::from_utf8_lossy(&bytes)).map(Some).ok_or_else(|| {
            StoreError::NotALog { path, why: "it must contain a day and a number".into() }
        }),
        Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) => {
            Ok(None)
        }
        Err(error) => Err(StoreError::io("read", &path, error)),
    }
}

/// A last day that the data directory `data` lacks, and whose loss an operator has accepted.
pub(super) fn lost(storage: &dyn Storage, data: &Path) -> Option<String> {
    let bytes = storage.read(&data.join(data_dir::LOST_DAY)).ok()?;
    Some(String::from_utf8_lossy(&bytes).trim().to_string()).filter(|name| is_day(name))
}

/// The count of starts in the data directory `data`; 0 if it has none.
pub(super) fn starts_in(storage: &dyn Storage, data: &Path) -> u64 {
    let bytes = storage.read(&data.join(data_dir::STARTS)).unwrap_or_default();
    String::from_utf8_lossy(&bytes).trim().parse().unwrap_or(0)
}

/// Gives the data directory a count of starts above its own and that of the mark.
pub(super) fn count_start(config: &Config, storage: &dyn Storage) -> Result<(), StoreError> {
    let marked = read(config, storage).unwrap_or_default().map_or(0, |last| last.starts);
    let starts = starts_in(storage, &config.data).max(marked).saturating_add(1);
    let path = config.data.join(data_dir::STARTS);
    storage
        .write_durably(&path, format!("{starts}\n").as_bytes())
        .map_err(|error| StoreError::io("write", &path, error))
}

/// Notes that the newest day of the data directory is about to be served. A fault is a warning, and stops no start.
pub fn note_start(config: &Config, storage: &dyn Storage) {
    // The voters of a cluster count for each other.
    if !config.test_keys && config.cluster.is_none() {
        // A full data disk keeps its count, and the mark gets that one.
        let _ = count_start(config, storage);
    }
    update(config, storage);
}

/// Writes the mark if the data directory has a day. A mark that is there stays: it may name a day that the directory lacks.
pub fn create(config: &Config, storage: &dyn Storage) {
    if !matches!(read(config, storage), Ok(Some(_))) {
        update(config, storage);
    }
}

fn update(config: &Config, storage: &dyn Storage) {
    if let Err(error) = write(config, storage) {
        tracing::warn!(
            "{error}. Without this file, a start that finds no days begins with the balances of the configuration. \
             `rialto doctor` says how to provide its place"
        );
    }
}

fn write(config: &Config, storage: &dyn Storage) -> Result<(), StoreError> {
    if config.test_keys {
        return Ok(());
    }
    let Some(newest) = newest_days(storage, &config.data)?.0 else { return Ok(()) };
    let last = LastDay { name: newest.date, starts: starts_in(storage, &config.data) };
    if read(config, storage).is_ok_and(|marked| marked.as_ref() == Some(&last)) {
        return Ok(());
    }
    let path = path(config);
    make_dir(storage, &dir(config))?;
    storage
        .write_durably(&path, format!("{} {}\n", last.name, last.starts).as_bytes())
        .map_err(|error| StoreError::io("write", &path, error))
}

/// Why the mark has no lasting place on this host; `None` if it has one.
pub fn place_fault(config: &Config) -> Option<String> {
    let (place, data) = (nearest(&dir(config)), nearest(&config.data));
    let shown = place.display();
    let device = |dir: &Path| dir.metadata().map(|meta| meta.dev()).ok();
    match statfs(&place).map(|stat| stat.f_type) {
        Err(error) => Some(format!("{shown}: {error}")),
        Ok(TMPFS_MAGIC | RAMFS_MAGIC) => Some(format!("{shown} is in memory")),
        Ok(OVERLAYFS_MAGIC) if device(&place) != device(&data) => {
            Some(format!("{shown} ends with this container"))
        }
        _ if config.data.canonicalize().is_ok_and(|data| place.starts_with(data)) => {
            Some(format!("{shown} is part of the data directory"))
        }
        _ if !is_writable(config, &place) => Some(format!("the venue cannot write to {shown}")),
        _ => None,
    }
}

/// `path` without links, or the nearest directory above it that exists.
fn nearest(path: &Path) -> PathBuf {
    let whole = std::path::absolute(path).unwrap_or_else(|_| path.into());
    whole.ancestors().find_map(|dir| dir.canonicalize().ok()).unwrap_or(whole)
}

/// Root may write where the venue may not. The venue runs as the owner of its configuration, which nobody else can read.
fn is_writable(config: &Config, dir: &Path) -> bool {
    let (Ok(file), Ok(meta)) = (config.path.metadata(), dir.metadata()) else { return false };
    let write_bit = match () {
        () if meta.uid() == file.uid() => 0o200,
        () if meta.gid() == file.gid() => 0o020,
        () => 0o002,
    };
    let is_venue = FileStorage.user() == file.uid();
    meta.is_dir()
        && access(dir, Access::WRITE_OK).is_ok()
        && (is_venue || meta.mode() & write_bit != 0)
}
