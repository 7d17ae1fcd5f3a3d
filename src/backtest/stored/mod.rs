//! A stored day as the input of a backtest or a rehearsal: its commands, and the Genesis that another configuration gives it.

mod adapter;
mod busted;
mod commands;

pub(crate) use adapter::Adapter;
pub(crate) use busted::Busted;
pub(crate) use commands::{Commands, StoredCommand};

use crate::error::{BacktestError, invalid};
use rialto_base::types::Nanos;
use rialto_base::types::text::date_days;
use rialto_control::config::Config;
use rialto_exchange::genesis::{Genesis, StoredGenesis};
use rialto_load::recording::RecordingError;
use rialto_node::day::{PlayedDay, played_genesis};
use rialto_replay::replay::{ReplayError, stored_genesis};
use rialto_store::{DayView, FoundDay, LogIndex, all_days, files, is_day};
use std::path::{Path, PathBuf};

/// A note for each result with another configuration.
pub(crate) const KEEPS_HOURS: &str = "the day keeps its own hours and throttling";

pub(crate) struct StoredDay {
    dir: PathBuf,
    /// That of its directory, if that is a day's name.
    name: Option<String>,
    view: DayView,
    genesis: StoredGenesis,
    begun: Nanos,
}

impl StoredDay {
    pub fn open(dir: &Path) -> Result<StoredDay, BacktestError> {
        let opened = || -> Result<StoredDay, ReplayError> {
            let view = DayView::open(dir)?;
            let genesis = stored_genesis(&view)?;
            let first = view.log(LogIndex::Command).reader()?.next()?.map(|first| first.time);
            let dir = dir.canonicalize().unwrap_or_else(|_| dir.into());
            let name = dir.file_name().and_then(|name| name.to_str()).filter(|name| is_day(name));
            let (name, begun) = (name.map(String::from), first.unwrap_or_default());
            Ok(StoredDay { dir, name, view, genesis, begun })
        };
        Ok(opened().map_err(|cause| RecordingError::of_day(dir, cause))?)
    }

    /// The name of its directory, or any date if somebody has renamed that.
    pub fn name(&self) -> &str {
        self.name.as_deref().unwrap_or("1970-01-01")
    }

    pub fn genesis(&self) -> &Genesis {
        self.genesis.genesis()
    }

    pub fn stored_genesis(&self) -> &StoredGenesis {
        &self.genesis
    }

    pub fn begun(&self) -> Nanos {
        self.begun
    }

    /// Its commands behind the Genesis.
    pub fn commands(&self) -> Result<Commands, BacktestError> {
        Commands::open(&self.dir, &self.view)
    }

    /// Its date, days since 1970.
    pub fn days(&self) -> Result<u64, BacktestError> {
        match self.name.as_ref().and_then(|name| date_days(&name[..10])) {
            Some(days) => Ok(days),
            None => invalid(format!("{} must have its date as its name", self.dir.display())),
        }
    }

    /// The day itself, and the one before it in the same data directory.
    pub fn found(&self) -> Result<(Option<FoundDay>, Option<FoundDay>), BacktestError> {
        let mut days = all_days(&*files(), self.dir.parent().unwrap_or(&self.dir))?;
        days.retain(|day| day.date.as_str() <= self.name());
        Ok((days.pop_if(|day| day.date == self.name()), days.pop()))
    }

    /// The Genesis that the day would have had with `config`: with the same seed, and with what the day before had left.
    pub fn genesis_under(&self, config: &Config) -> Result<Genesis, BacktestError> {
        let (own, name, days) = (self.genesis(), self.name(), self.days()?);
        if own.incarnation != b'A' {
            return invalid(format!("{name} continues a day that was given up. Take another day"));
        }
        let before = self.found()?.1;
        let linked = own.link.map(|link| link.day.text()).filter(|day| !day.is_empty());
        let is_first = own.register.history.since().is_none_or(|since| since.name() == name);
        let lacks = match (&linked, &before) {
            (Some(linked), before) => before.as_ref().is_none_or(|before| before.date != *linked),
            (None, before) => before.is_none() && !is_first,
        };
        if lacks {
            let missing = linked.map_or("the day before it".into(), |day| format!("day {day}"));
            return invalid(format!(
                "another configuration for {name} needs {missing} in the same directory"
            ));
        }
        let played = PlayedDay { days, begun: self.begun, seed: own.hash_seed };
        let (genesis, _) = played_genesis(config, &files(), before.as_ref(), played)?;
        Ok(Genesis { midnight: own.midnight, ..genesis })
    }
}
