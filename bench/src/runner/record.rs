//! The figures of one row. Each is stated once, for text and for JSON.

use std::fmt;

use serde_json::{Map, Value};

use super::format::Format;
use super::stats::Quantile;

/// A line of a table, and an object of JSON. Displayed by itself, it is one line with a heading before each figure.
#[derive(Clone, Default)]
pub struct Record {
    pub(super) name: String,
    pub(super) cells: Vec<Cell>,
    pub(super) notes: Vec<String>,
    fields: Map<String, Value>,
}

/// One figure as text.
#[derive(Clone)]
pub(super) struct Cell {
    pub heading: String,
    pub text: String,
}

impl Record {
    /// A record without figures. Its name is only in the text.
    pub fn new(name: impl Into<String>) -> Record {
        Record { name: name.into(), ..Record::default() }
    }

    /// Adds a figure as the field `key` of the JSON, and under `heading` in the text.
    pub fn figure(
        self,
        key: &str,
        heading: &str,
        format: Format,
        value: impl Into<Value>,
    ) -> Record {
        let value = value.into();
        self.column(heading, format, value.clone()).field(key, value)
    }

    /// Adds a whole number to both. Its heading is the key, with spaces between the words.
    pub fn count(self, key: &str, value: impl Into<Value>) -> Record {
        self.figure(key, &key.replace('_', " "), Format::Whole, value)
    }

    /// Adds a figure for each quantile to both: `p50`, `p999`.
    pub fn quantiles<V: Into<Value>>(
        self,
        quantiles: &[Quantile],
        format: Format,
        value: impl Fn(Quantile) -> V,
    ) -> Record {
        quantiles
            .iter()
            .fold(self, |record, &q| record.figure(&q.key(), q.name(), format, value(q)))
    }

    /// Adds a field to the JSON only.
    pub fn field(mut self, key: &str, value: impl Into<Value>) -> Record {
        self.fields.insert(key.into(), value.into());
        self
    }

    /// Adds a figure to the text only.
    pub fn column(mut self, heading: &str, format: Format, value: impl Into<Value>) -> Record {
        self.cells.push(Cell { heading: heading.into(), text: format.text(&value.into()) });
        self
    }

    /// Adds remarks, which the text has after the figures.
    pub fn notes(mut self, notes: impl IntoIterator<Item = String>) -> Record {
        self.notes.extend(notes);
        self
    }
}

impl From<Record> for Value {
    fn from(record: Record) -> Value {
        record.fields.into()
    }
}

impl fmt::Display for Record {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let cells = self.cells.iter().map(|cell| format!("{} {}", cell.heading, cell.text));
        write!(f, "{}: {}", self.name, Vec::from_iter(cells).join(", "))?;
        self.notes.iter().try_for_each(|note| write!(f, "; {note}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn text_is_rounded_and_json_keeps_values_and_types() {
        let record = Record::new("echo")
            .quantiles(&[Quantile::P999], Format::Time, |_| 7_322)
            .figure("to_floor", "x floor", Format::Ratio, f64::NAN)
            .count("per_second", 9.75)
            .column("idle", Format::Percent, 0.25)
            .field("path", "udp")
            .notes(["late".to_string()]);
        assert_eq!(
            record.to_string(),
            "echo: p99.9 7.32 µs, x floor -, per second 10, idle 25.00%; late"
        );
        assert_eq!(
            Value::from(record),
            json!({ "p999": 7_322, "to_floor": null, "per_second": 9.75, "path": "udp" })
        );
    }
}
