//! Subscribers that lose the same messages on both lines, and request their repair at the same moment.
//!
//! They use the library, as a firm's program does. One more, the reference, loses nothing: the messages that it had
//! are the right ones. Must not know orders.

use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::Nanos;
use rialto_base::wire::mold::Header;
use rialto_client::subscriber::{FeedHandler, FeedListener, FeedOptions};
use rialto_load::launch::Site;
use rialto_net::{Port, UdpPort};
use std::hash::{DefaultHasher, Hasher};
use std::net::SocketAddrV4;
use std::os::fd::RawFd;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use super::{Meeting, between};

/// Sockets of such a subscriber: both lines, and requests.
pub const FILES_EACH: u32 = 3;
/// Pause when nothing has come: all share this host's processors.
const IDLE: Duration = Duration::from_micros(200);

/// The messages that are lost: a number of them from `from` on.
pub struct Outage {
    messages: u64,
    /// `u64::MAX`: it has not begun.
    from: AtomicU64,
    /// When it ended, ns; 0 = it lasts.
    ended: AtomicU64,
}

impl Outage {
    /// One that has not begun.
    pub fn new(messages: u64) -> Outage {
        Outage { messages, from: AtomicU64::new(u64::MAX), ended: AtomicU64::new(0) }
    }

    /// Message `from` is the first one lost. Call it before that is sent.
    pub fn begin(&self, from: u64) {
        self.from.store(from, Ordering::Release);
    }

    /// First message lost, and the first one behind them.
    fn range(&self) -> (u64, u64) {
        let from = self.from.load(Ordering::Acquire);
        (from, from.saturating_add(self.messages))
    }

    fn ended(&self) -> Option<Nanos> {
        Some(Nanos(self.ended.load(Ordering::Acquire))).filter(|at| at.0 > 0)
    }

    /// Whether a packet is lost that begins with this message. While the outage lasts all are, heartbeats too.
    fn loses(&self, sequence: u64) -> bool {
        let (from, to) = self.range();
        sequence >= from && (sequence < to || self.ended().is_none())
    }
}

/// A socket behind a line that fails.
struct FailingPort<'a> {
    port: UdpPort,
    outage: Option<&'a Outage>,
}

impl Port for FailingPort<'_> {
    fn receive(&mut self, mut on_datagram: impl FnMut(&[u8], SocketAddrV4)) -> usize {
        let FailingPort { port, outage } = self;
        port.receive(|datagram, from| {
            let sequence = Header::read(datagram).map_or(0, |head| head.sequence);
            if !outage.is_some_and(|outage| outage.loses(sequence)) {
                on_datagram(datagram, from);
            }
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

/// What became of one of them.
#[derive(Clone, Copy, Debug)]
pub struct Repaired {
    /// From the end of the outage until it had every message; `None` = it never did.
    pub after_ns: Option<u64>,
    /// It had the same messages as the reference.
    pub is_right: bool,
    /// Messages that came by repair.
    pub messages: u64,
    /// Requests that it sent, and those without an answer in time.
    pub requests: [u64; 2],
}

/// The messages of the outage, as one subscriber got them in the end.
struct Contents<'a> {
    outage: &'a Outage,
    next: u64,
    digest: DefaultHasher,
    complete: Option<Nanos>,
}

impl FeedListener for Contents<'_> {
    fn on_message(&mut self, sequence: u64, payload: &[u8], _: bool) {
        let (from, to) = self.outage.range();
        if (from..to).contains(&sequence) {
            self.digest.write_u64(sequence);
            self.digest.write(payload);
        }
        self.next = sequence + 1;
    }
}

struct Subscriber<'a> {
    feed: FeedHandler<FailingPort<'a>>,
    contents: Contents<'a>,
}

impl<'a> Subscriber<'a> {
    fn join(site: &Site, outage: &'a Outage, fails: bool) -> std::io::Result<Subscriber<'a>> {
        let interface = site.network.client_ip();
        let line = |group| {
            let port = UdpPort::join(group, interface)?;
            Ok::<_, std::io::Error>(FailingPort { port, outage: fails.then_some(outage) })
        };
        let port = UdpPort::bind(SocketAddrV4::new(interface, 0))?;
        let requests = FailingPort { port, outage: None };
        let options = FeedOptions { from: 0, ..FeedOptions::default() };
        let (a, b) = (line(site.groups[0])?, line(site.groups[1])?);
        let feed = FeedHandler::new(a, b, requests, site.repair_servers(), options);
        let contents = Contents { outage, next: 0, digest: DefaultHasher::new(), complete: None };
        Ok(Subscriber { feed, contents })
    }

    /// Takes what has come; returns how much. Notes when it has all messages of the outage.
    fn poll(&mut self, clock: &SystemClock) -> usize {
        let taken = self.feed.poll(clock.now(), &mut self.contents);
        if self.contents.complete.is_none() && self.contents.next >= self.contents.outage.range().1
        {
            self.contents.complete = Some(clock.now());
        }
        taken
    }
}

/// Joins `count` of them and the reference, and follows the feed until the meeting is over.
pub fn follow(
    site: &Site,
    count: u32,
    outage: &Outage,
    meeting: &Meeting,
) -> Result<Vec<Repaired>, String> {
    let clock = SystemClock::new();
    let join = |fails| {
        Subscriber::join(site, outage, fails).map_err(|error| format!("a subscriber: {error}"))
    };
    let mut reference = join(false)?;
    let mut all: Vec<Subscriber<'_>> = (0..count).map(|_| join(true)).collect::<Result<_, _>>()?;
    let mut are_ready = false;
    while !meeting.is_over() {
        let mut taken = reference.poll(&clock);
        meeting.known.store(reference.feed.next(), Ordering::Relaxed);
        if let Some(at) = reference.contents.complete.filter(|_| outage.ended().is_none()) {
            outage.ended.store(at.0, Ordering::Release);
        }
        for one in &mut all {
            let before = one.contents.complete;
            taken += one.poll(&clock);
            if before.is_none() && one.contents.complete.is_some() {
                meeting.repaired.fetch_add(1, Ordering::Relaxed);
            }
        }
        if !are_ready {
            let heard = |one: &Subscriber<'_>| one.feed.session().is_some();
            are_ready = heard(&reference) && all.iter().all(heard);
            // Behind `known`, which whoever waits for them reads next.
            meeting.ready.fetch_add(if are_ready { count } else { 0 }, Ordering::Release);
        }
        if taken == 0 {
            std::thread::sleep(IDLE);
        }
    }
    if reference.feed.counters().gaps > 0 {
        return Err("the reference lost messages itself".into());
    }
    let right = reference.contents.digest.finish();
    let ended = outage.ended().unwrap_or(clock.now());
    let repaired = |one: &Subscriber<'_>| {
        let counters = one.feed.counters();
        Repaired {
            after_ns: between(ended, one.contents.complete),
            is_right: one.contents.digest.finish() == right && counters.lost == 0,
            messages: counters.repaired,
            requests: [counters.requests, counters.timeouts],
        }
    };
    Ok(all.iter().map(repaired).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_outage_loses_everything_until_it_ends_and_then_exactly_its_messages() {
        let outage = Outage::new(10);
        assert!(!outage.loses(0) && !outage.loses(5));
        outage.begin(5);
        assert_eq!([4, 5, 14, 15, 99].map(|n| outage.loses(n)), [false, true, true, true, true]);
        outage.ended.store(1, Ordering::Release);
        assert_eq!([4, 5, 14, 15, 99].map(|n| outage.loses(n)), [false, true, true, false, false]);
    }
}
