//! Dates and times in the forms in which spreadsheets and pandas save them.
//!
//! A form that can mean two things is refused. Must not know rows or files.

use crate::config::hours::{DAY_S, time_of_day};
use rialto_base::types::Nanos;
use rialto_base::types::text::date_days;

const MONTHS: [&str; 12] = [
    "january",
    "february",
    "march",
    "april",
    "may",
    "june",
    "july",
    "august",
    "september",
    "october",
    "november",
    "december",
];
/// The number of 1970-01-01 in spreadsheets.
const SERIAL_1970: u64 = 25_569;

/// Which of the first two numbers is the month, in a date such as 03/04/2027.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Order {
    DayFirst,
    MonthFirst,
}

/// The words and numbers of a date, without a midnight after it.
fn parts(text: &str) -> Vec<&str> {
    let midnights = ["00:00:00+00:00", "00:00:00", " 00:00", " 0:00"];
    let date = midnights.iter().find_map(|midnight| text.strip_suffix(midnight));
    let date = date.map_or(text, |date| date.trim_end_matches([' ', 'T']));
    date.split(['-', '/', '.', ',', ' ']).filter(|part| !part.is_empty()).collect()
}

/// The order that this date proves, if it does.
pub(super) fn order_of(text: &str) -> Option<Order> {
    let [first, second, year] = parts(text)[..] else { return None };
    match (first.parse::<u32>().ok()?, second.parse::<u32>().ok()?) {
        (1..=12, 13..=31) => Some(Order::MonthFirst),
        // With a year of two digits, the first number could be the year.
        (13..=31, 1..=12) if year.len() == 4 => Some(Order::DayFirst),
        _ => None,
    }
}

/// Days since 1970-01-01. `order` is what other dates of the file prove. Err: what is wrong, as a sentence.
pub(super) fn date(text: &str, order: Option<Order>) -> Result<u64, String> {
    let wrong = || format!("date is {text:?}, must be a date such as 2026-01-31");
    let month_of = |name: &str| {
        let name = name.to_lowercase();
        MONTHS.iter().position(|month| name.len() >= 3 && month.starts_with(&name))
    };
    let civil = |year: &str, month: &str, day: &str| {
        let century = if year.len() == 2 { "20" } else { "" };
        let month = month_of(month).map_or(month.into(), |index| (index + 1).to_string());
        date_days(&format!("{century}{year}-{month:0>2}-{day:0>2}"))
    };
    let is_number = |text: &str| text.bytes().all(|byte| byte.is_ascii_digit());
    let days = match (&parts(text)[..], order) {
        (&[all], _) if all.len() == 8 && is_number(all) => civil(&all[..4], &all[4..6], &all[6..]),
        (&[serial] | &[serial, "0"], _) if serial.len() == 5 => {
            serial.parse::<u64>().ok().and_then(|serial| serial.checked_sub(SERIAL_1970))
        }
        (&[year, month, day], _) if year.len() == 4 && is_number(year) => civil(year, month, day),
        (&[month, day, year], _) if month_of(month).is_some() => civil(year, month, day),
        (&[day, month, year], _)
            if month_of(month).is_some() || text.contains('.') && year.len() == 4 =>
        {
            civil(year, month, day)
        }
        (&[month, day, year], Some(Order::MonthFirst))
        | (&[day, month, year], Some(Order::DayFirst)) => civil(year, month, day),
        (&[one, other, year], None)
            if civil(year, one, other).or(civil(year, other, one)).is_some() =>
        {
            return Err(format!(
                "date is {text:?}, and no row shows which number is the day. Save dates as 2026-01-31"
            ));
        }
        _ => None,
    };
    days.ok_or_else(wrong)
}

/// A time as seconds after local midnight, up to 24:00, and its local date if it has one. `ahead_ns` says how far local
/// time is ahead of UTC at an instant.
pub(super) fn time(text: &str, ahead_ns: &dyn Fn(Nanos) -> i64) -> Option<(Option<u64>, u32)> {
    if let Ok(instant) = text.parse::<jiff::Timestamp>() {
        let ns = u64::try_from(instant.as_nanosecond()).ok()?;
        let local = ns.checked_add_signed(ahead_ns(Nanos(ns)))? / 1_000_000_000;
        return Some((Some(local / u64::from(DAY_S)), (local % u64::from(DAY_S)) as u32));
    }
    if let Some(days) = text.get(..10).and_then(date_days) {
        return Some((Some(days), clock(text.get(11..)?)?));
    }
    Some((None, clock(text.strip_prefix("0 days ").unwrap_or(text))?))
}

/// Err unless the cell `zone` is empty, or names a zone that has the venue's time on the date `days`.
pub(super) fn check_zone(
    zone: &str,
    days: u64,
    ahead_ns: &dyn Fn(Nanos) -> i64,
) -> Result<(), String> {
    let noon = days * u64::from(DAY_S) + u64::from(DAY_S / 2);
    let is_the_venues = || {
        let offset = jiff::tz::TimeZone::get(zone)
            .ok()?
            .to_offset(jiff::Timestamp::from_second(noon as i64).ok()?);
        Some(
            i64::from(offset.seconds()) * 1_000_000_000
                == ahead_ns(Nanos(noon.checked_mul(1_000_000_000)?)),
        )
    };
    match zone.is_empty() || is_the_venues() == Some(true) {
        true => Ok(()),
        false => Err(format!(
            "the zone is {zone:?}, and times are not converted. Write the venue's local times, and remove the column"
        )),
    }
}

/// `9:30`, `09:30:00` or `4:00 PM`.
fn clock(text: &str) -> Option<u32> {
    let text = text.to_lowercase();
    let half = ["am", "pm"].iter().position(|half| text.ends_with(half));
    let text = text[..text.len() - half.map_or(0, |_| 2)].trim_end();
    if half.is_none() && matches!(text, "24:00" | "24:00:00") {
        return Some(DAY_S);
    }
    let zero = if text.find(':') == Some(1) { "0" } else { "" };
    let seconds = time_of_day(&format!("{zero}{text}"))?;
    match half {
        None => Some(seconds),
        Some(half) if (1..=12).contains(&(seconds / 3_600)) => {
            Some(seconds % (DAY_S / 2) + half as u32 * DAY_S / 2)
        }
        Some(_) => None,
    }
}
