//! Plays a [`Recording`] to two multicast groups as a venue would send it, with heartbeats, retransmission and an end of session.
//!
//! Messages keep their bytes and their numbers. Those that were read go into temporary files, from which the venue's own
//! [`RepairServer`] answers. So its memory does not grow. Must not know sockets or clocks.

mod spool;
#[cfg(test)]
mod tests;

use crate::recording::{Recording, RecordingError};
use rialto_base::limits::Limits;
use rialto_base::random::SplitMix64;
use rialto_base::types::{Nanos, Seq, SessionName};
use rialto_base::wire::itch::prefix_of;
use rialto_base::wire::mold::{END_OF_SESSION, HEARTBEAT, PAYLOAD_BYTES_MAX};
use rialto_net::Port;
use rialto_path::publisher::{FeedPacket, Heartbeat};
use rialto_path::retransmitter::{RepairRules, RepairServer, RetransmitterConfig, Subscribers};
use spool::Spool;
use std::collections::VecDeque;
use std::io;
use std::net::SocketAddrV4;
use std::path::PathBuf;

/// Messages of one poll: about 30 packets a line, half of what a port hands over at once.
const MESSAGES_PER_POLL: usize = 1_024;

/// Where the lines begin. Earlier messages can still be requested.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Start {
    /// With the message of this number.
    Message(u64),
    /// With the first message of this timestamp or a later one, ns since midnight.
    Time(u64),
}

/// How a recording is played.
#[derive(Clone, Debug)]
pub struct PlayerOptions {
    /// The name in each packet.
    pub session: SessionName,
    /// Lines A and B.
    pub groups: [SocketAddrV4; 2],
    /// Where the lines begin.
    pub start: Start,
    /// Only heartbeats are sent before this time.
    pub not_before: Nanos,
    /// So many times as fast as it was recorded.
    pub speed: f64,
    /// The share of its packets that each line leaves out, in 1/1,000,000.
    pub loss_per_million: u32,
    /// Chooses those packets.
    pub seed: u64,
    /// Who may request messages.
    pub allowed: Subscribers,
    /// The directory of the temporary files.
    pub spool: PathBuf,
}

/// Why playing has stopped.
#[derive(thiserror::Error, Debug)]
pub enum PlayerError {
    /// The recording is damaged.
    #[error(transparent)]
    Recording(#[from] RecordingError),
    /// The temporary files cannot be written.
    #[error("the messages cannot be kept for retransmission in {}: {cause}", dir.display())]
    Spool {
        /// Where they are.
        dir: PathBuf,
        /// What the host said.
        cause: io::Error,
    },
}

/// What a player has done so far.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Played {
    /// Messages on the lines.
    pub messages: u64,
    /// Packets with messages, counted once for both lines.
    pub packets: u64,
    /// Those that lines A and B have left out.
    pub left_out: [u64; 2],
    /// Messages that were sent again on request.
    pub retransmitted: u64,
    /// The timestamp of the last message, ns since midnight.
    pub timestamp: u64,
}

/// See the module's head.
pub struct Player<P: Port> {
    options: PlayerOptions,
    /// `None` when all of it was read.
    recording: Option<Recording>,
    /// The messages that were read and not sent yet, and their bytes.
    waiting: VecDeque<Waiting>,
    bytes: VecDeque<u8>,
    /// The time at which the first message was sent, and its timestamp.
    origin: Option<(Nanos, u64)>,
    packet: FeedPacket,
    heartbeat: Heartbeat,
    lines: Lines<P>,
    spool: Spool,
    server: RepairServer<P>,
}

struct Waiting {
    number: u64,
    timestamp: u64,
    length: usize,
}

struct Lines<P> {
    port: P,
    groups: [SocketAddrV4; 2],
    loss_per_million: u32,
    random: SplitMix64,
    played: Played,
}

impl<P: Port> Lines<P> {
    fn send(&mut self, line: usize, bytes: &[u8]) {
        self.port.send(self.groups[line], |out| {
            out[..bytes.len()].copy_from_slice(bytes);
            bytes.len()
        });
    }

    fn send_or_lose(&mut self, bytes: &[u8]) {
        self.played.packets += 1;
        for line in 0..2 {
            match self.random.draw() % 1_000_000 < u64::from(self.loss_per_million) {
                true => self.played.left_out[line] += 1,
                false => self.send(line, bytes),
            }
        }
    }
}

impl<P: Port> Player<P> {
    /// Sends both lines through `lines`, and answers requests on `repair`.
    pub fn new(
        recording: Recording,
        options: PlayerOptions,
        lines: P,
        repair: P,
    ) -> Result<Player<P>, PlayerError> {
        let spool = Spool::new(&options.spool, options.session);
        let spool =
            spool.map_err(|cause| PlayerError::Spool { dir: options.spool.clone(), cause })?;
        let RetransmitterConfig { per_client, all, .. } =
            RetransmitterConfig::new(options.session, Nanos(0));
        let rules = RepairRules {
            per_host: per_client,
            all,
            allowed: options.allowed.clone(),
            packet_bytes: PAYLOAD_BYTES_MAX,
            limits: Limits::PRODUCT,
        };
        Ok(Player {
            recording: Some(recording),
            waiting: VecDeque::new(),
            bytes: VecDeque::new(),
            origin: None,
            packet: FeedPacket::new(options.session, 1),
            heartbeat: Heartbeat::new(),
            lines: Lines {
                port: lines,
                groups: options.groups,
                loss_per_million: options.loss_per_million,
                random: SplitMix64::new(options.seed),
                played: Played::default(),
            },
            spool,
            server: RepairServer::new(rules, repair),
            options,
        })
    }

    /// Sends what is due at `now`, and answers requests. Returns how much it has done. Never waits.
    pub fn poll(&mut self, now: Nanos) -> Result<usize, PlayerError> {
        let (packets, mut done) = (self.lines.played.packets, 0);
        while done < MESSAGES_PER_POLL && self.lines.port.room() >= 4 && self.play_next(now)? {
            done += 1;
        }
        self.packet.flush(|bytes| self.lines.send_or_lose(bytes));
        if self.lines.played.packets > packets {
            self.heartbeat.on_message(now);
        } else if done == 0 && self.heartbeat.is_due(now) {
            let head =
                self.packet.head_only(if self.is_over() { END_OF_SESSION } else { HEARTBEAT });
            (0..2).for_each(|line| self.lines.send(line, &head));
        }
        self.lines.port.flush();
        Ok(done + self.server.serve(&mut self.spool, now))
    }

    /// Sends the next message, or passes over one before the start. False if none is due.
    fn play_next(&mut self, now: Nanos) -> Result<bool, PlayerError> {
        self.read_ahead()?;
        let Some(&Waiting { number, timestamp, length }) = self.waiting.front() else {
            return Ok(false);
        };
        if number != self.packet.next() {
            self.packet.flush(|bytes| self.lines.send_or_lose(bytes));
            self.packet.restart(number);
        }
        let is_before = self.origin.is_none()
            && match self.options.start {
                Start::Message(first) => number < first,
                Start::Time(first) => timestamp < first,
            };
        if !is_before && !self.is_due(timestamp, now) {
            return Ok(false);
        }
        let message = &self.bytes.make_contiguous()[..length];
        let kept = self.spool.push(number, message);
        kept.map_err(|cause| PlayerError::Spool { dir: self.options.spool.clone(), cause })?;
        if is_before {
            self.packet.restart(number + 1);
        } else {
            let fill = |out: &mut [u8]| out.copy_from_slice(message);
            self.packet.push(Seq(timestamp), length, fill, |bytes| self.lines.send_or_lose(bytes));
            self.lines.played.messages += 1;
            self.lines.played.timestamp = timestamp;
        }
        self.bytes.drain(..length);
        self.waiting.pop_front();
        Ok(true)
    }

    fn read_ahead(&mut self) -> Result<(), RecordingError> {
        let Player { recording, waiting, bytes, .. } = self;
        while let Some(open) = recording.as_mut().filter(|_| waiting.is_empty()) {
            let has_more = open.read(&mut |number, message: &[u8], _| {
                let timestamp = prefix_of(message).map_or(0, |prefix| prefix.timestamp);
                waiting.push_back(Waiting { number, timestamp, length: message.len() });
                bytes.extend(message);
            })?;
            if !has_more {
                *recording = None;
            }
        }
        Ok(())
    }

    fn is_due(&mut self, timestamp: u64, now: Nanos) -> bool {
        if now < self.options.not_before {
            return false;
        }
        let (began, first) = *self.origin.get_or_insert((now, timestamp));
        timestamp.saturating_sub(first) as f64 <= now.since(began) as f64 * self.options.speed
    }

    /// True when all messages were sent. From then on, the lines carry the end of session.
    pub fn is_over(&self) -> bool {
        self.recording.is_none() && self.waiting.is_empty()
    }

    /// What it has done so far.
    pub fn played(&self) -> Played {
        Played { retransmitted: self.server.counters().messages.get(), ..self.lines.played }
    }
}
