//! Threads of a measurement.

use std::thread::ScopedJoinHandle;

/// Runs `job` on a new thread and waits for it. The job can change its CPU, priority or network namespace, and the caller
/// keeps its own. Err: that of the job, or it panicked.
pub fn on_thread<T: Send>(job: impl FnOnce() -> Result<T, String> + Send) -> Result<T, String> {
    std::thread::scope(|scope| joined(scope.spawn(job)))
}

/// Waits for a thread. Err: that of the thread, or it panicked.
pub fn joined<T>(thread: ScopedJoinHandle<'_, Result<T, String>>) -> Result<T, String> {
    thread.join().unwrap_or_else(|_| Err("a thread of the benchmark panicked".into()))
}
