//! A symbol's figures of the day.

use super::{Candle, Trade};
use rialto_base::types::*;
use serde::{Deserialize, Serialize};

/// Since the day's begin, without busted trades. Prices are `None` before the first trade.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Statistics {
    /// Last price of the day before; `None` = not known.
    pub previous_close: Option<Price>,
    /// The reference price of a symbol that an act has added today. It has no previous close.
    pub listed_at: Option<Price>,
    /// First price.
    pub open: Option<Price>,
    /// Highest.
    pub high: Option<Price>,
    /// Lowest.
    pub low: Option<Price>,
    /// The price of record: the newest, or what an operator has set since.
    pub last: Option<Price>,
    /// Shares traded.
    pub volume: u64,
    /// Cash that changed hands.
    pub turnover: Notional,
    /// Matches.
    pub trades: u64,
    /// Event of the newest trade or bust.
    pub changed: Seq,
}

impl Statistics {
    /// Before the first trade.
    pub fn new(previous_close: Option<Price>) -> Statistics {
        Statistics { previous_close, ..Statistics::default() }
    }

    /// The price with which the day began.
    pub fn reference(&self) -> Option<Price> {
        self.previous_close.or(self.listed_at)
    }

    /// Takes the figures of the day's candle, which the event `seq` has changed. `None` = no trade is left.
    pub fn set(&mut self, seq: Seq, day: Option<&Candle>) {
        *self = Statistics {
            changed: seq,
            listed_at: self.listed_at,
            ..Statistics::new(self.previous_close)
        };
        if let Some(day) = day {
            [self.open, self.high, self.low, self.last] =
                [day.open, day.high, day.low, day.close].map(Some);
            (self.volume, self.turnover, self.trades) =
                (day.volume, day.turnover, day.trades.into());
        }
    }

    /// Takes the next trade.
    pub fn add(&mut self, trade: &Trade) {
        let price = trade.price;
        self.open.get_or_insert(price);
        self.high = Some(self.high.map_or(price, |high| high.max(price)));
        self.low = Some(self.low.map_or(price, |low| low.min(price)));
        self.last = Some(price);
        self.volume += u64::from(trade.quantity.0);
        self.turnover.0 = self.turnover.0.saturating_add(price.times(trade.quantity).0);
        self.trades += 1;
        self.changed = trade.seq;
    }
}
