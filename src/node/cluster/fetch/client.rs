//! Asks for what the log lacks, puts the answers in order, and appends them. It runs on the sequencer's thread.
//!
//! It works in rounds. Each round asks for the gaps that lost datagrams have left, and for what follows the newest chunk.

use super::{Answer, Ask, CHUNKS_MAX, Chunk, Cursor, RecordHead};
use crate::cluster::entry::NewDay;
use crate::cluster::link::{Kind, Link, put};
use crate::cluster::log::DayLog;
use crate::cluster::place::Place;
use crate::cluster::report::{Report, Role};
use rialto_base::limits::{Limit, Limits};
use rialto_base::types::{Nanos, Seq};
use rialto_control::config::ClusterConfig;
use rialto_store::{KIND_PAD, RECORD_BYTES_MAX};
use std::collections::BTreeMap;

/// A round whose last chunk has not come is over when nothing has come for so long, and for two round trips more.
const ROUND_NS: u64 = 50_000_000;
/// Chunks that a round asks for at least.
const WINDOW_MIN: u16 = 16;
/// The pause between two rounds of a node that has everything.
const PAUSE_NS: u64 = 5_000_000;
/// A node that has not answered so many rounds is asked only if no other one can be.
const SILENT_ROUNDS: u32 = 6;

/// See the module's head.
#[derive(Default)]
pub(in crate::cluster) struct Fetcher {
    /// The day whose Genesis is being fetched.
    new_day: Option<NewDay>,
    /// The day of the stream.
    day: u32,
    /// The stream up to `end`. The record `next` begins at `read`.
    bytes: Vec<u8>,
    read: usize,
    next: Seq,
    end: Cursor,
    /// Chunks after `end`, by their beginning.
    waiting: BTreeMap<(Seq, u32), (Chunk, Vec<u8>)>,
    round: u32,
    /// Chunks that a round asks for, and those that have come since it began; `None` when its last one has.
    window: u16,
    arrived: Option<u16>,
    /// When the last round began or ended, and how long the next one waits.
    timer: (Nanos, u64),
    /// The node that was asked last, and how many rounds it has not answered.
    source: (u8, u32),
    shunned: u8,
    /// The state hash with which the day ended, and the node that said so.
    pub end_hash: Option<(u64, u8)>,
    /// The day that a node no longer had.
    pub unavailable: u32,
    limits: Limits,
}

impl Fetcher {
    /// It has fetched nothing yet.
    pub fn new(limits: &Limits) -> Fetcher {
        Fetcher { limits: limits.clone(), ..Fetcher::default() }
    }

    /// The end of what the node has of the day that it fetches. Begins the stream again if the log has overtaken it.
    fn place(&mut self, log: &DayLog) -> Place {
        self.new_day.take_if(|_| !log.takes_day());
        let (place, position) = match (&self.new_day, &log.open) {
            (Some(day), _) => (day.head.place(Seq(day.records.len() as u64)), 0),
            (None, open) => (log.place, open.as_ref().map_or(0, |(inbound, _)| inbound.position())),
        };
        if self.day != place.day || self.end.seq <= place.seq {
            self.bytes.clear();
            self.waiting.clear();
            (self.day, self.read, self.next) = (place.day, 0, Seq(place.seq.0 + 1));
            self.end = Cursor { seq: self.next, skip: 0, position };
        }
        place
    }

    /// Drops what has come and is not in the log yet.
    pub fn forget_stream(&mut self) {
        *self =
            Fetcher { round: self.round, end_hash: self.end_hash, ..Fetcher::new(&self.limits) };
    }

    /// Takes a datagram from node `from`. Void commands are for the caller.
    pub fn take(&mut self, answer: Answer<'_>, from: u8, log: &mut DayLog, now: Nanos) {
        let place = self.place(log);
        match answer {
            Answer::Records(chunk, bytes) if chunk.day == self.day => {
                let is_new = chunk.from.key() >= self.end.key() && !bytes.is_empty();
                if is_new
                    && (self.waiting.len() < 2 * self.limits.get(Limit::FetchWaiting)
                        || chunk.from == self.end)
                {
                    self.waiting.insert(chunk.from.key(), (chunk, bytes.to_vec()));
                }
                if let Some(arrived) = &mut self.arrived {
                    (*arrived, self.timer.0) = (arrived.saturating_add(1), now);
                }
                if chunk.round == self.round {
                    // A line that is too narrow loses many chunks of a round. A few are lost on any line.
                    self.window = match self.arrived.take().filter(|_| chunk.more != 0) {
                        Some(arrived) if arrived < self.window / 8 * 7 => self.window / 2,
                        Some(_) => self.window + self.window / 4,
                        None => self.window,
                    };
                    self.timer = (now, if chunk.more == 0 { PAUSE_NS } else { 0 });
                }
            }
            Answer::Day(head) if log.takes_day() && head.follows(&place) => {
                self.new_day = Some(NewDay { head, records: Vec::new() });
                self.timer = (now, 0);
            }
            // A process without a day can get the answer to a request of the one before it.
            Answer::End(end, hash) if log.open.is_some() => {
                log.close(&end);
                self.end_hash = (log.place == end && hash != 0).then_some((hash, from));
            }
            Answer::Foreign(asked) if self.new_day.take().is_none() => {
                log.is_foreign |= asked.day == place.day && asked.log == place.log;
            }
            Answer::Unavailable(asked) if self.new_day.take().is_none() => {
                (self.unavailable, self.shunned) = (asked.day, from);
                return;
            }
            _ => return,
        }
        (self.unavailable, self.source.1) = (0, 0);
    }

    /// Appends the records that have come; returns how many.
    pub fn append(&mut self, log: &mut DayLog) -> usize {
        if self.read == self.bytes.len() && self.waiting.is_empty() {
            return 0;
        }
        let has = self.place(log).seq;
        let mut done = 0;
        while !self.limits.is_reached(Limit::FetchAppendBatch, done) {
            let rest = &self.bytes[self.read..];
            let head = RecordHead::get(rest);
            if head.is_some_and(|h| h.len as usize > RECORD_BYTES_MAX || h.stamp.kind == KIND_PAD) {
                self.day = 0; // no log has such a record: ask again
                break;
            }
            let record =
                head.and_then(|h| Some((h.stamp, rest[RecordHead::SIZE..].get(..h.len as usize)?)));
            let Some((stamp, payload)) = record else {
                if self.extend() {
                    continue;
                }
                break;
            };
            if let Some(day) = &mut self.new_day {
                day.records.push((stamp, payload.to_vec()));
            } else if self.next > has && !(log.takes_commands() && log.append(&stamp, payload)) {
                break;
            }
            self.read += RecordHead::SIZE + payload.len();
            self.next.0 += 1;
            done += 1;
            if let Some(day) = self.new_day.take_if(|day| day.head.genesis < self.next) {
                log.begin(day);
                break;
            }
        }
        done
    }

    /// Moves the next chunk to the stream; false if it has not come.
    fn extend(&mut self) -> bool {
        while let Some(first) =
            self.waiting.first_entry().filter(|first| *first.key() <= self.end.key())
        {
            let (chunk, bytes) = first.remove();
            // One that overlaps the stream is of an earlier round.
            if chunk.from.key() == self.end.key() {
                self.bytes.drain(..std::mem::take(&mut self.read));
                self.bytes.extend(bytes);
                self.end = chunk.to;
                return true;
            }
        }
        false
    }

    /// Begins a round if one is due. `own` is the node's report, and `others` are the nodes that it can ask.
    pub fn ask(
        &mut self,
        link: &mut Link,
        config: &ClusterConfig,
        (own, others): (&Report, &[Report]),
        log: &DayLog,
        now: Nanos,
    ) {
        let is_due = now < self.timer.0 || now.since(self.timer.0) >= self.timer.1;
        if !is_due || !(log.takes_day() || log.takes_commands()) {
            return;
        }
        self.timer = (now, PAUSE_NS);
        let Some(source) = self.choose(own, others, log).and_then(|id| config.member(id)) else {
            return;
        };
        let place = self.place(log);
        let round_trip_ms = others
            .iter()
            .find(|other| other.id == source.id)
            .map_or(0, |other| other.round_trip_ms);
        if let Some(arrived @ 1..) = self.arrived.replace(0) {
            self.window = (arrived / 4 * 3).clamp(self.window / 2, self.window);
        }
        let most = CHUNKS_MAX.min(self.limits.get(Limit::FetchChunks) as u16 + 4 * round_trip_ms);
        let chunks = self.window.clamp(WINDOW_MIN, most);
        self.window = chunks;
        self.round = self.round.wrapping_add(1).max(1);
        // Void commands cannot be stored before the day has a directory.
        let (voids, until) = match &self.new_day {
            Some(day) => (u32::MAX, Cursor { seq: Seq(day.head.genesis.0 + 1), ..Cursor::END }),
            None => (own.voids, Cursor::END),
        };
        let mut send = |round, from, until| {
            let ask = Ask { place, voids, round, from, until, chunks };
            link.send((source.id, source.peer), Kind::Ask, |out| put(ask, out));
        };
        let (mut from, mut gaps) = (self.end, 0);
        for (chunk, _) in self.waiting.values() {
            if chunk.from.key() > from.key() && !self.limits.is_reached(Limit::FetchGaps, gaps) {
                send(0, from, chunk.from);
                gaps += 1;
            }
            if chunk.from.key() >= from.key() {
                from = chunk.to;
            }
        }
        // Without room for more, the request only ends the round.
        let is_full = self.limits.is_reached(Limit::FetchWaiting, self.waiting.len());
        send(self.round, from, if is_full { from } else { until });
        self.timer.1 = ROUND_NS + 2_000_000 * u64::from(round_trip_ms);
    }

    /// The node to ask. A follower that is up to date comes first, because the leader has other work.
    fn choose(&mut self, own: &Report, others: &[Report], log: &DayLog) -> Option<u8> {
        if self.source.1 >= SILENT_ROUNDS {
            self.shunned = self.source.0;
        }
        let votes = |other: &Report| !matches!(other.role, Role::Copy | Role::Recovering);
        let has_more = |other: &Report| !log.place.reaches(&other.place);
        let has_voids =
            |other: &Report| other.place.day == own.place.day && other.voids > own.voids;
        let can_help = |other: &&Report| {
            other.group.origin == own.group.origin
                && (votes(other) || has_more(other) || has_voids(other))
        };
        let source = others.iter().filter(can_help).max_by_key(|other| {
            let is_current = other.leader != 0 && votes(other) && other.is_fit();
            let follows = is_current && other.role == Role::Follower;
            (other.id != self.shunned, has_voids(other), follows, is_current, other.place.key())
        })?;
        let unanswered =
            if source.id == self.source.0 { self.source.1.saturating_add(1) } else { 1 };
        self.source = (source.id, unanswered);
        Some(source.id)
    }
}
