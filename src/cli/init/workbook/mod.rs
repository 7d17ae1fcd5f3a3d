//! One sheet of an .xlsx workbook -> CSV, line for row.
//!
//! `calamine` reads the cells. One that cannot be taken gets [`UNREAD`] and the reason as its text, so it is a fault only if the
//! table uses it.

mod format;

use anyhow::{Context, ensure};
use calamine::{DataRef, Reader, SheetType, Xlsx};
use rialto_base::types::text::clock_text;
use rialto_control::config::lists::List;
use rialto_control::config::rows::{BYTES_MAX, CELLS_MAX, ROWS_MAX, UNREAD};
use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, BufReader, Read};
use std::path::Path;
use zip::ZipArchive;

/// Unpacked bytes of a worksheet at most, which is read as a stream: 700,000 rows of holdings.
const SHEET_BYTES_MAX: u64 = 128 << 20;
/// The same for the texts, the styles and each other part, which are held in memory.
const PART_BYTES_MAX: u64 = 32 << 20;
/// A value further right is a stray one. Each row would get so many cells.
const COLUMNS_MAX: u32 = 512;

const MAIN_PART: &str = "xl/workbook.xml";

const NOT_COMPUTED: &str = "its formula has no computed result. Opening and saving is not enough: recalculate all \
    (Ctrl+Alt+F9 in Excel, Ctrl+Shift+F9 in LibreOffice), and save. If all results are 0, paste them as values";

type Workbook = Xlsx<BufReader<File>>;

/// Row and column of a cell, from 0.
pub type Position = (u32, u32);

/// A sheet as CSV.
pub struct Converted {
    /// Each row of the sheet is the line with its number.
    pub csv: Vec<u8>,
    /// The numbers with decimals. Their text may have other zeros at its end than the screen, so it is no name.
    pub decimals: Vec<Position>,
}

/// The name of a cell, such as `C2`.
pub fn cell_name((row, column): Position) -> String {
    let rests = std::iter::successors(Some(column), |rest| (rest / 26).checked_sub(1));
    let letters = Vec::from_iter(rests.map(|rest| char::from(b'A' + (rest % 26) as u8)));
    format!("{}{}", String::from_iter(letters.into_iter().rev()), u64::from(row) + 1)
}

fn archive(path: &Path) -> anyhow::Result<ZipArchive<File>> {
    Ok(ZipArchive::new(File::open(path)?)?)
}

/// True if the file is an .xlsx workbook, whatever its name.
pub fn is_workbook(path: &Path) -> bool {
    archive(path).is_ok_and(|archive| archive.index_for_name(MAIN_PART).is_some())
}

/// The sheet with the name of the table `list`, or else the only one with its header. Err: there is no such sheet, or the file is damaged or too large.
pub fn to_csv(path: &Path, list: &List) -> anyhow::Result<Converted> {
    let convert = || {
        let mut archive = archive(path)?;
        check_sizes(&mut archive)?;
        // A program that cannot compute writes 0 for each result, and asks the spreadsheet to compute all.
        let main = io::read_to_string(archive.by_name(MAIN_PART)?)?;
        let lacks_results =
            ["fullCalcOnLoad=\"1\"", "fullCalcOnLoad=\"true\""].iter().any(|it| main.contains(it));
        let mut book: Workbook = calamine::open_workbook(path).context("it is damaged")?;
        let (names, mut found) = (sheet_names(&book, list.key), Vec::new());
        for name in &names {
            let mut sheet = Sheet::read(&mut book, name)?;
            sheet.mark_formulas(&mut book, name, lacks_results)?;
            sheet.mark_merged(&mut book, name)?;
            let csv = sheet.csv()?;
            if names.len() == 1 || list.has_header_in(csv.clone()) {
                found.push(Converted { csv, decimals: sheet.decimals });
            }
            if found.len() > 1 {
                break;
            }
        }
        let only = found.pop().filter(|_| found.is_empty());
        only.with_context(|| {
            format!("it has the sheets {names:?}: call the right one {:?}", list.key)
        })
    };
    convert().with_context(|| path.display().to_string())
}

/// `calamine` has no limit, and the sizes that an archive states may be wrong.
fn check_sizes(archive: &mut ZipArchive<File>) -> anyhow::Result<()> {
    for index in 0..archive.len() {
        let part = archive.by_index(index)?;
        let name = part.name()?.into_owned();
        let max = if name.contains("worksheets/") { SHEET_BYTES_MAX } else { PART_BYTES_MAX };
        let bytes = io::copy(&mut part.take(max + 1), &mut io::sink());
        let bytes = bytes.with_context(|| format!("its part {name} is damaged"))?;
        ensure!(
            bytes <= max,
            "its part {name} has more than {} MiB: save the sheet as CSV",
            max >> 20
        );
    }
    Ok(())
}

/// The worksheet called `wanted`, or else all.
fn sheet_names(book: &Workbook, wanted: &str) -> Vec<String> {
    let sheets = book.sheets_metadata().iter().filter(|sheet| sheet.typ == SheetType::WorkSheet);
    let names = Vec::from_iter(sheets.map(|sheet| sheet.name.clone()));
    match names.iter().find(|name| name.trim().eq_ignore_ascii_case(wanted)) {
        Some(name) => vec![name.clone()],
        None => names,
    }
}

/// The text of a cell with the format `code`. Err: why it cannot be taken.
fn text_of(value: &DataRef<'_>, code: &str) -> Result<String, String> {
    match value {
        DataRef::Empty => Ok(String::new()),
        DataRef::String(text) => Ok(text.clone()),
        DataRef::SharedString(text) => Ok(text.to_string()),
        DataRef::Bool(flag) => Ok(flag.to_string()),
        DataRef::Int(number) => format::number(*number as f64, code),
        DataRef::Float(number) => format::number(*number, code),
        DataRef::DateTime(time) if (0.0..1.0).contains(&time.as_f64()) => {
            Ok(clock_text((time.as_f64() * 86_400.0).round() as u32))
        }
        DataRef::Error(error) => Err(format!("it shows the error {error}")),
        _ => Err("it is a date".into()),
    }
}

#[derive(Default)]
struct Sheet {
    /// Those that have a value.
    cells: BTreeMap<Position, String>,
    bytes: usize,
    decimals: Vec<Position>,
}

impl Sheet {
    fn read(book: &mut Workbook, name: &str) -> anyhow::Result<Sheet> {
        let (mut sheet, mut cells) = (Sheet::default(), book.worksheet_cells_reader(name)?);
        while let Some((cell, style)) = cells.next_cell_with_style_id()? {
            let format = cells.styles().get(style).and_then(|style| style.number_format.as_ref());
            let code = format.map_or("General", |format| &format.format_code);
            if matches!(cell.get_value(), DataRef::Float(number) if number.fract().abs() > 0.0) {
                sheet.decimals.push(cell.get_position());
            }
            sheet.put(cell.get_position(), text_of(cell.get_value(), code))?;
        }
        Ok(sheet)
    }

    /// Marks the formulas whose stored results were never computed. LibreOffice keeps the zeros of a program that cannot
    /// compute, and drops its request. So formulas that are all 0 count as such too.
    fn mark_formulas(
        &mut self,
        book: &mut Workbook,
        name: &str,
        lacks_results: bool,
    ) -> anyhow::Result<()> {
        let (mut with_result, mut are_all_zero) = (Vec::new(), true);
        let mut cells = book.worksheet_cells_reader(name)?;
        while let Some(cell) = cells.next_cell_with_formula_metadata()? {
            match cell.value {
                _ if cell.formula.is_none() => {}
                DataRef::Empty => self.put(cell.pos, Err(NOT_COMPUTED.into()))?,
                value => {
                    are_all_zero &= value == DataRef::Float(0.0);
                    with_result.push(cell.pos);
                }
            }
        }
        if lacks_results || are_all_zero {
            with_result.into_iter().try_for_each(|at| self.put(at, Err(NOT_COMPUTED.into())))?;
        }
        Ok(())
    }

    /// The owner sees a value in all merged cells, and only the first one has it. A text that has its rows alone is left as it is.
    fn mark_merged(&mut self, book: &mut Workbook, name: &str) -> anyhow::Result<()> {
        for merged in book.merge_cells_by_sheet_name(name)? {
            let (row, column) = merged.start;
            let next = match merged.end.0 > row {
                true => (row + 1, column),
                false => (row, column.saturating_add(1)),
            };
            let has_neighbors = self
                .cells
                .range((next.0, 0)..=(next.0, COLUMNS_MAX))
                .any(|(at, _)| *at != merged.start);
            if self.cells.contains_key(&merged.start) && has_neighbors {
                let why = format!(
                    "it is merged with {}. Give each cell its own value",
                    cell_name(merged.start)
                );
                self.put(next, Err(why))?;
            }
        }
        Ok(())
    }

    fn put(&mut self, at: Position, text: Result<String, String>) -> anyhow::Result<()> {
        let text = text.unwrap_or_else(|why| format!("{UNREAD}cell {}: {why}", cell_name(at)));
        if text.trim().is_empty() {
            return Ok(());
        }
        let is_near = (at.0 as usize) < ROWS_MAX && at.1 < COLUMNS_MAX;
        ensure!(is_near, "cell {} has a value, far from any table: clear it", cell_name(at));
        self.bytes += text.len();
        ensure!(
            self.bytes <= BYTES_MAX,
            "the table is too large: it may have at most {BYTES_MAX} bytes"
        );
        self.cells.insert(at, text.replace("\r\n", " ").replace(['\r', '\n', '\t'], " "));
        Ok(())
    }

    fn csv(&self) -> anyhow::Result<Vec<u8>> {
        let last_column = self.cells.keys().map(|at| at.1).max().unwrap_or(0);
        let (mut csv, mut lines, mut cells) = (Vec::new(), 0, 0);
        while let Some((&(row, _), _)) = self.cells.range((lines, 0)..).next() {
            cells += last_column as usize + 1;
            ensure!(
                cells <= CELLS_MAX,
                "the table is too large: it may have at most {CELLS_MAX} cells"
            );
            csv.resize(csv.len() + (row - lines) as usize, b'\n');
            let mut out = csv::WriterBuilder::new().buffer_capacity(256).from_writer(&mut csv);
            out.write_record(
                (0..=last_column)
                    .map(|column| self.cells.get(&(row, column)).map_or("", String::as_str)),
            )?;
            out.flush()?;
            lines = row + 1;
        }
        Ok(csv)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rialto_control::config::lists::LISTS;
    use std::io::Write;

    /// The CSV of a workbook with these rows. `main`: more for its main part.
    fn csv_of(rows: &str, main: &str) -> anyhow::Result<String> {
        let link = |kind, target| {
            format!(
                r#"<Relationships><Relationship Id="1" Type="x/relationships/{kind}" Target="{target}"/></Relationships>"#
            )
        };
        let file = tempfile::NamedTempFile::new()?;
        let mut archive = zip::ZipWriter::new(file.as_file());
        for (name, text) in [
            ("_rels/.rels", link("officeDocument", MAIN_PART)),
            ("xl/_rels/workbook.xml.rels", link("worksheet", "worksheets/1.xml")),
            (
                MAIN_PART,
                format!(
                    r#"<workbook><sheets><sheet name="a" r:id="1"/></sheets>{main}</workbook>"#
                ),
            ),
            (
                "xl/sharedStrings.xml",
                format!("<sst><si><t>symbol</t></si><si><t>{}</t></si></sst>", "x".repeat(32_000)),
            ),
            (
                "xl/worksheets/1.xml",
                format!("<worksheet><sheetData>{rows}</sheetData></worksheet>"),
            ),
        ] {
            archive.start_file(name, zip::write::SimpleFileOptions::default())?;
            archive.write_all(text.as_bytes())?;
        }
        archive.finish()?;
        Ok(String::from_utf8(to_csv(file.path(), &LISTS[0])?.csv)?)
    }

    #[test]
    fn cells_keep_their_rows_and_columns() {
        let rows = r#"<row r="3"><c r="B3" t="s"><v>0</v></c><c t="b"><v>1</v></c></row><row><c><v>7</v></c><c r="XFD4"/></row>"#;
        assert_eq!(csv_of(rows, "").unwrap(), "\n\n,symbol,true\n7,,\n");
    }

    #[test]
    fn a_small_file_cannot_make_a_large_table() {
        for (rows, why) in [
            (r#"<row><c r="XFD1048576"><v>1</v></c></row>"#.into(), "cell XFD1048576 has a value"),
            (r#"<row><c t="s"><v>1</v></c></row>"#.repeat(3_000), "at most 67108864 bytes"),
        ] {
            let told = format!("{:#}", csv_of(&rows, "").unwrap_err());
            assert!(told.contains(why), "{told}");
        }
    }

    #[test]
    fn a_formula_counts_only_with_a_result_that_was_computed() {
        let asks = r#"<calcPr fullCalcOnLoad="1"/>"#;
        for (main, cells, is_read) in [
            ("", "<c><f>A1</f><v>0</v></c><c><f>A2</f><v>5</v></c>", true),
            (asks, "<c><f>A1</f><v>0</v></c><c><f>A2</f><v>5</v></c>", false),
            ("", "<c><f>A1</f><v>0</v></c><c><f>A2</f><v>0</v></c>", false),
            (asks, "<c><v>0</v></c>", true),
            ("", "<c><f>A1</f><v/></c>", false),
            ("", r#"<c><v>1</v></c><c t="str"><f>A1</f><v/></c>"#, true),
            ("", r#"<c t="e"><f>A1</f><v>#N/A</v></c>"#, false),
        ] {
            let csv = csv_of(&format!("<row>{cells}</row>"), main).unwrap();
            assert_eq!(!csv.contains(UNREAD), is_read, "{cells}: {csv}");
        }
    }
}
