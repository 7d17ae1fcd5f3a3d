//! `[tables]`: the lists of a configuration in CSV files.
//!
//! Each row becomes one more `[[symbol]]`, `[[firm]]` or `[[account]]`, and holdings become `positions`. So the readers of
//! those tables check them, and this module only moves their faults back to file, line and column.

mod columns;

use columns::SHARES_OF_EACH;
pub use columns::{ALLOW, LISTS, List};

use super::Currency;
use super::rows::{DecimalSign, Dialect, Findings, RowFaults, Rows, spreadsheet_damage};
use super::table::{Fault, Section, directory, name};
use super::value::{Table, Value};
use rialto_base::types::parse_decimal;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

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
pub(super) fn expand(
    base: &Path,
    values: &mut Table,
    currency: Currency,
    faults: &mut Vec<Fault>,
) -> Origins {
    let mut origins = Origins::default();
    // The reader of the whole file reports a value that is no table.
    let Some(Value::Table(table)) = values.get_mut("tables") else { return origins };
    let mut s = Section::new("tables", std::mem::take(table));
    let paths = LISTS
        .map(|list| s.optional(list.key, "must name a CSV file", |text| directory(base, text)));
    let ignored = s.list("ignore", "must be a list of columns such as [\"isin\"]", |text| {
        Some(text.to_lowercase())
    });
    let decimal_sign = s.optional("decimal_sign", DecimalSign::FORM, DecimalSign::parse);
    let dialect = Dialect { decimal_sign, ..Dialect::default() };
    s.finish(faults);
    let (mut shares_of_each, mut has_holdings) = (None, false);
    for (list, path) in LISTS.iter().zip(paths) {
        let Some(path) = path else { continue };
        let (mut rows, renamed) = list.rows(&path, &ignored, dialect, &mut origins.faults);
        list.clean(&mut rows, &ignored, &mut origins.faults);
        rows.check_currency(Some(currency), &mut origins.faults);
        let has_shares = |cells| rows.named(cells).any(|cell| cell.0 == "shares" && cell.1 != "0");
        if list.key == "accounts" && !renamed.contains(&(SHARES_OF_EACH, "shares")) {
            let first = rows.rows.iter().find(|(_, cells)| has_shares(cells));
            shares_of_each = first.map(|(line, _)| (rows.file.clone(), *line));
        }
        if list.key == "holdings" {
            has_holdings = !rows.rows.is_empty();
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
    if let Some((file, line)) = shares_of_each {
        let text = format!(
            "gives an account so many shares of every symbol. If that is meant, call the column {SHARES_OF_EACH}. If it is the \
             account's total, remove the column"
        );
        let add = if has_holdings { RowFaults::add } else { RowFaults::note };
        add(&mut origins.faults, (&file, line, "shares"), None, &text);
    }
    origins
}

/// What was left out, cut or added up in the files of `[tables]` in `values`. O(size of the files x log accounts).
pub fn notes(mut values: Table, currency: Currency) -> Vec<Fault> {
    expand(Path::new(""), &mut values, currency, &mut Vec::new()).faults.into_findings().notes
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
    // The shares of each row, for the holdings that have several.
    let mut lots = BTreeMap::new();
    for (line, cells) in &rows.rows {
        let cell = |column| rows.cell(cells, column).unwrap_or_default();
        let mut add = || {
            let account = accounts.get_mut(&cell("account").to_uppercase());
            let damage = || spreadsheet_damage(cell("account"));
            let account = account.ok_or_else(|| {
                ("account", damage().unwrap_or("is none of the accounts. Leading zeros count"))
            })?;
            let symbol =
                Some(cell("symbol").to_uppercase()).filter(|symbol| symbols.contains(symbol));
            let symbol = symbol.ok_or(("symbol", "is none of the symbols"))?;
            let shares =
                parse_decimal(cell("shares"), 0).and_then(|shares| i64::try_from(shares).ok());
            let shares = shares.ok_or(("shares", "must be a whole number of shares"))?;
            let held = account.entry("positions".into()).or_insert(Value::Table(Table::new()));
            let Value::Table(held) = held else { return Ok(false) };
            let sum = match held.get(&symbol) {
                None => Some(shares),
                Some(Value::Integer(earlier)) => {
                    let key = (cell("account").to_uppercase(), symbol.clone());
                    let lots = lots.entry(key).or_insert_with(|| BTreeSet::from([*earlier]));
                    lots.insert(shares).then(|| earlier.saturating_add(shares))
                }
                Some(_) => None,
            };
            let twice = "is there twice for this account. If these are two lots, write their sum in one row";
            let sum = sum.ok_or(("symbol", twice))?;
            Ok(held.insert(symbol, sum.into()).is_some())
        };
        let value = |column| Some(format!("{:?}", cell(column)));
        match add() {
            Ok(true) => {
                let note = "is a further lot of this account, and is added to the earlier one";
                faults.note((&rows.file, *line, "symbol"), value("symbol"), note);
            }
            Err((column, allowed)) if !cut.contains(column) => {
                faults.add((&rows.file, *line, column), value(column), allowed);
            }
            _ => {}
        }
    }
}

impl Origins {
    /// What was found in the files, with those of `faults` that are about a row, and the rest of `faults`.
    pub(super) fn place(mut self, mut faults: Vec<Fault>) -> (Findings, Vec<Fault>) {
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
            let text = fault.value.as_deref().unwrap_or_default().trim_matches('"');
            let allowed = match place.2 {
                "firm" if fault.value.is_some() && name::<4>(text).is_none() => {
                    "must be the firm's short name: 1 to 4 characters of A-Z and 0-9"
                }
                "symbol" if text.len() > 8 => {
                    "is longer than the 8 characters that the feed has for a symbol. Shorten it, or remove the row"
                }
                "account" => spreadsheet_damage(text).unwrap_or(&fault.allowed),
                _ => &fault.allowed,
            };
            self.faults.add(place, fault.value.take(), allowed);
            false
        });
        (self.faults.into_findings(), faults)
    }
}

#[cfg(test)]
mod tests;
