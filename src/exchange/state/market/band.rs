//! The moving band of a symbol and the breakers of the market, as state and snapshots keep them. `bands` and `breakers` have the rules.

use rialto_base::types::*;

/// Parts of a window.
pub(crate) const PARTS: usize = 10;

/// The moving band of one symbol.
#[derive(Clone, Copy)]
pub(crate) struct Window {
    /// The symbol has a band.
    pub(crate) on: bool,
    /// 0 = not known yet.
    pub(crate) middle: Price,
    /// Lowest and highest price of a match in continuous trading: inside the moving band, and inside the day's.
    pub(crate) band: (Price, Price),
    /// Sum of the prices of the matches, and their number; the newest part first.
    pub(crate) parts: [[u64; 2]; PARTS],
}

impl Window {
    pub(crate) const NONE: Window = Window {
        on: false,
        middle: Price(0),
        band: (Price(0), Price::MAX),
        parts: [[0; 2]; PARTS],
    };

    /// True unless all parts are empty.
    pub(crate) fn has_matches(&self) -> bool {
        self.parts != [[0; 2]; PARTS]
    }

    /// True when `price` is outside [`Window::band`].
    #[inline(always)]
    pub(crate) fn excludes(&self, price: Price) -> bool {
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
    pub(crate) const NONE: Breaker = Breaker { ends: Nanos(0), level: 0, halts: false };

    /// The ITCH reason while it halts the market.
    pub(crate) fn reason(&self) -> Option<Alpha<4>> {
        self.halts.then_some(Alpha([b'M', b'W', b'C', b'0' + self.level]))
    }
}

/// A price with the match that has it; the number is 0 for an operator's price. Zeros = no price.
pub(crate) type Priced = (MatchNumber, Price);

/// Why one level of the breakers counts as reached, so that a repair can judge it again.
#[derive(Clone, Default)]
pub(crate) struct Cause {
    /// When it was reached; 0 = it was not.
    pub(crate) time: Nanos,
    /// By the index, not by an operator.
    pub(crate) by_index: bool,
    /// For each weight of the index, the symbol's price of record at that time, with its match.
    pub(crate) prices: Vec<Priced>,
}

impl Cause {
    /// A level that was not reached, with room for the prices of an index. Allocates.
    pub(crate) fn none(weights: usize) -> Cause {
        Cause { prices: vec![Default::default(); weights], ..Cause::default() }
    }

    pub(crate) fn is_reached(&self) -> bool {
        self.time.0 != 0
    }
}

/// Prices that the index had at Ticks while it was at a level, one for each weight. They can confirm a level whose [`Cause`] a
/// repair has removed.
#[derive(Default)]
pub(crate) struct Witnesses {
    /// Those with the lowest index.
    pub(crate) lowest: Vec<Priced>,
    /// By level - 1: the last ones that reached it.
    pub(crate) latest: [Vec<Priced>; 3],
}

impl Witnesses {
    /// Without any price. Allocates.
    pub(crate) fn none(weights: usize) -> Witnesses {
        let none = || vec![Priced::default(); weights];
        Witnesses { lowest: none(), latest: [none(), none(), none()] }
    }

    pub(crate) fn all(&self) -> impl Iterator<Item = &Vec<Priced>> {
        [&self.lowest].into_iter().chain(&self.latest)
    }

    pub(crate) fn all_mut(&mut self) -> impl Iterator<Item = &mut Vec<Priced>> {
        [&mut self.lowest].into_iter().chain(&mut self.latest)
    }
}
