//! `[breakers]` -> the index, and the falls of it that halt the whole market.

use super::hours::{DAY_S, Hours, time_of_day};
use super::symbols::{Symbols, symbol_name};
use super::table::{Fault, Section, decimal};
use super::value::{Table, Value};
use super::{Config, DayEnd, Schedule, TradingConfig};
use rialto_base::types::units::SECOND;
use rialto_base::types::*;
use rialto_exchange::act::WHOLE;
use rialto_exchange::genesis::Breakers;
use std::collections::BTreeMap;

/// `hours`: `None` if they have faults.
pub(super) fn read_breakers(
    table: Table,
    (hours, symbols): (Option<&Hours>, &Symbols),
    trading: &mut TradingConfig,
    faults: &mut Vec<Fault>,
    doubts: &mut Vec<String>,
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
        match (hours.schedule, hours.day.end) {
            (_, DayEnd::After(_)) => {
                s.fault("until", Some(text), "cannot be combined with venue.trial_day_seconds")
            }
            (Schedule::Daily { open, close }, _) if !is_within(until, open, close) => doubts.push(
                format!("breakers.until = {text}: is not between venue.open and venue.close"),
            ),
            _ => {}
        }
    }
    let weights = read_weights(&mut s, symbols);
    trading.rules.breakers = Some(Breakers { percents, halt_seconds, until: Nanos(0), weights });
    trading.breakers_until = until.map(|(until, _)| until);
    s.finish(faults);
}

/// All are seconds after midnight, and the hours may span one.
fn is_within(time: u32, open: u32, close: u32) -> bool {
    let after = |from: u32, time: u32| (time + DAY_S - from) % DAY_S;
    after(open, time) <= after(open + 1, close) + 1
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
    /// [`Breakers::until`] of a trading date. On a half day it keeps its distance from the close.
    pub fn breakers_until(&self, days: u64) -> Nanos {
        let Some(until) = self.trading.breakers_until else { return Nanos(0) };
        let times = self.open_day_times(days);
        match (self.schedule, times.market) {
            (Schedule::Daily { open, close }, Some((_, closes)))
                if is_within(until, open, close) =>
            {
                let before = u64::from((close + DAY_S - until) % DAY_S);
                Nanos(closes.0.saturating_sub(before * SECOND))
            }
            _ => self.instant_in_day(days, until),
        }
    }
}
