//! Snapshots: a start is the newest good one and the log behind it, however long the day.
//!
//! Produces and consumes files `snapshot-<seq>` in the day's directory, through `store::Storage`:
//! the exchange after a command, where that command and its last event stand in the logs, and the
//! [`Trail`]: what egress, resender and repair would otherwise have to read the whole event log for.
//! Layout and rules: `snapshot.md`. [`load`] and [`set_aside`] are what the venue does with them,
//! and [`crate::shadow`] and [`crate::snapshotter`] write them. Must not know agents; whatever is in a file, the answer is a
//! snapshot or a reason against it, never a panic.

mod file;
mod saver;
mod start;
#[cfg(test)]
mod tests;
mod trail;

pub use file::{KEPT, Snapshot, SnapshotError, list, name_of, prune, read, write};
pub(crate) use saver::{Saved, Saver};
pub use start::{Loaded, Refusal, load, set_aside};
pub use trail::{REPORT_STRIDE, SessionTrail, Trail};

use rialto_base::types::*;
use rialto_store::{Record, checksum, record_bytes};

/// A log up to a record, and what proves that a log found later is that one.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Reach {
    /// Random number of the log.
    pub log_id: u64,
    /// The last record covered.
    pub seq: Seq,
    /// Where it starts.
    pub start: u64,
    /// Where the next one starts.
    pub end: u64,
    /// Its time.
    pub time: Nanos,
    /// CRC32C of its payload.
    pub checksum: u32,
}

impl Reach {
    /// No record of the log `log_id`.
    pub(crate) fn nothing(log_id: u64) -> Reach {
        Reach { log_id, seq: Seq(0), start: 0, end: 0, time: Nanos(0), checksum: 0 }
    }

    /// Makes `record` the last one covered.
    #[inline]
    pub(crate) fn move_to(&mut self, record: &Record<'_>) {
        let Record { seq, time, payload, position: start, .. } = *record;
        let end = start + record_bytes(payload.len()) as u64;
        *self = Reach { seq, start, end, time, checksum: checksum(payload), ..*self };
    }
}
