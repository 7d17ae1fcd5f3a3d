//! The end of a growing file as memory, so that a small write needs no system call.
//!
//! What is written there outlives the process, as after `write`. The file grows in steps, and ends in zeros. Must not know what
//! the bytes mean.

use memmap2::{MmapMut, MmapOptions};
use rustix::fs::{FallocateFlags, fallocate, fstatfs};
use std::fs::File;
use std::io;

/// The file grows by so many bytes, with three system calls. That is room for some 800 FIX numbers.
const STEP_BYTES: u64 = 64 << 10;

/// File systems that write an allocated block in its place: ext4 and tmpfs. On a full one that copies on write, a write into
/// mapped memory would end the process. XFS copies once `cp` has shared the file's blocks. Source: statfs(2).
const IN_PLACE: [u32; 2] = [0xEF53, 0x0102_1994];

/// A part of a file. Nobody may shorten that file meanwhile.
pub(super) struct Mapped {
    memory: MmapMut,
    offset: u64,
}

impl Mapped {
    /// Allocates and maps at least `len` bytes from `offset` on. An error if the disk is full, or its file system is not fit.
    pub(super) fn at(file: &File, offset: u64, len: usize) -> io::Result<Mapped> {
        if !IN_PLACE.contains(&(fstatfs(file)?.f_type as u32)) {
            return Err(io::ErrorKind::Unsupported.into());
        }
        let len = (offset + len as u64).next_multiple_of(STEP_BYTES) - offset;
        fallocate(file, FallocateFlags::empty(), offset, len)?;
        // SAFETY: the file is in the services' private directory, and only one spool writes or cuts it.
        let memory = unsafe { MmapOptions::new().offset(offset).len(len as usize).map_mut(file)? };
        Ok(Mapped { memory, offset })
    }

    /// Puts `bytes` at `offset` of the file. False if that is not within this part; then nothing is written.
    pub(super) fn write(&mut self, bytes: &[u8], offset: u64) -> bool {
        let at = offset.checked_sub(self.offset).map(|at| at as usize);
        let place = at.and_then(|at| self.memory.get_mut(at..at + bytes.len()));
        place.map(|place| place.copy_from_slice(bytes)).is_some()
    }
}
