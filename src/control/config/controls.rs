//! What the configuration says about acts: room for what they add, and first values of what they can change.
//!
//! Consumes keys of `[capacity]`, `[[firm]]` and `[[account]]`; produces the [`Administration`] of a Genesis. Must not know
//! acts of earlier days: `rialto_node::day` adds them.

use super::symbols::symbol_name;
use super::table::Section;
use super::{Config, SessionConfig};
use rialto_base::types::*;
use rialto_exchange::act::{Bounds, Deed, Limit, Record, Target, WHOLE};
use rialto_exchange::genesis::*;
use std::collections::BTreeMap;

/// The room of a small venue with an admin port, where nothing else is said. A larger one has a tenth of each list.
const ROOM_DEFAULT: Room = Room { symbols: 16, accounts: 16, sessions: 16, acts: 10_000 };

/// An order that meets so many holds the other symbols up for 0.5 ms (bench/README.md).
const MATCHES_MAX_DEFAULT: u64 = 1_000;

/// The keys of `[capacity]` that make a [`Room`]; `None` = the default.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Spare {
    /// `spare_symbols`.
    pub symbols: Option<u16>,
    /// `spare_accounts`.
    pub accounts: Option<u16>,
    /// `spare_sessions`.
    pub sessions: Option<u16>,
    /// `acts_max`.
    pub acts: Option<u16>,
}

pub(super) fn read_spare(s: &mut Section) -> Spare {
    let mut read = |key, least, most: usize, unit| {
        let given = s.has(key);
        s.number(key, Some(0), least..=most as u64, unit).filter(|_| given).map(|n| n as u16)
    };
    Spare {
        symbols: read("spare_symbols", 0, SYMBOLS_MAX - 1, "symbols"),
        accounts: read("spare_accounts", 0, ACCOUNTS_MAX - 1, "accounts"),
        sessions: read("spare_sessions", 0, SESSIONS_MAX, "sessions"),
        // The journal is divided into eighths.
        acts: read("acts_max", 8, ACTS_MAX.into(), "acts"),
    }
}

/// The limits of a firm or an account.
pub(super) fn read_bounds(s: &mut Section) -> Option<Bounds> {
    let quantity = s.number("order_quantity_max", Some(0), 0..=999_999, "shares per order");
    let notional = s.money("order_notional_max", Some(0), 0..=1 << 62);
    let day = s.number("day_shares_max", Some(0), 0..=1 << 40, "shares per symbol and day");
    let open = s.number("open_orders_max", Some(0), 0..=1 << 28, "open orders");
    let collar = s.percent("collar_percent", WHOLE);
    Some(Bounds([quantity?, notional?, day?, open?, collar?.into()]))
}

/// The symbols of `restricted`.
pub(super) fn read_restricted(s: &mut Section, locates: &BTreeMap<Symbol, Locate>) -> Vec<Symbol> {
    let allowed = "must be a list of symbols of this file, such as [\"ALPH\"]";
    s.list("restricted", allowed, |text| symbol_name(text).filter(|s| locates.contains_key(s)))
}

/// The deeds that give a firm or an account these limits and restrictions.
pub(super) fn deeds_of(
    target: Target,
    bounds: Bounds,
    restricted: Vec<Symbol>,
) -> impl Iterator<Item = Deed> {
    let restrict = move |symbol| Deed::Restrict { target, symbol, on: true, own: false };
    bounds.set_limits(target).chain(restricted.into_iter().map(restrict))
}

/// `matches_max` and `short_test_percent` of `[venue]`, unless they are off.
pub(super) fn read_market(s: &mut Section) -> Vec<Deed> {
    let most =
        s.number("matches_max", Some(MATCHES_MAX_DEFAULT), 0..=999_999, "orders, 0 = no limit");
    let limit =
        |value| Deed::SetLimit { target: Target::Market, limit: Limit::Matches, value, own: false };
    let percent = s.percent("short_test_percent", 990_000).filter(|&percent| percent > 0);
    most.filter(|&most| most > 0)
        .map(limit)
        .into_iter()
        .chain(percent.map(Deed::short_test_percent))
        .collect()
}

impl SessionConfig {
    /// What tells on a later day whether somebody has edited these values.
    pub fn marks(&self) -> SessionMarks {
        let key = super::key_mark(self.spec.user, &self.key);
        SessionMarks { rate: self.rate, burst: self.burst, key }
    }
}

impl Config {
    /// The places that a day reserves for acts. A default shrinks where it would pass a maximum.
    pub fn room(&self) -> Room {
        let default = if self.admin.is_some() { ROOM_DEFAULT } else { Room::default() };
        let Spare { symbols, accounts, sessions, acts } = self.spare;
        let open = |given: Option<u16>, default: u16, count: usize| match given.is_some()
            || default == 0
        {
            true => 0,
            false => default.max((count / 10) as u16),
        };
        let with = |count: usize, given: Option<u16>| count + usize::from(given.unwrap_or(0));
        let defaults = Room {
            symbols: open(symbols, default.symbols, self.symbols.len()),
            accounts: open(accounts, default.accounts, self.accounts.len()),
            sessions: open(sessions, default.sessions, self.sessions.len()),
            ..default
        };
        let defaults = defaults.beside([
            with(self.symbols.len(), symbols),
            with(self.firms.len(), accounts),
            with(self.accounts.len(), accounts),
            with(self.sessions.len(), sessions),
        ]);
        Room {
            symbols: symbols.unwrap_or(defaults.symbols),
            accounts: accounts.unwrap_or(defaults.accounts),
            sessions: sessions.unwrap_or(defaults.sessions),
            acts: acts.unwrap_or(defaults.acts),
        }
    }

    pub(super) fn administration(&self) -> Administration {
        let mut admin = Administration { room: self.room(), ..Administration::default() };
        admin.standing.extend(self.standing.iter().copied().map(Record::configured));
        if admin.room.acts > 0 {
            self.prepare_for_acts(&mut admin);
        }
        admin
    }

    /// Adds the configured values that acts can replace and that the rest of Genesis does not have.
    pub fn prepare_for_acts(&self, admin: &mut Administration) {
        let bands = self.bands.iter().filter(|band| band.percent > 0).filter_map(|band| {
            let SymbolSpec { price_min, price_max, .. } =
                *self.symbols.get(usize::from(band.locate.0) - 1)?;
            Some(Band { locate: band.locate, percent: band.percent, price_min, price_max })
        });
        admin.bands = bands.collect();
        admin.sessions = self.sessions.iter().map(SessionConfig::marks).collect();
    }
}
