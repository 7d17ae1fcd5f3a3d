//! Messages in a stream of bytes, and the forms of their values. `ironfix-tagvalue` reads the fields.

mod body;

pub use body::{Body, Header, Value};

use ironfix_tagvalue::checksum::format_checksum;
use ironfix_tagvalue::{Decoder, SOH, calculate_checksum};
use memchr::memmem::find;
use rialto_base::types::{Nanos, gregorian};
use std::borrow::Cow;
use std::fmt::{self, Display};

use rialto_base::types::units::SECOND;

/// The longest body of a client's message.
pub const BODY_BYTES_MAX: usize = 4_096;
/// Of a longer one, so much is read. It has the header.
const HEAD_BYTES: usize = 1_024;
/// More than BeginString and BodyLength take, and than CheckSum does.
const FRAME_BYTES: usize = 32;
const DAY_SECONDS: u64 = 86_400;

/// What a stream begins with.
pub enum Frame<'a> {
    /// Too few bytes to say.
    Partial,
    /// So many bytes that are no message.
    Garbled(usize),
    /// A message of so many bytes. The rest of one that [is cut](Message::is_cut) follows as garbled bytes.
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
        Some(length) if length > BODY_BYTES_MAX as u64 => return head_of(input, &begin[2..], body),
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
    match fields {
        Some((fields, true)) if matches!(fields.first(), Some((35, _))) => {
            Frame::Whole(Message { begin_string: &begin[2..], fields, is_cut: false }, size)
        }
        _ => Frame::Garbled(size),
    }
}

/// See [`crate::protocols::gateways::exits::Framing`]: an OrderCancelRequest, an OrderMassCancelRequest and a Logout are ways out.
pub fn framing(input: &[u8]) -> Option<(usize, bool)> {
    match frame(input) {
        Frame::Partial => None,
        Frame::Garbled(size) => Some((size, false)),
        Frame::Whole(message, size) => Some((size, matches!(message.kind(), "F" | "q" | "5"))),
    }
}

/// The first fields of a message that is too long. Its body begins at `body`.
fn head_of<'a>(input: &'a [u8], begin_string: &'a [u8], body: usize) -> Frame<'a> {
    let Some(head) = input.get(body..HEAD_BYTES) else { return Frame::Partial };
    let (fields, _) = fields(&head[..memchr::memrchr(SOH, head).map_or(0, |at| at + 1)]);
    match fields.first() {
        Some((35, _)) => Frame::Whole(Message { begin_string, fields, is_cut: true }, HEAD_BYTES),
        _ => Frame::Garbled(body),
    }
}

/// Up to the first that is not a number, `=` and a value. True if there is no such field.
fn fields(body: &[u8]) -> (Vec<(i64, Cow<'_, str>)>, bool) {
    let (mut decoder, mut fields) = (Decoder::new(body), Vec::with_capacity(24));
    let mut rest = body;
    loop {
        // The codec has no tags below 0. They are invalid, but do not garble the message.
        let sign = if rest.starts_with(b"-") { -1 } else { 1 };
        if sign < 0 {
            rest = &rest[1..];
            decoder = Decoder::new(rest);
        }
        let field = match decoder.next_field() {
            Ok(Some(field)) => field,
            end => return (fields, end.is_ok()),
        };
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
    /// It is longer than [`BODY_BYTES_MAX`]. These are its first fields, and not even the checksum was checked.
    pub is_cut: bool,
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

/// A LocalMktDate, as days since 1970.
pub struct Date(pub u64);

impl Date {
    /// Reads `YYYYMMDD`.
    pub fn of(text: &str) -> Option<u64> {
        let date = number(text).filter(|_| text.len() == 8)?;
        gregorian::days_of_number(date)
    }
}

impl Value for Date {
    fn put(&self, out: &mut Vec<u8>) {
        gregorian::number_of(self.0).put(out);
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

impl Value for Time {
    fn put(&self, out: &mut Vec<u8>) {
        let (seconds, ms) = (self.0.0 / SECOND, self.0.0 / 1_000_000 % 1_000);
        let (date, clock) = (Date(seconds / DAY_SECONDS), seconds % DAY_SECONDS);
        let [hour, minute, second] = [clock / 3_600, clock / 60 % 60, clock % 60];
        let mut text = *b"-00:00:00.000";
        for (at, digits) in [(1, hour), (4, minute), (7, second), (10, ms / 10)] {
            text[at] += (digits / 10) as u8;
            text[at + 1] += (digits % 10) as u8;
        }
        text[12] += (ms % 10) as u8;
        date.put(out);
        out.extend(text);
    }
}

impl Display for Time {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut text = Vec::new();
        self.put(&mut text);
        text.escape_ascii().fmt(f)
    }
}
