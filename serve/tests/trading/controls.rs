//! Post-only, self-match prevention, cancels by symbol and side, and the switch of order entry, on all three APIs.

use super::fields::new_order;
use super::host::{Host, order};
use super::text;
use rialto_base::testing::MustReplace;
use serde_json::{Value, json};

/// Client order id and open shares of the key's open orders, oldest first.
fn open(host: &Host, key: &str) -> Value {
    let (_, page) = host.insist(key, "GET /v1/orders?status=open", "");
    let orders = page["orders"].as_array().unwrap().iter().rev();
    orders.map(|order| json!([order["client_order_id"], order["open"]])).collect()
}

#[test]
fn an_order_says_how_it_may_trade_and_why_it_did_not() {
    let host = Host::new();
    // Another account of the same firm.
    host.insist("a2", "POST /v1/orders", &order("rests", "sell", 100, "9.00"));
    let mut left = 100;
    for (route, id, prevention, reason) in [
        ("/v1/orders", "client_order_id", ("self_match", "decrement"), "reason_code"),
        ("/orders", "client_oid", ("stp", "dc"), "cancel_reason"),
        ("/v2/orders", "client_order_id", ("self_match", "decrement"), "reason"),
    ] {
        let place = |name: &str, mut more: Value| {
            more[id] = format!("{route} {name}").into();
            host.insist("a", &format!("POST {route}"), &new_order(route, &more))
        };
        let (_, posted) = place("post", json!({ "post_only": true }));
        assert_eq!(
            (&posted["post_only"], text(&posted, reason)),
            (&json!(true), "post_only"),
            "{posted}"
        );
        let (_, prevented) = place("self", json!({ prevention.0: prevention.1 }));
        assert_eq!(
            (text(&prevented, prevention.0), text(&prevented, reason)),
            (prevention.1, "self_match")
        );
        left -= 10;
        assert_eq!(open(&host, "a2"), json!([["rests", left]]));
        assert_eq!(
            place("self", json!({ prevention.0: prevention.1 })),
            (200, prevented),
            "a repeat"
        );
        let (_, other) = place("self", json!({}));
        assert!(text(&other, "message").contains("belongs to another order"), "{other}");
    }
    let immediate = new_order("/v1/orders", &json!({ "post_only": true, "time_in_force": "ioc" }));
    assert_eq!(host.ask("a", "POST /v1/orders", &immediate).0, 400);
    assert_eq!(host.ask("a", "GET /v1/executions", "").1["executions"], json!([]));
    // The exchange counts the prevented shares in a change, and the API does not.
    for (change, left) in [(r#"{"price":"9.50"}"#, 70), (r#"{"shares":50}"#, 50)] {
        let (_, page) = host.insist("a2", "GET /v1/orders?status=open", "");
        let route = format!("PATCH /v1/orders/{}", text(&page["orders"][0], "id"));
        let (status, changed) = host.insist("a2", &route, change);
        assert_eq!((status, &changed["open"]), (200, &json!(left)), "{changed}");
    }
}

#[test]
fn two_accounts_trade_unless_their_orders_name_one_group() {
    let host = Host::new();
    let rests =
        order("rests", "sell", 100, "9.00").must_replace("{", r#"{"self_match_group":"A","#);
    host.insist("a2", "POST /v1/orders", &rests);
    let mut left = 100;
    for (route, id, prevention) in [
        ("/v1/orders", "client_order_id", ("self_match", "newest")),
        ("/orders", "client_oid", ("stp", "cn")),
        ("/v2/orders", "client_order_id", ("self_match", "newest")),
    ] {
        let place = |name: &str, group: &str| {
            let more = json!({ id: format!("{route} {name}"), prevention.0: prevention.1, "self_match_group": group });
            host.insist("a", &format!("POST {route}"), &new_order(route, &more))
        };
        assert_eq!(text(&place("same", "A").1, "self_match_group"), "A");
        assert_eq!(open(&host, "a2"), json!([["rests", left]]));
        assert!(text(&place("same", "B").1, "message").contains("belongs to another order"));
        assert!(text(&place("long", "ABC").1, "message").contains("1 or 2 characters"));
        assert_eq!(text(&place("other", "B").1, "self_match_group"), "B");
        left -= 10;
        assert_eq!(open(&host, "a2"), json!([["rests", left]]));
    }
}

#[test]
fn a_cancel_by_symbol_and_side_leaves_all_other_orders() {
    let host = Host::new();
    host.insist("a2", "POST /v1/orders", &order("neighbour", "buy", 1, "9.00"));
    host.insist("a", "POST /v1/orders", &order("sell", "sell", 2, "11.00"));
    host.insist(
        "a",
        "POST /v1/orders",
        &order("beta", "buy", 3, "9.00").must_replace("ALPH", "BETA"),
    );
    let applied = || {
        host.until("records", |records| Some(records.accounts.service(Default::default())?.applied))
    };
    for route in ["/v1/orders?symbol=ALPH", "/orders?product_id=ALPH-USD", "/v2/orders?symbol=ALPH"]
    {
        let place = |n| {
            host.insist("a", "POST /v1/orders", &order(&format!("{route}{n}"), "buy", 1, "9.00")).1
        };
        let placed = [0, 1, 2].map(place);
        let before = applied();
        let (_, answer) = host.insist("a", &format!("DELETE {route}&side=buy"), "");
        assert!(
            placed.iter().all(|order| answer.to_string().contains(text(order, "id"))),
            "{answer}"
        );
        assert_eq!(applied(), before + 1, "one mass cancel");
        assert_eq!(open(&host, "a"), json!([["sell", 2], ["beta", 3]]), "{route}");
        assert_eq!(open(&host, "a2"), json!([["neighbour", 1]]), "{route}");
    }
}

#[test]
fn order_entry_is_switched_for_the_keys_account_alone() {
    let mut host = Host::new();
    host.insist("a", "POST /v1/orders", &order("rests", "buy", 1, "9.00"));
    for (request, field, off) in [
        ("POST /v1/order-entry", "enabled", false),
        ("POST /order-entry", "enabled", false),
        ("PATCH /v2/account/configurations", "suspend_trade", true),
    ] {
        let body = |value| json!({ field: value }).to_string();
        assert!(matches!(host.insist("r", request, &body(off)).0, 401 | 403), "it may only read");
        assert_eq!(host.insist("a", request, &body(off)).1[field], off, "{request}");
        if off {
            host.stop_services();
            host.start_services();
        }
        assert_eq!(host.insist("r", "GET /v2/account", "").1["trade_suspended_by_user"], true);
        let new = order(request, "buy", 1, "9.00");
        assert_eq!(host.insist("a", "POST /v1/orders", &new).1["code"], "entry_disabled");
        assert_eq!(
            host.insist("a", "PATCH /v1/orders/client:rests", r#"{"price":"9.01"}"#).1["code"],
            "entry_disabled"
        );
        assert_eq!(host.insist("a2", "POST /v1/orders", &new).1["status"], "open");
        assert_eq!(host.insist("a", request, &body(!off)).1[field], !off, "{request}");
    }
    host.insist("a", "POST /v1/orders", &order("again", "buy", 2, "9.00"));
    assert_eq!(open(&host, "a"), json!([["rests", 1], ["again", 2]]));
    let (status, answer) =
        host.ask("a", "PATCH /v2/account/configurations", r#"{"no_shorting":false}"#);
    assert!(status == 400 && text(&answer, "message").contains("no_shorting"), "{answer}");
}
