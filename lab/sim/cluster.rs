//! What a simulated cluster comes to. [`Plan::draw_cluster`] draws one, and the same world runs it as it runs a machine alone.

use super::{Plan, Reduction, Violation};
use std::collections::BTreeMap;
use std::fmt;

/// Runs the whole cluster of `seed` with its history, to its end or to the first violation. Cost: some 0.2 s in a release build.
pub fn run(seed: u64) -> Outcome {
    let super::Outcome { cluster, violations, history, .. } =
        super::run(&Plan::draw_cluster(seed, Reduction::default()), true);
    Outcome { counts: cluster, violation: violations.into_iter().next(), history }
}

/// The command that runs `seed` alone.
pub fn command(seed: u64) -> String {
    Plan::draw_cluster(seed, Reduction::default()).command()
}

/// The result of one seed.
#[derive(Clone, Debug)]
pub struct Outcome {
    /// What happened how often.
    pub counts: Counts,
    /// The rule that was broken; the run ended there.
    pub violation: Option<Violation>,
    /// The plan, faults, roles and terms, a line each.
    pub history: Vec<String>,
}

/// What happened how often, in one seed or in many.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Counts {
    by_name: BTreeMap<&'static str, u64>,
    /// Hash over every delivery and every step. Of many seeds the sum, so their order does not matter.
    pub trace: u64,
}

impl Counts {
    /// The count that is printed with this name; 0 if there is none.
    pub fn get(&self, name: &str) -> u64 {
        self.by_name.get(name).copied().unwrap_or(0)
    }

    pub(crate) fn add(&mut self, name: &'static str, count: u64) {
        *self.by_name.entry(name).or_default() += count;
    }

    /// Adds the counts of other seeds.
    pub fn merge(&mut self, other: &Counts) {
        other.by_name.iter().for_each(|(name, count)| self.add(name, *count));
        self.trace = self.trace.wrapping_add(other.trace);
    }
}

impl fmt::Display for Counts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.by_name.iter().try_for_each(|(name, count)| writeln!(f, "{name:<28} {count:>16}"))?;
        write!(f, "{:<28} {:016x}", "trace", self.trace)
    }
}
