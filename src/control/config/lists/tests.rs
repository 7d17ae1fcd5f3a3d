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
fn acts_need_no_table_and_no_calendar_but_keep_the_keys_secret() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("rialto.toml");
    let main = MAIN.replace("include = [\"secrets.toml\"]", "venue.calendar = \"none.csv\"");
    std::fs::write(&path, main).unwrap();
    let with_mode = |mode| {
        std::fs::set_permissions(&path, PermissionsExt::from_mode(mode)).unwrap();
        Config::load_for_acts(&path)
    };
    let config = with_mode(0o600).unwrap();
    assert!(config.is_partial() && config.accounts.is_empty());
    assert_eq!(config.gateway.listen.port(), 9001);
    assert!(with_mode(0o644).is_none());
}

#[test]
fn a_firm_has_a_weight_that_counts_only_with_a_limit_on_waiting() {
    let firms = ("f.csv", b"firm,weight\nALFA,3\nBRVO,1\nCHRL,\n".as_slice());
    let config = load(&[firms]).0.unwrap();
    assert_eq!(config.weights, [(Alpha::new("ALFA").unwrap(), 3)]);
    assert!(!config.doubts().concat().contains("weight"));
    let main = MAIN.replace(":9001\"", ":9001\", wait_max_ms = 0");
    let config = load(&[firms, ("rialto.toml", main.as_bytes())]).0.unwrap();
    assert!(config.doubts().concat().contains("ALFA has a weight. That has no effect"));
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
        (
            "a.csv",
            "All amounts in USD\rAccount,Firm,Cash (US$),Ccy\r00123456,ALFA,6.8214754E+05,usd\nA1,ALFA,5E+03,\r\n",
        ),
        ("a.csv", "Account No.,Member,Balance\n00123456,ALFA,\"$682,147.54\"\nA1,ALFA,$5000\n"),
        (
            "h.csv",
            "Account Number,Ticker,Qty\n00123456,ALPH,\"4,000\"\nA1,BRK.B,1234567\n00123456,ALPH,\"1,000\"\n",
        ),
    ] {
        let marked = format!("\u{feff}{}", changed.1.trim_start_matches('\u{feff}'));
        let utf16 = |unit: fn(u16) -> [u8; 2]| Vec::from_iter(marked.encode_utf16().flat_map(unit));
        for bytes in [changed.1.into(), utf16(u16::to_le_bytes), utf16(u16::to_be_bytes)] {
            let config = load(&[(changed.0, &bytes)]).0.unwrap();
            assert_eq!(market(&config), market(&plain), "{changed:?}");
        }
    }
}

#[test]
fn the_configuration_can_name_the_decimal_sign() {
    let holdings = ("h.csv", b"account;symbol;shares\n00123456;ALPH;5.000".as_slice());
    assert!(load(&[holdings]).0.err().unwrap().contains("tables.decimal_sign"));
    let main = MAIN.replace("ignore", "decimal_sign = \"comma\", ignore");
    let config = load(&[holdings, ("rialto.toml", main.as_bytes())]).0.unwrap();
    assert_eq!(config.accounts[0].positions, [(Locate(1), 5_000)]);
}

#[test]
fn each_currency_that_a_table_names_is_the_venues() {
    let main = MAIN.replace("\"ISIN\"", "\"ccy\"") + "[serve.settlement]\ncurrency = \"GBP\"";
    let symbols = |text: &str| {
        let text = format!("{text}\nBRK.B,,\n");
        load(&[("rialto.toml", main.as_bytes()), ("s.csv", text.as_bytes())]).0
    };
    assert!(symbols("symbol,Price (£),ccy\nALPH,£10,GBP").is_ok());
    for (text, expected) in [
        ("symbol,price,ccy\nALPH,1078,GBX", "line 2, column ccy = \"GBX\""),
        ("symbol,price,Trading Currency\nALPH,1078,GBp", "column trading_currency = \"GBp\""),
        ("symbol,Share Price,Unit\nALPH,10,EUR", "column unit = \"EUR\""),
        ("symbol,Price (p),name\nALPH,1078,", "column reference = \"p\""),
        ("symbol,price,name\nALPH,€10,", "line 2, column reference = \"€\""),
        ("Prices in pence\nsymbol,price,name\nALPH,1078,", "line 1 = \"pence\""),
    ] {
        let told = symbols(text).err().unwrap();
        assert!(told.contains(&format!("{expected}: is not the venue's currency, GBP")), "{told}");
    }
}

#[test]
fn a_column_that_is_nearly_a_known_one_is_named() {
    for column in [
        "order_quantiy_max",
        "max_order_quantity",
        "max_order_qty",
        "max_order_size",
        "order_quantity_max_(shares)",
    ] {
        let firms = format!("firm,{column}\nALFA,1000");
        let told = load(&[("f.csv", firms.as_bytes())]).0.err().unwrap();
        assert!(told.contains("is nearly order_quantity_max"), "{told}");
        let main = MAIN.replace("ISIN", column);
        let config =
            load(&[("f.csv", firms.as_bytes()), ("rialto.toml", main.as_bytes())]).0.unwrap();
        assert!(config.doubts().concat().contains("If it means order_quantity_max"), "{column}");
    }
}

fn market(of: &Config) -> impl PartialEq + std::fmt::Debug {
    (of.genesis(Nanos(0), b'A', 1), of.register().clone())
}

#[test]
fn what_can_be_read_in_two_ways_is_refused() {
    let first = "account,firm,cash,isin\n00123456,ALFA,1,\nA1,ALFA,2,";
    for (file, text, expected) in [
        (
            "a.csv",
            format!("{first}\"old client\nA2,ALFA,3,\n"),
            "a.csv line 3: a quote in this line is not closed",
        ),
        ("a.csv", format!("{first}\"old\r\nA2,ALFA,3,\"\r\nA3,ALFA,4,"), "a.csv line 3: a quote"),
        (
            "a.csv",
            "account,isin,firm,cash\n00123456,,ALFA,1\nA1,\"5 inch,ALFA,2\nA2,\"x,ALFA,3".into(),
            "a.csv line 3: a quote",
        ),
        (
            "a.csv",
            format!("{first}\nTotal,ALFA,3,"),
            "line 4, column account = \"Total\": seems to be a row of totals",
        ),
        (
            "s.csv",
            format!("{}TOTAL,,35", FILES[2].1),
            "s.csv line 4, column symbol = \"TOTAL\": seems",
        ),
        (
            "a.csv",
            "account;firm;cash\n00123456;ALFA;250.000\nA1;ALFA;12.50".into(),
            "line 2, column cash = \"250.000\": can mean",
        ),
        (
            "a.csv",
            "account,firm,cash,shares\n00123456,ALFA,1,\nA1,ALFA,2,500".into(),
            "line 3, column shares: gives",
        ),
    ] {
        let told = load(&[(file, text.as_bytes())]).0.err().unwrap();
        assert!(told.contains(expected), "{told}");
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
    let many = String::from_iter((0..2_000).map(|n| format!("{},ALFA,1 M\n", 10_000 + n)));
    let many = format!("{}{many}", FILES[4].1);
    let more = |text: &str| format!("{}{text}\n", FILES[4].1).into_bytes();
    for (file, bytes, expected) in [
        ("a.csv", many.into(), "a.csv line 4, column cash = \"1 M\": must be a number"),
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
            "s.csv line 2: \"\u{fffd}lph\" is not UTF-8. Save",
        ),
        ("s.csv", b"s\0y\0".into(), "s.csv: it is no text, or UTF-16 without"),
        (
            "s.csv",
            format!("symbol\n\"{}", "x\n".repeat(40_000)).into(),
            "s.csv line 2: longer than 65536 bytes, or a quote",
        ),
        (
            "s.csv",
            format!("symbol\n{}", "X\n".repeat(20_000)).into(),
            "s.csv line 10002: the table is too large",
        ),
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
            "a.csv line 2: a quote in this line is not closed",
        ),
        (
            "s.csv",
            b"symbol\nALPH\nBRK.B\nBAJAJFINSV".into(),
            "s.csv line 4, column symbol = \"BAJAJFINSV\": is longer than the 8",
        ),
        (
            "s.csv",
            b"symbol,refernce\nALPH,1\nBRK.B,1".into(),
            "s.csv, column refernce: is not known, but is nearly reference",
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
    let legal = format!("\n\"{}\"", "Prices are delayed, and are no advice. ".repeat(100));
    for text in [
        "\nSource: the exchange,,",
        "File Creation Time: 1231202621:31,,",
        "\n© 2027 Exchange, Inc. All rights reserved.",
        "\nPrices are as of December 31, 2026.",
        "\n1) In dollars\n*** END ***",
        "\nDisclaimer:\nALL RIGHTS ARE RESERVED BY THE EXCHANGE",
        ",,\n,© 2027 The Exchange,",
        "\nThis list is for information only, is not complete, and may change",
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
    for row in ["GAMA Gamma 12.00", ",Gamma Mining Ltd,", "\nPrices are in EUR"] {
        assert!(with("s.csv", row).is_err(), "{row}");
    }
}
