//! rialto-bench: measurements that anyone can repeat.
//!
//! Feeds a deterministic stream to a layer of the exchange, compares what it came to with a plain
//! reference book, and says how long it took, under which conditions.

mod auction;
mod backtest;
mod day;
mod failover;
mod host;
mod http;
mod interfaces;
mod join;
mod launch;
mod measure;
mod overload;
mod replay;
mod real;
mod records;
mod runner;
mod scope;
mod stream;
#[cfg(test)]
mod tests;
mod ticks;
mod timed;
mod wire;

// Tests, not measurements. They need an optimised program.
#[path = "../../tests/attacks/abuse/mod.rs"]
mod abuse;
#[path = "../../tests/attacks/flood.rs"]
mod flood;
#[path = "../../tests/attacks/frames/mod.rs"]
mod frames;
#[path = "../../tests/attacks/mutate.rs"]
mod mutate;
// The tests' whole venue on one thread, for `mutate`.
#[allow(dead_code)]
#[path = "../../tests/it/venue/mod.rs"]
mod venue;

use std::io::Write;
use std::path::PathBuf;
use std::process::ExitCode;

use clap::{Args, Parser, Subcommand};
// Its manifest gives all programs the same features of the crates that they share.
use rialto_features as _;

use stream::generate::{Recipe, generate};
use wire::presets;

/// Measurements of rialto that anyone can repeat.
#[derive(Parser)]
#[command(name = "rialto-bench", version, about)]
struct Cli {
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand)]
enum Command {
    /// Runs a whole trading day with kills, and checks that nothing is lost: one machine or a cluster
    Day(day::DayArgs),
    /// Measures matching alone and the whole engine, on one core
    Core(scope::command::CoreArgs),
    /// Drives the whole order path on one thread over a card in memory; times it, or counts its
    /// instructions and compares them with the budget
    Path(wire::path::PathArgs),
    /// Times `rialto replay` and the shadow on a day with a million resting orders, also beside another release
    Replay(replay::ReplayArgs),
    /// Times a backtest beside `rialto replay`, and a strategy in Python beside nautilus_trader
    Backtest(backtest::BacktestArgs),
    /// Times the report and the files of days with 3 and 30 million commands, beside a bare reading of the log
    Records(records::RecordsArgs),
    /// Times each feature through each interface, on a small and a large input, beside its floor; the worst first
    Interfaces(interfaces::InterfacesArgs),
    /// Writes a stream file
    Stream(StreamArgs),
    /// Sends mutated datagrams through every decoder and a whole venue; fails if one breaks a rule
    Mutate(mutate::MutateArgs),
    /// Attacks a running venue, and measures the effect on honest brokers
    Flood(flood::FloodArgs),
    /// Sends hostile Ethernet frames to a venue over AF_XDP (see tests/suites/test_frames.py)
    Frames(frames::FramesArgs),
    /// Answers the TCP connection that `frames` uses
    #[command(hide = true)]
    FramesEcho(frames::EchoArgs),
    /// Measures an order's round trip over a network link, and its highest rate, beside a bare echo;
    /// needs root
    Wire(presets::WireArgs),
    /// Measures the slowest orders at the average rate of a day, beside a plain echo; needs root
    Steady(presets::ScheduleArgs),
    /// Measures how fast the venue empties a full receive queue, beside a plain echo; needs root
    Burst(presets::BurstArgs),
    /// Lets two brokers on different receive queues race, and counts how often the earlier one wins;
    /// needs root
    Race(wire::race::RaceArgs),
    /// Measures orders without and with a thousand subscribers, of which some repair the same loss;
    /// needs root
    Subscribers(wire::subscribers::SubscribersArgs),
    /// Measures what a cluster costs: round trip and highest rate without a cluster, with
    /// one voter and with three; as root also over AF_XDP
    Cluster(presets::ClusterArgs),
    /// Measures how long brokers and subscribers wait when a leader is killed, hands over, freezes or is upgraded
    Failover(failover::FailoverArgs),
    /// Measures other firms' orders while a million orders are canceled, and an order with many
    /// matches
    Bounded(wire::bounded::BoundedArgs),
    /// Finds a venue's capacity, offers up to ten times as much, and measures trades, latency and cancels;
    /// needs root for AF_XDP, and to slow the venue down
    Overload(overload::OverloadArgs),
    /// Measures the round trip over SoupBinTCP and FIX beside UDP and a bare TCP echo, and both
    /// gateways under load
    Gateways(wire::gateways::GatewaysArgs),
    /// Measures the closing auction of 100 symbols with a million orders, and its longest command
    Auction(auction::AuctionArgs),
    /// Writes a day of honest trading with planted cases of market abuse, to judge surveillance with
    Abuse(abuse::AbuseArgs),
    /// Measures how long a subscriber who joins late takes to have the exact books
    Join(join::JoinArgs),
    /// One attacker of `flood`
    #[command(hide = true)]
    Attacker(flood::AttackerArgs),
}

#[derive(Args)]
struct StreamArgs {
    /// File to write
    #[arg(long, value_name = "FILE")]
    out: PathBuf,
    /// Seed of the random numbers
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// Symbols
    #[arg(long, default_value_t = 1)]
    symbols: u16,
    /// Open orders before the measured commands
    #[arg(long, default_value_t = 1_000)]
    resting: u32,
    /// Measured commands
    #[arg(long, default_value_t = 3_000_000)]
    timed: u32,
    /// Replaces that only lower the quantity, per 1,000 replaces
    #[arg(long, default_value_t = 0)]
    qty_down: u64,
    /// Fill-or-kill orders, per 1,000 commands
    #[arg(long, default_value_t = 0)]
    fok: u64,
}

fn main() -> ExitCode {
    let done = match Cli::parse().command {
        Command::Day(args) => day::run(&args),
        Command::Core(args) => scope::command::run(&args),
        Command::Path(args) => wire::path::run(&args),
        Command::Replay(args) => replay::run(&args),
        Command::Backtest(args) => backtest::run(&args),
        Command::Records(args) => records::run(&args),
        Command::Interfaces(args) => interfaces::run(&args),
        Command::Stream(args) => write_stream(&args),
        Command::Mutate(args) => mutate::run(&args),
        Command::Flood(args) => flood::run(&args),
        Command::Frames(args) => frames::run(&args),
        Command::FramesEcho(args) => frames::echo(&args),
        Command::Wire(args) => presets::wire(&args),
        Command::Steady(args) => presets::steady(&args),
        Command::Burst(args) => presets::burst(&args),
        Command::Race(args) => wire::race::run(&args),
        Command::Subscribers(args) => wire::subscribers::run(&args),
        Command::Cluster(args) => presets::cluster(&args),
        Command::Failover(args) => failover::run(&args),
        Command::Auction(args) => auction::run(&args),
        Command::Abuse(args) => abuse::run(&args),
        Command::Bounded(args) => wire::bounded::run(&args),
        Command::Overload(args) => overload::run(&args),
        Command::Gateways(args) => wire::gateways::run(&args),
        Command::Join(args) => join::run(&args),
        Command::Attacker(args) => flood::attack(&args),
    };
    match done {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("rialto-bench: {error}");
            ExitCode::FAILURE
        }
    }
}

fn write_stream(args: &StreamArgs) -> Result<(), String> {
    let stream = generate(&Recipe {
        seed: args.seed,
        symbols: u32::from(args.symbols.max(1)),
        resting: u64::from(args.resting),
        timed: u64::from(args.timed),
        quantity_down: args.qty_down,
        fok: args.fok,
        ..Recipe::default()
    });
    let failed = |e: std::io::Error| format!("write {}: {e}", args.out.display());
    let mut file = std::io::BufWriter::new(std::fs::File::create(&args.out).map_err(failed)?);
    stream.write(&mut file).map_err(failed)?;
    file.flush().map_err(failed)
}
