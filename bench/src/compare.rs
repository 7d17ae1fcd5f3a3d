//! Interleaved rounds: one throughput pass of each row in each round. Whatever slows the host for a while then slows
//! all rows, and the quotient of two rows *in the same round* stays what it is.
//!
//! Consumes scopes and peers; produces medians over the rounds. Must not know how a row gets its time.

use clap::Args;
use serde_json::{Value, json};

use crate::measure::{Engine, Measured, Prepared, Scope};
use crate::peers::{self, Peer};
use crate::report::round;
use crate::scope::core::Core;
use crate::scope::matching::Matching;
use crate::scope::venue::Venue;
use crate::scope::yardstick::{Options, Yardstick};
use crate::stream::reference::Plan;

/// Rounds of `--peers` without `--rounds`.
const ROUNDS: usize = 3;
/// A peer that takes this many times as long as the yardstick is stopped.
const TOO_SLOW: f64 = 50.0;

/// Flags for comparing rows.
#[derive(Args)]
pub struct CompareArgs {
    /// Interleaved rounds with the yardstick: one throughput pass of each scope in each, instead of --reps
    #[arg(long, value_name = "N", conflicts_with = "reps")]
    rounds: Option<usize>,
    /// Matching engines of the crate registry on the same stream, in the same rounds; builds them first
    #[arg(long, conflicts_with = "reps")]
    peers: bool,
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
        self.rounds.or(self.peers.then_some(ROUNDS)).map(|rounds| rounds.max(1))
    }

    /// Builds the peers if they are wanted.
    pub fn find_peers(&self) -> Result<Vec<Peer>, String> {
        if self.peers { peers::find() } else { Ok(Vec::new()) }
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

/// Runs the rounds, then a latency pass of each scope, and prints the table. `wanted`: whether the scopes matching
/// and core take part. `report` prints a scope and makes its JSON object. With `real`, the plan on the real venue, core
/// runs with and without that venue's rules. Returns one object for each row.
pub fn run(
    args: &CompareArgs,
    plan: &Plan,
    real: Option<&Plan>,
    wanted: (bool, bool),
    mut peers: Vec<Peer>,
    report: impl Fn(Measured) -> Value,
) -> Result<Vec<Value>, String> {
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
    let file = if peers.is_empty() { None } else { Some(peers::stream_file(&plan.stream)?) };

    let rows = scopes.len() + peers.len();
    let mut times: Vec<Times> = vec![Vec::new(); rows];
    for round in 0..args.rounds().unwrap_or(1) {
        for row in order(rows, round) {
            let time = match (scopes.get_mut(row), &file) {
                (Some(scope), _) => Some(scope.pass()?.wall_ns),
                // The first round starts with the yardstick.
                (None, Some(file)) => {
                    let limit_ns = times[0][0].unwrap_or(f64::MAX) * TOO_SLOW;
                    peers[row - scopes.len()].pass(file.path(), limit_ns)
                }
                (None, None) => None,
            };
            times[row].push(time);
        }
    }

    let mut objects = Vec::new();
    for scope in &mut scopes {
        objects.push(report(scope.finish()?));
    }
    let conditions = objects[0]["conditions"].clone();
    objects.extend(peers.iter().map(|peer| peer.json(&plan.expected.fills, &conditions)));
    eprintln!("{}", heading(times[0].len()));
    for (object, times_of_row) in objects.iter_mut().zip(&times) {
        let (ns, ratio) = (median(times_of_row), to_yardstick(times_of_row, &times[0]));
        object["ns_per_op_median"] = json!(ns.map(round));
        object["to_yardstick"] = json!(ratio.map(|ratio| (ratio * 100.0).round() / 100.0));
        eprintln!("{}", line(object, ns, ratio));
    }
    let core = scopes.len() - 1;
    if let Some(ratio) = real.and_then(|_| to_yardstick(&times[core], &times[core - 1])) {
        objects[core]["to_plain"] = json!((ratio * 100.0).round() / 100.0);
        eprintln!("core / plain: {ratio:.2}");
    }
    Ok(objects)
}

/// Nanoseconds per command of one row by round; `None` where it has no result.
type Times = Vec<Option<f64>>;

/// Which row runs when: each round starts with another one, and every other time the order is reversed, so that no
/// row always runs after the same neighbour.
fn order(rows: usize, round: usize) -> Vec<usize> {
    let mut order: Vec<usize> = (0..rows).collect();
    order.rotate_left(round % rows);
    if round % 2 == 1 {
        order.reverse();
    }
    order
}

/// Median of the rounds that have a result; of an even number the mean of the two in the middle.
fn median(times: &Times) -> Option<f64> {
    let mut sorted: Vec<f64> = times.iter().copied().flatten().collect();
    sorted.sort_unstable_by(f64::total_cmp);
    let (low, high) = (sorted.len().checked_sub(1)? / 2, sorted.len() / 2);
    Some((sorted[low] + sorted[high]) / 2.0)
}

/// Median over the rounds of a row's time divided by the time of the yardstick, or of another row, in the same round.
fn to_yardstick(row: &Times, yardstick: &Times) -> Option<f64> {
    let quotients = row.iter().zip(yardstick).map(|(row, yardstick)| Some((*row)? / (*yardstick)?));
    median(&quotients.collect())
}

fn heading(rounds: usize) -> String {
    let rounds = format!("median of {rounds} rounds");
    format!("\n{rounds:<24} {:>8} {:>7} {:>12}  fills agree", "ns/op", "M/s", "x yardstick")
}

fn line(object: &Value, ns: Option<f64>, ratio: Option<f64>) -> String {
    let text = |key: &str| object[key].as_str().unwrap_or_default();
    let name = format!("{} {}", text("scope"), text("version"));
    let number = |value: Option<f64>, digits: usize| {
        value.map_or("-".to_string(), |value| format!("{value:.digits$}"))
    };
    // A scope of ours whose fills differ ends the run.
    let agree = match (object["problem"].as_str(), object["fills_agree"].as_bool()) {
        (Some(problem), _) => problem.to_string(),
        (None, Some(false)) => {
            format!("no: {}", object["differs_by"].as_str().unwrap_or("unknown"))
        }
        (None, _) => "yes".to_string(),
    };
    let (ns, rate) = (number(ns, 1), number(ns.map(|ns| 1e3 / ns), 1));
    format!("{name:<24} {ns:>8} {rate:>7} {:>12}  {agree}", number(ratio, 2))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_ratio_is_taken_within_each_round() {
        // The host is three times as slow in the last round: the medians of the times would say 2 x or 3 x.
        let yardstick = vec![Some(10.0), Some(12.0), Some(30.0)];
        let row = vec![Some(25.0), Some(30.0), Some(75.0)];
        assert_eq!(to_yardstick(&row, &yardstick), Some(2.5));
        assert_eq!(to_yardstick(&yardstick, &yardstick), Some(1.0));
        // A round without a result does not count.
        assert_eq!(to_yardstick(&vec![None, Some(24.0), None], &yardstick), Some(2.0));
        assert_eq!(to_yardstick(&vec![None; 3], &yardstick), None);
    }

    #[test]
    fn medians() {
        assert_eq!(median(&vec![Some(3.0), Some(1.0), Some(2.0)]), Some(2.0));
        assert_eq!(median(&vec![Some(4.0), None, Some(1.0)]), Some(2.5));
        assert_eq!(median(&vec![]), None);
    }

    #[test]
    fn each_round_has_every_row_once_in_another_order() {
        assert_eq!(order(4, 0), [0, 1, 2, 3]);
        let orders: Vec<_> = (0..4).map(|round| order(4, round)).collect();
        for (round, order) in orders.iter().enumerate() {
            let mut sorted = order.clone();
            sorted.sort_unstable();
            assert_eq!(sorted, [0, 1, 2, 3]);
            assert!(!orders[..round].contains(order), "{orders:?}");
        }
    }
}
