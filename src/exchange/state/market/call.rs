//! The call of a symbol, as state and snapshots keep it. `calls` has the rules that change it.

use crate::layout::{Field, Value};
use rialto_base::types::*;

/// The end of a call that has none yet.
pub(crate) const NO_END: Nanos = Nanos(0);
/// The end of a call that an operator holds.
pub(crate) const HELD: Nanos = Nanos(u64::MAX - 1);
/// The end of a closing call that has no auction. It takes no orders, and its book may stay crossed.
pub(crate) const LAPSED: Nanos = Nanos(u64::MAX);

/// How far a symbol is on the way from a call back to continuous trading.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Stage {
    /// It is in no call.
    None,
    /// It takes orders and matches none.
    Collecting,
    /// The auction runs, and has no price yet.
    Due,
    /// The auction makes its matches.
    Matching,
    /// What is left of the orders for the auction is canceled.
    Clearing,
}

impl Field for Stage {
    const SIZE: usize = 1;
    fn put(self, out: &mut [u8]) {
        out[0] = self as u8;
    }
    fn get(bytes: &[u8]) -> Option<Stage> {
        use Stage::*;
        [None, Collecting, Due, Matching, Clearing].get(usize::from(bytes[0])).copied()
    }
    fn value(self) -> Value {
        Value::Number(self as i128)
    }
}

layout! {
    /// The call of one symbol.
    pub struct Call: 44 {
        /// When its auction is due; 0 = not known yet. Before the phase Open or Closed: the earliest time.
        0 ends: Nanos,
        /// Shares that the auction has matched.
        8 volume: u64,
        /// A sum over the last Imbalance; 0 = there was none.
        16 said: u64,
        /// The auction's price while it makes its matches; 0 = it has none.
        24 price: Price,
        /// The reference of its collars: after a pause the end of the band that was passed. 0 = it has none yet.
        28 passed: Price,
        /// Lower collar.
        32 lower: Price,
        /// Upper collar.
        36 upper: Price,
        /// Extensions so far.
        40 extensions: u8,
        /// `O`, `H` or `C`.
        41 cross: u8,
        /// How far it is.
        42 stage: Stage,
        /// An Imbalance is asked for.
        43 asked: bool,
    }
}

nested!(Call);

impl Call {
    pub(crate) const NONE: Call = Call {
        ends: NO_END,
        volume: 0,
        said: 0,
        price: Price(0),
        passed: Price(0),
        lower: Price(0),
        upper: Price(0),
        extensions: 0,
        cross: 0,
        stage: Stage::None,
        asked: false,
    };

    /// A call that takes orders until `ends`.
    pub(crate) fn until(cross: u8, ends: Nanos) -> Call {
        Call { stage: Stage::Collecting, cross, ends, ..Call::NONE }
    }

    /// The same as a closing call. One that was none begins its collars anew.
    pub(crate) fn closing(self) -> Call {
        match self.cross {
            b'C' => self,
            _ => Call { cross: b'C', passed: Price(0), extensions: 0, ..self },
        }
    }

    /// A call without an end.
    pub(crate) fn open(cross: u8) -> Call {
        Call::until(cross, NO_END)
    }
}
