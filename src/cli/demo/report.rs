//! The result of a demo of one day: the audit's verdict, the checks that only the demo can make, and both in words.

use super::desks::Desks;
use super::expect::{Quote, exact_matches, quotes_matched};
use super::viewer::Viewed;
use crate::cli::audit::Verdict;
use hdrhistogram::Histogram;
use rialto_base::types::text::grouped;
use rialto_control::status::Status;
use rialto_node::say;
use serde_json::{Value, json};

/// An exchange that is so far behind the rate is a fault. Less may be a host that was busy for a moment.
const BEHIND_NS_MAX: u64 = 5_000_000_000;

/// All that is known at the end.
pub struct Evidence<'a> {
    pub desks: &'a Desks,
    pub audit: &'a Verdict,
    pub viewed: &'a Viewed,
    pub status: &'a Status,
    pub feed_next: u64,
    pub nanos: u64,
    pub crashes: u32,
    /// Orders came at a rate, without crashes and losses.
    pub is_undisturbed: bool,
    pub oracle: Option<Vec<Quote>>,
}

/// Figures, all computed from the run.
pub struct Outcome {
    pub json: Value,
    /// What is wrong; empty = the run is good.
    pub faults: Vec<String>,
}

impl Outcome {
    /// Takes the audit's faults, and adds its own.
    pub fn judge(e: Evidence<'_>) -> Outcome {
        let Verdict { told, replayed, .. } = e.audit;
        let mut faults = e.audit.faults.lines();
        let mut check = |ok: bool, what: &str| {
            if !ok {
                faults.push(what.to_string());
            }
            ok
        };
        let subscriber = &told.subscribers[0];
        let book_checks = [
            told.book_equal && !told.has_contradiction,
            check(e.viewed.book == told.book, "the two subscribers have different books"),
            check(!e.viewed.has_contradiction, "the viewer received contradicting feed messages"),
            check(
                subscriber.next == e.feed_next,
                "the subscriber has not reached the end of the feed",
            ),
        ];
        check(
            replayed.feed_next == e.feed_next,
            "the log has feed messages that were not published",
        );
        let (brokers, timing) = (&e.desks.observer, e.desks.timing());
        let tally = e.desks.tally();
        let unanswered = tally.sent - tally.answered();
        check(unanswered == 0, "messages without an answer");

        let observed = e.viewed.observed.as_ref();
        let reference = |id| brokers.references.get(&id).copied();
        let exact =
            observed.map_or(0, |seen| exact_matches(&brokers.expected, &seen.fills, reference));
        let expected = brokers.expected.len() as u64;
        if expected > 0 {
            check(exact == expected, "a recorded execution hit another order or size");
        }
        // Crashes and losses make orders wait on purpose.
        let is_far_behind =
            e.is_undisturbed && timing.latency.max() > BEHIND_NS_MAX && !timing.kept_up();
        check(
            !is_far_behind,
            "the exchange did not keep up with --rate: orders waited for more than 5 s",
        );
        let inside = &e.status.inside_ns;
        let mut json = json!({
            "path": e.status.path,
            "seconds": round3(e.nanos),
            "orders_sent": tally.sent,
            "acks": tally.acks,
            "rejects": tally.rejects,
            "not_applied": tally.not_applied,
            "unanswered": unanswered,
            "repeated": tally.repeated,
            "rate": tally.answered() * 1_000 / (e.nanos / 1_000_000).max(1),
            "kept_up": timing.kept_up(),
            "executions": tally.executions,
            "matches": e.viewed.matches,
            "matches_expected": expected,
            "matches_exact": exact,
            "shares": e.viewed.shares,
            "resting": told.book.orders,
            "feed": {
                "messages": subscriber.messages,
                "next": e.feed_next,
                "gaps": subscriber.gaps,
                "repaired": subscriber.repaired,
                "lost": subscriber.lost,
                "book_equal": book_checks.iter().all(|&ok| ok),
                "messages_equal": told.feed_equal,
            },
            "latency_ns": { "wire": percentiles(&timing.latency), "inside": inside },
            "scheduling": e.status.scheduling,
            "state_hash": e.audit.figures["state_hash"],
            "commands": replayed.seq.0,
            "events": replayed.events,
            "events_verified": replayed.verified,
            "reports_equal": told.reports_equal,
            "restarts": e.crashes,
        });
        if let (Some(oracle), Some(seen)) = (&e.oracle, observed) {
            json["quotes_expected"] = json!(oracle.len());
            json["quotes_matched"] = json!(quotes_matched(oracle, &seen.quotes));
        }
        Outcome { json, faults }
    }

    /// In words, for somebody who sees it for the first time.
    pub fn print(&self) {
        let j = &self.json;
        let n = |v: &Value| grouped(v.as_u64().unwrap_or(0));
        say!("");
        say!("What happened in {} s:", j["seconds"]);
        say!(
            "  brokers sent {} messages over UDP: {} acknowledged, {} rejected, {} not applied, {} without an answer",
            n(&j["orders_sent"]),
            n(&j["acks"]),
            n(&j["rejects"]),
            n(&j["not_applied"]),
            n(&j["unanswered"])
        );
        say!(
            "  {} matches of {} shares: {} executions reported, one to each side",
            n(&j["matches"]),
            n(&j["shares"]),
            n(&j["executions"])
        );
        let f = &j["feed"];
        say!(
            "  a subscriber that saw only the multicast received {} messages ({} gaps, {} messages repaired, {} lost)",
            n(&f["messages"]),
            n(&f["gaps"]),
            n(&f["repaired"]),
            n(&f["lost"])
        );
        say!(
            "  its book of {} resting orders {} the exchange's, order by order",
            n(&j["resting"]),
            if f["book_equal"] == true { "equals" } else { "DIFFERS from" }
        );
        if j["matches_expected"] != 0 {
            say!(
                "  {} of {} recorded executions hit exactly the recorded order and size",
                n(&j["matches_exact"]),
                n(&j["matches_expected"])
            );
        }
        if let Some(expected) = j["quotes_expected"].as_u64() {
            say!(
                "  {} of {} independent best-quote states were seen, in order",
                n(&j["quotes_matched"]),
                grouped(expected)
            );
        }
        if j["restarts"] != 0 && j["cluster"].is_null() {
            say!(
                "  the exchange was ended and started again {} times while orders flowed",
                j["restarts"]
            );
        }
        say!(
            "  replayed from its log: {} commands, {} events, all as recorded; state hash {}",
            n(&j["commands"]),
            n(&j["events_verified"]),
            j["state_hash"].as_str().unwrap_or("")
        );
        if !j["cluster"].is_null() {
            super::failovers::print(j);
        }
        if j["kept_up"] == false {
            say!(
                "The exchange DID NOT KEEP UP: it answered {} messages a second, and orders waited for up to {} ms.",
                n(&j["rate"]),
                grouped(j["latency_ns"]["wire"]["max"].as_u64().unwrap_or(0) / 1_000_000)
            );
        }
        say!("Latency in us ({}):", j["scheduling"].as_str().unwrap_or("scheduling unknown"));
        for (key, what) in [
            ("wire", "order due at the broker -> its answer"),
            ("inside", "datagram arrived -> report handed to the socket"),
        ] {
            let l = &j["latency_ns"][key];
            let us = |p: &str| {
                let ns = l[p].as_u64().unwrap_or(0);
                format!("{}.{}", ns / 1_000, ns % 1_000 / 100)
            };
            say!(
                "  {what:<50} p50 {:>8}  p90 {:>8}  p99 {:>8}  p99.9 {:>8}  max {:>9}  ({} samples)",
                us("p50"),
                us("p90"),
                us("p99"),
                us("p999"),
                us("max"),
                n(&l["samples"])
            );
        }
    }
}

fn round3(nanos: u64) -> f64 {
    // For people and scripts, not for money.
    (nanos / 1_000_000) as f64 / 1_000.0
}

/// p50 to max of a histogram in the form that out.json uses.
pub fn percentiles(h: &Histogram<u64>) -> Value {
    let p = |q| h.value_at_quantile(q);
    json!({
        "p50": p(0.5), "p90": p(0.9), "p99": p(0.99), "p999": p(0.999),
        "max": h.max(), "samples": h.len(),
    })
}
