//! From the command of a mass cancel on, its orders trade no more. Each case also runs by the rules of core version 6, where
//! oversight must find that they do. After each command the exchange continues from its own snapshot.

use super::acts::name;
use super::*;
use rialto_exchange::act::{Deed, Limit, Outcome::Done, Target};
use rialto_oracle::oversight::{Breach, Oversight};

/// More orders than the first step of a mass cancel reaches.
const FILLER: u32 = 600;

impl Case {
    /// Session 0 has [`FILLER`] old bids far from the market. Its next reference is 1,000 at least.
    fn with_filler(core_version: u16) -> Case {
        let mut case = Case::open(&Genesis { core_version, ..trading::genesis() });
        case.repeat(1..=FILLER, "0 O {} B 1 AAPL 10000");
        case
    }

    fn repeat(&mut self, urns: std::ops::RangeInclusive<u32>, line: &str) {
        self.is_unchecked = true;
        urns.for_each(|urn| _ = self.run(&line.replace("{}", &urn.to_string())));
        self.is_unchecked = false;
    }

    /// The cancels and executions of a command, each with its session and reference.
    fn outcome(&mut self, line: &str) -> Vec<String> {
        let command = text::parse(line, &mut self.clients);
        let events = self.apply(&command);
        self.restart();
        let shown = events.iter().filter_map(|Event { head, body }| {
            let session = head.session.0;
            Some(match body {
                EventBody::Canceled(m) => format!("{session}:{} {}", m.urn.0, m.reason as char),
                EventBody::Executed(m) => format!("{session}:{} @{}", m.urn.0, m.price.0),
                EventBody::Rejected(m) => format!("{session}:{} rejected", m.urn.0),
                _ => return None,
            })
        });
        shown.collect()
    }

    /// The executions and the mass cancels' answers of all further steps.
    fn go_on(&mut self) -> Vec<String> {
        let mut said = Vec::new();
        while self.exchange.continue_wanted() {
            let events = self.apply(&Command::Continue);
            said.extend(events.iter().filter_map(|Event { head, body }| match body {
                EventBody::Executed(m) => {
                    Some(format!("{}:{} @{}", head.session.0, m.urn.0, m.price.0))
                }
                EventBody::MassCanceled(m) => Some(format!("canceled {}", m.count)),
                EventBody::Swept(m) => Some(format!("swept {}", m.count)),
                _ => None,
            }));
            self.restart();
        }
        said
    }

    fn breach(&self) -> Option<Breach> {
        let mut oversight = Oversight::new(&trading::genesis());
        let mut commands = self.commands.iter().zip(&self.history);
        let watched = commands.try_for_each(|((kind, bytes), (time, events))| {
            oversight.on_command(&Command::decode(*kind, bytes).unwrap());
            events.iter().try_for_each(|event| oversight.on_event(event, *time))?;
            oversight.end_command()
        });
        watched.err()
    }
}

/// `run` gives `expected` by today's rules, and by the old ones it lets an order escape its mass cancel.
#[track_caller]
fn check(expected: &[&str], run: impl Fn(&mut Case) -> Vec<String>) {
    let (mut new, mut old) = (Case::with_filler(7), Case::with_filler(6));
    assert_eq!(run(&mut new), expected);
    run(&mut old);
    assert_eq!([new.breach(), old.breach()], [None, Some(Breach::AfterCancel)]);
}

fn block(case: &mut Case) {
    case.act("OP", Deed::Block { firm: name("ALFA"), cancel: true, own: false }, Done);
}

#[test]
fn an_order_that_is_met_is_canceled_as_its_mass_cancel_would_have() {
    type Cancel = fn(&mut Case);
    let ways: [(Cancel, &str, &[&str]); 4] = [
        // The cancel on disconnect of the blocked session takes the rest.
        (block, "0:1000 S", &["swept 257"]),
        (
            |case| _ = case.act("OP", Deed::Cancel { target: Target::Market }, Done),
            "0:1000 S",
            &["swept 601"],
        ),
        (|case| _ = case.run("0 C 1001"), "0:1000 U", &["canceled 601"]),
        (|case| _ = case.run("down 0"), "0:1000 Z", &[]),
    ];
    for (cancel, contact, answer) in ways {
        check(&[&[contact, "2:1 I"], answer].concat(), |case| {
            case.run("0 O 1000 B 10 AAPL 20000");
            cancel(case);
            [case.outcome("2 O 1 S 10 AAPL 20000 tif=3"), case.go_on()].concat()
        });
    }
}

#[test]
fn later_orders_and_those_that_the_mass_cancel_does_not_select_trade() {
    let mut case = Case::with_filler(7);
    case.run("0 O 1000 S 10 AAPL 30000");
    case.run("0 C 1001 side=B");
    case.run("0 O 1002 B 10 AAPL 20000");
    assert_eq!(case.outcome("2 O 1 B 10 AAPL 30000"), ["0:1000 @30000", "2:1 @30000"]);
    assert_eq!(case.outcome("2 O 2 S 10 AAPL 20000"), ["0:1002 @20000", "2:2 @20000"]);
    assert_eq!((case.go_on(), case.breach()), (vec!["canceled 600".into()], None));

    let mut case = Case::with_filler(7);
    case.run("0 O 1000 B 10 AAPL 20000 tif=1");
    case.run("down 0");
    assert_eq!(case.outcome("2 O 1 S 10 AAPL 20000"), ["0:1000 @20000", "2:1 @20000"]);
    assert_eq!(case.breach(), None, "a cancel on disconnect leaves what lasts");
}

#[test]
fn an_order_goes_on_behind_those_that_it_cancels() {
    let expected = ["1:1 @20100", "2:1 @20100", "0:1000 U", "0:1001 U", "1:2 @19900", "2:1 @19900"];
    for terms in ["", "tif=3 min=20"] {
        check(&expected, |case| {
            case.run("1 O 1 B 10 AAPL 20100");
            case.run("0 O 1000 B 50 AAPL 20000 peak=10");
            case.run("0 O 1001 B 10 AAPL 20000 display=N");
            case.run("1 O 2 B 10 AAPL 19900");
            case.run("0 C 1002");
            case.outcome(&format!("2 O 1 S 20 AAPL 19900 {terms}"))
        });
    }
}

#[test]
fn fill_or_kill_does_not_count_their_shares() {
    check(&["2:1 I"], |case| {
        case.run("1 O 1 B 10 AAPL 20100");
        case.run("0 O 1000 B 10 AAPL 20000");
        case.run("0 C 1001");
        case.outcome("2 O 1 S 20 AAPL 20000 tif=3 min=20")
    });
}

/// The protection is 1.00, so from the canceled bid of 5.00 the market order would not reach 2.00.
#[test]
fn protection_and_post_only_do_not_see_them() {
    let prepare = |case: &mut Case| {
        case.run("1 O 1 B 10 AAPL 20000");
        case.run("0 O 1000 B 10 AAPL 50000");
        case.run("0 C 1001");
    };
    check(&["0:1000 U", "1:1 @20000", "2:1 @20000"], |case| {
        prepare(case);
        case.outcome("2 O 1 S 10 AAPL market tif=3")
    });
    let mut case = Case::with_filler(7);
    prepare(&mut case);
    assert_eq!(case.outcome("2 O 1 S 10 AAPL 30000 post=1"), ["0:1000 U"]);
    assert_eq!(case.exchange.best(Locate(1))[1], Some((Price(30_000), 10)));
}

#[test]
fn contacts_count_for_matches_max() {
    let limit =
        Deed::SetLimit { target: Target::Market, limit: Limit::Matches, value: 3, own: false };
    let mut case = Case::with_filler(7);
    case.act("OP", limit, Done);
    case.repeat(1000..=1001, "0 O {} B 10 AAPL 20100");
    case.run("1 O 1 B 10 AAPL 20100");
    case.repeat(1002..=1006, "0 O {} B 10 AAPL 20000");
    case.run("0 C 1007");
    let first = ["0:1000 U", "0:1001 U", "1:1 @20100", "2:1 @20100", "2:1 Z"];
    assert_eq!(case.outcome("2 O 1 S 20 AAPL 20000"), first);
    let second = ["0:1002 U", "0:1003 U", "0:1004 U", "2:2 Z"];
    assert_eq!(case.outcome("2 O 2 S 20 AAPL 20000 post=1"), second);
    assert_eq!(case.breach(), None);
}

#[test]
fn without_matches_max_an_order_cancels_ten_thousand_at_most() {
    let mut genesis = trading::genesis();
    genesis.capacities.orders_max = 12_000;
    let mut case = Case::open(&genesis);
    case.repeat(1..=10_300, "0 O {} B 1 AAPL 20000");
    case.run("0 C 10301");
    let outcome = case.outcome("2 O 1 S 1 AAPL 20000");
    assert_eq!(outcome.len(), 10_001);
    assert_eq!(outcome[9_999..], ["0:10256 U", "2:1 Z"]);
    assert_eq!(case.breach(), None);
}

#[test]
fn a_replace_does_not_escape() {
    check(&["0:1000 S", "0:1001 rejected"], |case| {
        case.run("0 O 1000 B 10 AAPL 20000");
        case.act("OP", Deed::Cancel { target: Target::Firm(name("ALFA")) }, Done);
        case.outcome("0 U 1000 1001 10 20100 keep=1")
    });
}

/// A client that heard of the message as applied would conclude that no answer follows.
#[test]
fn a_message_is_not_applied_before_its_answer() {
    for (line, expected) in [
        ("0 O 1002 S 10 AAPL 20000", &[602, 603][..]),
        ("0 U 1000 1002 10 20100 keep=1", &[602, 603]),
        ("0 U 1000 1002 10 20100", &[603]),
    ] {
        let mut case = Case::with_filler(7);
        case.run("0 O 1000 B 10 AAPL 20000");
        case.run("0 C 1001");
        let command = text::parse(line, &mut case.clients);
        let applied = Vec::from_iter(case.apply(&command).iter().map(|event| event.head.applied));
        assert_eq!(applied, expected, "{line}");
    }
}

#[test]
fn a_triggered_stop_is_canceled_instead_of_entering() {
    check(&["2:1 @20000", "1:1 @20000", "0:1000 U"], |case| {
        case.run("0 O 1000 B 10 AAPL 20100 stop=20000");
        case.run("2 O 1 S 20 AAPL 20000");
        case.run("0 C 1001");
        case.outcome("1 O 1 B 10 AAPL 20000")
    });
}

/// A call in which session 0 bids more than session 1 for the one offer.
fn call(case: &mut Case) {
    case.act("OP", Deed::Call { symbol: name("AAPL") }, Done);
    case.run("0 O 1000 B 10 AAPL 21000");
    case.run("1 O 1 B 10 AAPL 20000");
    case.run("2 O 1 S 10 AAPL 20000");
}

fn uncross(case: &mut Case) -> Vec<String> {
    case.act("OP", Deed::Uncross { symbol: name("AAPL") }, Done)
}

#[test]
fn an_auction_waits_for_the_mass_cancels_that_began_before_it_was_due() {
    for (cancel, answer) in [("0 C 1001", &["canceled 601"][..]), ("down 0", &[])] {
        check(&[answer, &["1:1 @20000", "2:1 @20000"]].concat(), |case| {
            call(case);
            case.run(cancel);
            uncross(case);
            case.go_on()
        });
    }
}

#[test]
fn later_mass_cancels_and_those_of_other_symbols_do_not_hold_an_auction_up() {
    let mut case = Case::with_filler(7);
    case.repeat(700..=999, "0 O {} B 10 LOTS 50000");
    call(&mut case);
    case.run("0 C 1001 symbol=LOTS");
    assert!(case.exchange.cancels_wait());
    assert!(uncross(&mut case).iter().any(|event| event.starts_with("Executed")));

    let mut case = Case::with_filler(7);
    case.repeat(1..=FILLER, "2 O {} B 10 LOTS 50000");
    case.act("OP", Deed::Call { symbol: name("AAPL") }, Done);
    case.run("1 O 1 B 10 AAPL 20000");
    case.run("1 O 2 S 10 AAPL 20000");
    case.run("0 C 1001");
    uncross(&mut case);
    case.run("2 C 1001");
    assert_eq!(case.go_on(), ["canceled 600", "1:1 @20000", "1:2 @20000", "canceled 600"]);
}

#[test]
fn an_auction_that_waits_for_a_mass_cancel_does_not_take_place_after_the_end_of_the_day() {
    let mut case = Case::with_filler(7);
    case.run("phase closing");
    case.run("0 O 1000 B 10 AAPL 20000");
    case.run("2 O 1 S 10 AAPL 20000");
    case.run("phase closed");
    case.run("down 0");
    case.passed += 2_000_000_000;
    case.run("tick");
    assert_eq!(case.outcome("2 X 1 0"), [""; 0], "the auction is due");
    case.outcome("end");
    assert_eq!((case.go_on(), case.breach()), (vec![], None));
    assert!(case.exchange.day_over() && case.exchange.open_orders() == 0);
}

#[cfg(feature = "planted-bugs")]
#[test]
fn oversight_finds_each_planted_bug() {
    use rialto_base::planted::{Bug, plant};
    for bug in [Bug::SweptOrderTrades, Bug::AuctionBeforeSweep] {
        plant(Some(bug));
        let mut case = Case::with_filler(7);
        call(&mut case);
        case.run("0 C 1001");
        uncross(&mut case);
        assert_eq!(case.breach(), Some(Breach::AfterCancel), "{bug:?}");
    }
}
