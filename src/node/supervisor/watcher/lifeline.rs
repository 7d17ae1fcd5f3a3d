//! A page that a node shares with its watcher: a robust mutex, and the notice to send when that is given up.
//!
//! The kernel gives up a robust mutex as the first thing when its holder dies. Descriptors are closed only after the process's memory
//! is freed, which takes tens of milliseconds. Source: pthread_mutexattr_setrobust(3). Must not know what a notice says.

use crate::cluster::{NOTICE_BYTES, Notice};
use rustix::fs::{MemfdFlags, ftruncate, memfd_create};
use std::cell::UnsafeCell;
use std::io;
use std::mem::MaybeUninit;
use std::net::SocketAddrV4;
use std::os::fd::{AsRawFd, OwnedFd, RawFd};
use std::ptr::NonNull;
use std::sync::atomic::{AtomicU8, AtomicU16, AtomicU32, Ordering};

/// Zeros are valid for all but the mutex.
#[repr(C)]
struct Page {
    mutex: UnsafeCell<libc::pthread_mutex_t>,
    ip: AtomicU32,
    /// 0 while there is no notice, or only a part of one.
    port: AtomicU16,
    datagram: [AtomicU8; NOTICE_BYTES],
}

/// How the holder has let go.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum End {
    /// It has dropped its lifeline.
    Dropped,
    /// Its thread has ended without that: the process is being killed.
    Killed,
}

/// One process's mapping of the page.
pub(super) struct Lifeline {
    page: NonNull<Page>,
    is_held: bool,
}

// SAFETY: the page has only atomics and a mutex. A robust mutex refuses to be unlocked by another thread than its holder.
unsafe impl Send for Lifeline {}

impl Lifeline {
    /// A new page, and a descriptor of it that a child inherits.
    pub fn new() -> io::Result<(Lifeline, OwnedFd)> {
        let file = memfd_create("rialto-lifeline", MemfdFlags::empty())?;
        ftruncate(&file, size_of::<Page>() as u64)?;
        let lifeline = Lifeline::open(file.as_raw_fd())?;
        let mut attributes = MaybeUninit::uninit();
        let attributes = attributes.as_mut_ptr();
        // SAFETY: the attributes are initialised before their use, and nobody else has the page yet.
        let error = unsafe {
            libc::pthread_mutexattr_init(attributes);
            libc::pthread_mutexattr_setpshared(attributes, libc::PTHREAD_PROCESS_SHARED);
            libc::pthread_mutexattr_setrobust(attributes, libc::PTHREAD_MUTEX_ROBUST);
            libc::pthread_mutex_init(lifeline.page().mutex.get(), attributes)
        };
        if error == 0 { Ok((lifeline, file)) } else { Err(io::Error::from_raw_os_error(error)) }
    }

    /// Maps the page of [`Lifeline::new`].
    pub fn open(file: RawFd) -> io::Result<Lifeline> {
        let (len, access) = (size_of::<Page>(), libc::PROT_READ | libc::PROT_WRITE);
        // SAFETY: a new mapping, at an address of the kernel's choice.
        let at =
            unsafe { libc::mmap(std::ptr::null_mut(), len, access, libc::MAP_SHARED, file, 0) };
        let page = NonNull::new(at.cast()).filter(|_| at != libc::MAP_FAILED);
        Ok(Lifeline { page: page.ok_or_else(io::Error::last_os_error)?, is_held: false })
    }

    fn page(&self) -> &Page {
        // SAFETY: it stays mapped while this value lives.
        unsafe { self.page.as_ref() }
    }

    /// The calling thread holds it from now on. Waits for whoever holds it now, and returns how that one has let go.
    pub fn hold(&mut self) -> End {
        // SAFETY: `new` has initialised the mutex.
        let result = unsafe { libc::pthread_mutex_lock(self.page().mutex.get()) };
        self.is_held = true;
        if result == libc::EOWNERDEAD { End::Killed } else { End::Dropped }
    }

    /// Replaces the notice. No system call.
    pub fn set(&self, notice: Option<&Notice>) {
        let page = self.page();
        page.port.swap(0, Ordering::Acquire);
        let Some(Notice { to, datagram, .. }) = notice else { return };
        page.datagram
            .iter()
            .zip(datagram)
            .for_each(|(at, byte)| at.store(*byte, Ordering::Relaxed));
        page.ip.store(to.ip().to_bits(), Ordering::Relaxed);
        page.port.store(to.port(), Ordering::Release);
    }

    /// Address and datagram of the last notice.
    pub fn notice(&self) -> Option<(SocketAddrV4, [u8; NOTICE_BYTES])> {
        let page = self.page();
        let port = Some(page.port.load(Ordering::Acquire)).filter(|port| *port != 0)?;
        let to = SocketAddrV4::new(page.ip.load(Ordering::Relaxed).into(), port);
        Some((to, page.datagram.each_ref().map(|byte| byte.load(Ordering::Relaxed))))
    }
}

impl Drop for Lifeline {
    fn drop(&mut self) {
        // SAFETY: the mutex is initialised. While a thread holds it, it is in that thread's list, so the page then stays.
        unsafe {
            if !self.is_held || libc::pthread_mutex_unlock(self.page().mutex.get()) == 0 {
                libc::munmap(self.page.as_ptr().cast(), size_of::<Page>());
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::mpsc::channel;

    /// A thread holds a lifeline, and does `last` with it. Returns what the watcher finds.
    fn watch(last: fn(Lifeline)) -> (End, Option<(SocketAddrV4, [u8; NOTICE_BYTES])>) {
        let (mut own, file) = Lifeline::new().unwrap();
        let (mut watcher, (holds, is_held)) =
            (Lifeline::open(file.as_raw_fd()).unwrap(), channel());
        std::thread::spawn(move || {
            own.hold();
            holds.send(()).unwrap();
            own.set(Some(&notice()));
            last(own);
        });
        is_held.recv().unwrap();
        (watcher.hold(), watcher.notice())
    }

    fn notice() -> Notice {
        let datagram = std::array::from_fn(|at| at as u8);
        Notice { term: 1, to: "10.1.2.3:9150".parse().unwrap(), datagram }
    }

    #[test]
    fn the_watcher_gets_the_last_notice_however_the_holder_ends() {
        let left = Some((notice().to, notice().datagram));
        assert_eq!(watch(std::mem::forget), (End::Killed, left));
        assert_eq!(watch(|_own| std::panic::resume_unwind(Box::new(()))), (End::Dropped, left));
        assert_eq!(watch(|own| own.set(None)), (End::Dropped, None));
    }
}
