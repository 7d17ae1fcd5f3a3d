//! A backup as its list names it, for reading: other files are not there, and a draft has the name that it will get.
//!
//! So a new state can be judged with the readers of a start, while the old one is still complete.

use rialto_store::{FileStorage, FileSystem, OpenMode, Storage, StorageFile};
use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

/// For the path of each file, where its content lies. Everything that would write fails.
#[derive(Debug)]
pub(super) struct Listed(pub BTreeMap<PathBuf, PathBuf>);

impl Listed {
    fn content(&self, path: &Path) -> io::Result<&Path> {
        self.0.get(path).map(PathBuf::as_path).ok_or(ErrorKind::NotFound.into())
    }

    /// The paths below `dir`, without `dir` itself.
    fn below<'a>(&'a self, dir: &'a Path) -> impl Iterator<Item = &'a Path> {
        let from_dir = self.0.range(dir.to_path_buf()..);
        from_dir.map_while(move |(path, _)| path.strip_prefix(dir).ok())
    }
}

fn refused<T>() -> io::Result<T> {
    Err(ErrorKind::ReadOnlyFilesystem.into())
}

impl Storage for Listed {
    fn open(&self, path: &Path, mode: OpenMode) -> io::Result<Box<dyn StorageFile>> {
        if mode == OpenMode::Read { FileStorage.open(self.content(path)?, mode) } else { refused() }
    }

    fn exists(&self, path: &Path) -> bool {
        self.below(path).next().is_some()
    }

    fn is_dir(&self, path: &Path) -> bool {
        self.exists(path) && self.content(path).is_err()
    }

    fn len(&self, path: &Path) -> io::Result<u64> {
        FileStorage.len(self.content(path)?)
    }

    fn owner(&self, path: &Path) -> io::Result<u32> {
        FileStorage.owner(self.content(path).unwrap_or(path))
    }

    fn list(&self, dir: &Path) -> io::Result<Vec<OsString>> {
        let names = BTreeSet::from_iter(self.below(dir).filter_map(|path| path.iter().next()));
        Ok(names.into_iter().map(OsString::from).collect())
    }

    fn canonicalize(&self, path: &Path) -> io::Result<PathBuf> {
        self.exists(path).then(|| path.into()).ok_or(ErrorKind::NotFound.into())
    }

    fn file_system(&self, dir: &Path) -> io::Result<FileSystem> {
        FileStorage.file_system(dir)
    }

    fn create_dir_all(&self, _: &Path) -> io::Result<()> {
        refused()
    }

    fn create_private_dir(&self, _: &Path) -> io::Result<()> {
        refused()
    }

    fn remove_dir(&self, _: &Path) -> io::Result<()> {
        refused()
    }

    fn unlink(&self, _: &Path) -> io::Result<()> {
        refused()
    }

    fn rename(&self, _: &Path, _: &Path) -> io::Result<()> {
        refused()
    }

    fn sync_dir(&self, _: &Path) -> io::Result<()> {
        refused()
    }

    fn boot(&self) -> u64 {
        FileStorage.boot()
    }

    fn random(&self) -> io::Result<u64> {
        FileStorage.random()
    }

    fn user(&self) -> u32 {
        FileStorage.user()
    }

    fn pid(&self) -> u32 {
        FileStorage.pid()
    }

    fn is_alive(&self, pid: u32) -> bool {
        FileStorage.is_alive(pid)
    }
}
