//! `[tables]`: the lists of a configuration in CSV files.
//!
//! Each row becomes one more `[[symbol]]`, `[[firm]]` or `[[account]]`, and holdings become `positions`. So the readers of
//! those tables check them, and this module only moves their faults back to file, line and column.

use super::rows::{RowFaults, Rows};
use super::table::{Fault, Section, directory, name};
use super::value::{Table, Value};
use rialto_base::types::parse_decimal;
use rialto_exchange::act::Limit;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

/// One kind of table.
pub struct List {
    /// Its key in `[tables]`.
    pub key: &'static str,
    /// The column by which its header is found. It is also the name of the list that its rows join.
    pub first: &'static str,
    required: &'static [&'static str],
    texts: &'static [&'static str],
    numbers: &'static [&'static str],
    has_limits: bool,
}

/// All kinds. The holdings come last, as they name rows of the others.
pub const LISTS: [List; 4] = [
    List {
        key: "symbols",
        first: "symbol",
        required: &[],
        texts: &["name"],
        numbers: &[
            "reference",
            "band_percent",
            "tick",
            "lot",
            "price_min",
            "price_max",
            "protection",
            "pause_percent",
        ],
        has_limits: false,
    },
    List {
        key: "firms",
        first: "firm",
        required: &[],
        texts: &["restricted", "self_match"],
        numbers: &[],
        has_limits: true,
    },
    List {
        key: "accounts",
        first: "account",
        required: &["firm", "cash"],
        texts: &["firm", "letters", "restricted", "verified"],
        numbers: &["cash", "shares"],
        has_limits: true,
    },
    List {
        key: "holdings",
        first: "account",
        required: &["symbol", "shares"],
        texts: &["symbol"],
        numbers: &["shares"],
        has_limits: false,
    },
];

impl List {
    fn numbers(&self) -> impl Iterator<Item = &'static str> {
        let limits = Limit::OF_MEMBERS.map(Limit::text).into_iter().filter(|_| self.has_limits);
        self.numbers.iter().copied().chain(limits)
    }

    fn columns(&self) -> Vec<&'static str> {
        [self.first].into_iter().chain(self.texts.iter().copied()).chain(self.numbers()).collect()
    }

    /// The columns of `rows` that such a table does not have.
    pub fn unknown<'a>(&self, rows: &'a Rows) -> impl Iterator<Item = &'a String> + use<'a> {
        let known = self.columns();
        rows.columns
            .iter()
            .filter(move |column| !column.is_empty() && !known.contains(&column.as_str()))
    }

    /// Its rows with plain numbers. Columns that it does not have lose their names.
    fn read(&self, path: &Path, ignored: &[String], faults: &mut RowFaults) -> Rows {
        let mut rows = Rows::read(path, self.first, faults);
        let unknown = Vec::from_iter(self.unknown(&rows).cloned());
        for column in unknown.iter().filter(|column| !ignored.contains(column)) {
            let allowed = format!(
                "is not known. Add it to tables.ignore, or rename it to one of: {}",
                self.columns().join(", ")
            );
            faults.add((&rows.file, 0, column), None, &allowed);
        }
        for column in
            self.required.iter().filter(|column| !rows.columns.iter().any(|found| found == *column))
        {
            if !rows.columns.is_empty() {
                faults.add(
                    (&rows.file, 0, column),
                    None,
                    &format!("is missing; the header has {}", rows.columns.join(", ")),
                );
            }
            rows.rows.clear();
            rows.is_whole = false;
        }
        rows.columns.iter_mut().filter(|column| unknown.contains(column)).for_each(String::clear);
        self.numbers().for_each(|column| rows.make_numbers(column, faults));
        rows
    }

    /// The key and the value that a cell gives.
    fn entry(&self, column: &str, cell: &str) -> (String, Value) {
        let large = || cell.to_uppercase();
        let (key, value) = match (column, cell.to_lowercase().as_str()) {
            ("account", _) if cell.len() > 4 => ("number", Value::String(large())),
            _ if column == self.first || column == "letters" => ("name", Value::String(large())),
            ("name", _) => ("company", cell.into()),
            ("firm", _) => (column, Value::String(large())),
            ("restricted", _) => (
                column,
                Vec::from_iter(large().split([' ', ',', ';']).filter(|one| !one.is_empty())).into(),
            ),
            ("verified", "true" | "yes" | "1") => (column, true.into()),
            ("verified", "false" | "no" | "0") => (column, false.into()),
            (_, small) => (column, small.into()),
        };
        (key.into(), value)
    }
}

/// Where the entries of the lists come from, and what is wrong with the files themselves.
#[derive(Default)]
pub(super) struct Origins {
    /// By list: the file, and the line of each entry. Those of the configuration itself have none.
    lines: BTreeMap<&'static str, (String, Vec<Option<u64>>)>,
    faults: RowFaults,
    /// The lists that lack rows of their file. A name that is not in such a list may be in those rows, so it is no fault.
    cut: BTreeSet<&'static str>,
}

/// Takes `[tables]` out of `values`, and adds the rows of its files. O(size of the files x log accounts).
pub(super) fn expand(base: &Path, values: &mut Table, faults: &mut Vec<Fault>) -> Origins {
    let mut origins = Origins::default();
    // The reader of the whole file reports a value that is no table.
    let Some(Value::Table(table)) = values.get_mut("tables") else { return origins };
    let mut s = Section::new("tables", std::mem::take(table));
    let paths = LISTS
        .map(|list| s.optional(list.key, "must name a CSV file", |text| directory(base, text)));
    let ignored = s.list("ignore", "must be a list of columns such as [\"isin\"]", |text| {
        Some(text.to_lowercase())
    });
    s.finish(faults);
    for (list, path) in LISTS.iter().zip(paths) {
        let Some(rows) = path.map(|path| list.read(&path, &ignored, &mut origins.faults)) else {
            continue;
        };
        if list.key == "holdings" {
            add_holdings(&rows, values, &mut origins);
        } else if let Value::Array(entries) =
            values.entry(list.first.into()).or_insert(Value::Array(Vec::new()))
        {
            // The reader drops an account whose firm it does not know.
            if !rows.is_whole || list.first == "account" && origins.cut.contains("firm") {
                origins.cut.insert(list.first);
            }
            let mut lines = vec![None; entries.len()];
            for (line, cells) in &rows.rows {
                entries.push(Value::Table(
                    rows.named(cells).map(|(column, cell)| list.entry(column, cell)).collect(),
                ));
                lines.push(Some(*line));
            }
            origins.lines.insert(list.first, (rows.file, lines));
        }
    }
    origins
}

/// The tables of a list.
fn entries<'a>(values: &'a mut Table, list: &str) -> impl Iterator<Item = &'a mut Table> + use<'a> {
    let all = values
        .get_mut(list)
        .and_then(|all| if let Value::Array(all) = all { Some(all) } else { None });
    all.into_iter()
        .flatten()
        .filter_map(|one| if let Value::Table(table) = one { Some(table) } else { None })
}

fn add_holdings(rows: &Rows, values: &mut Table, Origins { faults, cut, .. }: &mut Origins) {
    let text = |table: &Table, key: &str| table.get(key)?.as_str().map(String::from);
    let symbols: BTreeSet<String> =
        entries(values, "symbol").filter_map(|table| text(table, "name")).collect();
    let mut accounts: BTreeMap<String, &mut Table> = entries(values, "account")
        .filter_map(|table| Some((text(table, "number").or_else(|| text(table, "name"))?, table)))
        .collect();
    // The fault of an empty list says all.
    if symbols.is_empty() || accounts.is_empty() {
        return;
    }
    for (line, cells) in &rows.rows {
        let cell =
            |column| rows.named(cells).find(|cell| cell.0 == column).map_or("", |cell| cell.1);
        let mut add = || {
            let account = accounts.get_mut(&cell("account").to_uppercase());
            let account =
                account.ok_or(("account", "is none of the accounts. Leading zeros count"))?;
            let symbol =
                Some(cell("symbol").to_uppercase()).filter(|symbol| symbols.contains(symbol));
            let symbol = symbol.ok_or(("symbol", "is none of the symbols"))?;
            let shares =
                parse_decimal(cell("shares"), 0).and_then(|shares| i64::try_from(shares).ok());
            let shares = shares.ok_or(("shares", "must be a whole number of shares"))?;
            match account.entry("positions".into()).or_insert(Value::Table(Table::new())) {
                Value::Table(held) if held.contains_key(&symbol) => {
                    Err(("symbol", "is there twice for this account"))
                }
                Value::Table(held) => Ok(_ = held.insert(symbol, shares.into())),
                _ => Ok(()),
            }
        };
        if let Err((column, allowed)) = add()
            && !cut.contains(column)
        {
            faults.add((&rows.file, *line, column), Some(format!("{:?}", cell(column))), allowed);
        }
    }
}

impl Origins {
    /// The faults of the files, with those of `faults` that are about a row, and the rest of `faults`.
    pub(super) fn place(mut self, mut faults: Vec<Fault>) -> (Vec<Fault>, Vec<Fault>) {
        faults
            .retain(|fault| !self.cut.contains(fault.key.rsplit("].").next().unwrap_or_default()));
        faults.retain_mut(|fault| {
            let place = || {
                let (list, rest) = fault.key.split_once('[')?;
                let ((file, lines), (index, key)) = (self.lines.get(list)?, rest.split_once("].")?);
                let column = match key {
                    "name" | "number" => list,
                    "company" => "name",
                    key => key,
                };
                Some((file.as_str(), (*lines.get(index.parse::<usize>().ok()?)?)?, column))
            };
            let Some(place) = place() else { return true };
            let is_no_name =
                |value: &String| place.2 == "firm" && name::<4>(value.trim_matches('"')).is_none();
            let allowed = match fault.value.as_ref().is_some_and(is_no_name) {
                true => "must be the firm's short name: 1 to 4 characters of A-Z and 0-9",
                false => &fault.allowed,
            };
            self.faults.add(place, fault.value.take(), allowed);
            false
        });
        (self.faults.into_faults(), faults)
    }
}

#[cfg(test)]
mod tests;
