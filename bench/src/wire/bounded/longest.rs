//! The longest command that one firm can cause, in the exchange alone: with stops, icebergs and hidden short sales.
//!
//! No other symbol is served during a command. The yardsticks are a step of a mass cancel, and an order with `matches_max` matches.

use rialto_base::types::*;
use rialto_exchange::act::{self, Deed, Limit, Target};
use rialto_exchange::command::*;
use rialto_exchange::genesis::*;

use super::name;
use crate::runner::Format::{Decimals, Time};
use crate::runner::Quantile::Max;
use crate::runner::{Record, Rounds, fastest, median, table};
use crate::scope::core::every_kind;
use crate::timed::Day;

/// The firm that causes the work, and another one.
const HOG: SessionSlot = SessionSlot(0);
const OTHER: SessionSlot = SessionSlot(1);
/// 100.00, the reference price.
const MIDDLE: u32 = 1_000_000;
const TICK: u32 = 100;
/// Prices over which the firm's orders are spread.
const LEVELS: u32 = 100;
/// An iceberg has this many peaks of one share, the most that it may have.
const PEAKS: u32 = 50;
/// Stops that a symbol takes.
const STOPS_MAX: u32 = 10_000;
const RUNS: usize = 5;

/// One piece of work.
struct Work {
    name: String,
    matches_max: u32,
    /// Enters the orders, and then sends the command that begins the work. Returns the time of that one, ns.
    begin: Box<dyn Fn(&mut Day) -> u64>,
    /// Matches of all its commands, and the orders that are left.
    result: [u32; 2],
}

fn genesis(orders_max: u32, matches_max: u32) -> Genesis {
    const FUNDS: u64 = 1 << 50;
    let (locate, price, names) = (Locate(1), Price(MIDDLE), ["HOG", "OTHR"]);
    let (price_min, price_max) = (Price(MIDDLE / 2), Price(2 * MIDDLE));
    let account = |firm: u16| AccountSpec {
        name: name(names[usize::from(firm)]),
        firm,
        cash: Notional(FUNDS),
        limits: Limits::default(),
        positions: vec![(locate, FUNDS)],
    };
    let session = |firm: u16| SessionSpec {
        user: name(names[usize::from(firm)]),
        firm,
        default_account: AccountSlot(firm),
    };
    let mut admin = Administration::default();
    let (target, limit, value) = (Target::Market, Limit::Matches, matches_max.into());
    let deeds =
        [Deed::SetLimit { target, limit, value, own: false }, Deed::short_test_percent(100_000)];
    admin.standing.extend(deeds.map(act::Record::configured));
    Genesis {
        core_version: CORE_VERSION,
        midnight: Nanos(0),
        day_of_year: 1,
        incarnation: b'A',
        feed_name: name("BENCH"),
        hash_seed: 0x1234_5678_9ABC_DEF1,
        capacities: Capacities { orders_max, price_pages_max: 16 },
        symbols: vec![SymbolSpec {
            symbol: name("S"),
            tick: TICK,
            lot: 1,
            price_min,
            price_max,
            protection: MIDDLE,
        }],
        firms: names.map(name).into(),
        accounts: [0, 1].map(account).into(),
        sessions: [0, 1].map(session).into(),
        references: vec![Reference { locate, price, configured: price }],
        admin,
        trading: every_kind(),
        ..Genesis::empty()
    }
}

fn order(side: u8, shares: u32, price: u32) -> Enter {
    Enter {
        urn: Urn(0),
        quantity: Quantity(shares),
        price: price.into(),
        symbol: name("S"),
        account: AccountName::BLANK,
        min_quantity: Quantity(0),
        cl_ord_id: ClOrdId::BLANK,
        side,
        tif: b'0',
        display: b'Y',
        capacity: b'A',
        iso: b'N',
        cross: b'N',
        flags: 0,
        group: [0; 2],
        zero: 0,
    }
}

fn enter(day: &mut Day, session: SessionSlot, order: Enter, conditions: Conditions) -> u64 {
    day.send(session, |urn| match conditions {
        Conditions::NONE => MessageBody::Enter(Enter { urn, ..order }),
        _ => MessageBody::EnterWith(Enter { urn, ..order }, conditions),
    })
}

/// The price of the firm's order number `n`. Neighbours in memory are far apart in the book.
fn spread(n: u32) -> u32 {
    MIDDLE + TICK * (1 + n * 37 % LEVELS)
}

fn icebergs(day: &mut Day, count: u32, price: impl Fn(u32) -> u32) {
    for n in 0..count {
        enter(
            day,
            HOG,
            order(b'S', PEAKS, price(n)),
            Conditions { peak: Quantity(1), ..Conditions::NONE },
        );
    }
}

/// The two firms trade one share. Returns the time of that command, ns.
fn trade_at(day: &mut Day, price: u32) -> u64 {
    enter(day, HOG, order(b'S', 1, price), Conditions::NONE);
    enter(day, OTHER, order(b'B', 1, price), Conditions::NONE)
}

/// The two yardsticks come first.
fn works(orders: u32, matches_max: u32) -> Vec<Work> {
    let (hidden, stops) = (orders / 5, (orders / 100).min(STOPS_MAX));
    let stop =
        |n: u32| Conditions { stop: Price(MIDDLE - TICK * (n * 37 % LEVELS)), ..Conditions::NONE };
    let work = |name: String, matches_max, result, begin: Box<dyn Fn(&mut Day) -> u64>| Work {
        name,
        matches_max,
        begin,
        result,
    };
    let against_icebergs =
        move |shares: u32, is_fill_or_kill: bool| -> Box<dyn Fn(&mut Day) -> u64> {
            Box::new(move |day| {
                icebergs(day, matches_max.div_ceil(2), |_| MIDDLE);
                let flags = if is_fill_or_kill { FLAG_MIN_QUANTITY } else { 0 };
                let order = Enter {
                    tif: b'3',
                    flags,
                    min_quantity: Quantity(shares),
                    ..order(b'B', shares, MIDDLE)
                };
                enter(day, OTHER, order, Conditions::NONE)
            })
        };
    let peaks = (matches_max.div_ceil(2) * PEAKS).min(999_999);
    // Three or more icebergs at the best price take turns, so an order for two of them uses none up.
    let icebergs_left = if stops > LEVELS { 2 * stops } else { (2 * stops).saturating_sub(2) };
    vec![
        work(
            format!("mass cancel of {hidden} orders"),
            matches_max,
            [0, 0],
            Box::new(move |day| {
                (0..hidden)
                    .for_each(|n| _ = enter(day, HOG, order(b'S', 1, spread(n)), Conditions::NONE));
                let (firm, symbol, side, zero) = Default::default();
                day.send(HOG, |urn| {
                    MessageBody::MassCancel(MassCancel { urn, firm, symbol, side, zero })
                })
            }),
        ),
        work(
            "one order against icebergs".into(),
            matches_max,
            [matches_max, matches_max.div_ceil(2)],
            against_icebergs(peaks, false),
        ),
        // The yardstick of the next row: as many matches in the same book, which is larger than the processor's cache.
        work(
            format!("one order against {} icebergs", 2 * stops),
            2 * PEAKS,
            [(2 * stops).min(2) * PEAKS, icebergs_left],
            Box::new(move |day| {
                icebergs(day, 2 * stops, spread);
                let order = Enter { tif: b'3', ..order(b'B', 2 * PEAKS, MIDDLE + TICK * LEVELS) };
                enter(day, OTHER, order, Conditions::NONE)
            }),
        ),
        work(
            format!("{stops} stops against {} icebergs", 2 * stops),
            2 * PEAKS,
            [2 * stops * PEAKS + 1, 0],
            Box::new(move |day| {
                icebergs(day, 2 * stops, spread);
                (0..stops).for_each(|n| {
                    _ = enter(day, HOG, order(b'B', 2 * PEAKS, Price::MARKET.0), stop(n))
                });
                trade_at(day, MIDDLE)
            }),
        ),
        work(
            format!("{stops} stops that rest"),
            matches_max,
            [1, stops],
            Box::new(move |day| {
                (0..stops).for_each(|n| {
                    _ = enter(day, HOG, order(b'B', 1, spread(n) - MIDDLE / 10), stop(n))
                });
                trade_at(day, MIDDLE)
            }),
        ),
        work(
            format!("price test, {hidden} hidden short sales"),
            matches_max,
            [1, 0],
            Box::new(move |day| {
                for n in 0..hidden {
                    enter(
                        day,
                        HOG,
                        Enter { display: b'N', ..order(b'T', 1, spread(n)) },
                        Conditions::NONE,
                    );
                }
                trade_at(day, MIDDLE / 10 * 9)
            }),
        ),
        work(
            format!("fill or kill for {peaks} peaks"),
            matches_max,
            [0, matches_max.div_ceil(2)],
            against_icebergs(peaks, true),
        ),
    ]
}

/// The time of each command of one run, ns.
fn once(work: &Work, orders_max: u32) -> Result<Vec<u64>, String> {
    let mut day = Day::begin(&genesis(orders_max, work.matches_max))?;
    day.apply(&Command::Phase(Phase::Open));
    let first = (work.begin)(&mut day);
    let times = day.finish(first);
    let found = [day.tally.rejected, day.tally.matches, day.exchange.open_orders().into()];
    match found == [0, work.result[0].into(), work.result[1].into()] {
        true => Ok(times),
        false => Err(format!("{}: rejections, matches and open orders are {found:?}", work.name)),
    }
}

/// Prints a row for each piece of work. `orders` scales them: a million gives 10,000 stops and 200,000 short sales. Err: a piece
/// ends with other matches or orders than it must.
pub fn run(orders: u32, matches_max: u32) -> Result<Record, String> {
    let works = works(orders, matches_max);
    let runs = Rounds::new(RUNS).run(&works, |work, _| once(work, orders / 5 + matches_max + 2))?;
    let times = Vec::from_iter(runs.iter().map(|runs| fastest(runs.iter())));
    let step_ns = (median(times[0].iter().map(|ns| *ns as f64)) as u64).max(1);
    let rows = Vec::from_iter(works.iter().zip(&times).map(|(work, times)| {
        let longest = Max.among(times);
        Record::new(&work.name)
            .field("work", work.name.as_str())
            .count("matches_max", work.matches_max)
            .count("commands", times.len())
            .figure("took_ns", "all", Time, times.iter().sum::<u64>())
            .figure("max_ns", "longest", Time, longest)
            .figure("max_in_steps", "in steps", Decimals(1), longest as f64 / step_ns as f64)
    }));
    eprint!("{}", table("one firm's work, in the exchange alone", &rows));
    Ok(Record::default().field("step_ns", step_ns).field("rows", rows))
}
