//! The file `original`, by which a directory knows that it is a copy of itself.
//!
//! The file has its own [`Storage::birth`], which no copy of files keeps. A copy can also be put back over the directory itself.
//! A tool then skips a file that looks unchanged, or writes into the file that is there. So the mark must have changed since the
//! copy was made: a [`Marker`] replaces it for as long as the data change. A snapshot of the whole disk keeps the mark.

use super::{OpenMode, Storage, data_dir};
use rialto_base::agent::Agent;
use rialto_base::planted::{self, Bug};
use rialto_base::types::Nanos;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// rsync skips a file of the same length and the same whole second. So each mark is dated back by a time of its own, up to this
/// many seconds. Its length is fixed: 0.4.0 takes any other content for a copy.
const AGE_MAX_S: u64 = 86_400;

/// Time between two marks of a directory whose data change, ns. Each costs two syncs.
pub const RENEW_NS: u64 = 250_000_000;

/// If `dir` is a copy: a number that differs from copy to copy. A directory without the file is taken as the original.
pub fn copy_id(storage: &dyn Storage, dir: &Path) -> Option<u64> {
    let path = dir.join(data_dir::ORIGINAL);
    loop {
        let (birth, noted) = (storage.birth(&path).ok()?, storage.read(&path).ok());
        if noted == Some(text(birth)) || planted::is(Bug::TrustsDisk) {
            return None;
        }
        // The marker of a running venue may have replaced the file in between.
        if storage.birth(&path).ok()? == birth {
            return Some(birth);
        }
    }
}

/// Marks `dir` as the original, with a new file: an earlier copy that is written over it is then recognised too. If the disk
/// is full, the old mark stays.
pub fn renew(storage: &dyn Storage, dir: &Path) {
    let (path, draft) =
        (dir.join(data_dir::ORIGINAL), dir.join(data_dir::ORIGINAL).with_extension("tmp"));
    let _ = storage.open(&draft, OpenMode::Create).and_then(|file| {
        let mark = text(storage.birth(&draft)?);
        file.write_all_at(&mark, 0)?;
        file.backdate(u64::from(crc32c::crc32c(&mark)) % AGE_MAX_S);
        file.sync_all()?;
        storage.rename(&draft, &path)?;
        storage.sync_dir(dir)
    });
}

/// Marks `dir` as a copy, because the directory above it is one. Err: the disk does not take the file.
pub fn mark_as_copy(storage: &dyn Storage, dir: &Path) -> std::io::Result<()> {
    storage.write_durably(&dir.join(data_dir::ORIGINAL), b"copy\n")
}

fn text(birth: u64) -> Vec<u8> {
    format!("{birth:016x}\n").into()
}

/// Renews the mark of a directory every [`RENEW_NS`]. It waits for the disk, so it needs a thread of its own.
pub struct Marker {
    storage: Arc<dyn Storage>,
    dir: PathBuf,
    renewed: Option<Nanos>,
}

impl Marker {
    /// The marker of `dir`. `None` if that is a copy, which it must stay.
    pub fn new(storage: Arc<dyn Storage>, dir: &Path) -> Option<Marker> {
        let is_original = copy_id(&*storage, dir).is_none();
        is_original.then(|| Marker { storage, dir: dir.into(), renewed: None })
    }
}

impl Agent for Marker {
    fn name(&self) -> &'static str {
        "marker"
    }

    fn duty_cycle(&mut self, now: Nanos) -> usize {
        let is_due = self.renewed.is_none_or(|at| now.0.abs_diff(at.0) >= RENEW_NS);
        if is_due && !planted::is(Bug::MarkStandsStill) {
            self.renewed = Some(now);
            renew(&*self.storage, &self.dir);
        }
        // No work follows from a mark, so the thread may sleep at once.
        0
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::fs;
    use std::os::unix::fs::MetadataExt;

    #[test]
    fn a_mark_that_is_put_back_is_recognised_whichever_way_it_comes() {
        type PutBack = fn(&Path, &[u8], &fs::Metadata);
        let in_place: PutBack = |path, old, _| fs::write(path, old).unwrap();
        let unless_it_looks_the_same: PutBack = |path, old, was| {
            let is = path.metadata().unwrap();
            if (is.len(), is.mtime()) != (was.len(), was.mtime()) {
                fs::write(path.with_extension("rsync"), old).unwrap();
                fs::rename(path.with_extension("rsync"), path).unwrap();
            }
        };
        for put_back in [in_place, unless_it_looks_the_same] {
            let (dir, files) = (tempfile::tempdir().unwrap(), crate::files());
            let (dir, path) = (dir.path(), dir.path().join(data_dir::ORIGINAL));
            let mut marker = Marker::new(files.clone(), dir).unwrap();
            marker.duty_cycle(Nanos(1));
            let (old, was) = (fs::read(&path).unwrap(), path.metadata().unwrap());
            // Some file systems know no time of birth, and would use this inode again.
            let _held = fs::File::open(&path).unwrap();
            marker.duty_cycle(Nanos(RENEW_NS));
            assert_eq!(fs::read(&path).unwrap(), old, "not due yet");
            marker.duty_cycle(Nanos(1 + RENEW_NS));
            assert_eq!(copy_id(&*files, dir), None);
            put_back(&path, &old, &was);
            assert!(copy_id(&*files, dir).is_some());
            assert!(Marker::new(files, dir).is_none(), "a copy stays one");
        }
    }
}
