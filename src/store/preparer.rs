//! The preparer: makes segments ahead of the writers, of archived ones where it can.
//!
//! Consumes the written marks and the confirmed position; produces mapped, allocated, touched
//! segments for the writers. Works in steps of less than 100 us, because it may share a CPU with the order
//! path, or a thread with the archiver, for which orders wait under `Disk`. A segment grows as fast as the
//! writer fills the one before it, and no faster than that needs.
//!
//! History stays hot as long as the tier has room: readers that lag find it in memory, and nobody still holds the segment
//! whose file is used again.

use super::draft::Draft;
use super::pool::Taken;
use super::segment::{Segment, file_name, list};
use super::{Control, Log, StoreError};
use rialto_base::agent::Agent;
use rialto_base::counters::counters;
use rialto_base::types::Nanos;
use std::sync::Arc;

/// Segments kept ready behind the one being written.
pub(super) const AHEAD: u64 = 2;
/// After a failure (hot tier full) tried again this much later.
const RETRY_NS: u64 = 100_000_000;
/// An archived segment is waited for so long before a new file is made: a few times what the archive takes to confirm.
const PATIENCE_NS: u64 = 400_000_000;

/// History leaves room for so many segments on the file system: what another venue needs for its start.
const SPARE_SEGMENTS: u64 = 8;

counters! {
    /// What the preparer did since the start.
    pub struct PreparerCounters("preparer") {
        new_files: "segments made of new pages: until the hot tier has its size, and after each one that was held",
        reused: "segments made of the file of the oldest one",
        held: "segments that were unlinked and unmapped instead, because a reader still had them",
    }
}

/// Prepares and unlinks the hot segments of both logs. Allocates memory and makes system calls: not
/// on the hot path's thread.
pub struct Preparer {
    control: Arc<Control>,
    logs: Vec<PreparedLog>,
    /// Whether it rests between steps, and whether the next cycle is such a rest.
    rests: bool,
    rest_is_due: bool,
    /// The tier's file system has once had no room, whatever it says of its size.
    has_overflowed: bool,
    counters: Arc<PreparerCounters>,
}

struct PreparedLog {
    log: Log,
    draft: Option<Draft>,
    /// Lowest hot segment that still has a file.
    first_hot: u64,
    retry_at: Nanos,
    /// Since when there is no archived segment for the next one.
    waits_since: Option<Nanos>,
    counters: Arc<PreparerCounters>,
}

impl Preparer {
    pub(super) fn new(control: Arc<Control>, logs: [&Log; 2]) -> Result<Preparer, StoreError> {
        let (mut prepared, counters) = (Vec::with_capacity(2), Arc::<PreparerCounters>::default());
        for log in logs {
            let hot = log.options.hot.as_deref().expect("a log opened for writing");
            let first_hot =
                list(&*log.options.storage, hot, log.options.log)?.first().copied().unwrap_or(0);
            prepared.push(PreparedLog {
                log: log.clone(),
                draft: None,
                first_hot,
                retry_at: Nanos(0),
                waits_since: None,
                counters: counters.clone(),
            });
        }
        Ok(Preparer {
            control,
            logs: prepared,
            rests: false,
            rest_is_due: false,
            has_overflowed: false,
            counters,
        })
    }

    /// Its counters.
    pub fn counters(&self) -> Arc<PreparerCounters> {
        self.counters.clone()
    }

    /// For a thread of its own that sleeps after a cycle without work: every other cycle is one, unless a writer
    /// has no segment ready behind the one that it writes. If the file system has no room for the whole tier, it also
    /// takes archived segments as soon as they are confirmed: a backlog, or another venue, may need that room.
    pub fn with_rests(mut self) -> Preparer {
        self.rests = true;
        self
    }

    /// True while a writer has nothing ready behind the segment that it writes.
    fn is_hurried(&self) -> bool {
        self.logs.iter().any(|log| {
            let writing =
                log.log.options.split(self.control.written(log.log.options.log).position).0;
            log.log.pool.as_ref().is_some_and(|pool| (1..=writing + 1).contains(&pool.prepared()))
        })
    }

    /// One bounded step; returns steps taken.
    pub(super) fn step(&mut self, now: Nanos) -> usize {
        let mut steps = 0;
        for at in 0..self.logs.len() {
            if now < self.logs[at].retry_at {
                continue;
            }
            let (rests, has_overflowed) = (self.rests, self.has_overflowed);
            let unmade_bytes: u64 = self.logs.iter().map(PreparedLog::unmade_bytes).sum();
            let wanted_bytes =
                unmade_bytes + SPARE_SEGMENTS * self.logs[at].log.options.segment_bytes;
            let is_tight = |free_bytes: Option<u64>| {
                rests && (has_overflowed || free_bytes.is_some_and(|free| free < wanted_bytes))
            };
            match self.logs[at].step(&self.control, now, is_tight) {
                Ok(done) => steps += done,
                Err(error) => {
                    self.has_overflowed |= error.is_no_room();
                    // A tier smaller than configured still works, with fewer archived segments hot.
                    if error.is_no_room() && self.make_room(at) {
                        steps += 1;
                        continue;
                    }
                    // What it has allocated may be what the other log lacks.
                    if let Some(draft) = self.logs[at].draft.take() {
                        draft.discard();
                    }
                    self.logs[at].retry_at = now.plus(RETRY_NS);
                    if self.control.prepare_failed().is_none() {
                        tracing::error!(%error, "cannot prepare a hot segment; trying again");
                    }
                    self.control.set_prepare_failed(error.errno().unwrap_or(libc::EIO));
                }
            }
        }
        steps
    }

    /// Unlinks the oldest archived segment of log `at`, or else of the other; false = there is none.
    fn make_room(&mut self, at: usize) -> bool {
        let control = &self.control;
        [at, 1 - at].into_iter().any(|at| {
            let log = &mut self.logs[at];
            let options = &log.log.options;
            let writing = options.split(control.written(options.log).position).0;
            log.may_unlink(control, writing) && log.unlink_oldest(control).is_ok()
        })
    }
}

impl PreparedLog {
    /// Bytes by which this log may still grow in the hot tier.
    fn unmade_bytes(&self) -> u64 {
        let (options, made) =
            (&self.log.options, self.log.pool.as_ref().map_or(0, |pool| pool.prepared()));
        let held = made.saturating_sub(self.first_hot) + u64::from(self.draft.is_some());
        (options.hot_segments_max as u64).saturating_sub(held) * options.segment_bytes
    }

    /// `is_tight` gets the free bytes of the tier's file system. If it says yes, the log keeps no history, and waits for an
    /// archived segment while there is time.
    fn step(
        &mut self,
        control: &Control,
        now: Nanos,
        is_tight: impl Fn(Option<u64>) -> bool,
    ) -> Result<usize, StoreError> {
        let Some(pool) = &self.log.pool else { return Ok(0) };
        let options = &self.log.options;
        let log = options.log;
        let hot = options.hot.as_deref().expect("a log opened for writing");
        let next = pool.prepared();
        if next == 0 {
            return Ok(0); // the writer is not open yet
        }
        let (writing, written) = options.split(control.written(log).position);
        let mut steps = pool.release_below(self.first_hot);
        if next > writing + AHEAD {
            return Ok(steps);
        }
        if self.draft.is_none() {
            let held = next - self.first_hot;
            let (full, free) = (options.hot_segments_max as u64, self.may_unlink(control, writing));
            if free && held > full {
                // An earlier run had more of them.
                self.unlink_oldest(control)?;
                return Ok(steps + 1);
            }
            let patient =
                is_tight(options.storage.file_system(hot).ok().and_then(|found| found.free_bytes));
            if patient && self.is_history(self.first_hot + 1, control, writing) {
                // Somebody else has taken the room since this history was made.
                self.unlink_oldest(control)?;
                return Ok(steps + 1);
            }
            if free && (held == full || patient) {
                self.waits_since = None;
                self.reuse_oldest(control, next)?;
                return Ok(steps + 1);
            }
            let early = next > writing + 1 && (written as u64) < options.segment_bytes / 4;
            let waits = patient && early && options.archive.is_some();
            let since = *self.waits_since.get_or_insert(now);
            if held >= full || (waits && now.since(since) < PATIENCE_NS) {
                return Ok(steps);
            }
            self.waits_since = None;
            self.counters.new_files.add(1);
        }
        let draft = match &mut self.draft {
            Some(draft) => draft,
            None => self.draft.insert(Draft::begin(hot, options, next)?),
        };
        // To be ready when the writer has filled the segment before it; with nothing ready in half that time.
        let written = written as u64;
        let wanted = match next > writing + 1 {
            true => written,
            false if written < options.segment_bytes / 2 => 2 * written,
            false => u64::MAX, // the writer comes first
        };
        let ready = draft.advance(wanted.saturating_sub(draft.done()).max(draft.step_bytes()))?;
        steps += 1;
        if ready && let Some(draft) = self.draft.take() {
            pool.add(draft.finish(options, &[])?);
            control.count_prepared(log);
            control.set_prepare_failed(0);
        }
        Ok(steps)
    }

    /// Begins segment `next` with the file of the oldest hot segment, or unlinks that where somebody else has it.
    fn reuse_oldest(&mut self, control: &Control, next: u64) -> Result<(), StoreError> {
        let options = &self.log.options;
        let hot = options.hot.as_deref().expect("a log opened for writing");
        let old = match self.log.pool.as_ref().map(|pool| pool.take(self.first_hot)) {
            Some(Taken::Alone(segment)) => Some(segment),
            // Of an earlier run.
            Some(Taken::Absent) if options.keeps_files() => {
                Segment::open(hot, options, self.first_hot, true).ok().flatten()
            }
            _ => None,
        };
        let Some(old) = old else {
            self.counters.held.add(1);
            return self.unlink_oldest(control);
        };
        self.draft = Draft::reuse(old, options, next)?;
        if self.draft.is_some() { &self.counters.reused } else { &self.counters.held }.add(1);
        self.first_hot += 1;
        control.count_unlinked(options.log);
        Ok(())
    }

    fn unlink_oldest(&mut self, control: &Control) -> Result<(), StoreError> {
        let options = &self.log.options;
        let hot = options.hot.as_deref().expect("a log opened for writing");
        let path = hot.join(file_name(options.log, self.first_hot));
        match options.storage.unlink(&path) {
            Err(error) if error.kind() != std::io::ErrorKind::NotFound => {
                return Err(StoreError::io("unlink", &path, error));
            }
            _ => self.first_hot += 1,
        }
        control.count_unlinked(options.log);
        // The file's memory comes back with the last mapping.
        if let Some(pool) = &self.log.pool {
            pool.release_below(self.first_hot);
        }
        Ok(())
    }

    /// True when the oldest hot segment is on disk for sure, and no longer written.
    fn may_unlink(&self, control: &Control, writing: u64) -> bool {
        self.is_history(self.first_hot, control, writing)
    }

    /// The same of any `segment`.
    fn is_history(&self, segment: u64, control: &Control, writing: u64) -> bool {
        let end = (segment + 1) * self.log.options.segment_bytes;
        segment < writing && control.confirmed(self.log.options.log) >= end
    }
}

impl Agent for Preparer {
    fn name(&self) -> &'static str {
        "preparer"
    }

    fn duty_cycle(&mut self, now: Nanos) -> usize {
        if std::mem::take(&mut self.rest_is_due) {
            return 0;
        }
        let steps = self.step(now);
        self.rest_is_due = self.rests && steps > 0 && !self.is_hurried();
        steps
    }
}
