//! Trading status of the market and of its symbols, once or by subscription.

use super::Version;
use super::message::{Body, Message};
use crate::live::states::{DayPhase, TradingState};
use crate::protocols::gateways::venue::Venue;
use rialto_base::types::*;
use std::collections::BTreeMap;

/// The venue's only trading session.
pub const SESSION: &str = "DAY";

/// What a status is asked of.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Subject {
    Market,
    /// Also those that are added later.
    AllSymbols,
    Symbol(Locate),
}

/// A value of TradSesStatus or SecurityTradingStatus, and the feed's reason.
type Status = (u8, Alpha<4>);

/// The subscriptions of one connection.
#[derive(Default)]
pub struct Subscriptions {
    /// The ids of their requests.
    asked: BTreeMap<Subject, String>,
    /// By subscription, and by each of its parts.
    told: BTreeMap<(Subject, Subject), Status>,
    /// The venue's count of changes at the last look.
    seen: u64,
}

impl Subject {
    /// Those that have a status themselves.
    fn parts(self, venue: &Venue) -> Vec<Subject> {
        match self {
            Subject::AllSymbols => {
                (1..=venue.roster.symbols.len() as u16).map(Locate).map(Subject::Symbol).collect()
            }
            one => vec![one],
        }
    }

    fn status(self, venue: &Venue) -> Status {
        let states = &venue.changes.states;
        let Subject::Symbol(locate) = self else {
            return (session_status(states.market(), states.phase()), Alpha::BLANK);
        };
        match states.symbol(locate) {
            TradingState::Halted | TradingState::CancelsOnly => (2, states.reason(locate)),
            TradingState::Call => (5, states.reason(locate)),
            TradingState::Open => (17, Alpha::BLANK),
            TradingState::Closed => (18, Alpha::BLANK),
        }
    }

    fn message(self, id: &str, is_unsolicited: bool, venue: &Venue, version: Version) -> Body {
        let (status, reason) = self.status(venue);
        let body = match self {
            Subject::Symbol(locate) => {
                let symbol = venue.roster.listing(locate).spec.symbol;
                let body = Body::new('f').with(324, id).with(55, symbol).with(326, status);
                body.with_some(58, version.pick(None, Some(reason)))
            }
            _ => Body::new('h').with(335, id).with(336, SESSION).with(340, status),
        };
        body.with(325, if is_unsolicited { 'Y' } else { 'N' })
    }
}

/// TradSesStatus. A call within the market's hours takes orders, so the session is open.
fn session_status(market: TradingState, phase: DayPhase) -> u8 {
    match (market, phase) {
        (_, DayPhase::After | DayPhase::Over) => 3,
        (TradingState::Halted | TradingState::CancelsOnly, _) => 1,
        (_, DayPhase::Open) => 2,
        (_, DayPhase::Before) => 4,
    }
}

impl Subscriptions {
    /// Answers an e or a g. An error has the BusinessRejectReason and its text.
    pub fn take(
        &mut self,
        message: &Message<'_>,
        venue: &Venue,
        version: Version,
    ) -> Result<Vec<Body>, (u8, &'static str)> {
        let subject = match (message.get(55), message.get(336)) {
            (Some("*"), _) => Subject::AllSymbols,
            (Some(symbol), _) => {
                let locate = Symbol::new(symbol).and_then(|symbol| venue.roster.locate(symbol));
                Subject::Symbol(locate.ok_or((2, "unknown symbol"))?)
            }
            (None, None | Some(SESSION)) => Subject::Market,
            (None, Some(_)) => return Err((0, "the only trading session is DAY")),
        };
        let (id, parts) =
            (message.get(324).or(message.get(335)).unwrap_or_default(), subject.parts(venue));
        match message.get(263) {
            Some("2") => {
                return self
                    .asked
                    .remove(&subject)
                    .map(|_| Vec::new())
                    .ok_or((0, "there is no such subscription"));
            }
            Some("1") => {
                self.asked.insert(subject, id.into());
                self.told.extend(parts.iter().map(|part| ((subject, *part), part.status(venue))));
            }
            _ => {}
        }
        Ok(parts.into_iter().map(|part| part.message(id, false, venue, version)).collect())
    }

    /// A message for each status that is not as it was told. O(1) unless one has changed.
    pub fn news(&mut self, venue: &Venue, version: Version) -> Vec<Body> {
        let mut news = Vec::new();
        if std::mem::replace(&mut self.seen, venue.changes.count) != self.seen {
            for (subject, id) in &self.asked {
                for part in subject.parts(venue) {
                    if self.told.insert((*subject, part), part.status(venue))
                        != Some(part.status(venue))
                    {
                        news.push(part.message(id, true, venue, version));
                    }
                }
            }
        }
        news
    }
}
