//! Replaces that ask to keep the old order.

use super::*;
use rialto_exchange::command::Verdict;

/// Two orders of session 0 at one price. Cash is enough for one share more, and the book has one page.
fn resting(core_version: u16) -> Case {
    let mut genesis = Genesis { core_version, ..fixture::genesis() };
    genesis.accounts[0].cash.0 = 11 * 10_000;
    genesis.capacities.price_pages_max = 1;
    let mut case = Case::open(&genesis);
    case.run("0 O 1 B 5 AAPL 10000");
    case.run("0 O 2 B 5 AAPL 10000");
    case
}

fn send(case: &mut Case, line: &str, verdict: Verdict) -> Vec<EventBody> {
    let Command::Message(mut head, body) = text::parse(line, &mut case.clients) else {
        panic!("{line}")
    };
    head.verdict = verdict as u8;
    case.apply(&Command::Message(head, body)).into_iter().map(|event| event.body).collect()
}

#[test]
fn a_refusal_consumes_the_reference_and_leaves_order_place_and_hold() {
    use RejectReason as R;
    use Verdict::{Ok, Throttled};
    let state = |case: &Case| {
        let orders: Vec<_> = case.exchange.orders(Locate(1), Side::Buy).collect();
        (orders, case.exchange.account(AccountSlot(0)))
    };
    for (line, verdict, reason) in [
        ("0 U 1 3 5 10050", Ok, R::Price as u16),
        ("0 U 1 3 0 10000", Ok, R::Quantity as u16),
        ("0 U 1 3 7 10000", Ok, 0x20),
        ("0 U 1 3 1 55000", Ok, 0x0A),
        ("0 U 1 3 4 10000", Throttled, R::PortRate as u16),
        ("0 U 9 3 4 10000", Ok, R::ReplaceNotAllowed as u16),
        ("0 U 9 3 4 10000", Throttled, R::ReplaceNotAllowed as u16),
    ] {
        let (mut case, line) = (resting(3), format!("{line} keep=1"));
        let before = state(&case);
        let [EventBody::Rejected(m)] = send(&mut case, &line, verdict)[..] else {
            panic!("{line}")
        };
        assert_eq!((m.urn, m.reason), (Urn(3), reason), "{line}");
        let again = send(&mut case, &line, verdict);
        assert!(matches!(again[..], [EventBody::Applied(_)]), "{line}: {again:?}");
        assert_eq!(state(&case), before, "{line}");
    }
}

#[test]
fn a_good_replace_and_an_older_day_do_not_look_at_the_mark() {
    for (core_version, line) in [(3, "0 U 1 3 6 10000"), (2, "0 U 1 3 5 10050"), (2, "0 U 9 3 5 1")]
    {
        let with = resting(core_version).run(&format!("{line} keep=1"));
        assert_eq!(with, resting(core_version).run(line));
    }
}

#[test]
fn a_post_only_order_stays_if_its_new_price_would_trade() {
    let answer = |core_version, keep| {
        let mut case = Case::open(&Genesis { core_version, ..fixture::genesis() });
        case.run("2 O 1 S 5 AAPL 20000");
        case.run("0 O 1 B 5 AAPL 10000 post=1");
        let events = send(&mut case, &format!("0 U 1 2 5 20000{keep}"), Verdict::Ok);
        (events, case.exchange.orders(Locate(1), Side::Buy).count())
    };
    let (events, left) = answer(4, " keep=1");
    assert!(matches!(events[..], [EventBody::Rejected(m)] if m.reason == 0x12) && left == 1);
    for (events, left) in [answer(4, ""), answer(3, " keep=1")] {
        assert!(
            matches!(events[..], [EventBody::Replaced(_), EventBody::Canceled(_)]) && left == 0
        );
    }
}
