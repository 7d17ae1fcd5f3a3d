//! `rialto sim --cluster`: runs seeds of the cluster's world, and prints their sums and failures.

use super::{Arguments, FAILURES_MAX, print_history};
use crate::cli::plan::run_cluster_to_its_end;
use anyhow::Context;
use rialto_sim::cluster::{self, Counts};
use std::process::ExitCode;
use std::sync::atomic::{AtomicU64, Ordering};

/// One seed with all of its history.
pub(super) fn one(seed: u64) -> ExitCode {
    let outcome = run_cluster_to_its_end(seed);
    println!("{}\n{}\n{}", cluster::command(seed), outcome.history.join("\n"), outcome.counts);
    ExitCode::from(u8::from(outcome.violation.is_some()))
}

/// A range of seeds. The first that fails is printed with the end of its history.
pub(super) fn many(arguments: &Arguments) -> anyhow::Result<ExitCode> {
    let (next, failures) = (AtomicU64::new(0), AtomicU64::new(0));
    let work = || {
        let mut sums = Counts::default();
        loop {
            let index = next.fetch_add(1, Ordering::Relaxed);
            if index >= arguments.seeds || failures.load(Ordering::Relaxed) >= FAILURES_MAX {
                return sums;
            }
            let seed = arguments.first.wrapping_add(index);
            let outcome = run_cluster_to_its_end(seed);
            sums.merge(&outcome.counts);
            if let Some(violation) = outcome.violation {
                println!("seed {seed}: {}: {}", violation.rule, violation.what);
                if failures.fetch_add(1, Ordering::Relaxed) == 0 {
                    print_history(&outcome.history);
                }
                println!("  again: {}\n", cluster::command(seed));
            }
        }
    };
    let mut sums = Counts::default();
    std::thread::scope(|scope| {
        let threads: Vec<_> = (0..arguments.jobs.max(1)).map(|_| scope.spawn(work)).collect();
        threads.into_iter().try_for_each(|thread| thread.join().ok().map(|part| sums.merge(&part)))
    })
    .context("a thread of the simulation panicked")?;
    println!("{sums}");
    Ok(ExitCode::from(u8::from(failures.into_inner() > 0)))
}
