//! When the kernel got the packets of numbered streams. A pause of the client is not in these times.

use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::Nanos;
use rialto_base::wire::mold::{END_OF_SESSION, Header};
use rialto_net::{Port, UdpPort};
use std::cell::RefCell;
use std::net::SocketAddrV4;
use std::ops::Range;
use std::os::fd::RawFd;
use std::rc::Rc;

/// Of one or more streams.
#[derive(Default)]
pub struct Arrivals {
    /// When a packet with a new message came, and from where. Ascending after [`Arrivals::sorted`].
    news: Vec<(Nanos, SocketAddrV4)>,
    /// When messages came again, and how many.
    repeats: Vec<(Nanos, u64)>,
}

impl Arrivals {
    /// Notes a packet of the stream whose next message is `next`. Heartbeats and a session's own blocks have no message.
    fn note(&mut self, next: &mut u64, header: Header, (at, from): (Nanos, SocketAddrV4)) {
        let Header { sequence, count, .. } = header;
        if sequence == 0 || count == 0 || count == END_OF_SESSION {
            return;
        }
        let end = sequence + u64::from(count);
        self.repeats.extend((sequence < *next).then(|| (at, end.min(*next) - sequence)));
        if end > *next {
            self.news.push((at, from));
            *next = end;
        }
    }

    /// Each port has noted its own packets in order, but not between those of others.
    pub fn sorted(mut self) -> Arrivals {
        self.news.sort_unstable();
        self
    }

    /// The packets from the last one before `time` to the first one after it.
    fn around(&self, time: &Range<Nanos>) -> &[(Nanos, SocketAddrV4)] {
        let first = self.news.partition_point(|(at, _)| *at <= time.start).saturating_sub(1);
        let after = self.news.partition_point(|(at, _)| *at < time.end) + 1;
        &self.news[first..after.min(self.news.len())]
    }

    /// The longest time without a new message that overlaps `time`. One that never ends counts until the end of `time`.
    pub fn longest_gap_ns(&self, time: &Range<Nanos>) -> u64 {
        let packets = self.around(time);
        let last = packets.last().map(|(at, _)| time.end.since(*at));
        let gaps = packets.array_windows().map(|[(at, _), (next, _)]| next.since(*at));
        gaps.chain(last).max().unwrap_or(0)
    }

    /// The longest of these gaps that another sender has ended. `None`: the leader has not changed.
    pub fn change_ns(&self, time: &Range<Nanos>) -> Option<u64> {
        let changes = self.around(time).array_windows().filter(|[(_, one), (_, next)]| one != next);
        changes.map(|[(at, _), (next, _)]| next.since(*at)).max()
    }

    /// Messages that came again in `time`.
    pub fn repeated(&self, time: &Range<Nanos>) -> u64 {
        self.repeats.iter().filter(|(at, _)| time.contains(at)).map(|(_, count)| count).sum()
    }
}

/// A socket that notes what it receives.
pub struct NotingPort {
    port: UdpPort,
    monotonic_offset: u64,
    next: u64,
    arrivals: Rc<RefCell<Arrivals>>,
}

impl NotingPort {
    pub fn new(port: UdpPort, clock: &SystemClock, arrivals: Rc<RefCell<Arrivals>>) -> NotingPort {
        let monotonic_offset = clock.monotonic_offset();
        NotingPort { port: port.timed(), monotonic_offset, next: 0, arrivals }
    }
}

impl Port for NotingPort {
    fn receive(&mut self, mut on_datagram: impl FnMut(&[u8], SocketAddrV4)) -> usize {
        self.port.receive_timed(|bytes, from, arrival| {
            if let Some(header) = Header::read(bytes) {
                let at = Nanos(arrival.0.wrapping_add(self.monotonic_offset));
                self.arrivals.borrow_mut().note(&mut self.next, header, (at, from));
            }
            on_datagram(bytes, from);
        })
    }

    fn send(&mut self, to: SocketAddrV4, fill: impl FnOnce(&mut [u8]) -> usize) {
        self.port.send(to, fill);
    }

    fn flush(&mut self) {
        self.port.flush();
    }

    fn local(&self) -> SocketAddrV4 {
        self.port.local()
    }

    fn poll_fd(&self) -> Option<RawFd> {
        self.port.poll_fd()
    }

    fn dropped(&self) -> u64 {
        self.port.dropped()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rialto_base::types::SessionName;

    #[test]
    fn only_a_new_message_ends_a_gap() {
        let (mut arrivals, mut next) = (Arrivals::default(), 0);
        let packets =
            [(10, 1, 2), (12, 3, 1), (20, 4, 0), (25, 0, 1), (30, 2, 2), (40, 3, 2), (43, 5, 1)];
        for (at, sequence, count) in packets {
            let header = Header { session: SessionName::BLANK, sequence, count };
            let from = SocketAddrV4::new([127, 0, 0, 1].into(), 1 + u16::from(at > 40));
            arrivals.note(&mut next, header, (Nanos(at), from));
        }
        let gap = |start, end| arrivals.longest_gap_ns(&(Nanos(start)..Nanos(end)));
        assert_eq!(
            [gap(10, 12), gap(11, 13), gap(30, 31), gap(40, 43), gap(44, 99)],
            [2, 28, 28, 3, 56]
        );
        let change = |end| arrivals.change_ns(&(Nanos(0)..Nanos(end)));
        assert_eq!([change(39), change(99)], [None, Some(3)]);
        assert_eq!(arrivals.repeated(&(Nanos(0)..Nanos(99))), 3);
    }
}
