//! The exchange's status file as metrics. What the file does not say is absent.

use super::family::Family;
use rialto_control::status::{Mode, Percentiles, Recent, Status, Thread};

const NS_PER_SECOND: f64 = 1e9;
const MODES: [(&str, Mode); 3] =
    [("normal", Mode::Normal), ("cancel_only", Mode::CancelOnly), ("halt", Mode::Halt)];

/// All that `status` (status.json of a running exchange) tells in numbers.
pub fn families(status: &Status) -> Vec<Family> {
    let mut all = single(status);
    all.extend(logs(status));
    all.extend(latencies(status));
    all.extend(stages(status));
    all.extend(threads_and_agents(status));
    all
}

fn single(status: &Status) -> Vec<Family> {
    let (snapshot, capture) = (&status.snapshot, status.capture.as_ref());
    let full_in_hours = status.disk.as_ref().and_then(|disk| disk.full_in_hours);
    let gauge = |name, help, value| Family::gauge(name, help).value(value);
    let counter = |name, help, value| Family::counter(name, help).value(value);
    let mut mode =
        Family::gauge("rialto_mode", "1 for what the exchange takes now, 0 for the others");
    for (name, value) in MODES {
        mode.put(&[("mode", name)], flag(status.mode == value));
    }
    let mut sandbox =
        Family::gauge("rialto_sandbox", "1 where this layer of the sandbox is complete");
    for (layer, state) in status.sandbox.iter().flatten() {
        sandbox.put(&[("layer", layer)], flag(state == "full"));
    }
    let mut facts =
        Family::gauge("rialto_exchange_info", "How the exchange sends, and its locked memory");
    facts.put(&[("path", &status.path), ("memory_locked", &status.memory_locked)], Some(1.0));
    let mut lines = Family::gauge("rialto_line_up", "1 while this line of the feed has a link");
    let mut queue_drops = Family::counter(
        "rialto_line_queue_drops",
        "Packets of any sender that the queue of this line's interface has dropped silently",
    );
    for (name, line) in &status.lines {
        queue_drops.put(&[("line", name)], Some(line.queue_drops as f64));
        lines.put(&[("line", name)], flag(line.is_up));
    }
    let mut lags = Family::gauge(
        "rialto_line_lag_seconds",
        "For how long the oldest message has waited for this line of the feed",
    );
    for line in ["a", "b"] {
        let lag_ms = status
            .agents
            .get("publisher")
            .and_then(|counters| counters.get(&format!("lag_{line}_ms")));
        lags.put(&[("line", line)], lag_ms.and_then(|ms| seconds(ms * 1_000_000)));
    }
    let mut places = Family::gauge(
        "rialto_table_places",
        "Places of a table that all firms share: all, those in use, and those of the firm with the most",
    );
    let mut limits = Family::gauge(
        "rialto_table_limit_ratio",
        "How near the firm with the most places of a table is to being refused; 1 = it gets none",
    );
    for (table, fill) in &status.tables {
        for (what, count) in [("all", fill.places), ("used", fill.used), ("most", fill.held)] {
            places.put(&[("table", table), ("what", what)], number(count.into()));
        }
        limits.put(&[("table", table)], Some(f64::from(fill.limit_percent) / 100.0));
    }
    let mut allowances = Family::gauge(
        "rialto_firm_allowance",
        "While the venue is overloaded: messages a second that a firm may send, and that it does send",
    );
    let mut beyond = Family::counter(
        "rialto_firm_beyond_allowance",
        "Orders and replaces of a firm that were refused because they were beyond its allowance",
    );
    for (firm, allowance) in &status.allowances {
        for (what, rate) in
            [("share", allowance.share), ("used", allowance.share.and(Some(allowance.used)))]
        {
            allowances.put(&[("firm", firm), ("what", what)], rate.map(f64::from));
        }
        beyond.put(&[("firm", firm)], number(allowance.refused));
    }
    let limited = status.allowances.values().filter(|allowance| allowance.is_limited).count();
    let mut firms_limited = Family::gauge(
        "rialto_firms_limited",
        "Firms that would send more if the venue were not overloaded",
    );
    firms_limited.put(&[], number(limited as u64));
    vec![
        mode,
        allowances,
        beyond,
        firms_limited,
        places,
        limits,
        lines,
        queue_drops,
        lags,
        sandbox,
        facts,
        counter("rialto_commands", "Commands applied today", number(status.commands_applied)),
        counter(
            "rialto_feed_messages",
            "Messages of the feed today",
            number(status.feed_next.saturating_sub(1)),
        ),
        gauge("rialto_open_orders", "Open orders", number(status.open_orders)),
        gauge(
            "rialto_waits_for_operators",
            "1 while the exchange has stopped before a command that crashed it",
            flag(status.halted_before.is_some()),
        ),
        gauge(
            "rialto_archive_failed",
            "1 when the archive has stopped",
            flag(status.archive_error.is_some()),
        ),
        gauge(
            "rialto_archive_waits",
            "1 while the archive waits for room",
            flag(status.archive_waits.is_some()),
        ),
        gauge(
            "rialto_hot_tier_waits",
            "1 while there is no room in memory",
            flag(status.hot_tier_waits.is_some()),
        ),
        gauge(
            "rialto_snapshot_age_seconds",
            "Age of the newest snapshot",
            snapshot.age_s.and_then(number),
        ),
        gauge(
            "rialto_snapshot_diverged",
            "1 when the check of the exchange found another result than the exchange",
            flag(snapshot.diverged),
        ),
        gauge(
            "rialto_shadow_up",
            "1 while the shadow runs, or the node needs none",
            flag(snapshot.shadow_pid.is_some() || snapshot.from_engine),
        ),
        gauge(
            "rialto_disk_full_in_seconds",
            "Time until the disk with the days is full, at the rate of the last 24 hours",
            full_in_hours.map(|hours| hours as f64 * 3_600.0),
        ),
        gauge(
            "rialto_capture_on",
            "1 while packets are captured",
            capture.and_then(|c| flag(c.on)),
        ),
        gauge(
            "rialto_capture_failed",
            "1 when the capture has an error",
            capture.and_then(|c| flag(c.error.is_some())),
        ),
    ]
}

fn logs(status: &Status) -> [Family; 2] {
    let mut records = Family::counter(
        "rialto_log_records",
        "Records of each log today, by how far they have come",
    );
    let mut backlog =
        Family::gauge("rialto_log_backlog_ratio", "Part of the memory that is not on the disk yet");
    for (name, log) in [("command", &status.command_log), ("event", &status.event_log)] {
        let marks =
            [("written", log.written), ("committed", log.committed), ("archived", log.archived)];
        for (mark, seq) in marks {
            records.put(&[("log", name), ("mark", mark)], number(seq));
        }
        backlog.put(&[("log", name)], Some(log.backlog_percent as f64 / 100.0));
    }
    [records, backlog]
}

fn percentiles(t: &Percentiles) -> [(&'static str, u64); 5] {
    [("50", t.p50), ("90", t.p90), ("99", t.p99), ("99.9", t.p999), ("100", t.max)]
}

fn latencies(status: &Status) -> [Family; 5] {
    let gauge = |name, help, times: Option<&Percentiles>| {
        let mut family = Family::gauge(name, help);
        for (percentile, ns) in times.into_iter().flat_map(percentiles) {
            family.put(&[("percentile", percentile)], seconds(ns));
        }
        family
    };
    fn recent(period: Option<&Recent>) -> Option<&Percentiles> {
        period.map(|period| &period.took).filter(|took| took.samples > 0)
    }
    [
        gauge(
            "rialto_inside_seconds",
            "Time from a datagram's arrival to handing over its report, since the exchange's start",
            Some(&status.inside_ns),
        ),
        gauge(
            "rialto_inside_recent_seconds",
            "Time from a datagram's arrival to handing over its report, in the last 5 s",
            recent(status.inside_recent_ns.as_ref()),
        ),
        gauge(
            "rialto_queue_wait_seconds",
            "Time from a datagram's arrival until the gateway takes it, since the exchange's start",
            status.queue_wait_ns.as_ref(),
        ),
        gauge(
            "rialto_queue_wait_recent_seconds",
            "Time from a datagram's arrival until the gateway takes it, in the last 5 s",
            recent(status.queue_wait_recent_ns.as_ref()),
        ),
        Family::counter("rialto_inside_samples", "Datagrams behind rialto_inside_seconds")
            .value(number(status.inside_ns.samples)),
    ]
}

fn stages(status: &Status) -> [Family; 2] {
    let mut stages =
        Family::gauge("rialto_stage_seconds", "Time of each stage of an order, since the start");
    let mut stage_samples =
        Family::counter("rialto_stage_samples", "Measurements behind rialto_stage_seconds");
    for (stage, times) in &status.stages_ns {
        for (percentile, ns) in percentiles(times) {
            stages.put(&[("stage", stage), ("percentile", percentile)], seconds(ns));
        }
        stage_samples.put(&[("stage", stage)], number(times.samples));
    }
    [stages, stage_samples]
}

fn threads_and_agents(status: &Status) -> [Family; 4] {
    let mut longest = Family::gauge(
        "rialto_thread_longest_seconds",
        "Longest time a thread took, since the start",
    );
    let mut cycles =
        Family::counter("rialto_thread_events", "Counters of each thread, since the start");
    for (thread, Thread { counters, .. }) in &status.threads {
        for (name, &value) in counters {
            match name.strip_prefix("longest_").and_then(|name| name.strip_suffix("_ns")) {
                Some(what) => longest.put(&[("thread", thread), ("what", what)], seconds(value)),
                None => cycles.put(&[("thread", thread), ("what", name)], number(value)),
            }
        }
    }
    let mut highest =
        Family::gauge("rialto_agent_highest", "Highest values of each agent, since the start");
    let mut events =
        Family::counter("rialto_agent_events", "Counters of each agent, since the start");
    for (agent, counters) in &status.agents {
        // A lag also falls, so it has a gauge of its own.
        for (name, &value) in counters.iter().filter(|(name, _)| !name.starts_with("lag_")) {
            let family = if name.ends_with("_max") { &mut highest } else { &mut events };
            family.put(&[("agent", agent), ("what", name)], number(value));
        }
    }
    [longest, cycles, highest, events]
}

fn number(value: u64) -> Option<f64> {
    Some(value as f64)
}

fn seconds(ns: u64) -> Option<f64> {
    Some(ns as f64 / NS_PER_SECOND)
}

fn flag(on: bool) -> Option<f64> {
    number(on.into())
}
