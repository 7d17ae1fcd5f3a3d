//! The rules of `trading.md` where they meet each other, and the faults that other engines had there.

use super::acts::name;
use super::*;
use rialto_base::types::units::SECOND;
use rialto_exchange::act::{Deed, Outcome::*, Party, Refusal, Standing, Target};
use rialto_exchange::event::Barred;
use rialto_exchange::fees::{Fees, Schedule};
use rialto_exchange::genesis::*;

/// The fixture with every kind of order, and calls of 10 s after a halt.
pub(super) fn genesis() -> Genesis {
    let trading = Trading {
        icebergs: true,
        hidden: true,
        stops: true,
        good_till: true,
        auctions: Some(Auctions { reopening_seconds: 10, spread_ms: 1_000, extensions_max: 1 }),
        lasting: LastingOrders { orders_max: 600, days: 90, date: 100, carried: Vec::new() },
        ..Trading::default()
    };
    Genesis { trading, ..acts::genesis() }
}

fn with_reference(mut genesis: Genesis) -> Genesis {
    let price = Price(100_000);
    genesis.references = vec![Reference { locate: Locate(1), price, configured: price }];
    genesis
}

impl Case {
    fn call(&mut self) -> Vec<String> {
        self.act("OP", Deed::Call { symbol: name("AAPL") }, Done)
    }

    fn uncross(&mut self) -> Vec<String> {
        self.act("OP", Deed::Uncross { symbol: name("AAPL") }, Done)
    }

    /// A Tick so many seconds later, without its Clock. The exchange then continues from its snapshot.
    fn after(&mut self, seconds: u64) -> Vec<String> {
        self.passed += seconds * SECOND;
        let mut events = self.bodies("tick");
        self.restart();
        events.retain(|event| !event.starts_with("Clock"));
        events
    }

    fn all(&mut self, lines: &[&str]) {
        lines.iter().for_each(|line| assert_eq!(self.verdict(line), None, "{line}"));
    }

    /// URN and shares of each open order.
    fn left(&self) -> Vec<(u32, u32)> {
        self.exchange.open_views().iter().map(|order| (order.urn.0, order.open.0)).collect()
    }
}

fn count(events: &[String], beginning: &str) -> usize {
    events.iter().filter(|event| event.starts_with(beginning)).count()
}

#[test]
fn a_venue_without_these_rules_refuses_their_orders_as_before() {
    let mut case = Case::open(&acts::genesis());
    let options = ["display=N", "cross=C", "peak=10", "stop=30000", "tif=6 until=5", "tif=1"];
    for ((option, code), urn) in options.into_iter().zip([3, 0x14, 0xF, 0xF, 0xF, 0xF]).zip(1..) {
        assert_eq!(case.verdict(&format!("0 O {urn} B 20 AAPL 20000 {option}")), Some((code, 0)));
    }
    case.act("OP", Deed::Call { symbol: name("AAPL") }, Refused(Refusal::NoAuctions));
    assert_eq!(case.bodies("phase closing"), [""; 0]);
    assert_eq!(case.verdict("0 O 9 B 20 AAPL 20000 tif=3"), None);
}

#[test]
fn an_iceberg_that_enters_in_a_call_shows_only_its_peak() {
    let mut case = Case::open(&genesis());
    case.call();
    let events = case.run("0 O 1 B 500 AAPL 20000 peak=20");
    let public: Vec<_> =
        events.iter().filter(|event| event.contains(" f") || event.starts_with('f')).collect();
    assert_eq!(public, ["f9 Rested 1.0 B 20 @20000"]);
    assert_eq!(case.exchange.best(Locate(1)), [Some((Price(20_000), 20)), None]);
}

#[test]
fn a_timed_order_that_enters_in_a_call_expires() {
    let mut case = Case::open(&genesis());
    case.call();
    case.all(&["0 O 1 B 5 AAPL 20000 tif=6 until=3", "0 O 2 B 5 AAPL 20000 tif=6 until=9"]);
    assert_eq!(count(&case.after(2), "Canceled"), 0);
    assert_eq!(case.after(1), ["Canceled 1.0 urn 1 -5 leaves 0 T book"]);
    case.uncross();
    assert_eq!(case.after(6), ["Canceled 2.1 urn 2 -5 leaves 0 T book"]);
}

#[test]
fn prevention_concerns_the_whole_iceberg() {
    for (mode, left) in [("oldest", vec![(2, 30)]), ("decrement", vec![(1, 70)]), ("both", vec![])]
    {
        let mut case = Case::open(&genesis());
        case.all(&[
            "0 O 1 B 100 AAPL 20000 peak=10",
            &format!("1 O 2 S 30 AAPL 20000 self={mode}"),
        ]);
        assert_eq!(case.left(), left, "{mode}");
        assert_eq!(case.exchange.books().resting().len(), left.len(), "{mode}");
    }
}

#[test]
fn the_rest_of_an_order_does_not_stay_after_prevention() {
    let mut case = Case::open(&genesis());
    case.all(&["2 O 1 S 5 AAPL 20000", "0 O 2 S 5 AAPL 20000 display=N"]);
    let events = case.bodies("1 O 3 B 50 AAPL 20000 peak=10 self=newest");
    assert_eq!(events.last().unwrap(), "Canceled 3.2 urn 3 -45 leaves 0 Q");
    assert_eq!(case.left(), [(2, 5)]);
}

#[test]
fn the_book_is_not_crossed_after_an_auction_with_icebergs() {
    let mut case = Case::open(&with_reference(genesis()));
    case.call();
    case.all(&["0 O 1 B 500 AAPL 100200 peak=10", "2 O 1 S 300 AAPL 100000 peak=10"]);
    case.all(&["2 O 2 S 100 AAPL 100100 peak=10", "2 O 3 S 400 AAPL 100300 peak=10"]);
    assert_eq!(case.after(1), ["Imbalance 400 @100200 B 100"]);
    assert_eq!(case.after(1), [""; 0]);
    assert!(case.uncross().contains(&"Crossed H 400 @100200".into()));
    assert_eq!(
        case.exchange.best(Locate(1)),
        [Some((Price(100_200), 10)), Some((Price(100_300), 10))]
    );
}

#[test]
fn a_chain_of_stops_runs_to_its_end_in_steps() {
    let mut case = Case::open(&genesis());
    for n in 0..300 {
        let price = 20_000 + 100 * n;
        let urn = 2 * n + 1;
        case.all(&[
            &format!("2 O {urn} S 1 AAPL {price}"),
            &format!("0 O {urn} B 1 AAPL market stop={price}"),
        ]);
    }
    assert_eq!(count(&case.bodies("1 O 1 B 1 AAPL 20000"), "Restated"), 23);
    case.restart();
    assert!(case.exchange.continue_wanted());
    assert_eq!(case.verdict("1 O 2 B 1 AAPL 49900"), Some((7, Barred::Uncrossing as u8)));
    // A stop with one match has 11 units: 4 to queue it, 4 to enter, and 3 events.
    let steps = [(); 12].map(|()| count(&case.bodies("continue"), "Restated"));
    assert_eq!(steps, [23, 24, 23, 24, 23, 24, 23, 24, 23, 24, 23, 19]);
    // The last stop finds no seller, and rests.
    assert_eq!((case.left(), case.exchange.continue_wanted()), (vec![(599, 1)], false));
    let reached = Some((0x1D, Barred::StopReached as u8));
    assert_eq!(case.verdict("0 O 999 B 1 AAPL market stop=20000"), reached);
}

#[test]
fn a_running_auction_refuses_its_symbol_and_makes_mass_cancels_wait() {
    let mut case = Case::open(&with_reference(genesis()));
    case.all(&["1 O 1 B 1 AAPL 10000 post=1"]);
    assert_eq!(case.call(), ["Trading AAPL Q", "Canceled 1.0 urn 1 -1 leaves 0 G book"]);
    for urn in 1..=300 {
        case.all(&[
            &format!("0 O {urn} B 1 AAPL 100000"),
            &format!("2 O {urn} S 1 AAPL market cross=H"),
        ]);
    }
    assert_eq!(count(&case.uncross(), "Executed"), 2 * 191);
    assert_eq!(case.verdict("1 O 2 B 1 AAPL 100000"), Some((7, Barred::Uncrossing as u8)));
    assert_eq!(case.bodies("0 X 300 0"), ["CancelRefused 300"]);
    assert_eq!(case.verdict("1 O 3 B 10 LOTS 50000"), None);
    assert_eq!(count(&case.bodies("down 0"), "Canceled"), 0);
    case.restart();
    let events = case.bodies("continue");
    assert_eq!(events[2 * 109..], ["Crossed H 300 @100000", "Trading AAPL T"]);
    assert!(!case.exchange.continue_wanted());
}

#[test]
fn a_day_has_its_calls_and_each_ends_soon_after_its_time() {
    let mut case = Case::open(&with_reference(genesis()));
    assert_eq!(case.bodies("phase opening"), ["Trading AAPL Q", "Trading LOTS Q"]);
    case.all(&[
        "0 O 1 B 10 AAPL 100500",
        "2 O 1 S 6 AAPL market cross=O",
        "2 O 2 S 9 AAPL market cross=C",
    ]);
    assert_eq!(count(&case.after(60), "Crossed"), 0);
    case.run("phase open");
    let events = case.after(1);
    assert!(
        events.contains(&"Crossed O 6 @100500".into()) && events.contains(&"Crossed O 0 @0".into())
    );
    case.all(&["0 O 2 S 1 AAPL market stop=100400"]);
    case.run("phase closing");
    case.run("phase closed");
    case.all(&["0 O 3 B 1 AAPL 100000"]);
    let events = case.after(1);
    assert!(events.contains(&"Crossed C 5 @100000".into()), "{events:?}");
    assert_eq!(count(&events, "Restated"), 0, "the close triggers no stop");
    assert_eq!((case.left(), case.verdict("0 O 4 B 1 AAPL 100000")), (vec![(2, 1)], Some((2, 0))));
}

#[test]
fn a_jump_pauses_the_symbol_and_a_far_price_extends_the_call() {
    let mut genesis = with_reference(genesis());
    genesis.trading.pauses = Pauses { percent: 50_000, symbols: Vec::new(), window_seconds: 300 };
    let mut case = Case::open(&genesis);
    case.all(&["2 O 1 S 1 AAPL 105000", "2 O 2 S 9 AAPL 120000"]);
    assert_eq!(
        case.bodies("0 O 1 B 2 AAPL 120000 tif=3 min=2").len(),
        2,
        "killed, without a pause"
    );
    let events = case.bodies("0 O 2 B 5 AAPL 120000");
    let pause =
        ["Trading AAPL P", "Collars 99700 to 110300", "Trading AAPL Q", "Rested 4.2 B 4 @120000"];
    assert_eq!(events[3..], pause);
    assert_eq!(case.after(11), ["Collars 99700 to 115900"]);
    assert!(case.after(11).contains(&"Crossed H 4 @120000".into()));
    assert_eq!(count(&case.bodies("0 O 3 B 1 AAPL 120000"), "Executed"), 2);
}

#[test]
fn a_breaker_halts_the_market_once_for_each_level() {
    let mut genesis = with_reference(genesis());
    let (percents, weights) = ([70_000, 130_000, 200_000], vec![(Locate(1), 1)]);
    genesis.trading.breakers =
        Some(Breakers { percents, halt_seconds: 60, until: Nanos(0), weights });
    let mut case = Case::open(&genesis);
    case.all(&["2 O 1 S 1 AAPL 93000"]);
    let events = case.bodies("0 O 1 B 1 AAPL 93000");
    assert_eq!(events[3..], ["BreakerReached 1", "Trading AAPL H", "Trading LOTS H"]);
    assert_eq!(case.verdict("0 O 2 B 10 LOTS 50000"), Some((7, 0)));
    assert_eq!(case.after(60)[..2], ["Trading AAPL Q", "Trading LOTS Q"]);
    assert_eq!(count(&case.after(11), "Breaker"), 0);
    case.act("OP", Deed::Breaker { level: 1 }, Refused(Refusal::LevelReached));
    case.act("OP", Deed::Breaker { level: 3 }, Done);
    assert_eq!(case.after(600), [""; 0]);
    assert_eq!(case.act("OP", Deed::Resume { target: Target::Market }, Done).len(), 2);
}

#[test]
fn a_bust_gives_everything_back_or_names_what_is_missing() {
    let mut genesis = genesis();
    let (remove, add, auction) = (3_000, -2_000, 0);
    let schedule = Schedule {
        name: name("S"),
        remove,
        add,
        add_large: add,
        large_shares: 0,
        hidden: 0,
        auction,
    };
    let (account, schedules) = (AccountSlot(1), vec![schedule]);
    genesis.trading.fees = Some(Fees { account, of_amount: false, schedules, firms: Vec::new() });
    genesis.accounts[0].positions.clear();
    let mut case = Case::open(&genesis);
    let opening = [0, 1, 2].map(|slot| case.cash(slot));
    case.all(&["2 O 1 S 10 AAPL 20000", "0 O 1 B 10 AAPL 20000"]);
    let party =
        |fee, account, user| Party { fee, urn: Urn(1), account: name(account), user: name(user) };
    let bust = |number| Deed::Bust {
        number: MatchNumber(number),
        symbol: name("AAPL"),
        price: Price(20_000),
        quantity: Quantity(10),
        buyer: party(300, "A1", "ALFA01"),
        seller: party(-200, "B1", "BETA01"),
        standing: Standing::NONE,
    };
    case.act("OP", bust(2), Refused(Refusal::NoMatch));
    let (account, symbol) = (name("A1"), name("AAPL"));
    case.act("OP", Deed::Withdraw { account, symbol, amount: 4, id: name("out") }, Done);
    assert_eq!(case.act("OP", bust(1), Refused(Refusal::Lacks)), ["Lacking A1 4 AAPL"]);
    case.act("OP", Deed::Deposit { account, symbol, amount: 4, id: name("in") }, Done);
    case.all(&["1 O 1 S 3 AAPL 30000"]);
    let events = [
        "Canceled 3.1 urn 1 -3 leaves 0 S book",
        "Broken 1 urn 1 fee 300",
        "Broken 1 urn 1 fee -200",
        "Enacted Remove the price of AAPL",
        "Enacted AAPL has no price of record",
    ];
    assert_eq!(case.act("OP", bust(1), Done), events);
    assert_eq!([0, 1, 2].map(|slot| case.cash(slot)), opening);
    case.act("OP", bust(1), Refused(Refusal::Busted));
}

#[test]
fn a_mass_cancel_that_the_days_end_cuts_short_leaves_no_order_for_tomorrow() {
    let mut case = Case::open(&genesis());
    case.all(&["0 O 1 B 5 AAPL 20000 tif=1", "2 O 2 B 5 AAPL 20000 tif=1"]);
    case.run("mode halt");
    case.act("OP", Deed::Cancel { target: Target::Firm(name("ALFA")) }, Done);
    case.run("end");
    assert_eq!((case.exchange.day_over(), case.left()), (true, vec![(2, 5)]));
}

#[test]
fn lasting_orders_survive_a_disconnect_and_the_night_in_their_order() {
    let mut case = Case::open(&genesis());
    case.all(&["0 O 1 B 30 AAPL 20000 tif=1 peak=10", "0 O 2 B 5 AAPL 20000 tif=1 id=kept"]);
    case.all(&[
        "0 O 3 B 5 AAPL 20000 tif=1 until=100",
        "0 O 4 S 5 AAPL 900000 tif=1",
        "2 O 1 S 10 AAPL 20000",
    ]);
    (5..305).for_each(|urn| case.all(&[&format!("0 O {urn} B 1 AAPL 10000 tif=1 until=100")]));
    case.all(&["0 O 305 B 5 AAPL 20000"]);
    assert_eq!(count(&case.bodies("down 0"), "Canceled"), 0);
    for canceled in [0, 1] {
        case.restart();
        assert_eq!(count(&case.bodies("continue"), "Canceled"), canceled);
    }
    case.run("end");
    case.restart();
    case.run("continue");
    case.restart();
    assert_eq!((case.exchange.day_over(), case.left()), (true, vec![(1, 20), (2, 5), (4, 5)]));

    let mut next = genesis();
    next.symbols[0].price_max = Price(800_000);
    next.trading.lasting =
        LastingOrders { date: 101, carried: case.exchange.lasting(), ..next.trading.lasting };
    assert_eq!(Genesis::decode(&next.encode()).as_ref(), Ok(&next));
    let mut case = Case::open(&next);
    assert_eq!(case.left(), [(1, 5), (3, 20)], "the offer is above today's band");
    let events = case.bodies("2 O 1 S 6 AAPL 20000");
    assert!(
        events[1].starts_with("Executed 1.0 urn 1 B 5")
            && events[3].starts_with("Executed 3.1 urn 3 B 1")
    );
}
