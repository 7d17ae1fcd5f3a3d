//! The flow of a backtest as commands with their times, and the day that it needs.
//!
//! `rows` plays a file or synthetic flow, after `survey` has found what market it needs. `day` plays a stored day.

mod day;
mod rows;
mod survey;

use crate::error::BacktestError;
use crate::front::Hours;
use crate::ledger::Ledger;
use crate::logs::Logs;
use crate::members::Seat;
use crate::{Backtest, Flow};
use rialto_base::types::{Nanos, SessionSlot, Symbol, User};
use rialto_control::config::Config;
use rialto_exchange::Exchange;
use rialto_exchange::genesis::Genesis;

/// Commands that are sequenced at once at most. Their events stay in the processor's cache until the ledger has read them.
const BATCH: usize = 256;

/// The day of a backtest, before it begins.
pub(crate) struct Plan {
    /// With the engines' firms.
    pub genesis: Genesis,
    /// The name of its directory.
    pub date: String,
    pub begun: Nanos,
    pub engines_begin: Nanos,
    /// `None` if the source has the timer's commands.
    pub hours: Option<Hours>,
    pub seats: Vec<Seat>,
    /// How many the source has.
    pub commands: u64,
    pub source: Box<dyn Source>,
}

/// Commands in the order of their times.
pub(crate) trait Source: Send {
    /// The time of the next command; `None` after the last one.
    fn next_time(&self) -> Option<Nanos>;

    /// Sequences the next command, and further ones whose time is at most `last`. Returns the time of the last one.
    fn play(
        &mut self,
        last: Nanos,
        logs: &mut Logs,
        ledger: &mut Ledger,
    ) -> Result<Nanos, BacktestError>;

    /// Ends the day after the last command. Only for a source that has the timer's commands.
    fn finish(&mut self, _logs: &mut Logs, _now: Nanos) -> Result<(), BacktestError> {
        Ok(())
    }

    /// True once the backtest's day has all its commands.
    fn is_over(&self, exchange: &Exchange) -> bool {
        exchange.day_over()
    }

    /// True if neither it nor a timer sends the `Continue` commands that the exchange wants.
    fn needs_continues(&self) -> bool {
        false
    }

    /// Its sessions, if the timer would end them for their silence.
    fn sessions(&self) -> &[SessionSlot] {
        &[]
    }

    /// How many of its commands were played or left out.
    fn played(&self) -> u64;

    /// What was left out, a sentence each.
    fn notes(&self) -> Vec<String>;
}

/// `users`: of each engine, if it has one of its own.
pub(crate) fn plan(
    backtest: &Backtest,
    config: Option<&Config>,
    users: &[Option<User>],
) -> Result<Plan, BacktestError> {
    match &backtest.flow {
        Flow::Recorded(path) if path.is_dir() => day::plan(path, config, &backtest.symbols, users),
        flow => rows::plan(flow, config, &backtest.symbols, users),
    }
}

/// The first few of `symbols`, for a message.
fn some_of(symbols: impl IntoIterator<Item = Symbol>) -> String {
    let mut symbols = symbols.into_iter();
    let first = Vec::from_iter(symbols.by_ref().take(8).map(|symbol| symbol.text())).join(", ");
    match symbols.count() {
        0 => first,
        more => format!("{first} and {more} more"),
    }
}
