//! A table as people save it -> rows of plain texts, and faults that name file, line and column.
//!
//! Numbers lose their thousands separators and get a decimal point. A column must show which sign is which. Must not know
//! what a column means.

use super::table::Fault;
use crate::csv_table::{FlowFileError, Table};
use rialto_base::types::parse_decimal;
use std::collections::BTreeMap;
use std::path::Path;

/// Further lines that a fault lists at most.
const LINES_LISTED: usize = 5;

/// The faults of tables. The same one in many rows is said once.
#[derive(Default)]
pub struct RowFaults(BTreeMap<[String; 3], (Option<String>, Vec<u64>)>);

impl RowFaults {
    /// Notes a fault at a file, a line and a column. Line 0 is the whole file, and an empty column the whole row.
    pub fn add(
        &mut self,
        (file, line, column): (&str, u64, &str),
        value: Option<String>,
        allowed: &str,
    ) {
        let same = [file, column, allowed].map(String::from);
        self.0.entry(same).or_insert((value, Vec::new())).1.push(line);
    }

    /// All faults, by file and first line.
    pub fn into_faults(self) -> Vec<Fault> {
        let mut all = Vec::from_iter(self.0);
        all.sort_by_key(|([file, ..], (_, lines))| (file.clone(), lines[0]));
        let fault =
            |([mut key, column, mut allowed], (value, lines)): ([String; 3], (_, Vec<u64>))| {
                key.extend((lines[0] > 0).then(|| format!(" line {}", lines[0])));
                key.extend((!column.is_empty()).then(|| format!(", column {column}")));
                if let more @ [_, ..] = &lines[1..] {
                    let mut listed =
                        Vec::from_iter(more.iter().take(LINES_LISTED).map(u64::to_string));
                    listed.extend(
                        (more.len() > LINES_LISTED)
                            .then(|| format!("and {} more", more.len() - LINES_LISTED)),
                    );
                    allowed += &format!(" (the same in line {})", listed.join(", "));
                }
                Fault { key, value, allowed }
            };
        all.into_iter().map(fault).collect()
    }
}

/// A whole table in memory.
#[derive(Default)]
pub struct Rows {
    /// As faults name it.
    pub file: String,
    /// In small letters, with `_` for a blank.
    pub columns: Vec<String>,
    /// Each row's line, and its cells.
    pub rows: Vec<(u64, Vec<String>)>,
    /// No row of the file was left out.
    pub is_whole: bool,
}

impl Rows {
    /// Reads the table whose header has the column `first`; `|` stands between its other names. Rows with a fault are left
    /// out, and a file that cannot be read has no columns. O(size of the file).
    pub fn read(path: &Path, first: &str, faults: &mut RowFaults) -> Rows {
        let mut all = Rows { file: path.display().to_string(), ..Rows::default() };
        let mut note = |error, hint: &str| match error {
            FlowFileError::Line { file, line, what } => {
                faults.add((&file, line, ""), None, &(what + hint));
                Some(line)
            }
            FlowFileError::Read { file, cause } => {
                faults.add((&file, 0, ""), None, &cause.to_string());
                None
            }
        };
        let hint = " and the other columns, with commas, semicolons or tabs between them";
        let Ok(mut table) = Table::<1>::open(path, first).map_err(|error| note(error, hint)) else {
            return all;
        };
        all.columns =
            table.header().iter().map(|name| name.trim().replace([' ', '-'], "_")).collect();
        all.is_whole = true;
        let mut faulty = None;
        loop {
            match table.next_row().map(|row| row.is_some()) {
                Ok(true) => all.rows.push(table.cells()),
                Ok(false) => break,
                Err(error) => {
                    all.is_whole = false;
                    // The reader does not get past a line that is too long.
                    let line = note(error, "");
                    if line.is_none() || std::mem::replace(&mut faulty, line) == line {
                        break;
                    }
                }
            }
        }
        // pandas gives its index no name, and spreadsheets save empty columns at the end.
        for (at, name) in all.columns.iter().enumerate().skip(1) {
            if name.is_empty() && all.rows.iter().any(|row| !row.1[at].is_empty()) {
                faults.add((&all.file, 0, &(at + 1).to_string()), None, "has values, but no name");
            } else if !name.is_empty() && all.columns[..at].contains(name) {
                faults.add((&all.file, 0, name), None, "is there twice");
            }
        }
        all
    }

    /// The cells of a row that have a value and a named column, with the column's name.
    pub fn named<'a>(&'a self, cells: &'a [String]) -> impl Iterator<Item = (&'a str, &'a str)> {
        let all = self.columns.iter().zip(cells).map(|(name, cell)| (name.as_str(), cell.as_str()));
        all.filter(|(name, cell)| !name.is_empty() && !cell.is_empty())
    }

    /// Makes plain numbers of the cells in a column, if the table has it. A cell with a fault becomes 0.
    pub fn make_numbers(&mut self, column: &str, faults: &mut RowFaults) {
        let Some(at) = self.columns.iter().position(|name| name == column) else { return };
        let readings =
            |cell: &str| ['.', ','].map(|sign| plain(cell, sign, column.ends_with("percent")));
        let readings = Vec::from_iter(self.rows.iter().map(|row| readings(&row.1[at])));
        let [points, commas] = [0, 1].map(|sign| {
            readings.iter().filter(|of| of[sign].is_some() && of[1 - sign].is_none()).count()
        });
        for ((line, cells), [by_point, by_comma]) in self.rows.iter_mut().zip(readings) {
            let number = match (by_point, by_comma) {
                _ if cells[at].is_empty() => continue,
                (None, None) => Err("must be a number such as 1234.50 or 1.234,50, without a sign or a currency"),
                (by_point, _) if points > commas => by_point.ok_or("does not have the decimal point of most rows"),
                (_, by_comma) if commas > 0 => by_comma.ok_or("does not have the decimal comma of most rows"),
                (by_point, by_comma) => by_point.filter(|one| Some(one) == by_comma.as_ref()).ok_or(
                    "can mean thousands or decimals, and no row of the column shows which. Save it without thousands \
                     separators, and not with three decimals",
                ),
            };
            cells[at] = number.unwrap_or_else(|allowed| {
                faults.add((&self.file, *line, column), Some(format!("{:?}", cells[at])), allowed);
                "0".into()
            });
        }
    }
}

/// `cell` without separators and with a point, if it is a number whose decimal sign is `sign`.
fn plain(cell: &str, sign: char, is_percent: bool) -> Option<String> {
    let cell = cell.strip_suffix('%').filter(|_| is_percent).map_or(cell, str::trim_end);
    let (whole, fraction) = cell.split_once(sign).unzip();
    let other = if sign == '.' { ',' } else { '.' };
    let groups =
        Vec::from_iter(whole.unwrap_or(cell).split([other, ' ', '\u{a0}', '\u{202f}', '\'', '’']));
    let is_grouped = groups[0].len() <= 3 && !groups[0].starts_with('0') && !groups[0].is_empty();
    let fits = groups.len() == 1 || is_grouped && groups[1..].iter().all(|group| group.len() == 3);
    let text = groups.concat() + &fraction.map_or(String::new(), |digits| format!(".{digits}"));
    // R writes 1e+05 only where that is exact. A spreadsheet's 1.23457E+11 has lost digits.
    let is_number =
        !text.contains('E') && (0..=18).any(|decimals| parse_decimal(&text, decimals).is_some());
    (fits && is_number).then_some(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_column_shows_its_decimal_sign_or_is_refused() {
        for (cells, expected) in [
            ("682,147.54|5,000|7|", "682147.54|5000|7|"),
            ("682.147,54|5.000|7", "682147.54|5000|7"),
            ("5.000|1.234.567", "5000|1234567"),
            ("10.125|0.125|1e+05", "10.125|0.125|1e+05"),
            ("1 234,5|1'000|2\u{a0}000", "1234.5|1000|2000"),
            ("5.000|7|6.000", "line 2, column cash = \"5.000\": can mean thousands"),
            ("5,000|7|6,000", "(the same in line 4)"),
            ("1.50|2,50|3.50", "line 3, column cash = \"2,50\": does not have the decimal point"),
            ("1.23457E+11", "must be a number"),
            (
                "-5|$5|12,34,567|5%",
                "must be a number such as 1234.50 or 1.234,50, without a sign or a currency (the same in line 3, 4, 5)",
            ),
        ] {
            let rows = (2..).zip(cells.split('|').map(|cell| vec![cell.to_string()])).collect();
            let mut rows =
                Rows { file: "a.csv".into(), columns: vec!["cash".into()], rows, is_whole: true };
            let mut faults = RowFaults::default();
            rows.make_numbers("cash", &mut faults);
            match &faults.into_faults()[..] {
                [] => assert_eq!(
                    Vec::from_iter(rows.rows.iter().map(|row| &*row.1[0])).join("|"),
                    expected
                ),
                [fault] => assert!(fault.to_string().contains(expected), "{cells}: {fault}"),
                faults => panic!("{cells}: {faults:?}"),
            }
        }
    }
}
