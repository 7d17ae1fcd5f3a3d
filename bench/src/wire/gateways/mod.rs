//! `gateways`: an order's round trip over SoupBinTCP and FIX, beside UDP and a bare TCP echo; then both under load.
//!
//! Runs a venue and its gateways on loopback. Every row has the same client and the same orders. See the README beside
//! this crate.

mod protocol;
mod tcp;

pub use protocol::{Protocol, Session};
pub use tcp::Connection;

use std::net::{Ipv4Addr, SocketAddr, SocketAddrV4, TcpListener};
use std::path::{Path, PathBuf};

use clap::{Args, value_parser};
use rialto_control::config::Config;
use rialto_host::aside::step_back;
use rialto_load::launch::Network;
use rialto_net::{Port, UdpPort};

use super::client::{Client, Pacing, Schedule};
use super::echo;
use super::outcome::Figures;
use crate::launch::{Cpus, Pin, Setting, Venue, program, program_or, take_cpu, user};
use crate::runner::Format::Ratio;
use crate::runner::Quantile::P50;
use crate::runner::{Rounds, Series, median, on_thread, table};
use tcp::Connections;

const CPUS: Cpus = Cpus { server: 0, client: 1, fifo: None };
/// Sessions of each row of round trips, and of each gateway under load.
const PAIR: u32 = 2;
const MANY: u32 = 100;
/// The sessions behind the first pair, which trades over UDP.
const LOGINS: [(&str, u32); 4] = [("ouch", PAIR), ("fix", PAIR), ("ouch", MANY), ("fix", MANY)];
const ROWS: [&str; 4] = ["UDP", "TCP echo", "SoupBinTCP", "FIX"];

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
    let alone = |rialto, serve: PathBuf| on_thread(|| run_with(args, rialto, &serve));
    let own = alone(program("rialto")?, program("rialto-serve")?)?;
    if let Some(other) = &args.against {
        let other = program_or(Some(other), "rialto")?;
        eprintln!("\n{}", other.display());
        let other = alone(other.clone(), other.with_file_name("rialto-serve"))?;
        eprintln!("FIX under load: {:.2} x the other's orders a second", own / other);
    }
    Ok(())
}

/// Returns the orders a second of FIX under load.
fn run_with(args: &GatewaysArgs, rialto: PathBuf, serve: &Path) -> Result<f64, String> {
    let mut tables = String::from("\n[serve]\nouch = \"127.0.0.1:0\"\nfix = \"127.0.0.1:0\"\n");
    if args.spin {
        tables += "gateway_spin = true\ngateway_threads = 1\n";
    }
    let protocols = LOGINS.into_iter().flat_map(|(name, count)| vec![name; count as usize]);
    for (user, protocol) in (PAIR..).map(user).zip(protocols) {
        tables += &format!("\n[[serve.login]]\nuser = \"{user}\"\nprotocol = \"{protocol}\"\n");
        tables += "password = \"\"\nallow = [\"127.0.0.1\"]\n";
    }
    let plain = Setting::plain(rialto, Pin::server(CPUS), 3 * PAIR + 2 * MANY);
    let setting = Setting { services_from: Some(PAIR), tables, ..plain };
    Venue::during(&Network::Loopback.into(), &setting, |venue| {
        venue.start_services(serve, "gateways")?;
        let has_spare_cpus = std::thread::available_parallelism().is_ok_and(|cpus| cpus.get() >= 4);
        // The echo gets the CPUs and the priority that the services take. So does the client, or it would starve them.
        step_back(&Config::load(&venue.site.nodes[0].config).map_err(|e| e.to_string())?);
        measure(args, venue, if has_spare_cpus { Pacing::Spins } else { Pacing::Yields })
    })
}

fn measure(args: &GatewaysArgs, venue: &Venue, pacing: Pacing) -> Result<f64, String> {
    let printed = Vec::from_iter(venue.services.iter().flat_map(|serve| &serve.printed));
    let address = |label: &str| {
        let found = printed.iter().find_map(|line| line.strip_prefix(label)?.parse().ok());
        found.ok_or_else(|| format!("rialto-serve did not print {label:?} and an address"))
    };
    let (soup, fix) = (address("OUCH over SoupBinTCP: ")?, address("FIX: ")?);
    let echo = start_echo(PAIR).map_err(|e| format!("TCP echo: {e}"))?;
    take_cpu(CPUS.client, None)?;
    let gateway = venue.site.nodes[0].gateway;
    let connect = |protocol, to, first: u32, count: u32| {
        let port = Connections::log_in(protocol, to, first..first + count);
        let port = port.map_err(|e| format!("log in at {to}: {e}"))?;
        Ok::<_, String>(Client::without_login(port, gateway, first..first + count).paced(pacing))
    };
    let mut streams = [
        connect(Protocol::Echo, echo, 0, PAIR)?,
        connect(Protocol::Soup, soup, PAIR, PAIR)?,
        connect(Protocol::Fix, fix, 2 * PAIR, PAIR)?,
    ];
    let port = UdpPort::bind(SocketAddrV4::new(*gateway.ip(), 0)).map_err(|e| e.to_string())?;
    let mut udp = Client::log_in(port, gateway, PAIR, || {})?.paced(pacing);

    let (rounds, orders) = if args.quick { (1, args.rate / 25) } else { (9, args.rate) };
    let outcomes =
        Rounds::new(rounds).after_warm_up().run(0..ROWS.len(), |&mut row, _| match row {
            0 => trade(ROWS[row], &mut udp, args.rate, orders),
            _ => trade(ROWS[row], &mut streams[row - 1], args.rate, orders),
        })?;
    drop(streams);
    let p50 = |row: usize, round: usize| outcomes[row][round].ns(P50);
    let records = (0..ROWS.len()).map(|row| {
        let ratio = median((0..rounds).map(|n| p50(row, n) / (p50(0, n) + p50(1, n))));
        let record = Figures::record(ROWS[row], &outcomes[row]);
        record.column("p50 / (UDP + TCP echo)", Ratio, (row > 1).then_some(ratio))
    });
    eprint!("{}", table(&format!("{PAIR} sessions"), &Vec::from_iter(records)));

    let orders = if args.quick { args.load / 25 } else { args.load * 10 };
    let mut records = Vec::new();
    let mut rate = 0.0;
    for (name, protocol, to, first) in
        [(ROWS[2], Protocol::Soup, soup, 3 * PAIR), (ROWS[3], Protocol::Fix, fix, 3 * PAIR + MANY)]
    {
        let out = trade(name, &mut connect(protocol, to, first, MANY)?, args.load, orders)?;
        rate = out.rate;
        records.push(Figures::record(name, &Series::from_iter([out])));
    }
    eprint!("\n{}", table(&format!("{MANY} sessions"), &records));
    eprintln!("every order was answered");
    Ok(rate)
}

/// Listens for so many connections, and gives each a thread. The client finds out if one fails.
pub fn start_echo(connections: u32) -> std::io::Result<SocketAddr> {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
    for _ in 0..connections {
        let listener = listener.try_clone()?;
        std::thread::spawn(move || echo::stream(listener.accept()?.0));
    }
    listener.local_addr()
}

/// Sends `count` orders at `rate` a second. Err: not all were accepted.
fn trade(row: &str, by: &mut Client<impl Port>, rate: u64, count: u64) -> Result<Figures, String> {
    let outcome = by.open_loop(Schedule::single(rate, count))?;
    match (outcome.unanswered, outcome.refused) {
        (0, 0) => Ok(outcome.figures()),
        (lost, bad) => Err(format!("{row}: of {count} orders {lost} unanswered, {bad} refused")),
    }
}
