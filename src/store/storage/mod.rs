//! Where the files of the event store lie: the only door to a file system.
//!
//! Consumes paths and bytes; produces open files, mappings, locks, and what the host knows about
//! itself (boot, process, free space). Two of them: [`FileStorage`], the host's file systems, and
//! [`MemoryStorage`], a simulated host with crashes, power cuts and faults from a seed. Must not know
//! what a file holds. Nothing here is on the order path: a segment, once mapped, is a [`Mapping`], and
//! from there on it is pointer arithmetic.

mod files;
mod memory;

pub use files::FileStorage;
pub use memory::{Counts, Faults, MemoryStorage, SimulatedCrash, Tier};

use super::Medium;
use rialto_base::limits::Limits;
use std::any::Any;
use std::ffi::OsString;
use std::fmt::Debug;
use std::io;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::ptr::NonNull;
use std::sync::Arc;

/// How a file is opened.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum OpenMode {
    /// To read; it exists. Also a directory, to lock it.
    Read,
    /// To read and write; it exists.
    Write,
    /// To read and write; made empty, whatever was there.
    Create,
    /// As [`OpenMode::Create`]; only its owner may read it.
    Secret,
    /// To read and write; made when it is not there, kept as it is when it is.
    Keep,
}

/// What a directory lies on.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct FileSystem {
    /// Memory or disk.
    pub medium: Medium,
    /// Block, on hugetlbfs page, bytes; at least 4096.
    pub block_bytes: u64,
    /// Bytes that this process may still take; `None` = the file system tells no size.
    pub free_bytes: Option<u64>,
}

/// A host's file systems, as one process sees them. Errors are the system's: `NotFound`,
/// `AlreadyExists`, ENOSPC, EIO and so on. Every call may block.
pub trait Storage: Send + Sync + Debug {
    /// Opens a file.
    fn open(&self, path: &Path, mode: OpenMode) -> io::Result<Box<dyn StorageFile>>;
    /// True when there is a file or directory of that name.
    fn exists(&self, path: &Path) -> bool;
    /// True when there is a directory of that name.
    fn is_dir(&self, path: &Path) -> bool;
    /// Bytes of a file.
    fn len(&self, path: &Path) -> io::Result<u64>;
    /// Number of the user that a file or directory belongs to.
    fn owner(&self, path: &Path) -> io::Result<u32>;
    /// Names in a directory, in no order.
    fn list(&self, dir: &Path) -> io::Result<Vec<OsString>>;
    /// Makes a directory and those above it; fine when it is there.
    fn create_dir_all(&self, dir: &Path) -> io::Result<()>;
    /// Makes a directory for owner and group only; fine when it is there.
    fn create_private_dir(&self, dir: &Path) -> io::Result<()>;
    /// Removes an empty directory.
    fn remove_dir(&self, dir: &Path) -> io::Result<()>;
    /// Removes a file's name; its bytes stay with those who have it open or mapped.
    fn unlink(&self, path: &Path) -> io::Result<()>;
    /// Gives a file another name in the same directory, over a file that has it. At once: nobody sees
    /// neither or both.
    fn rename(&self, from: &Path, to: &Path) -> io::Result<()>;
    /// Makes what was created, renamed and unlinked in `dir` durable.
    fn sync_dir(&self, dir: &Path) -> io::Result<()>;
    /// The one absolute name of what exists.
    fn canonicalize(&self, path: &Path) -> io::Result<PathBuf>;
    /// What `dir` lies on.
    fn file_system(&self, dir: &Path) -> io::Result<FileSystem>;

    /// A number of this boot of the machine, 0 = unknown: then nothing tells boots apart.
    fn boot(&self) -> u64;
    /// A number that nobody can guess.
    fn random(&self) -> io::Result<u64>;
    /// Number of the user that this process runs as.
    fn user(&self) -> u32;
    /// Number of this process.
    fn pid(&self) -> u32;
    /// True while there is a process of that number.
    fn is_alive(&self, pid: u32) -> bool;

    /// The limits of the venue that has these files. They are here because some of them shape what is stored: whoever reads a
    /// day needs the values that wrote it.
    fn limits(&self) -> &Limits {
        &Limits::PRODUCT
    }

    /// A number that a file gets when it is made, and keeps when it is renamed. A copy has another one. 0 = not known.
    fn birth(&self, path: &Path) -> io::Result<u64> {
        self.len(path).map(|_| 0)
    }

    /// The whole of a small file.
    fn read(&self, path: &Path) -> io::Result<Vec<u8>> {
        let file = self.open(path, OpenMode::Read)?;
        let mut bytes = vec![0; usize::try_from(file.len()?).map_err(io::Error::other)?];
        let mut at = 0;
        while at < bytes.len() {
            match file.read_at(&mut bytes[at..], at as u64)? {
                0 => break,
                len => at += len,
            }
        }
        bytes.truncate(at);
        Ok(bytes)
    }

    /// Makes `path` a file of these bytes, at once and durably: whoever finds it, before or after any
    /// crash, finds the old one or the new one whole. By way of `path` + `.tmp`, which a crash may leave.
    fn write_durably(&self, path: &Path, bytes: &[u8]) -> io::Result<()> {
        self.write_whole(path, bytes, OpenMode::Create)
    }

    /// The same for what only the file's owner may read.
    fn write_secretly(&self, path: &Path, bytes: &[u8]) -> io::Result<()> {
        self.write_whole(path, bytes, OpenMode::Secret)
    }

    /// [`Storage::write_durably`] through a draft that is opened with `mode`.
    fn write_whole(&self, path: &Path, bytes: &[u8], mode: OpenMode) -> io::Result<()> {
        let mut draft = path.as_os_str().to_owned();
        draft.push(".tmp");
        let draft = PathBuf::from(draft);
        let file = self.open(&draft, mode)?;
        file.write_all_at(bytes, 0)?;
        file.sync_all()?;
        self.rename(&draft, path)?;
        self.sync_dir(path.parent().unwrap_or(Path::new("/")))
    }
}

/// The host's files: what everything but tests and simulation uses.
pub fn files() -> Arc<dyn Storage> {
    Arc::new(FileStorage)
}

/// An open file.
#[allow(clippy::len_without_is_empty)] // a length of bytes, not a collection
pub trait StorageFile: Send + Sync {
    /// Its bytes.
    fn len(&self) -> io::Result<u64>;
    /// Cuts it, or extends it by a hole.
    fn set_len(&self, bytes: u64) -> io::Result<()>;
    /// Allocates blocks and extends the file over them, never sparse: a hole would be filled by a
    /// write that can fail when the disk is full, and through a mapping that failure is a SIGBUS.
    fn allocate(&self, offset: u64, bytes: u64) -> io::Result<()>;
    /// Reads what is there, up to all of `into`; 0 = the end.
    fn read_at(&self, into: &mut [u8], offset: u64) -> io::Result<usize>;
    /// Writes all of it. An error may leave a part written.
    fn write_all_at(&self, bytes: &[u8], offset: u64) -> io::Result<()>;
    /// The same for many bytes that nobody will read soon: where it can, the system makes no copy of them in memory. They are
    /// durable only after a sync, too.
    fn write_uncached(&self, bytes: &[u8], offset: u64) -> io::Result<()> {
        self.write_all_at(bytes, offset)
    }
    /// Makes bytes and length durable. After an error nobody knows what is, and a second call would
    /// not tell.
    fn sync_data(&self) -> io::Result<()>;
    /// The same, and what else is known about the file.
    fn sync_all(&self) -> io::Result<()>;
    /// Nobody will read these bytes soon: the system's copy in memory may go, where it is on the disk. May wait until
    /// the kernel has run a task of its own on every CPU. Source: mm/fadvise.c, lru_add_drain_all.
    fn forget_copy(&self, _offset: u64, _bytes: u64) {}
    /// Moves the time of its last change back by so many seconds, where the file system allows that.
    fn backdate(&self, _seconds: u64) {}
    /// The parts of `range` that may hold something else than zeros, ascending. Where the file system does not know what
    /// was never written, that is all of it.
    fn written_parts(&self, range: Range<u64>) -> Vec<Range<u64>> {
        vec![range]
    }
    /// Maps its first `bytes`, shared with everyone who maps them.
    fn map(&self, bytes: usize, writable: bool) -> io::Result<Mapping>;
    /// True when nobody has the file open or mapped but this handle, which may write, and one mapping made from it.
    /// False or an error where the file system cannot tell. Whoever opens the file at the same time may wait for a
    /// moment.
    fn is_alone(&self) -> io::Result<bool>;
    /// Locks it for this handle alone; false = another has it. Never waits.
    fn try_lock(&self) -> io::Result<bool>;
    /// Gives the lock back, at once, whoever else still has the descriptor. Closing does it too.
    fn unlock(&self);

    /// Reads all of `into`, or fails with `UnexpectedEof`.
    fn read_exact_at(&self, mut into: &mut [u8], mut offset: u64) -> io::Result<()> {
        while !into.is_empty() {
            match self.read_at(into, offset)? {
                0 => return Err(io::ErrorKind::UnexpectedEof.into()),
                len => {
                    into = &mut into[len..];
                    offset += len as u64;
                }
            }
        }
        Ok(())
    }
}

/// Smallest page: touching each of these touches each page.
const PAGE_BYTES: usize = 4096;

/// Bytes of a file as memory: shared with every other mapping of it, in any process.
pub struct Mapping {
    base: NonNull<u8>,
    len: usize,
    _owner: Box<dyn Any + Send + Sync>,
}

// SAFETY: the owner may be sent and shared, and a base and a length are plain numbers; whoever goes
// through the pointer answers for what he does there.
unsafe impl Send for Mapping {}
// SAFETY: as above.
unsafe impl Sync for Mapping {}

impl Mapping {
    /// `len` bytes from `base` on that stay mapped as long as `owner` lives.
    ///
    /// # Safety
    /// They are readable, and writable when the file was mapped so, until `owner` is dropped; `base`
    /// is aligned to 4096.
    pub unsafe fn new(base: NonNull<u8>, len: usize, owner: Box<dyn Any + Send + Sync>) -> Mapping {
        assert!(base.addr().get().is_multiple_of(4096));
        Mapping { base, len, _owner: owner }
    }

    /// First byte.
    #[inline]
    pub fn base(&self) -> *mut u8 {
        self.base.as_ptr()
    }

    /// Bytes.
    #[inline]
    #[allow(clippy::len_without_is_empty)] // never empty
    pub fn len(&self) -> usize {
        self.len
    }

    /// Enters the pages that the file has already into this mapping, from byte `at` on, so that nobody meets a page
    /// fault there. It reads and changes no byte. Kernels before 5.14 do nothing.
    pub fn populate(&self, at: usize) {
        let first = at.min(self.len) / PAGE_BYTES * PAGE_BYTES;
        // SAFETY: whole pages inside the mapping, whose content stays. For reading: the kernel then enters 16 pages at
        // a time, and those of a file in memory are writable too.
        unsafe {
            let from = self.base.add(first).as_ptr();
            libc::madvise(from.cast(), self.len - first, libc::MADV_POPULATE_READ);
        }
    }

    /// Has the kernel make single pages from now on, without reading ahead. It would join up to 2 MiB into one folio, and a
    /// store through a mapping makes a whole folio dirty: the next sync would write all of it. Source: mm/filemap.c.
    pub fn use_single_pages(&self) {
        // SAFETY: advice about the whole mapping, whose content stays. A refusal only costs time.
        unsafe { libc::madvise(self.base().cast(), self.len, libc::MADV_RANDOM) };
    }

    /// Has the kernel make the pages of these bytes now, so that whoever writes there meets no page fault. The mapping
    /// is writable. ENOSPC: the disk has no room for them, not even where the file was allocated (ext4 may need a block
    /// for its tree). A store would end the process then (SIGBUS).
    pub fn touch(&self, at: usize, bytes: usize) -> io::Result<()> {
        assert!(at + bytes <= self.len);
        let first = at / PAGE_BYTES * PAGE_BYTES;
        // SAFETY: inside the mapping, as is all below.
        let from = unsafe { self.base.add(first) }.as_ptr();
        // SAFETY: whole pages of the mapping are made, and hold what the file holds.
        if unsafe { libc::madvise(from.cast(), at + bytes - first, libc::MADV_POPULATE_WRITE) } == 0
        {
            return Ok(());
        }
        match io::Error::last_os_error() {
            error if error.raw_os_error() == Some(libc::EFAULT) => {
                Err(io::Error::from_raw_os_error(libc::ENOSPC))
            }
            // Kernels before 5.14 cannot do it.
            error if error.raw_os_error() == Some(libc::EINVAL) => {
                for page in (first..at + bytes).step_by(PAGE_BYTES) {
                    // SAFETY: a byte of a writable mapping gets the value that it has. Volatile: the store is wanted
                    // for its page fault.
                    unsafe {
                        let byte = self.base.add(page).as_ptr();
                        byte.write_volatile(byte.read_volatile());
                    }
                }
                Ok(())
            }
            error => Err(error),
        }
    }
}
