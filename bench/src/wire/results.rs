//! What came about: distributions by row and part, ratios by round, stages of the venue.
//!
//! Consumes the runs of every round; produces medians and records. Must not know how a run is made.

use rialto_control::status::{Percentiles, Status};
use serde_json::Value;

use super::client::{Outcome, REACHED};
use super::rows::{Part, Row, Run};
use crate::runner::Format::{Ratio, Time};
use crate::runner::Quantile::{self, Max, P50, P90, P99, P999};
use crate::runner::{Record, Series, rounded};

/// Stages of the venue in the order of an order, as `status.json` names them. Gateway and sequencer are
/// one: checks, decoding, number and append write the log's record together.
pub const STAGES: [&str; 6] =
    ["nic_receive", "gateway_sequencer", "engine", "publisher", "gateway_egress", "nic_transmit"];
/// From the first of them to the end of the last, of one cycle.
pub const RESIDENCE: &str = "residence";
/// Of the same cycles, the part before the kick.
pub const BEFORE_KICK: &str = "residence_before_last";

/// In place of the stages, for a venue that has none.
pub const NO_STAGES: &str = "this venue does not measure its stages: status.json has no stages_ns";
/// The quantiles at which rows are compared.
const COMPARED: [Quantile; 2] = [P50, P99];

/// One row in one part, over all rounds.
pub struct Cell {
    /// All rounds together.
    pub all: Outcome,
    /// The [`COMPARED`] quantiles, ns. The histograms of all rounds would take too much memory.
    rounds: Series<[f64; 2]>,
}

/// Everything that was measured.
pub struct Results {
    /// Parts in their order.
    pub parts: Vec<Part>,
    /// By row and part.
    cells: Vec<Vec<Option<Cell>>>,
    /// By row: the way that the server's datagrams took.
    pub paths: Vec<String>,
    /// By row and round: what the venue said behind the part with one order in flight.
    statuses: Vec<Series<Status>>,
}

impl Results {
    /// Nothing yet.
    pub fn new(parts: &[Part]) -> Results {
        let row = || parts.iter().map(|_| None).collect();
        Results {
            parts: parts.to_vec(),
            cells: Row::ALL.iter().map(|_| row()).collect(),
            paths: vec![String::new(); Row::ALL.len()],
            statuses: Row::ALL.iter().map(|_| Series::default()).collect(),
        }
    }

    /// Takes one run in; rounds must come in their order.
    pub fn take(&mut self, run: Run) {
        self.paths[run.row.index()] = run.path;
        if let Some([first, _]) = run.status {
            self.statuses[run.row.index()].push(first);
        }
        for (cell, outcome) in self.cells[run.row.index()].iter_mut().zip(run.outcomes) {
            let cell =
                cell.get_or_insert_with(|| Cell { all: Outcome::new(), rounds: Series::default() });
            cell.rounds.push(COMPARED.map(|quantile| outcome.ns(quantile)));
            cell.all.add(&outcome);
        }
    }

    /// The rows that were measured.
    pub fn rows(&self) -> impl Iterator<Item = Row> {
        Row::ALL.into_iter().filter(|row| self.cell(*row, 0).is_some())
    }

    /// One row in one part.
    pub fn cell(&self, row: Row, part: usize) -> Option<&Cell> {
        self.cells[row.index()][part].as_ref()
    }

    /// Median over the rounds of the quotient of both rows' p50 or p99 in the same round.
    pub fn ratio(&self, row: Row, to: Row, part: usize, quantile: Quantile) -> f64 {
        let (Some(above), Some(below)) = (self.cell(row, part), self.cell(to, part)) else {
            return f64::NAN;
        };
        let at = COMPARED.iter().position(|kept| *kept == quantile).expect("p50 or p99");
        above.rounds.ratio_to(&below.rounds, |ns| ns[at])
    }

    /// Median over the rounds of a stage's figure with one order in flight, ns; `None` when the venue
    /// says nothing of it.
    pub fn stage(&self, stage: &str, figure: impl Fn(&Percentiles) -> u64) -> Option<f64> {
        self.told(|status| status.stages_ns.get(stage).map(&figure))
    }

    /// The p50 of a stage in row g, ns, and row f's as a multiple of it in the same round; medians over the rounds.
    /// `None` when one of the two says nothing of it.
    pub fn stage_against(&self, stage: &str) -> Option<(f64, f64)> {
        let p50 = |status: &Status| status.stages_ns.get(stage).map_or(f64::NAN, |t| t.p50 as f64);
        let [own, other] = [Row::VenueXdp, Row::Against].map(|row| &self.statuses[row.index()]);
        let ratio = own.ratio_to(other, p50);
        (!ratio.is_nan()).then(|| (other.median(p50), ratio))
    }

    fn told(&self, figure: impl Fn(&Status) -> Option<u64>) -> Option<f64> {
        let statuses = &self.statuses[Row::VenueXdp.index()];
        let median = statuses.median(|status| figure(status).map_or(f64::NAN, |ns| ns as f64));
        (!median.is_nan()).then_some(median)
    }

    /// Whether every order of a row's part was answered as it had to be.
    pub fn is_whole(&self, row: Row, part: usize) -> bool {
        self.cell(row, part).is_some_and(|c| c.all.unanswered == 0 && c.all.rejected == 0)
    }

    /// Whether the rate of a part was held.
    pub fn is_reached(&self, row: Row, part: usize) -> bool {
        let rate = self.parts[part].rate as f64;
        self.cell(row, part).is_some_and(|c| c.all.rate() >= REACHED * rate)
    }

    /// A record for each row in the part with this index.
    pub fn records(&self, index: usize) -> Vec<Record> {
        let part = self.parts[index];
        let record = |row: Row| {
            let cell = self.cell(row, index)?;
            let name = format!("{} {}", row.letter(), row.title());
            let is_reached = self.is_reached(row, index);
            let against = (row == Row::Against).then(|| self.compare(Row::VenueXdp, row, index));
            let record = cell
                .all
                .details(&name, &[P50, P90, P99, P999, Max])
                .column("p50 x c", Ratio, self.ratio(row, Row::Floor, index, P50))
                .column("p99 x c", Ratio, self.ratio(row, Row::Floor, index, P99))
                .notes(against.map(|ratios| ratios.to_string()))
                .notes((!is_reached).then(|| "rate not reached".into()))
                .field("name", format!("{name}, {}", part.name()))
                .field("row", row.letter().to_string())
                .field("part", part.name())
                .field("rate", part.rate)
                .field("packed", part.packed)
                .field("path", self.paths[row.index()].as_str())
                .field("rounds", cell.rounds.len())
                .field("reached", is_reached);
            Some(record)
        };
        Row::ALL.into_iter().filter_map(record).collect()
    }

    fn compare(&self, row: Row, to: Row, part: usize) -> Record {
        Record::new(format!("{} / {}", row.letter(), to.letter()))
            .quantiles(&COMPARED, Ratio, |q| rounded(self.ratio(row, to, part, q), 3))
            .field("row", row.letter().to_string())
            .field("to", to.letter().to_string())
            .field("part", self.parts[part].name())
    }

    /// `"ratios"` of the JSON: each row to the floor, d to f, and f to g.
    pub fn ratios_json(&self) -> Value {
        let mut ratios = Vec::new();
        for part in 0..self.parts.len() {
            let to_floor = Row::ALL.iter().map(|row| (*row, Row::Floor));
            let further = [(Row::VenueKernel, Row::VenueXdp), (Row::VenueXdp, Row::Against)];
            for (row, to) in to_floor.chain(further) {
                if row != to && self.cell(row, part).and(self.cell(to, part)).is_some() {
                    ratios.push(self.compare(row, to, part));
                }
            }
        }
        ratios.into()
    }

    /// Each stage that the venue measures, by name: medians over the rounds, row f, one order in flight.
    pub fn stages(&self) -> Vec<(&'static str, Record)> {
        let record = |stage: &'static str| {
            let of = |figure: fn(&Percentiles) -> u64| self.stage(stage, figure).map(f64::round);
            let mut record = Record::new(stage)
                .figure("p50", "p50", Time, of(|t| t.p50)?)
                .field("p90", of(|t| t.p90))
                .figure("p99", "p99", Time, of(|t| t.p99))
                .figure("p999", "p99.9", Time, of(|t| t.p999))
                .figure("max", "max", Time, of(|t| t.max))
                .field("samples", of(|t| t.samples));
            if let Some((p50, ratio)) = self.stage_against(stage) {
                record = record.figure("against_p50", "g p50", Time, p50.round());
                record = record.figure("p50_to_against", "f / g", Ratio, ratio);
            }
            Some((stage, record))
        };
        STAGES.into_iter().chain([BEFORE_KICK, RESIDENCE]).filter_map(record).collect()
    }

    /// As a stage, for what the venue calls inside.
    pub fn inside(&self) -> Record {
        Record::new("arrival to report written, no kick")
            .figure("p50", "p50", Time, self.told(|status| Some(status.inside_ns.p50)))
            .figure("p99", "p99", Time, self.told(|status| Some(status.inside_ns.p99)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn run(row: Row, latencies: &[u64]) -> Run {
        let mut outcome = Outcome::new();
        for ns in latencies {
            outcome.latency.record(*ns).unwrap();
            outcome.sent += 1;
        }
        outcome.elapsed_ns = 1_000_000_000;
        Run {
            wire: None,
            row,
            outcomes: vec![outcome],
            path: "udp".into(),
            status: None,
            windows: Vec::new(),
            threads: Vec::new(),
            stolen_ms: 0,
        }
    }

    #[test]
    fn a_ratio_is_the_median_of_quotients_within_rounds() {
        let mut results = Results::new(&[Part { rate: 0, packed: 1, ms: 1 }]);
        // The whole host is three times slower in one round: no ratio moves.
        for (floor, venue) in [(100, 120), (300, 360), (100, 500)] {
            results.take(run(Row::Floor, &[floor]));
            results.take(run(Row::VenueXdp, &[venue]));
        }
        let ratio = results.ratio(Row::VenueXdp, Row::Floor, 0, Quantile::P50);
        assert!((ratio - 1.2).abs() < 0.01, "{ratio}");
        assert!(results.ratio(Row::VenueKernel, Row::VenueXdp, 0, Quantile::P50).is_nan());
    }

    #[test]
    fn a_rate_that_is_not_held_and_orders_without_answer_are_told() {
        let mut results = Results::new(&[Part { rate: 4, packed: 1, ms: 1_000 }]);
        let mut lossy = run(Row::Floor, &[1, 2, 3, 4]);
        lossy.outcomes[0].unanswered = 1;
        results.take(lossy);
        assert!(!results.is_whole(Row::Floor, 0) && !results.is_reached(Row::Floor, 0));
        results.take(run(Row::VenueXdp, &[1, 2, 3, 4]));
        assert!(results.is_whole(Row::VenueXdp, 0) && results.is_reached(Row::VenueXdp, 0));
    }
}
