//! Waits for a venue that was killed and has not ended yet.
//!
//! After `kill -9` of a venue's parent, the process of the day still holds the ports and the lock while the kernel frees
//! its memory. Nobody can wait for that process: it is not their child. Source of the fields: proc_pid_status(5).

use std::fs;
use std::time::Duration;

const PAUSE: Duration = Duration::from_millis(10);
/// 10 s. A process that waits for a frozen disk does not end; the start then reports what it holds.
const PAUSES_MAX: u32 = 1_000;

/// Returns when no process of this program is dying. It need not be one of this data directory: another venue may have
/// had the same ports. Reads the status of each process of the host once, and again only while it waits.
pub(super) fn await_end() {
    let Ok(own) = fs::read_to_string("/proc/self/status") else { return };
    let is_predecessor = |entry: fs::DirEntry| {
        fs::read_to_string(entry.path().join("status"))
            .is_ok_and(|status| field(&status, "Name") == field(&own, "Name") && is_dying(&status))
    };
    for _ in 0..PAUSES_MAX {
        // A parent's end kills its child before the parent counts as ended, so one of the two is seen.
        if !fs::read_dir("/proc").into_iter().flatten().flatten().any(is_predecessor) {
            return;
        }
        std::thread::sleep(PAUSE);
    }
}

/// True for a process that has got SIGKILL and still has a thread that runs.
fn is_dying(status: &str) -> bool {
    let pending = field(status, "ShdPnd").and_then(|hex| u64::from_str_radix(hex, 16).ok());
    let is_zombie = field(status, "State").is_some_and(|state| state.starts_with('Z'));
    let has_ended = is_zombie && field(status, "Threads") == Some("1");
    pending.is_some_and(|bits| bits & 1 << (libc::SIGKILL - 1) != 0) && !has_ended
}

fn field<'a>(status: &'a str, name: &str) -> Option<&'a str> {
    status.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(':')).map(str::trim)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_killed_process_is_waited_for_until_its_last_thread_has_ended() {
        for (state, threads, pending, dying) in [
            ("S (sleeping)", 5, "0000000000000000", false),
            ("S (sleeping)", 5, "0000000000004000", false),
            ("R (running)", 1, "0000000000000100", true),
            ("Z (zombie)", 2, "0000000000000100", true),
            ("Z (zombie)", 1, "0000000000000100", false),
        ] {
            let status = format!("State:\t{state}\nThreads:\t{threads}\nShdPnd:\t{pending}\n");
            assert_eq!(is_dying(&status), dying, "{status}");
        }
    }
}
