//! Two files of a day's report about names: each company's lasting id, and what has changed for an account since the day before
//! without a trade or an act.
//!
//! Consumes the day's Genesis and register. With the day before's `adjustments.csv`, `changes.csv` explains each opening balance.

use super::balances::decimal;
use super::form::{Draft, plain};
use super::reading::Reading;
use rialto_base::types::*;
use rialto_exchange::act::FirmName;
use rialto_exchange::genesis::{AccountSpec, CompanyId};
use std::collections::BTreeMap;
use std::io;
use std::path::Path;

/// The files, each with its header line.
pub const FILES: [(&str, &str); 2] = [
    ("companies.csv", "day,symbol,company_id,company"),
    ("changes.csv", "day,firm,account,account_id,kind,symbol,company_id,former,shares,cash"),
];

/// The ids of a day's companies by ticker, as the files write them. A day before core version 5 has none.
pub struct CompanyIds(BTreeMap<Symbol, CompanyId>);

impl CompanyIds {
    /// After the last batch of `reading`.
    pub fn of(reading: &Reading) -> CompanyIds {
        CompanyIds(reading.register().history.at_close(reading.roster()).listed())
    }

    /// Empty if there is none.
    pub fn text(&self, symbol: &str) -> String {
        let id = Symbol::new(symbol).and_then(|symbol| self.0.get(&symbol));
        id.map_or(String::new(), |id| id.0.to_string())
    }
}

/// A row of `changes.csv`.
#[derive(Clone, Default)]
struct Change {
    firm: FirmName,
    shown: AccountNumber,
    letters: AccountName,
    kind: &'static str,
    /// `None` for cash, and for a new number.
    symbol: Option<Symbol>,
    /// The former number or ticker.
    former: String,
    /// What the account has more at this firm: shares, or cash in 1/10,000.
    amount: Option<i128>,
}

/// Writes both files. O(holdings).
pub fn write(dir: &Path, day: &str, reading: &Reading, ids: &CompanyIds) -> io::Result<()> {
    let mut out = Draft::new(dir, FILES[0].0, FILES[0].1)?;
    for (symbol, id) in &ids.0 {
        let name = reading.register().companies.get(symbol).map(|name| plain(name));
        out.line(&[day.into(), symbol.text(), id.0.to_string(), name.unwrap_or_default()])?;
    }
    out.finish()?;
    let mut out = Draft::new(dir, FILES[1].0, FILES[1].1)?;
    for change in of_names(reading).into_iter().chain(created(reading)) {
        let Change { firm, shown, letters, kind, symbol, former, amount } = change;
        let (shares, cash) = match symbol {
            Some(_) => (amount.map(|shares| shares.to_string()), None),
            None => (None, amount.map(decimal)),
        };
        let symbol = symbol.unwrap_or_default().text();
        let (id, shares, cash) =
            (ids.text(&symbol), shares.unwrap_or_default(), cash.unwrap_or_default());
        let names = [day.into(), firm.text(), shown.text(), letters.text(), kind.into()];
        out.line(&[names, [symbol, id, former, shares, cash]].concat())?;
    }
    out.finish()
}

/// A row with the names that `account` has today.
fn about(reading: &Reading, account: &AccountSpec, kind: &'static str) -> Change {
    let firm = reading.genesis().firms[usize::from(account.firm)];
    let shown = reading.register().numbers.shown(account.name);
    Change { firm, shown, letters: account.name, kind, ..Change::default() }
}

fn created(reading: &Reading) -> impl Iterator<Item = Change> {
    let genesis = reading.genesis();
    reading.register().history.created(genesis).map(|created| Change {
        symbol: created.symbol,
        amount: Some(created.amount.into()),
        ..about(reading, &genesis.accounts[usize::from(created.account.0)], "created")
    })
}

/// New tickers for each holder, new numbers, and moves to another firm. Neither firm learns of the other.
fn of_names(reading: &Reading) -> Vec<Change> {
    let (genesis, history) = (reading.genesis(), &reading.register().history);
    let renamed = history.renamed_today().into_iter().map(|(_, [old, new])| (new, old));
    let renamed = BTreeMap::from_iter(renamed);
    let former = history.former_names.iter().filter(|former| former.until == history.day);
    let former = BTreeMap::from_iter(former.map(|former| (former.account, former)));
    // A move takes along only what the account had before today.
    let created = history.created(genesis).filter(|_| !former.is_empty());
    let created = BTreeMap::from_iter(created.map(|of| ((of.account, of.symbol), of.amount)));
    let mut changes = Vec::new();
    for (account, slot) in genesis.accounts.iter().zip((0..).map(AccountSlot)) {
        let shares = account.positions.iter().map(|&(locate, shares)| {
            (Some(genesis.symbols[usize::from(locate.0) - 1].symbol), shares)
        });
        changes.extend(shares.clone().filter_map(|(symbol, _)| {
            let former = renamed.get(&symbol?)?.text();
            Some(Change { symbol, former, ..about(reading, account, "ticker") })
        }));
        let Some(before) = former.get(&account.name) else { continue };
        let now = about(reading, account, "number");
        if before.firm == now.firm {
            changes.push(Change { former: before.number.text(), ..now });
            continue;
        }
        let held = [(None, account.cash.0)].into_iter().chain(shares);
        for (symbol, amount) in held.filter(|(of, _)| !created.contains_key(&(slot, *of))) {
            let (amount, firm, shown) = (i128::from(amount), before.firm, before.number);
            let moved = Change { symbol, kind: "moved in", amount: Some(amount), ..now.clone() };
            changes.push(Change {
                firm,
                shown,
                kind: "moved out",
                amount: Some(-amount),
                ..moved.clone()
            });
            changes.push(moved);
        }
    }
    changes
}
