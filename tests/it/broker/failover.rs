//! The broker's client and a cluster: three gateways of one scripted exchange, of which at most one serves.

use super::fake::*;
use super::{is_gone, sequences};
use rialto::broker::*;
use rialto::client::Event;
use rialto::net::MemoryNetwork;
use rialto::wire::session::{Block, FLAG_GIVE_WAY, RefusedCode};
use rialto_base::types::units::MS;

const NODES: [&str; 3] = [GATEWAYS[0], GATEWAYS[1], "10.0.0.3:9001"];

/// Node `leader` serves with epoch 5. Nobody has logged in.
fn cluster(leader: usize, config: BrokerConfig) -> Bench {
    let gateways = NODES.map(address).to_vec();
    let mut bench = Bench::with(MemoryNetwork::new(), &NODES, BrokerConfig { gateways, ..config });
    elect(&mut bench, leader, 5);
    bench
}

/// Logged in at node 0.
fn bound(config: BrokerConfig) -> Bench {
    let mut bench = cluster(0, config);
    bench.run_until(10, |b| b.broker.is_caught_up());
    bench.events.clear();
    bench
}

fn lose_leader(bench: &mut Bench) {
    bench.fake.followers = vec![0, 1, 2];
    bench.fake.heartbeats = false;
}

/// `node` serves from now on. Its first K is lost.
fn elect_unheard(bench: &mut Bench, node: usize, epoch: u32) {
    bench.fake.followers = (0..3).filter(|&other| other != node).collect();
    (bench.fake.via, bench.fake.epoch) = (node, epoch);
    bench.fake.received.clear();
}

fn elect(bench: &mut Bench, node: usize, epoch: u32) {
    elect_unheard(bench, node, epoch);
    bench.fake.send_applied(bench.now);
}

/// `node` sends a K with `epoch`, whoever serves.
fn tell(bench: &mut Bench, node: usize, epoch: u32) {
    let before = (bench.fake.via, bench.fake.epoch);
    (bench.fake.via, bench.fake.epoch) = (node, epoch);
    bench.fake.send_applied(bench.now);
    (bench.fake.via, bench.fake.epoch) = before;
    bench.step();
}

fn enter(bench: &mut Bench, orders: usize) {
    for _ in 0..orders {
        bench.enter();
    }
}

fn assert_applied_once(bench: &Bench, orders: u64) {
    let expected: Vec<_> = (1..=orders).map(|sequence| (sequence, SettledBy::Report)).collect();
    assert_eq!(bench.settled(), expected);
    assert_eq!(bench.fake.done.len() as u64, orders);
}

#[test]
fn a_higher_epoch_gets_all_unsettled_messages_at_once_and_in_order() {
    for packet_mac in [false, true] {
        let mut bench = bound(BrokerConfig { packet_mac, ..config() });
        lose_leader(&mut bench);
        enter(&mut bench, 60);
        bench.run(900);
        assert!(bench.broker.resend_after_ns() > 5 * MS);
        elect(&mut bench, 2, 6);
        bench.enter();
        bench.step();
        assert_eq!(sequences(&bench), [(2, 1, 28), (2, 29, 28), (2, 57, 5)]);
        assert_applied_once(&bench, 61);
        assert_eq!(bench.broker.resend_after_ns(), 5 * MS);
    }
}

#[test]
fn a_leader_that_is_elected_again_gets_the_dropped_messages_before_new_ones() {
    let mut bench = bound(config());
    lose_leader(&mut bench);
    enter(&mut bench, 3);
    bench.run(1);
    elect(&mut bench, 0, 6);
    bench.enter();
    bench.step();
    assert_applied_once(&bench, 4);
}

#[test]
fn a_leader_that_returns_with_the_same_epoch_gets_them_too() {
    for away_ms in [8, 25, 40, 300] {
        let mut bench = bound(config());
        lose_leader(&mut bench);
        enter(&mut bench, 40);
        bench.run(away_ms);
        elect(&mut bench, 0, 5);
        enter(&mut bench, 40);
        bench.run_until(2 * away_ms, |b| b.broker.unsettled() == 0);
        assert_applied_once(&bench, 80);
    }
}

#[test]
fn an_old_leader_that_is_still_heard_gets_nothing() {
    let mut bench = bound(config());
    elect(&mut bench, 1, 6);
    bench.step();
    for (node, epoch) in [(0, 5), (2, 6), (2, 6 + (1 << 31))] {
        tell(&mut bench, node, epoch);
        assert_eq!(bench.broker.gateway(), address(NODES[1]), "epoch {epoch} of node {node}");
    }
}

#[test]
fn an_idle_client_sends_its_heartbeat_to_the_new_leader() {
    let mut bench = bound(config());
    elect(&mut bench, 2, 6);
    bench.step();
    let received: Vec<_> = bench.fake.received.iter().map(|(at, b)| (*at, b.len())).collect();
    assert_eq!(received, [(2, 20)]);
}

#[test]
fn a_leader_whose_k_was_lost_is_found_without_a_gap() {
    let mut bench = bound(config());
    elect_unheard(&mut bench, 2, 6);
    for _ in 0..100 {
        bench.enter();
        bench.run(1);
    }
    assert_applied_once(&bench, 100);
    assert_eq!(bench.broker.gateway(), address(NODES[2]));
}

#[test]
fn after_a_long_outage_such_a_leader_is_found_within_the_shortest_session_timeout() {
    for node in 0..3 {
        let mut bench = bound(config());
        lose_leader(&mut bench);
        bench.enter();
        bench.run(3_000);
        elect_unheard(&mut bench, node, 6);
        bench.run_until(400, |b| b.broker.unsettled() == 0);
    }
}

#[test]
fn a_slow_leader_gets_the_client_back_with_its_answer() {
    let mut bench = bound(config());
    bench.fake.commit_ns = 30 * MS;
    bench.enter();
    bench.run(29);
    assert_ne!(bench.broker.gateway(), address(NODES[0]));
    bench.run(2);
    assert_eq!(bench.broker.gateway(), address(NODES[0]));
}

#[test]
fn of_thousands_of_messages_no_more_than_a_burst_leave_unanswered() {
    let mut bench = bound(BrokerConfig { window: 4_096, ..config() });
    lose_leader(&mut bench);
    enter(&mut bench, 3_000);
    bench.run(100);
    elect(&mut bench, 1, 6);
    bench.fake.applies = false;
    bench.run(2);
    assert_eq!(sequences(&bench).iter().map(|(.., count)| count).sum::<u16>(), 500);
    bench.fake.applies = true;
    bench.run(30);
    assert_applied_once(&bench, 3_000);
}

#[test]
fn after_an_outage_longer_than_the_session_timeout_a_k_starts_the_login() {
    for packet_mac in [false, true] {
        let mut bench = bound(BrokerConfig { dead_time_ms: 1_000, packet_mac, ..config() });
        lose_leader(&mut bench);
        enter(&mut bench, 3);
        bench.run(3_000);
        assert!(bench.has(is_gone(Gone::Silence)));
        elect(&mut bench, 2, 6);
        bench.run(1);
        assert_applied_once(&bench, 3);
    }
}

#[test]
fn a_session_that_gives_way_does_not_wait_for_its_own_binding() {
    /// Whether the last login gave way.
    fn gave_way(bench: &Bench) -> bool {
        let flags = |(_, raw): &(usize, Vec<u8>)| match Block::read(raw.get(22..)?)? {
            Block::Login(login) => Some(login.flags),
            _ => None,
        };
        bench.fake.received.iter().rev().find_map(flags).unwrap() & FLAG_GIVE_WAY != 0
    }
    let mut bench = bound(BrokerConfig { dead_time_ms: 1_000, ..config() });
    bench.broker.give_way();
    lose_leader(&mut bench);
    bench.run(3_000);
    assert!(gave_way(&bench), "nothing says whose binding it would end");
    elect(&mut bench, 2, 6);
    bench.run_until(10, |b| b.broker.is_bound());
    assert!(!gave_way(&bench));
}

#[test]
fn a_login_sets_the_epoch_anew_and_epochs_wrap() {
    let mut bench = bound(config());
    bench.fake.kill();
    elect(&mut bench, 0, u32::MAX - 1);
    bench.run_until(2_000, |b| b.broker.counters().logins == 2);
    for (node, epoch) in [(1, u32::MAX), (2, 1)] {
        elect(&mut bench, node, epoch);
        bench.step();
        assert_eq!(bench.broker.gateway(), address(NODES[node]), "epoch {epoch}");
    }
}

#[test]
fn a_login_passes_followers_at_once_and_a_dead_node_soon() {
    let mut bench = cluster(2, config());
    bench.run_until(2, |b| b.broker.is_bound());
    let mut bench = cluster(2, config());
    bench.network.set_cut(address(NODES[0]), true);
    bench.run_until(150, |b| b.broker.is_bound());
}

#[test]
fn a_login_leaves_a_leader_that_died_after_its_challenge() {
    let mut bench = cluster(0, config());
    bench.broker.poll(bench.now, |_| {});
    bench.fake.pump(bench.now);
    bench.network.set_cut(address(NODES[0]), true);
    elect(&mut bench, 1, 6);
    bench.run_until(310, |b| b.broker.is_bound());
}

#[test]
fn without_a_leader_the_login_goes_on_and_never_pauses_for_long() {
    let mut bench = cluster(0, config());
    lose_leader(&mut bench);
    bench.run(10_000);
    assert!(matches!(bench.broker.refusal(), Some((_, RefusedCode::NotLeader))));
    // Each attempt is two datagrams.
    assert!(bench.events.is_empty() && bench.broker.counters().sent <= 2 * 3 * 51);
    elect(&mut bench, 1, 6);
    bench.run_until(255, |b| b.broker.is_bound());
}

#[test]
fn a_logoff_finds_the_new_leader() {
    let mut bench = bound(config());
    elect_unheard(&mut bench, 2, 6);
    bench.broker.logoff();
    bench.run_until(200, |b| b.has(|event| *event == Event::LoggedOff));
}
