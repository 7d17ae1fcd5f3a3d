//! Carrying: cash and shares of every account from one day into the next.
//!
//! Consumes the closing balances of a day and the Genesis that the configuration makes; produces the next
//! day's Genesis, or every reason why the two do not fit. What the closed day knew is carried: cash of an
//! account, shares of an account in a symbol. What it did not know (a new account, a new symbol) starts
//! with the configured values. Price bands are made around the last prices. Everything else, limits too, is the
//! configuration's. Must not know where a day lies.

use crate::config::Config;
use crate::exchange::closing::{Closing, ClosingAccount};
use crate::exchange::genesis::{Genesis, TOTAL_MAX};
use crate::types::*;
use std::collections::{BTreeMap, BTreeSet};

/// Missing accounts that are named at most.
const NAMED_MAX: usize = 50;

/// Why nothing can be carried.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum CarryError {
    /// The day has not ended, or not to its end.
    #[error("the day is not over")]
    NotOver,
    /// The configuration has no place for what is to be carried.
    #[error("{}", .0.join("\n"))]
    NoPlace(Vec<String>),
}

/// Puts what `closing` has in the place of the opening values of `genesis`, which `config` made. Err: all that
/// has no place there. O(accounts x symbols).
pub(in crate::topology) fn carry(
    config: &Config,
    closing: &Closing,
    mut genesis: Genesis,
) -> Result<Genesis, CarryError> {
    let faults = without_place(closing, &genesis);
    if !faults.is_empty() {
        return Err(CarryError::NoPlace(faults));
    }
    let left: BTreeMap<AccountName, &ClosingAccount> =
        closing.accounts.iter().map(|account| (account.name, account)).collect();
    let traded = closing.symbols();
    let symbols: Vec<Symbol> = genesis.symbols.iter().map(|s| s.symbol).collect();
    for account in &mut genesis.accounts {
        let Some(left) = left.get(&account.name) else { continue };
        account.cash = left.cash;
        account.positions.retain(|(l, _)| !traded.contains(&symbols[l.0 as usize - 1]));
        for (locate, symbol) in (1u16..).map(Locate).zip(&symbols) {
            if let Some(&shares) = left.shares.get(symbol) {
                account.positions.push((locate, shares));
            }
        }
        account.positions.sort();
    }
    for (account, opening) in genesis.accounts.iter().zip(&mut genesis.openings) {
        if let Some(first) = closing.openings.get(&account.name) {
            *opening = *first;
        }
    }
    config.set_bands(&mut genesis, |symbol, configured| closing.next_reference(symbol, configured));
    let faults = too_much(&genesis);
    if faults.is_empty() { Ok(genesis) } else { Err(CarryError::NoPlace(faults)) }
}

/// What old and new accounts hold together must stay below what sums can hold.
fn too_much(genesis: &Genesis) -> Vec<String> {
    let mut shares = vec![0u128; genesis.symbols.len()];
    for (locate, count) in genesis.accounts.iter().flat_map(|account| &account.positions) {
        shares[usize::from(locate.0) - 1] += u128::from(*count);
    }
    let most = u128::from(TOTAL_MAX);
    let mut faults = Vec::new();
    if genesis.accounts.iter().map(|account| u128::from(account.cash.0)).sum::<u128>() > most {
        faults.push(format!(
            "all accounts together have more cash than {}: lower the cash of the new accounts",
            TOTAL_MAX / 10_000
        ));
    }
    for (spec, _) in genesis.symbols.iter().zip(&shares).filter(|(_, sum)| **sum > most) {
        faults.push(format!(
            "all accounts together have more than {TOTAL_MAX} shares of {}: lower the shares of \
             the new accounts",
            spec.symbol.text()
        ));
    }
    faults
}

/// What accounts hold and `genesis` has no account or symbol for, a sentence each. A symbol may have 60,000 holders: one
/// of them is named.
fn without_place(closing: &Closing, genesis: &Genesis) -> Vec<String> {
    let known: BTreeSet<AccountName> = genesis.accounts.iter().map(|a| a.name).collect();
    let listed: BTreeSet<Symbol> = genesis.symbols.iter().map(|s| s.symbol).collect();
    let (mut faults, mut missing) = (Vec::new(), 0);
    // The first holder of each symbol, its shares, and how many others there are.
    let mut unlisted: BTreeMap<Symbol, (AccountName, u64, usize)> = BTreeMap::new();
    for account in &closing.accounts {
        if !known.contains(&account.name) && !is_empty(account) {
            missing += 1;
            if missing <= NAMED_MAX {
                faults.push(format!(
                    "account {} is not in the configuration, but holds {}. Put the account back, \
                     under the same name: only one that holds nothing can be removed or renamed",
                    account.name.text(),
                    holdings(account)
                ));
            }
            continue;
        }
        for (symbol, shares) in account.shares.iter().filter(|(s, _)| !listed.contains(*s)) {
            let holders = unlisted.entry(*symbol);
            holders.and_modify(|(_, _, others)| *others += 1).or_insert((account.name, *shares, 0));
        }
    }
    if missing > NAMED_MAX {
        let more = missing - NAMED_MAX;
        faults.push(format!("and {more} more accounts with holdings are not in the configuration"));
    }
    for (symbol, (account, shares, others)) in unlisted {
        let others = match others {
            0 => String::new(),
            others => format!(" (other holders: {others})"),
        };
        faults.push(format!(
            "symbol {} is not in the configuration, but account {} holds {shares} shares of \
             it{others}. Put the symbol back",
            symbol.text(),
            account.text()
        ));
    }
    faults
}

fn is_empty(account: &ClosingAccount) -> bool {
    account.cash.0 == 0 && account.shares.is_empty()
}

/// `12.0000 in cash, 5 ALPH`.
fn holdings(account: &ClosingAccount) -> String {
    let units = account.cash.0;
    let shares = account.shares.iter().map(|(symbol, n)| format!(", {n} {}", symbol.text()));
    format!("{}.{:04} in cash", units / 10_000, units % 10_000) + &shares.collect::<String>()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::exchange::closing::Close;
    use std::path::Path;

    #[test]
    fn what_has_no_place_is_told_in_few_sentences() {
        let text = include_str!("../../../rialto.toml");
        let config = Config::parse(Path::new("x.toml"), text).unwrap();
        let genesis = config.genesis(Nanos(0), b'A', 1);
        let gone = Symbol::new("GONE").unwrap();
        let account = |name: &str| ClosingAccount {
            name: AccountName::new(name).unwrap(),
            cash: Notional(0),
            shares: BTreeMap::from([(gone, 7)]),
        };
        let others = (0..60).map(|number| account(&format!("X{number:03}")));
        let closing = Closing {
            close: Close::Over,
            core_version: genesis.core_version,
            command: Seq(1),
            state_hash: 0,
            symbols: vec![(gone, None)],
            accounts: ["A001", "B001"].map(account).into_iter().chain(others).collect(),
            references: BTreeMap::new(),
            openings: BTreeMap::new(),
        };
        let Err(CarryError::NoPlace(told)) = carry(&config, &closing, genesis) else {
            panic!("nothing fits")
        };
        assert_eq!(told.len(), NAMED_MAX + 2);
        assert!(told[0].contains("account X000 is not in the configuration"), "{}", told[0]);
        assert!(told[NAMED_MAX].starts_with("and 10 more accounts"), "{}", told[NAMED_MAX]);
        let symbol = "symbol GONE is not in the configuration, but account A001 holds 7 shares of \
                      it (other holders: 1). Put the symbol back";
        assert_eq!(told[NAMED_MAX + 1], symbol);
    }
}
