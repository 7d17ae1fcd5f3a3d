//! A configuration under the names that earlier days have given: its accounts' letters, and renamed or delisted symbols.
//!
//! Consumes a [`Config`] and a day's [`Register`]; produces the configuration that the day goes by. Must not know balances.

use super::Config;
use rialto_base::types::*;
use rialto_exchange::genesis::{ListingRow, Register};
use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

/// The names that the file gives to accounts and companies, beside those that orders carry.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct Names {
    pub register: Register,
    /// The accounts whose letters the file does not give.
    pub made: BTreeSet<AccountName>,
}

impl Config {
    /// Account numbers and companies. The letters that were made for a number are those of a first day:
    /// [`Config::named_as`] gives those that count later.
    pub fn register(&self) -> &Register {
        &self.names.register
    }

    /// This configuration with the letters and symbols of `known`. `has_name` says whether that day has an account of
    /// this name. A new account gets letters that no account has had. Copies the configuration unless nothing differs.
    pub fn named_as(
        &self,
        known: &Register,
        has_name: impl Fn(AccountName) -> bool,
    ) -> Cow<'_, Config> {
        let letters = self.other_letters(known, has_name);
        let own = &self.register().numbers;
        let has_all = known.numbers.all().iter().all(|&(name, _)| own.number(name).is_some());
        let renamed = self.renamed_rows(known);
        if letters.is_empty() && has_all && renamed.is_empty() {
            return Cow::Borrowed(self);
        }
        let mut config = self.clone();
        let account_of = |name| *letters.get(&name).unwrap_or(&name);
        config.accounts.iter_mut().for_each(|account| account.name = account_of(account.name));
        let symbols = config.rename_symbols(&renamed);
        let symbol_of =
            |symbol| symbols.get(&symbol).copied().or(Some(symbol)).filter(|new| !new.is_blank());
        config.standing.retain_mut(|deed| deed.rename(symbol_of, account_of));

        let own = AccountNumbers::from_iter(
            own.all().iter().map(|&(name, number)| (account_of(name), number)),
        );
        let others = known
            .numbers
            .all()
            .iter()
            .filter(|(name, of)| own.number(*name).is_none() && own.name(*of).is_none());
        let names = &mut config.names;
        names.made = names.made.iter().copied().map(account_of).collect();
        let register = &mut names.register;
        register.numbers = own.all().iter().chain(others).copied().collect();
        register.companies = register
            .companies
            .iter()
            .filter_map(|(of, text)| Some((symbol_of(*of)?, text.clone())))
            .collect();
        register.renamed = renamed;
        // An act ends when the file no longer has the old name.
        register.renamed.retain(|old, _| symbols.contains_key(old));
        Cow::Owned(config)
    }

    /// The rows of its symbols, by locate, as later days recognise them. O(symbols log symbols).
    pub fn listing_rows(&self) -> Vec<ListingRow> {
        let references = BTreeMap::from_iter(self.bands.iter().map(|of| (of.locate, of.reference)));
        let rows = self.symbols.iter().zip((1..).map(Locate)).map(|(spec, locate)| {
            let mark = match self.register().companies.get(&spec.symbol) {
                Some(company) => crc32c::crc32c(company.to_uppercase().as_bytes()),
                None => references.get(&locate).map_or(0, |reference| reference.0),
            };
            ListingRow { symbol: spec.symbol, mark }
        });
        rows.collect()
    }

    /// The letters that were made here, and what takes their place. A row means the first of these:
    ///
    /// 1. the account of its firm that has its number;
    /// 2. the account that had its number and firm earlier, unless another row means that one;
    /// 3. the open account of another firm that has its number: it moves;
    /// 4. a new account.
    fn other_letters(
        &self,
        known: &Register,
        has_name: impl Fn(AccountName) -> bool,
    ) -> BTreeMap<AccountName, AccountName> {
        let history = &known.history;
        let (made, given): (Vec<_>, Vec<_>) =
            self.accounts.iter().partition(|account| self.names.made.contains(&account.name));
        let mut meant = BTreeSet::from_iter(given.iter().map(|account| account.name));
        let (mut letters, mut rest) = (BTreeMap::new(), BTreeMap::new());
        for account in made {
            let Some(number) = self.register().numbers.number(account.name) else { continue };
            let firm = self.firms[usize::from(account.firm)];
            let is_of_firm = |name: &AccountName| {
                history.accounts.get(name).is_none_or(|of| of.firm.is_blank() || of.firm == firm)
            };
            match known.numbers.name(number).filter(is_of_firm) {
                Some(name) => _ = letters.insert(account.name, name),
                None => _ = rest.insert(account.name, (number, firm)),
            }
        }
        meant.extend(letters.values());
        let former = history.former_names.iter().map(|of| ((of.number, of.firm), of.account));
        let former = BTreeMap::from_iter(former);
        let is_held = |name| {
            known.numbers.number(name).is_some()
                || history.accounts.contains_key(&name)
                || has_name(name)
        };
        let mut used = BTreeSet::from_iter(
            self.accounts.iter().map(|account| account.name).chain(self.firms.iter().copied()),
        );
        for (made, (number, firm)) in rest {
            let open = known.numbers.name(number).filter(|name| has_name(*name));
            let mut earlier = former.get(&(number, firm)).copied().into_iter().chain(open);
            let name = earlier.find(|name| meant.insert(*name)).or_else(|| match is_held(made) {
                true => AccountNumbers::free_name(number, |it| is_held(it) || used.contains(&it)),
                false => Some(made),
            });
            used.extend(name);
            letters.extend(name.map(|name| (made, name)));
        }
        letters.retain(|made, name| made != name);
        letters
    }

    /// [`Register::renamed`] for the rows of this file. A row that an earlier day has used means the same company again, also if
    /// the file did not have it meanwhile.
    fn renamed_rows(&self, known: &Register) -> BTreeMap<Symbol, Symbol> {
        let (history, mut renamed) = (&known.history, known.renamed.clone());
        let (present, listed) = (history.present_tickers(), history.listed());
        let rows = self.listing_rows();
        let written = BTreeSet::from_iter(rows.iter().map(|row| row.symbol));
        for row in rows {
            let has_name = self.register().companies.contains_key(&row.symbol);
            let is_spare = |new: &Symbol| new.is_blank() || written.contains(new);
            match history.rows.get(&row).map(|company| present.get(company)) {
                Some(Some(&now)) if now == row.symbol => _ = renamed.remove(&now),
                // Beside the company's present row, only the name shows that this is not a new company.
                Some(Some(now)) if !now.is_blank() && (has_name || !written.contains(now)) => {
                    renamed.insert(row.symbol, *now);
                }
                // An act has given the ticker to a new company, and the row was changed for it.
                None if history.has_row_of(row.symbol)
                    && listed.contains_key(&row.symbol)
                    && renamed.get(&row.symbol).is_some_and(is_spare) =>
                {
                    renamed.remove(&row.symbol);
                }
                _ => {}
            }
        }
        renamed
    }

    /// Renames and removes symbols. Returns the new name of each that `renamed` has; blank if it is removed. That is also so
    /// if the file has the new name itself.
    fn rename_symbols(&mut self, renamed: &BTreeMap<Symbol, Symbol>) -> BTreeMap<Symbol, Symbol> {
        let names = self.symbols.iter().map(|spec| spec.symbol);
        // An old name may have gone to another symbol. It means that one once no other row of the file stands for it.
        let mut current = BTreeSet::from_iter(renamed.values());
        names.clone().filter_map(|name| renamed.get(&name)).for_each(|new| _ = current.remove(new));
        let mut renamed = renamed.clone();
        current.into_iter().for_each(|name| _ = renamed.remove(name));
        let mut taken = BTreeSet::from_iter(names.filter(|name| !renamed.contains_key(name)));
        let (mut changed, mut locates, mut count) = (BTreeMap::new(), Vec::new(), 0);
        self.symbols.retain_mut(|spec| {
            if let Some(&new) = renamed.get(&spec.symbol) {
                let new = if taken.insert(new) { new } else { Symbol::BLANK };
                changed.insert(std::mem::replace(&mut spec.symbol, new), new);
            }
            let stays = !spec.symbol.is_blank();
            count += u16::from(stays);
            locates.push(stays.then_some(Locate(count)));
            stays
        });
        let follow = |locate: &mut Locate| {
            locates[usize::from(locate.0) - 1].map(|new| *locate = new).is_some()
        };
        self.tick_ranges.retain_mut(|range| follow(&mut range.locate));
        self.bands.retain_mut(|band| follow(&mut band.locate));
        self.auction_times.retain_mut(|times| follow(&mut times.locate));
        self.accounts
            .iter_mut()
            .for_each(|account| account.positions.retain_mut(|held| follow(&mut held.0)));
        let rules = &mut self.trading.rules;
        let weights = rules.breakers.iter_mut().map(|breakers| &mut breakers.weights);
        weights
            .chain([&mut rules.pauses.symbols])
            .for_each(|list| list.retain_mut(|one| follow(&mut one.0)));
        changed
    }
}
