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
    ] {
        let config = load(&[(changed.0, changed.1.as_bytes())]).0.unwrap();
        let market = |of: &Config| (of.genesis(Nanos(0), b'A', 1), of.register().clone());
        assert_eq!(market(&config), market(&plain), "{changed:?}");
    }
}

#[test]
fn an_error_names_file_line_and_column_once() {
    let many = String::from_iter((0..2_000).map(|n| format!("{},ALFA,1 EUR\n", 10_000 + n)));
    let many = format!("{}{many}", FILES[4].1);
    let more = |text: &str| format!("{}{text}\n", FILES[4].1).into_bytes();
    for (file, bytes, expected) in [
        ("a.csv", many.into(), "a.csv line 4, column cash = \"1 EUR\": must be a number"),
        (
            "a.csv",
            more("00123456,ALFA,1"),
            "a.csv line 4, column account = 00123456: is already the number",
        ),
        (
            "a.csv",
            more("1.23457E+11,ALFA,1"),
            "a.csv line 4, column account = \"1.23457E+11\": must be 5 to 20",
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
            b"symbol,name\nALPH,\xc4lph\nBRK.B,Berk".into(),
            "s.csv line 2: not UTF-8 text: save",
        ),
        ("s.csv", b"\xff\xfes\0".into(), "s.csv: it is UTF-16 text: save it as UTF-8"),
        ("a.csv", b"a\0c\0c\0".into(), "a.csv: it is UTF-16 text: save it as UTF-8"),
        ("f.csv", b"\0f\0i\0r\0m".into(), "f.csv: it is UTF-16 text: save it as UTF-8"),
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
            b"account,symbol,shares\nA1,ALPH,1\nA1,ALPH,2".into(),
            "line 3, column symbol = \"ALPH\": is there twice",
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
