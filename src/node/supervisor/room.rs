//! A full disk is waited for. A process that ended instead would fail again at each start, until its service manager gave up.

use super::waiting::RETRY;
use crate::text::with_causes;
use rialto_control::config::Config;
use rialto_store::{FileStorage, Storage};
use std::io::ErrorKind;
use std::sync::atomic::{AtomicBool, Ordering};

/// True if the disk of the data directory has no room for a segment of each log.
pub(super) fn is_full(config: &Config) -> bool {
    let found = config.data.ancestors().find_map(|dir| FileStorage.file_system(dir).ok());
    found.and_then(|found| found.free_bytes).is_some_and(|free| free < 2 * config.segment_bytes)
}

/// True if a start has failed with `error` because a file could not grow.
pub(super) fn is_the_cause(error: &anyhow::Error, config: &Config) -> bool {
    use crate::StartError::*;
    let cause = match error.downcast_ref() {
        Some(Store(error)) => {
            error.errno().map(|code| std::io::Error::from_raw_os_error(code).kind())
        }
        Some(Archive(error) | Guard(error)) => Some(error.kind()),
        // A log that takes nothing does not know why.
        Some(FirstRecord(_) | Engine(_)) => return is_full(config),
        _ => None,
    };
    matches!(cause, Some(ErrorKind::StorageFull | ErrorKind::QuotaExceeded))
}

/// The line for a start that waits.
pub(super) fn start_waits(error: &anyhow::Error) -> String {
    format!(
        "the venue waits for room on a full disk, and tries again every 2 s: {}",
        with_causes(error)
    )
}

/// Returns when the disk has room for the rest of the ended `day`, or the process must stop.
pub(super) fn await_for_end(config: &Config, day: &str, stop: &AtomicBool) {
    tracing::error!(
        "day {day} is over, but the disk of {} is full. The venue waits for room, and then completes the day",
        config.data.display()
    );
    loop {
        std::thread::sleep(RETRY);
        if !is_full(config) || stop.load(Ordering::Acquire) {
            return;
        }
    }
}
