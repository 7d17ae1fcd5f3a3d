//! Calendar dates of the Gregorian calendar, counted in days since 1970-01-01.
//!
//! Pure arithmetic. Must not know zones or clocks: `hours` turns local dates and times into instants.

use rialto_base::types::gregorian::{date_of, days_of};

/// Days since 1970-01-01 -> (year, month, day of month, day of year), Gregorian.
pub fn civil_date(days: u64) -> (u32, u32, u32, u16) {
    let (year, month, day) = date_of(days);
    let leap = (year.is_multiple_of(4) && !year.is_multiple_of(100)) || year.is_multiple_of(400);
    let before = [0u64, 31, 59, 90, 120, 151, 181, 212, 243, 273, 304, 334][month as usize - 1];
    let of_year = before + day + u64::from(leap && month > 2);
    (year as u32, month as u32, day as u32, of_year as u16)
}

/// `2026-01-31` of days since 1970-01-01: the name of a day's directory.
pub fn date_text(days: u64) -> String {
    let (year, month, day, _) = civil_date(days);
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
    fn dates() {
        assert_eq!(civil_date(0), (1970, 1, 1, 1));
        assert_eq!(civil_date(19_782), (2024, 2, 29, 60));
        assert_eq!(civil_date(20_088), (2024, 12, 31, 366));
        assert_eq!(date_text(20_778), "2026-11-21");
    }

    #[test]
    fn dates_and_days_are_each_others_inverse() {
        for days in (0..60_000).step_by(7).chain(19_700..20_200) {
            assert_eq!(date_days(&date_text(days)), Some(days));
        }
        for bad in ["2025-02-29", "2025-13-01", "2025-1-01", "2025-01-32", "x", "2025-01-01-B"] {
            assert_eq!(date_days(bad), None, "{bad}");
        }
    }
}
