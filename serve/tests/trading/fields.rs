//! No field or parameter of an order, a change or a cancel is ignored.

use super::host::{Host, SECRET_TEXT, order, signed};
use super::text;
use serde_json::{Value, json};

/// A new order for each API, with `more` fields.
pub fn new_order(route: &str, more: &Value) -> String {
    let mut order = match route {
        "/v1/orders" => {
            json!({ "client_order_id": "new", "symbol": "ALPH", "shares": 10, "price": "9" })
        }
        "/orders" => json!({ "product_id": "ALPH-USD", "size": "10", "price": "9" }),
        _ => json!({ "symbol": "ALPH", "qty": 10, "limit_price": 9, "time_in_force": "day" }),
    };
    (order["side"], order["type"]) = ("buy".into(), "limit".into());
    order.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
    order.to_string()
}

/// Places an order with an id of its own, because it may have to be repeated.
fn place(host: &Host, key: &str, route: &str, mut more: Value) -> (u16, Value) {
    let name = if route == "/orders" { "client_oid" } else { "client_order_id" };
    more[name] = format!("{route}{more}").into();
    host.insist(key, &format!("POST {route}"), &new_order(route, &more))
}

#[test]
fn what_is_not_offered_is_refused_by_name_and_changes_nothing() {
    let host = Host::new();
    let (_, one) = host.insist("a", "POST /v1/orders", &order("one", "buy", 10, "9.00"));
    let id = text(&one, "id");
    let refused = |request: &str, body: &str, name: &str| {
        let (status, answer) = host.ask("a", request, body);
        assert!(
            status == 400 && text(&answer, "message").contains(name),
            "{request} {body}: {answer}"
        );
    };
    let (status, answer) = host.ask("a", "DELETE /v1/orders?symbol=alph", "");
    assert_eq!((status, text(&answer, "code")), (404, "unknown_symbol"));
    for list in [
        "/v1/orders",
        "/v1/executions",
        "/orders",
        "/fills",
        "/v2/orders",
        "/v2/account/activities",
    ] {
        refused(&format!("GET {list}?since=2026-01-01"), "", "since");
    }
    for route in ["/v1/orders", "/orders", "/v2/orders"] {
        let fields = json!({
            "stp": "all", "self_match": "all", "cancel_after": "min", "display_amount": "9", "max_floor": 1, "stop": "loss", "stop_price": "8",
            "stopLossPrice": 8, "post_only": "yes", "reduceOnly": true, "notional": 90, "capacity": "mine", "any": false,
        });
        for (name, value) in fields.as_object().unwrap() {
            refused(&format!("POST {route}"), &new_order(route, &json!({ name: value })), name);
        }
        refused(&format!("POST {route}?stop_price=8"), &new_order(route, &json!({})), "stop_price");
        for (path, side) in [(route, "short"), (&format!("{route}/{id}"), "sell")] {
            refused(&format!("DELETE {path}?side={side}"), "", "side");
            refused(&format!("DELETE {path}"), &json!({ "side": side }).to_string(), "side");
        }
    }
    refused(&format!("PATCH /v1/orders/{id}?price=9.01"), r#"{"shares":5}"#, "price");
    refused(&format!("PATCH /v2/orders/{id}"), r#"{"qty":5,"stop_price":8}"#, "stop_price");
    refused(&format!("DELETE /orders/{id}"), r#"{"product_id":"BETA-USD"}"#, "product_id");
    refused("DELETE /orders?product_id=BETA-USD", r#"{"product_id":"ALPH-USD"}"#, "product_id");
    refused("DELETE /v2/positions/ALPH", r#"{"qty":1}"#, "qty");
    refused("DELETE /v2/positions", r#"{"symbol":"BETA"}"#, "symbol");
    assert_eq!(host.ask("a", "GET /v1/orders", "").1["orders"], json!([one]));
}

#[test]
fn good_till_canceled_is_refused_where_no_order_lasts() {
    let host = Host::new();
    for (route, word) in [("/v1/orders", "gtc"), ("/orders", "GTC"), ("/v2/orders", "gtc")] {
        let (status, answer) = place(&host, "a", route, json!({ "time_in_force": word }));
        assert!(status == 400 && text(&answer, "message").contains("gtc"), "{route}: {answer}");
    }
    assert_eq!(place(&host, "a", "/orders", json!({})).1["time_in_force"], "DAY");
}

#[test]
fn a_copy_of_a_signed_request_makes_no_second_order() {
    let host = Host::new();
    assert_eq!(place(&host, "a", "/orders", json!({})).0, 200, "the service has logged in");
    let body = new_order("/orders", &json!({}));
    let signature = || signed("POST", "/orders", &body);
    // Until both were sent within one second, and so with one signature.
    for _ in 0..20 {
        let before = signature();
        let [first, copy] = [(); 2].map(|()| host.ask("a", "POST /orders", &body));
        if signature() == before && first.0 == 200 {
            return assert_eq!(first, copy);
        }
    }
    panic!("no two requests were answered within one second");
}

#[test]
fn what_holds_anyway_may_be_said() {
    let host = Host::new();
    for (route, more) in [
        ("/orders", json!({ "post_only": false, "reduceOnly": false })),
        ("/orders", json!({ "stp": null, "display_amount": "10" })),
        ("/v2/orders", json!({ "stop_price": null, "extended_hours": false })),
    ] {
        let (status, answer) = place(&host, "a", route, more);
        assert_eq!(status, 200, "{answer}");
    }
    let (status, canceled) = host.insist("a", "DELETE /orders?product_id=ALPH-USD", "{}");
    assert_eq!((status, canceled.as_array().unwrap().len()), (200, 3));
}

#[test]
fn capacity_is_that_of_the_order_or_of_its_key() {
    let mut host = Host::new();
    host.configure_services(&format!(
        "[[serve.key]]\nid = \"agent\"\naccount = \"A001\"\nrole = \"trade\"\nsecret = \"{SECRET_TEXT}\"\n\
         capacity = \"agency\"\n"
    ));
    let capacity =
        |id: &str| host.ask("a", &format!("GET /v1/orders/{id}"), "").1["capacity"].clone();
    for route in ["/v1/orders", "/orders", "/v2/orders"] {
        for (key, more, expected) in [
            ("a", json!({}), "principal"),
            ("agent", json!({ "capacity": null }), "agency"),
            ("agent", json!({ "capacity": "riskless" }), "riskless"),
        ] {
            let (_, placed) = place(&host, key, route, more);
            assert_eq!(capacity(text(&placed, "id")), expected, "{route}");
        }
    }
    let named = |capacity| {
        let body =
            new_order("/v1/orders", &json!({ "client_order_id": "one", "capacity": capacity }));
        host.insist("a", "POST /v1/orders", &body).0
    };
    assert!(named("agency") < 300);
    assert_eq!([named("agency"), named("principal")], [200, 409]);
    let (_, changed) = host.insist("a", "PATCH /v1/orders/client:one", r#"{"price":"9.01"}"#);
    assert_eq!(changed["capacity"], "agency");
}
