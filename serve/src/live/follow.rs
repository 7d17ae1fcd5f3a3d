//! The service that keeps [`Records`] up to date for everybody else.
//!
//! Applies whole commands only, so that nobody sees the middle of one, and shows a day once it has read it up to now, so
//! that nobody takes the morning's book for the present one. Holds the lock for some 100 us at a time and never waits for a
//! client.

mod closes;
mod companies;
mod live;
mod rewatch;
mod standing;

use crate::live::hours::Hours;
pub use live::Live;
pub use standing::{ExchangeState, Standing};

use crate::live::driver::{self, Leave, Progress, Service};
use crate::live::events::Entry;
use crate::live::records::Records;
use live::apply;
use rewatch::Watched;
use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::*;
use rialto_exchange::genesis::StoredGenesis;
use rialto_store::Bookmark;
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, PoisonError};
use std::thread::JoinHandle;
use std::time::Duration;

/// Events applied under one lock, unless a single command has more: at 2 million a second some 60 us.
const BATCH: usize = 128;
/// After so many errors in a row, some 5 s, there may never be more: then a part of a day is shown.
const ERRORS_MAX: u32 = 25;

/// Starts the thread `name`, which is also the name of its saved state. `data`: the exchange's directory; `own`: that of the
/// services. Each event is applied `delay_ns` after it happened. The thread ends soon after `stop` is set, when the records
/// are saved.
pub fn start(
    name: &'static str,
    live: Arc<Live>,
    (data, own): (PathBuf, PathBuf),
    delay_ns: u64,
    stop: Arc<AtomicBool>,
) -> std::io::Result<JoinHandle<()>> {
    driver::spawn(name, data.clone(), own.clone(), stop, move || {
        live.reader.get_or_init(std::thread::current);
        Some(Following { delay_ns, ..Following::new(live.clone(), &data, &own) })
    })
}

struct Following {
    live: Arc<Live>,
    data: PathBuf,
    own: PathBuf,
    clock: SystemClock,
    /// Name of the day that is followed.
    day: Option<String>,
    /// Its records until they are shown.
    unseen: Option<Records>,
    /// Whole commands that are not applied yet.
    queue: Vec<Entry>,
    /// Events are taken so long after they happened.
    delay_ns: u64,
    /// When the standing was looked at.
    looked: Nanos,
    /// `None` between two days.
    watched: Option<Watched>,
}

impl Following {
    fn new(live: Arc<Live>, data: &Path, own: &Path) -> Following {
        Following {
            live,
            data: data.into(),
            own: own.into(),
            clock: SystemClock::new(),
            day: None,
            unseen: None,
            queue: Vec::with_capacity(2 * BATCH),
            delay_ns: 0,
            looked: Nanos(0),
            watched: None,
        }
    }

    /// Looks at the records of the day, shown or not.
    fn read<T>(&self, look: impl FnOnce(&Records) -> T) -> Option<T> {
        match &self.unseen {
            Some(records) => Some(look(records)),
            None => self.live.read(look),
        }
    }

    fn flush(&mut self) {
        match &mut self.unseen {
            Some(records) => apply(records, &self.queue),
            None => self.live.apply(&self.queue),
        }
        self.queue.clear();
    }

    /// Shows all that was read. With a delay, the day before stays until the first event of this one.
    fn show(&mut self) {
        self.flush();
        let may_show = |records: &mut Records| self.delay_ns == 0 || records.seq() > Seq(0);
        if let Some(records) = self.unseen.take_if(may_show) {
            self.live.set(records);
        }
    }
}

impl Service for Following {
    const WORK_INTERVAL: Duration = Duration::from_millis(50);

    fn begin_day(
        &mut self,
        place: &Bookmark,
        stored: &StoredGenesis,
        saved: Option<&[u8]>,
    ) -> bool {
        let genesis = stored.genesis().clone();
        let companies = companies::of_day(&self.data, &self.own, &place.day, stored);
        let closes = match saved {
            Some(_) => closes::Closes::new(),
            None => closes::before(&self.data, &self.own, &place.day, (&genesis, &companies)),
        };
        let watch = self.live.watch();
        let new =
            Records::new(&place.day, genesis, &closes).linked(Arc::new(companies)).watching(&watch);
        self.unseen = match saved {
            // The delay may have been shorter when they were saved.
            Some(state) => new.restored(state).filter(|records| self.is_due(records.time())),
            None => Some(new),
        };
        self.day = Some(place.day.clone());
        self.watched = self.unseen.is_some().then(|| Watched::new(watch));
        self.unseen.is_some()
    }

    fn command(&mut self, events: &[Entry]) {
        self.queue.extend_from_slice(events);
        if self.queue.len() >= BATCH {
            self.flush();
        }
    }

    fn caught_up(&mut self, _: bool) {
        self.show();
    }

    fn end_day(&mut self) {
        self.show();
    }

    /// What is shown stays until other records take its place.
    fn leave_day(&mut self, _: Leave) {
        (self.unseen, self.watched) = (None, None);
        self.queue.clear();
    }

    /// Others can read the records meanwhile.
    fn save(&mut self, _: bool) -> Option<Vec<u8>> {
        self.flush();
        self.read(Records::save)
    }

    fn is_due(&self, time: Nanos) -> bool {
        self.delay_ns == 0 || self.clock.now().since(time) >= self.delay_ns
    }

    fn is_awaited(&self) -> bool {
        self.delay_ns == 0 && self.live.is_awaited()
    }

    /// Every 200 ms: where the exchange stands and how far behind we are.
    fn work(&mut self, now: Nanos, progress: &Progress<'_>) -> bool {
        if progress.errors >= ERRORS_MAX {
            self.show();
        }
        if now.since(self.looked) >= 200_000_000 {
            self.looked = now;
            let (day, time) = (self.day.as_deref(), self.read(Records::time));
            let waiting = (self.queue.len() + progress.pending) as u64;
            self.live.hours.iter().for_each(Hours::look);
            let standing = Standing::look(progress.follower, &self.data, day, time, now);
            let standing = standing.with(waiting, progress.fault.map(String::from));
            let standing = standing.by_the_hours(&self.live.hours(), self.clock.wall());
            *self.live.standing.write().unwrap_or_else(PoisonError::into_inner) = standing;
        }
        self.rewatch(now)
    }
}

#[cfg(test)]
mod tests;
