//! Takes a busted match out of a symbol's candles and statistics.
//!
//! Sums are always exact. Prices are found again from the trades in memory, and those of longer candles from shorter ones.
//! If memory has dropped what a candle was made of, the candle keeps its prices.

use super::{Candle, Resolution, SymbolRecords, Trade};
use rialto_base::types::units::SECOND;
use rialto_base::types::*;
use rialto_exchange::event::Broken;
use serde::{Deserialize, Serialize};

/// The first match of each second that had one: a bust does not say when its match was. 16 bytes for each such second.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(super) struct MatchTimes(Vec<(MatchNumber, Nanos)>);

impl MatchTimes {
    /// Takes the next trade of any symbol.
    pub fn add(&mut self, trade: &Trade) {
        if self.0.last().is_none_or(|(_, time)| time.0 / SECOND != trade.time.0 / SECOND) {
            self.0.push((trade.match_number, trade.time));
        }
    }

    /// A time in the second of this match. O(log seconds).
    pub fn of(&self, number: MatchNumber) -> Option<Nanos> {
        let behind = self.0.partition_point(|(first, _)| first.0 <= number.0);
        Some(self.0[behind.checked_sub(1)?].1)
    }
}

impl SymbolRecords {
    /// `time`: in the second of the match. O(trades and candles kept).
    pub(super) fn bust(&mut self, seq: Seq, time: Nanos, broken: &Broken) {
        let number = broken.match_number;
        let index = self.trades.partition_point(|trade| trade.match_number.0 < number.0);
        if let Some(trade) = self.trades.get_mut(index).filter(|of| of.match_number == number) {
            trade.busted = true;
        }
        self.busts.push((seq, number));
        let (shares, cash) = (u64::from(broken.quantity.0), broken.price.times(broken.quantity).0);
        let mut shorter = None;
        for resolution in Resolution::all() {
            let start = self.candles.start(resolution, time);
            let is_within = |time| self.candles.start(resolution, time) == start;
            let trades = self.trades.iter().filter(|trade| !trade.busted && is_within(trade.time));
            let of_trades = joined(trades.map(|trade| Candle::first(start, trade)));
            let parts = shorter.into_iter().flat_map(|shorter| self.candles.of(shorter).iter());
            let of_parts = joined(parts.filter(|part| is_within(part.start)).copied());
            shorter = Some(resolution);

            let ring = self.candles.of_mut(resolution);
            let index = ring.partition_point(|candle| candle.start < start);
            let Some(candle) = ring.get_mut(index).filter(|candle| candle.start == start) else {
                continue;
            };
            candle.trades = candle.trades.saturating_sub(1);
            candle.volume = candle.volume.saturating_sub(shares);
            candle.turnover.0 = candle.turnover.0.saturating_sub(cash);
            let mut found = [of_trades, of_parts].into_iter().flatten();
            if candle.trades == 0 {
                ring.remove(index);
            } else if let Some(whole) = found.find(|found| found.trades == candle.trades) {
                // Streams need candles in the order of `changed`.
                *candle = Candle { start, changed: candle.changed, ..whole };
            }
        }
        self.statistics.set(seq, self.candles.of(Resolution::DAY).last());
    }
}

fn joined(parts: impl Iterator<Item = Candle>) -> Option<Candle> {
    parts.reduce(|mut all, next| {
        all.join(&next);
        all
    })
}
