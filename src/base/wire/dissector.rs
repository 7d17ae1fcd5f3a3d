//! Keeps the tables of the Wireshark dissector equal to the layouts. `UPDATE_DOCS=1 cargo test dissector` writes them.

use super::itch::FeedMessage;
use super::layout::{Field, Form, Layout, Wire};
use super::ouch::instructions::{LAST_DATE, STOP_PRICE};
use super::ouch::requests::{REQUESTS, RESPONSES};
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

/// Mass cancel, disable and enable, whose fields begin at `start`, behind those of `head`.
fn requests(letters: [u8; 3], head: &str, start: usize) -> String {
    let all = [MassCancel::LAYOUT, SwitchEntry::LAYOUT, SwitchEntry::LAYOUT];
    let fields = |at: usize| format!("{head}{}", words(all[at].fields, start));
    (0..3)
        .map(|at| row(letters[at], ["MassCancel", "Disable", "Enable"][at], &fields(at)))
        .collect()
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
    let inbound = rows(&[Enter::LAYOUT, Replace::LAYOUT, Cancel::LAYOUT]) + &row(b'Q', "Query", "");
    let late = row(b'o', "LateEnter", &words(Enter::LAYOUT.fields, 0))
        + &row(b'u', "LateReplace", &words(Replace::LAYOUT.fields, 0));
    let outbound = rows(Outbound::LAYOUTS) + &rows(&[Restated::LAYOUT, Broken::LAYOUT]);
    let ours = [
        (REFUSED_REPLACE_TAG, "RefusedReplace"),
        (ORIGIN_TAG, "Origin"),
        (STOP_PRICE, "StopPrice"),
        (LAST_DATE, "LastDate"),
        (KEEP_TAG, "KeepOld"),
    ];
    let standard = (0..=u8::MAX).filter_map(|number| Some((number, tag_name(number)?)));
    let tags = standard.chain(ours).map(|(number, name)| format!("[{number}] = \"{name}\","));
    let tables = [
        ("OWN", rows(&own)),
        ("INBOUND", inbound + &late + &requests(REQUESTS, "", 1)),
        ("OUTBOUND", outbound + &requests(RESPONSES, "timestamp 1 8 Number, ", 9)),
        ("FEED", rows(FeedMessage::LAYOUTS)),
        ("TAGS", format!("    {}\n", tags.collect::<Vec<_>>().join(" "))),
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
