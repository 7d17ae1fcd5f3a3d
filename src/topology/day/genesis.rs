//! Which Genesis a day has: the one in its log, or a new one that continues the last closed day.
//!
//! Consumes the configuration and what the last closed day left; produces the Genesis that counts. Must not
//! know agents.

use super::OpenDay;
use super::acts::ActNotes;
use super::calendar::{DayPlan, next_day};
use super::carry::carry;
use super::loss::Loss;
use super::{changes, closing, identities, key_changes};
use crate::applier::{NoExchange, read_genesis};
use crate::chain::{Seal, SealState};
use crate::config::{Config, civil_date, date_days};
use crate::exchange::closing::{Close, Closing};
use crate::exchange::genesis::{Administration, Genesis, Link, StoredGenesis};
use crate::store::{DayView, FoundDay, LogIndex, Storage, StoreError, newest_days};
use crate::topology::{CarryError, Next, StartError, keys};
use crate::types::*;
use std::collections::BTreeMap;
use std::sync::Arc;

impl OpenDay {
    /// The Genesis that counts: the log's, else one of the configuration with what the last closed day
    /// left. True when the configuration has changes that wait for the next day.
    pub fn begin(
        &mut self,
        config: &Config,
        now: Nanos,
        hash_seed: u64,
    ) -> Result<(StoredGenesis, bool), StartError> {
        let Some((stored, _)) = &self.recovered.genesis else {
            let stored = make(config, &self.storage, &self.plan, now, hash_seed)?;
            self.recovered.genesis = Some((stored.clone(), Seq(0)));
            return Ok((stored, false));
        };
        key_changes::note(&*self.storage, self.recovered.day.dir(), stored.genesis(), config, now)?;
        Ok((stored.clone(), !changes::since(stored.genesis(), config).is_empty()))
    }
}

/// The Genesis of the new day `plan`, with what the last closed day left.
pub(in crate::topology) fn make(
    config: &Config,
    storage: &Arc<dyn Storage>,
    plan: &DayPlan,
    now: Nanos,
    hash_seed: u64,
) -> Result<StoredGenesis, StartError> {
    let mut fresh = config.genesis_of(plan.days, now, plan.incarnation, hash_seed);
    if let Some(closed) = &plan.from {
        let (mut left, mut notes) = (closing::of_day(storage, closed, true)?, ActNotes::default());
        if plan.incarnation > b'A'
            && let Some(loss) = Loss::after(config, &**storage, closed)?
        {
            loss.apply(storage, closed, &mut left, now)?;
        }
        fresh = continued(config, &**storage, (closed, left), fresh, &mut notes)?;
        notes.ended.iter().for_each(|note| tracing::warn!("this act does not apply today: {note}"));
        notes.orders.iter().for_each(|note| tracing::warn!("ended without a report: {note}"));
        notes.warnings.iter().for_each(|warning| tracing::warn!("{warning}"));
    }
    let link = config.audit.seals.then(|| link_to(&**storage, plan.from.as_ref()));
    let closed = plan.from.as_ref().filter(|_| !fresh.trading.lasting.carried.is_empty());
    let identities = closed.map(|closed| identities::of_day(storage, closed)).unwrap_or_default();
    Ok(StoredGenesis::continuing(&fresh, identities, link.transpose()?)?)
}

/// The link of the day after `closed`. A seal that is missing or wrong does not stop trading: the link records it.
fn link_to(storage: &dyn Storage, closed: Option<&FoundDay>) -> Result<Link, StoreError> {
    let Some(closed) = closed else { return Ok(Link::NONE) };
    let day = Alpha::new(&closed.date).unwrap_or_default();
    match Seal::read(storage, &closed.dir) {
        Ok(Some(seal)) if seal.statement.state != SealState::Open => {
            return Ok(Link { day, digest: seal.statement.digest() });
        }
        Ok(_) => tracing::warn!("day {day} is not sealed: the audit chain begins after it"),
        Err(error @ StoreError::Io { .. }) => return Err(error),
        Err(error) => tracing::error!("{error}. The audit chain begins again after day {day}"),
    }
    Ok(Link { day, ..Link::NONE })
}

/// Gives `fresh`, made of `config`, price bands around the reference prices of `day`.
pub(in crate::topology) fn set_bands_of_day(config: &Config, fresh: &mut Genesis, day: &Genesis) {
    let references: BTreeMap<Symbol, Price> = day
        .references
        .iter()
        .map(|r| (day.symbols[r.locate.0 as usize - 1].symbol, r.price))
        .collect();
    config.set_bands(fresh, |symbol, _| references.get(&symbol).copied());
}

/// `fresh` with `left`, the closing balances of `closed`.
fn continued(
    config: &Config,
    storage: &dyn Storage,
    (closed, mut left): (&FoundDay, Closing),
    fresh: Genesis,
    notes: &mut ActNotes,
) -> Result<Genesis, StartError> {
    let day = closed.dir.clone();
    match closed.ended {
        Some(_) if left.close != Close::Over => {
            return Err(StartError::Carry { day, cause: CarryError::NotOver });
        }
        Some(noted) if noted != left.state_hash => {
            let replayed = left.state_hash;
            return Err(StartError::EndedElsewhere { day, replayed, noted });
        }
        _ => {}
    }
    // A day that was given up can begin again on its own date. Then splits and dividends wait for the end of that day.
    let date = closed.date.get(..10).and_then(date_days);
    if closed.ended.is_none() && date.is_some_and(|date| civil_date(date).3 == fresh.day_of_year) {
        (left.actions, left.adjustments) = (Vec::new(), Vec::new());
    }
    key_changes::correct(storage, &closed.dir, &mut left)?;
    carry(config, &left, fresh, notes).map_err(|cause| StartError::Carry { day, cause })
}

/// Refuses a new day whose Genesis could not be made, before anything of it is written. Where the closed day has no
/// closing balances yet, it is judged later, when they are made.
pub(in crate::topology) fn accept(
    config: &Config,
    storage: &dyn Storage,
    plan: &DayPlan,
    now: Nanos,
) -> Result<(), StartError> {
    let mut genesis = config.genesis_of(plan.days, now, plan.incarnation, 0);
    if let Some(closed) = &plan.from {
        let Some(left) = closing::read(storage, &closed.dir)? else { return Ok(()) };
        genesis = continued(config, storage, (closed, left), genesis, &mut ActNotes::default())?;
    }
    Ok(genesis.check()?)
}

/// What carrying from the last closed day into a day that begins `now` would say: for whoever wants to
/// know hours before.
pub fn rehearse(config: &Config, storage: &Arc<dyn Storage>, now: Nanos) -> Result<(), StartError> {
    let (Next::Open(plan) | Next::Wait { plan, .. }) = next_day(config, &**storage, now)?;
    let Some(closed) = &plan.from else { return Ok(()) };
    let fresh = config.genesis_of(plan.days, now, plan.incarnation, 0);
    let left = closing::of_day(storage, closed, false)?;
    continued(config, &**storage, (closed, left), fresh, &mut ActNotes::default()).map(drop)
}

/// How the acts that are in force differ from `config`, and which of them the next day will keep. Reads the newest day.
/// If that is open and can have acts, its commands behind the last snapshot are applied, with the memory of an exchange.
pub fn act_notes(config: &Config, storage: &Arc<dyn Storage>) -> Result<ActNotes, StartError> {
    let mut notes = ActNotes::default();
    let Some(day) = newest_days(&**storage, &config.data)?.0 else { return Ok(notes) };
    if !closing::is_written(&**storage, &day.dir) {
        let view = DayView::open_in(storage.clone(), &day.dir)?;
        match read_genesis(&mut view.log(LogIndex::Command).reader()?) {
            Ok((stored, _)) if stored.genesis().admin != Administration::default() => {}
            Ok(_) | Err(NoExchange::NotBegun) => return Ok(notes),
            Err(error) => return Err(error.into()),
        }
    }
    let mut left = closing::of_day(storage, &day, false)?;
    key_changes::correct(&**storage, &day.dir, &mut left)?;
    // `rehearse` reports balances that have no place.
    if let Ok(next) = carry(config, &left, config.genesis_of(0, Nanos(0), b'A', 0), &mut notes) {
        notes.warnings.extend(keys::locked_out(config, &**storage, &next.admin.standing));
    }
    Ok(notes)
}
