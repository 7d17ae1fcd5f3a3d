//! What the configuration says of accounts that are not new, and what is ignored for that reason: cash and shares open an
//! account, from then on it keeps what it has.
//!
//! Consumes the configuration and what the accounts opened with; produces sentences for an operator. Must not know
//! agents.

use super::calendar::{Next, next_day};
use super::genesis::{as_of_day, as_of_next_day};
use super::openings::{Openings, after_delisting, checksum_as_first, first_tickers, openings};
use super::plan::DayPlan;
use super::{changes, closing};
use crate::StartError;
use crate::day::rehearse;
use rialto_base::types::text::money_text;
use rialto_base::types::*;
use rialto_control::config::{Config, DayEnd};
use rialto_exchange::genesis::{Genesis, NameHistory};
use rialto_replay::applier::{NoExchange, read_genesis};
use rialto_store::{DayView, LogIndex, Storage};
use std::collections::BTreeSet;
use std::sync::Arc;

/// Accounts that are named at most.
const NAMED_MAX: usize = 10;

/// What a running day ignores.
pub(crate) fn of_day(config: &Config, day: &Genesis) -> Vec<String> {
    let listed = day.symbols.iter().map(|spec| spec.symbol).collect();
    told(config, &openings(day), &listed, &day.register.history)
}

/// What a start at `now` would ignore, a sentence each: changes that wait for the next day, where this one has begun, and
/// the accounts' `cash`, `shares` and `positions`. Reads the newest day in the data directory. Err also when a day that is
/// to begin could not take over what the last one left.
pub fn ignored_values(
    config: &Config,
    storage: &Arc<dyn Storage>,
    now: Nanos,
) -> Result<Vec<String>, StartError> {
    let (Next::Open(plan) | Next::Wait { plan, .. }) = next_day(config, &**storage, now)?;
    let dir = config.data.join(plan.name());
    if storage.exists(&dir) {
        let view = DayView::open_in(storage.clone(), &dir)?;
        match read_genesis(&mut view.log(LogIndex::Command).reader()?) {
            Ok((stored, _)) => {
                let day = stored.genesis();
                let config = &*as_of_day(config, day);
                let mut notes = changes::beside_rules(day, config);
                notes.extend(of_day(config, day));
                notes.extend(end_passed(config, &plan, now));
                return Ok(notes);
            }
            Err(NoExchange::NotBegun) => {}
            Err(error) => return Err(error.into()),
        }
    }
    rehearse(config, storage, now)?;
    let Some(closed) = &plan.from else { return Ok(Vec::new()) };
    let Some(left) = closing::read(&**storage, &closed.dir)? else { return Ok(Vec::new()) };
    let delists = left.next_names.values().any(|name| name.is_blank());
    let (config, mut left) = as_of_next_day(config, left);
    if delists {
        left.openings = after_delisting(&config, &left.openings, &left.register.history);
    }
    Ok(told(&config, &left.openings, &left.symbols(), &left.register.history))
}

/// That the open day has a configured end which has passed: a start is refused if commands came after it. Does not look
/// for them: the log may be long.
fn end_passed(config: &Config, plan: &DayPlan, now: Nanos) -> Option<String> {
    let end = match config.day.end {
        DayEnd::At(_) => plan.ends(config, now),
        _ => None,
    };
    let minutes = plan.passed_minutes(end, Nanos(0), now)?;
    Some(format!(
        "day {} is open, but its configured end was {minutes} minutes ago: `rialto run` refuses to \
         start if the day went on after that. Restore the old end, or set a later one",
        plan.name()
    ))
}

/// `listed`: the symbols that are not new. Shares of a new one are credited, and `carry` says so.
fn told(
    config: &Config,
    known: &Openings,
    listed: &BTreeSet<Symbol>,
    history: &NameHistory,
) -> Vec<String> {
    let first_tickers = first_tickers(history);
    let mut notes = Vec::new();
    let mut more = 0;
    for (account, now) in config.accounts.iter().zip(&config.openings) {
        let Some(first) = known.get(&account.name).filter(|first| *first != now) else { continue };
        let symbol = |locate: Locate| config.symbols[usize::from(locate.0) - 1].symbol;
        let has_only_new_tickers =
            || checksum_as_first(config, account, &first_tickers) == first.shares;
        // A file may stop naming the holdings with which the venue began.
        let has_other_shares = first.shares != now.shares
            && !account.positions.is_empty()
            && account.positions.iter().all(|&(locate, _)| listed.contains(&symbol(locate)))
            && !has_only_new_tickers();
        if first.cash == now.cash && !has_other_shares {
            continue;
        }
        if notes.len() == NAMED_MAX {
            more += 1;
            continue;
        }
        let mut ignored = Vec::new();
        if first.cash != now.cash {
            let [now, first] = [now, first].map(|opening| money_text(opening.cash.0));
            ignored.push(format!("cash = {now} (it opened with {first})"));
        }
        if has_other_shares {
            ignored.push("the new shares and positions".to_string());
        }
        notes.push(format!(
            "account {}: {}: ignored, because an existing account keeps its cash and shares",
            config.register().numbers.shown(account.name),
            ignored.join(", ")
        ));
    }
    if more > 0 {
        notes
            .push(format!("and {more} more accounts with changed cash or shares that are ignored"));
    }
    notes
}
