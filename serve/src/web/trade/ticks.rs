//! Paging by time, for stock clients whose clock is coarser than the exchange's.
//!
//! `ccxt` asks for the next page with the millisecond before the last row's, `alpaca-py` with that row's microsecond. All
//! executions of one order have one time, so the rest of that tick would be in no page. If a page ends inside a tick and
//! the same key's next request for that list names this very tick, the list goes on where it ended.

use super::Trading;
use super::keys::Caller;
use super::lists::{Listed, Source};
use crate::past::history::accounts::{Cursor, More, Query, Row};
use crate::web::http::Problem;
use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::{Arc, Mutex, PoisonError};

/// Lists of one key that are remembered.
const LISTS_MAX: usize = 1_000;

/// By list: the tick inside of which the last page ended, and where.
type EndsOfKey = BTreeMap<u64, (u64, Cursor)>;

/// The same for each key.
#[derive(Default)]
pub struct Ends(Mutex<BTreeMap<Arc<str>, EndsOfKey>>);

/// How a request pages.
pub struct Ticks<L> {
    /// What all requests for the pages of this list have in common.
    pub list: L,
    /// Length of a tick.
    pub tick_ns: u64,
    /// The tick that the request takes for finished, counted from 1970.
    pub finished: Option<u64>,
}

impl Trading {
    /// As [`Trading::list`].
    pub(super) async fn list_by_ticks<S: Source>(
        &self,
        caller: &Caller,
        source: S,
        mut query: Query<S::Row>,
        ticks: Ticks<impl Hash>,
    ) -> Result<Listed<'_, S::Row>, Problem> {
        let mut hasher = DefaultHasher::new();
        (ticks.list, query.newest_first, std::any::TypeId::of::<S::Row>()).hash(&mut hasher);
        let list = hasher.finish();
        let ends = || self.ends.0.lock().unwrap_or_else(PoisonError::into_inner);
        let last = ends().get(&caller.key).and_then(|lists| lists.get(&list).copied());
        if let Some((tick, cursor)) = last
            && ticks.finished == Some(tick)
            && query.behind.is_none()
        {
            query.behind = Some(cursor);
            match query.newest_first {
                true => query.span.times.end = u64::MAX,
                false => query.span.times.start = 0,
            }
        }
        let listed = self.list(caller, source, query).await?;
        let tick = listed.page.rows.last().map(|(_, row)| row.at().1.0 / ticks.tick_ns);
        let is_inside = matches!(listed.page.more, Some(More::Full(Some(next))) if Some(next.0 / ticks.tick_ns) == tick);
        let mut ends = ends();
        let lists = ends.entry(caller.key.clone()).or_default();
        lists.remove(&list);
        if lists.len() == LISTS_MAX {
            lists.pop_first();
        }
        lists.extend(tick.zip(listed.page.next()).filter(|_| is_inside).map(|end| (list, end)));
        Ok(listed)
    }
}
