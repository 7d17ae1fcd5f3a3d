//! Hours: when a trading day begins, opens, closes and ends, in the venue's local time.
//!
//! Consumes the keys of `[venue]` that say times; produces instants of a date ([`DayTimes`]). This is the one place
//! that turns local dates and times into instants. Must not know which days have run.

use super::calendar::{Calendar, MarketHours};
use super::table::{Section, directory};
use super::{Config, DayEnd, DayHours, Schedule, Zone};
use rialto_base::types::text::date_text;
use rialto_base::types::units::SECOND;
use rialto_base::types::{Nanos, gregorian};
use std::path::Path;
use std::sync::Arc;

pub(super) const DAY_S: u32 = 24 * 3_600;
const DAY_NS: i64 = DAY_S as i64 * SECOND as i64;
/// A day ends so long after the close when nothing else is said, seconds.
const END_AFTER_CLOSE: u32 = 3_600;
/// A calendar that ends within so many days is told of.
const CALENDAR_SHORT_DAYS: u64 = 30;

/// The instants of one trading day.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct DayTimes {
    /// Logins are possible.
    pub begins: Nanos,
    /// The market opens and closes; `None` = it is open as long as the day runs.
    pub market: Option<(Nanos, Nanos)>,
    /// The day ends; `None` = the configuration says no time for it.
    pub ends: Option<Nanos>,
}

impl Config {
    /// Local date at `now`: (days since 1970, its midnight).
    pub fn trading_day(&self, now: Nanos) -> (u64, Nanos) {
        let days = (now.0 as i64 + self.ahead_ns(now)).div_euclid(DAY_NS).max(0) as u64;
        (days, self.midnight(days))
    }

    /// Midnight of a date in the venue's zone.
    pub fn midnight(&self, days: u64) -> Nanos {
        self.instant(days, 0)
    }

    /// Minutes that local time is ahead of UTC at `now`.
    pub fn utc_offset_minutes(&self, now: Nanos) -> i32 {
        (self.ahead_ns(now) / 60 / SECOND as i64) as i32
    }

    /// Times of the trading day `days` (since 1970-01-01); `None` when the calendar has it closed.
    pub fn day_times(&self, days: u64) -> Option<DayTimes> {
        match &self.calendar {
            None => Some(self.usual_times(days)),
            Some(calendar) => Some(self.times(days, Some(calendar.hours(days)?))),
        }
    }

    /// The same for a day that has begun: one that the calendar has no more has the usual hours.
    pub fn open_day_times(&self, days: u64) -> DayTimes {
        self.day_times(days).unwrap_or_else(|| self.usual_times(days))
    }

    /// The time that belongs to the trading date `days`: from its first moment to the first moment of the next date. That
    /// is midnight, or the begin of the trading day if it is on the evening before.
    pub fn dates(&self, days: u64) -> (Nanos, Nanos) {
        let first = |days| self.open_day_times(days).begins.min(self.midnight(days));
        (first(days), first(days + 1))
    }

    /// The trading date that `at` belongs to, days since 1970. See [`Config::dates`].
    pub fn date_at(&self, at: Nanos) -> u64 {
        let days = self.trading_day(at).0;
        days + u64::from(at >= self.dates(days).1)
    }

    /// What is wrong with the calendar at `now`, a sentence each. Rows of past dates are not judged.
    pub fn calendar_warnings(&self, now: Nanos) -> Vec<String> {
        let today = self.trading_day(now).0;
        let doubts = self.calendar.iter().flat_map(|calendar| calendar.doubts(today));
        doubts.chain(self.calendar_note(now)).collect()
    }

    /// What is wrong with the calendar at `now`, as a sentence: it ends soon, or has ended.
    pub fn calendar_note(&self, now: Nanos) -> Option<String> {
        let last = self.calendar.as_ref()?.last();
        let (today, _) = self.trading_day(now);
        let note = match last.checked_sub(today) {
            Some(left) if left >= CALENDAR_SHORT_DAYS => return None,
            Some(left) => format!("ends in {left} days"),
            None => "has ended".into(),
        };
        let last = date_text(last);
        Some(format!(
            "venue.calendar {note}: its last day is {last}, and no trading day begins after it. \
             Add the rows of the next year"
        ))
    }

    fn usual_times(&self, days: u64) -> DayTimes {
        match self.schedule {
            Schedule::Immediate => self.times(days, None),
            Schedule::Daily { open, close } => self.times(days, Some((open, close))),
        }
    }

    fn times(&self, days: u64, market: Option<MarketHours>) -> DayTimes {
        // A date is that of its close or end. What is later on the clock is on the day before.
        let before =
            |days: u64, first, then| if first > then { days.saturating_sub(1) } else { days };
        let at = |(days, seconds)| self.instant(days, seconds);
        let end = match self.day.end {
            DayEnd::At(end) => Some(end.max(market.map_or(0, |(_, close)| close))),
            DayEnd::Never | DayEnd::After(_) => None,
        };
        let opening = market.map(|(open, close)| (before(days, open, close), open));
        let begin = self.day.begin;
        let first = match (opening, end) {
            (Some((days, open)), _) => before(days, begin, open),
            (None, Some(end)) => before(days, begin, end),
            (None, None) => days,
        };
        DayTimes {
            begins: at((first, begin)),
            market: opening.zip(market).map(|(open, (_, close))| (at(open), at((days, close)))),
            ends: end.map(|end| at((days, end))),
        }
    }

    fn ahead_ns(&self, now: Nanos) -> i64 {
        ahead_ns(self.zone.as_ref(), self.zone_offset_minutes.into(), now)
    }

    /// A time of day within the trading day `days`. One that passes midnight has its late hours on the evening before its date.
    pub(super) fn instant_in_day(&self, days: u64, seconds: u32) -> Nanos {
        let is_evening =
            self.open_day_times(days).begins < self.midnight(days) && seconds >= self.day.begin;
        self.instant(days.saturating_sub(is_evening.into()), seconds)
    }

    fn instant(&self, days: u64, seconds: u32) -> Nanos {
        if let Some(zone) = &self.zone {
            let date = gregorian::date_of(days + u64::from(seconds / DAY_S));
            return zone.instant(date, seconds % DAY_S);
        }
        let local =
            i128::from(days) * i128::from(DAY_NS) + i128::from(seconds) * i128::from(SECOND);
        let ahead = i128::from(self.zone_offset_minutes) * 60 * i128::from(SECOND);
        Nanos((local - ahead).clamp(0, u64::MAX.into()) as u64)
    }
}

fn ahead_ns(zone: Option<&Zone>, offset_minutes: i64, now: Nanos) -> i64 {
    zone.map_or(offset_minutes * 60 * SECOND as i64, |zone| zone.ahead_ns(now))
}

/// What `[venue]` says of times.
pub(super) struct Hours {
    pub zone_offset_minutes: i32,
    pub zone: Option<Zone>,
    pub calendar: Option<Arc<Calendar>>,
    pub schedule: Schedule,
    pub day: DayHours,
}

/// Reads the keys of `[venue]` that say times. `base`: what relative paths begin with.
pub(super) fn read_hours(s: &mut Section, base: &Path) -> Option<Hours> {
    let offset = s.signed("zone_offset_minutes", 0, -840..=840, "minutes ahead of UTC");
    let zone = read_zone(s, offset);
    let ahead = |now| ahead_ns(zone.as_ref().and_then(Option::as_ref), offset.unwrap_or(0), now);
    let calendar = read_calendar(s, base, &ahead);
    let schedule = read_schedule(s);
    let usual = match (&calendar, schedule) {
        (Some(Some(calendar)), Some(Schedule::Immediate)) => {
            let (open, close) = calendar.usual();
            Some(Schedule::Daily { open, close })
        }
        _ => schedule,
    };
    let day = read_day(s, usual, calendar.as_ref()?.as_deref());
    Some(Hours {
        zone_offset_minutes: offset? as i32,
        zone: zone?,
        calendar: calendar?,
        schedule: usual?,
        day: day?,
    })
}

fn read_zone(s: &mut Section, offset: Option<i64>) -> Option<Option<Zone>> {
    let name = s.text_with("zone", Some(None), "must be the name of a time zone", |name| {
        Some(Some(name.to_string()))
    })?;
    let Some(name) = name else { return Some(None) };
    if offset != Some(0) {
        let why = "cannot be combined with venue.zone_offset_minutes: remove one of them";
        s.fault("zone", Some(format!("{name:?}")), why);
        return None;
    }
    match Zone::named(&name) {
        Ok(zone) => Some(Some(zone)),
        Err(why) => {
            s.fault("zone", Some(format!("{name:?}")), why);
            None
        }
    }
}

fn read_calendar(
    s: &mut Section,
    base: &Path,
    ahead_ns: &dyn Fn(Nanos) -> i64,
) -> Option<Option<Arc<Calendar>>> {
    let path = s.text_with("calendar", Some(None), "must name a file", |text| {
        directory(base, text).map(Some)
    })?;
    let Some(path) = path else { return Some(None) };
    match Calendar::read(&path, ahead_ns) {
        Ok(calendar) => Some(Some(Arc::new(calendar))),
        Err(why) => {
            s.fault("calendar", None, why);
            Some(None) // the other keys are read all the same
        }
    }
}

fn read_schedule(s: &mut Section) -> Option<Schedule> {
    let clock = "must be a time of day such as \"09:30:00\"";
    let open = s.text_with(
        "open",
        Some(None),
        "must be \"immediate\" or a time of day such as \"09:30\"",
        |t| {
            if t == "immediate" { Some(None) } else { time_of_day(t).map(Some) }
        },
    );
    let close = s.text_with("close", Some(None), clock, |t| time_of_day(t).map(Some));
    match (open?, close?) {
        (None, None) => Some(Schedule::Immediate),
        (Some(open), Some(close)) if open != close => Some(Schedule::Daily { open, close }),
        (Some(_), Some(_)) => {
            s.fault("close", None, "must not be the same time as venue.open");
            None
        }
        (None, Some(_)) => {
            s.fault("close", None, "needs a time in venue.open, not \"immediate\"");
            None
        }
        (Some(_), None) => {
            s.fault("close", None, format!("is missing, as venue.open is a time; it {clock}"));
            None
        }
    }
}

/// Begin and end of the trading day around the market's hours. Without `end`: an hour after the close, or half
/// the time until the next opening; with a market that is always open, never.
fn read_day(
    s: &mut Section,
    schedule: Option<Schedule>,
    calendar: Option<&Calendar>,
) -> Option<DayHours> {
    let time = |text: &str| time_of_day(text).map(Some);
    let clock = "must be a time of day such as \"17:00\"";
    let begin = s.text_with("begin", Some(None), clock, time);
    let end = s.text_with("end", Some(None), clock, time);
    let trial = s.number("trial_day_seconds", Some(0), 0..=86_400, "seconds; 0 = real days");
    let linger = s.number("linger_seconds", Some(60), 1..=86_400, "seconds");
    let (schedule, begin, end, trial, linger) = (schedule?, begin?, end?, trial?, linger?);
    if trial > 0 && (begin.is_some() || end.is_some() || schedule != Schedule::Immediate) {
        s.fault(
            "trial_day_seconds",
            Some(trial.to_string()),
            "needs open = \"immediate\", and cannot be combined with begin, end and calendar",
        );
        return None;
    }
    let linger_ns = linger * SECOND;
    let whole = |begin, end| Some(DayHours { begin, end, linger_ns });
    match schedule {
        Schedule::Immediate if trial > 0 => whole(0, DayEnd::After(trial)),
        Schedule::Immediate => {
            let begin = begin.unwrap_or(0);
            if end == Some(begin) {
                s.fault("end", None, "must not be the same time as venue.begin");
            }
            whole(begin, end.map_or(DayEnd::Never, DayEnd::At))
        }
        Schedule::Daily { open, close } if open < close => {
            let first = begin.unwrap_or(0);
            let earliest = calendar.into_iter().flat_map(Calendar::all);
            let early = earliest.filter(|(_, (o, c))| o < c).find(|(_, (open, _))| first > *open);
            if first > open {
                s.fault("begin", None, "must not be later than venue.open");
            } else if let Some((days, _)) = early {
                let why = format!("must not be later than the opening of {}", date_text(days));
                s.fault("begin", None, why);
            }
            if end.is_some_and(|end| end < close) {
                s.fault("end", None, "must not be earlier than venue.close");
            }
            let late = (close + END_AFTER_CLOSE).min(DAY_S - 1).max(close);
            whole(first, DayEnd::At(end.unwrap_or(late)))
        }
        // Over midnight: close, end, begin and the next opening follow each other on one date.
        Schedule::Daily { open, close } => {
            let pause = (open - close) / 2;
            let end = end.unwrap_or(close + pause.min(END_AFTER_CLOSE));
            let begin = begin.unwrap_or(end);
            if !(close..=open).contains(&end) {
                s.fault("end", None, "must be between venue.close and the next venue.open");
            } else if !(end..=open).contains(&begin) {
                s.fault("begin", None, "must be between venue.end and venue.open");
            }
            whole(begin, DayEnd::At(end))
        }
    }
}

/// "09:30" or "09:30:00" -> seconds after midnight.
pub(super) fn time_of_day(text: &str) -> Option<u32> {
    let mut parts = text.split(':').map(|p| p.parse::<u32>().ok().filter(|_| p.len() == 2));
    let (h, m) = (parts.next()??, parts.next()??);
    let s = parts.next().unwrap_or(Some(0))?;
    (parts.next().is_none() && h < 24 && m < 60 && s < 60).then_some(h * 3_600 + m * 60 + s)
}
