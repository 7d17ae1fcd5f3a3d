//! When a client's bytes have reached this host, also those that still wait in the socket. An order's age counts from then.
//!
//! Pure: the connection tells counts and times. Must not know what the bytes mean.

use rialto_base::types::Nanos;
use rialto_base::types::units::MS;
use std::collections::VecDeque;

/// A connection has a turn at least every 20 ms. After a longer time the gateway was paused, and new bytes may be that old.
const PAUSE_NS: u64 = 100 * MS;

/// The bytes of a stream, as pairs of a count from its beginning and the time by which so many had come.
#[derive(Default)]
struct Stamps(VecDeque<(u64, Nanos)>);

impl Stamps {
    fn add(&mut self, through: u64, time: Nanos) {
        match self.0.back_mut() {
            Some((last, _)) if *last >= through => {}
            // So a stall of ten seconds needs ten thousand.
            Some((last, then)) if time.since(*then) < MS => *last = through,
            _ => self.0.push_back((through, time)),
        }
    }

    /// The time of the byte at `offset`.
    fn of(&self, offset: u64) -> Option<Nanos> {
        self.0.get(self.0.partition_point(|(through, _)| *through <= offset)).map(|(_, time)| *time)
    }

    fn forget_before(&mut self, offset: u64) {
        self.0.drain(..self.0.partition_point(|(through, _)| *through <= offset));
    }
}

/// See the module's head. With TLS, the socket's bytes are not those of the input.
#[derive(Default)]
pub struct Arrivals {
    socket: Stamps,
    /// Bytes that were read from the socket, and the time of the last of them.
    read: u64,
    read_at: Nanos,
    input: Stamps,
    /// Bytes that were added to the input.
    added: u64,
    /// The time of the last turn, and what counts as the arrival of bytes that are new in this one.
    turn: Option<Nanos>,
    new_at: Nanos,
}

impl Arrivals {
    /// A turn begins, with `left` bytes of earlier input. True: it is the first after a pause.
    pub fn begin_turn(&mut self, now: Nanos, left: usize) -> bool {
        self.new_at =
            self.turn.replace(now).filter(|last| now.since(*last) > PAUSE_NS).unwrap_or(now);
        self.input.forget_before(self.added.saturating_sub(left as u64));
        self.new_at < now
    }

    /// So many bytes wait in the socket.
    pub fn note_unread(&mut self, count: u64) {
        self.socket.add(self.read + count, self.new_at);
    }

    /// So many bytes were read from the socket.
    pub fn note_read(&mut self, count: usize) {
        self.read_at = self.socket.of(self.read).unwrap_or(self.new_at);
        self.read += count as u64;
        self.socket.forget_before(self.read);
    }

    /// The most bytes that may be read at once and still have one time.
    pub fn of_one_time(&self) -> usize {
        let next = self.socket.0.front().map(|(through, _)| through.saturating_sub(self.read));
        next.filter(|count| *count > 0).map_or(usize::MAX, |count| count as usize)
    }

    /// What was read last has added so many bytes to the input.
    pub fn note_input(&mut self, count: usize) {
        self.added += count as u64;
        self.input.add(self.added, self.read_at);
    }

    /// How long the first of the last `left` bytes of the input has waited at `now`, ns.
    pub fn waited_ns(&self, left: usize, now: Nanos) -> u64 {
        self.input.of(self.added.saturating_sub(left as u64)).map_or(0, |time| now.since(time))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(arrivals: &mut Arrivals, most: usize) -> usize {
        let count = most.min(arrivals.of_one_time());
        arrivals.note_read(count);
        arrivals.note_input(count);
        count
    }

    #[test]
    fn bytes_that_waited_in_the_socket_keep_their_age() {
        let arrivals = &mut Arrivals::default();
        arrivals.begin_turn(Nanos(1_000 * MS), 0);
        read(arrivals, 10);
        for (ms, unread) in [(1_020, 100), (1_040, 100), (1_060, 130)] {
            arrivals.begin_turn(Nanos(ms * MS), 10);
            arrivals.note_unread(unread);
        }
        arrivals.begin_turn(Nanos(1_080 * MS), 10);
        assert_eq!([4_096, 4_096, 7].map(|most| read(arrivals, most)), [100, 30, 7]);
        let waited_ms = [147, 138, 137, 38, 37, 7, 0]
            .map(|left| arrivals.waited_ns(left, Nanos(1_080 * MS)) / MS);
        assert_eq!(waited_ms, [80, 80, 60, 60, 20, 0, 0]);
    }

    #[test]
    fn what_is_found_after_a_pause_of_the_gateway_may_be_as_old_as_that() {
        let arrivals = &mut Arrivals::default();
        arrivals.begin_turn(Nanos(1_000 * MS), 0);
        arrivals.begin_turn(Nanos(4_000 * MS), 0);
        read(arrivals, 10);
        assert_eq!(arrivals.waited_ns(10, Nanos(4_000 * MS)), 3_000 * MS);
    }
}
