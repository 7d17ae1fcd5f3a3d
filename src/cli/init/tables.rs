//! The four tables of a new venue: where they are, and what they say.

use super::workbook::{self, Position};
use super::{Arguments, Made, listed, texts};
use anyhow::{Context, bail, ensure};
use rialto_base::types::text::counted;
use rialto_control::config::lists::{self, ALLOW, LISTS, List};
use rialto_control::config::rows::{BYTES_MAX, DecimalSign, Dialect, RowFaults, Rows};
use rialto_control::config::{Config, Currency, Fault, Table, Value, serve};
use rialto_control::csv_table;
use rialto_control::encoding::{Encoding, decoded};
use std::collections::{BTreeMap, BTreeSet};
use std::io::Read;
use std::path::{Path, PathBuf};

/// The tables as CSV files in UTF-8, and what a configuration must say about them.
pub struct Tables {
    /// In the order of [`LISTS`].
    pub paths: Vec<PathBuf>,
    /// Columns that the configuration does not take.
    pub ignored: BTreeSet<String>,
    /// The column `allow`, by firm.
    pub networks: BTreeMap<String, String>,
    pub currency: Currency,
    decimal_sign: Option<DecimalSign>,
    /// The files that were converted, by the names of their CSV files.
    originals: BTreeMap<String, String>,
    notes: Vec<String>,
}

/// One table, as its file has it.
struct Given {
    list: &'static List,
    /// The CSV file.
    path: PathBuf,
    /// What messages call it.
    name: String,
    rows: Rows,
    /// Columns that were found by another name: that one, and the usual one.
    renamed: Vec<(&'static str, &'static str)>,
}

/// Where a table comes from.
enum Origin<'a> {
    File(&'a Path),
    Text(&'a str),
}

impl<'a> Origin<'a> {
    fn of(file: &'a Option<PathBuf>, otherwise: &'a str) -> Origin<'a> {
        file.as_deref().map_or(Origin::Text(otherwise), Origin::File)
    }
}

impl Given {
    /// Writes the table into `home`, unless the venue can read its file as it is. [`Tables::read`] reports the faults of its rows.
    fn read(
        list: &'static List,
        origin: Origin<'_>,
        a: &Arguments,
        home: &Path,
        made: &mut Made,
    ) -> anyhow::Result<Given> {
        let mut path = home.join(format!("{}.csv", list.key));
        let mut decimals = Vec::new();
        match (&origin, a.dialect.encoding) {
            (Origin::Text(text), _) => made.write(&path, text)?,
            (Origin::File(file), _) if workbook::is_workbook(file) => {
                let sheet = workbook::to_csv(file, list)?;
                made.write(&path, sheet.csv)?;
                decimals = sheet.decimals;
            }
            (Origin::File(file), Some(encoding)) => made.write(&path, in_utf8(file, encoding)?)?,
            (Origin::File(file), None) => path = file.to_path_buf(),
        }
        let name = if let Origin::File(file) = origin { file } else { &path }.display().to_string();
        let dialect = Dialect { decimal_sign: a.dialect.decimal_sign, ..Dialect::default() };
        let (rows, renamed) = list.rows(&path, &[], dialect, &mut RowFaults::default());
        let given = Given { list, path, name, rows, renamed };
        given.check_names(&decimals)?;
        Ok(given)
    }

    /// Refuses a number with decimals that a workbook has in the place of a name.
    fn check_names(&self, decimals: &[Position]) -> anyhow::Result<()> {
        for &at in decimals {
            let (line, column) = (u64::from(at.0) + 1, self.rows.columns.get(at.1 as usize));
            let is_row = || self.rows.rows.binary_search_by_key(&line, |row| row.0).is_ok();
            let is_name =
                |column: &&String| ["account", "symbol", "firm"].contains(&column.as_str());
            if let Some(column) = column.filter(is_name).filter(|_| is_row()) {
                let (file, cell) = (&self.name, workbook::cell_name(at));
                bail!(
                    "{file} line {line}, column {column}: cell {cell}: it is a number with decimals. Enter it as text"
                );
            }
        }
        Ok(())
    }

    /// The values of a column in capitals, row by row.
    fn column(&self, name: &'static str) -> impl Iterator<Item = Option<String>> {
        self.rows
            .rows
            .iter()
            .map(move |(_, cells)| self.rows.cell(cells, name).map(str::to_uppercase))
    }

    /// Its columns that are not used, and are no slip for one that is.
    fn unused(&self) -> impl Iterator<Item = &str> {
        let is_allow = |column: &str| self.list.first == "firm" && column == ALLOW;
        self.list.unknown(&self.rows).filter(move |column| {
            is_allow(column) || self.list.resembles(&self.rows, column).is_none()
        })
    }
}

fn in_utf8(file: &Path, encoding: &'static Encoding) -> anyhow::Result<Vec<u8>> {
    let mut text = Vec::new();
    let read =
        decoded(csv_table::open(file)?, encoding).take(BYTES_MAX as u64 + 1).read_to_end(&mut text);
    let bytes = read.with_context(|| file.display().to_string())?;
    ensure!(
        bytes <= BYTES_MAX,
        "{}: the table is too large: it may have at most {BYTES_MAX} bytes",
        file.display()
    );
    Ok(text)
}

/// The currency that the tables name; USD if they name none. A mark that contradicts the earlier ones is left to the check of
/// the tables.
fn currency_of(tables: &mut [Given]) -> anyhow::Result<Currency> {
    let mut found: Option<(String, Vec<Currency>)> = None;
    for table in tables {
        table.list.clean(&mut table.rows, &[], &mut RowFaults::default());
        for mark in table.rows.marks() {
            let mut meant = Currency::meant_by(&mark.text);
            meant.retain(|currency| {
                found.as_ref().is_none_or(|(_, earlier)| earlier.contains(currency))
            });
            if !meant.is_empty() {
                found = Some((format!("{}: {:?}", table.name, mark.text), meant));
            }
        }
    }
    let Some((place, candidates)) = found else { return Ok(Currency::USD) };
    Currency::choose(&candidates).with_context(|| {
        let codes = Vec::from_iter(candidates.iter().map(Currency::to_string)).join(", ");
        format!("{place} can mean {codes}. Name the venue's currency with --currency")
    })
}

impl Tables {
    /// Writes those into `home` that `a` does not name, and those that must be converted.
    pub(super) fn find(a: &Arguments, home: &Path, made: &mut Made) -> anyhow::Result<Tables> {
        let [symbols, firms, accounts, holdings] = &LISTS;
        let mut read = |list, origin: Origin<'_>| Given::read(list, origin, a, home, made);
        let symbols = read(symbols, Origin::of(&a.symbols, texts::SYMBOLS))?;
        let accounts = read(accounts, Origin::of(&a.accounts, texts::ACCOUNTS))?;
        let is_example = a.symbols.is_none() && a.accounts.is_none();
        let usual_holdings = if is_example { texts::HOLDINGS } else { "account,symbol,shares\n" };
        let holdings = read(holdings, Origin::of(&a.holdings, usual_holdings))?;
        let named = BTreeSet::from_iter(accounts.column("firm").flatten().filter(|name| {
            name.len() <= 4 && name.bytes().all(|byte| byte.is_ascii_alphanumeric())
        }));
        let named = named.iter().fold("firm\n".to_string(), |text, name| text + name + "\n");
        let firms = read(firms, Origin::of(&a.firms, &named))?;

        let networks = firms.column("firm").zip(firms.column(ALLOW));
        let networks = networks.filter_map(|(firm, allow)| firm.zip(allow)).collect();
        let mut without_cash = RowFaults::default();
        for (line, _) in
            accounts.rows.rows.iter().filter(|row| accounts.rows.cell(&row.1, "cash").is_none())
        {
            without_cash.note(
                (&accounts.name, *line, "cash"),
                None,
                "is empty, so the account opens without cash",
            );
        }
        let (mut ignored, mut notes) = (BTreeSet::new(), Vec::new());
        let is_unpriced =
            |row: &&(u64, Vec<String>)| symbols.rows.cell(&row.1, "reference").is_none();
        if let unpriced @ 1.. = symbols.rows.rows.iter().filter(is_unpriced).count() {
            notes.push(format!(
                "give each symbol a price in the column reference. Without one, no moving band stops a mistyped price on its \
                 first day of trading: {}",
                counted(unpriced as u64, "symbol")
            ));
        }
        let mut all = [symbols, firms, accounts, holdings];
        for table in &all {
            // A column that another table uses is ignored only in this one.
            let is_elsewhere = |column: &str| {
                all.iter().flat_map(|other| &other.renamed).any(|(name, _)| *name == column)
            };
            ignored.extend(table.unused().map(|column| match is_elsewhere(column) {
                true => format!("{}.{column}", table.list.key),
                false => column.into(),
            }));
            notes.extend(table.renamed.iter().map(|(name, usual)| {
                format!("in the {}, the column {name} is read as {usual}", table.list.key)
            }));
        }
        notes.extend(without_cash.into_findings().notes.iter().map(Fault::to_string));
        Ok(Tables {
            currency: a.currency.map_or_else(|| currency_of(&mut all), Ok)?,
            decimal_sign: a.dialect.decimal_sign,
            originals: all
                .iter()
                .map(|table| (table.path.display().to_string(), table.name.clone()))
                .collect(),
            paths: all.map(|table| table.path).into(),
            ignored,
            networks,
            notes,
        })
    }

    /// Their lists, as a configuration without anything else, and notes on how they were read. Faults name the files that the
    /// user has named.
    pub fn read(&self) -> anyhow::Result<(Config, Vec<String>)> {
        let paths = LISTS.iter().zip(&self.paths);
        let mut tables = Table::from_iter(
            paths.map(|(list, path)| (list.key.into(), Value::from(&*path.to_string_lossy()))),
        );
        tables.insert(
            "ignore".into(),
            Vec::from_iter(self.ignored.iter().map(String::as_str)).into(),
        );
        tables.extend(self.decimal_sign.map(|sign| ("decimal_sign".into(), sign.name().into())));
        let settlement = Value::from([("currency", self.currency.to_string().as_str().into())]);
        let values = Table::from([
            ("tables".into(), tables.into()),
            ("serve".into(), [("settlement", settlement)].into()),
            // The venue's real hours judge the timetables later.
            ("venue".into(), Table::from([("end".into(), "23:59:59".into())]).into()),
            ("auctions".into(), Table::new().into()),
        ]);
        let market = serve::exchange_part(Path::new("rialto.toml"), values.clone());
        let market = market.map_err(|error| listed(&self.as_named(error.faults)))?;
        let notes = self.as_named(lists::notes(values, self.currency));
        Ok((market, self.notes.iter().cloned().chain(notes.iter().map(Fault::to_string)).collect()))
    }

    /// `faults` with the names of the user's files in place of their CSV files. A line of a workbook is a row of the sheet.
    fn as_named(&self, mut faults: Vec<Fault>) -> Vec<Fault> {
        for fault in &mut faults {
            let named = |(csv, original): (&String, &String)| {
                Some(format!("{original}{}", fault.key.strip_prefix(csv.as_str())?))
            };
            if let Some(key) = self.originals.iter().find_map(named) {
                fault.key = key;
            }
        }
        faults
    }
}
