//! Candles of a symbol, made from its trades.

use super::{Ring, Trade};
use rialto_base::types::units::SECOND;
use rialto_base::types::*;
use serde::{Deserialize, Serialize};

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
    /// The whole trading day.
    pub const DAY: Resolution = Resolution(RESOLUTIONS.len() as u8 - 1);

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
            seconds => Candle::start_of(time, seconds, midnight),
        }
    }
}

/// What traded within a length of time. Without a trade there is no candle.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Candle {
    /// Its first moment. That of the day's candle is the midnight before the day began, in the venue's zone;
    /// for all others see [`Candle::start_of`].
    pub start: Nanos,
    /// First price.
    pub open: Price,
    /// Highest price of a trade. Users get [`Candle::around_close`].
    pub high: Price,
    /// Lowest price of a trade.
    pub low: Price,
    /// Last. That of the day's candle is the price of record, which an operator may have set outside `low` and `high`.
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
    /// Start of the candle of `seconds` that has `time`: a whole multiple in UTC, moved so that hours are those of the
    /// venue's clock, also in India. `midnight`: any one in the venue's zone.
    pub fn start_of(time: Nanos, seconds: u64, midnight: Nanos) -> Nanos {
        // All real zones are whole quarters of an hour from UTC. Only then is an hour made of four stored quarters.
        let shift =
            Some(midnight.0 % (3_600 * SECOND)).filter(|ns| ns.is_multiple_of(900 * SECOND));
        let since = time.0.saturating_sub(shift.unwrap_or(0));
        Nanos(time.0 - since % (seconds * SECOND))
    }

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

    /// With a low and a high that include its close, as charts and checks of data expect.
    pub fn around_close(self) -> Candle {
        Candle { high: self.high.max(self.close), low: self.low.min(self.close), ..self }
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

    /// The same, to change them.
    pub fn of_mut(&mut self, resolution: Resolution) -> &mut Ring<Candle> {
        &mut self.rings[usize::from(resolution.0)]
    }

    /// First moment of the candle with this time.
    pub(super) fn start(&self, resolution: Resolution, time: Nanos) -> Nanos {
        resolution.start(time, self.midnight)
    }

    /// Gives the day's candle this close, by the event `seq`. False if there is no such candle, or it has this close.
    pub fn set_close(&mut self, seq: Seq, close: Price) -> bool {
        let day = self.of_mut(Resolution::DAY).last_mut().filter(|day| day.close != close);
        day.map(|day| (day.close, day.changed) = (close, seq)).is_some()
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
    fn hours_are_those_of_the_venue() {
        let at = |minutes: u64| Nanos((20_000 * 1_440 + minutes) * 60 * SECOND);
        let start = |name, midnight| Resolution::of(name).unwrap().start(at(1_700), at(midnight));
        // New York, India and Nepal.
        assert_eq!(
            [300, 1_110, 1_095].map(|zone| start("1h", zone)),
            [1_680, 1_650, 1_695].map(at)
        );
        assert_eq!([300, 1_110, 1_095].map(|zone| start("15m", zone)), [at(1_695); 3]);
    }
}
