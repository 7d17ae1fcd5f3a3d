//! On every route there is, a key sees and changes nothing of another account.
//!
//! The routes come from the OpenAPI document, and those of stock clients from the router itself. A route that this test
//! does not know how to call fails it.

use crate::host::{Host, SECRET_TEXT, ask, order, signed};
use crate::{Stream, text};
use rialto_serve::web::trade;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

/// Routes of stock clients that need no key: market data, and streams, which ask for it in a message.
const PUBLIC: [&str; 8] = [
    "/currencies",
    "/feed",
    "/products",
    "/stream",
    "/time",
    "/v2/assets",
    "/v2/calendar",
    "/v2/clock",
];
const PUBLIC_BELOW: [&str; 3] = ["/products/", "/v2/assets/", "/v2/stocks/"];

/// How somebody who wants order `id` of another one would call a route: path and body. `None` = nobody has said.
fn call(method: &str, path: &str, id: &str) -> Option<(String, String)> {
    let client = id.strip_prefix("client:").unwrap_or(id);
    let body = match (method, path) {
        ("POST", "/v1/orders") => order(client, "buy", 1, "1.00"),
        ("POST", "/orders") => json!({ "product_id": "ALPH-USD", "side": "buy", "price": "1", "size": "1", "client_oid": client }).to_string(),
        ("POST", "/v2/orders") => json!({ "symbol": "ALPH", "side": "buy", "type": "limit", "time_in_force": "day", "limit_price": 1.0, "qty": 1.0, "client_order_id": client }).to_string(),
        ("POST", "/v1/cancel-after") => json!({ "seconds": 0 }).to_string(),
        ("POST", "/v1/order-entry" | "/order-entry") => json!({ "enabled": true }).to_string(),
        ("PATCH", "/v2/account/configurations") => json!({ "suspend_trade": true }).to_string(),
        ("PATCH", "/v1/orders/{id}") => json!({ "shares": 1 }).to_string(),
        ("PATCH", "/v2/orders/{id}") => json!({ "qty": 1 }).to_string(),
        ("GET", _) | ("DELETE", "/v1/orders" | "/orders" | "/v2/orders") => String::new(),
        ("DELETE", "/v1/orders/{id}" | "/orders/{id}" | "/v2/orders/{id}") => String::new(),
        ("DELETE", "/v2/positions" | "/v2/positions/{symbol}") => String::new(),
        _ => return None,
    };
    let query = match path {
        "/v2/orders" | "/orders" if method == "GET" => "?status=all",
        // What they have would be sold to A001.
        "/v2/positions" if method == "DELETE" => "?cancel_orders=no",
        "/v2/positions/{symbol}" if method == "DELETE" => "?qty=0",
        "/v2/orders:by_client_order_id" => &format!("?client_order_id={client}"),
        "/v2/stocks/bars" => "?symbols=ALPH&timeframe=1Min",
        path if path.starts_with("/v2/stocks/") => "?symbols=ALPH",
        _ => "",
    };
    let product = if path.starts_with("/products/") { "ALPH-USD" } else { id };
    let path = path.replace("{id}", product).replace("{symbol}", "ALPH").replace("{kind}", "FILL");
    let path = path.replace("{day}", "2026-03-09").replace("{file}", "trades.parquet");
    (!path.contains('{')).then(|| (path + query, body))
}

/// Paths of the trading listener that are not in the document: those of stock clients.
fn stock_paths(host: &mut Host) -> BTreeSet<String> {
    host.stop_services();
    // Axum lists its routes in debug output only, and it takes a whole service to have them.
    let stop = Arc::new(AtomicBool::new(true));
    let trading = trade::start(&host.config, &Arc::default(), &stop).unwrap();
    let routes = format!("{:?}", trade::router(trading).split_for_parts().0);
    host.start_services();
    let paths = routes.split('"').filter(|text| text.starts_with('/') && !text.starts_with("/v1/"));
    // Nor what it has for paths that are none.
    paths.filter(|text| *text != "/" && !text.contains('*')).map(String::from).collect()
}

/// All that the owner of A001 can ask about it.
fn all_of_a(host: &Host) -> Vec<Value> {
    let paths = ["orders", "executions", "positions", "balances", "limits", "order-entry"];
    paths.map(|path| host.insist("a", &format!("GET /v1/{path}"), "").1).into()
}

#[test]
fn no_route_shows_or_changes_another_account() {
    let mut host = Host::new();
    let stock = stock_paths(&mut host);
    // Odd numbers, so that they can be recognised: A001 has 1,007 shares, 9,929.93 in cash and an order for 77.
    for (key, request) in [
        ("b", order("b-1", "sell", 7, "10.01")),
        ("a", order("one", "buy", 7, "10.01")),
        ("a", order("two", "buy", 77, "9.77")),
    ] {
        assert_eq!(host.insist(key, "POST /v1/orders", &request).0, 201);
    }
    assert_eq!(host.insist("a", "POST /v1/cancel-after", r#"{"seconds":86400}"#).0, 200);
    let before = all_of_a(&host);
    let deadlines = || std::fs::read(host.config.data.join("cancel-after")).unwrap();
    let deadline = deadlines();
    let two = before[0]["orders"][0].clone();
    let ids = [text(&two, "id"), text(&before[0]["orders"][1], "id")];
    let shares = [r#""1007""#, r#""shares":1007"#];
    // The last one begins the UUID of A001.
    let marks = [ids[0], ids[1], "A001", shares[0], shares[1], "9929.93", "9177.64", "41303031-"];

    let (_, document) = host.ask("a2", "GET /v1/openapi.json", "");
    // Method and path; true = without a signature it must be refused.
    let mut routes: Vec<(String, String, bool)> = Vec::new();
    for (path, methods) in document["paths"].as_object().unwrap() {
        for (method, route) in methods.as_object().unwrap() {
            routes.push((method.to_uppercase(), path.clone(), route["security"].is_array()));
        }
    }
    assert!(routes.len() >= 20 && stock.len() >= 20, "{routes:?} {stock:?}");
    for path in &stock {
        let open = PUBLIC.contains(&path.as_str())
            || PUBLIC_BELOW.iter().any(|below| path.starts_with(below));
        for method in ["GET", "POST", "PUT", "PATCH", "DELETE"] {
            // This key may change nothing.
            if host.ask("m", &format!("{method} {path}"), "").0 != 405 {
                routes.push((method.into(), path.clone(), !open));
            }
        }
    }
    // Orders are placed last: from then on there are own ones with the same client order ids.
    routes.sort_by_key(|(method, ..)| method == "POST");
    for (method, route, private) in &routes {
        for id in [ids[0], "client:two"] {
            let (path, body) = call(method, route, id)
                .unwrap_or_else(|| panic!("say in `call` how to ask {method} {route}"));
            let request = format!("{method} {path}");
            for key in ["a2", "b"] {
                let (status, answer) = host.insist(key, &request, &body);
                assert!(status < 500, "{request}: {answer}");
                assert!(status == 404 || !route.contains("/orders/{id}"), "{request}: {answer}");
                // What the request says itself may come back.
                let answer = answer.to_string().replace(id, "");
                let seen = marks.iter().find(|mark| answer.contains(*mark));
                assert_eq!(seen, None, "{key} {request}: {answer}");
            }
            let refused = host.ask("nobody", &request, &body).0 == 401;
            assert_eq!(refused, *private, "{request} without a key");
        }
    }
    assert_eq!(all_of_a(&host), before);
    assert!(deadlines() == deadline, "the deadline of A001 changed");

    // What streams tell.
    for channel in ["orders", "executions"] {
        let mut stream = Stream::open(&host, "/v1/stream");
        stream.log_in("a2");
        assert_eq!(text(&stream.next(), "account"), "A002");
        stream.send(&json!({ "op": "subscribe", "channel": channel }));
        // A002 has an order that it named after one of A001.
        let own = format!(r#""client_order_id":"{}""#, ids[0]);
        let first = stream.next().to_string().replace(&own, "");
        assert!(!marks.iter().any(|mark| first.contains(mark)), "{first}");
    }
    let mut feed = Stream::open(&host, "/feed");
    let (timestamp, signature) = signed("GET", "/users/self/verify", "");
    let mut request = json!({
        "type": "subscribe", "channels": ["user"], "product_ids": ["ALPH-USD"],
        "key": "a2", "timestamp": timestamp, "signature": "",
    });
    feed.send(&request);
    assert_eq!(text(&feed.next(), "message"), "Authentication Failed");
    request["signature"] = signature.into();
    feed.send(&request);
    assert_eq!(text(&feed.next(), "type"), "subscriptions");
    let mut updates = Stream::open(&host, "/stream");
    let listen = json!({ "action": "listen", "data": { "streams": ["trade_updates"] } });
    let data = json!({ "key_id": "a2", "secret_key": SECRET_TEXT });
    updates.send(&listen);
    assert_eq!(text(&updates.next()["data"], "status"), "unauthorized");
    updates.send(&json!({ "action": "authenticate", "data": data }));
    assert_eq!(text(&updates.next()["data"], "status"), "authorized");
    updates.send(&listen);
    assert_eq!(text(&updates.next(), "stream"), "listening");
    for (key, id) in [("a", "three"), ("a2", "four")] {
        assert_eq!(host.insist(key, "POST /v1/orders", &order(id, "buy", 1, "1.01")).0, 201);
    }
    assert_eq!(text(&feed.next(), "client_oid"), "four", "the first that a2 hears of");
    let first = updates.next();
    assert_eq!(text(&first["data"]["order"], "client_order_id"), "four", "the same here");
    assert_eq!(ask(host.trade(), "a", "GET /v1/orders/client:two", ""), (200, two));
}
