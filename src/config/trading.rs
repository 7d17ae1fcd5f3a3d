//! `[orders]`, `[auctions]` and `[breakers]` -> the rules that a day has beyond continuous trading.
//!
//! Consumes these tables, and what `fees` has read; produces the [`Trading`] of a Genesis and the times of a day's calls. Must
//! not know the day before: `topology` carries orders and volumes over.

use super::fees::Tiers;
use super::hours::{DAY_S, Hours, time_of_day};
use super::symbols::{Symbols, symbol_name};
use super::table::{Fault, Section, decimal};
use super::value::{Table, Value};
use super::{Config, DayEnd, DayTimes, Schedule};
use crate::exchange::act::WHOLE;
use crate::exchange::command::Phase;
use crate::exchange::genesis::{Auctions, Breakers, LASTING_MAX, Pauses, Trading};
use crate::types::*;
use std::collections::BTreeMap;

const SECOND_NS: u64 = 1_000_000_000;
/// As at KRX. The timer ends a day at most 10 s after the last random end, and `topology` allows it a minute.
const RANDOM_MS_MAX: u32 = 30_000;

/// What the configuration says about order types, auctions, breakers and fees.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct TradingConfig {
    /// What every day has. Dates, times and tiers are not filled in.
    pub rules: Trading,
    /// Length of the opening call, s; 0 = there is none.
    pub opening_seconds: u32,
    /// Length of the closing call, s; 0 = there is none.
    pub closing_seconds: u32,
    /// `breakers.until`, seconds after midnight in the venue's zone.
    pub breakers_until: Option<u32>,
    /// Which rates of `rules.fees` a firm gets.
    pub tiers: Tiers,
}

pub(super) fn read_orders(table: Table, rules: &mut Trading, faults: &mut Vec<Fault>) {
    let mut s = Section::new("orders", table);
    [rules.icebergs, rules.hidden, rules.stops, rules.good_till] =
        ["icebergs", "hidden", "stops", "good_till"].map(|key| s.flag(key, false));
    let orders_max = s.number_or("lasting_max", 0, 0..=LASTING_MAX, "orders");
    let days = s.number_or("lasting_days", 90, 1..=3_650, "days");
    if orders_max > 0 {
        (rules.lasting.orders_max, rules.lasting.days) = (orders_max, days);
    }
    s.finish(faults);
}

/// `pause_percent` in 1/10,000 %; `None` when it is absent or has a fault.
pub(super) fn read_pause(s: &mut Section) -> Option<u32> {
    let value = s.take("pause_percent")?;
    let percent = decimal(&value, 4).filter(|&percent| percent < WHOLE.into());
    if percent.is_none() {
        let allowed = "must be a percentage such as 5 or 7.5, below 100; 0 = no moving band";
        s.fault("pause_percent", Some(value.to_string()), allowed);
    }
    percent.map(|percent| percent as u32)
}

/// `hours`: `None` if they have faults.
pub(super) fn read_auctions(
    table: Table,
    (hours, symbols): (Option<&Hours>, &Symbols),
    trading: &mut TradingConfig,
    faults: &mut Vec<Fault>,
) {
    let mut s = Section::new("auctions", table);
    let [opening, closing] = ["opening_seconds", "closing_seconds"]
        .map(|key| s.number_or(key, 0, 0..=DAY_S - 1, "seconds"));
    let reopening = s.number("reopening_seconds", Some(0), 0..=DAY_S.into(), "seconds");
    let spread_ms = s.number_or("random_ms", 5_000, 0..=RANDOM_MS_MAX, "ms");
    let extensions_max = s.number_or("extensions_max", 2, 0..=100, "extensions") as u8;
    let percent = read_pause(&mut s).unwrap_or(0);
    let window_seconds = s.number_or("window_seconds", 300, 1..=DAY_S, "seconds");
    let pauses = Pauses { percent, symbols: symbols.pauses.clone(), window_seconds };
    if pauses.any() {
        if reopening == Some(0) {
            let allowed =
                "must be above 0 with pause_percent: a pause ends with a call of this length";
            s.fault("reopening_seconds", None, allowed);
        }
        trading.rules.pauses = pauses;
    }
    if let Some(hours) = hours {
        check_calls(&mut s, hours, opening, closing);
    }
    let reopening_seconds = reopening.unwrap_or(0) as u32;
    trading.rules.auctions = Some(Auctions { reopening_seconds, spread_ms, extensions_max });
    (trading.opening_seconds, trading.closing_seconds) = (opening, closing);
    s.finish(faults);
}

/// The calls of a usual day must leave time for continuous trading.
fn check_calls(s: &mut Section, hours: &Hours, opening: u32, closing: u32) {
    let between = |from: u32, to: u32| (to + DAY_S - from - 1) % DAY_S + 1;
    let (seconds, opening_inside) = match (hours.schedule, hours.day.end) {
        (Schedule::Daily { open, close }, _) => (between(open, close), 0),
        (Schedule::Immediate, DayEnd::At(end)) => (between(hours.day.begin, end), opening),
        (Schedule::Immediate, DayEnd::After(seconds)) => (seconds as u32, opening),
        (Schedule::Immediate, DayEnd::Never) => {
            if closing > 0 {
                let allowed = "needs venue.close, venue.end or venue.trial_day_seconds";
                s.fault("closing_seconds", Some(closing.to_string()), allowed);
            }
            return;
        }
    };
    if opening_inside >= seconds {
        let allowed = format!("must be less than the {seconds} s that a day lasts");
        s.fault("opening_seconds", Some(opening.to_string()), allowed);
    } else if closing >= seconds - opening_inside {
        let open = seconds - opening_inside;
        let allowed = format!("must be less than the {open} s from the opening to the close");
        s.fault("closing_seconds", Some(closing.to_string()), allowed);
    }
}

/// `hours`: `None` if they have faults.
pub(super) fn read_breakers(
    table: Table,
    (hours, symbols): (Option<&Hours>, &Symbols),
    trading: &mut TradingConfig,
    faults: &mut Vec<Fault>,
) {
    let mut s = Section::new("breakers", table);
    let percents = s.take("percents").map_or([70_000, 130_000, 200_000], |value| {
        levels(&value).unwrap_or_else(|| {
            let allowed =
                "must be three rising percentages above 0 and below 100, such as [7, 13, 20]";
            s.fault("percents", Some(value.to_string()), allowed);
            [0; 3]
        })
    });
    let halt_seconds = s.number_or("halt_seconds", 900, 1..=DAY_S, "seconds");
    let clock = "must be a time of day such as \"15:25\"";
    let until = s.optional("until", clock, |text| Some((time_of_day(text)?, format!("{text:?}"))));
    if let Some(((until, text), hours)) = until.clone().zip(hours) {
        let after = |open: u32, time: u32| (time + DAY_S - open) % DAY_S;
        match (hours.schedule, hours.day.end) {
            (_, DayEnd::After(_)) => {
                s.fault("until", Some(text), "cannot be combined with venue.trial_day_seconds")
            }
            (Schedule::Daily { open, close }, _)
                if after(open, until) > after(open + 1, close) + 1 =>
            {
                s.fault("until", Some(text), "must be between venue.open and venue.close")
            }
            _ => {}
        }
    }
    let weights = read_weights(&mut s, symbols);
    trading.rules.breakers = Some(Breakers { percents, halt_seconds, until: Nanos(0), weights });
    trading.breakers_until = until.map(|(until, _)| until);
    s.finish(faults);
}

fn levels(value: &Value) -> Option<[u32; 3]> {
    let Value::Array(items) = value else { return None };
    let percent = |item| u32::try_from(decimal(item, 4)?).ok().filter(|n| (1..WHOLE).contains(n));
    let levels: Vec<u32> = items.iter().map(percent).collect::<Option<_>>()?;
    levels.try_into().ok().filter(|levels: &[u32; 3]| levels.is_sorted_by(|a, b| a < b))
}

fn read_weights(s: &mut Section, symbols: &Symbols) -> Vec<(Locate, u32)> {
    let names = symbols.specs.iter().map(|spec| spec.symbol);
    let locates: BTreeMap<Symbol, Locate> = names.zip((1..).map(Locate)).collect();
    let mut weights = BTreeMap::new();
    for (name, value) in s.pairs("weights") {
        let locate = symbol_name(&name).and_then(|symbol| locates.get(&symbol).copied());
        let weight = decimal(&value, 0).and_then(|n| u32::try_from(n).ok()).filter(|&n| n > 0);
        let allowed = match locate.zip(weight) {
            None => {
                "must be { SYMBOL = shares } with symbols of this file and 1 to 4294967295 shares"
            }
            Some((locate, _))
                if symbols.bands.binary_search_by_key(&locate, |b| b.locate).is_err() =>
            {
                "needs a reference in this symbol's table: the index begins with that price"
            }
            Some((locate, weight)) => {
                weights.insert(locate, weight);
                continue;
            }
        };
        s.fault("weights", Some(format!("{name} = {value}")), allowed);
    }
    weights.into_iter().collect()
}

impl Config {
    /// The rules of the trading date `days`, for firms that have not traded before.
    pub(super) fn trading_of(&self, days: u64) -> Trading {
        let mut rules = self.trading.rules.clone();
        if rules.lasting.orders_max > 0 || rules.fees.is_some() {
            rules.lasting.date = days as u32;
        }
        if let Some(breakers) = &mut rules.breakers {
            breakers.until = self.breakers_until(days);
        }
        self.trading.tiers.assign(&self.firms, &mut rules);
        rules
    }

    /// [`Breakers::until`] of a trading date. On a half day it keeps its distance from the close.
    pub(crate) fn breakers_until(&self, days: u64) -> Nanos {
        let Some(until) = self.trading.breakers_until else { return Nanos(0) };
        let times = self.open_day_times(days);
        match (self.schedule, times.market) {
            (Schedule::Daily { close, .. }, Some((_, closes))) => {
                let before = u64::from((close + DAY_S - until) % DAY_S);
                Nanos(closes.0.saturating_sub(before * SECOND_NS))
            }
            // A day that passes midnight has its late hours on the evening before its date.
            _ if times.begins < self.midnight(days) && until >= self.day.begin => {
                self.instant(days.saturating_sub(1), until)
            }
            _ => self.instant(days, until),
        }
    }

    /// The phases of a day with auctions whose Genesis has the time `begun`, by rising time. A market that opens at once has
    /// its calls at the begin and at the end of the day.
    #[cfg_attr(not(feature = "cli"), allow(dead_code))]
    pub(crate) fn phases(&self, times: &DayTimes, begun: Nanos) -> Vec<(Nanos, Phase)> {
        let TradingConfig { opening_seconds, closing_seconds, .. } = self.trading;
        let [opening, closing] =
            [opening_seconds, closing_seconds].map(|s| u64::from(s) * SECOND_NS);
        let (call, opens, closes) = match times.market {
            Some((opens, closes)) => (Nanos(opens.0.saturating_sub(opening)), opens, Some(closes)),
            // From time 0: a clock that is set back does not close such a market.
            None if opening == 0 => (Nanos(0), Nanos(0), times.ends),
            None => (Nanos(0), begun.plus(opening), times.ends),
        };
        let mut phases = vec![(call, Phase::OpeningCall), (opens, Phase::Open)];
        if let Some(closes) = closes.filter(|_| closing > 0 || times.market.is_some()) {
            let call = Nanos(closes.0.saturating_sub(closing)).max(opens);
            phases.extend([(call, Phase::ClosingCall), (closes.max(call), Phase::Closed)]);
        }
        // Of two phases with the same time the timer sends the later one.
        phases
    }
}

#[cfg(all(test, feature = "cli"))]
mod tests;
