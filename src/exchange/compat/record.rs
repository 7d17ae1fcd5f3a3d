//! The closed `Record` of 0.3.0, and the two released fields that hold it.
//!
//! `Genesis` and `Closing` have no open types, so the product reaches those fields through the methods here. Until they get
//! such types, only a deed of 0.3.0 can outlast its day.

use super::deed::Deed;
use crate::act::{self, Why};
use crate::day::closing::Lasting;
use crate::day::genesis::Administration;
use crate::event::Acted;

/// One act and what became of it, with a deed of 0.3.0. [`open::Record`](act::Record) can have any deed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Record {
    /// Who, when, and the outcome.
    pub acted: Acted,
    /// What was asked for. An approval or a refusal by the second person has the deed of its request.
    pub deed: Deed,
    /// The reason. A second person who gives none has that of the request.
    pub why: Why,
}

impl Record {
    /// Bytes in Genesis and in a snapshot.
    pub const SIZE: usize = act::Record::SIZE;

    /// A deed that the configuration asks for: done, by nobody.
    pub fn configured(deed: Deed) -> Record {
        let act::Record { acted, why, .. } = act::Record::configured(deed.into());
        Record { acted, deed, why }
    }

    /// True for a record of [`Record::configured`].
    pub fn is_configured(&self) -> bool {
        act::Record::from(*self).is_configured()
    }

    /// True when the deed took effect with this record.
    pub fn is_done(&self) -> bool {
        act::Record::from(*self).is_done()
    }

    /// [`Acted`], deed and reason, one after the other.
    pub fn bytes(&self) -> [u8; Record::SIZE] {
        act::Record::from(*self).bytes()
    }

    /// Reads [`Record::bytes`]; `None` when they have no deed of 0.3.0.
    pub fn read(bytes: &[u8; Record::SIZE]) -> Option<Record> {
        act::Record::read(bytes)?.released()
    }
}

impl From<Record> for act::Record {
    fn from(Record { acted, deed, why }: Record) -> act::Record {
        act::Record { acted, deed: deed.into(), why }
    }
}

impl act::Record {
    /// The same with a released deed; `None` for a deed that 0.3.0 does not know.
    pub fn released(&self) -> Option<Record> {
        Some(Record { acted: self.acted, deed: self.deed.released()?, why: self.why })
    }

    fn lasting(&self) -> Record {
        self.released().unwrap_or_else(|| panic!("{:?} cannot outlast its day", self.deed))
    }
}

impl Administration {
    /// The standing deeds, in their order.
    #[doc(hidden)]
    pub fn standing_records(
        &self,
    ) -> impl DoubleEndedIterator<Item = act::Record> + ExactSizeIterator + Clone + '_ {
        self.standing.iter().map(|&record| record.into())
    }

    /// Adds standing deeds at the end.
    ///
    /// # Panics
    ///
    /// If one is not a deed of 0.3.0.
    #[doc(hidden)]
    pub fn add_standing(&mut self, records: impl IntoIterator<Item = act::Record>) {
        self.standing.extend(records.into_iter().map(|record| record.lasting()));
    }
}

impl Lasting {
    /// `record`, and the value that the configuration had for its setting.
    ///
    /// # Panics
    ///
    /// If its deed is not one of 0.3.0.
    #[doc(hidden)]
    pub fn new(record: act::Record, configured: u64) -> Lasting {
        Lasting { record: record.lasting(), configured }
    }

    /// Who, when, what and why.
    #[doc(hidden)]
    pub fn record(&self) -> act::Record {
        self.record.into()
    }
}
