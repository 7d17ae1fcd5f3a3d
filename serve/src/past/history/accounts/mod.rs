//! Orders and executions of one account on past days, from `orders.parquet`.
//!
//! Rows become the values of `records::accounts` by the same steps as today's events, so a past day gives the answers that
//! it gave while it was open. All methods block, and do a bounded amount of work.

mod index;
mod owner;
mod query;
mod rows;
#[cfg(test)]
mod tests;

pub use owner::Owner;
pub use query::{Cursor, Gathered, More, Query, Row, too_many_rows};

use super::{Deadline, Parquet, not_ready, unreadable};
use crate::common::digests::Checked;
use crate::common::values::Day;
use crate::live::records::accounts::{Order, OrderKey, Status};
use crate::web::http::Problem;
use axum::http::StatusCode;
use index::Index;
use rialto_base::types::*;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::SystemTime;

/// Name of the file, among a day's private ones.
pub const FILE: &str = "orders.parquet";
/// Rows that one request decodes.
const ROWS_MAX: usize = 500_000;
/// To read a row group costs at least as much as so many rows.
const ROWS_OF_GROUP_MIN: usize = 1_000;
/// Orders that all indexes hold together, some 400 bytes each.
const WEIGHT_MAX: usize = 1_000_000;

/// The private files of past days, with the indexes that were used last.
#[derive(Debug, Default)]
pub struct PastAccounts {
    /// The exchange's data directory.
    exchange: PathBuf,
    days: PathBuf,
    /// By day, account and firm: an account can move to another firm.
    indexes: Mutex<BTreeMap<(Day, AccountName, String), Kept>>,
}

#[derive(Debug)]
struct Kept {
    index: Arc<Index>,
    /// Of the file: a day's files can be made again.
    written: SystemTime,
    /// Deadline of the last request for it.
    used: Nanos,
}

impl PastAccounts {
    /// Of the exchange's data directory and the services' own.
    pub fn new(exchange: &Path, own: &Path) -> PastAccounts {
        let days = own.join("private/days");
        PastAccounts { exchange: exchange.into(), days, indexes: Mutex::default() }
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
        let (deadline, mut decoded) = (Deadline::new(), 0);
        for &(day, has_files) in in_order(days, query).filter(|(day, _)| query.has_day(*day)) {
            if !has_files && query.span.begins_long_after(day) {
                continue;
            }
            let opened = if has_files { self.open(day) } else { Err(not_ready(day)) };
            let (file, written) = match opened {
                Ok(Some(opened)) => opened,
                Ok(None) => continue,
                Err(problem) if page.rows.len() < query.limit => return Err(problem),
                Err(problem) => {
                    page.stop(query, problem);
                    break;
                }
            };
            if !(0..file.groups()).any(|group| {
                let times = file.range(group, "time");
                times.is_none_or(|ns| query.has_times(&(Nanos(*ns.start())..=Nanos(*ns.end()))))
            }) {
                continue;
            }
            let index = match self.index(day, (&file, written), owner, &deadline) {
                Ok(index) => index,
                Err(problem) if page.reached == query.behind => return Err(problem),
                Err(problem) => {
                    page.stop(query, problem);
                    break;
                }
            };
            for part in in_order(&index.parts, query) {
                let symbols = if T::IS_ORDER { &part.ordered } else { &part.traded };
                if !query
                    .symbol_on(day)
                    .map_or(!symbols.is_empty(), |symbol| symbols.contains(&symbol))
                    || !query.has_seqs(day, &part.seqs)
                    || !query.has_times(&part.times)
                {
                    continue;
                }
                if decoded >= ROWS_MAX {
                    page.stop(query, too_many_rows());
                    return Ok(());
                }
                decoded += part.rows.max(ROWS_OF_GROUP_MIN);
                let rows = T::among(index.read(part, &file, owner).map_err(unreadable(day))?);
                page.take(query, day, in_order(&rows, query).copied());
                if page.more.is_some() {
                    return Ok(());
                }
                let seq = if query.newest_first { *part.seqs.start() } else { *part.seqs.end() };
                page.reached = Some(Cursor { day, seq });
            }
        }
        Ok(())
    }

    /// An order as it ended. `None` = the owner has no such order, or the day has no file.
    pub fn order(&self, day: Day, owner: &Owner, key: OrderKey) -> Result<Option<Order>, Problem> {
        let Some((file, written)) = self.open(day)? else { return Ok(None) };
        let index = self.index(day, (&file, written), owner, &Deadline::new())?;
        for part in index.parts.iter().filter(|part| part.may_have(key)) {
            let (orders, _) = index.read(part, &file, owner).map_err(unreadable(day))?;
            if let Some(order) = orders.into_iter().find(|order| order.key == key) {
                return Ok(Some(order));
            }
        }
        Ok(None)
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
            let opened = if has_files { self.open(day)? } else { return Err(not_ready(day)) };
            let Some((file, written)) = opened else { continue };
            let index = self.index(day, (&file, written), owner, &deadline)?;
            for part in index.parts.iter().rev().filter(|part| part.may_have_client(id)) {
                let (orders, _) = index.read(part, &file, owner).map_err(unreadable(day))?;
                let Some(mut order) = orders.into_iter().rfind(|order| order.client_id == *id)
                else {
                    continue;
                };
                // A change may have given its order another id. A very long chain ends at an order with `replaced_by`.
                while let Some(urn) = order.replaced_by.filter(|_| !deadline.has_passed())
                    && let Some(next) = self.order(day, owner, OrderKey { urn, ..order.key })?
                {
                    order = next;
                }
                return Ok(Some((day, order)));
            }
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
            let opened = if has_files { self.open(day)? } else { return Err(not_ready(day)) };
            let Some((file, written)) = opened else { break };
            let Some(next) =
                self.index(day, (&file, written), owner, &deadline)?.continuation(&last.1)
            else {
                break;
            };
            last = (day, next);
            if next.status != Status::Carried {
                break;
            }
        }
        Ok(last)
    }

    /// With the time when it was written. `None` = the operator has removed it, with its list of digests.
    fn open(&self, day: Day) -> Result<Option<(Parquet, SystemTime)>, Problem> {
        let path = self.days.join(day.to_string()).join(FILE);
        let open = || match Checked::open(&path) {
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(None),
            file => anyhow::Ok(Some((Parquet::open(&path)?, file?.about().modified()?))),
        };
        open().map_err(unreadable(day))
    }

    /// The complete index. What is made of it by `deadline` is kept in any case.
    fn index(
        &self,
        day: Day,
        (file, written): (&Parquet, SystemTime),
        owner: &Owner,
        deadline: &Deadline,
    ) -> Result<Arc<Index>, Problem> {
        let indexes = || self.indexes.lock().unwrap_or_else(PoisonError::into_inner);
        let key = (day, owner.account, owner.firm.clone());
        let known = indexes().get_mut(&key).filter(|kept| kept.written == written).map(|kept| {
            kept.used = deadline.at;
            kept.index.clone()
        });
        let mut index =
            known.unwrap_or_else(|| Arc::new(Index::new(owner.called_on(day, &self.exchange))));
        let is_due = |index: &Index| !index.is_complete(file) && index.weight() <= WEIGHT_MAX;
        if is_due(&index) {
            // So that it is not copied.
            indexes().remove(&key);
            while is_due(&index) && !deadline.has_passed() {
                Arc::make_mut(&mut index).advance(file, owner).map_err(unreadable(day))?;
            }
            let mut indexes = indexes();
            let others: usize = indexes.values().map(|kept| kept.index.weight()).sum();
            let mut weight = others + index.weight();
            while weight > WEIGHT_MAX
                && let Some((oldest, _)) = indexes.iter().min_by_key(|(_, kept)| kept.used)
            {
                let oldest = oldest.clone();
                weight -= indexes.remove(&oldest).map_or(0, |kept| kept.index.weight());
            }
            indexes.insert(key, Kept { index: index.clone(), written, used: deadline.at });
        }
        if index.is_complete(file) {
            Ok(index)
        } else if is_due(&index) {
            let detail = format!("your orders of {day} are being read: ask again");
            Err(Problem::new(StatusCode::SERVICE_UNAVAILABLE, "day_being_read", detail))
        } else {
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
