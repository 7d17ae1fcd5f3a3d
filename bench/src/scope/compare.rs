//! `core --rounds`: one throughput pass of each scope in each round, compared with the yardstick.
//!
//! Consumes scopes; produces medians over the rounds. Must not know how a scope gets its time.

use clap::Args;

use crate::measure::{Engine, Measured, Prepared, Scope};
use crate::runner::Format::{Decimals, Ratio};
use crate::runner::{Record, Rounds, rounded};
use crate::scope::core::Core;
use crate::scope::matching::Matching;
use crate::scope::venue::Venue;
use crate::scope::yardstick::{Options, Yardstick};
use crate::stream::reference::Plan;

/// Flags for comparing rows.
#[derive(Args)]
pub struct CompareArgs {
    /// Interleaved rounds with the yardstick: one throughput pass of each scope in each, instead of --reps
    #[arg(long, value_name = "N", conflicts_with = "reps")]
    rounds: Option<usize>,
    /// Yardstick: load what coming commands need [default: true above 100,000 resting orders]
    #[arg(long, value_name = "BOOL")]
    look_ahead: Option<bool>,
    /// Yardstick: tables on 2 MiB pages [default: true above 100,000 resting orders]
    #[arg(long, value_name = "BOOL")]
    large_pages: Option<bool>,
}

impl CompareArgs {
    /// Rounds to measure; `None` when rows are not to be compared.
    pub fn rounds(&self) -> Option<usize> {
        self.rounds.map(|rounds| rounds.max(1))
    }

    /// The yardstick with the options of the command line.
    pub fn yardstick<'a>(&self, plan: &'a Plan) -> Prepared<'a, Yardstick> {
        let best = Options::of(plan);
        let options = Options {
            look_ahead: self.look_ahead.unwrap_or(best.look_ahead),
            large_pages: self.large_pages.unwrap_or(best.large_pages),
        };
        Prepared::new(plan, move |plan| Yardstick::new(plan, options))
    }
}

/// Runs the rounds, then a latency pass of each scope. `wanted`: whether the scopes matching
/// and core take part. `report` makes the record of a scope. With `real`, the plan on the real venue, core
/// runs with and without that venue's rules. Returns one record for each row.
pub fn run(
    args: &CompareArgs,
    plan: &Plan,
    real: Option<&Plan>,
    wanted: (bool, bool),
    report: impl Fn(Measured) -> Record,
) -> Result<Vec<Record>, String> {
    let mut scopes: Vec<Box<dyn Scope + '_>> = vec![Box::new(args.yardstick(plan))];
    if wanted.0 {
        scopes.push(Box::new(Prepared::new(plan, Matching::fresh)));
    }
    let real = real.filter(|_| wanted.1);
    if let Some(real) = real {
        scopes.push(Box::new(Prepared::new(plan, Venue::<false>::fresh)));
        scopes.push(Box::new(Prepared::new(real, Venue::<true>::fresh)));
    } else if wanted.1 {
        scopes.push(Box::new(Prepared::new(plan, Core::fresh)));
    }
    let rounds = Rounds::new(args.rounds().unwrap_or(1));
    let times = rounds.run(&mut scopes, |scope, _| Ok(scope.pass()?.wall_ns))?;

    let mut records = Vec::new();
    for scope in &mut scopes {
        records.push(report(scope.finish()?));
    }
    let compared =
        records.into_iter().enumerate().map(|(row, record)| {
            let ratio_to = |base: usize| rounded(times[row].ratio_to(&times[base], |ns| *ns), 2);
            let median = rounded(times[row].median(|ns| *ns), 1);
            let record = record
                .figure("ns_per_op_median", "median ns/op", Decimals(1), median)
                .figure("to_yardstick", "x yardstick", Ratio, ratio_to(0));
            let has_rules = real.is_some() && row == scopes.len() - 1;
            if has_rules {
                record.figure("to_plain", "x plain", Ratio, ratio_to(row - 1))
            } else {
                record
            }
        });
    Ok(compared.collect())
}
