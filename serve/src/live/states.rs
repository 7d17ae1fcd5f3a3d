//! Whether the market and each symbol trade now. This is the only place that decides it: FIX, HTTP and the pages translate it.
//!
//! Consumes all events of a day. The feed's letter alone does not say it: a symbol keeps `T` while the market is closed, and one
//! with a timetable keeps `Q` all day. Must not know orders or prices.

use rialto_base::types::*;
use rialto_exchange::act::Deed;
use rialto_exchange::event::{Event, EventBody};
use rialto_exchange::roster::{Listing, Roster};
use serde::{Deserialize, Serialize};

/// ITCH reason of a pause by the moving band. A call begins with it.
const PAUSE: Alpha<4> = Alpha(*b"LUDP");

/// Of the market, or of one symbol.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub enum TradingState {
    /// Not open yet, or closed for the day.
    #[default]
    Closed,
    /// Orders trade.
    Open,
    /// Orders can be canceled, and nothing else.
    CancelsOnly,
    /// Nothing trades. The market is halted when every symbol is.
    Halted,
    /// Orders are collected for an auction. The market is in a call when no symbol trades.
    Call,
}

impl TradingState {
    /// False while it is suspended: its hours are no reason.
    pub fn is_tradable(self) -> bool {
        !matches!(self, TradingState::Halted | TradingState::CancelsOnly)
    }
}

/// Where the day stands, by the feed's system events.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub enum DayPhase {
    /// The market has not opened yet.
    #[default]
    Before,
    /// From the opening to the close.
    Open,
    /// The market has closed. Its closing auctions come after that.
    After,
    /// The day has ended.
    Over,
}

/// What the feed has last said of a symbol.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
struct Said {
    /// `T` trading, `Q` in a call, `P` cancels only, `H` halted.
    letter: u8,
    reason: Alpha<4>,
    timetable: Timetable,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
enum Timetable {
    None,
    Runs,
    /// Its last auction of the day is over.
    Ended,
}

/// Whose state an event may have changed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Affected {
    /// That of this symbol.
    One(Locate),
    /// That of the market, and so of any symbol.
    All,
}

/// See the module's head.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct States {
    phase: DayPhase,
    market: TradingState,
    /// Every symbol is halted, and neither an operator nor a breaker is the cause.
    has_halted_itself: bool,
    /// By locate - 1.
    symbols: Vec<Said>,
    /// The symbol of a hold after which the feed has not said a next auction yet.
    last_hold: Option<Locate>,
}

impl States {
    /// Takes the next event, which `roster` has already. `None` if it is of a kind that changes no state; any other costs O(symbols).
    pub fn apply(&mut self, event: &Event, roster: &Roster) -> Option<Affected> {
        let (affected, before) = (self.note(&event.body, roster)?, self.market);
        self.judge(roster);
        Some(if self.market == before { affected } else { Affected::All })
    }

    fn note(&mut self, body: &EventBody, roster: &Roster) -> Option<Affected> {
        match body {
            EventBody::System(system) => {
                self.phase = match system.code {
                    b'Q' => DayPhase::Open,
                    b'M' | b'E' => DayPhase::After,
                    b'C' => DayPhase::Over,
                    _ => self.phase,
                };
                return Some(Affected::All);
            }
            EventBody::TradingAction(action) => {
                let said = self.said_mut(action.locate, roster)?;
                let is_paused = action.state == b'P' && action.reason == PAUSE;
                said.letter = if is_paused { b'Q' } else { action.state };
                said.reason = action.reason;
                return Some(Affected::One(action.locate));
            }
            EventBody::Enacted(enacted) => match enacted.deed.open()? {
                Deed::Hold { symbol } => self.last_hold = roster.locate(symbol),
                Deed::Uncross { .. } => self.last_hold = None,
                Deed::NextAuction { at, locate, .. } => {
                    let is_held = self.last_hold.take() == Some(locate);
                    self.said_mut(locate, roster)?.timetable =
                        if at.0 > 0 || is_held { Timetable::Runs } else { Timetable::Ended };
                    return Some(Affected::One(locate));
                }
                _ => {}
            },
            _ => {}
        }
        None
    }

    fn said_mut(&mut self, locate: Locate, roster: &Roster) -> Option<&mut Said> {
        let first = Said { letter: b'T', reason: Alpha::BLANK, timetable: Timetable::None };
        self.symbols.resize(roster.symbols.len(), first);
        self.symbols.get_mut(usize::from(locate.0).checked_sub(1)?)
    }

    fn judge(&mut self, roster: &Roster) {
        let all_have = |letter| {
            !self.symbols.is_empty() && self.symbols.iter().all(|said| said.letter == letter)
        };
        let has_cause = |(said, listing): (&Said, &Listing)| {
            listing.halt.or(roster.halt).is_some() || said.reason.0.starts_with(b"MWC")
        };
        let (is_open, is_halted) = (self.phase == DayPhase::Open, all_have(b'H'));
        let has_halted_itself =
            is_halted && !self.symbols.iter().zip(&roster.symbols).all(has_cause);
        let continuous = self.symbols.iter().filter(|said| said.timetable == Timetable::None);
        let mut letters = continuous.map(|said| said.letter);
        let is_in_call = letters.clone().all(|it| it != b'T') && letters.any(|it| it == b'Q');
        self.market = match is_open {
            _ if has_halted_itself => TradingState::Halted,
            true if is_halted => TradingState::Halted,
            true if all_have(b'P') => TradingState::CancelsOnly,
            _ if is_in_call && self.phase != DayPhase::Over => TradingState::Call,
            true => TradingState::Open,
            false => TradingState::Closed,
        };
        self.has_halted_itself = has_halted_itself;
    }

    /// Where the day stands.
    pub fn phase(&self) -> DayPhase {
        self.phase
    }

    /// Of the whole market. Outside its hours an operator's halt leaves it closed.
    pub fn market(&self) -> TradingState {
        self.market
    }

    /// False while the exchange has halted itself. During any other halt orders can be canceled.
    pub fn takes_cancels(&self) -> bool {
        !self.has_halted_itself
    }

    /// Of a symbol. A halt shows also outside the market's hours, because it lasts into them.
    pub fn symbol(&self, locate: Locate) -> TradingState {
        let Some(said) = self.said(locate) else { return TradingState::Closed };
        let awaits_opening = self.phase == DayPhase::Before && self.market != TradingState::Call;
        match (said.letter, said.timetable) {
            (b'H', _) => TradingState::Halted,
            (b'P', _) => TradingState::CancelsOnly,
            _ if self.phase == DayPhase::Over => TradingState::Closed,
            (_, Timetable::Ended) => TradingState::Closed,
            (_, Timetable::Runs) if awaits_opening => TradingState::Closed,
            (b'Q', _) => TradingState::Call,
            _ if self.phase == DayPhase::Open => TradingState::Open,
            _ => TradingState::Closed,
        }
    }

    /// The feed's letter for a symbol. A pause by the moving band has that of a call.
    pub fn letter(&self, locate: Locate) -> u8 {
        self.said(locate).map_or(b'T', |said| said.letter)
    }

    /// The reason that the feed gave with that letter; may be blank.
    pub fn reason(&self, locate: Locate) -> Alpha<4> {
        self.said(locate).map_or(Alpha::BLANK, |said| said.reason)
    }

    /// True when a symbol's timetable has no further auction today.
    pub fn has_ended(&self, locate: Locate) -> bool {
        self.said(locate).is_some_and(|said| said.timetable == Timetable::Ended)
    }

    fn said(&self, locate: Locate) -> Option<&Said> {
        self.symbols.get(usize::from(locate.0).checked_sub(1)?)
    }
}

#[cfg(test)]
mod tests {
    use super::TradingState::*;
    use super::*;

    fn states(phase: DayPhase, letters: &[u8; 2], timetable: Timetable) -> States {
        let said = |letter, timetable| Said { letter, reason: Alpha(*b"MWC1"), timetable };
        let symbols = vec![said(letters[0], Timetable::None), said(letters[1], timetable)];
        let mut states = States { phase, symbols, ..States::default() };
        let day = crate::live::records::tests::Day::new(1);
        states.judge(day.records.roster());
        states
    }

    #[test]
    fn the_market_and_a_symbol_have_the_state_in_which_they_treat_an_order() {
        for (phase, letters, timetable, market, second) in [
            (DayPhase::Before, b"TT", Timetable::None, Closed, Closed),
            (DayPhase::Before, b"TQ", Timetable::Runs, Closed, Closed),
            (DayPhase::Before, b"QQ", Timetable::Runs, Call, Call),
            (DayPhase::Before, b"HH", Timetable::None, Closed, Halted),
            (DayPhase::Open, b"TT", Timetable::None, Open, Open),
            (DayPhase::Open, b"TQ", Timetable::None, Open, Call),
            (DayPhase::Open, b"TQ", Timetable::Runs, Open, Call),
            (DayPhase::Open, b"TQ", Timetable::Ended, Open, Closed),
            (DayPhase::Open, b"TH", Timetable::Runs, Open, Halted),
            (DayPhase::Open, b"QH", Timetable::None, Call, Halted),
            (DayPhase::Open, b"HH", Timetable::None, Halted, Halted),
            (DayPhase::Open, b"PP", Timetable::None, CancelsOnly, CancelsOnly),
            (DayPhase::After, b"QQ", Timetable::None, Call, Call),
            (DayPhase::After, b"TQ", Timetable::Runs, Closed, Call),
            (DayPhase::After, b"TT", Timetable::None, Closed, Closed),
            (DayPhase::Over, b"QQ", Timetable::None, Closed, Closed),
        ] {
            let states = states(phase, letters, timetable);
            let found = (states.market(), states.symbol(Locate(2)));
            assert_eq!(found, (market, second), "{phase:?} {letters:?} {timetable:?}");
        }
    }
}
