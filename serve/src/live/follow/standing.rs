//! Where the exchange stands, seen from outside: its process, its status file, its marks.

use rialto_base::types::Nanos;
use rialto_control::config::{Config, spoken};
use rialto_control::status::{Hours, State, Status};
use rialto_store::{DayView, Follower, data_dir};
use std::path::Path;

/// What the exchange does now.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum ExchangeState {
    /// No process writes the day.
    #[default]
    NotRunning,
    /// A process has the day and does not serve it yet.
    Starting,
    /// It takes orders.
    Running,
    /// The day is over.
    Ended,
}

impl ExchangeState {
    /// In words.
    pub fn text(self) -> &'static str {
        match self {
            ExchangeState::NotRunning => "not running",
            ExchangeState::Starting => "starting",
            ExchangeState::Running => "running",
            ExchangeState::Ended => "ended",
        }
    }
}

/// The exchange, and how far behind it the records are.
#[derive(Clone, Debug, Default)]
pub struct Standing {
    /// What the exchange does.
    pub exchange: ExchangeState,
    /// Events of the day that were written and not applied here yet.
    pub behind_records: u64,
    /// Age of the newest event that was applied, ms; 0 when none is waiting.
    pub behind_ms: u64,
    /// `hours` of the exchange's status file.
    pub hours: Option<Hours>,
    /// Why the log cannot be read now.
    pub fault: Option<String>,
}

impl Standing {
    /// Looks at a follower's day. `applied`: time of the newest event that was applied.
    pub fn look(
        follower: &Follower,
        data: &Path,
        day: Option<&str>,
        applied: Option<Nanos>,
        now: Nanos,
    ) -> Standing {
        let lag = follower.lag().unwrap_or_default();
        let status = day.and_then(|day| Status::read(&data.join(day).join(data_dir::STATUS)).ok());
        let written = follower.day().filter(|day| day.is_running()).and_then(DayView::control);
        let writer = written.map(|page| page.writer_pid());
        // Between two days the follower has none open.
        let over = day.is_some() && follower.day().is_none();
        let behind = lag.records > 0 || lag.days > 0;
        // Before the day's first event there is no time.
        let applied = applied.filter(|time| behind && *time > Nanos(0));
        Standing {
            exchange: state(writer, status.as_ref().map(|s| (s.state, s.pid)), over),
            behind_records: lag.records,
            behind_ms: applied.map_or(0, |time| now.since(time) / 1_000_000),
            hours: status.and_then(|status| status.hours),
            fault: None,
        }
    }

    /// An exchange that waits for its next day writes no status file. What comes next then follows from `hours`.
    pub fn by_the_hours(mut self, hours: &Config, wall: Nanos) -> Standing {
        if self.exchange != ExchangeState::Running {
            match (&mut self.hours, spoken::coming(hours, wall)) {
                (Some(last), coming) => last.next = coming.and_then(|coming| coming.next),
                (none, coming) => *none = coming,
            }
        }
        self
    }

    /// With what was read and not applied, and the fault of the last read.
    pub fn with(self, waiting: u64, fault: Option<String>) -> Standing {
        Standing { behind_records: self.behind_records + waiting, fault, ..self }
    }
}

/// `writer`: the process that writes the day. `status`: state and process in the status file. `over`: the day was read
/// to its end.
fn state(writer: Option<u32>, status: Option<(State, u32)>, over: bool) -> ExchangeState {
    let serving = status.filter(|(state, _)| matches!(state, State::Running | State::Over));
    match writer {
        // Until it is ready, a process has the file of the one before it, which may have been killed.
        Some(writer) if serving.is_some_and(|(_, pid)| pid == writer) => ExchangeState::Running,
        Some(_) => ExchangeState::Starting,
        None if over => ExchangeState::Ended,
        None => ExchangeState::NotRunning,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_exchange_that_starts_after_a_crash_does_not_serve_yet() {
        let file = |state| Some((state, 7));
        for (writer, status, over, expected) in [
            (Some(7), file(State::Running), false, ExchangeState::Running),
            (Some(7), file(State::Over), false, ExchangeState::Running),
            (Some(8), file(State::Running), false, ExchangeState::Starting),
            (Some(8), None, false, ExchangeState::Starting),
            (None, file(State::Running), false, ExchangeState::NotRunning),
            (None, file(State::Ended), true, ExchangeState::Ended),
        ] {
            assert_eq!(state(writer, status, over), expected, "{writer:?} {status:?}");
        }
    }
}
