//! `gateways`: an order's round trip over SoupBinTCP and FIX, beside UDP and a bare TCP echo; then both under load.
//!
//! Runs a venue and its gateways on loopback. Every row has the same client and the same orders. See the README beside
//! this crate.

mod protocol;
mod tcp;

use std::net::{Ipv4Addr, SocketAddr, SocketAddrV4, TcpListener};
use std::path::PathBuf;
use std::process::{Command, Stdio};

use clap::{Args, value_parser};
use rialto_base::clock::SystemClock;
use rialto_control::config::Config;
use rialto_host::aside::step_back;
use rialto_net::{Port, UdpPort};

use super::client::{Client, Outcome, PATIENCE_NS, Seat, name};
use super::cluster::{Yielding, free_ports};
use super::place::{Cpus, Place, take_cpu};
use super::venue::{CONFIG, Setting, Venue, configure_with};
use super::{echo, flow::Flow, login, program, venue_program};
use crate::runner::Quantile::{P50, P99, P999};
use crate::runner::aim::at_most;
use crate::runner::{Record, Rounds, median, on_thread, table};
use {protocol::Protocol, tcp::Connections};

/// Sessions of each row of round trips, and of each gateway under load.
const PAIR: u32 = 2;
const MANY: u32 = 100;
/// The sessions behind the first pair, which trades over UDP.
const LOGINS: [(&str, u32); 4] = [("ouch", PAIR), ("fix", PAIR), ("ouch", MANY), ("fix", MANY)];
const ROWS: [&str; 4] = ["UDP", "TCP echo", "SoupBinTCP", "FIX"];
/// A gateway's p50 is to be at most this multiple of the sum of UDP's and the echo's.
const AIM: f64 = 1.7;

#[derive(Args)]
pub struct GatewaysArgs {
    /// Orders per second in the rounds
    #[arg(long, default_value_t = 5_000, value_name = "N", value_parser = value_parser!(u64).range(100..=100_000))]
    rate: u64,
    /// Orders per second of the 100 sessions
    #[arg(long, default_value_t = 50_000, value_name = "N", value_parser = value_parser!(u64).range(100..=500_000))]
    load: u64,
    /// Then measure again with this `rialto` and the `rialto-serve` beside it, and compare FIX under load
    #[arg(long, value_name = "PROGRAM")]
    against: Option<PathBuf>,
    /// Let the gateway's thread spin (`serve.gateway_spin`). That needs a third CPU
    #[arg(long, conflicts_with = "against")]
    spin: bool,
    /// Only check with a few orders that every one is answered
    #[arg(long)]
    quick: bool,
}

/// Err: a login failed, or an order was refused or not answered. Times are not judged.
pub fn run(args: &GatewaysArgs) -> Result<(), String> {
    // A measurement lowers the priority of its thread, and pins it.
    let alone = |programs| on_thread(|| run_with(args, programs));
    let own = alone((venue_program()?, program("rialto-serve")?))?;
    if let Some(other) = &args.against {
        let other = std::path::absolute(other).map_err(|e| e.to_string())?;
        eprintln!("\n{}", other.display());
        let other = alone((other.clone(), other.with_file_name("rialto-serve")))?;
        eprintln!("FIX under load: {:.2} x the other's orders a second", own / other);
    }
    Ok(())
}

/// Returns the orders a second of FIX under load.
fn run_with(args: &GatewaysArgs, (program, serve): (PathBuf, PathBuf)) -> Result<f64, String> {
    let place = Place::around(())?;
    let cpus = Cpus { server: 0, client: 1, fifo: None };
    let gateway = SocketAddrV4::new(Ipv4Addr::LOCALHOST, free_ports(2)?);
    let setting =
        Setting { services: true, ..Setting::plain(program, cpus, 3 * PAIR + 2 * MANY, gateway) };
    let mut serve = Command::new(serve);
    let mut tables = String::from("\n[serve]\nouch = \"127.0.0.1:0\"\nfix = \"127.0.0.1:0\"\n");
    if args.spin {
        tables += "gateway_spin = true\ngateway_threads = 1\n";
    }
    let protocols = LOGINS.into_iter().flat_map(|(name, count)| vec![name; count as usize]);
    for (user, protocol) in (PAIR..).map(login::user).zip(protocols) {
        tables += &format!("\n[[serve.login]]\nuser = \"{user}\"\nprotocol = \"{protocol}\"\n");
        tables += "password = \"\"\nallow = [\"127.0.0.1\"]\n";
    }
    configure_with(&place.dir, &place.hot, Ipv4Addr::LOCALHOST, &setting, 400_000, &tables)?;
    let mut venue = Venue::spawn(&place.dir, None, &setting, Stdio::inherit())?;
    venue.wait_ready()?;
    // It has two lines for each session, so it is shown only after a failure.
    let log = place.dir.join("services.log");
    let file = std::fs::File::create(&log).map_err(|e| format!("create {}: {e}", log.display()))?;
    let mut services = Venue::run(serve.args(["--only", "gateways"]), &place.dir, file.into())?;
    let yields = std::thread::available_parallelism().map_or(true, |cpus| cpus.get() < 4);
    // The echo gets the CPUs and the priority that the services take. So does the client, or it would starve them.
    step_back(&Config::load(&place.dir.join(CONFIG)).map_err(|e| e.to_string())?);
    let measured = services.wait_ready().and_then(|()| measure(args, &setting, &services, yields));
    let rate = measured
        .inspect_err(|_| eprint!("{}", std::fs::read_to_string(&log).unwrap_or_default()))?;
    services.stop().and(venue.stop()).map(|()| rate)
}

/// With `yields` the client gives way whenever it has no work.
fn measure(
    args: &GatewaysArgs,
    setting: &Setting,
    serve: &Venue,
    yields: bool,
) -> Result<f64, String> {
    let address = |label: &str| {
        let found = serve.printed.iter().find_map(|line| line.strip_prefix(label)?.parse().ok());
        found.ok_or_else(|| format!("rialto-serve did not print {label:?} and an address"))
    };
    let (soup, fix) = (address("OUCH over SoupBinTCP: ")?, address("FIX: ")?);
    let echo = start_echo().map_err(|e| format!("TCP echo: {e}"))?;
    take_cpu(setting.cpus.client, None)?;
    let (clock, gateway) = (SystemClock::new(), setting.gateway);
    let connect = |protocol, to, first: u32, count: u32| {
        let port = Connections::log_in(protocol, to, first..first + count);
        let port = Yielding(port.map_err(|e| format!("log in at {to}: {e}"))?, yields);
        let seats = (0..count).map(|n| Seat::new(name(n), 1, Flow::new(first + n, 1))).collect();
        Ok::<_, String>(Client::new(port, gateway, SystemClock::new(), seats))
    };
    let mut streams = [
        connect(Protocol::Echo, echo, 0, PAIR)?,
        connect(Protocol::Soup, soup, PAIR, PAIR)?,
        connect(Protocol::Fix, fix, 2 * PAIR, PAIR)?,
    ];
    let mut port = UdpPort::bind(SocketAddrV4::new(*gateway.ip(), 0)).map_err(|e| e.to_string())?;
    let seats = login::seats(&mut port, gateway, &clock, PAIR, || {})?;
    let mut udp = Client::new(Yielding(port, yields), gateway, clock, seats);

    let (rounds, orders) = if args.quick { (1, args.rate / 25) } else { (9, args.rate) };
    let outcomes =
        Rounds::new(rounds).after_warm_up().run(0..ROWS.len(), |&mut row, _| match row {
            0 => trade(ROWS[row], &mut udp, args.rate, orders),
            _ => trade(ROWS[row], &mut streams[row - 1], args.rate, orders),
        })?;
    drop(streams);
    let records = ROWS.iter().zip(&outcomes).map(|(name, rounds)| record(name, rounds));
    eprint!("{}", table(&format!("{PAIR} sessions"), &Vec::from_iter(records)));
    let p50 = |row: usize, round: usize| outcomes[row][round].ns(P50);
    for row in [2, 3] {
        let ratio = median((0..rounds).map(|n| p50(row, n) / (p50(0, n) + p50(1, n))));
        let what = format!("p50 of {} / (UDP + TCP echo):", ROWS[row]);
        eprintln!("{}", at_most(&what, ratio, AIM, ""));
    }

    let orders = if args.quick { args.load / 25 } else { args.load * 10 };
    let mut records = Vec::new();
    let mut rate = 0.0;
    for (name, protocol, to, first) in
        [(ROWS[2], Protocol::Soup, soup, 3 * PAIR), (ROWS[3], Protocol::Fix, fix, 3 * PAIR + MANY)]
    {
        let out = trade(name, &mut connect(protocol, to, first, MANY)?, args.load, orders)?;
        rate = out.rate();
        records.push(record(name, &[out]));
    }
    eprint!("\n{}", table(&format!("{MANY} sessions"), &records));
    eprintln!("every order was answered");
    Ok(rate)
}

/// Listens for the connections of one row, and gives each a thread. The client finds out if one fails.
fn start_echo() -> std::io::Result<SocketAddr> {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
    for _ in 0..PAIR {
        let listener = listener.try_clone()?;
        std::thread::spawn(move || echo::stream(listener.accept()?.0));
    }
    listener.local_addr()
}

/// Sends `count` orders at `rate` a second. Err: not all were accepted.
fn trade(row: &str, by: &mut Client<impl Port>, rate: u64, count: u64) -> Result<Outcome, String> {
    let out = by.open_loop(rate, 1, count, PATIENCE_NS)?;
    match (out.unanswered, out.rejected) {
        (0, 0) => Ok(out),
        (lost, bad) => Err(format!("{row}: of {count} orders {lost} unanswered, {bad} rejected")),
    }
}

/// The figures of all rounds together.
fn record(name: &str, rounds: &[Outcome]) -> Record {
    let mut all = Outcome::new();
    rounds.iter().for_each(|round| all.add(round));
    all.details(name, &[P50, P99, P999])
}
