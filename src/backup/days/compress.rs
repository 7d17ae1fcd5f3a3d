//! A day as one file, `<day>.tar.gz`: every host can read it without rialto.
//!
//! The file gets its name only after it was read again and compared, so one that has it is whole. Layout of the
//! headers: POSIX.1-1988 (ustar), as GNU tar reads it.

use super::copy::plain_sum;
use super::{FoundDay, space};
use anyhow::{Context, ensure};
use flate2::Compression;
use flate2::read::GzDecoder;
use flate2::write::GzEncoder;
use rialto_base::types::text::counted;
use rialto_host::doctor::size;
use rialto_store::{FileStorage, PlainFile};
use std::fs::File;
use std::io::{BufReader, BufWriter, Read, Write};
use std::os::unix::fs::{MetadataExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

const BLOCK: usize = 512;
/// Files of a larger size do not fit into a header; a log segment has 4 GiB at most.
const FILE_BYTES_MAX: u64 = 1 << 33;
/// Places of a file that say how well it can be compressed, and bytes of each.
const SAMPLES: u64 = 16;
const SAMPLE_BYTES: u64 = 1 << 14;

/// A file of a day as it was read.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Part {
    /// Its name in the day's directory.
    pub name: String,
    /// Its length.
    pub bytes: u64,
    /// Checksum (CRC-32C) of its bytes.
    pub sum: u32,
}

/// Names of the files of a day, in order. A day has no directories; drafts of a crash are left out.
pub fn names(dir: &Path) -> anyhow::Result<Vec<String>> {
    let list = || format!("cannot list {}", dir.display());
    let mut names = Vec::new();
    for entry in std::fs::read_dir(dir).with_context(list)? {
        let entry = entry.with_context(list)?;
        let name = entry.file_name().to_string_lossy().into_owned();
        if entry.file_type().with_context(list)?.is_file() && !name.ends_with(".tmp") {
            names.push(name);
        }
    }
    names.sort();
    Ok(names)
}

/// Opens a file of a day. A packed segment is read as the plain one.
pub fn plain(path: &Path) -> std::io::Result<PlainFile> {
    PlainFile::open(&FileStorage, path)
}

/// Copies all of `from` into `to`; its length and checksum.
pub fn pour(from: &mut impl Read, to: &mut impl Write) -> std::io::Result<(u64, u32)> {
    let mut buffer = vec![0; 1 << 18];
    let (mut bytes, mut sum) = (0, 0);
    loop {
        let len = match from.read(&mut buffer) {
            Ok(0) => return Ok((bytes, sum)),
            Ok(len) => len,
            Err(error) if error.kind() == std::io::ErrorKind::Interrupted => continue,
            Err(error) => return Err(error),
        };
        sum = crc32c::crc32c_append(sum, &buffer[..len]);
        bytes += len as u64;
        to.write_all(&buffer[..len])?;
    }
}

/// Writes the file; says what it saved. A file that is there already is checked and kept.
pub fn compress(day: &FoundDay, to: &Path) -> anyhow::Result<String> {
    let path = to.join(format!("{}.tar.gz", day.name));
    if path.exists() {
        let parts = read(&path)?;
        ensure!(
            parts == parts_of(day)?,
            "{} is there already and is another day, or damaged: move it away",
            path.display()
        );
        return Ok(format!("{} is there already, and good", path.display()));
    }
    let draft = PathBuf::from(format!("{}.tmp", path.display()));
    // A killed run leaves one, which takes the room of the next. Most often there is none.
    let _ = std::fs::remove_file(&draft);
    let expected = expected(day)?;
    space::check(to, expected.iter().map(|(_, bytes)| bytes).sum())?;
    std::fs::create_dir_all(to).with_context(|| format!("cannot create {}", to.display()))?;
    let done = write(day, &expected, &draft).and_then(|parts| {
        ensure!(read(&draft)? == parts, "what was written is not what can be read: check the disk");
        std::fs::rename(&draft, &path).context("cannot rename it")?;
        File::open(to).and_then(|dir| dir.sync_all()).context("cannot sync the directory")?;
        Ok(parts)
    });
    if done.is_err() {
        // It may be what has filled the disk. The error that is told comes first.
        let _ = std::fs::remove_file(&draft);
    }
    let parts = done.with_context(|| format!("cannot write {}", path.display()))?;
    let before = parts.iter().map(|part| part.bytes).sum();
    let after = path.metadata().map_or(0, |meta| meta.len());
    let count = counted(parts.len() as u64, "file");
    Ok(format!("{} holds {count}, {} instead of {}", path.display(), size(after), size(before)))
}

/// The files as they are now.
fn parts_of(day: &FoundDay) -> anyhow::Result<Vec<Part>> {
    let part = |name: String| {
        let (bytes, sum) = plain_sum(&day.dir.join(&name))?;
        Ok(Part { name, bytes, sum })
    };
    names(&day.dir)?.into_iter().map(part).collect()
}

/// The names of the files, and about how much each of them will take. Samples come from all of a file: the exchange
/// allocates whole segments, and most of a log's last one may be empty.
pub fn expected(day: &FoundDay) -> anyhow::Result<Vec<(String, u64)>> {
    let of = |name: String| {
        let path = day.dir.join(&name);
        let sample = || {
            let mut file = plain(&path)?;
            let (bytes, mut sample) = (file.size(), [0; SAMPLE_BYTES as usize]);
            let mut out = GzEncoder::new(Vec::new(), Compression::fast());
            let (mut at, mut read) = (0, 0);
            while at < bytes {
                let len = file.read_at(&mut sample, at)?;
                out.write_all(&sample[..len])?;
                read += len as u64;
                at += (bytes / SAMPLES).max(SAMPLE_BYTES);
            }
            std::io::Result::Ok((bytes, read, out.finish()?.len() as u64))
        };
        let (bytes, read, packed) =
            sample().with_context(|| format!("cannot read {}", path.display()))?;
        // A file that fits into a header has less than 2^33 bytes.
        Ok((name, bytes.min(FILE_BYTES_MAX) * packed / read.max(1)))
    };
    names(&day.dir)?.into_iter().map(of).collect()
}

fn write(day: &FoundDay, expected: &[(String, u64)], draft: &Path) -> anyhow::Result<Vec<Part>> {
    // The logs hold tokens of sessions.
    let file = File::options().write(true).create(true).truncate(true).mode(0o600).open(draft)?;
    let mut out = GzEncoder::new(BufWriter::new(file), Compression::fast());
    let mut parts = Vec::new();
    for (name, bytes) in expected {
        // The exchange may have written there meanwhile.
        space::check(draft, *bytes)?;
        let path = day.dir.join(name);
        let read = || format!("cannot read {}", path.display());
        let mut from = plain(&path).with_context(read)?;
        let meta = path.metadata().with_context(read)?;
        out.write_all(&header(&format!("{}/{name}", day.name), from.size(), &meta)?)?;
        let (bytes, sum) = pour(&mut from, &mut out)?;
        ensure!(bytes == from.size(), "{} has changed while it was read", path.display());
        out.write_all(&vec![0; padding(bytes)])?;
        parts.push(Part { name: name.clone(), bytes, sum });
    }
    out.write_all(&[0; 2 * BLOCK])?;
    let file = out.finish()?.into_inner().map_err(|error| error.into_error())?;
    file.sync_all()?;
    Ok(parts)
}

/// Bytes up to the next block.
fn padding(bytes: u64) -> usize {
    (BLOCK - (bytes % BLOCK as u64) as usize) % BLOCK
}

fn header(name: &str, bytes: u64, meta: &std::fs::Metadata) -> anyhow::Result<[u8; BLOCK]> {
    ensure!(name.len() < 100 && bytes < FILE_BYTES_MAX, "{name} does not fit into a tar file");
    let mut header = [0; BLOCK];
    let mut put =
        |at: usize, text: &str| header[at..at + text.len()].copy_from_slice(text.as_bytes());
    put(0, name);
    put(100, &format!("{:07o}", meta.mode() & 0o777));
    // Whoever restores it is the owner.
    put(108, "0000000");
    put(116, "0000000");
    put(124, &format!("{bytes:011o}"));
    put(136, &format!("{:011o}", meta.mtime().clamp(0, (1 << 33) - 1)));
    put(148, "        ");
    put(156, "0");
    put(257, "ustar");
    put(263, "00");
    let sum: u32 = header.iter().map(|byte| u32::from(*byte)).sum();
    header[148..156].copy_from_slice(format!("{sum:06o}\0 ").as_bytes());
    Ok(header)
}

/// What such a file holds. Cost: reads all of it.
fn read(path: &Path) -> anyhow::Result<Vec<Part>> {
    super::copy::forget_copy(path);
    let damaged = || format!("{} is damaged", path.display());
    let file = File::open(path).with_context(|| format!("cannot read {}", path.display()))?;
    let mut from = GzDecoder::new(BufReader::new(file));
    let mut parts = Vec::new();
    loop {
        let mut header = [0; BLOCK];
        from.read_exact(&mut header).with_context(damaged)?;
        if header == [0; BLOCK] {
            // The end has the checksum of the whole.
            pour(&mut from, &mut std::io::sink()).with_context(damaged)?;
            return Ok(parts);
        }
        let text = |from: usize, to: usize| {
            let field = header[from..to].split(|byte| *byte == 0).next().unwrap_or_default();
            String::from_utf8_lossy(field).into_owned()
        };
        let bytes = u64::from_str_radix(&text(124, 136), 8).with_context(damaged)?;
        let (read, sum) = pour(&mut (&mut from).take(bytes), &mut std::io::sink())?;
        ensure!(read == bytes, damaged());
        from.read_exact(&mut vec![0; padding(bytes)]).with_context(damaged)?;
        let name = text(0, 100);
        let name = name.split_once('/').map_or(name.clone(), |(_, name)| name.to_string());
        parts.push(Part { name, bytes, sum });
    }
}
