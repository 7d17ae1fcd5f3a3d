//! Keeps the tables of the Wireshark dissector equal to the layouts. `UPDATE_DOCS=1 cargo test dissector` writes them.

use super::itch::FeedMessage;
use super::layout::{Field, Form, Layout, Wire};
use super::ouch::*;
use super::{mold, session};

const FILE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../client/rialto.lua");
const BEGIN: &str = "-- generated: begin\n";
const END: &str = "-- generated: end\n";

/// Each field as `name offset bytes form`, for a layout that begins at `start`.
fn words(fields: &[Field], start: usize) -> String {
    let word = |field: &Field| match field.form {
        Form::Fields(inner) => words(inner, start + field.offset),
        form => format!("{} {} {} {form:?}", field.name, start + field.offset, field.bytes),
    };
    fields.iter().map(word).collect::<Vec<_>>().join(", ")
}

fn row(letter: u8, name: &str, fields: &str) -> String {
    format!("    {} = {{ \"{name}\", \"{fields}\" }},\n", char::from(letter))
}

fn rows(layouts: &[Layout]) -> String {
    layouts.iter().map(|m| row(m.letter.unwrap(), m.name, &words(m.fields, 0))).collect()
}

/// Rows for messages that have the fields of `layout` under other letters and names.
fn rows_like(layout: Layout, kinds: &[(u8, &str)]) -> String {
    kinds.iter().map(|&(letter, name)| row(letter, name, &words(layout.fields, 0))).collect()
}

fn requests() -> String {
    [
        rows(&[Enter::LAYOUT, Replace::LAYOUT, Cancel::LAYOUT]),
        row(b'Q', "Query", ""),
        rows_like(Enter::LAYOUT, &[(b'o', "LateEnter")]),
        rows_like(Replace::LAYOUT, &[(b'u', "LateReplace")]),
        rows(&[MassCancel::LAYOUT]),
        rows_like(SwitchEntry::LAYOUT, &[(b'D', "Disable"), (b'E', "Enable")]),
        rows(&[BalanceQuery::LAYOUT, SymbolQuery::LAYOUT]),
    ]
    .concat()
}

fn reports() -> String {
    let layouts = [
        SystemEvent::LAYOUT,
        Accepted::LAYOUT,
        Replaced::LAYOUT,
        Canceled::LAYOUT,
        Executed::LAYOUT,
        Rejected::LAYOUT,
        CancelRefused::LAYOUT,
        QueryResponse::LAYOUT,
        NotApplied::LAYOUT,
        Restated::LAYOUT,
        Broken::LAYOUT,
        Balance::LAYOUT,
        SymbolInfo::LAYOUT,
    ];
    let mass_cancel = format!("{}, symbol {} 8 Text", words(Done::LAYOUT.fields, 0), Done::SIZE);
    rows(&layouts)
        + &row(b'X', "MassCancel", &mass_cancel)
        + &rows_like(Done::LAYOUT, &[(b'G', "Disable"), (b'K', "Enable")])
}

fn tables() -> String {
    use session::{Accepted, Allowance, Applied, Challenge, Login, Refused};
    let own = [
        Login::LAYOUT,
        Challenge::LAYOUT,
        Accepted::LAYOUT,
        Refused::LAYOUT,
        Applied::LAYOUT,
        Allowance::LAYOUT,
    ];
    let tags = TAGS.map(|tag| format!("[{}] = \"{}\",", tag.tag, tag.name));
    let tables = [
        ("OWN", rows(&own)),
        ("INBOUND", requests()),
        ("OUTBOUND", reports()),
        ("FEED", rows(FeedMessage::LAYOUTS)),
        ("TAGS", format!("    {}\n", tags.join(" "))),
    ];
    let tables = tables.map(|(name, rows)| format!("local {name} = {{\n{rows}}}\n")).concat();
    format!("local HEADER = \"{}\"\n{tables}", words(mold::Header::LAYOUT.fields, 0))
}

#[test]
fn the_dissector_has_the_fields_of_the_layouts() {
    let text = std::fs::read_to_string(FILE).unwrap();
    let (before, after) = (text.split_once(BEGIN).unwrap().0, text.split_once(END).unwrap().1);
    let made = format!("{before}{BEGIN}{}{END}{after}", tables());
    if std::env::var_os("UPDATE_DOCS").is_some() {
        return std::fs::write(FILE, made).unwrap();
    }
    assert!(text == made, "rialto.lua is out of date: UPDATE_DOCS=1 cargo test dissector");
}
