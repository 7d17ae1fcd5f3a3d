//! `path`: the whole order path on one thread, over a card in memory: frames in, both logs, feed and reports out.
//!
//! Produces its time for each order, or its instructions, which it compares with the budget. It needs no privilege.
//! The kernel's part of an order's way is not in it: `wire` has that.

mod budget;
mod count;
mod node;
mod rig;
mod threads;
mod voters;

use std::path::PathBuf;

use clap::Args;
use rialto_base::clock::{Clock, SystemClock};

use crate::runner::Format::Whole;
use crate::runner::Quantile::{self, P50, P99, P999};
use crate::runner::{Record, histogram, table};
use node::Shape;
use rig::{Load, Measured, Rig};

/// One order in each cycle, 43,000 a second.
const SINGLE: Load = Load { datagrams: 1, packed: 1, cycle_ns: 23_256 };
/// As many datagrams of 25 orders as a cycle takes, 215,000 orders a second.
const BATCH: Load = Load { datagrams: 5, packed: 25, cycle_ns: 581_395 };
/// Cycles without work.
const IDLE: Load = Load { datagrams: 0, packed: 0, cycle_ns: 100 };
const SEGMENT_BYTES: u64 = 32 << 20;

/// Arguments of `path`.
#[derive(Args)]
pub struct PathArgs {
    /// Count instructions with valgrind, and fail if a count is more than 2% above the budget
    #[arg(long)]
    instructions: bool,
    /// File with the budget
    #[arg(long, value_name = "FILE", requires = "instructions",
          default_value = concat!(env!("CARGO_MANIFEST_DIR"), "/instructions.txt"), hide_default_value = true)]
    budget: PathBuf,
    /// Make these counts the budget
    #[arg(long, requires = "instructions")]
    write: bool,
    /// Keep callgrind's profiles in this directory, one for each count
    #[arg(long, value_name = "DIR", requires = "instructions")]
    profiles: Option<PathBuf>,
    /// Orders that are timed, for each load
    #[arg(long, default_value_t = 500_000, value_name = "N", conflicts_with = "instructions",
          value_parser = clap::value_parser!(u32).range(1_000..))]
    orders: u32,
    /// 1: times one machine. 3: times the leader and a follower of three voters
    #[arg(long, default_value = "1", value_name = "N", conflicts_with = "instructions",
          value_parser = ["1", "3"])]
    voters: String,
    /// Time each thread that a layout splits the order path into, on the real venue
    #[arg(long, conflicts_with = "instructions")]
    threads: bool,
    /// The process that valgrind runs
    #[arg(long, hide = true)]
    counted: bool,
}

impl Load {
    /// Orders in a cycle; 1 for an idle cycle, whose cost is given for the cycle.
    fn units(self) -> usize {
        (self.datagrams * self.packed).max(1)
    }
}

/// Err: an order was not served, valgrind cannot be run, or a count is above the budget.
pub fn run(args: &PathArgs) -> Result<(), String> {
    if args.counted {
        return count::passes();
    }
    if !args.instructions {
        let _ = crate::host::pin(None);
        let time = if args.threads { threads::time } else { time };
        return time(args.orders as usize, args.voters == "3");
    }
    if cfg!(debug_assertions) {
        return Err("the budget is that of a release build: add --release".into());
    }
    let counts = count::under_valgrind(args.profiles.as_deref())?;
    match args.write {
        true => budget::write(&args.budget, &counts),
        false => budget::check(&args.budget, &counts),
    }
}

/// Prints quantiles of the time that a node's duty cycles take for a load, divided by the orders in it.
fn time(orders: usize, is_cluster: bool) -> Result<(), String> {
    const FRONT: Measured = Measured::Front;
    let rows: &[_] = match is_cluster {
        false => &[
            ("one order in a cycle", SINGLE, FRONT),
            ("each of 125 orders in a cycle", BATCH, FRONT),
            ("an idle cycle", IDLE, FRONT),
        ],
        true => &[
            ("leader: one order alone", SINGLE, FRONT),
            ("leader: each of 125 orders", BATCH, FRONT),
            ("follower: one order alone", SINGLE, Measured::Follower),
            ("follower: each of 125 orders", BATCH, Measured::Follower),
        ],
    };
    let clock = SystemClock::new();
    let mut rig = Rig::new(Shape { is_cluster, ..Shape::plain(SEGMENT_BYTES) }, |stage| stage)?;
    let mut records = Vec::new();
    for &(name, load, measured) in rows {
        // The cycles for one load have the same `now`.
        let (mut took, mut sum) = (histogram(), (None, 0));
        rig.run(load, orders / load.units(), measured, |runner, now| {
            if sum.0.replace(now).is_some_and(|before| before != now) {
                took.saturating_record(std::mem::take(&mut sum.1).max(1));
            }
            let begun = clock.now();
            let work = runner.step(now);
            sum.1 += clock.now().since(begun);
            work
        })?;
        let each = |quantile: Quantile| quantile.of(&took) / load.units() as u64;
        records.push(Record::new(name).quantiles(&[P50, P99, P999], Whole, each));
    }
    print!("{}", table("ns, with one reading of the clock for each cycle", &records));
    Ok(())
}
