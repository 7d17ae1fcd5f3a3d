//! Wakes a thread for work that the kernel knows nothing of, such as records in a log or frames in a lane: an eventfd(2).
//!
//! Any number may ring. The first ring after the sleeper has answered costs one system call, and the others none. So a flood
//! costs the ringer one call for each time that the sleeper wakes.

use std::io;
use std::os::fd::{AsRawFd, FromRawFd, OwnedFd, RawFd};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

/// One of its ends; all are the same.
#[derive(Clone)]
pub struct Bell {
    fd: Arc<OwnedFd>,
    /// Rung, and not looked at since.
    rung: Arc<AtomicBool>,
}

impl Bell {
    /// Err: the host gives no descriptor.
    pub fn new() -> io::Result<Bell> {
        // SAFETY: integers only.
        let fd = unsafe { libc::eventfd(0, libc::EFD_CLOEXEC | libc::EFD_NONBLOCK) };
        if fd < 0 {
            return Err(io::Error::last_os_error());
        }
        // SAFETY: a new descriptor that nobody else owns.
        let fd = unsafe { OwnedFd::from_raw_fd(fd) };
        Ok(Bell { fd: Arc::new(fd), rung: Arc::new(AtomicBool::new(false)) })
    }

    /// Readable while it rings.
    pub fn fd(&self) -> RawFd {
        self.fd.as_raw_fd()
    }

    /// Call it when the work can be seen.
    #[inline]
    pub fn ring(&self) {
        if !self.rung.swap(true, Ordering::AcqRel) {
            self.write();
        }
    }

    /// Call it before looking for the work. False: nobody has rung, or the ringer has not written yet. That ring is answered next
    /// time: otherwise nobody would read what it writes, and the descriptor would stay readable.
    #[inline]
    pub fn answer(&self) -> bool {
        // The swap comes last. It makes the work of a ringer visible who has found the bell rung, and so does not write.
        self.rung.load(Ordering::Acquire) && self.read() && self.rung.swap(false, Ordering::AcqRel)
    }

    #[cold]
    fn write(&self) {
        let one = 1u64;
        // SAFETY: eight bytes that live through the call. It cannot be full: one per answer.
        let _ = unsafe { libc::write(self.fd(), (&raw const one).cast(), size_of::<u64>()) };
    }

    /// Whether it was written to.
    #[cold]
    fn read(&self) -> bool {
        let mut count = 0u64;
        // SAFETY: eight bytes that live through the call.
        unsafe { libc::read(self.fd(), (&raw mut count).cast(), size_of::<u64>()) == 8 }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::AtomicU64;

    use super::*;

    fn rings(bell: &Bell) -> bool {
        let mut poll = libc::pollfd { fd: bell.fd(), events: libc::POLLIN, revents: 0 };
        // SAFETY: one entry, which lives through the call.
        unsafe { libc::poll(&raw mut poll, 1, 0) == 1 }
    }

    #[test]
    fn it_rings_until_it_is_answered() {
        let bell = Bell::new().unwrap();
        let other = bell.clone();
        assert!(!rings(&bell));
        other.ring();
        other.ring();
        assert!(rings(&bell));
        bell.answer();
        assert!(!rings(&bell));
        bell.answer();
        other.ring();
        assert!(rings(&bell));
    }

    /// The ringer is stopped between his mark and his write; the sleeper looks in between.
    #[test]
    fn a_ring_that_comes_late_is_answered_too() {
        let bell = Bell::new().unwrap();
        bell.rung.store(true, Ordering::Release);
        bell.answer();
        bell.write();
        assert!(rings(&bell));
        bell.answer();
        assert!(!rings(&bell), "readable for ever: its thread sleeps no more");
        bell.ring();
        assert!(rings(&bell));
    }

    /// What was stored before a ring is seen by whoever sleeps only on the descriptor.
    #[test]
    fn nobody_sleeps_through_it() {
        const COUNT: u64 = 20_000;
        let bell = Bell::new().unwrap();
        let work = Arc::new(AtomicU64::new(0));
        let (ringer, done) = (bell.clone(), Arc::clone(&work));
        let thread = std::thread::spawn(move || {
            for i in 1..=COUNT {
                done.store(i, Ordering::Release);
                ringer.ring();
                if i % 7 == 0 {
                    std::thread::yield_now();
                }
            }
        });
        let mut seen = 0;
        while seen < COUNT {
            let mut poll = libc::pollfd { fd: bell.fd(), events: libc::POLLIN, revents: 0 };
            // SAFETY: one entry, which lives through the call.
            let woken = unsafe { libc::poll(&raw mut poll, 1, 10_000) };
            assert_eq!(woken, 1, "asleep after {seen} of {COUNT}");
            bell.answer();
            seen = work.load(Ordering::Acquire);
        }
        thread.join().unwrap();
    }
}
