//! Some thousand mutants through the decoders, a whole venue, repair and a cluster: `mutate` says what must hold.

use crate::length;
use crate::mutate::{cluster, decoders, gateway, repair};

fn all_came(what: &str, never: &[impl std::fmt::Display]) {
    let never: Vec<String> = never.iter().map(|row| row.to_string()).collect();
    assert!(never.is_empty(), "{what}: never came: {never:#?}");
}

#[test]
fn decoders_survive_mutants() {
    all_came("decoders", &decoders::run(1, length(5_000, 20_000), "", |_, _| {}));
}

#[test]
fn the_gateway_survives_mutants() {
    let whole = 2 * gateway::ROUND;
    let tally = gateway::run(1, length(12_000, whole), |_, _| {});
    println!("{}", tally.table());
    // Fewer do not come to every answer.
    if tally.mutants >= whole {
        all_came("gateway", &tally.never());
    }
}

#[test]
fn the_retransmitter_survives_mutants() {
    all_came("repair", &repair::run(1, length(5_000, 20_000)).never());
}

#[test]
fn a_cluster_survives_mutants() {
    all_came("cluster", &cluster::run(1, length(5_000, 20_000)).never());
}
