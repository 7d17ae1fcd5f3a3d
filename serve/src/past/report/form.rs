//! The form of a report's files: CSV after RFC 4180, decimals as text, and no text that is a formula.
//!
//! Each file is written under another name, synced and renamed.

use super::step;
use crate::common::columns::{Kind, Row, Value};
use crate::common::values::Time;
use crate::common::whole_file::{self, Readers, Survives};
use crate::disk::database::check_room;
use csv::ByteRecord;
use rialto_base::types::Nanos;
use std::fmt::{Display, Write};
use std::fs::File;
use std::io;
use std::path::Path;

pub use rialto_base::types::spreadsheet_text as plain;

/// Lines that are written again between two looks at the disk: about 1 MB.
const LINES_PER_LOOK: u64 = 4_096;

/// Writes CSV in the form of all these files.
pub fn writer<W: io::Write>(out: W) -> csv::Writer<W> {
    csv::WriterBuilder::new().terminator(csv::Terminator::CRLF).from_writer(out)
}

/// A CSV file that gets its name when it is complete.
pub struct Draft {
    out: csv::Writer<File>,
    draft: whole_file::Draft,
    /// The line that is being made, and its newest field: their memory is used again.
    line: ByteRecord,
    field: String,
}

impl Draft {
    /// The file `name` in `dir`, with the header line `head`.
    pub fn new(dir: &Path, name: &str, head: &str) -> io::Result<Draft> {
        let (draft, file) = whole_file::Draft::create(&dir.join(name), Readers::Owner)?;
        let mut out = writer(file);
        out.write_record(head.split(','))?;
        Ok(Draft { out, draft, line: ByteRecord::new(), field: String::new() })
    }

    /// Adds a line whose fields are ready.
    pub fn line(&mut self, fields: &[String]) -> io::Result<()> {
        Ok(self.out.write_record(fields)?)
    }

    /// Adds a value of a row to the line that is being made.
    pub fn value(&mut self, kind: Kind, value: Value<'_>) {
        match (kind, value) {
            (Kind::Money, Value::Number(units)) => self.field(Decimal(units.into())),
            (Kind::Time, Value::Number(ns)) => {
                self.field(format_args!("{:#}", Time(Nanos(ns.unsigned_abs()))))
            }
            (_, Value::Number(number)) => self.field(number),
            (_, Value::Text(text)) if may_be_formula(text) => self.field(plain(text)),
            (_, Value::Text(text)) => self.line.push_field(text.as_bytes()),
            (_, Value::Null | Value::Bytes(_)) => self.line.push_field(b""),
        }
    }

    /// Adds a field to the line that is being made.
    pub fn field(&mut self, field: impl Display) {
        self.field.clear();
        let _ = write!(self.field, "{field}");
        self.line.push_field(self.field.as_bytes());
    }

    /// Writes the line that was made.
    pub fn end_line(&mut self) -> io::Result<()> {
        self.out.write_byte_record(&self.line)?;
        self.line.clear();
        Ok(())
    }

    /// Writes the file again, with what `change` makes of each line below the header. Cost: reads and writes all of it,
    /// and the disk has it twice meanwhile. An error if that would take the exchange's share of the disk.
    pub fn rewrite(&mut self, mut change: impl FnMut(&mut ByteRecord)) -> io::Result<()> {
        self.out.flush()?;
        let mut old = csv::Reader::from_path(self.draft.path())?;
        self.out = writer(self.draft.begin_again()?);
        self.out.write_byte_record(old.byte_headers()?)?;
        while old.read_byte_record(&mut self.line)? {
            if old.position().record().is_multiple_of(LINES_PER_LOOK) {
                check_room(self.draft.path()).map_err(io::Error::other)?;
            }
            change(&mut self.line);
            self.end_line()?;
        }
        Ok(())
    }

    /// Hands all lines to the system.
    pub fn flush(&mut self) -> io::Result<()> {
        self.out.flush()
    }

    /// Gives it its name, and returns when the disk has both.
    pub fn finish(mut self) -> io::Result<()> {
        self.out.flush()?;
        step();
        self.draft.publish(self.out.get_ref(), Survives::PowerCut)?;
        step();
        Ok(())
    }
}

/// False for most texts, at little cost.
fn may_be_formula(text: &str) -> bool {
    !text.starts_with(|first: char| first.is_ascii_alphanumeric())
        || text.bytes().any(|b| b == b';')
}

/// An amount in 1/10,000 as a decimal with all its places: `-12.3400`.
pub struct Decimal(pub i128);

impl Display for Decimal {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let (sign, units) = (if self.0 < 0 { "-" } else { "" }, self.0.unsigned_abs());
        match u64::try_from(units) {
            // Much faster than 128 bits.
            Ok(units) => write!(f, "{sign}{}.{:04}", units / 10_000, units % 10_000),
            Err(_) => write!(f, "{sign}{}.{:04}", units / 10_000, units % 10_000),
        }
    }
}

/// Which column of `R` a field of a header line shows. A file says `time` where the table says `time_ns`, and `match` for
/// `match_number`.
pub fn column_of<R: Row>(field: &str) -> Option<usize> {
    let shown = |name: &str| matches!(name.strip_prefix(field), Some("" | "_ns" | "_number"));
    R::TABLE.columns.iter().position(|column| shown(column.name))
}

/// Writes the file `name` into `dir`, with the columns `head` of `rows`.
pub fn export<R: Row>(
    dir: &Path,
    day: &str,
    (name, head): (&str, &str),
    rows: &[R],
) -> io::Result<()> {
    let columns = head.split(',').map(|field| column_of::<R>(field).expect("the table has it"));
    let (columns, mut out) = (Vec::from_iter(columns), Draft::new(dir, name, head)?);
    for row in rows {
        row.values(day, |values| {
            columns.iter().for_each(|at| out.value(R::TABLE.columns[*at].kind, values[*at]));
        });
        out.end_line()?;
    }
    out.finish()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_fields_that_need_quotes_have_them() {
        let dir = tempfile::tempdir().unwrap();
        let mut out = Draft::new(dir.path(), "x.csv", "a,b,c,d,e,f").unwrap();
        out.line(&["", " '#", "1,2", "\"", "\r", "\n"].map(String::from)).unwrap();
        out.finish().unwrap();
        let text = std::fs::read_to_string(dir.path().join("x.csv")).unwrap();
        assert_eq!(text, "a,b,c,d,e,f\r\n, '#,\"1,2\",\"\"\"\",\"\r\",\"\n\"\r\n");
    }

    /// A test cannot fill a disk, so it takes away the file by which the disk is asked.
    #[test]
    fn a_rewrite_asks_for_room_while_it_writes() {
        let dir = tempfile::tempdir().unwrap();
        let mut out = Draft::new(dir.path(), "x.csv", "a").unwrap();
        (0..2 * LINES_PER_LOOK).for_each(|n| out.line(&[n.to_string()]).unwrap());
        let mut lines = 0;
        let done = out.rewrite(|_| {
            lines += 1;
            let _ = std::fs::remove_file(dir.path().join("x.csv.tmp"));
        });
        assert!(done.is_err() && (1..=LINES_PER_LOOK).contains(&lines));
    }

    #[test]
    fn what_a_client_wrote_is_no_formula() {
        let dir = tempfile::tempdir().unwrap();
        let mut out = Draft::new(dir.path(), "x.csv", "id,fee").unwrap();
        for (id, written) in [
            ("=1+1", "'=1+1"),
            ("+1", "'+1"),
            ("-1", "'-1"),
            ("@SUM(A1)", "'@SUM(A1)"),
            ("\t=1", "'\t=1"),
            (" =1", "' =1"),
            ("＝1", "'＝1"),
            ("a;=1;b;\"@c", "a;'=1;b;'\"@c"),
            ("a=1", "a=1"),
            ("", ""),
        ] {
            out.value(Kind::Text, Value::Text(id));
            // A rebate stays a number.
            out.value(Kind::Money, Value::Number(-25_000));
            assert_eq!(out.line, [written, "-2.5000"][..]);
            out.end_line().unwrap();
        }
    }
}
