//! Times calls and commands.

use super::Result;
use super::samples::Cost;
use crate::host::own_memory;
use crate::launch::check_interrupt;
use crate::runner::median;
use rialto_base::clock::{Clock, SystemClock};
use std::process::{Command, Stdio};
use std::sync::mpsc::{RecvTimeoutError, channel};
use std::time::Duration;

/// Between two looks at a command's memory.
const LOOK: Duration = Duration::from_millis(5);

/// The time of `work`, ns.
pub fn once(work: impl FnOnce() -> Result<()>) -> Result<f64> {
    check_interrupt()?;
    let clock = SystemClock::new();
    let begun = clock.now();
    work()?;
    Ok(clock.now().since(begun) as f64)
}

/// The median of `count` times that `measure` returns. Each comes after `pause`, in which the venue falls asleep.
pub fn paced(
    count: usize,
    pause: Duration,
    mut measure: impl FnMut() -> Result<f64>,
) -> Result<f64> {
    let times = (0..count).map(|_| {
        std::thread::sleep(pause);
        measure()
    });
    Ok(median(times.collect::<Result<Vec<_>>>()?))
}

/// Runs `command` to its end, and discards its output. Err: it fails.
pub fn command(command: &mut Command) -> Result<Cost> {
    let mut memory = None;
    let ns = once(|| {
        let child =
            command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::piped()).spawn()?;
        let (pid, (runs, ended)) = (child.id(), channel::<()>());
        let watcher = std::thread::spawn(move || {
            let looks = std::iter::repeat_with(|| ended.recv_timeout(LOOK));
            looks
                .take_while(|look| *look == Err(RecvTimeoutError::Timeout))
                .filter_map(|_| own_memory(pid))
                .max()
        });
        let output = child.wait_with_output()?;
        drop(runs);
        memory = watcher.join().unwrap_or_default();
        match output.status.success() {
            true => Ok(()),
            false => {
                Err(format!("{command:?}: {}", String::from_utf8_lossy(&output.stderr)).into())
            }
        }
    })?;
    Ok(Cost { ns, memory })
}

/// The middle one of three runs.
pub fn thrice(mut run: impl FnMut() -> Result<Cost>) -> Result<Cost> {
    let mut costs = [run()?, run()?, run()?];
    costs.sort_by(|one, other| one.ns.total_cmp(&other.ns));
    Ok(costs[1])
}
