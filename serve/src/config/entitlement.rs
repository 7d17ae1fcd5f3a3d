//! How much market data somebody may see, as the configuration says it.

use rialto_control::config::serve::Section;

const ALLOWED: &str = "must be \"L1\" (best prices), \"L2-5\" or \"L2-10\" (so many price levels), \"L2\" (all price \
                       levels) or \"L3\" (every order)";

/// How deep somebody may look into the books. Each level includes those before it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum DataLevel {
    /// Best prices, trades, candles and statistics.
    Best,
    /// Five price levels of each side.
    Five,
    /// Ten price levels of each side.
    Ten,
    /// All price levels.
    Levels,
    /// Every order.
    Orders,
}

impl DataLevel {
    /// From the lowest to the highest.
    pub const ALL: [DataLevel; 5] =
        [DataLevel::Best, DataLevel::Five, DataLevel::Ten, DataLevel::Levels, DataLevel::Orders];

    /// Its word in the configuration and in answers.
    pub fn text(self) -> &'static str {
        match self {
            DataLevel::Best => "L1",
            DataLevel::Five => "L2-5",
            DataLevel::Ten => "L2-10",
            DataLevel::Levels => "L2",
            DataLevel::Orders => "L3",
        }
    }

    /// The level of a word.
    pub fn of(text: &str) -> Option<DataLevel> {
        DataLevel::ALL.into_iter().find(|level| level.text() == text)
    }

    /// The lowest level that shows so many price levels of each side.
    pub fn of_depth(depth: usize) -> DataLevel {
        let shows = |level: &DataLevel| level.depth() >= depth;
        DataLevel::ALL.into_iter().find(shows).unwrap_or(DataLevel::Orders)
    }

    /// Price levels of each side that it shows; `usize::MAX` = all.
    pub fn depth(self) -> usize {
        match self {
            DataLevel::Best => 1,
            DataLevel::Five => 5,
            DataLevel::Ten => 10,
            DataLevel::Levels | DataLevel::Orders => usize::MAX,
        }
    }
}

/// What somebody may see of the market. By default everything at once.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Entitlement {
    /// How deep.
    pub level: DataLevel,
    /// Only after the configured delay.
    pub delayed: bool,
}

impl Default for Entitlement {
    fn default() -> Entitlement {
        Entitlement { level: DataLevel::Orders, delayed: false }
    }
}

/// Reads the keys `level` and `delayed` of a table. What is not there is as in `default`.
pub fn read(
    s: &mut Section,
    level: &'static str,
    delayed: &'static str,
    default: Entitlement,
) -> Entitlement {
    Entitlement {
        level: s.optional(level, ALLOWED, DataLevel::of).unwrap_or(default.level),
        delayed: s.flag(delayed, default.delayed),
    }
}
