//! Messages in a stream of bytes, and the forms of their values. The codec is `ironfix-tagvalue`.

use ironfix_tagvalue::checksum::format_checksum;
use ironfix_tagvalue::{Decoder, SOH, calculate_checksum};
use memchr::memmem::find;
use rialto::types::{Nanos, gregorian};
use serde::{Deserialize, Serialize};
use std::borrow::Cow;
use std::fmt::{self, Display, Write};

use crate::gateways::SECOND;

/// The longest body of a client's message.
pub const BODY_BYTES_MAX: usize = 4_096;
/// More than BeginString and BodyLength take, and than CheckSum does.
const FRAME_BYTES: usize = 32;
const DAY_SECONDS: u64 = 86_400;

/// What a stream begins with.
pub enum Frame<'a> {
    /// Too few bytes to say.
    Partial,
    /// So many bytes that are no message.
    Garbled(usize),
    /// A message that says it is longer than [`BODY_BYTES_MAX`].
    Oversized,
    /// A message of so many bytes.
    Whole(Message<'a>, usize),
}

/// Finds the first message. One whose BodyLength is wrong reaches to the next CheckSum after that length.
pub fn frame(input: &[u8]) -> Frame<'_> {
    const BEGIN: &[u8] = b"8=FIX";
    if !input.starts_with(BEGIN) {
        let skipped = find(input, BEGIN).unwrap_or(input.len().saturating_sub(BEGIN.len() - 1));
        return if skipped == 0 { Frame::Partial } else { Frame::Garbled(skipped) };
    }
    let mut head = input[..input.len().min(FRAME_BYTES)].splitn(3, |byte| *byte == SOH);
    let (Some(begin), Some(length), Some(_)) = (head.next(), head.next(), head.next()) else {
        return if input.len() < FRAME_BYTES { Frame::Partial } else { Frame::Garbled(1) };
    };
    let body = begin.len() + length.len() + 2;
    let length = length.strip_prefix(b"9=").and_then(|digits| number(str::from_utf8(digits).ok()?));
    let end = match length {
        None => return Frame::Garbled(1),
        Some(length) if length > BODY_BYTES_MAX as u64 => return Frame::Oversized,
        Some(length) => body + length as usize,
    };
    let most = &input[..input.len().min(BODY_BYTES_MAX + 2 * FRAME_BYTES)];
    let trailer = most.get(end - 1..).and_then(|rest| find(rest, b"\x0110=")).map(|at| end + at);
    let size = trailer.and_then(|at| Some(at + 1 + memchr::memchr(SOH, &most[at..])?));
    let Some(size) = size else {
        return if most.len() == input.len() { Frame::Partial } else { Frame::Garbled(body) };
    };
    let [a, b, c] = format_checksum(calculate_checksum(&input[..end]));
    let fields =
        (input[end..size] == [b'1', b'0', b'=', a, b, c, SOH]).then(|| fields(&input[body..end]));
    match fields.flatten().filter(|fields| fields.first().is_some_and(|(tag, _)| *tag == 35)) {
        Some(fields) => Frame::Whole(Message { begin_string: &begin[2..], fields }, size),
        None => Frame::Garbled(size),
    }
}

/// `None` if one is not a number, `=` and a value.
fn fields(body: &[u8]) -> Option<Vec<(i64, Cow<'_, str>)>> {
    let (mut decoder, mut fields) = (Decoder::new(body), Vec::with_capacity(24));
    let mut rest = body;
    loop {
        // The codec has no tags below 0. They are invalid, but do not garble the message.
        let sign = if rest.starts_with(b"-") { -1 } else { 1 };
        if sign < 0 {
            rest = &rest[1..];
            decoder = Decoder::new(rest);
        }
        let Some(field) = decoder.next_field().ok()? else { return Some(fields) };
        let value = str::from_utf8(field.value)
            .map_or_else(|_| String::from_utf8_lossy(field.value), Cow::from);
        fields.push((sign * i64::from(field.tag), value));
        rest = &rest[rest.len() - decoder.remaining().len()..];
    }
}

/// A message of a client, whose length and checksum are right. Nothing else is checked.
pub struct Message<'a> {
    pub begin_string: &'a [u8],
    /// From MsgType on, in their order.
    pub fields: Vec<(i64, Cow<'a, str>)>,
}

impl Message<'_> {
    /// Its MsgType.
    pub fn kind(&self) -> &str {
        &self.fields[0].1
    }

    /// The first value of a tag.
    pub fn get(&self, tag: u32) -> Option<&str> {
        self.fields.iter().find(|(own, _)| *own == i64::from(tag)).map(|(_, value)| &value[..])
    }

    /// The same as a whole number, if it is one.
    pub fn number(&self, tag: u32) -> Option<u64> {
        self.get(tag).and_then(number)
    }

    /// True if the tag is `Y`.
    pub fn flag(&self, tag: u32) -> bool {
        self.get(tag) == Some("Y")
    }

    /// The same as a time, if it is one.
    pub fn time(&self, tag: u32) -> Option<Nanos> {
        self.get(tag).and_then(Time::of)
    }
}

/// Digits only, and far enough from the end of `u64` to count on.
pub fn number(text: &str) -> Option<u64> {
    let number = text.bytes().all(|byte| byte.is_ascii_digit()).then(|| text.parse().ok())??;
    (number < 1 << 62).then_some(number)
}

/// A message to send, without the header that all messages have. Tags of the header must come first.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Body {
    /// Its MsgType.
    pub kind: char,
    values: String,
    /// Each tag, and where its value ends.
    ends: Vec<(u32, usize)>,
}

impl Body {
    /// With no field yet.
    pub fn new(kind: char) -> Body {
        Body { kind, values: String::with_capacity(256), ends: Vec::with_capacity(32) }
    }

    /// Adds a field, unless its value is empty.
    pub fn with(mut self, tag: u32, value: impl Display) -> Body {
        let start = self.values.len();
        write!(self.values, "{value}").expect("a String takes all");
        if self.values.len() > start {
            self.ends.push((tag, self.values.len()));
        }
        self
    }

    /// Adds a field if there is a value.
    pub fn with_some(self, tag: u32, value: Option<impl Display>) -> Body {
        value.into_iter().fold(self, |body, value| body.with(tag, value))
    }

    /// Adds those of `tags` that `message` has.
    pub fn with_copies(self, message: &Message<'_>, tags: &[u32]) -> Body {
        tags.iter().fold(self, |body, tag| body.with_some(*tag, message.get(*tag)))
    }

    /// In their order.
    pub fn fields(&self) -> impl Iterator<Item = (u32, &str)> {
        let starts = [0].into_iter().chain(self.ends.iter().map(|(_, end)| *end));
        self.ends.iter().zip(starts).map(|((tag, end), start)| (*tag, &self.values[start..*end]))
    }
}

/// A LocalMktDate, as days since 1970.
pub struct Date(pub u64);

impl Date {
    /// Reads `YYYYMMDD`.
    pub fn of(text: &str) -> Option<u64> {
        let date = number(text).filter(|_| text.len() == 8)?;
        gregorian::days_of(date / 10_000, date / 100 % 100, date % 100)
    }
}

impl Display for Date {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (year, month, day) = gregorian::date_of(self.0);
        write!(f, "{}", year * 10_000 + month * 100 + day)
    }
}

/// A UTCTimestamp. It is written with milliseconds, which is all that both versions allow.
pub struct Time(pub Nanos);

impl Time {
    /// Reads `YYYYMMDD-HH:MM:SS`, with up to twelve decimals.
    pub fn of(text: &str) -> Option<Nanos> {
        let (whole, decimals) = text.split_once('.').unwrap_or((text, "0"));
        let (date, clock) = whole.split_once('-').filter(|(_, clock)| clock.len() == 8)?;
        let mut parts = clock.split(':').map(|part| number(part).filter(|_| part.len() == 2));
        let (hour, minute, second) = (parts.next()??, parts.next()??, parts.next()??);
        if hour > 23 || minute > 59 || second > 60 || decimals.len() > 12 {
            return None;
        }
        let seconds = Date::of(date)? * DAY_SECONDS + hour * 3_600 + minute * 60 + second;
        let picos = number(decimals)? * 10u64.pow(12 - decimals.len() as u32);
        Some(Nanos(seconds.checked_mul(SECOND)?.checked_add(picos / 1_000)?))
    }
}

impl Display for Time {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (seconds, ms) = (self.0.0 / SECOND, self.0.0 / 1_000_000 % 1_000);
        let (date, clock) = (Date(seconds / DAY_SECONDS), seconds % DAY_SECONDS);
        let [hour, minute, second] = [clock / 3_600, clock / 60 % 60, clock % 60];
        let mut text = *b"-00:00:00.000";
        for (at, digits) in [(1, hour), (4, minute), (7, second), (10, ms / 10)] {
            text[at] += (digits / 10) as u8;
            text[at + 1] += (digits % 10) as u8;
        }
        text[12] += (ms % 10) as u8;
        date.fmt(f)?;
        f.write_str(str::from_utf8(&text).map_err(|_| fmt::Error)?)
    }
}
