//! Shadow: follows the logs of a day in a process of its own, does every command again, and writes
//! snapshots.
//!
//! Maps both logs read-only; applies what is committed to an exchange of its own; holds each event
//! against the event log, byte for byte. A difference is an alarm, and from then on there are no
//! snapshots: what would be in them is not what the venue did. Nobody waits for it: behind, stopped
//! or dead, it changes nothing. A snapshot is written only when the archive has both logs as far, so
//! that no snapshot on a disk is ahead of the logs beside it. Must not know sockets or agents.

mod rerun;

pub use rerun::advance;

use crate::applier::{NoExchange, Unreadable, read_genesis};
use crate::snapshot::{self, Reach, Refusal, Trail};
use rerun::Rerun;
use rialto_base::agent::Agent;
use rialto_base::counters::counters;
use rialto_base::types::*;
use rialto_exchange::Exchange;
use rialto_store::{Control, DayView, LogIndex, ReadError, Storage, StoreError};
use std::path::{Path, PathBuf};
use std::sync::Arc;

counters! {
    /// What the shadow did.
    pub struct ShadowCounters("shadow") {
        commands: "commands done again",
        events: "events compared with the event log",
        snapshots: "snapshots written",
        snapshot_seq: "last command of the newest snapshot",
        snapshot_bytes: "its size, bytes",
        waits: "times that a snapshot waited for the archive",
        failed: "snapshots that the disk did not take",
        diverged: "1 = the event log says something else: no snapshots any more",
    }
}

/// Commands done per duty cycle at most.
const BATCH: usize = 1_024;
/// Commands after which a snapshot is written before its time: what a start does again is bounded at
/// peak rates, too.
const EVERY_COMMANDS: u64 = 1_000_000;
/// A tenth of those behind the newest snapshot is worth another one at once.
const FAR: u64 = 10;
/// While it is catching up, no sooner than this after the one before.
const CATCHING_UP_NS: u64 = 1_000_000_000;

/// While an exchange may write, so many segments find room behind a snapshot: the next two of each log.
const ARCHIVE_SEGMENTS: u64 = 4;

/// Why a day cannot be shadowed, or no longer.
#[derive(Debug, thiserror::Error)]
pub enum ShadowError {
    /// The directory is no day, or a file of it cannot be opened.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// A log cannot be read.
    #[error(transparent)]
    Read(#[from] ReadError),
    /// The command log has no Genesis yet, or none that can be used.
    #[error(transparent)]
    NoExchange(#[from] NoExchange),
    /// A record is no command of its day.
    #[error(transparent)]
    Unreadable(#[from] Unreadable),
    /// A file about a command that killed the engine cannot be read.
    #[error("the files about crashes and void commands cannot be used: {0}")]
    Guard(#[source] std::io::Error),
    /// The event log is not what the commands give.
    #[error(
        "the event log differs at event {event} (command {command}) from the shadow's replay: the \
         memory or the program of the venue or of the shadow has an error. No more snapshots are \
         written"
    )]
    Diverged {
        /// Number of the event.
        event: u64,
        /// Command that gave it.
        command: u64,
    },
}

/// The shadow of one day. See the module's head.
pub struct Shadow {
    storage: Arc<dyn Storage>,
    dir: PathBuf,
    control: Option<Arc<Control>>,
    segment_bytes: u64,
    rerun: Rerun,
    every_ns: u64,
    every_commands: u64,
    /// When the next snapshot is due; `None` until the first cycle.
    due: Option<Nanos>,
    /// Not level with the log yet since it was started.
    catching_up: bool,
    /// The last cycle had a full batch of commands.
    is_working: bool,
    /// When a snapshot was last written, or should have been.
    saved_at: Nanos,
    /// Command of the newest snapshot.
    written: Seq,
    /// Command of the last one that was tried: a disk that takes none is asked by time only.
    tried: Seq,
    /// The last one that was tried was not taken.
    failed: bool,
    /// A snapshot that waits for the archive: how far it reaches in both logs, and its bytes.
    waiting: Option<([Reach; 2], Vec<u8>)>,
    fault: Option<ShadowError>,
    counters: Arc<ShadowCounters>,
}

impl Shadow {
    /// A shadow of the day in `dir`, which begins with the newest snapshot that fits, or with
    /// Genesis; it writes a snapshot every `every_ns` when something was done, and after a million
    /// commands. Returns it and the snapshots that it refused.
    pub fn open(
        storage: Arc<dyn Storage>,
        dir: &Path,
        every_ns: u64,
    ) -> Result<(Shadow, Vec<Refusal>), ShadowError> {
        let view = DayView::open_in(storage.clone(), dir)?;
        let logs = LogIndex::ALL.map(|log| view.log(log));
        let mut commands = logs[0].reader()?;
        let (genesis, _) = read_genesis(&mut commands)?;
        let (found, refused) = snapshot::load(logs, &genesis);
        let state = match found {
            Some(loaded) => (loaded.exchange, loaded.snapshot.trail, loaded.snapshot.reach),
            None => {
                let trail = Trail::new(genesis.genesis().sessions_max());
                let nothing = |log_id| Reach {
                    log_id,
                    seq: Seq(0),
                    start: 0,
                    end: 0,
                    time: Nanos(0),
                    checksum: 0,
                };
                let reach = logs.map(|log| nothing(log.options().log_id));
                let exchange = Exchange::of_day(&genesis).map_err(NoExchange::from)?;
                (exchange, trail, reach)
            }
        };
        let rerun = Rerun::new(state, [commands, logs[1].reader()?], logs[0])?;
        let written = rerun.reach()[0].seq;
        let counters: Arc<ShadowCounters> = Arc::default();
        counters.snapshot_seq.set(written.0);
        let shadow = Shadow {
            storage,
            dir: dir.to_path_buf(),
            control: view.control().cloned(),
            segment_bytes: logs[0].options().segment_bytes,
            rerun,
            every_ns,
            every_commands: EVERY_COMMANDS,
            due: None,
            catching_up: true,
            is_working: false,
            saved_at: Nanos(0),
            written,
            tried: written,
            failed: false,
            waiting: None,
            fault: None,
            counters,
        };
        Ok((shadow, refused))
    }

    /// Its counters.
    pub fn counters(&self) -> Arc<ShadowCounters> {
        self.counters.clone()
    }

    /// Why it does nothing any more; `None` = it works.
    pub fn fault(&self) -> Option<&ShadowError> {
        self.fault.as_ref()
    }

    /// Command of the newest snapshot, 0 = none.
    pub fn written(&self) -> Seq {
        self.written
    }

    /// Last command done.
    pub fn applied(&self) -> Seq {
        self.rerun.reach()[0].seq
    }

    /// The exchange, to look at.
    pub fn exchange(&self) -> &Exchange {
        self.rerun.exchange()
    }

    /// True when the day is over and its last snapshot is written.
    pub fn is_done(&self) -> bool {
        self.exchange().day_over() && self.written == self.applied()
    }

    /// The next snapshot is due at once, if something was done since the last.
    pub fn want_snapshot(&mut self) {
        self.due = Some(Nanos(0));
    }

    /// A snapshot is due before its time after this many commands, instead of a million.
    pub fn set_every_commands(&mut self, commands: u64) {
        self.every_commands = commands;
    }

    /// True when so much is committed behind its newest snapshot that a start would feel it.
    pub fn is_far_behind(&self) -> bool {
        let Some(control) = &self.control else { return false };
        self.is_far(control.committed(LogIndex::Command).seq)
    }

    /// Committed commands that it has not applied yet, and could. None wait behind a command that the engine stands before,
    /// or behind the end of the day.
    pub fn waiting_commands(&self) -> u64 {
        let committed =
            self.control.as_ref().map_or(0, |control| control.committed(LogIndex::Command).seq.0);
        if self.is_working { committed.saturating_sub(self.applied().0) } else { 0 }
    }

    fn is_far(&self, seq: Seq) -> bool {
        seq.0.saturating_sub(self.tried.0) >= self.every_commands / FAR
    }

    /// Far from where it began: a snapshot at once when it is level with the log for the first time,
    /// and some on the way there. A venue that dies again and again before its shadow is level would
    /// otherwise have more to do at each start.
    fn catch_up(&mut self, done: usize, now: Nanos) {
        if !self.catching_up {
            return;
        }
        self.catching_up = done == BATCH;
        let rested = now.since(self.saved_at) >= CATCHING_UP_NS;
        if self.is_far(self.applied()) && (rested || !self.catching_up) {
            self.want_snapshot();
        }
    }

    /// Number of the last event that was found in the event log.
    fn compared(&self) -> u64 {
        self.rerun.reach()[1].seq.0
    }

    /// True when the archive has both logs as far as `reach`, or nobody writes them.
    fn is_archived(&self, reach: &[Reach; 2]) -> bool {
        let Some(control) = &self.control else { return true };
        LogIndex::ALL.into_iter().all(|log| control.archived(log).seq >= reach[log as usize].seq)
    }

    /// Err when the disk would lack room for the archive behind `snapshot`: without it trading stops.
    fn check_room(&self, snapshot: &[u8]) -> std::io::Result<()> {
        let needed = snapshot.len() as u64 + ARCHIVE_SEGMENTS * self.segment_bytes;
        let free = self.storage.file_system(&self.dir)?.free_bytes;
        if self.control.is_some() && free.is_some_and(|free| free < needed) {
            return Err(std::io::Error::other("the archive needs the rest of the disk"));
        }
        Ok(())
    }

    /// Writes what is due, when it may.
    fn save(&mut self, now: Nanos) -> usize {
        let over = self.exchange().day_over();
        let due = *self.due.get_or_insert(now.plus(self.every_ns));
        let changed = self.applied() > self.written && self.compared() > 0;
        let many = self.applied().0 - self.tried.0 >= self.every_commands;
        // The last one of the day does not wait for its time, but it does for a disk that took none.
        let last = over && !self.failed;
        let ready = self.rerun.is_level() && changed && (now >= due || many || last);
        if self.waiting.is_none() && ready {
            self.waiting = Some((self.rerun.reach(), self.rerun.snapshot()));
            self.tried = self.applied();
        }
        let Some((reach, snapshot)) = &self.waiting else { return 0 };
        if !self.is_archived(reach) {
            self.counters.waits.add(1);
            return 0;
        }
        let (room, seq) = (self.check_room(snapshot), reach[0].seq);
        match room.and_then(|()| snapshot::write_encoded(&*self.storage, &self.dir, seq, snapshot))
        {
            Ok((_, bytes)) => {
                self.written = seq;
                self.failed = false;
                self.counters.snapshots.add(1);
                self.counters.snapshot_seq.set(self.written.0);
                self.counters.snapshot_bytes.set(bytes as u64);
                // One too many does no harm.
                let _ = snapshot::prune(&*self.storage, &self.dir);
            }
            Err(error) => {
                self.failed = true;
                self.counters.failed.add(1);
                tracing::warn!(
                    "cannot write a snapshot: {error}. The shadow tries again at the next interval"
                );
            }
        }
        self.waiting = None;
        self.saved_at = now;
        self.due = Some(now.plus(self.every_ns));
        1
    }
}

impl Agent for Shadow {
    fn name(&self) -> &'static str {
        "shadow"
    }

    fn duty_cycle(&mut self, now: Nanos) -> usize {
        if self.fault.is_some() {
            return 0;
        }
        let compared = self.compared();
        let worked = self.rerun.work(BATCH, [u64::MAX; 2]);
        self.counters.events.add(self.compared() - compared);
        match worked {
            Ok(done) => {
                self.counters.commands.add(done as u64);
                self.is_working = done == BATCH;
                self.catch_up(done, now);
                done + self.save(now)
            }
            Err(error) => {
                self.counters.diverged.set(matches!(error, ShadowError::Diverged { .. }) as u64);
                self.fault = Some(error);
                self.waiting = None;
                0
            }
        }
    }
}
