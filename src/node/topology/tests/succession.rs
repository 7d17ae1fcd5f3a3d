//! A leader is replaced without a timeout: by its watcher's notice, and by a hand-over.

use super::cluster::new_cluster;
use super::*;
use crate::cluster::Notice;
use rialto_base::types::units::MS;
use rialto_control::config::Failover;

/// Far below the election timeout.
const AT_ONCE: u64 = 20 * MS;

/// Three voters that have traded. Node 1 leads.
fn trading(failover: Failover) -> World {
    let mut cluster = new_cluster(MemoryNetwork::new(), settings());
    for machine in &mut cluster.machines {
        machine.config.cluster.as_mut().unwrap().failover = failover;
    }
    let gateways = Vec::from_iter(cluster.machines.iter().map(|it| it.config.gateway.listen));
    cluster.firms.clear();
    cluster.firms =
        [0, 1].map(|slot| cluster.firm(slot, |it| it.gateways = gateways.clone())).into();
    cluster.until(|cluster| cluster.firms.iter().all(|firm| firm.broker.is_bound()));
    cluster.trade();
    cluster.run(100 * MS);
    cluster
}

fn notice(machine: &Machine) -> Option<Notice> {
    *machine.node.notice.lock().unwrap()
}

fn send(cluster: &World, notice: Notice) {
    cluster.network.inject(SocketAddrV4::new(host(1), 1), notice.to, &notice.datagram);
}

/// The nodes that serve, each with its term.
fn leaders(cluster: &World) -> Vec<(u8, u64)> {
    let leader =
        |machine: &Machine| Some((machine.report().id, machine.shared()?.serving_term()?.into()));
    cluster.machines.iter().filter_map(leader).collect()
}

#[test]
fn a_notice_replaces_the_leader_at_once_and_harms_no_later_one() {
    let mut cluster = trading(Failover::Auto);
    let first = notice(&cluster.machines[0]).unwrap();
    cluster.run(20 * MS);
    let second = notice(&cluster.machines[0]).unwrap();
    assert!(first != second && cluster.machines[1..].iter().all(|it| notice(it).is_none()));
    let mut dead = cluster.machines.remove(0);
    dead.kill();
    send(&cluster, first);
    cluster.run(AT_ONCE);
    assert_eq!(leaders(&cluster), [(2, first.term + 1)]);
    cluster.trade();

    // The same node leads again, and node 2 follows it again.
    cluster.machines.insert(0, dead);
    cluster.run(S);
    cluster.promote(1);
    cluster.run(100 * MS);
    let before = leaders(&cluster);
    send(&cluster, second);
    cluster.run(S);
    assert_eq!(leaders(&cluster), before);
}

#[test]
fn the_other_follower_leads_at_once_if_the_successor_lacks_an_entry() {
    let mut cluster = trading(Failover::Auto);
    cluster.network.set_cut(SocketAddrV4::new(host(2), RAFT_PORT), true);
    cluster.trade();
    let notice = notice(&cluster.machines[0]).unwrap();
    cluster.machines.remove(0).kill();
    cluster.network.set_cut(SocketAddrV4::new(host(2), RAFT_PORT), false);
    send(&cluster, notice);
    cluster.run(AT_ONCE);
    assert_eq!(leaders(&cluster), [(3, notice.term + 2)]);
    cluster.trade();
}

#[test]
fn a_false_notice_costs_one_election_however_often_it_comes() {
    let mut cluster = trading(Failover::Auto);
    let notice = notice(&cluster.machines[0]).unwrap();
    for _ in 0..3 {
        send(&cluster, notice);
        cluster.run(AT_ONCE);
        assert_eq!(leaders(&cluster), [(2, notice.term + 1)]);
        cluster.trade();
    }
}

#[test]
fn with_manual_failover_there_is_no_notice() {
    assert_eq!(notice(&trading(Failover::Manual).machines[0]), None);
}

#[test]
fn after_a_hand_over_the_feed_repeats_nothing_and_after_a_notice_it_does() {
    let sent = |cluster: &World, at: usize| cluster.machines[at].counter("publisher", "messages");
    let mut cluster = trading(Failover::Auto);
    let before = sent(&cluster, 0);
    cluster.promote(2);
    assert_eq!(sent(&cluster, 1), 0);
    cluster.trade();
    cluster.run(100 * MS);
    let since = sent(&cluster, 1);
    assert!(before > 0 && since > 0);

    let notice = notice(&cluster.machines[1]).unwrap();
    cluster.machines.remove(1).kill();
    send(&cluster, notice);
    cluster.run(AT_ONCE);
    assert_eq!(sent(&cluster, 0), before + before + since);
}

#[test]
fn a_leader_that_stops_serves_until_its_successor_is_level() {
    let mut cluster = trading(Failover::Auto);
    let term = leaders(&cluster)[0].1;
    cluster.network.set_cut(SocketAddrV4::new(host(2), RAFT_PORT), true);
    cluster.trade();
    cluster.machines[0].shared().unwrap().prepare_to_stop();
    cluster.run(20 * MS);
    assert_eq!(leaders(&cluster), [(1, term)]);
    cluster.network.set_cut(SocketAddrV4::new(host(2), RAFT_PORT), false);
    cluster.run(10 * MS + AT_ONCE);
    assert_eq!(leaders(&cluster), [(2, term + 1)]);
}
