//! `core`: matching alone and the whole engine, on one core. See the README beside this crate.

use std::path::{Path, PathBuf};

use clap::{Args, ValueEnum};
use serde_json::{Value, json};

use super::core::Core;
use super::matching::Matching;
use super::venue::{Venue, with_rules};
use super::{bursts, compare};
use crate::host;
use crate::measure::{self, Engine, Measured, Pass, Prepared};
use crate::runner::Format::{Decimals, Time};
use crate::runner::Quantile::{P50, P90, P99, P999, P9999};
use crate::runner::{JsonArgs, Record, rounded, table};
use crate::stream::Stream;
use crate::stream::generate::generate;
use crate::stream::preset::Preset;
use crate::stream::reference::Plan;
use crate::ticks::Scale;

/// Which layers are measured.
#[derive(Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Scopes {
    /// The order books alone, and the whole engine.
    All,
    /// A plain order book that is no part of the exchange, to compare with.
    Yardstick,
    /// Only the order books.
    Matching,
    /// The whole engine.
    Core,
}

#[derive(Args)]
pub struct CoreArgs {
    /// Standard stream of commands
    #[arg(long, value_enum, default_value = "single", conflicts_with = "stream")]
    preset: Preset,
    /// Stream file instead of a preset
    #[arg(long, value_name = "FILE")]
    stream: Option<PathBuf>,
    /// How often to measure the throughput
    #[arg(long, default_value_t = 3, value_name = "N")]
    reps: usize,
    /// Layers to measure
    #[arg(long, value_enum, default_value = "all")]
    scope: Scopes,
    /// Core to pin to [default: the last one]
    #[arg(long, value_name = "N")]
    core: Option<usize>,
    #[command(flatten)]
    json: JsonArgs,
    #[command(flatten)]
    compare: compare::CompareArgs,
}

/// Err: the stream cannot be read, or a layer ends with other fills or books than it must.
pub fn run(args: &CoreArgs) -> Result<(), String> {
    let pinned = host::pin(args.core);
    if args.core.is_some() && pinned.is_none() {
        return Err("--core: no such core, or the host does not allow pinning".into());
    }
    let (name, stream) = match &args.stream {
        Some(path) => (path.display().to_string(), read(path)?),
        None => (args.preset.name().to_string(), generate(&args.preset.recipe())),
    };
    let source = if args.stream.is_some() { "stream" } else { "preset" };
    let plan = Plan::of(stream);
    let mut real = None;
    if args.preset == Preset::Venue {
        let (with_rules, met) = with_rules(&plan)?;
        let plain = plan.expected.fills;
        eprintln!("core runs with the rules: {met}");
        eprintln!("other rows run without: {} fills, digest {:016x}", plain.fills, plain.digest);
        real = Some(with_rules);
    }
    let expected = real.as_ref().unwrap_or(&plan).expected;
    if args.stream.is_none() && !args.preset.is_known(&expected) {
        return Err(format!("preset {name} is not the known stream: {expected:x?}"));
    }

    let scale = Scale::measure();
    let rounds = args.compare.rounds().unwrap_or(args.reps).max(1);
    let conditions = host::conditions(pinned, rounds);
    eprintln!(
        "{name}: {} prefill, {} timed, {} symbols, at most {} resting; {} fills, digest {:016x}",
        plan.stream.prefill,
        plan.stream.steps.len() - plan.stream.prefill,
        plan.stream.symbols,
        plan.live_max,
        expected.fills.fills,
        expected.fills.digest
    );
    eprintln!(
        "{}; core {}; {}; kernel {}",
        conditions["cpu"].as_str().unwrap_or("unknown processor"),
        pinned.map_or("not pinned".to_string(), |core| core.to_string()),
        conditions["scheduling"].as_str().unwrap_or("?"),
        conditions["kernel"].as_str().unwrap_or("?")
    );

    let report = |measured| record(&measured, &scale).field(source, name.as_str());
    let wants = |scope| args.scope == scope || args.scope == Scopes::All;
    let mut records = Vec::new();
    if args.compare.rounds().is_some() {
        let (matching, core) = (wants(Scopes::Matching), wants(Scopes::Core));
        records = compare::run(&args.compare, &plan, real.as_ref(), (matching, core), report)?;
    } else {
        if args.scope == Scopes::Yardstick {
            records.push(report(measure::run(args.compare.yardstick(&plan), args.reps)?));
        }
        if wants(Scopes::Matching) {
            let scope = Prepared::new(&plan, Matching::fresh);
            records.push(report(measure::run(scope, args.reps)?));
        }
        if wants(Scopes::Core) {
            records.push(report(match &real {
                Some(real) => measure::run(Prepared::new(real, Venue::<true>::fresh), args.reps)?,
                None => measure::run(Prepared::new(&plan, Core::fresh), args.reps)?,
            }));
        }
    }
    eprint!("{}", table("", &records));
    let mut results = Vec::from_iter(
        records.into_iter().map(|row| Value::from(row.field("conditions", conditions.clone()))),
    );
    if let Some((real, core)) = real.zip(results.iter_mut().find(|row| row["scope"] == "core")) {
        let bursts = bursts::measure(&real, rounds)?;
        eprintln!("{bursts}");
        core["bursts"] = bursts.into();
    }
    args.json.write(results)
}

/// The figures of one layer. One decimal of a nanosecond is more than the clock can tell.
fn record(measured: &Measured, scale: &Scale) -> Record {
    let (fills, book) = (&measured.outcome.fills, &measured.outcome.book);
    let ns = |ticks| rounded(scale.ns(ticks), 1);
    let pass = |pass: &Pass| {
        json!({
            "ns_per_op": rounded(pass.wall_ns, 1),
            "cpu_ns_per_op": rounded(pass.cpu_ns, 1),
            "preempted": pass.preempted,
        })
    };
    // Throughput and the far tail then say more about the neighbours than about the code.
    let lost =
        measured.latency_preempted + measured.passes.iter().map(|pass| pass.preempted).sum::<u64>();
    Record::new(measured.scope)
        .figure("ns_per_op", "ns/op", Decimals(1), rounded(measured.best_ns(), 1))
        .column("M/s", Decimals(2), 1e3 / measured.best_ns())
        .figure("ns_per_op_mean", "mean", Decimals(1), rounded(measured.mean_ns(), 1))
        .figure("cpu_ns_per_op", "core time", Decimals(1), rounded(measured.best_cpu_ns(), 1))
        .quantiles(&[P50, P90, P99, P999, P9999], Time, |q| ns(q.of(&measured.latency)))
        .figure("max", "max", Time, ns(measured.latency_max))
        .notes((lost > 0).then(|| format!("not a quiet host: the core was lost {lost} times")))
        .field("scope", measured.scope)
        .field("commands", measured.latency.len())
        .field("fills", fills.fills)
        .field("volume", fills.volume)
        .field("notional", fills.notional)
        .field("fill_digest", format!("{:016x}", fills.digest))
        .field("book_digest", format!("{:016x}", book.digest))
        .field("live", book.live)
        .field("levels", book.levels)
        .field("passes", Value::from_iter(measured.passes.iter().map(pass)))
        .field("latency_preempted", measured.latency_preempted)
        .field("clock_overhead_ns", rounded(scale.overhead as f64 / scale.per_ns, 1))
}

fn read(path: &Path) -> Result<Stream, String> {
    let bytes = std::fs::read(path).map_err(|e| format!("read {}: {e}", path.display()))?;
    Stream::parse(&bytes).map_err(|e| format!("{}: {e}", path.display()))
}
