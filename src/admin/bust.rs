//! Finds both sides of a match in a day's event log. The exchange keeps no past matches, so a bust must name them.
//!
//! Consumes the logs on this host; produces the deed. Match numbers rise through the log, so it halves the list of
//! segments, and then reads on from one of them. Must not know whether the bust is possible.

use crate::exchange::act::{Deed, Party};
use crate::exchange::event::{Event, EventBody, Executed};
use crate::store::{DayView, LogIndex, ReadError, Reader, StoreError};
use crate::types::*;

/// Why a number gives no deed.
#[derive(Debug, thiserror::Error)]
pub enum NoMatch {
    /// No event has it.
    #[error("the day has no match {0}")]
    Unknown(u64),
    /// A Crossed has it.
    #[error(
        "{0} is the number of an auction in {1} as a whole, not of a match. Each of its matches has a lower number \
         of its own, which the reports of both sides have"
    )]
    Auction(u64, Symbol),
    /// The logs are not those of the day that the venue has.
    #[error("the logs on this host are not those of the venue's day")]
    OtherDay,
    /// The day cannot be opened.
    #[error("the day's logs cannot be opened: {0}")]
    Open(StoreError),
    /// The log is damaged.
    #[error("the day's event log cannot be read: {0}")]
    Read(ReadError),
}

/// One match of the day.
#[derive(Clone, Copy, Debug)]
pub struct Match {
    /// Session and report of the buyer, and of the seller.
    pub sides: [(SessionSlot, Executed); 2],
}

impl Match {
    /// Looks in the day of `view`, which must have the id `day` ([`Venue::day`](super::Venue::day)). Reads the beginnings of
    /// log2(segments) segments, and about two whole ones; more only where whole segments have no match.
    pub fn find(view: &DayView, day: u64, number: MatchNumber) -> Result<Match, NoMatch> {
        if view.log(LogIndex::Command).options().log_id as u32 != day as u32 {
            return Err(NoMatch::OtherDay);
        }
        let (log, last) =
            (view.log(LogIndex::Event), view.last(LogIndex::Event).map_err(NoMatch::Open)?);
        let mut events = log.reader().map_err(NoMatch::Open)?;
        seek(&mut events, log.options().segment_bytes, last, number).map_err(NoMatch::Read)?;
        let mut first = None;
        while let Some((found, event)) = next(&mut events, u64::MAX).map_err(NoMatch::Read)?
            && found <= number
        {
            match (event.body, first) {
                _ if found < number => {}
                (EventBody::Crossed(crossed), _) => {
                    return Err(NoMatch::Auction(number.0, crossed.symbol));
                }
                (EventBody::Executed(report), None) => first = Some((event.head.session, report)),
                (EventBody::Executed(report), Some(first)) => {
                    let mut sides = [first, (event.head.session, report)];
                    sides.sort_by_key(|(_, report)| report.side != Side::Buy);
                    return Ok(Match { sides });
                }
                _ => {}
            }
        }
        Err(NoMatch::Unknown(number.0))
    }

    /// The deed. `names`: account and user of each of [`Match::sides`].
    pub fn bust(&self, symbol: Symbol, names: [(AccountName, User); 2]) -> Deed {
        let [buyer, seller] = [0, 1].map(|at| {
            let ((_, Executed { fee, urn, .. }), (account, user)) = (self.sides[at], names[at]);
            Party { fee, urn, account, user }
        });
        let Executed { match_number: number, price, quantity, .. } = self.sides[0].1;
        Deed::Bust { number, symbol, price, quantity, buyer, seller }
    }
}

/// Goes to the last segment that has a number below `number`, or to the first one. The two reports of a match may be in
/// two segments.
fn seek(
    events: &mut Reader,
    segment: u64,
    last: Seq,
    number: MatchNumber,
) -> Result<(), ReadError> {
    events.seek_seq(last.max(Seq(1)))?;
    let (mut low, mut high) = (0, events.position() / segment + 1);
    while low + 1 < high {
        let middle = low + (high - low) / 2;
        events.seek(middle * segment);
        match next(events, high * segment)? {
            Some((found, _)) if found < number => low = middle,
            _ => high = middle,
        }
    }
    events.seek(low * segment);
    Ok(())
}

/// The next event that takes a match number, with that number; `None` at the position `end`, and at the end of the log.
fn next(events: &mut Reader, end: u64) -> Result<Option<(MatchNumber, Event)>, ReadError> {
    while events.position() < end
        && let Some(record) = events.next()?
    {
        let Some(event) = Event::decode(record.kind, record.payload) else { continue };
        match event.body {
            EventBody::Executed(report) => return Ok(Some((report.match_number, event))),
            EventBody::Crossed(crossed) if crossed.volume > 0 => {
                return Ok(Some((crossed.match_number, event)));
            }
            _ => {}
        }
    }
    Ok(None)
}
