//! The list of a backup's files, and how a file gets into or out of it.
//!
//! A changed file is first written beside the old one. The new list then replaces the old list, and only after that do the
//! files get their names. So a backup that is interrupted leaves the one before it complete.

use super::day::DayEnd;
use crate::days::{pour, space, sum, sum_on_disk, sync};
use anyhow::{Context, ensure};
use rialto_store::{FileStorage, OpenMode, Storage, StorageFile};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::fs::{DirBuilder, File};
use std::os::unix::fs::{DirBuilderExt, MetadataExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

pub(super) const FILE: &str = "backup.json";

/// The content of `backup.json`.
#[derive(Clone, Default, Serialize, Deserialize)]
pub(super) struct Manifest {
    /// By their paths in the backup.
    pub files: BTreeMap<String, Entry>,
    /// The last incarnation that a restore from this backup has used, as a letter's number; 0 = none.
    pub restored_as: u8,
    /// The days that were found good, by name. Since 0.5.0.
    #[serde(default)]
    pub days: BTreeMap<String, DayEnd>,
    /// CRC32C of this list's text without it. Since 0.5.0.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub checksum: Option<u32>,
}

/// One file.
#[derive(Clone, Default, Serialize, Deserialize)]
pub(super) struct Entry {
    /// Length and CRC32C.
    pub sum: (u64, u32),
    pub mode: u32,
    /// When the original and the copy were last changed, ns; 0 = not known.
    pub changed: [i64; 2],
    /// The copy's [`stamp`] when it was last found good; 0 = not known. Since 0.5.0.
    #[serde(default)]
    pub stamp: i64,
}

/// When a file's inode was last changed, ns; `None` if it is not there. Unlike [`changed`], no tool can set that back.
pub(super) fn stamp(path: &Path) -> Option<i64> {
    let meta = path.metadata().ok()?;
    Some(meta.ctime().wrapping_mul(1_000_000_000).wrapping_add(meta.ctime_nsec()))
}

/// When a file was last changed, ns; `None` if it is not there.
pub(super) fn changed(path: &Path) -> Option<i64> {
    path.metadata()
        .ok()
        .map(|meta| meta.mtime().wrapping_mul(1_000_000_000).wrapping_add(meta.mtime_nsec()))
}

/// Where the new content of `path` waits.
pub(super) fn draft_of(path: &Path) -> PathBuf {
    let mut draft = path.as_os_str().to_owned();
    draft.push(".new");
    draft.into()
}

/// Copies a file, which may grow meanwhile, and reads the copy from the disk. Returns its length and checksum.
pub(super) fn transfer(from: &mut File, to: &Path, mode: u32) -> anyhow::Result<(u64, u32)> {
    let dir = to.parent().filter(|dir| *dir != Path::new("")).unwrap_or(Path::new("."));
    space::check(dir, from.metadata()?.len())?;
    let mut write = || {
        // A directory is as private as its first file.
        DirBuilder::new()
            .recursive(true)
            .mode(if mode & 0o040 == 0 { 0o700 } else { 0o750 })
            .create(dir)?;
        let mut copy =
            File::options().write(true).create(true).truncate(true).mode(mode).open(to)?;
        let written = pour(from, &mut copy)?;
        copy.sync_all()?;
        std::io::Result::Ok(written)
    };
    let written = write().with_context(|| format!("cannot copy to {}", to.display()))?;
    ensure!(
        sum_on_disk(to)? == written,
        "{} is not what was written: check the disk",
        to.display()
    );
    sync(dir).map(|()| written)
}

impl Manifest {
    /// Locks the backup in `dir` for as long as the file lives, and reads its list, if it has one.
    pub fn open(dir: &Path) -> anyhow::Result<(Box<dyn StorageFile>, Option<Manifest>)> {
        let lock = FileStorage
            .open(dir, OpenMode::Read)
            .with_context(|| format!("cannot open {}", dir.display()))?;
        // Not every network file system has locks.
        let is_used = matches!(lock.try_lock(), Ok(false));
        ensure!(!is_used, "another backup or restore uses {}", dir.display());
        let path = dir.join(FILE);
        if !path.exists() {
            return Ok((lock, None));
        }
        let read = || anyhow::Ok(serde_json::from_slice::<Manifest>(&std::fs::read(&path)?)?);
        let manifest = read().with_context(|| format!("cannot read {}", path.display()))?;
        let leaves = |name: &String| name.split('/').any(|part| ["", ".."].contains(&part));
        ensure!(
            !manifest.files.keys().any(leaves),
            "{} names a file outside the backup",
            path.display()
        );
        Ok((lock, Some(manifest)))
    }

    /// True if it is not what was written.
    pub fn is_damaged(&self) -> bool {
        self.checksum.is_some_and(|noted| self.sum().ok() != Some(noted))
    }

    fn sum(&self) -> serde_json::Result<u32> {
        Ok(crc32c::crc32c(&serde_json::to_vec(&Manifest { checksum: None, ..self.clone() })?))
    }

    /// Replaces the list in `dir`, at once and durably.
    pub fn write(&mut self, dir: &Path) -> anyhow::Result<()> {
        self.checksum = Some(self.sum()?);
        self.write_unchecked(dir)
    }

    /// The same, but it keeps its checksum: a list that is damaged, or of an earlier release, must not pass for a checked one.
    pub fn write_unchecked(&self, dir: &Path) -> anyhow::Result<()> {
        let path = dir.join(FILE);
        // The mode of a draft that an interrupted backup has left would have to be changed, which some shares refuse.
        let _ = std::fs::remove_file(dir.join(format!("{FILE}.tmp")));
        let written = FileStorage.write_secretly(&path, &serde_json::to_vec(self)?);
        written.with_context(|| format!("cannot write {}", path.display()))
    }

    /// Where the listed content of `name` is in the backup `dir`.
    pub fn locate(&self, dir: &Path, name: &str) -> PathBuf {
        let (path, entry) = (dir.join(name), &self.files[name]);
        let draft = draft_of(&path);
        let is_listed = changed(&draft)
            .is_some_and(|at| at == entry.changed[1] || sum(&draft).ok() == Some(entry.sum));
        if is_listed { draft } else { path }
    }

    /// Gives the listed drafts their names.
    pub fn settle(&self, dir: &Path) -> anyhow::Result<()> {
        for name in self.files.keys() {
            let (found, path) = (self.locate(dir, name), dir.join(name));
            if found != path {
                std::fs::rename(found, &path)
                    .with_context(|| format!("cannot replace {}", path.display()))?;
                sync(path.parent().unwrap_or(dir))?;
            }
        }
        Ok(())
    }
}
