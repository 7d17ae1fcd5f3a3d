//! `rialto demo --cluster N`: the operator of the demo's cluster.
//!
//! Consumes the running nodes; kills the leader, promotes another node and brings the killed one back, with the commands
//! that a person would use. It works in a thread of its own, so that the brokers go on. Must not know orders.

use super::Arguments;
use super::plan::Plan;
use crate::cli::interrupt::Interrupt;
use anyhow::{Context, bail, ensure};
use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::Nanos;
use rialto_load::launch::Process;
use serde_json::Value;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

/// Least time of trading between a node's return and the next kill.
const GAP_NS_MIN: u64 = 500_000_000;
/// Pause between two runs of `rialto cluster status` while a node is expected.
const STATUS_NS: u64 = 100_000_000;
/// The same while nothing is expected.
const WATCH_NS: u64 = 1_000_000_000;

/// Who moves the exchange to another node.
#[derive(Clone, Copy, PartialEq, Eq, Debug, clap::ValueEnum)]
pub enum Failover {
    /// The demo runs `rialto cluster promote`.
    Manual,
    /// The nodes elect a leader by themselves.
    Auto,
}

impl Failover {
    /// As in the configuration.
    pub fn text(self) -> &'static str {
        match self {
            Failover::Manual => "manual",
            Failover::Auto => "auto",
        }
    }
}

/// One loss of the leader. Nodes are named by their ids.
pub struct Kill {
    pub node: u64,
    /// Before the signal, and when the node could not answer any more.
    pub times: [Nanos; 2],
    /// Its shared memory was removed, as by a reboot.
    pub lost_memory: bool,
    pub next_leader: u64,
}

/// What the thread of the brokers and the operator know of each other.
#[derive(Default)]
pub struct Progress {
    kills_done: AtomicBool,
    /// One of the two has ended, so the other one ends too.
    over: AtomicBool,
}

impl Progress {
    /// True while the operator still needs a load.
    pub fn needs_orders(&self) -> bool {
        !self.kills_done.load(Ordering::Acquire)
    }

    /// Error once the other thread has ended. If that one has failed, its error is reported instead.
    pub fn check(&self) -> anyhow::Result<()> {
        ensure!(!self.over.load(Ordering::Acquire), "the orders ended before the last failover");
        Ok(())
    }
}

/// Refuses options that a cluster cannot show.
pub fn check(a: &Arguments) -> anyhow::Result<()> {
    let Some(nodes) = a.cluster else { return Ok(()) };
    ensure!(
        a.crash == 0 || nodes == 3,
        "--crash needs --cluster 3: two nodes stop trading when one of them is lost"
    );
    ensure!(
        a.crash == 0 || a.data.is_none(),
        "--cluster with --crash needs orders until the last failover: leave out --data"
    );
    ensure!(a.path.allows_udp(), "--cluster runs on loopback: leave out --path {}", a.path);
    Ok(())
}

/// Runs `trade` while the operator does what `--crash` asks for. Returns the kills.
pub fn operate(
    a: &Arguments,
    (plan, nodes): (&Plan, &mut [Process]),
    (clock, interrupt): (SystemClock, &Interrupt),
    trade: impl FnOnce(&Progress) -> anyhow::Result<()>,
) -> anyhow::Result<Vec<Kill>> {
    let progress = &Progress::default();
    let mut operator = Operator { a, plan, nodes, clock, interrupt, progress };
    std::thread::scope(|scope| {
        let thread = scope.spawn(|| {
            let kills = operator.run();
            progress.over.store(true, Ordering::Release);
            kills
        });
        let traded = trade(progress);
        let operator_failed = progress.over.swap(true, Ordering::AcqRel);
        let Ok(kills) = thread.join() else { bail!("the operator panicked; see the reason above") };
        if operator_failed { kills } else { traded.and(kills) }
    })
}

/// Waits until every node has applied all that is committed now. Returns the index of the leader.
pub fn settle(
    a: &Arguments,
    (plan, nodes): (&Plan, &mut [Process]),
    (clock, interrupt): (SystemClock, &Interrupt),
) -> anyhow::Result<usize> {
    let progress = &Progress::default();
    Ok(Operator { a, plan, nodes, clock, interrupt, progress }.wait_for_all()? as usize - 1)
}

struct Operator<'a> {
    a: &'a Arguments,
    plan: &'a Plan,
    nodes: &'a mut [Process],
    clock: SystemClock,
    interrupt: &'a Interrupt,
    progress: &'a Progress,
}

impl Operator<'_> {
    /// Does the kills, then watches the cluster until the brokers have ended.
    fn run(&mut self) -> anyhow::Result<Vec<Kill>> {
        let gap_ns = self.a.seconds * 1_000_000_000 / (u64::from(self.a.crash) + 1);
        let mut kills = Vec::new();
        for number in 0..self.a.crash {
            self.sleep(gap_ns.max(GAP_NS_MIN))?;
            kills.push(self.fail_over(number % 2 == 1)?);
        }
        self.sleep(if kills.is_empty() { 0 } else { GAP_NS_MIN })?;
        self.progress.kills_done.store(true, Ordering::Release);
        loop {
            let watched = self.sleep(WATCH_NS).and_then(|()| self.wait_for("a leader", leader));
            if self.progress.check().is_err() {
                return Ok(kills);
            }
            watched?;
        }
    }

    fn fail_over(&mut self, lost_memory: bool) -> anyhow::Result<Kill> {
        let node = self.wait_for_all()?;
        let index = node as usize - 1;
        let before = self.clock.now();
        self.a.signal.end(&mut self.nodes[index])?;
        let times = [before, self.clock.now()];
        if self.a.failover == Failover::Manual {
            let promoted = self.cluster(&["promote"])?;
            let said = [promoted.stdout, promoted.stderr].concat();
            let said = String::from_utf8_lossy(&said);
            ensure!(promoted.status.success(), "`rialto cluster promote` failed: {}", said.trim());
        }
        self.nodes[index].wait()?;
        let other = |status: &Value| leader(status).filter(|&leader| leader != node);
        let next_leader = self.wait_for("another leader", other)?;
        if lost_memory {
            let hot = &self.plan.site.nodes[index].hot;
            std::fs::remove_dir_all(hot)
                .with_context(|| format!("cannot remove {}", hot.display()))?;
        }
        self.nodes[index].restart()?;
        self.nodes[index].wait_ready(|| self.interrupt.check())?;
        self.wait_for_all()?;
        Ok(Kill { node, times, lost_memory, next_leader })
    }

    /// Waits until every node has applied all that is committed now, and may lead. Returns the leader.
    fn wait_for_all(&mut self) -> anyhow::Result<u64> {
        let mut committed = None;
        self.wait_for("a leader, and for the other nodes to catch up", |status| {
            let (leader, members) = (leader(status)?, status["members"].as_array()?);
            let row = members.iter().find(|member| member["id"] == leader)?;
            let wanted = *committed.get_or_insert(row["committed"].as_u64()?);
            let is_spare =
                |m: &Value| m["may_lead"] == true && m["applied"].as_u64() >= Some(wanted);
            members.iter().all(|m| m["id"] == leader || is_spare(m)).then_some(leader)
        })
    }

    /// Repeats `rialto cluster status` until `find` finds something in it.
    fn wait_for(
        &mut self,
        what: &str,
        mut find: impl FnMut(&Value) -> Option<u64>,
    ) -> anyhow::Result<u64> {
        let since = self.clock.now();
        loop {
            let output = self.cluster(&["status", "--json"])?;
            let status: Value = serde_json::from_slice(&output.stdout).with_context(|| {
                let said = String::from_utf8_lossy(&output.stderr);
                format!("`rialto cluster status` failed: {}", said.trim())
            })?;
            if let Some(found) = find(&status) {
                return Ok(found);
            }
            ensure!(
                self.clock.now().since(since) < super::PATIENCE_NS,
                "waited in vain for {what}; the cluster's status is {status:#}"
            );
            self.sleep(STATUS_NS)?;
        }
    }

    /// Runs `rialto cluster`. The file of any node will do, also of one that is down.
    fn cluster(&self, arguments: &[&str]) -> anyhow::Result<std::process::Output> {
        let words = [&["cluster"], arguments].concat();
        let mut command = self.plan.site.command(0, &super::own_program()?, &words);
        command.output().context("cannot run `rialto cluster`")
    }

    /// Error when the demo is to stop, or a node has ended by itself.
    fn sleep(&mut self, ns: u64) -> anyhow::Result<()> {
        let until = self.clock.now().plus(ns);
        while self.clock.now() < until {
            self.interrupt.check()?;
            self.progress.check()?;
            for (node, id) in self.nodes.iter_mut().zip(1..) {
                node.check().with_context(|| format!("node {id}"))?;
            }
            std::thread::sleep(Duration::from_millis(10));
        }
        Ok(())
    }
}

/// Id of the node that serves.
fn leader(status: &Value) -> Option<u64> {
    status["leader"].as_u64()
}
