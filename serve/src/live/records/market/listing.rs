//! A symbol for clients that know one price step for each symbol.

use super::SymbolRecords;
use crate::live::states::TradingState;
use rialto_base::types::{Price, Side};
use rialto_exchange::genesis::SymbolSpec;
use rialto_exchange::ticks::TickRange;

/// Of a symbol without any price, the coarsest step up to this one is told: 0.10. Clients round prices to the step, and
/// a price that is refused does less harm than one that is moved far.
const BLIND_TICK_MAX: u32 = 1_000;

/// Rules and state of a symbol.
#[derive(Clone, Copy, Debug)]
pub struct Listing {
    /// Its name and rules.
    pub spec: SymbolSpec,
    /// Whether it trades now.
    pub state: TradingState,
    /// A step that is valid near the present price.
    pub tick: u32,
}

impl Listing {
    /// `ticks`: the symbol's tick table, empty if it has none. O(log levels).
    pub fn new(symbol: &SymbolRecords, ticks: &[TickRange]) -> Listing {
        let best = |side| symbol.book.best(side).map(|(price, _)| price);
        let known = symbol.statistics.last.or(symbol.statistics.reference());
        let price = known.or_else(|| best(Side::Sell)).or_else(|| best(Side::Buy));
        let tick = tick_near(ticks, price, symbol.spec.price_max).unwrap_or(symbol.spec.tick);
        Listing { spec: symbol.spec, state: symbol.state, tick }
    }
}

/// Clients read the step once, so it also holds when the price has risen by a tenth.
fn tick_near(ticks: &[TickRange], price: Option<Price>, price_max: Price) -> Option<u32> {
    let reached =
        ticks.iter().filter(|range| range.from <= price_max).filter(|range| match price {
            Some(price) => range.from.0 <= price.0.saturating_add(price.0 / 10),
            None => range.tick <= BLIND_TICK_MAX,
        });
    reached.map(|range| range.tick).max()
}

#[cfg(test)]
mod tests {
    use super::*;
    use rialto_base::types::Locate;

    #[test]
    fn the_step_is_that_of_the_present_price() {
        let ticks = [(0, 1), (10_000, 100), (10_000_000, 50_000)];
        let ticks =
            ticks.map(|(from, tick)| TickRange { locate: Locate(1), from: Price(from), tick });
        let near = |price: Option<u32>| tick_near(&ticks, price.map(Price), Price(u32::MAX));
        let prices = [Some(5_000), Some(9_500), Some(100_000), Some(20_000_000), None];
        assert_eq!(prices.map(near), [1, 100, 100, 50_000, 100].map(Some));
        assert_eq!(tick_near(&ticks, None, Price(9_000)), Some(1));
    }
}
