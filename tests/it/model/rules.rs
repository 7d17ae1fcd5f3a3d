//! Draws which rules of `trading.md` a day has, and the orders that it gets from the day before.

use rialto::exchange::act::Deed;
use rialto::exchange::fees::{Fees, Schedule};
use rialto::exchange::genesis::*;
use rialto::types::*;

use super::source::Source;

/// Gives a day a random part of the rules. Their times are seconds, so that they pass often.
pub fn draw(genesis: &mut Genesis, source: &mut impl Source) {
    let [icebergs, hidden, stops, good_till, auctions, lasting] =
        [0; 6].map(|_| !source.once_in(7));
    let mut trading = Trading { icebergs, hidden, stops, good_till, ..Trading::default() };
    for (locate, spec) in (1..).map(Locate).zip(&genesis.symbols) {
        let price = Price(spec.price_min.0.midpoint(spec.price_max.0));
        if genesis.references.iter().all(|r| r.locate != locate) && source.below(2) == 0 {
            genesis.references.push(Reference { locate, price, configured: price });
        }
    }
    genesis.references.sort_by_key(|reference| reference.locate);
    trading.auctions = auctions.then(|| Auctions {
        reopening_seconds: source.pick(&[1, 1, 2, 0]),
        spread_ms: source.pick(&[0, 1, 700]),
        extensions_max: source.pick(&[2, 0, 1, 5]),
    });
    if trading.auctions.is_some_and(|auctions| auctions.reopening_seconds > 0) {
        let [percent, own] = [0; 2].map(|_| source.pick(&[8_000, 0, 1, 3_000, 15_000, 999_999]));
        let symbols = Vec::from_iter(source.once_in(2).then_some((Locate(1), own)));
        trading.pauses = Pauses { percent, symbols, window_seconds: source.pick(&[3, 1, 20]) };
    }
    if genesis.core_version >= 7 {
        draw_guards(genesis, &mut trading, source);
    }
    trading.fees = (source.below(3) > 0).then(|| fees(genesis, source));
    trading.breakers = source.once_in(2).then(|| Breakers {
        percents: source.pick(&[
            [3_000, 8_000, 300_000],
            [5_000, 500_000, 999_999],
            [1, 2, 20_000],
        ]),
        halt_seconds: source.pick(&[1, 0, 3]),
        until: source.pick(&[Nanos(0), genesis.midnight.plus(20_000_000_000)]),
        weights: Vec::from_iter(
            genesis.references.iter().map(|r| (r.locate, source.pick(&[1, 7, u32::MAX]))),
        ),
    });
    if genesis.core_version >= 7 && trading.breakers.is_some() {
        let mut ratio = || SplitRatio { new: source.pick(&[1, 3, 10]), old: source.pick(&[1, 2]) };
        trading.splits = genesis.references.iter().map(|r| (r.locate, ratio())).collect();
    }
    if lasting {
        let (orders_max, days) = (source.pick(&[1_000, 1_000, 5]), source.pick(&[3, 1, 0]));
        trading.lasting = LastingOrders { orders_max, days, date: 20_000, carried: Vec::new() };
    }
    genesis.trading = trading;
    // Enough to trade, and so little that one bust can ask for all of it.
    if genesis.hash_seed.is_multiple_of(3) {
        for account in &mut genesis.accounts {
            account.cash.0 = account.cash.0.min(1_000_000_000);
            account.positions.iter_mut().for_each(|position| position.1 = position.1.min(50_000));
        }
    }
    // Both refuse many orders.
    if source.below(3) > 0 {
        genesis.tick_ranges.clear();
        genesis.admin.standing.retain(|record| record.deed == Deed::short_test_percent(10_000));
    }
}

/// Rates from nothing to the highest. No rebate is above a fee for removing, and some are equal to it.
fn fees(genesis: &Genesis, source: &mut impl Source) -> Fees {
    let least = source.pick(&[3_000, 0, 1, 100_000]);
    let schedules = Vec::from_iter((0..1 + source.below(2)).map(|_| {
        let [add, add_large, hidden] =
            [0; 3].map(|_| source.pick(&[-least * 2 / 3, -least, 0, 777, 100_000]));
        Schedule {
            name: Alpha::BLANK,
            remove: least.max(source.pick(&[0, 3_050])),
            add,
            add_large,
            large_shares: source.pick(&[10, 0, 100]),
            hidden,
            auction: source.pick(&[1_550, 0, 100_000]),
        }
    }));
    let firms = (0..source.below(genesis.firms.len() as u64 + 1))
        .map(|at| at as u16 % schedules.len() as u16);
    let account = AccountSlot(source.below(genesis.accounts.len() as u64) as u16);
    Fees { account, of_amount: source.once_in(2), firms: firms.collect(), schedules }
}

/// The default band, bands without auctions or `reopening_seconds`, and the default protection.
fn draw_guards(genesis: &mut Genesis, trading: &mut Trading, source: &mut impl Source) {
    if source.once_in(3) || (!trading.pauses.any() && source.once_in(2)) {
        let percent = source.pick(&[Pauses::BY_DEFAULT, Pauses::BY_DEFAULT, 8_000]);
        trading.pauses = Pauses { percent, window_seconds: 3, ..trading.pauses.clone() };
    }
    for spec in &mut genesis.symbols {
        if source.once_in(3) {
            spec.protection = SymbolSpec::DEFAULT_PROTECTION;
        }
    }
}

/// The day after `before`, with the orders that it has left. Some days have other rules, and some orders are damaged.
pub fn next_day(before: &Genesis, mut carried: Vec<Carried>, source: &mut impl Source) -> Genesis {
    let mut genesis = before.clone();
    if source.once_in(3) {
        draw(&mut genesis, source);
    }
    carried.retain(|carried| usize::from(carried.session.0) < genesis.sessions.len());
    for Carried { order, void, .. } in &mut carried {
        match source.below(30) {
            0 => *void = true,
            1 => order.side = source.pick(b"BS?"),
            2 => order.price += 1,
            3 => order.account = Alpha(*b"GONE"),
            4 => order.symbol = Alpha(*b"GONE    "),
            5 | 6 => order.side = b'B' + b'S' - order.side,
            _ => {}
        }
    }
    let lasting = &mut genesis.trading.lasting;
    (lasting.date, lasting.carried) = (lasting.date + source.pick(&[1, 1, 2]), carried);
    genesis
}
