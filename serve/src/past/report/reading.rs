//! A day's event log as batches of finished rows, for whoever writes them somewhere.
//!
//! A reading always begins with the day's first event, because it has to know the open orders. It saves nothing: a writer
//! stores [`Batch::through`] together with the rows, and leaves out what it has after a restart. Must not know any database.

use super::maker::Maker;
use super::rows::Batch;
use crate::live::events::{self, Entry, Item};
use crate::live::records::{load::Load, ratios::Ratios};
use rialto_base::types::{Nanos, Seq};
use rialto_exchange::genesis::{Genesis, Register, StoredGenesis};
use rialto_exchange::roster::Roster;
use rialto_replay::replay::{ReplayError, stored_genesis};
use rialto_replay::tracker::NotOpen;
use rialto_store::{Follower, ReadError, Start, UpTo};
use std::ops::Range;
use std::path::Path;

/// Events of a batch at most: some 10 MB of rows.
const EVENTS: u64 = if cfg!(test) { 100 } else { 1 << 15 };

/// Why a day cannot be read.
#[derive(Debug, thiserror::Error)]
pub enum ReadingError {
    /// The event log cannot be read.
    #[error(transparent)]
    Read(#[from] ReadError),
    /// The day's Genesis cannot be read.
    #[error(transparent)]
    Genesis(#[from] ReplayError),
    /// The events make no sense.
    #[error(transparent)]
    NotOpen(#[from] NotOpen),
    /// Events that were read or stored are lost with the exchange's memory. Their rows have to be removed.
    #[error("events from number {0} on are lost: the day is read again")]
    Lost(u64),
    /// The day's directory went while it was read.
    #[error("the directory of the day is gone")]
    Gone,
    /// The day has only just begun.
    #[error("the day's first event is not on the disk yet")]
    NotArchived,
}

/// See the module's head.
pub struct Reading {
    follower: Follower,
    first: StoredGenesis,
    maker: Maker,
    stored: Seq,
    through: Seq,
    /// Time of the first event.
    began: Option<Nanos>,
    time: Nanos,
    /// The last batch has reached the end of what the log had.
    waits: bool,
    has_ended: bool,
}

impl Reading {
    /// Of the day of this name in the exchange's directory `data`. `stored`: the `through` of the last batch that the
    /// caller has; 0 = none.
    pub fn begin(data: &Path, day: &str, stored: Seq) -> Result<Reading, ReadingError> {
        let mut follower = events::follower(data, UpTo::Archived, Start::Day(day.into()));
        match events::next(&mut follower)? {
            Some(Item::Begins { day: begun, .. }) if begun == day => {}
            None if data.join(day).is_dir() => return Err(ReadingError::NotArchived),
            _ => return Err(ReadingError::Gone),
        }
        let first = stored_genesis(follower.day().ok_or(ReadingError::Gone)?)?;
        let (maker, through, time) = (Maker::new(day, &first), Seq(0), Nanos(0));
        let (waits, has_ended) = (false, false);
        Ok(Reading { follower, first, maker, stored, through, began: None, time, waits, has_ended })
    }

    /// What the day began with.
    pub fn genesis(&self) -> &Genesis {
        self.first.genesis()
    }

    /// The names that the day began with, and their history.
    pub fn register(&self) -> &Register {
        &self.genesis().register
    }

    /// The day's names after the last batch.
    pub fn roster(&self) -> &Roster {
        self.maker.roster()
    }

    /// The busiest second up to the last batch.
    pub fn load(&self) -> &Load {
        &self.maker.load
    }

    /// Orders and transactions up to the last batch.
    pub fn ratios(&self) -> &Ratios {
        &self.maker.ratios
    }

    /// From the time of the first event to that of the last one that was read.
    pub fn times(&self) -> Range<Nanos> {
        self.began.unwrap_or(self.time)..self.time
    }

    /// Events that the log has now; of a log that cannot be looked at, those that were read. Cost: lists a directory.
    pub fn events(&self) -> u64 {
        self.through.0 + self.follower.lag().map_or(0, |lag| lag.records)
    }

    /// Says that the caller has the rows through a later event now. A batch ends exactly there, unless it was read already.
    pub fn skip_through(&mut self, stored: Seq) {
        self.stored = stored;
    }

    /// True when the last batch was returned.
    pub fn has_ended(&self) -> bool {
        self.has_ended
    }

    /// The next rows. `None`: the day has ended, or all that it has so far was read, and it is time for a pause. After an
    /// error the reading is of no use.
    pub fn next(&mut self) -> Result<Option<Batch>, ReadingError> {
        if std::mem::take(&mut self.waits) || self.has_ended {
            return Ok(None);
        }
        let (before, is_stored) = (self.through, self.through < self.stored);
        let last = (before.0 + EVENTS).min(if is_stored { self.stored.0 } else { u64::MAX });
        while self.through.0 < last && !self.has_ended {
            match events::next(&mut self.follower)? {
                Some(Item::Event(Entry { seq, time, event })) => {
                    // Kinds that this release does not know change no balance.
                    if let Some(event) = &event {
                        self.maker.take(seq, time, event)?;
                    }
                    (self.through, self.time) = (seq, time);
                    self.began.get_or_insert(time);
                }
                Some(Item::Ends) if is_stored => {
                    return Err(ReadingError::Lost(self.through.0 + 1));
                }
                Some(Item::Ends) => {
                    self.maker.end();
                    self.has_ended = true;
                }
                Some(Item::Lost(from)) => return Err(ReadingError::Lost(from.0)),
                Some(Item::Begins { .. } | Item::Gone(_)) => return Err(ReadingError::Gone),
                None if self.through == before => return Ok(None),
                None => {
                    self.waits = true;
                    break;
                }
            }
        }
        let mut batch = std::mem::take(&mut self.maker.finished);
        batch.orders.sort_by_cached_key(|order| order.of.created_seq);
        Ok(Some(Batch {
            through: self.through,
            time: self.time,
            is_stored,
            is_last: self.has_ended,
            ..batch
        }))
    }

    /// Open orders, and acts that are still canceling, as they are after the last batch: at first all, then those that have
    /// changed since the last call. Each comes again in a batch when it is finished.
    pub fn unfinished(&mut self) -> Batch {
        Batch { through: self.through, time: self.time, ..self.maker.unfinished() }
    }
}
