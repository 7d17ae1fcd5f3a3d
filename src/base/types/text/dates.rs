//! Dates of the Gregorian calendar, counted in days since 1970-01-01.

use crate::types::gregorian::{date_of, days_of};

/// `2026-01-31` of days since 1970-01-01: the name of a day's directory.
pub fn date_text(days: u64) -> String {
    let (year, month, day) = date_of(days);
    format!("{year:04}-{month:02}-{day:02}")
}

/// Days since 1970-01-01 of a `2026-01-31`; `None` when it is no date.
pub fn date_days(text: &str) -> Option<u64> {
    let mut parts = text.split('-').map(|p| p.parse::<u64>().ok());
    let (year, month, day) = (parts.next()??, parts.next()??, parts.next()??);
    days_of(year, month, day).filter(|&days| date_text(days) == text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dates_and_days_are_each_others_inverse() {
        assert_eq!(date_text(20_778), "2026-11-21");
        for days in (0..60_000).step_by(7).chain(19_700..20_200) {
            assert_eq!(date_days(&date_text(days)), Some(days));
        }
        for bad in ["2025-02-29", "2025-13-01", "2025-1-01", "2025-01-32", "x", "2025-01-01-B"] {
            assert_eq!(date_days(bad), None, "{bad}");
        }
    }
}
