//! A metric with its rows, made anew at each scrape: nothing is kept twice.

use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, NoLabelSet};
use prometheus_client::metrics::MetricType;
use serde::{Deserialize, Serialize};

/// Labels of a row.
type Labels = Vec<(String, String)>;

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
enum Kind {
    Gauge,
    Counter,
    Histogram,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Row {
    labels: Labels,
    /// Of a histogram: the sum.
    value: f64,
    buckets: Vec<(f64, u64)>,
}

/// One metric. Without rows it is absent, which says "not known"; 0 would be a value.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Family {
    name: String,
    help: String,
    kind: Kind,
    rows: Vec<Row>,
}

impl Family {
    /// A value that goes up and down.
    pub fn gauge(name: &'static str, help: &'static str) -> Family {
        Family { name: name.into(), help: help.into(), kind: Kind::Gauge, rows: Vec::new() }
    }

    /// A value that only grows, and begins anew with its process. Its name ends in `_total` when it is written; here it
    /// must not.
    pub fn counter(name: &'static str, help: &'static str) -> Family {
        Family { kind: Kind::Counter, ..Family::gauge(name, help) }
    }

    /// A histogram of one row: the sum of its samples, and buckets as upper bound and samples above the bound before. The
    /// last bound is `f64::MAX`, because JSON has no infinity.
    pub fn histogram(
        name: &'static str,
        help: &'static str,
        labels: &[(&'static str, &str)],
        (value, buckets): (f64, Vec<(f64, u64)>),
    ) -> Family {
        let rows = vec![Row { labels: owned(labels), value, buckets }];
        Family { kind: Kind::Histogram, rows, ..Family::gauge(name, help) }
    }

    /// With one value, if it is known.
    pub fn value(mut self, value: Option<f64>) -> Family {
        self.put(&[], value);
        self
    }

    /// Adds a row, if its value is known.
    pub fn put(&mut self, labels: &[(&'static str, &str)], value: Option<f64>) {
        self.rows.extend(value.map(|value| Row {
            labels: owned(labels),
            value,
            buckets: Vec::new(),
        }));
    }

    /// Adds its rows to the metric of the same name in `all`, or becomes that metric.
    pub fn merge_into(self, all: &mut Vec<Family>) {
        match all.iter_mut().find(|family| family.name == self.name) {
            Some(family) => family.rows.extend(self.rows),
            None => all.push(self),
        }
    }
}

fn owned(labels: &[(&'static str, &str)]) -> Labels {
    labels.iter().map(|(name, value)| (name.to_string(), value.to_string())).collect()
}

/// Writes metrics into an answer.
#[derive(Debug)]
pub struct Families(pub Vec<Family>);

impl Collector for Families {
    fn encode(&self, mut encoder: DescriptorEncoder) -> std::fmt::Result {
        for family in self.0.iter().filter(|family| !family.rows.is_empty()) {
            let kind = match family.kind {
                Kind::Gauge => MetricType::Gauge,
                Kind::Counter => MetricType::Counter,
                Kind::Histogram => MetricType::Histogram,
            };
            let mut metric = encoder.encode_descriptor(&family.name, &family.help, None, kind)?;
            for Row { labels, value, buckets } in &family.rows {
                let mut row = metric.encode_family(labels)?;
                match family.kind {
                    Kind::Gauge => row.encode_gauge(value)?,
                    Kind::Counter => row.encode_counter::<NoLabelSet, _, f64>(value, None)?,
                    Kind::Histogram => {
                        let mut buckets = buckets.clone();
                        if let Some((bound, _)) = buckets.last_mut() {
                            *bound = f64::INFINITY;
                        }
                        let count = buckets.iter().map(|(_, count)| count).sum();
                        row.encode_histogram::<NoLabelSet>(*value, count, &buckets, None)?;
                    }
                }
            }
        }
        Ok(())
    }
}
