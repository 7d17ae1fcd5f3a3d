//! `rialto audit`: what brokers and subscribers kept, held against a day's logs.
//!
//! Consumes evidence files (`witness/evidence.md`) and a day's directory; produces figures and every
//! fault found. Takes nobody's word: reports and feed are made again from the command log, whether a
//! message was applied once is counted from the log by the rules of the session, not by the exchange.

mod broker_file;
mod day;
mod matches;
mod messages;
mod restarts;
mod stream;

use super::witness::evidence::{EvidenceReader, Witness};
use anyhow::ensure;
use broker_file::BrokerFile;
use clap::Args;
pub use day::Book;
use day::Told;
use restarts::{Restarts, Times};
use rialto_base::types::text::grouped;
use rialto_node::say;
use rialto_replay::replay::Replayed;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use stream::Received;

/// Compares the evidence of brokers and subscribers with a day's logs
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  rialto audit data/2026-01-31 evidence/*.evidence
  rialto audit data/2026-01-31 evidence/*.evidence --kills kills --json verdict.json
  rialto audit data/2026-01-31 --partial evidence/ALFA01.evidence

Exit code 0: everything agrees. 1: something differs, and each difference is printed.")]
pub struct Arguments {
    /// The day's directory
    dir: PathBuf,
    /// Evidence files
    #[arg(required = true)]
    evidence: Vec<PathBuf>,
    /// Accept evidence that begins in the middle of the day, and sessions without evidence
    #[arg(long)]
    partial: bool,
    /// File with a line `kill SENT DEAD` for each kill of the exchange, in ns since 1970 UTC: when
    /// the signal was sent, and when the process had ended. Adds how long each restart took, from
    /// the kill to the first acknowledgement of an order sent after it (restart_ms), the same
    /// from the last acknowledgement before the kill (outage_ms), and the longest time without one
    /// in between (pause_ms). For a hand-over, give the begin and the end of `rialto cluster promote`
    #[arg(long, value_name = "FILE")]
    kills: Option<PathBuf>,
    /// Write the figures to this file as one JSON object
    #[arg(long, value_name = "FILE")]
    json: Option<PathBuf>,
}

/// Faults told one by one; more are only counted.
const TOLD_MAX: usize = 20;

/// What is wrong.
#[derive(Default)]
pub struct Faults {
    count: u64,
    told: Vec<String>,
}

impl Faults {
    /// Notes a fault.
    pub fn add(&mut self, what: impl FnOnce() -> String) {
        self.count += 1;
        if self.told.len() < TOLD_MAX {
            self.told.push(what());
        }
    }

    /// The first faults in words, and how many more there are. Empty if everything agrees.
    pub fn lines(&self) -> Vec<String> {
        let more = self.count - self.told.len() as u64;
        self.told.iter().cloned().chain((more > 0).then(|| format!("and {more} more"))).collect()
    }
}

/// The result of an audit.
pub struct Verdict {
    /// What `--json` writes.
    pub figures: Value,
    pub faults: Faults,
    /// How the evidence compares with the log.
    pub told: Told,
    /// How long the exchange was away after the kills.
    pub times: Times,
    /// The day at the end of its log.
    pub replayed: Replayed,
}

pub fn run(a: Arguments) -> anyhow::Result<ExitCode> {
    let verdict = compare(&a.dir, &a.evidence, a.kills.as_deref(), a.partial)?;
    print(&verdict);
    if let Some(path) = &a.json {
        super::output::write_figures(path, &format!("{:#}\n", verdict.figures))?;
    }
    let faults = verdict.faults.lines();
    for fault in &faults {
        eprintln!("FAULT: {fault}");
    }
    say!("{}", if faults.is_empty() { "everything agrees" } else { "SOMETHING DIFFERS" });
    Ok(if faults.is_empty() { ExitCode::SUCCESS } else { ExitCode::from(1) })
}

/// Audits the day in `dir`; the parameters are those of [`Arguments`]. Cost: one replay, and memory for every message of the
/// brokers. Err: a file or a log cannot be read to its end.
pub fn compare(
    dir: &Path,
    evidence: &[PathBuf],
    kills: Option<&Path>,
    partial: bool,
) -> anyhow::Result<Verdict> {
    let mut faults = Faults::default();
    let mut restarts = Restarts::read(kills)?;
    let mut brokers: BTreeMap<String, BrokerFile> = BTreeMap::new();
    let mut subscribers = Vec::new();
    for path in evidence {
        let reader = EvidenceReader::open(path)?;
        match reader.witness {
            Witness::Broker => {
                let name = reader.name.clone();
                let file = BrokerFile::read(path, reader, &mut restarts, &mut faults)?;
                let before = brokers.insert(name, file);
                ensure!(
                    before.is_none(),
                    "{}: an earlier file has evidence of the same session",
                    path.display()
                );
            }
            Witness::Subscriber => subscribers.push(path.clone()),
        }
    }
    let (told, replayed) = day::audit(dir, partial, &mut brokers, &subscribers, &mut faults)?;
    let sum = |f: fn(&BrokerFile) -> u64| brokers.values().map(f).sum::<u64>();
    let feed_sum = |f: fn(&Received) -> u64| told.subscribers.iter().map(f).sum::<u64>();
    let times = restarts.times();
    let figures = json!({
        "sessions": brokers.len(),
        "subscribers": subscribers.len(),
        "messages": sum(|b| b.messages.len() as u64),
        "acknowledged": sum(|b| b.acknowledged),
        "rejected": sum(|b| b.rejected),
        "not_applied": sum(|b| b.not_applied),
        "without_conclusion": sum(|b| b.open),
        "repeated": sum(|b| b.transmitted_again),
        "logins": sum(|b| b.logins),
        "reports": sum(|b| b.reports),
        "report_copies": sum(|b| b.copies),
        "missing": told.missing,
        "doubled": told.doubled,
        "matches": told.matches,
        "feed_messages": told.feed_messages,
        "feed_gaps": feed_sum(|s| s.gaps),
        "feed_repaired": feed_sum(|s| s.repaired),
        "feed_copies": feed_sum(|s| s.copies),
        "commands": replayed.seq.0,
        "events": replayed.events,
        "events_verified": replayed.verified,
        "book_equal": told.book_equal,
        "state_hash": format!("{:016x}", replayed.exchange.state_hash()),
        "kills": restarts.kills(),
        "kills_during_restart": times.interrupted,
        "restart_ms": {
            "p50": times.p50_ms, "max": times.max_ms, "slowest_kill": times.slowest_kill,
            "samples": times.samples,
        },
        "outage_ms": times.outage,
        "pause_ms": times.pause,
        "faults": faults.count,
    });
    Ok(Verdict { figures, faults, told, times, replayed })
}

fn print(verdict: &Verdict) {
    let Verdict { figures, times, .. } = verdict;
    let n = |key: &str| grouped(figures[key].as_u64().unwrap_or(0));
    say!(
        "evidence of {} sessions and {} subscribers, compared with {} commands and {} events:",
        n("sessions"),
        n("subscribers"),
        n("commands"),
        n("events")
    );
    say!(
        "  messages {}: acknowledged {}, rejected {}, not applied {}, without an answer {}",
        n("messages"),
        n("acknowledged"),
        n("rejected"),
        n("not_applied"),
        n("without_conclusion")
    );
    say!(
        "  acknowledged and missing {}, executed twice {}; {} messages were sent again, {} logins",
        n("missing"),
        n("doubled"),
        n("repeated"),
        n("logins")
    );
    say!(
        "  reports {}, each once and as logged; {} further copies, all identical",
        n("reports"),
        n("report_copies")
    );
    say!(
        "  feed of {} messages, contiguous and as logged; {} gaps, {} repaired, {} further \
         copies, all identical",
        n("feed_messages"),
        n("feed_gaps"),
        n("feed_repaired"),
        n("feed_copies")
    );
    say!("  {} matches, each reported once to both sides and once on the feed", n("matches"));
    say!("  replay agrees with {} of {} events", n("events_verified"), n("events"));
    if figures["kills"] != 0 {
        say!(
            "  {} kills, {} of them before the previous restart had answered; restart_ms p50 {} \
             max {} (kill {}; {} samples)",
            n("kills"),
            n("kills_during_restart"),
            times.p50_ms,
            times.max_ms,
            times.slowest_kill,
            times.samples
        );
        let (outage, pause) = (&times.outage, &times.pause);
        say!(
            "  outage_ms p50 {} max {}; pause_ms p50 {} max {}",
            outage.p50,
            outage.max,
            pause.p50,
            pause.max
        );
    }
}
