//! The state of the feed. The publisher tells the timer whether it is far behind the event log. Whoever watches the lines'
//! interfaces tells the publisher which have a link, because a socket takes packets also without one.

use std::sync::atomic::{AtomicBool, AtomicU8, Ordering};

const UNKNOWN: u8 = 0;
const CURRENT: u8 = 1;
const LAGGING: u8 = 2;

/// See the module's head.
#[derive(Default, Debug)]
pub struct FeedStatus {
    lag: AtomicU8,
    lack_links: [AtomicBool; 2],
}

impl FeedStatus {
    /// True from a lag of 5 s on, until the feed has caught up. `None` after a start or a take-over, until either has happened.
    pub fn is_lagging(&self) -> Option<bool> {
        Some(self.lag.load(Ordering::Relaxed))
            .filter(|state| *state != UNKNOWN)
            .map(|state| state == LAGGING)
    }

    /// Sets [`FeedStatus::is_lagging`].
    pub fn set_lagging(&self, is_lagging: Option<bool>) {
        let state =
            is_lagging.map_or(UNKNOWN, |is_lagging| if is_lagging { LAGGING } else { CURRENT });
        self.lag.store(state, Ordering::Relaxed);
    }

    /// Whether the interfaces of lines A and B have a link. True until anybody tells otherwise.
    pub fn have_links(&self) -> [bool; 2] {
        self.lack_links.each_ref().map(|lacks| !lacks.load(Ordering::Relaxed))
    }

    /// Sets one of [`FeedStatus::have_links`]. Panics unless `line` is 0 or 1.
    pub fn set_link(&self, line: usize, has_link: bool) {
        self.lack_links[line].store(!has_link, Ordering::Relaxed);
    }
}
