//! Fills: how full the tables are that all firms share, as the engine has counted them last.

use rialto_base::types::Alpha;
use rialto_exchange::places::{Fill, SharedTable};
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

/// Four words for each table. Values that must fit each other share a word: used and places; firm and held.
#[derive(Debug, Default)]
pub struct Fills([[AtomicU64; 4]; SharedTable::ALL.len()]);

impl Fills {
    /// Engine only.
    pub(crate) fn set(&self, fills: [Fill; SharedTable::ALL.len()]) {
        let pair = |low: u32, high: u32| u64::from(low) | u64::from(high) << 32;
        for (words, fill) in self.0.iter().zip(fills) {
            let Fill { used, places, firm, held, symbol, percent } = fill;
            let (firm, symbol) = (u32::from_le_bytes(firm.0), u64::from_le_bytes(symbol.0));
            let values = [pair(used, places), pair(firm, held), symbol, percent.into()];
            words.iter().zip(values).for_each(|(word, value)| word.store(value, Relaxed));
        }
    }

    /// The tables that can run out on this day; none before the first count. At most a second older than the engine's state.
    pub fn all(&self) -> impl Iterator<Item = (SharedTable, Fill)> {
        let read = |words: &[AtomicU64; 4]| {
            let [counts, holder, symbol, percent] = words.each_ref().map(|word| word.load(Relaxed));
            Fill {
                used: counts as u32,
                places: (counts >> 32) as u32,
                firm: Alpha((holder as u32).to_le_bytes()),
                held: (holder >> 32) as u32,
                symbol: Alpha(symbol.to_le_bytes()),
                percent: percent as u8,
            }
        };
        SharedTable::ALL
            .into_iter()
            .zip(self.0.iter().map(read))
            .filter(|(_, fill)| fill.places > 0)
    }
}
