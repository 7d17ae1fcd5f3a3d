//! What accounts opened with, as checksums that later days can make again after renames and delistings.
//!
//! Consumes a configuration and the history of names. Must not know what an operator is told.

use rialto_base::types::*;
use rialto_control::config::Config;
use rialto_exchange::genesis::{AccountSpec, Genesis, NameHistory, Opening};
use std::collections::BTreeMap;

/// What each account opened with, where it is known.
pub(super) type Openings = BTreeMap<AccountName, Opening>;

pub(super) fn openings(genesis: &Genesis) -> Openings {
    let names = genesis.accounts.iter().map(|account| account.name);
    names.zip(genesis.openings.iter().copied()).collect()
}

/// The first ticker of each listed company, by its present one.
pub(super) fn first_tickers(history: &NameHistory) -> BTreeMap<Symbol, Symbol> {
    let mut first = BTreeMap::new();
    first.extend(history.tickers.iter().rev().map(|ticker| (ticker.company, ticker.symbol)));
    history.listed().into_iter().map(|(symbol, company)| (symbol, first[&company])).collect()
}

/// [`Opening::shares`] of an account of `config`, with each company under its first ticker.
pub(super) fn checksum_as_first(
    config: &Config,
    account: &AccountSpec,
    first_tickers: &BTreeMap<Symbol, Symbol>,
) -> u32 {
    let as_first = account.positions.iter().map(|&(locate, shares)| {
        let now = config.symbols[usize::from(locate.0) - 1].symbol;
        (first_tickers.get(&now).unwrap_or(&now).text(), shares)
    });
    Opening::checksum(0, BTreeMap::from_iter(as_first))
}

/// `known` for the day on which a delisting takes effect. The tables may lose that symbol's holdings on any later day, and a
/// checksum cannot lose a part. So the holdings of `config`, which is under that day's names, count as the first ones.
pub(super) fn after_delisting(
    config: &Config,
    known: &Openings,
    history: &NameHistory,
) -> Openings {
    let (first_tickers, mut openings) = (first_tickers(history), known.clone());
    for account in &config.accounts {
        if let Some(opening) = openings.get_mut(&account.name) {
            opening.shares = checksum_as_first(config, account, &first_tickers);
        }
    }
    openings
}
