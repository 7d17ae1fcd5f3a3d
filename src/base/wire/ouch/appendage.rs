//! [`Appendage`]: the tags of a new order, which its Accepted repeats.

use super::tags::*;
use super::{RequestError, SelfMatch};
use crate::types::{AccountName, Alpha, Price, Quantity, SelfMatchGroup, gregorian};

/// The tags of a new order. The default has none. The exchange checks their values, and which of them go together.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Appendage {
    /// Tag 2, Firm: the account. Absent = the session's default account.
    pub account: Option<AccountName>,
    /// Tag 3, MinQty: shares.
    pub min_quantity: Option<u32>,
    /// Tag 12: the order is canceled if it would trade on entry.
    pub post_only: bool,
    /// Tag 29. Absent = the firm's default.
    pub self_match: Option<SelfMatch>,
    /// Tag 30: the order's group for self-match prevention.
    pub group: Option<SelfMatchGroup>,
    /// Tag 5: the order shows so many shares at a time.
    pub peak: Option<Quantity>,
    /// Tag 202: the order waits for a match at this price or beyond.
    pub stop: Option<Price>,
    /// Tag 15 or 203.
    pub expiry: Option<Expiry>,
}

/// When an order ends.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Expiry {
    /// Tag 15, with time in force `6`: so many seconds after its entry.
    Seconds(u32),
    /// Tag 203, with time in force `1`: at the end of this date, in days since 1970.
    Date(u32),
}

impl Expiry {
    /// Its seconds or its date.
    #[inline]
    pub fn value(self) -> u32 {
        let (Expiry::Seconds(value) | Expiry::Date(value)) = self;
        value
    }
}

impl Appendage {
    /// Bytes of all its tags together.
    pub(super) const BYTES_MAX: usize = 6 + 6 + 3 + 3 + 4 + 6 + 10 + 6;

    /// Writes account and minimum quantity.
    #[inline(always)]
    pub(super) fn put_terms(&self, tags: &mut TagWriter<'_>) {
        tags.put(FIRM, self.account.map(|account| account.0));
        tags.put(MIN_QTY, self.min_quantity.map(u32::to_be_bytes));
    }

    /// Writes all other tags.
    #[inline(always)]
    pub(super) fn put_instructions(&self, tags: &mut TagWriter<'_>) {
        tags.put(POST_ONLY, self.post_only.then_some(*b"P"));
        tags.put(AIQ_STRATEGY, self.self_match.map(|mode| [mode.letter()]));
        tags.put(AIQ_GROUP, self.group.map(|group| group.0));
        tags.put(MAX_FLOOR, self.peak.map(|peak| peak.0.to_be_bytes()));
        tags.put(STOP_PRICE, self.stop.map(|stop| u64::from(stop.0).to_be_bytes()));
        match self.expiry {
            Some(Expiry::Seconds(seconds)) => tags.put(EXPIRE_TIME, Some(seconds.to_be_bytes())),
            Some(Expiry::Date(days)) => tags.put(LAST_DATE, Some(date_on_wire(days).to_be_bytes())),
            None => {}
        }
    }

    /// Takes one tag of an order whose time in force is `tif`. No number but MinQty may be 0, which a command has for "absent".
    #[inline(always)]
    pub(super) fn take(&mut self, number: u8, value: &[u8], tif: u8) -> Result<(), RequestError> {
        let invalid = RequestError::TagValue(number);
        let positive = || match u32::from_be_bytes(sized(number, value)?) {
            0 => Err(invalid),
            word => Ok(word),
        };
        match number {
            FIRM => self.account = Some(Alpha(sized(number, value)?)),
            MIN_QTY => self.min_quantity = Some(u32::from_be_bytes(sized(number, value)?)),
            POST_ONLY => match &sized(number, value)? {
                b"P" => self.post_only = true,
                b"N" => {}
                _ => return Err(invalid),
            },
            AIQ_STRATEGY => match sized(number, value)? {
                [b'*'] => {}
                [letter] => self.self_match = Some(SelfMatch::from_letter(letter).ok_or(invalid)?),
            },
            AIQ_GROUP => match sized(number, value)? {
                [b' ', b' '] => {}
                name @ [b'!'..=b'~', b' '..=b'~'] => self.group = Some(Alpha(name)),
                _ => return Err(invalid),
            },
            MAX_FLOOR => self.peak = Some(Quantity(positive()?)),
            STOP_PRICE => match u64::from_be_bytes(sized(number, value)?) {
                0 => return Err(invalid),
                price => self.stop = Some(Price(u32::try_from(price).unwrap_or(u32::MAX))),
            },
            EXPIRE_TIME if tif == b'6' => self.expiry = Some(Expiry::Seconds(positive()?)),
            LAST_DATE if tif == b'1' => {
                self.expiry = Some(Expiry::Date(days_of(positive()?).ok_or(invalid)?));
            }
            EXPIRE_TIME | LAST_DATE => return Err(invalid),
            _ => return Err(RequestError::not_taken(number)),
        }
        Ok(())
    }
}

/// Days since 1970 as YYYYMMDD.
fn date_on_wire(days: u32) -> u32 {
    u32::try_from(gregorian::number_of(days.into())).unwrap_or(u32::MAX)
}

/// Undoes [`date_on_wire`]; `None` for what is no date after 1970-01-01.
fn days_of(date: u32) -> Option<u32> {
    let days = gregorian::days_of_number(date.into())?;
    u32::try_from(days).ok().filter(|&days| days != 0)
}
