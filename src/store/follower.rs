//! The reader for programs beside the exchange: one log, day after day.
//!
//! Consumes a data directory that an exchange writes, wrote or will write; hands out each record once and
//! in order, across restarts, day changes, new incarnations, and segments that move from memory to disk, and
//! says when a day begins, when it is over, and which records were lost with the machine's memory. Looks at the
//! day's files again whenever nobody writes them, so it needs no word from the exchange, which knows
//! nothing of it. Must not know what a record means.

mod day;

use super::day::is_day;
use super::ended::{find_day, first_day, newest_days};
use super::{Bookmark, DayView, LogIndex, ReadError, Record, Storage, StoreError};
use day::{FollowedDay, Told, Wanted};
use rialto_base::limits::{Limit, Limits};
use rialto_base::types::Seq;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

/// How far a follower reads while a day is served.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum UpTo {
    /// As far as others may see: for screens and feeds. At level `memory` some of it may be lost with the
    /// machine's memory.
    Committed,
    /// As far as the disk has it, some ms later: for databases and files.
    Archived,
}

/// Where a follower begins.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Start {
    /// With the first day that is there.
    Oldest,
    /// With the newest day that is there when it finds one. Its disk may be mounted later.
    Newest,
    /// With the day of this name, or the first one behind it.
    Day(String),
    /// Behind a record that was taken.
    Behind(Bookmark),
}

/// What a follower tells.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Followed<'a> {
    /// A day is there, and [`Follower::day`] has its Genesis. Told again behind a bookmark.
    Begins {
        /// Name of the day's directory.
        day: &'a str,
        /// Number of the next record: 1, or more behind a bookmark.
        next: Seq,
    },
    /// The next record.
    Record(Record<'a>),
    /// This record and all behind it, which were told, are lost: the day ends before them. Whoever has
    /// anything of them takes it back.
    Lost {
        /// The first one that is lost.
        from: Seq,
    },
    /// All of the day was told. Told again behind a bookmark at the day's end.
    Ends {
        /// Name of the day's directory.
        day: &'a str,
    },
    /// The day that was followed is not there any more, or another one has its name: what came behind the
    /// bookmark cannot be told.
    Gone {
        /// Name of the day's directory.
        day: &'a str,
    },
}

/// What a follower has not told yet.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Lag {
    /// Records of the day it stands in.
    pub records: u64,
    /// Days behind that one.
    pub days: usize,
}

/// Follows a log. See the module's head.
pub struct Follower {
    storage: Arc<dyn Storage>,
    data: PathBuf,
    /// Follows one day only.
    alone: bool,
    /// Begins with the newest day.
    newest: bool,
    log: LogIndex,
    up_to: UpTo,
    /// Name of the day that is followed, or was last. The next one is the first behind it; that of this very
    /// name while `with`.
    name: Option<String>,
    with: bool,
    /// While `with`, where that day is entered; else where the last one ended.
    bookmark: Option<Bookmark>,
    day: Option<FollowedDay>,
    /// Looks for a next day that was not there.
    waited: usize,
}

/// What became of the attempt to enter the next day.
enum Entry {
    Entered,
    NotThere,
    Gone,
}

impl Follower {
    /// Follows `log` of the days in the data directory `data`. Opens nothing yet: the directory may be made
    /// later.
    pub fn new(
        storage: Arc<dyn Storage>,
        data: &Path,
        log: LogIndex,
        up_to: UpTo,
        start: Start,
    ) -> Follower {
        let newest = start == Start::Newest;
        let (name, bookmark) = match start {
            Start::Oldest | Start::Newest => (None, None),
            Start::Day(day) => (Some(day), None),
            Start::Behind(mark) => (Some(mark.day.clone()), Some(mark)),
        };
        let data = data.to_path_buf();
        Follower {
            storage,
            data,
            alone: false,
            newest,
            log,
            up_to,
            name,
            with: true,
            bookmark,
            day: None,
            waited: 0,
        }
    }

    /// Follows `log` of the one day whose directory is `dir`, wherever it lies and whatever its name.
    pub fn of_day(storage: Arc<dyn Storage>, dir: &Path, log: LogIndex, up_to: UpTo) -> Follower {
        let data = dir.parent().unwrap_or(Path::new("/"));
        let name = dir.file_name().map(|name| name.to_string_lossy().into_owned());
        let start = Start::Day(name.unwrap_or_default());
        Follower { alone: true, ..Follower::new(storage, data, log, up_to, start) }
    }

    /// Follows `log` of the day whose directory is `dir`, and of those behind it; of that day alone when its
    /// directory has another name than a day's.
    pub fn since_day(
        storage: Arc<dyn Storage>,
        dir: &Path,
        log: LogIndex,
        up_to: UpTo,
    ) -> Follower {
        let follower = Follower::of_day(storage, dir, log, up_to);
        Follower { alone: !is_day(follower.name()), ..follower }
    }

    /// What comes next; `None` = nothing now, ask again later. After an error it stays where it is. O(1) while a
    /// day is served; at the end of what is there of a day that nobody writes it looks at its files again.
    #[allow(clippy::should_implement_trait)] // it lends
    pub fn next(&mut self) -> Result<Option<Followed<'_>>, ReadError> {
        let mut looked = false;
        loop {
            let Some(day) = &mut self.day else {
                match self.enter()? {
                    Entry::Entered => continue,
                    Entry::NotThere => return Ok(None),
                    Entry::Gone => return Ok(Some(Followed::Gone { day: self.name() })),
                }
            };
            match day.news() {
                Some(Told::Begins { next }) => {
                    return Ok(Some(Followed::Begins { day: self.name(), next }));
                }
                Some(Told::Lost { from }) => return Ok(Some(Followed::Lost { from })),
                None => {}
            }
            match day.find() {
                Ok(Some(header)) => {
                    let day = self.day.as_mut().expect("it was there above");
                    return Ok(Some(Followed::Record(day.take(header))));
                }
                Ok(None) if day.is_over() => {
                    self.bookmark = Some(day.bookmark());
                    self.day = None;
                    return Ok(Some(Followed::Ends { day: self.name() }));
                }
                Ok(None) if looked || day.is_served() => return Ok(None),
                Err(error) if looked => return Err(error),
                // What it has open may be of a life that is over.
                Ok(None) | Err(_) => {
                    looked = true;
                    self.look_again()?;
                }
            }
        }
    }

    /// Goes ahead in the day that has begun, to the last segment whose first record `is_before`. The records that it passes count as
    /// told. `is_before` must not be true for a record after one for which it is false. Reads O(log segments) records. After an error
    /// it stays where it is.
    pub fn skip(&mut self, is_before: impl Fn(&Record<'_>) -> bool) -> Result<(), ReadError> {
        self.day.as_mut().map_or(Ok(()), |day| day.skip(is_before))
    }

    /// The day it stands in, to read its Genesis from; `None` before the first and between two days.
    pub fn day(&self) -> Option<&DayView> {
        self.day.as_ref().map(FollowedDay::view)
    }

    /// True when it has told all that the exchange has committed. The mark of the event log moves behind whole commands, so
    /// the last command was told whole. False where no marks are left: an archive may end within a command, and the rest
    /// comes with the exchange's next start.
    pub fn is_at_mark(&self) -> bool {
        self.day.as_ref().is_some_and(FollowedDay::is_at_mark)
    }

    /// True when the exchange's marks show no further record. Makes no system call, so it does not see that the exchange has
    /// died or the day has ended: call [`Follower::next`] now and then all the same.
    #[inline]
    pub fn is_caught_up(&mut self) -> bool {
        self.day.as_mut().is_some_and(FollowedDay::is_caught_up)
    }

    /// The event up to which the venue's feed has left. A program that tells members of later events is ahead of the public.
    /// `None`: there is nothing to wait for, because the day is read from its archive, or its writer sends no feed. No
    /// system call.
    #[inline]
    pub fn published(&self) -> Option<Seq> {
        self.day.as_ref()?.published()
    }

    /// Sleeps while [`Follower::published`] is `seen`, for `limit` at most. False, at once, if nobody would end the sleep earlier.
    pub fn await_published(&self, seen: Seq, limit: Duration) -> bool {
        let page = self.day().and_then(DayView::control);
        page.is_some_and(|page| page.await_published(seen, limit))
    }

    /// Looks at the day's files again, unless an exchange still writes them. [`Follower::next`] does so by itself. A program that
    /// waits for [`Follower::published`] does not call that, and the day may have ended without this mark.
    pub fn refresh(&mut self) -> Result<(), ReadError> {
        let is_stale = self.day.as_mut().is_some_and(|day| !day.is_served());
        if is_stale { self.look_again() } else { Ok(()) }
    }

    /// Where it stands: a follower that starts behind it tells what was not told. `None` before the first
    /// day.
    pub fn bookmark(&self) -> Option<Bookmark> {
        self.day.as_ref().map(FollowedDay::bookmark).or_else(|| self.bookmark.clone())
    }

    /// How far it is behind. Cost: lists the data directory.
    pub fn lag(&self) -> Result<Lag, StoreError> {
        let mut lag = Lag { records: self.day.as_ref().map_or(0, FollowedDay::left), days: 0 };
        let (mut last, mut with) = (self.name.clone(), self.with);
        while !self.alone
            && let Some(next) = first_day(&*self.storage, &self.data, last.as_deref(), with)?
        {
            lag.days += 1;
            (last, with) = (Some(next.date), false);
        }
        Ok(lag)
    }

    fn name(&self) -> &str {
        self.name.as_deref().unwrap_or_default()
    }

    /// Opens the next day, if there is one.
    fn enter(&mut self) -> Result<Entry, ReadError> {
        let storage = &*self.storage;
        let next = || match &self.name {
            None if self.newest => newest_days(storage, &self.data).map(|(newest, _)| newest),
            name => first_day(storage, &self.data, name.as_deref(), self.with),
        };
        let marked = self.bookmark.as_ref().filter(|_| self.with);
        let found = match (marked, &self.name) {
            (_, Some(name)) if self.alone => {
                if self.with {
                    find_day(storage, &self.data.join(name))
                } else {
                    Ok(None)
                }
            }
            (Some(mark), _) => find_day(storage, &self.data.join(&mark.day)),
            (None, _) => next(),
        };
        let wanted = |name: &str| Wanted {
            dir: self.data.join(name),
            log: self.log,
            up_to: self.up_to,
            told: marked.map_or(Seq(0), |mark| mark.seq),
            place: None,
            begun: false,
        };
        let day = match found.map_err(Box::new)? {
            Some(found) => self.open(wanted(&found.date))?,
            // Without any day the disk may not be there yet.
            None if marked.is_some() && next().map_err(Box::new)?.is_some() => {
                self.bookmark = None;
                return Ok(Entry::Gone);
            }
            None => {
                if is_look_due(&mut self.waited, self.storage.limits()) && self.is_replaced()? {
                    // The one that has its name is the next.
                    (self.bookmark, self.with) = (None, true);
                    return Ok(Entry::Gone);
                }
                return Ok(Entry::NotThere);
            }
        };
        if marked.is_some_and(|mark| mark.log_id != day.bookmark().log_id) {
            self.bookmark = None;
            return Ok(Entry::Gone);
        }
        if !day.has_begun()? {
            return Ok(Entry::NotThere);
        }
        self.name = Some(day.bookmark().day);
        self.with = false;
        self.day = Some(day);
        Ok(Entry::Entered)
    }

    /// True when the day that ended was removed, or another one has its name, and the exchange has days: one that began
    /// anew may never come to a later date.
    fn is_replaced(&self) -> Result<bool, ReadError> {
        let Some(mark) = self.bookmark.as_ref().filter(|_| !self.with && !self.alone) else {
            return Ok(false);
        };
        let (storage, dir) = (&*self.storage, self.data.join(&mark.day));
        if find_day(storage, &dir).map_err(Box::new)?.is_none() {
            // Without any day the disk may be away.
            return Ok(first_day(storage, &self.data, None, true).map_err(Box::new)?.is_some());
        }
        let view = DayView::open_in(self.storage.clone(), &dir).map_err(Box::new)?;
        Ok(view.log(self.log).options().log_id != mark.log_id)
    }

    fn open(&self, wanted: Wanted) -> Result<FollowedDay, ReadError> {
        let (storage, dir) = (&*self.storage, wanted.dir.clone());
        let name = dir.file_name().and_then(|name| name.to_str()).map(str::to_string);
        let is_over = || -> Result<bool, StoreError> {
            let ended = find_day(storage, &dir)?.is_some_and(|day| day.ended.is_some());
            let next = || first_day(storage, &self.data, name.as_deref(), false);
            Ok(ended || !self.alone && next()?.is_some())
        };
        FollowedDay::open(&self.storage, wanted, is_over)
    }

    /// Opens the files of its day anew; without a day when they are gone.
    fn look_again(&mut self) -> Result<(), ReadError> {
        let Some(day) = &self.day else { return Ok(()) };
        let mark = day.bookmark();
        let wanted = day.wanted();
        if find_day(&*self.storage, &wanted.dir).map_err(Box::new)?.is_some() {
            let again = self.open(wanted)?;
            if again.bookmark().log_id == mark.log_id {
                self.day = Some(again);
                return Ok(());
            }
        }
        (self.day, self.bookmark, self.with) = (None, Some(mark), true);
        Ok(())
    }
}

/// Counts an idle look in `looks`. True after each [`Limit::FollowerLooks`] of them.
fn is_look_due(looks: &mut usize, limits: &Limits) -> bool {
    *looks = if limits.is_reached(Limit::FollowerLooks, *looks + 1) { 0 } else { *looks + 1 };
    *looks == 0
}
