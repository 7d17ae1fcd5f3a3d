//! The host's queue behind a socket: how many of a handle's datagrams wait there, and what it means when it is full.
//!
//! The kernel charges a socket for each datagram until the card has sent it. With `IP_RECVERR` it also tells when the
//! interface's queue has no room, instead of dropping the datagram silently. Must not know what datagrams mean.

use super::cross_traffic::{CrossTraffic, LONG_BYTES};
use super::messages::Messages;
use super::open;
use super::transmit::{QUEUED_MAX, SLOTS};
use rialto_base::clock::monotonic_ns;
use std::os::fd::{AsRawFd, BorrowedFd};

/// The kernel charges at least so many bytes for a datagram, beside its payload.
const CHARGE_BYTES_MIN: usize = 512;
/// Between two tries at a full queue. Subscribers on this host get a copy with each try.
const RETRY_NS: u64 = 200_000;
/// A queue that has had nothing of this socket and no room for so long is a filter, or a device that does not work. Waiting would hold up the other
/// receivers.
const FULL_NS_MAX: u64 = 250_000_000;
/// Datagrams that have not moved for so long wait for the Ethernet address of a host that is gone, and not for the link.
const STILL_NS_MAX: u64 = 100_000_000;
/// After either, the port does not wait for so long. The kernel gives an address up within that time.
const IMPATIENT_NS: u64 = 3_000_000_000;
/// Tries of a datagram, if errors of earlier ones come between.
const TRIES: usize = 4;

/// What one handle knows of the queue.
pub(super) struct HostQueue {
    /// The socket sends to groups: it needs no Ethernet address, and gets no ICMP.
    is_multicast: bool,
    /// Of the last datagrams that the kernel has taken, by their number.
    lengths: [u16; QUEUED_MAX],
    taken: usize,
    /// At most so many of the newest of these are still in the host.
    unsent: usize,
    /// They do not count as taken yet. See [`Port::await_departures`](crate::Port::await_departures).
    are_awaited: bool,
    /// When the queue was found full first, and last.
    full: Option<(u64, u64)>,
    /// Until then a datagram for a full queue is dropped.
    drops_until: u64,
    still_since: Option<u64>,
    /// Until then nothing counts as unsent.
    blind_until: u64,
    cross_traffic: CrossTraffic,
}

impl HostQueue {
    /// Sets `IP_RECVERR`. Whoever receives on `socket` must then call [`forget_errors`] after an error.
    pub(super) fn watch(socket: BorrowedFd<'_>, is_multicast: bool) -> Box<HostQueue> {
        open::set_option(socket, (libc::IPPROTO_IP, libc::IP_RECVERR), 1);
        Box::new(HostQueue::new(is_multicast))
    }

    fn new(is_multicast: bool) -> HostQueue {
        HostQueue {
            is_multicast,
            lengths: [0; QUEUED_MAX],
            taken: 0,
            unsent: 0,
            are_awaited: false,
            full: None,
            drops_until: 0,
            still_since: None,
            blind_until: 0,
            cross_traffic: CrossTraffic::new(),
        }
    }

    /// As [`Messages::send`], but a full queue gives `EAGAIN`, and an error is that of the first message.
    pub(super) fn send(
        &mut self,
        socket: BorrowedFd<'_>,
        messages: &mut Messages<SLOTS>,
        (first, count): (usize, usize),
    ) -> Result<usize, i32> {
        if self.full.is_some_and(|(_, last)| monotonic_ns() < last + RETRY_NS) {
            return Err(libc::EAGAIN);
        }
        let mut tries = 0;
        loop {
            tries += 1;
            match messages.send(socket, first, count) {
                Ok(taken) => {
                    (first..first + taken).for_each(|at| self.note(messages.length(at)));
                    // The error that has ended the call is not told.
                    if taken < count && !self.is_multicast {
                        forget_errors(socket);
                    }
                    self.full = None;
                    return Ok(taken);
                }
                Err(libc::ENOBUFS) => {
                    return Err(
                        self.judge_full(open::charged_send_bytes(socket) > 0, monotonic_ns())
                    );
                }
                Err(errno) if errno == libc::EAGAIN || self.is_multicast => return Err(errno),
                Err(errno) => {
                    // The receiving handle may have read the error that this call was told of.
                    let may_be_older = forget_errors(socket) || tries == 1;
                    if !may_be_older || tries == TRIES {
                        return Err(errno);
                    }
                }
            }
        }
    }

    fn note(&mut self, length: usize) {
        self.lengths[self.taken % QUEUED_MAX] = length as u16;
        self.taken = self.taken.wrapping_add(1);
        self.unsent = (self.unsent + 1).min(QUEUED_MAX);
    }

    /// Of a datagram that the kernel has taken. The newest has the `age` 1.
    fn length(&self, age: usize) -> u16 {
        self.lengths[self.taken.wrapping_sub(age) % QUEUED_MAX]
    }

    /// `EAGAIN` if the datagram that found the queue full should wait, else `ENOBUFS`. `has_own`: it has datagrams of this
    /// socket, so it is a real queue.
    fn judge_full(&mut self, has_own: bool, now: u64) -> i32 {
        if has_own {
            (self.full, self.drops_until) = (None, 0);
        }
        let since = self.full.map_or(now, |(since, _)| since);
        if now < self.drops_until || now - since >= FULL_NS_MAX {
            (self.full, self.drops_until) = (None, now + IMPATIENT_NS);
            return libc::ENOBUFS;
        }
        self.full = Some((since, now));
        libc::EAGAIN
    }

    /// Datagrams that the kernel has taken and may not have sent. One system call, unless it is known that there are none.
    /// `queued`: those that wait in the port.
    pub(super) fn unsent(&mut self, socket: BorrowedFd<'_>, queued: usize) -> usize {
        if self.unsent > 0 {
            let (before, bytes) = (self.unsent, open::charged_send_bytes(socket));
            let now = monotonic_ns();
            self.judge_charge(bytes, now);
            let left = (self.unsent + 1..=before).map(|age| self.length(age));
            let long_left = left.filter(|length| *length >= LONG_BYTES).count();
            self.cross_traffic.look((before, self.unsent), long_left, now);
        }
        self.are_awaited &= self.unsent + queued > 0;
        self.unsent
    }

    /// The kernel charges the socket `bytes`. They may be those of other handles too.
    fn judge_charge(&mut self, mut bytes: usize, now: u64) {
        let before = std::mem::take(&mut self.unsent);
        while bytes > 0 && self.unsent < before {
            self.unsent += 1;
            let length = self.length(self.unsent);
            bytes = bytes.saturating_sub(usize::from(length) + CHARGE_BYTES_MIN);
        }
        let still_since = self.still_since.take().filter(|_| self.unsent == before);
        if self.is_multicast || self.unsent == 0 {
            return;
        }
        let since = still_since.unwrap_or(now);
        if now - since >= STILL_NS_MAX {
            self.blind_until = now + IMPATIENT_NS;
        }
        if now < self.blind_until {
            self.unsent = 0;
        } else {
            self.still_since = Some(since);
        }
    }

    pub(super) fn window_min(&self) -> usize {
        self.cross_traffic.window_min()
    }

    pub(super) fn await_departures(&mut self) {
        self.are_awaited = true;
    }

    /// The newest datagrams that the kernel has taken, and that reports must still wait for.
    #[inline]
    pub(super) fn awaited(&self) -> usize {
        if self.are_awaited { self.unsent } else { 0 }
    }
}

/// Empties the socket's queue of errors, such as ICMP for earlier datagrams: it takes room from the receive buffer, and wakes
/// the thread. True if it had any.
pub(super) fn forget_errors(socket: BorrowedFd<'_>) -> bool {
    let flags = libc::MSG_ERRQUEUE | libc::MSG_DONTWAIT;
    // SAFETY: the kernel writes nothing into a buffer of length 0.
    let take =
        |_: &usize| unsafe { libc::recv(socket.as_raw_fd(), std::ptr::null_mut(), 0, flags) >= 0 };
    // If more are left, the next call on the socket fails again.
    (0..crate::BURST).take_while(take).count() > 0
}

#[cfg(test)]
mod tests {
    use super::*;

    use rialto_base::types::units::MS;

    /// Five long datagrams are taken. Then the kernel's charge is read at these times; returns what counts as unsent each time.
    fn unsent(is_multicast: bool, readings: &[(u64, usize)]) -> Vec<usize> {
        let mut queue = HostQueue::new(is_multicast);
        (0..5).for_each(|_| queue.note(1_400));
        let read = |&(ms, bytes): &(u64, usize)| {
            queue.judge_charge(bytes, ms * MS);
            queue.unsent
        };
        readings.iter().map(read).collect()
    }

    #[test]
    fn the_charge_gives_at_least_the_datagrams_that_wait() {
        let readings = [(0, 99 * 2_304), (1, 3 * 2_304), (2, 2_304), (3, 0), (4, 2_304)];
        assert_eq!(unsent(false, &readings), [5, 4, 2, 0, 0]);
    }

    #[test]
    fn datagrams_for_a_host_that_is_gone_hold_nobody_up_for_long() {
        let readings = [(0, 11_520), (99, 11_520), (100, 11_520)];
        assert_eq!(unsent(false, &readings), [5, 5, 0]);
        assert_eq!(unsent(true, &readings), [5, 5, 5], "a line waits for its link");
        assert_eq!(unsent(false, &[(0, 11_520), (99, 6_912), (198, 6_912)]), [5, 4, 4]);
    }

    #[test]
    fn a_full_queue_is_waited_for_unless_it_takes_nothing() {
        let mut queue = HostQueue::new(true);
        let verdicts = [0, 249, 250, 251, 3_250, 6_250].map(|ms| queue.judge_full(false, ms * MS));
        let (waits, drops) = (libc::EAGAIN, libc::ENOBUFS);
        assert_eq!(verdicts, [waits, waits, drops, drops, drops, waits]);
        assert_eq!(
            [6_500, 6_501, 9_000].map(|ms| queue.judge_full(ms > 6_500, ms * MS)),
            [drops, waits, waits]
        );
    }
}
