//! Dates of the Gregorian calendar, and their days since 1970-01-01.
//!
//! Source: the usual era arithmetic (400 years = 146,097 days), with March as first month.

/// Year, month and day of the month.
pub fn date_of(days: u64) -> (u64, u64, u64) {
    let z = days + 719_468;
    let era = z / 146_097;
    let day_of_era = z % 146_097;
    let year_of_era =
        (day_of_era - day_of_era / 1_460 + day_of_era / 36_524 - day_of_era / 146_096) / 365;
    let day_from_march = day_of_era - (365 * year_of_era + year_of_era / 4 - year_of_era / 100);
    let shifted = (5 * day_from_march + 2) / 153;
    let day = day_from_march - (153 * shifted + 2) / 5 + 1;
    let month = if shifted < 10 { shifted + 3 } else { shifted - 9 };
    (year_of_era + era * 400 + u64::from(month <= 2), month, day)
}

/// Days since 1970-01-01; `None` when it is no date of the years 1970 to 9999.
pub fn days_of(year: u64, month: u64, day: u64) -> Option<u64> {
    if !(1970..=9999).contains(&year) || !(1..=12).contains(&month) || day > 31 {
        return None;
    }
    let (y, m) = if month > 2 { (year, month - 3) } else { (year - 1, month + 9) };
    let of_era = (y % 400) * 365 + (y % 400) / 4 - (y % 400) / 100 + (153 * m + 2) / 5 + day;
    let days = (y / 400 * 146_097 + of_era).checked_sub(719_469)?;
    (date_of(days) == (year, month, day)).then_some(days)
}

/// The day of its year, from 1.
pub fn day_of_year(days: u64) -> u16 {
    let (year, ..) = date_of(days);
    days_of(year, 1, 1).map_or(0, |first| (days - first + 1) as u16)
}

/// The date as one number, such as 20270129. OUCH and FIX write it so.
pub fn number_of(days: u64) -> u64 {
    let (year, month, day) = date_of(days);
    year * 10_000 + month * 100 + day
}

/// Undoes [`number_of`]; `None` as for [`days_of`].
pub fn days_of_number(date: u64) -> Option<u64> {
    days_of(date / 10_000, date / 100 % 100, date % 100)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_date_has_its_number_and_its_day_of_the_year() {
        for (days, number, of_year) in
            [(0, 19700101, 1), (19_782, 20240229, 60), (20_088, 20241231, 366)]
        {
            assert_eq!((number_of(days), day_of_year(days)), (number, of_year));
            assert_eq!(days_of_number(number), Some(days));
        }
        assert_eq!(days_of_number(20250229), None);
    }
}
