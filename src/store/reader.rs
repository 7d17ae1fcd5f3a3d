//! Readers of a log: follow it up to the commit mark, or walk what is there.
//!
//! Consumes segments: hot ones, which are mapped, and archived ones, which are read with system calls, when
//! the hot file is gone; hands out records in order. A reader owns nothing that a writer waits for: stopped or killed, it changes
//! nothing for anyone.

use super::pool::Lookup;
use super::record::{Header, KIND_PAD};
use super::segment::{SEGMENT_HEADER_BYTES, Segment, file_name};
use super::waiting::Waiting;
use super::window::Window;
use super::{Control, Copied, Damage, Log, LogIndex, ReadError, Record, StoreError};
use rialto_base::limits::Limits;
use rialto_base::types::{Nanos, Seq};
use std::sync::Arc;
use std::sync::atomic::Ordering;

/// Where a reader stops.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Bound {
    /// At the committed mark.
    Committed,
    /// At the committed mark or at the archived one, whichever comes first.
    Archived,
    /// At this log position.
    Position(u64),
    /// At the first record that is not whole.
    Whole,
}

/// Where a segment's records come from.
enum Source {
    Hot(Arc<Segment>),
    Archived(Window),
}

/// No segment has this number.
const NONE: u64 = u64::MAX;

/// Follows a log. Any number per log, in any process.
pub struct Reader {
    log: Log,
    bound: Bound,
    /// As in the options of `log`: every poll needs it.
    segment_bytes: u64,
    /// Where the mark is, if `bound` is the committed mark.
    committed: Option<(Arc<Control>, LogIndex)>,
    check: bool,
    /// Waits for a thread that looks for a segment just now, instead of ending there.
    waits: bool,
    source: Option<Source>,
    /// Segment that `source` is, `NONE` without one.
    source_index: u64,
    index: u64,
    offset: usize,
    /// Number that the next record must have, 0 = not known.
    expected: u64,
    /// Below this position records are known to be readable: spares a load of the shared mark.
    limit: u64,
    stopped: Option<Damage>,
    opened: u64,
}

#[allow(clippy::should_implement_trait)] // `next` lends from the reader: no Iterator
impl Reader {
    /// See [`Log::reader`].
    pub fn open(log: &Log) -> Result<Reader, StoreError> {
        let bound = if log.control().is_some() { Bound::Committed } else { Bound::Whole };
        Ok(Reader::new(log, bound))
    }

    /// See [`Log::reader_unbounded`].
    pub fn open_unbounded(log: &Log) -> Result<Reader, StoreError> {
        Ok(Reader::new(log, Bound::Whole))
    }

    pub(super) fn new(log: &Log, bound: Bound) -> Reader {
        Reader {
            log: log.clone(),
            bound,
            segment_bytes: log.options.segment_bytes,
            committed: log
                .control
                .clone()
                .filter(|_| bound == Bound::Committed)
                .map(|control| (control, log.options.log)),
            check: true,
            waits: false,
            source: None,
            source_index: NONE,
            index: 0,
            offset: SEGMENT_HEADER_BYTES,
            expected: 1,
            limit: 0,
            stopped: None,
            opened: 0,
        }
    }

    /// Skips checksums: for readers in the writing process, whose memory it is.
    pub fn trusted(mut self) -> Reader {
        self.trust();
        self
    }

    /// From here on as [`Reader::trusted`].
    pub fn trust(&mut self) {
        self.check = false;
    }

    /// The next record, `None` when the reader has caught up with its bound (ask again later).
    /// After an error the reader stays where it is. O(1); no system call or allocation but at a
    /// segment's end, and in archived segments.
    #[inline(always)]
    pub fn next(&mut self) -> Result<Option<Record<'_>>, ReadError> {
        match self.find()? {
            Some(header) => Ok(Some(self.take(header))),
            None => Ok(None),
        }
    }

    /// After [`Reader::next`] has given `None`: true when there is more up to the mark, and another thread looked for a
    /// segment just then. Ask again.
    #[inline]
    pub fn is_held_up(&self) -> bool {
        self.bound != Bound::Whole && self.position() < self.limit
    }

    /// Goes to the next record, if there is one: [`Reader::take`] takes it.
    #[inline(always)]
    pub(super) fn find(&mut self) -> Result<Option<Header>, ReadError> {
        if self.is_caught_up() {
            return Ok(None);
        }
        // Nearly every record: whole, with the expected number, in the segment of the one before.
        if self.source_index == self.index
            && let Some(header) = match &self.source {
                Some(Source::Hot(segment)) => segment.header(self.offset, self.check).ok(),
                Some(Source::Archived(window)) => window.whole(self.offset),
                None => None,
            }
            && header.seq == self.expected
            && header.seq != 0
            && header.kind != KIND_PAD
        {
            return Ok(Some(header));
        }
        // Not returned as it is: the result of the short way would then pass through memory too.
        let Some(header) = self.find_anywhere()? else { return Ok(None) };
        Ok(Some(header))
    }

    /// True when the reader has reached its bound, so that [`Reader::next`] would give `None`. Reads no record.
    #[inline(always)]
    pub fn is_caught_up(&mut self) -> bool {
        let position = self.position();
        if position < self.limit {
            return false;
        }
        self.limit = match &self.committed {
            Some((control, log)) => control.committed_position(*log),
            None => self.bound(),
        };
        if position >= self.limit {
            return true;
        }
        if let Some(Source::Archived(window)) = &mut self.source {
            // It holds more than could be read when it was filled: that may have changed.
            window.forget();
        }
        false
    }

    /// Bytes from here to the bound, as of the last look at it. Reads nothing.
    #[inline(always)]
    pub fn waiting_bytes(&self) -> u64 {
        self.limit.saturating_sub(self.position())
    }

    /// The next records that are in memory already: up to the bound, and within one segment or one piece of a file. O(1).
    #[inline]
    pub fn waiting(&self) -> Waiting<'_> {
        let most = usize::try_from(self.waiting_bytes()).unwrap_or(usize::MAX);
        let bytes = match &self.source {
            _ if self.source_index != self.index => &[],
            // Without a bound, a writer may be at work anywhere behind this place.
            Some(Source::Hot(_)) if self.bound == Bound::Whole => &[],
            Some(Source::Hot(segment)) => {
                let offset = self.offset.min(segment.bytes);
                segment.published(offset, most.min(segment.bytes - offset))
            }
            Some(Source::Archived(window)) => window.rest(self.offset),
            None => &[][..],
        };
        let bytes = &bytes[..most.min(bytes.len())];
        Waiting { bytes, end: self.position() + bytes.len() as u64 }
    }

    /// [`Reader::find`] in all cases: other segments, pads, damage.
    #[inline(never)]
    fn find_anywhere(&mut self) -> Result<Option<Header>, ReadError> {
        loop {
            let position = self.position();
            if self.is_caught_up() {
                return Ok(None);
            }
            if self.source_index != self.index && !self.enter()? {
                return Ok(None);
            }
            let found = match &mut self.source {
                Some(Source::Hot(segment)) => segment.header(self.offset, self.check),
                Some(Source::Archived(window)) => window.header(self.offset).map_err(Box::new)?,
                None => unreachable!("entered just above"),
            };
            match found.and_then(|header| self.check_sequence(header)) {
                Ok(header) if header.kind != KIND_PAD => return Ok(Some(header)),
                Ok(_pad) => self.enter_next(),
                // Exactly full: the writer left no pad.
                Err(Damage::Absent) if self.offset as u64 == self.log.options.segment_bytes => {
                    self.enter_next();
                }
                Err(why) => return self.stop(position, why).map(|()| None),
            }
        }
    }

    /// The record that [`Reader::find`] has just found; the next one comes behind it.
    #[inline(always)]
    pub(super) fn take(&mut self, header: Header) -> Record<'_> {
        let position = self.position();
        let offset = self.offset;
        // Cannot wrap: the record lies within its segment.
        self.offset = offset.wrapping_add(header.stride());
        self.expected = header.seq + 1;
        let payload = match &self.source {
            Some(Source::Hot(segment)) => segment.payload(offset, &header),
            Some(Source::Archived(window)) => window.payload(offset, &header),
            None => unreachable!("the header was read from it"),
        };
        Record {
            seq: Seq(header.seq),
            time: Nanos(header.time),
            term: header.term,
            kind: header.kind,
            flags: header.flags,
            payload,
            position,
        }
    }

    #[inline]
    fn check_sequence(&self, header: Header) -> Result<Header, Damage> {
        let ok = self.expected == 0 || header.seq == self.expected;
        if ok && header.seq != 0 { Ok(header) } else { Err(Damage::Sequence) }
    }

    /// End of what may be read now.
    #[cold]
    #[inline(never)]
    fn bound(&self) -> u64 {
        let log = self.log.options.log;
        match (self.bound, &self.log.control) {
            (Bound::Committed, Some(control)) => control.committed_position(log),
            (Bound::Archived, Some(control)) => {
                control.committed_position(log).min(control.archived(log).position)
            }
            (Bound::Position(end), _) => end,
            _ => u64::MAX,
        }
    }

    fn enter_next(&mut self) {
        self.index += 1;
        self.offset = SEGMENT_HEADER_BYTES;
    }

    /// Gets hold of the segment that the reader stands in; false = not now, or the end.
    #[cold]
    fn enter(&mut self) -> Result<bool, ReadError> {
        let lookup = match &self.log.pool {
            Some(pool) if self.waits => pool.get(self.index),
            Some(pool) => pool.try_get(self.index),
            None => Lookup::Absent,
        };
        let source = match lookup {
            Lookup::Found(segment) => Source::Hot(segment),
            Lookup::Busy => return Ok(false),
            Lookup::Absent => match open(&self.log, self.index).map_err(Box::new)? {
                Some(source) => {
                    self.opened += 1;
                    source
                }
                None if self.must_exist() && self.log.copied != Copied::Yes => {
                    let options = &self.log.options;
                    let dir = options.archive.as_ref().or(options.hot.as_ref());
                    let name = file_name(options.log, self.index);
                    let path = dir.map(|d| d.join(&name)).unwrap_or_else(|| name.into());
                    return Err(Box::new(StoreError::Missing { path }).into());
                }
                None => {
                    self.stopped = None;
                    return Ok(false);
                }
            },
        };
        (self.source, self.source_index) = (Some(source), self.index);
        Ok(true)
    }

    /// True when something at the reader's position was promised.
    fn must_exist(&self) -> bool {
        let promised = match self.bound {
            Bound::Committed | Bound::Archived | Bound::Position(_) => self.limit,
            Bound::Whole => self.log.confirmed.load(Ordering::Acquire),
        };
        self.position() < self.log.options.normal(promised)
    }

    /// True when the log ends here, where nothing was published, because the day was copied while it was
    /// written. Cold: reads what comes behind.
    fn is_end_of_copy(&mut self) -> Result<bool, ReadError> {
        let Some(Source::Archived(window)) = &mut self.source else { return Ok(false) };
        match self.log.copied {
            Copied::No => Ok(false),
            Copied::Yes => Ok(true),
            Copied::Perhaps => {
                let options = &self.log.options;
                let later = self.index + 1;
                let next = options.archive.as_ref().map(|dir| Window::open(dir, options, later));
                let next = next.transpose().map_err(Box::new)?.flatten();
                let goes_on = match next {
                    Some(mut next) => next.header(SEGMENT_HEADER_BYTES).map_err(Box::new)?.is_ok(),
                    None => false,
                };
                Ok(!goes_on && window.is_blank_from(self.offset).map_err(Box::new)?)
            }
        }
    }

    /// A record that is not whole: an error where it was promised, else the end.
    #[cold]
    fn stop(&mut self, position: u64, why: Damage) -> Result<(), ReadError> {
        if self.must_exist() && !(why == Damage::Absent && self.is_end_of_copy()?) {
            return Err(ReadError::Damaged { position, why });
        }
        if self.stopped.is_none() && self.log.copied == Copied::Perhaps && self.must_exist() {
            tracing::warn!(
                "the {} log ends at position {position}, but its disk had confirmed more records. \
                 Either the day was copied while the venue was running, or the disk has lost \
                 records",
                self.log.options.log.name()
            );
        }
        self.stopped = Some(why);
        Ok(())
    }

    /// The limits of its log.
    pub fn limits(&self) -> &Limits {
        self.log.limits()
    }

    /// Number of the next record to read; 0 = not known.
    pub fn next_seq(&self) -> Seq {
        Seq(self.expected)
    }

    /// Log position of the next record to read.
    #[inline]
    pub fn position(&self) -> u64 {
        // Cannot wrap: index and offset come from a position, and go on only where there are records.
        self.index.wrapping_mul(self.segment_bytes).wrapping_add(self.offset as u64)
    }

    /// Goes to `position`, the start of a record (`Record::position`, `Appended::position`), or the
    /// end of the log (`Mark::position`); 0 = first record. Any other place is found out by
    /// [`Reader::next`] as damage.
    pub fn seek(&mut self, position: u64) {
        let (index, offset) = self.log.options.split(self.log.options.normal(position));
        self.index = index;
        self.offset = offset;
        self.expected = if index == 0 && offset == SEGMENT_HEADER_BYTES { 1 } else { 0 };
        self.stopped = None;
    }

    /// Goes to `position`, where record `seq` starts: should another one start there,
    /// [`Reader::next`] calls that damage.
    pub fn seek_record(&mut self, position: u64, seq: Seq) {
        self.seek(position);
        self.expected = seq.0;
    }

    /// Goes to record `seq` (at least 1), or to the end when `seq` is the one after the last; false,
    /// and back where it was, when the log has not got there yet. Cold: looks into segments to find the
    /// right one, then walks it.
    pub fn seek_seq(&mut self, seq: Seq) -> Result<bool, ReadError> {
        let origin = (self.index, self.offset, self.expected);
        let found = self.seek_near(seq).map(|next| next == seq);
        if !matches!(found, Ok(true)) {
            (self.index, self.offset, self.expected) = origin;
        }
        found
    }

    /// The same, but stays at the end of a log that has not got there; returns the number of the next
    /// record. An error leaves the reader anywhere.
    pub(super) fn seek_near(&mut self, seq: Seq) -> Result<Seq, ReadError> {
        self.with_waits(|reader| reader.search(seq))
    }

    /// Another reader, at the last segment whose first record `is_before`, or at the first segment; and the number of that record.
    /// `None` if the log is empty. Reads O(log segments) records.
    pub(super) fn at_segment(
        &self,
        is_before: impl Fn(&Record<'_>) -> bool,
    ) -> Result<Option<(Reader, Seq)>, ReadError> {
        let mut reader = Reader::new(&self.log, self.bound);
        let first = reader.with_waits(|reader| {
            reader.search_segment(is_before)?;
            reader.find()
        })?;
        Ok(first.map(|header| (reader, Seq(header.seq))))
    }

    /// Runs a search. Without waiting, a segment that another thread looks for would pass for the log's end.
    fn with_waits<T>(&mut self, search: impl FnOnce(&mut Reader) -> T) -> T {
        self.waits = true;
        let found = search(self);
        self.waits = false;
        found
    }

    fn search_segment(&mut self, is_before: impl Fn(&Record<'_>) -> bool) -> Result<(), ReadError> {
        // The first record of segment `low` is before; that of `high` is not, or does not exist.
        let (mut low, mut high) = (0, self.segments().map_err(Box::new)?);
        while low + 1 < high {
            let middle = low + (high - low) / 2;
            self.seek(middle * self.log.options.segment_bytes);
            match self.find()? {
                Some(header) if is_before(&self.take(header)) => low = middle,
                _ => high = middle,
            }
        }
        self.seek(low * self.log.options.segment_bytes);
        Ok(())
    }

    fn search(&mut self, seq: Seq) -> Result<Seq, ReadError> {
        self.search_segment(|record| record.seq <= seq)?;
        loop {
            match self.find()? {
                Some(header) if header.seq < seq.0 => _ = self.take(header),
                Some(header) => {
                    self.expected = header.seq;
                    return Ok(Seq(header.seq));
                }
                None => return Ok(Seq(self.expected)),
            }
        }
    }

    /// Number behind the last segment that may hold records.
    fn segments(&self) -> Result<u64, StoreError> {
        let options = &self.log.options;
        if self.bound != Bound::Whole {
            return Ok(options.split(self.bound()).0 + 1);
        }
        let mut last = 0;
        for dir in [&options.hot, &options.archive].into_iter().flatten() {
            last = last.max(
                super::segment::list(&*options.storage, dir, options.log)?
                    .last()
                    .map_or(0, |i| i + 1),
            );
        }
        Ok(last)
    }

    /// Segments that this reader opened for itself, instead of sharing the writer's mappings.
    pub fn maps(&self) -> u64 {
        self.opened
    }

    /// True if its last record came from the disk. Otherwise it may keep a segment of the hot tier from being used again.
    pub fn is_in_archive(&self) -> bool {
        matches!(self.source, Some(Source::Archived(_)))
    }

    /// Why the last `None` of an unbounded reader: `None` = no further segment.
    pub(super) fn stopped(&self) -> Option<Damage> {
        self.stopped
    }
}

/// Opens segment `index`: the hot file, or the archived one.
fn open(log: &Log, index: u64) -> Result<Option<Source>, StoreError> {
    let options = &log.options;
    if let Some(dir) = &options.hot
        && let Some(segment) = Segment::open(dir, options, index, false)?
    {
        return Ok(Some(Source::Hot(Arc::new(segment))));
    }
    let Some(dir) = &options.archive else { return Ok(None) };
    Ok(Window::open(dir, options, index)?.map(Source::Archived))
}
