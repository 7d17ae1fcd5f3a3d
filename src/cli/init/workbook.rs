//! One sheet of an .xlsx workbook -> CSV, line for row.
//!
//! A cell's format is part of what its owner sees: the leading zeros of an account's number, `10%` for 0.1, a currency, a date. The usual
//! readers of workbooks drop it, so this one reads the XML. Source: ECMA-376, part 1, sections 18.2 to 18.4 and 18.8.

use anyhow::{Context, bail, ensure};
use roxmltree::{Document, Node};
use std::collections::BTreeMap;
use std::fs::File;
use std::io::Read;
use std::path::Path;
use zip::ZipArchive;

/// Bytes of one part after unpacking at most: a million rows of holdings take a third of it.
const PART_BYTES_MAX: u64 = 512 << 20;
/// Rows and columns of a sheet at most, as in Excel.
const ROWS_MAX: usize = 1 << 20;
const COLUMNS_MAX: usize = 1 << 14;
/// Digits that a spreadsheet keeps of a number.
const DIGITS: usize = 15;

/// True if the file is an .xlsx workbook, whatever its name.
pub fn is_workbook(path: &Path) -> bool {
    Workbook::open(path).is_ok_and(|book| book.0.index_for_name("xl/workbook.xml").is_some())
}

/// The sheet called `wanted`, or else the only one with cells. Err: there is no such sheet, or the file is damaged.
pub fn to_csv(path: &Path, wanted: &str) -> anyhow::Result<Vec<u8>> {
    let convert = || {
        let rows = Workbook::open(path)?.sheet(wanted)?;
        let width = rows.values().map(Vec::len).max().unwrap_or(1);
        let mut out = csv::Writer::from_writer(Vec::new());
        for number in 1..=rows.keys().last().copied().unwrap_or(0) {
            let cells = rows.get(&number).map_or(&[][..], Vec::as_slice);
            out.write_record((0..width).map(|at| cells.get(at).map_or("", String::as_str)))?;
        }
        anyhow::Ok(out.into_inner()?)
    };
    convert().with_context(|| path.display().to_string())
}

/// The rows that have a value, by their number from 1.
type Sheet = BTreeMap<usize, Vec<String>>;

struct Workbook(ZipArchive<File>);

/// The elements of this name below `node`, in any namespace.
fn all<'a, 'x>(node: Node<'a, 'x>, name: &'a str) -> impl Iterator<Item = Node<'a, 'x>> {
    node.descendants().filter(move |inner| inner.tag_name().name() == name)
}

/// The text of a string that may have several runs, without its phonetic hints.
fn text_of(string: Node<'_, '_>) -> String {
    let is_shown = |t: &Node<'_, '_>| t.parent().is_none_or(|up| up.tag_name().name() != "rPh");
    all(string, "t").filter(is_shown).filter_map(|t| t.text()).collect()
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
        let cells =
            Cells { strings, formats: self.part("xl/styles.xml", |root| Ok(formats(root)))? };
        let mut parts = self.sheet_parts()?;
        let is_wanted = |(name, _): &(String, String)| name.trim().eq_ignore_ascii_case(wanted);
        if parts.iter().any(is_wanted) {
            parts.retain(is_wanted);
        }
        let mut found = Vec::new();
        for (name, part) in parts {
            let sheet = self.part(&part, |root| cells.rows(root))?;
            found.extend((!sheet.is_empty()).then_some((name, sheet)));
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

/// The format code of each style of cells. Of the built-in ones only percentages, dates and times matter.
fn formats(styles: Node<'_, '_>) -> Vec<String> {
    let own = all(styles, "numFmts").flat_map(|list| all(list, "numFmt"));
    let own = own.filter_map(|one| one.attribute("numFmtId").zip(one.attribute("formatCode")));
    let codes = BTreeMap::from_iter([("9", "0%"), ("10", "0.00%")].into_iter().chain(own));
    let used = all(styles, "cellXfs").flat_map(|list| all(list, "xf"));
    let code = |style: Node<'_, '_>| {
        let id = style.attribute("numFmtId")?;
        let is_date = matches!(id.parse::<u32>(), Ok(14..=22 | 45..=47));
        codes.get(id).copied().or(is_date.then_some("yyyy"))
    };
    used.map(|style| code(style).unwrap_or_default().into()).collect()
}

/// What the cells of all sheets refer to.
struct Cells {
    strings: Vec<String>,
    formats: Vec<String>,
}

impl Cells {
    fn rows(&self, sheet: Node<'_, '_>) -> anyhow::Result<Sheet> {
        let (mut rows, mut number) = (Sheet::new(), 0);
        for row in all(sheet, "row") {
            number = row.attribute("r").and_then(|text| text.parse().ok()).unwrap_or(number + 1);
            ensure!((1..=ROWS_MAX).contains(&number), "it is damaged: it has a row {number}");
            let mut column = 0;
            for cell in all(row, "c") {
                let letters = cell
                    .attribute("r")
                    .map(|name| name.bytes().take_while(u8::is_ascii_uppercase).take(4));
                let own = letters
                    .map(|all| all.fold(0, |sum, letter| sum * 26 + usize::from(letter - b'@')));
                column = own.unwrap_or(column + 1);
                ensure!(
                    (1..=COLUMNS_MAX).contains(&column),
                    "it is damaged: row {number} has a column {column}"
                );
                let text =
                    self.text(cell).with_context(|| format!("row {number}, column {column}"))?;
                if !text.trim().is_empty() {
                    let cells = rows.entry(number).or_default();
                    cells.resize(cells.len().max(column), String::new());
                    cells[column - 1] = text.replace(['\r', '\n', '\t'], " ");
                }
            }
        }
        Ok(rows)
    }

    fn text(&self, cell: Node<'_, '_>) -> anyhow::Result<String> {
        let value = all(cell, "v").next().and_then(|value| value.text());
        let index = |text: &str| text.parse::<usize>().ok();
        Ok(match (cell.attribute("t").unwrap_or("n"), value) {
            ("inlineStr", _) => text_of(cell),
            ("n", None) if all(cell, "f").next().is_some() => {
                bail!(
                    "its formula has no stored result: open the workbook in a spreadsheet, and save it"
                )
            }
            (_, None) => String::new(),
            ("s", Some(at)) => index(at)
                .and_then(|at| self.strings.get(at))
                .context("its text is missing")?
                .clone(),
            ("b", Some(value)) => (value == "1").to_string(),
            ("n", Some(value)) => {
                let format =
                    cell.attribute("s").and_then(index).and_then(|at| self.formats.get(at));
                number_text(value, format.map_or("", String::as_str)).context("it is no number")?
            }
            (_, Some(text)) => text.into(),
        })
    }
}

/// A stored number with the digits that a spreadsheet shows at most, in a form that a table can read in only one way.
fn number_text(stored: &str, format: &str) -> Option<String> {
    // Further parts are for numbers below 0, for 0 and for text.
    let format = format.split(';').next().unwrap_or_default();
    let (placeholders, currency) = split_format(format);
    if placeholders.contains(['y', 'd', 'h', 'm', 'Y', 'D']) {
        let part = stored
            .parse::<f64>()
            .ok()
            .filter(|part| (0.0..1.0).contains(part) && placeholders.contains('h'));
        let time =
            part.map(|part| rialto_control::config::clock_text((part * 86_400.0).round() as u32));
        return Some(time.unwrap_or("(a date or a time)".into()));
    }
    let is_percent = placeholders.contains('%');
    let value = stored.parse::<f64>().ok().filter(|value| value.is_finite())?;
    let value = if is_percent { value * 100.0 } else { value };
    if value.abs() >= 1e15 {
        // Its last digits are lost. The reader of tables knows this form, and says so.
        return Some(format!("{value:.5E}").replace('E', "E+"));
    }
    let digits = format!("{value:.*e}", DIGITS - 1).parse::<f64>().ok()?.to_string();
    let has_three_decimals =
        digits.split_once('.').is_some_and(|(_, decimals)| decimals.len() == 3);
    let rest = [(has_three_decimals, "0"), (is_percent, "%")]
        .map(|(has, text)| if has { text } else { "" });
    Some(padded(&digits, format).unwrap_or_else(|| format!("{currency}{digits}{}", rest.concat())))
}

/// A format without its literal texts and brackets, and the currency that it shows; that may be empty.
fn split_format(format: &str) -> (String, String) {
    let (mut placeholders, mut currency, mut letters) =
        (String::new(), String::new(), format.chars());
    while let Some(letter) = letters.next() {
        let mut until = |end| String::from_iter(letters.by_ref().take_while(|next| *next != end));
        let literal = match letter {
            '"' => until('"'),
            // Such as `[$€-407]`, with a language. Other brackets have a colour or a condition.
            '[' => until(']')
                .strip_prefix('$')
                .and_then(|own| own.split('-').next())
                .unwrap_or_default()
                .into(),
            '\\' => letters.next().into_iter().collect(),
            // These only make room, as wide as the next letter.
            '_' | '*' => {
                letters.next();
                continue;
            }
            '$' | '€' | '£' | '¥' => letter.into(),
            _ => {
                placeholders.push(letter);
                continue;
            }
        };
        if literal.contains(['$', '€', '£', '¥', '₹']) {
            currency = literal.trim().into();
        }
    }
    (placeholders, currency)
}

/// A whole number in a format such as `00000000` or `000-00000`; `None` for any other number or format.
fn padded(digits: &str, format: &str) -> Option<String> {
    let form = format.replace(['\\', '"'], "");
    let is_form = form.starts_with("00") && form.chars().all(|letter| "0-/".contains(letter));
    if !is_form || !digits.bytes().all(|byte| byte.is_ascii_digit()) {
        return None;
    }
    let mut rest = digits.chars().rev();
    let filled = form
        .chars()
        .rev()
        .map(|letter| if letter == '0' { rest.next().unwrap_or('0') } else { letter });
    let mut backwards = String::from_iter(filled);
    backwards.extend(rest);
    Some(backwards.chars().rev().collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_number_is_written_as_its_owner_sees_it() {
        for (stored, format, text) in [
            ("123456", "00000000", "00123456"),
            ("0.30000000000000004", "", "0.3"),
            ("682147.54000000004", "#,##0.00", "682147.54"),
            ("10.125", "", "10.1250"),
            ("7.0000000000000007E-2", "0%", "7%"),
            ("1.23456789012346E+17", "0", "1.23457E+17"),
            ("10000001", "General", "10000001"),
            ("123", "000\\-00000", "000-00123"),
            ("1234", "00", "1234"),
            ("100", "\"$\"#,##0.00_);[Red]\\(\"$\"#,##0.00\\)", "$100"),
            ("0.125", "#,##0.00\\ [$€-407]", "€0.1250"),
            ("7", "0 \"shares held\"", "7"),
            ("0.66666666666666663", "h:mm AM/PM", "16:00"),
            ("46519", "[$-409]d\\-mmm", "(a date or a time)"),
        ] {
            assert_eq!(number_text(stored, format).as_deref(), Some(text));
        }
    }

    #[test]
    fn cells_keep_their_rows_and_columns() {
        let cells = Cells { strings: vec!["symbol".into()], formats: Vec::new() };
        let read = |rows: &str| {
            cells.rows(Document::parse(&format!("<sheetData>{rows}</sheetData>")).unwrap().root())
        };
        let sheet = read(
            r#"<row r="3"><c r="B3" t="s"><v>0</v></c><c t="b"><v>1</v></c></row>
               <row><c t="inlineStr"><is><r><t>AL</t></r><r><t>PH</t></r><rPh><t>x</t></rPh></is></c><c r="Z4"/></row>"#,
        );
        assert_eq!(
            Vec::from_iter(sheet.unwrap().iter().map(|(n, row)| format!("{n}:{}", row.join(",")))),
            ["3:,symbol,true", "4:ALPH"]
        );
        let fault = read(r#"<row r="2"><c r="C2"><f>A1*2</f><v/></c></row>"#).unwrap_err();
        assert!(
            format!("{fault:#}").starts_with("row 2, column 3: its formula has no stored result")
        );
    }
}
