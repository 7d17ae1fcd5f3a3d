//! Estates: what one day leaves to the next one. Cash and shares after splits, dividends and delistings, what acts have set, and orders.

use rialto_base::types::*;
use rialto_exchange::act::{Deed, Limit, Target};
use rialto_exchange::genesis::{Carried, Genesis, StoredGenesis, TOTAL_MAX};
use rialto_oracle::Naive;
use std::collections::{BTreeMap, BTreeSet};

/// One line for each thing.
pub type Estate = Vec<String>;

/// Cash, then shares by locate, of each account.
type Holdings = Vec<Vec<u128>>;

/// The deeds in force, oldest first.
fn deeds(naive: &Naive) -> impl DoubleEndedIterator<Item = Deed> {
    let all = naive.genesis().admin.standing.iter().chain(naive.acts());
    let done = all.filter(|record| record.is_done()).map(|record| record.deed);
    naive.waiting_deeds().iter().copied().chain(done)
}

/// What a symbol is on the next date.
enum Listing {
    Named(Symbol),
    Delisted { per_share: Price },
}

impl Listing {
    fn name(&self) -> Option<Symbol> {
        match self {
            Listing::Named(name) => Some(*name),
            Listing::Delisted { .. } => None,
        }
    }
}

/// The last rename or delisting of `of` counts.
fn wanted_listing(naive: &Naive, of: Symbol) -> Listing {
    let last = deeds(naive).rev().find_map(|deed| match deed {
        Deed::Rename { symbol, to } if symbol == of => Some(Listing::Named(to)),
        Deed::Delist { symbol, per_share } if symbol == of => Some(Listing::Delisted { per_share }),
        _ => None,
    });
    last.unwrap_or(Listing::Named(of))
}

/// Today's tickers, each with that of the next date; `None` if it is delisted.
pub fn next_names(naive: &Naive) -> Vec<(Symbol, Option<Symbol>)> {
    let listings = next_listings(naive, &mut holdings(naive));
    listings.iter().map(|(symbol, listing)| (*symbol, listing.name())).collect()
}

/// What each symbol is on the next date, by locate. `holdings` get the splits, dividends and delistings. A symbol whose delisting
/// cannot be paid stays listed.
fn next_listings(naive: &Naive, holdings: &mut Holdings) -> Vec<(Symbol, Listing)> {
    let symbols = (1..).zip(naive.today().symbols.iter().map(|spec| spec.symbol));
    let listing = |(locate, symbol)| {
        let is_paid = split_and_pay(naive, locate, holdings);
        match wanted_listing(naive, symbol) {
            Listing::Delisted { .. } if !is_paid => (symbol, Listing::Named(symbol)),
            wanted => (symbol, wanted),
        }
    };
    symbols.map(listing).collect()
}

/// What the accounts have today, with what their orders hold.
fn holdings(naive: &Naive) -> Holdings {
    let today = naive.today();
    let mut holdings = Holdings::new();
    for account in (0..today.accounts.len() as u16).filter_map(|at| naive.account(AccountSlot(at)))
    {
        let mut row = vec![0; 1 + today.symbols.len()];
        row[0] = u128::from(account.cash_free.0 + account.cash_held.0);
        account.positions.iter().for_each(|p| row[p.locate.0 as usize] = (p.free + p.held).into());
        holdings.push(row);
    }
    holdings
}

/// What a day leaves to `next` whose exchange stands so: what orders hold is free then. Only a day that had its
/// EndOfDay leaves orders.
pub fn closing((naive, has_ended): (&Naive, bool), next: &Genesis) -> Estate {
    let today = naive.today();
    let before = holdings(naive);
    let mut after = before.clone();
    let listings = next_listings(naive, &mut after);
    // A day that begins again on the same date takes splits, dividends and new names over.
    let is_next_date = next.day_of_year != today.day_of_year;
    let mut holdings = if is_next_date { after } else { before };
    let renamed = |symbol| match listings.iter().find(|(of, _)| *of == symbol) {
        Some((_, listing)) if is_next_date => listing.name(),
        _ => Some(symbol),
    };
    let names = Vec::from_iter(today.symbols.iter().map(|spec| renamed(spec.symbol)));
    for row in &mut holdings {
        let mut stays = [true].into_iter().chain(names.iter().map(Option::is_some));
        row.retain(|_| stays.next() == Some(true));
    }
    let mut lines: Estate = names.iter().flatten().map(Symbol::text).collect();
    for (symbol, listing) in listings.iter().filter(|_| !is_next_date) {
        lines.extend(match listing {
            Listing::Named(name) => (name != symbol).then(|| format!("{symbol} becomes {name}")),
            Listing::Delisted { per_share } => {
                Some(format!("{symbol} is delisted for {per_share:?}"))
            }
        });
    }
    lines.extend(today.sessions.iter().map(|spec| format!("{spec:?}")));
    let accounts = today.accounts.iter();
    lines
        .extend(accounts.clone().zip(holdings).map(|(spec, row)| format!("{} {row:?}", spec.name)));
    let lifting = naive.lifting_deeds().into_iter().filter_map(|deed| match deed {
        Deed::Resume { target: Target::Symbol(symbol) } => {
            Some(Deed::Resume { target: Target::Symbol(renamed(symbol)?) })
        }
        Deed::Restrict { target, symbol, on, own } => {
            Some(Deed::Restrict { target, symbol: renamed(symbol)?, on, own })
        }
        _ => Some(deed),
    });
    lines.extend(BTreeSet::from_iter(lifting.map(|deed| format!("waits for {deed:?}"))));
    let firms = today.firms.iter().map(|&firm| Target::Firm(firm));
    for target in firms.chain(accounts.map(|spec| Target::Account(spec.name))) {
        lines.push(format!("{target} {:?}", Limit::OF_MEMBERS.map(|l| naive.limit(target, l))));
    }
    lines.push(format!("matches {:?}", naive.limit(Target::Market, Limit::Matches)));
    let keys = deeds(naive).filter(|deed| !deed.is_revocation()).filter_map(|deed| match deed {
        Deed::AddSession { user, key, .. }
        | Deed::NewKey { user, key }
        | Deed::RotateKey { user, key } => Some((user, key)),
        _ => None,
    });
    lines.push(format!("keys {:?}", BTreeMap::from_iter(keys)));
    if has_ended && !naive.continue_wanted() {
        for mut left in naive.lasting() {
            let symbol = left.order.symbol;
            left.order.symbol = renamed(symbol).unwrap_or(symbol);
            lines.push(order_line(&left));
            let mut found = next.trading.lasting.carried.iter();
            if renamed(symbol) != Some(symbol)
                && found.any(|it| it.earlier == left.earlier && !it.void)
            {
                lines.push(format!("it is void, because {symbol} is renamed or delisted"));
            }
        }
    }
    lines
}

/// What a day begins with.
pub fn opening(stored: &StoredGenesis) -> Option<Estate> {
    let genesis = stored.genesis();
    let mut lines = closing((&Naive::new(genesis).ok()?, false), genesis);
    lines.extend(genesis.trading.lasting.carried.iter().map(order_line));
    Some(lines)
}

/// All but whether it is void.
fn order_line(order: &Carried) -> String {
    format!("{:?}", Carried { void: false, ..*order })
}

/// The split, the dividend and the delisting of one symbol (docs/days.md). False, and nothing changes, if a sum would be too large.
fn split_and_pay(naive: &Naive, locate: usize, holdings: &mut Holdings) -> bool {
    let spec = naive.today().symbols[locate - 1];
    let target = Target::Symbol(spec.symbol);
    let (mut split, mut dividend, mut reference_is_set) = ((1, 1), 0, false);
    for deed in deeds(naive) {
        match deed {
            Deed::Split { symbol, new, old } if symbol == spec.symbol => split = (new, old),
            Deed::Dividend { symbol, per_share } if symbol == spec.symbol => dividend = per_share.0,
            Deed::SetLimit { target: of, limit: Limit::Reference, .. } if of == target => {
                reference_is_set = true;
            }
            _ => {}
        }
    }
    if let Listing::Delisted { per_share } = wanted_listing(naive, spec.symbol) {
        (split, dividend) = ((1, 1), dividend + per_share.0);
    }
    reference_is_set |= locate > naive.genesis().symbols.len();
    let has_band = naive.limit(target, Limit::Band).is_some();
    let counts = |last: &Price| {
        !reference_is_set || !has_band || (spec.price_min..=spec.price_max).contains(last)
    };
    let last = naive.last_price(Locate(locate as u16)).filter(counts).map(|last| last.0.into());
    let price = last.or(naive.limit(target, Limit::Reference)).map(u128::from);
    let (new, old, dividend) = (u128::from(split.0), u128::from(split.1), u128::from(dividend));
    let mut after = holdings.clone();
    for row in &mut after {
        let parts = row[locate] * new;
        row[0] += row[locate] * dividend;
        row[locate] = if price.is_some() { parts / old } else { parts.div_ceil(old) };
        let price = price.map_or(0, |price| price.saturating_sub(dividend).max(1));
        row[0] += (parts % old * price).div_ceil(new);
    }
    let fits = |at: usize| after.iter().map(|row| row[at]).sum::<u128>() <= TOTAL_MAX.into();
    let is_done = fits(0) && fits(locate);
    if is_done {
        *holdings = after;
    }
    is_done
}
