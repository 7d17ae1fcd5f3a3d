//! The results for people: tables, ratios, stages, verdicts, conditions.

use serde_json::Value;

use super::results::{NO_STAGES, Results};
use crate::runner::aim::Verdict;
use crate::runner::table;

/// Everything to standard error.
pub fn print(results: &Results, verdicts: &[Verdict], conditions: &Value) {
    eprintln!("\nfrom due to answer; x c: median over rounds of the ratio to the floor\n");
    for (index, part) in results.parts.iter().enumerate() {
        eprintln!("{}", table(&part.name(), &results.records(index)));
    }
    let mut stages = Vec::from_iter(results.stages().into_iter().map(|(_, record)| record));
    if stages.is_empty() {
        eprintln!("{NO_STAGES}");
    }
    stages.push(results.inside());
    eprintln!("{}", table("inside the venue, one order in flight", &stages));
    if let Some(text) = super::chart::whereabouts(results) {
        eprintln!("{text}\n");
    }
    verdicts.iter().for_each(|verdict| eprintln!("{verdict}"));
    lines(conditions).iter().for_each(|line| eprintln!("{line}"));
}

/// The conditions, as many to a line as belong together.
pub fn lines(conditions: &Value) -> Vec<String> {
    let text = |key: &str| match &conditions[key] {
        Value::String(text) => text.clone(),
        Value::Null => "none".into(),
        other => other.to_string(),
    };
    vec![
        format!(
            "{}, {} cores{}, kernel {}, load {}; {}",
            text("cpu"),
            text("cores"),
            if conditions["virtual_machine"] == true { " (virtual)" } else { "" },
            text("kernel"),
            text("load"),
            text("date")
        ),
        format!(
            "{}; server on CPU {}, client on CPU {}, isolated: {}; {}; {} rounds, rows interleaved",
            text("wire"),
            text("server_cpu"),
            text("client_cpu"),
            text("isolated_cores"),
            text("scheduling"),
            text("rounds")
        ),
        format!(
            "paths: f {}, c {}; venue: {}; {} sessions, {} orders resting before",
            text("path"),
            text("floor_path"),
            text("venue"),
            text("sessions"),
            text("resting_orders")
        ),
    ]
}
