//! Arbitration: packets of both lines and of repair in, every message once and in order out.
//!
//! Consumes datagrams with the line they came on; produces calls of a [`FeedListener`] and repair
//! requests. Every number from the next one to deliver up to the highest one known is either kept
//! in the window or stands in the set of holes. Must not know sockets or ITCH.

use super::holes::{Hole, Holes};
use super::length::PathLimit;
use super::repair::{Ask, RepairOptions, Requests};
use super::senders::{Delivered, OtherVenue, Proof, Senders, Verdict};
use super::window::{Stored, Window};
use rialto_base::types::{Nanos, SessionName};
use rialto_base::wire::mold::{self, Header, Packet};
use std::net::{Ipv4Addr, SocketAddrV4};

/// Where a datagram came from.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Line {
    /// Multicast line A.
    A,
    /// Multicast line B.
    B,
    /// Unicast answer of a repair server.
    Repair,
}

/// What a subscriber gets. All calls come from `poll`, in the order of the feed.
pub trait FeedListener {
    /// The next message, without gap or repetition. `end_of_packet`: it was the last of its packet
    /// as sent (then a command of the exchange ends here, unless it filled whole packets), or the
    /// last one known of when it came by repair.
    fn on_message(&mut self, sequence: u64, payload: &[u8], end_of_packet: bool);

    /// A session begins: the first one heard, or the next day's. Numbers start again. Called again with the same name
    /// when the messages so far were those of another venue that sends to the same groups, and when a snapshot comes
    /// after messages were lost: the books begin again, empty.
    fn on_session(&mut self, _session: SessionName) {}

    /// Messages `from .. from + count` will never come: repair was impossible for the stated time.
    /// What was built from the feed is wrong from here on.
    fn on_lost(&mut self, _from: u64, _count: u64) {}

    /// The exchange ended the session and every message before `next` was delivered.
    fn on_end(&mut self, _next: u64) {}

    /// The next message of a snapshot of the books, as [`BookMirror::load`](super::BookMirror::load) takes it. Only
    /// after [`FeedHandler::take_snapshot`](super::FeedHandler::take_snapshot), and before the first
    /// [`on_message`](FeedListener::on_message) that follows `on_session`. If the snapshot breaks off, `on_session` is
    /// called again: begin with empty books, all messages will come, or another snapshot.
    fn on_snapshot(&mut self, _message: &[u8]) {}

    /// The snapshot is whole: the books stand before message `next`, with which the feed goes on.
    fn on_snapshot_end(&mut self, _next: u64) {}
}

impl<F: FnMut(u64, &[u8], bool)> FeedListener for F {
    fn on_message(&mut self, sequence: u64, payload: &[u8], end_of_packet: bool) {
        self(sequence, payload, end_of_packet);
    }
}

/// How a subscriber listens.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct FeedOptions {
    /// Session to follow. `None`: the first one heard, and the next one once that has ended or has
    /// been silent for 3 s.
    pub session: Option<SessionName>,
    /// First message wanted; what was sent before one joined comes by repair. 0 = from now on.
    pub from: u64,
    /// Messages kept while an earlier one is missing, 64 bytes each, taken only when needed. The
    /// default (2^21) holds 7 s of the stated peak of 280,000 messages a second.
    pub window_messages: u64,
    /// Repair.
    pub repair: RepairOptions,
    /// A message is given up as lost when it has been missing for this long and no repair server
    /// gave anything for this long.
    pub give_up_ns: u64,
}

impl Default for FeedOptions {
    fn default() -> Self {
        FeedOptions {
            session: None,
            from: 1,
            window_messages: 1 << 21,
            repair: RepairOptions::default(),
            give_up_ns: 10_000_000_000,
        }
    }
}

/// What happened so far. Only ever counts up.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct FeedCounters {
    /// Messages delivered.
    pub messages: u64,
    /// Packets of line A, heartbeats included.
    pub packets_a: u64,
    /// Packets of line B, heartbeats included.
    pub packets_b: u64,
    /// Packets of repair servers.
    pub packets_repair: u64,
    /// Heartbeats and ends of session.
    pub heartbeats: u64,
    /// Times that messages were missing on both lines and had to be asked for, or given up.
    pub gaps: u64,
    /// Messages that came by repair.
    pub repaired: u64,
    /// Messages given up.
    pub lost: u64,
    /// Messages that had come before (the other line's copy).
    pub duplicates: u64,
    /// Messages dropped because they were too far ahead of a missing one; they are repaired later.
    pub refused: u64,
    /// Datagrams that are no MoldUDP64 packet.
    pub malformed: u64,
    /// Packets of another session, or of another venue.
    pub foreign: u64,
    /// Repair requests sent.
    pub requests: u64,
    /// Repair requests that were not answered in time.
    pub timeouts: u64,
}

/// With no packet of its session for this long a subscriber takes up another one: three heartbeats
/// of one second.
const SESSION_SILENCE_NS: u64 = 3_000_000_000;

/// A packet may not jump further ahead than this; one that does is damaged or hostile. 2^40
/// messages are more than a month at the stated peak.
const JUMP_MAX: u64 = 1 << 40;

/// Touching holes noticed within this time are one hole: the default wait before asking.
const JOIN_NS: u64 = 100_000;

/// A line that is still heard is waited for this long. On a slow link, line B may be 1 s behind line A.
const LINE_LAG_NS: u64 = 1_500_000_000;

/// How far a line has come.
#[derive(Clone, Copy)]
struct Reached {
    /// The number after its last packet.
    next: u64,
    at: Nanos,
}

/// The state of one followed feed.
pub struct Arbiter {
    options: FeedOptions,
    session: Option<SessionName>,
    previous: Option<SessionName>,
    last_heard: Nanos,
    /// Of lines A and B.
    reached: [Option<Reached>; 2],
    /// Next number to deliver; 0 = from the first packet heard on.
    next: u64,
    /// One above the highest number known to exist.
    end: u64,
    /// Number in the end-of-session packet.
    final_next: Option<u64>,
    finished: bool,
    /// Whoever listens waits for a snapshot: messages are kept, `next` is the first one that was heard.
    held: bool,
    /// Earlier messages of the session were left out, or some were given up: they give no whole books.
    is_partial: bool,
    /// Times that `on_session` was called.
    begun: u64,
    window: Window,
    holes: Holes,
    requests: Requests,
    last_progress: Nanos,
    senders: Senders,
    delivered: Delivered,
    counters: FeedCounters,
}

impl Arbiter {
    /// Nothing heard yet.
    pub fn new(options: FeedOptions) -> Arbiter {
        Arbiter {
            options,
            session: None,
            previous: None,
            last_heard: Nanos(0),
            reached: [None; 2],
            next: options.from,
            end: options.from,
            final_next: None,
            finished: false,
            held: false,
            is_partial: false,
            begun: 0,
            window: Window::new(options.window_messages),
            holes: Holes::default(),
            requests: Requests::new(options.repair),
            last_progress: Nanos(0),
            senders: Senders::default(),
            delivered: Delivered::new(),
            counters: FeedCounters::default(),
        }
    }

    /// What happened so far.
    pub fn counters(&self) -> FeedCounters {
        FeedCounters {
            requests: self.requests.sent,
            timeouts: self.requests.timeouts,
            ..self.counters
        }
    }

    /// Session followed, once one was heard.
    pub fn session(&self) -> Option<SessionName> {
        self.session
    }

    /// Number of the next message to be delivered; 0 before the first packet of a feed that is
    /// followed from now on.
    pub fn next(&self) -> u64 {
        self.next
    }

    /// Messages that are known to exist and have not come yet.
    pub fn missing(&self) -> u64 {
        self.holes.missing()
    }

    /// Messages that are known to exist and were not delivered yet: those missing, and those that wait for them.
    pub fn behind(&self) -> u64 {
        self.end - self.next
    }

    /// When the last packet of the session came on either line.
    pub fn last_heard(&self) -> Option<Nanos> {
        self.session.map(|_| self.last_heard)
    }

    /// Another venue that sends to the same groups, if one was heard.
    pub fn other_venue(&self) -> Option<OtherVenue> {
        self.senders.other_venue()
    }

    /// See [`FeedHandler::path_limit`](super::FeedHandler::path_limit).
    pub fn path_limit(&self) -> Option<PathLimit> {
        self.requests.path_limit()
    }

    /// See [`Requests::set_rate`].
    pub fn set_repair_rate(&mut self, bytes_per_second: u64) {
        self.requests.set_rate(bytes_per_second);
    }

    /// Where the repair servers are. All senders on these hosts are one venue: the one that is meant.
    pub(super) fn set_servers(&mut self, servers: impl Iterator<Item = Ipv4Addr>) {
        self.senders.set_servers(servers);
    }

    /// True when the session has ended and everything was delivered.
    pub fn finished(&self) -> bool {
        self.finished
    }

    /// Takes one datagram. Any bytes: what is no packet of this feed is counted and dropped.
    pub fn on_packet(
        &mut self,
        line: Line,
        now: Nanos,
        datagram: &[u8],
        listener: &mut impl FeedListener,
    ) {
        self.on_packet_from(line, None, now, datagram, listener);
    }

    /// As [`Arbiter::on_packet`], and of two venues that send to the groups only one is followed.
    pub fn on_packet_from(
        &mut self,
        line: Line,
        from: Option<SocketAddrV4>,
        now: Nanos,
        datagram: &[u8],
        listener: &mut impl FeedListener,
    ) {
        match line {
            Line::A => self.counters.packets_a += 1,
            Line::B => self.counters.packets_b += 1,
            Line::Repair => self.counters.packets_repair += 1,
        }
        let Ok((header, packet)) = mold::parse(datagram) else {
            self.counters.malformed += 1;
            return;
        };
        let count = if let Packet::Messages(_) = packet { u64::from(header.count) } else { 0 };
        let plausible = header.sequence.checked_add(count).is_some_and(|to| {
            let base = if self.next == 0 { header.sequence } else { self.next };
            header.sequence > 0 && to <= base.saturating_add(JUMP_MAX)
        });
        // A repair server answers what was asked for and nothing else.
        let unasked = line == Line::Repair
            && (count == 0 || header.sequence.saturating_add(count) > self.end);
        if !plausible || unasked || matches!(packet, Packet::Request) {
            self.counters.malformed += 1;
            return;
        }
        if !self.admit(header.session, line, now, listener) {
            self.counters.foreign += 1;
            if let Some(from) = from
                && self.previous != Some(header.session)
            {
                self.senders.on_other_session(line, from, header.session);
            }
            return;
        }
        if let Some(from) = from
            && !self.is_followed(line, from, now, (&header, &packet), listener)
        {
            self.counters.foreign += u64::from(self.senders.is_foreign(line, from));
            return;
        }
        if line == Line::Repair {
            self.requests.on_messages(now, header.sequence, count, datagram.len());
        } else {
            self.last_heard = now;
            let reached = Reached { next: header.sequence + count, at: now };
            self.reached[usize::from(line == Line::B)] = Some(reached);
        }
        if self.next == 0 {
            (self.next, self.end) = (header.sequence, header.sequence);
        }
        match packet {
            Packet::Messages(blocks) => {
                self.on_messages(line, now, header.sequence, blocks, listener);
            }
            Packet::Heartbeat | Packet::EndOfSession | Packet::Request => {
                self.counters.heartbeats += 1;
                self.known_to(header.sequence, now, JOIN_NS);
                if let Packet::EndOfSession = packet {
                    self.final_next = Some(header.sequence);
                }
            }
        }
        self.finish_if_done(listener);
    }

    /// Whether a packet belongs to the feed followed. May begin another session.
    fn admit(
        &mut self,
        session: SessionName,
        line: Line,
        now: Nanos,
        listener: &mut impl FeedListener,
    ) -> bool {
        if self.session == Some(session) {
            return true;
        }
        if line == Line::Repair || self.options.session.is_some_and(|pinned| pinned != session) {
            return false;
        }
        if self.session.is_some() {
            let silent = now.since(self.last_heard) >= SESSION_SILENCE_NS;
            if self.previous == Some(session) || !(self.finished || silent) {
                return false;
            }
            self.leave(listener);
        }
        self.session = Some(session);
        self.senders.clear();
        self.begin(session, listener);
        true
    }

    /// Whether a packet of the session was sent by the venue followed. May begin the session again.
    #[inline]
    fn is_followed(
        &mut self,
        line: Line,
        from: SocketAddrV4,
        now: Nanos,
        (header, packet): (&Header, &Packet<'_>),
        listener: &mut impl FeedListener,
    ) -> bool {
        let Arbiter { senders, delivered, next, .. } = self;
        let proof = || match packet {
            Packet::Messages(_) if delivered.is_empty() => Proof::First,
            Packet::Messages(blocks) => match delivered.compare(header.sequence, *blocks) {
                Proof::None => delivered.recall(line, from, (header.sequence, { *blocks }.next())),
                proof => proof,
            },
            Packet::EndOfSession if header.sequence < *next && !delivered.is_empty() => {
                Proof::OtherVenue
            }
            _ if header.sequence < *next => Proof::Behind,
            _ => delivered.recall(line, from, (header.sequence, None)),
        };
        match senders.judge(line, (from, header.session), (now, SESSION_SILENCE_NS), proof) {
            Verdict::Take => true,
            Verdict::Drop => false,
            Verdict::BeginAgain => {
                self.forget();
                let from = if self.held { 0 } else { self.options.from };
                (self.next, self.end) = (from, from);
                self.begin(header.session, listener);
                true
            }
        }
    }

    /// Leaves a session; what is still missing of it can never be had again.
    fn leave(&mut self, listener: &mut impl FeedListener) {
        // While it is held, nobody has heard anything of it.
        while let Some(hole) = self.holes.first().filter(|_| !self.held) {
            self.lose(hole, listener);
        }
        self.previous = self.session;
        self.forget();
        (self.next, self.end) = (1, 1);
    }

    fn begin(&mut self, session: SessionName, listener: &mut impl FeedListener) {
        self.begun += 1;
        listener.on_session(session);
    }

    /// Times that a session has begun, or begun again.
    pub(super) fn begun(&self) -> u64 {
        self.begun
    }

    /// Keeps all messages until [`Arbiter::resume`], and asks for none. Before the first packet.
    pub(super) fn hold(&mut self) {
        self.held = true;
        (self.next, self.end) = (0, 0);
    }

    /// True from [`Arbiter::hold`] to [`Arbiter::resume`].
    pub(super) fn is_held(&self) -> bool {
        self.held
    }

    /// True when only a snapshot can still give whole books.
    pub(super) fn needs_snapshot(&self) -> bool {
        self.is_partial && !self.finished
    }

    /// The same as [`Arbiter::hold`] in the middle of a session, which begins again. Does nothing while messages are
    /// kept already.
    pub(super) fn hold_again(&mut self, listener: &mut impl FeedListener) {
        let Some(session) = self.session.filter(|_| !self.held) else { return };
        // The snapshot has all that was sent before it.
        self.window.clear();
        self.holes.clear();
        (self.held, self.next) = (true, self.end);
        self.begin(session, listener);
    }

    /// Whether `next` can be a number of the feed that is heard: further ahead it belongs to another one.
    pub(super) fn is_near(&self, next: u64) -> bool {
        next <= self.end.saturating_add(self.options.window_messages)
    }

    /// Delivers again, from message `next` on; `None`: from where it would have begun without a snapshot. Does nothing
    /// unless messages are kept.
    pub(super) fn resume(
        &mut self,
        next: Option<u64>,
        now: Nanos,
        listener: &mut impl FeedListener,
    ) {
        if !self.held {
            return;
        }
        let (heard, has_books) = (self.next, next.is_some());
        let next = match next {
            Some(next) => next,
            // Another day began meanwhile: that one from its first message on.
            None if self.previous.is_some() => 1,
            None if self.options.from == 0 => heard,
            None => self.options.from,
        };
        self.held = false;
        self.is_partial = !has_books && next > 1;
        if next < heard {
            if self.window.reach_back(next) {
                self.holes.push_first(next, heard, now);
            } else {
                // As for everybody who comes late: all that is between comes by repair, in order.
                self.window.clear();
                self.holes.clear();
                self.holes.push(next, self.end, now, 0);
            }
        } else {
            self.holes.fill(heard, next);
            self.end = self.end.max(next);
        }
        self.next = next;
        self.drain(listener);
        self.finish_if_done(listener);
    }

    /// Nothing of the session has come.
    fn forget(&mut self) {
        self.window.clear();
        self.holes.clear();
        self.requests.clear();
        self.delivered.clear();
        self.reached = [None; 2];
        self.final_next = None;
        self.finished = false;
        self.is_partial = false;
    }

    /// Messages below `to` exist; they are missing since `now`, or since those before them when that is at
    /// most `join_ns` ago.
    fn known_to(&mut self, to: u64, now: Nanos, join_ns: u64) {
        if to > self.end {
            self.holes.push(self.end, to, now, join_ns);
            self.end = to;
        }
    }

    fn on_messages(
        &mut self,
        line: Line,
        now: Nanos,
        first: u64,
        blocks: mold::Blocks<'_>,
        listener: &mut impl FeedListener,
    ) {
        let to = first + blocks.len() as u64;
        if to <= self.next {
            self.counters.duplicates += blocks.len() as u64;
            return;
        }
        self.known_to(first, now, JOIN_NS);
        let mut fresh = 0;
        for (sequence, block) in (first..).zip(blocks) {
            if sequence < self.next {
                self.counters.duplicates += 1;
                continue;
            }
            let known = sequence < self.end;
            let last = if line == Line::Repair { self.end } else { to };
            let end_of_packet = sequence + 1 == last;
            if sequence == self.next && !self.held {
                if known {
                    self.holes.fill(sequence, sequence + 1);
                }
                self.end = self.end.max(sequence + 1);
                self.next += 1;
                fresh += 1;
                self.counters.messages += 1;
                self.delivered.note(sequence, block);
                listener.on_message(sequence, block, end_of_packet);
                self.drain(listener);
                continue;
            }
            if self.held && !known {
                // What another venue says under the same numbers is told by it.
                self.delivered.note(sequence, block);
            }
            match self.window.store(self.next, sequence, block, end_of_packet) {
                Stored::Kept => {
                    fresh += 1;
                    if known {
                        self.holes.fill(sequence, sequence + 1);
                    }
                }
                Stored::Duplicate => self.counters.duplicates += 1,
                Stored::Refused => {
                    self.counters.refused += 1;
                    // However long that goes on, it is one hole: nothing waits for these alone.
                    self.known_to(sequence + 1, now, u64::MAX);
                }
            }
            self.end = self.end.max(sequence + 1);
        }
        if line == Line::Repair && fresh > 0 {
            self.counters.repaired += fresh;
            self.last_progress = now;
            self.requests.on_progress();
        }
    }

    /// Delivers what is in the window from the next number on.
    #[inline]
    fn drain(&mut self, listener: &mut impl FeedListener) {
        while let Some((payload, end_of_packet)) = self.window.take(self.next) {
            self.delivered.note(self.next, payload);
            listener.on_message(self.next, payload, end_of_packet);
            self.counters.messages += 1;
            self.next += 1;
        }
    }

    fn finish_if_done(&mut self, listener: &mut impl FeedListener) {
        if !self.finished && !self.held && self.final_next.is_some_and(|last| self.next >= last) {
            self.finished = true;
            listener.on_end(self.next);
        }
    }

    /// Gives up the lowest hole, which begins at the next number to deliver.
    fn lose(&mut self, hole: Hole, listener: &mut impl FeedListener) {
        debug_assert_eq!(hole.from, self.next, "the lowest hole begins at the next number");
        self.holes.fill(hole.from, hole.to);
        self.counters.gaps += u64::from(!hole.asked);
        self.counters.lost += hole.to - hole.from;
        self.is_partial = true;
        self.next = hole.to;
        listener.on_lost(hole.from, hole.to - hole.from);
        self.drain(listener);
    }

    /// True if a line that lags may still bring the start of `hole`.
    fn is_on_its_way(&self, hole: Hole, now: Nanos) -> bool {
        let is_heard = |line: &Reached| now.since(line.at) < self.options.give_up_ns;
        now.since(hole.since) < LINE_LAG_NS
            && self.reached.iter().flatten().any(|line| line.next <= hole.from && is_heard(line))
    }

    /// What time brings: repair requests that are due, and messages to be given up. Call it after
    /// the datagrams of a poll.
    pub fn tick(
        &mut self,
        now: Nanos,
        listener: &mut impl FeedListener,
        mut send: impl FnMut(Ask),
    ) {
        let is_heard = now.since(self.last_heard) < SESSION_SILENCE_NS;
        self.requests.test_path(now, is_heard, &mut send);
        if self.holes.is_empty() || self.held {
            self.last_progress = now;
            if self.requests.under_way() > 0 {
                self.requests.on_complete();
            }
            return;
        }
        if now.since(self.last_progress) >= self.options.give_up_ns {
            while let Some(hole) = self.holes.first()
                && now.since(hole.since) >= self.options.give_up_ns
                && !self.is_on_its_way(hole, now)
            {
                self.lose(hole, listener);
            }
            self.finish_if_done(listener);
        }
        let limit = self.window.limit(self.next);
        self.counters.gaps += self.requests.plan(now, &mut self.holes, limit, send);
    }
}

#[cfg(test)]
mod tests;
