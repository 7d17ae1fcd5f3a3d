//! What a day starts with: the first record of its command log, made from a configuration.
//!
//! Consumes a [`Config`], a date and a time; produces a [`Genesis`]. Must not know the day before: `rialto_node::day` carries
//! balances, prices and names over, and then adds what depends on them.

use super::{Config, DayEnd, symbols};
use rialto_base::types::{Nanos, Price, Symbol, gregorian};
use rialto_exchange::act::{Deed, Limit, Target, WHOLE};
use rialto_exchange::genesis::{Genesis, GenesisError, ladders};
use rialto_exchange::pages_needed;

impl Config {
    /// First record of a day that starts at `now`.
    pub fn genesis(&self, now: Nanos, incarnation: u8, hash_seed: u64) -> Genesis {
        self.genesis_of(self.trading_day(now).0, now, incarnation, hash_seed)
    }

    /// First record of the day of date `days` that starts at `now`. Its times count from the midnight before its
    /// beginning: of the day before `days` where it passes midnight, and in trials, whose dates are not the clock's,
    /// the midnight before `now`.
    pub fn genesis_of(&self, days: u64, now: Nanos, incarnation: u8, hash_seed: u64) -> Genesis {
        let begins = self.open_day_times(days).begins;
        let trial = matches!(self.day.end, DayEnd::After(_));
        let (_, midnight) = self.trading_day(if trial { now } else { begins.min(now) });
        let mut genesis = Genesis {
            midnight,
            day_of_year: gregorian::day_of_year(days),
            incarnation,
            feed_name: self.name,
            hash_seed,
            capacities: self.capacities,
            symbols: self.symbols.clone(),
            firms: self.firms.clone(),
            accounts: self.accounts.clone(),
            sessions: self.sessions.iter().map(|s| s.spec).collect(),
            tick_ranges: self.tick_ranges.clone(),
            // A program may have put other accounts into it.
            openings: match self.openings.len() == self.accounts.len() {
                true => self.openings.clone(),
                false => Vec::new(),
            },
            admin: self.administration(),
            trading: self.trading_of(days),
            ..Genesis::empty()
        };
        self.set_bands(&mut genesis, |_, _| None);
        genesis
    }

    /// Makes the price bands of a Genesis of this configuration anew. `last`: reference price that the symbol brings
    /// with it, given the configured one; without any that one counts.
    pub fn set_bands(&self, genesis: &mut Genesis, last: impl Fn(Symbol, Price) -> Option<Price>) {
        symbols::set_bands(genesis, &self.symbols, &self.bands, last);
    }

    /// Sets fair use, and each firm's kind of self-match prevention. `genesis` must have all its firms, also those that acts of
    /// earlier days have added.
    pub fn set_firm_rules(&self, genesis: &mut Genesis) {
        let name = |firm: u16| genesis.firms.get(usize::from(firm)).copied();
        let is_binding =
            |&firm: &u16| name(firm).is_some_and(|it| self.binding_prevention.contains(&it));
        let is_by_account = |&firm: &u16| self.prevention.is_by_account(name(firm));
        let firms = 0..genesis.firms_max() as u16;
        genesis.binding_prevention = firms.clone().filter(is_binding).collect();
        genesis.prevention_by_account = firms.filter(is_by_account).collect();
        genesis.has_fair_use = self.fair_use;
    }

    /// A sentence if the band of some symbol, around its configured reference, has more prices than its book can hold at once.
    /// O(symbols).
    pub fn pages_warning(&self) -> Option<String> {
        let ladders = Vec::from_iter(ladders(&self.symbols, &self.tick_ranges));
        let needs = self.bands.iter().filter(|band| band.percent > 0).map(|band| {
            let at = usize::from(band.locate.0) - 1;
            let (spec, ladder) = (&self.symbols[at], &ladders[at]);
            let (low, high) =
                ladder.band((spec.price_min, spec.price_max), band.reference, band.percent);
            (pages_needed(ladder, low, high), spec.symbol)
        });
        let most = self.capacities.price_pages_max as usize;
        let (pages, symbol) = needs.max_by_key(|need| need.0).filter(|need| need.0 > most)?;
        Some(format!(
            "the band of {symbol} needs capacity.price_pages_max = {pages}. With {most}, orders inside it can be rejected \
             for want of a page, most likely in a call"
        ))
    }

    /// A sentence for the price test, and one for the breakers, if the bands of the day keep prices from falling far enough to start
    /// them. O(symbols).
    pub fn unreachable_warnings(&self) -> Vec<String> {
        let percent = |units: u32| format!("{}%", f64::from(units) / 10_000.0);
        let test = self.standing.iter().find_map(|deed| match *deed {
            Deed::SetLimit { target: Target::Market, limit: Limit::Band, value, .. } => {
                u32::try_from(value).ok()
            }
            _ => None,
        });
        let test = test.and_then(|test| {
            let mut narrow = self.bands.iter().filter(|band| (1..test).contains(&band.percent));
            let first = narrow.next()?;
            let (symbol, more) = (self.symbols[usize::from(first.locate.0) - 1].symbol, narrow.count());
            let others = if more == 0 { String::new() } else { format!(". The same holds for {more} more") };
            Some(format!(
                "the price test (venue.short_test_percent) starts after a fall of {}, but the band of {symbol} lets it fall only {}{others}",
                percent(test),
                percent(first.percent)
            ))
        });
        let breakers = self.trading.rules.breakers.as_ref().and_then(|breakers| {
            let (mut index, mut lost) = (0, 0);
            for (locate, shares) in &breakers.weights {
                let band = &self.bands[self.bands.binary_search_by_key(locate, |band| band.locate).ok()?];
                let value = u128::from(*shares) * u128::from(band.reference.0);
                index += value;
                lost += value * u128::from(if band.percent == 0 { WHOLE } else { band.percent.min(WHOLE) });
            }
            let fall = lost.checked_div(index)? as u32;
            let level = breakers.percents.iter().position(|&level| level > fall)?;
            Some(format!(
                "level {} of the breakers needs a fall of {}, but the bands (band_percent) let the index fall only {}",
                level + 1,
                percent(breakers.percents[level]),
                percent(fall)
            ))
        });
        let advice =
            |warning| format!("{warning}. It cannot start unless an operator widens a band");
        test.into_iter().chain(breakers).map(advice).collect()
    }

    /// Whether a day can begin with these values, as the exchange judges it. Copies no accounts: they may be hundreds
    /// of MB.
    pub(super) fn check_genesis(&mut self) -> Result<(), GenesisError> {
        let room = self.room();
        let accounts = std::mem::take(&mut self.accounts);
        let mut genesis = self.genesis_of(0, Nanos(0), self.incarnation, 0);
        (genesis.accounts, genesis.admin.room) = (accounts, room);
        let checked = genesis.check();
        self.accounts = genesis.accounts;
        checked
    }
}
