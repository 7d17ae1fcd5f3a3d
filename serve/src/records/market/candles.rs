//! Candles of a symbol, made from its trades.

use super::{Ring, Trade};
use rialto::types::*;
use serde::{Deserialize, Serialize};

const SECOND: u64 = 1_000_000_000;

/// Length of a candle.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Resolution(u8);

/// Name, seconds, and how many are kept of a symbol where there are up to 400 symbols.
pub const RESOLUTIONS: [(&str, u64, usize); 6] = [
    ("1s", 1, 3_600),
    ("1m", 60, 1_440),
    ("5m", 300, 288),
    ("15m", 900, 96),
    ("1h", 3_600, 24),
    ("1d", 86_400, 1),
];

impl Resolution {
    /// By name, such as `1m`.
    pub fn of(name: &str) -> Option<Resolution> {
        let index = RESOLUTIONS.iter().position(|(known, ..)| *known == name)?;
        Some(Resolution(index as u8))
    }

    /// All, shortest first.
    pub fn all() -> impl Iterator<Item = Resolution> {
        (0..RESOLUTIONS.len() as u8).map(Resolution)
    }

    /// Its name.
    pub fn name(self) -> &'static str {
        RESOLUTIONS[usize::from(self.0)].0
    }

    /// Its length.
    pub fn seconds(self) -> u64 {
        RESOLUTIONS[usize::from(self.0)].1
    }

    /// First moment of the candle with this time. `midnight`: the last one before the day began, in the venue's zone.
    pub fn start(self, time: Nanos, midnight: Nanos) -> Nanos {
        match self.seconds() {
            86_400 => midnight,
            seconds => Nanos(time.0 - time.0 % (seconds * SECOND)),
        }
    }
}

/// What traded within a length of time. Without a trade there is no candle.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Candle {
    /// Its first moment. That of the day's candle is the midnight before the day began, in the venue's zone;
    /// all others start at whole multiples of their length in UTC.
    pub start: Nanos,
    /// First price.
    pub open: Price,
    /// Highest.
    pub high: Price,
    /// Lowest.
    pub low: Price,
    /// Last.
    pub close: Price,
    /// Matches.
    pub trades: u32,
    /// Shares.
    pub volume: u64,
    /// Cash that changed hands.
    pub turnover: Notional,
    /// Event of its last trade.
    pub changed: Seq,
}

impl Candle {
    /// Of its first trade.
    pub fn first(start: Nanos, trade: &Trade) -> Candle {
        Candle {
            start,
            open: trade.price,
            high: trade.price,
            low: trade.price,
            close: trade.price,
            trades: 1,
            volume: trade.quantity.0.into(),
            turnover: trade.price.times(trade.quantity),
            changed: trade.seq,
        }
    }

    /// Takes the next trade.
    pub fn add(&mut self, trade: &Trade) {
        self.high = self.high.max(trade.price);
        self.low = self.low.min(trade.price);
        self.close = trade.price;
        self.trades = self.trades.saturating_add(1);
        self.volume += u64::from(trade.quantity.0);
        self.turnover.0 = self.turnover.0.saturating_add(trade.price.times(trade.quantity).0);
        self.changed = trade.seq;
    }

    /// Takes in the next candle: both together make a longer one.
    pub fn join(&mut self, next: &Candle) {
        self.high = self.high.max(next.high);
        self.low = self.low.min(next.low);
        self.close = next.close;
        self.trades = self.trades.saturating_add(next.trades);
        self.volume += next.volume;
        self.turnover.0 = self.turnover.0.saturating_add(next.turnover.0);
        self.changed = next.changed;
    }
}

/// All resolutions of one symbol.
#[derive(Serialize, Deserialize)]
pub struct Candles {
    midnight: Nanos,
    rings: [Ring<Candle>; RESOLUTIONS.len()],
}

impl Candles {
    /// `share`: how many are kept where that many are in the table above.
    pub fn new(midnight: Nanos, share: impl Fn(usize) -> usize) -> Candles {
        Candles { midnight, rings: RESOLUTIONS.map(|(_, _, kept)| Ring::new(share(kept))) }
    }

    /// Those of one resolution, oldest first.
    pub fn of(&self, resolution: Resolution) -> &Ring<Candle> {
        &self.rings[usize::from(resolution.0)]
    }

    /// Longer ones, oldest first: candles of `resolution` that begin within the same `seconds` since 1970 make one.
    /// 0 = as they are. Without the oldest one where its beginning may be kept no longer. Copies them: O(candles kept).
    pub fn joined(&self, resolution: Resolution, seconds: u64) -> Vec<Candle> {
        let candles = self.of(resolution);
        let mut joined: Vec<Candle> = Vec::new();
        for candle in candles.iter() {
            let late = candle.start.0.checked_rem(seconds * SECOND).unwrap_or(0);
            let start = Nanos(candle.start.0 - late);
            match joined.last_mut().filter(|last| last.start == start) {
                Some(last) => last.join(candle),
                None => joined.push(Candle { start, ..*candle }),
            }
        }
        let oldest = joined.first().zip(candles.get(0));
        if candles.is_full() && oldest.is_some_and(|(longer, first)| longer.start < first.start) {
            joined.remove(0);
        }
        joined
    }

    /// Takes the next trade. O(1).
    pub fn add(&mut self, trade: &Trade) {
        for (ring, resolution) in self.rings.iter_mut().zip(Resolution::all()) {
            let start = resolution.start(trade.time, self.midnight);
            match ring.last_mut() {
                Some(candle) if candle.start == start => candle.add(trade),
                _ => ring.push(Candle::first(start, trade)),
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_longer_candle_lacks_none_of_its_trades() {
        let minutes = Resolution::of("1m").unwrap();
        let mut candles = Candles::new(Nanos(0), |_| 7);
        let mut trades = Vec::new();
        for minute in 0..10 {
            candles.add(&Trade {
                match_number: MatchNumber(minute + 1),
                seq: Seq(minute + 1),
                time: Nanos(minute * 60 * SECOND),
                price: Price(10_000),
                quantity: Quantity(1),
                aggressor: Side::Buy,
            });
            let longer = candles.joined(minutes, 300);
            trades.push(longer.iter().map(|candle| candle.trades).collect::<Vec<u32>>());
        }
        assert_eq!((&trades[4], &trades[6]), (&vec![5], &vec![5, 2]));
        // From then on the first minute is gone.
        assert_eq!((&trades[7], &trades[9]), (&vec![3], &vec![5]));
    }
}
