//! An archived segment of either form, read piece by piece with system calls.
//!
//! Consumes a file; hands out records. Archived segments are not mapped: a page that the disk cannot read,
//! or a file that somebody cut short, would kill the process with SIGBUS, where a read fails with an error.
//! A piece grows while records are read one after the other, and is small where they are looked up.

use super::record::{HEADER_BYTES, Header, KIND_PAD, RECORD_ALIGN, checksum};
use super::segment::{SEGMENT_HEADER_BYTES, check_header, file_name};
use super::{Damage, LogOptions, PlainFile, StoreError};
use rialto_base::limits::{Bound, Limit};
use rialto_base::planted::{self, Bug};
use std::io;
use std::path::{Path, PathBuf};

/// What is read for a record that does not follow the one before. The disk's own unit.
const PIECE_BYTES_MIN: usize = 4 << 10;

/// A segment's file and the piece of it that was read last.
pub(super) struct Window {
    file: PlainFile,
    path: PathBuf,
    /// Bytes used, a multiple of 32; less than `segment_bytes` only for a file cut short.
    bytes: usize,
    /// The first `filled` bytes are those of the file from `start` on.
    piece: Vec<u8>,
    start: usize,
    filled: usize,
    /// Bytes that are read at once for records in a row.
    piece_bytes: Bound,
}

impl Window {
    /// Opens segment `index` in `dir`; `None` when there is no such file.
    pub(super) fn open(
        dir: &Path,
        options: &LogOptions,
        index: u64,
    ) -> Result<Option<Window>, StoreError> {
        let path = dir.join(file_name(options.log, index));
        let file = match PlainFile::open(&*options.storage, &path) {
            Ok(file) => file,
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            Err(error) => return Err(StoreError::io("open", &path, error)),
        };
        let len = file.size();
        if len < SEGMENT_HEADER_BYTES as u64 {
            let why = "shorter than a segment header".into();
            return Err(StoreError::NotALog { path, why });
        }
        let bytes = len.min(options.segment_bytes) as usize / RECORD_ALIGN * RECORD_ALIGN;
        let piece_bytes = options.storage.limits().bound(Limit::ReadPieceBytes);
        let mut window =
            Window { file, path, bytes, piece_bytes, piece: Vec::new(), start: 0, filled: 0 };
        window.load(0, SEGMENT_HEADER_BYTES)?;
        check_header(window.slice(0, SEGMENT_HEADER_BYTES), options, index, &window.path)?;
        Ok(Some(window))
    }

    /// Header of the record at `offset`, if all of it is in the piece and passes every check. `None`: ask
    /// [`Window::header`], which reads the file and names what is wrong.
    #[inline(always)]
    pub(super) fn whole(&self, offset: usize) -> Option<Header> {
        let rest = self.piece.get(offset.checked_sub(self.start)?..self.filled)?;
        let header = Header::decode(rest.first_chunk::<HEADER_BYTES>()?);
        let covered = rest.get(Header::SEQ..header.len as usize)?;
        let is_placed = offset >= SEGMENT_HEADER_BYTES && offset.is_multiple_of(RECORD_ALIGN);
        let is_record = header.len as usize >= HEADER_BYTES && header.kind != KIND_PAD;
        (is_placed && is_record && checksum(covered) == header.checksum).then_some(header)
    }

    /// Header of the record at `offset`, which was read whole; its checksum is always checked, as a disk
    /// is not this process's memory. The outer error is the disk's. What is not a record was read just now.
    pub(super) fn header(&mut self, offset: usize) -> Result<Result<Header, Damage>, StoreError> {
        if offset < SEGMENT_HEADER_BYTES
            || !offset.is_multiple_of(RECORD_ALIGN)
            || offset > self.bytes
        {
            return Ok(Err(Damage::Length));
        }
        if offset == self.bytes {
            return Ok(Err(Damage::Absent));
        }
        let kept = self.has(offset, HEADER_BYTES);
        let found = self.look(offset)?;
        if kept && found.is_err() {
            // The archiver may have written there since.
            self.forget();
            return self.look(offset);
        }
        Ok(found)
    }

    fn look(&mut self, offset: usize) -> Result<Result<Header, Damage>, StoreError> {
        self.load(offset, HEADER_BYTES)?;
        let header = Header::decode(self.slice(offset, HEADER_BYTES));
        if let Err(why) = header.check_length(self.bytes - offset) {
            return Ok(Err(why));
        }
        self.load(offset, Header::SEQ + header.checked_bytes())?;
        let covered = self.slice(offset + Header::SEQ, header.checked_bytes());
        if !planted::is(Bug::NoChecksum) && checksum(covered) != header.checksum {
            return Ok(Err(Damage::Checksum));
        }
        Ok(Ok(header))
    }

    /// Payload of the record at `offset`, whose header [`Window::header`] has just given.
    #[inline]
    pub(super) fn payload(&self, offset: usize, header: &Header) -> &[u8] {
        self.slice(offset + HEADER_BYTES, header.len as usize - HEADER_BYTES)
    }

    /// What the piece has from `offset` on, unchecked.
    #[inline]
    pub(super) fn rest(&self, offset: usize) -> &[u8] {
        offset
            .checked_sub(self.start)
            .and_then(|at| self.piece.get(at..self.filled))
            .unwrap_or_default()
    }

    /// What was read counts no more: the file may have other bytes by now.
    pub(super) fn forget(&mut self) {
        self.filled = 0;
    }

    /// True when nothing but zeros stands from `offset` on.
    pub(super) fn is_blank_from(&mut self, offset: usize) -> Result<bool, StoreError> {
        for start in (offset..self.bytes).step_by(self.piece_bytes.get()) {
            let len = self.piece_bytes.cut(self.bytes - start);
            self.load(start, len)?;
            if self.slice(start, len).iter().any(|&byte| byte != 0) {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Bytes `from .. to` of the segment.
    pub(super) fn copy(&mut self, from: usize, to: usize) -> Result<Vec<u8>, StoreError> {
        self.load(from, to - from)?;
        Ok(self.slice(from, to - from).to_vec())
    }

    fn has(&self, offset: usize, len: usize) -> bool {
        offset >= self.start && offset + len <= self.start + self.filled
    }

    #[inline]
    fn slice(&self, offset: usize, len: usize) -> &[u8] {
        &self.piece[..self.filled][offset - self.start..][..len]
    }

    /// Start and length of what is read for a record that is looked up. Links lead backwards, so the record before is often
    /// in it. It lies within one block of a packed file: a walk along links then unpacks each block once.
    fn piece_around(&self, offset: usize) -> (usize, usize) {
        let page = offset / PIECE_BYTES_MIN * PIECE_BYTES_MIN;
        let block = self.file.block_around(offset as u64);
        let start = page.max(block.start as usize);
        (start, (page + PIECE_BYTES_MIN).min(block.end as usize).saturating_sub(start))
    }

    /// Reads a piece that has these bytes; zeros stand for what the file has lost since it was opened.
    fn load(&mut self, offset: usize, len: usize) -> Result<(), StoreError> {
        if self.has(offset, len) {
            return Ok(());
        }
        let end = self.start + self.filled;
        let in_a_row = self.filled > 0 && (self.start..=end).contains(&offset);
        let (start, wanted) = match in_a_row {
            true => (offset, self.piece_bytes.cut(self.filled * 2)),
            false => self.piece_around(offset),
        };
        let wanted = wanted.max(offset - start + len).min(self.bytes - start);
        if self.piece.len() < wanted {
            self.piece.resize(wanted, 0);
        }
        self.filled = 0;
        let mut at = 0;
        while at < wanted {
            let read = self.file.read_at(&mut self.piece[at..wanted], (start + at) as u64);
            match read.map_err(|e| StoreError::io("read", &self.path, e))? {
                0 => break,
                len => at += len,
            }
        }
        self.piece[at..wanted].fill(0);
        (self.start, self.filled) = (start, wanted);
        Ok(())
    }
}
