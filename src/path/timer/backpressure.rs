//! Backpressure: how much of the hot tier the archiver has not copied yet, and the feed's lag -> what the venue takes.
//!
//! A pure function with two thresholds and a distance between entering and leaving a mode, so that a backlog
//! that swings around a threshold does not make the venue change its mode each time. Must not know where
//! the numbers come from.

use rialto_exchange::command::Mode;
use rialto_store::Backlog;

/// A mode is left when the backlog has fallen this far below the mode's threshold, percent.
pub const SLACK_PERCENT: u64 = 15;

/// The mode that follows `mode` when so many percent of the hot tier are not archived. A halt ends in
/// CancelOnly, never in Normal: the mass cancels that waited for its end come before any trade.
pub fn mode_after(mode: Mode, percent: u64) -> Mode {
    let at = |slack| {
        if percent + slack >= Backlog::HALT_PERCENT {
            Mode::Halt
        } else if percent + slack >= Backlog::CANCEL_ONLY_PERCENT {
            Mode::CancelOnly
        } else {
            Mode::Normal
        }
    };
    let due = mode.clamp(at(0), at(SLACK_PERCENT));
    if mode == Mode::Halt { due.max(Mode::CancelOnly) } else { due }
}

/// The lowest mode that may follow `mode`, by [`FeedStatus::is_lagging`](crate::board::FeedStatus::is_lagging). After a
/// restart or a failover, trading does not resume before the feed has caught up.
pub fn mode_for_feed(mode: Mode, is_lagging: Option<bool>) -> Mode {
    match is_lagging {
        Some(true) => Mode::CancelOnly,
        Some(false) => Mode::Normal,
        None => mode.min(Mode::CancelOnly),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use Mode::*;

    #[test]
    fn a_feed_that_is_not_known_to_be_current_neither_stops_trading_nor_resumes_it() {
        let after =
            |is_lagging| [Normal, CancelOnly, Halt].map(|mode| mode_for_feed(mode, is_lagging));
        assert_eq!(after(None), [Normal, CancelOnly, CancelOnly]);
        assert_eq!((after(Some(true)), after(Some(false))), ([CancelOnly; 3], [Normal; 3]));
    }

    #[test]
    fn each_mode_begins_at_its_share_and_ends_below_it() {
        let rows = [
            (Normal, 49, Normal),
            (Normal, 50, CancelOnly),
            (Normal, 89, CancelOnly),
            (Normal, 90, Halt),
            (Normal, 100, Halt),
            (CancelOnly, 89, CancelOnly),
            (CancelOnly, 90, Halt),
            (CancelOnly, 49, CancelOnly),
            (CancelOnly, 35, CancelOnly),
            (CancelOnly, 34, Normal),
            (Halt, 89, Halt),
            (Halt, 75, Halt),
            (Halt, 74, CancelOnly),
            (Halt, 0, CancelOnly),
        ];
        for (mode, percent, due) in rows {
            assert_eq!(mode_after(mode, percent), due, "{mode:?} at {percent}");
        }
    }
}
