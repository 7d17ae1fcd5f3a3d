//! One trade, as the tape has it.

use rialto::exchange::event::Executed;
use rialto::types::*;
use serde::{Deserialize, Serialize};

/// A match: once, though both sides have an event.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Trade {
    /// Match number of the day.
    pub match_number: MatchNumber,
    /// Number of the resting order's event.
    pub seq: Seq,
    /// Time of the command that caused it.
    pub time: Nanos,
    /// Price of the resting order.
    pub price: Price,
    /// Shares.
    pub quantity: Quantity,
    /// Side of the order that came in and traded.
    pub aggressor: Side,
}

impl Trade {
    /// Of the resting side's event.
    pub fn new(seq: Seq, time: Nanos, resting: &Executed) -> Trade {
        Trade {
            match_number: resting.match_number,
            seq,
            time,
            price: resting.price,
            quantity: resting.quantity,
            aggressor: resting.side.opposite(),
        }
    }
}
