//! Runs one plan of the simulator, and tells when it does not end: for `rialto sim` and its `--bugs`.

use rialto_sim as sim;
use rialto_sim::{Outcome, Plan};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::Duration;

/// Real time within which a seed ends; most take a fraction of a second.
const REAL_TIME_MAX: Duration = Duration::from_secs(180);

/// Runs a plan. A step of it that never ends cannot be a violation: it is told here, and the process
/// ends with exit code 1.
pub(super) fn run_to_its_end(plan: &Plan, history: bool) -> Outcome {
    let (seed, command) = (plan.seed, plan.command());
    let (ended, waits) = mpsc::channel::<()>();
    let guard = std::thread::spawn(move || {
        if waits.recv_timeout(REAL_TIME_MAX) == Err(RecvTimeoutError::Timeout) {
            let s = REAL_TIME_MAX.as_secs();
            println!("seed {seed}: a step does not end: the seed has run for {s} s");
            println!("  again: {command}\n");
            std::process::exit(1);
        }
    });
    let outcome = sim::run(plan, history);
    drop(ended);
    // It has nothing to say.
    let _ = guard.join();
    outcome
}
