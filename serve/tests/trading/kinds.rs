//! Icebergs, stops and the other kinds of orders, calls, fees and busts.

use super::fields::new_order;
use super::host::Host;
use super::operated::{act, host_with, name};
use super::text;
use rialto_base::types::*;
use rialto_exchange::act::{Deed, Party, Standing};
use rialto_serve::live::records::accounts::OrderId;
use serde_json::{Value, json};

const EVERY_KIND: &str = r#"
[orders]
icebergs = true
hidden = true
stops = true
good_till = true
lasting_max = 10
[auctions]
[[account]]
name = "FEES"
firm = "BRVO"
[fees]
account = "FEES"
[[fees.schedule]]
name = "BASE"
remove = "0.003"
add = "-0.002"
auction = "0.001"
"#;

/// By default a buy of 10 ALPH at 9.00. The same fields are the same order.
fn place(host: &Host, key: &str, mut more: Value) -> (u16, Value) {
    let mut id = more.to_string().replace(['"', '_'], "");
    id.truncate(64);
    more["client_order_id"] = id.into();
    host.insist(key, "POST /v1/orders", &new_order("/v1/orders", &more))
}

fn change(host: &Host, order: &Value, body: &str) -> (u16, Value) {
    host.insist("a", &format!("PATCH /v1/orders/{}", text(order, "id")), body)
}

fn kinds() -> [(&'static str, Value); 6] {
    [
        ("peak", json!({ "peak": 2 })),
        ("hidden", json!({ "hidden": true })),
        ("stop_price", json!({ "type": "stop_limit", "stop_price": "9.50" })),
        ("time_in_force", json!({ "time_in_force": "gtt", "seconds": 3600 })),
        ("time_in_force", json!({ "time_in_force": "gtc" })),
        ("time_in_force", json!({ "time_in_force": "on_close" })),
    ]
}

#[test]
fn a_kind_that_the_venue_does_not_offer_is_refused_by_name() {
    let host = Host::new();
    assert_eq!(host.insist("a", "GET /v1/limits", "").1["order_kinds"], json!([]));
    for (field, more) in kinds() {
        let (status, answer) = place(&host, "a", more);
        assert!(status == 400 && text(&answer, "message").starts_with(field), "{answer}");
    }
    assert_eq!(host.ask("a", "GET /v1/fees", "").1["schedule"], Value::Null);
}

#[test]
fn each_kind_is_shown_repeated_changed_and_canceled() {
    let host = host_with(EVERY_KIND);
    for (field, more) in kinds() {
        let (_, order) = place(&host, "a", more.clone());
        assert_eq!((&order[field], text(&order, "status")), (&more[field], "open"), "{order}");
        assert_eq!(place(&host, "a", more), (200, order.clone()));
        let (status, new) = change(&host, &order, r#"{"price":"9.01"}"#);
        assert_eq!(status, 200, "{new}");
        for kept in [field, "type", "expires", "last_date"] {
            assert_eq!(new[kept], order[kept], "{kept}");
        }
        assert_eq!(host.ask("a", "GET /v1/balances", "").1["held"], "90.13");
        // The exchange would cancel the order: the shares alone could be paid, but not their fee.
        let (_, dear) = change(&host, &new, r#"{"price":"100.00","shares":100}"#);
        assert_eq!(
            text(&dear, "message"),
            "not enough cash: the order needs 10000.30, 9909.87 are available"
        );
        if field == "peak" {
            assert_eq!(change(&host, &new, r#"{"shares":101}"#).1["code"], "peak");
        }
        let (_, canceled) =
            host.insist("a", &format!("DELETE /v1/orders/{}", text(&new, "id")), "");
        assert_eq!(canceled["reason_code"], "requested");
    }
    for (more, code) in [
        (json!({ "peak": 2, "hidden": true }), "combination"),
        (json!({ "peak": 1, "shares": 51 }), "peak"),
        (json!({ "time_in_force": "on_open" }), "no_call"),
        (json!({ "time_in_force": "gtc", "last_date": "2020-01-01" }), "expiry"),
        (json!({ "time_in_force": "gtt" }), "bad_request"),
        (json!({ "seconds": 5 }), "bad_request"),
        (json!({ "type": "stop_limit" }), "bad_request"),
    ] {
        for _ in 0..2 {
            assert_eq!(place(&host, "a", more.clone()).1["code"], code, "{more}");
        }
    }
    let timed = |seconds| {
        let more = json!({ "time_in_force": "gtt", "seconds": seconds });
        host.insist("a", "POST /v1/orders", &new_order("/v1/orders", &more))
    };
    assert_eq!((timed(1).0 < 300, timed(2).0), (true, 409));
    let account = name("A001");
    host.until("its end", |records| {
        (records.accounts.account(account)?.open_count() == 0).then_some(())
    });
    assert_eq!(timed(1).1["reason_code"], "expired");
}

#[test]
fn a_market_order_joins_the_auction_and_its_match_is_busted() {
    let (host, symbol) = (host_with(EVERY_KIND), name("ALPH"));
    act(&host, Deed::Call { symbol });
    let market = json!({ "type": "market", "price": null, "side": "sell", "shares": 15 });
    let (_, sell) = place(&host, "b", market.clone());
    assert_eq!([text(&sell, "status"), text(&sell, "time_in_force")], ["open", "on_open"]);
    assert_eq!(place(&host, "a", json!({ "time_in_force": "ioc" })).1["code"], "in_call");
    let opg = new_order("/v2/orders", &json!({ "time_in_force": "opg", "client_order_id": "opg" }));
    assert_eq!(host.insist("a", "POST /v2/orders", &opg).1["time_in_force"], "opg");
    act(&host, Deed::Uncross { symbol });
    let (status, sold) = place(&host, "b", market);
    assert_eq!(
        (status, &sold["executed"], text(&sold, "reason_code")),
        (200, &10.into(), "auction_over")
    );

    let execution = || host.ask("a", "GET /v1/executions", "").1["executions"][0].clone();
    let before = execution();
    assert_eq!([text(&before, "liquidity"), text(&before, "fee")], ["auction", "0.01"]);
    let party = |account, user, order: &str| {
        let urn = order.parse::<OrderId>().unwrap().key.urn;
        Party { fee: 100, urn, account: name(account), user: name(user) }
    };
    let (buyer, seller) = (
        party("A001", "ALFA01", text(&before, "order_id")),
        party("B001", "BRVO01", text(&sold, "id")),
    );
    let (number, price) = (
        MatchNumber(before["match"].as_u64().unwrap()),
        parse_price(text(&before, "price")).unwrap(),
    );
    act(
        &host,
        Deed::Bust {
            number,
            symbol,
            price,
            quantity: Quantity(10),
            buyer,
            seller,
            standing: Standing::NONE,
        },
    );
    assert_eq!([&before["busted"], &execution()["busted"]], [false, true]);
    let (_, balances) = host.ask("a", "GET /v1/balances", "");
    assert_eq!([text(&balances, "cash"), text(&balances, "fees")], ["10000.00", "0.00"]);
    for list in ["GET /fills", "GET /v2/account/activities"] {
        assert_eq!(host.ask("a", list, "").1, json!([]));
    }
}

#[test]
fn a_short_sale_keeps_its_mark_and_obeys_the_price_test() {
    let host = host_with("");
    let sell = |id: &str, short: Value, price: &str| {
        let more = json!({ "client_order_id": id, "side": "sell", "short": short, "price": price });
        host.insist("a", "POST /v1/orders", &new_order("/v1/orders", &more))
    };
    for (side, short, cause) in [("buy", "short", "side \"sell\""), ("sell", "yes", "\"exempt\"")] {
        let (status, answer) = place(&host, "a", json!({ "side": side, "short": short }));
        assert!(status == 400 && text(&answer, "message").contains(cause), "{answer}");
    }
    let (_, rests) = sell("rests", json!("short"), "9.50");
    assert_eq!([text(&rests, "side"), text(&rests, "short")], ["sell", "short"]);
    assert_eq!(sell("rests", json!("short"), "9.50"), (200, rests.clone()));
    for other in [json!("exempt"), Value::Null] {
        assert_eq!(sell("rests", other, "9.50").0, 409);
    }
    assert_eq!(change(&host, &rests, r#"{"price":"9.60"}"#).1["short"], "short");
    // Rejected for its price. The repeated request is still the same one.
    assert_eq!([0, 1].map(|_| sell("tick", json!("short"), "9.5001").0), [422; 2]);

    act(&host, Deed::short_test(name("ALPH"), true));
    assert_eq!(place(&host, "b", json!({})).1.get("short"), Some(&Value::Null));
    let (_, at_bid) = sell("at the bid", json!("short"), "9.00");
    assert_eq!([text(&at_bid, "status"), text(&at_bid, "reason_code")], ["canceled", "short_test"]);
    assert!(text(&at_bid, "reason").contains("price test"), "{at_bid}");
    assert_eq!(sell("exempt", json!("exempt"), "9.00").1["status"], "filled");
    let marks = ["a", "b"]
        .map(|key| host.ask(key, "GET /v1/executions", "").1["executions"][0]["short"].clone());
    assert_eq!(marks, [json!("exempt"), Value::Null]);
}
