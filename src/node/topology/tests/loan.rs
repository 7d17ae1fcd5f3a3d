//! Followers that write snapshots from their own engine.

use super::cluster::trading_cluster;
use super::*;
use rialto_base::types::units::MS;
use rialto_replay::snapshot;

fn cluster() -> World {
    trading_cluster(settings().set("snapshot.shadow", "leader").set("snapshot.every_seconds", 1))
}

/// The command of its newest snapshot; 0 without one.
fn newest(machine: &Machine) -> u64 {
    snapshot::list(&*machine.files(), Path::new(DAY)).unwrap().first().map_or(0, |seq| seq.0)
}

#[test]
fn a_follower_starts_from_its_snapshots_and_then_leads() {
    let mut cluster = cluster();
    cluster.rest_orders(50);
    // The second snapshot is written by a node that has started from the first.
    for _ in 0..2 {
        cluster.trade();
        let traded = cluster.machines[0].report().applied.0;
        cluster.until(|cluster| newest(&cluster.machines[1]) >= traded);
        let written = newest(&cluster.machines[1]);
        cluster.machines[1].kill();
        cluster.until(|cluster| cluster.machines[1].venue.is_some());
        assert_eq!(cluster.machines[1].venue().facts.snapshot.0, written);
    }
    assert_eq!(newest(&cluster.machines[0]), 0, "a leader never lends its engine");

    cluster.promote(2);
    // The voters compare their state hashes meanwhile.
    cluster.run(3 * S);
    assert!(cluster.machines.iter().all(|machine| machine.node.stopped.is_none()));
    assert!(newest(&cluster.machines[0]) > 0);
    let faults = cluster.machines.iter().map(|machine| machine.counter("snapshotter", "diverged"));
    assert_eq!(faults.sum::<u64>(), 0);
    // The brokers know only the first node.
    cluster.promote(1);
    cluster.trade();
}

#[test]
fn orders_are_committed_while_both_followers_have_lent_their_engines() {
    let mut cluster = cluster();
    let applied = |cluster: &World| [1, 2].map(|at| cluster.machines[at].report().applied);
    let mut were_lent = [false; 2];
    cluster.until(|cluster| {
        for (machine, was_lent) in cluster.machines[1..].iter_mut().zip(&mut were_lent) {
            *was_lent |= machine.venue().snapshotter.as_ref().unwrap().has_asked();
            machine.node.snapshotter_stands = *was_lent;
        }
        were_lent == [true; 2]
    });
    // The engine goes with its next command, at the latest a Tick.
    cluster.run(200 * MS);
    let stood = applied(&cluster);
    cluster.trade();
    assert_eq!(applied(&cluster), stood);

    cluster.machines.iter_mut().for_each(|machine| machine.node.snapshotter_stands = false);
    let traded = cluster.machines[0].report().applied;
    cluster.until(|cluster| applied(cluster).iter().all(|applied| *applied >= traded));
    cluster.until(|cluster| cluster.machines[1..].iter().all(|machine| newest(machine) > 0));
}

#[test]
fn an_engine_that_is_in_doubt_gives_no_snapshot() {
    let mut cluster = cluster();
    cluster.until(|cluster| cluster.machines.iter().all(|machine| machine.venue.is_some()));
    cluster.machines[1].venue().snapshotter.as_ref().unwrap().bar().set();
    let barred_at = cluster.machines[1].report().applied.0;
    cluster.trade();
    cluster.run(3 * S);
    assert!(newest(&cluster.machines[1]) <= barred_at && barred_at < newest(&cluster.machines[2]));
}

#[test]
fn the_followers_take_turns() {
    let mut cluster = cluster();
    cluster.until(|cluster| cluster.machines.iter().all(|machine| machine.venue.is_some()));
    let mut asked = [Vec::new(), Vec::new()];
    cluster.run_until(20 * S, |cluster| {
        for (machine, asked) in cluster.machines[1..].iter().zip(&mut asked) {
            asked.extend(
                machine.venue().snapshotter.as_ref().unwrap().has_asked().then(|| cluster.now()),
            );
        }
        asked.iter().all(|asked| {
            asked.first().zip(asked.last()).is_some_and(|(first, last)| last.since(*first) > 3 * S)
        })
    });
    let apart =
        asked[0].iter().flat_map(|one| asked[1].iter().map(|other| one.0.abs_diff(other.0)));
    assert!(apart.min().unwrap() >= 100 * MS);
}
