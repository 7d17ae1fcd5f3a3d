//! The dictionaries for QuickFIX and the manual follow the tables.

use super::*;
use std::fmt::Write;

/// What only the venue sends.
#[rustfmt::skip]
const ANSWERS: &[(&str, &str, Tags)] = &[
    ("8", "ExecutionReport", Tags(&[37, 17, 150, 39, 55, 54, 151, 14, 6], &[11, 41, 19, 20, 1, 38, 40, 44, 99, 59, 126, 432, 111, 2362, 32, 31, 12, 13, 851, 103, 378, 790, 584, 911, 912, 60, 58])),
    ("9", "OrderCancelReject", Tags(&[37, 11, 41, 39, 434], &[102, 60, 58])),
    ("r", "OrderMassCancelReport", Tags(&[11, 37, 530, 531], &[532, 533, 55, 54, 60, 58])),
    ("f", "SecurityStatus", Tags(&[324, 55, 326], &[325, 58])),
    ("h", "TradingSessionStatus", Tags(&[335, 336, 340], &[325])),
];

fn put_tags(xml: &mut String, indent: &str, Tags(required, optional): Tags) {
    let name = |tag: u32| field(tag).unwrap().1;
    for (tags, required) in [(required, 'Y'), (optional, 'N')] {
        for &tag in tags {
            let (own, entry) = (name(tag), name(GROUP.1));
            match tag == GROUP.0 {
                true => writeln!(xml, "{indent}<group name='{own}' required='N'><field name='{entry}' required='N'/></group>"),
                false => writeln!(xml, "{indent}<field name='{own}' required='{required}'/>"),
            }
            .unwrap();
        }
    }
}

fn xml(version: Version) -> String {
    let mut xml = format!(
        "<!-- FIX as rialto speaks it: docs/fix.md. Made of serve/src/protocols/gateways/fix/dictionary.rs. -->\n\
         <fix type='FIX' major='4' minor='{}' servicepack='0'>\n <header>\n",
        version.pick(2, 4)
    );
    put_tags(&mut xml, "  ", Tags(&[8, 9], &[]));
    put_tags(&mut xml, "  ", HEADER);
    xml += " </header>\n <trailer>\n  <field name='CheckSum' required='Y'/>\n </trailer>\n <messages>\n";
    for (kind, name, tags) in REQUESTS.iter().chain(ANSWERS) {
        let category = if "012345A".contains(kind) { "admin" } else { "app" };
        writeln!(xml, "  <message name='{name}' msgtype='{kind}' msgcat='{category}'>").unwrap();
        put_tags(&mut xml, "   ", *tags);
        xml += "  </message>\n";
    }
    xml += " </messages>\n <components/>\n <fields>\n";
    for (tag, name, form, values) in FIELDS {
        write!(xml, "  <field number='{tag}' name='{name}' type='{form}'").unwrap();
        xml += if values.is_empty() { "/>\n" } else { ">\n" };
        for (value, name) in values.split(' ').filter_map(|entry| entry.split_once('=')) {
            writeln!(xml, "   <value enum='{value}' description='{name}'/>").unwrap();
        }
        xml += if values.is_empty() { "" } else { "  </field>\n" };
    }
    xml + " </fields>\n</fix>\n"
}

#[test]
fn the_dictionaries_for_quickfix_are_these_tables() {
    assert!(FIELDS.is_sorted_by_key(|(tag, ..)| *tag));
    for version in Version::ALL {
        let name = version.begin_string().replace('.', "");
        let path = format!("{}/../examples/quickfix/{name}.xml", env!("CARGO_MANIFEST_DIR"));
        if std::env::var_os("RIALTO_WRITE").is_some() {
            std::fs::write(&path, xml(version)).unwrap();
        }
        let is_same = std::fs::read_to_string(&path).is_ok_and(|file| file == xml(version));
        assert!(is_same, "{path} differs: run this test with RIALTO_WRITE=1");
    }
}

#[test]
fn the_manual_has_every_message_and_tag() {
    let page = include_str!("../../../../../../docs/fix.md");
    let numbers: Vec<&str> = page.split(|c: char| !c.is_ascii_digit()).collect();
    for (tag, ..) in FIELDS {
        assert!(numbers.contains(&&tag.to_string()[..]), "tag {tag}");
    }
    for tag in (1..2_000).filter(|tag| describes(*tag)) {
        assert!(numbers.contains(&&tag.to_string()[..]), "tag {tag}");
    }
    for (_, name, _) in REQUESTS.iter().chain(ANSWERS) {
        assert!(page.contains(name), "{name}");
    }
}
