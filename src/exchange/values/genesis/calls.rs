//! When a day's symbols stop matching: calls, moving bands, and the breakers of the market.

use crate::state_hash::mix;
use crate::ticks::Ladder;
use rialto_base::types::*;

layout! {
    /// Calls and their auctions.
    pub struct Auctions: 9 {
        /// Length of the call after a halt or a pause, s. 0 = none after a halt, and 300 s after a pause.
        0 reopening_seconds: u32,
        /// A timed call ends up to this much later, ms.
        4 spread_ms: u32,
        /// How often a call may be extended for its price.
        8 extensions_max: u8,
    }
}

nested!(Auctions);

/// An outage up to this long is taken for a failover, and prolongs no call, ns.
pub const FAILOVER_NS: u64 = 2_000_000_000;

/// Length of the call after a pause unless `reopening_seconds` says another, s: as under the US limit up-limit down plan.
const PAUSE_SECONDS: u32 = 300;

impl Auctions {
    /// Those of an empty table `[auctions]`. The pauses of a day without auctions have them too.
    pub const DEFAULT: Auctions =
        Auctions { reopening_seconds: 0, spread_ms: 5_000, extensions_max: 2 };

    /// Length of the call after a pause, and of an extension, ns.
    pub fn pause_ns(&self) -> u64 {
        let seconds =
            if self.reopening_seconds > 0 { self.reopening_seconds } else { PAUSE_SECONDS };
        u64::from(seconds) * 1_000_000_000
    }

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

/// How far a moving band reaches to each side of its middle.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct BandWidth {
    /// In 1/10,000 %.
    pub percent: u32,
    /// It reaches so many ticks at least.
    pub ticks_min: u32,
}

impl BandWidth {
    /// 10%. The five ticks let a share that costs a few ticks move without a pause.
    pub const DEFAULT: BandWidth = BandWidth { percent: 100_000, ticks_min: 5 };

    /// The ends of a band around `middle`, inside `lowest..=highest`, which are prices of `ladder`.
    pub fn around(
        self,
        ladder: &Ladder,
        (lowest, highest): (Price, Price),
        middle: Price,
    ) -> (Price, Price) {
        let (low, high) = ladder.band((lowest, highest), middle, self.percent);
        if self.ticks_min == 0 {
            return (low, high);
        }
        let middle = middle.clamp(lowest, highest);
        let below = ladder.floor(middle).saturating_sub(self.ticks_min);
        let above = (ladder.ceil(middle) + self.ticks_min).min(ladder.floor(highest));
        (low.min(ladder.price(below)).max(lowest), high.max(ladder.price(above)))
    }
}

/// Moving bands.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Pauses {
    /// Distance of the band's ends from its middle, in 1/10,000 %; 0 = no band; or [`Pauses::BY_DEFAULT`]. Also for symbols
    /// that an act adds.
    pub percent: u32,
    /// Symbols with another distance, by locate.
    pub symbols: Vec<(Locate, u32)>,
    /// The middle is the mean price of this time, s.
    pub window_seconds: u32,
}

impl Pauses {
    /// In place of [`Pauses::percent`]: [`BandWidth::DEFAULT`] for each symbol that has a reference price. From core version 7 on.
    pub const BY_DEFAULT: u32 = u32::MAX;

    /// True when a symbol with this reference price, 0 = none, has a band.
    pub fn has_band(&self, locate: Locate, reference: Price) -> bool {
        match self.percent_of(locate) {
            Pauses::BY_DEFAULT => reference.0 > 0,
            percent => percent > 0,
        }
    }

    /// The width of a symbol's band. One without a band has the default, which still bounds its default protection.
    pub fn width_of(&self, locate: Locate) -> BandWidth {
        match self.percent_of(locate) {
            0 | Pauses::BY_DEFAULT => BandWidth::DEFAULT,
            percent => BandWidth { percent, ticks_min: 0 },
        }
    }

    fn percent_of(&self, locate: Locate) -> u32 {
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
    /// Shares of each symbol in the index, by locate, before [`Trading::splits`](super::Trading::splits). Without any, only an
    /// operator declares a level.
    pub weights: Vec<(Locate, u32)>,
}
