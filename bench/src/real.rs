//! The real venue: the one market with fees, limits, bands and further order types that all benchmarks can run.
//!
//! Produces its tables of `rialto.toml`, and says which new orders are unusual. It uses only keys that the last release
//! knows, so that `--against` can run that release. Must not know who sends orders, or how.

use std::fmt::Write;
use std::ops::RangeInclusive;

use rialto_base::random::SplitMix64;
use rialto_base::types::{Price, Quantity};
use rialto_load::flow::SymbolFlow;

/// Symbols.
pub const SYMBOLS: u32 = 100;
/// Firms that trade. One more has the account for the fees.
pub const FIRMS: u32 = 20;
/// Accounts that trade.
pub const ACCOUNTS: u32 = 2_000;
/// Shares that an iceberg shows.
pub const PEAK: Quantity = Quantity(25);
/// The sizes of an iceberg: more than one peak, and at most the 50 that the exchange allows.
pub const ICEBERG_SHARES: RangeInclusive<u32> = PEAK.0 + 1..=50 * PEAK.0;
/// All symbols open at 200.00, and stay within 4% of that: inside the collars and the moving band.
pub const FLOW: SymbolFlow = SymbolFlow {
    start: Price(2_000_000),
    tick: Price(100),
    lowest: Price(1_920_000),
    highest: Price(2_080_000),
    lot: Quantity(1),
    weight: 1,
};
/// One new order in so many is unusual.
const UNUSUAL_ONE_IN: u64 = 20;

/// The rules in each `[[firm]]`. Every order is checked against these limits, and none reaches them.
const FIRM_KEYS: &str = r#"order_quantity_max = 50000
order_notional_max = "10000000.00"
day_shares_max = 100000000000
open_orders_max = 100000
collar_percent = 15
self_match = "oldest"
"#;
/// The rules that have tables of their own.
const TABLES: &str = r#"
[orders]
icebergs = true
hidden = true
stops = true
good_till = true

[auctions]
pause_percent = 10
reopening_seconds = 300

[fees]
account = "FEES"

[[fees.schedule]]
name = "STANDARD"
remove = "0.0030"
add = "-0.0020"
hidden = "-0.0010"

[[firm]]
name = "FEES"

[[account]]
name = "FEES"
firm = "FEES"
"#;
/// Funds and limits in each `[[account]]`, also of venues without rules. No benchmark uses them up.
pub const ACCOUNT_KEYS: &str = r#"cash = "1000000000.00"
shares = 1000000000
order_quantity_max = 100000
order_notional_max = "50000000.00"
day_shares_max = 1000000000000
"#;

/// Which rules a benchmark's venue has.
#[derive(Clone, Copy, PartialEq, Eq, Debug, clap::ValueEnum)]
pub enum Rules {
    /// Funds and limits of accounts; all orders are plain.
    Plain,
    /// The real venue: also fees, limits of firms, collars, moving bands, self-match prevention, and 5% unusual orders.
    Venue,
}

/// Name of a symbol, from 0.
pub fn symbol(index: u32) -> String {
    format!("S{index}")
}

/// Name of an account, from 0.
pub fn account(index: u32) -> String {
    format!("{index:04}")
}

/// Name of the firm of an account, and of the session with the same number. An even number and the next one never share
/// a firm. Each firm has even and odd numbers, which are the streams' buyers and sellers.
pub fn firm(index: u32) -> String {
    format!("F{:03}", firm_index(index))
}

/// The number of that firm, from 0.
pub fn firm_index(index: u32) -> u32 {
    (index + index / FIRMS % 2) % FIRMS
}

/// Half of the accounts of the firm of session `index`: those whose numbers are even or odd as this one is.
pub fn accounts_beside(index: u32) -> impl Iterator<Item = u32> {
    (index % (2 * FIRMS)..ACCOUNTS).step_by(2 * FIRMS as usize)
}

/// The keys of `[venue]` that go with [`tables`]. In the real venue each trading firm sets its own prevention.
pub fn venue_keys(rules: Rules) -> &'static str {
    match rules {
        Rules::Plain => "matches_max = 0\nself_match = \"none\"\n",
        Rules::Venue => "self_match = \"none\"\n",
    }
}

/// Symbols, firms and accounts, with their rules if `rules` has any. `reference` is each symbol's price before its first
/// match. The caller adds the sessions and [`venue_keys`].
pub fn tables(rules: Rules, reference: &str) -> String {
    let (symbol_keys, firm_keys, tables) = match rules {
        Rules::Plain => (String::new(), "", ""),
        Rules::Venue => (format!("reference = \"{reference}\"\n"), FIRM_KEYS, TABLES),
    };
    // Writing to a String cannot fail.
    let mut t = String::new();
    for name in (0..SYMBOLS).map(symbol) {
        let _ = write!(t, "\n[[symbol]]\nname = \"{name}\"\nprotection = \"25.00\"\n{symbol_keys}");
    }
    for name in (0..FIRMS).map(firm) {
        let _ = write!(t, "\n[[firm]]\nname = \"{name}\"\n{firm_keys}");
    }
    for (name, firm) in (0..ACCOUNTS).map(|index| (account(index), firm(index))) {
        let _ = write!(t, "\n[[account]]\nname = \"{name}\"\nfirm = \"{firm}\"\n{ACCOUNT_KEYS}");
    }
    t + tables
}

/// A limit order that is not plain.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Unusual {
    /// Shows [`PEAK`] shares at a time.
    Iceberg,
    /// Shows nothing.
    Hidden,
    /// Waits for a match at its stop price.
    Stop,
    /// Expires after some seconds.
    GoodTill,
}

/// Chooses 5% of a sender's new orders at random, and gives them the four kinds in turn.
#[derive(Clone, Debug)]
pub struct Mix {
    random: SplitMix64,
    chosen: usize,
    given: usize,
}

impl Mix {
    /// The same seed gives the same choices.
    pub fn new(seed: u64) -> Mix {
        Mix { random: SplitMix64::new(seed), chosen: 0, given: 0 }
    }

    /// The kind of the next new order. If `fits` refuses a kind for this order, a later order gets it.
    pub fn next(&mut self, fits: impl Fn(Unusual) -> bool) -> Option<Unusual> {
        use Unusual::*;
        self.chosen += usize::from(self.random.draw().is_multiple_of(UNUSUAL_ONE_IN));
        let kind = [Iceberg, Hidden, Stop, GoodTill][self.given % 4];
        let is_given = self.given < self.chosen && fits(kind);
        self.given += usize::from(is_given);
        is_given.then_some(kind)
    }
}
