//! An exchange and the services on loopback, each of which can end and start again; and a client that signs.

#[allow(dead_code)] // other tests use the rest
#[path = "../../../tests/it/venue/world/settings.rs"]
mod settings;

use rialto_base::clock::{Clock, SystemClock};
use rialto_control::config::Config as ExchangeConfig;
use rialto_node::topology::Venue;
use rialto_serve::config::Config;
use rialto_serve::live::records::Records;
use rialto_serve::services::{self, Running};
use rialto_serve::web::page::Page;
use rialto_serve::web::trade::Signed;
use serde_json::Value;
use settings::Settings;
use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream, UdpSocket};
use std::time::Duration;
use tempfile::TempDir;

/// Secret of every key here.
pub const SECRET: &[u8] = b"0123456789abcdef";
/// The same as the configuration has it.
pub const SECRET_TEXT: &str = "MDEyMzQ1Njc4OWFiY2RlZg==";

/// A host with both programs.
pub struct Host {
    pub dir: TempDir,
    pub config: Config,
    venue: Option<Venue>,
    services: Option<Running>,
}

/// Sessions with a burst of 20. Symbols ALPH and BETA; accounts A001 and A002 of ALFA, B001 of BRVO. Keys `a`, `a2`, `b` trade for them, `r` reads
/// A001, `m` may read its market data only.
fn settings(ports: [u16; 4]) -> Settings {
    let [gateway, a, b, repair] = ports;
    let group = a % 250;
    let mut settings = Settings::small()
        .on_real_files()
        .set("capacity.orders_max", 1_000)
        .set("capacity.price_pages_max", 16)
        .set("snapshot.every_seconds", 0)
        .set("venue.self_match_scope", "firm")
        .set("gateway.wait_max_ms", 60_000) // an order may wait for a restart
        .set("gateway.listen", format!("127.0.0.1:{gateway}"))
        .set("feed.interface", "127.0.0.1")
        .set("feed.a", format!("239.194.{group}.1:{a}"))
        .set("feed.b", format!("239.194.{group}.2:{b}"))
        .set("feed.repair", format!("127.0.0.1:{repair}"))
        .set("serve.public", "127.0.0.1:0")
        .set("serve.trade", "127.0.0.1:0")
        .symbol("ALPH")
        .symbol("BETA")
        .member("ALFA", "A001", "ALFA01")
        .account("A002", "ALFA")
        .member("BRVO", "B001", "BRVO01");
    for user in ["ALFA01", "BRVO01"] {
        settings = settings
            .set(&format!("session[{user}].rate"), 1_000)
            .set(&format!("session[{user}].burst"), 20)
            .row("serve.firm", user, &[("user", &user)]);
    }
    for account in ["A001", "A002", "B001"] {
        settings = settings.funds(account, "10000.00", 1_000);
    }
    for (id, account, role) in [
        ("a", "A001", "trade"),
        ("a2", "A002", "trade"),
        ("b", "B001", "trade"),
        ("r", "A001", "read"),
        ("m", "A001", "market"),
    ] {
        settings = settings.row(
            "serve.key",
            id,
            &[("id", &id), ("account", &account), ("role", &role), ("secret", &SECRET_TEXT)],
        );
    }
    settings
}

impl Host {
    /// With both running.
    pub fn new() -> Host {
        Host::with("")
    }

    /// The same with more tables in the configuration.
    pub fn with(more: &str) -> Host {
        let dir = tempfile::tempdir().unwrap();
        // Held until all are known, so that they differ.
        let sockets = [(); 4].map(|()| UdpSocket::bind("127.0.0.1:0").unwrap());
        let ports = sockets.each_ref().map(|socket| socket.local_addr().unwrap().port());
        drop(sockets);
        let path = dir.path().join("rialto.toml");
        let text = settings(ports).to_string() + more;
        std::fs::write(&path, &text).unwrap();
        let exchange = ExchangeConfig::parse(&path, &text).unwrap_or_else(|e| panic!("{e}"));
        let mut config = Config::parse(&path, exchange, &text).unwrap_or_else(|e| panic!("{e}"));
        // Any free one: no file can say so.
        config.snapshots.listen.set_port(0);
        let mut host = Host { dir, config, venue: None, services: None };
        host.start_exchange();
        host.start_services();
        host
    }

    pub fn start_exchange(&mut self) {
        let venue = Venue::start(&self.config.exchange, SystemClock::new());
        self.venue = Some(venue.unwrap_or_else(|error| panic!("{error}")));
    }

    pub fn stop_exchange(&mut self) {
        self.venue.take().unwrap().stop().unwrap_or_else(|_| panic!("an agent panicked"));
    }

    /// Starts the services again, with more in the configuration than the exchange's day began with.
    pub fn configure_services(&mut self, more: &str) {
        self.stop_services();
        let path = self.dir.path().join("rialto.toml");
        let text = std::fs::read_to_string(&path).unwrap() + more;
        let exchange = ExchangeConfig::parse(&path, &text).unwrap_or_else(|e| panic!("{e}"));
        let snapshots = self.config.snapshots.clone();
        self.config = Config::parse(&path, exchange, &text).unwrap_or_else(|e| panic!("{e}"));
        self.config.snapshots = snapshots;
        self.config.metrics = Some(([127, 0, 0, 1], 0).into());
        self.start_services();
    }

    /// Does what SIGHUP does, with more in the configuration.
    pub fn reload(&self, more: &str) {
        let path = self.dir.path().join("rialto.toml");
        let text = std::fs::read_to_string(&path).unwrap() + more;
        let exchange = ExchangeConfig::parse(&path, &text).unwrap_or_else(|e| panic!("{e}"));
        let config = Config::parse(&path, exchange, &text).unwrap_or_else(|e| panic!("{e}"));
        self.services.as_ref().unwrap().reload(&config);
    }

    /// Waits until the metrics have this line.
    pub fn until_metrics_say(&self, line: &str) {
        let clock = SystemClock::new();
        let end = clock.now().plus(60_000_000_000);
        loop {
            let address = self.services.as_ref().unwrap().metrics.unwrap();
            let mut stream = TcpStream::connect(address).unwrap();
            let request = "GET /metrics HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n";
            stream.write_all(request.as_bytes()).unwrap();
            let mut answer = String::new();
            stream.read_to_string(&mut answer).unwrap();
            if answer.lines().any(|found| found == line) {
                return;
            }
            assert!(clock.now() < end, "no {line} in {answer}");
            self.news();
        }
    }

    pub fn start_services(&mut self) {
        self.services = Some(services::start(&self.config, Page::Embedded).unwrap());
    }

    pub fn stop_services(&mut self) {
        self.services.take().unwrap().stop();
    }

    /// Waits until the records of the services are so.
    pub fn until<T>(&self, what: &str, find: impl Fn(&Records) -> Option<T>) -> T {
        let live = &self.services.as_ref().unwrap().live;
        let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build().unwrap();
        let mut news = live.news();
        let find = async {
            loop {
                if let Some(found) = live.read(&find).flatten() {
                    return found;
                }
                news.changed().await.unwrap();
            }
        };
        let minute = Duration::from_secs(60);
        let found = runtime.block_on(async { tokio::time::timeout(minute, find).await });
        found.unwrap_or_else(|_| panic!("{what}: not within a minute"))
    }

    /// Where orders are taken.
    pub fn trade(&self) -> SocketAddr {
        self.services.as_ref().unwrap().trade.unwrap()
    }

    /// Where late subscribers get the books.
    pub fn snapshots(&self) -> SocketAddr {
        self.services.as_ref().unwrap().snapshots.unwrap()
    }

    /// A signed request of the key `key`: status and body.
    pub fn ask(&self, key: &str, request: &str, body: &str) -> (u16, Value) {
        ask(self.trade(), key, request, body)
    }

    /// The same, again while the answer is that nothing was sent, or that it is not known yet what came of it.
    pub fn insist(&self, key: &str, request: &str, body: &str) -> (u16, Value) {
        let clock = SystemClock::new();
        let end = clock.now().plus(60_000_000_000);
        loop {
            let (status, answer) = self.ask(key, request, body);
            if status != 503 && status != 429 {
                return (status, answer);
            }
            assert!(clock.now() < end, "{request}: {answer}");
            self.news();
        }
    }

    /// Waits until the exchange says something, at most for a moment.
    pub fn news(&self) {
        let mut news = self.services.as_ref().unwrap().live.news();
        let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build().unwrap();
        let moment = Duration::from_millis(50);
        let _ = runtime.block_on(async { tokio::time::timeout(moment, news.changed()).await });
    }
}

/// The time of now, and the signature of a request that carries it.
pub fn signed(method: &str, path: &str, body: &str) -> (String, String) {
    let timestamp = (SystemClock::new().wall().0 / 1_000_000_000).to_string();
    let signed = Signed { timestamp: &timestamp, method, path, body: body.as_bytes() };
    let signature = signed.signature(SECRET);
    (timestamp, signature)
}

/// One request over a connection of its own.
pub fn ask(address: SocketAddr, key: &str, request: &str, body: &str) -> (u16, Value) {
    let (method, path) = request.split_once(' ').unwrap();
    let credentials = match path.starts_with("/v2/") {
        // Stock clients for Alpaca send the secret itself.
        true => format!("APCA-API-KEY-ID: {key}\r\nAPCA-API-SECRET-KEY: {SECRET_TEXT}"),
        false => {
            let (timestamp, signature) = signed(method, path, body);
            format!(
                "X-Rialto-Key: {key}\r\nX-Rialto-Timestamp: {timestamp}\r\nX-Rialto-Signature: {signature}"
            )
        }
    };
    let mut stream = TcpStream::connect(address).unwrap();
    let head = format!(
        "{method} {path} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\nContent-Length: {}\r\n{credentials}\r\n\r\n",
        body.len()
    );
    stream.write_all(head.as_bytes()).unwrap();
    stream.write_all(body.as_bytes()).unwrap();
    let mut answer = String::new();
    stream.read_to_string(&mut answer).unwrap();
    let (head, body) = answer.split_once("\r\n\r\n").unwrap();
    assert!(head.to_lowercase().contains("x-ratelimit-remaining: "), "{head}");
    let status = head[9..12].parse().unwrap();
    if body.is_empty() {
        return (status, Value::Null);
    }
    let body = serde_json::from_str(body).unwrap_or_else(|error| panic!("{error}: {answer}"));
    (status, body)
}

/// A limit order for the day as the API takes it.
pub fn order(id: &str, side: &str, shares: u32, price: &str) -> String {
    format!(
        r#"{{"client_order_id":"{id}","symbol":"ALPH","side":"{side}","shares":{shares},"price":"{price}"}}"#
    )
}
