//! One log on its way to the disk: groups of records, and what the confirmed file says about them.
//!
//! Consumes the published records of a log; produces synced groups in its archived segments and the
//! archived mark. Checks every record on its way: nothing damaged goes to disk. Must not know the
//! other log, nor when it is its turn.

use super::confirmed::ConfirmedFile;
use super::record::{HEADER_BYTES, KIND_PAD};
use super::recovery::source;
use super::segment::{SEGMENT_HEADER_BYTES, Segment, file_name};
use super::target::{Failure, Target};
use super::{ArchiverOptions, Control, Damage, Log, LogIndex, Mark, StorageFile, StoreError};
use rialto_base::limits::Limit;
use rialto_base::planted::{self, Bug};
use rialto_base::types::{Nanos, Seq};
use std::io;
use std::sync::Arc;

/// A group that fills this share of the hot tier is written at once: its room is for slow disks, not for waiting.
const GROUP_SHARE: u64 = 8;

/// A log that is behind is checked in so many pieces at most, however much it is.
const PIECES: u64 = 8;

/// A group of `log` is so many times as long as one of commands: events get fewer turns.
fn group_factor(log: LogIndex) -> usize {
    if log == LogIndex::Event { 4 } else { 1 }
}

/// What makes a group durable; tests put in others.
pub(super) type SyncCall = fn(&dyn StorageFile) -> io::Result<()>;

/// A log, its place in the archive, and its confirmed file.
pub(super) struct ArchivedLog {
    pub(super) log: Log,
    pub(super) position: u64,
    pub(super) retry_at: Nanos,
    /// The last group could not be written; told once.
    pub(super) waits: bool,
    pub(super) confirmed_at: Nanos,
    /// The confirmed file found no room; tried again from here on.
    pub(super) confirm_again_at: Nanos,
    pub(super) sync: SyncCall,
    /// When records last went to the archive.
    pub(super) grouped_at: Nanos,
    /// The confirmed file follows so long after its last write, or after the last group.
    confirm_wait_ns: u64,
    last_group_wait_ns: u64,
    /// A group is written when its first record has waited so long, or when it has so many bytes.
    group_wait_ns: u64,
    group_bytes: u64,
    seq: u64,
    /// Checked of the group so far: a large one is checked in pieces, and written behind the last.
    checked: Option<Checked>,
    /// Checked in one go, bytes, and more where the log is far behind.
    piece_bytes: u64,
    source: Option<Arc<Segment>>,
    target: Option<Target>,
    /// The next segment's file, made in a quiet moment: its syncs would stand before a commit.
    next_target: Option<NextTarget>,
    look_ahead_at: Nanos,
    pending_since: Option<Nanos>,
    pub(super) confirmed: ConfirmedFile,
}

/// A group's records that are checked, and not yet in the file.
#[derive(Clone, Copy)]
struct Checked {
    /// Offset in the segment behind the last.
    end: usize,
    /// Its number.
    seq: u64,
}

/// A file made ahead, by one sync at a time.
enum NextTarget {
    Draft(Target),
    Ready(Target),
}

impl NextTarget {
    fn index(&self) -> u64 {
        match self {
            NextTarget::Draft(target) | NextTarget::Ready(target) => target.index,
        }
    }
}

impl ArchivedLog {
    /// Continues where the confirmed file says; `None` without an archive.
    pub(super) fn open(
        log: &Log,
        control: &Control,
        waits: &ArchiverOptions,
    ) -> Result<Option<ArchivedLog>, StoreError> {
        let Some(dir) = &log.options.archive else { return Ok(None) };
        let confirmed = ConfirmedFile::open(&*log.options.storage, dir, log.options.log)?;
        let state = *confirmed.state();
        let hot_bytes = control.backlog(log.options.log).hot_bytes;
        Ok(Some(ArchivedLog {
            log: log.clone(),
            group_wait_ns: match log.options.log {
                LogIndex::Command => waits.command_wait_ns,
                LogIndex::Event => waits.event_wait_ns,
            },
            group_bytes: (hot_bytes / GROUP_SHARE).min(
                (log.limits().get(Limit::ArchiveGroupBytes) * group_factor(log.options.log)) as u64,
            ),
            position: log.options.normal(state.position),
            seq: state.seq,
            checked: None,
            piece_bytes: waits.piece_bytes,
            source: None,
            target: None,
            next_target: None,
            pending_since: None,
            confirmed,
            confirmed_at: Nanos(0),
            confirm_again_at: Nanos(0),
            retry_at: Nanos(0),
            waits: false,
            look_ahead_at: Nanos(0),
            sync: |file| file.sync_data(),
            grouped_at: Nanos(0),
            confirm_wait_ns: waits.confirm_wait_ns,
            last_group_wait_ns: match log.options.log {
                LogIndex::Command => waits.last_group_wait_ns,
                LogIndex::Event => waits.confirm_wait_ns,
            },
        }))
    }

    /// True when a group up to `target` is worth its fdatasync now; `wanted`: somebody waits for it.
    pub(super) fn due(&mut self, target: u64, wanted: bool, now: Nanos) -> bool {
        if target <= self.position || now < self.retry_at {
            return false;
        }
        let since = *self.pending_since.get_or_insert(now);
        wanted
            || self.checked.is_some()
            || self.is_group(target)
            || now.since(since) >= self.group_wait_ns
    }

    /// True when there is so much up to `target` that a group does not wait for more.
    pub(super) fn is_group(&self, target: u64) -> bool {
        target.saturating_sub(self.position) >= self.group_bytes
    }

    /// True when more than two groups wait up to `target`, of a log that is checked in pieces. Where orders wait for the
    /// disk, a cycle has one sync.
    pub(super) fn is_behind(&self, target: u64) -> bool {
        self.piece_bytes < u64::MAX && target.saturating_sub(self.position) > 2 * self.group_bytes
    }

    /// Checks the next group, at most up to `target`, or a piece of it. Behind the last piece it writes the group, syncs it and
    /// moves the archived mark. Returns the records checked (a pad is one). One sync, when the file was made ahead.
    pub(super) fn group(&mut self, control: &Control, target: u64) -> Result<usize, Failure> {
        let options = Arc::clone(&self.log.options);
        let (index, start) = options.split(self.position);
        let segment = match &self.source {
            Some(segment) if segment.index() == index => Arc::clone(segment),
            _ => {
                let found = source(&self.log, index).map_err(Failure::Later)?;
                let missing = || StoreError::Missing { path: file_name(options.log, index).into() };
                let segment = found.ok_or_else(|| Failure::Final(missing()))?;
                Arc::clone(self.source.insert(segment))
            }
        };

        let segment_end = options.segment_bytes as usize;
        // After an error the whole group is written again: the same bytes at the same place.
        let from = self.checked.take().unwrap_or(Checked { end: start, seq: self.seq });
        let piece = self.piece_bytes.max((target - self.position) / PIECES);
        let (mut end, mut seq, mut records) = (from.end, from.seq, 0);
        let mut copy_end = end;
        let group_max = self.log.limits().bound(Limit::ArchiveGroupBytes);
        let goes_on = |end: usize| {
            end < segment_end
                && index * options.segment_bytes + (end as u64) < target
                && !group_max.is_reached((end - start) / group_factor(options.log))
        };
        while goes_on(end) && ((end - from.end) as u64) < piece {
            let damaged = |why| Failure::Final(self.damaged(&segment, index, end, why));
            let header = segment.header(end, true).map_err(damaged)?;
            if header.seq != seq + 1 {
                return Err(damaged(Damage::Sequence));
            }
            end += header.stride();
            records += 1;
            if header.kind == KIND_PAD {
                copy_end += HEADER_BYTES; // the rest of a pad is zero on both sides
            } else {
                seq = header.seq;
                copy_end = end;
            }
        }
        if end == start {
            return Ok(0);
        }
        if goes_on(end) {
            self.checked = Some(Checked { end, seq });
            return Ok(records);
        }

        let (position, last) = (self.position, self.seq);
        let sync: SyncCall = if planted::is(Bug::NoSync) { |_| Ok(()) } else { self.sync };
        let copied = copy_end - start - 32 * usize::from(planted::is(Bug::ShortWrite));
        let target = self.target(index)?;
        target.mark(&options, position, last).map_err(Failure::Later)?;
        let io = |operation, error| StoreError::io(operation, target.path(), error);
        // Readers have the hot tier, so they need no copy in the page cache.
        target
            .file
            .write_uncached(segment.published(start, copied), start as u64)
            .map_err(|e| Failure::Later(io("write", e)))?;
        sync(&*target.file).map_err(|e| Failure::Final(io("sync", e)))?;

        self.seq = seq;
        self.position = options.normal(index * options.segment_bytes + end as u64);
        self.pending_since = None;
        control.set_archived(options.log, Mark { seq: Seq(seq), position: self.position });
        control.count_group(options.log);
        if end == segment_end {
            // Held until the next group, it would be in use when the preparer wants its file.
            self.source = None;
        }
        Ok(records)
    }

    /// The archive file of segment `index`.
    fn target(&mut self, index: u64) -> Result<&mut Target, Failure> {
        let target = match self.target.take() {
            Some(target) if target.index == index => target,
            _ => {
                let options = &self.log.options;
                let dir = options.archive.as_deref().expect("only archived logs are here");
                match self.next_target.take() {
                    Some(NextTarget::Ready(target)) if target.index == index => target,
                    Some(NextTarget::Draft(target)) if target.index == index => {
                        target.publish(dir, options)?;
                        target
                    }
                    _ => Target::open(dir, options, index)?,
                }
            }
        };
        Ok(self.target.insert(target))
    }

    fn damaged(&self, segment: &Segment, index: u64, offset: usize, why: Damage) -> StoreError {
        let position = index * self.log.options.segment_bytes + offset as u64;
        StoreError::Damaged {
            path: segment.path().into(),
            offset: offset as u64,
            position,
            confirmed: position,
            why,
        }
    }

    /// Makes the file that is written next: this segment's when there is none yet, the next one's when
    /// this one is half full. One sync at most; true when it did something. A failure that may pass is
    /// met again, and reported, when the file is needed; an error is for good.
    pub(super) fn look_ahead(&mut self, now: Nanos, retry_ns: u64) -> Result<bool, StoreError> {
        let options = &self.log.options;
        let (index, offset) = options.split(self.position);
        let open = self.target.as_ref().is_some_and(|t| t.index == index);
        let half_full = offset as u64 > options.segment_bytes / 2;
        let wanted = index + u64::from(open);
        if (open && !half_full) || now < self.look_ahead_at {
            return Ok(false);
        }
        let Some(dir) = &options.archive else { return Ok(false) };
        let next = match self.next_target.take().filter(|n| n.index() == wanted) {
            Some(NextTarget::Ready(target)) => {
                self.next_target = Some(NextTarget::Ready(target));
                return Ok(false);
            }
            Some(NextTarget::Draft(target)) => {
                target.publish(dir, options).map(|()| NextTarget::Ready(target))
            }
            None => match Target::existing(dir, options, wanted) {
                Ok(Some(target)) => Ok(NextTarget::Ready(target)),
                Ok(None) => Target::draft(dir, options, wanted).map(NextTarget::Draft),
                Err(error) => Err(error),
            }
            .map_err(Failure::Later),
        };
        match next {
            Ok(next) => self.next_target = Some(next),
            Err(Failure::Later(_)) => self.look_ahead_at = now.plus(retry_ns),
            Err(Failure::Final(error)) => return Err(error),
        }
        Ok(true)
    }

    /// Writes and syncs so many zeros behind the log's end `written`, if fewer than half of them are there. True if it did.
    /// An error is for good.
    pub(super) fn write_zeros(&mut self, written: u64, bytes: u64) -> Result<bool, StoreError> {
        let (index, end) = self.log.options.split(written);
        let Some(target) = self.target.as_mut().filter(|target| target.index == index) else {
            return Ok(false);
        };
        // Before the end the file may have records that an earlier run has acknowledged. Behind it recovery has left zeros.
        let from = target.zeros_end.max((end as u64).next_multiple_of(SEGMENT_HEADER_BYTES as u64));
        let to = self.log.options.segment_bytes.min(from + bytes);
        if from >= to || from - end as u64 >= bytes / 2 {
            return Ok(false);
        }
        target.zeros_end = to;
        // Through the page cache, or each first command in a block would have to read it. If the disk takes none, the next
        // group says so.
        let _ = target.file.write_all_at(&vec![0; (to - from) as usize], from);
        (self.sync)(&*target.file).map_err(|e| StoreError::io("sync", target.path(), e))?;
        Ok(true)
    }

    /// True when the next group has a file to go to.
    pub(super) fn has_file(&self) -> bool {
        let index = self.log.options.split(self.position).0;
        let ready = matches!(&self.next_target, Some(NextTarget::Ready(t)) if t.index == index);
        ready || self.target.as_ref().is_some_and(|t| t.index == index)
    }

    /// When the waiting group, or the confirmed file, must be written.
    pub(super) fn deadline(&self) -> Option<Nanos> {
        let group =
            self.pending_since.map(|since| since.plus(self.group_wait_ns).max(self.retry_at));
        let confirm = self.confirm_due().map(|at| at.max(self.confirm_again_at));
        group.into_iter().chain(confirm).min()
    }

    /// When the confirmed file has waited for long enough; `None` if it says all.
    pub(super) fn confirm_due(&self) -> Option<Nanos> {
        let after_last_group = self.grouped_at.plus(self.last_group_wait_ns);
        self.is_ahead().then(|| self.confirmed_at.plus(self.confirm_wait_ns).min(after_last_group))
    }

    /// True when the confirmed file says less than the archive has.
    fn is_ahead(&self) -> bool {
        self.position != self.confirmed.state().position && self.seq > 0
    }

    /// True when a confirmed file of now would let go of a hot segment.
    pub(super) fn would_free_segment(&self) -> bool {
        let segment = |position| self.log.options.split(position).0;
        segment(self.position) > segment(self.confirmed.state().position)
    }

    /// Says durably what is archived.
    pub(super) fn confirm(&mut self, control: &Control) -> Result<(), Failure> {
        if self.is_ahead() {
            self.confirmed.store(self.log.options.log, self.position, self.seq)?;
            control.set_confirmed(self.log.options.log, self.position);
        }
        Ok(())
    }
}
