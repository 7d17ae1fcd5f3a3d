//! The journal and the recorder of 0.3.0: views of the open ones, without the acts whose deeds that release does not know.

use super::deed::Deed;
use super::record::Record;
use crate::act::{self as open, FirmName, Operator};
use crate::day::genesis::Genesis;
use crate::event::EventBody;
use crate::{Exchange, Naive};
use rialto_base::types::*;
use std::sync::OnceLock;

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
    fn showing(genesis: &Genesis, all: &open::Journal) -> Journal {
        let mut journal = Journal::of(genesis);
        journal.follow(all);
        journal
    }

    /// Adds the records of `all` that are new. Allocates nothing.
    fn follow(&mut self, all: &open::Journal) {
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

/// Where an [`Exchange`] keeps the answer of [`Exchange::journal`]. It stays empty in a venue, which never calls that.
#[derive(Default)]
pub(crate) struct JournalView(OnceLock<Journal>);

impl JournalView {
    /// Adds the new records of `all`, if somebody has asked for the view. Allocates nothing.
    pub(crate) fn follow(&mut self, all: &open::Journal) {
        if let Some(journal) = self.0.get_mut() {
            journal.follow(all);
        }
    }
}

impl Exchange {
    /// The day's acts that have a released deed; [`Exchange::acts`] has all. The first call is O(acts), and allocates.
    pub fn journal(&self) -> &Journal {
        self.journal_view.0.get_or_init(|| Journal::showing(self.genesis(), self.acts()))
    }
}

/// Where a [`Naive`] keeps the answer of [`Naive::records`] until its next act.
#[derive(Clone, Default, Debug)]
pub(crate) struct RecordsView(OnceLock<Vec<Record>>);

impl Naive {
    /// Those of [`Naive::acts`] that have a released deed.
    pub fn records(&self) -> &[Record] {
        let released = || self.acts().iter().filter_map(open::Record::released).collect();
        self.records_view.0.get_or_init(released)
    }

    /// Those of [`Naive::waiting`] that have a released deed.
    pub fn requests(&self, now: Nanos) -> impl Iterator<Item = &Record> {
        let waiting = Vec::from_iter(self.waiting(now).map(|request| request.acted));
        self.records().iter().filter(move |record| waiting.contains(&record.acted))
    }

    /// [`Naive::lifting_deeds`] as released deeds.
    pub fn remedies(&self) -> Vec<Deed> {
        self.lifting_deeds().iter().filter_map(open::Deed::released).collect()
    }
}
