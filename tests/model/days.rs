//! A node's command logs: its days, with a number for each command.
//!
//! It does what `cluster/log.rs` and `cluster/fetch` do with records. Like them it goes by places, and never looks at what a
//! command says. So two histories that get mixed stay mixed, and the checks find them.

use rialto_base::types::Seq;
use rialto_node::cluster::{DayState, Place};
use std::hash::{Hash, Hasher};

/// One day. Its Genesis is command 1.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Day {
    /// Its last command, and whether more can follow.
    pub end: Place,
    /// Where the day before it ended.
    previous: Place,
    /// What the commands say. That of Genesis is the id of the log.
    pub commands: Vec<u32>,
}

/// The node has found that the cluster's history does not include its log.
pub struct Foreign;

/// All days of a node, the oldest first.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Days {
    pub all: Vec<Day>,
    /// Commands of an open day that survive a power cut. Its Genesis always does, and so does all of a day that is closed.
    archived: u64,
    /// The newest day has the file `quiet`.
    pub is_quiet: bool,
}

/// Adds a place to a hash.
pub fn hash_place(place: &Place, hasher: &mut impl Hasher) {
    (place.day, place.log, place.seq.0, place.state as u8).hash(hasher);
}

impl Hash for Days {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        for day in &self.all {
            hash_place(&day.end, hasher);
            day.commands.hash(hasher);
        }
        (self.all.len(), self.archived, self.is_quiet).hash(hasher);
    }
}

impl Days {
    /// The end of the newest day.
    pub fn place(&self) -> Place {
        self.all.last().map_or(NO_DAY, |day| day.end)
    }

    /// How much of the log survives a power cut.
    pub fn archived(&self) -> Place {
        let place = self.place();
        if place.is_open() { Place { seq: Seq(self.archived.max(1)), ..place } } else { place }
    }

    /// The archiver catches up.
    pub fn archive(&mut self) {
        self.archived = self.place().seq.0;
    }

    /// A power cut takes all that is not archived.
    pub fn lose_memory(&mut self) {
        let archived = self.archived();
        if let Some(day) = self.all.last_mut() {
            day.end = archived;
            day.commands.truncate(archived.seq.0 as usize);
        }
    }

    /// What command `seq` of `day` says, if the log has it.
    pub fn command(&self, day: u32, seq: Seq) -> Option<u32> {
        let day = self.all.iter().find(|known| known.end.day == day)?;
        day.commands.get(seq.0 as usize - 1).copied()
    }

    /// Appends the command that ends at `end`, if it is the next one.
    pub fn append(&mut self, end: Place, content: u32) {
        let is_next = |day: &&mut Day| {
            day.end.is_open() && Place { seq: Seq(day.end.seq.0 + 1), ..day.end } == end
        };
        if let Some(day) = self.all.last_mut().filter(is_next) {
            day.end = end;
            day.commands.push(content);
        }
    }

    /// Begins the day whose Genesis ends at `end`, if it is the next one.
    pub fn begin(&mut self, previous: Place, end: Place) {
        if !self.place().is_open() && self.place().key() == previous.key() {
            self.all.push(Day { end, previous, commands: vec![end.log] });
            (self.archived, self.is_quiet) = (0, false);
        }
    }

    /// Ends the open day, or gives it up, if its log ends at `end`.
    pub fn close(&mut self, end: Place) {
        let ends_there =
            |day: &&mut Day| day.end.is_open() && Place { state: end.state, ..day.end } == end;
        if let Some(day) = self.all.last_mut().filter(ends_there).filter(|_| !end.is_open()) {
            (day.end, self.archived) = (end, 0);
        }
    }

    /// One round of fetching from `source`: the rest of the open day, or the next day. A node without any day takes the newest
    /// one. It gets the older ones too, which stand for what that day's Genesis has of them.
    pub fn fetch(&mut self, source: &Days) -> Result<(), Foreign> {
        let asked = self.place();
        let same = source.all.iter().find(|day| day.end.day == asked.day);
        let next = source.all.iter().find(|day| day.end.day > asked.day);
        match (same, next) {
            (Some(day), _) if day.end.contradicts(&asked) => return Err(Foreign),
            (Some(day), _) if asked.is_open() => {
                for (seq, content) in (1..).zip(&day.commands) {
                    self.append(Place { seq: Seq(seq), ..asked }, *content);
                }
                self.close(day.end);
            }
            (_, Some(_)) if asked.day == 0 => self.all.clone_from(&source.all),
            (_, Some(day)) if !asked.is_open() && day.previous.key() == asked.key() => {
                self.all.push(day.clone());
                (self.archived, self.is_quiet) = (0, false);
            }
            // The cluster went from an earlier day straight to a later one.
            (_, Some(day)) if (1..asked.day).contains(&day.previous.day) => return Err(Foreign),
            _ => {}
        }
        Ok(())
    }
}

/// The place of a node without any day.
pub const NO_DAY: Place = Place { day: 0, log: 0, seq: Seq(0), state: DayState::Ended };
