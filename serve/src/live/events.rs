//! The exchange's event log as owned values, for every service that reads it.
//!
//! Consumes a [`Follower`]; produces decoded events, and notices about days and lost events. This is the only module that
//! matches on what a follower returns, so a new kind of notice is translated here. Must not know what an event means.

use rialto_base::types::{Nanos, Seq};
use rialto_exchange::event::Event;
use rialto_store::{Followed, Follower, LogIndex, ReadError, Start, UpTo, files};
use std::path::Path;

/// One record of the event log.
#[derive(Clone, Copy, Debug)]
pub struct Entry {
    /// Its number in the day.
    pub seq: Seq,
    /// Time of its command.
    pub time: Nanos,
    /// `None` = of a kind that this release does not know.
    pub event: Option<Event>,
}

/// What comes next in the log. [`Followed`] has the details of each case.
#[derive(Debug)]
pub enum Item {
    /// A day begins, or continues after a bookmark.
    Begins {
        /// Name of the day's directory.
        day: String,
        /// Number of the next event.
        next: Seq,
    },
    /// The next event.
    Event(Entry),
    /// The event of this number and all later ones were read, and are lost now.
    Lost(Seq),
    /// The day was read to its end.
    Ends,
    /// The directory of the day of this name was removed or replaced.
    Gone(String),
}

/// A follower of the event log in the exchange's data directory. Opens nothing yet.
pub fn follower(data: &Path, up_to: UpTo, start: Start) -> Follower {
    Follower::new(files(), data, LogIndex::Event, up_to, start)
}

/// The next item; `None` = nothing now. After an error the follower stays where it is. Allocates only for names of days.
pub fn next(follower: &mut Follower) -> Result<Option<Item>, ReadError> {
    Ok(follower.next()?.map(|followed| match followed {
        Followed::Begins { day, next } => Item::Begins { day: day.into(), next },
        Followed::Record(record) => {
            let event = Event::decode(record.kind, record.payload);
            Item::Event(Entry { seq: record.seq, time: record.time, event })
        }
        Followed::Lost { from } => Item::Lost(from),
        Followed::Ends { .. } => Item::Ends,
        Followed::Gone { day } => Item::Gone(day.into()),
    }))
}
