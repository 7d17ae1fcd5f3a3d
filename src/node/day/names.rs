//! Companies and accounts from day to day: which of them the configuration's rows mean, and which rows give cash and shares.
//!
//! The rule: a row's cash counts only for a new account, and its shares only if the account or the company is new. The
//! [`NameHistory`] remembers all others, so an older table that comes back creates nothing. Consumes the configuration and what
//! the day before left; produces the next day's Genesis. Must not know where a day lies.

use super::acts::ActNotes;
use super::carry::carry;
use super::openings::{after_delisting, openings};
use crate::CarryError;
use rialto_base::types::text::money_text;
use rialto_base::types::*;
use rialto_control::config::Config;
use rialto_exchange::act::{Deed, FirmName};
use rialto_exchange::closing::Closing;
use rialto_exchange::genesis::{
    CompanyId, Genesis, ListingRow, NameHistory, Register, RenamedFirm,
};
use rialto_exchange::identity::DayCode;
use std::collections::{BTreeMap, BTreeSet};

/// Names in one sentence at most.
const NAMED_MAX: usize = 10;

/// The day that has closed, and the one that begins.
#[derive(Clone, Copy)]
pub(crate) struct DayChange {
    pub closed: DayCode,
    pub next: DayCode,
}

/// The Genesis of a venue's first day. `fresh` makes a configuration's Genesis.
pub(crate) fn first_day(
    config: &Config,
    day: DayCode,
    fresh: impl Fn(&Config) -> Genesis,
) -> Genesis {
    let (genesis, mut known) = (fresh(config), Register::default());
    known.history.day = day;
    let register = next_register(known, &config.listing_rows(), config.register(), &genesis);
    completed(genesis, register, config)
}

/// The Genesis of the day after the one that has `left` this. `fresh` makes a configuration's Genesis. Err: all that
/// keeps the day from beginning. `notes` are complete then too. O(holdings + accounts log accounts).
pub(crate) fn next_day(
    config: &Config,
    mut left: Closing,
    days: DayChange,
    fresh: impl Fn(&Config) -> Genesis,
    notes: &mut ActNotes,
) -> Result<Genesis, CarryError> {
    continue_history(&mut left, days);
    let delists = left.next_names.values().any(|name| name.is_blank());
    let mut closing = left.into_next_day();
    let known = std::mem::take(&mut closing.register);
    let open = BTreeSet::from_iter(closing.accounts.iter().map(|account| account.name));
    let (named, rows) =
        (config.named_as(&known, |name| open.contains(&name)), config.listing_rows());
    let mut faults = rows_of_other_companies(&known.history, &rows, &named.register().renamed);
    let mut genesis = fresh(&named);
    let withheld = withhold(&known.history, (&rows, named.register()), &closing, &mut genesis);
    faults.extend(second_rows(&named, &closing, &genesis));
    let mut genesis = match carry(&named, &closing, genesis, notes) {
        Ok(genesis) if faults.is_empty() => genesis,
        Ok(_) => return Err(CarryError::NoPlace(faults)),
        Err(CarryError::NoPlace(more)) => {
            faults.extend(more);
            return Err(CarryError::NoPlace(faults));
        }
        Err(other) => return Err(other),
    };
    let renamed = renamed_firms(&known.history, &open, &genesis);
    let mut register = next_register(known, &rows, named.register(), &genesis);
    register.history.renamed_firms.extend(renamed);
    if delists {
        let rebased = after_delisting(&named, &openings(&genesis), &register.history);
        for (opening, account) in genesis.openings.iter_mut().zip(&genesis.accounts) {
            *opening = rebased[&account.name];
        }
    }
    notes.warnings.extend(withheld);
    notes.warnings.extend(rows_left_out(&rows, &register.renamed));
    notes.warnings.extend(changed_accounts(&register));
    notes.warnings.extend(renamed_today(&register.history).filter(|_| genesis.core_version > 5));
    notes.warnings.extend(holds_that_end(&register, &genesis));
    Ok(completed(genesis, register, config))
}

/// As [`next_day`], for the given-up `day` that begins again on its own date. `market` is the configuration with that day's market.
/// Splits, dividends, renames and delistings wait for its new end.
pub(crate) fn same_day(
    market: &Config,
    (day, mut left): (&Genesis, Closing),
    days: DayChange,
    fresh: impl Fn(&Config) -> Genesis,
    notes: &mut ActNotes,
) -> Result<Genesis, CarryError> {
    assert!(
        days.closed.date == days.next.date && days.closed <= days.next,
        "it is an incarnation of the same date"
    );
    put_off_actions(&mut left);
    continue_history(&mut left, days);
    let known = std::mem::take(&mut left.register);
    let mut genesis = carry(market, &left, fresh(market), notes)?;
    let mut named = known.clone();
    named.companies.clone_from(&day.register.companies);
    let register = next_register(known, &[], &named, &genesis);
    assert!(register.history.created(&genesis).next().is_none(), "it gives nobody cash or shares");
    if genesis.trading.auctions.is_some() {
        genesis.timetables = day.timetables.not_before(genesis.midnight);
    }
    Ok(completed(genesis, register, market))
}

/// `genesis`, which has all its firms and accounts, with their names and with the firms' rules of `config`.
fn completed(mut genesis: Genesis, mut register: Register, config: &Config) -> Genesis {
    if genesis.trading.auctions.is_none() {
        register.held.clear();
    }
    config.set_firm_rules(&mut genesis);
    Genesis { register, ..genesis }
}

/// Lets all that `left` has for the next date wait for the end of another incarnation. Splits and dividends are among its acts, and
/// renames and delistings get into its register. A second call changes nothing.
pub(super) fn put_off_actions(left: &mut Closing) {
    for (symbol, next_name) in std::mem::take(&mut left.next_names) {
        // A delisting pays its own price and the day's dividend as one action.
        let paid = left
            .actions
            .iter()
            .find(|action| action.symbol == symbol)
            .map_or(0, |action| action.per_share.0);
        let dividend = left.acts.iter().find_map(|act| match act.record.deed {
            Deed::Dividend { symbol: of, per_share } if of == symbol => Some(per_share.0),
            _ => None,
        });
        let payout = Price(paid.saturating_sub(dividend.unwrap_or(0)));
        left.register.waiting.insert(symbol, (next_name, payout));
    }
    (left.actions, left.adjustments) = (Vec::new(), Vec::new());
}

/// Makes the history in `left` that of the next day.
fn continue_history(left: &mut Closing, days: DayChange) {
    if left.register.history.since().is_none() {
        left.register.history = begin_history(left, days.closed);
    }
    left.register.history.day = days.next;
}

/// The history of a day before core version 5. Its closing file does not have the accounts' firms.
fn begin_history(left: &Closing, day: DayCode) -> NameHistory {
    let mut history = NameHistory::default();
    history.day = day;
    history.list_new(left.symbols.iter().map(|(symbol, _)| *symbol));
    let numbered = left.register.numbers.all().iter().map(|(name, _)| *name);
    for name in left.accounts.iter().map(|account| account.name).chain(numbered) {
        history.set_account(name, Alpha::BLANK, [Alpha::BLANK; 2]);
    }
    history
}

/// `named`, the configuration's register under the day's names, with the history of `known` continued to `genesis`.
fn next_register(
    known: Register,
    rows: &[ListingRow],
    named: &Register,
    genesis: &Genesis,
) -> Register {
    let Register { numbers, mut history, mut held, repriced, .. } = known;
    let symbols = BTreeSet::from_iter(genesis.symbols.iter().map(|spec| spec.symbol));
    let (listed, mut present) = (history.listed(), history.present_tickers());
    for (_, company) in listed.iter().filter(|(symbol, _)| !symbols.contains(symbol)) {
        history.set_ticker(*company, Symbol::BLANK);
    }
    // A name shows that the same company is back. A reference price does not.
    for row in rows.iter().filter(|row| !named.renamed.contains_key(&row.symbol)) {
        if let Some(&company) = history.rows.get(row)
            && named.companies.contains_key(&row.symbol)
            && !listed.contains_key(&row.symbol)
            && let Some(ticker) = present.get_mut(&company).filter(|ticker| ticker.is_blank())
        {
            *ticker = row.symbol;
            history.set_ticker(company, row.symbol);
        }
    }
    history.list_new(genesis.symbols.iter().map(|spec| spec.symbol));
    let listed = history.listed();
    for row in rows {
        match listed.get(named.renamed.get(&row.symbol).unwrap_or(&row.symbol)) {
            Some(company) => _ = history.rows.insert(*row, *company),
            None => _ = history.rows.entry(*row).or_insert(CompanyId::NONE),
        }
    }

    let mut firms = BTreeMap::from_iter(history.accounts.iter().map(|(name, of)| (*name, of.firm)));
    firms.extend(genesis.accounts.iter().map(|of| (of.name, genesis.firms[usize::from(of.firm)])));
    for (name, firm) in firms {
        history.set_account(name, firm, [numbers.shown(name), named.numbers.shown(name)]);
    }
    let mut register = named.clone();
    held.retain(|symbol| symbols.contains(symbol));
    (register.history, register.held, register.repriced) = (history, held, repriced);
    register
}

/// The firms whose names `genesis` no longer has. One is renamed if all its accounts go to a firm that had none, and gets no other
/// firm's. Otherwise it is removed: a move of accounts must not show their new firm the records of the old one.
/// `history` still has the firms of the day before, and `open` has the accounts of that day.
fn renamed_firms(
    history: &NameHistory,
    open: &BTreeSet<AccountName>,
    genesis: &Genesis,
) -> Vec<RenamedFirm> {
    let today = genesis.accounts.iter().map(|of| (of.name, genesis.firms[usize::from(of.firm)]));
    let today = BTreeMap::from_iter(today);
    let moves = open.iter().filter_map(|account| {
        Some((history.accounts.get(account)?.firm, today.get(account).copied()))
    });
    let moves = BTreeSet::from_iter(moves);
    let new_name = |old| {
        let &(_, new) = moves.iter().find(|(from, _)| *from == old)?;
        let mut others = moves.iter().filter(|&&other| other != (old, new));
        new.filter(|_| others.all(|&(from, to)| from != old && Some(from) != new && to != new))
    };
    // A firm may have closed its last account long before it goes.
    let earlier = history.accounts.values().map(|known| known.firm);
    let earlier = BTreeSet::from_iter(earlier.chain(history.former_names.iter().map(|of| of.firm)));
    let is_news = |old: &FirmName| {
        moves.iter().any(|(from, _)| from == old)
            || history.renamed_firms.iter().all(|it| it.old != *old)
    };
    let gone = earlier.into_iter().filter(|old| !old.is_blank() && !genesis.firms.contains(old));
    let renamed =
        |old| RenamedFirm { old, new: new_name(old).unwrap_or(Alpha::BLANK), from: history.day };
    gone.filter(is_news).map(renamed).collect()
}

/// A sentence for each row that seems to be of another company than the one that it would stand for.
fn rows_of_other_companies(
    history: &NameHistory,
    rows: &[ListingRow],
    renamed: &BTreeMap<Symbol, Symbol>,
) -> Vec<String> {
    let listed = history.listed();
    let fault = |row: &ListingRow| {
        let symbol = row.symbol;
        let for_a_new_one = format!(
            "To list a new company as {symbol}, leave the row out for one day, or use `rialto admin add symbol`"
        );
        match (renamed.get(&symbol), history.rows.get(row)) {
            (Some(_), None) if !history.has_row_of(symbol) => None,
            (Some(new), None) if new.is_blank() => Some(format!(
                "the act `delist` has removed {symbol}, but its row now has another name or reference. Remove the row. \
                 {for_a_new_one}"
            )),
            (Some(new), None) => Some(format!(
                "the act `rename` has made {symbol} {new}, but the row {symbol} now has another name or reference. If it is \
                 the same company, write {new} in that row. {for_a_new_one}"
            )),
            (None, Some(earlier)) => {
                let now = listed.get(&symbol).filter(|now| *now != earlier)?;
                // Such a row changes neither the name nor the price of the present company.
                if row.mark == 0
                    || history.rows.iter().any(|(own, of)| of == now && own.mark == row.mark)
                {
                    return None;
                }
                Some(format!(
                    "the row {symbol} is that of an earlier company with this ticker, but company {} has the ticker now. \
                     Is the table an older one? Give the row the name of the present company",
                    now.0
                ))
            }
            (Some(_), Some(_)) | (None, None) => None,
        }
    };
    rows.iter().filter_map(fault).collect()
}

/// A sentence for each new symbol that has holders in `genesis`, and the name of a company that `closing` lists. Its shares would
/// exist twice. That follows a `rename` that a restore has lost, if the table has both tickers.
fn second_rows(config: &Config, closing: &Closing, genesis: &Genesis) -> Vec<String> {
    let (listed, companies) = (closing.symbols(), &config.register().companies);
    let name_of = |symbol: &Symbol| Some(companies.get(symbol)?.to_uppercase());
    let tickers =
        BTreeMap::from_iter(listed.iter().filter_map(|symbol| Some((name_of(symbol)?, symbol))));
    let holdings = genesis.accounts.iter().flat_map(|account| &account.positions);
    let held = BTreeSet::from_iter(holdings.filter(|(_, shares)| *shares > 0).map(|(at, _)| *at));
    let fault = |locate: Locate| {
        let new = genesis.symbols[usize::from(locate.0) - 1].symbol;
        let old = tickers.get(&name_of(&new)?).filter(|_| !listed.contains(&new))?;
        Some(format!(
            "the new row {new} has the company name of {old}, which is listed, so the table would create that company's shares \
             again. To change the ticker, use `rialto admin rename {old} {new}`. For another class of shares, give the row a \
             name of its own"
        ))
    };
    held.into_iter().filter_map(fault).collect()
}

/// Takes the cash and shares out of `genesis` that its rows have given on an earlier day, and says so. What `closing` has
/// is left to [`carry`].
fn withhold(
    history: &NameHistory,
    (rows, named): (&[ListingRow], &Register),
    closing: &Closing,
    genesis: &mut Genesis,
) -> Vec<String> {
    let (listed, open) = (closing.symbols(), closing.accounts.iter().map(|account| account.name));
    let open = BTreeSet::from_iter(open);
    let is_back = |row: &&ListingRow| {
        history.rows.contains_key(row)
            && !named.renamed.contains_key(&row.symbol)
            && !listed.contains(&row.symbol)
    };
    let symbols_back = BTreeSet::from_iter(rows.iter().filter(is_back).map(|row| row.symbol));
    let former = BTreeSet::from_iter(history.former_names.iter().map(|of| (of.number, of.firm)));
    let mut accounts_back = Vec::new();
    for account in &mut genesis.accounts {
        let (number, firm) =
            (named.numbers.shown(account.name), genesis.firms[usize::from(account.firm)]);
        if !history.accounts.contains_key(&account.name) && !former.contains(&(number, firm)) {
            continue;
        }
        let symbol = |locate: Locate| genesis.symbols[usize::from(locate.0) - 1].symbol;
        account.positions.retain(|(locate, _)| !symbols_back.contains(&symbol(*locate)));
        if !open.contains(&account.name) {
            account.cash = Notional(0);
            account.positions.retain(|(locate, _)| !listed.contains(&symbol(*locate)));
            accounts_back.push(number);
        }
    }
    let accounts = some_of(accounts_back).map(|names| {
        format!(
            "these accounts have existed before, so they open without the table's cash and shares: {names}. Is the table an \
             older one? If not, use `rialto admin deposit`"
        )
    });
    let symbols = some_of(symbols_back).map(|names| {
        format!(
            "these symbols were listed before with the same row, so earlier accounts do not get the table's shares of them: \
             {names}. Is the table an older one? A new company needs its own name in the row"
        )
    });
    accounts.into_iter().chain(symbols).collect()
}

/// A sentence if rows list nothing: their company is delisted, or has another row.
fn rows_left_out(rows: &[ListingRow], renamed: &BTreeMap<Symbol, Symbol>) -> Option<String> {
    let own = rows.iter().map(|row| row.symbol).filter(|symbol| !renamed.contains_key(symbol));
    let own = BTreeSet::from_iter(own);
    let left_out = renamed.iter().filter_map(|(old, new)| match new.is_blank() {
        true => Some(format!("{old} (delisted)")),
        false => own.contains(new).then(|| format!("{old} (now {new})")),
    });
    some_of(left_out).map(|all| {
        format!("the rows of these former tickers list nothing, and can be removed: {all}")
    })
}

/// A sentence if symbols are held, and the day has no auctions to hold them for.
fn holds_that_end(register: &Register, genesis: &Genesis) -> Option<String> {
    let held = some_of(&register.held).filter(|_| genesis.trading.auctions.is_none())?;
    Some(format!(
        "without the table [auctions], these held symbols trade again: {held}. To prevent that, use `rialto admin halt`"
    ))
}

/// A sentence if open accounts get another number or firm today.
fn changed_accounts(register: &Register) -> Option<String> {
    let history = &register.history;
    let changed = history.former_names.iter().filter(|former| former.until == history.day);
    let changed = changed.filter_map(|former| {
        let firm = history.accounts.get(&former.account)?.firm;
        let number = register
            .numbers
            .number(former.account)
            .or_else(|| (firm != former.firm).then(|| register.numbers.shown(former.account)))?;
        Some(format!("{} of {} becomes {number} of {firm}", former.number, former.firm))
    });
    some_of(changed)
        .map(|all| format!("accounts get another number or firm, with all that they hold: {all}"))
}

/// A sentence if firms get another name today.
fn renamed_today(history: &NameHistory) -> Option<String> {
    let today =
        history.renamed_firms.iter().filter(|it| it.from == history.day && !it.new.is_blank());
    some_of(today.map(|renamed| format!("{} becomes {}", renamed.old, renamed.new))).map(|all| {
        format!("firms get another name, and their API keys still read the earlier days: {all}")
    })
}

/// What a configuration creates, in words.
pub(crate) struct CreatedText {
    /// Such as `10.0000 in cash, and 5 shares (ALPH 5)`.
    pub amounts: String,
    /// Who gets them. The log of a normal day names no account.
    accounts: String,
}

impl CreatedText {
    /// Amounts and accounts.
    pub fn whole(self) -> String {
        format!("{}, for {}", self.amounts, self.accounts)
    }
}

/// What the configuration has created in `genesis`; `None` if nothing. O(holdings).
pub(crate) fn created_text(genesis: &Genesis) -> Option<CreatedText> {
    let register = &genesis.register;
    let (mut cash, mut shares, mut accounts) = (0, BTreeMap::<Symbol, u64>::new(), BTreeSet::new());
    for created in register.history.created(genesis) {
        *created.symbol.map_or(&mut cash, |symbol| shares.entry(symbol).or_default()) +=
            created.amount;
        accounts.insert(created.account);
    }
    let name =
        |slot: AccountSlot| register.numbers.shown(genesis.accounts[usize::from(slot.0)].name);
    let accounts = some_of(accounts.into_iter().map(name))?;
    let all: u128 = shares.values().map(|count| u128::from(*count)).sum();
    let each = some_of(shares.iter().map(|(symbol, count)| format!("{symbol} {count}")));
    let each = each.map_or(String::new(), |each| format!(" ({each})"));
    let amounts = format!("{} in cash, and {all} shares{each}", money_text(cash));
    Some(CreatedText { amounts, accounts })
}

/// The first few, and how many others there are; `None` without any.
fn some_of(all: impl IntoIterator<Item = impl ToString>) -> Option<String> {
    let mut all = all.into_iter();
    let mut first = Vec::from_iter(all.by_ref().take(NAMED_MAX).map(|one| one.to_string()));
    first.extend(Some(all.count()).filter(|more| *more > 0).map(|more| format!("and {more} more")));
    (!first.is_empty()).then(|| first.join(", "))
}
