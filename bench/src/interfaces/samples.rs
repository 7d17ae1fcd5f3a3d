//! What the scenes have measured, and the table of it.

use super::GROWTH;
use crate::runner::Format::{Decimals, Time, Whole};
use crate::runner::{Record, ratio};
use std::collections::BTreeMap;

/// What one use of a feature takes.
#[derive(Clone, Copy, Default)]
pub struct Cost {
    pub ns: f64,
    /// Bytes at most, without mapped files; `None` = it is no process of its own, or too short.
    pub memory: Option<u64>,
}

impl From<f64> for Cost {
    fn from(ns: f64) -> Cost {
        Cost { ns, memory: None }
    }
}

struct Sample {
    input: String,
    cost: Cost,
    floor_ns: f64,
}

impl Sample {
    fn to_floor(&self) -> f64 {
        ratio(self.cost.ns, self.floor_ns)
    }
}

/// For each row, the small sample and the large one.
#[derive(Default)]
pub struct Samples {
    input: String,
    unit: &'static str,
    rows: BTreeMap<(&'static str, &'static str), Vec<Sample>>,
}

impl Samples {
    /// The next samples are of an input of this size.
    pub fn begin(&mut self, size: u64, unit: &'static str) {
        (self.input, self.unit) = (format!("{size} {unit}"), unit);
    }

    /// `name`: feature and interface.
    pub fn note(&mut self, name: &'static str, cost: impl Into<Cost>, floor_ns: f64) {
        let sample = Sample { input: self.input.clone(), cost: cost.into(), floor_ns };
        self.rows.entry((name, self.unit)).or_default().push(sample);
    }

    /// A record for each row, by the higher of its two ratios to the floor.
    pub fn worst_first(&self) -> Vec<Record> {
        let mut rows = Vec::from_iter(self.rows.iter().filter_map(|((name, _), samples)| {
            let [small, large] = samples.as_array()?;
            Some((small.to_floor().max(large.to_floor()), record(name, small, large)))
        }));
        rows.sort_by(|(one, _), (other, _)| other.total_cmp(one));
        rows.into_iter().map(|(_, record)| record).collect()
    }
}

fn record(name: &str, small: &Sample, large: &Sample) -> Record {
    let megabytes =
        |sample: &Sample| sample.cost.memory.map_or(f64::NAN, |bytes| bytes as f64 / 1e6);
    let time_growth = ratio(large.cost.ns, small.cost.ns);
    let memory_growth = ratio(megabytes(large), megabytes(small));
    let too_fast = [("time", time_growth), ("memory", memory_growth)].into_iter();
    let too_fast = too_fast.filter(|(_, growth)| *growth > GROWTH as f64);
    Record::new(name)
        .field("name", name)
        .field("input", large.input.as_str())
        .figure("ns", "time", Time, large.cost.ns)
        .figure("floor_ns", "floor", Time, large.floor_ns)
        .figure("to_floor", "x floor", Decimals(1), large.to_floor())
        .figure("small_to_floor", "small: x floor", Decimals(1), small.to_floor())
        .figure("time_growth", "time x small", Decimals(1), time_growth)
        .figure("megabytes", "MB", Whole, megabytes(large))
        .figure("memory_growth", "MB x small", Decimals(1), memory_growth)
        .notes([large.input.clone()])
        .notes(too_fast.map(|(what, _)| format!("ITS {} GROWS FASTER", what.to_uppercase())))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_worst_ratio_of_either_size_is_first_and_growth_beyond_the_input_is_named() {
        let mut samples = Samples::default();
        for (size, square, bytes) in [(10, 100.0, 1_000_000), (100, 10_000.0, 10_000_000)] {
            samples.begin(size, "rows");
            samples.note("fixed", 900.0, size as f64 / 10.0);
            samples.note("linear", Cost { ns: size as f64, memory: Some(bytes) }, size as f64);
            samples.note("square", square, size as f64);
        }
        let lines = Vec::from_iter(samples.worst_first().iter().map(Record::to_string));
        let said = |line: &String| (line[..5].to_string(), line.contains("GROWS FASTER"));
        let expected = [("fixed", false), ("squar", true), ("linea", false)];
        assert!(lines.iter().map(said).eq(expected.map(|(name, is)| (name.to_string(), is))));
    }
}
