//! A segment: one file of a log, mapped whole.
//!
//! Consumes a directory and a number; hands out published records and, to the one writer, the
//! unpublished rest. A segment becomes visible under its name only when complete (header, every
//! page allocated); from then on it is never truncated, and overwritten only when it has lost that name and
//! nobody else has it open or mapped (`draft`): a process that maps it would die of SIGBUS or read other bytes
//! than it was promised.

use super::record::{HEADER_BYTES, Header, RECORD_ALIGN, checksum};
use super::{
    Damage, LogIndex, LogOptions, Mapping, OpenMode, Storage, StorageFile, StoreError, publish,
};
use rialto_base::planted::{self, Bug};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicU32;

/// Bytes before the first record.
pub(super) const SEGMENT_HEADER_BYTES: usize = 4096;
const MAGIC: [u8; 8] = *b"RIALTOSG";
const VERSION: u32 = 1;
/// Bytes of the segment header that carry something; the rest is zero.
const HEADER_USED: usize = 48;

/// Whoever checks records reads them long after they were written, and asks for those so far ahead. The processor's own
/// prefetch ends at each page.
pub(super) const READ_AHEAD_BYTES: usize = 2_048;

/// File name of segment `index`.
pub(super) fn file_name(log: LogIndex, index: u64) -> String {
    format!("{}-{index:010}.seg", log.name())
}

/// Indices of the segments of `log` in `dir`, ascending; none when the directory does not exist.
pub(super) fn list(
    storage: &dyn Storage,
    dir: &Path,
    log: LogIndex,
) -> Result<Vec<u64>, StoreError> {
    let names = match storage.list(dir) {
        Ok(names) => names,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
        Err(error) => return Err(StoreError::io("list", dir, error)),
    };
    let mut found = Vec::new();
    for name in names {
        let index = name
            .to_str()
            .and_then(|n| n.strip_prefix(log.name()))
            .and_then(|n| n.strip_prefix('-'))
            .and_then(|n| n.strip_suffix(".seg"))
            .and_then(|n| n.parse::<u64>().ok());
        if let Some(index) = index {
            found.push(index);
        }
    }
    found.sort_unstable();
    Ok(found)
}

/// The segment header of segment `index`, whole.
pub(super) fn header_bytes(options: &LogOptions, index: u64) -> [u8; SEGMENT_HEADER_BYTES] {
    let mut out = [0; SEGMENT_HEADER_BYTES];
    let name = options.log.name().as_bytes();
    out[0..8].copy_from_slice(&MAGIC);
    out[8..12].copy_from_slice(&VERSION.to_le_bytes());
    out[16..24].copy_from_slice(&options.log_id.to_le_bytes());
    out[24..32].copy_from_slice(&index.to_le_bytes());
    out[32..40].copy_from_slice(&options.segment_bytes.to_le_bytes());
    out[40..40 + name.len()].copy_from_slice(name);
    let crc = checksum(&out[16..HEADER_USED]);
    out[12..16].copy_from_slice(&crc.to_le_bytes());
    out
}

/// What a segment header says: log id, index, segment size.
pub(super) fn read_header(
    bytes: &[u8],
    log: LogIndex,
    path: &Path,
) -> Result<(u64, u64, u64), StoreError> {
    let bad = |why: &str| StoreError::NotALog { path: path.into(), why: why.into() };
    let bytes: &[u8; HEADER_USED] = bytes
        .get(..HEADER_USED)
        .and_then(|b| b.try_into().ok())
        .ok_or_else(|| bad("shorter than a segment header"))?;
    let word = |at: usize| {
        let mut word = [0; 8];
        word.copy_from_slice(&bytes[at..at + 8]);
        u64::from_le_bytes(word)
    };
    if bytes[0..8] != MAGIC {
        return Err(bad("not a segment of a log"));
    }
    if bytes[8..12] != VERSION.to_le_bytes() {
        return Err(bad("segment of another version"));
    }
    if bytes[12..16] != checksum(&bytes[16..]).to_le_bytes() {
        return Err(bad("segment header is damaged"));
    }
    let mut name = [0; 8];
    name[..log.name().len()].copy_from_slice(log.name().as_bytes());
    if bytes[40..48] != name {
        return Err(bad("segment of the other log"));
    }
    Ok((word(16), word(24), word(32)))
}

/// Refuses a header that is not that of segment `index` of this very log.
pub(super) fn check_header(
    bytes: &[u8],
    options: &LogOptions,
    index: u64,
    path: &Path,
) -> Result<(), StoreError> {
    let (log_id, found_index, segment_bytes) = read_header(bytes, options.log, path)?;
    if log_id != options.log_id {
        return Err(StoreError::ForeignLog {
            path: path.into(),
            found: log_id,
            wanted: options.log_id,
        });
    }
    if found_index != index || segment_bytes != options.segment_bytes {
        let why = format!(
            "header says segment {found_index} of {segment_bytes} bytes, \
             wanted {index} of {}",
            options.segment_bytes
        );
        return Err(StoreError::NotALog { path: path.into(), why });
    }
    Ok(())
}

/// A mapped segment.
pub(super) struct Segment {
    pub(super) map: Mapping,
    /// Bytes used, a multiple of 32; less than `segment_bytes` only for a file cut short.
    pub(super) bytes: usize,
    pub(super) index: u64,
    pub(super) path: PathBuf,
    pub(super) writable: bool,
    /// What the mapping was made from, where the file may be written anew one day: it tells who else has it.
    pub(super) file: Option<Box<dyn StorageFile>>,
}

impl Segment {
    /// Maps segment `index` in `dir`; `None` when there is no such file.
    pub(super) fn open(
        dir: &Path,
        options: &LogOptions,
        index: u64,
        writable: bool,
    ) -> Result<Option<Segment>, StoreError> {
        let path = dir.join(file_name(options.log, index));
        let mode = if writable { OpenMode::Write } else { OpenMode::Read };
        let file = match options.storage.open(&path, mode) {
            Ok(file) => file,
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            Err(error) => return Err(StoreError::io("open", &path, error)),
        };
        let len = file.len().map_err(|e| StoreError::io("stat", &path, e))?;
        if len < SEGMENT_HEADER_BYTES as u64 {
            let why = "shorter than a segment header".into();
            return Err(StoreError::NotALog { path, why });
        }
        if writable && len < options.segment_bytes {
            let why = format!("{len} bytes long, wanted {}", options.segment_bytes);
            return Err(StoreError::NotALog { path, why });
        }
        let bytes = len.min(options.segment_bytes) as usize / RECORD_ALIGN * RECORD_ALIGN;
        let map = file.map(bytes, writable).map_err(|e| StoreError::io("map", &path, e))?;
        // Open from here on, so that nobody writes it anew. Without its name that may have begun before.
        if !writable && !options.storage.exists(&path) {
            return Ok(None);
        }
        let file = (writable && options.keeps_files()).then_some(file);
        let segment = Segment { map, bytes, index, path, writable, file };
        check_header(segment.published(0, HEADER_USED), options, index, &segment.path)?;
        Ok(Some(segment))
    }

    /// Number of the segment in its log, from 0.
    pub(super) fn index(&self) -> u64 {
        self.index
    }

    /// Its file, as opened.
    pub(super) fn path(&self) -> &Path {
        &self.path
    }

    /// Header of the record published at `offset`. `check` = checksum too. A bad offset is `Length`.
    #[inline(always)]
    pub(super) fn header(&self, offset: usize, check: bool) -> Result<Header, Damage> {
        if offset < SEGMENT_HEADER_BYTES
            || !offset.is_multiple_of(RECORD_ALIGN)
            || offset > self.bytes
        {
            return Err(Damage::Length);
        }
        if offset == self.bytes {
            return Err(Damage::Absent);
        }
        let base = self.map.base();
        // SAFETY: offset is a multiple of 32 below `bytes`, itself a multiple of 32, so the header's
        // 32 bytes lie inside the mapping and each field is aligned. `len` is only ever accessed
        // as an atomic; `publish::length` pairs with `publish::record` in `Segment::publish`, so all other
        // bytes of the record were written before and are never written again.
        let header = unsafe {
            let at = base.add(offset);
            let len = publish::length(AtomicU32::from_ptr(at.cast::<u32>()));
            let len = u32::from_le(len);
            if len == 0 {
                return Err(Damage::Absent);
            }
            Header {
                len,
                checksum: u32::from_le(at.add(Header::CHECKSUM).cast::<u32>().read()),
                seq: u64::from_le(at.add(Header::SEQ).cast::<u64>().read()),
                time: u64::from_le(at.add(Header::TIME).cast::<u64>().read()),
                term: u32::from_le(at.add(Header::TERM).cast::<u32>().read()),
                kind: u16::from_le(at.add(Header::KIND).cast::<u16>().read()),
                flags: u16::from_le(at.add(Header::FLAGS).cast::<u16>().read()),
            }
        };
        header.check_length(self.bytes - offset)?;
        if check && !planted::is(Bug::NoChecksum) {
            self.soon(offset + READ_AHEAD_BYTES);
            let covered = self.published(offset + Header::SEQ, header.checked_bytes());
            if checksum(covered) != header.checksum {
                return Err(Damage::Checksum);
            }
        }
        Ok(header)
    }

    /// Payload of the record at `offset`, whose header this is.
    #[inline(always)]
    pub(super) fn payload(&self, offset: usize, header: &Header) -> &[u8] {
        // A length that wraps is outside the mapping.
        let len = (header.len as usize).wrapping_sub(HEADER_BYTES);
        self.published(offset.wrapping_add(HEADER_BYTES), len)
    }

    /// `len` bytes that were published, or that nobody writes now. Panics outside the mapping.
    #[inline]
    pub(super) fn published(&self, offset: usize, len: usize) -> &[u8] {
        assert!(offset <= self.bytes && len <= self.bytes - offset);
        // SAFETY: inside the mapping, which lives as long as `self`. Callers ask only for the
        // segment header, for records below a mark or whose length they read with Acquire, or at recovery, when
        // there is no writer: bytes that nobody writes any more.
        unsafe { std::slice::from_raw_parts(self.map.base().add(offset), len) }
    }

    /// The place for the payload, `len` bytes, of the record at `offset`. Panics outside the mapping.
    ///
    /// # Safety
    /// As for [`Segment::publish`], which follows when the bytes are written.
    #[inline(always)]
    #[allow(clippy::mut_from_ref)] // the one writer's, by the caller's promise
    pub(super) unsafe fn unpublished(&self, offset: usize, len: usize) -> &mut [u8] {
        let at = offset + HEADER_BYTES;
        assert!(self.writable && at <= self.bytes && len <= self.bytes - at);
        // SAFETY: inside the writable mapping. By the caller's promise nobody else reads or writes these bytes.
        unsafe { std::slice::from_raw_parts_mut(self.map.base().add(at), len) }
    }

    /// Writes the header, with its checksum, before the payload at `offset`, and publishes the record.
    ///
    /// # Safety
    /// The caller is the only writer of this log; nothing was published at or behind `offset`, and
    /// the bytes there are zero, but for this payload.
    #[inline(always)]
    pub(super) unsafe fn publish(&self, offset: usize, header: &Header) {
        let len = header.len as usize;
        assert!(self.writable && offset >= SEGMENT_HEADER_BYTES);
        assert!(offset.is_multiple_of(RECORD_ALIGN) && offset <= self.bytes);
        assert!(len >= HEADER_BYTES && len <= self.bytes - offset);
        let base = self.map.base();
        // SAFETY: asserted to lie inside a writable mapping, fields aligned as in `header`. By the
        // caller's promise nobody reads these bytes before the length is stored (`publish::record`),
        // and nobody else writes them.
        unsafe {
            let at = base.add(offset);
            let length = AtomicU32::from_ptr(at.add(Header::LEN).cast::<u32>());
            publish::record(
                length,
                header.len.to_le(),
                #[inline(always)]
                || {
                    at.add(Header::SEQ).cast::<u64>().write(header.seq.to_le());
                    at.add(Header::TIME).cast::<u64>().write(header.time.to_le());
                    // As one word: the checksum would wait for three narrow stores.
                    let rest = u64::from(header.term)
                        | u64::from(header.kind) << 32
                        | u64::from(header.flags) << 48;
                    at.add(Header::TERM).cast::<u64>().write(rest.to_le());
                    let covered =
                        std::slice::from_raw_parts(at.add(Header::SEQ), header.checked_bytes());
                    at.add(Header::CHECKSUM).cast::<u32>().write(checksum(covered).to_le());
                },
            );
        }
    }

    /// Asks the processor for the cache lines of one record's length at `offset`, which may lie outside the segment.
    #[inline(always)]
    pub(super) fn soon(&self, offset: usize) {
        for line in 0..3 {
            rialto_base::table::soon_at(
                self.map.base().wrapping_add(offset).wrapping_add(64 * line),
            );
        }
    }

    /// Zeroes `bytes` from `offset` on, or up to the end; true when something was not zero. Recovery only.
    ///
    /// # Safety
    /// No writer is open, and no reader reads behind `offset`.
    pub(super) unsafe fn clear_from(&self, offset: usize, bytes: usize) -> bool {
        assert!(self.writable && offset >= SEGMENT_HEADER_BYTES);
        let bytes = bytes.min(self.bytes - offset);
        if is_zero(self.published(offset, bytes)) {
            return false;
        }
        // SAFETY: inside the writable mapping; by the caller's promise nobody else touches it.
        unsafe { self.map.base().add(offset).write_bytes(0, bytes) };
        true
    }

    /// Zeroes `bytes` from `offset` on, in a segment that is not visible yet.
    ///
    /// # Safety
    /// Nobody else uses the segment.
    pub(super) unsafe fn clear(&self, offset: usize, bytes: usize) {
        assert!(self.writable && offset <= self.bytes && bytes <= self.bytes - offset);
        // SAFETY: inside the writable mapping.
        unsafe { self.map.base().add(offset).write_bytes(0, bytes) };
    }

    /// Copies `bytes` to `offset` of a segment that is not visible yet.
    ///
    /// # Safety
    /// Nobody else uses the segment.
    pub(super) unsafe fn copy_in(&self, offset: usize, bytes: &[u8]) {
        assert!(self.writable && offset <= self.bytes && bytes.len() <= self.bytes - offset);
        // SAFETY: inside the writable mapping, and disjoint: `bytes` is memory of its own.
        unsafe {
            let to = self.map.base().add(offset);
            to.copy_from_nonoverlapping(bytes.as_ptr(), bytes.len());
        }
    }
}

/// True when all bytes are zero. It compares whole pages: ten times as fast as a loop over bytes.
pub(super) fn is_zero(bytes: &[u8]) -> bool {
    bytes.chunks(4096).all(|page| *page == [0; 4096][..page.len()])
}

/// Makes a creation, rename or unlink in `dir` durable.
pub(super) fn sync_dir(storage: &dyn Storage, dir: &Path) -> Result<(), StoreError> {
    storage.sync_dir(dir).map_err(|e| StoreError::io("sync", dir, e))
}
