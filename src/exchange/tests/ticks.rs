//! Ticks by price range.

use super::check;
use rialto_base::types::*;
use rialto_exchange::fixture;
use rialto_exchange::ticks::TickRange;

/// AAPL: tick 0.01 below 2.00, 0.05 from there on.
#[test]
fn a_price_is_on_the_tick_of_its_range() {
    let mut genesis = fixture::genesis();
    let range = |from, tick| TickRange { locate: Locate(1), from: Price(from), tick };
    genesis.tick_ranges = vec![range(0, 100), range(20_000, 500)];
    // One page: 200 prices below 2.00 and 312 above, up to 17.55.
    genesis.capacities.price_pages_max = 1;
    let case = check(
        &genesis,
        &[
            (
                "0 O 1 B 10 AAPL 19900",
                &["s0 r2 f8 a1 Accepted 1.0 urn 1 B 10 AAPL @19900 account 0 book"],
            ),
            ("0 O 2 B 10 AAPL 20100", &["s0 r3 a2 Rejected 2 001d \"\""]),
            (
                "0 O 3 S 10 AAPL 175500",
                &["s0 r4 f9 a3 Accepted 2.1 urn 3 S 10 AAPL @175500 account 0 book"],
            ),
            ("0 O 4 S 10 AAPL 176000", &["s0 r5 a4 Rejected 4 000a \"\""]),
            // A replace to a price between two ticks cancels.
            ("0 U 3 5 10 175600", &["s0 r6 f10 a5 Canceled 2.1 urn 3 -10 leaves 0 U book"]),
            (
                "0 O 6 S 10 AAPL 20000",
                &["s0 r7 f11 a6 Accepted 3.1 urn 6 S 10 AAPL @20000 account 0 book"],
            ),
            // As far as the tick below the protection price of 3.00.
            (
                "2 O 1 B 4 AAPL market tif=3",
                &[
                    "s2 r2 a1 Accepted 4.2 urn 1 B 4 AAPL @2147483647 account 2 -",
                    "s0 r8 f12 a6 Executed 3.1 urn 6 S 4 @20000 leaves 6 match 1 A",
                    "s2 r3 a1 Executed 4.2 urn 1 B 4 @20000 leaves 0 match 1 R",
                ],
            ),
        ],
    );
    assert_eq!(case.exchange.last_price(Locate(1)), Some(Price(20_000)));
}
