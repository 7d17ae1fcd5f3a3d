//! The result of a run: its figures, and what is wrong with it.

use super::driver::{Books, Tally};
use super::{Timing, Wrong};
use hdrhistogram::Histogram;
use rialto_base::types::{RejectCode, RejectReason};
use rialto_client::broker::RejectWords;
use rialto_client::subscriber::FeedCounters;
use serde_json::{Value, json};

/// What a driver has counted and timed when its run is over, with the faults that follow from that.
pub struct Figures {
    /// The counts.
    pub tally: Tally,
    /// The times.
    pub timing: Timing,
    /// From the start to the last answer, and at least as long as the flow was to take, ns.
    pub length_ns: u64,
    /// Messages without an answer, and acknowledged orders that the venue no longer has.
    pub lost: u64,
    /// Reports that said something a second time.
    pub doubled: u64,
    /// The most frequent reason of a rejection. It prints all the causes that share its number.
    pub reject_reason: Option<RejectWords>,
    /// Orders that were rejected because their session sent more than it may, or the venue was overloaded.
    pub throttled: u64,
    /// What was lost or doubled, or differs between reports and feed. Empty if nothing.
    pub faults: Vec<String>,
    /// `None` if the driver did not listen to the feed.
    pub feed: Option<FeedFigures>,
}

/// What the feed has delivered, and how much of it was compared with the reports.
#[derive(Clone, Copy, Debug, serde::Serialize)]
pub struct FeedFigures {
    /// Messages since the driver joined.
    pub messages: u64,
    /// Times that both lines lacked some.
    pub gaps: u64,
    /// Messages that the repair server gave.
    pub repaired: u64,
    /// Messages that it did not give.
    pub lost: u64,
    /// Reported executions whose match the feed has shown.
    pub executions_compared: u64,
    /// Orders that were open at the end, and that the feed shows whole.
    pub orders_compared: u64,
    /// Matches and orders about which feed and reports disagree.
    pub differences: u64,
}

impl Figures {
    /// `feed`: its counters, and where it differs from the reports at the end.
    pub(super) fn new(
        books: &Books,
        feed: Option<(FeedCounters, Wrong)>,
        length_ns: u64,
    ) -> Figures {
        let Books { tally, timing, orders, lost, reasons, seen, .. } = books;
        let unanswered = tally.sent - tally.answered();
        let mut faults = Vec::new();
        let mut check = |count: u64, what: &str, first: &str| {
            let first =
                if first.is_empty() { String::new() } else { format!(". The first: {first}") };
            faults.extend((count > 0).then(|| format!("{what}: {count}{first}")));
        };
        check(unanswered, "messages without an answer", "");
        check(lost.count, "acknowledged orders that are lost", &lost.first);
        check(orders.doubled.count, "reports that say something twice", &orders.doubled.first);
        let feed = feed.zip(seen.as_ref()).map(|((counters, gaps), seen)| {
            check(counters.lost, "messages of the feed that could not be repaired", "");
            check(
                seen.differences.count,
                "matches in which feed and reports differ",
                &seen.differences.first,
            );
            check(gaps.count, "differences between feed and reports at the end", &gaps.first);
            FeedFigures {
                messages: counters.messages,
                gaps: counters.gaps,
                repaired: counters.repaired,
                lost: counters.lost,
                executions_compared: seen.compared,
                orders_compared: orders.resting().filter(|(_, order)| order.is_shown).count()
                    as u64,
                differences: seen.differences.count + gaps.count,
            }
        });
        let reason = reasons.iter().max_by_key(|(_, count)| **count).map(|(reason, _)| *reason);
        Figures {
            tally: *tally,
            timing: timing.clone(),
            length_ns: length_ns.max(timing.last_answer.since(timing.begun)).max(1),
            lost: unanswered + lost.count,
            doubled: orders.doubled.count,
            reject_reason: reason.map(RejectWords),
            throttled: [RejectReason::PortRate as u16, RejectCode::OVERLOADED.0]
                .iter()
                .filter_map(|reason| reasons.get(reason))
                .sum(),
            faults,
            feed,
        }
    }

    /// Messages that the venue has accepted, applied or rejected, a second.
    pub fn rate(&self) -> u64 {
        (u128::from(self.tally.acks + self.tally.rejects) * 1_000_000_000
            / u128::from(self.length_ns)) as u64
    }

    /// For programs. docs/load.md explains each field.
    pub fn json(&self) -> Value {
        let Figures { tally, timing, .. } = self;
        let ms = |ns: u64| ns / 1_000_000;
        json!({
            "seconds": ms(self.length_ns) as f64 / 1e3,
            "sent": tally.sent,
            "answered": tally.answered(),
            "rejected": tally.rejects,
            "not_applied": tally.not_applied,
            "skipped": tally.skipped,
            "repeated": tally.repeated,
            "executions": tally.executions,
            "lost": self.lost,
            "doubled": self.doubled,
            "rate": self.rate(),
            "latency_us": percentiles_us(&timing.latency),
            "send_delay_us": percentiles_us(&timing.delay),
            "outages": { "count": timing.outages, "total_ms": ms(timing.outage_ns), "longest_ms": ms(timing.outage_ns_max) },
            "throttled_ms": ms(timing.throttled_ns),
            "feed": self.feed,
        })
    }
}

fn percentiles_us(ns: &Histogram<u64>) -> Value {
    let at = |quantile| (ns.value_at_quantile(quantile) / 100) as f64 / 10.0;
    json!({ "p50": at(0.5), "p90": at(0.9), "p99": at(0.99), "p999": at(0.999), "max": at(1.0) })
}
