//! Whether the values of a Genesis can be a day: the one place where they are checked.
//!
//! Consumes a Genesis, from a configuration or from a log; produces the first contradiction. What passes builds an
//! exchange. The configuration names file and key of most faults before, and asks here last. Days of core version 1 are
//! held to what their release checked. O(accounts x positions + symbols), allocates. Must not know configurations.

use crate::act::WHOLE;
use crate::genesis::*;
use crate::roster::Roster;
use crate::ticks::{LEVELS_MAX, RANGES_MAX, TickRange};
use rialto_base::types::*;
use std::collections::BTreeSet;

type Checked = Result<(), GenesisError>;

fn ensure(good: bool, what: &'static str) -> Checked {
    if good { Ok(()) } else { Err(GenesisError::Inconsistent(what)) }
}

fn distinct<T: Ord>(names: impl Iterator<Item = T>) -> bool {
    let mut seen = BTreeSet::new();
    names.into_iter().all(|name| seen.insert(name))
}

impl Genesis {
    /// Checks that the values fit each other and every table.
    pub fn check(&self) -> Checked {
        let strict = self.rules()?.at_least(2);
        ensure((1..=366).contains(&self.day_of_year), "day of year outside 1..=366")?;
        let Capacities { orders_max, price_pages_max } = self.capacities;
        ensure((1..=1 << 28).contains(&orders_max), "orders_max outside 1..=2^28")?;
        ensure((1..=60_000).contains(&price_pages_max), "price_pages_max outside 1..=60000")?;
        let symbols = self.symbols.len();
        ensure((1..=SYMBOLS_MAX).contains(&symbols), "symbols outside 1..=10000")?;
        ensure(distinct(self.symbols.iter().map(|s| s.symbol)), "two symbols of one name")?;
        check_ranges(&self.symbols, &self.tick_ranges)?;
        self.check_prices()?;
        self.check_accounts(strict)?;
        self.check_sessions(strict)?;
        let known = |locate: Locate| (1..=symbols).contains(&(locate.0 as usize));
        let references = &self.references;
        let in_order = references.windows(2).all(|pair| pair[0].locate < pair[1].locate);
        ensure(
            in_order && references.iter().all(|r| known(r.locate)),
            "reference prices by symbol",
        )?;
        let openings = self.openings.len();
        ensure(openings == 0 || openings == self.accounts.len(), "openings by account")?;
        let later = references.len() + openings + self.tick_ranges.len();
        ensure(strict || later == 0, "values that core version 1 does not have")?;
        ensure(self.rules()?.acts() || !self.trading.any(), "trading rules before core version 3")?;
        self.trading_fault(self.rules()?)
            .map_or(Ok(()), |fault| Err(GenesisError::Inconsistent(fault)))?;
        self.check_admin()?;
        self.check_firm_rules()?;
        self.timetables.check(self)?;
        self.check_names_and_link()
    }

    fn check_firm_rules(&self) -> Checked {
        let (binding, by_account) = (&self.binding_prevention, &self.prevention_by_account);
        let rules = self.rules()?;
        ensure(
            rules.at_least(5) || binding.is_empty(),
            "a binding prevention before core version 5",
        )?;
        ensure(
            rules.at_least(6) || by_account.is_empty(),
            "a prevention by account before core version 6",
        )?;
        ensure(rules.at_least(6) || !self.has_fair_use, "fair use before core version 6")?;
        let below = |firms: &[u16], count| firms.iter().all(|&firm| usize::from(firm) < count);
        ensure(below(binding, self.firms.len()), "a binding prevention of an unknown firm")?;
        ensure(below(by_account, self.firms_max()), "a prevention by account of an unknown firm")
    }

    fn check_names_and_link(&self) -> Checked {
        let rules = self.rules()?;
        ensure(
            self.has_identities() || self.identities.is_empty(),
            "identities without carried orders, or before core version 4",
        )?;
        ensure(
            rules.at_least(self.register.core_version_min()),
            "a register of a later core version",
        )?;
        ensure(
            self.trading.auctions.is_some() || self.register.held.is_empty(),
            "a hold in a day without auctions",
        )?;
        ensure(rules.at_least(3) || self.link.is_none(), "a link before core version 3")?;
        ensure(
            (rules.at_least(5) && self.link.is_some()) || self.seal_format == SealFormat::One,
            "the second seal without a link, or before core version 5",
        )
    }

    fn check_admin(&self) -> Checked {
        let admin = &self.admin;
        if *admin == Administration::default() {
            return Ok(());
        }
        ensure(self.rules()?.acts(), "acts before core version 3")?;
        let (symbols, accounts) = (self.symbols_max(), self.accounts_max());
        ensure(symbols <= SYMBOLS_MAX, "symbols and spare_symbols are more than 10000")?;
        let few = accounts <= ACCOUNTS_MAX && self.firms_max() < u16::MAX.into();
        ensure(few, "accounts and spare_accounts are more than 60000")?;
        ensure(
            accounts * symbols <= POSITIONS_MAX,
            "accounts x symbols with the spare ones above 2^25",
        )?;
        ensure(
            self.sessions_max() <= SESSIONS_MAX,
            "sessions and spare_sessions are more than 3844",
        )?;
        ensure(admin.room.acts <= ACTS_MAX, "acts_max above 50000")?;
        ensure(admin.transfers.len() <= TRANSFERS_KEPT, "more than 10000 earlier transfers")?;
        let mut bands = admin.bands.iter().peekable();
        let all = ladders(&self.symbols, &self.tick_ranges).zip(&self.symbols);
        for (locate, (ladder, s)) in (1u16..).zip(all) {
            let Some(band) = bands.next_if(|band| band.locate.0 == locate) else { continue };
            let (min, max) = (band.price_min, band.price_max);
            let around = 0 < min.0 && min <= s.price_min && s.price_max <= max && max <= Price::MAX;
            let on_tick = ladder.level(min).is_some() && ladder.level(max).is_some();
            let fits =
                around && on_tick && ladder.floor(max) <= LEVELS_MAX && band.percent <= 10 * WHOLE;
            ensure(fits, "outermost prices of a band")?;
        }
        ensure(bands.next().is_none(), "bands by symbol")?;
        let roster = Roster::of(self);
        let mut held = roster.symbols.iter().filter(|listing| listing.held);
        let is_registered = held.all(|listing| self.register.held.contains(&listing.spec.symbol));
        ensure(is_registered, "a standing deed holds what the register does not")?;
        let lengths = [
            roster.symbols.len(),
            roster.firms.len(),
            roster.accounts.len(),
            roster.sessions.len(),
        ];
        ensure(lengths == self.counts(), "a standing deed adds what Genesis does not list")
    }

    fn check_prices(&self) -> Checked {
        for (ladder, s) in ladders(&self.symbols, &self.tick_ranges).zip(&self.symbols) {
            let some = s.tick > 0 && s.lot > 0 && s.price_min.0 > 0;
            ensure(some, "tick, lot or lowest price is 0")?;
            let band = s.price_min <= s.price_max && s.price_max <= Price::MAX;
            ensure(band, "price band is empty or above the maximum")?;
            let admitted = |price| ladder.level(price).is_some();
            let on_tick = admitted(s.price_min) && admitted(s.price_max);
            ensure(on_tick, "price band is off the tick")?;
            let few = ladder.floor(s.price_max) <= LEVELS_MAX;
            ensure(few, "price band has more than 2^25 ticks")?;
        }
        Ok(())
    }

    fn check_accounts(&self, strict: bool) -> Checked {
        let (accounts, symbols) = (self.accounts.len(), self.symbols.len());
        ensure((1..=ACCOUNTS_MAX).contains(&accounts), "accounts outside 1..=60000")?;
        let positions = !strict || accounts * symbols <= POSITIONS_MAX;
        ensure(positions, "accounts x symbols above 2^25")?;
        ensure(distinct(self.accounts.iter().map(|a| a.name)), "two accounts of one name")?;
        ensure(!strict || distinct(self.firms.iter()), "two firms of one name")?;
        let mut cash = 0u128;
        let mut shares = vec![0u128; symbols];
        // Number of the last account that had a position in the symbol.
        let mut last = vec![0; symbols];
        for (number, account) in (1..).zip(&self.accounts) {
            let firm = usize::from(account.firm) < self.firms.len();
            ensure(firm, "account of an unknown firm")?;
            cash += u128::from(account.cash.0);
            for &(locate, count) in &account.positions {
                let at = usize::from(locate.0).wrapping_sub(1);
                ensure(at < symbols, "position in an unknown symbol")?;
                ensure(last[at] != number, "two positions of an account in one symbol")?;
                last[at] = number;
                shares[at] += u128::from(count);
            }
        }
        let most = u128::from(TOTAL_MAX);
        ensure(!strict || cash <= most, "cash of all accounts together is above 2^62")?;
        let fits = shares.iter().all(|&sum| sum <= most);
        ensure(fits, "shares of a symbol in all accounts together are above 2^62")
    }

    fn check_sessions(&self, strict: bool) -> Checked {
        ensure(self.sessions.len() <= SESSIONS_MAX, "more than 3844 sessions")?;
        let users = self.sessions.iter().map(|s| s.user);
        ensure(!strict || distinct(users), "two sessions of one user")?;
        for session in &self.sessions {
            let account = self.accounts.get(usize::from(session.default_account.0));
            let account =
                account.ok_or(GenesisError::Inconsistent("session without a default account"))?;
            let same = account.firm == session.firm;
            ensure(same, "session and its default account are of different firms")?;
        }
        Ok(())
    }
}

/// Ticks by price range: in order, at most [`RANGES_MAX`] of a symbol, and each price of a border on both ticks.
fn check_ranges(symbols: &[SymbolSpec], ranges: &[TickRange]) -> Checked {
    const ORDER: &str = "tick ranges out of order";
    let mut rest = ranges;
    while let Some(first) = rest.first() {
        let own = rest.iter().take_while(|range| range.locate == first.locate).count();
        let (own, others) = rest.split_at(own);
        rest = others;
        ensure(rest.first().is_none_or(|next| next.locate > first.locate), ORDER)?;
        let spec = symbols.get(usize::from(first.locate.0).wrapping_sub(1));
        let spec = spec.ok_or(GenesisError::Inconsistent("tick range of an unknown symbol"))?;
        ensure(own.len() <= RANGES_MAX, "more than 64 tick ranges of a symbol")?;
        let sound = own.iter().all(|range| range.tick > 0 && range.from <= Price::MAX);
        ensure(sound, "a tick range with tick 0 or above the highest price")?;
        ensure(own.windows(2).all(|pair| pair[0].from < pair[1].from), ORDER)?;
        let on_both = |below: &TickRange, above: &TickRange| {
            [below, above].iter().all(|range| above.from.0.is_multiple_of(range.tick))
        };
        let border = "a tick range that begins between two ticks";
        ensure(on_both(first, first) && own.windows(2).all(|p| on_both(&p[0], &p[1])), border)?;
        let smallest = own.iter().map(|range| range.tick).min();
        ensure(smallest == Some(spec.tick), "a tick that is not the smallest of its ranges")?;
        ensure(spec.price_min >= first.from, "price band begins below the first tick range")?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Exchange, fixture};

    fn reference(locate: u16) -> Reference {
        Reference { locate: Locate(locate), price: Price(1), configured: Price(1) }
    }

    fn range(from: u32, tick: u32) -> TickRange {
        TickRange { locate: Locate(1), from: Price(from), tick }
    }

    /// What is refused here would have been refused, or would have died, where the exchange is built.
    #[test]
    fn each_contradiction_is_found() {
        type Change = fn(&mut Genesis);
        let cases: &[(&str, Change)] = &[
            ("day of year", |g| g.day_of_year = 0),
            ("orders_max", |g| g.capacities.orders_max = (1 << 28) + 1),
            ("price_pages_max", |g| g.capacities.price_pages_max = 60_001),
            ("symbols outside", |g| g.symbols.clear()),
            ("two symbols", |g| g.symbols[1].symbol = g.symbols[0].symbol),
            ("is 0", |g| g.symbols[0].lot = 0),
            ("band is empty", |g| g.symbols[0].price_min = Price(10_000_100)),
            ("off the tick", |g| g.symbols[0].price_min = Price(10_001)),
            ("2^25 ticks", |g| (g.symbols[0].tick, g.symbols[0].price_max) = (1, Price(1 << 26))),
            ("accounts outside", |g| g.accounts.clear()),
            ("two accounts", |g| g.accounts[1].name = g.accounts[0].name),
            ("two firms", |g| g.firms[1] = g.firms[0]),
            ("unknown firm", |g| g.accounts[2].firm = 2),
            ("unknown symbol", |g| g.accounts[0].positions.push((Locate(3), 1))),
            ("unknown symbol", |g| g.accounts[0].positions.push((Locate(0), 1))),
            ("two positions", |g| g.accounts[0].positions.push((Locate(1), 0))),
            ("cash of all", |g| g.accounts[0].cash = Notional(TOTAL_MAX)),
            ("shares of a symbol", |g| g.accounts[0].positions[0].1 = u64::MAX),
            ("two sessions", |g| g.sessions[1].user = g.sessions[0].user),
            ("default account", |g| g.sessions[0].default_account = AccountSlot(3)),
            ("different firms", |g| g.sessions[0].default_account = AccountSlot(2)),
            ("openings", |g| g.openings.push(Opening { cash: Notional(0), shares: 0 })),
            ("reference", |g| g.references.push(reference(3))),
            ("version 1", |g| (g.core_version, g.references) = (1, vec![reference(1)])),
            ("begins between", |g| g.tick_ranges = vec![range(100, 100), range(20_050, 200)]),
            ("the smallest", |g| g.tick_ranges = vec![range(0, 200)]),
            ("binding prevention of an unknown", |g| g.binding_prevention = vec![2]),
            ("by account of an unknown", |g| g.prevention_by_account = vec![2]),
            ("a hold", |g| _ = g.register.held.insert(g.symbols[0].symbol)),
            ("a timetable", |g| g.timetables.set(Locate(1), [g.midnight])),
            ("second seal", |g| g.seal_format = SealFormat::Two),
        ];
        for &(why, change) in cases {
            let mut genesis = fixture::genesis();
            change(&mut genesis);
            let error = genesis.check().expect_err(why).to_string();
            assert!(error.contains(why), "{why}: {error}");
            assert!(Exchange::new(&genesis).is_err());
        }
        assert_eq!(fixture::genesis().check(), Ok(()));
    }
}
