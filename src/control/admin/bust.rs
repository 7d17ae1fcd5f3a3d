//! Finds both sides of a match in a day's event log. The exchange keeps no past matches, so a bust must name them.
//!
//! Consumes the logs on this host; produces the deed. Match numbers rise through the log, so it halves the list of
//! segments, and then reads on from one of them. Must not know whether the bust is possible.

use rialto_base::types::*;
use rialto_exchange::act::{Deed, Party, Standing};
use rialto_exchange::event::{Event, EventBody, Executed};
use rialto_exchange::roster::Roster;
use rialto_store::{DayView, Log, LogIndex, ReadError, Reader, StoreError};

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
    /// No match that stands is in a range.
    #[error("{0} has no match at these times and prices that is not busted")]
    None(Symbol),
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
        check_day(view, day)?;
        let last = view.last(LogIndex::Event).map_err(NoMatch::Open)?;
        let mut events = near(view.log(LogIndex::Event), last, |_, found| found < number)?;
        let mut first = None;
        while let Some((_, found, event)) = next(&mut events, u64::MAX).map_err(NoMatch::Read)?
            && found <= number
        {
            match (event.body, first) {
                _ if found < number => {}
                (EventBody::Crossed(crossed), _) => {
                    return Err(NoMatch::Auction(number.0, crossed.symbol));
                }
                (EventBody::Executed(report), None) => first = Some((event.head.session, report)),
                (EventBody::Executed(report), Some(first)) => {
                    return Ok(Match::of([first, (event.head.session, report)]));
                }
                _ => {}
            }
        }
        Err(NoMatch::Unknown(number.0))
    }

    pub(super) fn of(mut sides: [(SessionSlot, Executed); 2]) -> Match {
        sides.sort_by_key(|(_, report)| report.side != Side::Buy);
        Match { sides }
    }

    /// The deed, with the names of `roster`; `None` if it lacks one.
    pub fn bust_in(&self, roster: &Roster) -> Option<Deed> {
        let [buyer, seller] = self.sides.map(|(session, report)| {
            let account = roster.accounts.get(usize::from(report.account.0))?;
            Some((account.name, roster.sessions.get(usize::from(session.0))?.spec.user))
        });
        let listing = roster.symbols.get(usize::from(self.sides[0].1.locate.0).checked_sub(1)?)?;
        Some(self.bust(listing.spec.symbol, [buyer?, seller?]))
    }

    /// The deed, without a standing price. `names`: account and user of each of [`Match::sides`].
    pub fn bust(&self, symbol: Symbol, names: [(AccountName, User); 2]) -> Deed {
        let [buyer, seller] = [0, 1].map(|at| {
            let ((_, Executed { fee, urn, .. }), (account, user)) = (self.sides[at], names[at]);
            Party { fee, urn, account, user }
        });
        let Executed { match_number: number, price, quantity, .. } = self.sides[0].1;
        Deed::Bust { number, symbol, price, quantity, buyer, seller, standing: Standing::NONE }
    }
}

/// Err unless `view` has the day with the id `day`.
pub(super) fn check_day(view: &DayView, day: u64) -> Result<(), NoMatch> {
    let is_it = view.log(LogIndex::Command).options().log_id as u32 == day as u32;
    if is_it { Ok(()) } else { Err(NoMatch::OtherDay) }
}

/// A reader at the last segment whose first match `is_before` by its time and number, or at the first segment. The two reports
/// of a match may be in two segments. `last`: the last event of the log.
pub(super) fn near(
    log: &Log,
    last: Seq,
    is_before: impl Fn(Nanos, MatchNumber) -> bool,
) -> Result<Reader, NoMatch> {
    let (mut events, segment) = (log.reader().map_err(NoMatch::Open)?, log.options().segment_bytes);
    events.seek_seq(last.max(Seq(1))).map_err(NoMatch::Read)?;
    let (mut low, mut high) = (0, events.position() / segment + 1);
    while low + 1 < high {
        let middle = low + (high - low) / 2;
        events.seek(middle * segment);
        match next(&mut events, high * segment).map_err(NoMatch::Read)? {
            Some((time, found, _)) if is_before(time, found) => low = middle,
            _ => high = middle,
        }
    }
    events.seek(low * segment);
    Ok(events)
}

/// The next event that takes a match number, with its time and that number; `None` at the position `end`, and at the end of the log.
pub(super) fn next(
    events: &mut Reader,
    end: u64,
) -> Result<Option<(Nanos, MatchNumber, Event)>, ReadError> {
    while events.position() < end
        && let Some(record) = events.next()?
    {
        let Some(event) = Event::decode(record.kind, record.payload) else { continue };
        match event.body {
            EventBody::Executed(report) => {
                return Ok(Some((record.time, report.match_number, event)));
            }
            EventBody::Crossed(crossed) if crossed.volume > 0 => {
                return Ok(Some((record.time, crossed.match_number, event)));
            }
            _ => {}
        }
    }
    Ok(None)
}
