//! What recorded orders ask of the market that plays them: prices, steps between them, sizes.
//!
//! Consumes a file of flow; produces the limits of the demo's venue, or says what no venue has.

use rialto_base::types::Price;
use rialto_base::types::text::money;
use rialto_load::flow::csv::CommandReader;
use std::path::Path;

/// Shares of an order that the exchange takes at most.
const QUANTITY_MAX: u32 = 999_999;
/// Steps from nothing to the highest price that a symbol has at most.
const TICKS_MAX: u32 = 1 << 25;

/// Limits of a symbol and of its accounts, prices in 1/10,000.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Market {
    /// Step between prices.
    pub tick: u32,
    /// Highest price.
    pub price_max: u32,
    /// Shares of an order.
    pub quantity_max: u32,
}

impl Default for Market {
    fn default() -> Market {
        Market { tick: 100, price_max: 20_000_000, quantity_max: 500_000 }
    }
}

impl Market {
    /// What the file of `path` needs, at least the default. Cost: reads it. A pipe, which can be read once, gets
    /// the default.
    pub fn of(path: &Path) -> anyhow::Result<Market> {
        let mut market = Market::default();
        if !path.is_file() {
            return Ok(market);
        }
        let mut highest = 0;
        for command in CommandReader::open(path)? {
            let command = command?;
            if command.price.0 % market.tick != 0 {
                market.tick = 1;
            }
            highest = highest.max(command.price.0);
            market.quantity_max = market.quantity_max.max(command.quantity.0);
        }
        let (file, text) = (path.display(), |price: u32| money(price.into()));
        if highest / market.tick > TICKS_MAX {
            anyhow::bail!(
                "{file} has prices up to {} in steps of {}: a symbol has at most {TICKS_MAX} steps",
                text(highest),
                text(market.tick)
            );
        }
        if market.quantity_max > QUANTITY_MAX {
            anyhow::bail!(
                "{file} has an order of {} shares: the exchange accepts at most {QUANTITY_MAX}",
                market.quantity_max
            );
        }
        // Room for the market to go up.
        let room = highest.saturating_mul(2).min(Price::MAX.0).min(TICKS_MAX * market.tick);
        market.price_max = market.price_max.max(room / market.tick * market.tick);
        if market.tick == 1 {
            market.price_max = market.price_max.min(TICKS_MAX);
        }
        Ok(market)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of(rows: &str) -> Result<Market, String> {
        let file = tempfile::NamedTempFile::new().unwrap();
        let text = format!("{}\n{rows}\n", rialto_load::flow::csv::HEADER);
        std::fs::write(file.path(), text).unwrap();
        Market::of(file.path()).map_err(|error| error.to_string())
    }

    #[test]
    fn a_market_has_room_for_what_was_recorded() {
        assert_eq!(of("1,N,1,B,5853300,18,"), Ok(Market::default()));
        let dear = of("1,N,1,B,32000000,18,").unwrap();
        assert_eq!((dear.tick, dear.price_max), (100, 64_000_000));
        let cheap = of("1,N,1,B,4321,600000,").unwrap();
        assert_eq!((cheap.tick, cheap.price_max, cheap.quantity_max), (1, 20_000_000, 600_000));
        let fine = of("1,N,1,B,1000000001,1,").unwrap_err();
        assert!(fine.contains("100000.0001 in steps of 0.0001"), "{fine}");
        let large = of("1,N,1,B,100,1000000,").unwrap_err();
        assert!(large.contains("1000000 shares"), "{large}");
    }
}
