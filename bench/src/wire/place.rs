//! Where a run takes place: two hosts on one machine with a wire between them, a directory, two CPUs.
//!
//! Makes the veth pair and the directories and takes both away again, also after Ctrl-C. Must not
//! know what is measured.

use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use rialto_base::agent::{Scheduling, schedule, scheduled};
use rialto_base::clock::{Clock, SystemClock};
use rialto_host::wire::Wire;
use rialto_store::memory_free_bytes;

/// Raised by SIGINT and SIGTERM.
static INTERRUPTED: AtomicBool = AtomicBool::new(false);

/// Hot tier of the venue's logs, both together.
pub const HOT_BYTES: u64 = 1 << 30;

/// Longest wait for memory of a row that has ended; some 200 ms are usual.
const SETTLE_NS: u64 = 5_000_000_000;

/// CPUs and scheduling class of the two spinning threads.
#[derive(Clone, Copy, Debug)]
pub struct Cpus {
    /// The server's thread that serves.
    pub server: usize,
    /// The client's only thread.
    pub client: usize,
    /// SCHED_FIFO priority of both; `None` = ordinary scheduling.
    pub fifo: Option<i32>,
}

/// The wire and the directories of a run.
pub struct Place<W = Wire> {
    /// The hosts.
    pub wire: W,
    /// Configuration and logs.
    pub dir: PathBuf,
    /// Hot tier of the logs.
    pub hot: PathBuf,
    /// Pages that others had pinned before.
    pinned: Option<u64>,
}

impl Place {
    /// Makes everything. Err says what this user or host lacks.
    pub fn make() -> Result<Place, String> {
        Place::around(Wire::new().map_err(|e| format!("no veth pair: {e}"))?)
    }

    /// Address of the client's host.
    pub fn client(&self) -> Ipv4Addr {
        self.wire.clients.ip
    }

    /// Address of the server's host.
    pub fn server(&self) -> Ipv4Addr {
        self.wire.exchange.ip
    }
}

impl<W> Place<W> {
    /// Makes the directories for a run on these hosts. Err says what this host lacks.
    pub fn around(wire: W) -> Result<Place<W>, String> {
        // SAFETY: the handler stores into an atomic, which a handler may do.
        unsafe {
            let handler = on_signal as extern "C" fn(libc::c_int);
            libc::signal(libc::SIGINT, handler as libc::sighandler_t);
            libc::signal(libc::SIGTERM, handler as libc::sighandler_t);
        }
        let id = std::process::id();
        let dir = std::env::temp_dir().join(format!("rialto-wire-{id}"));
        let shm = Path::new("/dev/shm");
        let hot = match memory_free_bytes(shm) {
            Some(free) if free >= HOT_BYTES => shm.join(format!("rialto-wire-{id}")),
            _ => return Err("the logs' hot tier needs 1 GiB free in /dev/shm".into()),
        };
        let place = Place { wire, dir, hot, pinned: pinned_pages() };
        place.clear()?;
        Ok(place)
    }

    /// Empty directories again.
    pub fn clear(&self) -> Result<(), String> {
        self.remove();
        std::fs::create_dir_all(&self.dir)
            .map_err(|e| format!("create {}: {e}", self.dir.display()))
    }

    /// Waits until the kernel has released the packet memory of the server and client before: it does so after their
    /// end, in the background, and on the CPUs that are measured next.
    pub fn settle(&self) -> Result<(), String> {
        let (clock, before) = (SystemClock::new(), self.pinned.unwrap_or(u64::MAX));
        let begun = clock.now();
        while pinned_pages().is_some_and(|now| now > before) && clock.now().since(begun) < SETTLE_NS
        {
            check_interrupt()?;
            std::thread::sleep(Duration::from_millis(5));
        }
        Ok(())
    }

    fn remove(&self) {
        // Gone already, or told by whoever creates them next.
        let _ = std::fs::remove_dir_all(&self.dir);
        let _ = std::fs::remove_dir_all(&self.hot);
    }
}

impl<W> Drop for Place<W> {
    fn drop(&mut self) {
        self.remove();
    }
}

/// Pages that the kernel holds for whoever maps them into a device, such as the memory of AF_XDP sockets (4,096 each
/// here). `None`: this kernel does not say. Source: mm/vmstat.c, nr_foll_pin_acquired and _released.
fn pinned_pages() -> Option<u64> {
    let text = std::fs::read_to_string("/proc/vmstat").ok()?;
    let count = |name: &str| -> Option<u64> {
        text.lines().find_map(|line| line.strip_prefix(name))?.trim().parse().ok()
    };
    Some(count("nr_foll_pin_acquired ")?.saturating_sub(count("nr_foll_pin_released ")?))
}

extern "C" fn on_signal(_: libc::c_int) {
    INTERRUPTED.store(true, Ordering::Relaxed);
}

/// Err once the run was told to stop.
pub fn check_interrupt() -> Result<(), String> {
    match INTERRUPTED.load(Ordering::Relaxed) {
        true => Err("interrupted".into()),
        false => Ok(()),
    }
}

/// Moves the calling thread to `cpu`, and into SCHED_FIFO where asked.
pub fn take_cpu(cpu: usize, fifo: Option<i32>) -> Result<(), String> {
    if !rialto_base::agent::pin(cpu) {
        return Err(format!("this process may not use CPU {cpu}"));
    }
    let Some(priority) = fifo else { return Ok(()) };
    let parameters = libc::sched_param { sched_priority: priority };
    // SAFETY: 0 is the calling thread; the structure outlives the call.
    match unsafe { libc::sched_setscheduler(0, libc::SCHED_FIFO, &raw const parameters) } {
        0 => Ok(()),
        _ => Err(format!("SCHED_FIFO {priority}: {}", std::io::Error::last_os_error())),
    }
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
