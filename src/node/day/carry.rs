//! Carrying: cash and shares of every account from one day into the next.
//!
//! Consumes the closing balances of a day and the Genesis that the configuration makes; produces the next
//! day's Genesis, or every reason why the two do not fit. What the closed day knew is carried: cash of an
//! account, shares of an account in a symbol. What it did not know (a new account, a new symbol) starts
//! with the configured values. Price bands are made around the last prices. Splits and dividends are applied, and
//! `acts` adds what operators have changed, `trading` open orders and tiers of fees.
//! Everything else is the configuration's. Must not know where a day lies.

use super::acts::{self, ActNotes};
use super::lasting;
use crate::CarryError;
use rialto_base::types::text::money_text;
use rialto_base::types::*;
use rialto_control::config::Config;
use rialto_exchange::act::Deed;
use rialto_exchange::closing::{Closing, ClosingAccount};
use rialto_exchange::genesis::{Genesis, Opening, SplitRatio, TOTAL_MAX};
use std::collections::{BTreeMap, BTreeSet};

/// Missing accounts that are named at most.
const NAMED_MAX: usize = 50;

/// Puts what `closing` has in the place of the opening values of `genesis`, which `config` made. Err: all that
/// has no place there. `notes` are complete then too. O(accounts x symbols).
pub(crate) fn carry(
    config: &Config,
    closing: &Closing,
    mut genesis: Genesis,
    notes: &mut ActNotes,
) -> Result<Genesis, CarryError> {
    let added = acts::list_added(closing, &mut genesis, notes);
    let left: BTreeMap<AccountName, &ClosingAccount> =
        closing.accounts.iter().map(|account| (account.name, account)).collect();
    let traded = closing.symbols();
    let symbols: Vec<Symbol> = genesis.symbols.iter().map(|s| s.symbol).collect();
    let adjusted: BTreeMap<_, _> =
        closing.adjustments.iter().map(|one| ((one.account, one.symbol), one)).collect();
    notes.warnings.extend(new_listings(config, closing, &mut genesis));
    for account in &mut genesis.accounts {
        let Some(left) = left.get(&account.name) else { continue };
        account.cash = left.cash;
        account.positions.retain(|(l, _)| !traded.contains(&symbols[l.0 as usize - 1]));
        for (locate, symbol) in (1u16..).map(Locate).zip(&symbols) {
            let Some(&shares) = left.shares.get(symbol) else { continue };
            let adjustment = adjusted.get(&(account.name, *symbol));
            let (shares, cash) =
                adjustment.map_or((shares, 0), |one| (one.shares_after, one.cash()));
            account.cash.0 = account.cash.0.saturating_add(cash);
            if shares > 0 {
                account.positions.push((locate, shares));
            }
        }
        account.positions.sort();
    }
    config.set_bands(&mut genesis, |symbol, configured| closing.next_reference(symbol, configured));
    acts::add_references(closing, &mut genesis);
    acts::keep(config, closing, &added, &mut genesis, notes);
    follow_splits(closing, &mut genesis);
    genesis.trading.volumes.clone_from(&closing.volumes);
    config.trading.tiers.assign(&genesis.firms, &mut genesis.trading);
    lasting::carry_orders(closing, &mut genesis, notes);
    let mut faults = without_place(closing, &genesis);
    faults.extend(too_much(&genesis));
    let mut names = BTreeSet::new();
    let twice =
        genesis.accounts.iter().map(|account| account.name).filter(|name| !names.insert(*name));
    faults.extend(twice.map(|name| {
        format!("{name} are the letters of account {name}: give the new account another name")
    }));
    for notes in [&mut notes.kept, &mut notes.ended, &mut notes.orders, &mut faults] {
        notes.iter_mut().for_each(|note| *note = config.register().numbers.in_text(note));
    }
    if faults.is_empty() { Ok(genesis) } else { Err(CarryError::NoPlace(faults)) }
}

/// Lets the weights of the breakers' index follow the splits of their symbols.
fn follow_splits(closing: &Closing, genesis: &mut Genesis) {
    let weights = genesis.trading.breakers.iter().flat_map(|breakers| &breakers.weights);
    let splits = weights.map(|&(locate, weight)| {
        (locate, closing.next_splits(genesis.symbols[usize::from(locate.0) - 1].symbol, weight))
    });
    genesis.trading.splits = splits.filter(|(_, split)| *split != SplitRatio::NONE).collect();
}

/// Says which configured shares existing accounts get, and which they do not. `genesis` has the configured holdings. Its
/// openings become those of the closed day, except for the shares of an account that gets some of a new symbol.
fn new_listings(config: &Config, closing: &Closing, genesis: &mut Genesis) -> Vec<String> {
    let traded = closing.symbols();
    let (mut credited, mut ignored) = (BTreeMap::<Symbol, usize>::new(), Vec::new());
    for (account, opening) in genesis.accounts.iter().zip(&mut genesis.openings) {
        let Some(&first) = closing.openings.get(&account.name) else { continue };
        let now = std::mem::replace(opening, first);
        if now.shares == first.shares {
            continue;
        }
        let symbol = |locate: Locate| genesis.symbols[usize::from(locate.0) - 1].symbol;
        let all = BTreeMap::from_iter(account.positions.iter().map(|&(at, n)| (symbol(at), n)));
        let mut old = all.clone();
        old.retain(|symbol, _| traded.contains(symbol));
        if old.len() == all.len() {
            continue;
        }
        opening.shares = now.shares;
        let new = all.keys().filter(|symbol| !old.contains_key(symbol));
        new.for_each(|symbol| *credited.entry(*symbol).or_default() += 1);
        // The checksum cannot be made again if the file has `shares` of every symbol, or a symbol's former name.
        let sum = |of: &BTreeMap<Symbol, u64>| {
            Opening::checksum(0, of.iter().map(|(of, n)| (of.text(), *n)))
        };
        if sum(&all) == now.shares && !old.is_empty() && sum(&old) != first.shares {
            ignored.push(config.register().numbers.shown(account.name));
        }
    }
    let credited = credited.into_iter().map(|(symbol, count)| {
        format!("{symbol} is new, so its holders get the configured shares of it (existing accounts: {count}). Do not deposit them too. Their other holdings stay as they are")
    });
    let ignored = ignored.first().map(|account| {
        format!("account {account}: its changed holdings of older symbols are ignored. Use `rialto admin deposit` for those (such accounts: {})", ignored.len())
    });
    credited.chain(ignored).collect()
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
                faults.push(missing_account(closing, account));
            }
            continue;
        }
        for (symbol, shares) in account.shares.iter().filter(|(s, _)| !listed.contains(*s)) {
            let holders = unlisted.entry(*symbol);
            holders.and_modify(|(_, _, others)| *others += 1).or_insert((account.name, *shares, 0));
        }
    }
    // The name of an added account is in no file, so somebody may give it to another firm's account by accident.
    let firm_now: BTreeMap<_, _> =
        genesis.accounts.iter().map(|a| (a.name, genesis.firms[usize::from(a.firm)])).collect();
    for lasting in &closing.acts {
        if let Deed::AddAccount { account, firm, .. } = lasting.record.deed
            && let Some(other) = firm_now.get(&account).filter(|&&other| other != firm)
            && let Some(held) =
                closing.accounts.iter().find(|held| held.name == account && !is_empty(held))
        {
            faults.push(format!(
                "the configuration gives account {account} to firm {other}, but an operator has added it for firm {firm}, \
                 and it holds {}. Give the new account another name", holdings(held)));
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
             it{others}. If you have changed its ticker in the tables, change it back: a second row would create \
             the shares again. Otherwise put the symbol back. Then use `rialto admin rename` or `delist`",
            symbol.text(),
            account.text()
        ));
    }
    faults
}

fn missing_account(closing: &Closing, account: &ClosingAccount) -> String {
    let (name, holdings) = (account.name, holdings(account));
    let added_to = closing.acts.iter().find_map(|act| match act.record.deed {
        Deed::AddAccount { account, firm, .. } if account == name => Some(firm),
        _ => None,
    });
    match added_to {
        Some(firm) => format!(
            "firm {firm} is not in the configuration, but its account {name}, which an act has added, \
             holds {holdings}. Put the firm back"
        ),
        None => format!(
            "account {name} is not in the configuration, but holds {holdings}. Put the account back, \
             under the same name: only one that holds nothing can be removed or renamed"
        ),
    }
}

fn is_empty(account: &ClosingAccount) -> bool {
    account.cash.0 == 0 && account.shares.is_empty()
}

/// `12.0000 in cash, 5 ALPH`.
fn holdings(account: &ClosingAccount) -> String {
    let shares = account.shares.iter().map(|(symbol, n)| format!(", {n} {}", symbol.text()));
    format!("{} in cash", money_text(account.cash.0)) + &shares.collect::<String>()
}

#[cfg(test)]
mod tests {
    use super::*;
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
            symbols: vec![(gone, None)],
            accounts: ["A001", "B001"].map(account).into_iter().chain(others).collect(),
            ..Closing::empty()
        };
        let Err(CarryError::NoPlace(told)) =
            carry(&config, &closing, genesis, &mut ActNotes::default())
        else {
            panic!("nothing fits")
        };
        assert_eq!(told.len(), NAMED_MAX + 2);
        assert!(told[0].contains("account X000 is not in the configuration"), "{}", told[0]);
        assert!(told[NAMED_MAX].starts_with("and 10 more accounts"), "{}", told[NAMED_MAX]);
        let symbol = "symbol GONE is not in the configuration, but account A001 holds 7 shares of \
                      it (other holders: 1). If you have changed its ticker in the tables, change it back: a second \
                      row would create the shares again. Otherwise put the symbol back. Then use `rialto admin rename` or \
                      `delist`";
        assert_eq!(told[NAMED_MAX + 1], symbol);
    }
}
