//! Queries for a balance and about a symbol.

use super::cases::meeting_rules;
use super::*;
use rialto_exchange::ticks::TickRange;

/// The one event of a query, without its numbers. It is a report to the sender, and not on the feed.
#[track_caller]
fn answer(case: &mut Case, query: &str) -> String {
    let command = text::parse(query, &mut case.clients);
    let [Event { head, body }] = case.apply(&command)[..] else { panic!("{query}: not one event") };
    assert_eq!(head.session, command.message().unwrap().0.session);
    assert!(head.report != 0 && head.feed == 0, "{head:?}");
    text::show_body(&body)
}

#[test]
fn a_balance_has_the_matches_and_the_holds_of_all_sessions() {
    let mut genesis = fixture::genesis();
    genesis.accounts[0].cash = Notional(1_000_000);
    let mut case = Case::open(&genesis);
    case.run("0 O 1 B 10 AAPL 20000");
    case.run("2 O 1 S 4 AAPL 20000");
    case.run("1 O 1 S 7 AAPL 30000");
    for (query, expected) in [
        ("0 F", r#"Balance A1 0000 cash 920000 held 120000 "" 0 held 0"#),
        ("0 F symbol=AAPL", r#"Balance A1 0000 cash 920000 held 120000 "AAPL" 1000004 held 7"#),
        (
            "1 F account=A2 symbol=LOTS",
            r#"Balance A2 0000 cash 10000000000000 held 0 "LOTS" 5000 held 0"#,
        ),
        ("2 F symbol=AAPL", r#"Balance B1 0000 cash 10000000080000 held 0 "AAPL" 999996 held 0"#),
        ("0 F symbol=NOPE", r#"Balance A1 0017 cash 0 held 0 "NOPE" 0 held 0"#),
    ] {
        assert_eq!(answer(&mut case, query), expected);
    }
}

#[test]
fn an_account_of_another_firm_looks_like_an_unknown_one() {
    let mut case = Case::open(&fixture::genesis());
    for account in ["B1", "B2"] {
        for symbol in ["", "AAPL", "NOPE"] {
            assert_eq!(
                answer(&mut case, &format!("0 F account={account} symbol={symbol}")),
                format!("Balance {account} 000c cash 0 held 0 {symbol:?} 0 held 0")
            );
        }
    }
}

#[test]
fn a_tick_comes_with_its_range() {
    let mut genesis = fixture::genesis();
    let range = |from, tick| TickRange { locate: Locate(1), from: Price(from), tick };
    genesis.tick_ranges = vec![range(0, 100), range(20_000, 500)];
    let mut case = Case::open(&genesis);
    let (top, bands) = (Price::MAX.0, "limits 10000..10000000 trades 10000..10000000");
    for (price, expected) in [
        (0, "@0 tick 100 0..19999".into()),
        (19_999, "@19999 tick 100 0..19999".into()),
        (20_000, format!("@20000 tick 500 20000..{top}")),
        (u64::MAX, format!("@{top} tick 500 20000..{top}")),
    ] {
        let said = answer(&mut case, &format!("0 Y AAPL {price}"));
        assert_eq!(said, format!("SymbolInfo AAPL 0000 lot 1 {expected} {bands}"));
    }
    assert_eq!(
        answer(&mut case, "0 Y LOTS 1"),
        format!(
            "SymbolInfo LOTS 0000 lot 10 @1 tick 500 0..{top} limits 50000..500000 trades 50000..500000"
        )
    );
    assert_eq!(
        answer(&mut case, "0 Y NOPE 1"),
        "SymbolInfo NOPE 0017 lot 0 @0 tick 0 0..0 limits 0..0 trades 0..0"
    );
}

/// The reference price is 10.00, and the moving band is 5% wide on each side.
#[test]
fn orders_are_refused_and_symbols_paused_just_beyond_the_bands_of_the_answer() {
    let top = Price::MAX.0;
    let info = |price| {
        format!(
            "SymbolInfo AAPL 0000 lot 10 @{price} tick 100 0..{top} limits 100..10000000 trades 95000..105000"
        )
    };
    for (price, trades) in [(94_900, false), (95_000, true), (105_000, true), (105_100, false)] {
        let mut case = Case::open(&meeting_rules());
        assert_eq!(answer(&mut case, "0 Y AAPL 0"), info(100_000));
        case.run(&format!("0 O 1 B 10 AAPL {price}"));
        case.run(&format!("2 O 1 S 10 AAPL {price}"));
        assert_eq!(case.exchange.call(Locate(1)).is_none(), trades, "{price}");
        assert_eq!(answer(&mut case, "0 Y AAPL 0"), info(if trades { price } else { 100_000 }));
    }
    let mut case = Case::open(&meeting_rules());
    assert!(case.run("0 O 1 S 10 AAPL 10000000")[0].contains("Accepted"));
    assert!(case.run("0 O 2 S 10 AAPL 10000100")[0].contains("Rejected"));
}

#[test]
fn queries_are_answered_in_a_halt_and_after_the_close() {
    for command in ["mode halt", "state 1 H", "phase closed"] {
        let mut case = Case::open(&fixture::genesis());
        let before =
            ["0 F symbol=AAPL", "0 Y AAPL 0"].map(|query| (query, answer(&mut case, query)));
        assert!(!case.run(command).is_empty());
        for (query, expected) in before {
            assert_eq!(answer(&mut case, query), expected, "{command}");
        }
    }
}

#[test]
fn a_query_is_not_applied_above_the_rate_and_on_an_older_day() {
    for (core_version, verdict) in [(7, " verdict=2"), (7, " verdict=3"), (6, "")] {
        let mut case = Case::open(&Genesis { core_version, ..fixture::genesis() });
        assert_eq!(answer(&mut case, &format!("0 F{verdict}")), "NotApplied 1 1");
        assert_eq!(answer(&mut case, &format!("0 Y AAPL 0{verdict}")), "NotApplied 2 1");
    }
}
