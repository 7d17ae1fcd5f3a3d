//! The venue that `rialto init` writes, so that a benchmark measures what an operator gets.
//!
//! Consumes a release's program and a benchmark's own tables; produces a configuration with both. Must not know single keys,
//! except those that cannot be taken over.

use std::path::Path;
use std::process::Command;

use toml::{Table, Value};

use crate::wire::CONFIG;

/// A benchmark has its own keys, market and services' addresses.
const OWN_TABLES: [&str; 3] = ["include", "tables", "serve"];
/// Keys that a benchmark leaves at their defaults, by table. The last two are for `--against` the last release, whose `init` writes them.
const UNFIT_KEYS: [(&str, &str); 3] = [
    // The day must not end at midnight.
    ("venue", "end"),
    // It excludes threads that the benchmark pins.
    ("host", "card_cpus"),
    // One operator acts alone.
    ("admin", "two_people_keys"),
];

/// The configuration that one release's `rialto init` writes.
#[derive(Clone, Debug)]
pub struct Founded(Table);

impl Founded {
    /// Lets `program` found a venue of so many voters, and keeps the first node's configuration.
    pub fn by(program: &Path, voters: u64) -> Result<Founded, String> {
        let parent = tempfile::tempdir().map_err(|e| format!("make a temporary directory: {e}"))?;
        let dir = parent.path().join("venue");
        let nodes = Vec::from_iter((1..=voters).map(|node| format!("127.0.0.{node}"))).join(",");
        let output = Command::new(program).arg("init").arg(&dir).args(["--nodes", &nodes]).output();
        let output = output.map_err(|e| format!("start {}: {e}", program.display()))?;
        if !output.status.success() {
            let (program, errors) = (program.display(), String::from_utf8_lossy(&output.stderr));
            return Err(format!("{program} init: {}", errors.trim()));
        }
        let file = dir.join(if voters > 1 { "node1" } else { "" }).join(CONFIG);
        let text = std::fs::read_to_string(&file).map_err(|e| e.to_string());
        text.and_then(|text| Founded::parse(&text)).map_err(|e| format!("{}: {e}", file.display()))
    }

    fn parse(text: &str) -> Result<Founded, String> {
        let mut all: Table = text.parse().map_err(|e| format!("{e}"))?;
        all.retain(|name, _| !OWN_TABLES.contains(&name));
        for (table, key) in UNFIT_KEYS {
            all.get_mut(table).and_then(Value::as_table_mut).map(|table| table.remove(key));
        }
        Ok(Founded(all))
    }

    /// The configuration `own`, and each key of the founded one that it does not set.
    pub fn complete(&self, own: &str) -> String {
        let mut all = self.0.clone();
        for (name, value) in own.parse::<Table>().expect("a benchmark writes valid TOML") {
            match (all.get_mut(&name), value) {
                (Some(Value::Table(founded)), Value::Table(own)) => founded.extend(own),
                (_, value) => _ = all.insert(name, value),
            }
        }
        all.to_string()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_of_init_stays_unless_the_benchmark_sets_it() {
        let founded = "include = ['secrets.toml']\nvenue = { end = '23:59:59', zone = 'UTC' }\n\
                       gateway = { listen = 'theirs', wait_max_ms = 1000 }\nstorage.pack = true";
        let own = "gateway.listen = 'ours'\n[[symbol]]\nname = 'A'";
        let expected = "venue.zone = 'UTC'\ngateway = { listen = 'ours', wait_max_ms = 1000 }\n\
                        storage.pack = true\nsymbol = [{ name = 'A' }]";
        let complete = Founded::parse(founded).unwrap().complete(own);
        assert_eq!(complete.parse::<Table>(), expected.parse());
    }
}
