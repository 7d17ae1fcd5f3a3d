//! Forged, broken and lost datagrams cost time at most.

use super::*;
use rialto::wire::ouch;
use rialto_base::types::units::MS;

#[test]
fn packet_mac_covers_both_directions() {
    let mut bench = Bench::bound(BrokerConfig { packet_mac: true, ..config() });
    let urn = bench.enter().urn;
    bench.step();
    bench.broker.send(ouch::Cancel::new(urn, Quantity(0))).unwrap();
    bench.run(1_500);
    assert_eq!(bench.settled(), [(1, SettledBy::Report), (2, SettledBy::Applied)]);
    assert_eq!(bench.broker.counters().bad_mac, 0);

    // The same report without a tag, and with a changed byte.
    let mut packet = PacketBuilder::new([0; 1400], bench.fake.name, 4);
    packet.push_bytes(&bench.fake.reports[0]);
    let mut bytes = packet.packet().to_vec();
    bench.inject(GATEWAYS[0], &bytes);
    bytes.extend([0; 8]);
    bench.inject(GATEWAYS[0], &bytes);
    bench.events.clear();
    bench.step();
    assert_eq!(bench.events, []);
    assert_eq!(bench.broker.counters().bad_mac, 2);
    bench.broker.logoff();
    bench.run(50);
    assert_eq!(bench.broker.state(), State::Stopped);
}

#[test]
fn heartbeats_keep_an_idle_session_alive() {
    let mut bench = Bench::bound(BrokerConfig { dead_time_ms: 1_000, ..config() });
    bench.run(5_000);
    assert_eq!(bench.events, []);
    let beats = bench.fake.received.iter().filter(|(_, b)| b.len() == 20).count();
    assert!((24..=26).contains(&beats), "every fifth of the dead time: {beats}");
}

#[test]
fn forged_and_broken_datagrams_change_nothing() {
    let mut bench = Bench::bound(config());
    bench.enter();
    bench.step();
    bench.events.clear();
    let mut numbers = rialto_base::random::SplitMix64::new(1);
    let mut random = move || (numbers.draw() >> 33) as usize;
    // From strangers: even a perfect report.
    let mut packet = PacketBuilder::new([0; 1400], bench.fake.name, 3);
    packet.push_bytes(&bench.fake.reports[1]);
    let perfect = packet.packet().to_vec();
    bench.inject("10.0.0.66:9001", &perfect);
    bench.inject("10.0.0.1:9002", &perfect);
    bench.step();
    assert_eq!(bench.broker.counters().foreign, 2);
    // From a gateway's address: another session's name, cut, lengthened, flipped, noise.
    let mut other = perfect.clone();
    other[5] ^= 1;
    bench.inject(GATEWAYS[0], &other);
    for round in 0..3_000 {
        let mut bytes = match round % 3 {
            0 => (0..random() % 200).map(|_| random() as u8).collect(),
            1 => perfect[..random() % perfect.len()].to_vec(),
            _ => [&perfect[..], &vec![0; 1 + random() % 50]].concat(),
        };
        if round % 2 == 0 && bytes.len() >= 18 {
            bytes[10..18].fill(0); // own blocks
        }
        bench.inject(GATEWAYS[0], &bytes);
        if round % 50 == 0 {
            bench.step();
        }
    }
    bench.run(20);
    assert_eq!(bench.events, [], "no report, no disconnect");
    let sent = bench.enter();
    bench.step();
    assert_eq!(bench.settled(), [(sent.sequence, SettledBy::Report)]);
}

#[test]
fn forged_marks_do_not_settle_or_stall() {
    let mut bench = Bench::bound(config());
    let name = bench.fake.name;
    let mut out = [0; 20];
    Header { session: name, sequence: u64::MAX, count: 0 }.write(&mut out);
    bench.inject(GATEWAYS[0], &out);
    bench.run(10);
    let sent = bench.enter();
    bench.run(5);
    assert_eq!(bench.settled(), [(sent.sequence, SettledBy::Report)]);
    bench.run(3_000);
    assert!(bench.broker.is_caught_up(), "the number nobody can deliver is forgotten");
}

#[test]
fn a_forged_mark_is_forgotten_also_while_reports_come() {
    let mut bench = Bench::bound(config());
    let name = bench.fake.name;
    let mut out = [0; 20];
    Header { session: name, sequence: u64::MAX, count: 0 }.write(&mut out);
    bench.inject(GATEWAYS[0], &out);
    for _ in 0..60 {
        bench.enter();
        bench.run(500);
    }
    assert!(bench.broker.is_caught_up());
}

#[test]
fn not_caught_up_while_most_of_the_day_is_missing() {
    let mut bench = Bench::new(config());
    for urn in 1..=3_000 {
        bench.fake.report(accepted_report(urn));
    }
    bench.fake.answers_replay = false;
    bench.fake.heartbeats = false; // the exchange is being restarted, say: 1.4 s of nothing
    bench.run_until(100, |b| b.broker.is_bound());
    for _ in 0..14_000 {
        bench.advance(MS / 10);
        let delivered = bench.delivered().len();
        assert!(!bench.broker.is_caught_up(), "{delivered} of 3,001 reports are here");
    }
}

/// Whatever the network loses: reports come in order exactly once, each message is concluded
/// exactly once and truthfully, and nothing is applied twice or late.
#[test]
fn loss_costs_time_but_never_truth() {
    for seed in 0..crate::length(5, 20) {
        let loss = [20_000, 100_000, 300_000][seed as usize % 3];
        let network = MemoryNetwork::with_loss(seed, loss);
        let repeat_previous = (seed % 3) as u16;
        let packet_mac = seed % 5 == 4;
        let config = BrokerConfig { repeat_previous, packet_mac, ..config() };
        let mut bench = Bench::on(network, config);
        bench.run_until(20_000, |b| b.broker.is_bound());
        let mut sent = 0;
        for round in 0..2_000u64 {
            if (round * 7 + seed) % 3 == 0 && bench.broker.send(&order()).is_ok() {
                sent += 1;
            }
            if seed % 4 == 3 && round % 500 == 499 {
                bench.fake.kill(); // the binding, not what was applied
            }
            bench.advance(MS / 4);
        }
        bench.network.set_loss(0);
        bench.run_until(20_000, |b| b.broker.unsettled() == 0 && b.broker.is_caught_up());
        bench.run(300);
        let reports = bench.fake.reports.len() as u64;
        assert_eq!(bench.delivered(), (1..=reports).collect::<Vec<_>>(), "seed {seed}");
        let settled = bench.settled();
        assert_eq!(settled.len(), sent, "seed {seed}");
        assert!(settled.windows(2).all(|w| w[0].0 + 1 == w[1].0), "seed {seed}");
        let done: Vec<u64> = bench.fake.done.iter().map(|d| d.sequence).collect();
        assert!(done.windows(2).all(|w| w[0] < w[1]), "seed {seed}");
        let told: Vec<u64> = settled
            .iter()
            .filter(|(_, by)| *by != SettledBy::NotApplied)
            .map(|(sequence, _)| *sequence)
            .collect();
        println!("seed {seed}: {sent} sent, {} done {:?}", done.len(), bench.broker.counters());
        assert_eq!(told, done, "seed {seed}: what was told applied was applied, and only that");
    }
}
