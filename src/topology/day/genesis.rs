//! Which Genesis a day has: the one in its log, or a new one that continues the last closed day.
//!
//! Consumes the configuration and what the last closed day left; produces the Genesis that counts. Must not
//! know agents.

use super::OpenDay;
use super::calendar::{DayPlan, next_day};
use super::carry::carry;
use super::closing;
use crate::config::Config;
use crate::exchange::closing::{Close, Closing};
use crate::exchange::genesis::{AccountSpec, Genesis, StoredGenesis};
use crate::store::{FoundDay, Storage};
use crate::topology::{CarryError, Next, StartError};
use crate::types::*;
use std::collections::BTreeMap;
use std::sync::Arc;

impl OpenDay {
    /// The Genesis that counts: the log's, else one of the configuration with what the last closed day
    /// left. True when the configuration would make another one now; opening cash and shares of
    /// accounts apart, as those only count for new ones.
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
        let DayPlan { days, incarnation, .. } = self.plan;
        let mut fresh = config.genesis_of(days, now, incarnation, hash_seed);
        let day = stored.genesis();
        let known: BTreeMap<AccountName, &AccountSpec> =
            day.accounts.iter().map(|account| (account.name, account)).collect();
        for account in &mut fresh.accounts {
            if let Some(known) = known.get(&account.name) {
                account.cash = known.cash;
                account.positions.clone_from(&known.positions);
            }
        }
        set_bands_of_day(config, &mut fresh, day);
        let same = Genesis {
            openings: day.openings.clone(),
            core_version: day.core_version,
            hash_seed: day.hash_seed,
            midnight: day.midnight,
            ..fresh
        };
        Ok((stored.clone(), same != *day))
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
    if let Some(left) = &plan.from {
        fresh = carried(config, storage, left, fresh, true)?;
    }
    Ok(StoredGenesis::new(&fresh)?)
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

/// `fresh` with what `closed` left. `keep`: see [`closing::of_day`].
fn carried(
    config: &Config,
    storage: &Arc<dyn Storage>,
    closed: &FoundDay,
    fresh: Genesis,
    keep: bool,
) -> Result<Genesis, StartError> {
    let left = closing::of_day(storage, closed, keep)?;
    continued(config, closed, &left, fresh)
}

/// `fresh` with `left`, the closing balances of `closed`.
fn continued(
    config: &Config,
    closed: &FoundDay,
    left: &Closing,
    fresh: Genesis,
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
    carry(config, left, fresh).map_err(|cause| StartError::Carry { day, cause })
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
        genesis = continued(config, closed, &left, genesis)?;
    }
    Ok(genesis.check()?)
}

/// What carrying from the last closed day into a day that begins `now` would say: for whoever wants to
/// know hours before.
pub fn rehearse(config: &Config, storage: &Arc<dyn Storage>, now: Nanos) -> Result<(), StartError> {
    let (Next::Open(plan) | Next::Wait { plan, .. }) = next_day(config, &**storage, now)?;
    let Some(closed) = &plan.from else { return Ok(()) };
    let fresh = config.genesis_of(plan.days, now, plan.incarnation, 0);
    carried(config, storage, closed, fresh, false).map(drop)
}
