//! Plays a stored day: its commands with their own times, verdicts and Ticks.
//!
//! Without engines and without a configuration, every command is copied as it is, so the backtest ends with the day's own hash.

use super::{BATCH, Plan, Source, some_of};
use crate::error::{BacktestError, invalid};
use crate::ledger::Ledger;
use crate::logs::Logs;
use crate::members::seat_engines;
use crate::stored::{Adapter, Commands, KEEPS_HOURS, StoredDay};
use rialto_base::types::*;
use rialto_control::config::Config;
use rialto_exchange::Exchange;
use rialto_exchange::command::{Command, kind};
use rialto_exchange::genesis::{Genesis, SealFormat};
use std::path::Path;

pub(super) fn plan(
    dir: &Path,
    config: Option<&Config>,
    wanted: &[Symbol],
    users: &[Option<User>],
) -> Result<Plan, BacktestError> {
    let day = StoredDay::open(dir)?;
    let mut genesis = match config {
        Some(config) => day.genesis_under(config)?,
        None => Genesis { link: None, seal_format: SealFormat::One, ..day.genesis().clone() },
    };
    let listed = Vec::from_iter(genesis.symbols.iter().map(|spec| spec.symbol));
    if let Some(symbol) = wanted.iter().find(|symbol| !listed.contains(symbol)) {
        return invalid(format!(
            "the day does not begin with {symbol}, but with {}",
            some_of(listed)
        ));
    }
    let seats = seat_engines(&mut genesis, config, users)?;
    let adapter = match config.is_some() || !seats.is_empty() {
        true => Some(Adapter::new(&day, seats.iter().map(|seat| seat.user).collect())?),
        false => None,
    };
    let commands = day.commands()?;
    let mut notes = Vec::from_iter(config.map(|_| KEEPS_HOURS.to_string()));
    if !wanted.is_empty() && listed.iter().any(|symbol| !wanted.contains(symbol)) {
        notes.push("a stored day is played with all its symbols".into());
    }
    notes.extend(
        users.iter().flatten().map(|user| format!("left out: all that {user} sent on that day")),
    );
    Ok(Plan {
        genesis,
        date: day.name().into(),
        begun: day.begun(),
        engines_begin: day.begun(),
        hours: None,
        seats,
        commands: commands.count(),
        source: Box::new(DaySource { commands, adapter, is_finished: false, notes }),
    })
}

struct DaySource {
    commands: Commands,
    /// `None` while the market is the day's own.
    adapter: Option<Adapter>,
    is_finished: bool,
    notes: Vec<String>,
}

impl Source for DaySource {
    fn next_time(&self) -> Option<Nanos> {
        self.commands.peek().map(|next| next.time)
    }

    fn play(
        &mut self,
        last: Nanos,
        logs: &mut Logs,
        _: &mut Ledger,
    ) -> Result<Nanos, BacktestError> {
        let mut time = Nanos(0);
        for _ in 0..BATCH {
            let Some(next) = self.commands.peek().filter(|next| next.time <= last) else { break };
            time = next.time;
            let is_message = next.kind == kind::MESSAGE;
            match &mut self.adapter {
                None => _ = logs.append(next.kind, next.payload(), time)?,
                // The steps of this market are other ones.
                Some(_) if next.kind == kind::CONTINUE => {}
                Some(adapter) => {
                    if let Some(adapted) = adapter.adapt(next, logs.exchange(), None)? {
                        let seq = logs.put(&adapted.command(), time)?;
                        adapter.note_number(next, seq);
                    }
                }
            }
            self.commands.advance()?;
            // Such a command may add a session or ask for steps, so the exchange applies it before the next one is adapted.
            if self.adapter.is_some() && !is_message {
                break;
            }
        }
        Ok(time)
    }

    fn finish(&mut self, logs: &mut Logs, now: Nanos) -> Result<(), BacktestError> {
        self.is_finished = true;
        if self.adapter.is_some() {
            logs.put(&Command::EndOfDay, now)?;
        }
        Ok(())
    }

    fn is_over(&self, exchange: &Exchange) -> bool {
        self.is_finished || self.adapter.is_some() && exchange.day_over()
    }

    fn needs_continues(&self) -> bool {
        self.adapter.is_some()
    }

    fn played(&self) -> u64 {
        self.commands.read()
    }

    fn notes(&self) -> Vec<String> {
        let adapted = self.adapter.iter().flat_map(Adapter::notes);
        self.notes.iter().cloned().chain(self.commands.notes()).chain(adapted).collect()
    }
}
