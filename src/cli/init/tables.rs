//! The four tables of a new venue: where they are, and what they say.

use super::workbook::{Change, Remark};
use super::{Arguments, Made, listed, texts, workbook};
use rialto_control::config::lists::{self, LISTS, List};
use rialto_control::config::rows::{Findings, RowFaults, Rows};
use rialto_control::config::{Config, Fault, Table, Value, serve};
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

/// The tables as CSV files.
pub struct Tables {
    /// In the order of [`LISTS`].
    pub paths: Vec<PathBuf>,
    /// Columns that the configuration does not take.
    pub ignored: BTreeSet<String>,
    /// The column `allow`, by firm.
    pub networks: BTreeMap<String, String>,
    /// What messages call the files that were made of workbooks.
    workbooks: BTreeMap<String, String>,
    /// A sentence for each column that was found by another name.
    renamed: Vec<String>,
    /// What [`check_cash`] has found.
    of_cash: Findings,
    /// The notes of [`check_cells`].
    of_cells: Vec<String>,
}

fn cell(rows: &Rows, cells: &[String], column: &str) -> Option<String> {
    rows.named(cells).find(|cell| cell.0 == column).map(|cell| cell.1.to_uppercase())
}

/// What may be wrong with the accounts' cash, although it can be read. `rows`: as the file has them.
fn check_cash(rows: &Rows) -> Findings {
    let (mut found, mut first) = (RowFaults::default(), None);
    for (line, cells) in &rows.rows {
        let cash = cell(rows, cells, "cash");
        if cash.is_none() {
            found.note(
                (&rows.file, *line, "cash"),
                None,
                "is empty, so the account opens without cash",
            );
        }
        let is_of_currency = |letter: &char| letter.is_alphabetic() || "€£¥₹₩₺₪₦".contains(*letter);
        let beside = cash.filter(|cash| !cash.contains("E+"));
        let beside = beside.map(|cash| String::from_iter(cash.chars().filter(is_of_currency)));
        let Some(currency) =
            cell(rows, cells, "currency").or(beside).filter(|text| !text.is_empty())
        else {
            continue;
        };
        match &first {
            Some((_, known)) if *known == currency => {}
            Some((line_of_first, _)) => {
                let doubt = format!(
                    "is another currency than in line {line_of_first}: a venue has only one"
                );
                found.doubt((&rows.file, *line, ""), Some(currency), &doubt);
            }
            None => first = Some((*line, currency)),
        }
    }
    if let Some((line, currency)) = first.filter(|(_, currency)| currency != "USD") {
        let note = "is not converted. The venue's currency is USD unless you set serve.settlement.currency";
        found.note((&rows.file, line, ""), Some(currency), note);
    }
    found.into_findings()
}

/// Refuses a workbook if the table uses a cell that cannot be read. Returns notes if it uses cells that show another number than
/// they have. Titles and ignored columns may have anything.
fn check_cells(
    book: &Path,
    (list, rows): (&List, &Rows),
    mut remarks: Vec<Remark>,
) -> anyhow::Result<Vec<String>> {
    let ignored = BTreeSet::from_iter(list.unknown(rows));
    remarks.retain(|remark| {
        let column = rows.columns.get(remark.column - 1);
        column.is_some_and(|name| !name.is_empty() && !ignored.contains(name))
            && rows.rows.binary_search_by_key(&(remark.row as u64), |row| row.0).is_ok()
    });
    let first_of = |change: Option<Change>| {
        let is_amount = |remark: &Remark| list.has_numbers_in(&rows.columns[remark.column - 1]);
        let is_harmless = |remark: &Remark| change == Some(Change::Padded) && is_amount(remark);
        let mut all = remarks.iter().filter(|it| it.change == change && !is_harmless(it));
        let Remark { row, column, text, .. } = all.next()?;
        let more = Some(all.count()).filter(|more| *more > 0);
        let more = more.map_or(String::new(), |more| format!(" (and {more} more such cells)"));
        let (book, cell) = (book.display(), workbook::cell_name(*row, *column));
        let column = &rows.columns[column - 1];
        Some(format!("{book} line {row}, column {column}, cell {cell}: {text}{more}"))
    };
    if let Some(fault) = first_of(None).or_else(|| first_of(Some(Change::Padded))) {
        anyhow::bail!(fault);
    }
    Ok([Change::Divided, Change::Rounded]
        .into_iter()
        .filter_map(|how| first_of(Some(how)))
        .collect())
}

impl Tables {
    /// Writes those into `home` that `a` does not name, and those that are workbooks.
    pub(super) fn find(a: &Arguments, home: &Path, made: &mut Made) -> anyhow::Result<Tables> {
        let (mut workbooks, mut of_cells) = (BTreeMap::new(), Vec::new());
        // `Tables::read` reports their faults.
        let mut read = |at: usize, given: &Option<PathBuf>, otherwise: &str| {
            let list = &LISTS[at];
            let mut path = home.join(format!("{}.csv", list.key));
            let mut remarks = Vec::new();
            match given {
                Some(given) if workbook::is_workbook(given) => {
                    let sheet = workbook::to_csv(given, list.key)?;
                    made.write(&path, sheet.csv)?;
                    remarks = sheet.remarks;
                    workbooks.insert(path.display().to_string(), given.display().to_string());
                }
                Some(given) => path.clone_from(given),
                None => made.write(&path, otherwise)?,
            }
            let (rows, renamed) = list.rows(&path, &[], &mut RowFaults::default());
            if let Some(book) = given {
                of_cells.extend(check_cells(book, (list, &rows), remarks)?);
            }
            anyhow::Ok((path, rows, renamed))
        };
        let is_example = a.symbols.is_none() && a.accounts.is_none();
        let symbols = read(0, &a.symbols, texts::SYMBOLS)?;
        let accounts = read(2, &a.accounts, texts::ACCOUNTS)?;
        let holdings = if is_example { texts::HOLDINGS } else { "account,symbol,shares\n" };
        let holdings = read(3, &a.holdings, holdings)?;
        let named = accounts.1.rows.iter().filter_map(|row| cell(&accounts.1, &row.1, "firm"));
        let named = BTreeSet::from_iter(named.filter(|name| {
            name.len() <= 4 && name.bytes().all(|byte| byte.is_ascii_alphanumeric())
        }));
        let named = named.iter().fold("firm\n".to_string(), |text, name| text + name + "\n");
        let firms = read(1, &a.firms, &named)?;

        let networks = firms.1.rows.iter().filter_map(|(_, cells)| {
            cell(&firms.1, cells, "firm").zip(cell(&firms.1, cells, "allow"))
        });
        let networks = networks.collect();
        let of_cash = check_cash(&accounts.1);
        let all = [symbols, firms, accounts, holdings];
        let used =
            BTreeSet::from_iter(all.iter().flat_map(|table| &table.2).map(|(name, _)| *name));
        let (mut ignored, mut renamed) = (BTreeSet::new(), Vec::new());
        for (list, (_, rows, other_names)) in LISTS.iter().zip(&all) {
            // A column that another table uses is ignored only in this one.
            ignored.extend(list.unknown(rows).map(|column| match used.contains(&**column) {
                true => format!("{}.{column}", list.key),
                false => column.clone(),
            }));
            renamed.extend(other_names.iter().map(|(name, usual)| {
                format!("in the {}, the column {name} is read as {usual}", list.key)
            }));
        }
        Ok(Tables {
            paths: all.map(|table| table.0).into(),
            ignored,
            networks,
            workbooks,
            renamed,
            of_cash,
            of_cells,
        })
    }

    /// Their lists, as a configuration without anything else, and notes on how they were read. Faults name the files that the
    /// user has named. What can be read in two ways is a fault.
    pub fn read(&self) -> anyhow::Result<(Config, Vec<String>)> {
        let paths = LISTS.iter().zip(&self.paths);
        let paths =
            paths.map(|(list, path)| (list.key.into(), Value::from(&*path.to_string_lossy())));
        let ignore = Vec::from_iter(self.ignored.iter().map(String::as_str));
        let values = Table::from([
            (
                "tables".into(),
                Table::from_iter(paths.chain([("ignore".into(), ignore.into())])).into(),
            ),
            // The venue's real hours judge the timetables later.
            ("venue".into(), Table::from([("end".into(), "23:59:59".into())]).into()),
            ("auctions".into(), Table::new().into()),
        ]);
        let market = serve::exchange_part(Path::new("rialto.toml"), values.clone());
        let market = market.map_err(|error| listed(&self.as_named(error.faults)))?;
        let mut found = lists::findings(values);
        found.doubts.extend_from_slice(&self.of_cash.doubts);
        found.notes.extend_from_slice(&self.of_cash.notes);
        if !found.doubts.is_empty() {
            return Err(listed(&self.as_named(found.doubts)));
        }
        let notes = self.as_named(found.notes).into_iter().map(|note| note.to_string());
        Ok((market, self.renamed.iter().chain(&self.of_cells).cloned().chain(notes).collect()))
    }

    /// `faults` with the names of workbooks in place of their CSV files. A line is then a row of the sheet.
    fn as_named(&self, mut faults: Vec<Fault>) -> Vec<Fault> {
        for fault in &mut faults {
            for (csv, workbook) in &self.workbooks {
                if let Some(rest) = fault.key.strip_prefix(csv) {
                    fault.key = format!("{workbook}{rest}");
                }
            }
        }
        faults
    }
}
