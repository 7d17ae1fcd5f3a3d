//! Clients whose methods wait for their answer: for scripts, tests and tools.
//!
//! The calling thread polls while it waits, so no other thread is on an order's way. Between calls a background thread
//! polls, which keeps the session alive and the books current. All methods take `&self`, and threads can share a client.
//!
//! With `cancel_on_disconnect`, a [`Broker`] that has open orders needs a call within each session timeout. Otherwise it takes
//! the program for hung, and lets the session end, so that the exchange cancels the orders. That happens at most one and a
//! half timeouts after the last call. A thread that waits in a call counts as alive, so an engine is safer on a
//! [`Client`](crate::Client).
//!
//! A client belongs to the process that opened it. In a forked child each call fails with [`Error::NotReady`], and closing
//! or dropping the client has no effect on the parent.

mod broker;
mod market;
mod watchdog;

pub use broker::{Broker, OrderStatus, Ticket};
pub use market::Market;

use crate::Error;
use crate::owner::Owner;
use rialto_base::agent::Parking;
use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::Nanos;
use std::collections::VecDeque;
use std::os::fd::RawFd;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use watchdog::Watchdog;

/// Pause of the background thread. It does not wait on the sockets: it would then wake beside each waiting caller.
const PAUSE_NS: u64 = 2_000_000;
/// A caller spins for so long before it sleeps: a few round trips within a data centre.
const SPIN_NS: u64 = 200_000;
/// Longest sleep of a caller. Repeats and heartbeats need a poll this often.
const SLEEP_NS: u64 = 1_000_000;
/// Time between two calls of [`Options::is_interrupted`].
const INTERRUPT_NS: u64 = 50_000_000;

/// How a client waits.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Options {
    /// Longest wait for a login, an answer or current books; 10 s by default. At the start it begins again as long as the
    /// earlier part of the day keeps coming.
    pub timeout: Duration,
    /// A [`Broker`] waits for an answer as long as the exchange serves its session, and no longer. Each report or login
    /// then extends the wait by `timeout`, and the refusal of a blocked firm or a replaced key ends it. Off by default.
    pub waits_while_served: bool,
    /// Asked every 50 ms of a wait, on the waiting thread. If it says yes, the call ends with [`Error::Interrupted`].
    pub is_interrupted: fn() -> bool,
    /// Most reports or feed messages that wait to be read; 65,536 by default, which is some 20 MB. Beyond that the oldest
    /// are dropped: see [`Error::Overrun`].
    pub unread_max: usize,
}

impl Default for Options {
    fn default() -> Options {
        Options {
            timeout: Duration::from_secs(10),
            waits_while_served: false,
            is_interrupted: || false,
            unread_max: 65_536,
        }
    }
}

/// What both threads poll. It has a clock of its own.
trait Polled: Send + 'static {
    /// Returns the datagrams that were received and sent.
    fn poll(&mut self) -> usize;

    /// The session timeout, if the exchange cancels the open orders after it.
    fn cancels_after_ns(&self) -> Option<u64> {
        None
    }

    /// True if the end of the session would cancel an order.
    fn has_orders_at_stake(&self) -> bool {
        false
    }
}

/// A client, and the thread that polls it between calls. The thread ends with the last clone.
struct Kept<T> {
    shared: Arc<Shared<T>>,
    fds: Vec<RawFd>,
    options: Options,
    owner: Owner,
}

struct Shared<T> {
    client: Mutex<T>,
    /// The program has made a call since the background thread last looked.
    was_called: AtomicBool,
    /// The background thread has left out its polls, so the client does not know how its session stands.
    is_behind: AtomicBool,
}

impl<T: Polled> Shared<T> {
    /// One turn of the background thread. Returns the datagrams that were received and sent.
    fn poll(&self, watchdog: Option<&mut Watchdog>, now: Nanos) -> usize {
        let Ok(mut client) = self.client.try_lock() else { return 0 };
        let is_paused = watchdog.is_some_and(|watchdog| {
            if self.was_called.swap(false, Ordering::Relaxed) {
                watchdog.on_call(now);
            }
            watchdog.on_time(now, || client.has_orders_at_stake());
            watchdog.is_paused()
        });
        self.is_behind.store(is_paused, Ordering::Relaxed);
        if is_paused { 0 } else { client.poll() }
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl<T: Polled> Kept<T> {
    fn new(client: T, fds: Vec<RawFd>, options: Options) -> Result<Kept<T>, Error> {
        let clock = SystemClock::new();
        let mut watchdog = client.cancels_after_ns().map(|ns| Watchdog::new(ns, clock.now()));
        let shared = Arc::new(Shared {
            client: Mutex::new(client),
            was_called: AtomicBool::new(false),
            is_behind: AtomicBool::new(false),
        });
        let weak = Arc::downgrade(&shared);
        std::thread::Builder::new().name("rialto-client".into()).spawn(move || {
            while let Some(shared) = weak.upgrade() {
                let work = shared.poll(watchdog.as_mut(), clock.now());
                drop(shared);
                // Also after work, so that a caller gets the lock.
                std::thread::sleep(Duration::from_nanos(if work == 0 { PAUSE_NS } else { 1 }));
            }
        })?;
        Ok(Kept { shared, fds, options, owner: Owner::here() })
    }

    /// Tells the watchdog that the program runs. Fails in a forked child.
    fn note_call(&self) -> Result<(), Error> {
        self.shared.was_called.store(true, Ordering::Relaxed);
        self.owner.check()
    }

    /// Fails in a forked child. The lock may be held there for ever, by a thread that the child does not have.
    fn lock(&self) -> Result<MutexGuard<'_, T>, Error> {
        self.note_call()?;
        let mut client = lock(&self.shared.client);
        if self.shared.is_behind.swap(false, Ordering::Relaxed) {
            client.poll();
        }
        Ok(client)
    }

    /// Polls until `find` has a result. `None` when `timeout` has passed.
    fn wait<R>(
        &self,
        timeout: Duration,
        find: impl FnMut(&mut T) -> Option<Result<R, Error>>,
    ) -> Result<Option<R>, Error> {
        self.wait_while_it_moves(timeout, |_| 0, find)
    }

    /// As [`Kept::wait`], but `timeout` begins again whenever `progress` changes.
    fn wait_while_it_moves<R>(
        &self,
        timeout: Duration,
        progress: impl Fn(&T) -> u64,
        mut find: impl FnMut(&mut T) -> Option<Result<R, Error>>,
    ) -> Result<Option<R>, Error> {
        let (clock, mut parking) = (SystemClock::new(), None);
        let (begun, timeout_ns) =
            (clock.now(), u64::try_from(timeout.as_nanos()).unwrap_or(u64::MAX));
        let mut last_progress = None;
        let mut moved = begun;
        let mut asked: Nanos = begun;
        loop {
            let mut client = self.lock()?;
            let found = find(&mut client);
            let work = if found.is_none() { client.poll() } else { 0 };
            if let Some(result) = found.or_else(|| find(&mut client)) {
                return result.map(Some);
            }
            let reached = progress(&client);
            drop(client);
            let now = clock.now();
            if last_progress.replace(reached).is_some_and(|last| last != reached) {
                moved = now;
            }
            if now.since(moved) >= timeout_ns {
                return Ok(None);
            } else if now.since(asked) >= INTERRUPT_NS {
                asked = now;
                if (self.options.is_interrupted)() {
                    return Err(Error::Interrupted);
                }
            } else if work == 0 && now.since(begun) >= SPIN_NS {
                parking.get_or_insert_with(|| Parking::new(&self.fds)).wait(SLEEP_NS);
            }
        }
    }
}

/// What has come and was not read yet. When it is full, the oldest item is dropped.
struct Unread<T> {
    items: VecDeque<T>,
    items_max: usize,
    dropped: u64,
}

impl<T> Unread<T> {
    fn new(items_max: usize) -> Unread<T> {
        Unread { items: VecDeque::new(), items_max, dropped: 0 }
    }

    fn push(&mut self, item: T) {
        if self.items.len() >= self.items_max && self.items.pop_front().is_some() {
            self.dropped += 1;
        }
        self.items.push_back(item);
    }

    /// Tells once of the dropped items, before the oldest one that is left.
    fn pop(&mut self) -> Option<Result<T, Error>> {
        match std::mem::take(&mut self.dropped) {
            0 => self.items.pop_front().map(Ok),
            dropped => Some(Err(Error::Overrun(dropped))),
        }
    }
}

#[test]
fn a_slow_reader_is_told_how_many_items_it_has_missed() {
    let mut unread = Unread::new(10);
    (0..13).for_each(|item| unread.push(item));
    assert!(matches!([unread.pop(), unread.pop()], [Some(Err(Error::Overrun(3))), Some(Ok(3))]));
}
