//! A node's command log, as Raft and fetching both write it: committed commands only, each one once, in order.
//!
//! While the node has no open day, the records of the next Genesis are kept in memory. Must not know the network.

use super::entry::{Entry, NewDay, Stamp};
use super::place::{DayState, Place};
use rialto_base::planted::{self, Bug};
use rialto_base::types::Seq;
use rialto_path::sequencer::inbound::Inbound;
use rialto_store::{Control, LogIndex};
use std::sync::Arc;

/// See the module's head.
pub(super) struct DayLog {
    /// The end of the log.
    pub place: Place,
    /// The day of this process, once it is assembled.
    pub open: Option<(Inbound, Arc<Control>)>,
    /// The day that this process must write and assemble next. `place` includes it.
    pub new_day: Option<NewDay>,
    /// The place that the next entry needs, if the log is shorter.
    pub wanted: Place,
    /// True if the cluster's history does not include this log.
    pub is_foreign: bool,
    /// True while the next entry opens a day whose Genesis the node has only in part.
    pub lacks_genesis: bool,
    /// True if the engine has halted. Its day must stay open until it has fetched the void.
    pub is_halted: bool,
    /// The end of the log when the process started.
    first: Place,
    /// Records of Genesis that wait for their [`Entry::Open`].
    genesis: Vec<(Stamp, Vec<u8>)>,
}

impl DayLog {
    pub fn new(place: Place) -> DayLog {
        let genesis = Vec::new();
        DayLog {
            place,
            open: None,
            new_day: None,
            wanted: place,
            is_foreign: false,
            lacks_genesis: false,
            is_halted: false,
            first: place,
            genesis,
        }
    }

    /// How much of the log survives the end of this process.
    pub fn written(&self) -> Place {
        if self.new_day.is_some() { self.first } else { self.place }
    }

    /// How much of the log survives a power cut.
    pub fn archived(&self) -> Place {
        let Some((_, control)) = &self.open else { return self.first };
        Place { seq: control.archived(LogIndex::Command).seq, state: DayState::Open, ..self.place }
    }

    /// True if the log has the commands up to `place`; with `on_disk`, so that they survive a power cut.
    pub fn keeps(&self, place: &Place, on_disk: bool) -> bool {
        self.written().keeps(place, on_disk.then(|| self.archived()))
    }

    /// True if this process can take the next day. A process has one day at most.
    pub fn takes_day(&self) -> bool {
        self.open.is_none() && !self.place.is_open()
    }

    /// True if this process can take more commands of its day.
    pub fn takes_commands(&self) -> bool {
        self.open.is_some() && self.place.is_open()
    }

    /// The next day begins.
    pub fn begin(&mut self, day: NewDay) {
        assert!(self.takes_day(), "rule 5: a day begins after the end of the one before it");
        self.place = day.head.place(day.head.genesis);
        (self.new_day, self.lacks_genesis) = (Some(day), false);
    }

    /// Appends the next command of the open day, as committed; false if the log has no room. O(1).
    pub fn append(&mut self, stamp: &Stamp, payload: &[u8]) -> bool {
        let Some((inbound, _)) = &mut self.open else { return false };
        let Stamp { time, term, kind, flags } = *stamp;
        let appended = inbound.append_committed((kind, flags), time, term, payload);
        let Ok(seq) = appended else { return false };
        assert!(
            self.place.is_open() && seq.0 == self.place.seq.0 + 1,
            "rules 2 and 5: a command follows the last one"
        );
        self.place.seq = seq;
        true
    }

    /// Ends the open day, if its log ends at `end`.
    pub fn close(&mut self, end: &Place) {
        let waits = self.is_halted && end.state == DayState::Ended;
        if self.takes_commands() && !waits && *end == (Place { state: end.state, ..self.place }) {
            self.place = *end;
        }
    }

    /// Applies a committed entry of `term`. False: not now, because the log is full or lacks earlier commands. What
    /// the log has already is passed over, so an entry can be applied any number of times.
    pub fn apply(&mut self, entry: &Entry<'_>, term: u64) -> bool {
        if let Entry::Genesis(batch) = entry {
            if batch.head.after.seq == Seq(0) {
                self.genesis.clear();
            }
            // After a snapshot the next record can be that of a later attempt to begin the day.
            let (next, first) =
                (Seq(self.genesis.len() as u64 + 1), self.genesis.first().map(|r| r.0));
            let follows = |(seq, stamp, _): &(Seq, Stamp, _)| {
                *seq == next && first.is_none_or(|f| f == *stamp)
            };
            let records = batch.commands(term).filter(follows);
            self.genesis.extend(records.map(|(_, stamp, payload)| (stamp, payload.to_vec())));
        }
        let Some(end) = entry.place() else { return true };
        if self.place.contradicts(&end) {
            self.is_foreign = true;
            return false;
        }
        let twice = planted::is(Bug::EntryTwice) && self.place == end;
        match entry {
            Entry::Commands(batch) if self.takes_commands() && self.place.day == end.day => {
                let has = if twice { batch.head.after.seq } else { self.place.seq };
                if batch.head.after.seq <= has {
                    let mut new = batch.commands(term).filter(|(seq, ..)| *seq > has);
                    return new.all(|(_, stamp, payload)| self.append(&stamp, payload));
                }
            }
            Entry::Open(head) => {
                let follows = self.takes_day() && head.follows(&self.place);
                let is_whole = self.genesis.len() as u64 == head.genesis.0;
                self.lacks_genesis = follows && !is_whole;
                if follows && is_whole {
                    let records = std::mem::take(&mut self.genesis);
                    self.begin(NewDay { head: *head, records });
                } else if self.place.reaches(&end) {
                    self.genesis = Vec::new();
                }
            }
            Entry::Close(end) => self.close(end),
            _ => {}
        }
        self.wanted = end;
        self.place.reaches(&end)
    }
}
