//! Records as a table of text.

use super::record::Record;
use comfy_table::{CellAlignment, Table, presets};

/// A line of headings that begins with `title`, then a line for each record. Every line ends with a newline.
///
/// There is a column for each heading of any record, as wide as its longest text. A record that lacks it leaves a gap.
pub fn table<'a>(title: &str, records: impl IntoIterator<Item = &'a Record>) -> String {
    let records = Vec::from_iter(records);
    let mut headings = Vec::new();
    for cell in records.iter().flat_map(|record| &record.cells) {
        if !headings.contains(&cell.heading.as_str()) {
            headings.push(cell.heading.as_str());
        }
    }
    let mut table = Table::new();
    table.load_style(presets::NOTHING).set_header([&[title], &headings[..], &[""]].concat());
    for record in records {
        let texts = headings.iter().map(|heading| {
            let cell = record.cells.iter().find(|cell| cell.heading == *heading);
            cell.map_or("", |cell| &cell.text)
        });
        let notes = record.notes.join("; ");
        table.add_row([record.name.as_str()].into_iter().chain(texts).chain([notes.as_str()]));
    }
    for column in table.column_iter_mut() {
        column.set_padding((0, 2));
        if (1..=headings.len()).contains(&column.index) {
            column.set_cell_alignment(CellAlignment::Right);
        }
    }
    table.trim_fmt() + "\n"
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::runner::Format::Time;

    #[test]
    fn columns_are_found_by_heading_and_fit_their_text() {
        let records = [
            Record::new("echo").column("p50", Time, 7_322).field("path", "udp"),
            Record::new("3 voters").count("orders", 12).column("p50", Time, f64::NAN),
            Record::new("peer").count("orders", 5).notes(["slow".into(), "stopped".into()]),
        ];
        let expected = [
            "rows          p50  orders\n",
            "echo      7.32 µs\n",
            "3 voters        -      12\n",
            "peer                    5  slow; stopped\n",
        ];
        assert_eq!(table("rows", &records), expected.concat());
        assert_eq!(table("rows", []), "rows\n");
    }
}
