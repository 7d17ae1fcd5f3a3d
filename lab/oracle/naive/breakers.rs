//! The breakers of the whole market, and what a repair makes of their levels.

use super::Naive;
use rialto_base::types::units::SECOND;
use rialto_base::types::*;
use rialto_exchange::act::{Deed, Limit, Target, WHOLE};
use rialto_exchange::command::Phase;
use rialto_exchange::event::{BreakerLevels, BreakerReached};
use rialto_exchange::genesis::Breakers;

/// The index when the day begins, in 1/100,000,000.
const INDEX_FIRST: u64 = 1_000 * 100_000_000;

/// Match and price of record of each symbol, by locate - 1.
type Prices = Vec<(u64, u32)>;

/// What the breakers have done today.
#[derive(Clone, Default)]
pub(super) struct Breaker {
    /// The highest level reached, and when.
    pub level: u8,
    pub since: u64,
    /// Its halt goes on.
    pub halts: bool,
    /// Each time that a level was reached, the lowest level first.
    reached: Vec<Reached>,
    /// Of the Ticks at which the index was at a level: the prices with the lowest index, then the last ones for each level.
    witnesses: [Prices; 4],
}

/// A level of the breakers was reached.
#[derive(Clone)]
struct Reached {
    level: u8,
    time: u64,
    /// Those of that time. `None` = an operator has asked for it.
    prices: Option<Prices>,
}

impl Breaker {
    /// The reason of its halt on the feed.
    pub(super) fn code(&self) -> Option<Alpha<4>> {
        self.halts.then_some(Alpha([b'M', b'W', b'C', b'0' + self.level]))
    }
}

impl Naive {
    fn breakers(&self) -> &Breakers {
        self.genesis.trading.breakers.as_ref().expect("a day with breakers")
    }

    pub(super) fn say_breaker_levels(&mut self) {
        let Some(breakers) = &self.genesis.trading.breakers else { return };
        if breakers.weights.is_empty() {
            return;
        }
        let value = |percent| INDEX_FIRST * u64::from(WHOLE - percent) / u64::from(WHOLE);
        let [first, second, third] = breakers.percents.map(value);
        self.say(BreakerLevels { first, second, third });
    }

    /// True when the halt of a level 1 or 2 that was reached at `since` has had its time.
    fn is_halt_over(&self, since: u64) -> bool {
        self.now >= since + u64::from(self.breakers().halt_seconds) * SECOND
    }

    /// The price from which a symbol of the index starts: the last reference price that it has had.
    fn base(&self, locate: Locate) -> u32 {
        let own = Target::Symbol(self.symbol(locate));
        let done = self.records.iter().rev().filter(|record| record.is_done());
        let mut set = done.filter_map(|record| match record.deed {
            Deed::SetLimit { target, limit: Limit::Reference, value: value @ 1.., .. }
                if target == own && self.rules.repairs_references() =>
            {
                Some(value as u32)
            }
            _ => None,
        });
        let first = self.genesis.references.iter().find(|reference| reference.locate == locate);
        set.next().unwrap_or(first.expect("Genesis was checked").price.0)
    }

    /// The weighted sum of these prices. A symbol without one counts with its base.
    fn index(&self, prices: &[(u64, u32)]) -> u128 {
        let part = |&(locate, weight): &(Locate, u32)| {
            let last = prices.get(locate.0 as usize - 1).map_or(0, |price| price.1);
            u128::from(weight) * u128::from(if last == 0 { self.base(locate) } else { last })
        };
        let breakers = self.genesis.trading.breakers_after_splits().expect("a day with breakers");
        breakers.weights.iter().map(part).sum()
    }

    /// The highest level that the index reaches at `time` with these prices; 0 = none.
    fn level_at(&self, prices: &[(u64, u32)], time: u64) -> u8 {
        let (breakers, index, base) = (self.breakers(), self.index(prices), self.index(&[]));
        let is_late = breakers.until.0 != 0 && time >= breakers.until.0;
        let is_reached = |level: &u8| {
            let left = u128::from(WHOLE - breakers.percents[usize::from(*level) - 1]);
            base > 0 && index * u128::from(WHOLE) <= base * left && (*level == 3 || !is_late)
        };
        (1..=3).rfind(is_reached).unwrap_or(0)
    }

    fn present_prices(&self) -> Prices {
        self.locates().map(|locate| self.priced(locate)).collect()
    }

    /// The level that the index is at; 0 while it does not count.
    fn present_level(&self) -> u8 {
        let counts = self.phase == Phase::Open && !self.is_booked;
        match counts && self.genesis.trading.breakers.is_some() {
            true => self.level_at(&self.present_prices(), self.now),
            false => 0,
        }
    }

    fn look_at_index(&mut self) {
        let level = self.present_level();
        if level > self.breaker.level {
            self.reach_level(level, Some(self.present_prices()));
        }
    }

    /// Between two Ticks.
    pub(super) fn halt_at_once(&mut self) {
        if self.rules.halts_at_once() {
            self.look_at_index();
        }
    }

    /// At a Tick: ends a breaker's halt, and begins one.
    pub(super) fn watch_index(&mut self) {
        if self.breaker.halts && self.breaker.level < 3 && self.is_halt_over(self.breaker.since) {
            self.breaker.halts = false;
            self.announce_halt(Target::Market);
        }
        self.look_at_index();
        let (level, prices) = (usize::from(self.present_level()), self.present_prices());
        if level > 0 && self.index(&prices) < self.index(&self.breaker.witnesses[0]) {
            self.breaker.witnesses[0] = prices.clone();
        }
        self.breaker.witnesses[1..][..level].fill(prices);
    }

    pub(super) fn reach_level(&mut self, level: u8, prices: Option<Prices>) {
        (self.breaker.level, self.breaker.since, self.breaker.halts) = (level, self.now, true);
        self.breaker.reached.push(Reached { level, time: self.now, prices });
        self.say(BreakerReached { level, zero: [0; 7] });
        self.announce_halt(Target::Market);
    }

    /// Goes through the day's breakers again, with `right` in place of a price that `is_wrong`.
    pub(super) fn correct_index(
        &mut self,
        locate: Locate,
        is_wrong: impl Fn((u64, u32)) -> bool,
        right: (u64, u32),
    ) {
        let breakers = self.genesis.trading.breakers.iter();
        if !breakers.flat_map(|it| &it.weights).any(|weight| weight.0 == locate) {
            return;
        }
        let Breaker { reached, witnesses, .. } = &mut self.breaker;
        for prices in reached.iter_mut().filter_map(|it| it.prices.as_mut()).chain(witnesses) {
            let price = prices.get_mut(locate.0 as usize - 1).filter(|price| is_wrong(**price));
            price.into_iter().for_each(|price| *price = right);
        }
        self.judge_levels();
    }

    /// Gives back the levels that the prices which stand do not reach.
    pub(super) fn judge_levels(&mut self) {
        let (before, mut standing) = (self.breaker.reached.clone(), Vec::<Reached>::new());
        for mut reached in before.clone() {
            if let Some(prices) = &reached.prices {
                reached.level = reached.level.min(self.level_at(prices, reached.time));
            }
            if reached.level > standing.last().map_or(0, |last| last.level) {
                standing.push(reached);
            }
        }
        for level in (1..=self.breaker.level).filter(|_| self.rules.confirms_levels()) {
            let times = before.iter().filter(|it| it.level >= level).map(|it| it.time);
            let time = times.min().expect("the highest level was reached");
            let mut later = self.breaker.witnesses.iter().cloned().chain([self.present_prices()]);
            let prices = later.find(|prices| self.level_at(prices, time) >= level);
            if prices.is_some() && standing.iter().all(|it| it.level != level) {
                standing.push(Reached { level, time, prices });
            }
        }
        standing.sort_by_key(|it| it.level);
        let (level, since) = standing.last().map_or((0, None), |it| (it.level, Some(it.time)));
        self.breaker.reached = standing;
        if level == self.breaker.level {
            return;
        }
        let halted = self.breaker.halts;
        self.breaker.halts &= since.is_some_and(|since| !self.is_halt_over(since));
        (self.breaker.level, self.breaker.since) = (level, since.unwrap_or(0));
        self.say(BreakerReached { level, zero: [0; 7] });
        if level == 0 && self.rules.has_standard_letters() {
            self.say_breaker_levels();
        }
        if halted {
            self.announce_halt(Target::Market);
        }
    }
}
