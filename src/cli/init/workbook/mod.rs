//! One sheet of an .xlsx workbook -> CSV, line for row.
//!
//! A cell's format is part of what its owner sees: the leading zeros of an account's number, `10%` for 0.1, a currency, a date. The usual
//! readers of workbooks drop it, so this one reads the XML. Source: ECMA-376, part 1, sections 18.2 to 18.4 and 18.8.

mod format;

use anyhow::{Context, ensure};
pub use format::Change;
use format::{Shown, Unread};
use roxmltree::{Document, Node};
use std::collections::BTreeMap;
use std::fs::File;
use std::io::Read;
use std::path::Path;
use zip::ZipArchive;

/// Bytes of one part after unpacking at most: a million rows of holdings take a third of it.
const PART_BYTES_MAX: u64 = 512 << 20;
/// Rows of a sheet at most, as in Excel.
const ROWS_MAX: usize = 1 << 20;
/// A value further right is a stray one. Each row would get so many cells.
const COLUMNS_MAX: usize = 512;
/// What the CSV has for a cell that cannot be read.
const UNREAD: &str = "#UNREAD";

/// A sheet as CSV, with what its text does not say.
pub struct Converted {
    /// Each row of the sheet is the line with its number.
    pub csv: Vec<u8>,
    pub remarks: Vec<Remark>,
}

/// What matters about a cell if the table uses it.
pub struct Remark {
    /// From 1.
    pub row: usize,
    /// From 1.
    pub column: usize,
    /// `None` = the cell cannot be read.
    pub change: Option<Change>,
    /// A sentence about it.
    pub text: String,
}

/// Row and column of a cell such as `C2`; 0 for what it lacks.
fn place_of(name: &str) -> (usize, usize) {
    let letters = name.bytes().take_while(u8::is_ascii_uppercase).take(4);
    let column = letters.fold(0, |sum, letter| sum * 26 + usize::from(letter - b'@'));
    (name.trim_start_matches(|it: char| it.is_ascii_uppercase()).parse().unwrap_or(0), column)
}

/// The name of a cell, such as `C2`.
pub fn cell_name(row: usize, column: usize) -> String {
    let rests =
        std::iter::successors(Some(column), |rest| Some((rest - 1) / 26).filter(|it| *it > 0));
    let letters = Vec::from_iter(rests.map(|rest| char::from(b'A' + ((rest - 1) % 26) as u8)));
    format!("{}{row}", String::from_iter(letters.into_iter().rev()))
}

/// True if the file is an .xlsx workbook, whatever its name.
pub fn is_workbook(path: &Path) -> bool {
    Workbook::open(path).is_ok_and(|book| book.0.index_for_name("xl/workbook.xml").is_some())
}

/// The sheet called `wanted`, or else the only one with cells. Err: there is no such sheet, or the file is damaged.
pub fn to_csv(path: &Path, wanted: &str) -> anyhow::Result<Converted> {
    let convert = || {
        let Sheet { rows, remarks } = Workbook::open(path)?.sheet(wanted)?;
        let width = rows.values().map(Vec::len).max().unwrap_or(1);
        let (mut csv, mut lines) = (Vec::new(), 0);
        for (&number, cells) in &rows {
            csv.resize(csv.len() + number - 1 - std::mem::replace(&mut lines, number), b'\n');
            let mut out = csv::WriterBuilder::new().buffer_capacity(256).from_writer(&mut csv);
            out.write_record((0..width).map(|at| cells.get(at).map_or("", String::as_str)))?;
            out.flush()?;
        }
        anyhow::Ok(Converted { csv, remarks })
    };
    convert().with_context(|| path.display().to_string())
}

#[derive(Default)]
struct Sheet {
    /// Those that have a value, by their number from 1.
    rows: BTreeMap<usize, Vec<String>>,
    remarks: Vec<Remark>,
}

struct Workbook(ZipArchive<File>);

/// The elements of this name below `node`, in any namespace.
fn all<'a, 'x>(node: Node<'a, 'x>, name: &'a str) -> impl Iterator<Item = Node<'a, 'x>> {
    node.descendants().filter(move |inner| inner.tag_name().name() == name)
}

/// The text of a string that may have several runs, without its phonetic hints.
fn text_of(string: Node<'_, '_>) -> String {
    let is_shown = |t: &Node<'_, '_>| t.parent().is_none_or(|up| up.tag_name().name() != "rPh");
    all(string, "t").filter(is_shown).filter_map(|t| t.text()).map(unescaped).collect()
}

/// A workbook writes a letter that XML does not allow as `_x000D_`, and the first letter of such a text as `_x005F_`.
fn unescaped(mut text: &str) -> String {
    let mut plain = String::new();
    while let Some((before, rest)) = text.split_once("_x") {
        let code = rest.get(..5).and_then(|it| it.strip_suffix('_'));
        let code = code.filter(|code| code.bytes().all(|byte| byte.is_ascii_hexdigit()));
        let letter = code.and_then(|code| char::from_u32(u32::from_str_radix(code, 16).ok()?));
        plain += before;
        plain += &letter.map_or("_x".into(), String::from);
        text = if letter.is_some() { &rest[5..] } else { rest };
    }
    plain + text
}

impl Workbook {
    fn open(path: &Path) -> anyhow::Result<Workbook> {
        Ok(Workbook(ZipArchive::new(File::open(path)?)?))
    }

    /// What `read` finds in a part of the archive; the default if there is no such part.
    fn part<T: Default>(
        &mut self,
        name: &str,
        read: impl FnOnce(Node<'_, '_>) -> anyhow::Result<T>,
    ) -> anyhow::Result<T> {
        let Some(index) = self.0.index_for_name(name) else { return Ok(T::default()) };
        let mut text = String::new();
        let length = self.0.by_index(index)?.take(PART_BYTES_MAX).read_to_string(&mut text);
        let length = length.with_context(|| format!("its part {name} is damaged"))?;
        ensure!((length as u64) < PART_BYTES_MAX, "it is too large: save the sheet as CSV");
        let document =
            Document::parse(&text).with_context(|| format!("its part {name} is damaged"))?;
        read(document.root_element())
    }

    fn sheet(&mut self, wanted: &str) -> anyhow::Result<Sheet> {
        let strings =
            self.part("xl/sharedStrings.xml", |root| Ok(all(root, "si").map(text_of).collect()))?;
        let formats = self.part("xl/styles.xml", |root| Ok(formats(root)))?;
        // A program that cannot compute writes 0 for each result, and asks the spreadsheet to compute all.
        let lacks_results = self.part("xl/workbook.xml", |root| {
            let is_asked =
                |it: Node<'_, '_>| matches!(it.attribute("fullCalcOnLoad"), Some("1" | "true"));
            Ok(all(root, "calcPr").any(is_asked))
        })?;
        let cells = Cells { strings, formats, lacks_results };
        let mut parts = self.sheet_parts()?;
        let is_wanted = |(name, _): &(String, String)| name.trim().eq_ignore_ascii_case(wanted);
        if parts.iter().any(is_wanted) {
            parts.retain(is_wanted);
        }
        let mut found = Vec::new();
        for (name, part) in parts {
            let sheet = self.part(&part, |root| cells.rows(root))?;
            found.extend((!sheet.rows.is_empty()).then_some((name, sheet)));
        }
        let names = Vec::from_iter(found.iter().map(|(name, _)| format!("{name:?}"))).join(", ");
        ensure!(found.len() <= 1, "it has the sheets {names}: call the right one {wanted:?}");
        Ok(found.pop().context("the sheet is empty")?.1)
    }

    /// The name of each sheet, and of its part.
    fn sheet_parts(&mut self) -> anyhow::Result<Vec<(String, String)>> {
        let parts: BTreeMap<String, String> = self.part("xl/_rels/workbook.xml.rels", |root| {
            let part = |link: Node<'_, '_>| {
                let target = link.attribute("Target")?;
                let name = target.strip_prefix('/').map_or(format!("xl/{target}"), String::from);
                Some((link.attribute("Id")?.into(), name))
            };
            Ok(all(root, "Relationship").filter_map(part).collect())
        })?;
        self.part("xl/workbook.xml", |root| {
            let sheet = |sheet: Node<'_, '_>| {
                let id = sheet.attributes().find(|one| one.name() == "id")?.value();
                Some((sheet.attribute("name")?.into(), parts.get(id)?.clone()))
            };
            Ok(all(root, "sheet").filter_map(sheet).collect())
        })
    }
}

/// The format code of each style of cells; `None` for a built-in format that is not known.
fn formats(styles: Node<'_, '_>) -> Vec<Option<String>> {
    let own = all(styles, "numFmts").flat_map(|list| all(list, "numFmt"));
    let own = own.filter_map(|one| one.attribute("numFmtId").zip(one.attribute("formatCode")));
    let codes = BTreeMap::from_iter(own);
    let used = all(styles, "cellXfs").flat_map(|list| all(list, "xf"));
    let code = |style: Node<'_, '_>| {
        let id = style.attribute("numFmtId").unwrap_or("0");
        let code = codes.get(id).copied().or_else(|| format::built_in(id.parse().ok()?))?;
        Some(if code.is_empty() { "General" } else { code }.into())
    };
    used.map(code).collect()
}

/// What the cells of all sheets refer to.
#[derive(Default)]
struct Cells {
    strings: Vec<String>,
    formats: Vec<Option<String>>,
    /// The stored results of formulas were never computed.
    lacks_results: bool,
}

impl Cells {
    fn rows(&self, xml: Node<'_, '_>) -> anyhow::Result<Sheet> {
        let (mut sheet, mut row) = (Sheet::default(), 0);
        for element in all(xml, "row") {
            row = element.attribute("r").and_then(|text| text.parse().ok()).unwrap_or(row + 1);
            ensure!((1..=ROWS_MAX).contains(&row), "it is damaged: it has a row {row}");
            let mut column = 0;
            for cell in all(element, "c") {
                column = cell.attribute("r").map_or(column + 1, |name| place_of(name).1);
                ensure!(column > 0, "it is damaged: a cell of row {row} has no column");
                sheet.put((row, column), self.shown(cell))?;
            }
        }
        // The owner sees the value in all of them, and only the first one has it.
        for (first, last) in
            all(xml, "mergeCell").filter_map(|it| it.attribute("ref")?.split_once(':'))
        {
            let ((row, column), (last_row, _)) = (place_of(first), place_of(last));
            let value = sheet.rows.get(&row).and_then(|cells| cells.get(column.checked_sub(1)?));
            if value.is_some_and(|value| !value.is_empty()) {
                let (row, column) =
                    if last_row > row { (row + 1, column) } else { (row, column + 1) };
                let text = format!("it is merged with {first}. Give each cell its own value");
                sheet.remarks.push(Remark { row, column, change: None, text });
            }
        }
        Ok(sheet)
    }

    fn shown(&self, cell: Node<'_, '_>) -> Result<Shown, Unread> {
        let (kind, stored) = (cell.attribute("t").unwrap_or("n"), all(cell, "v").next());
        let value = stored.and_then(|value| value.text());
        let has_result = value.is_some() || kind == "str" && stored.is_some();
        if all(cell, "f").next().is_some() && (self.lacks_results || !has_result) {
            return Err(
                "its formula has no stored result. Open the workbook in a spreadsheet, let that \
                        compute all formulas, and save it"
                    .into(),
            );
        }
        let index = |text: &str| text.parse::<usize>().ok();
        let code = self.formats.get(cell.attribute("s").and_then(index).unwrap_or(0));
        let code = code.map_or(Some("General"), Option::as_deref);
        let text = match (kind, value) {
            ("inlineStr", _) => text_of(cell),
            (_, None) => return Ok(Shown { text: String::new(), change: None }),
            ("n", Some(value)) => {
                return format::number(value, code.ok_or("its format is not known")?);
            }
            ("d", _) => return Err("it is a date".into()),
            ("e", Some(error)) => return Err(format!("it shows the error {error}")),
            ("b", Some(value)) => (value == "1").to_string(),
            ("s", Some(at)) => {
                index(at).and_then(|at| self.strings.get(at)).ok_or("its text is missing")?.clone()
            }
            (_, Some(text)) => unescaped(text),
        };
        Ok(Shown { text: format::text(&text, code.unwrap_or("General"))?, change: None })
    }
}

impl Sheet {
    fn put(
        &mut self,
        (row, column): (usize, usize),
        cell: Result<Shown, Unread>,
    ) -> anyhow::Result<()> {
        let mut remark = |change, text| self.remarks.push(Remark { row, column, change, text });
        let text = match cell {
            Ok(Shown { text, change: None }) => text,
            Ok(Shown { text, change: Some((Change::Padded, _)) }) => {
                remark(
                    Some(Change::Padded),
                    "it is a number with decimals. Enter it as text".into(),
                );
                text
            }
            Ok(Shown { text, change: Some((how, stored)) }) => {
                remark(Some(how), format!("it has {stored}, and is read as it is shown: {text:?}"));
                text
            }
            Err(why) => {
                remark(None, why);
                UNREAD.into()
            }
        };
        if !text.trim().is_empty() {
            let name = || cell_name(row, column);
            ensure!(
                column <= COLUMNS_MAX,
                "cell {} has a value, far from any table: clear it",
                name()
            );
            let cells = self.rows.entry(row).or_default();
            cells.resize(cells.len().max(column), String::new());
            cells[column - 1] = text.replace("\r\n", " ").replace(['\r', '\n', '\t'], " ");
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(cells: &Cells, rows: &str) -> anyhow::Result<Sheet> {
        cells.rows(Document::parse(&format!("<sheetData>{rows}</sheetData>")).unwrap().root())
    }

    #[test]
    fn cells_keep_their_rows_and_columns() {
        let cells = Cells { strings: vec!["symbol".into()], ..Cells::default() };
        let sheet = read(
            &cells,
            r#"<row r="3"><c r="B3" t="s"><v>0</v></c><c t="b"><v>1</v></c></row>
               <row><c t="inlineStr"><is><r><t>AL</t></r><r><t>PH</t></r><rPh><t>x</t></rPh></is></c><c r="XFD4"/></row>
               <row><c t="str"><v>a_x000D__x000A_b_x005F_x0041_ _xy</v></c></row>"#,
        );
        assert_eq!(
            Vec::from_iter(
                sheet.unwrap().rows.iter().map(|(n, row)| format!("{n}:{}", row.join(",")))
            ),
            ["3:,symbol,true", "4:ALPH", "5:a b_x0041_ _xy"]
        );
        let stray = read(&cells, r#"<row r="1048576"><c r="XFD1048576"><v>1</v></c></row>"#);
        assert!(stray.err().unwrap().to_string().starts_with("cell XFD1048576 has a value"));
    }

    #[test]
    fn a_formula_counts_only_with_a_result_that_was_computed() {
        for (lacks_results, cell, is_read) in [
            (false, "><f>A1</f><v>0</v>", true),
            (true, "><f>A1</f><v>0</v>", false),
            (true, "><v>0</v>", true),
            (false, "><f>A1</f><v/>", false),
            (false, r#" t="str"><f>A1</f><v/>"#, true),
            (false, r#" t="str"><f>A1</f>"#, false),
            (false, r#" t="e"><f>A1</f><v>#N/A</v>"#, false),
        ] {
            let cells = Cells { lacks_results, ..Cells::default() };
            let sheet = read(&cells, &format!("<row><c{cell}</c></row>")).unwrap();
            assert_eq!(sheet.remarks.is_empty(), is_read, "{cell}");
        }
    }
}
