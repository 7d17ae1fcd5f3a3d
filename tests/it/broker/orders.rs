//! Messages to the exchange: repeats, the window, and what the applied mark settles.

use super::*;
use rialto::client::{Event, Update};
use rialto::wire::ouch;
use rialto_base::types::units::MS;

#[test]
fn login_order_report_settled() {
    let mut bench = Bench::new(config());
    assert!(matches!(bench.broker.send(&order()), Err(rialto::client::Error::NotReady(_))));
    bench.run_until(10, |b| b.broker.is_caught_up());
    assert!(is_logged_in(&bench.events[0]));
    assert_eq!(bench.delivered(), [1], "the day's first report was asked for");
    let sent = bench.enter();
    assert_eq!((sent.sequence, sent.urn), (1, Urn(1)));
    bench.step();
    assert_eq!(bench.delivered(), [1, 2]);
    assert_eq!(bench.settled(), [(1, SettledBy::Report)]);
    let Some(Event::Settled(s)) = bench.events.last() else { panic!() };
    assert_eq!((s.kind, s.first_sent, s.transmissions), (b'O', bench.now, 1));
}

#[test]
fn several_messages_share_a_datagram() {
    let mut bench = Bench::bound(config());
    for _ in 0..30 {
        bench.enter();
    }
    bench.step();
    assert_eq!(sequences(&bench), [(0, 1, 28), (0, 29, 2)], "20 + 28 x 49 are 1,392");
    assert!(bench.fake.received.iter().all(|(_, bytes)| bytes.len() <= 1_400));
    assert_eq!(bench.settled().len(), 30);
}

#[test]
fn superfluous_messages_are_concluded_by_the_applied_mark_alone() {
    let mut bench = Bench::bound(config());
    let first = bench.enter();
    bench.step();
    bench.broker.send(ouch::Cancel::new(first.urn, Quantity(0))).unwrap();
    bench.broker.send(ouch::Cancel::new(first.urn, Quantity(0))).unwrap();
    let dead = ouch::Replace::new(first.urn, Quantity(50), Price(9_0000));
    bench.broker.send(dead).unwrap();
    bench.broker.send(ouch::Request::Query).unwrap();
    bench.run(1);
    use SettledBy::*;
    assert_eq!(
        bench.settled(),
        [(1, Report), (2, Applied), (3, Applied), (4, Applied), (5, Applied)]
    );
    assert_eq!(bench.delivered(), [2, 3, 4], "accepted, canceled, query's answer");
}

#[test]
fn applied_is_concluded_only_after_its_reports() {
    let mut bench = Bench::bound(config());
    let urn = bench.enter().urn;
    bench.step();
    bench.events.clear();
    bench.fake.sends_reports = false;
    bench.fake.answers_replay = false;
    bench.broker.send(ouch::Cancel::new(urn, Quantity(0))).unwrap();
    bench.run(3);
    assert_eq!(bench.broker.unsettled(), 0, "K stops the repeats");
    assert_eq!(bench.events, [], "but its report is not here");
    bench.fake.answers_replay = true;
    bench.run(20);
    assert_eq!(bench.delivered(), [3]);
    assert_eq!(bench.settled(), [(2, SettledBy::Applied)]);
    assert_eq!(sequences(&bench).len(), 2, "no repeat");
}

#[test]
fn lost_message_is_repeated_with_the_same_bytes_then_at_the_next_gateway() {
    let mut bench = Bench::bound(config());
    bench.fake.loses_inbound = true;
    bench.enter();
    bench.run(3);
    bench.enter();
    bench.run(27);
    let sent = sequences(&bench);
    assert_eq!(sent[..2], [(0, 1, 1), (0, 2, 1)]);
    assert!(sent[2..].iter().all(|(_, first, count)| (*first, *count) == (1, 2)), "{sent:?}");
    let gateways: Vec<usize> = sent.iter().map(|(index, ..)| *index).collect();
    assert_eq!(gateways, [0, 0, 0, 0, 0, 1, 1], "three repeats, then the next address");
    let repeats: Vec<_> = bench.fake.received.iter().filter(|(_, b)| b.len() > 120).collect();
    assert!(repeats.iter().all(|(_, bytes)| *bytes == repeats[0].1));
    bench.fake.loses_inbound = false;
    bench.run(10);
    assert_eq!(bench.settled(), [(1, SettledBy::Report), (2, SettledBy::Report)]);
    assert_eq!(bench.fake.done.len(), 2, "applied once");
}

/// One order a millisecond.
fn enter_for(bench: &mut Bench, ms: u64) {
    for _ in 0..ms {
        bench.enter();
        bench.run(1);
    }
}

#[test]
fn nothing_is_repeated_where_every_answer_waits_for_the_disk() {
    let mut bench = Bench::new(config());
    bench.fake.commit_ns = 15 * MS;
    bench.run_until(1_000, |b| b.broker.is_caught_up());
    let wait = bench.broker.resend_after_ns();
    assert!((30 * MS..31 * MS).contains(&wait), "{wait}: the login was the first round trip");
    enter_for(&mut bench, 500);
    bench.run(50);
    assert_eq!((bench.broker.counters().repeats, bench.broker.unsettled()), (0, 0));
    // A lost datagram is repeated after twice the round trip.
    bench.fake.loses_inbound = true;
    bench.enter();
    bench.run(20);
    bench.fake.loses_inbound = false;
    bench.run(50);
    assert_eq!((bench.broker.counters().repeats, bench.broker.unsettled()), (1, 0));
}

#[test]
fn the_wait_before_a_repeat_follows_the_round_trip_up_and_down() {
    let mut bench = Bench::bound(config());
    assert_eq!(bench.broker.resend_after_ns(), 5 * MS);
    enter_for(&mut bench, 20);
    bench.fake.commit_ns = 15 * MS;
    enter_for(&mut bench, 200);
    let repeats = bench.broker.counters().repeats;
    assert!((1..=20).contains(&repeats), "{repeats}");
    enter_for(&mut bench, 500);
    assert_eq!(bench.broker.counters().repeats, repeats, "measured by now");
    let wait = bench.broker.resend_after_ns();
    assert!((30 * MS..32 * MS).contains(&wait), "{wait}");
    bench.fake.commit_ns = 0;
    bench.run(20);
    enter_for(&mut bench, 3_000);
    assert_eq!(bench.broker.resend_after_ns(), 5 * MS);
    assert_eq!(bench.fake.done.len(), 3_720, "applied once each");
}

#[test]
fn new_messages_wait_while_an_old_one_is_repeated() {
    let mut bench = Bench::bound(config());
    bench.fake.loses_inbound = true;
    bench.enter();
    bench.run(6);
    for _ in 0..100 {
        bench.enter();
    }
    bench.run(2);
    bench.fake.loses_inbound = false;
    bench.run(20);
    assert!(bench.settled().iter().all(|(_, by)| *by == SettledBy::Report));
    assert_eq!(bench.settled().len(), 101);
    assert_eq!(bench.broker.unsettled(), 0);
}

#[test]
fn an_overtaken_message_is_told_and_never_applied() {
    let mut bench = Bench::bound(config());
    bench.fake.loses_inbound = true;
    bench.enter();
    bench.step();
    bench.fake.loses_inbound = false;
    let second = bench.enter();
    bench.step();
    assert_eq!(bench.settled(), [(1, SettledBy::NotApplied), (2, SettledBy::Report)]);
    let position = |what: fn(&Event) -> bool| bench.events.iter().position(what).unwrap();
    let told = position(|e| {
        matches!(e, Event::Report(Update { report: Report::NotApplied(n), .. })
            if (n.from, n.count) == (1, 1))
    });
    assert!(told < position(|e| matches!(e, Event::Settled(_))));
    assert_eq!(bench.fake.live, [second.urn]);
    let again = bench.enter();
    assert_eq!((again.sequence, again.urn), (3, Urn(3)), "wanted still: under a new reference");
}

#[test]
fn previous_messages_in_each_datagram_survive_single_losses() {
    let mut bench = Bench::bound(BrokerConfig { repeat_previous: 2, ..config() });
    bench.fake.loses_inbound = true;
    bench.enter();
    bench.step();
    bench.fake.loses_inbound = false;
    bench.enter();
    bench.step();
    assert_eq!(bench.settled(), [(1, SettledBy::Report), (2, SettledBy::Report)]);
}

#[test]
fn a_full_window_refuses() {
    let mut bench = Bench::bound(BrokerConfig { window: 4, ..config() });
    bench.fake.loses_inbound = true;
    for _ in 0..4 {
        bench.enter();
    }
    let next = bench.broker.next_urn();
    assert!(matches!(bench.broker.send(&order()), Err(rialto::client::Error::WindowFull)));
    assert_eq!(bench.broker.next_urn(), next, "nothing used up");
    bench.fake.loses_inbound = false;
    bench.step();
    assert_eq!(bench.broker.free(), 4);
}
