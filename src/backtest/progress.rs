//! Shows that a long run goes on. This is the only place where a backtest prints, or reads the host's clock.

use rialto_base::clock::monotonic_ns;
use rialto_base::types::text::{grouped, time_of_day};
use rialto_base::types::units::SECOND;
use std::io::Write;

const EVERY_NS: u64 = 5 * SECOND;

pub(crate) struct Progress {
    /// By the host's clock; `None` = never.
    due_ns: Option<u64>,
    /// Of the whole flow.
    commands: u64,
}

impl Progress {
    pub fn new(is_shown: bool, commands: u64) -> Progress {
        Progress { due_ns: is_shown.then(|| monotonic_ns() + EVERY_NS), commands: commands.max(1) }
    }

    /// So many commands of the flow were `played`, up to this time of day. Prints a line if one is due.
    pub fn note(&mut self, played: u64, since_midnight_ns: u64) {
        let Some(due_ns) = self.due_ns.as_mut().filter(|due_ns| monotonic_ns() >= **due_ns) else {
            return;
        };
        *due_ns = monotonic_ns() + EVERY_NS;
        let (time, percent) = (time_of_day(since_midnight_ns), played * 100 / self.commands);
        // The result does not depend on whether somebody reads this.
        let _ =
            writeln!(std::io::stderr(), "{time:.8}  {percent:>3}%  {} commands", grouped(played));
    }
}
