//! `auction`: the closing auction of many symbols in the exchange alone, with the time of each command.
//!
//! The orders are the hard case: every one accepts the auction's price or nearly so, they have all kinds and sizes, they
//! enter in random order so that their memory is far apart, and the venue charges fees. See the README beside this crate.

use clap::Args;
use rialto_base::random::SplitMix64;
use rialto_base::types::*;
use rialto_exchange::command::{Command, Conditions, Enter, MessageBody, Phase};
use rialto_exchange::genesis::*;
use serde_json::json;

use crate::runner::Format::Time;
use crate::runner::Quantile::{Max, P50, P99};
use crate::runner::{JsonArgs, Record, Rounds, fastest, table};
use crate::scope::core::every_kind;
use crate::timed::{Day, TICK_NS, Tally};

const SESSIONS: u16 = 1_000;
/// Limits lie this many ticks around 100.00.
const TICKS: u64 = 200;
const MIDDLE: u64 = 1_000_000;

#[derive(Args)]
pub struct AuctionArgs {
    /// Orders of all symbols together
    #[arg(long, default_value_t = 1_000_000, value_name = "N", value_parser = clap::value_parser!(u32).range(100..=10_000_000))]
    orders: u32,
    /// Symbols
    #[arg(long, default_value_t = 100, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=1_000))]
    symbols: u16,
    /// How often the same auction is run
    #[arg(long, default_value_t = 3, value_name = "N", value_parser = clap::value_parser!(u8).range(1..))]
    reps: u8,
    #[command(flatten)]
    json: JsonArgs,
}

fn name<const N: usize>(number: u16) -> Alpha<N> {
    Alpha::new(&format!("{number:04}")).expect("a short name")
}

fn genesis(args: &AuctionArgs) -> Genesis {
    const FUNDS: u64 = 1 << 50;
    let (price_min, price_max) = (Price(500_000), Price(1_500_000));
    let symbol =
        |n| SymbolSpec { symbol: name(n), tick: 100, lot: 1, price_min, price_max, protection: 0 };
    let account = |n| AccountSpec {
        name: name(n),
        firm: 0,
        cash: Notional(FUNDS),
        limits: Limits::default(),
        positions: (1..=args.symbols).map(|locate| (Locate(locate), FUNDS)).collect(),
    };
    let session = |n| SessionSpec { user: name(n), firm: 0, default_account: AccountSlot(n) };
    Genesis {
        core_version: CORE_VERSION,
        midnight: Nanos(0),
        day_of_year: 1,
        incarnation: b'A',
        feed_name: name(0),
        hash_seed: 0x1234_5678_9ABC_DEF1,
        capacities: Capacities { orders_max: args.orders, price_pages_max: 16 },
        symbols: (0..args.symbols).map(symbol).collect(),
        firms: vec![name(0)],
        accounts: (0..SESSIONS).map(account).collect(),
        sessions: (0..SESSIONS).map(session).collect(),
        trading: every_kind(),
        ..Genesis::empty()
    }
}

/// Of ten orders five are ordinary, two limit on close, and one each market on close, hidden and an iceberg.
fn order(random: &mut SplitMix64, symbols: u16, urn: Urn) -> MessageBody {
    let mut below = |end: u64| random.draw() % end;
    let (is_buy, kind, through) = (below(2) == 0, below(10), 100 * below(TICKS));
    // Nine in ten accept 100.00.
    let limit = if is_buy { MIDDLE + through - 10 * TICKS } else { MIDDLE - through + 10 * TICKS };
    let order = Enter {
        urn,
        quantity: Quantity(1 + below(1_000) as u32),
        price: if kind == 7 { Price::MARKET.0.into() } else { limit },
        symbol: name(below(symbols.into()) as u16),
        account: AccountName::BLANK,
        min_quantity: Quantity(0),
        cl_ord_id: ClOrdId::BLANK,
        side: if is_buy { b'B' } else { b'S' },
        tif: b'0',
        display: if kind == 8 { b'N' } else { b'Y' },
        capacity: b'A',
        iso: b'N',
        cross: if (5..=7).contains(&kind) { b'C' } else { b'N' },
        flags: 0,
        group: [0; 2],
        zero: 0,
    };
    match kind {
        9 => MessageBody::EnterWith(order, Conditions { peak: Quantity(20), ..Conditions::NONE }),
        _ => MessageBody::Enter(order),
    }
}

/// The times of the commands of one round of imbalances and of the auctions, and what the auctions did.
fn once(args: &AuctionArgs) -> Result<([Vec<u64>; 2], Tally), String> {
    let mut day = Day::begin(&genesis(args))?;
    day.apply(&Command::Phase(Phase::ClosingCall));
    let mut random = SplitMix64::new(1);
    for _ in 0..args.orders {
        let session = SessionSlot((random.draw() % u64::from(SESSIONS)) as u16);
        day.send(session, |urn| order(&mut random, args.symbols, urn));
    }
    let imbalances = day.tick(10 * TICK_NS);
    let rejected = std::mem::take(&mut day.tally).rejected;
    let mut auctions = vec![day.apply(&Command::Phase(Phase::Closed))];
    auctions.extend(day.tick(TICK_NS));
    let is_crossed = |locate| match day.exchange.best(Locate(locate)) {
        [Some((bid, _)), Some((offer, _))] => bid >= offer,
        _ => false,
    };
    if rejected > 0 || day.exchange.calls() > 0 || (1..=args.symbols).any(is_crossed) {
        return Err(format!("{rejected} orders were rejected, or an auction is not complete"));
    }
    if day.tally.matched != day.tally.crossed {
        return Err("the matches do not have the volume of the auctions".into());
    }
    Ok(([imbalances, auctions], day.tally))
}

/// Err: an order was rejected, an auction was not right, or two runs differ.
pub fn run(args: &AuctionArgs) -> Result<(), String> {
    let [runs] = Rounds::new(args.reps.into()).run_each([args], |args, _| once(args))?;
    let tally = runs[0].1;
    if runs.iter().any(|run| run.1 != tally) {
        return Err("the same orders gave different auctions".into());
    }
    let Tally { events, matches, matched, .. } = tally;
    eprintln!(
        "{} orders in {} symbols: {matches} matches of {matched} shares, {events} events",
        args.orders, args.symbols
    );
    let row = |name: String, times: &[u64]| {
        Record::new(name)
            .count("commands", times.len())
            .figure("took_ns", "all", Time, times.iter().sum::<u64>())
            .figure("p50_ns", "p50", Time, P50.among(times))
            .figure("p99_ns", "p99", Time, P99.among(times))
            .figure("max_ns", "longest", Time, Max.among(times))
    };
    let each: Vec<_> = (1..)
        .zip(runs.iter())
        .map(|(n, run)| row(format!("auctions, run {n}"), &run.0[1]))
        .collect();
    let [imbalances, auctions] = [(0, "imbalances"), (1, "auctions")].map(|(part, name)| {
        let times = fastest(runs.iter().map(|run| &run.0[part]));
        row(format!("{name}, best of {}", args.reps), &times)
    });
    eprint!("{}", table("", each.iter().chain([&imbalances, &auctions])));
    let counts = json!({ "orders": args.orders, "symbols": args.symbols, "matches": matches, "events": events });
    args.json.write(
        Record::default()
            .field("day", counts)
            .field("runs", each)
            .field("auctions", auctions)
            .field("imbalances", imbalances),
    )
}
