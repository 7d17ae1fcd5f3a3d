//! An act with its outcome, as the journal, Genesis and the closing file keep it. Programs name these types through `act`.

use super::deeds::{Deed, FirmName, Operator, Packed, Refusal, Why};
use super::events::Acted;
use crate::layout::Field;
use rialto_base::types::*;

/// One act and what became of it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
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
    pub const SIZE: usize = Acted::SIZE + Packed::BYTES + 2 * LongText::BYTES_MAX;

    /// The record of an act with these parts.
    pub fn new(acted: Acted, deed: Deed, why: Why) -> Record {
        Record { acted, deed, why }
    }

    /// A deed that the configuration asks for: done, by nobody.
    pub fn configured(deed: Deed) -> Record {
        Record { acted: Acted::NONE, deed, why: Why::NONE }
    }

    /// True for a record of [`Record::configured`].
    pub fn is_configured(&self) -> bool {
        self.acted == Acted::NONE
    }

    /// True when Genesis and the closing file can hold it.
    pub fn can_last(&self) -> bool {
        self.deed.has_kind_of_version_3()
            || matches!(self.deed, Deed::Revoke { .. } | Deed::Hold { .. })
    }

    /// True when the deed took effect with this record.
    pub fn is_done(&self) -> bool {
        self.acted.outcome() == Outcome::Done
    }

    /// [`Acted`], deed and reason, one after the other.
    pub fn bytes(&self) -> [u8; Record::SIZE] {
        let mut bytes = [0; Record::SIZE];
        self.acted.put(&mut bytes);
        self.deed.pack().put(&mut bytes[Acted::SIZE..]);
        self.why.put(&mut bytes[Acted::SIZE + Packed::BYTES..]);
        bytes
    }

    /// Reads [`Record::bytes`]; `None` when they have no deed.
    pub fn read(bytes: &[u8; Record::SIZE]) -> Option<Record> {
        Some(Record {
            acted: Acted::get(bytes)?,
            deed: Packed::get(&bytes[Acted::SIZE..])?.open()?,
            why: Why::get(&bytes[Acted::SIZE + Packed::BYTES..])?,
        })
    }
}

/// What became of an act.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Outcome {
    /// It took effect.
    Done,
    /// It waits for a second person, until [`Acted::lapses`].
    Requested,
    /// The request [`Acted::request`] is withdrawn or turned down.
    Declined,
    /// Nothing changed, because the same transfer was made before, or the same request waits. [`Acted::request`] is the
    /// number of that act; 0 if it belongs to an earlier day.
    Repeated,
    /// Nothing changed.
    Refused(Refusal),
}

impl Acted {
    /// Done, by nobody and at no time.
    pub const NONE: Acted = Acted {
        number: Seq(0),
        time: Nanos(0),
        id: 0,
        by: Operator::BLANK,
        asked_by: Operator::BLANK,
        request: Seq(0),
        lapses: Nanos(0),
        member: FirmName::BLANK,
        outcome: b'D',
        refusal: 0,
        zero: [0; 2],
    };

    /// The outcome that its two bytes stand for.
    pub fn outcome(&self) -> Outcome {
        match self.outcome {
            b'D' => Outcome::Done,
            b'W' => Outcome::Requested,
            b'N' => Outcome::Declined,
            b'R' => Outcome::Repeated,
            _ => Outcome::Refused(Refusal::from_byte(self.refusal).unwrap_or(Refusal::Unreadable)),
        }
    }

    /// The same with another outcome.
    pub fn with(self, outcome: Outcome) -> Acted {
        let (outcome, refusal) = match outcome {
            Outcome::Done => (b'D', 0),
            Outcome::Requested => (b'W', 0),
            Outcome::Declined => (b'N', 0),
            Outcome::Repeated => (b'R', 0),
            Outcome::Refused(refusal) => (b'J', refusal as u8),
        };
        Acted { outcome, refusal, ..self }
    }
}
