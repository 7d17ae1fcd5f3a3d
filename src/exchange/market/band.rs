//! The moving band of a symbol and the breakers of the market, as state and snapshots keep them. `bands` has the rules.

use crate::types::*;

/// Parts of a window.
pub(in crate::exchange) const PARTS: usize = 10;

/// The moving band of one symbol.
#[derive(Clone, Copy)]
pub(in crate::exchange) struct Window {
    /// The symbol has a band.
    pub(in crate::exchange) on: bool,
    /// 0 = not known yet.
    pub(in crate::exchange) middle: Price,
    /// Lowest and highest price of a match in continuous trading: inside the moving band, and inside the day's.
    pub(in crate::exchange) band: (Price, Price),
    /// Sum of the prices of the matches, and their number; the newest part first.
    pub(in crate::exchange) parts: [[u64; 2]; PARTS],
}

impl Window {
    pub(in crate::exchange) fn new(on: bool) -> Window {
        Window { on, middle: Price(0), band: (Price(0), Price::MAX), parts: [[0; 2]; PARTS] }
    }

    /// True when `price` is outside [`Window::band`].
    #[inline(always)]
    pub(in crate::exchange) fn excludes(&self, price: Price) -> bool {
        price < self.band.0 || price > self.band.1
    }
}

layout! {
    /// What the breakers have done today.
    pub struct Breaker: 10 {
        /// When the halt of level 1 or 2 ends.
        0 ends: Nanos,
        /// The highest level that was reached; 0 = none.
        8 level: u8,
        /// Its halt lasts.
        9 halts: bool,
    }
}

nested!(Breaker);

impl Breaker {
    pub(in crate::exchange) const NONE: Breaker =
        Breaker { ends: Nanos(0), level: 0, halts: false };

    /// The ITCH reason while it halts the market.
    pub(in crate::exchange) fn reason(&self) -> Option<Alpha<4>> {
        self.halts.then_some(Alpha([b'M', b'W', b'C', b'0' + self.level]))
    }
}
