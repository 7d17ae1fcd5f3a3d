//! Clients whose methods wait for their answer: for scripts, tests and tools.
//!
//! The calling thread polls while it waits, so no other thread is on an order's way. Between calls a background thread
//! polls, which keeps the session alive and the books current. All methods take `&self`, and threads can share a client.
//!
//! A client belongs to the process that opened it. In a forked child each call fails with [`Error::NotReady`], and closing
//! or dropping the client has no effect on the parent.

mod broker;
mod market;

pub use broker::{Broker, OrderStatus, Ticket};
pub use market::Market;

use crate::Error;
use crate::owner::Owner;
use rialto_base::agent::Parking;
use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::Nanos;
use std::collections::VecDeque;
use std::os::fd::RawFd;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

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
}

/// A client, and the thread that polls it between calls. The thread ends with the last clone.
struct Kept<T> {
    shared: Arc<Mutex<T>>,
    fds: Vec<RawFd>,
    options: Options,
    owner: Owner,
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl<T: Polled> Kept<T> {
    fn new(client: T, fds: Vec<RawFd>, options: Options) -> Result<Kept<T>, Error> {
        let shared = Arc::new(Mutex::new(client));
        let weak = Arc::downgrade(&shared);
        std::thread::Builder::new().name("rialto-client".into()).spawn(move || {
            while let Some(shared) = weak.upgrade() {
                let work = shared.try_lock().map_or(0, |mut client| client.poll());
                drop(shared);
                // Also after work, so that a caller gets the lock.
                std::thread::sleep(Duration::from_nanos(if work == 0 { PAUSE_NS } else { 1 }));
            }
        })?;
        Ok(Kept { shared, fds, options, owner: Owner::here() })
    }

    /// Fails in a forked child. The lock may be held there for ever, by a thread that the child does not have.
    fn lock(&self) -> Result<MutexGuard<'_, T>, Error> {
        self.owner.check().map(|()| lock(&self.shared))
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
