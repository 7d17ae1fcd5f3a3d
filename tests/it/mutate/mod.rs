//! The mutator: valid datagrams, and noise, changed in ways that break readers; and what must hold
//! whatever comes.
//!
//! Consumes a seed and a count; produces a table of what every decoder and the whole gateway
//! answered, and panics with seed and bytes at the first violation. `decoders` holds each decoder
//! against its encoder, `gateway` a venue against an oracle of its own, `repair` the retransmitter,
//! `cluster` the ports `raft` and `peer`.
//! A row of the table that stays at 0 is a fault too: a reason that no input reaches is not tested.
//!
//! `mutants.rs` beside this folder runs some thousands; `rialto-bench mutate`, which includes this
//! folder, runs 10 million of each.

mod bytes;
pub mod cluster;
pub mod decoders;
pub mod gateway;
mod nodes;
mod oracle;
pub mod repair;
mod samples;

pub use bytes::*;
use std::collections::BTreeMap;

/// What was answered, and how often. Rows that must come up are put in at 0.
#[derive(Default, Clone)]
pub struct Tally {
    rows: BTreeMap<String, u64>,
    /// Rows that may stay at 0, with the reason.
    excused: BTreeMap<String, &'static str>,
    pub mutants: u64,
}

impl Tally {
    /// A row that must come up.
    pub fn expect(&mut self, row: impl Into<String>) {
        self.rows.entry(row.into()).or_default();
    }

    /// A row that cannot come up here, and why.
    pub fn excuse(&mut self, row: impl Into<String>, why: &'static str) {
        self.excused.insert(row.into(), why);
    }

    pub fn add(&mut self, row: &str, count: u64) {
        match self.rows.get_mut(row) {
            Some(so_far) => *so_far += count,
            None => {
                self.rows.insert(row.to_string(), count);
            }
        }
    }

    pub fn merge(&mut self, other: &Tally) {
        for (row, count) in &other.rows {
            self.add(row, *count);
        }
        self.excused.extend(other.excused.iter().map(|(row, why)| (row.clone(), *why)));
        self.mutants += other.mutants;
    }

    /// Rows at 0 that are not excused.
    pub fn never(&self) -> Vec<&str> {
        let zero = self.rows.iter().filter(|(row, n)| **n == 0 && !self.excused.contains_key(*row));
        zero.map(|(row, _)| row.as_str()).collect()
    }

    /// The table as text.
    pub fn table(&self) -> String {
        let mut text = String::new();
        for (row, count) in &self.rows {
            let why = self.excused.get(row).filter(|_| *count == 0);
            let why = why.map(|why| format!("   ({why})")).unwrap_or_default();
            text.push_str(&format!("  {count:>12}  {row}{why}\n"));
        }
        text
    }
}
