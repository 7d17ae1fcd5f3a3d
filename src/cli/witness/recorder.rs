//! The subscriber that writes every message of the feed into evidence files (`evidence.md`).
//!
//! Consumes both lines and repair; produces records, and passes each message on to its owner. Must not know what messages
//! mean. Its owner decides when it ends.

use super::evidence::{EvidenceWriter, Witness, day_directory};
use super::tap::{SharedCopies, TapPort};
use rialto_base::types::{Nanos, SessionName};
use rialto_client::subscriber::{FeedHandler, FeedListener, FeedOptions};
use rialto_net::{LossyPort, UdpPort};
use std::collections::VecDeque;
use std::io;
use std::net::SocketAddrV4;
use std::path::Path;

type FeedPort = TapPort<LossyPort<UdpPort>>;

/// Where a recorder gets its messages.
pub struct Source {
    /// The sockets of line A, line B and repair.
    pub ports: [UdpPort; 3],
    pub repair_servers: Vec<SocketAddrV4>,
    pub options: FeedOptions,
    /// Datagrams that each socket drops, in parts per million.
    pub loss_ppm: u32,
    /// Chooses which ones. The sockets use this seed and the next two.
    pub loss_seed: u64,
}

/// The files that a recorder has not completed yet.
pub struct Files {
    /// The earliest day first.
    open: VecDeque<EvidenceWriter>,
    /// The end of a day completes a file.
    is_by_day: bool,
}

impl Files {
    /// Creates one file in `dir` for all messages, or with `days` one for each day in its [`day_directory`].
    pub fn create(dir: &Path, name: &str, days: Option<u64>) -> anyhow::Result<Files> {
        let dirs = match days {
            Some(days) => (1..=days).map(|day| day_directory(dir, day)).collect(),
            None => vec![dir.to_path_buf()],
        };
        let open = dirs.iter().map(|dir| EvidenceWriter::create(dir, Witness::Subscriber, name));
        Ok(Files { open: open.collect::<anyhow::Result<_>>()?, is_by_day: days.is_some() })
    }
}

/// Follows one feed and records it.
pub struct Recorder {
    feed: FeedHandler<FeedPort>,
    copies: SharedCopies,
    files: Files,
}

impl Recorder {
    /// Nothing is received before the first poll.
    pub fn new(source: Source, files: Files) -> Recorder {
        let Source { ports: [a, b, repair], repair_servers, options, loss_ppm, loss_seed } = source;
        let copies = SharedCopies::default();
        let tap = |port, index: u64| {
            TapPort::new(LossyPort::new(port, loss_seed + index, loss_ppm), copies.clone())
        };
        let feed = FeedHandler::new(tap(a, 0), tap(b, 1), tap(repair, 2), repair_servers, options);
        Recorder { feed, copies, files }
    }

    /// For its position and its counters.
    pub fn feed(&self) -> &FeedHandler<FeedPort> {
        &self.feed
    }

    /// True when it has delivered all messages before `next`, or has completed the file of its last day.
    pub fn is_done(&self, next: u64) -> bool {
        self.feed.next() >= next || self.files.open.is_empty()
    }

    /// Records what has arrived, and passes it on to `listener`. Returns the number of datagrams. Err: a file cannot be
    /// written.
    pub fn poll(&mut self, now: Nanos, listener: &mut impl FeedListener) -> io::Result<usize> {
        let Recorder { feed, copies, files } = self;
        let mut poll = Poll { files, copies, listener, now, ends: Vec::new(), written: Ok(()) };
        let datagrams = feed.poll(now, &mut poll);
        let Poll { ends, written, .. } = poll;
        written?;
        if let Some(file) = files.open.front_mut() {
            for number in copies.borrow_mut().conflicts.drain(..) {
                file.append(b'X', now, &[&number.to_le_bytes()])?;
            }
        }
        for next in ends {
            self.complete_file(now, next, 0)?;
        }
        Ok(datagrams)
    }

    /// Completes the current file, if one is left. Those of later days stay incomplete.
    pub fn finish(&mut self, now: Nanos) -> io::Result<()> {
        self.complete_file(now, self.feed.next(), self.feed.missing())
    }

    fn complete_file(&mut self, now: Nanos, next: u64, missing: u64) -> io::Result<()> {
        let Some(file) = self.files.open.pop_front() else { return Ok(()) };
        let counters = self.feed.counters();
        let copies = self.copies.borrow().repeated;
        file.finish(now, &[next, missing, counters.gaps, counters.repaired, counters.lost, copies])
    }
}

/// The feed handler's listener during one poll.
struct Poll<'a, L> {
    files: &'a mut Files,
    copies: &'a SharedCopies,
    listener: &'a mut L,
    now: Nanos,
    /// For each file whose day has ended, the number after its last message. The next day may begin in the same poll.
    ends: Vec<u64>,
    /// The first error.
    written: io::Result<()>,
}

impl<L> Poll<'_, L> {
    fn record(&mut self, letter: u8, parts: &[&[u8]]) {
        if let (Some(file), Ok(())) = (self.files.open.get_mut(self.ends.len()), &self.written) {
            self.written = file.append(letter, self.now, parts);
        }
    }
}

impl<L: FeedListener> FeedListener for Poll<'_, L> {
    fn on_message(&mut self, sequence: u64, payload: &[u8], end_of_packet: bool) {
        self.record(b'F', &[&sequence.to_le_bytes(), payload]);
        self.listener.on_message(sequence, payload, end_of_packet);
    }

    fn on_session(&mut self, session: SessionName) {
        self.copies.borrow_mut().follow(session);
        self.record(b'V', &[session.text().as_bytes()]);
        self.listener.on_session(session);
    }

    fn on_lost(&mut self, from: u64, count: u64) {
        self.record(b'Y', &[&from.to_le_bytes(), &count.to_le_bytes()]);
        self.listener.on_lost(from, count);
    }

    fn on_end(&mut self, next: u64) {
        if self.files.is_by_day {
            self.ends.push(next);
        }
        self.listener.on_end(next);
    }
}
