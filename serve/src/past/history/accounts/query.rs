//! A request for a list of an account, and the page that it gathers from today's records and from past days.

use super::index::{Index, Part};
use crate::common::values::Day;
use crate::live::records::accounts::{Execution, Order};
use crate::live::records::companies::Company;
use crate::past::history::Span;
use crate::web::http::Problem;
use rialto_base::types::*;
use std::fmt;
use std::ops::RangeInclusive;
use std::sync::Arc;

/// A row's place among those of all days; as a text `DAY.SEQ`.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Cursor {
    /// Day.
    pub day: Day,
    /// Number of the row's event.
    pub seq: Seq,
}

impl Cursor {
    /// Reads `DAY.SEQ`.
    pub fn of(text: &str) -> Option<Cursor> {
        let (day, seq) = text.rsplit_once('.')?;
        Some(Cursor { day: Day::of(day)?, seq: Seq(seq.parse().ok()?) })
    }
}

impl fmt::Display for Cursor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}", self.day, self.seq.0)
    }
}

/// An order or an execution.
pub trait Row: Copy + Send + Sync + 'static {
    /// The event by which it is listed.
    fn at(&self) -> (Seq, Nanos);

    /// Its symbol.
    fn symbol(&self) -> Symbol;

    /// Shows it under another ticker.
    fn set_symbol(&mut self, symbol: Symbol);

    /// Those with rows of this kind.
    fn parts(index: &Index) -> impl Iterator<Item = &Part>;

    /// The rows of one of them.
    fn read(index: &Index, part: &Part) -> anyhow::Result<Vec<Self>>;
}

impl Row for Order {
    fn at(&self) -> (Seq, Nanos) {
        (self.created_seq, self.created)
    }

    fn symbol(&self) -> Symbol {
        self.terms.symbol
    }

    fn set_symbol(&mut self, symbol: Symbol) {
        self.terms.symbol = symbol;
    }

    fn parts(index: &Index) -> impl Iterator<Item = &Part> {
        index.order_parts()
    }

    fn read(index: &Index, part: &Part) -> anyhow::Result<Vec<Order>> {
        index.orders(part)
    }
}

impl Row for Execution {
    fn at(&self) -> (Seq, Nanos) {
        (self.seq, self.time)
    }

    fn symbol(&self) -> Symbol {
        self.symbol
    }

    fn set_symbol(&mut self, symbol: Symbol) {
        self.symbol = symbol;
    }

    fn parts(index: &Index) -> impl Iterator<Item = &Part> {
        index.execution_parts()
    }

    fn read(index: &Index, part: &Part) -> anyhow::Result<Vec<Execution>> {
        index.executions(part)
    }
}

/// A further condition for a row of a day.
pub type Wanted<T> = Arc<dyn Fn(Day, &T) -> bool + Send + Sync>;

/// Which rows are wanted: those that meet all conditions.
#[derive(Clone)]
pub struct Query<T> {
    /// Days and times.
    pub span: Span,
    /// Of this company, under the ticker that it had on each day.
    pub company: Option<Arc<Company>>,
    /// Behind this place, in the order of the list.
    pub behind: Option<Cursor>,
    /// Any other condition.
    pub wanted: Wanted<T>,
    /// Order of the list.
    pub newest_first: bool,
    /// Rows at most; above 0.
    pub limit: usize,
}

impl<T> Query<T> {
    /// The newest rows of all days.
    pub fn newest(limit: usize) -> Query<T> {
        Query {
            span: Span::ALL,
            company: None,
            behind: None,
            wanted: Arc::new(|_, _| true),
            newest_first: true,
            limit,
        }
    }

    /// False when no row of `day` is wanted.
    pub fn has_day(&self, day: Day) -> bool {
        self.span.days.contains(&day)
            && self.has_seqs(day, &(Seq(0)..=Seq(u64::MAX)))
            && self.company.as_ref().is_none_or(|company| company.ticker_on(day).is_some())
    }

    /// The symbol that is wanted on a day that [`Query::has_day`] takes; `None` = all.
    pub fn symbol_on(&self, day: Day) -> Option<Symbol> {
        self.company.as_ref()?.ticker_on(day)
    }

    /// False when none of these events of `day` lies behind the cursor.
    pub fn has_seqs(&self, day: Day, seqs: &RangeInclusive<Seq>) -> bool {
        self.behind.is_none_or(|behind| match self.newest_first {
            true => Cursor { day, seq: *seqs.start() } < behind,
            false => Cursor { day, seq: *seqs.end() } > behind,
        })
    }

    /// False when none of these times is wanted.
    pub fn has_times(&self, times: &RangeInclusive<Nanos>) -> bool {
        times.start().0 < self.span.times.end && times.end().0 >= self.span.times.start
    }

    /// False when no row of this part of `day` is wanted.
    pub(super) fn has_part(&self, day: Day, part: &Part) -> bool {
        self.has_seqs(day, &part.seqs)
            && self.has_times(&part.times)
            && self.symbol_on(day).is_none_or(|symbol| part.may_have(symbol))
    }
}

impl<T: Row> Query<T> {
    /// True when this row of `day` is wanted.
    pub fn has_row(&self, day: Day, row: &T) -> bool {
        let (seq, time) = row.at();
        self.has_seqs(day, &(seq..=seq))
            && self.has_times(&(time..=time))
            && self.symbol_on(day).is_none_or(|symbol| symbol == row.symbol())
            && (self.wanted)(day, row)
    }
}

/// Why a page is not the end of its list.
#[derive(Clone, Debug)]
pub enum More {
    /// It has `limit` rows. With the time of the next row, where that was seen.
    Full(Option<Nanos>),
    /// One request may do no more work. With the refusal for clients that take a short page for the last one.
    Short(Problem),
}

/// Rows in the order of their list.
#[derive(Clone, Debug)]
pub struct Gathered<T> {
    /// With their days.
    pub rows: Vec<(Day, T)>,
    /// The next page begins behind this place. Only of use with `more`.
    pub reached: Option<Cursor>,
    /// `None` = nothing follows, or the page is still being gathered.
    pub more: Option<More>,
}

impl<T: Row> Gathered<T> {
    /// Before the first row.
    pub fn new(query: &Query<T>) -> Gathered<T> {
        Gathered { rows: Vec::new(), reached: query.behind, more: None }
    }

    /// Takes those that are wanted of the next rows, until one has no room.
    pub fn take(&mut self, query: &Query<T>, day: Day, rows: impl IntoIterator<Item = T>) {
        for row in rows.into_iter().filter(|row| query.has_row(day, row)) {
            let (seq, time) = row.at();
            if self.rows.len() == query.limit {
                self.more = Some(More::Full(Some(time)));
                return;
            }
            self.rows.push((day, row));
            self.reached = Some(Cursor { day, seq });
        }
    }

    /// Where the next page begins; `None` = this is the last one.
    pub fn next(&self) -> Option<Cursor> {
        self.more.as_ref().and(self.reached)
    }

    /// Ends the page before its list ends, for this reason unless it is full.
    pub fn stop(&mut self, query: &Query<T>, why: Problem) {
        let is_full = self.rows.len() == query.limit;
        self.more = Some(if is_full { More::Full(None) } else { More::Short(why) });
    }
}

/// 400: the rows that are wanted lie too far apart.
pub fn too_many_rows() -> Problem {
    Problem::bad_request("there are too many entries to look through: ask for a shorter time")
}
