//! The limits that a repair has still to correct in one symbol, as state and snapshots keep them. `relimit` has the rules.

use rialto_base::types::*;

layout! {
    /// Which market orders for an auction get a new limit, and which one.
    pub struct StaleLimits: 16 {
        /// The buys with a limit from this price on,
        0 low: Price,
        /// up to this one.
        4 high: Price,
        /// Their new limit; 0 = there is nothing to correct.
        8 buy: Price,
        /// The new limit of all sells; 0 = they keep theirs.
        12 sell: Price,
    }
}

nested!(StaleLimits);

impl StaleLimits {
    pub(crate) const NONE: StaleLimits =
        StaleLimits { low: Price::MAX, high: Price(0), buy: Price(0), sell: Price(0) };
}
