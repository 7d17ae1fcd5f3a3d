//! `rialto backtest`: plays order flow through the exchange on a virtual clock, without an engine.

use clap::Args;
use rialto_backtest::{Backtest, Flow};
use rialto_base::types::Symbol;
use rialto_node::say;
use serde_json::json;
use std::path::PathBuf;
use std::process::ExitCode;

/// Plays recorded or synthetic orders through the exchange on a virtual clock
///
/// It has no engine, and needs no running venue. It shows how well the exchange repeats a recording, and it makes days to test
/// on. To add your own engine, use the libraries: see docs/backtest.md.
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  rialto backtest hour_commands.csv.gz           says how many recorded executions are hit
  rialto backtest day.itch.gz --symbol AAPL --symbol MSFT
  rialto backtest data/2026-01-30                ends with the day's own hash
  rialto backtest --seconds 3600 --keep made     stores a synthetic hour as made/2026-01-05")]
pub struct Arguments {
    /// A stored day's directory, or a file: ITCH 5.0, pcap or the command CSV, plain or gzipped [default: synthetic orders]
    flow: Option<PathBuf>,
    /// A venue's configuration, for its symbols, rules, fees and limits [default: a stored day's own; else a market without
    /// fees or bands]
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
    /// Play only this symbol of an ITCH file, or play a CSV or synthetic orders in it; may be given several times
    #[arg(long, value_name = "NAME")]
    symbol: Vec<Symbol>,
    /// Store the result as a day in this new directory
    #[arg(long, value_name = "DIR")]
    keep: Option<PathBuf>,
    /// Length of the synthetic orders
    #[arg(long, default_value_t = 3_600, conflicts_with = "flow")]
    seconds: u64,
    /// Synthetic messages a second, on average
    #[arg(long, default_value_t = 50, conflicts_with = "flow")]
    rate: u64,
    /// Seed of the synthetic orders
    #[arg(long, default_value_t = 1, conflicts_with = "flow")]
    seed: u64,
    /// Print the result as one JSON object
    #[arg(long)]
    json: bool,
}

pub fn run(a: Arguments) -> anyhow::Result<ExitCode> {
    let synthetic = Flow::Synthetic { seed: a.seed, seconds: a.seconds, rate: a.rate };
    let mut backtest = Backtest::new(a.flow.map_or(synthetic, Flow::Recorded));
    backtest.config = a.config;
    backtest.symbols = a.symbol;
    backtest.keep = a.keep;
    let outcome = backtest.run(Vec::new())?;
    if a.json {
        let figures = json!({
            "hash": format!("{:016x}", outcome.hash),
            "commands": outcome.commands,
            "matches": outcome.matches,
            "shares": outcome.shares,
            "recorded_executions": outcome.recorded_executions,
            "hits": outcome.hits,
            "rejections": outcome.flow_rejections,
            "notes": outcome.notes,
            "day": outcome.day.map(|day| day.display().to_string()),
        });
        say!("{figures:#}");
    } else {
        say!("{outcome}");
    }
    Ok(ExitCode::SUCCESS)
}
