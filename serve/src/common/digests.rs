//! The list of digests in a directory of a day's files, and reading that checks against it.
//!
//! `sha256sum -c` reads the list. Its comments have each file's size, and then a CRC-32C for each 16 KiB, so a reader
//! checks just what it reads. Whoever finds damage leaves a mark in the directory, and the service that has made the files
//! makes them again. Releases before 0.4.0 wrote no list. Everything here blocks.

use crate::common::whole_file::{self, Readers, Survives};
use axum::body::Bytes;
use rialto_base::types::{Nanos, hex};
use sha2::{Digest, Sha256};
use std::fs::File;
use std::io::{self, BufRead, BufReader, ErrorKind, Read};
use std::ops::Range;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, UNIX_EPOCH};

/// Name of the list.
pub const LIST: &str = "SHA256SUMS";
/// The mark of damage. It says what was found.
const DAMAGED: &str = "damaged";
/// Its time says when all files were read and found good.
pub const CHECKED: &str = "checked";
/// How each error about damage ends. Libraries pass on only an error's text.
pub const MADE_AGAIN: &str =
    "It is made again if the day's logs are still there, or else the operator has to restore it";
/// After this time the next start has them read again.
const HOLDS: Duration = Duration::from_secs(30 * 86_400);
/// Bytes of a file for each checksum.
const BLOCK: u64 = 16 << 10;
/// Bytes of a checksum in the list: `#`, eight hex digits, and the end of the line.
const LINE: u64 = 10;
/// Bytes that are read at once where all of a file is wanted.
const PIECE: u64 = 64 * BLOCK;

fn line(block: &[u8]) -> String {
    format!("#{:08x}\n", crc32c::crc32c(block))
}

/// Writes the list of those of the files `names` that `dir` has, and returns when the disk has it. A draft `NAME.tmp` is
/// listed as `NAME`. Cost: reads them.
pub fn write(dir: &Path, names: &[&str]) -> io::Result<()> {
    let (mut digests, mut sizes, mut lines) = (String::new(), String::new(), String::new());
    for name in names.iter().filter(|name| dir.join(name).exists()) {
        let file = File::open(dir.join(name))?;
        let (mut digest, bytes, mut piece) = (Sha256::new(), file.metadata()?.len(), Vec::new());
        while (&file).take(PIECE).read_to_end(&mut piece)? > 0 {
            digest.update(&piece);
            lines.extend(piece.chunks(BLOCK as usize).map(line));
            piece.clear();
        }
        let name = name.trim_end_matches(".tmp");
        digests += &format!("{}  {name}\n", hex(&digest.finalize()));
        sizes += &format!("# {name} {bytes}\n");
    }
    let list = digests + &sizes + &lines;
    whole_file::write(&dir.join(LIST), list.as_bytes(), Readers::All, Survives::PowerCut)
}

/// Removes the list and the marks, before files are made again in their directory.
pub fn forget(dir: &Path) -> io::Result<()> {
    [LIST, CHECKED, DAMAGED].iter().try_for_each(|name| {
        match std::fs::remove_file(dir.join(name)) {
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
            done => done,
        }
    })
}

/// An open list.
struct List {
    file: File,
    files: Vec<Listed>,
}

#[derive(Default)]
struct Listed {
    name: String,
    digest: String,
    size: u64,
    /// Where its checksums begin in the list.
    first: u64,
}

impl List {
    /// `None` = there is none. Reads only its head.
    fn open(dir: &Path) -> io::Result<Option<List>> {
        let file = match File::open(dir.join(LIST)) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
            file => file?,
        };
        let (mut at, mut files) = (0, Vec::<Listed>::new());
        for line in BufReader::new(&file).split(b'\n') {
            let line = line?;
            match String::from_utf8_lossy(&line).split(' ').collect::<Vec<_>>()[..] {
                ["#", name, size] => files
                    .iter_mut()
                    .filter(|of| of.name == name)
                    .for_each(|of| of.size = size.parse().unwrap_or(0)),
                [digest, "", name] => files.push(Listed {
                    name: name.into(),
                    digest: digest.into(),
                    ..Listed::default()
                }),
                _ => break,
            }
            at += line.len() as u64 + 1;
        }
        for of in &mut files {
            (of.first, at) = (at, at + of.size.div_ceil(BLOCK) * LINE);
        }
        Ok(Some(List { file, files }))
    }
}

/// Leaves the mark, and returns the error for the reader.
fn damaged(path: &Path, why: &str) -> io::Error {
    let text = format!("{} is damaged: {why}. {MADE_AGAIN}", path.display());
    // A reader may lack the right to write. The next start of the services finds the damage too.
    let _ = std::fs::write(path.with_file_name(DAMAGED), format!("{text}\n"));
    io::Error::new(ErrorKind::InvalidData, text)
}

/// True when `error` says that a file differs from its list.
pub fn is_damage(error: &io::Error) -> bool {
    error.kind() == ErrorKind::InvalidData
}

/// An open file that gives no byte which differs from its list. A copy shares it.
#[derive(Clone, Debug)]
pub struct Checked(Arc<Opened>);

#[derive(Debug)]
struct Opened {
    path: PathBuf,
    file: File,
    about: std::fs::Metadata,
    /// The list, and where the file's checksums begin in it.
    list: Option<(File, u64)>,
}

impl Checked {
    /// Checks its size and its first block. Without a list, a CSV file must at least end with a whole line. `NotFound` only
    /// for a file that is not listed.
    pub fn open(path: &Path) -> io::Result<Checked> {
        let list = List::open(path.parent().unwrap_or(path))?;
        let listed = list
            .iter()
            .flat_map(|list| &list.files)
            .find(|of| path.ends_with(&of.name))
            .map(|of| (of.size, of.first));
        let file = File::open(path).map_err(|error| match error.kind() {
            ErrorKind::NotFound if listed.is_some() => damaged(path, "it is missing"),
            _ => error,
        })?;
        let (about, mut end) = (file.metadata()?, [0]);
        let size = about.len();
        let list = match list {
            Some(list) => match listed {
                Some((listed, first)) if listed == size => Some((list.file, first)),
                Some((listed, _)) => {
                    return Err(damaged(path, &format!("it has {size} bytes, not {listed}")));
                }
                None => return Err(damaged(path, &format!("{LIST} lacks it"))),
            },
            None if path.extension().is_some_and(|end| end == "csv")
                && (file.read_at(&mut end, size.saturating_sub(1))? == 0 || end != *b"\n") =>
            {
                return Err(damaged(path, "its last line is cut"));
            }
            None => None,
        };
        let checked = Checked(Arc::new(Opened { path: path.into(), file, about, list }));
        checked.bytes(0..size.min(1)).map(|_| checked)
    }

    /// Size and times, as they were when it was opened.
    pub fn about(&self) -> &std::fs::Metadata {
        &self.0.about
    }

    /// Reads the blocks that have these bytes.
    pub fn bytes(&self, range: Range<u64>) -> io::Result<Bytes> {
        let Opened { path, file, about, list } = &*self.0;
        if range.start > range.end || range.end > about.len() {
            return Err(ErrorKind::UnexpectedEof.into());
        }
        let (from, to) =
            (range.start / BLOCK * BLOCK, range.end.next_multiple_of(BLOCK).min(about.len()));
        let read = |file: &File, at: u64, length: u64| {
            let mut bytes = vec![0; length as usize];
            file.read_exact_at(&mut bytes, at)
                .map(|()| bytes)
                .map_err(|error| damaged(path, &error.to_string()))
        };
        let bytes = read(file, from, to - from)?;
        if let Some((list, first)) = list {
            let lines =
                read(list, first + from / BLOCK * LINE, (to - from).div_ceil(BLOCK) * LINE)?;
            if !bytes
                .chunks(BLOCK as usize)
                .map(line)
                .map(String::into_bytes)
                .eq(lines.chunks(LINE as usize))
            {
                return Err(damaged(path, &format!("its bytes {from} to {to} differ from {LIST}")));
            }
        }
        Ok(Bytes::from(bytes).slice((range.start - from) as usize..(range.end - from) as usize))
    }

    /// Reads from the byte `at` to the end.
    pub fn reader(&self, at: u64) -> Reader {
        Reader { file: self.clone(), at, buffer: Bytes::new() }
    }
}

/// See [`Checked::reader`].
pub struct Reader {
    file: Checked,
    /// Behind the buffer.
    at: u64,
    buffer: Bytes,
}

impl Read for Reader {
    fn read(&mut self, to: &mut [u8]) -> io::Result<usize> {
        if self.buffer.is_empty() {
            let end =
                (self.at + to.len() as u64).next_multiple_of(BLOCK).min(self.file.about().len());
            (self.buffer, self.at) = (self.file.bytes(self.at..end)?, end);
        }
        let taken = self.buffer.split_to(to.len().min(self.buffer.len()));
        to[..taken.len()].copy_from_slice(&taken);
        Ok(taken.len())
    }
}

/// All of a small file.
pub fn read(path: &Path) -> io::Result<Bytes> {
    Checked::open(path).and_then(|file| file.bytes(0..file.about().len()))
}

fn listed(dir: &Path) -> io::Result<Vec<Listed>> {
    Ok(List::open(dir)?.map(|list| list.files).unwrap_or_default())
}

/// True when a reader has found damage in `dir`.
pub fn is_marked(dir: &Path) -> bool {
    dir.join(DAMAGED).exists()
}

/// True when there is no mark, and the files `names` and all listed ones can be opened. Cost: a block of each.
pub fn is_whole(dir: &Path, names: &[&str]) -> bool {
    let opens = |name: &str| Checked::open(&dir.join(name)).is_ok();
    !is_marked(dir)
        && names.iter().all(|name| opens(name))
        && listed(dir).is_ok_and(|all| all.iter().all(|of| opens(&of.name)))
}

/// Whether [`check`] has found the files good, and neither they nor the file `also` were written since. `now`: of the wall clock.
pub fn is_checked(dir: &Path, also: &str, now: Nanos) -> bool {
    let changed = |name: &str| dir.join(name).metadata().and_then(|of| of.modified()).ok();
    let (Some(checked), Ok(names)) = (changed(CHECKED), listed(dir)) else { return false };
    // Below 0 a clock was wrong.
    let age = (UNIX_EPOCH + Duration::from_nanos(now.0)).duration_since(checked);
    age.is_ok_and(|age| age < HOLDS)
        && !names.is_empty()
        && names
            .iter()
            .map(|of| of.name.as_str())
            .chain([LIST, also])
            .all(|name| changed(name) <= Some(checked))
}

/// Reads all listed files, and asks `goes_on` after each MiB; false = it said no.
pub fn check(dir: &Path, mut goes_on: impl FnMut() -> bool) -> io::Result<bool> {
    for of in listed(dir)? {
        let (file, mut digest) = (Checked::open(&dir.join(&of.name))?, Sha256::new());
        for at in (0..of.size).step_by(PIECE as usize) {
            digest.update(file.bytes(at..of.size.min(at + PIECE))?);
            if !goes_on() {
                return Ok(false);
            }
        }
        if hex(&digest.finalize()) != of.digest {
            return Err(damaged(
                &dir.join(LIST),
                &format!("it has another digest for {}", of.name),
            ));
        }
    }
    Ok(true)
}

/// For [`is_checked`]. If it cannot be noted, the next start reads the files again.
pub fn note_checked(dir: &Path) {
    let _ = std::fs::write(dir.join(CHECKED), "the files were read and are good\n");
}

#[cfg(test)]
mod tests {
    use super::*;

    fn listed_files() -> (tempfile::TempDir, Vec<u8>) {
        let dir = tempfile::tempdir().unwrap();
        let long = Vec::from_iter((0..3 * BLOCK + 5).map(|n| (n % 251) as u8));
        for (name, bytes) in [("empty", &[][..]), ("short", b"abc"), ("long", &long)] {
            std::fs::write(dir.path().join(name), bytes).unwrap();
        }
        write(dir.path(), &["empty", "short", "long"]).unwrap();
        (dir, long)
    }

    #[test]
    fn sha256sum_reads_the_list_and_each_part_comes_as_it_is() {
        let (dir, long) = listed_files();
        let said = std::process::Command::new("sha256sum")
            .args(["--strict", "-c", LIST])
            .current_dir(&dir)
            .output();
        assert_eq!(
            String::from_utf8(said.unwrap().stdout).unwrap(),
            "empty: OK\nshort: OK\nlong: OK\n"
        );
        let file = Checked::open(&dir.path().join("long")).unwrap();
        for at in [0, 1, BLOCK - 1, BLOCK, 3 * BLOCK + 5] {
            let mut rest = Vec::new();
            file.reader(at).read_to_end(&mut rest).unwrap();
            assert!(rest == long[at as usize..], "{at}");
        }
        assert!(is_whole(dir.path(), &[]) && check(dir.path(), || true).unwrap());
    }

    #[test]
    fn a_changed_bit_is_never_read_and_leaves_a_mark() {
        let (dir, mut long) = listed_files();
        long[2 * BLOCK as usize + 7] ^= 4;
        std::fs::write(dir.path().join("long"), long).unwrap();
        let file = Checked::open(&dir.path().join("long")).unwrap();
        assert!(file.bytes(0..2 * BLOCK).is_ok() && is_whole(dir.path(), &[]));
        assert!(
            is_damage(&file.bytes(BLOCK..2 * BLOCK + 1).unwrap_err()) && !is_whole(dir.path(), &[])
        );
        assert!(check(dir.path(), || true).is_err());
    }

    #[test]
    fn a_file_or_a_list_that_is_cut_or_lost_is_damage() {
        for (name, length) in
            [("short", Some(2)), ("short", None), (LIST, Some(0)), (LIST, Some(250))]
        {
            let (dir, _) = listed_files();
            let path = dir.path().join(name);
            match length {
                Some(length) => {
                    File::options().write(true).open(path).unwrap().set_len(length).unwrap()
                }
                None => std::fs::remove_file(path).unwrap(),
            }
            assert!(is_damage(&read(&dir.path().join("short")).unwrap_err()), "{name} {length:?}");
            assert_eq!(read(&dir.path().join("other")).unwrap_err().kind(), ErrorKind::NotFound);
        }
    }
}
