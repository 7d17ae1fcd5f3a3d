//! The requests of one host that wait for an answer.
//!
//! Consumes requests; produces the next one to answer. The host's ports take turns, so subscribers behind one address get equal
//! parts. Each port's requests keep their order. Must not know budgets or messages.

use rialto_base::limits::{Limit, Limits};
use rialto_base::types::Nanos;
use std::net::SocketAddrV4;

/// A subscriber that has asked for something else since needs no answer to a request of this age.
const STALE_NS: u64 = 1_000_000_000;
/// Nor does one that has not repeated its last request for so long. Standard clients repeat theirs each second.
const ABANDONED_NS: u64 = 10_000_000_000;

/// A request for messages.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Request {
    pub(super) from: SocketAddrV4,
    pub(super) first: u64,
    /// At least 1.
    pub(super) count: u16,
    /// When it came, or was repeated.
    pub(super) at: Nanos,
}

/// What has become of a request.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Pushed {
    Waits,
    /// It takes the place of one of the same port, for the same first message.
    Repeated,
    NoRoom,
}

/// See the module's head. Each method is O(requests).
#[derive(Default)]
pub(super) struct Waiting {
    /// Oldest first. The flag marks the newest request of each port.
    requests: Vec<(Request, bool)>,
    /// The port that had the last answer.
    served: u16,
}

impl Waiting {
    pub(super) fn is_empty(&self) -> bool {
        self.requests.is_empty()
    }

    /// Adds a request. The first of each port has room of its own.
    pub(super) fn push(&mut self, request: Request, limits: &Limits) -> Pushed {
        let (mut ports, mut newest) = (0, None);
        for (index, (waiting, is_newest)) in self.requests.iter_mut().enumerate() {
            if (waiting.from, waiting.first) == (request.from, request.first) {
                *waiting = request;
                return Pushed::Repeated;
            }
            ports += usize::from(*is_newest);
            if *is_newest && waiting.from == request.from {
                newest = Some(index);
            }
        }
        match newest {
            Some(_) if limits.is_reached(Limit::RepairRequests, self.requests.len() - ports) => {
                return Pushed::NoRoom;
            }
            None if limits.is_reached(Limit::RepairPorts, ports) => return Pushed::NoRoom,
            Some(index) => self.requests[index].1 = false,
            None => {}
        }
        self.requests.push((request, true));
        Pushed::Waits
    }

    /// Drops the requests that nobody waits for any more, and calls `dropped` for each.
    pub(super) fn drop_stale(&mut self, now: Nanos, mut dropped: impl FnMut(Request)) {
        let mut index = 0;
        while let Some((request, is_newest)) = self.requests.get(index) {
            if now.since(request.at) > if *is_newest { ABANDONED_NS } else { STALE_NS } {
                dropped(self.remove(index));
            } else {
                index += 1;
            }
        }
    }

    /// Takes the oldest request of the next port, among those for messages up to `last`.
    pub(super) fn pop(&mut self, last: u64) -> Option<Request> {
        let ready =
            self.requests.iter().enumerate().filter(|(_, (request, _))| request.first <= last);
        let turn =
            |request: &Request| request.from.port().wrapping_sub(self.served).wrapping_sub(1);
        let (index, _) = ready.min_by_key(|(_, (request, _))| turn(request))?;
        let request = self.remove(index);
        self.served = request.from.port();
        Some(request)
    }

    fn remove(&mut self, index: usize) -> Request {
        let (request, was_newest) = self.requests.remove(index);
        if was_newest
            && let Some((_, is_newest)) =
                self.requests.iter_mut().rfind(|(other, _)| other.from == request.from)
        {
            *is_newest = true;
        }
        request
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::net::Ipv4Addr;

    fn request(port: u16, first: u64, ms: u64) -> Request {
        let from = SocketAddrV4::new(Ipv4Addr::new(10, 0, 0, 1), port);
        Request { from, first, count: 1, at: Nanos(ms * 1_000_000) }
    }

    fn answers(waiting: &mut Waiting, last: u64) -> Vec<(u16, u64)> {
        std::iter::from_fn(|| waiting.pop(last)).map(|r| (r.from.port(), r.first)).collect()
    }

    #[test]
    fn ports_take_turns_and_a_repeat_is_answered_once() {
        let mut waiting = Waiting::default();
        for (port, first) in [(7, 3), (7, 1), (7, 3), (7, 99), (7, 2), (5, 1), (9, 1), (9, 4)] {
            assert_ne!(waiting.push(request(port, first, 0), &Limits::PRODUCT), Pushed::NoRoom);
        }
        assert_eq!(answers(&mut waiting, 50), [(5, 1), (7, 3), (9, 1), (7, 1), (9, 4), (7, 2)]);
        assert_eq!(answers(&mut waiting, 99), [(7, 99)], "it has waited until its message left");
    }

    #[test]
    fn a_port_that_fills_the_queue_leaves_each_other_one_a_request() {
        let mut waiting = Waiting::default();
        let taken = (1..3_000)
            .filter(|&first| waiting.push(request(7, first, 0), &Limits::PRODUCT) == Pushed::Waits)
            .count();
        assert_eq!(taken, 1 + Limit::RepairRequests.product());
        let ports = (100..1_000)
            .filter(|&port| waiting.push(request(port, 1, 0), &Limits::PRODUCT) == Pushed::Waits)
            .count();
        assert_eq!(ports + 1, Limit::RepairPorts.product());
    }

    #[test]
    fn the_one_open_request_of_a_port_outlives_the_others() {
        let mut waiting = Waiting::default();
        for (port, first) in [(7, 1), (7, 2), (8, 1)] {
            waiting.push(request(port, first, 0), &Limits::PRODUCT);
        }
        let mut dropped = Vec::new();
        for ms in [1_000, 1_001, 10_000, 10_001] {
            waiting.drop_stale(request(0, 0, ms).at, |stale| dropped.push((ms, stale.first)));
            waiting.push(request(8, 1, ms), &Limits::PRODUCT);
        }
        assert_eq!(dropped, [(1_001, 1), (10_001, 2)]);
        assert_eq!(answers(&mut waiting, 9), [(8, 1)]);
    }
}
