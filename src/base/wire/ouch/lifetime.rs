//! How long an order lives. OUCH spreads that over Time In Force, Cross Type, the minimum quantity and two tags.

use super::{Cross, GoodTill, Instructions};

/// How long an order lives.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
#[non_exhaustive]
pub enum Lifetime {
    /// Until the day ends.
    Day,
    /// What does not trade at once is canceled.
    Immediate,
    /// All of it trades at once, or nothing.
    FillOrKill,
    /// For 1 to 86,399 s from its entry, at most until the day ends.
    Seconds(u32),
    /// Until the end of this date, in days since 1970 ([`days_of`](crate::types::gregorian::days_of)).
    Date(u32),
    /// For as many days as the venue allows.
    TillCanceled,
    /// Only for the auction of the opening or re-opening call that runs now.
    OnOpen,
    /// Only for the closing auction.
    OnClose,
}

impl Lifetime {
    /// That of an open order with these instructions.
    pub fn of_open(instructions: &Instructions) -> Lifetime {
        match (instructions.cross, instructions.good_till) {
            (Some(Cross::Open | Cross::Reopen), _) => Lifetime::OnOpen,
            (Some(Cross::Close), _) => Lifetime::OnClose,
            (_, Some(GoodTill::Seconds(seconds))) => Lifetime::Seconds(seconds),
            (_, Some(GoodTill::Date(days))) => Lifetime::Date(days),
            (_, Some(GoodTill::Canceled)) => Lifetime::TillCanceled,
            _ => Lifetime::Day,
        }
    }

    /// Sets `good_till` and `cross` of a new order's instructions.
    #[inline]
    pub fn instruct(self, instructions: &mut Instructions) {
        (instructions.good_till, instructions.cross) = match self {
            Lifetime::Day | Lifetime::Immediate | Lifetime::FillOrKill => (None, None),
            Lifetime::Seconds(seconds) => (Some(GoodTill::Seconds(seconds)), None),
            Lifetime::Date(days) => (Some(GoodTill::Date(days)), None),
            Lifetime::TillCanceled => (Some(GoodTill::Canceled), None),
            Lifetime::OnOpen => (None, Some(Cross::Open)),
            Lifetime::OnClose => (None, Some(Cross::Close)),
        };
    }

    /// False if the order ends with the command that enters it.
    #[inline]
    pub fn rests(self) -> bool {
        !matches!(self, Lifetime::Immediate | Lifetime::FillOrKill)
    }

    /// True if the order can stay open over a night.
    #[inline]
    pub fn spans_days(self) -> bool {
        matches!(self, Lifetime::Date(_) | Lifetime::TillCanceled)
    }
}
