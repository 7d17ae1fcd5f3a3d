//! A table as people save it -> rows of plain texts, and faults that name file, line and column.
//!
//! What can be read in two ways is a fault. Must not know what a column means.

mod below;
mod currencies;
mod numbers;

pub use below::Below;
pub use currencies::Mark;
pub use numbers::{DecimalSign, NO_MONEY, Unit};

use super::table::Fault;
use crate::csv_table::{self, FlowFileError, Table, column_name};
use crate::encoding::{Encoding, UTF_8};
use currencies::{is_currency_column, split_heading};
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

/// Further lines that a fault lists at most.
const LINES_LISTED: usize = 5;
/// Characters of a value that a fault repeats.
const QUOTED_MAX: usize = 60;

/// Longest row, bytes: a paragraph of legal text below a table is one line.
const ROW_BYTES_MAX: usize = 1 << 16;
/// Text of a table at most, bytes.
pub const BYTES_MAX: usize = 64 << 20;
/// Cells of a table at most. Each takes about 60 bytes of memory beside its text.
pub const CELLS_MAX: usize = 4 << 20;
/// Rows of a table at most, as in a spreadsheet.
pub const ROWS_MAX: usize = 1 << 20;

/// What a spreadsheet shows in place of a result that it cannot compute.
const ERRORS: [&str; 8] =
    ["#N/A", "#REF!", "#VALUE!", "#NAME?", "#DIV/0!", "#NUM!", "#NULL!", "#SPILL!"];
/// In a table that was made of a workbook, this begins a cell that could not be read. The reason follows.
pub const UNREAD: &str = "#UNREAD ";

const SHORTENED: &str = "a spreadsheet has shortened this number, and its last digits are lost. Format the column as text, and enter it again";

/// A file, a line and a column. Line 0 is the whole file, and an empty column the whole row.
type Place<'a> = (&'a str, u64, &'a str);

/// How bad a finding is.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Level {
    Error,
    Note,
}

/// The first value that a finding is about, and all its lines.
type Occurrences = (Option<String>, Vec<u64>);

/// What is found in tables while they are read. The same in many rows is said once.
#[derive(Default)]
pub struct RowFaults {
    /// By level, file, column and text.
    found: BTreeMap<(Level, [String; 3]), Occurrences>,
    /// In the order in which they were read. A fault of an earlier one can be the cause of those in later ones.
    files: Vec<String>,
    /// The cells that could not be read, by file, line and column. They have a stand-in value.
    unread: BTreeSet<(String, u64, String)>,
}

/// All of [`RowFaults`], each list by file and first line.
#[derive(Default)]
pub struct Findings {
    /// What cannot be read, or can be read in two ways.
    pub errors: Vec<Fault>,
    /// What was left out, cut or added up.
    pub notes: Vec<Fault>,
}

impl RowFaults {
    /// Notes an error at a file, a line and a column. Line 0 is the whole file, and an empty column the whole row.
    /// A cell that could not be read keeps its first error: a later one would be about its stand-in value.
    pub fn add(&mut self, place: Place<'_>, value: Option<String>, allowed: &str) {
        let (file, line, column) = place;
        if !self.unread.contains(&(file.into(), line, column.into())) {
            self.push(Level::Error, place, value, allowed);
        }
    }

    /// Notes the error of a cell that gets a stand-in value.
    pub(super) fn add_unread(&mut self, place: Place<'_>, value: Option<String>, allowed: &str) {
        self.add(place, value, allowed);
        self.unread.insert((place.0.into(), place.1, place.2.into()));
    }

    /// Adds one of [`Findings::notes`].
    pub fn note(&mut self, place: Place<'_>, value: Option<String>, text: &str) {
        self.push(Level::Note, place, value, text);
    }

    fn push(
        &mut self,
        level: Level,
        (file, line, column): Place<'_>,
        value: Option<String>,
        text: &str,
    ) {
        let same = (level, [file, column, text].map(String::from));
        let short = |value: String| match value.char_indices().nth(QUOTED_MAX) {
            Some((end, _)) => format!("{}...", &value[..end]),
            None => value,
        };
        self.found.entry(same).or_insert((value.map(short), Vec::new())).1.push(line);
    }

    /// All that was noted.
    pub fn into_findings(self) -> Findings {
        let mut all = Vec::from_iter(self.found);
        all.sort_by_key(|((_, [file, ..]), (_, lines))| {
            (self.files.iter().position(|read| read == file), lines[0])
        });
        let mut findings = Findings::default();
        for ((level, [mut key, column, mut allowed]), (value, lines)) in all {
            key.extend((lines[0] > 0).then(|| format!(" line {}", lines[0])));
            key.extend((!column.is_empty()).then(|| format!(", column {column}")));
            if let more @ [_, ..] = &lines[1..] {
                let mut listed = Vec::from_iter(more.iter().take(LINES_LISTED).map(u64::to_string));
                let rest = more.len() - listed.len();
                listed.extend((rest > 0).then(|| format!("and {rest} more")));
                allowed += &format!(" (the same in line {})", listed.join(", "));
            }
            let list = match level {
                Level::Note => &mut findings.notes,
                Level::Error => &mut findings.errors,
            };
            list.push(Fault { key, value, allowed });
        }
        findings
    }
}

/// What a spreadsheet or pandas has done to a long number or an id, if `cell` shows it: a sentence for a fault.
pub fn spreadsheet_damage(cell: &str) -> Option<&'static str> {
    let is_number = |text: &str| {
        !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit() || b".,".contains(&byte))
    };
    if cell.split_once("E+").is_some_and(|(digits, power)| is_number(digits) && is_number(power)) {
        return Some(SHORTENED);
    }
    cell.strip_suffix(".0").is_some_and(is_number).then_some(
        "a program has taken this for an amount: it has added .0, and may have dropped leading zeros. Save the column as text",
    )
}

/// What the owner of a file says about it, as the file cannot.
#[derive(Clone, Copy, Debug)]
pub struct Dialect {
    /// Of a file without a byte-order mark.
    pub encoding: &'static Encoding,
    /// Decides a number such as `5.000`.
    pub decimal_sign: Option<DecimalSign>,
}

impl Default for Dialect {
    fn default() -> Dialect {
        Dialect { encoding: UTF_8, decimal_sign: None }
    }
}

/// What a kind of table looks like.
pub struct Shape<'a> {
    /// The column by which its header is found; `|` stands between its other names.
    pub first: &'a str,
    /// What may stand below it.
    pub below: Below,
    /// At most [`ROWS_MAX`].
    pub rows_max: usize,
}

/// A whole table in memory.
#[derive(Default)]
pub struct Rows {
    /// As faults name it.
    pub file: String,
    /// In small letters, with `_` for a blank. A column without a name is not used.
    pub columns: Vec<String>,
    /// Each row's line, and its cells.
    pub rows: Vec<(u64, Vec<String>)>,
    /// No row of the file was left out.
    pub is_whole: bool,
    /// The columns as the file writes them.
    headings: Vec<String>,
    /// The sign between the file's fields.
    delimiter: u8,
    decimal_sign: Option<DecimalSign>,
    marks: Vec<Mark>,
}

/// A line below the header.
struct Line {
    number: u64,
    cells: Vec<String>,
    /// Why it is no row.
    fault: Option<FlowFileError>,
}

impl Rows {
    /// Reads a table. Rows with a fault are left out. A file that cannot be read, or is too large, has no columns and no rows.
    /// O(size of the file).
    pub fn read(path: &Path, shape: &Shape<'_>, dialect: Dialect, faults: &mut RowFaults) -> Rows {
        let file = path.display().to_string();
        faults.files.push(file.clone());
        let open = |first| {
            Table::<1>::in_encoding(csv_table::open(path)?, dialect.encoding, file.clone(), first)
        };
        // A title may be one of the other names.
        let usual = shape.first.split('|').next().unwrap_or(shape.first);
        let table = open(usual).or_else(|_| open(shape.first)).map_err(|mut error| {
            if let FlowFileError::Line { what, .. } = &mut error {
                *what += " and the other columns, with commas, semicolons, tabs or | between them";
            }
            error
        });
        let read = table.and_then(|table| Rows::of(table, file.clone(), shape, faults));
        match read {
            Ok(rows) => Rows { decimal_sign: dialect.decimal_sign, ..rows },
            Err(error) => {
                add_error(error, faults);
                Rows { file, ..Rows::default() }
            }
        }
    }

    fn of(
        mut table: Table<1>,
        file: String,
        shape: &Shape<'_>,
        faults: &mut RowFaults,
    ) -> Result<Rows, FlowFileError> {
        let mut all = Rows {
            file,
            columns: table.header().iter().map(|heading| column_name(heading)).collect(),
            headings: table.header().into(),
            is_whole: true,
            delimiter: table.delimiter(),
            ..Rows::default()
        };
        for (line, title) in (1..).zip(table.titles()) {
            all.check_text(line, std::slice::from_ref(title))?;
            all.read_units(line, title, faults);
        }
        all.check_text(table.line(), table.header())?;
        table.allow_rows_of(ROW_BYTES_MAX);
        for Line { number, cells, .. } in all.read_rows(&mut table, shape, faults)? {
            let text = cells.join(" ");
            all.read_units(number, &text, faults);
            let note = "is skipped: it is text below the table";
            faults.note((&all.file, number, ""), Some(format!("{:?}", text.trim())), note);
        }
        // pandas gives its index no name, and spreadsheets save empty columns at the end.
        let mut names = BTreeSet::new();
        for (at, name) in all.columns.iter().enumerate() {
            if name.is_empty() && at > 0 && all.rows.iter().any(|row| !row.1[at].is_empty()) {
                faults.add((&all.file, 0, &(at + 1).to_string()), None, "has values, but no name");
            } else if !name.is_empty() && !names.insert(name) {
                faults.add((&all.file, 0, name), None, "is there twice");
            }
        }
        all.read_currency_columns();
        Ok(all)
    }

    /// Returns the lines of text below the table.
    fn read_rows(
        &mut self,
        table: &mut Table<1>,
        shape: &Shape<'_>,
        faults: &mut RowFaults,
    ) -> Result<Vec<Line>, FlowFileError> {
        // Lines of text wait here until a row shows that they are not below the table.
        let mut waiting = Vec::new();
        let (mut size, mut last_line) = (Size::default(), table.line());
        while table.advance()? {
            let line = Line {
                number: table.line(),
                cells: table.cells(),
                fault: table.check_fields().err(),
            };
            self.check_text(line.number, &line.cells)?;
            size.add(&line.cells, shape.rows_max).map_err(|what| table.fault(what))?;
            let is_set_off = !waiting.is_empty() || last_line + 1 < line.number;
            let is_text = !table.hides_rows() && shape.below.is_text(&line.cells, is_set_off);
            last_line = line.number
                + line.cells.iter().map(|cell| cell.matches('\n').count() as u64).sum::<u64>();
            waiting.push(line);
            if !is_text {
                waiting.drain(..).for_each(|line| self.take(line, faults));
            }
        }
        Ok(waiting)
    }

    fn take(&mut self, line: Line, faults: &mut RowFaults) {
        match line.fault {
            None => self.rows.push((line.number, line.cells)),
            Some(error) => {
                self.is_whole = false;
                add_error(error, faults);
            }
        }
    }

    /// Err if the decoder has met bytes that are no character.
    fn check_text(&self, line: u64, cells: &[String]) -> Result<(), FlowFileError> {
        let Some(cell) = cells.iter().find(|cell| cell.contains(char::REPLACEMENT_CHARACTER))
        else {
            return Ok(());
        };
        let what = format!(
            "\"{cell:.QUOTED_MAX$}\" is not UTF-8. Save the file as CSV UTF-8. `rialto init` and `rialto admin apply` also take \
             its encoding, such as --encoding windows-1252"
        );
        Err(FlowFileError::Line { file: self.file.clone(), line, what })
    }

    /// Gives the name `usual` to the first column of `names` that the table has, and returns that name. The heading may have a
    /// currency after the name. A column that `is_ignored` is passed over.
    pub fn rename<'a>(
        &mut self,
        usual: &str,
        mut names: impl Iterator<Item = &'a str>,
        is_ignored: impl Fn(&str) -> bool,
    ) -> Option<&'a str> {
        let (name, at, mark) = names.find_map(|name| {
            let used = || (0..self.columns.len()).filter(|at| !is_ignored(&self.columns[*at]));
            let with_currency = |at: usize| {
                let (heading, mark) = split_heading(&self.headings[at])?;
                (column_name(heading) == name).then(|| (name, at, Some(mark.to_string())))
            };
            let plain = used().find(|at| self.columns[*at] == name);
            plain.map(|at| (name, at, None)).or_else(|| used().find_map(with_currency))
        })?;
        self.columns[at] = usual.into();
        if let Some(text) = mark {
            self.add_mark(Mark { text, line: 0, column: usual.into() });
        }
        Some(name)
    }

    /// The names of the columns, except those of currencies.
    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.columns
            .iter()
            .map(String::as_str)
            .filter(|name| !name.is_empty() && !is_currency_column(name))
    }

    /// The cells of a row that have a value and one of [`Rows::names`], with that name.
    pub fn named<'a>(&'a self, cells: &'a [String]) -> impl Iterator<Item = (&'a str, &'a str)> {
        let all = self.columns.iter().zip(cells).map(|(name, cell)| (name.as_str(), cell.as_str()));
        all.filter(|(name, cell)| !name.is_empty() && !cell.is_empty() && !is_currency_column(name))
    }

    /// The cell of a row in this column, unless it is empty.
    pub fn cell<'a>(&self, cells: &'a [String], column: &str) -> Option<&'a str> {
        let cell = &cells[self.columns.iter().position(|name| name == column)?];
        (!cell.is_empty()).then_some(cell)
    }

    /// Notes each cell of a used column that a spreadsheet could not compute, or that could not be read from a workbook.
    pub fn find_errors(&self, faults: &mut RowFaults) {
        for (line, cells) in &self.rows {
            for (column, cell) in self.named(cells) {
                let place = (&*self.file, *line, column);
                if let Some(why) = cell.strip_prefix(UNREAD) {
                    faults.add_unread(place, None, why);
                } else if ERRORS.contains(&cell) {
                    faults.add_unread(
                        place,
                        Some(format!("{cell:?}")),
                        "is a spreadsheet's error. Correct its formula",
                    );
                }
            }
        }
    }
}

/// How much of a table was read.
#[derive(Default)]
struct Size {
    rows: usize,
    cells: usize,
    bytes: usize,
}

impl Size {
    /// Err: the limit that the table exceeds with this row.
    fn add(&mut self, cells: &[String], rows_max: usize) -> Result<(), String> {
        self.rows += 1;
        self.cells += cells.len();
        self.bytes += cells.iter().map(String::len).sum::<usize>();
        let limits = [
            (self.rows, rows_max, "rows"),
            (self.cells, CELLS_MAX, "cells"),
            (self.bytes, BYTES_MAX, "bytes"),
        ];
        match limits.into_iter().find(|(has, max, _)| has > max) {
            Some((_, max, what)) => {
                Err(format!("the table is too large: it may have at most {max} {what}"))
            }
            None => Ok(()),
        }
    }
}

fn add_error(error: FlowFileError, faults: &mut RowFaults) {
    match error {
        FlowFileError::Line { file, line, what } => faults.add((&file, line, ""), None, &what),
        FlowFileError::Read { file, cause } => faults.add((&file, 0, ""), None, &cause.to_string()),
    }
}
