//! May a start use this data directory? It must be the venue's newest state, or an operator must have said what it is.
//!
//! | the data directory | shown by | the start goes on after |
//! |---|---|---|
//! | has no day, and the venue has had one | [`last_day`] | `rialto days new` |
//! | lacks the venue's last day | [`last_day`] | `rialto days adopt`, or a new incarnation |
//! | is a copy | [`original`] | the same |
//! | is a snapshot of the disk from before the last start | [`last_day`] | the same |
//!
//! Without this, a start would pay the opening balances again, or give a number that clients have seen to another trade. A node of
//! a cluster gets what it lacks from the other nodes. Only the first row applies to it, when it would begin the cluster's first day.

use super::calendar::taken_back;
use super::loss::Loss;
use super::plan::DayPlan;
use super::{consent, last_day};
use crate::StartError;
use rialto_control::config::Config;
use rialto_store::original::{self, FileIdentity};
use rialto_store::{FoundDay, Storage, StoreError, data_dir, make_dir, newest_days};

/// Err: one machine must not start with the data directory of `config`. Changes nothing. Cost: reads a few small files.
pub fn check(config: &Config, storage: &dyn Storage) -> Result<(), StartError> {
    let data = &config.data;
    let Some(newest) = newest_days(storage, data)?.0 else {
        return check_founding(config, storage);
    };
    // A damaged mark stops no venue that has its days. The start writes it again.
    let missing = missing_day(config, storage, Some(&newest)).unwrap_or_default();
    if missing.is_none() && !is_copy(config, storage, &newest) {
        return Ok(());
    }
    let unseen = consent::wanted(storage, &newest.dir, &DayPlan::of_name(&newest.date))?;
    let after_missing = missing.as_deref().map(|day| DayPlan::of_name(day).incarnation + 1);
    let wanted = unseen.max(after_missing.unwrap_or(0).into());
    let declared = Loss::read(storage, &newest.dir, newest.ended.is_some())?;
    let letter = declared.map_or(0, |loss| loss.incarnation).max(config.incarnation);
    match missing {
        _ if char::from(letter) >= wanted => Ok(()),
        Some(last) => Err(StartError::DayMissing { data: data.clone(), last, wanted }),
        None => Err(StartError::Copy { data: data.clone(), wanted }),
    }
}

/// Err: the venue has had days, so none may begin with the balances of the configuration.
pub fn check_founding(config: &Config, storage: &dyn Storage) -> Result<(), StartError> {
    match missing_day(config, storage, None)? {
        Some(last) => Err(StartError::NoDays {
            data: config.data.clone(),
            last,
            mark: last_day::path(config),
        }),
        None => Ok(()),
    }
}

/// The venue's last day, if it is later than `newest` of the data directory, and no operator has taken it back or accepted its loss.
fn missing_day(
    config: &Config,
    storage: &dyn Storage,
    newest: Option<&FoundDay>,
) -> Result<Option<String>, StoreError> {
    Ok(last_day::read(config, storage)?.map(|last| last.name).filter(|last| {
        newest.is_none_or(|newest| newest.date < *last)
            && !storage.exists(&taken_back(&config.data, last))
            && last_day::lost(storage, &config.data).as_ref() != Some(last)
    }))
}

fn is_copy(config: &Config, storage: &dyn Storage, newest: &FoundDay) -> bool {
    let data = config.data.as_path();
    let dirs = [data, &newest.dir];
    // A backup has no such file, and somebody may have copied its days by hand.
    let is_unmarked = dirs.iter().all(|dir| !storage.exists(&dir.join(data_dir::ORIGINAL)));
    let differs = dirs.iter().any(|dir| original::copy_id(storage, dir).is_some());
    is_unmarked
        || is_outdated(config, storage, newest)
        || differs && FileIdentity::of(data) != FileIdentity::Changing
}

/// True if the venue has been started since the data directory, whose last day is `newest`, was copied.
pub fn is_outdated(config: &Config, storage: &dyn Storage, newest: &FoundDay) -> bool {
    last_day::read(config, storage).unwrap_or_default().is_some_and(|last| {
        last.name >= newest.date && last.starts > last_day::starts_in(storage, &config.data)
    })
}

/// An operator says that the venue goes on with the data directory as it is, with or without days. Returns the venue's last day,
/// if the directory lacks it. No day gets that name again.
pub fn accept(config: &Config, storage: &dyn Storage) -> Result<Option<String>, StoreError> {
    let (data, newest) = (&config.data, newest_days(storage, &config.data)?.0);
    let missing = match missing_day(config, storage, newest.as_ref()) {
        // It names no day, so there is no name to avoid.
        Err(StoreError::NotALog { path, .. }) => {
            storage.unlink(&path).map_err(|error| StoreError::io("remove", &path, error))?;
            None
        }
        missing => missing?,
    };
    if let Some(day) = &missing {
        let path = data.join(data_dir::LOST_DAY);
        make_dir(storage, data)?;
        storage
            .write_durably(&path, format!("{day}\n").as_bytes())
            .map_err(|error| StoreError::io("write", &path, error))?;
    }
    if let Some(newest) = newest.filter(|newest| is_copy(config, storage, newest)) {
        last_day::count_start(config, storage)?;
        for dir in [&newest.dir, data] {
            original::adopt(storage, dir).map_err(|error| StoreError::io("adopt", dir, error))?;
        }
    }
    Ok(missing)
}

#[cfg(test)]
mod tests;
