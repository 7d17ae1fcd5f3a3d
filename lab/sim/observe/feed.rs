//! The feed, seen from outside: what left on the lines and as repair under which number.
//!
//! Consumes the events of the log that say something on the feed, and the datagrams of publisher and
//! retransmitter; produces what contradicts the promises of feed.md:
//!
//! - Each line carries every message, and skips none. Only a power cut may keep messages off the lines, and not the last ones.
//! - A start repeats the last messages. Unless the power was cut, it repeats no more of those that had left.
//! - A packet ends with a whole command, unless that command does not fit into one packet.
//! - Repair sends a message only when both lines have sent it, or a later one.

use super::bytes::{self, packet};
use super::live::Live;
use super::rhythm::{Ends, Rhythm};
use super::stream::{Stream, hex};
use super::{Faults, Sent};
use rialto_base::limits::{Limit, Limits};
use rialto_base::types::*;
use rialto_exchange::event::{Event, EventBody};

/// Longest packet.
const PACKET_BYTES: usize = 1_400;
/// Bytes of a packet before its messages, and of a message's length.
const HEAD_BYTES: usize = 20;
const LENGTH_BYTES: usize = 2;
/// Count of an end of session.
const END: u16 = 0xFFFF;
/// A message was heard of within so long: the world runs so much longer when all is healed.
const HEARD_NS: u64 = 600_000_000;
/// Another session was taken up by then: it is not before the one before was silent for 3 s.
const TAKEN_UP_NS: u64 = 4_500_000_000;
/// Time from one heartbeat of an idle line to the next.
const IDLE_NS: u64 = 1_000_000_000;
/// It follows the last message within so long.
const END_NS: u64 = 60_000_000;

/// Where a datagram of the feed went.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum FeedPath {
    /// Line A.
    A,
    /// Line B.
    B,
    /// An answer of the repair service.
    Repair,
}

/// The feed of a day.
pub struct FeedWatch {
    name: [u8; 10],
    /// Messages that a start repeats.
    resent: u64,
    /// Messages by number.
    pub messages: Stream,
    /// Command of each message.
    commands: Vec<u64>,
    /// The highest message that has left on A, on B.
    left: [u64; 2],
    /// The same since the last power cut: the venue must know that it has left.
    known_left: [u64; 2],
    /// The lines may skip messages up to this one, because of a power cut.
    skippable: u64,
    /// When each message left last.
    left_at: Vec<Nanos>,
    rhythm: [Rhythm; 2],
    /// The datagram that left on one line and not yet on the other.
    half: Option<(usize, Vec<u8>)>,
    /// The line that had the last datagram first.
    first_on: Option<usize>,
    /// From a start until its first messages leave: the last message that it need not repeat.
    unrepeated: Option<u64>,
    quiet: bool,
    ended: bool,
    /// Since when each line owes the end of session.
    end_owed: [Option<Nanos>; 2],
    ends: [Ends; 2],
    /// The end of session left on A, on B.
    end_left: [bool; 2],
    /// When this life of the exchange said it first.
    end_told: Option<Nanos>,
    live: [Live; 2],
}

impl FeedWatch {
    /// Nothing seen yet.
    pub fn new(name: SessionName, limits: &Limits) -> FeedWatch {
        FeedWatch {
            name: name.0,
            resent: limits.get(Limit::FeedResent) as u64,
            messages: Stream::default(),
            commands: Vec::new(),
            left: [0; 2],
            known_left: [0; 2],
            skippable: 0,
            left_at: Vec::new(),
            rhythm: Default::default(),
            half: None,
            first_on: None,
            unrepeated: None,
            quiet: false,
            ended: false,
            end_owed: [None; 2],
            ends: Default::default(),
            end_left: [false; 2],
            end_told: None,
            live: Default::default(),
        }
    }

    /// An event of the log. `on_time`: its times are the world's.
    pub fn on_event(
        &mut self,
        event: &Event,
        time: Nanos,
        (midnight, on_time): (Nanos, bool),
        faults: &mut Faults,
    ) {
        let message = bytes::message(event, time.since(midnight));
        if message.is_some() != (event.head.feed != 0) {
            faults.add("an event is on the feed or is not", format!("{event:?}"));
        }
        let Some(bytes) = message else { return };
        let next = self.messages.told() + 1;
        if event.head.feed != next {
            let what = format!("expected {next}, got {event:?}");
            faults.add("feed numbers leave a gap", what);
        }
        if let Err(what) = self.messages.tell(bytes) {
            faults.add("a feed message left with other bytes", what);
        }
        self.commands.push(event.head.command.0);
        if on_time {
            self.live.iter_mut().for_each(|line| line.owe(time, event.head.feed));
        }
        if matches!(event.body, EventBody::System(s) if s.code == b'C') {
            self.ended = true;
            self.end_owed = [on_time.then_some(time); 2];
        }
    }

    /// Publisher or retransmitter sent something. False: it is another session's.
    pub fn on_sent(
        &mut self,
        sent: &Sent,
        path: FeedPath,
        disk: bool,
        faults: &mut Faults,
    ) -> bool {
        let Some((head, blocks)) = packet(&sent.bytes) else {
            faults.at("sent something that is no packet", hex(&sent.bytes), sent.at);
            return true;
        };
        if head.session != self.name {
            return false;
        }
        for (block, number) in blocks.iter().zip(head.sequence..) {
            if let Err(what) = self.messages.see(number, block) {
                faults.at(
                    "two contents under one feed number",
                    format!("{path:?}: {what}"),
                    sent.at,
                );
            }
            let command = self.command_of(number);
            if disk && command.is_some_and(|c| c > sent.archived) {
                let (command, archived) = (command.unwrap_or(0), sent.archived);
                let what =
                    format!("{path:?}: message {number} of command {command}, archived {archived}");
                faults.at("something left before its commit", what, sent.at);
            }
            let at = (number as usize).wrapping_sub(1);
            if path == FeedPath::Repair {
                self.repaired_before_all(number, sent, faults);
            } else if at < 1 << 28 {
                if self.left_at.len() <= at {
                    self.left_at.resize(at + 1, sent.at);
                }
                self.left_at[at] = sent.at;
            }
        }
        if let Some(line) = (path != FeedPath::Repair).then_some(path as usize) {
            self.on_line(line, head.sequence, blocks.len() as u64, sent, faults);
        }
        if head.count == END && path != FeedPath::Repair {
            self.end_owed[path as usize] = None;
            self.end_left[path as usize] = true;
            self.end_told.get_or_insert(sent.at);
            self.ends[path as usize].on(sent.at, "the feed", faults);
        }
        if blocks.is_empty() && head.sequence > self.messages.told() + 1 {
            let (next, told) = (head.sequence, self.messages.told());
            let what = format!("{path:?} says next {next}, the log has {told} messages");
            faults.at("a heartbeat is ahead of the log", what, sent.at);
        }
        true
    }

    /// Both lines have the same, and take turns in having it first (feed.md).
    fn on_pair(&mut self, line: usize, sent: &Sent, faults: &mut Faults) {
        let Some((first_on, bytes)) = self.half.take() else {
            self.half = Some((line, sent.bytes.clone()));
            return;
        };
        if first_on == line || bytes != sent.bytes {
            let what =
                format!("{} on line {first_on}, {} on {line}", hex(&bytes), hex(&sent.bytes));
            faults.at("A and B are not the same", what, sent.at);
        }
        if self.first_on.replace(first_on) == Some(first_on) {
            let what = format!("line {first_on}: {}", hex(&bytes));
            faults.at("one line is first twice", what, sent.at);
        }
    }

    /// A packet of a line with `count` messages. Without messages, `first` is the number of the next one.
    fn on_line(&mut self, line: usize, first: u64, count: u64, sent: &Sent, faults: &mut Faults) {
        let (name, left) = (["A", "B"][line], self.left[line]);
        self.on_pair(line, sent, faults);
        if first > left.max(self.skippable) + 1 {
            let what = format!("line {name}: {first} follows {left}");
            faults.at("a feed message never left", what, sent.at);
        }
        if count == 0 {
            if first <= left {
                let what = format!("line {name} says next {first}, message {left} had left");
                faults.at("a heartbeat is behind what left", what, sent.at);
            }
            return;
        }
        if let Some(unrepeated) = self.unrepeated.take() {
            let promised = self.before_repeated(self.repairable()) + 1..=unrepeated + 1;
            if !promised.contains(&first) {
                let what = format!("line {name}: {first} is the first, {promised:?} may be");
                faults.at("the feed goes on elsewhere after a start", what, sent.at);
            }
        }
        let last = first + count - 1;
        self.live[line].left(first, last);
        self.left[line] = left.max(last);
        self.known_left[line] = self.known_left[line].max(last);
        if let Some(command) = self.command_of(last)
            && self.command_of(last + 1) == Some(command)
            && self.fits_a_packet(command)
        {
            let what = format!("line {name}: {count} messages from {first}, command {command}");
            faults.at("a command is split over two packets", what, sent.at);
        }
    }

    fn command_of(&self, message: u64) -> Option<u64> {
        self.commands.get((message as usize).wrapping_sub(1)).copied()
    }

    /// True if one packet has room for all messages of `command`.
    fn fits_a_packet(&self, command: u64) -> bool {
        let first = self.commands.partition_point(|&other| other < command) as u64 + 1;
        let numbers = (first..).take_while(|&number| self.command_of(number) == Some(command));
        let messages = numbers.filter_map(|number| self.messages.get(number));
        let bytes: usize = messages.map(|message| LENGTH_BYTES + message.len()).sum();
        HEAD_BYTES + bytes <= PACKET_BYTES
    }

    /// True for this feed's name.
    pub fn is_named(&self, session: &[u8; 10]) -> bool {
        *session == self.name
    }

    /// Last message that repair must have: it has left on both lines since the last power cut.
    pub fn repairable(&self) -> u64 {
        self.known_left[0].min(self.known_left[1])
    }

    /// The message that a subscriber who is at `last` of `session` should have heard long ago.
    /// Until `healed` somebody may have kept an old session alive with packets of it.
    pub fn unheard(
        &self,
        (session, last): (SessionName, u64),
        healed: Nanos,
        now: Nanos,
    ) -> Option<u64> {
        let (last, since, wait) = match self.is_named(&session.0) {
            true => (last, Nanos(0), HEARD_NS),
            false => (0, healed, TAKEN_UP_NS),
        };
        let left = *self.left_at.get(last as usize)?;
        (now > left.max(since).plus(wait)).then_some(last + 1)
    }

    /// Nobody hears a message privately before it left for all, or all have seen that it is missing.
    fn repaired_before_all(&self, number: u64, sent: &Sent, faults: &mut Faults) {
        if self.left.iter().any(|&left| left < number) {
            let what = format!("message {number} had not left on both lines");
            faults.at("repaired before it left", what, sent.at);
        }
    }

    /// Everything is over: both lines have sent the last message.
    pub fn finish(&self, faults: &mut Faults) {
        let told = self.messages.told();
        for (left, name) in self.left.into_iter().zip(["A", "B"]) {
            if left < told {
                let what = format!("line {name}: message {} of {told} never left", left + 1);
                faults.add("a feed message never left", what);
            }
        }
    }

    /// The day was closed: its end left on both lines, however late.
    pub fn close(&self, faults: &mut Faults) {
        for (left, name) in self.end_left.iter().zip(["A", "B"]) {
            if !left {
                faults.add("a day was closed before its end was told", format!("line {name}"));
            }
        }
    }

    /// When this life of the exchange said the end of session first.
    pub fn end_told(&self) -> Option<Nanos> {
        self.end_told
    }

    /// Heartbeats of both lines, judged up to `now`. `sends`: time, line B?, with messages?
    pub fn judge_rhythm(
        &mut self,
        sends: &[(Nanos, bool, bool)],
        since: Nanos,
        now: Nanos,
        faults: &mut Faults,
    ) {
        for (live, name) in self.live.iter_mut().zip(["line A", "line B"]) {
            live.until(now, "a feed message did not leave", name, faults);
        }
        for (owed, name) in self.end_owed.iter_mut().zip(["A", "B"]) {
            if let Some(since) = owed.map(|since| faults.calm.after_start(since))
                && now > since.plus(END_NS)
            {
                *owed = None;
                if faults.calm.during(since, since.plus(END_NS)) {
                    let what = format!("line {name}: the last message is of {}", since.0);
                    faults.at("the feed's end was not told", what, now);
                }
            }
        }
        if self.quiet {
            return;
        }
        for (line, name) in [(0, "line A"), (1, "line B")] {
            let rhythm = &mut self.rhythm[line];
            rhythm.start(since, IDLE_NS, true);
            for &(at, b, message) in sends {
                if b as usize == line {
                    rhythm.on(at, message, name, faults);
                }
            }
            if !self.ended {
                rhythm.until(now, name, faults);
            }
        }
        // The last message was told: nobody has to be told anything more.
        self.quiet = self.ended;
    }

    /// The end of a day is said every second, judged up to `now`, when it still ran.
    pub fn judge_ends(&mut self, now: Nanos, faults: &mut Faults) {
        for ends in &mut self.ends {
            ends.until(now, "the feed", faults);
        }
    }

    /// The exchange was away: silence until now is nobody's fault.
    pub fn resume(&mut self, now: Nanos, power_lost: bool) {
        let unrepeated = self.before_repeated(self.messages.told());
        self.unrepeated = Some(unrepeated);
        if power_lost {
            (self.skippable, self.known_left) = (unrepeated, [0; 2]);
        }
        (self.half, self.first_on) = (None, None);
        // An ended day that is served again says so again.
        self.end_owed = [self.ended.then_some(now); 2];
        self.ends.iter_mut().for_each(Ends::restart);
        self.end_told = None;
        self.live.iter_mut().for_each(Live::up);
        for rhythm in &mut self.rhythm {
            rhythm.resume(now);
        }
    }

    /// The last message before those that a start repeats, if the log ends with message `last`. 0 = none.
    fn before_repeated(&self, last: u64) -> u64 {
        last.saturating_sub(self.resent)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{GROUP_A, GROUP_B, REPAIR};
    use rialto_path::publisher::RESENT_MESSAGES;

    /// Heartbeats on these lines, a second apart; the rules that they break.
    fn broken(lines: &[FeedPath], next: impl Fn(usize) -> u64) -> Vec<&'static str> {
        let (mut feed, mut faults) =
            (FeedWatch::new(Alpha(*b"RIALTOA002"), &Limits::PRODUCT), Faults::default());
        for (number, &path) in lines.iter().enumerate() {
            let mut bytes = b"RIALTOA002".to_vec();
            bytes.extend(next(number).to_be_bytes());
            bytes.extend([0; 2]);
            let at = Nanos((number as u64 / 2 + 1) * IDLE_NS);
            let peer = if path == FeedPath::A { GROUP_A } else { GROUP_B };
            let sent = Sent { at, local: REPAIR, peer, bytes, archived: 0 };
            assert!(feed.on_sent(&sent, path, false, &mut faults));
        }
        faults.found.iter().map(|fault| fault.rule).collect()
    }

    /// A feed with messages of one byte, so many for each command.
    fn feed_of(commands: impl IntoIterator<Item = u64>) -> FeedWatch {
        let mut feed = FeedWatch::new(Alpha(*b"RIALTOA002"), &Limits::PRODUCT);
        for (count, command) in commands.into_iter().zip(1..) {
            (0..count).for_each(|_| feed.messages.tell(vec![b'S']).unwrap());
            feed.commands.extend((0..count).map(|_| command));
        }
        feed
    }

    /// Sends a packet on both lines; the rules that it breaks.
    fn send(feed: &mut FeedWatch, first: u64, count: u64) -> Vec<&'static str> {
        let sent =
            Sent { at: Nanos(0), local: REPAIR, peer: GROUP_A, bytes: Vec::new(), archived: 0 };
        let mut faults = Faults::default();
        let lines = if feed.first_on == Some(0) { [1, 0] } else { [0, 1] };
        lines.into_iter().for_each(|line| feed.on_line(line, first, count, &sent, &mut faults));
        let mut rules: Vec<_> = faults.found.iter().map(|fault| fault.rule).collect();
        rules.dedup();
        rules
    }

    #[test]
    fn a_start_repeats_the_last_messages_and_skips_older_ones_only_after_a_power_cut() {
        let (skips, elsewhere) =
            ("a feed message never left", "the feed goes on elsewhere after a start");
        let (all, repeated) = (3 * RESENT_MESSAGES, 2 * RESENT_MESSAGES + 1);
        for (left, power_lost, first, broken) in [
            (0, false, 1, None),
            (0, false, repeated, Some(skips)),
            (5, false, 6, None),
            (5, false, 7, Some(skips)),
            (all, false, repeated, None),
            (all, false, repeated + 1, Some(elsewhere)),
            (all, false, repeated - 1, Some(elsewhere)),
            (5, true, repeated, None),
            (all, true, 1, None),
            (all, true, repeated + 1, Some(elsewhere)),
        ] {
            let mut feed = feed_of((0..all).map(|_| 1));
            send(&mut feed, 1, left);
            feed.resume(Nanos(0), power_lost);
            let case = format!("{left} had left, power lost: {power_lost}, from {first}");
            assert_eq!(send(&mut feed, first, 1), Vec::from_iter(broken), "{case}");
        }
    }

    #[test]
    fn only_a_command_that_is_longer_than_a_packet_may_be_split() {
        assert_eq!(send(&mut feed_of([1, 460]), 1, 2), ["a command is split over two packets"]);
        assert_eq!(send(&mut feed_of([1, 461]), 1, 2), [""; 0]);
    }

    #[test]
    fn lines_have_the_same_and_take_turns() {
        use FeedPath::{A, B};
        assert_eq!(broken(&[A, B, B, A, A, B], |_| 1), [""; 0]);
        assert_eq!(broken(&[A, B, A, B], |_| 1), ["one line is first twice"]);
        // A heartbeat is lost on B: the next one of A takes its place.
        assert_eq!(broken(&[A, A], |_| 1)[0], "A and B are not the same");
    }
}
