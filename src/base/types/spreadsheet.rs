//! Texts in CSV files, which people open in spreadsheets.

/// A spreadsheet takes a cell that begins with one of these for a formula.
const SIGNS: [char; 11] = ['=', '+', '-', '@', '＝', '＋', '－', '＠', '\t', '\r', '\0'];

/// A text that no spreadsheet takes for a formula: clients choose some of them, and a formula can send what is in the
/// table. The apostrophe is the usual way (OWASP, CSV Injection); quotes do not help. Numbers may begin with a minus.
/// Where the comma is the decimal sign, spreadsheets begin a new cell at each semicolon.
pub fn spreadsheet_text(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    for cell in text.split_inclusive(';') {
        if cell.trim_start_matches([' ', '"']).starts_with(SIGNS) {
            out.push('\'');
        }
        out.push_str(cell);
    }
    out
}
