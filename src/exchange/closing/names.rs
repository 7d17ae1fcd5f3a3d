//! The names that a day leaves to the next one: account numbers, and the symbols that acts have renamed, delisted or held.
//!
//! Consumes the exchange at its close; produces its register, and the balances under the next day's names. Must not know the next
//! configuration.

use super::{Closing, CorporateAction, orders};
use crate::Exchange;
use crate::genesis::Register;
use crate::roster::Roster;
use rialto_base::types::*;
use std::collections::BTreeMap;

/// [`Closing::register`].
pub(super) fn register(exchange: &Exchange) -> Register {
    let (of_genesis, roster) = (&exchange.genesis().register, exchange.roster());
    let held = roster.symbols.iter().filter(|it| it.held && exchange.rules().holds_last());
    let repriced = orders::passes_repriced_on(exchange).then(|| orders::repriced(exchange));
    Register {
        numbers: roster.numbers.clone(),
        renamed: of_genesis.renamed.clone(),
        history: of_genesis.history.at_close(roster),
        held: held.map(|listing| listing.spec.symbol).collect(),
        repriced: repriced.unwrap_or_default(),
        ..Register::default()
    }
}

/// [`Closing::next_names`]. A symbol whose delisting is not among the `actions` that are done stays listed.
pub(super) fn next_names(roster: &Roster, actions: &[CorporateAction]) -> BTreeMap<Symbol, Symbol> {
    let is_paid = |symbol| actions.iter().any(|one| one.symbol == symbol && one.done);
    let names = roster.symbols.iter().map(|listing| (listing.spec.symbol, listing.next_name));
    names.filter(|&(old, new)| old != new && (!new.is_blank() || is_paid(old))).collect()
}

impl Closing {
    /// Balances and register under the next day's names. The holders of a delisted symbol have its cash and none of its
    /// shares. Orders in a renamed or repriced symbol are void. The history has the new tickers from its `day` on. O(accounts x symbols).
    pub fn into_next_day(mut self) -> Closing {
        let next_names = std::mem::take(&mut self.next_names);
        let repriced = std::mem::take(&mut self.register.repriced);
        self.orders.iter_mut().for_each(|open| open.void |= repriced.contains(&open.order.symbol));
        if next_names.is_empty() {
            return self;
        }
        let next = |symbol| {
            Some(*next_names.get(&symbol).unwrap_or(&symbol)).filter(|new| !new.is_blank())
        };
        let rename = |symbol: &mut Symbol| next(*symbol).map(|new| *symbol = new).is_some();
        let mut paid = BTreeMap::<AccountName, u64>::new();
        self.adjustments.retain_mut(|one| {
            let stays = rename(&mut one.symbol);
            *paid.entry(one.account).or_default() += if stays { 0 } else { one.cash() };
            stays
        });
        for account in &mut self.accounts {
            account.cash.0 += paid.get(&account.name).unwrap_or(&0);
            account.shares =
                account.shares.iter().filter_map(|(of, n)| Some((next(*of)?, *n))).collect();
        }
        self.references =
            self.references.iter().filter_map(|(of, n)| Some((next(*of)?, *n))).collect();
        self.weights = self.weights.iter().filter_map(|(of, n)| Some((next(*of)?, *n))).collect();
        self.symbols.retain_mut(|(symbol, _)| rename(symbol));
        self.actions.retain_mut(|action| rename(&mut action.symbol));
        self.acts.retain_mut(|act| act.record.deed.rename(next, |account| account));
        for open in &mut self.orders {
            open.void |= next_names.contains_key(&open.order.symbol);
            rename(&mut open.order.symbol);
        }
        let register = &mut self.register;
        register.held = register.held.iter().copied().filter_map(next).collect();
        let listed = register.history.listed();
        for (old, new) in &next_names {
            listed.get(old).into_iter().for_each(|id| register.history.set_ticker(*id, *new));
        }
        register.renamed.values_mut().for_each(|name| *name = next(*name).unwrap_or_default());
        next_names.iter().for_each(|(old, new)| _ = register.renamed.entry(*old).or_insert(*new));
        register.renamed.retain(|old, new| old != new);
        self
    }
}
