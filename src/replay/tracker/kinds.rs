//! What kind of order it is: how long it lives, what it shows, and when it enters.

use rialto_base::types::*;
use rialto_base::wire::ouch::Lifetime;
use rialto_exchange::command::{GOOD_TILL_CANCELED, GOOD_TILL_TIME};
use rialto_exchange::event::{CanceledBy, Conditioned};
use serde::{Deserialize, Serialize};

/// The default is that of an ordinary order.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Kind {
    /// Shares that it shows at most; 0 = all.
    pub peak: Quantity,
    /// Stop price; 0 = none.
    pub stop: Price,
    /// It shows nothing.
    pub hidden: bool,
}

/// [`Conditioned`] in a form that can be saved. The default is that of an order without such an event.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Conditions {
    /// Shares that it shows at most.
    pub peak: Option<Quantity>,
    /// Stop price.
    pub stop: Option<Price>,
    /// How far it may trade: of a market order, the protection price.
    pub limit: Option<Price>,
    /// When it expires.
    pub expires: Option<Nanos>,
    /// Its last date, days since 1970.
    pub last_date: Option<u32>,
    /// Its reference on the day before, if it was carried over.
    pub earlier: Option<OrderRef>,
}

impl Conditions {
    /// How long an order lives that was accepted at `time` with OUCH's letters for Time In Force and Cross Type. One that is
    /// good till canceled has a date by then.
    pub fn lifetime(&self, (tif, cross): (u8, u8), minimum: Quantity, time: Nanos) -> Lifetime {
        match (cross, tif, minimum) {
            (b'O' | b'H', ..) => Lifetime::OnOpen,
            (b'C', ..) => Lifetime::OnClose,
            (_, b'0', _) => Lifetime::Day,
            (_, GOOD_TILL_TIME, _) => {
                let seconds = self.expires.map_or(0, |at| at.since(time) / 1_000_000_000);
                Lifetime::Seconds(seconds.try_into().unwrap_or(u32::MAX))
            }
            (_, GOOD_TILL_CANCELED, _) => {
                self.last_date.map_or(Lifetime::TillCanceled, Lifetime::Date)
            }
            (.., Quantity(0)) => Lifetime::Immediate,
            _ => Lifetime::FillOrKill,
        }
    }

    /// `display`: the order's letter.
    pub fn kind(&self, display: u8) -> Kind {
        let (peak, stop) = (self.peak.unwrap_or_default(), self.stop.unwrap_or_default());
        // Days of rialto 0.1 showed an order with this letter. They have no conditions.
        Kind { peak, stop, hidden: display == b'N' && *self != Conditions::default() }
    }
}

impl From<&Conditioned> for Conditions {
    fn from(m: &Conditioned) -> Conditions {
        fn known<T: Default + PartialEq>(value: T) -> Option<T> {
            (value != T::default()).then_some(value)
        }
        Conditions {
            peak: known(m.peak),
            stop: known(m.stop),
            limit: known(m.limit),
            expires: known(m.expires),
            last_date: known(m.last_date),
            earlier: known(m.earlier),
        }
    }
}

/// The mark whose [`ShortMark::word`] this is.
pub fn short_mark(word: &str) -> Option<ShortMark> {
    [ShortMark::Short, ShortMark::Exempt].into_iter().find(|mark| mark.word() == word)
}

/// An execution's letter of liquidity, as answers and reports say it.
pub fn liquidity_text(letter: u8) -> &'static str {
    match letter {
        b'A' => "added",
        b'J' => "added hidden",
        b'O' => "opening auction",
        b'K' => "reopening auction",
        b'C' => "closing auction",
        _ => "removed",
    }
}

/// Who canceled, as reports and files say it. `by`: a [`CanceledBy`]; `None` for any other byte.
pub fn canceled_by_text(by: u8) -> Option<&'static str> {
    let all = [
        (CanceledBy::Client, "client"),
        (CanceledBy::Terms, "terms"),
        (CanceledBy::Throttle, "throttle"),
        (CanceledBy::Disconnect, "disconnect"),
        (CanceledBy::EndOfDay, "end of day"),
        (CanceledBy::Operator, "operator"),
        (CanceledBy::Officer, "risk officer"),
        (CanceledBy::Prevention, "self-match prevention"),
        (CanceledBy::MatchLimit, "limit of matches"),
        (CanceledBy::Carry, "next day"),
        (CanceledBy::Capacity, "capacity"),
    ];
    all.into_iter().find(|(known, _)| *known as u8 == by).map(|(_, text)| text)
}

/// Why [`CanceledBy::Carry`] cancels an order. OUCH has only its general reason `Z` for that.
pub const NOT_CARRIED: &str = "it came from the day before, and its symbol has had a rename, a split, a dividend or a new \
                               reference price, or it fails a check of today";

/// Why an order lost open shares, by OUCH's letter and the byte of a [`CanceledBy`].
pub fn cancel_words(reason: u8, by: u8) -> &'static str {
    match by == CanceledBy::Carry as u8 {
        true => NOT_CARRIED,
        false => rialto_base::wire::ouch::words::cancel_text(reason),
    }
}
