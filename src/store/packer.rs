//! The packer: packs the segments of the open day that are full and confirmed, and what the day before has left plain.
//!
//! It runs on a thread of low priority. Nobody waits for it, so it may lag at a peak. It reads a segment from the hot tier
//! as long as it is there.

use super::packed::{Conversion, Form};
use super::pool::Lookup;
use super::segment::{Segment, file_name, list};
use super::{Control, Day, Log, LogIndex, Storage, StorageFile, StoreError, hot, newest_days};
use rialto_base::agent::Agent;
use rialto_base::counters::counters;
use rialto_base::types::Nanos;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// Pause after an error, such as a full disk.
const RETRY_NS: u64 = 1_000_000_000;

counters! {
    /// What the packer did since the start.
    pub struct PackerCounters("packer") {
        segments: "segments packed",
        packed_bytes: "bytes that these take now",
        waiting_bytes: "bytes of the day's full segments that are not packed yet",
        failed: "attempts that failed; the segment stays plain until the next one",
    }
}

/// The segments of a day that has ended, for one process that converts them.
pub struct EndedSegments {
    /// Of both logs.
    pub paths: Vec<PathBuf>,
    _lock: Box<dyn StorageFile>,
}

impl EndedSegments {
    /// Lists those of the day in `dir`. [`StoreError::Locked`]: another process converts them.
    pub fn lock(storage: &dyn Storage, dir: &Path) -> Result<EndedSegments, StoreError> {
        let (_lock, mut paths) = (hot::lock_dir(storage, dir)?, Vec::new());
        for log in LogIndex::ALL {
            let indices = list(storage, dir, log)?.into_iter();
            paths.extend(indices.map(|index| dir.join(file_name(log, index))));
        }
        Ok(EndedSegments { paths, _lock })
    }
}

/// Where a segment is from.
#[derive(Clone, Copy)]
enum Source {
    Today(LogIndex),
    DayBefore,
}

/// The agent that replaces full archived segments by packed ones. It keeps the day's directory locked.
pub struct Packer {
    logs: [Log; 2],
    control: Arc<Control>,
    dir: PathBuf,
    /// By log: the first segment that may be plain.
    next: [u64; 2],
    /// The outer `None`: it has not been looked for yet.
    day_before: Option<Option<EndedSegments>>,
    current: Option<(Source, Conversion)>,
    /// After an error: when to try again.
    retry_at: Option<Nanos>,
    /// Called once, on the packer's thread.
    begin: Option<fn()>,
    counters: Arc<PackerCounters>,
}

impl Packer {
    /// For `day`, whose start is complete. `begin` is called in the first duty cycle, to lower the thread's priority.
    pub fn new(day: &Day, begin: fn()) -> Packer {
        Packer {
            logs: LogIndex::ALL.map(|log| day.log(log).clone()),
            control: day.control().clone(),
            dir: day.dir().into(),
            next: [0; 2],
            day_before: None,
            current: None,
            retry_at: None,
            begin: Some(begin),
            counters: Arc::default(),
        }
    }

    /// Its counters.
    pub fn counters(&self) -> Arc<PackerCounters> {
        self.counters.clone()
    }

    /// The archiver never writes below the confirmed position again, and no start needs the group marks there.
    fn waiting_bytes(&self, log: LogIndex) -> u64 {
        let segment_bytes = self.logs[log as usize].options.segment_bytes;
        let full = self.control.confirmed(log) / segment_bytes;
        full.saturating_sub(self.next[log as usize]) * segment_bytes
    }

    fn next_segment(&mut self, storage: &dyn Storage) -> Option<(Source, PathBuf)> {
        let log = LogIndex::ALL.into_iter().max_by_key(|&log| self.waiting_bytes(log))?;
        if self.waiting_bytes(log) > 0 {
            let name = file_name(log, self.next[log as usize]);
            return Some((Source::Today(log), self.dir.join(name)));
        }
        // If that day cannot be had now, the next start or `rialto days pack` does it.
        let day_before = self.day_before.get_or_insert_with(|| {
            let ended = newest_days(storage, self.dir.parent()?).ok()?.1?;
            EndedSegments::lock(storage, &ended.dir).ok().filter(|_| ended.dir != self.dir)
        });
        day_before.take_if(|day| day.paths.is_empty());
        Some((Source::DayBefore, day_before.as_mut()?.paths.pop()?))
    }

    /// Holds the hot segment only for this one block, so that the preparer can use its file again.
    fn pack_block(&self, source: Source, conversion: &mut Conversion) -> Result<bool, StoreError> {
        let hot = self.hot_segment(source);
        let bytes = hot.as_ref().map_or(&[][..], |segment| segment.published(0, segment.bytes));
        conversion.step_from(&*self.logs[0].options.storage, bytes)
    }

    fn hot_segment(&self, source: Source) -> Option<Arc<Segment>> {
        let Source::Today(log) = source else { return None };
        match self.logs[log as usize].pool.as_ref()?.get(self.next[log as usize]) {
            Lookup::Found(segment) => Some(segment),
            Lookup::Absent | Lookup::Busy => None,
        }
    }

    /// Begins a segment, packs one block of it, or completes it. False if there is nothing to do.
    fn step(&mut self) -> Result<bool, StoreError> {
        let storage = Arc::clone(&self.logs[0].options.storage);
        let done = match self.current.take() {
            None => {
                let Some((source, path)) = self.next_segment(&*storage) else { return Ok(false) };
                let begun = Conversion::begin(&*storage, &path, Form::Packed)?;
                self.current = begun.map(|conversion| (source, conversion));
                self.current.is_none().then_some(source)
            }
            Some((source, mut conversion)) => match self.pack_block(source, &mut conversion)? {
                true => {
                    self.current = Some((source, conversion));
                    None
                }
                false => {
                    self.counters.packed_bytes.add(conversion.finish(&*storage)?);
                    self.counters.segments.add(1);
                    self.retry_at = None;
                    Some(source)
                }
            },
        };
        if let Some(Source::Today(log)) = done {
            self.next[log as usize] += 1;
        }
        Ok(true)
    }
}

impl Agent for Packer {
    fn name(&self) -> &'static str {
        "packer"
    }

    fn duty_cycle(&mut self, now: Nanos) -> usize {
        if let Some(begin) = self.begin.take() {
            begin();
        }
        self.counters
            .waiting_bytes
            .set(LogIndex::ALL.map(|log| self.waiting_bytes(log)).iter().sum());
        if self.retry_at.is_some_and(|at| now < at) {
            return 0;
        }
        self.step().map(usize::from).unwrap_or_else(|error| {
            self.counters.failed.add(1);
            if self.retry_at.replace(now.plus(RETRY_NS)).is_none() {
                tracing::warn!(
                    "{error}. The segment stays plain, and packing continues when it can"
                );
            }
            0
        })
    }
}
