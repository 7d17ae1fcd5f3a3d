//! Tests of `[orders]`, `[auctions]`, `[breakers]` and `[fees]`.

use super::*;
use rialto_base::testing::MustReplace;
use rialto_base::types::text::date_days;
use rialto_base::types::units::SECOND;
use rialto_base::types::*;
use rialto_exchange::command::Phase;
use rialto_exchange::genesis::{BandWidth, SymbolSpec, Volume};
use std::path::Path;

const EXAMPLE: &str = include_str!("../../../../rialto.toml");
const HOURS: &str = "open = \"09:30\"\nclose = \"16:00\"";
const FEES: &str = r#"
[fees]
account = "B001"
period_days = 2
[[fees.schedule]]
name = "STANDARD"
remove = "0.00305"
add = -0.002
add_large = "-0.0022"
large_shares = 5000
tiers = [{ from_shares = 100, add = "-0.0025" }, { from_shares = 1e3, hidden = "-0.0001" }]
[[fees.schedule]]
name = "MAKER"
firms = ["BRVO"]
remove = "0.003"
add = "-0.003"
auction = "0.001"
"#;

/// The example with these hours and keys of `[auctions]`, a reference price for ALPH, and more tables.
fn text(hours: &str, auctions: &str, tables: &str) -> String {
    let text =
        EXAMPLE.must_replace("open = \"immediate\"", hours).must_replace("\n[breakers]\n", "\n");
    let text = text.must_replace("\n[auctions]\n", &format!("\n[auctions]\n{auctions}\n"));
    text.must_replace("name = \"ALPH\"", "name = \"ALPH\"\nreference = 10") + tables
}

fn config(text: &str) -> Config {
    Config::parse(Path::new("x.toml"), text).unwrap_or_else(|error| panic!("{error}"))
}

#[test]
fn the_example_offers_every_order_type_and_a_file_without_the_tables_only_pauses() {
    let rules = config(EXAMPLE).genesis_of(20_000, Nanos(0), b'A', 1).trading;
    assert_eq!([rules.icebergs, rules.hidden, rules.stops, rules.good_till], [true; 4]);
    assert_eq!((rules.lasting.date, rules.lasting.days), (20_000, 90));
    assert_eq!(rules.auctions.unwrap().reopening_seconds, 0);
    assert!(rules.fees.is_none());
    assert_eq!(rules.breakers.unwrap().weights, []);
    let (from, to) = (EXAMPLE.find("[orders]").unwrap(), EXAMPLE.find("[admin]").unwrap());
    let plain = format!("{}{}", &EXAMPLE[..from], &EXAMPLE[to..]);
    let only_pauses = Trading { pauses: rules.pauses, ..Trading::default() };
    assert_eq!(config(&plain).genesis_of(20_000, Nanos(0), b'A', 1).trading, only_pauses);
}

#[test]
fn a_reference_price_brings_the_guards_unless_the_file_says_otherwise() {
    let (from, to) = (EXAMPLE.find("[orders]").unwrap(), EXAMPLE.find("[admin]").unwrap());
    let plain = format!("{}{}", &EXAMPLE[..from], &EXAMPLE[to..]);
    // The width of BETA's band, the seconds of its pause, and those of the call after a halt.
    let default = Some(BandWidth { percent: 100_000, ticks_min: 5 });
    let five = Some(BandWidth { percent: 50_000, ticks_min: 0 });
    for (keys, tables, expected) in [
        ("", "", (None, 300, 0)),
        ("reference = 10", "", (default, 300, 0)),
        ("reference = 10", "[auctions]\nreopening_seconds = 0", (default, 300, 0)),
        ("reference = 10", "[auctions]\nreopening_seconds = 20", (default, 20, 20)),
        ("reference = 10\npause_percent = 0", "", (None, 300, 0)),
        ("pause_percent = 5", "", (five, 300, 0)),
        ("reference = 10", "[auctions]\npause_percent = 5", (five, 300, 0)),
    ] {
        let text = plain.must_replace("name = \"BETA\"", &format!("name = \"BETA\"\n{keys}"));
        let day = config(&(text + tables)).genesis(Nanos(0), b'A', 1);
        let reference = day.references.first().map_or(Price(0), |reference| reference.price);
        let (pauses, calls) = (&day.trading.pauses, day.trading.calls().unwrap());
        let width = pauses.has_band(Locate(2), reference).then(|| pauses.width_of(Locate(2)));
        let found = (width, calls.pause_ns() / SECOND, calls.reopening_seconds);
        assert_eq!(found, expected, "{keys} {tables}");
        assert_eq!(day.trading.auctions.is_some(), !tables.is_empty());
        assert_eq!(day.symbols[1].protection, SymbolSpec::DEFAULT_PROTECTION);
        assert_eq!(day.symbols[1].price_max, Price(1_999_999_900));
    }
    let none = config(&text(HOURS, "pause_percent = 0", "")).genesis(Nanos(0), b'A', 1);
    assert!(!none.trading.pauses.any());
}

#[test]
fn the_default_price_max_takes_no_pages_that_nobody_expects() {
    let pages = |written: u32, keys: &str| {
        let text = EXAMPLE.must_replace("name = \"BETA\"", &format!("name = \"BETA\"\n{keys}"));
        let mut file: toml::Table = text.parse().unwrap();
        let capacity = file.entry("capacity").or_insert(toml::Table::new().into());
        capacity.as_table_mut().unwrap().insert("price_pages_max".into(), written.into());
        config(&file.to_string()).capacities.price_pages_max
    };
    assert_eq!([64, 512, 60_000].map(|written| pages(written, "")), [64, 512, 512]);
    assert_eq!(pages(60_000, "reference = 950"), 1_856 + 8);
    assert_eq!(pages(60_000, "price_max = 10240"), 2_001 + 8);
    assert_eq!(pages(30_000, "reference = 10\nband_percent = 10"), 30_000);
}

#[test]
fn bands_and_breakers_name_symbols_by_locate() {
    let breakers = "[breakers]\npercents = [5, 7.5, \"20\"]\nweights = { ALPH = 3 }";
    let text = text(HOURS, "pause_percent = 5\nreopening_seconds = 60", breakers)
        .must_replace("name = \"BETA\"", "name = \"BETA\"\npause_percent = 0");
    let genesis = config(&text).genesis(Nanos(0), b'A', 1);
    let Trading { pauses, breakers, .. } = &genesis.trading;
    assert_eq!([1, 2].map(|locate| pauses.has_band(Locate(locate), Price(1))), [true, false]);
    assert_eq!(pauses.width_of(Locate(1)), BandWidth { percent: 50_000, ticks_min: 0 });
    let breakers = breakers.as_ref().unwrap();
    assert_eq!(breakers.percents, [50_000, 75_000, 200_000]);
    assert_eq!(breakers.weights, [(Locate(1), 3)]);
    assert_eq!(genesis.references[0].price, Price(10_0000));
    assert_eq!(genesis.symbols[0].price_min, Price(100), "a reference is no band of the day");
    assert!(genesis.admin.bands.is_empty());
}

#[test]
fn a_firm_has_the_tier_of_its_volume_in_the_period() {
    let config = config(&text(HOURS, "", FEES));
    for (volumes, name, rates, kept) in [
        (&[][..], "STANDARD", [3_050, -2_000, -2_200, 0, 0], 0),
        (&[(7, 900), (8, 99), (10, 900)], "STANDARD", [3_050, -2_000, -2_200, 0, 0], 2),
        (&[(8, 99), (9, 1)], "STANDARD/2", [3_050, -2_500, -2_500, 0, 0], 2),
        (&[(9, 1_000)], "STANDARD/3", [3_050, -2_500, -2_500, -100, 0], 1),
    ] {
        let mut rules = config.trading_of(10);
        let volume = |&(date, shares): &(u32, u64)| Volume { firm: config.firms[0], date, shares };
        rules.volumes = volumes.iter().map(volume).collect();
        config.trading.tiers.assign(&config.firms, &mut rules);
        let fees = rules.fees.unwrap();
        assert_eq!((fees.of_firm(0).name.text(), fees.of_firm(0).rates()), (name.into(), rates));
        assert_eq!(fees.of_firm(1).rates(), [3_000, -3_000, -3_000, 0, 1_000]);
        assert_eq!((fees.account, fees.of_amount), (AccountSlot(1), false));
        assert_eq!(rules.volumes.len(), kept);
    }
}

#[test]
fn every_fault_is_told_at_once() {
    let fees = FEES
        .must_replace("\"B001\"", "\"FEES\"\nunit = \"lot\"")
        .must_replace("\"-0.0025\"", "\"-0.00301\"")
        .must_replace("large_shares = 5000", "firms = [\"BRVO\", \"NONE\"]")
        .must_replace("1e3, hidden = \"-0.0001\"", "100, hidden = \"0.0000001\"")
        .must_replace("auction = \"0.001\"", "auction = \"-0.001\"");
    let breakers =
        "[breakers]\npercents = [7, 7, 20]\nuntil = \"16:01\"\nweights = { BETA = 1, NONE = 1 }";
    let auctions = "closing_seconds = 23400\npause_percent = 5\nrandom_ms = 30001";
    let text = text(HOURS, auctions, &format!("{breakers}{fees}"))
        .must_replace("lasting_max = 10000", "lasting_max = 100001");
    let told = Config::parse(Path::new("x.toml"), &text).err().unwrap().to_string();
    let expected = [
        "orders.lasting_max = 100001: must be a whole number of orders, 0 to 100000",
        "auctions.random_ms = 30001: must be",
        "auctions.closing_seconds = 23400: must be less than the 23400 s from the opening",
        "breakers.percents = [7, 7, 20]: must be three rising",
        "breakers.weights = BETA = 1: needs a reference",
        "breakers.weights = NONE = 1: must be { SYMBOL = shares }",
        "fees.account = \"FEES\": must be the name of an [[account]]",
        "fees.unit = \"lot\": must be \"share\"",
        "fees.schedule[0].firms = \"NONE\": must be a list of firms",
        "fees.schedule[0].large_shares: is missing",
        "fees.schedule[0].tiers[1].from_shares = 100: must be",
        "fees.schedule[0].tiers[1].hidden = \"0.0000001\": must be a rate with at most 6 decimals",
        "fees.schedule[1].firms = BRVO: is named twice",
        "fees.schedule[1].auction = \"-0.001\": must be a rate with at most 6 decimals, 0 to 0.1",
        "fees.schedule[0].tiers[0].add = \"-0.00301\": a rebate must not exceed the smallest fee for \
         removing, which pays for it: fees.schedule[1].remove = \"0.003\"",
    ];
    assert_eq!(told.lines().count(), expected.len(), "{told}");
    for (line, expected) in told.lines().zip(expected) {
        assert!(line.starts_with(&format!("x.toml: {expected}")), "{line}");
    }
}

#[test]
fn calls_and_the_end_of_the_breakers_follow_the_hours_of_the_date() {
    use Phase::*;
    let home = tempfile::tempdir().unwrap();
    let rows = "date,open,close\n2026-11-25,09:30,16:00\n2026-11-27,09:30,13:00\n";
    std::fs::write(home.path().join("X.csv"), rows).unwrap();
    let calendar = format!("{HOURS}\ncalendar = {:?}", home.path().join("X.csv"));
    let (calls, until) =
        ("opening_seconds = 600\nclosing_seconds = 300", "[breakers]\nuntil = \"15:25\"");
    // Minutes after midnight. The day's first start is at 01:00.
    for (hours, date, times, breakers) in [
        (&calendar[..], "2026-11-25", [560, 570, 955, 960], 925),
        (&calendar, "2026-11-27", [560, 570, 775, 780], 745),
        ("end = \"17:00\"", "2026-11-27", [0, 70, 1_015, 1_020], 925),
    ] {
        let (config, days) = (config(&text(hours, calls, until)), date_days(date).unwrap());
        let midnight = config.midnight(days);
        let minutes = |at: Nanos| at.since(midnight) / 60 / SECOND;
        let phases = config.phases(&config.open_day_times(days), midnight.plus(3_600 * SECOND));
        let mut phases: Vec<_> =
            phases.into_iter().map(|(at, phase)| (minutes(at), phase)).collect();
        assert!(phases.contains(&(times[1] - 10, OpeningCall)), "the length of the opening call");
        phases.dedup_by_key(|entry| entry.1);
        let expected = times.into_iter().zip([OpeningCall, Open, ClosingCall, Closed]);
        assert_eq!(phases, expected.collect::<Vec<_>>(), "{hours} {date}");
        assert_eq!(minutes(config.trading_of(days).breakers.unwrap().until), breakers);
    }
}
