//! `rialto order` against a running venue: what it does to other programs of the user, and what it tells.

use crate::host::{free_port, local_venue, loopback};
use crate::program::{Program, rialto};
use crate::venue::world::Settings;
use std::path::Path;

fn settings() -> Settings {
    local_venue("BYHAND")
        .symbol("ALPH")
        .symbol("BETA")
        .member("ALFA", "A001", "ALFA01")
        .funds("A001", "1000.00", 0)
}

/// The same with an operator, OP, who needs no approval.
fn with_operator() -> Settings {
    settings()
        .set("admin.listen", format!("127.0.0.1:{}", free_port()))
        .set("admin.two_people", false)
        .operator("OP", [7; 32])
        .set("operator[OP].allow", vec!["127.0.0.1"])
}

/// Writes the configuration and the key of ALFA01. Returns the options with which `rialto order` needs only the key.
fn configure(dir: &Path, settings: &Settings) -> String {
    settings.write(dir);
    std::fs::write(dir.join("alfa01.key"), "01".repeat(32)).unwrap();
    format!("--gateway {} --user ALFA01 --key-file alfa01.key", settings.config(dir).gateway.listen)
}

/// `rialto order` with these words: exit code, and all that it said.
fn order(dir: &Path, words: &str) -> (i32, String) {
    let words: Vec<&str> = std::iter::once("order").chain(words.split(' ')).collect();
    let output = rialto(dir, &words).output().unwrap();
    let said = [output.stdout, output.stderr].concat();
    (output.status.code().unwrap(), String::from_utf8(said).unwrap())
}

#[test]
fn a_list_ends_nobodys_connection() {
    if !loopback() {
        return;
    }
    let home = tempfile::tempdir().unwrap();
    let dir = home.path();
    let remote = configure(dir, &settings());
    let (venue, _) = Program::serve(dir);
    // The user's own program: it stays logged in while its order is open.
    let follow = ["order", "buy", "ALPH", "10", "10.00", "--follow"];
    let (mut own, accepted) = Program::start(&mut rialto(dir, &follow), "");
    assert!(accepted.contains("accepted: order 1"), "{accepted}");

    let open = "order 1: buys 10 ALPH at 10.00, 0 executed\n";
    assert_eq!(order(dir, "list"), (0, open.into()), "from the logs");
    let (code, said) = order(dir, &format!("list {remote}"));
    assert!(code == 3 && said.contains("--take-over"), "{code}: {said}");
    assert!(own.child.try_wait().unwrap().is_none(), "its connection was ended");
    assert_eq!(order(dir, &format!("list --take-over {remote}")), (0, open.into()));
    assert_eq!(own.child.wait().unwrap().code(), Some(1), "another login took over");
    assert_eq!(order(dir, &format!("list {remote}")), (0, open.into()), "nobody is logged in");
    venue.terminate();
}

#[test]
fn a_refused_replace_says_why_and_cancel_all_counts() {
    if !loopback() {
        return;
    }
    let home = tempfile::tempdir().unwrap();
    let dir = home.path();
    settings().write(dir);
    let (venue, _) = Program::serve(dir);
    for (urn, (replace, reason)) in
        (1..).zip([("10 10.005", "0x001D"), ("1000000 10.00", "0x0013"), ("999 10.00", "0x0020")])
    {
        assert_eq!(order(dir, "buy ALPH 10 10.00").0, 0);
        let (code, said) = order(dir, &format!("replace {urn} {replace}"));
        assert!(code == 3 && said.contains(reason), "{replace}: {code}: {said}");
    }
    for what in ["ALPH 1", "BETA 1", "ALPH 2"] {
        assert_eq!(order(dir, &format!("buy {what} 10.00")).0, 0);
    }
    let (code, said) = order(dir, "cancel all --symbol ALPH");
    assert!(code == 0 && said.ends_with("\n2 orders canceled, 0 already gone\n"), "{said}");
    let (code, said) = order(dir, "cancel all");
    assert!(code == 0 && said.ends_with("\n1 order canceled, 0 already gone\n"), "{said}");
    let (code, said) = order(dir, "cancel all");
    assert!(code == 0 && said.ends_with("orders of this session\nno open order\n"), "{said}");
    for wrong in ["cancel 1 --symbol ALPH", "cancel all --keep 1", "cancel none"] {
        assert_eq!(order(dir, wrong).0, 2, "{wrong}");
    }
    venue.terminate();
}

#[test]
fn who_follows_an_order_hears_of_the_days_end_and_stops() {
    if !loopback() {
        return;
    }
    let home = tempfile::tempdir().unwrap();
    let dir = home.path();
    settings().set("venue.open", "immediate").trial_days(4).write(dir);
    let (venue, _) = Program::serve(dir);
    let (code, said) = order(dir, "buy ALPH 10 10.00 --follow");
    assert!(code == 0 && said.contains("accepted: order 1"), "{code}: {said}");
    venue.terminate();
}

#[test]
fn members_controls_by_hand() {
    if !loopback() {
        return;
    }
    let home = tempfile::tempdir().unwrap();
    let dir = home.path();
    settings().funds("A001", "1000.00", 100).write(dir);
    let (venue, _) = Program::serve(dir);
    for (words, code, expected) in [
        ("sell ALPH 50 10.00", 0, "accepted: order 1"),
        ("buy ALPH 5 10.00 --post-only", 0, "it is post-only"),
        ("buy ALPH 5 market --post-only", 2, "needs an order that can rest"),
        ("buy ALPH 20 10.00 --self decrement --json", 0, r#""reason":"Q""#),
        ("list --json", 0, r#""open":30"#),
        ("buy ALPH 5 9.00 --post-only", 0, "accepted"),
        ("disable --account A001", 0, "order entry is disabled for account A001"),
        ("buy ALPH 5 9.00", 3, "order entry is disabled"),
        ("cancel all --side buy --account B001", 3, "rejected: 0x000C"),
        ("cancel all --side buy --account A001 --json", 0, r#""canceled":1"#),
        ("cancel all --side buy", 0, "no open buy order"),
        ("cancel all --symbol NONE", 2, "has no such symbol"),
        ("cancel 1 --side sell", 2, "only with `cancel all`"),
        ("enable --account A001 --json", 0, r#""enabled":true"#),
        ("replace 1 10 10.01", 0, "sells 10 ALPH at 10.01"),
    ] {
        let (found, said) = order(dir, words);
        assert!(found == code && said.contains(expected), "{words}: {found}: {said}");
        let is_json = |line| serde_json::from_str::<serde_json::Value>(line).is_ok();
        assert!(!words.contains("--json") || said.lines().all(is_json), "{said}");
    }
    // The variable counts before the configuration.
    for (key, code) in [("01".repeat(32), 0), ("02".repeat(32), 3), ("0102".into(), 2)] {
        let mut command = rialto(dir, &["order", "enable", "--user", "ALFA01"]);
        assert_eq!(
            command.env("RIALTO_SESSION_KEY", key).output().unwrap().status.code(),
            Some(code)
        );
    }
    venue.terminate();
}

#[test]
fn kinds_of_orders_by_hand() {
    use rialto::exchange::act::{Deed, Why};
    use rialto::types::Alpha;
    if !loopback() {
        return;
    }
    let home = tempfile::tempdir().unwrap();
    let dir = home.path();
    let settings = with_operator()
        .set("venue.self_match", "none")
        .funds("A001", "5000.00", 500)
        .account("FEES", "ALFA")
        .fees("FEES")
        .set("orders.icebergs", true)
        .set("orders.stops", true)
        .set("orders.good_till", true)
        .set("orders.lasting_max", 10)
        .table("auctions");
    let remote = configure(dir, &settings);
    let (venue, _) = Program::serve(dir);
    let check = |rows: &[(&str, i32, &str)]| {
        for (words, code, expected) in rows {
            let (found, said) = order(dir, &words.replace("REMOTE", &remote));
            assert!(found == *code && said.contains(expected), "{words}: {found}: {said}");
        }
    };
    check(&[
        ("sell ALPH 100 10.00 --peak 10 --good-till 2h", 0, "shows 10 at a time, good for 7200 s"),
        ("buy ALPH 10 10.00", 0, "match 1, fee 0.03\n"),
        ("buy ALPH 10 10.00", 0, "restated: order 1 shows a new peak of 10"),
        ("buy ALPH 1 10.00 --json REMOTE", 0, r#""fee":null"#),
        ("sell ALPH 5 market --stop 9.00 --tif gtc", 0, "at market"),
        ("replace 5 6 market", 0, "order 6 takes the place of 5"),
        ("list", 0, "order 1: sells 79 ALPH at 10.00, shows 10 at a time, good till 1"),
        ("list", 0, "6 ALPH at market, waits for the stop price 9.00, good till 2"),
        ("list REMOTE", 0, "stop price 9.00, good till canceled, 0 executed"),
        ("list", 0, "sold 21 for 210.00, fee 0.0210"),
        (
            "sell ALPH 5 market --stop 10.00",
            3,
            "0x001D, the last price has reached the stop price already\n",
        ),
        (
            "sell ALPH 100 11.00 --peak 1 REMOTE",
            3,
            "at least 1/50 of the order; or quantity must be 1 to 999,999 and a multiple of the lot\n",
        ),
        ("buy ALPH 1 9.00 --good-till 2001-01-01", 3, "last date is in the past"),
        ("buy ALPH 1 9.00 --hidden", 3, "hidden orders are not offered"),
        ("buy ALPH 1 9.00 --hidden --tif ioc", 3, "hidden orders are not offered"),
        ("buy ALPH 1 9.00 --tif open", 3, "not in an opening or re-opening call\n"),
        ("buy ALPH 1 9.00 --good-till 23:00", 0, "good for 3"),
        ("buy ALPH 1 9.00 --good-till 01:00", 2, "the venue's time is 1"),
        ("buy ALPH 1 9.00 --good-till 1s --follow", 0, "its time is over"),
        ("buy ALPH 1 9.00 --good-till 24h", 2, "below 24h"),
        ("buy ALPH 1 9.00 --tif gtc --good-till 1h", 2, "takes a last date"),
        ("buy ALPH 1 market --hidden", 2, "need a limit price"),
        ("buy ALPH 1 9.00 --exempt", 2, "only with `sell`"),
        ("buy ALPH 1 9.00 --tif close --json", 0, r#""tif":"close""#),
    ]);
    let config = rialto::config::Config::load(&dir.join("rialto.toml")).unwrap();
    let mut client =
        rialto_control::admin::Client::of(&config, Alpha::new("OP").unwrap(), [7; 32]).unwrap();
    let mut act = |deed| {
        client
            .act(rialto_control::admin::new_id().unwrap(), deed, Why::new("test").unwrap())
            .unwrap()
    };
    let symbol = Alpha::new("ALPH").unwrap();
    act(Deed::Call { symbol });
    check(&[
        ("buy ALPH 1 market --tif ioc", 3, "the symbol is in a call"),
        ("buy ALPH 900 market", 3, "the highest price of the symbol's band"),
    ]);
    let follow = ["order", "buy", "ALPH", "2", "market", "--follow"];
    let (mut buyer, first) = Program::start(&mut rialto(dir, &follow), "");
    assert!(
        first.contains("at market") && first.contains("only for the auction of this call"),
        "{first}"
    );
    act(Deed::Uncross { symbol });
    assert_eq!(buyer.child.wait().unwrap().code(), Some(0));
    check(&[("list", 0, "ALPH: bought 23 for 230.00")]);
    venue.terminate();
}

#[test]
fn what_an_operator_adds_works_by_hand() {
    use rialto::exchange::act::*;
    use rialto::types::*;
    if !loopback() {
        return;
    }
    let home = tempfile::tempdir().unwrap();
    let dir = home.path();
    with_operator().write(dir);
    let (venue, _) = Program::serve(dir);
    let config = rialto::config::Config::load(&dir.join("rialto.toml")).unwrap();
    let mut client =
        rialto_control::admin::Client::of(&config, Alpha::new("OP").unwrap(), [7; 32]).unwrap();
    let mut act = |deed| {
        client
            .act(rialto_control::admin::new_id().unwrap(), deed, Why::new("test").unwrap())
            .unwrap()
    };
    let (symbol, user) = (Symbol::new("NEWC").unwrap(), User::new("ALFA09").unwrap());
    let (firm, account) = (Alpha::new("ALFA").unwrap(), Alpha::new("A001").unwrap());
    let (price_min, price_max, reference) = (Price(100), Price(1_000_000), Price(0));
    let allow = Allow::new([([127, 0, 0, 1], 32)]).unwrap();
    act(Deed::AddSymbol {
        symbol,
        tick: 100,
        lot: 1,
        price_min,
        price_max,
        protection: 100,
        band: 0,
        reference,
    });
    let key = act(Deed::AddSession { user, firm, account, rate: 100, burst: 100, allow, key: 0 })
        .key
        .unwrap();
    std::fs::write(dir.join("new.key"), hex(&key)).unwrap();

    let added = |words: &str| order(dir, &format!("{words} --user ALFA09 --key-file new.key"));
    assert_eq!(added("buy NEWC 7 10.00").0, 0);
    assert_eq!(added("list"), (0, "order 1: buys 7 NEWC at 10.00, 0 executed\n".into()));
    act(Deed::Halt { target: Target::Symbol(symbol), code: Alpha::BLANK });
    let shown = rialto(dir, &["feed", "--book", "NEWC", "--seconds", "2"]).output().unwrap();
    let shown = String::from_utf8(shown.stdout).unwrap();
    assert!(shown.contains("NEWC  halted") && shown.contains(" 7 "), "{shown}");
    assert!(added("cancel all --symbol NEWC").1.ends_with("1 order canceled, 0 already gone\n"));

    let follow = ["order", "buy", "ALPH", "1", "10.00", "--follow"];
    let (mut follower, _) = Program::start(&mut rialto(dir, &follow), "");
    act(Deed::Block { firm, cancel: false, own: false });
    assert_eq!(
        follower.child.wait().unwrap().code(),
        Some(3),
        "it does not wait for the end of the block"
    );
    let (code, said) = added("buy ALPH 1 10.00");
    assert!(code == 3 && said.contains("blocked"), "{said}");
    venue.terminate();
}
