//! When a day's symbols stop matching: calls, moving bands, and the breakers of the market.

use crate::state::state_hash::mix;
use rialto_base::types::*;

layout! {
    /// Calls and their auctions.
    pub struct Auctions: 9 {
        /// Length of the call after a halt or a pause, s. 0 = trading goes on at once after a halt.
        0 reopening_seconds: u32,
        /// A timed call ends up to this much later, ms.
        4 spread_ms: u32,
        /// How often a call may be extended for its price.
        8 extensions_max: u8,
    }
}

nested!(Auctions);

/// An outage up to this long is taken for a failover, and prolongs no call, ns.
pub(crate) const FAILOVER_NS: u64 = 2_000_000_000;

impl Auctions {
    /// The longest time that members get after an outage before a call ends, ns: that of a re-opening call, else a minute.
    pub fn grace_ns(&self) -> u64 {
        let seconds = if self.reopening_seconds > 0 { self.reopening_seconds } else { 60 };
        u64::from(seconds) * 1_000_000_000
    }

    /// How much later than its time a call ends that `command` gives an end, ns. `seed` is the day's, which members do not
    /// know.
    pub fn delay(&self, seed: u64, command: Seq, locate: Locate) -> u64 {
        const ODD: u64 = 0x9E37_79B9_7F4A_7C15;
        let drawn = mix(mix(seed ^ command.0, ODD) ^ u64::from(locate.0), ODD ^ seed);
        drawn % u64::from(self.spread_ms.max(1)) * 1_000_000
    }
}

/// Moving bands.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Pauses {
    /// Distance of the band's ends from its middle, in 1/10,000 %; 0 = no band. Also for symbols that an act adds.
    pub percent: u32,
    /// Symbols with another distance, by locate.
    pub symbols: Vec<(Locate, u32)>,
    /// The middle is the mean price of this time, s.
    pub window_seconds: u32,
}

impl Pauses {
    /// The distance of a symbol.
    pub fn percent_of(&self, locate: Locate) -> u32 {
        let own = self.symbols.binary_search_by_key(&locate, |entry| entry.0);
        own.map_or(self.percent, |at| self.symbols[at].1)
    }

    /// True when a symbol may have a band.
    pub fn any(&self) -> bool {
        self.percent != 0 || self.symbols.iter().any(|entry| entry.1 != 0)
    }
}

/// Halts of the whole market.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Breakers {
    /// What the index must lose for levels 1 to 3, rising, in 1/10,000 %.
    pub percents: [u32; 3],
    /// Length of the halt at levels 1 and 2, s.
    pub halt_seconds: u32,
    /// From this time on the index no longer brings levels 1 and 2; 0 = it always does.
    pub until: Nanos,
    /// Shares of each symbol in the index, by locate. Without any, only an operator declares a level.
    pub weights: Vec<(Locate, u32)>,
}
