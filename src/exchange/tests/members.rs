//! What members ask for by message: self-match prevention, post-only, mass cancel, the switch of order entry.

use super::acts::{genesis, name};
use super::*;
use rialto_exchange::act::{Deed, Limit, Outcome::Done, Prevention, Target};

/// What `published.csv` does not have.
/// Orders of one firm, oldest first; the trades; the open shares that stay, bids first and by price.
#[test]
fn each_prevention_has_its_result() {
    let cases = [
        ("B20@2.00 B5@1.00 S60@2.00/self=decrement", "", "2:5 3:40"),
        ("B12@1.20 B13@1.10 S30@1.00/self=newest", "", "2:13 1:12"),
        ("B12@1.20 B13@1.10 S30@1.00/self=both", "", "2:13"),
    ];
    for (orders, trades, left) in cases {
        let mut case = Case::open(&fixture::genesis());
        let mut executions = Vec::new();
        for (urn, order) in (1..).zip(orders.split(' ')) {
            let (order, option) = order.split_once('/').unwrap_or((order, ""));
            let (shares, price) = order[1..].split_once('@').unwrap();
            let price = parse_price(price).unwrap().0;
            let line =
                format!("{} O {urn} {} {shares} AAPL {price} {option}", urn % 2, &order[..1]);
            let command = text::parse(&line, &mut case.clients);
            for event in case.apply(&command) {
                if let EventBody::Executed(executed) = event.body {
                    executions.push(executed);
                }
            }
        }
        let traded = executions.chunks(2).map(|pair| {
            let (price, cents) = (pair[0].price.0 / 10_000, pair[0].price.0 / 100 % 100);
            format!("{}/{}:{}@{price}.{cents:02}", pair[0].urn.0, pair[1].urn.0, pair[0].quantity.0)
        });
        assert_eq!(traded.collect::<Vec<_>>().join(" "), trades, "{orders}");
        let resting = case.exchange.books().resting();
        let resting = resting.iter().map(|order| format!("{}:{}", order.urn.0, order.open.0));
        assert_eq!(resting.collect::<Vec<_>>().join(" "), left, "{orders}");
    }
}

#[test]
fn the_quantity_of_a_replace_or_a_cancel_includes_prevented_shares() {
    // The order that stays has rested, or has come in.
    for (first, second, urn) in [("B 100", "S 40", 1), ("S 40", "B 100", 2)] {
        for (core_version, replaced, reduced) in [(7, 60, 10), (6, 100, 50)] {
            let mut case = Case::open(&Genesis { core_version, ..fixture::genesis() });
            let open = |case: &Case| case.exchange.open_views()[0].open.0;
            case.run(&format!("0 O 1 {first} AAPL 20000"));
            case.run(&format!("0 O 2 {second} AAPL 20000 self=decrement"));
            assert_eq!(open(&case), 60);
            case.restart();
            case.run(&format!("0 U {urn} 3 100 19900"));
            assert_eq!(open(&case), replaced);
            case.run("0 X 3 50");
            assert_eq!(open(&case), reduced);
        }
    }
}

#[test]
fn fill_or_kill_counts_no_prevented_shares_and_cancels_nothing_when_it_fails() {
    let mut case = Case::open(&genesis());
    case.act(
        "OP",
        Deed::SetPrevention { firm: name("ALFA"), prevention: Prevention::Oldest },
        Done,
    );
    case.run("1 O 1 S 10 AAPL 20000 account=A2");
    case.run("2 O 1 S 10 AAPL 20000");
    assert_eq!(
        case.bodies("0 O 1 B 11 AAPL 20000 tif=3 min=11")[1..],
        ["Canceled 3.2 urn 1 -11 leaves 0 I"]
    );
    assert_eq!(case.bodies("0 O 2 B 10 AAPL 20000 tif=3 min=10 self=newest").len(), 2);
    assert_eq!(case.exchange.open_orders(), 2);
    let events = case.bodies("0 O 3 B 10 AAPL 20000 tif=3 min=10");
    assert_eq!((events[1].as_str(), events.len()), ("Canceled 1.0 urn 1 -10 leaves 0 Q book", 4));
}

#[test]
fn fill_or_kill_with_a_prevention_counts_10_000_orders_at_most() {
    let mut genesis = genesis();
    genesis.capacities.orders_max = 20_010;
    let mut case = Case::open(&genesis);
    for urn in 1..=20_001 {
        // Not `Case::apply`, which checks the whole book each time.
        let command = text::parse(&format!("2 O {urn} S 1 AAPL 20000"), &mut case.clients);
        case.seq += 1;
        case.exchange.apply(Seq(case.seq), Nanos(1_000 + case.seq), &command, &mut Vec::new());
    }
    for (order, left) in [
        ("0 O 1 B 10001 AAPL 20000 tif=3 min=10001 self=newest", 20_001),
        ("0 O 2 B 10000 AAPL 20000 tif=3 min=10000 self=newest", 10_001),
        ("0 O 3 B 10001 AAPL 20000 tif=3 min=10001", 0),
    ] {
        let is_killed = case.bodies(order).last().unwrap().ends_with("leaves 0 I");
        assert_eq!((is_killed, case.exchange.open_orders()), (left == 20_001, left), "{order}");
    }
}

#[test]
fn post_only_never_trades_even_after_a_replace() {
    let mut case = Case::open(&genesis());
    case.run("2 O 1 S 10 AAPL 20000");
    assert_eq!(
        case.bodies("0 O 1 B 5 AAPL 20000 post=1")[1..],
        ["Canceled 2.1 urn 1 -5 leaves 0 G"]
    );
    assert_eq!(case.bodies("0 O 2 B 5 AAPL 19900 post=1").len(), 1);
    case.restart();
    assert_eq!(case.bodies("0 U 2 3 5 20000")[1..], ["Canceled 4.1 urn 3 -5 leaves 0 G"]);
}

#[test]
fn the_rest_of_an_order_is_canceled_at_the_limit_of_matches() {
    let mut case = Case::open(&genesis());
    case.act(
        "OP",
        Deed::SetLimit { target: Target::Market, limit: Limit::Matches, value: 2, own: false },
        Done,
    );
    (1..=4).for_each(|urn| drop(case.run(&format!("2 O {urn} S 1 AAPL 20000"))));
    assert_eq!(case.bodies("0 O 1 B 3 AAPL 20000 tif=3 min=3").len(), 2, "killed");
    assert_eq!(case.bodies("0 O 2 B 9 AAPL 20000")[5..], ["Canceled 6.4 urn 2 -7 leaves 0 Z"]);
    assert!(case.bodies("0 O 3 B 9 AAPL 20000")[5].starts_with("Rested"), "nothing more to meet");
}

#[test]
fn a_mass_cancel_selects_among_the_sessions_orders() {
    let mut case = Case::open(&genesis());
    for line in [
        "0 O 1 B 1 AAPL 20000",
        "0 O 2 S 1 AAPL 30000",
        "0 O 3 B 10 LOTS 50000",
        "1 O 1 B 1 AAPL 20000",
    ] {
        case.run(line);
    }
    assert_eq!(case.verdict("0 C 4 account=B1"), Some((0x0C, 0)));
    assert_eq!(case.verdict("0 C 5 symbol=NONE"), Some((0x17, 0)));
    assert_eq!(case.bodies("0 C 6 account=A2"), ["MassCanceled 6 count 0"]);
    let events = case.bodies("0 C 7 symbol=AAPL side=B");
    assert_eq!(events, ["Canceled 1.0 urn 1 -1 leaves 0 U book", "MassCanceled 7 count 1"]);
    assert_eq!(case.bodies("0 C 8 account=ALFA verdict=2")[2], "MassCanceled 8 count 2");
    assert_eq!(case.exchange.open_orders(), 1);
}

#[test]
fn a_long_sweep_survives_the_loss_of_its_next_order_and_spares_new_ones() {
    let mut case = Case::open(&genesis());
    (1..=600).for_each(|urn| drop(case.run(&format!("0 O {urn} B 1 AAPL 20000"))));
    assert_eq!(
        case.act("OP", Deed::Cancel { target: Target::Firm(name("ALFA")) }, Done).len(),
        256
    );
    // Order 257 is the next one.
    case.run("0 X 257 0");
    case.run("0 O 601 B 1 AAPL 20000");
    assert_eq!(case.bodies("continue").len(), 256);
    case.restart();
    assert_eq!(case.bodies("continue").last().unwrap(), "Swept 599");
    assert_eq!((case.exchange.open_orders(), case.exchange.continue_wanted()), (1, false));
}

#[test]
fn order_entry_is_switched_for_a_session_or_an_account() {
    const DISABLED: Option<(u16, u8)> = Some((0x0C, 1));
    let mut case = Case::open(&genesis());
    case.run("0 O 1 B 5 AAPL 20000");
    assert_eq!(case.bodies("0 D 2"), ["EntrySwitched 2 0"]);
    case.run("1 D 1 account=A2");
    case.restart();
    assert_eq!(case.verdict("0 O 3 B 1 AAPL 20000"), DISABLED);
    assert_eq!(case.verdict("0 U 1 4 5 20100"), DISABLED);
    assert_eq!(case.verdict("1 O 2 B 1 AAPL 20000"), None);
    assert_eq!(case.verdict("0 E 5 verdict=2"), Some((0x29, 0)));
    case.run("0 E 6");
    assert_eq!(case.verdict("0 O 7 B 1 AAPL 20000 account=A2"), DISABLED);
    assert_eq!(case.verdict("0 U 1 8 5 20100"), None);
}

#[test]
fn an_older_day_has_none_of_it() {
    let mut case = Case::open(&Genesis { core_version: 2, ..fixture::genesis() });
    case.run("0 O 1 S 5 AAPL 20000");
    assert_eq!(case.bodies("0 C 2"), ["NotApplied 2 1"]);
    assert_eq!(case.bodies("0 O 2 B 5 AAPL 20000 post=1 self=both").len(), 3, "it trades");
}
