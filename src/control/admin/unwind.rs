//! Sends the matches of an approved range to the exchange, one `BustPart` each.
//!
//! Consumes the range that the journal has under way, and the event log; produces commands. It keeps nothing that the log does
//! not have, so the next process or leader goes on where the exchange stands. The exchange ignores a part that is not the next.

use super::bust::{Match, NoMatch, near};
use super::server::Links;
use super::standing::StandingPrice;
use super::state::State;
use rialto_base::limits::Limit;
use rialto_base::types::*;
use rialto_exchange::act::{Act, Deed, MatchRange, Party, Standing, Why};
use rialto_exchange::command::Command;
use rialto_exchange::event::{Event, EventBody, Executed};
use rialto_path::sequencer::inbound::submit;
use rialto_store::{LogIndex, Reader};
use std::collections::VecDeque;

/// Parts are sent again when none was answered for so long: a change of leader may have lost them.
const RESEND_NS: u64 = 150_000_000;

/// See the module's head.
#[derive(Default)]
pub(super) struct Unwinder(Option<Walk>);

/// The way through one range.
struct Walk {
    act: Seq,
    symbol: (Symbol, Locate),
    /// `None` before the first read.
    events: Option<Reader>,
    /// The reader has come to the range's first match.
    is_inside: bool,
    first_side: Option<(SessionSlot, Executed)>,
    /// The last price that the range leaves.
    standing: StandingPrice,
    /// The last match that has a part.
    found: MatchNumber,
    /// Parts without an answer. The first `sent` of them have gone to the sequencer.
    parts: VecDeque<Act>,
    sent: usize,
    answered: Nanos,
}

impl Unwinder {
    /// A cycle of a port that serves. Returns how much it did.
    pub fn cycle(&mut self, state: &State, links: &mut Links, now: Nanos) -> usize {
        let Some((act, range, standing)) = state.journal.range_under_way() else {
            self.0 = None;
            return 0;
        };
        let symbol = (range.symbol, state.roster.locate(range.symbol).unwrap_or_default());
        let gathered = state.journal.gathered();
        let walk = self.0.take().filter(|walk| walk.act == act).unwrap_or_else(|| Walk {
            act,
            symbol,
            events: None,
            is_inside: false,
            first_side: None,
            standing: StandingPrice::new(symbol, Some(standing.of(range.first))),
            found: gathered,
            parts: VecDeque::new(),
            sent: 0,
            answered: now,
        });
        let walk = self.0.insert(walk);
        while walk.parts.front().is_some_and(|part| part.id < gathered.0) {
            walk.parts.pop_front();
            (walk.sent, walk.answered) = (walk.sent.saturating_sub(1), now);
        }
        if now.since(walk.answered) > RESEND_NS {
            (walk.sent, walk.answered) = (0, now);
        }
        let read = walk.read(state, &range, links).unwrap_or_else(|error| {
            let (act, after) = (act.0, walk.found.0);
            tracing::error!("the range of busts of act {act} ends behind match {after}: {error}");
            // A part without parties is refused, which ends the range.
            let nobody = Party { fee: 0, urn: Urn(0), account: Alpha::BLANK, user: Alpha::BLANK };
            let (number, price, quantity, standing) =
                (range.last, Price(0), Quantity(0), Standing::NONE);
            walk.add(
                number,
                Deed::BustPart { number, price, quantity, buyer: nobody, seller: nobody, standing },
            );
            0
        });
        let unsent = walk.parts.iter().skip(walk.sent);
        let sent = unsent
            .take_while(|part| submit(&mut links.commands, &Command::Act(&part.bytes())).is_ok())
            .count();
        walk.sent += sent;
        read + sent
    }
}

fn last_event(links: &Links) -> Seq {
    links.log.control().map_or(Seq(0), |control| control.committed(LogIndex::Event).seq)
}

impl Walk {
    fn add(&mut self, number: MatchNumber, part: Deed) {
        let (id, by, member) =
            (std::mem::replace(&mut self.found, number).0, Alpha::BLANK, Alpha::BLANK);
        self.parts.push_back(Act {
            id,
            by,
            member,
            lapse_seconds: 0,
            deed: part.pack(),
            why: Why::NONE,
        });
    }

    /// Reads on until enough parts wait. Returns the events read. Err: the log does not give the range's last match.
    fn read(&mut self, state: &State, range: &MatchRange, links: &Links) -> Result<usize, NoMatch> {
        let limits = links.log.limits();
        for read in 0..limits.get(Limit::AdminBatch) {
            if self.found == range.last || limits.is_reached(Limit::BustParts, self.parts.len()) {
                return Ok(read);
            }
            let events = match &mut self.events {
                Some(events) => events,
                none => none
                    .insert(near(&links.log, last_event(links), |_, found| found < range.first)?),
            };
            let record =
                events.next().map_err(NoMatch::Read)?.ok_or(NoMatch::Unknown(range.last.0))?;
            let Some(event) = Event::decode(record.kind, record.payload) else { continue };
            if let EventBody::Executed(report) = event.body {
                if report.match_number > range.last {
                    return Err(NoMatch::Unknown(range.last.0));
                }
                self.is_inside |= report.match_number >= range.first;
                if self.is_inside && report.locate == self.symbol.1 && range.has_price(report.price)
                {
                    self.take_side(state, (event.head.session, report))?;
                    continue;
                }
            }
            if self.is_inside {
                self.standing.follow(&event, state.journal.records());
            }
        }
        Ok(limits.get(Limit::AdminBatch))
    }

    /// Takes one side of a match of the range. The second one makes its part, unless the exchange has that already.
    fn take_side(&mut self, state: &State, side: (SessionSlot, Executed)) -> Result<(), NoMatch> {
        let Some(first) = self.first_side.take() else {
            self.first_side = (side.1.match_number > self.found).then_some(side);
            return Ok(());
        };
        let found = Match::of([first, side]).bust_in(&state.roster);
        let Some(Deed::Bust { number, price, quantity, buyer, seller, .. }) = found else {
            return Err(NoMatch::Unknown(side.1.match_number.0));
        };
        let standing = Standing::before(number, self.standing.last.unwrap_or_default());
        self.add(number, Deed::BustPart { number, price, quantity, buyer, seller, standing });
        Ok(())
    }
}
