//! The feed, seen from outside: what left on the lines and as repair under which number.
//!
//! Consumes the events of the log that say something on the feed, and the datagrams of publisher and
//! retransmitter; produces what contradicts.

use super::bytes::{self, packet};
use super::live::Live;
use super::rhythm::{Beats, Ends, Rhythm};
use super::stream::{Stream, hex};
use super::{Faults, Sent};
use rialto_base::types::*;
use rialto_exchange::event::{Event, EventBody};
use std::ops::RangeInclusive;

/// Longest packet.
const PACKET_BYTES: usize = 1_400;
/// Messages that are sent again after a start, at least.
const RESENT: u64 = 1_024;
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

/// What a start finds of the venue's note of how far the feed has left.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Note {
    /// As it was: only the process ended.
    Kept,
    /// It went with the machine's memory.
    Lost,
    /// Any earlier state that had reached the disk before a power cut. The venue then repeats from there.
    Older,
}

/// The feed of a day.
pub struct FeedWatch {
    name: [u8; 10],
    /// Messages by number.
    pub messages: Stream,
    /// Command of each message.
    commands: Vec<u64>,
    /// Which messages left on A, on B.
    left: [Vec<bool>; 2],
    /// The last message of which the venue knows that it left on A, on B.
    noted: [u64; 2],
    /// A note that has survived a power cut may be ahead of `noted`, up to this message.
    noted_at_most: u64,
    /// Messages up to this one may come by repair alone: after a power cut the publisher repeats only the last ones.
    unrepeated: u64,
    /// When each message left last.
    left_at: Vec<Nanos>,
    rhythm: [Rhythm; 2],
    beats: [Beats; 2],
    /// The datagram that left on one line and not yet on the other.
    half: Option<(usize, Vec<u8>)>,
    /// The line that had the last datagram first.
    first_on: Option<usize>,
    /// First messages that may leave next, after a start.
    resumes: Vec<RangeInclusive<u64>>,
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
    pub fn new(name: SessionName) -> FeedWatch {
        FeedWatch {
            name: name.0,
            messages: Stream::default(),
            commands: Vec::new(),
            left: Default::default(),
            noted: [0; 2],
            noted_at_most: 0,
            unrepeated: 0,
            left_at: Vec::new(),
            rhythm: [Rhythm::of("publisher"), Rhythm::of("publisher")],
            beats: Default::default(),
            half: None,
            first_on: None,
            resumes: Vec::new(),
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
            let command = self.commands.get((number as usize).wrapping_sub(1)).copied();
            if disk && command.is_some_and(|c| c > sent.archived) {
                let (command, archived) = (command.unwrap_or(0), sent.archived);
                let what =
                    format!("{path:?}: message {number} of command {command}, archived {archived}");
                faults.at("something left before its commit", what, sent.at);
            }
            let line = match path {
                FeedPath::A => &mut self.left[0],
                FeedPath::B => &mut self.left[1],
                FeedPath::Repair => {
                    self.repaired_before_all(number, sent, faults);
                    continue;
                }
            };
            let at = (number as usize).wrapping_sub(1);
            if at < 1 << 28 {
                if line.len() <= at {
                    line.resize(at + 1, false);
                }
                line[at] = true;
                if self.left_at.len() <= at {
                    self.left_at.resize(at + 1, sent.at);
                }
                self.left_at[at] = sent.at;
            }
        }
        if let Some(line) = (path != FeedPath::Repair).then_some(path as usize) {
            self.on_line(line, head.sequence, blocks.len() as u64, sent, faults);
            self.on_beat(line, head.count, sent, faults);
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

    /// Heartbeats are no more than feed.md says. The first end of session leaves at once.
    fn on_beat(&mut self, line: usize, count: u16, sent: &Sent, faults: &mut Faults) {
        let beats = &mut self.beats[line];
        match count {
            0 => {
                if let Some(early) = beats.heartbeat(sent.at, IDLE_NS) {
                    let what = format!("line {}: {} us", ["A", "B"][line], early / 1_000);
                    faults.at("a heartbeat is too early", what, sent.at);
                }
            }
            END => beats.restart(),
            _ => beats.message(sent.at),
        }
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

    /// A packet of a line: a heartbeat is not behind what left, no command is split over two packets
    /// unless it fills one, and after a start the last messages come again (feed.md).
    fn on_line(&mut self, line: usize, first: u64, count: u64, sent: &Sent, faults: &mut Faults) {
        let name = ["A", "B"][line];
        self.on_pair(line, sent, faults);
        if count == 0 {
            let left = self.left[line].len() as u64;
            if first <= left {
                let what = format!("line {name} says next {first}, message {left} had left");
                faults.at("a heartbeat is behind what left", what, sent.at);
            }
            return;
        }
        let may = std::mem::take(&mut self.resumes);
        if !may.is_empty() && !may.iter().any(|range| range.contains(&first)) {
            let what = format!("line {name}: {first} is the first, {may:?} may be");
            faults.at("the feed goes on elsewhere after a start", what, sent.at);
        }
        self.live[line].left(first, first + count - 1);
        self.noted[line] = self.noted[line].max(first + count - 1);
        let command = |number: u64| self.commands.get((number as usize).wrapping_sub(1)).copied();
        let (last, next) = (command(first + count - 1), command(first + count));
        let room = self
            .messages
            .get(first + count)
            .is_some_and(|message| sent.bytes.len() + 2 + message.len() <= PACKET_BYTES);
        if last.is_some() && last == next && (command(first) != last || room) {
            let what = format!("line {name}: {count} messages from {first}, command {last:?}");
            faults.at("a command is split over two packets", what, sent.at);
        }
    }

    /// True for this feed's name.
    pub fn is_named(&self, session: &[u8; 10]) -> bool {
        *session == self.name
    }

    /// Last message that can be repaired: the venue knows that it left on both lines. After a power cut it does not know
    /// that of its last messages until it has sent them again (feed.md).
    pub fn repairable(&self) -> u64 {
        self.noted[0].min(self.noted[1])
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
        let at = (number as usize).wrapping_sub(1);
        let is_missed = number <= self.unrepeated.min(self.repairable());
        if !is_missed && !self.left.iter().all(|line| line.get(at) == Some(&true)) {
            let what = format!("message {number} had not left on both lines");
            faults.at("repaired before it left", what, sent.at);
        }
    }

    /// Everything is over: each message left on both lines.
    pub fn finish(&self, faults: &mut Faults) {
        for (line, name) in self.left.iter().zip(["A", "B"]) {
            let told = self.messages.told() as usize;
            let missing = (self.unrepeated as usize..told).find(|&at| line.get(at) != Some(&true));
            if let Some(at) = missing {
                let what = format!("line {name}: message {} of {told} never left", at + 1);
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
            if let Some(since) = *owed
                && now > since.plus(END_NS)
            {
                *owed = None;
                if !faults.stalled(since, since.plus(END_NS)) {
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
    pub fn excuse(&mut self, now: Nanos, note: Note) {
        let told = self.messages.told();
        let resent = (told + 1).saturating_sub(RESENT).max(1);
        let of_genesis = self.commands.partition_point(|command| *command == self.commands[0]);
        let without_note = if resent <= of_genesis as u64 { 1 } else { resent };
        let at_most = self.noted_at_most.max(self.repairable());
        let (earliest, latest) = match note {
            Note::Kept => (resent.min(self.repairable() + 1), resent.min(at_most + 1)),
            Note::Lost => (without_note, without_note),
            Note::Older => {
                self.noted_at_most = at_most;
                (1, resent)
            }
        };
        // Ranges of earlier starts stay while nothing was sent: a start notes where it begins.
        self.resumes.push(earliest..=latest);
        if note != Note::Kept {
            self.unrepeated = latest - 1;
            self.noted = self.noted.map(|noted| noted.min(earliest - 1));
        } else if self.repairable() == 0 {
            // The venue cannot tell a note of 0 from a lost one.
            self.resumes.push(without_note..=without_note);
            self.unrepeated = self.unrepeated.max(without_note - 1);
        }
        (self.half, self.first_on) = (None, None);
        self.beats.iter_mut().for_each(Beats::restart);
        // An ended day that is served again says so again.
        self.end_owed = [self.ended.then_some(now); 2];
        self.ends.iter_mut().for_each(Ends::restart);
        self.end_told = None;
        self.live.iter_mut().for_each(Live::up);
        for rhythm in &mut self.rhythm {
            rhythm.excuse(now);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{GROUP_A, GROUP_B, REPAIR};

    /// Heartbeats on these lines, a second apart; the rules that they break.
    fn broken(lines: &[FeedPath], next: impl Fn(usize) -> u64) -> Vec<&'static str> {
        let (mut feed, mut faults) = (FeedWatch::new(Alpha(*b"RIALTOA002")), Faults::default());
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

    /// Sends messages on both lines, and returns the last one that can be repaired.
    fn send(feed: &mut FeedWatch, first: u64, count: u64) -> u64 {
        let sent =
            Sent { at: Nanos(0), local: REPAIR, peer: GROUP_A, bytes: Vec::new(), archived: 0 };
        (0..2).for_each(|line| feed.on_line(line, first, count, &sent, &mut Faults::default()));
        feed.repairable()
    }

    #[test]
    fn a_note_that_survives_a_power_cut_is_uncertain_until_the_feed_has_passed_it() {
        let mut feed = FeedWatch::new(Alpha(*b"RIALTOA002"));
        let tell = |feed: &mut FeedWatch, count| {
            (0..count).for_each(|_| feed.messages.tell(vec![b'S']).unwrap());
        };
        tell(&mut feed, RESENT + 5);
        send(&mut feed, 1, RESENT + 5);
        feed.excuse(Nanos(0), Note::Older);
        send(&mut feed, 6, 10);
        tell(&mut feed, 100);
        feed.excuse(Nanos(0), Note::Kept);
        assert_eq!(feed.resumes, [16..=106]);

        let last = send(&mut feed, 106, RESENT);
        tell(&mut feed, 2 * RESENT);
        feed.excuse(Nanos(0), Note::Kept);
        assert_eq!(feed.resumes, [last + 1..=last + 1]);
    }

    #[test]
    fn after_a_power_cut_the_last_messages_are_repairable_when_they_have_left_again() {
        let mut feed = FeedWatch::new(Alpha(*b"RIALTOA002"));
        (0..RESENT + 5).for_each(|_| feed.messages.tell(vec![b'S']).unwrap());
        assert_eq!(send(&mut feed, 1, RESENT + 5), RESENT + 5);
        feed.excuse(Nanos(0), Note::Kept);
        assert_eq!(feed.repairable(), RESENT + 5, "a crash keeps the note");
        feed.excuse(Nanos(0), Note::Lost);
        assert_eq!(feed.repairable(), 5);
        assert_eq!(send(&mut feed, 6, 10), 15);
        (0..100).for_each(|_| feed.messages.tell(vec![b'S']).unwrap());
        feed.excuse(Nanos(0), Note::Kept);
        assert_eq!(feed.resumes, [16..=16], "a crash in the repetition: it goes on from the note");
    }

    #[test]
    fn a_start_without_a_note_sends_the_messages_of_genesis_whole_or_not_at_all() {
        let mut feed = FeedWatch::new(Alpha(*b"RIALTOA002"));
        let tell = |feed: &mut FeedWatch, command, count| {
            (0..count).for_each(|_| feed.messages.tell(vec![b'S']).unwrap());
            feed.commands.extend((0..count).map(|_| command));
        };
        tell(&mut feed, 1, 10);
        tell(&mut feed, 2, RESENT - 1);
        feed.excuse(Nanos(0), Note::Lost);
        assert_eq!(feed.resumes, [1..=1]);
        tell(&mut feed, 3, 1);
        feed.excuse(Nanos(0), Note::Kept);
        assert_eq!(feed.resumes, [1..=1, 1..=1, 11..=11], "no packet has left since the power cut");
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
