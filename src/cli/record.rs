//! Records as an operator reads them: letters as letters, prices with their decimals, no padding.
//!
//! Consumes the fields of a command or an event; produces one line. Must not decode.

use super::text::money;
use rialto::layout::{Fields, Value};
use rialto::types::{Price, Side};

/// Bytes that are letters of OUCH or ITCH.
const LETTERS: [&str; 9] =
    ["code", "side", "tif", "display", "capacity", "iso", "cross", "state", "liquidity"];

/// The name of the record, then each field with its value: `Cancel urn 7 quantity 0`.
pub fn plain(Fields { name, values }: Fields) -> String {
    let mut line = name.to_string();
    for (field, value) in values.into_iter().filter(|(field, _)| *field != "zero") {
        let text = match value {
            Value::Number(n) => number(name, field, n),
            Value::Text(text) => format!("{text:?}"),
            Value::Bytes(bytes) => format!("{bytes:?}"),
            Value::Side(Side::Buy) => "Buy".into(),
            Value::Side(Side::Sell) => "Sell".into(),
        };
        line += &format!(" {field} {text}");
    }
    line
}

fn number(record: &str, field: &str, n: i128) -> String {
    let letter = u8::try_from(n).ok().filter(u8::is_ascii_graphic);
    match (field, u64::try_from(n), letter) {
        ("price", ..) if n == Price::MARKET.0.into() => "market".into(),
        ("price", Ok(price), _) => money(price),
        ("reason", ..) if record == "Rejected" => format!("0x{n:04X}"),
        (_, _, Some(letter)) if field == "reason" || LETTERS.contains(&field) => {
            char::from(letter).to_string()
        }
        _ => n.to_string(),
    }
}
