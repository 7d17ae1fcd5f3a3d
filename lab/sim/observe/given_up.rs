//! A day that was given up, as its memory was lost: what its archive says that it left.
//!
//! Nobody looks at such a day while it is served no more, so its archive is read from the beginning, by the
//! naive exchange.

use super::Faults;
use super::estate::{self, Estate};
use super::ledger::stored_genesis;
use rialto_base::types::*;
use rialto_exchange::command::Command;
use rialto_exchange::genesis::Genesis;
use rialto_oracle::Naive;
use rialto_store::{DayView, LogIndex, StoreError};
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

/// The day.
pub struct GivenUp {
    /// Its directory.
    pub dir: PathBuf,
    /// Commands that are applied as void.
    pub voids: BTreeSet<u64>,
    /// The command that killed it and is not void: nothing from it on was applied.
    pub before: Option<Seq>,
}

impl GivenUp {
    /// What it leaves to `next` after its last archived command; `None` with a fault when that cannot be told.
    pub fn closing(
        &self,
        open: &dyn Fn(&Path) -> Result<DayView, StoreError>,
        next: &Genesis,
        faults: &mut Faults,
    ) -> Option<Estate> {
        let left = self.read(open);
        if let Err(why) = &left {
            let what = format!("{}: {why}", self.dir.display());
            faults.add("a day that was given up cannot be read", what);
        }
        left.ok().map(|(naive, has_ended)| estate::closing((&naive, has_ended), next))
    }

    /// The exchange after its last command, and whether there was an EndOfDay.
    pub fn read(
        &self,
        open: &dyn Fn(&Path) -> Result<DayView, StoreError>,
    ) -> Result<(Naive, bool), String> {
        let view = open(&self.dir).map_err(|error| error.to_string())?;
        let reader = view.log(LogIndex::Command).reader();
        let mut reader = reader.map_err(|error| error.to_string())?;
        let genesis = stored_genesis(&view).map_err(|error| error.to_string())?;
        let mut naive = Naive::new(genesis.genesis()).map_err(|error| error.to_string())?;
        let mut has_ended = false;
        while let Some(record) = reader.next().map_err(|error| error.to_string())? {
            if self.before.is_some_and(|before| record.seq >= before) {
                break;
            }
            let command = Command::decode(record.kind, record.payload).ok_or("no command")?;
            has_ended |= matches!(command, Command::EndOfDay);
            let events = &mut Vec::new();
            if self.voids.contains(&record.seq.0) {
                naive.apply_void(record.seq, record.time, &command, events);
            } else {
                naive.apply(record.seq, record.time, &command, events);
            }
        }
        Ok((naive, has_ended))
    }
}
