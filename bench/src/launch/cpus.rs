//! Where and at which priority a benchmark's threads run.

use rialto_base::agent::{Scheduling, pin, schedule, scheduled};

/// CPUs and scheduling class of the two spinning threads.
#[derive(Clone, Copy, Debug, clap::Args)]
pub struct Cpus {
    /// CPU of the server's thread
    #[arg(long = "server-cpu", default_value_t = 0, value_name = "N")]
    pub server: usize,
    /// CPU of the client's thread
    #[arg(long = "client-cpu", default_value_t = 1, value_name = "N")]
    pub client: usize,
    /// SCHED_FIFO priority of both threads [default: ordinary scheduling]
    #[arg(long, value_name = "PRIORITY", value_parser = clap::value_parser!(u8).range(1..=98))]
    pub fifo: Option<u8>,
}

/// Moves the calling thread to `cpu`, and into SCHED_FIFO where asked.
pub fn take_cpu(cpu: usize, fifo: Option<u8>) -> Result<(), String> {
    if !pin(cpu) {
        return Err(format!("this process may not use CPU {cpu}"));
    }
    let Some(priority) = fifo else { return Ok(()) };
    schedule(Scheduling::Fifo(priority)).map_err(|e| format!("SCHED_FIFO {priority}: {e}"))
}

/// Runs `job` with a real-time priority, so that no ordinary thread can interrupt it. Err: that of the job, or the host refuses.
pub fn uninterrupted<T>(job: impl FnOnce() -> Result<T, String>) -> Result<T, String> {
    let before = scheduled();
    if !matches!(before, Scheduling::Fifo(_)) {
        schedule(Scheduling::Fifo(50)).map_err(|e| format!("SCHED_FIFO for the client: {e}"))?;
    }
    let result = job();
    schedule(before).map_err(|e| format!("leave SCHED_FIFO: {e}")).and(result)
}
