//! The venue's hours in words, with their zone: nobody should have to guess whose clock is meant.

use super::{Config, DayEnd, DayTimes, Schedule};
use crate::status;
use rialto_base::types::Nanos;
use rialto_base::types::text::{clock_text, date_text, minutes_text, seconds_text};
use rialto_base::types::units::SECOND;

/// "open 09:30, close 16:00, the day ends 17:00, all America/New_York (UTC-05:00)".
pub fn hours(config: &Config, now: Nanos) -> String {
    let mut text = match config.schedule {
        Schedule::Immediate => "open at once".to_string(),
        Schedule::Daily { open, close } if open > close => {
            format!("open {} the day before, close {}", clock_text(open), clock_text(close))
        }
        Schedule::Daily { open, close } => {
            format!("open {}, close {}", clock_text(open), clock_text(close))
        }
    };
    match config.day.end {
        DayEnd::Never => {}
        DayEnd::At(end) => text += &format!(", the day ends {}", clock_text(end)),
        DayEnd::After(seconds) => text += &format!(", each day lasts {seconds} s"),
    }
    let calls =
        [("opening", config.trading.opening_seconds), ("closing", config.trading.closing_seconds)];
    for (call, seconds) in calls.into_iter().filter(|(_, seconds)| *seconds > 0) {
        text += &format!(", {call} call {seconds} s");
    }
    if let Some(calendar) = &config.calendar {
        text += &format!(", trading dates by the calendar until {}", date_text(calendar.last()));
    }
    text + &format!(", all {}", zone(config, now))
}

/// What the market does next, and when.
pub struct Change {
    what: &'static str,
    at: Nanos,
}

impl Change {
    /// "the market opens 2026-03-09 09:30 America/New_York (13:30 UTC)".
    pub fn text(&self, config: &Config) -> String {
        format!("{} {}", self.what, at(config, self.at))
    }
}

/// "2026-03-09 09:30:01.000000250 UTC-05:00".
pub fn exactly(config: &Config, at: Nanos) -> String {
    let zone = match config.utc_offset_minutes(at) {
        0 => "UTC".into(),
        minutes => offset(minutes),
    };
    format!("{}.{:09} {zone}", seconds(config, at), at.0 % SECOND)
}

/// "2026-03-09 09:30 America/New_York (13:30 UTC)".
pub fn at(config: &Config, at: Nanos) -> String {
    let (local, utc) = (local(config, at), clock_text((at.0 / SECOND % DAY) as u32));
    match (&config.zone, config.utc_offset_minutes(at)) {
        (None, 0) => format!("{local} UTC"),
        (None, minutes) => format!("{local} {} ({utc} UTC)", offset(minutes)),
        (Some(zone), _) => format!("{local} {} ({utc} UTC)", zone.name()),
    }
}

/// The next change of a day with these times; `None` = none comes by itself.
pub fn next_of(times: &DayTimes, now: Nanos) -> Option<Change> {
    let (opens, closes) = times.market.unzip();
    // A trial day may run and end before its date begins.
    let begins = Some(times.begins).filter(|begins| times.ends.is_none_or(|ends| *begins < ends));
    let all = [
        ("the day begins", begins),
        ("the market opens", opens),
        ("the market closes", closes),
        ("the day ends", times.ends),
    ];
    all.into_iter().find_map(|(what, at)| at.filter(|at| *at > now).map(|at| Change { what, at }))
}

/// The next change by the configuration alone, whatever days have run.
pub fn next(config: &Config, now: Nanos) -> Option<Change> {
    let DayEnd::At(_) = config.day.end else { return None };
    let mut days = config.trading_day(now).0;
    // Of today, or else of the next date.
    for _ in 0..3 {
        if let Some(calendar) = &config.calendar {
            days = calendar.next(days)?;
        }
        if let Some(change) = next_of(&config.day_times(days)?, now) {
            return Some(change);
        }
        days += 1;
    }
    None
}

/// For status.json: zone, hours of the day and the next change, each time as RFC 3339 has it, local.
pub fn status(config: &Config, times: &DayTimes, now: Nanos) -> status::Hours {
    let text = |at: Nanos| {
        let ahead = match config.utc_offset_minutes(at) {
            0 => "Z".into(),
            minutes => offset(minutes).replace("UTC", ""),
        };
        format!("{}{ahead}", seconds(config, at).replace(' ', "T"))
    };
    let (opens, closes) = times.market.unzip();
    // This is also what an ended day says until the next one begins.
    let next = next_of(times, now).or_else(|| next(config, now));
    status::Hours {
        zone: config
            .zone
            .as_ref()
            .map_or_else(|| offset(config.utc_offset_minutes(now)), |zone| zone.name().to_string()),
        begins: text(times.begins),
        opens: opens.map(text),
        closes: closes.map(text),
        ends: times.ends.map(text),
        next: next.map(|change| status::Change { what: change.what.into(), at: text(change.at) }),
    }
}

/// The same for the trading day that runs at `now` or comes next, by the configuration alone; `None` if none comes.
pub fn coming(config: &Config, now: Nanos) -> Option<status::Hours> {
    let first = config.date_at(now);
    let date = |from| config.calendar.as_ref().map_or(Some(from), |calendar| calendar.next(from));
    let dates = std::iter::successors(date(first), |days| date(days + 1));
    let mut days = dates.filter_map(|days| config.day_times(days));
    Some(status(config, &days.find(|times| times.ends.is_none_or(|ends| ends > now))?, now))
}

const DAY: u64 = 86_400;

/// "2026-03-09 09:30", or with seconds where there are any.
fn local(config: &Config, at: Nanos) -> String {
    let text = seconds(config, at);
    text.strip_suffix(":00").unwrap_or(&text).into()
}

/// "2026-03-09 09:30:00".
fn seconds(config: &Config, at: Nanos) -> String {
    let ahead = i64::from(config.utc_offset_minutes(at)) * 60;
    let local = (at.0 / SECOND).saturating_add_signed(ahead);
    format!("{} {}", date_text(local / DAY), seconds_text(local % DAY))
}

fn zone(config: &Config, now: Nanos) -> String {
    let ahead = offset(config.utc_offset_minutes(now));
    match &config.zone {
        Some(zone) => format!("{} ({ahead} today)", zone.name()),
        None => ahead,
    }
}

fn offset(minutes: i32) -> String {
    let (sign, ahead) = (if minutes < 0 { '-' } else { '+' }, minutes.unsigned_abs());
    if ahead == 0 { "UTC".into() } else { format!("UTC{sign}{}", minutes_text(ahead.into())) }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rialto_base::testing::MustReplace;
    use std::path::Path;

    fn config(keys: &str) -> Config {
        let text = include_str!("../../../rialto.toml").must_replace("open = \"immediate\"", keys);
        Config::parse(Path::new("rialto.toml"), &text).unwrap()
    }

    /// 2026-03-06, a Friday, 15:00 UTC.
    const FRIDAY: Nanos = Nanos(1_772_809_200_000_000_000);
    use rialto_base::types::units::HOUR;

    #[test]
    fn zones_and_times() {
        assert_eq!([0, -300, 330, -5].map(offset), ["UTC", "UTC-05:00", "UTC+05:30", "UTC-00:05"]);
        assert_eq!([34_200, 57_599].map(clock_text), ["09:30", "15:59:59"]);
        let plain = config("open = \"09:30\"\nclose = \"16:00\"\nzone_offset_minutes = -300");
        let text = "open 09:30, close 16:00, the day ends 17:00, all UTC-05:00";
        assert_eq!(hours(&plain, FRIDAY), text);
        let night = config("open = \"18:00\"\nclose = \"17:00\"\nzone = \"America/New_York\"");
        let text = "open 18:00 the day before, close 17:00, the day ends 17:30, all America/New_York \
                    (UTC-05:00 today)";
        assert_eq!(hours(&night, FRIDAY), text);
    }

    #[test]
    fn the_next_change_in_local_time_and_utc() {
        let config = config("open = \"09:30\"\nclose = \"16:00\"\nzone = \"America/New_York\"");
        let told = |hours| next(&config, FRIDAY.plus(hours * HOUR)).unwrap().text(&config);
        assert_eq!(told(0), "the market closes 2026-03-06 16:00 America/New_York (21:00 UTC)");
        assert_eq!(told(6), "the day ends 2026-03-06 17:00 America/New_York (22:00 UTC)");
        // Clocks change on Sunday morning.
        assert_eq!(told(67), "the market opens 2026-03-09 09:30 America/New_York (13:30 UTC)");
        assert_eq!(told(71), "the market closes 2026-03-09 16:00 America/New_York (20:00 UTC)");
        let times = config.day_times(date_days("2026-03-09")).unwrap();
        let status = status(&config, &times, times.begins);
        assert_eq!(status.opens.unwrap(), "2026-03-09T09:30:00-04:00");
        assert_eq!(status.next.unwrap().what, "the market opens");
        assert_eq!(status.zone, "America/New_York");
        let ended = super::status(&config, &times, times.ends.unwrap()).next.unwrap();
        assert_eq!(ended.what, "the day begins");
        assert_eq!(ended.at, "2026-03-10T00:00:00-04:00");
    }

    #[test]
    fn a_trial_day_ends_before_its_date_begins() {
        let times = DayTimes { begins: FRIDAY.plus(9 * HOUR), market: None, ends: Some(FRIDAY) };
        let next = next_of(&times, Nanos(FRIDAY.0 - SECOND)).unwrap();
        assert_eq!((next.what, next.at), ("the day ends", FRIDAY));
        assert!(next_of(&times, FRIDAY).is_none());
    }

    fn date_days(text: &str) -> u64 {
        rialto_base::types::text::date_days(text).unwrap()
    }
}
