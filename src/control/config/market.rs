//! A configuration with the market of a day that has begun.
//!
//! The tables may be edited for tomorrow at any time, and may have errors then. A day that begins again must not depend on them.
//! Consumes a [`Config`] and a day's Genesis; produces the configuration that would make that market. Must not know balances.

use super::symbols::BandConfig;
use super::{Config, SessionConfig};
use rialto_base::types::*;
use rialto_exchange::act::{Deed, Target};
use rialto_exchange::closing::Setting;
use rialto_exchange::genesis::{AccountSpec, Band, Genesis, SessionSpec};
use std::collections::{BTreeMap, BTreeSet};

impl Config {
    /// This configuration with the symbols, firms, accounts and sessions that were configured for `day`. Its accounts
    /// have no cash and no shares. The sessions' keys and addresses, and all values outside these tables, stay its own.
    /// O(size of the Genesis).
    pub fn with_market_of(&self, day: &Genesis) -> Config {
        let [symbols, firms, accounts, sessions] = configured_counts(day);
        let mut config = self.clone();
        config.is_partial = false;
        config.names.register = day.register.clone();
        config.firms = day.firms[..firms].to_vec();
        let empty = |account: &AccountSpec| {
            let AccountSpec { name, firm, limits, .. } = *account;
            AccountSpec { name, firm, limits, cash: Notional(0), positions: Vec::new() }
        };
        config.accounts = day.accounts[..accounts].iter().map(empty).collect();
        config.openings = day.openings.iter().take(accounts).copied().collect();
        config.sessions = self.sessions_of(&day.sessions[..sessions]);
        config.standing = self.standing_of(day);
        config.take_symbols(day, symbols, &self.bands_of(day));
        let binding = day.binding_prevention.iter();
        config.binding_prevention = binding.map(|&firm| day.firms[usize::from(firm)]).collect();
        let by_account = BTreeSet::from_iter(day.prevention_by_account.iter().copied());
        let differs =
            |(at, _): &(u16, _)| by_account.contains(at) != self.prevention.venue.by_account;
        config.prevention.other_scope =
            (0..).zip(&day.firms).filter(differs).map(|(_, firm)| *firm).collect();
        // The day has them as instants, in `Genesis::timetables`.
        config.auction_times.clear();

        // These rules name symbols and accounts by their places.
        let (rules, of_day) = (&mut config.trading.rules, &day.trading);
        rules.pauses.symbols.clone_from(&of_day.pauses.symbols);
        rules.breakers =
            rules.breakers.take().zip(of_day.breakers.as_ref()).map(|(mut own, day)| {
                own.weights.clone_from(&day.weights);
                own
            });
        rules.fees = rules.fees.take().zip(of_day.fees.as_ref()).map(|(mut own, day)| {
            own.account = day.account;
            own
        });
        config
    }

    /// A session that the tables lack keeps its orders. Nobody can log in to it until the configuration has its key again.
    fn sessions_of(&self, specs: &[SessionSpec]) -> Vec<SessionConfig> {
        let own = BTreeMap::from_iter(self.sessions.iter().map(|own| (own.spec.user, own)));
        let session = |&spec: &SessionSpec| match own.get(&spec.user) {
            Some(&own) => SessionConfig { spec, ..own.clone() },
            None => {
                let (key, allow) = ([0; 32], Vec::new());
                SessionConfig { spec, key, services: false, allow, rate: 0, burst: 0 }
            }
        };
        specs.iter().map(session).collect()
    }

    /// The limits of the whole market that this configuration has, and the other deeds that were configured for `day`.
    fn standing_of(&self, day: &Genesis) -> Vec<Deed> {
        let is_for_market =
            |deed: &Deed| matches!(deed, Deed::SetLimit { target: Target::Market, .. });
        // Earlier days leave these by nobody's act, and the closing file has them again.
        let is_inherited = |deed: &Deed| deed.is_revocation() || deed.as_short_test().is_some();
        let records = day.admin.standing.iter().filter(|record| record.is_configured());
        let of_tables = records.map(|record| record.deed);
        let of_tables = of_tables.filter(|deed| !is_for_market(deed) && !is_inherited(deed));
        self.standing.iter().copied().filter(is_for_market).chain(of_tables).collect()
    }

    /// The width and the outermost prices of each band of `day`. A day without acts has not stored them. Then they are this
    /// configuration's, where that has the symbol with the same tick.
    fn bands_of(&self, day: &Genesis) -> Vec<Band> {
        if !day.admin.sessions.is_empty() {
            return day.admin.bands.clone();
        }
        let of_day = day.symbols.iter().zip((1..).map(Locate));
        let of_day = BTreeMap::from_iter(of_day.map(|(of, at)| ((of.symbol, of.tick), at)));
        let band = |band: &BandConfig| {
            let own = self.symbols.get(usize::from(band.locate.0) - 1)?;
            let (price_min, price_max) = (own.price_min, own.price_max);
            let locate = *of_day.get(&(own.symbol, own.tick))?;
            Some(Band { locate, percent: band.percent, price_min, price_max })
        };
        self.bands.iter().filter_map(band).collect()
    }

    /// Takes the first `count` symbols of `day`. A symbol without one of the `bands` keeps the day's limits.
    fn take_symbols(&mut self, day: &Genesis, count: usize, bands: &[Band]) {
        let bands = BTreeMap::from_iter(bands.iter().map(|band| (band.locate, band)));
        self.symbols = day.symbols[..count].to_vec();
        self.tick_ranges.clone_from(&day.tick_ranges);
        self.bands.clear();
        // The other references come from acts and closing prices.
        for reference in day.references.iter().filter(|reference| reference.configured.0 > 0) {
            let (locate, band) = (reference.locate, bands.get(&reference.locate));
            let Some(spec) = self.symbols.get_mut(usize::from(locate.0) - 1) else { continue };
            if let Some(band) = band {
                (spec.price_min, spec.price_max) = (band.price_min, band.price_max);
            }
            let percent = band.map_or(0, |band| band.percent);
            self.bands.push(BandConfig { locate, percent, reference: reference.configured });
        }
    }
}

/// How many of the symbols, firms, accounts and sessions of `day` were configured. Those that acts have added stand behind them.
fn configured_counts(day: &Genesis) -> [usize; 4] {
    let added = day.admin.standing.iter().filter_map(|record| {
        let (Setting::Added(target), _) = Setting::set_by(&record.deed)? else { return None };
        Some(target)
    });
    let added = BTreeSet::from_iter(added);
    let before_added = |all: &mut dyn Iterator<Item = Target>| {
        all.take_while(|target| !added.contains(target)).count()
    };
    [
        before_added(&mut day.symbols.iter().map(|spec| Target::Symbol(spec.symbol))),
        before_added(&mut day.firms.iter().copied().map(Target::Firm)),
        before_added(&mut day.accounts.iter().map(|spec| Target::Account(spec.name))),
        before_added(&mut day.sessions.iter().map(|spec| Target::Session(spec.user))),
    ]
}
