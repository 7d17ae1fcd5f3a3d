//! The whole closing file: the balances, and the names for which the released [`Closing`] has no field.
//!
//! Consumes the exchange at its close; produces the lines `number`, `renamed`, `next`, `held` and `repriced`, those of the history, and the balances
//! under the next day's names. Must not know the next configuration.

use super::{Closing, ClosingError, history, orders};
use crate::Exchange;
use crate::day::genesis::Register;
use rialto_base::types::*;
use std::collections::{BTreeMap, BTreeSet};

/// All that a day leaves to the next one.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Handover {
    /// Under the names of the day itself.
    pub closing: Closing,
    /// The day's register with what acts have added, and without the companies' names.
    pub register: Register,
    /// The symbols that have another name on the next day; blank = delisted.
    pub next_names: BTreeMap<Symbol, Symbol>,
}

impl std::ops::Deref for Handover {
    type Target = Closing;

    fn deref(&self) -> &Closing {
        &self.closing
    }
}

impl Handover {
    /// As [`Closing::of`].
    pub fn of(exchange: &Exchange, command: Seq) -> Handover {
        let (closing, roster) = (Closing::of(exchange, command), exchange.roster());
        let Register { renamed, history, .. } = &**exchange.stored_genesis().register();
        let (renamed, history) = (renamed.clone(), history.at_close(roster));
        let is_paid = |symbol| closing.actions.iter().any(|one| one.symbol == symbol && one.done);
        let names = roster.symbols.iter().map(|listing| (listing.spec.symbol, listing.next_name));
        let next_names =
            names.filter(|&(old, new)| old != new && (!new.is_blank() || is_paid(old)));
        let held = roster.symbols.iter().filter(|it| it.held && exchange.rules().holds_last());
        let repriced = orders::passes_repriced_on(exchange).then(|| orders::repriced(exchange));
        Handover {
            register: Register {
                numbers: roster.numbers.clone(),
                renamed,
                history,
                held: held.map(|listing| listing.spec.symbol).collect(),
                repriced: repriced.unwrap_or_default(),
                ..Register::default()
            },
            next_names: next_names.collect(),
            closing,
        }
    }

    /// The bytes of the file.
    pub fn encode(&self) -> Vec<u8> {
        let numbers = self.register.numbers.all().iter();
        let mut lines =
            String::from_iter(numbers.map(|(name, of)| format!("number\t{name}\t{of}\n")));
        for (kind, names) in [("renamed", &self.register.renamed), ("next", &self.next_names)] {
            lines.extend(names.iter().map(|(old, new)| format!("{kind}\t{old}\t{new}\n")));
        }
        let Register { held, repriced, .. } = &self.register;
        for (kind, symbols) in [("held", held), ("repriced", repriced)] {
            lines.extend(symbols.iter().map(|symbol| format!("{kind}\t{symbol}\n")));
        }
        self.closing.encode_with(&(lines + &history::lines(&self.register.history)))
    }

    /// Reads the file. Errors as those of [`Closing::decode`].
    pub fn decode(bytes: &[u8]) -> Result<Handover, ClosingError> {
        let closing = Closing::decode(bytes)?;
        let text = String::from_utf8_lossy(bytes);
        let (numbers, renamed) = (pairs(&text, "number\t")?, pairs(&text, "renamed\t")?);
        let history = history::read(&text)?;
        let (held, repriced) = (symbols(&text, "held\t")?, symbols(&text, "repriced\t")?);
        let register =
            Register { numbers, renamed, history, held, repriced, ..Register::default() };
        Ok(Handover { closing, register, next_names: pairs(&text, "next\t")? })
    }

    /// Balances and register under the next day's names. The holders of a delisted symbol have its cash and none of its
    /// shares. Orders in a renamed or repriced symbol are void. The history has the new tickers from its `day` on. O(accounts x symbols).
    pub fn into_next_day(self) -> (Closing, Register) {
        let Handover { mut closing, mut register, next_names } = self;
        let repriced = std::mem::take(&mut register.repriced);
        closing
            .orders
            .iter_mut()
            .for_each(|open| open.void |= repriced.contains(&open.order.symbol));
        if next_names.is_empty() {
            return (closing, register);
        }
        let next = |symbol| {
            Some(*next_names.get(&symbol).unwrap_or(&symbol)).filter(|new| !new.is_blank())
        };
        let rename = |symbol: &mut Symbol| next(*symbol).map(|new| *symbol = new).is_some();
        let mut paid = BTreeMap::<AccountName, u64>::new();
        closing.adjustments.retain_mut(|one| {
            let stays = rename(&mut one.symbol);
            *paid.entry(one.account).or_default() += if stays { 0 } else { one.cash() };
            stays
        });
        for account in &mut closing.accounts {
            account.cash.0 += paid.get(&account.name).unwrap_or(&0);
            account.shares =
                account.shares.iter().filter_map(|(of, n)| Some((next(*of)?, *n))).collect();
        }
        closing.references =
            closing.references.iter().filter_map(|(of, n)| Some((next(*of)?, *n))).collect();
        closing.weights =
            closing.weights.iter().filter_map(|(of, n)| Some((next(*of)?, *n))).collect();
        closing.symbols.retain_mut(|(symbol, _)| rename(symbol));
        closing.actions.retain_mut(|action| rename(&mut action.symbol));
        closing.acts.retain_mut(|act| act.record.deed.rename(next, |account| account));
        for open in &mut closing.orders {
            open.void |= next_names.contains_key(&open.order.symbol);
            rename(&mut open.order.symbol);
        }
        register.held = register.held.iter().copied().filter_map(next).collect();
        let listed = register.history.listed();
        for (old, new) in &next_names {
            listed.get(old).into_iter().for_each(|id| register.history.set_ticker(*id, *new));
        }
        register.renamed.values_mut().for_each(|name| *name = next(*name).unwrap_or_default());
        next_names.iter().for_each(|(old, new)| _ = register.renamed.entry(*old).or_insert(*new));
        register.renamed.retain(|old, new| old != new);
        (closing, register)
    }
}

/// The number and the rest of each line that begins with `kind`.
fn lines_of<'a>(text: &'a str, kind: &'a str) -> impl Iterator<Item = (usize, &'a str)> {
    (1..)
        .zip(text.lines())
        .filter_map(move |(number, line)| Some((number, line.strip_prefix(kind)?)))
}

/// The symbol of each line that begins with `kind`.
fn symbols(text: &str, kind: &str) -> Result<BTreeSet<Symbol>, ClosingError> {
    lines_of(text, kind).map(|(at, rest)| Symbol::new(rest).ok_or(ClosingError::Line(at))).collect()
}

/// The two names of each line that begins with `kind`.
fn pairs<const A: usize, const B: usize, T: FromIterator<(Alpha<A>, Alpha<B>)>>(
    text: &str,
    kind: &str,
) -> Result<T, ClosingError> {
    let pair =
        |rest: &str| rest.split_once('\t').and_then(|(a, b)| Alpha::new(a).zip(Alpha::new(b)));
    lines_of(text, kind)
        .map(|(number, rest)| pair(rest).ok_or(ClosingError::Line(number)))
        .collect()
}
