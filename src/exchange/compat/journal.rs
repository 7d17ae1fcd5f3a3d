//! The journal and the recorder of 0.3.0: views of those in `open`, without the acts whose deeds that release does not know.

use super::super::event::EventBody;
use super::*;
use crate::day::genesis::Genesis;

/// Sums over the id of a deposit or a withdrawal, and over the whole deed; `None` for other deeds. Genesis has these
/// of earlier days.
pub fn transfer_marks(deed: &Deed) -> Option<[u64; 2]> {
    journal::transfer_marks(&(*deed).into())
}

/// The acts of one day that have a released deed. Each method is that of [`open::Journal`].
pub struct Journal {
    open: open::Journal,
    records: Vec<Record>,
}

impl Journal {
    /// The empty journal of a day. Allocates room for all its acts.
    pub fn of(genesis: &Genesis) -> Journal {
        let records = Vec::with_capacity(genesis.admin.room.acts.into());
        Journal { open: open::Journal::of(genesis), records }
    }

    /// The view of `all`, which is of the same day. O(acts), allocates.
    pub(crate) fn showing(genesis: &Genesis, all: &open::Journal) -> Journal {
        let mut journal = Journal::of(genesis);
        journal.follow(all);
        journal
    }

    /// Adds the records of `all` that are new. Allocates nothing.
    pub(crate) fn follow(&mut self, all: &open::Journal) {
        let new = &all.records()[self.open.records().len()..];
        new.iter().for_each(|record| self.push_open(*record));
    }

    fn push_open(&mut self, record: open::Record) {
        let before = self.open.records().len();
        self.open.push(record);
        self.records
            .extend(self.open.records()[before..].iter().filter_map(open::Record::released));
    }

    fn shown(&self, record: &open::Record) -> Option<&Record> {
        let from = self.records.partition_point(|own| own.acted.number < record.acted.number);
        self.records[from..].iter().find(|own| own.acted == record.acted)
    }

    /// All records, oldest first. Those that [`Record::is_done`] are the changes of the day, in their order.
    pub fn records(&self) -> &[Record] {
        &self.records
    }

    /// The record of the act with this id.
    pub fn by_id(&self, by: Operator, id: u64) -> Option<&Record> {
        self.shown(self.open.by_id(by, id)?)
    }

    /// The requests that can be approved at `now`, oldest first.
    pub fn waiting(&self, now: Nanos) -> impl Iterator<Item = &Record> {
        self.open.waiting(now).filter_map(|request| self.shown(request))
    }

    /// For a transfer whose id is used: whether that was the same deed, and the number of its act.
    pub fn earlier_transfer(&self, deed: &Deed) -> Option<(bool, Seq)> {
        self.open.earlier_transfer(&(*deed).into())
    }

    /// True when a request that waits at `now` is a transfer with the id of `deed`.
    pub fn awaits_id(&self, deed: &Deed, now: Nanos) -> bool {
        self.open.awaits_id(&(*deed).into(), now)
    }

    /// True when one more act fits; `member` as in the act.
    pub fn has_room(&self, member: FirmName, deed: &Deed) -> bool {
        self.open.has_room(member, &(*deed).into())
    }

    /// Adds a record, except one that found the journal full.
    pub fn push(&mut self, record: Record) {
        self.push_open(record.into());
    }
}

/// Puts the events of an act together again, if it has a released deed. It holds nothing between two commands.
#[derive(Default)]
pub struct Recorder(open::Recorder);

impl Recorder {
    /// Takes the next event, of any kind; the record when it is complete.
    pub fn take(&mut self, event: &EventBody) -> Option<Record> {
        self.0.take(event)?.released()
    }
}

impl std::fmt::Display for Deed {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        open::Deed::from(*self).fmt(f)
    }
}
