//! Numbered records in a file that only grows: the reports of a login, and what a FIX session has sent.
//!
//! A client that is slow or away costs no memory: it has only a number in a spool. Each record is its length (2 bytes), a
//! checksum (4) and its bytes. The file is synced only on request. Whoever opens it gets the records up to the first damaged one.
//! Must not know what a record means.

mod mapped;

use crate::common::whole_file::{Draft, Readers, Survives};
use mapped::Mapped;
use std::fs::{DirBuilder, File};
use std::io::{self, BufReader, Read};
use std::os::unix::fs::{DirBuilderExt, FileExt};
use std::path::{Path, PathBuf};

/// Records that are written, and read, at once.
const BLOCK_RECORDS: usize = 128;
const HEAD_BYTES: usize = 6;

/// Records that stand side by side in the file.
#[derive(Default)]
struct Block {
    /// Records before it.
    before: u64,
    offset: u64,
    bytes: Vec<u8>,
    /// Where each record ends in `bytes`.
    ends: Vec<usize>,
}

impl Block {
    fn has(&self, number: u64) -> bool {
        number > self.before && number - self.before <= self.ends.len() as u64
    }

    fn record(&self, number: u64) -> &[u8] {
        let index = (number - self.before - 1) as usize;
        let start = index.checked_sub(1).map_or(0, |earlier| self.ends[earlier]);
        &self.bytes[start + HEAD_BYTES..self.ends[index]]
    }

    fn push(&mut self, record: &[u8]) {
        let length = u16::try_from(record.len()).expect("a record has less than 64 KiB");
        self.bytes.extend(length.to_le_bytes());
        self.bytes.extend(checksum(record).to_le_bytes());
        self.bytes.extend(record);
        self.ends.push(self.bytes.len());
    }
}

/// Not 0 for no bytes: a power cut can leave zeros in a file.
fn checksum(record: &[u8]) -> u32 {
    !crc32c::crc32c(record)
}

/// Reads the next record into `record`. False at the end, and for one that is cut or damaged.
fn read_record(from: &mut impl Read, record: &mut Vec<u8>) -> bool {
    let mut head = [0; HEAD_BYTES];
    if from.read_exact(&mut head).is_err() {
        return false;
    }
    let [low, high, sum @ ..] = head;
    record.resize(u16::from_le_bytes([low, high]).into(), 0);
    from.read_exact(record).is_ok() && checksum(record).to_le_bytes() == sum
}

/// Opens a file and cuts it to `bytes`. Creates the file and its directory if they are missing.
fn open_cut(path: &Path, bytes: u64) -> io::Result<File> {
    create_directory_of(path)?;
    let file = File::options().read(true).write(true).create(true).truncate(false).open(path)?;
    file.set_len(bytes).map(|()| file)
}

fn create_directory_of(path: &Path) -> io::Result<()> {
    DirBuilder::new().recursive(true).mode(0o700).create(path.parent().unwrap_or(Path::new(".")))
}

/// Gives `each` the records of a file, at most `most`, and changes nothing. A missing file has none.
pub fn scan(path: &Path, most: u64, mut each: impl FnMut(&[u8])) {
    let Ok(file) = File::open(path) else { return };
    let (mut file, mut record) = (BufReader::with_capacity(1 << 16, file), Vec::new());
    for _ in 0..most {
        if !read_record(&mut file, &mut record) {
            break;
        }
        each(&record);
    }
}

/// See the module's head. Numbers begin at 1.
pub struct Spool {
    path: PathBuf,
    /// Opened and cut at the first write.
    file: Option<File>,
    /// It writes through memory if it can, and then has the file's end in `mapped`.
    maps: bool,
    mapped: Option<Mapped>,
    /// [`Block::before`] and [`Block::offset`] of each block but the last.
    blocks: Vec<(u64, u64)>,
    last: Block,
    /// Bytes of `last` that the file has.
    written: usize,
    /// The block that was completed or read last.
    recent: Block,
}

impl Spool {
    /// Keeps the first `most` records of the file, as far as it has them, and gives each to `each`. The rest is cut off before
    /// the next write. Cost: reads that much of the file.
    pub fn open(path: PathBuf, most: u64, mut each: impl FnMut(&[u8])) -> Spool {
        let (last, recent) = Default::default();
        let mut spool = Spool {
            path: path.clone(),
            file: None,
            maps: false,
            mapped: None,
            blocks: Vec::new(),
            last,
            written: 0,
            recent,
        };
        scan(&path, most, |record| {
            each(record);
            spool.last.push(record);
            spool.written = spool.last.bytes.len();
            if spool.last.ends.len() == BLOCK_RECORDS {
                spool.begin_block();
            }
        });
        spool
    }

    /// For a spool that is flushed after each record: that then needs no system call. Its file ends in up to 64 KiB of zeros.
    pub fn mapped(self) -> Spool {
        Spool { maps: true, ..self }
    }

    /// Forgets all records. The file keeps them until it gets the next one.
    pub fn clear(&mut self) {
        *self = Spool { maps: self.maps, ..Spool::open(std::mem::take(&mut self.path), 0, |_| {}) };
    }

    /// The number of the last record; 0 = there is none.
    pub fn last(&self) -> u64 {
        self.last.before + self.last.ends.len() as u64
    }

    /// Adds a record. It stays in memory while the file cannot be written. Panics if it has 64 KiB or more.
    pub fn push(&mut self, record: &[u8]) {
        self.last.push(record);
        if self.last.ends.len().is_multiple_of(BLOCK_RECORDS) && self.flush().is_ok() {
            self.begin_block();
        }
    }

    /// Writes what the file lacks, so that it outlives this process. An error names the file.
    pub fn flush(&mut self) -> io::Result<()> {
        if self.written < self.last.bytes.len() {
            let offset = self.last.offset + self.written as u64;
            let written = if offset == 0 { self.replace_file() } else { self.append(offset) };
            written.map_err(|error| self.named(error))?;
            self.written = self.last.bytes.len();
        }
        Ok(())
    }

    /// The same, so that it outlives a power cut. Waits for the disk.
    pub fn sync(&mut self) -> io::Result<()> {
        self.flush()?;
        if self.last() == 0 {
            return Ok(());
        }
        self.open_for_writing()
            .and_then(|file| self.file.insert(file).sync_data())
            .map_err(|error| self.named(error))
    }

    /// The bytes of its records.
    pub fn bytes(&self) -> u64 {
        self.last.offset + self.last.bytes.len() as u64
    }

    /// The record of a number from 1 to [`Spool::last`]; else it panics. Reads a block of the file, unless the record is
    /// among the newest or near the one that was asked for last.
    pub fn get(&mut self, number: u64) -> io::Result<&[u8]> {
        if number > self.last.before {
            return Ok(self.last.record(number));
        }
        if !self.recent.has(number) {
            let after = self.blocks.partition_point(|(before, _)| *before < number);
            let (before, offset) = self.blocks[after - 1];
            let end = self.blocks.get(after).map_or(self.last.offset, |(_, offset)| *offset);
            let read = |file: &File| {
                let mut bytes = vec![0; (end - offset) as usize];
                file.read_exact_at(&mut bytes, offset)?;
                let mut block = Block { before, offset, ..Block::default() };
                let (mut rest, mut record) = (&bytes[..], Vec::new());
                while read_record(&mut rest, &mut record) {
                    block.push(&record);
                }
                match block.has(number) {
                    true => Ok(block),
                    false => Err(io::Error::other("is damaged: start the services again")),
                }
            };
            // A spool that only reads must not cut the file: another one may have it mapped.
            let block = self.file.as_ref().map_or_else(|| read(&File::open(&self.path)?), read);
            self.recent = block.map_err(|error| self.named(error))?;
        }
        Ok(self.recent.record(number))
    }

    fn begin_block(&mut self) {
        let next = Block { before: self.last(), offset: self.bytes(), ..Block::default() };
        self.blocks.push((self.last.before, self.last.offset));
        (self.recent, self.written) = (std::mem::replace(&mut self.last, next), 0);
    }

    /// Writes the first records. A kill leaves these or the earlier ones, never an empty file: FIX numbers would then fall.
    fn replace_file(&mut self) -> io::Result<()> {
        create_directory_of(&self.path)?;
        let (draft, file) = Draft::create(&self.path, Readers::All)?;
        file.write_all_at(&self.last.bytes, 0)?;
        draft.publish(&file, Survives::Kill)?;
        self.file = Some(file);
        Ok(())
    }

    fn named(&self, error: io::Error) -> io::Error {
        io::Error::other(format!("{}: {error}", self.path.display()))
    }

    /// Writes the bytes that the file lacks, which begin at its `offset`.
    fn append(&mut self, offset: u64) -> io::Result<()> {
        let file = self.open_for_writing()?;
        let (file, bytes) = (self.file.insert(file), &self.last.bytes[self.written..]);
        let write = |mapped: &mut Option<Mapped>| {
            mapped.as_mut().is_some_and(|mapped| mapped.write(bytes, offset))
        };
        if self.maps && !write(&mut self.mapped) {
            // A disk that has no room for a step may have it for these bytes.
            self.mapped = Mapped::at(file, offset, bytes.len()).ok();
            self.maps = write(&mut self.mapped);
        }
        if self.maps { Ok(()) } else { file.write_all_at(bytes, offset) }
    }

    /// Takes the open file, or opens it and cuts off what is behind the records.
    fn open_for_writing(&mut self) -> io::Result<File> {
        self.file
            .take()
            .map_or_else(|| open_cut(&self.path, self.last.offset + self.written as u64), Ok)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn record(number: u64) -> Vec<u8> {
        number.to_string().repeat(number as usize % 5).into()
    }

    #[test]
    fn every_record_is_found_before_and_after_a_restart() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("day/a");
        let mut spool = Spool::open(path.clone(), u64::MAX, |_| unreachable!());
        (1..=1_000).for_each(|number| spool.push(&record(number)));
        spool.flush().unwrap();
        let numbers = [1_000, 1, 128, 129, 897, 896, 700, 640];
        assert!(numbers.iter().all(|&number| spool.get(number).unwrap() == record(number)));
        let mut shorter = Spool::open(path.clone(), 700, |_| {});
        for number in numbers {
            assert_eq!(shorter.get(number.min(700)).unwrap(), record(number.min(700)));
        }
        shorter.push(b"other");
        shorter.flush().unwrap();
        assert_eq!(Spool::open(path, u64::MAX, |_| {}).last(), 701);
    }

    #[test]
    fn a_mapped_file_has_each_flushed_record_and_continues_behind_its_zeros() {
        let dir = tempfile::tempdir().unwrap();
        let open = || Spool::open(dir.path().join("a"), u64::MAX, |_| {}).mapped();
        // Several steps of the file, and a process that ends without a word.
        for numbers in [1..=12_000, 12_001..=12_005] {
            let (mut spool, last) = (open(), *numbers.end());
            for number in numbers {
                spool.push(&record(number));
                spool.flush().unwrap();
                if number == 640 {
                    assert_eq!(open().get(3).unwrap(), record(3), "a reader cuts nothing off");
                }
            }
            std::mem::forget(spool);
            let mut again = open();
            assert_eq!(again.last(), last);
            assert!((1..=last).all(|number| again.get(number).unwrap() == record(number)));
        }
    }

    #[test]
    fn a_file_counts_up_to_its_first_damage() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("a");
        let mut spool = Spool::open(path.clone(), 0, |_| {});
        (0..300).for_each(|_| spool.push(b"four"));
        let whole = std::fs::read(&path).unwrap();
        let zeros = [&whole[..50], &[0; 2_510]].concat();
        for (bytes, records) in [(&whole[..25], 2), (&zeros[..], 5)] {
            std::fs::write(&path, bytes).unwrap();
            assert_eq!(Spool::open(path.clone(), u64::MAX, |_| {}).last(), records);
        }
        assert!(spool.get(6).unwrap_err().to_string().contains("is damaged"));
    }

    #[test]
    fn cleared_records_stay_whole_until_the_next_one_is_written() {
        let dir = tempfile::tempdir().unwrap();
        let [path, link, draft] = ["a", "link", "a.tmp"].map(|name| dir.path().join(name));
        let count = |path: &Path| Spool::open(path.into(), u64::MAX, |_| {}).last();
        let mut spool = Spool::open(path.clone(), 0, |_| {});
        (0..3).for_each(|_| spool.push(b"old"));
        spool.flush().unwrap();
        // The link shows any change of the old file. A kill has left the draft.
        std::fs::hard_link(&path, &link).unwrap();
        std::fs::copy(&path, draft).unwrap();
        spool.clear();
        for written in 1..=2 {
            spool.push(b"new");
            spool.flush().unwrap();
            assert_eq!((count(&link), count(&path)), (3, written));
        }
    }

    #[test]
    fn records_wait_in_memory_while_the_file_cannot_be_written() {
        let dir = tempfile::tempdir().unwrap();
        std::fs::write(dir.path().join("day"), "in the way").unwrap();
        let mut spool = Spool::open(dir.path().join("day/a"), 0, |_| {});
        (1..=300).for_each(|number| spool.push(&record(number)));
        assert!(spool.flush().is_err());
        std::fs::remove_file(dir.path().join("day")).unwrap();
        (301..=600).for_each(|number| spool.push(&record(number)));
        assert!((1..=600).all(|number| spool.get(number).unwrap() == record(number)));
    }
}
