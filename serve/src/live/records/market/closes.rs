//! The close of a day's candle is the symbol's price of record, and so the official close once the day is over.
//!
//! That is the last trade's price, unless the feed corrects it: after a self-match, a bust, or an operator's price. Everything that
//! makes daily candles from trades takes the corrections from here.

use rialto_base::types::*;
use rialto_exchange::act::Deed;
use rialto_exchange::event::{Event, EventBody};
use rialto_exchange::genesis::Genesis;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Reads the corrections of one day.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct CloseCorrections {
    /// What stands while a symbol has no price of record.
    references: BTreeMap<Locate, Price>,
}

impl CloseCorrections {
    /// O(symbols log symbols).
    pub fn new(genesis: &Genesis) -> CloseCorrections {
        CloseCorrections {
            references: genesis.references.iter().map(|of| (of.locate, of.price)).collect(),
        }
    }

    /// The reference price with which a symbol has begun the day.
    pub fn reference(&self, locate: Locate) -> Option<Price> {
        self.references.get(&locate).copied()
    }

    /// The close that `event` gives a symbol until its next trade. `None` for any other event, and if the symbol is left without a
    /// price of record and has no reference price. O(log symbols).
    pub fn of(&self, event: &Event) -> Option<(Locate, Price)> {
        let EventBody::Enacted(enacted) = &event.body else { return None };
        let Deed::PriceOfRecord { price, locate, .. } = enacted.deed.open()? else { return None };
        Some((locate, if price.0 > 0 { price } else { self.reference(locate)? }))
    }
}
