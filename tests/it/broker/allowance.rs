//! The library keeps to what W tells it.

use super::*;
use rialto::wire::ouch;
use rialto::wire::session;
use rialto_base::types::units::MS;

const FREE: session::Allowance = session::Allowance {
    epoch: 1,
    rate: 1_000,
    burst: 100,
    session_rate: 1_000,
    session_burst: 100,
    wait_max_ms: 1_000,
};
const LIMITED: session::Allowance = session::Allowance { rate: 100, burst: 4, ..FREE };

fn tell(bench: &mut Bench, allowance: session::Allowance) {
    bench.fake.send_allowance(allowance, bench.now);
    bench.step();
}

fn told(config: BrokerConfig, allowance: session::Allowance) -> Bench {
    let mut bench = Bench::bound(config);
    tell(&mut bench, allowance);
    bench
}

/// Enters orders until one is refused, and returns how many were taken.
fn fill(bench: &mut Bench) -> usize {
    let free = bench.broker.free();
    let taken = std::iter::from_fn(|| bench.broker.send(&order()).ok()).count();
    assert_eq!(taken, free);
    assert!(matches!(bench.broker.send(&order()), Err(rialto::client::Error::WindowFull)));
    taken
}

fn letters(bench: &Bench) -> String {
    bench.fake.done.iter().map(|done| char::from(done.bytes[0])).collect()
}

#[test]
fn an_order_beyond_the_allowance_is_refused_at_the_call_and_a_cancel_is_not() {
    for packet_mac in [false, true] {
        let mut bench = told(BrokerConfig { packet_mac, ..config() }, LIMITED);
        let allowance = bench.broker.allowance().unwrap();
        assert_eq!((allowance.rate, allowance.burst, allowance.is_limited), (100, 4, true));
        assert_eq!(fill(&mut bench), 4);
        bench.broker.send(ouch::Cancel::new(Urn(1), Quantity(0))).unwrap();
        bench.step();
        assert_eq!(letters(&bench), "OOOOX");
        let mut taken = 0;
        for _ in 0..505 {
            bench.run(1);
            taken += fill(&mut bench);
        }
        assert_eq!(taken, 50);
        assert_eq!(bench.broker.counters().malformed, 0);
    }
}

#[test]
fn what_has_left_before_the_first_allowance_counts_against_it() {
    let mut bench = Bench::bound(config());
    bench.fake.send_allowance(FREE, bench.now);
    (0..30).for_each(|_| _ = bench.broker.send(&order()).unwrap());
    bench.broker.flush(bench.now);
    bench.broker.poll(bench.now, |_| {});
    assert_eq!(fill(&mut bench), 70);
}

#[test]
fn a_whole_burst_is_taken_and_its_end_leaves_a_little_later() {
    let mut bench = told(config(), FREE);
    assert_eq!(fill(&mut bench), 100);
    bench.broker.flush(bench.now);
    bench.fake.pump(bench.now);
    assert_eq!(bench.fake.done.len(), 96);
    bench.run(5);
    assert_eq!(bench.fake.done.len(), 100);
}

#[test]
fn many_cancels_leave_no_faster_than_the_venue_takes_them() {
    let mut bench = told(config(), FREE);
    let begun = bench.now;
    for urn in 1..=1_000 {
        bench.broker.send(ouch::Cancel::new(Urn(urn), Quantity(0))).unwrap();
    }
    while bench.fake.done.len() < 1_000 {
        bench.run(1);
        let elapsed_ms = bench.now.since(begun) / MS;
        assert!(
            bench.fake.done.len() as u64 <= 200 + 2 * elapsed_ms && elapsed_ms < 420,
            "{elapsed_ms}"
        );
    }
    assert_eq!(bench.broker.counters().repeats, 0);
}

#[test]
fn a_query_waits_for_a_token_that_cancels_have_used_up() {
    let mut bench = told(config(), FREE);
    for urn in 1..=100 {
        bench.broker.send(ouch::Cancel::new(Urn(urn), Quantity(0))).unwrap();
    }
    bench.broker.send(ouch::Request::Query).unwrap();
    bench.step();
    assert_eq!(letters(&bench), "X".repeat(100));
    bench.run(6);
    assert!(letters(&bench).ends_with("XQ"));
}

#[test]
fn orders_leave_an_eighth_of_the_window_to_cancels() {
    let mut bench = told(BrokerConfig { window: 16, ..config() }, FREE);
    assert_eq!((fill(&mut bench), bench.broker.free_for_cancels()), (14, 2));
    bench.broker.send(ouch::Cancel::new(Urn(1), Quantity(0))).unwrap();
}

#[test]
fn an_order_that_has_waited_too_long_is_marked_whether_it_is_repeated_or_has_never_left() {
    let mut bench = told(config(), FREE);
    bench.fake.loses_inbound = true;
    for wait_ms in [100, 500, 100] {
        bench.enter();
        bench.broker.send(ouch::Cancel::new(Urn(1), Quantity(0))).unwrap();
        bench.run(wait_ms);
    }
    bench.enter();
    bench.broker.note_waited(800 * MS);
    bench.run(200);
    tell(&mut bench, FREE);
    bench.fake.loses_inbound = false;
    // A new leader, so that all is repeated at once.
    bench.fake.epoch = 2;
    bench.fake.send_applied(bench.now);
    bench.run(5);
    assert_eq!(letters(&bench), "oXoXOXo");
    assert_eq!(bench.settled().len(), 7);
}

#[test]
fn a_limit_holds_until_the_next_allowance_and_for_two_seconds_at_most() {
    let is_limited = |bench: &Bench| bench.broker.allowance().map(|allowance| allowance.is_limited);
    let mut bench = told(config(), LIMITED);
    bench.fake.epoch = 2;
    bench.fake.send_applied(bench.now);
    bench.step();
    assert_eq!(is_limited(&bench), Some(true));
    tell(&mut bench, session::Allowance { epoch: 2, ..FREE });
    tell(&mut bench, LIMITED);
    assert_eq!(is_limited(&bench), Some(false), "that was the old leader");

    tell(&mut bench, session::Allowance { epoch: 2, ..LIMITED });
    bench.run(1_900);
    assert_eq!(is_limited(&bench), Some(true));
    bench.run(200);
    assert_eq!(is_limited(&bench), Some(false));
    bench.fake.send_applied(bench.now);
    bench.step();
    assert_eq!(
        (is_limited(&bench), bench.broker.free()),
        (None, WINDOW),
        "a venue that tells none"
    );
}

#[test]
fn what_the_copy_of_the_pacer_admits_leaves_at_once_and_an_excess_at_twice_the_rate() {
    let mut bench = told(config(), FREE);
    let (mut pacer, message) =
        (bench.broker.pacer().unwrap(), ouch::Request::from(&order()).to_bytes());
    while pacer.excess(b'O').is_none() {
        pacer.spend(b'O');
        bench.broker.forward(&message).unwrap();
    }
    assert!(bench.broker.pacer().unwrap().excess(b'O').is_some(), "unsent messages count");
    bench.broker.flush(bench.now);
    assert_eq!((bench.broker.unsettled(), bench.broker.unsent()), (96, 0));
    (0..200).for_each(|_| _ = bench.broker.forward_excess(&message).unwrap());
    bench.broker.flush(bench.now);
    assert_eq!(bench.broker.unsent(), 104);
    assert!(matches!(bench.broker.forward(&message), Err(rialto::client::Error::WindowFull)));
}

#[test]
fn an_assumed_rate_holds_while_the_venue_tells_none() {
    let mut bench = Bench::bound(config());
    bench.broker.assume_rate(1_000, 7);
    assert_eq!((bench.broker.allowance(), fill(&mut bench)), (None, 7));
    tell(&mut bench, FREE);
    bench.broker.assume_rate(1_000, 9);
    bench.run(2_100);
    assert_eq!(bench.broker.free(), 100);
    bench.fake.send_applied(bench.now);
    bench.step();
    assert_eq!((bench.broker.allowance(), bench.broker.free()), (None, 9));
}
