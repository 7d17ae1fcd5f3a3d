//! The file `original`, by which a directory knows that it is a copy of itself.
//!
//! The file has its own [`Storage::birth`], which no copy of files keeps. A snapshot of the whole disk does keep it.

use super::{OpenMode, Storage};
use rialto_base::planted::{self, Bug};
use std::path::Path;

const FILE: &str = "original";

/// If `dir` is a copy: a number that differs from copy to copy. A directory without the file is taken as the original.
#[doc(hidden)]
pub fn copy_id(storage: &dyn Storage, dir: &Path) -> Option<u64> {
    let path = dir.join(FILE);
    let (noted, birth) = (storage.read(&path).ok(), storage.birth(&path).ok()?);
    (noted != Some(text(birth)) && !planted::is(Bug::TrustsDisk)).then_some(birth)
}

/// Marks `dir` as the original, with a new file: an earlier copy that is written over it is then recognised too. If the disk
/// is full, the old mark stays.
#[doc(hidden)]
pub fn renew(storage: &dyn Storage, dir: &Path) {
    let draft = dir.join(FILE).with_extension("tmp");
    let _ = storage.open(&draft, OpenMode::Create).and_then(|file| {
        file.write_all_at(&text(storage.birth(&draft)?), 0)?;
        file.sync_all()?;
        storage.rename(&draft, &dir.join(FILE))?;
        storage.sync_dir(dir)
    });
}

fn text(birth: u64) -> Vec<u8> {
    format!("{birth:016x}\n").into()
}
