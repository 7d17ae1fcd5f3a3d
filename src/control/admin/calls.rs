//! What the port knows beside the roster: calls, pauses and a breaker's halt, and how an act's auction or bust has ended.
//!
//! Consumes the events that follow from trading; produces values for rows and answers. Must not know keys or sockets.

use super::wire::Sequel;
use rialto_base::types::*;
use rialto_exchange::act::{Deed, Outcome, Record, Refusal};
use rialto_exchange::event::{EventBody, TradingAction};
use std::collections::{BTreeMap, BTreeSet};

/// See the module's head.
#[derive(Default)]
pub(super) struct Trading {
    /// The last TradingAction of each symbol, and whether its call follows a pause.
    states: BTreeMap<Symbol, (TradingAction, bool)>,
    /// The symbols that trade only in auctions.
    pub timetabled: BTreeSet<Symbol>,
    /// The acts whose auctions run.
    uncrossing: BTreeMap<Symbol, Seq>,
    /// By act; only of acts since this process began.
    sequels: BTreeMap<Seq, Sequel>,
}

/// True for an act whose answer needs an event behind its record.
fn has_sequel(record: &Record) -> bool {
    let uncrosses = record.is_done() && matches!(record.deed, Deed::Uncross { .. });
    uncrosses || record.acted.outcome() == Outcome::Refused(Refusal::Lacks)
}

impl Trading {
    /// `states`: as `Exchange::trading_states` gives them.
    pub fn of(states: impl Iterator<Item = (TradingAction, bool)>) -> Trading {
        Trading { states: states.map(|state| (state.0.symbol, state)).collect(), ..Self::default() }
    }

    /// Takes the next event.
    pub fn take(&mut self, event: &EventBody) {
        match *event {
            EventBody::TradingAction(action) => {
                let state = self.states.entry(action.symbol).or_insert((action, false));
                *state = (action, state.1 || (action.state, &action.reason.0) == (b'P', b"LUDP"));
            }
            // A pause can turn into the closing call.
            EventBody::Imbalance(imbalance) if imbalance.cross != b'H' => {
                self.end_pause(imbalance.symbol)
            }
            EventBody::Crossed(crossed) => {
                self.end_pause(crossed.symbol);
                let sequel = Sequel::Auction { price: crossed.price, volume: crossed.volume };
                self.sequels
                    .extend(self.uncrossing.remove(&crossed.symbol).map(|act| (act, sequel)));
            }
            EventBody::Lacking(lacking) => {
                let (account, symbol, amount) = (lacking.account, lacking.symbol, lacking.amount);
                self.sequels.insert(lacking.act, Sequel::Lacks { account, symbol, amount });
            }
            _ => {}
        }
    }

    fn end_pause(&mut self, symbol: Symbol) {
        self.states.entry(symbol).and_modify(|state| state.1 = false);
    }

    /// Takes the record of a new act.
    pub fn note(&mut self, record: &Record) {
        if has_sequel(record) {
            self.sequels.insert(record.acted.number, Sequel::Awaited);
            if let Deed::Uncross { symbol } = record.deed {
                self.uncrossing.insert(symbol, record.acted.number);
            }
        }
    }

    pub fn sequel(&self, record: &Record) -> Sequel {
        let otherwise = if has_sequel(record) { Sequel::Unknown } else { Sequel::None };
        self.sequels.get(&record.acted.number).copied().unwrap_or(otherwise)
    }

    /// The state in a symbol's last TradingAction.
    pub fn itch_state(&self, symbol: Symbol) -> u8 {
        self.states.get(&symbol).map_or(b'T', |(action, _)| action.state)
    }

    /// `SymbolRow::call` of a symbol, and the ITCH reason if a breaker's is the one that the feed has for it.
    pub fn state(&self, symbol: Symbol) -> (u8, Option<Alpha<4>>) {
        let Some(&(TradingAction { state, reason, .. }, paused)) = self.states.get(&symbol) else {
            return (0, None);
        };
        let call = match (state, paused) {
            (b'Q', true) => b'P',
            (b'Q', false) if self.timetabled.contains(&symbol) => b'A',
            (b'Q', false) => b'Q',
            _ => 0,
        };
        (call, Some(reason).filter(|reason| state == b'H' && reason.0.starts_with(b"MWC")))
    }
}
