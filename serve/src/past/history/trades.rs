//! A page of a symbol's trades, across days.

use super::{Found, History, Part, Recent, Span, Stored, not_ready, unreadable};
use crate::common::values::Day;
use crate::live::records::Records;
use crate::live::records::companies::Company;
use crate::live::records::market::Trade;
use crate::web::http::Problem;
use std::ops::Range;
use std::sync::Arc;

/// A number of each trade that rises within a day.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Key {
    /// Its event.
    Seq,
    /// Its time.
    Time,
    /// Its match number.
    Match,
}

impl Key {
    const ALL: [Key; 3] = [Key::Seq, Key::Time, Key::Match];

    /// Its column in the table and in the file.
    pub(super) fn column(self) -> &'static str {
        ["seq", "time", "match_number"][self as usize]
    }

    fn of(self, trade: &Trade) -> u64 {
        [trade.seq.0, trade.time.0, trade.match_number.0][self as usize]
    }
}

/// A place among the trades of all days, such as the end of a page.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Place(pub Day, pub Key, pub u64);

impl Place {
    /// Reads `DAY.SEQ`.
    pub fn of(cursor: &str) -> Option<Place> {
        let (day, seq) = cursor.rsplit_once('.')?;
        Some(Place(Day::of(day)?, Key::Seq, seq.parse().ok()?))
    }
}

/// Which trades of a day: a range for each [`Key`].
#[derive(Clone, Debug)]
pub(super) struct Filter([Range<u64>; 3]);

impl Filter {
    pub fn during(times: &Range<u64>) -> Filter {
        Filter([0..u64::MAX, times.clone(), 0..u64::MAX])
    }

    pub fn ranges(&self) -> impl Iterator<Item = (Key, &Range<u64>)> {
        Key::ALL.into_iter().zip(&self.0)
    }

    pub fn keep(&mut self, key: Key, range: Range<u64>) {
        self.0[key as usize] = super::common(&self.0[key as usize], &range);
    }

    /// False if no trade at these times passes.
    pub fn meets(&self, times: &Range<u64>) -> bool {
        !super::common(&self.0[Key::Time as usize], times).is_empty()
    }

    /// True when this trade and all older ones are too old.
    fn is_after(&self, trade: &Trade) -> bool {
        self.ranges().any(|(key, range)| key.of(trade) < range.start)
    }

    /// True when this trade and all newer ones are too new.
    fn is_before(&self, trade: &Trade) -> bool {
        self.ranges().any(|(key, range)| key.of(trade) >= range.end)
    }
}

/// Which trades of a symbol.
#[derive(Clone, Debug)]
pub struct TradeQuery {
    /// Their days and times.
    pub span: Span,
    /// Only newer ones than this.
    pub after: Option<Place>,
    /// Only older ones than this.
    pub before: Option<Place>,
    /// The list begins with the newest one.
    pub newest_first: bool,
    /// Rows at most.
    pub limit: usize,
}

impl TradeQuery {
    /// Copies what memory has for it: O(log trades + limit). For use under the records' lock.
    pub fn recent(&self, records: &Records, company: &Arc<Company>) -> Recent<Trade> {
        let empty = Recent::empty(records, company);
        let Some(symbol) = records.listing_of(company) else { return empty };
        let (ring, filter) = (&symbol.trades, self.filter(empty.day));
        let mut begin = ring.partition_point(|trade| filter.is_after(trade));
        let mut end = ring.partition_point(|trade| !filter.is_before(trade));
        // One more shows that the list goes on.
        match self.newest_first {
            true => begin = begin.max(end.saturating_sub(self.limit + 1)),
            false => end = end.min(begin + self.limit + 1),
        }
        let has_dropped = symbol.has_dropped_trades();
        Recent {
            rows: (begin..end).filter_map(|index| ring.get(index)).copied().collect(),
            oldest: ring.get(0).copied().filter(|oldest| has_dropped && !filter.is_after(oldest)),
            ..empty
        }
    }

    fn filter(&self, day: Day) -> Filter {
        let mut filter = Filter::during(&self.span.times);
        if let Some(Place(_, key, number)) = self.after.filter(|place| place.0 == day) {
            filter.keep(key, number.saturating_add(1)..u64::MAX);
        }
        if let Some(Place(_, key, number)) = self.before.filter(|place| place.0 == day) {
            filter.keep(key, 0..number);
        }
        filter
    }
}

impl History {
    /// The first page of `query`. `recent` is from [`TradeQuery::recent`]. Where memory has the whole page, no file is
    /// read. Otherwise it reads the index of each day that it passes, and the row groups with trades of the page.
    pub async fn trades(
        self: &Arc<History>,
        mut query: TradeQuery,
        recent: Recent<Trade>,
    ) -> Result<Found<Trade>, Problem> {
        let first = query.after.map_or(Day::FIRST, |place| place.0);
        query.span = query.span.on(first, query.before.map_or(Day::LAST, |place| place.0));
        let is_full = query.newest_first && recent.rows.len() > query.limit;
        if is_full && query.span.days.contains(&recent.day) {
            query.span = query.span.on(recent.day, recent.day);
            return self.read_trades(&query, &Recent { oldest: None, ..recent });
        }
        if *query.span.days.start() >= recent.day && recent.oldest.is_none() {
            return self.read_trades(&query, &recent);
        }
        self.aside(move |history| {
            history.marked(
                history.read_trades(&query, &recent)?,
                (&query.span, query.newest_first),
                recent.day,
            )
        })
        .await
    }

    fn read_trades(
        &self,
        query: &TradeQuery,
        recent: &Recent<Trade>,
    ) -> Result<Found<Trade>, Problem> {
        let TradeQuery { newest_first, limit, .. } = *query;
        let (mut rows, mut truncated) = (Vec::new(), false);
        for part in self.parts(&query.span, recent, newest_first)? {
            let day = if let Part::Past(day, _) = part { day } else { recent.day };
            let (mut filter, room) = (query.filter(day), limit + 1 - rows.len());
            let read = |stored: &dyn Stored, filter: &Filter| {
                stored
                    .trades(recent.symbol_on(day), filter, newest_first, room)
                    .map_err(unreadable(day))
            };
            let trades = match (part, recent.oldest) {
                (Part::Past(day, has_files), _) => read(&*self.open(day, has_files)?, &filter)?,
                (Part::Dropped, Some(oldest)) => {
                    filter.keep(Key::Seq, 0..oldest.seq.0);
                    let stored = self.open_today(day, oldest.time)?;
                    // The events of one command have one time, and the store can be in the middle of them.
                    if stored.as_ref().is_some_and(|stored| stored.end < oldest.seq.0) {
                        return Err(not_ready(day));
                    }
                    truncated = stored.is_none();
                    stored.map(|stored| read(&stored, &filter)).transpose()?.unwrap_or_default()
                }
                _ if newest_first => recent.rows.iter().rev().copied().collect(),
                _ => recent.rows.clone(),
            };
            rows.extend(trades.into_iter().map(|trade| (day, trade)));
            if rows.len() > limit {
                break;
            }
        }
        let more = rows.len() > limit;
        rows.truncate(limit);
        Ok(Found { rows, more, truncated })
    }
}
