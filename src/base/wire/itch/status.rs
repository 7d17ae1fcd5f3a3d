//! The state of the day, of its symbols and of the protections: S R H V W Y.

use super::Prefix;
use crate::types::{Alpha, Symbol};
use crate::wire::layout::{Form, Plain, Wire};

message! {
    /// System event (S).
    #[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
    pub struct System(b'S'): 12 {
        /// Locate 0, tracking, time.
        1 prefix: Prefix,
        /// O S Q M E C.
        11 code: u8,
    }
}

message! {
    /// A symbol of the day (R).
    #[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
    pub struct Directory(b'R'): 39 {
        /// Locate, tracking, time.
        1 prefix: Prefix,
        /// Symbol.
        11 symbol: Symbol,
        /// Listing market's letter; blank = not available.
        19 market_category: u8,
        /// Financial status; `N` = normal.
        20 financial_status: u8,
        /// Round lot, shares.
        21 round_lot: u32,
        /// `Y`: orders only in round lots.
        25 round_lots_only: u8,
        /// Class of the issue: `C` common stock.
        26 issue_class: u8,
        /// Sub-type of the issue: `Z` not applicable.
        27 issue_sub_type: Alpha<2>,
        /// `P` production, `T` test.
        29 authenticity: u8,
        /// `Y` restricted, `N` not, blank not available.
        30 short_sale_threshold: u8,
        /// `Y`, `N`, `Z`, blank not available.
        31 ipo: u8,
        /// `1`, `2`, blank not applicable.
        32 luld_tier: u8,
        /// `Y`, `N`, blank not available.
        33 etp: u8,
        /// Leverage factor of an exchange-traded product.
        34 etp_leverage: u32,
        /// `Y` inverse product.
        38 inverse: u8,
    }
}

impl Directory {
    /// Common stock of this venue: production, whole round lots only, everything else "not
    /// available" or "no".
    pub fn common_stock(prefix: Prefix, symbol: Symbol, round_lot: u32) -> Directory {
        Directory {
            prefix,
            symbol,
            market_category: b' ',
            financial_status: b'N',
            round_lot,
            round_lots_only: b'Y',
            issue_class: b'C',
            issue_sub_type: Alpha(*b"Z "),
            authenticity: b'P',
            short_sale_threshold: b'N',
            ipo: b'N',
            luld_tier: b' ',
            etp: b'N',
            etp_leverage: 0,
            inverse: b'N',
        }
    }
}

message! {
    /// Trading state of a symbol (H).
    #[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
    pub struct TradingAction(b'H'): 25 {
        /// Locate, tracking, time.
        1 prefix: Prefix,
        /// Symbol.
        11 symbol: Symbol,
        /// `H` halted, `P` paused, `Q` in a call (the book may be crossed), `T` trading.
        19 state: u8,
        /// Reason, blank when there is none.
        21 reason: Alpha<4>,
    }
    fillers { 20 reserved = b" ", }
}

message! {
    struct Levels: 24 {
        0 level_1: u64,
        8 level_2: u64,
        16 level_3: u64,
    }
}

codec! {
    [] Plain, [u64; 3]: Levels::SIZE, Form::Fields(Levels::LAYOUT.fields),
    |&[level_1, level_2, level_3], out| Levels { level_1, level_2, level_3 }.put(out),
    |bytes| Levels::get_exact(bytes).ok().map(|m| [m.level_1, m.level_2, m.level_3])
}

message! {
    /// The values of the index at which the whole market halts (V). None of them is reached now.
    pub struct BreakerLevels(b'V'): 35 {
        /// Locate 0, tracking, time.
        1 prefix: Prefix,
        /// Levels 1 to 3, in 1/100,000,000. The index begins the day at 1,000.
        11 levels: [u64; 3],
    }
}

message! {
    /// The whole market halts (W).
    pub struct BreakerReached(b'W'): 12 {
        /// Locate 0, tracking, time.
        1 prefix: Prefix,
        /// The digit `1`, `2` or `3`.
        11 level: u8,
    }
}

message! {
    /// Whether a symbol is under the price test for short sales (Y).
    pub struct ShortTest(b'Y'): 20 {
        /// Locate, tracking, time.
        1 prefix: Prefix,
        /// Symbol.
        11 symbol: Symbol,
        /// The digit `0`: it is not. `1`: since today. `2`: since the trading day before.
        19 action: u8,
    }
}
