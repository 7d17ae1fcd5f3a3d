//! What start finds in the logs, and what it does about a torn tail.
//!
//! Consumes the segments of hot tier and archive, the confirmed file and the control page of an
//! earlier run; produces the place where the writer continues, with nothing but zeros behind it.
//! Rules: `store.md`, Recovery; [`cases`] decides by them. Runs in the writing process, before any writer is open.

mod cases;

use super::confirmed::ConfirmedFile;
use super::packed::make_plain;
use super::preparer::AHEAD;
use super::segment::{SEGMENT_HEADER_BYTES, Segment, file_name, is_zero, list, sync_dir};
use super::target::{clear_marks, vouched};
use super::window::Window;
use super::{Damage, Log, LogOptions, Mark, OpenMode, ReadError, Reader, Storage, StoreError};
use cases::{End, Hot, Source, Start, Tail};
use rialto_base::planted::{self, Bug};
use rialto_base::types::{Nanos, Seq};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

/// What recovery found.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Recovered {
    /// Number of the next record to write.
    pub next_seq: Seq,
    /// Log position behind the last record.
    pub position: u64,
    /// Log position from which on records were read; those before were vouched for.
    pub read_from: u64,
    /// Records found.
    pub records: u64,
    /// Time of the last record, 0 = none.
    pub last_time: Nanos,
    /// Term of the last record.
    pub last_term: u32,
    /// What was cut off.
    pub cut: Option<Cut>,
    /// True when the hot tier was gone and the log continues from the archive.
    pub from_archive: bool,
}

/// A torn tail that was cut.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Cut {
    /// Log position of the first bad record.
    pub at: u64,
    /// Its file.
    pub path: PathBuf,
    /// What was wrong; `Absent` = bytes of a record that was never published.
    pub why: Damage,
}

/// A record from which on recovery reads: it is known to be whole, and nothing before it is wanted.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Place {
    /// Its number.
    pub seq: Seq,
    /// Its start, log position.
    pub position: u64,
}

impl Place {
    /// The whole log.
    pub const START: Place = Place { seq: Seq(1), position: 0 };
}

/// What a walk over the records found.
struct Walk {
    /// Where it began.
    from: u64,
    next_seq: u64,
    position: u64,
    time: u64,
    term: u32,
    why: Option<Damage>,
}

/// See [`Log::recover`] and [`Log::recover_from`].
pub(super) fn recover(log: &Log, wanted: Place) -> Result<Recovered, StoreError> {
    let options = &*log.options;
    let hot = options.hot.as_deref().expect("a log opened for writing");
    if let Some(dir) = &options.archive {
        let indices = list(&*options.storage, dir, options.log)?;
        log.confirmed.fetch_max(vouched(dir, options, &indices)?, Ordering::AcqRel);
    }
    let trust = if log.hot_doubtful { Hot::Doubtful } else { Hot::Trusted };
    let from = match cases::start(trust, wanted.position < log.confirmed()) {
        Start::AtSnapshot => wanted,
        Start::AtFirst => Place::START,
    };
    segments_before(options, options.split(from.position).0)?;
    let walk = match trust {
        Hot::Doubtful if options.archive.is_some() => longer_walk(log, hot, from)?,
        Hot::Doubtful | Hot::Trusted => walk(log, from)?,
    };
    assert!(walk.next_seq >= from.seq.0, "a walk only goes forward");

    let end = End {
        has_snapshot_record: wanted == Place::START || walk.next_seq > wanted.seq.0,
        later_segment: later_segment(log, options.split(walk.position).0)?,
        is_damaged: walk.why.is_some_and(|why| why != Damage::Absent),
        is_behind_written: is_behind_all_written(log, walk.position),
    };
    let from_archive = list(&*options.storage, hot, options.log)?.is_empty() && walk.next_seq > 1;
    let cut = match cases::tail(end) {
        Tail::LacksSnapshotRecord => return Err(damaged(log, &walk, wanted.position)),
        Tail::BeforeSegment(index) => {
            return Err(damaged(log, &walk, index * options.segment_bytes));
        }
        tail @ (Tail::OneRecord | Tail::Torn) => clear_tail(log, hot, &walk, tail)?,
    };
    confirm(log, &walk, from_archive)?;
    Ok(Recovered {
        next_seq: Seq(walk.next_seq),
        position: walk.position,
        read_from: walk.from,
        records: walk.next_seq - 1,
        last_time: Nanos(walk.time),
        last_term: walk.term,
        cut,
        from_archive,
    })
}

/// Zeroes both tiers behind `walk`. `None` if they had nothing there.
fn clear_tail(log: &Log, hot: &Path, walk: &Walk, tail: Tail) -> Result<Option<Cut>, StoreError> {
    let options = &*log.options;
    assert!(!is_below_confirmed(log, walk.position), "a confirmed record is never cut");
    let (index, offset) = options.split(walk.position);
    let mut had_bytes = false;
    if let Some(dir) = &options.archive {
        had_bytes |= clear_archive(dir, options, index, offset, Marks::Keep)?;
    }
    had_bytes |= clear_hot(hot, options, index, offset, tail == Tail::OneRecord)?;
    let why = walk.why.unwrap_or(Damage::Absent);
    let cut = || Cut { at: walk.position, path: place(options, index), why };
    Ok((had_bytes || why != Damage::Absent).then(cut))
}

fn is_below_confirmed(log: &Log, position: u64) -> bool {
    log.confirmed() > 0 && position < log.options.normal(log.confirmed())
}

/// See [`Log::cut`].
pub(super) fn cut(
    log: &Log,
    mut recovered: Recovered,
    position: u64,
    next_seq: Seq,
) -> Result<Recovered, StoreError> {
    let options = &log.options;
    let position = options.normal(position);
    if position >= recovered.position {
        return Ok(recovered);
    }
    let hot = options.hot.as_deref().expect("a log opened for writing");
    let mark = Mark { seq: Seq(next_seq.0.saturating_sub(1)), position };
    // First take back what is said about the tail, then the tail from its end on, and that where it is read
    // last: a crash between leaves a log that recovery accepts.
    lower_confirmed(log, mark)?;
    let (index, offset) = options.split(position);
    unlink_behind(hot, options, index)?;
    if let Some(dir) = &options.archive {
        // A power cut that brought a later segment back would bring its marks back, too: they vouch for what is
        // cleared now.
        sync_dir(&*options.storage, dir)?;
        clear_archive(dir, options, index, offset, Marks::Clear)?;
    }
    clear_hot(hot, options, index, offset, false)?;
    recovered.records -= recovered.next_seq.0.saturating_sub(next_seq.0).min(recovered.records);
    recovered.next_seq = next_seq;
    recovered.position = position;
    Ok(recovered)
}

/// Unlinks all segments behind `index`, the last one first. The hot tier may lack the first of them: were the
/// archive cut before it, the rest would be records behind the log's end.
fn unlink_behind(hot: &Path, options: &LogOptions, index: u64) -> Result<(), StoreError> {
    let storage = &*options.storage;
    let mut found = Vec::new();
    for dir in [Some(hot), options.archive.as_deref()].into_iter().flatten() {
        let later = list(storage, dir, options.log)?.into_iter().filter(|&i| i > index);
        found.extend(later.map(|later| (later, dir.join(file_name(options.log, later)))));
    }
    found.sort();
    found.into_iter().rev().try_for_each(|(_, path)| unlink(storage, &path))
}

/// Reads every record from there on, checksums, numbers and terms.
fn walk(log: &Log, from: Place) -> Result<Walk, StoreError> {
    let mut reader = Reader::open_unbounded(log)?;
    reader.seek_record(from.position, from.seq);
    let mut walk = Walk {
        from: from.position,
        next_seq: from.seq.0,
        position: 0,
        time: 0,
        term: 0,
        why: None,
    };
    loop {
        let position = reader.position();
        let found = match reader.next() {
            Ok(Some(record)) if record.term < walk.term => Err(Damage::Term),
            Ok(Some(record)) => {
                walk.next_seq = record.seq.0 + 1;
                walk.time = record.time.0;
                walk.term = record.term;
                continue;
            }
            Ok(None) => Ok(()),
            Err(ReadError::Damaged { why, .. }) => Err(why),
            Err(ReadError::Open(error)) => return Err(*error),
        };
        // A term that went back was read and has to be given back; else the reader stands still.
        let went_back = found == Err(Damage::Term);
        walk.position = log.options.normal(if went_back { position } else { reader.position() });
        walk.why = found.err().or(reader.stopped());
        if is_below_confirmed(log, walk.position) {
            return Err(damaged(log, &walk, log.confirmed()));
        }
        return Ok(walk);
    }
}

fn damaged(log: &Log, walk: &Walk, confirmed: u64) -> StoreError {
    let (index, offset) = log.options.split(walk.position);
    StoreError::Damaged {
        path: place(&log.options, index),
        offset: offset as u64,
        position: walk.position,
        confirmed,
        why: walk.why.unwrap_or(Damage::Absent),
    }
}

/// The file that holds segment `index`, as far as there is one.
fn place(options: &LogOptions, index: u64) -> PathBuf {
    let name = file_name(options.log, index);
    let mut dirs = [&options.hot, &options.archive].into_iter().flatten().map(|d| d.join(&name));
    dirs.find(|p| options.storage.exists(p)).unwrap_or_else(|| name.into())
}

/// Walks with the doubtful hot tier and without it, and removes the hot segments unless they have more.
fn longer_walk(log: &Log, hot: &Path, from: Place) -> Result<Walk, StoreError> {
    let (with_hot, archived) = (walk(log, from), walk(&log.archive_alone(), from));
    let end = |walk: &Result<Walk, _>| walk.as_ref().ok().map(|walk| walk.position);
    if cases::source(end(&with_hot), end(&archived)) == Source::WithHot {
        return with_hot;
    }
    for index in list(&*log.options.storage, hot, log.options.log)?.into_iter().rev() {
        unlink(&*log.options.storage, &hot.join(file_name(log.options.log, index)))?;
    }
    archived
}

/// Segments before `end` are not read, but they have to be there: replay and readers want them.
fn segments_before(options: &LogOptions, end: u64) -> Result<(), StoreError> {
    let mut found = Vec::new();
    for dir in [&options.hot, &options.archive].into_iter().flatten() {
        found.extend(list(&*options.storage, dir, options.log)?);
    }
    match (0..end).find(|index| !found.contains(index)) {
        None => Ok(()),
        Some(index) => {
            let dir = options.archive.as_ref().or(options.hot.as_ref());
            let name = file_name(options.log, index);
            let path = dir.map(|d| d.join(&name)).unwrap_or_else(|| name.into());
            Err(StoreError::Missing { path })
        }
    }
}

/// A segment behind `index` that begins with a good record. The archiver begins a segment when the one before it is synced
/// whole, and the writer when it has filled it.
fn later_segment(log: &Log, index: u64) -> Result<Option<u64>, StoreError> {
    let options = &log.options;
    let begun = |later| -> Result<bool, StoreError> {
        // Pages of a hot tier on a disk came back from a power cut in any order: they say nothing.
        if let Some(dir) = options.hot.as_ref().filter(|_| !log.hot_doubtful)
            && let Some(segment) = Segment::open(dir, options, later, false)?
            && segment.header(SEGMENT_HEADER_BYTES, true).is_ok()
        {
            return Ok(true);
        }
        let Some(dir) = &options.archive else { return Ok(false) };
        let Some(mut window) = Window::open(dir, options, later)? else { return Ok(false) };
        Ok(window.header(SEGMENT_HEADER_BYTES)?.is_ok())
    };
    for dir in [&options.hot, &options.archive].into_iter().flatten() {
        for later in list(&*options.storage, dir, options.log)?.into_iter().filter(|&i| i > index) {
            if begun(later)? {
                return Ok(Some(later));
            }
        }
    }
    Ok(None)
}

/// True when the memory has lasted since a writer set its mark, and that mark is not behind `position`. The writer then
/// has begun one record there at most.
fn is_behind_all_written(log: &Log, position: u64) -> bool {
    let Some(control) = log.control.as_ref().filter(|_| !log.hot_doubtful) else { return false };
    (1..=position).contains(&control.written(log.options.log).position)
}

/// Zeroes the hot tier from there on; true when something was not zero.
///
/// `at_last_record`: no more than one record was begun there. Then the work does not depend on the size of a segment: only
/// the room of that record is looked at, and the prepared segments stay for the next writer.
fn clear_hot(
    hot: &Path,
    options: &LogOptions,
    index: u64,
    offset: usize,
    at_last_record: bool,
) -> Result<bool, StoreError> {
    let storage = &*options.storage;
    let indices = list(storage, hot, options.log)?;
    let (kept, bytes) = match at_last_record && indices.contains(&index) {
        true => (index + AHEAD, options.record_bytes_max()),
        false => (index, usize::MAX),
    };
    for later in indices.into_iter().rev().filter(|&i| i > kept) {
        unlink(storage, &hot.join(file_name(options.log, later)))?;
    }
    match Segment::open(hot, options, index, true)? {
        // SAFETY: no writer is open in this process, the data directory's lock keeps others out, and
        // readers stop at the committed mark, which is not behind this place.
        Some(segment) => Ok(unsafe { segment.clear_from(offset, bytes) }),
        None => Ok(false),
    }
}

/// Whether the group marks of a segment hold when its tail is cleared.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Marks {
    Keep,
    Clear,
}

/// Zeroes the archive from there on, durably; true when something was not zero.
fn clear_archive(
    dir: &Path,
    options: &LogOptions,
    index: u64,
    offset: usize,
    marks: Marks,
) -> Result<bool, StoreError> {
    let storage = &*options.storage;
    let later: Vec<u64> =
        list(storage, dir, options.log)?.into_iter().filter(|&i| i > index).collect();
    for &later in later.iter().rev() {
        unlink(storage, &dir.join(file_name(options.log, later)))?;
    }
    if !later.is_empty() {
        sync_dir(storage, dir)?;
    }
    let path = dir.join(file_name(options.log, index));
    let exists = storage.exists(&path);
    // The log can end with the pad of the segment before, whose last group may be in the page cache only. The file behind
    // it may exist all the same: the archiver makes it ahead.
    if let Some(before) = index.checked_sub(1).map(|at| dir.join(file_name(options.log, at)))
        && (!exists || offset <= SEGMENT_HEADER_BYTES)
        && storage.exists(&before)
    {
        let synced = storage.open(&before, OpenMode::Write).and_then(|file| file.sync_data());
        synced.map_err(|e| StoreError::io("sync", &before, e))?;
    }
    if !exists {
        return Ok(false);
    }
    make_plain(storage, &path)?;
    let file =
        storage.open(&path, OpenMode::Write).map_err(|e| StoreError::io("open", &path, e))?;
    if marks == Marks::Clear {
        clear_marks(&*file, options).map_err(|e| StoreError::io("clear", &path, e))?;
    }
    let mut cleared = false;
    let mut block = [0u8; 64 << 10];
    let zeros = [0u8; 64 << 10];
    for Range { start: mut at, end } in file.written_parts(offset as u64..options.segment_bytes) {
        while at < end {
            let rest = (end - at).min(block.len() as u64) as usize;
            let len = file
                .read_at(&mut block[..rest], at)
                .map_err(|e| StoreError::io("read", &path, e))?;
            if len == 0 {
                break;
            }
            if !is_zero(&block[..len]) && !planted::is(Bug::TailNotCleared) {
                cleared = true;
                file.write_all_at(&zeros[..len], at)
                    .map_err(|e| StoreError::io("clear", &path, e))?;
            }
            at += len as u64;
        }
    }
    // Also when nothing was cleared: the records before may be in the page cache only.
    file.sync_data().map_err(|e| StoreError::io("sync", &path, e))?;
    Ok(cleared)
}

fn unlink(storage: &dyn Storage, path: &Path) -> Result<(), StoreError> {
    storage.unlink(path).map_err(|e| StoreError::io("unlink", path, e))
}

/// Sets archived and confirmed marks to what the archive holds for sure.
fn confirm(log: &Log, walk: &Walk, from_archive: bool) -> Result<(), StoreError> {
    let Some(control) = &log.control else { return Ok(()) };
    // A page of an earlier boot may say more than the logs hold.
    let end = Mark { seq: Seq(walk.next_seq - 1), position: walk.position };
    control.lower_committed(log.options.log, end);
    let Some(dir) = &log.options.archive else { return Ok(()) };
    let mut file = ConfirmedFile::open(&*log.options.storage, dir, log.options.log)?;
    if from_archive && walk.position > file.state().position {
        // All that was read came from the archive, and `clear_archive` has just synced its last
        // file. The one before it was synced before the last was begun.
        file.store(log.options.log, walk.position, walk.next_seq - 1)?;
        log.confirmed.store(walk.position, Ordering::Release);
    } else {
        // Hot segments go by it.
        file.sync()?;
    }
    let state = *file.state();
    let mark = Mark { seq: Seq(state.seq), position: state.position };
    control.set_archived(log.options.log, mark);
    control.set_confirmed(log.options.log, state.position);
    Ok(())
}

fn lower_confirmed(log: &Log, mark: Mark) -> Result<(), StoreError> {
    let lowered: &AtomicU64 = &log.confirmed;
    lowered.fetch_min(mark.position, Ordering::AcqRel);
    let Some(control) = &log.control else { return Ok(()) };
    control.lower_committed(log.options.log, mark);
    let Some(dir) = &log.options.archive else { return Ok(()) };
    let mut file = ConfirmedFile::open(&*log.options.storage, dir, log.options.log)?;
    if file.state().position > mark.position {
        file.store(log.options.log, mark.position, mark.seq.0)?;
    }
    let state = *file.state();
    control.set_archived(log.options.log, Mark { seq: Seq(state.seq), position: state.position });
    control.set_confirmed(log.options.log, state.position);
    Ok(())
}

/// Segment `index` for the archiver: shared, or opened anew. What is to be archived is hot.
pub(super) fn source(log: &Log, index: u64) -> Result<Option<Arc<Segment>>, StoreError> {
    if let Some(pool) = &log.pool
        && let super::pool::Lookup::Found(segment) = pool.try_get(index)
    {
        return Ok(Some(segment));
    }
    let Some(dir) = &log.options.hot else { return Ok(None) };
    Ok(Segment::open(dir, &log.options, index, false)?.map(Arc::new))
}
