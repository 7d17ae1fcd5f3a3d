use crate::config::Config;
use rialto_base::types::*;
use std::os::unix::fs::PermissionsExt;

const MAIN: &str = r#"include = ["secrets.toml"]
tables = { symbols = "s.csv", firms = "f.csv", accounts = "a.csv", holdings = "h.csv", ignore = ["ISIN"] }
gateway = { listen = "127.0.0.1:9001" }
feed = { a = "239.192.0.1:9101", b = "239.192.0.2:9102", repair = "127.0.0.1:9103" }
[auctions]
"#;
const SECRETS: &str = r#"[gateway]
key = "0101010101010101010101010101010101010101010101010101010101010101"
[[session]]
user = "ALFA01"
firm = "ALFA"
account = "00123456"
allow = ["127.0.0.1"]
key = "0202020202020202020202020202020202020202020202020202020202020202"
"#;
const FILES: [(&str, &str); 6] = [
    ("rialto.toml", MAIN),
    ("secrets.toml", SECRETS),
    ("s.csv", "symbol,name,reference\nALPH,\"Älph, Inc.\",10.50\nBRK.B,Berk,3200\n"),
    ("f.csv", "firm\nALFA\n"),
    ("a.csv", "account,firm,cash\n00123456,ALFA,682147.54\nA1,ALFA,5000\n"),
    ("h.csv", "account,symbol,shares\n00123456,ALPH,5000\nA1,BRK.B,1234567\n"),
];

/// The configuration with `changed` in place of these files, and what an open day could start with.
fn load(changed: &[(&str, &[u8])]) -> (Result<Config, String>, Option<Config>) {
    let dir = tempfile::tempdir().unwrap();
    for (name, bytes) in FILES.map(|(name, text)| (name, text.as_bytes())).iter().chain(changed) {
        let path = dir.path().join(name);
        std::fs::write(&path, bytes).unwrap();
        std::fs::set_permissions(&path, PermissionsExt::from_mode(0o600)).unwrap();
    }
    let path = dir.path().join("rialto.toml");
    let told = |error: crate::config::ConfigError| {
        error.to_string().replace(&format!("{}/", dir.path().display()), "")
    };
    (Config::load(&path).map_err(told), Config::load_for_open_day(&path))
}

#[test]
fn a_firm_has_a_weight_that_counts_only_with_a_limit_on_waiting() {
    let firms = ("f.csv", b"firm,weight\nALFA,3\nBRVO,1\nCHRL,\n".as_slice());
    let config = load(&[firms]).0.unwrap();
    assert_eq!(config.weights, [(Alpha::new("ALFA").unwrap(), 3)]);
    assert!(config.doubts().concat().contains("ALFA has a weight. That has no effect"));
    let main = MAIN.replace(":9001\"", ":9001\", wait_max_ms = 20");
    let config = load(&[firms, ("rialto.toml", main.as_bytes())]).0.unwrap();
    assert!(!config.doubts().concat().contains("weight"));
    let error = load(&[("f.csv", b"firm,weight\nALFA,0\n")]).0.err().unwrap();
    assert!(error.contains("weight") && error.contains("1 to 1000"), "{error}");
}

#[test]
fn tables_as_people_save_them_give_the_same_venue() {
    let plain = load(&[]).0.unwrap();
    let first = &plain.accounts[0];
    assert_eq!((first.cash.0, &first.positions[..]), (6_821_475_400, &[(Locate(1), 5_000)][..]));
    assert_eq!(plain.register().numbers.shown(first.name).text(), "00123456");
    assert_eq!(plain.register().companies[&plain.symbols[0].symbol], "Älph, Inc.");
    assert!(plain.symbols[1].price_max > Price(32_000_000), "a symbol can trade at its reference");
    for changed in [
        (
            "a.csv",
            "\u{feff}Accounts of 2027;;\r\n\r\nAccount;Firm;Cash\r\n00123456;alfa;682.147,54\r\n;;\r\na1;Alfa;5.000\r\n",
        ),
        ("a.csv", ",CASH,account,firm,\n0,\"682,147.54\",00123456,ALFA,\n1,\"5,000\",A1,ALFA,\n"),
        (
            "h.csv",
            "account\tsymbol\tshares\tISIN\nA1\tbrk.b\t1.234.567\tx\n00123456\tALPH\t5.000\ty\n",
        ),
        ("s.csv", "Symbol;Name;Reference;Band percent\nalph;Älph, Inc.;10,5;\nBRK.B;Berk;3 200;\n"),
        (
            "s.csv",
            "ACT Symbol|Security Name|Reference\nALPH|Älph, Inc.|$10.50\nBRK.B|Berk|$3,200.00\nFile Creation Time: 1231202621:31|\n",
        ),
        ("a.csv", "Account No.,Member,Balance\n00123456,ALFA,\"$682,147.54\"\nA1,ALFA,$5000\n"),
        (
            "h.csv",
            "Account Number,Ticker,Qty\n00123456,ALPH,\"4,000\"\nA1,BRK.B,1234567\n00123456,ALPH,\"1,000\"\n",
        ),
    ] {
        let utf16 =
            |unit: fn(u16) -> [u8; 2]| Vec::from_iter(changed.1.encode_utf16().flat_map(unit));
        for bytes in [changed.1.into(), utf16(u16::to_le_bytes), utf16(u16::to_be_bytes)] {
            let config = load(&[(changed.0, &bytes)]).0.unwrap();
            assert_eq!(market(&config), market(&plain), "{changed:?}");
        }
    }
    let western = load(&[(
        "s.csv",
        b"Ticker;Company;Price\r\nALPH;\xc4lph, Inc.;10,50 \x80\r\nBRK.B;Berk;3.200,00\xa0\x80\r\n",
    )]);
    assert_eq!(market(&western.0.unwrap()), market(&plain));
}

fn market(of: &Config) -> impl PartialEq + std::fmt::Debug {
    (of.genesis(Nanos(0), b'A', 1), of.register().clone())
}

#[test]
fn a_table_that_earlier_releases_took_is_read_as_then_and_its_line_is_named() {
    let first = "account,firm,cash,isin\n00123456,ALFA,1,\nA1,ALFA,2,";
    for (file, text, accounts, expected) in [
        (
            "a.csv",
            format!("{first}\"old client\nA2,ALFA,3,\n"),
            2,
            "a.csv line 3: a quote in this line is not closed",
        ),
        (
            "a.csv",
            format!("{first}\"old\r\nA2,ALFA,3,\"\r\nA3,ALFA,4,"),
            3,
            "a.csv line 3: a quote",
        ),
        (
            "a.csv",
            "account,isin,firm,cash\n00123456,,ALFA,1\nA1,\"5 inch,ALFA,2\nA2,\"x,ALFA,3".into(),
            2,
            "a.csv line 3: a quote",
        ),
        (
            "a.csv",
            format!("{first}\nTotal,ALFA,3,"),
            3,
            "line 4, column account = \"Total\": seems to be a row of totals",
        ),
        (
            "s.csv",
            format!("{}TOTAL,,35", FILES[2].1),
            2,
            "s.csv line 4, column symbol = \"TOTAL\": seems",
        ),
        (
            "a.csv",
            "account;firm;cash\n00123456;ALFA;250.000\nA1;ALFA;12.50".into(),
            2,
            "only because line 3 has \"12.50\"",
        ),
        (
            "a.csv",
            "account,firm,cash,shares\n00123456,ALFA,1,\nA1,ALFA,2,500".into(),
            2,
            "line 3, column shares: gives",
        ),
    ] {
        let config = load(&[(file, text.as_bytes())]).0.unwrap();
        assert_eq!(config.accounts.len(), accounts, "{text}");
        assert!(
            matches!(config.doubts(), [doubt] if doubt.contains(expected)),
            "{:?}",
            config.doubts()
        );
    }
    for (file, text) in [
        ("a.csv", format!("{first}\"two lines,\nwith a comma\"")),
        (
            "a.csv",
            "account,firm,cash,shares of each symbol\n00123456,ALFA,1,\nA1,ALFA,2,500".into(),
        ),
        ("s.csv", format!("{}SUM,Summit,35", FILES[2].1)),
    ] {
        assert_eq!(load(&[(file, text.as_bytes())]).0.unwrap().doubts(), [""; 0], "{text}");
    }
}

#[test]
fn an_ignored_column_is_not_taken_for_another_one() {
    let main = MAIN.replace("\"ISIN\"", "\"price\"");
    let config =
        load(&[("rialto.toml", main.as_bytes()), ("s.csv", b"symbol,price\nALPH,n/a\nBRK.B,1")]);
    assert_eq!(config.0.unwrap().bands, []);
}

#[test]
fn the_first_error_is_that_of_the_first_table() {
    let told = load(&[
        ("s.csv", b"symbol,lot\nALPH,0\nBRK.B,1"),
        ("a.csv", b"account,firm,cash\n00123456,ALFA,x\nA1,ALFA,1"),
    ]);
    let told = told.0.err().unwrap();
    assert!(
        told.lines().find(|line| line.contains(".csv")).unwrap().contains("s.csv line 2"),
        "{told}"
    );
}

#[test]
fn an_error_names_file_line_and_column_once() {
    let many = String::from_iter((0..2_000).map(|n| format!("{},ALFA,1 MIO\n", 10_000 + n)));
    let many = format!("{}{many}", FILES[4].1);
    let more = |text: &str| format!("{}{text}\n", FILES[4].1).into_bytes();
    for (file, bytes, expected) in [
        ("a.csv", many.into(), "a.csv line 4, column cash = \"1 MIO\": must be a number"),
        (
            "a.csv",
            more("00123456,ALFA,1"),
            "a.csv line 4, column account = 00123456: is already the number",
        ),
        (
            "a.csv",
            more("1.23457E+11,ALFA,1"),
            "a.csv line 4, column account = \"1.23457E+11\": a spreadsheet has shortened",
        ),
        (
            "a.csv",
            more("A2,Alfa Bank,1"),
            "line 4, column firm = \"ALFA BANK\": must be the firm's short name",
        ),
        (
            "a.csv",
            b"account,firm,cash\n00123456,ALFA,682,54\nA1,ALFA,5".into(),
            "a.csv line 2: 4 fields, must be 3: put quotes around",
        ),
        (
            "s.csv",
            b"symbol,name\nALPH,\x81lph\nBRK.B,Berk".into(),
            "s.csv line 2: neither UTF-8 nor Windows-1252: save",
        ),
        ("s.csv", b"\xff\xfes\0y".into(), "s.csv: it begins as UTF-16 text, but is cut"),
        ("a.csv", more("A2;ALFA;1234567.00 wire"), "a.csv line 4: 1 fields"),
        ("f.csv", b"PK\x03\x04".into(), "f.csv: it is a workbook or a zip archive: save"),
        (
            "a.csv",
            more("10000001.0,ALFA,1"),
            "\"10000001.0\": a program has taken this for an amount",
        ),
        (
            "a.csv",
            b"account,firm,cash\n00123456,\"ALFA,5\nA1,ALFA,5\n".into(),
            "a.csv line 2: 2 fields, must be 3: a quote in this line is not closed",
        ),
        (
            "s.csv",
            b"symbol\nALPH\nBRK.B\nBAJAJFINSV".into(),
            "s.csv line 4, column symbol = \"BAJAJFINSV\": is longer than the 8",
        ),
        (
            "s.csv",
            b"symbol,refernce\nALPH,1\nBRK.B,1".into(),
            "s.csv, column refernce: is not known",
        ),
        ("h.csv", b"account,symbol\nA1,ALPH".into(), "h.csv, column shares: is missing"),
        (
            "h.csv",
            b"account,symbol,shares\n123456,ALPH,1".into(),
            "h.csv line 2, column account = \"123456\": is none",
        ),
        (
            "h.csv",
            b"account,symbol,shares\nA1,ALPH,2\nA1,ALPH,3\nA1,ALPH,5\nA1,ALPH,2".into(),
            "line 5, column symbol = \"ALPH\": is there twice",
        ),
        (
            "h.csv",
            b"account,symbol,shares\nA1,ALPH,5.000".into(),
            "column shares = \"5.000\": can mean thousands",
        ),
    ] {
        let (config, partial) = load(&[(file, &bytes)]);
        let told = config.err().unwrap();
        assert!(told.contains(expected) && told.lines().count() == 1, "{told}");
        let partial = partial.filter(Config::is_partial).expect(&told);
        let firms = partial.sessions.iter().map(|s| partial.firms[usize::from(s.spec.firm)].text());
        assert_eq!(Vec::from_iter(firms), ["ALFA"], "{told}");
    }
}

#[test]
fn test_days_get_a_warning_outside_a_practice_venue() {
    for (seconds, is_practice, warns) in [(9, false, true), (9, true, false), (0, false, false)] {
        let text =
            format!("{MAIN}[venue]\ntrial_day_seconds = {seconds}\ntest_keys = {is_practice}");
        let config = load(&[("rialto.toml", text.as_bytes())]).0.unwrap();
        assert_eq!(config.doubts().concat().contains("future dates"), warns);
    }
}

#[test]
fn an_included_file_adds_keys_and_replaces_none() {
    assert_eq!(load(&[]).0.unwrap().gateway.key, Some([1; 32]));
    let (config, partial) = load(&[("secrets.toml", b"[gateway]\nlisten = \"127.0.0.1:1\"")]);
    assert_eq!(
        config.err().unwrap(),
        "secrets.toml: file: has gateway.listen, which an earlier file has too"
    );
    assert!(partial.is_none());
    assert!(
        load(&[("secrets.toml", b"[gateway]\nkey = \"1\"")]).1.is_none(),
        "an open day needs that key"
    );
}

#[test]
fn a_cell_that_is_no_number_has_one_error() {
    let symbols = b"symbol,reference,lot\nALPH,abc,x\nBRK.B,0,1\n";
    let error = load(&[("s.csv", symbols)]).0.err().unwrap();
    assert_eq!(error.matches("s.csv line 2, column reference").count(), 1, "{error}");
    assert_eq!(error.matches("s.csv line 2, column lot").count(), 1, "{error}");
    assert!(error.contains("s.csv line 3, column reference = \"0\""), "{error}");
}

#[test]
fn text_below_a_table_is_skipped_and_a_broken_row_is_not() {
    let with = |name: &str, more: &str| {
        let text = FILES.iter().find(|file| file.0 == name).unwrap().1.to_string() + more;
        load(&[(name, text.as_bytes())]).0
    };
    let legal = format!("\"{}\"", "Prices are delayed, and are no advice. ".repeat(100));
    for text in [
        "\nSource: the exchange,,",
        "© 2027 Exchange, Inc. All rights reserved.",
        "Prices are as of December 31, 2026.",
        "\n1) In dollars\n*** END ***\nwww.example.com",
        "As of,2026-12-31,",
        "\nDisclaimer\nALL RIGHTS ARE RESERVED BY THE EXCHANGE",
        ",© 2027 The Exchange,",
        "This list is for information only, is not complete, and may change",
        &legal,
    ] {
        assert_eq!(with("s.csv", text).unwrap().symbols.len(), 2, "{text}");
        assert!(with("s.csv", &format!("{text}\nGAMA,Gamma,1")).is_err(), "it is among the rows");
    }
    for row in [
        "10000003 alfa 500",
        "10000003,ALFA",
        "Anna van der Meer,10000003",
        "not yet known here,ALFA,500",
        "A3",
    ] {
        assert!(
            with("a.csv", row).is_err() && with("a.csv", &format!("\n{row}")).is_err(),
            "{row}"
        );
    }
    for row in ["GAMA Gamma 12.00", ",Gamma Mining Ltd,", "\nTotal cash 999.00"] {
        assert!(with("s.csv", row).is_err(), "{row}");
    }
}
