//! The host's file systems.
//!
//! Consumes and produces what [`Storage`] says, by plain system calls. Keeps nothing.

use super::{FileSystem, Mapping, OpenMode, PAGE_BYTES, Storage, StorageFile};
use crate::Medium;
use memmap2::MmapOptions;
use rustix::fs::{
    FlockOperation, FsWord, OFlags, StatFs, fcntl_getfl, fcntl_setfl, flock, fstatfs,
};
use rustix::io::Errno;
use std::ffi::OsString;
use std::fs::{self, File, OpenOptions};
use std::io;
use std::ops::Range;
use std::os::fd::AsRawFd;
use std::os::unix::fs::{DirBuilderExt, FileExt, MetadataExt, OpenOptionsExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::ptr::NonNull;

/// Kinds of file system as statfs(2) tells them. Source: linux/magic.h.
const HUGETLBFS_MAGIC: FsWord = 0x9584_58F6;
const TMPFS_MAGIC: FsWord = 0x0102_1994;
/// Signal for news of a descriptor. Source: asm-generic/fcntl.h.
const F_SETSIG: libc::c_int = 10;

/// Fewer bytes are written faster through the page cache: a direct write waits for the disk once more than the sync does.
const DIRECT_BYTES_MIN: usize = 64 << 10;

/// The host's files.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct FileStorage;

impl Storage for FileStorage {
    fn open(&self, path: &Path, mode: OpenMode) -> io::Result<Box<dyn StorageFile>> {
        let mut options = OpenOptions::new();
        options.read(true);
        match mode {
            OpenMode::Read => {}
            OpenMode::Write => _ = options.write(true),
            OpenMode::Create => _ = options.write(true).create(true).truncate(true),
            OpenMode::Secret => _ = options.write(true).create(true).truncate(true).mode(0o600),
            OpenMode::Keep => _ = options.write(true).create(true).truncate(false),
        }
        let was_there = mode == OpenMode::Secret && path.exists();
        let file = options.open(path)?;
        // It may have been there with another mode. A share that has no modes may refuse to change one.
        if mode == OpenMode::Secret && was_there {
            file.set_permissions(fs::Permissions::from_mode(0o600))?;
        }
        Ok(Box::new(HostFile(file)))
    }

    fn exists(&self, path: &Path) -> bool {
        path.exists()
    }

    fn is_dir(&self, path: &Path) -> bool {
        path.is_dir()
    }

    fn len(&self, path: &Path) -> io::Result<u64> {
        Ok(fs::metadata(path)?.len())
    }

    fn birth(&self, path: &Path) -> io::Result<u64> {
        // File systems use the number of an inode again, and not all of them keep the time of birth.
        let meta = fs::metadata(path)?;
        let born = meta.created().ok().and_then(|at| at.duration_since(std::time::UNIX_EPOCH).ok());
        Ok(meta.ino().rotate_left(32) ^ u64::from(born.map_or(0, |born| born.subsec_nanos())))
    }

    fn owner(&self, path: &Path) -> io::Result<u32> {
        Ok(fs::metadata(path)?.uid())
    }

    fn list(&self, dir: &Path) -> io::Result<Vec<OsString>> {
        fs::read_dir(dir)?.map(|entry| Ok(entry?.file_name())).collect()
    }

    fn create_dir_all(&self, dir: &Path) -> io::Result<()> {
        fs::create_dir_all(dir)
    }

    fn create_private_dir(&self, dir: &Path) -> io::Result<()> {
        match fs::DirBuilder::new().mode(0o750).create(dir) {
            Err(error) if error.kind() != io::ErrorKind::AlreadyExists => Err(error),
            _ => Ok(()),
        }
    }

    fn remove_dir(&self, dir: &Path) -> io::Result<()> {
        fs::remove_dir(dir)
    }

    fn unlink(&self, path: &Path) -> io::Result<()> {
        fs::remove_file(path)
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        fs::rename(from, to)
    }

    fn sync_dir(&self, dir: &Path) -> io::Result<()> {
        File::open(dir)?.sync_all()
    }

    fn canonicalize(&self, path: &Path) -> io::Result<PathBuf> {
        path.canonicalize()
    }

    fn file_system(&self, dir: &Path) -> io::Result<FileSystem> {
        file_system_of(&File::open(dir)?)
    }

    fn boot(&self) -> u64 {
        // Read once: a process in the sandbox can no longer, and would take its hot tier for that of another boot.
        static BOOT: std::sync::OnceLock<u64> = std::sync::OnceLock::new();
        *BOOT.get_or_init(|| match fs::read("/proc/sys/kernel/random/boot_id") {
            Ok(id) => {
                let (low, high) = id.split_at(id.len() / 2);
                u64::from(crc32c::crc32c(low)) << 32 | u64::from(crc32c::crc32c(high))
            }
            Err(_) => 0, // no /proc: then nothing tells boots apart
        })
    }

    fn random(&self) -> io::Result<u64> {
        let mut bytes = [0; 8];
        getrandom::fill(&mut bytes).map_err(|e| io::Error::other(e.to_string()))?;
        Ok(u64::from_le_bytes(bytes))
    }

    fn user(&self) -> u32 {
        // SAFETY: no arguments, no failure.
        unsafe { libc::geteuid() }
    }

    fn pid(&self) -> u32 {
        std::process::id()
    }

    fn is_alive(&self, pid: u32) -> bool {
        let Ok(pid) = libc::pid_t::try_from(pid) else { return false };
        if pid == 0 {
            return false;
        }
        // SAFETY: signal 0 is not sent, only checked.
        let answer = unsafe { libc::kill(pid, 0) };
        answer == 0 || io::Error::last_os_error().raw_os_error() == Some(libc::EPERM)
    }
}

/// What an open file or directory lies on.
fn file_system_of(file: &File) -> io::Result<FileSystem> {
    Ok(file_system(&fstatfs(file)?))
}

/// Bytes to map for a mapping of `bytes`. Of less than a huge page munmap takes nothing back, and nobody is told: the
/// mapping would stay, and the page with it. Source: munmap(2).
fn mapped_bytes(file_system: FileSystem, bytes: usize) -> usize {
    let FileSystem { medium, block_bytes, .. } = file_system;
    let page_bytes = if medium == Medium::HugePages { block_bytes as usize } else { 4096 };
    bytes.next_multiple_of(page_bytes)
}

fn file_system(stat: &StatFs) -> FileSystem {
    let medium = match stat.f_type {
        HUGETLBFS_MAGIC => Medium::HugePages,
        TMPFS_MAGIC => Medium::Memory,
        _ => Medium::Degraded,
    };
    let block_bytes = u64::try_from(stat.f_bsize).unwrap_or(4096).max(4096);
    // What is free is counted in fragments (statvfs(3)), which may be shorter than that. Where their size is not told,
    // they are blocks, as in glibc's statvfs.
    let fragment = if stat.f_frsize > 0 { stat.f_frsize } else { stat.f_bsize };
    let fragment_bytes = u64::try_from(fragment).unwrap_or(4096);
    let free_bytes = free_bytes(fragment_bytes, stat.f_blocks, stat.f_bavail);
    FileSystem { medium, block_bytes, free_bytes }
}

/// Free bytes of a file system of `blocks` of which `available` may be taken; `None` when it tells no
/// size. tmpfs with `size=0` says 0 of 0, hugetlbfs without `size=` 0 of 0 or -1 of -1. Source:
/// fs/hugetlbfs/inode.c, hugetlbfs_statfs; mm/shmem.c, shmem_statfs.
fn free_bytes(block_bytes: u64, blocks: u64, available: u64) -> Option<u64> {
    let told = blocks > 0 && available <= blocks && blocks.checked_mul(block_bytes).is_some();
    told.then(|| available * block_bytes)
}

/// What fallocate does, where there is none: writes zeros behind the file's end, and over what reads as
/// zeros before it, which may be a hole. Never over anything else: the file may be somebody's records.
/// Nobody else may write the file meanwhile.
fn allocate_by_writing(file: &dyn StorageFile, offset: u64, bytes: u64) -> io::Result<()> {
    const BLOCK_BYTES: usize = 4096;
    let zeros = [0u8; BLOCK_BYTES];
    let mut found = [0u8; BLOCK_BYTES];
    let (mut at, end, file_bytes) = (offset, offset + bytes, file.len()?);
    while at < end {
        // To the end of a block of the file system: a hole has whole ones.
        let len = (BLOCK_BYTES - at as usize % BLOCK_BYTES).min((end - at) as usize);
        let there = file_bytes.saturating_sub(at).min(len as u64) as usize;
        file.read_exact_at(&mut found[..there], at)?;
        if found[..there].iter().all(|&b| b == 0) {
            file.write_all_at(&zeros[..len], at)?;
        } else if there < len {
            file.write_all_at(&zeros[there..len], at + there as u64)?;
        }
        at += len as u64;
    }
    Ok(())
}

/// A file of the host, or a directory to lock.
struct HostFile(File);

impl HostFile {
    /// Writes with O_DIRECT. Nobody else may use this descriptor meanwhile.
    fn write_directly(&self, bytes: &[u8], offset: u64) -> io::Result<()> {
        let flags = fcntl_getfl(&self.0)?;
        fcntl_setfl(&self.0, flags | OFlags::DIRECT)?;
        let written = self.0.write_all_at(bytes, offset);
        fcntl_setfl(&self.0, flags)?;
        written
    }
}

impl StorageFile for HostFile {
    fn len(&self) -> io::Result<u64> {
        Ok(self.0.metadata()?.len())
    }

    fn set_len(&self, bytes: u64) -> io::Result<()> {
        self.0.set_len(bytes)
    }

    fn backdate(&self, seconds: u64) {
        let changed = self.0.metadata().and_then(|meta| meta.modified()).ok();
        let earlier =
            changed.and_then(|at| at.checked_sub(std::time::Duration::from_secs(seconds)));
        earlier.into_iter().for_each(|at| _ = self.0.set_modified(at));
    }

    fn allocate(&self, offset: u64, bytes: u64) -> io::Result<()> {
        let (Ok(start), Ok(len)) = (libc::off_t::try_from(offset), libc::off_t::try_from(bytes))
        else {
            return Err(io::ErrorKind::InvalidInput.into());
        };
        loop {
            // SAFETY: plain system call on a descriptor that `self` keeps open.
            if unsafe { libc::fallocate(self.0.as_raw_fd(), 0, start, len) } == 0 {
                return Ok(());
            }
            let error = io::Error::last_os_error();
            match error.raw_os_error() {
                Some(libc::EINTR) => continue,
                // A file system without fallocate.
                Some(libc::EOPNOTSUPP) => return allocate_by_writing(self, offset, bytes),
                _ => return Err(error),
            }
        }
    }

    fn read_at(&self, into: &mut [u8], offset: u64) -> io::Result<usize> {
        loop {
            match self.0.read_at(into, offset) {
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                answer => return answer,
            }
        }
    }

    fn write_all_at(&self, bytes: &[u8], offset: u64) -> io::Result<()> {
        self.0.write_all_at(bytes, offset)
    }

    /// Whole pages go past the page cache. The parts of pages at both ends go through it, so no other byte of the file is written.
    fn write_uncached(&self, bytes: &[u8], offset: u64) -> io::Result<()> {
        let head_bytes = (offset.next_multiple_of(PAGE_BYTES as u64) - offset) as usize;
        let (head, rest) = bytes.split_at(head_bytes.min(bytes.len()));
        let (pages, tail) = rest.split_at(rest.len() / PAGE_BYTES * PAGE_BYTES);
        let pages_at = offset + head.len() as u64;
        if pages.len() < DIRECT_BYTES_MIN {
            return self.write_all_at(bytes, offset);
        }
        match self.write_directly(pages, pages_at) {
            // The file system has no O_DIRECT, or wants another alignment.
            Err(error) if error.kind() == io::ErrorKind::InvalidInput => {
                self.write_all_at(bytes, offset)
            }
            written => written
                .and_then(|()| self.write_all_at(head, offset))
                .and_then(|()| self.write_all_at(tail, pages_at + pages.len() as u64)),
        }
    }

    fn sync_data(&self) -> io::Result<()> {
        self.0.sync_data()
    }

    fn sync_all(&self) -> io::Result<()> {
        self.0.sync_all()
    }

    fn forget_copy(&self, offset: u64, bytes: u64) {
        let (Ok(start), Ok(len)) = (libc::off_t::try_from(offset), libc::off_t::try_from(bytes))
        else {
            return;
        };
        // SAFETY: plain system call on a descriptor that `self` keeps open. It is advice: a refusal changes nothing.
        unsafe { libc::posix_fadvise(self.0.as_raw_fd(), start, len, libc::POSIX_FADV_DONTNEED) };
    }

    /// Blocks that are allocated and were never written count as holes on ext4, XFS and tmpfs, until a read brings them
    /// into the page cache: so all parts are found before any is read. Source: lseek(2).
    fn written_parts(&self, range: Range<u64>) -> Vec<Range<u64>> {
        use rustix::fs::{SeekFrom, seek};
        let (mut parts, mut at) = (Vec::new(), range.start);
        loop {
            let start = match seek(&self.0, SeekFrom::Data(at)) {
                Err(rustix::io::Errno::NXIO) => range.end,
                found => found.unwrap_or(at),
            };
            if start >= range.end {
                return parts;
            }
            let hole = seek(&self.0, SeekFrom::Hole(start)).ok().filter(|&hole| hole > start);
            at = hole.unwrap_or(range.end).min(range.end);
            parts.push(start..at);
        }
    }

    fn map(&self, bytes: usize, writable: bool) -> io::Result<Mapping> {
        let mut options = MmapOptions::new();
        options.len(mapped_bytes(file_system_of(&self.0)?, bytes));
        let map =
            if writable { options.map_raw(&self.0) } else { options.map_raw_read_only(&self.0) }?;
        let base = NonNull::new(map.as_mut_ptr()).ok_or(io::ErrorKind::InvalidInput)?;
        // SAFETY: memmap2 maps at least `bytes` and unmaps them when `map` is dropped, which the mapping
        // owns.
        Ok(unsafe { Mapping::new(base, bytes, Box::new(map)) })
    }

    /// A write lease is given to who has the only open file of an inode; a mapping keeps its file open. Source:
    /// fcntl(2), F_SETLEASE; fs/locks.c, check_conflicting_open.
    fn is_alone(&self) -> io::Result<bool> {
        let fd = self.0.as_raw_fd();
        // SAFETY: plain system calls on a descriptor that `self` keeps open. Who opens the file while the lease is
        // held has the kernel send this process a signal: one that is ignored by default, unlike SIGIO.
        unsafe {
            if libc::fcntl(fd, F_SETSIG, libc::SIGURG) != 0 {
                return Err(io::Error::last_os_error());
            }
            if libc::fcntl(fd, libc::F_SETLEASE, libc::F_WRLCK) != 0 {
                let error = io::Error::last_os_error();
                return if error.kind() == io::ErrorKind::WouldBlock {
                    Ok(false)
                } else {
                    Err(error)
                };
            }
            match libc::fcntl(fd, libc::F_SETLEASE, libc::F_UNLCK) {
                0 => Ok(true),
                _ => Err(io::Error::last_os_error()),
            }
        }
    }

    fn try_lock(&self) -> io::Result<bool> {
        match flock(&self.0, FlockOperation::NonBlockingLockExclusive) {
            Ok(()) => Ok(true),
            Err(Errno::WOULDBLOCK) => Ok(false),
            Err(error) => Err(error.into()),
        }
    }

    fn unlock(&self) {
        // Closing is not enough: a child process between fork and exec still has the descriptor, and
        // the lock with it. If this fails, closing still ends the lock.
        let _ = flock(&self.0, FlockOperation::Unlock);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_system_without_a_size_is_neither_full_nor_endless() {
        for (blocks, available, free) in [
            (10, 3, Some(3 * 4096)),
            (10, 0, Some(0)),
            (0, 0, None),
            (u64::MAX, u64::MAX, None),
            (u64::MAX, u64::MAX - 5, None),
            (10, u64::MAX, None),
            (0, 1, None),
        ] {
            assert_eq!(free_bytes(4096, blocks, available), free, "{available} of {blocks}");
        }
    }

    #[test]
    fn free_bytes_are_counted_in_fragments() {
        let mut stat = rustix::fs::statfs("/").unwrap();
        stat.f_blocks = 1_000;
        stat.f_bavail = 10;
        for (block, fragment, block_bytes, free) in [
            (4096, 4096, 4096, 40_960),
            (1024, 1024, 4096, 10_240),
            (65_536, 512, 65_536, 5_120),
            (4096, 0, 4096, 40_960),
        ] {
            stat.f_bsize = block;
            stat.f_frsize = fragment;
            let found = file_system(&stat);
            assert_eq!((found.block_bytes, found.free_bytes), (block_bytes, Some(free)));
        }
    }

    /// As on a full disk: the kernel has no block for the page.
    #[test]
    fn a_page_that_cannot_be_made_is_an_error_and_no_signal() {
        let file = HostFile(tempfile::tempfile().unwrap());
        file.set_len(4096).unwrap();
        let map = file.map(3 * 4096, true).unwrap();
        map.touch(100, 3_000).unwrap();
        assert_eq!(map.touch(4_000, 100).unwrap_err().raw_os_error(), Some(libc::ENOSPC));
    }

    /// In memory that is not aligned as the file is, O_DIRECT is refused as by a file system without it.
    #[test]
    fn an_uncached_write_changes_its_own_bytes_and_no_others() {
        let source = HostFile(tempfile::tempfile().unwrap());
        let content = Vec::from_iter((0..300_000u32).map(|at| (at % 251) as u8 + 1));
        source.write_all_at(&content, 0).unwrap();
        let map = source.map(content.len(), false).unwrap();
        // SAFETY: the mapping has so many bytes, and nobody writes them.
        let pages = unsafe { std::slice::from_raw_parts(map.base(), content.len()) };
        for (from, offset, len) in [
            (4_096, 4_096, 128 << 10),
            (4_128, 4_128, 200_000),
            (4_129, 4_128, 200_000),
            (4_128, 4_128, 96),
            (8_000, 8_000, 0),
        ] {
            let file = HostFile(tempfile::tempfile().unwrap());
            let mut wanted = vec![0xFF; content.len()];
            file.write_all_at(&wanted, 0).unwrap();
            file.write_uncached(&pages[from..from + len], offset as u64).unwrap();
            wanted[offset..offset + len].copy_from_slice(&content[from..from + len]);
            let mut found = vec![0; wanted.len()];
            file.read_exact_at(&mut found, 0).unwrap();
            assert!(found == wanted, "{len} bytes at {offset}");
        }
    }

    #[test]
    fn a_store_into_single_pages_makes_one_page_dirty() {
        let dirtied_bytes = || {
            let text = fs::read_to_string("/proc/thread-self/io").ok()?;
            text.lines().find_map(|line| line.strip_prefix("write_bytes: ")?.parse::<u64>().ok())
        };
        let (file, bytes) = (HostFile(tempfile::tempfile().unwrap()), 10 << 20);
        file.allocate(0, bytes as u64).unwrap();
        let map = file.map(bytes, true).unwrap();
        map.use_single_pages();
        map.touch(0, bytes).unwrap();
        file.sync_data().unwrap();
        let before = dirtied_bytes();
        for mib in 0..10 {
            // SAFETY: inside the writable mapping, which nobody else has.
            unsafe { map.base().add(mib << 20).write_volatile(1) };
        }
        // The largest pages have 64 KiB. A kernel without this account, or a file in memory, shows none.
        let dirtied = dirtied_bytes().unwrap_or(0) - before.unwrap_or(0);
        assert!(dirtied <= 10 * (64 << 10), "{dirtied}");
    }

    #[test]
    fn a_mapping_has_whole_pages_of_its_file_system() {
        let on = |medium| FileSystem { medium, block_bytes: 2 << 20, free_bytes: None };
        assert_eq!(mapped_bytes(on(Medium::HugePages), 4096), 2 << 20);
        assert_eq!(mapped_bytes(on(Medium::HugePages), (2 << 20) + 1), 4 << 20);
        assert_eq!(mapped_bytes(on(Medium::Degraded), 5_000), 8192);
    }

    /// Bytes, holes and the end of a file: what is there stays, what is not is allocated.
    #[test]
    fn without_fallocate_no_byte_that_is_there_is_written_over() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("a");
        for (offset, bytes) in
            [(0, 64 << 10), (100, 9_000), (8_000, 30_000), (20_000, 1), (30_000, 50_000), (0, 0)]
        {
            let file = FileStorage.open(&path, OpenMode::Create).unwrap();
            let mut wanted = vec![0; 30_001];
            for (at, byte) in [(0, 1), (5_000, 2), (8_191, 3), (20_000, 4), (30_000, 5)] {
                file.write_all_at(&[byte], at).unwrap();
                wanted[at as usize] = byte;
            }
            wanted.resize(wanted.len().max((offset + bytes) as usize), 0);
            allocate_by_writing(&*file, offset, bytes).unwrap();
            assert_eq!(fs::read(&path).unwrap(), wanted, "{bytes} from {offset}");
            let allocated = fs::metadata(&path).unwrap().blocks() * 512;
            assert!(allocated >= bytes, "{bytes} from {offset}: a hole is left");
        }
    }
}
