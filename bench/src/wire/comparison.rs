//! Several rows under the same loads, in interleaved rounds: their times, their highest rates, and the ratios to the floors.
//!
//! Consumes rows and loads; produces tables and JSON. Must not know what a row's server is.

use rialto_control::status::Status;

use super::outcome::Figures;
use super::trial::{Load, Row, Run, Testbed};
use crate::runner::Format::{Ratio, Time, Whole};
use crate::runner::Quantile::{P50, P99};
use crate::runner::search::{self, Search};
use crate::runner::{Record, Rounds, Series, ratio, table};

/// Orders a second at the peak of a day with a billion orders. A search begins here.
pub const PEAK_RATE: u64 = 215_000;
/// What a venue with `observe.stages` times, in the order of an order. The last two are sums: until the kick, and with it.
const STAGES: [&str; 8] = [
    "nic_receive",
    "gateway_sequencer",
    "engine",
    "publisher",
    "gateway_egress",
    "nic_transmit",
    "residence_before_last",
    "residence",
];

/// What is measured.
pub struct Comparison {
    pub testbed: Testbed,
    pub rows: Vec<Row>,
    /// In this order, on one server.
    pub loads: Vec<Load>,
    pub rounds: usize,
    /// Afterwards it finds each row's highest rate.
    pub search: Option<RateSearch>,
}

/// Each try of a search has a new server.
#[derive(Clone, Copy)]
pub struct RateSearch {
    /// Orders in a datagram.
    pub packed: usize,
    /// The length of a try.
    pub ms: u64,
}

/// What a comparison has found.
pub struct Compared {
    /// All figures.
    pub record: Record,
    /// The orders that were lost where nothing excuses it, in words.
    pub losses: Vec<String>,
}

impl Comparison {
    /// Measures, and prints the figures. Err: a server does not start or answer.
    pub fn run(&self) -> Result<Compared, String> {
        let rows = if self.loads.is_empty() { &[] } else { &self.rows[..] };
        let runs =
            Rounds::new(self.rounds).run(rows, |row, _| self.testbed.run(row, &self.loads))?;
        println!("\nover {}; medians of the rounds, and of their ratios", self.testbed.network);
        let mut times = Vec::new();
        for (index, load) in self.loads.iter().enumerate() {
            let records = self.times(&runs, index);
            print!("\n{}", table(&load.to_string(), &records));
            times.extend(records);
        }
        let stages = Vec::from_iter(self.rows.iter().zip(&runs).flat_map(stages));
        if !stages.is_empty() {
            print!("\n{}", table("p50 inside, one order in flight", &stages));
        }
        let highest = self.search.map(|search| self.highest_rates(search)).transpose()?;
        let record = Record::default()
            .field("network", self.testbed.network.to_string())
            .field("times", times)
            .field("stages", stages)
            .field("highest_rates", highest);
        Ok(Compared { record, losses: self.losses(&runs) })
    }

    /// The floors that `row` is compared with, and their indexes.
    fn floors_of(&self, row: &Row) -> impl Iterator<Item = (usize, &Row)> {
        self.rows.iter().enumerate().filter(|(_, floor)| floor.is_floor && !row.is_floor)
    }

    /// A record for each row under the load with this index.
    fn times(&self, runs: &[Series<Run>], load: usize) -> Vec<Record> {
        let of_load = |rounds: &Series<Run>| rounds.iter().map(|run| run.figures[load]).collect();
        let all: Vec<Series<Figures>> = runs.iter().map(of_load).collect();
        let record = |(index, row): (usize, &Row)| {
            let (own, mut ratios) = (&all[index], Vec::new());
            let mut record = Figures::record(&row.name, own);
            for (at, floor) in self.floors_of(row) {
                let [p50, p99] =
                    [P50, P99].map(|q| own.ratio_to(&all[at], |figures| figures.ns(q)));
                record = record.column(&format!("p50 x {}", floor.name), Ratio, p50);
                record = record.column(&format!("p99 x {}", floor.name), Ratio, p99);
                let added = own.added_to(&all[at], |figures| figures.ns(P50));
                ratios.push(
                    Record::default()
                        .field("to", floor.name.as_str())
                        .field("p50", p50)
                        .field("p99", p99)
                        .field("added_p50", added),
                );
            }
            record
                .field("load", self.loads[load].to_string())
                .field("path", runs[index][0].path.as_str())
                .field("ratios", ratios)
        };
        self.rows.iter().enumerate().map(record).collect()
    }

    /// Searches, and prints a table.
    fn highest_rates(&self, RateSearch { packed, ms }: RateSearch) -> Result<Vec<Record>, String> {
        let searches = vec![Search::from_guess(PEAK_RATE); self.rows.len()];
        let found = search::highest(searches, |index, rate| {
            let (row, load) = (&self.rows[index], Load::Schedule { rate, packed, ms });
            let figures = self.testbed.run(row, &[load])?.figures[0];
            let tried = figures.tried(rate);
            let name = format!("{}, {load}, {}", row.name, tried.words());
            eprintln!("{}", Figures::record(&name, &Series::from_iter([figures])));
            Ok(tried)
        })?;
        let rate = |index: usize| found[index].rate().map_or(f64::NAN, |rate| rate as f64);
        let record = |(index, row): (usize, &Row)| {
            let is_limited = found[index].is_limited_by_generator();
            let mut record = Record::new(&row.name)
                .figure("rate", "orders/s", Whole, rate(index))
                .notes(is_limited.then(|| "the client is the limit".into()))
                .field("name", row.name.as_str())
                .field("packed", packed)
                .field("is_limited_by_client", is_limited);
            for (at, floor) in self.floors_of(row) {
                let (key, heading) = (format!("to {}", floor.name), format!("x {}", floor.name));
                record = record.figure(&key, &heading, Ratio, ratio(rate(index), rate(at)));
            }
            record
        };
        let records = Vec::from_iter(self.rows.iter().enumerate().map(record));
        let title = format!("highest rate for {} s, {packed} per datagram", ms as f64 / 1e3);
        print!("\n{}", table(&title, &records));
        Ok(records)
    }

    fn losses(&self, runs: &[Series<Run>]) -> Vec<String> {
        let mut losses = Vec::new();
        for (row, rounds) in self.rows.iter().zip(runs) {
            for (index, load) in self.loads.iter().enumerate() {
                let lost: u64 = rounds.iter().map(|run| run.figures[index].lost).sum();
                if lost > 0 && load.loses_nothing() {
                    losses.push(format!("{}, {load}: {lost} orders were not accepted", row.name));
                }
            }
        }
        losses
    }
}

/// The p50 of each stage of a row's venue; `None` if it times none.
fn stages((row, rounds): (&Row, &Series<Run>)) -> Option<Record> {
    let p50 = |status: &Status, stage: &str| Some(status.stages_ns.get(stage)?.p50 as f64);
    let median = |stage| {
        rounds.median(|run| run.status.as_ref().and_then(|it| p50(it, stage)).unwrap_or(f64::NAN))
    };
    let named = Record::new(&row.name).field("name", row.name.as_str());
    let record =
        STAGES.iter().fold(named, |all, stage| all.figure(stage, stage, Time, median(stage)));
    STAGES.iter().any(|stage| !median(stage).is_nan()).then_some(record)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::real::Rules;
    use crate::wire::client::Pacing;
    use crate::wire::outcome::Outcome;
    use crate::wire::trial::{ClientPort, Server};
    use rialto_load::launch::Network;
    use rialto_net::xdp::PathWish;
    use serde_json::Value;

    fn comparison(loads: &[Load]) -> Comparison {
        let row = |name: &str, is_floor| Row {
            name: name.into(),
            server: Server::SocketEcho,
            port: ClientPort::Socket,
            pacing: Pacing::Yields,
            is_floor,
        };
        let network = Network::Loopback.into();
        Comparison {
            testbed: Testbed {
                network,
                cpus: None,
                path: PathWish::Udp,
                sessions: 2,
                rules: Rules::Plain,
            },
            rows: vec![row("floor", true), row("other", false)],
            loads: loads.to_vec(),
            rounds: 2,
            search: None,
        }
    }

    fn run(latency_ns: u64, unanswered: u64) -> Run {
        let mut outcome = Outcome { sent: 1, unanswered, ..Outcome::new() };
        outcome.latency.record(latency_ns).unwrap();
        Run { figures: vec![outcome.figures()], path: "udp".into(), status: None }
    }

    #[test]
    fn a_ratio_is_the_median_of_quotients_within_rounds() {
        // The whole host is three times slower in the second round: its ratio does not move.
        let runs = [[100, 300, 100], [120, 360, 500]]
            .map(|row| row.map(|ns| run(ns, 0)).into_iter().collect());
        let records = comparison(&[Load::OneInFlight { ms: 1 }]).times(&runs, 0);
        let ratios =
            Vec::from_iter(records.into_iter().map(|it| Value::from(it)["ratios"].clone()));
        assert_eq!(ratios[0], Value::Array(Vec::new()));
        assert_eq!(ratios[1][0]["p50"].as_f64(), Some(1.2));
    }

    #[test]
    fn only_a_rate_above_the_average_excuses_a_loss() {
        let runs = [0, 1].map(|unanswered| Series::from_iter([run(100, unanswered)]));
        let losses = |rate| comparison(&[Load::Schedule { rate, packed: 1, ms: 1 }]).losses(&runs);
        assert_eq!(losses(43_000), ["other, 43000 orders/s: 1 orders were not accepted"]);
        assert!(losses(43_001).is_empty());
    }

    #[test]
    fn an_echo_on_loopback_answers_each_order_of_each_round() {
        let loads =
            [Load::OneInFlight { ms: 1 }, Load::Schedule { rate: 1_000, packed: 5, ms: 20 }];
        let Compared { record, losses } = comparison(&loads).run().unwrap();
        assert!(losses.is_empty(), "{losses:?}");
        assert_eq!(Value::from(record)["times"][3]["orders"], 40);
    }
}
