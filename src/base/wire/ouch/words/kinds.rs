//! Kinds of orders in words. Cold, as `words` is.

use std::fmt;

use super::{Decimal, cancel_text};
use crate::types::ShortMark;
use crate::types::text::date_text;
use crate::wire::ouch::{Cross, GoodTill, Instructions};

/// Shows the kind of an order, to stand behind its price: `, shows 100 at a time, good till canceled`. Nothing for a plain
/// order, for post-only and for self-match prevention.
#[derive(Clone, Copy, Debug)]
pub struct KindWords<'a>(pub &'a Instructions);

impl fmt::Display for KindWords<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Instructions { hidden, cross, peak, stop, good_till, short, .. } = *self.0;
        f.write_str(match short {
            Some(ShortMark::Short) => ", short",
            Some(ShortMark::Exempt) => ", short exempt",
            None => "",
        })?;
        if hidden {
            f.write_str(", hidden")?;
        }
        if let Some(peak) = peak {
            write!(f, ", shows {} at a time", peak.0)?;
        }
        if let Some(stop) = stop {
            write!(f, ", waits for the stop price {}", Decimal(stop.0.into()))?;
        }
        f.write_str(match cross {
            Some(Cross::Open | Cross::Reopen) => ", only for the auction of this call",
            Some(Cross::Close) => ", only for the closing auction",
            None => "",
        })?;
        match good_till {
            Some(GoodTill::Seconds(seconds)) => write!(f, ", good for {seconds} s"),
            Some(GoodTill::Time) => f.write_str(", good for a limited time"),
            Some(GoodTill::Date(days)) => write!(f, ", good till {}", date_text(days.into())),
            Some(GoodTill::Canceled) => f.write_str(", good till canceled"),
            None => Ok(()),
        }
    }
}

/// As [`cancel_text`], for an order with these instructions: some reasons mean more for some kinds.
pub fn cancel_cause(reason: u8, instructions: &Instructions) -> &'static str {
    match (reason, instructions.good_till.map(GoodTill::letter)) {
        (b'I', _) if instructions.cross.is_some() => "its auction is over, and did not fill it",
        (b'G', _) => "it is post-only, and would have traded at once, or a call has begun",
        (b'T', Some(b'6')) => "its time is over, or the day has ended",
        (b'T', Some(_)) => "its last day has ended",
        (b'Z', Some(b'1')) => {
            "by the exchange (the reference price was changed overnight, replace above the rate, or limit of matches)"
        }
        _ => cancel_text(reason),
    }
}
