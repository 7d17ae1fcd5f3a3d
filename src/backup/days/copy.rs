//! A copy of a day in another place, equal to the last byte. Its segments are plain, so that any program can read them.
//!
//! Until all of it is there and compared, the copy is called `<day>.partial`, which no exchange takes for a day.

use super::FoundDay;
use super::compress::{names, plain, pour};
use super::space;
use anyhow::{Context, ensure};
use rialto_base::types::text::counted;
use rialto_host::doctor::size;
use rialto_store::{FileStorage, OpenMode, Storage};
use std::fs::{DirBuilder, File};
use std::io::{ErrorKind, Read, sink};
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

/// Copies what is missing, and compares everything. Cost: reads the day twice and the copy once.
pub fn copy(day: &FoundDay, to: &Path) -> anyhow::Result<String> {
    let target = to.join(&day.name);
    if target.exists() {
        ensure!(!is_same(&target, &day.dir), "{} is the day itself", target.display());
        for name in names(&day.dir)? {
            forget_copy(&target.join(&name));
            let equal = plain_sum(&target.join(&name))? == plain_sum(&day.dir.join(&name))?;
            ensure!(equal, "{} differs from the original", target.join(&name).display());
        }
        return Ok(format!("{} is there already, and equal", target.display()));
    }
    let partial = to.join(format!("{}.partial", day.name));
    space::check(to, missing_bytes(&day.dir, &partial)?)?;
    // The logs hold tokens of sessions: for owner and group, as the exchange has them.
    let made = DirBuilder::new().recursive(true).mode(0o750).create(&partial);
    made.with_context(|| format!("cannot create {}", partial.display()))?;
    let (mut count, mut kept, mut bytes) = (0, 0, 0);
    for name in names(&day.dir)? {
        let (from, into) = (day.dir.join(&name), partial.join(&name));
        let expected = plain_sum(&from)?;
        // One that has its name was complete: it is compared, not trusted.
        if into.exists() && sum_on_disk(&into)? == expected {
            kept += 1;
        } else {
            // The exchange may have written there meanwhile. What an interrupted copy has left is written over.
            space::check(to, expected.0.saturating_sub(len(&draft_of(&into))))?;
            copy_file(&from, &into)?;
            let copied = sum_on_disk(&into)?;
            ensure!(
                copied == expected,
                "{} is not what was written: check the disk",
                into.display()
            );
        }
        (count, bytes) = (count + 1, bytes + expected.0);
    }
    // Another venue's day of this name may have been copied here in part.
    for name in names(&partial)?.iter().filter(|name| !day.dir.join(name).exists()) {
        let foreign = partial.join(name);
        std::fs::remove_file(&foreign)
            .with_context(|| format!("cannot remove {}", foreign.display()))?;
    }
    sync(&partial)?;
    std::fs::rename(&partial, &target)
        .with_context(|| format!("cannot rename {}", partial.display()))?;
    sync(to)?;
    let before = if kept > 0 { format!(" ({kept} were there)") } else { String::new() };
    let files = counted(count, "file");
    Ok(format!("copied and compared {files}{before}, {} in {}", size(bytes), target.display()))
}

/// What a copy will take beside what an interrupted one has left.
fn missing_bytes(from: &Path, partial: &Path) -> anyhow::Result<u64> {
    let mut missing = 0_u64;
    for name in names(from)? {
        let (bytes, copied) = (len(&from.join(&name)), len(&partial.join(&name)));
        if bytes != copied {
            missing += bytes;
        }
        // It is written again from its begin.
        missing = missing.saturating_sub(len(&draft_of(&partial.join(&name))));
    }
    Ok(missing)
}

/// Bytes of a file, when it is plain; 0 when it is not there.
fn len(path: &Path) -> u64 {
    plain(path).map_or(0, |file| file.size())
}

/// What a file is called until all of it is there.
fn draft_of(file: &Path) -> PathBuf {
    let mut draft = file.as_os_str().to_owned();
    draft.push(".tmp");
    draft.into()
}

/// Length and checksum of a file.
pub fn sum(path: &Path) -> anyhow::Result<(u64, u32)> {
    let read = File::open(path).and_then(|mut file| pour(&mut file, &mut sink()));
    read.with_context(|| format!("cannot read {}", path.display()))
}

/// The same, read from the disk and not from the kernel's copy in memory. Only that shows what a write has left.
pub fn sum_on_disk(path: &Path) -> anyhow::Result<(u64, u32)> {
    const BLOCK: usize = 4_096;
    const BUFFER: usize = 1 << 20;
    let direct = || {
        let mut file = File::options().read(true).custom_flags(libc::O_DIRECT).open(path)?;
        let mut buffer = vec![0; BUFFER + BLOCK];
        let aligned = buffer.as_ptr().align_offset(BLOCK);
        let (buffer, mut bytes, mut sum) = (&mut buffer[aligned..][..BUFFER], 0, 0);
        loop {
            let len = file.read(buffer)?;
            (bytes, sum) = (bytes + len as u64, crc32c::crc32c_append(sum, &buffer[..len]));
            if len == 0 || bytes >= file.metadata()?.len() {
                return std::io::Result::Ok((bytes, sum));
            }
        }
    };
    match direct() {
        // The file system has no direct reads.
        Err(error) if error.kind() == ErrorKind::InvalidInput => {
            forget_copy(path);
            sum(path)
        }
        read => read.with_context(|| format!("cannot read {}", path.display())),
    }
}

/// Asks the kernel to drop its copy of a file that was synced, so that the next read comes from the disk.
pub fn forget_copy(path: &Path) {
    // The read that follows reports a file that cannot be opened.
    FileStorage.open(path, OpenMode::Read).iter().for_each(|file| file.forget_copy(0, 0));
}

/// The same as [`sum`], of the plain form of a segment.
pub fn plain_sum(path: &Path) -> anyhow::Result<(u64, u32)> {
    let read = plain(path).and_then(|mut file| pour(&mut file, &mut sink()));
    read.with_context(|| format!("cannot read {}", path.display()))
}

fn copy_file(from: &Path, into: &Path) -> anyhow::Result<()> {
    let draft = draft_of(into);
    let copy = || {
        let mut file = File::create(&draft)?;
        file.set_permissions(from.metadata()?.permissions())?;
        pour(&mut plain(from)?, &mut file)?;
        file.sync_all()?;
        std::fs::rename(&draft, into)
    };
    copy().with_context(|| {
        format!("cannot copy to {}; run it again, and it continues there", into.display())
    })
}

/// Makes the names in `dir` durable.
pub fn sync(dir: &Path) -> anyhow::Result<()> {
    let synced = File::open(dir).and_then(|dir| dir.sync_all());
    synced.with_context(|| format!("cannot sync {}", dir.display()))
}

fn is_same(a: &Path, b: &Path) -> bool {
    a.canonicalize().ok().zip(b.canonicalize().ok()).is_some_and(|(a, b)| a == b)
}
