//! The venue that `rialto init` writes, so that a benchmark measures what an operator gets.
//!
//! Consumes a release's program; produces the tables that a benchmark takes over. Must not know single keys, except those that
//! cannot be taken over.

use std::path::Path;
use std::process::Command;

use toml::{Table, Value};

/// A benchmark has its own keys, market, operator and services' addresses.
const OWN_TABLES: [&str; 5] = ["include", "tables", "admin", "operator", "serve"];
/// Keys that a benchmark leaves at their defaults, by table.
const UNFIT_KEYS: [(&str, &str); 2] = [
    // The day must not end at midnight.
    ("venue", "end"),
    // The last release writes it, and it excludes threads that the benchmark pins.
    ("host", "card_cpus"),
];

/// Lets `program` found a venue of so many voters, and returns the first node's tables.
pub(super) fn tables(program: &Path, voters: usize) -> Result<String, String> {
    let parent = tempfile::tempdir().map_err(|e| format!("make a temporary directory: {e}"))?;
    let dir = parent.path().join("venue");
    let nodes = Vec::from_iter((1..=voters.max(1)).map(|node| format!("127.0.0.{node}"))).join(",");
    let output = Command::new(program).arg("init").arg(&dir).args(["--nodes", &nodes]).output();
    let output = output.map_err(|e| format!("start {}: {e}", program.display()))?;
    if !output.status.success() {
        let (program, errors) = (program.display(), String::from_utf8_lossy(&output.stderr));
        return Err(format!("{program} init: {}", errors.trim()));
    }
    let file = dir.join(if voters > 1 { "node1" } else { "" }).join("rialto.toml");
    let text = std::fs::read_to_string(&file).map_err(|e| e.to_string());
    text.and_then(|text| taken_over(&text)).map_err(|e| format!("{}: {e}", file.display()))
}

fn taken_over(text: &str) -> Result<String, String> {
    let mut all: Table = text.parse().map_err(|e| format!("{e}"))?;
    all.retain(|name, _| !OWN_TABLES.contains(&name));
    for (table, key) in UNFIT_KEYS {
        all.get_mut(table).and_then(Value::as_table_mut).map(|table| table.remove(key));
    }
    Ok(all.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_of_init_stays_unless_it_is_unfit() {
        let founded = "include = ['secrets.toml']\nvenue = { end = '23:59:59', zone = 'UTC' }\nstorage.pack = true";
        let expected = "venue.zone = 'UTC'\nstorage.pack = true";
        assert_eq!(taken_over(founded).unwrap().parse::<Table>(), expected.parse());
    }
}
