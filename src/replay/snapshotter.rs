//! The snapshotter: writes snapshots from the venue's own exchange, on a node of a cluster that runs no shadow.
//!
//! It follows the event log, keeps the trail, and hashes each event as the exchange has hashed it. The state hash includes that
//! chain, and the voters compare it. So if both chains agree, this node's event log is that of the others, and no command
//! was executed twice to prove it. If they differ, there are no more snapshots. Must not know how it gets the exchange.

use crate::snapshot::{Reach, Saved, Saver, Snapshot, Trail};
use rialto_base::counters::counters;
use rialto_base::limits::Limit;
use rialto_base::types::*;
use rialto_exchange::event::Event;
use rialto_exchange::rules::Rules;
use rialto_exchange::{Exchange, state_hash};
use rialto_store::{Control, Day, Log, LogIndex, ReadError, Reader, Record, StoreError};
use std::sync::Arc;

counters! {
    /// What the snapshotter did.
    pub struct SnapshotterCounters("snapshotter") {
        events: "events read from the event log",
        snapshots: "snapshots written",
        failed: "snapshots that the disk did not take",
        diverged: "1 = the event log is not what the engine has made: no snapshots any more",
        read_errors: "1 = a log cannot be read: no snapshots any more",
    }
}

/// Why it has stopped.
#[derive(Debug, thiserror::Error)]
enum Fault {
    #[error(transparent)]
    Store(#[from] StoreError),
    #[error(transparent)]
    Read(#[from] ReadError),
    #[error("the command log lacks command {0}, which the engine has applied")]
    NoCommand(u64),
    #[error("the event log differs from what the engine has made, at or before event {0}")]
    Diverged(u64),
}

/// An exchange after a command whose events the snapshotter may not have read yet.
struct Taken {
    command: Seq,
    /// The last event.
    event: Seq,
    chain: u64,
    state_hash: u64,
    exchange: Vec<u8>,
}

/// See the module's head.
pub struct Snapshotter {
    commands: Log,
    control: Arc<Control>,
    events: Reader,
    rules: Rules,
    /// The last event that was read.
    reach: Reach,
    trail: Trail,
    /// The chain over all events up to `reach`, or up to the second value if that is later.
    chain: (u64, Seq),
    taken: Option<Taken>,
    saver: Saver,
    has_stopped: bool,
    counters: Arc<SnapshotterCounters>,
}

impl Snapshotter {
    /// For the recovered `day`, whose event log has all events of `exchange` and no others. `resumed` is the trail up to some
    /// event; without it the whole log is read. `newest`: the command of the newest snapshot. One is due every `every_ns`, and
    /// after a million commands.
    pub fn new(
        day: &Day,
        exchange: &Exchange,
        resumed: Option<(Trail, Reach)>,
        (newest, every_ns): (Seq, u64),
    ) -> Result<Snapshotter, StoreError> {
        let (log, control) = (day.log(LogIndex::Event), day.control().clone());
        let options = log.options();
        let (trail, reach) = resumed.unwrap_or_else(|| {
            (
                Trail::new(exchange.genesis().sessions_max(), log.limits()),
                Reach::nothing(options.log_id),
            )
        });
        let mut events = log.reader()?;
        events.seek_record(reach.end, Seq(reach.seq.0 + 1));
        let place = (options.storage.clone(), day.dir().into());
        Ok(Snapshotter {
            commands: day.log(LogIndex::Command).clone(),
            events,
            rules: exchange.rules(),
            reach,
            trail,
            chain: (exchange.event_chain(), control.written(LogIndex::Event).seq),
            taken: None,
            saver: Saver::new(
                place,
                Some(control.clone()),
                options.segment_bytes,
                every_ns,
                newest,
            ),
            control,
            has_stopped: false,
            counters: Arc::default(),
        })
    }

    /// Its counters.
    pub fn counters(&self) -> Arc<SnapshotterCounters> {
        self.counters.clone()
    }

    /// True if it wants [`Snapshotter::take`]. `applied` is the engine's last command.
    pub fn is_due(&mut self, applied: Seq, now: Nanos) -> bool {
        !self.has_stopped && self.taken.is_none() && self.saver.is_due(applied, now)
    }

    /// A shadow writes the snapshots up to command `applied`. The next own one is due a whole interval later.
    pub fn defer(&mut self, applied: Seq) {
        self.saver.defer(applied);
    }

    /// Copies the state of `exchange`, which has applied `command` and has written all its events. O(state).
    pub fn take(&mut self, exchange: &Exchange, command: Seq) {
        let mut bytes = Vec::new();
        exchange.save(&mut bytes);
        self.taken = Some(Taken {
            command,
            event: self.control.written(LogIndex::Event).seq,
            chain: exchange.event_chain(),
            state_hash: exchange.state_hash(),
            exchange: bytes,
        });
    }

    /// Reads some events, and writes a snapshot that is complete. Returns how much it did. May block.
    pub fn step(&mut self, now: Nanos) -> usize {
        if self.has_stopped {
            return 0;
        }
        let read = self.follow().and_then(|read| self.complete().map(|()| read));
        let read = read.inspect_err(|fault| self.stop(fault)).unwrap_or(0);
        match self.saver.save(now) {
            Saved::Nothing | Saved::Waits => {}
            Saved::Written(_) => self.counters.snapshots.add(1),
            Saved::Failed => self.counters.failed.add(1),
        }
        read
    }

    /// Reads events, but none behind those of a state that was taken.
    fn follow(&mut self) -> Result<usize, Fault> {
        let known = self
            .taken
            .as_ref()
            .map_or_else(|| self.control.committed(LogIndex::Event).seq, |taken| taken.event);
        let waiting = known.0.saturating_sub(self.reach.seq.0) as usize;
        let last =
            self.reach.seq.0 + self.commands.limits().cut(Limit::SnapshotterBatch, waiting) as u64;
        let mut read = 0;
        while self.reach.seq.0 < last
            && let Some(record) = self.events.next()?
        {
            let diverged = || Fault::Diverged(record.seq.0);
            let event = Event::decode(record.kind, record.payload).ok_or_else(diverged)?;
            // The chain leaves the link to the session's last report out.
            let session = self.trail.sessions.get(usize::from(event.head.session.0));
            let previous =
                session.filter(|_| event.head.report != 0).map_or(0, |session| session.position);
            if event.head.previous != previous {
                return Err(diverged());
            }
            if record.seq > self.chain.1 {
                self.chain.0 = state_hash::chain_event(self.rules, self.chain.0, &event);
            }
            self.trail.note(&event, record.position);
            self.reach.seq = record.seq;
            // Only the last event of a snapshot needs all of its reach, and that always ends a step.
            if record.seq.0 == last {
                self.reach.move_to(&record);
            }
            read += 1;
        }
        self.counters.events.add(read as u64);
        Ok(read)
    }

    /// Makes the snapshot of the state that was taken, once its events are read.
    fn complete(&mut self) -> Result<(), Fault> {
        let Some(taken) = self.taken.take_if(|taken| taken.event == self.reach.seq) else {
            return Ok(());
        };
        if taken.chain != self.chain.0 {
            return Err(Fault::Diverged(taken.event.0));
        }
        let mut reach = [Reach::nothing(self.commands.options().log_id), self.reach];
        let mut commands = self.commands.reader()?.trusted();
        let is_found = commands.seek_seq(taken.command)?;
        let command: Option<Record<'_>> = commands.next()?.filter(|_| is_found);
        reach[0].move_to(&command.ok_or(Fault::NoCommand(taken.command.0))?);
        let snapshot = Snapshot {
            core_version: self.rules.version(),
            reach,
            state_hash: taken.state_hash,
            // Not a copy: it has 45 MB after a billion messages.
            trail: std::mem::take(&mut self.trail),
            exchange: taken.exchange,
        };
        self.saver.offer(reach, snapshot.encode());
        self.trail = snapshot.trail;
        Ok(())
    }

    fn stop(&mut self, fault: &Fault) {
        self.has_stopped = true;
        self.saver.withdraw();
        let counters = &self.counters;
        if matches!(fault, Fault::Diverged(_)) {
            &counters.diverged
        } else {
            &counters.read_errors
        }
        .set(1);
        tracing::error!(
            "{fault}. This node writes no more snapshots while it follows. `rialto replay DAY --verify` checks its logs"
        );
    }
}
