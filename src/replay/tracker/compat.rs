//! What release 0.4.0 had here, and the product does not use.
#![allow(clippy::disallowed_types)]

use rialto_base::types::Quantity;
use rialto_exchange::command::{GOOD_TILL_CANCELED, GOOD_TILL_TIME};
use serde::{Deserialize, Serialize};

/// A [`Lifetime`](super::Lifetime) without its seconds or its date.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Lives {
    /// Until it is filled or canceled, or the day ends.
    Day,
    /// What does not trade at once is canceled.
    Immediate,
    /// All of it trades at once, or nothing.
    FillOrKill,
    /// Until a time of its day.
    TillTime,
    /// Through a last date.
    TillCanceled,
    /// For the opening or re-opening auction whose call runs.
    OnOpen,
    /// For the closing auction.
    OnClose,
}

impl Lives {
    /// From the letters of time in force and cross, and the minimum quantity.
    pub fn new(tif: u8, cross: u8, minimum: Quantity) -> Lives {
        match (cross, tif, minimum) {
            (b'O' | b'H', ..) => Lives::OnOpen,
            (b'C', ..) => Lives::OnClose,
            (_, b'0', _) => Lives::Day,
            (_, GOOD_TILL_TIME, _) => Lives::TillTime,
            (_, GOOD_TILL_CANCELED, _) => Lives::TillCanceled,
            (.., Quantity(0)) => Lives::Immediate,
            _ => Lives::FillOrKill,
        }
    }

    /// False when it ends with the command that enters it.
    pub fn rests(self) -> bool {
        !matches!(self, Lives::Immediate | Lives::FillOrKill)
    }
}
