use super::*;
use crate::config::Config as ServeConfig;
use crate::live::records::Records;
use crate::services;
use crate::web::page::Page;
use rialto_base::testing::MustReplace;
use rialto_base::types::units::HOUR;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};

/// 2026-03-06, a Friday, 15:00 UTC.
const FRIDAY: Nanos = Nanos(1_772_809_200_000_000_000);

fn config(hours: &str) -> Config {
    let text = include_str!("../../../../rialto.toml").must_replace("open = \"immediate\"", hours);
    Config::parse(Path::new("rialto.toml"), &text).unwrap()
}

pub(super) fn written(families: Vec<Family>) -> String {
    let mut registry = Registry::default();
    registry.register_collector(Box::new(Families(families)));
    let mut text = String::new();
    text::encode(&mut text, &registry).unwrap();
    text
}

#[track_caller]
pub(super) fn has(text: &str, line: &str) {
    assert!(text.lines().any(|found| found == line), "no line {line} in\n{text}");
}

#[test]
fn the_status_file_in_numbers() {
    let mut file: Value =
        serde_json::from_str(include_str!("../../../../src/control/status/last_release.json"))
            .unwrap();
    let changes = json!({
        "mode": "cancel_only",
        "feed_next": 12,
        "lines": { "b": { "interface": "10.3.0.1", "path": "udp", "is_up": false } },
        "halted_before": null,
        "disk": null,
        "archive_waits": 28,
        "command_log": { "written": 5, "committed": 4, "archived": 3, "backlog_percent": 25 },
        "stages_ns": { "engine": { "p50": 1, "p90": 2, "p99": 3, "p999": 4, "max": 5, "samples": 7 } },
        "queue_wait_ns": { "p50": 1, "p90": 2, "p99": 3, "p999": 4, "max": 5, "samples": 7 },
        "inside_recent_ns": { "p50": 1, "p90": 2, "p99": 8, "p999": 8, "max": 8, "samples": 7, "until_ms": 1 },
        "queue_wait_recent_ns": { "p50": 0, "p90": 0, "p99": 0, "p999": 0, "max": 0, "samples": 0, "until_ms": 1 },
        "sandbox": { "files": "full", "system_calls": "missing: old kernel" },
        "threads": { "rialto-ingress": { "cpu": 3, "scheduling": "", "overruns": 4, "longest_cycle_ns": 1_000_000_000 } },
        "agents": { "gateway_ingress": { "refusals": 9 }, "engine": { "apply_batch_max": 5 } },
    });
    file.as_object_mut().unwrap().extend(changes.as_object().unwrap().clone());
    let text = written(exchange::families(&serde_json::from_value(file).unwrap()));
    for line in [
        "rialto_mode{mode=\"normal\"} 0.0",
        "rialto_mode{mode=\"cancel_only\"} 1.0",
        "rialto_feed_messages_total 11.0",
        "rialto_line_up{line=\"b\"} 0.0",
        "rialto_waits_for_operators 0.0",
        "rialto_archive_waits 1.0",
        "rialto_log_records_total{log=\"command\",mark=\"written\"} 5.0",
        "rialto_log_backlog_ratio{log=\"command\"} 0.25",
        "rialto_stage_seconds{stage=\"engine\",percentile=\"99.9\"} 4e-9",
        "rialto_stage_samples_total{stage=\"engine\"} 7.0",
        "rialto_queue_wait_seconds{percentile=\"100\"} 5e-9",
        "rialto_inside_recent_seconds{percentile=\"99\"} 8e-9",
        "rialto_sandbox{layer=\"files\"} 1.0",
        "rialto_sandbox{layer=\"system_calls\"} 0.0",
        "rialto_thread_events_total{thread=\"rialto-ingress\",what=\"overruns\"} 4.0",
        "rialto_thread_longest_seconds{thread=\"rialto-ingress\",what=\"cycle\"} 1.0",
        "rialto_agent_events_total{agent=\"gateway_ingress\",what=\"refusals\"} 9.0",
        "rialto_agent_highest{agent=\"engine\",what=\"apply_batch_max\"} 5.0",
    ] {
        has(&text, line);
    }
    // What the file does not say: no number is better than a wrong one.
    for absent in ["rialto_disk_full_in_seconds", "rialto_capture", "cpu", "queue_wait_recent"] {
        assert!(!text.contains(absent), "{absent} in\n{text}");
    }
}

#[test]
fn a_cluster_in_numbers() {
    let node = json!({
        "id": 2, "role": "follower", "leader": 1, "term": 7, "generation": 1, "level": "no-spare",
        "members": [
            { "id": 1, "role": "leader", "voter": true, "may_lead": true, "clock_offset_ms": 300 },
            { "id": 3, "role": "unreachable", "voter": true },
            { "id": 4, "role": "copy", "lag_ms": 1_500 },
        ],
    });
    let text = written(cluster::families(&serde_json::from_value(node).unwrap()));
    for line in [
        "rialto_cluster_level{level=\"no-spare\"} 1.0",
        "rialto_cluster_level{level=\"full\"} 0.0",
        "rialto_cluster_role{role=\"follower\"} 1.0",
        "rialto_cluster_leader 1.0",
        "rialto_cluster_term 7.0",
        "rialto_cluster_watcher_up 0.0",
        "rialto_cluster_member_up{node=\"3\",kind=\"voter\"} 0.0",
        "rialto_cluster_member_may_lead{node=\"1\",kind=\"voter\"} 1.0",
        "rialto_cluster_member_lag_seconds{node=\"4\",kind=\"copy\"} 1.5",
        "rialto_cluster_member_clock_offset_seconds{node=\"1\",kind=\"voter\"} 0.3",
    ] {
        has(&text, line);
    }
    assert!(!text.contains("lag_seconds{node=\"3\""), "not known: {text}");
}

#[test]
fn a_day_has_to_be_served_from_its_hour_until_it_is_over() {
    let config = config("open = \"09:30\"\nclose = \"16:00\"\nbegin = \"08:00\"\nend = \"17:00\"");
    let should = |day, hours| day::should_serve(&config, day, FRIDAY.plus(hours * HOUR));
    let (running, over) = (Some(("2026-03-06", false)), Some(("2026-03-06", true)));
    assert!(should(running, 0) && should(None, 0));
    // Nobody has ended it yet.
    assert!(should(running, 5));
    assert!(!should(over, 0) && !should(over, 5) && !should(None, 5));
    // Saturday 07:00 and 09:00: without a calendar each date is a trading day.
    assert!(!should(over, 16) && should(over, 18));
}

#[test]
fn a_day_without_an_exchange() {
    let config = config("open = \"immediate\"");
    let live = Arc::new(Live::default().with_hours(&config));
    let text = written(day::families(&live, FRIDAY));
    has(&text, "rialto_serving 0.0");
    has(&text, "rialto_should_serve 1.0");
    assert!(!text.contains("rialto_day_unserved_seconds"), "{text}");
    live.set(Records::new("2026-03-06", config.genesis(FRIDAY, b'A', 1), &BTreeMap::new()));
    let text = written(day::families(&live, FRIDAY));
    has(&text, "rialto_day_unserved_seconds 0.0");
    has(&text, "rialto_orders_total{what=\"traded\"} 0.0");
}

/// Head and body of an answer.
fn get(address: SocketAddr, path: &str, accept: &str) -> String {
    let mut stream = TcpStream::connect(address).unwrap();
    let head = format!("GET {path} HTTP/1.1\r\nHost: test\r\nAccept: {accept}\r\n");
    write!(stream, "{head}Connection: close\r\n\r\n").unwrap();
    let mut answer = String::new();
    stream.read_to_string(&mut answer).unwrap();
    answer
}

#[test]
fn metrics_have_a_listener_of_their_own() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("rialto.toml");
    let text = format!(
        "{}\n[serve]\npublic = \"127.0.0.1:0\"\nmetrics = \"127.0.0.1:0\"",
        include_str!("../../../../rialto.toml")
    );
    let config = ServeConfig::parse(&path, Config::parse(&path, &text).unwrap(), &text).unwrap();
    let running = services::start(&config, Page::Embedded).unwrap();
    let metrics = running.metrics.unwrap();
    assert!(get(running.public, "/metrics", "*/*").starts_with("HTTP/1.1 404"));
    let open = get(metrics, "/metrics", "application/openmetrics-text;version=1.0.0,*/*;q=0.1");
    assert!(
        open.contains("content-type: application/openmetrics-text") && open.ends_with("# EOF\n")
    );
    has(&open, "rialto_http_requests_total{listener=\"public\",status=\"4xx\"} 1.0");
    has(&open, "rialto_report_failed 0.0");
    has(&open, "rialto_reports_not_reconciled 0.0");
    let plain = get(metrics, "/metrics", "*/*");
    assert!(plain.contains("content-type: text/plain"), "{plain}");
    has(&plain, "# TYPE rialto_http_requests_total counter");
    assert!(get(metrics, "/v1/status", "*/*").starts_with("HTTP/1.1 404"));
    running.stop();
}
