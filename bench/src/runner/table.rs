//! Records as a table of text.

use super::record::Record;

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
    let mut lines = vec![String::new(); 1 + records.len()];
    append(&mut lines, Align::Left, title, records.iter().map(|record| record.name.clone()));
    for heading in headings {
        let texts = records.iter().map(|record| {
            let cell = record.cells.iter().find(|cell| cell.heading == heading);
            cell.map(|cell| cell.text.clone()).unwrap_or_default()
        });
        append(&mut lines, Align::Right, heading, texts);
    }
    append(&mut lines, Align::Left, "", records.iter().map(|record| record.notes.join("; ")));
    lines.iter().flat_map(|line| [line.trim_end(), "\n"]).collect()
}

enum Align {
    Left,
    Right,
}

/// Appends one column to the lines.
fn append(lines: &mut [String], align: Align, heading: &str, texts: impl Iterator<Item = String>) {
    let texts = Vec::from_iter(std::iter::once(heading.to_string()).chain(texts));
    let width = texts.iter().map(|text| text.chars().count()).max().unwrap_or(0);
    for (line, text) in lines.iter_mut().zip(texts) {
        *line += &match align {
            Align::Left => format!("{text:<width$}  "),
            Align::Right => format!("{text:>width$}  "),
        };
    }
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
