//! The mark that a venue has had days: a file with the name of the day that it opened last.
//!
//! It must outlast the data directory, so it lies beside the configuration: `state/rialto.last-day` for `rialto.toml`. A start that
//! has its configuration then also has the mark, whichever disk is missing and whatever `venue.data` says. A practice venue
//! (`test_keys`) has none. Must not know what follows from the mark: `admission` decides that.

use rialto_control::config::Config;
use rialto_store::{FileStorage, Storage, StoreError, is_day, make_dir, newest_days};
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

/// The day in the mark; `None` if the venue has had none. Err: the file is there, and cannot be read.
pub fn read(config: &Config, storage: &dyn Storage) -> Result<Option<String>, StoreError> {
    if config.test_keys { Ok(None) } else { read_day(storage, &path(config)) }
}

/// The name of a day in the file at `path`; `None` without the file.
pub(super) fn read_day(storage: &dyn Storage, path: &Path) -> Result<Option<String>, StoreError> {
    match storage.read(path) {
        Ok(bytes) => match String::from_utf8_lossy(&bytes).trim() {
            name if is_day(name) => Ok(Some(name.into())),
            _ => Err(StoreError::NotALog {
                path: path.into(),
                why: "it must contain the name of a day".into(),
            }),
        },
        Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) => {
            Ok(None)
        }
        Err(error) => Err(StoreError::io("read", path, error)),
    }
}

/// Writes the newest day of the data directory into the mark, if there is one. A fault is a warning, and stops no start.
pub fn update(config: &Config, storage: &dyn Storage) {
    if let Err(error) = write_newest(config, storage) {
        tracing::warn!(
            "{error}. Without this file, a start that finds no days begins with the balances of the configuration. \
             `rialto doctor` says how to provide its place"
        );
    }
}

/// As [`update`], but a mark that is there stays. It may name a day that the data directory lacks.
pub fn create(config: &Config, storage: &dyn Storage) {
    if !matches!(read(config, storage), Ok(Some(_))) {
        update(config, storage);
    }
}

fn write_newest(config: &Config, storage: &dyn Storage) -> Result<(), StoreError> {
    let Some(newest) = newest_days(storage, &config.data)?.0 else { return Ok(()) };
    if config.test_keys || read(config, storage).is_ok_and(|day| day.as_ref() == Some(&newest.date))
    {
        return Ok(());
    }
    let path = path(config);
    make_dir(storage, &dir(config))?;
    storage
        .write_durably(&path, format!("{}\n", newest.date).as_bytes())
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
