//! Reports come once and in order, whatever the network does.

use super::*;
use rialto::client::{Event, Update};

#[test]
fn doubled_and_reordered_reports_come_once_in_order() {
    let mut bench = Bench::bound(config());
    bench.fake.sends_reports = false;
    bench.fake.sends_applied = false;
    bench.fake.answers_replay = false;
    for _ in 0..5 {
        bench.enter();
    }
    bench.step();
    let packet = |first: usize, count: usize| {
        let mut packet = PacketBuilder::new([0; 1400], bench.fake.name, first as u64);
        for report in &bench.fake.reports[first - 1..first - 1 + count] {
            packet.push_bytes(report);
        }
        packet.packet().to_vec()
    };
    for bytes in
        [packet(5, 2), packet(4, 1), packet(5, 1), packet(1, 2), packet(2, 4), packet(6, 1)]
    {
        bench.inject(GATEWAYS[1], &bytes);
    }
    bench.step();
    assert_eq!(bench.delivered(), [2, 3, 4, 5, 6]);
    assert_eq!(bench.settled().len(), 5);
}

#[test]
fn a_lost_tail_is_seen_by_the_heartbeat() {
    let mut bench = Bench::bound(config());
    bench.fake.sends_reports = false;
    let urn = Urn(1);
    bench.enter();
    bench.step();
    bench.fake.executed(urn, 10, 1);
    bench.fake.sends_applied = false;
    bench.step();
    bench.events.clear();
    bench.run(300);
    assert_eq!(bench.delivered(), [3]);
    assert!(bench.broker.counters().replay_requests >= 1);
}

#[test]
fn a_long_day_is_rebuilt_in_chunks_and_own_orders_with_it() {
    let mut bench = Bench::new(config());
    for i in 0..3_000u32 {
        bench.fake.next += 1;
        bench.fake.last_urn += 1;
        bench.fake.live.push(Urn(i + 1));
        bench.fake.report(accepted_report(i + 1));
        bench.fake.executed(Urn(i + 1), 40, i as u64 + 1);
    }
    bench.run_until(200, |b| b.broker.is_caught_up());
    assert_eq!(bench.delivered(), (1..=6_001).collect::<Vec<u64>>());
    let mut own = OwnOrders::default();
    for event in &bench.events {
        if let Event::Report(Update { report, .. }) = event {
            own.apply(report);
        }
    }
    assert_eq!(own.live().len(), 3_000);
    assert!(own.live().all(|o| (o.open, o.executed) == (Quantity(60), Quantity(40))));
    assert_eq!(own.position(Symbol::new("ALPH").unwrap()).net(), 120_000);
    let sent = bench.enter();
    assert_eq!((sent.sequence, sent.urn), (3_001, Urn(3_001)), "goes on where the day was");
}

#[test]
fn live_and_numbered_starts_ask_for_no_more_than_they_want() {
    for (start_at, wanted) in
        [(StartAt::Live, vec![]), (StartAt::Report(2), vec![2, 3]), (StartAt::Report(4), vec![])]
    {
        let mut bench = Bench::new(BrokerConfig { start_at, ..config() });
        bench.fake.report(accepted_report(1));
        bench.fake.executed(Urn(1), 1, 1);
        bench.run(20);
        assert!(bench.broker.is_caught_up());
        assert_eq!(bench.delivered(), wanted, "{start_at:?}");
    }
}

#[test]
fn reports_that_overtake_the_login_are_dropped_and_fetched() {
    let mut bench = Bench::new(config());
    let name = bench.fake.name;
    let first = bench.fake.reports[0].clone();
    let early = |number: u64| {
        let mut packet = PacketBuilder::new([0; 1400], name, number);
        packet.push_bytes(&first);
        packet.packet().to_vec()
    };
    bench.inject(GATEWAYS[0], &early(1));
    bench.broker.poll(bench.now, |event| panic!("{event:?}"));
    bench.inject(GATEWAYS[0], &early(2));
    bench.broker.poll(bench.now, |event| panic!("{event:?}"));
    assert_eq!(bench.broker.counters().wrong_session, 2);
    bench.run_until(10, |b| b.broker.is_caught_up());
    assert_eq!(bench.delivered(), [1]);
}
