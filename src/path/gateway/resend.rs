//! Resender: reports that are too old for egress' memory, out of the event log, on a thread of its
//! own (session.md 15).
//!
//! Follows the event log and notes the position of every 256th report of each session; a request is
//! answered by going back from the next noted report along the links that each report has to the
//! previous one of its session. Same bytes and numbers as were sent live. May read segments from the
//! archive, so it may block; must not share a thread with agents of the order path. It also shows each event to the `meter`.

use super::GatewayConfig;
use super::asks::{self, Ask, ReplayAsk};
use super::credentials::Credentials;
use super::meter::Meter;
use super::packets::seal;
use super::translate::write_report;
use crate::board::SessionBoard;
use rialto_base::agent::Agent;
use rialto_base::counters::counters;
use rialto_base::limits::{Bound, Limit};
use rialto_base::ring::Consumer;
use rialto_base::types::*;
use rialto_base::wire::mold::{PAYLOAD_BYTES_MAX, PacketBuilder};
use rialto_base::wire::ouch::REPORT_BYTES_MAX;
use rialto_base::wire::session::{FLAG_PACKET_MAC, packet_keys};
use rialto_exchange::event::{Event, EventHead, NO_SESSION};
use rialto_net::Port;
use rialto_store::{ReadError, Reader, Record};
use std::ops::Range;
use std::sync::Arc;

counters! {
    /// What the resender did.
    pub struct ResenderCounters("gateway_replayer") {
        indexed: "reports indexed",
        requests: "requests taken",
        reports: "reports sent again from the event log",
        packets: "datagrams sent",
        stale: "requests dropped: another login by then, not indexed yet, or answered while they waited",
        read_errors: "requests or cycles given up because the event log could not be read",
        broken_links: "requests given up because a link did not lead to the previous report",
    }
}

/// The resender of one gateway. See the module's head.
pub struct Resender<P: Port> {
    port: P,
    follower: Reader,
    fetcher: Reader,
    requests: Consumer,
    /// How many of them it has taken.
    taken: u64,
    board: Arc<SessionBoard>,
    sessions: Vec<Index>,
    meter: Meter,
    /// Reports of a session between two whose positions are noted.
    stride: Bound,
    batch: Bound,
    credentials: Credentials,
    packets_max: usize,
    packet_bytes: usize,
    /// A request waits until the last answer has left the host.
    is_held_up: bool,
    midnight: Nanos,
    /// The reports wanted, last first: reused by every request.
    found: Vec<Report>,
    counters: Arc<ResenderCounters>,
}

#[derive(Default)]
struct Index {
    /// Position of report (i + 1) * stride.
    noted: Vec<u64>,
    /// Latest report and its position.
    last: (u64, u64),
    answered: Answered,
}

/// A session's last answer. A client repeats a request whose answer is late. If the repeats were answered too, each slow
/// answer would delay the next ones, and cause more repeats.
#[derive(Default)]
struct Answered {
    generation: u32,
    reports: Range<u64>,
    /// The requests up to this one were waiting when it was sent.
    crossed: u64,
}

impl Answered {
    /// What is left of `ask`, the resender's request with number `request`.
    fn rest_of(&self, ask: &ReplayAsk, request: u64) -> Range<u64> {
        let has_crossed = request <= self.crossed && ask.generation == self.generation;
        let is_sent = has_crossed && self.reports.contains(&ask.from);
        let from = if is_sent { self.reports.end } else { ask.from };
        from..ask.from.saturating_add(ask.count.into())
    }
}

/// A report as it is sent.
struct Report {
    len: usize,
    bytes: [u8; REPORT_BYTES_MAX],
}

impl Report {
    fn of(record: &Record<'_>, midnight: Nanos) -> Option<Report> {
        let event = Event::decode(record.kind, record.payload)?;
        let mut bytes = [0; REPORT_BYTES_MAX];
        let len = write_report(&event, record.time.since(midnight), &mut bytes)?;
        Some(Report { len, bytes })
    }
}

impl<P: Port> Resender<P> {
    /// A resender that sends from `port` (another handle on the gateway's socket). `follower` and
    /// `fetcher` are two readers of the event log, both at its first record.
    pub fn new(
        config: &GatewayConfig,
        port: P,
        follower: Reader,
        fetcher: Reader,
        requests: Consumer,
        board: Arc<SessionBoard>,
    ) -> Resender<P> {
        let sessions = config.sessions.iter().map(|_| Index::default());
        Resender {
            port,
            follower,
            fetcher,
            requests,
            taken: 0,
            sessions: sessions.collect(),
            meter: Meter::new(board.sessions()),
            board,
            stride: config.limits.bound(Limit::ReportStride),
            batch: config.limits.bound(Limit::ResenderBatch),
            credentials: Credentials::new(config),
            packets_max: config.replay_packets_max,
            packet_bytes: config.packet_bytes.into(),
            is_held_up: false,
            midnight: config.midnight,
            found: Vec::new(),
            counters: Arc::default(),
        }
    }

    /// From a snapshot: of session `slot`, `last` is the latest report and its position, `noted` has
    /// the positions of reports 256, 512 and so on.
    pub fn resume(&mut self, slot: SessionSlot, last: (u64, u64), noted: &[u64]) {
        if let Some(session) = self.sessions.get_mut(slot.0 as usize)
            && noted.len() as u64 == last.0 / self.stride.get() as u64
        {
            session.noted = noted.to_vec();
            session.last = last;
        }
    }

    /// From a snapshot, after every session's [`Resender::resume`]: follows the log behind event `seq`
    /// only, which ends at `position`.
    pub fn resume_behind(&mut self, seq: Seq, position: u64) {
        self.follower.seek_record(position, Seq(seq.0 + 1));
    }

    /// Its counters.
    pub fn counters(&self) -> Arc<ResenderCounters> {
        self.counters.clone()
    }

    fn follow(&mut self) -> Result<usize, ReadError> {
        let (mut done, stride) = (0, self.stride.get() as u64);
        while !self.batch.is_reached(done) {
            let Some(record) = self.follower.next()? else { break };
            done += 1;
            let Some(head) = EventHead::get(record.payload) else { continue };
            self.meter.read(&record, &head, self.board.shares());
            if head.report == 0 || head.session == NO_SESSION {
                continue;
            }
            let Some(session) = self.sessions.get_mut(head.session.0 as usize) else { continue };
            session.last = (head.report, record.position);
            if head.report.is_multiple_of(stride) {
                session.noted.push(record.position);
            }
            self.counters.indexed.add(1);
        }
        if done > 0 {
            self.meter.publish(self.board.shares());
        }
        Ok(done)
    }

    fn answer(&mut self, ask: &ReplayAsk) -> Result<(), ReadError> {
        let slot = ask.session.0 as usize;
        let (_, binding) = self.board.binding(ask.session);
        let Some(session) = self.sessions.get(slot) else { return Ok(()) };
        let packets = self.packets_max.min(ask.bytes_max as usize / self.packet_bytes);
        let packets = packets.min(self.port.room());
        // With its length field a report takes 15 bytes or more, only the day's first and last take 12: more than
        // this cannot be sent anyway.
        let fit = (packets * (self.packet_bytes / 14)) as u64;
        let Range { start: from, end } = session.answered.rest_of(ask, self.taken);
        let end = session.last.0.min(end.min(from.saturating_add(fit)).saturating_sub(1));
        let open = binding.bound || binding.served;
        if !open || binding.generation != ask.generation || from == 0 || end < from {
            self.counters.stale.add(1);
            return Ok(());
        }
        let stride = self.stride.get() as u64;
        let noted = (end.div_ceil(stride) as usize).checked_sub(1);
        let start = noted
            .and_then(|i| session.noted.get(i).map(|&p| ((i as u64 + 1) * stride, p)))
            .inspect(|_| self.stride.count())
            .unwrap_or(session.last);
        if !self.collect(ask.session, start, from, end)? {
            self.counters.broken_links.add(1);
            return Ok(());
        }
        self.credentials.follow(ask.session, self.board.grant(ask.session));
        let session = self.credentials.of(ask.session);
        let seal_key = (binding.flags & FLAG_PACKET_MAC != 0).then(|| {
            packet_keys(
                session.key_of(binding.has_old_key),
                &binding.client_nonce,
                &binding.server_nonce,
            )
            .server
        });
        let crossed = self.taken + self.requests.len() as u64;
        let mut number = from;
        let mut buffer = [0; PAYLOAD_BYTES_MAX];
        let mut packet = PacketBuilder::new(&mut buffer[..self.packet_bytes], session.name, number);
        for _ in 0..packets {
            while let Some(report) = self.found.last()
                && packet.push_bytes(&report.bytes[..report.len])
            {
                number += 1;
                self.found.pop();
            }
            if packet.is_empty() {
                break;
            }
            let datagram = packet.packet();
            self.port.send(binding.address, |out| {
                out[..datagram.len()].copy_from_slice(datagram);
                seal(&seal_key, out, datagram.len())
            });
            self.counters.reports.add(packet.count() as u64);
            self.counters.packets.add(1);
            packet.restart(session.name, number);
        }
        self.sessions[slot].answered =
            Answered { generation: ask.generation, reports: from..number, crossed };
        Ok(())
    }

    /// Goes back from `start` (number and position of a report at or above `end`) to `from`, and
    /// leaves the reports `from ..= end` in `found`, last first. False: a link is broken.
    fn collect(
        &mut self,
        slot: SessionSlot,
        start: (u64, u64),
        from: u64,
        end: u64,
    ) -> Result<bool, ReadError> {
        self.found.clear();
        let (mut number, mut position) = start;
        loop {
            self.fetcher.seek(position);
            let Some(record) = self.fetcher.next()? else { return Ok(false) };
            let Some(head) = EventHead::get(record.payload) else { return Ok(false) };
            if head.session != slot || head.report != number {
                return Ok(false);
            }
            if number <= end {
                match Report::of(&record, self.midnight) {
                    Some(report) => self.found.push(report),
                    // The answer ends before an event that gives no report.
                    None => self.found.clear(),
                }
            }
            if number == from {
                return Ok(true);
            }
            if head.previous == 0 {
                return Ok(false);
            }
            number -= 1;
            position = head.previous;
        }
    }
}

impl<P: Port> Agent for Resender<P> {
    fn name(&self) -> &'static str {
        "gateway_replayer"
    }

    fn duty_cycle(&mut self, _now: Nanos) -> usize {
        let mut done = match self.follow() {
            Ok(done) => done,
            Err(_) => {
                self.counters.read_errors.add(1);
                0
            }
        };
        // One request per cycle, after the index has caught up as far as it can in one cycle.
        self.is_held_up = !self.requests.is_empty() && self.port.unsent() >= self.port.window_min();
        if !self.is_held_up
            && let Some(Ask::Replay(ask)) = asks::pop(&mut self.requests)
        {
            self.taken += 1;
            self.counters.requests.add(1);
            if self.answer(&ask).is_err() {
                self.counters.read_errors.add(1);
            }
            done += 1;
        }
        // Also without a request: what the host had no room for goes now.
        self.port.flush();
        done
    }

    fn is_held_up(&self) -> bool {
        self.is_held_up
    }
}
