//! [`Instructions`]: what makes an order more than a plain one. OUCH spreads that over four letters and seven tags.

use super::report::mark_short;
use super::{Accepted, Appendage, Enter, Expiry, Replace};
use crate::types::{Price, Quantity, SelfMatchGroup, ShortMark};

/// What happens when an incoming order meets a resting order of its own group: the value of tag 29.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum SelfMatch {
    /// `N`: they trade.
    None,
    /// `W`: the rest of the incoming order is canceled.
    Newest,
    /// `O`: the resting order is canceled.
    Oldest,
    /// `B`, defined by rialto: both are canceled.
    Both,
    /// `D`, and `Y` in orders: both lose the shares of the smaller one.
    Decrement,
}

impl SelfMatch {
    /// Its letter on the wire.
    #[inline]
    pub fn letter(self) -> u8 {
        match self {
            SelfMatch::None => b'N',
            SelfMatch::Newest => b'W',
            SelfMatch::Oldest => b'O',
            SelfMatch::Both => b'B',
            SelfMatch::Decrement => b'D',
        }
    }

    /// From the wire's letter; `None` also for `*`, the firm's default.
    #[inline]
    pub fn from_letter(letter: u8) -> Option<SelfMatch> {
        Some(match letter {
            b'N' => SelfMatch::None,
            b'W' => SelfMatch::Newest,
            b'O' => SelfMatch::Oldest,
            b'B' => SelfMatch::Both,
            b'D' | b'Y' => SelfMatch::Decrement,
            _ => return None,
        })
    }
}

/// The auction that an order is for. What it does not fill is canceled.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
#[repr(u8)]
pub enum Cross {
    /// That of the opening or re-opening call that runs now.
    Open = b'O',
    /// The same, by the standard's letter for re-openings.
    Reopen = b'H',
    /// The closing auction. The order can be entered all day.
    Close = b'C',
}

/// How long an order lives that is neither immediate nor for the day.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum GoodTill {
    /// Time in force `6`, tag 15: for 1 to 86,399 s from its entry, at most to the end of the day.
    Seconds(u32),
    /// Time in force `6` in a report that does not repeat the seconds. A new order with it is rejected.
    Time,
    /// Time in force `1`, tag 203: to the end of this date, days since 1970 ([`days_of`](crate::types::gregorian::days_of)).
    Date(u32),
    /// Time in force `1`: for as many days as the venue allows. Also in a report that does not repeat the date.
    Canceled,
}

impl GoodTill {
    /// Its time in force.
    #[inline]
    pub fn letter(self) -> u8 {
        match self {
            GoodTill::Seconds(_) | GoodTill::Time => b'6',
            GoodTill::Date(_) | GoodTill::Canceled => b'1',
        }
    }

    /// From a time in force and its seconds or date, 0 = not stated; `None` for every other time in force.
    #[inline]
    pub fn new(letter: u8, value: u32) -> Option<GoodTill> {
        Some(match (letter, value) {
            (b'6', 0) => GoodTill::Time,
            (b'6', _) => GoodTill::Seconds(value),
            (b'1', 0) => GoodTill::Canceled,
            (b'1', _) => GoodTill::Date(value),
            _ => return None,
        })
    }

    /// The tag that goes with its time in force.
    #[inline]
    pub fn expiry(self) -> Option<Expiry> {
        match self {
            GoodTill::Seconds(seconds) => Some(Expiry::Seconds(seconds)),
            GoodTill::Date(days) => Some(Expiry::Date(days)),
            GoodTill::Time | GoodTill::Canceled => None,
        }
    }

    /// Its seconds or date; 0 = not stated.
    #[inline]
    pub fn value(self) -> u32 {
        self.expiry().map_or(0, Expiry::value)
    }
}

/// How a new order may trade. The default asks for nothing, and has no tag. The exchange checks the values, and which of
/// them go together: `docs/rules.md`.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct Instructions {
    /// Tag 12: the order is canceled if it would trade on entry.
    pub post_only: bool,
    /// Tag 29; `None` = the firm's default.
    pub self_match: Option<SelfMatch>,
    /// Display `N`: no feed shows the order.
    pub hidden: bool,
    /// The order trades only in this auction.
    pub cross: Option<Cross>,
    /// Tag 5: the order shows so many shares at a time.
    pub peak: Option<Quantity>,
    /// Tag 202: the order waits, unseen, for a match at this price or beyond.
    pub stop: Option<Price>,
    /// Takes the place of the order's time in force.
    pub good_till: Option<GoodTill>,
    /// Takes the place of a sell's side letter. A buy ignores it.
    pub short: Option<ShortMark>,
    /// Tag 30: self-match prevention holds between the firm's orders that name the same group, also across accounts.
    pub group: Option<SelfMatchGroup>,
}

impl Instructions {
    /// Post-only and self-match prevention. Set the other fields afterwards.
    #[inline]
    pub fn new(post_only: bool, self_match: Option<SelfMatch>) -> Instructions {
        Instructions { post_only, self_match, ..Instructions::default() }
    }

    /// What an order's tags say, and its time in force, display and cross.
    fn of(
        tags: &Appendage,
        [tif, display, cross]: [u8; 3],
        short: Option<ShortMark>,
    ) -> Instructions {
        let Appendage { post_only, self_match, group, peak, stop, expiry, .. } = *tags;
        let crosses = [Cross::Open, Cross::Reopen, Cross::Close];
        Instructions {
            post_only,
            self_match,
            hidden: display == b'N',
            cross: crosses.into_iter().find(|known| *known as u8 == cross),
            peak,
            stop,
            good_till: GoodTill::new(tif, expiry.map_or(0, Expiry::value)),
            short,
            group,
        }
    }

    /// `tif` and `display`, or the letters that these instructions need in their place.
    #[inline]
    fn letters(&self, tif: u8, display: u8) -> (u8, u8) {
        (self.good_till.map_or(tif, GoodTill::letter), if self.hidden { b'N' } else { display })
    }
}

impl Enter {
    /// What its letters and tags say.
    pub fn instructions(&self) -> Instructions {
        let letters = [self.tif, self.display, self.cross];
        Instructions::of(&self.appendage, letters, ShortMark::from_letter(self.side))
    }

    /// The same order with the letters and tags of `instructions`.
    #[inline]
    #[must_use]
    pub fn with(mut self, instructions: &Instructions) -> Enter {
        let Instructions { post_only, self_match, group, peak, stop, .. } = *instructions;
        let expiry = instructions.good_till.and_then(GoodTill::expiry);
        self.appendage =
            Appendage { post_only, self_match, group, peak, stop, expiry, ..self.appendage };
        (self.tif, self.display) = instructions.letters(self.tif, self.display);
        self.cross = instructions.cross.map_or(self.cross, |cross| cross as u8);
        mark_short(&mut self.side, instructions.short);
        self
    }
}

impl Replace {
    /// The same replace for an order that has these `instructions`. The new order keeps them all. But the replace must repeat
    /// their time in force and display, or the exchange cancels the order.
    #[inline]
    #[must_use]
    pub fn with(mut self, instructions: &Instructions) -> Replace {
        (self.tif, self.display) = instructions.letters(self.tif, self.display);
        self
    }
}

impl Accepted {
    /// The instructions that it repeats. On a day of core version 3 an iceberg or a stop lacks its seconds or date. On a day of version 6 one
    /// that has them lacks its group.
    pub fn instructions(&self) -> Instructions {
        Instructions::of(&self.appendage, [self.tif, self.display, self.cross], self.short)
    }
}
