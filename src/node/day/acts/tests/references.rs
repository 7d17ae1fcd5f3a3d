//! A rule that needs a reference price gets the last close, whatever else is configured.

use super::super::super::genesis::untested;
use super::*;
use rialto_oracle::oversight::{Breach, Oversight};

const PRICE_TEST: &str = "[venue]\nshort_test_percent = 10\n";

/// The day after one on which BETA, which has no band, has closed at 9.80; and the oversight of that one.
fn second_day(text: &str) -> (Day, Oversight) {
    let mut day = Day::first(text);
    let mut before = Oversight::new(day.exchange.genesis());
    let deed =
        Deed::Price { symbol: name("BETA"), price: Price(9_8000), source: MatchNumber(0) }.pack();
    let act = Act {
        id: 1,
        by: name("ANNA"),
        member: Alpha::BLANK,
        lapse_seconds: 0,
        deed,
        why: Why::NONE,
    };
    let mut events: Vec<Event> = Vec::new();
    day.exchange.apply(Seq(2), Nanos(2), &Command::Act(&act.bytes()), &mut events);
    day.exchange.apply(Seq(3), Nanos(3), &Command::EndOfDay, &mut events);
    events.iter().for_each(|event| before.on_event(event, Nanos(3)).unwrap());
    (day.next(text), before)
}

#[test]
fn the_last_close_is_the_next_reference() {
    assert_eq!(second_day(TEXT).0.band("BETA")[1], 9_8000);
}

#[test]
fn a_symbol_whose_test_cannot_start_is_named_until_it_has_a_close() {
    let text = format!("{TEXT}{PRICE_TEST}");
    let warning = untested(Day::first(&text).exchange.genesis()).unwrap();
    assert!(
        warning.starts_with("venue.short_test_percent cannot start the price test in BETA on"),
        "{warning}"
    );
    let (next, before) = second_day(&text);
    let verdict = Oversight::new(next.exchange.genesis()).follows(&before);
    assert_eq!((untested(next.exchange.genesis()), verdict), (None, Ok(())));
    let with_reference = text.must_replace("name = \"BETA\"", "name = \"BETA\"\nreference = 10");
    assert_eq!(
        [&with_reference, TEXT].map(|text| untested(Day::first(text).exchange.genesis())),
        [None, None]
    );
}

#[test]
fn oversight_finds_a_day_whose_test_has_lost_the_last_close() {
    let text = format!("{TEXT}{PRICE_TEST}");
    let (before, first) = (second_day(&text).1, Day::first(&text));
    assert_eq!(Oversight::new(first.exchange.genesis()).follows(&before), Err(Breach::NoTest));
}
