//! Thousands of clients, good and bad, around an exchange that trades: the good ones must keep their updates, and
//! orders should hardly notice.
//!
//! ```text
//! cargo run --release -p rialto-serve --example crowd -- rialto.toml 127.0.0.1:8080
//! ```
//!
//! Each round measures orders without the crowd and then with it. All connections come from addresses of this host's
//! loopback, 127.0.0.0/8, so that each stays within the limits of an address. `tests/run market_load` starts it all.

mod bad;
mod gathering;
mod readers;
#[path = "../witness/trader.rs"]
mod trader;

use anyhow::Context;
use clap::Parser;
use gathering::{Gathering, Sizes};
use rialto_control::config::Config;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::process::ExitCode;
use trader::Trader;

#[derive(Parser)]
struct Arguments {
    /// The venue's configuration; all its sessions are used
    config: PathBuf,
    /// Public address of rialto-serve
    server: SocketAddr,
    #[command(flatten)]
    sizes: Sizes,
    /// Rounds, each without and with the crowd
    #[arg(long, default_value_t = 5)]
    rounds: u64,
    /// Length of each half of a round
    #[arg(long, default_value_t = 10)]
    seconds: u64,
    /// Orders a second
    #[arg(long, default_value_t = 2_000)]
    rate: u64,
    /// Process of rialto-serve, to print its memory
    #[arg(long)]
    pid: Option<u32>,
}

fn main() -> ExitCode {
    match run(&Arguments::parse()) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("crowd: {error:#}");
            ExitCode::FAILURE
        }
    }
}

fn run(arguments: &Arguments) -> anyhow::Result<()> {
    let config = Config::load(&arguments.config)?;
    let names: Vec<String> = config.symbols.iter().map(|spec| spec.symbol.text()).collect();
    let mut trader = Trader::new(&config)?;
    // Logins, and the first books.
    trader.trade(arguments.rate, 2)?;
    let mut ratios = Vec::new();
    for round in 1..=arguments.rounds {
        let alone = trader.trade(arguments.rate, arguments.seconds)?;
        let crowd = Gathering::start(arguments.server, &names, arguments.sizes)?;
        trader.wait(|| crowd.is_complete());
        let memory = arguments.pid.map(memory_mib).transpose()?;
        let among = trader.trade(arguments.rate, arguments.seconds)?;
        let seen = crowd.finish(&mut trader)?;
        let [without, with] = [&alone, &among].map(|traded| traded.wait_us(990).max(1));
        ratios.push(with * 100 / without);
        println!(
            "round {round}: 99% of {} orders answered within {without} us, with the crowd of {} within {with} us",
            alone.sent, among.sent
        );
        println!("  {seen}");
        if let Some(mib) = memory {
            println!("  rialto-serve has {mib} MiB with all of them connected");
        }
    }
    ratios.sort_unstable();
    let ratio = ratios.get(ratios.len() / 2).context("no round")?;
    println!("with the crowd / without, median of the rounds: {}.{:02}", ratio / 100, ratio % 100);
    Ok(())
}

/// Resident memory of a process.
fn memory_mib(pid: u32) -> anyhow::Result<u64> {
    let status = std::fs::read_to_string(format!("/proc/{pid}/status"))?;
    let line = status.lines().find_map(|line| line.strip_prefix("VmRSS:"));
    let kib: u64 =
        line.and_then(|line| line.split_whitespace().next()).context("VmRSS")?.parse()?;
    Ok(kib / 1_024)
}
