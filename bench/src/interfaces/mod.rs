//! `interfaces`: each feature through each interface that users call, on a small input and on ten times as much, beside its floor.
//!
//! A scene founds a venue with `rialto init`, gives it an input of one size, and notes a sample for each of its rows. A new feature
//! gets a row in the scene whose input it depends on. See the README beside this crate.

mod founded;
mod long_day;
mod open_orders;
mod python;
mod samples;
mod tables;
mod timing;
mod web;

use crate::runner::{JsonArgs, table};
use clap::{Args, value_parser};
use rialto_base::clock::{Clock, SystemClock};
use rialto_base::random::SplitMix64;
use samples::Samples;
use std::path::PathBuf;

type Result<T> = std::result::Result<T, Box<dyn std::error::Error>>;

/// The large input is so many times the small one.
const GROWTH: u64 = 10;
/// `--quick` divides all sizes by this.
const QUICK: u64 = 25;

#[derive(Args)]
pub struct InterfacesArgs {
    /// Seed of all tables and orders [default: a new one]
    #[arg(long)]
    seed: Option<u64>,
    /// Only the rows of these inputs
    #[arg(long, value_name = "INPUT,...", value_delimiter = ',')]
    only: Vec<Input>,
    /// Commands of the long day
    #[arg(long, value_name = "N", default_value_t = 1_500_000, value_parser = value_parser!(u64).range(1_000_000..))]
    commands: u64,
    /// A Python that has the package rialto. Without it, there are no rows for Python
    #[arg(long, value_name = "PROGRAM")]
    python: Option<PathBuf>,
    /// Only check with small inputs that every row can be measured
    #[arg(long)]
    quick: bool,
    #[command(flatten)]
    json: JsonArgs,
}

/// What a scene has more or less of.
#[derive(Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
enum Input {
    Orders,
    Acts,
    Accounts,
    Symbols,
    Commands,
}

/// What all scenes need.
struct Stage {
    rialto: PathBuf,
    serve: PathBuf,
    python: Option<PathBuf>,
    random: SplitMix64,
    samples: Samples,
}

impl Stage {
    /// A number below `limit`.
    fn draw(&mut self, limit: u64) -> u64 {
        self.random.draw() % limit
    }
}

/// Err: a command failed, or a request was refused. Times are not judged.
pub fn run(args: &InterfacesArgs) -> std::result::Result<(), String> {
    type Scene = fn(&mut Stage, u64) -> Result<()>;
    let scenes: [(Input, &str, u64, Scene); 5] = [
        (Input::Orders, "open orders", 10_000, open_orders::measure),
        (Input::Acts, "acts", 1_000, tables::acts),
        (Input::Accounts, "accounts", 50_000, tables::accounts),
        (Input::Symbols, "symbols", 10_000, tables::symbols),
        (Input::Commands, "commands", args.commands, long_day::measure),
    ];
    let seed = args.seed.unwrap_or_else(|| SystemClock::new().wall().0 % 1_000_000);
    println!("seed {seed}");
    let mut stage = Stage {
        rialto: crate::launch::program("rialto")?,
        serve: crate::launch::program("rialto-serve")?,
        python: args
            .python
            .as_deref()
            .map(std::path::absolute)
            .transpose()
            .map_err(|e| e.to_string())?,
        random: SplitMix64::new(seed),
        samples: Samples::default(),
    };
    for (input, unit, large, scene) in scenes {
        let large = if args.quick { large / QUICK } else { large };
        let is_wanted = args.only.is_empty() || args.only.contains(&input);
        for size in [large / GROWTH, large].into_iter().filter(|_| is_wanted) {
            eprintln!("{size} {unit}");
            stage.samples.begin(size, unit);
            scene(&mut stage, size).map_err(|error| format!("{size} {unit}: {error}"))?;
        }
    }
    let records = stage.samples.worst_first();
    print!("{}", table("feature, interface", &records));
    args.json.write(records)
}
