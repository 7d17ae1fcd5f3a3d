//! The kernel's sockets beside the ports: finds those in which something waits, and tells their ports.
//!
//! Consumes the readiness of descriptors, by epoll(7); produces a mark for the port and a ring of its bell. Must not
//! read from the sockets: their ports do.

use crate::udp::kernel_receive_drops;
use rialto_base::agent::Bell;
use std::os::fd::{AsFd, AsRawFd, BorrowedFd, OwnedFd, RawFd};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

/// The kernel's socket beside a port, as seen by whoever looks for what waits in it.
#[derive(Clone)]
pub(super) struct Beside {
    pub(super) socket: Arc<OwnedFd>,
    /// Something waits. Cleared by the port before it receives.
    pub(super) waits: Arc<AtomicBool>,
    pub(super) bell: Bell,
}

impl Beside {
    /// Datagrams for which the socket had no room. One system call.
    pub(super) fn drops(&self) -> u64 {
        kernel_receive_drops(self.socket.as_fd())
    }

    fn tell(&self) {
        self.waits.store(true, Ordering::Release);
        self.bell.ring();
    }
}

/// Tells the ports whose sockets `epoll` calls ready. One system call, and one for each that sleeps.
pub(super) fn tell_ready(epoll: BorrowedFd<'_>, kernel: &[Beside]) {
    // A NIC has eight ports.
    let mut events = [libc::epoll_event { events: 0, u64: 0 }; 8];
    // SAFETY: as many places as said, which live through the call; a timeout of 0 does not wait.
    let count = unsafe {
        libc::epoll_wait(epoll.as_raw_fd(), events.as_mut_ptr(), events.len() as libc::c_int, 0)
    };
    let count = usize::try_from(count).unwrap_or(0);
    for event in events.iter().take(count) {
        let at = event.u64 as usize;
        if let Some(beside) = kernel.get(at) {
            beside.tell();
        }
    }
}

/// A descriptor that is readable when one of `fds` is ready for `how` (EPOLLIN ...); each comes with
/// the number by which epoll_wait(2) calls it.
pub(super) fn epoll(
    fds: impl Iterator<Item = (RawFd, u64)>,
    how: libc::c_int,
) -> std::io::Result<OwnedFd> {
    use std::os::fd::FromRawFd;
    // SAFETY: no memory is involved.
    let epoll = unsafe { libc::epoll_create1(libc::EPOLL_CLOEXEC) };
    if epoll < 0 {
        return Err(std::io::Error::last_os_error());
    }
    // SAFETY: a new descriptor that nobody else owns.
    let epoll = unsafe { OwnedFd::from_raw_fd(epoll) };
    for (fd, number) in fds {
        let mut event = libc::epoll_event { events: how as u32, u64: number };
        // SAFETY: both descriptors are open, and the event lives through the call.
        let added =
            unsafe { libc::epoll_ctl(epoll.as_raw_fd(), libc::EPOLL_CTL_ADD, fd, &raw mut event) };
        if added != 0 {
            return Err(std::io::Error::last_os_error());
        }
    }
    Ok(epoll)
}
