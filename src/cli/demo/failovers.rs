//! The verdict on a cluster: nothing lost or doubled, one state on all nodes, and how long brokers waited.
//!
//! Consumes the stopped nodes' days, the brokers' evidence files and the kills; produces figures and faults. It runs
//! `rialto audit` and `rialto replay --verify`, so anyone can repeat it on a directory that `--keep` has kept.

use super::cluster::{Failover, Kill};
use super::exchange::{Exchange, rialto};
use super::plan::{BROKERS, Plan};
use anyhow::{Context, ensure};
use rialto_node::say;
use rialto_node::text::grouped;
use serde_json::{Value, json};
use std::path::Path;
use std::process::Stdio;

/// Longest outage that is accepted where no operator is needed, ms.
const AUTO_OUTAGE_MS_MAX: u64 = 2_000;

/// Adds the cluster's figures to `figures`, and what is wrong to `faults`. `leader` is an index in `nodes`.
pub fn judge(
    (plan, failover): (&Plan, Failover),
    (nodes, leader): (&[Exchange], usize),
    kills: &[Kill],
    (figures, faults): (&mut Value, &mut Vec<String>),
) -> anyhow::Result<()> {
    let audit = audit(plan, &nodes[leader].day, kills)?;
    let mut replays = replay_all(nodes, None)?;
    let last: Vec<u64> = replays.iter().filter_map(|r| r["commands"].as_u64()).collect();
    // The exchange makes a command every 100 ms. A node may have stopped before it learned of the last one.
    let common = last.iter().copied().min().unwrap_or(0);
    if last.iter().any(|&commands| commands != common) {
        replays = replay_all(nodes, Some(common))?;
    }
    let hashes_equal = replays.iter().all(|r| r["state_hash"] == replays[0]["state_hash"]);
    let outage = &audit["outage_ms"];
    let is_quick = outage["max"].as_u64().is_some_and(|ms| ms <= AUTO_OUTAGE_MS_MAX);
    let checks = [
        (audit["faults"] == 0, "the brokers' files differ from the log"),
        (audit["restart_ms"]["samples"] == kills.len(), "no order was answered after a failover"),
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
    figures["lost"] = audit["missing"].clone();
    figures["doubled"] = audit["doubled"].clone();
    figures["outage_ms"] = outage.clone();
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

/// The figures of `rialto audit`. It prints what differs itself.
fn audit(plan: &Plan, day: &Path, kills: &[Kill]) -> anyhow::Result<Value> {
    let [kills_file, verdict] = ["kills", "audit.json"].map(|name| plan.dir.join(name));
    let line = |kill: &Kill| format!("kill {} {}\n", kill.times[0].0, kill.times[1].0);
    std::fs::write(&kills_file, kills.iter().map(line).collect::<String>())
        .with_context(|| format!("cannot write {}", kills_file.display()))?;
    let mut command = rialto()?;
    command.arg("audit").arg(day).args((0..BROKERS).map(|broker| plan.evidence(broker)));
    command.arg("--kills").arg(&kills_file).arg("--json").arg(&verdict);
    command.stdout(Stdio::null()).status().context("cannot run `rialto audit`")?;
    let text = std::fs::read(&verdict).context("`rialto audit` failed; see the reason above")?;
    Ok(serde_json::from_slice(&text)?)
}

/// The figures of `rialto replay --verify` for each node: after command `at`, or at the end of its log.
fn replay_all(nodes: &[Exchange], at: Option<u64>) -> anyhow::Result<Vec<Value>> {
    let replay = |node: &Exchange| {
        let mut command = rialto()?;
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
