//! Which candles are due to be sent, by the times of events.
//!
//! Consumes trades and the time of each command; produces candles: when a second ends, those that changed in it, and
//! those that ended, a last time. Looks at no clock, so the same events always give the same candles.

use crate::live::records::market::{Candle, Candles, RESOLUTIONS, Resolution, Trade};
use rialto_base::types::units::SECOND;
use rialto_base::types::{Locate, MatchNumber, Nanos, Price, Seq};
use rialto_exchange::event::Broken;
use serde::{Deserialize, Serialize};

const DAY: u64 = 86_400;

/// The newest candle of each length.
#[derive(Serialize, Deserialize)]
struct Symbol {
    candles: Candles,
    /// It was not sent as final.
    open: [bool; RESOLUTIONS.len()],
    /// Its first match.
    first: [MatchNumber; RESOLUTIONS.len()],
    /// It traded since the last second ended.
    traded: bool,
}

/// A candle that is due.
pub struct Due<'a> {
    /// Symbol.
    pub locate: Locate,
    /// Length; 0 = the day.
    pub seconds: u16,
    /// What to say.
    pub candle: &'a Candle,
    /// It ended.
    pub is_final: bool,
}

/// All symbols.
#[derive(Serialize, Deserialize)]
pub struct Bars {
    symbols: Vec<Symbol>,
    /// Second in which the last command was.
    second: u64,
    /// Those with `traded`.
    traded: Vec<Locate>,
}

impl Bars {
    /// Before the first trade.
    pub fn new(symbols: usize, midnight: Nanos) -> Bars {
        let mut bars = Bars { symbols: Vec::new(), second: 0, traded: Vec::with_capacity(symbols) };
        (0..symbols).for_each(|_| bars.add_symbol(midnight));
        bars
    }

    /// Adds the symbol with the next locate.
    pub fn add_symbol(&mut self, midnight: Nanos) {
        let candles = Candles::new(midnight, |_| 1);
        let first = [MatchNumber(0); RESOLUTIONS.len()];
        self.symbols.push(Symbol { candles, open: Default::default(), first, traded: false });
    }

    /// A command of this time begins. O(1) within a second, O(symbols) when a minute ends.
    pub fn advance(&mut self, time: Nanos, mut say: impl FnMut(Due<'_>)) {
        let second = time.0 / SECOND;
        if second <= self.second {
            return;
        }
        let minute_ended = second / 60 != self.second / 60;
        self.second = second;
        let mut traded = std::mem::take(&mut self.traded);
        if minute_ended {
            (1..=self.symbols.len()).for_each(|n| self.tell(Locate(n as u16), false, &mut say));
        } else {
            // In a minute, only candles of symbols that traded change or end.
            traded.sort_unstable();
            traded.iter().for_each(|&locate| self.tell(locate, false, &mut say));
        }
        traded.clear();
        self.traded = traded;
    }

    /// The trading day is over: all candles end.
    pub fn finish(&mut self, mut say: impl FnMut(Due<'_>)) {
        (1..=self.symbols.len()).for_each(|n| self.tell(Locate(n as u16), true, &mut say));
        self.traded.clear();
    }

    fn tell(&mut self, locate: Locate, all_end: bool, say: &mut impl FnMut(Due<'_>)) {
        let Some(symbol) = self.symbols.get_mut(usize::from(locate.0) - 1) else { return };
        let traded = std::mem::take(&mut symbol.traded);
        for (resolution, open) in Resolution::all().zip(&mut symbol.open) {
            let Some(candle) = symbol.candles.of(resolution).last().filter(|_| *open) else {
                continue;
            };
            let seconds = resolution.seconds();
            let ended = seconds != DAY && candle.start.0 / SECOND + seconds <= self.second;
            let is_final = ended || all_end;
            if is_final || traded {
                *open = !is_final;
                let seconds = if seconds == DAY { 0 } else { seconds as u16 };
                say(Due { locate, seconds, candle, is_final });
            }
        }
    }

    /// Takes the next trade, of a command that was told to [`Bars::advance`]. O(1).
    pub fn add(&mut self, locate: Locate, trade: &Trade) {
        let index = usize::from(locate.0).checked_sub(1);
        let Some(symbol) = index.and_then(|index| self.symbols.get_mut(index)) else { return };
        symbol.candles.add(trade);
        for (resolution, first) in Resolution::all().zip(&mut symbol.first) {
            if let Some(candle) = symbol.candles.of_mut(resolution).last_mut()
                && candle.trades == 1
            {
                // Also if it had matches, and all of them are busted.
                (*candle, *first) = (Candle::first(candle.start, trade), trade.match_number);
            }
        }
        symbol.open = [true; RESOLUTIONS.len()];
        if !std::mem::replace(&mut symbol.traded, true) {
            self.traded.push(locate);
        }
    }

    /// Gives a symbol's candle of the day this close, by the event `seq`. O(1).
    pub fn correct_close(&mut self, seq: Seq, locate: Locate, close: Price) {
        let Some(symbol) = self.symbols.get_mut(usize::from(locate.0).wrapping_sub(1)) else {
            return;
        };
        if symbol.candles.set_close(seq, close) && !std::mem::replace(&mut symbol.traded, true) {
            self.traded.push(locate);
        }
    }

    /// Takes a match out of the sums of the candles that have it and are not final. Their prices stay: no trades are kept.
    pub fn bust(&mut self, broken: &Broken) {
        let index = usize::from(broken.locate.0).wrapping_sub(1);
        let Some(symbol) = self.symbols.get_mut(index) else { return };
        for (at, resolution) in Resolution::all().enumerate() {
            if let Some(candle) = symbol.candles.of_mut(resolution).last_mut()
                && symbol.open[at]
                && symbol.first[at].0 <= broken.match_number.0
            {
                let cash = broken.price.times(broken.quantity);
                candle.trades = candle.trades.saturating_sub(1);
                candle.volume = candle.volume.saturating_sub(broken.quantity.0.into());
                candle.turnover.0 = candle.turnover.0.saturating_sub(cash.0);
            }
        }
        if !std::mem::replace(&mut symbol.traded, true) {
            self.traded.push(broken.locate);
        }
    }
}
