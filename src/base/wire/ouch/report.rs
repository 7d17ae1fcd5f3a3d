//! All reports in one enum, which later releases can extend.

use super::*;
use crate::types::Urn;

/// A report of the exchange. `Display` shows it as one line.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Report {
    /// The first or the last report of the day.
    System(SystemEvent),
    /// A new order, with the instructions that the exchange repeats: see [`Instructions::of_accepted`].
    Accepted(Accepted, Instructions),
    /// A new order took the place of an old one.
    Replaced(Replaced),
    /// An order lost open shares. If a refused replace did that, also the reject reason.
    Canceled(Canceled, Option<u16>),
    /// An order traded.
    Executed(Executed),
    /// An order or a request was refused.
    Rejected(Rejected),
    /// A cancel was refused, and the order stays.
    CancelRefused(CancelRefused),
    /// An iceberg shows a new peak, or a stop has entered.
    Restated(Restated),
    /// The operators have undone an execution: a bust.
    Broken(Broken),
    /// A mass cancel, or a switch of order entry, is done.
    Done(Response),
    /// The answer to a query for the next reference.
    Query(QueryResponse),
    /// Messages were lost, and will never be applied.
    NotApplied(NotApplied),
    /// A report that this release cannot read, by its first byte; 0 if it is empty.
    Unknown(u8),
}

impl Report {
    /// Reads one block of the downstream. O(tags).
    pub fn decode(block: &[u8]) -> Report {
        if let Ok(report) = Outbound::decode(block) {
            return Report::of(report, block);
        }
        match (Notice::decode(block), Response::decode(block)) {
            (Ok(Notice::Restated(m)), _) => Report::Restated(m),
            (Ok(Notice::Broken(m)), _) => Report::Broken(m),
            (_, Ok(response)) => Report::Done(response),
            _ => Report::Unknown(block.first().copied().unwrap_or(0)),
        }
    }

    /// `report`, with what only its `block` says.
    #[doc(hidden)]
    pub fn of(report: Outbound, block: &[u8]) -> Report {
        match report {
            Outbound::SystemEvent(m) => Report::System(m),
            Outbound::Accepted(m) => Report::Accepted(m, Instructions::of_accepted(block)),
            Outbound::Replaced(m) => Report::Replaced(m),
            Outbound::Canceled(m) => Report::Canceled(m, refused_replace(block)),
            Outbound::Executed(m) => Report::Executed(m),
            Outbound::Rejected(m) => Report::Rejected(m),
            Outbound::CancelRefused(m) => Report::CancelRefused(m),
            Outbound::QueryResponse(m) => Report::Query(m),
            Outbound::NotApplied(m) => Report::NotApplied(m),
        }
    }

    /// The same as an [`Outbound`], if that has it.
    #[doc(hidden)]
    pub fn outbound(&self) -> Option<Outbound> {
        Some(match *self {
            Report::System(m) => Outbound::SystemEvent(m),
            Report::Accepted(m, _) => Outbound::Accepted(m),
            Report::Replaced(m) => Outbound::Replaced(m),
            Report::Canceled(m, _) => Outbound::Canceled(m),
            Report::Executed(m) => Outbound::Executed(m),
            Report::Rejected(m) => Outbound::Rejected(m),
            Report::CancelRefused(m) => Outbound::CancelRefused(m),
            Report::Query(m) => Outbound::QueryResponse(m),
            Report::NotApplied(m) => Outbound::NotApplied(m),
            Report::Restated(_) | Report::Broken(_) | Report::Done(_) | Report::Unknown(_) => {
                return None;
            }
        })
    }

    /// Its letter in OUCH, its time in ns since midnight, and the reference of its order or request. The last two are 0
    /// where it has none.
    pub fn head(&self) -> (u8, u64, Urn) {
        match *self {
            Report::System(m) => (b'S', m.timestamp, Urn(0)),
            Report::Accepted(m, _) => (b'A', m.timestamp, m.urn),
            Report::Replaced(m) => (b'U', m.timestamp, m.urn),
            Report::Canceled(m, _) => (b'C', m.timestamp, m.urn),
            Report::Executed(m) => (b'E', m.timestamp, m.urn),
            Report::Rejected(m) => (b'J', m.timestamp, m.urn),
            Report::CancelRefused(m) => (b'I', m.timestamp, m.urn),
            Report::Restated(m) => (b'R', m.timestamp, m.urn),
            Report::Broken(m) => (b'B', m.timestamp, m.urn),
            Report::Done(m) => {
                (m.request.letter(requests::RESPONSES), m.timestamp, m.request.urn())
            }
            Report::Query(m) => (b'Q', m.timestamp, Urn(0)),
            Report::NotApplied(m) => (b'N', m.timestamp, Urn(0)),
            Report::Unknown(letter) => (letter, 0, Urn(0)),
        }
    }
}
