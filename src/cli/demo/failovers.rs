//! The verdict on a cluster: nothing lost or doubled, one state on all nodes, and how long brokers waited.
//!
//! Consumes the stopped nodes' days, the audit of the leader's day and the kills; produces figures and faults. Anyone can
//! repeat it with `rialto audit` and `rialto replay --verify` on a directory that `--keep` has kept.

use super::cluster::{Failover, Kill};
use super::report::Outcome;
use crate::cli::audit::Verdict;
use anyhow::{Context, ensure};
use rialto_base::types::text::grouped;
use rialto_load::launch::Process;
use rialto_node::say;
use serde_json::{Value, json};
use std::path::Path;
use std::process::Command;

/// Longest outage that is accepted where no operator is needed, ms.
const AUTO_OUTAGE_MS_MAX: u64 = 2_000;

/// Adds the cluster's figures and faults to `outcome`. `leader` is an index in `nodes`.
pub fn judge(
    failover: Failover,
    (nodes, leader): (&[Process], usize),
    kills: &[Kill],
    audit: &Verdict,
    outcome: &mut Outcome,
) -> anyhow::Result<()> {
    let Outcome { json: figures, faults } = outcome;
    let mut replays = replay_all(nodes, None)?;
    let last: Vec<u64> = replays.iter().filter_map(|r| r["commands"].as_u64()).collect();
    // The exchange makes a command every 100 ms. A node may have stopped before it learned of the last one.
    let common = last.iter().copied().min().unwrap_or(0);
    if last.iter().any(|&commands| commands != common) {
        replays = replay_all(nodes, Some(common))?;
    }
    let hashes_equal = replays.iter().all(|r| r["state_hash"] == replays[0]["state_hash"]);
    let is_quick = audit.times.outage.max <= AUTO_OUTAGE_MS_MAX;
    let checks = [
        (audit.times.samples == kills.len(), "no order was answered after a failover"),
        (hashes_equal, "the nodes have different states"),
        (
            replays.iter().all(|r| r["feed_next"] == figures["feed"]["next"]),
            "a node does not have all that was published",
        ),
        (replays.iter().all(|r| r["verified"] == r["events"]), "a node's event log is incomplete"),
        (failover == Failover::Manual || is_quick, "an outage was longer than 2 s"),
    ];
    faults.extend(checks.iter().filter(|(ok, _)| !ok).map(|(_, what)| what.to_string()));

    let member = |(id, (replay, last)): (u64, (&Value, &u64))| json!({ "id": id, "commands": last, "state_hash": replay["state_hash"] });
    let kill = |k: &Kill| json!({ "node": k.node, "lost_memory": k.lost_memory, "next_leader": k.next_leader });
    figures["lost"] = audit.told.missing.into();
    figures["doubled"] = audit.told.doubled.into();
    figures["outage_ms"] = json!(audit.times.outage);
    figures["cluster"] = json!({
        "nodes": nodes.len(),
        "failover": failover.text(),
        "leader": leader + 1,
        "kills": kills.iter().map(kill).collect::<Vec<_>>(),
        "members": (1..).zip(replays.iter().zip(&last)).map(member).collect::<Vec<_>>(),
        "hashes_at": common,
        "hashes_equal": hashes_equal,
    });
    Ok(())
}

/// Writes the file that `rialto audit --kills` reads.
pub fn write_kills(path: &Path, kills: &[Kill]) -> anyhow::Result<()> {
    let line = |kill: &Kill| format!("kill {} {}\n", kill.times[0].0, kill.times[1].0);
    std::fs::write(path, kills.iter().map(line).collect::<String>())
        .with_context(|| format!("cannot write {}", path.display()))
}

/// The figures of `rialto replay --verify` for each node: after command `at`, or at the end of its log.
fn replay_all(nodes: &[Process], at: Option<u64>) -> anyhow::Result<Vec<Value>> {
    let replay = |node: &Process| {
        let mut command = Command::new(super::own_program()?);
        command.arg("replay").arg(&node.day).args(["--verify", "--json"]);
        command.args(at.map(|at| format!("--at={at}")));
        let output = command.output().context("cannot run `rialto replay`")?;
        ensure!(
            output.status.success(),
            "`rialto replay {} --verify` failed: {}",
            node.day.display(),
            String::from_utf8_lossy(&output.stderr).trim()
        );
        Ok(serde_json::from_slice(&output.stdout)?)
    };
    nodes.iter().map(replay).collect()
}

/// The figures of [`judge`] in words.
pub fn print(figures: &Value) {
    let cluster = &figures["cluster"];
    let rows = |key: &str| cluster[key].as_array().into_iter().flatten();
    let n = |value: &Value| grouped(value.as_u64().unwrap_or(0));
    let how = if cluster["failover"] == "auto" { "elected" } else { "promoted" };
    say!("The cluster of {} nodes:", cluster["nodes"]);
    for kill in rows("kills") {
        let (node, next) = (&kill["node"], &kill["next_leader"]);
        let memory = if kill["lost_memory"] == true { "without" } else { "with" };
        say!(
            "  leader {node} was ended, node {next} was {how}, node {node} returned {memory} its memory"
        );
    }
    if rows("kills").next().is_some() {
        say!(
            "  outage, from the last answer before to the first answer to an order sent after: p50 {} ms, max {} ms",
            n(&figures["outage_ms"]["p50"]),
            n(&figures["outage_ms"]["max"])
        );
    }
    say!("  by the brokers' own files: lost {}, doubled {}", figures["lost"], figures["doubled"]);
    for member in rows("members") {
        say!(
            "  node {}: `rialto replay --verify` gives state hash {} after command {}",
            member["id"],
            member["state_hash"].as_str().unwrap_or(""),
            n(&cluster["hashes_at"])
        );
    }
}
