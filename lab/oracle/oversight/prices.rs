//! Oversight of all that follows from a price: the feed, bands and collars, the price test, and the breakers.
//!
//! It does not calculate the moving band. It knows the lowest and the highest price on which that band may rest.

use super::{Breach, Match, ensure};
use rialto_base::types::*;
use rialto_exchange::act::{Deed, Limit, ShortTest, Target, WHOLE};
use rialto_exchange::event::{Broken, Collars, Event, EventBody, Executed};
use rialto_exchange::genesis::{Breakers, Genesis, Pauses};
use rialto_exchange::roster::Roster;
use std::collections::{BTreeMap, BTreeSet};

/// Lowest and highest price.
type Span = (Price, Price);

fn join(span: Option<Span>, (low, high): Span) -> Option<Span> {
    Some(span.map_or((low, high), |span| (span.0.min(low), span.1.max(high))))
}

/// What the events have said of a symbol.
#[derive(Default)]
struct Watched {
    /// The price of record with its match, and the one that a subscriber would take for it.
    record: (u64, Price),
    printed: Price,
    /// The matches that stand, by number.
    matches: BTreeMap<u64, Price>,
    lowest_of_operators: Option<Price>,
    /// The prices since the moving band last began anew.
    middles: Option<Span>,
    /// The collars that were said since then.
    collars: Option<Span>,
    /// That beginning was a repair.
    was_repaired: bool,
    is_held: bool,
    began_held: bool,
    is_uncrossed: bool,
    /// An auction has made a match, and has not said Crossed.
    in_auction: bool,
    /// One of its matches was no self-match.
    auction_has_price: bool,
    /// A match has asked for the price test, which has not started yet.
    must_start: bool,
    /// The highest price of the matches that the test rests on, and those of them that stand.
    fall: Option<(Price, BTreeSet<u64>)>,
}

impl Watched {
    fn restart_band(&mut self, middle: Price, was_repaired: bool) {
        (self.middles, self.collars) = ((middle.0 > 0).then_some((middle, middle)), None);
        self.was_repaired = was_repaired;
    }
}

/// A level of the breakers that the index has reached, with the price of record of each of its symbols then.
struct Reached {
    level: u8,
    prices: Vec<(u64, Price)>,
}

/// Each event costs O(log matches); a command with a bust O(matches) while the index has reached a level.
pub(super) struct Prices {
    pauses: Pauses,
    breakers: Breakers,
    /// From core version 6 on holds last, references are corrected, and later prices confirm a level.
    is_sixth: bool,
    has_auctions: bool,
    holds_new_listings: bool,
    /// The prices from which the index starts.
    references: BTreeMap<Locate, Price>,
    /// The symbols that begin a day with a price test without a reference price.
    untested: BTreeSet<Symbol>,
    is_over: bool,
    symbols: BTreeMap<Locate, Watched>,
    /// The level that the feed has, and its cause unless that was an operator or a repair.
    level: u8,
    reached: Option<Reached>,
    /// Of the command that is being read: the symbols whose price it has touched, with the breach if the feed is left wrong.
    touched: BTreeMap<Locate, Breach>,
    /// An operator has declared a level of the breakers.
    is_declared: bool,
    has_repair: bool,
}

impl Prices {
    pub(super) fn new(genesis: &Genesis) -> Prices {
        let roster = Roster::of(genesis);
        let untested =
            roster.symbols.iter().filter(|it| roster.short_test_percent > 0 && it.reference.0 == 0);
        let mut prices = Prices {
            pauses: genesis.trading.pauses.clone(),
            breakers: genesis.trading.breakers_after_splits().unwrap_or_default(),
            is_sixth: genesis.core_version >= 6,
            has_auctions: genesis.trading.auctions.is_some(),
            holds_new_listings: genesis.core_version >= 7 && genesis.trading.auctions.is_some(),
            references: genesis.references.iter().map(|it| (it.locate, it.price)).collect(),
            untested: untested.map(|listing| listing.spec.symbol).collect(),
            is_over: false,
            symbols: BTreeMap::new(),
            level: 0,
            reached: None,
            touched: BTreeMap::new(),
            is_declared: false,
            has_repair: false,
        };
        for (locate, listing) in (1..).map(Locate).zip(&roster.symbols) {
            prices.symbol(locate).restart_band(listing.reference, false);
        }
        for locate in genesis.register.held.iter().filter_map(|&symbol| roster.locate(symbol)) {
            prices.hold(locate);
        }
        prices
    }

    fn symbol(&mut self, locate: Locate) -> &mut Watched {
        self.symbols.entry(locate).or_default()
    }

    /// Each symbol that has closed with a price on the day `before`, whose last roster this is, has a reference price for its test.
    pub(super) fn follows(&self, before: &Prices, roster: &Roster) -> Result<(), Breach> {
        let mut closed =
            before.symbols.iter().filter(|(_, it)| before.is_over && it.record.1.0 > 0);
        ensure(
            closed.all(|(&at, _)| !self.untested.contains(&roster.listing(at).next_name)),
            Breach::NoTest,
        )
    }

    /// Each symbol that was held at the end of the day `before` has begun this day held. `rosters`: that day's last one, and today's.
    pub(super) fn keeps_holds(&self, before: &Prices, rosters: [&Roster; 2]) -> Result<(), Breach> {
        let held = before.symbols.iter().filter(|(_, it)| it.is_held && before.is_sixth);
        let name = |at| match rosters[0].listing(at) {
            listing if before.is_over => listing.next_name,
            listing => listing.spec.symbol,
        };
        let mut listed = held.filter_map(|(&at, _)| rosters[1].locate(name(at)));
        let may_hold = self.is_sixth && self.has_auctions;
        ensure(!may_hold || listed.all(|at| self.symbols[&at].began_held), Breach::HoldLost)
    }

    /// The symbol begins the day in a hold.
    fn hold(&mut self, locate: Locate) {
        let symbol = self.symbol(locate);
        (symbol.is_held, symbol.began_held) = (true, true);
    }

    /// A symbol's price of record with its match; zeros = it has none.
    pub(super) fn record(&self, locate: Locate) -> (u64, Price) {
        self.symbols.get(&locate).map(|symbol| symbol.record).unwrap_or_default()
    }

    /// The level of the breakers that the index reaches at `time` with the prices of record; 0 = none.
    pub(super) fn level(&self, time: Nanos) -> u8 {
        let price = |locate| Some(self.record(locate).1).filter(|price| price.0 > 0);
        let is_late = self.breakers.until.0 != 0 && time >= self.breakers.until;
        let levels = if is_late { 3..=3 } else { 1..=3 };
        levels.rev().find(|&level| self.reaches(level, |_, at| price(at))).unwrap_or(0)
    }

    /// True when the index is at `level` with these prices, by the place of a weight and its symbol. `None` = the reference price.
    fn reaches(&self, level: u8, price: impl Fn(usize, Locate) -> Option<Price>) -> bool {
        let (mut index, mut start) = (0, 0);
        for (at, &(locate, weight)) in self.breakers.weights.iter().enumerate() {
            let reference = self.references[&locate];
            index += u128::from(weight) * u128::from(price(at, locate).unwrap_or(reference).0);
            start += u128::from(weight) * u128::from(reference.0);
        }
        let percent = self.breakers.percents[usize::from(level) - 1];
        start > 0 && index * u128::from(WHOLE) <= start * u128::from(WHOLE - percent)
    }

    /// True from the match that starts the price test.
    pub(super) fn is_tested(&self, locate: Locate, roster: &Roster) -> bool {
        roster.listing(locate).short_test != ShortTest::Off
            || self.symbols.get(&locate).is_some_and(|it| it.must_start)
    }

    /// A phase of trading begins. In older days a held call that had lapsed gets an end then, and no event says so.
    pub(super) fn on_phase(&mut self) {
        self.symbols.values_mut().for_each(|symbol| symbol.is_held &= self.is_sixth);
    }

    /// The next event, and the match that it completes. `roster` has followed it.
    pub(super) fn on_event(
        &mut self,
        event: &Event,
        matched: Option<Match>,
        roster: &Roster,
    ) -> Result<(), Breach> {
        match event.body {
            EventBody::System(m) => self.is_over = m.code == b'C',
            EventBody::Enacted(m) => {
                m.deed.open().into_iter().for_each(|deed| self.on_deed(deed, roster))
            }
            EventBody::Broken(m) => self.on_broken(&m),
            EventBody::Collars(m) if m.reference.0 > 0 => return self.on_collars(&m, roster),
            EventBody::Crossed(m) => {
                let symbol = self.symbol(m.locate);
                (symbol.in_auction, symbol.is_uncrossed) = (false, false);
                if m.volume > 0 {
                    symbol.printed = m.price;
                    if std::mem::take(&mut symbol.auction_has_price) && symbol.record.1 == m.price {
                        symbol.restart_band(m.price, false);
                    }
                }
                self.touched.entry(m.locate).or_insert(Breach::SelfMatch);
            }
            EventBody::BreakerReached(m) => {
                let record = |weight: &(Locate, u32)| self.symbols[&weight.0].record;
                let prices = self.breakers.weights.iter().map(record).collect();
                let by_index = m.level > self.level && !self.is_declared;
                (self.level, self.reached) =
                    (m.level, by_index.then_some(Reached { level: m.level, prices }));
            }
            _ => {}
        }
        matched.map_or(Ok(()), |matched| self.on_match(&matched, roster))
    }

    fn on_deed(&mut self, deed: Deed, roster: &Roster) {
        self.is_declared |= matches!(deed, Deed::Breaker { .. });
        let Some(Target::Symbol(name)) = deed.subject().1 else { return };
        let Some(locate) = roster.locate(name) else { return };
        let (reference, symbol) =
            (roster.listing(locate).reference, self.symbols.entry(locate).or_default());
        match deed {
            Deed::Price { price, source, .. } => {
                symbol.record = (source.0, price);
                symbol.restart_band(if price.0 > 0 { price } else { reference }, true);
                if source.0 == 0 && price.0 > 0 {
                    symbol.lowest_of_operators =
                        symbol.lowest_of_operators.into_iter().chain([price]).min();
                }
                // The auction that runs may have lost the match that asked for the test.
                symbol.must_start = false;
                self.touched.insert(locate, Breach::Unrepaired);
            }
            Deed::PriceOfRecord { price, .. } => symbol.printed = price,
            Deed::SetLimit { limit: Limit::Reference, .. } | Deed::AddSymbol { .. } => {
                symbol.restart_band(reference, true);
                symbol.is_held |= self.holds_new_listings && matches!(deed, Deed::AddSymbol { .. });
                if self.is_sixth && reference.0 > 0 {
                    self.references.insert(locate, reference);
                    self.has_repair = true;
                    // The match that asked for the test may not be far enough below this price.
                    symbol.must_start = false;
                }
            }
            Deed::Hold { .. } => symbol.is_held = true,
            Deed::Uncross { .. } => (symbol.is_held, symbol.is_uncrossed) = (false, true),
            Deed::ShortTest { test, locate, .. } => {
                symbol.must_start = false;
                // An act has no locate.
                symbol.fall.take_if(|_| locate.0 == 0 || test != ShortTest::Started);
            }
            _ => {}
        }
    }

    fn on_broken(&mut self, m: &Broken) {
        self.has_repair = true;
        let (symbol, number) = (self.symbol(m.locate), m.match_number.0);
        // Tests also send busts that are made up.
        if symbol.matches.get(&number) == Some(&m.price) {
            symbol.matches.remove(&number);
            symbol.fall.iter_mut().for_each(|(_, matches)| _ = matches.remove(&number));
            symbol.fall.take_if(|(_, matches)| matches.is_empty() && symbol.in_auction);
        }
    }

    /// The widest moving band that a symbol can have; `None` = it has none.
    fn band(&self, locate: Locate, roster: &Roster) -> Option<Span> {
        let (listing, width) = (roster.listing(locate), self.pauses.width_of(locate));
        let has_band = self.pauses.has_band(locate, listing.reference);
        let middles = self.symbols.get(&locate)?.middles.filter(|_| has_band)?;
        join(
            Some(middles),
            (listing.around(middles.0, width).0, listing.around(middles.1, width).1),
        )
    }

    fn on_collars(&mut self, m: &Collars, roster: &Roster) -> Result<(), Breach> {
        let (band, symbol) = (self.band(m.locate, roster), self.symbol(m.locate));
        symbol.collars = join(symbol.collars, (m.lower, m.upper));
        let breach = if symbol.was_repaired { Breach::Unrepaired } else { Breach::SelfMatch };
        ensure(band.is_some_and(|(low, high)| (low..=high).contains(&m.reference)), breach)
    }

    fn on_match(&mut self, matched: &Match, roster: &Roster) -> Result<(), Breach> {
        let m @ Executed { locate, price, match_number: MatchNumber(number), .. } =
            matched.sides[0];
        ensure(
            matched.sides.iter().all(|it| it.is_self_match() == matched.is_self_match),
            Breach::SelfMatch,
        )?;
        let (band, symbol) = (self.band(locate, roster), self.symbols.entry(locate).or_default());
        let is_inside =
            |span: Option<Span>| span.is_none_or(|(low, high)| (low..=high).contains(&price));
        let goes_on = std::mem::replace(&mut symbol.in_auction, m.in_auction());
        if m.in_auction() && !goes_on {
            ensure(!symbol.is_held, Breach::Uncollared)?;
            let collars = band.and_then(|band| join(symbol.collars, band));
            let breach = if symbol.was_repaired { Breach::Unrepaired } else { Breach::Uncollared };
            ensure(m.liquidity != b'C' || symbol.is_uncrossed || is_inside(collars), breach)?;
            let is_alone = self.is_sixth && matched.sides[0].account == matched.sides[1].account;
            let may_set_price = !is_alone || symbol.is_uncrossed || is_inside(collars);
            ensure(matched.is_self_match || may_set_price, Breach::SelfMatch)?;
        }
        symbol.matches.insert(number, price);
        if !m.in_auction() {
            symbol.printed = price;
        }
        if !matched.is_self_match {
            symbol.auction_has_price |= m.in_auction();
            (symbol.record, symbol.middles) =
                ((number, price), join(symbol.middles, (price, price)));
        }
        let listing = roster.listing(locate);
        let kept = u64::from(WHOLE - roster.short_test_percent);
        let threshold = Price((u64::from(listing.reference.0) * kept / u64::from(WHOLE)) as u32);
        let may_start = roster.short_test_percent > 0 && listing.short_test != ShortTest::Started;
        match &mut symbol.fall {
            Some((threshold, matches)) => matches.extend((price <= *threshold).then_some(number)),
            None if may_start && price <= threshold && !matched.is_self_match => {
                (symbol.fall, symbol.must_start) = (Some((threshold, [number].into())), true);
            }
            None => {}
        }
        self.touched.insert(locate, Breach::SelfMatch);
        Ok(())
    }

    pub(super) fn end_command(&mut self, roster: &Roster) -> Result<(), Breach> {
        self.is_declared = false;
        for (locate, breach) in std::mem::take(&mut self.touched) {
            let symbol = &self.symbols[&locate];
            if symbol.in_auction {
                continue;
            }
            ensure(symbol.printed == symbol.record.1, breach)?;
            ensure(!symbol.must_start, Breach::NoTest)?;
            let has_no_ground = symbol.fall.as_ref().is_some_and(|(_, matches)| matches.is_empty());
            let is_on = roster.listing(locate).short_test == ShortTest::Started;
            ensure(!(has_no_ground && is_on), Breach::Unrepaired)?;
        }
        let reached = self.reached.as_ref().filter(|_| std::mem::take(&mut self.has_repair));
        ensure(reached.is_none_or(|reached| self.may_stand(reached)), Breach::Unrepaired)
    }

    /// True when the index is at this level with the lowest price that could have taken the place of each busted one. From core
    /// version 6 on any later price could have done so.
    fn may_stand(&self, reached: &Reached) -> bool {
        self.reaches(reached.level, |at, locate| {
            let ((source, price), symbol) = (reached.prices[at], &self.symbols[&locate]);
            let stands = source == 0 || symbol.matches.contains_key(&source);
            let stood = match stands && !self.is_sixth {
                true if price.0 > 0 => price,
                _ => symbol.matches.values().copied().fold(self.references[&locate], Price::min),
            };
            Some(symbol.lowest_of_operators.map_or(stood, |set| set.min(stood)))
        })
    }
}
