//! The calendar file: on which dates the market opens, and its hours on each.
//!
//! Consumes CSV `date,open,close`, a row for each trading day, local times; produces a [`Calendar`]. A date
//! without a row is closed. Must not know zones or trading days that have begun.

#[cfg(feature = "cli")]
mod cells;

use super::hours::DAY_S;
use rialto_base::types::Nanos;
use rialto_base::types::text::date_text;
use std::collections::BTreeMap;
use std::path::Path;

/// Opening and close of one date, seconds after midnight. An opening that is later on the clock than the close is
/// on the day before. The close can be 24:00.
pub(super) type MarketHours = (u32, u32);

/// More days than these without a trading day are probably a wrong date, or missing rows.
const CLOSED_DAYS_MAX: u64 = 14;

/// Trading days and their hours.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Calendar {
    pub(super) days: BTreeMap<u64, MarketHours>,
}

impl Calendar {
    /// Hours of a date, days since 1970-01-01; `None` = closed.
    pub(super) fn hours(&self, days: u64) -> Option<MarketHours> {
        self.days.get(&days).copied()
    }

    /// All dates with their hours.
    pub(super) fn all(&self) -> impl Iterator<Item = (u64, MarketHours)> {
        self.days.iter().map(|(&days, &hours)| (days, hours))
    }

    /// The last date that it has, days since 1970-01-01: nothing is known of the dates behind it.
    pub fn last(&self) -> u64 {
        self.days.last_key_value().map_or(0, |(&days, _)| days)
    }

    /// The first trading day at or after a date.
    pub fn next(&self, days: u64) -> Option<u64> {
        self.days.range(days..).next().map(|(&days, _)| days)
    }

    /// The hours that most dates have.
    pub(super) fn usual(&self) -> MarketHours {
        let mut count: BTreeMap<MarketHours, usize> = BTreeMap::new();
        self.days.values().for_each(|&hours| *count.entry(hours).or_default() += 1);
        count.into_iter().max_by_key(|&(_, count)| count).map_or((0, 1), |(hours, _)| hours)
    }

    /// A sentence for each row that is valid and probably not meant. It names the row by its date. Dates before `from` are left out.
    pub(super) fn doubts(&self, from: u64) -> Vec<String> {
        let seconds = |(open, close): MarketHours| (close + DAY_S - open - 1) % DAY_S + 1;
        // 1970-01-01 was a Thursday.
        let is_weekend = |days: u64| matches!(days % 7, 2 | 3);
        let weekends = self.days.keys().filter(|days| is_weekend(**days)).count();
        let (usual, mut before) = (self.usual(), None);
        let doubt = |(days, hours @ (open, close)): (u64, MarketHours)| {
            let (closed, last_close) = before
                .replace((days, close))
                .map_or((0, 0), |(last, close)| (days - last - 1, close));
            let why = match () {
 _ if days < from => return None,
                _ if open > close && usual.0 < usual.1 => {
                    "closes before it opens, so the market opens on the day before. Times have 24 hours: 1 pm is 13:00".into()
                }
                _ if open > close && closed == 0 && open < last_close => {
                    "opens before the trading day before it has closed".into()
                }
                _ if seconds(hours) > 2 * seconds(usual) || 4 * seconds(hours) < seconds(usual) => {
                    let [own, usual] = [hours, usual].map(|hours| seconds(hours) / 60);
                    format!("is open for {own} minutes, and most days for {usual}")
                }
                _ if is_weekend(days) && 20 * weekends <= self.days.len() => {
                    "is on a weekend, unlike nearly all others".into()
                }
                _ if closed > CLOSED_DAYS_MAX => format!("follows {closed} days without a row"),
                _ => return None,
            };
            Some(format!("venue.calendar: the row of {} {why}", date_text(days)))
        };
        self.all().filter_map(doubt).collect()
    }

    /// Reads a file, also as spreadsheets and pandas save it, or gzipped. `ahead_ns`: how far local time is ahead of UTC
    /// at an instant. Err: what is wrong, with the line.
    #[cfg(feature = "cli")]
    pub(super) fn read(path: &Path, ahead_ns: &dyn Fn(Nanos) -> i64) -> Result<Calendar, String> {
        let mut days = BTreeMap::new();
        let file = path.display().to_string();
        // pandas gives the column of its index no name.
        let header = "date|session|,open|market_open,close|market_close";
        let open = || crate::csv_table::Table::<3>::open(path, header).map_err(|e| e.to_string());
        let (mut table, mut order) = (open()?, None);
        while let (None, Ok(Some([date, ..]))) = (order, table.next_row()) {
            order = cells::order_of(date);
        }
        let mut table = open()?;
        while let Some([date, open, close]) = table.next_row().map_err(|e| e.to_string())? {
            let row = cells::date(date, order)
                .and_then(|days| Ok((days, hours(days, (open, close), ahead_ns)?)));
            let fault = |what| table.fault(what).to_string();
            for name in ["break_start", "break_end"] {
                if table.other(name).is_some_and(|time| !time.is_empty()) {
                    return Err(fault(format!(
                        "{name} is a lunch break, which rialto does not support: its market opens \
                         and closes once a day. Remove the columns break_start and break_end to \
                         trade without a break"
                    )));
                }
            }
            let (date, hours) = row.map_err(fault)?;
            for zone in ["zone", "time_zone", "timezone", "tz"]
                .into_iter()
                .filter_map(|name| table.other(name))
            {
                cells::check_zone(zone, date, ahead_ns).map_err(fault)?;
            }
            // Also a closed date, said with empty hours, may be there once only.
            if days.insert(date, hours).is_some() {
                return Err(fault(format!("{} already has a row", date_text(date))));
            }
        }
        let days: BTreeMap<u64, MarketHours> =
            days.into_iter().filter_map(|(date, hours)| Some((date, hours?))).collect();
        match days.is_empty() {
            true => Err(format!("{file} has no trading day")),
            false => Ok(Calendar { days }),
        }
    }

    /// Always an error: this build has no reader of tables.
    #[cfg(not(feature = "cli"))]
    pub(super) fn read(_: &Path, _: &dyn Fn(Nanos) -> i64) -> Result<Calendar, String> {
        Err("needs rialto's feature `cli`".into())
    }
}

/// The hours in the row of the date `days`, if it has any.
#[cfg(feature = "cli")]
fn hours(
    days: u64,
    (open, close): (&str, &str),
    ahead_ns: &dyn Fn(Nanos) -> i64,
) -> Result<Option<MarketHours>, String> {
    if open.is_empty() && close.is_empty() {
        return Ok(None);
    }
    let time = |name, text: &str| {
        let time = cells::time(text, ahead_ns).filter(|time| name == "close" || time.1 < DAY_S);
        time.ok_or_else(|| format!("{name} is {text:?}, must be a local time such as 09:30"))
    };
    let (open_date, open) = time("open", open)?;
    let (close_date, close) = match time("close", close)? {
        (Some(next), 0) if next == days + 1 => (None, DAY_S),
        close => close,
    };
    if open == close {
        return Err("open and close are the same time. A whole day is 00:00,24:00".into());
    }
    let first = days.saturating_sub((open > close).into());
    for (name, date, right) in [("open", open_date, first), ("close", close_date, days)] {
        if let Some(date) = date.filter(|date| *date != right) {
            let (date, right) = (date_text(date), date_text(right));
            return Err(format!(
                "{name} is on {date} in the venue's zone, must be on {right}. Check venue.zone"
            ));
        }
    }
    Ok(Some((open, close)))
}

#[cfg(all(test, feature = "cli"))]
mod tests {
    use super::*;
    use rialto_base::types::text::date_days;

    fn read(text: &str) -> Result<Calendar, String> {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("X.csv");
        std::fs::write(&path, text).unwrap();
        Calendar::read(&path, &|_| -5 * 3_600_000_000_000)
    }

    #[test]
    fn rows_as_programs_save_them() {
        let plain = "date,open,close\n2026-11-25,09:30,16:00\n2026-11-27,09:30,13:00\n";
        let calendar = read(plain).unwrap();
        let days = |text| date_days(text).unwrap();
        assert_eq!(calendar.hours(days("2026-11-27")), Some((34_200, 46_800)));
        assert_eq!(calendar.hours(days("2026-11-26")), None);
        assert_eq!(calendar.next(days("2026-11-26")), Some(days("2026-11-27")));
        assert_eq!(
            (calendar.last(), calendar.next(days("2026-11-28"))),
            (days("2026-11-27"), None)
        );
        for same in [
            "\u{feff}Date;Open;Close\r\n2026-11-27;9:30;13:00\r\n2026-11-25;9:30:00;16:00:00\r\n",
            "name,date,open,close\nx,2026-11-25 00:00:00,09:30,16:00\ny,2026-11-26,,\nz,2026-11-27,09:30,13:00",
            "date,open,break_start,break_end,close\n2026-11-25,09:30,,,16:00\n2026-11-27,09:30,,,13:00\n\n",
            "Hours of 2026\r\rdate,open,close\r11/25/26,9:30 AM,4:00 PM\r,,\r11/27/26,9:30:00 am,1:00 PM\r",
            "date,open,close,tz\n2026-11-25,09:30,16:00,America/New_York\n2026-11-27,09:30,13:00,\n",
            "sep=;\ndate;open;close\n25.11.2026;09:30;16:00\n  \n27/11/2026 00:00;09:30;13:00\n;;\n",
            "```\ndate,open,close\n46351,09:30,16:00\n\"Nov 27, 2026\",09:30,13:00\n```\n",
            "date,open,close\n25-Nov-26,0 days 09:30:00,16:00\n20261127,2026-11-27 09:30:00,13:00",
            ",market_open,market_close\n2026-11-25,2026-11-25 14:30:00+00:00,2026-11-25 21:00:00+00:00\n\
             2026/11/27,2026-11-27T09:30:00-05:00,2026-11-27T18:00:00Z\n",
        ] {
            assert_eq!(read(same).as_ref(), Ok(&calendar), "{same}");
        }
    }

    #[test]
    fn the_usual_hours_are_those_of_most_days() {
        let text = "date,open,close\n2026-11-25,09:30,13:00\n2026-11-26,09:30,16:00\n2026-11-27,09:30,16:00";
        assert_eq!(read(text).unwrap().usual(), (34_200, 57_600));
    }

    #[test]
    fn a_market_can_be_open_all_day() {
        for row in ["00:00,24:00", "12:00 AM,2026-11-26 00:00:00-05:00"] {
            let calendar = read(&format!("date,open,close\n2026-11-25,{row}")).unwrap();
            assert_eq!((calendar.usual(), calendar.doubts(0)), ((0, DAY_S), vec![]), "{row}");
        }
    }

    #[test]
    fn rows_that_are_probably_not_meant_are_named() {
        let november = (2..=30).filter(|day| day % 7 > 1);
        let doubts = |usual: &str, more: &str| {
            let rows: String =
                november.clone().map(|day| format!("2026-11-{day:02},{usual}\n")).collect();
            read(&format!("date,open,close\n{rows}{more}")).unwrap().doubts(0)
        };
        assert_eq!(doubts("9:30,16:00", "2026-12-01,9:30,13:00"), [""; 0]);
        assert_eq!(doubts("18:00,17:00", "2026-12-01,18:00,12:00"), [""; 0]);
        for (usual, row, why) in [
            ("9:30,16:00", "2026-12-01,9:30,1:00", "2026-12-01 closes before it opens"),
            (
                "18:00,17:00",
                "2026-12-01,16:00,15:00",
                "2026-12-01 opens before the trading day before",
            ),
            ("9:30,16:00", "2026-12-01,9:30,10:00", "2026-12-01 is open for 30 minutes"),
            ("9:30,16:00", "2026-12-05,9:30,16:00", "2026-12-05 is on a weekend"),
            ("9:30,16:00", "2062-12-01,9:30,16:00", "2062-12-01 follows 13149 days"),
        ] {
            let told = doubts(usual, row);
            assert!(told.len() == 1 && told[0].contains(why), "{told:?}");
        }
    }

    #[test]
    fn what_is_wrong_is_told_with_its_line() {
        for (text, why) in [
            ("2026-11-25,09:30,16:00\n", "line 1: header is"),
            ("date,open,close\n", "has no trading day"),
            ("date,open,close\n11/12/2026,09:30,16:00", "no row shows which number is the day"),
            ("date,open,close\n26.11.25,09:30,16:00", "no row shows which number is the day"),
            ("date,open,close\n26/11/25,09:30,16:00", "no row shows which number is the day"),
            ("date,open,close\n11/25/2026,9:30,16:00\n27/11/2026,9:30,16:00", "line 3: date is"),
            ("A title\n\ndate,open,close\n2026-11-25,9:30,13:00 PM", "line 4: close is"),
            ("date,open,close\n2026-02-30,09:30,16:00", "line 2: date is"),
            (
                "date,open,close\r\n2026-11-25,09:30,16:00\r\n2026-02-30,09:30,16:00\r\n",
                "line 3: date is",
            ),
            ("date,open,close\n2026-11-25,2026-11-24 14:30:00+00:00,16:00", "is on 2026-11-24"),
            (
                "date,open,close,Time Zone\n2026-11-25,14:30,21:00,UTC",
                "line 2: the zone is \"UTC\"",
            ),
            ("date,open,close\n2026-11-25,09:30,", "close is \"\""),
            ("date,open,close\n2026-11-25,09:30,09:30", "the same time"),
            (
                "date,open,close\n2026-11-25,09:30,16:00\n2026-11-25,,",
                "line 3: 2026-11-25 already has a row",
            ),
            (
                "date,open,break_start,break_end,close\n2026-11-25,09:00,11:30,12:30,15:30",
                "line 2: break_start is a lunch break",
            ),
        ] {
            let told = read(text).unwrap_err();
            assert!(told.contains(why), "{text}: {told}");
        }
    }
}
