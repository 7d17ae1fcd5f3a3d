//! Messages to send. Each value is written once, in its final form.

use super::{Message, Time};
use crate::protocols::gateways::fix::Version;
use ironfix_tagvalue::checksum::format_checksum;
use ironfix_tagvalue::{SOH, calculate_checksum};
use rialto_base::types::{Alpha, Nanos};
use rialto_client::broker::Decimal;
use serde::{Deserialize, Serialize};

/// What a field can hold.
pub trait Value {
    /// Adds its text to `out`. That has no separator, and may be empty.
    fn put(&self, out: &mut Vec<u8>);
}

macro_rules! integers {
    ($($integer:ty),*) => {$(
        impl Value for $integer {
            fn put(&self, out: &mut Vec<u8>) {
                out.extend(itoa::Buffer::new().format(*self).as_bytes());
            }
        }
    )*};
}
integers!(u8, u32, u64, usize, i32, i64);

impl Value for char {
    fn put(&self, out: &mut Vec<u8>) {
        self.encode_utf8(&mut [0; 4]).put(out);
    }
}

impl Value for str {
    fn put(&self, out: &mut Vec<u8>) {
        out.extend(self.as_bytes());
    }
}

impl Value for String {
    fn put(&self, out: &mut Vec<u8>) {
        out.extend(self.as_bytes());
    }
}

impl<const N: usize> Value for Alpha<N> {
    fn put(&self, out: &mut Vec<u8>) {
        let printable = |byte: &u8| if (0x20..0x7f).contains(byte) { *byte } else { b'?' };
        out.extend(self.0.trim_ascii_end().iter().map(printable));
    }
}

impl Value for Decimal {
    fn put(&self, out: &mut Vec<u8>) {
        let digits = [1_000, 100, 10, 1].map(|unit| b'0' + (self.0 / unit % 10) as u8);
        (self.0 / 10_000, '.').put(out);
        out.extend(&digits[..if self.0.is_multiple_of(100) { 2 } else { 4 }]);
    }
}

impl<T: Value + ?Sized> Value for &T {
    fn put(&self, out: &mut Vec<u8>) {
        (**self).put(out);
    }
}

/// One after the other.
impl<A: Value, B: Value> Value for (A, B) {
    fn put(&self, out: &mut Vec<u8>) {
        self.0.put(out);
        self.1.put(out);
    }
}

fn put_field(tag: u32, value: impl Value, out: &mut Vec<u8>) {
    let start = out.len();
    (tag, '=').put(out);
    let empty = out.len();
    value.put(out);
    if out.len() == empty { out.truncate(start) } else { out.push(SOH) }
}

/// A message without the header that all messages have. Other tags of the header must come first.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Body {
    /// Its MsgType.
    kind: char,
    /// The client may have it under another number.
    pub is_repeat: bool,
    bytes: Vec<u8>,
}

impl Body {
    /// With no field yet.
    pub fn new(kind: char) -> Body {
        Body { kind, is_repeat: false, bytes: Vec::with_capacity(320) }
    }

    /// Adds a field, unless its value is empty.
    pub fn with(mut self, tag: u32, value: impl Value) -> Body {
        put_field(tag, value, &mut self.bytes);
        self
    }

    /// Adds a field if there is a value.
    pub fn with_some(self, tag: u32, value: Option<impl Value>) -> Body {
        value.into_iter().fold(self, |body, value| body.with(tag, value))
    }

    /// Adds those of `tags` that `message` has.
    pub fn with_copies(self, message: &Message<'_>, tags: &[u32]) -> Body {
        tags.iter().fold(self, |body, tag| body.with_some(*tag, message.get(*tag)))
    }
}

/// Puts a session's header and trailer around bodies.
pub struct Header {
    pub version: Version,
    pub client: String,
    pub venue: String,
}

impl Header {
    /// Adds the whole message to `out`. `first`: when it was sent before with this number.
    pub fn write(
        &self,
        number: u64,
        wall: Nanos,
        first: Option<Nanos>,
        body: &Body,
        out: &mut Vec<u8>,
    ) {
        let start = out.len();
        put_field(35, body.kind, out);
        put_field(49, &self.venue, out);
        put_field(56, &self.client, out);
        put_field(34, number, out);
        put_field(52, Time(wall), out);
        if let Some(first) = first {
            put_field(43, 'Y', out);
            put_field(122, Time(first.min(wall)), out);
        }
        if body.is_repeat {
            put_field(97, 'Y', out);
        }
        // The first two fields are written behind these, when the length is known.
        let end = out.len();
        put_field(8, self.version.begin_string(), out);
        put_field(9, end - start + body.bytes.len(), out);
        out[start..].rotate_left(end - start);
        out.extend(&body.bytes);
        let [a, b, c] = format_checksum(calculate_checksum(&out[start..]));
        out.extend([b'1', b'0', b'=', a, b, c, SOH]);
    }
}
