//! Overflow: when the queues are nearly full, datagrams wait in the kernel's sockets beside them.
//!
//! So the first port holds as much as a socket, with few frames: these stay in the caches, and no more memory is locked. Consumes
//! how many frames wait; produces the limits of the XDP program, and the moment at which the first port reads its socket. Must not
//! know what a frame says.
//!
//! | stage | the program gives the first port's datagrams to | the port reads | ended by |
//! |---|---|---|---|
//! | no overflow | the queues | both | the program, at its limit |
//! | older frames wait | the socket | the queues | the receiving duty, when it has taken those frames |
//! | the socket is next | the socket | its lane, then the socket | the port, when the socket is empty |

use super::lanes::{Endpoint, RECEIVE_FRAMES, SHARE_FRAMES};
use crate::port::CYCLE_DATAGRAMS;
use af_xdp::{ProgramCounts, Rx};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

/// Frames that may wait in all queues and lanes before the first port overflows. Each further port has its share beside these, and
/// a driver's batch may be under way.
pub const OVERFLOW_FRAMES: u64 = 3_000;
const _: () = assert!(OVERFLOW_FRAMES + 64 <= (RECEIVE_FRAMES - 2 * SHARE_FRAMES) as u64);

/// What the ports and the receiving duty share.
pub(super) struct Overflow {
    counts: ProgramCounts,
    /// The frames that came before the overflow are in their lanes.
    is_socket_next: AtomicBool,
    /// Overflowed datagrams that the ports have read.
    read: AtomicU64,
}

impl Overflow {
    pub(super) fn new(counts: ProgramCounts) -> Overflow {
        Overflow { counts, is_socket_next: AtomicBool::new(false), read: AtomicU64::new(0) }
    }

    /// True if what the first port's socket has would pass older frames. `has_frames`: its lane has some.
    pub(super) fn is_behind_frames(&self, has_frames: impl FnOnce() -> bool) -> bool {
        self.counts.is_overflowing()
            && (!self.is_socket_next.load(Ordering::Acquire) || has_frames())
    }

    /// The first port has found its socket empty. True if that ends an overflow.
    pub(super) fn end(&self) -> bool {
        let ends = self.is_socket_next.load(Ordering::Acquire);
        if ends {
            self.counts.end_overflow();
            self.is_socket_next.store(false, Ordering::Release);
        }
        ends
    }

    /// A port has read so many datagrams of other hosts from its socket. Returns those that no overflow explains.
    pub(super) fn unexplained(&self, datagrams: u64) -> u64 {
        let overflowed = self.counts.overflowed();
        let with_these = |read: u64| (read + datagrams).min(overflowed).max(read);
        let before = self.read.update(Ordering::Relaxed, Ordering::Relaxed, with_these);
        datagrams - (with_these(before) - before)
    }
}

/// The receiving duty's part.
pub(super) struct OverflowWatch {
    shared: Arc<Overflow>,
    /// Tells the first port that its socket has something.
    socket_waits: Arc<AtomicBool>,
    /// For each queue, the frames that had arrived when the overflow was seen. Empty unless some of them wait.
    older: Vec<u64>,
}

impl OverflowWatch {
    pub(super) fn new(
        shared: Arc<Overflow>,
        socket_waits: Arc<AtomicBool>,
        queues: usize,
    ) -> OverflowWatch {
        OverflowWatch { shared, socket_waits, older: Vec::with_capacity(queues) }
    }

    #[inline(always)]
    pub(super) fn is_overflowing(&self) -> bool {
        self.shared.counts.is_overflowing()
    }

    /// Moves the program's limits, and follows an overflow. Returns after how many frames it must look again.
    pub(super) fn look(&mut self, queues: &mut [Rx], endpoints: &[Endpoint]) -> usize {
        let Overflow { counts, is_socket_next, .. } = &*self.shared;
        // Read first: a frame that arrives meanwhile then lowers the limits, and cannot raise them.
        let redirected = counts.redirected();
        let in_queues: u64 = queues.iter_mut().map(|rx| u64::from(rx.waiting())).sum();
        let waiting = in_queues + endpoints.iter().map(|port| u64::from(port.held)).sum::<u64>();
        let limit = |frames: u64| redirected + frames.saturating_sub(waiting);
        counts.set_limits(limit(OVERFLOW_FRAMES), limit(OVERFLOW_FRAMES + u64::from(SHARE_FRAMES)));

        if !is_socket_next.load(Ordering::Acquire) && counts.is_overflowing() {
            if self.older.is_empty() {
                self.older.extend(queues.iter_mut().map(Rx::arrived));
            }
            if queues.iter().zip(&self.older).all(|(rx, older)| rx.taken() >= *older) {
                self.older.clear();
                is_socket_next.store(true, Ordering::Release);
                self.socket_waits.store(true, Ordering::Release);
            }
        }
        let has_backlog = waiting >= CYCLE_DATAGRAMS as u64 || counts.is_overflowing();
        if has_backlog { 0 } else { CYCLE_DATAGRAMS }
    }
}

/// What the sockets have lost of the overflow. Their own count also has datagrams with a wrong checksum, which anybody can send.
#[derive(Default)]
pub(super) struct OverflowLosses {
    /// Both at the last look.
    drops: u64,
    overflowed: u64,
    lost: u64,
}

impl OverflowLosses {
    /// Takes the sockets' `drops`, and the `overflowed` frames as read after them. Returns all that was lost.
    pub(super) fn look(&mut self, drops: u64, overflowed: u64) -> u64 {
        let dropped = drops.saturating_sub(std::mem::replace(&mut self.drops, drops));
        let passed = overflowed.saturating_sub(std::mem::replace(&mut self.overflowed, overflowed));
        self.lost += dropped.min(passed);
        self.lost
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_socket_loses_no_more_than_has_overflowed_into_it() {
        let mut losses = OverflowLosses::default();
        let looks = [(3, 0), (3, 500), (103, 900), (104, 900)];
        assert_eq!(looks.map(|(drops, frames)| losses.look(drops, frames)), [0, 0, 100, 100]);
    }
}
