//! The price test for short sales, as deeds say it.
//!
//! Genesis and the closing file hold only deeds of core version 3. So the test's two standing values are deeds about the whole market
//! which the exchange refuses as acts, and which meant nothing before core version 4.

use super::deed::Deed;
use super::values::{Limit, Target};
use crate::layout::{Field, Value};
use rialto_base::types::{Locate, Symbol};

/// Whether a symbol is under the price test. The numbers are the digits of the feed's message `Y`.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum ShortTest {
    /// It is not.
    #[default]
    Off,
    /// Since today, so also on the next trading day.
    Started,
    /// Since the trading day before, and until this one ends.
    Continues,
}

impl Field for ShortTest {
    const SIZE: usize = 1;
    fn put(self, out: &mut [u8]) {
        out[0] = self as u8;
    }
    fn get(bytes: &[u8]) -> Option<ShortTest> {
        use ShortTest::*;
        [Off, Started, Continues].get(usize::from(bytes[0])).copied()
    }
    fn value(self) -> Value {
        Value::Number(self as i128)
    }
}

impl Deed {
    /// The act that starts the test in a symbol, or ends it.
    pub fn short_test(symbol: Symbol, starts: bool) -> Deed {
        let test = if starts { ShortTest::Started } else { ShortTest::Off };
        Deed::ShortTest { symbol, test, locate: Locate(0) }
    }

    /// The standing deed for `venue.short_test_percent`, in 1/10,000 %.
    pub fn short_test_percent(percent: u32) -> Deed {
        Deed::SetLimit {
            target: Target::Market,
            limit: Limit::Band,
            value: percent.into(),
            own: false,
        }
    }

    /// The standing deed with which a symbol begins a day in the state `test`.
    pub fn standing_short_test(symbol: Symbol, test: ShortTest) -> Deed {
        let (on, own) = (test != ShortTest::Off, test == ShortTest::Started);
        Deed::Restrict { target: Target::Market, symbol, on, own }
    }

    /// The arguments of a [`Deed::standing_short_test`] that is not `Off`; `None` for any other deed.
    pub fn as_short_test(&self) -> Option<(Symbol, ShortTest)> {
        let Deed::Restrict { target: Target::Market, symbol, on: true, own } = *self else {
            return None;
        };
        Some((symbol, if own { ShortTest::Started } else { ShortTest::Continues }))
    }
}
