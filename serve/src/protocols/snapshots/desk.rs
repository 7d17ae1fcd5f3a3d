//! Where joiners ask for a feed's snapshot, and how the thread that has its books gives them one.
//!
//! A desk is asked from the threads of connections. The issuer stands on the thread that follows the feed, and looks
//! at the desk between two commands. Must not know what a snapshot says.

use super::image::Image;
use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::{Nanos, SessionName};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use tokio::sync::oneshot;

/// Snapshots of a feed that may be in memory whatever their size.
pub(super) const IMAGES_MAX: usize = 4;
/// More are made while all of them have fewer bytes: 1.7 million orders. While slow readers hold that much, joiners
/// share the newest snapshot, and have more of the feed repaired.
const IMAGES_BYTES: usize = 64 << 20;

/// Where joiners ask for a snapshot.
#[derive(Default)]
pub struct Desk {
    /// Somebody waits.
    is_wanted: AtomicBool,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// The feed whose books are known up to now.
    session: Option<SessionName>,
    waiting: Vec<oneshot::Sender<Arc<Image>>>,
}

impl Desk {
    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The feed of which there are snapshots; `None` before a day has been read.
    pub fn session(&self) -> Option<SessionName> {
        self.state().session
    }

    /// A snapshot that is made after this call. Its sender is dropped when there will be none.
    pub fn ask(&self) -> oneshot::Receiver<Arc<Image>> {
        let (sender, receiver) = oneshot::channel();
        self.state().waiting.push(sender);
        self.is_wanted.store(true, Ordering::Release);
        receiver
    }

    /// Sets the feed; those who wait for another one's snapshot get none.
    pub fn set_session(&self, session: Option<SessionName>) {
        let mut state = self.state();
        if state.session != session {
            state.session = session;
            state.waiting.clear();
        }
    }
}

/// Answers those who wait at a desk.
pub struct Issuer {
    desk: Arc<Desk>,
    images: Vec<Weak<Image>>,
    newest: Weak<Image>,
    /// After a snapshot it makes none for so many times the time that this one took.
    pause_factor: u64,
    /// No snapshot is made before.
    pub(super) pause_until: Nanos,
    /// See [`IMAGES_BYTES`].
    pub(super) room: usize,
    clock: SystemClock,
}

/// Also after a panic, nobody waits for a snapshot that will not come.
impl Drop for Issuer {
    fn drop(&mut self) {
        self.close();
    }
}

impl Issuer {
    /// With a `pause_factor` of 1, snapshots take half of the thread's time at most; with 9, a tenth.
    pub fn new(desk: Arc<Desk>, pause_factor: u64) -> Issuer {
        Issuer {
            desk,
            images: Vec::new(),
            newest: Weak::new(),
            pause_factor,
            pause_until: Nanos(0),
            room: IMAGES_BYTES,
            clock: SystemClock::new(),
        }
    }

    /// There is no feed now: who waits gets nothing.
    pub fn close(&self) {
        self.desk.set_session(None);
    }

    /// The books of `session` stand before its message `next`: those who wait get them. `make` is called when a new
    /// snapshot is needed.
    pub fn issue(&mut self, session: SessionName, next: u64, make: impl FnOnce() -> Image) {
        self.desk.set_session(Some(session));
        if !self.desk.is_wanted.load(Ordering::Acquire) || self.clock.now() < self.pause_until {
            return;
        }
        self.desk.is_wanted.store(false, Ordering::Release);
        let waiting = std::mem::take(&mut self.desk.state().waiting);
        if waiting.is_empty() {
            return;
        }
        let started = self.clock.now();
        let held: Vec<usize> =
            self.images.iter().filter_map(Weak::upgrade).map(|i| i.packets.len()).collect();
        self.images.retain(|image| image.strong_count() > 0);
        let is_full = held.len() >= IMAGES_MAX && held.iter().sum::<usize>() >= self.room;
        let newest = self.newest.upgrade().filter(|image| image.session == session);
        let image = match newest {
            Some(image) if image.next == next || is_full => image,
            _ => {
                let image = Arc::new(make());
                self.newest = Arc::downgrade(&image);
                self.images.push(self.newest.clone());
                image
            }
        };
        for joiner in waiting {
            // One that has gone needs none.
            let _ = joiner.send(image.clone());
        }
        let ended = self.clock.now();
        self.pause_until = ended.plus(ended.since(started).saturating_mul(self.pause_factor));
    }
}
