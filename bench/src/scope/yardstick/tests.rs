//! Random steps at few prices, so that queues, levels and whole sides are often empty, and every kind of order
//! meets them. Replaces may cross, which those of the generated streams never do.

use super::*;
use crate::measure::{self, Prepared};
use crate::stream::{Action, Kind, Stream};
use rialto_base::random::SplitMix64;

const SYMBOLS: u32 = 2;
const PRICES: u32 = 70;

fn stream(seed: u64) -> Stream {
    let mut random = SplitMix64::new(seed);
    let mut below = |n: u32| (random.draw() % u64::from(n)) as u32;
    let mut id_max = 0;
    // By id: symbol and side.
    let mut known = vec![(0, false)];
    let steps = (0..400).map(|_| {
        let action = match below(10) {
            0..=2 => Action::New(Kind::Limit),
            3 => Action::New(Kind::Immediate),
            4 => Action::New(Kind::FillOrKill),
            5 => Action::New(Kind::Market),
            6 | 7 if id_max > 0 => Action::Replace,
            8 if id_max > 0 => Action::Cancel,
            _ => Action::New(Kind::Limit),
        };
        let id = match action {
            Action::New(_) => {
                id_max += 1;
                known.push((below(SYMBOLS) as u16, below(2) == 1));
                id_max
            }
            _ => 1 + below(id_max),
        };
        let (symbol, sell) = known[id as usize];
        let priceless = matches!(action, Action::New(Kind::Market) | Action::Cancel);
        let price = if priceless { 0 } else { 1 + below(PRICES) };
        let quantity = if action == Action::Cancel { 0 } else { 1 + below(30) };
        Step { action, sell, prefill: false, symbol, id, price, quantity, owner: sell as u32 }
    });
    let steps = steps.collect();
    let (price_min, price_max) = (1, PRICES);
    Stream { seed, symbols: SYMBOLS, owners: 2, price_min, price_max, id_max, prefill: 0, steps }
}

#[test]
fn random_steps_come_to_what_the_reference_book_says() {
    let mut fills = 0;
    for seed in 0..300 {
        let plan = Plan::of(stream(seed));
        for on in [false, true] {
            let options = Options { look_ahead: on, large_pages: on };
            let book = Prepared::new(&plan, move |plan| Yardstick::new(plan, options));
            let measured = measure::run(book, 1).unwrap_or_else(|error| panic!("{seed}: {error}"));
            fills += measured.outcome.fills.fills;
        }
    }
    assert!(fills > 10_000, "{fills} fills test little");
}
