//! The file `original`, by which a directory knows that it is a copy of itself.
//!
//! The file has its own [`Storage::birth`], which no copy of files keeps. A copy can also be put back over the directory itself.
//! A tool then skips a file that looks unchanged, or writes into the file that is there. So the mark must have changed since the
//! copy was made: a [`Marker`] replaces it for as long as the data change. A snapshot of the whole disk keeps the mark.

use super::{OpenMode, Storage, data_dir};
use rialto_base::agent::Agent;
use rialto_base::planted::{self, Bug};
use rialto_base::types::Nanos;
use rustix::fs::{FsWord, statfs};
use std::io;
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
    let _ = write_mark(storage, dir);
}

/// Makes the copy `dir` an original, with a [`branch_id`] of its own.
pub fn adopt(storage: &dyn Storage, dir: &Path) -> io::Result<()> {
    storage.write_durably(&dir.join(data_dir::ADOPTED), &text(storage.random()?))?;
    write_mark(storage, dir)
}

/// A number that tells `dir` from the directory of which it is a copy, also after it was adopted. `None`: it never was a copy.
pub fn branch_id(storage: &dyn Storage, dir: &Path) -> Option<u64> {
    copy_id(storage, dir).or_else(|| {
        let noted = storage.read(&dir.join(data_dir::ADOPTED)).ok()?;
        u64::from_str_radix(String::from_utf8_lossy(&noted).trim(), 16).ok()
    })
}

fn write_mark(storage: &dyn Storage, dir: &Path) -> io::Result<()> {
    let path = dir.join(data_dir::ORIGINAL);
    let draft = path.with_extension("tmp");
    let file = storage.open(&draft, OpenMode::Create)?;
    let mark = text(storage.birth(&draft)?);
    file.write_all_at(&mark, 0)?;
    file.backdate(u64::from(crc32c::crc32c(&mark)) % AGE_MAX_S);
    file.sync_all()?;
    storage.rename(&draft, &path)?;
    storage.sync_dir(dir)
}

fn text(birth: u64) -> Vec<u8> {
    format!("{birth:016x}\n").into()
}

/// How well a file system of this host tells a file from its copy.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum FileIdentity {
    /// A file keeps the number of its inode, and has a time of creation.
    Lasting,
    /// It has no time of creation, and numbers are used again. So a copy can look like the original.
    NumberOnly,
    /// The number may change with each mount. So the original can look like a copy.
    Changing,
}

impl FileIdentity {
    /// FAT, exFAT, FUSE, 9P, CIFS, SMB 2 and VirtualBox's shared folders. Sources: linux/magic.h, fs/vboxsf/super.c.
    const CHANGING: [FsWord; 7] =
        [0x4D44, 0x2011_BAB0, 0x6573_5546, 0x0102_1997, 0xFF53_4D42, 0xFE53_4D42, 0x786F_4256];

    /// That of the file system that has `dir`, or will have it.
    pub fn of(dir: &Path) -> FileIdentity {
        let dir = dir.ancestors().find(|dir| dir.exists()).unwrap_or(Path::new("."));
        if statfs(dir).is_ok_and(|stat| FileIdentity::CHANGING.contains(&stat.f_type)) {
            FileIdentity::Changing
        } else if dir.metadata().and_then(|meta| meta.created()).is_ok() {
            FileIdentity::Lasting
        } else {
            FileIdentity::NumberOnly
        }
    }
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
            assert!(Marker::new(files.clone(), dir).is_none(), "a copy stays one");
            adopt(&*files, dir).unwrap();
            assert!(copy_id(&*files, dir).is_none() && branch_id(&*files, dir).is_some());
        }
    }
}
