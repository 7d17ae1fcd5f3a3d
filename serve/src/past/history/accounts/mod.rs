//! Orders and executions of one account on past days, from each day's index.
//!
//! Its rows are made by the same steps as today's, so a past day gives the answers that it gave while it was open. All methods
//! block, and do a bounded amount of work.

pub mod index;
mod merge;
mod owner;
mod query;
mod rebuilt;
mod rows;
#[cfg(test)]
mod tests;

pub use owner::Owner;
pub use query::{Cursor, Gathered, More, Query, Row, too_many_rows};

use super::{Deadline, Parquet, not_ready, unreadable};
use crate::common::digests::{self, Checked};
use crate::common::values::Day;
use crate::live::records::accounts::{Order, OrderKey, Status};
use crate::web::http::Problem;
use anyhow::Context;
use axum::http::StatusCode;
use index::{Index, Source, Stored};
use rebuilt::{Progress, Rebuilt};
use rialto_base::types::*;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

/// Name of the file with each event of each order, among a day's private ones.
pub const FILE: &str = "orders.parquet";
/// Rows that one request decodes.
const ROWS_MAX: usize = 500_000;

/// The private files of past days.
#[derive(Debug, Default)]
pub struct PastAccounts {
    /// The exchange's data directory.
    exchange: PathBuf,
    days: PathBuf,
    rebuilt: Rebuilt,
}

/// The file from which a day is read.
enum DayFile {
    Index(Stored),
    /// With the time when it was written.
    Parquet(Parquet, SystemTime),
}

impl DayFile {
    /// False when it has no row of the query's times.
    fn has_times<T>(&self, query: &Query<T>) -> bool {
        match self {
            DayFile::Index(stored) => stored.times().is_some_and(|times| query.has_times(times)),
            DayFile::Parquet(file, _) => (0..file.groups()).any(|group| {
                let times = file.range(group, "time");
                times.is_none_or(|ns| query.has_times(&(Nanos(*ns.start())..=Nanos(*ns.end()))))
            }),
        }
    }
}

impl PastAccounts {
    /// Of the exchange's data directory and the services' own.
    pub fn new(exchange: &Path, own: &Path) -> PastAccounts {
        let days = own.join("private/days");
        PastAccounts { exchange: exchange.into(), days, rebuilt: Rebuilt::default() }
    }

    /// Continues `page` with the rows of `days`: oldest first, each with whether it has files. Fails when a day that is
    /// needed has none yet, or its file cannot be read.
    pub fn gather<T: Row>(
        &self,
        days: &[(Day, bool)],
        owner: &Owner,
        query: &Query<T>,
        page: &mut Gathered<T>,
    ) -> Result<(), Problem> {
        let (deadline, mut budget) = (Deadline::new(), ROWS_MAX);
        for &(day, has_files) in in_order(days, query).filter(|(day, _)| query.has_day(*day)) {
            if !has_files && query.span.begins_long_after(day) {
                continue;
            }
            let file = match self.open(day, has_files) {
                Ok(Some(file)) if file.has_times(query) => file,
                Ok(_) => continue,
                Err(problem) if page.rows.len() < query.limit => return Err(problem),
                Err(problem) => {
                    page.stop(query, problem);
                    break;
                }
            };
            match self.index(day, file, owner, &deadline) {
                Ok(None) => {}
                Ok(Some(index)) => merge::gather((day, &index), query, page, &mut budget)
                    .map_err(unreadable(day))?,
                Err(problem) if page.reached == query.behind => return Err(problem),
                Err(problem) => page.stop(query, problem),
            }
            if page.more.is_some() {
                break;
            }
        }
        Ok(())
    }

    /// An order as it ended. `None` = the owner has no such order, or the day has no file.
    pub fn order(&self, day: Day, owner: &Owner, key: OrderKey) -> Result<Option<Order>, Problem> {
        let Some(index) = self.index_of((day, true), owner, &Deadline::new())? else {
            return Ok(None);
        };
        index.order(key).map_err(unreadable(day))
    }

    /// The newest order that has this client order id, or the last one that changes made of it on its day. `days`: as for
    /// [`PastAccounts::gather`].
    pub fn order_of_client(
        &self,
        days: &[(Day, bool)],
        owner: &Owner,
        id: &LongText,
    ) -> Result<Option<(Day, Order)>, Problem> {
        let deadline = Deadline::new();
        for &(day, has_files) in days.iter().rev() {
            let Some(index) = self.index_of((day, has_files), owner, &deadline)? else { continue };
            let Some(mut order) = index.order_of_client(id).map_err(unreadable(day))? else {
                continue;
            };
            // A change may have given its order another id. A very long chain ends at an order with `replaced_by`.
            while let Some(urn) = order.replaced_by.filter(|_| !deadline.has_passed())
                && let Some(next) =
                    index.order(OrderKey { urn, ..order.key }).map_err(unreadable(day))?
            {
                order = next;
            }
            return Ok(Some((day, order)));
        }
        Ok(None)
    }

    /// The last order of the chain of one that its day has left open, as far as `days` have it. Cost: the index of each day
    /// that the order has lived.
    pub fn last_state(
        &self,
        days: &[(Day, bool)],
        owner: &Owner,
        mut last: (Day, Order),
    ) -> Result<(Day, Order), Problem> {
        let (deadline, first) = (Deadline::new(), last.0);
        for &(day, has_files) in days.iter().filter(|(day, _)| *day > first) {
            let Some(index) = self.index_of((day, has_files), owner, &deadline)? else { break };
            let Some(next) = index.continuation(&last.1).map_err(unreadable(day))? else { break };
            last = (day, next);
            if next.status != Status::Carried {
                break;
            }
        }
        Ok(last)
    }

    /// `None` = the operator has removed the day's files, with their list of digests.
    fn open(&self, day: Day, has_files: bool) -> Result<Option<DayFile>, Problem> {
        if !has_files {
            return Err(not_ready(day));
        }
        let dir = self.days.join(day.to_string());
        let checked = |name| match Checked::open(&dir.join(name)) {
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(None),
            file => file.map(Some),
        };
        let open = || {
            // The Parquet file has the same rows, so an index is used only while nothing speaks against it.
            if dir.join(digests::LIST).exists()
                && !digests::is_marked(&dir)
                && let Ok(Some(file)) = checked(index::FILE)
                && let Some(stored) = Stored::open(Source::File(file))?
            {
                return Ok(Some(DayFile::Index(stored)));
            }
            let Some(file) = checked(FILE)? else { return Ok(None) };
            let written = file.about().modified()?;
            anyhow::Ok(Some(DayFile::Parquet(Parquet::open(&dir.join(FILE))?, written)))
        };
        open().map_err(unreadable(day))
    }

    /// `None` = the day's files are gone, or the account did not exist.
    fn index_of(
        &self,
        (day, has_files): (Day, bool),
        owner: &Owner,
        deadline: &Deadline,
    ) -> Result<Option<Index>, Problem> {
        self.open(day, has_files)?.map_or(Ok(None), |file| self.index(day, file, owner, deadline))
    }

    /// The owner's rows in `file`. `None` = the account did not exist.
    fn index(
        &self,
        day: Day,
        file: DayFile,
        owner: &Owner,
        deadline: &Deadline,
    ) -> Result<Option<Index>, Problem> {
        let Some(called) = owner.called_on(day, &self.exchange) else { return Ok(None) };
        let stored = match file {
            DayFile::Index(stored) => Ok(stored),
            DayFile::Parquet(file, written) => {
                let progress =
                    self.rebuilt.advance(day, (&file, written), (owner, called), deadline);
                let bytes = complete(day, progress.map_err(unreadable(day))?)?;
                Stored::open(Source::Memory(bytes))
                    .and_then(|own| own.context("the rebuilt index has another layout"))
            }
        };
        let index = stored.and_then(|stored| stored.of(called.holder(owner), &owner.services));
        index.map(Some).map_err(unreadable(day))
    }
}

/// The bytes of a rebuilt index, or the refusal.
fn complete(day: Day, progress: Progress) -> Result<axum::body::Bytes, Problem> {
    match progress {
        Progress::Complete(bytes) => Ok(bytes),
        Progress::Begun => {
            let detail = format!("your orders of {day} are being read: ask again");
            Err(Problem::new(StatusCode::SERVICE_UNAVAILABLE, "day_being_read", detail))
        }
        Progress::TooLarge => {
            let detail = format!(
                "your account has too many orders on {day} for this route: ask for other days, or for your firm's statement"
            );
            Err(Problem::new(StatusCode::BAD_REQUEST, "day_too_large", detail))
        }
    }
}

/// Items that are oldest first, in the order of the query's list.
fn in_order<'a, I, T>(
    items: &'a [I],
    query: &Query<T>,
) -> impl Iterator<Item = &'a I> + use<'a, I, T> {
    let newest_first = query.newest_first;
    (0..items.len()).map(move |n| &items[if newest_first { items.len() - 1 - n } else { n }])
}
