//! A page of a symbol's candles of any length, across days. Longer candles are joined from the stored ones.

use super::trades::{Filter, Key};
use super::{Deadline, Found, History, Part, Recent, Span, Stored, common, unreadable};
use crate::common::values::Day;
use crate::live::records::Records;
use crate::live::records::companies::Company;
use crate::live::records::market::{Candle, Resolution};
use crate::web::http::Problem;
use rialto_base::types::gregorian;
use rialto_base::types::units::{DAY, SECOND};
use rialto_base::types::*;
use rialto_control::config::Config as Hours;
use std::ops::Range;
use std::sync::Arc;

/// Trades that are read at once to make candles of them: 10 MB.
const TRADES_AT_ONCE: usize = 1 << 18;

/// How long a candle is.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Length {
    /// 1 to 86,399 seconds. Starts are whole multiples in UTC, moved to the full hours of the venue's zone.
    Seconds(u64),
    /// The trading days of a date. It starts at the midnight of that date in the venue's zone.
    Day,
    /// Those from a Monday on.
    Week,
    /// Those of 1, 2, 3, 4, 6 or 12 months, counted from January.
    Months(u32),
}

impl From<Resolution> for Length {
    fn from(resolution: Resolution) -> Length {
        match resolution {
            Resolution::DAY => Length::Day,
            shorter => Length::Seconds(shorter.seconds()),
        }
    }
}

impl Length {
    /// What it is joined from. Never hours: release 0.2 has stored those of UTC, which begin at half past in India.
    fn base(self) -> Resolution {
        let Length::Seconds(seconds) = self else { return Resolution::DAY };
        let fits = |base: &Resolution| base.seconds() <= 900 && seconds % base.seconds() == 0;
        Resolution::all().filter(fits).max().expect("every length is a multiple of 1 s")
    }

    /// The first date of the candle that has `date`; both in days since 1970.
    pub fn first_date(self, date: u64) -> u64 {
        match self {
            // 1970 began on a Thursday.
            Length::Week => date.saturating_sub((date + 3) % 7),
            Length::Months(count) => {
                let (year, month, ..) = gregorian::date_of(date);
                let first = month - (month - 1) % u64::from(count);
                gregorian::days_of(year, first, 1).unwrap_or(date)
            }
            Length::Seconds(_) | Length::Day => date,
        }
    }
}

/// Which candles of a symbol.
#[derive(Clone)]
pub struct CandleQuery {
    /// Their days, and the times at which they start.
    pub span: Span,
    /// Of each.
    pub length: Length,
    /// The list begins with the newest one.
    pub newest_first: bool,
    /// Rows at most.
    pub limit: usize,
    /// The turnover is needed. For a day that release 0.2 has stored, the symbol's trades are then read.
    pub turnover: bool,
    /// For the venue's zone.
    pub hours: Arc<Hours>,
    /// East of Greenwich, a day's candle starts at the midnight of UTC: for clients that show dates in UTC.
    pub dates_in_utc: bool,
}

impl CandleQuery {
    /// Copies what memory has for it: O(candles kept). For use under the records' lock.
    pub fn recent(&self, records: &Records, company: &Arc<Company>) -> Recent<Candle> {
        let empty = Recent::empty(records, company);
        let Some(symbol) = records.listing_of(company) else { return empty };
        let midnight = empty.midnight;
        let (ring, times) = (symbol.candles.of(self.length.base()), self.base_times(midnight));
        let has_dropped = symbol.has_dropped_candles(self.length.base());
        Recent {
            rows: ring.iter().filter(|candle| times.contains(&candle.start.0)).copied().collect(),
            oldest: ring.get(0).copied().filter(|first| has_dropped && times.start < first.start.0),
            ..empty
        }
    }

    /// Start of the candle that has `time` of `day`.
    fn start(&self, day: Day, time: Nanos, midnight: Nanos) -> Nanos {
        if let Length::Seconds(seconds) = self.length {
            return Candle::start_of(time, seconds, midnight);
        }
        let date = self.length.first_date(day.date());
        let utc = if self.dates_in_utc { date.saturating_mul(DAY) } else { 0 };
        self.hours.midnight(date).max(Nanos(utc))
    }

    /// When the stored candles start that the wanted ones are made of.
    fn base_times(&self, midnight: Nanos) -> Range<u64> {
        let Length::Seconds(seconds) = self.length else { return 0..u64::MAX };
        let up = |time: u64| match time.checked_add(seconds * SECOND - 1) {
            Some(later) => Candle::start_of(Nanos(later), seconds, midnight).0,
            None => u64::MAX,
        };
        up(self.span.times.start)..up(self.span.times.end)
    }

    /// False if `day` adds to no candle that is wanted. A week or a month is whole, or left out.
    fn wants(&self, day: Day) -> bool {
        let (first, last) = (self.span.days.start().date(), self.span.days.end().date());
        let starts = || self.span.times.contains(&self.start(day, Nanos(0), Nanos(0)).0);
        match self.length {
            Length::Seconds(_) => true,
            Length::Day => starts(),
            _ => (first..=last).contains(&self.length.first_date(day.date())) && starts(),
        }
    }

    /// The stored candles of a day that start within `times`, oldest first.
    fn read(
        &self,
        (day, stored): (Day, &dyn Stored),
        recent: &Recent<Candle>,
        times: &Range<u64>,
    ) -> anyhow::Result<Vec<Candle>> {
        let (base, symbol) = (self.length.base(), recent.symbol_on(day));
        let Some(summary) = stored.summary(symbol)? else { return Ok(Vec::new()) };
        let candles = match base {
            Resolution::DAY => vec![summary.candle],
            _ if common(times, &summary.times).is_empty() => Vec::new(),
            _ => stored.candles(symbol, base, times)?,
        };
        if !self.turnover || candles.iter().all(|candle| candle.turnover.0 > 0) {
            return Ok(candles);
        }
        let (mut candles, mut filter) = (Vec::<Candle>::new(), Filter::during(times));
        loop {
            let trades = stored.trades(symbol, &filter, false, TRADES_AT_ONCE)?;
            for trade in &trades {
                let start = base.start(trade.time, recent.midnight);
                match candles.last_mut().filter(|candle| candle.start == start) {
                    Some(candle) => candle.add(trade),
                    None => candles.push(Candle::first(start, trade)),
                }
            }
            let Some(last) = trades.get(TRADES_AT_ONCE - 1) else { return Ok(candles) };
            filter.keep(Key::Seq, last.seq.0 + 1..u64::MAX);
        }
    }

    /// Adds the stored candles of a day, oldest first, to the end of the list. A candle of two days has the later one.
    fn join(&self, rows: &mut Vec<(Day, Candle)>, day: Day, mut new: Vec<Candle>, midnight: Nanos) {
        if self.newest_first {
            new.reverse();
        }
        for candle in new {
            let mut candle = Candle { start: self.start(day, candle.start, midnight), ..candle };
            match rows.last_mut().filter(|(_, last)| last.start == candle.start) {
                Some((_, later)) if self.newest_first => {
                    candle.join(later);
                    *later = candle;
                }
                Some((of, earlier)) => {
                    earlier.join(&candle);
                    *of = day;
                }
                None => rows.push((day, candle)),
            }
        }
    }
}

impl History {
    /// The first page of `query`. `recent` is from [`CandleQuery::recent`]. Where memory has the whole page, no file is
    /// read. Candles of days, weeks and months read only the index of each day.
    pub async fn candles(
        self: &Arc<History>,
        query: CandleQuery,
        recent: Recent<Candle>,
    ) -> Result<Found<Candle>, Problem> {
        let is_all = *query.span.days.start() >= recent.day && recent.oldest.is_none();
        if is_all || query.newest_first {
            let today = query.span.days.contains(&recent.day).then_some(Part::Memory);
            let found = self.read_candles(&query, &recent, today.into_iter().collect())?;
            if is_all || found.more {
                return Ok(found);
            }
        }
        self.aside(move |history| {
            let mut span = query.span.clone();
            if matches!(query.length, Length::Week | Length::Months(_)) {
                span.days = *span.days.start()..=Day::LAST;
            }
            let parts = history.parts(&span, &recent, query.newest_first)?;
            history.marked(
                history.read_candles(&query, &recent, parts)?,
                (&span, query.newest_first),
                recent.day,
            )
        })
        .await
    }

    fn read_candles(
        &self,
        query: &CandleQuery,
        recent: &Recent<Candle>,
        parts: Vec<Part>,
    ) -> Result<Found<Candle>, Problem> {
        let times = query.base_times(recent.midnight);
        let (mut rows, mut truncated) = (Vec::new(), false);
        let (mut limit, deadline) = (query.limit, Deadline::new());
        for part in parts {
            let day = if let Part::Past(day, _) = part { day } else { recent.day };
            if !query.wants(day) {
                continue;
            }
            let read = |stored: &dyn Stored, times: &Range<u64>| {
                query.read((day, stored), recent, times).map_err(unreadable(day))
            };
            let candles = match (part, recent.oldest) {
                (Part::Past(day, has_files), _) => read(&*self.open(day, has_files)?, &times)?,
                (Part::Dropped, Some(oldest)) => {
                    let older = common(&times, &(0..oldest.start.0));
                    let stored = self.open_today(day, oldest.start)?;
                    truncated = stored.is_none();
                    stored.map(|stored| read(&stored, &older)).transpose()?.unwrap_or_default()
                }
                _ => recent.rows.clone(),
            };
            query.join(&mut rows, day, candles, recent.midnight);
            // A symbol that trades rarely can need many days for one page. The page then ends early.
            if rows.len() > 1 && matches!(part, Part::Past(..)) && deadline.has_passed() {
                limit = limit.min(rows.len() - 1);
            }
            // Only the last candle can lack a part, and it is not returned.
            if rows.len() > limit {
                break;
            }
        }
        if let Some(oldest) = recent.oldest.filter(|_| truncated) {
            rows.retain(|(_, candle)| candle.start >= oldest.start);
        }
        let more = rows.len() > limit;
        rows.truncate(limit);
        Ok(Found { rows, more, truncated })
    }
}
