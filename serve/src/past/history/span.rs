//! The days and times that a request asks for.

use crate::common::values::{Day, When};
use rialto_base::types::units::DAY;
use std::ops::{Range, RangeInclusive};

/// A row belongs to it if both its trading day and its time do.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Span {
    /// Trading days.
    pub days: RangeInclusive<Day>,
    /// In ns since 1970.
    pub times: Range<u64>,
}

impl Span {
    /// Everything.
    pub const ALL: Span = Span { days: Day::FIRST..=Day::LAST, times: 0..u64::MAX };

    /// From `start` to before the time `end`. A date means all trading days of that date, and is included at both ends.
    pub fn between(start: Option<When>, end: Option<When>) -> Span {
        let (first, from) = match start {
            Some(When::Date(date)) => (Day::first_of(date), 0),
            Some(When::Time(time)) => (Day::FIRST, time.0.0),
            None => (Day::FIRST, 0),
        };
        let (last, to) = match end {
            Some(When::Date(date)) => (Day::last_of(date), u64::MAX),
            Some(When::Time(time)) => (Day::LAST, time.0.0),
            None => (Day::LAST, u64::MAX),
        };
        Span { days: first..=last, times: from..to }
    }

    /// The same with the time `end` included, as stock clients expect.
    pub fn through(start: Option<When>, end: Option<When>) -> Span {
        let mut span = Span::between(start, end);
        span.times.end = span.times.end.saturating_add(1);
        span
    }

    /// The part of it on the days from `first` to `last`.
    pub fn on(self, first: Day, last: Day) -> Span {
        Span { days: first.max(*self.days.start())..=last.min(*self.days.end()), ..self }
    }

    /// The part of it on the day that a request names. A name without a letter is a date, and means all its incarnations.
    pub fn on_named(self, day: Day) -> Span {
        let is_date = day == Day::first_of(day.date());
        self.on(day, if is_date { Day::last_of(day.date()) } else { day })
    }

    /// True if `day` is over before the first time, whatever the venue's zone and hours are.
    pub(super) fn begins_long_after(&self, day: Day) -> bool {
        self.times.start / DAY > day.date() + 2
    }
}
