//! A simulated cluster: real nodes and client libraries on one thread, with failovers.
//!
//! Consumes a seed; produces an [`Outcome`]. The rules of one machine are checked by the other world of
//! [`sim`](super); this one checks what replication adds. See "A cluster" in `sim.md`.
//!
//! | module | job |
//! |---|---|
//! | `plan` | what a seed draws: voters, sizes, configurations, the network |
//! | `faults` | what goes wrong, and when |
//! | `node` | one machine and its process: joining, running, down |
//! | `clients` | brokers and a subscriber |
//! | `ledger` | the one history that everybody must agree with |
//! | `operator` | promotions, changes of voters, `force` |
//! | `world` | rounds and time, and what must happen after the faults end |

mod clients;
mod faults;
mod ledger;
mod node;
mod operator;
mod plan;
mod world;

pub use world::run;

use super::Violation;
use std::collections::BTreeMap;
use std::fmt;

const MS: u64 = 1_000_000;
const SECOND: u64 = 1_000 * MS;

/// Err: the rule that is broken, and the case. It ends the run.
type Checked<T = ()> = Result<T, (&'static str, String)>;

/// Returns a broken rule unless the condition holds.
macro_rules! ensure {
    ($holds:expr, $rule:expr, $($what:tt)+) => {
        if !$holds {
            return Err(($rule, format!($($what)+)));
        }
    };
}
use ensure;

/// The command that runs `seed` alone.
pub fn command(seed: u64) -> String {
    format!("rialto sim --cluster --seed {seed}")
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
    /// Hash over every delivery and the history. Of many seeds the sum, so their order does not matter.
    pub trace: u64,
}

impl Counts {
    /// The count that is printed with this name; 0 if there is none.
    pub fn get(&self, name: &str) -> u64 {
        self.by_name.get(name).copied().unwrap_or(0)
    }

    fn add(&mut self, name: &'static str, count: u64) {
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
