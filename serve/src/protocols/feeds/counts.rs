//! What each feed has done, for operators. The feeds' thread writes it once a second.

use super::repair::Use;
use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

/// The numbers of one feed.
#[derive(Clone, Copy, Debug, Default)]
pub struct FeedCounts {
    /// Number of the last message that was sent today.
    pub sent: u64,
    /// Messages that wait to be sent.
    pub waiting: u64,
    /// No interface with a link has its address.
    pub lacks_link: bool,
    /// Datagrams that the host has refused, and packets of any sender that its queue has dropped, since the program's start.
    pub dropped: u64,
    /// Repair for all sources together, since the program's start.
    pub repair: Use,
}

/// By the feed's key in the configuration.
#[derive(Debug, Default)]
pub struct Counts(Mutex<BTreeMap<&'static str, FeedCounts>>);

impl Counts {
    /// All feeds that this process sends. Keep the lock briefly: the feeds wait for it.
    pub fn lock(&self) -> MutexGuard<'_, BTreeMap<&'static str, FeedCounts>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl FeedCounts {
    pub(super) fn add(&mut self, used: &Use) {
        self.repair.requests += used.requests;
        self.repair.messages += used.messages;
        self.repair.bytes += used.bytes;
        self.repair.refused += used.refused;
    }
}
