//! A configuration under the names that earlier days have given: its accounts' letters, and renamed or delisted symbols.
//!
//! Consumes a [`Config`] and a day's [`Register`]; produces the configuration that the day goes by. Must not know balances.

use super::Config;
use rialto_base::types::*;
use rialto_exchange::genesis::Register;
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
        if letters.is_empty() && has_all && known.renamed.is_empty() {
            return Cow::Borrowed(self);
        }
        let mut config = self.clone();
        let account_of = |name| *letters.get(&name).unwrap_or(&name);
        config.accounts.iter_mut().for_each(|account| account.name = account_of(account.name));
        let symbols = config.rename_symbols(&known.renamed);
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
        register.renamed = known.renamed.clone();
        // An act ends when the file no longer has the old name.
        register.renamed.retain(|old, _| symbols.contains_key(old));
        Cow::Owned(config)
    }

    /// The letters that were made here, and what takes their place.
    fn other_letters(
        &self,
        known: &Register,
        has_name: impl Fn(AccountName) -> bool,
    ) -> BTreeMap<AccountName, AccountName> {
        let is_held = |name| known.numbers.number(name).is_some() || has_name(name);
        let mut used = BTreeSet::from_iter(
            self.accounts.iter().map(|account| account.name).chain(self.firms.iter().copied()),
        );
        let other = |&made: &AccountName| {
            let number = self.register().numbers.number(made)?;
            let name = match known.numbers.name(number) {
                None if is_held(made) => {
                    AccountNumbers::free_name(number, |name| is_held(name) || used.contains(&name))?
                }
                name => name?,
            };
            used.insert(name);
            (name != made).then_some((made, name))
        };
        self.names.made.iter().filter_map(other).collect()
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
