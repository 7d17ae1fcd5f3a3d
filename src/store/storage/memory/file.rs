//! A file or directory that a process of the simulated host holds open.
//!
//! Consumes what [`StorageFile`] asks for; draws the faults of its tier, and lets the process die where that is
//! planned. Must not know a file's name: unlinked or renamed, it stays the same file.

use super::world::World;
use super::{Tier, die, enter, lock, stall_in};
use crate::{Mapping, StorageFile};
use std::io;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard};

/// What a handle is of.
pub(super) enum What {
    File(u64),
    Directory(PathBuf),
}

/// A handle of one process.
pub(super) struct MemoryFile {
    pub(super) world: Arc<Mutex<World>>,
    pub(super) pid: u32,
    /// Process and a number of its own.
    pub(super) handle: u64,
    pub(super) what: What,
    pub(super) writable: bool,
    /// Keeps the file while it is open.
    pub(super) _token: Option<Arc<()>>,
}

impl MemoryFile {
    fn enter(&self) -> io::Result<MutexGuard<'_, World>> {
        enter(&self.world, self.pid, |_| {})
    }

    fn number(&self) -> io::Result<u64> {
        match self.what {
            What::File(number) => Ok(number),
            What::Directory(_) => Err(io::ErrorKind::IsADirectory.into()),
        }
    }

    /// For a change of the file.
    fn enter_to_write(&self) -> io::Result<(MutexGuard<'_, World>, u64)> {
        if !self.writable {
            return Err(io::Error::from_raw_os_error(libc::EBADF));
        }
        Ok((self.enter()?, self.number()?))
    }

    /// Refuses what the tier has no room for, up to `end` of the file; how far it goes otherwise.
    fn room(world: &mut World, number: u64, end: u64) -> io::Result<u64> {
        let inode = world.inode(number)?;
        let (tier, has) = (inode.tier, inode.allocated.next_multiple_of(4096));
        let ppm = world.faults[tier as usize].write_eio_ppm;
        if ppm > 0 && world.random.draw() % 1_000_000 < u64::from(ppm) {
            return Err(io::Error::from_raw_os_error(libc::EIO));
        }
        let wanted = end.next_multiple_of(4096).saturating_sub(has);
        Ok(end.min(has + world.fits(tier, wanted)))
    }
}

impl StorageFile for MemoryFile {
    fn len(&self) -> io::Result<u64> {
        let (mut world, number) = (self.enter()?, self.number()?);
        Ok(world.inode(number)?.len)
    }

    fn set_len(&self, bytes: u64) -> io::Result<()> {
        let (mut world, number) = self.enter_to_write()?;
        world.inode(number)?.set_len(bytes)
    }

    fn allocate(&self, offset: u64, bytes: u64) -> io::Result<()> {
        let (mut world, number) = self.enter_to_write()?;
        let end = offset + bytes;
        if MemoryFile::room(&mut world, number, end)? < end {
            return Err(io::Error::from_raw_os_error(libc::ENOSPC));
        }
        world.inode(number)?.allocate(end)
    }

    fn read_at(&self, into: &mut [u8], offset: u64) -> io::Result<usize> {
        let (mut world, number) = (self.enter()?, self.number()?);
        Ok(world.inode(number)?.read(into, offset))
    }

    fn write_all_at(&self, bytes: &[u8], offset: u64) -> io::Result<()> {
        if !self.writable {
            return Err(io::Error::from_raw_os_error(libc::EBADF));
        }
        let number = self.number()?;
        let mut world = enter(&self.world, self.pid, |world| {
            // Killed on the way: the kernel had copied so many pages.
            let pages = world.random.draw() % (bytes.len() as u64 / 4096 + 2);
            let len = (pages as usize * 4096).min(bytes.len());
            if let Ok(inode) = world.inode(number) {
                // The process is not there any more to hear of an error.
                let _ = inode.write(&bytes[..len], offset);
            }
        })?;
        world.counts.writes += 1;
        let end = offset + bytes.len() as u64;
        let room = MemoryFile::room(&mut world, number, end)?;
        let fits = room.saturating_sub(offset).min(bytes.len() as u64) as usize;
        world.inode(number)?.write(&bytes[..fits], offset)?;
        if fits < bytes.len() {
            return Err(io::Error::from_raw_os_error(libc::ENOSPC));
        }
        Ok(())
    }

    fn sync_data(&self) -> io::Result<()> {
        let (mut guard, number) = (self.enter()?, self.number()?);
        let world = &mut *guard;
        let tier = world.inode(number)?.tier;
        stall_in(world, self.pid, tier);
        if tier == Tier::Memory {
            return Ok(());
        }
        if let Some(left) =
            world.processes.get_mut(&self.pid).and_then(|p| p.crash_in_sync.as_mut())
        {
            *left -= 1;
            if *left == 0 {
                return Err(die(guard, self.pid));
            }
        }
        world.counts.syncs += 1;
        let ppm = world.faults[tier as usize].sync_eio_ppm;
        let fails = ppm > 0 && world.random.draw() % 1_000_000 < u64::from(ppm);
        let inode = world.inodes.get_mut(&number).ok_or(io::ErrorKind::NotFound)?;
        if fails {
            inode.fail_sync(&mut world.random);
            return Err(io::Error::from_raw_os_error(libc::EIO));
        }
        inode.sync();
        Ok(())
    }

    fn sync_all(&self) -> io::Result<()> {
        self.sync_data()
    }

    fn map(&self, bytes: usize, writable: bool) -> io::Result<Mapping> {
        if writable && !self.writable {
            return Err(io::Error::from_raw_os_error(libc::EACCES));
        }
        let (mut world, number) = (self.enter()?, self.number()?);
        let inode = world.inode(number)?;
        let (tier, has) = (inode.tier, inode.allocated.next_multiple_of(4096));
        let wanted = (bytes as u64).saturating_sub(has);
        if writable
            && world.faults[tier as usize].mapping_reserves
            && world.fits(tier, wanted) < wanted
        {
            return Err(io::Error::from_raw_os_error(libc::ENOMEM));
        }
        let inode = world.inode(number)?;
        let token = Arc::clone(&inode.token);
        let region = match writable {
            true => inode.map(bytes)?,
            false => inode.view(bytes)?,
        };
        if writable {
            world.keep_mapping(self.pid, &region);
        }
        let base = region.base();
        // SAFETY: whole pages, at least `bytes` of them, that stay mapped as long as the region, which
        // the mapping owns; a detached region keeps its address.
        Ok(unsafe { Mapping::new(base, bytes, Box::new((region, token))) })
    }

    fn is_alone(&self) -> io::Result<bool> {
        let (mut world, number) = (self.enter()?, self.number()?);
        // The inode's own, this handle's, and that of one mapping.
        Ok(self.writable && Arc::strong_count(&world.inode(number)?.token) <= 3)
    }

    fn try_lock(&self) -> io::Result<bool> {
        let mut world = self.enter()?;
        let lock = match &self.what {
            What::File(number) => &mut world.inode(*number)?.locked,
            What::Directory(path) => &mut world.directory_mut(path)?.locked,
        };
        if lock.is_some_and(|holder| holder != self.handle) {
            return Ok(false);
        }
        *lock = Some(self.handle);
        Ok(true)
    }

    fn unlock(&self) {
        let mut world = lock(&self.world);
        let lock = match &self.what {
            What::File(number) => world.inode(*number).ok().map(|i| &mut i.locked),
            What::Directory(path) => world.directory_mut(path).ok().map(|d| &mut d.locked),
        };
        if let Some(lock) = lock
            && *lock == Some(self.handle)
        {
            *lock = None;
        }
    }
}

impl Drop for MemoryFile {
    fn drop(&mut self) {
        self.unlock();
    }
}
