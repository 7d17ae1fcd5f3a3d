//! The trading API against a real exchange: real logs, UDP and HTTP on loopback.

mod entitled;
mod changes;
mod controls;
mod fields;
mod operated;
mod host;
mod isolation;
mod kinds;
mod late;
mod levels;
mod library;
mod restart;

use host::{Host, order, signed};
use rialto_base::testing::MustReplace;
use rialto_base::types::*;
use rialto_serve::config::TlsConfig;
use rialto_serve::live::records::accounts::{Filter, Which};
use rialto_serve::services;
use serde_json::{Value, json};
use std::net::TcpStream;
use std::path::Path;
use std::process::Command;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tungstenite::{Message, WebSocket};

const ALL: Filter =
    Filter { locate: None, start: Nanos(0), end: Nanos(u64::MAX), before: None, limit: 1_000 };

/// Orders of an account that the event log has.
fn orders(host: &Host, account: &str) -> usize {
    let name = AccountName::new(account).unwrap();
    host.until("records", |records| {
        Some(records.accounts.account(name)?.orders(Which::All, &ALL).rows.len())
    })
}

fn text<'a>(value: &'a Value, key: &str) -> &'a str {
    value[key].as_str().unwrap_or_else(|| panic!("no {key}: {value}"))
}

#[test]
fn an_order_from_its_request_to_its_money() {
    let host = Host::new();
    // The first answer may have to wait for the login.
    let buy = order("one", "buy", 100, "10.00");
    let (status, one) = host.insist("a", "POST /v1/orders", &buy);
    assert_eq!((status, text(&one, "status"), &one["open"]), (201, "open", &100.into()), "{one}");
    assert_eq!(host.ask("a", "POST /v1/orders", &buy), (200, one.clone()));
    let (status, other) = host.ask("a", "POST /v1/orders", &order("one", "buy", 101, "10.00"));
    assert_eq!((status, text(&other, "code")), (409, "client_order_id_used"));
    let id = text(&one, "id");
    assert_eq!(host.ask("r", &format!("GET /v1/orders/{id}"), ""), (200, one.clone()));
    assert_eq!(host.ask("r", "GET /v1/orders/client:one", ""), (200, one.clone()));
    let (_, balances) = host.ask("a", "GET /v1/balances", "");
    let values = ["cash", "available", "held"].map(|key| text(&balances, key));
    assert_eq!(values, ["10000.00", "9000.00", "1000.00"]);

    // Fewer shares keep the order, another price makes a new one. Both can be repeated.
    let (path, less) = (format!("PATCH /v1/orders/{id}"), r#"{"shares":80}"#);
    let (status, same) = host.ask("a", &path, less);
    assert_eq!((status, text(&same, "id"), &same["open"]), (200, id, &80.into()), "{same}");
    assert_eq!(host.ask("a", &path, less), (200, same));
    let (status, two) = host.ask("a", &path, r#"{"price":"10.01"}"#);
    assert_eq!((status, text(&two, "replaces"), &two["open"]), (200, id, &80.into()), "{two}");
    assert_eq!(host.ask("a", &path, r#"{"price":"10.01"}"#), (200, two.clone()));
    let refused =
        host.ask("a", &format!("PATCH /v1/orders/{}", text(&two, "id")), r#"{"price":"999.00"}"#);
    assert_eq!((refused.0, text(&refused.1, "code")), (422, "aggregate_exposure"));
    let reason = "not enough cash: the order needs 79920.00, 9199.20 are available";
    assert_eq!(text(&refused.1, "message"), reason);
    assert_eq!(host.ask("a", "GET /v1/orders/client:one", "").1, two);

    // Another account trades with it.
    let (status, sold) = host.insist("b", "POST /v1/orders", &order("one", "sell", 30, "10.00"));
    assert_eq!((status, text(&sold, "status")), (201, "filled"));
    assert_eq!(text(&sold, "average_price"), "10.01");
    let (_, executions) = host.ask("a", "GET /v1/executions?symbol=ALPH", "");
    let execution = &executions["executions"][0];
    assert_eq!(text(execution, "order_id"), text(&two, "id"));
    assert_eq!((text(execution, "liquidity"), &execution["shares"]), ("added", &30.into()));
    let (_, positions) = host.ask("a", "GET /v1/positions", "");
    assert_eq!(positions["positions"][0]["shares"], 1_030);
    assert_eq!(text(&host.ask("a", "GET /v1/balances", "").1, "cash"), "9699.70");

    let path = format!("DELETE /v1/orders/{}", text(&two, "id"));
    let (status, canceled) = host.ask("a", &path, "");
    assert_eq!(
        (status, text(&canceled, "status"), &canceled["executed"]),
        (200, "canceled", &30.into())
    );
    assert_eq!(host.ask("a", &path, "").0, 200);
    let filled = host.ask("b", "DELETE /v1/orders/client:one", "");
    assert_eq!((filled.0, text(&filled.1, "status")), (200, "filled"), "too late");
    for id in ["x", "y", "z"] {
        assert_eq!(host.ask("a", "POST /v1/orders", &order(id, "buy", 1, "9.00")).0, 201);
    }
    let (status, all) = host.ask("a", "DELETE /v1/orders?symbol=ALPH", "");
    assert_eq!((status, all["canceled"].as_array().unwrap().len()), (200, 3));
    let (_, page) = host.ask("a", "GET /v1/orders?status=done&limit=2", "");
    let ids: Vec<&str> =
        page["orders"].as_array().unwrap().iter().map(|o| text(o, "client_order_id")).collect();
    assert_eq!(ids, ["z", "y"]);
    let next = format!("GET /v1/orders?limit=1000&cursor={}", text(&page, "next"));
    let rest = host.ask("a", &next, "").1;
    let states =
        Vec::from_iter(rest["orders"].as_array().unwrap().iter().map(|o| text(o, "status")));
    assert_eq!(states, ["canceled", "rejected", "canceled", "replaced"]);
}

#[test]
fn refusals_say_why_and_keys_see_their_own_account_only() {
    let host = Host::new();
    let (status, order_a) = host.insist("a", "POST /v1/orders", &order("one", "buy", 1, "10.00"));
    assert_eq!(status, 201);
    let id = text(&order_a, "id");
    for (key, request, body, status, code) in [
        ("a", "POST /v1/orders", &*order("2", "buy", 9_999, "10.00"), 422, "aggregate_exposure"),
        ("a", "POST /v1/orders", &order("3", "buy", 1, "10.005"), 422, "price"),
        ("a", "POST /v1/orders", &order("4", "buy", 1, "10,5"), 400, "bad_request"),
        ("a", "POST /v1/orders", &order("", "buy", 1, "10.5"), 400, "bad_request"),
        ("a", "POST /v1/orders", "{}", 400, "bad_request"),
        ("a", "POST /v1/cancel-after", r#"{"seconds":86401}"#, 400, "bad_request"),
        ("r", "POST /v1/orders", &order("5", "buy", 1, "10.00"), 403, "role"),
        ("r", "DELETE /v1/orders", "", 403, "role"),
        ("m", "GET /v1/orders", "", 403, "role"),
        ("m", "GET /v1/orders/client:one", "", 403, "role"),
        ("nobody", "GET /v1/orders", "", 401, "bad_signature"),
        ("a2", "GET /v1/orders/client:one", "", 404, "order_not_found"),
        ("a2", &format!("GET /v1/orders/{id}"), "", 404, "order_not_found"),
        ("b", &format!("DELETE /v1/orders/{id}"), "", 404, "order_not_found"),
        ("a2", &format!("PATCH /v1/orders/{id}"), r#"{"shares":2}"#, 404, "order_not_found"),
        ("a", "GET /v1/orders/1", "", 404, "order_not_found"),
        ("a", "GET /v1/orders?limit=0", "", 400, "bad_request"),
        ("a", "DELETE /v1/orders?symbols=BETA", "", 400, "bad_request"),
    ] {
        let (got, answer) = host.insist(key, request, body);
        assert_eq!(
            (got, text(&answer, "code")),
            (status, code),
            "{key} {request} {body}: {answer}"
        );
        assert_eq!(answer["message"], answer["detail"]);
    }
    let quoted = order("6", "buy", 1, "10.00").must_replace(":1,", ":\"1\",");
    let (_, answer) = host.insist("a", "POST /v1/orders", &quoted);
    assert!(text(&answer, "message").contains("shares: \"1\" is no whole number"), "{answer}");
    // The same session serves both accounts of the firm.
    let (_, all) = host.insist("a2", "DELETE /v1/orders", "");
    assert_eq!(all["canceled"].as_array().unwrap().len(), 0);
    assert_eq!(host.ask("a2", "GET /v1/orders", "").1["orders"].as_array().unwrap().len(), 0);
    assert_eq!(host.ask("a", "GET /v1/orders/client:one", "").1, order_a);
}

#[test]
fn who_begins_tomorrow_is_told_so() {
    let mut host = Host::new();
    let key = |id: &str, account: &str| {
        let secret = "MDEyMzQ1Njc4OWFiY2RlZg==";
        format!(
            "[[serve.key]]\nid = \"{id}\"\naccount = \"{account}\"\nrole = \"trade\"\nsecret = \"{secret}\"\n"
        )
    };
    let account = "[[account]]\nname = \"A003\"\nfirm = \"ALFA\"\n";
    let firm = "[[firm]]\nname = \"CHLO\"\n[[account]]\nname = \"C001\"\nfirm = \"CHLO\"\n[[session]]\nuser = \"CHLO01\"\n\
                firm = \"CHLO\"\naccount = \"C001\"\nallow = [\"127.0.0.1\"]\n[[serve.firm]]\nuser = \"CHLO01\"\n";
    let firm = firm.must_replace("[[serve", &format!("key = \"{}\"\n[[serve", "03".repeat(32)));
    let keys = key("a3", "A003") + &key("c", "C001");
    host.configure_services(&format!("{account}{firm}{keys}"));
    // Until the day has been read, nobody can know it: then 503.
    for request in ["POST /v1/orders", "DELETE /v1/orders", "GET /v1/orders"] {
        let body =
            if request.starts_with("POST") { order("1", "buy", 1, "10.00") } else { "".into() };
        let (status, answer) = host.insist("a3", request, &body);
        assert_eq!((status, text(&answer, "code")), (404, "no_account"), "{request}: {answer}");
    }
    assert_eq!(host.insist("a", "POST /v1/orders", &order("1", "buy", 1, "10.00")).0, 201);
    // The operator sees it too: the exchange refuses the login of CHLO01.
    host.until_metrics_say("rialto_trade_firms_closed 1.0");
}

#[test]
fn one_order_whatever_restarts_between_request_and_answer() {
    let mut host = Host::new();
    let (_, one) = host.insist("a", "POST /v1/orders", &order("one", "buy", 1, "10.00"));
    host.stop_services();
    host.start_services();
    let again = host.insist("a", "POST /v1/orders", &order("one", "buy", 1, "10.00"));
    assert_eq!(again, (200, one.clone()));
    assert_eq!(host.insist("a", "GET /v1/orders/client:two", "").0, 404);

    host.stop_exchange();
    let request = order("two", "buy", 2, "10.00");
    let (status, answer) = host.ask("a", "POST /v1/orders", &request);
    // Sent before the session noticed: nobody knows. It is never said that there is no order.
    assert_eq!(status, 503, "{answer}");
    assert_eq!(host.ask("a", "POST /v1/orders", &order("one", "buy", 1, "10.00")), (200, one));
    host.start_exchange();
    let (status, two) = host.insist("a", "POST /v1/orders", &request);
    assert!(matches!(status, 200 | 201), "{two}");
    assert_eq!(host.ask("a", "POST /v1/orders", &request), (200, two));
    assert_eq!(orders(&host, "A001"), 2);
}

#[test]
fn equal_requests_at_the_same_time_make_one_order() {
    let host = Host::new();
    host.insist("a", "POST /v1/orders", &order("first", "buy", 1, "10.00"));
    let ids: Vec<String> = std::thread::scope(|scope| {
        let request = || {
            let (_, answer) =
                host.insist("a", "POST /v1/orders", &order("same", "buy", 1, "10.00"));
            text(&answer, "id").to_string()
        };
        let threads: Vec<_> = (0..16).map(|_| scope.spawn(request)).collect();
        threads.into_iter().map(|thread| thread.join().unwrap()).collect()
    });
    assert!(ids.iter().all(|id| *id == ids[0]), "{ids:?}");
    assert_eq!(orders(&host, "A001"), 2);
}

#[test]
fn stock_clients_get_and_cancel_what_they_name() {
    let host = Host::new();
    let (_, one) = host.insist("a", "POST /v1/orders", &order("one", "buy", 1, "9.00"));
    for body in ["", "{}", r#"{"product_id":"BETA-USD"}"#] {
        let canceled = host.ask("a", "DELETE /orders?product_id=BETA-USD", body);
        assert_eq!(canceled, (200, json!([])), "{body:?}");
    }
    let (_, open) = host.ask("a", "GET /v2/orders", "");
    let placed = text(&open[0], "submitted_at");
    for end in ["after", "until"] {
        let others = host.ask("a", &format!("GET /v2/orders?{end}={placed}"), "");
        assert_eq!(others, (200, json!([])), "{end}");
    }
    let id = text(&one, "id");
    assert_eq!(host.ask("a", "DELETE /orders?product_id=ALPH-USD", "{}"), (200, json!([id])));
}

/// Above the session's rate the exchange would refuse new orders, and cancel the one that is changed.
#[test]
fn clients_who_send_much_do_no_harm_to_others() {
    let host = Host::new();
    let (_, other) = host.insist("a2", "POST /v1/orders", &order("other", "buy", 2, "9.00"));
    let statuses: Vec<u16> = std::thread::scope(|scope| {
        let place = |client: usize| {
            let id = |n: usize| format!("{client}-{n}");
            let request = |n| host.insist("a", "POST /v1/orders", &order(&id(n), "buy", 1, "9.00"));
            (0..10).map(|n| request(n).0).collect::<Vec<u16>>()
        };
        let clients: Vec<_> = (0..8).map(|client| scope.spawn(move || place(client))).collect();
        clients.into_iter().flat_map(|client| client.join().unwrap()).collect()
    });
    // 200: the first answer was that nobody knows yet.
    assert!(statuses.iter().all(|status| matches!(status, 200 | 201)), "{statuses:?}");
    let change = format!("PATCH /v1/orders/{}", text(&other, "id"));
    let (canceled, changed) = std::thread::scope(|scope| {
        let canceled = scope.spawn(|| host.insist("a", "DELETE /v1/orders", ""));
        let changed = host.insist("a2", &change, r#"{"price":"9.01"}"#);
        (canceled.join().unwrap(), changed)
    });
    assert_eq!((changed.0, text(&changed.1, "status")), (200, "open"), "{}", changed.1);
    assert_eq!(canceled.0, 200);
    let (_, open) = host.ask("a", "GET /v1/orders?status=open", "");
    assert_eq!(open["orders"].as_array().unwrap().len(), 0);
}

/// The automatic cancel is one, and must not wait until others have nothing to send.
#[test]
fn a_mass_cancel_has_its_turn_while_others_send_all_they_may() {
    let mut host = Host::new();
    host.stop_services();
    host.stop_exchange();
    for session in &mut host.config.exchange.sessions {
        session.rate = 50;
    }
    host.start_exchange();
    host.start_services();
    let (status, other) = host.insist("a2", "POST /v1/orders", &order("other", "buy", 2, "9.00"));
    assert_eq!(status, 201, "{other}");
    let done = AtomicBool::new(false);
    let (status, canceled) = std::thread::scope(|scope| {
        for client in 0..8 {
            let (host, done) = (&host, &done);
            scope.spawn(move || {
                // Ends also when the other thread fails.
                for n in (0..100).take_while(|_| !done.load(Ordering::Relaxed)) {
                    let id = format!("{client}-{n}");
                    host.insist("a", "POST /v1/orders", &order(&id, "buy", 1, "9.00"));
                }
            });
        }
        let name = AccountName::new("A001").unwrap();
        host.until("the burst is used up", |records| {
            let orders = records.accounts.account(name)?.orders(Which::All, &ALL);
            (orders.rows.len() >= 20).then_some(())
        });
        let answer = host.ask("a2", "DELETE /v1/orders", "");
        done.store(true, Ordering::Relaxed);
        answer
    });
    assert_eq!(status, 200, "{canceled}");
    assert_eq!(canceled["canceled"], json!([text(&other, "id")]));
}

#[test]
fn open_orders_are_canceled_when_nobody_calls_in_time() {
    let mut host = Host::new();
    host.insist("a", "POST /v1/orders", &order("one", "buy", 1, "10.00"));
    host.insist("a2", "POST /v1/orders", &order("other", "buy", 1, "10.00"));
    let (status, set) = host.ask("a", "POST /v1/cancel-after", r#"{"seconds":1}"#);
    assert!(status == 200 && set["at"].is_string(), "{set}");
    // It passes while the services are down, or soon after: it is carried out either way.
    host.stop_services();
    host.start_services();
    let name = AccountName::new("A001").unwrap();
    host.until("the automatic cancel", |records| {
        let account = records.accounts.account(name)?;
        let orders = account.orders(Which::All, &ALL).rows;
        (orders.len() == 1 && !orders[0].is_open()).then_some(())
    });
    // Once: what comes afterwards stays.
    let (status, two) = host.insist("a", "POST /v1/orders", &order("two", "buy", 1, "10.00"));
    assert_eq!(status, 201);
    host.stop_services();
    host.start_services();
    assert_eq!(host.insist("a", "POST /v1/orders", &order("two", "buy", 1, "10.00")), (200, two));
    assert_eq!(text(&host.ask("a2", "GET /v1/orders/client:other", "").1, "status"), "open");
    let stored = std::fs::read_to_string(host.dir.path().join("serve/cancel-after")).unwrap();
    assert_eq!(stored, "");
}

/// A certificate for 127.0.0.1 that certifies itself.
fn certificate(dir: &Path) -> TlsConfig {
    let (certificate, key) = (dir.join("certificate.pem"), dir.join("key.pem"));
    let made = Command::new("openssl")
        .args([
            "req",
            "-x509",
            "-newkey",
            "ec",
            "-pkeyopt",
            "ec_paramgen_curve:prime256v1",
            "-nodes",
        ])
        .args(["-days", "2", "-subj", "/CN=rialto", "-addext", "subjectAltName=IP:127.0.0.1"])
        .arg("-keyout")
        .arg(&key)
        .arg("-out")
        .arg(&certificate)
        .output()
        .expect("openssl (apt-get install openssl)");
    assert!(made.status.success(), "{}", String::from_utf8_lossy(&made.stderr));
    TlsConfig { certificate, key }
}

#[test]
fn the_client_of_the_docs_trades_over_tls() {
    let mut host = Host::new();
    host.stop_services();
    let tls = certificate(host.dir.path());
    host.config.tls = Some(tls.clone());
    host.start_services();
    let page = include_str!("../../../docs/trading-api.md");
    let client =
        page.split("```python\n").nth(1).and_then(|rest| rest.split("```").next()).unwrap();
    let run = |key: &str| {
        let done = Command::new("python3")
            .args(["-c", client])
            .env("RIALTO_URL", format!("https://{}", host.trade()))
            .env("RIALTO_KEY", key)
            .env("SSL_CERT_FILE", &tls.certificate)
            .output()
            .expect("python3");
        assert!(done.status.success(), "{}", String::from_utf8_lossy(&done.stderr));
        String::from_utf8(done.stdout).unwrap()
    };
    let said = run("a");
    assert!(said.starts_with("201 open\n") && said.contains("'held': '201.00'"), "{said}");
    let poor = run("r");
    assert!(poor.starts_with("403 this API key"), "{poor}");

    // What a start would refuse, the check does too.
    services::check(&host.config).unwrap();
    let mut wrong = |change: &dyn Fn(&mut TlsConfig)| {
        let mut tls = tls.clone();
        change(&mut tls);
        host.config.tls = Some(tls);
        format!("{:#}", services::check(&host.config).unwrap_err())
    };
    let no_key = wrong(&|tls| tls.key = tls.certificate.clone());
    assert!(no_key.contains("serve.tls_key") && no_key.contains("no private key"), "{no_key}");
    let no_certificate = wrong(&|tls| tls.certificate = tls.key.clone());
    assert!(no_certificate.contains("has no certificate"), "{no_certificate}");
    let absent = wrong(&|tls| tls.key = "gone.pem".into());
    assert!(absent.contains("No such file"), "{absent}");
    let other = tempfile::tempdir().unwrap();
    let other = certificate(other.path());
    let other = wrong(&|tls| tls.key = other.key.clone());
    assert!(other.contains("is not the key of"), "{other}");
}

struct Stream(WebSocket<TcpStream>);

impl Stream {
    fn open(host: &Host, path: &str) -> Stream {
        let stream = TcpStream::connect(host.trade()).unwrap();
        stream.set_read_timeout(Some(Duration::from_secs(60))).unwrap();
        let (socket, _) =
            tungstenite::client(format!("ws://{}{path}", host.trade()), stream).unwrap();
        Stream(socket)
    }

    fn send(&mut self, request: &Value) {
        self.0.send(Message::Text(request.to_string().into())).unwrap();
    }

    fn log_in(&mut self, key: &str) {
        let (timestamp, signature) = signed("GET", "/v1/stream", "");
        self.send(
            &json!({ "op": "login", "key": key, "timestamp": timestamp, "signature": signature }),
        );
    }

    fn next(&mut self) -> Value {
        loop {
            if let Message::Text(text) = self.0.read().unwrap() {
                return serde_json::from_str(&text).unwrap();
            }
        }
    }
}

#[test]
fn a_stream_tells_own_orders_and_executions_as_they_happen() {
    let host = Host::new();
    host.insist("a", "POST /v1/orders", &order("one", "buy", 10, "10.00"));
    host.insist("a2", "POST /v1/orders", &order("other", "buy", 10, "9.00"));
    let mut stream = Stream::open(&host, "/v1/stream");
    let orders = json!({ "op": "subscribe", "channel": "orders" });
    stream.send(&orders);
    assert_eq!(text(&stream.next(), "code"), "not_logged_in");
    stream.log_in("m");
    assert_eq!(text(&stream.next(), "code"), "role");
    stream.send(&orders);
    assert_eq!(text(&stream.next(), "code"), "not_logged_in");
    stream.log_in("r");
    assert_eq!(text(&stream.next(), "account"), "A001");
    stream.send(&orders);
    let first = stream.next();
    assert_eq!(
        (text(&first, "type"), text(&first["orders"][0], "client_order_id")),
        ("snapshot", "one")
    );
    assert_eq!(first["orders"].as_array().unwrap().len(), 1, "{first}");
    host.insist("b", "POST /v1/orders", &order("sell", "sell", 4, "10.00"));
    let change = stream.next();
    assert_eq!((text(&change, "type"), &change["orders"][0]["open"]), ("orders", &6.into()));
    // Somebody who comes back is told what he missed.
    let mut again = Stream::open(&host, "/v1/stream");
    again.log_in("r");
    assert_eq!(text(&again.next(), "type"), "login");
    let after = |channel: &str| json!({ "op": "subscribe", "channel": channel, "day": first["day"], "after": first["seq"] });
    again.send(&after("orders"));
    assert_eq!(again.next()["orders"], change["orders"]);
    again.send(&after("executions"));
    let executions = again.next();
    assert_eq!(
        (text(&executions, "type"), &executions["executions"][0]["shares"]),
        ("executions", &4.into())
    );
}
