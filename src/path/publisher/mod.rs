//! The publisher: committed events -> ITCH over MoldUDP64 multicast, the same bytes on A and B.
//!
//! Consumes the event log up to its commit mark; produces packets of at most 1,400 bytes to two
//! groups, heartbeats and the end of session. A packet leaves when the log is drained or the next
//! command would not fit; there is no timer that holds messages back. The commit mark moves only
//! by whole commands, so a drained log means whole commands. The log is the feed's queue: the publisher reads on only while a
//! line has room. What is said is a pure function of the log. Must not know gateways, sessions of brokers, or repair.
//!
//! | module | job |
//! |---|---|
//! | [`feed`] | event -> ITCH message |
//! | `packet` | messages -> packets of whole commands |
//! | `heartbeat` | when a silent line speaks |
//! | `lines` | packets -> datagrams, as links and rate allow |
//! | `held` | the packets that a line has not got yet |
//! | `lag` | for how long events wait for the lines |
//! | `progress` | the event through which everything public has left |
//! | `released` | how far the feed has left |
//! | `standby` | a silent publisher, and how it takes over |
//! | `tail` | the message with which a start begins |

#![forbid(unsafe_code)]

pub mod feed;
mod heartbeat;
mod held;
mod lag;
mod lines;
mod packet;
mod progress;
mod released;
mod standby;
mod tail;

pub use heartbeat::Heartbeat;
pub use packet::FeedPacket;
pub use progress::Stage;
pub use released::Released;

use crate::board::FeedStatus;
use lag::Lag;
use lines::Lines;
use progress::{InStep, Place, Progress};
use released::Note;
use rialto_base::agent::Agent;
use rialto_base::counters::counters;
use rialto_base::limits::{Limit, Limits};
use rialto_base::planted::{self, Bug};
use rialto_base::types::{Nanos, Seq, SessionName};
use rialto_base::wire::itch::FeedMessage;
use rialto_base::wire::mold::{END_OF_SESSION, HEARTBEAT};
use rialto_exchange::event::{Event, EventBody, EventHead};
use rialto_net::Port;
use rialto_net::pacing::Pace;
use rialto_store::{Log, LogIndex, ReadError, Reader, Record, StoreError};
use standby::Recent;
use std::net::SocketAddrV4;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use tail::{Tail, first_to_send};

/// Messages sent again after a restart or a take-over.
pub const RESENT_MESSAGES: u64 = Limit::FeedResent.product() as u64;

/// Records read in one duty cycle. No seed lowers it: a variable would cost an order three more instructions.
const RECORDS_PER_CYCLE: usize = Limit::PublisherBatch.product();

/// The end of session is repeated every second for this long. Source: MoldUDP64 1.00, End of
/// Session; 30 s is what Nasdaq's sample configuration repeats.
const END_REPEATED_NS: u64 = 30_000_000_000;

/// ITCH system event that ends the messages of a day.
const END_OF_MESSAGES: u8 = b'C';

/// What a publisher needs to know.
#[derive(Clone, Debug)]
pub struct PublisherConfig {
    /// Group and port of line A.
    pub group_a: SocketAddrV4,
    /// Group and port of line B.
    pub group_b: SocketAddrV4,
    /// Session name on every packet: `Genesis::feed_session`.
    pub session: SessionName,
    /// Midnight of the trading date: `Genesis::midnight`.
    pub midnight: Nanos,
    /// The venue's limits.
    pub limits: Limits,
}

counters! {
    /// What the publisher counts.
    pub struct PublisherCounters("publisher") {
        messages: "feed messages sent, those sent again after a restart included",
        packets: "packets with messages, counted once for both lines",
        bytes: "bytes of packets with messages, counted once for both lines",
        heartbeats: "heartbeats and ends of session, counted once for both lines",
        last_message: "number of the last feed message sent",
        datagrams_dropped: "datagrams of either line that the host did not take, or that the line has skipped or got while it was down",
        dropped_a: "of these, those of the port of line A. If the lines share a port, that is all of them",
        dropped_b: "the same of line B",
        skipped_a: "packets that line A has skipped, because it was a second behind line B",
        skipped_b: "the same of line B",
        lag_a_ms: "for how long the oldest message has waited that line A has not sent yet, ms",
        lag_b_ms: "the same of line B",
    }
}

/// The agent.
pub struct Publisher<P: Port> {
    config: PublisherConfig,
    lines: Lines<P>,
    log: Log,
    reader: Reader,
    packet: FeedPacket,
    released: Released,
    /// Last message that this process sent.
    left: u64,
    heartbeat: Heartbeat,
    /// The last message of the day has been read.
    ended: bool,
    /// When the end of session was said first.
    end_said: Option<Nanos>,
    /// Packets sent; the counter is for others to read.
    packets: u64,
    /// The last event of the last command whose messages are all in the ports.
    whole: Seq,
    progress: Progress,
    /// For the next take-over; `None`: the front is never silent.
    recent: Option<Recent>,
    is_silent: bool,
    lag: Lag,
    status: Arc<FeedStatus>,
    counters: Arc<PublisherCounters>,
}

impl<P: Port> Publisher<P> {
    /// Sends on `port_a` and `port_b`, or both lines on `port_a` when there is no `port_b` (both
    /// groups behind the same interface: half the system calls). Publishes from the first event
    /// on; after a restart call [`Publisher::resume`] first.
    pub fn new(
        config: PublisherConfig,
        port_a: P,
        port_b: Option<P>,
        log: &Log,
        released: Released,
    ) -> Result<Publisher<P>, StoreError> {
        let mut lines = Lines::new(port_a, [config.group_a, config.group_b]);
        port_b.into_iter().for_each(|port| lines.set_port_b(port));
        Ok(Publisher {
            lines,
            log: log.clone(),
            reader: log.reader()?,
            packet: FeedPacket::new(config.session, 1),
            released,
            left: 0,
            heartbeat: Heartbeat::new(),
            ended: false,
            end_said: None,
            packets: 0,
            whole: Seq(0),
            progress: Progress::default(),
            recent: None,
            is_silent: false,
            lag: Lag::new(&config.limits),
            status: Arc::default(),
            counters: Arc::default(),
            config,
        })
    }

    /// From now on line B leaves by `port`.
    pub fn set_port_b(&mut self, port: P) {
        self.lines.set_port_b(port);
    }

    /// From now on each line keeps to `pace`. Messages that wait for it leave in full packets.
    pub fn set_line_pace(&mut self, pace: Pace) {
        self.lines.set_pace(pace);
    }

    /// Packets have at most so many bytes. Call it before the first cycle. Panics as [`FeedPacket::with_size`].
    pub fn set_packet_bytes(&mut self, bytes: usize) {
        self.packet = FeedPacket::with_size(self.config.session, self.packet.next(), bytes);
    }

    /// Whether the feed is far behind the event log, and where the publisher learns of the lines' links.
    pub fn status(&self) -> Arc<FeedStatus> {
        self.status.clone()
    }

    /// After a restart, once the event log is recovered and its committed mark stands where it did:
    /// goes on with the first message that may not have left, but at least [`RESENT_MESSAGES`]
    /// before the last. In a new day that is message 1. If it is not known what has left, only those last
    /// messages are sent. Returns the number of the first one. The event log
    /// says the same bytes under the same number again, and readers drop what they have.
    /// Cold: reads the log's tail, further back only when
    /// the last messages are far apart or the publisher was far behind. Checks what it reads: behind a
    /// snapshot nobody has. Err: a record of it is damaged.
    pub fn resume(&mut self) -> Result<u64, ReadError> {
        let note = self.released.note();
        let resent = self.config.limits.bound(Limit::FeedResent);
        let (first, highest) =
            self.seek_message(|highest| first_to_send(note, highest, &resent))?;
        // A number above all there are is of another day, or damaged.
        if note == Note::Lost || self.released.get() > highest {
            self.released.begin_with(first);
        }
        self.config.midnight.0 += planted::is(Bug::FeedChangesAtRestart) as u64;
        Ok(first)
    }

    /// Makes a message the next one: the one that `choose` names when it is given the log's last. Returns both numbers.
    fn seek_message(&mut self, choose: impl Fn(u64) -> u64) -> Result<(u64, u64), ReadError> {
        let control = self.log.control();
        let last = control.map_or(Seq(0), |c| c.committed(LogIndex::Event).seq);
        let mut back = 4 * self.config.limits.get(Limit::FeedResent) as u64;
        let (wanted, highest) = loop {
            let start = Seq(last.0.saturating_sub(back).max(1));
            let tail = Tail::read(&mut self.reader, start, last)?;
            let wanted = choose(tail.highest);
            if start.0 == 1 || tail.reaches_back_to(wanted) {
                self.reader.seek_seq(start)?;
                break (wanted, tail.highest);
            }
            back = back.saturating_mul(4);
        };
        // Read just now, or written by this process.
        self.reader.trust();
        self.packet.restart(wanted);
        self.left = wanted - 1;
        Ok((wanted, highest))
    }

    /// Its counters.
    pub fn counters(&self) -> Arc<PublisherCounters> {
        self.counters.clone()
    }

    /// The publisher's mark, for an egress that must not speak before the feed does: the number of the last event such that
    /// every public message of it, and of all events before, has reached `stage`. It begins at 0, and moves by whole commands.
    pub fn tell_progress(&mut self, stage: Stage) -> Arc<AtomicU64> {
        if stage == Stage::Queued {
            self.lines.trust_queue();
        }
        self.progress.tell_at(stage)
    }

    /// Number of the next message.
    pub fn next(&self) -> u64 {
        self.packet.next()
    }

    /// Reads what is committed; returns the records read and whether the log is drained.
    #[inline(never)]
    fn follow(&mut self) -> (usize, bool) {
        let Publisher {
            config,
            lines,
            reader,
            packet,
            ended,
            packets,
            counters,
            whole,
            recent,
            ..
        } = self;
        let mut send = |bytes: &[u8], whole: Seq| {
            *packets += 1;
            counters.bytes.add(bytes.len() as u64);
            lines.send(bytes, whole);
        };
        for read in 0..RECORDS_PER_CYCLE {
            let record = match reader.next() {
                Ok(Some(record)) => record,
                Ok(None) => {
                    if reader.is_held_up() {
                        return (read.max(1), false); // the command may go on in the next segment
                    }
                    *whole = last_read(reader);
                    packet.flush(|bytes| send(bytes, *whole));
                    return (read, true);
                }
                // Our own memory is damaged: a wrong feed is worse than none.
                Err(error) => panic!("publisher cannot read the event log: {error}"),
            };
            let head = EventHead::get(record.payload).expect("an event has a head");
            // Below: sent before a restart, or says nothing (0).
            if head.feed < packet.next() {
                if packet.is_empty() {
                    *whole = before_command(record.seq, &head);
                }
                continue;
            }
            assert_eq!(head.feed, packet.next(), "feed numbers leave no gap");
            *ended |= with_message(
                &record,
                config.midnight,
                #[cfg_attr(not(debug_assertions), inline(always))]
                |message| {
                    packet.push(
                        head.command,
                        message.size(),
                        #[inline(always)]
                        |out| _ = message.encode(out),
                        // A full packet leaves with all earlier commands.
                        |bytes| {
                            *whole = before_command(record.seq, &head);
                            send(bytes, *whole);
                        },
                    );
                    if let Some(recent) = recent {
                        recent.push(head.command, message);
                    }
                },
            );
        }
        lines.continue_burst();
        (RECORDS_PER_CYCLE, false)
    }

    /// Counts what was given to the ports since `before` packets were. It is released when the host has taken it.
    #[inline(always)]
    fn note_queued(&mut self, before: u64) {
        // Messages still in the open packet have not left.
        let left = self.packet.first() - 1;
        self.counters.packets.add(self.packets - before);
        self.counters.messages.add(left - self.left);
        // After a start, cycles read past older messages. The lines have not passed those before they have a packet.
        let message = if self.packets > before {
            self.counters.last_message.set(left);
            left
        } else {
            self.progress.queued().message
        };
        self.left = left;
        self.progress.queue(Place { event: self.whole, message }, self.lines.holds_nothing());
    }

    /// Releases what the host has taken. Returns the held packets that it has sent.
    #[inline(always)]
    fn release(&mut self, now: Nanos) -> usize {
        let Some(backlogs) = self.lines.backlogs_in_step(now) else {
            return self.release_part(now);
        };
        match self.progress.confirm_in_step(backlogs) {
            InStep::Left(place) => self.released.advance(place),
            InStep::Waits => {}
            InStep::No => return self.release_part(now),
        }
        0
    }

    /// The same while a packet waits, or the links' room is not known.
    #[cold]
    #[inline(never)]
    fn release_part(&mut self, now: Nanos) -> usize {
        let turn = self.lines.send_held(now);
        if turn.has_messages {
            self.heartbeat.on_message(now);
        }
        if turn.is_sending {
            self.released.keep_sending(now);
        }
        if turn.fills_link {
            self.released.fill_link(2 * self.counters.bytes.get(), now);
        }
        let queued = self.progress.queued();
        if self.lines.holds_nothing() {
            self.progress.queue(queued, true);
        }
        self.released.advance(self.progress.confirm(self.lines.states(queued)));
        if self.lines.has_work() {
            self.progress.keep_pending();
        }
        turn.sent
    }

    /// Behind the flush: what the lines have not taken was not said.
    #[cold]
    fn release_end(&mut self, now: Nanos) {
        if self.lines.holds_nothing() && self.released.get() >= self.left {
            self.released.say_end(now);
        }
    }

    /// Returns the lag of the faster line, ms.
    fn measure_lag(&mut self, now: Nanos) -> u64 {
        let lag_ms = match self.log.control().filter(|_| !self.is_silent) {
            Some(page) => {
                // While a packet is on its way, `progress` may know only an older place than the mark does.
                let left = self.progress.left().max(page.published().unwrap_or_default());
                self.lag.look(page.committed(LogIndex::Event).seq, left, now)
            }
            None => {
                self.lag.forget();
                0
            }
        };
        self.status.set_lagging(self.lag.is_long());
        lag_ms
    }

    /// Heartbeats while the day lasts, then the end of session for 30 s, then silence.
    #[inline(never)]
    fn speak_when_silent(&mut self, now: Nanos) {
        let over = self.end_said.is_some_and(|said| now.since(said) > END_REPEATED_NS);
        let first_end = self.ended && self.end_said.is_none();
        if over || !self.lines.is_free() || !(self.heartbeat.is_due(now) || first_end) {
            return;
        }
        if self.ended {
            self.end_said.get_or_insert(now);
        }
        let count = if self.ended { END_OF_SESSION } else { HEARTBEAT };
        self.lines.send(&self.packet.head_only(count), self.whole);
        self.progress.keep_pending();
        self.counters.heartbeats.add(1);
    }
}

/// The last event before the command that event `seq` with this head belongs to.
#[inline(always)]
fn before_command(seq: Seq, head: &EventHead) -> Seq {
    Seq(seq.0.saturating_sub(u64::from(head.index) + 1))
}

#[inline(always)]
fn last_read(reader: &Reader) -> Seq {
    Seq(reader.next_seq().0.saturating_sub(1))
}

/// Calls `then` once, with the message of a record that has a feed number; returns whether it is the day's last. Each kind
/// of event of plain orders has its own call of `then`, and all others share one.
#[inline(always)]
fn with_message(record: &Record<'_>, midnight: Nanos, mut then: impl FnMut(FeedMessage)) -> bool {
    let is_last = Event::decode_with(
        record.kind,
        record.payload,
        #[cfg_attr(not(debug_assertions), inline(always))]
        |event| {
            then(feed::usual(event, record.time, midnight)?);
            Some(matches!(event.body, EventBody::System(s) if s.code == END_OF_MESSAGES))
        },
    );
    match is_last {
        Some(Some(is_last)) => is_last,
        _ => {
            then(rare_message(record.kind, record.payload, record.time, midnight));
            false
        }
    }
}

/// Takes the record's parts: a reference would keep the record in memory on the usual way too.
#[cold]
#[inline(never)]
fn rare_message(kind: u16, payload: &[u8], time: Nanos, midnight: Nanos) -> FeedMessage {
    let event = Event::decode(kind, payload).expect("an event of ours");
    feed::rare(&event, time, midnight).expect("an event with a feed number says something")
}

impl<P: Port> Agent for Publisher<P> {
    fn name(&self) -> &'static str {
        "publisher"
    }

    fn duty_cycle(&mut self, now: Nanos) -> usize {
        let packets = self.packets;
        let is_idle = self.reader.is_caught_up() && self.packet.is_empty();
        let reads = !is_idle && self.lines.is_open();
        let (mut done, drained) = if reads { self.follow() } else { (0, is_idle) };
        if self.packets > packets {
            self.heartbeat.on_message(now);
        }
        if drained && (self.ended || now >= self.heartbeat.due()) {
            self.speak_when_silent(now);
        } else if !drained && done == RECORDS_PER_CYCLE {
            self.config.limits.count(Limit::PublisherBatch);
        }
        self.lines.flush();
        if reads {
            self.note_queued(packets);
        }
        if self.progress.is_pending() {
            done += self.release(now);
        }
        if self.end_said.is_some() {
            self.release_end(now);
        }
        done
    }

    fn housekeeping(&mut self, now: Nanos) {
        let packets = self.packets + self.counters.heartbeats.get();
        self.lines.renew(self.status.have_links(), packets, now);
        let lag_ms = self.measure_lag(now);
        let (counters, [a, b]) = (&self.counters, self.lines.figures());
        counters.lag_a_ms.set(lag_ms + a.behind_ms);
        counters.lag_b_ms.set(lag_ms + b.behind_ms);
        counters.skipped_a.set(a.skipped);
        counters.skipped_b.set(b.skipped);
        counters.dropped_a.set(a.dropped + a.skipped);
        counters.dropped_b.set(b.dropped + b.skipped);
        let of_port_b = if self.lines.are_apart() { b.dropped } else { 0 };
        counters.datagrams_dropped.set(a.dropped + a.skipped + b.skipped + of_port_b);
    }

    fn is_held_up(&self) -> bool {
        self.progress.is_pending()
    }

    fn deadline(&self) -> Option<Nanos> {
        (!self.ended).then(|| self.heartbeat.due())
    }
}
