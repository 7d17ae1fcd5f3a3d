//! `overload`: what a venue still does when it is offered more than it can carry.
//!
//! The real venue has one CPU, of which a `brake` takes a part. The `firms` send from the other one. This file finds the capacity,
//! and makes the rows; `chart` draws them.

mod brake;
mod chart;
mod firms;

use crate::day::nodes::{Nodes, Shape};
use crate::runner::Format::{Decimals, Percent, Time};
use crate::runner::Quantile::{P50, P99};
use crate::runner::aim::{at_least, at_most};
use crate::runner::{JsonArgs, Record, ratio, table, write_file};
use crate::wire::{Place, program, take_cpu};
use clap::Args;
use firms::{FIRMS, Firms, Offer, Outcome, SESSIONS};
use serde_json::{Value, json};
use std::path::PathBuf;

type Result<T> = std::result::Result<T, String>;

const MS: u64 = 1_000_000;
/// What equal firms offer, as multiples of the capacity.
const LOADS: [f64; 5] = [0.5, 1.0, 2.0, 5.0, 10.0];
/// The search for the capacity begins here, messages a second.
const RATE_MIN: f64 = 500.0;
/// A venue carries a rate if it accepts this part of the orders.
const CARRIED: f64 = 0.99;

#[derive(Args)]
pub struct OverloadArgs {
    /// 1: one machine. 3: a cluster, whose voters share the venue's CPU [default: both]
    #[arg(long, value_name = "N", value_parser = ["1", "3"])]
    voters: Option<String>,
    /// The venue's gateway.wait_max_ms
    #[arg(long, default_value_t = 20, value_name = "MS", value_parser = clap::value_parser!(u64).range(1..=1_000))]
    wait_max_ms: u64,
    /// The venue gets one in so many parts of its CPU, so that one sender can overload it. Above 1 this needs root
    #[arg(long, default_value_t = 1, value_name = "N", value_parser = clap::value_parser!(u64).range(1..=10))]
    slowdown: u64,
    /// Length of each row
    #[arg(long, default_value_t = 5, value_parser = clap::value_parser!(u64).range(1..=60))]
    seconds: u64,
    /// CPU of the venue
    #[arg(long, default_value_t = 1, value_name = "CPU")]
    server_cpu: usize,
    /// CPU of the sender
    #[arg(long, default_value_t = 0, value_name = "CPU")]
    client_cpu: usize,
    /// Measures this program `rialto` instead, such as that of another release
    #[arg(long, value_name = "FILE")]
    program: Option<PathBuf>,
    #[command(flatten)]
    json: JsonArgs,
    /// SVG file for trades and latency by the offered rate
    #[arg(long, value_name = "FILE")]
    chart: Option<PathBuf>,
}

/// One venue under all loads.
struct Curve {
    voters: u64,
    /// Messages a second.
    capacity: f64,
    /// For each of [`LOADS`].
    equal: Vec<Outcome>,
    /// Half the capacity, in bursts that take a quarter of `wait_max_ms` to drain.
    bursts: Outcome,
    /// The first firm ignores its allowance and offers twice the capacity. All others together offer half of it.
    greedy: Outcome,
    /// Twice the capacity from equal firms that all ignore their allowances.
    ignoring: Outcome,
}

impl Curve {
    fn name(&self) -> &'static str {
        if self.voters == 1 { "one machine" } else { "three voters" }
    }

    /// The trades of a row, as a part of those at full load.
    fn of_full_load(&self, outcome: &Outcome) -> f64 {
        ratio(outcome.trades_per_second(), self.equal[1].trades_per_second())
    }

    fn records(&self) -> Vec<Record> {
        let equal = LOADS.iter().zip(&self.equal).map(|(load, outcome)| {
            self.record(&format!("{load} x"), outcome, 0).field("load", *load)
        });
        let others = [
            self.record("0.5 x in bursts", &self.bursts, 0),
            self.record("one firm 2 x", &self.greedy, 1),
            self.record("all ignore, 2 x", &self.ignoring, 0),
        ];
        equal.chain(others).collect()
    }

    /// The firms from `first_equal` on offer the same.
    fn record(&self, name: &str, outcome: &Outcome, first_equal: usize) -> Record {
        let (least, most) = outcome.spread(first_equal);
        let shares =
            outcome.firms.iter().map(|firm| ratio(firm.trades as f64, outcome.trades() as f64));
        Record::new(name)
            .field("row", name)
            .count("offered", outcome.offered_per_second())
            .count("trades", outcome.trades_per_second())
            .figure("of_full_load", "of full load", Percent, self.of_full_load(outcome))
            .quantiles(&[P50, P99], Time, |quantile| outcome.latency(quantile))
            .figure("refused", "refused", Percent, outcome.refused(first_equal))
            .count("cancels_lost", outcome.cancels_lost)
            .figure("least_firm", "least firm", Decimals(2), least)
            .figure("most_firm", "most firm", Decimals(2), most)
            .field("firm_shares", Vec::from_iter(shares))
    }

    fn print(&self, wait_max_ms: u64) {
        println!("{}: the capacity is {:.0} messages a second", self.name(), self.capacity);
        print!("{}", table("load", &self.records()));
        let overloaded = [&self.equal[2], &self.equal[4]];
        let worst = |figure: &dyn Fn(&Outcome) -> f64| {
            overloaded.map(figure).into_iter().fold(0.0, f64::max)
        };
        let trades = 100.0 * (1.0 - worst(&|outcome| 1.0 - self.of_full_load(outcome)));
        let apart =
            worst(&|outcome| 1.0 - ratio(outcome.spread(0).0, outcome.spread(0).1).max(0.0));
        let p99 = worst(&|outcome| outcome.latency(P99) / MS as f64);
        let refused = [self.equal[0].refused(0), self.bursts.refused(0), self.greedy.refused(1)]
            .map(|part| 100.0 * part);
        for aim in [
            at_least("at 2 x and 10 x: percent of the trades at full load", trades, 90.0),
            at_most("at 2 x and 10 x: p99 of accepted orders", p99, wait_max_ms as f64, " ms"),
            at_most("at 2 x and 10 x: cancels lost", worst(&|it| it.cancels_lost as f64), 0.0, ""),
            at_most("at 2 x and 10 x: equal firms are apart by", 100.0 * apart, 10.0, "%"),
            at_most("at 0.5 x: orders refused", refused[0], 0.0, "%"),
            at_most("at 0.5 x in bursts: orders refused", refused[1], 0.0, "%"),
            at_most("beside one firm at 2 x: orders of the others refused", refused[2], 0.0, "%"),
            at_least(
                "all ignore at 2 x: percent of the trades at full load",
                100.0 * self.of_full_load(&self.ignoring),
                50.0,
            ),
        ] {
            println!("{aim}");
        }
    }
}

/// Runs the command. Err: a venue does not start, or a message gets no answer. An aim that is missed is no error.
pub fn run(args: &OverloadArgs) -> Result<()> {
    let program = match &args.program {
        Some(path) => path.canonicalize().map_err(|e| format!("{}: {e}", path.display()))?,
        None => program("rialto")?,
    };
    let place = Place::around(())?;
    println!(
        "{SESSIONS} sessions of {FIRMS} firms; wait_max_ms = {}; the venue has 1/{} of CPU {}. Rates are a second",
        args.wait_max_ms, args.slowdown, args.server_cpu
    );
    let mut curves = Vec::new();
    for voters in [1, 3] {
        if args.voters.as_ref().is_some_and(|chosen| *chosen != voters.to_string()) {
            continue;
        }
        place.clear()?;
        take_cpu(args.server_cpu, None)?;
        let shape = Shape {
            voters,
            sessions: SESSIONS,
            wait_max_ms: args.wait_max_ms,
            opening_seconds: 2,
            // The packer begins when the first segment is full. On the venue's only CPU it would slow down just the later rows.
            packs: false,
        };
        let mut nodes = Nodes::without_services(&place, program.clone(), shape)?;
        take_cpu(args.client_cpu, None)?;
        let curve =
            measure(args, &nodes, voters).inspect_err(|_| eprint!("{}", nodes.log_tail()))?;
        nodes.stop()?;
        curve.print(args.wait_max_ms);
        curves.push(curve);
    }
    if let Some(path) = &args.chart {
        write_file(path, &chart::draw(&curves, args.wait_max_ms))?;
    }
    let venue = |curve: &Curve| {
        let rows = Vec::from_iter(curve.records().into_iter().map(Value::from));
        json!({ "voters": curve.voters, "capacity": curve.capacity, "rows": rows })
    };
    let venues = Vec::from_iter(curves.iter().map(venue));
    args.json.write(
        json!({ "wait_max_ms": args.wait_max_ms, "slowdown": args.slowdown, "venues": venues }),
    )
}

fn measure(args: &OverloadArgs, nodes: &Nodes, voters: u64) -> Result<Curve> {
    nodes.await_open()?;
    let mut firms = Firms::log_in(&nodes.addresses().gateways)?;
    brake::during(args.server_cpu, args.slowdown, || {
        let ns = args.seconds * 1_000 * MS;
        let carries =
            |rate| Ok(1.0 - firms.typically_refused(Offer::equal(rate), ns / 2)? >= CARRIED);
        let capacity = capacity(carries)?;
        firms.await_calm()?;
        let burst_every_ns = args.wait_max_ms * MS / 2;
        let bursts = firms.offer(Offer { burst_every_ns, ..Offer::equal(0.5 * capacity) }, ns)?;
        let equal = LOADS.iter().map(|load| firms.offer(Offer::equal(load * capacity), ns));
        let equal = equal.collect::<Result<_>>()?;
        firms.ignore_allowances(1)?;
        let greedy =
            Offer { first_firm: 2.0 * capacity, others: 0.5 * capacity, burst_every_ns: 0 };
        let greedy = firms.offer(greedy, ns)?;
        firms.ignore_allowances(FIRMS)?;
        let ignoring = firms.offer(Offer::equal(2.0 * capacity), ns)?;
        Ok(Curve { voters, capacity, equal, bursts, greedy, ignoring })
    })
}

/// The highest rate that the venue `carries`, to a tenth. A rate gets a second try, because the host may have paused.
fn capacity(mut carries: impl FnMut(f64) -> Result<bool>) -> Result<f64> {
    let mut holds = |rate| Ok::<_, String>(carries(rate)? || carries(rate)?);
    if !holds(RATE_MIN)? {
        return Err(format!(
            "the venue does not carry {RATE_MIN} messages a second: try a lower --slowdown"
        ));
    }
    let mut rate = RATE_MIN;
    while holds(2.0 * rate)? {
        rate *= 2.0;
    }
    for root in [2.0, 4.0, 8.0] {
        let higher = rate * 2f64.powf(1.0 / root);
        if holds(higher)? {
            rate = higher;
        }
    }
    Ok(rate)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_capacity_is_found_to_a_tenth_although_every_other_try_fails() {
        for real in [600.0, 7_777.0, 64_000.0] {
            let mut tries = 0;
            let found = capacity(|rate| {
                tries += 1;
                Ok(rate <= real && tries % 2 == 0)
            });
            assert!((0.9 * real..=real).contains(&found.unwrap()), "{real}");
        }
        assert!(capacity(|_| Ok(false)).unwrap_err().contains("--slowdown"));
    }
}
