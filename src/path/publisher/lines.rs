//! Lines A and B: the same packets to two groups, no faster than links and rate allow.
//!
//! Consumes packets; produces datagrams, and tells whether the publisher may read on. While all links have room, a packet goes
//! to the ports at once. Otherwise it is held, and each line gets it when its link has room. The publisher reads on when the
//! faster line has all. The slower one skips what it lacks when it is a second behind. A line that is down gets every packet,
//! so that its port finds out when it works again, and nobody waits for it. Must not know events.

use super::held::Held;
use super::lag::Awake;
use super::progress::{LineState, Place};
use rialto_base::planted::{self, Bug};
use rialto_base::types::{Nanos, Seq};
use rialto_base::wire::mold::{END_OF_SESSION, HEADER_BYTES, Header};
use rialto_net::pacing::{Pace, Window};
use rialto_net::{Backlog, Port};
use std::net::SocketAddrV4;

/// More than the packets of one cycle, or of a take-over.
const READ_BYTES_MAX: usize = 64 << 10;
/// Memory for held packets, if both lines leave by one port.
const HELD_BYTES: usize = 4 * READ_BYTES_MAX;
/// The same with two ports: a second of 128 Mbit/s. Two lines that are both faster go at the speed of the slower one.
const HELD_BYTES_APART: usize = 16 << 20;
/// A packet from this length on is part of a burst, or of a command with many messages.
const LONG_BYTES: usize = 400;
/// A line skips when the other one has had its next packet for so long.
const BEHIND_NS_MAX: u64 = 1_000_000_000;
/// It also skips when it has taken nothing for so long, and the other line waits for it. Reports wait twice as long for a feed
/// that stands still.
const STALLED_NS_MAX: u64 = 50_000_000;
/// A link on which packets wait counts as sending for so long after one has left. Reports and repair may be in front of the next.
const SENDING_NS: u64 = 2_000_000_000;
/// A line counts as whole again when it has not skipped for so long.
const WHOLE_AFTER_NS: u64 = 2 * BEHIND_NS_MAX;

/// The sending of one port.
struct Outlet {
    window: Window,
    pace: Option<Pace>,
    /// Number of the next held packet that it gets.
    next: u64,
    /// Place of the last packet that it got. It is true only while it lacks one.
    given: Place,
    /// Its datagrams in the host, at the last look.
    unsent: usize,
    /// Its interface has a link, as far as anybody has told.
    has_link: bool,
    /// Datagrams that its port has dropped, or that it got while it was down.
    lost: u64,
    /// What its port had dropped at the last housekeeping.
    dropped: u64,
    skipped: u64,
    /// When it skipped last, in ns of [`Awake`].
    skipped_at: Option<u64>,
}

impl Outlet {
    fn new() -> Outlet {
        let (window, given) = (Window::new(32, 256), Place::default());
        Outlet {
            window,
            pace: None,
            next: 0,
            given,
            unsent: 0,
            has_link: true,
            lost: 0,
            dropped: 0,
            skipped: 0,
            skipped_at: None,
        }
    }
}

/// What has happened in a call of [`Lines::send_held`].
#[derive(Clone, Copy, Default)]
pub(super) struct Turn {
    /// Packets that any line got.
    pub(super) sent: usize,
    /// The faster line got a packet, or waits for its rate, or for a link that is sending.
    pub(super) is_sending: bool,
    /// The faster line got a packet with messages.
    pub(super) has_messages: bool,
    /// The faster line got a packet, and its link has no room for more.
    pub(super) fills_link: bool,
}

/// Both lines.
pub(super) struct Lines<P> {
    port_a: P,
    /// `None`: both lines leave by the same port, and the second outlet is unused.
    port_b: Option<P>,
    group_a: SocketAddrV4,
    group_b: SocketAddrV4,
    b_first: bool,
    /// Packets for which each working link is known to have room. It is 0 while a packet is held, and with a rate.
    credit: usize,
    /// No packet is held, and the last look has found no room for one.
    is_full: bool,
    /// A packet from this length on has left only when its link has carried it. Otherwise a queue such as fq_codel, or another
    /// card, would let its reports pass. A short packet on a free link has left when the host has it: its order must not wait for
    /// the card's interrupt.
    long_bytes: usize,
    /// The same for the next packet: 0 if that is the rest of a burst.
    next_long_bytes: usize,
    outlets: [Outlet; 2],
    held: Held,
    awake: Awake,
    awake_ns: u64,
    /// When a look has last found that a packet has left the host while others wait, in ns of [`Awake`].
    departed_at: Option<u64>,
    /// Packets until the last housekeeping.
    packets: u64,
}

impl<P: Port> Lines<P> {
    pub(super) fn new(port: P, [group_a, group_b]: [SocketAddrV4; 2]) -> Lines<P> {
        Lines {
            port_a: port,
            port_b: None,
            group_a,
            group_b,
            b_first: false,
            credit: 0,
            is_full: false,
            long_bytes: LONG_BYTES,
            next_long_bytes: LONG_BYTES,
            outlets: [Outlet::new(), Outlet::new()],
            held: Held::new(HELD_BYTES),
            awake: Awake::default(),
            awake_ns: 0,
            departed_at: None,
            packets: 0,
        }
    }

    /// From now on line B leaves by `port`. Allocates.
    pub(super) fn set_port_b(&mut self, port: P) {
        self.port_b = Some(port);
        self.outlets[1].next = self.outlets[0].next;
        self.held.grow_to(HELD_BYTES_APART);
        self.credit = 0;
    }

    /// From now on each line keeps to `pace`.
    pub(super) fn set_pace(&mut self, pace: Pace) {
        self.outlets.iter_mut().for_each(|outlet| outlet.pace = Some(pace));
        self.credit = 0;
    }

    /// No report can pass a packet that is queued, so none has to wait for a departure.
    pub(super) fn trust_queue(&mut self) {
        self.long_bytes = usize::MAX;
        self.next_long_bytes = usize::MAX;
    }

    /// The publisher has stopped within a burst. The next packet belongs to it, however short it is.
    pub(super) fn continue_burst(&mut self) {
        if self.long_bytes == LONG_BYTES {
            self.next_long_bytes = 0;
        }
    }

    /// Queues or holds a packet. With it, all messages up to event `whole` are sent.
    #[inline(never)]
    pub(super) fn send(&mut self, bytes: &[u8], whole: Seq) {
        if self.credit > 1 && bytes.len() < self.next_long_bytes {
            self.credit -= 1;
        } else if !self.end_credit(bytes, whole) {
            return self.hold(bytes, whole);
        }
        let fill = |out: &mut [u8]| {
            out[..bytes.len()].copy_from_slice(bytes);
            bytes.len()
        };
        // Which line is first alternates, so that neither is systematically faster. With two ports each is flushed at once to
        // keep that order on the wire; with one the kernel gets the whole cycle in one call.
        let b_first = self.b_first;
        self.b_first = !b_first;
        match &mut self.port_b {
            None if b_first => {
                self.port_a.send(self.group_b, fill);
                self.port_a.send(self.group_a, fill);
            }
            None => {
                self.port_a.send(self.group_a, fill);
                self.port_a.send(self.group_b, fill);
            }
            Some(port_b) => {
                let mut send_b = || {
                    port_b.send(self.group_b, fill);
                    port_b.flush();
                };
                if b_first {
                    send_b();
                }
                self.port_a.send(self.group_a, fill);
                self.port_a.flush();
                if !b_first {
                    send_b();
                }
            }
        }
    }

    /// This packet is the last that goes to the ports before the next look at their links, which is in this cycle.
    /// False if there was no credit for it.
    #[cold]
    #[inline(never)]
    fn end_credit(&mut self, bytes: &[u8], whole: Seq) -> bool {
        if std::mem::take(&mut self.credit) == 0 {
            return false;
        }
        let place = place_of(bytes, whole);
        self.outlets.iter_mut().for_each(|outlet| outlet.given = place);
        if bytes.len() >= self.next_long_bytes {
            self.await_departures();
        }
        true
    }

    /// The next packet is long, so it has left only when its link has carried it.
    #[cold]
    #[inline(never)]
    fn await_departures(&mut self) {
        self.next_long_bytes = self.long_bytes;
        self.port_a.await_departures();
        self.port_b.iter_mut().for_each(P::await_departures);
    }

    #[cold]
    #[inline(never)]
    fn hold(&mut self, bytes: &[u8], whole: Seq) {
        self.next_long_bytes = self.long_bytes;
        // Only after several take-overs in which no line took anything.
        while !self.held.has_room(bytes.len()) {
            let second = self.held.first() + 1;
            self.ports().for_each(|port| self.skip_to(port, second));
            self.held.forget_before(second);
        }
        self.held.push(bytes, place_of(bytes, whole));
    }

    /// True if the publisher may make the packets of another cycle.
    #[inline(always)]
    pub(super) fn is_open(&self) -> bool {
        self.credit > 0 || self.is_open_without_credit()
    }

    /// True if a packet would leave now on the faster line, as far as is known.
    pub(super) fn is_free(&self) -> bool {
        self.is_open() && !self.is_full
    }

    #[inline(never)]
    fn is_open_without_credit(&self) -> bool {
        self.lead() == self.held.end() && self.held.has_room(2 * READ_BYTES_MAX)
    }

    /// Those of the ports of lines A and B, if both have every packet and room for the next one.
    #[inline(always)]
    pub(super) fn backlogs_in_step(&mut self, now: Nanos) -> Option<[Backlog; 2]> {
        if self.credit == 0 && !self.find_credit(now) {
            return None;
        }
        let a = self.port_a.backlog();
        Some([a, self.port_b.as_ref().map_or(a, P::backlog)])
    }

    /// Asks the links for their room, if no packet is held and there is no rate. True if all have some.
    #[inline(never)]
    fn find_credit(&mut self, now: Nanos) -> bool {
        self.is_full = false;
        if self.has_work() && self.holds_nothing() {
            let rooms = self.ports().filter_map(|port| self.room(port, now));
            // Without a working line, it looks again after each packet.
            self.credit = rooms.min().unwrap_or(1);
            self.is_full = self.credit == 0;
        }
        self.credit > 0
    }

    /// True if the ports have every packet.
    #[inline(always)]
    pub(super) fn holds_nothing(&self) -> bool {
        self.credit > 0 || self.held.first() == self.held.end()
    }

    /// True while [`Lines::send_held`] has packets to send, or room to find.
    pub(super) fn has_work(&self) -> bool {
        !self.holds_nothing() || (self.credit == 0 && self.outlets[0].pace.is_none())
    }

    /// Gives each line the held packets for which it has room, and flushes. Call it after [`Lines::flush`].
    pub(super) fn send_held(&mut self, now: Nanos) -> Turn {
        let mut turn = Turn::default();
        if !self.holds_nothing() {
            self.awake_ns = self.awake.at(now);
            turn = self.serve_lines(now);
            self.find_credit(now);
        }
        for port in self.ports() {
            if self.is_working(port) && !self.sender(port).backlog().is_empty() {
                self.unsent(port);
            }
        }
        let waits = self.ports().any(|port| self.is_working(port) && self.outlets[port].unsent > 0);
        turn.is_sending |=
            waits && self.departed_at.is_some_and(|at| self.awake_ns - at < SENDING_NS);
        turn
    }

    fn serve_lines(&mut self, now: Nanos) -> Turn {
        let (lead, mut turn) = (self.lead(), Turn::default());
        for port in self.ports() {
            // A socket without a link takes everything at once, until that is known.
            if self.outlets[port].next > lead {
                self.held.take_back(lead);
                (self.outlets[port].next, self.outlets[port].given) = (lead, Place::default());
            }
        }
        let mut rooms = [0; 2];
        for port in self.ports() {
            if self.outlets[port].next < self.held.end() {
                rooms[port] = self.room(port, now).unwrap_or(0);
            }
        }
        loop {
            let (before, first) = (turn.sent, self.port_of(self.b_first.into()));
            for port in self.ports().map(|port| port ^ first) {
                if rooms[port] > 0
                    && self.outlets[port].next < self.held.end()
                    && self.outlets[port].pace.as_ref().is_none_or(|pace| pace.allows(now))
                {
                    rooms[port] -= 1;
                    let bytes = self.give(port, rooms[port] == 0);
                    self.outlets[port].pace.iter_mut().for_each(|pace| pace.spend(bytes, now));
                    turn.sent += 1;
                }
            }
            if turn.sent == before {
                break;
            }
            self.b_first = !self.b_first;
        }
        let is_any_working = self.ports().any(|port| self.is_working(port));
        let limit = if is_any_working { self.lead() } else { self.held.end() };
        for port in self.ports() {
            if !self.is_working(port) {
                while self.outlets[port].next < limit {
                    self.give(port, false);
                    turn.sent += 1;
                }
            } else if self.must_skip(port, now) {
                self.skip_to(port, limit);
            }
        }
        self.flush();
        let has_moved = self.lead() > lead;
        let mut passed = (lead..self.lead()).filter_map(|number| self.held.get(number));
        turn.has_messages = passed.any(|packet| packet.len > HEADER_BYTES);
        let leads = |port: &usize| self.outlets[*port].next == self.lead();
        let waits_for_link = self.ports().filter(leads).all(|port| rooms[port] == 0);
        let waits_for_rate = !waits_for_link && self.lead() < self.held.end();
        turn.is_sending = has_moved || waits_for_rate;
        turn.fills_link = has_moved && waits_for_link;
        let oldest = self.ports().map(|port| self.outlets[port].next).min();
        self.held.forget_before(oldest.unwrap_or(0));
        turn
    }

    /// Gives a port its next held packet, and returns that one's length. `fills_link`: there is no room for another.
    fn give(&mut self, port: usize, fills_link: bool) -> usize {
        let Lines { port_a, port_b, outlets, held, group_a, group_b, .. } = self;
        let packet = held.take(outlets[port].next, self.awake_ns);
        outlets[port].next += 1;
        outlets[port].given = packet.place;
        let is_shared = port_b.is_none();
        let is_b_first = if is_shared { self.b_first } else { port == 1 };
        let [first, second] = if is_b_first { [*group_b, *group_a] } else { [*group_a, *group_b] };
        let sender = port_b.as_mut().filter(|_| port == 1).unwrap_or(port_a);
        // With a rate every packet is held. Without one, a packet was held because others were in front of it.
        let is_of_burst = fills_link || outlets[port].pace.is_none();
        if packet.len >= self.long_bytes || (is_of_burst && self.long_bytes == LONG_BYTES) {
            sender.await_departures();
        }
        sender.send(first, |out| held.copy(&packet, out));
        if is_shared {
            sender.send(second, |out| held.copy(&packet, out));
        } else {
            sender.flush();
        }
        packet.len
    }

    /// Packets for which a port's link has room; `None` if it does not work.
    fn room(&mut self, port: usize, now: Nanos) -> Option<usize> {
        if !self.is_working(port) {
            return None;
        }
        let datagrams = self.datagrams_per_packet();
        let unsent = self.unsent(port);
        let port_room = self.sender(port).room() / datagrams * datagrams;
        let window_min = self.sender(port).window_min();
        let window = &mut self.outlets[port].window;
        window.set_min(window_min);
        let room = window.room(unsent, port_room, now).div_ceil(datagrams);
        Some(if planted::is(Bug::LinkIgnored) { usize::MAX } else { room })
    }

    /// Asks the host for [`Port::unsent`], which also brings the port's backlog up to date.
    fn unsent(&mut self, port: usize) -> usize {
        let unsent =
            self.port_b.as_mut().filter(|_| port == 1).unwrap_or(&mut self.port_a).unsent();
        if (1..std::mem::replace(&mut self.outlets[port].unsent, unsent)).contains(&unsent) {
            self.departed_at = Some(self.awake_ns);
        }
        unsent
    }

    fn must_skip(&self, port: usize, now: Nanos) -> bool {
        let behind_ns = self.behind_ns(port);
        let is_stalled = self.outlets[port].window.stalled_ns(now).min(behind_ns) >= STALLED_NS_MAX;
        behind_ns >= BEHIND_NS_MAX || (is_stalled && !self.held.has_room(2 * READ_BYTES_MAX))
    }

    fn skip_to(&mut self, port: usize, number: u64) {
        let outlet = &mut self.outlets[port];
        if outlet.next < number {
            outlet.skipped += number - outlet.next;
            outlet.skipped_at = Some(self.awake_ns);
            outlet.next = number;
        }
    }

    /// For so long the other line has had the next packet of a port.
    fn behind_ns(&self, port: usize) -> u64 {
        let next = self.held.get(self.outlets[port].next);
        next.and_then(|packet| packet.first_sent).map_or(0, |sent| self.awake_ns - sent)
    }

    /// Number of the first held packet that no working line has got. If none works, both count.
    fn lead(&self) -> u64 {
        let lead = self.ports().map(|port| (self.is_working(port), self.outlets[port].next)).max();
        lead.map_or(0, |(_, next)| next)
    }

    /// Of each port.
    fn datagrams_per_packet(&self) -> usize {
        if self.port_b.is_some() { 1 } else { 2 }
    }

    /// The outlets in use.
    fn ports(&self) -> std::ops::Range<usize> {
        0..1 + self.port_of(1)
    }

    /// The outlet of line A (0) or B (1).
    fn port_of(&self, line: usize) -> usize {
        if self.port_b.is_some() { line } else { 0 }
    }

    fn sender(&self, port: usize) -> &P {
        self.port_b.as_ref().filter(|_| port == 1).unwrap_or(&self.port_a)
    }

    fn is_working(&self, port: usize) -> bool {
        self.outlets[port].has_link && !self.sender(port).is_refused()
    }

    /// Of lines A and B. `queued`: the place of a line that has got every packet.
    pub(super) fn states(&self, queued: Place) -> [LineState; 2] {
        [0, self.port_of(1)].map(|port| {
            let outlet = &self.outlets[port];
            LineState {
                given: if outlet.next == self.held.end() { queued } else { outlet.given },
                backlog: self.sender(port).backlog(),
                is_working: self.is_working(port),
                is_whole: outlet.skipped_at.is_none_or(|at| self.awake_ns - at >= WHOLE_AFTER_NS),
            }
        })
    }

    /// Of lines A and B. If they share a port, both have the same.
    pub(super) fn figures(&self) -> [LineFigures; 2] {
        [0, self.port_of(1)].map(|port| LineFigures {
            behind_ms: self.behind_ns(port) / 1_000_000,
            skipped: self.outlets[port].skipped,
            dropped: self.outlets[port].lost,
        })
    }

    /// True if each line has a port of its own.
    pub(super) fn are_apart(&self) -> bool {
        self.port_b.is_some()
    }

    /// Housekeeping of the ports. `have_links`: whether the interfaces of lines A and B have a link. `packets`: all so far.
    pub(super) fn renew(&mut self, have_links: [bool; 2], packets: u64, now: Nanos) {
        let datagrams = (packets - std::mem::replace(&mut self.packets, packets))
            * self.datagrams_per_packet() as u64;
        for port in self.ports() {
            self.outlets[port].has_link = have_links[port];
            let (dropped, is_working) = (self.sender(port).dropped(), self.is_working(port));
            let outlet = &mut self.outlets[port];
            let more = dropped - std::mem::replace(&mut outlet.dropped, dropped);
            outlet.lost += if is_working { more } else { more.max(datagrams) };
        }
        self.awake_ns = self.awake.at(now);
        self.port_a.renew();
        self.port_b.iter_mut().for_each(P::renew);
    }

    #[inline(always)]
    pub(super) fn flush(&mut self) {
        self.port_a.flush();
        if let Some(port_b) = &mut self.port_b {
            port_b.flush();
        }
    }
}

/// Where the feed is when this packet has left.
#[inline(always)]
fn place_of(packet: &[u8], whole: Seq) -> Place {
    let Header { sequence, count, .. } = Header::read(packet).expect("a packet of ours");
    let messages = if count == END_OF_SESSION { 0 } else { u64::from(count) };
    Place { event: whole, message: sequence + messages - 1 }
}

/// What is counted of one line.
#[derive(Clone, Copy)]
pub(super) struct LineFigures {
    /// How far it is behind the other line.
    pub(super) behind_ms: u64,
    /// Packets that it never got.
    pub(super) skipped: u64,
    /// Datagrams that its port has dropped, or that it got while it was down.
    pub(super) dropped: u64,
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::net::Ipv4Addr;
    use std::os::fd::RawFd;

    const GROUP: SocketAddrV4 = SocketAddrV4::new(Ipv4Addr::new(239, 0, 0, 1), 1);

    /// A link whose queue is empty at each look, although its last packet may still be on the wire.
    #[derive(Default)]
    struct Link {
        is_awaited: bool,
        /// For each datagram, whether reports wait for its departure.
        awaited: Vec<bool>,
    }

    impl Port for Link {
        fn receive(&mut self, _: impl FnMut(&[u8], SocketAddrV4)) -> usize {
            0
        }

        fn send(&mut self, _: SocketAddrV4, _: impl FnOnce(&mut [u8]) -> usize) {
            self.awaited.push(self.is_awaited);
        }

        fn flush(&mut self) {}

        fn local(&self) -> SocketAddrV4 {
            GROUP
        }

        fn poll_fd(&self) -> Option<RawFd> {
            None
        }

        fn dropped(&self) -> u64 {
            0
        }

        fn unsent(&mut self) -> usize {
            self.is_awaited = false;
            0
        }

        fn await_departures(&mut self) {
            self.is_awaited = true;
        }
    }

    #[test]
    fn reports_wait_for_the_short_end_of_a_burst_but_not_for_a_short_packet_after_it() {
        for ends_in_next_cycle in [false, true] {
            let mut lines = Lines::new(Link::default(), [GROUP; 2]);
            let end_cycle = |lines: &mut Lines<Link>| {
                lines.send_held(Nanos(1));
                assert!(lines.backlogs_in_step(Nanos(1)).is_some());
            };
            end_cycle(&mut lines);
            lines.send(&[1; 1_400], Seq(1));
            if ends_in_next_cycle {
                lines.continue_burst();
                end_cycle(&mut lines);
            }
            for whole in [2, 3] {
                lines.send(&[1; 100], Seq(whole));
                end_cycle(&mut lines);
            }
            assert_eq!(lines.port_a.awaited, [true, true, true, true, false, false]);
        }
    }

    #[test]
    fn a_line_that_lacks_a_held_packet_has_got_all_that_went_before_it() {
        for bytes in [100, 1_400] {
            let mut lines = Lines::new(Link::default(), [GROUP; 2]);
            assert!(lines.backlogs_in_step(Nanos(1)).is_some());
            let mut number = 0;
            while lines.holds_nothing() {
                number += 1;
                let mut packet = vec![0; bytes];
                packet[10..18].copy_from_slice(&u64::to_be_bytes(number));
                packet[19] = 1;
                lines.send(&packet, Seq(number));
            }
            let place = |number| Place { event: Seq(number), message: number };
            let given = lines.states(place(number)).map(|line| line.given);
            assert_eq!(given, [place(number - 1); 2], "packets of {bytes} bytes");
        }
    }
}
