//! Runs one plan of the simulator, and tells when it does not end.

use crate::{Outcome, Plan};
use std::path::Path;
use std::sync::mpsc::{self, Receiver, RecvTimeoutError};
use std::time::Duration;

/// Time within which a seed ends; most take a second or less.
const TIME_MAX: Duration = Duration::from_secs(180);
/// Looks at a running seed within that time.
const LOOKS: u32 = 180;

/// Runs a plan. A step of it that never ends cannot be a violation: it is told here, and the process
/// ends with exit code 1.
pub fn run_to_its_end(plan: &Plan, history: bool) -> Outcome {
    let (seed, command) = (plan.seed, plan.command());
    let (ended, waits) = mpsc::channel::<()>();
    let thread = std::fs::canonicalize("/proc/thread-self").unwrap_or_default();
    let guard = std::thread::spawn(move || {
        if is_stuck(&waits, TIME_MAX, || run_queue_wait(&thread)) {
            let s = TIME_MAX.as_secs();
            println!("seed {seed}: a step does not end: the seed has run for {s} s");
            println!("  again: {command}\n");
            std::process::exit(1);
        }
    });
    let outcome = crate::run(plan, history);
    drop(ended);
    // It has nothing to say.
    let _ = guard.join();
    outcome
}

/// Waits until the sender of `ended` is dropped; true if `limit` passes first. A busy host is no fault of the seed, so the
/// growth of `starved` does not count. It counts its own waits instead of reading a clock, so a stopped process loses only one.
fn is_stuck(ended: &Receiver<()>, limit: Duration, starved: impl Fn() -> Duration) -> bool {
    let (look, before) = (limit / LOOKS, starved());
    let mut passed = Duration::ZERO;
    while passed < limit + starved().saturating_sub(before) {
        if ended.recv_timeout(look) != Err(RecvTimeoutError::Timeout) {
            return false;
        }
        passed += look;
    }
    true
}

/// How long the thread with this directory in /proc has waited for a CPU since it began. Zero if the kernel does not count that.
fn run_queue_wait(thread: &Path) -> Duration {
    let text = std::fs::read_to_string(thread.join("schedstat"));
    let ns = text.ok().and_then(|text| text.split(' ').nth(1)?.parse().ok());
    Duration::from_nanos(ns.unwrap_or(0))
}

#[test]
fn a_seed_that_waits_for_a_cpu_is_not_stuck() {
    let limit = Duration::from_micros(LOOKS.into());
    let (ended, waits) = mpsc::channel::<()>();
    assert!(is_stuck(&waits, limit, || limit), "waits before the seed do not count");

    // It waits for a CPU all the time, and ends after three times the limit.
    let (ended, looks) = (std::cell::Cell::new(Some(ended)), std::cell::Cell::new(0));
    let starved = || {
        looks.set(looks.get() + 1);
        if looks.get() == 3 * LOOKS {
            ended.take();
        }
        limit / LOOKS * looks.get()
    };
    assert!(!is_stuck(&waits, limit, starved));
}
