//! One trade, as the tape has it.

use super::Cross;
use rialto_base::types::*;
use rialto_exchange::event::{Event, EventBody, Executed};
use serde::{Deserialize, Serialize};

/// A match: once, though both sides have an event.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Trade {
    /// Match number of the day.
    pub match_number: MatchNumber,
    /// Number of its first event.
    pub seq: Seq,
    /// Time of the command that caused it.
    pub time: Nanos,
    /// Price of the resting order, or of the auction.
    pub price: Price,
    /// Shares.
    pub quantity: Quantity,
    /// Side of the order that came in and traded. `None` in an auction, and where it would tell the side of a hidden order.
    pub aggressor: Option<Side>,
    /// The auction that made it.
    pub auction: Option<Cross>,
    /// An operator has taken it back. It counts in no candle and no statistics.
    pub busted: bool,
}

impl Trade {
    /// The trade that an event tells: a match has two events, and the first one counts.
    pub fn of(seq: Seq, time: Nanos, event: &Event) -> Option<(Locate, Trade)> {
        match &event.body {
            EventBody::Executed(e) if e.is_first() => Some((e.locate, Trade::new(seq, time, e))),
            _ => None,
        }
    }

    /// Of the event that [`Executed::is_first`].
    pub fn new(seq: Seq, time: Nanos, first: &Executed) -> Trade {
        Trade {
            match_number: first.match_number,
            seq,
            time,
            price: first.price,
            quantity: first.quantity,
            aggressor: (first.liquidity == b'A').then(|| first.side.opposite()),
            auction: Cross::of_letter(first.liquidity),
            busted: false,
        }
    }

    /// `buy`, `sell` or `none`.
    pub fn aggressor_text(&self) -> &'static str {
        match self.aggressor {
            Some(Side::Buy) => "buy",
            Some(Side::Sell) => "sell",
            None => "none",
        }
    }
}
