//! What makes an order more than a plain one: its tags 5, 12, 15, 29, 30, 202 and 203, and the letters that go with them.
//!
//! [`Appendage`](super::Appendage) has no place for the tags. So they are added behind a message that is encoded, and taken
//! out of a block before that is decoded: an order without them runs no code of this module.

use super::appendage::{AIQ_STRATEGY, POST_ONLY, put_tag, tags};
use super::inbound::{ENTER_LETTERS, ENTER_SIDE, REPLACE_LETTERS, order_bytes};
use super::outbound::{ACCEPTED_BYTES, ACCEPTED_LETTERS, REPORT_SIDES};
use crate::types::{Alpha, Price, Quantity, SelfMatchGroup, ShortMark, gregorian};

/// Bytes that [`Instructions::put`] adds at most.
pub const INSTRUCTIONS_BYTES_MAX: usize = 3 + 3 + 4 + 6 + 10 + 6;

const MAX_FLOOR: u8 = 5;
const EXPIRE_TIME: u8 = 15;
const AIQ_GROUP: u8 = 30;
/// The venue's own, as is the next one.
pub(crate) const STOP_PRICE: u8 = 202;
pub(crate) const LAST_DATE: u8 = 203;
/// The tags of [`Instructions`].
const NUMBERS: [u8; 7] =
    [POST_ONLY, AIQ_STRATEGY, AIQ_GROUP, MAX_FLOOR, EXPIRE_TIME, STOP_PRICE, LAST_DATE];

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
    /// Time in force `1`, tag 203: to the end of this date, days since 1970 ([`gregorian::days_of`]).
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

    /// Its seconds or date; 0 = not stated.
    #[inline]
    pub fn value(self) -> u32 {
        match self {
            GoodTill::Seconds(value) | GoodTill::Date(value) => value,
            GoodTill::Time | GoodTill::Canceled => 0,
        }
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

    /// Adds its letters and tags to the Enter or Accepted that fills `out[..len]`; returns the new length, at most
    /// [`INSTRUCTIONS_BYTES_MAX`] more. A Replace gets only the letters, and other messages nothing. Panics when `out` is
    /// too short.
    pub fn put(&self, out: &mut [u8], mut len: usize) -> usize {
        let letters = [
            self.good_till.map(GoodTill::letter),
            self.hidden.then_some(b'N'),
            self.cross.map(|cross| cross as u8),
        ];
        for (&at, letter) in letter_places(&out[..len]).iter().zip(letters) {
            out[at] = letter.unwrap_or(out[at]);
        }
        let Some(fixed) = fixed_bytes(&out[..len]) else { return len };
        if let Some(mark) = self.short {
            put_short_mark(out, mark);
        }
        let mut tag = |number, value: &[u8]| len = put_tag(out, fixed, len, number, value);
        if self.post_only {
            tag(POST_ONLY, b"P");
        }
        if let Some(self_match) = self.self_match {
            tag(AIQ_STRATEGY, &[self_match.letter()]);
        }
        if let Some(group) = self.group {
            tag(AIQ_GROUP, &group.0);
        }
        if let Some(peak) = self.peak {
            tag(MAX_FLOOR, &peak.0.to_be_bytes());
        }
        if let Some(stop) = self.stop {
            tag(STOP_PRICE, &u64::from(stop.0).to_be_bytes());
        }
        match self.good_till {
            Some(GoodTill::Seconds(seconds)) => tag(EXPIRE_TIME, &seconds.to_be_bytes()),
            Some(GoodTill::Date(days)) => {
                let (year, month, day) = gregorian::date_of(days.into());
                let date = u32::try_from(year * 10_000 + month * 100 + day).unwrap_or(u32::MAX);
                tag(LAST_DATE, &date.to_be_bytes());
            }
            _ => {}
        }
        len
    }

    /// What an Accepted repeats. On a day of core version 3 an iceberg or a stop lacks its seconds or date. Later one that
    /// has them lacks its group.
    /// `block` is a report as it came; the default for every other report. O(tags).
    pub fn of_accepted(block: &[u8]) -> Instructions {
        if block.first() != Some(&b'A') {
            return Instructions::default();
        }
        let mut found = Instructions::of_letters(block);
        let all = block.get(ACCEPTED_BYTES..).and_then(|bytes| tags(bytes).ok());
        for (number, value) in all.into_iter().flatten().map_while(Result::ok) {
            // A value of a later release says nothing to this one.
            let _ = found.take(number, value);
        }
        found
    }

    /// What the fixed part of an Enter or Accepted says.
    fn of_letters(block: &[u8]) -> Instructions {
        let &[tif, display, cross] = letter_places(block) else { return Instructions::default() };
        let crosses = [Cross::Open, Cross::Reopen, Cross::Close];
        Instructions {
            good_till: GoodTill::new(block[tif], 0),
            hidden: block[display] == b'N',
            short: ShortMark::from_letter(
                block[if block[0] == b'O' { ENTER_SIDE } else { REPORT_SIDES[0] }],
            ),
            cross: crosses.into_iter().find(|known| *known as u8 == block[cross]),
            ..Instructions::default()
        }
    }

    /// Notes one of its tags; `None` for another tag, for a value that is not valid, and for seconds or a date with another
    /// time in force than theirs. No number may be 0, which a command has for "absent".
    fn take(&mut self, number: u8, value: &[u8]) -> Option<()> {
        let word = || value.try_into().ok().map(u32::from_be_bytes).filter(|&word| word != 0);
        match (number, value) {
            (POST_ONLY, b"P") => self.post_only = true,
            (POST_ONLY, b"N") | (AIQ_STRATEGY, b"*") | (AIQ_GROUP, b"  ") => {}
            (AIQ_GROUP, &[first @ b'!'..=b'~', second @ b' '..=b'~']) => {
                self.group = Some(Alpha([first, second]));
            }
            (AIQ_STRATEGY, &[letter]) => self.self_match = Some(SelfMatch::from_letter(letter)?),
            (MAX_FLOOR, _) => self.peak = Some(Quantity(word()?)),
            (STOP_PRICE, _) => {
                let price = value.try_into().ok().map(u64::from_be_bytes).filter(|&p| p != 0)?;
                self.stop = Some(Price(u32::try_from(price).unwrap_or(u32::MAX)));
            }
            (EXPIRE_TIME, _) if self.good_till == Some(GoodTill::Time) => {
                self.good_till = Some(GoodTill::Seconds(word()?));
            }
            (LAST_DATE, _) if self.good_till == Some(GoodTill::Canceled) => {
                let date = u64::from(word()?);
                let days = gregorian::days_of(date / 10_000, date / 100 % 100, date % 100);
                self.good_till = Some(GoodTill::Date(days.filter(|&days| days != 0)? as u32));
            }
            _ => return None,
        }
        Some(())
    }
}

/// The instructions of a new order, and its block without their tags, for [`decode_inbound`](super::decode_inbound). The
/// new block is written to `out`; it keeps its letters.
///
/// `None` when the block is no O with a well-formed appendage, when one of these tags is not valid or comes twice, and
/// when `out` is too short for the new block. O(length).
pub fn split_instructions<'a>(block: &[u8], out: &'a mut [u8]) -> Option<(Instructions, &'a [u8])> {
    let fixed = fixed_bytes(block).filter(|_| block[0] == b'O')?;
    let (mut found, mut len) = (Instructions::of_letters(block), fixed + 2);
    let mut seen = [false; NUMBERS.len()];
    let head = out.get_mut(..len)?;
    head[..fixed].copy_from_slice(&block[..fixed]);
    head[fixed..].fill(0);
    for tag in tags(&block[fixed..]).ok()? {
        let (number, value) = tag.ok()?;
        match NUMBERS.iter().position(|&known| known == number) {
            None => len = put_tag(out.get_mut(..len + 2 + value.len())?, fixed, len, number, value),
            Some(at) if seen[at] => return None,
            Some(at) => {
                seen[at] = true;
                found.take(number, value)?;
            }
        }
    }
    Some((found, &out[..len]))
}

/// Marks the Enter, Accepted or Replaced of a sell at the start of `out`; any other message stays as it is. `U` is taken for
/// the report. Panics when `out` is too short.
#[inline]
pub fn put_short_mark(out: &mut [u8], mark: ShortMark) {
    let at = match out[0] {
        b'O' => ENTER_SIDE,
        b'A' => REPORT_SIDES[0],
        b'U' => REPORT_SIDES[1],
        _ => return,
    };
    if out[at] == b'S' {
        out[at] = mark.letter();
    }
}

/// Where a message has time in force, display and cross, as far as it has them; nowhere if it is cut.
fn letter_places(block: &[u8]) -> &'static [usize] {
    let places: &[usize] = match block.first() {
        Some(b'O') => &ENTER_LETTERS,
        Some(b'U') => &REPLACE_LETTERS,
        Some(b'A') => &ACCEPTED_LETTERS,
        _ => &[],
    };
    if places.iter().all(|&at| at < block.len()) { places } else { &[] }
}

/// Bytes of the fixed part of an Enter or an Accepted that has its appendage's length field.
fn fixed_bytes(block: &[u8]) -> Option<usize> {
    let fixed = match block.first()? {
        b'O' => order_bytes(b'O')?,
        b'A' => ACCEPTED_BYTES,
        _ => return None,
    };
    (block.len() >= fixed + 2).then_some(fixed)
}
