//! The alarms that are in force on this node, as sentences for `status.json` and the operator's page.
//!
//! Consumes one status after the other. The thresholds are those of sysconfig/prometheus/rialto.rules.yml.

use super::{BACKLOG_PERCENT, acts, feed};
use rialto_base::types::Nanos;
use rialto_base::types::text::grouped;
use rialto_control::status::{Mode, Status, TableUse};
use std::cmp::Reverse;

/// The alarm of refused orders ends so long after the last one.
const REFUSED_NS: u64 = 10_000_000_000;
const DISK_HOURS: u64 = 48;
const TABLE_PERCENT: u8 = 75;
const FIRMS_NAMED: usize = 5;

/// What one status alone does not show.
#[derive(Default)]
pub(in crate::supervisor) struct InForce {
    /// The count of refused orders at the last look.
    refused: u64,
    /// Since it began to rise: the count before that, and when it last rose.
    overload: Option<(u64, Nanos)>,
}

impl InForce {
    /// The worst first. `now` is the time of `status` by a clock that nobody sets.
    pub(in crate::supervisor) fn look(&mut self, status: &Status, now: Nanos) -> Vec<String> {
        let mut alarms = Vec::from_iter(stops(status));
        alarms.extend(self.refusals(status.counter("gateway_ingress", "late_messages"), now));
        alarms.extend(limited_firms(status));
        alarms.extend(of_network(status));
        alarms.extend(of_storage(status));
        alarms.extend(status.tables.iter().filter_map(|(name, table)| of_table(name, table)));
        alarms.extend(status.admin.iter().filter(|admin| acts::is_filling(admin)).map(|admin| {
            let (acts, room) = (grouped(admin.acts), grouped(admin.acts_max * 7 / 8));
            match admin.acts >= admin.acts_max * 7 / 8 {
                true => "The day's acts are used up, and most are refused. Halt and Block still work.".into(),
                false => format!("The day has {acts} acts. From {room} on, only those that stop or resume something are taken."),
            }
        }));
        alarms
    }

    fn refusals(&mut self, count: u64, now: Nanos) -> Option<String> {
        let before = std::mem::replace(&mut self.refused, count);
        self.overload.take_if(|(_, last)| now.since(*last) > REFUSED_NS);
        if count > before {
            self.overload.get_or_insert((before, now)).1 = now;
        }
        let refused = grouped(count - self.overload?.0);
        Some(format!("The venue is overloaded. It has refused {refused} orders and replaces."))
    }
}

fn stops(status: &Status) -> impl Iterator<Item = String> {
    let crash =
        |command| format!("Command {command} crashed the exchange. It waits for operators.");
    let mode = match status.mode {
        Mode::Normal => None,
        Mode::Halt => Some("The exchange has halted itself."),
        Mode::CancelOnly | Mode::Unknown => Some("The exchange takes cancels only."),
    };
    let diverged = "The shadow computed other events than the exchange.";
    let others = mode.into_iter().chain(status.snapshot.diverged.then_some(diverged));
    status.halted_before.map(crash).into_iter().chain(others.map(String::from))
}

fn limited_firms(status: &Status) -> Option<String> {
    let mut limited = Vec::from_iter(status.allowances.iter().filter(|(_, firm)| firm.is_limited));
    limited.sort_by_key(|(_, firm)| Reverse(firm.used));
    let named = limited.iter().take(FIRMS_NAMED);
    let mut named = Vec::from_iter(
        named.map(|(name, firm)| format!("{name} to {}", grouped(firm.share.unwrap_or(0).into()))),
    );
    if limited.len() > FIRMS_NAMED {
        named.push(format!("and {} more", limited.len() - FIRMS_NAMED));
    }
    (!named.is_empty()).then(|| {
        format!("The venue limits these firms, in messages a second: {}.", named.join(", "))
    })
}

fn of_network(status: &Status) -> Vec<String> {
    let mut alarms = Vec::new();
    if status.counter("nic", "link_down") > 0 {
        alarms.push("The network card has no link.".into());
    }
    let down = status.lines.iter().filter(|(_, line)| !line.is_up);
    alarms
        .extend(down.map(|(name, _)| format!("Line {} of the feed is down.", name.to_uppercase())));
    let lag_ms = feed::lag_ms(|name| status.counter("publisher", name));
    if lag_ms >= feed::LAG_MS {
        alarms.push(format!("The feed is {} ms behind, and reports wait for it.", grouped(lag_ms)));
    }
    alarms
}

fn of_storage(status: &Status) -> Vec<String> {
    let errors = [
        ("The archive has failed", status.archive_error),
        ("The archiver cannot write", status.archive_waits),
        ("Shared memory takes no new segment", status.hot_tier_waits),
    ];
    let mut alarms = Vec::from_iter(errors.into_iter().filter_map(|(what, code)| {
        Some(format!("{what}: {}.", std::io::Error::from_raw_os_error(code?)))
    }));
    let percent = status.command_log.backlog_percent.max(status.event_log.backlog_percent);
    if percent > BACKLOG_PERCENT {
        alarms.push(format!("{percent}% of the hot tier is not archived."));
    }
    let hours = status.disk.as_ref().and_then(|disk| disk.full_in_hours);
    alarms.extend(hours.filter(|hours| *hours < DISK_HOURS).map(|hours| match hours {
        0 => "The disk is full in less than an hour.".into(),
        1 => "The disk is full in 1 hour.".into(),
        _ => format!("The disk is full in {hours} hours."),
    }));
    alarms
}

fn of_table(name: &str, table: &TableUse) -> Option<String> {
    let firm = table.firm.as_ref().filter(|_| table.limit_percent >= TABLE_PERCENT)?;
    let state = match table.limit_percent {
        _ if table.used >= table.places => "is full".into(),
        100.. => format!("has no place for {firm}"),
        _ => "is filling up".into(),
    };
    let symbol = table.symbol.as_ref().map_or(String::new(), |symbol| format!(" of {symbol}"));
    let [used, places, held] = [table.used, table.places, table.held].map(|n| grouped(n.into()));
    let name = name.replace('_', " ");
    Some(format!(
        "The table of {name}{symbol} {state}: {used} of {places} are used, {held} by {firm}."
    ))
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{Value, json};

    fn status(pointer: &str, value: Value) -> Status {
        let file = include_str!("../../../control/status/last_release.json");
        let mut file: Value = serde_json::from_str(file).unwrap();
        file["disk"] = Value::Null;
        *file.pointer_mut(pointer).expect(pointer) = value;
        serde_json::from_value(file).unwrap()
    }

    #[test]
    fn each_fault_has_its_sentence_and_a_calm_venue_has_none() {
        let table = json!({"orders": {"used": 900, "places": 1000, "firm": "ALFA", "held": 800, "limit_percent": 100}});
        for (pointer, value, sentence) in [
            ("/mode", json!("normal"), ""),
            ("/mode", json!("cancel_only"), "The exchange takes cancels only."),
            ("/event_log/backlog_percent", json!(26), "26% of the hot tier is not archived."),
            ("/agents/publisher", json!({"lag_a_ms": 9000, "lag_b_ms": 999}), ""),
            (
                "/agents/publisher",
                json!({"lag_a_ms": 9000, "lag_b_ms": 1200}),
                "The feed is 1,200 ms behind, and reports wait for it.",
            ),
            (
                "/admin/acts",
                json!(10_000),
                "The day's acts are used up, and most are refused. Halt and Block still work.",
            ),
            (
                "/admin/acts",
                json!(7_500),
                "The day has 7,500 acts. From 8,750 on, only those that stop or resume something are taken.",
            ),
            (
                "/tables",
                table,
                "The table of orders has no place for ALFA: 900 of 1,000 are used, 800 by ALFA.",
            ),
        ] {
            let alarms = InForce::default().look(&status(pointer, value), Nanos(0));
            assert_eq!(alarms.concat(), sentence);
        }
    }

    #[test]
    fn refusals_are_an_alarm_until_they_have_ceased_for_ten_seconds() {
        let mut in_force = InForce::default();
        let counts = [(0, 1), (5, 2), (1_500, 9), (1_500, 19), (1_500, 20), (1_503, 21)];
        let told = counts.map(|(count, second): (u64, u64)| {
            let alarm = in_force.refusals(count, Nanos(second * 1_000_000_000))?;
            alarm.split(' ').nth(7).map(String::from)
        });
        assert_eq!(
            told.each_ref().map(Option::as_deref),
            [None, Some("5"), Some("1,500"), Some("1,500"), None, Some("3")]
        );
    }
}
