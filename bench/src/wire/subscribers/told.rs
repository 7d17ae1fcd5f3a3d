//! What `subscribers` prints, and its JSON.

use serde_json::{Value, json};

use super::crowd::Heard;
use super::repair::Repaired;
use super::{Figures, Measured, SubscribersArgs};
use crate::runner::Format::{Ratio, Time};
use crate::runner::Quantile::{self, P50, P99, P999};
use crate::runner::{Record, Series, median, ratio, table};

const QUANTILES: [Quantile; 3] = [P50, P99, P999];

/// The orders of half a round.
pub fn orders(name: &str, figures: Figures) -> Record {
    Figures::record(name, &Series::from_iter([figures]))
}

/// How many repairs were complete and right, and how long the complete ones took.
pub fn repairs(all: &[Repaired]) -> Record {
    let times = || all.iter().filter_map(|one| one.after_ns);
    Record::new(format!("{} repairs", all.len()))
        .count("complete", all.iter().filter(|one| one.after_ns.is_some() && one.is_right).count())
        .column("median after", Time, median(times().map(|ns| ns as f64)))
        .column("last after", Time, times().max())
}

/// The subscribers that only listen.
pub fn others(heard: &Heard) -> Record {
    Record::new("others")
        .count("subscribers", heard.subscribers)
        .count("messages", heard.messages)
        .count("missed", heard.missed)
        .count("missed_max", heard.missed_max)
        .count("disordered", heard.disordered)
        .count("malformed", heard.malformed)
}

/// Prints the medians over the rounds, and returns all figures. The client ran on `cpu`.
pub fn report(args: &SubscribersArgs, cpu: usize, measured: &Measured) -> Record {
    let Measured { without, with, crowds } = measured;
    let ns = |rounds: &Series<Figures>, quantile| rounds.median(|out| out.ns(quantile));
    let medians = [("without subscribers", without), ("with them", with)]
        .map(|(name, rounds)| Record::new(name).quantiles(&QUANTILES, Time, |q| ns(rounds, q)));
    // The ratio of the medians, not the median of the rounds' ratios.
    let ratios =
        Record::new("ratio").quantiles(&QUANTILES, Ratio, |q| ratio(ns(with, q), ns(without, q)));
    print!("\n{}", table("medians", medians.iter().chain([&ratios])));
    let all = crowds.iter().flat_map(|crowd| &crowd.repaired);
    println!("{}", repairs(&Vec::from_iter(all.copied())));

    let repaired = |one: &Repaired| {
        json!({
            "after_ns": one.after_ns,
            "right": one.is_right,
            "messages": one.messages,
            "requests": one.requests[0],
            "timeouts": one.requests[1],
        })
    };
    let rounds = crowds.iter().enumerate().map(|(round, crowd)| {
        Record::default()
            .field("without", orders("without", without[round]))
            .field("with", orders("with", with[round]))
            .field("repaired", Value::from_iter(crowd.repaired.iter().map(repaired)))
            .field("others", others(&crowd.heard))
    });
    Record::default()
        .field("rate", args.rate)
        .field("subscribers", args.subscribers)
        .field("repairing", args.repairing)
        .field("messages", args.messages)
        .field("rounds", Value::from_iter(rounds))
        .field("ratios", ratios)
        .field("conditions", crate::host::conditions(Some(cpu), crowds.len()))
}
