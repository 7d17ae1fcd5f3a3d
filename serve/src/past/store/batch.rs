//! Trades that were read and not written yet, and what they add to the candles.

use crate::live::records::market::{Candle, CloseCorrections, Resolution, Trade};
use rialto_base::types::*;
use rialto_exchange::event::{Event, EventBody};
use rialto_exchange::genesis::Genesis;
use std::collections::BTreeMap;

/// What is needed of a day's Genesis, with the symbols that acts have added.
#[derive(Clone, Debug, Default)]
pub struct DayNames {
    symbols: Vec<String>,
    /// The last midnight before the day began, in the venue's zone.
    pub midnight: Nanos,
    corrections: CloseCorrections,
}

impl DayNames {
    /// Of a day.
    pub fn new(genesis: &Genesis) -> DayNames {
        let symbols = genesis.symbols.iter().map(|spec| spec.symbol.text()).collect();
        DayNames {
            symbols,
            midnight: genesis.midnight,
            corrections: CloseCorrections::new(genesis),
        }
    }

    /// Names a known locate, or the next one.
    pub fn list(&mut self, locate: Locate, symbol: String) {
        let index = usize::from(locate.0).wrapping_sub(1);
        if index == self.symbols.len() {
            self.symbols.push(symbol);
        } else if let Some(known) = self.symbols.get_mut(index) {
            *known = symbol;
        }
    }

    /// A symbol's name; blank where a damaged record names none.
    pub fn symbol(&self, locate: Locate) -> &str {
        let index = usize::from(locate.0).checked_sub(1);
        index.and_then(|index| self.symbols.get(index)).map_or("", String::as_str)
    }

    /// O(symbols).
    pub fn locate(&self, symbol: &str) -> Option<Locate> {
        let index = self.symbols.iter().position(|known| known == symbol)?;
        u16::try_from(index + 1).ok().map(Locate)
    }
}

/// The match that an event busts: of its two events, that on the feed counts.
pub fn bust_of(event: &Event) -> Option<(Locate, MatchNumber)> {
    match &event.body {
        EventBody::Broken(e) if event.head.feed != 0 => Some((e.locate, e.match_number)),
        _ => None,
    }
}

/// See the module's head.
#[derive(Clone, Debug, Default)]
pub struct Batch {
    /// Symbols that were listed, each with its event.
    pub symbols: Vec<(Seq, Locate, Symbol)>,
    /// In order.
    pub trades: Vec<(Locate, Trade)>,
    /// Of these trades or of earlier ones, each with its event.
    pub busts: Vec<(Seq, Locate, MatchNumber)>,
    /// Corrected closes, each with its event.
    pub closes: Vec<(Seq, Locate, Price)>,
    /// Of these trades alone, by length, symbol and start.
    pub candles: BTreeMap<(Resolution, Locate, Nanos), Candle>,
    /// Time of the newest event, also of those that are no trade.
    pub time: Nanos,
}

impl Batch {
    /// Takes the next event of a day.
    pub fn take(&mut self, seq: Seq, time: Nanos, event: &Event, names: &DayNames) {
        self.time = time;
        if let EventBody::Directory(e) = &event.body {
            self.symbols.push((seq, e.locate, e.symbol));
        }
        self.busts.extend(bust_of(event).map(|(locate, number)| (seq, locate, number)));
        self.closes.extend(names.corrections.of(event).map(|(locate, close)| (seq, locate, close)));
        if let Some((locate, trade)) = Trade::of(seq, time, event) {
            self.trades.push((locate, trade));
            self.add_to_candles(locate, &trade, names.midnight);
        }
    }

    /// O(log candles).
    pub fn add_to_candles(&mut self, locate: Locate, trade: &Trade, midnight: Nanos) {
        self.time = trade.time;
        for resolution in Resolution::all() {
            let start = resolution.start(trade.time, midnight);
            self.candles
                .entry((resolution, locate, start))
                .and_modify(|candle| candle.add(trade))
                .or_insert_with(|| Candle::first(start, trade));
        }
    }

    /// Forgets everything, and keeps the memory for trades.
    pub fn clear(&mut self) {
        self.symbols.clear();
        self.trades.clear();
        self.busts.clear();
        self.closes.clear();
        self.candles.clear();
    }
}
