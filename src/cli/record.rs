//! Records as an operator reads them: letters as letters, prices with their decimals, no padding.
//!
//! Consumes the fields of a command or an event; produces one line. Must not decode.

use core::fmt::NumBuffer;
use rialto_base::types::text::Decimal;
use rialto_base::types::{Alpha, Price, ShortMark, Side};
use rialto_exchange::act::{FirmName, Operator, Outcome, Record, Why};
use rialto_exchange::event::{Acted, Barred};
use rialto_exchange::layout::{Fields, Value};
use std::fmt::{self, Write};

/// Room for nearly any line, so that it is allocated once.
const LINE_BYTES: usize = 512;

/// Bytes that are letters of OUCH or ITCH.
const LETTERS: [&str; 10] = [
    "code",
    "side",
    "tif",
    "display",
    "capacity",
    "iso",
    "cross",
    "state",
    "liquidity",
    "direction",
];

/// The name of the record, then each field with its value: `Cancel urn 7 quantity 0`.
pub fn plain(Fields { name, values }: Fields) -> String {
    let mut line = String::with_capacity(LINE_BYTES);
    line += name;
    // Scripts read these lines, so a field of a later release stands only in the records that use it.
    let is_shown = |(field, value): &(&str, Value)| match (name, *field, value) {
        (_, "zero" | "marks" | "mark" | "group" | "keep_old", _) => false,
        ("Rejected", "barred", Value::Number(n)) => Barred::from_byte(*n as u8).is_some(),
        ("Rejected", "request", Value::Number(n)) => *n == 1,
        _ => true,
    };
    let mark = values.iter().find_map(|(field, value)| match (name, *field, value) {
        ("Accepted", "marks", Value::Number(n)) => ShortMark::from_number(*n as u8 & 0x3F),
        ("Executed", "marks", Value::Number(n)) => ShortMark::from_number(*n as u8 & 0x7F),
        ("Replaced", "mark", Value::Number(n)) => ShortMark::from_number(*n as u8),
        _ => None,
    });
    let group = values.iter().find_map(|(field, value)| match (name, *field, value) {
        ("Conditioned", "group", Value::Bytes(bytes)) if bytes[0] != 0 => {
            Some(Alpha([bytes[0], bytes[1]]))
        }
        _ => None,
    });
    for (field, value) in values.into_iter().filter(is_shown) {
        line.push(' ');
        line.push_str(field);
        line.push(' ');
        // A string takes all that it is given.
        let _ = match value {
            Value::Number(n) => write_number(&mut line, name, field, n),
            Value::Text(text) => write!(line, "{text:?}"),
            Value::Bytes(bytes) => write!(line, "{bytes:?}"),
            Value::Side(Side::Buy) => line.write_str("Buy"),
            Value::Side(Side::Sell) => line.write_str("Sell"),
        };
    }
    line.extend(mark.map(|mark| format!(" mark {}", mark.word())));
    line.extend(group.map(|group| format!(" self_match_group {group:?}")));
    line
}

/// Who has signed an act.
pub fn signer(by: Operator, member: FirmName) -> String {
    if member.is_blank() { by.text() } else { format!("{by}, risk officer of {member}") }
}

/// `, why "TEXT"`, or nothing.
pub fn why_text(why: Why) -> String {
    if why.is_empty() { String::new() } else { format!(", why {:?}", why.to_string()) }
}

/// `by ANNA: done`.
pub fn outcome_text(acted: &Acted) -> String {
    let request = acted.request.0;
    let outcome = match acted.outcome() {
        Outcome::Done => "done".into(),
        Outcome::Requested => "waits for a second person".into(),
        Outcome::Declined => "declined".into(),
        Outcome::Repeated if request == 0 => "repeats a transfer of an earlier day".into(),
        Outcome::Repeated => format!("repeats act {request}"),
        Outcome::Refused(refusal) => format!("refused: {}", refusal.text()),
    };
    let asked = match acted.asked_by.is_blank() {
        true => String::new(),
        false => format!(" (request {request} of {})", acted.asked_by),
    };
    format!("by {}{asked}: {outcome}", signer(acted.by, acted.member))
}

/// An act in one line.
pub fn act_text(Record { acted, deed, why, .. }: &Record) -> String {
    format!("act {}: {deed}{}, {}", acted.number.0, why_text(*why), outcome_text(acted))
}

fn write_number(line: &mut String, record: &str, field: &str, n: i128) -> fmt::Result {
    let letter = u8::try_from(n).ok().filter(u8::is_ascii_graphic);
    match (field, u64::try_from(n), letter) {
        ("price", ..) if n == Price::MARKET.0.into() => line.write_str("market"),
        (
            "price" | "stop" | "limit" | "reference" | "upper" | "lower" | "cash" | "cash_held"
            | "tick" | "tick_from" | "tick_to" | "price_min" | "price_max" | "trade_min"
            | "trade_max",
            Ok(amount),
            _,
        ) => write!(line, "{}", Decimal(amount)),
        ("barred", Ok(byte), _) => match Barred::from_byte(byte as u8) {
            Some(barred) => write!(line, "{:?}", barred.text()),
            None => write!(line, "{n}"),
        },
        ("reason", ..) if record == "Rejected" => write!(line, "0x{n:04X}"),
        (_, _, Some(letter)) if field == "reason" || LETTERS.contains(&field) => {
            line.write_char(letter.into())
        }
        (_, Ok(small), _) => line.write_str(small.format_into(&mut NumBuffer::new())),
        _ => write!(line, "{n}"),
    }
}
