//! Planted bugs never reach a binary that trades.

use rialto_base::planted::Bug;
use std::collections::BTreeSet;
use std::process::Command;

/// Stands in every binary with the feature `planted-bugs` (`planted::MARKER`).
const MARKER: &str = "rialto-binary-with-planted-bugs";

#[test]
fn only_a_binary_of_the_feature_has_planted_bugs() {
    // By grep: a debug build of this test would take seconds to look through a hundred megabytes.
    let mut grep = Command::new("grep");
    let code = grep.args(["-qF", MARKER, env!("CARGO_BIN_EXE_rialto")]).status().unwrap().code();
    assert_eq!(code, Some(if cfg!(feature = "planted-bugs") { 0 } else { 1 }));
}

#[test]
fn every_planted_bug_has_its_hook() {
    let hooks: String = crate::tidy::sources()
        .into_iter()
        .filter(|file| !file.ends_with("src/base/planted.rs"))
        .map(|file| std::fs::read_to_string(file).unwrap())
        .collect();
    let planted: BTreeSet<&str> = hooks
        .split("planted::is(Bug::")
        .skip(1)
        .filter_map(|rest| rest.split(')').next())
        .collect();
    for bug in Bug::ALL.iter().chain(Bug::CLUSTER) {
        assert!(planted.contains(&*format!("{bug:?}")), "{bug:?} is nowhere planted");
    }
}
