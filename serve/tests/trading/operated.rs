//! Trading while operators change the day: halts, limits, new names, transfers, blocks and new keys.

use super::host::{Host, SECRET_TEXT, order};
use super::text;
use rialto_base::testing::MustReplace;
use rialto_base::types::*;
use rialto_control::admin::{Client, new_id};
use rialto_exchange::act::*;
use serde_json::json;

pub fn name<const N: usize>(text: &str) -> Alpha<N> {
    Alpha::new(text).unwrap()
}

/// With an operator, and an account that has no API key.
fn host() -> Host {
    host_with("")
}

/// The same with more tables.
pub fn host_with(more: &str) -> Host {
    let free = std::net::UdpSocket::bind("127.0.0.1:0").unwrap().local_addr().unwrap();
    Host::with(&format!(
        "[admin]\nlisten = \"{free}\"\ntwo_people = false\n[[operator]]\nname = \"OP\"\nallow = [\"127.0.0.1\"]\n\
         key = \"{}\"\n[[account]]\nname = \"A003\"\nfirm = \"ALFA\"\ncash = \"5.00\"\n{more}",
        "07".repeat(32)
    ))
}

/// Returns when the services have read of it; with the key that it has made, in hexadecimal digits.
pub fn act(host: &Host, deed: impl Into<Deed>) -> String {
    let deed = deed.into();
    let mut client = Client::of(&host.config.exchange, name("OP"), [7; 32]).unwrap();
    let answer = client.act(new_id().unwrap(), deed, Why::new("a <test>").unwrap()).unwrap();
    assert!(answer.record.is_done(), "{deed}: {:?}", answer.record.acted.outcome());
    let number = answer.record.acted.number;
    host.until("the act", |records| {
        records.journal().records().last().filter(|last| last.acted.number == number).map(drop)
    });
    answer.key.map(|key| hex(&key)).unwrap_or_default()
}

fn key_of(id: &str, account: &str, firm: &str) -> String {
    format!(
        "[[serve.key]]\nid = {id:?}\naccount = {account:?}\nfirm = {firm:?}\nrole = \"trade\"\nsecret = {SECRET_TEXT:?}\n"
    )
}

#[test]
fn what_is_added_during_the_day_trades_after_a_reload() {
    let host = host();
    let (symbol, firm, account, user) = (name("NEWC"), name("CHLO"), name("C001"), name("CHLO01"));
    let (price_min, price_max, reference) = (Price(100), Price(1_000_000), Price(0));
    let (bounds, allow) = (Bounds::default(), Allow::new([([127, 0, 0, 1], 32)]).unwrap());
    act(
        &host,
        Deed::AddSymbol {
            symbol,
            tick: 100,
            lot: 1,
            price_min,
            price_max,
            protection: 100,
            band: 0,
            reference,
        },
    );
    act(&host, Deed::AddFirm { firm, bounds, prevention: Prevention::None });
    act(&host, Deed::AddAccount { account, firm, bounds, verified: false, number: Alpha::NONE });
    let key = act(
        &host,
        Deed::AddSession { user, firm, account, rate: 1_000, burst: 100, allow, key: 0 },
    );
    act(&host, Deed::Deposit { account, symbol, amount: 100, id: name("1") });
    act(
        &host,
        Deed::Deposit {
            account: name("A003"),
            symbol: Symbol::BLANK,
            amount: 1_000_000,
            id: name("2"),
        },
    );
    act(
        &host,
        Deed::Withdraw {
            account: name("A003"),
            symbol: Symbol::BLANK,
            amount: 10_000,
            id: name("3"),
        },
    );
    let (_, before) = host.insist("a", "POST /v1/orders", &order("before", "buy", 1, "9.00"));

    let session =
        |key| format!("[[serve.firm]]\nuser = \"CHLO01\"\nfirm = \"CHLO\"\nkey = {key:?}\n");
    let keys = key_of("c", "C001", "CHLO") + &key_of("a3", "A003", "ALFA");
    host.reload(&(session(&key) + &keys));
    let place = |key, id, side, price| {
        host.insist(key, "POST /v1/orders", &order(id, side, 5, price).must_replace("ALPH", "NEWC"))
            .1
    };
    assert_eq!(place("c", "early", "sell", "10.00")["code"], "not_verified");
    act(&host, Deed::Verify { account, verified: true });
    assert_eq!(place("c", "sell", "sell", "10.01")["status"], "open");
    assert_eq!(host.insist("c", "PATCH /v1/orders/client:sell", r#"{"price":"10.00"}"#).0, 200);
    assert_eq!(place("a3", "buy", "buy", "10.00")["status"], "filled");
    let (_, balances) = host.ask("a3", "GET /v1/balances", "");
    assert_eq!(
        ["cash", "deposited", "withdrawn"].map(|key| text(&balances, key)),
        ["54.00", "100.00", "1.00"]
    );
    assert_eq!(host.insist("c", "GET /v1/positions", "").1["positions"][0]["shares"], 95);
    assert_eq!(host.ask("c", "GET /v1/account", "").1["firm"], "CHLO");
    assert_eq!(host.ask("a", "GET /v1/orders/client:before", ""), (200, before));

    let key = act(&host, Deed::NewKey { user, key: 0 });
    let cancel = || host.ask("c", "DELETE /v1/orders", "").1;
    let mut answers = std::iter::repeat_with(cancel).inspect(|_| host.news()).take(1_000);
    assert!(answers.any(|answer| answer["code"] == "session_key_refused"));
    host.reload(&(session(&key) + &keys));
    assert_eq!(place("c", "later", "sell", "10.00")["status"], "open");
    let generation =
        host.until("records", |records| records.accounts.service(SessionSlot(0))).generation;
    assert_eq!(generation, 1, "the other sessions kept their logins");
}

#[test]
fn a_key_with_the_wrong_firm_gets_no_statements_of_that_firm() {
    let host = host();
    let (account, firm, bounds) = (name("A004"), name("ALFA"), Bounds::default());
    act(&host, Deed::AddAccount { account, firm, bounds, verified: true, number: Alpha::NONE });
    let key = |id, account, firm| key_of(id, account, firm) + "firm_statements = true\n";
    let keys = [("right", "A004", "ALFA"), ("wrong", "A004", "BRVO"), ("none", "A005", "BRVO")];
    host.reload(&keys.map(|(id, account, firm)| key(id, account, firm)).concat());
    let code = |key, path| host.insist(key, &format!("GET {path}"), "").1["code"].clone();
    assert_eq!(host.insist("right", "GET /v1/statements", "").1["firm"], "ALFA");
    for path in ["/v1/statements", "/v1/statements/2026-12-23/cash.csv"] {
        assert_eq!([code("wrong", path), code("none", path)], ["wrong_firm", "no_account"]);
    }
    assert_eq!(code("wrong", "/v1/account"), "wrong_firm");
}

#[test]
fn halts_limits_and_blocks_are_named_and_end() {
    let host = host();
    let (symbol, firm) = (name("ALPH"), name("ALFA"));
    let place = |key, id| host.insist(key, "POST /v1/orders", &order(id, "buy", 10, "9.00")).1;
    assert_eq!(place("a", "rests")["status"], "open");
    let target = Target::Symbol(symbol);
    act(&host, Deed::Halt { target, code: Alpha::BLANK });
    assert!(text(&place("a", "halted"), "message").ends_with("halted: a <test>"));
    let product = host.ask("a", "GET /products", "").1[0].clone();
    assert_eq!(
        (&product["trading_disabled"], text(&product, "status_message")),
        (&json!(true), "a <test>")
    );
    assert_eq!(host.ask("a", "GET /v2/assets/ALPH", "").1["halt_reason"], "a <test>");
    act(&host, Deed::Resume { target });
    act(&host, Deed::SetLimit { target, limit: Limit::Reference, value: 100_000, own: false });

    // The exchange would cancel the order that such a change is for.
    let target = Target::Firm(firm);
    let limit = |limit, value| Deed::SetLimit { target, limit, value, own: false };
    let restrict = |on| Deed::Restrict { target, symbol, on, own: false };
    for (code, [set, unset], field, shown) in [
        (
            "firm_limit",
            [9, 0].map(|most| limit(Limit::OrderQuantity, most)),
            "order_shares",
            json!(9),
        ),
        (
            "collar",
            [50_000, 0].map(|most| limit(Limit::Collar, most)),
            "collar_percent",
            json!("5.00"),
        ),
        ("restricted", [true, false].map(restrict), "restricted", json!(["ALPH"])),
    ] {
        act(&host, set);
        assert_eq!(host.ask("a", "GET /v1/limits", "").1["firm"][field], shown);
        assert_eq!(place("a", code)["code"], code);
        assert_eq!(
            host.insist("a", "PATCH /v1/orders/client:rests", r#"{"price":"9.01"}"#).1["code"],
            code
        );
        act(&host, unset);
    }

    act(&host, Deed::Block { firm, cancel: true, own: false });
    assert_eq!(place("a", "blocked")["code"], "firm_blocked");
    assert_eq!(host.insist("a", "DELETE /v1/orders", "").0, 403);
    assert_eq!(host.ask("a", "GET /v1/orders/client:rests", "").1["reason_code"], "operator");
    assert_eq!(host.ask("a", "GET /v2/account", "").1["trading_blocked"], true);
    assert_eq!(place("b", "other firm")["status"], "open");
    act(&host, Deed::Unblock { firm, own: false });
    assert_eq!(place("a", "blocked")["status"], "open");
}
