//! What the example programs share: options as `--name value` pairs, and joining the venue or a backtest.
#![allow(dead_code)] // each program uses its part

use rialto::backtest::{Backtest, Engine, Flow};
use rialto_client::broker::{BrokerConfig, Gone};
use rialto_client::net::{AnyPort, Port};
use rialto_client::subscriber::FeedAddresses;
use rialto_client::types::*;
use rialto_client::{Client, Error, Event, Feed, Session};
use std::io::Write;
use std::net::SocketAddrV4;
use std::path::PathBuf;
use std::process::exit;
use std::time::Duration;

/// `println!` for somebody who may stop reading (`| head`): then the program ends.
macro_rules! say {
    ($($text:tt)*) => { $crate::common::print_line(format_args!($($text)*)) };
}
pub(crate) use say;

/// See the macro.
pub fn print_line(line: std::fmt::Arguments<'_>) {
    if writeln!(std::io::stdout(), "{line}").is_err() {
        exit(0)
    }
}

/// Prints what is wrong and how to do it right, and ends.
pub fn fail(what: &str) -> ! {
    eprintln!("{what}");
    exit(1)
}

/// `--name value` pairs of the command line.
pub struct Options {
    pairs: Vec<(String, String)>,
    usage: &'static str,
}

impl Options {
    pub fn read(usage: &'static str) -> Options {
        let mut pairs = Vec::new();
        let mut arguments = std::env::args().skip(1);
        while let Some(name) = arguments.next() {
            match (name.strip_prefix("--"), arguments.next()) {
                (Some(name), Some(value)) => pairs.push((name.to_string(), value)),
                _ => fail(usage),
            }
        }
        Options { pairs, usage }
    }

    /// The value of `--name`, read by `parse`; `default` when it is not given.
    pub fn get<T>(&mut self, name: &str, default: &str, parse: fn(&str) -> Option<T>) -> T {
        let given = self.pairs.iter().position(|(n, _)| n == name);
        let text = given.map_or(default.to_string(), |at| self.pairs.remove(at).1);
        parse(&text)
            .unwrap_or_else(|| fail(&format!("--{name}: {text:?} is not valid\n{}", self.usage)))
    }

    /// As `get`, for an option that may be left out.
    pub fn find<T>(&mut self, name: &str, parse: fn(&str) -> Option<T>) -> Option<T> {
        self.pairs.iter().any(|(n, _)| n == name).then(|| self.get(name, "", parse))
    }

    /// No other options were given.
    pub fn done(self) {
        if let Some((name, _)) = self.pairs.first() {
            fail(&format!("unknown option --{name}\n{}", self.usage));
        }
    }
}

pub fn number(text: &str) -> Option<u64> {
    text.replace('_', "").parse().ok()
}

/// `10.05` -> 1/10,000.
pub fn price(text: &str) -> Option<Price> {
    parse_price(text)
}

/// `50us`, `500ms`, `30s`, `5m` -> ns.
pub fn duration(text: &str) -> Option<u64> {
    let units = [("us", 1_000), ("ms", 1_000_000), ("s", 1_000_000_000), ("m", 60_000_000_000)];
    units.iter().find_map(|(unit, ns)| number(text.strip_suffix(unit)?)?.checked_mul(*ns))
}

pub fn path(text: &str) -> Option<PathBuf> {
    Some(text.into())
}

pub fn address(text: &str) -> Option<SocketAddrV4> {
    text.parse().ok()
}

/// 64 hex digits, or one byte 32 times as `01*32`.
pub fn key(text: &str) -> Option<[u8; 32]> {
    match text.strip_suffix("*32") {
        Some(byte) => parse_hex(byte).map(|[byte]| [byte; 32]),
        None => parse_hex(text),
    }
}

/// The key in a file: other users of the host cannot see it in the list of processes.
pub fn key_in(path: &str) -> Option<[u8; 32]> {
    key(std::fs::read_to_string(path).ok()?.trim())
}

/// The session named by `--user`, `--key` or `--key-file`, and `--gateway`.
pub fn session(options: &mut Options, user: &str, user_key: &str) -> BrokerConfig {
    let user = options.get("user", user, User::new);
    let from_file = options.find("key-file", key_in);
    let key = options.get("key", user_key, key);
    let gateway = options.get("gateway", "127.0.0.1:9001", address);
    BrokerConfig::new(user, from_file.unwrap_or(key), vec![gateway])
}

/// A client with this session, and the feed of `--feed-a`, `--feed-b`, `--repair` and `--interface`.
pub fn open(mut options: Options, config: BrokerConfig) -> Result<Client, Error> {
    let groups = [
        options.get("feed-a", "239.192.0.1:9101", address),
        options.get("feed-b", "239.192.0.2:9102", address),
    ];
    let interface = options.get("interface", "127.0.0.1", |t| t.parse().ok());
    let repair = vec![options.get("repair", "127.0.0.1:9103", address)];
    options.done();
    let feed = Feed::join(&FeedAddresses::new(groups, interface, repair), None)?;
    Ok(Client::new(Some(Session::open(config)?), Some(feed)))
}

/// Runs `trade` against the recorded orders in `file`, on a virtual clock, and prints the result: see docs/backtest.md. It takes
/// `--latency`, `--config` and `--executions`.
pub fn backtest(
    mut options: Options,
    file: PathBuf,
    session: BrokerConfig,
    symbols: Vec<Symbol>,
    trade: impl FnOnce(Client<AnyPort>) -> Result<(), Error> + Send,
) -> Result<(), Error> {
    let mut backtest = Backtest::new(Flow::Recorded(file));
    backtest.latency = Duration::from_nanos(options.get("latency", "50us", duration));
    backtest.config = options.find("config", path);
    backtest.symbols = symbols;
    let executions = options.find("executions", path);
    options.done();
    let engine = Engine::new(|client| Ok(trade(client)?)).with_session(session);
    let outcome = backtest.run(vec![engine]).unwrap_or_else(|error| fail(&error.to_string()));
    say!("{outcome}");
    if let Some(path) = executions {
        outcome.executions_table().write_csv(std::fs::File::create(path)?)?;
    }
    Ok(())
}

/// Prints what happens to the session itself. Ends the program when another one has taken its login.
pub fn tell(event: &Event) {
    match event {
        Event::Disconnected(Gone::Displaced) => fail(&event.to_string()),
        Event::Report(_) | Event::Settled(_) | Event::LoggedIn(_) => {}
        _ => say!("{event}"),
    }
}

/// Says once that nothing has come from the gateway for 3 s: a program that only waits looks as if it hung. `waits_since` is the
/// program's start, and `None` from the first answer on.
pub fn tell_silence(client: &Client<impl Port>, waits_since: &mut Option<Nanos>) {
    let (Ok(session), Some(since)) = (client.session(), *waits_since) else { return };
    if session.counters().received > 0 {
        *waits_since = None;
    } else if client.now().since(since) >= 3_000_000_000 {
        say!("no answer from {}: is the exchange running there?", session.gateway());
        *waits_since = None;
    }
}
