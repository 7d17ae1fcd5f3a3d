//! Times of the day, and instants.

use super::date_text;
use crate::types::Nanos;
use crate::types::units::{DAY, MINUTE, SECOND};

/// Seconds after midnight -> `09:30:00`.
pub fn seconds_text(seconds: u64) -> String {
    format!("{}:{:02}", minutes_text(seconds / 60), seconds % 60)
}

/// Minutes after midnight -> `09:30`.
pub fn minutes_text(minutes: u64) -> String {
    format!("{:02}:{:02}", minutes / 60, minutes % 60)
}

/// Seconds after midnight -> `10:00`, or `10:00:30`.
pub fn clock_text(seconds: u32) -> String {
    let seconds = u64::from(seconds);
    if seconds.is_multiple_of(60) { minutes_text(seconds / 60) } else { seconds_text(seconds) }
}

/// Nanoseconds after midnight -> `09:30:00.000000000`.
pub fn time_of_day(ns: u64) -> String {
    format!("{}.{:09}", seconds_text(ns / SECOND), ns % SECOND)
}

/// `2026-01-30T14:30:00.000000000Z`.
pub fn utc_text(time: Nanos) -> String {
    format!("{}T{}Z", date_text(time.0 / DAY), time_of_day(time.0 % DAY))
}

/// `2026-01-30T14:30:00Z`.
pub fn utc_seconds_text(time: Nanos) -> String {
    format!("{}T{}Z", date_text(time.0 / DAY), seconds_text(time.0 % DAY / SECOND))
}

/// `2026-01-30T14:30Z`.
pub fn utc_minutes_text(time: Nanos) -> String {
    format!("{}T{}Z", date_text(time.0 / DAY), minutes_text(time.0 % DAY / MINUTE))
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
    Some((hours * 3_600 + minutes * 60 + seconds) * SECOND + fraction)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_form_is_cut_off_and_not_rounded() {
        let time = Nanos(20_483 * DAY + 52_259 * SECOND + 999_000_000);
        assert_eq!(utc_text(time), "2026-01-30T14:30:59.999000000Z");
        assert_eq!(utc_seconds_text(time), "2026-01-30T14:30:59Z");
        assert_eq!(utc_minutes_text(time), "2026-01-30T14:30Z");
        assert_eq!([36_000, 36_030].map(clock_text), ["10:00", "10:00:30"]);
    }

    #[test]
    fn times_are_read_as_they_are_written() {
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
