//! `status.json`: where the venue stands, for operators and tools.
//!
//! Consumes counters, boards and marks of a running venue; produces a [`Status`]. Must not change
//! anything of the venue.

use super::alarms::disk::Disk;
use super::keeper::Shadows;
use crate::topology::Venue;
use anyhow::Context;
use rialto_base::agent::{IdleStrategy, RunnerHandle};
use rialto_base::clock::Clock;
use rialto_base::counters::Distribution;
use rialto_base::types::Nanos;
use rialto_control::config::spoken as hours;
use rialto_control::config::{AgentName, Config, DayTimes, ThreadConfig};
use rialto_control::status::{
    self, Capture, DutyCycles, Log, Percentiles, State, StateHash, Status, Thread,
};
use rialto_exchange::command::{Mode, Phase};
use rialto_exchange::places::Fill;
use rialto_host::sandbox::Sandbox;
use rialto_path::board::FirmShare;
use rialto_path::retransmitter::Use;
use rialto_store::LogIndex;
use std::collections::BTreeMap;
use std::path::Path;

/// Each `[[thread]]` and what runs it; threads that the venue adds by itself come before these.
pub(super) fn threads<'a>(
    config: &'a Config,
    venue: &'a Venue,
) -> impl Iterator<Item = (&'a ThreadConfig, &'a RunnerHandle)> {
    let own = venue.runners().len() - config.threads.len();
    config.threads.iter().zip(&venue.runners()[own..])
}

/// The scheduling mode that latencies were taken in, in words.
pub(super) fn scheduling(config: &Config, venue: &Venue, cpus: usize) -> String {
    let each = threads(config, venue).map(|(_, runner)| {
        let cpu = runner.pinned_core().map_or(String::new(), |cpu| format!(" on CPU {cpu}"));
        let idle = match runner.idle() {
            IdleStrategy::Spin => "spin",
            IdleStrategy::Yield => "yield",
            IdleStrategy::Park { .. } => "park",
        };
        format!("{idle}, {}{cpu}", runner.scheduling())
    });
    let each: Vec<String> = each.collect();
    format!("{} threads ({}), {cpus} CPUs", config.threads.len(), each.join("; "))
}

/// Everything at this moment, `now`.
pub(super) fn status(
    config: &Config,
    venue: &Venue,
    scheduling: &str,
    (sandbox, shadows, disk): (&Sandbox, &Shadows, &Disk),
    (state, now): (State, Nanos),
) -> Status {
    let mut snapshot =
        shadows.status(config.snapshot_every_seconds > 0 && !venue.supervisor.wants_shadow());
    snapshot.diverged |= super::alarms::count(&venue.counters, "snapshotter", "diverged") > 0;
    let mut agents = BTreeMap::new();
    for set in &venue.counters {
        let mut values = BTreeMap::new();
        set.visit(&mut |name, value| {
            values.insert(name.into(), value);
        });
        agents.insert(set.agent().into(), values);
    }
    let mut by_thread = BTreeMap::new();
    let mut stages = BTreeMap::new();
    let mut duties = BTreeMap::new();
    for runner in venue.runners() {
        for duty in runner.duties() {
            let cycles = DutyCycles {
                took: percentiles(duty.took()),
                budget_us: duty.budget_ns() / 1_000,
                overruns: duty.overruns(),
            };
            duties.insert(duty.agent().into(), cycles);
        }
        let thread = Thread {
            cpu: runner.pinned_core(),
            scheduling: runner.scheduling().to_string(),
            counters: runner
                .counters()
                .values()
                .into_iter()
                .map(|(name, value)| (name.into(), value))
                .collect(),
        };
        by_thread.insert(runner.name().into(), thread);
        if let Some(measured) = runner.stages() {
            for (agent, distribution) in measured.agents() {
                stages.insert(agent.into(), percentiles(distribution));
            }
        }
    }
    // Where one thread takes an order from frame to report, its cycle is the order's residence.
    let completes = |t: &ThreadConfig| {
        t.agents.contains(&AgentName::Ingress) && t.agents.contains(&AgentName::Egress)
    };
    let path = threads(config, venue).find(|(thread, _)| completes(thread));
    if let Some(measured) = path.and_then(|(_, runner)| runner.stages()) {
        stages.insert("residence".into(), percentiles(measured.cycle()));
        stages.insert("residence_before_last".into(), percentiles(measured.before_last()));
    }
    let control = venue.control();
    let log = |log| Log {
        written: control.written(log).seq.0,
        committed: control.committed(log).seq.0,
        archived: control.archived(log).seq.0,
        backlog_percent: control.backlog(log).percent(),
    };
    let layers = sandbox.layers().map(|(name, layer)| (name.into(), layer.text()));
    let (hashed, hash) = venue.status.state_hash();
    let doubt_ns = venue.supervisor.clock_doubt_ns();
    let now = Nanos(now.0.saturating_add_signed(-doubt_ns));
    let mut hours = hours::status(config, &venue.facts.times, now);
    if venue.status.closed_early() {
        // The market neither opens nor closes again today.
        hours.next =
            hours::status(config, &DayTimes { market: None, ..venue.facts.times }, now).next;
    }
    let phase = match venue.status.phase() {
        Phase::PreOpen => "pre_open",
        Phase::OpeningCall => "opening_call",
        Phase::Open => "open",
        Phase::ClosingCall => "closing_call",
        Phase::Closed => "closed",
    };
    Status {
        state,
        alarms: Vec::new(),
        phase: Some(phase.into()),
        hours: Some(hours),
        halted_before: venue.status.halted_before().map(|seq| seq.0),
        mode: match venue.status.mode() {
            Mode::Normal => status::Mode::Normal,
            Mode::CancelOnly => status::Mode::CancelOnly,
            Mode::Halt => status::Mode::Halt,
        },
        pid: std::process::id(),
        path: venue.path.to_string(),
        raft_path: venue.raft_path.map(|path| path.to_string()),
        lines: venue.lines(),
        repair_hosts: venue
            .repairs
            .rows()
            .into_iter()
            .map(|(host, used)| (host, repair_use(used)))
            .collect(),
        packets_on_huge_pages: venue.packets_on_huge_pages,
        scheduling: scheduling.into(),
        commands_applied: venue.status.applied().0,
        open_orders: venue.status.open_orders(),
        tables: venue
            .status
            .fills()
            .all()
            .map(|(table, fill)| (table.name().into(), table_use(fill)))
            .collect(),
        allowances: venue
            .board
            .shares()
            .firms(venue.clock().now())
            .filter(|firm| firm.share.is_some() || firm.refused > 0)
            .map(|firm| (firm.firm.text(), firm_allowance(firm)))
            .collect(),
        state_hash: StateHash { command: hashed.0, hash: format!("{hash:016x}") },
        snapshot,
        disk: disk.status(),
        sandbox: sandbox.is_wanted().then(|| layers.into()),
        capture: venue.capture().map(|c| Capture { on: c.is_on(), error: c.error() }),
        feed_next: venue.released.get() + 1,
        command_log: log(LogIndex::Command),
        event_log: log(LogIndex::Event),
        archive_error: control.archive_failed(),
        archive_waits: control.archive_waits(),
        hot_tier_waits: control.prepare_failed(),
        inside_ns: percentiles(&venue.inside),
        inside_recent_ns: None,
        queue_wait_ns: Some(percentiles(&venue.queue_wait)).filter(|wait| wait.samples > 0),
        queue_wait_recent_ns: None,
        stages_ns: stages,
        duty_cycles_ns: duties,
        memory_locked: venue.memory_locked.text().into(),
        agents,
        threads: by_thread,
        clock_doubt_s: (doubt_ns != 0).then_some(doubt_ns / 1_000_000_000),
        cluster: venue.cluster.as_deref().map(super::node::row),
        admin: venue.admin.as_ref().map(|summary| summary.get()),
    }
}

fn firm_allowance(firm: FirmShare) -> status::FirmAllowance {
    status::FirmAllowance {
        share: firm.share,
        used: firm.used,
        is_limited: firm.is_limited(),
        refused: firm.refused,
    }
}

fn table_use(Fill { used, places, firm, held, symbol, percent }: Fill) -> status::TableUse {
    let (firm, symbol) =
        ((held > 0).then(|| firm.text()), (!symbol.is_blank()).then(|| symbol.text()));
    status::TableUse { used, places, firm, held, symbol, limit_percent: percent }
}

fn repair_use(Use { requests, messages, bytes, refused }: Use) -> status::RepairUse {
    status::RepairUse { requests, messages, bytes, refused }
}

fn percentiles(d: &Distribution) -> Percentiles {
    let [p50, p90, p99, p999] = [500_000, 900_000, 990_000, 999_000].map(|at| d.at_per_million(at));
    Percentiles { p50, p90, p99, p999, max: d.max(), samples: d.count() }
}

/// Whole or not at all, for whoever reads at the same time.
pub(super) fn write_status(path: &Path, status: &Status) -> anyhow::Result<()> {
    // A `Value` prints its keys in alphabetical order.
    let status = serde_json::to_value(status)?;
    let temporary = path.with_extension("json.new");
    std::fs::write(&temporary, format!("{status:#}\n"))
        .and_then(|()| std::fs::rename(&temporary, path))
        .with_context(|| format!("cannot write {}", path.display()))
}
