//! The rows of one venue in `overload`, as a table, as JSON, and against the aims.

use super::LOADS;
use super::outcome::Outcome;
use crate::runner::Format::{Decimals, Percent, Time};
use crate::runner::Quantile::{Max, P50, P99};
use crate::runner::aim::{at_least, at_most};
use crate::runner::{Record, ratio, table};
use rialto_base::types::units::MS;
use serde_json::{Value, json};

/// One venue under all loads.
pub(super) struct Curve {
    pub(super) voters: u64,
    /// The way that its datagrams take.
    pub(super) path: String,
    /// It has one in so many parts of its CPU.
    pub(super) slowdown: u64,
    /// Messages a second.
    pub(super) capacity: f64,
    /// For each of [`LOADS`].
    pub(super) equal: Vec<Outcome>,
    /// Half the capacity, in bursts that take a quarter of `wait_max_ms` to drain.
    pub(super) bursts: Outcome,
    /// Half the capacity, and the venue stands still once for half of `wait_max_ms`.
    pub(super) pause: Outcome,
    /// The first firm ignores its allowance and offers twice the capacity. All others together offer half of it.
    pub(super) greedy: Outcome,
    /// Twice the capacity from equal firms that all ignore their allowances.
    pub(super) ignoring: Outcome,
    /// Of the same venue with slow lines. The first firm trades against icebergs, and keeps to its allowance.
    pub(super) slow_feed: Outcome,
}

struct Row<'a> {
    name: String,
    outcome: &'a Outcome,
    /// One of [`LOADS`].
    load: Option<f64>,
    /// The firms from this one on offer the same.
    first_equal: usize,
    /// Its trades can be compared with those at full load.
    is_comparable: bool,
}

impl<'a> Row<'a> {
    fn new(name: &str, outcome: &'a Outcome) -> Row<'a> {
        Row { name: name.into(), outcome, load: None, first_equal: 0, is_comparable: true }
    }
}

impl Curve {
    pub(super) fn name(&self) -> String {
        format!("{}, {}", if self.voters == 1 { "one machine" } else { "three voters" }, self.path)
    }

    /// The trades of a row, as a part of those at full load.
    pub(super) fn of_full_load(&self, outcome: &Outcome) -> f64 {
        ratio(outcome.trades_per_second(), self.equal[1].trades_per_second())
    }

    fn rows(&self) -> impl Iterator<Item = Row<'_>> {
        let equal = LOADS.into_iter().zip(&self.equal).map(|(load, outcome)| Row {
            load: Some(load),
            ..Row::new(&format!("{load} x"), outcome)
        });
        equal.chain([
            Row::new("0.5 x in bursts", &self.bursts),
            Row::new("0.5 x with a pause", &self.pause),
            Row { first_equal: 1, ..Row::new("one firm 2 x", &self.greedy) },
            Row::new("all ignore, 2 x", &self.ignoring),
            Row { first_equal: 1, is_comparable: false, ..Row::new("slow feed", &self.slow_feed) },
        ])
    }

    fn records(&self) -> Vec<Record> {
        self.rows().map(|row| self.record(row)).collect()
    }

    /// The rows in which cancels were lost, in words.
    pub(super) fn losses(&self) -> impl Iterator<Item = String> {
        let words = |row: Row| {
            format!("{} in \"{}\" of {}", row.outcome.cancels.lost, row.name, self.name())
        };
        self.rows().filter(|row| row.outcome.cancels.lost > 0).map(words)
    }

    pub(super) fn json(&self) -> Value {
        let rows = Vec::from_iter(self.records().into_iter().map(Value::from));
        let Curve { voters, path, slowdown, capacity, .. } = self;
        json!({ "voters": voters, "path": path, "slowdown": slowdown, "capacity": capacity, "rows": rows })
    }

    fn record(&self, row: Row) -> Record {
        let Row { name, outcome, load, first_equal, is_comparable } = row;
        let of_full_load = if is_comparable { self.of_full_load(outcome) } else { f64::NAN };
        let (least, most) = outcome.spread(first_equal);
        let shares =
            outcome.firms.iter().map(|firm| ratio(firm.trades as f64, outcome.trades() as f64));
        Record::new(&name)
            .field("row", name)
            .field("load", load)
            .count("offered", outcome.offered_per_second())
            .count("trades", outcome.trades_per_second())
            .figure("of_full_load", "of full load", Percent, of_full_load)
            .quantiles(&[P50, P99], Time, |quantile| outcome.latency(quantile))
            .figure("refused", "refused", Percent, outcome.refused(first_equal))
            .figure("cancel_p99", "cancel p99", Time, outcome.cancels.time(P99))
            .figure("cancel_max", "cancel max", Time, outcome.cancels.time(Max))
            .count("cancels_lost", outcome.cancels.lost)
            .figure("least_firm", "least firm", Decimals(2), least)
            .figure("most_firm", "most firm", Decimals(2), most)
            .field("firm_shares", Vec::from_iter(shares))
    }

    pub(super) fn print(&self, wait_max_ms: u64) {
        let (name, Curve { slowdown, capacity, .. }) = (self.name(), self);
        println!(
            "{name}: with 1/{slowdown} of the CPU, the capacity is {capacity:.0} messages a second"
        );
        print!("{}", table("load", &self.records()));
        let overloaded = [&self.equal[2], &self.equal[4]];
        let worst = |figure: &dyn Fn(&Outcome) -> f64| {
            overloaded.map(figure).into_iter().fold(0.0, f64::max)
        };
        let trades = 100.0 * (1.0 - worst(&|outcome| 1.0 - self.of_full_load(outcome)));
        let apart =
            worst(&|outcome| 1.0 - ratio(outcome.spread(0).0, outcome.spread(0).1).max(0.0));
        let p99 = worst(&|outcome| outcome.latency(P99) / MS as f64);
        let refused = |what, outcome: &Outcome, first| {
            at_most(what, 100.0 * outcome.refused(first), 0.0, "%")
        };
        for aim in [
            at_least("at 2 x and 10 x: percent of the trades at full load", trades, 90.0),
            at_most("at 2 x and 10 x: p99 of accepted orders", p99, wait_max_ms as f64, " ms"),
            at_most("at 2 x and 10 x: equal firms are apart by", 100.0 * apart, 10.0, "%"),
            refused("at 0.5 x: orders refused", &self.equal[0], 0),
            refused("at 0.5 x in bursts: orders refused", &self.bursts, 0),
            refused("beside one firm at 2 x: orders of the others refused", &self.greedy, 1),
            refused("on a slow feed: orders of the others refused", &self.slow_feed, 1),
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
