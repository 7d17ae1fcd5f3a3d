//! A table as people save it -> rows of plain texts, and faults that name file, line and column.
//!
//! One odd row never decides for the others without a word. Must not know what a column means.

mod below;
mod numbers;

pub use below::Below;

use super::table::Fault;
use crate::csv_table::{FlowFileError, Table};
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

/// Further lines that a fault lists at most.
const LINES_LISTED: usize = 5;

/// Longest line, bytes: a paragraph of legal text below a table is one line.
const LINE_BYTES_MAX: usize = 1 << 16;
/// Characters of such a text that a note repeats.
const QUOTED_MAX: usize = 60;

/// A file, a line and a column. Line 0 is the whole file, and an empty column the whole row.
type Place<'a> = (&'a str, u64, &'a str);

/// How bad a finding is.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Level {
    Error,
    Doubt,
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
    /// What cannot be read. If there is any, the doubts are here too: one of them may be the cause.
    pub errors: Vec<Fault>,
    /// What may be read otherwise than it was meant. A new venue and a file of acts refuse it. A venue that exists reads it as
    /// earlier releases did, and warns.
    pub doubts: Vec<Fault>,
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
    fn add_unread(&mut self, place: Place<'_>, value: Option<String>, allowed: &str) {
        self.add(place, value, allowed);
        self.unread.insert((place.0.into(), place.1, place.2.into()));
    }

    /// The same for one of [`Findings::doubts`].
    pub fn doubt(&mut self, place: Place<'_>, value: Option<String>, text: &str) {
        self.push(Level::Doubt, place, value, text);
    }

    /// The same for one of [`Findings::notes`].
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
        self.found.entry(same).or_insert((value, Vec::new())).1.push(line);
    }

    /// [`Findings::errors`].
    pub fn into_faults(self) -> Vec<Fault> {
        self.into_findings().errors
    }

    /// All that was noted.
    pub fn into_findings(self) -> Findings {
        let has_error = self.found.keys().any(|(level, _)| *level == Level::Error);
        let mut all = Vec::from_iter(self.found);
        all.sort_by_key(|((level, [file, ..]), (_, lines))| {
            (self.files.iter().position(|read| read == file), lines[0], *level != Level::Doubt)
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
                Level::Doubt if !has_error => &mut findings.doubts,
                Level::Doubt | Level::Error => &mut findings.errors,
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
        return Some(
            "a spreadsheet has shortened this number, and its last digits are lost. Format the column as text, and enter it again",
        );
    }
    cell.strip_suffix(".0").is_some_and(is_number).then_some(
        "a program has taken this for an amount: it has added .0, and may have dropped leading zeros. Save the column as text",
    )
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
    /// The sign between the file's fields.
    pub delimiter: u8,
}

impl Rows {
    /// Reads the table whose header has the column `first`; `|` stands between its other names. Rows with a fault are left
    /// out, and a file that cannot be read has no columns. O(size of the file).
    pub fn read(path: &Path, first: &str, below: Below, faults: &mut RowFaults) -> Rows {
        let mut all = Rows { file: path.display().to_string(), ..Rows::default() };
        faults.files.push(all.file.clone());
        // A title may be one of the other names.
        let usual = Table::<1>::open(path, first.split('|').next().unwrap_or(first));
        let mut table = match usual.or_else(|_| Table::<1>::open(path, first)) {
            Ok(table) => table,
            Err(error) => {
                add_error(
                    error,
                    " and the other columns, with commas, semicolons, tabs or | between them",
                    faults,
                );
                return all;
            }
        };
        all.columns =
            table.header().iter().map(|name| name.trim().replace([' ', '-'], "_")).collect();
        (all.is_whole, all.delimiter) = (true, table.delimiter());
        table.allow_lines_of(LINE_BYTES_MAX);
        all.read_rows(&mut table, below, faults);
        if let Some((line, cell)) = table.recoded() {
            let note = "is read as Windows-1252. If that looks wrong, save the file as UTF-8";
            faults.note((&all.file, *line, ""), Some(format!("{cell:?}")), note);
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

    fn read_rows(&mut self, table: &mut Table<1>, below: Below, faults: &mut RowFaults) {
        // Lines of text wait until a row shows that they are not below the table.
        let (mut texts, mut faulty) = (Vec::new(), None);
        loop {
            let read = table.next_row().map(|row| row.is_some());
            if let Ok(false) = read {
                break;
            }
            let (line, cells) = table.cells();
            if read.is_ok() && table.hides_rows() {
                let doubt = "a quote in this line is not closed, so the rows below it are read as part of one cell. Close or \
                             remove the quote";
                faults.doubt((&self.file, line, ""), None, doubt);
            }
            let is_stuck = matches!(read, Err(FlowFileError::Read { .. }))
                || read.is_err() && faulty.replace(line) == Some(line);
            let is_set_off =
                !texts.is_empty() || self.rows.last().is_some_and(|row| row.0 + 1 < line);
            let text = below.text_of(&cells, read.is_ok(), is_set_off);
            let row = read.map(|_| (line, cells.clone()));
            match text.filter(|_| !is_stuck && !table.hides_rows()) {
                Some(text) => {
                    texts.push((line, String::from_iter(text.chars().take(QUOTED_MAX)), row))
                }
                None => {
                    texts.drain(..).for_each(|(.., earlier)| self.take(earlier, faults));
                    self.take(row, faults);
                }
            }
            // The reader does not get past a line that is too long.
            if is_stuck {
                break;
            }
        }
        for (line, text, _) in texts {
            let note = "is skipped: it is text below the table";
            faults.note((&self.file, line, ""), Some(format!("{text:?}")), note);
        }
    }

    fn take(&mut self, row: Result<(u64, Vec<String>), FlowFileError>, faults: &mut RowFaults) {
        match row {
            Ok(row) => self.rows.push(row),
            Err(error) => {
                self.is_whole = false;
                add_error(error, "", faults);
            }
        }
    }

    /// The cells of a row that have a value and a named column, with the column's name.
    pub fn named<'a>(&'a self, cells: &'a [String]) -> impl Iterator<Item = (&'a str, &'a str)> {
        let all = self.columns.iter().zip(cells).map(|(name, cell)| (name.as_str(), cell.as_str()));
        all.filter(|(name, cell)| !name.is_empty() && !cell.is_empty())
    }
}

/// `hint` follows the text of an error in a line.
fn add_error(error: FlowFileError, hint: &str, faults: &mut RowFaults) {
    match error {
        FlowFileError::Line { file, line, what } => {
            faults.add((&file, line, ""), None, &(what + hint))
        }
        FlowFileError::Read { file, cause } => faults.add((&file, 0, ""), None, &cause.to_string()),
    }
}
