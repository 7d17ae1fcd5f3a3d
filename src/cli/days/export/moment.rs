//! Dates and times as people write them, and the range between two of them.

use anyhow::ensure;
use rialto_base::types::Nanos;
use rialto_base::types::text::{date_days, parse_time};

const MINUTE_NS: i128 = 60_000_000_000;
const DAY_NS: i128 = 1_440 * MINUTE_NS;

/// A date, a time of day, or both.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Moment {
    /// Days since 1970.
    date: Option<u64>,
    /// Nanoseconds after midnight.
    time: Option<u64>,
    /// Minutes ahead of UTC; `None` = the venue's time.
    offset: Option<i128>,
}

impl Moment {
    /// Err: the forms that are understood.
    pub fn parse(text: &str) -> Result<Moment, &'static str> {
        Moment::read(&text.trim().to_uppercase()).ok_or(
            "write a date (2026-01-30), a time (09:30 or 09:30:00.25), or both. A time is the \
             venue's, unless Z or an offset such as -05:00 follows it",
        )
    }

    fn read(text: &str) -> Option<Moment> {
        let date = text.get(..10).and_then(|date| date_days(&date.replace('/', "-")));
        let rest = if date.is_some() { text[10..].trim_start_matches(['T', ' ']) } else { text };
        if rest.is_empty() {
            return date.map(|_| Moment { date, ..Moment::default() });
        }
        let (time, zone) = rest.split_at(rest.find(['Z', 'U', '+', '-']).unwrap_or(rest.len()));
        let offset = match zone {
            "" => None,
            "Z" | "UTC" => Some(0),
            _ => Some(offset_minutes(zone)?),
        };
        Some(Moment { date, time: Some(parse_time(time.trim_end())?), offset })
    }

    /// Nanoseconds since 1970, where the venue's time is `ahead` ns ahead of UTC. `time` stands in for a missing one.
    fn instant(&self, time: i128, ahead: i128) -> i128 {
        let local =
            i128::from(self.date.unwrap_or(0)) * DAY_NS + self.time.map_or(time, i128::from);
        local - self.offset.map_or(ahead, |minutes| minutes * MINUTE_NS)
    }
}

/// `+01`, `+0100` or `+01:00`.
fn offset_minutes(text: &str) -> Option<i128> {
    let (sign, digits) = text.split_at_checked(1)?;
    let sign = [("+", 1), ("-", -1)].into_iter().find(|(known, _)| *known == sign)?.1;
    let (hours, minutes) = digits.split_at_checked(2)?;
    let ns = parse_time(&format!("{hours}:{:0>2}", minutes.trim_start_matches(':')))?;
    Some(sign * i128::from(ns) / MINUTE_NS).filter(|minutes| minutes.abs() < 1_440)
}

/// From one moment to another, both included. `None` = no limit.
pub struct Range {
    from: Option<Moment>,
    to: Option<Moment>,
    /// The first and the last date, days since 1970. Without a limit, those of the stored days.
    pub dates: (u64, u64),
}

impl Range {
    /// `stored`: the dates of the oldest and the newest day. A time without a date has that of the other moment, or
    /// else the newest. Err: `from` is after `to`.
    pub fn new(
        from: Option<Moment>,
        to: Option<Moment>,
        stored: (u64, u64),
    ) -> anyhow::Result<Range> {
        let date = |moment: Option<Moment>| moment?.date;
        let other = date(from).or(date(to)).unwrap_or(stored.1);
        let dated = |moment: Moment| Moment { date: moment.date.or(Some(other)), ..moment };
        let (from, to) = (from.map(dated), to.map(dated));
        if let (Some(from), Some(to)) = (from, to) {
            // Without a day, a time of the venue cannot be compared exactly with one that has an offset.
            let slack = if from.offset.is_some() == to.offset.is_some() { 0 } else { DAY_NS };
            ensure!(
                from.instant(0, 0) <= to.instant(DAY_NS - 1, 0) + slack,
                "--from is after --to"
            );
        }
        Ok(Range {
            from,
            to,
            dates: (date(from).unwrap_or(stored.0), date(to).unwrap_or(stored.1)),
        })
    }

    /// Its first and last nanosecond in the day of `date`, whose times count from `midnight`. `None`: the day is later.
    ///
    /// A date stands for the whole trading day of that name. An earlier day counts as far as it lasts into `from`.
    pub fn times(&self, date: u64, midnight: Nanos) -> Option<(Nanos, Nanos)> {
        let mut ahead = i128::from(date) * DAY_NS - i128::from(midnight.0);
        // The day began on the evening before, or is a trial, whose date is not the clock's.
        if !(-DAY_NS / 2..=14 * 60 * MINUTE_NS).contains(&ahead) {
            ahead = (ahead + DAY_NS / 2).rem_euclid(DAY_NS) - DAY_NS / 2;
        }
        let nanos =
            |moment: Moment| Nanos(moment.instant(0, ahead).clamp(0, u64::MAX.into()) as u64);
        let from = self.from.filter(|from| from.time.is_some() || date < self.dates.0);
        let to = self.to.filter(|to| to.time.is_some());
        let times = (from.map_or(Nanos(0), nanos), to.map_or(Nanos(u64::MAX), nanos));
        (to.is_some() || date <= self.dates.1).then_some(times)
    }
}
