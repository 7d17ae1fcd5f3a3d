//! Money and times as people read and type them.

use rialto_client::broker::Decimal;

pub use rialto_node::text::{time_of_day, utc_text};

/// Price units of 1/10,000 as a decimal; two decimals when the rest is zero.
pub fn money(value: u64) -> String {
    Decimal(value).to_string()
}

/// As [`money`], with a minus sign below 0.
pub fn signed_money(value: i64) -> String {
    format!("{}{}", if value < 0 { "-" } else { "" }, money(value.unsigned_abs()))
}

/// "09:30", "09:30:00" or "09:30:00.25" -> nanoseconds after midnight. A day that goes on behind midnight has times
/// such as "26:10", as [`time_of_day`] writes them.
pub fn parse_time(text: &str) -> Option<u64> {
    let (whole, fraction) = text.split_once('.').unwrap_or((text, ""));
    let digits = |text: &str| text.bytes().all(|byte| byte.is_ascii_digit());
    if fraction.len() > 9 || !digits(fraction) {
        return None;
    }
    let mut parts = whole.split(':').map(|part| part.parse::<u64>().ok().filter(|_| digits(part)));
    let (hours, minutes) = (parts.next()??, parts.next()??);
    let seconds = parts.next().unwrap_or(Some(0))?;
    // No day lasts for 10,000 hours.
    if parts.next().is_some() || hours >= 10_000 || minutes >= 60 || seconds >= 60 {
        return None;
    }
    let fraction: u64 = format!("{fraction:0<9}").parse().ok()?;
    Some((hours * 3_600 + minutes * 60 + seconds) * 1_000_000_000 + fraction)
}

#[cfg(test)]
mod tests {
    use super::{parse_time, time_of_day};

    #[test]
    fn times_are_read_as_they_are_written() {
        const SECOND: u64 = 1_000_000_000;
        for ns in [0, 34_200 * SECOND + 250_000_000, 86_399 * SECOND, 291_600 * SECOND + 1] {
            assert_eq!(parse_time(&time_of_day(ns)), Some(ns));
        }
        assert_eq!(parse_time("09:30"), Some(34_200 * SECOND));
        assert_eq!(parse_time("9:30:00.25"), Some(34_200 * SECOND + SECOND / 4));
        for bad in [
            "",
            "9",
            "09:60",
            "09:30:60",
            "1:2:3:4",
            "-1:30",
            "+9:30",
            "09:30:00.1234567890",
            "10000:00",
        ] {
            assert_eq!(parse_time(bad), None, "{bad}");
        }
    }
}
