//! What the configuration says otherwise than an open day: the day keeps what it began with, the next one has the new
//! values.
//!
//! Consumes the configuration and the day's Genesis; produces sentences for an operator. Must not know agents.

pub(super) mod rules;

use rialto_base::types::*;
use rialto_control::config::{Config, DayEnd};
use rialto_exchange::act::Target;
use rialto_exchange::closing::Setting;
use rialto_exchange::genesis::{Breakers, Genesis, Limits, SymbolSpec, Timetables, Trading};
use std::collections::{BTreeMap, BTreeSet};

/// Names in one list at most.
const NAMED_MAX: usize = 5;

/// What has changed since the day began, a sentence each; empty = nothing that matters. Copies the configured accounts.
pub(crate) fn of_day(day: &Genesis, config: &Config) -> Vec<String> {
    let rules = rules::after(day, config);
    let rules = rules.iter().map(|change| format!("from the next day on, {change}"));
    beside_rules(day, config).into_iter().chain(rules).collect()
}

/// [`of_day`] without the values of the market's rules.
pub(crate) fn beside_rules(day: &Genesis, config: &Config) -> Vec<String> {
    let mut told = since(day, config);
    if !config.is_partial() && has_other_timetables(day, config) {
        told.push(
            "a symbol's timetable has changed since this day began. That applies from the next day on"
                .into(),
        );
    }
    told
}

/// Of trial days only the distances between the times are compared, as Genesis does not say when such a day began.
fn has_other_timetables(day: &Genesis, config: &Config) -> bool {
    let (today, is_trial) = (&day.timetables, matches!(config.day.end, DayEnd::After(_)));
    let date = today.all().next().map_or(0, |(_, times)| config.date_at(times[0]));
    let by_symbol = |timetables: &Timetables, symbols: &[SymbolSpec]| {
        BTreeMap::from_iter(timetables.all().map(|(locate, times)| {
            let first = if is_trial { times[0] } else { Nanos(0) };
            let times = Vec::from_iter(times.iter().map(|time| time.since(first)));
            (symbols[usize::from(locate.0) - 1].symbol, times)
        }))
    };
    by_symbol(today, &day.symbols) != by_symbol(&config.timetables(date, Nanos(0)), &config.symbols)
}

/// [`beside_rules`], without the timetables.
pub(crate) fn since(day: &Genesis, config: &Config) -> Vec<String> {
    if config.is_partial() {
        return Vec::new();
    }
    let mut now = genesis_beside(day, config);
    let standing = [day, &now].map(Standing::of);
    let symbols = Difference::of([day, &now].map(symbols), &standing, Target::Symbol);
    let firms = Difference::of([day, &now].map(firms), &standing, Target::Firm);
    let accounts = Difference::of([day, &now].map(accounts), &standing, Target::Account);
    let shown = |names: &[AccountName]| {
        Vec::from_iter(names.iter().map(|name| config.register().numbers.shown(*name)))
    };
    let users = Difference::of([day, &now].map(users), &standing, Target::Session);
    // What acts of earlier days have added may have left less room than the configuration asks for.
    let (room, wanted) = (day.admin.room, now.admin.room.beside(day.counts()));

    let values = [
        ("venue.name", day.feed_name != now.feed_name),
        ("capacity.orders_max", day.capacities.orders_max != now.capacities.orders_max),
        (
            "capacity.price_pages_max",
            day.capacities.price_pages_max != now.capacities.price_pages_max,
        ),
        ("capacity.spare_symbols", room.symbols != wanted.symbols),
        ("capacity.spare_accounts", room.accounts != wanted.accounts),
        ("capacity.spare_sessions", room.sessions != wanted.sessions),
        ("capacity.acts_max", room.acts != wanted.acts),
    ];
    let values = values.into_iter().chain(trading_tables(day, config, &mut now.trading));
    let values = values.filter(|(_, differs)| *differs).map(|(key, _)| key.to_string());
    let lists = [
        list("new symbols", &symbols.new),
        list("changed symbols", &symbols.changed),
        list("new firms", &firms.new),
        list("changed firms", &firms.changed),
        list("removed firms", &firms.removed),
        list("new accounts", &shown(&accounts.new)),
        list("changed accounts", &shown(&accounts.changed)),
        list("new users", &users.new),
        list("changed users", &users.changed),
    ];
    let next_day: Vec<String> = values.chain(lists.into_iter().flatten()).collect();

    let mut told = Vec::new();
    if !next_day.is_empty() {
        told.push(format!(
            "the configuration has changed since this day began. From the next day on: {}",
            next_day.join("; ")
        ));
    }
    let removed = [
        (
            list("removed symbols", &symbols.removed),
            "the next day can begin only if nobody holds shares of them, or an act renames or delists them",
        ),
        (
            list("removed accounts", &shown(&accounts.removed)),
            "the next day can begin only if they hold no cash and no shares",
        ),
        (list("removed users", &users.removed), "they cannot log in"),
    ];
    told.extend(
        removed.into_iter().filter_map(|(list, effect)| Some(format!("{}: {effect}", list?))),
    );
    told
}

/// The tables that make [`Trading`], each with whether it says something else than `day`. `now` is what they say.
fn trading_tables(day: &Genesis, config: &Config, now: &mut Trading) -> [(&'static str, bool); 4] {
    let today = &day.trading;
    // What depends on the date or on earlier days is made for this day.
    now.lasting.date = today.lasting.date;
    now.volumes.clone_from(&today.volumes);
    config.trading.tiers.assign(&day.firms, now);
    if let (Some(now), Some(Breakers { until, .. })) = (&mut now.breakers, &today.breakers) {
        now.until = config.breakers_until(config.date_at(*until));
    }
    let orders = |of: &Trading| {
        ([of.icebergs, of.hidden, of.stops, of.good_till], of.lasting.orders_max, of.lasting.days)
    };
    [
        ("[orders]", orders(today) != orders(now)),
        ("[auctions]", today.auctions != now.auctions || today.pauses != now.pauses),
        ("[breakers]", today.breakers != now.breakers),
        ("[fees]", today.fees != now.fees),
    ]
}

/// `what` and the names, or `None` without any.
pub(super) fn list<const N: usize>(what: &str, names: &[Alpha<N>]) -> Option<String> {
    let named: Vec<String> = names.iter().take(NAMED_MAX).map(Alpha::text).collect();
    let more = match names.len() - named.len() {
        0 => String::new(),
        more => format!(" and {more} more"),
    };
    (!named.is_empty()).then(|| format!("{what} {}{more}", named.join(", ")))
}

/// Names that only one side has, or that mean something else there.
struct Difference<const N: usize> {
    new: Vec<Alpha<N>>,
    changed: Vec<Alpha<N>>,
    removed: Vec<Alpha<N>>,
}

impl<const N: usize> Difference<N> {
    /// Of the day and of the configuration. What acts have added to the day is not compared.
    fn of<V: PartialEq>(
        [mut day, now]: [BTreeMap<Alpha<N>, V>; 2],
        standing: &[Standing; 2],
        target: fn(Alpha<N>) -> Target,
    ) -> Self {
        day.retain(|name, _| !standing[0].added.contains(&target(*name)));
        let (known, new): (Vec<_>, Vec<_>) = now.keys().partition(|name| day.contains_key(*name));
        let changed = known.into_iter().filter(|name| {
            day.get(*name) != now.get(*name) || Standing::differ(standing, target(**name))
        });
        Difference {
            changed: changed.copied().collect(),
            new: new.into_iter().copied().collect(),
            removed: day.keys().filter(|name| !now.contains_key(*name)).copied().collect(),
        }
    }
}

/// The standing deeds of a Genesis.
#[derive(Default)]
struct Standing {
    /// Names that acts of earlier days have added.
    added: BTreeSet<Target>,
    /// What the configuration says about each name.
    configured: BTreeMap<Target, BTreeSet<(Setting, u64)>>,
}

impl Standing {
    fn of(genesis: &Genesis) -> Standing {
        let mut standing = Standing::default();
        for record in &genesis.admin.standing {
            let Some((setting, value)) = Setting::set_by(&record.deed) else { continue };
            let target = match setting {
                Setting::Added(target) => {
                    standing.added.insert(target);
                    continue;
                }
                _ if !record.is_configured() => continue,
                Setting::Limit(target, ..) | Setting::Restriction(target, ..) => target,
                Setting::Prevention(firm) => Target::Firm(firm),
                Setting::Verified(account) => Target::Account(account),
                _ => continue,
            };
            standing.configured.entry(target).or_default().insert((setting, value));
        }
        standing
    }

    fn differ([day, now]: &[Standing; 2], target: Target) -> bool {
        day.configured.get(&target) != now.configured.get(&target)
    }
}

/// What a symbol trades by.
#[derive(PartialEq)]
struct Listing {
    spec: SymbolSpec,
    ticks: Vec<(Price, u32)>,
    reference: Option<Price>,
}

fn symbols(of: &Genesis) -> BTreeMap<Symbol, Listing> {
    let listing = |spec: &SymbolSpec| Listing { spec: *spec, ticks: Vec::new(), reference: None };
    let mut all: Vec<Listing> = of.symbols.iter().map(listing).collect();
    let index = |locate: Locate| usize::from(locate.0).wrapping_sub(1);
    for range in &of.tick_ranges {
        if let Some(symbol) = all.get_mut(index(range.locate)) {
            symbol.ticks.push((range.from, range.tick));
        }
    }
    for reference in &of.references {
        if let Some(symbol) = all.get_mut(index(reference.locate)) {
            symbol.reference = Some(reference.configured).filter(|price| price.0 > 0);
        }
    }
    all.into_iter().map(|listing| (listing.spec.symbol, listing)).collect()
}

fn firms(of: &Genesis) -> BTreeMap<Alpha<4>, ()> {
    of.firms.iter().map(|name| (*name, ())).collect()
}

/// Firm and limits. Cash and shares are the day's own.
fn accounts(of: &Genesis) -> BTreeMap<AccountName, (Option<Alpha<4>>, Limits)> {
    let firm = |index: u16| of.firms.get(usize::from(index)).copied();
    of.accounts.iter().map(|a| (a.name, (firm(a.firm), a.limits))).collect()
}

/// Firm and account of orders that name none.
fn users(of: &Genesis) -> BTreeMap<User, (Option<Alpha<4>>, Option<AccountName>)> {
    let firm = |index: u16| of.firms.get(usize::from(index)).copied();
    let account = |slot: AccountSlot| of.accounts.get(usize::from(slot.0)).map(|a| a.name);
    of.sessions.iter().map(|s| (s.user, (firm(s.firm), account(s.default_account)))).collect()
}

/// The Genesis of `config`, with price bands around the reference prices of `day`.
fn genesis_beside(day: &Genesis, config: &Config) -> Genesis {
    let mut fresh = config.genesis_of(0, Nanos(0), day.incarnation, 0);
    let references: BTreeMap<Symbol, Price> = day
        .references
        .iter()
        .map(|r| (day.symbols[r.locate.0 as usize - 1].symbol, r.price))
        .collect();
    config.set_bands(&mut fresh, |symbol, _| references.get(&symbol).copied());
    config.set_firm_rules(&mut fresh);
    fresh
}
