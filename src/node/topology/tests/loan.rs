//! Followers that write snapshots from their own engine.

use super::cluster::{Cluster, Machine};
use super::*;
use rialto_replay::snapshot;

fn cluster() -> Cluster {
    Cluster::trading_with("[snapshot]\nshadow = \"leader\"\nevery_seconds = 1")
}

/// The command of its newest snapshot; 0 without one.
fn newest(machine: &Machine) -> u64 {
    snapshot::list(&*machine.storage, Path::new(DAY)).unwrap().first().map_or(0, |seq| seq.0)
}

fn counted(machine: &Machine, counter: &str) -> u64 {
    let sets = &machine.venue.as_ref().unwrap().counters;
    let mut count = 0;
    let set = sets.iter().find(|set| set.agent() == "snapshotter").unwrap();
    set.visit(&mut |name, value| count += if name == counter { value } else { 0 });
    count
}

#[test]
fn a_follower_starts_from_its_snapshots_and_then_leads() {
    let mut cluster = cluster();
    cluster.world.rest_orders(50);
    // The second snapshot is written by a node that has started from the first.
    for _ in 0..2 {
        cluster.trade();
        let traded = cluster.machines[0].report().applied.0;
        cluster.run_until(|cluster| newest(&cluster.machines[1]) >= traded);
        let written = newest(&cluster.machines[1]);
        cluster.machines[1].kill();
        cluster.run_until(|cluster| cluster.machines[1].venue.is_some());
        assert_eq!(cluster.machines[1].venue.as_ref().unwrap().facts.snapshot.0, written);
    }
    assert_eq!(newest(&cluster.machines[0]), 0, "a leader never lends its engine");

    cluster.promote(2);
    // The voters compare their state hashes meanwhile.
    cluster.wait(3 * S);
    assert!(cluster.machines.iter().all(|machine| machine.stopped.is_none()));
    assert!(newest(&cluster.machines[0]) > 0);
    let faults = cluster.machines.iter().map(|machine| counted(machine, "diverged"));
    assert_eq!(faults.sum::<u64>(), 0);
    // The brokers know only the first node.
    cluster.promote(1);
    cluster.trade();
}

#[test]
fn orders_are_committed_while_both_followers_have_lent_their_engines() {
    let mut cluster = cluster();
    let applied = |cluster: &Cluster| [1, 2].map(|at| cluster.machines[at].report().applied);
    let mut were_lent = [false; 2];
    cluster.run_until(|cluster| {
        for (machine, was_lent) in cluster.machines[1..].iter_mut().zip(&mut were_lent) {
            *was_lent |= machine.venue.as_ref().unwrap().snapshotter.as_ref().unwrap().has_asked();
            machine.snapshotter_stands = *was_lent;
        }
        were_lent == [true; 2]
    });
    cluster.wait(10 * MS);
    let stood = applied(&cluster);
    cluster.trade();
    assert_eq!(applied(&cluster), stood);

    cluster.machines.iter_mut().for_each(|machine| machine.snapshotter_stands = false);
    let traded = cluster.machines[0].report().applied;
    cluster.run_until(|cluster| applied(cluster).iter().all(|applied| *applied >= traded));
    cluster.run_until(|cluster| cluster.machines[1..].iter().all(|machine| newest(machine) > 0));
}

#[test]
fn an_engine_that_is_in_doubt_gives_no_snapshot() {
    let mut cluster = cluster();
    cluster.run_until(|cluster| cluster.machines.iter().all(|machine| machine.venue.is_some()));
    cluster.machines[1].venue.as_ref().unwrap().snapshotter.as_ref().unwrap().bar().set();
    let barred_at = cluster.machines[1].report().applied.0;
    cluster.trade();
    cluster.wait(3 * S);
    assert!(newest(&cluster.machines[1]) <= barred_at && barred_at < newest(&cluster.machines[2]));
}
