//! The public listener as a client sees it: answers, refusals, limits. The records are made by hand; there is no
//! exchange.

use rialto_base::types::*;
use rialto_control::config::Config as ExchangeConfig;
use rialto_exchange::Exchange;
use rialto_exchange::command::{Command, Phase};
use rialto_exchange::event::{Event, EventBody};
use rialto_serve::config::Config;
use rialto_serve::live::records::Records;
use rialto_serve::services::{self, Running};
use rialto_serve::web::page::Page;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::path::Path;
use tempfile::TempDir;
use tungstenite::Message;

struct Server {
    running: Running,
    dir: TempDir,
}

struct Answer {
    status: u16,
    headers: BTreeMap<String, String>,
    body: String,
}

impl Answer {
    fn json(&self) -> Value {
        serde_json::from_str(&self.body).unwrap_or_else(|error| panic!("{error}: {}", self.body))
    }
}

impl Server {
    /// `keys`: further ones of `[serve]`.
    fn start(keys: &str) -> Server {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("rialto.toml");
        let text = include_str!("../../rialto.toml");
        let text = format!("{text}\n[serve]\npublic = \"127.0.0.1:0\"\n{keys}");
        let exchange = ExchangeConfig::parse(&path, &text).unwrap();
        let config = Config::parse(&path, exchange, &text).unwrap();
        Server { running: services::start(&config, Page::Embedded).unwrap(), dir }
    }

    fn address(&self) -> SocketAddr {
        self.running.public
    }

    fn get(&self, path: &str) -> Answer {
        self.ask(&format!("GET {path} HTTP/1.1\r\nHost: test\r\nConnection: close\r\n\r\n"))
    }

    fn ask(&self, request: &str) -> Answer {
        let mut stream = TcpStream::connect(self.address()).unwrap();
        stream.write_all(request.as_bytes()).unwrap();
        let (mut bytes, mut part) = (Vec::new(), [0; 4096]);
        // Who is refused in the middle of a request may hear of a reset behind the answer.
        while let Ok(length @ 1..) = stream.read(&mut part) {
            bytes.extend_from_slice(&part[..length]);
        }
        let text = String::from_utf8(bytes).unwrap();
        let (head, body) = text.split_once("\r\n\r\n").unwrap_or_else(|| panic!("{text:?}"));
        let mut lines = head.lines();
        let status = lines.next().unwrap().split(' ').nth(1).unwrap().parse().unwrap();
        let headers = lines.filter_map(|line| line.split_once(": "));
        let headers = headers.map(|(name, value)| (name.to_lowercase(), value.into())).collect();
        Answer { status, headers, body: body.into() }
    }

    /// A day with orders and trades of ALPH: bids 9.99 and 9.98, an offer at 10.01, three trades at 10.00.
    fn begin(&self) {
        let text = include_str!("../../rialto.toml");
        let config = ExchangeConfig::parse(Path::new("rialto.toml"), text).unwrap();
        let time = Nanos(1_772_809_200_000_000_000);
        let genesis = config.genesis(time, b'A', 1);
        let mut exchange = Exchange::new(&genesis).unwrap();
        let mut events: Vec<Event> = Vec::new();
        let stored = exchange.stored_genesis().clone();
        exchange.apply(Seq(1), time, &Command::Genesis(stored.bytes()), &mut events);
        exchange.apply(Seq(2), time, &Command::Phase(Phase::Open), &mut events);
        let mut records =
            Records::new("2026-03-06", genesis, &BTreeMap::from([(symbol(), Price(80_000))]));
        let mut seq = 0;
        let mut apply = |event: &Event| {
            seq += 1;
            records.apply(Seq(seq), time, event);
        };
        events.iter().for_each(&mut apply);
        let head = events[0].head;
        let rests = |slot: u64, side, price, quantity| {
            let (order_ref, locate) = (OrderRef(1 << 32 | slot), Locate(1));
            let (price, quantity, symbol) = (Price(price), Quantity(quantity), symbol());
            let rested = rialto_exchange::event::Rested {
                order_ref,
                price,
                quantity,
                symbol,
                locate,
                side,
                zero: 0,
            };
            Event { head, body: EventBody::Rested(rested) }
        };
        apply(&rests(0, Side::Buy, 99_900, 100));
        apply(&rests(1, Side::Buy, 99_800, 50));
        apply(&rests(2, Side::Sell, 100_100, 70));
        apply(&rests(3, Side::Sell, 100_000, 30));
        for (match_number, leaves) in [(1, 20), (2, 10), (3, 0)] {
            let executed = rialto_exchange::event::Executed {
                order_ref: OrderRef(1 << 32 | 3),
                match_number: MatchNumber(match_number),
                urn: Urn(1),
                quantity: Quantity(10),
                price: Price(100_000),
                leaves: Quantity(leaves),
                locate: Locate(1),
                account: AccountSlot(0),
                side: Side::Sell,
                liquidity: b'A',
                capacity: b'P',
                marks: 0,
                fee: 0,
            };
            apply(&Event { head, body: EventBody::Executed(executed) });
        }
        self.running.live.set(records);
    }
}

fn symbol() -> Symbol {
    Symbol::new("ALPH").unwrap()
}

#[test]
fn before_the_first_day_it_says_so() {
    let server = Server::start("");
    let status = server.get("/v1/status");
    assert_eq!(status.status, 200);
    assert_eq!(status.json()["exchange"], "not running");
    assert_eq!(status.json()["day"], Value::Null);
    let refused = server.get("/v1/symbols");
    assert_eq!((refused.status, &refused.json()["code"]), (503, &json!("no_day")));
    server.running.stop();
}

#[test]
fn answers_have_the_documented_form() {
    let server = Server::start("desk = \"+1 555 0100\"");
    server.begin();
    let get = |path: &str| {
        let answer = server.get(path);
        assert_eq!(answer.status, 200, "{path}: {}", answer.body);
        answer.json()
    };
    let book = get("/v1/symbols/ALPH/book");
    assert_eq!(book["bids"], json!([["9.99", 100, 1], ["9.98", 50, 1]]));
    assert_eq!(book["asks"], json!([["10.01", 70, 1]]));
    assert_eq!(
        (&book["day"], &book["time"]),
        (&json!("2026-03-06"), &json!("2026-03-06T15:00:00Z"))
    );
    assert_eq!(get("/v1/symbols/ALPH/book?depth=1")["bids"], json!([["9.99", 100, 1]]));
    let trades = get("/v1/symbols/ALPH/trades?limit=2");
    let matches = |page: &Value| -> Vec<u64> {
        let trades = page["trades"].as_array().unwrap().iter();
        trades.map(|trade| trade["match"].as_u64().unwrap()).collect()
    };
    assert_eq!(matches(&trades), [3, 2]);
    assert_eq!(trades["trades"][0]["aggressor"], "buy");
    let next = trades["next"].as_str().unwrap();
    let rest = get(&format!("/v1/symbols/ALPH/trades?limit=2&cursor={next}"));
    assert_eq!((matches(&rest), &rest["next"]), (vec![1], &Value::Null));
    let candle = json!({"start": "2026-03-06T15:00:00Z", "open": "10.00", "high": "10.00", "low": "10.00",
                        "close": "10.00", "volume": 30, "trades": 3});
    let path = "/v1/symbols/ALPH/candles?resolution=1m";
    assert_eq!(get(path)["candles"], json!([candle]));
    assert_eq!(get(&format!("{path}&end=2026-03-06T15:00:00Z"))["candles"], json!([]));
    assert_eq!(get(&format!("{path}&start=2026-03-06T10:00:00-05:00"))["candles"], json!([candle]));
    let figures = &get("/v1/symbols/ALPH/statistics")["statistics"];
    assert_eq!((&figures["change"], &figures["change_percent"]), (&json!("2.00"), &json!("25.00")));
    assert_eq!((&figures["turnover"], &figures["ask_shares"]), (&json!("300.00"), &json!(70)));
    assert_eq!(get("/v1/statistics")["statistics"][0], *figures);
    let rules = &get("/v1/symbols")["symbols"][0];
    assert_eq!(rules["ticks"], json!([{"from": "0.00", "tick": "0.01"}]));
    assert_eq!(get("/v1/hours")["desk"], "+1 555 0100");
    server.running.stop();
}

#[test]
fn bad_requests_are_told_what_is_wrong() {
    let server = Server::start("");
    server.begin();
    for (path, status, code, words) in [
        ("/v1/symbols/NOSUCH/book", 404, "unknown_symbol", "GET /v1/symbols"),
        ("/v1/symbols/MUCHTOOLONG/book", 404, "unknown_symbol", "MUCHTOOLONG"),
        ("/v1/symbols/%F0%9F%92%A9/trades", 404, "unknown_symbol", "GET /v1/symbols"),
        ("/v1/symbols/ALPH/book?depth=1001", 400, "bad_request", "depth"),
        ("/v1/symbols/ALPH/book?depth=x", 400, "bad_request", "depth"),
        ("/v1/symbols/ALPH/trades?limit=0", 400, "bad_request", "limit"),
        ("/v1/symbols/ALPH/trades?cursor=x", 400, "bad_request", "cursor"),
        ("/v1/symbols/ALPH/candles?resolution=2m", 400, "bad_request", "15m"),
        ("/v1/symbols/ALPH/candles?start=now", 400, "bad_request", "RFC 3339"),
        ("/v1/nothing", 404, "not_found", "openapi.json"),
        ("/v1/stream", 400, "not_websocket", "WebSocket"),
    ] {
        let answer = server.get(path);
        let problem = answer.json();
        assert_eq!((answer.status, problem["code"].as_str()), (status, Some(code)), "{problem}");
        assert!(problem["detail"].as_str().unwrap().contains(words), "{problem}");
        assert_eq!(answer.headers["content-type"], "application/problem+json");
        assert_eq!(problem["request_id"], answer.headers["x-request-id"].as_str());
        assert_eq!(problem["message"], problem["detail"]);
    }
    let post = server.ask(
        "POST /v1/status HTTP/1.1\r\nHost: test\r\nContent-Length: 0\r\nConnection: close\r\n\r\n",
    );
    assert_eq!((post.status, &post.json()["code"]), (405, &json!("method_not_allowed")));
    assert_eq!(post.headers["allow"], "GET,HEAD");
    let long = format!("GET /{} HTTP/1.1\r\nHost: test\r\n\r\n", "x".repeat(20_000));
    assert!([414, 431].contains(&server.ask(&long).status));
    server.running.stop();
}

#[test]
fn a_body_that_is_too_large_is_refused_before_it_comes() {
    let server = Server::start("");
    let answer =
        server.ask("POST /v1/orders HTTP/1.1\r\nHost: test\r\nContent-Length: 65537\r\n\r\n");
    assert_eq!((answer.status, &answer.json()["code"]), (413, &json!("too_large")));
    server.running.stop();
}

#[test]
fn the_page_is_found_under_a_prefix_and_is_not_sent_twice() {
    let server = Server::start("prefix = \"/a/b\"");
    let moved = server.get("/a/b?symbol=ALPH");
    assert_eq!((moved.status, &*moved.headers["location"]), (307, "/a/b/?symbol=ALPH"));
    let etag = &server.get("/a/b/").headers["etag"];
    let again = format!(
        "GET / HTTP/1.1\r\nHost: test\r\nIf-None-Match: \"x\", W/{etag}\r\nConnection: close\r\n\r\n"
    );
    assert_eq!(server.ask(&again).status, 304);
    server.running.stop();
}

#[test]
fn what_a_client_has_is_not_sent_again() {
    let server = Server::start("");
    server.begin();
    let first = server.get("/v1/symbols/ALPH/book");
    let etag = &first.headers["etag"];
    assert!(first.headers["cache-control"].contains("max-age=1"));
    let again = |etag: &str| {
        server.ask(&format!(
            "GET /v1/symbols/ALPH/book HTTP/1.1\r\nHost: test\r\nIf-None-Match: {etag}\r\nConnection: close\r\n\r\n"
        ))
    };
    assert_eq!((again(etag).status, again(etag).body.as_str()), (304, ""));
    assert_eq!(again("W/\"2026-03-05.1\"").status, 200);
    server.running.stop();
}

#[test]
fn an_address_that_asks_too_much_waits() {
    let server = Server::start("requests_per_second = 1\nconnections_per_address = 2");
    for left in (0..10).rev() {
        let answer = server.get("/v1/status");
        assert_eq!(
            (answer.status, &*answer.headers["x-ratelimit-remaining"]),
            (200, &*left.to_string())
        );
    }
    let refused = server.get("/v1/status");
    assert_eq!((refused.status, &refused.json()["code"]), (429, &json!("too_many_requests")));
    assert_eq!(refused.headers["retry-after"], "1");
    server.running.stop();
}

#[test]
fn messages_on_a_stream_count_as_requests() {
    let server = Server::start("requests_per_second = 1");
    let url = format!("ws://{}/v1/stream", server.address());
    let stream = TcpStream::connect(server.address()).unwrap();
    let (mut socket, _) = tungstenite::client(&url, stream).unwrap();
    let mut ask = || -> Value {
        socket.send(Message::text("{}")).unwrap();
        loop {
            if let Message::Text(text) = socket.read().unwrap() {
                return serde_json::from_str(&text).unwrap();
            }
        }
    };
    let mut taken = 0;
    let refused = loop {
        let answer = ask();
        if answer["code"] != "bad_request" {
            break answer;
        }
        taken += 1;
        assert!(taken < 1_000, "nothing is refused");
    };
    // Ten at once, and the connection was one. On a slow host some more become free meanwhile.
    assert!(taken >= 9, "{taken}");
    assert_eq!(refused["code"], "too_many_requests");
    server.running.stop();
}

#[test]
fn blocked_networks_get_no_answer() {
    let server = Server::start("block = [\"127.0.0.0/8\"]");
    let mut stream = TcpStream::connect(server.address()).unwrap();
    let mut answer = Vec::new();
    // Either end may notice first that it is over.
    let _ = stream.write_all(b"GET / HTTP/1.1\r\nHost: test\r\n\r\n");
    let _ = stream.read_to_end(&mut answer);
    assert!(answer.is_empty());
    server.running.stop();
}

#[test]
fn streams_tell_and_refuse() {
    let server = Server::start("");
    server.begin();
    let url = format!("ws://{}/v1/stream", server.address());
    let connect = || TcpStream::connect(server.address()).unwrap();
    let (mut socket, _) = tungstenite::client(&url, connect()).unwrap();
    let mut ask = |text: &str| -> Value {
        socket.send(Message::text(text)).unwrap();
        loop {
            if let Message::Text(text) = socket.read().unwrap() {
                return serde_json::from_str(&text).unwrap();
            }
        }
    };
    for (request, code) in [
        ("{", "bad_request"),
        ("{\"op\":\"dance\"}", "bad_request"),
        ("{\"op\":\"subscribe\",\"channel\":\"orders\"}", "unknown_channel"),
        ("{\"op\":\"subscribe\",\"channel\":\"book\",\"symbol\":\"NOSUCH\"}", "unknown_symbol"),
    ] {
        let refused = ask(request);
        assert_eq!((&refused["type"], &refused["code"]), (&json!("error"), &json!(code)));
    }
    let book = ask("{\"op\":\"subscribe\",\"channel\":\"book\",\"symbol\":\"ALPH\"}");
    assert_eq!((&book["type"], &book["asks"]), (&json!("snapshot"), &json!([["10.01", 70, 1]])));
    // A message that is too long ends the connection.
    let _ = socket.send(Message::text("x".repeat(5_000)));
    while let Ok(message) = socket.read() {
        assert!(!message.is_text(), "{message}");
    }
    let foreign = server.ask(
        "GET /v1/stream HTTP/1.1\r\nHost: test\r\nOrigin: http://other\r\nConnection: Upgrade, close\r\n\
         Upgrade: websocket\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n",
    );
    assert_eq!((foreign.status, &foreign.json()["code"]), (403, &json!("foreign_origin")));
    server.running.stop();
}

#[test]
fn everybody_sees_the_configured_level() {
    let server = Server::start("public_level = \"L1\"\nstore = false");
    server.begin();
    let best = server.get("/v1/symbols/ALPH/book").json();
    assert_eq!(
        (&best["bids"], &best["asks"]),
        (&json!([["9.99", 100, 1]]), &json!([["10.01", 70, 1]]))
    );
    assert_eq!(server.get("/v1/symbols/ALPH/trades").status, 200);
    let days = server.dir.path().join("serve/public/days/2026-03-05");
    std::fs::create_dir_all(&days).unwrap();
    for file in ["trades.parquet", "mbo.dbn.zst"] {
        std::fs::write(days.join(file), "x").unwrap();
    }
    assert_eq!(server.get("/v1/days/2026-03-05/trades.parquet").status, 200);
    for (path, needed) in [
        ("/v1/symbols/ALPH/book?depth=2", "level L2-5"),
        ("/v1/symbols/ALPH/book?depth=0", "level L2;"),
        ("/v1/days/2026-03-05/mbo.dbn.zst", "level L3"),
    ] {
        let refused = server.get(path);
        assert_eq!((refused.status, &refused.json()["code"]), (403, &json!("entitlement")));
        assert_eq!(refused.headers["content-type"], "application/problem+json");
        assert!(
            refused.body.contains(needed) && refused.body.contains("you see L1"),
            "{}",
            refused.body
        );
    }
    server.running.stop();
}

#[test]
fn only_a_host_that_may_have_the_feed_gets_the_book() {
    let path = "/v1/symbols/ALPH/book";
    let via = |server: &Server, client: &str, query: &str| {
        server.ask(&format!(
            "GET {path}{query} HTTP/1.1\r\nHost: test\r\nX-Forwarded-For: {client}\r\nConnection: close\r\n\r\n"
        ))
    };
    let login = "[[serve.login]]\nuser = \"COPY\"\nprotocol = \"fix\"\ndrop_copy = true\nfirm = \"ALFA\"\n\
                 password = \"k3Jd9sLq0x\"\nallow = [\"10.1.0.0/16\"]";
    let server = Server::start(&format!(
        "proxies = [\"127.0.0.1\"]\nfix = \"127.0.0.1:0\"\nstore = false\n{login}"
    ));
    server.begin();
    let (member, stranger) =
        (via(&server, "10.1.0.7", "?depth=0"), via(&server, "10.9.0.9", "?depth=0"));
    assert_eq!((member.status, stranger.status), (200, 403));
    assert!(stranger.body.contains("not in feed.allow"), "{}", stranger.body);
    let best = via(&server, "10.9.0.9", "");
    assert_eq!(best.json()["bids"], json!([["9.99", 100, 1]]));
    for answer in [member, best] {
        assert!(answer.headers["cache-control"].starts_with("private"));
    }
    server.running.stop();

    // A proxy that nobody has named does not pass on its own rights.
    let server = Server::start("store = false");
    server.begin();
    assert_eq!(server.get(&format!("{path}?depth=0")).status, 200);
    assert_eq!(via(&server, "127.0.0.1", "?depth=0").status, 403);
    server.running.stop();
}

#[test]
fn delayed_data_does_not_tell_the_present() {
    let server = Server::start("public_delayed = true\nstore = false");
    server.begin();
    assert_eq!(server.get("/v1/symbols").status, 200);
    for path in ["/v1/symbols/ALPH/book", "/v1/symbols/ALPH/trades", "/v1/statistics"] {
        let refused = server.get(path);
        assert_eq!((refused.status, &refused.json()["code"]), (503, &json!("no_day")), "{path}");
    }
    let days = server.dir.path().join("serve/public/days/2026-03-05");
    std::fs::create_dir_all(&days).unwrap();
    std::fs::write(days.join("trades.parquet"), "x").unwrap();
    assert_eq!(server.get("/v1/days/2026-03-05/trades.parquet").status, 403);
    server.running.stop();
}
