//! What a configuration is accepted with begins a day, today and as the day after another one: corner values of every key
//! that Genesis takes, drawn together.

use crate::day::carry::carry;
use proptest::prelude::*;
use proptest::test_runner::TestRunner;
use rialto_base::types::*;
use rialto_control::config::Config;
use rialto_exchange::Exchange;
use rialto_exchange::closing::Closing;
use rialto_exchange::command::Command;
use rialto_exchange::genesis::{Genesis, GenesisReader, StoredGenesis};
use std::cell::Cell;
use std::path::Path;

const MONEY: &[&str] =
    &["0", "0.0001", "0.01", "1e6", "461168601842738.7904", "461168601842738.7903"];
const PRICES: &[&str] =
    &["0.0001", "0.01", "0.05", "1.00", "2000", "3355.4432", "199999.99", "200000"];
const SHARES: &[&str] = &["0", "1", "1e6", "1099511627776", "4611686018427387904"];
const TICKS: &[&str] = &[
    "",
    "",
    "tick = 0.0001",
    "tick = 0.05",
    "tick = 2500",
    "ticks = [{ tick = 0.0001 }, { from = 1, tick = 0.01 }]",
    "ticks = [{ from = 0.5, tick = 0.01 }, { from = 10, tick = 0.05 }, { from = 20, tick = 5 }]",
    "ticks = []",
];
const NAMES: &[&str] = &["ALPH", "BRK.B", "BF/B", "ABCDEFGH", "7203"];

/// `key = value` for some of the keys.
fn keys(all: &'static [(&'static str, &'static [&'static str])]) -> impl Strategy<Value = String> {
    let one = |&(key, values): &(&'static str, &'static [&'static str])| {
        let value = prop::sample::select(values);
        prop::option::weighted(0.3, value)
            .prop_map(move |v| v.map_or(String::new(), |v| format!("{key} = {v}\n")))
    };
    all.iter().map(one).collect::<Vec<_>>().prop_map(|lines| lines.concat())
}

fn symbol() -> impl Strategy<Value = String> {
    let prices = keys(&[
        ("price_min", PRICES),
        ("price_max", PRICES),
        ("protection", PRICES),
        ("lot", &["1", "100000"]),
    ]);
    let band = prop::sample::select(
        &[
            "",
            "",
            "band_percent = 10\nreference = 100\n",
            "band_percent = 0.0001\nreference = 0.0001\n",
            "band_percent = 1000\nreference = 199999.99\n",
        ][..],
    );
    (prop::sample::select(TICKS), prices, band).prop_map(|(t, p, b)| format!("{t}\n{p}{b}"))
}

fn account() -> impl Strategy<Value = String> {
    keys(&[
        ("cash", MONEY),
        ("shares", SHARES),
        ("positions", &["{ ALPH = 4611686018427387904 }", "{ ALPH = 1 }"]),
        ("order_quantity_max", &["1", "999999"]),
        ("order_notional_max", MONEY),
        ("day_shares_max", SHARES),
    ])
}

fn text(pages: &str, symbols: &[String], accounts: &[String]) -> String {
    let mut text = format!(
        "[capacity]\norders_max = 1\nprice_pages_max = {pages}\n[gateway]\nlisten = \"127.0.0.1:32001\"\n\
         [feed]\na = \"239.192.0.1:32101\"\nb = \"239.192.0.2:32102\"\nrepair = \"127.0.0.1:32103\"\n\
         [[firm]]\nname = \"ALFA\"\n"
    );
    for (name, keys) in NAMES.iter().zip(symbols) {
        text += &format!("[[symbol]]\nname = {name:?}\n{keys}");
    }
    for (i, keys) in accounts.iter().enumerate() {
        text += &format!("[[account]]\nname = \"A{i}\"\nfirm = \"ALFA\"\n{keys}");
    }
    text
}

/// The exchange of a day, as it is built from the log and again from a snapshot.
fn begin(genesis: &Genesis) -> Exchange {
    let stored = StoredGenesis::new(genesis.clone()).expect("a sound day");
    let mut reader = GenesisReader::default();
    let read = stored.payloads(1 << 20).filter_map(|payload| reader.push(payload).unwrap()).last();
    assert_eq!(read.as_ref(), Some(&stored));
    let mut exchange = Exchange::of_day(&stored).expect("tables for a sound day");
    exchange.apply(Seq(1), Nanos(1), &Command::Genesis(stored.bytes()), &mut Vec::new());
    let mut saved = Vec::new();
    exchange.save(&mut saved);
    let restored = Exchange::restore(&stored, &saved).expect("its own snapshot");
    assert_eq!(restored.state_hash(), exchange.state_hash());
    exchange
}

/// Days that are drawn.
const CASES: u32 = 400;

#[test]
fn what_is_accepted_begins() {
    let sizes = (prop::sample::select(&["4", "64"][..]), 1usize..4, 1usize..4);
    let symbols = prop::collection::vec(symbol(), 1..4);
    let accounts = prop::collection::vec(account(), 1..4);
    let last = prop::option::of(1u32..=Price::MAX.0);
    let config = ProptestConfig { cases: CASES, failure_persistence: None, ..Default::default() };
    let (begun, continued) = (Cell::new(0), Cell::new(0));
    let all = (sizes, symbols, accounts, last);
    let outcome =
        TestRunner::new(config).run(&all, |((pages, some, few), symbols, accounts, last)| {
            let parse = |text: &str| Config::parse(Path::new("x.toml"), text).ok();
            let Some(second) = parse(&text(pages, &symbols, &accounts)) else { return Ok(()) };
            begin(&second.genesis(Nanos(0), b'A', 1));
            begun.set(begun.get() + 1);
            // The first day has some of the symbols and accounts, the second one has all.
            let (some, few) = (some.min(symbols.len()), few.min(accounts.len()));
            let first = parse(&text(pages, &symbols[..some], &accounts[..few]));
            let Some(first) = first else { return Ok(()) };
            let mut closing = Closing::of(&begin(&first.genesis(Nanos(0), b'A', 1)), Seq(1));
            closing.symbols[0].1 = last.map(Price);
            let closing = Closing::decode(&closing.encode()).unwrap();
            let next = carry(
                &second,
                &closing,
                second.genesis(Nanos(0), b'A', 1),
                &mut Default::default(),
            );
            begin(&next.expect("the same accounts hold the same"));
            continued.set(continued.get() + 1);
            Ok(())
        });
    outcome.unwrap_or_else(|error| panic!("{error}"));
    // Else it has shown nothing.
    let least = CASES / 20;
    assert!(begun.get() > least && continued.get() > least, "{begun:?} {continued:?}");
}
