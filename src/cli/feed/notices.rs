//! What is said on standard error while a feed is followed, and how often.

use super::outcome::{no_connection, overflow, two_venues};
use super::standing::Standing;
use rialto_base::types::Nanos;
use rialto_client::subscriber::{OtherVenue, PathLimit, SnapshotError};

/// What was said on standard error, so that it is not said all the time.
#[derive(Default)]
pub(super) struct Notices {
    standing: Standing,
    /// Since when the feed has stood as it does.
    since: Nanos,
    /// After so long in this standing it was told last, ns; 0 = not yet.
    told_after: u64,
    other: bool,
    overflow: bool,
    path_limit: bool,
    lacks_connection: bool,
}

/// Lasting shorter than this it is not worth a line: a gap that is repaired.
const NOTICE_NS: u64 = 1_000_000_000;
/// It is told again after 5 s, each time after twice as long, and then every minute.
const AGAIN_NS: u64 = 5_000_000_000;
const AGAIN_NS_MAX: u64 = 60_000_000_000;

impl Notices {
    /// Lines that are due at `now`.
    pub(super) fn due(
        &mut self,
        now: Nanos,
        standing: Standing,
        other: Option<&OtherVenue>,
        overflowed: u64,
    ) -> Vec<String> {
        let mut lines = Vec::new();
        if !self.standing.is_like(standing) {
            if self.told_after > 0 && standing == Standing::Current {
                lines.push("the feed is current again".into());
            }
            (self.since, self.told_after) = (now, 0);
        }
        self.standing = standing;
        let waits = standing == Standing::NeverHeard || standing.is_current();
        let lasted = now.since(self.since);
        let due = match self.told_after {
            0 => NOTICE_NS,
            told => told + told.clamp(AGAIN_NS - NOTICE_NS, AGAIN_NS_MAX),
        };
        if !waits && lasted >= due {
            self.told_after = lasted;
            lines.push(standing.to_string());
        }
        if let Some(other) = other.filter(|_| !self.other) {
            self.other = true;
            lines.push(two_venues(other));
        }
        if overflowed > 0 && !self.overflow {
            self.overflow = true;
            lines.push(overflow(overflowed));
        }
        lines
    }

    /// The line about a feed over TCP that has lost its connection, once until it has one again.
    pub(super) fn of_tcp(&mut self, error: Option<&SnapshotError>) -> Option<String> {
        let was_told = std::mem::replace(&mut self.lacks_connection, error.is_some());
        error.filter(|_| !was_told).map(no_connection)
    }

    /// The line about a path that drops long packets, once each time that it begins to.
    pub(super) fn of_path(&mut self, limit: Option<PathLimit>) -> Option<String> {
        let was_told = std::mem::replace(&mut self.path_limit, limit.is_some());
        limit.filter(|_| !was_told).map(|limit| limit.to_string())
    }
}
