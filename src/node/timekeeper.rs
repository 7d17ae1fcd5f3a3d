//! The timekeeper: decides whether the host's clock can be believed.
//!
//! Consumes the host's two clocks, and what an operator or the other voters confirm. Produces the *trusted time*, by which
//! hours, days and elections go. After a jump it continues from the last good reading. Must not know what depends on it.
//!
//! The kernel's "not synchronised" counts only on a host whose clock it has called synchronised before. On many hosts nothing ever
//! tells the kernel, for example where a hypervisor sets the clock. Waiting would never end there.

use rialto_base::clock::Clock;
use rialto_base::planted::{self, Bug};
use rialto_base::types::Nanos;
use rialto_base::types::units::SECOND;
use rialto_store::{Storage, data_dir, day_names};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// Two times that are no further apart count as the same, as in a login.
pub const TOLERANCE_NS: u64 = 5 * SECOND;
/// A doubtful clock is believed after so long, unless other voters contradict it, or it has lost its synchronisation.
pub const DOUBT_NS: u64 = 300 * SECOND;
/// A start so long after the last record is doubtful.
pub const ABSENCE_NS: u64 = 30 * 86_400 * SECOND;

/// The clocks at one moment.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Reading {
    /// The timekeeper's monotonic clock.
    pub steady: Nanos,
    /// What the host's clock shows.
    pub host: Nanos,
    /// The trusted time. It differs from `host` only during a doubt.
    pub time: Nanos,
    /// The time of the venue's last record at the start; 0 = not known.
    pub last_record: Nanos,
    /// There has been no good reading yet: nothing may follow from `time`.
    pub waits: bool,
    /// Other voters have vouched for `time`.
    pub is_agreed: bool,
    /// See [`has_lost_sync`].
    pub has_lost_sync: bool,
}

impl Reading {
    /// A start so long after the last record is doubtful, ns.
    fn absence_ns(&self) -> u64 {
        if self.has_lost_sync { DOUBT_NS } else { ABSENCE_NS }
    }

    /// True if `time` does not fit the last record, and `host` does.
    fn is_corrected(&self) -> bool {
        let behind = if self.is_agreed { 0 } else { self.last_record.since(self.time) };
        // Hours behind may also mean that the record has a wrong clock's time. Then only that time is no new risk.
        let leeway = if self.waits || behind > ABSENCE_NS { self.absence_ns() } else { DOUBT_NS };
        (self.waits || behind > DOUBT_NS)
            && (self.last_record..self.last_record.plus(leeway)).contains(&self.host)
    }
}

/// True if the kernel says that the host's clock is not synchronised, and has told the venue of `data` before that it is.
pub fn has_lost_sync(clock: &dyn Clock, storage: &dyn Storage, data: &Path) -> bool {
    clock.is_synchronised() == Some(false)
        && storage.exists(&data.join(data_dir::CLOCK_SYNCHRONISED))
}

/// How far `time` is ahead of `base`, ns.
pub fn lead(time: Nanos, base: Nanos) -> i64 {
    time.0.wrapping_sub(base.0).cast_signed()
}

/// See the module's head. Clones are the same timekeeper. Not for the order path: it locks, and may write a file.
#[derive(Clone)]
pub struct Timekeeper(Arc<Mutex<State>>);

struct State {
    clock: Box<dyn Clock + Send>,
    storage: Arc<dyn Storage>,
    data: PathBuf,
    last: Reading,
    /// By the steady clock: since when the host's clock is doubtful, and what the file says of that.
    doubt: Option<Nanos>,
    noted: Option<Nanos>,
    /// By the steady clock: when the kernel was last asked about the host's clock.
    asked: Option<Nanos>,
}

impl Timekeeper {
    /// Trusts `clock.now()`, unless a process before has left a doubt in the data directory `data`. `may_wait`: a time
    /// long after `last_record` is not trusted either. For a clock that [`has_lost_sync`], minutes are long.
    pub fn open(
        clock: impl Clock + Send + 'static,
        (storage, data): (Arc<dyn Storage>, &Path),
        last_record: Nanos,
        may_wait: bool,
    ) -> Timekeeper {
        let has_lost_sync = has_lost_sync(&clock, &*storage, data);
        let (now, host) = (clock.now(), clock.wall());
        let last = Reading {
            steady: now,
            host,
            time: now,
            last_record,
            waits: false,
            is_agreed: false,
            has_lost_sync,
        };
        let (clock, data) = (Box::new(clock), data.into());
        let mut state = State { clock, storage, data, last, doubt: None, noted: None, asked: None };
        if let [since, time] = state.times_in(data_dir::CLOCK_DOUBT)[..] {
            state.noted = Some(Nanos(0));
            // After a shorter jump nobody can tell whether the clock has come back meanwhile.
            if (since..since.plus(DOUBT_NS)).contains(&host) && since.0.abs_diff(time.0) > DOUBT_NS
            {
                state.last.time = time.plus(host.since(since));
                state.begin_doubt(Nanos(now.0.saturating_sub(host.since(since))));
            }
        }
        state.last.waits = may_wait
            && last_record.0 != 0
            && state.last.time.since(last_record) > last.absence_ns();
        Timekeeper(Arc::new(Mutex::new(state)))
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Reads the clocks and judges them. Logs when a doubt begins or ends. Call it several times a second.
    pub fn read(&self) -> Reading {
        let mut state = self.lock();
        state.ask_kernel();
        state.read();
        state.note();
        state.last
    }

    /// The voters have a time that is `ahead_ns` ahead of the steady clock. A doubt does not run out while they say so.
    pub fn agree(&self, ahead_ns: i64) {
        let State { last, doubt, .. } = &mut *self.lock();
        let time = Nanos(last.steady.0.saturating_add_signed(ahead_ns));
        if is_same(time, last.host) {
            last.time = last.host;
        } else if !is_same(time, last.time) || last.time == last.host {
            last.time = time;
        }
        (last.waits, last.is_agreed, *doubt) = (false, true, doubt.and(Some(last.steady)));
    }

    /// The trusted time for a command beside the venue, without a change to its files. `None`: there is none, as in
    /// [`Reading::waits`].
    pub fn peek(&self) -> Option<Nanos> {
        let state = self.lock();
        let Reading { host, time, waits, .. } = state.last;
        if state.is_confirmed(host) { Some(host) } else { (!waits).then_some(time) }
    }

    /// An operator says that `host`, the time of the host's clock, is right. The venue of `data` takes that at its next
    /// reading, if it is within [`DOUBT_NS`].
    pub fn confirm(storage: &dyn Storage, data: &Path, host: Nanos) -> std::io::Result<()> {
        storage.write_durably(
            &data.join(data_dir::CLOCK_CONFIRMED),
            format!("{}\n", host.0).as_bytes(),
        )
    }
}

fn is_same(one: Nanos, other: Nanos) -> bool {
    one.0.abs_diff(other.0) <= TOLERANCE_NS
}

impl State {
    /// Asks once a second. It must come before the reading of the clock, which a daemon may set in between.
    fn ask_kernel(&mut self) {
        let steady = self.clock.now();
        if self.asked.is_some_and(|at| steady.since(at) < SECOND) {
            return;
        }
        self.asked = Some(steady);
        let (storage, path) = (&*self.storage, self.data.join(data_dir::CLOCK_SYNCHRONISED));
        self.last.has_lost_sync = has_lost_sync(&*self.clock, storage, &self.data);
        // A first start that fails must leave nothing behind.
        let has_days = || day_names(storage, &self.data).is_ok_and(|days| !days.is_empty());
        if self.clock.is_synchronised() == Some(true) && !storage.exists(&path) && has_days() {
            // If the disk refuses it, the next call tries again.
            let _ = storage.write_durably(&path, b"");
        }
    }

    fn read(&mut self) {
        let (steady, host, before) = (self.clock.now(), self.clock.wall(), self.last);
        let [expected, time] =
            [before.host, before.time].map(|at| at.plus(steady.since(before.steady)));
        // This thread may have been stopped between the two clocks.
        let host = if self.clock.now().since(steady) > SECOND / 10 { expected } else { host };
        self.last = Reading { steady, host, time, ..before };
        let is_back = is_same(host, time) && !before.waits || self.last.is_corrected();
        let end = match self.doubt.filter(|_| is_same(host, expected)) {
            _ if is_back || planted::is(Bug::TrustsClock) => "is no longer in doubt",
            None => return self.begin_doubt(steady),
            Some(since) if steady.since(since) >= DOUBT_NS && !before.has_lost_sync => {
                "has kept its time for five minutes"
            }
            // Other voters contradict it.
            Some(since) if before.is_agreed && steady.since(since) < TOLERANCE_NS => return,
            Some(_) if self.take_confirmation(host) => "was confirmed by an operator",
            Some(_) => return,
        };
        self.last = Reading {
            time: host,
            waits: false,
            is_agreed: before.is_agreed && is_back,
            ..self.last
        };
        if self.doubt.take().is_some() {
            tracing::warn!("this host's clock {end}: market hours and days follow it");
        }
    }

    fn begin_doubt(&mut self, since: Nanos) {
        (self.doubt, self.noted) = (Some(since), self.noted.and(Some(Nanos(0))));
        let Reading { host, time, last_record, waits, has_lost_sync, .. } = self.last;
        let (minutes, seconds) =
            (host.since(last_record) / (60 * SECOND), lead(host, time) / SECOND as i64);
        let fault = match (waits, has_lost_sync) {
            (true, true) => format!(
                "is not synchronised, and shows {minutes} minutes after the venue's last record, so the start waits"
            ),
            (true, false) => format!(
                "shows {} days after the venue's last record, so the start waits",
                minutes / (24 * 60)
            ),
            (false, _) => {
                format!("is {seconds:+} s from the trusted time, by which hours and days go on")
            }
        };
        let when = if has_lost_sync { "once it is synchronised" } else { "after five minutes" };
        tracing::error!(
            "this host's clock {fault}. Correct the clock, or run `rialto days confirm-clock` if it is right. It \
             counts as right {when}, unless other voters have another time"
        );
    }

    fn is_confirmed(&self, host: Nanos) -> bool {
        self.times_in(data_dir::CLOCK_CONFIRMED)
            .iter()
            .any(|&at| (at..at.plus(DOUBT_NS)).contains(&host))
    }

    fn take_confirmation(&self, host: Nanos) -> bool {
        self.is_confirmed(host)
            && self.storage.unlink(&self.data.join(data_dir::CLOCK_CONFIRMED)).is_ok()
    }

    /// Keeps the file up to date. If the disk refuses that, only the next process lacks the doubt.
    fn note(&mut self) {
        let Reading { steady, host, time, .. } = self.last;
        let _ = match (self.doubt, self.noted) {
            (Some(since), noted) if noted.is_none_or(|at| since.since(at) > DOUBT_NS / 10) => {
                let [host, time] = [host, time].map(|at| at.0.saturating_sub(steady.since(since)));
                self.storage.write_durably(
                    &self.data.join(data_dir::CLOCK_DOUBT),
                    format!("{host} {time}\n").as_bytes(),
                )
            }
            (None, Some(_)) => self.storage.unlink(&self.data.join(data_dir::CLOCK_DOUBT)),
            _ => return,
        };
        self.noted = self.doubt;
    }

    fn times_in(&self, file: &str) -> Vec<Nanos> {
        let bytes = self.storage.read(&self.data.join(file)).unwrap_or_default();
        String::from_utf8_lossy(&bytes).split_whitespace().flat_map(str::parse).map(Nanos).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rialto_base::clock::ManualClock;
    use rialto_store::MemoryStorage;

    const LAST: Nanos = Nanos(1 << 60);
    const YEAR: i64 = 365 * 86_400;

    /// Starts `late` s after the last record. Each step is a word and a number of seconds. Returns how far the host's clock
    /// is then ahead of the trusted time, s; `None` = the start waits.
    fn doubt(late: i64, steps: &[(&str, i64)]) -> Option<i64> {
        let (storage, data) = (Arc::new(MemoryStorage::new(1, "/memory".as_ref())), Path::new("/"));
        storage.create_dir_all(&data.join("2027-01-04")).unwrap();
        let start = |at| {
            let clock = ManualClock::new(at);
            (clock.clone(), Timekeeper::open(clock, (storage.clone(), data), LAST, true))
        };
        let (mut clock, mut keeper) =
            start(Nanos(LAST.0.saturating_add_signed(late * SECOND as i64)));
        for &(step, seconds) in steps {
            let (ns, host) = (seconds * SECOND as i64, keeper.read().host);
            match step {
                "jump" => clock.step_wall(ns),
                "wait" => _ = clock.advance(ns as u64),
                "synchronised" | "unsynchronised" => {
                    clock.set_synchronised(step == "synchronised");
                    clock.advance(SECOND);
                }
                "agree" => keeper.agree(ns),
                "confirm" => Timekeeper::confirm(&*storage, data, host).unwrap(),
                _ => (clock, keeper) = start(Nanos(host.0.saturating_add_signed(ns))),
            }
        }
        let reading = keeper.read();
        (!reading.waits).then(|| lead(reading.host, reading.time) / SECOND as i64)
    }

    #[test]
    fn a_jump_is_doubted_until_it_is_undone_confirmed_or_old() {
        assert_eq!(doubt(0, &[("jump", 4)]), Some(0));
        for by in [3_600, -3_600, YEAR] {
            let then = |steps: &[_]| doubt(0, &[&[("jump", by), ("wait", 299)], steps].concat());
            assert_eq!(then(&[("restart", 0)]), Some(by));
            assert_eq!(then(&[("agree", 0), ("wait", 299), ("restart", 0)]), Some(by));
            assert_eq!(then(&[("agree", 0), ("confirm", 0)]), Some(by));
            assert_eq!(then(&[("jump", by), ("wait", 299)]), Some(2 * by));
            for end in [("jump", -by), ("restart", -by), ("wait", 1), ("confirm", 0), ("agree", by)]
            {
                assert_eq!(then(&[end]), Some(0), "{end:?}");
            }
        }
    }

    #[test]
    fn a_start_long_after_the_last_record_waits() {
        assert_eq!(doubt(29 * 86_400, &[]), Some(0));
        assert_eq!(doubt(YEAR, &[("wait", 299), ("jump", YEAR), ("wait", 299)]), None);
        for end in [("jump", 600 - YEAR), ("wait", 300), ("confirm", 0), ("agree", 0)] {
            assert_eq!(doubt(YEAR, &[end]), Some(0), "{end:?}");
        }
        assert_eq!(
            doubt(-YEAR, &[("jump", YEAR + 600)]),
            Some(0),
            "a time before the log is corrected at once"
        );
    }

    #[test]
    fn a_clock_that_has_lost_its_synchronisation_is_not_believed_by_waiting() {
        let boot = |ahead, steps: &[_]| {
            doubt(0, &[&[("synchronised", 0), ("restart", ahead)], steps].concat())
        };
        assert_eq!(boot(60, &[]), Some(0), "a quick restart");
        assert_eq!(boot(36_000, &[("wait", 86_400)]), None);
        assert_eq!(boot(36_000, &[("restart", 0), ("jump", -18_000)]), None);
        for end in [("synchronised", 0), ("jump", -35_900), ("confirm", 0), ("agree", 0)] {
            assert_eq!(boot(36_000, &[end]), Some(0), "{end:?}");
        }
        assert_eq!(boot(YEAR, &[("synchronised", 0)]), None, "that is still too long");
        assert_eq!(doubt(36_000, &[]), Some(0), "this host never had a source of time");

        let set = [("synchronised", 0), ("unsynchronised", 0), ("jump", 36_000), ("wait", 3_600)];
        assert_eq!(doubt(0, &set), Some(36_000));
        assert_eq!(doubt(0, &[&set[..], &[("synchronised", 0)]].concat()), Some(0));
    }

    #[test]
    fn a_start_hours_before_the_last_record_believes_only_a_jump_to_that_record() {
        assert_eq!(doubt(-7_200, &[("jump", 7_260)]), Some(0));
        assert_eq!(doubt(-7_200, &[("jump", 10_800)]), Some(10_800));
    }
}
