//! An order keeps its client order id through all changes, and a cancel that succeeds leaves nothing open.

use super::host::{Host, order};
use super::text;
use serde_json::{Value, json};

fn open_orders(host: &Host) -> Value {
    host.ask("a", "GET /v1/orders?status=open", "").1["orders"].clone()
}

/// The answer to a change that is taken, and that gives the same when it is repeated.
fn change(host: &Host, id: &str, body: &str) -> Value {
    let request = format!("PATCH /v1/orders/{id}");
    let (status, answer) = host.insist("a", &request, body);
    assert_eq!(status, 200, "{answer}");
    assert_eq!(host.insist("a", &request, body), (200, answer.clone()));
    assert_eq!(open_orders(host), json!([answer]));
    answer
}

#[test]
fn a_client_order_id_names_the_newest_order() {
    let mut host = Host::new();
    let buy = order("one", "buy", 10, "9.00");
    host.insist("a", "POST /v1/orders", &buy);
    for price in ["9.01", "9.00", "9.01"] {
        let new = change(&host, "client:one", &json!({ "price": price }).to_string());
        assert_eq!((text(&new, "price"), text(&new, "client_order_id")), (price, "one"));
    }
    let renamed = change(&host, "client:one", r#"{"shares":5,"client_order_id":"two"}"#);
    assert_eq!((text(&renamed, "client_order_id"), &renamed["open"]), ("two", &5.into()));
    let other =
        host.ask("a", "PATCH /v1/orders/client:one", r#"{"shares":4,"client_order_id":"two"}"#);
    assert_eq!((other.0, text(&other.1, "code")), (409, "client_order_id_used"));
    let newest = change(&host, "client:two", r#"{"price":"9.02"}"#);
    let back = format!("PATCH /v1/orders/{}", text(&newest, "id"));
    let (status, answer) = host.ask("a", &back, r#"{"price":"9.01","client_order_id":"two"}"#);
    assert_eq!((status, text(&answer, "code")), (409, "client_order_id_used"), "the price is 9.02");

    host.stop_services();
    host.start_services();
    for id in ["one", "two"] {
        assert_eq!(
            host.insist("a", &format!("GET /v1/orders/client:{id}"), ""),
            (200, newest.clone())
        );
    }
    let (status, first) = host.insist("a", "POST /v1/orders", &buy);
    assert_eq!((status, text(&first, "status")), (200, "replaced"), "the order that it placed");
}

#[test]
fn a_cancel_reaches_the_order_that_took_the_place() {
    let host = Host::new();
    for route in ["/v1/orders", "/orders", "/v2/orders"] {
        for by_client_id in [false, true] {
            let name = format!("{}-{by_client_id}", route.replace('/', ""));
            let (_, first) = host.insist("a", "POST /v1/orders", &order(&name, "buy", 10, "9.00"));
            let second = change(&host, text(&first, "id"), r#"{"price":"9.01"}"#);
            change(&host, text(&second, "id"), r#"{"price":"9.02"}"#);
            let id =
                if by_client_id { format!("client:{name}") } else { text(&first, "id").into() };
            let (status, answer) = host.insist("a", &format!("DELETE {route}/{id}"), "");
            assert!(status < 300, "{route}: {answer}");
            assert_eq!(open_orders(&host), json!([]), "{route}/{id}");
        }
    }
    let (status, past) =
        host.ask("a", "DELETE /v1/orders/20200102-0041-8000-8000-000000000001", "");
    assert_eq!((status, text(&past, "code")), (404, "order_of_past_day"));
}

#[test]
fn the_log_has_ids_of_64_bytes_and_the_file_longer_ones() {
    let mut host = Host::new();
    let ids = ["x".repeat(64), "é".repeat(64)];
    for id in &ids {
        let (_, placed) = host.insist("a", "POST /v1/orders", &order(id, "buy", 1, "9.00"));
        let request = format!("PATCH /v1/orders/{}", text(&placed, "id"));
        assert_eq!(host.insist("a", &request, r#"{"price":"9.01"}"#).0, 200);
    }
    host.stop_services();
    let file = std::fs::read_to_string(host.config.data.join("client-order-ids")).unwrap();
    assert_eq!(ids.each_ref().map(|id| file.contains(id)), [false, true]);
    host.start_services();
    // Its answer comes when the log has been read.
    assert_eq!(host.insist("a", "GET /v1/orders/client:none", "").0, 404);
    let open = open_orders(&host);
    assert_eq!([1, 0].map(|index| text(&open[index], "client_order_id")), ids);
}
