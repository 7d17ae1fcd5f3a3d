//! The brake: a real-time thread that takes a fixed part of a CPU, in pieces so short that they are no pauses.
//!
//! So everything on that CPU becomes slower by the same factor: the kernel's work, an order, and a refusal.

use super::Result;
use crate::launch::take_cpu;
use crate::runner::joined;
use rialto_base::clock::{Clock, SystemClock};
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::mpsc::channel;
use std::time::Duration;

/// The time that the others get between two pieces.
const FREE_NS: u64 = 100_000;

/// Stops the brake when it is dropped, also by a panic.
struct Release<'a>(&'a AtomicBool);

impl Drop for Release<'_> {
    fn drop(&mut self) {
        self.0.store(true, Relaxed);
    }
}

/// Runs `job` while the others get one in `slowdown` parts of `cpu`. Err: that of the job, or this user may not brake.
pub(super) fn during<T>(cpu: usize, slowdown: u64, job: impl FnOnce() -> Result<T>) -> Result<T> {
    if slowdown == 1 {
        return job();
    }
    let (is_over, (started, has_started)) = (&AtomicBool::new(false), channel());
    std::thread::scope(|scope| {
        let brake = scope.spawn(move || {
            take_cpu(cpu, Some(1))
                .map_err(|why| format!("{why}. Run as root, or with --slowdown 1"))?;
            let (clock, _) = (SystemClock::new(), started.send(()));
            while !is_over.load(Relaxed) {
                let until = clock.now().plus((slowdown - 1) * FREE_NS);
                while clock.now() < until {}
                std::thread::sleep(Duration::from_nanos(FREE_NS));
            }
            Ok(())
        });
        let release = Release(is_over);
        let done = has_started.recv().map_err(|e| e.to_string()).and_then(|()| job());
        drop(release);
        joined(brake).and(done)
    })
}
