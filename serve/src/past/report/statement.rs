//! A firm's statement: its own rows of the CSV files of a day's report.
//!
//! Consumes the files of complete reports, of any release, and nothing else; produces CSV in pieces, so memory does not
//! grow with the day. Everything here blocks. Must not know who asks.

use super::files::SUMMARY;
use super::form::{plain, writer};
use super::{acts, changes, regulation, settlement, trading};
use crate::common::digests::Checked;
use csv::ByteRecord;
use rialto_store::is_day;
use std::io::{self, Read};
use std::path::{Path, PathBuf};

/// The files that a statement has.
pub const FILES: [&str; 11] = [
    "executions.csv",
    "positions.csv",
    "cash.csv",
    "transfers.csv",
    "adjustments.csv",
    "fees.csv",
    "busts.csv",
    "carried.csv",
    settlement::FILES[1].0,
    changes::FILES[1].0,
    regulation::FILES[1].0,
];
/// Columns that tell of the other side of a match.
const OF_OTHERS: [&[u8]; 2] = [b"other_seq", b"other_firm"];
/// Rows that are read for one piece: about 1 MB.
const ROWS: usize = if cfg!(test) { 50 } else { 4_096 };

/// Where the reports are. `own`: the data directory of the services.
pub(super) fn reports(own: &Path) -> PathBuf {
    own.join("private/reports")
}

/// Names of the days whose report is complete, the oldest first.
pub fn days(own: &Path) -> io::Result<Vec<String>> {
    let entries = match reports(own).read_dir() {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
        entries => entries?,
    };
    let mut days = Vec::new();
    for entry in entries {
        let name = entry?.file_name().into_string().unwrap_or_default();
        if is_complete(own, &name)? {
            days.push(name);
        }
    }
    days.sort();
    Ok(days)
}

fn is_complete(own: &Path, day: &str) -> io::Result<bool> {
    Ok(is_day(day) && reports(own).join(day).join(SUMMARY).try_exists()?)
}

/// The header line of `file`, if the report in `dir` is of a release that did not write it: no such rows are known.
fn head_if_newer(dir: &Path, file: &str) -> io::Result<Option<&'static str>> {
    // Each group came together with a column of an older file.
    let groups = [
        (&acts::FILES[..], "cash.csv", "deposited"),
        (&trading::FILES, "executions.csv", "busted"),
        (&changes::FILES, "cash.csv", "account_id"),
        (&regulation::FILES, "cash.csv", "account_id"),
    ];
    for (files, older, column) in groups {
        if let Some((_, head)) = files.iter().copied().find(|(name, _)| *name == file) {
            let mut older = csv::Reader::from_reader(Checked::open(&dir.join(older))?.reader(0));
            let is_known = older.byte_headers()?.iter().any(|name| name == column.as_bytes());
            return Ok((!is_known).then_some(head));
        }
    }
    Ok(None)
}

/// One file of a statement, while it is read.
pub struct Statement {
    file: csv::Reader<Box<dyn Read + Send>>,
    /// The firm's names, and the same as `executions.csv` writes them.
    firm: Vec<String>,
    firm_column: usize,
    /// The columns that the firm gets.
    columns: Vec<usize>,
    /// The header line, until it is handed out.
    head: Option<ByteRecord>,
}

impl Statement {
    /// Opens `file` of `day` for the firm with these `names`. `None`: the day has no complete report, the file is none of [`FILES`], or
    /// it is the settlement of a report of release 0.2.0.
    pub fn open(
        own: &Path,
        day: &str,
        file: &str,
        names: &[String],
    ) -> io::Result<Option<Statement>> {
        if !FILES.contains(&file) || !is_day(day) {
            return Ok(None);
        }
        let dir = reports(own).join(day);
        if dir.join(format!("{SUMMARY}.tmp")).exists() {
            return Ok(None);
        }
        match Checked::open(&dir.join(SUMMARY)) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            summary => summary?,
        };
        if file == settlement::FILES[1].0 && head_if_newer(&dir, "busts.csv")?.is_some() {
            return Ok(None);
        }
        let bytes: Box<dyn Read + Send> = match head_if_newer(&dir, file)? {
            Some(head) => Box::new(head.as_bytes()),
            None => Box::new(Checked::open(&dir.join(file))?.reader(0)),
        };
        let mut file = csv::Reader::from_reader(bytes);
        let head = file.byte_headers()?.clone();
        let firm_column = head.iter().position(|name| name == b"firm");
        Ok(Some(Statement {
            file,
            firm: names.iter().flat_map(|name| [name.clone(), plain(name)]).collect(),
            firm_column: firm_column
                .ok_or_else(|| io::Error::other("a report has no column firm"))?,
            columns: (0..head.len()).filter(|at| !OF_OTHERS.contains(&&head[*at])).collect(),
            head: Some(head),
        }))
    }

    /// The next whole lines, perhaps none; `None` at the end. A row with too few or too many fields is an error.
    pub fn next_piece(&mut self) -> io::Result<Option<Vec<u8>>> {
        if self.file.is_done() && self.head.is_none() {
            return Ok(None);
        }
        let mut out = writer(Vec::new());
        let mut write =
            |row: &ByteRecord| out.write_record(self.columns.iter().map(|at| &row[*at]));
        if let Some(head) = self.head.take() {
            write(&head)?;
        }
        let mut row = ByteRecord::new();
        for _ in 0..ROWS {
            if !self.file.read_byte_record(&mut row)? {
                break;
            }
            if self.firm.iter().any(|name| name.as_bytes() == &row[self.firm_column]) {
                write(&row)?;
            }
        }
        out.into_inner().map(Some).map_err(|error| error.into_error())
    }
}

#[cfg(test)]
mod tests {
    use super::super::day::DayReport;
    use super::super::tests::{CONFIG, DAY, make, store_acts};
    use super::*;

    fn read(own: &Path, file: &str, firm: &str) -> io::Result<String> {
        let mut statement = Statement::open(own, DAY, file, &[firm.into()])?.expect("a report");
        let pieces = std::iter::from_fn(|| statement.next_piece().transpose());
        Ok(String::from_utf8(pieces.collect::<io::Result<Vec<_>>>()?.concat()).unwrap())
    }

    #[test]
    fn each_row_is_in_the_statement_of_its_firm_and_names_no_other() {
        let home = tempfile::tempdir().unwrap();
        let own = home.path();
        let random = store_acts(own, DAY);
        let dir = reports(own).join(DAY);
        assert_eq!(days(own).unwrap(), [""; 0]);
        make(&DayReport {
            data: &own.join("data"),
            day: DAY,
            dir: dir.clone(),
            sqlite: true,
            config: &CONFIG,
        });
        assert_eq!(days(own).unwrap(), [DAY]);
        let firms: Vec<_> =
            random.exchange.roster().firms.iter().map(|firm| firm.name.text()).collect();
        for file in FILES {
            let mut rows = 0;
            for firm in &firms {
                let text = read(own, file, firm).unwrap();
                assert!(text.starts_with("day,") && !text.contains("other_"), "{text}");
                assert!(firms.iter().all(|name| !text.contains(name) || name == firm), "{text}");
                rows += text.lines().count() - 1;
            }
            let all = std::fs::read_to_string(dir.join(file)).unwrap();
            assert_eq!(rows, all.lines().count() - 1, "{file}");
            assert_eq!(read(own, file, "NONE").unwrap().lines().count(), 1, "{file}");
        }
        let is_there =
            |day: &str, file: &str| Statement::open(own, day, file, &firms[..1]).unwrap().is_some();
        assert!(
            !is_there(DAY, "acts.csv") && !is_there(DAY, SUMMARY) && !is_there(DAY, "report.db")
        );
        assert!(!is_there(DAY, "obligations.csv"));
        assert!(!is_there(&format!("{DAY}/../{DAY}"), FILES[0]));

        std::fs::remove_file(dir.join(FILES[3])).unwrap();
        assert!(read(own, FILES[3], &firms[0]).is_err(), "the file is lost");
        std::fs::write(dir.join(FILES[2]), "day,firm,account\r\n").unwrap();
        assert!(read(own, FILES[2], &firms[0]).is_err(), "it is cut behind a whole line");
        crate::common::digests::forget(&dir).unwrap();
        let of_old_report = read(own, FILES[3], &firms[0]).unwrap();
        assert_eq!(of_old_report, format!("{}\r\n", acts::FILES[1].1));
        std::fs::write(dir.join(FILES[2]), "day,firm,account\r\n2026-03-06,ALFA,A").unwrap();
        assert!(read(own, FILES[2], &firms[0]).is_err(), "a row is cut");
        std::fs::remove_file(dir.join("fees.csv")).unwrap();
        assert!(read(own, "fees.csv", &firms[0]).is_err(), "the file is lost");
        std::fs::write(dir.join(FILES[0]), "day,firm,api_key\r\n").unwrap();
        assert_eq!(read(own, "fees.csv", &firms[0]).unwrap().trim_end(), trading::FILES[0].1);
        assert!(!is_there(DAY, "settlement.csv"), "an empty file would say that nothing is owed");
        std::fs::remove_file(dir.join(SUMMARY)).unwrap();
        assert!(!is_there(DAY, FILES[0]) && days(own).unwrap().is_empty());
    }
}
