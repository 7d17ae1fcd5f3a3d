//! The part of Genesis that says which company or account a name has meant, on each day. Layout: `acts.md`, The history of names.
//!
//! A company and an account each have a lasting id. An account's id is its letters. Tickers and account numbers are names for a
//! time. `apply` does not read this part. Must not know a configuration: `rialto_node::day` continues it from day to day.

use super::codec::Reader;
use super::{Genesis, GenesisError};
use crate::act::deeds::FirmName;
use crate::identity::DayCode;
use bytes::BufMut;
use rialto_base::types::*;
use std::collections::{BTreeMap, BTreeSet};

/// The first byte of the history. The link to the day before, which follows it, begins with a digit or a blank.
const MARK: u8 = 0xFE;
/// The first byte of [`NameHistory::renamed_firms`], which follows the rest of the history unless it is empty.
const FIRMS_MARK: u8 = 0xF6;

/// A company's lasting id. Ids count from 1, and none is given out again.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct CompanyId(pub u32);

impl CompanyId {
    /// Of a company that was delisted before ids existed.
    pub const NONE: CompanyId = CompanyId(0);
}

/// From the day `from` on, a company has this ticker.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Ticker {
    /// The company.
    pub company: CompanyId,
    /// Blank = it is not listed.
    pub symbol: Symbol,
    /// The first day.
    pub from: DayCode,
}

/// An account that exists, or has existed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct KnownAccount {
    /// Its last firm. Blank = not known: it was removed before the history began.
    pub firm: FirmName,
    /// Its first day. For an older account, the first day of the history.
    pub opened: DayCode,
}

/// The number and the firm that an account had before one of the two changed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct FormerName {
    /// Its letters.
    pub account: AccountName,
    /// As [`AccountNumbers::shown`] gave it.
    pub number: AccountNumber,
    /// Its firm.
    pub firm: FirmName,
    /// The first day with the new ones.
    pub until: DayCode,
}

/// A firm that the configuration has given another name, or has removed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct RenamedFirm {
    /// Its name until then.
    pub old: FirmName,
    /// Its name since. Blank = it was removed.
    pub new: FirmName,
    /// The first day with the new name.
    pub from: DayCode,
}

/// A row of the configuration's symbols, as later days recognise it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct ListingRow {
    /// The ticker as the file has it.
    pub symbol: Symbol,
    /// CRC-32C of the company's name. For a row without a name, its reference price; 0 without either.
    pub mark: u32,
}

/// Cash or shares that the configuration has given to an account when the day began.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Created {
    /// The account.
    pub account: AccountSlot,
    /// `None` = cash.
    pub symbol: Option<Symbol>,
    /// Shares, or cash in 1/10,000. Above 0.
    pub amount: u64,
}

/// All companies and accounts that the venue has had, with their names. Empty before core version 5.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct NameHistory {
    /// The newest day that it describes.
    pub day: DayCode,
    /// Oldest first.
    pub tickers: Vec<Ticker>,
    /// By letters.
    pub accounts: BTreeMap<AccountName, KnownAccount>,
    /// Oldest first.
    pub former_names: Vec<FormerName>,
    /// Each row that a day has used, and the company that it stood for last.
    pub rows: BTreeMap<ListingRow, CompanyId>,
    /// Oldest first. Empty before core version 6.
    pub renamed_firms: Vec<RenamedFirm>,
}

impl NameHistory {
    /// The first day that it describes; `None` if it is empty.
    pub fn since(&self) -> Option<DayCode> {
        self.tickers.first().map(|ticker| ticker.from)
    }

    /// The present ticker of each company; blank if it is not listed. O(tickers log companies).
    pub fn present_tickers(&self) -> BTreeMap<CompanyId, Symbol> {
        let mut present = BTreeMap::new();
        present.extend(self.tickers.iter().map(|ticker| (ticker.company, ticker.symbol)));
        present
    }

    /// The companies that are listed, by their present tickers. O(tickers log companies).
    pub fn listed(&self) -> BTreeMap<Symbol, CompanyId> {
        let listed = self.present_tickers().into_iter().filter(|(_, symbol)| !symbol.is_blank());
        listed.map(|(company, symbol)| (symbol, company)).collect()
    }

    /// Gives a company this ticker from [`NameHistory::day`] on; blank ends its listing.
    pub fn set_ticker(&mut self, company: CompanyId, symbol: Symbol) {
        self.tickers.push(Ticker { company, symbol, from: self.day });
    }

    /// Lists a new company under each of `symbols` that no company has now. Ids follow their order.
    pub fn list_new(&mut self, symbols: impl IntoIterator<Item = Symbol>) {
        let listed = self.listed();
        let last = self.tickers.iter().map(|ticker| ticker.company.0).max().unwrap_or(0);
        let new = symbols.into_iter().filter(|symbol| !listed.contains_key(symbol));
        new.zip(last + 1..).for_each(|(symbol, id)| self.set_ticker(CompanyId(id), symbol));
    }

    /// Notes that `account` belongs to `firm` now. `before` and `now`: what it was called so far, and what it is called now.
    pub fn set_account(
        &mut self,
        account: AccountName,
        firm: FirmName,
        [before, now]: [AccountNumber; 2],
    ) {
        let Some(known) = self.accounts.get_mut(&account) else {
            self.accounts.insert(account, KnownAccount { firm, opened: self.day });
            return;
        };
        let former = if known.firm.is_blank() { firm } else { known.firm };
        known.firm = firm;
        if before != now || former != firm {
            let until = self.day;
            self.former_names.push(FormerName { account, number: before, firm: former, until });
        }
    }

    /// What the firm that is called `firm` now was called on `day`. `None` = the records of that day have the name for another
    /// firm, which was renamed or removed. They also have it on that firm's first day without it. O(renamed firms).
    pub fn firm_on(&self, firm: FirmName, day: DayCode) -> Option<FirmName> {
        let mut later = self.renamed_firms.iter().rev().take_while(|renamed| renamed.from >= day);
        later.try_fold(firm, |name, renamed| match name {
            _ if name == renamed.new && renamed.from > day => Some(renamed.old),
            _ if name == renamed.old => None,
            _ => Some(name),
        })
    }

    /// True if a day has used a row with this ticker.
    pub fn has_row_of(&self, symbol: Symbol) -> bool {
        let first = self.rows.range(ListingRow { symbol, mark: 0 }..).next();
        first.is_some_and(|(row, _)| row.symbol == symbol)
    }

    /// The companies that have another ticker than on the day before: each with the old and the new one. O(tickers log companies).
    pub fn renamed_today(&self) -> Vec<(CompanyId, [Symbol; 2])> {
        let mut before = BTreeMap::new();
        let changes = self.tickers.iter().filter_map(|ticker| {
            let old = before.insert(ticker.company, ticker.symbol)?;
            let is_rename = ticker.from == self.day && !old.is_blank() && !ticker.symbol.is_blank();
            is_rename.then_some((ticker.company, [old, ticker.symbol]))
        });
        changes.collect()
    }

    /// What the configuration has created in `genesis`, the Genesis that has this history: all that a new account holds, and
    /// all shares of a new company. By account. O(holdings).
    pub fn created<'a>(&'a self, genesis: &'a Genesis) -> impl Iterator<Item = Created> + 'a {
        let mut seen = BTreeSet::new();
        let first_tickers = self.tickers.iter().filter(|ticker| seen.insert(ticker.company));
        let new = first_tickers.filter(|ticker| ticker.from == self.day);
        let new = BTreeSet::from_iter(new.map(|ticker| ticker.symbol));
        let is_new = Vec::from_iter(genesis.symbols.iter().map(|spec| new.contains(&spec.symbol)));
        genesis.accounts.iter().zip((0..).map(AccountSlot)).flat_map(move |(spec, account)| {
            let opens = self.accounts.get(&spec.name).is_some_and(|known| known.opened == self.day);
            let cash = opens.then_some(Created { account, symbol: None, amount: spec.cash.0 });
            let shares = spec.positions.iter().filter_map(|&(locate, amount)| {
                let at = usize::from(locate.0) - 1;
                let symbol = Some(genesis.symbols[at].symbol);
                (opens || is_new[at]).then_some(Created { account, symbol, amount })
            });
            Vec::from_iter(cash.into_iter().chain(shares).filter(|created| created.amount > 0))
        })
    }

    /// An empty one is left out.
    pub(super) fn encode(&self, w: &mut Vec<u8>) {
        fn put_day(w: &mut Vec<u8>, day: DayCode) {
            w.put_u32_le(day.date);
            w.put_u8(day.incarnation);
        }
        if *self == NameHistory::default() {
            return;
        }
        w.put_u8(MARK);
        put_day(w, self.day);
        w.put_u32_le(self.tickers.len() as u32);
        for ticker in &self.tickers {
            w.put_u32_le(ticker.company.0);
            w.put_slice(&ticker.symbol.0);
            put_day(w, ticker.from);
        }
        w.put_u32_le(self.accounts.len() as u32);
        for (name, known) in &self.accounts {
            w.extend(name.0.iter().chain(&known.firm.0));
            put_day(w, known.opened);
        }
        w.put_u32_le(self.former_names.len() as u32);
        for former in &self.former_names {
            w.extend(former.account.0.iter().chain(&former.number.0).chain(&former.firm.0));
            put_day(w, former.until);
        }
        w.put_u32_le(self.rows.len() as u32);
        for (row, company) in &self.rows {
            w.put_slice(&row.symbol.0);
            w.put_u32_le(row.mark);
            w.put_u32_le(company.0);
        }
        if !self.renamed_firms.is_empty() {
            w.put_u8(FIRMS_MARK);
            w.put_u32_le(self.renamed_firms.len() as u32);
            for renamed in &self.renamed_firms {
                w.extend(renamed.old.0.iter().chain(&renamed.new.0));
                put_day(w, renamed.from);
            }
        }
    }

    pub(super) fn decode(r: &mut Reader<'_>) -> Result<NameHistory, GenesisError> {
        fn day(r: &mut Reader<'_>) -> Result<DayCode, GenesisError> {
            Ok(DayCode { date: r.u32()?, incarnation: r.field()? })
        }
        if !r.take_mark(MARK) {
            return Ok(NameHistory::default());
        }
        let mut history = NameHistory { day: day(r)?, ..NameHistory::default() };
        for _ in 0..r.u32()? {
            let company = CompanyId(r.u32()?);
            history.tickers.push(Ticker { company, symbol: r.field()?, from: day(r)? });
        }
        for _ in 0..r.u32()? {
            let name = r.field()?;
            history.accounts.insert(name, KnownAccount { firm: r.field()?, opened: day(r)? });
        }
        for _ in 0..r.u32()? {
            let (account, number, firm) = (r.field()?, r.field()?, r.field()?);
            history.former_names.push(FormerName { account, number, firm, until: day(r)? });
        }
        for _ in 0..r.u32()? {
            let row = ListingRow { symbol: r.field()?, mark: r.u32()? };
            history.rows.insert(row, CompanyId(r.u32()?));
        }
        if r.take_mark(FIRMS_MARK) {
            for _ in 0..r.u32()? {
                let (old, new) = (r.field()?, r.field()?);
                history.renamed_firms.push(RenamedFirm { old, new, from: day(r)? });
            }
        }
        Ok(history)
    }
}
