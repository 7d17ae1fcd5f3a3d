//! A result as columns and rows, for CSV and for data frames.

use rialto_base::types::text::money_text;
use std::{fmt, io};

/// One value of a [`Table`].
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Cell {
    /// A name or a word.
    Text(String),
    /// Shares, a count, or nanoseconds.
    Number(i64),
    /// In 1/10,000 of the currency.
    Money(i128),
}

impl fmt::Display for Cell {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Cell::Text(text) => f.pad(text),
            Cell::Number(number) => number.fmt(f),
            Cell::Money(units) => {
                let size = money_text(u64::try_from(units.unsigned_abs()).unwrap_or(u64::MAX));
                f.pad(&format!("{}{size}", if *units < 0 { "-" } else { "" }))
            }
        }
    }
}

/// `Display` shows it with aligned columns.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Table {
    /// The names of the columns.
    pub columns: &'static [&'static str],
    /// Each has a cell for each column.
    pub rows: Vec<Vec<Cell>>,
}

impl Table {
    /// Writes it as CSV with a header.
    pub fn write_csv(&self, out: impl io::Write) -> io::Result<()> {
        let mut out = csv::Writer::from_writer(out);
        out.write_record(self.columns)?;
        for row in &self.rows {
            out.write_record(row.iter().map(Cell::to_string))?;
        }
        out.flush()
    }
}

impl fmt::Display for Table {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let header = Vec::from_iter(self.columns.iter().map(|name| Cell::Text(name.to_string())));
        let rows = || std::iter::once(&header).chain(&self.rows);
        let width = |at: usize| rows().map(|row| row[at].to_string().len()).max().unwrap_or(0);
        let widths = Vec::from_iter((0..header.len()).map(width));
        for row in rows() {
            let cells =
                row.iter().zip(&widths).enumerate().map(|(at, (cell, &width))| {
                    match self.rows.first().map(|first| &first[at]) {
                        Some(Cell::Text(_)) => format!("{cell:<width$}"),
                        _ => format!("{cell:>width$}"),
                    }
                });
            writeln!(f, "{}", Vec::from_iter(cells).join("  ").trim_end())?;
        }
        Ok(())
    }
}
