//! The newest records, for everybody who shows them.

use super::Standing;
use crate::live::events::Entry;
use crate::live::hours::Hours;
use crate::live::node::Node;
use crate::live::records::Records;
use crate::live::records::accounts::Watch;
use rialto_base::types::*;
use rialto_control::config::{self, Config, Table};
use std::sync::{Arc, OnceLock, PoisonError, RwLock, RwLockReadGuard};
use std::thread::Thread;
use tokio::sync::watch;

/// What is known now. Shared by all services.
pub struct Live {
    /// The node whose log the records come from.
    pub node: Arc<Node>,
    watch: RwLock<Arc<Watch>>,
    pub(super) hours: Option<Hours>,
    records: RwLock<Option<Records>>,
    pub(super) standing: RwLock<Standing>,
    news: watch::Sender<Seq>,
    /// The thread that reads the log.
    pub(super) reader: OnceLock<Thread>,
}

impl Default for Live {
    fn default() -> Live {
        Live::watching(Watch::default())
    }
}

impl Live {
    /// With records of accounts.
    pub fn watching(watch: Watch) -> Live {
        Live {
            node: Arc::default(),
            watch: RwLock::new(Arc::new(watch)),
            hours: None,
            records: RwLock::new(None),
            standing: RwLock::default(),
            news: watch::Sender::new(Seq(0)),
            reader: OnceLock::new(),
        }
    }

    /// Whose records are kept, or will be soon.
    pub fn watch(&self) -> Arc<Watch> {
        self.watch.read().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Also keeps the records of `more`. They appear when the day has been read for them; the others stay current.
    pub fn watch_also(&self, more: &Watch) {
        let mut watch = self.watch.write().unwrap_or_else(PoisonError::into_inner);
        let mut all = Watch::clone(&watch);
        all.accounts.extend(more.accounts.iter().filter(|name| !watch.accounts.contains(name)));
        all.services.extend(more.services.iter().filter(|user| !watch.services.contains(user)));
        if all != **watch {
            *watch = Arc::new(all);
        }
    }

    /// The same beside this node, which may be one of a cluster.
    pub fn beside(self, node: Arc<Node>) -> Live {
        Live { node, ..self }
    }

    /// The same with the hours of the exchange that `exchange` names. Reads a file.
    pub fn with_hours(self, exchange: &Config) -> Live {
        Live { hours: Some(Hours::new(exchange)), ..self }
    }

    /// The exchange's hours and calendar, at most 200 ms after it has read them. Use the value for times only. Without
    /// [`Live::with_hours`] every date is a trading day, in UTC.
    pub fn hours(&self) -> Arc<Config> {
        let plain =
            || config::serve::exchange_part("".as_ref(), Table::new()).expect("no key is needed");
        self.hours.as_ref().map_or_else(|| Arc::new(plain()), Hours::get)
    }

    /// Looks at the records: copy what you need and serialise it outside. `None` until a day has been read.
    pub fn read<T>(&self, look: impl FnOnce(&Records) -> T) -> Option<T> {
        self.records().as_ref().map(look)
    }

    /// Where the exchange stands, and how far behind it the records are.
    pub fn standing(&self) -> Standing {
        self.standing.read().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Tells whenever events were applied, with the number of the newest one. A new day starts with a smaller
    /// number. While a receiver exists, each event is applied at once, which costs more than a batch.
    pub fn news(&self) -> watch::Receiver<Seq> {
        let news = self.news.subscribe();
        self.reader.get().into_iter().for_each(Thread::unpark);
        news
    }

    /// True while somebody has [`Live::news`].
    pub(super) fn is_awaited(&self) -> bool {
        self.news.receiver_count() > 0
    }

    fn records(&self) -> RwLockReadGuard<'_, Option<Records>> {
        self.records.read().unwrap_or_else(PoisonError::into_inner)
    }

    /// Shows these records from now on.
    pub fn set(&self, records: Records) {
        let seq = records.seq();
        let old = self.records.write().unwrap_or_else(PoisonError::into_inner).replace(records);
        self.news.send_replace(seq);
        // Behind the lock: a day of many orders takes a while.
        drop(old);
    }

    pub(crate) fn apply(&self, events: &[Entry]) {
        let Some(last) = events.last() else { return };
        self.change(|records| apply(records, events));
        self.news.send_replace(last.seq);
    }

    /// Changes the records, where there are any. After a panic there are none until the day is read again: nobody may see
    /// half a command.
    fn change(&self, change: impl FnOnce(&mut Records)) {
        let mut shown = self.records.write().unwrap_or_else(PoisonError::into_inner);
        if let Some(mut records) = shown.take() {
            change(&mut records);
            *shown = Some(records);
        }
    }
}

pub(super) fn apply(records: &mut Records, events: &[Entry]) {
    for entry in events {
        match &entry.event {
            Some(event) => records.apply(entry.seq, entry.time, event),
            None => records.skip(entry.seq, entry.time),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::live::records::tests::Day;
    use std::collections::BTreeMap;
    use std::panic::{AssertUnwindSafe, catch_unwind};

    #[test]
    fn records_that_a_panic_left_half_changed_are_not_shown() {
        let live = Live::default();
        let genesis = Day::new(1).exchange.genesis().clone();
        live.set(Records::new("2026-03-06", genesis.clone(), &BTreeMap::new()));
        live.change(|records| records.skip(Seq(1), Nanos(1)));
        assert_eq!(live.read(Records::seq), Some(Seq(1)));
        let fault = || live.change(|_| panic!("a fault in the records"));
        assert!(catch_unwind(AssertUnwindSafe(fault)).is_err());
        assert_eq!(live.read(Records::seq), None);
        live.set(Records::new("2026-03-06", genesis, &BTreeMap::new()));
        assert_eq!(live.read(Records::seq), Some(Seq(0)), "read again");
    }
}
