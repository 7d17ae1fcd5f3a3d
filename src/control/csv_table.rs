//! Tables of text, plain or gzipped, as spreadsheets, R and pandas save them; errors that name file and line.
//!
//! Streams: holds one row of bounded length at a time. Columns are found by their names, so others may stand
//! beside them. Must not know what the columns mean.

use std::fs::File;
use std::io::{self, BufRead, BufReader, Cursor, ErrorKind, Read};
use std::path::Path;

use crate::encoding::{Encoding, UTF_8, decoded};
use ::csv::{Reader, ReaderBuilder, StringRecord, Trim};
use flate2::bufread::MultiGzDecoder;

/// Longest row, bytes: one of order flow takes about 60. Bounds what a file without line ends, or an open quote, costs.
const ROW_BYTES_MAX: usize = 1_024;

/// The header lies within so many bytes of the file's start.
const HEAD_BYTES: usize = 1 << 16;

/// What may stand between fields. Where a comma is the decimal sign, spreadsheets take semicolons. Exchanges publish lists with bars.
const DELIMITERS: [u8; 4] = *b",;\t|";

/// Lines of titles that may stand above the header.
const TITLE_LINES_MAX: usize = 20;

/// A file of flow is not what it should be.
#[derive(thiserror::Error, Debug)]
pub enum FlowFileError {
    /// The host does not give the file.
    #[error("{file}: {cause}")]
    Read {
        /// File as named by the caller.
        file: String,
        /// What the host said.
        cause: std::io::Error,
    },
    /// A line is not as the format says.
    #[error("{file} line {line}: {what}")]
    Line {
        /// File as named by the caller.
        file: String,
        /// Line, from 1 (the header).
        line: u64,
        /// What is there, and what is allowed.
        what: String,
    },
}

/// Where text comes from.
pub type Source = Box<dyn BufRead + Send>;

/// First bytes of what is not read, what it is, and what to do.
const PACKED: [(&[u8], &str, &str); 5] = [
    (
        &[0x28, 0xb5, 0x2f, 0xfd],
        "packed with zstd",
        "unpack it first (zstd -d), or pack it with gzip",
    ),
    (b"BZh", "packed with bzip2", "unpack it first (bunzip2), or pack it with gzip"),
    (
        &[0xfd, b'7', b'z', b'X', b'Z'],
        "packed with xz",
        "unpack it first (unxz), or pack it with gzip",
    ),
    (
        b"PK\x03\x04",
        "a workbook or a zip archive",
        "save a workbook's sheet as CSV, and unpack an archive first (unzip)",
    ),
    (&[0xd0, 0xcf, 0x11, 0xe0], "an old or encrypted Excel workbook", "save its sheet as CSV"),
];

/// Opens `path`; a gzipped file is known by its first two bytes, whatever its name.
pub fn open(path: &Path) -> Result<Source, FlowFileError> {
    let failed = |cause| FlowFileError::Read { file: path.display().to_string(), cause };
    let mut plain = BufReader::with_capacity(1 << 16, File::open(path).map_err(failed)?);
    // RFC 1952, 2.3.1: ID1, ID2. The buffer holds both when the file is that long.
    let gzipped = plain.fill_buf().map_err(failed)?.starts_with(&[0x1f, 0x8b]);
    Ok(if gzipped {
        Box::new(BufReader::with_capacity(1 << 16, MultiGzDecoder::new(plain)))
    } else {
        Box::new(plain)
    })
}

/// The name by which a column is found: in small letters, with `_` for a `-` or blanks.
pub fn column_name(written: &str) -> String {
    Vec::from_iter(written.split_whitespace()).join("_").replace('-', "_").to_lowercase()
}

/// Reads `N` columns and remembers where it is.
pub struct Table<const N: usize> {
    reader: Reader<ShortRows>,
    file: String,
    delimiter: u8,
    /// Where each column stands.
    places: [usize; N],
    /// The lines above the header.
    titles: Vec<String>,
    header: Vec<String>,
    /// Where the row that was read last begins.
    line: u64,
    row: StringRecord,
}

impl<const N: usize> Table<N> {
    /// The table in the file `path`, plain or gzipped.
    pub fn open(path: &Path, header: &str) -> Result<Table<N>, FlowFileError> {
        Table::new(open(path)?, path.display().to_string(), header)
    }

    /// Finds the columns of `header`: names with commas between them, each perhaps with other names after `|`.
    pub fn new(source: Source, file: String, header: &str) -> Result<Table<N>, FlowFileError> {
        Table::in_encoding(source, UTF_8, file, header)
    }

    /// As [`Table::new`], for text in `encoding`.
    pub fn in_encoding(
        mut source: Source,
        encoding: &'static Encoding,
        file: String,
        header: &str,
    ) -> Result<Table<N>, FlowFileError> {
        let failed = |cause| FlowFileError::Read { file: file.clone(), cause };
        let start = source.fill_buf().map_err(failed)?;
        if let Some((_, what, help)) = PACKED.iter().find(|(first, ..)| start.starts_with(first)) {
            return Err(failed(io::Error::new(
                ErrorKind::InvalidData,
                format!("it is {what}: {help}"),
            )));
        }
        let (mut text, mut head) = (decoded(source, encoding), Vec::new());
        text.by_ref().take(HEAD_BYTES as u64).read_to_end(&mut head).map_err(failed)?;
        let layout = Layout::find::<N>(&String::from_utf8_lossy(&head), header);
        if layout.is_none() && head.contains(&0) {
            let cause =
                "it is no text, or UTF-16 without a byte-order mark: save it as CSV in UTF-8";
            return Err(failed(io::Error::new(ErrorKind::InvalidData, cause)));
        }
        let Layout { titles, header_at, delimiter } =
            layout.unwrap_or(Layout { titles: Vec::new(), header_at: 0, delimiter: b',' });
        head.drain(..header_at);
        let rows = ShortRows {
            source: Box::new(BufReader::with_capacity(1 << 16, Cursor::new(head).chain(text))),
            line: titles.len() as u64,
            last: b'\n',
            row_line: None,
            row_bytes: 0,
            row_bytes_max: HEAD_BYTES,
        };
        let reader = ReaderBuilder::new()
            .delimiter(delimiter)
            .has_headers(false)
            .flexible(true)
            .trim(Trim::All)
            .from_reader(rows);
        let mut table = Table {
            reader,
            file,
            delimiter,
            places: [0; N],
            titles,
            header: Vec::new(),
            line: 0,
            row: StringRecord::new(),
        };
        let usual: Vec<_> = header.split(',').filter_map(|names| names.split('|').next()).collect();
        let usual = usual.join(",");
        if !table.read()? {
            table.line = 1;
            return Err(table.fault(format!("file is empty, must start with {usual:?}")));
        }
        let found = table.cells();
        let wrong =
            || table.fault(format!("header is \"{:.200}\", must be {usual:?}", found.join(",")));
        table.places = places_of(header, &found).ok_or_else(wrong)?;
        table.header = found;
        table.allow_rows_of(ROW_BYTES_MAX);
        Ok(table)
    }

    /// The next row's columns; `None` at the end of the file. Rows without any value are passed over.
    pub fn next_row(&mut self) -> Result<Option<[&str; N]>, FlowFileError> {
        if !self.advance()? {
            return Ok(None);
        }
        self.check_fields()?;
        Ok(Some(self.places.map(|at| &self.row[at])))
    }

    /// Reads the next row that has a value, whatever its fields. False at the end of the file. Nothing can be read after an error.
    pub fn advance(&mut self) -> Result<bool, FlowFileError> {
        while self.read()? {
            // A table that was copied from Markdown ends with a fence.
            if !self.row.iter().all(|field| field.is_empty() || field == "```") {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Err unless the row read last has the fields of the header.
    pub fn check_fields(&self) -> Result<(), FlowFileError> {
        let (has, width) = (self.row.len(), self.header.len());
        if self.hides_rows() {
            let what = "a quote in this line is not closed, so the rows below it are part of one cell. Close or remove the quote";
            return Err(self.fault(what.into()));
        }
        if has != width {
            let help = match has > width {
                true => ": put quotes around a value that has the separator in it, as in \"1,50\"",
                false => "",
            };
            return Err(self.fault(format!("{has} fields, must be {width}{help}")));
        }
        Ok(())
    }

    fn read(&mut self) -> Result<bool, FlowFileError> {
        let rows = self.reader.get_mut();
        (rows.row_line, rows.row_bytes) = (None, 0);
        let read = self.reader.read_record(&mut self.row);
        // The reader's own number is that of the first blank line before the row.
        let rows = self.reader.get_ref();
        self.line = rows.row_line.unwrap_or(rows.line);
        read.map_err(|error| match error.into_kind() {
            ::csv::ErrorKind::Io(cause)
                if cause.get_ref().is_some_and(|it| it.is::<RowTooLong>()) =>
            {
                self.fault(cause.to_string())
            }
            ::csv::ErrorKind::Io(cause) => FlowFileError::Read { file: self.file.clone(), cause },
            other => self.fault(format!("{other:?}")),
        })
    }

    /// From now on a row may have so many bytes.
    pub fn allow_rows_of(&mut self, bytes: usize) {
        self.reader.get_mut().row_bytes_max = bytes;
    }

    /// The sign between its fields.
    pub fn delimiter(&self) -> u8 {
        self.delimiter
    }

    /// True if a quoted cell of the row read last has several lines and the separators of a whole row.
    pub fn hides_rows(&self) -> bool {
        self.row.iter().any(|cell| {
            cell.contains(['\r', '\n'])
                && cell.split(char::from(self.delimiter)).count() >= self.header.len()
        })
    }

    /// Another column of the row read last, by its [`column_name`]; `None` when there is none.
    pub fn other(&self, name: &str) -> Option<&str> {
        self.row.get(self.header.iter().position(|found| column_name(found) == name)?)
    }

    /// The lines above the header.
    pub fn titles(&self) -> &[String] {
        &self.titles
    }

    /// The names of all columns, as they are written.
    pub fn header(&self) -> &[String] {
        &self.header
    }

    /// Where the row read last begins.
    pub fn line(&self) -> u64 {
        self.line
    }

    /// All cells of the row read last.
    pub fn cells(&self) -> Vec<String> {
        self.row.iter().map(String::from).collect()
    }

    /// An error at the line read last.
    pub fn fault(&self, what: String) -> FlowFileError {
        FlowFileError::Line { file: self.file.clone(), line: self.line, what }
    }
}

/// What the header says about a file.
struct Layout {
    titles: Vec<String>,
    /// Bytes before the header.
    header_at: usize,
    delimiter: u8,
}

impl Layout {
    /// The header is the first line of `head` that has the columns of `header`.
    fn find<const N: usize>(head: &str, header: &str) -> Option<Layout> {
        let (mut titles, mut rest) = (Vec::new(), head);
        while titles.len() <= TITLE_LINES_MAX {
            let (line, end) = rest.split_at(rest.find(['\r', '\n']).unwrap_or(rest.len()));
            let separates = |delimiter: &u8| {
                let names =
                    line.split(char::from(*delimiter)).map(|name| name.trim().trim_matches('"'));
                places_of::<N>(header, &Vec::from_iter(names)).is_some()
            };
            if let Some(delimiter) = DELIMITERS.into_iter().find(separates) {
                return Some(Layout { titles, header_at: head.len() - rest.len(), delimiter });
            }
            titles.push(line.into());
            rest = end.strip_prefix("\r\n").or(end.get(1..))?;
        }
        None
    }
}

/// Where each column of `header` stands among the names `found`.
fn places_of<const N: usize>(header: &str, found: &[impl AsRef<str>]) -> Option<[usize; N]> {
    let found = Vec::from_iter(found.iter().map(|name| column_name(name.as_ref())));
    let place =
        |names: &str| names.split('|').find_map(|name| found.iter().position(|it| it == name));
    header.split(',').map(place).collect::<Option<Vec<_>>>()?.try_into().ok()
}

#[derive(thiserror::Error, Debug)]
#[error("longer than {0} bytes, or a quote in this line is not closed")]
struct RowTooLong(usize);

/// Gives one line at a time, so that it knows where the row begins that the reader has asked for. Ends where a row is too long.
struct ShortRows {
    source: Source,
    /// Line given last, from 1.
    line: u64,
    /// Byte given last.
    last: u8,
    /// The first line of the row that is not blank.
    row_line: Option<u64>,
    row_bytes: usize,
    row_bytes_max: usize,
}

impl Read for ShortRows {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        let is_end = |byte: &u8| matches!(byte, b'\r' | b'\n');
        let found = self.source.fill_buf()?;
        let piece = found[..found.len().min(into.len())].split_inclusive(is_end).next();
        let Some(piece) = piece else { return Ok(0) };
        let read = piece.len();
        into[..read].copy_from_slice(piece);
        self.source.consume(read);

        let is_crlf = (self.last, into[0]) == (b'\r', b'\n');
        self.line += u64::from(is_end(&self.last) && !is_crlf);
        self.last = into[read - 1];
        if !is_end(&into[0]) {
            self.row_line.get_or_insert(self.line);
        }
        if self.row_line.is_some() {
            self.row_bytes += read;
        }
        match self.row_bytes > self.row_bytes_max + 1 {
            true => Err(io::Error::other(RowTooLong(self.row_bytes_max))),
            false => Ok(read),
        }
    }
}

/// Reads a whole number `min..=max` of field `name`, also as programs print it: 50.0, 1e+05.
pub fn number(name: &str, text: &str, min: u64, max: u64) -> Result<u64, String> {
    whole(text)
        .filter(|value| (min..=max).contains(value))
        .ok_or_else(|| format!("{name} is {text:?}, must be a whole number from {min} to {max}"))
}

fn whole(text: &str) -> Option<u64> {
    let digits = |text: &str| text.bytes().all(|byte| byte.is_ascii_digit());
    if !text.is_empty() && digits(text) {
        return text.parse().ok();
    }
    let (number, power) = text.split_once(['e', 'E']).unwrap_or((text, "0"));
    let (before, behind) = number.split_once('.').unwrap_or((number, ""));
    if before.is_empty() || !digits(before) || !digits(behind) {
        return None;
    }
    let power: usize = power.strip_prefix('+').unwrap_or(power).parse().ok()?;
    let behind = behind.trim_end_matches('0');
    let zeros = power.checked_sub(behind.len()).filter(|&zeros| zeros < 20)?;
    format!("{before}{behind}{}", "0".repeat(zeros)).parse().ok()
}

#[cfg(test)]
mod tests {
    use super::whole;

    #[test]
    fn whole_numbers_as_programs_print_them() {
        for (text, value) in [
            ("42", Some(42)),
            ("18446744073709551615", Some(u64::MAX)),
            ("50.0", Some(50)),
            ("1e+05", Some(100_000)),
            ("3.42E13", Some(34_200_000_000_000)),
            ("1.5", None),
            ("1.55e1", None),
            ("1e-2", None),
            ("1e99", None),
            ("-1", None),
            ("+1", None),
            ("", None),
            (".5", None),
            ("e5", None),
            ("0x10", None),
        ] {
            assert_eq!(whole(text), value, "{text}");
        }
    }
}
