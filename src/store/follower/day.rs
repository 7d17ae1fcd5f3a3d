//! One day as a follower has it open.
//!
//! Consumes the day's directory; says how much of a log may be told now, and by what: the marks of the exchange
//! that serves the day, or else the archive.

use super::UpTo;
use crate::reader::Bound;
use crate::record::Header;
use crate::{
    Bookmark, Control, DayView, Log, LogIndex, Mark, ReadError, Reader, Record, Storage,
    StoreError, confirmed,
};
use rialto_base::planted::{self, Bug};
use rialto_base::types::Seq;
use std::path::PathBuf;
use std::sync::Arc;

/// What is to be opened, and what of it was told.
#[derive(Clone)]
pub struct Wanted {
    pub dir: PathBuf,
    pub log: LogIndex,
    pub up_to: UpTo,
    /// Last record that was told.
    pub told: Seq,
    /// Log position behind it, when it is known.
    pub place: Option<u64>,
    /// It was told that the day begins.
    pub begun: bool,
}

/// What is to be told beside records.
pub enum Told {
    Begins { next: Seq },
    Lost { from: Seq },
}

/// What can be said of the end of a log.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum End {
    /// The marks in the control page say it.
    Marked,
    /// Nobody writes the day, and it is not over: the archive ends here.
    Now(Mark),
    /// Nothing will come any more.
    ForGood(Mark),
}

/// A day that is followed.
pub struct FollowedDay {
    wanted: Wanted,
    name: String,
    view: DayView,
    reader: Reader,
    end: End,
    storage: Arc<dyn Storage>,
    idle: usize,
}

impl FollowedDay {
    /// Opens it. `is_over`: whether nothing will be written into it any more.
    pub fn open(
        storage: &Arc<dyn Storage>,
        wanted: Wanted,
        is_over: impl Fn() -> Result<bool, StoreError>,
    ) -> Result<FollowedDay, ReadError> {
        let open = || DayView::open_in(storage.clone(), &wanted.dir).map_err(Box::new);
        let (view, end) = loop {
            let over = is_over().map_err(Box::new)?;
            let view = open()?;
            if !over && is_marked(&view, &**storage) {
                break (view, End::Marked);
            }
            let end = archive_end(&**storage, view.log(wanted.log), &wanted, over)?;
            if over {
                break (view, End::ForGood(end));
            }
            // Unless somebody has begun to write meanwhile: then it may hold what is not committed.
            if !is_marked(&open()?, &**storage) && !is_over().map_err(Box::new)? {
                break (view, End::Now(end));
            }
        };
        let log = view.log(wanted.log);
        let mut reader = match (end, wanted.up_to) {
            (End::Marked, UpTo::Committed) => Reader::new(log, Bound::Committed),
            (End::Marked, UpTo::Archived) => Reader::new(log, Bound::Archived),
            (End::Now(end) | End::ForGood(end), _) => {
                Reader::new(&log.archive_alone(), Bound::Position(end.position))
            }
        };
        match wanted.place {
            Some(place) => reader.seek_record(place, Seq(wanted.told.0 + 1)),
            None if wanted.told > Seq(0) => _ = reader.seek_near(Seq(wanted.told.0 + 1))?,
            None => {}
        }
        let name = wanted.dir.file_name().map(|name| name.to_string_lossy().into_owned());
        let storage = storage.clone();
        let name = name.unwrap_or_default();
        Ok(FollowedDay { wanted, name, view, reader, end, storage, idle: 0 })
    }

    /// To open it once more.
    pub fn wanted(&self) -> Wanted {
        let next = self.reader.next_seq();
        let place = (next.0 == self.wanted.told.0 + 1).then(|| self.reader.position());
        Wanted { place, ..self.wanted.clone() }
    }

    /// The day's directory, open.
    pub fn view(&self) -> &DayView {
        &self.view
    }

    /// Where it stands.
    pub fn bookmark(&self) -> Bookmark {
        let log_id = self.view.log(self.wanted.log).options().log_id;
        Bookmark { day: self.name.clone(), log_id, seq: self.wanted.told }
    }

    /// True when its Genesis is there as a whole: an event says so, or that nothing comes any more.
    pub fn has_begun(&self) -> Result<bool, ReadError> {
        let events = self.view.log(LogIndex::Event);
        Ok(match self.end {
            End::Marked => self.mark(LogIndex::Event).seq > Seq(0),
            End::Now(_) => Reader::new(&events.archive_alone(), Bound::Whole).find()?.is_some(),
            End::ForGood(_) => true,
        })
    }

    /// What is to be told before the next record; what is returned counts as told.
    pub fn news(&mut self) -> Option<Told> {
        let Wanted { told, begun, .. } = &mut self.wanted;
        if !*begun {
            *begun = true;
            return Some(Told::Begins { next: Seq(told.0 + 1) });
        }
        match self.end {
            End::ForGood(end) if end.seq < *told && !planted::is(Bug::LossNotTold) => {
                *told = end.seq;
                Some(Told::Lost { from: Seq(end.seq.0 + 1) })
            }
            _ => None,
        }
    }

    /// Goes to the next record that was not told, if it is there.
    #[inline]
    pub fn find(&mut self) -> Result<Option<Header>, ReadError> {
        loop {
            match self.reader.find()? {
                // Told before the memory was lost, and made again byte for byte.
                Some(header) if header.seq <= self.wanted.told.0 => _ = self.reader.take(header),
                found => return Ok(found),
            }
        }
    }

    /// The record that [`FollowedDay::find`] has just found.
    #[inline]
    pub fn take(&mut self, header: Header) -> Record<'_> {
        self.wanted.told = Seq(header.seq);
        self.idle = 0;
        self.reader.take(header)
    }

    /// See [`Follower::skip`](super::Follower::skip).
    pub fn skip(&mut self, is_before: impl Fn(&Record<'_>) -> bool) -> Result<(), ReadError> {
        if let Some((reader, first)) = self.reader.at_segment(is_before)?
            && first > self.wanted.told
        {
            (self.reader, self.wanted.told) = (reader, Seq(first.0 - 1));
        }
        Ok(())
    }

    /// True when nothing will come any more.
    pub fn is_over(&self) -> bool {
        matches!(self.end, End::ForGood(_))
    }

    /// True while somebody writes it: then its files are those that are open.
    pub fn is_served(&mut self) -> bool {
        let is_due = super::is_look_due(&mut self.idle, self.storage.limits());
        let pid = self.view.control().map_or(0, |page| page.writer_pid());
        self.end == End::Marked && self.storage.is_alive(pid) && !is_due
    }

    /// See [`Follower::is_caught_up`](super::Follower::is_caught_up).
    #[inline]
    pub fn is_caught_up(&mut self) -> bool {
        self.end == End::Marked && self.wanted.begun && self.reader.is_caught_up()
    }

    /// See [`Follower::is_at_mark`](super::Follower::is_at_mark).
    pub fn is_at_mark(&self) -> bool {
        let committed = self.view.control().map(|page| page.committed(self.wanted.log).seq);
        self.end == End::Marked && committed == Some(self.wanted.told)
    }

    /// See [`Follower::published`](super::Follower::published).
    #[inline]
    pub fn published(&self) -> Option<Seq> {
        self.view.control().filter(|_| self.end == End::Marked)?.published()
    }

    /// Records that could be told now.
    pub fn left(&self) -> u64 {
        let last = match self.end {
            End::Marked => self.mark(self.wanted.log).seq,
            End::Now(end) | End::ForGood(end) => end.seq,
        };
        last.0.saturating_sub(self.wanted.told.0)
    }

    fn mark(&self, log: LogIndex) -> Mark {
        let Some(page) = self.view.control() else { return Mark::default() };
        let committed = page.committed(log);
        match self.wanted.up_to {
            UpTo::Committed => committed,
            UpTo::Archived if page.archived(log).seq < committed.seq => page.archived(log),
            UpTo::Archived => committed,
        }
    }
}

/// True when the day's marks count: the machine has not lost its memory since they were set.
fn is_marked(view: &DayView, storage: &dyn Storage) -> bool {
    view.control().is_some_and(|page: &Arc<Control>| page.boot() == storage.boot())
}

/// Last record of the archive that may be told. A day that is over has everything there; in one that goes on
/// the disk is sure of what the confirmed file says.
fn archive_end(
    storage: &dyn Storage,
    log: &Log,
    wanted: &Wanted,
    over: bool,
) -> Result<Mark, ReadError> {
    let said = confirmed::read(storage, &wanted.dir, wanted.log).map_err(Box::new)?;
    let said = said.filter(|said| said.seq > 0);
    if let (Some(said), UpTo::Archived, false) = (&said, wanted.up_to, over) {
        return Ok(Mark { seq: Seq(said.seq), position: said.position });
    }
    let mut reader = Reader::new(&log.archive_alone(), Bound::Whole);
    if let Some(said) = said {
        reader.seek_record(said.position, Seq(said.seq + 1));
    }
    while let Some(header) = reader.find()? {
        reader.take(header);
    }
    Ok(Mark { seq: Seq(reader.next_seq().0 - 1), position: reader.position() })
}
