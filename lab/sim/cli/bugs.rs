//! `rialto-sim --bugs`: plants one known fault after the other and runs seeds until observers see it.
//!
//! Only in binaries with the feature `planted-bugs`. A seed counts when it fails with the bug and not
//! without it.

use rialto_base::clock::{Clock, SystemClock};
use rialto_base::planted::{self, Bug};
use rialto_sim::{Plan, Reduction, Violation, run_to_its_end};
use std::process::ExitCode;
use std::sync::atomic::{AtomicUsize, Ordering};

/// A kind of simulated venue, and the bugs that it must show.
pub struct World {
    bugs: &'static [Bug],
    /// Each bug is found within so many seeds, or not at all.
    seeds_max: u64,
    draw: fn(u64, Reduction) -> Plan,
}

/// The first violation of a seed, and the rounds up to it.
type Failure = (Violation, u64);

/// One machine.
pub const MACHINE: World = World { bugs: Bug::ALL, seeds_max: 500, draw: Plan::draw };

/// A cluster.
pub const CLUSTER: World = World { bugs: Bug::CLUSTER, seeds_max: 200, draw: Plan::draw_cluster };

impl World {
    fn run(&self, seed: u64) -> Option<Failure> {
        let outcome = run_to_its_end(&(self.draw)(seed, Reduction::default()), false);
        Some((outcome.violations.into_iter().next()?, outcome.counts.rounds))
    }
}

/// Runs the `chosen` bugs, without any all of this world; exit code 1 when one was not found.
pub fn run(world: &World, chosen: &[Bug], first: u64, jobs: usize) -> anyhow::Result<ExitCode> {
    let (bugs, seeds_max) = (if chosen.is_empty() { world.bugs } else { chosen }, world.seeds_max);
    println!("{}: {} bugs, at most {seeds_max} seeds each", planted::MARKER, bugs.len());
    let clock = SystemClock::new();
    let begun = clock.now();
    let (next, missed) = (AtomicUsize::new(0), AtomicUsize::new(0));
    std::thread::scope(|scope| {
        for _ in 0..jobs.max(1) {
            scope.spawn(|| {
                while let Some(&bug) = bugs.get(next.fetch_add(1, Ordering::Relaxed)) {
                    let found = hunt(world, bug, first);
                    missed.fetch_add(found.is_none() as usize, Ordering::Relaxed);
                    println!("{}", line(world, bug, first, found));
                }
            });
        }
    });
    let missed = missed.into_inner();
    let seconds = clock.now().since(begun) / 1_000_000_000;
    println!("found {} of {}, {seconds} s", bugs.len() - missed, bugs.len());
    Ok(ExitCode::from((missed > 0) as u8))
}

fn hunt(world: &World, bug: Bug, first: u64) -> Option<(u64, Failure)> {
    // A seed that finds it today. It only saves time: if that seed no longer finds the bug, the others follow.
    let likely = match bug {
        Bug::OlderGeneration => Some(3),
        Bug::AppendBeforeCommit => Some(9),
        Bug::VoteAfterLoss | Bug::SameIncarnation => Some(5),
        Bug::TimerKeepsCounts => Some(7),
        Bug::TrustsHeartbeats => Some(16),
        Bug::ContinueForgets | Bug::SnapshotForgetsAuction => Some(29),
        Bug::StopChainEnds => Some(64),
        Bug::CarriedShowsAll => Some(128),
        Bug::TailNotCleared => Some(155),
        _ => None,
    };
    likely.filter(|_| first == 1).into_iter().chain(first..first + world.seeds_max).find_map(
        |seed| {
            planted::plant(Some(bug));
            let failure = world.run(seed);
            planted::plant(None);
            let failure = failure?;
            world.run(seed).is_none().then_some((seed, failure))
        },
    )
}

fn line(world: &World, bug: Bug, first: u64, found: Option<(u64, Failure)>) -> String {
    let name = format!("{bug:?}");
    match found {
        Some((seed, (violation, rounds))) => {
            let nth = seed - first + 1;
            format!(
                "{name:<25} seed {seed:>4} (number {nth}), {rounds:>6} steps: {}\n    {}\n    {}",
                violation.rule,
                bug.text(),
                violation.what.chars().take(200).collect::<String>()
            )
        }
        None => format!("{name:<25} NOT FOUND in {} seeds\n    {}", world.seeds_max, bug.text()),
    }
}
