//! Amounts of money, prices, counts and keys.

use crate::types::{Alpha, Price};
use std::fmt;
use std::str::FromStr;

/// A text that is no price, or does not fit a name. It repeats the text, and says what is allowed.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("{0}")]
pub struct TextError(String);

impl FromStr for Price {
    type Err = TextError;

    /// As [`parse_price`].
    fn from_str(text: &str) -> Result<Price, TextError> {
        let wrong = || {
            TextError(format!(
                "{text:?} is no price: it must be 0 to 199999.99, with at most four decimals"
            ))
        };
        parse_price(text).ok_or_else(wrong)
    }
}

impl<const N: usize> FromStr for Alpha<N> {
    type Err = TextError;

    /// As [`Alpha::new`].
    fn from_str(text: &str) -> Result<Alpha<N>, TextError> {
        Alpha::new(text).ok_or_else(|| {
            TextError(format!("{text:?} must have at most {N} printable ASCII characters"))
        })
    }
}

/// A decimal number in units of 10^-`decimals`: with 4 decimals `12.34` is 123,400.
///
/// Takes what programs print: zeros beyond `decimals` (`10.100000`), an exponent (`1e6`, `2.5E+03`), underscores between
/// digits (`1_000_000`). `None` for a sign, a comma, a missing digit on either side of the point, a value that is no
/// whole number of units, and what is above `u64`. No floating point.
pub fn parse_decimal(text: &str, decimals: u8) -> Option<u64> {
    let (number, exponent) = match text.split_once(['e', 'E']) {
        None => (text, 0),
        // Three digits: beyond them nothing but 0 is in range.
        Some((number, exponent)) => {
            let digits = exponent.strip_prefix(['+', '-']).unwrap_or(exponent);
            let plain = digits.len() <= 3 && digits.bytes().all(|b| b.is_ascii_digit());
            (number, exponent.parse::<i32>().ok().filter(|_| plain)?)
        }
    };
    let (whole, fraction) = match number.split_once('.') {
        None => (digits(number)?, String::new()),
        Some((whole, fraction)) => (digits(whole)?, digits(fraction)?),
    };
    let all = whole + &fraction;
    let significant = all.trim_end_matches('0');
    if significant.is_empty() {
        return Some(0);
    }
    let zeros = (all.len() - significant.len()) as i32;
    let shift = exponent + i32::from(decimals) + zeros - fraction.len() as i32;
    let unit = 10u64.checked_pow(u32::try_from(shift).ok()?)?;
    significant.parse::<u64>().ok()?.checked_mul(unit)
}

/// One digit at least, underscores between digits only; without them.
fn digits(text: &str) -> Option<String> {
    let good =
        text.split('_').all(|part| !part.is_empty() && part.bytes().all(|b| b.is_ascii_digit()));
    good.then(|| text.replace('_', ""))
}

/// An amount of money in 1/10,000 as the configuration and a day's closing write it: `12.3400`.
pub fn money_text(units: u64) -> String {
    format!("{}.{:04}", units / 10_000, units % 10_000)
}

/// An amount of money in 1/10,000; see [`parse_decimal`].
pub fn parse_money(text: &str) -> Option<u64> {
    parse_decimal(text, 4)
}

/// Shows a price or an amount of cash with its decimals, such as `10.05`.
#[derive(Clone, Copy, Debug)]
pub struct Decimal(pub u64);

impl fmt::Display for Decimal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (whole, part) = (self.0 / 10_000, self.0 % 10_000);
        if part.is_multiple_of(100) {
            write!(f, "{whole}.{:02}", part / 100)
        } else {
            write!(f, "{whole}.{part:04}")
        }
    }
}

/// Price units of 1/10,000 as a decimal; two decimals when the rest is zero.
pub fn money(value: u64) -> String {
    Decimal(value).to_string()
}

/// As [`money`], with a minus sign below 0.
pub fn signed_money(value: i64) -> String {
    format!("{}{}", if value < 0 { "-" } else { "" }, money(value.unsigned_abs()))
}

/// 1234567 -> "1,234,567".
pub fn grouped(n: u64) -> String {
    let digits = n.to_string();
    let mut out = String::new();
    for (i, c) in digits.chars().enumerate() {
        if i > 0 && (digits.len() - i).is_multiple_of(3) {
            out.push(',');
        }
        out.push(c);
    }
    out
}

/// "1 order", "1,000 orders".
pub fn counted(n: u64, what: &str) -> String {
    format!("{} {what}{}", grouped(n), if n == 1 { "" } else { "s" })
}

/// A price such as `10.05`, at most [`Price::MAX`]; see [`parse_decimal`].
pub fn parse_price(text: &str) -> Option<Price> {
    let units = parse_money(text)?;
    u32::try_from(units).ok().map(Price).filter(|price| *price <= Price::MAX)
}

/// Two hexadecimal digits for each byte, in lower case.
pub fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}

/// `N` bytes from exactly 2 N hexadecimal digits.
pub fn parse_hex<const N: usize>(text: &str) -> Option<[u8; N]> {
    let text = text.as_bytes();
    if text.len() != 2 * N {
        return None;
    }
    let digit = |b: u8| char::from(b).to_digit(16).map(|digit| digit as u8);
    let mut bytes = [0; N];
    for (byte, &[high, low]) in bytes.iter_mut().zip(text.as_chunks().0) {
        *byte = digit(high)? << 4 | digit(low)?;
    }
    Some(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn decimals_as_programs_print_them() {
        for (text, units) in [
            ("0.01", Some(100)),
            ("12", Some(120_000)),
            ("10.100000", Some(101_000)),
            ("10.10000000000000000000000000", Some(101_000)),
            ("1_000.5", Some(10_005_000)),
            ("1e6", Some(10_000_000_000)),
            ("1E+06", Some(10_000_000_000)),
            ("2.5e-1", Some(2_500)),
            ("12500e-2", Some(1_250_000)),
            ("0.00000", Some(0)),
            ("0e999", Some(0)),
            ("1844674407370955.1615", Some(u64::MAX)),
            ("1844674407370955.1616", None),
            ("0.00001", None),
            ("1e-5", None),
            ("1e1000", None),
            ("1e999", None),
            ("1e", None),
            ("1e+-6", None),
            ("1.", None),
            (".5", None),
            ("", None),
            ("-1", None),
            ("+1", None),
            ("1,000", None),
            ("1__0", None),
            ("_1", None),
            ("1_.5", None),
            (" 1", None),
            ("0x10", None),
            ("nan", None),
            ("\u{661}", None),
            ("99999999999999999999", None),
        ] {
            assert_eq!(parse_decimal(text, 4), units, "{text}");
        }
        assert_eq!(parse_decimal("100.0", 0), Some(100));
        assert_eq!(parse_decimal("100.5", 0), None);
        assert_eq!(parse_price("199999.99"), Some(Price::MAX));
        assert_eq!(parse_price("200000"), None);
    }

    #[test]
    fn a_key_is_hexadecimal_digits_and_nothing_else() {
        assert_eq!(parse_hex("01fF"), Some([0x01, 0xFF]));
        for bad in ["01f", "01ff0", "+1ff", "0x1f", "01 f", "01fg", "\u{e9}ff"] {
            assert_eq!(parse_hex::<2>(bad), None, "{bad}");
        }
    }
}
