//! Shadow: follows the logs of a day in a process of its own, does every command again, and writes
//! snapshots.
//!
//! Maps both logs read-only; applies what is committed to an exchange of its own; holds each event
//! against the event log, byte for byte. A difference is an alarm, and from then on there are no
//! snapshots: what would be in them is not what the venue did. Nobody waits for it: behind, stopped
//! or dead, it changes nothing. Must not know sockets or agents.

mod rerun;

pub use rerun::advance;

use crate::applier::{NoExchange, Unreadable, read_genesis};
use crate::snapshot::{self, Reach, Refusal, Saved, Saver, Trail};
use rerun::Rerun;
use rialto_base::agent::Agent;
use rialto_base::counters::counters;
use rialto_base::limits::{Bound, Limit};
use rialto_base::types::*;
use rialto_exchange::Exchange;
use rialto_store::{DayView, LogIndex, ReadError, Storage, StoreError};
use std::path::Path;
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

/// A tenth of the commands between two snapshots is worth another one at once.
const FAR: u64 = 10;
/// While it is catching up, no sooner than this after the one before.
const CATCHING_UP_NS: u64 = 1_000_000_000;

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
    rerun: Rerun,
    batch: Bound,
    saver: Saver,
    /// Not level with the log yet since it was started.
    catching_up: bool,
    /// The last cycle had a full batch of commands.
    is_working: bool,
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
                let trail = Trail::new(genesis.genesis().sessions_max(), storage.limits());
                let reach = logs.map(|log| Reach::nothing(log.options().log_id));
                let exchange = Exchange::of_day(&genesis).map_err(NoExchange::from)?;
                (exchange, trail, reach)
            }
        };
        let rerun = Rerun::new(state, [commands, logs[1].reader()?], logs[0])?;
        let written = rerun.reach()[0].seq;
        let counters: Arc<ShadowCounters> = Arc::default();
        counters.snapshot_seq.set(written.0);
        let batch = storage.limits().bound(Limit::ShadowBatch);
        let (place, segment_bytes) = ((storage, dir.into()), logs[0].options().segment_bytes);
        let saver = Saver::new(place, view.control().cloned(), segment_bytes, every_ns, written);
        let shadow = Shadow {
            rerun,
            batch,
            saver,
            catching_up: true,
            is_working: false,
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
        self.saver.written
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
        self.exchange().day_over() && self.saver.written == self.applied()
    }

    /// The next snapshot is due at once, if something was done since the last.
    pub fn want_snapshot(&mut self) {
        self.saver.hurry();
    }

    /// A snapshot is due before its time after this many commands, instead of a million.
    pub fn set_every_commands(&mut self, commands: u64) {
        self.saver.every_commands = commands;
    }

    /// True when so much is committed behind its newest snapshot that a start would feel it.
    pub fn is_far_behind(&self) -> bool {
        let Some(control) = &self.saver.control else { return false };
        self.is_far(control.committed(LogIndex::Command).seq)
    }

    /// Committed commands that it has not applied yet, and could. None wait behind a command that the engine stands before,
    /// or behind the end of the day.
    pub fn waiting_commands(&self) -> u64 {
        let committed = self
            .saver
            .control
            .as_ref()
            .map_or(0, |control| control.committed(LogIndex::Command).seq.0);
        if self.is_working { committed.saturating_sub(self.applied().0) } else { 0 }
    }

    fn is_far(&self, seq: Seq) -> bool {
        seq.0.saturating_sub(self.saver.tried.0) >= self.saver.every_commands / FAR
    }

    /// Far from where it began: a snapshot at once when it is level with the log for the first time,
    /// and some on the way there. A venue that dies again and again before its shadow is level would
    /// otherwise have more to do at each start.
    fn catch_up(&mut self, now: Nanos) {
        if !self.catching_up {
            return;
        }
        self.catching_up = self.is_working;
        let rested = now.since(self.saver.saved_at) >= CATCHING_UP_NS;
        if self.is_far(self.applied()) && (rested || !self.catching_up) {
            self.want_snapshot();
        }
    }

    /// Number of the last event that was found in the event log.
    fn compared(&self) -> u64 {
        self.rerun.reach()[1].seq.0
    }

    /// Writes what is due, when it may.
    fn save(&mut self, now: Nanos) -> usize {
        // The last one of the day does not wait for its time, but it does for a disk that took none.
        if self.exchange().day_over() && !self.saver.has_failed {
            self.saver.hurry();
        }
        if self.saver.is_due(self.applied(), now) && self.rerun.is_level() && self.compared() > 0 {
            self.saver.offer(self.rerun.reach(), self.rerun.snapshot());
        }
        match self.saver.save(now) {
            Saved::Nothing => return 0,
            Saved::Waits => {
                self.counters.waits.add(1);
                return 0;
            }
            Saved::Written(bytes) => {
                self.counters.snapshots.add(1);
                self.counters.snapshot_seq.set(self.saver.written.0);
                self.counters.snapshot_bytes.set(bytes as u64);
            }
            Saved::Failed => self.counters.failed.add(1),
        }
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
        let worked = self.rerun.work(self.batch.get(), [u64::MAX; 2]);
        self.counters.events.add(self.compared() - compared);
        match worked {
            Ok(done) => {
                self.counters.commands.add(done as u64);
                self.is_working = self.batch.is_reached(done);
                self.catch_up(now);
                done + self.save(now)
            }
            Err(error) => {
                self.counters.diverged.set(matches!(error, ShadowError::Diverged { .. }) as u64);
                self.fault = Some(error);
                self.saver.withdraw();
                0
            }
        }
    }
}
