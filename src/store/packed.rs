//! The packed form of an archived segment: blocks that give the plain file again, byte for byte.
//!
//! Both forms have the same name, so a rename changes the form at once for every reader. Layout: `store.md`, Packed
//! segment. Must not know when a segment may be packed.

use super::columns::{self, Splitter};
use super::record::{RECORD_ALIGN, checksum};
use super::segment::{SEGMENT_HEADER_BYTES, sync_dir};
use super::{OpenMode, Storage, StorageFile, StoreError};
use rialto_base::limits::{Bound, Limit, Limits};
use std::io;
use std::ops::Range;
use std::path::{Path, PathBuf};
use zstd::bulk::{Compressor, Decompressor};

/// A segment's magic, and version 2. Releases that know only plain segments refuse it as "another version".
const SIGNATURE: [u8; 12] = *b"RIALTOSG\x02\0\0\0";
const HEAD_BYTES: usize = 24;
const ENTRY_BYTES: usize = 12;
/// Plain bytes of the longest block that a reader takes.
const BLOCK_BYTES: usize = Limit::PackedBlockBytes.product();
/// A block before compression is shorter than this: a record that is alone in its group takes twice its bytes.
const CONTENT_BYTES_MAX: usize = 3 * BLOCK_BYTES;
/// Level 3 saves 2% more, and takes half as long again.
const LEVEL: i32 = 1;

/// First byte of a block's content: the plain bytes follow.
const BYTES: u8 = 0;
/// The same for the columns of whole records.
const COLUMNS: u8 = 1;

/// The form of an archived segment.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Form {
    /// As the archiver writes it.
    Plain,
    /// About a tenth of that. It can only be read.
    Packed,
}

/// One block: where it is in the plain file, and in the packed one.
#[derive(Clone, Copy)]
struct Block {
    plain_at: u64,
    plain_len: usize,
    at: u64,
    len: usize,
    checksum: u32,
}

/// A file of a day, read as if it were plain. Any file but a packed segment is read as it is.
pub struct PlainFile {
    file: Box<dyn StorageFile>,
    len: u64,
    /// Of a packed file.
    blocks: Option<(Vec<Block>, Unpacker)>,
    /// Plain bytes from `cached_at` on: the block that was read last, or the first page of a plain file.
    cached: Vec<u8>,
    cached_at: u64,
    /// Where [`io::Read`] continues.
    at: u64,
}

impl PlainFile {
    /// Errors: the system's, and `InvalidData` for a packed file whose head or index is damaged. Reads the index.
    pub fn open(storage: &dyn Storage, path: &Path) -> io::Result<PlainFile> {
        let file = storage.open(path, OpenMode::Read)?;
        let mut len = file.len()?;
        let mut cached = vec![0; len.min(SEGMENT_HEADER_BYTES as u64) as usize];
        file.read_exact_at(&mut cached, 0)?;
        let mut blocks = None;
        if cached.starts_with(&SIGNATURE) {
            let index = read_index(&*file, len, &cached)?;
            len = index.last().map_or(0, |last| last.plain_at + last.plain_len as u64);
            blocks = Some((index, Unpacker::new()?));
            cached.clear();
        }
        Ok(PlainFile { file, len, blocks, cached, cached_at: 0, at: 0 })
    }

    /// Length of the plain file when it was opened.
    pub fn size(&self) -> u64 {
        self.len
    }

    /// How it is stored.
    pub fn form(&self) -> Form {
        if self.blocks.is_some() { Form::Packed } else { Form::Plain }
    }

    /// The bytes that are unpacked together with the one at `offset`. Of a plain file: all.
    pub(super) fn block_around(&self, offset: u64) -> Range<u64> {
        match &self.blocks {
            Some((index, _)) if offset < self.len => {
                let block = block_at(index, offset);
                block.plain_at..block.plain_at + block.plain_len as u64
            }
            _ => 0..self.len,
        }
    }

    /// Reads some bytes from `offset` on; 0 = the end. `InvalidData`: the block is damaged. Unpacking a block takes
    /// about 0.2 ms, and the last one is kept.
    pub fn read_at(&mut self, into: &mut [u8], offset: u64) -> io::Result<usize> {
        if !(self.cached_at..self.cached_at + self.cached.len() as u64).contains(&offset) {
            let Some((index, unpacker)) = &mut self.blocks else {
                return self.file.read_at(into, offset);
            };
            if offset >= self.len {
                return Ok(0);
            }
            let block = block_at(index, offset);
            let mut stored = vec![0; block.len];
            self.file.read_exact_at(&mut stored, block.at)?;
            self.cached_at = block.plain_at;
            unpacker.unpack(&block, &stored, &mut self.cached)?;
        }
        let rest = &self.cached[(offset - self.cached_at) as usize..];
        let len = rest.len().min(into.len());
        into[..len].copy_from_slice(&rest[..len]);
        Ok(len)
    }
}

impl io::Read for PlainFile {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        self.read_at(into, self.at).inspect(|&len| self.at += len as u64)
    }
}

fn block_at(index: &[Block], offset: u64) -> Block {
    index[index.partition_point(|block| block.plain_at <= offset) - 1]
}

fn damaged(what: &str) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, format!("{what} of this packed segment is damaged"))
}

fn read_index(file: &dyn StorageFile, len: u64, head: &[u8]) -> io::Result<Vec<Block>> {
    let wrong = || damaged("the index");
    let head = head.first_chunk::<HEAD_BYTES>().ok_or_else(wrong)?;
    let index_at = u64::from_le_bytes(head[16..].try_into().expect("eight bytes"));
    let mut entries = vec![0; len.checked_sub(index_at).ok_or_else(wrong)? as usize];
    file.read_exact_at(&mut entries, index_at)?;
    if head[12..16] != checksum(&entries).to_le_bytes() {
        return Err(wrong());
    }
    let (mut blocks, mut plain_at, mut at) = (Vec::new(), 0, HEAD_BYTES as u64);
    for entry in entries.as_chunks::<ENTRY_BYTES>().0 {
        let [plain_len, len, checksum] =
            std::array::from_fn(|at| u32::from_le_bytes(entry.as_chunks().0[at]));
        let (plain_len, len) = (plain_len as usize, len as usize);
        blocks.push(Block { plain_at, plain_len, at, len, checksum });
        (plain_at, at) = (plain_at + plain_len as u64, at + len as u64);
    }
    let fits = blocks.iter().all(|block| (1..=BLOCK_BYTES).contains(&block.plain_len));
    if fits && at == index_at { Ok(blocks) } else { Err(wrong()) }
}

/// What unpacking keeps from block to block.
struct Unpacker {
    decompressor: Decompressor<'static>,
    content: Vec<u8>,
}

impl Unpacker {
    fn new() -> io::Result<Unpacker> {
        Ok(Unpacker {
            decompressor: Decompressor::new()?,
            content: Vec::with_capacity(CONTENT_BYTES_MAX),
        })
    }

    /// Makes `out` the plain bytes of `block`. After an error it is empty.
    fn unpack(&mut self, block: &Block, stored: &[u8], out: &mut Vec<u8>) -> io::Result<()> {
        out.resize(block.plain_len, 0);
        let is_sound = checksum(stored) == block.checksum
            && self.decompressor.decompress_to_buffer(stored, &mut self.content).is_ok();
        let unpacked = match &self.content[..] {
            [BYTES, bytes @ ..] if is_sound && bytes.len() == out.len() => {
                out.copy_from_slice(bytes);
                Some(())
            }
            [COLUMNS, columns @ ..] if is_sound => columns::join(columns, out),
            _ => None,
        };
        unpacked.ok_or_else(|| {
            out.clear();
            damaged(&format!("the block at offset {}", block.at))
        })
    }
}

/// What packing keeps from block to block.
struct Packing {
    splitter: Splitter,
    compressor: Compressor<'static>,
    unpacker: Unpacker,
    index: Vec<u8>,
    content: Vec<u8>,
    /// The block that was made last.
    stored: Vec<u8>,
    again: Vec<u8>,
}

impl Packing {
    fn new(limits: &Limits) -> io::Result<Packing> {
        let (compressor, unpacker) = (Compressor::new(LEVEL)?, Unpacker::new()?);
        let splitter = Splitter::new(limits);
        let (index, content, stored, again) = Default::default();
        Ok(Packing { splitter, compressor, unpacker, index, content, stored, again })
    }

    /// Makes the block of the records at the start of `plain`, and returns how many bytes these are. `None` if there is no
    /// record, or one is damaged. It checks no checksum: the comparison computes each one anyway.
    fn pack_records(&mut self, plain: &[u8]) -> Option<usize> {
        self.content.clear();
        self.content.push(COLUMNS);
        let plain_len = self.splitter.split(plain, columns::placed, &mut self.content);
        (plain_len > 0 && self.compress(&plain[..plain_len]).is_ok()).then_some(plain_len)
    }

    /// Makes the block of the first bytes of `plain`, and returns how many these are. What is no whole record is kept as it
    /// is, up to the next one: damage stays visible. Err: the block does not give those bytes again.
    fn pack(&mut self, plain: &[u8]) -> io::Result<usize> {
        if let Some(plain_len) = self.pack_records(plain) {
            return Ok(plain_len);
        }
        self.content.truncate(1);
        let mut plain_len = self.splitter.split(plain, columns::whole, &mut self.content);
        if plain_len == 0 {
            let mut starts = (RECORD_ALIGN..plain.len()).step_by(RECORD_ALIGN);
            let next = starts.find(|&start| columns::whole(&plain[start..]).is_some());
            plain_len = next.unwrap_or(plain.len());
            self.content[0] = BYTES;
            self.content.extend_from_slice(&plain[..plain_len]);
        }
        self.compress(&plain[..plain_len]).map(|()| plain_len)
    }

    /// Makes the block of `content` and adds it to the index. Err: it does not unpack to `plain`.
    fn compress(&mut self, plain: &[u8]) -> io::Result<()> {
        self.stored.clear();
        self.stored.reserve(zstd::zstd_safe::compress_bound(self.content.len()));
        let len = self.compressor.compress_to_buffer(&self.content, &mut self.stored)?;
        let (plain_len, checksum) = (plain.len(), checksum(&self.stored));
        let block = Block { plain_at: 0, plain_len, at: 0, len, checksum };
        if self.unpacker.unpack(&block, &self.stored, &mut self.again).is_err()
            || self.again != plain
        {
            return Err(io::Error::other("a block does not unpack to the same bytes"));
        }
        self.index.extend([plain_len as u32, len as u32, checksum].map(u32::to_le_bytes).concat());
        Ok(())
    }
}

/// A segment on its way to the other form. The new form is a draft until [`Conversion::finish`], so a crash at any step
/// leaves one whole form under the segment's name.
pub struct Conversion {
    path: PathBuf,
    from: PlainFile,
    draft: Box<dyn StorageFile>,
    /// Bytes of the draft.
    written: u64,
    /// The draft has all its bytes.
    is_written: bool,
    /// Bytes of the plain file that the draft has.
    converted: u64,
    block_bytes: Bound,
    /// What was read of the file for the last block.
    read: Vec<u8>,
    /// `None`: it unpacks.
    packing: Option<Packing>,
}

impl Conversion {
    /// `None` if the segment at `path` has that form. Nobody else may write it, or convert it at the same time.
    pub fn begin(
        storage: &dyn Storage,
        path: &Path,
        form: Form,
    ) -> Result<Option<Conversion>, StoreError> {
        let from = PlainFile::open(storage, path).map_err(|e| StoreError::io("read", path, e))?;
        if from.form() == form {
            return Ok(None);
        }
        let draft = Conversion::draft_of(path);
        let io = |error| StoreError::io("create", &draft, error);
        let packing = (form == Form::Packed)
            .then(|| Packing::new(storage.limits()))
            .transpose()
            .map_err(io)?;
        Ok(Some(Conversion {
            path: path.into(),
            from,
            draft: storage.open(&draft, OpenMode::Create).map_err(io)?,
            written: if packing.is_some() { HEAD_BYTES as u64 } else { 0 },
            is_written: false,
            converted: 0,
            block_bytes: storage.limits().bound(Limit::PackedBlockBytes),
            read: Vec::new(),
            packing,
        }))
    }

    /// The name of the new form of the segment at `path`, until it is complete.
    pub fn draft_of(path: &Path) -> PathBuf {
        path.with_extension("tmp")
    }

    /// Converts one block, in about 1 ms. False when the draft is complete. After an error the draft is removed.
    pub fn step(&mut self, storage: &dyn Storage) -> Result<bool, StoreError> {
        self.step_from(storage, &[])
    }

    /// As [`Conversion::step`]. `hot` has the same segment in memory, or is empty. Whole records are packed from there, and all
    /// other bytes from the file. So damage in memory never replaces what the disk has.
    pub(super) fn step_from(
        &mut self,
        storage: &dyn Storage,
        hot: &[u8],
    ) -> Result<bool, StoreError> {
        self.write_block(hot).map_err(|error| self.give_up(storage, error))
    }

    fn write_block(&mut self, hot: &[u8]) -> io::Result<bool> {
        let at = self.converted;
        let len = self.block_bytes.cut((self.from.size() - at) as usize) as u64;
        if len == 0 {
            if let Some(Packing { index, .. }) = &self.packing {
                let head =
                    [&SIGNATURE[..], &checksum(index).to_le_bytes(), &self.written.to_le_bytes()];
                self.draft.write_all_at(index, self.written)?;
                self.draft.write_all_at(&head.concat(), 0)?;
            }
            self.is_written = true;
            return Ok(false);
        }
        let hot = hot.get(at as usize..hot.len().min((at + len) as usize)).unwrap_or_default();
        let taken = match self.packing.as_mut().and_then(|packing| packing.pack_records(hot)) {
            Some(taken) => taken,
            None => {
                // The header has no record, and the records behind it may be in memory.
                let len = if at == 0 && !hot.is_empty() {
                    len.min(SEGMENT_HEADER_BYTES as u64)
                } else {
                    len
                };
                self.read.resize(len as usize, 0);
                self.from.at = at;
                io::Read::read_exact(&mut self.from, &mut self.read)?;
                self.packing
                    .as_mut()
                    .map_or(Ok(self.read.len()), |packing| packing.pack(&self.read))?
            }
        };
        let bytes = self.packing.as_ref().map_or(&self.read, |packing| &packing.stored);
        self.draft.write_all_at(bytes, self.written)?;
        self.written += bytes.len() as u64;
        self.converted += taken as u64;
        Ok(true)
    }

    /// Converts what is left, syncs the draft, and gives it the segment's name. Returns the bytes of the new form. The
    /// directory is not synced: a power cut may bring the old form back.
    pub fn finish(mut self, storage: &dyn Storage) -> Result<u64, StoreError> {
        self.complete(storage).map_err(|error| self.give_up(storage, error))
    }

    fn complete(&mut self, storage: &dyn Storage) -> io::Result<u64> {
        while !self.is_written && self.write_block(&[])? {}
        self.draft.sync_all()?;
        let (draft, bytes) = (Conversion::draft_of(&self.path), self.draft.len()?);
        if PlainFile::open(storage, &draft)?.size() != self.from.size() {
            return Err(io::Error::other("its new form has another length"));
        }
        storage.rename(&draft, &self.path)?;
        Ok(bytes)
    }

    fn give_up(&self, storage: &dyn Storage, error: io::Error) -> StoreError {
        // The draft may be what has filled the disk. If it stays, the next attempt writes over it.
        let _ = storage.unlink(&Conversion::draft_of(&self.path));
        StoreError::io(if self.packing.is_some() { "pack" } else { "unpack" }, &self.path, error)
    }
}

/// Makes the segment at `path` plain, durably, so that it can be written.
pub(super) fn make_plain(storage: &dyn Storage, path: &Path) -> Result<(), StoreError> {
    let Some(conversion) = Conversion::begin(storage, path, Form::Plain)? else { return Ok(()) };
    conversion.finish(storage)?;
    sync_dir(storage, path.parent().unwrap_or(Path::new(".")))
}
