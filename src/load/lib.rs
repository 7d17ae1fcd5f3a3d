//! Load: sends order flow to a running venue through the client library, and measures what comes of it.
//!
//! `rialto load`, the demo and the benchmarks share this driver. Its memory does not grow with the length of a run. It must not know
//! anything of the venue that a broker and a subscriber cannot see. [`launch`] starts the venues of the demo and the benchmarks.
//! A [`recording`] is a feed in a file. It gives a [`flow`], and the [`player`] sends it to multicast groups.

pub mod fill;
pub mod flow;
pub mod launch;
pub mod player;
pub mod recording;
pub mod traders;

mod chart;
mod driver;
mod feed;
mod figures;
mod orders;
mod pace;
pub mod svg;
mod timing;

pub use chart::chart;
pub use driver::{Driver, LoadError, Message, Observer, Tally};
pub use figures::{FeedFigures, Figures};
pub use pace::{DAY_PEAK, Pace, day_shape};
pub use timing::Timing;

use std::hash::{BuildHasherDefault, Hasher};

/// A table by numbers that the driver or a venue counts up. Nobody hostile chooses them, and no result depends on
/// their order.
#[allow(clippy::disallowed_types)]
type Map<V> = std::collections::HashMap<u64, V, BuildHasherDefault<Multiplier>>;

#[derive(Default)]
struct Multiplier(u64);

impl Hasher for Multiplier {
    fn write(&mut self, _: &[u8]) {
        unreachable!("keys are u64");
    }

    fn write_u64(&mut self, key: u64) {
        let product = u128::from(key) * 0x9E37_79B9_7F4A_7C15;
        self.0 = product as u64 ^ (product >> 64) as u64;
    }

    fn finish(&self) -> u64 {
        self.0
    }
}

/// How often something was wrong, and the first time in words.
#[derive(Clone, Default, Debug)]
struct Wrong {
    count: u64,
    first: String,
}

impl Wrong {
    #[cold]
    fn note(&mut self, count: u64, what: std::fmt::Arguments<'_>) {
        if self.count == 0 && count > 0 {
            self.first = what.to_string();
        }
        self.count += count;
    }
}
