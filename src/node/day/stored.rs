//! Would a start accept these files? `backup` asks that of a copy before it gives up the older one.
//!
//! It reads the small files beside the logs, with the start's own readers. It changes nothing, and applies no command.

use super::plan::DayPlan;
use super::{closing, consent, key_changes, keys, loss::Loss};
use crate::StartError;
use crate::cluster::home::{self, Identity, Mark};
use rialto_control::config::Config;
use rialto_replay::applier::read_genesis;
use rialto_replay::guard::Voids;
use rialto_store::{DayView, FoundDay, LogIndex, Storage, StoreError, data_dir};
use std::path::Path;
use std::sync::Arc;

/// Reads the notes of `day`, whose command log has the id `log_id`. Err: one is damaged, or is of another day.
pub fn check_notes(storage: &dyn Storage, day: &FoundDay, log_id: u64) -> Result<(), StartError> {
    let dir = &day.dir;
    Loss::read(storage, dir, day.ended.is_some())?;
    consent::wanted(storage, dir, &DayPlan::of_name(&day.date))?;
    Mark::read(storage, dir)?;
    home::read_previous(storage, dir)?;
    key_changes::read(storage, dir)?;
    rialto_control::admin::night::blocks(storage, dir)?;
    Voids::load(storage, dir, log_id)
        .map_err(|error| StoreError::io("read the void commands of", dir, error))?;
    if !closing::is_written(storage, dir) {
        return Ok(());
    }
    let why = match closing::read(storage, dir)? {
        None => "it is damaged",
        Some(left) if day.ended.is_some_and(|hash| hash != left.state_hash) => {
            "it has another state hash than the file `ended`"
        }
        Some(_) => return Ok(()),
    };
    Err(StoreError::NotALog { path: dir.join(data_dir::CLOSING), why: why.into() }.into())
}

/// Reads the files in `data`, a copy of the data directory of `config`, that belong to no day. Err: one is damaged, or is of
/// another venue.
pub fn check_home(config: &Config, storage: &dyn Storage, data: &Path) -> Result<(), StartError> {
    Identity::read(storage, data)?;
    Ok(keys::check_stored(config, storage, data)?)
}

/// True if `config` has the name and the keys with which the venue has served `newest`, its newest day. Others may be for tomorrow,
/// or another venue's.
pub fn is_in_use(config: &Config, storage: &Arc<dyn Storage>, newest: &FoundDay) -> bool {
    let name = || {
        let mut commands = DayView::open_in(storage.clone(), &newest.dir)
            .ok()?
            .log(LogIndex::Command)
            .reader()
            .ok()?;
        Some(read_genesis(&mut commands).ok()?.0.genesis().feed_name)
    };
    name().is_none_or(|name| name == config.name) && keys::are_in_use(config, &**storage)
}
