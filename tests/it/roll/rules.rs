//! What a changed configuration does to the next day, and when days begin and end.

use super::market::*;
use super::{moved, trade};
use crate::venue::world::*;
use rialto::store::files;
use rialto::types::*;
use rialto_base::types::units::{HOUR, MS, SECOND};
use rialto_node::day::{Next, ignored_values, next_day, rehearse};

/// Evening of a day with [`trade`] in it.
fn evening() -> World {
    let mut world = open_market(&settings());
    trade(&mut world);
    world.firms.clear();
    world.skip_to(MIDNIGHT.plus(17 * HOUR));
    world.roll_off();
    world.clock.set(MIDNIGHT.plus(33 * HOUR));
    world
}

#[test]
fn carried_holdings_win_and_limits_are_the_configurations() {
    let mut world = evening();
    let changed = settings()
        .set("account[A00].order_quantity_max", 7_000)
        // Configured cash and shares of an account that exists: the carried ones win.
        .funds("A00", "5.00", 5)
        // The symbols change places, and one is new.
        .without("symbol[AAPL]")
        .without("symbol[MSFT]")
        .symbol("NEWS")
        .set("symbol[NEWS].price_max", "1000.00")
        .symbol("MSFT")
        .symbol("AAPL")
        .set("symbol[AAPL].band_percent", 10)
        .set("symbol[AAPL].reference", 7)
        // An account without anything goes, another one is new.
        .without("account[A02]")
        .account("A03", "F01")
        .funds("A03", "77.00", 3);
    world.configure(&changed);
    rehearse(&world.config, &files(), world.now()).unwrap();
    world.start().unwrap();
    let genesis = world.venue().genesis.clone();
    let mut expected = moved(1);
    expected.remove("A02");
    let news = |holdings: &mut Holdings, account: &str, shares| {
        holdings.get_mut(account).unwrap().1.insert("NEWS".into(), shares);
    };
    news(&mut expected, "A00", 5);
    news(&mut expected, "A01", 200_000);
    let all = ["AAPL", "MSFT", "NEWS"].map(|s| (s.to_string(), 3));
    expected.insert("A03".into(), (77_0000, all.into_iter().collect()));
    assert_eq!(opening(&genesis), expected);
    assert_eq!(genesis.accounts[0].limits.order_quantity_max, 7_000);
    let told = &world.venue().facts.ignored;
    assert!(told.len() == 1 && told[0].contains("account A00: cash = 5.0000"), "{told:?}");
    // The band is made around the last price, 50.00.
    let band = genesis.symbols[2];
    assert_eq!((band.price_min, band.price_max), (Price(45_0000), Price(55_0000)));
    // A limit changed during a day is told, and counts from the next.
    world.run(SECOND);
    world.kill();
    world.configure(&settings().set("account[A00].order_quantity_max", 9_000));
    world.start().unwrap();
    assert!(world.venue().facts.configuration_differs);
    assert_eq!(world.venue().genesis.accounts[0].limits.order_quantity_max, 7_000);
}

#[test]
fn changes_that_wait_for_the_next_day_are_named() {
    let mut world = open_market(&settings());
    world.run(SECOND);
    let told = |world: &World| ignored_values(&world.config, &files(), world.now()).unwrap();
    assert_eq!(told(&world), Vec::<String>::new());
    let changed = settings()
        // The hours apply from the next start on: they are not among the changes.
        .set("venue.close", "16:00")
        .set("capacity.orders_max", 30_000)
        .set("account[A00].order_quantity_max", 7_000)
        .set("symbol[MSFT].name", "NEWS")
        .set("account[A02].name", "A03")
        .set("session[FIRM01].user", "FIRM07");
    world.configure(&changed);
    let expected = [
        "the configuration has changed since this day began. From the next day on: \
         capacity.orders_max; new symbols NEWS; new accounts A03; changed accounts A00; new users \
         FIRM07",
        "removed symbols MSFT: the next day can begin only if nobody holds shares of them, or an act renames or delists them",
        "removed accounts A02: the next day can begin only if they hold no cash and no shares",
        "removed users FIRM01: they cannot log in",
    ];
    assert_eq!(told(&world), expected);
    world.kill();
    world.start().unwrap();
    assert_eq!(world.venue().facts.changes, expected);
}

#[test]
fn an_end_that_has_passed_is_told_before_a_start_is_refused() {
    let mut world = open_market(&settings());
    world.run(SECOND);
    world.configure(&settings().market_hours("08:10", "08:40").set("venue.end", "08:45"));
    let told = ignored_values(&world.config, &files(), world.now()).unwrap();
    assert!(told.len() == 1 && told[0].contains("end was 15 minutes ago"), "{told:?}");
    world.kill();
    let refused = world.start().unwrap_err().to_string();
    assert!(refused.contains("15 minutes after the end"), "{refused}");
}

#[test]
fn what_holds_something_cannot_be_taken_out_of_the_configuration() {
    let mut world = evening();
    let fewer =
        settings().without("account[A01]").without("session[FIRM01]").without("symbol[MSFT]");
    world.configure(&fewer);
    let told = world.start().unwrap_err().to_string();
    for part in [
        "cannot be carried from",
        "account A01 is not in the configuration, but holds 1992900.0000 in cash, 200150 AAPL",
        "symbol MSFT is not in the configuration, but account A00 holds 100020 shares",
    ] {
        assert!(told.contains(part), "{told}");
    }
    assert_eq!(told, rehearse(&world.config, &files(), world.now()).unwrap_err().to_string());
    assert!(!world.day("2025-01-03").exists());
    // Nothing was begun: with the account back the day begins, and with what was carried.
    world.configure(&settings());
    world.start().unwrap();
    assert_eq!(opening(&world.venue().genesis), moved(1));
}

#[test]
fn a_day_begins_and_ends_at_its_hours() {
    let next = |settings: &Settings, at: u64| {
        let home = tempfile::tempdir().unwrap();
        match next_day(&settings.config(home.path()), &*files(), MIDNIGHT.plus(at)).unwrap() {
            Next::Open(plan) => (plan.name(), None),
            Next::Wait { until, plan } => (plan.name(), Some(until.since(MIDNIGHT) / HOUR)),
        }
    };
    let name = |text: &str| text.to_string();
    assert_eq!(next(&settings(), 7 * HOUR), (name("2025-01-02"), Some(8)));
    assert_eq!(next(&settings(), 8 * HOUR), (name("2025-01-02"), None));
    assert_eq!(next(&settings(), 17 * HOUR - 1), (name("2025-01-02"), None));
    assert_eq!(next(&settings(), 17 * HOUR), (name("2025-01-03"), Some(32)));
    // Two hours ahead of UTC, 8 o'clock is 6.
    let zone = settings().set("venue.zone_offset_minutes", 120);
    assert_eq!(next(&zone, 6 * HOUR), (name("2025-01-02"), None));
    assert_eq!(next(&zone, 15 * HOUR), (name("2025-01-03"), Some(30)));
    assert_eq!(next(&without_hours(), 23 * HOUR), (name("2025-01-02"), None));
}

#[test]
fn trial_days_follow_each_other_under_the_next_dates() {
    let trial = without_hours().set("venue.open", "immediate").trial_days(2);
    let mut world = world_at(&trial, MIDNIGHT.plus(12 * HOUR));
    for day in 2..6 {
        world.firms.clear();
        world.start().unwrap();
        world.log_in();
        world.run(100 * MS);
        trade(&mut world);
        let report = world.firms[0].reports[1].1;
        let rialto::wire::ouch::Report::Accepted(accepted) = report else { panic!("{report:?}") };
        assert!(accepted.timestamp / HOUR == 12, "times are the clock's, not the date's");
        let dir = world.roll_off();
        assert!(dir.ends_with(format!("2025-01-0{day}")), "{}", dir.display());
        assert_eq!(holdings(&replayed(&dir).0), moved(day - 1));
        let genesis =
            rialto_replay::replay::genesis(&rialto::store::DayView::open(&dir).unwrap()).unwrap();
        assert_eq!(genesis.day_of_year as u64, day);
    }
    assert_eq!(world.now().since(MIDNIGHT) / HOUR, 12);
    let names: Vec<String> = world.heard.sessions.iter().map(|s| s.0.text()).collect();
    assert_eq!(names, ["RIALTOA002", "RIALTOA003", "RIALTOA004", "RIALTOA005"]);
    assert_eq!(SessionName::new("RIALTOA002"), Some(world.heard.sessions[0].0));
}
