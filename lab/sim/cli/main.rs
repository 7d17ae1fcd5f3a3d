//! `rialto-sim`: the venue's agents on one thread, with simulated network, storage and time.

#[cfg(feature = "planted-bugs")]
mod bugs;

use anyhow::Context;
use clap::Parser;
use rialto_base::clock::{Clock, SystemClock};
use rialto_features as _;
use rialto_sim as sim;
use rialto_sim::{
    CRASHES_MIN, Coverage, ORDERS_MIN, Outcome, Plan, Reduction, Summary, run_to_its_end,
};
use std::process::ExitCode;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

/// Lines of a history that are printed.
const HISTORY_LINES: usize = 120;
/// Failing seeds that are told; the run ends with the last of them.
const FAILURES_MAX: u64 = 5;

/// Runs simulated venues with injected faults and checks that no rule is broken
///
/// The seed determines everything: configuration, order flow, faults, and the order in which agents
/// run. Exit code 1 if a check failed: the command then prints the smallest plan that still fails,
/// and how to run it again. A seed with too few orders or crashes also counts as failed.
#[derive(Parser, Debug)]
#[command(
    after_help = "Examples:\n  rialto-sim --seeds 1000           the first thousand seeds\n  \
                  rialto-sim --seed 17              one seed, with its history; the trace is the \
                  same each time\n  rialto-sim --seed 17 --off loss   the same without lost \
                  datagrams\n  rialto-sim --cluster --seeds 300  clusters with failovers"
)]
struct Arguments {
    /// Simulates clusters of several nodes instead of one machine.
    #[arg(long)]
    cluster: bool,
    /// Number of seeds to run.
    #[arg(long, default_value_t = 100, conflicts_with = "seed")]
    seeds: u64,
    /// First seed.
    #[arg(long, default_value_t = 1, conflicts_with = "seed")]
    first: u64,
    /// Runs this seed alone and prints what happened.
    #[arg(long)]
    seed: Option<u64>,
    /// Threads; each runs other seeds.
    #[arg(long, default_value_t = 1)]
    jobs: usize,
    /// Features to switch off, separated by commas.
    #[arg(long)]
    off: Option<String>,
    /// Keep only these incidents, by number; "none" for none.
    #[arg(long)]
    incidents: Option<String>,
    /// Stop all faults after this number of milliseconds.
    #[arg(long)]
    run_ms: Option<u64>,
    /// Prints how often the seeds reached each limit, key and kind of act; exit code 1 if one was never reached.
    #[arg(long)]
    coverage: bool,
    /// Do not search for smaller plans that also fail.
    #[arg(long)]
    no_shrink: bool,
    /// Adds these known bugs, or all, one after the other; the checks must find each within 500 seeds (a cluster: 200).
    #[cfg(feature = "planted-bugs")]
    #[arg(long, num_args = 0.., value_name = "NAME")]
    bugs: Option<Vec<String>>,
    /// Adds this known bug while a single seed runs.
    #[cfg(feature = "planted-bugs")]
    #[arg(long, requires = "seed")]
    plant: Option<String>,
}

fn main() -> ExitCode {
    run(Arguments::parse()).unwrap_or_else(|error| {
        eprintln!("rialto-sim: {error:#}");
        ExitCode::FAILURE
    })
}

fn run(arguments: Arguments) -> anyhow::Result<ExitCode> {
    let text = |t: &Option<String>| t.clone();
    let (off, incidents) = (text(&arguments.off), text(&arguments.incidents));
    let reduction = Reduction::parse(off.as_deref(), incidents.as_deref(), arguments.run_ms)
        .map_err(anyhow::Error::msg)?;
    sim::capture_panics();
    #[cfg(feature = "planted-bugs")]
    {
        use rialto_base::planted;
        let named = |name: &String| {
            planted::named(name).with_context(|| format!("{name}: no known bug has this name"))
        };
        if let Some(names) = &arguments.bugs {
            let chosen = names.iter().map(named).collect::<anyhow::Result<Vec<_>>>()?;
            let world = if arguments.cluster { bugs::CLUSTER } else { bugs::MACHINE };
            return bugs::run(&world, &chosen, arguments.first, arguments.jobs);
        }
        if let Some(name) = &arguments.plant {
            planted::plant(Some(named(name)?));
        }
    }
    let draw = if arguments.cluster { Plan::draw_cluster } else { Plan::draw };
    match arguments.seed {
        Some(seed) => one(&draw(seed, Reduction::default()), reduction, arguments.coverage),
        None => many(&arguments, draw, &reduction),
    }
}

fn one(whole: &Plan, reduction: Reduction, coverage: bool) -> anyhow::Result<ExitCode> {
    let (seed, all) = (whole.seed, Vec::from_iter(whole.incidents.iter().map(|i| i.number)));
    if let Some(unknown) = reduction.incidents.iter().flatten().find(|n| !all.contains(n)) {
        anyhow::bail!("--incidents {unknown}: seed {seed} has only the incidents {all:?}");
    }
    let plan = whole.under(reduction);
    println!("{}", plan.command());
    let outcome = run_to_its_end(&plan, true);
    match plan.cluster {
        Some(_) => println!("{}", outcome.history.join("\n")),
        None => print_history(&outcome.history),
    }
    let mut summary = Summary::default();
    summary.add(&outcome);
    println!("{summary}");
    let has_gaps = coverage && !print_coverage(&summary.coverage);
    Ok(ExitCode::from(u8::from(has_gaps || !outcome.violations.is_empty())))
}

fn many(
    arguments: &Arguments,
    draw: fn(u64, Reduction) -> Plan,
    reduction: &Reduction,
) -> anyhow::Result<ExitCode> {
    let clock = SystemClock::new();
    let begun = clock.now();
    anyhow::ensure!(
        arguments.seeds > 0 || !arguments.coverage,
        "--coverage needs at least one seed"
    );
    let (next, failures) = (AtomicU64::new(0), AtomicU64::new(0));
    let (whole, poor) =
        (*reduction == Reduction::default() && !arguments.cluster, AtomicBool::new(false));
    let work = || {
        let mut summary = Summary::default();
        loop {
            let index = next.fetch_add(1, Ordering::Relaxed);
            if index >= arguments.seeds || failures.load(Ordering::Relaxed) >= FAILURES_MAX {
                return summary;
            }
            let plan = draw(arguments.first.wrapping_add(index), reduction.clone());
            let outcome = run_to_its_end(&plan, false);
            summary.add(&outcome);
            if !outcome.violations.is_empty() {
                let count = failures.fetch_add(1, Ordering::Relaxed);
                tell_failure(&plan, &outcome, count == 0 && !arguments.no_shrink);
            } else if whole && !outcome.has_enough() {
                poor.store(true, Ordering::Relaxed);
                println!(
                    "seed {} has too little activity: {} of {ORDERS_MIN} orders, {} of \
                     {CRASHES_MIN} crashes",
                    plan.seed,
                    outcome.tally.orders,
                    outcome.counts.all_crashes(),
                );
            }
        }
    };
    let mut summary = Summary::default();
    std::thread::scope(|scope| -> anyhow::Result<()> {
        let threads: Vec<_> = (0..arguments.jobs.max(1)).map(|_| scope.spawn(work)).collect();
        for thread in threads {
            let part = thread.join().ok().context("a thread of the simulation panicked")?;
            summary.merge(&part);
        }
        Ok(())
    })?;
    let real_ns = clock.now().since(begun).max(1);
    println!("{summary}");
    let times = summary.counts.simulated_ns / real_ns;
    // For clusters the same seeds give the same text.
    if !arguments.cluster {
        println!(
            "real time            {:>10}.{} s  simulated time is {times} x real, {} jobs",
            real_ns / 1_000_000_000,
            real_ns / 100_000_000 % 10,
            arguments.jobs.max(1)
        );
    }
    let has_gaps = arguments.coverage && !print_coverage(&summary.coverage);
    Ok(ExitCode::from(u8::from(has_gaps || poor.into_inner() || summary.violations > 0)))
}

/// Returns true if everything was reached.
fn print_coverage(coverage: &Coverage) -> bool {
    print!("\n{coverage}");
    let missed = coverage.missed();
    if !missed.is_empty() {
        eprintln!("these seeds have never reached: {}", missed.join(", "));
    }
    missed.is_empty()
}

fn tell_failure(plan: &Plan, outcome: &Outcome, smaller: bool) {
    for violation in &outcome.violations {
        println!("seed {}: {}: {}", plan.seed, violation.rule, violation.what);
    }
    if !smaller {
        println!("  again: {}\n", plan.command());
        return;
    }
    eprintln!(
        "searching for a smaller plan that fails too. That can take minutes; --no-shrink leaves it out"
    );
    let (reduction, outcome) = sim::shrink(plan, outcome);
    let plan = plan.under(reduction);
    println!("smallest plan found: {} incidents", plan.incidents.len());
    print_history(&outcome.history);
    println!("  again: {}\n", plan.command());
}

fn print_history(lines: &[String]) {
    let skipped = lines.len().saturating_sub(HISTORY_LINES);
    if skipped > 0 {
        println!("({skipped} lines before)");
    }
    for line in &lines[skipped..] {
        println!("{line}");
    }
}
