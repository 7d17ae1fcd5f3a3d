//! A rerun: executes logged commands again, and compares their events with the event log.
//!
//! One pass checks each record, brings the exchange forward and keeps the trail. It writes nothing. The shadow does it all
//! day, and a start does it for the logs behind its snapshot. Must not know when snapshots are due.

use super::ShadowError;
use crate::applier::{Applier, Coming, Step};
use crate::snapshot::{Reach, Snapshot, Trail};
use rialto_base::types::*;
use rialto_exchange::Exchange;
use rialto_exchange::event::{Event, EventSink};
use rialto_exchange::rules::Rules;
use rialto_store::{Damage, Log, ReadError, Reader, Record};
use std::collections::VecDeque;

/// The term of a log's last record.
struct Term(u32);

impl Term {
    /// Moves `reader` behind `reach`.
    fn behind(reach: Reach, reader: &mut Reader) -> Result<Term, ReadError> {
        let mut term = 0;
        if reach.seq > Seq(0) {
            reader.seek_record(reach.start, reach.seq);
            term = reader.next()?.map_or(0, |record| record.term);
        }
        reader.seek_record(reach.end, Seq(reach.seq.0 + 1));
        Ok(Term(term))
    }

    /// An error if the next record's is lower, as in recovery.
    #[inline]
    fn follow(&mut self, record: &Record<'_>) -> Result<(), ReadError> {
        match record.term < std::mem::replace(&mut self.0, record.term) {
            true => Err(ReadError::Damaged { position: record.position, why: Damage::Term }),
            false => Ok(()),
        }
    }
}

/// An exchange, and its place in both logs.
pub(super) struct Rerun {
    applier: Applier,
    commands: Coming,
    /// The last command that was applied.
    reach: Reach,
    term: Term,
    events: Comparer,
}

impl Rerun {
    /// Continues `exchange` behind `reach`. `log` is the command log, and `readers` are of both logs.
    pub fn new(
        (exchange, trail, reach): (Exchange, Trail, [Reach; 2]),
        [mut commands, mut events]: [Reader; 2],
        log: &Log,
    ) -> Result<Rerun, ShadowError> {
        let term = Term::behind(reach[0], &mut commands)?;
        let events = Comparer {
            term: Term::behind(reach[1], &mut events)?,
            log: events,
            rules: exchange.rules(),
            waiting: VecDeque::with_capacity(4_096),
            reach: reach[1],
            trail,
            fault: None,
        };
        let applier = Applier::beside(exchange, log).map_err(ShadowError::Guard)?;
        Ok(Rerun { applier, commands: Coming::new(commands), reach: reach[0], term, events })
    }

    pub fn exchange(&self) -> &Exchange {
        self.applier.exchange()
    }

    /// The last command that was applied, and the last event that was found.
    pub fn reach(&self) -> [Reach; 2] {
        [self.reach, self.events.reach]
    }

    /// True if the event log has every event that was made so far.
    pub fn is_level(&self) -> bool {
        self.events.waiting.is_empty()
    }

    /// Applies up to `most` commands, and returns their number. It begins none at or behind the log positions `ends`. It
    /// stops at the command that ends the day: later ones change nothing, and a start takes that command's number from the
    /// last snapshot for the closing balances.
    pub fn work(&mut self, most: usize, ends: [u64; 2]) -> Result<usize, ShadowError> {
        let mut done = 0;
        while self.events.compare_waiting()?
            && done < most
            && self.events.reach.end < ends[1]
            && !self.exchange().day_over()
        {
            let Some(record) = self.commands.next(self.applier.exchange())? else { break };
            self.term.follow(&record)?;
            let position = record.position;
            if position >= ends[0] || self.applier.apply(&record, &mut self.events)? == Step::Stands
            {
                self.commands.seek(position);
                break;
            }
            self.reach.move_to(&record);
            done += 1;
        }
        Ok(done)
    }

    /// The state as the bytes of a snapshot's file. Call it only while [`Rerun::is_level`].
    pub fn snapshot(&mut self) -> Vec<u8> {
        let mut exchange = Vec::new();
        self.exchange().save(&mut exchange);
        let snapshot = Snapshot {
            core_version: self.exchange().rules().version(),
            reach: self.reach(),
            state_hash: self.exchange().state_hash(),
            // Not a copy: it has 45 MB after a billion messages.
            trail: std::mem::take(&mut self.events.trail),
            exchange,
        };
        let bytes = snapshot.encode();
        self.events.trail = snapshot.trail;
        bytes
    }
}

/// Brings a loaded snapshot forward as far as both logs are confirmed, so that the rest of a start reads only their tails.
/// The engine has completed each of these commands, so they need no guard. Cost: reads and executes them once.
///
/// An error if anything is wrong on the way, or if the confirmed events end within a command. The start then goes on from
/// the file, and recovery or the engine decides whether that is a fault.
pub fn advance(
    loaded: crate::snapshot::Loaded,
    logs: [&Log; 2],
) -> Result<crate::snapshot::Loaded, Box<dyn std::error::Error>> {
    /// A start logs its progress after so many commands: about five seconds.
    const TOLD_COMMANDS: usize = 5_000_000;
    let crate::snapshot::Loaded { path, snapshot, exchange } = loaded;
    let readers = [logs[0].reader_unbounded()?, logs[1].reader_unbounded()?];
    let mut rerun = Rerun::new((exchange, snapshot.trail, snapshot.reach), readers, logs[0])?;
    let ends = logs.map(Log::confirmed);
    while rerun.work(TOLD_COMMANDS, ends)? == TOLD_COMMANDS {
        tracing::info!("recovery: replayed up to command {}", rerun.reach.seq.0);
    }
    let reach = rerun.reach();
    if !rerun.is_level() || reach[1].start >= ends[1] {
        return Err(format!("the confirmed events end within command {}", reach[0].seq.0).into());
    }
    let exchange = rerun.applier.into_exchange();
    let (state_hash, trail) = (exchange.state_hash(), rerun.events.trail);
    let snapshot = Snapshot { reach, state_hash, trail, ..snapshot };
    Ok(crate::snapshot::Loaded { path, snapshot, exchange })
}

/// Compares the events that a rerun makes with the event log.
struct Comparer {
    log: Reader,
    term: Term,
    rules: Rules,
    /// Events that were made before the log had them.
    waiting: VecDeque<(Nanos, Event)>,
    /// The last event that was found, and the positions of those that readers want again.
    reach: Reach,
    trail: Trail,
    fault: Option<ShadowError>,
}

impl Comparer {
    /// True when the log's next record is `event`. False when the log has none yet, or after a fault.
    fn find(&mut self, time: Nanos, event: &Event) -> bool {
        let checked = |record| self.term.follow(&record).map(|()| record);
        let record = match self.log.next().and_then(|next| next.map(checked).transpose()) {
            Ok(Some(record)) => record,
            Ok(None) => return false,
            Err(error) => {
                self.fault = Some(error.into());
                return false;
            }
        };
        let mut event = *event;
        if event.head.report != 0 {
            let slot = event.head.session.0 as usize;
            event.head.previous = self.trail.sessions.get(slot).map_or(0, |s| s.position);
        }
        if record.time != time || !event.is_record(self.rules, record.kind, record.payload) {
            let (event, command) = (record.seq.0, event.head.command.0);
            self.fault = Some(ShadowError::Diverged { event, command });
            return false;
        }
        self.reach.move_to(&record);
        self.trail.note(&event, record.position);
        true
    }

    /// Compares the events that wait; true when none is left.
    #[inline]
    fn compare_waiting(&mut self) -> Result<bool, ShadowError> {
        while self.fault.is_none()
            && let Some(&(time, event)) = self.waiting.front()
            && self.find(time, &event)
        {
            self.waiting.pop_front();
        }
        self.fault.take().map_or(Ok(self.waiting.is_empty()), Err)
    }
}

impl EventSink for Comparer {
    #[inline]
    fn emit(&mut self, time: Nanos, event: &Event) {
        if !(self.waiting.is_empty() && self.find(time, event)) {
            self.waiting.push_back((time, *event));
        }
    }
}
