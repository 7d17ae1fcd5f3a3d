//! Tables of text, plain or gzipped, as spreadsheets, R and pandas save them; errors that name file and line.
//!
//! Streams: holds one line of bounded length at a time. Columns are found by their names, so others may stand
//! beside them. The text is UTF-8, UTF-16 or Windows-1252. Must not know what the columns mean.

mod encoding;

use std::fs::File;
use std::io::{self, BufRead, BufReader, ErrorKind, Read};
use std::path::Path;

use ::csv::{ByteRecord, Reader, ReaderBuilder, Trim};
use flate2::bufread::MultiGzDecoder;

/// Longest line, bytes: a row takes about 60. Bounds what a file without line ends costs.
const LINE_BYTES_MAX: usize = 1_024;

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

/// Reads `N` columns and remembers where it is.
pub struct Table<const N: usize> {
    reader: Reader<ShortLines>,
    file: String,
    delimiter: u8,
    /// Where each column stands.
    places: [usize; N],
    /// Names of all columns, in small letters.
    header: Vec<String>,
    /// Where the row that was read last begins.
    line: u64,
    row: ByteRecord,
    /// The first line that was read as Windows-1252, and its cell.
    recoded: Option<(u64, String)>,
}

impl<const N: usize> Table<N> {
    /// The table in the file `path`, plain or gzipped.
    pub fn open(path: &Path, header: &str) -> Result<Table<N>, FlowFileError> {
        Table::new(open(path)?, path.display().to_string(), header)
    }

    /// Finds the columns of `header`: names with commas between them, each perhaps with other names after `|`.
    pub fn new(source: Source, file: String, header: &str) -> Result<Table<N>, FlowFileError> {
        let failed = |cause| FlowFileError::Read { file: file.clone(), cause };
        let mut source = encoding::without_utf16(source).map_err(failed)?;
        let start = source.fill_buf().map_err(failed)?;
        if let Some((_, what, help)) = PACKED.iter().find(|(first, ..)| start.starts_with(first)) {
            let cause = io::Error::new(ErrorKind::InvalidData, format!("it is {what}: {help}"));
            return Err(FlowFileError::Read { file, cause });
        }
        let mark = if start.starts_with("\u{feff}".as_bytes()) { 3 } else { 0 };
        let is_mac =
            !start.contains(&b'\n') && start.iter().filter(|byte| **byte == b'\r').count() > 1;
        let line_end = if is_mac { b'\r' } else { b'\n' };
        let lines = || start[mark..].split_inclusive(|&byte| byte == line_end);
        let has_columns = |line: &[u8], signs: &[char]| {
            let line = String::from_utf8_lossy(line).to_lowercase();
            let names = line.split(signs).map(|name| name.trim().trim_matches('"'));
            places_of::<N>(header, &names.collect::<Vec<_>>()).is_some()
        };
        let is_usual = |line: &[u8]| has_columns(line, &[',', ';', '\t']);
        let is_header = |line: &[u8]| is_usual(line) || has_columns(line, &['|']);
        let titles = lines().take(TITLE_LINES_MAX + 1).position(is_header).unwrap_or(0);
        let first = lines().nth(titles).unwrap_or_default();
        // Where a comma is the decimal sign, spreadsheets put semicolons between fields. Exchanges publish lists with bars.
        let delimiter = match !is_usual(first) && first.contains(&b'|') {
            true => b'|',
            false => [b';', b'\t'].into_iter().find(|sign| first.contains(sign)).unwrap_or(b','),
        };
        let skipped = mark + lines().take(titles).map(<[u8]>::len).sum::<usize>();
        source.consume(skipped);
        let reader = ReaderBuilder::new()
            .delimiter(delimiter)
            .has_headers(false)
            .flexible(true)
            .trim(Trim::All)
            .from_reader(ShortLines {
                source,
                line_end,
                line: titles as u64,
                row_line: 0,
                line_bytes: 0,
                line_bytes_max: LINE_BYTES_MAX,
            });
        let (places, row) = ([0; N], ByteRecord::new());
        let mut table = Table {
            reader,
            file,
            delimiter,
            places,
            header: Vec::new(),
            line: 0,
            row,
            recoded: None,
        };
        let usual: Vec<_> = header.split(',').filter_map(|names| names.split('|').next()).collect();
        let usual = usual.join(",");
        if !table.read()? {
            table.line = 1;
            return Err(table.fault(format!("file is empty, must start with {usual:?}")));
        }
        let found: Vec<String> =
            table.row.iter().map(|name| String::from_utf8_lossy(name).to_lowercase()).collect();
        let wrong = || table.fault(format!("header is {:?}, must be {usual:?}", found.join(",")));
        table.places = places_of(header, &found).ok_or_else(wrong)?;
        table.header = found;
        Ok(table)
    }

    /// The next row's columns; `None` at the end of the file. Rows without any value are passed over.
    pub fn next_row(&mut self) -> Result<Option<[&str; N]>, FlowFileError> {
        loop {
            if !self.read()? {
                return Ok(None);
            }
            // A table that was copied from Markdown ends with a fence.
            if !self.row.iter().all(|field| field.is_empty() || field == b"```") {
                break;
            }
        }
        let (has, width) = (self.row.len(), self.header.len());
        if has != width {
            let help = match has > width {
                _ if self.hides_rows() => ": a quote in this line is not closed",
                true => ": put quotes around a value that has the separator in it, as in \"1,50\"",
                false => "",
            };
            return Err(self.fault(format!("{has} fields, must be {width}{help}")));
        }
        if self.row.iter().any(|field| std::str::from_utf8(field).is_err()) {
            return Err(
                self.fault("neither UTF-8 nor Windows-1252: save the file as UTF-8".to_owned())
            );
        }
        Ok(Some(self.places.map(|at| std::str::from_utf8(&self.row[at]).unwrap_or_default())))
    }

    fn read(&mut self) -> Result<bool, FlowFileError> {
        self.reader.get_mut().row_line = 0;
        let read = self.reader.read_byte_record(&mut self.row);
        // The reader's own number is that of the first blank line before the row.
        let ShortLines { line, row_line, .. } = *self.reader.get_ref();
        self.line = if row_line > 0 && read.is_ok() { row_line } else { line };
        let cause = match read {
            Ok(found) => {
                self.recode();
                return Ok(found);
            }
            Err(error) => match error.into_kind() {
                ::csv::ErrorKind::Io(cause) => cause,
                other => io::Error::other(format!("{other:?}")),
            },
        };
        match cause.get_ref().is_some_and(|cause| cause.is::<LineTooLong>()) {
            true => Err(self.fault(cause.to_string())),
            false => Err(FlowFileError::Read { file: self.file.clone(), cause }),
        }
    }

    /// Makes UTF-8 of the row's cells that are Windows-1252. Each cell decides for itself.
    fn recode(&mut self) {
        if self.row.as_slice().is_ascii() {
            return;
        }
        let Some(other) = self.row.iter().position(|cell| str::from_utf8(cell).is_err()) else {
            return;
        };
        if let Some(cells) = self.row.iter().map(encoding::text_of).collect::<Option<Vec<_>>>() {
            self.recoded.get_or_insert_with(|| (self.line, cells[other].clone()));
            self.row = cells.into();
        }
    }

    /// The first line so far that was read as Windows-1252, with the cell that showed it.
    pub fn recoded(&self) -> Option<&(u64, String)> {
        self.recoded.as_ref()
    }

    /// From now on a line may have so many bytes.
    pub fn allow_lines_of(&mut self, bytes: usize) {
        self.reader.get_mut().line_bytes_max = bytes;
    }

    /// The sign between its fields.
    pub fn delimiter(&self) -> u8 {
        self.delimiter
    }

    /// True if a quoted cell of the row read last has several lines and the separators of a whole row. Its quote is probably a
    /// stray one.
    pub fn hides_rows(&self) -> bool {
        self.row.iter().any(|cell| {
            cell.iter().any(|byte| b"\r\n".contains(byte))
                && cell.split(|byte| *byte == self.delimiter).count() >= self.header.len()
        })
    }

    /// Another column of the row read last, by its name in small letters; `None` when there is none.
    pub fn other(&self, name: &str) -> Option<&str> {
        let at = self.header.iter().position(|found| found == name)?;
        std::str::from_utf8(self.row.get(at)?).ok()
    }

    /// The names of all columns, in small letters.
    pub fn header(&self) -> &[String] {
        &self.header
    }

    /// The line of the row read last, and all its cells.
    pub fn cells(&self) -> (u64, Vec<String>) {
        (
            self.line,
            self.row.iter().map(|cell| String::from_utf8_lossy(cell).trim().into()).collect(),
        )
    }

    /// An error at the line read last.
    pub fn fault(&self, what: String) -> FlowFileError {
        FlowFileError::Line { file: self.file.clone(), line: self.line, what }
    }
}

/// Where each column of `header` stands among the names `found`. A blank, `_` and `-` are the same.
fn places_of<const N: usize>(header: &str, found: &[impl AsRef<str>]) -> Option<[usize; N]> {
    let plain = |name: &str| name.replace([' ', '-'], "_");
    let found = Vec::from_iter(found.iter().map(|name| plain(name.as_ref())));
    let place = |names: &str| {
        names.split('|').find_map(|name| found.iter().position(|found| *found == plain(name)))
    };
    header.split(',').map(place).collect::<Option<Vec<_>>>()?.try_into().ok()
}

#[derive(thiserror::Error, Debug)]
#[error("longer than {0} bytes")]
struct LineTooLong(usize);

/// Gives one line at a time, so that its number is that of the row which was read last. Ends where a line is too long:
/// a file that is no text may have none that ends.
struct ShortLines {
    source: Source,
    /// Old Macs end lines with a carriage return alone.
    line_end: u8,
    /// Line given last, from 1.
    line: u64,
    /// The first line that is not blank, since this was set to 0.
    row_line: u64,
    /// What was given of it; 0 when it is complete.
    line_bytes: usize,
    line_bytes_max: usize,
}

impl Read for ShortLines {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        if self.line_bytes > self.line_bytes_max + 2 {
            return Err(io::Error::other(LineTooLong(self.line_bytes_max)));
        }
        let found = self.source.fill_buf()?;
        let most = &found[..found.len().min(into.len())];
        let line = most.split_inclusive(|&byte| byte == self.line_end).next().unwrap_or_default();
        let (read, ends) = (line.len(), line.ends_with(&[self.line_end]));
        let is_blank = line.iter().all(|byte| b"\r\n".contains(byte));
        into[..read].copy_from_slice(line);
        self.source.consume(read);
        self.line += u64::from(self.line_bytes == 0 && read > 0);
        if self.row_line == 0 && !is_blank {
            self.row_line = self.line;
        }
        self.line_bytes += read;
        if self.line_bytes > self.line_bytes_max + 2 {
            return Err(io::Error::other(LineTooLong(self.line_bytes_max)));
        }
        if ends {
            self.line_bytes = 0;
        }
        Ok(read)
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
