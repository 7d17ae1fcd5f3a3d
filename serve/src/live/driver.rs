//! The thread of a service that keeps the state of a day in memory: the records, the books for snapshots, the feeds.
//!
//! Consumes the data directory of an exchange, which may start before, after or never, end, restart, begin the next day, or
//! lose events with its memory. Gives its [`Service`] whole commands only, and only those whose public messages have left.
//! Saves the service's state now and then and at the
//! end, and continues after that state at the next start. Retries after errors of the log and after panics. Must not know
//! what an event or a state means.

mod behind_feed;
mod pause;

pub use behind_feed::ahead_of_feed;

use crate::disk::saved::{Found, Saver};
use crate::live::events::{self, Entry, Item};
use behind_feed::BehindFeed;
use pause::Pause;
use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::{Nanos, Seq};
use rialto_exchange::genesis::StoredGenesis;
use rialto_replay::replay::{ReplayError, stored_genesis};
use rialto_store::{Bookmark, Follower, Start, UpTo, files, newest_days};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::JoinHandle;
use std::time::Duration;

/// Items of the log that are read between two calls of [`Service::work`]: some 100 us.
const BATCH: usize = 256;
/// How long the log is not read after an error.
const AFTER_ERROR_NS: u64 = 200_000_000;
/// After so many errors in a row, an earlier day is given up.
const EARLIER_ERRORS_MAX: u32 = 10;
/// How long the thread waits after a panic: the same events may cause the next one.
const AFTER_PANIC: Duration = Duration::from_secs(5);

/// Why a service gets no more commands of the day that it had.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Leave {
    /// A day is about to begin. Its Genesis may be unreadable for a long time.
    NextDay,
    /// The same day is read again from its start.
    Reread,
    /// Events were lost, and the service [cannot take them back](Service::can_take_back).
    Lost,
    /// The day's directory was removed or replaced. The newest day is next.
    Gone,
}

/// What a [`Driver`] calls.
pub trait Service {
    /// How long the thread sleeps when there is nothing to do, in a busy market.
    const IDLE: Duration = Duration::from_millis(1);

    /// How long [`Service::work`] can wait in a quiet market. The exchange ends that sleep when it has published an event.
    const WORK_INTERVAL: Duration = pause::QUIET;

    /// The driver asks the kernel whether the exchange still lives only after so long without an event, ns.
    const QUIET_NS: u64 = 0;

    /// A day begins at `place`: at its start, or after the `saved` state. False when that state does not fit; the day is
    /// then read from its start.
    fn begin_day(
        &mut self,
        place: &Bookmark,
        genesis: &StoredGenesis,
        saved: Option<&[u8]>,
    ) -> bool;

    /// All events of the next command; at least one.
    fn command(&mut self, events: &[Entry]);

    /// There is nothing to read now. `is_whole`: false when the log may end within a command, which the service has not got.
    fn caught_up(&mut self, is_whole: bool);

    /// True when the events of a command that may not be whole are all that the service needs of it.
    fn is_whole(&self, _pending: &[Entry]) -> bool {
        false
    }

    /// The day was read to its end.
    fn end_day(&mut self) {}

    /// The state of the day gets no more commands.
    fn leave_day(&mut self, why: Leave);

    /// The state after the last command, as bytes; `None` = not now. `is_last`: the thread is about to end.
    fn save(&mut self, is_last: bool) -> Option<Vec<u8>>;

    /// Whether the day can be read again without event `from` and all later ones.
    fn can_take_back(&self, _from: Seq) -> bool {
        true
    }

    /// False while the log has to wait for the service. Asked before each batch.
    fn has_room(&self) -> bool {
        true
    }

    /// False while an event of this time has to wait. Asked before each event.
    fn is_due(&self, _time: Nanos) -> bool {
        true
    }

    /// True while a client waits for the next event. The thread then wakes for each one, also in a busy market. Whoever begins to
    /// wait must [unpark](std::thread::Thread::unpark) it.
    fn is_awaited(&self) -> bool {
        false
    }

    /// The service's other work, after each batch. True when there was any.
    fn work(&mut self, _now: Nanos, _progress: &Progress<'_>) -> bool {
        false
    }

    /// The thread ends. The last state is saved after this call.
    fn stop(&mut self) {}
}

/// How far the log was read.
pub struct Progress<'a> {
    /// The reader of the log.
    pub follower: &'a Follower,
    /// Events that were read of a command that may not be whole.
    pub pending: usize,
    /// Why the log cannot be read now.
    pub fault: Option<&'a str>,
    /// Attempts in a row that failed, 200 ms apart.
    pub errors: u32,
}

/// Starts the thread of the service `name`, which is also the name of its saved state. `data`: the exchange's directory;
/// `own`: that of the services. `new` makes the service, at the start and after each panic; `None` ends the thread.
/// Otherwise it ends soon after `stop` is set, when the state is on disk.
pub fn spawn<S: Service>(
    name: &'static str,
    data: PathBuf,
    own: PathBuf,
    stop: Arc<AtomicBool>,
    mut new: impl FnMut() -> Option<S> + Send + 'static,
) -> std::io::Result<JoinHandle<()>> {
    std::thread::Builder::new().name(name.into()).spawn(move || {
        let mut trusts_state = true;
        let mut run = || {
            let Some(service) = new() else { return };
            let mut driver = Driver::new(name, service, &data, &own);
            // After a panic the day is read from its start: the saved state may have caused it.
            if std::mem::take(&mut trusts_state) {
                driver.resume();
            }
            driver.run(&stop);
        };
        while catch_unwind(AssertUnwindSafe(&mut run)).is_err() {
            tracing::error!("{name}: stopped (error above); reading the day again");
            std::thread::sleep(AFTER_PANIC);
        }
    })
}

/// Reads the event log for one service.
pub struct Driver<S> {
    /// The service.
    pub service: S,
    name: &'static str,
    data: PathBuf,
    follower: Follower,
    saver: Saver,
    /// The state of the last run, until the first day begins.
    found: Option<Found>,
    /// The last event that the service has; `None` while it has no day.
    place: Option<Bookmark>,
    /// Events of a command that may not be whole.
    command: Vec<Entry>,
    /// An event that was read before it was due.
    held: Option<Entry>,
    behind_feed: BehindFeed,
    fault: Option<String>,
    errors: u32,
    retry_at: Nanos,
    /// Until then the exchange's marks are believed.
    trusted_until: Nanos,
    /// It was told to begin with a certain day, and has not reached the log's end yet.
    may_skip: bool,
}

impl<S: Service> Driver<S> {
    /// Begins at the start of the newest day; where there is none yet, with the first that comes. Arguments as for [`spawn`].
    pub fn new(name: &'static str, service: S, data: &Path, own: &Path) -> Driver<S> {
        Driver {
            service,
            name,
            data: data.into(),
            follower: events::follower(data, UpTo::Committed, Start::Newest),
            saver: Saver::new(own, name),
            found: None,
            place: None,
            command: Vec::new(),
            held: None,
            behind_feed: BehindFeed::new(name),
            fault: None,
            errors: 0,
            retry_at: Nanos(0),
            trusted_until: Nanos(0),
            may_skip: false,
        }
    }

    /// Begins after the saved state instead, if that is of the newest day. Call it before anything is read.
    pub fn resume(&mut self) {
        self.found = self.saver.find();
        self.follow_newest();
    }

    /// Begins with `day` instead, and reads every later one. If one cannot be read for 2 s, the newest is next. Call it after
    /// [`Driver::resume`], and before anything is read.
    pub fn begin_with(&mut self, day: String) {
        let start = match &self.found {
            Some(Found { mark, .. }) if mark.day == day => Start::Behind(mark.clone()),
            _ => Start::Day(day),
        };
        (self.follower, self.may_skip) =
            (events::follower(&self.data, UpTo::Committed, start), true);
    }

    fn run(&mut self, stop: &AtomicBool) {
        let (clock, mut pause) = (SystemClock::new(), Pause::default());
        let seq = |place: &Option<Bookmark>| place.as_ref().map(|place| place.seq);
        while !stop.load(Ordering::Acquire) {
            let (now, before) = (clock.now(), seq(&self.place));
            let seen = self.follower.published();
            let has_more = self.poll(now);
            if has_more || seq(&self.place) != before {
                pause.worked(now);
            }
            if !has_more {
                self.sleep(seen, pause.is_busy(now));
            }
        }
        self.service.stop();
        self.save_last();
    }

    /// `seen`: the feed's mark before the log was last read.
    fn sleep(&self, seen: Option<Seq>, is_busy: bool) {
        let is_awaited = seen.is_some() && self.service.is_awaited();
        let short = self.feed_pause().or(is_busy.then_some(S::IDLE));
        // In a busy market, events are cheaper in batches.
        if (is_awaited || !is_busy)
            && let Some(seen) = seen
            && self.follower.await_published(seen, short.unwrap_or(S::WORK_INTERVAL))
        {
            return;
        }
        let longest = if is_awaited { pause::AWAITED } else { pause::QUIET };
        std::thread::park_timeout(short.unwrap_or(longest).min(longest));
    }

    /// While an event waits for its public message: how long the thread may sleep.
    pub fn feed_pause(&self) -> Option<Duration> {
        self.behind_feed.pause()
    }

    /// Reads a batch, and lets the service work. False when the thread may sleep.
    pub fn poll(&mut self, now: Nanos) -> bool {
        let has_more = self.service.has_room() && self.read(now);
        let progress = Progress {
            follower: &self.follower,
            pending: self.command.len(),
            fault: self.fault.as_deref(),
            errors: self.errors,
        };
        self.service.work(now, &progress) || has_more
    }

    /// Reads a batch. True when there may be more to read now. Logs an error once while it stays the same.
    pub fn read(&mut self, now: Nanos) -> bool {
        if now < self.retry_at {
            return false;
        }
        self.behind_feed.set_time(now);
        for _ in 0..BATCH {
            if now < self.trusted_until && self.held.is_none() && self.follower.is_caught_up() {
                self.catch_up();
                self.may_skip = false;
                return false;
            }
            self.trusted_until = now.plus(S::QUIET_NS);
            match self.step() {
                Ok(has_read) => {
                    (self.fault, self.errors) = (None, 0);
                    if !has_read {
                        self.may_skip = false;
                        return false;
                    }
                }
                Err(error) => {
                    let (name, text) = (self.name, error.to_string());
                    if self.fault.as_ref() != Some(&text) {
                        tracing::warn!(
                            "{name}: the event log cannot be read now, trying again: {text}"
                        );
                    }
                    self.fault = Some(text);
                    self.errors = self.errors.saturating_add(1);
                    self.retry_at = now.plus(AFTER_ERROR_NS);
                    if self.errors >= EARLIER_ERRORS_MAX && std::mem::take(&mut self.may_skip) {
                        tracing::error!(
                            "{name}: an earlier day cannot be read, so the newest is next. FIX clients do not \
                             get the executions that they missed then: send those firms their daily reports"
                        );
                        self.follow_newest();
                    }
                    return false;
                }
            }
        }
        true
    }

    /// Reads one item; false when there is none now.
    pub fn step(&mut self) -> Result<bool, ReplayError> {
        // Any other mark holds an event for 100 ms at most. This wait ends only when the feed begins, or with its day.
        if self.held.is_some() && self.follower.published() == Some(Seq(0)) {
            self.follower.refresh()?;
        }
        let item = match self.held.take() {
            Some(entry) => Some(Item::Event(entry)),
            None => events::next(&mut self.follower)?,
        };
        let name = self.name;
        match item {
            Some(Item::Event(entry)) => return Ok(self.take(entry)),
            None => {
                self.catch_up();
                return Ok(false);
            }
            Some(Item::Begins { day, next }) => self.begin_day(day, next)?,
            Some(Item::Ends) => {
                self.end_command();
                self.service.end_day();
            }
            Some(Item::Lost(from)) => self.lose(from),
            Some(Item::Gone(day)) => {
                tracing::warn!(
                    "{name}: the directory of day {day} was removed or replaced: continuing with the newest day"
                );
                self.leave_day(Leave::Gone);
                self.found = None;
                self.follow_newest();
            }
        }
        Ok(true)
    }

    /// The log has nothing more now.
    fn catch_up(&mut self) {
        let is_whole = self.follower.is_at_mark() || self.service.is_whole(&self.command);
        if is_whole {
            self.end_command();
        }
        self.service.caught_up(is_whole);
    }

    /// Adds an event to its command. False when the event has to wait.
    fn take(&mut self, entry: Entry) -> bool {
        if self.begins_command(&entry) {
            self.end_command();
        }
        let is_due =
            self.service.is_due(entry.time) && self.behind_feed.clears(entry.seq, &self.follower);
        if is_due {
            self.command.push(entry);
        } else {
            let lacks_history =
                self.feed_pause().is_some() && self.behind_feed.was_found(entry.seq);
            self.held = Some(entry);
            if !lacks_history {
                self.service.caught_up(self.command.is_empty());
            }
        }
        is_due
    }

    /// An event of an unknown kind does not name its command, but all events of a command have the same time.
    fn begins_command(&self, next: &Entry) -> bool {
        let command = |entry: &Entry| entry.event.as_ref().map(|event| event.head.command);
        let commands = self.command.iter().rev().find_map(command).zip(command(next));
        commands.is_some_and(|(last, next)| last != next)
            || self.command.last().is_some_and(|last| last.time != next.time)
    }

    /// The pending events are a whole command.
    fn end_command(&mut self) {
        if let (Some(place), Some(last)) = (&mut self.place, self.command.last()) {
            place.seq = last.seq;
            self.service.command(&self.command);
            if self.saver.is_due(last.seq.0) {
                self.save(false);
            }
        }
        self.command.clear();
    }

    fn begin_day(&mut self, day: String, next: Seq) -> Result<(), ReplayError> {
        self.leave_day(Leave::NextDay);
        let (Some(view), Some(place)) = (self.follower.day(), self.follower.bookmark()) else {
            unreachable!("a follower is in the day that it has just begun");
        };
        let genesis = stored_genesis(view).inspect_err(|_| self.follow_newest())?;
        let found = self.found.take().filter(|found| next > Seq(1) && found.mark == place);
        let saved = found.as_ref().map(|found| &found.state[..]);
        let name = self.name;
        if (next == Seq(1) || saved.is_some()) && self.service.begin_day(&place, &genesis, saved) {
            tracing::info!("{name}: following day {day} from event {} on", next.0);
            self.saver.begin(place.seq.0);
            self.behind_feed.begin_day(&self.follower);
            self.place = Some(place);
        } else {
            tracing::info!(
                "{name}: the saved state cannot be used: reading the day from its start"
            );
            self.reread(day);
        }
        Ok(())
    }

    fn lose(&mut self, from: Seq) {
        let day =
            self.place.take().filter(|_| self.service.can_take_back(from)).map(|place| place.day);
        tracing::warn!(
            "{}: the exchange lost event {} and all later ones with its memory: {}",
            self.name,
            from.0,
            if day.is_some() { "reading the day again" } else { "the day ends here" }
        );
        match day {
            Some(day) => self.reread(day),
            None => self.leave_day(Leave::Lost),
        }
    }

    fn reread(&mut self, day: String) {
        self.leave_day(Leave::Reread);
        self.follower = events::follower(&self.data, UpTo::Committed, Start::Day(day));
    }

    fn leave_day(&mut self, why: Leave) {
        self.place = None;
        self.command.clear();
        self.service.leave_day(why);
    }

    /// Follows the newest day: after the state that was found, if it is of that day.
    fn follow_newest(&mut self) {
        let newest = newest_days(&*files(), &self.data).ok().and_then(|(newest, _)| newest);
        let start = match (&self.found, newest) {
            (Some(Found { mark, .. }), Some(day)) if day.date == mark.day => {
                Start::Behind(mark.clone())
            }
            _ => Start::Newest,
        };
        self.follower = events::follower(&self.data, UpTo::Committed, start);
    }

    fn save(&mut self, is_last: bool) {
        if let Some(place) = &self.place
            && self.saver.is_newer(place.seq.0)
            && let Some(state) = self.service.save(is_last)
        {
            self.saver.save(place, state);
        }
    }

    /// Saves the state, and waits until it is on disk: another process takes over as soon as the service frees its ports.
    pub fn save_last(&mut self) {
        self.save(true);
        self.saver.finish();
    }
}

#[cfg(test)]
pub(crate) mod tests;
