//! The rules that a day has beyond continuous trading.
//!
//! Consumes `[orders]`, and what `auctions`, `breakers` and `fees` have read; produces the [`Trading`] of a Genesis. Must not
//! know the day before: `rialto_node::day` carries orders and volumes over.

use super::Config;
use super::fees::Tiers;
use super::table::{Fault, Section};
use super::value::Table;
use rialto_exchange::genesis::{LASTING_MAX, Trading};

/// What the configuration says about order types, auctions, breakers and fees.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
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
}

#[cfg(all(test, feature = "cli"))]
mod tests;
